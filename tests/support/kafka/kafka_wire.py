"""A minimal Kafka client, for requests that real clients do not send: repeated, reordered, malformed or oversized ones."""

import socket
import struct
import time

from wire import crc32c

PRODUCE, FETCH, LIST_OFFSETS, METADATA, API_VERSIONS, INIT_PRODUCER_ID = 0, 1, 2, 3, 18, 22
OUT_OF_RANGE, CORRUPT, UNKNOWN_TOPIC, TOO_LARGE, INVALID_TOPIC, INVALID_ACKS, INVALID_TIMESTAMP = 1, 2, 3, 10, 17, 21, 32
UNSUPPORTED_VERSION, OUT_OF_ORDER, OLD_EPOCH, INVALID_RECORD = 35, 45, 47, 87
GZIP, CONTROL = 1, 32


def string(text):
    return struct.pack(">h", len(text)) + text.encode()


def varint(value):
    bits, encoded = value << 1 ^ value >> 63, bytearray()
    while bits > 127:
        encoded.append(bits & 127 | 128)
        bits >>= 7
    return bytes([*encoded, bits])


def records(values):
    bodies = (b"\0\0" + varint(index) + varint(-1) + varint(len(value)) + value + b"\0" for index, value in enumerate(values))
    return b"".join(varint(len(body)) + body for body in bodies)


def raw_batch(payload, count, attributes=0, producer=(-1, -1, -1), timestamp=None):
    """`producer` is the ID, the epoch and the first sequence."""
    timestamp = timestamp or int(1000 * time.time())
    checked = struct.pack(">hiqqqhii", attributes, count - 1, timestamp, timestamp, *producer, count) + payload
    return struct.pack(">qiibI", 0, 9 + len(checked), -1, 2, crc32c(checked)) + checked


def batch(values, **fields):
    return raw_batch(records(values), len(values), **fields)


def produce_body(topic, data, acks=-1):
    return struct.pack(">hhii", -1, acks, 30_000, 1) + string(topic) + struct.pack(">iii", 1, 0, len(data)) + data


class Connection:
    """Uses partition 0 of its topics."""

    def __init__(self, address):
        host, port = address.split(":")
        self.socket = socket.create_connection((host, int(port)), 60)
        self.input, self.sent = self.socket.makefile("rb"), 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.input.close()
        self.socket.close()

    def send(self, key, version, body=b""):
        """Returns the correlation ID."""
        self.sent += 1
        request = struct.pack(">hhi", key, version, self.sent) + string("test") + body
        self.socket.sendall(struct.pack(">i", len(request)) + request)
        return self.sent

    def receive(self, correlation_id):
        length, found = struct.unpack(">ii", self.input.read(8))
        assert found == correlation_id
        return self.input.read(length - 4)

    def call(self, key, version, body=b""):
        return self.receive(self.send(key, version, body))

    def is_closed(self):
        """Waits for the next byte."""
        try:
            return self.input.read(1) == b""
        except ConnectionResetError:
            return True

    def new_producer(self):
        deadline = time.monotonic() + 60
        while True:  # Kafka has no IDs for a moment after its start
            _, error, producer, _ = struct.unpack(">ihqh", self.call(INIT_PRODUCER_ID, 0, struct.pack(">hi", -1, 60_000)))
            if error == 0:
                return producer
            assert time.monotonic() < deadline, error

    def begin_produce(self, topic, data, acks=-1):
        return self.send(PRODUCE, 3, produce_body(topic, data, acks))

    def end_produce(self, correlation_id):
        """Returns the error code and the base offset."""
        return struct.unpack(">hq", self.receive(correlation_id)[-22:-12])

    def produce(self, topic, data, acks=-1):
        return self.end_produce(self.begin_produce(topic, data, acks))

    def begin_fetch(self, topic, offset, max_bytes=1 << 20, wait_ms=0):
        partition = struct.pack(">iiqi", 1, 0, offset, max_bytes)
        return self.send(FETCH, 4, struct.pack(">iiiibi", -1, wait_ms, 1, max_bytes, 0, 1) + string(topic) + partition)

    def end_fetch(self, topic, correlation_id):
        """Returns the error code and the batches."""
        partition = self.receive(correlation_id)[14 + len(topic) :]
        return struct.unpack_from(">h", partition, 4)[0], partition[30:]

    def fetch(self, topic, offset, **limits):
        return self.end_fetch(topic, self.begin_fetch(topic, offset, **limits))

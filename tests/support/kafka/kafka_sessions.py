"""Kafka's Fetch of version 11 with fetch sessions (KIP-227), on a connection of kafka_wire."""

import dataclasses
import io
import struct

import kafka_wire as kw

NOT_FOUND, INVALID_EPOCH, DENIED = 70, 71, 29


@dataclasses.dataclass
class Partition:
    error: int
    high_watermark: int
    read_replica: int
    offsets: list  # the base offset of each whole batch


@dataclasses.dataclass
class Response:
    error: int
    session: int
    partitions: dict  # by topic and index
    size: int

    def batches(self):
        return {key: found.offsets for key, found in self.partitions.items() if found.offsets}


def _array(items):
    items = list(items)
    return struct.pack(">i", len(items)) + b"".join(items)


def _by_topic(keys, encode):
    topics = dict.fromkeys(topic for topic, _ in keys)
    return _array(kw.string(topic) + _array(encode(key) for key in keys if key[0] == topic) for topic in topics)


def _base_offsets(records):
    offsets, at = [], 0
    while at + 12 <= len(records):
        offset, length = struct.unpack_from(">qi", records, at)
        at += 12 + length
        if at <= len(records):
            offsets.append(offset)
    return offsets


def _decode(body):
    stream = io.BytesIO(body)

    def take(layout):
        return struct.unpack(layout, stream.read(struct.calcsize(layout)))

    _, error, session, topics = take(">ihii")
    partitions = {}
    for _ in range(topics):
        topic = stream.read(*take(">h")).decode()
        for _ in range(*take(">i")):
            index, code, high_watermark, _, _, aborted, replica, size = take(">ihqqqiii")
            assert aborted <= 0 and (topic, index) not in partitions
            partitions[topic, index] = Partition(code, high_watermark, replica, _base_offsets(stream.read(max(size, 0))))
    assert not stream.read()
    return Response(error, session, partitions, len(body))


class Session:
    """Counts its epochs as a consumer does. A test may overwrite `id` and `epoch`, which are those of the next request."""

    def __init__(self, connection, rack=""):
        self.connection, self.rack, self.id, self.epoch = connection, rack, 0, 0

    def begin(self, offsets=None, forget=(), wait_ms=0, min_bytes=1, max_bytes=50 << 20):
        """`offsets` maps a topic and an index to the offset to fetch from."""
        head = struct.pack(">iiiibii", -1, wait_ms, min_bytes, max_bytes, 0, self.id, self.epoch)
        named = _by_topic(offsets or {}, lambda key: struct.pack(">iiqqi", key[1], -1, offsets[key], -1, 1 << 20))
        forgotten = _by_topic(forget, lambda key: struct.pack(">i", key[1]))
        return self.connection.send(kw.FETCH, 11, head + named + forgotten + kw.string(self.rack))

    def end(self, correlation_id):
        response = _decode(self.connection.receive(correlation_id))
        if response.error == 0:
            self.id, self.epoch = response.session, self.epoch + 1 if response.session else 0
        return response

    def fetch(self, offsets=None, **fields):
        return self.end(self.begin(offsets, **fields))

    def open(self, offsets, **fields):
        """Sends a full request, which must be given a session."""
        self.epoch = 0
        response = self.fetch(offsets, **fields)
        assert (response.error, response.partitions.keys()) == (0, offsets.keys()) and response.session > 0, response
        return response

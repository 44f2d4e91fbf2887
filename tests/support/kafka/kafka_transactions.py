"""The requests of Kafka's transactions on a raw connection, in both protocol versions."""

import collections
import struct

import kafka_wire
from harness import poll
from kafka_clients import LIMIT_S

FIND_COORDINATOR, ADD_PARTITIONS, ADD_OFFSETS, END_TXN, WRITE_MARKERS = 10, 24, 25, 26, 27
DESCRIBE_PRODUCERS, DESCRIBE_TRANSACTIONS, LIST_TRANSACTIONS = 61, 65, 66
NOT_LEADER, LOADING, NOT_AVAILABLE, NOT_COORDINATOR, NOT_ENOUGH_REPLICAS = 6, 14, 15, 16, 19
INVALID_REQUEST, INVALID_STATE, UNKNOWN_PRODUCER, INVALID_TIMEOUT, CONCURRENT, NOT_AUTHORIZED = 42, 48, 49, 50, 51, 53
NOT_ATTEMPTED, FENCED, NOT_FOUND, ABORTABLE = 55, 90, 105, 120
TEMPORARY = {NOT_LEADER, LOADING, NOT_AVAILABLE, NOT_COORDINATOR, NOT_ENOUGH_REPLICAS, CONCURRENT}
TRANSACTIONAL = 16
NO_PRODUCER = -1, -1

Description = collections.namedtuple("Description", "error state timeout_ms started producer partitions")
ProducerState = collections.namedtuple("ProducerState", "id epoch sequence timestamp coordinator_epoch open_from")
Produced = collections.namedtuple("Produced", "error offset record_errors")


def count(number):
    """The length of a compact string or array, or 0 for null."""
    bits, encoded = number + 1, bytearray()
    while bits > 127:
        encoded.append(bits & 127 | 128)
        bits >>= 7
    return bytes([*encoded, bits])


def text(value):
    return count(-1) if value is None else count(len(value.encode())) + value.encode()


def array(elements):
    return count(len(elements)) + b"".join(elements)


def partitions_of(topics):
    """`topics` maps names to lists of partitions."""
    return array([text(name) + array([struct.pack(">i", each) for each in ids]) + b"\0" for name, ids in topics.items()])


class Reader:
    """Reads a response of a flexible version."""

    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, size):
        self.at += size
        assert self.at <= len(self.data)
        return self.data[self.at - size : self.at]

    def numbers(self, layout):
        return struct.unpack(f">{layout}", self.take(struct.calcsize(f">{layout}")))

    def number(self, layout):
        return self.numbers(layout)[0]

    def varint(self):
        byte = self.number("B")
        return byte if byte < 128 else byte - 128 + (self.varint() << 7)

    def text(self):
        size = self.varint() - 1
        return None if size < 0 else self.take(size).decode()

    def array(self, read):
        return [read() for _ in range(self.varint() - 1)]

    def structs(self, read):
        return self.array(lambda: (read(), self.tags())[0])

    def tags(self):
        return {self.varint(): self.take(self.varint()) for _ in range(self.varint())}

    def partition_errors(self):
        topics = self.structs(lambda: (self.text(), self.structs(lambda: self.numbers("ih"))))
        return {(name, index): error for name, partitions in topics for index, error in partitions}


def settled(call, error_of=lambda outcome: outcome[0]):
    """Repeats the call while its error is temporary, and returns its outcome."""
    outcomes = []

    def attempt():
        outcomes[:] = [call()]
        return error_of(outcomes[0]) not in TEMPORARY

    poll(attempt, "the error stays temporary", LIMIT_S, 0.02)
    return outcomes[0]


class TransactionWire(kafka_wire.Connection):
    """A producer is a pair of ID and epoch. No method repeats its request."""

    def begin(self, key, version, body):
        return self.send(key, version, b"\0" + body + b"\0")

    def finish(self, correlation_id):
        reader = Reader(self.receive(correlation_id))
        reader.tags()
        return reader

    def ask(self, key, version, body):
        """Skips the throttle time at the start of the response."""
        reader = self.finish(self.begin(key, version, body))
        reader.take(4)
        return reader

    def finalized_features(self):
        reader = Reader(self.receive(self.begin(kafka_wire.API_VERSIONS, 3, text("test") + text("1"))))
        assert reader.number("h") == 0
        reader.structs(lambda: reader.numbers("hhh"))
        reader.take(4)
        features = Reader(reader.tags().get(2, b"\1"))
        return dict(features.structs(lambda: (features.text(), features.numbers("hh")[0])))

    def find_coordinator(self, name):
        """Returns the error code, the server's ID and its address."""
        reader = self.ask(FIND_COORDINATOR, 3, text(name) + b"\1")
        error, _, node, host, port = reader.number("h"), reader.text(), reader.number("i"), reader.text(), reader.number("i")
        return error, node, f"{host}:{port}"

    def init(self, name, producer=NO_PRODUCER, timeout_ms=60_000, version=5):
        """Returns the error code and the producer."""
        reader = self.ask(kafka_wire.INIT_PRODUCER_ID, version, text(name) + struct.pack(">iqh", timeout_ms, *producer))
        return reader.number("h"), reader.numbers("qh")

    def add_partitions(self, name, producer, topics):
        """Returns the error code of each pair of topic and partition."""
        return self.ask(ADD_PARTITIONS, 3, text(name) + struct.pack(">qh", *producer) + partitions_of(topics)).partition_errors()

    def add_offsets(self, name, producer, group):
        return self.ask(ADD_OFFSETS, 3, text(name) + struct.pack(">qh", *producer) + text(group)).number("h")

    def end(self, name, producer, commits, version=5):
        """Returns the error code and, from version 5 on, the producer of the next transaction."""
        reader = self.ask(END_TXN, version, text(name) + struct.pack(">qh?", *producer, commits))
        return reader.number("h"), reader.numbers("qh") if version >= 5 else None

    def begin_write(self, name, topic, data, partition=0, version=12):
        entry = struct.pack(">i", partition) + count(len(data)) + data + b"\0"
        body = text(name) + struct.pack(">hi", -1, 30_000) + array([text(topic) + array([entry]) + b"\0"])
        return self.begin(kafka_wire.PRODUCE, version, body)

    def end_write(self, correlation_id):
        reader = self.finish(correlation_id)
        assert (reader.varint(), reader.text() is not None, reader.varint()) == (2, True, 2)
        _, error, offset, _, _ = reader.numbers("ihqqq")
        return Produced(error, offset, reader.structs(lambda: (reader.number("i"), reader.text())[0]))

    def write(self, name, producer, topic, values, sequence=0, partition=0, version=12):
        """Sends a transactional batch. Version 12 adds the partition to the transaction."""
        data = kafka_wire.batch(values, attributes=TRANSACTIONAL, producer=(*producer, sequence))
        return self.end_write(self.begin_write(name, topic, data, partition, version))

    def describe(self, name):
        reader = self.ask(DESCRIBE_TRANSACTIONS, 0, array([text(name)]))
        assert reader.varint() == 2
        error, _, state = reader.number("h"), reader.text(), reader.text()
        timeout_ms, started, producer = reader.number("i"), reader.number("q"), reader.numbers("qh")
        topics = reader.structs(lambda: (reader.text(), sorted(reader.array(lambda: reader.number("i")))))
        return Description(error, state, timeout_ms, started, producer, dict(topics))

    def list(self, states=(), producer_ids=(), longer_than_ms=-1):
        """Returns the error code, the unknown states, and the producer ID and state of each transactional ID."""
        filters = array([text(state) for state in states]) + array([struct.pack(">q", each) for each in producer_ids])
        reader = self.ask(LIST_TRANSACTIONS, 1, filters + struct.pack(">q", longer_than_ms))
        error, unknown = reader.number("h"), reader.array(reader.text)
        return error, unknown, dict(reader.structs(lambda: (reader.text(), (reader.number("q"), reader.text()))))

    def producers(self, topic, partition=0):
        """Returns the error code and the ProducerStates."""
        reader = self.ask(DESCRIBE_PRODUCERS, 0, partitions_of({topic: [partition]}))
        assert (reader.varint(), reader.text(), reader.varint(), reader.number("i")) == (2, topic, 2, partition)
        error, _ = reader.number("h"), reader.text()
        return error, reader.structs(lambda: ProducerState(*reader.numbers("qiiqiq")))

    def write_marker(self, producer, topic, commits=False, partition=0):
        marker = struct.pack(">qh?", *producer, commits) + partitions_of({topic: [partition]}) + struct.pack(">i", 0) + b"\0"
        reader = self.finish(self.begin(WRITE_MARKERS, 1, array([marker])))
        assert (reader.varint(), reader.number("q")) == (2, producer[0])
        return reader.partition_errors()[topic, partition]

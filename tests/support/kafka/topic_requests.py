"""Kafka's requests about topics, their IDs, leader epochs and offsets on a raw connection, in their newest versions."""

import collections
import struct

import kafka_wire as kw
from harness import poll
from kafka_clients import LIMIT_S
from kafka_transactions import TransactionWire, array, text

CREATE_TOPICS, DELETE_TOPICS, OFFSET_FOR_EPOCH, CREATE_PARTITIONS, DESCRIBE_PARTITIONS = 19, 20, 23, 37, 75
EXISTS, INVALID_ASSIGNMENT, INVALID_REQUEST, FENCED_EPOCH, UNKNOWN_EPOCH, UNKNOWN_ID = 36, 39, 42, 74, 75, 100
LATEST, EARLIEST, NEWEST_RECORD, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING = range(-1, -7, -1)
NO_ID = bytes(16)

Topic = collections.namedtuple("Topic", "error name id partitions operations")
Partition = collections.namedtuple("Partition", "error index leader epoch replicas")
Listed = collections.namedtuple("Listed", "error timestamp offset epoch")


def integers(values):
    return array([struct.pack(">i", value) for value in values])


def one_partition(topic, fields):
    return array([text(topic) + array([struct.pack(">i", 0) + fields + b"\0"]) + b"\0"])


def read_topic(reader, broker_lists):
    def partition():
        fields = reader.numbers("hiii")
        lists = [reader.array(lambda: reader.number("i")) for _ in range(broker_lists)]
        return Partition(*fields, lists[0])

    error, name, topic_id, _ = reader.number("h"), reader.text(), reader.take(16), reader.take(1)
    return Topic(error, name, topic_id, reader.structs(partition), reader.number("i"))


class TopicWire(TransactionWire):
    """Uses partition 0 of its topics."""

    def metadata(self, name=None, topic_id=NO_ID, create=False, operations=False):
        reader = self.ask(kw.METADATA, 13, array([topic_id + text(name) + b"\0"]) + bytes([create, operations]))
        reader.structs(lambda: (reader.take(4), reader.text(), reader.take(4), reader.text()))
        reader.text(), reader.take(4)
        [topic] = reader.structs(lambda: read_topic(reader, 3))
        assert reader.number("h") == 0
        return topic

    def describe_partitions(self, names, limit, cursor=None):
        """Returns the topics and the next cursor, which is a topic's name and a partition."""
        start = b"\1" + text(cursor[0]) + struct.pack(">ib", cursor[1], 0) if cursor else b"\xff"
        named = array([text(name) + b"\0" for name in names])
        reader = self.ask(DESCRIBE_PARTITIONS, 0, named + struct.pack(">i", limit) + start)
        topics = reader.structs(lambda: read_topic(reader, 5))
        return topics, (reader.text(), reader.number("i")) if reader.number("b") > 0 else None

    def create(self, name, assignments=(), partitions=-1, validate_only=False):
        """An assignment is a partition and its brokers. Returns the error and the topic's ID."""
        chosen = array([struct.pack(">i", index) + integers(brokers) + b"\0" for index, brokers in assignments])
        topic = text(name) + struct.pack(">ih", partitions, -1) + chosen + array([]) + b"\0"
        reader = self.ask(CREATE_TOPICS, 7, array([topic]) + struct.pack(">i?", 60_000, validate_only))
        assert (reader.varint(), reader.text()) == (2, name)
        topic_id = reader.take(16)
        return reader.number("h"), topic_id

    def add(self, name, count, assignments):
        topic = text(name) + struct.pack(">i", count) + array([integers(brokers) + b"\0" for brokers in assignments]) + b"\0"
        reader = self.ask(CREATE_PARTITIONS, 3, array([topic]) + struct.pack(">i?", 60_000, False))
        assert (reader.varint(), reader.text()) == (2, name)
        return reader.number("h")

    def delete(self, name=None, topic_id=NO_ID):
        """Returns the error, the name and the ID."""
        reader = self.ask(DELETE_TOPICS, 6, array([text(name) + topic_id + b"\0"]) + struct.pack(">i", 60_000))
        assert reader.varint() == 2
        found = reader.text(), reader.take(16)
        return reader.number("h"), *found

    def offset(self, topic, timestamp, epoch=-1, version=11):
        body = struct.pack(">ib", -1, 0) + one_partition(topic, struct.pack(">iq", epoch, timestamp))
        reader = self.ask(kw.LIST_OFFSETS, version, body + (struct.pack(">i", 60_000) if version >= 10 else b""))
        assert (reader.varint(), reader.text(), reader.varint()) == (2, topic, 2)
        return Listed(*reader.numbers("ihqqi")[1:])

    def await_leadership(self, topic):
        """Returns the partition's epoch, once this broker serves it in the one that its metadata has."""
        epochs = []

        def leads():
            epochs[:] = [partition.epoch for partition in self.metadata(topic).partitions if partition.index == 0]
            return epochs and self.offset(topic, LATEST, epochs[0]).error == 0

        poll(leads, f"this broker does not lead {topic}", LIMIT_S, 0.02)
        return epochs[0]

    def epoch_end(self, topic, epoch, current=-1):
        """Returns the error, the epoch and its end offset."""
        reader = self.ask(OFFSET_FOR_EPOCH, 4, struct.pack(">i", -1) + one_partition(topic, struct.pack(">ii", current, epoch)))
        assert (reader.varint(), reader.text(), reader.varint()) == (2, topic, 2)
        error, _, *end = reader.numbers("hiiq")
        return error, *end

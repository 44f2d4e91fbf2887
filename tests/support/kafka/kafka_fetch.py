"""Kafka's Fetch of versions 12 and 13 with every field, on a connection of kafka_wire."""

import collections
import struct

import confluent_kafka as ck

import kafka_wire as kw
from kafka_clients import result
from kafka_transactions import Reader, array, text

FENCED_EPOCH, UNKNOWN_EPOCH, UNKNOWN_TOPIC_ID, SESSION_TOPIC_ID_ERROR = 74, 75, 100, 106

Batch = collections.namedtuple("Batch", "base last epoch attributes producer count size")
Partition = collections.namedtuple("Partition", "error high_watermark last_stable start aborted batches leader")


class Response(collections.namedtuple("Response", "error session partitions")):
    """`partitions` has a Partition for each topic and index. A topic is its name, or from version 13 on its ID."""

    @property
    def only(self):
        [partition] = self.partitions.values()
        return partition

    @property
    def size(self):
        return sum(batch.size for partition in self.partitions.values() for batch in partition.batches)


def topic_id(clients, topic):
    found = result(clients.admin.describe_topics(ck.TopicCollection([topic]))).topic_id
    return struct.pack(">qq", found.get_most_significant_bits(), found.get_least_significant_bits())


def batches_of(data):
    """Leaves out a partial batch at the end."""
    found, at = [], 0
    while at + 61 <= len(data):
        base, length, epoch, attributes, delta, producer, count = struct.unpack_from(">qii5xhi16xq6xi", data, at)
        at += 12 + length
        if at <= len(data):
            found.append(Batch(base, base + delta, epoch, attributes, producer, count, 12 + length))
    return found


def _by_topic(keys, encode):
    topics = dict.fromkeys(topic for topic, _ in keys)
    named = [(topic if isinstance(topic, bytes) else text(topic), [key for key in keys if key[0] == topic]) for topic in topics]
    return array([name + array([encode(key) for key in own]) + b"\0" for name, own in named])


def _partition(reader):
    index, *offsets = reader.numbers("ihqqq")
    count = reader.varint() - 1
    aborted = None if count < 0 else [(reader.numbers("qq"), reader.tags())[0] for _ in range(count)]
    reader.number("i")
    batches = batches_of(reader.take(max(reader.varint() - 1, 0)))
    leader = reader.tags().get(1)
    return index, Partition(*offsets, aborted, batches, leader and struct.unpack_from(">ii", leader))


class Fetcher(kw.Connection):
    """`fields` of a request: committed, wait_ms, min_bytes, partition_bytes, epoch, rack, forget, session (ID and epoch)."""

    def begin(self, offsets, version=12, **fields):
        """`offsets` maps a topic and an index to the offset to fetch from."""
        limits = fields.get("wait_ms", 0), fields.get("min_bytes", 1), 50 << 20, fields.get("committed", False)
        head = struct.pack(">iiiibii", -1, *limits, *fields.get("session", (0, -1)))
        epoch, limit = fields.get("epoch", -1), fields.get("partition_bytes", 1 << 20)
        named = _by_topic(offsets, lambda key: struct.pack(">iiqiqib", key[1], epoch, offsets[key], -1, -1, limit, 0))
        forgotten = _by_topic(fields.get("forget", ()), lambda key: struct.pack(">i", key[1]))
        return self.send(kw.FETCH, version, b"\0" + head + named + forgotten + text(fields.get("rack", "")) + b"\0"), version

    def end(self, request):
        correlation_id, version = request
        reader = Reader(self.receive(correlation_id))
        reader.tags()
        _, error, session = reader.numbers("ihi")
        name = (lambda: reader.take(16)) if version >= 13 else reader.text
        topics = reader.structs(lambda: (name(), reader.array(lambda: _partition(reader))))
        return Response(error, session, {(topic, index): found for topic, own in topics for index, found in own})

    def ask(self, offsets, version=12, **fields):
        return self.end(self.begin(offsets, version, **fields))

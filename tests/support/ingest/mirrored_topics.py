"""Compares mirrored topics with their sources, and runs the remedies of those that have stopped."""

import itertools
import re
import shlex

import confluent_kafka as ck
from confluent_kafka.admin import OffsetSpec

from cli import strom
from harness import poll
from kafka_clients import LIMIT_S, result
from kafka_fetch import Fetcher

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]


def dump(clients, topic):
    """Returns the committed records of each partition, with all that a consumer sees of them."""
    records = {partition: [] for partition in clients.partitions(topic)}
    unfinished = set(records)
    with clients.consumer(settings={"enable.partition.eof": True, "isolation.level": "read_committed"}) as consumer:
        consumer.assign([ck.TopicPartition(topic, partition, ck.OFFSET_BEGINNING) for partition in records])
        while unfinished:
            one = consumer.poll(LIMIT_S)
            assert one is not None, f"the partitions {unfinished} of {topic} have no end"
            if one.error() is None:
                records[one.partition()].append((one.offset(), one.timestamp(), one.key(), one.value(), one.headers()))
            else:
                assert one.error().code() == ck.KafkaError._PARTITION_EOF, one.error()
                unfinished.discard(one.partition())
    return records


def last_of_each_key(records):
    """Leaves out the keys that are deleted, whose tombstones either side may have removed."""
    latest = {(partition, record[2]): record for partition, own in records.items() for record in own}
    return {key: record for key, record in latest.items() if record[3] is not None}


def ends(clients, topic):
    return [clients.offsets(topic, partition)[1] for partition in sorted(clients.partitions(topic))]


def offset_at(clients, topic, partition, timestamp):
    return result(clients.admin.list_offsets({ck.TopicPartition(topic, partition): OffsetSpec.for_timestamp(timestamp)})).offset


def assert_mirrored(source, target, topic):
    """Returns the records, on which both sides agree as they do on the end offsets."""
    records, copies = dump(source, topic), dump(target, topic)
    assert copies.keys() == records.keys(), f"the partitions are {list(copies)}, and {list(records)} in the source"
    for partition, own in records.items():
        for record, copy in itertools.zip_longest(own, copies[partition]):
            assert copy == record, f"partition {partition} has {copy!r:.300} instead of {record!r:.300}"
    assert ends(target, topic) == ends(source, topic)
    return records


def await_markers(clients, topic, partition=0):
    """A producer learns the outcome of its transaction before the partitions do."""

    def is_stable():
        with Fetcher(clients.address) as fetcher:
            found = fetcher.ask({(topic, partition): clients.offsets(topic, partition)[0]}).only
        return found.last_stable == found.high_watermark

    poll(is_stable, f"{topic} still has an open transaction", LIMIT_S, 0.02)


def codecs_of(clients, topic):
    """Returns the codecs of the first partition's batches."""
    with Fetcher(clients.address) as fetcher:
        batches = fetcher.ask({(topic, 0): clients.offsets(topic)[0]}).only.batches
    return {CODECS[batch.attributes & 7] for batch in batches if batch.count}


def delete_topic(clients, topic):
    result(clients.admin.delete_topics([topic]))
    poll(lambda: not clients.partitions(topic), f"{topic} is not deleted", LIMIT_S, 0.02)


def target_of(status, topic):
    return next((table for table in status["tables"] if table["source"] == topic), {})


def stop_of(mirror, topic, phrase):
    """Waits until the topic has stopped with this phrase in its cause, and returns the cause with its remedies."""
    status = mirror.wait_for(lambda status: phrase in (target_of(status, topic).get("error") or ""))
    assert target_of(status, topic)["state"] == "stopped"
    return target_of(status, topic)["error"]


def run_quoted(server, text, start):
    """Runs the one command in the text that begins with `strom START`."""
    [command] = re.findall(rf"`strom ({start} [^`]*)`", text)
    strom(server, *shlex.split(command))


def findings_of(plan):
    """Returns the messages of a plan's findings by their code and subject."""
    return {(finding["code"], finding["subject"]): finding["message"] for finding in plan["findings"]}

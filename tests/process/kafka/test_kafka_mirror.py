"""MirrorMaker 2 copies topics from Apache Kafka to Strom, with the settings that the manual gives."""

import contextlib
import re
import time

import confluent_kafka as ck
import pytest
from confluent_kafka import ConsumerGroupTopicPartitions

from harness import poll
from kafka_clients import LIMIT_S, result
from mirror_maker import SECTION, mirror_maker

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]

SETTINGS = {
    "state": {"cleanup.policy": "compact", "compression.type": "lz4"},
    "ledger": {"retention.ms": "2592000000", "max.message.bytes": "52428800", "flush.ms": "1000"},
    "plain": {},
}
OFTEN = {f"{name}.interval.seconds": 1 for name in ("emit.checkpoints", "sync.group.offsets", "refresh.groups")}


def contents(clients, topic):
    return [(message.key(), message.value(), message.timestamp()) for message in clients.consume(topic)]


def test_mirrored_topics_keep_their_records_settings_and_groups(oracle, make_listener, topic, tmp_path):
    strom = make_listener(dict([re.search(r"`(strom.kafka.topic-defaults)=(.*?)`", SECTION).groups()]))
    yesterday = int(1000 * time.time()) - 86_400_000
    for name, settings in SETTINGS.items():
        oracle.create(f"{topic}-{name}", config=settings)
        oracle.produce(f"{topic}-{name}", [{"key": str(n), "value": name, "timestamp": yesterday + n} for n in range(20)])
    with oracle.consumer(topic) as consumer:
        consumer.commit(offsets=[ck.TopicPartition(f"{topic}-ledger", 0, 20)], asynchronous=False)

    def has_caught_up():
        with contextlib.suppress(ck.KafkaException):
            group = result(strom.admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(topic)]))
            positions = [partition.offset for partition in group.topic_partitions]
            return positions == [20] and all(strom.offsets(f"{topic}-{name}") == (0, 20) for name in SETTINGS)

    further = OFTEN | {"topics": f"{topic}-.*", "offset.flush.interval.ms": 1000}
    with mirror_maker(oracle.address, strom.address, tmp_path, further):
        poll(has_caught_up, f"MirrorMaker does not catch up; see {tmp_path}/mirror.log", 8 * LIMIT_S, 1)
    for name, settings in SETTINGS.items():
        expected = {"retention.ms": "-1"} | settings
        assert {key: entry.value for key, entry in strom.configs(f"{topic}-{name}").items() if key in expected} == expected
        assert contents(strom, f"{topic}-{name}") == contents(oracle, f"{topic}-{name}")

"""Kafka Streams and Flink count words exactly once, while they and each server are killed.

Every server leads partitions, and coordinates groups and transactions. Apache Kafka runs the same checks while only the
application is killed, which shows that they hold for a correct broker.
"""

import contextlib
import json

import confluent_kafka as ck
import pytest

from cli import strom
from counting_jobs import PARTITIONS, Flink, Streams, WordCounts
from status_api import await_green

pytestmark = [pytest.mark.full, pytest.mark.timeout(1500)]


def count_words(clients, topic, application_type, directory, faults):
    """Calls each fault with a function that writes words and awaits their counts."""
    target = f"{topic}counts"
    clients.create(topic, PARTITIONS)
    clients.create(target, PARTITIONS)
    application = application_type(clients.address, topic, target, directory)
    producer = clients.producer({"enable.idempotence": True, "message.timeout.ms": 0})
    application.start()
    with contextlib.closing(application), clients.consumer() as consumer:
        consumer.assign([ck.TopicPartition(target, partition, 0) for partition in range(PARTITIONS)])
        words = WordCounts(application, topic, producer, consumer)
        for fault in [*faults, None, None]:
            words.await_progress()
            if fault:
                fault(words.await_progress)
            else:
                application.crash(words.feed)
                application.start()
        words.await_progress()
        words.await_all()
    return target, words.sent


@pytest.mark.parametrize("application", [Streams, Flink])
def test_the_checks_hold_on_the_oracle(oracle, topic, tmp_path, application):
    count_words(oracle, topic, application, tmp_path, [])


@pytest.mark.parametrize("application", [Streams, Flink])
def test_counts_are_exact_when_the_application_and_the_servers_are_killed(kafka_cluster, topic, tmp_path, application):
    cluster = kafka_cluster.server

    def killing(role):
        def fault(await_progress):
            role.kill()
            if role is not cluster.coordinator:
                await_progress()
            cluster.start(role)
            await_green(cluster)

        return fault

    faults = [killing(role) for role in [*cluster.tablets, cluster.coordinator]]
    target, sent = count_words(kafka_cluster, topic, application, tmp_path, faults)
    query = f"SELECT count(*) AS records, count(DISTINCT (key, value)) AS counts FROM kafka.{target}"
    assert json.loads(strom(cluster, "sql", query, "--output", "json")) == {"records": sent.total(), "counts": sent.total()}

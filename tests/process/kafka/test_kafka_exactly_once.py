"""Kafka Streams and Flink count words exactly once, while they and each server are killed.

Every server leads partitions, and coordinates groups and transactions. Apache Kafka runs the same checks while only the
application is killed, which shows that they hold for a correct broker.
"""

import collections
import contextlib
import itertools
import json
import pathlib
import subprocess

import confluent_kafka as ck
import pytest

from cli import strom
from harness import poll
from kafka_broker import FLINK_OPENS, SMALL_JVM, compiled_command
from kafka_clients import LIMIT_S
from status_api import await_green

pytestmark = [pytest.mark.full, pytest.mark.timeout(1500)]

SOURCES = pathlib.Path(__file__).with_name("kafka_java")
PARTITIONS, WORDS = 3, [f"word{number}" for number in range(12)]


class Streams:
    """Only the test may end an application: a broker's failure must not."""

    def __init__(self, address, source, target, directory):
        self.arguments, self.directory = [address, source, target, directory], directory
        self.jvm = [*SMALL_JVM, *FLINK_OPENS, f"-Djava.io.tmpdir={directory}"]
        self.log, self.process = directory / "application.log", None

    def command(self):
        return compiled_command(SOURCES / "StreamsCount.java", *self.arguments, jvm=self.jvm, pom="streams")

    def start(self):
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command(), stdout=log, stderr=log)

    def check(self):
        assert self.process.poll() is None, self.log.read_text()[-8000:]

    def close(self):
        self.process.kill()
        self.process.wait()

    def crash(self, feed):
        feed()
        self.close()


class Flink(Streams):
    def command(self):
        newest = sorted(self.directory.glob("*/chk-*/_metadata"), key=lambda path: int(path.parent.name[4:]))[-1:]
        return compiled_command(SOURCES / "FlinkCount.java", *self.arguments, *newest, jvm=self.jvm, pom="flink")

    def crash(self, feed):
        (self.directory / "halt").touch()
        poll(lambda: feed() or self.process.poll() is not None, "the job does not reach a commit", LIMIT_S, 0.1)
        assert self.process.returncode == 3, self.log.read_text()[-8000:]


def count_words(clients, topic, application_type, directory, faults):
    """Calls each fault with a function that writes words and awaits their counts."""
    target = f"{topic}counts"
    clients.create(topic, PARTITIONS)
    clients.create(target, PARTITIONS)
    application = application_type(clients.address, topic, target, directory)
    producer = clients.producer({"enable.idempotence": True, "message.timeout.ms": 0})
    sent, counts, partitions = collections.Counter(), collections.Counter(), itertools.cycle([0, 1, 2, 2, 1])

    def feed():
        for word in WORDS:
            producer.produce(topic, word, partition=next(partitions))
        sent.update(WORDS)

    def collect():
        application.check()
        for message in consumer.consume(1000, 0.05):
            if message.error() is None:
                word = message.key().decode()
                counts[word] += 1
                assert int(message.value()) == counts[word], f"{word} at offset {message.offset()}"

    def await_progress():
        """Words keep arriving meanwhile, so the next fault meets open transactions."""
        wanted = sent.total() + 20 * len(WORDS)
        poll(lambda: feed() or collect() or counts.total() >= wanted, "the counts make no progress", 3 * LIMIT_S)

    application.start()
    with contextlib.closing(application), clients.consumer() as consumer:
        consumer.assign([ck.TopicPartition(target, partition, 0) for partition in range(PARTITIONS)])
        for fault in [*faults, None, None]:
            await_progress()
            if fault:
                fault(await_progress)
            else:
                application.crash(feed)
                application.start()
        await_progress()
        assert producer.flush(LIMIT_S) == 0
        poll(lambda: collect() or counts.total() >= sent.total(), "counts are missing", 3 * LIMIT_S)
    assert counts == sent
    return target, sent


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

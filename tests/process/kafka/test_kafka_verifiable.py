"""Kafka's VerifiableProducer and VerifiableConsumer, while each server of a cluster is killed in turn.

Every server leads a partition at the start, and one of them coordinates the group. Apache Kafka runs the same checks without
faults, which shows that they hold for a correct broker.
"""

import contextlib
import json
import subprocess

import pytest

from harness import poll
from kafka_broker import tool_command, write_properties
from kafka_clients import LIMIT_S
from status_api import await_green

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]

PARTITIONS = 3
IDEMPOTENT = {
    "enable.idempotence": "true",
    "retries": 2**31 - 1,
    "max.in.flight.requests.per.connection": 5,
    "delivery.timeout.ms": 600_000,
    "linger.ms": 0,
}


class Verifier(contextlib.AbstractContextManager):
    """One of the two tools, which print their events as JSON lines."""

    def __init__(self, directory, address, name, *arguments):
        self.output, self.position, self.seen = directory / f"{name}.jsonl", 0, []
        with self.output.open("w") as events, (directory / f"{name}.log").open("w") as log:
            self.process = subprocess.Popen(tool_command(address, name, *arguments), stdout=events, stderr=log)

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def events(self, *names):
        with self.output.open("rb") as output:
            output.seek(self.position)
            lines = output.read().rpartition(b"\n")[0]
        self.position += len(lines) + bool(lines)
        self.seen += [json.loads(line) for line in lines.splitlines() if line.startswith(b"{")]
        return [event for event in self.seen if event["name"] in names]

    def await_more(self, name, count):
        wanted = len(self.events(name)) + count
        poll(lambda: len(self.events(name)) >= wanted, f"no progress in {self.output}", 3 * LIMIT_S, 0.1)

    def stop(self):
        self.process.terminate()
        self.process.wait(3 * LIMIT_S)


def check_commits(consumer):
    """A committed offset never goes back, so no record below it is delivered again."""
    committed = dict.fromkeys(range(PARTITIONS), 0)
    for event in consumer.events("record_data", "offsets_committed"):
        if event["name"] == "record_data":
            assert event["offset"] >= committed[event["partition"]], event
        elif event["success"]:
            for entry in event["offsets"]:
                assert entry["offset"] >= committed[entry["partition"]], event
                committed[entry["partition"]] = entry["offset"]
    assert sum(committed.values()) > 0


def verify(clients, topic, directory, faults):
    """Calls each fault with a function that waits until both tools have made progress."""
    clients.create(topic, PARTITIONS)
    config = write_properties(directory / "producer.properties", IDEMPOTENT)
    writing = ["--topic", topic, "--throughput", 300, "--repeating-keys", 30, "--command-config", config]
    reading = ["--topic", topic, "--group-id", topic, "--group-protocol", "classic", "--verbose"]
    with (
        Verifier(directory, clients.address, "VerifiableProducer", *writing) as producer,
        Verifier(directory, clients.address, "VerifiableConsumer", *reading) as consumer,
    ):

        def await_progress():
            producer.await_more("producer_send_success", 300)
            consumer.await_more("offsets_committed", 3)

        def places(events):
            return {(event["partition"], event["offset"]): int(event["value"]) for event in events}

        await_progress()
        for fault in faults:
            fault(await_progress)
        producer.stop()
        acknowledged = places(producer.events("producer_send_success"))
        poll(lambda: places(consumer.events("record_data")).keys() >= acknowledged.keys(), "records are missing", LIMIT_S, 0.1)
        consumer.stop()

        logs = [[int(value) for value in clients.values(topic, partition)] for partition in range(PARTITIONS)]
        stored = {(partition, offset): value for partition, log in enumerate(logs) for offset, value in enumerate(log)}
        assert len(set(stored.values())) == len(stored), "a record is duplicated"
        assert all(log == sorted(log) for log in logs), "records are reordered"
        assert acknowledged.items() <= stored.items(), "an acknowledged record is lost"
        assert all(stored[event["partition"], event["offset"]] == int(event["value"]) for event in consumer.events("record_data"))
        # The tool may start one more send while it closes.
        assert all("close" in event["message"] for event in producer.events("producer_send_error"))
        check_commits(consumer)


def test_the_checks_hold_on_the_oracle(oracle, topic, tmp_path):
    verify(oracle, topic, tmp_path, [])


def test_nothing_is_lost_duplicated_or_reordered_when_servers_are_killed(kafka_cluster, topic, tmp_path):
    def is_replicated():
        partitions = kafka_cluster.partitions(topic).values()
        return len(partitions) == PARTITIONS and all(len(partition.isrs) == 3 for partition in partitions)

    def killing(tablet):
        def fault(await_progress):
            tablet.kill()
            await_progress()
            kafka_cluster.server.start(tablet)
            poll(is_replicated, "the ISR does not recover", 2 * LIMIT_S, 0.1)
            await_green(kafka_cluster.server)
            await_progress()

        return fault

    verify(kafka_cluster, topic, tmp_path, [killing(tablet) for tablet in kafka_cluster.server.tablets * 2])

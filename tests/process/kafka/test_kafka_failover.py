"""Idempotent producers stay exactly-once and in order while the leaders of their partitions are killed."""

import json
import subprocess

import pytest

import kafka_wire as kw
from harness import poll
from kafka_broker import tool_command, write_properties
from kafka_clients import LIMIT_S

PARTITIONS = 3


def leader_of(cluster, topic, partition=0, other_than=-1):
    found = []

    def is_known():
        partitions = cluster.partitions(topic)
        found.append(partitions[partition].leader if partition in partitions else -1)
        return found[-1] not in (-1, other_than)

    poll(is_known, "the partition has no new leader", LIMIT_S, 0.05)
    return found[-1]


def test_a_new_leader_recognizes_the_last_five_batches(kafka_cluster, topic):
    kafka_cluster.create(topic)
    tablets, old = kafka_cluster.server.tablets, leader_of(kafka_cluster, topic)
    with kw.Connection(tablets[old].kafka_address) as client:
        producer = client.new_producer()
        sent = [kw.batch([b"a", b"b", b"c"], producer=(producer, 0, 3 * n)) for n in range(6)]
        assert [client.produce(topic, data) for data in sent[:5]] == [(0, 3 * n) for n in range(5)]
    tablets[old].kill()
    kafka_cluster.reconnect()
    with kw.Connection(tablets[leader_of(kafka_cluster, topic, other_than=old)].kafka_address) as client:
        poll(lambda: client.produce(topic, sent[0]) == (0, 0), "the retry is not acknowledged", LIMIT_S)
        assert [client.produce(topic, data) for data in sent[1:]] == [(0, 3 * n) for n in range(1, 6)]
    assert kafka_cluster.values(topic) == [b"a", b"b", b"c"] * 6


def events_in(path, name):
    lines = path.read_text().split("\n")[:-1]
    return [json.loads(line) for line in lines if f'"{name}"' in line]


@pytest.mark.full
@pytest.mark.timeout(900)
def test_killing_leaders_under_verifiable_producer_loses_and_repeats_nothing(kafka_cluster, topic, tmp_path):
    kafka_cluster.create(topic, PARTITIONS)
    cluster, events = kafka_cluster.server, tmp_path / "events"
    settings = {
        "enable.idempotence": "true",
        "retries": 2**31 - 1,
        "max.in.flight.requests.per.connection": 5,
        "delivery.timeout.ms": 600_000,
        "batch.size": 200,
        "linger.ms": 0,
    }
    config = write_properties(tmp_path / "producer.properties", settings)
    arguments = ["--topic", topic, "--throughput", 2000, "--acks", -1, "--command-config", config]
    command = tool_command(kafka_cluster.address, "VerifiableProducer", *arguments)

    def await_progress():
        wanted = events.stat().st_size + 200_000
        poll(lambda: events.stat().st_size > wanted, "the producer makes no progress", 2 * LIMIT_S, 0.1)

    with events.open("w") as out, subprocess.Popen(command, stdout=out) as producer:
        try:
            for turn in range(6):
                await_progress()
                victim = cluster.tablets[leader_of(kafka_cluster, topic, turn % PARTITIONS)]
                victim.kill()
                await_progress()
                cluster.start(victim)
                poll(
                    lambda: [len(one.isrs) for one in kafka_cluster.partitions(topic).values()] == [3] * PARTITIONS,
                    "the ISR does not recover",
                    2 * LIMIT_S,
                    0.1,
                )
            producer.terminate()
            producer.wait(2 * LIMIT_S)
        finally:
            producer.kill()

    # The tool reports a send as failed if its own shutdown interrupts it.
    assert [error for error in events_in(events, "producer_send_error") if "closed" not in error["message"]] == []
    acknowledged = {(one["partition"], one["offset"]): int(one["value"]) for one in events_in(events, "producer_send_success")}
    logs = [[int(value) for value in kafka_cluster.values(topic, partition)] for partition in range(PARTITIONS)]
    stored = {(partition, offset): value for partition, log in enumerate(logs) for offset, value in enumerate(log)}
    assert len(acknowledged) > 10_000
    assert acknowledged.items() <= stored.items()
    assert sorted(stored.values()) == list(range(len(stored)))
    assert all(log == sorted(log) for log in logs)

"""A name never means both a topic and a table to Kafka clients, or else the clash is reported."""

import json
import re

import kafka_sessions
import kafka_wire as kw
import topic_requests as kt
from cli import run, strom, write
from harness import expect, poll
from kafka_clients import LIMIT_S

NAME = "fluss.orders"
ROWS = [{"k": 1}, {"k": 2}]


def create_table(server):
    """Returns the warnings."""
    done = run(server, "table", "create", NAME, "--column", "k INT", "--buckets", 1)
    assert done.returncode == 0, done.stderr
    write(server, "append", NAME, ROWS)
    return done.stderr


def rows_of(clients):
    return [json.loads(value) for value in clients.values(NAME)]


def create_on_first_use(clients):
    with kt.TopicWire(clients.address) as client:
        client.metadata(NAME, create=True)
        client.await_leadership(NAME)


def test_a_topic_cannot_be_created_over_a_table(listener):
    create_table(listener.server)
    with kt.TopicWire(listener.address) as client:
        assert client.create(NAME)[0] == client.create(NAME, validate_only=True)[0] == kt.EXISTS
    assert rows_of(listener) == ROWS


def test_a_table_takes_the_name_of_a_topic_that_a_consumer_created(listener):
    create_on_first_use(listener)
    with listener.consumer(settings={"topic.metadata.refresh.interval.ms": 100}) as early, kw.Connection(listener.address) as raw:
        early.subscribe([NAME])
        poll(lambda: early.poll(0.02) is None and early.assignment(), "the consumer has no partition", LIMIT_S)
        session = kafka_sessions.Session(raw)
        session.open({(NAME, 0): 0})
        assert create_table(listener.server) == ""
        assert [json.loads(early.poll(LIMIT_S).value()) for _ in ROWS] == ROWS
        assert session.fetch().error == kafka_sessions.NOT_FOUND
    expect(run(listener.server, "produce", NAME, "--value", "record").stderr, "is not a Kafka topic")
    assert rows_of(listener) == ROWS
    assert NAME not in listener.admin.list_topics(timeout=LIMIT_S).topics
    assert "table_hidden" not in strom(listener.server, "cluster", "health", "--output", "json")


def test_a_topic_with_records_keeps_its_name_and_the_clash_is_reported(listener):
    server = listener.server
    create_on_first_use(listener)
    listener.produce(NAME, [b"record"])
    warning = create_table(server)
    assert listener.values(NAME) == [b"record"]
    expect(warning, f"cannot read table {NAME}")
    expect(server.text(), f"a topic hides a new table table={NAME}")
    expect(strom(server, "cluster", "health", "--check", "--output", "json"), "table_hidden")
    expect(run(server, "doctor").stdout, NAME, "same name")

    strom(server, *re.search(r"`strom (.*)`", warning)[1].split())
    poll(lambda: not listener.partitions(NAME), "the topic is still listed", LIMIT_S)
    assert rows_of(listener) == ROWS
    assert "table_hidden" not in strom(server, "cluster", "health", "--output", "json")


def test_records_whose_first_write_was_not_recorded_win_their_name_back(listener):
    create_on_first_use(listener)
    listener.produce(NAME, [b"record"])
    strom(listener.server, "table", "alter", "kafka.fluss_orders", "--set", "kafka.provisional=true")
    create_table(listener.server)
    with kw.Connection(listener.address) as client:
        poll(lambda: b"record" in client.fetch(NAME, 0)[1], "the topic stays hidden", LIMIT_S, 0.2)

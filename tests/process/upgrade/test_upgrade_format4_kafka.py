"""Every build continues the transactions, consumer groups and topics of format version 4.

A transaction's timeout is at most 25 days, so the tests that end an open one set the servers' clock to the writer's last time.
"""

import time

import confluent_kafka as ck
import pytest

import group_wire as gw
import kafka_transactions as kt
import kafka_wire
from cli import scan, strom
from format3 import FIRST_DAY_MS
from format4 import opened, tablets
from format4_kafka import (
    ALL_READINGS,
    DISKLESS,
    HOUR_MS,
    MEMBERS,
    OPEN,
    PAYMENTS,
    PROVISIONAL,
    READINGS,
    REMOTE_READINGS,
    SETTINGS,
    SHARED,
    STABLE_OFFSET,
    UNUSUAL_GROUPS,
    Brokers,
    Ledger,
    reading,
    write_readings,
)
from group_clients import Member, poll_until
from harness import poll
from kafka_clients import LIMIT_S
from mirrored_topics import offset_at
from open_transactions import open_transactions
from short_writers import set_clock


def start(site, now_ms):
    for server in (site.coordinator, *tablets(site)):
        server.with_options(set_clock(site.directory, now_ms))
    site.start()
    await_topics(site)
    return site


def await_topics(site):
    for topic in (PAYMENTS, DISKLESS, READINGS, *SETTINGS):
        site.kafka.await_partitions(topic, 1)


def assert_records(site, ledger):
    """Consumers of both isolation levels and a Fluss client agree with the ledger."""

    def consume(topic, level):
        return [(one.offset(), one.value()) for one in site.kafka.consume(topic, settings={"isolation.level": level})]

    for topic, records in ledger.records.items():
        assert consume(topic, "read_committed") == ledger.visible(topic)
        assert consume(topic, "read_uncommitted") == [(offset, value.encode()) for offset, value, _ in records]
        scanned = scan(site, f"kafka.{topic}", "--metadata")
        assert [(row["__offset"], bytes.fromhex(row["value"])) for row in scanned] == ledger.visible(topic)


def await_state(wire, name, state):
    """Returns the transaction's description."""
    poll(lambda: wire.describe(name).state == state, f"{name} is not in the state {state}", LIMIT_S, 0.05)
    return kt.settled(lambda: wire.describe(name))


def stable_offsets(wire):
    return {name: wire.fetch_offset(name, PAYMENTS, stable=True)[:2] for name in OPEN}


@pytest.fixture(scope="module", params=["standalone", "cluster"])
def site(request, tmp_path_factory):
    """The tests share the running servers, and none changes what another reads."""
    with opened("kafka", request.param, tmp_path_factory.mktemp(request.param)) as made:
        yield start(made, made.facts["stopped_ms"])


def test_open_transactions_are_continued_and_ended(site):
    committing, aborting = OPEN if site.kind == "standalone" else reversed(OPEN)
    with Brokers(site) as wire:
        ledger = Ledger(wire, site.facts["transactions"])
        assert_records(site, ledger)
        for name, own in ledger.producers.items():
            state = "Ongoing" if name in OPEN else "CompleteCommit" if name == "short-2" else "CompleteAbort"
            found = await_state(wire, name, state)
            assert (found.timeout_ms, list(found.producer)) == (HOUR_MS, own["identity"]), name
            assert found.partitions == ({PAYMENTS: [0], DISKLESS: [0]} if name in OPEN else {})
        assert {error for error, _ in stable_offsets(wire).values()} == {gw.UNSTABLE}
        assert {wire.fetch_offset(name, PAYMENTS).offset for name in OPEN} == {STABLE_OFFSET}

        offset, value, name = ledger.records[PAYMENTS][-1]
        assert ledger.send(name, PAYMENTS, value, ledger.producers[name]["sequences"][PAYMENTS] - 1) == offset
        for name in OPEN:
            ledger.run(name, commits=name == committing)
        ledger.run("short-1", commits=True)
        ledger.run("short-2", commits=False)
        assert_records(site, ledger)
    site.restart()
    await_topics(site)
    assert_records(site, ledger)
    with Brokers(site) as wire:
        assert stable_offsets(wire) == {committing: (0, OPEN[committing]), aborting: (0, STABLE_OFFSET)}


def test_members_finish_their_rebalance_and_a_real_consumer_takes_over(site):
    stored, topic_id = site.facts["members"], bytes.fromhex(site.facts["topic_ids"][SHARED])
    first, second, kept = ("first", stored["first"]), ("second", stored["second"]), stored["kept"]
    with Brokers(site) as wire:
        assert kt.settled(lambda: wire.consumer_state(MEMBERS)) == (0, "Reconciling")
        assert wire.fetch_offset(MEMBERS, SHARED, first)[:2] == (0, 0)
        assert not wire.heartbeat(MEMBERS, second).assignment
        assert wire.join(MEMBERS, "third", topics=[SHARED], instance="static").error == gw.UNRELEASED_INSTANCE
        assert wire.heartbeat(MEMBERS, first, {topic_id: [kept]})[:3] == (0, "first", second[1])
        assert wire.heartbeat(MEMBERS, second) == (0, *second, {topic_id: [1 - kept]})
        assert kt.settled(lambda: wire.consumer_state(MEMBERS)) == (0, "Stable")
        for name in ("first", "second"):
            assert wire.heartbeat(MEMBERS, (name, -1)).error == 0
        assert {group: wire.fetch_offset(group, PAYMENTS).offset for group in UNUSUAL_GROUPS} == UNUSUAL_GROUPS
    site.kafka.produce(SHARED, [{"value": b"new", "partition": 0, "timestamp": FIRST_DAY_MS}])
    with site.kafka.consumer(MEMBERS, {"group.protocol": "consumer", "auto.offset.reset": "latest"}) as consumer:
        member = Member(consumer, SHARED)
        poll_until([member], lambda: member.values == [b"new"], "the consumer does not start at the committed offset")


def assert_topics(site):
    for topic, settings in SETTINGS.items():
        found = site.kafka.configs(topic)
        assert {name: found[name].value for name in settings} == settings
    site.kafka.produce("stamped", [{"value": b"new", "timestamp": FIRST_DAY_MS}])
    old, new = (message.timestamp() for message in site.kafka.consume("stamped"))
    assert old == (ck.TIMESTAMP_LOG_APPEND_TIME, site.facts["stamp"]) <= new
    [refused] = site.kafka.send("bounded", [{"value": b"early", "timestamp": new[1] + 60_001}])
    assert refused.code() == kafka_wire.INVALID_TIMESTAMP


def test_topics_keep_their_ids_and_settings(site):
    assert_topics(site)
    with Brokers(site) as wire:
        assert {topic: wire.metadata(topic).id.hex() for topic in site.facts["topic_ids"]} == site.facts["topic_ids"]
    assert site.kafka.partitions(PROVISIONAL)
    strom(site, "database", "create", "shop")
    strom(site, "table", "create", PROVISIONAL, "--column", "n INT")
    poll(lambda: not site.kafka.partitions(PROVISIONAL), "the table does not take the topic's name", LIMIT_S, 0.05)


def assert_readings(site, count):
    expected = [reading(number) for number in range(count)]
    assert [{"value": one.value(), "timestamp": one.timestamp()[1]} for one in site.kafka.consume(READINGS)] == expected
    for timestamp in range(FIRST_DAY_MS, FIRST_DAY_MS + 10 * count + 400, 97):
        first = next((offset for offset, record in enumerate(expected) if record["timestamp"] >= timestamp), -1)
        assert offset_at(site.kafka, READINGS, 0, timestamp) == first


def test_searches_by_time_span_old_and_new_records(site):
    assert_readings(site, ALL_READINGS)
    write_readings(site, range(ALL_READINGS, ALL_READINGS + 60))
    assert_readings(site, ALL_READINGS + 60)


@pytest.mark.parametrize("kind", ["standalone", pytest.param("backup", marks=pytest.mark.full), "copy"])
def test_open_transactions_are_aborted_by_their_timeout_or_a_restore(kind, tmp_path):
    with opened("kafka", kind, tmp_path) as site:
        is_restored, state = kind != "standalone", site.facts["transactions"]
        now_ms = max(site.facts["stopped_ms"], 1000 * int(time.time()))
        start(site, now_ms if is_restored else now_ms + 2 * HOUR_MS)
        for topic in {"standalone": [], "backup": [PAYMENTS], "copy": [PAYMENTS, DISKLESS]}[kind]:
            del state["records"][topic][site.facts["copied"][topic] :]
        with Brokers(site) as wire:
            ledger = Ledger(wire, state)
            for name in OPEN:
                await_state(wire, name, "CompleteAbort")
                assert wire.end(name, ledger.producers[name]["identity"], commits=True, version=4)[0] == kt.FENCED
                ledger.decide(name, "aborted")
                ledger.init(name, 2)
                ledger.run(name, commits=True)
                await_state(wire, name, "CompleteCommit")
            assert open_transactions(site) == []
            assert stable_offsets(wire) == dict.fromkeys(OPEN, (0, STABLE_OFFSET))
        assert_records(site, ledger)
        assert_topics(site)
        assert_readings(site, REMOTE_READINGS if is_restored else ALL_READINGS)

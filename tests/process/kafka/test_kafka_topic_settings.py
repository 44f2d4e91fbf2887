"""Timestamp settings, settings without effect, and topic defaults. The tests that take `broker` also run on Apache Kafka."""

import time

import confluent_kafka as ck
import pytest
from confluent_kafka.admin import AlterConfigOpType

import kafka_wire as kw
import sql
import topic_requests as kt
from harness import expect, poll
from kafka_clients import LIMIT_S, alter, refusal, result
from kafka_fixtures import with_kafka_listener

HOUR_MS = 3_600_000
UNUSUAL = {
    "compression.type": "lz4",
    "flush.messages": "1",
    "flush.ms": "1000",
    "local.retention.bytes": "1000000",
    "local.retention.ms": "7200000",
    "max.message.bytes": "52428800",
    "preallocate": "true",
    "retention.ms": "3600000",
    "segment.jitter.ms": "5000",
    "unclean.leader.election.enable": "true",
}


def now_ms():
    return int(1000 * time.time())


def values_of(clients, name, settings, kind="topic"):
    return {key: entry.value for key, entry in clients.configs(name, kind).items() if key in settings}


def test_every_valid_value_is_accepted_and_described(broker, topic):
    broker.create(topic, config=UNUSUAL)
    assert values_of(broker, topic, UNUSUAL) == UNUSUAL
    assert broker.produce(topic, [b"a"]) == [0]
    for name, value in [("compression.type", "brotli"), ("flush.messages", "0"), ("message.timestamp.type", "Now")]:
        assert refusal(alter(broker, topic, {name: value})) == "INVALID_CONFIG", name


def test_settings_without_effect_are_logged(listener, topic):
    listener.create(topic, config={"compression.type": "zstd", "retention.ms": "-1", "confluent.tier.enable": "true"})
    assert f"topic settings have no effect topic={topic} settings=compression.type,confluent.*" in listener.server.text()
    assert listener.configs(topic)["retention.ms"].value == "-1"


def test_a_short_local_retention_deletes_nothing_without_remote_storage(broker, topic):
    broker.create(topic, config={"local.retention.ms": "1", "retention.ms": "-1", "segment.ms": "1"})
    broker.create(f"{topic}x", config={"retention.ms": "1"})
    for _ in range(2):
        broker.produce(topic, [b"kept"])
        [offset] = broker.produce(f"{topic}x", [b"expires"])
        poll(lambda end=offset + 1: broker.offsets(f"{topic}x")[0] == end, "no retention check has run", LIMIT_S, 0.05)
    assert broker.values(topic) == [b"kept", b"kept"]


@pytest.mark.parametrize("codec", ["none", "zstd"])
def test_log_append_time_replaces_the_producers_timestamps(broker, topic, codec):
    broker.create(topic, config={"message.timestamp.type": "LogAppendTime"})
    before, producer, acknowledged = now_ms(), broker.producer({"compression.type": codec}), []
    for timestamp in (1000, before + 5 * HOUR_MS):
        producer.produce(topic, b"v" * 99, timestamp=timestamp, on_delivery=lambda _, sent: acknowledged.append(sent.timestamp()))
    assert producer.flush(LIMIT_S) == 0
    stamped = [message.timestamp() for message in broker.consume(topic, settings={"check.crcs": True})]
    assert stamped == acknowledged
    assert all(kind == ck.TIMESTAMP_LOG_APPEND_TIME and before <= at <= now_ms() for kind, at in stamped)
    with kt.TopicWire(broker.address) as client:
        assert client.offset(topic, before)[:3] == (0, stamped[0][1], 0)
    if broker.server:
        query = f'SELECT epoch_ms("timestamp") FROM kafka.{topic} ORDER BY 1'
        assert sql.values(broker.server, query) == [(at,) for _, at in stamped]


def test_timestamps_outside_the_limits_are_refused(broker, topic):
    limits = {"message.timestamp.before.max.ms": str(2 * HOUR_MS), "message.timestamp.after.max.ms": str(4 * HOUR_MS)}
    broker.create(topic, config=limits)
    with kw.Connection(broker.address) as client:
        outcomes = [client.produce(topic, kw.batch([b"v"], timestamp=now_ms() + hours * HOUR_MS))[0] for hours in (-3, -1, 3, 5)]
        assert outcomes == [kw.INVALID_TIMESTAMP, 0, 0, kw.INVALID_TIMESTAMP]
        result(alter(broker, topic, dict.fromkeys(limits), AlterConfigOpType.DELETE))
        poll(lambda: client.produce(topic, kw.batch([b"v"], timestamp=1))[0] == 0, "the limit stays", LIMIT_S)


def test_new_topics_get_the_servers_defaults(make_listener):
    listener = make_listener({"strom.kafka.topic-defaults": "retention.ms=-1,cleanup.policy=compact,delete"})
    defaults = {"retention.ms": "-1", "cleanup.policy": "compact,delete"}
    listener.produce("on-first-use", [{"key": b"k", "value": b"v"}])
    listener.create("own", config={"retention.ms": "60000"})
    assert values_of(listener, "on-first-use", defaults) == defaults
    assert values_of(listener, "own", defaults) == defaults | {"retention.ms": "60000"}
    result(alter(listener, "own", {"retention.ms": None}, AlterConfigOpType.DELETE))
    poll(lambda: values_of(listener, "own", defaults) == defaults, "the default does not return", LIMIT_S)
    assert values_of(listener, "0", ["log.retention.ms"], "broker") == {"log.retention.ms": "-1"}

    listener.server.stop()
    listener.server.with_options({"strom.kafka.topic-defaults": "retention.ms=1"}).start()
    listener.await_partitions("on-first-use", 1)
    assert values_of(listener, "on-first-use", defaults) == defaults


@pytest.mark.parametrize("defaults", ["forever", "retention.days=7", "retention.ms=soon"])
def test_invalid_defaults_stop_the_startup(make_server, defaults):
    server = with_kafka_listener(make_server({"strom.kafka.topic-defaults": defaults}))
    expect(server.refusal(), "strom.kafka.topic-defaults", defaults.split("=")[0])

"""Producers and consumers of a topic. A test that takes `broker` makes the same assertions on Apache Kafka."""

import pathlib
import random
import struct
import time

import confluent_kafka as ck
import pytest

import kafka_wire as kw
import sql
from harness import expect, poll
from kafka_broker import java_command, output_of
from kafka_clients import LIMIT_S
from kafka_fixtures import with_kafka_listener

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
ROUND_TRIP = pathlib.Path(__file__).with_name("kafka_java") / "KafkaRoundTrip.java"


def offset_at(broker, topic, timestamp):
    with broker.consumer() as consumer:
        return consumer.offsets_for_times([ck.TopicPartition(topic, 0, timestamp)], LIMIT_S)[0].offset


def metadata_error(broker, topic):
    """Asks as a producer does, which allows the topic's creation."""
    return broker.producer().list_topics(topic, LIMIT_S).topics[topic].error.code()


def test_records_keep_their_keys_headers_and_timestamps_in_every_codec(broker, topic):
    broker.create(topic)
    chance, sent = random.Random(1), []
    for codec in CODECS:
        records = [
            {
                "key": chance.choice([None, b"", chance.randbytes(9)]),
                "value": chance.choice([None, b"", chance.randbytes(3) * chance.randrange(3000)]),
                "headers": [("codec", codec.encode()), ("twice", None), ("twice", b"")],
                "timestamp": int(1000 * time.time()) - chance.randrange(10**8),
            }
            for _ in range(60)
        ]
        settings = {"compression.type": codec, "enable.idempotence": True, "batch.num.messages": 25}
        assert broker.produce(topic, records, settings) == list(range(len(sent), len(sent) + 60))
        sent += records
    found = broker.consume(topic, settings={"check.crcs": True})
    assert [{"key": m.key(), "value": m.value(), "headers": m.headers(), "timestamp": m.timestamp()[1]} for m in found] == sent
    assert [message.offset() for message in broker.consume(topic, offset=287)] == list(range(287, 300))
    assert broker.offsets(topic) == (0, 300)


def test_the_java_client_creates_writes_reads_and_seeks(broker, topic):
    lines = output_of(java_command(ROUND_TRIP, broker.address, topic, "data")).splitlines()
    assert lines == [*(f"{n} {n} k{n} {n} {CODECS[n // 100]}" for n in range(500)), "250"]


def test_a_search_by_time_uses_the_records_timestamps(broker, topic):
    broker.create(topic)
    now = int(1000 * time.time())
    times = [now - 9000, now - 5000, now - 7000, now + 600_000, now - 1000, now + 700_000]
    records = [{"value": b"v" * 99, "timestamp": at} for at in times]
    broker.produce(topic, records, {"compression.type": "lz4", "batch.num.messages": 2})
    for wanted in [1, *times, *(at + 1 for at in times)]:
        assert offset_at(broker, topic, wanted) == next((n for n, at in enumerate(times) if at >= wanted), ck.OFFSET_END)


def test_a_consumer_gets_a_batch_above_its_limit_and_no_offset_past_the_end(broker, topic):
    broker.create(topic)
    with kw.Connection(broker.address) as client:
        sent = [kw.batch([bytes([n]) * 70_000]) for n in range(3)]
        assert [client.produce(topic, data) for data in sent] == [(0, 0), (0, 1), (0, 2)]
        error, found = client.fetch(topic, 1, max_bytes=100)
        assert (error, found[:8], found[16:]) == (0, struct.pack(">q", 1), sent[1][16:])
        assert client.fetch(topic, 3) == (0, b"")
        assert client.fetch(topic, 4)[0] == client.fetch(topic, -2)[0] == kw.OUT_OF_RANGE
        assert client.fetch("missing", 0)[0] == kw.UNKNOWN_TOPIC
    assert broker.values(topic) == [bytes([n]) * 70_000 for n in range(3)]


def test_a_waiting_fetch_ends_with_the_next_batch_and_keeps_the_order_of_responses(broker, topic):
    broker.create(topic)
    with kw.Connection(broker.address) as consumer, kw.Connection(broker.address) as producer:
        waiting, following = consumer.begin_fetch(topic, 0, wait_ms=100_000), consumer.send(kw.API_VERSIONS, 0)
        data = kw.batch([b"wake"])
        assert producer.produce(topic, data) == (0, 0)
        assert consumer.end_fetch(topic, waiting)[1][16:] == data[16:]
        assert consumer.receive(following)[:2] == b"\0\0"


def test_retries_are_written_once_and_gaps_and_old_epochs_are_refused(broker, topic):
    broker.create(topic)
    with kw.Connection(broker.address) as client:
        producer = client.new_producer()
        assert client.new_producer() != producer

        def send(epoch, sequence):
            return client.produce(topic, kw.batch([b"a", b"b"], producer=(producer, epoch, sequence)))

        assert [send(0, sequence) for sequence in range(0, 12, 2)] == [(0, offset) for offset in range(0, 12, 2)]
        assert [send(0, sequence) for sequence in range(2, 12, 2)] == [(0, offset) for offset in range(2, 12, 2)]
        assert send(0, 0)[0] == send(0, 13)[0] == send(1, 12)[0] == kw.OUT_OF_ORDER
        assert send(1, 0) == (0, 12)
        assert send(0, 12)[0] == kw.OLD_EPOCH
    assert broker.offsets(topic) == (0, 14)


def test_writes_without_acknowledgement_have_no_response(broker, topic):
    broker.create(topic)
    with kw.Connection(broker.address) as client:
        client.begin_produce(topic, kw.batch([b"silent"]), acks=0)
        assert client.produce(topic, kw.batch([b"loud"])) == (0, 1)
        assert client.produce(topic, kw.batch([b"x"]), acks=2)[0] == kw.INVALID_ACKS
        client.begin_produce("missing", kw.batch([b"silent"]), acks=0)
        assert client.is_closed()


def test_a_producer_continues_on_a_recreated_topic(broker, topic):
    broker.create(topic)
    producer, errors = broker.producer({"enable.idempotence": True, "topic.metadata.refresh.fast.interval.ms": 20}), []

    def send(value):
        producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(LIMIT_S) == 0

    send(b"old")
    broker.admin.delete_topics([topic])[topic].result(LIMIT_S)
    poll(lambda: not broker.partitions(topic), "the topic is still listed")
    broker.create(topic)
    send(b"new")
    assert (errors, broker.values(topic)) == ([None, None], [b"new"])


def test_a_retry_is_recognized_after_a_crash(listener, topic):
    listener.create(topic)
    with kw.Connection(listener.address) as client:
        producer = client.new_producer()
        data = kw.batch([b"a", b"b"], producer=(producer, 0, 0))
        assert client.produce(topic, data) == (0, 0)
    listener.server.kill()
    listener.server.start()
    listener.await_partitions(topic, 1)
    with kw.Connection(listener.address) as client:
        assert client.produce(topic, data) == (0, 0)
        assert client.new_producer() > producer
    assert listener.values(topic) == [b"a", b"b"]


def test_first_use_creates_a_topic_unless_that_is_disabled(make_listener):
    listener = make_listener({"default.bucket.number": 3, "kafka.database": "streams"})
    names = ["pg.public.orders", "__heartbeat.pg", "n" * 249]
    for name in names:
        listener.produce(name, [{"value": name, "partition": 2}])
        assert listener.values(name, 2) == [name.encode()]
    assert sorted(listener.admin.list_topics(timeout=LIMIT_S).topics) == sorted(names)
    assert metadata_error(listener, "pg_public.orders") == kw.INVALID_TOPIC
    expect(listener.server.text(), "streams.pg_public_orders, which belongs to topic pg.public.orders")

    closed = make_listener({"strom.kafka.auto-create-topics": "false"})
    assert metadata_error(closed, "t") == kw.UNKNOWN_TOPIC


def test_mistakes_in_the_listeners_options_are_reported(make_server):
    server = make_server({"kafka.enable": "true"})
    listeners = f"{server.options['bind.listeners']},KAFKA://localhost:0"
    server.with_options({"bind.listeners": listeners}).start()
    expect(server.text(), "ignored keys=kafka.enable", "set kafka.enabled and name it in kafka.listener.names listener=KAFKA")


@pytest.mark.parametrize(
    ("option", "value"), [("kafka.database", "__strom"), ("kafka.database", "a.b"), ("strom.group.min-session-timeout", "1h")]
)
def test_options_with_which_no_client_could_work_stop_the_server(make_server, option, value):
    expect(with_kafka_listener(make_server({option: value})).refusal(), option)


def test_sql_reads_the_fields_of_json_records(listener):
    listener.produce("clicks", [b'{"url": "/a"}', b'{"url": "/b"}', b'{"url": "/a"}'])
    assert sql.values(listener.server, "SELECT count(*) FROM kafka.clicks WHERE decode(value)->>'url' = '/a'") == [(2,)]


def test_a_share_consumer_fails_with_its_reason(listener, topic):
    listener.create(topic)
    expect(output_of(java_command(ROUND_TRIP, listener.address, topic, "unsupported")), "UnsupportedVersion", "share group")


@pytest.mark.full
def test_many_partitions_and_megabytes_arrive_in_order(broker, topic):
    broker.create(topic, 16)
    records = [{"value": b"%08d" % n * 100, "partition": n % 16} for n in range(80_000)]
    broker.produce(topic, records, {"enable.idempotence": True, "compression.type": "zstd", "linger.ms": 50})
    for partition in range(16):
        assert broker.values(topic, partition) == [record["value"] for record in records[partition::16]]

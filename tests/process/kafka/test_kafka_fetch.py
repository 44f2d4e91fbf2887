"""Fetch on the wire: what a wait costs, the gaps of compacted topics and tables, topic IDs and leader epochs."""

import json

import pytest

import kafka_wire as kw
import wire
from cli import strom, write
from copied_bytes import ReadBytes
from harness import poll
from kafka_clients import LIMIT_S, result
from kafka_fetch import FENCED_EPOCH, SESSION_TOPIC_ID_ERROR, UNKNOWN_EPOCH, UNKNOWN_TOPIC_ID, Fetcher, batches_of, topic_id
from tiering import wait_until_tiered

LONG_MS, BATCHES = 600_000, 200
MARKER = 0x30  # the attributes of a transaction marker
ROUNDS = {"remote.log.task-interval-duration": "50ms"}
EAGER = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "max.compaction.lag.ms": "100"}
SESSIONS = pytest.mark.parametrize("session", [(0, -1), (0, 0)], ids=["alone", "in_session"])


def trickle(producer, topic, count, size=1000, partitions=1):
    """Each record is a batch, and wakes a waiting fetch."""
    for number in range(count):
        producer.produce(topic, bytes(size), b"%d" % number, partition=number % partitions)
        assert producer.flush(LIMIT_S) == 0


def producer_of(clients, topic, settings=None):
    producer = clients.producer({"linger.ms": 0} | (settings or {}))
    producer.list_topics(topic, LIMIT_S)
    return producer


@SESSIONS
@pytest.mark.parametrize(
    ("partitions", "size", "config"),
    [(1, 1000, {}), (1, 30, {}), (40, 1000, {}), (1, 1000, {"cleanup.policy": "compact"})],
    ids=["plain", "tiny", "many_partitions", "compacted"],
)
def test_a_waiting_fetch_reads_its_records_once(listener, topic, session, partitions, size, config):
    listener.create(topic, partitions, config)
    producer, wanted = producer_of(listener, topic), BATCHES * (size + 68)
    with Fetcher(listener.address) as client:
        read = ReadBytes(listener.server.process.pid)
        offsets = {(topic, index): 0 for index in range(partitions)}
        request = client.begin(offsets, wait_ms=LONG_MS, min_bytes=wanted, session=session)
        trickle(producer, topic, BATCHES, size, partitions)
        response = client.end(request)
        assert response.size >= wanted
        assert read.per_byte(response.size) <= (3 if size < 1000 else 1.5)
    for partition in response.partitions.values():
        assert [batch.base for batch in partition.batches] == list(range(len(partition.batches)))


@SESSIONS
def test_a_fetch_that_times_out_returns_what_it_has_counted(listener, topic, session):
    listener.create(topic, 2)
    listener.produce(topic, [{"value": "first", "partition": 0}])
    with Fetcher(listener.address) as client:
        response = client.ask({(topic, 0): 0, (topic, 1): 0}, wait_ms=50, min_bytes=1 << 20, session=session)
    assert [len(response.partitions[topic, index].batches) for index in range(2)] == [1, 0]


@SESSIONS
def test_a_waiting_fetch_of_a_table_reads_its_rows_once(listener, session):
    with listener.server.client() as writer, Fetcher(listener.address) as client:
        writer.create_table("fluss.t")
        table = writer.table_id("fluss.t")
        writer.wait_until_served(table)
        poll(lambda: client.ask({("fluss.t", 0): 0}).only.error == 0, "the table is not served")
        rows = wire.indexed_batch([(1, "x" * 1000)])
        read = ReadBytes(listener.server.process.pid)
        request = client.begin({("fluss.t", 0): 0}, wait_ms=LONG_MS, min_bytes=BATCHES * 1000, session=session)
        for _ in range(BATCHES):
            writer.produce(table, rows)
        response = client.end(request)
        assert len(response.only.batches) > 0.9 * BATCHES
        assert read.per_byte(response.size) <= 1.5


def test_a_waiting_fetch_of_a_fluss_client_reads_its_rows_once(server):
    with server.client() as writer, server.client() as client:
        writer.create_table("fluss.t")
        table = writer.table_id("fluss.t")
        writer.wait_until_served(table)
        rows = wire.indexed_batch([(1, "x" * 1000)])
        read = ReadBytes(server.process.pid)
        client.send(wire.FETCH_LOG, wire.fetch_body(table, 0, wait_ms=LONG_MS) + wire.number(5, BATCHES * len(rows)))
        for _ in range(BATCHES):
            writer.produce(table, rows)
        records = wire.fetched(wire.answer(client.receive()))
        assert [batch.base for batch in wire.batches_of(records)] == list(range(BATCHES))
        assert read.per_byte(len(records)) <= 1.5


@SESSIONS
def test_a_committed_fetch_reads_nothing_of_an_open_transaction(listener, topic, session):
    listener.create(topic)
    first, second = (producer_of(listener, topic, {"transactional.id": name}) for name in ("first", "second"))
    for producer in (first, second):
        producer.init_transactions(LIMIT_S)
        producer.begin_transaction()
    trickle(first, topic, 1)
    with Fetcher(listener.address) as client:
        read = ReadBytes(listener.server.process.pid)
        request = client.begin({(topic, 0): 0}, wait_ms=LONG_MS, min_bytes=50_000, committed=True, session=session)
        trickle(first, topic, 49)
        trickle(second, topic, 50, 15_000)
        first.commit_transaction(LIMIT_S)
        response = client.end(request)
        assert (len(response.only.batches), response.only.last_stable, response.only.high_watermark) == (50, 50, 101)
        assert read.per_byte(response.size) <= 3


def test_a_partition_limit_of_zero_returns_the_first_batch(broker_for_fetch, topic):
    broker_for_fetch.create(topic)
    trickle(producer_of(broker_for_fetch, topic), topic, 2)
    with Fetcher(broker_for_fetch.address) as client:
        assert [batch.base for batch in client.ask({(topic, 0): 0}, partition_bytes=0).only.batches] == [0]


@pytest.fixture(params=[pytest.param("oracle", marks=pytest.mark.full), "listener"])
def broker_for_fetch(request):
    return request.getfixturevalue(request.param)


def test_version_13_names_topics_by_id(broker_for_fetch, topic):
    clients = broker_for_fetch
    clients.create(topic, 2)
    clients.produce(topic, [{"value": "a", "partition": 0}])
    known = topic_id(clients, topic)
    with Fetcher(clients.address) as client:
        opened = client.ask({(known, 0): 0, (known, 1): 0}, 13, session=(0, 0))
        assert {key: len(found.batches) for key, found in opened.partitions.items()} == {(known, 0): 1, (known, 1): 0}
        clients.produce(topic, [{"value": "b", "partition": 1}])
        assert list(client.ask({}, 13, session=(opened.session, 1), forget=[(known, 0)]).partitions) == [(known, 1)]
        assert client.ask({}, 12, session=(opened.session, 2)).error == SESSION_TOPIC_ID_ERROR
        assert client.ask({(bytes(range(16)), 0): 0}, 13).only.error == UNKNOWN_TOPIC_ID
        assert client.ask({(known, 2): 0}, 13).only.error == kw.UNKNOWN_TOPIC
        result(clients.admin.delete_topics([topic]))
        poll(lambda: not clients.partitions(topic), "the topic stays", LIMIT_S)
        clients.create(topic, 2)
        assert client.ask({(known, 0): 0}, 13).only.error == UNKNOWN_TOPIC_ID


@SESSIONS
def test_leader_epochs_are_checked_and_reported(listener, topic, session):
    listener.create(topic)
    large = [bytes(100_000)]  # These are sent from the file.
    listener.produce(topic, large)
    listener.server.stop()
    listener.server.start()
    listener.await_partitions(topic, 1)
    listener.produce(topic, large)
    listener.produce(topic, [b"small"])
    with Fetcher(listener.address) as client:
        old, current, last = (batch.epoch for batch in client.ask({(topic, 0): 0}).only.batches)
        assert 0 <= old < current == last
        assert client.ask({(topic, 0): 1}, partition_bytes=1).only.batches[0].epoch == current
        assert client.ask({(topic, 0): 3}, epoch=current, wait_ms=1, session=session).only.error == 0
        fenced = client.ask({(topic, 0): 3}, epoch=old, wait_ms=LONG_MS, session=session).only
        assert (fenced.error, fenced.leader) == (FENCED_EPOCH, (listener.partitions(topic)[0].leader, current))
        assert client.ask({(topic, 0): 3}, epoch=current + 1, wait_ms=LONG_MS, session=session).only.error == UNKNOWN_EPOCH


def compacted_with_gaps(clients, topic):
    """Returns the offsets that have a record, and the end. Several segments of the base have none, or end in a gap."""
    clients.create(topic, config=EAGER | {"delete.retention.ms": "0", "cleanup.policy": "compact,delete"})
    keys = [*"abc", *["gone"] * 40, "d", *["gone"] * 40]
    clients.produce(topic, [{"key": key, "value": "v"} for key in keys], {"batch.num.messages": 7})
    clients.produce(topic, [{"key": "gone", "value": None}])
    survivors = [0, 1, 2, 43]
    poll(lambda: [message.offset() for message in clients.consume(topic)] == survivors, "not compacted", LIMIT_S, 0.05)
    return survivors, len(keys) + 1


def test_a_fetch_in_a_gap_returns_the_next_record_of_any_tier(make_listener, topic):
    clients = make_listener(ROUNDS)
    survivors, end = compacted_with_gaps(clients, topic)
    wait_until_tiered(clients.server.directory / "data", table=topic)
    with Fetcher(clients.address) as client:
        # No record follows, so a marker takes the consumer to the end.
        [marker] = client.ask({(topic, 0): 44}).only.batches
        assert (marker.base, marker.last, marker.count, marker.attributes) == (end - 1, end - 1, 1, MARKER)
        [filled] = batches_of(client.fetch(topic, 50)[1])
        assert (filled.base, filled.last, filled.count) == (49, end - 1, 1)

        strom(clients.server, "table", "alter", f"kafka.{topic}", "--set", "table.kafka.max.compaction.lag.ms=3600000")
        survivors += clients.produce(topic, [{"key": "e", "value": "v"}])
        for offset in range(end + 1):
            wanted = next(found for found in survivors if found >= offset)
            for limit in (1, 1 << 20):
                first = client.ask({(topic, 0): offset}, partition_bytes=limit).only.batches[0]
                assert first.count > 0, offset
                assert first.base <= wanted <= first.last, offset


def test_writes_that_change_no_row_of_a_table_are_passed_over(listener):
    server = listener.server
    strom(server, "table", "create", "t", "--column", "k INT", "--primary-key", "k", "--set", "table.merge-engine=first_row")
    for key in (1, 1, 1, 2, 2):
        write(server, "upsert", "t", [{"k": key}])
    with Fetcher(listener.address) as client:

        def counts(offset, limit=1 << 20):
            return [(one.base, one.count) for one in client.ask({("fluss.t", 0): offset}, partition_bytes=limit).only.batches]

        assert counts(0) == [(0, 1), (3, 1)]
        assert counts(1, limit=1) == [(3, 1)]
        assert [(one.base, one.attributes) for one in client.ask({("fluss.t", 0): 4}).only.batches] == [(4, MARKER)]
    assert [json.loads(value) for value in listener.values("fluss.t")] == [{"k": 1}, {"k": 2}]

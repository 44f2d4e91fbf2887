"""What diskless tables ask of the object store and of the network, and what they do when the store cannot give it."""

import os
import time

import pytest

import wire
from chaos_faults import paused
from cli import failure, strom
from counting_relay import CountingRelay
from diskless_site import DISKLESS, LIMIT_S, STORAGE, append_to_all
from harness import error_of, expect, poll
from http_api import ANY_PORT, Api
from kafka_clients import alter, refusal
from restoring import COLUMNS, Tables
from s3_cloud import LOST_RESPONSE, SLOW_DOWN
from status_api import Metrics, await_green, await_issue

CREATE = ["table", "create", "t", *COLUMNS, *DISKLESS]
EMPTY_LISTING = (200, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
REQUEST_TIME_OUT, NOT_ENOUGH_REPLICAS = 25, 29


def test_no_row_passes_between_servers(make_diskless):
    """The relays carry all traffic but that of Kafka clients. A replicated topic shows that they would see the rows."""
    cluster = make_diskless({"default.replication.factor": 2, "log.replica.min-in-sync-replicas-number": 2})
    relays = [cluster.enter_context(CountingRelay(role)) for role in cluster.roles]
    clients, values = cluster.start().kafka(), [os.urandom(100_000) for _ in range(40)]
    clients.create("t", config=STORAGE, replicas=3)
    clients.produce("t", values)
    [first] = cluster.leaders("t")
    cluster.tablets[first].stop()
    assert clients.values("t") == values
    clients = cluster.start().kafka()
    clients.create("replicated")
    assert sum(relay.bytes for relay in relays) < 400_000
    clients.produce("replicated", values)
    assert sum(relay.bytes for relay in relays) > 4_000_000


@pytest.mark.parametrize("buckets", [1, 32, pytest.param(1000, marks=pytest.mark.full)])
def test_one_object_per_interval_for_any_number_of_buckets(make_diskless, buckets):
    site = make_diskless({"strom.wal.flush-interval": "100ms", **ANY_PORT}, servers=0, error_rate=0).start()
    with site.coordinator.client(timeout=LIMIT_S) as client:
        table = client.new_table("fluss.t", buckets=buckets, properties=STORAGE)
        before, began = site.cloud.counts(), time.monotonic()
        for _ in range(5):
            append_to_all(client, table, buckets)
        counts, intervals = site.cloud.counts() - before, (time.monotonic() - began) / 0.1
    assert 5 <= counts["PUT", "wal"] <= intervals + 1
    assert counts["GET", "seal"] <= 2 * counts["PUT", "wal"]
    assert Metrics(Api(site.coordinator).port).sum("strom_wal_puts_total") == counts["PUT", "wal"]
    assert not site.files("log/")


def test_client_keeps_filling_a_batch_while_five_are_in_flight(make_diskless):
    """600 rows are due within 12 flush intervals, and the writer does not linger."""
    site = make_diskless({"strom.wal.flush-interval": "250ms"}, servers=0).start()
    strom(site, "bench", "latency", "--rate", 200, "--seconds", 1, *DISKLESS)
    with site.coordinator.client() as client:
        counts = [batch.count for batch in client.read(client.table_id("bench.rows"))]
    assert sum(counts) == 600
    assert len(counts) < 150


def test_idle_server_writes_no_object(make_diskless):
    """The periodic listings of the write-ahead log serve as a clock."""
    site = make_diskless({"strom.wal.consolidation-interval": "100ms"}, servers=0).start()
    tables = Tables(site, *DISKLESS)
    tables.fill()
    site.await_consolidation()
    before = site.cloud.counts()
    tables.check()
    poll(lambda: (site.cloud.counts() - before)["LIST", "other"] >= 10, "the server lists nothing", LIMIT_S)
    assert not (site.cloud.counts() - before).keys() & {("PUT", "wal"), ("PUT", "seal"), ("GET", "seal")}


@pytest.mark.parametrize("outage", ["errors", pytest.param("silence", marks=pytest.mark.full)])
def test_outage_fails_only_diskless_writes_and_bounds_their_memory(make_diskless, outage):
    site = make_diskless({"strom.memory.requests": "8mb", **ANY_PORT}, servers=0).start()
    replicated, batch = Tables(site), wire.indexed_batch([(1, "x" * 250_000)])
    with site.coordinator.client(timeout=LIMIT_S) as client:
        table = client.new_table("fluss.t", properties=STORAGE)
        client.produce(table, batch)
        short_timeout = wire.produce_body(table, batch, acks=1) + wire.number(3, 50)  # The last timeout takes precedence.
        with site.cloud.answering(lambda _: SLOW_DOWN) if outage == "errors" else paused(site.minio.process):
            codes = [error_of(lambda: wire.base_offset(client.call(wire.PRODUCE_LOG, short_timeout))).code for _ in range(200)]
            waiting = codes.count(REQUEST_TIME_OUT)
            assert codes == [REQUEST_TIME_OUT] * waiting + [NOT_ENOUGH_REPLICAS] * (200 - waiting)
            replicated.check_and_continue()
            await_issue(site, "wal_failing")
            buffered = Metrics(Api(site.coordinator).port).sum("strom_wal_buffered_bytes")
            assert 0 < buffered <= (3 << 20) + len(batch)
            assert len(client.read(table)) == 1
        poll(lambda: client.offset(table, wire.LATEST) == 1 + waiting, "the waiting batches do not commit", LIMIT_S)
        assert client.produce(table, batch) == 1 + waiting
    await_green(site)


@pytest.mark.full
def test_failover_waits_for_the_end_of_an_outage(make_diskless):
    cluster = make_diskless().start()
    tables = Tables(cluster, *DISKLESS)
    tables.fill()
    with cluster.cloud.answering(lambda _: SLOW_DOWN):
        cluster.leader(tables.log).kill()
        await_issue(cluster, "wal_failing")
    tables.check_and_continue()
    await_green(cluster.start())


def test_unfit_stores_and_options_are_refused(make_diskless):
    site = make_diskless(servers=0).start()

    def ignore_condition(call):
        if call.is_conditional:
            site.access("DELETE", call.key)

    stores = {
        "ignores conditional writes": ignore_condition,
        "does not list an object": lambda call: EMPTY_LISTING if call.operation == "LIST" and "/wal/" in call.key else None,
        "NotImplemented": lambda call: (501, "<Error><Code>NotImplemented</Code></Error>") if call.is_conditional else None,
    }
    for reason, rule in stores.items():
        with site.cloud.answering(rule):
            expect(failure(site, *CREATE), "table.storage=object", reason)
    expect(failure(site, *CREATE, "--set", "table.replication.factor=3"), "omit the replication factor")
    expect(failure(site, *CREATE[:-1], "table.storage=tape"), "table.storage", "(?i)object")
    strom(site, *CREATE)
    strom(site, "table", "create", "plain", *COLUMNS)
    for change in (["t", "--set", "table.storage=replicated"], ["t", "--unset", "table.storage"], ["plain", *DISKLESS]):
        expect(failure(site, "table", "alter", *change), "table.storage")
    expect(failure(site, "table", "alter", "t", "--set", "table.replication.factor=2"), "table.storage=object")
    clients = site.kafka()
    clients.create("topic", config=STORAGE)
    assert refusal(alter(clients, "topic", {"table.storage": "replicated"})) == "INVALID_CONFIG"
    assert clients.configs("topic")["table.storage"].value == "object"


def test_probe_accepts_a_store_that_loses_a_response(make_diskless):
    """The retry of the conditional write finds the object of the first attempt."""
    site, outcomes = make_diskless(servers=0).start(), [LOST_RESPONSE]
    with site.cloud.answering(lambda call: outcomes.pop() if outcomes and call.is_conditional and "/wal/" in call.key else None):
        strom(site, *CREATE)
    assert not outcomes


def test_server_without_remote_storage_refuses(server):
    expect(failure(server, *CREATE), "set remote.data.dir")

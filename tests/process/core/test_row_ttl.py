"""Row TTL on real servers, whose wall clock is a file."""

import struct
import time

import pytest

import wire
from cli import failure, scan, strom, write
from harness import error_of, poll
from kv_snapshot_reader import read_with_java
from rows import INSERT, Gone, Table
from snapshot_steps import GET_KV_SNAPSHOT_METADATA, QUICK, ROWS, lose_store, wait_for_snapshot
from way import Way, to

HOUR_MS = 3_600_000
KEYED = ["--column", "k INT", "--column", "t BIGINT", "--column", "v STRING", "--primary-key", "k"]


class Clock:
    def __init__(self, directory):
        self.file, self.now = directory / "clock", int(time.time() * 1000)
        self.file.write_bytes(struct.pack("<qq", self.now, 0))
        self.options = {"strom.test.clock-file": str(self.file)}

    def advance(self, millis):
        self.now += millis
        with self.file.open("r+b") as file:
            file.write(struct.pack("<q", self.now))


@pytest.fixture
def clock(tmp_path):
    return Clock(tmp_path)


def ttl_table(client, ttl, properties=None, **options):
    client.create_database("db")
    properties = {"table.kv.ttl": ttl, **(properties or {})}
    return Table(client, "db.t", {"k": "INTEGER", "v": "STRING"}, key=["k"], properties=properties, **options)


def test_options_are_validated(server):
    for options, message in [
        (["table.kv.ttl=0ms"], "at least 1 ms"),
        (["table.kv.ttl=soon"], "table.kv.ttl"),
        (["table.kv.ttl.time-column=t"], "needs 'table.kv.ttl'"),
        (["table.kv.ttl=1h", "table.kv.ttl.time-column=x"], "unknown column 'x'"),
        (["table.kv.ttl=1h", "table.kv.ttl.time-column=v"], "found STRING"),
        (["table.kv.ttl=1h", "table.kv.value-layout-version=1"], "must be 2"),
        (["table.kv.value-layout-version=3"], "found 3"),
    ]:
        assert message in failure(server, "table", "create", "t", *KEYED, *(f"--set={option}" for option in options))
    assert "primary-key tables only" in failure(server, "table", "create", "t", "--column", "k INT", "--set=table.kv.ttl=1h")
    for name, options in [("plain", []), ("tagged", ["--set=table.kv.ttl=1h"])]:
        strom(server, "table", "create", name, *KEYED, *options)
        assert ("value-layout-version" in strom(server, "table", "info", name)) == bool(options)
        assert "can't be altered" in failure(server, "table", "alter", name, "--set=table.kv.ttl=2h")


def test_event_time(make_server, clock):
    server = make_server(clock.options).start()
    strom(server, "table", "create", "t", *KEYED, "--set=table.kv.ttl=1h", "--set=table.kv.ttl.time-column=t")
    times = [clock.now - HOUR_MS, clock.now - HOUR_MS + 1, clock.now + HOUR_MS, None, -(2**63)]
    write(server, "upsert", "t", [{"k": key, "t": at} for key, at in enumerate(times)])
    for step, left in [(0, [1, 2, 3]), (1, [2, 3]), (2 * HOUR_MS, [3])]:
        clock.advance(step)
        assert sorted(row["k"] for row in scan(server, "t")) == left


def test_rows_keep_their_age_through_snapshot_and_replay(make_server, clock):
    server = make_server(QUICK | clock.options).start()
    with server.client() as client:
        table = ttl_table(client, "1 h", {"table.log.ttl": "1 ms"})
        for start in range(0, len(ROWS), 100):
            snapshot = wait_for_snapshot(client, table.put(ROWS[start : start + 100]))
        clock.advance(HOUR_MS // 2)
        poll(lambda: client.offset(table.id, wire.EARLIEST) > 0, "the changelog is still complete")
        request = wire.number(1, table.id) + wire.number(3, 0) + wire.number(4, snapshot)
        assert client.call(GET_KV_SNAPSHOT_METADATA, request, 1)[2]
        refusal = error_of(lambda: client.call(GET_KV_SNAPSHOT_METADATA, request, 0))
        assert (refusal.code, "tagged value layout" in refusal.message) == (wire.UNSUPPORTED_VERSION, True)
        table.put([(1, "renewed")])
    lose_store(server)
    clock.advance(HOUR_MS // 2 - 1)
    with server.start().client() as client:
        table = table.with_client(client)
        end = client.wait_until_served(table.id)
        assert table.row_count() == len(ROWS)
        assert table.lookup([(2,)]) == [ROWS[2]]
        clock.advance(1)
        assert table.lookup([(1,), (2,)]) == [(1, "renewed"), None]
        assert table.prefix_lookup([(1,), (2,)]) == [[(1, "renewed")], []]
        assert (table.first(), table.open_scan().first, table.row_count()) == ([(1, "renewed")], [(1, "renewed")], 1)
        table.put([(2, "new"), Gone(3)])
        (batch,) = client.read(table.id, at=end)
        assert table.changes(batch) == [(end, INSERT, (2, "new"))]
        clock.advance(HOUR_MS // 2)
        assert table.first() == [(2, "new")]


@pytest.mark.full
def test_a_new_leader_expires_the_same_rows(make_cluster, clock):
    cluster = make_cluster(clock.options)
    with cluster.client() as client:
        table = ttl_table(client, "1 h", {"table.replication.factor": "3"}, wait=False)
    poll(lambda: cluster.serves("db.t"), "the table is not served")
    leader, _ = cluster.leader("db.t")
    with cluster.client(leader) as client:
        table.with_client(client).put([(1, "old")])
        clock.advance(1)
        table.with_client(client).put([(2, "younger")])
    clock.advance(HOUR_MS - 1)
    cluster.kill(leader)
    poll(lambda: cluster.serves("db.t"), "no failover", 60)
    assert Way(cluster, "db.t").ask(to(table, Table.first)) == [(2, "younger")]


@pytest.mark.full
@pytest.mark.timeout(900)
def test_java_reads_tagged_snapshots_from_which_expired_rows_are_purged(make_server, clock, tmp_path):
    server = make_server(QUICK | clock.options).start()
    with server.client() as client:
        table = ttl_table(client, "4 s")
        table.put(ROWS)
        clock.advance(2000)
        end = table.put(ROWS[:100])
        before = wait_for_snapshot(client, end)
        clock.advance(2000)
        poll(lambda: wait_for_snapshot(client, end) > before, "no snapshot after the purge")
    assert read_with_java(server, "1.0.0", tmp_path) == sorted(f"{key}={value}" for key, value in ROWS[:100])

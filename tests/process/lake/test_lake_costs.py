"""Rounds and queries cost what has changed, not the table's size. Requests are counted by a relay in front of the server."""

import pathlib
import re

import pytest

import cli
import sql
import wire
from counting_relay import CountingRelay
from harness import poll
from lake import FORMATS, TierWorker, create_lake_table, lake_options, sync, table_location
from tiering import ONE_LOCAL, TIERING, append, wait_until_tiered
from wire import blob, number

HEARTBEAT, LAKE_STATUS, LAKE_SYNC, LIST_TABLE_OFFSETS = 1042, 20010, 20011, 20080
SCHEDULED = 0


@pytest.fixture
def relay(make_server, tmp_path):
    """The relay of a server without a built-in worker."""
    server = make_server(lake_options("paimon", tmp_path / "lake") | {"strom.lake.tiering": "external"})
    with CountingRelay(server) as made:
        made.origin = server.start()
        yield made


def await_round_ends(server):
    def states():
        with server.client() as client:
            return {wire.one(wire.parse(table), 5) for table in client.call(LAKE_STATUS)[4]}

    poll(lambda: states() == {SCHEDULED}, "the rounds do not end", 120)


def cost_of(relay, action):
    """Leaves out the requests whose number depends on time."""
    await_round_ends(relay.origin)
    relay.take()
    action()
    counts = relay.take()
    return counts.total() - counts[HEARTBEAT] - counts[LAKE_STATUS]


def create_partitioned(relay, table, partitions):
    create_lake_table(relay, table, ["k INT", "p INT"], "--partition-by", "p")
    cli.write(relay, "append", table, [{"k": 0, "p": p} for p in range(partitions)])
    sync(relay, table)


def costs_of_table(relay, partitions):
    table = f"t{partitions}"
    create_partitioned(relay, table, partitions)
    await_round_ends(relay.origin)
    cli.write(relay, "append", table, [{"k": 1, "p": 1}])

    def check(text, expected):
        assert sql.values(relay, text) == [(expected,)]

    return {
        "one new row": cost_of(relay, lambda: sync(relay, table)),
        "idle": cost_of(relay, lambda: sync(relay, table)),
        "count": cost_of(relay, lambda: check(f"SELECT count(*) FROM {table}", partitions + 1)),
        "join": cost_of(relay, lambda: check(f"SELECT count(*) FROM {table} JOIN one USING (k) WHERE p = 1", 1)),
    }


@pytest.mark.parametrize("partitions", [2, pytest.param(100, marks=pytest.mark.full)])
def test_ten_times_the_partitions_take_at_most_twice_the_requests(relay, tmp_path, partitions):
    sql.create(relay, "one", ["k INT"])
    cli.write(relay, "append", "one", [{"k": 1}])
    with TierWorker(relay, tmp_path / "worker.log"):
        small, large = costs_of_table(relay, partitions), costs_of_table(relay, 10 * partitions)
    print(small, large)
    assert all(0 < large[name] <= 2 * small[name] for name in small), (small, large)


def test_a_server_without_the_request_is_asked_for_each_partition(relay, tmp_path):
    relay.hidden = LIST_TABLE_OFFSETS
    with TierWorker(relay, tmp_path / "worker.log"):
        create_partitioned(relay, "t", 3)
    cli.write(relay, "append", "t", [{"k": 1, "p": 1}])
    relay.take()
    assert sql.values(relay, "FROM t ORDER BY ALL") == [(0, 0), (0, 1), (0, 2), (1, 1)]
    counts = relay.take()
    assert counts[LIST_TABLE_OFFSETS] == 0
    # A scan that takes over 50 ms also checks for a loss, after the tail's only batch and at its end.
    assert counts[wire.LIST_OFFSETS] - 6 in (0, 1, 2)


def test_a_worker_follows_a_recreated_partition(relay, tmp_path):
    """Its connection has cached the earlier partition's leaders."""
    with TierWorker(relay, tmp_path / "worker.log"):
        create_partitioned(relay, "t", 2)
        with relay.origin.client() as client:
            client.drop_partition("fluss.t", "p", "1")
        cli.write(relay, "append", "t", [{"k": 1, "p": 1}])
        sync(relay, "t")
    assert sql.values(relay, "FROM t ORDER BY ALL") == [(0, 0), (0, 1), (1, 1)]


def test_table_offsets_equal_those_of_list_offsets(make_server, tmp_path):
    server = make_server(TIERING | {"remote.data.dir": str(tmp_path / "remote")}).start()
    with server.client() as client:
        table = client.new_table("fluss.t", buckets=2, properties=ONE_LOCAL)
        append(client, table, range(20))
        wait_until_tiered(server.options["data.dir"])  # the start is then in remote storage

        def offsets(*buckets):
            body = number(1, table) + b"".join(blob(2, number(2, bucket) + number(3, count)) for bucket, count in buckets)
            entries = map(wire.parse, client.call(LIST_TABLE_OFFSETS, body).get(1, []))
            return [tuple(wire.one(entry, field) for field in (2, 3, 4)) for entry in entries]

        assert offsets((1, 2), (0, 2)) == [(1, 0, 0), (0, client.offset(table, wire.EARLIEST), 40)] == [(1, 0, 0), (0, 0, 40)]
        assert offsets((2, 2), (0, 3), (-1, 2)) == offsets() == []
        with pytest.raises(wire.ServerError, match="the limit is 10000"):
            offsets(*[(0, 2)] * 10_001)


@pytest.mark.parametrize("lake_format", FORMATS)
def test_a_join_estimate_counts_the_snapshot_and_the_tail(make_server, tmp_path, lake_format):
    server = make_server(lake_options(lake_format, tmp_path / "lake")).start()
    sql.create(server, "one", ["k INT"])
    create_lake_table(server, "t", ["k INT", "v INT"], "--primary-key", "k")
    cli.write(server, "upsert", "t", [{"k": k, "v": v} for v in range(5) for k in range(70)])
    sync(server, "t")
    cli.write(server, "upsert", "t", [{"k": k, "v": 0} for k in range(70, 77)])
    plan = str(sql.values(server, "SET direct_parquet_scan = false; EXPLAIN (FORMAT json) FROM one JOIN t USING (k)"))
    assert "77" in re.findall(r'"Estimated Cardinality": "(\d+)"', plan), plan


def test_a_worker_warns_once_of_a_table_without_maintenance(relay, tmp_path):
    compaction, expiry = "table.datalake.auto-compaction", "table.datalake.auto-expire-snapshot"
    tables = {"neither": {}, "compacted": {compaction: "true"}, "decided": {compaction: "false", expiry: "true"}}
    with TierWorker(relay, tmp_path / "worker.log") as worker:
        for table, properties in tables.items():
            create_lake_table(relay, table, ["k INT"], properties=properties)
            cli.write(relay, "append", table, [{"k": 1}])
            sync(relay, table)
        cli.strom(relay, "table", "alter", "neither", "--set", "table.datalake.freshness=2h")  # reopens it
        cli.write(relay, "append", "neither", [{"k": 2}])
        sync(relay, "neither")
        worker.stop()
    assert re.findall(r"lake maintenance is off.*`strom table alter (.*)`", worker.text()) == [
        f"fluss.neither --set {compaction}=true --set {expiry}=true",
        f"fluss.compacted --set {expiry}=true",
    ]


@pytest.mark.full
def test_a_hundred_idle_tables_stay_open(relay, tmp_path):
    """A worker that opens a Paimon table writes its copy of the registered snapshot again."""
    tables = [f"t{n}" for n in range(100)]
    for table in tables:
        create_lake_table(relay, table, ["k INT"])
        cli.write(relay, "append", table, [{"k": 1}])

    def copies_after_rounds():
        with relay.origin.client() as client:
            for table in tables:
                client.call(LAKE_SYNC, blob(1, wire.path(f"fluss.{table}")))
        await_round_ends(relay.origin)
        roots = (pathlib.Path(table_location("paimon", tmp_path / "lake", table)) for table in tables)
        return [(root / "strom/registered.json").stat().st_mtime_ns for root in roots]

    with TierWorker(relay, tmp_path / "worker.log"):
        assert copies_after_rounds() == copies_after_rounds()

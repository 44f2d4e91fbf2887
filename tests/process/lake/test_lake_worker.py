"""Built-in tiering: backfill, schema changes, and tables that cannot be tiered."""

import json
import pathlib
import shutil

import pytest

from cli import failure, run, scan, strom, write
from harness import poll
from lake import FORMATS, TierWorker, create_lake_table, drop_without_entry, lake_options, sync, table_location

SHORT_LOG = {"log.segment.file-size": "1kb", "log.retention.check-interval": "100 ms", "kv.snapshot.interval": "200 ms"}


def status(target, table):
    return json.loads(strom(target, "lake", "status", table, "--output", "json"))["tables"][0]


def log_starts(target, table):
    return [bucket["begin"] for bucket in json.loads(strom(target, "table", "info", table, "--buckets", "--output", "json"))]


def set_lake(target, table, enabled):
    strom(target, "table", "alter", table, "--set", f"table.datalake.enabled={enabled}")


def write_until_the_log_starts_after(target, command, table, offset, row):
    """Returns the number of writes."""
    count = 0

    def attempt():
        nonlocal count
        write(target, command, table, [row(count)])
        count += 1
        return log_starts(target, table)[0] > offset

    poll(attempt, "retention has deleted nothing", 60)
    return count


def test_one_option_makes_a_lake_table(server):
    strom(
        server,
        "table",
        "create",
        "orders",
        "--column",
        "id BIGINT",
        "--column",
        "state STRING",
        "--primary-key",
        "id",
        "--set",
        "table.datalake.enabled=true",
    )
    write(server, "upsert", "orders", [{"id": 1, "state": "placed"}, {"id": 1, "state": "paid"}])
    sync(server, "orders")
    found = status(server, "orders")
    assert (found["format"], found["lag_rows"], found["last_error"]) == ("paimon", 0, None)
    assert list(pathlib.Path(found["location"].removeprefix("file:")).glob("fluss.db/orders/bucket-0/data-*.parquet"))
    assert scan(server, "orders") == [{"id": 1, "state": "paid"}]


@pytest.mark.parametrize("lake_format", FORMATS)
def test_a_primary_key_table_is_backfilled_from_its_state(make_server, tmp_path, lake_format):
    """At first, and again after the changelog has expired while the lake was disabled."""
    server = make_server(lake_options(lake_format, tmp_path / "lake") | SHORT_LOG).start()
    strom(
        server,
        "table",
        "create",
        "t",
        "--column",
        "id INT",
        "--column",
        "n INT",
        "--primary-key",
        "id",
        "--set",
        "table.log.ttl=300ms",
    )
    write(server, "upsert", "t", [{"id": n, "n": 0} for n in range(50)])
    updates = write_until_the_log_starts_after(server, "upsert", "t", 0, lambda n: {"id": 0, "n": n})
    set_lake(server, "t", "true")
    sync(server, "t")
    assert sorted((row["id"], row["n"]) for row in scan(server, "t")) == [(0, updates - 1), *((n, 0) for n in range(1, 50))]
    tiered = status(server, "t")["offsets"][0]["offset"]
    set_lake(server, "t", "false")
    write(server, "delete", "t", [{"id": n} for n in range(2, 50)])
    updates = write_until_the_log_starts_after(server, "upsert", "t", tiered + 48, lambda n: {"id": 1, "n": n})
    set_lake(server, "t", "true")
    sync(server, "t")
    rows = sorted((row["id"], row["n"]) for row in scan(server, "t"))
    assert [row[0] for row in rows] == [0, 1]
    assert rows[1] == (1, updates - 1)


def test_a_gap_stops_its_table_alone_until_it_is_accepted(make_server):
    server = make_server(SHORT_LOG).start()
    for table in ("gap", "other"):
        create_lake_table(server, table, ["id INT"], properties={"table.log.ttl": "300ms"})
        write(server, "append", table, [{"id": -1}])
    sync(server, "gap")
    set_lake(server, "gap", "false")
    count = write_until_the_log_starts_after(server, "append", "gap", 1, lambda n: {"id": n})
    set_lake(server, "gap", "true")
    assert "were deleted before they were tiered" in failure(server, "lake", "sync", "gap")
    sync(server, "other")
    strom(server, "table", "alter", "gap", "--set", "strom.lake.accept-gaps=true")
    start = log_starts(server, "gap")[0]
    sync(server, "gap")
    assert [row["id"] for row in scan(server, "gap")] == [-1, *range(start - 1, count)]


@pytest.mark.parametrize("lake_format", FORMATS)
@pytest.mark.parametrize("log_format", ["ARROW", "INDEXED"])
def test_a_round_spans_an_added_column(make_server, tmp_path, lake_format, log_format):
    server = make_server(lake_options(lake_format, tmp_path / "lake")).start()
    create_lake_table(server, "t", ["id INT"], properties={"table.log.format": log_format})
    write(server, "append", "t", [{"id": 1}])
    sync(server, "t")
    write(server, "append", "t", [{"id": 2}])
    strom(server, "table", "alter", "t", "--add-column", "note STRING")
    write(server, "append", "t", [{"id": 3, "note": "new"}])
    sync(server, "t")
    assert scan(server, "t") == [{"id": 1, "note": None}, {"id": 2, "note": None}, {"id": 3, "note": "new"}]


@pytest.mark.parametrize("lake_format", FORMATS)
def test_a_lake_table_that_is_not_the_registered_one_is_not_written(make_server, tmp_path, lake_format):
    server = make_server(lake_options(lake_format, tmp_path / "lake")).start()
    location = table_location(lake_format, tmp_path / "lake", "t")
    create_lake_table(server, "t", ["id INT"])
    write(server, "append", "t", [{"id": 1}])
    sync(server, "t")
    shutil.move(location, tmp_path / "away")
    write(server, "append", "t", [{"id": 2}])
    assert failure(server, "lake", "sync", "t")
    shutil.rmtree(location, ignore_errors=True)
    shutil.move(tmp_path / "away", location)
    sync(server, "t")
    assert scan(server, "t") == [{"id": 1}, {"id": 2}]
    drop_without_entry(server, "t", location)
    strom(server, "table", "create", "t", "--column", "id INT")
    assert "dropped table of this name" in failure(server, "table", "alter", "t", "--set", "table.datalake.enabled=true")


def test_a_copy_of_the_data_directory_leaves_the_original_iceberg_table_alone(make_server):
    server = make_server().start()
    create_lake_table(server, "t", ["id INT"], properties={"table.datalake.format": "iceberg"})
    write(server, "append", "t", [{"id": 1}])
    sync(server, "t")
    server.stop()
    files = sorted(server.directory.glob("data/remote.data/warehouse/**/*"))
    copy = make_server()
    shutil.copytree(server.directory / "data", copy.directory / "data")
    write(copy.start(), "append", "t", [{"id": 2}])
    assert "was moved or copied" in failure(copy, "lake", "sync", "t")
    assert sorted(server.directory.glob("data/remote.data/warehouse/**/*")) == files


def test_a_scan_says_that_it_leaves_a_disabled_lake_out(server):
    create_lake_table(server, "t", ["id INT"])
    write(server, "append", "t", [{"id": 1}])
    sync(server, "t")
    set_lake(server, "t", "false")
    assert "only in the lake are not read" in run(server, "scan", "t").stderr


@pytest.mark.full
def test_workers_share_the_tables_of_a_cluster(make_cluster, tmp_path):
    cluster = make_cluster(lake_options("paimon", tmp_path / "lake"))
    tables = [f"t{n}" for n in range(6)]
    for table in tables:
        create_lake_table(cluster, table, ["id INT"], freshness="200ms")
        write(cluster, "append", table, [{"id": 1}])
    with TierWorker(cluster, tmp_path / "a.log") as first, TierWorker(cluster, tmp_path / "b.log") as second:
        poll(lambda: len({status(cluster, table)["worker"] for table in tables} - {None}) == 2, "one worker has had all tables")
        first.stop()
        for table in tables:
            write(cluster, "append", table, [{"id": 2}])
            sync(cluster, table)
            assert scan(cluster, table) == [{"id": 1}, {"id": 2}]
        second.stop()
    consumers = tmp_path / "lake/fluss.db/t0/consumer"
    assert list(consumers.iterdir())
    strom(cluster, "tier", "--unpin", "t0")
    assert not list(consumers.iterdir())

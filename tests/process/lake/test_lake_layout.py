"""Iceberg tables that are partitioned by time, sorted or of format version 3, as other engines and Strom's readers see them."""

import datetime
import json
import pathlib
import random
import shutil

import pytest

import cli
from harness import find, poll
from iceberg_readers import Reader
from iceberg_values import micros
from lake import create_lake_table, sync
from lake_site import started_site
from sql_engines import SqlEngine

pytestmark = pytest.mark.timeout(900)  # the first test downloads the readers
site = pytest.fixture(started_site, params=["iceberg"], name="site")

PARTITION_BY, RETENTION, SORT_BY = (f"table.datalake.{name}" for name in ("partition-by", "partition-retention", "sort-by"))
COLUMNS = ["k INT", "v STRING", "ts TIMESTAMP(3)"]
TIMES = [None, "1901-02-03 04:05:06", "1969-12-31 23:59:59.999", "1970-01-01 00:00:00", "2024-02-29 00:00:00",
         "2024-02-29 23:59:59.999", "2024-03-01 00:00:00", "2099-12-31 23:00:00"]
OLD, FUTURE = TIMES[4], TIMES[7]
LEAP_DAY = "ts >= '2024-02-29T00:00:00' AND ts < '2024-03-01T00:00:00'"
EVERY_FILE_IS_LARGE = {"iceberg.write.target-file-size-bytes": "1"}
KEEP_DELETES = {"iceberg.strom.rewrite-deleted-percent": "100"}


@pytest.fixture(scope="module")
def java():
    with Reader("java") as reader:
        yield reader


@pytest.fixture(scope="module")
def engines():
    with SqlEngine("duckdb") as duckdb, SqlEngine("clickhouse") as clickhouse:
        yield [duckdb, clickhouse]


def sql(site, statement):
    return [json.loads(line) for line in cli.strom(site.server, "sql", "--output", "json", statement).splitlines()]


def keys_of(rows):
    return sorted(row["k"] for row in rows)


def pairs_of(rows):
    return sorted((row["k"], row["v"]) for row in rows)


def scatter(site, keys):
    cli.write(site.server, "append", "t", [{"k": key, "ts": TIMES[key % len(TIMES)]} for key in keys])
    site.sync()


def test_a_day_is_one_file_and_scans_keep_the_offset_order(site):
    create_lake_table(site.server, "t", COLUMNS, properties=EVERY_FILE_IS_LARGE)
    site.round([0])
    done = cli.run(site.server, "table", "alter", "t", "--set", f"{PARTITION_BY}=day(ts)", "--set", f"{SORT_BY}=k DESC")
    assert "union reads with Fluss's Flink and Spark connectors fail" in done.stderr
    scatter(site, range(1, 16))
    assert len(site.other("files")) == 8
    (day,) = site.other("files", where=LEAP_DAY)
    assert (day["keys"], day["order"], day["manifest"]) == ([13, 12, 5, 4], 1, day["footer"])
    assert site.lake_keys() == list(range(16))
    site.release_log(16)
    site.write([16])
    assert keys_of(sql(site, f"SELECT k FROM t WHERE {LEAP_DAY}")) == [4, 5, 12, 13]
    assert [row["k"] for row in cli.scan(site.server, "t", "--from", "3")] == list(range(3, 17))
    assert [row["k"] for row in cli.scan(site.server, "t", "--as-of", "-1ms")] == list(range(17))
    assert PARTITION_BY in cli.failure(site.server, "table", "alter", "t", "--rename-column", "ts=at")


def test_expired_partitions_are_not_taken_for_a_loss(site):
    create_lake_table(site.server, "t", COLUMNS, properties={PARTITION_BY: "day(ts)"})
    site.write([0])
    site.write([1], ts=FUTURE)
    site.round([2, 3], ts=OLD)
    site.release_log(4)
    complete = site.round([4], ts=OLD)
    before = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    site.alter("table.datalake.auto-compaction=false")
    site.alter(f"{RETENTION}=30d")
    site.alter("table.datalake.freshness=100ms")
    poll(lambda: site.status()["snapshot"] != complete, "nothing expires in an idle table", 60)
    site.alter("table.datalake.freshness=1h")
    site.sync()
    assert site.keys() == site.lake_keys() == site.keys("--as-of", "-1ms") == [0, 1]
    assert "have expired since then" in cli.failure(site.server, "scan", "t", "--as-of", before)
    assert not site.issues()

    # Without the registered snapshot, only the record of the expiry tells it from a rollback.
    expired = site.status()["snapshot"]
    site.round([5], ts=FUTURE)
    site.other("rollback", snapshot=expired)
    site.other("expire", pins=True)
    plan = site.repair()
    assert (plan["lost"], plan["rows"]["left_out"]) == ([], 1)
    assert site.keys() == [0, 1, 5]


def test_another_partition_column_deletes_no_partition_early(site):
    create_lake_table(site.server, "t", COLUMNS, properties={PARTITION_BY: "day(__timestamp)", RETENTION: "30d"})
    site.round([0], ts=OLD)
    cli.strom(site.server, "table", "alter", "t", "--unset", RETENTION)
    site.alter(f"{PARTITION_BY}=day(ts)")
    site.alter(f"{RETENTION}=30d")
    site.round([1], ts=OLD)
    assert site.keys() == [0]
    site.alter(f"{PARTITION_BY}=hour(ts)")
    assert "name of a partition field" in cli.failure(site.server, "table", "alter", "t", "--add-column", "ts_day INT")


def test_a_key_is_in_one_file_and_deletion_vectors_hide_old_rows(site):
    site.create(True, **EVERY_FILE_IS_LARGE, iceberg__format_version=3)
    for first in range(4):
        site.round(reversed(range(first, 80, 4)))
    assert len(site.other("files")) == 4
    assert [file["keys"] for file in site.other("files", where="k = 30")] == [list(range(21, 42))]
    cli.write(site.server, "delete", "t", [{"k": 0}])
    site.round([30], "b")
    [vectors] = find(site.location, "**/*.puffin")
    assert vectors.read_bytes().count(b"deletion-vector-v1") == 2
    expected = [(key, "b" if key == 30 else "a") for key in range(1, 80)]
    assert pairs_of(site.other("read")) == pairs_of(cli.scan(site.server, "t")) == expected
    assert pairs_of(sql(site, "SET direct_parquet_retry = false; SELECT k, v FROM t")) == expected
    assert "read_parquet" in cli.strom(site.server, "sql", "EXPLAIN SELECT k, v FROM t").lower().replace(" ", "_")


def test_a_layout_that_cannot_work_is_refused(make_server):
    server = make_server().start()
    create = ["table", "create", "t", "--column", "k INT", "--column", "d DATE", "--column", "a ARRAY<INT>",
              "--set", "table.datalake.enabled=true"]
    for setting in (f"{PARTITION_BY}=day(d)", f"{SORT_BY}=k", "iceberg.format-version=3"):
        assert "needs the lake format iceberg, found paimon" in cli.failure(server, *create, "--set", setting)
    create += ["--set", "table.datalake.format=iceberg"]
    assert "needs a log table" in cli.failure(server, *create, "--primary-key", "k", "--set", f"{PARTITION_BY}=day(d)")
    for key, value, reason in [
        (PARTITION_BY, "week(d)", "expected year("), (PARTITION_BY, "day(d), day(d)", "expected year("),
        (PARTITION_BY, "day(`d)", "expected year("), (PARTITION_BY, "day(x)", "not found"),
        (PARTITION_BY, "hour(d)", "type TIMESTAMP"), (PARTITION_BY, "day(k)", "type DATE"),
        (RETENTION, "30", "at least 1h"), (RETENTION, "30d", PARTITION_BY), (SORT_BY, "a", "no order"),
        (SORT_BY, "k,", "distinct columns"), (SORT_BY, "k, k", "distinct columns"), (SORT_BY, "k NULLS", "distinct columns"),
        ("iceberg.format-version", "4", "valid values: 2, 3"),
    ]:
        assert reason in cli.failure(server, *create, "--set", f"{key}={value}")
    done = cli.run(server, "sql", "--write", "CREATE TABLE fluss.t (d DATE) WITH ('table.datalake.enabled' = 'true', "
                   f"'table.datalake.format' = 'iceberg', '{PARTITION_BY}' = ' MONTH( `d` )'); "
                   f"ALTER TABLE t SET ('{SORT_BY}' = 'd desc nulls first')")
    assert done.returncode == 0, done.stderr
    assert "Flink and Spark connectors fail" in done.stderr
    assert "out of offset order" in done.stderr


@pytest.mark.full
def test_every_engine_finds_the_rows_of_every_transform(site, java, engines):
    """Without column bounds, engines choose files by the partition values alone."""
    create_lake_table(site.server, "t", COLUMNS, properties={"iceberg.write.metadata.metrics.default": "counts"})
    java.ask(command="partition_by_day", location=site.location, column="ts")
    scatter(site, range(8))
    for first, transform in [(8, "year"), (16, "month"), (24, "hour"), (32, "day")]:
        site.alter(f"{PARTITION_BY}={transform}(ts)")
        scatter(site, range(first, first + 8))
    for index, time in enumerate(TIMES):
        expected = list(range(index, 40, 8))
        row_filter = ["ts", "eq", micros(time)] if time else ["ts", "null", None]
        where = f"ts = '{time}'" if time else "ts IS NULL"
        assert keys_of(java.read(site.location, row_filter)) == keys_of(sql(site, f"SELECT k FROM t WHERE {where}")) == expected
        if index > 3:  # Java also looks into the next partition of a time before 1970.
            assert java.ask(command="count_files", location=site.location, filter=row_filter) == 5
        files = site.other("files", where=f"ts = '{time.replace(' ', 'T')}'" if time else where)
        assert [key in expected for file in files for key in file["keys"]].count(True) == len(files) == 5
        # DuckDB 1.5 and ClickHouse compute other partitions for times before 1970.
        for engine in engines if not time or time > "1970" else []:
            assert keys_of(engine.read(site.location, "k", where)) == expected, (engine.name, where)
    for engine in engines:
        assert keys_of(engine.read(site.location, "k")) == list(range(40))


@pytest.mark.full
def test_java_and_strom_take_turns_after_an_upgrade(site, java, engines):
    create_lake_table(site.server, "t", ["k INT", "v STRING"], "--primary-key", "k", "--buckets", 2, properties=KEEP_DELETES)
    site.keyed = True
    model, generator = {}, random.Random(1)

    def ask(command, **request):
        return java.ask(command=command, location=site.location, **request)

    def upsert(keys, value):
        site.round(keys, value)
        model.update(dict.fromkeys(keys, value))
        for rows in (java.read(site.location), site.other("read"), engines[0].read(site.location), sql(site, "FROM t")):
            assert pairs_of(rows) == sorted(model.items())

    upsert(range(60), "a")
    upsert(range(10, 20), "b")
    ask("upgrade")
    upsert(range(20, 30), "c")
    assert len(set(ask("vectors"))) == 2
    ask("delete", value=list(range(10)))
    assert (len(ask("vectors")), len(set(ask("vectors")))) == (2, 1)
    model = {key: value for key, value in model.items() if key >= 10}
    for number in range(5):
        before, keys = ask("row_lineage"), generator.sample(range(10, 70), 8)
        upsert(keys, str(number))
        after = ask("row_lineage")
        assert sorted(row for row in after if row[0] not in keys) == sorted(row for row in before if row[0] not in keys)
        assert len({row[1] for row in after}) == len(model)
        if number == 2:
            ask("maintain")
    assert find(site.location, "**/*-s????????????????.parquet"), "nothing was compacted"


@pytest.mark.full
def test_defaults_of_another_engine_do_no_harm(site, java):
    create_lake_table(site.server, "t", ["k INT", "v STRING", "r ROW<a INT>"], properties={"iceberg.format-version": 3})
    site.round([0], r={"a": 1})
    java.ask(command="add_default", location=site.location, column="n")
    java.ask(command="add_default", location=site.location, column="n", parent="r")
    for key in range(1, 7):
        site.round([key], r={"a": 1})
    assert [row["r"] for row in sql(site, "FROM t") + cli.scan(site.server, "t")] == [{"a": 1}] * 14
    rows = {row["k"]: row for row in java.read(site.location)}
    assert ([row["n"] for row in rows.values()], rows[0]["r"]) == ([7] * 7, [1, 7])


@pytest.mark.full
def test_a_lost_bucket_is_recovered_through_deletion_vectors(site):
    site.create(True, **KEEP_DELETES, iceberg__format_version=3)
    site.round(range(4))
    cli.write(site.server, "delete", "t", [{"k": 0}])
    site.round([1], "b")
    site.server.stop()
    for directory in find(site.data, "fluss/t-*/*-0"):
        shutil.rmtree(directory)
    site.server.start()
    poll(lambda: cli.run(site.server, "cluster", "elect", "t", "0", "--accept-loss").returncode == 0, "no leader", 60)
    assert pairs_of(cli.scan(site.server, "t", "--no-lake")) == [(1, "b"), (2, "a"), (3, "a")]


@pytest.mark.full
def test_a_rest_catalog_accepts_every_change_and_duckdb_can_insert(make_server, tmp_path, java, engines):
    uri = f"http://127.0.0.1:{java.ask(command='start_rest', directory=tmp_path)}"
    server = make_server({"datalake.format": "iceberg", "datalake.iceberg.type": "rest", "datalake.iceberg.uri": uri,
                          "datalake.iceberg.credential": "strom:x"}).start()
    create_lake_table(server, "t", COLUMNS, properties={PARTITION_BY: "day(ts)", SORT_BY: "v"})
    changes = [f"{PARTITION_BY}=hour(ts)", "iceberg.format-version=3", f"{SORT_BY}=k DESC", f"{SORT_BY}=", f"{SORT_BY}=v",
               f"{PARTITION_BY}=day(ts)"]
    for key, change in enumerate(changes):
        cli.strom(server, "table", "alter", "t", "--set", change)
        cli.write(server, "append", "t", [{"k": key, "ts": OLD}])
        sync(server, "t")
    assert keys_of(java.ask(name="fluss.t")) == list(range(6))

    def state_of(table):
        file = pathlib.Path(java.ask(command="metadata_file", name=f"fluss.{table}").removeprefix("file:"))
        return [json.loads(file.read_text())[key] for key in ("format-version", "default-spec-id", "default-sort-order-id")]

    create_lake_table(server, "new", COLUMNS, properties={"iceberg.format-version": 3})
    assert (state_of("t"), state_of("new")) == ([3, 0, 1], [3, 0, 0])

    create_lake_table(server, "plain", ["k INT"])
    cli.write(server, "append", "plain", [{"k": 1}])
    sync(server, "plain")
    engines[0].rows(f"ATTACH '' AS lake (TYPE iceberg, ENDPOINT '{uri}', TOKEN 'sub=strom'); "
                    "INSERT INTO lake.fluss.plain VALUES (2, 0, -1, now())")
    assert keys_of(java.ask(name="fluss.plain")) == [1, 2]

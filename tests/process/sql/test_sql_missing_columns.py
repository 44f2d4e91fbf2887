"""Queries of lake tables without the system columns take them from the log, and report the rows that are older."""

import datetime
import itertools
import json
import time

import pytest

import cli
import sql
from bare_lake import remove_system_columns
from harness import poll
from http_api import Api
from key_interfaces import connect, flight_client, listeners
from lake import create_lake_table, lake_options, sync, table_location
from server import Server

WARNING = "because its lake table lacks these columns"
RETENTION = {"log.retention.check-interval": "50ms", "log.retention.roll-active-segment.enabled": "true",
             "kv.snapshot.interval": "200ms", "kv.snapshot.num-retained": "1"}
POSITIONS = "SELECT k, p, v, __bucket, __offset, __timestamp FROM {} ORDER BY ALL"
KEY = ["--primary-key", "k,p", "--bucket-by", "k"]
KINDS = {"log": [], "bucketed": ["--bucket-by", "k"], "partitioned": ["--partition-by", "p"],
         "keyed": KEY, "partitioned_keyed": [*KEY, "--partition-by", "p"]}
NUMBERS = itertools.count()


def kinds(*default):
    return [pytest.param(lake_format, kind, marks=() if lake_format == "paimon" and kind in default else pytest.mark.full)
            for lake_format in ("paimon", "iceberg") for kind in KINDS if ("keyed" in kind) == ("keyed" in default)]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    home = tmp_path_factory.mktemp("server")
    options = {**lake_options("paimon", home / "paimon"), **lake_options("iceberg", home / "iceberg"), **RETENTION, **listeners()}
    del options["datalake.format"]
    with Server(home).with_options(options) as started:
        yield started.start()


def instant():
    """Returns a SQL literal of a time after all earlier writes, and before all later ones."""
    millis = time.time_ns() // 1_000_000 + 1
    poll(lambda: time.time_ns() // 1_000_000 > millis, "the clock stands still")
    return f"TIMESTAMPTZ '{datetime.datetime.fromtimestamp(0, datetime.UTC) + datetime.timedelta(milliseconds=millis)}'"


class BareTable:
    def __init__(self, server, lake_format, kind):
        self.server, self.name, self.keyed = server, f"t{next(NUMBERS)}", "keyed" in kind
        create_lake_table(server, self.name, ["k INT", "p STRING", "v STRING"], *KINDS[kind], "--buckets", "2",
                          properties={"table.datalake.format": lake_format})
        warehouse = server.options[f"datalake.{lake_format}.warehouse"]
        remove_system_columns(lake_format, table_location(lake_format, warehouse, self.name))

    def write(self, keys, value):
        """A log table gets every row twice, so that rows cannot be told apart by their content."""
        for _ in range(1 if self.keyed else 2):
            rows = [{"k": k, "p": "ab"[k % 2], "v": value} for k in keys]
            cli.write(self.server, "upsert" if self.keyed else "append", self.name, rows)
        return instant()

    def sync(self):
        sync(self.server, self.name)

    def expire_log(self):
        self.sync()
        cli.strom(self.server, "table", "alter", self.name, "--set", "table.log.ttl=1ms")
        poll(lambda: not cli.scan(self.server, self.name, "--no-lake", "--changelog"), "the log has not expired", 30, 0.2)
        cli.strom(self.server, "table", "alter", self.name, "--set", "table.log.ttl=0ms")

    def run(self, text, *flags):
        """Returns the rows, and whether there was the one warning."""
        done = cli.run(self.server, "sql", "--output", "json", *flags, text.format(self.name))
        assert done.returncode == 0 and done.stderr.count("\n") == done.stderr.count(WARNING) <= 1, done.stderr
        return [tuple(json.loads(line).values()) for line in done.stdout.splitlines()], WARNING in done.stderr

    def from_log(self, text):
        rows, _ = self.run(text, "--no-lake")
        assert rows, text
        return rows


@pytest.mark.parametrize(("lake_format", "kind"), kinds("log"))
def test_a_whole_log_gives_every_row_its_position(server, lake_format, kind):
    table = BareTable(server, lake_format, kind)
    first = table.write(range(6), "first")
    table.write(range(6, 12), "second")
    table.sync()
    table.write(range(12, 14), "fresh")
    for text in [
        POSITIONS,
        "SELECT k FROM {} WHERE __timestamp > now() - INTERVAL 1 DAY ORDER BY k",
        f"SELECT k FROM {{}} WHERE __timestamp < {first} ORDER BY k",
        "SELECT k FROM {} WHERE __offset < 2 OR year(__timestamp) = 1970 ORDER BY k",
        "SELECT __bucket, count(*) FROM {} WHERE __bucket IN (0, 1) GROUP BY ALL ORDER BY ALL",
        "SELECT v FROM {} ORDER BY __timestamp LIMIT 1",
        'FROM "{}$changelog" WHERE _commit_timestamp > now() - INTERVAL 1 DAY ORDER BY ALL',
        f"SELECT k, v FROM {{}} AT (TIMESTAMP => {first}) ORDER BY k",
    ]:
        assert table.run(text) == (table.from_log(text), False), text
    assert table.run('SELECT count(*) FROM "{}$lake" WHERE __timestamp < now()') == ([(0,)], True)
    assert table.run('SELECT count(*) FROM "{}$lake"') == ([(24,)], False)
    for flags in (["--metadata"], ["--bucket", "1"]):
        assert sorted(map(str, cli.scan(server, table.name, *flags))) == sorted(
            map(str, cli.scan(server, table.name, *flags, "--no-lake")))


@pytest.mark.parametrize(("lake_format", "kind"), kinds("log"))
def test_rows_that_are_older_than_the_log_are_reported(server, lake_format, kind):
    table = BareTable(server, lake_format, kind)
    old = table.write(range(6), "same")
    table.expire_log()
    table.write(range(3, 9), "same")
    table.sync()
    tiered = instant()
    table.write(range(9, 12), "fresh")
    older = [(k, "ab"[k % 2], "same", None, None) for k in range(6) for _ in range(2)]
    everything = "SELECT k, p, v, __offset, __timestamp FROM {} ORDER BY __offset NULLS FIRST, k, __timestamp"
    assert table.run(everything) == (older + table.from_log(everything), True)
    for condition in ("__timestamp > now() - INTERVAL 1 DAY", "__offset >= 0", "__offset % 2 = 0"):
        text = f"SELECT k, __offset FROM {{}} WHERE {condition} ORDER BY ALL"
        assert table.run(text) == (table.from_log(text), True), condition
    assert table.run(f"SELECT count(*) FROM {{}} WHERE __timestamp > {tiered}") == ([(6,)], False)
    assert table.run("SELECT count(*) FROM {} WHERE __offset >= 1000") == ([(0,)], False)
    in_buckets = ([(30,)], False) if kind == "bucketed" else ([(18,)], True)
    assert table.run("SELECT count(*) FROM {} WHERE __bucket >= 0") == in_buckets
    assert table.run("SELECT count(*) FROM {}") == ([(30,)], False)
    assert "earliest possible time" in cli.failure(server, "sql", f"FROM {table.name} AT (TIMESTAMP => {old})")


@pytest.mark.parametrize(("lake_format", "kind"), kinds("keyed"))
def test_keys_get_the_position_of_their_last_change(server, lake_format, kind):
    table = BareTable(server, lake_format, kind)
    first = table.write(range(6), "first")
    table.write(range(3, 9), "second")
    cli.write(server, "delete", table.name, [{"k": 0, "p": "a"}])
    table.sync()
    table.write([8, 9], "fresh")
    last_changes = """SELECT k, p, v, __bucket, __offset, __timestamp FROM "{}$changelog" WHERE k > 0
        QUALIFY __offset = max(__offset) OVER (PARTITION BY k) ORDER BY ALL"""
    assert table.run(POSITIONS) == (table.from_log(last_changes), False)
    assert table.run(f"SELECT k FROM {{}} WHERE __timestamp < {first} ORDER BY k") == ([(1,), (2,)], False)
    earlier, _ = table.run(f"SELECT k, v, __timestamp < {first} FROM {{}} AT (TIMESTAMP => {first}) ORDER BY k")
    assert earlier == [(k, "first", True) for k in range(6)]
    table.expire_log()
    table.write([1, 2], "again")
    table.sync()
    assert table.run("SELECT k FROM {} WHERE __offset >= 0 ORDER BY k") == ([(1,), (2,)], True)
    assert table.run("SELECT count(*), count(__timestamp) FROM {}") == ([(9, 2)], True)
    assert table.run("SELECT count(*), count(__bucket) FROM {}") == ([(9, 9)], False)


def test_the_log_brings_back_no_row_that_was_deleted_from_the_lake(server):
    table = BareTable(server, "paimon", "log")
    table.write(range(4), "v")
    cli.strom(server, "sql", "--write", f"DELETE FROM {table.name} WHERE k = 1")
    kept = table.from_log("SELECT k, __offset FROM {} WHERE k <> 1 ORDER BY ALL")
    for condition in ("true", "__offset >= 0", "__timestamp < now()"):
        assert table.run(f"SELECT k, __offset FROM {{}} WHERE {condition} ORDER BY ALL") == (kept, False)


def test_a_partition_that_only_the_lake_has_is_reported(server):
    table = BareTable(server, "paimon", "partitioned")
    table.write(range(4), "v")
    table.sync()
    cli.strom(server, "partition", "drop", table.name, "p=a")
    assert table.run("SELECT count(*) FROM {} WHERE __offset >= 0") == ([(4,)], True)
    assert table.run("SELECT count(*) FROM {} WHERE __offset >= 0 AND p = 'b'") == ([(4,)], False)
    table.write([0], "again")
    table.sync()
    assert table.run("SELECT v, count(*), count(__offset) FROM {} WHERE p = 'a' GROUP BY v ORDER BY v") == (
        [("again", 2, 2), ("v", 4, 0)], True)
    assert table.run("SELECT count(*) FROM {} WHERE __timestamp < now()") == ([(6,)], True)


def test_every_interface_reports_older_rows(server):
    table = BareTable(server, "paimon", "log")
    table.write(range(3), "old")
    table.expire_log()
    table.write(range(3, 5), "new")
    table.sync()
    text = f"SELECT count(*) FROM {table.name} WHERE __timestamp > now() - INTERVAL '1 day'"
    _, document = Api(server).sql(text)
    assert document["rows"] == [["4"]] and WARNING in document["warnings"][0]
    with connect(server) as connection:
        notices = []
        connection.add_notice_handler(lambda notice: notices.append(notice.message_primary))
        assert connection.execute(text).fetchall() == [(4,)] and WARNING in notices[0]
    with flight_client(server) as (_, query):
        for refused in (text, f"SELECT min(__offset) FROM {table.name}"):
            assert "incomplete_results: warn" in query(refused)["error"]
        assert query(f"SELECT count(*) FROM {table.name} WHERE __offset > 100")["rows"] == [["[0]"]]
    assert WARNING in cli.run(server, "scan", table.name, "--metadata").stderr


def test_any_condition_on_a_position_that_a_kv_store_lacks_warns(server):
    sql.create(server, "plain", ["k INT"], "--primary-key", "k")
    cli.write(server, "upsert", "plain", [{"k": 1}])
    for condition, column in [("__offset < 100", "__offset"), ("year(__timestamp) > 2000 OR k = 2", "__timestamp")]:
        done = cli.run(server, "sql", "--output", "csv", f"SELECT count(*) AS n FROM plain WHERE {condition}")
        assert done.stdout == "n\n0\n" and f"have no {column}, so" in done.stderr
    assert sql.values(server, "SELECT count(*) FROM plain WHERE __offset IS NULL AND __bucket = 0") == [(1,)]

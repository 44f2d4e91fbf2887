"""A statement reads all tables of a pipeline at one commit of the source, and so does a named lake snapshot."""

import itertools
import json
import random
import signal

import psycopg
import pytest

import cli
import lake
import sql
from application_api import call
from cluster import Cluster
from http_api import Api
from iceberg_readers import Reader, metadata_file
from ingest_fixtures import INGEST_OPTIONS, repeating
from mirrored import MYSQL, POSTGRES, new_mirror, on
from postgres_port import failure
from replica_site import fetch, ingest_server, port  # noqa: F401 (registers the fixture)

TABLES = ("accounts", "tellers", "branches")
SUMS = "SELECT " + ", ".join(f"(SELECT sum(v) FROM {table})" for table in (*TABLES, "history"))
LAKE = ["--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=1s"]


class Bank:
    """As in pgbench, each transaction adds one amount to a row of three tables, and appends it to a fourth."""

    def __init__(self, mirror, *arguments):
        self.mirror, self.random, self.connection = mirror, random.Random(1), None
        for table in TABLES:
            mirror.add_table(table, rows=50)
            mirror.execute(f"UPDATE {table} SET v = 0")
        mirror.execute("CREATE TABLE history (v int)", "INSERT INTO history VALUES (0)")
        mirror.start("--append-only", "history", *arguments, buckets=3)
        self.total = 0
        self.totals = {}  # by the LSN after each commit

    def __enter__(self):
        self.connection = self.mirror.connect()
        return self

    def __exit__(self, *_):
        self.connection.close()

    def transact(self):
        amount = self.random.randint(1, 1000)
        with self.connection.cursor() as cursor:
            cursor.execute("BEGIN")
            for table in TABLES:
                cursor.execute(f"UPDATE {table} SET v = v + {amount} WHERE id = {self.random.randrange(50)}")
            cursor.execute(f"INSERT INTO history VALUES ({amount})")
            cursor.execute("COMMIT")
        self.total += amount
        if self.mirror.is_postgres:
            self.totals[lsn_number(self.position())] = self.total

    def position(self):
        if self.mirror.is_postgres:
            return fetch(self.connection, "SELECT pg_current_wal_lsn()::text")[0][0]
        is_mariadb = "MariaDB" in fetch(self.connection, "SELECT version()")[0][0]
        file, offset, *_ = fetch(self.connection, "SHOW MASTER STATUS" if is_mariadb else "SHOW BINARY LOG STATUS")[0]
        return f"{file}:{offset}"


def lsn_number(text):
    high, low = text.split("/")
    return int(high, 16) << 32 | int(low, 16)


def read_until_changed(read, changes):
    """Reads sums until they have changed so often, and checks that each statement's four agree."""
    seen = set()
    while len(seen) <= changes:
        sums = read()
        assert len(set(sums)) == 1, sums
        seen.add(sums[0])


def test_four_sums_agree_in_every_statement_through_kills_of_the_worker(mirror):
    with Bank(mirror) as bank, port(mirror) as strom:
        with repeating(bank.transact, 0.002):
            for _ in range(2):
                read_until_changed(lambda: fetch(strom, SUMS)[0], 15)
                mirror.signal_worker(signal.SIGKILL)
            mirror.sync()
            read_until_changed(lambda: sql.values(mirror.target, "--database", mirror.name, SUMS)[0], 3)
        mirror.sync()
        assert fetch(strom, SUMS) == [(bank.total,) * 4]
        # While the worker restarts, the last commit stays.
        assert {warning for warning in strom.warnings if "may be stale" not in warning} == set()


@on(*POSTGRES)
def test_a_transaction_stays_at_its_first_commit(mirror):
    with Bank(mirror) as bank, port(mirror) as strom, repeating(bank.transact, 0.002):
        strom.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        first = fetch(strom, "SELECT sum(v) FROM accounts")
        for table in (*TABLES, "history"):
            mirror.sync()
            assert fetch(strom, f"SELECT sum(v) FROM {table}") == first
        strom.execute("COMMIT")
        assert fetch(strom, "SELECT sum(v) FROM accounts") > first


def test_a_key_that_a_transaction_deletes_and_inserts_again_never_misses(mirror):
    mirror.add_table("t", rows=5000)
    mirror.start(buckets=2)
    values = ",".join(f"({id_},%(v)s)" for id_ in range(5000))
    versions, keys = iter(range(1, 1_000_000)), random.Random(1)

    def replace_all():
        mirror.execute("BEGIN", "DELETE FROM t", "INSERT INTO t VALUES " + values % {"v": -next(versions)}, "COMMIT")

    with port(mirror) as strom, repeating(replace_all, 0.1):
        seen = set()
        while len(seen) < 5:
            for _ in range(50):
                [(version,)] = fetch(strom, "SELECT v FROM t WHERE id = %s", keys.randrange(5000))
                seen.add(min(version, 0))
            assert fetch(strom, "SELECT count(*) FROM t") == [(5000,)]


@on(MYSQL[0])
def test_a_key_whose_case_changes_never_misses(mirror):
    keys = [f"key{number}" for number in range(40)]
    mirror.execute(
        "CREATE TABLE t (k varchar(9) COLLATE utf8mb4_general_ci PRIMARY KEY, v int)",
        "INSERT INTO t VALUES " + ", ".join(f"('{key}', 0)" for key in keys),
    )
    mirror.start(buckets=16)
    turns = itertools.cycle(keys)
    change = "UPDATE t SET k = if(v %% 2 = 0, upper(k), lower(k)), v = v + 1 WHERE k = %s"
    with mirror.connect() as source, port(mirror) as strom:
        for version in range(80):
            key = next(turns)
            source.cursor().execute(change, [key])
            while (found := fetch(strom, "SELECT v FROM t WHERE k = %s", key)) != [(version // len(keys) + 1,)]:
                assert found == [(version // len(keys),)]


def test_a_reader_waits_for_a_position(mirror):
    with Bank(mirror) as bank, port(mirror) as strom:
        for _ in range(10):
            bank.transact()
            strom.execute(f"SET strom.after = '{mirror.name}={bank.position()}'")
            assert fetch(strom, "SELECT sum(v) FROM accounts") == [(bank.total,)]
        bank.transact()
        body = {"sql": "SELECT sum(v)::INT AS v FROM tellers", "database": mirror.name}
        body["after"] = f"{mirror.name}={bank.position()}"
        assert call(Api(mirror.target), "/api/v2/sql", body)["rows"] == [{"v": bank.total}]
        bank.transact()
        assert "has reached" in cli.strom(mirror.target, "ingest", "sync", mirror.name, "--position", bank.position())
        strom.execute("RESET strom.after")
        assert fetch(strom, SUMS) == [(bank.total,) * 4]

        assert "nonsense" in failure(strom, f"SET strom.after = '{mirror.name}=nonsense'")[1]
        mirror.pause()
        bank.transact()
        strom.execute(f"SET strom.after = '{mirror.name}={bank.position()}'")
        with pytest.raises(psycopg.Error, match="paused"):
            fetch(strom, SUMS)


@on(*POSTGRES)
def test_a_position_covers_the_columns_that_were_added_before_it(mirror):
    with Bank(mirror, "--types", "source") as bank, port(mirror) as strom:
        for number in range(8):
            mirror.execute(f"ALTER TABLE tellers ADD COLUMN n{number} numeric", f"UPDATE tellers SET n{number} = 1.25")
            strom.execute(f"SET strom.after = '{mirror.name}={bank.position()}'")
            assert fetch(strom, f"SELECT sum(n{number}) FROM tellers") == [(62.5,)]


@on(*POSTGRES)
def test_a_transaction_refuses_a_position_after_its_commit(mirror):
    with Bank(mirror) as bank, port(mirror) as strom:
        for table in ("accounts", "tellers"):
            strom.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
            fetch(strom, "SELECT sum(v) FROM accounts")
            bank.transact()
            strom.execute(f"SET strom.after = '{mirror.name}={bank.position()}'")
            assert "before its first query" in failure(strom, f"SELECT sum(v) FROM {table}")[1]
            strom.execute("ROLLBACK")
        strom.execute(f"SET strom.after = '{mirror.name}={bank.position()}'")
        strom.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        for _ in range(2):
            assert fetch(strom, "SELECT sum(v) FROM accounts") == [(bank.total,)]


@on(*POSTGRES)
def test_a_view_keeps_its_columns_while_its_table_gains_one(mirror):
    with Bank(mirror) as bank, port(mirror) as strom:
        view = "CREATE VIEW doubled AS SELECT *, id * 2 AS twice FROM tellers"
        cli.strom(mirror.target, "sql", "--write", "--database", mirror.name, view)
        for number in range(6):
            mirror.execute(f"ALTER TABLE tellers ADD COLUMN n{number} int", f"UPDATE tellers SET n{number} = 1")
            strom.execute(f"SET strom.after = '{mirror.name}={bank.position()}'")
            assert fetch(strom, "SELECT sum(twice) FROM doubled") == [(2450,)]
        strom.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        assert fetch(strom, "SELECT sum(twice) FROM doubled") == [(2450,)]
        mirror.execute("ALTER TABLE tellers ADD COLUMN late int", "UPDATE tellers SET late = 1")
        mirror.sync()
        assert fetch(strom, "SELECT sum(twice) FROM doubled") == [(2450,)]


@on(POSTGRES[0])
def test_every_way_of_planning_a_scan_warns_if_it_has_no_commit(mirror):
    mirror.add_table("t", rows=100)
    options = ["table.datalake.enabled=true", "table.datalake.freshness=1h", "table.changelog.image=WAL"]
    mirror.start(*(word for option in options for word in ("--set", option)))
    with port(mirror) as strom:
        for query in ("SELECT sum(v) FROM t", "SELECT id FROM t ORDER BY v LIMIT 3", "SELECT count(*) FROM t"):
            strom.warnings.clear()
            fetch(strom, query)
            printed = cli.run(mirror.target, "sql", "--database", mirror.name, query).stderr
            assert (printed.count("at one commit"), str(strom.warnings).count("at one commit")) == (1, 1), query


def named_snapshots(location):
    snapshots = json.loads(metadata_file(location).read_text())["snapshots"]
    return {one["snapshot-id"]: one["summary"].get("strom.source.position") for one in snapshots}


@on(*POSTGRES)
def test_a_lake_snapshot_has_the_source_at_the_position_that_it_names(mirror):
    checked = 0
    with Bank(mirror, *LAKE) as bank, Reader("pyiceberg") as reader:
        for turn in range(6):
            table = (*TABLES, "history")[turn % 4]
            with repeating(bank.transact, 0.002):
                if turn == 2:
                    mirror.signal_worker(signal.SIGKILL)
                mirror.sync()
                lake.sync(mirror.target, f"{mirror.name}.{table}")
            location = lake.table_location("iceberg", mirror.target.warehouse, table, mirror.name)
            while True:
                before = named_snapshots(location)
                rows = reader.read(location)
                if before == named_snapshots(location):
                    break
            if position := next((name for name in reversed(before.values())), None):
                commits = [total for lsn, total in bank.totals.items() if lsn <= lsn_number(position)]
                assert sum(row["v"] for row in rows) == max(commits, default=0)
                checked += 1
                listing = ["lake", "snapshots", f"{mirror.name}.{table}"]
                listed = json.loads(cli.strom(mirror.target, *listing, "--output", "json"))
                assert position in [one.get("source_position") for one in listed]
                assert position in cli.strom(mirror.target, *listing)
    assert checked >= 2


@pytest.mark.full
@pytest.mark.timeout(600)
@on(POSTGRES[0], "mariadb")
def test_four_sums_agree_or_warn_through_kills_of_leaders_and_the_coordinator(tmp_path, shared_source, source_kind):
    options = {key.replace(".", "__"): value for key, value in (INGEST_OPTIONS | {"default.replication.factor": "3"}).items()}
    with Cluster(tmp_path, **options) as cluster:
        source = shared_source(source_kind)
        with new_mirror(cluster, source) as mirror, Bank(mirror) as bank:

            def read(may_warn):
                while True:
                    done = cli.run(cluster, "sql", "--output", "json", "--database", mirror.name, SUMS)
                    assert done.returncode == 0 or may_warn, done.stderr
                    if not done.stderr:
                        return tuple(json.loads(done.stdout).values())
                    assert may_warn, done.stderr

            with repeating(bank.transact, 0.005):
                for victim in ("tablet-0", "coordinator", "tablet-1", "tablet-2"):
                    cluster.kill(victim)
                    if victim != "coordinator":
                        read_until_changed(lambda: read(may_warn=False), 3)
                    cluster.revive(victim)
                    read_until_changed(lambda victim=victim: read(may_warn=victim == "coordinator"), 3)
                    cluster.wait_until_in_sync(90)
            mirror.sync()
            assert read(may_warn=False) == (bank.total,) * 4

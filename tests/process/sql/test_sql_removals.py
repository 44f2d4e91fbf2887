"""DELETE, TRUNCATE, DROP PARTITION … PURGE and INSERT OVERWRITE remove rows from the servers and the lake together."""

import itertools
import json
import os
import re
import signal
import struct
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

import cli
import sql
from counting_relay import CountedConnection, CountingRelay
from flight_endpoint import flight
from harness import poll
from http_api import ANY_PORT, Api
from lake import TierWorker, lake_options, sync, table_location
from other_engine import OtherEngine
from server import BINARY, Server

LAKE = "WITH ('table.datalake.enabled' = true, 'table.datalake.freshness' = '1h')"
WRITABLE = ANY_PORT | {"strom.http.sql.write": "true", "strom.http.writes": "true"}
NAMES = (f"t{number}" for number in itertools.count())
# Of the requests that change something: appends, puts, partitions, removals and truncations.
CHANGING_KEYS = {1014, 1016, 20130, 1036, 1037, 20015, 20076}
both_kinds = pytest.mark.parametrize("keyed", [False, True], ids=["log", "keyed"])


class Site:
    def __init__(self, server, engine):
        self.server, self.engine, self.warehouse = server, engine, server.directory / "lake"
        server.with_options(lake_options(engine.format, self.warehouse) | WRITABLE)

    def write(self, script):
        """Returns the counts, and fails at a warning."""
        return [count for (count,) in sql.values(self.server, "--write", script)]

    def warned(self, script):
        """Returns the counts and the warnings."""
        done = cli.run(self.server, "sql", "--write", "--output", "json", script)
        assert done.returncode == 0, done.stderr
        return [json.loads(line)["Count"] for line in done.stdout.splitlines()], done.stderr

    def refused(self, statement, *flags):
        return cli.failure(self.server, "sql", "--write", statement, *flags)

    def days(self, keyed, partitioned=True, lake=LAKE):
        """Returns a table in which d1 has the tiered rows 1 and 2 and the untiered row 3, and d2 the tiered row 4."""
        table = next(NAMES)
        self.write(f"""CREATE TABLE {table} (k INT, day STRING, v STRING{", PRIMARY KEY (k, day)" * keyed})
                           {"PARTITIONED BY (day)" * partitioned} DISTRIBUTED BY (k) INTO 2 BUCKETS {lake};
                       INSERT INTO {table} VALUES (1, 'd1', 'old'), (2, 'd1', 'old'), (4, 'd2', 'old')""")
        if lake:
            sync(self.server, table)
        self.write(f"INSERT INTO {table} VALUES (3, 'd1', 'old')")
        return table

    def rows(self, table):
        return sql.values(self.server, f"SELECT k, v FROM {table} ORDER BY k, v")

    def keys(self, table):
        return [key for key, _ in self.rows(table)]

    def check(self, table, expected):
        """Strom returns these rows before and after a round, and so does the other engine."""
        assert self.rows(table) == expected
        sync(self.server, table)
        assert self.rows(table) == expected
        assert self.lake_rows(table) == expected

    def lake_rows(self, table):
        found = self.engine.ask("read", table_location(self.engine.format, self.warehouse, table))
        return sorted((row["k"], row["v"]) for row in found)


@pytest.fixture(scope="module", params=["iceberg", "paimon"])
def site(request, tmp_path_factory):
    with Server(tmp_path_factory.mktemp("removals")) as server, OtherEngine(request.param) as engine:
        made = Site(server, engine)
        server.start()
        yield made


def drop_as_fluss(site, table):
    with site.server.client() as client:
        client.drop_partition(f"fluss.{table}", "day", "d1")
    return ""


# Each drops the partition d1, and returns the warnings.
DROPS = {
    "sql": lambda site, table: site.warned(f"ALTER TABLE {table} DROP PARTITION (day = 'd1')")[1],
    "cli": lambda site, table: cli.run(site.server, "partition", "drop", table, "day=d1").stderr,
    "http": lambda site, table: str(Api(site.server).change("DELETE", f"tables/fluss/{table}/partitions/d1")["warnings"]),
    "fluss": drop_as_fluss,
}


def one_format_by_default(test):
    formats = ["iceberg", pytest.param("paimon", marks=pytest.mark.full)]
    return pytest.mark.parametrize("site", formats, indirect=True)(test)


@both_kinds
def test_a_day_that_is_reloaded_twice_counts_once(site, keyed):
    table = site.days(keyed)
    reload = f"INSERT OVERWRITE {table} PARTITION (day = 'd1')"
    assert site.write(f"{reload} VALUES (1, 'first'), (5, 'first')") == [2]
    site.check(table, [(1, "first"), (4, "old"), (5, "first")])
    assert site.write(f"{reload} SELECT 2, 'd1', 'second'; {reload} BY NAME SELECT 'third' AS v, 6 AS k") == [1, 1]
    site.check(table, [(4, "old"), (6, "third")])


@one_format_by_default
@both_kinds
def test_a_dropped_partition_says_what_stays_and_purge_removes_it(site, keyed):
    table = site.days(keyed)
    drop = f"ALTER TABLE {table} DROP PARTITION (day = 'd1')"
    _, warning = site.warned(drop)
    assert f"the lake keeps {3 if keyed else 2} rows" in warning
    assert "PURGE" in warning
    assert site.keys(table) == ([1, 2, 3, 4] if keyed else [1, 2, 4])
    assert "PURGE" in site.refused(drop)
    site.write(f"{drop} PURGE")
    site.check(table, [(4, "old")])
    assert "neither the servers nor the lake" in site.warned(f"{drop} PURGE")[1]
    site.write(f"""ALTER TABLE {table} DROP PARTITION (DAY = 'd2') PURGE;
                   ALTER TABLE {table} DROP IF EXISTS PARTITION (day = 'd2') PURGE;
                   INSERT INTO {table} VALUES (4, 'd2', 'new')""")
    site.check(table, [(4, "new")])


@one_format_by_default
@pytest.mark.parametrize("interface", DROPS)
def test_a_dropped_partition_keeps_its_last_updates_and_deletes(site, interface):
    table = site.days(keyed=True)
    site.write(f"DELETE FROM {table} WHERE k = 1; UPDATE {table} SET v = 'new' WHERE k = 2")
    assert "deleted rows" not in DROPS[interface](site, table)
    assert site.rows(table) == site.lake_rows(table) == [(2, "new"), (3, "old"), (4, "old")]


@one_format_by_default
def test_a_dropped_partition_that_was_never_tiered_leaves_no_rows(site):
    table = next(NAMES)
    site.write(f"""CREATE TABLE {table} (PRIMARY KEY (k, day)) PARTITIONED BY (day) {LAKE} AS SELECT 1 k, 'd1' AS day, '' v;
                   ALTER TABLE {table} DROP PARTITION (day = 'd1'); INSERT INTO {table} VALUES (2, 'd2', 'new')""")
    site.check(table, [(2, "new")])


@one_format_by_default
def test_drops_and_overwrites_warn_if_nothing_tiers(site, make_server, tmp_path):
    own = Site(make_server(), site.engine)
    own.server.start()
    tables = {interface: own.days(keyed=True) for interface in ("sql", "cli", "http")}
    whole = own.days(keyed=True, partitioned=False)
    own.server.stop()
    own.server.with_options({"strom.lake.tiering": "external"}).start()
    with ThreadPoolExecutor(len(tables)) as pool:
        for warning in pool.map(lambda interface: DROPS[interface](own, tables[interface]), tables):
            assert "may return deleted rows and old values until it is purged" in warning
    counts, warning = own.warned(f"INSERT OVERWRITE {whole} VALUES (5, 'd1', 'new')")
    assert counts == [1]
    with TierWorker(own.server, tmp_path / "worker.log"):
        poll(lambda: cli.run(own.server, *re.search(r"`strom (lake sync \S+)`", warning)[1].split()).returncode == 0, "no sync")
        assert own.lake_rows(whole) == [(5, "new")]
        own.write(f"ALTER TABLE {tables['sql']} DROP PARTITION (day = 'd1') PURGE")
        assert own.keys(tables["sql"]) == [4]


@one_format_by_default
def test_an_overwrite_returns_while_the_worker_stands_still_and_the_lake_follows(site, make_server, tmp_path):
    own = Site(make_server(), site.engine)
    own.server.start()
    table = own.days(keyed=True)
    own.server.stop()
    own.server.with_options({"strom.lake.tiering": "external"}).start()
    statement = f"INSERT OVERWRITE {table} PARTITION (day = 'd1') VALUES (9, 'new')"
    with TierWorker(own.server, tmp_path / "worker.log") as worker:
        cli.strom(own.server, "lake", "sync", table)
        worker.process.send_signal(signal.SIGSTOP)
        own.write(f"INSERT INTO {table} VALUES (8, 'd1', 'old')")
        done = cli.run(own.server, "sql", "--write", "--timeout", "2s", statement)
        assert done.returncode == 0 and "other engines still see the earlier rows" in done.stderr, done.stderr
        assert sql.values(own.server, f"SELECT k FROM {table} ORDER BY k") == [(4,), (9,)]
        assert sql.values(own.server, f"SELECT k FROM {table}$lake ORDER BY k") == [(1,), (2,), (3,), (4,)]
        worker.process.send_signal(signal.SIGCONT)
        cli.strom(own.server, "lake", "sync", table)
        assert sql.values(own.server, f"SELECT k FROM {table}$lake ORDER BY k") == [(4,), (9,)]
    assert own.keys(table) == [4, 9]


@one_format_by_default
def test_a_drop_that_waits_for_tiering_spares_a_new_partition_of_its_name(site, make_server):
    own = Site(make_server(), site.engine)
    own.server.start()
    table = own.days(keyed=True)
    own.server.stop()
    own.server.with_options({"strom.lake.tiering": "external"}).start()
    drop = (own.server, "partition", "drop", table, "day=d1")
    cli.run(*drop, "--timeout", "3s")  # The coordinator goes on waiting.
    with ThreadPoolExecutor(1) as pool:
        pool.submit(cli.run, *drop)
        poll(lambda: "d1" not in cli.strom(own.server, "partition", "list", table), "the partition stays")
        own.write(f"INSERT INTO {table} VALUES (9, 'd1', 'new')")
    assert 9 in own.keys(table)


@one_format_by_default
@both_kinds
def test_the_lake_has_the_new_rows_when_a_replacement_returns(site, keyed):
    table = site.days(keyed)
    key = "(PRIMARY KEY (k, v)) DISTRIBUTED BY (k) INTO 1 BUCKETS" * keyed
    lake = LAKE.replace("(", f"('table.datalake.format' = '{site.engine.format}', ")
    for statement, expected in {
        f"INSERT OVERWRITE {table} PARTITION (day = 'd1') VALUES (5, 'new')": [(4, "old"), (5, "new")],
        f"INSERT OVERWRITE {table} FROM {table} WHERE k <> 4": [(5, "new")],
        f"CREATE OR REPLACE TABLE {table} {key} {lake} AS SELECT k + 1 AS k, v FROM {table}": [(6, "new")],
    }.items():
        assert "lake sync" not in site.warned(statement)[1]
        assert site.lake_rows(table) == expected, statement


@one_format_by_default
def test_a_bulk_replacement_checks_its_first_rows_and_tiers(site, make_server):
    own = Site(make_server({"netty.server.max-request-size": "1mb"}), site.engine)
    own.server.start()
    table = own.days(keyed=False)
    with flight(own.server, "--write") as endpoint:
        subprocess.run([sql.client_python(), "-B", sql.CLIENTS / "flight_checks.py", endpoint.uri, "refill", table], check=True)
    assert own.lake_rows(table) == [(5, "new")]


@one_format_by_default
def test_the_command_line_and_http_purge_a_partition(site):
    table, api = site.days(keyed=False), Api(site.server)
    assert "--purge" in cli.run(site.server, "partition", "drop", table, "day=d1").stderr
    assert "purge=true" in api.change("DELETE", f"tables/fluss/{table}/partitions/d2")["warnings"][0]
    assert site.keys(table) == [1, 2, 4]
    assert cli.run(site.server, "partition", "drop", table, "day=d1", "--purge").stderr == ""
    assert site.keys(table) == [4]
    assert api.change("DELETE", f"tables/fluss/{table}/partitions/d2", purge="true")["warnings"] == []
    site.check(table, [])


@one_format_by_default
def test_delete_and_truncate_reach_rows_that_only_the_lake_has(site):
    table = site.days(keyed=True)
    site.warned(f"ALTER TABLE {table} DROP PARTITION (day = 'd1'); INSERT INTO {table} VALUES (5, 'd2', 'old'), (6, 'd1', 'new')")
    for statement in (f"DELETE FROM {table} WHERE k IN (SELECT range FROM range(5))", f"DELETE FROM {table} WHERE k + 1 < 6",
                      f"DELETE FROM {table} USING range(5) WHERE k = range"):
        assert "only in the lake" in site.refused(statement)
    assert site.keys(table) == [1, 2, 3, 4, 5, 6]
    assert site.write(f"DELETE FROM {table} WHERE k IN (SELECT 5); DELETE FROM {table} WHERE k = 1 OR day = 'd2'") == [1, 2]
    site.check(table, [(2, "old"), (3, "old"), (6, "new")])
    assert site.write(f"TRUNCATE {table}") == [3]
    site.check(table, [])


@one_format_by_default
def test_delete_from_a_log_says_that_subscribers_still_get_the_records(site):
    table = site.days(keyed=False, partitioned=False)
    counts, warning = site.warned(f"""DELETE FROM {table} AS x WHERE x.k BETWEEN 2 AND 3.5;
                                      INSERT INTO {table} VALUES (2, 'd1', 'new')""")
    assert counts == [2, 1]
    assert "subscribers still get the records" in warning
    assert len(cli.scan(site.server, table, "--no-lake")) == 5
    assert site.write(f"DELETE FROM {table} WHERE v = 'none'") == [0]
    site.check(table, [(1, "old"), (2, "new"), (4, "old")])


@one_format_by_default
@pytest.mark.parametrize("partitioned", [False, True])
def test_truncate_empties_the_log_and_the_lake(site, partitioned):
    table = site.days(keyed=False, partitioned=partitioned)
    assert site.write(f"TRUNCATE {table}; TRUNCATE {table}") == [4, 0]
    assert cli.scan(site.server, table, "--no-lake") == []
    assert site.write(f"INSERT INTO {table} VALUES (7, 'd1', 'new')") == [1]
    site.check(table, [(7, "new")])


@one_format_by_default
@both_kinds
@pytest.mark.parametrize("partitioned", [False, pytest.param(True, marks=pytest.mark.full)])
def test_a_whole_table_is_overwritten_with_a_query_of_itself(site, keyed, partitioned):
    table = site.days(keyed, partitioned)
    assert site.write(f"INSERT OVERWRITE TABLE {table} SELECT k * 10, day, 'new' FROM {table} WHERE k IN (1, 3)") == [2]
    site.check(table, [(10, "new"), (30, "new")])


@one_format_by_default
def test_some_partition_keys_select_all_their_partitions(site):
    table = next(NAMES)
    site.write(f"""CREATE TABLE {table} (k INT, day DATE, shop INT, v STRING) PARTITIONED BY (day, shop) {LAKE};
                   INSERT INTO {table} SELECT range, DATE '2030-01-01' + (range // 3)::INT, range % 3, 'old' FROM range(4)""")
    sync(site.server, table)
    site.warned(f"ALTER TABLE {table} DROP PARTITION (day = '2030-01-01', shop = 0)")
    assert site.write(f"INSERT OVERWRITE {table} PARTITION (day = '2030-01-01') VALUES (8, 1, 'new'), (9, 7, 'new')") == [2]
    assert site.rows(table) == [(3, "old"), (8, "new"), (9, "new")]


@pytest.mark.full
@pytest.mark.parametrize("site", ["paimon"], indirect=True)
def test_overwrite_replaces_a_partition_whose_lake_rows_have_another_bucket_count(site):
    table = site.days(keyed=True)
    site.warned(f"""ALTER TABLE {table} DROP PARTITION (day = 'd1'); ALTER TABLE {table} SET ('bucket.num' = 3);
                    INSERT INTO {table} VALUES (5, 'd1', 'new')""")
    assert "INSERT OVERWRITE" in site.refused(f"FROM {table}")
    site.write(f"INSERT OVERWRITE {table} PARTITION (day = 'd1') VALUES (6, 'new')")
    site.check(table, [(4, "old"), (6, "new")])


@pytest.mark.full
@both_kinds
def test_an_expired_partition_is_overwritten_only_through_the_historical_one(site, keyed):
    table = next(NAMES)
    overwrite = f"INSERT OVERWRITE {table} PARTITION (day = '20200101') VALUES (2, 'new')"
    site.write(f"""CREATE TABLE {table} (k INT, day STRING, v STRING{", PRIMARY KEY (k, day)" * keyed})
                       PARTITIONED BY (day) {LAKE};
                   INSERT INTO {table} VALUES (1, '20200101', 'old')""")
    sync(site.server, table)
    site.warned(f"ALTER TABLE {table} SET ('table.auto-partition.enabled' = true)")
    assert "20200101" in site.refused(overwrite)
    assert site.keys(table) == [1]
    if site.engine.format == "paimon":
        site.warned(f"ALTER TABLE {table} DROP IF EXISTS PARTITION (day = '20200101')")
        site.warned(f"ALTER TABLE {table} SET ('table.datalake.historical-partition.enabled' = true)")
        assert site.write(f"INSERT INTO {table} VALUES (3, '20200101', 'late'); {overwrite}") == [1, 1]
        site.check(table, [(2, "new")])


@one_format_by_default
def test_a_refused_statement_changes_nothing(site):
    table, plain = site.days(keyed=False), site.days(keyed=False, lake="")
    overwrite = f"INSERT OVERWRITE {table} PARTITION (day = 'd1')"
    for statement, reason in {
        f"DELETE FROM {table} USING range(3) WHERE k = range": "a join",
        f"DELETE FROM {table} WHERE k IN (SELECT 1)": "a subquery",
        f"DELETE FROM {table} WHERE k = (SELECT 1)": "a subquery",
        f"DELETE FROM {table} WHERE upper(v) = 'OLD'": "in an expression",
        f"DELETE FROM {table} WHERE v = day": "with a column",
        f"DELETE FROM {table} WHERE v ILIKE 'OLD'": "ILIKE",
        f"DELETE FROM {table} WHERE v LIKE 'o_d'": "a pattern",
        f"DELETE FROM {table} WHERE v = 'OLD' COLLATE nocase": "a collation",
        f"SET default_collation = nocase; DELETE FROM {table} WHERE v = 'OLD'": "default_collation",
        f"DELETE FROM {table} WHERE k < 9 * random()": "volatile",
        f"DELETE FROM {table} WHERE k = 1 IS NULL": "expected AND, OR",
        f"DELETE FROM {table} WHERE nope = 1": "Binder Error",
        f"UPDATE {table} SET v = ''": "append-only",
        f"DELETE FROM {plain} WHERE k = 1": "TRUNCATE",
        f"{overwrite} VALUES (1, 'd1', ''), (2, 'd2', '')": "belongs to partition {day=d2}",
        f"{overwrite} VALUES (1, ''), (1.5, '')": "column k",
        f"{overwrite} SELECT 1, error('late')": "late",
        f"INSERT OVERWRITE {table} PARTITION (k = 1) VALUES ('d1', '')": "no partition key",
        f"INSERT OVERWRITE {table} VALUES (1, 'not a name', '')": "partition",
    }.items():
        assert reason in site.refused(statement), statement
    assert "without --no-lake" in site.refused(f"TRUNCATE {table}", "--no-lake")
    assert site.keys(table) == site.keys(plain) == [1, 2, 3, 4]


@one_format_by_default
def test_an_overwrite_keeps_the_old_rows_if_the_table_is_altered_during_its_query(site, tmp_path):
    table = site.days(keyed=False)
    os.mkfifo(pipe := tmp_path / "rows")
    statement = f"""INSERT OVERWRITE {table} PARTITION (day = 'd1')
                    FROM read_csv('{pipe}', columns = {{k: 'INT', v: 'VARCHAR'}}, auto_detect = false,
                                  buffer_size = 65536, max_line_size = 4096)"""
    with ThreadPoolExecutor() as pool:
        refusal = pool.submit(site.refused, statement)
        with pipe.open("w") as rows:
            # This exceeds all buffers, so the statement has begun to stage rows when the write returns.
            rows.write(f"5,{'x' * 500}\n" * 30_000)
            site.write(f"ALTER TABLE {table} ADD COLUMN extra INT")
        assert "columns have changed" in refusal.result()
    assert site.keys(table) == [1, 2, 3, 4]


def test_an_overwrite_spares_a_table_that_took_the_name_during_its_query(server, tmp_path):
    create = "CREATE TABLE plain (v VARCHAR, day VARCHAR) PARTITIONED BY (day); INSERT INTO plain VALUES ('kept', 'd1')"
    sql.values(server, "--write", create)
    os.mkfifo(pipe := tmp_path / "rows")
    statement = f"""INSERT OVERWRITE plain PARTITION (day = 'd1') FROM read_csv('{pipe}', columns = {{v: 'VARCHAR'}},
                    auto_detect = false, buffer_size = 65536, max_line_size = 4096)"""
    with ThreadPoolExecutor() as pool:
        refusal = pool.submit(cli.failure, server, "sql", "--write", statement)
        with pipe.open("w") as rows:
            rows.write(f"{'x' * 500}\n" * 30_000)
            sql.values(server, "--write", f"DROP TABLE plain; {create}")
        assert "altered or recreated" in refusal.result()
    assert sql.values(server, "SELECT v FROM plain") == [("kept",)]


@pytest.mark.full
@both_kinds
def test_nothing_changes_unless_a_worker_can_remove_the_rows(site, make_server, keyed):
    own = Site(make_server(), site.engine)
    own.server.start()
    table = own.days(keyed)
    own.warned(f"ALTER TABLE {table} DROP PARTITION (day = 'd2')")
    own.server.stop()
    own.server.with_options({"strom.lake.tiering": "external"}).start()
    for statement in (f"DELETE FROM {table} WHERE k > 0", f"TRUNCATE {table}", f"INSERT OVERWRITE {table} VALUES (1, 'd1', '')",
                      f"INSERT OVERWRITE {table} PARTITION (day = 'd1') VALUES (1, '')",
                      f"ALTER TABLE {table} DROP PARTITION (day = 'd1') PURGE"):
        assert "worker" in own.refused(statement), statement
    assert own.keys(table) == [1, 2, 3, 4]


@one_format_by_default
def test_http_and_flight_sql_run_removals(site):
    table, api = site.days(keyed=False), Api(site.server)
    status, result = api.sql(f"DELETE FROM {table} WHERE k = 1")
    assert (status, result.get("changed_rows")) == (200, "1"), result
    assert "subscribers still get" in result["warnings"][0]
    undo, kept = api.sql(f"ALTER TABLE {table} DROP PARTITION (day = 'd2')")[1]["warnings"]
    assert "can undo this" in undo
    assert "the lake keeps 1 row" in kept
    assert api.sql(f"DELETE FROM {table} WHERE k IN (SELECT 2)")[0] == 400
    with flight(site.server, "--write") as endpoint:
        checks = [sql.client_python(), "-B", sql.CLIENTS / "flight_checks.py", endpoint.uri, "removals"]
        subprocess.run([*checks, table, site.days(keyed=True)], check=True)


@one_format_by_default
@both_kinds
def test_one_session_follows_recreated_partitions_and_tables(site, keyed):
    table = site.days(keyed, lake="")
    create = f"CREATE TABLE {table} (k INT, day STRING, v STRING, PRIMARY KEY (k, day)) PARTITIONED BY (day)"
    insert, count = f"INSERT INTO {table} VALUES (9, 'd1', '')", f"SELECT count(*) FROM {table} WHERE k = 9 AND day = 'd1'"
    empties = [f"ALTER TABLE {table} DROP PARTITION (day = 'd1')", f"TRUNCATE {table}",
               f"INSERT OVERWRITE {table} PARTITION (day = 'd1') VALUES (1, '')", f"DROP TABLE {table}; {create}",
               f"DROP TABLE {table}; UNDROP TABLE {table}; DELETE FROM {table}",
               f"ALTER TABLE {table} DROP PARTITION (day = 'd1'); ALTER TABLE {table} ADD PARTITION (day = 'd1')"]
    script = "".join(f"{empty}; {count}; {insert}; {count};" for empty in empties)
    done = cli.run(site.server, "sql", "--write", "--output", "json", f"{insert}; {script} UPDATE {table} SET v = 'last'")
    assert done.returncode == 0, done.stderr
    counts = [row["count_star()"] for row in map(json.loads, done.stdout.splitlines()) if "count_star()" in row]
    assert counts == [0, 1] * len(empties)
    assert site.rows(table) == [(9, "last")]


class KillingConnection(CountedConnection):
    def on_request(self, frame):
        relay = self.server
        if relay.victim is not None and struct.unpack_from(">h", frame, 4)[0] in CHANGING_KEYS:
            relay.steps -= 1
            if relay.steps == 0:
                poll(lambda: relay.victim, "the statement has not started")
                relay.victim[0].kill()
        return frame


@pytest.mark.full
@both_kinds
@pytest.mark.parametrize(("partitioned", "statement", "expected"), [
    (True, "INSERT OVERWRITE {} PARTITION (day = 'd1') VALUES (5, 'new')", [(4, "old"), (5, "new")]),
    (False, "INSERT OVERWRITE {} VALUES (5, 'd1', 'new')", [(5, "new")]),
    (True, "ALTER TABLE {} DROP PARTITION (day = 'd1') PURGE", [(4, "old")]),
    (True, "DELETE FROM {} WHERE k < 4 PURGE", [(4, "old")]),
    (True, "TRUNCATE {}", []),
], ids=["partition", "table", "purge", "delete", "truncate"])
def test_a_statement_that_is_killed_at_any_request_can_be_repeated(site, make_server, keyed, partitioned, statement, expected):
    own = Site(make_server(), site.engine)
    with CountingRelay(own.server) as relay:
        relay.RequestHandlerClass, relay.victim = KillingConnection, None
        own.server.start()
        for step in itertools.count(1):
            table = own.days(keyed, partitioned)
            relay.steps, relay.victim = step, []
            command = [BINARY, "sql", "--write", statement.format(table), "--server", relay.address]
            with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
                relay.victim.append(process)
            relay.victim = None
            own.warned(f"{statement.format(table)}; INSERT INTO {table} VALUES (1, 'd1', 'later')")
            own.check(table, [(1, "later"), *expected])
            if process.returncode == 0:
                break
            assert process.returncode == -9
        # One request may hold all the deletes of a primary-key table's TRUNCATE.
        assert step > (1 if keyed and statement.startswith("TRUNCATE") else 2)

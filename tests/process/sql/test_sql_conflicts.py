"""UPDATE and DELETE beside other writers. A relay lets the other writer act after the statement has read its rows."""

import concurrent.futures
import itertools
import re
import threading

import pytest

import cli
import lake
import sql
import wire
from harness import poll
from racing_relay import PUT_IF, RacingRelay
from rows import DELETE, Gone, Table
from server import Server

COLUMNS = {"id": "INTEGER", "state": "STRING", "n": "INTEGER"}
NAMES = (f"t{number}" for number in itertools.count())


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("conflicts")) as server, RacingRelay(server) as relay:
        yield server.start(), relay


@pytest.fixture
def server(site):
    return site[0]


@pytest.fixture
def relay(site):
    site[1].reset()
    return site[1]


@pytest.fixture
def make_table(server):
    with server.client() as client:

        def make(rows, **properties):
            table = Table(client, f"fluss.{next(NAMES)}", COLUMNS, key=["id"], properties=properties)
            table.put(rows)
            return table

        yield make


def changed(server, statement):
    [(count,)] = sql.values(server, "--write", statement)
    return count


def test_a_delete_spares_rows_that_no_longer_match(server, relay, make_table):
    table = make_table([(k, "expired", 0) for k in range(5000)])
    relay.steps = [lambda: table.put([(7, "active", 0), (8, "expired", 1), Gone(9), (4999, "active", 0)])]
    assert changed(server, f"DELETE FROM {table.name} WHERE state = 'expired'") == 4997
    assert sorted(table.first()) == [(7, "active", 0), (4999, "active", 0)]
    assert {row[1] for _, change, row in table.changelog() if change == DELETE} == {"expired"}


def test_an_update_brings_no_deleted_key_back(server, relay, make_table):
    table = make_table([(k, "kept", 0) for k in range(100)])
    relay.steps = [lambda: table.put([*map(Gone, range(20)), (20, "changed", 1)])]
    assert changed(server, f"UPDATE {table.name} SET n = 5") == 80
    assert sorted(table.first()) == [(20, "changed", 5), *((k, "kept", 5) for k in range(21, 100))]
    assert relay.take()[PUT_IF] == 1, "a change of a column that the statement does not read is no conflict"


def test_a_changed_row_is_evaluated_again_and_a_retry_adds_nothing(server, relay, make_table):
    table = make_table([(1, "a", 0), (2, "b", 0)])
    relay.steps = [lambda: table.put([(1, "a", 10)]), lambda: None, lambda: table.put([(1, "a", 20)])]
    relay.lost_responses = 1
    assert changed(server, f"WITH d(v) AS (SELECT 1) UPDATE {table.name} x SET n = x.n + d.v FROM d") == 2
    assert table.first() == [(1, "a", 21), (2, "b", 1)]


def test_the_sandbox_evaluates_a_row_again_too(server, relay, make_table):
    table = make_table([(1, "a", 0)])
    relay.steps = [lambda: table.put([(1, "b", 10)])]
    response = sql.sandboxed(server, f"UPDATE {table.name} r SET state = r::VARCHAR", write=True)
    assert response["rows"] == [["1"]]
    assert table.first() == [(1, "{'id': 1, 'state': b, 'n': 10}", 10)]


def test_a_row_that_keeps_changing_fails_with_both_counts(server, relay, make_table):
    table, values = make_table([(1, "hot", 0), (2, "calm", 0)]), itertools.count(100)
    relay.always = lambda: table.put([(1, "hot", next(values))])
    message = cli.failure(server, "sql", "--write", f"UPDATE {table.name} SET n = -1 - n", "--timeout", "2s")
    assert re.search(r"1 row of \S+ could not be changed.*1 row was acknowledged, and no others", message), message
    assert table.first() == [(1, "hot", next(values) - 1), (2, "calm", -1)]


@pytest.mark.parametrize("source", ["{}", "hidden"])
def test_a_statement_that_reads_its_table_twice_never_sees_its_own_writes(server, relay, make_table, source):
    table = make_table([(1, "a", 1), (2, "b", 2)])
    relay.steps = [lambda: table.put([(1, "a", 0)])]
    script = f"CREATE TEMP VIEW hidden AS FROM {{0}}; UPDATE {{0}} SET n = n + (SELECT max(n) FROM {source.format('{0}')})"
    message = cli.failure(server, "sql", "--write", script.format(table.name))
    assert re.search("changed 1 row .* reads the table twice.* 1 row was acknowledged", message), message
    assert table.first() == [(1, "a", 0), (2, "b", 4)]


def test_such_a_statement_starts_over_if_it_has_written_nothing(server, relay, make_table):
    jobs = make_table([(1, "new", 0), (2, "new", 0)])
    relay.steps = [lambda: jobs.put([(1, "theirs", 0)])]
    oldest = f"SELECT min(id) FROM {jobs.name} WHERE state = 'new'"
    assert changed(server, f"UPDATE {jobs.name} SET state = 'mine' WHERE id = ({oldest})") == 1
    assert jobs.first() == [(1, "theirs", 0), (2, "mine", 0)]


def test_a_pipe_is_not_read_twice(server, relay, make_table):
    table = make_table([(1, "a", 0)])
    relay.steps = [lambda: table.put([(1, "a", 10)])]
    source = "read_csv('/dev/stdin', columns = {'v': 'INT'}, header = false, auto_detect = false)"
    statement = f"UPDATE {table.name} SET n = n + v FROM {source}"
    assert "reads a pipe" in cli.failure(server, "sql", "--write", statement, stdin="5\n")
    assert table.first() == [(1, "a", 10)]


def test_merge_engines(server, relay, make_table):
    versioned = make_table([(1, "a", 1)], **{"table.merge-engine": "versioned", "table.merge-engine.versioned.ver-column": "n"})
    relay.steps = [lambda: versioned.put([(1, "b", 5)])]
    assert changed(server, f"UPDATE {versioned.name} SET state = state || '!'") == 1
    assert versioned.first() == [(1, "b!", 5)]
    relay.steps = [lambda: versioned.put([(1, "c", 5)])]  # The statement copies this column.
    assert changed(server, f"UPDATE {versioned.name} SET n = 6") == 1
    assert versioned.first() == [(1, "c", 6)]
    relay.steps = [lambda: versioned.put([(1, "d", 9)])]
    assert "cannot decrease from 9 to 7" in cli.failure(server, "sql", "--write", f"UPDATE {versioned.name} SET n = 7")
    assert versioned.first() == [(1, "d", 9)]


def test_an_insert_keeps_a_concurrent_change_to_an_omitted_column(server, relay, make_table):
    table = make_table([(1, "a", 1), (3, "a", 1), (4, "a", 1)],
                       **{"table.merge-engine": "versioned", "table.merge-engine.versioned.ver-column": "n"})
    relay.steps = [lambda: table.put([(1, "theirs", 2), (2, "new", 0), (3, "a", 9)])]
    assert changed(server, f"INSERT INTO {table.name} (id, n) VALUES (1, 5), (2, 5), (3, 5), (4, 0), (1, 6), (5, 1)") == 6
    assert sorted(table.first()) == [(1, "theirs", 6), (2, "new", 5), (3, "a", 9), (4, "a", 1), (5, None, 1)]
    create = "CREATE TABLE strict (id INT PRIMARY KEY, state STRING, n INT NOT NULL) WITH ('bucket.num' = 1)"
    sql.values(server, "--write", create)
    relay.steps = [lambda: cli.write(server, "upsert", "strict", [{"id": 1, "state": "theirs", "n": 0}])]
    assert changed(server, "INSERT INTO strict (id, n) VALUES (1, 2), (2, 1), (1, 1)") == 3
    assert sql.values(server, "FROM strict ORDER BY id") == [(1, "theirs", 1), (2, None, 1)]


def test_values_of_every_type_match_what_was_read(server, relay):
    values = ["true", "-1::TINYINT", "'nan'::DOUBLE", "'-0.0'::FLOAT", "1.5::DECIMAL(38, 9)", "''", "' NULL '", "'\\x00'::BLOB",
              "DATE '0001-01-01'", "TIME '01:02:03.004'", "TIMESTAMP_NS '1969-12-31 23:59:59.999999999'",
              "TIMESTAMPTZ '2030-01-01 00:00:00.000001Z'", "['', NULL]", "MAP {'b': [1], 'a': NULL}",
              "{'x': 'null', 'y': 2}", "NULL::INT"]
    columns = ", ".join(f"{value} AS c{index}" for index, value in enumerate(values))
    script = "UPDATE {0} r SET n = n + 1 WHERE length(r::VARCHAR) > 0"
    for form in ("COMPACTED", "INDEXED"):
        create = f"CREATE TABLE {form}_rows (PRIMARY KEY (id)) WITH ('table.kv.format' = '{form}')"
        create += f" AS SELECT 1 AS id, 0 AS n, {columns}"
        assert sql.values(server, "--write", f"{create}; {script.format(f'{form}_rows')}") == [(1,), (1,)]
        assert relay.take()[PUT_IF] == 1


def test_servers_without_conditional_writes_get_plain_ones_and_a_warning(server, relay, make_table):
    table = make_table([(1, "a", 1), (2, "b", 2)])
    relay.hidden = PUT_IF
    script = f"UPDATE {table.name} SET n = n + 1; DELETE FROM {table.name} WHERE n = 3"
    done = cli.run(server, "sql", "--write", "--output", "csv", script)
    assert (done.returncode, done.stdout) == (0, "Count\n2\nCount\n1\n"), done.stderr
    assert done.stderr.count("may have overwritten concurrent changes") == 2
    assert table.first() == [(1, "a", 2)]
    assert relay.take()[PUT_IF] == 0


@pytest.mark.full
def test_a_row_that_was_just_deleted_is_not_taken_for_one_in_the_lake(server, relay):
    sql.values(server, "--write", """CREATE TABLE tiered (PRIMARY KEY (k, p)) PARTITIONED BY (p)
        WITH ('table.datalake.enabled' = true) AS SELECT range AS k, 'p' AS p, 0 AS n FROM range(3)""")
    lake.sync(server, "tiered")
    relay.raced_keys = {wire.LOOKUP, PUT_IF}
    relay.steps = [lambda: cli.write(server, "delete", "tiered", [{"k": 0, "p": "p"}]), lambda: None,
                   lambda: cli.write(server, "delete", "tiered", [{"k": 1, "p": "p"}])]
    assert changed(server, "UPDATE tiered SET n = n + 1") == 1
    assert sql.values(server, "SELECT k, n FROM tiered") == [(2, 1)]


@pytest.mark.full
def test_a_historical_partition_gives_a_retry_its_first_outcome(server, relay):
    sql.values(server, "--write", """CREATE TABLE late (k INT, day STRING, n INT, PRIMARY KEY (k, day)) PARTITIONED BY (day)
        WITH ('table.datalake.enabled' = true, 'table.datalake.historical-partition.enabled' = true,
              'table.auto-partition.enabled' = true, 'table.auto-partition.time-zone' = 'UTC', 'bucket.num' = 1);
        INSERT INTO late VALUES (1, '20200101', 0), (2, '20200101', 0)""")
    lake.sync(server, "late")
    relay.steps = [lambda: cli.write(server, "delete", "late", [{"k": 1, "day": "20200101"}])]
    relay.lost_responses = 1
    assert changed(server, "UPDATE late SET n = n + 1") == 1
    assert sql.values(server, "SELECT k, n FROM late") == [(2, 1)]


@pytest.mark.full
def test_a_delete_beside_a_running_writer(server, relay, make_table):
    """Nothing is staged here: single keys become active while a large DELETE runs."""
    table, stop, active = make_table([(0, "expired", 0)]), threading.Event(), []
    assert changed(server, f"INSERT INTO {table.name} SELECT range, 'expired', 0 FROM range(100_000)") == 100_000

    def activate():
        for k in itertools.takewhile(lambda _: not stop.is_set(), range(99_999, 0, -1)):
            table.put([(k, "active", 1)])
            active.append((k, "active", 1))

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(activate)
        try:
            poll(lambda: active, "the writer has not started")
            changed(server, f"DELETE FROM {table.name} WHERE state = 'expired'")
        finally:
            stop.set()
        writer.result()
    assert sorted(sql.values(server, f"FROM {table.name}")) == sorted(active)

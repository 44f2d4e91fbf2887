"""A replacement finds the rows that the servers would refuse before it removes any, and its remedies lose no rows."""

import itertools

import pytest

import cli
import sql
import wire
from counting_relay import UNKNOWN_KEY, CountedConnection, CountingRelay
from server import Server

LIMIT = "netty.server.max-request-size"
TRUNCATE_LOG = 20076
REFILL = 20147
NAMES = (f"t{number}" for number in itertools.count())
UNCOMPRESSED = "WITH ('table.log.arrow.compression.type' = 'NONE')"
KINDS = {"log": UNCOMPRESSED, "indexed": "WITH ('table.log.format' = 'INDEXED')", "keyed": "(PRIMARY KEY (k))",
         "partitioned": f"PARTITIONED BY (day) {UNCOMPRESSED}"}


@pytest.fixture(scope="module")
def small(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("overwrite")).with_options({LIMIT: "1mb"}) as server:
        yield server.start()


def run(server, script):
    return sql.values(server, "--write", script)


def refused(server, statement):
    return cli.failure(server, "sql", "--write", "--timeout", "10s", statement)


def filled(server, definition):
    table = next(NAMES)
    run(server, f"CREATE TABLE {table} {definition} AS SELECT range AS k, 'd' AS day, 'x' AS v FROM range(3000)")
    return table


def sizes(server, table):
    return sql.values(server, f"SELECT count(*), max(length(v)) FROM {table}")[0]


def replacements(table, kind, size):
    """The rows fill several requests, and a late one has the given size."""
    query = f"SELECT k, day, repeat('x', if(k = 2900, {size}, 1000)) AS v FROM {table} ORDER BY k"
    partition = "PARTITION (day = 'd')" * (kind == "partitioned")
    return [f"INSERT OVERWRITE {table} {partition} {query}", f"CREATE OR REPLACE TABLE {table} {KINDS[kind]} AS {query}"]


@pytest.mark.parametrize("kind", KINDS)
def test_an_oversized_row_changes_nothing_and_a_shortened_one_is_written(small, kind):
    table = filled(small, KINDS[kind])
    for statement in replacements(table, kind, 1 << 20):
        error = refused(small, statement)
        assert sizes(small, table) == (3000, 1)
        assert "the limit is 1048576; shorten its values" in error
    assert table not in cli.strom(small, "table", "list", "--dropped")
    for statement in replacements(table, kind, 1_040_000):
        run(small, statement)
        assert sizes(small, table) == (3000, 1_040_000)


def test_a_row_that_fits_only_when_compressed_is_written(small):
    table = filled(small, "")
    run(small, replacements(table, "log", 5_000_000)[0])
    assert sizes(small, table) == (3000, 5_000_000)


def test_raising_the_limit_admits_the_row(make_server):
    server = make_server({LIMIT: "1mb"}).start()
    table = filled(server, KINDS["keyed"])
    statement = replacements(table, "keyed", 2_000_000)[0]
    assert f"raise {LIMIT}" in refused(server, statement)
    server.stop()
    run(server.with_options({LIMIT: "3mb"}).start(), statement)
    assert sizes(server, table) == (3000, 2_000_000)


def test_a_key_that_has_no_bucket_changes_nothing(small):
    table = filled(small, "DISTRIBUTED BY (v) INTO 2 BUCKETS")
    assert "no rows were written" in refused(small, f"INSERT OVERWRITE {table} VALUES (1, 'd', NULL)")
    assert sizes(small, table) == (3000, 1)


def test_old_rows_that_exceed_one_changelog_batch_are_all_replaced(server):
    run(server, """CREATE TABLE t (PRIMARY KEY (k, p)) PARTITIONED BY (p)
                   AS SELECT range AS k, (range < 100)::INT AS p, repeat('x', 100_000) AS v FROM range(3000)""")
    assert run(server, "INSERT OVERWRITE t SELECT k, p, 'new' FROM t WHERE k <> 7") == [(2999,)]
    assert sizes(server, "t") == (2999, 3)


@pytest.mark.parametrize("statement", ["TRUNCATE t", pytest.param("DELETE FROM t", marks=pytest.mark.full)])
def test_old_rows_that_exceed_one_changelog_batch_are_all_deleted_and_counted(server, statement):
    run(server, """CREATE TABLE t (PRIMARY KEY (k, p)) PARTITIONED BY (p)
                   AS SELECT range AS k, (range < 100)::INT AS p, repeat('x', 100_000) AS v FROM range(3000)""")
    assert run(server, statement) == [(3000,)]
    assert sizes(server, "t") == (0, None)


class FailingConnection(CountedConnection):
    def on_request(self, frame):
        super().on_request(frame)
        fails = int.from_bytes(frame[4:6]) == self.server.failing and next(self.server.requests) >= 0
        return frame[:4] + UNKNOWN_KEY.to_bytes(2) + frame[6:] if fails else frame


@pytest.mark.parametrize(("failing", "checks"), [(TRUNCATE_LOG, 2), (wire.PRODUCE_LOG, 0)], ids=["removal", "write"])
def test_a_failed_overwrite_without_protection_names_a_file_with_its_rows(make_server, tmp_path, monkeypatch, failing, checks):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    server = make_server()
    with CountingRelay(server) as relay:
        relay.RequestHandlerClass, relay.failing, relay.hidden = FailingConnection, None, REFILL
        table = filled(server.start(), "")
        relay.failing, relay.requests = failing, itertools.count(-checks)
        error = refused(server, f"INSERT OVERWRITE {table} SELECT k, day, 'a \"new\" one' FROM {table} WHERE k <> 7")
        (saved,) = tmp_path.glob("strom-overwrite-*")
        assert f"The statement's rows are saved in {saved}" in error and saved.stat().st_mode & 0o777 == 0o600
        relay.failing = None
        cli.strom(server, "sql", "--write", f"INSERT OVERWRITE {table} BY NAME FROM '{saved}'")
        assert sizes(server, table) == (2999, 11)

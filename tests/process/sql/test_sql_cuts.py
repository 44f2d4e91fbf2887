"""A statement, and a REPEATABLE READ transaction, read each bucket at one offset: by scan, key, index or view."""

import psycopg
import pytest

import cli
import sql
from cut_tables import DIFFERENCES, KINDS, NAMES, make_table, readings, write, writer
from http_api import Api
from key_interfaces import connect, flight_client, listeners
from lake import lake_options, sync
from server import Server


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    directory = tmp_path_factory.mktemp("cuts")
    with Server(directory).with_options(
        listeners() | {"strom.http.writes": "true"} | lake_options("iceberg", directory / "lake")
    ) as made:
        yield made.start()


@pytest.mark.parametrize("kind", KINDS)
def test_the_mentions_of_a_table_agree_beside_a_writer(server, kind):
    table = make_table(server, kind, freshness="1s")
    texts = [one.format(t=table) for one in DIFFERENCES]
    with writer(Api(server), table, kind), connect(server) as port:
        notices = []
        port.add_notice_handler(lambda notice: notices.append(notice.message_primary))
        for text in texts * 8:
            (difference,) = port.execute(text).fetchone()
            # A lookup has no before images to go back with, and no shared rows where there is a lake.
            assert difference == 0 or (kind == "lake wal" and "may see two states" in notices[-1]), text
            assert kind == "lake wal" or not notices
            notices.clear()
        if kind != "lake wal":
            script = "; ".join(f"INSERT INTO d {text}" for text in texts * 4)
            assert sql.values(server, f"CREATE TEMP TABLE d (n INT); {script}; SELECT DISTINCT n FROM d")[-1:] == [(0,)]


def test_the_statements_of_an_implicit_repeatable_transaction_agree(server):
    table = make_table(server, "keys")
    total = f"SELECT sum(seq) FROM {table}"
    with writer(Api(server), table, "keys"), connect(server) as port:
        for _ in range(10):
            results = port.execute(f"SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; {total}; {total}; {total}")
            assert len({results.fetchone() for _ in range(3) if results.nextset()}) == 1


def test_http_and_flight_have_a_cut_too(server):
    table = make_table(server, "keys")
    with writer(Api(server), table, "keys"), flight_client(server) as (_, flight):
        for text in [f"SELECT ({one.format(t=table)})::INT AS n" for one in DIFFERENCES] * 4:
            assert Api(server).sql(text)[1]["rows"] == [["0"]], text
            assert flight(text)["rows"] == [["[0]"]], text


def change(server, table, kind):
    deletion = "" if "log" in kind else f"DELETE FROM {table} WHERE id = 3;"
    write(server, f"{deletion} INSERT INTO {table} VALUES (1, 100, 2), (2, 101, 1), (50, 102, 1), (1, 103, 0)")


@pytest.mark.parametrize("is_tiered", [False, True])
@pytest.mark.parametrize("kind", ["log", "keys", "lake log", "lake keys"])
def test_a_repeatable_transaction_sees_no_later_write(server, kind, is_tiered):
    table = make_table(server, kind)
    change(server, table, kind)
    with connect(server) as early, connect(server) as late, connect(server) as fresh:
        before = readings(fresh, table)
        for port in (early, late):
            port.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        assert readings(early, table) == before
        write(server, f"INSERT INTO {table} SELECT range, 200 + range, (range + 1) % 3 FROM range(60)")
        change(server, table, kind)
        if is_tiered and "lake" in kind:
            sync(server, table)
        assert readings(early, table) == readings(late, table) == before != readings(fresh, table)
        early.execute("COMMIT")
        assert readings(early, table) == readings(fresh, table)


def test_changes_that_exceed_the_memory_are_undone_in_passes(server):
    table = make_table(server, "keys", rows=400_000)
    with connect(server) as port:
        port.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        totals = f"SELECT count(*), sum(seq), count(DISTINCT id) FROM {table}"
        before = port.execute(totals).fetchone()
        write(server, f"INSERT INTO {table} SELECT range, -1, 0 FROM range(1000, 1000000)")
        assert port.execute(totals).fetchone() == before


def test_new_columns_and_partitions_are_invisible(server):
    table = next(NAMES)
    write(server, f"""CREATE TABLE {table} (id INT, day STRING, PRIMARY KEY (id, day)) PARTITIONED BY (day);
                      INSERT INTO {table} VALUES (1, 'a'), (2, 'b')""")
    with connect(server) as port:
        port.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        assert port.execute(f"SELECT * FROM {table} WHERE day = 'a'").fetchall() == [(1, "a")]
        write(server, f"ALTER TABLE {table} ADD COLUMN note STRING; INSERT INTO {table} VALUES (2, 'b', 'x'), (3, 'c', 'y')")
        assert port.execute(f"SELECT * FROM {table} ORDER BY id").fetchall() == [(1, "a"), (2, "b")]
        assert port.execute(f"SELECT * FROM {table} WHERE id = 3 AND day = 'c'").fetchall() == []


LOSSES = {
    "dropped partition": "ALTER TABLE {t} DROP PARTITION (day = 'b')",
    "recreated partition": "ALTER TABLE {t} DROP PARTITION (day = 'b'); INSERT INTO {t} VALUES (7, 'b', 7)",
    "recreated table": "CREATE OR REPLACE TABLE {t} (id INT, day STRING, n INT)",
    "dropped column": "ALTER TABLE {t} SET ('strom.schema.layout-changes' = 'true'); ALTER TABLE {t} DROP COLUMN n",
    "update without a before image": "INSERT INTO {t} VALUES (1, 'a', 9)",
}


@pytest.mark.parametrize("name", LOSSES)
def test_a_transaction_that_loses_its_cut_fails_and_can_be_repeated(server, name):
    table = next(NAMES)
    write(server, f"""CREATE TABLE {table} (id INT, day STRING, n INT, PRIMARY KEY (id, day)) PARTITIONED BY (day)
                          WITH ('table.changelog.image' = '{"WAL" if "image" in name else "FULL"}');
                      INSERT INTO {table} VALUES (1, 'a', 1), (2, 'b', 2)""")
    with connect(server) as port:
        port.execute(f"BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM {table} WHERE day = 'a'")
        cli.strom(server, "sql", "--write", LOSSES[name].format(t=table))
        with pytest.raises(psycopg.errors.SerializationFailure, match="run the transaction again"):
            port.execute(f"SELECT * FROM {table}")
        port.execute(f"ROLLBACK AND CHAIN; SELECT * FROM {table}; SELECT * FROM {table}")


@pytest.mark.parametrize("kind", ["lake log", "keys", "lake keys"])
def test_an_erasure_ends_the_transactions_that_could_see_the_rows(server, kind):
    table = make_table(server, kind)
    with connect(server) as port:
        port.execute(f"BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM {table}")
        cli.strom(server, "sql", "--write", f"DELETE FROM {table} WHERE id = 4 PURGE")
        with pytest.raises(psycopg.errors.SerializationFailure, match=r"rows were (deleted|purged)"):
            port.execute(f"SELECT * FROM {table}")


def test_a_cursor_sees_no_write_after_its_declaration(server):
    table = make_table(server, "keys", rows=200_000)
    with connect(server) as port:
        port.execute(f"DECLARE c CURSOR WITH HOLD FOR SELECT seq FROM {table}")
        write(server, f"INSERT INTO {table} SELECT range, -1, 0 FROM range(0, 250000, 7)")
        assert sorted(seq for (seq,) in port.execute("FETCH ALL FROM c")) == list(range(200_000))

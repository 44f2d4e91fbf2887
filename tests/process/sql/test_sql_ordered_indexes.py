"""An ordered index serves ranges and the first rows in its order. Each answer is compared with that of a plain scan."""

import os
import random
import threading

import pytest

import cli
import sql
import wire
from counting_relay import CountingRelay
from cut_tables import interfaces, write
from harness import expect, find, poll
from indexed import await_complete, index_plan, indexes
from key_interfaces import connect, listeners
from lake import lake_options, sync
from server import Server
from test_sql_costs_by_size import LAKE, plain
from test_sql_indexes import INDEX_LOOKUP, read_by

FILL = """INSERT INTO {} SELECT range, range % 50, TIMESTAMP '2020-01-01' + to_seconds(range // 2), md5(range::VARCHAR)
          FROM range({}, {})"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("ordered")
    options = listeners() | lake_options("paimon", directory / "lake")
    with Server(directory).with_options(options) as server, CountingRelay(server) as relay, interfaces(server.start()) as made:
        made.server, made.relay = server, relay
        yield made


def events(server, name, rows, options=""):
    write(
        server,
        f"""CREATE TABLE {name} (id INT PRIMARY KEY, customer INT, seen TIMESTAMP, note VARCHAR)
                      DISTRIBUTED BY (id) INTO 3 BUCKETS {options}; {FILL.format(name, 0, rows)};
                      CREATE INDEX by_seen ON {name} USING ordered (seen); CREATE INDEX by_note ON {name} USING ordered (note);
                      CREATE INDEX by_customer ON {name} USING ordered (customer, seen)""",
    )


def test_a_page_examines_twice_its_rows_per_bucket_at_any_size(site):
    events(site.server, "paged", 2000)
    for size in (2000, 20_000):
        write(site.server, FILL.format("paged", 2000, size))
        for rest in ["ORDER BY seen DESC, id", "WHERE note > '8' ORDER BY note", "WHERE customer = 7 ORDER BY seen"]:
            query = f"SELECT id FROM {{}} t {rest} LIMIT 20"
            rows, (_, entries, _, scans) = read_by(site.server, query.format("paged"))
            assert rows == site.port(query.format(plain("paged")))
            assert 20 <= entries <= 2 * 20 * 3 and scans == 0, query
    assert index_plan(site.server, "FROM paged ORDER BY seen LIMIT 5") == "INDEX RANGE in fluss.paged using by_seen (seen)"
    assert index_plan(site.server, "FROM paged WHERE customer = 7 AND seen > '2020-01-01'").endswith("(customer, seen)")
    for query in (
        "FROM paged WHERE customer = 7 ORDER BY seen DESC LIMIT 5",
        "FROM paged a JOIN paged b USING (customer) WHERE a.id = 7",
    ):
        [line] = index_plan(site.server, query).splitlines()
        assert "using by_customer" in line
    assert "matches too many rows" in index_plan(site.server, "FROM paged WHERE note > '1'")


SHORT = [
    "WHERE seen BETWEEN '2020-01-01 00:10' AND '2020-01-01 00:11' ORDER BY id",
    "WHERE seen IS NULL ORDER BY id",
    "WHERE note = md5('77')",
    "WHERE id BETWEEN 5 AND 9 ORDER BY id",
    "WHERE customer IN (3, 4) ORDER BY seen DESC, id LIMIT 7 OFFSET 3",
    "WHERE id % 10 = 1 ORDER BY seen DESC NULLS FIRST, id LIMIT 9",
    "WHERE (seen, id) > (TIMESTAMP '2020-01-01 00:20', 2400) AND seen >= '2020-01-01 00:20' ORDER BY seen, id LIMIT 5",
    "WHERE note > 'ff' ORDER BY note LIMIT 100",
    "ORDER BY seen NULLS FIRST, id LIMIT 1",
]


@pytest.mark.parametrize("name", ["shell", "v2", "flight", "port"])
def test_short_ranges_scan_nothing(site, name):
    table = f"short_{name}"
    events(site.server, table, 5000)
    write(site.server, f"UPDATE {table} SET seen = NULL WHERE id IN (11, 12); DELETE FROM {table} WHERE id BETWEEN 4990 AND 4999")
    for rest in [*SHORT, "WHERE id = 1 OR note = md5('3') OR seen < '2020-01-01 00:00:02' ORDER BY id"]:
        expected = site.port(f"SELECT id FROM {plain(table)} t {rest}")
        assert expected and not isinstance(expected, str), (rest, expected)
        site.relay.take()
        assert getattr(site, name)(f"SELECT id FROM {table} t {rest}") == expected, rest
        assert not site.relay.take()[wire.SCAN_KV], rest


def test_a_lake_table_uses_the_index_too(site):
    events(site.server, "tiered", 5000, f"WITH ({LAKE})")
    sync(site.server, "tiered")
    write(site.server, "UPDATE tiered SET seen = '2030-01-01' WHERE id = 5")
    rows, (_, entries, _, _) = read_by(site.server, "SELECT id FROM tiered ORDER BY seen DESC, id LIMIT 3")
    assert rows == [(5,), (4998,), (4999,)] and entries > 0


def test_a_range_of_stale_entries_is_swept_and_then_served(site):
    write(
        site.server,
        """CREATE TABLE jobs (id INT PRIMARY KEY, state INT) WITH ('table.ordered-index.by_state' = 'state');
                          INSERT INTO jobs SELECT range, CASE WHEN range < 1500 THEN 0 ELSE 9 END FROM range(8000);
                          UPDATE jobs SET state = 9 WHERE state = 0 AND id > 2""",
    )
    poll(lambda: "INDEX RANGE" in index_plan(site.server, "FROM jobs WHERE state < 5"), "the stale entries stay")
    assert site.port("SELECT id FROM jobs WHERE state < 5 ORDER BY id") == [(0,), (1,), (2,)]


VALUES = {
    "BOOLEAN": lambda rng: rng.choice(["true", "false"]),
    "SMALLINT": lambda rng: rng.randint(-300, 300),
    "BIGINT": lambda rng: rng.choice([-1, 1]) * rng.randrange(2 ** rng.randrange(1, 64)),
    "DECIMAL(30, 2)": lambda rng: f"{rng.choice('-+')}{rng.randrange(10 ** rng.randrange(1, 28))}.{rng.randrange(100):02}",
    "DATE": lambda rng: f"DATE '1970-01-01' + {rng.randint(-400, 400)}",
    "TIMESTAMP(6)": lambda rng: f"TIMESTAMP '1970-01-01' + to_microseconds({rng.randint(-3000, 3000)})",
    "VARCHAR": lambda rng: "'" + "a" * rng.choice([0, 254]) + "".join(rng.choices("aé z\x01", k=rng.randrange(5))) + "'",
    "BYTES": lambda rng: "unhex('" + "".join(rng.choices(["00", "01", "02", "ff"], k=rng.randrange(4))) + "')",
}


@pytest.mark.parametrize("row_format", ["COMPACTED", pytest.param("INDEXED", marks=pytest.mark.full)])
def test_seeded_queries_of_every_type_equal_a_scan(site, row_format):
    rng, table = random.Random(os.environ.get("STROM_SEED", "1")), f"typed_{row_format.lower()}"
    columns = {f"c{number}": kind for number, kind in enumerate(VALUES)}
    options = "".join(f", 'table.ordered-index.{name}' = '{name}'" for name in columns)
    write(
        site.server,
        f"""CREATE TABLE {table} (id INT, p INT, {", ".join(map(" ".join, columns.items()))}, PRIMARY KEY (id, p))
                           PARTITIONED BY (p) DISTRIBUTED BY (id) INTO 2 BUCKETS
                               WITH ('table.kv.format' = '{row_format}'{options})""",
    )
    for _ in range(3):
        rows = [
            [key, key % 2, *("NULL" if rng.random() < 0.03 else VALUES[kind](rng) for kind in VALUES)]
            for key in rng.sample(range(200), 100)
        ]
        write(site.server, f"INSERT INTO {table} VALUES " + ", ".join(f"({', '.join(map(str, row))})" for row in rows))
    await_complete(site.server, table)
    with connect(site.server) as port:
        for _ in range(160):
            name = rng.choice(list(columns))
            tests = [f"{name} {rng.choice(['<', '<=', '>', '>=', '=', '<>'])} ({VALUES[columns[name]](rng)})" for _ in range(2)]
            tests = rng.sample([*tests, f"{name} IS NULL", f"{name} IS NOT NULL", "p = 1", "id % 3 = 0", "true"], 2)
            order = f"{name} {rng.choice(['ASC', 'DESC'])} NULLS {rng.choice(['FIRST', 'LAST'])}, id"
            query = f"SELECT id FROM {{}} t WHERE {rng.choice([' AND ', ' OR ']).join(tests)} ORDER BY {order}"
            query += rng.choice(["", f" LIMIT {rng.randint(1, 12)}"])
            assert port.execute(query.format(table)).fetchall() == port.execute(query.format(plain(table))).fetchall(), query


def test_the_newest_rows_are_those_of_one_instant_beside_a_writer(site):
    """One bucket takes a batch at once, so each batch gives the next time to exactly ten rows."""
    write(
        site.server,
        """CREATE TABLE moving (id INT PRIMARY KEY, seen INT) WITH ('table.ordered-index.by_seen' = 'seen');
                          INSERT INTO moving SELECT range, range // 10 FROM range(3000)""",
    )
    await_complete(site.server, "moving")
    done = threading.Event()

    def move():
        step = 300
        while not done.is_set():
            cli.write(site.server, "upsert", "moving", [{"id": step % 300 * 10 + i, "seen": step} for i in range(10)])
            step += 1

    writer, newest = threading.Thread(target=move), set()
    writer.start()
    try:
        with connect(site.server) as port:
            while len(newest) < 15:
                assert writer.is_alive()
                for order, sign in (("DESC", -1), ("ASC", 1)):
                    found = [seen for (seen,) in port.execute(f"SELECT seen FROM moving ORDER BY seen {order} LIMIT 30")]
                    assert found == [found[0] + sign * (i // 10) for i in range(30)]
                newest.add(found[0])
            with port.transaction():
                port.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
                query = "SELECT id, seen FROM moving ORDER BY seen DESC, id LIMIT 15"
                first = port.execute(query).fetchall()
                poll(lambda: sql.values(site.server, query)[0][1] > first[0][1] + 5, "the writer does not write")
                assert port.execute(query).fetchall() == first
    finally:
        done.set()
        writer.join()


def test_an_ordered_index_is_shown_renamed_rebuilt_and_dropped(make_server):
    server = make_server().start()
    events(server, "t", 100, "WITH ('strom.schema.layout-changes' = true)")
    expect(cli.strom(server, "table", "info", "t"), r"\nindex +by_seen \(seen\), ordered, complete\n")
    assert "already exists" in cli.failure(server, "sql", "--write", "CREATE INDEX BY_SEEN ON t (id)")
    assert "two indexes are named" in cli.failure(server, "table", "alter", "t", "--set", "table.index.by_seen=id")
    write(server, "CREATE INDEX tree ON t USING btree (seen)")
    write(server, "ALTER TABLE t RENAME seen TO moment; ALTER TABLE t ALTER customer TYPE BIGINT; DROP INDEX by_note")
    assert {name: index["ordered"] for name, index in indexes(server, "t").items()} == {
        "by_customer": True,
        "by_seen": True,
        "tree": False,
    }
    server.stop()
    for file in find(server.directory, "data/fluss/*/kv-*/index/*-ordered/db/*.sst"):
        file.write_bytes(bytes(file.stat().st_size))
    server.start()
    query = "SELECT id FROM t WHERE customer = 7 ORDER BY moment DESC LIMIT 1"
    assert sql.values(server, query) == [(57,)]
    await_complete(server, "t")
    assert "INDEX RANGE" in index_plan(server, query) and sql.values(server, query) == [(57,)]


def test_malformed_ranges_get_an_error(site):
    def one(first, last):
        return wire.blob(7, wire.blob(1, first) + wire.blob(2, last))

    head, ordered = wire.number(1, 1) + wire.packed(2, [1]), wire.number(6, 1)
    with site.server.client() as client:
        for body, reason in [
            (ordered + one(b"b", b"a"), "range 1 is empty"),
            (ordered + one(b"a", b"b") + one(b"bc", b"d"), "range 2 is empty, or does not follow"),
            (ordered + one(b"", b"") * 32_769, "the limit is 32768"),
            (wire.blob(8, b""), "only an ordered index"),
        ]:
            with pytest.raises(wire.ServerError, match=reason):
                client.call(INDEX_LOOKUP, head + body)

"""What a query reads follows its answer or the changes, not the table. Each answer is compared with that of a plain scan."""

import os
import pathlib
import random
import shutil

import pytest

import cli
import sql
import wire
from counting_relay import CountingRelay
from cut_tables import interfaces, write
from indexed import await_complete
from key_interfaces import connect, listeners
from lake import FORMATS, lake_options, sync
from lake_cache import cache_directory
from query_workers import workers
from server import Server

LAKE = "'table.datalake.enabled' = 'true', 'table.datalake.freshness' = '1h'"
ONE_WORKER = {"strom.sql.max-workers": "1"}


def plain(table):
    """No filter passes through a LIMIT."""
    return f"(SELECT * FROM {table} LIMIT 1000000000)"


def bytes_read(server):
    return sum(int(pathlib.Path(f"/proc/{pid}/io").read_text().split()[1]) for pid in workers(server.process.pid))


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("shop")).with_options(listeners()) as server, CountingRelay(server) as relay:
        server.start()
        write(
            server,
            """
            CREATE TABLE customers (id INT PRIMARY KEY, name VARCHAR, country VARCHAR) DISTRIBUTED BY (id) INTO 3 BUCKETS;
            CREATE TABLE orders (id BIGINT PRIMARY KEY, customer BIGINT, total INT) DISTRIBUTED BY (id) INTO 4 BUCKETS;
            CREATE TABLE countries (code VARCHAR PRIMARY KEY, rank INT);
            INSERT INTO countries SELECT 'c' || range, range FROM range(1500);
            INSERT INTO customers SELECT range, 'n' || range, CASE WHEN range % 7 > 0 THEN 'c' || range % 1600 END
                FROM range(3000);
            INSERT INTO orders SELECT range, CASE range % 50 WHEN 0 THEN NULL WHEN 1 THEN 5000000000 ELSE range * 7 % 3100 END,
                                      range % 100 FROM range(9000);
            CREATE INDEX by_customer ON orders (customer)""",
        )
        await_complete(server, "orders")
        with interfaces(server) as made:
            made.relay = relay
            yield made


THOUSAND = ", ".join(map(str, range(1000)))
JOINS_BY_KEY = [
    "SELECT o.id, c.id::BIGINT FROM {orders} o JOIN {customers} c ON c.id = o.customer WHERE o.id = 77",
    "SELECT o.id, total::BIGINT FROM {customers} c, {orders} o WHERE o.customer = c.id AND c.id = 14",
    "SELECT o.id, coalesce(c.id, -1)::BIGINT FROM {orders} o LEFT JOIN {customers} c ON o.customer = c.id"
    " WHERE o.id IN (1, 50, 77, 442)",
    "SELECT o.id, rank::BIGINT FROM {orders} o JOIN {customers} c ON c.id = o.customer"
    " JOIN {countries} n ON code = country WHERE o.id IN (3, 4, 5)",
    "SELECT c.id::BIGINT, 0::BIGINT FROM {customers} c WHERE c.id IN (SELECT customer FROM {orders} o WHERE o.id IN (2, 3, 51))",
    "SELECT o.id, c.id::BIGINT FROM {orders} o JOIN {customers} c ON c.id = o.customer WHERE o.id = -1",
    f"SELECT count(*), sum(c.id)::BIGINT FROM {{orders}} o JOIN {{customers}} c ON c.id = o.customer WHERE o.id IN ({THOUSAND})",
    "SELECT o.id, a.id FROM {orders} a JOIN {orders} o ON o.customer = a.customer WHERE a.id = 77",
    "SELECT o.id, a.id FROM {orders} o, {orders} a WHERE o.id = a.customer AND a.id = 77",
    "SELECT o.id, a.id FROM {orders} o RIGHT JOIN {orders} a ON o.customer = a.id WHERE a.id IN (14, 5)",
    "SELECT p.id, a.id FROM {orders} a LEFT JOIN {orders} o ON o.id = a.customer JOIN {orders} p ON p.customer = o.id"
    " WHERE a.id = 77",
]
OTHER_JOINS = [
    "SELECT count(*), count(a.id) FROM {orders} o LEFT JOIN {orders} a ON o.id = a.customer AND a.id = 77",
    "SELECT count(*), (SELECT count(*) FROM {orders} b) FROM {orders} o JOIN {orders} a ON o.id = a.customer WHERE a.id = 77",
    "WITH unused AS (SELECT 1 FROM {orders} o JOIN {customers} c ON c.id = o.customer)"
    " SELECT count(*), count(o.id) FROM {customers} c LEFT JOIN {orders} o ON o.customer = c.id AND o.id = 77",
    "SELECT count(*), count(o.id) FROM {customers} c LEFT JOIN {orders} o ON o.customer = c.id AND o.id = 77",
    "SELECT count(*), count(o.id) FROM {customers} c FULL JOIN {orders} o ON o.customer = c.id AND o.id IN (77, 78)",
    "SELECT count(*), 0::BIGINT FROM {customers} c WHERE c.id NOT IN (SELECT customer FROM {orders} o WHERE o.id = 77)",
    "SELECT count(*), 0::BIGINT FROM {orders} o JOIN {customers} c ON c.id = o.customer OR c.id = 5 WHERE o.id = 77",
    "SELECT count(*), (SELECT count(*) FROM {customers} d) FROM {orders} o JOIN {customers} c ON c.id = o.customer"
    " WHERE o.id = 77",
    "WITH orders AS (SELECT 9 AS customer) SELECT count(*), min(c.id)::BIGINT FROM orders o"
    " JOIN {customers} c ON c.id = o.customer",
    "SELECT count(*), 0::BIGINT FROM {orders} o (id, total, customer) JOIN {customers} c ON c.id = o.customer WHERE o.id = 77",
]


@pytest.mark.parametrize("name", ["shell", "v2", "flight", "port"])
def test_a_join_by_key_or_index_scans_nothing(shop, name):
    run, tables = getattr(shop, name), ["orders", "customers", "countries"]
    for query in JOINS_BY_KEY + OTHER_JOINS:
        expected = shop.port(query.format(**{table: plain(table) for table in tables}))
        assert not isinstance(expected, str), expected
        shop.relay.take()
        assert sorted(run(query.format(**{table: table for table in tables}))) == sorted(expected), query
        assert query in OTHER_JOINS or not shop.relay.take()[wire.SCAN_KV], query


def test_two_equal_joins_keep_their_own_filters(shop):
    write(
        shop.target,
        """
        CREATE TABLE staff (id INT PRIMARY KEY, team INT);
        CREATE TABLE teams (id INT PRIMARY KEY, floor INT);
        CREATE TABLE pairs (id INT PRIMARY KEY, x INT, y INT);
        INSERT INTO staff SELECT range, range % 20 FROM range(1000);
        INSERT INTO teams SELECT range, range + 100 FROM range(20);
        INSERT INTO pairs VALUES (1, 1, 2)""",
    )
    query = """SELECT ta.floor::BIGINT, tb.floor::BIGINT FROM pairs p
               LEFT JOIN (staff a JOIN teams ta ON a.team = ta.id) ON a.id = p.x
               LEFT JOIN (staff b JOIN teams tb ON b.team = tb.id) ON b.id = p.y"""
    assert shop.shell(query) == shop.port(query) == [(101, 102)]


@pytest.mark.parametrize("name", ["shell", "v1", "v2", "flight", "port"])
def test_a_count_reads_no_row(shop, name):
    for query in [
        "SELECT count(*) FROM orders",
        "select COUNT(1) as n from fluss.orders o",
        "SELECT (SELECT count(*) FROM orders) + 0",
    ]:
        shop.relay.take()
        assert getattr(shop, name)(query) == [(9000,)]
        assert not shop.relay.take()[wire.SCAN_KV], query
    for query, rows in {
        "count(*) FILTER (WHERE false) FROM orders": [(0,)],
        "count(*) FROM orders HAVING count(*) > 1": [(9000,)],
        "count(*) FROM orders LIMIT 0": [],
        "count(*) * 2 FROM orders": [(18000,)],
    }.items():
        assert getattr(shop, name)(f"SELECT {query}") == rows, query
    assert getattr(shop, name)("SELECT count(*), count(customer), sum(id)::BIGINT FROM orders WHERE total < 2") == [
        (180, 90, 801090)
    ]


@pytest.mark.parametrize(
    ("lake_format", "options"),
    [
        ("iceberg", ""),
        ("paimon", ""),
        pytest.param("iceberg", ", 'iceberg.format-version' = '3'", marks=pytest.mark.full),
        pytest.param("iceberg", ", 'table.changelog.image' = 'WAL'", marks=pytest.mark.full),
        pytest.param("paimon", ", 'paimon.deletion-vectors.enabled' = 'true'", marks=pytest.mark.full),
    ],
)
def test_results_equal_a_model_with_the_index_in_any_state(make_server, tmp_path, lake_format, options):
    server = make_server(listeners() | ONE_WORKER | lake_options(lake_format, tmp_path / "lake")).start()
    cli.strom(  # Some of the options get a warning.
        server,
        "sql",
        "--write",
        f"CREATE TABLE t (k VARCHAR PRIMARY KEY, a BIGINT, b BIGINT) DISTRIBUTED BY (k) INTO 2 BUCKETS WITH ({LAKE}{options})",
    )
    rng, model, indexed = random.Random(os.environ.get("STROM_SEED", "1")), {}, False
    with connect(server) as port:
        for step in range(14):
            keys = {f"key {rng.randrange(1500)}" for _ in range(1500 if step == 0 else 60)}
            deleted = rng.sample(sorted(model), 10) if model else ["none"]
            model |= {key: (step, rng.randrange(1000)) for key in keys}
            values = ", ".join(str((key, *model[key])) for key in keys)
            write(server, f"INSERT INTO t VALUES {values}; DELETE FROM t WHERE k IN ({str(deleted)[1:-1]})")
            model = {key: row for key, row in model.items() if key not in deleted}
            if step % 3 == 0:
                sync(server, "t")
            segments = list(cache_directory().glob("keys/*/*.keys"))
            indexed |= bool(segments)
            if step in (5, 10):
                shutil.rmtree(cache_directory())
            elif step in (4, 7, 8):
                for segment in segments:
                    segment.write_bytes(bytes(byte ^ (at % 1024 == 20) for at, byte in enumerate(segment.read_bytes())))
            rows = sorted((key, *row) for key, row in model.items())
            totals = [(len(rows), sum(row[1] for row in rows))]
            assert port.execute("SELECT count(*), sum(a) FROM t").fetchall() == totals, step
            assert sorted(port.execute("SELECT * FROM t").fetchall()) == rows, step
            assert port.execute("SELECT count(*) FROM t").fetchall() == [(len(rows),)], step
            assert port.execute("SELECT count(*) FROM t WHERE a = 0").fetchall() == [(sum(row[1] == 0 for row in rows),)], step
            assert sorted(sql.values(server, "FROM t")) == rows, step
    assert indexed


@pytest.mark.parametrize("lake_format", FORMATS)
def test_a_repeated_statement_reads_no_key_and_only_new_records(make_server, tmp_path, lake_format):
    server = make_server(listeners() | ONE_WORKER | lake_options(lake_format, tmp_path / "lake"))
    rows = 100_000  # Their keys take 16 bytes each, however they are compressed.
    with CountingRelay(server) as relay, connect(server.start()) as port:
        update = "INSERT INTO t SELECT md5(range::VARCHAR), {} FROM range({}, {})"
        write(server, f"CREATE TABLE t (k VARCHAR PRIMARY KEY, n INT) WITH ({LAKE}); {update.format(0, 0, rows)}")
        sync(server, "t")
        write(server, update.format(1, 0, 5000))
        sync(server, "t")
        write(server, update.format(2, 0, 3000))
        with port.transaction():
            port.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
            assert port.execute("SELECT sum(n) FROM t").fetchall() == [(8000,)]
            relay.take()
            before = bytes_read(server)
            assert port.execute("SELECT sum(n) FROM t").fetchall() == [(8000,)]
            assert bytes_read(server) - before < rows * 4 and not relay.take()[wire.FETCH_LOG]

            write(server, update.format(3, 2990, 3010))
            before, relay.bytes = bytes_read(server), 0
            with connect(server) as other:
                assert other.execute("SELECT sum(n) FROM t").fetchall() == [(8030,)]
            assert bytes_read(server) - before < rows * 4 and relay.bytes < 3000 * 16
            assert port.execute("SELECT sum(n) FROM t").fetchall() == [(8000,)]

        def fetches_of_the_shell(statements):
            relay.take()
            assert cli.strom(server, "sql", "SELECT sum(n) FROM t;" * statements).count("8030") == statements
            return relay.take()[wire.FETCH_LOG]

        assert fetches_of_the_shell(10) <= fetches_of_the_shell(1) + 2


OTHER_ORDERS = [
    "SELECT n % 7 AS seen, n FROM {} t ORDER BY seen, n LIMIT 3",
    "SELECT count(*) OVER () FROM {} t ORDER BY seen LIMIT 1",
    "SELECT unnest(struct_pack(a := 0, b := -n)), seen FROM {} t ORDER BY 2 LIMIT 2",
    "SELECT seen AS n, N AS m, t.N FROM {} t ORDER BY n DESC LIMIT 2",
]


def test_a_join_by_key_scans_no_tiered_partition(make_server, tmp_path):
    server = make_server(listeners() | ONE_WORKER | lake_options("iceberg", tmp_path / "lake")).start()
    write(
        server,
        f"""CREATE TABLE t (k VARCHAR, p INT, n INT, PRIMARY KEY (k, p)) PARTITIONED BY (p) WITH ({LAKE});
                      CREATE TABLE picks (id INT PRIMARY KEY, k VARCHAR, p INT); INSERT INTO picks VALUES (1, md5('7'), 1);
                      INSERT INTO t SELECT md5(range::VARCHAR), range % 2, range FROM range(100000)""",
    )
    sync(server, "t")
    with connect(server) as port:
        for _ in range(2):
            before = bytes_read(server)
            assert port.execute("SELECT n FROM picks c JOIN t ON t.k = c.k AND t.p = c.p WHERE id = 1").fetchall() == [(7,)]
        assert bytes_read(server) - before < 100_000


@pytest.mark.parametrize(
    ("key", "value", "is_sorted"), [("VARCHAR", "md5(range::VARCHAR)", True), ("BIGINT", "hash(range) % 9999", False)]
)
def test_a_copy_in_key_order_is_sorted_by_time_if_its_key_is_text(make_server, tmp_path, key, value, is_sorted):
    server = make_server(lake_options("iceberg", tmp_path / "lake")).start()
    write(
        server,
        f"""CREATE TABLE t (k {key} PRIMARY KEY, seen TIMESTAMP) WITH ({LAKE});
                      INSERT INTO t SELECT DISTINCT ON (1) {value}, TIMESTAMP '2020-01-01' + to_seconds(range)
                          FROM range(500) ORDER BY 1""",
    )
    sync(server, "t")
    assert ("sorting data files by time" in server.text()) == is_sorted


def test_the_newest_rows_need_only_the_last_row_groups(make_server, tmp_path):
    server = make_server(listeners() | ONE_WORKER | lake_options("iceberg", tmp_path / "lake")).start()
    write(
        server,
        f"""CREATE TABLE t (k VARCHAR PRIMARY KEY, born DATE, seen TIMESTAMP, n INT)
                      WITH ({LAKE}, 'iceberg.write.target-file-size-bytes' = '200000',
                          'table.datalake.auto-compaction' = 'false')""",
    )
    fill = """INSERT INTO t SELECT md5(range::VARCHAR), DATE '1950-01-01' + (hash(range) % 9000)::INT,
              TIMESTAMP '2020-01-01' + to_seconds(range), range FROM range({}, {})"""
    for first in range(0, 120_000, 10_000):
        write(server, fill.format(first, first + 10_000))
        sync(server, "t")
    assert "sorting data files by time table=fluss.t column=seen" in server.text()
    write(
        server,
        "DELETE FROM t WHERE n > 119990; UPDATE t SET seen = '2030-01-01' WHERE n = 5; UPDATE t SET seen = NULL WHERE n = 6",
    )
    orders = ["seen DESC", "seen", "seen DESC NULLS LAST", "seen NULLS FIRST", "2 DESC"]
    with connect(server) as port:
        for order in orders:
            for rest in ["LIMIT 20", "LIMIT 5 OFFSET 25000"]:
                for condition in ["true", "n % 9000 = 1", "n < 0", "seen < '2020-01-01 20:00'"]:
                    query = f"SELECT n, seen FROM {{}} t WHERE {condition} ORDER BY {order} {rest}"
                    assert port.execute(query.format("t")).fetchall() == port.execute(query.format(plain("t"))).fetchall(), query
        for query in OTHER_ORDERS:
            assert sql.values(server, query.format("t")) == sql.values(server, query.format(plain("t"))), query
        once = "WITH d AS (INSERT INTO log VALUES (1) RETURNING n) SELECT n FROM t WHERE n < 0 ORDER BY seen LIMIT 20"
        assert sql.values(server, f"CREATE TEMP TABLE log (n INT); {once}; SELECT count(*) FROM log") == [(1,)]
        costs = []
        for table in ("t", plain("t")):
            before = bytes_read(server)
            assert [row[3] for row in port.execute(f"SELECT * FROM {table} t ORDER BY seen DESC LIMIT 3")] == [6, 5, 119990]
            costs.append(bytes_read(server) - before)
        assert costs[0] * 2 < costs[1], costs

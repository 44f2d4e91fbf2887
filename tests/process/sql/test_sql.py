"""`strom sql` and its sandbox, on tables without a lake."""

import json
import random
import select
import socket

import pytest

import cli
import sql
from rows import Table
from server import Server

TYPES = {
    "BOOLEAN": True, "TINYINT": -128, "SMALLINT": 7, "INT": -5, "BIGINT": 2**63 - 1, "FLOAT": 2.5, "DOUBLE": "NaN",
    "DECIMAL(10, 2)": "-12.30", "DECIMAL(38, 0)": "9" * 38, "CHAR(2)": "ab", "STRING": "Zoë, a string longer than twelve bytes",
    "BINARY(2)": "00ff", "BYTES": "0a", "DATE": "1969-12-31", "TIME": "13:45:07", "TIME(3)": "13:45:07.123",
    "TIMESTAMP(0)": "2024-02-29 13:45:07", "TIMESTAMP(3)": "1960-02-29 13:45:07.123",
    "TIMESTAMP(9)": "2024-02-29 13:45:07.123456789", "TIMESTAMP_LTZ(3)": "2024-02-29 13:45:07.123Z",
    "TIMESTAMP_LTZ(6)": "2024-02-29 13:45:07.123456Z", "ARRAY<INT>": [1, None], "MAP<STRING, ARRAY<DATE>>": {"k": ["2024-02-29"]},
    "ROW<x INT, y STRING>": {"x": 1, "y": None},
}


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("sql")) as server:
        server.start()
        cli.strom(server, "database", "create", "sales")
        sql.create(server, "Users", ["id BIGINT", "name STRING"], "--primary-key", "id", "--buckets", "3")
        sql.create(server, "sales.orders", ["id INT", "buyer BIGINT", "amount INT"], "--buckets", "2")
        cli.write(server, "upsert", "Users", [{"id": 1, "name": "Ada"}, {"id": 2, "name": "Bo"}, {"id": 3, "name": None}])
        cli.write(server, "append", "sales.orders", [{"id": i, "buyer": i % 2 + 1, "amount": i} for i in range(5000)])
        yield server


def test_a_join_across_databases(shop):
    text = """SELECT users.name, sum(amount) AS total FROM users JOIN SALES.orders o ON o.buyer = users.id
              GROUP BY ALL ORDER BY ALL"""
    assert sql.rows(shop, text) == [{"name": "Ada", "total": 6247500}, {"name": "Bo", "total": 6250000}]
    assert sql.values(shop, "--database", "sales", "SELECT count(*) FROM orders") == [(5000,)]
    assert cli.strom(shop, "sql", "FROM Users WHERE id > 1 ORDER BY id") == "id  name\n--  ----\n 2  Bo\n 3  NULL\n"


@pytest.mark.parametrize("keyed", [False, True])
def test_every_type_is_printed_as_by_scan(shop, keyed):
    table = f"types{keyed:d}"
    sql.create(shop, table, ["id INT", *(f"c{i} {kind}" for i, kind in enumerate(TYPES))], *["--primary-key", "id"] * keyed)
    full = {"id": 1, **{f"c{i}": value for i, value in enumerate(TYPES.values())}}
    written = [full, {**dict.fromkeys(full), "id": 2}]
    cli.write(shop, "upsert" if keyed else "append", table, written)
    assert sql.rows(shop, f"FROM {table} ORDER BY id; FROM {table} WHERE id = 1") == [*written, full]
    as_csv = cli.strom(shop, "scan", table, "--output", "csv")
    assert cli.strom(shop, "sql", f"FROM {table} ORDER BY id", "--output", "csv") == as_csv
    assert cli.scan(shop, table, "--columns", ",".join([*full, "__bucket"])) == [{**row, "__bucket": 0} for row in written]


def test_types_that_tables_do_not_have(shop):
    text = """SELECT 170141183460469231731687303715884105727::HUGEINT // 10, 18446744073709551615::UBIGINT, 200::UTINYINT,
              INTERVAL '14 months 1 day 90 minutes', TIME '01:02:03.000004', 'b'::ENUM('a', 'b'), [1, 2]::INT[2],
              '00000000-0000-0000-0000-000000000001'::UUID, NULL, 1 AS twice, 2 AS twice"""
    assert sql.values(shop, text) == [((2**127 - 1) // 10, 2**64 - 1, 200, "14 months 1 day 01:30:00", "01:02:03.000004", "b",
                                       [1, 2], "00000000-0000-0000-0000-000000000001", None, 1, 2)]
    infinite = "SELECT 'infinity'::DATE, '-infinity'::TIMESTAMP, ['infinity'::TIMESTAMPTZ]"
    assert sql.values(shop, infinite) == [("infinity", "-infinity", ["infinity"])]


def test_a_type_that_arrow_lacks_is_refused(shop):
    for query in ("SELECT '1'::BIT", "SELECT [1::BIGNUM]"):
        assert "cast it to VARCHAR" in cli.failure(shop, "sql", query)
    assert sql.values(shop, "SELECT '101'::BIT::VARCHAR") == [("101",)]


def test_a_table_is_aligned_across_result_batches(shop):
    lines = cli.strom(shop, "sql", "SELECT 'a' AS c, 'x' AS d UNION ALL SELECT 'a long value', 'x'").splitlines()
    columns = [line.index("x") for line in lines if "x" in line]
    assert columns == [columns[0]] * 2


def test_pruning_never_changes_a_result(shop):
    """Random filters give the same rows on the table as on DuckDB's copy of it."""
    domains = {"day": ["DATE '2024-02-28'", "DATE '2024-02-29'", "DATE '2024-03-01'"], "zone": ["-1", "9", "10"],
               "name": ["'a'", "'ü'", "'longer than four'", "'absent'"], "id": ["0", "1", "300", "70000", "1.5", "NULL"],
               "ratio": ["0.0", "0.5", "'NaN'::DOUBLE"]}
    generator = random.Random(38)
    sql.create(shop, "pruned", ["day DATE", "zone INT", "name STRING", "id BIGINT", "ratio DOUBLE"], "--primary-key",
               "day,zone,name,id", "--partition-by", "day,zone", "--bucket-by", "name", "--buckets", "3")
    cli.write(shop, "upsert", "pruned", [
        {"day": day, "zone": zone, "name": name, "id": key, "ratio": generator.choice([-0.0, 0.5, "NaN", None])}
        for day in ("2024-02-28", "2024-02-29") for zone in (9, 10) for name in ("a", "ü", "longer than four")
        for key in (0, 1, 300, 70000)])

    def test(column, operator=None):
        first, second = generator.choices(domains[column], k=2)
        operator = operator or generator.choice(["=", "<", "<=", ">", ">=", "<>", "IN", "NOT IN", "BETWEEN"])
        if operator.endswith("IN"):
            return f"{column} {operator} ({first}, {second})"
        if operator == "BETWEEN":
            return f"{column} BETWEEN {first} AND {second}"
        return generator.choice([f"{column} {operator} {first}", f"{first} {operator} {column}"])

    def condition(depth):
        if depth == 0 or generator.random() < 0.2:
            return test(generator.choice(list(domains)))
        if generator.random() < 0.3:
            return " AND ".join(test(column, generator.choice(["=", "IN"])) for column in ("day", "zone", "name", "id"))
        negation, operator = generator.choice(["", "", "NOT"]), generator.choice(["AND", "OR"])
        return f"{negation} ({condition(depth - 1)} {operator} {condition(depth - 1)})"

    conditions = [condition(2) for _ in range(80)]
    checks = [f"SELECT count(*), sum(hash(t)) FROM {table} t WHERE {where}"
              for where in conditions for table in ("pruned", "twin")]
    results = sql.values(shop, ";".join(["CREATE TEMP TABLE twin AS FROM pruned", *checks]))[-len(checks):]
    assert dict(zip(conditions, results[::2], strict=True)) == dict(zip(conditions, results[1::2], strict=True))
    assert sum(0 < count < 48 for count, _ in results[::2]) > 30


@pytest.mark.parametrize("inlining", ["", "NOT MATERIALIZED"])
def test_each_use_of_a_shared_subquery_has_its_own_filter(shop, inlining):
    text = f"""WITH u AS {inlining} (FROM Users)
               SELECT (SELECT name FROM u WHERE id = 1), (SELECT name FROM u WHERE id = 2), (SELECT count(*) FROM u)"""
    assert sql.values(shop, text) == [("Ada", "Bo", 3)]


def test_a_lookup_finds_a_key_in_any_bucket(make_server):
    server = make_server({"kv.scanner.max-per-server": "1"}).start()
    with server.client() as client:
        table = Table(client, "fluss.t", {"k": "INTEGER", "v": "STRING"}, key=["k"], buckets=3)
        for bucket in range(3):
            table.put([(300, f"in {bucket}"), (bucket, "small")], bucket)
        table.open_scan()  # the server's only scanner, so no query can scan
        assert sql.values(server, "SELECT v FROM t WHERE k = 300 ORDER BY v") == [("in 0",), ("in 1",), ("in 2",)]
        assert sql.values(server, "SELECT k FROM t WHERE k IN (0, 1, 2, 2, 5) ORDER BY k") == [(0,), (1,), (2,)]


def test_a_bucket_key_prunes_only_where_all_clients_hash_alike(shop):
    with shop.client() as client:
        table = Table(client, "fluss.hashed", {"k": "INTEGER", "n": "INTEGER"}, key=["k", "n"], buckets=3, bucket_key=["k"])
        for bucket in range(3):
            table.put([(5, bucket), (300, bucket)], bucket)  # only 300 has a byte above 127
    assert sql.values(shop, "SELECT count(*) FROM hashed WHERE k = 300; SELECT count(*) FROM hashed WHERE k = 5") == [(3,), (1,)]


def test_scripts_catalog_statements_and_errors(shop, tmp_path):
    script = "-- a comment; with a semicolon\nshow databases;\nSHOW TABLES FROM sales; SELECT ';' AS a"
    assert cli.strom(shop, "sql", "--output", "csv", stdin=script) == "name\nfluss\nsales\nname\norders\na\n;\n"
    assert ("sales", "orders") in sql.values(shop, "SHOW ALL TABLES")
    assert [row[:2] for row in sql.values(shop, "DESCRIBE Users")] == [("id", "BIGINT"), ("name", "VARCHAR")]
    assert "strom_scan" in cli.strom(shop, "sql", "EXPLAIN FROM Users").lower().replace(" ", "_")
    (tmp_path / "local.csv").write_text("id\n2\n")
    assert sql.values(shop, f"SELECT name FROM Users JOIN '{tmp_path}/local.csv' USING (id)") == [("Bo",)]
    assert "table fluss.nope does not exist" in cli.failure(shop, "sql", "FROM nope")
    assert "table nope.t does not exist" in cli.failure(shop, "sql", "FROM nope.t")
    assert "use strom sql --write" in cli.failure(shop, "sql", "INSERT INTO Users VALUES (4, 'x')")
    assert "Parser Error" in cli.failure(shop, "sql", "SELECT FROM WHERE")


def test_the_sandbox_returns_typed_and_limited_rows(shop):
    response = sql.sandboxed(shop, "FROM Users ORDER BY id DESC;", row_limit=2)
    assert response["columns"] == [{"name": "id", "type": "BIGINT"}, {"name": "name", "type": "VARCHAR"}]
    assert (response["rows"], response["truncated"]) == ([["3", None], ["2", "Bo"]], True)
    assert sql.sandboxed(shop, "FROM Users", row_limit=3)["truncated"] is False
    wide = sql.sandboxed(shop, "SELECT repeat('x', 6_000_000) FROM range(3)")
    assert (len(wide["rows"]), wide["truncated"]) == (2, True)
    assert sql.sandboxed(shop, "PIVOT (FROM Users WHERE id < 3) ON name USING sum(id)")["rows"] == [["1", "2"]]
    assert "from 0 to" in sql.sandboxed(shop, "SELECT 1", row_limit=-1)["error"]["message"]


def test_the_sandbox_allows_only_queries_without_files_or_network(shop, tmp_path):
    settings = "SELECT current_setting('autoinstall_known_extensions'), current_setting('enable_external_access')"
    assert sql.sandboxed(shop, settings)["rows"] == [["false", "false"]]
    secret = tmp_path / "secret.csv"
    secret.write_text("a\nclassified\n")
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        for text in [f"FROM '{secret}'", f"FROM read_text('{secret}')", f"FROM glob('{tmp_path}/*')", f"FROM read_csv('{url}/a')",
                     f"COPY Users TO '{tmp_path}/out.csv'", f"EXPLAIN ANALYZE COPY Users TO '{tmp_path}/out.csv'",
                     f"ATTACH '{tmp_path}/out.db'", "SET memory_limit = '1TB'", "CREATE TABLE t (a INT)", "SELECT 1; SELECT 2",
                     "", "SELECT 1\0"]:
            response = sql.sandboxed(shop, text)
            assert response["error"]["kind"] == "invalid", text
            assert "classified" not in json.dumps(response)
        assert select.select([listener], [], [], 0)[0] == []
    assert list(tmp_path.iterdir()) == [secret]


def test_the_sandbox_explains_queries_with_options_and_nothing_else(shop):
    for text in [
        "EXPLAIN (ANALYZE) FROM Users",
        "explain /* ( */ (format json, analyze) (SELECT (1));",
        "EXPLAIN ANALYSE SELECT 1",
        "EXPLAIN ((SELECT 1)) UNION (SELECT ')')",
        "EXPLAIN ANALYZE (SELECT 1)",
    ]:
        response = sql.sandboxed(shop, text)
        assert response.get("rows"), (text, response)
    for text in ["EXPLAIN (ANALYZE) CREATE TABLE t AS SELECT 1", "EXPLAIN (FORMAT JSON, ANALYZE) SET threads = 1"]:
        assert "only queries are allowed" in sql.sandboxed(shop, text)["error"]["message"]
    assert "EXPLAIN (ANALYZE) SELECT FROM WHERE" in sql.sandboxed(shop, "EXPLAIN (ANALYZE) SELECT FROM WHERE")["error"]["message"]


def test_the_sandbox_enforces_its_limits(shop):
    assert sql.sandboxed(shop, sql.ENDLESS, time_limit_ms=300)["error"]["kind"] == "timeout"
    counted = "SELECT count(DISTINCT range::VARCHAR) FROM range(1_000_000_000)"
    uncounted = "SELECT length(repeat(range::VARCHAR, 1_000_000_000)) FROM range(10, 11)"
    for text in (counted, uncounted):
        assert sql.sandboxed(shop, text, memory_limit_bytes=32 << 20, time_limit_ms=100_000)["error"]["kind"] == "memory"
    assert sql.sandboxed(shop, "SELECT count(*) FROM Users")["rows"] == [["3"]]

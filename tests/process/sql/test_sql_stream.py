"""The stream in SQL: metadata columns, "t$changelog", "t$lake", and the syntax of AT."""

import random
import time

import pytest

import cli
import sql
from harness import poll
from lake import create_lake_table, lake_options, sync
from server import Server


@pytest.fixture(scope="module")
def streams(tmp_path_factory):
    directory = tmp_path_factory.mktemp("stream")
    with Server(directory).with_options(lake_options("paimon", directory / "warehouse")) as server:
        server.start()
        for table, column, keys in (("a", "x", [5, 3, 3, 1, 0]), ("b", "y", [1, 3, 8, 0])):
            sql.create(server, table, ["id INT", f"{column} INT"], "--buckets", "1")
            cli.write(server, "append", table, [{"id": key, column: 10 * key + i} for i, key in enumerate(keys)])
        yield server


def script(server, *statements):
    return [tuple(row.values()) for row in sql.rows(server, ";".join(statements)) if list(row) != ["Count"]]


def write_in_its_own_millisecond(server, command, table, rows):
    """Returns a time that is after this write and before any later one."""
    cli.write(server, command, table, rows)
    written = time.time_ns() // 1_000_000
    poll(lambda: time.time_ns() // 1_000_000 > written, "the clock stands still")
    return written


def random_query(generator):
    """Returns a query of the tables a and b that names __offset."""
    pick = generator.choice
    source, left, right = pick([
        ("a", "a", None), ("a AS l", "l", None), ("l: a", "l", None), ('"A" "l m"', '"l m"', None), ("a data", "data", None),
        ("a JOIN b USING (id)", "a", "b"), ("a l FULL JOIN b r ON l.id IN [r.id, 5]", "l", "r"), ("a, b", "a", "b"),
        ("(a JOIN b ON a.id IS NOT DISTINCT FROM b.id)", "a", "b"), ("a JOIN a r ON a.__offset < r.__offset", "a", "r"),
        ("a SEMI JOIN b ON a.id = b.__offset", "a", None), ("a, range(2) r(n)", "a", None), ("a l(id, z)", "l", None),
        ("a JOIN (SELECT * FROM b WHERE __offset > 0) s USING (id)", "a", None),
        ("a, LATERAL (SELECT a.__offset + 1) s", "a", None)])
    column = f"{pick([left, right])}.__offset" if right else pick(["__offset", "__OFFSET", '"__offset"', f"{left}.__offset"])
    stars = ["*", f"{left}.*", "COLUMNS(*)", "COLUMNS(*) * 2", "* EXCLUDE (id)", "* EXCLUDE id", "* EXCEPT (id)", "* LIKE '%'",
             "COLUMNS(* EXCLUDE id)", "COLUMNS('[a-z]')", "COLUMNS(lambda c: c <> 'id')", "greatest(*COLUMNS(*))",
             f"{column} * 2", "count(*) OVER ()", f"{left}.* REPLACE ({column} AS id)",
             f"(SELECT count(*) FROM range(9) WHERE range < {column})"]
    items = ", ".join(generator.sample(stars, pick([1, 2])))
    where = pick([f"{column} > 0", f"{column} <> 2 /* FROM b */", f"{column} IN (SELECT __offset FROM b)",
                  f"EXISTS (FROM b i WHERE i.__offset = {left}.__offset)", f"extract(day FROM DATE '2024-01-03') > {column}"])
    query = pick([f"SELECT {items} FROM {source} WHERE {where}", f"FROM {source} WHERE {where}",
                  f"FROM {source} SELECT DISTINCT {items} WHERE {where}", f"SELECT {column} AS o, {items} FROM {source}",
                  f"SELECT DISTINCT ON ({column}, COLUMNS(*)) * FROM {source}"])
    return pick([query, f"SELECT * FROM ({query})", f"WITH b AS ({query}) FROM b", f"{query} UNION ALL {query}"])


def test_a_metadata_column_is_hidden_as_duckdb_hides_rowid(streams):
    """In a table with one bucket, the offset equals the rowid of DuckDB's copy."""
    generator = random.Random(61)
    queries = [random_query(generator) for _ in range(150)]

    def results(*statements):
        grouped = [[]]
        for row in script(streams, *(f"{statement}; SELECT 'end'" for statement in statements)):
            if row == ("end",):
                grouped.append([])
            else:
                grouped[-1].append(row)
        return [sorted(rows, key=str) for rows in grouped[:-1]]

    copy = ";".join(f"CREATE TEMP TABLE {table} AS FROM fluss.{table} ORDER BY __offset" for table in "ab")
    twins = [query.replace("__offset", "rowid").replace("__OFFSET", "rowid") for query in queries]
    expected = dict(zip(queries, results(copy, *twins)[1:], strict=True))
    assert dict(zip(queries, results(*queries), strict=True)) == expected
    assert sum(map(bool, expected.values())) > 100


def test_metadata_columns_are_those_of_scan(streams):
    sql.create(streams, "spread", ["id INT"], "--buckets", "3", "--bucket-by", "id")
    cli.write(streams, "append", "spread", [{"id": key} for key in range(20)])
    scanned = sorted(cli.scan(streams, "spread", "--metadata"), key=lambda row: row["id"])
    selected = sql.rows(streams, "SELECT *, __bucket, __offset, __timestamp::TIMESTAMP(3) AS at FROM spread ORDER BY id")
    assert [(row["id"], row["__bucket"], row["__offset"], row["at"] + "Z") for row in selected] == [
        (row["id"], row["__bucket"], row["__offset"], row["__timestamp"]) for row in scanned]
    recent = "SELECT count(*) FROM spread WHERE __timestamp > now() - INTERVAL 1 HOUR"
    assert sql.sandboxed(streams, recent)["rows"] == [["20"]]


def test_metadata_columns_in_other_constructs(streams, tmp_path):
    assert script(streams, "SELECT * FROM (SELECT __offset, * FROM b) WHERE __offset = 2") == [(2, 8, 82)]
    assert script(streams, "SELECT * EXCLUDE (__offset) FROM b WHERE id = 8") == [(8, 82)]
    assert script(streams, "SELECT * FROM a JOIN b USING (__offset) WHERE x = 50") == [(5, 50, 1, 10)]
    assert script(streams, "CREATE TEMP VIEW v AS FROM b WHERE __offset = 2", "FROM v") == [(8, 82)]
    assert script(streams, "FROM b PIVOT (sum(y) FOR __offset IN (2)) WHERE id = 8") == [(8, 82)]
    assert script(streams, "PIVOT b ON __bucket USING max(y) GROUP BY id ORDER BY id DESC LIMIT 1") == [(8, 82)]
    assert script(streams, "WITH a AS (SELECT 7 AS __offset) SELECT *, __offset FROM a") == [(7, 7)]
    (tmp_path / "dump.csv").write_text("id,__offset\n8,77\n")
    assert script(streams, f"SELECT __offset, y FROM b JOIN '{tmp_path}/dump.csv' USING (id)") == [(77, 82)]
    assert "Ambiguous" in cli.failure(streams, "sql", "SELECT __offset FROM a, b")
    assert "NATURAL JOIN" in cli.failure(streams, "sql", "SELECT a.__offset FROM a NATURAL JOIN b")
    assert "computed COLUMNS" in cli.failure(streams, "sql", "SELECT COLUMNS('.' || '*') FROM b WHERE __offset = 2")
    assert script(streams, "SELECT COLUMNS(['y']) FROM b WHERE __offset = 2") == [(82,)]
    assert script(streams, "SELECT COLUMNS('.' || '*') FROM (FROM b WHERE __offset = 2)") == [(8, 82)]


def test_a_condition_on_the_timestamp_keeps_every_matching_row(streams):
    create_lake_table(streams, "timed", ["id INT"], "--buckets", "2")
    for key in range(4):
        write_in_its_own_millisecond(streams, "append", "timed", [{"id": key}])
        if key == 1:
            sync(streams, "timed")
    times = [micros for micros, in script(streams, "SELECT epoch_us(__timestamp) FROM timed ORDER BY id")]
    generator = random.Random(4)

    def condition(depth):
        if depth > 0:
            operator = generator.choice(["AND", "OR", "AND NOT"])
            return f"({condition(depth - 1)} {operator} {condition(generator.randrange(depth))})"
        bound = generator.choice(times) + generator.choice([0, 0, -1, 1, -1000, 1000])
        comparison = f"__timestamp {generator.choice(['<', '<=', '=', '>=', '>', '<>'])} make_timestamptz({bound})"
        return generator.choice([comparison] * 4 + ["id > 1"])

    checks = [f"SELECT list(id ORDER BY id) FROM {table} WHERE {where}"
              for where in [condition(generator.randrange(3)) for _ in range(40)] for table in ("timed", "twin")]
    results = script(streams, "CREATE TEMP TABLE twin AS SELECT id, __timestamp FROM timed", *checks)
    assert dict(zip(checks[::2], results[::2], strict=True)) == dict(zip(checks[::2], results[1::2], strict=True))
    assert len(set(map(str, results))) > 5


def test_the_changelog_has_flinks_columns(streams):
    sql.create(streams, "users", ["id INT", "name STRING"], "--primary-key", "id", "--buckets", "1")
    for command, row in [("upsert", {"id": 1, "name": "Ada"}), ("upsert", {"id": 1, "name": "Bo"}), ("delete", {"id": 1})]:
        cli.write(streams, command, "users", [row])
    changes = [("insert", 0, 1, "Ada"), ("update_before", 1, 1, "Ada"), ("update_after", 2, 1, "Bo"), ("delete", 3, 1, "Bo")]
    read = 'SELECT * EXCLUDE _commit_timestamp FROM "users$changelog"'
    assert script(streams, f"{read} WHERE id = 1 ORDER BY _log_offset") == changes
    assert script(streams, f"{read} WHERE name = 'Bo' AND _change_type <> 'delete'") == [changes[2]]
    assert script(streams, f"{read} WHERE __offset = _log_offset AND __timestamp = _commit_timestamp ORDER BY 2") == changes
    assert [row[:4] for row in script(streams, "DESCRIBE fluss.users$changelog")] == [
        ("_change_type", "VARCHAR", "NO", None), ("_log_offset", "BIGINT", "NO", None),
        ("_commit_timestamp", "TIMESTAMP WITH TIME ZONE", "NO", None), ("id", "INTEGER", "NO", None),
        ("name", "VARCHAR", "YES", None)]
    assert script(streams, "SELECT _change_type, _log_offset FROM b$changelog WHERE id = 8") == [("insert", 2)]
    assert "table fluss.nope does not exist" in cli.failure(streams, "sql", 'FROM "nope$changelog"')


def test_the_lake_and_two_times_of_one_table(streams):
    create_lake_table(streams, "prices", ["id INT", "price INT"], "--primary-key", "id", "--buckets", "1")
    first = write_in_its_own_millisecond(streams, "upsert", "prices", [{"id": 1, "price": 10}])
    sync(streams, "prices")
    second = write_in_its_own_millisecond(streams, "upsert", "prices", [{"id": 1, "price": 20}])
    cli.write(streams, "upsert", "prices", [{"id": 1, "price": 30}])
    [tiered] = sql.rows(streams, 'FROM "prices$lake"')
    assert (list(tiered), tiered["price"]) == (["id", "price", "__bucket", "__offset", "__timestamp"], 10)
    both = f"""SELECT old.p, new.price, prices.price FROM prices old(id, p) AT (TIMESTAMP => epoch_ms({first}))
               JOIN new: fluss.prices at(timestamp=>epoch_ms({first}) + INTERVAL {second - first} MILLISECOND) USING (id)
               JOIN prices USING (id)"""
    assert script(streams, both) == [(10, 20, 30)]
    assert sql.sandboxed(streams, both)["rows"] == [["10", "20", "30"]]
    assert script(streams, "SET VARIABLE v = 1", "FROM prices AT (VERSION => getvariable('v')) WHERE __bucket = 0") == [(1, 10)]
    prepared = "PREPARE p AS SELECT ?, prices.price FROM prices AT (TIMESTAMP => ?)"
    assert script(streams, prepared, *(f"EXECUTE p('at', epoch_ms({ms}))" for ms in (first, second))) == [("at", 10), ("at", 20)]


@pytest.mark.parametrize("text, reason", [
    ("WITH a AS (SELECT 1) FROM a AT (VERSION => 1)", "common table expression"),
    ("WITH RECURSIVE c AS (SELECT 1 UNION FROM c AT (VERSION => 1)) FROM c", "common table expression"),
    ("CREATE TEMP VIEW v AS FROM a; FROM v AT (VERSION => 1)", "does not support time travel"),
    ("FROM query('FROM a AT (VERSION => 1)')", "does not support time travel"),
    ("FROM nope AT (TIMESTAMP => now())", "nope is not one"),
    ("FROM a AT (TIMESTAMP => NULL)", "NULL or infinite"),
    ("FROM a AT (TIMESTAMP => 'infinity')", "NULL or infinite"),
    ("FROM a AT (VERSION => NULL)", "NULL or infinite"),
    ("FROM a AT (TIMESTAMP => 'yesterday noon')", "yesterday noon"),
    ("FROM a AT (VERSION => 1)", "lake"),
    ('FROM "a$lake"', "lake")])
def test_an_at_clause_or_a_suffix_is_never_ignored(streams, text, reason):
    assert reason in cli.failure(streams, "sql", text)

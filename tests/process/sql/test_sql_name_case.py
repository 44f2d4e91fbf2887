"""Columns, fields, tables and databases whose names differ only in case: SQL uses the one that is named, or refuses."""

import random

import pytest

import cli
import sql
from lake import FORMATS, create_lake_table, lake_options, sync
from server import Server
from sql_reference import READ_PATHS, run_on_path, run_script

ROWS = [{"T": 2, "t": 1, "s": "old"}, {"T": 7, "t": 2, "s": "keep"}]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("case")) as server:
        yield server.start()


def write(server, *statements):
    return run_script(server, statements, "--write")


def refused(server, statement):
    return cli.failure(server, "sql", "--write", statement)


def create_twins(server, table):
    sql.create(server, table, ["T BIGINT", "t BIGINT", "s STRING"], "--primary-key", "t")
    cli.write(server, "upsert", table, ROWS)


def stored(server, table, key="t"):
    return sorted(cli.scan(server, table), key=lambda row: row[key])


def test_a_change_finds_its_rows_by_the_real_key(server):
    create_twins(server, "t")
    assert write(server, "UPDATE t SET s = 'gone' FROM range(2) WHERE s = 'old'") == [[[1]]]
    assert stored(server, "t") == [ROWS[0] | {"s": "gone"}, ROWS[1]]
    assert write(server, "DELETE FROM t WHERE t.s = 'gone'") == [[[1]]]
    assert stored(server, "t") == ROWS[1:]
    write(server, "TRUNCATE t")
    assert stored(server, "t") == []


def test_the_second_spelling_is_refused_and_its_remedy_works(server):
    create_twins(server, "c")
    for statement, result in [
            ("SELECT max({}) FROM c", 2), ('SELECT max(fluss.c."{}") FROM c', 2), ('SELECT max({}) FROM "c$changelog"', 2),
            ("SELECT max(x.{}) FROM c x AT (TIMESTAMP => now())", 2), ("WITH w AS (FROM c) SELECT max(w.{}.abs()) FROM w", 2),
            ("CREATE TEMP VIEW v AS FROM c; SELECT max(v.{}) FROM v", 2), ("SELECT s FROM c ORDER BY {} % 2 LIMIT 1", "keep"),
            ("SELECT max(c['{}']) FROM c", 2), ("SELECT max((x).{}) FROM (FROM c) x", 2),
            ("SELECT max(COLUMNS(['{}'])) FROM c", 2),
            ("SELECT max(COLUMNS(* EXCLUDE (s, '{}'))) FROM c", 7), ("FROM query('SELECT max({}) FROM c')", 2),
            ("SELECT max(T) FROM (SELECT * REPLACE (0 AS {}) FROM c)", 7),
            ("SELECT DISTINCT ON (s) {} FROM c WHERE s = 'old'", 1),
            ("UPDATE c SET T = {} + 100", 2), ("DELETE FROM c WHERE {} = 2", 1)]:
        assert 'write them as "T" and "t_1"' in refused(server, statement.format("t")), statement
        assert sql.values(server, "--write", statement.format("t_1")) == [(result,)], statement
    assert stored(server, "c") == [{"T": 101, "t": 1, "s": "old"}]
    assert sql.sandboxed(server, "SELECT t FROM c")["error"]["kind"] == "invalid"


def test_other_uses_of_the_word_are_not_refused(server):
    create_twins(server, "d")
    sql.create(server, "mail", ["From INT", "from INT", "Date INT", "date INT", "Max INT", "max INT"], "--primary-key", "from")
    assert write(
        server, "CREATE TABLE plain AS SELECT 1 AS t", "SELECT t.T, t_1 AS t, 't' AS x FROM d t WHERE s = 'old'",
        "SELECT s FROM d JOIN plain p ON p.t = t_1", "INSERT INTO d (t) SELECT t + 8 FROM plain",
        "INSERT INTO mail VALUES (1, 2, 3, 4, 5, 6)", "SELECT max(Max), date '2020-01-01'::date from mail") == [
        [[1]], [[2, 1, "t"]], [["old"]], [[1]], [[1]], [[5, "2020-01-01"]]]
    assert write(server, "SELECT count(*) t FROM d", "SELECT max(t.s) FROM (SELECT s FROM d) t", "SELECT s t FROM d WHERE T = 7",
                 "WITH t AS (FROM d) SELECT max(s) FROM t", "SELECT s FROM d WHERE T IN (SELECT t + 1 FROM plain)",
                 "SELECT s FROM d WHERE s IN ['t', 'old']") == [[[value]] for value in (3, "old", "keep", "old", "old", "old")]
    for statement in ("FROM d NATURAL JOIN plain", "FROM d JOIN plain USING (t)", "FROM d UNION ALL BY NAME FROM plain",
                      "FROM d WHERE EXISTS (FROM mail WHERE t = 1)", "FROM plain UNION SELECT t FROM d"):
        assert "t is ambiguous" in refused(server, statement), statement
    for name in ('"from"', "mail.from", "date", "DATE"):
        assert "is ambiguous" in refused(server, f"SELECT {name} FROM mail")
    assert write(server, "DELETE FROM mail", "FROM mail") == [[[1]], []]


@pytest.mark.parametrize("seed", range(3))
def test_any_mix_of_names_survives_reads_and_writes(server, tmp_path, seed):
    """Some columns have the very names that the suffixes would give to others."""
    rng, table = random.Random(seed), f"mixed{seed}"
    names = rng.sample(["ab", "Ab", "AB", "ab_1", "AB_1", "Ab_2", "ab_1_1"], 6)
    key, target = rng.sample(names[1:], 2)
    sql.create(server, table, [f"{name} INT" for name in names], "--primary-key", key)
    row = {name: number for number, name in enumerate(names)}
    shuffled = rng.sample(names, len(names))
    write(server, f"INSERT INTO {table} BY NAME SELECT {', '.join(f'{row[name]} AS {name}' for name in shuffled)}")
    assert cli.scan(server, table) == [row]
    [shown] = sql.rows(server, f"FROM {table}")
    assert list(shown.values()) == list(row.values())
    assert all(shown[name] == row[name] for name in shown.keys() & row.keys())
    in_sql = dict(zip(names, shown, strict=True))
    assert write(server, f"UPDATE {table} SET {target} = {in_sql[target]} + 100", f"INSERT INTO {table} BY NAME FROM {table}",
                 f"COPY (FROM {table}) TO '{tmp_path}/rows.csv'", f"DELETE FROM {table}", f"FROM {table}",
                 f"COPY {table} FROM '{tmp_path}/rows.csv'")[-2:] == [[], [[1]]]
    assert cli.scan(server, table) == [row | {target: row[target] + 100}]


def test_a_third_spelling_changes_neither_column(server):
    sql.create(server, "third", ["k INT", "ab INT", "AB INT"], "--primary-key", "k", "--set", "strom.schema.layout-changes=true")
    write(server, "INSERT INTO third (K, AB, ab) VALUES (1, 3, 2)", "ALTER TABLE third ADD COLUMN IF NOT EXISTS Ab INT")
    for statement in ["INSERT INTO third (k, Ab) VALUES (1, 0)", "UPDATE third SET Ab = 0",
                      "ALTER TABLE third DROP COLUMN IF EXISTS Ab", "ALTER TABLE third RENAME COLUMN Ab TO x"]:
        assert "Ab could mean ab or AB" in refused(server, statement), statement
    assert "already exists" in refused(server, "ALTER TABLE third ADD COLUMN Ab INT")
    assert write(server, "ALTER TABLE third RENAME COLUMN AB TO x", "SELECT Ab, x FROM third") == [[], [[2, 3]]]


def test_fields_of_a_row_are_not_confused(server):
    sql.create(server, "nested", ["k INT", "r ROW<x INT, X INT>", "a ARRAY<ROW<y INT, Y INT>>"], "--primary-key", "k")
    row = {"k": 1, "r": {"x": 1, "X": 2}, "a": [{"y": 3, "Y": 4}]}
    cli.write(server, "upsert", "nested", [row])
    for expression in ("r.X", "(r).X", "nested.r['X']", "struct_extract(r, 'X')", "r.*", "unnest(r)", "unnest(a[1])",
                       "unnest(a, recursive := true)", "struct_extract(a[1], 'Y')", "r.struct_extract('X')"):
        assert "select the whole column" in refused(server, f"SELECT {expression} FROM nested"), expression
    assert write(server, "UPDATE nested SET r = r", "SELECT r, r.x, unnest(a) FROM nested") == [
        [[1]], [[row["r"], 1, *row["a"]]]]
    assert cli.scan(server, "nested") == [row]


def test_tables_and_databases_are_not_confused(server):
    for name, keys in [("Twin", (1, 2)), ("TWIN", (2, 3))]:
        cli.strom(server, "database", "create", name)
        for table in (name, f"{name}.u"):
            sql.create(server, table, ["k INT"], "--primary-key", "k")
            cli.write(server, "upsert", table, [{"k": key} for key in keys])
    for statement in ("FROM twin", "FROM twin.u", "USE twin", "DESCRIBE twin", "DELETE FROM Twin WHERE k IN (FROM twin)"):
        assert "exact case" in refused(server, statement), statement
    assert sql.sandboxed(server, "FROM twin")["error"]["kind"] == "invalid"
    assert "an alias" in refused(server, "DELETE FROM Twin WHERE EXISTS (FROM TWIN WHERE TWIN.k = Twin.k)")
    assert "an alias" in refused(server, "FROM Twin.u WHERE EXISTS (FROM TWIN.u WHERE TWIN.u.k = Twin.u.k)")
    assert write(server, "SELECT Twin.k FROM Twin WHERE k IN (SELECT TWIN.k FROM TWIN)",
                 "DELETE FROM Twin WHERE EXISTS (FROM TWIN o WHERE o.k = Twin.k)", "FROM Twin") == [[[2]], [[1]], [[1]]]


@pytest.mark.parametrize("lake_format", FORMATS)
def test_lake_files_keep_such_columns_apart(make_server, tmp_path, lake_format):
    server = make_server(lake_options(lake_format, tmp_path / "lake")).start()
    create_lake_table(server, "l", ["k INT", "e INT"], "--primary-key", "k", "--buckets", "1",
                      properties={"strom.schema.layout-changes": "true", "table.datalake.auto-compaction": "false"})
    cli.write(server, "upsert", "l", [{"k": 1, "e": 1}])
    sync(server, "l")
    cli.strom(server, "table", "alter", "l", "--add-column", "E INT")
    cli.write(server, "upsert", "l", [{"k": 2, "e": 1, "E": 2}])
    sync(server, "l")
    assert "is ambiguous" in refused(server, 'SELECT E FROM "l$lake"')
    for path in READ_PATHS:
        assert run_on_path(server, path, ["FROM l WHERE E_1 = 2"]) == [[[2, 1, 2]]]
    cli.strom(server, "table", "alter", "l", "--drop-column", "e")
    for path in READ_PATHS:
        assert run_on_path(server, path, ["SELECT E FROM l ORDER BY k"]) == [[[None], [2]]]

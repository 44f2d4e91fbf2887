"""A generated DELETE removes from a lake exactly the rows that it removes in plain DuckDB, or is refused and removes none.

Set STROM_SEED to repeat or vary a run.
"""

import json
import os
import random

import pytest

import cli
from lake import lake_options
from sql_reference import DuckDb, run_script

# By column: its type in Strom and in DuckDB, its values, and further constants that lie between them or have other types.
TIMES = ["'2030-03-31 00:59:59.999'", "'2030-03-31 01:00:00'", "'2030-03-31 02:30:00.001'", "'1969-12-31 23:59:59.5'"]
OTHER_TIMES = ["TIMESTAMP '2030-03-31 01:00:00.0005'", "TIMESTAMPTZ '2030-03-31 02:59:59.9996+02'", "DATE '2030-03-31'",
               "TIMESTAMP '1969-12-31 23:59:59.4999'", "now() - INTERVAL 99 YEAR", "TIMESTAMP '9999-12-31'", "'infinity'",
               "'2030-03-31 00:59:59.9996'", "TIMESTAMP_NS '2030-03-31 01:00:00.000000001'"]
FLOATS = ["0.1", "'-0.0'", "0", "'nan'", "'inf'", "-2.5", "16777216"]
COLUMNS = {
    "flag": ("BOOLEAN", "BOOLEAN", ["true", "false"], ["'true'", "1"]),
    "tiny": ("TINYINT", "TINYINT", ["-128", "0", "2", "127"], ["1.5", "-0.5", "2e0", "300", "'2'", "'1.5'", "1 + 1"]),
    "big": ("BIGINT", "BIGINT", ["9007199254740992", "9007199254740993", "-1"], ["9007199254740992e0", "-1.0", "1::HUGEINT"]),
    "price": ("DECIMAL(6, 2)", "DECIMAL(6, 2)", ["1.00", "1.01", "-1.01", "0.1"], ["1.005", "-1.005", "'1.005'", "1", "0.1e0"]),
    "single": ("FLOAT", "FLOAT", FLOATS, ["0.1e0", "16777217", "'-inf'", "1e300"]),
    "wide": ("DOUBLE", "DOUBLE", FLOATS, ["0.1::FLOAT", "'nan'::DOUBLE"]),
    "name": ("STRING", "VARCHAR", ["''", "'ab'", "'Ab'", "'a%b'", "'a\\b'", "'é'", "'ab '", "'😀'"],
             ["'a' || 'b'", "lower('AB')"]),
    "raw": ("BYTES", "BLOB", ["'\\xFF'::BLOB", "'a'::BLOB", "''::BLOB"], ["'a'", "'\\x80'"]),
    "day": ("DATE", "DATE", ["'2030-03-30'", "'2030-03-31'", "'1969-12-31'"], OTHER_TIMES),
    "clock": ("TIME(3)", "TIME", ["'00:00:00'", "'12:00:00.001'"], ["TIME '12:00:00.0015'", "'12:00:00.0005'"]),
    "millis": ("TIMESTAMP(3)", "TIMESTAMP_MS", TIMES, OTHER_TIMES),
    "micros": ("TIMESTAMP(6)", "TIMESTAMP", [*TIMES, "'2030-03-31 01:00:00.0005'"], OTHER_TIMES),
    "instant": ("TIMESTAMP_LTZ(3)", "TIMESTAMPTZ", TIMES, OTHER_TIMES),
    "seconds": ("TIMESTAMP(0)", "TIMESTAMP_S", ["'2030-03-31 01:00:00'", "'1969-12-31 23:59:59'"], OTHER_TIMES),
    "code": ("CHAR(2)", "VARCHAR", ["'ab'", "'b'"], ["'a'", "'abc'"]),
}
# Iceberg's format version 2 has no nanoseconds.
NANOS = {"nanos": ("TIMESTAMP(9)", "TIMESTAMP_NS", [*TIMES, "'2030-03-31 01:00:00.000000001'"], OTHER_TIMES)}
PATTERNS = ["'a%'", "'%b'", "'%b%'", "'ab'", "'%'", "''", "'a\\%'", "'a_'", "'a%b'", "NULL"]


class Conditions:
    def __init__(self, seed, columns):
        print(f"STROM_SEED={seed}")
        self.rng, self.columns = random.Random(seed), columns

    def constant(self, column):
        _, _, values, others = self.columns[column]
        return self.rng.choice(self.rng.choices([values, others, ["NULL"]], [10, 8, 1])[0])

    def test(self):
        column, no = self.rng.choice(list(self.columns)), self.rng.choice(["", "NOT "])
        first, second = self.constant(column), self.constant(column)
        symbol = self.rng.choice(["=", "<>", "<", "<=", ">", ">=", "!=", "=="])
        forms = [f"{column} {symbol} {first}"] * 4 + [
            f'{first} {symbol} t."{column.upper()}"', f"{column} {no}IN ({first}, {second})", f"{column} IS {no}NULL",
            f"{column} {no}BETWEEN {first} AND {second}", f"{column} IS {no}DISTINCT FROM {first}",
            self.rng.choice([f"name {no}LIKE {self.rng.choice(PATTERNS)}", "flag", f"flag IS {no}TRUE",
                             "starts_with(name, 'a%')"])]
        return self.rng.choice(forms)

    def condition(self, depth=0):
        if depth == 2 or self.rng.random() < 0.6:
            return self.rng.choice(["", "", "NOT "]) + self.test()
        parts = self.rng.choice([" AND ", " OR "]).join(self.condition(depth + 1) for _ in range(2))
        return self.rng.choice([parts, f"({parts})", f"NOT ({parts})"])

    def rows(self):
        """Each column has each of its values and NULL."""
        cells = [[*values, "NULL"] for _, _, values, _ in self.columns.values()]
        return [[column[(number + shift) % len(column)] for shift, column in enumerate(cells)] for number in range(12)]


def compare(server, made, statements, per_statement):
    """Each statement has several conditions, and each of those has a copy of the rows to itself."""
    kinds = made.columns
    values = ", ".join(f"({number}, {', '.join(f'({cell})::{kind[1]}' for cell, kind in zip(row, kinds.values(), strict=True))})"
                       for number, row in enumerate(made.rows()))
    fill = f"INSERT INTO t SELECT range, v.* FROM range({statements * per_statement}), (VALUES {values}) v"
    columns = [", ".join(f"{name} {kind[side]}" for name, kind in kinds.items()) for side in (0, 1)]
    create = f"CREATE TABLE t (copy INT, n INT, {columns[0]}) WITH ('table.datalake.enabled' = true)"
    run_script(server, [create, fill], "--write")
    refusals = 0
    with DuckDb() as model:
        model.run([f"CREATE TABLE t (copy INT, n INT, {columns[1]})", fill])
        for first in range(0, statements * per_statement, per_statement):
            zone = f"SET TimeZone = '{made.rng.choice(['UTC', 'UTC', 'Europe/Berlin'])}'"
            parts = [f"copy = {copy} AND ({made.condition()})" for copy in range(first, first + per_statement)]
            refusals += delete(server, model, zone, parts)
            query = f"SELECT copy, n FROM t WHERE copy BETWEEN {first} AND {first + per_statement - 1} ORDER BY ALL"
            found, expected = run_script(server, [query])[0], model.run([query])[0]
            wrong = {copy for copy, _ in set(map(tuple, found)) ^ set(map(tuple, expected))}
            assert found == expected, [zone, *(parts[copy - first] for copy in wrong)]
    assert refusals < statements * per_statement / 2


def delete(server, model, zone, parts):
    """Runs the accepted conditions on both sides, and returns how many were refused."""
    statement = f"DELETE FROM t WHERE {' OR '.join(parts)}"
    done = cli.run(server, "sql", "--write", "--output", "json", f"{zone}; {statement}")
    if done.returncode == 0:
        assert [[json.loads(done.stdout)["Count"]]] == model.run([zone, statement])[1], f"{zone}; {statement}"
        return 0
    assert "cannot delete rows from the lake" in done.stderr or "Binder Error" in done.stderr, done.stderr
    if len(parts) == 1:
        print(f"refused: {parts[0]}: {done.stderr}")
        return 1
    return delete(server, model, zone, parts[:len(parts) // 2]) + delete(server, model, zone, parts[len(parts) // 2:])


@pytest.mark.parametrize(("lake_format", "statements"), [
    ("iceberg", 3), pytest.param("iceberg", 20, marks=pytest.mark.full), pytest.param("paimon", 20, marks=pytest.mark.full)])
def test_a_condition_means_the_same_in_the_lake_as_in_duckdb(make_server, tmp_path, lake_format, statements):
    server = make_server(lake_options(lake_format, tmp_path / "lake")).start()
    seed = int(os.environ.get("STROM_SEED", statements + len(lake_format)))
    compare(server, Conditions(seed, COLUMNS | (NANOS if lake_format == "paimon" else {})), statements, per_statement=4)

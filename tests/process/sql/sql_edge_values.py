"""Columns with the edge values of every type, and the simplest queries on them, for test_sql_simple_queries.py."""

from typing import NamedTuple

PREFIX = "a prefix that outlasts truncated statistics "
LAST = "\U0010ffff"  # A truncated upper bound cannot be incremented at this character.


def times(fraction, first="0001-01-01", last="9999-12-31"):
    return [f"{first} 00:00:00", f"1969-12-31 23:59:59{fraction}", "1970-01-01 00:00:00", f"2024-02-29 13:45:07{fraction}",
            f"{last} 23:59:59{fraction}"]


def decimals(precision, scale):
    largest, step = f"{'9' * (precision - scale)}.{'9' * scale}", f"0.{1:0{scale}}"
    return f"DECIMAL({precision}, {scale})", [f"-{largest}", f"-{step}", 0, step, largest]


# Each entry has Strom's type, five values in ascending order, and DuckDB's type if that differs. No column has both zeros,
# because either one could then be its minimum.
EDGES = [
    ("BOOLEAN", [False, False, False, False, True]),
    *((name, [-2**bits, -1, 0, 1, 2**bits - 1])
      for name, bits in [("TINYINT", 7), ("SMALLINT", 15), ("INT", 31), ("BIGINT", 63)]),
    *((name, values) for name in ("FLOAT", "DOUBLE") for values in [
        [0, 0, 0.1, 21.5, 3e38], ["-inf", "-inf", 1e-45, "inf", "inf"], [-1, 1.5, 1.5, "nan", "nan"]]),
    ("DOUBLE", [-2, -1, "-0.0", "-0.0", "-0.0"]),
    *(("DOUBLE", [value] * 5) for value in (0, "nan", None)),
    ("INT", [7, None, None, None, 7]),
    decimals(5, 2), decimals(18, 4), decimals(38, 10),
    ("ARRAY<DOUBLE>", ["[]", "[0]", "[0, NULL]", "[21.5]", "[nan]"], "DOUBLE[]"),
    ("MAP<STRING, INT>", ["{}", "{a=1}", "{a=2}", "{a=NULL}", "{b=1, c=2}"], "MAP(STRING, INT)"),
    ("ROW<x DOUBLE, y STRING>", [f"{{x: {x}, y: a}}" for x in (0, 1, 2, 21.5, "NULL")], "STRUCT(x DOUBLE, y STRING)"),
    ("STRING", ["", " ", "Z", "é", LAST]),
    ("STRING", [PREFIX + end for end in ("", "a", "b", "c", "é")]),
    ("STRING", ["a" * 15 + "é" * 2, "a" * 15 + "é" * 3, LAST * 16, LAST * 17, LAST * 18]),
    ("STRING", ["a", "a" * 5000, "m", "z", "z" * 5000]),
    ("STRING", [None] * 5),
    ("CHAR(2)", ["AA", "Az", "aa", "zz", "~~"], "STRING"),
    ("BYTES", ["", r"\x00", r"\x7F", r"\x80" * 20, r"\xFF" * 20], "BLOB"),
    ("BINARY(2)", [r"\x00\x00", r"\x00\xFF", r"\x7F\xFF", r"\x80\x00", r"\xFF\xFF"], "BLOB"),
    ("DATE", [time[:10] for time in times("")]),
    ("TIME(0)", ["00:00:00", "00:00:01", "12:00:00", "13:45:07", "23:59:59"], "TIME"),
    ("TIME(3)", ["00:00:00", "00:00:00.001", "12:00:00", "13:45:07.999", "23:59:59.999"], "TIME"),
    *((f"TIMESTAMP({digits})", times(fraction)) for digits, fraction in [(0, ""), (3, ".999"), (6, ".999999")]),
    *((f"TIMESTAMP_LTZ({digits})", times(fraction), "TIMESTAMPTZ")
      for digits, fraction in [(0, ""), (3, ".999"), (6, ".999999")]),
]
# One such column keeps a whole table from DuckDB's Parquet reader. Iceberg stores only microseconds.
NANOSECOND_EDGES = [("TIMESTAMP(9)", times(".999999", "1700-01-01", "2261-12-31")),
                    ("TIMESTAMP_LTZ(9)", times(".999999", "1700-01-01", "2261-12-31"), "TIMESTAMPTZ_NS")]


class EdgeColumn(NamedTuple):
    name: str
    type: str
    values: list
    duckdb_type: str

    def literal(self, rank):
        """The rank None gives NULL."""
        value = None if rank is None else self.values[rank]
        return f"NULL::{self.duckdb_type}" if value is None else f"'{value}'::{self.duckdb_type}"

    def extremes(self, table):
        operands = [self.name, f"{self.name}.x"] if self.type.startswith("ROW") else [self.name]
        return [f"SELECT {function}({operand})::VARCHAR FROM {table}" for function in ("min", "max") for operand in operands]

    def aggregates(self, table):
        calls = ["count({})", "count(DISTINCT {})", *["sum({})", "avg({}) > 0"] * self.type.endswith("INT")]
        return self.extremes(table) + [f"SELECT ({call.format(self.name)})::VARCHAR FROM {table}" for call in calls]

    def filters(self, table):
        literals = list(dict.fromkeys(self.literal(rank) for rank in range(5)))
        conditions = [f"{operator} {literal}" for operator in ("=", "<>", "<", "<=", ">", ">=") for literal in literals]
        conditions += ["IS NULL", "IS NOT NULL", f"IS DISTINCT FROM {self.literal(2)}", f"IN ({literals[0]}, {literals[-1]})"]
        if "<" not in self.type:  # DuckDB has no BETWEEN for nested types.
            conditions.append(f"BETWEEN {self.literal(1)} AND {self.literal(3)}")
        return [f"SELECT {result} FROM {table} WHERE {self.name} {condition}"
                for condition in conditions for result in ("count(*)", "k")]

    def orders(self, table):
        """DuckDB fetches the columns that it does not sort by, such as c0, in a second scan."""
        shapes = [("", "LIMIT 1"), ("", "NULLS FIRST LIMIT 2"), ("", "LIMIT 1 OFFSET 1"), (", k, c0::VARCHAR", ", k LIMIT 2")]
        return [f"SELECT {self.name}::VARCHAR AS v{more} FROM {table} ORDER BY {self.name} {direction} {rest}"
                for direction in ("ASC", "DESC") for more, rest in shapes]


def edge_columns(edges):
    return [EdgeColumn(f"c{number}", kind, values, other[0] if other else kind)
            for number, (kind, values, *other) in enumerate(edges)]

"""Seeded tables, writes, schema changes and queries for test_sql_differential.py.

Every value is a function of a small integer, so that a generated condition often hits the stored values and their bounds.
Floating-point values are multiples of a quarter, whose sums do not depend on their order.
"""

import dataclasses
import itertools
from typing import NamedTuple

VALUES = {
    "SMALLINT": "({n})::SMALLINT",
    "INTEGER": "({n})::INTEGER",
    "BIGINT": "({n})::BIGINT * 3000000000",
    "FLOAT": "(({n}) / 4)::FLOAT",
    "DOUBLE": "if({n} = 7, 'NaN'::DOUBLE, ({n}) / 4)",
    "DECIMAL(9, 2)": "(({n}) * 1.25)::DECIMAL(9, 2)",
    "DECIMAL(28, 2)": "(({n}) * 1.25)::DECIMAL(28, 2)",
    "BOOLEAN": "(({n}) % 3 = 0)",
    "VARCHAR": "(['', 'é', 'a prefix that is longer than truncated statistics '][abs({n}) % 3 + 1] || ({n}))",
    "BLOB": "encode('ÿ' || ({n}))",
    "DATE": "(DATE '1970-01-05' + ({n})::INTEGER)",
    "TIMESTAMP": "make_timestamp(({n})::BIGINT * 3600000001)",
    "TIMESTAMP_MS": "make_timestamp(({n})::BIGINT * 3600001000)::TIMESTAMP_MS",
    "TIMESTAMPTZ": "make_timestamp(({n})::BIGINT * 3600000001)::TIMESTAMPTZ",
    "INTEGER[]": "[({n})::INTEGER, NULL]",
    "STRUCT(a INTEGER, b VARCHAR)": "{{'a': ({n})::INTEGER, 'b': 'x'}}",
}
NUMBERS = ("SMALLINT", "INTEGER", "BIGINT", "FLOAT", "DOUBLE", "DECIMAL(9, 2)", "DECIMAL(28, 2)")
WIDER = {"SMALLINT": "INTEGER", "INTEGER": "BIGINT", "FLOAT": "DOUBLE", "DECIMAL(9, 2)": "DECIMAL(28, 2)"}
KEY_TYPES, PARTITION_TYPES = ("INTEGER", "BIGINT", "VARCHAR", "DATE"), ("VARCHAR", "INTEGER", "DATE")
PARTITIONS, LOW, HIGH = 3, -20, 60


@dataclasses.dataclass
class Column:
    name: str
    type: str
    # The type whose function makes the values. It stays when the column is widened, so that conditions hit old rows too.
    origin: str = ""

    def value(self, number):
        return f"({VALUES[self.origin or self.type].format(n=number)})::{self.type}"


class Write(NamedTuple):
    """A statement for Strom, and the statements that have the same effect and total count in DuckDB."""

    strom: str
    model: list


class Table:
    """The key `k` and the partition key `p` never change. The other columns do."""

    def __init__(self, rng, *, keyed, partitioned, keys):
        self.rng, self.keyed, self.partitioned, self.keys = rng, keyed, partitioned, keys
        self.name = ("keyed" if keyed else "log") + "_partitioned" * partitioned
        self.names = (f"c{number}" for number in itertools.count())
        self.key = Column("k", rng.choice(KEY_TYPES))
        kind = rng.choice(PARTITION_TYPES) if partitioned else "VARCHAR"
        # The name of a partition may have only letters and digits, which an integer's text has.
        self.fixed = [self.key, Column("p", kind, "INTEGER" if partitioned and kind == "VARCHAR" else "")]
        self.key_names = "k, p" if partitioned else "k"
        self.others = [Column(next(self.names), kind) for kind in ["VARCHAR", *rng.sample(list(VALUES), 5)]]
        self.dropped = []

    @property
    def columns(self):
        return self.fixed + self.others

    def create(self, options):
        columns = ", ".join(f"{column.name} {column.type}" for column in self.columns)
        model = f"CREATE TABLE {self.name} ({columns}{f', PRIMARY KEY ({self.key_names})' * self.keyed})"
        by = "BY (k)" if self.keyed or self.rng.random() < 0.5 else ""
        settings = ", ".join(f"'{key}' = '{value}'" for key, value in options.items())
        clauses = f"{'PARTITIONED BY (p)' * self.partitioned} DISTRIBUTED {by} INTO {self.rng.randint(1, 3)} BUCKETS"
        return Write(f"{model} {clauses} WITH ({settings})", [model])

    def alter(self):
        """Returns the action of an ALTER TABLE. A new column may take the name of a dropped one."""
        rng, column = self.rng, self.rng.choice(self.others)
        kind = rng.choice(["add", "drop", "rename", "widen"])
        if kind == "widen" and (narrow := [other for other in self.others if other.type in WIDER]):
            column = rng.choice(narrow)
            column.origin, column.type = column.origin or column.type, WIDER[column.type]
            return f"ALTER COLUMN {column.name} TYPE {column.type}"
        if kind == "drop" and len(self.others) > 2:
            self.others.remove(column)
            self.dropped.append(column.name)
            return f"DROP COLUMN {column.name}"
        name = self.dropped.pop() if self.dropped else next(self.names)
        if kind == "rename":
            self.dropped.append(column.name)
            column.name = name
            return f"RENAME COLUMN {self.dropped[-1]} TO {name}"
        self.others.append(Column(name, rng.choice(list(VALUES))))
        return f"ADD COLUMN {name} {self.others[-1].type}"

    def cell(self, column, row):
        """An expression of the row's number, which is constant, ascending or scattered, and sometimes NULL."""
        salt = self.rng.randrange(1000)
        if column.name == "k":
            return column.value(row)
        if column.name == "p":
            return column.value(f"(({row}) + {PARTITIONS * 10 + salt % 2}) % {PARTITIONS}")
        scattered = f"(hash({row}, {salt}) % {HIGH - LOW})::INTEGER + {LOW}"
        number = self.rng.choice([scattered, scattered, f"({row}) * {HIGH} // {self.keys}", self.rng.randint(LOW, HIGH)])
        return f"if(hash({salt}, {row}) % {self.rng.choice([1, 5, 5, 50, 50, 50])} = 0, NULL, {column.value(number)})"

    def insert(self, first=False):
        rng, verb = self.rng, "INSERT OR REPLACE" if self.keyed else "INSERT"
        columns, names = self.columns, ""
        if not first and rng.random() < 0.3:
            columns = [*rng.sample(self.others, rng.randint(1, len(self.others))), *self.fixed]
            names = f"({', '.join(column.name for column in columns)})"
        target = f"INTO {self.name} {names}"
        if not first and rng.random() < 0.3:
            keys = rng.choices([rng.randrange(self.keys) for _ in range(3)], k=4)  # Of equal keys, the last one wins.
            rows = [f"({', '.join(self.cell(column, key) for column in columns)})" for key in keys]
            return Write(f"INSERT {target} VALUES {', '.join(rows)}", [f"{verb} {target} VALUES {row}" for row in rows])
        start = -5 if first else rng.randrange(-5, self.keys)
        stop, step = (self.keys, 1) if first else (start + self.keys // rng.choice([2, 20]), rng.choice([1, 1, 7]))
        query = f"SELECT {', '.join(self.cell(column, 'i') for column in columns)} FROM range({start}, {stop}, {step}) n(i)"
        return Write(f"INSERT {target} {query}", [f"{verb} {target} {query}"])

    def write(self):
        rng = self.rng
        kind = rng.choice(["insert", "insert", "update", "delete"]) if self.keyed else "insert"
        if kind == "insert":
            return self.insert()
        if kind == "delete":
            text = f"DELETE FROM {self.name} WHERE {self.condition()} AND hash(k) % {rng.choice([1, 3, 3])} = 0"
        else:
            number = f"(hash(k, {rng.choice(self.columns).name} IS NULL) % {HIGH})::INTEGER"
            columns = rng.sample(self.others, rng.randint(1, 2))
            changes = ", ".join(f"{column.name} = {column.value(number)}" for column in columns)
            text = f"UPDATE {self.name} SET {changes} WHERE {self.condition()}"
        return Write(text, [text])

    def literal(self, column):
        low, high = {"k": (-6, self.keys), "p": (0, PARTITIONS)}.get(column.name, (LOW - 1, HIGH))
        return column.value(self.rng.randint(low, high))

    def condition(self, prefix="", depth=0):
        rng = self.rng
        if depth < 2 and rng.random() < 0.35:
            left, right = (self.condition(prefix, depth + 1) for _ in range(2))
            return f"{rng.choice(['', '', 'NOT '])}({left} {rng.choice(['AND', 'AND', 'OR'])} {right})"
        column = rng.choice([*self.fixed, *self.columns])
        name, literals = prefix + column.name, [self.literal(column) for _ in range(3)]
        nested = column.type.startswith("STRUCT") or column.type.endswith("[]")  # DuckDB fails on some ranges of these.
        return rng.choice([
            *(f"{name} {operator} {literals[0]}" for operator in ("=", "=", "<>", "<", "<=", ">", ">=", "IS DISTINCT FROM")),
            f"{name} IN ({', '.join(literals)})",
            f"{name} >= {literals[0]}" if nested else f"{name} BETWEEN {literals[0]} AND {literals[1]}",
            f"{name} IS {rng.choice(['', 'NOT '])}NULL",
            f"{name}::VARCHAR LIKE '{rng.choice(['a%', '%1', '1%'])}'",
            f"({prefix}k = {self.literal(self.key)} AND {prefix}p = {self.literal(self.fixed[1])})",
        ])

    def query(self, tables):
        """Returns a query whose `{t}` stands for this table. Its result does not depend on the order of the rows."""
        rng, other = self.rng, self.rng.choice(tables)
        first, second = (column.name for column in rng.sample(self.columns, 2))
        where = f"WHERE {self.condition()}" if rng.random() < 0.8 else ""
        sums = "".join(f", sum({column.name})" for column in self.others if column.type in NUMBERS)
        cast = "::VARCHAR" * (self.key.type != other.key.type)
        descending = rng.choice(["", "DESC", "DESC NULLS FIRST"])
        return rng.choice([
            f"SELECT count(*) FROM {{t}} {where}",
            f"SELECT * FROM {{t}} {where}",
            f"SELECT {first}, {second} FROM {{t}} {where}",
            f"SELECT DISTINCT {first} FROM {{t}} {where}",
            f"SELECT count({first}), min({first}), max({second}) FROM {{t}} {where}",
            f"SELECT {first}, count(*), count(DISTINCT {second}){sums} FROM {{t}} {where} GROUP BY ALL",
            f"SELECT {first}, {second} FROM {{t}} {where} ORDER BY 1 {descending}, 2 LIMIT {rng.choice([1, 10])}",
            f"SELECT count(*) FROM (SELECT {first} FROM {{t}} {where} LIMIT 70)",
            f"SELECT {first} FROM {{t}} WHERE k IN (SELECT k FROM {{t}} {where} ORDER BY k LIMIT 5)",
            f"SELECT {first} FROM {{t}} {where} UNION ALL SELECT {first} FROM {{t}} WHERE {self.condition()}",
            f"WITH a AS (FROM {{t}}) SELECT a.{first}, count(b.k) FROM a {rng.choice(['', 'LEFT', 'FULL'])} JOIN {other.name} b "
            f"ON a.k{cast} = b.k{cast} AND {other.condition('b.')} WHERE {self.condition('a.')} GROUP BY ALL",
        ])

"""A lake table whose columns change, with a model of its rows by column ID."""

import dataclasses
import decimal
import itertools
import json
import pathlib
import random

import cli
import sql
from harness import find
from iceberg_readers import metadata_file
from lake import create_lake_table

LAYOUT_CHANGES = {"strom.schema.layout-changes": "true"}
WIDER = {"TINYINT": ["SMALLINT", "BIGINT"], "SMALLINT": ["INT"], "INT": ["BIGINT"], "FLOAT": ["DOUBLE"],
         "DECIMAL(5, 2)": ["DECIMAL(12, 2)", "DECIMAL(30, 2)"], "DECIMAL(12, 2)": ["DECIMAL(30, 2)"],
         "CHAR(4)": ["STRING"], "BINARY(2)": ["BYTES"]}
BITS = {"TINYINT": 7, "SMALLINT": 15, "INT": 31, "BIGINT": 52}
NAMES = "abcdefgh"  # few, so that names are reused
EXPIRED, FRESH = 1_000, 4_000_000_000_000  # values of the TTL column


@dataclasses.dataclass(eq=False)
class Column:
    """Its identity is the column ID."""

    name: str
    kind: str
    required: bool = False

    def text(self):
        return f"{self.name} {self.kind}{' NOT NULL' * self.required}"

    def draw(self, generator):
        """A value that the narrower types could not hold."""
        if self.kind in BITS:
            return generator.randrange(-(1 << BITS[self.kind]), 1 << BITS[self.kind])
        if self.kind.startswith("DECIMAL"):
            limit = 10 ** min(int(self.kind[8:-4]), 14)
            return f"{decimal.Decimal(generator.randrange(1 - limit, limit)).scaleb(-2):f}"
        if self.kind in ("FLOAT", "DOUBLE"):
            return generator.randrange(-999, 999) / (4 if self.kind == "FLOAT" else 7)
        return generator.randbytes(2 if self.kind.endswith(")") else 3).hex()

    def canonical(self, value):
        return f"{decimal.Decimal(str(value)):.2f}" if value is not None and self.kind.startswith("DECIMAL") else value


def lake_schema(lake_format, location):
    """The current schema: {name: field}, in order, and the column map."""
    if lake_format == "paimon":
        complete = (file for file in pathlib.Path(location).glob("schema/schema-*") if file.suffix != ".tmp")
        newest = max(complete, key=lambda file: int(file.name[7:]))
        schema = json.loads(newest.read_text())
        properties = schema["options"]
    else:
        # The hint follows a commit, which may be the worker's while an ALTER returns.
        newest = max(find(location, "metadata/v*.metadata.json"), key=lambda file: int(file.name[1:].split(".")[0]))
        metadata = json.loads(newest.read_text())
        schema = next(one for one in metadata["schemas"] if one["schema-id"] == metadata["current-schema-id"])
        properties = metadata["properties"]
    fields = {field["name"]: field for field in schema["fields"] if not field["name"].startswith("__")}
    return fields, json.loads(properties.get("strom.columns", "null"))


def remove_column_map(lake_format, location):
    """Makes the lake table like one that an earlier release or the Flink job wrote. No worker may be tiering it."""
    if lake_format == "paimon":
        file, member = max(pathlib.Path(location).glob("schema/schema-*"), key=lambda file: int(file.name[7:])), "options"
    else:
        file, member = metadata_file(location), "properties"
    document = json.loads(file.read_text())
    document[member].pop("strom.columns", None)
    staged = file.with_name(".staged")
    staged.write_text(json.dumps(document))
    staged.replace(file)


class Evolving:
    """The key is `id`. With `ttl`, rows whose column `seen` is EXPIRED have expired on the server, but stay in the lake."""

    def __init__(self, server, name, columns, *, keyed, seed=1, ttl=False, properties=None):
        self.server, self.name, self.keyed, self.random = server, name, keyed, random.Random(seed)
        self.id, self.seen = Column("id", "INT", required=True), Column("seen", "BIGINT") if ttl else None
        self.columns = [*columns[:1], self.id, *columns[1:], *([self.seen] if ttl else [])]
        self.rows, self.numbers = {}, itertools.count()
        expiry = {"table.kv.ttl": "1h", "table.kv.ttl.time-column": "seen"} if ttl else {}
        create_lake_table(server, name, [column.text() for column in self.columns], "--buckets", "2",
                          "--primary-key" if keyed else "--bucket-by", "id",
                          properties={**LAYOUT_CHANGES, **expiry, **(properties or {})})

    def __getitem__(self, name):
        return next(column for column in self.columns if column.name == name)

    def names(self):
        return [column.name for column in self.columns]

    def write(self, count=8):
        """In a primary-key table, some rows are updates, and one is deleted."""
        keys = self.random.sample(range(30), count) if self.keyed else list(itertools.islice(self.numbers, count))
        for key in keys:
            row = {one: one.draw(self.random) for one in self.columns if one.required or self.random.random() < 0.9}
            self.rows[key] = {**row, self.id: key, self.seen: self.random.choice([EXPIRED, FRESH, FRESH])}
        cli.write(self.server, "upsert" if self.keyed else "append", self.name, [self.named(self.rows[key]) for key in keys])
        if self.keyed:
            key = self.random.choice(sorted(self.rows))
            cli.write(self.server, "delete", self.name, [{"id": key}])
            if not self.is_expired(self.rows[key]):  # deleting an expired row logs nothing
                del self.rows[key]

    def is_expired(self, row):
        return self.seen is not None and row[self.seen] == EXPIRED

    def alter(self, *arguments):
        cli.strom(self.server, "table", "alter", self.name, *arguments)

    def rename(self, old, new):
        self.alter("--rename-column", f"{old}={new}")
        self[old].name = new

    def drop(self, name):
        self.alter("--drop-column", name)
        self.columns.remove(self[name])

    def modify(self, name, kind):
        """Also makes the column nullable."""
        self.alter("--modify-column", f"{name} {kind}")
        self[name].kind, self[name].required = kind, False

    def add(self, name, kind, after=None):
        self.alter("--add-column", f"{name} {kind}" + (f" AFTER {after}" if after else ""))
        self.columns.insert(self.names().index(after) + 1 if after else len(self.columns), Column(name, kind))

    def move_first(self, name):
        self.alter("--modify-column", f"{name} FIRST")
        self.columns.sort(key=lambda column: column.name != name)

    def alter_at_random(self):
        pick = self.random.choice
        own = [column for column in self.columns if column.name in NAMES]
        free = [name for name in NAMES if name not in self.names()]
        narrow = [column for column in own if column.kind in WIDER]
        kind = pick(["add", "add", "rename", "rename", "drop", "widen", "widen", "move"])
        if kind == "widen" and narrow:
            column = pick(narrow)
            self.modify(column.name, pick(WIDER[column.kind]))
        elif kind == "move" and own:
            self.move_first(pick(own).name)
        elif kind == "rename" and own and free:
            self.rename(pick(own).name, pick(free))
        elif (kind == "drop" and own) or not free:
            self.drop(pick(own).name)
        else:
            self.add(pick(free), pick(list(WIDER)), pick([None, *self.names()]))

    def named(self, row):
        return {column.name: row.get(column) for column in self.columns}

    def expected(self, keep=lambda row: True, *, expired=True):
        rows = (self.named(row) for _, row in sorted(self.rows.items()) if expired or not self.is_expired(row))
        return [list(row.items()) for row in rows if keep(row)]

    def found(self, rows):
        """In the form of expected(), which has the order of the columns."""
        return [[(name, self[name].canonical(value)) for name, value in row.items() if not name.startswith("__")]
                for row in sorted(rows, key=lambda row: row["id"])]

    def filters(self):
        """(column, bound, test) of a lower bound on each number column, which prunes files of any schema."""
        for column in self.columns:
            values = [row[column] for row in self.rows.values() if row.get(column) is not None]
            if values and (column.kind in BITS or column.kind.startswith("DECIMAL")):
                bound = self.random.choice(values)
                yield column.name, bound, lambda row, name=column.name, bound=bound: (
                    row[name] is not None and decimal.Decimal(row[name]) >= decimal.Decimal(bound))

    def check_sql(self, *arguments):
        key = self.random.choice(sorted(self.rows))
        cases = {"true": lambda row: True, f"id = {key}": lambda row: row["id"] == key}
        cases.update((f"{name} >= {bound}", keep) for name, bound, keep in self.filters())
        script = ";".join(f"SELECT {n} AS __case, * FROM {self.name} WHERE {where}" for n, where in enumerate(cases))
        done = cli.run(self.server, "sql", "--output", "json", script, *arguments)
        warned = ["whose TTL has expired" in line for line in sql.NOTICES.sub("", done.stderr).splitlines()]
        assert (done.returncode, warned) == (0, [True] if self.seen and "--no-lake" not in arguments else []), done.stderr
        rows = [json.loads(line) for line in done.stdout.split("\n") if line]
        for number, (where, keep) in enumerate(cases.items()):
            expected = self.expected(keep, expired="--no-lake" not in arguments)
            assert self.found(row for row in rows if row["__case"] == number) == expected, where

    def check_scan(self):
        assert self.found(cli.scan(self.server, self.name)) == self.expected()

    def check_reader(self, reader, location):
        assert self.found(reader.read(location)) == self.expected(), reader.name
        for name, bound, keep in self.filters():
            assert self.found(reader.read(location, [name, "ge", bound])) == self.expected(keep), (reader.name, name, bound)

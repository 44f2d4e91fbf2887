"""Seeded random transactions in a source database, and the rows and changelog that a pipeline must make of them.

A source supplies a Dialect, and its test calls ingest_model_run.py. STROM_SEED selects other transactions and faults.
"""

import abc
import collections
import dataclasses
import datetime
import decimal
import itertools
import os
import random
from collections.abc import Callable

from ingest_values import canonical

SEED = int(os.environ.get("STROM_SEED", "1"))
REGIONS, IDS = ("eu", "us", "apac"), 60
UNTOUCHED = range(IDS, IDS + 5)  # Every table has rows with these IDs, which no transaction changes.


@dataclasses.dataclass(frozen=True)
class Type:
    source: str  # as in CREATE TABLE
    strom: str  # as in `strom table info`
    make: Callable[[random.Random], object]  # a parameter for the source's driver
    read: str = "{}"  # the expression that selects a column as the value that Strom must have
    wider: "Type | None" = None


class Dialect(abc.ABC):
    """An empty database of a running server."""

    arguments: list[str]  # of `strom ingest create`
    types: list[Type]
    widen: str  # a statement with {table}, {column} and {type}

    @abc.abstractmethod
    def connect(self):
        """Returns a DB-API connection that commits automatically and takes %s parameters."""

    @abc.abstractmethod
    def crash(self):
        """Kills the server and starts it again. Commits must survive."""


def integers(bits, signed=True):
    low, high = (-(1 << bits - 1), (1 << bits - 1) - 1) if signed else (0, (1 << bits) - 1)
    return lambda chance: chance.choice([low, high, 0, chance.randint(low, high), chance.randint(low, high)])


def decimals(precision, scale):
    return lambda chance: decimal.Decimal(f"{chance.randint(1 - 10**precision, 10**precision - 1)}e-{scale}")


def texts(longest):
    return lambda chance: "".join(chance.choices("aZ9 \t\n\r\\'\",{}%Né漢🙂", k=chance.randint(0, longest)))


def large_text(chance):
    """It does not compress, so the source stores it outside its row."""
    return chance.randbytes(chance.choice([2, 3000, 3000, 20_000])).hex()


def moments(first_year, last_year):
    first, last = datetime.datetime(first_year, 1, 2), datetime.datetime(last_year, 12, 30)
    return lambda chance: (first + (last - first) * chance.random()).replace(
        microsecond=chance.choice([0, 120_000, chance.randrange(10**6)])
    )


def one_of(*values):
    return lambda chance: chance.choice(values)


class Table:
    """Each insert and update gives the column `version` a new number, by which the changelog is checked."""

    def __init__(self, name, key, types):
        self.name, self.key = name, key
        self.columns = {f"c{number}": kind for number, kind in enumerate(types)}
        self.versions = {}  # by key
        self.column_names = (f"c{number}" for number in itertools.count(len(types)))
        self.checked = None  # the changelog by key, as the last check found it
        # These describe the time since that check.
        self.changes = collections.defaultdict(list)  # by key
        self.was_rewritten = False  # DDL has changed values.
        self.had_gap = False  # The pipeline could not read every change from the source's log.

    def random_key(self, chance):
        return (chance.choice(REGIONS), chance.randrange(IDS))[-len(self.key) :]

    def key_of(self, row):
        return tuple(row[column] for column in self.key)

    def by_key(self, rows):
        found = {
            self.key_of(row): {"version": row["version"]}
            | {name: canonical(row[name], kind.strom) for name, kind in self.columns.items()}
            for row in rows
        }
        assert len(found) == len(rows), f"{self.name} has a key twice"
        return found

    def check_changelog(self, found):
        """A copy reads rows at unknown times, so the first check accepts what is there."""
        for key in {*found, *self.checked, *self.changes} if self.checked is not None else ():
            earlier, expected = self.checked[key], self.changes[key]
            what = f"changelog of {self.name} {key}: found {found[key]}, expected {earlier} and then {expected}"
            assert found[key][: len(earlier)] == earlier, what
            records = found[key][len(earlier) :]
            if self.was_rewritten or (self.had_gap and expected):
                records = without_rewrites(records)
            if self.had_gap:  # A row may skip states, but never returns to an earlier one.
                remaining = iter(states(expected))
                assert all(state in remaining for state in states(records)), what
            else:
                assert records == expected, what
        self.checked, self.was_rewritten, self.had_gap = found, False, False
        self.changes.clear()


def without_rewrites(records):
    """Removes the updates that keep a row's version."""
    kept = []
    for kind, version in records:
        if kind == "update_after" and kept[-1] == ("update_before", version):
            kept.pop()
        else:
            kept.append((kind, version))
    return kept


def states(records):
    return [None if kind == "delete" else version for kind, version in records if kind != "update_before"]


class Workload:
    def __init__(self, dialect, seed):
        self.dialect, self.chance, self.version, self.tables = dialect, random.Random(seed), 0, []
        self.cursor = dialect.connect().cursor()
        self.table_names = (f"t{number}" for number in itertools.count())
        self.add_table(["id"], dialect.types)
        self.add_table(["region", "id"], self.chance.sample(dialect.types, 4))

    def close(self):
        self.cursor.connection.close()

    def execute(self, *statements):
        for statement in statements:
            self.cursor.execute(statement)

    def reconnect(self):
        self.close()
        self.cursor = self.dialect.connect().cursor()

    def add_table(self, key, types, clause=""):
        """The clause ends the CREATE TABLE, and has {0} for the table's name."""
        table = Table(next(self.table_names), key, types)
        columns = [f"{name} {'bigint' if name == 'id' else 'varchar(8)'}" for name in key]
        columns += ["version bigint", *(f"{name} {kind.source}" for name, kind in table.columns.items())]
        columns.append(f"PRIMARY KEY ({', '.join(key)})")
        self.cursor.execute(f"CREATE TABLE {table.name} ({', '.join(columns)}) {clause.format(table.name)}")
        self.tables.append(table)
        self.add_untouched_rows(table)
        return table

    def add_untouched_rows(self, table):
        self.version += 1
        for key in ((REGIONS[0], id_)[-len(table.key) :] for id_ in UNTOUCHED):
            self.cursor.execute(f"INSERT INTO {table.name} ({', '.join(table.key)}, version) VALUES {(*key, self.version)}")
            table.versions[key] = self.version
            table.changes[key].append(("insert", self.version))

    def add_large_table(self, rows):
        """Its copy takes many pages. The keys that transactions use are in the middle."""
        table = self.add_table(["id"], [])
        ids = [id_ for id_ in range(-rows // 2, rows // 2) if id_ not in UNTOUCHED]
        for first in range(0, len(ids), 5000):
            self.cursor.execute(
                f"INSERT INTO {table.name} VALUES " + ",".join(f"({id_}, 0)" for id_ in ids[first : first + 5000])
            )
        table.versions |= {(id_,): 0 for id_ in range(IDS) if id_ in ids}

    def add_column(self, table, kind, clause=""):
        name = next(table.column_names)
        self.cursor.execute(f"ALTER TABLE {table.name} ADD COLUMN {name} {kind.source} {clause}")
        table.columns[name] = kind
        return name

    def change_schema(self):
        """Adds a column, and widens another."""
        table, kind = self.chance.choice(self.tables), self.chance.choice(self.dialect.types)
        self.add_column(table, kind)
        self.transact(2)
        if narrow := [(table, name) for table in self.tables for name, kind in table.columns.items() if kind.wider]:
            table, name = self.chance.choice(narrow)
            table.columns[name] = table.columns[name].wider
            self.cursor.execute(self.dialect.widen.format(table=table.name, column=name, type=table.columns[name].source))

    def transact(self, count, begin="BEGIN", commit=("COMMIT",), rollback=("ROLLBACK",)):
        for _ in range(count):
            before = [dict(table.versions) for table in self.tables]
            self.execute(begin)
            tables = self.chance.choices(self.tables, k=self.chance.choice([1, 2, 5, 25]))
            changes = [(table, *change) for table in tables for change in self.change_row(table)]
            if self.chance.random() < 0.1:
                self.execute(*rollback)
                for table, versions in zip(self.tables, before, strict=True):
                    table.versions = versions
                continue
            self.execute(*commit)
            for table, key, kind, version in changes:
                table.changes[key].append((kind, version))

    def change_row(self, table):
        """Returns the records that the changelog must get, as (key, kind, version)."""
        chance, key = self.chance, table.random_key(self.chance)
        old = table.versions.pop(key, None)
        where = " AND ".join(f"{column} = %s" for column in table.key)
        if old is not None and chance.random() < 0.2:
            self.cursor.execute(f"DELETE FROM {table.name} WHERE {where}", key)
            return [(key, "delete", old)]
        self.version += 1
        other = table.random_key(chance)
        new_key = other if other not in table.versions and chance.random() < 0.4 else key
        table.versions[new_key] = self.version
        values = {"version": self.version, **dict(zip(table.key, new_key, strict=True))}
        for name, kind in table.columns.items():
            if old is None or chance.random() < 0.3:
                values[name] = None if chance.random() < 0.15 else kind.make(chance)
        if old is None:
            self.cursor.execute(
                f"INSERT INTO {table.name} ({', '.join(values)}) VALUES ({', '.join(['%s'] * len(values))})", [*values.values()]
            )
            return [(new_key, "insert", self.version)]
        self.cursor.execute(
            f"UPDATE {table.name} SET {', '.join(f'{name} = %s' for name in values)} WHERE {where}", [*values.values(), *key]
        )
        kinds = ("update_before", "update_after") if new_key == key else ("delete", "insert")
        return [(key, kinds[0], old), (new_key, kinds[1], self.version)]

    def rows(self, table):
        selection = [*table.key, "version", *(kind.read.format(name) for name, kind in table.columns.items())]
        self.cursor.execute(f"SELECT {', '.join(selection)} FROM {table.name}")
        return table.by_key(
            [dict(zip([*table.key, "version", *table.columns], row, strict=True)) for row in self.cursor.fetchall()]
        )


def assert_same(what, found, expected):
    for key in found.keys() | expected.keys():
        ours, theirs = found.get(key), expected.get(key)
        if isinstance(ours, dict) and isinstance(theirs, dict) and ours != theirs:
            assert_same(f"{what} {key}", ours, theirs)
        assert ours == theirs, f"{what} {key}: found {ours!r:.500}, expected {theirs!r:.500}"

"""Seeded random transactions in a source database, and the checks that a pipeline mirrors them while processes fail.

A source supplies a Dialect, and its test calls run_model(). STROM_SEED selects other transactions and faults.
"""

import abc
import collections
import contextlib
import dataclasses
import datetime
import decimal
import json
import os
import random
import signal
import time
from collections.abc import Callable

import cli
import sql
from harness import poll
from iceberg_readers import Reader
from ingest_fixtures import INGEST_OPTIONS, LIMIT_S, Pipeline, worker_pids
from ingest_values import canonical
from lake import lake_options, table_location

SEED = int(os.environ.get("STROM_SEED", "1"))
REGIONS, IDS = ("eu", "us", "apac"), 60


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
        self.changelog = None  # by key, from the table's first check on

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


class Workload:
    def __init__(self, dialect, seed):
        self.dialect, self.chance, self.version, self.tables = dialect, random.Random(seed), 0, []
        self.cursor = dialect.connect().cursor()
        self.add_table(["id"], dialect.types)
        self.add_table(["region", "id"], self.chance.sample(dialect.types, 4))

    def close(self):
        self.cursor.connection.close()

    def add_table(self, key, types):
        table = Table(f"t{len(self.tables)}", key, types)
        columns = [f"{name} {'bigint' if name == 'id' else 'varchar(8)'}" for name in key]
        columns += ["version bigint", *(f"{name} {kind.source}" for name, kind in table.columns.items())]
        self.cursor.execute(f"CREATE TABLE {table.name} ({', '.join(columns)}, PRIMARY KEY ({', '.join(key)}))")
        self.tables.append(table)
        return table

    def add_large_table(self, rows):
        """Its copy takes many pages. The keys that transactions use are in the middle."""
        table = self.add_table(["id"], [])
        ids = range(-rows // 2, rows // 2)
        for first in range(0, rows, 5000):
            self.cursor.execute(
                f"INSERT INTO {table.name} VALUES " + ",".join(f"({id_}, 0)" for id_ in ids[first : first + 5000])
            )
        table.versions = {(id_,): 0 for id_ in range(IDS) if id_ in ids}

    def change_schema(self):
        """Adds a column, and widens another."""
        table, kind = self.chance.choice(self.tables), self.chance.choice(self.dialect.types)
        self.cursor.execute(f"ALTER TABLE {table.name} ADD COLUMN c{len(table.columns)} {kind.source}")
        table.columns[f"c{len(table.columns)}"] = kind
        self.transact(2)
        if narrow := [(table, name) for table in self.tables for name, kind in table.columns.items() if kind.wider]:
            table, name = self.chance.choice(narrow)
            table.columns[name] = table.columns[name].wider
            self.cursor.execute(self.dialect.widen.format(table=table.name, column=name, type=table.columns[name].source))

    def transact(self, count):
        for _ in range(count):
            before = [dict(table.versions) for table in self.tables]
            self.cursor.execute("BEGIN")
            tables = self.chance.choices(self.tables, k=self.chance.choice([1, 2, 5, 25]))
            changes = [(table, *change) for table in tables for change in self.change_row(table)]
            if self.chance.random() < 0.1:
                self.cursor.execute("ROLLBACK")
                for table, versions in zip(self.tables, before, strict=True):
                    table.versions = versions
                continue
            self.cursor.execute("COMMIT")
            for table, key, kind, version in changes:
                if table.changelog is not None:
                    table.changelog[key].append((kind, version))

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


class ModelRun:
    def __init__(self, cluster, workload, warehouse):
        self.cluster, self.workload, self.warehouse = cluster, workload, warehouse
        self.pipeline = Pipeline(cluster, "model")

    def signal_worker(self, number):
        pids = []
        poll(lambda: pids.extend(worker_pids(self.cluster.pid("coordinator"))) or pids, "no worker runs", LIMIT_S, 0.05)
        with contextlib.suppress(ProcessLookupError):
            os.kill(pids[0], number)
        return pids[0]

    def kill_worker(self):
        self.signal_worker(signal.SIGKILL)

    def kill_leader(self):
        name, _ = self.cluster.leader("model.t0")
        self.cluster.kill(name)
        self.workload.transact(5)
        self.cluster.revive(name)
        self.cluster.wait_until_in_sync(LIMIT_S)

    def kill_source(self):
        self.workload.close()
        self.workload.dialect.crash()
        self.workload.cursor = self.workload.dialect.connect().cursor()

    def orphan_worker(self):
        """A frozen worker outlives its coordinator, and wakes up after its successor has written."""
        pid = self.signal_worker(signal.SIGSTOP)
        try:
            self.workload.transact(5)
            self.cluster.kill("coordinator")
            self.cluster.revive("coordinator")
            self.cluster.wait_until_in_sync(LIMIT_S)
            self.workload.transact(5)
            self.pipeline.sync()
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)

    def resync_table(self):
        table = self.workload.chance.choice(self.workload.tables[:3])
        table.changelog = None
        self.pipeline.run("resync", table.name)

    def add_table(self):
        self.workload.add_table(["id"], self.workload.chance.sample(self.workload.dialect.types, 3))

    def inject(self, faults):
        for fault in faults:
            print(time.strftime("%T"), fault.__name__, flush=True)
            self.workload.transact(8)
            self.workload.change_schema()
            self.workload.transact(8)
            fault()
        self.workload.transact(8)

    def verify(self, lake_reader=None):
        self.pipeline.sync()
        for table in self.workload.tables:
            name, expected = f"model.{table.name}", self.workload.rows(table)
            assert_same(f"SQL of {name}", table.by_key(sql.rows(self.cluster, f"SELECT * FROM {name}")), expected)
            self.verify_lookups(table, expected)
            self.verify_changelog(table)
            if lake_reader:
                cli.strom(self.cluster, "lake", "sync", name)
                location = table_location("iceberg", self.warehouse, table.name, "model")
                assert_same(f"lake of {name}", table.by_key(lake_reader.read(location)), expected)

    def verify_lookups(self, table, expected):
        """A missing key makes the command fail, after it has printed the others."""
        keys = {(region, id_)[-len(table.key) :] for region in REGIONS for id_ in range(IDS)}
        done = cli.run(
            self.cluster, "lookup", f"model.{table.name}", *(",".join(map(str, key)) for key in keys), "--output", "json"
        )
        found = table.by_key([json.loads(line) for line in done.stdout.split("\n") if line])
        assert_same(f"lookup in {table.name}", found, {key: expected[key] for key in keys & expected.keys()})

    def verify_changelog(self, table):
        """A copy reads rows at unknown times, so the first check after one accepts what is there."""
        found = collections.defaultdict(list)
        query = f'SELECT {", ".join(table.key)}, _change_type, version FROM model."{table.name}$changelog"'
        for row in sql.rows(self.cluster, f"{query} WHERE id BETWEEN 0 AND {IDS} ORDER BY _log_offset"):
            found[table.key_of(row)].append((row["_change_type"], row["version"]))
        if table.changelog is not None:
            assert_same(f"changelog of {table.name}", found, table.changelog)
        table.changelog = found


def run_model(make_cluster, directory, dialect, seed=SEED, rounds=0, large_rows=5000):
    """Kills the worker during the copy, and then the worker, a leader and the source. Each of `rounds` adds every fault."""
    print(f"STROM_SEED={seed}")
    options = {"default.replication.factor": 2, "strom.lake.tiering": "builtin", "strom.shards": 1, "strom.ingest.memory": "1mb"}
    options["strom.ingest.checkpoint-interval"] = "1s"  # so that there is something to replay
    cluster = make_cluster(INGEST_OPTIONS | options | lake_options("iceberg", directory / "lake"), servers=2)
    with contextlib.closing(Workload(dialect, seed)) as workload, Reader("pyiceberg") as lake_reader:
        workload.add_large_table(large_rows)
        workload.transact(20)
        run = ModelRun(cluster, workload, directory / "lake")
        lake = ["--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=1h"]
        run.pipeline.create(*dialect.arguments, "--buckets", 3, *lake)
        run.pipeline.wait_for(
            lambda status: workload.transact(1) or any(table["state"] != "waiting" for table in status["tables"])
        )
        kills = [run.kill_worker, run.kill_source, run.kill_leader]
        run.kill_worker()
        run.inject(kills if rounds else [])
        run.verify()
        run.inject(kills)
        run.verify(lake_reader)
        for _ in range(rounds):
            faults = [*kills, run.orphan_worker, run.resync_table, run.add_table]
            run.inject(workload.chance.sample(faults, len(faults)))
            run.verify(lake_reader)
        run.pipeline.run("drop")

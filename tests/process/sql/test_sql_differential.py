"""Generated writes, schema changes, queries and points in time give the same results in Strom as in plain DuckDB.

Each round writes to four tables, changes their columns, and compares both read paths with the model. Tiering and compaction
run between some rounds and during others. Set STROM_SQL_SEED to repeat or vary a run.
"""

import concurrent.futures
import itertools
import json
import os
import random
import time
from typing import NamedTuple

import pytest

import cli
from harness import poll
from lake import FORMATS, lake_options, sync
from sql_generator import Table, Write
from sql_reference import READ_PATHS, DuckDb, reads_files_directly, run_on_path, run_script

OPTIONS = {"table.datalake.enabled": "true", "table.datalake.freshness": "1h", "strom.schema.layout-changes": "true"}
EARLY_COMPACTION = {"paimon.num-sorted-run.compaction-trigger": "3", "paimon.compaction.min.file-num": "2"}


class Check(NamedTuple):
    strom: str
    model: str


class Past(NamedTuple):
    """The model's table `copy` has the rows that `source` names in Strom."""

    source: str
    copy: str


def fingerprint(query):
    """The count of the rows, a checksum of their text, and one of them for the failure's message."""
    return (f"SELECT count(*), sum(hash(text))::VARCHAR, min(text) "
            f"FROM (SELECT concat_ws('|', unpack(coalesce(COLUMNS(*)::VARCHAR, 'NULL'))) AS text FROM ({query}))")


def now_ms():
    return time.time_ns() // 1_000_000


def time_literal(ms):
    return f"make_timestamp({ms * 1000})::TIMESTAMPTZ"


class Scenario:
    def __init__(self, server, model, seed, keys):
        self.server, self.model, self.rng = server, model, random.Random(seed)
        self.tables = [Table(self.rng, keyed=keyed, partitioned=partitioned, keys=keys)
                       for keyed in (False, True) for partitioned in (False, True)]
        self.pasts = {table.name: [] for table in self.tables}
        self.copies = (f"copy{number}" for number in itertools.count())
        self.instants = []

    def apply(self, writes):
        """Runs the writes on both sides, and compares their counts."""
        print(*(f"{write.strom};" for write in writes), sep="\n")  # pytest shows this only for a failed test
        for write, rows in zip(writes, run_script(self.server, [write.strom for write in writes], "--write"), strict=True):
            counts = self.model.run(write.model)
            if write.strom.startswith(("INSERT", "UPDATE", "DELETE")):
                assert rows == [[sum(count for [[count]] in counts)]], f"wrong count of: {write.strom}"

    def create(self):
        options = OPTIONS | (EARLY_COMPACTION if self.server.options["datalake.format"] == "paimon" else {})
        self.apply([table.create(options) for table in self.tables] + [table.insert(first=True) for table in self.tables])

    def change(self):
        """A past state has today's columns, so a schema change applies to the model's copies too."""
        writes = []
        for table in self.tables:
            for _ in range(self.rng.randint(1, 3)):
                if self.rng.random() < 0.25:
                    action, names = table.alter(), [table.name, *(past.copy for past in self.pasts[table.name])]
                    writes.append(Write(f"ALTER TABLE {table.name} {action}", [f"ALTER TABLE {name} {action}" for name in names]))
                writes.append(table.write())
        self.apply(writes)

    def remember(self, table, source):
        past = Past(source, next(self.copies))
        self.model.run([f"CREATE TABLE {past.copy} AS FROM {table.name}"])
        self.pasts[table.name].append(past)
        return past

    def remember_time(self):
        instant = now_ms()
        poll(lambda: now_ms() > instant, "the clock stands still")  # The next write must get a later timestamp.
        self.instants.append(instant)
        for table in self.tables:
            self.remember(table, f"{table.name} AT (TIMESTAMP => {time_literal(instant)})")

    def tier(self, tables):
        print(f"-- lake sync {' '.join(table.name for table in tables)}")
        for table in tables:
            sync(self.server, table.name)

    def tier_and_check_lake(self, tables):
        self.tier(tables)
        checks = []
        for table in tables:
            [status] = json.loads(cli.strom(self.server, "lake", "status", table.name, "--output", "json"))["tables"]
            past = self.remember(table, f"{table.name} AT (VERSION => {status['snapshot']})")
            names = ", ".join(column.name for column in table.columns)
            checks.append(Check(f'SELECT {names} FROM "{table.name}$lake"', f"FROM {past.copy}"))
        return checks

    def replay(self, table, instant):
        """A query that rebuilds the table as of any millisecond, even one in the middle of a statement, from its log."""
        names = ", ".join(column.name for column in table.columns)
        if not table.keyed:
            return f"SELECT {names} FROM {table.name} WHERE __timestamp <= {time_literal(instant)}"
        return (f'SELECT {names} FROM "{table.name}$changelog" WHERE _commit_timestamp <= {time_literal(instant)} QUALIFY '
                f"row_number() OVER (PARTITION BY {table.key_names} ORDER BY _log_offset DESC) = 1 AND _change_type <> 'delete'")

    def checks(self, count):
        found = []
        for table in self.tables:
            present, pasts = Past(table.name, table.name), self.pasts[table.name]
            cases = [("FROM {t}", present), ("FROM {t}", self.rng.choice(pasts))]
            for _ in range(count):
                cases.append((table.query(self.tables), self.rng.choice([present, present, self.rng.choice(pasts)])))
            found += [Check(query.replace("{t}", past.source), query.replace("{t}", past.copy)) for query, past in cases]
            number = self.rng.randrange(len(self.instants))
            timed = [past for past in pasts if "TIMESTAMP" in past.source]
            found.append(Check(self.replay(table, self.instants[number]), f"FROM {timed[number].copy}"))
        return found

    def compare(self, checks):
        if not checks:
            return
        expected = self.model.run(fingerprint(check.model) for check in checks)
        merge_memory = self.rng.choice(["64mb", "64mb", f"{self.tables[0].keys // 8}kb"])  # The small one holds some tails.
        for path in READ_PATHS:
            found = run_on_path(self.server, path, [fingerprint(check.strom) for check in checks], "--merge-memory", merge_memory)
            for check, ours, theirs in zip(checks, found, expected, strict=True):
                assert ours == theirs, f"with direct_parquet_scan = {path} and --merge-memory {merge_memory}: {check.strom}"

    def compare_at_commits(self):
        """The model has no state within a statement, so these times are compared with a replay, which checks() has verified."""
        logs = [f'SELECT DISTINCT epoch_ms(_commit_timestamp) FROM "{table.name}$changelog" ORDER BY 1' for table in self.tables]
        queries = []
        for table, commits in zip(self.tables, run_script(self.server, logs), strict=True):
            for share in (self.rng.random() for _ in range(4)):
                [commit] = commits[int(share * len(commits))]
                for instant in (max(commit - 1, commits[0][0]), commit):
                    queries += [f"FROM {table.name} AT (TIMESTAMP => {time_literal(instant)})", self.replay(table, instant)]
        found = run_script(self.server, [fingerprint(query) for query in queries])
        for query, ours, replayed in zip(queries[::2], found[::2], found[1::2], strict=True):
            assert ours == replayed, f"the changelog disagrees with: {query}"

    def run(self, rounds, queries):
        self.create()
        self.remember_time()
        self.compare(self.tier_and_check_lake(self.tables) + self.checks(queries))
        for path in READ_PATHS:
            for table in self.tables:
                assert reads_files_directly(self.server, path, f"FROM {table.name}") == (path == "true"), table.name
        with concurrent.futures.ThreadPoolExecutor(1) as background:
            for _ in range(rounds):
                tiering = [background.submit(self.tier, self.some_tables())]
                self.change()
                self.remember_time()
                tiering.append(background.submit(self.tier, self.some_tables()))
                self.compare(self.checks(queries))
                for future in tiering:
                    future.result()
                self.compare(self.tier_and_check_lake(self.some_tables()))
        self.compare_at_commits()

    def some_tables(self):
        return [table for table in self.tables if self.rng.random() < 0.35]

    def has_compacted(self):
        listings = (cli.strom(self.server, "lake", "snapshots", table.name).lower() for table in self.tables)
        return any(word in listing for listing in listings for word in ("compact", "replace"))


def run_scenario(server, seed, *, keys, rounds, queries):
    seed = int(os.environ.get("STROM_SQL_SEED", seed))
    with DuckDb() as model:
        scenario = Scenario(server.start(), model, seed, keys)
        try:
            scenario.run(rounds, queries)
        except AssertionError as error:
            error.add_note(f"STROM_SQL_SEED={seed}; the captured output has the writes so far")
            raise
    return scenario


@pytest.mark.parametrize(("lake_format", "seed"), [("paimon", 1), ("iceberg", 2)])
def test_strom_agrees_with_duckdb(make_server, tmp_path, lake_format, seed):
    run_scenario(make_server(lake_options(lake_format, tmp_path / "lake")), seed, keys=300, rounds=2, queries=5)


@pytest.mark.full
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("lake_format", FORMATS)
@pytest.mark.parametrize("seed", [3, 4, 5])
def test_strom_agrees_with_duckdb_across_compactions(make_server, tmp_path, lake_format, seed):
    server = make_server(lake_options(lake_format, tmp_path / "lake"))
    assert run_scenario(server, seed, keys=1000, rounds=20, queries=8).has_compacted()


@pytest.mark.full
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("lake_format", FORMATS)
def test_strom_agrees_with_duckdb_on_files_with_several_row_groups(make_server, tmp_path, lake_format):
    run_scenario(make_server(lake_options(lake_format, tmp_path / "lake")), 6, keys=400_000, rounds=2, queries=6)

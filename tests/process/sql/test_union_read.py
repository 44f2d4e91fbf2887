"""SQL and `strom scan` on lake tables: the lake snapshot plus the log after it."""

import concurrent.futures
import json
import os
import pathlib
import random
import shutil
import subprocess
import threading

import pytest

import cli
import sql
from harness import poll
from lake import FORMATS, create_lake_table, lake_options, sync, table_location
from server import BINARY, Server

COLUMNS = ["day STRING", "id INT", "n INT"]
KEYED = ["--primary-key", "day,id", "--partition-by", "day", "--buckets", "2"]
SHORT_LOG = {"table.log.ttl": "1ms"}
FEW_SNAPSHOTS = {
    "paimon": {"paimon.snapshot.num-retained.min": "2", "paimon.snapshot.num-retained.max": "2"},
    "iceberg": {"iceberg.history.expire.min-snapshots-to-keep": "2", "iceberg.history.expire.max-snapshot-age-ms": "1"},
}


@pytest.fixture(scope="module", params=FORMATS)
def site(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("union")
    retention = {"log.retention.check-interval": "100ms", "log.retention.roll-active-segment.enabled": "true"}
    with Server(directory).with_options({**lake_options(request.param, directory / "warehouse"), **retention}) as server:
        server.format = request.param
        yield server.start()


def put(site, table, rows, command="upsert"):
    cli.write(site, command, table, [dict(zip(("day", "id", "n"), row, strict=False)) for row in rows])


def scanned(site, table, *arguments):
    done = cli.run(site, "scan", table, "--output", "json", *arguments)
    assert (done.returncode, done.stderr) == (0, ""), done.stderr
    return [tuple(json.loads(line).values()) for line in done.stdout.splitlines()]


def await_empty_log(site, table):
    poll(lambda: cli.run(site, "scan", table, "--no-lake", "--output", "json").stdout == "", "the log was not deleted")


def test_the_tail_overrides_the_lake(site):
    create_lake_table(site, "keyed", COLUMNS, *KEYED)
    assert sql.values(site, "FROM keyed") == []
    put(site, "keyed", [(day, key, 0) for day in "ab" for key in range(3)])
    assert sql.values(site, "SELECT count(*) FROM keyed") == [(6,)]
    sync(site, "keyed")
    put(site, "keyed", [("a", 0, 1), ("a", 0, 2), ("a", 7, 1), ("a", 8, 1), ("c", 0, 1)])
    put(site, "keyed", [("a", 1), ("a", 8)], "delete")
    expected = [("a", 0, 2), ("a", 2, 0), ("a", 7, 1), ("b", 0, 0), ("b", 1, 0), ("b", 2, 0), ("c", 0, 1)]
    assert sql.values(site, "FROM keyed ORDER BY ALL") == sorted(scanned(site, "keyed")) == expected
    assert sql.values(site, "--merge-memory", "1b", "FROM keyed ORDER BY ALL") == expected
    # A filter on a value must not bring back the version in the lake.
    assert sql.values(site, "SELECT id FROM keyed WHERE day = 'a' AND n = 0") == [(2,)]
    assert scanned(site, "keyed", "--where", "n = 0", "--partition", "day=a", "--columns", "id") == [(2,)]
    with sql.Follower(site, "keyed", "--changelog", "--from", "snapshot") as follower:
        assert sorted(tuple(row.values()) for row in follower.take(7)) == [("insert", *row) for row in expected]
        put(site, "keyed", [("b", 1)], "delete")
        assert follower.take(1) == [{"_change_type": "delete", "day": "b", "id": 1, "n": 0}]


def test_a_partition_that_only_the_lake_holds(site):
    create_lake_table(site, "expired", COLUMNS, *KEYED)
    put(site, "expired", [("old", 1, 1), ("old", 2, 2), ("new", 1, 3)])
    sync(site, "expired")
    cli.strom(site, "partition", "drop", "expired", "day=old")
    assert sql.values(site, "SELECT n FROM expired ORDER BY n") == [(1,), (2,), (3,)]
    assert sql.values(site, "SELECT n FROM expired WHERE day IN ('old', 'new') AND id = 1 ORDER BY n") == [(1,), (3,)]
    assert sql.values(site, "--no-lake", "SELECT n FROM expired") == [(3,)]
    with sql.Follower(site, "expired", "--changelog", "--from", "snapshot", "--partition", "day=old") as follower:
        assert sorted(row["n"] for row in follower.take(2)) == [1, 2]


@pytest.mark.parametrize("kind, value, literal", [("DATE", "2024-02-29", "DATE '2024-02-29'"), ("INT", -7, "-7"),
                                                  ("TIMESTAMP(3)", "2024-02-29 13:45:07.123", "'2024-02-29 13:45:07.123'")])
def test_typed_partitions_are_matched_with_the_lake(site, kind, value, literal):
    table = f"by_{kind[:3].lower()}"
    create_lake_table(site, table, [f"day {kind}", *COLUMNS[1:]], *KEYED)
    put(site, table, [(value, 1, 0), (value, 2, 0)])
    sync(site, table)
    put(site, table, [(value, 2, 1), (value, 3, 1)])
    expected = [(value, 1, 0), (value, 2, 1), (value, 3, 1)]
    assert sql.values(site, f"FROM {table} ORDER BY id; FROM {table} WHERE day = {literal} ORDER BY id") == expected * 2


@pytest.mark.parametrize("bucketing", [[], ["--bucket-by", "id"]])
def test_a_log_continues_from_the_lake(site, bucketing):
    table = f"log{len(bucketing)}"
    create_lake_table(site, table, COLUMNS, "--buckets", "2", *bucketing, properties=SHORT_LOG)
    for step in range(3):
        put(site, table, [("a", 4 * step + i, step) for i in range(4)], "append")
        if step == 1:
            sync(site, table)
            await_empty_log(site, table)
    rows = scanned(site, table, "--columns", "id,__bucket,__offset,__timestamp")
    assert sorted(row[0] for row in rows) == list(range(12))
    for bucket in range(2):
        own = [row for row in rows if row[1] == bucket]
        assert [row[2] for row in own] == list(range(len(own)))
        assert scanned(site, table, "--columns", "id", "--bucket", bucket, "--from", 1) == [row[:1] for row in own[1:]]
    for first in (4, 8):
        time = min(row[3] for row in rows if row[0] >= first)
        assert sorted(scanned(site, table, "--columns", "id", "--from", time)) == [(key,) for key in range(first, 12)]
    assert scanned(site, table, "--columns", "n", "--last", 8) == [(1,)] * 4 + [(2,)] * 4
    assert sql.values(site, f"SELECT count(*), sum(id) FROM {table}; SELECT n FROM {table} WHERE id = 5") == [(12, 66), (1,)]
    with sql.Follower(site, table) as follower:
        assert sorted(row["id"] for row in follower.take(12)) == list(range(12))
        put(site, table, [("a", 12, 3)], "append")
        assert follower.take(1) == [{"day": "a", "id": 12, "n": 3}]


def test_a_column_added_after_tiering_is_null_in_the_lake(site):
    create_lake_table(site, "grown", COLUMNS[:2])
    put(site, "grown", [("a", 1)], "append")
    sync(site, "grown")
    cli.strom(site, "table", "alter", "grown", "--add-column", "n INT")
    put(site, "grown", [("a", 2, 5)], "append")
    assert sql.values(site, "FROM grown ORDER BY id") == [("a", 1, None), ("a", 2, 5)]


def test_an_unreadable_lake_never_loses_rows_silently(site):
    for table, properties in (("whole", {}), ("trimmed", SHORT_LOG)):
        create_lake_table(site, table, COLUMNS, properties=properties)
        put(site, table, [("a", 1, 1)], "append")
        sync(site, table)
        if properties:
            await_empty_log(site, table)
        # The worker may still be writing there, so the directory goes in one step.
        shutil.move(table_location(site.format, site.directory / "warehouse", table), site.directory / f"removed-{table}")
    done = cli.run(site, "sql", "SELECT id FROM whole", "--output", "csv")
    assert done.stdout == "id\n1\n"
    assert "Reading all rows from the servers instead" in done.stderr
    assert "cannot read snapshot" in cli.failure(site, "sql", "FROM trimmed")
    assert "--no-lake" in cli.failure(site, "scan", "trimmed")


@pytest.mark.parametrize(("direct", "ids"), [("true", 1), ("false", 3)])
def test_a_scan_starts_again_if_its_snapshot_is_replaced_before_the_first_row(site, tmp_path, direct, ids):
    """The scan waits on a named pipe in place of its only file, and then fails to read it, as after an expiry.

    After DuckDB's reader, Strom's takes over at the statement's cut. After its own failure, it takes a new one.
    """
    table = f"raced_{direct}"
    create_lake_table(site, table, COLUMNS, properties={"table.datalake.auto-compaction": "false"})
    put(site, table, [("a", 1, 1)], "append")
    sync(site, table)
    file, = (site.directory / table_location(site.format, "warehouse", table)).rglob("*.parquet")
    saved, pipe = file.rename(tmp_path / "saved"), tmp_path / "pipe"
    os.mkfifo(pipe)
    file.symlink_to(pipe)
    script = f"SET direct_parquet_scan = {direct}; SELECT sum(id) AS ids FROM {table}"
    command = [BINARY, "sql", script, "--output", "csv", "--server", f"localhost:{site.port}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as query:
        try:
            threads = pathlib.Path(f"/proc/{query.pid}/task")
            poll(lambda: any(state.read_text() in ("wait_for_partner", "fifo_open") for state in threads.glob("*/wchan")),
                 "the scan does not open the file")
            saved.replace(file)
            put(site, table, [("a", 2, 2)], "append")
            sync(site, table)
            os.close(os.open(pipe, os.O_WRONLY))
            assert query.communicate(timeout=60) == (f"ids\n{ids}\n", "")
        finally:
            query.kill()


class History:
    """Seeded writes to one table. states[i] is the table after i writes; the last one may not be acknowledged yet."""

    def __init__(self, site, table, keyed, seed):
        self.site, self.table, self.keyed, self.random = site, table, keyed, random.Random(seed)
        self.states, self.acknowledged = [{}], 0

    def write(self):
        state, step = dict(self.states[-1]), len(self.states)
        keys = [(self.random.choice("ab"), self.random.randrange(25) if self.keyed else 100 * step + i) for i in range(12)]
        deletes = self.keyed and step % 4 == 0
        for key in keys:
            state.pop(key, None) if deletes else state.update({key: step})
        self.states.append(state)
        command = "delete" if deletes else "upsert" if self.keyed else "append"
        put(self.site, self.table, keys if deletes else [(*key, step) for key in keys], command)
        self.acknowledged = step

    def check(self, *command):
        """Each key is returned at most once, in a version that was current at some time during the read."""
        first = self.acknowledged
        done = cli.run(self.site, *command, "--output", "json")
        possible = self.states[first:]
        if done.returncode != 0 and "may have expired during the scan" in done.stderr:
            return False
        assert (done.returncode, done.stderr) == (0, "")
        rows = [json.loads(line) for line in done.stdout.splitlines()]
        found = {(row["day"], row["id"]): row["n"] for row in rows}
        assert len(found) == len(rows), "a row was returned twice"
        for key in set(found).union(*possible):
            assert found.get(key) in {state.get(key) for state in possible}, f"{key} after write {first}"
        return True


LONG = [pytest.mark.full, pytest.mark.timeout(900)]


@pytest.mark.parametrize("keyed, seed, rounds", [(True, 1, 7), pytest.param(True, 2, 20, marks=LONG),
                                                 pytest.param(False, 3, 20, marks=LONG)])
def test_reads_match_a_model_during_writes_tiering_compaction_and_expiry(site, keyed, seed, rounds):
    table = f"model_{keyed:d}_{seed}"
    layout = KEYED if keyed else KEYED[2:]
    create_lake_table(site, table, COLUMNS, *layout, properties={**SHORT_LOG, **FEW_SNAPSHOTS[site.format]})
    history, finished = History(site, table, keyed, seed), threading.Event()
    commands = [("sql", f"FROM {table}"), ("scan", table), ("sql", f"FROM {table}", "--merge-memory", "4kb")]

    def read():
        completed = 0
        while not finished.is_set():
            completed += history.check(*commands[completed % len(commands)])
        return completed

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        reading = pool.submit(read)
        try:
            for _ in range(rounds):
                history.write()
                tiering = pool.submit(sync, site, table)
                history.write()
                tiering.result()
        finally:
            finished.set()
        assert reading.result() > 0
    assert all(history.check(*command) for command in commands)
    location = site.directory / table_location(site.format, "warehouse", table)
    if site.format == "paimon":
        snapshots = list(location.glob("snapshot/snapshot-*"))
        commits = int((location / "snapshot/LATEST").read_text())
    else:
        version = (location / "metadata/version-hint.text").read_text().strip()
        metadata = json.loads((location / f"metadata/v{version}.metadata.json").read_text())
        snapshots, commits = metadata["snapshots"], metadata["last-sequence-number"]
    assert commits > rounds, "nothing was compacted"
    assert 0 < len(snapshots) < rounds, "no snapshot has expired"

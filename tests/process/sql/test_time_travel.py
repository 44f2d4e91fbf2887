"""`strom scan --as-of`, the lake's snapshots, and the lake alone, against a model that remembers every state."""

import datetime
import json
import os
import pathlib
import random
import re
import shutil
import time

import pytest

import cli
import sql
from harness import poll
from lake import FORMATS, create_lake_table, lake_options, sync, table_location
from server import Server
from tiering import local_bases

SEED = int(os.environ.get("STROM_SEED", "1"))
COLUMNS = ["day STRING", "id INT", "n INT"]
KEYED = ["--primary-key", "id,day", "--bucket-by", "id"]
BY_DAY = ["--partition-by", "day"]
WAL = ["--set", "table.changelog.image=WAL"]
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
MILLISECOND = datetime.timedelta(milliseconds=1)
# A changelog is deleted only up to a KV snapshot.
RETENTION = {"kv.snapshot.interval": "200ms", "log.retention.check-interval": "50ms",
             "log.retention.roll-active-segment.enabled": "true"}


@pytest.fixture(scope="module", params=FORMATS)
def site(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("travel")
    with Server(directory).with_options(lake_options(request.param, directory / "warehouse") | RETENTION) as server:
        server.format, server.warehouse = request.param, directory / "warehouse"
        yield server.start()


@pytest.fixture(scope="module")
def plain(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("plain")).with_options(RETENTION) as server:
        yield server.start()


def now_ms():
    return time.time_ns() // 1_000_000


def mark():
    """Returns a millisecond that is after everything done so far, and before everything that follows."""
    moment = now_ms()
    poll(lambda: now_ms() > moment, "the clock stands still", 10, 0.001)
    return moment


def text(moment):
    return (EPOCH + moment * MILLISECOND).isoformat(timespec="milliseconds")


def millis(instant):
    return (datetime.datetime.fromisoformat(instant) - EPOCH) // MILLISECOND


def put(site, table, rows, command="upsert"):
    cli.write(site, command, table, [dict(zip(("day", "id", "n"), row, strict=False)) for row in rows])
    return mark()


def scanned(site, table, *arguments):
    done = cli.run(site, "scan", table, "--output", "json", *arguments)
    assert (done.returncode, done.stderr) == (0, ""), done.stderr
    return sorted(tuple(json.loads(line).values()) for line in done.stdout.splitlines())


def as_of(site, table, moment, *arguments):
    return scanned(site, table, "--as-of", text(moment), *arguments)


def at(table, moment):
    return f"{table} AT (TIMESTAMP => TIMESTAMPTZ '{text(moment)}')"


def refusal(site, table, moment, reason, *arguments):
    """Returns the earliest possible time that the error names, or None for the present."""
    done = cli.run(site, "scan", table, "--as-of", text(moment), "--output", "json", *arguments)
    assert (done.returncode, done.stdout) == (1, ""), done.stderr
    assert reason in done.stderr
    named = re.search(r"the earliest possible time is (the present|\S+Z)", done.stderr)[1]
    return None if named == "the present" else millis(named)


def expire_log(site, table):
    """Deletes the whole log, of which a lake must have every row."""
    cli.expire_rows(site, table)
    changes = ("scan", table, "--changelog", "--no-lake", "--output", "json", "--timeout", "2s")
    poll(lambda: (done := cli.run(site, *changes)).returncode == 0 and not done.stdout, "the log was not deleted")
    cli.strom(site, "table", "alter", table, "--set", "table.log.ttl=7d")


def snapshots(site, table):
    return json.loads(cli.strom(site, "lake", "snapshots", table, "--output", "json"))


def data_files(site, table):
    return set(pathlib.Path(table_location(site.format, site.warehouse, table)).rglob("*.parquet"))


def destroy(files):
    """A scan that opens one of these files fails."""
    assert files
    for path in files:
        path.write_bytes(bytes(path.stat().st_size))


class History:
    """Writes random changes to a table, and remembers its rows after each."""

    def __init__(self, site, table, keyed):
        print(f"STROM_SEED={SEED}")
        self.site, self.table, self.keyed = site, table, keyed
        self.random = random.Random(f"{SEED}/{table}")
        self.rows = {}
        self.states = {mark(): []}

    def change(self, deletes=True):
        keys = [(self.random.choice("ab"), self.random.randrange(12)) for _ in range(self.random.randrange(8, 60))]
        if self.keyed and deletes and self.rows and self.random.random() < 0.35:
            moment = put(self.site, self.table, keys[:8], "delete")
            self.rows = {key: row for key, row in self.rows.items() if key not in keys[:8]}
        else:
            rows = [(*key, self.random.randrange(100)) for key in keys]
            moment = put(self.site, self.table, rows, "upsert" if self.keyed else "append")
            for row in rows:
                self.rows[row[:2] if self.keyed else len(self.rows)] = row
        self.states[moment] = sorted(self.rows.values())
        return moment

    def state(self, moment):
        return self.states[max(known for known in self.states if known <= moment)]

    def check(self, since=0):
        for moment, rows in self.states.items():
            if moment >= since:
                assert as_of(self.site, self.table, moment) == rows, text(moment)
        moment = self.random.choice([moment for moment in self.states if moment >= since])
        expected = [(n,) for day, _, n in self.states[moment] if day == "a" and n < 50]
        assert as_of(self.site, self.table, moment, "--where", "day = 'a' AND n < 50", "--columns", "n") == sorted(expected)


SHAPES = {"log": [], "log_by_day": BY_DAY, "keyed": KEYED, "keyed_by_day": KEYED + BY_DAY, "wal": KEYED + WAL}


def shapes(*quick):
    return [pytest.param(shape, marks=() if shape in quick else pytest.mark.full) for shape in SHAPES]


@pytest.mark.parametrize("shape", shapes("log_by_day", "keyed"))
def test_every_state_of_a_table_without_a_lake(plain, shape):
    sql.create(plain, shape, COLUMNS, "--buckets", "2", *SHAPES[shape])
    history = History(plain, shape, "--primary-key" in SHAPES[shape])
    for _ in range(6):
        history.change()
    history.check()


@pytest.mark.parametrize("shape", shapes("keyed_by_day"))
def test_every_state_of_a_lake_table(site, shape):
    create_lake_table(site, shape, COLUMNS, "--buckets", "2", *SHAPES[shape])
    history = History(site, shape, "--primary-key" in SHAPES[shape])
    for step in range(7):
        history.change()
        if step in (1, 4):
            sync(site, shape)
    history.check()
    if not history.keyed:
        sync(site, shape)
        expire_log(site, shape)
        history.change()
        history.check()


def test_the_exact_millisecond_of_a_change(plain):
    sql.create(plain, "exact", COLUMNS, *KEYED)
    put(plain, "exact", [("a", 1, 1), ("a", 2, 1)])
    put(plain, "exact", [("a", 1, 2)])
    changes = cli.scan(plain, "exact", "--changelog", "--metadata")
    committed = millis(changes[-1]["__timestamp"])
    assert as_of(plain, "exact", committed - 1) == [("a", 1, 1), ("a", 2, 1)]
    assert as_of(plain, "exact", committed) == as_of(plain, "exact", now_ms() + 2000) == [("a", 1, 2), ("a", 2, 1)]
    assert as_of(plain, "exact", committed - 1, "--changelog", "--columns", "id") == [("insert", 1), ("insert", 2)]
    later = as_of(plain, "exact", committed, "--changelog", "--from", text(committed), "--columns", "n")
    assert later == [("update_after", 2), ("update_before", 1)]
    assert scanned(plain, "exact", "--as-of", "-0s") == [("a", 1, 2), ("a", 2, 1)]


def test_times_outside_the_life_of_a_table(plain):
    sql.create(plain, "reborn", COLUMNS, *KEYED)
    first_life = put(plain, "reborn", [("a", 1, 1)])
    cli.strom(plain, "table", "drop", "reborn")
    sql.create(plain, "reborn", COLUMNS, *KEYED)
    created = refusal(plain, "reborn", first_life, "did not exist yet")
    assert created > first_life
    assert as_of(plain, "reborn", created) == []
    assert sql.sandboxed(plain, f"FROM {at('reborn', first_life)}")["error"]["kind"] == "invalid"
    assert "in the future" in cli.failure(plain, "scan", "reborn", "--as-of", text(now_ms() + 3_600_000))
    assert "expected a time" in cli.failure(plain, "scan", "reborn", "--as-of", "yesterday")
    assert "has no lake" in cli.failure(plain, "scan", "reborn", "--lake-only")
    assert "has no lake" in cli.failure(plain, "lake", "snapshots", "reborn")


def test_current_rows_are_undone_as_far_as_the_changelog_reaches(plain):
    sql.create(plain, "trimmed", COLUMNS, *KEYED)
    history = History(plain, "trimmed", True)
    lost = history.change()
    expire_log(plain, "trimmed")
    kept = history.change(deletes=False)
    for _ in range(4):
        history.change()
    earliest = refusal(plain, "trimmed", lost, "has expired up to offset")
    assert lost < earliest <= kept
    assert refusal(plain, "trimmed", earliest - 1, "has expired") == earliest
    assert as_of(plain, "trimmed", earliest)
    history.check(since=kept)


@pytest.mark.parametrize("image", [pytest.param("FULL", marks=pytest.mark.full), "WAL"])
def test_a_lake_table_whose_changelog_has_expired(site, image):
    table = f"expired_{image.lower()}"
    create_lake_table(site, table, COLUMNS, *KEYED, properties={"table.changelog.image": image})
    history = History(site, table, True)
    lost = history.change()
    sync(site, table)
    expire_log(site, table)
    kept = history.change(deletes=False)
    sync(site, table)
    tiered = mark()
    poll(lambda: image == "FULL" or now_ms() > tiered + 1000, "the clock stands still")  # the allowance for the worker's clock
    for step in range(5):
        history.change()
        if step in (1, 3):
            sync(site, table)
    # Without before images, the earliest base is the first snapshot after the gap.
    earliest = refusal(site, table, lost, "has expired")
    assert lost < earliest <= (kept if image == "FULL" else tiered)
    assert image == "FULL" or as_of(site, table, earliest) == history.state(kept)
    history.check(since=tiered if image == "WAL" else kept)


@pytest.mark.full
def test_an_earlier_snapshot_is_the_base_if_it_is_nearer(site):
    create_lake_table(site, "near", COLUMNS, *KEYED)
    put(site, "near", [("a", key, 0) for key in range(5)])
    sync(site, "near")
    expire_log(site, "near")
    before = put(site, "near", [("a", 1, 1)])
    put(site, "near", [("a", 2, 1)])
    sync(site, "near")
    snapshot = mark()
    after = put(site, "near", [("a", 3)], "delete")
    poll(lambda: now_ms() > snapshot + 1000, "the clock stands still")  # the allowance for the worker's clock
    files = data_files(site, "near")
    put(site, "near", [("a", key % 5, key) for key in range(500)])
    sync(site, "near")
    destroy(data_files(site, "near") - files)
    assert as_of(site, "near", before, "--columns", "id,n") == [(0, 0), (1, 1), (2, 0), (3, 0), (4, 0)]
    assert as_of(site, "near", after, "--columns", "id,n") == [(0, 0), (1, 1), (2, 1), (4, 0)]
    assert "near" in cli.failure(site, "scan", "near", "--as-of", "-0s")


@pytest.mark.full
def test_a_lake_table_keeps_rows_past_their_ttl(site):
    create_lake_table(site, "kept", COLUMNS, *KEYED, properties={"table.kv.ttl": "1ms"})
    first = put(site, "kept", [("a", 1, 1), ("a", 2, 1)])
    poll(lambda: not cli.scan(site, "kept", "--no-lake"), "the rows did not expire")
    second = put(site, "kept", [("a", 1, 2)])
    sync(site, "kept")
    assert as_of(site, "kept", first) == [("a", 1, 1), ("a", 2, 1)]
    assert as_of(site, "kept", second) == [("a", 1, 2), ("a", 2, 1)]


@pytest.mark.parametrize("site", ["paimon"], indirect=True)
@pytest.mark.full
def test_late_rows_of_a_historical_partition(site):
    late = {"table.auto-partition.enabled": "true", "table.auto-partition.time-zone": "UTC",
            "table.datalake.historical-partition.enabled": "true"}
    create_lake_table(site, "late", COLUMNS, *KEYED, *BY_DAY, properties=late)
    one = put(site, "late", [("20200101", 1, 1), ("20200101", 2, 1)])
    assert as_of(site, "late", one) == [("20200101", 1, 1), ("20200101", 2, 1)]
    sync(site, "late")
    two = put(site, "late", [("20200101", 1, 2)])
    put(site, "late", [("20200101", 2)], "delete")
    assert as_of(site, "late", two) == [("20200101", 1, 2), ("20200101", 2, 1)]


@pytest.mark.full
def test_a_changelog_in_remote_storage(make_server, tmp_path):
    remote = {"remote.data.dir": tmp_path / "remote", "remote.log.task-interval-duration": "50ms", "log.segment.file-size": "1kb"}
    server = make_server(RETENTION | remote).start()
    sql.create(server, "remote", COLUMNS, *KEYED, "--set", "table.log.tiered.local-segments=1")
    history = History(server, "remote", True)
    for _ in range(6):
        history.change()
    poll(lambda: min(local_bases(server.directory / "data"), default=0) > 0, "no local segment was deleted")
    history.check()


def test_updates_without_before_images_cannot_be_undone(plain):
    sql.create(plain, "blind", COLUMNS, *KEYED, *WAL)
    put(plain, "blind", [("a", 1, 1), ("a", 2, 1)])
    expire_log(plain, "blind")
    before = put(plain, "blind", [("a", 1, 2)])
    put(plain, "blind", [("a", 2, 2)])
    earliest = refusal(plain, "blind", before, "table.changelog.image=WAL")
    assert earliest > before
    assert as_of(plain, "blind", earliest) == [("a", 1, 2), ("a", 2, 2)]


def test_a_log_that_has_lost_rows_is_refused(plain):
    sql.create(plain, "aged", COLUMNS)
    put(plain, "aged", [("a", 1, 1)], "append")
    both = put(plain, "aged", [("a", 2, 1)], "append")
    expire_log(plain, "aged")
    later = put(plain, "aged", [("a", 3, 1)], "append")
    assert refusal(plain, "aged", both, "retention has deleted the first 2 records") is None
    assert as_of(plain, "aged", later, "--changelog", "--columns", "id") == [("insert", 3)]


@pytest.mark.full
def test_rows_that_expired_before_the_lake_was_enabled(site):
    sql.create(site, "late_lake", COLUMNS)
    lost = put(site, "late_lake", [("a", 1, 1)], "append")
    expire_log(site, "late_lake")
    put(site, "late_lake", [("a", 2, 1)], "append")
    cli.strom(site, "table", "alter", "late_lake", "--set", "table.datalake.enabled=true")
    sync(site, "late_lake")
    assert as_of(site, "late_lake", refusal(site, "late_lake", lost, "missing from the lake")) == [("a", 2, 1)]


@pytest.mark.full
def test_merge_engines_and_changed_columns(site):
    create_lake_table(site, "first", COLUMNS, *KEYED, properties={"table.merge-engine": "first_row"})
    one = put(site, "first", [("a", 1, 1)])
    two = put(site, "first", [("a", 1, 2), ("a", 2, 2)])
    sync(site, "first")
    cli.strom(site, "table", "alter", "first", "--add-column", "note STRING")
    cli.strom(site, "table", "alter", "first", "--rename-column", "n=total")
    cli.write(site, "upsert", "first", [{"day": "a", "id": 3, "total": 3, "note": "new"}])
    sync(site, "first")
    assert as_of(site, "first", one, "--columns", "id,total,note") == [(1, 1, None)]
    assert as_of(site, "first", two, "--columns", "id,total,note") == [(1, 1, None), (2, 2, None)]
    oldest = snapshots(site, "first")[0]["snapshot"]
    assert scanned(site, "first", "--lake-snapshot", oldest, "--columns", "total,note") == [(1, None), (2, None)]


def test_rows_expire_by_their_ttl_at_that_time(plain):
    columns = ["day STRING", "id INT", "n BIGINT"]
    sql.create(plain, "by_column", columns, *KEYED, "--set", "table.kv.ttl=1h", "--set", "table.kv.ttl.time-column=n")
    expiry = now_ms() + 1500
    written = put(plain, "by_column", [("a", 1, expiry - 3_600_000), ("a", 2, None), ("a", 3, 0)])
    expected = [(1,), (2,)] if written < expiry else [(2,)]
    assert as_of(plain, "by_column", max(written, expiry - 1), "--columns", "id") == expected
    assert as_of(plain, "by_column", max(written, expiry), "--columns", "id") == [(2,)]
    sql.create(plain, "by_commit", COLUMNS, *KEYED, "--set", "table.kv.ttl=1s")
    put(plain, "by_commit", [("a", 1, 1)])
    committed = millis(cli.scan(plain, "by_commit", "--changelog", "--metadata")[0]["__timestamp"])
    assert as_of(plain, "by_commit", committed + 999) == [("a", 1, 1)]
    assert as_of(plain, "by_commit", committed + 1000) == []


@pytest.mark.full
def test_dropped_and_recreated_partitions(site):
    create_lake_table(site, "drops", COLUMNS, *KEYED, *BY_DAY)
    first = put(site, "drops", [("old", 1, 1), ("new", 1, 1)])
    put(site, "drops", [("old", 1, 2), ("new", 1, 2)])
    sync(site, "drops")
    cli.strom(site, "partition", "drop", "drops", "day=old")
    earliest = refusal(site, "drops", first, "partition old was dropped")
    assert as_of(site, "drops", earliest) == [("new", 1, 2), ("old", 1, 2)]
    assert as_of(site, "drops", first, "--partition", "day=new") == [("new", 1, 1)]
    cli.strom(site, "partition", "create", "drops", "day=old")
    put(site, "drops", [("old", 1, 3)])
    assert as_of(site, "drops", earliest) == [("new", 1, 2), ("old", 1, 2)]
    sync(site, "drops")
    earliest = refusal(site, "drops", first, "from a dropped partition")
    assert as_of(site, "drops", earliest) == [("new", 1, 2), ("old", 1, 3)]
    assert as_of(site, "drops", first, "--where", "day = 'new'") == [("new", 1, 1)]


@pytest.mark.full
def test_a_recreated_partition_with_one_trimmed_bucket(site):
    create_lake_table(site, "half", COLUMNS, *KEYED, *BY_DAY, "--buckets", "2")
    put(site, "half", [("a", key, 0) for key in range(10)])
    sync(site, "half")
    cli.strom(site, "partition", "drop", "half", "day=a")
    cli.strom(site, "partition", "create", "half", "day=a")
    put(site, "half", [("a", 0, 1)])
    sync(site, "half")
    expire_log(site, "half")
    before = put(site, "half", [("a", 0, 2)])
    put(site, "half", [("a", key, 3) for key in range(5, 20)])
    sync(site, "half")
    earliest = refusal(site, "half", before, "from a dropped partition")
    assert as_of(site, "half", earliest) == scanned(site, "half")


@pytest.mark.full
def test_a_recreated_partition_whose_every_changelog_is_trimmed(site):
    create_lake_table(site, "cropped", COLUMNS, *KEYED, *BY_DAY, "--buckets", "1")
    put(site, "cropped", [("a", 1, 0)])
    sync(site, "cropped")
    cli.strom(site, "partition", "drop", "cropped", "day=a")
    cli.strom(site, "partition", "create", "cropped", "day=a")
    put(site, "cropped", [("a", 2, 1)])
    sync(site, "cropped")
    expire_log(site, "cropped")
    before = put(site, "cropped", [("a", 2, 2)])
    put(site, "cropped", [("a", 1, 3)])
    sync(site, "cropped")
    earliest = refusal(site, "cropped", before, "may have had rows")
    assert as_of(site, "cropped", earliest) == [("a", 1, 3), ("a", 2, 2)]


@pytest.mark.full
def test_a_recreated_partition_that_overwrote_every_key_before_another_drop(site):
    create_lake_table(site, "refilled", COLUMNS, *KEYED, *BY_DAY, "--buckets", "1")
    first = put(site, "refilled", [("a", 1, 0), ("b", 1, 0)])
    sync(site, "refilled")
    cli.strom(site, "partition", "drop", "refilled", "day=a")
    cli.strom(site, "partition", "create", "refilled", "day=a")
    put(site, "refilled", [("a", 1, 1)])
    sync(site, "refilled")
    cli.strom(site, "partition", "drop", "refilled", "day=b")
    put(site, "refilled", [("a", 1, 2)])
    sync(site, "refilled")
    earliest = refusal(site, "refilled", first, "from a dropped partition", "--partition", "day=a")
    assert as_of(site, "refilled", earliest, "--partition", "day=a") == [("a", 1, 2)]


@pytest.mark.full
def test_partitions_with_different_bucket_counts(plain):
    sql.create(plain, "rescaled", COLUMNS, *KEYED, *BY_DAY)
    put(plain, "rescaled", [("a", key, 0) for key in range(6)])
    cli.strom(plain, "table", "alter", "rescaled", "--buckets", "3")
    zeros = put(plain, "rescaled", [("b", key, 0) for key in range(6)])
    put(plain, "rescaled", [(day, key, 1) for day in "ab" for key in range(3)])
    assert as_of(plain, "rescaled", zeros) == [(day, key, 0) for day in "ab" for key in range(6)]


@pytest.mark.full
def test_snapshots_and_the_lake_alone(site):
    create_lake_table(site, "versions", COLUMNS, *KEYED, "--buckets", "2")
    assert snapshots(site, "versions") == scanned(site, "versions", "--lake-only") == []
    history = History(site, "versions", True)
    tiered = {}
    for _ in range(3):
        moment = history.change(deletes=False)
        sync(site, "versions")
        (registered,) = [entry for entry in snapshots(site, "versions") if entry["registered"]]
        assert registered["writer"] == "tiering"
        tiered[registered["snapshot"]] = history.state(moment)
    history.change(deletes=False)
    assert scanned(site, "versions", "--lake-only") == history.state(moment)
    for snapshot, rows in tiered.items():
        assert scanned(site, "versions", "--lake-snapshot", snapshot) == rows
    assert str(snapshot) in cli.strom(site, "lake", "snapshots", "versions")
    assert "lake snapshot 777 of fluss.versions not found" in cli.failure(site, "scan", "versions", "--lake-snapshot", "777")
    assert "has no changelog" in cli.failure(site, "scan", "versions", "--lake-only", "--changelog")
    shutil.rmtree(table_location(site.format, site.warehouse, "versions"))
    assert "strom lake repair" in cli.failure(site, "scan", "versions", "--lake-only")
    done = cli.run(site, "scan", "versions", "--as-of", text(moment), "--output", "json")
    assert "Reading all rows from the servers" in done.stderr
    assert sorted(tuple(json.loads(line).values()) for line in done.stdout.splitlines()) == history.state(moment)


def test_sql_replays_more_keys_than_fit_in_memory(plain):
    sql.create(plain, "many", COLUMNS, *KEYED)
    put(plain, "many", [("a", key, 0) for key in range(3000)])
    early = put(plain, "many", [("a", key, 1) for key in range(1000)])
    late = put(plain, "many", [("a", key, n) for n in (2, 3) for key in range(3000)])
    put(plain, "many", [("a", key) for key in range(2000)], "delete")
    for moment, total in ((early, 1000), (late, 9000)):
        query = f"SELECT count(*), count(DISTINCT id), sum(n)::INT FROM {at('many', moment)}"
        assert sql.values(plain, "--merge-memory", "1b", query) == [(3000, 3000, total)]


def test_sql_reads_only_the_files_of_a_range_of_time(site):
    create_lake_table(site, "ranged", COLUMNS)
    marks, files = [], []
    for key in range(3):
        marks.append(put(site, "ranged", [("a", key, 0)], "append"))
        sync(site, "ranged")
        files.append(data_files(site, "ranged"))
    expire_log(site, "ranged")
    marks += [put(site, "ranged", [("a", key, 0)], "append") for key in (3, 4, 5)]

    def between(first, last):
        condition = f"__timestamp > TIMESTAMPTZ '{text(marks[first])}' AND __timestamp <= TIMESTAMPTZ '{text(marks[last])}'"
        return [key for (key,) in sql.values(site, f"SELECT id FROM ranged WHERE {condition} ORDER BY id")]

    assert (between(1, 4), between(3, 4), between(4, 3)) == ([2, 3, 4], [4], [])
    destroy(files[0] | (files[2] - files[1]))
    assert between(0, 1) == [1]
    assert "ranged" in cli.failure(site, "sql", "SELECT sum(id) FROM ranged")


def test_a_compacted_topic_is_refused_once_it_lacks_a_record(make_listener):
    clients = make_listener({"remote.log.task-interval-duration": "50ms"})
    server = clients.server
    clients.create("compacted", config={"min.cleanable.dirty.ratio": "0", "max.compaction.lag.ms": "100"})
    clients.produce("compacted", [{"key": "k", "value": "old", "timestamp": 1000}])
    first = mark()
    clients.produce("compacted", [{"key": "k", "value": "new"}])
    assert as_of(server, "kafka.compacted", first, "--columns", "__offset") == [(0,)]
    cli.strom(server, "table", "alter", "kafka.compacted", "--set", "table.kafka.cleanup.policy=compact")
    poll(lambda: len(cli.scan(server, "kafka.compacted")) == 1, "the topic was not compacted")
    earliest = refusal(server, "kafka.compacted", first, "kafka.compacted")
    assert earliest > first
    assert as_of(server, "kafka.compacted", earliest, "--columns", "__offset") == [(1,)]


@pytest.mark.full
def test_the_lake_alone_needs_no_leader(make_cluster):
    cluster = make_cluster({"strom.lake.tiering": "builtin"}, servers=2)
    create_lake_table(cluster, "leaderless", COLUMNS, *KEYED, properties={"table.replication.factor": "1"})
    put(cluster, "leaderless", [("a", 1, 1)])
    sync(cluster, "leaderless")
    cluster.end(cluster.leader("fluss.leaderless")[0])
    error = cli.failure(cluster, "sql", "SELECT count(*) FROM leaderless", "--timeout", "3s")
    assert 'query fluss."leaderless$lake", or run `strom scan fluss.leaderless --lake-only`' in error
    assert scanned(cluster, "leaderless", "--lake-only") == [("a", 1, 1)]
    assert sql.values(cluster, 'SELECT day, id, n FROM fluss."leaderless$lake"') == [("a", 1, 1)]

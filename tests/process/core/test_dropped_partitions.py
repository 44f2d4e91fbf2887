"""Partitions that a drop or an ALTER removes are kept: what an undo returns, what it refuses, and when the data goes."""

import datetime
import json
import re
import shlex
import shutil

import pytest

import secured
import sql
import wire
from cli import failure, run, scan, strom, write
from dropping import check_and_continue, create_filled, records, replacements
from harness import expect, find, poll
from http_api import ANY_PORT, Api
from lake import create_lake_table, lake_options, sync
from lost_logs import data_of
from restoring import BUSY, COLUMNS, ON_DEMAND, by_key, restore, storage
from short_writers import DAY_MS, set_clock
from status_api import await_green

both_kinds = pytest.mark.parametrize("kind", ["partitioned", "partitioned_keyed"])
START_MS = 1_800_000_000_000
RETENTION = "table.auto-partition.num-retention"


def remedy(message):
    return shlex.split(message.split("`strom ")[1].split("`")[0])


def drop(server, table, value):
    """Returns the notice."""
    done = run(server, "partition", "drop", table, f"v={value}")
    assert (done.returncode, done.stdout) == (0, ""), done.stderr
    return done.stderr


def files_of(server, value):
    return find(data_of(server), f"fluss/*/{value}-p*") + find(data_of(server), f"remote.data/*/fluss/*/{value}-p*")


def await_deletion(server, value):
    poll(lambda: not files_of(server, value), f"the files of partition {value} stay", 60)


def keys(server, table):
    return sorted(row["k"] for row in scan(server, table))


@both_kinds
def test_a_partition_returns_with_its_offsets_after_a_kill_and_changes_of_its_table(server, kind):
    create_filled(server, kind)
    strom(server, "table", "alter", kind, "--add-column", "w INT")
    expected = records(server, kind)
    notice = drop(server, kind, "a")
    expect(notice, "dropped partition a with 10 rows; .* can undo this for 1 ?d")
    assert keys(server, kind) == list(range(1, 20, 2))
    strom(server, "table", "alter", kind, "--buckets", 3)
    strom(server, "table", "drop", kind)
    server.kill()
    strom(server.start(), "table", "undrop", kind)
    strom(server, *remedy(notice))
    strom(server, *remedy(notice))  # A client that has lost the response repeats it.
    check_and_continue(server, kind, expected)
    assert not find(data_of(server), "orphaned.logs/*")
    await_green(server)


@both_kinds
def test_an_undo_exchanges_a_recreated_partition_and_can_be_undone(server, kind):
    create_filled(server, kind)
    old = records(server, kind)
    drop(server, kind, "a")
    write(server, "upsert" if "keyed" in kind else "append", kind, [{"k": 0, "v": "a"}, {"k": 50, "v": "a"}])
    new = records(server, kind)
    for expected, removed in ((old, 2), (new, 10), (old, 2)):
        notice = run(server, "table", "undo", kind).stderr
        expect(notice, f"brought back partition a, and dropped partition a with {removed} rows")
        assert records(server, kind) == expected
        server.kill()
        assert records(server.start(), kind) == expected
    assert [(one["removed_partitions"], one["rows"]) for one in replacements(server, kind)] == [(["a"], 2)]


def test_a_follower_continues_where_it_was_and_an_old_undo_is_not_repeated(server):
    create_filled(server, "partitioned")
    with sql.Follower(server, "partitioned") as follower:
        assert len(follower.take(20)) == 20
        undo = remedy(drop(server, "partitioned", "a"))
        write(server, "append", "partitioned", [{"k": 50, "v": "c"}])  # Its discovery follows the drop.
        assert follower.take(1) == [{"k": 50, "v": "c"}]
        strom(server, *undo)
        write(server, "append", "partitioned", [{"k": 51, "v": "a"}])
        assert follower.take(1) == [{"k": 51, "v": "a"}]
    drop(server, "partitioned", "a")
    expect(failure(server, *undo), "has no replacement 1")


def days(*ages):
    now = datetime.datetime.fromtimestamp(START_MS / 1000, datetime.UTC)
    return [(now - datetime.timedelta(days=age)).strftime("%Y%m%d") for age in ages]


@pytest.mark.parametrize("interface", ["cli", "sql"])
def test_turning_on_auto_partitioning_says_what_it_expires_and_can_be_undone(make_server, tmp_path, interface):
    server = make_server(set_clock(tmp_path, START_MS)).start()
    strom(server, "table", "create", "t", *COLUMNS, "--partition-by", "v", "--set", "table.auto-partition.time-zone=UTC")
    rows = [{"k": k, "v": day} for k, day in enumerate(days(*range(20)) * 2)]
    write(server, "append", "t", rows)
    enable = {"cli": ["table", "alter", "t", "--set", "table.auto-partition.enabled=true"],
              "sql": ["sql", "--write", "ALTER TABLE t SET ('table.auto-partition.enabled' = true)"]}
    notice = run(server, *enable[interface]).stderr
    expect(notice, r"expired 12 partitions \(.*\) with 24 rows")

    def await_expiry():
        poll(lambda: len(replacements(server, "t")[0]["removed_partitions"]) == 12, "the partitions do not expire")
        assert by_key(scan(server, "t")) == [row for row in rows if row["k"] % 20 < 8]

    await_expiry()
    server.kill()
    strom(server.start(), *remedy(notice))
    assert by_key(scan(server, "t")) == rows
    assert "auto-partition.enabled" not in strom(server, "table", "info", "t")
    strom(server, "table", "undo", "t")
    await_expiry()
    strom(server, "partition", "drop", "t", f"v={days(19)[0]}", "--purge")
    strom(server, "table", "undo", "t")
    assert by_key(scan(server, "t")) == [row for row in rows if row["k"] % 20 != 19]


def test_an_undo_overtakes_the_expiry_of_many_partitions(make_server, tmp_path):
    server = make_server(set_clock(tmp_path, START_MS)).start()
    strom(server, "table", "create", "t", *COLUMNS, "--partition-by", "v", "--buckets", 1)
    rows = [{"k": k, "v": day} for k, day in enumerate(days(*range(200)))]
    write(server, "append", "t", rows)
    strom(server, *remedy(run(server, "table", "alter", "t", "--set", "table.auto-partition.enabled=true").stderr))
    await_green(server)
    assert by_key(scan(server, "t")) == rows


def test_a_dropped_partition_that_has_expired_since_returns_only_with_a_longer_retention(make_server, tmp_path):
    server = make_server(set_clock(tmp_path, START_MS)).start()
    strom(server, "table", "create", "t", *COLUMNS, "--partition-by", "v", "--set", "table.auto-partition.time-zone=UTC",
          "--set", "table.auto-partition.enabled=true")
    write(server, "append", "t", [{"k": 1, "v": days(5)[0]}])
    drop(server, "t", days(5)[0])
    assert run(server, "table", "alter", "t", "--set", f"{RETENTION}=2").stderr == ""
    expect(failure(server, "table", "undo", "t"), f"would expire at once; raise {RETENTION}")
    strom(server, "table", "alter", "t", "--set", f"{RETENTION}=5")
    strom(server, "table", "undo", "t")
    assert keys(server, "t") == [1]


PURGES = {
    "partition": ["partition", "drop", "t", "v=a", "--purge"],
    "sql partition": ["sql", "--write", "ALTER TABLE t DROP PARTITION (v = 'a') PURGE"],
    "rows": ["sql", "--write", "DELETE FROM t WHERE k = 0 PURGE"],
    "table purge": ["table", "purge", "t"],
    "table drop": ["table", "drop", "t", "--purge"],
    "deadline": None,
}


@pytest.mark.parametrize("purge", PURGES)
def test_a_purge_or_the_deadline_deletes_local_and_remote_files(make_server, tmp_path, purge):
    server = make_server({"kv.snapshot.interval": "100ms"} | set_clock(tmp_path, START_MS)).start()
    strom(server, "table", "create", "t", *COLUMNS, "--partition-by", "v", "--primary-key", "k,v", "--buckets", 1)
    write(server, "upsert", "t", [{"k": 0, "v": "a"}, {"k": 1, "v": "b"}])
    poll(lambda: find(data_of(server), "remote.data/kv/fluss/t-*/a-p*/**/_METADATA"), "no snapshot")
    undo = remedy(drop(server, "t", "a"))
    server.stop()
    assert len(files_of(server, "a")) == 2
    set_clock(tmp_path, START_MS + (DAY_MS if purge == "deadline" else DAY_MS - 1000))
    server.start()
    if PURGES[purge]:
        done = run(server, *PURGES[purge])
        assert done.returncode == 0, done.stderr
        assert ("replacement 1 can no longer be undone" in done.stderr) == (purge in ("rows", "table purge"))
    await_deletion(server, "a")
    expect(failure(server, *undo), "does not exist" if purge == "table drop" else "has no replacement 1")
    assert purge == "table drop" or keys(server, "t") == [1]


@pytest.mark.parametrize("keeps_all", [False, True])
def test_a_fluss_clients_drop_is_kept_only_on_request(make_server, keeps_all):
    server = make_server({"strom.drop.keep-all": str(keeps_all).lower()}).start()
    create_filled(server, "partitioned")
    with server.client() as client:
        spec = wire.blob(2, wire.blob(1, wire.text(1, "v") + wire.text(2, "a")))
        client.call(wire.DROP_PARTITION, wire.blob(1, wire.path("fluss.partitioned")) + spec + wire.number(3, False))
    if keeps_all:
        strom(server, "table", "undo", "partitioned")
        assert keys(server, "partitioned") == list(range(20))
    else:
        expect(failure(server, "table", "undo", "partitioned"), "has nothing to undo")
        await_deletion(server, "a")


def test_a_keep_time_of_zero_deletes_at_once_and_says_so(make_server):
    server = make_server(ANY_PORT | {"strom.drop.keep-time": "0s", "strom.http.writes": "true"}).start()
    create_filled(server, "partitioned")
    response = Api(server).change("DELETE", "tables/fluss/partitioned/partitions/a")
    expect(response["undo"], "with 10 rows; this cannot be undone, because strom.drop.keep-time is 0")
    await_deletion(server, "a")


def test_an_undo_refuses_a_lost_log_until_its_files_are_back_or_the_loss_is_accepted(server, tmp_path):
    create_filled(server, "partitioned")
    expected = records(server, "partitioned")
    drop(server, "partitioned", "a")
    deadline = replacements(server, "partitioned")[0]["deadline"]
    (log,) = find(data_of(server), "fluss/*/a-p*/log-0")
    server.stop()
    shutil.move(log, tmp_path / "away")
    expect(failure(server.start(), "table", "undo", "partitioned"), "no replica has all acknowledged rows of bucket")
    assert [(one["removed_partitions"], one["deadline"]) for one in replacements(server, "partitioned")] == [(["a"], deadline)]
    server.stop()
    shutil.move(tmp_path / "away", log)
    strom(server.start(), "table", "undo", "partitioned")
    assert records(server, "partitioned") == expected

    drop(server, "partitioned", "a")
    server.stop()
    shutil.rmtree(log)
    expect(run(server, *remedy(failure(server.start(), "table", "undo", "partitioned"))).stderr, "may lack rows")
    assert keys(server, "partitioned") == list(range(1, 20, 2))
    await_green(server)


def lake_server(make_server, tmp_path, lake_format, keyed):
    """The table t has the tiered rows 0 in a and 1 in b, and the untiered row 2 in a."""
    server = make_server(lake_options(lake_format, tmp_path / "lake")).start()
    create_lake_table(server, "t", ["k INT", "v STRING"], "--partition-by", "v", *["--primary-key", "k,v"] * keyed)
    sql.values(server, "--write", "INSERT INTO t VALUES (0, 'a'), (1, 'b')")
    sync(server, "t")
    sql.values(server, "--write", "INSERT INTO t VALUES (2, 'a')")
    return server


@pytest.mark.parametrize("keyed", [False, True])
@pytest.mark.parametrize("lake_format", ["iceberg", pytest.param("paimon", marks=pytest.mark.full)])
def test_a_lake_gets_each_row_once_although_it_was_tiered_during_the_drop(make_server, tmp_path, lake_format, keyed):
    server = lake_server(make_server, tmp_path, lake_format, keyed)
    undo = remedy(drop(server, "t", "a"))
    for key in (3, 4):
        sql.values(server, "--write", f"INSERT INTO t VALUES ({key}, 'b')")
        sync(server, "t")
        server.kill()
        server.start()
    strom(server, *undo)
    sql.values(server, "--write", "INSERT INTO t VALUES (5, 'a')")
    assert sql.values(server, "SELECT k FROM t ORDER BY k") == [(key,) for key in range(6)]
    sync(server, "t")
    assert [row["k"] for row in by_key(scan(server, "t", "--lake-only"))] == list(range(6))
    await_green(server)


def test_an_undo_refuses_a_lake_that_has_another_partition_of_the_name(make_server, tmp_path):
    server = lake_server(make_server, tmp_path, "iceberg", keyed=True)
    undo = remedy(drop(server, "t", "a"))
    sql.values(server, "--write", "INSERT INTO t VALUES (7, 'a')")
    expect(failure(server, *undo), "has been created again")
    expect(strom(server, "table", "undo", "t", "--list"), "dropped partition a with 2 rows +no: its partition")


def test_a_deletion_from_the_lake_deletes_the_kept_partitions_with_its_untiered_rows(make_server, tmp_path):
    server = lake_server(make_server, tmp_path, "iceberg", keyed=False)
    undo = remedy(drop(server, "t", "a"))
    expect(run(server, "sql", "--write", "DELETE FROM t WHERE k = 2").stderr, "replacement 1 can no longer be undone")
    expect(failure(server, *undo), "has no replacement 1")
    await_deletion(server, "a")


def test_a_restore_has_a_partition_that_returned_after_its_checkpoint_and_ends_other_undos(make_server, tmp_path):
    server = make_server({**storage(tmp_path), **BUSY, **ON_DEMAND}).start()
    kind, backup = "partitioned_keyed", tmp_path / "backup"
    create_filled(server, kind)
    poll(lambda: find(tmp_path, "remote/kv/fluss/*/b-p*/**/_METADATA"), "no snapshot")
    strom(server, "backup", "now")
    undos = [remedy(drop(server, kind, value)) for value in "ab"]
    strom(server, "backup", "now")
    # DDL brings the next checkpoint forward. A file in the directory's place makes that fail.
    backup.rename(tmp_path / "old")
    backup.touch()
    strom(server, *undos[0])
    expected = records(server, kind)
    server.kill()
    shutil.rmtree(server.directory / "data/metadata.store")
    backup.unlink()
    shutil.copytree(tmp_path / "old", backup)
    restore(server)
    assert records(server.start(), kind) == expected
    expect(failure(server, *undos[1]), "a restore or an older release")
    strom(server, "table", "purge", kind)
    for _ in range(3):  # Deletions wait for two checkpoints.
        strom(server, "backup", "now")
    poll(lambda: strom(server, "backup", "now") and not find(tmp_path, "remote/*/fluss/*/b-p*"), "remote files stay", 60)
    assert records(server, kind) == expected


def test_an_undo_needs_read_and_the_rights_of_its_statement(make_server, tmp_path):
    server = make_server(secured.SECURED | set_clock(tmp_path, START_MS))
    secured.start(server)
    admin, alice = secured.User(server, "admin"), secured.User(server, "alice")
    rows = [{"k": k, "v": day} for k, day in enumerate(days(0, 30))]
    admin.fill("t", rows, "--partition-by", "v")
    notice = admin.run("partition", "drop", "t", f"v={rows[0]['v']}").stderr
    assert "not authorized" in alice.failure("table", "undo", "t", "--list")
    for granted in ("read", "write"):
        assert "not authorized" in alice.failure(*remedy(notice))
        admin.grant("alice", granted, "--table", "fluss.t")
    alice.strom(*remedy(notice))
    admin.strom("cluster", "config", "--set", "strom.security.removal-needs-drop=true")
    assert re.search("not authorized.*DROP|DROP.*not authorized", alice.failure("table", "undo", "t"))
    admin.strom("table", "alter", "t", "--set", "table.auto-partition.enabled=true")
    assert "not authorized" in alice.failure("table", "undo", "t")
    assert "not authorized" in alice.failure("table", "purge", "t")
    admin.grant("alice", "alter", "--table", "fluss.t")
    alice.strom("table", "undo", "t")
    assert alice.rows("sql", "FROM t ORDER BY k") == rows
    assert [one["kind"] for one in json.loads(alice.strom("table", "undo", "t", "--list", "--output", "json"))] == [
        "alter", "drop-partition"]

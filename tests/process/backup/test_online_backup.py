"""Online backup and `strom cluster restore` of a standalone server."""

import json
import re
import shutil

import pytest

import secured
import sql
from cli import failure, run, scan, strom, write
from harness import expect, find, poll
from http_api import ANY_PORT, Api
from lake import FORMATS, lake_options, sync
from restoring import (
    BUSY,
    COLUMNS,
    ON_DEMAND,
    Tables,
    backup_status,
    by_key,
    fingerprint,
    refused_restore,
    restore,
    rows,
    storage,
    wait_until_green,
)
from status_api import health_issues, metric


def lose_disk(server):
    server.kill()
    shutil.rmtree(server.directory / "data")


def table_id(server, table):
    return json.loads(strom(server, "table", "info", table, "--output", "json"))["id"]


def recovery_point_metric(server):
    return metric(Api(server).port, "fluss_coordinator_backupRecoveryPointSeconds")


def numbers(server):
    return {row["k"]: row["n"] for row in scan(server, "numbered")}


def number(server, keys):
    strom(server, "upsert", "numbered", "--format", "json", stdin="".join(f'{{"k":{k}}}\n' for k in keys))


def test_restores_from_remote_storage_alone(make_server, tmp_path):
    server = make_server({**storage(tmp_path), **ON_DEMAND, **ANY_PORT}).start()
    tables = Tables(server)
    tables.fill()
    strom(server, "table", "create", "daily", *COLUMNS, "--partition-by", "v")
    write(server, "append", "daily", [{"k": 1, "v": "a"}, {"k": 2, "v": "b"}])
    sql.create(server, "numbered", ["k INT", "n BIGINT"], "--primary-key", "k", "--auto-increment", "n")
    number(server, range(5))
    strom(server, "backup", "now")
    point = Api(server).get("/api/v1/cluster")["backup"]["recovery_point"]
    poll(lambda: abs(recovery_point_metric(server) - point / 1000) < 0.01, "the metric has another recovery point")
    status = backup_status(server)
    assert (status["state"], status["directory"]) == ("ok", str(tmp_path / "backup"))
    number(server, range(5, 10))
    issued = numbers(server)
    strom(server, "table", "create", "late", *COLUMNS)
    late = table_id(server, "late")
    strom(server, "table", "drop", "late")
    lose_disk(server)

    before = fingerprint(tmp_path / "remote", tmp_path / "backup")
    report = restore(server, "--dry-run")
    assert fingerprint(tmp_path / "remote", tmp_path / "backup") == before
    assert not (server.directory / "data").exists()
    points = {table["table"]: table["recovery_point"] for table in report["tables"]}
    assert points == {f"fluss.{name}": status["recovery_point"] for name in ("daily", "events", "numbered", "orders")}
    assert report["target"].endswith("which has no local logs")
    expect(restore(server, "--dry-run", "-D", "data.dri=x")["stderr"], "unknown configuration key data.dri")
    assert restore(server)["stderr"] == ""
    server.start()
    tables.check_and_continue()
    assert by_key(scan(server, "daily")) == [{"k": 1, "v": "a"}, {"k": 2, "v": "b"}]
    assert numbers(server) == {k: issued[k] for k in range(5)}
    number(server, range(10, 15))
    assert min(numbers(server)[k] for k in range(10, 15)) > max(issued.values())
    strom(server, "table", "create", "later", *COLUMNS)
    assert table_id(server, "later") > late

    strom(server, "backup", "now")
    lose_disk(server)
    restore(server)
    server.start()
    tables.check()
    wait_until_green(server)


def test_restores_users_acls_and_secret_properties(make_server, tmp_path):
    server = secured.start(make_server({**secured.SECURED, **storage(tmp_path), **ON_DEMAND}))
    admin, erin = secured.User(server, "admin"), secured.User(server, "erin")
    admin.strom("user", "create", "erin", stdin=secured.password("erin"))
    admin.fill("t", rows(0, 3), "--set", "sink.password=sesame")
    admin.grant("erin", "read", "--table", "fluss.t")
    admin.strom("backup", "now")
    lose_disk(server)
    assert not any(b"sesame" in path.read_bytes() or b"erin" in path.read_bytes() for path in fingerprint(tmp_path / "remote"))
    assert (tmp_path / "backup/1").stat().st_mode & 0o077 == 0
    restore(server)
    secured.start(server)
    assert by_key(erin.rows("scan", "t")) == rows(0, 3)
    expect(erin.failure("table", "drop", "t"), "not authorized")
    expect(admin.strom("table", "info", "t"), "sesame")


@pytest.mark.parametrize("backup", [False, pytest.param(True, marks=pytest.mark.full)])
@pytest.mark.parametrize("metadata", ["lost", "rolled back"])
def test_surviving_disk_loses_no_row(make_server, tmp_path, metadata, backup):
    server = make_server({**storage(tmp_path, backup), **BUSY, **ON_DEMAND}).start()
    store, remote = server.directory / "data/metadata.store", tmp_path / "remote"
    tables = Tables(server)
    strom(server, "table", "create", "dropped", *COLUMNS)
    tables.fill()
    server.stop()
    shutil.copytree(store, tmp_path / "copy")
    server.start()
    strom(server, "table", "drop", "dropped")
    later = Tables(server, suffix="2")
    for _ in range(3):
        tables.fill(200)
    later.fill()
    poll(lambda: find(remote, "log/*/events-*/**/*.log") and find(remote, "kv/*/orders-*/**/_METADATA"), "nothing was uploaded")
    tables.fill(2)
    server.kill()
    shutil.rmtree(store)
    if metadata == "rolled back":
        shutil.copytree(tmp_path / "copy", store)
    expect(server.refusal(), "strom cluster restore")
    report = restore(server)
    assert report["target"].endswith("with its local logs")
    assert [table["table"] for table in report["tables"]] == ["fluss.events", "fluss.events2", "fluss.orders", "fluss.orders2"]
    server.start()
    tables.check_and_continue()
    later.check()
    wait_until_green(server)


def test_cold_backup_catches_up_with_remote_storage(make_server, tmp_path):
    """The old copy must neither replace the newer checkpoint and descriptors, nor delete the files that they name."""
    server = make_server({**storage(tmp_path), **BUSY, **ON_DEMAND}).start()
    data = server.directory / "data"
    tables = Tables(server)
    tables.fill()
    strom(server, "backup", "now")
    server.stop()
    shutil.copytree(data, tmp_path / "cold")
    server.start()
    later = Tables(server, suffix="2")
    for one in (tables, later, tables):
        one.fill()
        strom(server, "backup", "now")
    lose_disk(server)
    shutil.copytree(tmp_path / "cold", data)
    server.start()
    poll(lambda: {"backup_failing", "metadata_outdated"} <= set(health_issues(server.port)), "the rollback is not reported")
    expect(backup_status(server)["error"], "rolled back", "strom cluster restore")
    expect(refused_restore(server), "stop the server first")
    server.stop()
    restore(server)
    server.start()
    tables.check_and_continue()
    later.check()
    strom(server, "backup", "now")
    wait_until_green(server)


@pytest.mark.parametrize("starts", [1, 3])
def test_a_cold_copy_keeps_later_remote_files_without_a_backup(make_server, tmp_path, starts):
    """No table is altered after the copy, and restarts raise its epochs to those of the lost disk or beyond."""
    server = make_server({**storage(tmp_path, backup=False), **BUSY}).start()
    data = server.directory / "data"

    def highest(pattern):
        return max(map(int, re.findall(pattern, server.text())), default=0)

    strom(server, "table", "create", "orders", *COLUMNS, "--primary-key", "k", "--buckets", 1)
    strom(server, "table", "create", "events", *COLUMNS, "--buckets", 1)
    for end in range(100, 600, 100):
        write(server, "upsert", "orders", rows(end - 100, end))
        write(server, "append", "events", rows(end - 100, end))
        poll(lambda end=end: highest(r"took a snapshot .* offset=(\d+)") == end, "the rows are in no snapshot")
        poll(lambda end=end: highest(r"committed remote log .*events .* end=(\d+)") >= end - 100, "no upload")
        if end == 200:
            server.stop()
            shutil.copytree(data, tmp_path / "cold")
            server.start()
    lose_disk(server)
    shutil.copytree(tmp_path / "cold", data)
    for _ in range(starts):
        server.start()
        poll(lambda: {"metadata_outdated", "kv_snapshot_lost"} <= set(health_issues(server.port)), "it is not reported")
        server.stop()
    shutil.rmtree(data)
    restore(server)
    server.start()
    assert by_key(scan(server, "orders")) == rows(0, 500)
    assert by_key(scan(server, "events"))[:400] == rows(0, 400)
    wait_until_green(server)


def test_no_manifest_is_committed_until_the_index_is_read(make_server, tmp_path):
    server = make_server({**storage(tmp_path, backup=False), **BUSY}).start()
    strom(server, "table", "create", "events", *COLUMNS, "--buckets", 1)
    server.stop()
    index = tmp_path / "remote/strom/descriptors/index"
    index.unlink()
    index.mkdir()
    server.start()
    for first in (0, 100):
        write(server, "append", "events", rows(first, first + 100))
    poll(lambda: re.search(r"bucket=.*descriptors/index|committed remote log", server.text()), "nothing is uploaded")
    assert "committed remote log" not in server.text()
    index.rmdir()
    poll(lambda: "committed remote log" in server.text(), "the uploads do not resume", 120)


@pytest.mark.full
def test_a_copy_from_the_same_term_is_recognized(make_server, tmp_path):
    server = make_server({**storage(tmp_path, backup=False), **BUSY}).start()
    data, descriptors = server.directory / "data", tmp_path / "remote/strom/descriptors"
    strom(server, "table", "create", "events", *COLUMNS, "--buckets", 1)
    shutil.copytree(data, tmp_path / "copy")
    index = (descriptors / "index").read_bytes()
    for first in (0, 100):
        write(server, "append", "events", rows(first, first + 100))
    poll(lambda: (descriptors / "index").read_bytes() != index, "the index is not renewed", 120)
    lose_disk(server)
    shutil.copytree(tmp_path / "copy", data)
    server.start()
    poll(lambda: "metadata_outdated" in health_issues(server.port), "the rollback is not reported")


def test_files_outlive_checkpoints_and_a_failing_backup_is_reported(make_server, tmp_path):
    options = {"strom.backup.interval": "50ms", "strom.backup.max-lag": "1h", "kv.snapshot.num-retained": 1}
    server = make_server({**storage(tmp_path), **BUSY, **options}).start()
    remote, fence = tmp_path / "remote", tmp_path / "backup/1/fence"
    tables, dropped = Tables(server), Tables(server, suffix="2")
    tables.fill()
    dropped.fill()
    strom(server, "backup", "now")
    poll(lambda: len(find(remote, "kv/fluss/*/*/*/_METADATA")) >= 4, "a bucket has no snapshot")
    fence.touch()
    poll(lambda: "backup_failing" in health_issues(server.port), "the fence is not reported")
    expect(failure(server, "backup", "now"), "has fenced")
    expect(run(server, "doctor").stdout, r"warning \[health\] the backup fails")
    known = set(find(remote, "kv/fluss/orders-*/*/*/_METADATA"))
    tables.fill(200)
    poll(lambda: set(find(remote, "kv/fluss/orders-*/*/*/_METADATA")) - known, "no snapshot was added")
    snapshot = max(set(find(remote, "kv/fluss/orders-*/*/*/_METADATA")) - known)
    segments = find(remote, "log/fluss/*2-*/**/*.log")
    strom(server, "table", "drop", dropped.log, "--purge")
    strom(server, "table", "drop", dropped.keyed, "--purge")
    for _ in range(2):
        count = len(find(snapshot.parent.parent, "*/_METADATA"))
        tables.fill(200)
        poll(lambda count=count: len(find(snapshot.parent.parent, "*/_METADATA")) > count, "no snapshot was added")
    assert segments
    assert all(path.exists() for path in [snapshot, *segments])

    server.stop()  # which forgets the queued deletions
    fence.unlink()
    server.start()
    poll(lambda: not snapshot.exists() and not find(remote, "*/fluss/*2-*"), "the garbage stays", 60)
    wait_until_green(server)
    tables.check()


def test_recovery_point_advances_by_itself(make_server, tmp_path):
    server = make_server({**storage(tmp_path), **ANY_PORT, "strom.backup.max-lag": "100ms"}).start()
    tables = Tables(server)
    tables.fill()
    api = Api(server)
    written = api.get("/api/v1/cluster")["time"]
    poll(lambda: (api.get("/api/v1/cluster")["backup"]["recovery_point"] or 0) > written, "the recovery point does not advance")
    lose_disk(server)
    restore(server)
    server.start()
    tables.check()


def test_damaged_or_foreign_backup_changes_nothing(make_server, tmp_path):
    server = make_server({**storage(tmp_path), **ON_DEMAND, "kv.snapshot.interval": "100ms"}).start()
    tables = Tables(server)
    tables.fill()
    poll(lambda: len(find(tmp_path, "remote/kv/**/_METADATA")) >= 2, "a bucket has no snapshot")
    strom(server, "backup", "now")
    lose_disk(server)
    other = make_server(storage(tmp_path / "other")).start()
    strom(other, "backup", "now")
    other.stop()

    def assert_refused(*patterns):
        before = fingerprint(tmp_path / "remote", tmp_path / "backup", tmp_path / "other", other.directory)
        expect(refused_restore(server), *patterns)
        assert fingerprint(tmp_path / "remote", tmp_path / "backup", tmp_path / "other", other.directory) == before
        assert not (server.directory / "data").exists()

    checkpoint = max(find(tmp_path, "backup/1/*.checkpoint"), key=lambda path: int(path.stem.split("-")[1]))
    segment = find(tmp_path, "remote/log/fluss/events-*/*/*/*.log")[0]
    for path, damage, message in [
        (checkpoint, lambda data: data[:40] + bytes([data[40] ^ 1]) + data[41:], "is corrupt: its checksum"),
        (checkpoint, lambda data: b"", "is corrupt"),
        (checkpoint, lambda _: find(tmp_path, "other/backup/1/*.checkpoint")[0].read_bytes(), "belongs to cluster"),
        (segment, lambda data: data[:-1], r"of fluss.events: \S+ has \d+ bytes, expected"),
        (tmp_path / "remote/strom/descriptors/table-0", lambda data: data[:-1], "table-0 is corrupt"),
    ]:
        intact = path.read_bytes()
        path.write_bytes(damage(intact))
        assert_refused(message)
        path.write_bytes(intact)
    for path, message in [
        (segment.parent, "is missing"),
        (segment.parent.parent / "metadata", "manifest .* is missing"),
        (tmp_path / "remote/kv", "KV snapshot .* is missing"),
        (tmp_path / "backup/1", "has no checkpoint"),
        (tmp_path / "remote/.strom_cluster", "not the remote storage of a cluster"),
    ]:
        path.rename(tmp_path / "aside")
        assert_refused(message)
        (tmp_path / "aside").rename(path)
    own = dict(server.options)
    for option in ("strom.backup.dir", "remote.data.dir", "data.dir"):
        server.options = {**own, option: other.options[option]}
        assert_refused("belongs to cluster")
    server.options = own

    shutil.rmtree(tmp_path / "remote/kv")
    expect(restore(server, "--accept-loss")["stderr"], "warning: .* KV snapshot")
    server.start()
    tables.check()  # the changelog has every row


def test_accepted_loss_of_a_manifest_keeps_the_segments(make_server, tmp_path):
    server = make_server({**storage(tmp_path), **ON_DEMAND}).start()
    tables = Tables(server)
    for _ in range(2):
        tables.fill()
        strom(server, "backup", "now")
    lose_disk(server)
    manifests = find(tmp_path, "remote/log/fluss/events-*/*/metadata/*.manifest")
    max(manifests, key=lambda path: (path.stat().st_size, path.stat().st_mtime_ns)).unlink()
    expect(restore(server, "--accept-loss")["stderr"], "manifest .* is missing")
    server.start()
    tables.check_and_continue()


def test_restore_finds_a_remote_directory_that_was_added_at_run_time(make_server, tmp_path):
    server = make_server({**storage(tmp_path), **ON_DEMAND, "remote.data.dirs": str(tmp_path / "first")}).start()
    strom(server, "cluster", "config", "--set", f"remote.data.dirs={tmp_path}/first,{tmp_path}/second")
    tables = Tables(server)
    tables.fill()
    strom(server, "backup", "now")
    assert find(tmp_path, "second/log/**/*.log")
    lose_disk(server)
    restore(server)
    server.start()
    tables.check_and_continue()


def test_unusable_backup_directory(make_server, tmp_path):
    remote = {"remote.data.dir": str(tmp_path / "remote")}
    expect(make_server({"strom.backup.dir": str(tmp_path / "backup")}).refusal(), "needs remote.data.dir")
    expect(make_server({**remote, "strom.backup.dir": str(tmp_path / "remote/b")}).refusal(), "inside the remote directory")
    in_lake = {**remote, **lake_options("iceberg", tmp_path / "lake"), "strom.backup.dir": str(tmp_path / "lake/b")}
    expect(make_server(in_lake).refusal(), "inside the remote directory")
    expect(make_server({**remote, "strom.backup.dir": "hdfs://x/y"}).refusal(), "invalid strom.backup.dir")
    server = make_server(remote).start()
    assert backup_status(server)["state"] == "disabled"
    expect(failure(server, "backup", "now"), "set strom.backup.dir")
    expect(run(server, "doctor").stdout, r"note \[backup\] there is no backup")
    server.stop()
    server.with_options(storage(tmp_path)).start()
    strom(server, "backup", "now")
    assert "[backup]" not in run(server, "doctor").stdout
    intruder = make_server({**storage(tmp_path), "remote.data.dir": str(tmp_path / "remote2")}).start()
    expect(failure(intruder, "backup", "now"), "belongs to cluster")
    intruder.stop()
    (tmp_path / "backup").rename(tmp_path / "lost")
    strom(server, "backup", "now")
    assert find(tmp_path, "backup/1/*.checkpoint")


@pytest.mark.full
def test_restore_fences_a_forgotten_server(make_server, tmp_path):
    old = make_server({**storage(tmp_path), **ON_DEMAND}).start()
    tables = Tables(old)
    tables.fill()
    strom(old, "backup", "now")
    new = make_server({**storage(tmp_path), **ON_DEMAND, "tablet-server.id": 7})
    restore(new)
    expect(failure(old, "backup", "now"), "has fenced")
    tables.target = new.start()
    tables.check_and_continue()
    strom(new, "backup", "now")


@pytest.mark.full
@pytest.mark.parametrize("lake_format", FORMATS)
@pytest.mark.parametrize("lost", ["data", "data/metadata.store"])
def test_lake_registration_is_restored(make_server, tmp_path, lake_format, lost):
    lake = lake_options(lake_format, tmp_path / "lake")
    server = make_server({**storage(tmp_path, lost == "data"), **ON_DEMAND, **lake}).start()
    tables = Tables(server, "--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=1h")

    def tier_and_check():
        tables.fill()
        for table in (tables.log, tables.keyed):
            sync(server, table)
            assert sql.values(server, f"SELECT count(*), count(DISTINCT k) FROM {table}") == [(tables.end, tables.end)]

    tier_and_check()
    tier_and_check()
    tables.fill()
    if lost == "data":
        strom(server, "backup", "now")
    server.kill()
    shutil.rmtree(server.directory / lost)
    restore(server)
    server.start()
    tier_and_check()
    tables.check()
    wait_until_green(server)


@pytest.mark.full
def test_backup_in_an_object_store(make_server, minio):
    server = make_server({**minio.options(), "strom.backup.dir": minio.root("backup"), **BUSY}).start()
    tables = Tables(server)
    for _ in range(3):
        tables.fill(200)
    strom(server, "backup", "now")
    lose_disk(server)
    restore(server)
    server.start()
    tables.check_and_continue()
    strom(server, "backup", "now")
    wait_until_green(server)

"""`strom backup copy`, `list` and `verify`: what a copy holds, what it transfers and deletes, and its schedule."""

import json
import os
import pty
import shutil
import subprocess
import time

import pytest

import secured
import wire
from backup_copies import GatedVault, RunningCopy, checkpoints, copy, restored, verify
from cli import failure, scan, strom, write
from diskless_site import DISKLESS
from harness import expect, find, poll
from http_api import ANY_PORT, Api
from ingest_fixtures import Pipeline
from kafka_clients import Clients
from kafka_fixtures import with_kafka_listener
from lake import create_lake_table, sync
from registry_api import REGISTRY, Registry, record
from restoring import COLUMNS, ON_DEMAND, Tables, backup_status, by_key, fingerprint, keys, restore, rows, storage
from server import BINARY, command
from status_api import await_green, await_issue, metric
from topic_ingest import numbered, numbers

SNAPSHOTS = {"kv.snapshot.interval": "100ms"}
BACKUP_HOLD, TAKE, RELEASE = 20073, 0, 3


def await_snapshots(directory):
    poll(lambda: len({path.parent.parent for path in find(directory, "remote/kv/**/_METADATA")}) == 2, "no KV snapshots", 60)


def objects(vault):
    return sorted(find(vault, "files/*/*"))


def test_a_copy_has_every_kind_of_table_and_a_second_moves_nothing(make_listener, make_server, tmp_path):
    vault = tmp_path / "vault"
    clients = make_listener({**storage(tmp_path), **ON_DEMAND, **REGISTRY, "strom.wal.flush-interval": "20ms"})
    server = clients.server
    tables, diskless = Tables(server), Tables(server, *DISKLESS, suffix="_diskless")
    strom(server, "table", "create", "daily", *COLUMNS, "--partition-by", "v")
    write(server, "append", "daily", [{"k": 1, "v": "a"}, {"k": 2, "v": "b"}])
    for lake_format in ("paimon", "iceberg"):
        create_lake_table(server, lake_format, ["k INT", "v STRING"], properties={"table.datalake.format": lake_format})
        write(server, "append", lake_format, rows(0, 5))
        sync(server, lake_format)
        write(server, "append", lake_format, rows(5, 8))
    clients.produce("clicks", [{"value": "a"}, {"value": "b"}])
    Registry(server).register("clicks-value", record("n"))
    assert keys(server, "paimon", "--no-lake", "--group", "readers", "--limit", 3) == [0, 1, 2]
    for one in (tables, diskless):
        one.fill()

    first = copy(server, vault)
    assert (first["tables"], first["copied_files"], first["copied_bytes"]) == (8, first["files"], first["bytes"])
    stored = fingerprint(vault / "files")
    assert len(stored) == first["files"]
    second = copy(server, vault)
    assert (second["files"], second["copied_files"], second["deleted_files"]) == (first["files"], 0, 0)
    assert fingerprint(vault / "files") == stored
    assert [one["checkpoint"] for one in checkpoints(vault)] == [first["checkpoint"], second["checkpoint"]]
    assert [(vault / name).stat().st_mode & 0o077 for name in ("files", "checkpoints")] == [0, 0]
    assert backup_status(server)["last_copy"] == second["checkpoint"]
    schemas = Registry(server).content()
    server.kill()
    for directory in storage(tmp_path).values():
        shutil.rmtree(directory)

    new = with_kafka_listener(restored(make_server, vault, options=REGISTRY)).start()
    for one in (tables, diskless):
        one.target = new
        one.check_and_continue()
    assert keys(new, "daily") == [1, 2]
    assert keys(new, "paimon") == keys(new, "iceberg") == list(range(8))
    assert keys(new, "paimon", "--no-lake", "--group", "readers") == list(range(3, 8))
    assert Clients(new.kafka_address, new).values("clicks") == [b"a", b"b"]
    assert Registry(new).content() == schemas
    assert "last_copy" not in backup_status(new)


def test_old_checkpoints_expire_and_then_their_files(make_server, tmp_path):
    vault = tmp_path / "vault"
    server = make_server({**storage(tmp_path), **ON_DEMAND}).start()
    kept, dropped = Tables(server), Tables(server, suffix="2")
    kept.fill()
    dropped.fill()
    first = copy(server, vault)
    for table in (dropped.log, dropped.keyed):
        strom(server, "table", "drop", table)
    second = copy(server, vault)
    assert (second["tables"], second["expired_checkpoints"], len(objects(vault))) == (2, 0, first["files"])
    dropped.target = restored(make_server, vault, "--at", first["checkpoint"]).start()
    dropped.check()

    third = copy(server, vault, "--keep", "0s")
    assert (third["expired_checkpoints"], third["deleted_files"]) == (2, first["files"] - second["files"])
    assert [one["checkpoint"] for one in checkpoints(vault)] == [third["checkpoint"]]
    assert 0 < len(objects(vault)) == third["files"] < first["files"]
    assert verify(vault)[0] == ["ok"]


def test_a_checkpoint_named_after_the_future_expires_no_other(make_server, tmp_path):
    vault = tmp_path / "vault"
    server = make_server({**storage(tmp_path), **ON_DEMAND}).start()
    copy(server, vault)
    (real,) = find(vault, "checkpoints/*.checkpoint")
    shutil.copy(real, real.with_stem(f"{real.stem}0"))
    assert (copy(server, vault)["expired_checkpoints"], real.exists()) == (0, True)
    assert copy(server, vault, "--keep", "0s")["expired_checkpoints"] == 3


def test_the_next_copy_repairs_what_verify_has_found(make_server, tmp_path):
    vault = tmp_path / "vault"
    server = make_server({**storage(tmp_path), **ON_DEMAND}).start()
    Tables(server).fill()
    copy(server, vault)
    intact = fingerprint(vault / "files")
    flipped, truncated, removed = [path for path in objects(vault) if path.stat().st_size > 1][:3]
    flipped.write_bytes(bytes(byte ^ 1 for byte in flipped.read_bytes()))
    truncated.write_bytes(truncated.read_bytes()[:-1])
    removed.unlink()
    assert copy(server, vault)["copied_files"] == 2
    states, error = verify(vault)
    assert states == ["corrupt", "corrupt"]
    expect(error, f"{flipped} has the checksum", "The next `strom backup copy` repairs")
    assert copy(server, vault)["copied_files"] == 1
    assert (verify(vault)[0], fingerprint(vault / "files")) == (["ok"] * 3, intact)

    newest = max(find(vault, "checkpoints/*"))
    newest.write_bytes(newest.read_bytes()[:-1])
    (vault / ".strom_copy").unlink()
    expect(failure(server, "backup", "copy", vault), "is corrupt")
    newest.unlink()
    assert copy(server, vault)["copied_files"] == 0


def test_a_reused_file_name_leaves_older_checkpoints_alone(make_server, tmp_path):
    """The cluster returns to a cold copy, and then takes KV snapshots with the same IDs and other rows."""
    vault, home = tmp_path / "vault", tmp_path / "home"
    server = make_server({**storage(home), **ON_DEMAND, **SNAPSHOTS, "data.dir": home / "data"}).start()
    strom(server, "table", "create", "t", *COLUMNS, "--primary-key", "k", "--buckets", 1)
    server.stop()
    shutil.copytree(home, tmp_path / "cold")
    times = []
    for version in (1, 2):
        shutil.rmtree(home)
        shutil.copytree(tmp_path / "cold", home)
        write(server.start(), "upsert", "t", rows(0, 5, version))
        poll(lambda: find(home, "remote/kv/**/snap-0/_METADATA"), "no KV snapshot", 60)
        times.append(copy(server, vault)["checkpoint"])
        server.stop()
    assert [path.read_bytes().count(b"snap-0/_METADATA") for path in find(vault, "checkpoints/*")] == [2, 2]
    for version, at in enumerate(times, 1):
        assert by_key(scan(restored(make_server, vault, "--at", at).start(), "t")) == rows(0, 5, version)


def test_refuses_unsafe_destinations(make_server, tmp_path):
    server = make_server(storage(tmp_path / "home")).start()
    (tmp_path / "used").mkdir()
    (tmp_path / "used/notes.txt").touch()
    copy(make_server(storage(tmp_path / "other")).start(), tmp_path / "foreign")
    foreign = fingerprint(tmp_path / "foreign")
    (tmp_path / "link").symlink_to(tmp_path / "home/remote")
    for destination, complaint in {
        tmp_path / "link/new/vault": "overlaps the remote directory",
        tmp_path / "home/remote/vault": "overlaps the remote directory",
        tmp_path / "home/backup": "overlaps strom.backup.dir",
        tmp_path / "home": "overlaps",
        server.directory / "data/vault": "overlaps the data directory",
        tmp_path / "used": "contains notes.txt",
        tmp_path / "foreign": "holds copies of cluster",
        "hdfs://host/vault": "invalid location of a copy",
        f"s3://vault/prod?config={tmp_path}/absent.yaml": "absent.yaml",
    }.items():
        expect(failure(server, "backup", "copy", destination), complaint)
    expect(failure(server, "backup", "copy", tmp_path / "vault", "--keep", "soon"), "--keep")
    assert (fingerprint(tmp_path / "foreign"), os.listdir(tmp_path / "used")) == (foreign, ["notes.txt"])
    assert "copying_since" not in backup_status(server)
    expect(command("backup", "list", str(tmp_path / "used"))[2], "has no checkpoint")

    inside = {**storage(tmp_path / "third"), "strom.backup.copy.dir": tmp_path / "third/remote/warehouse/vault"}
    expect(make_server(inside).refusal(), "strom.backup.copy.dir: .* overlaps")
    expect(make_server({"strom.backup.copy.dir": tmp_path / "vault"}).refusal(), "set strom.backup.dir")
    expect(failure(make_server().start(), "backup", "copy", tmp_path / "vault"), "set strom.backup.dir")


def test_backup_now_has_an_incomplete_kv_snapshot_replaced(make_server, tmp_path):
    server = make_server({**storage(tmp_path), **ON_DEMAND, **SNAPSHOTS}).start()
    tables = Tables(server)
    tables.fill()
    await_snapshots(tmp_path)
    server.stop()
    server.with_options({"kv.snapshot.interval": "1000h"}).start()
    tables.check()
    for path in find(tmp_path, "remote/kv/**/shared/*"):
        path.unlink()
    strom(server, "backup", "now")
    assert len({path.parent for path in find(tmp_path, "remote/kv/**/shared/*")}) == 2
    server.kill()
    shutil.rmtree(server.directory / "data")
    restore(server)
    server.start()
    tables.check()


def test_scheduled_copies_need_no_login_and_report_failures(make_server, tmp_path):
    vault = tmp_path / "vault"
    vault.mkdir()
    (vault / "notes.txt").touch()
    schedule = {"strom.backup.copy.dir": vault, "strom.backup.copy.interval": "1s", "strom.backup.copy.keep-time": "1h"}
    server = secured.start(make_server({**secured.SECURED, **storage(tmp_path), **ON_DEMAND, **schedule}))
    admin, erin = secured.User(server, "admin"), secured.User(server, "erin")

    def status():
        return json.loads(admin.strom("backup", "status", "--output", "json"))

    admin.strom("user", "create", "erin", stdin=secured.password("erin"))
    admin.fill("t", rows(0, 3))
    admin.grant("erin", "read", "--table", "fluss.t")
    expect(erin.failure("backup", "copy", tmp_path / "stolen"), "not authorized")
    assert not (tmp_path / "stolen").exists()
    poll(lambda: status()["copy_state"] == "failing", "the failure is not reported", 60, 0.2)
    expect(status()["copy_error"], "contains notes.txt")
    (vault / "notes.txt").unlink()
    poll(lambda: len(find(vault, "checkpoints/*.checkpoint")) >= 2 and "copy_error" not in status(), "no copies", 90, 0.2)
    last = status()["last_copy"]
    server.stop()
    secured.start(server.with_options({"strom.backup.copy.interval": "1h"}))
    poll(lambda: (status()["last_copy"] or "") >= last, "the last copy is forgotten")
    server.stop()

    new = secured.start(restored(make_server, vault, options=secured.SECURED))
    erin = secured.User(new, "erin")
    assert by_key(erin.rows("scan", "t")) == rows(0, 3)
    expect(erin.failure("table", "drop", "t"), "not authorized")


def test_health_shows_a_copy_that_is_overdue(make_server, tmp_path):
    """The last copy is four hours old, and the next one has the hold but does not end."""
    vault = tmp_path / "vault"
    server = make_server({**storage(tmp_path), **ON_DEMAND, "strom.backup.copy.hold-timeout": "1h"}).start()

    def hold(action, fields=b""):
        with server.client() as client:
            client.call(BACKUP_HOLD, wire.number(1, action) + wire.number(2, 1) + wire.text(3, str(vault)) + fields)

    hold(TAKE)
    hold(RELEASE, wire.number(4, (time.time() - 4 * 3600) * 1000))
    hold(TAKE)
    server.stop()
    server.with_options({"strom.backup.copy.dir": vault}).start()
    await_issue(server, "backup_copy_overdue", f"the newest copy in {vault} is 24")
    hold(RELEASE)
    await_green(server)
    assert len(checkpoints(vault)) == 1


@pytest.mark.full
def test_health_and_metrics_show_failing_copies(make_server, tmp_path):
    (tmp_path / "vault").touch()
    schedule = {"strom.backup.copy.dir": tmp_path / "vault", "strom.backup.copy.interval": "1s"}
    server = make_server({**storage(tmp_path), **ON_DEMAND, **ANY_PORT, **schedule}).start()

    def gauge(name):
        return metric(Api(server).port, f"fluss_coordinator_backupCopy{name}")

    await_issue(server, "backup_copy_failing", "has no copy yet")
    poll(lambda: (gauge("Failing"), gauge("TimeSeconds")) == (1, 0), "the failure is not exported")
    (tmp_path / "vault").unlink()
    await_green(server)
    poll(lambda: gauge("Failing") == 0 and gauge("TimeSeconds") > 0, "the copy is not exported")
    assert round(gauge("TimeSeconds") * 1000) in [int(path.stem) for path in find(tmp_path, "vault/checkpoints/*.checkpoint")]


@pytest.mark.full
def test_a_pipeline_continues_from_a_copy(make_listener, make_server, tmp_path):
    clients = make_listener({**storage(tmp_path), **ON_DEMAND})
    clients.produce("t", numbered(range(3)))
    Pipeline(clients.server, "p").create("--topics", "t").sync()
    copy(clients.server, tmp_path / "vault")
    clients.server.kill()
    new = with_kafka_listener(restored(make_server, tmp_path / "vault")).start()
    Clients(new.kafka_address, new).produce("t", numbered([3]))
    pipeline = Pipeline(new, "p")
    pipeline.run("resume", "--force")
    assert numbers(pipeline, "t") == [0, 1, 2, 3]


@pytest.mark.full
def test_a_terminal_shows_the_progress_of_a_file_in_several_parts(make_server, minio, tmp_path):
    server = make_server({**storage(tmp_path), **ON_DEMAND}).start()
    strom(server, "table", "create", "t", *COLUMNS, "--buckets", 1)
    written = [{"k": k, "v": os.urandom(1 << 18).hex()} for k in range(70)]
    write(server, "append", "t", written)
    screen, terminal = pty.openpty()
    with GatedVault(minio, tmp_path) as vault:
        vault.reject = lambda request: (503, "SlowDown") if "partnumber=1" in request.head and next(slow, False) else None
        slow = iter([True] * 4)
        words = [BINARY, "backup", "copy", vault.location, "--server", f"localhost:{server.port}"]
        subprocess.run(words, stdout=subprocess.DEVNULL, stderr=terminal, timeout=120, check=True)
        os.write(terminal, b"\n")
        expect(os.read(screen, 4096).decode(), r"\d+ MB copied, \d+/s, \d+ %")
        assert any("partnumber=3" in request.head for request in vault.requests)
        assert scan(restored(make_server, vault.location).start(), "t") == written
    for descriptor in (screen, terminal):
        os.close(descriptor)


@pytest.mark.full
def test_a_copy_from_s3_needs_the_servers_options(make_server, minio, tmp_path):
    options = {**minio.options(), "strom.backup.dir": minio.root("backup"), **ON_DEMAND, **SNAPSHOTS}
    server = make_server(options).start()
    tables = Tables(server)
    tables.fill()
    create_lake_table(server, "lake", ["k INT", "v STRING"])
    write(server, "append", "lake", rows(0, 5))
    sync(server, "lake")
    config = tmp_path / "server.yaml"
    config.write_text("".join(f"{key}: {value}\n" for key, value in options.items()))
    config.chmod(0o600)
    with RunningCopy(server, tmp_path / "vault", tmp_path / "log") as running:
        expect(running.failure(), "credentials")
    expect(failure(server, "backup", "copy", minio.root("root/vault"), "--config", config), "overlaps")
    copy(server, tmp_path / "vault", "--config", config)
    server.kill()
    minio.kill()
    tables.target = restored(make_server, tmp_path / "vault").start()
    tables.check()
    assert keys(tables.target, "lake") == list(range(5))

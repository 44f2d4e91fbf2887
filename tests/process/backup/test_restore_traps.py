"""No write is acknowledged that a restore would discard, and nothing that was stored before a restore hides rows after it."""

import contextlib
import re
import shutil

import pytest

import ddl
import wire
from cli import failure, run, scan, strom, write
from harness import expect, find, poll
from restoring import (
    COLUMNS,
    ON_DEMAND,
    change_tables,
    keys,
    refused_restore,
    refused_write,
    restore,
    rows,
    storage,
    unmounted,
    wait_until_green,
)
from status_api import health_issues, health_status

GET_PRODUCER_OFFSETS = 1054
DISKLESS = ["--set", "table.storage=object"]
KINDS = {"append": [], "upsert": ["--primary-key", "k"]}
REMOTE_SEGMENTS = "remote/log/fluss/t-*/0/*/*.log"
REMOTE_MANIFESTS = "remote/log/fluss/t-*/0/*/*.manifest"
full = pytest.mark.full


@pytest.fixture
def server(make_server, tmp_path):
    return make_server(storage(tmp_path) | ON_DEMAND | {"kv.snapshot.interval": "100ms"}).start()


def create(server, *flags):
    strom(server, "table", "create", "t", *COLUMNS, "--buckets", 1, *flags)


def lose(server, what):
    if server.process.poll() is None:
        server.kill()
    shutil.rmtree(server.directory / what)


def return_to_old_disk(server, directory):
    """The disk has row 0, and the backup rows 0 and 1."""
    create(server, *KINDS["upsert"])
    write(server, "upsert", "t", rows(0, 1))
    server.stop()
    shutil.copytree(server.directory / "data", directory / "old")
    write(server.start(), "upsert", "t", rows(1, 2))
    strom(server, "backup", "now")
    lose(server, "data")
    (directory / "old").rename(server.directory / "data")


def test_an_old_disk_refuses_writes_until_it_is_restored(server, tmp_path):
    return_to_old_disk(server, tmp_path)
    expect(refused_write(server.start(), "upsert", "t"), "older than remote storage", "strom cluster restore")
    failure(server, "table", "create", "new", *COLUMNS, "--timeout", "1s")
    assert (keys(server, "t"), health_status(server)) == ([0], "red")
    server.stop()
    with unmounted(tmp_path / "remote"):
        expect(refused_write(server.start(), "upsert", "t"), "older than remote storage")
        server.stop()
    restore(server)
    write(server.start(), "upsert", "t", rows(2, 3))
    assert keys(server, "t") == [0, 1, 2]


@full
def test_an_old_disk_takes_writes_during_an_outage_and_once_the_descriptors_are_deleted(server, tmp_path):
    return_to_old_disk(server, tmp_path)
    with unmounted(tmp_path / "remote"):
        write(server.start(), "upsert", "t", rows(2, 3))
    poll(lambda: "refusing all writes" in server.text(), "the old disk is not noticed")
    refused_write(server, "upsert", "t")
    shutil.rmtree(tmp_path / "remote/strom/descriptors")
    write(server, "upsert", "t", rows(3, 4))
    assert keys(server, "t") == [0, 2, 3]


def forked_servers(make_server, tmp_path, command):
    """The first has the rows 10 and 12. The second and remote storage have 10 and 11."""
    old, new = (make_server(storage(tmp_path) | ON_DEMAND) for _ in range(2))
    create(old.start(), *KINDS[command])
    write(old, command, "t", rows(10, 11))
    strom(old, "backup", "now")
    write(old, command, "t", rows(12, 13))
    restore(new)
    write(new.start(), command, "t", rows(11, 12))
    strom(new, "backup", "now")
    return old, new


@pytest.mark.parametrize("command", ["append", pytest.param("upsert", marks=full)])
def test_a_fenced_server_refuses_writes_and_rejoins_the_history_in_remote_storage(make_server, tmp_path, command):
    old, new = forked_servers(make_server, tmp_path, command)
    poll(lambda: "cluster_fenced" in health_issues(old.port), "the fence is not noticed", 60, 0.2)
    expect(refused_write(old, command, "t"), "a newer copy of this cluster")
    old.stop()
    advice = run(old.start(), "doctor").stdout
    assert "point their clients to the restored cluster" in advice
    assert "Stop the servers and run `strom cluster restore`" not in advice
    old.stop()
    lose(new, "data")

    expect(restore(old)["stderr"], "another restore has superseded", "orphaned.logs")
    write(old.start(), command, "t", rows(13, 14))
    strom(old, "backup", "now")
    assert keys(old, "t") == [10, 11, 13]
    expect(old.text(), "local log has other rows than remote storage")
    assert find(old.directory, "data/orphaned.logs/*/fluss/t-*/log-0/*.log")
    lose(old, "data")
    restore(old)
    assert keys(old.start(), "t") == [10, 11, 13]


def test_a_server_reports_the_writes_that_it_took_while_it_could_not_see_its_fence(make_server, tmp_path):
    old, new = (make_server(storage(tmp_path) | ON_DEMAND) for _ in range(2))
    create(old.start())
    write(old, "append", "t", rows(10, 11))
    strom(old, "backup", "now")
    old.stop()
    restore(new)
    with unmounted(tmp_path / "remote"):
        write(old.start(), "append", "t", rows(11, 12))
        poll(lambda: "failed to check for restores" in old.text(), "the outage is not noticed")
    poll(lambda: "accepted writes without a check for restores" in old.text(), "the writes are not reported", 60)
    expect(refused_write(old, "append", "t"), "a newer copy of this cluster")
    assert keys(old, "t") == [10, 11]
    with unmounted(tmp_path / "remote"):
        poll(lambda: old.text().count("failed to check for restores") == 2, "the second outage is not noticed")
        expect(refused_write(old, "append", "t"), "a newer copy of this cluster")


@contextlib.contextmanager
def failing(path):
    """A link to itself fails every access, as a stale mount does."""
    aside = path.rename(path.with_suffix(".aside"))
    path.symlink_to(path)
    yield
    aside.replace(path)


@pytest.mark.parametrize(
    ("outage", "pattern"),
    [(failing, REMOTE_SEGMENTS), (failing, REMOTE_MANIFESTS), pytest.param(unmounted, "remote", marks=full)],
)
def test_a_forked_log_does_not_lead_while_the_remote_log_is_unreadable(make_server, tmp_path, outage, pattern):
    old, new = forked_servers(make_server, tmp_path, "append")
    old.stop()
    lose(new, "data")
    restore(old)
    with contextlib.ExitStack() as outages:
        for path in list(tmp_path.glob(pattern)):
            outages.enter_context(outage(path))
        old.start().wait_for(lambda: "restored log with remote storage" in old.text(), "did not compare the logs")
    write(old, "append", "t", rows(13, 14))
    assert keys(old, "t") == [10, 11, 13]


@pytest.mark.parametrize("pattern", [REMOTE_SEGMENTS, REMOTE_MANIFESTS])
def test_a_restored_log_leads_if_its_remote_files_are_lost(server, tmp_path, pattern):
    create(server)
    write(server, "append", "t", rows(0, 2))
    strom(server, "backup", "now")
    server.stop()
    restore(server)
    for path in list(tmp_path.glob(pattern)):
        path.unlink()
    write(server.start(), "append", "t", rows(2, 3))
    expect(server.text(), "failed to compare a restored log")
    assert keys(server, "t") == [0, 1, 2]


def test_repeating_a_failed_restore_lifts_its_fence(server, tmp_path):
    create(server)
    strom(server, "backup", "now")
    write(server, "append", "t", rows(0, 2))
    server.stop()
    obstacle = tmp_path / "backup/2"
    obstacle.touch()
    expect(refused_restore(server), "may already be fenced, so repeat the restore")
    obstacle.unlink()
    expect(refused_write(server.start(), "append", "t"), "repeat the restore if it has failed")
    server.stop()
    restore(server)
    write(server.start(), "append", "t", rows(2, 3))
    assert keys(server, "t") == [0, 1, 2]
    wait_until_green(server)


def producer_offset(server):
    with server.client() as client:
        [table] = client.call(GET_PRODUCER_OFFSETS, wire.text(1, "job"))[3]
    return wire.one(wire.parse(wire.parse(table)[2][0]), 4)


@pytest.mark.parametrize(("lost", "end"), [("data", 5), ("data/metadata.store", 20)])
def test_stored_offsets_are_clamped_once_to_the_restored_end(server, tmp_path, lost, end):
    def checkpoint_has_producer():
        with contextlib.suppress(FileNotFoundError):  # A newer one has replaced it.
            return any(b"/producers/job" in path.read_bytes() for path in find(tmp_path, "backup/1/*.checkpoint"))
        return False

    create(server)
    write(server, "append", "t", rows(0, 5))
    assert keys(server, "t", "--group", "slow", "--limit", 2) == [0, 1]
    strom(server, "backup", "now")
    poll(lambda: re.search("took a snapshot .*consumer_groups", server.text()), "the offset is in no snapshot")
    write(server, "append", "t", rows(5, 20))
    assert keys(server, "t", "--group", "fast") == list(range(20))
    poll(lambda: len(re.findall("took a snapshot .*consumer_groups", server.text())) > 1, "the offset is in no snapshot")
    with server.client() as client:
        ddl.register_producer(client, "job", [client.table_id("fluss.t")])  # Its offset is 7.
    strom(server, "database", "create", "checkpointed")
    poll(checkpoint_has_producer, "no checkpoint follows the DDL")
    lose(server, lost)

    warnings = restore(server)["stderr"]
    write(server.start(), "append", "t", rows(100, 120))
    assert keys(server, "t", "--group", "fast") == list(range(100, 120))
    assert keys(server, "t", "--group", "slow") == [*range(2, end), *range(100, 120)]
    assert producer_offset(server) == min(7, end)
    expect(warnings, "offsets of consumer groups")
    assert bool(re.search("clamped a group's offset .* group=fast .* from=20 to=5", server.text())) == (end == 5)
    server.stop()
    assert keys(server.start(), "t", "--group", "fast") == []


def test_ddl_during_an_outage_survives_the_loss_of_the_metadata(server, tmp_path):
    with change_tables(server, tmp_path / "remote") as check:
        lose(server, "data/metadata.store")
    assert "later.orders" in {table["table"] for table in restore(server)["tables"]}
    server.start()
    check()
    strom(server, "backup", "now")
    lose(server, "data")
    restore(server)
    server.start()
    check()


@full
def test_without_a_spool_a_partition_is_adopted_and_a_table_is_reported(server, tmp_path):
    create(server, "--partition-by", "v")
    strom(server, "backup", "now")
    with unmounted(tmp_path / "remote"):
        write(server, "append", "t", [{"k": 1, "v": "a"}])
        strom(server, "table", "create", "unknown", *COLUMNS)
        lose(server, "data/metadata.store")
    (server.directory / "data/.strom_descriptors").write_text("corrupt")
    [directory] = re.findall(r"move (\S+) out of the data directory", restore(server)["stderr"])
    (server.directory / "data" / directory).rename(tmp_path / "aside")
    assert scan(server.start(), "t") == [{"k": 1, "v": "a"}]


@pytest.mark.parametrize("ending", ["kill", "stop"])
def test_only_a_closed_stream_proves_all_rows(make_server, tmp_path, ending):
    def recovery_point(*arguments):
        return restore(server, *arguments)["tables"][0]["recovery_point"]

    server = make_server(storage(tmp_path, backup=False) | {"strom.wal.flush-interval": "20ms"}).start()
    create(server, *DISKLESS)
    for k in range(3):
        write(server, "append", "t", rows(k, k + 1))
    getattr(server, ending)()
    lose(server, "data")
    assert recovery_point("--dry-run") == ("all rows" if ending == "stop" else "last stored write")
    max(find(tmp_path, "remote/wal/0-*/0*")).unlink()
    if ending == "stop":
        expect(refused_restore(server), "is missing")
    assert recovery_point("--accept-loss") == (None if ending == "stop" else "last stored write")
    assert keys(server.start(), "t") == [0, 1]


def test_a_mistyped_remote_directory_fails_the_startup(make_server, tmp_path):
    server = make_server(storage(tmp_path, backup=False)).start()
    create(server, *DISKLESS)
    write(server, "append", "t", rows(0, 2))
    report = run(server, "doctor").stdout
    server.kill()
    for name in ("remot", "empty"):
        refusal = server.with_options({"remote.data.dir": tmp_path / name}).refusal()
        expect(refusal, "lacks the write-ahead logs", re.escape(str(tmp_path / "remote")))
        assert not find(tmp_path, f"{name}/**/*")
    shutil.copytree(tmp_path / "remote/wal", tmp_path / "remot/wal")
    assert keys(server.with_options({"remote.data.dir": tmp_path / "remot"}).start(), "t") == [0, 1]
    server.kill()
    (tmp_path / "empty").mkdir(exist_ok=True)
    shutil.copy(server.directory / "data/.strom_cluster", tmp_path / "empty")
    strom(server.with_options({"remote.data.dir": tmp_path / "empty"}).start(), "table", "drop", "t", "--purge")
    assert "all tables are diskless" in report
    assert "losing the disks loses rows" not in report

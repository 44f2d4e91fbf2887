"""A server with outdated metadata, or one that a restore has superseded, deletes and replaces no remote file.

Every case starts from the same kinds of files and takes the same actions. The healthy server shows that they release each kind.
"""

import re
import shutil

import pytest

import ddl
import wire
from cli import run, strom, write
from harness import find, poll
from lake import create_lake_table, lake_options, sync
from ports import free_port
from registry_api import REGISTRY, Registry, record
from restoring import BUSY, COLUMNS, ON_DEMAND, restore, rows, storage, unmounted
from status_api import metric

DELETE_PRODUCER_OFFSETS, DROP_LEASE = 1055, 1058
KINDS = {
    "log segment": "remote/log/fluss/events-*/0/*/*.log",
    "manifest": "remote/log/fluss/events-*/0/metadata/*",
    "orphaned segment": "remote/log/fluss/events-*/0/orphan/file",
    "KV snapshot": "remote/kv/fluss/orders-*/0/snap-*/_METADATA",
    "shared KV file": "remote/kv/fluss/idle-*/0/shared/orphan",
    "dropped table": "remote/log/fluss/dropped-*/**/*.log",
    "dropped partition": "remote/log/fluss/daily-*/**/*.log",
    "write-ahead object": "remote/wal/0-*/0*",
    "lake offsets": "remote/lake/**/*.offsets",
    "lake snapshot": "lake/fluss.db/tiered/snapshot/snapshot-*",
    "producer offsets": "remote/producers/job/*/*",
    "lease": "remote/lease/**/reader/*/*",
    "descriptor": "remote/strom/descriptors/table-*",
    "schema": "remote/strom/registry/schema-*",
    "subject": "remote/strom/registry/subject-*",
    "checkpoint": "backup/1/*.checkpoint",
}
# Each background task logs its refusal after one of these.
ATTEMPTS = [r"committing \S+/events-", r"snapshot failed .*orders", r"snapshot failed .*idle",
            "failed to delete unused write-ahead", "checkpoint failed"]
LOCAL_ONLY = {"strom.backup.dir": "", "remote.log.task-interval-duration": "0s", "kv.snapshot.interval": "1h",
              "strom.lake.tiering": "external"}
GARBAGE_NODES = 4  # They are for a table, a partition, a producer and a lease.


def write_without_uploads(server, writes):
    """Starts and stops the server, so that the rows are only on its disk."""
    options = dict(server.options)
    server.with_options(LOCAL_ONLY).start()
    for arguments in writes:
        write(server, *arguments)
    server.stop()
    server.options = options


class Scene:
    """A stopped server that has a file of each kind."""

    def __init__(self, server, directory):
        self.server, self.directory = server, directory
        self.options = storage(directory) | lake_options("paimon", directory / "lake")
        server.with_options(self.options | BUSY | ON_DEMAND | REGISTRY | {"kv.snapshot.num-retained": 1}).start()
        self.create_tables()
        poll(lambda: len(re.findall(r"took a snapshot .*(orders|idle)", server.text())) >= 2, "no snapshots")
        with server.client() as client:
            idle = client.table_id("fluss.idle")
            ddl.register_producer(client, "job", [idle])
            snapshot = wire.blob(3, wire.number(1, idle) + wire.blob(2, wire.number(2, 0) + wire.number(3, 0)))
            client.call(ddl.ACQUIRE_LEASE, wire.text(1, "reader") + wire.number(2, 3_600_000) + snapshot)
        Registry(server).register("s", record("a"))
        poll(self.has_one_manifest, "replaced manifests stay")
        server.stop()
        # A disowned server refuses writes, so the rows that cause a snapshot and a lake commit are written here.
        write_without_uploads(server, [("upsert", "orders", rows(0, 2)), ("append", "tiered", rows(1, 2))])
        self.drop_during_an_outage()

    def drop_during_an_outage(self):
        """A disowned server deletes no replica, so only drops that have come that far reach the remote files."""
        server, options = self.server, dict(self.server.options)
        globs = (KINDS["dropped table"], KINDS["dropped partition"])
        self.dropped = {path: path.read_bytes() for glob in globs for path in find(self.directory, glob)}
        server.with_options(LOCAL_ONLY).start()
        with unmounted(self.directory / "remote"):
            strom(server, "table", "drop", "dropped", "--purge")
            strom(server, "partition", "drop", "daily", "v=a", "--purge")
            poll(lambda: len(set(re.findall(r"garbage=(\S+)", server.text()))) >= len(globs), "a drop has not begun")
            server.stop()
        server.options = options

    def create_tables(self):
        keyed = ["--primary-key", "k"]
        tables = {"events": [], "dropped": [], "daily": ["--partition-by", "v"], "orders": keyed, "idle": keyed,
                  "diskless": ["--set", "table.storage=object"]}
        for table, flags in tables.items():
            strom(self.server, "table", "create", table, *COLUMNS, "--buckets", 1, *flags)
            write(self.server, "upsert" if flags == keyed else "append", table, [{"k": 0, "v": "a"}])
        expiring = {"table.datalake.auto-expire-snapshot": "true", "paimon.snapshot.num-retained.min": 1,
                    "paimon.snapshot.num-retained.max": 1}
        create_lake_table(self.server, "tiered", ["k INT", "v STRING"], properties=expiring)
        write(self.server, "append", "tiered", rows(0, 1))
        sync(self.server, "tiered")

    def has_one_manifest(self):
        strom(self.server, "backup", "now")
        return len(find(self.directory, KINDS["manifest"])) == 1

    def remember_files(self):
        for path, content in self.dropped.items():  # The start that outdates the metadata may have deleted them.
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
        for bucket, name in (("log/fluss/events-*/0", "orphan/file"), ("kv/fluss/idle-*/0", "shared/orphan")):
            orphan = find(self.directory / "remote", bucket)[0] / name
            orphan.parent.mkdir(exist_ok=True)
            orphan.write_text("Another cluster may have committed this.")
        self.files = {kind: {path: path.read_bytes() for path in find(self.directory, glob)} for kind, glob in KINDS.items()}
        assert [kind for kind, files in self.files.items() if not files] == []

    def released(self):
        """Returns the kinds of which a remembered file is gone or has changed."""

        def is_intact(path, content):
            try:
                return path.read_bytes() == content
            except FileNotFoundError:
                return False

        return {kind for kind, files in self.files.items() if not all(is_intact(*file) for file in files.items())}

    def start(self):
        self.server.with_options({"strom.wal.consolidation-interval": "1s", "strom.backup.interval": "100ms"}).start()

    def release_in_background(self):
        server = self.server
        strom(server, "table", "drop", "diskless", "--purge")
        with server.client() as client:
            ddl.alter_table(client, "fluss.events", {"table.log.ttl": "1ms"})  # Fluss's protocol keeps nothing.
            client.call(DELETE_PRODUCER_OFFSETS, wire.text(1, "job"))
            client.call(DROP_LEASE, wire.text(1, "reader"))

    def release_on_request(self):
        """Returns the responses as text."""
        registry = Registry(self.server)
        deletions = [registry.call("DELETE", "/subjects/s" + query) for query in ("", "?permanent=true")]
        return [run(self.server, "lake", "sync", "tiered").stderr, str(deletions)]

    def await_refusals(self, reason):
        def have_all_tried():
            log = self.server.text()
            garbage = set(re.findall(rf"garbage=(\S+) .*{reason}", log))
            return len(garbage) >= GARBAGE_NODES and all(re.search(f"{attempt}.*{reason}", log) for attempt in ATTEMPTS)

        poll(lambda: self.released() or have_all_tried(), "a task has not tried to release its files", 60)


@pytest.fixture
def scene(make_server, tmp_path):
    return Scene(make_server(), tmp_path)


def outdate(scene, _make_server):
    """The index of a later start is newer than the copied metadata, which still names the same files."""
    data = scene.server.directory / "data"
    copy = shutil.copytree(data, scene.directory / "copy")
    options = dict(scene.server.options)
    scene.server.with_options(LOCAL_ONLY).start()
    strom(scene.server, "database", "create", "later")
    scene.server.stop()
    shutil.rmtree(data)
    copy.rename(data)
    scene.server.options = options
    return "older than remote storage"


def supersede(scene, make_server):
    """The restore ignores the backup directory, and its server never starts, so only the fence reveals it."""
    restore(make_server(scene.options | {"strom.backup.dir": ""}))
    return "a newer copy of this cluster"


def test_a_healthy_server_releases_each_kind(scene):
    scene.remember_files()
    scene.start()
    scene.release_in_background()
    scene.release_on_request()
    for kind in KINDS:
        poll(lambda kind=kind: kind in scene.released(), f"no {kind} is released", 60)


@pytest.mark.parametrize("disown", [outdate, supersede])
def test_no_kind_is_released(scene, make_server, disown):
    reason = disown(scene, make_server)
    scene.remember_files()
    scene.start()
    scene.release_in_background()
    responses = scene.release_on_request()
    scene.await_refusals(reason)
    scene.server.stop()
    assert scene.released() == set()
    assert all(reason in response for response in responses), responses


def start_with_uploads(server, directory):
    server.with_options(storage(directory, backup=False) | BUSY).start()
    strom(server, "table", "create", "t", *COLUMNS, "--buckets", 1)
    for first in (0, 100):
        write(server, "append", "t", rows(first, first + 100))
    poll(lambda: "committed remote log" in server.text(), "nothing is uploaded")
    return server


def segments(directory):
    return find(directory, "remote/log/**/*.log")


def test_a_restore_without_diskless_tables_fences_only_the_running_original(make_server, tmp_path):
    old = start_with_uploads(make_server(), tmp_path)
    new = make_server(storage(tmp_path, backup=False))
    restore(new)
    strom(old, "table", "drop", "t", "--purge")

    def is_decided():
        log = old.text()
        # If the writer of the descriptors meets the fence first, the drop never reaches the cleanup.
        is_held = "descriptors are not written yet" in log and "issue=cluster_fenced" in log
        return is_held or re.search("garbage=.*a newer copy|finished cleanup", log)

    poll(is_decided, "no cleanup is tried")
    assert segments(tmp_path)
    strom(new.start(), "table", "drop", "t", "--purge")
    poll(lambda: not segments(tmp_path), "the restored server deletes nothing")


def test_a_running_original_takes_no_checkpoint_that_could_release_queued_deletions(make_server, tmp_path):
    old = make_server(storage(tmp_path) | BUSY | ON_DEMAND).start()
    strom(old, "table", "create", "t", *COLUMNS, "--buckets", 1)
    write(old, "append", "t", rows(0, 100))
    strom(old, "backup", "now")
    restore(make_server(storage(tmp_path, backup=False)))
    checkpoints = find(tmp_path, KINDS["checkpoint"])
    assert "a newer copy of this cluster" in run(old, "backup", "now").stderr
    assert find(tmp_path, KINDS["checkpoint"]) == checkpoints


def test_refused_commits_do_not_fill_the_store_with_manifests(make_server, tmp_path):
    http = free_port()
    old = start_with_uploads(make_server({"strom.http.listen": f"localhost:{http}"}), tmp_path)
    old.stop()
    write_without_uploads(old, [("append", "t", rows(first, first + 100)) for first in (200, 300)])
    restore(make_server(storage(tmp_path, backup=False)))
    old.start()
    poll(lambda: metric(http, "remoteLogErrorCount") > 10, "no upload fails")
    assert len(find(tmp_path, "remote/log/fluss/t-*/0/metadata/*")) == 2  # the committed one and the refused one


def test_a_restored_copy_does_not_fence_its_original(make_server, tmp_path):
    original = start_with_uploads(make_server(), tmp_path)
    original.stop()
    shutil.copytree(tmp_path / "remote", tmp_path / "copy/remote")
    restore(make_server(storage(tmp_path / "copy", backup=False)))
    strom(original.start(), "table", "drop", "t", "--purge")
    poll(lambda: not segments(tmp_path), "the original deletes nothing")


def test_a_deletion_is_retried_until_the_fence_can_be_read(make_server, tmp_path):
    server = start_with_uploads(make_server(), tmp_path)
    obstacle = tmp_path / "remote/wal/restores"
    obstacle.parent.mkdir()
    obstacle.touch()
    strom(server, "table", "drop", "t", "--purge")
    poll(lambda: re.search("garbage=.*wal/restores|finished cleanup", server.text()), "no cleanup is tried")
    assert segments(tmp_path)
    obstacle.unlink()
    poll(lambda: not segments(tmp_path), "the deletion is not retried")

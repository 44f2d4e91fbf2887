"""Removes, truncates or flips a bit in each kind of file, on a standalone server and at replication factor 3.

- A read returns every acknowledged row or an error.
- Health is not green while rows are unavailable.
- With one intact copy, all rows return without an operator.

The seed chooses the file, the position and whether the server is killed or shut down; set STROM_SEED for another.
"""

import contextlib
import itertools
import os
import pathlib
import random
import shutil

import pytest

import wire
from cluster import REPLICATED, SAFE, Cluster
from damage import SHORT_CHANGELOG, KeyedRows, document_path, flip_bit, snapshot_files, snapshots
from harness import find, poll
from stores import SESSION_TIMEOUT

SEED = os.environ.get("STROM_SEED", "1")
OPTIONS = {
    "remote.log.task-interval-duration": "0s",  # the segments to damage must stay local
    **SHORT_CHANGELOG,
    "log.index.interval-size": "256b",
    "kv.snapshot.interval": "200 ms",
    "strom.scrub.interval": "500 ms",
}

FAULTS = ("remove", "truncate", "flip")
# Patterns in a data directory.
LOG_FILES = {
    "segment": "db/*-{log}/log-0/*.log",
    "changelog_segment": "db/*-{keyed}/log-0/*.log",
    "offset_index": "db/*-{log}/log-0/*.index",
    "time_index": "db/*-{log}/log-0/*.timeindex",
    "writer_snapshot": "db/*-{log}/log-0/*.writer_snapshot",
}
LOCAL_FILES = {
    **LOG_FILES,
    "recovery_point": "recovery-point-offset-checkpoint",
    "high_watermark": "high-watermark-checkpoint",
    "clean_shutdown": ".fluss_cleanshutdown",
    "incarnation": ".strom_incarnation",
    "disk_properties": "disk.properties",
    "sst": "db/*-{keyed}/kv-0/db/*.sst",
    "manifest": "db/*-{keyed}/kv-0/db/MANIFEST-*",
    "current": "db/*-{keyed}/kv-0/db/CURRENT",
    "kv_mark": "db/*-{keyed}/kv-0/state.mark",
}
METADATA_FILES = {
    "metadata_sst": "metadata.store/*.sst",
    "metadata_wal": "metadata.store/*.log",
    "metadata_manifest": "metadata.store/MANIFEST-*",
    "metadata_current": "metadata.store/CURRENT",
    "metadata_inventory": "metadata.store/strom-inventory",
}
# Parts of RocksDB file names in the latest snapshot.
REMOTE_FILES = {"remote_sst": ".sst", "remote_manifest": "MANIFEST", "remote_current": "CURRENT", "remote_document": None}

ONLY_AFTER_SHUTDOWN = {"clean_shutdown", "metadata_sst", "metadata_inventory", "recovery_point", "high_watermark"}
ONLY_AFTER_KILL = {"metadata_wal"}
# On a standalone server these can hold the only copy, so an error is a valid result.
NO_OTHER_COPY = {"segment", "changelog_segment", "remote_sst", *METADATA_FILES}


def cases(kinds, quick):
    for kind, fault in itertools.product(kinds, FAULTS):
        if kind == "clean_shutdown" and fault != "remove":  # the file is empty
            continue
        yield pytest.param(kind, fault, marks=() if (kind, fault) in quick else pytest.mark.full)


def apply_fault(paths, fault, rng):
    paths = sorted(path for path in paths if fault == "remove" or path.stat().st_size > 0)
    assert paths, "there is no file of this kind"
    path = rng.choice(paths)
    position = rng.randrange(max(path.stat().st_size, 1))
    print(f"seed {SEED}: {fault} {path} at byte {position} of {path.stat().st_size}")
    if fault == "remove":
        path.unlink()
    elif fault == "truncate":
        os.truncate(path, position)
    else:
        flip_bit(path, position, rng.randrange(8))


class AppendedRows:
    """A log table of one bucket and the batches that an idempotent writer got acknowledged."""

    def __init__(self, admin, connect, name, properties):
        admin.create_table(name, properties=properties)
        self.id, self.connect, self.acknowledged = admin.table_id(name), connect, []
        poll(lambda: self.read() is None, "the table is not served")
        with connect() as client:
            writer = client.init_writer(name)
            for sequence in range(60):
                batch = wire.indexed_batch([(sequence, "x" * 150)], writer, sequence)
                self.acknowledged.append((client.produce(self.id, batch), batch[25:]))

    def read(self):
        """See KeyedRows.read. Like a client, it verifies checksums. It also starts at each offset, which uses the index."""
        try:
            with self.connect() as client:
                batches = client.read(self.id)
                if any(wire.crc32c(batch.checked) != batch.crc for batch in batches):
                    return ValueError("a batch fails its checksum")
                found = [(batch.base, batch.checked) for batch in batches]
                assert found == self.acknowledged, f"read {len(found)} batches, acknowledged {len(self.acknowledged)}"
                for batch in batches:
                    assert wire.batches_of(client.fetch(self.id, batch.base))[0].base == batch.base
        except (OSError, wire.ServerError) as error:
            return error
        return None


class Tables:
    """A log table, and a primary-key table that needs its snapshots. `leader` returns a client for a table name."""

    def __init__(self, admin, leader, remote, name, properties=None):
        self.remote, self.names = remote, {"keyed": f"db.{name}_keyed", "log": f"db.{name}_log"}
        self.keyed = KeyedRows(admin, lambda: leader(self.names["keyed"]), self.names["keyed"], properties)
        self.log = AppendedRows(admin, lambda: leader(self.names["log"]), self.names["log"], properties)
        for first in (0, 200, 400):
            self.keyed.put(range(first, first + 300), f"from {first}")
            poll(self.is_snapshotted, "no snapshot was taken")
        self.keyed.wait_for_gap()

    def is_snapshotted(self):
        return any(document["log_offset"] == self.keyed.end for document in snapshots(self.remote, self.keyed))

    def local_files(self, data, kind):
        return find(data, {**LOCAL_FILES, **METADATA_FILES}[kind].format(log=self.log.id, keyed=self.keyed.id))

    def remote_files(self, kind):
        newest = snapshots(self.remote, self.keyed)[-1]
        if REMOTE_FILES[kind] is None:
            return [document_path(newest)]
        return [path for name, path in snapshot_files(newest).items() if REMOTE_FILES[kind] in name]

    def expect_rows(self, is_unhealthy=lambda: False):
        """Reads until all rows return, or until a read fails while `is_unhealthy`."""
        errors = []

        def settled():
            errors[:] = filter(None, (self.keyed.read(), self.log.read()))
            return not errors or is_unhealthy()

        try:
            poll(settled, "rows are unavailable", 30)
        finally:
            print("errors of the last read:", errors)


def is_green(health):
    return health is not None and health.led == health.buckets and health.in_sync == health.replicas


def shuts_down(kind, rng):
    return kind in ONLY_AFTER_SHUTDOWN or (kind not in ONLY_AFTER_KILL and rng.random() < 0.5)


QUICK_STANDALONE = {
    ("sst", "flip"),
    ("manifest", "truncate"),
    ("kv_mark", "remove"),
    ("offset_index", "flip"),
    ("remote_document", "flip"),
    ("metadata_sst", "flip"),
}
QUICK_REPLICATED = {("sst", "flip"), ("remote_sst", "remove")}


@pytest.mark.parametrize(("kind", "fault"), list(cases([*LOCAL_FILES, *REMOTE_FILES, *METADATA_FILES], QUICK_STANDALONE)))
def test_standalone(make_server, kind, fault):
    rng = random.Random(f"{SEED} {kind} {fault}")
    server = make_server(OPTIONS).start()
    data = pathlib.Path(server.options["data.dir"])
    with server.client() as admin:
        tables = Tables(admin, lambda _: server.client(), data / "remote.data", "t")
        # The document is written before the commit.
        server.wait_for(lambda: f" offset={tables.keyed.end} bytes=" in server.text(), "did not commit the snapshot")
        admin.alter_configs(kv_snapshot_interval="0 s")
    tables.keyed.put(range(690, 710), "after the last snapshot")
    # After a crash, a server without peers cannot detect the loss of rows that are newer than its log inventory.
    cuts_log = kind.endswith("segment") and fault != "flip"
    server.stop() if shuts_down(kind, rng) or cuts_log else server.kill()

    if kind in REMOTE_FILES:
        apply_fault(tables.remote_files(kind), fault, rng)
        shutil.rmtree(tables.local_files(data, "kv_mark")[0].parent)  # or the snapshot would not be read
    else:
        apply_fault(tables.local_files(data, kind), fault, rng)

    server.launch()
    poll(lambda: server.process.poll() is not None or "serves Fluss clients" in server.text(), "startup does not end", 30)
    print(server.text())
    if server.process.poll() is not None:
        assert kind in METADATA_FILES
        assert server.process.returncode == 1
        assert "metadata store" in server.text()
        return

    def reports_the_loss():
        with server.client() as client:
            return kind in NO_OTHER_COPY and not is_green(client.health())

    tables.expect_rows(reports_the_loss)


class SharedCluster:
    """Reused by the next test only if the last one passed."""

    def __init__(self, directories):
        self.directories, self.stack, self.cluster = directories, contextlib.ExitStack(), None

    @contextlib.contextmanager
    def use(self):
        if self.cluster is None:
            # A killed server returns within its session, so it stays the leader.
            options = {**OPTIONS, **SAFE, SESSION_TIMEOUT: "10s"}
            self.cluster = Cluster(self.directories.mktemp("cluster"), 3, **options)
            self.stack.push(self.cluster)
            self.cluster.start()
        cluster, self.cluster = self.cluster, None
        with self.stack.pop_all() as stack:
            yield cluster
            self.stack, self.cluster = stack.pop_all(), cluster


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory):
    shared = SharedCluster(tmp_path_factory)
    yield shared
    shared.stack.close()


def fail_over(cluster, table):
    cluster.wait_until_in_sync()
    leader, _ = cluster.leader(table)
    cluster.end(leader)
    cluster.revive(leader)


def damage_replica(cluster, tables, kind, fault, rng):
    table = tables.names["log" if "{log}" in LOCAL_FILES[kind] else "keyed"]
    victim, _ = cluster.leader(table)
    graceful = shuts_down(kind, rng)
    cluster.end(victim) if graceful else cluster.kill(victim)
    apply_fault(tables.local_files(cluster.home / victim / "data", kind), fault, rng)
    cluster.revive(victim)
    tables.expect_rows()
    if graceful:  # another server leads now, and the victim is the first candidate to follow it
        fail_over(cluster, table)


def damage_snapshot(cluster, tables, kind, fault, rng):
    """Followers have no KV store: the leader must replace the snapshot before they need it."""
    leader, _ = cluster.leader(tables.names["keyed"])

    def committed():
        return cluster.log(leader).count(f"took a snapshot bucket={tables.keyed.id}/b0")

    poll(lambda: committed() == 3, "the snapshot was not committed")
    apply_fault(tables.remote_files(kind), fault, rng)
    poll(lambda: committed() > 3, "the snapshot was not replaced")
    fail_over(cluster, tables.names["keyed"])


@pytest.mark.parametrize(("kind", "fault"), list(cases([*LOCAL_FILES, *REMOTE_FILES], QUICK_REPLICATED)))
def test_replicated(shared_cluster, kind, fault):
    rng = random.Random(f"{SEED} {kind} {fault}")
    with shared_cluster.use() as cluster, cluster.client() as admin:
        remote = cluster.home / "remote"
        tables = Tables(admin, lambda name: wire.Client(cluster.leader(name)[1]), remote, f"{kind}_{fault}", REPLICATED)
        cluster.wait_until_in_sync()
        (damage_snapshot if kind in REMOTE_FILES else damage_replica)(cluster, tables, kind, fault, rng)
        tables.expect_rows()
        cluster.wait_until_in_sync()
        tables.keyed.put([1000], "after the repair")
        tables.expect_rows()
        for name in tables.names.values():
            admin.drop_table(name)

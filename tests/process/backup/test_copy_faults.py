"""Copies that are slow, concurrent, paused or killed, while the cluster replaces and deletes its files."""

import concurrent.futures
import itertools
import signal
import threading

import pytest

from backup_copies import GatedVault, RunningCopy, checkpoints, copy, is_object_write, restored, verify
from cli import scan, strom, write
from diskless_site import DISKLESS
from harness import expect, find, poll
from kafka_clients import Clients
from kafka_fixtures import with_kafka_listener
from lake import create_lake_table, sync
from restoring import BUSY, COLUMNS, ON_DEMAND, Tables, backup_status, keys, rows, storage
from small_segments import MERGE_SIZE, ROUNDS, create, trickle, wait_for_fewer

SHORT_HOLD = {"strom.backup.copy.hold-timeout": "3s"}
# Without a hold, a replaced file is deleted within a second.
CHURN = {**BUSY, "strom.backup.interval": "100ms", "strom.drop.keep-time": "0s", "strom.wal.flush-interval": "20ms"}
EXPIRING = {"table.log.ttl": "1s", "table.datalake.auto-expire-snapshot": "true", "table.datalake.auto-compaction": "true"}
SNAPSHOT_LIMITS = {
    "paimon": {"paimon.snapshot.num-retained.min": "1", "paimon.snapshot.num-retained.max": "1"},
    "iceberg": {"iceberg.history.expire.max-snapshot-age-ms": "1"},
}


@pytest.fixture
def vault(minio, tmp_path):
    with GatedVault(minio, tmp_path) as gated:
        yield gated


def remote_files(directory):
    return {path for kind in ("log", "kv") for path in find(directory, f"remote/{kind}/**/*") if path.is_file()}


def pass_checkpoints(target):
    """Each round confirms a checkpoint, and two of them release the files that were replaced before."""
    for _ in range(3):
        strom(target, "backup", "now")


@pytest.mark.parametrize("lake_format", ["iceberg", pytest.param("paimon", marks=pytest.mark.full)])
def test_a_slow_copy_under_writes_compaction_drops_and_expiry(make_listener, make_server, vault, tmp_path, lake_format):
    clients = make_listener({**storage(tmp_path), **CHURN})
    server = clients.server
    groups = [Tables(server), Tables(server, *DISKLESS, suffix="_diskless"), Tables(server, suffix="_dropped")]
    strom(server, "table", "create", "brief", *COLUMNS, "--primary-key", "k", "--buckets", 1, "--set", "table.log.ttl=1s")
    properties = {"table.datalake.format": lake_format, **EXPIRING, **SNAPSHOT_LIMITS[lake_format]}
    create_lake_table(server, "lake", ["k INT", "v STRING"], "--primary-key", "k", "--buckets", 1, properties=properties)
    clients.create("latest", 1, {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "max.compaction.lag.ms": "100"})

    def work(number):
        for table in ("brief", "lake"):
            write(server, "upsert", table, rows(0, 30 + number, number))
        clients.produce("latest", [{"key": f"k{key}", "value": f"v{number}"} for key in range(3)])
        sync(server, "lake")

    for number in range(2):
        work(number)
        for tables in groups:
            tables.fill()
    with RunningCopy(server, vault.location, tmp_path / "log") as running:
        with vault.closed():
            assert vault.stops(running), running.log.read_text()
            held = remote_files(tmp_path)
            assert backup_status(server)["copy_state"] == "running"
            for number in range(2, 8):
                work(number)
                write(server, "append", "events", rows(100 * number, 100 * number + 1))
                write(server, "upsert", "orders", rows(0, 80, -number))
                strom(server, "backup", "now")
            for table in ("events_dropped", "orders_dropped"):
                strom(server, "table", "drop", table)
            pass_checkpoints(server)
        summary = running.summary()
    assert summary["files"] > 32, "the first requests have read all files"
    poll(lambda: not find(tmp_path, "remote/*/*/*_dropped-*/**/*.log"), "the hold stays", 60)
    assert any("/kv/" in str(path) for path in held - remote_files(tmp_path)), "no KV snapshot was replaced"
    server.kill()

    new = with_kafka_listener(restored(make_server, vault.location)).start()
    for tables in groups:
        tables.target = new
        tables.check()
    assert keys(new, "brief") == keys(new, "lake") == list(range(31))
    assert Clients(new.kafka_address, new).values("latest")[-3:] == [b"v1"] * 3


def test_a_lapsed_hold_fails_the_run_and_the_next_reuses_its_files(make_server, vault, tmp_path):
    server = make_server({**storage(tmp_path), **ON_DEMAND, **SHORT_HOLD}).start()
    tables = Tables(server)
    tables.fill()
    with RunningCopy(server, vault.location, tmp_path / "log") as running:
        with vault.closed(after=5):
            assert vault.stops(running)
            running.process.send_signal(signal.SIGSTOP)
            poll(lambda: "copying_since" not in backup_status(server), "the hold does not lapse", 60, 0.2)
            running.process.send_signal(signal.SIGCONT)
        expect(running.failure(), "hold has lapsed")
    assert not vault.minio.objects("vault/checkpoints/")
    stored = len(vault.objects())
    summary = copy(server, vault.location)
    assert summary["files"] - summary["copied_files"] == stored >= 5
    assert (verify(vault.location)[0], vault.minio.objects("vault/journal/")) == (["ok"], [])


def test_a_second_copy_waits_for_the_first_even_across_a_restart(make_server, vault, tmp_path):
    server = make_server({**storage(tmp_path), **ON_DEMAND}).start()
    tables = Tables(server)
    tables.fill()
    with RunningCopy(server, vault.location, tmp_path / "first") as first, vault.closed():
        assert vault.stops(first)
        server.kill()
        server.start()
        tables.fill()
        with RunningCopy(server, vault.location, tmp_path / "second", "--keep", "0s") as second:
            poll(lambda: "waiting until the copy to s3://strom/vault" in second.log.read_text(), "it does not wait", 60)
            vault.opened.set()
            earlier, later = first.summary(), second.summary()
    assert earlier["checkpoint"] < later["recovery_point"]
    assert 0 < later["copied_files"] < later["files"] == len(vault.objects())
    tables.target = restored(make_server, vault.location).start()
    tables.check()


@pytest.mark.full
def test_an_interrupted_copy_releases_its_hold(make_server, vault, tmp_path):
    server = make_server({**storage(tmp_path), **ON_DEMAND}).start()
    Tables(server).fill()
    with RunningCopy(server, vault.location, tmp_path / "log") as running:
        with vault.closed():
            assert vault.stops(running)
            running.process.terminate()
        expect(running.failure(), "was interrupted")
    assert "copying_since" not in backup_status(server)
    summary = copy(server, vault.location)
    assert summary["copied_files"] < summary["files"]


@pytest.mark.full
def test_merged_segments_stay_until_the_copy_ends(make_server, vault, tmp_path):
    def segments():
        return find(tmp_path, "remote/log/**/*.log")

    server = make_server({**storage(tmp_path), **ROUNDS, MERGE_SIZE: "0b"}).start()
    create(server, "t")
    trickle(server, 0, 36)
    with RunningCopy(server, vault.location, tmp_path / "log") as running:
        with vault.closed():
            assert vault.stops(running)
            server.stop()
            server.with_options({MERGE_SIZE: "16mb", "strom.remote.read-through": "true"}).start()
            poll(lambda: len(segments()) > 36, "no segment is merged", 60)
            pass_checkpoints(server)
            assert len(segments()) > 36
        running.summary()
    wait_for_fewer(server, segments, 18)
    assert scan(restored(make_server, vault.location).start(), "t") == rows(0, 36)


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.parametrize("lake_format", ["iceberg", "paimon"])
def test_each_copy_beside_a_writer_has_the_acknowledged_rows(make_server, tmp_path, lake_format):
    """Logs expire as soon as a snapshot covers them, so tables must be captured again."""
    server = make_server({**storage(tmp_path), **CHURN}).start()
    brief = ["--buckets", 2, "--set", "table.log.ttl=1ms"]
    properties = {"table.datalake.format": lake_format, **EXPIRING, **SNAPSHOT_LIMITS[lake_format], "table.log.ttl": "1ms"}
    strom(server, "table", "create", "keyed", *COLUMNS, "--primary-key", "k", *brief)
    strom(server, "table", "create", "diskless", *COLUMNS, "--primary-key", "k", *brief, *DISKLESS)
    create_lake_table(server, "lake_log", ["k INT", "v STRING"], freshness="2s", properties=properties)
    create_lake_table(server, "lake_keyed", ["k INT", "v STRING"], "--primary-key", "k", freshness="2s", properties=properties)
    tables, ends, done = ("keyed", "diskless", "lake_log", "lake_keyed"), [0], threading.Event()

    def keep_writing():
        while not done.is_set():
            for table in tables:
                write(server, "append" if table == "lake_log" else "upsert", table, rows(ends[-1], ends[-1] + 20))
            ends.append(ends[-1] + 20)

    copies = []
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writer = pool.submit(keep_writing)
        try:
            for _ in range(8):
                known = len(ends)
                poll(lambda known=known: len(ends) > known + 1 or writer.done(), "the writer is stuck", 120)
                copies.append((ends[-1], copy(server, tmp_path / "vault")["checkpoint"]))
        finally:
            done.set()
        writer.result()
    server.kill()
    for end, time in copies:
        new = restored(make_server, tmp_path / "vault", "--at", time).start()
        for table in tables:
            found = keys(new, table)
            assert (found[:end], len(found)) == (list(range(end)), len(set(found))), (table, time)
        new.kill()


@pytest.mark.full
def test_a_lake_table_that_is_purged_meanwhile_is_left_out(make_server, vault, tmp_path):
    server = make_server({**storage(tmp_path), **ON_DEMAND}).start()
    tables = Tables(server)
    for _ in range(2):
        tables.fill()
        strom(server, "backup", "now")
    create_lake_table(server, "lake", ["k INT", "v STRING"])
    write(server, "append", "lake", rows(0, 5))
    sync(server, "lake")
    with RunningCopy(server, vault.location, tmp_path / "log") as running:
        with vault.closed():
            assert vault.stops(running)
            strom(server, "table", "drop", "lake", "--purge")
            poll(lambda: not find(tmp_path, "remote/warehouse/**/*.parquet"), "the lake table stays", 60)
        assert running.summary()["tables"] == 2
    expect(running.log.read_text(), "lacks table fluss.lake")
    tables.target = restored(make_server, vault.location).start()
    tables.check()
    assert strom(tables.target, "table", "list").split() == ["events", "orders"]


@pytest.mark.full
@pytest.mark.timeout(1800)
def test_a_kill_at_every_request_harms_no_checkpoint(make_server, vault, tmp_path):
    """Each run has new files and an expiring checkpoint, and is killed one request to the destination later than the last."""
    server = make_server({**storage(tmp_path), **ON_DEMAND, "strom.backup.copy.hold-timeout": "1500ms"}).start()
    create_lake_table(server, "t", ["k INT", "v STRING"], "--buckets", 1)
    written = 0
    for step in itertools.count():
        write(server, "append", "t", rows(written, written + 1))
        written += 1
        with (
            vault.closed(lambda _: True, after=step, discard=step % 2 == 0),
            RunningCopy(server, vault.location, tmp_path / "log", "--keep", "0s") as running,
        ):
            if not vault.stops(running):
                running.summary()
                break
        if step > 0:
            assert set(verify(vault.location)[0]) == {"ok"}, step
        summary = copy(server, vault.location, "--keep", "0s")
        assert (len(checkpoints(vault.location)), len(vault.objects())) == (1, summary["files"]), step
        if step == 0:
            sync(server, "t")
    assert step > 15
    assert {"PUT", "DELETE"} <= {request.method for request in vault.requests if "/checkpoints/" in request.head}
    assert keys(restored(make_server, vault.location).start(), "t") == list(range(written))


@pytest.mark.full
def test_a_killed_copy_resumes_from_its_journal(make_server, vault, tmp_path):
    server = make_server({**storage(tmp_path), **ON_DEMAND, **SHORT_HOLD}).start()
    Tables(server).fill()
    with vault.closed(is_object_write, after=5, discard=True), RunningCopy(server, vault.location, tmp_path / "log"):
        poll(lambda: vault.minio.objects("vault/journal/"), "no journal is written", 60, 0.2)
    summary = copy(server, vault.location)
    assert 0 < summary["copied_files"] < summary["files"] == len(vault.objects())


@pytest.mark.full
def test_a_copy_of_a_cluster_outlasts_its_coordinator(make_cluster, make_server, vault, tmp_path):
    cluster = make_cluster({**storage(tmp_path), **CHURN, "default.replication.factor": "2"}, servers=2)
    tables = Tables(cluster)
    for _ in range(4):
        tables.fill()
    with RunningCopy(cluster, vault.location, tmp_path / "log") as running:
        with vault.closed():
            assert vault.stops(running)
            cluster.kill("coordinator")
            cluster.revive("coordinator")
            poll(lambda: cluster.log("coordinator").count("became active coordinator") == 2, "no coordinator", 60)
            write(cluster, "upsert", "orders", rows(0, 160, -1))
            strom(cluster, "table", "drop", "events")
            pass_checkpoints(cluster)
        running.summary()
    tables.target = restored(make_server, vault.location, "--servers", 0).start()
    tables.check()

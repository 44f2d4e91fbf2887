"""Diskless tables on a slow and unreliable store keep each acknowledged row once, whatever becomes of the servers."""

import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import wire
from chaos_faults import paused
from cli import failure, scan, strom, write
from diskless_site import CONSOLIDATING, DISKLESS, LIMIT_S, STORAGE, wipe
from diskless_writers import Java, Kafka, Python, await_progress, create_table, stored_keys, writing
from flink_lake import FlinkLake
from harness import error_of, poll
from restoring import COLUMNS, ON_DEMAND, Tables, by_key, rows, try_restore
from status_api import await_green, await_issue, issues

full = pytest.mark.full


def await_failover(cluster, table, old):
    poll(lambda: not {None, -1, cluster.tablets.index(old)} & set(cluster.leaders(table)), "no failover", LIMIT_S, 0.05)


def lose_leader_and_disk(cluster, table):
    old = cluster.leader(table)
    wipe(old)
    await_failover(cluster, table, old)
    cluster.start()


def pause_leader(cluster, table):
    old = cluster.leader(table)
    with paused(old.process):
        await_failover(cluster, table, old)
        scan(cluster, table, "--limit", 1)
    cluster.start()


def destroy_and_restore(cluster, table):
    cluster.destroy()
    assert cluster.restore()[f"fluss.{table}"]["recovery_point"] == "last stored write"


FAULTS = [lose_leader_and_disk, pause_leader, destroy_and_restore]


@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    ("client", "options", "backup"),
    [
        pytest.param(Python, CONSOLIDATING, False, id="python"),
        pytest.param(Python, ON_DEMAND, True, id="python-old-backup", marks=full),
        pytest.param(Java, CONSOLIDATING, True, id="java", marks=full),
    ],
)
def test_running_writers_lose_and_repeat_no_row(make_diskless, client, options, backup):
    cluster = make_diskless(options, servers=3, backup=backup, latency_s=0.03).start()
    with writing(client(cluster), client(cluster, keyed=True), Kafka(cluster)) as writers:
        for fault in FAULTS:
            print(fault.__name__)
            fault(cluster, writers[0].table)
            await_progress(writers)
    await_green(cluster)


@full
@pytest.mark.timeout(900)
@pytest.mark.parametrize("keyed", [False, True])
def test_flink_job_writes_and_reads_each_row_once(make_diskless, tmp_path, keyed):
    """The job copies one diskless table into another. Rows are on their way when each fault begins."""
    cluster = make_diskless(CONSOLIDATING, servers=3, latency_s=0.03).start()
    for table in ("origin", "copied"):
        create_table(cluster, table, keyed and table == "copied")
    keys = []

    def feed():
        new = range(len(keys), len(keys) + 200)
        write(cluster, "append", "origin", [{"k": key, "v": f"v{key}"} for key in new])
        keys.extend(new)

    def await_copy():
        poll(lambda: len(scan(cluster, "copied")) >= len(keys), "the job does not copy the rows", 2 * LIMIT_S, 0.3)
        assert stored_keys(cluster, "copied", keyed) == keys

    with FlinkLake(tmp_path, formats=()) as flink:

        def start_job(first):
            flink.connect(cluster.port, "streaming")
            flink.call("execute", f"INSERT INTO copied SELECT * FROM origin WHERE k >= {first}")
            feed()
            await_copy()

        start_job(0)
        for fault in (lose_leader_and_disk, pause_leader):
            feed()
            fault(cluster, "copied")
            feed()
            await_copy()
        flink.call("close")
        destroy_and_restore(cluster, "copied")
        start_job(len(keys))


@full
def test_deposed_leader_does_not_acknowledge_a_late_object(make_diskless):
    """Its object reaches the store after the successor has taken the same offset."""
    cluster = make_diskless().start()
    with cluster.coordinator.client() as admin:
        admin.create_table("fluss.t", properties=STORAGE)
        table = admin.table_id("fluss.t")
    write(cluster, "append", "t", [{"a": 1}])
    old, reached, released = cluster.leader("t"), threading.Event(), threading.Event()

    def hold_first_object(call):
        if (call.operation, call.subject()) == ("PUT", "wal") and not reached.is_set():
            reached.set()
            released.wait(2 * LIMIT_S)

    with old.client(timeout=LIMIT_S) as client, cluster.cloud.answering(hold_first_object):
        client.send(wire.PRODUCE_LOG, wire.produce_body(table, wire.indexed_batch([(2, "late")]), acks=1))
        assert reached.wait(LIMIT_S)
        with paused(old.process):
            await_failover(cluster, "t", old)
            write(cluster, "append", "t", [{"a": 3}])
            released.set()
        error_of(lambda: wire.base_offset(wire.answer(client.receive())))
    destroy_and_restore(cluster, "t")
    assert [row["a"] for row in scan(cluster, "t")] == [1, 3]


@pytest.mark.parametrize(
    ("servers", "backup"), [(0, True), *(pytest.param(*case, marks=full) for case in [(0, False), (2, True)])]
)
def test_restore_has_tables_and_columns_that_are_newer_than_the_backup(make_diskless, servers, backup):
    cluster = make_diskless(ON_DEMAND, servers, backup).start()
    if backup:
        strom(cluster, "backup", "now")
    tables = Tables(cluster, *DISKLESS)
    tables.fill()
    expected = [row | {"added": None} for row in rows(0, tables.end)]
    for table in (tables.log, tables.keyed):
        strom(cluster, "table", "alter", table, "--add-column", "added INT")
    for key in (100, 101):
        expected.append({"k": key, "v": "new", "added": key})
        write(cluster, "append", tables.log, expected[-1:])
        write(cluster, "upsert", tables.keyed, expected[-1:])
        destroy_and_restore(cluster, tables.log)
        assert by_key(scan(cluster, tables.log)) == by_key(scan(cluster, tables.keyed)) == expected
    await_green(cluster)


@full
def test_restore_stops_the_writes_of_a_forgotten_server(make_diskless):
    old = make_diskless(servers=0).start()
    tables = Tables(old, *DISKLESS)
    tables.fill()
    tables.target = make_diskless({"remote.data.dir": old.coordinator.options["remote.data.dir"]}, servers=0)
    tables.target.restore()
    failure(old, "append", tables.log, "--format", "json", "--timeout", "3s", stdin='{"k": -1}\n')
    tables.check_and_continue()


@full
@pytest.mark.parametrize("options", [{}, CONSOLIDATING], ids=["wal", "consolidated"])
def test_old_copy_of_the_metadata_is_reported_and_restored(make_diskless, tmp_path, options):
    """The copy does not name the stream that has the newer rows."""
    site = make_diskless(options, servers=0).start()
    server, tables = site.coordinator, Tables(site, *DISKLESS)
    tables.fill()
    server.stop()
    shutil.copytree(server.directory / "data", tmp_path / "copy")
    site.start()
    tables.check_and_continue()
    if options:
        site.await_consolidation()
    wipe(server)
    shutil.copytree(tmp_path / "copy", server.directory / "data")
    site.start()
    poll(lambda: "strom cluster restore" in str(issues(site)), "health does not ask for a restore", LIMIT_S, 0.1)
    failure(site, "scan", tables.log, "--timeout", "500ms")
    site.kill()
    site.restore()
    tables.check_and_continue()


def await_upload_of_caches(site):
    """The new stream must have taken a write, which proves the upload only for the buckets that it has reached."""
    poll(lambda: issues(site).keys() <= {"wal_replaced", "wal_damaged"}, "the rows are not uploaded", LIMIT_S, 0.1)


@pytest.mark.parametrize("lost", ["wal/", pytest.param("/000000000000", marks=full)])
def test_running_server_replaces_lost_files_from_its_cache(make_diskless, lost):
    """A write notices a missing seal, and the audit a missing object."""
    site = make_diskless(servers=0).start()
    tables = Tables(site, *DISKLESS)
    tables.fill()
    for key in site.files("wal/"):
        if lost in key:
            site.access("DELETE", key)
    tables.fill()
    poll(lambda: "wal_replaced" in issues(site), "the loss is not noticed", 2 * LIMIT_S, 0.2)
    tables.check_and_continue()
    await_upload_of_caches(site)
    destroy_and_restore(site, tables.log)
    tables.check_and_continue()


@pytest.mark.parametrize(("servers", "failures"), [(0, 0), pytest.param(1, 3, marks=full)])
def test_health_names_a_bucket_until_its_cache_is_uploaded(make_diskless, servers, failures):
    site = make_diskless({"remote.log.task-interval-duration": "1h"}, servers).start()
    released, refusals = threading.Event(), iter([(403, "<Error><Code>AccessDenied</Code></Error>")] * failures)
    for table in ("idle", "busy", "empty"):
        strom(site, "table", "create", table, *COLUMNS, "--buckets", 1, *DISKLESS)
    write(site, "append", "idle", rows(0, 3))

    def hold_segments(call):
        if call.operation != "PUT" or "/idle-" not in call.key or not call.key.endswith(".log"):
            return None
        released.wait(2 * LIMIT_S)
        return next(refusals, None)

    with site.cloud.answering(hold_segments), ThreadPoolExecutor() as pool:
        for key in site.files("wal/"):
            site.access("DELETE", key)
        written = pool.submit(write, site, "append", "busy", rows(0, 1))
        await_issue(site, "wal_only_copy", "fluss.idle bucket 0")
        assert "fluss.empty" not in issues(site).get("wal_only_copy", "")
        released.set()
        written.result()
        await_upload_of_caches(site)
    destroy_and_restore(site, "idle")
    assert (scan(site, "idle"), scan(site, "busy")) == (rows(0, 3), rows(0, 1))


@pytest.mark.parametrize(
    ("damage", "remedy"),
    [("missing", "elect"), *(pytest.param(*case, marks=full) for case in [("missing", "put back"), ("corrupt", "elect")])],
)
def test_damaged_object_keeps_the_bucket_offline_after_a_failover(make_diskless, damage, remedy):
    cluster = make_diskless().start()
    strom(cluster, "table", "create", "t", *COLUMNS, "--buckets", 1, *DISKLESS)
    for row in rows(0, 3):
        write(cluster, "append", "t", [row])
    _, key, _ = cluster.wal_objects()
    content = cluster.access("GET", key)
    if damage == "missing":
        cluster.access("DELETE", key)
    else:
        cluster.access("PUT", key, content[:-1] + bytes([content[-1] ^ 1]))
    wipe(cluster.leader("t"))
    poll(lambda: key in failure(cluster, "scan", "t", "--timeout", "1s"), "the error does not name the file", LIMIT_S)
    poll(lambda: "leaderless_buckets" in issues(cluster), "health does not report the bucket", LIMIT_S)
    if remedy == "elect":
        strom(cluster, "cluster", "elect", "t", 0, "--accept-loss")
    else:
        cluster.access("PUT", key, content)
    write(cluster, "append", "t", rows(3, 4))
    expected = rows(0, 1 if remedy == "elect" else 3) + rows(3, 4)
    assert scan(cluster, "t") == expected
    lose_leader_and_disk(cluster.start(), "t")
    assert scan(cluster, "t") == expected


@full
def test_last_leader_keeps_its_cache_for_each_accepted_loss(make_diskless):
    """The successor finds the damage, and the bucket returns to the server that still has the rows."""
    cluster = make_diskless().start()
    strom(cluster, "table", "create", "t", *COLUMNS, "--buckets", 1, *DISKLESS)
    for end in (3, 6):
        before = set(cluster.wal_objects())
        for row in rows(end - 3, end):
            write(cluster, "append", "t", [row])
        key, last = min(set(cluster.wal_objects()) - before), cluster.leader("t")
        cluster.access("DELETE", key)
        last.kill()
        await_issue(cluster, "wal_damaged", key)
        cluster.start()
        await_issue(cluster, "wal_damaged", f"tablet server {cluster.tablets.index(last)} cannot read")
        strom(cluster, "cluster", "elect", "t", 0, "--accept-loss")
        assert scan(cluster, "t") == rows(0, end)


def test_refused_restore_points_to_the_election_that_keeps_the_cache(make_diskless):
    site = make_diskless(servers=0).start()
    strom(site, "table", "create", "t", *COLUMNS, "--buckets", 1, *DISKLESS)
    write(site, "append", "t", rows(0, 3))
    site.coordinator.stop()
    for key in site.files("wal/"):
        site.access("DELETE", key)
    assert "strom cluster elect" in try_restore(site.coordinator.options, directory=site.directory).stderr
    site.start()
    poll(lambda: "--accept-loss" in failure(site, "scan", "t", "--timeout", "1s"), "the bucket is not offline", LIMIT_S)
    strom(site, "cluster", "elect", "t", 0, "--accept-loss")
    assert scan(site, "t") == rows(0, 3)


@full
def test_audit_notices_a_truncated_object(make_diskless):
    site = make_diskless(servers=0).start()
    tables = Tables(site, *DISKLESS)
    tables.fill()
    key = site.wal_objects()[0]
    site.access("PUT", key, site.access("GET", key)[:100])
    poll(lambda: "has 100 bytes" in issues(site).get("wal_replaced", ""), "the damage is not noticed", 2 * LIMIT_S, 0.2)
    tables.check_and_continue()
    await_upload_of_caches(site)
    destroy_and_restore(site, tables.log)
    tables.check()


@full
def test_server_with_another_remote_directory_gives_its_buckets_away(make_diskless):
    cluster = make_diskless()
    cluster.tablets[1].with_options({"remote.data.dir": cluster.minio.root(f"{cluster.name}/other")})
    tables = Tables(cluster.start(), *DISKLESS)
    tables.fill()
    tables.check()
    assert cluster.leaders(tables.log) == [0, 0]


def test_doctor_asks_for_no_replicas(make_diskless):
    cluster = make_diskless({"log.replica.min-in-sync-replicas-number": 2}, error_rate=0).start()
    Tables(cluster, *DISKLESS).fill()
    assert "fluss.events" not in "".join(line for line in strom(cluster, "doctor").splitlines() if "replica" in line)

"""What recovery gives up is kept and reported, and a failed read makes it give up nothing."""

import contextlib
import json
import re
import shutil

import pytest

import lake
from chaos_faults import paused
from cli import run, strom, write
from harness import poll
from lost_logs import KEYED, data_of, flip_bit, kept_rows, log_of, refusal, run_remedy
from restoring import COLUMNS, ON_DEMAND, keys, restore, rows, storage, wait_until_green
from role_deployment import deployed
from short_writers import set_clock
from status_api import health_status, set_aside_notices, status

DISKLESS = ("--set", "table.storage=object")


def create(target, *flags, table="t"):
    strom(target, "table", "create", table, *COLUMNS, "--buckets", 1, *flags)


@contextlib.contextmanager
def unreadable(path, directory):
    """Not even root can stat or open a link to itself."""
    aside = path.rename(directory / "unreadable")
    path.symlink_to(path)
    yield
    assert path.is_symlink(), f"{path} was discarded"
    path.unlink()
    aside.rename(path)


def await_snapshot(server, offset):
    server.wait_for(lambda: re.search(f"took a snapshot .* offset={offset} ", server.text()), "took no snapshot")


def accept_loss(target, table, *flags):
    poll(lambda: run(target, "cluster", "elect", table, 0, "--accept-loss", *flags).returncode == 0, "the election fails", 60)


@pytest.mark.parametrize("is_removed", [False, True])
def test_a_replica_that_returns_after_an_accepted_loss_keeps_the_lost_rows(tmp_path, is_removed):
    """Its checkpoint has no high watermark, so it does not know that these rows were acknowledged."""
    kinds = {"append": (), "upsert": KEYED}
    with deployed(tmp_path) as cluster:
        quiet = {"log.replica.high-watermark.checkpoint-interval": "1h", "log.segment.file-size": "2kb"}
        cluster.configure(storage(tmp_path, backup=False) | quiet | {"remote.log.task-interval-duration": "0s"})
        cluster.start(0, 1)
        for table, flags in kinds.items():
            create(cluster, *flags, "--set", "table.replication.factor=2", table=table)
            write(cluster, table, table, rows(0, 10))
        cluster.tablets[0].stop()
        for table in kinds:
            for first, end in ((10, 20), (20, 200), (200, 300)):
                write(cluster, table, table, rows(first, end))
        cluster.tablets[1].kill()
        cluster.start(0)
        poll(lambda: cluster.live_servers() == {0}, "the server stays registered")
        for table in kinds:
            accept_loss(cluster, table)
            write(cluster, table, table, rows(500, 505))
            if is_removed:
                strom(cluster, "table", "alter", table, "--set", "table.replication.factor=1")
        if is_removed:
            poll(lambda: all(len(one["replicas"]) == 1 for one in status(cluster.port, "Bucket")["buckets"]), "a replica stays")
        cluster.start(1)
        data = cluster.tablets[1].directory / "data"
        poll(lambda: not is_removed or not list(data.glob("fluss/*")), "the removed replicas stay")
        wait_until_green(cluster)
        for table in kinds:
            assert keys(cluster, table) == [*range(10), *range(500, 505)]
            assert kept_rows(cluster, data, f"{table}-*/log-0/*.log") == rows(0 if is_removed else 10, 300)
        assert health_status(cluster) == "green"
        shutil.rmtree(*data.glob("orphaned.logs/*"))
        poll(lambda: not set_aside_notices(cluster), "the notice stays")


def test_a_replica_that_returns_after_a_power_loss_of_the_isr_keeps_the_last_rows(tmp_path):
    """Server 1 crashes before it records them, and server 0 then loses them with its power, and leads again."""
    kinds = {"append": (), "upsert": KEYED}
    with deployed(tmp_path) as cluster:
        cluster.configure(storage(tmp_path, backup=False) | {"log.replica.high-watermark.checkpoint-interval": "1h"})
        cluster.start(0, 1)
        synced, kept = (cluster.tablets[number].directory / "data" for number in (0, 1))
        for table, flags in kinds.items():
            create(cluster, *flags, "--set", "table.replication.factor=2", table=table)
            write(cluster, table, table, rows(0, 10))
        shutil.copytree(synced / "fluss", tmp_path / "synced", ignore=shutil.ignore_patterns("kv-*"))
        for table in kinds:
            write(cluster, table, table, rows(10, 20))
        cluster.tablets[1].kill()
        poll(lambda: cluster.live_servers() == {0}, "the server stays registered")
        for table in kinds:
            write(cluster, table, table, rows(20, 21))
        cluster.tablets[0].kill()
        shutil.rmtree(synced / "fluss")
        (tmp_path / "synced").rename(synced / "fluss")
        life = synced / ".strom_incarnation"
        life.write_text(json.dumps(json.loads(life.read_text()) | {"boot_id": "another boot"}))
        cluster.start(0)
        for table in kinds:
            write(cluster, table, table, rows(500, 505))
        cluster.start(1)
        wait_until_green(cluster)
        for table in kinds:
            assert keys(cluster, table) == [*range(10), *range(500, 505)]
            assert kept_rows(cluster, kept, f"{table}-*/log-0/*.log") == rows(10, 20)


@pytest.mark.parametrize("lost", ["directory", "end"])
def test_a_kv_store_outlives_its_changelog_for_the_keep_time(make_server, tmp_path, lost):
    day = 86_400_000
    server = make_server(set_clock(tmp_path, 20_000 * day) | {"kv.snapshot.interval": "0s"}).start()
    create(server, *KEYED, *(("--set", "table.kv.ttl=30d") if lost == "end" else ()))
    write(server, "upsert", "t", rows(0, 10))
    log = log_of(data_of(server))
    shutil.copytree(log, tmp_path / "old")
    write(server, "upsert", "t", rows(10, 30))
    server.stop()
    shutil.rmtree(log)
    if lost == "end":
        (tmp_path / "old").rename(log)
    run_remedy(server, refusal(server.start()))
    assert keys(server, "t") == list(range(10 if lost == "end" else 0))
    server.stop()
    set_clock(tmp_path, 20_007 * day)
    assert kept_rows(server.start(), data_of(server), "kv-0") == rows(0, 30)
    server.stop()
    assert "value 29.0" in strom(server, "dump", "--rows", *data_of(server).glob("orphaned.logs/**/kv-0"))
    set_clock(tmp_path, 20_008 * day)
    server.start().wait_for(lambda: not list(data_of(server).glob("orphaned.logs/*")), "keeps the store")


@pytest.mark.parametrize("pattern", ["kv-0/db/CURRENT", "kv-0/db/MANI*", "kv-0/db/*.sst", "log-0/*.log", "log-0/leader-epoch"])
def test_a_bucket_waits_for_an_unreadable_file(make_server, tmp_path, pattern):
    server = make_server(storage(tmp_path, backup=False)).start()
    create(server, *KEYED, *(DISKLESS if pattern.startswith("log") else ()))
    write(server, "upsert", "t", rows(0, 10))
    server.kill() if pattern.startswith("log") else server.stop()
    with unreadable(max(data_of(server).glob(f"fluss/t-*/{pattern}")), tmp_path):
        server.start().wait_for(lambda: re.search("bucket is offline|KV store recovered", server.text()), "opens no bucket")
    assert keys(server, "t") == list(range(10))
    assert not set_aside_notices(server)


def test_an_unreadable_entry_is_not_taken_for_a_missing_log(make_server, tmp_path):
    server = make_server().start()
    create(server)
    write(server, "append", "t", rows(0, 10))
    server.stop()
    for path in (log_of(data_of(server)).parent, data_of(server) / "high-watermark-checkpoint"):
        with unreadable(path, tmp_path):
            assert str(path) in server.refusal()
    assert keys(server.start(), "t") == list(range(10))


def test_an_unusable_cache_is_kept_once_if_the_write_ahead_log_is_damaged(make_server, tmp_path):
    server = make_server(storage(tmp_path, backup=False) | {"strom.wal.consolidation-interval": "1h"}).start()
    create(server, *DISKLESS)
    for first in (0, 10, 20):
        write(server, "append", "t", rows(first, first + 10))
    server.kill()
    (log_of(data_of(server)) / "leader-epoch").unlink()
    flip_bit(sorted(path for path in tmp_path.glob("remote/wal/**/*") if path.is_file() and path.stat().st_size > 300)[1])
    server.start().wait_for(lambda: server.text().count("bucket is offline") > 1, "does not retry")
    run_remedy(server, refusal(server))
    assert keys(server, "t") == list(range(10))
    assert kept_rows(server, data_of(server), "*.log") == rows(0, 30)


def copy_rows(server, copy, offset):
    if copy == "snapshot":
        await_snapshot(server, offset)
    elif copy == "lake":
        lake.sync(server, "t")
    else:
        strom(server, "backup", "now")


@pytest.mark.parametrize("has_forked", [True, False])
@pytest.mark.parametrize("copy", ["snapshot", "lake", "segment", "manifest"])
def test_a_restored_log_is_compared_with_the_only_copy_in_remote_storage(make_server, tmp_path, copy, has_forked):
    """Both servers have two rows, and remote storage knows of the second server's first."""
    lost = {"segment": "*.manifest", "manifest": "*.log"}.get(copy)
    options = storage(tmp_path, backup=bool(lost)) | ON_DEMAND | lake.lake_options("iceberg", tmp_path / "lake")
    old, new = make_server(options), make_server(options | {"kv.snapshot.interval": "100ms"})
    flags = {"snapshot": KEYED, "lake": ("--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=1h")}
    command = "upsert" if copy == "snapshot" else "append"
    create(old.start(), *flags.get(copy, ()))
    if lost:
        strom(old, "backup", "now")
    for key in (10, 11):
        write(old, command, "t", rows(key, key + 1))
    old.kill()
    restore(new)
    write(new.start(), command, "t", rows(20, 21))
    copy_rows(new, copy, 1)
    if copy == "snapshot":
        new.stop()
        new.with_options({"kv.snapshot.interval": "0s"}).start()
    write(new, command, "t", rows(21, 22))
    new.kill()
    server = old if has_forked else new
    restore(server)
    assert any(tmp_path.glob("remote/log/**/*.log")) == bool(lost)
    for path in list(tmp_path.glob(f"remote/log/**/{lost}")):
        path.unlink()
    write(server.start(), command, "t", rows(30, 31))
    if not has_forked:
        assert (keys(server, "t"), set_aside_notices(server)) == ([20, 21, 30], "")
        return
    if copy in ("snapshot", "segment"):
        assert keys(server, "t") == [20, 30]
    assert kept_rows(server, data_of(server), "*.log") == rows(10, 12)


def test_a_restore_warns_of_another_copy_whose_rows_it_cannot_compare(make_server, tmp_path):
    """Both copies take a write, and neither uploads it. The older one has lost its metadata too."""
    old, new = (make_server(storage(tmp_path, backup=False)) for _ in range(2))
    create(old.start())
    write(old, "append", "t", rows(10, 11))
    old.kill()
    assert "older copy" not in restore(new)["stderr"]
    write(new.start(), "append", "t", rows(20, 21))
    new.kill()
    shutil.rmtree(data_of(old) / "metadata.store")
    assert "are not compared; to keep them, start its disks" in restore(old)["stderr"]
    restore(new)
    assert keys(new.start(), "t") == [20]


def test_no_write_is_acknowledged_before_a_discarded_snapshot_is_marked(make_server, tmp_path):
    server = make_server(storage(tmp_path, backup=False) | {"kv.snapshot.interval": "100ms"}).start()
    create(server, *KEYED)
    write(server, "upsert", "t", rows(0, 10))
    await_snapshot(server, 10)
    server.stop()
    shutil.rmtree(data_of(server) / "fluss")
    (snapshot,) = tmp_path.glob("remote/kv/fluss/t-*/0/snap-*")
    damaged = min(snapshot.parent.glob("shared/*"))
    flip_bit(damaged)
    (snapshot / "_DISCARDED").mkdir()
    refusal(server.with_options({"kv.snapshot.interval": "0s"}).start())
    run(server, "cluster", "elect", "t", 0, "--accept-loss", "--timeout", "5s")
    server.wait_for(lambda: "failed to mark a discarded snapshot" in server.text(), "does not try to mark the snapshot")
    (snapshot / "_DISCARDED").rmdir()
    write(server, "upsert", "t", rows(100, 103))
    server.kill()
    shutil.rmtree(data_of(server) / "metadata.store")
    flip_bit(damaged)
    restore(server)
    assert keys(server.start(), "t") == [100, 101, 102]


def test_a_snapshot_that_a_restore_gives_up_keeps_its_files(make_server, tmp_path):
    """Tiering needs the changelog, so the lake table cannot continue at a snapshot past the remote log."""
    options = storage(tmp_path) | ON_DEMAND | {"kv.snapshot.interval": "100ms"} | lake.lake_options("iceberg", tmp_path / "lake")
    server = make_server(options).start()
    lake.create_lake_table(server, "t", ["k INT", "v STRING"], *KEYED, "--buckets", 1)
    write(server, "upsert", "t", rows(0, 10))
    strom(server, "backup", "now")
    write(server, "upsert", "t", rows(10, 20))
    await_snapshot(server, 20)
    server.kill()
    document = max(tmp_path.glob("remote/kv/fluss/t-*/0/snap-*/_METADATA"))
    shutil.rmtree(data_of(server))
    assert str(document) in restore(server)["stderr"]
    write(server.start(), "upsert", "t", rows(100, 101))
    await_snapshot(server, 11)
    strom(server, "backup", "now")
    poll(document.with_name("_DISCARDED").exists, "the snapshot is not marked")
    assert keys(server, "t") == [*range(10), 100]
    store = data_of(server) / "orphaned.logs/mine/fluss" / document.parents[2].name / "kv-0"
    (store / "db").mkdir(parents=True)
    handles = json.loads(document.read_text())["kv_snapshot_handle"]
    for handle in handles["shared_file_handles"] + handles["private_file_handles"]:
        shutil.copy(handle["kv_file_handle"]["path"].removeprefix("file:"), store / "db" / handle["local_path"])
    assert strom(server, "dump", "--rows", "--live-schema", store).count("value ") == 20


@pytest.mark.parametrize("has_lake", [False, True])
def test_a_restore_onto_an_empty_disk_sets_nothing_aside(make_server, tmp_path, has_lake):
    """The remote changelog continues the KV snapshot, which is downloaded once."""
    server = make_server(storage(tmp_path) | ON_DEMAND | {"kv.snapshot.interval": "100ms"}).start()
    create(server, *KEYED, "--set", f"table.datalake.enabled={has_lake}")
    write(server, "upsert", "t", rows(0, 10))
    await_snapshot(server, 10)
    server.stop()
    server.options["kv.snapshot.interval"] = "0s"
    write(server.start(), "upsert", "t", rows(5, 20))
    if has_lake:
        lake.sync(server, "t")
    strom(server, "backup", "now")
    server.kill()
    shutil.rmtree(data_of(server))
    restore(server)
    assert keys(server.start(), "t") == list(range(20))
    assert re.search("replayed the changelog .* from=10 to=30", server.text())
    assert not list(data_of(server).glob("orphaned.logs/**/*.sst"))
    assert "setting rows aside" not in server.text()


@pytest.mark.parametrize(("stale", "is_removed"), [(0, False), (1, False), (0, True)])
def test_a_follower_keeps_the_rows_that_an_unnoticed_old_copy_of_the_metadata_gives_up(tmp_path, stale, is_removed):
    """The copy has a server in the ISR that missed the last rows, and the other has not stored its high watermark."""
    kinds = {"append": (), "upsert": KEYED}
    with deployed(tmp_path) as cluster:
        cluster.configure(storage(tmp_path, backup=False) | {"log.replica.high-watermark.checkpoint-interval": "1h"})
        cluster.start(0, 1)
        for table, flags in kinds.items():
            create(cluster, *flags, "--set", "table.replication.factor=2", table=table)
            write(cluster, table, table, rows(0, 10))
        cluster.stop()
        cluster.start(0, 1)
        wait_until_green(cluster)
        cluster.kill()
        shutil.copytree(cluster.store_files, tmp_path / "copy")
        cluster.start(0, 1)
        wait_until_green(cluster)
        cluster.tablets[stale].stop()
        data = cluster.tablets[1 - stale].directory / "data"
        for table in kinds:
            write(cluster, table, table, rows(10, 30))
        cluster.kill()
        shutil.rmtree(tmp_path / "remote/strom/descriptors")  # Nothing else shows that the copy is old.
        cluster.start_store(tmp_path / "copy")
        cluster.start(stale)
        for table in kinds:
            poll(lambda table=table: run(cluster, "scan", table, "--timeout", "1s").returncode == 0, "nobody leads", 60)
            if is_removed:
                strom(cluster, "table", "alter", table, "--set", "table.replication.factor=1")
        if is_removed:
            poll(lambda: all(len(one["replicas"]) == 1 for one in status(cluster.port, "Bucket")["buckets"]), "a replica stays")
        cluster.start(1 - stale)
        poll(lambda: not is_removed or not list(data.glob("fluss/*")), "the removed replicas stay")
        wait_until_green(cluster)
        for table in kinds:
            assert keys(cluster, table) == list(range(10))
            assert kept_rows(cluster, data, f"{table}-*/log-0/*.log") == rows(0 if is_removed else 10, 30)
            write(cluster, table, table, rows(500, 530))
        assert list(data.glob("orphaned.logs/**/upsert-*/kv-0")), "the store stays ahead of its changelog"
        if not is_removed:
            cluster.tablets[stale].stop()
            for table in kinds:
                assert keys(cluster, table) == [*range(10), *range(500, 530)]


@pytest.mark.parametrize("change", ["election", "stop", "removal", pytest.param("lag", marks=pytest.mark.full)])
def test_a_smaller_isr_commits_no_row_before_the_disk_could_prove_a_rollback(tmp_path, change):
    """A crash may come at any moment, so this holds up the file that has the proof."""
    with deployed(tmp_path) as cluster:
        cluster.configure(storage(tmp_path, backup=False) | ({"log.replica.max-lag-time": "2s"} if change == "lag" else {}))
        cluster.start(0, 1)
        create(cluster, "--set", "table.replication.factor=2")
        write(cluster, "append", "t", rows(0, 10))

        def bucket():
            return status(cluster.port, "Bucket")["buckets"][0]

        obstacles = [tablet.directory / "data/.strom_isr_changes.tmp" for tablet in cluster.tablets.values()]
        for obstacle in obstacles:
            obstacle.mkdir()
        leader = bucket()["leader"]
        leaving = cluster.tablets[leader if change == "election" else 1 - leader]
        with paused(leaving.process) if change == "lag" else contextlib.nullcontext():
            if change == "removal":
                strom(cluster, "table", "alter", "t", "--set", "table.replication.factor=1")
            elif change == "lag":
                run(cluster, "append", "t", "--format", "json", "--timeout", "1s", stdin=json.dumps(rows(10, 11)[0]))
            else:
                leaving.stop()
            poll(lambda: len(bucket()["isr"]) == 1, "the ISR does not shrink", 60)
            refused = run(cluster, "append", "t", "--format", "json", "--timeout", "2s", stdin=json.dumps(rows(11, 12)[0]))
            assert refused.returncode != 0 and "timed out" in refused.stderr, refused.stderr
            assert "so commits wait" in cluster.tablets[bucket()["leader"]].text()
            for obstacle in obstacles:
                obstacle.rmdir()
            write(cluster, "append", "t", rows(12, 20))
            assert set(keys(cluster, "t")) - {10, 11} == {*range(10), *range(12, 20)}


def test_a_restarted_sole_leader_acknowledges_no_put_before_the_disk_could_prove_a_rollback(make_server):
    """Its ISR may have had another member just before the crash."""
    server = make_server().start()
    create(server, *KEYED)
    write(server, "upsert", "t", rows(0, 10))
    server.kill()
    (obstacle := data_of(server) / ".strom_isr_changes.tmp").mkdir()
    server.start()
    refused = run(server, "upsert", "t", "--format", "json", "--timeout", "2s", stdin=json.dumps(rows(10, 11)[0]))
    assert refused.returncode != 0 and "so commits wait" in server.text()
    obstacle.rmdir()
    write(server, "upsert", "t", rows(10, 20))
    assert keys(server, "t") == list(range(20))

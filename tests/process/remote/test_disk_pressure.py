"""A filling disk gives up log segments, so that servers take several times what their disks hold."""

import base64
import os
import pathlib
import random
import shlex

import pytest

import wire
from chaos_faults import paused
from cli import failure, run, scan, strom, write
from diskless_site import DISKLESS, LIMIT_S
from dropping import dropped, replacements
from harness import expect, poll
from namespaces import AS_ROOT, available
from restoring import ON_DEMAND, restore, storage
from status_api import health_issues

DISK_MB = 16
# No segment fills, and no interval passes, so only the pressure moves anything.
OPTIONS = {"server.data-disk.write-limit-ratio": "0.85", "remote.log.task-interval-duration": "1h", "kv.snapshot.interval": "1h"}
COLUMNS = ["--column", "k INT", "--column", "v STRING"]


def give_small_disk(server, megabytes=DISK_MB):
    data = pathlib.Path(server.options["data.dir"])
    data.mkdir(parents=True, exist_ok=True)
    mount = f'mount -t tmpfs -o size={megabytes}m none {shlex.quote(str(data))} && exec "$@"'
    words = [*available(*AS_ROOT, "--mount", "sh", "-c", mount, "sh"), str(server.binary)]
    server.binary = server.directory / "on-small-disk"
    server.binary.write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n')
    server.binary.chmod(0o755)


def disk_of(server):
    return pathlib.Path(f"/proc/{server.process.pid}/root{server.options['data.dir']}")


def usage(server):
    disk = os.statvfs(disk_of(server))
    return 1 - disk.f_bavail / disk.f_blocks


def half_megabyte(number, first_key=None):
    source, first = random.Random(number), 64 * number if first_key is None else first_key
    return [{"k": first + i, "v": base64.b64encode(source.randbytes(8192)).decode()} for i in range(64)]


def stored(site):
    return sorted(scan(site, "t"), key=lambda row: row["k"])


def small_server(make_diskless, options=None, megabytes=DISK_MB):
    site = make_diskless(OPTIONS | (options or {}), servers=0, latency_s=0, error_rate=0)
    give_small_disk(site.coordinator, megabytes)
    return site.start()


def append_rounds(site, rounds, server=None):
    """With `server`, each round waits until that server's disk has room for it."""
    for number in range(rounds):
        write(site, "append", "t", half_megabyte(number))
        poll(lambda: server is None or usage(server) < 0.76, "the disk stays under pressure", LIMIT_S)
    return [row for number in range(rounds) for row in half_megabyte(number)]


@pytest.mark.parametrize(
    ("options", "properties"),
    [
        pytest.param({}, [], id="active"),
        pytest.param(
            {"log.segment.file-size": "256kb"},
            ["--set", "table.log.tiered.local-segments=100"],
            id="kept",
            marks=pytest.mark.full,
        ),
        pytest.param({}, DISKLESS, id="diskless", marks=pytest.mark.full),
    ],
)
def test_server_takes_more_than_its_disk_holds(make_diskless, options, properties):
    site = small_server(make_diskless, options)
    strom(site, "table", "create", "t", *COLUMNS, "--buckets", 8, "--bucket-by", "k", *properties)
    rows = append_rounds(site, 40)
    assert stored(site) == rows


def test_the_oldest_large_dropped_table_gives_way_unless_it_is_protected(make_server):
    server = make_server(OPTIONS | {"server.data-disk.check-interval": "200ms"})
    give_small_disk(server, 40)
    server.start()
    for table, rounds in (("tiny", 0), ("protected", 3), ("old", 6), ("new", 3)):
        strom(server, "table", "create", table, *COLUMNS, "--buckets", 1)
        write(server, "append", table, [{"k": -1}] + [row for number in range(rounds) for row in half_megabyte(number)])
        options = wire.blob(1001, wire.number(2, 3_600_000) if table == "protected" else b"")
        with server.client() as client:
            client.call(wire.DROP_TABLE, wire.blob(1, wire.path(f"fluss.{table}")) + wire.number(2, False) + options)
    with paused(server.process):  # A server that saw the disk fill would make room before it reached the limit.
        (disk_of(server) / "other").write_bytes(bytes(int((0.86 - usage(server)) * 40 * 2**20)))
    poll(lambda: "writes_rejected=false" in server.text(), "the disk stays locked", LIMIT_S)
    expect(server.text(), "deleted a dropped table early, because a disk is filling table=fluss.old ")
    assert [entry["table"] for entry in dropped(server)] == ["new", "protected", "tiny"]
    strom(server, "table", "undrop", "new")
    assert len(scan(server, "new")) == 1 + 3 * 64


def test_the_oldest_large_dropped_partition_gives_way(make_server):
    server = make_server(OPTIONS | {"server.data-disk.check-interval": "200ms"})
    give_small_disk(server, 40)
    server.start()
    strom(server, "table", "create", "t", *COLUMNS, "--column", "p STRING", "--partition-by", "p", "--buckets", 1)
    for name, rounds in (("tiny", 0), ("old", 6), ("new", 3)):
        rows = [{"k": -1}] + [row for number in range(rounds) for row in half_megabyte(number)]
        write(server, "append", "t", [row | {"p": name} for row in rows])
        strom(server, "partition", "drop", "t", f"p={name}")
    with paused(server.process):
        (disk_of(server) / "other").write_bytes(bytes(int((0.86 - usage(server)) * 40 * 2**20)))
    poll(lambda: "writes_rejected=false" in server.text(), "the disk stays locked", LIMIT_S)
    assert [one["removed_partitions"] for one in replacements(server, "t")] == [["new"], ["tiny"]]
    strom(server, "table", "undo", "t")
    assert len(scan(server, "t")) == 1 + 3 * 64


@pytest.mark.parametrize("statement", ["TRUNCATE {}", "ALTER TABLE {} SET ('table.log.ttl' = '1ms')"], ids=["truncate", "ttl"])
def test_only_the_oldest_kept_rows_of_logs_give_way(make_server, statement):
    server = make_server(OPTIONS | {"server.data-disk.check-interval": "200ms", "log.segment.file-size": "1mb"})
    give_small_disk(server, 40)
    server.start()
    for name, rounds in (("old", 10), ("new", 3)):
        strom(server, "table", "create", name, *COLUMNS, "--buckets", 1)
        for number in range(rounds):
            write(server, "append", name, half_megabyte(number))
        strom(server, "sql", "--write", statement.format(name))
    with paused(server.process):
        (disk_of(server) / "other").write_bytes(bytes(int((0.86 - usage(server)) * 40 * 2**20)))
    poll(lambda: "writes_rejected=false" in server.text(), "the disk stays locked", LIMIT_S)
    assert replacements(server, "old") == []
    strom(server, "table", "undo", "new")
    assert len(scan(server, "new")) == 3 * 64


def test_a_superseded_server_evicts_nothing(make_server, tmp_path):
    """The cluster that took over may release the copies in remote storage."""
    options = storage(tmp_path) | ON_DEMAND | OPTIONS | {"server.data-disk.check-interval": "200ms"}
    old = make_server(options | {"log.segment.file-size": "2mb"})
    give_small_disk(old, 40)
    old.start()
    for table, rounds in (("t", 8), ("active", 2)):
        strom(old, "table", "create", table, *COLUMNS, "--buckets", 1, "--set", "table.log.tiered.local-segments=100")
        for number in range(rounds):
            write(old, "append", table, half_megabyte(number))
        if table == "t":
            strom(old, "backup", "now")

    def segments(table):
        return sorted(disk_of(old).glob(f"fluss/{table}-*/log-0/*.log"))

    restore(make_server(options))
    poll(lambda: "cluster_fenced" in health_issues(old.port), "the fence is not noticed", 60, 0.2)
    before = segments("t")
    assert len(before) > 2
    assert len(segments("active")) == 1
    (disk_of(old) / "other").write_bytes(bytes(int((0.95 - usage(old)) * 40 * 2**20)))
    # A round closes active segments after its evictions.
    poll(lambda: len(segments("active")) > 1, "no round relieves the disk", LIMIT_S)
    assert segments("t")[: len(before)] == before


@pytest.mark.full
def test_follower_has_its_leader_upload_before_any_write_is_refused(make_diskless):
    options = {"default.replication.factor": 2, "server.data-disk.check-interval": "200ms"}
    cluster = make_diskless(OPTIONS | options, latency_s=0, error_rate=0)
    small, large = cluster.tablets
    give_small_disk(small)
    give_small_disk(large, 256)
    strom(cluster.start(), "table", "create", "t", *COLUMNS, "--buckets", 4, "--bucket-by", "k")
    rows = append_rounds(cluster, 80, small)
    assert "writes_rejected=true" not in small.text()
    large.stop()
    assert stored(cluster) == rows


@pytest.mark.full
def test_changelog_leaves_after_early_snapshots(make_diskless):
    site = small_server(make_diskless, megabytes=48)
    strom(site, "table", "create", "t", *COLUMNS, "--buckets", 2, "--primary-key", "k")
    for number in range(100):
        write(site, "upsert", "t", half_megabyte(number, first_key=0))
    assert stored(site) == half_megabyte(99, first_key=0)
    assert len(scan(site, "t", "--changelog")) == 64 * 199


@pytest.mark.full
def test_segments_stay_until_the_store_has_them(make_diskless):
    site = small_server(make_diskless, {"remote.log.task-interval-duration": "1s", "server.data-disk.check-interval": "200ms"})
    server = site.coordinator
    strom(site, "table", "create", "t", *COLUMNS, "--buckets", 4, "--bucket-by", "k")
    with site.cloud.answering(
        lambda call: (403, "<Error><Code>AccessDenied</Code></Error>") if call.operation == "PUT" else None
    ):
        rows = append_rounds(site, 8)  # The eviction of uploaded segments would unlock the disk.
        (disk_of(server) / "other").write_bytes(bytes(int((0.9 - usage(server)) * DISK_MB * 2**20)))
        poll(lambda: "writes_rejected=true" in server.text(), "the disk is not locked")
        expect(failure(site, "append", "t", "--format", "json", "--timeout", "3s", stdin='{"k": -1}'), "is nearly full")
        assert "or set remote.data.dir" not in run(site, "doctor").stdout
        assert stored(site) == rows
    write(site, "append", "t", half_megabyte(8))
    assert stored(site) == rows + half_megabyte(8)

"""A standalone server tiers its logs to a directory, and every offset stays readable."""

import json
import shutil

import pytest

import wire
from cli import expire_rows, scan, strom, write
from harness import find, poll
from ports import free_port
from roles import handshake
from rows import Table
from status_api import Metrics, health_issues, metric, status
from tiering import (
    CORRUPT_RECORD,
    ONE_LOCAL,
    OUT_OF_RANGE,
    TIERING,
    append,
    assert_whole,
    batch,
    download,
    local_bases,
    manifest,
    manifest_path,
    remote_files,
    wait_until_tiered,
)


@pytest.fixture
def remote(tmp_path):
    return tmp_path / "remote"


@pytest.fixture
def start(make_server, remote):
    def start_server(options=None):
        http = free_port()
        settings = {"remote.data.dir": remote, "strom.http.listen": f"localhost:{http}"}
        server = make_server({**TIERING, **settings, **(options or {})}).start()
        server.data, server.http = server.options["data.dir"], http
        return server

    return start_server


def tiered_table(server, count=40, properties=None):
    with server.client() as client:
        table = client.new_table("fluss.t", properties={**ONE_LOCAL, **(properties or {})})
        append(client, table, range(count))
    wait_until_tiered(server.data)
    return table


def error_code(function, *arguments):
    with pytest.raises(wire.ServerError) as raised:
        function(*arguments)
    return raised.value.code


def test_segments_are_uploaded_in_fluss_layout(start, remote):
    server = start()
    with server.client() as client:
        table = client.new_table("fluss.t")
        append(client, table, range(40))
        wait_until_tiered(server.data, keep=2)
        poll(lambda: len(remote_files(remote, "manifest")) == 1, "replaced manifests remain")
        segments = manifest(client, table)["remote_log_segments"]
    assert [one["start_offset"] for one in segments[1:]] == [one["end_offset"] for one in segments[:-1]]
    for one in segments:
        files = remote / f"log/fluss/t-{table}/0" / one["segment_id"]
        names = [f"{one['start_offset']:020}.{suffix}" for suffix in ("index", "log", "timeindex")]
        assert sorted(path.name for path in files.iterdir()) == [*names, f"{one['end_offset']:020}.writer_snapshot"]
        assert (files / names[1]).stat().st_size == one["size_in_bytes"]


def test_default_remote_directory_gets_no_uploads(make_server):
    server = make_server({**TIERING, "log.retention.check-interval": "50ms"}).start()
    with server.client() as client:
        kept = client.new_table("fluss.kept", properties=ONE_LOCAL)
        append(client, kept, range(20))
        expiring = client.new_table("fluss.expiring", properties={"table.log.ttl": "200ms"})
        append(client, expiring, range(20))
        poll(lambda: client.offset(expiring, wire.EARLIEST) > 0, "nothing expired")
    assert local_bases(server.options["data.dir"], "kept")[0] == 0
    assert not remote_files(server.directory / "data/remote.data", "log")


def test_all_reads_span_both_tiers_after_a_crash(start):
    server = start()
    table = tiered_table(server)
    server.kill()
    with server.start().client() as client:
        client.wait_until_served(table)
        batches = client.read(table)
        assert_whole(batches, 40)
        for offset in (-2, *range(80)):
            first = wire.batches_of(client.fetch(table, offset, max_bytes=1))
            assert [one.base for one in first] == [max(offset, 0) // 2 * 2]
        for timestamp in (0, *{one.timestamp + delta for one in batches for delta in (-1, 0)}):
            expected = next(one.base for one in batches if one.timestamp >= timestamp)
            assert client.offset(table, wire.BY_TIME, timestamp=timestamp) == expected
        stats = client.call(wire.GET_TABLE_STATS, wire.number(1, table) + wire.blob(2, wire.number(2, 0)))
        assert wire.one(wire.parse(wire.one(stats, 1)), 5) == 80
        last = client.call(wire.LIMIT_SCAN, wire.number(2, table) + wire.number(4, 0) + wire.number(5, 1000))
        assert_whole(wire.batches_of(wire.one(last, 4)), 40)
    [sizes] = json.loads(strom(server, "table", "info", "t", "--sizes", "--output", "json"))
    assert sizes["remote_bytes"] > sizes["local_bytes"] > 0
    assert sizes["remote_bytes"] + sizes["local_bytes"] == 40 * len(batch(0))


def test_segments_tiered_since_the_last_checkpoint_are_no_loss(start):
    server = start({"log.replica.high-watermark.checkpoint-interval": "1h"})
    with server.client() as client:
        table = client.new_table("fluss.t", properties=ONE_LOCAL)
        append(client, table, range(2))
    server.stop()
    with server.start().client() as client:
        client.wait_until_served(table)
        append(client, table, range(2, 40))
    wait_until_tiered(server.data)
    server.kill()
    with server.start().client() as client:
        client.wait_until_served(table)
        assert_whole(client.read(table), 40)


def test_reads_at_the_boundary_while_segments_are_deleted(start):
    server = start({"remote.log.task-interval-duration": "1ms"})
    with server.client() as client:
        table = client.new_table("fluss.t", properties=ONE_LOCAL)
        for number in range(200):
            append(client, table, [number])
            for offset in range(max(0, 2 * number - 30), 2 * number, 6):
                assert wire.batches_of(client.fetch(table, offset))[0].base == offset
        wait_until_tiered(server.data)
        assert_whole(client.read(table), 200)


@pytest.mark.parametrize("cache", ["0b", "4097mb"])
def test_batches_larger_than_a_block(start, cache):
    server = start({"log.segment.file-size": "4mb", "strom.remote.cache-size": cache})
    strom(server, "table", "create", "t", "--column", "v STRING", "--set", "table.log.tiered.local-segments=1",
          "--set", "table.log.arrow.compression.type=none")  # fmt: skip
    rows = [{"v": letter * 1_200_000} for letter in "abcde"]
    write(server, "append", "t", rows)
    wait_until_tiered(server.data)
    assert scan(server, "t") == rows


def test_clients_download_segments(start):
    server = start({"strom.remote.read-through": "false"})
    table = tiered_table(server)
    with server.client() as client:
        assert client.fetch(table, 0) == b""
        remote_end = local_bases(server.data)[0]
        assert_whole(download(client, table, -2), remote_end // 2)
        for offset in range(80):
            assert download(client, table, offset)[0].base == offset // 2 * 2
        assert error_code(download, client, table, -5) == OUT_OF_RANGE


@pytest.mark.parametrize("read_through", ["true", "false"])
def test_scan_projects_and_filters_remote_rows(start, read_through):
    server = start({"strom.remote.read-through": read_through, "log.segment.file-size": "1kb"})
    strom(server, "table", "create", "t", "--column", "k INT", "--column", "v STRING",
          "--set", "table.log.tiered.local-segments=1", "--set", "table.statistics.columns=*")  # fmt: skip
    rows = [{"k": k, "v": f"value {k}"} for k in range(60)]
    for first in range(0, 60, 10):
        write(server, "append", "t", rows[first : first + 10])
    wait_until_tiered(server.data)
    assert scan(server, "t") == rows
    assert scan(server, "t", "--columns", "v") == [{"v": row["v"]} for row in rows]
    assert scan(server, "t", "--where", "k >= 15 AND k < 22") == rows[15:22]


@pytest.mark.parametrize("damage", ["zeros", "garbage", "truncated", "missing"])
def test_corrupt_remote_indexes_are_bypassed(start, remote, damage):
    server = start()
    table = tiered_table(server)
    for path in remote_files(remote, "index") + remote_files(remote, "timeindex"):
        content = path.read_bytes()
        path.unlink()
        if damage != "missing":
            garbage = bytes(byte ^ 3 for byte in content)
            path.write_bytes({"zeros": content + bytes(4800), "garbage": garbage, "truncated": content[:11]}[damage])
    with server.client() as client:
        batches = [wire.batches_of(client.fetch(table, offset))[0] for offset in range(0, 80, 2)]
        assert_whole(batches, 40)
        for one in batches:
            expected = next(first.base for first in batches if first.timestamp >= one.timestamp)
            assert client.offset(table, wire.BY_TIME, timestamp=one.timestamp) == expected


def flip_byte(path, position):
    content = bytearray(path.read_bytes())
    content[position] ^= 1
    path.write_bytes(content)


def test_corrupt_remote_batch_is_not_served(start, remote):
    server = start()
    table = tiered_table(server)
    first = remote_files(remote, "log")[0]
    flip_byte(first, len(batch(0)) + 100)
    with server.client() as client:
        assert_whole(wire.batches_of(client.fetch(table, 0)), 1)
        assert error_code(client.fetch, table, 2) == CORRUPT_RECORD
        flip_byte(first, len(batch(0)) + 100)
        assert_whole(client.read(table), 40)


def test_corrupt_local_segment_is_not_uploaded(start, remote):
    server = start({"remote.log.task-interval-duration": "0s"})
    with server.client() as client:
        append(client, client.new_table("fluss.t", properties=ONE_LOCAL), range(40))
    server.stop()
    second = local_bases(server.data)[1]
    flip_byte(find(server.data, f"fluss/t-*/log-0/{second:020}.log")[0], 100)
    server.with_options(TIERING).start()
    server.wait_for(lambda: "log tiering failed" in server.text(), "did not report the segment")
    assert [int(path.stem) for path in remote_files(remote, "log")] == [0]
    assert second in local_bases(server.data)


def test_outage_of_the_store_stops_neither_writes_nor_restarts(start, remote):
    server = start()
    table = tiered_table(server, 20)
    server.stop()
    (remote / "log").rename(remote / "away")
    (remote / "log").write_text("not a directory")
    with server.start().client() as client:
        client.wait_until_served(table)
        first_local = local_bases(server.data)[0]
        append(client, table, range(20, 60))
        poll(lambda: metric(server.http, "remoteLogBacklogBytes") > 30 * len(batch(0)), "there is no backlog")
        assert metric(server.http, "remoteLogErrorCount") > 0
        assert health_issues(server.port) == ["remote_storage_misconfigured"]  # the manifest is missing
        assert client.read(table, at=first_local)[-1].next == 120
        # An error, rather than an answer that hides the remote rows.
        assert error_code(client.offset, table, wire.EARLIEST) == wire.STORAGE
        assert error_code(client.fetch, table, -2) == wire.STORAGE
        (remote / "log").unlink()
        (remote / "away").rename(remote / "log")
        wait_until_tiered(server.data)
        poll(lambda: metric(server.http, "remoteLogBacklogBytes") == 0, "the backlog remains")
        assert metric(server.http, "remoteLogCopyTimeMs_count") > 0
        assert_whole(client.read(table), 60)


@pytest.mark.full
@pytest.mark.needs_minio("objects that survive a restart")
def test_outage_of_s3_shows_in_health_and_table_metrics(start, minio):
    server = start(minio.options() | {"strom.remote.read-through": "true"})
    table = tiered_table(server, 20)
    minio.kill()

    def of_table(name):
        return Metrics(server.http).sum(f"table_{name}", table="t")

    with server.client() as client:
        append(client, table, range(20, 60))
        poll(lambda: health_issues(server.port) == ["remote_storage_failing"], "health does not show the outage", 60)
        poll(lambda: of_table("remoteLogCopyErrorsTotal") > 0, "the table has no errors", 60)
        [issue] = status(server.port, "Cluster")["issues"]
        assert issue["count"] == of_table("remoteLogBacklogBytes") > 30 * len(batch(0))
        minio.start()
        wait_until_tiered(server.data)
        poll(lambda: health_issues(server.port) == [] and of_table("remoteLogBacklogBytes") == 0, "the backlog remains")
        assert of_table("remoteLogCopyBytesTotal") > 50 * len(batch(0))
        assert of_table("remoteLogCopyTimeMs_sum") > 0
        assert_whole(client.read(table), 60)


def test_nothing_is_uploaded_to_an_unmounted_directory(start, remote):
    server = start()
    mounted = remote.rename(remote.with_name("mounted"))
    server.wait_for(lambda: "log tiering paused" in server.text(), "did not pause")
    with server.client() as client:
        append(client, client.new_table("fluss.t", properties=ONE_LOCAL), range(20))
    poll(lambda: metric(server.http, "remoteLogBacklogBytes") > 0, "there is no backlog")
    assert not remote.exists()
    mounted.rename(remote)
    wait_until_tiered(server.data)


def test_local_ttl_rolls_uploads_and_deletes_an_idle_segment(start, remote):
    remote.mkdir()
    (remote / "log").write_text("not a directory")
    server = start({"log.retention.check-interval": "20ms", "log.retention.roll-active-segment.enabled": "true"})
    with server.client() as client:
        table = client.new_table("fluss.t", properties={"table.log.local-ttl": "1ms"})
        append(client, table, [0])
        poll(lambda: metric(server.http, "remoteLogErrorCount") >= 3, "no upload failed")
        assert local_bases(server.data) == [0, 2]
        (remote / "log").unlink()
        wait_until_tiered(server.data)
        [only] = client.read(table)
        assert client.offset(table, wire.BY_TIME, timestamp=only.timestamp) == 0
        assert client.offset(table, wire.BY_TIME, timestamp=only.timestamp + 1) == 2


def test_ttl_expires_remote_segments(start, remote):
    server = start()
    table = tiered_table(server)
    expire_rows(server, "t")
    poll(lambda: not remote_files(remote, "log"), "remote segments remain")
    with server.client() as client:
        assert client.offset(table, wire.EARLIEST) == local_bases(server.data)[0]
        assert error_code(client.fetch, table, 0) == OUT_OF_RANGE


def test_expired_prefix_of_a_remote_file_is_out_of_range(start):
    server = start()
    table = tiered_table(server)
    with server.client() as client:
        path, document = manifest_path(client, table), manifest(client, table)
    server.stop()
    document["remote_log_segments"][0]["logical_start_offset"] = 4
    path.write_text(json.dumps(document))
    with server.start().client() as client:
        client.wait_until_served(table)
        assert client.offset(table, wire.EARLIEST) == client.offset(table, wire.BY_TIME, timestamp=0) == 4
        assert error_code(client.fetch, table, 2) == OUT_OF_RANGE
        assert wire.batches_of(client.fetch(table, 4))[0].base == 4


def test_drops_delete_remote_files(start, remote):
    server = start()
    tiered_table(server)
    with server.client() as client:
        handshake(client, "fluss")  # The server does not check the partition values in Java's rows.
        client.create_table("fluss.p", partition_keys=["b"], properties=ONE_LOCAL)
        for value in ("x", "y"):
            client.create_partition("fluss.p", "b", value)
        table = client.table_id("fluss.p")
        for partition in client.partitions("fluss.p").values():
            client.wait_until_served(table, 0, partition)
            for number in range(10):
                client.produce(table, batch(number), 0, partition)
        wait_until_tiered(server.data, keep=2, table="p")
    server.stop()
    with server.start().client() as client:
        client.drop_partition("fluss.p", "b", "x")
        poll(lambda: not find(remote, "log/fluss/p-*/x-*"), "the partition's files remain")
        assert_whole(client.read(table, 0, client.partitions("fluss.p")["y"]), 10)
        client.drop_table("fluss.p")
        client.drop_table("fluss.t")
    poll(lambda: not find(remote, "log/fluss/*"), "the tables' files remain")


def test_orphans_are_deleted_after_a_restart(start, remote):
    server = start()
    table = tiered_table(server)
    server.stop()
    segment = remote_files(remote, "log")[0].parent
    orphans = [segment.with_name("orphan"), segment.parent / "metadata/orphan.manifest"]
    shutil.copytree(segment, orphans[0])
    orphans[1].write_text("{}")
    with server.start().client() as client:
        poll(lambda: not any(path.exists() for path in orphans), "orphans remain")
        assert_whole(client.read(table), 40)


def test_moved_remote_directory_stays_readable(start, remote):
    server = start()
    table = tiered_table(server)
    server.stop()
    moved = remote.rename(remote.with_name("moved"))
    with server.with_options({"remote.data.dir": moved}).start().client() as client:
        client.wait_until_served(table)
        append(client, table, range(40, 60))
        wait_until_tiered(server.data)
        assert_whole(client.read(table), 60)
    assert not remote.exists()


def test_remote_log_on_s3(start, minio):
    server = start(minio.options())
    table = tiered_table(server)
    assert any(key.endswith(f"/{0:020}.log") for key in minio.objects("root/log/"))
    server.kill()
    with server.with_options({"strom.remote.read-through": "true"}).start().client() as client:
        client.wait_until_served(table)
        assert_whole(client.read(table), 40)
        client.drop_table("fluss.t")
    poll(lambda: minio.objects("root/log/") == [], "objects are left")


def test_kv_store_is_rebuilt_from_the_remote_changelog(start, remote):
    # An older retained snapshot could be inside the first segment, which would then stay local.
    server = start({"kv.snapshot.interval": "100ms", "kv.snapshot.num-retained": "1"})
    rows = {}
    with server.client() as client:
        table = Table(client, "fluss.t", {"k": "INTEGER", "v": "STRING"}, key=["k"], properties=ONE_LOCAL)
        for number in range(80):
            rows[number % 30] = (number % 30, f"{number:0200}")
            table.put([rows[number % 30]])
    poll(lambda: local_bases(server.data)[0] > 0, "the changelog is not tiered")
    server.kill()
    for path in (*find(server.data, "fluss/t-*/kv-0"), remote / "kv"):
        shutil.rmtree(path)
    with server.start().client() as table.client:
        table.wait()
        assert sorted(table.first()) == sorted(rows.values())
        assert table.row_count() == 30
    assert "from=0 " in server.text()

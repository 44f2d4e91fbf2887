"""Partial restores, copied and moved directories, and corruption that an ordinary scan is the first to meet."""

import shutil

import pytest

from cli import failure, run, scan, strom, write
from harness import find, poll

SHORT_CHANGELOG = {"kv.snapshot.interval": "200ms", "log.segment.file-size": "1kb", "log.retention.check-interval": "200ms",
                   "log.retention.roll-active-segment.enabled": "false"}  # The older snapshot and its changelog stay.


def rows(first, end):
    return [{"k": k, "v": f"value {k}"} for k in range(first, end)]


def create(target, *options):
    strom(target, "table", "create", "t", "--column", "k INT", "--column", "v STRING", *options)


def sorted_rows(target):
    return sorted(scan(target, "t"), key=lambda row: row["k"])


def needing_its_snapshot(make_server):
    """A stopped server whose primary-key table has lost the start of its changelog to retention."""
    server = make_server(SHORT_CHANGELOG).start()
    create(server, "--primary-key", "k", "--set", "table.log.ttl=1ms")
    for first in range(0, 150, 50):
        write(server, "upsert", "t", rows(first, first + 50))
        poll(lambda first=first: f"offset={first + 50} " in server.text(), "no snapshot")
    poll(lambda: not find(server.directory, f"data/fluss/t-*/log-0/{0:020}.log"), "the changelog is not deleted")
    server.stop()
    return server, server.directory / "data"


def corrupt_first_segment(directory):
    [segment] = find(directory, f"data/fluss/t-*/log-0/{0:020}.log")
    content = bytearray(segment.read_bytes())
    content[200] ^= 1
    segment.write_bytes(content)


def fill_segments(target):
    for first in range(0, 200, 50):
        write(target, "append", "t", rows(first, first + 50))


def test_older_metadata_does_not_reissue_writer_ids(server):
    store, old = server.directory / "data/metadata.store", server.directory / "old"
    create(server)
    write(server, "append", "t", rows(0, 1))
    server.stop()
    shutil.copytree(store, old)
    server.start()
    for k in (1, 2):
        write(server, "append", "t", rows(k, k + 1))
    server.stop()
    shutil.rmtree(store)
    old.rename(store)
    shutil.rmtree(server.directory / "data/remote.data/strom/descriptors")  # This keeps the older metadata.
    server.start()
    for k in (3, 4, 5):
        write(server, "append", "t", rows(k, k + 1))
    assert scan(server, "t") == rows(0, 6)


@pytest.mark.full
def test_a_scan_that_meets_corruption_causes_a_failover(make_cluster):
    cluster = make_cluster({"log.segment.file-size": "1kb", "strom.scrub.interval": "0s", "default.replication.factor": "3"})
    create(cluster)
    fill_segments(cluster)
    cluster.stop()
    cluster.start()
    cluster.wait_until_in_sync()
    leader, _ = cluster.leader("fluss.t")
    corrupt_first_segment(cluster.home / leader)
    assert scan(cluster, "t") == rows(0, 200)
    assert "corrupt log segment" in cluster.log(leader)


def test_a_scan_of_the_only_copy_names_the_corrupt_segment(make_server):
    server = make_server({"log.segment.file-size": "1kb", "strom.scrub.interval": "0s"}).start()
    create(server)
    fill_segments(server)
    server.stop()
    corrupt_first_segment(server.directory)
    server.start()
    assert f"{0:020}.log is corrupt" in failure(server, "scan", "t", "--timeout", "2s")
    poll(lambda: "red" in strom(server, "cluster", "health").lower(), "health is not red")


def test_a_copy_of_a_data_directory_leaves_the_original_alone(make_server):
    _, original = needing_its_snapshot(make_server)
    before = sorted(find(original, "remote.data/**"))
    copy = make_server(SHORT_CHANGELOG)
    shutil.copytree(original, copy.directory / "data")
    copy.start()
    for first in range(150, 300, 50):
        write(copy, "upsert", "t", rows(first, first + 50))
        poll(lambda first=first: f"offset={first + 50} " in copy.text(), "no snapshot")
    poll(lambda: "keeping remote files" in copy.text(), "no snapshot of the original expired")
    strom(copy, "table", "drop", "t", "--purge")
    poll(lambda: f"path={original}/remote.data/kv/fluss/t-0\n" in copy.text(), "no cleanup after the drop")
    assert sorted(find(original, "remote.data/**")) == before


def test_snapshots_are_found_in_a_moved_remote_directory(make_server):
    server, data = needing_its_snapshot(make_server)
    moved = (data / "remote.data").rename(server.directory / "moved")
    shutil.rmtree(*find(data, "fluss/t-*/kv-0"))
    server.with_options({"remote.data.dir": str(moved)}).start()
    assert sorted_rows(server) == rows(0, 150)


@pytest.mark.full
def test_a_bucket_that_cannot_be_rebuilt_restarts_empty_on_request(make_server):
    server, data = needing_its_snapshot(make_server)
    shutil.rmtree(data / "remote.data/kv")
    shutil.rmtree(*find(data, "fluss/t-*/kv-0"))
    server.start()
    assert "move its log directory away" in failure(server, "scan", "t", "--timeout", "2s")
    server.stop()
    shutil.move(*find(data, "fluss/t-*/log-0"), server.directory / "discarded")
    server.start()
    poll(lambda: run(server, "cluster", "elect", "t", 0, "--accept-loss").returncode == 0, "the loss is not accepted")
    write(server, "upsert", "t", rows(7, 8))
    assert scan(server, "t") == rows(7, 8)


def test_mistakes_are_named_at_once(server, tmp_path):
    strom(server, "table", "create", "t", "--column", "a INT", "--buckets", 2)
    assert "fluss.t has no bucket 2; expected 0 to 1" in failure(server, "cluster", "elect", "t", 2)
    assert "'table.log.tl' (unknown)" in failure(server, "table", "alter", "t", "--set", "table.log.tl=1h")
    (tmp_path / "t.csv").write_text("a\n1\n")
    assert "nothing was loaded" in run(server, "table", "create", "t", "--from", tmp_path / "t.csv", "--if-not-exists").stderr
    assert scan(server, "t") == []
    composite = ["--column", "a INT", "--column", "b INT", "--primary-key", "a,b", "--set", "table.datalake.format=iceberg"]
    assert "--bucket-by" in failure(server, "table", "create", "keyed", *composite, "--set", "table.datalake.enabled=true")

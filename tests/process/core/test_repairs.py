"""The repairs in docs/operations other than those of an incomplete log (test_lost_logs.py, test_lost_replicas.py)."""

import shutil

import pytest

from cli import failure
from harness import poll
from lost_logs import create, data_of, fill, keys, log_of, replace, segments
from status_api import wait_for_health

COMMIT_TIMESTAMP_END = 20  # of a batch: its last byte, which the checksum does not cover


def test_a_directory_of_another_server_id(server):
    create(server, "t")
    fill(server, "t", 0, 10)
    server.stop()
    assert "set tablet-server.id to 0" in server.with_options({"tablet-server.id": "1"}).refusal()
    assert keys(server.with_options({"tablet-server.id": "0"}).start(), "t") == list(range(10))


def test_logs_that_the_metadata_does_not_know(server, tmp_path):
    create(server, "t")
    server.stop()
    shutil.copytree(data_of(server) / "metadata.store", tmp_path / "old")
    fill(server.start(), "t", 0, 10)
    create(server, "newer")
    server.stop()
    replace(data_of(server) / "metadata.store", tmp_path / "old")
    assert "unknown to the metadata store" in server.refusal()
    log_of(data_of(server), "newer").parent.rename(tmp_path / "discarded")
    assert keys(server.start(), "t") == list(range(10))


def test_a_restart_after_a_failed_write(make_server):
    server = make_server({"log.replica.high-watermark.checkpoint-interval": "50 ms"}).start()
    create(server, "t")
    obstacle = data_of(server) / "high-watermark-checkpoint.tmp"
    poll((data_of(server) / "high-watermark-checkpoint").exists, "no checkpoint is written")
    obstacle.mkdir()
    fill(server, "t", 0, 10)
    server.wait_for(lambda: "data directory is offline" in server.text(), "did not notice the failure")
    assert keys(server, "t") == list(range(10))
    server.kill()
    obstacle.rmdir()
    fill(server.start(), "t", 10, 20)
    assert keys(server, "t") == list(range(20))


def test_a_disk_that_returns(make_server, tmp_path):
    """First the path is unusable, then it is an empty mount point."""
    second = tmp_path / "second"
    server = make_server({"data.dirs": f"{tmp_path}/first,{second}"}).start()
    for table in ("kept", "t"):
        create(server, table)
        fill(server, table, 0, 10)
    server.kill()
    second.rename(tmp_path / "away")
    second.touch()
    assert "which is offline" in failure(server.start(), "scan", "t", "--timeout", "1s")
    server.stop()
    second.unlink()
    assert "the log is incomplete" in failure(server.start(), "scan", "t", "--timeout", "1s")
    server.stop()
    replace(second, tmp_path / "away")
    assert keys(server.start(), "t") == list(range(10))
    wait_for_health(server, "green")


@pytest.mark.full
def test_a_follower_that_diverges(cluster, tmp_path):
    create(cluster, "t", "--set", "table.replication.factor=3")
    fill(cluster, "t", 0, 10)
    follower = min(set(cluster.tablet_servers()) - {cluster.leader("fluss.t")[0]})
    data = cluster.home / follower / "data"
    checkpoint = data / "high-watermark-checkpoint"
    poll(lambda: checkpoint.exists() and " 0 10\n" in checkpoint.read_text(), "the follower has no watermark")
    cluster.end(follower)
    (segment,) = segments(log_of(data))
    content = bytearray(segment.read_bytes())
    content[COMMIT_TIMESTAMP_END] ^= 1
    segment.write_bytes(content)
    cluster.revive(follower)
    poll(lambda: "the log diverges from the leader's" in cluster.log(follower), "the difference goes unnoticed")
    cluster.end(follower)
    log_of(data).rename(tmp_path / "diverged")
    cluster.revive(follower)
    wait_for_health(cluster, "green")
    assert segment.read_bytes() != content
    assert keys(cluster, "t") == list(range(10))

"""Small remote segments, as backups and diskless tables leave them, are merged and read ahead."""

import contextlib
import itertools
import json
import shutil
import threading

import pytest

from cli import scan, write
from diskless_site import DISKLESS
from harness import poll
from restoring import by_key, restore, rows, storage, wait_until_green
from small_segments import MERGE_SIZE, ROUNDS, create, trickle, wait_for_fewer, wait_until_only_remote
from test_remote_log_clients import output, reader
from tiering import remote_files


def segment_keys(deployment, table):
    return [key for key in deployment.files(f"log/fluss/{table}-") if key.endswith(".log")]


def test_merged_segments_keep_their_batches_and_can_be_restored(make_server, tmp_path):
    server = make_server({**storage(tmp_path), **ROUNDS, "strom.remote.read-through": "false", MERGE_SIZE: "0b"})
    create(server.start(), "t")
    trickle(server, 0, 36)
    assert len(remote_files(tmp_path / "remote", "log")) == 36
    server.stop()
    server.with_options({MERGE_SIZE: "16mb"}).start()
    wait_until_only_remote(server, 36)

    def batches():
        with server.client() as client:
            table = client.table_id("fluss.t")
            client.wait_until_served(table)
            # The client gets records, and no names of files that a merge could delete.
            assert client.fetch(table, 3)
            return [vars(batch) for batch in client.read(table)]

    before = batches()
    wait_for_fewer(server, lambda: remote_files(tmp_path / "remote", "log"), 18)
    assert batches() == before
    wait_until_green(server)

    server.kill()
    shutil.rmtree(server.directory / "data")
    restore(server)
    assert scan(server.start(), "t") == rows(0, 36)


def test_clients_download_small_segments_if_read_through_is_turned_off(make_server, tmp_path):
    server = make_server({**storage(tmp_path), **ROUNDS, "strom.remote.read-through": "false"}).start()
    create(server, "t")
    trickle(server, 0, 2)
    wait_until_only_remote(server, 2)
    with server.client() as client:
        assert client.fetch(client.table_id("fluss.t"), 0) == b""
    assert scan(server, "t") == rows(0, 2)


@pytest.mark.full
def test_java_client_reads_merged_segments(make_server, tmp_path):
    options = {"strom.remote.read-through": "false", MERGE_SIZE: "16kb"}
    server = make_server({**storage(tmp_path), **ROUNDS, **options}).start()
    create(server, "t")
    trickle(server, 0, 44)
    wait_for_fewer(server, lambda: remote_files(tmp_path / "remote", "log"), 29)
    sizes = [file.stat().st_size for file in remote_files(tmp_path / "remote", "log")]
    assert min(sizes) < 2048 < max(sizes), "the client downloads some segments, and reads others through the server"
    for version in ("1.0.0", "0.9.1-incubating"):
        found = output(*reader(version, tmp_path), f"localhost:{server.port}", "t", 39, 5)
        assert found.splitlines() == [f"{row['k']} {row['k']} {row['v']}" for row in rows(5, 44)]


@pytest.mark.full
@pytest.mark.timeout(400)
@pytest.mark.parametrize("kind", [["--set", "table.replication.factor=2"], DISKLESS], ids=["replicated", "diskless"])
def test_leader_dies_in_a_merge(make_diskless, kind):
    options = {"strom.wal.consolidation-interval": "100ms", "remote.log.task-interval-duration": "500ms", MERGE_SIZE: "0b"}
    cluster = make_diskless(ROUNDS | options, backup=True, latency_s=0, error_rate=0).start()
    create(cluster, "t", *kind)
    create(cluster, "keyed", "--primary-key", "k", *kind)
    for k in range(36):
        write(cluster, "upsert", "keyed", rows(k, k + 1))
        trickle(cluster, k, k + 1)
        poll(lambda k=k: len(segment_keys(cluster, "t")) > k, "the row is not uploaded")
    cluster.kill()
    cluster.configure(ROUNDS | {MERGE_SIZE: "16mb"})
    sources, written, killed = set(segment_keys(cluster, "t")), threading.Event(), threading.Event()

    def hold_read_back(call):
        if call.operation == "GET" and "/t-" in call.key and call.key.endswith(".log") and call.key not in sources:
            written.set()
            killed.wait(60)

    with cluster.cloud.answering(hold_read_back):
        cluster.start()
        assert written.wait(60)
        cluster.leader("t").kill()
        killed.set()
    cluster.start()
    trickle(cluster, 36, 38)
    for table in ("t", "keyed"):
        wait_for_fewer(cluster, lambda table=table: segment_keys(cluster, table), 20)
    assert scan(cluster, "t") == rows(0, 38)
    cluster.destroy()
    cluster.restore()
    assert scan(cluster, "t") == rows(0, 38)
    assert by_key(scan(cluster, "keyed")) == rows(0, 36)


@pytest.mark.parametrize("consumer", ["kafka", "download"])
def test_consumer_has_several_segment_reads_in_flight(make_diskless, consumer):
    options = {MERGE_SIZE: "0b", "strom.s3.client-tokens": "true"}
    site = make_diskless(ROUNDS | options, servers=0, backup=True, latency_s=0, error_rate=0).start()
    create(site, "t")
    trickle(site, 0, 8)
    wait_until_only_remote(site.coordinator, 8)
    segments, together, reads = set(segment_keys(site, "t")), threading.Barrier(3), itertools.count()

    def answer_three_together(call):
        if call.operation == "GET" and call.key in segments and 3 <= next(reads) < 6:
            with contextlib.suppress(threading.BrokenBarrierError):
                together.wait(20)

    with site.cloud.answering(answer_three_together):
        if consumer == "kafka":
            assert [json.loads(value) for value in site.kafka().values("fluss.t")] == rows(0, 8)
        else:
            assert scan(site, "t") == rows(0, 8)
    assert next(reads) >= 8
    assert not together.broken

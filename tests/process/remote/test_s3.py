"""Remote storage on a real MinIO: snapshots, leases, producer offsets, failover, outages and startup checks."""

import os
import pathlib
import shutil

import pytest

import wire
from harness import find, poll
from minio_server import ROOT_KEYS
from ports import free_port
from snapshot_steps import QUICK, ROWS, expect_rows, fill, lose_store, new_table, snapshot_files, wait_for_snapshot

REGISTER_PRODUCER_OFFSETS, GET_PRODUCER_OFFSETS, ACQUIRE_LEASE = 1053, 1054, 1056


def test_lost_kv_store_is_restored_and_dropped_table_is_deleted(make_server, minio):
    server = make_server(QUICK | minio.options()).start()
    table = fill(server)
    assert any(key.endswith("/_METADATA") for key in minio.objects("root/kv/db/"))
    lose_store(server)
    expect_rows(server.start(), table)
    assert "restored a snapshot" in server.text()
    with server.client() as client:
        assert ROOT_KEYS.secret not in repr(client.configs())
        client.drop_table("db.t")
    poll(lambda: minio.objects("root/kv/") == [], "objects are left")
    server.stop()


def test_new_replica_takes_over_from_a_snapshot(make_cluster, minio):
    cluster = make_cluster(QUICK | minio.options() | {"strom.kv.standby.enabled": "false"}, servers=2)
    with cluster.client() as client:
        table = new_table(client, replicas=2, wait=False)
    poll(lambda: cluster.serves("db.t"), "the table is not served")
    cluster.wait_until_in_sync()
    leader, _ = cluster.leader("db.t")
    (follower,) = set(cluster.tablet_servers()) - {leader}
    with cluster.client(leader) as client:
        for start in range(0, len(ROWS), 100):
            wait_for_snapshot(client, table.with_client(client).put(ROWS[start : start + 100]))
    first_segment = cluster.home / follower / f"data/db/t-{table.id}/log-0/{0:020}.log"
    poll(lambda: not first_segment.exists(), "the follower keeps the whole changelog")
    cluster.kill(leader)
    poll(lambda: cluster.serves("db.t"), "no failover", 60)
    with cluster.client(follower) as client:
        assert sorted(table.with_client(client).first()) == ROWS
    assert "restored a snapshot" in cluster.log(follower)


def test_leases_and_producer_offsets_survive_a_restart(make_server, minio):
    server = make_server(QUICK | minio.options()).start()
    table = fill(server)
    offsets = wire.number(1, table.id) + wire.blob(2, wire.number(2, 0) + wire.number(4, 77))
    with server.client() as client:
        leased = wait_for_snapshot(client, len(ROWS))
        snapshots = wire.number(1, table.id) + wire.blob(2, wire.number(2, 0) + wire.number(3, leased))
        assert client.call(ACQUIRE_LEASE, wire.text(1, "reader") + wire.number(2, 600_000) + wire.blob(3, snapshots)) == {}
        client.call(REGISTER_PRODUCER_OFFSETS, wire.text(1, "job") + wire.blob(2, offsets))
    assert minio.objects("root/lease/")
    assert minio.objects("root/producers/")
    server.stop()
    with server.start().client() as client:
        assert client.call(GET_PRODUCER_OFFSETS, wire.text(1, "job"))[3] == [offsets]
        table = table.with_client(client)
        table.wait()
        for key in range(4):
            wait_for_snapshot(client, table.put([(-key, "later")]))
        assert snapshot_files(client, table, leased)
    assert "failed to read a lease" not in server.text()


@pytest.mark.full
@pytest.mark.needs_minio("objects that survive a restart")
def test_restart_during_an_outage(make_server, minio):
    """Log tables are served at once; a bucket that needs its snapshot comes back with the store."""
    server = make_server(QUICK | minio.options()).start()
    table = fill(server)
    lose_store(server)
    minio.kill()
    server.start()
    assert "remote storage is unavailable" in server.text()
    with server.client() as client:
        client.produce(client.new_table("db.log"), wire.indexed_batch([(1, "x")]))
    server.wait_for(lambda: "snapshot is unavailable, retrying" in server.text(), "did not try to restore")
    minio.start()
    expect_rows(server, table)


@pytest.mark.full
def test_hanging_store_stops_neither_writes_nor_shutdown(make_server, minio):
    server = make_server(QUICK | minio.options() | {"strom.s3.request-timeout": "10 min"}).start()
    table = fill(server)
    minio.pause()
    with server.client() as client:
        table.with_client(client).put(ROWS)
        poll(minio.has_unread_request, "no snapshot has started")
        end = table.with_client(client).put(ROWS)
    server.stop()
    minio.resume()
    with server.start().client() as client:
        wait_for_snapshot(client, end)


@pytest.mark.needs_minio("signature checks")
def test_startup_names_the_wrong_option(make_server, make_minio):
    minio = make_minio(region="eu-west-1")
    right = minio.options() | {"s3.region": "eu-west-1"}
    closed = f"http://127.0.0.1:{free_port()}"
    for key, value, advice in [
        ("s3.access-key", "another-key", "check s3.access-key"),
        ("s3.secret-key", "another-s3cr3t", "check s3.secret-key"),
        ("s3.region", "us-west-2", "check s3.region (the store expects eu-west-1)"),
        ("remote.data.dir", "s3://missing/root", "check remote.data.dir"),
        ("remote.data.dirs", "s3://missing/root", "remote.data.dirs"),
        ("s3.endpoint", closed, "check s3.endpoint"),
        ("s3.endpoint", "ftp://127.0.0.1", "s3.endpoint: invalid URL"),
    ]:
        message = make_server(right | {key: value}).refusal()
        assert advice in message
        assert "s3cr3t" not in message
    make_server(right).start().stop()
    assert not [key for key in minio.objects() if "probe" in key]


@pytest.mark.full
def test_tls_verifies_the_certificate(make_server, make_minio):
    stranger, minio = make_minio(tls=True), make_minio(tls=True)
    assert "strom.s3.ca-file" in make_server(minio.options() | {"strom.s3.ca-file": stranger.certificate}).refusal()
    server = make_server(QUICK | minio.options() | {"strom.s3.ca-file": minio.certificate}).start()
    table = fill(server)
    lose_store(server)
    expect_rows(server.start(), table)


def test_tables_are_spread_over_remote_data_dirs(make_server, minio, tmp_path):
    local = tmp_path / "mounted"
    server = make_server(QUICK | minio.options() | {"remote.data.dirs": f"{minio.root('other/')},{local}"}).start()
    with server.client() as client:
        for name in ("db.t", "db.u"):
            wait_for_snapshot(client, new_table(client, name).put(ROWS), name)
        assert minio.objects("other/kv/db/t-")
        assert find(local, "kv/db/u-*/0/snap-*")
        assert minio.objects("root/kv/") == []
        for name in ("db.t", "db.u"):
            client.drop_table(name)
    poll(lambda: minio.objects("other/kv/") == [] and not find(local, "kv/db/*"), "files are left")


def test_move_from_a_directory_to_s3(make_server, minio):
    server = make_server(QUICK).start()
    table = fill(server)
    lose_store(server)
    expect_rows(server.with_options(minio.options()).start(), table)
    with server.client() as client:
        wait_for_snapshot(client, table.with_client(client).put(ROWS))
    lose_store(server)
    shutil.rmtree(pathlib.Path(server.options["data.dir"]) / "remote.data")
    expect_rows(server.start(), table)


def test_hanging_remote_directory_does_not_stop_other_tables(make_server):
    """Opening a FIFO blocks, as a lost NFS mount does."""
    server = make_server(QUICK | {"server.io-pool.size": "2"}).start()
    table = fill(server)
    with server.client() as blocked, server.client() as client:
        snapshot = wait_for_snapshot(client, len(ROWS))
        (document,) = find(server.options["data.dir"], f"remote.data/kv/db/t-*/0/snap-{snapshot}/_METADATA")
        document.unlink()
        os.mkfifo(document)
        for _ in range(20):
            blocked.send(1024, wire.number(1, table.id) + wire.number(3, 0) + wire.number(4, snapshot))
        log = client.new_table("db.log")
        client.produce(log, wire.indexed_batch([(1, "x")]))
        assert len(client.read(log)) == 1
        assert sorted(table.with_client(client).first()) == ROWS
        blocked.socket.setblocking(False)
        with pytest.raises(BlockingIOError):
            blocked.socket.recv(1)

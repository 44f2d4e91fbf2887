"""Clients recover from temporary errors and recreated partitions, and see current metadata."""

import json
import re

import pytest

import wire
from cli import run, scan, strom, write
from harness import poll
from java_client import VERSIONS, JavaClient
from roles import handshake
from stores import CONNECTION_TIMEOUT, STORE

UNKNOWN_TABLE_OR_BUCKET, PARTITION_NOT_EXISTS = 21, 36
COLUMNS = ["--column", "k INT", "--column", "v STRING"]
KINDS = {"log": [], "keyed": ["--primary-key", "k,v"]}
LIMIT, RECOVER = "server.data-disk.write-limit-ratio", "server.data-disk.write-recover-ratio"


def produce_error(client, table, partition=None, writer=-1, sequence=-1):
    try:
        client.produce(table, wire.indexed_batch([(1, "eu")], writer, sequence), partition=partition)
    except wire.ServerError as error:
        return error.code
    return None


def recreate_partition(server, table):
    strom(server, "partition", "drop", table, "v=eu")
    strom(server, "partition", "create", table, "v=eu")


def lock_disk(server):
    with server.client() as client:
        probe = client.new_table("fluss.probe")
        strom(server, "cluster", "config", "--set", f"{LIMIT}=0.000002", "--set", f"{RECOVER}=0.000001")
        poll(lambda: produce_error(client, probe) == wire.DISK_WRITE_LOCKED, "the disk is not locked")
    return probe


@pytest.fixture
def server(make_server):
    return make_server({"server.data-disk.check-interval": "100ms"}).start()


def test_write_to_a_dropped_partition(server):
    with server.client() as client, server.client() as rust:
        handshake(rust, "fluss-rust")
        client.create_table("fluss.t", partition_keys=["b"])
        client.create_partition("fluss.t", "b", "eu")
        table, old = client.table_id("fluss.t"), client.partitions("fluss.t")["eu"]
        client.drop_partition("fluss.t", "b", "eu")
        client.create_partition("fluss.t", "b", "us")
        assert produce_error(client, table, old) == PARTITION_NOT_EXISTS
        client.create_partition("fluss.t", "b", "eu")
        assert produce_error(client, table, old) == UNKNOWN_TABLE_OR_BUCKET
        assert produce_error(client, table, old, writer=1, sequence=1) == UNKNOWN_TABLE_OR_BUCKET
        assert produce_error(rust, table, old) == PARTITION_NOT_EXISTS
        # Resending these to the new partition would make the writer's next batch look like a duplicate.
        assert [produce_error(client, table, old, writer=2, sequence=n) for n in (0, 1)] == [PARTITION_NOT_EXISTS] * 2


@pytest.mark.full
@pytest.mark.parametrize("version", ["1.0.0", "0.9.1"])
def test_java_client_follows_a_recreated_partition(server, version):
    with JavaClient(version, server.port) as java:
        java.do("connect")
        for table, key in KINDS.items():
            strom(server, "table", "create", table, *COLUMNS, "--partition-by", "v", *key)
            java.do(f"open {table}")
            assert java.write(table, 1, "eu") == "ok"
            recreate_partition(server, table)
            java.write(table, 2, "eu", wait_s=1)  # the client drops the batch that finds the old partition
            assert [java.write(table, k, "eu") for k in (3, 4)] == ["ok", "ok"]
            assert sorted(row["k"] for row in scan(server, table)) == [3, 4]

        recreate_partition(server, "keyed")
        write(server, "upsert", "keyed", [{"k": 5, "v": "eu"}])
        if version == "0.9.1":  # cannot refresh a partition's ID for a lookup, and must not hang
            assert "PartitionNotExistException" in java.ask("lookup keyed 5 eu")
        else:
            assert java.ask("lookup keyed 5 eu") in ("none", "found")
            assert java.ask("lookup keyed 5 eu") == "found"
            strom(server, "partition", "drop", "keyed", "v=eu")
            assert java.ask("lookup keyed 5 eu") == "none"

        strom(server, "partition", "drop", "log", "v=eu")
        assert "PartitionNotExistException" in java.write("log", 6, "eu")


@pytest.mark.full
@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize("restart", [False, True])
def test_first_write_with_a_stale_partition_id_loses_no_acknowledged_row(server, version, restart):
    strom(server, "table", "create", "t", *COLUMNS, "--partition-by", "v", *KINDS["keyed"])
    strom(server, "partition", "create", "t", "v=eu")
    with JavaClient(version, server.port) as java:
        java.do("connect", "open t")
        assert java.ask("lookup t 1 eu") == "none"  # the client now knows the partition's ID
        recreate_partition(server, "t")
        if restart:
            server.stop()
            server.start()
        results = {k: java.write("t", k, "eu") for k in (2, 3, 4)}
    assert all(result == "ok" or "PartitionNotExistException" in result for result in results.values()), results
    assert sorted(row["k"] for row in scan(server, "t")) == [k for k, result in results.items() if result == "ok"]


@pytest.mark.full
@pytest.mark.parametrize("version", VERSIONS)
def test_java_client_reopens_a_recreated_table(server, version):
    strom(server, "table", "create", "t", *COLUMNS)
    with JavaClient(version, server.port) as java:
        java.do("connect", "open t")
        assert java.write("t", 1, "a") == "ok"
        strom(server, "table", "drop", "t")
        strom(server, "table", "create", "t", *COLUMNS)
        assert "TableNotExistException" in java.write("t", 2, "a")
        java.do("open t")
        assert java.write("t", 3, "a") == "ok"
    assert scan(server, "t") == [{"k": 3, "v": "a"}]


def test_full_disk_is_reported_with_a_code_that_the_client_retries(server):
    table = lock_disk(server)
    for software, code in {"fluss": wire.STORAGE, "fluss-rust": wire.STORAGE, "strom": wire.DISK_WRITE_LOCKED}.items():
        with server.client() as client:
            handshake(client, software)
            assert produce_error(client, table) == code, software


@pytest.mark.parametrize("version", ["0.9.1", pytest.param("1.0.0", marks=pytest.mark.full)])
@pytest.mark.parametrize("kind", ["log", pytest.param("keyed", marks=pytest.mark.full)])
def test_java_write_waits_for_disk_space(server, version, kind):
    strom(server, "table", "create", "t", *COLUMNS, *KINDS[kind])
    with JavaClient(version, server.port) as java:
        java.do("connect", "open t")
        assert java.write("t", 1, "a") == "ok"
        lock_disk(server)
        assert java.write("t", 2, "a", wait_s=1) == "error TimeoutException"  # still retrying
        strom(server, "cluster", "config", "--unset", LIMIT, "--unset", RECOVER)
        java.do("await 30")
    assert sorted(row["k"] for row in scan(server, "t")) == [1, 2]


@pytest.mark.full
@pytest.mark.parametrize("version", ["1.0.0", "0.9.1"])
def test_tables_stay_readable_without_the_metadata_store(make_cluster, version):
    cluster = make_cluster({CONNECTION_TIMEOUT: "10s"}, servers=1)
    strom(cluster, "table", "create", "parts", *COLUMNS, "--partition-by", "v")
    write(cluster, "append", "parts", [{"k": 1, "v": "eu"}])
    strom(cluster, "table", "create", "t", *COLUMNS)
    write(cluster, "append", "t", [{"k": 1, "v": "a"}])
    strom(cluster, "table", "alter", "t", "--add-column", "n INT")
    write(cluster, "append", "t", [{"k": 2, "v": "b", "n": 0}])
    cluster.end("tablet-0")  # so that it has never seen the first schema
    cluster.revive("tablet-0")
    poll(lambda: "cached older schemas table=fluss.t" in cluster.log("tablet-0"), "the first schema is not cached")
    cluster.kill(STORE)
    with JavaClient(version, cluster.port_of("tablet-0")) as java:
        java.do("connect", "open t")
        assert java.ask("scan-keys t 2") == "1 2"
    with cluster.client("tablet-0", timeout=30) as client:
        assert client.columns("fluss.t") == (2, ["k", "v", "n"])
        assert list(client.partitions("fluss.parts")) == ["eu"]


def test_isr_changes_reach_every_server(cluster):
    def buckets(*options):
        return json.loads(run(cluster, "table", "info", "t", "--buckets", "--output", "json", *options).stdout)

    def isr_at(name):
        with cluster.client(name) as client:
            table = wire.parse(wire.one(client.call(wire.GET_METADATA, wire.blob(1, wire.path("fluss.t"))), 3))
        return set(wire.one(wire.parse(wire.one(table, 5)), 6))

    strom(cluster, "table", "create", "t", *COLUMNS, "--set", "table.replication.factor=3")
    write(cluster, "append", "t", [{"k": 1, "v": "a"}])
    first = buckets()[0]["leader"]
    cluster.kill(f"tablet-{first}")
    poll(lambda: all(first not in isr_at(name) for name in cluster.tablet_servers()), "the ISR does not shrink")
    [bucket] = buckets()
    assert bucket["leader"] in bucket["isr"] and set(bucket["isr"]) == {0, 1, 2} - {first}
    assert sorted(bucket["replicas"]) == [0, 1, 2] and (bucket["begin"], bucket["end"]) == (0, 1)

    cluster.revive(f"tablet-{first}")
    cluster.wait_until_in_sync()
    poll(lambda: all(isr_at(name) == {0, 1, 2} for name in cluster.tablet_servers()), "a server reports a stale ISR")
    assert re.search(r"leader +replicas +isr\n.*\n.* \d +\d,\d,\d +\d,\d,\d", strom(cluster, "table", "info", "t", "--buckets"))


@pytest.mark.full
def test_buckets_are_listed_without_a_leader(make_cluster):
    cluster = make_cluster(servers=2)
    strom(cluster, "table", "create", "t", *COLUMNS)
    [replica] = json.loads(strom(cluster, "table", "info", "t", "--buckets", "--output", "json"))[0]["replicas"]
    cluster.end(f"tablet-{replica}")
    poll(lambda: cluster.whereabouts("fluss.t").leaders == {0: None}, "the bucket still has a leader")
    done = run(cluster, "table", "info", "t", "--buckets", "--output", "json", "--timeout", "2s")
    [bucket] = json.loads(done.stdout)
    assert done.returncode == 1
    assert (bucket["leader"], bucket["replicas"], bucket["end"]) == (None, [replica], None)

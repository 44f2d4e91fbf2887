"""Operations whose size grows with the data: they succeed on a cluster, or fail without leaving a trace."""

import pytest

import ddl
import rows
import wire
from cli import scan, write
from cluster import poll
from stores import SESSION_TIMEOUT

TOO_LARGE = 13
DATABASE = "d" * 200  # long paths reach ZooKeeper's transaction limit with fewer nodes


def restart_coordinator(cluster):
    cluster.end("coordinator")
    cluster.revive("coordinator")
    cluster.wait_until_in_sync()


@pytest.mark.full
def test_cascading_drop_larger_than_one_transaction(make_cluster):
    cluster = make_cluster(servers=1)
    with cluster.client(timeout=120) as client:
        ddl.create_database(client, DATABASE)
        tables = [f"{DATABASE}.{i:0200}" for i in range(720)]
        ddl.pipeline(client, wire.CREATE_TABLE, [ddl.create_table_body(table, partition_key=["v"]) for table in tables])
        ddl.drop_database(client, DATABASE)
        assert client.databases() == ["fluss"]
    restart_coordinator(cluster)
    with cluster.client() as client:
        ddl.create_database(client, DATABASE)
        assert client.tables(DATABASE) == []


@pytest.mark.full
def test_table_drop_larger_than_one_transaction(make_cluster):
    cluster = make_cluster({"max.partition.num": 2000}, servers=1)
    table = f"{DATABASE}.{'t' * 200}"
    with cluster.client(timeout=120) as client:
        ddl.create_database(client, DATABASE)
        ddl.create_table(client, table, partition_key=["v"])
        ddl.pipeline(client, wire.CREATE_PARTITION, [ddl.create_partition_body(table, {"v": f"{i:0200}"}) for i in range(1500)])
        client.drop_table(table)
        ddl.create_table(client, table, partition_key=["v"])
        assert client.partitions(table) == {}
    poll(lambda: not list(cluster.home.glob(f"tablet-0/data/{DATABASE}/*")), "the partitions' logs remain", 120)


def test_metadata_larger_than_one_request_reaches_a_restarted_server(make_cluster):
    cluster = make_cluster({"netty.server.max-request-size": "8kb"}, servers=1)
    tables = [f"fluss.{i:0200}" for i in range(5)]
    with cluster.client() as client:
        for table in tables:
            ddl.create_table(client, table, comment="c" * 4000, bucket_count=10)
    cluster.end("tablet-0")
    cluster.revive("tablet-0")
    poll(lambda: all(map(cluster.serves, tables)), "a table is not served")
    write(cluster, "append", tables[-1], [{"k": 1, "v": "a"}])
    assert scan(cluster, tables[-1]) == [{"k": 1, "v": "a"}]


@pytest.mark.full
@pytest.mark.parametrize("log_format", ["COMPACTED", "ARROW"])
def test_oversized_changelog_is_rejected_and_the_bucket_stays_writable(make_cluster, log_format):
    # A shard builds the changelog up to the limit in one step, which can outlast the tests' short sessions.
    cluster = make_cluster({"log.replica.min-in-sync-replicas-number": 2, SESSION_TIMEOUT: "30s"}, servers=2)
    properties = {"table.replication.factor": "2", "table.log.format": log_format, "table.log.arrow.compression.type": "NONE"}
    with cluster.client() as client:
        table = rows.Table(client, "fluss.t", {"k": "INTEGER", "v": "STRING", "n": "INTEGER"}, ["k"], properties=properties,
                           wait=False)
    poll(lambda: cluster.serves("fluss.t"), "the table is not served")
    cluster.wait_until_in_sync()
    with cluster.client(cluster.leader("fluss.t")[0], timeout=60) as table.client:
        large = "v" * 1_000_000
        end = table.put([(1, large, 0)])
        # Each small update logs the large row twice: 300 MB in one batch.
        updates = [(1, None, n) for n in range(150)]
        ddl.rejected(TOO_LARGE, "the limit is 267386880", table.put, updates, columns=[0, 2])
        assert table.put([(1, None, -1)], columns=[0, 2]) == end + 2
        assert table.lookup([(1,)]) == [(1, large, -1)]
    cluster.wait_until_in_sync()

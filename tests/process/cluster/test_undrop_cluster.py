"""Undrop in a cluster whose servers restart, lose their disks or leave meanwhile."""

import shlex
import shutil

import pytest

import ddl
import wire
from cli import failure, run, scan, strom, write
from cluster import SAFE
from dropping import KINDS, add_rows, check_and_continue, create_filled, dropped, records
from harness import expect, find, poll
from restoring import COLUMNS, rows
from status_api import await_green


def await_servers(cluster, count):
    def are_registered():
        try:
            with cluster.client(timeout=5) as client:
                return len(client.call(wire.GET_METADATA).get(2, [])) == count
        except (OSError, wire.ServerError):
            return False

    poll(are_registered, f"the cluster does not have {count} servers", 60)


def logs(cluster):
    return find(cluster.home, "tablet-*/data/fluss/**/log-*")


def test_rows_return_although_a_replica_lags_another_is_wiped_and_the_coordinator_restarts(make_cluster):
    cluster = make_cluster({**SAFE, "default.replication.factor": 3})
    kinds = ["keyed", "partitioned"]
    for kind in kinds:
        create_filled(cluster, kind)
    cluster.end("tablet-0")
    expected = {}
    for kind in kinds:
        add_rows(cluster, kind, 20, 30)
        expected[kind] = records(cluster, kind)
        strom(cluster, "table", "drop", kind)
    for name in ("coordinator", "tablet-1", "tablet-2"):
        cluster.kill(name)
    shutil.rmtree(cluster.home / "tablet-1/data")
    for name in ("coordinator", "tablet-0", "tablet-1", "tablet-2"):
        cluster.revive(name)
    await_servers(cluster, 3)
    await_green(cluster)
    for kind in kinds:
        strom(cluster, "table", "undrop", kind)
    cluster.wait_until_in_sync(60)
    for kind in kinds:
        check_and_continue(cluster, kind, expected[kind])
        strom(cluster, "table", "drop", kind)
    assert "unclean leader election" not in cluster.log("coordinator")
    cluster.end("tablet-2")
    for kind in kinds:
        strom(cluster, "table", "purge", kind)
    cluster.revive("tablet-2")
    poll(lambda: not logs(cluster), "purged replicas stay", 60)


@pytest.mark.full
def test_an_undrop_waits_for_a_server_that_is_down_but_not_for_a_decommissioned_one(make_cluster):
    cluster = make_cluster(servers=2)
    create_filled(cluster, "log", "--bucket-by", "k")
    expected = records(cluster, "log")
    (kept,) = [bucket for bucket in (0, 1) if cluster.leader("fluss.log", bucket)[0] == "tablet-0"]
    strom(cluster, "table", "drop", "log")
    cluster.end("tablet-1")
    await_servers(cluster, 1)
    expect(run(cluster, "table", "undrop", "log").stderr, r"leaderless buckets \(1\)")
    cluster.revive("tablet-1")
    cluster.wait_until_in_sync(60)
    assert records(cluster, "log") == expected

    strom(cluster, "table", "drop", "log")
    strom(cluster, "cluster", "tag", 1, "permanent-offline")
    cluster.end("tablet-1")
    await_servers(cluster, 1)
    assert [entry["incomplete"] for entry in dropped(cluster)] == [True]
    refusal = failure(cluster, "table", "undrop", "log")
    expect(refusal, "decommissioned servers")
    strom(cluster, *shlex.split(refusal.split("`strom ")[1].split("`")[0]))
    cluster.wait_until_in_sync(60)
    assert records(cluster, "log")[0] == [record for record in expected[0] if record["__bucket"] == kept]
    add_rows(cluster, "log", 100, 110)


@pytest.mark.full
@pytest.mark.parametrize("kind", KINDS)
def test_a_leader_that_missed_the_drop_is_replaced(make_cluster, kind):
    cluster = make_cluster({**SAFE, "default.replication.factor": 3})
    create_filled(cluster, kind)
    expected = records(cluster, kind)
    cluster.pause("tablet-0")
    strom(cluster, "table", "drop", kind)
    await_servers(cluster, 2)
    strom(cluster, "table", "undrop", kind)
    cluster.resume("tablet-0")
    await_servers(cluster, 3)
    cluster.wait_until_in_sync(60)
    check_and_continue(cluster, kind, expected)


@pytest.mark.full
@pytest.mark.timeout(600)
def test_a_table_larger_than_one_transaction_returns(make_cluster):
    cluster = make_cluster({"max.partition.num": 2000}, servers=1)
    database = "d" * 200
    table, names = f"{database}.{'t' * 200}", [f"{i:0200}" for i in range(1500)]
    with cluster.client(timeout=120) as client:
        ddl.create_database(client, database)
        ddl.create_table(client, table, partition_key=["v"])
        ddl.pipeline(client, wire.CREATE_PARTITION, [ddl.create_partition_body(table, {"v": name}) for name in names])
    written = [{"k": 1, "v": names[0]}, {"k": 2, "v": names[-1]}]
    write(cluster, "append", table, written)
    strom(cluster, "table", "drop", table)
    cluster.end("coordinator")
    cluster.revive("coordinator")
    await_servers(cluster, 1)
    strom(cluster, "table", "undrop", table)
    cluster.wait_until_in_sync(120)
    assert sorted(scan(cluster, table), key=lambda row: row["k"]) == written
    strom(cluster, "table", "drop", table)
    strom(cluster, "table", "purge", table)
    poll(lambda: not find(cluster.home, f"tablet-0/data/{database}/*"), "the partitions' logs remain", 120)
    strom(cluster, "table", "create", table, *COLUMNS)
    write(cluster, "append", table, rows(0, 1))

"""A server of a cluster loses logs: the rows return from a peer or a snapshot, or the bucket stays offline."""

import shutil

import pytest

from cli import strom
from cluster import SAFE
from harness import expect, poll
from lost_logs import (
    KEYED,
    SMALL_SEGMENTS,
    create,
    fill,
    flip_bit,
    keys,
    log_of,
    refusal,
    remove_segment,
    replace,
    run_remedy,
    segments,
)
from status_api import wait_for_health
from stores import SESSION_TIMEOUT

REPLICATED = ("--set", "table.replication.factor=3")
QUICK = {"tablet-server.controlled-shutdown.max-retries": "1"}


def data_of(cluster, name):
    return cluster.home / name / "data"


def leader_of(cluster, table):
    return cluster.leader(f"fluss.{table}")[0]


def wait_until_repaired(cluster, table, count):
    def is_same():
        logs = [list(data_of(cluster, name).glob(f"fluss/{table}-*/log-0/*.log")) for name in cluster.tablet_servers()]
        try:
            return len({b"".join(file.read_bytes() for file in sorted(log)) for log in logs}) == 1
        except FileNotFoundError:
            return False  # it is being moved aside

    assert keys(cluster, table) == list(range(count))
    poll(is_same, "the replicas differ", 60)
    wait_for_health(cluster, "green")
    assert keys(cluster, table) == list(range(count))


def test_a_killed_leader_returns_without_its_rows(make_cluster, tmp_path):
    """It is back within its session, before any checkpoint: without the log, then with an older copy of it."""
    cluster = make_cluster({**SAFE, SESSION_TIMEOUT: "20s", "strom.fast-failover.enabled": "false"})
    for table in ("removed", "older"):
        create(cluster, table, *REPLICATED)
        fill(cluster, table, 0, 100)
        leader = leader_of(cluster, table)
        log = log_of(data_of(cluster, leader), table)
        shutil.copytree(log, tmp_path / table)
        fill(cluster, table, 100, 200)
        cluster.kill(leader)
        shutil.rmtree(log)
        if table == "older":
            shutil.copytree(tmp_path / table, log)
        cluster.revive(leader)
        wait_until_repaired(cluster, table, 200)


@pytest.mark.full
@pytest.mark.parametrize("min_isr", [1, 2])
def test_the_server_that_lost_its_logs_starts_first(make_cluster, min_isr):
    cluster = make_cluster({**QUICK, "log.replica.min-in-sync-replicas-number": str(min_isr)})
    create(cluster, "t", *REPLICATED, "--buckets", "3", "--bucket-by", "k")
    fill(cluster, "t", 0, 60)
    for name in ("coordinator", "tablet-0", "tablet-1", "tablet-2"):
        cluster.end(name)
    shutil.rmtree(data_of(cluster, "tablet-0") / "fluss")
    cluster.revive("tablet-0")
    cluster.revive("coordinator")
    poll(lambda: "NotifyLeaderAndIsr failed" in cluster.log("coordinator"), "the loss goes unnoticed", 30)
    refusal(cluster)
    cluster.revive("tablet-1")
    cluster.revive("tablet-2")
    wait_until_repaired(cluster, "t", 60)


def test_corrupt_replicas_are_replicated_again(make_cluster):
    cluster = make_cluster({**SAFE, **SMALL_SEGMENTS, "strom.scrub.interval": "200 ms"})
    create(cluster, "t", *REPLICATED)
    fill(cluster, "t", 0, 100, batches=5)
    leader = leader_of(cluster, "t")
    flip_bit(segments(log_of(data_of(cluster, leader)))[1])
    poll(lambda: "replicating an incomplete log again" in cluster.log(leader), "the log is not replaced", 30)
    wait_until_repaired(cluster, "t", 100)
    for damage in (lambda log: remove_segment(segments(log)[2]), shutil.rmtree):
        cluster.end(leader)
        damage(log_of(data_of(cluster, leader)))
        cluster.revive(leader)
        wait_until_repaired(cluster, "t", 100)


def test_a_restarted_server_scrubs_without_waiting_for_the_interval(make_cluster):
    cluster = make_cluster({**SAFE, **SMALL_SEGMENTS})
    create(cluster, "t", *REPLICATED)
    fill(cluster, "t", 0, 100, batches=5)
    leader = leader_of(cluster, "t")
    follower = next(name for name in cluster.tablet_servers() if name != leader)
    wait_until_repaired(cluster, "t", 100)
    cluster.end(follower)
    cluster.end("coordinator")  # The follower starts long before it gets its roles.
    flip_bit(segments(log_of(data_of(cluster, follower)))[1])
    cluster.revive(follower)
    cluster.revive("coordinator")
    poll(lambda: "is corrupt at" in cluster.log(follower), "the corruption goes unnoticed", 30)
    wait_until_repaired(cluster, "t", 100)


def test_the_only_server_loses_its_disk(make_cluster, tmp_path):
    """The primary-key table returns from its snapshot; the log table waits for the disk or the operator."""
    cluster = make_cluster({"kv.snapshot.interval": "200 ms"}, servers=1)
    data = data_of(cluster, "tablet-0")
    create(cluster, "keyed", *KEYED)
    create(cluster, "t")
    fill(cluster, "keyed", 0, 50, "upsert")
    fill(cluster, "t", 0, 50)
    poll(lambda: " offset=50 " in cluster.log("tablet-0"), "no snapshot is taken")
    cluster.end("tablet-0")
    shutil.rmtree(data)
    cluster.revive("tablet-0")
    assert keys(cluster, "keyed") == list(range(50))
    run_remedy(cluster, refusal(cluster))
    wait_for_health(cluster, "green")

    # An older copy of the whole directory, although no checkpoint has the newer rows.
    fill(cluster, "t", 0, 10)
    cluster.end("tablet-0")
    shutil.copytree(data, tmp_path / "old")
    cluster.revive("tablet-0")
    fill(cluster, "t", 10, 20)
    cluster.kill("tablet-0")
    shutil.copytree(data, tmp_path / "current")
    replace(data, tmp_path / "old")
    cluster.revive("tablet-0")
    refusal(cluster)
    cluster.end("tablet-0")
    replace(data, tmp_path / "current")
    cluster.revive("tablet-0")
    assert keys(cluster, "t") == list(range(20))
    wait_for_health(cluster, "green")


@pytest.mark.full
def test_all_replicas_are_incomplete(make_cluster):
    """Accepting the loss elects the longest log, and the others replicate it."""
    cluster = make_cluster({**SAFE, **QUICK, **SMALL_SEGMENTS})
    create(cluster, "t", *REPLICATED)
    fill(cluster, "t", 0, 100, batches=5)
    names = cluster.tablet_servers()
    for name in names:
        poll(lambda name=name: len(segments(log_of(data_of(cluster, name)))) == 5, "a follower lags")
    for name in ["coordinator", *names]:
        cluster.end(name)
    for name, kept in zip(names, (1, 3, 2), strict=True):
        for segment in segments(log_of(data_of(cluster, name)))[kept:]:
            remove_segment(segment)
    for name in [*names, "coordinator"]:
        cluster.revive(name)
    for name in names:
        poll(lambda name=name: f"failed server={name[-1]}" in cluster.log("coordinator"), "a loss goes unnoticed", 30)
    refusal(cluster)
    expect(strom(cluster, "cluster", "elect", "t", "0", "--accept-loss"), r"lost_rows +40\n")
    wait_until_repaired(cluster, "t", 60)

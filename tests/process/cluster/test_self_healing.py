"""Health and /ready tell the truth, and a cluster returns to green without an operator."""

import json
import shutil
import subprocess

import pytest

from cli import failure, scan, strom, write
from cluster import SAFE
from harness import poll
from http_api import Api
from lost_logs import KEYED, SMALL_SEGMENTS, create, fill, keys, log_of, refusal, replace, segments
from ports import free_port
from relay import Relay
from server import BINARY
from status_api import status, wait_for_health
from stores import SESSION_TIMEOUT, STORE, STORE_ADDRESS

REPLICATED = ("--set", "table.replication.factor=3")
QUICK_STOP = {"tablet-server.controlled-shutdown.max-retries": "1"}
WITH_HTTP = {"strom.http.listen": "localhost:0"}


def buckets(cluster, table):
    return json.loads(strom(cluster, "table", "info", table, "--buckets", "--output", "json"))


def wait_for_readiness(cluster, name, expected):
    poll(lambda: Api(cluster, name).call("GET", "/ready")[0] == expected, f"/ready of {name} is not {expected}", 60)


def revive_with_http(cluster, name):
    started = cluster.log(name).count("HTTP listener started")
    cluster.revive(name)
    poll(lambda: cluster.log(name).count("HTTP listener started") > started, f"{name} does not restart", 60)


def test_a_server_is_away_and_returns(make_cluster):
    """Tables and partitions are created meanwhile, and it gets its share of their leaders."""
    cluster = make_cluster({**SAFE, "strom.preferred-leader.delay": "100 ms"})
    create(cluster, "parts", *REPLICATED, "--partition-by", "v")
    poll(lambda: len(cluster.ask("status")["tablet_servers"]) == 3, "a server is not registered")
    cluster.end("tablet-1")
    write(cluster, "append", "parts", [{"k": 1, "v": "eu"}])
    create(cluster, "keyed", *REPLICATED, *KEYED, "--buckets", "3")
    fill(cluster, "keyed", 0, 30, "upsert")
    cluster.revive("tablet-1")
    poll(lambda: {one["leader"] for one in buckets(cluster, "keyed")} == {0, 1, 2}, "leadership does not return", 60)
    wait_for_health(cluster, "green")
    assert (keys(cluster, "parts"), keys(cluster, "keyed")) == ([1], list(range(30)))


def stop_in_order(cluster, count, before_last=lambda: None):
    """Stops the tablet servers once each knows that `count` rows are committed, which shrinks the ISR to tablet-2."""
    bucket = status(cluster.port, "Bucket")["buckets"][0]["bucket"]

    def knows(name):
        return [one.get("high_watermark") for one in status(cluster.port_of(name), "Replica", buckets=[bucket])["replicas"]]

    poll(lambda: all(knows(name) == [count] for name in cluster.tablet_servers()), "a follower lags")
    cluster.end("tablet-0")
    cluster.end("tablet-1")
    before_last()
    cluster.end("tablet-2")


@pytest.mark.parametrize(
    "damage", ["older copy", *(pytest.param(kind, marks=pytest.mark.full) for kind in ("empty disk", "no log", "new rows"))]
)
def test_the_server_that_stopped_last_has_a_bad_disk(make_cluster, tmp_path, damage):
    cluster = make_cluster(QUICK_STOP)
    data = cluster.home / "tablet-2/data"
    create(cluster, "t", *REPLICATED)
    fill(cluster, "t", 0, 10)
    cluster.wait_until_in_sync()
    cluster.pause("tablet-2")
    shutil.copytree(data, tmp_path / "old")
    cluster.resume("tablet-2")
    fill(cluster, "t", 10, 20)
    cluster.wait_until_in_sync()
    stop_in_order(cluster, 20, lambda: damage == "new rows" and fill(cluster, "t", 20, 21))
    if damage == "older copy":
        replace(data, tmp_path / "old")
    else:
        shutil.rmtree(data if damage == "empty disk" else log_of(data))
    for name in ("tablet-2", "tablet-0", "tablet-1"):
        cluster.revive(name)
    if damage == "new rows":
        poll(lambda: cluster.log("coordinator").count("NotifyLeaderAndIsr failed server=2") >= 4, "no retry", 60)
        refusal(cluster)
        return
    wait_for_health(cluster, "green")
    assert keys(cluster, "t") == list(range(20))
    assert "unclean leader election" not in cluster.log("coordinator")


def test_an_auto_partitioned_table_needs_a_key_that_holds_the_time(server):
    table = ("table", "create", "t", "--column", "k INT", "--partition-by", "at", "--set", "table.auto-partition.enabled=true")
    assert "cannot hold values in the time format 'yyyyMMdd'" in failure(server, *table, "--column", "at TIMESTAMP(3)")
    strom(server, *table, "--column", "at INT")
    write(server, "append", "t", [{"k": 1, "at": 29990101}])


@pytest.mark.full
@pytest.mark.parametrize("name", ["tablet-1", "coordinator"])
def test_readiness_tells_a_dropped_server_from_an_outage(make_cluster, name):
    cluster = make_cluster({**WITH_HTTP, **QUICK_STOP, SESSION_TIMEOUT: "4s"}, servers=2)
    create(cluster, "t", "--set", "table.replication.factor=2")
    with Relay(cluster.store_port) as store:
        cluster.end(name)
        cluster.commands[name] += ["-D", f"{STORE_ADDRESS}=127.0.0.1:{store.port}"]
        revive_with_http(cluster, name)
        wait_for_readiness(cluster, name, 200)
        store.replace(free_port())
        wait_for_readiness(cluster, name, 503)
        wait_for_readiness(cluster, "tablet-0", 200)
        store.replace(cluster.store_port)
        wait_for_readiness(cluster, name, 200)
        wait_for_health(cluster, "green")

        cluster.pause(STORE)
        poll(lambda: "resigned as active" in cluster.log("coordinator").rpartition("became active")[2], "no outage", 60)
        for one in ("coordinator", "tablet-0", "tablet-1"):
            wait_for_readiness(cluster, one, 200)
        assert scan(cluster, "t") == []  # bootstraps from the coordinator


@pytest.mark.full
def test_a_query_waits_for_a_leaderless_bucket_no_longer_than_its_timeout(make_cluster):
    cluster = make_cluster(servers=2)
    create(cluster, "t", "--buckets", "2")
    cluster.end("tablet-1")
    command = [BINARY, "sql", "SELECT count(*) FROM t", "--timeout", "1s", "--server", f"localhost:{cluster.port}"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=28, check=False)  # without the option: 30 s
    assert done.returncode == 1 and "leader" in done.stderr, done.stderr


@pytest.mark.full
@pytest.mark.parametrize("standby", ["true", "false"])
def test_crashes_during_an_s3_outage_leave_every_bucket_served(make_cluster, minio, standby):
    quick = dict.fromkeys(("kv.snapshot.interval", "remote.log.task-interval-duration", "log.retention.check-interval"), "500 ms")
    patient = {SESSION_TIMEOUT: "20s", "strom.s3.request-timeout": "10 min"}  # No replica may wait for a request to time out.
    cluster = make_cluster({**SAFE, **SMALL_SEGMENTS, **minio.options(), **quick, **patient})
    options = ("--set", "table.log.tiered.local-segments=1", "--set", f"table.kv.standby-replica.enabled={standby}")
    create(cluster, "t", *REPLICATED, *KEYED, "--buckets", "3", *options)
    create(cluster, "log", *REPLICATED, "--buckets", "6")
    fill(cluster, "t", 0, 600, "upsert", batches=6)
    logs = [log_of(cluster.home / name / "data", "t", bucket) for name in cluster.tablet_servers() for bucket in range(3)]
    poll(lambda: all(int(segments(log)[0].stem) > 0 for log in logs), "the first segments stay on the disks", 60)
    minio.pause()
    for number, name in enumerate(cluster.tablet_servers()):
        cluster.kill(name)
        cluster.revive(name)
        fill(cluster, "t", 600 + 30 * number, 630 + 30 * number, "upsert")
        cluster.wait_until_in_sync(90)
    minio.resume()
    assert keys(cluster, "t") == list(range(690))

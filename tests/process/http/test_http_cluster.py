"""The JSON API of a cluster: any server answers for all, also while others are down or hang."""

import time

import pytest

import cli
import wire
from cluster import REPLICATED
from harness import poll
from http_api import ANY_PORT, Api
from stores import SESSION_TIMEOUT

BUCKETS = "tables/fluss/single/buckets"


def fill(cluster):
    """`single` has one replica of each bucket, on a server of its own, with one row; `triple` has three."""
    with cluster.client() as client:
        client.create_table("fluss.single", buckets=3, properties={"table.replication.factor": "1"})
        client.create_table("fluss.triple", buckets=3, properties=REPLICATED)
        table = client.table_id("fluss.single")
    poll(lambda: cluster.serves("fluss.single") and cluster.serves("fluss.triple"), "the tables are not served")
    for bucket in range(3):
        with wire.Client(cluster.leader("fluss.single", bucket)[1]) as client:
            client.produce(table, wire.indexed_batch([(bucket, "x")]), bucket=bucket)
    cluster.wait_until_in_sync()


def states(api):
    return [server["state"] for server in api.get("cluster")["servers"]]


def test_a_killed_server_appears_and_recovers(make_cluster):
    cluster = make_cluster(ANY_PORT)
    fill(cluster)
    for name in ["coordinator", "tablet-0", "tablet-1"]:
        api = Api(cluster, name)
        poll(lambda api=api: api.call("GET", "/ready") == (200, {"status": "ready"}), f"{name} is not ready")
        assert (api.get("cluster")["health"]["status"], states(api)) == ("green", ["up"] * 3)
        assert sorted(row["values"][0] for row in api.get("tables/fluss/single/rows")["rows"]) == ["0", "1", "2"]
    assert [api.get("config", server=number)["answered_by"] for number in (-1, 2)] == ["coordinator", "tablet server 2"]
    [lost] = [bucket["bucket"] for bucket in api.get(BUCKETS, server=2)["buckets"]]
    cursor = api.get("tables/fluss/single/rows")["cursor"]

    with cluster.client("coordinator") as first, cluster.client("tablet-2") as second:
        for client in (first, second):
            client.call(wire.API_VERSIONS, wire.text(1, "test") + wire.text(2, "1"))
        expected = {(server, f"127.0.0.1:{client.socket.getsockname()[1]}") for server, client in [(-1, first), (2, second)]}
        poll(lambda: {(one["server"], one["address"]) for one in api.get("clients")["clients"]} == expected, "wrong clients")

    cluster.kill("tablet-2")
    poll(lambda: states(api) == ["up", "up", "down"], "the server is not shown as down")
    poll(lambda: api.get("cluster")["health"]["under_replicated_buckets"] == 3, "the ISRs do not shrink")
    health = api.get("cluster")["health"]
    assert (health["status"], health["leaderless_buckets"]) == ("red", 1) and "fluss.single" in str(health["reasons"])
    assert [(one["table"], one["state"]) for one in health["affected_buckets"]] == [
        ("single", "leaderless"), *[("triple", "under_replicated")] * 3]
    page = api.get(BUCKETS, state="unhealthy")
    assert [(one["bucket"], one["leader"], one["high_watermark"]) for one in page["buckets"]] == [(lost, None, None)]
    assert page["summary"]["rows"] == "2" and "1 of 3 buckets" in page["missing"][0]
    rows = api.get("tables/fluss/single/rows")
    assert len(rows["rows"]) == 2 and rows["missing"]
    oldest = api.get("tables/fluss/single/rows", **{"from": "oldest"})
    assert (len(oldest["rows"]), oldest["at_end"]) == (2, False)
    assert f"bucket {lost} has no reachable leader" in api.error(503, "tables/fluss/single/rows", from_time=0)
    assert api.get("doctor")["findings"][0]["level"] == "error"
    assert "tablet server 2" in api.get("traffic")["missing"][0]
    cursor = api.get("tables/fluss/single/rows", cursor=cursor)["cursor"]

    cluster.revive("tablet-2")
    poll(lambda: api.get("cluster")["health"]["status"] == "green", "the cluster does not recover", 60)
    with cluster.client("tablet-2") as client:
        client.produce(client.table_id("fluss.single"), wire.indexed_batch([(7, "x")]), bucket=lost)
    assert [row["values"][0] for row in api.get("tables/fluss/single/rows", cursor=cursor)["rows"]] == ["7"]
    rest = api.get("tables/fluss/single/rows", cursor=oldest["cursor"])
    assert ([row["values"][0] for row in rest["rows"]], rest["at_end"]) == ([str(lost), "7"], True)

    cli.strom(cluster, "table", "drop", "single")
    cli.strom(cluster, "cluster", "rebalance", "start", "--follow")
    progress = api.get("rebalance")
    assert progress["status"] == "completed" and progress["finished"] == progress["total"] > 0
    assert {(move["table"], move["status"]) for move in progress["moves"]} == {("triple", "completed")}

    cluster.kill("coordinator")
    overview = api.get("cluster")
    assert (overview["health"]["status"], overview["coordinator"]) == ("red", None)
    assert [table["table"] for table in api.get("tables")["tables"]] == ["triple"]
    api.error(503, "tables/fluss/triple/buckets")
    assert api.get("/ready") == {"status": "ready"}


@pytest.mark.full
def test_a_running_rebalance_conflicts_and_can_be_cancelled(make_cluster):
    """The paused server never catches up, so the moves to it keep running."""
    cluster = make_cluster({**ANY_PORT, "strom.http.writes": "true", SESSION_TIMEOUT: "60s"}, servers=2)
    api = Api(cluster, "coordinator")
    cli.strom(cluster, "table", "create", "t", "--column", "a INT", "--buckets", 4, "--set", "table.replication.factor=1")
    poll(lambda: cluster.serves("fluss.t"), "the table is not served")
    cli.strom(cluster, "cluster", "tag", 0, "permanent-offline")
    cluster.pause("tablet-1")
    started = api.change("POST", "rebalance")
    assert "already running" in api.change("POST", "rebalance", status=409)
    api.change("DELETE", "rebalance", status=409, id="another")
    assert api.change("DELETE", "rebalance", id=started["id"]) == started
    assert api.get("rebalance")["status"] == "cancelled"


@pytest.mark.full
def test_a_hung_server_makes_responses_partial(make_cluster):
    cluster = make_cluster({**ANY_PORT, SESSION_TIMEOUT: "60s"})
    fill(cluster)
    api = Api(cluster, "coordinator")
    cluster.pause("tablet-1")
    assert states(api) == ["up", "unreachable", "up"]
    assert api.get("tables")["missing"] == []
    for route in ["buckets", "storage", "rows"]:
        assert "no response from tablet server 1" in api.get(f"tables/fluss/single/{route}")["missing"][0]
    assert len(api.get("tables/fluss/single/rows")["rows"]) == 2


@pytest.mark.full
def test_readiness_fails_while_a_server_waits_for_the_cluster(make_cluster):
    cluster = make_cluster(ANY_PORT, servers=1)
    cluster.end("tablet-0")
    cluster.end("coordinator")
    cluster.revive("tablet-0")
    poll(lambda: cluster.log("tablet-0").count("HTTP listener started") == 2, "the server does not restart")
    api = Api(cluster, "tablet-0")
    assert (api.call("GET", "/ready")[0], api.call("GET", "/health")[0]) == (503, 200)
    cluster.revive("coordinator")
    poll(lambda: api.call("GET", "/ready")[0] == 200, "the server does not become ready")


@pytest.mark.full
@pytest.mark.timeout(900)
def test_ten_thousand_buckets(make_server):
    """Prints the time of each page; run with -s to see it."""
    server = make_server(ANY_PORT).start()
    api = Api(server)
    with server.client(timeout=300) as client:
        client.create_table("fluss.big", buckets=1000, partition_keys=["b"])
        for number in range(10):
            client.create_partition("fluss.big", "b", f"p{number}")
    path = "tables/fluss/big"
    poll(lambda: api.get("cluster")["health"]["status"] == "green", "some buckets have no leader", 600)
    cli.write(server, "append", "big", [{"a": 1, "b": "p7"}])

    last = api.get(f"{path}/buckets", offset=9900)
    assert (last["total"], last["buckets"][-1]["partition"], last["buckets"][-1]["bucket"]) == (10_000, "p9", 999)
    assert (last["missing"], last["summary"]["rows"]) == ([], "1")
    assert api.get(f"{path}/buckets", sort="size", limit=1)["buckets"][0]["partition"] == "p7"
    rows = api.get(f"{path}/rows")
    assert [row["values"] for row in rows["rows"]] == [["1", "p7"]] and "256 of 10000 buckets" in rows["missing"][0]
    assert rows["omitted_buckets"] == 10_000 - 256
    assert api.get(f"{path}/rows", cursor=rows["cursor"])["rows"] == []
    for route in ["cluster", "traffic", "tables", f"{path}/buckets?sort=size", f"{path}/storage", f"{path}/rows"]:
        times = []
        for _ in range(5):
            begin = time.monotonic()
            assert api.request("GET", f"/api/v1/{route}")[0] == 200
            times.append(time.monotonic() - begin)
        print(f"{route}: median {sorted(times)[2] * 1000:.0f} ms")

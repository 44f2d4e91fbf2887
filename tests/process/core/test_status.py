"""The status APIs, the metrics per table and bucket, and the log lines of DDL."""

import math
import re

import pytest

import wire
from cli import scan, strom, write
from harness import expect, poll
from ports import free_port
from server import BINARY
from status_api import Metrics, status, table_path
from stores import SESSION_TIMEOUT, STORE_NAME
from tiering import ONE_LOCAL, TIERING, append, wait_until_tiered

COLUMNS = ["--column", "k INT", "--column", "v STRING"]


def rows(count):
    return [{"k": number, "v": "value"} for number in range(count)]


def test_server_status(make_server):
    server = make_server({"datalake.paimon.s3.secret-key": "hunter2", "log.segment.file-size": "1mb"}).start()
    strom(server, "table", "create", "t", *COLUMNS, "--primary-key", "k", "--buckets", 2)
    write(server, "upsert", "t", rows(10))
    strom(server, "lookup", "t", 3, 99)
    scan(server, "t", "--changelog")
    strom(server, "cluster", "config", "--set", "strom.logging.level=warn")
    with server.client() as client:
        for number in range(100):
            client.call(wire.API_VERSIONS, wire.text(1, "x\x1b" + "y" * 100) + wire.text(2, str(number)))
    found = status(server.port, "Server", with_config=True)["status"]

    assert found["advertised_listeners"] == f"FLUSS://localhost:{server.port}"
    assert 0 < found["open_files"] < found["max_open_files"]
    assert found["resident_bytes"] > 1 << 20
    [directory] = found["directories"]
    assert (directory["path"], directory["write_limit_ratio"]) == (server.options["data.dir"], 1)
    assert 0 < directory["free_bytes"] < directory["total_bytes"]
    assert (found["leaders"], found["remote"]["state"]) == (2, "disabled")
    traffic = found["traffic"]
    assert (traffic["rows_in"], traffic["rows_out"], traffic["failed_writes"]) == (10, 11, 0)
    assert all(sum(traffic[f"{kind}_latency"]["counts"]) > 0 for kind in ("write", "fetch", "lookup"))
    assert len(found["clients"]) == 64
    assert found["clients"][-1]["name"] == "x?" + "y" * 62
    config = {option["key"]: (option["value"], option["source"]) for option in found["config"]}
    assert config["log.segment.file-size"] == ("1mb", "command-line")
    assert config["strom.logging.level"] == ("warn", "dynamic")
    assert config["max.bucket.num"] == ("4096", "default")
    assert "hunter2" not in str(found)


def test_tables_and_buckets_are_filtered_and_paged(server):
    strom(server, "table", "create", "Orders", *COLUMNS, "--primary-key", "k", "--buckets", 3)
    strom(server, "table", "create", "parts", *COLUMNS, "--partition-by", "v", "--buckets", 2)
    write(server, "upsert", "Orders", rows(20) + rows(20))
    write(server, "append", "parts", [{"k": 1, "v": "a"}, {"k": 2, "v": "b"}])

    [orders] = status(server.port, "Table", search="ORD", with_usage=True)["tables"]
    assert (orders["usage"]["rows"], orders["usage"]["rows_in"], orders["counts"]["buckets"]) == (20, 40, 3)
    assert orders["usage"]["kv_bytes"] > 0
    page = status(server.port, "Bucket", offset=2, limit=2)
    assert page["total"] == 7
    assert [(one["path"].get("partition_name"), one["bucket"]["bucket_id"]) for one in page["buckets"]] == [(None, 2), ("a", 0)]
    found = status(server.port, "Bucket", table=table_path("parts"), partition="b", with_leader_status=True)["buckets"]
    assert sorted(one["leader_status"]["high_watermark"] for one in found) == [0, 1]
    assert status(server.port, "Bucket", unhealthy_only=True)["total"] == 0
    for request, message in [
        ({"table": table_path("none")}, "table fluss.none does not exist"),
        ({"table": table_path("parts"), "partition": "c"}, "partition 'c' of table fluss.parts does not exist"),
        ({"partition": "a"}, "without a table"),
        ({"limit": 10_001}, "a limit from 0 to 10000"),
        ({"offset": -1}, "an offset of 0 or more"),
    ]:
        with pytest.raises(wire.ServerError, match=message):
            status(server.port, "Bucket", **request)


def test_usage_has_every_bucket_of_a_shard_that_is_sampled_in_turns(make_server):
    server = make_server({"strom.shards": "1"}).start()
    strom(server, "table", "create", "wide", *COLUMNS, "--bucket-by", "k", "--buckets", 300)
    write(server, "append", "wide", rows(1000))
    poll(lambda: status(server.port, "Server")["status"]["leaders"] == 300, "a leader is not counted")
    [wide] = status(server.port, "Table", with_usage=True)["tables"]
    assert (wide["usage"]["rows"], wide["usage"]["rows_in"]) == (1000, 1000)


def test_metrics_per_table_and_bucket(make_server, tmp_path):
    http = free_port()
    limits = {"strom.metrics.max-tables": "2", "strom.metrics.max-buckets": "5", "strom.http.listen": f"localhost:{http}"}
    server = make_server({**TIERING, **limits, "remote.data.dir": tmp_path / "remote"}).start()
    with server.client() as client:
        table = client.new_table("fluss.log", properties=ONE_LOCAL)
        append(client, table, range(30))
        with pytest.raises(wire.ServerError):
            client.produce(table, b"not a batch")
    strom(server, "table", "create", "wide", *COLUMNS, "--primary-key", "k", "--buckets", 8)
    strom(server, "table", "create", "late", *COLUMNS, "--buckets", 4)
    write(server, "upsert", "wide", rows(7))
    wait_until_tiered(server.options["data.dir"], table="log")
    assert len(scan(server, "log")) == 60

    [bucket] = status(server.port, "Bucket", table=table_path("log"), with_leader_status=True)["buckets"]
    leader = bucket["leader_status"]
    assert leader["log_start_offset"] == 0 < leader["local_start_offset"] == leader["remote_end_offset"] < leader["rows"] == 60
    poll(lambda: Metrics(http).sum("table_messagesOutTotal", table="log") == 60, "the scan is not counted")
    metrics = Metrics(http)
    log = {"database": "fluss", "table": "log", "server_id": "0"}
    assert metrics.sum("messagesInTotal") == 67
    assert metrics.sum("table_messagesInPerSecond", **log) == 1
    assert metrics.sum("table_writeErrorsTotal", **log) == 1
    assert metrics.sum("table_writeTimeMs_bucket", le="+Inf", **log) == 30
    assert metrics.sum("table_remoteLogSize", **log) == leader["remote_log_bytes"] > 0
    assert metrics.sum("table_remoteLogCopyBytesTotal", **log) >= leader["remote_log_bytes"]
    assert metrics.sum("table_remoteLogCopyTimeMs_sum", **log) > 0
    assert metrics.sum("table_bucket_log_endOffset", bucket="0", partition="", **log) == 60
    assert metrics.sum("table_bucket_writeTimeMs", quantile="0.99", **log) > 0
    assert math.isnan(metrics.sum("table_bucket_writeTimeMs", quantile="0.99", table="late"))
    assert [labels["table"] for labels, _ in metrics.all("table_logSize")] == ["log", "wide"]
    assert (
        sorted(labels["table"] for labels, _ in metrics.all("table_bucket_log_endOffset"))
        == ["late"] * 2 + ["log"] + ["wide"] * 2
    )
    assert (metrics.sum("metricsOmittedTables"), metrics.sum("metricsOmittedBuckets")) == (1, 8)
    assert [labels for labels, _ in metrics.all("table_totalPutKvRequestsPerSecond")] == [{"server_id": "0"}]
    assert 0 < metrics.sum("process_open_fds") < metrics.sum("process_max_fds")
    families = re.findall(r"^# TYPE (\w+)", metrics.text, re.MULTILINE)
    assert len(families) == len(set(families))


@pytest.mark.full
def test_dropped_table_loses_its_series_but_stays_in_the_totals(make_server):
    http = free_port()
    server = make_server({"strom.http.listen": f"localhost:{http}"}).start()
    strom(server, "table", "create", "t", *COLUMNS)
    write(server, "append", "t", rows(5))
    poll(lambda: Metrics(http).sum("table_messagesInTotal") == 5, "the table has no series")
    strom(server, "table", "drop", "t")
    poll(lambda: 'table="t"' not in Metrics(http).text, "the series remain")
    assert Metrics(http).sum("messagesInTotal") == 5


def test_ddl_log_lines_name_the_object_and_the_client(server):
    strom(server, "database", "create", "db")
    strom(server, "table", "create", "db.t", *COLUMNS, "--partition-by", "v")
    strom(server, "table", "alter", "db.t", "--set", "owner=me")
    strom(server, "partition", "create", "db.t", "v=eu")
    strom(server, "partition", "drop", "db.t", "v=eu")
    strom(server, "table", "drop", "db.t")
    strom(server, "database", "drop", "db")
    strom(server, "cluster", "config", "--set", "kv.snapshot.interval=1h")
    subjects = [
        *(f"{verb} database done database=db" for verb in ("create", "drop")),
        *(f"{verb} table done table=db.t" for verb in ("create", "alter", "drop")),
        *(f"{verb} partition done table=db.t partition=v=eu" for verb in ("create", "drop")),
        "alter cluster configs done keys=kv.snapshot.interval",
    ]
    poll(lambda: "alter cluster configs done" in server.text(), "the log is incomplete")
    expect(server.text(), *(subject + r" client=\S+:\d+ sends=\d" for subject in subjects))


def test_any_server_reports_an_outage(cluster):
    strom(cluster, "table", "create", "single", *COLUMNS, "--buckets", 3)
    strom(cluster, "table", "create", "triple", *COLUMNS, "--set", "table.replication.factor=3")
    tablet = cluster.port_of("tablet-0")
    poll(lambda: status(tablet, "Cluster")["health"] == "green", "the cluster is not green")
    assert status(tablet, "Server", server_id=2)["status"]["id"] == 2
    assert status(tablet, "Server", server_id=-1)["status"]["is_coordinator"]

    cluster.kill("tablet-2")
    poll(lambda: status(tablet, "Cluster")["servers"][2]["state"] == "missing", "the server is not missing")
    poll(lambda: status(tablet, "Cluster")["counts"]["active_leaders"] == 3, "there is no failover")
    found = status(tablet, "Cluster", with_server_status=True)
    assert found["health"] == "red"
    assert [issue["code"] for issue in found["issues"]] == ["leaderless_buckets", "under_replicated_buckets", "server_missing"]
    assert [(one["port"], one["replicas"], "status" in one) for one in found["servers"]] == [
        (cluster.port_of(f"tablet-{number}"), 2, number != 2) for number in range(3)
    ]
    buckets = status(tablet, "Bucket", unhealthy_only=True, with_leader_status=True)["buckets"]
    assert [(one["state"], one["offline_replicas"], "leader_status" in one) for one in buckets] == [
        ("leaderless", [2], False),
        ("under_replicated", [2], True),
    ]

    cluster.kill("coordinator")
    found = status(tablet, "Cluster")
    assert (found["health"], found["issues"][0]["code"]) == ("red", "no_coordinator")
    assert found["issues"][0]["message"].endswith(f"check the coordinators and {STORE_NAME}")
    assert [one["state"] for one in found["servers"]] == ["live", "live"]


@pytest.mark.full
def test_standby_coordinator_reports_a_server_that_hangs(make_cluster):
    cluster = make_cluster({SESSION_TIMEOUT: "30s"}, servers=2)
    port = free_port()
    config = cluster.home / "coordinator/server.yaml"
    cluster.launch("standby", [BINARY, "coordinator", "--config", config, "-D", f"bind.listeners=FLUSS://localhost:{port}"])
    poll(lambda: "serves Fluss clients" in cluster.log("standby"), "the standby has not started")
    strom(cluster, "table", "create", "t", *COLUMNS, "--buckets", 2)
    cluster.pause("tablet-1")

    found = status(port, "Cluster")
    assert (found["coordinator"]["port"], [one["state"] for one in found["servers"]]) == (cluster.port, ["live", "unreachable"])
    assert [issue["code"] for issue in found["issues"]] == ["server_unreachable"]
    buckets = status(port, "Bucket", with_leader_status=True)
    assert buckets["unreachable_servers"] == [1]
    assert {one["leader"]: "leader_status" in one for one in buckets["buckets"]} == {0: True, 1: False}
    with pytest.raises(wire.ServerError, match="not the active coordinator"):
        status(port, "Cluster", forwarded=True)
    cluster.resume("tablet-1")
    poll(lambda: status(port, "Cluster")["health"] == "green", "the cluster is not green")

"""What people see of a mirror: status, list, health, doctor, metrics, SQL's warning and the HTTP API."""

import json
import re

from cli import run, scan, strom, write
from harness import poll
from http_api import Api
from ingest_fixtures import LIMIT_S, repeating
from mirror_fixtures import QUIET_PERIOD, Mirror
from status_api import Metrics, issues

HTTP = {"strom.http.listen": "localhost:0", "strom.http.writes": "true"}
PREFIX = "fluss_coordinator_ingest_mirror_"


def await_metric(api, name, value, **labels):
    poll(
        lambda: [found for _, found in Metrics(api.port).all(PREFIX + name, **labels)] == [value],
        f"{name} is not {value}",
        LIMIT_S,
        0.1,
    )


def doctor_findings(server):
    findings = json.loads(run(server, "doctor", "--output", "json").stdout)["findings"]
    return [finding for finding in findings if finding["check"] == "ingest"]


def sql_warning(server, table):
    done = run(server, "sql", f"SELECT count(*) FROM {table}")
    assert done.returncode == 0, done.stderr
    return done.stderr


def test_a_move_of_topics_shows_in_every_interface(make_site, old_site):
    new = make_site(HTTP)
    server, api = new.server, Api(new.server)
    for topic in ("orders", "payments"):
        old_site.create(topic, 2)
        old_site.produce(topic, [{"value": b"x", "partition": 1}] * 3)
    body = {"name": "move", "from": f"kafka://{old_site.address}", "include": ["orders|payments"]}
    api.change("POST", "pipelines", body | {"settings": {"mode": "mirror", "groups": ".*"}})
    mirror = Mirror(server, "move")
    assert strom(server, "ingest", "sync", "move") == "pipeline move is in sync: 2 topics\n"
    assert not re.search("is mirrored up to|not been read", strom(server, "ingest", "status", "move"))
    status = mirror.wait_for(lambda status: status["mirror"]["ready"] == 2)
    assert [(one["mirror"]["lag_records"], one["mirror"]["copied_ratio"]) for one in status["tables"]] == [(0, 1)] * 2
    assert re.search(r"^orders +kafka.orders +streaming .* yes$", strom(server, "ingest", "status", "move"), re.M)
    assert "read-only target of pipeline move" in strom(server, "table", "describe", "kafka.orders")
    await_metric(api, "target_ready", 1, pipeline="move", database="kafka", table="orders")
    assert sql_warning(server, "kafka.orders") == ""

    [promoted] = api.change("POST", "pipelines/move/promote", {"targets": ["orders"]})["targets"]
    assert promoted["promotion"]["final_offsets"] == {"0": "0", "1": "3"}
    assert new.produce("orders", [{"value": b"y", "partition": 1}]) == [3]
    assert "mirror" not in strom(server, "table", "describe", "kafka.orders")
    assert "not found" in api.change("POST", "pipelines/other/promote", {"all": True}, 400)
    assert "targets" in api.change("POST", "pipelines/move/promote", {}, 400)

    old_site.produce("orders", [{"value": b"late", "partition": 1}] * 2)
    status = mirror.wait_for(lambda status: status["mirror"]["late_records"] == 2)
    assert status["tables"][0]["mirror"]["late"] == [{"shard": "1", "from": 3, "to": 5}]
    assert "orders: late records, only in the source: partition 1 offsets 3-4" in strom(server, "ingest", "status", "move")
    [listed] = json.loads(strom(server, "ingest", "list", "--output", "json"))["pipelines"]
    assert listed["promoted"] == 1
    [shown] = api.get("pipelines")["pipelines"]
    assert (shown["mirror"]["late_records"], shown["tables"][0]["database"], shown["tables"][0]["table"]) == (
        "2",
        "kafka",
        "orders",
    )
    await_metric(api, "lateRecords", 2, pipeline="move")

    mirror.run("pause")
    assert "partition 1 offsets 3-4" in issues(server)["ingest_late_records"]
    assert "payments: not ready: the pipeline is paused" in strom(server, "ingest", "status", "move")
    assert "its pipeline is paused" in sql_warning(server, "kafka.payments")
    assert sql_warning(server, "kafka.orders") == ""
    assert "paused" in api.change("POST", "pipelines/move/promote", {"targets": ["payments"]}, 400)
    [late] = [finding for finding in doctor_findings(server) if finding["level"] == "error"]
    strom(server, *re.search(r"`strom (ingest [^`]*)`", late["remedy"])[1].split())
    assert "ingest_late_records" not in issues(server)

    assert "by force" in api.change("POST", "pipelines/move/promote", {"all": True, "force": True})["warnings"][0]
    await_metric(api, "promotedTargets", 2, pipeline="move")
    [done] = [finding for finding in doctor_findings(server) if "promoted 2 of 2" in finding["message"]]
    strom(server, *re.search(r"`strom (ingest [^`]*)`", done["remedy"])[1].split())
    poll(lambda: PREFIX not in Metrics(api.port).text, "a dropped mirror has metrics")


def test_a_table_is_not_ready_while_its_source_is_written(make_site):
    server = make_site(HTTP | {QUIET_PERIOD: "1min"}).server
    api = Api(server)
    strom(server, "table", "create", "fluss.users", "--column", "id INT", "--primary-key", "id")
    write(server, "upsert", "fluss.users", [{"id": 0}])
    mirror = Mirror(server, "wider").of_tables(None, "fluss.users", "--buckets", "4")
    [table] = mirror.sync()["tables"]
    assert scan(server, "wider.users") == [{"id": 0}]
    assert not table["mirror"]["ready"] and table["mirror"]["not_ready"]
    await_metric(api, "target_lagRecords", 0, database="wider", table="users")
    with repeating(lambda: write(server, "upsert", "fluss.users", [{"id": 1}]), 0.3):
        assert "fluss.users: " in api.change("POST", "pipelines/wider/promote", {"all": True}, 400)
    assert json.loads(strom(server, "table", "describe", "wider.users", "--output", "json"))["mirror"] == "wider"
    strom(server, "table", "drop", "fluss.users")
    mirror.wait_for(lambda status: status["tables"][0]["source_gone"])
    assert "source gone" in strom(server, "ingest", "status", "wider")
    [gone] = [finding for finding in doctor_findings(server) if "was dropped" in finding["message"]]
    strom(server, "table", "create", "fluss.users", "--column", "id INT", "--primary-key", "id")
    assert "table wider.users is stopped" in mirror.wait_for(lambda status: status["state"] == "stopped")["error"]
    assert "wider.users" in issues(server)["ingest_table_stopped"]
    assert "its pipeline has stopped it" in sql_warning(server, "wider.users")
    strom(server, *re.search(r"`strom (ingest [^`]*)`", gone["remedy"])[1].split())
    write(server, "upsert", "wider.users", [{"id": 2}])
    assert {0, 2} <= {row["id"] for row in scan(server, "wider.users")}

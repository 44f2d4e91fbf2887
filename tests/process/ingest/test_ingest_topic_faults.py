"""Topic pipelines while workers, leaders and the registry fail: each record is one row or one dead letter."""

import contextlib
import json
import os
import random
import signal

import pytest

from cli import run, scan, strom
from harness import poll
from ingest_fixtures import Pipeline, worker_pids
from kafka_clients import LIMIT_S
from relay import Relay
from status_api import await_green
from topic_ingest import audit, avro, avro_record, numbered, numbers, start_with_registry, stop_reason, values

SEED = int(os.environ.get("STROM_SEED", "1"))
NO_CHECKPOINTS = {"strom.ingest.checkpoint-interval": "1h"}


def kill_workers(server):
    for pid in worker_pids(server.process.pid):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def row_count(target, table):
    return run(target, "scan", table, "--output", "json").stdout.count("\n")


def check_exactly_once(clients, faults):
    """One topic feeds a log table and a primary-key table. Each fault comes once the first rows of a burst have arrived."""
    chance, target, sent = random.Random(SEED), clients.server, {}
    clients.create("t", 3)
    log = Pipeline(target, "log").create("--topics", "t", "--buckets", "2")
    keyed = Pipeline(target, "keyed").create(
        "--topics", "t", "--buckets", "2", "--mode", "upsert", "--on-bad-record", "dead-letter"
    )
    for step, fault in enumerate(faults):
        records, before = [], row_count(target, "log.t")
        for number in range(600 * step, 600 * (step + 1)):
            key, value = str(chance.randrange(40)), json.dumps({"n": number, f"c{number // 150}": True})
            if chance.random() < 0.1:
                value = value[1:]
            else:
                sent.setdefault(key, []).append(number)
            records.append({"key": key, "value": value})
        clients.produce("t", records, {"enable.idempotence": True, "batch.num.messages": 50})
        poll(lambda before=before: row_count(target, "log.t") > before, "no rows arrive", LIMIT_S)
        fault()
    log.sync()
    keyed.sync()
    messages = [message for partition in range(3) for message in clients.consume("t", partition)]
    for letters in ("log.t_dlq", "keyed.t_dlq"):
        audit(
            messages,
            scan(target, "log.t"),
            scan(target, letters),
            lambda value: json.loads(value)["n"] if value[:1] == b"{" else None,
        )
    changes = {}
    for change in scan(target, "keyed.t", "--changelog"):
        if change["_change_type"] != "update_before":
            changes.setdefault(change["key"], []).append(change["n"])
    assert changes == sent


def test_killed_workers_and_a_killed_server_repeat_nothing(make_listener):
    clients = make_listener(NO_CHECKPOINTS)
    server = clients.server
    check_exactly_once(
        clients, [lambda: kill_workers(server), lambda: (server.kill(), server.start()), lambda: kill_workers(server)]
    )


@pytest.mark.full
@pytest.mark.timeout(600)
def test_killed_leaders_repeat_nothing(kafka_cluster):
    cluster = kafka_cluster.server

    def restart(role):
        role.kill()
        cluster.start(role)
        await_green(cluster)

    check_exactly_once(kafka_cluster, [lambda role=role: restart(role) for role in (*cluster.tablets, cluster.coordinator)])


def test_a_dead_letter_stays_one_although_its_replay_would_fit(make_listener):
    clients = make_listener(NO_CHECKPOINTS)
    server = clients.server
    strom(server, "database", "create", "p")
    strom(server, "table", "create", "p.t", "--column", "n INT", "--set", "strom.schema.layout-changes=true")
    clients.produce("t", numbered([1]))
    pipeline = Pipeline(server, "p").create("--topics", "t")
    pipeline.sync()
    clients.produce("t", numbered([1 << 40]))
    poll(lambda: row_count(server, "p.t_dlq"), "no dead letter arrives", LIMIT_S)
    strom(server, "table", "alter", "p.t", "--modify-column", "n BIGINT")
    kill_workers(server)
    clients.produce("t", numbered([1 << 41]))
    assert numbers(pipeline, "t") == [1, 1 << 41]
    assert len(values(pipeline, "t_dlq")) == 1


def test_dead_letters_since_the_checkpoint_return_after_a_drop(make_listener):
    clients = make_listener(NO_CHECKPOINTS)
    clients.produce("t", [{"key": "a", "value": "old"}, *numbered([1], key="a")])
    pipeline = Pipeline(clients.server, "p")
    pipeline.create("--topics", "t", "--mode", "upsert", "--buckets", "3", "--on-bad-record", "dead-letter").sync()
    clients.produce("t", [{"key": "a", "value": "new"}, *numbered([2], key="b")])
    poll(lambda: row_count(clients.server, "p.t") == 2, "the row does not arrive", LIMIT_S)
    strom(clients.server, "table", "drop", "p.t_dlq")
    pipeline.sync()
    assert [letter["value"] for letter in values(pipeline, "t_dlq")] == [b"new".hex()]


def test_a_missing_or_replaced_registry_makes_no_record_bad(make_server, make_listener):
    real, empty = (start_with_registry(make_server()) for _ in range(2))
    real_port, empty_port = (int(one.registry_url.rpartition(":")[2]) for one in (real, empty))
    with Relay(empty_port) as name:
        clients = make_listener({"strom.registry.url": f"http://127.0.0.1:{name.port}"})
        clients.produce("t", [avro(real.registry, "t", avro_record(n="int"))({"n": 1})])
        pipeline = Pipeline(clients.server, "p").create("--topics", "t", "--format", "registry")
        assert pipeline.wait_for(lambda status: "not found in the registry" in str(status))["lag_records"] == 1
        real.server.stop()
        name.replace(real_port)
        pipeline.wait_for(lambda status: "failed to get schema" in str(status))
        real.server.start()
        assert numbers(pipeline, "t") == [1]

        name.replace(empty_port)
        clients.produce("t", [avro(empty.registry, "t", avro_record(text="string"))({"text": "same ID"})])
        assert "another schema with ID" in stop_reason(pipeline)
        assert "dlq" not in strom(clients.server, "table", "list", "p")

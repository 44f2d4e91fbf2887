"""What operators do about open transactions: `strom transaction`, health, metrics, the sync commands, and drops."""

import concurrent.futures
import json
import shlex

import pytest
from confluent_kafka import TopicPartition

import secured
from cli import failure, run, strom
from harness import expect, poll
from http_api import ANY_PORT, Api
from ingest_fixtures import Pipeline
from kafka_clients import LIMIT_S, error_of
from kafka_fixtures import log_in, with_kafka_listener
from kafka_transactions import NOT_LEADER, TransactionWire, settled
from lake import lake_options
from open_transactions import Job, committed_values, open_transactions
from restoring import storage
from status_api import Metrics, await_issue, health
from topic_ingest import numbers, start_with_registry

NAME = 'billing/"7" ü'


def test_an_open_transaction_is_listed_reported_and_aborted(make_listener):
    listener = make_listener(ANY_PORT)
    server = listener.server
    assert open_transactions(server) == []
    assert "has no open transaction" in failure(server, "transaction", "abort", NAME)
    assert "invalid transactional ID" in failure(server, "transaction", "abort", "x" * 2000)
    listener.create("orders")
    listener.create("audit", 3)
    assert open_transactions(server, "--topic", "orders") == open_transactions(server, "--topic", "kafka.orders") == []
    assert "topic 'typo' not found" in failure(server, "transaction", "list", "--topic", "typo")
    job = Job(listener, NAME)
    job.begin("orders", b"committed").commit()
    job.begin("orders", b"open").add("audit", b"a", partition=2)
    with listener.consumer("readers") as consumer:
        job.producer.send_offsets_to_transaction([TopicPartition("audit", 0, 0)], consumer.consumer_group_metadata(), LIMIT_S)
    other = Job(listener, "other").begin("audit", b"b")
    listener.produce("orders", [b"later"])
    assert committed_values(listener, "orders") == [b"committed"]

    assert [entry["id"] for entry in open_transactions(server)] == [NAME, "other"]
    assert [entry["id"] for entry in open_transactions(server, "--topic", "kafka.orders")] == [NAME]
    [entry] = open_transactions(server, "--topic", "orders")
    assert (entry["state"], entry["timeout_ms"], entry["epoch"]) == ("Ongoing", 600_000, 0)
    assert (entry["topics"], entry["groups"]) == ({"orders": [0], "audit": [2]}, ["readers"])
    expect(strom(server, "transaction", "list"), "orders:0 audit:2")
    await_issue(server, "transaction_open", NAME, "topic orders, topic audit, group readers", "timeout is 10 min")
    assert health(server)["status"] == "green"
    expect(run(server, "doctor").stdout, r"note \[health\] transaction 'billing.*\n.*strom transaction abort")
    port = Api(server).port
    poll(lambda: Metrics(port).one("oldestTransactionAgeMs") >= 5000, "the age is not exported", LIMIT_S, 0.2)
    assert Metrics(port).one("openTransactionCount") == 2

    assert json.loads(strom(server, "transaction", "abort", NAME, "--output", "json")) == {"id": NAME, "aborted": True}
    assert committed_values(listener, "orders") == [b"committed", b"later"]
    assert error_of(job.commit).fatal()
    other.commit()
    assert (open_transactions(server), health(server)["issues"]) == ([], [])
    assert (Metrics(port).one("transactionCommitsTotal"), Metrics(port).one("transactionAbortsTotal")) == (2, 1)
    assert strom(server, "transaction", "abort", NAME, "--if-open") == ""
    Job(listener, NAME).begin("orders", b"next").commit()
    assert committed_values(listener, "orders") == [b"committed", b"later", b"next"]


def test_any_server_lists_and_aborts_the_transactions_of_all_coordinators(kafka_cluster):
    cluster = kafka_cluster.server
    kafka_cluster.create("orders")
    jobs = {name: Job(kafka_cluster, name).begin("orders", name.encode()) for name in "abcdef"}
    assert len({entry["coordinator"] for entry in open_transactions(cluster)}) > 1
    for name in "abcde":
        strom(cluster, "transaction", "abort", name)
    assert [entry["id"] for entry in open_transactions(cluster)] == ["f"]
    jobs["f"].commit()
    assert kafka_cluster.values("orders") == [b"f"]


def test_both_sync_commands_name_the_transaction_that_holds_records_back(make_server, tmp_path):
    server = make_server(lake_options("iceberg", tmp_path / "warehouse"))
    clients = start_with_registry(server)
    clients.produce("orders", ['{"n": 1}'])
    clients.create("unrelated")
    strom(server, "table", "alter", "kafka.orders", "--set", "table.datalake.enabled=true")
    pipeline = Pipeline(server, "typed").create("--topics", "orders")
    assert numbers(pipeline, "orders") == [1]
    jobs = Job(clients, "holder").begin("orders", '{"n": 2}'), Job(clients, "bystander").begin("unrelated", "x")
    clients.produce("orders", ['{"n": 3}'])
    lake_sync, ingest_sync = ("lake", "sync", "kafka.orders"), ("ingest", "sync", "typed")
    for done, status in (run(server, *lake_sync), 0), (run(server, *ingest_sync, "--max-wait", "500ms"), 1):
        assert done.returncode == status, done.stderr
        expect(done.stderr, "transaction 'holder' has been open .* topic orders")
        assert "bystander" not in done.stderr
    jobs[0].commit()
    assert [run(server, *command).stderr for command in (lake_sync, ingest_sync)] == ["", ""]
    assert numbers(pipeline, "orders") == [1, 2, 3]


def test_each_command_needs_its_permission_on_the_transactional_id(make_server, tmp_path):
    options = {"security.protocol.map": "FLUSS:SASL,KAFKA:SASL", "strom.audit.file": tmp_path / "audit.log"}
    server = secured.start(with_kafka_listener(make_server(secured.SECURED | options)))
    admin, alice, clients = secured.User(server, "admin"), secured.User(server, "alice"), log_in(server, "admin")
    for name in ("open", "closed"):
        clients.create(name)
    for name in ("mine", "theirs"):
        Job(clients, name).begin("open", b"a").add("closed", b"b")

    def listed():
        found = json.loads(alice.strom("transaction", "list", "--output", "json"))["transactions"]
        return {entry["id"]: entry["topics"] for entry in found}

    admin.grant("alice", "read", "--table", "kafka.open")
    assert listed() == {}
    admin.grant("alice", "describe", "--transactional-id", "mine")
    assert listed() == {"mine": {"open": [0]}}
    admin.grant("alice", "describe", "--topic-prefix", "clo")
    assert listed() == {"mine": {"open": [0], "closed": [0]}}
    assert "not authorized" in alice.failure("transaction", "abort", "mine")
    admin.grant("alice", "write", "--transactional-id", "mine")
    assert "not authorized" in alice.failure("transaction", "abort", "theirs")
    alice.strom("transaction", "abort", "mine")
    assert listed() == {}
    expect((tmp_path / "audit.log").read_text(), "alice.*STROM_ABORT_TRANSACTION.*mine")


@pytest.mark.parametrize("kind", ["replicated", pytest.param("object", marks=pytest.mark.full)])
def test_a_drop_waits_for_the_marker_of_an_open_transaction(make_listener, tmp_path, kind):
    listener = make_listener(storage(tmp_path, backup=False))
    server = listener.server
    listener.create("orders", config={"table.storage": kind})
    with TransactionWire(listener.address) as client, concurrent.futures.ThreadPoolExecutor() as pool:
        settled(lambda: client.find_coordinator("job"))
        _, producer = settled(lambda: client.init("job"))
        assert settled(lambda: client.write("job", producer, "orders", [b"open"])).error == 0
        drop = pool.submit(strom, server, "table", "drop", "kafka.orders")
        # A repeated batch adds nothing, and shows when the drop refuses writes.
        poll(lambda: client.write("job", producer, "orders", [b"open"]).error == NOT_LEADER, "writes go on", LIMIT_S, 0.01)
        assert client.end("job", producer, commits=True)[0] == 0
        drop.result()
    strom(server, "table", "undrop", "kafka.orders")
    assert committed_values(listener, "orders") == [b"open"]


@pytest.mark.parametrize("kind", ["replicated", pytest.param("object", marks=pytest.mark.full)])
def test_the_undrop_of_an_incomplete_drop_leaves_no_transaction_open(make_listener, tmp_path, kind):
    listener = make_listener(storage(tmp_path, backup=False))
    server = listener.server
    listener.create("orders", config={"table.storage": kind})
    job = Job(listener)
    job.begin("orders", b"committed").commit()
    job.begin("orders", b"open")
    listener.produce("orders", [b"later"])
    expect(run(server, "table", "drop", "kafka.orders").stderr, "--accept-loss")
    job.abort()
    refusal = failure(server, "table", "undrop", "kafka.orders")
    expect(refusal, "transactions")
    strom(server, *shlex.split(refusal.split("`strom ")[1].split("`")[0]))
    poll(lambda: b"later" in listener.values("orders"), "a transaction hangs", LIMIT_S)
    Job(listener).begin("orders", b"next").commit()
    assert committed_values(listener, "orders") == [b"committed", b"later", b"next"]

"""A transaction commits in all its participants or in none, also if one is dropped or loses data."""

import concurrent.futures
import json
import shutil
import threading

import pytest

from cli import run, strom
from group_wire import GroupWire
from harness import find, poll
from kafka_clients import LIMIT_S, Clients, error_of
from kafka_transactions import CONCURRENT, FENCED, settled
from lake import lake_options
from open_transactions import Job
from restoring import storage
from status_api import await_green

KINDS = ["replicated", "object"]
TOPICS = "debit", "credit"


@pytest.fixture
def make_bank(make_listener, tmp_path):
    def make(kind="replicated", options=None):
        listener = make_listener(storage(tmp_path, backup=False) | {"strom.group.buckets": 1} | (options or {}))
        for topic in TOPICS:
            listener.create(topic, config={"table.storage": kind})
        return listener

    return make


def accept_loss(server, table="kafka.credit"):
    strom(server, "cluster", "elect", table, "0", "--accept-loss")


def start(wire, name="job"):
    settled(lambda: wire.find_coordinator(name))
    return settled(lambda: wire.init(name, timeout_ms=600_000))[1]


def write(wire, producer, topic, value=b"torn", name="job", **how):
    return settled(lambda: wire.write(name, producer, topic, [value], **how)).error


def commit(wire, producer, name="job", version=5):
    return settled(lambda: wire.end(name, producer, True, version))


def remember_log(server, pattern="kafka/credit-*"):
    """Returns a function that puts the table's present files back. Both restart the server."""
    server.stop()
    [table] = find(server.options["data.dir"], pattern)
    saved = shutil.copytree(table, server.directory / "saved")
    server.start()

    def roll_back():
        server.stop()
        shutil.rmtree(table)
        shutil.copytree(saved, table)
        server.start()

    return roll_back


def check_only_the_next_transfer_arrives(bank):
    Job(bank).begin("debit", b"next").add("credit", b"next").commit()
    poll(lambda: all(bank.values(topic) for topic in TOPICS), "a transaction hangs", LIMIT_S)
    assert [bank.values(topic) for topic in TOPICS] == [[b"next"]] * 2


@pytest.mark.parametrize("kind", ["replicated", pytest.param("object", marks=pytest.mark.full)])
def test_a_commit_fails_during_and_after_the_drop_of_a_topic(make_bank, kind):
    bank = make_bank(kind)
    early, late = (Job(bank, name).begin("debit", b"torn").add("credit", b"torn") for name in ("early", "late"))
    strom(bank.server, "table", "drop", "kafka.credit")
    assert error_of(early.commit).fatal()
    strom(bank.server, "table", "undrop", "kafka.credit", "--accept-loss")
    assert error_of(late.commit).fatal()
    check_only_the_next_transfer_arrives(bank)


@pytest.mark.parametrize("kind", KINDS)
def test_a_commit_fails_after_an_accepted_loss_that_lost_nothing(make_bank, kind):
    bank = make_bank(kind)
    job = Job(bank).begin("debit", b"torn").add("credit", b"torn")
    accept_loss(bank.server)
    assert error_of(job.commit).fatal()
    check_only_the_next_transfer_arrives(bank)


def test_a_coordinator_on_another_server_hears_the_veto(kafka_cluster):
    for topic in TOPICS:
        kafka_cluster.create(topic)
    jobs = [Job(kafka_cluster, f"job-{number}").begin("debit", b"torn").add("credit", b"torn") for number in range(5)]
    accept_loss(kafka_cluster.server)
    assert all(error_of(job.commit).fatal() for job in jobs)
    check_only_the_next_transfer_arrives(kafka_cluster)


@pytest.mark.full
def test_a_new_leader_keeps_a_commit_whose_marker_was_on_its_way(kafka_cluster):
    clients, cluster = kafka_cluster, kafka_cluster.server
    clients.create("debit")
    clients.create("credit", config={"min.insync.replicas": "3"})
    job = Job(clients).begin("debit", b"kept").add("credit", b"kept")
    leader = clients.admin.list_topics("credit", LIMIT_S).topics["credit"].partitions[0].leader
    stale = cluster.tablets[leader - 1]
    others = [tablet for tablet in cluster.tablets if tablet is not stale]
    stale.kill()
    survivors = Clients(",".join(tablet.kafka_address for tablet in others))

    def is_decided():
        assert error_of(lambda: job.producer.commit_transaction(1)).retriable()
        return survivors.values("debit") == [b"kept"]

    poll(is_decided, "the commit is not decided", LIMIT_S)
    for tablet in others:
        tablet.kill()
    cluster.start(stale)
    elect = "cluster", "elect", "kafka.credit", "0", "--accept-loss"
    poll(lambda: run(cluster, *elect).returncode == 0, "the stale replica is not elected", LIMIT_S)
    poll(lambda: "failed to recover transactions" in stale.text(), "the leader does not wait for the coordinators", LIMIT_S)
    cluster.start(*others)
    await_green(cluster)
    assert "committing a transaction after data loss" in stale.text()
    clients.reconnect()
    assert [clients.values(topic) for topic in TOPICS] == [[b"kept"]] * 2


@pytest.mark.parametrize("continues", [False, True])
def test_a_commit_fails_if_a_partition_has_lost_every_trace_of_it(make_bank, continues):
    bank = make_bank()
    roll_back = remember_log(bank.server)
    with GroupWire(bank.address) as wire:
        producer = start(wire)
        assert [write(wire, producer, topic) for topic in TOPICS] == [0, 0]
    roll_back()
    with GroupWire(bank.address) as wire:
        settled(lambda: wire.describe("job"))
        if not continues:
            assert wire.end("job", producer, True, 3)[0] == CONCURRENT
        accept_loss(bank.server)
        if continues:
            assert write(wire, producer, "credit", sequence=1, version=11) == 0
        assert [commit(wire, producer, version=version)[0] for version in (3, 5)] == [FENCED] * 2
    check_only_the_next_transfer_arrives(bank)


def test_a_new_leader_aborts_a_cut_off_transaction_at_its_coordinator(make_bank):
    bank = make_bank()
    with GroupWire(bank.address) as wire:
        producer = start(wire)
        assert [write(wire, producer, topic) for topic in TOPICS] == [0, 0]
    roll_back = remember_log(bank.server)
    with GroupWire(bank.address) as wire:
        assert write(wire, producer, "credit", sequence=1) == 0
    roll_back()
    accept_loss(bank.server)
    check_only_the_next_transfer_arrives(bank)
    with GroupWire(bank.address) as wire:
        assert commit(wire, producer)[0] == FENCED


def test_a_commit_fails_if_its_group_has_lost_the_offsets(make_bank):
    bank = make_bank()
    with GroupWire(bank.address) as wire:
        wire.await_coordinator("readers")
        assert wire.commit("readers", "credit", 0) == 0
    roll_back = remember_log(bank.server, "__strom/consumer_groups-*")
    with GroupWire(bank.address) as wire:
        producer = start(wire)
        assert write(wire, producer, "debit") == wire.commit_pending("job", producer, "readers", "credit", 7) == 0
    roll_back()
    accept_loss(bank.server, "__strom.consumer_groups")
    with GroupWire(bank.address) as wire:
        assert commit(wire, producer)[0] == FENCED
        producer = start(wire)
        assert write(wire, producer, "debit", b"next") == wire.commit_pending("job", producer, "readers", "credit", 8) == 0
        assert commit(wire, producer)[0] == 0
        assert wire.fetch_offset("readers", "credit").offset == 8
    assert bank.values("debit") == [b"next"]


@pytest.mark.parametrize("kind", KINDS)
def test_accepted_losses_beside_a_producer_tear_nothing(make_bank, kind):
    bank, stop, committed = make_bank(kind), threading.Event(), []

    def transfer():
        with GroupWire(bank.address) as wire:
            while not stop.is_set():
                producer = start(wire)
                value = b"%d" % producer[1]
                if not any(write(wire, producer, topic, value) for topic in TOPICS) and commit(wire, producer)[0] == 0:
                    committed.append(value)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(transfer)
        try:
            for _ in range(12):
                before = len(committed)
                poll(lambda before=before: len(committed) > before or running.done(), "nothing commits", LIMIT_S, 0.01)
                accept_loss(bank.server)
        finally:
            stop.set()
        running.result()
    assert [bank.values(topic) for topic in TOPICS] == [committed] * 2


@pytest.mark.parametrize("kind", KINDS)
def test_a_transaction_from_after_a_loss_survives_crashes(make_bank, kind):
    bank = make_bank(kind)
    bank.produce("credit", [b"plain"])
    accept_loss(bank.server)
    with GroupWire(bank.address) as wire:
        producer = start(wire)
        assert write(wire, producer, "credit", b"kept") == 0
    for _ in range(2):
        bank.server.kill()
        bank.server.start()
    with GroupWire(bank.address) as wire:
        assert commit(wire, producer)[0] == 0
    assert bank.values("credit") == [b"plain", b"kept"]


@pytest.mark.parametrize("lake", ["iceberg", pytest.param("paimon", marks=pytest.mark.full)])
def test_the_lake_decides_a_transaction_whose_marker_is_lost(make_bank, tmp_path, lake):
    bank = make_bank(options=lake_options(lake, tmp_path / "warehouse"))
    server = bank.server
    strom(server, "table", "alter", "kafka.credit", "--set", "table.datalake.enabled=true")
    with GroupWire(bank.address) as wire:
        producers = {name: start(wire, name) for name in ("aborted", "committed", "open")}
        for name, producer in producers.items():
            assert write(wire, producer, "credit", name.encode(), name) == 0
        # The open transaction keeps this record, and the markers, out of the lake.
        assert write(wire, producers["committed"], "credit", b"rest", "committed", sequence=1) == 0
    roll_back = remember_log(server)
    with GroupWire(bank.address) as wire:
        assert settled(lambda: wire.end("aborted", producers["aborted"], False))[0] == 0
        assert commit(wire, producers["committed"], "committed")[0] == 0
    strom(server, "lake", "sync", "kafka.credit")
    roll_back()
    accept_loss(server)
    bank.produce("credit", [b"later"])
    poll(lambda: b"later" in bank.values("credit"), "a transaction hangs", LIMIT_S)
    assert bank.values("credit") == [b"committed", b"rest", b"later"]
    strom(server, "lake", "sync", "kafka.credit")
    rows = strom(server, "sql", "--output", "json", "SELECT decode(value) AS v FROM kafka.credit ORDER BY v")
    assert [json.loads(row)["v"] for row in rows.splitlines()] == ["committed", "later", "rest"]

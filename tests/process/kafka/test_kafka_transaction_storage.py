"""The outcome of a transaction survives in every tier: after lost snapshots and manifests, failovers and restores."""

import json
import shutil

import pytest

import sql
from cli import strom
from diskless_site import CONSOLIDATING, STORAGE, wipe
from harness import find, poll
from kafka_clients import LIMIT_S
from restoring import ON_DEMAND, restore, storage
from server import command
from status_api import status
from tiering import TIERING, local_bases, remote_files, wait_until_tiered

TOPIC = "payments"
UNCOMMITTED = {"isolation.level": "read_uncommitted"}
LOSSES = ["all snapshots", *(pytest.param(one, marks=pytest.mark.full) for one in ("local", "manifest too"))]


class Transactions:
    """Two producers whose transactions overlap, and the values that were sent and committed, in the log's order."""

    def __init__(self, clients):
        self.clients, self.sent, self.committed = clients, [], set()
        self.short, self.long = (clients.producer({"transactional.id": name, "linger.ms": 0}) for name in ("short", "long"))
        self.pending = {}
        for producer in (self.short, self.long):
            producer.init_transactions(LIMIT_S)

    def send(self, producer):
        if id(producer) not in self.pending:
            producer.begin_transaction()
        self.sent.append(b"%04d" % len(self.sent) * 100)
        self.pending.setdefault(id(producer), []).append(self.sent[-1])
        producer.produce(TOPIC, self.sent[-1])
        assert producer.flush(LIMIT_S) == 0

    def end(self, producer, commits):
        values = self.pending.pop(id(producer))
        (producer.commit_transaction if commits else producer.abort_transaction)(LIMIT_S)
        self.committed.update(values if commits else ())

    def run_short(self, count):
        for number in range(count):
            self.send(self.short)
            self.end(self.short, commits=number % 2 == 0)

    def check(self, server, database="kafka"):
        """No reader passes the first record of an open transaction."""
        end = min((self.sent.index(values[0]) for values in self.pending.values()), default=len(self.sent))
        visible = [value for value in self.sent[:end] if value in self.committed]
        assert self.clients.values(TOPIC) == visible
        rows = sql.values(server, f'SELECT decode("value") FROM {database}.{TOPIC} ORDER BY 1')
        assert rows == [(one.decode(),) for one in visible]
        assert [message.value() for message in self.clients.consume(TOPIC, settings=UNCOMMITTED)] == self.sent


def tiered_with_an_open_transaction(listener):
    """The open transaction, and an aborted one that spans segments, begin in segments that are only remote."""
    listener.create(TOPIC)
    strom(listener.server, "table", "alter", f"kafka.{TOPIC}", "--set", "table.log.tiered.local-segments=1")
    transactions = Transactions(listener)
    transactions.send(transactions.long)
    transactions.run_short(14)
    transactions.end(transactions.long, commits=False)
    transactions.run_short(3)
    transactions.send(transactions.long)
    transactions.run_short(14)
    poll(lambda: remote_files(listener.server.options["remote.data.dir"], "log"), "nothing is uploaded")
    return transactions


@pytest.mark.parametrize("lost", LOSSES)
def test_lost_writer_snapshots_are_rebuilt(make_listener, tmp_path, lost):
    remote = tmp_path / "remote"
    listener = make_listener({**TIERING, "remote.data.dir": remote, "strom.remote.merge-size": "0b"})
    server, data = listener.server, listener.server.options["data.dir"]
    transactions = tiered_with_an_open_transaction(listener)
    poll(lambda: local_bases(data, TOPIC)[0] > 37, "the open transaction is still local", LIMIT_S)
    wait_until_tiered(data, table=TOPIC)
    transactions.check(server)

    server.stop()
    [manifest] = find(remote, f"log/kafka/{TOPIC}-*/0/metadata/*.manifest")
    first, *later = json.loads(manifest.read_text())["remote_log_segments"]
    assert first["transactions"]["oldest_open"] == 0
    assert any(segment["transactions"].get("lowest_aborted") == 0 for segment in later)
    doomed = find(data, f"kafka/{TOPIC}-*/log-0/*.writer_snapshot")
    assert "open_transactions" in command("dump", str(doomed[0]), "--output", "json")[1]
    if lost != "local":
        doomed += find(remote, f"log/kafka/{TOPIC}-*/**/*.writer_snapshot")
    for path in [*doomed, manifest] if lost == "manifest too" else doomed:
        path.unlink()
    server.start()
    listener.await_partitions(TOPIC, 1)
    transactions.check(server)
    assert lost == "local" or "rebuilt writer snapshot" in server.text()
    transactions.end(transactions.long, commits=False)
    transactions.run_short(2)
    transactions.check(server)


@pytest.mark.full
def test_a_restore_aborts_what_was_open_at_the_backup(make_listener, tmp_path):
    listener = make_listener({**storage(tmp_path), **ON_DEMAND, **TIERING})
    server = listener.server
    transactions = tiered_with_an_open_transaction(listener)
    strom(server, "backup", "now")
    server.kill()
    shutil.rmtree(server.directory / "data")
    restore(server)
    server.start()
    listener.await_partitions(TOPIC, 1)
    transactions.pending.clear()
    poll(lambda: len(listener.values(TOPIC)) == len(transactions.committed), "a transaction stays open", LIMIT_S)
    transactions.check(server)


@pytest.mark.full
@pytest.mark.parametrize("is_consolidated", [False, True])
def test_a_diskless_topic_keeps_its_transactions_without_its_disk(make_diskless, is_consolidated):
    site = make_diskless(CONSOLIDATING if is_consolidated else {}, error_rate=0).start()
    clients = site.kafka()
    transactions = Transactions(clients)
    clients.create(TOPIC, config=STORAGE)
    transactions.run_short(3)
    transactions.send(transactions.long)
    transactions.run_short(3)
    if is_consolidated:
        site.await_consolidation()
    leader = site.leader(TOPIC)
    leader.kill()
    for directory in find(leader.directory / "data", f"fluss/{TOPIC}-*/log-0"):
        shutil.rmtree(directory)
    site.start()
    clients.reconnect()
    clients.await_partitions(TOPIC, 1)
    transactions.check(site.coordinator, "fluss")
    transactions.end(transactions.long, commits=True)
    transactions.run_short(2)
    transactions.check(site.coordinator, "fluss")


@pytest.mark.full
def test_a_follower_that_starts_after_an_open_transaction_takes_over(make_diskless):
    """The topic is replicated, and its remote log is on S3."""
    site = make_diskless({**TIERING, "default.replication.factor": 2}, error_rate=0).start()
    clients = site.kafka()
    clients.create(TOPIC)
    strom(site.coordinator, "table", "alter", f"fluss.{TOPIC}", "--set", "table.log.tiered.local-segments=1")
    transactions = Transactions(clients)
    transactions.run_short(14)
    transactions.send(transactions.long)
    transactions.run_short(14)
    leader = site.leader(TOPIC)
    [follower] = (tablet for tablet in site.tablets if tablet is not leader)
    poll(lambda: local_bases(leader.directory / "data", TOPIC)[0] > 28, "the open transaction is still local", LIMIT_S)
    wipe(follower)
    site.start()
    poll(lambda: "starts_anew_at" in follower.text(), "the follower has not restarted its log", LIMIT_S)
    poll(lambda: all(len(bucket["isr"]) == 2 for bucket in status(site.port, "Bucket")["buckets"]), "no full ISR", LIMIT_S)
    leader.stop()
    clients.reconnect()
    clients.await_partitions(TOPIC, 1)
    transactions.check(site.coordinator, "fluss")
    transactions.end(transactions.long, commits=False)
    transactions.check(site.coordinator, "fluss")

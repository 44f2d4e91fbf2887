"""The transactions, groups and topics in fixtures/format-4-kafka*.tar.xz. It describes stored bytes, so no value may change."""

import contextlib
import itertools

import kafka_wire
from cli import strom
from format3 import CENTURY_MS, FIRST_DAY_MS
from format4 import VAULT
from group_wire import GroupWire
from harness import find, poll
from kafka_clients import LIMIT_S
from kafka_transactions import TRANSACTIONAL, settled
from topic_requests import TopicWire

KEEP = {"retention.ms": "-1"}
HOUR_MS = 3_600_000
# The first has merged remote segments and a local tail. The second has only write-ahead objects after the copy.
PAYMENTS, DISKLESS = "payments", "diskless"
# These transactional IDs have an open transaction, in protocol version 1 and 2, with a pending offset in their group.
OPEN = {"open-1": 11, "open-2": 12}
STABLE_OFFSET = 5  # Each of those groups has it from a committed transaction.

SETTINGS = {
    "stamped": KEEP | {"message.timestamp.type": "LogAppendTime", "flush.ms": "1234", "compression.type": "zstd"},
    "bounded": KEEP | {"message.timestamp.after.max.ms": "60000", "segment.bytes": "2000000", "retention.bytes": "90000000"},
}
PROVISIONAL = "shop.later"  # It was created on first use, and has no record.

# The first readings are one remote segment, which is large enough for an index file. The others are local.
READINGS, REMOTE_READINGS, ALL_READINGS = "readings", 120, 180

# Its static member has yet to release the partition that the other, which has a pattern, is waiting for.
MEMBERS, SHARED = "members", "shared"
UNUSUAL_GROUPS = {"": 1, "g" * 300: 2}


def reading(number):
    """Every seventh timestamp is ahead of those that follow it."""
    return {"value": b"%04d" % number * 2500, "timestamp": FIRST_DAY_MS + 10 * number + 305 * (number % 7 == 3)}


class Brokers(GroupWire, TopicWire):
    """Sends each request to the next broker, so that one which is repeated reaches the leader or coordinator."""

    def __init__(self, site):
        self.stack = contextlib.ExitStack()
        self.connections = itertools.cycle(
            [self.stack.enter_context(kafka_wire.Connection(address)) for address in site.kafka.address.split(",")]
        )

    def __exit__(self, *_):
        self.stack.close()

    def send(self, *request):
        self.current = next(self.connections)
        return self.current.send(*request)

    def receive(self, correlation_id):
        return self.current.receive(correlation_id)

    def succeed(self, call):
        """Returns the response without its error code."""
        error, *rest = settled(call)
        assert error == 0
        return rest


class Ledger:
    """Runs transactions, and records them in `state`, a JSON document from which another process can continue.

    A record is its offset, its value, and `committed`, `aborted` or the ID whose open transaction has it.
    """

    def __init__(self, wire, state):
        self.wire, self.producers, self.records = wire, state["producers"], state["records"]

    def init(self, name, version):
        self.wire.succeed(lambda: self.wire.find_coordinator(name))
        [identity] = self.wire.succeed(lambda: self.wire.init(name, timeout_ms=HOUR_MS))
        self.producers[name] = {"version": version, "identity": list(identity), "sequences": {}}

    def write(self, name, topic):
        own, records = self.producers[name], self.records[topic]
        if own["version"] == 1:
            self.wire.succeed(lambda: [self.wire.add_partitions(name, own["identity"], {topic: [0]})[topic, 0]])
        value, sequence = f"{name} {len(records)}", own["sequences"].get(topic, 0)
        records.append([self.send(name, topic, value, sequence), value, name])
        own["sequences"][topic] = sequence + 1

    def send(self, name, topic, value, sequence):
        """Returns the offset."""
        own = self.producers[name]
        fields = {"attributes": TRANSACTIONAL, "producer": (*own["identity"], sequence), "timestamp": FIRST_DAY_MS}
        data, version = kafka_wire.batch([value.encode()], **fields), 10 + own["version"]
        return self.wire.succeed(lambda: self.wire.end_write(self.wire.begin_write(name, topic, data, version=version)))[0]

    def commit_offset(self, name, offset):
        """The group has the name of the transactional ID."""
        own = self.producers[name]
        self.wire.await_coordinator(name)
        if own["version"] == 1:
            self.wire.succeed(lambda: [self.wire.add_offsets(name, own["identity"], name)])
        assert self.wire.commit_pending(name, own["identity"], name, PAYMENTS, offset, version=3 + own["version"]) == 0

    def end(self, name, commits):
        own = self.producers[name]
        [successor] = self.wire.succeed(lambda: self.wire.end(name, own["identity"], commits, 3 + own["version"]))
        if successor:
            own.update(identity=list(successor), sequences={})
        self.decide(name, "committed" if commits else "aborted")

    def decide(self, name, outcome):
        for record in itertools.chain(*self.records.values()):
            if record[2] == name:
                record[2] = outcome

    def run(self, name, commits):
        for topic in self.records:
            self.write(name, topic)
        self.end(name, commits)

    def visible(self, topic):
        """Returns the committed offsets and values before the first open transaction."""
        stable = itertools.takewhile(lambda record: record[2] in ("committed", "aborted"), self.records[topic])
        return [(offset, value.encode()) for offset, value, outcome in stable if outcome == "committed"]


def write_transactions(site, wire):
    """Each backup makes a remote segment. An aborted and an open transaction span several, which are then merged."""
    site.kafka.create(PAYMENTS, config=KEEP)
    site.kafka.create(DISKLESS, config=KEEP | {"table.storage": "object"})
    strom(site, "table", "alter", f"kafka.{PAYMENTS}", "--set", "table.log.tiered.local-segments=1")
    state = {"producers": {}, "records": {PAYMENTS: [], DISKLESS: []}}
    ledger = Ledger(wire, state)
    for name in ("short-1", "short-2", "long-2", *OPEN):
        ledger.init(name, int(name[-1]))
    for name in OPEN:
        ledger.commit_offset(name, STABLE_OFFSET)
        ledger.run(name, commits=True)
    for number in range(20):
        if number in (2, 5):
            ledger.write("long-2", PAYMENTS)
        elif number == 8:
            ledger.end("long-2", commits=False)
        elif number == 12:
            ledger.write("open-1", PAYMENTS)
        ledger.run(f"short-{1 + number % 2}", commits=number % 3 != 0)
        strom(site, "backup", "now")

    def are_merged():
        strom(site, "backup", "now")  # Deletions wait for checkpoints.
        return len(find(".", f"remote/log/kafka/{PAYMENTS}-*/**/*.log")) < 10

    poll(are_merged, "the small segments stay", LIMIT_S, 0.2)
    for name, offset in OPEN.items():
        ledger.commit_offset(name, offset)
        for topic in (PAYMENTS, DISKLESS):
            ledger.write(name, topic)
    return state


def write_groups(site, wire):
    """Returns the epoch of the members, and the partition that the first keeps."""
    site.kafka.create(SHARED, 2, KEEP)
    first = wire.join(MEMBERS, "first", topics=[SHARED], instance="static", assignor="range", timeout_ms=HOUR_MS)
    [(topic_id, partitions)] = first.assignment.items()
    assert partitions == [0, 1]
    assert wire.commit(MEMBERS, SHARED, 0, ("first", first.epoch)) == 0
    second = wire.join(MEMBERS, "second", pattern="sha.*d", assignor="range", timeout_ms=HOUR_MS)
    seen = []
    poll(lambda: seen.append(wire.heartbeat(MEMBERS, ("first", first.epoch))) or seen[-1].assignment, "no revocation", LIMIT_S)
    [kept] = seen[-1].assignment[topic_id]
    for group, offset in UNUSUAL_GROUPS.items():
        assert wire.commit(group, PAYMENTS, offset) == 0
    return {"first": first.epoch, "second": wire.heartbeat(MEMBERS, ("second", second.epoch)).epoch, "kept": kept}


def write_readings(site, numbers):
    site.kafka.produce(READINGS, map(reading, numbers), {"batch.num.messages": 5, "enable.idempotence": True})


def write(site):
    """Returns the facts. `copied` has the number of each topic's records in the backup and its copy."""
    for topic, settings in (SETTINGS | {READINGS: KEEP | {"segment.ms": str(CENTURY_MS)}}).items():
        site.kafka.create(topic, config=settings)
    strom(site, "table", "alter", f"kafka.{READINGS}", "--set", "table.log.tiered.local-segments=1")
    site.kafka.produce("stamped", [{"value": b"old", "timestamp": FIRST_DAY_MS}])
    write_readings(site, range(REMOTE_READINGS))
    with Brokers(site) as wire:
        poll(lambda: wire.metadata(PROVISIONAL, create=True).error == 0, "the topic is not created", LIMIT_S)
        facts = {"transactions": write_transactions(site, wire), "members": write_groups(site, wire)}
        facts["topic_ids"] = {topic: wire.metadata(topic).id.hex() for topic in (PAYMENTS, DISKLESS, SHARED)}
        facts["stamp"] = site.kafka.consume("stamped")[0].timestamp()[1]
        ledger = Ledger(wire, facts["transactions"])
        strom(site, "backup", "copy", VAULT)
        facts["copied"] = {topic: len(records) for topic, records in ledger.records.items()}
        for commits in (False, True):
            ledger.run("short-2", commits)
        ledger.write("open-2", PAYMENTS)
    write_readings(site, range(REMOTE_READINGS, ALL_READINGS))
    assert find(".", f"remote/log/kafka/{READINGS}-*/**/*.recordtimes")
    return facts

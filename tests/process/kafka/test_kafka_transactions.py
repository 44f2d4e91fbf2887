"""The transaction coordinator, through librdkafka (protocol version 1) and raw requests (both versions).

A test that takes `broker` makes the same assertions on Apache Kafka."""

import shutil
import time

import confluent_kafka as ck
import pytest

import kafka_wire as kw
import secured
from cli import strom
from group_clients import committed
from harness import expect, find, poll
from kafka_clients import LIMIT_S, error_of, result
from kafka_fixtures import log_in, with_kafka_listener
from kafka_transactions import (
    ABORTABLE,
    FENCED,
    INVALID_REQUEST,
    INVALID_STATE,
    INVALID_TIMEOUT,
    NOT_ATTEMPTED,
    NOT_AUTHORIZED,
    NOT_FOUND,
    TRANSACTIONAL,
    UNKNOWN_PRODUCER,
    TransactionWire,
    settled,
)
from open_transactions import Job, committed_values

ONE_BUCKET = {"strom.transaction.buckets": 1}


@pytest.fixture(params=[pytest.param("oracle", marks=pytest.mark.full), "listener"])
def broker(request):
    return request.getfixturevalue(request.param)


def connect(clients):
    wire = TransactionWire(clients.address)
    assert settled(lambda: wire.find_coordinator("any"))[0] == 0
    return wire


def start(wire, name, **options):
    error, producer = settled(lambda: wire.init(name, **options))
    assert error == 0
    return producer


def later(producer, epochs=1):
    return producer[0], producer[1] + epochs


def await_state(wire, name, state):
    """Kafka responds to EndTxn before it has written the markers."""
    poll(lambda: wire.describe(name).state == state, f"{name} does not reach {state}", LIMIT_S, 0.02)


def send_offset(job, clients, group, topic, offset):
    with clients.consumer(group) as consumer:
        offsets = [ck.TopicPartition(topic, 0, offset)]
        job.producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), LIMIT_S)


def test_records_and_offsets_commit_or_abort_together(broker, topic):
    broker.create(topic, 2)
    job = Job(broker, topic)
    for number, commits in enumerate([True, False, True, False]):
        job.begin(topic, b"%d" % number).add(topic, b"%d" % number, partition=1)
        send_offset(job, broker, topic, topic, number)
        (job.producer.commit_transaction if commits else job.producer.abort_transaction)(LIMIT_S)
    poll(lambda: broker.offsets(topic, 0) == broker.offsets(topic, 1) == (0, 8), "a marker is missing", LIMIT_S)
    assert broker.values(topic, 0) == broker.values(topic, 1) == [b"0", b"2"]
    assert len(broker.consume(topic, settings={"isolation.level": "read_uncommitted"})) == 4
    assert committed(broker, topic) == {(topic, 0): 2}


def test_a_new_producer_aborts_and_fences_the_old_one(broker, topic):
    broker.create(topic)
    old = Job(broker, topic).begin(topic, b"old")
    Job(broker, topic).begin(topic, b"new").commit()
    error = error_of(old.commit)
    assert (error.fatal(), error.name()) == (True, "_FENCED")
    poll(lambda: broker.values(topic) == [b"new"], "the old transaction holds readers back", LIMIT_S)


# For each history: the outcomes of commit and abort in version 1, the same in version 2, InitProducerId and
# AddPartitionsToTxn, when the producer uses its first epoch. A number in a tuple is the epoch that it gets.
OUTCOMES = {
    "empty": [INVALID_STATE, INVALID_STATE, INVALID_STATE, (1,), (1,), 0],
    "ongoing": [0, 0, (1,), (1,), (1,), 0],
    "committed 1": [0, INVALID_STATE, INVALID_STATE, (1,), (1,), 0],
    "aborted 1": [INVALID_STATE, 0, INVALID_STATE, (1,), (1,), 0],
    "committed 2": [FENCED, FENCED, (1,), INVALID_STATE, (1,), FENCED],
    "aborted 2": [FENCED, FENCED, INVALID_STATE, (1,), (1,), FENCED],
    "recovered": [FENCED, FENCED, FENCED, FENCED, (1,), FENCED],
    "replaced": [FENCED] * 6,
}


def test_each_request_has_kafkas_outcome_in_each_state(broker, topic):
    def after(history, name):
        producer = start(wire, name)
        if history not in ("empty", "recovered"):
            assert settled(lambda: wire.write(name, producer, topic, [b"v"])).error == 0
        if history[-1].isdigit():
            commits = history.startswith("committed")
            assert wire.end(name, producer, commits, 3 if history.endswith("1") else 5)[0] == 0
            await_state(wire, name, "CompleteCommit" if commits else "CompleteAbort")
        elif history in ("recovered", "replaced"):
            start(wire, name, **{"producer": producer} if history == "recovered" else {})
        return name, producer

    def summary(error, producer):
        return error or (producer[1:] if producer else 0)

    requests = [lambda *who, end=end: wire.end(*who, *end) for end in [(True, 3), (False, 3), (True, 5), (False, 5)]]
    requests.append(lambda *who: settled(lambda: wire.init(*who)))
    requests.append(lambda *who: (wire.add_partitions(*who, {topic: [0]})[topic, 0], None))
    broker.create(topic)
    with connect(broker) as wire:
        found = {
            history: [summary(*request(*after(history, f"{topic} {history} {index}"))) for index, request in enumerate(requests)]
            for history in OUTCOMES
        }
    expected = {history: list(outcomes) for history, outcomes in OUTCOMES.items()}
    if broker.server:  # Flink repeats a commit on recovery, and has forgotten its protocol version.
        expected["committed 1"][2], expected["committed 2"][0] = (0,), 0
    assert found == expected


def test_invalid_requests_get_kafkas_codes(broker, topic):
    broker.create(topic)
    with connect(broker) as wire:
        assert wire.finalized_features()["transaction.version"] == 2
        producer = start(wire, topic, timeout_ms=3_600_000)
        assert producer[1] == 0
        assert [wire.init(topic, timeout_ms=timeout)[0] for timeout in (0, 3_600_001)] == [INVALID_TIMEOUT] * 2
        assert wire.init(topic, (producer[0], -1))[0] == INVALID_REQUEST
        assert [wire.init(topic, later(producer, 5), version=version)[0] for version in (3, 4)] == [kw.OLD_EPOCH, FENCED]
        assert [wire.end(name, producer, True)[0] for name in ("", f"{topic}-unused")] == [INVALID_REQUEST, UNKNOWN_PRODUCER]
        assert wire.end(topic, (producer[0] + 1, 0), True)[0] == UNKNOWN_PRODUCER
        errors = wire.add_partitions(topic, producer, {topic: [0, 1], "missing": [0]})
        assert errors == {(topic, 0): NOT_ATTEMPTED, (topic, 1): kw.UNKNOWN_TOPIC, ("missing", 0): kw.UNKNOWN_TOPIC}

        def write(name=topic, sender=producer, **options):
            return settled(lambda: wire.write(name, sender, topic, [b"v"], **options)).error

        assert [write(version=10), write(version=11)] == [INVALID_STATE, ABORTABLE]
        assert [write(None), write(""), write(f"{topic}-unused")] == [NOT_AUTHORIZED, INVALID_REQUEST, UNKNOWN_PRODUCER]
        assert write(sender=later(producer)) == kw.OLD_EPOCH
        assert write(sequence=5) == kw.OUT_OF_ORDER
        assert broker.offsets(topic) == (0, 0)


def test_a_refused_batch_names_its_invalid_records(broker, topic):
    broker.create(topic, config={"cleanup.policy": "compact"})
    broker.create(f"{topic}-times")
    future = int(1000 * time.time()) + 10**8
    with TransactionWire(broker.address) as wire:
        assert wire.end_write(wire.begin_write(None, topic, kw.batch([b"a", b"b"]))) == (kw.INVALID_RECORD, -1, [0, 1])
        late = kw.batch([b"a", b"b", b"c"], timestamp=future)
        assert wire.end_write(wire.begin_write(None, f"{topic}-times", late)) == (kw.INVALID_TIMESTAMP, -1, [0, 1, 2])


def test_version_2_fences_the_delayed_requests_of_the_previous_transaction(broker, topic):
    broker.create(topic)
    with connect(broker) as wire:
        first = start(wire, topic)
        batches = [kw.batch([b"%d" % index], attributes=TRANSACTIONAL, producer=(*first, index)) for index in range(5)]
        pipelined = [wire.begin_write(topic, topic, data) for data in batches]
        assert [wire.end_write(request)[:2] for request in pipelined] == [(0, offset) for offset in range(5)]
        assert wire.end(topic, first, True) == (0, later(first))
        assert settled(lambda: wire.write(topic, later(first), topic, [b"aborted"])).error == 0
        assert wire.write(topic, first, topic, [b"late"], sequence=5).error == kw.OLD_EPOCH
        assert wire.end(topic, first, True)[0] == FENCED
        assert wire.end(topic, later(first), False) == (0, later(first, 2))
        await_state(wire, topic, "CompleteAbort")
    assert broker.values(topic) == [b"0", b"1", b"2", b"3", b"4"]


def test_operators_see_transactions_and_producers(broker, topic):
    broker.create(topic, 2)
    with connect(broker) as wire:
        assert wire.describe(topic).error == NOT_FOUND
        producer = start(wire, topic)
        assert wire.describe(topic) == (0, "Empty", 60_000, -1, producer, {})
        before = int(1000 * time.time())
        assert settled(lambda: wire.write(topic, producer, topic, [b"a", b"b"], partition=1)).error == 0
        described = wire.describe(topic)
        assert described == (0, "Ongoing", 60_000, described.started, producer, {topic: [1]})
        assert described.started >= before
        assert wire.list(["Ongoing", "Dead", "ongoing"], producer[:1]) == (0, ["ongoing"], {topic: (producer[0], "Ongoing")})
        assert wire.list(["Empty"], producer[:1]) == wire.list([], producer[:1], 10**7) == (0, [], {})
        error, [state] = wire.producers(topic, 1)
        assert (error, state) == (0, (*producer, 1, state.timestamp, -1, 0))
        assert [wire.producers(topic, partition) for partition in (0, 2)] == [(0, []), (kw.UNKNOWN_TOPIC, [])]

        wire.end(topic, producer, True)
        await_state(wire, topic, "CompleteCommit")
        assert wire.list([], producer[:1]) == (0, [], {topic: (producer[0], "CompleteCommit")})
        [state] = wire.producers(topic, 1)[1]
        assert (state.epoch, state.sequence, state.open_from) == (1, -1, -1)
        assert wire.write_marker(producer, topic, partition=1) == kw.OLD_EPOCH


def test_an_abort_of_one_partition_aborts_the_whole_transaction(listener, topic):
    listener.create(topic, 2)
    with connect(listener) as wire:
        producer = start(wire, topic)
        assert [wire.write(topic, producer, topic, [b"v"], partition=index).error for index in (0, 1)] == [0, 0]
        assert wire.write_marker(producer, topic, commits=True) == INVALID_REQUEST
        assert wire.write_marker(producer, topic) == 0
        assert [wire.producers(topic, index)[1][0].open_from for index in (0, 1)] == [-1, -1]
        assert wire.end(topic, producer, True)[0] == FENCED
    assert listener.values(topic, 0) == listener.values(topic, 1) == []


@pytest.mark.full
def test_kafkas_tool_lists_and_aborts_a_transaction(listener, topic):
    listener.create(topic)
    Job(listener, "job").begin(topic, b"open")
    listener.produce(topic, [b"later"])
    expect(listener.tool("TransactionsCommand", "list"), r"job\s+\d+\s+\d+\s+Ongoing")
    expect(listener.tool("TransactionsCommand", "describe", "--transactional-id", "job"), f"Ongoing.*{topic}-0")
    listener.tool("TransactionsCommand", "abort", "--topic", topic, "--partition", 0, "--start-offset", 0)
    assert listener.values(topic) == [b"later"]


def test_a_restart_keeps_open_transactions_timeouts_and_finished_ids(listener, topic):
    listener.create(topic)
    with connect(listener) as wire:
        producers = {name: start(wire, name, timeout_ms=1500 if name == "slow" else 600_000) for name in ("done", "open", "slow")}
        for name, producer in producers.items():
            assert wire.write(name, producer, topic, [name.encode()]).error == 0
        assert wire.end("done", producers["done"], True)[0] == 0
    listener.server.kill()
    listener.server.start()
    with TransactionWire(listener.address) as wire:
        # No request has reached a coordinator yet.
        def open_offsets():
            return sorted(state.open_from for state in settled(lambda: wire.producers(topic))[1])

        poll(lambda: open_offsets() == [-1, -1, 1], "the slow transaction does not time out", LIMIT_S, 0.05)
        assert [settled(lambda name=name: wire.end(name, producers[name], True, 3))[0] for name in producers] == [0, 0, FENCED]
        assert start(wire, "slow", producer=producers["slow"]) == later(producers["slow"])
        assert start(wire, "done") == later(producers["done"], 2)
    assert listener.values(topic) == [b"done", b"open"]


def test_a_deleted_topic_fails_a_commit_and_holds_up_nothing(listener, topic):
    for name in (topic, "doomed"):
        listener.create(name)
    job = Job(listener, topic).begin(topic, b"torn").add("doomed", b"lost")
    result(listener.admin.delete_topics(["doomed"]))
    assert error_of(job.commit).fatal()
    Job(listener, topic).begin(topic, b"kept").commit()
    assert listener.values(topic) == [b"kept"]


def test_after_a_loss_the_coordinator_aborts_and_issues_new_producer_ids(make_listener, topic):
    listener = make_listener(ONE_BUCKET)
    listener.create(topic)
    with connect(listener) as wire:
        producer = start(wire, topic)
        assert wire.write(topic, producer, topic, [b"open"]).error == 0
        strom(listener.server, "cluster", "elect", "__strom.transactions", "0", "--accept-loss")
        await_state(wire, topic, "CompleteAbort")
        assert wire.end(topic, producer, True)[0] == FENCED
        renewed = start(wire, topic, producer=producer)
        assert (renewed[0] != producer[0], renewed[1]) == (True, 1)
        assert wire.write(topic, renewed, topic, [b"next"]).error == 0
        assert wire.end(topic, renewed, True)[0] == 0
    assert listener.values(topic) == [b"next"]


def test_a_transaction_that_its_coordinator_has_lost_is_aborted(make_listener, topic):
    listener = make_listener(ONE_BUCKET | {"strom.transaction.hanging-after": "200ms"})
    server = listener.server
    listener.create(topic)
    job = Job(listener, topic).begin(topic, b"hanging")
    send_offset(job, listener, "readers", topic, 7)
    listener.produce(topic, [b"later"])
    server.stop()
    assert "hanging" not in server.text().replace("hanging-after", "")
    [table] = find(server.options["data.dir"], "__strom/transactions-*")
    shutil.rmtree(table)
    server.start()
    strom(server, "cluster", "elect", "__strom.transactions", "0", "--accept-loss")
    poll(lambda: server.text().count("aborted a hanging transaction") == 2, "a transaction still hangs", LIMIT_S, 0.05)
    expect(server.text(), f"hanging transaction topic={topic} partition=0", "hanging transaction group=readers")
    assert committed_values(listener, topic) == [b"later"]
    assert committed(listener, "readers") == {}


@pytest.mark.full
def test_only_finished_ids_expire(make_listener, topic):
    listener = make_listener({"strom.transaction.id-retention": "1s"})
    listener.create(topic)
    with connect(listener) as wire:
        producers = {name: start(wire, name) for name in ("open", "idle")}
        assert wire.write("open", producers["open"], topic, [b"v"]).error == 0
        poll(lambda: list(wire.list()[2]) == ["open"], "the idle ID does not expire", LIMIT_S, 0.2)
        assert wire.describe("idle").error == NOT_FOUND
        assert start(wire, "idle")[1] == 0
    listener.server.stop()
    listener.server.start()
    with TransactionWire(listener.address) as wire:
        assert settled(lambda: wire.end("open", producers["open"], True))[0] == 0
    assert listener.values(topic) == [b"v"]


def test_a_producer_needs_its_transactional_id_topic_and_group(make_server, topic):
    server = secured.start(with_kafka_listener(make_server(secured.SECURED | {"security.protocol.map": "FLUSS:SASL,KAFKA:SASL"})))
    admin, alice = secured.User(server, "admin"), log_in(server, "alice", settings={"log_level": 0})
    log_in(server, "admin").create(topic)
    admin.grant("alice", "write,read", "--table", f"kafka.{topic}")
    assert error_of(lambda: Job(alice, "job")).name() == "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"
    admin.grant("alice", "describe", "--transactional-id", "job")
    assert error_of(lambda: Job(alice, "job")).name() == "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"
    admin.grant("alice", "write", "--transactional-id", "job")
    job = Job(alice, "job")
    job.begin(topic, b"v").commit()
    job.begin(topic, b"w")
    assert error_of(lambda: send_offset(job, alice, "theirs", topic, 1)).name() == "GROUP_AUTHORIZATION_FAILED"
    job.producer.abort_transaction(LIMIT_S)
    assert log_in(server, "admin").values(topic) == [b"v"]

"""Fetch sessions of Kafka consumers. The long run makes the assertions of the tests that take `peer` on Apache Kafka too."""

import pathlib
import struct

import pytest
from confluent_kafka.admin import NewTopic

import cli
import kafka_wire as kw
import secured
from harness import poll
from kafka_broker import java_command, output_of
from kafka_clients import LIMIT_S, result
from kafka_fixtures import log_in, with_kafka_listener
from kafka_sessions import DENIED, INVALID_EPOCH, NOT_FOUND, Session
from ports import free_port
from status_api import Metrics

ROUND_TRIP = pathlib.Path(__file__).with_name("kafka_java") / "KafkaRoundTrip.java"
LONG_MS = 1000 * LIMIT_S
SASL_HANDSHAKE, SASL_AUTHENTICATE = 17, 36


@pytest.fixture(params=["listener", pytest.param("oracle", marks=pytest.mark.full)])
def peer(request):
    return request.getfixturevalue(request.param)


@pytest.fixture
def client(peer):
    with kw.Connection(peer.address) as connection:
        yield connection


@pytest.fixture
def make_measured(make_listener):
    """Returns a function that starts a server, and returns its Clients and a function that reads a metric."""

    def make(options=None):
        port = free_port()
        clients = make_listener({"strom.http.listen": f"localhost:{port}", **(options or {})})
        return clients, lambda name, **labels: Metrics(port).one(name, **labels)

    return make


def from_start(topic, count):
    return {(topic, index): 0 for index in range(count)}


def append(clients, topic, index, value=b"v"):
    """Retries while the partition has no leader."""
    data = kw.batch([value])
    body = struct.pack(">hhii", -1, -1, 30_000, 1) + kw.string(topic) + struct.pack(">iii", 1, index, len(data)) + data
    with kw.Connection(clients.address) as producer:
        poll(lambda: producer.end_produce(producer.send(kw.PRODUCE, 3, body))[0] == 0, "the append fails", LIMIT_S)


def create_wide(clients, topic, count):
    """Is quicker than Clients.create() for many partitions."""
    result(clients.admin.create_topics([NewTopic(topic, count)]))
    with kw.Connection(clients.address) as connection:

        def is_served():
            session = Session(connection)
            session.epoch = -1
            return not any(found.error for found in session.fetch(from_start(topic, count)).partitions.values())

        poll(is_served, "a partition has no leader", LIMIT_S, 0.05)


def test_a_session_returns_only_what_has_changed(peer, client, topic):
    other = topic + "x"
    peer.create(topic, 3)
    peer.create(other)
    session = Session(client)
    opened = session.open(from_start(topic, 3))
    assert session.fetch().partitions == {}
    waiting = session.begin(wait_ms=LONG_MS)
    append(peer, topic, 1)
    response = session.end(waiting)
    assert (response.session, list(response.partitions), response.batches()) == (opened.session, [(topic, 1)], {(topic, 1): [0]})
    assert session.fetch().batches() == {(topic, 1): [0]}  # The consumer has not moved its offset.
    assert session.fetch({(topic, 1): 1}).batches() == {}
    assert session.fetch().partitions == {}

    append(peer, topic, 2)
    append(peer, other, 0)
    assert session.fetch({(other, 0): 0}, forget=[(topic, 2), (topic, 9), ("missing", 0)]).batches() == {(other, 0): [0]}
    assert session.fetch({(other, 0): 1, (topic, 2): 0, (topic, 1): 0}).batches() == {(topic, 1): [0], (topic, 2): [0]}


def test_a_wait_for_more_bytes_spans_partitions(peer, client, topic):
    peer.create(topic, 3)
    session = Session(client)
    session.open(from_start(topic, 3))
    waiting = session.begin(wait_ms=LONG_MS, min_bytes=1500)
    append(peer, topic, 0, bytes(1000))
    append(peer, topic, 2, bytes(1000))
    assert session.end(waiting).batches() == {(topic, 0): [0], (topic, 2): [0]}


def test_a_wrong_id_or_epoch_is_refused(peer, client, topic):
    peer.create(topic)
    session = Session(client)
    known = session.open(from_start(topic, 1)).session
    session.fetch()
    wrong_epochs = [(known, epoch, INVALID_EPOCH) for epoch in (1, 3, -2, 2**31 - 1)]
    for number, epoch, error in [(known ^ 1, 2, NOT_FOUND), (0, 2, NOT_FOUND), *wrong_epochs]:
        session.id, session.epoch = number, epoch
        response = session.fetch(from_start(topic, 1))
        assert (response.error, response.session, response.partitions) == (error, 0, {})
    session.id, session.epoch = known, 2
    assert session.fetch().session == known


@pytest.mark.parametrize("ending", ["closed", "replaced", "emptied"])
def test_a_client_ends_its_session(peer, client, topic, ending):
    peer.create(topic)
    append(peer, topic, 0)
    session = Session(client)
    old = session.open(from_start(topic, 1)).session
    if ending == "emptied":
        response = session.fetch(forget=[(topic, 0)])
    else:
        session.epoch = -1 if ending == "closed" else 0
        response = session.fetch(from_start(topic, 1))
    assert (response.error, response.batches()) == (0, {} if ending == "emptied" else {(topic, 0): [0]})
    assert response.session != old and (response.session > 0) == (ending == "replaced")
    session.id, session.epoch = old, 1
    assert session.fetch().error == NOT_FOUND


def test_an_error_is_repeated_until_the_offset_is_corrected(peer, client, topic):
    peer.create(topic, 2)
    append(peer, topic, 0)
    session = Session(client)
    session.open({(topic, 0): 1, (topic, 1): 0})
    for named in ({(topic, 0): 5}, {}):
        found = session.fetch(named, wait_ms=LONG_MS).partitions
        assert {key: one.error for key, one in found.items()} == {(topic, 0): kw.OUT_OF_RANGE}
    assert session.fetch({(topic, 0): 0}).batches() == {(topic, 0): [0]}


def test_full_responses_serve_the_partitions_in_turn(peer, client, topic):
    peer.create(topic, 4)
    for index in [0, 1, 2, 3] * 3:
        append(peer, topic, index, bytes(1000))
    session, served = Session(client), []
    response = session.open(from_start(topic, 4), max_bytes=1500)
    for _ in range(12):
        ((key, (offset,)),) = response.batches().items()
        served.append(key[1])
        response = session.fetch({key: offset + 1}, max_bytes=1500)
    assert response.batches() == {}
    assert sorted(served) == sorted([0, 1, 2, 3] * 3) and len(set(served[:5])) == 4, served


def test_a_missing_partition_is_reported_by_a_full_fetch(listener, topic):
    listener.create(topic)
    append(listener, topic, 0)
    with kw.Connection(listener.address) as connection:
        session = Session(connection)
        for key in [(topic, 1), ("missing", 0)]:
            session.open(from_start(topic, 1))
            assert session.fetch({key: 0}).error == NOT_FOUND
            session.epoch = 0
            response = session.fetch({(topic, 0): 0, key: 0})
            assert (response.session, response.partitions[key].error) == (0, kw.UNKNOWN_TOPIC)
            assert response.batches() == {(topic, 0): [0]}


def test_a_deleted_topic_ends_the_session_and_its_successor_is_read(listener, topic):
    listener.create(topic)
    with kw.Connection(listener.address) as connection:
        session = Session(connection)
        session.open(from_start(topic, 1))
        waiting = session.begin(wait_ms=LONG_MS)
        result(listener.admin.delete_topics([topic]))
        response = session.end(waiting)
        assert response.error == NOT_FOUND or response.partitions[topic, 0].error != 0
        listener.create(topic)
        append(listener, topic, 0)
        assert session.fetch().error == NOT_FOUND
        assert session.open(from_start(topic, 1)).batches() == {(topic, 0): [0]}


def test_a_session_belongs_to_its_login_and_ends_with_its_grant(make_server, topic):
    server = secured.start(with_kafka_listener(make_server(secured.SECURED | {"security.protocol.map": "FLUSS:SASL,KAFKA:SASL"})))
    admin, root, table = secured.User(server, "admin"), log_in(server, "admin"), ["--table", f"kafka.{topic}"]
    root.create(topic)
    admin.grant("alice", "read", *table)

    def session_of(connection, user):
        token = f"\0{user}\0{secured.password(user)}".encode()
        assert connection.call(SASL_HANDSHAKE, 1, kw.string("PLAIN"))[:2] == bytes(2)
        assert connection.call(SASL_AUTHENTICATE, 0, struct.pack(">i", len(token)) + token)[:2] == bytes(2)
        return Session(connection)

    with kw.Connection(server.kafka_address) as first, kw.Connection(server.kafka_address) as second:
        alice, bob = session_of(first, "alice"), session_of(second, "bob")
        alice.open(from_start(topic, 1))
        root.produce(topic, [b"granted"])
        bob.id, bob.epoch = alice.id, alice.epoch
        assert bob.fetch().error == NOT_FOUND
        bob.epoch = -1  # This would close the session.
        assert bob.fetch(from_start(topic, 1)).partitions[topic, 0].error == DENIED
        assert alice.fetch().batches() == {(topic, 0): [0]}

        admin.grant("bob", "read", *table)
        bob.id, bob.epoch = 0, -1
        alice.open({(topic, 0): 1})
        waiting, without_session = alice.begin(wait_ms=LONG_MS), bob.begin({(topic, 0): 1}, wait_ms=LONG_MS)
        for user in ("alice", "bob"):
            admin.revoke(user, "read", *table)
        root.produce(topic, [b"revoked"])
        assert alice.end(waiting).error == NOT_FOUND
        assert bob.end(without_session).partitions[topic, 0].error == DENIED
        alice.epoch = 0
        response = alice.fetch(from_start(topic, 1))
        assert (response.session, response.partitions[topic, 0].error, response.batches()) == (0, DENIED, {})


def test_a_read_quota_delays_the_requests_of_a_session(make_measured, topic):
    """At 1 kB/s the delay would last for minutes, so only lifting the quota can end it."""
    clients, metric = make_measured()
    clients.create(topic)
    with kw.Connection(clients.address) as connection:
        session = Session(connection)
        session.open(from_start(topic, 1))
        clients.produce(topic, [bytes(500_000)])
        cli.strom(clients.server, "cluster", "config", "--set", "strom.quota.read-rate=ANONYMOUS:1kb")
        assert session.fetch().batches() == {(topic, 0): [0]}
        waiting = session.begin()
        poll(lambda: metric("security_throttledRequests") > 0, "no request is delayed", LIMIT_S)
        cli.strom(clients.server, "cluster", "config", "--unset", "strom.quota.read-rate")
        assert session.end(waiting).batches() == {(topic, 0): [0]}


def test_sessions_stay_within_their_memory_and_end_with_their_connection(make_measured, topic):
    clients, metric = make_measured({"strom.memory.fetch-sessions": "16kb"})
    create_wide(clients, topic, 40)
    append(clients, topic, 39)
    with kw.Connection(clients.address) as connection:
        session = Session(connection)
        session.open(from_start(topic, 10))
        assert 0 < metric("strom_fetch_session_bytes") <= 16 << 10
        assert session.fetch(from_start(topic, 40)).error == NOT_FOUND
        session.epoch = 0
        response = session.fetch(from_start(topic, 40))
        assert (response.session, len(response.partitions), response.batches()) == (0, 40, {(topic, 39): [0]})
        assert metric("strom_fetch_session_bytes") == 0
        session.open(from_start(topic, 10))
    poll(lambda: metric("strom_fetch_session_bytes") == 0, "the session outlives its connection", LIMIT_S)


def test_a_record_costs_the_same_beside_quiet_partitions(make_measured):
    """The connection moves to the shard of the busy partition meanwhile, and keeps its session."""
    clients, metric = make_measured()

    def cost(topic, partitions, busy):
        with kw.Connection(clients.address) as connection:
            session, sizes = Session(connection), set()
            session.open({(topic, index): 0 for index in partitions})
            before = metric("strom_fetch_bucket_reads_total")
            for offset in range(40):
                append(clients, topic, busy)
                response = session.fetch({(topic, busy): offset}, wait_ms=LONG_MS)
                assert response.batches() == {(topic, busy): [offset]}
                sizes.add(response.size)
            return sizes, metric("strom_fetch_bucket_reads_total") - before

    create_wide(clients, "lone", 1)
    create_wide(clients, "wide", 200)
    sizes, reads = cost("lone", [0], 0)
    assert reads == 40
    assert cost("wide", range(200), 0) == cost("wide", range(1, 200), 1) == (sizes, reads)


def test_the_java_consumer_keeps_one_session(make_measured, topic):
    clients, metric = make_measured()
    create_wide(clients, topic, 200)
    *records, traffic = output_of(java_command(ROUND_TRIP, clients.address, topic, "session")).splitlines()
    assert records == [*(f"{7 * n} 0 {n}" for n in range(20)), "paused", "1 0 20", "resumed", "0 1 21", "rewound", "7 0 1"]
    assert 0 < float(traffic) < 1000  # One full fetch has more than 10,000 bytes.
    assert metric("strom_fetch_sessions_opened_total") == 1
    poll(lambda: metric("strom_fetch_session_bytes") == 0, "the session outlives its consumer", LIMIT_S)

"""Topic IDs, leader epochs and replica assignments. The tests that take `broker` also run on Apache Kafka."""

import shutil

import confluent_kafka as ck
import pytest

import kafka_wire as kw
import secured
import topic_requests as kt
from cli import strom
from harness import poll
from kafka_clients import LIMIT_S, Clients, result
from kafka_fixtures import with_kafka_listener
from restoring import ON_DEMAND, restore, storage

DENIED = 29


def epochs_of(clients, topic):
    return [message.leader_epoch() for message in clients.consume(topic)]


def test_a_topic_is_described_and_deleted_by_its_id(broker, topic):
    with kt.TopicWire(broker.address) as client:
        error, first = client.create(topic)
        assert (error, first == kt.NO_ID) == (0, False)
        client.await_leadership(topic)
        assert client.metadata(topic).id == first
        assert client.metadata(topic_id=first)[:3] == (0, topic, first)
        assert client.delete(topic, first)[0] == client.delete()[0] == kt.INVALID_REQUEST
        assert client.delete(topic_id=first) == (0, topic, first)
        poll(lambda: client.metadata(topic_id=first)[:3] == (kt.UNKNOWN_ID, None, first), "the ID is still known", LIMIT_S)

        error, second = client.create(topic)
        assert (error, second in (first, kt.NO_ID)) == (0, False)
        assert client.delete(topic_id=first)[0] == kt.UNKNOWN_ID
        client.await_leadership(topic)
        assert client.delete(topic) == (0, topic, second)


def test_an_id_gives_no_right_and_tells_no_name(make_server, topic):
    server = secured.start(with_kafka_listener(make_server(secured.SECURED | {"security.protocol.map": "FLUSS:SASL"})))
    admin = secured.User(server, "admin")
    admin.grant("ANONYMOUS", "create", "--database", "kafka")
    with kt.TopicWire(server.kafka_address) as client:
        error, topic_id = client.create(topic)
        assert error == 0
        admin.strom("acl", "revoke", "--principal", "ANONYMOUS", "--operation", "create", "--database", "kafka")
        poll(lambda: client.metadata(topic_id=topic_id)[:3] == (DENIED, None, topic_id), "the topic is described", LIMIT_S)
        assert client.delete(topic_id=topic_id) == (DENIED, None, topic_id)
        assert client.epoch_end(topic, 0) == (DENIED, -1, -1)
        assert [described[:4] for described in client.describe_partitions([topic], 9)[0]] == [(DENIED, topic, kt.NO_ID, [])]
        assert client.describe_partitions([], 9) == ([], None)
        admin.grant("ANONYMOUS", "describe", "--table", f"kafka.{topic}")
        poll(lambda: client.metadata(topic_id=topic_id, operations=True).operations > 0, "the grant has no effect", LIMIT_S)
        assert client.delete(topic_id=topic_id)[:2] == (DENIED, topic)


def test_a_producer_follows_a_topic_that_is_recreated_with_fewer_partitions(broker, topic):
    broker.create(topic, 10)
    settings = {"topic.metadata.refresh.interval.ms": 100, "sticky.partitioning.linger.ms": 0, "allow.auto.create.topics": False}
    producer, delivered = broker.producer(settings), []

    def delivers_all():
        delivered.clear()
        for key in range(30):
            producer.produce(topic, key=str(key), on_delivery=lambda error, _: delivered.append(error is None))
        producer.flush(1)
        return delivered == [True] * 30 and len(producer) == 0

    poll(delivers_all, "the first records are not delivered", LIMIT_S)
    result(broker.admin.delete_topics([topic]))
    poll(lambda: not broker.partitions(topic), "the topic is still listed", LIMIT_S)
    broker.create(topic, 3)
    poll(delivers_all, "records stay queued for partitions that are gone", LIMIT_S / 2)


def test_partitions_are_described_in_pages(broker, topic):
    first, second, missing = f"{topic}a", f"{topic}b", f"{topic}c"
    broker.create(first, 3)
    broker.create(second, 2)

    def page(limit, cursor=None, names=(second, first)):
        topics, following = client.describe_partitions(names, limit, cursor)
        return [(one.error, one.name, [partition.index for partition in one.partitions]) for one in topics], following

    with kt.TopicWire(broker.address) as client:
        assert page(2) == ([(0, first, [0, 1])], (first, 2))
        assert page(2, (first, 2)) == ([(0, first, [2]), (0, second, [0])], (second, 1))
        assert page(3) == ([(0, first, [0, 1, 2])], (second, 0))
        assert page(9, names=[second, missing]) == ([(0, second, [0, 1]), (kw.UNKNOWN_TOPIC, missing, [])], None)
        [described], _ = client.describe_partitions([first], 9)
        known = client.metadata(first, operations=True)
        assert (described.id, described.partitions) == (known.id, sorted(known.partitions))
        assert (described.operations, known.operations, client.metadata(first).operations) == (3576, 3576, -(2**31))


def test_requests_are_checked_against_the_leader_epoch(broker, topic):
    broker.create(topic)
    broker.produce(topic, [b"a", b"b"])
    assert epochs_of(broker, topic) == [0, 0]
    with kt.TopicWire(broker.address) as client:
        assert client.await_leadership(topic) == 0
        assert client.offset(topic, kt.LATEST, epoch=0) == (0, -1, 2, 0)
        assert client.offset(topic, kt.LATEST, epoch=1).error == kt.UNKNOWN_EPOCH
        assert client.epoch_end(topic, 0, current=0) == (0, 0, 2)
        assert client.epoch_end(topic, 1) == client.epoch_end(topic, -1) == (0, -1, -1)
        assert client.epoch_end(topic, 0, current=1) == (kt.UNKNOWN_EPOCH, -1, -1)
        assert client.epoch_end(f"{topic}x", 0) == (kw.UNKNOWN_TOPIC, -1, -1)


@pytest.mark.parametrize("ending", ["stop", "kill"])
def test_a_restart_begins_an_epoch_and_shows_no_truncation(listener, topic, ending):
    listener.create(topic)
    listener.produce(topic, [b"a", b"b"])
    with listener.consumer(settings={"auto.offset.reset": "error", "reconnect.backoff.max.ms": 100}) as consumer:
        consumer.assign([ck.TopicPartition(topic, 0, 0)])
        assert [consumer.poll(LIMIT_S).value() for _ in range(2)] == [b"a", b"b"]
        getattr(listener.server, ending)()
        listener.server.start()
        listener.produce(topic, [b"c"])
        assert consumer.poll(LIMIT_S).value() == b"c"
    with kt.TopicWire(listener.address) as client:
        epoch = client.await_leadership(topic)
        assert epochs_of(listener, topic) == [epoch - 1, epoch - 1, epoch]
        assert (client.epoch_end(topic, 0), client.epoch_end(topic, epoch)) == ((0, 0, 2), (0, epoch, 3))
        assert (client.offset(topic, kt.EARLIEST).epoch, client.offset(topic, kt.LATEST).epoch) == (epoch - 1, epoch)
        assert client.offset(topic, kt.LATEST, epoch=0).error == kt.FENCED_EPOCH


def test_a_restore_keeps_the_id_and_tells_a_consumer_where_its_records_were_lost(make_listener, topic, tmp_path):
    listener = make_listener(storage(tmp_path) | ON_DEMAND)
    server = listener.server
    listener.create(topic)
    listener.produce(topic, [b"kept"])
    strom(server, "backup", "now")
    listener.produce(topic, [b"lost", b"lost"])
    with kt.TopicWire(listener.address) as client:
        topic_id, before = client.metadata(topic).id, client.await_leadership(topic)
    server.kill()
    shutil.rmtree(server.directory / "data")
    restore(server)
    server.start()
    listener.produce(topic, [b"new1", b"new2", b"new3"])
    with kt.TopicWire(listener.address) as client:
        assert (client.metadata(topic).id, client.await_leadership(topic) > before) == (topic_id, True)
        assert client.epoch_end(topic, before) == (0, before, 1)
    with listener.consumer() as consumer:
        consumer.commit(offsets=[ck.TopicPartition(topic, 0, 3, leader_epoch=before)], asynchronous=False)
        consumer.assign([ck.TopicPartition(topic, 0)])
        assert consumer.poll(LIMIT_S).value() == b"new1"


@pytest.mark.parametrize("validate_only", [False, True])
def test_invalid_assignments_are_refused(broker, topic, validate_only):
    with kt.TopicWire(broker.address) as client:
        for assignments in ([(1, [0])], [(0, [0]), (0, [0])], [(0, [])], [(0, [0, 0])], [(0, [7])]):
            assert client.create(topic, assignments, validate_only=validate_only)[0] == kt.INVALID_ASSIGNMENT, assignments
        assert client.create(topic, [(0, [0])], partitions=1, validate_only=validate_only)[0] == kt.INVALID_REQUEST
        assert client.create(topic, [(1, [0]), (0, [0])])[0] == 0
        broker.await_partitions(topic, 2)
        for assignments in ([[0], [0]], [[0, 0]], [[7]]):
            assert client.add(topic, 3, assignments) == kt.INVALID_ASSIGNMENT, assignments
        assert client.add(topic, 3, [[0]]) == 0
    broker.await_partitions(topic, 3)


def test_assigned_replicas_take_over_with_a_new_epoch(kafka_cluster, topic):
    tablets = kafka_cluster.server.tablets
    # A broker closes connections until it has the cluster's metadata.
    Clients(tablets[0].kafka_address).admin.list_topics(timeout=LIMIT_S)
    with kt.TopicWire(tablets[0].kafka_address) as client:
        assert client.create(topic, [(0, [2, 0, 1]), (1, [1, 2, 0])])[0] == 0
        kafka_cluster.await_partitions(topic, 2)
        poll(lambda: client.metadata(topic).partitions, "the broker does not know the topic", LIMIT_S)
        assert client.add(topic, 3, [[0, 1]]) == kt.INVALID_ASSIGNMENT
        assert client.add(topic, 3, [[0, 2, 1]]) == 0
        placed = [(2, [2, 0, 1]), (1, [1, 2, 0]), (0, [0, 2, 1])]
        poll(lambda: [(one.leader, one.replicas) for one in client.metadata(topic).partitions] == placed, "misplaced", LIMIT_S)
        kafka_cluster.produce(topic, [{"value": b"a", "partition": 0}])
        tablets[2].stop()
        epoch = client.await_leadership(topic)
        assert (epoch > 0, client.epoch_end(topic, 0, current=epoch)) == (True, (0, 0, 1))
        assert client.produce(topic, kw.batch([b"b"])) == (0, 1)
    assert epochs_of(kafka_cluster, topic) == [epoch - 1, epoch]

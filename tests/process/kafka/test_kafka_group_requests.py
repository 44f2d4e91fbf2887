"""Single requests of the consumer protocol and of transactional offsets. `full` checks the same answers on Apache Kafka."""

import confluent_kafka as ck
import pytest

import cli
import group_wire as gw
import kafka_transactions as kt
import kafka_wire
from group_clients import PROMPT_GROUPS, group_info, group_list
from harness import poll
from kafka_clients import LIMIT_S, result


@pytest.fixture
def listener(make_listener):
    return make_listener(PROMPT_GROUPS | {"strom.transaction.buckets": 1, "strom.group.buckets": 1})


@pytest.fixture(params=[pytest.param("oracle", marks=pytest.mark.full), "listener"])
def broker(request):
    return request.getfixturevalue(request.param)


@pytest.fixture
def group(topic):
    return f"readers of {topic}"


def connect(clients, topic, group):
    clients.create(topic, 2)
    connection = gw.GroupWire(clients.address)
    connection.await_coordinator(group)
    return connection


@pytest.fixture
def wire(broker, topic, group):
    with connect(broker, topic, group) as connection:
        yield connection


def await_heartbeat(send, condition):
    """Kafka may compute an assignment in the background."""
    seen = []
    poll(lambda: seen.append(send()) or condition(seen[-1]), "the assignment does not come", LIMIT_S, 0.05)
    return seen[-1]


def join_alone(wire, group, name, **fields):
    """Returns the member and its assignment."""
    joined = wire.join(group, name, **fields)
    assert joined.error == 0
    if not joined.assignment:
        joined = await_heartbeat(lambda epoch=joined.epoch: wire.heartbeat(group, (name, epoch)), lambda got: got.assignment)
    return (name, joined.epoch), joined.assignment


def new_producer(wire, name):
    assert kt.settled(lambda: wire.find_coordinator(name))[0] == 0
    error, producer = kt.settled(lambda: wire.init(name))
    assert error == 0
    return producer


def end(wire, name, producer, commits, version=5):
    error, successor = kt.settled(lambda: wire.end(name, producer, commits, version))
    assert error == 0
    return successor


def stable_offset(wire, group, topic):
    """Kafka acknowledges the end of a transaction before its markers."""
    poll(lambda: wire.fetch_offset(group, topic, stable=True).error != gw.UNSTABLE, "the offset stays unstable", LIMIT_S)
    return wire.fetch_offset(group, topic, stable=True).offset


def test_a_partition_moves_after_its_release(wire, topic, group):
    first, both = join_alone(wire, group, "first", topics=[topic])
    [(topic_id, partitions)] = both.items()
    assert partitions == [0, 1]
    assert wire.heartbeat(group, first, both) == (0, "first", first[1], None)
    joined = wire.join(group, "second", topics=[topic])
    assert (joined.error, joined.assignment) == (0, {})
    revoked = await_heartbeat(lambda: wire.heartbeat(group, first), lambda got: got.assignment)
    [kept] = revoked.assignment[topic_id]
    assert revoked.epoch == first[1]
    assert wire.consumer_state(group) == (0, "Reconciling")
    waiting = wire.heartbeat(group, ("second", joined.epoch))
    assert not waiting.assignment
    assert wire.commit(group, topic, 5, first, 1 - kept) == 0

    epoch = wire.heartbeat(group, first, revoked.assignment).epoch
    assert epoch > first[1]
    assert wire.heartbeat(group, ("second", waiting.epoch)) == (0, "second", epoch, {topic_id: [1 - kept]})
    assert wire.consumer_state(group) == (0, "Stable")
    assert [wire.commit(group, topic, 6, first, partition) for partition in (kept, 1 - kept)] == [0, gw.STALE_EPOCH]
    assert wire.fetch_offset(group, topic, first).error == gw.STALE_EPOCH
    assert wire.heartbeat(group, first, both).error == gw.FENCED_EPOCH
    assert wire.heartbeat(group, first, revoked.assignment).epoch == epoch


def test_invalid_heartbeats_and_commits_are_refused(wire, topic, group):
    assert wire.commit(group, topic, 1, ("m", 1)) == gw.GROUP_NOT_FOUND
    assert wire.commit(group, topic, 1, ("m", 1), version=8) == gw.ILLEGAL_GENERATION
    assert wire.join(group, "m").error == kt.INVALID_REQUEST
    assert wire.join(group, "", topics=[topic]).error == kt.INVALID_REQUEST
    assert wire.join("", "m", topics=[topic]).error == kt.INVALID_REQUEST
    assert wire.join(group, "m", topics=[topic], timeout_ms=-1).error == kt.INVALID_REQUEST
    assert wire.join(group, "m", topics=[topic], assignor="sticky").error == gw.UNSUPPORTED_ASSIGNOR
    assert wire.join(group, "m", pattern="(unclosed").error == gw.INVALID_PATTERN
    assert wire.join(group, "m", pattern="(?=look)ahead").error == gw.INVALID_PATTERN
    assert wire.consumer_state(group)[0] == gw.GROUP_NOT_FOUND
    member, _ = join_alone(wire, group, "m", topics=[topic])
    assert wire.heartbeat(group, ("other", 1)).error == gw.UNKNOWN_MEMBER
    assert wire.heartbeat(group, ("m", member[1] + 1)).error == gw.FENCED_EPOCH
    assert wire.heartbeat(group, ("m", -2)).error == kt.INVALID_REQUEST
    assert wire.commit(group, topic, 1) == gw.UNKNOWN_MEMBER
    assert wire.commit(group, topic, 1, member, version=8) == kafka_wire.UNSUPPORTED_VERSION
    assert wire.fetch_offset(group, topic, ("other", 1)).error == gw.UNKNOWN_MEMBER
    assert wire.fetch_offset(group, topic) == (0, -1, -1)
    assert wire.join(group, "", topics=[topic], version=0).member


def test_administration_tells_the_two_protocols_apart(wire, topic, group):
    member, _ = join_alone(wire, group, "m", topics=[topic])
    assert wire.commit(group, topic, 3, member, leader_epoch=4) == 0
    assert wire.groups(types=["Consumer"], states=["stable"])[group] == ("consumer", "Stable", "consumer")
    assert group not in wire.groups(types=["classic"])
    assert wire.classic_state(group) == (0, "Dead")
    assert wire.delete(group) == gw.NON_EMPTY
    assert wire.heartbeat(group, ("m", -1)) == (0, "m", -1, None)
    assert (wire.consumer_state(group), wire.fetch_offset(group, topic)) == ((0, "Empty"), (0, 3, 4))
    assert wire.delete(group) == 0
    assert wire.commit(group, topic, 1) == 0
    assert (wire.consumer_state(group)[0], wire.groups()[group]) == (gw.GROUP_NOT_FOUND, ("", "Empty", "classic"))


def test_an_instance_id_has_one_member(wire, topic, group):
    old, assignment = join_alone(wire, group, "old", topics=[topic], instance="i")
    assert wire.join(group, "new", topics=[topic], instance="i").error == gw.UNRELEASED_INSTANCE
    assert wire.heartbeat(group, ("old", -2), instance="i") == (0, "old", -2, None)
    assert wire.join(group, "new", topics=[topic], instance="i") == (0, "new", old[1], assignment)
    assert wire.heartbeat(group, old, instance="i").error == gw.FENCED_INSTANCE
    assert [wire.remove_instance(group, "i") for _ in range(2)] == [0, gw.UNKNOWN_MEMBER]
    assert wire.consumer_state(group) == (0, "Empty")


@pytest.mark.parametrize("length", [0, 1000, 32767])
def test_empty_and_long_group_ids_keep_offsets(wire, topic, length):
    group = topic.ljust(length, "g")[:length]
    wire.await_coordinator(group)
    assert wire.commit(group, topic, 3) == 0
    assert wire.fetch_offset(group, topic).offset == 3
    assert wire.classic_state(group) == (0, "Empty")
    assert wire.begin_classic_join(group) == (ck.KafkaError.MEMBER_ID_REQUIRED if group else gw.INVALID_GROUP)
    assert wire.delete(group) == 0


@pytest.mark.parametrize("version", [3, 5])
def test_offsets_are_unstable_until_their_transaction_ends(wire, topic, group, version):
    producer = new_producer(wire, topic)

    def send(offset):
        if version == 3:
            assert kt.settled(lambda: wire.add_offsets(topic, producer, group), int) == 0
        assert wire.commit_pending(topic, producer, group, topic, offset, version=version) == 0

    if version == 3:
        assert wire.commit_pending(topic, producer, group, topic, 9, version=3) == kt.INVALID_STATE
        assert wire.commit_pending(topic, producer, group, topic, 9, version=4) == kt.ABORTABLE
    send(10)
    assert wire.fetch_offset(group, topic) == (0, -1, -1)
    assert wire.fetch_offset(group, topic, stable=True) == (gw.UNSTABLE, -1, -1)
    producer = end(wire, topic, producer, True, version) or producer
    assert (stable_offset(wire, group, topic), wire.fetch_offset(group, topic).leader_epoch) == (10, 7)
    send(20)
    producer = end(wire, topic, producer, False, version) or producer
    assert stable_offset(wire, group, topic) == 10
    send(30)
    assert wire.commit(group, topic, 15) == 0
    assert wire.fetch_offset(group, topic, stable=True).error == gw.UNSTABLE
    producer = end(wire, topic, producer, True, version) or producer
    assert stable_offset(wire, group, topic) == 15
    send(40)
    assert wire.delete(group) == 0
    producer = end(wire, topic, producer, True, version) or producer
    assert stable_offset(wire, group, topic) == -1
    send(50)
    new_producer(wire, topic)
    assert stable_offset(wire, group, topic) == -1
    assert wire.commit_pending(topic, producer, group, topic, 60, version=version) == kafka_wire.OLD_EPOCH


def test_a_transaction_commits_only_for_a_current_member(wire, topic, group):
    producer = new_producer(wire, topic)
    assert wire.commit_pending(topic, producer, group, topic, 1, ("m", 1)) == gw.ILLEGAL_GENERATION
    member, _ = join_alone(wire, group, "m", topics=[topic])
    assert wire.commit_pending(topic, producer, group, topic, 1, ("other", member[1])) == gw.UNKNOWN_MEMBER
    assert wire.commit_pending(topic, producer, group, topic, 1, ("m", member[1] + 1)) == gw.ILLEGAL_GENERATION
    assert wire.commit_pending(topic, producer, group, topic, 2) == 0
    assert wire.commit_pending(topic, producer, group, topic, 3, member) == 0
    end(wire, topic, producer, True)
    assert stable_offset(wire, group, topic) == 3


def test_pending_offsets_survive_a_crash_and_yield_to_a_reset(listener, topic, group):
    server = listener.server
    with connect(listener, topic, group) as wire:
        listener.produce(topic, [{"value": b"x", "partition": 0}] * 3)
        producer = new_producer(wire, topic)
        assert wire.commit_pending(topic, producer, group, topic, 3) == 0
        assert wire.commit("", topic, 1) == 0
    server.kill()
    server.start()
    assert (group_info(server, group)["open_transactions"], sorted(group_list(server))) == (1, ["", group])
    with gw.GroupWire(listener.address) as wire:
        assert wire.fetch_offset(group, topic, stable=True).error == gw.UNSTABLE
        producer = end(wire, topic, producer, True)
        assert wire.fetch_offset(group, topic, stable=True).offset == 3
        assert wire.commit_pending(topic, producer, group, topic, 2) == 0
        cli.strom(server, "group", "reset", group, "--bucket", 0, "--to", 1)
        end(wire, topic, producer, True)
        assert wire.fetch_offset(group, topic, stable=True).offset == 1
    assert group_info(server, group)["open_transactions"] == 0
    cli.strom(server, "group", "delete", "")
    assert list(group_list(server)) == [group]


def test_librdkafka_commits_what_it_has_transformed(broker, topic, group):
    broker.create(topic)
    broker.produce(topic, [b"a", b"b"])
    producer = broker.producer({"transactional.id": topic})
    producer.init_transactions(LIMIT_S)
    with broker.consumer(group, {"group.protocol": "consumer"}) as consumer:
        consumer.subscribe([topic])
        for finish in (producer.commit_transaction, producer.abort_transaction):
            position = ck.TopicPartition(topic, 0, consumer.poll(LIMIT_S).offset() + 1)
            producer.begin_transaction()
            producer.send_offsets_to_transaction([position], consumer.consumer_group_metadata(), LIMIT_S)
            finish(LIMIT_S)
        assert consumer.committed([ck.TopicPartition(topic, 0)], LIMIT_S)[0].offset == 1
        described = result(broker.admin.describe_consumer_groups([group], include_authorized_operations=True))
    assert {operation.name for operation in described.authorized_operations} >= {"READ", "DESCRIBE", "DELETE"}

"""Transaction coordinators and the leaders of participants are killed on a cluster of three servers."""

import confluent_kafka as ck
import pytest

from group_clients import committed
from group_wire import GroupWire
from harness import poll
from kafka_clients import LIMIT_S, Clients
from kafka_transactions import TransactionWire, settled
from open_transactions import Job
from status_api import await_green

PARTITIONS = 3


def coordinator_of(tablet, name):
    with TransactionWire(tablet.kafka_address) as wire:
        return settled(lambda: wire.find_coordinator(name))[1]


def at_any(tablets, request):
    """Returns the outcome from the first server that has no temporary error."""

    def attempt():
        tablets.append(tablets.pop(0))
        with TransactionWire(tablets[0].kafka_address) as wire:
            return request(wire)

    return settled(attempt)


def test_a_transaction_of_version_2_survives_its_coordinator(kafka_cluster, topic):
    cluster, tablets = kafka_cluster.server, list(kafka_cluster.server.tablets)
    kafka_cluster.create(topic, PARTITIONS)
    for tablet in tablets:
        with TransactionWire(tablet.kafka_address) as wire:
            poll(lambda wire=wire: wire.finalized_features() == {"transaction.version": 2}, "version 2 is not offered", LIMIT_S)
    victim = cluster.tablets[coordinator_of(tablets[0], "job")]
    _, first = at_any(tablets, lambda wire: wire.init("job"))

    def write_all(producer, value, sequence=0):
        for index in range(PARTITIONS):
            written = at_any(tablets, lambda wire, index=index: wire.write("job", producer, topic, [value], sequence, index))
            assert written.error == 0

    write_all(first, b"first")
    _, second = at_any(tablets, lambda wire: wire.end("job", first, True))
    write_all(second, b"before")
    victim.kill()
    tablets.remove(victim)
    write_all(second, b"after", 1)
    ended = at_any(tablets, lambda wire: wire.end("job", second, True))
    assert ended == at_any(tablets, lambda wire: wire.end("job", second, True)) == (0, (first[0], 2))
    write_all(ended[1], b"aborted")
    assert at_any(tablets, lambda wire: wire.init("job")) == (0, (first[0], 4))
    survivors = Clients(",".join(tablet.kafka_address for tablet in tablets))
    assert [survivors.values(topic, index) for index in range(PARTITIONS)] == [[b"first", b"before", b"after"]] * PARTITIONS


@pytest.mark.full
def test_librdkafka_commits_across_the_death_of_a_participant(kafka_cluster, topic):
    clients, tablets = kafka_cluster, kafka_cluster.server.tablets
    clients.create(topic, PARTITIONS)
    job = Job(clients, "job").begin(topic, b"kept")
    for index in range(1, PARTITIONS):
        job.add(topic, b"kept", partition=index)
    victim = tablets[coordinator_of(tablets[0], "job") - 1]
    victim.kill()
    job.commit()
    survivors = Clients(",".join(tablet.kafka_address for tablet in tablets if tablet is not victim))
    assert [survivors.values(topic, index) for index in range(PARTITIONS)] == [[b"kept"]] * PARTITIONS


@pytest.mark.full
def test_librdkafka_commits_across_the_death_of_each_coordinator(kafka_cluster, topic):
    clients, cluster = kafka_cluster, kafka_cluster.server
    clients.create(topic, PARTITIONS)
    job = Job(clients, "job")
    # librdkafka can wait ten minutes for a group coordinator that it has cached, so each round has its own group.
    groups = [f"readers-{number}" for number in range(3)]
    for number, name in enumerate(groups):
        with GroupWire(cluster.tablets[0].kafka_address) as wire:
            wire.await_coordinator(name)
        with clients.consumer(name) as consumer:
            group = consumer.consumer_group_metadata()
        job.begin(topic, b"%d" % number)
        for index in range(1, PARTITIONS):
            job.add(topic, b"%d" % number, partition=index)
        job.producer.send_offsets_to_transaction([ck.TopicPartition(topic, 0, number)], group, LIMIT_S)
        victim = cluster.tablets[coordinator_of(cluster.tablets[0], "job")]
        victim.kill()
        job.commit()
        cluster.start(victim)
        await_green(cluster)
    clients.reconnect()
    assert [clients.values(topic, index) for index in range(PARTITIONS)] == [[b"0", b"1", b"2"]] * PARTITIONS
    assert [committed(clients, name) for name in groups] == [{(topic, 0): number} for number in range(3)]

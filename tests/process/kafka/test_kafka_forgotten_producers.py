"""Idempotent producers keep writing, once and in order, after a partition has forgotten them."""

import pytest

import kafka_wire as kw
from harness import poll
from kafka_clients import result
from kafka_programs import aiokafka_command, kafkajs_command, librdkafka_command, sarama_command
from short_writers import BURST_FACTOR, MAX_WRITERS, line_writer

COMMANDS = [
    pytest.param(librdkafka_command, id="librdkafka"),
    *(pytest.param(command, marks=pytest.mark.full) for command in (aiokafka_command, kafkajs_command, sarama_command)),
]


def evict(address, topic):
    with kw.Connection(address) as client:
        for _ in range(BURST_FACTOR):
            data = kw.batch([b"other"], producer=(client.new_producer(), 0, 0))
            poll(lambda data=data: client.produce(topic, data)[0] == 0, "the batch is refused")


def own_values(clients, topic):
    return b"".join(value for value in clients.values(topic) if value != b"other").decode()


@pytest.mark.parametrize("command", COMMANDS)
def test_a_producer_outlives_its_topic_and_its_eviction(make_listener, topic, command):
    listener = make_listener({MAX_WRITERS: 1})
    listener.create(topic)
    with line_writer(*command(), listener.address, topic) as write:
        write("ab")
        result(listener.admin.delete_topics([topic]))
        listener.create(topic)
        write("cdef")
        evict(listener.address, topic)
        write("ghijklmn")
    assert own_values(listener, topic) == "cdefghijklmn"


@pytest.mark.full
@pytest.mark.parametrize("command", COMMANDS)
def test_an_evicted_producer_resumes_in_a_later_leader_epoch(make_diskless, topic, command):
    """There, the first batch is refused once."""
    site = make_diskless({MAX_WRITERS: 1}, servers=1, error_rate=0).start()
    site.kafka().create(topic, config={"table.storage": "object"})
    site.tablets[0].kill()
    clients = site.start().kafka()
    evict(clients.address, topic)
    with line_writer(*command(), clients.address, topic) as write:
        for words in ("ab", "cdefghij", "klm"):
            write(words)
            evict(clients.address, topic)
    assert own_values(clients, topic) == "abcdefghijklm"


def test_no_batch_of_an_evicted_producer_overtakes_a_refused_one(make_listener, topic):
    listener = make_listener({MAX_WRITERS: 1})
    listener.create(topic)
    with kw.Connection(listener.address) as client, kw.Connection(listener.address) as other:
        producer = client.new_producer()
        a, b, c, d = (kw.batch([value.encode()], producer=(producer, 0, at)) for at, value in enumerate("abcd"))
        assert client.produce(topic, a) == (0, 0)
        evict(listener.address, topic)
        sent = [client.begin_produce(topic, data) for data in (b[:-1] + b"?", c)]
        assert all(client.end_produce(request)[0] != 0 for request in sent)
        assert other.produce(topic, c)[0] == kw.OUT_OF_ORDER
        assert [other.produce(topic, data) for data in (b, c, b)] == [(0, 6), (0, 7), (0, 6)]
        result(listener.admin.delete_topics([topic]))
        listener.create(topic)
        assert client.produce(topic, d) == (0, 0)
    assert own_values(listener, topic) == "d"

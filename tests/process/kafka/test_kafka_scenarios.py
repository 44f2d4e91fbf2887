"""The same scenarios with each client library, on Strom and on Apache Kafka. See kafka_programs.py."""

import confluent_kafka as ck
import pytest

import kafka_programs
from harness import poll
from kafka_broker import output_of
from kafka_clients import LIMIT_S, result
from short_writers import line_writer

pytestmark = pytest.mark.timeout(600)

# These have a transactional producer.
TRANSACTIONAL = ["librdkafka", "java4", "java3", "franz", "sarama", "kafkajs", "aiokafka"]
CLIENTS = [*TRANSACTIONAL, "kafka_go"]
MEMBERS = [*TRANSACTIONAL, "librdkafka-consumer", "java4-consumer", "franz-consumer"]
UNCOMMITTED = {"isolation.level": "read_uncommitted"}


def with_clients(names, default=()):
    cases = [pytest.param(name, marks=() if name in default else pytest.mark.full) for name in names]
    return pytest.mark.parametrize("command", cases, indirect=True)


@pytest.fixture
def listener(make_listener):
    return make_listener({"remote.log.task-interval-duration": "50ms"})


@pytest.fixture
def command(request, broker):
    """The client's command, up to the address. Its name may end with the protocol of its groups."""
    name, _, protocol = request.param.partition("-")
    return ["env", f"GROUP_PROTOCOL={protocol or 'classic'}", *getattr(kafka_programs, f"{name}_command")(), broker.address]


def run(command, *arguments):
    return output_of([*command, *map(str, arguments)], timeout=2 * LIMIT_S).split()


def texts(messages):
    return [message.value().decode() for message in messages]


@with_clients([*MEMBERS, "kafka_go"])
def test_a_group_resumes_from_its_commit(broker, topic, command):
    broker.create(topic)
    with line_writer(*command, topic) as write:
        write("abcdef")
    assert [run(command, topic, "read", topic, 3) for _ in range(2)] == [list("abc"), list("def")]


@with_clients(MEMBERS, default=["librdkafka", "java4-consumer"])
def test_a_transaction_copies_records_and_offsets_once(broker, topic, command):
    target = f"{topic}copy"
    broker.create(topic)
    broker.create(target)
    broker.produce(topic, list("abcd"))
    for _ in range(2):
        run(command, topic, "copy", topic, 2, target)
    assert run(command, target, "read", target, 4) == list("abcd")
    poll(lambda: broker.offsets(target) == (0, 12), "expected eight records and four markers", LIMIT_S)
    written = broker.consume(target, settings=UNCOMMITTED)
    assert texts(written) == ["aborted-a", "aborted-b", "a", "b", "aborted-c", "aborted-d", "c", "d"]
    assert [message.offset() for message in written] == [0, 1, 3, 4, 6, 7, 9, 10]
    with broker.consumer(topic) as consumer:
        assert consumer.committed([ck.TopicPartition(topic, 0)], LIMIT_S)[0].offset == 4


@with_clients(TRANSACTIONAL)
def test_a_reader_passes_an_aborted_run_that_exceeds_its_fetches(broker, topic, command):
    broker.create(topic)
    producer = broker.producer({"transactional.id": topic, "batch.size": 100_000})
    producer.init_transactions(LIMIT_S)
    for values, end in ((["a"], "commit"), (["x" * 1000] * 5000, "abort"), (["b"], "commit"), (["y"], "abort")):
        producer.begin_transaction()
        for value in values:
            producer.produce(topic, value)
        producer.flush(LIMIT_S)
        getattr(producer, f"{end}_transaction")(LIMIT_S)
    broker.produce(topic, ["c"])
    assert run(command, topic, "read", topic, 3) == list("abc")


@with_clients([name for name in CLIENTS if name != "franz"])
def test_a_producer_continues_in_a_recreated_topic(broker, topic, command):
    """franz-go refuses to, on both brokers, when it sees the new topic ID."""
    broker.create(topic)
    with line_writer(*command, topic) as write:
        write("ab")
        result(broker.admin.delete_topics([topic]))
        poll(lambda: not broker.partitions(topic), "the topic is still listed", LIMIT_S)
        broker.create(topic)
        write("cdef")
    assert texts(broker.consume(topic)) == list("cdef")


@with_clients(CLIENTS)
def test_a_reader_crosses_the_gaps_of_a_compacted_topic(broker, topic, command):
    """A client that had to advance by one offset per fetch would exceed its time limit."""
    eager = {"segment.ms": "100", "max.compaction.lag.ms": "100", "min.cleanable.dirty.ratio": "0", "delete.retention.ms": "100"}
    broker.create(topic, config={"cleanup.policy": "compact", **eager})
    broker.produce(topic, [{"key": "first", "value": "a"}, *[{"key": "gone", "value": "x"}] * 90_000, {"key": "gone"}])

    def is_compacted():
        # Kafka rolls a segment only when a record arrives.
        broker.produce(topic, [{"key": "last", "value": "b"}])
        return all(message.key() != b"gone" for message in broker.consume(topic))

    poll(is_compacted, "the topic is not compacted", 3 * LIMIT_S, 1)
    assert run(command, topic, "read", topic, 2) == ["a", "b"]

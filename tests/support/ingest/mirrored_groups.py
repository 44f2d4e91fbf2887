"""What the tests of a mirror's consumer groups share."""

import re
import shlex

import confluent_kafka as ck

import cli
from group_clients import PROMPT_GROUPS, Member, committed, poll_until
from group_wire import OFFSET_FETCH, GroupWire, numbers
from harness import poll
from kafka_clients import LIMIT_S, result
from kafka_transactions import array, text

GROUP_OPTIONS = PROMPT_GROUPS | {"strom.group.consumer-heartbeat-interval": "100 ms", "strom.group.buckets": 2}


def numbered(first, end, partitions=1):
    return [{"value": b"%d" % number, "partition": number % partitions} for number in range(first, end)]


def set_offset(clients, group, topic, offset, metadata=None, partition=0):
    """Commits without joining the group, as Flink does."""
    entry = ck.TopicPartition(topic, partition, offset, metadata or "")

    def is_committed():
        done = result(clients.admin.alter_consumer_group_offsets([ck.ConsumerGroupTopicPartitions(group, [entry])]))
        return done.topic_partitions[0].error is None

    poll(is_committed, f"group {group} cannot commit", LIMIT_S, 0.1)  # A new coordinator refuses at first.


def offset_of(clients, group, topic):
    return committed(clients, group).get((topic, 0))


def metadata_of(clients, group, topic):
    """confluent-kafka appends a NUL to the metadata that it commits, and reads past the end of any other."""
    with GroupWire(clients.address) as wire:
        reader = wire.ask(OFFSET_FETCH, 7, text(group) + array([text(topic) + numbers([0]) + b"\0"]) + b"\0")
    assert (reader.varint(), reader.text(), reader.varint()) == (2, topic, 2)
    _, metadata, error = reader.numbers("iqi"), reader.text(), reader.number("h")
    assert error == 0
    return metadata.removesuffix("\0")


def read_and_commit(clients, group, topic, count, protocol="classic"):
    """Joins the group, and returns the numbers in its next `count` records."""
    with clients.consumer(group, {"group.protocol": protocol}) as consumer:
        consumer.subscribe([topic])
        read = []
        while len(read) < count:
            message = consumer.poll(60)
            assert message is not None, f"group {group} got only {read}"
            assert message.error() is None, message.error()
            read.append(int(message.value()))
        consumer.commit(asynchronous=False)
    return read


def join_and_leave(clients, group, topic, protocol):
    with clients.consumer(group, {"group.protocol": protocol}) as consumer:
        member = Member(consumer, topic)
        poll_until([member], member.partitions, "the consumer has not joined")


def group_states(status):
    return {group["id"]: group["state"] for group in status["mirror"]["groups"]["groups"]}


def warning_of(status, code):
    return next((warning for warning in status["warnings"] if warning["code"] == code), None)


def run_remedy(server, remedy):
    """Runs the `strom group delete` that the remedy quotes."""
    [command] = re.findall(r"`strom (group delete [^`]*)`", remedy)
    cli.strom(server, *shlex.split(command))

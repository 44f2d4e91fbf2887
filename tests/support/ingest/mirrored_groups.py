"""What the tests of a mirror's consumer groups share."""

import re
import shlex

import confluent_kafka as ck

import cli
from group_clients import PROMPT_GROUPS, Member, committed, poll_until
from kafka_clients import result

GROUP_OPTIONS = PROMPT_GROUPS | {"strom.group.consumer-heartbeat-interval": "100 ms", "strom.group.buckets": 2}


def numbered(first, end, partitions=1):
    return [{"value": b"%d" % number, "partition": number % partitions} for number in range(first, end)]


def set_offset(clients, group, topic, offset, metadata=None, partition=0):
    """Commits without joining the group, as Flink does."""
    entry = ck.TopicPartition(topic, partition, offset, metadata or "")
    done = result(clients.admin.alter_consumer_group_offsets([ck.ConsumerGroupTopicPartitions(group, [entry])]))
    assert done.topic_partitions[0].error is None


def offset_of(clients, group, topic):
    return committed(clients, group).get((topic, 0))


def metadata_of(clients, group):
    [entry] = result(clients.admin.list_consumer_group_offsets([ck.ConsumerGroupTopicPartitions(group)])).topic_partitions
    return entry.metadata


def read_and_commit(clients, group, topic, count, protocol="classic"):
    """Joins the group, and returns the numbers in its next `count` records."""
    with clients.consumer(group, {"group.protocol": protocol}) as consumer:
        consumer.subscribe([topic])
        numbers = []
        while len(numbers) < count:
            message = consumer.poll(60)
            assert message is not None, f"group {group} got only {numbers}"
            assert message.error() is None, message.error()
            numbers.append(int(message.value()))
        consumer.commit(asynchronous=False)
    return numbers


def join_and_leave(clients, group, topic, protocol):
    with clients.consumer(group, {"group.protocol": protocol}) as consumer:
        member = Member(consumer, topic)
        poll_until([member], member.partitions, "the consumer has not joined")


def group_states(status):
    return {group["id"]: group["state"] for group in status["mirror"]["groups"]["groups"]}


def warning_of(status, code):
    return next((warning for warning in status["warnings"] if warning["code"] == code), None)


def run_remedy(server, text):
    """Runs the `strom group delete` that the text quotes."""
    [command] = re.findall(r"`strom (group delete [^`]*)`", text)
    cli.strom(server, *shlex.split(command))

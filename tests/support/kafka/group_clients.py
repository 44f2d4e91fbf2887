"""What the tests of consumer groups share."""

import json

import confluent_kafka as ck

import cli
from harness import poll
from kafka_clients import LIMIT_S, result

PROMPT_GROUPS = {"strom.group.initial-rebalance-delay": "0 s", "strom.group.min-session-timeout": "1 s"}
PROMPT_MEMBER = {"heartbeat.interval.ms": 100, "session.timeout.ms": 120_000}


class Member:
    """Subscribes a consumer, and records its messages and the partitions that it loses."""

    def __init__(self, consumer, topic):
        self.consumer, self.values, self.revoked = consumer, [], []
        consumer.subscribe([topic], on_revoke=lambda _, partitions: self.revoked.extend(p.partition for p in partitions))

    def poll(self):
        for message in self.consumer.consume(100, 0.02):
            if message.error():
                raise ck.KafkaException(message.error())
            self.values.append(message.value())

    def partitions(self):
        return sorted(assigned.partition for assigned in self.consumer.assignment())


def poll_until(members, condition, complaint):
    def step():
        for member in members:
            member.poll()
        return condition()

    poll(step, complaint, LIMIT_S)


def await_shares(members, *sizes):
    poll_until(members, lambda: sorted(len(member.partitions()) for member in members) == list(sizes), f"no shares of {sizes}")


def commit(clients, group, topic, offsets):
    """Commits offsets by partition, without joining the group."""
    with clients.consumer(group) as consumer:
        consumer.commit(offsets=[ck.TopicPartition(topic, *entry) for entry in offsets.items()], asynchronous=False)


def committed(clients, group):
    """Returns all offsets of the group, by topic and partition."""
    found = result(clients.admin.list_consumer_group_offsets([ck.ConsumerGroupTopicPartitions(group)]))
    return {(entry.topic, entry.partition): entry.offset for entry in found.topic_partitions}


def group_info(target, group):
    return json.loads(cli.strom(target, "group", "info", group, "--output", "json"))


def group_list(target):
    return {entry["group"]: entry for entry in json.loads(cli.strom(target, "group", "list", "--output", "json"))["groups"]}

"""Coordinators are killed, and groups change their protocol, while Kafka's VerifiableConsumer reads and commits."""

import contextlib
import json
import subprocess

import pytest

import kafka_broker
from group_clients import PROMPT_GROUPS, PROMPT_MEMBER, Member, committed, group_info, poll_until
from group_wire import GroupWire
from harness import poll
from http_api import ANY_PORT, Api
from kafka_clients import Clients
from status_api import Metrics, await_green

GROUP, PARTITIONS, PER_ROUND = "verified", 6, 100


class VerifiableConsumer:
    """A process that prints one JSON event per line."""

    def __init__(self, address, topic, path, *arguments):
        self.path = path
        options = ["--topic", topic, "--group-id", GROUP, "--reset-policy", "earliest", "--verbose", *arguments]
        command = kafka_broker.tool_command(address, "VerifiableConsumer", *options)
        with path.open("w") as output, path.with_suffix(".log").open("w") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=log)

    def close(self):
        self.process.kill()
        self.process.wait()

    def events(self, name):
        assert self.process.poll() is None, self.path.with_suffix(".log").read_text()
        lines = self.path.read_text().split("\n")[:-1]  # The last one may be incomplete.
        return [event for event in (json.loads(line) for line in lines if line.startswith("{")) if event["name"] == name]


def has_partitions(consumer):
    return any(event["partitions"] for event in consumer.events("partitions_assigned"))


def await_new_coordinator(cluster, old):
    """An admin client keeps asking the coordinator that it has once found, and may ask any server for it."""
    for tablet in cluster.tablets:
        if tablet is not cluster.tablets[old]:
            with GroupWire(tablet.kafka_address) as wire:
                poll(lambda wire=wire: wire.await_coordinator(GROUP) != old, "the coordinator has not moved", 60)


def acknowledged(consumers):
    """Returns the highest successful commit of each partition."""
    commits = [event for consumer in consumers for event in consumer.events("offsets_committed") if event["success"]]
    return dict(sorted((entry["partition"], entry["offset"]) for event in commits for entry in event["offsets"]))


@pytest.mark.full
@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_killed_coordinators_lose_no_offset_and_cause_no_rebalance(kafka_cluster, topic, tmp_path, protocol):
    clients, cluster = kafka_cluster, kafka_cluster.server
    clients.create(topic, PARTITIONS)
    common = ["--group-protocol", protocol]
    with contextlib.ExitStack() as stack:
        consumers = [
            stack.enter_context(contextlib.closing(VerifiableConsumer(clients.address, topic, tmp_path / name, *arguments)))
            for name, arguments in [("dynamic", common), ("static", [*common, "--group-instance-id", "static"])]
        ]
        poll(lambda: all(map(has_partitions, consumers)), "a consumer has not joined", 120)
        generation = group_info(cluster, GROUP)["generation"]
        for finished in range(4):
            records = [{"value": b"x", "partition": index} for _ in range(PER_ROUND) for index in range(PARTITIONS)]
            clients.produce(topic, records, {"enable.idempotence": True})
            coordinator = group_info(cluster, GROUP)["coordinator"]
            victim = cluster.tablets[coordinator]
            before = acknowledged(consumers)
            victim.kill()
            clients.reconnect()
            await_new_coordinator(cluster, coordinator)
            after = committed(Clients(clients.address), GROUP)
            assert all(after[topic, partition] >= offset for partition, offset in before.items())
            clients.produce(topic, records, {"enable.idempotence": True})
            ends = dict.fromkeys(range(PARTITIONS), 2 * PER_ROUND * (finished + 1))
            poll(lambda ends=ends: acknowledged(consumers) == ends, "the consumers have not caught up", 120, 0.2)
            cluster.start(victim)
            await_green(cluster)
        assert group_info(cluster, GROUP)["generation"] == generation
        read = [event for consumer in consumers for event in consumer.events("record_data")]
        for partition, end in ends.items():
            assert [event["offset"] for event in read if event["partition"] == partition] == list(range(end))


@pytest.mark.full
@pytest.mark.parametrize(("old", "new"), [("classic", "consumer"), ("consumer", "classic")])
def test_a_java_consumer_waits_for_the_members_of_the_other_protocol(make_listener, topic, tmp_path, old, new):
    clients = make_listener(PROMPT_GROUPS | ANY_PORT)
    clients.create(topic)
    clients.produce(topic, [b"a"])
    # The old member sends few heartbeats, so most further requests are those of the new one.
    quiet = PROMPT_MEMBER | {"heartbeat.interval.ms": 100_000} if old == "classic" else {"group.protocol": old}

    def requests():
        return Metrics(Api(clients.server).port).sum("request_totalTimeMs_count", request="kafkaOther")

    with clients.consumer(GROUP, quiet) as consumer:
        member = Member(consumer, topic)
        poll_until([member], lambda: member.values, "the record is missing")
        consumer.commit(asynchronous=False)
        before = requests()
        with contextlib.closing(VerifiableConsumer(clients.address, topic, tmp_path / new, "--group-protocol", new)) as waiting:
            poll(lambda: not has_partitions(waiting) and requests() >= before + 30, "the new member does not retry", 180, 0.5)
            consumer.close()
            clients.produce(topic, [b"b"])
            poll(lambda: acknowledged([waiting]) == {0: 2}, "the new member does not continue", 120, 0.2)
            assert [event["offset"] for event in waiting.events("record_data")] == [1]

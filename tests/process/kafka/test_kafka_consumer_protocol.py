"""Groups with `group.protocol=consumer` through real clients. `full` runs the tests that take `broker` on Apache Kafka too."""

import contextlib
import json
import re

import confluent_kafka as ck
import pytest
from confluent_kafka.admin import NewPartitions

import cli
import secured
from group_clients import PROMPT_GROUPS, PROMPT_MEMBER, Member, await_shares, committed, group_info, poll_until
from http_api import ANY_PORT, Api
from kafka_clients import LIMIT_S, error_of, refusal, result
from kafka_fixtures import log_in, with_kafka_listener

PROMPT = PROMPT_GROUPS | {"strom.group.consumer-heartbeat-interval": "100 ms"}
SETTINGS = {"classic": PROMPT_MEMBER, "consumer": {"group.protocol": "consumer"}}


@pytest.fixture
def listener(make_listener):
    return make_listener(PROMPT | ANY_PORT)


@pytest.fixture(params=[pytest.param("oracle", marks=pytest.mark.full), "listener"])
def broker(request):
    return request.getfixturevalue(request.param)


@pytest.fixture
def group(topic):
    return f"readers of {topic}"


@pytest.fixture
def join(topic, group):
    """Returns a function that adds a member. List it after the broker, so that the members close first."""
    with contextlib.ExitStack() as stack:

        def add(clients, settings=None, subscription=topic, protocol="consumer"):
            consumer = clients.consumer(group, SETTINGS[protocol] | (settings or {}))
            return Member(stack.enter_context(consumer), subscription)

        yield add


def fill(clients, topic, value, partitions=4):
    clients.produce(topic, [{"value": value, "partition": index} for index in range(partitions)])


def assigned_topics(member):
    return {assigned.topic for assigned in member.consumer.assignment()}


@pytest.mark.parametrize("assignor", ["uniform", "range"])
def test_members_share_the_partitions_and_resume(broker, topic, group, join, assignor):
    broker.create(topic, 4)
    fill(broker, topic, b"old")
    first = join(broker, {"group.remote.assignor": assignor, "client.id": "first"})
    poll_until([first], lambda: len(first.values) == 4, "the old records are missing")
    first.consumer.commit(asynchronous=False)
    second = join(broker, {"group.remote.assignor": assignor, "client.id": "second"})
    await_shares([first, second], 2, 2)
    assert sorted(first.revoked) == second.partitions()
    described = result(broker.admin.describe_consumer_groups([group]))
    assert (described.type, described.partition_assignor) == (ck.ConsumerGroupType.CONSUMER, assignor)
    for field in ("assignment", "target_assignment"):
        shares = {one.client_id: sorted(p.partition for p in getattr(one, field).topic_partitions) for one in described.members}
        assert shares == {"first": first.partitions(), "second": second.partitions()}
    assert refusal(broker.admin.delete_consumer_groups([group])) == "NON_EMPTY_GROUP"
    first.consumer.close()
    await_shares([second], 4)
    fill(broker, topic, b"new")
    poll_until([second], lambda: len(second.values) >= 4, "the new records are missing")
    assert second.values == [b"new"] * 4


def test_a_static_member_restarts_without_disturbing_the_others(broker, topic, join):
    broker.create(topic, 4)
    stays, restarts = (join(broker, {"group.instance.id": name}) for name in ("stays", "restarts"))
    await_shares([stays, restarts], 2, 2)
    before, revoked = restarts.partitions(), list(stays.revoked)
    restarts.consumer.close()
    restarted = join(broker, {"group.instance.id": "restarts"})
    await_shares([stays, restarted], 2, 2)
    assert (restarted.partitions(), stays.revoked) == (before, revoked)


def test_a_subscription_follows_a_topic_that_is_created_grows_and_is_recreated(broker, topic, join):
    member = join(broker)
    member.consumer.poll(0)
    broker.create(topic, 2)
    await_shares([member], 2)
    result(broker.admin.create_partitions([NewPartitions(topic, 3)]))
    await_shares([member], 3)
    result(broker.admin.delete_topics([topic]))

    def is_released():
        member.consumer.poll(0.02)  # It may report the missing topic.
        return not member.partitions()

    poll_until([], is_released, "the deleted topic stays assigned")
    broker.create(topic, 1)
    broker.produce(topic, [b"new"])
    poll_until([], lambda: (got := member.consumer.poll(0.02)) and not got.error() and got.value() == b"new", "no record")


def test_a_pattern_matches_whole_names_of_present_and_new_topics(broker, topic, join):
    for suffix in ("-1", "-1x"):
        broker.create(topic + suffix)
    member = join(broker, subscription=rf"^{topic}-\d+")
    poll_until([member], member.partitions, "nothing is assigned")
    broker.create(f"{topic}-22")
    poll_until([member], lambda: len(member.partitions()) > 1, "the new topic is not assigned")
    assert assigned_topics(member) == {f"{topic}-1", f"{topic}-22"}


@pytest.mark.parametrize(("old", "new"), [("classic", "consumer"), ("consumer", "classic")])
def test_a_rolling_restart_changes_the_protocol(listener, topic, group, join, old, new):
    listener.create(topic, 4)
    running = [join(listener, protocol=old) for _ in range(2)]
    await_shares(running, 2, 2)
    everyone = list(running)
    for value in (b"first", b"second"):
        fill(listener, topic, value)
        poll_until(running, lambda value=value: sum(one.values.count(value) for one in everyone) >= 4, "records are missing")
        assert group_info(listener.server, group)["group_protocol"] == old
        leaving = running.pop(0)
        leaving.consumer.commit(asynchronous=False)
        if value == b"first":
            running[0].consumer.commit(asynchronous=False)
        leaving.consumer.close()
        everyone.append(join(listener, protocol=new))
        running.append(everyone[-1])
        await_shares(running, *((0, 4) if value == b"first" else (2, 2)))
    fill(listener, topic, b"third")
    poll_until(running, lambda: sum(len(one.values) for one in running) >= 4, "the new members read nothing")
    assert sorted(value for one in everyone for value in one.values) == [b"first"] * 4 + [b"second"] * 4 + [b"third"] * 4
    assert group_info(listener.server, group)["group_protocol"] == new


def test_a_restart_causes_no_rebalance_and_strom_shows_the_group(listener, topic, group, join):
    server = listener.server
    listener.create(topic)
    listener.produce(topic, [b"a", b"b"])
    member = join(listener, {"client.id": "app"})
    poll_until([member], lambda: len(member.values) == 2, "records are missing")
    member.consumer.commit(offsets=[ck.TopicPartition(topic, 0, 1)], asynchronous=False)
    info = group_info(server, group)
    [offset], [described] = info["offsets"], info["members"]
    assert (info["state"], info["group_protocol"], info["protocol"], info["lag"]) == ("Stable", "consumer", "uniform", 1)
    assert (described["client"], described["assignment"], offset["member"]) == ("app", f"{topic}:0", described["member"])
    [listed] = Api(server).get("groups")["groups"]
    assert (listed["group_protocol"], listed["member_count"]) == ("consumer", 1)
    assert "has active members" in cli.failure(server, "group", "reset", group, "--to", "latest")
    server.kill()
    server.start()
    listener.produce(topic, [b"c"])
    poll_until([member], lambda: len(member.values) == 3, "the member does not continue")
    assert group_info(server, group) | {"lag": 1, "offsets": info["offsets"]} == info
    member.consumer.commit(asynchronous=False)
    assert (member.revoked, committed(listener, group)) == ([], {(topic, 0): 3})


def test_a_member_gets_only_topics_that_it_may_describe(make_server, topic, group):
    options = secured.SECURED | PROMPT | {"security.protocol.map": "FLUSS:SASL,KAFKA:SASL"}
    server = secured.start(with_kafka_listener(make_server(options)))
    admin, alice, bob = secured.User(server, "admin"), log_in(server, "alice"), log_in(server, "bob")
    shown, hidden = f"{topic}_shown", f"{topic}_hidden"
    for name in (shown, hidden):
        log_in(server, "admin").create(name)
    admin.grant("alice", "read", "--table", f"kafka.{shown}")
    admin.grant("bob", "describe", "--group", group)
    with bob.consumer(group, SETTINGS["consumer"] | {"log_level": 0}) as consumer:
        consumer.subscribe([shown])
        assert re.search("not authorized to READ|authorization failed", consumer.poll(LIMIT_S).error().str())
    admin.grant("alice", "read", "--group", group)
    with alice.consumer(group, SETTINGS["consumer"] | {"log_level": 0}) as consumer:
        consumer.subscribe([hidden])
        assert consumer.poll(LIMIT_S).error().name() == "TOPIC_AUTHORIZATION_FAILED"
    with alice.consumer(group, SETTINGS["consumer"]) as consumer:
        member = Member(consumer, f"^{topic}.*")
        poll_until([member], member.partitions, "nothing is assigned")
        info = json.loads(admin.strom("group", "info", group, "--output", "json"))
        assert [one["assignment"] for one in info["members"]] == [f"{shown}:0"]
        assert error_of(lambda: result(bob.admin.describe_consumer_groups([group]))).name() == "TOPIC_AUTHORIZATION_FAILED"
        admin.grant("alice", "read", "--table", f"kafka.{hidden}")
        poll_until([member], lambda: assigned_topics(member) == {shown, hidden}, "the grant has no effect")


def test_the_java_consumer_reads_and_commits(broker, topic, group):
    broker.create(topic)
    broker.produce(topic, [b"a", b"b", b"c"])
    arguments = ["--topic", topic, "--group", group, "--from-beginning", "--max-messages", 2]
    printed = broker.tool("consumer.ConsoleConsumer", *arguments, "--command-property", "group.protocol=consumer")
    assert [word for word in printed.split() if word in {"a", "b", "c"}][-2:] == ["a", "b"]
    assert committed(broker, group) == {(topic, 0): 2}
    assert result(broker.admin.describe_consumer_groups([group])).type == ck.ConsumerGroupType.CONSUMER


@pytest.mark.full
def test_the_group_tool_describes_members_and_deletes_only_unused_offsets(broker, topic, group, join):
    broker.create(topic, 2)
    fill(broker, topic, b"x", 2)
    member = join(broker, {"client.id": "app"})
    poll_until([member], lambda: len(member.values) == 2, "records are missing")
    member.consumer.commit(asynchronous=False)

    def tool(*arguments):
        return broker.tool("consumer.group.ConsumerGroupCommand", "--group", group, *arguments)

    assert re.search(rf"app +2 +(\d+) +{topic}:0,1 +\1 +{topic}:0,1", tool("--describe", "--members", "--verbose"))
    assert "subscribed" in tool("--delete-offsets", "--topic", topic)
    assert committed(broker, group) == {(topic, 0): 1, (topic, 1): 1}

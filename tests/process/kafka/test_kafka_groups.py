"""Consumer groups through Kafka's clients. The tests that take `broker` also run on Apache Kafka."""

import contextlib
import re

import confluent_kafka as ck
import pytest

import cli
import kafka
from group_clients import PROMPT_GROUPS, PROMPT_MEMBER, Member, await_shares, commit, committed, group_info, poll_until
from harness import poll
from kafka_clients import LIMIT_S, error_of, refusal, result


@pytest.fixture
def listener(make_listener):
    return make_listener(PROMPT_GROUPS)


@pytest.fixture
def group(topic):
    return f"readers of {topic}"


@pytest.fixture
def join(broker, topic, group):
    """Returns a function that adds a member. The topic has four partitions."""
    broker.create(topic, 4)
    with contextlib.ExitStack() as stack:
        yield lambda settings=None: Member(stack.enter_context(broker.consumer(group, PROMPT_MEMBER | (settings or {}))), topic)


def describe(clients, group):
    return result(clients.admin.describe_consumer_groups([group]))


def test_a_new_member_resumes_from_the_committed_offsets(broker, topic, group, join):
    broker.produce(topic, [{"value": b"old", "partition": index} for index in range(4)])
    first = join()
    poll_until([first], lambda: len(first.values) == 4, "the old records are missing")
    first.consumer.commit(asynchronous=False)
    first.consumer.close()
    assert committed(broker, group) == {(topic, index): 1 for index in range(4)}
    broker.produce(topic, [{"value": b"new", "partition": index} for index in range(4)])
    second = join()
    poll_until([second], lambda: len(second.values) >= 4, "the new records are missing")
    assert second.values == [b"new"] * 4


@pytest.mark.parametrize(("strategy", "revoked"), [("range", 4), ("cooperative-sticky", 2)])
def test_members_share_the_partitions(broker, group, join, strategy, revoked):
    first = join({"partition.assignment.strategy": strategy, "client.id": "first"})
    await_shares([first], 4)
    second = join({"partition.assignment.strategy": strategy, "client.id": "second"})
    await_shares([first, second], 2, 2)
    assert sorted(first.partitions() + second.partitions()) == [0, 1, 2, 3]
    assert len(first.revoked) == revoked
    described = describe(broker, group)
    assert (described.state, described.partition_assignor) == (ck.ConsumerGroupState.STABLE, strategy)
    shares = {member.client_id: sorted(p.partition for p in member.assignment.topic_partitions) for member in described.members}
    assert shares == {"first": first.partitions(), "second": second.partitions()}
    second.consumer.close()
    await_shares([first], 4)


def test_a_static_member_restarts_without_a_rebalance(join):
    stays = join({"group.instance.id": "stays"})
    await_shares([stays], 4)
    restarts = join({"group.instance.id": "restarts"})
    await_shares([stays, restarts], 2, 2)
    before = restarts.partitions(), list(stays.revoked)
    restarts.consumer.close()
    restarted = join({"group.instance.id": "restarts"})
    await_shares([stays, restarted], 2, 2)
    assert (restarted.partitions(), stays.revoked) == before


def test_a_second_process_with_an_instance_id_fences_the_first(join):
    old = join({"group.instance.id": "one"})
    await_shares([old], 4)
    new = join({"group.instance.id": "one"})
    await_shares([new], 4)
    assert "fenced" in error_of(lambda: poll_until([old], lambda: False, "the old process goes on")).str()


def test_the_partitions_of_a_silent_member_move(join):
    stays = join()
    await_shares([stays], 4)
    silent = join({"group.instance.id": "silent", "session.timeout.ms": 3000})
    await_shares([stays, silent], 2, 2)
    silent.consumer.close()  # A static member sends no LeaveGroup.
    await_shares([stays], 4)


def test_a_member_with_another_strategy_is_refused(join):
    await_shares([join({"partition.assignment.strategy": "range"})], 4)
    other = join({"partition.assignment.strategy": "roundrobin"})
    assert error_of(lambda: await_shares([other], 4)).name() == "INCONSISTENT_GROUP_PROTOCOL"


def test_only_a_group_without_members_is_changed_from_outside(broker, topic, group, join):
    member = join()
    await_shares([member], 4)
    wanted = [ck.ConsumerGroupTopicPartitions(group, [ck.TopicPartition(topic, 1, 7)])]
    [refused] = result(broker.admin.alter_consumer_group_offsets(wanted)).topic_partitions
    assert refused.error.name() == "UNKNOWN_MEMBER_ID"
    assert refusal(broker.admin.delete_consumer_groups([group])) == "NON_EMPTY_GROUP"

    def is_listed(state):
        return group in [found.group_id for found in broker.admin.list_consumer_groups(states={state}).result(LIMIT_S).valid]

    assert is_listed(ck.ConsumerGroupState.STABLE) and not is_listed(ck.ConsumerGroupState.EMPTY)
    member.consumer.close()
    poll(lambda: is_listed(ck.ConsumerGroupState.EMPTY), "the member has not left", LIMIT_S)
    result(broker.admin.alter_consumer_group_offsets(wanted))
    assert committed(broker, group) == {(topic, 1): 7}
    result(broker.admin.delete_consumer_groups([group]))
    assert committed(broker, group) == {}
    assert refusal(broker.admin.delete_consumer_groups([group])) == "GROUP_ID_NOT_FOUND"


def test_offsets_keep_their_metadata_within_a_limit(broker, topic, group):
    broker.create(topic, 2)
    with broker.consumer(group) as consumer:
        consumer.commit(offsets=[ck.TopicPartition(topic, 0, 5, "né" + "x" * 4000)], asynchronous=False)
        too_large = [ck.TopicPartition(topic, 0, 6, "x" * 4097)]
        assert error_of(lambda: consumer.commit(offsets=too_large, asynchronous=False)).name() == "OFFSET_METADATA_TOO_LARGE"
        stored, missing = consumer.committed([ck.TopicPartition(topic, 0), ck.TopicPartition(topic, 1)], LIMIT_S)
    assert (stored.offset, stored.metadata, missing.offset) == (5, "né" + "x" * 4000, ck.OFFSET_INVALID)


def test_a_recreated_topic_inherits_no_offsets(broker, topic, group):
    broker.create(topic)
    commit(broker, group, topic, {0: 5})
    result(broker.admin.delete_topics([topic]))
    poll(lambda: not committed(broker, group), "the deleted topic keeps its offset", LIMIT_S)
    broker.create(topic)
    assert committed(broker, group) == {}


def test_kafka_python_uses_a_group_with_old_request_versions(broker, topic, group):
    broker.create(topic)
    broker.produce(topic, [b"a", b"b"])
    settings = {"group_id": group, "auto_offset_reset": "earliest", "enable_auto_commit": False, "api_version": (2, 1)}
    with contextlib.closing(kafka.KafkaConsumer(topic, bootstrap_servers=broker.address, **settings)) as consumer:
        # kafka-python 3.0 never completes a rebalance for new metadata if a poll times out during its SyncGroup.
        assert consumer.poll(1000 * LIMIT_S, max_records=1)
        consumer.commit()
    assert committed(broker, group) == {(topic, 0): 1}


def test_the_java_consumer_commits_what_it_has_read(broker, topic, group):
    broker.create(topic)
    broker.produce(topic, [b"a", b"b", b"c"])
    arguments = ["--topic", topic, "--group", group, "--from-beginning", "--max-messages", 2]
    assert broker.tool("consumer.ConsoleConsumer", *arguments).split()[-2:] == ["a", "b"]
    assert committed(broker, group) == {(topic, 0): 2}


@pytest.mark.full
def test_the_group_tool_describes_resets_and_deletes_offsets(broker, topic, group, join):
    def tool(*arguments):
        return broker.tool("consumer.group.ConsumerGroupCommand", "--group", group, *arguments)

    other = f"{topic}-other"
    broker.create(other)
    broker.produce(topic, [{"value": b"a", "partition": 0}] * 3)
    commit(broker, group, other, {0: 0})
    tool("--reset-offsets", "--topic", f"{topic}:0", "--to-offset", 1, "--execute")
    assert re.search(rf"{topic} +0 +1 +3 +2 ", tool("--describe"))
    await_shares([join()], 4)
    assert "subscribed" in tool("--delete-offsets", "--topic", topic)
    tool("--delete-offsets", "--topic", other)
    assert committed(broker, group) == {(topic, 0): 1}


def test_kafka_consumers_and_the_command_line_share_groups(listener, topic, group):
    server, table = listener.server, f"kafka.{topic}"
    listener.create(topic)
    listener.produce(topic, [b"a", b"b", b"c"])
    assert len(cli.scan(server, table, "--group", group, "--limit", 1)) == 1
    with listener.consumer(group, PROMPT_MEMBER | {"client.id": "app"}) as consumer:
        member = Member(consumer, topic)
        poll_until([member], lambda: len(member.values) >= 2, "records are missing")
        assert member.values == [b"b", b"c"]
        info = group_info(server, group)
        [offset], [described] = info["offsets"], info["members"]
        assert (info["state"], info["lag"], offset["member"]) == ("Stable", 2, described["member"])
        assert (described["client"], described["assignment"]) == ("app", f"{topic}:0")
        for command in [
            ("scan", table, "--group", group),
            ("group", "reset", group, "--to", "latest"),
            ("group", "delete", group),
        ]:
            assert "has active members" in cli.failure(server, *command)


def test_a_restart_keeps_members_and_offsets(listener, topic, group):
    listener.create(topic)
    listener.produce(topic, [b"a"])
    with listener.consumer(group, PROMPT_MEMBER) as consumer:
        member = Member(consumer, topic)
        poll_until([member], lambda: member.values, "the record is missing")
        consumer.commit(asynchronous=False)
        before = group_info(listener.server, group)
        listener.server.kill()
        listener.server.start()
        assert group_info(listener.server, group) == before
        listener.produce(topic, [b"b"])
        poll_until([member], lambda: len(member.values) == 2, "the member does not continue")
        consumer.commit(asynchronous=False)
        assert (member.revoked, committed(listener, group)) == ([], {(topic, 0): 2})


@pytest.mark.full
def test_a_thousand_groups_need_less_than_50_mb(listener, topic):
    def resident_bytes():
        with open(f"/proc/{listener.server.process.pid}/status") as status:
            return 1024 * int(re.search(r"RssAnon:\s+(\d+)", status.read())[1])

    listener.create(topic, 12)
    before = resident_bytes()
    for number in range(1000):
        offsets = [ck.TopicPartition(topic, index, 0) for index in range(12)]
        result(listener.admin.alter_consumer_group_offsets([ck.ConsumerGroupTopicPartitions(f"group-{number}", offsets)]))
    assert len(listener.admin.list_consumer_groups().result(LIMIT_S).valid) == 1000
    assert resident_bytes() - before < 50_000_000

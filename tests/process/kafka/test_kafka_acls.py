"""Kafka's ACL requests, and what the rules that they create allow and do not allow."""

import json
import random
import shutil
import subprocess

import pytest
from confluent_kafka import TopicCollection, TopicPartition
from confluent_kafka.admin import AclBindingFilter, NewPartitions, NewTopic

import access
import secured
import wire
from harness import poll
from kafka_acls import CLUSTER, EVERY_RULE, rule
from kafka_broker import FLINK_OPENS, POMS, SMALL_JVM, compiled_command
from kafka_clients import LIMIT_S, alter, delete_records, error_of, refusal, result
from kafka_messages import Requests
from restoring import ON_DEMAND, restore, storage

DENIED, CLUSTER_DENIED = "TOPIC_AUTHORIZATION_FAILED", "CLUSTER_AUTHORIZATION_FAILED"
KINDS = "topic", "group", "transactional_id"
OPERATIONS = ["all", "read", "write", "create", "delete", "alter", "describe", "cluster_action", "describe_configs"]
OPERATIONS += ["alter_configs", "idempotent_write"]


def matching(kind="any", name=None, pattern="any", principal=None, operation="any", permission="any"):
    return AclBindingFilter(kind, name, pattern, principal, None, operation, permission)


def strom_rules(user):
    listed = json.loads(user.strom("acl", "list", "--output", "json"))
    return {(one["principal"], one["operation"], one["resource_type"], one["resource_name"]) for one in listed}


def listing_error(requests):
    """librdkafka returns an empty list instead of this error."""
    with requests:
        return requests.ask("DescribeAcls", 3, ResourceTypeFilter=1, Operation=1, PermissionType=1)["ErrorCode"]


def metadata_error(site, user, topic):
    with site.requests(user) as requests:
        [found] = requests.ask("Metadata", 9, Topics=[{"Name": topic}], AllowAutoTopicCreation=False)["Topics"]
    return found["ErrorCode"]


def test_rules_come_back_as_they_were_written_and_filters_select_them(guarded):
    resources = [(*CLUSTER, "literal")]
    resources += [(kind, "a.b/ü", pattern) for kind in KINDS for pattern in ("literal", "prefixed")]
    everything = [rule("alice", operation, *resource) for operation in OPERATIONS for resource in resources]
    wide, prefix = rule("*", "read", "topic", "*", host="10.0.0.1"), rule("bob", "write", "topic", "a.", "prefixed")
    exact, other = rule("bob", "read", "topic", "a.c"), rule("bob", "read", "topic", "a_c")
    guarded.grant(*everything, wide, prefix, exact, other)
    guarded.grant(exact)
    assert guarded.rules() == sorted([*everything, wide, prefix, exact, other])
    assert guarded.rules(matching("topic", "a.c", "match")) == sorted([wide, prefix, exact])
    assert guarded.rules(matching(name="a.c")) == [exact]
    assert guarded.rules(matching(pattern="prefixed", principal="User:bob")) == [prefix]
    assert guarded.rules(matching(principal="User:*")) == [wide]
    assert guarded.rules(matching(permission="deny")) == []
    assert sorted(result(guarded.root.admin.delete_acls([matching(principal="User:alice")]))) == sorted(everything)
    assert result(guarded.root.admin.delete_acls([matching("topic", "a.", "literal")])) == []
    assert result(guarded.root.admin.delete_acls([matching("topic", "a.x", "match", "User:bob")])) == [prefix]


def test_every_version_of_the_acl_requests(guarded):
    binding = {"ResourceType": 2, "ResourceName": "t", "Principal": "User:bob", "Host": "*", "Operation": 3, "PermissionType": 3}
    anything = {"ResourceTypeFilter": 1, "Operation": 1, "PermissionType": 1}
    invalid = [{"ResourceName": ""}, {"ResourceType": 4}, {"Principal": "bob"}]
    with guarded.requests("admin") as requests:
        for version in requests.versions("CreateAcls"):
            created = requests.ask("CreateAcls", version, Creations=[binding, *(binding | change for change in invalid)])
            assert [one["ErrorCode"] for one in created["Results"]] == [0, 42, 42, 42]
            guarded.grant(rule("bob", "read", "topic", "t"))
            [resource] = requests.ask("DescribeAcls", version, **anything)["Resources"]
            assert binding.items() <= (resource | resource["Acls"][0]).items()
            [deleted] = requests.ask("DeleteAcls", version, Filters=[anything])["FilterResults"]
            assert [(binding | {"ErrorCode": 0}).items() <= one.items() for one in deleted["MatchingAcls"]] == [True]
            guarded.revoke_all()


def test_each_request_needs_kafkas_operation_and_no_other_is_enough(guarded, topic):
    alice = guarded.user("alice")
    calls = [
        ("create", lambda: result(alice.admin.create_topics([NewTopic(topic, 1)]))),
        ("describe_configs", lambda: alice.configs(topic)),
        ("alter_configs", lambda: result(alter(alice, topic, {"retention.ms": "600000"}))),
        ("alter", lambda: result(alice.admin.create_partitions([NewPartitions(topic, 2)]))),
        ("delete", lambda: result(delete_records(alice, topic, -1))),
        ("delete", lambda: result(alice.admin.delete_topics([topic]))),
    ]
    for needed, call in calls:
        enough = {needed, "all", *(["alter_configs"] if needed == "describe_configs" else [])}
        guarded.grant(*(rule("alice", operation, "topic", "*") for operation in OPERATIONS if operation not in enough))
        assert error_of(call).name() == DENIED, needed
        guarded.grant(rule("alice", needed, "topic", topic[:5], "prefixed"))
        call()
        if needed == "create":
            guarded.root.await_partitions(topic, 1)
        guarded.revoke_all()


def test_authorized_operations_follow_random_rules(guarded, topic):
    """The expectation is a model of Kafka's authorizer, which the run on Kafka checks."""
    names = [f"{topic}.a", f"{topic}_b"]
    for name in names:
        guarded.root.create(name)
    alice, chance = guarded.user("alice"), random.Random(107)
    patterns = [(name, "literal") for name in ("*", *names, f"{topic}_a", f"{topic}.b")]
    patterns += [(topic + end, "prefixed") for end in ("", ".", "_", "x")]
    implied = {"all": set(OPERATIONS[1:]) - {"cluster_action", "idempotent_write"}, "alter_configs": {"describe_configs"}}
    implied |= {operation: {"describe"} for operation in ("read", "write", "delete", "alter")}
    for _ in range(15):
        rules = {(chance.choice(OPERATIONS), *chance.choice(patterns)) for _ in range(5)} | {("describe", "*", "literal")}
        guarded.grant(*(rule("alice", operation, "topic", *pattern) for operation, *pattern in rules))
        for name, future in alice.admin.describe_topics(TopicCollection(names), include_authorized_operations=True).items():
            own = {op for op, text, kind in rules if (name.startswith(text) if kind == "prefixed" else text in (name, "*"))}
            expected = own.union(*(implied.get(operation, ()) for operation in own)) & implied["all"]
            assert {found.name.lower() for found in future.result(LIMIT_S).authorized_operations} == expected, (name, rules)
        guarded.revoke_all()


def test_a_rule_on_the_cluster_reaches_no_topic_or_group_but_creates_and_deletes_topics(guarded, topic):
    alice = guarded.user("alice")

    def on_cluster():
        described = alice.admin.describe_cluster(include_authorized_operations=True).result(LIMIT_S)
        return {operation.name.lower() for operation in described.authorized_operations or []}

    assert on_cluster() == set()
    assert listing_error(guarded.requests("alice")) == 31
    guarded.grant(rule("alice", "describe", *CLUSTER))
    assert on_cluster() == {"describe"}
    assert alice.admin.describe_acls(EVERY_RULE).result(LIMIT_S) == guarded.rules()
    assert error_of(lambda: alice.configs("0", "broker")).name() == CLUSTER_DENIED
    assert refusal(alice.admin.create_acls([rule("alice", "read", "topic", "*")])) == CLUSTER_DENIED
    assert refusal(alice.admin.delete_acls([EVERY_RULE])) == CLUSTER_DENIED
    guarded.grant(rule("alice", "all", *CLUSTER))
    assert on_cluster() == set(OPERATIONS) - {"all", "read", "write", "delete"}
    result(alice.admin.create_topics([NewTopic(topic, 1)]))
    result(alice.admin.create_acls([rule("bob", "read", "topic", "*")]))
    assert not alice.admin.list_topics(timeout=LIMIT_S).topics
    assert error_of(lambda: alice.configs(topic)).name() == DENIED
    assert refusal(alice.admin.delete_consumer_groups(["any"])) == "GROUP_AUTHORIZATION_FAILED"
    result(alice.admin.delete_topics([topic]))
    assert refusal(alice.admin.delete_topics([topic])) == "UNKNOWN_TOPIC_OR_PART"


def test_three_prefix_rules_allow_a_transaction_with_offsets(guarded, topic):
    guarded.grant(*(rule("alice", "all", kind, f"{topic}.", "prefixed") for kind in KINDS))
    alice, name = guarded.user("alice"), f"{topic}.x"
    alice.create(name)
    assert refusal(alice.admin.create_topics([NewTopic(f"{topic}_y", 1)])) == DENIED
    assert error_of(lambda: alice.producer({"transactional.id": topic}).init_transactions(LIMIT_S)).name() == (
        "TRANSACTIONAL_ID_AUTHORIZATION_FAILED")
    producer = alice.producer({"transactional.id": name})
    producer.init_transactions(LIMIT_S)
    with alice.consumer(name) as consumer:
        producer.begin_transaction()
        producer.produce(name, b"v")
        producer.send_offsets_to_transaction([TopicPartition(name, 0, 1)], consumer.consumer_group_metadata(), LIMIT_S)
        producer.commit_transaction(LIMIT_S)
        assert consumer.committed([TopicPartition(name, 0)], LIMIT_S)[0].offset == 1
    assert [message.value() for message in alice.consume(name, settings={"group.id": name})] == [b"v"]
    assert [group.group_id for group in alice.admin.list_consumer_groups().result(LIMIT_S).valid] == [name]


def test_a_deny_rule_is_refused_with_the_rules_that_it_would_narrow(guarded_strom):
    denial, narrowed = rule("bob", "read", "topic", "secret", permission="deny"), rule("*", "all", "topic", "s", "prefixed")
    apart = rule("bob", "read", "topic", "public")
    futures = guarded_strom.root.admin.create_acls([narrowed, denial, apart])
    for refused in (denial, narrowed):
        error = error_of(lambda refused=refused: futures[refused].result(LIMIT_S))
        assert (error.name(), "DENY" in error.str()) == ("INVALID_REQUEST", True)
    futures[apart].result(LIMIT_S)
    assert guarded_strom.rules() == [apart]


def test_kafkas_rules_reach_no_table(guarded_strom, topic):
    site = guarded_strom
    admin, alice = secured.User(site.server, "admin"), secured.User(site.server, "alice")
    admin.strom("database", "create", "kafka")
    for table in ("fluss.secret", "kafka.plain"):
        admin.fill(table, [{"k": 1, "v": "x"}])
    site.root.create(topic)
    clients = site.user("alice")
    names = ["fluss.secret", "kafka.plain", "plain", "__strom.consumer_groups"]
    assert [metadata_error(site, "alice", name) for name in ("fluss.secret", "fluss.none")] == [29, 29]
    hidden, missing = (error_of(lambda name=name: clients.configs(name)).str() for name in ("fluss.secret", "fluss.none"))
    assert hidden.replace("secret", "none") == missing
    site.grant(rule("alice", "all", *CLUSTER), *(rule("alice", "all", "topic", name) for name in ("*", *names)))
    site.grant(rule("alice", "all", "topic", "fluss.", "prefixed"))
    assert [metadata_error(site, "alice", name) for name in (topic, "fluss.none", *names)] == [0, 3, 3, 3, 17, 3]
    for name in names:
        assert refusal(clients.admin.delete_topics([name])) in ("UNKNOWN_TOPIC_OR_PART", "TOPIC_EXCEPTION")
    for table in ("fluss.secret", "kafka.plain", f"kafka.{topic}"):
        assert "not authorized" in alice.failure("scan", table)
    assert "not authorized" in alice.failure("acl", "grant", "--principal", "alice", "--operation", "read", "--table", "secret")
    assert "not authorized" in alice.failure("user", "list")
    admin.grant("bob", "read", "--database", "kafka")
    assert [metadata_error(site, "bob", name) for name in ("fluss.secret", "fluss.none")] == [3, 3]
    admin.grant("bob", "read", "--table", "fluss.secret")
    assert metadata_error(site, "bob", "fluss.secret") == 0


def test_rules_on_tables_are_shown_and_only_those_on_topics_can_be_deleted(guarded_strom):
    site, admin = guarded_strom, secured.User(guarded_strom.server, "admin")
    site.root.create("a.b")
    admin.grant("alice", "read", "--table", "kafka.a_b")
    admin.grant("alice", "read", "--table", "fluss.orders")
    admin.grant("*", "drop", "--group", "g")
    admin.grant("bob", "write", "--database", "kafka")
    admin.grant("carol", "alter", "--cluster")
    own = [rule("alice", "read", "topic", "a.b"), rule("*", "delete", "group", "g")]
    broad = [rule("bob", "write", "topic", "*"), rule("carol", "alter", "topic", "*"), rule("carol", "alter_configs", *CLUSTER)]
    assert site.rules() == sorted(own + broad)
    carol = site.user("carol")
    assert refusal(carol.admin.create_acls([rule("carol", "read", "topic", "*")])) == CLUSTER_DENIED
    with site.requests("admin") as requests:
        anything = {"ResourceTypeFilter": 1, "PatternTypeFilter": 1, "Operation": 1, "PermissionType": 1}
        [deleted] = requests.ask("DeleteAcls", 3, Filters=[anything])["FilterResults"]
    matches = deleted["MatchingAcls"]
    outcomes = {(one["Principal"], one["ErrorCode"], "strom acl revoke" in (one["ErrorMessage"] or "")) for one in matches}
    assert outcomes == {("User:alice", 0, False), ("User:*", 0, False), ("User:bob", 44, True), ("User:carol", 44, True)}
    assert site.rules() == sorted(broad)
    assert ("User:alice", "READ", "TABLE", "fluss.orders") in strom_rules(admin)
    admin.revoke("bob", "write", "--database", "kafka")
    assert site.rules() == sorted(broad[1:])


def test_the_command_line_and_the_http_api_manage_kafkas_rules(make_guarded, tmp_path):
    site = make_guarded({"strom.http.writes": "true"})
    admin, api = secured.User(site.server, "admin"), secured.UserApi(site.server, "admin")
    admin.grant("alice", "describe_configs", "--topic", "a.b")
    admin.grant("alice", "read", "--topic-prefix", "a.")
    admin.grant("alice", "drop", "--group-prefix", "a.")
    admin.grant("alice", "alter", "--kafka-cluster")
    body = {"principal": "alice", "operations": ["WRITE"], "resource_type": "TRANSACTIONAL_ID_PREFIX", "resource_name": "a."}
    assert api.request("POST", "/api/v1/acls", json.dumps(body), {"Content-Type": "application/json"})[0] == 200
    expected = [rule("alice", "describe_configs", "topic", "a.b"), rule("alice", "alter", *CLUSTER)]
    prefixed = {"topic": "read", "group": "delete", "transactional_id": "write"}
    assert site.rules() == sorted(expected + [rule("alice", op, kind, "a.", "prefixed") for kind, op in prefixed.items()])
    types = {"TOPIC", "TOPIC_PREFIX", "GROUP_PREFIX", "KAFKA_CLUSTER", "TRANSACTIONAL_ID_PREFIX"}
    assert {one["resource_type"] for one in api.get("acls")["acls"]} == types == {one[2] for one in strom_rules(admin)}
    grant = ["acl", "grant", "--principal", "bob", "--operation"]
    assert "has no wildcard" in admin.failure(*grant, "read", "--topic-prefix", "a*")
    assert "resource name" in admin.failure(*grant, "read", "--group-prefix", "")
    assert "operation of Kafka" in admin.failure(*grant, "alter_configs", "--table", "kafka.t")
    secured.User(site.server, "alice").revoke("alice", "read", "--topic-prefix", "a.")
    alice = site.user("alice")
    result(alice.admin.create_acls([rule("bob", "read", "topic", "t")]))
    result(alice.admin.delete_acls([matching(principal="User:bob")]))
    site.server.stop()
    events = map(json.loads, (tmp_path / "audit.log").read_text().splitlines())
    assert [(one["event"], one["principal"]) for one in events if one.get("resource") == "TOPIC:t"] == [
        ("acl created", "User:alice"), ("acl dropped", "User:alice")]


def test_older_clients_do_not_see_the_rules_and_a_backup_keeps_them(make_guarded, tmp_path):
    site = make_guarded(storage(tmp_path) | ON_DEMAND)
    admin = secured.User(site.server, "admin")
    admin.fill("t", [{"k": 1, "v": "x"}])
    rules = [rule("alice", "read", "topic", "a.", "prefixed"), rule("alice", "alter_configs", "group", "g")]
    site.grant(*rules)
    with admin.client() as fluss:
        every_type = wire.blob(1, wire.number(2, 1) + wire.number(6, 1) + wire.number(7, 1) + wire.number(1000, 1))
        assert [fluss.call(access.LIST_ACLS, asked) for asked in (access.EVERY_ACL, every_type)] == [{}, {}]
        access.revoke(fluss, access.EVERY_ACL, every_type)
    admin.strom("backup", "now")
    site.server.kill()
    shutil.rmtree(site.server.directory / "data")
    restore(site.server)
    secured.start(site.server)
    site.root.reconnect()
    assert site.rules() == sorted(rules)


def test_without_an_authorizer_the_requests_say_so(broker):
    assert listing_error(Requests(broker.address)) == 54
    assert refusal(broker.admin.create_acls([rule("alice", "read", "topic", "t")])) == "SECURITY_DISABLED"
    assert refusal(broker.admin.delete_acls([EVERY_RULE])) == "SECURITY_DISABLED"


@pytest.mark.full
def test_kafkas_tool_adds_lists_and_removes_rules(guarded, topic, tmp_path):
    def tool(*arguments):
        return guarded.root.tool("AclCommand", "--command-config", guarded.java_login("admin", tmp_path), *arguments)

    producer = ["--allow-principal", "User:alice", "--producer", "--topic", topic[:5], "--resource-pattern-type", "prefixed"]
    tool("--add", *producer)
    listed = tool("--list", "--topic", topic, "--resource-pattern-type", "match")
    assert all(f"operation={operation}," in listed for operation in ("WRITE", "CREATE", "DESCRIBE"))
    assert guarded.user("alice").produce(topic, [b"v"], {"enable.idempotence": True}) == [0]
    tool("--remove", "--force", *producer)
    assert guarded.rules() == []


@pytest.mark.full
@pytest.mark.timeout(600)
def test_a_streams_application_runs_under_three_prefix_rules(guarded, topic, tmp_path):
    source, target = f"{topic}.words", f"{topic}.counts"
    for name in (source, target):
        guarded.root.create(name)
    guarded.root.produce(source, [b"a", b"b", b"a"])
    guarded.grant(*(rule("alice", "all", kind, target, "prefixed") for kind in KINDS))
    guarded.grant(rule("alice", "read", "topic", source))
    arguments = [guarded.kafka_address, source, target, tmp_path, guarded.java_login("alice", tmp_path)]
    jvm = [*SMALL_JVM, *FLINK_OPENS, f"-Djava.io.tmpdir={tmp_path}"]
    application = subprocess.Popen(compiled_command(POMS / "StreamsCount.java", *arguments, jvm=jvm, pom="streams"))
    try:
        poll(lambda: application.poll() is not None or len(guarded.root.values(target)) >= 3, "no counts", 5 * LIMIT_S, 1)
        assert [(one.key(), one.value()) for one in guarded.root.consume(target)] == [(b"a", b"1"), (b"b", b"1"), (b"a", b"2")]
    finally:
        application.kill()
        application.wait()

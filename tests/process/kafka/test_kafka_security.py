"""Logins, TLS, ACLs, quotas and the audit log on a Kafka listener, with the users of the Fluss listener."""

import json

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import NewPartitions, NewTopic

import access
import kafka
import secured
from certificates import Authority
from harness import poll
from kafka_clients import LIMIT_S, Clients, alter, delete_records, error_of, refusal, result
from kafka_fixtures import log_in, with_kafka_listener
from status_api import Metrics

DENIED = "TOPIC_AUTHORIZATION_FAILED"


@pytest.fixture
def start(make_server, tmp_path):
    def start_with(options=None):
        protocols = {"security.protocol.map": "FLUSS:SASL,KAFKA:SASL", "strom.audit.file": tmp_path / "audit.log"}
        return secured.start(with_kafka_listener(make_server(secured.SECURED | protocols | (options or {}))))

    return start_with


def connection_error(clients):
    """Returns the name and the text of the first error that a producer gets from its connection."""
    errors = []
    producer = clients.producer({"error_cb": errors.append, "log_level": 0})
    producer.produce("any", b"")
    poll(lambda: producer.poll(0.05) >= 0 and errors, "the connection does not fail", LIMIT_S)
    producer.purge()
    return errors[0].name(), errors[0].str()


def audited(server, tmp_path, event):
    server.stop()
    text = (tmp_path / "audit.log").read_text()
    assert secured.CANARY not in text + server.text()
    return [found for found in map(json.loads, text.splitlines()) if found["event"] == event]


@pytest.mark.parametrize("mechanism", ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"])
def test_only_the_right_password_logs_in(start, tmp_path, topic, mechanism):
    server = start()
    admin = log_in(server, "admin", mechanism)
    admin.produce(topic, [b"v"])
    assert admin.values(topic) == [b"v"]
    admin.admin.list_topics(timeout=LIMIT_S)
    listed = secured.UserApi(server, "admin").get("clients")["clients"]
    assert {(one["protocol"], one["listener"], one["principal"], one["software"]) for one in listed} == {
        ("kafka", "KAFKA", "User:admin", "confluent-kafka-python")}
    name, text = connection_error(log_in(server, "alice", mechanism, "wrong", {"log_level": 0}))
    assert (name, "authentication failed" in text) == ("_AUTHENTICATION", True)
    assert {event["user"] for event in audited(server, tmp_path, "login failed")} == {"alice"}


def test_a_client_without_a_login_gets_nothing(start, tmp_path):
    server = start({"security.sasl.enabled.mechanisms": "PLAIN"})
    assert "PLAIN" in connection_error(log_in(server, "admin", "SCRAM-SHA-256", settings={"log_level": 0}))[1]
    anonymous = Clients(server.kafka_address, settings={"log_level": 0})
    error_of(lambda: anonymous.admin.list_topics(timeout=1))
    poll(lambda: "Kafka Metadata" in (tmp_path / "audit.log").read_text(), "the request is not audited", LIMIT_S)


@pytest.mark.parametrize("mechanism", ["PLAIN", "SCRAM-SHA-512"])
def test_kafka_python_logs_in_as_a_stored_user(start, topic, mechanism):
    server = start()
    admin = secured.User(server, "admin")
    (server.directory / "password").write_text("a stored password")
    admin.strom("user", "create", "erin", "--new-password-file", server.directory / "password")
    admin.grant("erin", "create,write", "--database", "kafka")
    login = {"sasl_mechanism": mechanism, "sasl_plain_username": "erin", "sasl_plain_password": "a stored password"}
    producer = kafka.KafkaProducer(bootstrap_servers=server.kafka_address, security_protocol="SASL_PLAINTEXT", **login)
    try:
        assert producer.send(topic, b"v").get(LIMIT_S).offset == 0
    finally:
        producer.close()


def test_tls_with_a_password(start, tmp_path, topic):
    authority = Authority(tmp_path)
    server = start(authority.server_options(listeners="KAFKA"))
    admin = log_in(server, "admin", settings={"security.protocol": "SASL_SSL", "ssl.ca.location": str(authority.path)})
    values = [bytes([number]) * 100_000 for number in range(5)]  # Without TLS, these would be sent from the file.
    admin.produce(topic, values)
    assert admin.values(topic) == values


def test_a_certificate_is_a_login(start, tmp_path, topic):
    authority = Authority(tmp_path)
    server = start(authority.server_options(listeners="KAFKA") | {"security.protocol.map": "FLUSS:SASL,KAFKA:mTLS"})

    def connect(name):
        identity = authority.issue(name)
        files = {"ssl.certificate.location": identity.certificate, "ssl.key.location": identity.key}
        files["ssl.ca.location"] = authority.path
        return Clients(server.kafka_address, server, {"security.protocol": "SSL"} | {k: str(v) for k, v in files.items()})

    connect("admin").create(topic)
    assert refusal(connect("bob").admin.delete_topics([topic])) == DENIED


def test_each_administrative_request_needs_its_permission(start, topic):
    server = start()
    admin, alice, table = secured.User(server, "admin"), log_in(server, "alice"), ["--table", f"kafka.{topic}"]

    def needs(operation, resource, call, denial=DENIED):
        assert error_of(call).name() == denial
        admin.grant("alice", operation, *resource)
        call()
        admin.revoke("alice", operation, *resource)

    needs("create", ["--database", "kafka"], lambda: result(alice.admin.create_topics([NewTopic(topic, 1)])))
    needs("describe", table, lambda: alice.configs(topic))
    needs("describe", ["--cluster"], lambda: alice.configs("0", "broker"), "CLUSTER_AUTHORIZATION_FAILED")
    admin.grant("alice", "read,write", *table)
    needs("alter", table, lambda: result(alter(alice, topic, {"retention.ms": "60000"})))
    needs("alter", table, lambda: result(alice.admin.create_partitions([NewPartitions(topic, 2)])))
    needs("drop", table, lambda: result(delete_records(alice, topic, -1)))
    needs("drop", table, lambda: result(alice.admin.delete_topics([topic])))


def test_reading_writing_and_committing_need_their_permissions(start, topic):
    server = start()
    log_in(server, "admin").create(topic)
    admin, alice, table = secured.User(server, "admin"), log_in(server, "alice"), ["--table", f"kafka.{topic}"]
    assert not alice.admin.list_topics(timeout=LIMIT_S).topics
    admin.grant("alice", "describe", *table)
    assert alice.send(topic, [b"denied"])[0].name() == DENIED
    admin.grant("alice", "write", *table)
    assert alice.produce(topic, [b"v"], {"enable.idempotence": True}) == [0]
    admin.grant("alice", "read", "--group", "readers/1")
    as_reader = {"group.id": "readers/1"}
    assert error_of(lambda: alice.consume(topic, settings=as_reader)).name() == DENIED
    admin.grant("alice", "read", *table)
    assert len(alice.consume(topic, settings=as_reader)) == 1

    def commit(group):
        with alice.consumer(group) as consumer:
            consumer.commit(offsets=[TopicPartition(topic, 0, 1)], asynchronous=False)

    commit("readers/1")
    # A commit would only time out if the consumer could not find the group's coordinator.
    admin.grant("alice", "describe", "--group", "others")
    assert error_of(lambda: commit("others")).name() == "GROUP_AUTHORIZATION_FAILED"
    with alice.consumer("unlisted") as consumer:
        consumer.subscribe([topic])
        assert consumer.poll(LIMIT_S).error().name() == "GROUP_AUTHORIZATION_FAILED"


def test_rules_on_groups_are_hidden_from_fluss_clients_and_survive_a_restart(start):
    server = start()
    admin = secured.User(server, "admin")
    admin.grant("alice", "read", "--group", "../a b")
    admin.grant("alice", "write", "--transactional-id", "*")
    assert "looks like a prefix" in admin.failure("acl", "grant", "--principal", "bob", "--operation", "read", "--group", "a*")
    with admin.client() as fluss:
        assert fluss.call(access.LIST_ACLS, access.EVERY_ACL) == {}
        access.revoke(fluss, access.EVERY_ACL)
    server.stop()
    secured.start(server)
    rules = json.loads(admin.strom("acl", "list", "--output", "json"))
    assert [(rule["resource_type"], rule["resource_name"]) for rule in rules] == [("GROUP", "../a b"), ("TRANSACTIONAL_ID", "*")]


def test_changes_and_denials_are_audited_for_the_kafka_client(start, tmp_path, topic):
    server = start()
    admin = log_in(server, "admin")
    admin.create(topic)
    result(alter(admin, topic, {"retention.ms": "60000"}))
    assert refusal(log_in(server, "bob").admin.delete_topics([topic])) == DENIED
    result(admin.admin.delete_topics([topic]))
    changes = [(event["principal"], event["request"], event["result"]) for event in audited(server, tmp_path, "admin request")]
    requests = ["CreateTopics", "IncrementalAlterConfigs", "DeleteTopics"]
    assert changes == [("User:admin", f"Kafka {request}", "OK") for request in requests]
    assert '"request":"Kafka DeleteTopics","operation":"DROP"' in (tmp_path / "audit.log").read_text()


def test_a_quota_delays_one_principal_until_it_is_lifted(start, topic):
    """At 1 kB/s the delay would last for minutes, so only lifting the quota can end it."""
    server = start()
    admin, root = secured.User(server, "admin"), log_in(server, "admin")
    root.create(topic)
    admin.grant("alice", "write", "--database", "kafka")
    admin.strom("cluster", "config", "--set", "strom.quota.write-rate=alice:1kb")
    producer = log_in(server, "alice").producer({"batch.num.messages": 1})
    for _ in range(2):
        producer.produce(topic, bytes(500_000))

    def is_throttled():
        metrics = secured.UserApi(server, "admin").request("GET", "/metrics")[2].decode()
        return Metrics(text=metrics).sum("security_throttledRequests") > 0

    poll(is_throttled, "no request is delayed", LIMIT_S)
    root.produce(topic, [bytes(500_000)])
    assert producer.flush(0) > 0
    admin.strom("cluster", "config", "--unset", "strom.quota.write-rate")
    assert producer.flush(LIMIT_S) == 0
    assert root.offsets(topic) == (0, 3)


def test_a_secured_server_warns_of_an_open_kafka_listener(start):
    server = start({"security.protocol.map": "FLUSS:SASL", "authorizer.enabled": "false", "super.users": ""})
    assert "the Kafka listener has no login and gives full access" in server.text()

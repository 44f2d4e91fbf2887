"""Brokers with logins and an authorizer. A test that takes `guarded` runs on Strom and, if it is `full`, on Apache Kafka."""

import pytest
from confluent_kafka.admin import AclBinding, AclBindingFilter

import secured
from harness import poll
from kafka_broker import KafkaBroker, write_properties
from kafka_clients import LIMIT_S, result
from kafka_fixtures import log_in, with_kafka_listener
from kafka_messages import Requests

PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"
EVERY_RULE = AclBindingFilter("any", None, "any", None, None, "any", "any")
CLUSTER = "broker", "kafka-cluster"  # librdkafka's name for the type


def rule(user, operation, kind, name, pattern="literal", host="*", permission="allow"):
    return AclBinding(kind, name, pattern, f"User:{user}", host, operation, permission)


class Guarded:
    """A broker with the users of `secured`. `server` is None for Apache Kafka."""

    def __init__(self, address, server=None):
        self.kafka_address, self.server = address, server
        self.root = self.user("admin")

    def user(self, name, mechanism="PLAIN", password=None):
        return log_in(self, name, mechanism, password, {"log_level": 0})

    def requests(self, name):
        return Requests(self.kafka_address, (name, secured.password(name)))

    def rules(self, matching=EVERY_RULE):
        return sorted(self.root.admin.describe_acls(matching).result(LIMIT_S))

    def grant(self, *rules):
        for future in self.root.admin.create_acls(list(rules)).values():
            future.result(LIMIT_S)
        poll(lambda: set(rules) <= set(self.rules()), "the rules do not appear", LIMIT_S)

    def revoke_all(self):
        result(self.root.admin.delete_acls([EVERY_RULE]))
        poll(lambda: not self.rules(), "the rules remain", LIMIT_S)

    def java_login(self, name, directory):
        """Returns a file with the settings of a Java client."""
        login = f'{PLAIN_MODULE} username="{name}" password="{secured.password(name)}";'
        settings = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": login}
        return write_properties(directory / f"{name}.properties", settings)


@pytest.fixture(scope="session")
def guarded_kafka_process(tmp_path_factory):
    users = " ".join(f'user_{name}="{secured.password(name)}"' for name in secured.USERS)
    scram = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
    settings = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin;User:ANONYMOUS",
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": f"{PLAIN_MODULE} {users};",
        "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": scram,
        "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config": scram,
        "offsets.topic.num.partitions": 1,
        "transaction.state.log.num.partitions": 1,
    }
    with KafkaBroker(tmp_path_factory.mktemp("guarded"), settings) as process:
        address = process.add_listener("SASL_PLAINTEXT")
        process.start()
        yield address


@pytest.fixture
def guarded_kafka(guarded_kafka_process):
    site = Guarded(guarded_kafka_process)
    site.revoke_all()
    return site


@pytest.fixture
def make_guarded(make_server, tmp_path):
    def make(options=None):
        own = {"security.protocol.map": "FLUSS:SASL,KAFKA:SASL", "strom.audit.file": tmp_path / "audit.log"}
        server = secured.start(with_kafka_listener(make_server(secured.SECURED | own | (options or {}))))
        return Guarded(server.kafka_address, server)

    return make


@pytest.fixture
def guarded_strom(make_guarded):
    return make_guarded()


@pytest.fixture(params=[pytest.param("guarded_kafka", marks=pytest.mark.full), "guarded_strom"])
def guarded(request):
    return request.getfixturevalue(request.param)

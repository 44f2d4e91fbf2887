"""The rules and users in fixtures/format-4-access.tar.xz. It describes stored bytes, so its values must not change."""

from confluent_kafka.admin import ScramCredentialInfo, ScramMechanism, UserScramCredentialUpsertion

import secured
from format3 import FIRST_DAY_MS
from format3_sites import OPTIONS
from format4_kafka import KEEP
from kafka_acls import CLUSTER, Guarded, rule
from kafka_clients import result
from kafka_fixtures import with_kafka_listener

TOPICS = ("shop.orders", "audit")
# They have each of Kafka's resource types and operations that the format has a number for, but TWO_PHASE_COMMIT.
RULES = [
    rule("erin", "write", "topic", "shop.", "prefixed"),
    rule("erin", "write", "transactional_id", "job-", "prefixed"),
    rule("erin", "idempotent_write", *CLUSTER),
    rule("frank", "read", "topic", "audit"),
    rule("frank", "read", "group", "größe/", "prefixed"),
    rule("frank", "describe_configs", "topic", "audit"),
    rule("frank", "alter_configs", "topic", "audit", host="192.0.2.1"),
    rule("bob", "cluster_action", *CLUSTER),
    rule("bob", "create", "group", "g"),
    rule("bob", "describe", "transactional_id", "*"),
]
# A Kafka client has set these verifiers: the user, the mechanism, the password and the iterations.
LOGINS = [
    ("erin", "SCRAM-SHA-256", "erin-sécret", 4096),
    ("erin", "SCRAM-SHA-512", "erin-other", 5000),
    ("frank", "SCRAM-SHA-512", "frank-secret", 4096),
]


def start(server):
    server.with_options(OPTIONS | secured.SECURED | {"security.protocol.map": "FLUSS:SASL,KAFKA:SASL"})
    return Guarded(secured.start(with_kafka_listener(server)).kafka_address, server)


def set_password(site, user, mechanism, password, iterations):
    verifier = ScramCredentialInfo(ScramMechanism[mechanism.replace("-", "_")], iterations)
    result(site.root.admin.alter_user_scram_credentials([UserScramCredentialUpsertion(user, verifier, password.encode())]))


def write(site):
    for topic in TOPICS:
        site.root.create(topic, config=KEEP)
        site.root.produce(topic, [{"value": b"old", "timestamp": FIRST_DAY_MS}])
    site.grant(*RULES)
    for login in LOGINS:
        set_password(site, *login)

"""Kafka's rules and users wait for the end of a rolling upgrade, and then reach every server."""

import pytest
from confluent_kafka.admin import ScramCredentialInfo, ScramMechanism, UserScramCredentialUpsertion

import secured
from kafka_acls import Guarded, rule
from kafka_clients import LIMIT_S, result
from kafka_fixtures import with_kafka_listener
from released import format3_binary
from role_cluster import RoleCluster
from stores import Store

OPTIONS = secured.ACCOUNTS | {
    "client.security.protocol": "SASL",
    "client.security.sasl.username": "peer",
    "client.security.sasl.password": secured.password("peer"),
    "security.protocol.map": "FLUSS:SASL",
}


@pytest.mark.full
@pytest.mark.timeout(3600)
def test_new_rules_and_verifiers_are_refused_until_every_server_knows_them(tmp_path):
    (tmp_path / "store").mkdir()
    with Store(tmp_path / "store") as store, RoleCluster(tmp_path / "cluster", store, OPTIONS) as cluster:
        listeners = {"security.protocol.map": "FLUSS:SASL,KAFKA:SASL"}
        new, old = (with_kafka_listener(cluster.tablet(server_id)).with_options(listeners) for server_id in range(2))
        current, old.binary = old.binary, format3_binary()
        cluster.start(cluster.coordinator, new, old)
        admin = secured.User(cluster, "admin")
        admin.grant("alice", "read", "--group", "g")
        prefix = ["acl", "grant", "--principal", "alice", "--operation", "read", "--topic-prefix", "a."]
        assert "upgrade tablet server 1" in admin.failure(*prefix)
        erin = {"Name": "erin", "Mechanism": 1, "Iterations": 4096, "Salt": b"salt", "SaltedPassword": bytes(32)}
        group = {"ResourceType": 3, "ResourceName": "g", "Principal": "User:bob", "Host": "*", "PermissionType": 3}
        with Guarded(new.kafka_address).requests("admin") as requests:
            [user] = requests.ask("AlterUserScramCredentials", 0, Upsertions=[erin])["Results"]
            assert (user["ErrorCode"], "upgrade tablet server 1" in user["ErrorMessage"]) == (35, True)
            created = [requests.ask("CreateAcls", 3, Creations=[group | {"Operation": number}]) for number in (3, 11)]
            assert [one["Results"][0]["ErrorCode"] for one in created] == [0, 35]

        old.stop()
        old.binary = current
        cluster.start(old)
        admin.strom(*prefix)
        site = Guarded(old.kafka_address)
        site.root.create("a.b")
        assert site.rules() == sorted(
            [rule("alice", "read", "topic", "a.", "prefixed"), *(rule(name, "read", "group", "g") for name in ("alice", "bob"))])
        password = UserScramCredentialUpsertion("erin", ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096), b"chosen")
        result(site.root.admin.alter_user_scram_credentials([password]))
        site.grant(rule("erin", "describe", "topic", "*"))
        for server in (new, old):
            with Guarded(server.kafka_address).requests("admin") as requests:
                assert requests.ask("DescribeUserScramCredentials", 0, Users=[{"Name": "erin"}])["Results"][0]["ErrorCode"] == 0
        assert list(site.user("erin", "SCRAM-SHA-512", "chosen").admin.list_topics(timeout=LIMIT_S).topics) == ["a.b"]

"""Every build enforces the Kafka ACLs of format version 4, and accepts the verifiers that Kafka clients have set."""

import secured
from format4 import unpacked
from format4_access import LOGINS, RULES, set_password, start
from kafka_acls import rule
from kafka_clients import LIMIT_S, alter, error_of, refusal, result
from open_transactions import Job
from server import Server


def test_rules_and_verifiers_apply_and_can_be_changed(tmp_path):
    unpacked("access", tmp_path)
    with Server(tmp_path) as server:
        site = start(server)
        assert site.rules() == sorted(RULES)
        clients = [site.user(*login[:3]) for login in LOGINS]
        assert [list(one.admin.list_topics(timeout=LIMIT_S).topics) for one in clients] == [["shop.orders"]] * 2 + [["audit"]]
        erin, _, frank = clients
        described = result(site.root.admin.describe_user_scram_credentials(["erin"]))
        assert sorted(info.iterations for info in described.scram_credential_infos) == [4096, 5000]

        Job(erin, "job-1").begin("shop.orders", b"new").commit()
        assert site.root.values("shop.orders") == [b"old", b"new"]
        assert error_of(lambda: Job(erin, "other")).name() == "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"
        assert erin.send("audit", [b"refused"])[0].name() == "TOPIC_AUTHORIZATION_FAILED"
        assert [one.value() for one in frank.consume("audit", settings={"group.id": "größe/1"})] == [b"old"]
        assert frank.configs("audit")["retention.ms"].value == "-1"
        assert refusal(alter(frank, "audit", {"retention.ms": "1"})) == "TOPIC_AUTHORIZATION_FAILED"

        added = rule("frank", "describe", "topic", "shop.", "prefixed")
        site.grant(added)
        set_password(site, "frank", "SCRAM-SHA-256", "added", 4096)
        server.kill()
        secured.start(server)
        site.root.reconnect()
        assert site.rules() == sorted([*RULES, added])
        for login in (LOGINS[-1][:3], ("frank", "SCRAM-SHA-256", "added")):
            assert sorted(site.user(*login).admin.list_topics(timeout=LIMIT_S).topics) == ["audit", "shop.orders"]

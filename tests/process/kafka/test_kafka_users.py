"""Kafka's requests for SCRAM credentials, over the users of `strom user`."""

import json

import pytest
from confluent_kafka.admin import ScramCredentialInfo, ScramMechanism, UserScramCredentialDeletion, UserScramCredentialUpsertion

import secured
from harness import poll
from kafka_acls import CLUSTER, rule
from kafka_clients import LIMIT_S, refusal, result

SHA_256, SHA_512 = ScramMechanism.SCRAM_SHA_256, ScramMechanism.SCRAM_SHA_512
CLUSTER_DENIED = "CLUSTER_AUTHORIZATION_FAILED"


def upsertion(user, mechanism=SHA_256, iterations=4096, password=None):
    secret = password or secured.password(user)
    return UserScramCredentialUpsertion(user, ScramCredentialInfo(mechanism, iterations), secret.encode())


def change(clients, *changes):
    return clients.admin.alter_user_scram_credentials(list(changes))


def credentials(site, user):
    found = site.root.admin.describe_user_scram_credentials().result(LIMIT_S).get(user)
    return {one.mechanism: one.iterations for one in found.scram_credential_infos} if found else {}


def logs_in(site, user, mechanism, password=None):
    errors = []
    settings = {"error_cb": errors.append, "stats_cb": lambda text: errors.extend(
        [None for one in json.loads(text)["brokers"].values() if one["state"] == "UP" and one["source"] != "internal"])}
    producer = site.user(user, mechanism, password).producer(settings | {"statistics.interval.ms": 20})
    poll(lambda: producer.poll(0.05) >= 0 and errors, "the login has no outcome", LIMIT_S)
    assert errors[0] is None or errors[0].name() == "_AUTHENTICATION", errors
    return errors[0] is None


def test_each_mechanism_is_set_described_and_deleted_by_itself(guarded, topic):
    user = topic

    def apply(one, expected):
        result(change(guarded.root, one))
        poll(lambda: credentials(guarded, user) == expected, "the credentials differ", LIMIT_S)

    apply(upsertion(user, SHA_512, 8192), {SHA_512: 8192})
    assert [logs_in(guarded, user, mechanism) for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512")] == [False, True]
    apply(upsertion(user, password="another"), {SHA_256: 4096, SHA_512: 8192})
    assert [logs_in(guarded, user, mechanism, "another") for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512")] == [True, False]
    apply(UserScramCredentialDeletion(user, SHA_512), {SHA_256: 4096})
    assert not logs_in(guarded, user, "SCRAM-SHA-512")
    assert refusal(change(guarded.root, UserScramCredentialDeletion(user, SHA_512))) == "RESOURCE_NOT_FOUND"
    apply(UserScramCredentialDeletion(user, SHA_256), {})
    assert refusal(guarded.root.admin.describe_user_scram_credentials([user])) == "RESOURCE_NOT_FOUND"


def test_invalid_changes_are_refused_user_by_user(guarded, topic):
    valid = {"Name": topic, "Mechanism": 1, "Iterations": 4096, "Salt": b"salt", "SaltedPassword": bytes(32)}
    changes = [{}, {"Name": "few", "Iterations": 4095}, {"Name": "many", "Iterations": 16385}, {"Name": "twice"}]
    changes.append({"Name": "twice", "Mechanism": 2, "SaltedPassword": bytes(64)})
    deletions = [{"Name": "", "Mechanism": 1}, {"Name": "a", "Mechanism": 9}]
    with guarded.requests("admin") as requests:
        altered = requests.ask("AlterUserScramCredentials", 0, Deletions=deletions, Upsertions=[valid | one for one in changes])
        codes = {one["User"]: one["ErrorCode"] for one in altered["Results"]}
        assert codes == {topic: 0, "few": 93, "many": 93, "twice": 92, "": 93, "a": 33}
        [described] = requests.ask("DescribeUserScramCredentials", 0, Users=[{"Name": topic}] * 2)["Results"]
        assert described["ErrorCode"] == 92


def test_describing_and_altering_need_their_operations_on_the_cluster(guarded, topic):
    alice = guarded.user("alice")
    with guarded.requests("alice") as requests:
        assert requests.ask("DescribeUserScramCredentials", 0, Users=[])["ErrorCode"] == 31
    guarded.grant(rule("alice", "describe", *CLUSTER), rule("alice", "alter_configs", *CLUSTER))
    assert refusal(change(alice, upsertion(topic))) == CLUSTER_DENIED
    guarded.grant(rule("alice", "alter", *CLUSTER))
    result(change(alice, upsertion(topic)))
    poll(lambda: topic in alice.admin.describe_user_scram_credentials().result(LIMIT_S), "the user is not listed", LIMIT_S)


def test_a_kafka_administrator_cannot_take_over_a_user_with_more_rights(make_guarded):
    site = make_guarded({"super.users": "User:admin;User:boss"})
    admin, alice = secured.User(site.server, "admin"), site.user("alice")
    site.grant(rule("alice", "all", *CLUSTER))
    admin.strom("user", "create", "analyst", stdin=secured.password("analyst"))
    for user in ("analyst", "future"):
        admin.grant(user, "read", "--table", "fluss.salaries")
    for user in ("analyst", "future", "boss"):
        assert refusal(change(alice, upsertion(user, password="taken"))) == CLUSTER_DENIED
    assert refusal(change(alice, UserScramCredentialDeletion("analyst", SHA_256))) == CLUSTER_DENIED
    assert refusal(change(site.root, upsertion("bob"))) == "UNACCEPTABLE_CREDENTIAL"
    assert credentials(site, "analyst") == credentials(site, "bob") == {SHA_256: 4096, SHA_512: 4096}
    admin.grant("alice", "read", "--database", "fluss")
    result(change(alice, upsertion("analyst", password="taken")))


def test_a_user_of_kafkas_request_is_a_user_of_strom(guarded_strom, tmp_path):
    site, admin = guarded_strom, secured.User(guarded_strom.server, "admin")
    result(change(site.root, upsertion("erin", SHA_512, 16384)))
    admin.fill("t", [{"k": 1, "v": "x"}])
    admin.grant("erin", "read", "--table", "t")
    site.server.stop()
    secured.start(site.server)
    site.root.reconnect()
    assert secured.User(site.server, "erin").rows("scan", "t") == [{"k": 1, "v": "x"}]
    assert [logs_in(site, "erin", "PLAIN", password) for password in (None, "wrong")] == [True, False]
    result(change(site.root, UserScramCredentialDeletion("erin", SHA_512)))
    assert "erin" not in admin.strom("user", "list")
    site.server.stop()
    events = map(json.loads, (tmp_path / "audit.log").read_text().splitlines())
    assert [(one["event"], one["principal"]) for one in events if one["event"].startswith(("user", "password"))] == [
        ("user created", "User:admin"), ("user dropped", "User:admin")]


@pytest.mark.full
def test_kafkas_tool_sets_a_password(guarded, topic, tmp_path):
    def tool(*arguments):
        login = guarded.java_login("admin", tmp_path)
        return guarded.root.tool("ConfigCommand", "--command-config", login, "--entity-type", "users", *arguments)

    tool("--alter", "--entity-name", topic, "--add-config", "SCRAM-SHA-256=[iterations=8192,password=chosen]")
    assert f"'{topic}' are SCRAM-SHA-256=iterations=8192" in tool("--describe")
    assert logs_in(guarded, topic, "SCRAM-SHA-256", "chosen")

"""How far a rule on topics reaches: to their registry subjects, but to no hidden table."""

import secured
from harness import expect, poll
from kafka_acls import rule
from kafka_clients import LIMIT_S
from registry_api import REGISTRY, Registry, record

FORBIDDEN = 40301


class Member:
    """A member of the consumer protocol, which releases partitions at once."""

    def __init__(self, requests, name, topics):
        self.requests, self.name, self.topics, self.epoch, self.owned = requests, name, topics, 0, []

    def beat(self):
        """Returns the number of its partitions of each topic, or None after an error."""
        fields = {} if self.epoch else {"RebalanceTimeoutMs": 60_000, "SubscribedTopicNames": self.topics}
        fields |= {"GroupId": "g", "MemberId": self.name, "MemberEpoch": self.epoch, "TopicPartitions": self.owned}
        response = self.requests.ask("ConsumerGroupHeartbeat", 1, **fields)
        if response["ErrorCode"]:
            return None
        self.epoch = response["MemberEpoch"]
        if response["Assignment"]:
            self.owned = response["Assignment"]["TopicPartitions"]
        return sorted(len(topic["Partitions"]) for topic in self.owned)


def test_a_member_is_assigned_only_tables_that_it_may_describe(guarded_strom):
    site, admin = guarded_strom, secured.User(guarded_strom.server, "admin")
    site.grant(rule("alice", "describe", "topic", "*"), rule("alice", "read", "group", "g"))
    site.root.create("orders")
    admin.fill("fluss.salaries", [], "--buckets", "6")
    with site.requests("alice") as first, site.requests("admin") as second:
        first.ask("FindCoordinator", 3, Key="g")
        tables = ["fluss.salaries", "fluss.later"]
        alice, reader = Member(first, "alice", ["orders", *tables]), Member(second, "reader", tables)
        poll(alice.beat, "the member cannot join", LIMIT_S)
        assert alice.beat() == [1]
        admin.fill("fluss.later", [], "--buckets", "4")

        def reader_has_both_tables():
            assert alice.beat() == [1]
            return reader.beat() == [4, 6]

        poll(reader_has_both_tables, "partitions are left to a member that cannot see them", LIMIT_S)
        [group] = first.ask("ConsumerGroupDescribe", 1, GroupIds=["g"])["Groups"]
        shown = [topic["TopicName"] for member in group["Members"] for topic in member["Assignment"]["TopicPartitions"]]
        assert shown == ["orders"]
        admin.grant("alice", "read", "--table", "fluss.salaries")
        poll(lambda: reader.beat() and len(alice.beat()) == 2, "the grant has no effect", LIMIT_S)
        admin.revoke("alice", "read", "--table", "fluss.salaries")
        poll(lambda: (alice.beat(), reader.beat()) == ([1], [4, 6]), "the revocation has no effect", LIMIT_S)


def test_rules_on_a_topic_cover_its_subjects_and_no_others(make_guarded):
    site = make_guarded(REGISTRY)
    admin, alice, bob = (Registry(site.server, name) for name in ("admin", "alice", "bob"))
    own = ["eu.orders-key", "eu.orders-shop.Row", "eu.orders-value"]
    others = ["eu_orders-value", "eu.orders-old-value", "eu.orders-old", "eu.orders", "eu.orders-common.proto"]
    [hidden] = {admin.register(subject, record("secret")) for subject in others}
    site.grant(rule("alice", "write", "topic", "eu.orders"), rule("bob", "describe", "topic", "*"))
    [shown] = {alice.register(subject, record("a")) for subject in own}
    assert (alice.get("/subjects"), bob.get("/subjects")) == (own, [])
    site.grant(rule("bob", "read", "topic", "eu.", "prefixed"), rule("bob", "alter", "topic", "*"))
    assert bob.schema(shown) == record("a")
    assert bob.get("/subjects") == sorted([*own, "eu.orders-old-value"])
    assert {
        *(alice.refusal(subject, record("secret")) for subject in others),
        alice.code("GET", f"/schemas/ids/{hidden}"),
        alice.code("DELETE", f"/subjects/{own[0]}"),
        bob.refusal(own[0], record("b")),
        bob.code("PUT", f"/config/{own[0]}", {"compatibility": "NONE"}),
    } == {FORBIDDEN}
    site.grant(rule("bob", "all", "topic", "*"))
    bob.ok("PUT", f"/config/{own[0]}", {"compatibility": "NONE"})
    bob.erase(own[0])
    assert {
        bob.code("PUT", "/config", {"compatibility": "NONE"}),
        bob.code("PUT", f"/mode/{own[1]}?force=true", {"mode": "IMPORT"}),
        bob.code("DELETE", "/subjects/eu.orders"),
    } == {FORBIDDEN}


def test_a_rule_with_a_host_name_draws_a_warning_and_allows_nothing(guarded_strom):
    site, admin = guarded_strom, secured.User(guarded_strom.server, "admin")
    site.root.create("orders")
    site.grant(rule("bob", "read", "topic", "orders", host="::1"), rule("bob", "read", "topic", "orders"))
    assert admin.run("acl", "list").stderr == ""
    site.grant(rule("alice", "read", "topic", "orders", host="localhost"))
    expect(admin.run("acl", "list").stderr, "warning: the rule of User:alice for host 'localhost' matches no client")
    assert site.user("alice").admin.list_topics(timeout=LIMIT_S).topics == {}
    site.server.stop()
    expect(site.server.text(), "ACL matches no client.* host=localhost")

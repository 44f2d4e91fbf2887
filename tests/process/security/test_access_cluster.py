"""Servers that log in to each other, and users and ACLs that reach all of them through the metadata store."""

import contextlib

import pytest

import access
import wire
from access import NOT_AUTHORIZED, Shell, acl, code_of, log_in
from harness import poll
from roles import Role
from stores import DEFAULT_ROOT, STORE_ADDRESS, Store


def can_describe(client):
    return code_of(client.table_id, "fluss.t") is None


@pytest.fixture
def roles(tmp_path):
    """A coordinator and two tablet servers, each with one SASL listener. The first has the attribute `store`."""
    (tmp_path / "store").mkdir()
    with contextlib.ExitStack() as stack:
        store = stack.enter_context(Store(tmp_path / "store"))
        options = {
            **access.accounts(),
            STORE_ADDRESS: store.address,
            "security.protocol.map": "FLUSS:SASL",
            "client.security.sasl.mechanism": "SCRAM-SHA-512",
        }
        servers = [Role(tmp_path / "coordinator", "coordinator", options)]
        servers += [Role(tmp_path / f"tablet-{i}", "tablet", {**options, "tablet-server.id": i}) for i in range(2)]
        for server in servers:
            stack.enter_context(server)
            stack.callback(lambda server=server: print(server.tail()))
            access.start(server)
        servers[0].store = store
        yield servers


def test_users_and_rules_reach_every_server(roles):
    coordinator, *tablets = roles
    admin = Shell(coordinator.port, "root")
    admin.strom("table", "create", "t", "--column", "k INT", "--set", "table.replication.factor=2")
    admin.strom("user", "create", "alice", stdin=access.password("alice"))
    admin.strom("acl", "grant", "--principal", "alice", "--operation", "read,write", "--table", "t")
    assert coordinator.store.exists(f"{DEFAULT_ROOT}/fluss-acls/TABLE/fluss.t")
    with contextlib.ExitStack() as stack:
        for server in roles:
            with log_in(server.port, "root") as root:
                poll(lambda root=root: "alice" in repr(root.call(access.LIST_USERS)), "the user has not arrived")
        clients = [stack.enter_context(log_in(server.port, "alice")) for server in roles]
        poll(lambda: all(map(can_describe, clients)), "the rule has not arrived")
        alice = Shell(tablets[0].port, "alice")
        alice.strom("append", "t", "--format", "json", stdin='{"k": 1}\n')  # needs the follower's fetches
        assert alice.json("scan", "t") == {"k": 1}
        assert [code_of(client.call, wire.GET_CLUSTER_HEALTH) for client in clients] == [NOT_AUTHORIZED] * 3
        assert [client.call(20005)[2] for client in clients] == [[1]] * 3  # forwarded to the coordinator
        root = stack.enter_context(log_in(coordinator.port, "root"))
        assert root.health().in_sync == 2

        # More changes at once than the watched node lists.
        access.grant(root, *(acl("alice", "READ", access.table(f"fluss.t{i}")) for i in range(300)))
        access.revoke(root, access.EVERY_ACL)
        poll(lambda: not any(map(can_describe, clients)), "the revocation has not arrived")
        admin.strom("user", "drop", "alice")
        assert all(map(access.is_closed, clients))
    assert access.MARKER not in "".join(server.text() for server in roles)


@pytest.mark.full
def test_rules_hold_while_the_store_is_away(roles):
    coordinator, tablet, _ = roles
    admin = Shell(coordinator.port, "root")
    admin.strom("user", "create", "alice", stdin=access.password("alice"))
    with log_in(coordinator.port, "root") as root:
        for name in ("t", "hidden"):
            root.create_table(f"fluss.{name}")
        access.grant(root, acl("alice", "READ", access.table("fluss.t")))
    with log_in(tablet.port, "root") as root:
        poll(lambda: 1 in root.call(access.LIST_ACLS, access.EVERY_ACL), "the rule has not arrived")
    coordinator.store.process.kill()
    coordinator.store.process.wait()
    with log_in(tablet.port, "alice") as alice:
        assert alice.whereabouts("fluss.t").leaders
        assert code_of(alice.table_id, "fluss.hidden") == NOT_AUTHORIZED


def test_server_without_a_login_of_its_own_does_not_start(tmp_path):
    options = {"security.protocol.map": "FLUSS:SASL", STORE_ADDRESS: "127.0.0.1:1"}
    with Role(tmp_path / "coordinator", "coordinator", options) as coordinator:
        assert "no principal counts as a server" in coordinator.refusal()


@pytest.mark.full
def test_wrong_passwords_from_a_servers_address_do_not_lock_it_out(roles):
    for server in roles:
        for _ in range(12):
            assert "invalid user name or password" in access.error_of(log_in, server.port, "peer", "guess").message
        assert code_of(log_in, server.port, "peer") is None

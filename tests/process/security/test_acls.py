"""ACLs on open connections, what they hide, who may change them, the audit log, and quotas."""

import json
import select

import pytest

import access
import rows
import wire
from access import CLUSTER, MARKER, NOT_AUTHORIZED, Shell, acl, code_of, database, error_of, grant, log_in, revoke, table
from fetch_session import Session
from harness import poll
from wire import blob, number, text

ROW = wire.indexed_batch([(1, "a")])
COLUMNS = {"k": "INTEGER", "v": "STRING"}
TABLE_NOT_EXIST, UNKNOWN_TABLE = 7, 21


@pytest.fixture
def server(make_server):
    return access.secure(access.with_http(make_server()), "alice", "bob")


@pytest.fixture
def root(server):
    with log_in(server.port, "root") as client:
        yield client


@pytest.fixture
def alice(server):
    with log_in(server.port, "alice") as client:
        yield client


def test_command_line_grants_lists_and_revokes(server, root):
    root.create_database("db")
    admin, alice = Shell(server.port, "root"), Shell(server.port, "alice")
    admin.strom("table", "create", "db.t", "--column", "k INT")
    assert "User:alice is not authorized to DESCRIBE table db.t" in alice.failure("scan", "db.t")
    admin.strom("acl", "grant", "--principal", "alice", "--operation", "write", "--database", "db")
    admin.strom("acl", "grant", "--principal", "*", "--operation", "read,alter", "--table", "*", "--host", "10.1.2.3")
    alice.strom("append", "db.t", "--format", "json", stdin='{"k": 7}\n')
    assert "not authorized to READ table db.t" in alice.failure("scan", "db.t")
    admin.strom("acl", "grant", "--principal", "User:alice", "--operation", "READ", "--table", "db.t", "--host", "127.0.0.1")
    assert alice.json("scan", "db.t") == {"k": 7}

    server.kill()
    access.start(server)
    assert [tuple(rule.values()) for rule in admin.json("acl", "list")] == [
        ("User:alice", "WRITE", "DATABASE", "db", "*"),
        ("*:*", "READ", "TABLE", "*", "10.1.2.3"),
        ("*:*", "ALTER", "TABLE", "*", "10.1.2.3"),
        ("User:alice", "READ", "TABLE", "db.t", "127.0.0.1"),
    ]
    assert len(alice.json("acl", "list")) == len(admin.json("acl", "revoke", "--principal", "alice")) == 2
    assert "not authorized" in alice.failure("scan", "db.t")
    for arguments, message in [
        (["revoke", "--principal", "alice"], "no ACL matches"),
        (["revoke"], "every principal on every resource"),
        (["grant", "--principal", "a", "--operation", "read"], "no resource is named"),
        (["grant", "--principal", "a,b", "--operation", "read", "--cluster"], "takes one name"),
        (["grant", "--principal", "user:a", "--operation", "read", "--cluster"], "use User:a"),
        (["grant", "--principal", "a", "--operation", "create", "--table", "db.t"], "CREATE has no effect"),
        (["grant", "--principal", "a", "--operation", "fly", "--cluster"], "invalid operation 'fly'"),
        (["grant", "--principal", "a", "--operation", "read", "--table", "db.*"], "a rule on a database covers"),
        (["grant", "--principal", "a", "--operation", "read", "--cluster", "--host", "box"], "expected an IP address"),
    ]:
        assert message in admin.failure("acl", *arguments)


def test_the_rust_client_is_denied_per_bucket(root, alice):
    body = wire.produce_body(root.new_table("fluss.t"), ROW)
    assert code_of(alice.call, wire.PRODUCE_LOG, body) == NOT_AUTHORIZED
    with wire.Client(root.socket.getpeername()[1]) as rust:
        rust.call(wire.API_VERSIONS, text(1, "fluss-rust") + text(2, "1.0.0"))
        access.authenticate(rust, "PLAIN", f"\0alice\0{access.password('alice')}")
        response = rust.call(wire.PRODUCE_LOG, body)
    assert code_of(wire.base_offset, response) == NOT_AUTHORIZED


def test_revocation_reaches_writers_and_waiting_fetches(root, alice):
    table_id = root.new_table("fluss.t")
    grant(root, acl("alice", "WRITE", table("fluss.t")), acl("alice", "READ", table("fluss.t")))
    alice.produce(table_id, ROW)
    alice.send(wire.FETCH_LOG, wire.fetch_body(table_id, 1, wait_ms=60_000))
    assert alice.tables("fluss") == ["t"]  # requests start in order, so the fetch is waiting now
    revoke(root, access.EVERY_ACL)
    root.produce(table_id, ROW)
    assert code_of(wire.fetched, wire.answer(alice.receive())) == NOT_AUTHORIZED
    assert code_of(alice.produce, table_id, ROW) == NOT_AUTHORIZED
    assert len(root.read(table_id)) == 2


@pytest.mark.parametrize("waiting", [False, True])
def test_revocation_ends_a_fetch_session(root, alice, waiting):
    table_id = root.new_table("fluss.t")
    grant(root, acl("alice", "READ", table("fluss.t")), acl("alice", "DESCRIBE", database("fluss")))
    session = Session(alice, table_id)
    assert session.open([0]) is not None
    if waiting:
        session.send(wait_ms=60_000)
        assert alice.tables("fluss") == ["t"]  # requests start in order, so the fetch is waiting now
    revoke(root, access.EVERY_ACL)
    root.produce(table_id, ROW)
    if waiting:
        assert session.receive() == {0: ([], None, NOT_AUTHORIZED)}
    assert session.fetch() is None
    assert session.buckets == {}
    assert session.open([0]) is None
    assert session.buckets == {0: ([], None, NOT_AUTHORIZED)}


def test_revocation_and_ownership_of_scanners(server, root, alice):
    stored = rows.Table(root, "fluss.t", COLUMNS, key=["k"])
    stored.put([(key, "x") for key in range(5)])
    grant(root, acl("alice", "READ", table("fluss.t")))
    scan = stored.with_client(alice).open_scan()
    assert scan.next() == [(1, "x")]
    with log_in(server.port, "bob") as bob:
        scan.table = stored.with_client(bob)
        assert code_of(scan.next) == NOT_AUTHORIZED
    scan.table = stored.with_client(alice)
    assert scan.next() == [(2, "x")]
    revoke(root, access.EVERY_ACL)
    assert code_of(scan.next) == NOT_AUTHORIZED


def test_fetch_is_checked_per_table(root, alice):
    ids = [root.new_table(f"fluss.{name}") for name in ("mine", "other")]
    for table_id in ids:
        root.produce(table_id, ROW)
    grant(root, acl("alice", "READ", table("fluss.mine")))
    parts = [wire.one(wire.parse(wire.fetch_body(table_id, 0)), 3) for table_id in (*ids, 999)]
    response = alice.call(wire.FETCH_LOG, number(1, -1) + number(2, 1 << 20) + b"".join(blob(3, part) for part in parts))
    buckets = {wire.one(part, 1): wire.parse(wire.one(part, 2)) for part in map(wire.parse, response[1])}
    found = {table_id: (wire.one(bucket, 3), 8 in bucket) for table_id, bucket in buckets.items()}
    assert found == {ids[0]: (None, True), ids[1]: (NOT_AUTHORIZED, False), 999: (UNKNOWN_TABLE, False)}
    as_follower = wire.fetch_body(ids[0], 0) + number(1, 1)
    assert code_of(alice.call, wire.FETCH_LOG, as_follower) == NOT_AUTHORIZED


def test_the_last_table_id_of_a_request_is_the_one_checked(root, alice):
    mine, other = (rows.Table(root, f"fluss.{name}", COLUMNS, key=["k"]) for name in ("mine", "other"))
    log = root.new_table("fluss.log")
    grant(root, acl("alice", "ALL", table("fluss.mine")), acl("alice", "READ", table("fluss.log")))
    put = mine.put_body({0: mine.batch([(1, "a")])})
    assert code_of(alice.call, wire.PUT_KV, put + number(2, other.id), 2) == NOT_AUTHORIZED
    assert code_of(alice.call, wire.PRODUCE_LOG, wire.produce_body(mine.id, ROW) + number(2, log)) == NOT_AUTHORIZED
    for key in (wire.LOOKUP, wire.PREFIX_LOOKUP):
        assert code_of(mine.found, alice.call(key, mine.lookup_body([(1,)]) + number(1, other.id), 1)) == NOT_AUTHORIZED


def test_inserting_lookup_needs_read_and_write(root, alice):
    stored = rows.Table(root, "fluss.t", COLUMNS, key=["k"])
    for operation in ("READ", "WRITE"):
        revoke(root, access.EVERY_ACL)
        grant(root, acl("alice", operation, table("fluss.t")))
        assert code_of(stored.with_client(alice).lookup, [(1,)], insert=True) == NOT_AUTHORIZED
    assert stored.lookup([(1,)]) == [None]
    grant(root, acl("alice", "READ", table("fluss.t")))
    assert stored.with_client(alice).lookup([(1,)], insert=True) == [(1, None)]


def test_writer_learns_that_its_table_was_dropped(root, alice):
    table_id = root.new_table("fluss.t")
    grant(root, acl("alice", "WRITE", table("fluss.t")))
    root.drop_table("fluss.t")
    poll(lambda: code_of(alice.produce, table_id, ROW) == TABLE_NOT_EXIST, "the writer is not told")


def test_partition_ids_reveal_nothing_of_other_tables(server, root, alice):
    mine = rows.Table(root, "fluss.mine", COLUMNS, key=["k"])
    other = rows.Table(root, "fluss.other", COLUMNS, key=["k", "v"], partition_keys=["v"])
    root.create_partition("fluss.other", "v", "p")
    partition = root.partitions("fluss.other")["p"]
    other.wait(partition=partition)
    grant(root, acl("alice", "READ", table("fluss.mine")))
    by_id = blob(1, wire.path("fluss.mine")) + wire.packed(3, [partition])
    for request in (by_id, blob(2, wire.path("fluss.other") + text(3, "p"))):
        assert 4 in root.call(wire.GET_METADATA, request)
        assert 4 not in alice.call(wire.GET_METADATA, request)
    snapshot = number(1, mine.id) + number(2, partition) + number(3, 0) + number(4, 0)
    assert error_of(alice.call, 1024, snapshot).message.endswith("does not exist")


def test_status_pages_count_only_visible_tables(root, alice):
    for name in "abcde":
        root.create_table(f"fluss.{name}")
    grant(root, *(acl("alice", "DESCRIBE", table(f"fluss.{name}")) for name in "bde"))
    page = alice.call(20005, number(3, 1) + number(4, 1))
    assert ([wire.one(wire.parse(entry), 1) for entry in page[1]], page[2]) == ([wire.path("fluss.d")], [3])


def test_database_owner_manages_only_its_rules(root, alice):
    grant(root, acl("alice", "ALL", database("db")), acl("bob", "READ", table("hidden.t")))
    grant(alice, acl("bob", "READ", table("db.t")))
    for resource in (CLUSTER, table("*"), database("*"), table("db2.t")):
        assert code_of(grant, alice, acl("bob", "WRITE", table("db.t")), acl("alice", "READ", resource)) == NOT_AUTHORIZED
    refused = error_of(revoke, alice, access.EVERY_ACL)
    assert (refused.code, "hidden" in refused.message) == (NOT_AUTHORIZED, False)
    assert [len(client.call(access.LIST_ACLS, access.EVERY_ACL)[1]) for client in (root, alice)] == [3, 2]


def test_cluster_administrator_cannot_become_a_super_user(make_server):
    options = {"super.users": "User:root;User:boss", "strom.internal.principals": "User:peer;User:node"}
    server = access.secure(make_server(), "alice", options=options)
    with log_in(server.port, "root") as root, log_in(server.port, "alice") as alice:
        grant(root, acl("alice", "ALL", CLUSTER))
        access.alter_config(alice, "kv.snapshot.interval", "1 min")
        changes = [("super.users", "User:alice"), ("security.sasl.plain.credentials", "root:mine")]
        for key, value in [*changes, ("strom.defaults", ""), ("strom.s3.read-only-clients", "false")]:
            assert code_of(access.alter_config, alice, key, value) == NOT_AUTHORIZED
    shell = Shell(server.port, "alice")
    shell.strom("user", "create", "carol", "--generate")
    for name in ("boss", "node"):
        assert "only a super user may" in shell.failure("user", "create", name, "--generate")
    Shell(server.port, "root").strom("user", "create", "boss", "--generate")


def test_ten_thousand_rules_survive_a_restart(server, root):
    for first in range(0, 10_000, 5000):
        grant(root, *(acl(f"user{i % 10}", "READ", table(f"fluss.t{i // 10}")) for i in range(first, first + 5000)))
    assert "the limit is 524288" in error_of(grant, root, *(acl(f"user{i}", "READ", CLUSTER) for i in range(6000))).message
    server.kill()
    access.start(server)
    assert access.metric(server, "acls") == 10_000


def test_secrets_stay_out_of_properties_configs_logs_and_metrics(server, root, alice):
    admin = Shell(server.port, "root")
    secrets = [f"client.security.sasl.password={MARKER}", f"uri=jdbc:mysql://me:{MARKER}@host/db"]
    settings = [word for setting in (*secrets, "owner=me") for word in ("--set", setting)]
    admin.strom("database", "create", "db", *settings)
    admin.strom("table", "create", "db.t", "--column", "k INT", *settings)
    access.alter_config(root, "datalake.paimon.uri", f"thrift://me:{MARKER}@host")
    assert code_of(log_in, server.port, "alice", f"wrong-{MARKER}")
    grant(root, acl("alice", "READ", CLUSTER))
    path = blob(1, wire.path("db.t"))
    for request in [(wire.GET_TABLE_INFO, path), (wire.GET_METADATA, path), (1035, text(1, "db"))]:
        assert MARKER in repr(root.call(*request))
        assert (MARKER in repr(alice.call(*request)), "owner" in repr(alice.call(*request))) == (False, True)
    users = root.configs()["security.sasl.plain.credentials"][0].split(",")
    assert users[:2] == ["root:******", "peer:******"] and all(user.endswith(":******") for user in users)
    server_status = root.call(20004, number(2, True))
    assert MARKER not in repr(root.configs()) + repr(server_status) + server.text() + access.metrics_page(server)


@pytest.mark.parametrize("key", ["header.Authorization", "service.api-key", "fs.azure.account.key"])
def test_a_foreign_credential_is_hidden_when_it_is_the_only_secret(server, root, alice, key):
    admin = Shell(server.port, "root")
    admin.strom("database", "create", "db", "--set", f"{key}={MARKER}")
    admin.strom("table", "create", "db.t", "--column", "k INT", "--set", f"{key}={MARKER}")
    grant(root, acl("alice", "READ", CLUSTER))
    path = blob(1, wire.path("db.t"))
    for request in [(wire.GET_TABLE_INFO, path), (wire.GET_METADATA, path), (1035, text(1, "db"))]:
        assert (MARKER in repr(root.call(*request)), MARKER in repr(alice.call(*request))) == (True, False)


def test_audit_file_has_denials_failed_logins_and_changes(make_server, tmp_path):
    file = tmp_path / "audit.log"
    server = access.secure(make_server(), "alice", options={"strom.audit.file": file})
    odd = 'x" result="OK\n\x1b'
    with log_in(server.port, "root") as root, log_in(server.port, "alice") as alice:
        root.create_table("fluss.t")
        assert code_of(root.drop_table, "fluss.none")
        assert code_of(alice.drop_table, "fluss.t")
        assert code_of(log_in, server.port, odd, "x")
        grant(root, acl("alice", "READ", CLUSTER))
        revoke(root, access.EVERY_ACL)
        Shell(server.port, "root").strom("user", "create", "bob", "--generate")
    server.stop()
    events = [json.loads(line) for line in file.read_text().splitlines()]
    assert all(event.pop("time").endswith("Z") and event.pop("address") == "127.0.0.1" for event in events)
    by_root = {"principal": "User:root", "result": "OK"}
    rule = {**by_root, "grantee": "User:alice", "host": "*", "operation": "READ", "resource": "CLUSTER:fluss-cluster"}
    denial = {"principal": "User:alice", "request": "DROP_TABLE", "operation": "DROP", "resource": "TABLE:fluss.t"}
    assert events == [
        {"event": "admin request", **by_root, "request": "CREATE_TABLE", "table": "fluss.t"},
        {"event": "admin request", **by_root, "request": "DROP_TABLE", "table": "fluss.none", "result": "TABLE_NOT_EXIST"},
        {"event": "access denied", **denial},
        {"event": "login failed", "user": odd, "listener": "CLIENT", "reason": "unknown user"},
        {"event": "acl created", **rule},
        {"event": "acl dropped", **rule},
        {"event": "user created", **by_root, "user": "bob"},
    ]


def test_audit_lines_cannot_be_forged_or_silenced(server, root):
    access.alter_config(root, "strom.logging.level", "error")
    assert code_of(log_in, server.port, 'x" reason="\\\nforged', "x")
    assert r'audit login failed user="x\" reason=\"\\\nforged" address="127.0.0.1"' in server.text()


def has_response(client):
    return bool(select.select([client.socket], [], [], 0)[0])


def test_quotas_delay_one_principal_until_they_are_lifted(server, root, alice):
    """At 1 kB/s the delays below would last for minutes, so only lifting the quota can end them."""
    table_id = root.new_table("fluss.t")
    large = wire.indexed_batch([(1, "x" * 200_000)])
    grant(root, acl("*", "WRITE", CLUSTER), acl("*", "READ", CLUSTER))
    assert "invalid rate" in error_of(access.alter_config, root, "strom.quota.write-rate", "alice:1b").message
    access.alter_config(root, "strom.quota.write-rate", "alice:1kb")
    alice.send(wire.PRODUCE_LOG, wire.produce_body(table_id, large))
    poll(lambda: access.metric(server, "throttledRequests") == 1, "the write is not delayed")
    assert root.produce(table_id, large) == 0
    assert not has_response(alice)
    access.alter_config(root, "strom.quota.write-rate", "")
    assert wire.base_offset(wire.answer(alice.receive())) == 1

    access.alter_config(root, "strom.quota.read-rate", "*:1kb,root:unlimited")
    assert alice.fetch(table_id, 0)
    with log_in(server.port, "alice") as second:  # the debt is the principal's, not the connection's
        second.send(wire.FETCH_LOG, wire.fetch_body(table_id, 0))
        poll(lambda: access.metric(server, "throttledRequests") == 2, "the read is not delayed")
        assert len(root.read(table_id)) == 2
        assert not has_response(second)
        server.stop()  # does not wait for the delay


def test_an_undrop_needs_create_and_drop_and_keeps_the_rules(make_server, tmp_path):
    file = tmp_path / "audit.log"
    server = access.secure(make_server(), "alice", "bob", options={"strom.audit.file": file})
    admin, alice, bob = (Shell(server.port, user) for user in ("root", "alice", "bob"))
    admin.strom("database", "create", "db")
    for name in ("db.t", "db.secret"):
        admin.strom("table", "create", name, "--column", "k INT")
    admin.strom("append", "db.t", "--format", "json", stdin='{"k": 1}')
    admin.strom("database", "drop", "db", "--cascade")
    with log_in(server.port, "root") as root:
        grant(root, acl("alice", "DROP", access.table("db.t")), acl("bob", "READ", access.table("db.t")))
        assert [entry["table"] for entry in alice.json("table", "list", "--dropped")] == ["t"]
        for needed in (access.database("db"), CLUSTER):  # The database is created too.
            assert "not authorized" in alice.failure("table", "undrop", "db.t")
            grant(root, acl("alice", "CREATE", needed))
    assert "not authorized" in bob.failure("table", "purge", "db.t")
    with log_in(server.port, "alice") as client:
        on_full_disk = blob(1, wire.path("db.t")) + wire.number(4, 1)
        assert code_of(client.call, 20142, on_full_disk) == access.NOT_AUTHORIZED
    alice.strom("table", "undrop", "db.t", "--accept-loss")
    assert bob.json("scan", "db.t") == {"k": 1}
    alice.strom("table", "drop", "db.t", "--purge")
    admin.strom("table", "purge", "db.secret", "--id", 1)
    server.stop()
    events = [json.loads(line) for line in file.read_text().splitlines()]
    shown = ("request", "table", "accept_loss", "purge", "table_id")
    assert [{key: event[key] for key in shown if key in event} for event in events[-3:]] == [
        {"request": "STROM_UNDROP_TABLE", "table": "db.t", "accept_loss": "true"},
        {"request": "DROP_TABLE", "table": "db.t", "purge": "true"},
        {"request": "STROM_PURGE_TABLE", "table": "db.secret", "table_id": "1"},
    ]

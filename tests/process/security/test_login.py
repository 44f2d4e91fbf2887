"""SASL logins, the limits on connections that have not logged in, users, and security options."""

import contextlib
import pathlib
import stat
import struct
import subprocess

import pytest

import access
import cli
import wire
from access import MARKER, NOT_AUTHENTICATED, Shell, code_of, error_of, log_in, password
from certificates import Authority
from harness import poll
from ports import free_port
from server import BINARY

MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]
MODULE = "org.apache.fluss.security.auth.sasl.plain.PlainLoginModule"
SASL = {"security.protocol.map": "FLUSS:SASL"}


def salt_of(port, user):
    with wire.Client(port) as client:
        return access.authenticate(client, "SCRAM-SHA-256", f"n,,n={user},r=1").split(",", 1)[1]


def test_only_the_right_password_logs_in(make_server):
    server = access.secure(make_server(), "alice")
    for mechanism in MECHANISMS:
        with log_in(server.port, "root", mechanism=mechanism) as client:
            assert client.databases() == ["fluss"]
            assert "already authenticated as User:root" in error_of(access.authenticate, client, "PLAIN", "\0a\0b").message
        wrong, unknown = (error_of(log_in, server.port, user, password("root"), mechanism) for user in ("alice", "nobody"))
        assert (wrong.code, wrong.message) == (unknown.code, unknown.message)
        assert wrong.code == NOT_AUTHENTICATED
    assert salt_of(server.port, "nobody") == salt_of(server.port, "nobody") != salt_of(server.port, "nobody2")
    assert len(salt_of(server.port, "nobody")) == len(salt_of(server.port, "alice"))


def test_malformed_handshakes_close_the_connection(make_server):
    server = access.secure(make_server(), "alice", options={"security.sasl.enabled.mechanisms": "plain,SCRAM-SHA-256"})
    for mechanism, token, reason in [
        ("PLAIN", f"alice\0{password('alice')}", "three fields"),
        ("PLAIN", "\0alice\0", "empty"),
        ("PLAIN", f"root\0alice\0{password('alice')}", "authorization identity"),
        ("SCRAM-SHA-256", "n,a=root,n=alice,r=1", "authorization identity"),
        ("SCRAM-SHA-256", "p=tls-unique,,n=alice,r=1", "channel binding"),
        ("SCRAM-SHA-256", "n,", "malformed"),
        ("SCRAM-SHA-512", "n,,n=alice,r=1", "valid values: PLAIN, SCRAM-SHA-256"),
        ("PLAINTEXT", "", "does not accept"),
    ]:
        with wire.Client(server.port) as client:
            assert reason in error_of(access.authenticate, client, mechanism, token).message
            client.send(wire.LIST_DATABASES)
            client.socket.shutdown(1)
            assert access.is_closed(client)
    with wire.Client(server.port) as client:
        client.socket.sendall(struct.pack(">i", 8193))
        assert "at most 8192 bytes" in error_of(wire.answer, client.receive()).message
    assert MARKER not in server.text()


def test_requests_sent_with_the_login_wait_for_it(make_server):
    server = access.secure(make_server())
    with wire.Client(server.port) as client:
        login = wire.frame(access.AUTHENTICATE, 2, wire.text(1, "PLAIN") + wire.text(2, f"\0root\0{password('root')}"))
        client.socket.sendall(wire.frame(wire.LIST_DATABASES, 1) + login + wire.frame(wire.LIST_DATABASES, 3))
        assert "client.security.protocol" in error_of(wire.answer, client.receive()).message
        assert [wire.answer(client.receive()) for _ in range(2)] == [{}, {1: [b"fluss"]}]


def test_silent_connections_time_out(make_server):
    server = access.secure(make_server(), options={"strom.security.login.timeout": "200ms"})
    with wire.Client(server.port) as silent, wire.Client(server.port) as partial:
        partial.socket.sendall(wire.frame(wire.API_VERSIONS, 1, bytes(100))[:50])
        assert access.is_closed(silent)
        assert access.is_closed(partial)


def test_idle_connections_do_not_keep_others_out(make_server):
    options = {"strom.security.login.max-pending": "4", "strom.security.login.timeout": "1h", "strom.shards": "1"}
    server = access.secure(access.with_http(make_server()), options=options)
    with contextlib.ExitStack() as stack:
        member = stack.enter_context(log_in(server.port, "root"))
        idle = [stack.enter_context(wire.Client(server.port)) for _ in range(20)]
        assert all(access.is_closed(client) for client in idle[:16])
        assert stack.enter_context(log_in(server.port, "root")).databases() == member.databases()
        poll(lambda: access.metric(server, "pendingLogins") == 3, "the gauge is wrong")
        assert access.metric(server, "droppedLogins") == 17


def test_failed_logins_lock_out_the_user(make_server):
    options = {"strom.security.login.max-failures": "2", "strom.security.login.failure-window": "1h"}
    server = access.secure(access.with_http(make_server()), "alice", options=options)
    for _ in range(2):
        assert "invalid user name or password" in error_of(log_in, server.port, "alice", "guess").message
    locked = error_of(log_in, server.port, "alice")
    assert (locked.code, "too many failed logins for user 'alice' from 127.0.0.1" in locked.message) == (NOT_AUTHENTICATED, True)
    assert (access.metric(server, "failedLogins"), access.metric(server, "lockedOutLogins")) == (3, 1)
    assert "Check " not in Shell(server.port, "alice").failure("database", "list", "--timeout", "1s")
    assert code_of(log_in, server.port, "root") is None


def test_guesses_from_a_servers_address_do_not_lock_out_servers(make_server):
    options = {"strom.security.login.max-failures": "2", "strom.security.login.failure-window": "1h"}
    server = access.secure(make_server(), options=options)
    for port in (server.port, server.internal_port):
        assert code_of(log_in, port, "peer") is None
        for _ in range(2):
            assert "invalid user name or password" in error_of(log_in, port, "peer", "guess").message
    assert "too many failed logins" in error_of(log_in, server.port, "peer").message
    assert code_of(log_in, server.internal_port, "peer") is None


def test_the_servers_user_is_locked_out_where_no_server_is_known(make_server):
    options = {"strom.security.login.max-failures": "2", "strom.security.login.failure-window": "1h"}
    server = access.secure(make_server(), options=options)
    for _ in range(2):
        assert "invalid user name or password" in error_of(log_in, server.internal_port, "peer", "guess").message
    assert "too many failed logins" in error_of(log_in, server.internal_port, "peer").message


def test_first_user_and_changes_without_restart(make_server, tmp_path):
    file = tmp_path / "admin.password"
    server = access.start(make_server({**SASL, "authorizer.enabled": "true", "strom.security.admin.password-file": file}))
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    admin = Shell(server.port, "admin", file.read_text().strip())
    admin.strom("user", "create", "alice", stdin=password("alice") + "\n")
    generated = admin.strom("user", "create", "bob", "--generate").strip()
    assert [code_of(log_in, server.port, "alice", mechanism=one) for one in MECHANISMS] == [None] * 3
    assert "already exists" in admin.failure("user", "create", "alice", stdin="other\n")
    assert "strom.security.admin.password-file and restart" in admin.failure("user", "passwd", "admin", stdin="other\n")
    assert "invalid user name" in admin.failure("user", "create", "../x", stdin="other\n")
    assert "has no password" in admin.failure("user", "create", "carol")
    assert "invalid password" in admin.failure("user", "create", "carol", stdin="x" * 2000)

    alice = Shell(server.port, "alice")
    assert "not authorized" in alice.failure("user", "passwd", "bob", stdin="mine\n")
    with log_in(server.port, "alice") as before, log_in(server.port, "bob", generated) as bob:
        (tmp_path / "new").write_text("pass word\n")
        alice.strom("user", "passwd", "alice", "--new-password-file", tmp_path / "new")
        assert code_of(log_in, server.port, "alice") == NOT_AUTHENTICATED
        admin.strom("user", "drop", "bob")
        assert access.is_closed(bob)
        assert before.databases() == []
    assert code_of(log_in, server.port, "bob", generated) == NOT_AUTHENTICATED
    assert "does not exist" in admin.failure("user", "drop", "bob")

    server.kill()
    access.start(server)
    assert code_of(log_in, server.port, "alice", "pass word") is None
    users = [(user["name"], user["source"], user["super_user"]) for user in admin.json("user", "list")]
    assert users == [("admin", "configuration", True), ("alice", "stored", False)]
    stored = b"".join(path.read_bytes() for path in server.directory.rglob("*") if path.is_file())
    assert not [secret for secret in (MARKER, "pass word", generated, file.read_text().strip()) if secret.encode() in stored]


def test_users_can_be_created_before_logins_are_required(server):
    cli.strom(server, "user", "create", "alice", stdin=password("alice"))
    server.stop()
    access.start(server.with_options(SASL))
    with log_in(server.port, "alice") as client:
        assert client.databases() == ["fluss"]


def test_fluss_configuration_with_jaas_and_dynamic_credentials(make_server):
    server = make_server()
    internal = free_port()
    options = {
        "bind.listeners": f"CLIENT://localhost:{server.port},INTERNAL://localhost:{internal}",
        "internal.listener.name": "INTERNAL",
        "security.protocol.map": "CLIENT:sasl, INTERNAL:sasl",
        "security.sasl.enabled.mechanisms": "plain",
        "security.sasl.plain.jaas.config": f'{MODULE} required user_root="{password("root")}";',
        "security.sasl.listener.name.internal.plain.jaas.config": f'{MODULE} required user_peer="{password("peer")}";',
        "client.security.protocol": "sasl",
        "client.security.sasl.jaas.config": f'{MODULE} required username="peer" password="{password("peer")}";',
        "authorizer.enabled": "true",
        "super.users": "user:ROOT",
        "security.acl.principal.ignore-case": "true",
    }
    access.start(server.with_options(options))
    assert code_of(log_in, server.port, "peer") == code_of(log_in, internal, "root") == NOT_AUTHENTICATED
    with log_in(server.port, "root") as root, log_in(internal, "peer") as peer:
        assert root.databases() == peer.databases() == ["fluss"]
        key, append, subtract = "security.sasl.plain.credentials", 2, 3
        access.alter_config(root, key, f"bob:{password('bob')}", append)
        for change in [(f"bob:{MARKER}", append), (MARKER, append), (f"a b:{MARKER}", 0)]:
            assert MARKER not in error_of(access.alter_config, root, key, *change).message
        with log_in(server.port, "bob") as bob:
            access.alter_config(root, key, f"bob:{password('bob')}", subtract)
            assert access.is_closed(bob)
    assert MARKER not in server.text()


def test_list_options_keep_their_order(make_server, tmp_path):
    server = access.secure(make_server())
    users, directories, append, subtract = "security.sasl.plain.credentials", "remote.data.dirs", 2, 3
    with log_in(server.port, "root") as root:
        before = root.configs()[users][0]
        access.alter_config(root, users, "zed:first,max:second,amy:third", append)
        access.alter_config(root, users, "max", subtract)
        assert root.configs()[users][0] == f"{before},zed:******,amy:******"
        for name in ("b", "a", "b"):
            access.alter_config(root, directories, str(tmp_path / name), append)
        assert root.configs()[directories][0] == f"{tmp_path}/b,{tmp_path}/a"


def test_dynamic_credentials_cannot_lock_out_servers_or_the_last_super_user(make_server):
    server = access.secure(make_server())
    key, subtract = "security.sasl.plain.credentials", 3
    with log_in(server.port, "root") as root:
        for change, message in [
            (["carl:pw"], "login of peer"),
            ([root.configs()[key][0] + ",carl:pw"], "placeholder"),
            ([f"root:{password('root')},peer:other"], "login of peer"),
            (["peer", subtract], "login of peer"),
            (["root", subtract], "last super user"),
        ]:
            assert message in error_of(access.alter_config, root, key, *change).message
        access.alter_config(root, key, access.accounts("carl")[key])
    assert code_of(log_in, server.port, "carl") is None
    Shell(server.port, "root").strom("cluster", "config", "--unset", key)
    assert code_of(log_in, server.port, "carl") == NOT_AUTHENTICATED


def test_files_with_verifiers_are_private(server, tmp_path):
    server.stop()
    data, exported = pathlib.Path(server.options["data.dir"]), tmp_path / "export"
    subprocess.run([BINARY, "metadata", "export", data, exported], check=True, umask=0o022)
    assert [stat.S_IMODE(path.stat().st_mode) for path in (data / "metadata.store", exported)] == [0o700, 0o600]


def test_a_certificate_that_only_the_registry_uses_is_no_risk(make_server, tmp_path):
    https = {"security.ssl.enabled.listeners": "", "strom.http.tls": "true", "strom.http.listen": ""}
    server = make_server(Authority(tmp_path).server_options() | https | {"strom.registry.listen": "localhost:0"}).start()
    server.wait_for(lambda: "schema registry started url=https" in server.text(), "does not serve the registry")
    assert "no listener uses TLS" not in server.text()


def test_risky_options_are_logged(make_server, tmp_path):
    file = tmp_path / "admin.password"
    file.write_text("secret\n")
    file.chmod(0o644)
    unused = Authority(tmp_path).server_options() | {"security.ssl.enabled.listeners": ""}
    server = access.start(make_server({**SASL, **unused, "strom.security.admin.password-file": file}))
    assert "other users can read or change the admin password" in server.text()
    assert "no listener uses TLS" in server.text()
    admin = Shell(server.port, "admin", "secret")
    assert "set authorizer.enabled" in admin.failure("acl", "list")
    server.stop()
    access.start(server.with_options({"authorizer.enabled": "true", "strom.security.admin.password-file": ""}))
    assert "there is no super user" in server.text()


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"authorizer.enabled": "true"}, "no request would be checked"),
        ({"security.protocol.map": "CLEINT:SASL"}, "CLEINT, which is not in bind.listeners"),
        ({"security.protocol.map": "FLUSS:KERBEROS"}, "invalid entry 'FLUSS:KERBEROS'"),
        ({**SASL, "security.sasl.enabled.mechanisms": "GSSAPI"}, "'GSSAPI' is not supported"),
        ({**SASL, "security.sasl.plain.jaas.config": f'x.Krb5LoginModule required a="{MARKER}";'}, "Kerberos"),
        ({**SASL, "security.sasl.plain.jaas.config": f'{MODULE} required user_a="{MARKER};'}, "a closing quote"),
        ({**SASL, "security.sasl.plain.credentials": f"a:b,{MARKER}"}, "entry 2 is invalid"),
        ({**SASL, "authorizer.enabled": "true", "authorizer.type": "ranger"}, "plug-ins are not supported"),
        ({**SASL, "super.users": "User:a,User:b"}, "separated by semicolons"),
        ({"strom.internal.principals": "User:peer"}, "the internal listener has no login"),
        ({"strom.security.admin.password-file": "file"}, "no listener requires a login"),
        ({"strom.quota.write-rate": "fast"}, "invalid rate 'fast'"),
        ({"strom.audit.file": "missing/audit.log"}, "strom.audit.file: failed to write"),
    ],
)
def test_unsafe_options_prevent_startup(make_server, options, message):
    said = make_server(options).refusal()
    assert message in said
    assert MARKER not in said

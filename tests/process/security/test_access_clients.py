"""Unmodified Fluss clients with a right, wrong and missing password, directly and through `strom proxy`."""

import contextlib
import subprocess

import pytest

import access
from access import MARKER, Shell, acl, log_in, password
from certificates import Authority
from java_client import VERSIONS, JavaClient
from local_proxy import Proxy
from server import ROOT

COMPAT = ROOT / "tests/compat"


@pytest.fixture(params=["direct", "proxy"])
def target(make_server, request, tmp_path):
    """Has the `port` for clients. alice may read and write fluss.t; bob has no rights."""
    ca = Authority(tmp_path)
    tls = ca.server_options(listeners="CLIENT") if request.param == "proxy" else {}
    server = access.secure(make_server(tls), "alice", "bob", options={"strom.security.login.max-failures": "0"})
    admin = Shell(server.internal_port, "root")
    admin.strom("table", "create", "t", "--column", "k INT", "--column", "v STRING", "--buckets", "1")
    with log_in(server.internal_port, "root") as root:
        access.grant(root, *(acl("alice", operation, access.table("fluss.t")) for operation in ("READ", "WRITE")))
    with Proxy(tmp_path, server.port, "--tls-ca", ca.path) if tls else contextlib.nullcontext(server) as entry:
        yield entry
    assert MARKER not in server.text()


def check_native_client(command, port):
    def attempt(*login):
        arguments = [*command, f"localhost:{port}", "t", *login]
        done = subprocess.run(arguments, capture_output=True, text=True, timeout=1800, check=False)
        return done.stdout if done.returncode == 0 else done.stderr

    assert attempt("alice", password("alice")) == "wrote and read\n"
    assert "invalid user name or password" in attempt("alice", "wrong")
    assert "requires a SASL login" in attempt()
    assert "wrote and read" not in attempt("bob", password("bob"))


def test_pyfluss(target):
    interpreter = subprocess.run([COMPAT / "python/interpreter"], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
    check_native_client([interpreter, COMPAT / "python/login.py"], target.port)


@pytest.mark.full
@pytest.mark.timeout(1800)  # The first run compiles the client.
def test_rust(target):
    check_native_client([COMPAT / "rust/program", "--example", "login"], target.port)


def java_login(user, secret):
    return {"client.security.protocol": "SASL", "client.security.sasl.username": user, "client.security.sasl.password": secret}


def connect(user, secret=None):
    settings = java_login(user, password(user) if secret is None else secret)
    return " ".join(["connect", *(word for setting in settings.items() for word in setting)])


@pytest.mark.full
@pytest.mark.parametrize("version", VERSIONS)
def test_java(target, version):
    with JavaClient(version, target.port) as java:
        assert "AuthenticationException" in java.ask("connect")
        assert "AuthenticationException" in java.ask(connect("alice", "wrong"))
        java.do(connect("alice"), "open t")
        assert java.write("t", 1, "one") == "ok"
        assert java.ask("scan-keys t 1") == "1"
        assert "AuthorizationException" in java.ask("create-database db")

        java.do(connect("root"), "grant root READ t")  # a super user, whose principal has the type User
        assert java.ask("acls") == "User:alice READ fluss.t, User:alice WRITE fluss.t, User:root READ fluss.t"
        java.do("revoke-all")
        assert "AuthorizationException" in java.write("t", 2, "two")  # on alice's open table
        assert "AuthorizationException" in java.ask("scan-keys t 1")


@pytest.mark.full
def test_flink(target):
    def catalog(name, settings):
        options = {"type": "fluss", "bootstrap.servers": f"localhost:{target.port}", **settings}
        return f"CREATE CATALOG {name} WITH ({', '.join(f'{key!r} = {value!r}' for key, value in options.items())})"

    steps = [
        (catalog("missing", {}), "AuthenticationException"),
        (catalog("wrong", java_login("alice", "wrong")), "AuthenticationException"),
        *((catalog(user, java_login(user, password(user))), "OK") for user in ("alice", "bob", "root")),
        ("INSERT INTO alice.fluss.t VALUES (1, 'one')", "+I[-1]"),
        ("SELECT * FROM alice.fluss.t", "+I[1, one]"),
        ("SELECT * FROM bob.fluss.t", "ValidationException"),
        ("CALL root.sys.add_acl('cluster.fluss.t', 'ALLOW', 'User:bob', 'READ')", "success"),
        ("SELECT * FROM bob.fluss.t", "+I[1, one]"),
        ("INSERT INTO bob.fluss.t VALUES (2, 'two')", "AuthorizationException"),
    ]
    script = "".join(statement + "\n" for statement, _ in steps)
    command = [COMPAT / "flink/program", "--main", "Statements"]
    output = subprocess.run(command, input=script, stdout=subprocess.PIPE, text=True, timeout=600, check=True).stdout
    for (statement, expected), line in zip(steps, output.splitlines(), strict=True):
        assert expected in line, statement

"""SQL, Flight SQL and tiering workers on a secured server. The warehouse is a directory that every process here can read."""

import contextlib
import json
import pathlib
import subprocess

import pytest

import sql
from harness import poll
from secured import CANARY, SECURED, User, UserApi, basic, make_secrets, password, start
from server import BINARY, Server

LAKE = ["--set", "table.datalake.enabled=true"]
ROWS = [{"k": 1, "v": "one"}, {"k": 2, "v": "two"}]


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    """TLS and SASL on the only listener, and no login for the built-in worker. Only the lake holds the rows of `archive`."""
    directory = tmp_path_factory.mktemp("secured")
    certificate, ca = make_secrets(directory / "secrets")
    with Server(directory).with_options(SECURED | certificate | {"security.ssl.enabled.listeners": "FLUSS"}) as server:
        server.ca = ca
        admin = User(start(server), "admin", ca)
        admin.fill("archive", ROWS, *LAKE, "--partition-by", "v")
        admin.fill("orders", ROWS, *LAKE, "--primary-key", "k", "--set", "table.datalake.format=iceberg")
        admin.fill("salaries", ROWS)
        for table in ("archive", "orders"):
            admin.strom("lake", "sync", table)
            admin.grant("alice", "read", "--table", f"fluss.{table}")
            admin.grant("bob", "describe", "--table", f"fluss.{table}")
        for row in ROWS:
            admin.strom("partition", "drop", "archive", f"v={row['v']}")
        yield server
        assert CANARY not in server.text()


@contextlib.contextmanager
def flight(server):
    """Yields a function from user, password and SQL to the rows or the error's text."""
    tls = ["--listen-cert", server.ca.with_name("tls.crt"), "--listen-key", server.ca.with_name("tls.key")]
    command = [BINARY, "flight", "--listen", "localhost:0", *tls]
    environment = User(server, "admin", server.ca).environment  # this login must not become that of its clients
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as service:
        try:
            program = [sql.client_python(), sql.CLIENTS / "flight_logins.py", service.stdout.readline().split()[-1], server.ca]
            with subprocess.Popen(program, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:

                def query(user, secret, text):
                    print(json.dumps([user, secret, text]), file=client.stdin, flush=True)
                    response = client.stdout.readline()
                    assert CANARY not in response
                    return json.loads(response)

                yield query
        finally:
            service.terminate()


def check_rights(query, denied):
    """`query` takes a user and SQL, and returns rows of strings or the text of an error that contains `denied`."""
    for table in ("archive", "orders"):
        assert query("alice", f"SELECT v FROM {table} ORDER BY k") == [["one"], ["two"]]
        assert denied in query("bob", f"SELECT v FROM {table}")
    for table in ("archive", "orders"):
        assert denied in query("bob", f"SELECT count(*) FROM {table}")
    assert denied in query("bob", "SELECT v FROM orders WHERE k = 1")
    assert denied in query("alice", "SELECT v FROM salaries")
    assert query("alice", "SELECT v FROM ORDERS WHERE k = 1") == [["one"]]
    assert [row[0] for row in query("bob", "DESCRIBE orders")] == ["k", "v"]
    assert [row[-1] for row in query("bob", "SHOW ALL TABLES")] == ["archive", "orders"]
    assert query("nobody", "SHOW ALL TABLES") == []
    assert query("bob", "SELECT DISTINCT table_name FROM information_schema.columns ORDER BY 1") == [["archive"], ["orders"]]
    assert denied in query("bob", "DESCRIBE salaries")


def test_the_command_line_has_its_users_rights(secured):
    def query(user, text):
        done = User(secured, user, secured.ca).run("sql", text, "--output", "json")
        return done.stderr or [list(json.loads(line).values()) for line in done.stdout.splitlines()]

    check_rights(query, "not authorized")
    for table in ('"orders$changelog"', '"orders$lake"', "orders AT (TIMESTAMP => now())"):
        assert "not authorized" in query("bob", f"FROM {table}")
    assert "READ" in User(secured, "bob", secured.ca).failure("scan", "archive")


def test_the_http_api_has_its_callers_rights(secured):
    def query(user, text):
        status, document = UserApi(secured, user, ca=secured.ca).sql(text)
        return document["rows"] if status == 200 else f"HTTP {status}: {document}"

    check_rights(query, "HTTP 403")
    [file, *_] = secured.directory.rglob("*.parquet")
    assert "Permission Error" in query("bob", f"FROM read_parquet('{file}')")


def test_emptying_a_log_needs_drop(secured):
    admin, carol = User(secured, "admin", secured.ca), User(secured, "carol", secured.ca)
    for table, arguments in {"plain": [], "by_value": ["--partition-by", "v"], "tiered": LAKE}.items():
        admin.fill(table, ROWS, *arguments)
        admin.grant("carol", "read,write", "--table", f"fluss.{table}")
        for statement in (f"TRUNCATE {table}", f"INSERT OVERWRITE {table} VALUES (3, 'one')"):
            assert "DROP" in carol.failure("sql", "--write", statement)
        admin.grant("carol", "drop", "--table", f"fluss.{table}")
        assert carol.rows("sql", "--write", f"TRUNCATE {table}") == [{"Count": 2}]
        admin.strom("table", "drop", table)


def test_queries_run_during_a_half_finished_certificate_rotation(secured, tmp_path):
    make_secrets(tmp_path / "new")
    certificate = secured.ca.with_name("tls.crt")
    previous = certificate.read_text()
    certificate.write_text((tmp_path / "new/tls.crt").read_text())
    try:
        assert UserApi(secured, "alice", ca=secured.ca).sql("SELECT count(*) FROM orders")[0] == 200
    finally:
        certificate.write_text(previous)


def test_flight_sql_has_each_clients_rights(secured, tmp_path):
    admin = User(secured, "admin", secured.ca)
    with flight(secured) as query:
        check_rights(lambda user, text: query(user, password(user), text), "UNAUTHORIZED")
        for user, secret in [(None, None), ("alice", f"wrong-{CANARY}"), (None, "Bearer " + "0" * 64)]:
            assert "UNAUTHENTICATED" in query(user, secret, "SELECT 1")
        assert "--user" not in query("alice", f"wrong-{CANARY}", "SELECT 1")
        assert query(None, basic("alice")["Authorization"], "SELECT count(*) FROM orders") == [[2]]
        (tmp_path / "password").write_text(password("erin"))
        admin.strom("user", "create", "erin", "--new-password-file", tmp_path / "password")
        assert query("erin", password("erin"), "SELECT 1") == [[1]]
        admin.strom("user", "drop", "erin")
        assert "UNAUTHENTICATED" in query("erin", password("erin"), "SELECT 1")


def test_flight_sql_does_not_lend_its_certificate_to_anonymous_clients(make_server, tmp_path):
    certificate, ca = make_secrets(tmp_path / "secrets")
    server = start(make_server(certificate | {"security.ssl.enabled.listeners": "FLUSS", "security.protocol.map": "FLUSS:mTLS"}))
    identity = ["--tls-cert", ca.with_name("tls.crt"), "--tls-key", ca.with_name("tls.key")]
    user = User(server, "admin", ca)
    assert "pass --allow-anonymous" in user.failure("flight", "--listen", "localhost:0", *identity)
    assert "certificate" in user.failure("flight", "--listen", "localhost:0")
    assert "--listen-cert" in user.failure("flight", "--listen", "localhost:0", "--listen-cert", tmp_path / "absent")


def test_the_built_in_worker_has_no_secret_in_its_arguments_or_environment(secured):
    tasks = pathlib.Path(f"/proc/{secured.process.pid}/task")
    children = [pid for path in tasks.glob("*/children") for pid in path.read_text().split()]
    [worker] = [pid for pid in children if "\0tier\0" in pathlib.Path(f"/proc/{pid}/cmdline").read_text()]
    arguments = pathlib.Path(f"/proc/{worker}/cmdline").read_text().split("\0")[1:-1]
    assert arguments[:2] + arguments[3:] == ["tier", "--server", "--supervised"]
    environment = {entry.partition("=")[0] for entry in pathlib.Path(f"/proc/{worker}/environ").read_text().split("\0")}
    assert not environment & {"STROM_USER", "STROM_PASSWORD"}


def test_a_table_cannot_move_its_lake_files(secured):
    admin, elsewhere = User(secured, "admin", secured.ca), f"iceberg.write.data.path={secured.directory}/elsewhere"
    assert "cannot be set" in admin.failure("table", "create", "moved", "--column", "k INT", "--set", elsewhere)
    assert "cannot be set" in admin.failure("table", "alter", "salaries", *LAKE, "--set", "table.datalake.table-name=other")
    assert "cannot be set" in admin.failure("table", "alter", "orders", "--set", elsewhere)
    assert "cannot be set" in admin.failure("table", "alter", "archive", "--set", "paimon.data-file.prefix=../../x")


def test_an_external_worker_needs_read_and_write_on_the_cluster(make_server, tmp_path):
    server = start(make_server(SECURED | {"strom.lake.tiering": "external"}))
    admin, dave, log = User(server, "admin"), User(server, "dave"), tmp_path / "worker.log"
    admin.fill("t", ROWS, *LAKE, "--primary-key", "k")
    with log.open("w") as output, subprocess.Popen([BINARY, "tier"], env=dave.environment, stderr=output) as worker:
        try:
            poll(lambda: "WRITE" in log.read_text(), "the worker does not say what it lacks")
            admin.grant("dave", "read,write", "--cluster")
            admin.strom("lake", "sync", "t")
        finally:
            worker.terminate()
    assert list(server.directory.rglob("*.parquet"))
    assert CANARY not in log.read_text()


def test_the_history_of_a_lake_table_needs_read(secured):
    alice, bob = (User(secured, name, secured.ca) for name in ("alice", "bob"))
    for table in ("archive", "orders"):
        snapshot = json.loads(alice.strom("lake", "snapshots", table, "--output", "json"))[-1]["snapshot"]
        assert "READ" in bob.failure("lake", "snapshots", table)
        for choice in (["--as-of", "-0s"], ["--lake-only"], ["--lake-snapshot", snapshot]):
            assert len(alice.rows("scan", table, *choice)) == len(ROWS)
            assert "READ" in bob.failure("scan", table, *choice)

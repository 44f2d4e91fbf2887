"""The port answers sequences of messages as PostgreSQL does: the same messages, SQLSTATEs, tags and transaction status."""

import struct

import pytest

import postgres
import sql
from postgres_port import (
    FLUSH,
    GSS_REQUEST,
    INT4,
    LISTEN,
    SYNC,
    TLS_REQUEST,
    VERSION,
    RawClient,
    bind,
    close,
    describe,
    execute,
    message,
    parse,
    port_of,
    query,
    request,
    startup,
    summary,
)
from server import Server

TABLE = [
    "CREATE TABLE items (id BIGINT PRIMARY KEY, name TEXT)",
    "INSERT INTO items VALUES (1, 'tea'), (2, 'cup'), (3, NULL)",
]
BY_KEY = "SELECT id, name FROM items WHERE id = $1"
GENERAL = "SELECT id, name FROM items WHERE id >= $1 ORDER BY id"
ONE = struct.pack("!q", 1)


def queries(*texts):
    return [query(text) for text in texts]


def run(text, *values, **formats):
    return parse(text) + bind(*values, **formats) + describe() + execute()


def for_both_paths(make):
    return [step for text in (BY_KEY, GENERAL) for step in make(text)]


# Each step ends with one ReadyForQuery.
SCENARIOS = {
    "simple": queries(
        "",
        " ; -- nothing\n;",
        "SELECT 1; SELECT ';' AS a /* ; */;; SELECT name FROM items WHERE id = 3",
        "SELECT 1; SELECT * FROM missing; SELECT 2",
        "SELECT name FROM items WHERE id = 4",
        "SELECT $1",
        "SELECT 'open",
        b"SELECT '\xff'",
    ),
    "extended": for_both_paths(
        lambda text: [
            run(text, b"1") + SYNC,
            run(text, None) + SYNC,
            run(text, ONE, formats=[1], results=[1, 0]) + bind(b"3") + execute() + SYNC,
            parse(text, "s") + describe("S", "s") + SYNC,
            bind(b"2", statement="s", results=[1]) + describe() + execute() + execute() + SYNC,
            parse(text, "s") + SYNC,
            bind(statement="s") + SYNC,
            close("S", "s") + close("S", "s") + close("P", "none") + bind(b"1", statement="s") + SYNC,
            parse(text, types=[INT4]) + describe("S") + bind(ONE[4:], formats=[1]) + execute() + SYNC,
            parse(text) + SYNC,
            bind(b"2") + execute() + SYNC,
        ]
    ),
    "without_rows": [
        parse("") + describe("S") + bind() + describe() + execute() + SYNC,
        parse("SET application_name = 'x'") + describe("S") + bind() + describe() + execute() + SYNC,
        parse("SHOW application_name") + describe("S") + bind() + execute() + SYNC,
        run("BEGIN") + execute() + SYNC,
        run("ROLLBACK") + SYNC,
        SYNC,
    ],
    "errors_skip_to_sync": [
        parse("SELECT * FROM missing", "s") + bind(statement="s") + query("SELECT 1") + SYNC,
        bind(statement="s") + SYNC,
        parse("SELECT 1; SELECT 2") + SYNC,
        describe("S", "none") + SYNC,
        execute("none") + SYNC,
        parse("SELECT 1") + bind(portal="p") + bind(portal="p") + SYNC,
        message("B", b"\0\0\0") + SYNC,
        message("D", b"X\0") + SYNC,
        message("d", b"stray") + FLUSH + query("SELECT 1"),
        bind() + SYNC,
    ],
    "portals": [
        parse(GENERAL, "s") + bind(b"1", statement="s") + execute(rows=2) + execute(rows=1) + execute(rows=1) + SYNC,
        bind(b"1", statement="s", portal="p") + execute("p", 1) + SYNC,
        execute("p") + SYNC,
        query("BEGIN"),
        bind(b"1", statement="s", portal="p") + bind(b"2", statement="s", portal="q") + execute("p", 1) + SYNC,
        query("SELECT 1"),
        execute("q", 1) + describe("P", "p") + execute("p", 1) + close("P", "q") + execute("p") + SYNC,
        parse("SELECT id FROM items WHERE id IN (1, 4)") + bind() + execute(rows=1) + execute(rows=1) + SYNC,
        query("COMMIT"),
        execute("p") + SYNC,
    ],
    "transactions": [
        *queries("COMMIT", "SAVEPOINT a", "BEGIN", "START TRANSACTION READ ONLY", "SELECT * FROM missing", "SELECT 1", ""),
        parse("SELECT 1") + SYNC,
        run("COMMIT") + SYNC,
        *queries('BEGIN ISOLATION LEVEL READ COMMITTED; SAVEPOINT "_pg3_1"; SAVEPOINT b', "SHOW nothing", "RELEASE b"),
        *queries('ROLLBACK TO "_pg3_1"; RELEASE SAVEPOINT "_pg3_1"', "COMMIT AND CHAIN", "ROLLBACK TO b", "END", "ABORT"),
        *queries("BEGIN; DISCARD ALL", "ROLLBACK"),
    ],
    "settings": queries(
        "SET TIME ZONE 'europe/berlin'; SHOW timezone",
        "BEGIN; SET LOCAL TimeZone TO 'Asia/Kolkata'; SET DateStyle = ISO, DMY",
        "SAVEPOINT a; SET application_name = E'a\\\\b''c'",
        "ROLLBACK TO a",
        "COMMIT",
        "SET application_name = lost; SELECT * FROM missing WHERE id = 1",
        "SET LOCAL application_name = lost",
        "SET SESSION statement_timeout = 120000; SHOW statement_timeout; SET statement_timeout = '1.5s'; SHOW statement_timeout",
        "SET statement_timeout TO DEFAULT; SET extra_float_digits = -3; SHOW extra_float_digits",
        "SET search_path = 'A b', Public, \"$user\"; SHOW search_path",
        "SET NAMES 'utf-8'; SET intervalstyle = iso_8601; SHOW TRANSACTION ISOLATION LEVEL",
        "SELECT current_setting('jit') AS cur, pg_catalog.set_config('app.tenant', '7', false), current_setting('a.b', true)",
        "SELECT current_user, current_database(); SHOW app.tenant",
        "SET nothing = 1",
        "SET server_version = 1",
        "SET extra_float_digits = 4",
        "SET TimeZone = 'Mars/Olympus'",
        "SET statement_timeout = 'soon'",
        "SET = 1",
        "RESET TimeZone",
        "SELECT pg_advisory_unlock_all(); CLOSE ALL; UNLISTEN *; RESET DateStyle",
        "DISCARD ALL",
    ),
    "bound_settings": [
        run("SELECT set_config('TimeZone', $1, false)", b"America/Lima") + SYNC,
        parse("SELECT set_config($1, $2, $3)") + describe("S") + bind(b"a.b", b"c", b"\1", formats=[1]) + execute() + SYNC,
    ],
    "prepare": [
        *queries(f"PREPARE a (int) AS {BY_KEY}; EXECUTE a (2)", "EXECUTE a", "PREPARE a AS SELECT 1"),
        run("EXECUTE a ('1')") + bind(b"3", statement="a") + execute() + SYNC,
        *queries("DEALLOCATE a", "DEALLOCATE a", "EXECUTE a (1)", "DEALLOCATE PREPARE ALL"),
    ],
}


@pytest.fixture(scope="module")
def port(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("server")).with_options(LISTEN) as server:
        sql.rows(server.start(), "--write", ";".join(["CREATE DATABASE shop", "USE shop", *TABLE]))
        yield port_of(server.text())


@pytest.fixture(scope="module")
def oracle_port():
    with postgres.Postgres() as server:
        server.start().database("shop").execute(*TABLE)
        yield server.port


@pytest.fixture
def client(port):
    with RawClient(port) as made:
        yield made.log_in("shop", postgres.USER, TimeZone="UTC")


@pytest.fixture
def oracle(oracle_port):
    with RawClient(oracle_port) as made:
        yield made.log_in("shop", postgres.USER, postgres.PASSWORD, TimeZone="UTC")


def transcript(client, step):
    """Settings are reported in any order."""
    received = client.exchange(step)
    return [line for line in received if not line.startswith("S ")] + sorted(line for line in received if line.startswith("S "))


@pytest.mark.parametrize("name", SCENARIOS)
def test_the_transcript_is_that_of_postgres(client, oracle, name):
    steps = SCENARIOS[name]
    assert [(step, transcript(client, step)) for step in steps] == [(step, transcript(oracle, step)) for step in steps]


def test_a_login_reports_the_settings_that_postgres_does(client, oracle):
    differing = {name for name in client.settings | oracle.settings if client.settings.get(name) != oracle.settings.get(name)}
    added_in_16 = set() if oracle.settings["server_version"].startswith("15.") else {"scram_iterations"}
    assert differing == {"server_version", "default_transaction_read_only"} | added_in_16


def test_a_pipeline_is_answered_in_order_and_an_error_ends_only_its_part(client, oracle):
    parts = [bind(b"%d" % (n % 4), statement="s" if n % 7 else "none") + execute() + SYNC for n in range(300)]
    answers = []
    for peer in (client, oracle):
        peer.send(parse(BY_KEY, "s"), SYNC, *parts)
        answers.append([[summary(*one) for one in peer.until()] for _ in range(len(parts) + 1)])
    assert answers[0] == answers[1]


def test_flush_delivers_the_results_without_a_sync(client, oracle):
    for text in (BY_KEY, GENERAL):
        assert client.exchange(run(text, b"2"), FLUSH, until="C") == oracle.exchange(run(text, b"2"), FLUSH, until="C")


@pytest.mark.parametrize("text", [BY_KEY, GENERAL])
def test_invalid_values_and_formats_have_the_sqlstate_of_postgres(client, oracle, text):
    """PostgreSQL reports them one message earlier."""
    for step in (run(text, b"one"), run(text, b"9" * 20), run(text, b"1", results=[0, 0, 0])):
        assert client.exchange(step, SYNC)[-2:] == oracle.exchange(step, SYNC)[-2:]


def test_newer_protocols_and_requests_for_encryption_are_negotiated_down(port):
    with RawClient(port) as client:
        assert client.send(request(GSS_REQUEST)).read(1) == client.send(request(TLS_REQUEST)).read(1) == b"N"
        received = client.send(startup(VERSION + 2, user="ann", **{"_pq_.later": "on"})).until()
        assert received[0] == ("v", struct.pack("!II", VERSION, 1) + b"_pq_.later\0")
        assert client.exchange(query("SHOW search_path"))[1] == "D [b'fluss']"


@pytest.mark.parametrize(
    ("first", "sqlstate", "text"),
    [
        (startup(2 << 16, user="ann"), "0A000", "expected 3.0"),
        (startup(database="shop"), "28000", "user name"),
        (startup(user="ann", database="shpo"), "3D000", 'database "shpo" does not exist'),
        (startup(user="ann", replication="database"), "0A000", "strom scan --follow"),
        (startup(user="ann", options="-c nothing=1"), "42704", "nothing"),
        (startup(user="ann", client_encoding="LATIN1"), "22023", "valid values: UTF8"),
        (startup(user="ann", DateStyle="German"), "22023", "valid values: ISO"),
        (request(VERSION, b"user\0ann"), "08P01", "invalid startup message"),
        (b"POST / HTTP/1.1\r\nHost: localhost\r\n\r\n", "08P01", "PostgreSQL protocol"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_an_invalid_startup_is_refused_with_its_reason(port, first, sqlstate, text):
    with RawClient(port) as client:
        found = client.send(first).fatal()
        assert found[0] == sqlstate and text in found[1]

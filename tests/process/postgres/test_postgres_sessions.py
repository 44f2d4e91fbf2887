"""Sessions of psycopg on the port: which way a query takes, cancelling, changed tables, refusals, clusters and shutdown."""

import concurrent.futures
import re

import psycopg
import pytest

import cli
import sql
from harness import poll
from http_api import ANY_PORT
from port_site import ENDLESS, ITEMS, PortSite
from postgres_port import LISTEN, SYNC, RawClient, bind, connect, execute, failure, parse, port_of, query


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with PortSite(tmp_path_factory.mktemp("server"), {"strom.sql.max-workers": 1}) as made:
        yield made


def test_the_port_is_off_by_default_and_a_taken_address_fails_the_startup(site, make_server):
    plain = make_server(ANY_PORT).start()
    assert "PostgreSQL" not in plain.text()
    assert "strom.postgres.listen: failed to listen" in make_server({"strom.postgres.listen": f"127.0.0.1:{site.port}"}).refusal()
    assert "security.ssl.certificate.path is not set" in make_server(LISTEN | {"strom.postgres.tls": "true"}).refusal()


def test_queries_by_key_and_what_pools_send_need_no_worker(site):
    before = site.metric("worker_queries_total"), site.metric("key_queries_total")
    with site.connect(autocommit=False, options="-c search_path=public") as connection:
        for prepare in (False, True):
            for binary in (False, True):
                found = connection.execute("SELECT name FROM items WHERE id = %s", [2], prepare=prepare, binary=binary)
                assert found.fetchall() == [("cup",)]
        with connection.transaction():
            assert re.fullmatch(r"PostgreSQL 15\.0 \(Strom .+\)", connection.execute("SELECT version()").fetchone()[0])
        assert connection.execute("SELECT pg_backend_pid()").fetchone() == (connection.info.backend_pid,)
    assert (site.metric("worker_queries_total"), site.metric("key_queries_total")) == (before[0], before[1] + 4)


def test_explain_says_which_way_a_query_takes(site):
    with site.connect() as connection:
        before = site.metric("worker_queries_total")
        by_key = connection.execute("EXPLAIN SELECT * FROM items WHERE id = 1").fetchall()
        assert "primary key" in str(by_key) and site.metric("worker_queries_total") == before
        general = connection.execute("EXPLAIN SELECT * FROM items WHERE name = 'tea'")
        assert general.statusmessage == "EXPLAIN" and "by key" in general.fetchall()[-1][-1]


def test_a_worker_gets_the_settings_of_each_session(site):
    text = "SELECT TIMESTAMPTZ '2024-07-01 12:00:00+00'::text, current_setting('app.tenant', true) || ''"
    with site.connect(options="-c TimeZone=Asia/Kolkata") as first, site.connect() as second:
        first.execute("SET app.tenant = 7")
        assert first.execute(text).fetchall() == [("2024-07-01 17:30:00+05:30", "7")]
        assert second.execute(text).fetchall() == [("2024-07-01 12:00:00+00", None)]
        second.execute("SET search_path = fluss")
        assert failure(second, "SELECT * FROM items WHERE id = 1")[0] == "42P01"
        second.execute("SET search_path = fluss, shop")
        assert second.execute("SELECT name FROM items WHERE id = 1").fetchall() == [("tea",)]


@pytest.mark.parametrize("condition", ["id = %s", "id + 0 = %s"], ids=["by_key", "general"])
def test_a_prepared_statement_notices_a_changed_result(site, condition):
    table = f"shop.changing{len(condition)}"
    sql.rows(site.server, "--write", f"CREATE TABLE {table} (id INT PRIMARY KEY); INSERT INTO {table} VALUES (1)")
    with site.connect(prepare_threshold=0) as connection:
        whole, part = (f"SELECT {columns} FROM {table} WHERE {condition}" for columns in ("*", "id"))
        assert connection.execute(whole, [1]).fetchall() == connection.execute(part, [1]).fetchall() == [(1,)]
        assert connection.execute(whole, [1], prepare=False).fetchall() == [(1,)]
        sql.rows(site.server, "--write", f"ALTER TABLE {table} ADD COLUMN note TEXT")
        poll(lambda: connection.execute(whole, [1], prepare=False).fetchall() == [(1, None)], "the column is missing")
        with pytest.raises(psycopg.errors.FeatureNotSupported, match="cached plan must not change result type") as raised:
            connection.execute(whole, [1])
        assert raised.value.diag.source_function == "RevalidateCachedQuery"
        assert connection.execute(part, [1]).fetchall() == [(1,)]


def test_an_error_points_into_its_statement_of_the_query(site):
    text = "SELECT 1 AS ü; SELECT id FROM items WHERE id = = 1"
    with site.connect() as connection, pytest.raises(psycopg.errors.SyntaxError) as raised:
        connection.execute(text)
    assert text[int(raised.value.diag.statement_position) - 1 :] == "= 1"


def test_what_the_port_does_not_do_names_an_alternative(site):
    refusals = {
        "INSERT INTO items VALUES (9, 'x')": ("25006", "strom sql --write"),
        "/* note */ create temp table t (n int)": ("25006", "strom sql --write"),
        "WITH one AS (SELECT 1) DELETE FROM items": ("25006", "strom sql --write"),
        "GRANT SELECT ON items TO ann": ("25006", "strom acl"),
        "CREATE MATERIALIZED VIEW m AS SELECT 1": ("0A000", "CREATE VIEW"),
        "LISTEN items": ("0A000", "strom scan --follow"),
        "BEGIN ISOLATION LEVEL SERIALIZABLE": ("0A000", "REPEATABLE READ"),
        "SET default_transaction_isolation = 'serializable'": ("0A000", "REPEATABLE READ"),
        "SET ROLE admin": ("42501", "log in as that user"),
    }
    with site.connect() as connection:
        connection.execute("SET SESSION CHARACTERISTICS AS TRANSACTION READ WRITE; SET default_transaction_read_only = off")
        for text, (sqlstate, alternative) in refusals.items():
            found = failure(connection, text)
            assert found[0] == sqlstate and alternative in found[1], (text, found)
        assert connection.execute("SELECT count(*) FROM items").fetchall() == [(3,)]


def test_a_cancel_request_needs_the_key_and_frees_the_worker(site):
    with site.raw() as client, site.connect() as other:
        site.start_endless(client)
        client.cancel(client.key[:4] + bytes(byte ^ 1 for byte in client.key[4:]))
        other.execute("SET statement_timeout = 300")
        assert other.execute("SELECT 1").fetchall() == [(1,)]
        assert "statement timeout" in failure(other, "SELECT count(*) FROM items")[1]  # The only worker is still busy.
        client.cancel()
        assert client.exchange()[-2:] == ["E ERROR 57014", "Z I"]
        client.cancel()  # An idle session ignores it.
        assert client.exchange(query("SELECT count(*) FROM items"))[1] == "D [b'3']"


def test_a_timeout_and_a_disconnect_free_the_worker(site):
    with site.connect() as connection:
        connection.execute("SET statement_timeout = '500ms'")
        assert failure(connection, ENDLESS)[0] == "57014"
        connection.execute("RESET statement_timeout")
        with site.raw() as client:
            site.start_endless(client)
        assert connection.execute("SELECT count(*) FROM items").fetchall() == [(3,)]


def test_a_large_result_is_paged_whole_while_another_session_uses_the_only_worker(site):
    rows = 60_000
    with site.raw() as client, site.connect() as other:
        client.exchange(query("BEGIN"))
        client.send(parse(f"SELECT n, repeat('x', 100) FROM range({rows}) s(n)"), bind(), execute(rows=7), SYNC)
        received = client.until()
        assert other.execute("SELECT count(*) FROM items").fetchall() == [(3,)]
        while received[-2][0] == "s":
            received += client.send(execute(rows=25_000), SYNC).until()
        assert [int(body[6:-104]) for kind, body in received if kind == "D"] == list(range(rows))


def test_simultaneous_sessions_wait_for_the_worker(site):
    def count(least):
        with site.connect() as connection:
            return connection.execute("SELECT count(*) FROM items WHERE id > %s", [least % 4]).fetchone()[0]

    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        assert list(pool.map(count, range(12))) == [3, 2, 1, 0] * 3


def test_a_shutdown_tells_every_session_and_waits_for_none(tmp_path):
    with PortSite(tmp_path) as site, site.raw() as idle, site.raw() as busy, RawClient(site.port) as silent:
        assert silent.send(b"\0\0\0\x08\x04\xd2\x16\x2f").read(1) == b"N"
        site.start_endless(busy)
        site.server.stop()
        assert [client.fatal()[0] for client in (idle, busy, silent)] == ["57P01"] * 3


def test_every_role_serves_the_port_and_an_unavailable_bucket_is_an_error(make_cluster):
    cluster = make_cluster(LISTEN, servers=2)
    cli.strom(cluster, "table", "create", "items", *ITEMS, "--buckets", 1)
    cli.write(cluster, "upsert", "items", [{"id": 1, "name": "tea"}])
    leader, _ = cluster.leader("fluss.items")
    (other,) = set(cluster.tablet_servers()) - {leader}
    for name in ("coordinator", other):
        with connect(port_of(cluster.log(name)), "fluss") as connection:
            assert connection.execute("SELECT name FROM items WHERE id = 1").fetchall() == [("tea",)]
    cluster.kill(leader)
    with connect(port_of(cluster.log(other)), "fluss", options="-c statement_timeout=1s") as connection:
        assert failure(connection, "SELECT name FROM items WHERE id = 1")[0] in ("57014", "58000")

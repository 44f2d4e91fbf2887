"""Queries by key: they start no process, follow their table's changes and the user's rights, and never hide a row."""

import contextlib
import functools
import http.client
import json
import os
import subprocess
import types

import psycopg
import pytest

import cli
import sql
from application_api import JSON, processes_of, rows_of
from evolution import OPT_IN
from harness import poll
from http_api import ANY_PORT, Api
from key_interfaces import assert_same_on_both_paths, connect, flight_client, listeners, over_http, over_port
from lake import create_lake_table, sync
from secured import SECURED, User, UserApi, basic, password, start
from server import ROOT


@pytest.fixture
def server(make_server):
    return make_server(listeners()).start()


def explain(api, text):
    outcome = over_http(api, "EXPLAIN " + text)
    return "".join(outcome["warnings"]) or outcome["rows"][0][1]


def test_no_interface_starts_a_process(server):
    columns = ["day STRING", "shop INT", "id BIGINT", "buyer STRING"]
    layout = ["--primary-key", "day,shop,id", "--partition-by", "day", "--bucket-by", "shop", "--buckets", "3"]
    sql.create(server, "Sales", columns, *layout, "--set", "table.index.by_buyer=buyer")
    cli.write(server, "upsert", "Sales", [{"day": "mon", "shop": 200 + n % 2, "id": n, "buyer": f"b{n % 3}"} for n in range(6)])
    queries = {
        "SELECT id FROM sales WHERE day = 'mon' AND shop = 201 AND id = 3": [3],
        "SELECT s.id FROM fluss.Sales s WHERE s.day IN ('mon', 'no_such_day') AND shop = 200 ORDER BY id DESC": [4, 2, 0],
        "SELECT id FROM \"Sales\" WHERE buyer = 'b1' ORDER BY id": [1, 4],
        "SELECT id FROM sales WHERE day = 'mon' AND shop = 201 AND id = 2": [],
    }
    api, bound = Api(server), "SELECT id FROM sales WHERE day = 'mon' AND shop = 201 AND id = "
    with flight_client(server) as (endpoint, over_flight), connect(server) as connection:
        parents = [server, types.SimpleNamespace(process=endpoint)]
        before = [processes_of(parent) for parent in parents]
        for text, ids in queries.items():
            assert over_http(api, text)["rows"] == [[str(one)] for one in ids]
            assert rows_of(api, text) == [{"id": one} for one in ids]
            assert connection.execute(text).fetchall() == [(one,) for one in ids]
            assert over_flight(text)["rows"] == [[f"[{one}]"] for one in ids]
        assert rows_of(api, bound + "?", [5]) == [{"id": 5}]
        assert connection.execute(bound + "ANY(%s)", [[5, 6]], prepare=True).fetchall() == [(5,)]
        assert over_flight(bound + "?", [["int64", 5]])["rows"] == [["[5]"]]
        for table in ('"public"."Sales"', "fluss.fluss.sales"):
            assert connection.execute(bound.replace("sales WHERE ", f"{table} WHERE {table}.") + "5").fetchall() == [(5,)]
        plans = [
            connection.execute("EXPLAIN " + text).fetchone()[0].removeprefix("Lookup in fluss.Sales by ") for text in queries
        ]
        assert plans[:3] == ["primary key (day, shop, id)", "key prefix (day, shop)", "index by_buyer (buyer)"]
        assert [processes_of(parent) for parent in parents] == before

        scan = "SELECT id FROM sales WHERE id = 3"
        assert over_flight(scan)["rows"] == [["[3]"]]
        assert "cover neither the primary key" in connection.execute("EXPLAIN " + scan).fetchall()[-1][0]
        assert all(processes_of(parent) != earlier for parent, earlier in zip(parents, before, strict=True))


def test_a_query_follows_its_table_at_once(server):
    api, text = Api(server), "SELECT * FROM t WHERE k = 1"

    def change(statements, expected):
        cli.strom(server, "sql", "--write", statements)
        outcome = over_http(api, text)
        assert dict(zip([column["name"] for column in outcome["columns"]], *outcome["rows"], strict=True)) == expected

    before = processes_of(server)
    sql.create(server, "t", ["k INT", "v INT"], "--primary-key", "k", *OPT_IN)
    change("INSERT INTO t VALUES (1, 2)", {"k": "1", "v": "2"})
    change("ALTER TABLE t ADD w STRING", {"k": "1", "v": "2", "w": None})
    change("ALTER TABLE t RENAME v TO u", {"k": "1", "u": "2", "w": None})
    change(f"ALTER TABLE t ALTER u TYPE BIGINT; INSERT INTO t VALUES (1, {2**40}, 'a')", {"k": "1", "u": str(2**40), "w": "a"})
    change("ALTER TABLE t DROP u", {"k": "1", "w": "a"})
    change(
        "DROP TABLE t PURGE; CREATE TABLE t (z DATE, k BIGINT PRIMARY KEY); INSERT INTO t VALUES (NULL, 1)", {"z": None, "k": "1"}
    )
    assert processes_of(server) == before
    cli.strom(server, "table", "drop", "t")
    assert "does not exist" in api.sql(text)[1]["error"]["message"]
    cli.strom(server, "table", "undrop", "t")
    assert over_http(api, text)["rows"] == [[None, "1"]]


def test_a_prepared_statement_survives_a_recreation_unless_its_types_change(server):
    create = "DROP TABLE IF EXISTS t PURGE; CREATE TABLE t (k INT PRIMARY KEY, v {}); INSERT INTO t VALUES (1, {})"
    with connect(server) as connection:
        connection.prepare_threshold = 0
        for value in (2, 3):
            cli.strom(server, "sql", "--write", create.format("INT", value))
            assert connection.execute("SELECT v FROM t WHERE k = %s", [1]).fetchall() == [(value,)]
        cli.strom(server, "sql", "--write", create.format("STRING", "'a'"))
        with pytest.raises(psycopg.errors.FeatureNotSupported):
            connection.execute("SELECT v FROM t WHERE k = %s", [1])


def test_a_recreated_partition_may_have_other_buckets(server):
    api, keys = Api(server), list(range(120, 140))
    sql.create(server, "t", ["p INT", "k INT"], "--primary-key", "p,k", "--partition-by", "p")
    text = f"SELECT k FROM t WHERE p = 1 AND k IN {tuple(keys)} ORDER BY k"
    for buckets in (3, 5):
        cli.write(server, "upsert", "t", [{"p": 1, "k": k} for k in keys])
        assert over_http(api, text)["rows"] == [[str(k)] for k in keys]
        cli.strom(server, "sql", "--write", f"ALTER TABLE t SET ('bucket.num' = '{buckets}')")
        assert len(over_http(api, text)["rows"]) == len(keys)
        cli.strom(server, "partition", "drop", "t", "p=1")
        poll(lambda: over_http(api, text)["rows"] == [], "the dropped partition still has rows")


def test_rights_are_checked_in_each_execution(make_server):
    server = start(make_server(SECURED | listeners()))
    admin, text = User(server, "admin"), "SELECT v FROM t WHERE k = 1"
    admin.fill("t", [{"k": 1, "v": "one"}], "--primary-key", "k")
    admin.grant("alice", "read,describe", "--table", "fluss.t")
    admin.grant("bob", "describe", "--table", "fluss.t")
    alice, bob = UserApi(server, "alice"), UserApi(server, "bob")
    with connect(server, user="alice", password=password("alice")) as connection:
        connection.prepare_threshold = 0
        poll(lambda: over_http(alice, text).get("rows") == [["one"]], "the grant has no effect")
        assert (over_port(connection, text)["rows"], over_http(bob, text)) == ([[b"one"]], {"error": 403})
        admin.revoke("alice", "read", "--table", "fluss.t")
        poll(lambda: over_http(alice, text) == {"error": 403}, "the revocation has no effect")
        assert over_port(connection, text) == {"error": "42501"}
        admin.revoke("alice", "describe", "--table", "fluss.t")
        poll(lambda: over_http(alice, "SELECT * FROM t WHERE k = NULL") == {"error": 403}, "the columns are still shown")


@pytest.mark.parametrize("waits", [False, pytest.param(True, marks=pytest.mark.full)])
def test_shared_connections_are_bounded_and_expire(make_server, waits):
    server = start(make_server(SECURED))
    User(server, "admin").fill("t", [{"k": 1, "v": "one"}], "--primary-key", "k")
    port, body = Api(server).port, json.dumps({"sql": "SELECT v FROM t WHERE k = 1"})

    def descriptors_after(hosts):
        for host in hosts:
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, source_address=(host, 0))) as connection:
                connection.request("POST", "/api/v1/sql", body, {**basic("admin"), **JSON})
                assert json.load(connection.getresponse())["rows"] == [["one"]]
        return len(os.listdir(f"/proc/{server.process.pid}/fd"))

    # A pair's connection has both its ends in the server.
    slack, first = 20, descriptors_after(["127.0.0.1"])
    assert descriptors_after(["127.0.0.1"] * 50) < first + slack
    assert descriptors_after(f"127.0.{1 + number // 200}.{1 + number % 200}" for number in range(320)) > first + 256
    poll(lambda: descriptors_after([]) < first + 2 * 256 + slack, "evicted connections stay open")
    if waits:
        poll(lambda: descriptors_after([]) < first + slack, "idle connections stay open", 120, 1)


def test_rows_that_only_the_lake_has_are_found(server):
    run = functools.partial(over_http, api := Api(server))
    create_lake_table(server, "t", ["p STRING", "k INT", "v INT"], "--primary-key", "p,k", "--partition-by", "p")
    cli.write(server, "upsert", "t", [{"p": p, "k": 1, "v": 1} for p in ("old", "new")])
    sync(server, "t")
    old, new = "SELECT v FROM t WHERE p = 'old' AND k = 1", "SELECT v FROM t WHERE p = 'new' AND k = 1"
    assert "rows: 0" in explain(api, "SELECT v FROM t WHERE p IN ('new', 'none') AND k = 2")
    cli.strom(server, "partition", "drop", "t", "p=old")
    poll(lambda: "dropped partition" in explain(api, old), "the drop has no effect")
    assert run(old)["rows"] == [["1"]] and "Lookup in" in explain(api, new)
    cli.write(server, "upsert", "t", [{"p": "old", "k": 2, "v": 2}])
    assert assert_same_on_both_paths(run, old.replace("k = 1", "k IN (1, 2)"))["rows"] == [["1"], ["2"]]
    cli.strom(server, "table", "alter", "t", "--set", "table.datalake.enabled=false")
    assert "is disabled" in assert_same_on_both_paths(run, new)["warnings"][0]


def test_an_expired_row_of_a_lake_table_is_found(server):
    ttl = {"table.kv.ttl": "1d", "table.kv.ttl.time-column": "seen"}
    create_lake_table(server, "t", ["k INT", "seen BIGINT"], "--primary-key", "k", properties=ttl)
    cli.write(server, "upsert", "t", [{"k": 1, "seen": 1}, {"k": 2, "seen": 2**42}])
    api = Api(server)
    assert len(assert_same_on_both_paths(functools.partial(over_http, api), "FROM t WHERE k IN (1, 2)")["rows"]) == 2
    assert "row TTL" in explain(api, "FROM t WHERE k = 3") and "Lookup in" in explain(api, "FROM t WHERE k = 2")


def test_rows_that_pyfluss_put_into_another_bucket_are_found(server):
    keys = [f"{'k' * length}{last}" for length in range(8) for last in "aüé€"]
    for table, layout in {"keyed": ["--primary-key", "k"], "prefixed": ["--primary-key", "k,n", "--bucket-by", "k"]}.items():
        sql.create(server, table, ["k STRING", "n INT"], "--buckets", "7", "--set", "table.kv.format-version=2", *layout)
    writes = [["upsert", table, [{"k": key, "n": 1} for key in keys]] for table in ("keyed", "prefixed")]
    python = subprocess.check_output([ROOT / "tests/compat/python/interpreter"], text=True).strip()
    subprocess.run([python, sql.CLIENTS / "pyfluss_writer.py", f"localhost:{server.port}", json.dumps(writes)], check=True)
    api = Api(server)
    for table in ("keyed", "prefixed"):
        cli.write(server, "upsert", table, [{"k": key, "n": 2} for key in keys])
        stored = [[row["k"], str(row["n"])] for row in cli.scan(server, table)]
        assert len(stored) > len(keys) and "Lookup in" in explain(api, f"FROM {table} WHERE k IN {tuple(keys)}")
        assert sorted(over_http(api, f"FROM {table} WHERE k IN {tuple(keys)}")["rows"]) == sorted(stored)


def test_a_large_result_takes_the_general_path(server):
    sql.create(server, "t", ["a INT", "b INT", "v STRING"], "--primary-key", "a,b", "--bucket-by", "a")
    rows = "SELECT 1, range, '' FROM range(10001) UNION ALL SELECT 2, range, repeat('x', 500000) FROM range(36)"
    cli.strom(server, "sql", "--write", f"INSERT INTO t {rows}")
    api = Api(server)
    assert "10001 rows" in explain(api, "FROM t WHERE a = 1") and "exceeds" in explain(api, "FROM t WHERE a = 2")
    with connect(server) as connection:
        assert [len(connection.execute("SELECT b FROM t WHERE a = %s", [a]).fetchall()) for a in (1, 2)] == [10001, 36]


def test_an_unavailable_bucket_is_an_error_until_it_returns(make_cluster):
    cluster = make_cluster({**ANY_PORT, "strom.http.sql.timeout": "2s"}, servers=2)
    sql.create(cluster, "t", ["k INT"], "--primary-key", "k", "--set", "table.replication.factor=1")
    cli.write(cluster, "upsert", "t", [{"k": 1}])
    leader, _ = cluster.leader("fluss.t")
    apis = [Api(cluster, name) for name in ("coordinator", *cluster.tablet_servers()) if name != leader]

    def answer_all():
        return all(over_http(api, "FROM t WHERE k = 1").get("rows") == [["1"]] for api in apis)

    poll(answer_all, "the row is not found")
    cluster.kill(leader)
    assert [over_http(api, "FROM t WHERE k = 1") for api in apis] == [{"error": 503}] * 2
    cluster.revive(leader)
    poll(answer_all, "the row is not found again", 60)

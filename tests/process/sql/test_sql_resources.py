"""SQL says at once what it waits for or cannot find, and its memory and priority are those that the options promise."""

import os
import pathlib
import re
import resource
import shutil
import subprocess

import pytest

import cli
import sql
from application_api import call
from http_api import Api
from key_interfaces import connect, listeners
from lake import create_lake_table, sync
from lost_logs import KEYED, create, data_of, fill, log_of, refusal, run_remedy
from query_workers import workers
from server import BINARY


@pytest.fixture
def server(make_server):
    return make_server(listeners()).start()


@pytest.mark.parametrize("layout", [(), KEYED], ids=["log", "keys"])
def test_the_shell_says_why_it_waits_for_an_offline_bucket(server, layout):
    create(server, "t", *layout)
    fill(server, "t", 0, 20, "upsert" if layout else "append")
    server.stop()
    shutil.rmtree(log_of(data_of(server)).parent)
    message, text = refusal(server.start()), "SELECT count(*) FROM t a JOIN t b USING (k)"
    warning, error = cli.failure(server, "sql", "--timeout", "2s", text).splitlines()
    assert warning.startswith("warning: ") and "the log is incomplete" in warning and "the log is incomplete" in error
    command = [BINARY, "sql", "--timeout", "1h", "--output", "csv", "--server", f"localhost:{server.port}", text]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as waiting:
        try:
            assert "the log is incomplete" in waiting.stderr.readline()
            run_remedy(server, message)
            assert (waiting.stdout.read().split()[-1], waiting.wait()) == ("0", 0)
        finally:
            waiting.kill()


def test_an_unknown_database_is_named(server):
    api = Api(server)
    sql.rows(server, "--write", "CREATE DATABASE shop; CREATE TABLE shop.t (k INT PRIMARY KEY); INSERT INTO shop.t VALUES (1)")
    for text in ("SELECT 1 AS k", "FROM shop.t"):
        assert not call(api, "/api/v2/sql", {"sql": text, "database": "shop"}).get("warnings")
        found = call(api, "/api/v2/sql", {"sql": text, "database": "shpo"})
        assert (found["rows"], found.get("warnings")) == ([{"k": 1}], ["database shpo of the field `database` not found"]), text
    for text in ("FROM t", "FROM t WHERE k = 1"):
        assert "shpo" in call(api, "/api/v2/sql", {"sql": text, "database": "shpo"}, 400)


def peak_bytes(server):
    return int(re.search(r"VmHWM:\s+(\d+) kB", pathlib.Path(f"/proc/{server.process.pid}/status").read_text())[1]) * 1024


@pytest.mark.parametrize("form", ["text", "binary", "literal"])
def test_the_server_does_not_decode_a_huge_array(server, form):
    def run(connection, count):
        keys, text = [333] * count + [1], "SELECT k FROM t WHERE k = ANY({})"
        array = "{" + ",".join(map(str, keys)) + "}"
        forms = {
            "text": (text.format("%s"), [array]),
            "binary": (text.format("%b"), [keys]),
            "literal": (text.format(f"'{array}'"),),
        }
        return connection.execute(*forms[form]).fetchall()

    sql.rows(server, "--write", "CREATE TABLE t (k BIGINT PRIMARY KEY); INSERT INTO t VALUES (1), (2)")
    with connect(server) as connection:
        assert run(connection, 1) == [(1,)]
        pathlib.Path(f"/proc/{server.process.pid}/clear_refs").write_text("5")  # It resets the peak.
        before = peak_bytes(server)
        assert run(connection, 650_000) == [(1,)]
    assert peak_bytes(server) - before < 32 << 20


def test_the_changed_keys_of_a_statement_count_against_its_memory_limit(server):
    upsert = "INSERT INTO {} SELECT repeat('k', 1000) || range, {} FROM range(0, 12000, {})"
    for table in ("a", "b"):
        create_lake_table(server, table, ["k STRING", "v INT"], "--primary-key", "k", "--buckets", "2")
        sql.rows(server, "--write", upsert.format(table, 1, 1))
        sync(server, table)
        sql.rows(server, "--write", upsert.format(table, 2, 1))
    query = "SELECT (SELECT sum(v) FROM a)::INT AS a, (SELECT sum(v) FROM b)::INT AS b"
    for limit, direct in (("1gb", 2), ("96mb", 1), ("40mb", 0)):
        flags = ["--memory-limit", limit, "-D", "strom.lake.cache.index-size=0"]  # With the index, no key stays in memory.
        plan, sums = sql.values(server, *flags, f"EXPLAIN (FORMAT json) {query}; {query}")
        assert (str(plan).count("strom_visible"), sums) == (direct, (24_000, 24_000)), limit


def test_the_connections_to_an_object_store_are_reserved(make_server, minio):
    def client_connections(options):
        server = make_server(options)
        server.limits = {resource.RLIMIT_NOFILE: 1024}
        return int(re.search(r"max_connections=(\d+)", server.start().text())[1])

    assert client_connections({}) - client_connections(minio.options() | {"strom.s3.max-connections": 48}) == 48


def test_a_query_worker_has_the_servers_priority(server):
    assert Api(server).sql("SELECT 1")[0] == 200
    assert {os.getpriority(os.PRIO_PROCESS, pid) for pid in workers(server.process.pid)} == {os.getpriority(os.PRIO_PROCESS, 0)}

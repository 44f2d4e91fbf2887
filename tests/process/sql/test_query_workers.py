"""Reused query workers with the real engine: what they keep, what they must not keep, and how they are shared.

test_http_sql.py provokes their failures with a stand-in.
"""

import concurrent.futures
import contextlib
import http.client
import json
import os
import signal

import pytest

import cli
import sql
from harness import poll
from http_api import ANY_PORT, Api
from query_workers import workers
from secured import SECURED, User, UserApi, password, start

ONE_WORKER = {**ANY_PORT, "strom.sql.max-workers": "1"}
# This is more than the buffers of a pipe and a socket hold together.
LARGE_ROWS = 30_000
LARGE = f"SELECT range AS n, repeat('x', 1000) AS text FROM range({LARGE_ROWS})"


def rows(api, text):
    status, document = api.sql(text)
    assert status == 200, document
    return document["rows"]


def refusal(api, text):
    status, document = api.sql(text)
    assert status != 200, document
    return status, document["error"]["message"]


@contextlib.contextmanager
def unread_download(api, text):
    connection = api.connect()
    with contextlib.closing(connection):
        connection.request("POST", "/api/v2/sql?format=jsonl", json.dumps({"sql": text}), {"Content-Type": "application/json"})
        response = connection.getresponse()
        assert response.status == 200
        yield response


def test_one_worker_sees_every_change_of_rows_schemas_tables_and_partitions(make_server):
    server = make_server({**ONE_WORKER, "strom.http.sql.write": "true"}).start()
    api = Api(server)
    assert refusal(api, "SELECT sum(k) FROM t")[0] == 400
    [worker] = workers(server.process.pid)
    sql.create(server, "t", ["k INT", "day STRING"], "--partition-by", "day")
    for k in (1, 2):
        cli.write(server, "append", "t", [{"k": k, "day": "a"}])
        assert rows(api, "SELECT sum(k) FROM t") == [[str(k)]]
        cli.strom(server, "partition", "drop", "t", "day=a")
    cli.strom(server, "sql", "--write", "ALTER TABLE t ADD COLUMN note STRING")
    assert api.sql("INSERT INTO t VALUES (3, 'a', 'new')")[1]["changed_rows"] == "1"
    assert api.sql("INSERT INTO t VALUES (4, 'b', 'new')")[1]["changed_rows"] == "1"
    assert rows(api, "SELECT sum(k), max(note) FROM t") == [["7", "new"]]
    cli.strom(server, "table", "drop", "t")
    assert "does not exist" in refusal(api, "SELECT sum(k) FROM t")[1]
    sql.create(server, "t", ["name STRING", "k INT"], "--primary-key", "k", "--buckets", "3")
    cli.write(server, "upsert", "t", [{"name": "again", "k": k} for k in range(9)])
    assert rows(api, "SELECT count(*), max(name) FROM t") == [["9", "again"]]
    assert workers(server.process.pid) == {worker}


def test_a_reused_worker_sees_the_current_lake_snapshot(make_server):
    server = make_server(ONE_WORKER).start()
    api = Api(server)
    for created in range(2):
        sql.create(server, "t", ["k INT"], "--set", "table.datalake.enabled=true")
        for count in (1, 2):
            cli.write(server, "append", "t", [{"k": created}])
            cli.strom(server, "lake", "sync", "t")
            assert rows(api, 'SELECT count(*), min(k) FROM "t$lake"') == [[str(count), str(created)]]
        cli.strom(server, "sql", "--write", "DROP TABLE t PURGE")


def test_requests_share_no_session_state_and_stay_in_the_sandbox(make_server, tmp_path):
    server = make_server(ONE_WORKER).start()
    api = Api(server)
    # Each worker has its own directory to spill to.
    state = """SELECT (SELECT list(name || regexp_replace(value, 'strom-spill-.{6}', '') ORDER BY name) FROM duckdb_settings()),
        (SELECT count(*) FROM duckdb_types()),
        (SELECT count(*) FROM duckdb_variables()), (SELECT count(*) FROM duckdb_tables()), (SELECT count(*) FROM duckdb_logs()),
        (SELECT count(*) FROM duckdb_prepared_statements()), (SELECT count(*) FROM duckdb_external_resource_types())"""
    before = rows(api, state)
    [worker] = workers(server.process.pid)
    draws = set()
    for _ in range(2):
        rows(api, "SELECT setseed(0.5)")
        draws.add(rows(api, "SELECT random()")[0][0])
    assert len(draws) == 2
    assert rows(api, "PIVOT (VALUES ('a'), ('b')) t(v) ON v USING count(*)") == [["1", "1"]]
    # A truncated result leaves a running query behind.
    assert api.sql("FROM range(1_000_000_000_000)")[1]["truncated"]
    (tmp_path / "private.csv").write_text("hunter2\n")
    for text in [f"FROM read_csv('{tmp_path}/private.csv')", f"COPY (SELECT 1) TO '{tmp_path}/out.csv'",
                 "SET TimeZone = 'Asia/Tokyo'", "SET enable_external_access = true", "SET VARIABLE a = 1",
                 "CREATE TEMP TABLE a AS SELECT 1", "PREPARE a AS SELECT 1", "BEGIN", "USE system", "LOAD httpfs",
                 "FROM enable_logging()", "FROM enable_profiling()", "FROM query('SET TimeZone = ''Asia/Tokyo''')"]:
        status, message = refusal(api, text)
        assert status == 400 and "hunter2" not in message, text
    [[spill]] = rows(api, "SELECT current_setting('temp_directory')")
    for form in ("AS", "AS MATERIALIZED", "AS NOT MATERIALIZED"):
        writing = f"WITH c {form} (COPY (SELECT 1) TO '{spill}/out.csv') SELECT * FROM c"
        for text in (writing, f"EXPLAIN ANALYZE {writing}", f"FROM query($${writing}$$)", f"FROM ({writing})"):
            assert refusal(api, text)[0] == 400, text
    assert not os.listdir(spill)
    assert rows(api, state) == before
    assert workers(server.process.pid) == {worker}
    rows(api, "FROM register_external_resource_type('x', kind := 'catalog', create_function := 'f')")
    assert rows(api, state) == before


def test_a_worker_serves_one_user_with_the_current_rights(make_server, tmp_path):
    server = start(make_server(SECURED | ONE_WORKER))
    admin = User(server, "admin")
    admin.fill("t", [{"k": 1, "v": "a"}])
    (tmp_path / "password").write_text(password("erin"))
    erin, count = UserApi(server, "erin"), "SELECT count(v) FROM t"
    seen = set()
    for _ in range(2):
        admin.strom("user", "create", "erin", "--new-password-file", tmp_path / "password")
        admin.grant("erin", "read", "--table", "fluss.t")
        assert rows(erin, count) == [["1"]]
        admin.revoke("erin", "read", "--table", "fluss.t")
        assert refusal(erin, count)[0] == 403
        admin.strom("user", "drop", "erin")
        assert refusal(erin, count)[0] == 401
        seen |= workers(server.process.pid)
    assert len(seen) == 1
    assert rows(UserApi(server, "admin"), count) == [["1"]]
    assert len(workers(server.process.pid) - seen) == 1
    assert refusal(UserApi(server, "bob"), count)[0] == 403


def test_fifty_simultaneous_queries_succeed_in_two_workers(make_server):
    server = make_server(ANY_PORT).start()
    sql.create(server, "t", ["k INT"])
    cli.write(server, "append", "t", [{"k": k} for k in range(100)])
    api = Api(server)
    with concurrent.futures.ThreadPoolExecutor(50) as pool:
        found = list(pool.map(lambda k: rows(api, f"SELECT count(*) FROM t WHERE k < {k}"), range(50)))
    assert found == [[[str(k)]] for k in range(50)]
    assert 1 <= len(workers(server.process.pid)) <= 2


def test_a_crash_or_a_disconnect_costs_only_its_own_query(make_server):
    server = make_server({**ONE_WORKER, "strom.http.sql.timeout": "1h"}).start()
    api = Api(server)
    with unread_download(api, LARGE) as response:
        [worker] = workers(server.process.pid)
        os.kill(worker, signal.SIGKILL)
        assert "signal 9" in ending_of(response)
    assert rows(api, "SELECT 1") == [["1"]]
    [worker] = workers(server.process.pid)
    with unread_download(api, LARGE):
        pass
    poll(lambda: worker not in workers(server.process.pid), "the worker of an abandoned query still runs")
    assert rows(api, "SELECT 2") == [["2"]]


def ending_of(response):
    """Returns the last line of a download that must lack its final chunk."""
    with pytest.raises(http.client.IncompleteRead) as cut:
        response.read()
    return cut.value.partial.splitlines()[-1].decode()


def test_a_client_that_does_not_read_keeps_its_result_but_not_its_worker(make_server):
    server = make_server(ONE_WORKER).start()
    api = Api(server)
    with unread_download(api, LARGE) as response:
        [worker] = workers(server.process.pid)
        assert rows(api, "SELECT 1") == [["1"]]
        assert [json.loads(line)["n"] for line in response.read().splitlines()] == list(range(LARGE_ROWS))
    assert workers(server.process.pid) == {worker}


def test_a_client_that_does_not_read_loses_a_result_that_exceeds_the_spool(make_server):
    api = Api(make_server({**ONE_WORKER, "strom.sql.spool-size": "4mb"}).start())
    with unread_download(api, LARGE) as response:
        assert rows(api, "SELECT 1") == [["1"]]
        assert "its client read nothing for 5 s" in ending_of(response)


def test_warnings_belong_to_their_own_request(make_server):
    server = make_server(ONE_WORKER).start()
    sql.create(server, "t", ["k INT"], "--primary-key", "k")
    cli.write(server, "upsert", "t", [{"k": 1}, {"k": 2}])
    api = Api(server)
    for _ in range(2):
        [warning] = api.sql("SELECT count(*) FROM t WHERE __timestamp > now() - INTERVAL 1 HOUR")[1]["warnings"]
        assert "have no __timestamp" in warning
        assert api.sql("SELECT count(*) FROM t")[1]["warnings"] == []

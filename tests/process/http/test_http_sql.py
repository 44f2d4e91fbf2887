"""POST /api/v1/sql. Cancellation and failures are provoked by a stand-in for strom-lake."""

import concurrent.futures
import json
import os
import re
import signal
import socket
import sys

import pytest

import cli
import sql
from cluster import runs
from harness import poll
from http_api import ANY_PORT, Api
from query_workers import workers
from secured import SECURED, User, UserApi
from secured import start as start_secured

# The query text says what it does. Otherwise it returns its request and its open file descriptors.
STAND_IN = """
import json, os, pathlib, signal, sys
if sys.argv[1] != "query":
    sys.exit(sys.stdin.read())

def send(kind, payload=""):
    sys.stdout.buffer.write(kind.encode() + len(payload).to_bytes(4, "big") + payload.encode())
    sys.stdout.buffer.flush()

while header := sys.stdin.buffer.read(5):
    request = json.loads(sys.stdin.buffer.read(int.from_bytes(header[1:], "big")))
    sql = request["sql"]
    send("A")
    row = [json.dumps(request), json.dumps(sorted(os.listdir("/proc/self/fd")))]
    result = json.dumps({"columns": [{"name": "a", "type": "VARCHAR"}] * 2, "rows": [row], "truncated": True, "elapsed_ms": 1})
    if sql.startswith("hang "):
        pathlib.Path(sql[5:] + ".tmp").write_text(str(os.getpid()))
        os.rename(sql[5:] + ".tmp", sql[5:])
        signal.pause()
    elif sql == "crash":
        os.kill(os.getpid(), signal.SIGKILL)
    elif sql == "unconfirmed":
        send("D", result)
        sys.exit()
    elif sql == "garbage":
        print("[1, 2", flush=True)
    elif sql == "flood":
        while True:
            send("D", "x" * (1 << 20))
    elif sql in ("invalid", "timeout", "memory", "failed"):
        send("E", json.dumps({"error": {"kind": sql, "message": "because"}}))
    else:
        send("D", result)
    send("Z")
    if sql == "leave":
        sys.exit(len(sys.stdin.buffer.read(5)))
"""


@pytest.fixture
def start(make_server, tmp_path):
    script = tmp_path / "stand-in"
    script.write_text(f"#!{sys.executable}{STAND_IN}")
    script.chmod(0o755)
    return lambda options=None: make_server({**ANY_PORT, "strom.lake.executable": script, **(options or {})}).start()


def start_hanging_query(api, pid_file):
    """Returns the open connection and the ID of the query's process."""
    body = json.dumps({"sql": f"hang {pid_file}"})
    connection = socket.create_connection(("localhost", api.port), timeout=20)
    head = f"POST /api/v1/sql HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: {len(body)}"
    connection.sendall(f"{head}\r\n\r\n{body}".encode())
    poll(pid_file.exists, "the query does not start")
    return connection, int(pid_file.read_text())


def only_worker(server):
    [worker] = workers(server.process.pid)
    return worker


def test_the_child_gets_the_limits_and_none_of_the_sockets(start):
    server = start({"strom.http.sql.max-rows": "5", "strom.http.sql.timeout": "20s", "s3.region": "north"})
    api = Api(server)
    assert api.get("cluster")["sql"] == {"enabled": True, "write": False, "max_rows": 5, "timeout_ms": 20_000}
    status, result = api.sql("SELECT\n1")
    request, descriptors = map(json.loads, result["rows"][0])
    assert (status, result["truncated"], descriptors) == (200, True, ["0", "1", "2", "3"])
    assert [request[key] for key in ["sql", "server", "row_limit", "time_limit_ms"]] == [
        "SELECT\n1", f"localhost:{server.port}", 5, 20_000]
    assert request["options"]["s3.region"] == "north"


def test_only_json_from_the_same_origin_is_accepted(start):
    api = Api(start())
    own = f"http://localhost:{api.port}"
    assert api.sql("x", Origin=own)[0] == 200
    assert api.sql("x", **{"Origin": "https://proxy.example", "Sec-Fetch-Site": "same-origin"})[0] == 200
    assert api.sql("x", **{"Content-Type": "Application/JSON; charset=utf-8"})[0] == 200
    for headers in [{"Origin": "http://evil.example"}, {"Origin": "null"}, {"Origin": "http://localhost:1"},
                    {"Sec-Fetch-Site": "same-site"}, {"Host": "evil.example", "Origin": "http://evil.example"}]:
        assert api.sql("x", **headers)[0] == 403, headers
    for kind in ["text/plain", "application/x-www-form-urlencoded", "text/plain; application/json", ""]:
        assert api.sql("x", **{"Content-Type": kind})[0] == 415, kind
    for body in [b"", b"[]", b'{"sql": 1}', b'{"sql": "x", "server": "y"}', b'{"sql": "\xff"}', b"[" * 30_000 + b"]" * 30_000]:
        assert api.call("POST", "sql", body=body, headers={"Content-Type": "application/json"})[0] == 400


def test_a_failing_query_does_not_harm_the_server(start):
    server = start()
    api = Api(server)
    expected = {"invalid": (400, "because"), "memory": (400, "because"), "timeout": (504, "because"), "failed": (503, "because"),
                "crash": (500, "signal 9"), "garbage": (500, "without a result"), "flood": (500, "wrote more than"),
                "unconfirmed": (500, "exit status 0")}
    for text, (status, message) in expected.items():
        found, document = api.sql(text)
        assert found == status and message in document["error"]["message"], text
    assert api.sql("x")[0] == 200
    server.stop()


def test_a_query_is_killed_when_its_client_disconnects_or_the_server_stops(start, tmp_path):
    server = start({"strom.http.sql.max-concurrent": "1", "strom.sql.queue.size": "0", "strom.http.sql.timeout": "1h"})
    api = Api(server)
    connection, process = start_hanging_query(api, tmp_path / "first")
    assert api.sql("x")[0] == 429
    assert os.getpriority(os.PRIO_PROCESS, process) == os.getpriority(os.PRIO_PROCESS, server.process.pid)
    connection.close()
    poll(lambda: not os.path.exists(f"/proc/{process}"), "the query is not killed and reaped")
    connection, process = start_hanging_query(api, tmp_path / "second")
    with connection:
        server.stop()
    assert not runs(process)


def test_a_query_times_out(start, tmp_path):
    status, document = Api(start({"strom.http.sql.timeout": "200ms"})).sql(f"hang {tmp_path}/pid")
    assert status == 504 and "strom.http.sql.timeout" in document["error"]["message"]


def test_the_next_query_runs_in_the_same_worker_unless_that_is_dead_or_outdated(start, tmp_path):
    server = start()
    api = Api(server)
    assert api.sql("invalid")[0] == 400
    worker = only_worker(server)
    connection, process = start_hanging_query(api, tmp_path / "pid")
    connection.close()
    assert process == worker
    poll(lambda: not os.path.exists(f"/proc/{process}"), "the query is not killed and reaped")
    assert api.sql("x")[0] == 200
    os.kill(only_worker(server), signal.SIGKILL)
    assert api.sql("x")[0] == 200
    replacement = tmp_path / "new"
    replacement.write_text((tmp_path / "stand-in").read_text().replace("because", "upgraded"))
    replacement.chmod(0o755)
    replacement.rename(tmp_path / "stand-in")
    assert api.sql("invalid")[1]["error"]["message"] == "upgraded"
    remaining = workers(server.process.pid)
    server.stop()
    assert remaining and not any(map(runs, remaining))


def test_a_request_that_a_worker_never_accepted_runs_in_a_new_one(start):
    api = Api(start())
    assert [api.sql(text)[0] for text in ("leave", "leave", "x")] == [200] * 3


def test_an_idle_worker_exits(start):
    server = start({"strom.sql.worker-idle-timeout": "50ms"})
    assert Api(server).sql("x")[0] == 200
    poll(lambda: not workers(server.process.pid), "the idle worker still runs")
    assert Api(server).sql("x")[0] == 200


def test_queries_wait_in_a_bounded_queue(start, tmp_path):
    api = Api(start({"strom.http.sql.max-concurrent": "1", "strom.sql.max-workers": "2", "strom.sql.queue.size": "3",
                     "strom.http.sql.timeout": "1h"}))
    connection, _ = start_hanging_query(api, tmp_path / "pid")
    with concurrent.futures.ThreadPoolExecutor(4) as pool, connection:
        calls = [pool.submit(api.sql, "x") for _ in range(4)]
        status, document = next(concurrent.futures.as_completed(calls)).result()
    assert status == 429 and "1 running and 3 waiting queries" in document["error"]["message"]
    assert sorted(call.result()[0] for call in calls) == [200, 200, 200, 429]


def test_a_query_waits_only_until_the_queues_timeout(start, tmp_path):
    api = Api(start({"strom.sql.max-workers": "1", "strom.sql.queue.timeout": "50ms", "strom.http.sql.timeout": "1h"}))
    connection, _ = start_hanging_query(api, tmp_path / "pid")
    with connection:
        status, document = api.sql("x")
    assert status == 429 and "strom.sql.queue.timeout" in document["error"]["message"]


def test_queries_can_be_disabled(start):
    api = Api(start({"strom.http.sql.enabled": "false"}))
    status, document = api.sql("x")
    assert status == 403 and "strom.http.sql.enabled" in document["error"]["message"]
    assert not api.get("cluster")["sql"]["enabled"]


def test_queries_with_the_real_engine(make_server, tmp_path):
    server = make_server({**ANY_PORT, "strom.http.sql.max-rows": "2"}).start()
    api = Api(server)
    cli.strom(server, "table", "create", "t", "--column", "id BIGINT", "--column", "name STRING")
    cli.write(server, "append", "t", [{"id": 1, "name": "a"}, {"id": 2, "name": "b"}, {"id": 2**63 - 1}])
    status, result = api.sql("SELECT id, name FROM t ORDER BY id DESC")
    assert status == 200, result
    assert [column["name"] for column in result["columns"]] == ["id", "name"]
    assert (result["rows"], result["truncated"]) == ([[str(2**63 - 1), None], ["2", "b"]], True)
    (tmp_path / "private.csv").write_text("hunter2\n")
    for text in ["SELECT * FROM absent", "DROP TABLE t", f"SELECT * FROM read_csv('{tmp_path}/private.csv')"]:
        status, document = api.sql(text)
        assert status == 400 and "hunter2" not in str(document), document
    worker = only_worker(server)
    server.process.kill()
    poll(lambda: not runs(worker), "the worker outlives its server")


def test_writes_report_their_count_and_have_their_callers_rights(make_server):
    server = start_secured(make_server(SECURED | {"strom.http.sql.write": "true"}))
    admin, bob = UserApi(server, "admin"), UserApi(server, "bob")
    assert admin.get("cluster")["sql"]["write"]
    assert admin.sql("CREATE TABLE t (k INT PRIMARY KEY, v VARCHAR)")[0] == 200
    assert admin.sql("INSERT INTO t VALUES (1, 'a'), (2, 'b')")[1]["changed_rows"] == "2"
    User(server, "admin").grant("bob", "read", "--table", "fluss.t")
    for text in ["INSERT INTO t VALUES (3, 'c')", "DELETE FROM t", "DROP TABLE t"]:
        assert bob.sql(text)[0] == 403, text
    for headers in [{"Origin": "http://other.example"}, {"Sec-Fetch-Site": "cross-site"}]:
        assert admin.sql("DELETE FROM t", **headers)[0] == 403
    result = bob.sql("SELECT count(*) FROM t")[1]
    assert (result["rows"], result["changed_rows"]) == ([["2"]], None)


@pytest.mark.full
def test_a_write_reports_its_count_at_the_time_limit(make_server):
    server = make_server({**ANY_PORT, "strom.http.sql.write": "true", "strom.http.sql.timeout": "2s"}).start()
    sql.create(server, "t", ["n BIGINT"])
    status, document = Api(server).sql("INSERT INTO t FROM range(1_000_000_000_000_000) WHERE range < 300_000 OR range % 7 = 8")
    assert status == 504, document
    # On a loaded machine the limit can pass before the write begins.
    count = re.search(r"(\d+) rows were acknowledged", document["error"]["message"])
    [(stored,)] = sql.values(server, "SELECT count(*) FROM t")
    assert stored >= int(count[1]) if count else stored == 0

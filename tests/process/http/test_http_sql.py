"""POST /api/v1/sql. Cancellation and failures are provoked by a stand-in for strom-lake."""

import contextlib
import json
import os
import pathlib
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
from secured import SECURED, User, UserApi
from secured import start as start_secured

# The query text says what it does. Otherwise it returns its request and its open file descriptors.
STAND_IN = """
import json, os, pathlib, signal, sys
request = json.loads(sys.stdin.readline())
if sys.argv[1] != "query":
    sys.exit(sys.stdin.read())
sql = request["sql"]
if sql.startswith("hang "):
    pathlib.Path(sql[5:] + ".tmp").write_text(str(os.getpid()))
    os.rename(sql[5:] + ".tmp", sql[5:])
    signal.pause()
elif sql == "crash":
    os.kill(os.getpid(), signal.SIGKILL)
elif sql == "garbage":
    print("[1, 2")
elif sql == "flood":
    while True:
        sys.stdout.write("x" * (1 << 20))
elif sql in ("invalid", "timeout", "memory", "failed"):
    print(json.dumps({"error": {"kind": sql, "message": "because"}}))
else:
    row = [json.dumps(request), json.dumps(sorted(os.listdir("/proc/self/fd")))]
    print(json.dumps({"columns": [{"name": "a", "type": "VARCHAR"}] * 2, "rows": [row], "truncated": True, "elapsed_ms": 1}))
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


def waiting_process(server):
    """Returns the ID of the process that waits for the server's next query."""
    found = []

    def started():
        for path in pathlib.Path(f"/proc/{server.process.pid}/task").glob("*/children"):
            with contextlib.suppress(OSError):
                found.extend(int(pid) for pid in path.read_text().split()
                             if b"--wait" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes())
        return found

    poll(started, "no process waits")
    return found[0]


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
                "crash": (500, "signal 9"), "garbage": (500, "without a result"), "flood": (500, "wrote more than")}
    for text, (status, message) in expected.items():
        found, document = api.sql(text)
        assert found == status and message in document["error"]["message"], text
    assert api.sql("x")[0] == 200
    server.stop()


def test_a_query_is_killed_when_its_client_disconnects_or_the_server_stops(start, tmp_path):
    server = start({"strom.http.sql.max-concurrent": "1", "strom.http.sql.timeout": "1h"})
    api = Api(server)
    connection, process = start_hanging_query(api, tmp_path / "first")
    assert api.sql("x")[0] == 429
    assert os.getpriority(os.PRIO_PROCESS, process) >= 10
    connection.close()
    poll(lambda: not os.path.exists(f"/proc/{process}"), "the query is not killed and reaped")
    connection, process = start_hanging_query(api, tmp_path / "second")
    with connection:
        server.stop()
    assert not runs(process)


def test_a_query_times_out(start, tmp_path):
    status, document = Api(start({"strom.http.sql.timeout": "200ms"})).sql(f"hang {tmp_path}/pid")
    assert status == 504 and "strom.http.sql.timeout" in document["error"]["message"]


def test_the_next_query_runs_in_a_waiting_process_unless_that_is_dead_or_outdated(start, tmp_path):
    server = start()
    api = Api(server)
    assert api.sql("x")[0] == 200
    waiting = waiting_process(server)
    connection, process = start_hanging_query(api, tmp_path / "pid")
    connection.close()
    assert process == waiting
    poll(lambda: not os.path.exists(f"/proc/{process}"), "the query is not killed and reaped")
    os.kill(waiting_process(server), signal.SIGKILL)
    assert api.sql("x")[0] == 200
    waiting_process(server)
    replacement = tmp_path / "new"
    replacement.write_text((tmp_path / "stand-in").read_text().replace("because", "upgraded"))
    replacement.chmod(0o755)
    replacement.rename(tmp_path / "stand-in")
    assert api.sql("invalid")[1]["error"]["message"] == "upgraded"
    waiting = waiting_process(server)
    server.stop()
    assert not runs(waiting)


def test_a_request_that_the_waiting_process_never_read_runs_in_a_new_one(start, tmp_path):
    script = tmp_path / "stand-in"
    exit_unread = "import select, sys\nif '--wait' in sys.argv: select.select([0], [], []); sys.exit(1)\nimport json"
    script.write_text(script.read_text().replace("import json", exit_unread))
    server = start()
    assert Api(server).sql("x")[0] == 200
    waiting_process(server)
    assert Api(server).sql("x")[0] == 200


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
    waiting = waiting_process(server)
    server.process.kill()
    poll(lambda: not runs(waiting), "the waiting process outlives its server")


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

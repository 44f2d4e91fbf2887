"""The strom-lake children fit into a container's memory beside the server, and the OOM killer prefers them to it."""

import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import threading

import psycopg
import pytest

import cli
from fake_lake import FakeLake
from harness import poll
from http_api import ANY_PORT, Api
from key_interfaces import connect, listeners
from namespaces import with_memory_limit
from query_workers import workers
from server import BINARY

MIB = 1 << 20
LAKE_TABLE = ["table", "create", "t", "--column", "k INT", "--set", "table.datalake.enabled=true"]
EMPTY_RESULT = '{"columns": [], "rows": []}'
LARGE_LIST = "SELECT len(list(range::VARCHAR)) FROM range(200000000)"


@pytest.fixture
def start(make_server):
    """Returns a function that starts a server under a memory limit."""

    def run(limit, options):
        server = make_server({**ANY_PORT, **options})
        server.log = server.directory / "server.log"
        with open(server.log, "wb") as log:
            command = [*with_memory_limit(limit), BINARY, "server", *server.arguments()]
            server.process = subprocess.Popen(command, cwd=server.directory, stdout=log, stderr=log)
        server.wait_for(lambda: "serves Fluss clients" in server.text(), "did not start")
        assert f"memory_bytes={limit}" in server.text()
        return server

    return run


@contextlib.contextmanager
def service(log, ready, *arguments):
    """Runs a command under a limit of 512 MiB, and yields once it has printed `ready`."""
    with open(log, "wb") as out:
        process = subprocess.Popen([*with_memory_limit(512 * MIB), BINARY, *arguments], stdout=out, stderr=out)
    try:
        poll(lambda: ready in log.read_text(), "the command has not started")
        yield
    finally:
        process.kill()
        process.wait()


@pytest.mark.parametrize(("limit", "queries"), [(512 * MIB, 1), (1024 * MIB, 1), (2048 * MIB, 2), (2048 * MIB, 4)])
def test_queries_and_the_worker_get_a_third_of_the_memory(start, tmp_path, limit, queries):
    lake = FakeLake(tmp_path)
    server = start(limit, lake.options | ({"strom.http.sql.max-concurrent": queries} if queries > 2 else {}))
    cli.strom(server, *LAKE_TABLE)
    worker = lake.worker()["options"]
    lake.respond(EMPTY_RESULT)
    assert Api(server).sql("SELECT 1")[0] == 200
    [query] = lake.calls("query")
    assert (query["memory_limit_bytes"] + query.get("scan_memory_bytes", 256 * MIB)) * queries <= limit / 4
    assert int(worker["strom.lake.memory"].removesuffix("mb")) * MIB <= limit / 12
    assert worker.get("strom.lake.lookup.processes", "2") == ("1" if limit < 2048 * MIB else "2")


def test_a_configured_budget_takes_precedence(start, tmp_path):
    lake = FakeLake(tmp_path)
    cli.strom(start(512 * MIB, lake.options | {"strom.lake.memory": "100mb"}), *LAKE_TABLE)
    assert lake.worker()["options"]["strom.lake.memory"] == "100mb"


def test_the_smallest_share_runs_a_query_and_ends_a_large_one(start):
    server = start(512 * MIB, {})
    cli.strom(server, *LAKE_TABLE)
    cli.write(server, "append", "t", [{"k": k} for k in range(50_000)])
    cli.strom(server, "lake", "sync", "t")
    api = Api(server)
    assert api.sql("SELECT count(DISTINCT k) FROM t")[1]["rows"] == [["50000"]]
    status, response = api.sql(LARGE_LIST)
    assert status == 400
    assert "memory limit of 64mb" in json.dumps(response)
    assert api.sql("SELECT count(DISTINCT k) FROM t")[1]["rows"] == [["50000"]]


def test_a_separate_worker_fits_its_container(server, tmp_path):
    log = tmp_path / "tier.log"
    with service(log, "worker started", "tier", "--server", f"localhost:{server.port}", "-D", "strom.logging.level=info"):
        assert re.search(r"memory_bytes=(\d+)", log.read_text())[1] == str(128 * MIB)


@pytest.mark.parametrize(("flags", "warns"), [(["--max-queries", "3"], False), ([], False), (["--memory-limit", "1gb"], True)])
def test_flight_warns_if_its_queries_do_not_fit(server, tmp_path, flags, warns):
    log = tmp_path / "flight.log"
    with service(log, "is listening", "flight", "--listen", "127.0.0.1:0", "--server", f"localhost:{server.port}", *flags):
        assert ("can exceed the available memory of 512 MiB" in log.read_text()) == warns


def test_the_oom_killer_prefers_a_foreground_child_to_the_server(make_server, tmp_path):
    """Historical lookups start their processes the same way as the catalog."""
    lake = FakeLake(tmp_path)
    score = tmp_path / "score"
    lake.respond(f"open('{score}', 'w').write(open('/proc/self/oom_score_adj').read()); print('{{\"error_code\": 0}}')")
    server = make_server(lake.options).start()
    own = pathlib.Path(f"/proc/{server.process.pid}/oom_score_adj")
    own.write_text("600")  # Kubernetes sets such a score.
    cli.strom(server, *LAKE_TABLE)
    assert int(score.read_text()) == 1000


def test_a_worker_sorts_five_times_its_memory_and_leaves_no_file(start, tmp_path, monkeypatch):
    temporary = tmp_path / "temporary"
    temporary.mkdir()
    monkeypatch.setenv("TMPDIR", str(temporary))
    server = start(2048 * MIB, listeners() | {"strom.sql.spill-size": "1gb"})  # A query gets 128 MiB.
    query = """SELECT min(text) FROM (SELECT md5(range::VARCHAR) || repeat('x', 288) AS text, range
               FROM range({0}) ORDER BY range DESC OFFSET {0} - 1) AS sorted"""
    with connect(server) as port:
        assert port.execute(query.format(2_200_000)).fetchall() == [("cfcd208495d565ef66e7dff9f98764da" + "x" * 288,)]
        poll(lambda: not list(temporary.glob("strom-spill-*/*.tmp")), "a query leaves files")
        with pytest.raises(psycopg.Error, match=r"strom\.sql\.spill-size"):
            port.execute(query.format(100_000_000))

        def kill_spilling_worker():
            poll(lambda: list(temporary.glob("strom-spill-*/*.tmp")), "the query does not spill")
            for pid in workers(server.process.pid):
                os.kill(pid, signal.SIGKILL)

        poll(lambda: not list(temporary.glob("strom-spill-*/*.tmp")), "a failed query leaves files")
        killer = threading.Thread(target=kill_spilling_worker)
        killer.start()
        with pytest.raises(psycopg.Error):
            port.execute(query.format(100_000_000))
        killer.join()
        poll(lambda: not list(temporary.glob("strom-spill-*")), "a killed worker leaves files")

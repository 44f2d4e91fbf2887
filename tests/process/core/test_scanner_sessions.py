"""Strom's client follows a log in fetch sessions, and with full fetches where the server has none."""

import json
import subprocess

import cli
import secured
from ports import free_port
from server import BINARY
from status_api import Metrics

ROWS = 60  # that `bench latency` writes, with those of its warm-up


def follow(server, table, buckets):
    """Returns when a reader has got every row."""
    arguments = ["bench", "latency", table, "--rate", ROWS // 3, "--seconds", 1, "--buckets", buckets, "--output", "json"]
    assert json.loads(cli.strom(server, *map(str, arguments)))["rows"] == ROWS // 3


def test_a_row_costs_the_same_beside_quiet_buckets(make_server):
    port, buckets = free_port(), 300
    server = make_server({"strom.http.listen": f"localhost:{port}"}).start()
    follow(server, "bench.wide", buckets)
    metrics = Metrics(port)
    # Only the first request names all buckets, and each row is looked at when it comes, and again at the next offset.
    assert metrics.one("strom_fetch_bucket_reads_total") <= buckets + 4 * ROWS
    assert metrics.one("strom_fetch_sessions_opened_total") == 1
    assert metrics.sum("request_requestBytes_sum", request="fetchLogClient") <= 30 * buckets + 200 * ROWS


def test_a_server_without_sessions_gets_full_fetches(make_server):
    port = free_port()
    server = make_server({"strom.http.listen": f"localhost:{port}", "strom.memory.fetch-sessions": "0b"}).start()
    follow(server, "bench.rows", 8)
    assert Metrics(port).one("strom_fetch_sessions_opened_total") == 0


def test_a_revoked_grant_ends_a_scan_that_follows(make_server):
    server = secured.start(make_server(secured.SECURED))
    admin, table = secured.User(server, "admin"), ["--table", "fluss.t"]
    admin.fill("fluss.t", [{"k": 1, "v": "granted"}])
    admin.grant("alice", "read", *table)
    command, login = [BINARY, "scan", "fluss.t", "--follow", "--output", "json"], secured.User(server, "alice").environment
    with subprocess.Popen(command, env=login, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as scan:
        try:
            assert json.loads(scan.stdout.readline())["k"] == 1
            admin.grant("bob", "read", *table)  # Any change of the rules makes the client open another session.
            admin.write("fluss.t", [{"k": 2, "v": "granted"}])
            assert json.loads(scan.stdout.readline())["k"] == 2
            admin.revoke("alice", "read", *table)
            rows, error = scan.communicate(timeout=60)
            assert (scan.returncode, rows) == (1, "") and "READ" in error, error
        finally:
            scan.kill()

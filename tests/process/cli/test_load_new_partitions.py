"""--timeout limits the wait for each new partition, not that for all the partitions of a write."""

import json
import re
import signal
import struct
import subprocess
import threading

import pytest

import cli
import sql
import wire
from counting_relay import CountedConnection, CountingRelay
from harness import poll
from server import BINARY

ROWS = [{"k": 1, "p": p} for p in range(25)]
CSV = "k,p\n" + "".join(f"1,{row['p']}\n" for row in ROWS)


class SlowCoordinator(CountedConnection):
    def on_request(self, frame):
        if struct.unpack_from(">h", frame, 4)[0] == wire.CREATE_PARTITION:
            self.server.released.wait(self.server.delay_s)
        return super().on_request(frame)


@pytest.fixture
def relay(make_server):
    server = make_server()
    with CountingRelay(server) as relay:
        relay.RequestHandlerClass, relay.released, relay.delay_s = SlowCoordinator, threading.Event(), 0.3
        server.start()
        yield relay
        relay.released.set()


@pytest.mark.full
@pytest.mark.parametrize(("keyed", "command", "stdin"), [
    (False, ["append", "t", "--format", "csv"], CSV),
    (False, ["append", "t", "--format", "json"], "\n".join(map(json.dumps, ROWS))),
    (True, ["upsert", "t", "--format", "csv"], CSV),
    (False, ["sql", "--write", "INSERT INTO t SELECT 1, range FROM range(25)"], ""),
    (True, ["sql", "--write", "INSERT INTO t SELECT 1, range FROM range(25)"], ""),
], ids=["block", "rows", "upsert", "insert", "keyed insert"])
def test_a_write_that_makes_progress_outlasts_the_timeout(relay, keyed, command, stdin):
    sql.create(relay, "t", ["k INT", "p INT"], "--partition-by", "p", *(["--primary-key", "k,p"] if keyed else []))
    cli.strom(relay, *command, "--timeout", "5s", stdin=stdin)
    assert sql.rows(relay, "FROM t ORDER BY p") == ROWS


@pytest.mark.full
def test_a_partition_that_is_never_created_ends_the_write(relay):
    sql.create(relay, "t", ["k INT", "p INT"], "--partition-by", "p")
    relay.delay_s = None
    message = cli.failure(relay, "append", "t", "--format", "csv", "--timeout", "2s", stdin=CSV)
    assert "timed out" in message
    assert "The 0 rows before it were appended" in message


@pytest.mark.full
def test_an_interrupted_load_gets_no_more_time(relay, tmp_path):
    sql.create(relay, "t", ["k INT", "p INT"], "--partition-by", "p")
    (tmp_path / "rows.csv").write_text(CSV)
    command = [BINARY, "append", "t", tmp_path / "rows.csv", "--timeout", "3s", "--server", relay.address]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
        poll(lambda: relay.counts[wire.CREATE_PARTITION] >= 2, "the load has not started")
        process.send_signal(signal.SIGINT)
        stored = int(re.search(r"resume with --skip-rows (\d+)", process.stderr.read())[1])
    assert 0 < stored < len(ROWS)
    assert sql.rows(relay, "FROM t ORDER BY p") == ROWS[:stored]
    cli.strom(relay, "append", "t", tmp_path / "rows.csv", "--skip-rows", stored)
    assert sql.rows(relay, "FROM t ORDER BY p") == ROWS

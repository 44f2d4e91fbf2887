"""Unmodified Fluss clients read a tiered log on both read paths, and Strom opens a log that Fluss has tiered."""

import contextlib
import json
import os
import re
import signal
import subprocess
import types

import pytest

from cli import run, scan, strom, write
from cluster import runs
from harness import poll
from server import BINARY, ROOT
from tiering import TIERING, local_bases, wait_until_tiered

ORACLE = ROOT / "tests/compat/oracle/oracle"
PROGRAMS = ROOT / "tests/compat/remote_log"
ROWS = [{"k": k, "v": f"value-{k}"} for k in range(100)]


def output(*command):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=170, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def reader(client, temporary):
    if client == "python":
        return [output(ROOT / "tests/compat/python/interpreter"), PROGRAMS / "read.py"]
    class_path = output(ROOT / "tools/java_program", client, PROGRAMS)
    options = ["-XX:TieredStopAtLevel=1", "--add-opens=java.base/java.nio=ALL-UNNAMED", f"-Djava.io.tmpdir={temporary}"]
    return ["java", *options, "-cp", class_path, "Read"]


def create_and_fill(target):
    strom(target, "table", "create", "t", "--column", "k INT", "--column", "v STRING", "--buckets", "1",
          "--set", "table.log.tiered.local-segments=1")  # fmt: skip
    for first in range(0, len(ROWS), 10):
        write(target, "append", "t", ROWS[first : first + 10])


@pytest.mark.parametrize("read_through", ["true", "false"])
@pytest.mark.parametrize(
    "client", ["python", *(pytest.param(version, marks=pytest.mark.full) for version in ("1.0.0", "0.9.1-incubating"))]
)
def test_fluss_client_reads_remote_rows(make_server, tmp_path, client, read_through):
    options = {"remote.data.dir": tmp_path / "remote", "strom.remote.read-through": read_through}
    server = make_server({**TIERING, **options, "log.segment.file-size": "1500b"}).start()
    create_and_fill(server)
    wait_until_tiered(server.options["data.dir"])
    command = [*reader(client, tmp_path), f"localhost:{server.port}", "t"]
    assert output(*command, 100, -2).splitlines() == [f"{row['k']} {row['k']} {row['v']}" for row in ROWS]
    assert output(*command, 85, 15, "v").splitlines() == [f"{row['k']} {row['v']}" for row in ROWS[15:]]


@pytest.fixture
def fluss(tmp_path):
    """The Java server 0.9.1 with tiny segments."""
    home = tmp_path / "fluss"
    options = {**TIERING, "log.segment.file-size": "1500b", "remote.log.task-interval-duration": "500ms"}
    try:
        bootstrap = output(ORACLE, "start", home, *(f"{key}={value}" for key, value in options.items()))
        yield types.SimpleNamespace(home=home, port=int(bootstrap.rpartition(":")[2]))
    finally:
        output(ORACLE, "stop", home)


def stop_fluss(fluss):
    """Stops the Java servers gracefully, and leaves ZooKeeper running."""
    for name in ("tablet-0", "coordinator"):
        pid = int((fluss.home / f"{name}.pid").read_text())
        os.kill(pid, signal.SIGTERM)
        poll(lambda pid=pid: not runs(pid), f"{name} does not stop", 60)
        (fluss.home / f"{name}.pid").unlink()


def migration_report(fluss):
    own = ["-D", "tablet-server.id=0", "-D", f"data.dir={fluss.home / 'data-0'}"]
    command = [BINARY, "migrate", "check", "--config", fluss.home / "conf/server.yaml", *own, "--output", "json"]
    return json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=False).stdout)


def start_strom(fluss, stack):
    """Starts Strom on the ports, directories and ZooKeeper of the Java servers."""
    zookeeper = re.search(r"zookeeper.address: (\S+)", (fluss.home / "conf/server.yaml").read_text())[1]
    options = {**TIERING, "log.segment.file-size": "1500b", "server.data-disk.write-limit-ratio": "1"}
    options |= {"zookeeper.address": zookeeper, "remote.data.dir": fluss.home / "remote", "tablet-server.id": 0}
    for role, name in (("coordinator", "coordinator"), ("tablet", "tablet-0")):
        listener = f"FLUSS://localhost:{(fluss.home / f'{name}.port').read_text().strip()}"
        settings = {**options, "bind.listeners": listener, "data.dir": fluss.home / "data-0"}
        process = subprocess.Popen([BINARY, role, *(f"-D{key}={value}" for key, value in settings.items())])
        stack.callback(process.wait)
        stack.callback(process.kill)


@pytest.mark.full
def test_log_tiered_by_fluss_opens_whole(fluss):
    create_and_fill(fluss)
    data = fluss.home / "data-0"
    poll(lambda: len(local_bases(data)) == 1, "Fluss has not deleted its local segments", 60)
    assert scan(fluss, "t") == ROWS  # by download, the only way that Fluss has
    assert scan(fluss, "t", "--from", "15", "--columns", "v") == [{"v": row["v"]} for row in ROWS[15:]]
    strom(fluss, "table", "create", "keyed", "--column", "p STRING", "--column", "k INT", "--column", "v STRING",
          "--primary-key", "p,k", "--partition-by", "p", "--buckets", "2")  # fmt: skip
    keyed = [{"p": "ab"[row["k"] // 50], **row} for row in ROWS]
    write(fluss, "upsert", "keyed", keyed)
    poll(lambda: len(list((fluss.home / "remote").glob("kv/fluss/keyed-*/*/*/snap-*/_METADATA"))) >= 4, "no snapshots", 60)
    assert len(migration_report(fluss)["errors"]) == 2, "the coordinator and the tablet server are running"
    stop_fluss(fluss)
    report = migration_report(fluss)
    assert (report["errors"], report["logs"]) == ([], 5)
    assert report["remote_segments"] > 0
    assert report["kv_snapshots"] > 0
    with contextlib.ExitStack() as stack:
        start_strom(fluss, stack)
        poll(lambda: run(fluss, "table", "info", "t", "--buckets").returncode == 0, "Strom does not serve the table", 60)
        assert scan(fluss, "t") == ROWS
        assert sorted(scan(fluss, "keyed"), key=lambda row: row["k"]) == keyed
        assert scan(fluss, "t", "--from", "2000-01-01T00:00:00Z", "--columns", "k") == [{"k": row["k"]} for row in ROWS]
        for first in range(0, len(ROWS), 10):
            write(fluss, "append", "t", ROWS[first : first + 10])
        poll(lambda: local_bases(data, "t")[0] > len(ROWS), "Strom does not continue the remote log")
        assert scan(fluss, "t") == ROWS + ROWS

"""Runs `strom ingest` against a Server or a Cluster."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import signal
import threading

import pytest

from cli import failure, scan, strom
from harness import poll
from server import Server

INGEST_OPTIONS = {"strom.ingest.checkpoint-interval": "200ms"}
LIMIT_S = 90


@pytest.fixture(scope="module")
def ingest_server(tmp_path_factory):
    """A standalone server that a module's tests share, so each needs a pipeline name of its own."""
    with Server(tmp_path_factory.mktemp("ingest")).with_options(INGEST_OPTIONS) as server:
        yield server.start()


def worker_pids(server_pid):
    """Returns the ingest workers that are children of a standalone server or a coordinator."""
    found = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            parent = int((process / "stat").read_bytes().rpartition(b")")[2].split()[1])
            if parent == server_pid and b"ingest-worker" in (process / "cmdline").read_bytes():
                found.append(int(process.name))
    return found


@contextlib.contextmanager
def repeating(step, pause_s):
    """Calls `step` before the block, repeatedly in a thread during it, and after it. An exception of `step` fails the block."""
    ended = threading.Event()

    def repeat():
        while not ended.wait(pause_s):
            step()

    step()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(repeat)
        try:
            yield
        finally:
            ended.set()
            running.result()
    step()


class Pipeline:
    """One pipeline, whose tables are in the database of its name. A `with` block drops it at the end."""

    def __init__(self, target, name):
        self.target, self.name = target, name

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.run("drop", "--force", "--if-exists")

    def run(self, command, *arguments):
        """Returns the JSON output of `strom ingest COMMAND NAME ARGUMENT...`, which must succeed."""
        return json.loads(strom(self.target, "ingest", command, self.name, *arguments, "--output", "json"))

    def failure(self, command, *arguments):
        """Returns the error of a command that must fail."""
        return failure(self.target, "ingest", command, self.name, *arguments)

    def create(self, *arguments):
        self.run("create", *arguments)
        return self

    def sync(self):
        """Returns the status once the source's present state has arrived."""
        return self.run("sync", "--max-wait", f"{LIMIT_S}s")

    def status(self):
        return self.run("status")

    def tables(self):
        """Returns the status of each table by its target name."""
        return {table["table"]: table for table in self.status()["tables"]}

    def wait_for(self, condition):
        """Returns the first status that meets the condition."""
        last = {}

        def is_met():
            last.update(self.status())
            return condition(last)

        try:
            poll(is_met, f"pipeline {self.name} did not reach the expected status", LIMIT_S, 0.05)
        except AssertionError as error:
            raise AssertionError(f"{error}: {last}") from None
        return last

    def rows(self, table, key="id"):
        return sorted(scan(self.target, f"{self.name}.{table}"), key=lambda row: row[key])

    def column_types(self, table):
        """Returns the type of each of the target's columns, in their order."""
        info = json.loads(strom(self.target, "table", "info", f"{self.name}.{table}", "--output", "json"))
        return {column["name"]: column["type"].removesuffix(" NOT NULL") for column in info["columns"]}

    def changelog(self, table, *arguments):
        """Returns the target's changelog records, with their kind in `_change_type`. An update has two."""
        return scan(self.target, f"{self.name}.{table}", "--changelog", *arguments)

    def changelog_length(self, table):
        return len(self.changelog(table))

    def workers(self):
        """Returns the process IDs of the workers of all the target's pipelines."""
        return worker_pids(self.target.process.pid if isinstance(self.target, Server) else self.target.pid("coordinator"))

    def signal_worker(self, number):
        """Waits for a worker, sends it the signal, and returns its process ID."""
        pids = []
        poll(lambda: pids.extend(self.workers()) or pids, "no worker runs", LIMIT_S, 0.05)
        with contextlib.suppress(ProcessLookupError):
            os.kill(pids[0], number)
        return pids[0]

    @contextlib.contextmanager
    def frozen_worker(self):
        pid = self.signal_worker(signal.SIGSTOP)
        try:
            yield
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)

    def pause(self):
        """Returns once the worker reads the source's log no more. Only one pipeline of the server may be running."""
        workers = self.workers()
        self.run("pause")
        poll(lambda: not set(workers) & set(self.workers()), "the worker still runs", LIMIT_S, 0.05)

    @contextlib.contextmanager
    def looking_up(self, table, keys, key="id", pause_s=0.3):
        """Looks these keys up during the block, which fails if one is missing or if the changelog gains a delete of one."""

        def deletes():
            return [
                row[key]
                for row in self.changelog(table, "--columns", key)
                if row["_change_type"] == "delete" and row[key] in keys
            ]

        def look_up():
            lines = strom(self.target, "lookup", f"{self.name}.{table}", *keys, "--columns", key, "--output", "json")
            assert sorted(json.loads(line)[key] for line in lines.splitlines()) == sorted(keys)

        before = deletes()
        with repeating(look_up, pause_s):
            yield
        assert sorted(deletes()) == sorted(before), f"{table} lost keys that stayed in the source"

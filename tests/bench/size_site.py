"""The server of size.py with one data set, and what its work costs."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import resource
import shutil
import signal
import subprocess
import threading
import time
from typing import NamedTuple

import distant_store
from query_site import environment
from serving_sites import DATABASE, Site, StromSite, children_of

from harness import poll
from lake import lake_options
from ports import free_port
from query_workers import workers
from server import Server

LATENCY_S, BUCKETS, TIMEOUT_S = 0.03, 4, 4 * 3600
# Rows reach the lake only through tier().
LAKE = "WITH ('table.datalake.enabled' = 'true', 'table.datalake.freshness' = '1d')"


class Cost(NamedTuple):
    cpu_s: float
    bytes_read: int


class SizeSite(Site):
    """`state` is what a later run needs to reuse the directory. It is empty until the data set is completely loaded."""

    settle = StromSite.settle

    def __init__(self, stack, directory, lake_format, store, more_options=None):
        self.state_file = directory / "state.json"
        self.state = json.loads(self.state_file.read_text()) if self.state_file.exists() else {}
        if not self.state and directory.exists():
            shutil.rmtree(directory)
        directory.mkdir(parents=True, exist_ok=True)
        variables = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        variables |= {"AWS_EC2_METADATA_DISABLED": "true", "STROM_LAKE_CACHE_DIR": str(directory / "cache")}
        stack.enter_context(environment(variables))
        port, self.store = free_port(), None
        options = lake_options(lake_format, directory / "warehouse")
        if store == "distant":
            shutil.rmtree(directory / "minio/certs", ignore_errors=True)  # Minio creates it.
            self.store = stack.enter_context(distant_store.started(directory / "minio", LATENCY_S))
            # Only the lake is in the store, because uploads of the log would count in whatever runs meanwhile.
            options = {key: value for key, value in self.store.minio.options().items() if key.startswith("s3.")}
            options |= {"s3.endpoint": self.store.endpoint} | lake_options(lake_format, self.store.minio.root("warehouse"))
        options["strom.postgres.listen"] = f"127.0.0.1:{port}"
        self.server = stack.enter_context(Server(directory).with_options(options | (more_options or {}))).start()
        stack.callback(self.stop)
        super().__init__(directory, rows=None, programs=None, port=port, pid=self.server.process.pid)
        if not self.state:
            self.write(f"CREATE DATABASE {DATABASE}")

    def stop(self):
        """A large store may need longer for a graceful shutdown than Server.stop() allows."""
        self.server.process.terminate()
        self.server.process.wait(TIMEOUT_S)

    def save(self, **changes):
        self.state |= changes
        self.state_file.write_text(json.dumps(self.state))

    def strom(self, *arguments, stdin=""):
        """Unlike cli.strom(), it allows a command hours."""
        command = [self.server.binary, *map(str, arguments), "--server", f"localhost:{self.server.port}"]
        done = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"strom {arguments[0]} exited with {done.returncode}: {done.stderr}"
        return done.stdout

    def write(self, statement):
        self.strom("sql", "--write", statement)

    def create(self, table, columns, bucket_key):
        self.write(f"CREATE TABLE {DATABASE}.{table} ({columns}) DISTRIBUTED BY ({bucket_key}) INTO {BUCKETS} BUCKETS {LAKE}")

    def upsert(self, table, *arguments, stdin=""):
        self.strom("upsert", f"{DATABASE}.{table}", *arguments, stdin=stdin)

    def lake_status(self, table):
        return json.loads(self.strom("lake", "status", f"{DATABASE}.{table}", "--output", "json"))["tables"][0]

    def sync(self, table):
        self.strom("lake", "sync", f"{DATABASE}.{table}", "--timeout", f"{TIMEOUT_S}s")

    def tier(self, table):
        """Returns the lake's snapshot after a whole round. Its compaction goes on after sync() has returned."""
        self.sync(table)
        poll(lambda: self.lake_status(table)["state"] == "scheduled", f"{table} is still being tiered", TIMEOUT_S, pause_s=0.2)
        return self.lake_status(table)["snapshot"]

    def tier_and_compact(self, table):
        """A round compacts only once, so rounds are repeated until one commits nothing."""
        previous = None
        while (snapshot := self.tier(table)) != previous:
            previous = snapshot

    def bytes_read(self):
        """Counts the responses of a distant store, or else what the server's children have read from files."""
        if self.store:
            return self.store.downloaded
        total = 0
        for child in set(children_of(self.pid)) - workers(self.pid):
            with contextlib.suppress(OSError):
                total += int(re.search(r"rchar: (\d+)", pathlib.Path(f"/proc/{child}/io").read_text())[1])
        return total

    def cost_of(self, work, with_clients=False):
        """Includes the flushes and compactions that the work leaves behind."""

        def reading():
            self.settle()
            clients = resource.getrusage(resource.RUSAGE_CHILDREN)
            return self.cpu_s() + with_clients * (clients.ru_utime + clients.ru_stime), self.bytes_read()

        before = reading()
        work()
        return Cost(*(now - then for now, then in zip(reading(), before, strict=True)))

    def end_workers(self):
        """Ends the idle query workers, so that the next statement finds nothing in memory. The disk cache stays."""
        ended = workers(self.pid)
        for worker in ended:
            with contextlib.suppress(ProcessLookupError):
                os.kill(worker, signal.SIGKILL)
        poll(lambda: ended.isdisjoint(children_of(self.pid)), "the server has not reaped a query worker")


@contextlib.contextmanager
def repeating(*tasks):
    """Calls each (action, interval in seconds) in a thread of its own. A failure is raised at the end of the block."""
    done = threading.Event()

    def repeat(action, interval_s):
        due = time.monotonic()
        while not done.wait(max(due - time.monotonic(), 0)):
            action()
            due += interval_s

    with concurrent.futures.ThreadPoolExecutor(len(tasks)) as pool:
        futures = [pool.submit(repeat, *task) for task in tasks]
        try:
            yield
        finally:
            done.set()
    for future in futures:
        future.result()

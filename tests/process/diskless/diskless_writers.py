"""Unmodified clients that keep writing new keys to a diskless table, and the check that each acknowledged one is there once."""

import collections
import contextlib
import itertools
import subprocess
import threading

from cli import scan, strom
from diskless_site import DISKLESS, LIMIT_S, STORAGE
from harness import poll
from java_client import JavaClient
from restoring import COLUMNS, ONE_LOCAL
from server import ROOT

BUCKETS, BATCH = 2, 6


def create_table(target, table, keyed):
    key = ["--primary-key" if keyed else "--bucket-by", "k"]
    strom(target, "table", "create", table, *COLUMNS, *key, "--buckets", BUCKETS, *DISKLESS, *ONE_LOCAL)


def stored_keys(target, table, keyed):
    """A repeated upsert shows only in the changelog, so that is read too."""
    rows = scan(target, table)
    assert all(row["v"] == f"v{row['k']}" for row in rows)
    keys = sorted(row["k"] for row in rows)
    if keyed:
        assert sorted(row["k"] for row in scan(target, table, "--changelog")) == keys
    return keys


class Writer(contextlib.ExitStack):
    """A subclass has connect(), and write(keys), which calls record() for each key."""

    def __init__(self, deployment, keyed=False):
        super().__init__()
        self.deployment, self.keyed = deployment, keyed
        self.table = f"{type(self).__name__.lower()}_{'keyed' if keyed else 'log'}"
        self.acknowledged, self.failed = set(), {}
        self.stopping, self.thread = threading.Event(), threading.Thread(target=self.run, daemon=True)

    def start(self):
        self.create()
        self.connect()
        self.callback(self.stopping.set)
        self.thread.start()
        return self

    def create(self):
        create_table(self.deployment, self.table, self.keyed)

    def read(self):
        return stored_keys(self.deployment, self.table, self.keyed)

    def run(self):
        firsts = itertools.count(0, BATCH)
        while not self.stopping.wait(0.02):
            first = next(firsts)
            self.write(range(first, first + BATCH))

    def record(self, key, outcome):
        if outcome == "ok":
            self.acknowledged.add(key)
        else:
            self.failed[key] = outcome

    def verify(self):
        self.thread.join(LIMIT_S)
        assert not self.thread.is_alive(), f"a write to {self.table} does not end"
        found = collections.Counter(self.read())
        assert not [key for key, count in found.items() if count > 1], f"{self.table} has duplicates"
        assert not self.acknowledged - found.keys(), f"{self.table} has lost acknowledged rows"
        assert found.keys() - self.acknowledged <= self.failed.keys(), f"{self.table} has rows that were not written"


class Python(Writer):
    def connect(self):
        python = subprocess.check_output([ROOT / "tests/compat/python/interpreter"], text=True).strip()
        command = [python, ROOT / "tests/process/diskless/pyfluss_writer.py", f"localhost:{self.deployment.port}", self.table]
        self.process = self.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.callback(self.process.kill)

    def write(self, keys):
        print(*keys, file=self.process.stdin, flush=True)
        outcome = self.process.stdout.readline().strip()
        for key in keys:
            self.record(key, outcome)


class Java(Writer):
    def connect(self):
        self.client = self.enter_context(JavaClient("1.0.0", self.deployment.port))
        self.client.do("connect client.writer.batch-timeout 1ms", f"open {self.table}")

    def write(self, keys):
        for key in keys:
            self.record(key, self.client.write(self.table, key, f"v{key}", LIMIT_S))


class Kafka(Writer):
    def create(self):
        self.clients = self.deployment.kafka()
        self.clients.create(self.table, BUCKETS, STORAGE)

    def connect(self):
        self.producer = self.clients.producer({"enable.idempotence": True, "batch.num.messages": 2})

    def write(self, keys):
        for key in keys:
            self.producer.produce(self.table, str(key), partition=key % BUCKETS, on_delivery=self.on_delivery)
        self.producer.flush()

    def on_delivery(self, error, message):
        self.record(int(message.value()), str(error or "ok"))

    def read(self):
        partitions = [list(map(int, self.clients.values(self.table, partition))) for partition in range(BUCKETS)]
        assert all(keys == sorted(keys) for keys in partitions)
        return itertools.chain(*partitions)


def await_progress(writers):
    for writer, wanted in [(writer, len(writer.acknowledged) + 2 * BATCH) for writer in writers]:
        with contextlib.suppress(AssertionError):
            poll(lambda writer=writer, wanted=wanted: len(writer.acknowledged) >= wanted, "", LIMIT_S)
        assert len(writer.acknowledged) >= wanted, f"writes to {writer.table} fail: {list(writer.failed.values())[-1:]}"


@contextlib.contextmanager
def writing(*writers):
    """The writers run before, during and after the block. Their tables are then verified."""
    with contextlib.ExitStack() as stack:
        for writer in writers:
            stack.enter_context(writer).start()
        await_progress(writers)
        yield writers
        await_progress(writers)
        for writer in writers:
            writer.stopping.set()
        for writer in writers:
            writer.verify()

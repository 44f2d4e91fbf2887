"""The writers of the chaos test, and their model: what was acknowledged, and what may have been written besides."""

import collections
import json
import random
import threading

from chaos_cluster import PATIENCE_S
from harness import poll

KEYS = 120
TABLE = ["--buckets", 2, "--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=2s",
         "--set", "table.log.tiered.local-segments=1"]


class Writer(threading.Thread):
    """Writes batches until it is closed. Holding `turn` keeps it between two batches."""

    table = columns = None

    def __init__(self, user, seed):
        super().__init__(daemon=True)
        self.user, self.random = user, random.Random(seed)
        self.turn, self.closed = threading.Lock(), threading.Event()
        self.batches = self.acknowledged = 0
        self.errors = []

    def run(self):
        while not self.closed.wait(0.1):
            with self.turn:
                self.write_batch()

    def close(self):
        self.closed.set()
        self.join()

    def send(self, rows, *command):
        """Returns whether the rows were acknowledged."""
        lines = "".join(json.dumps(row) + "\n" for row in rows)
        done = self.user.run(*command, "--format", "json", "--timeout", "10s", stdin=lines)
        self.batches += 1
        self.acknowledged += done.returncode == 0
        self.errors += [done.stderr] if done.returncode != 0 else []
        return done.returncode == 0

    def await_progress(self):
        wanted = self.acknowledged + 2
        try:
            poll(lambda: self.acknowledged >= wanted, "", PATIENCE_S)
        except AssertionError as error:
            raise AssertionError(f"writes to {self.table} fail: {self.errors[-1:]}") from error


class Appender(Writer):
    """Its rows go to a new partition now and then."""

    table, columns = "events", ("n", "part")

    def __init__(self, user, seed):
        super().__init__(user, seed)
        self.certain, self.possible = set(), set()

    def create(self, admin):
        columns = ["--column", "n INT", "--column", "part STRING"]
        admin.strom("table", "create", self.table, *columns, "--partition-by", "part", *TABLE)

    def write_batch(self):
        part = f"p{min(self.batches // 25, 5)}"
        rows = [(self.batches * 100 + n, part) for n in range(self.random.randint(1, 60))]
        written = self.send([{"n": n, "part": part} for n, _ in rows], "append", self.table)
        (self.certain if written else self.possible).update(rows)

    def check(self, found):
        duplicated = [row for row, count in collections.Counter(found).items() if count > 1]
        assert not duplicated, f"duplicated rows: {duplicated[:5]}"
        assert not (lost := self.certain - set(found)), f"{len(lost)} acknowledged rows are lost: {sorted(lost)[:5]}"
        assert not (extra := set(found) - self.certain - self.possible), f"rows that nobody wrote: {sorted(extra)[:5]}"
        self.certain = set(found)


class Upserter(Writer):
    """None stands for a deleted row."""

    table, columns = "state", ("k", "v")

    def __init__(self, user, seed):
        super().__init__(user, seed)
        self.certain, self.possible = {}, collections.defaultdict(set)

    def create(self, admin):
        admin.strom("table", "create", self.table, "--column", "k INT", "--column", "v INT", "--primary-key", "k", *TABLE)

    def write_batch(self):
        value = None if self.random.random() < 0.2 else self.batches
        keys = self.random.sample(range(KEYS), self.random.randint(1, 8 if value is None else 40))
        if value is None:
            written = self.send([{"k": key} for key in keys], "delete", self.table, "--file", "-")
        else:
            written = self.send([{"k": key, "v": value} for key in keys], "upsert", self.table, "--columns", "k,v")
        for key in keys:
            if written:
                self.certain[key] = value
                self.possible[key].clear()
            else:
                self.possible[key].add(value)

    def check(self, found):
        values = dict(found)
        assert len(values) == len(found), "a key has two rows"
        for key in range(KEYS):
            assert values.get(key) in {self.certain.get(key), *self.possible[key]}, (
                f"acknowledged rows are lost: key {key} has {values.get(key)}, expected {self.certain.get(key)}"
            )
        self.certain = values
        self.possible.clear()

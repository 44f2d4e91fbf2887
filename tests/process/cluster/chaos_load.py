"""The writers of the chaos test, and their model: what was acknowledged, and what may have been written besides."""

import collections
import json
import random
import threading
import time

import confluent_kafka as ck

from chaos_cluster import PATIENCE_S
from harness import poll

KEYS = 120
TRANSACTION_TIMEOUT_S = 10
SHORTEST_PAUSE_S, LONGEST_PAUSE_S = 0.1, 1.5
TABLE = [
    "--buckets",
    2,
    "--set",
    "table.datalake.enabled=true",
    "--set",
    "table.datalake.freshness=2s",
    "--set",
    "table.datalake.auto-compaction=true",
    "--set",
    "table.datalake.auto-expire-snapshot=true",
    "--set",
    "table.log.tiered.local-segments=1",
]


class Writer(threading.Thread):
    """Writes batches until it is closed. Holding `turn` keeps it between two batches."""

    table = columns = None
    selection = "*"  # gives the columns in SQL as `strom scan` prints them

    def __init__(self, user, seed, storage):
        super().__init__(daemon=True)
        self.table, self.storage = f"{self.table}_{storage}", storage
        self.options = [*TABLE, "--set", f"table.storage={storage}"]
        self.user, self.random = user, random.Random(seed)
        self.turn, self.closed = threading.Lock(), threading.Event()
        self.batches = self.acknowledged = 0
        self.errors = []

    def run(self):
        """A busy machine gets fewer batches, or its backlog of uploads would grow for as long as the test runs."""
        pause = SHORTEST_PAUSE_S
        while not self.closed.wait(pause):
            with self.turn:
                began = time.monotonic()
                self.write_batch()
                pause = min(SHORTEST_PAUSE_S + 4 * (time.monotonic() - began), LONGEST_PAUSE_S)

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

    def await_progress(self, before):
        wanted = before + 2
        try:
            poll(lambda: self.acknowledged >= wanted, "", PATIENCE_S)
        except AssertionError as error:
            raise AssertionError(f"writes to {self.table} fail: {self.errors[-1:]}") from error


class Appender(Writer):
    """Its rows go to a new partition now and then."""

    table, columns = "events", ("n", "part")

    def __init__(self, user, seed, storage):
        super().__init__(user, seed, storage)
        self.certain, self.possible = set(), set()

    def create(self, admin):
        columns = ["--column", "n INT", "--column", "part STRING"]
        admin.strom("table", "create", self.table, *columns, "--partition-by", "part", *self.options)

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


class Producer(Appender):
    """An idempotent Kafka producer, which lives through the faults. A row is its value in hexadecimal."""

    table, columns, selection = "clicks", ("value",), 'lower(hex("value")) AS "value"'

    def __init__(self, cluster, seed, storage):
        super().__init__(None, seed, storage)
        self.cluster, self.producer = cluster, None

    def create(self, admin):
        self.cluster.kafka("admin").create(self.table, 2, {"table.storage": self.storage})
        admin.strom("table", "alter", self.table, *TABLE[2:])

    def write_batch(self):
        settings = {"enable.idempotence": True, "compression.type": "lz4", "batch.num.messages": 8, "message.timeout.ms": 10_000}
        if self.producer is None:
            self.producer = self.cluster.kafka("writer").producer(settings)
        values = [b"%09d" % (self.batches * 100 + n) for n in range(self.random.randint(1, 60))]
        self.batches += 1
        self.possible.update((value.hex(),) for value in values)
        try:
            for value in values:
                self.producer.produce(self.table, value, partition=self.random.randrange(2), on_delivery=self.on_delivery)
            self.producer.flush()
        except ck.KafkaException as error:  # the producer has failed permanently
            self.errors.append(str(error))
            self.producer = None
        self.acknowledged += all((value.hex(),) in self.certain for value in values)

    def on_delivery(self, error, message):
        if error:
            self.errors.append(str(error))
        else:
            self.certain.add((message.value().hex(),))


class TransactionalProducer(Producer):
    """Each batch is a transaction over both partitions. A third of them abort once their records are in the log."""

    table = "payments"

    def __init__(self, cluster, seed, storage):
        super().__init__(cluster, seed, storage)
        self.aborted = set()
        self.unfinished = None  # the rows of a failed commit, and the number of restores before it
        self.undecided = []  # the rows of each such transaction that has ended without a restore

    def write_batch(self):
        values = [b"%09d" % (self.batches * 100 + n) for n in range(self.random.randint(2, 30))]
        rows, restores = {(value.hex(),) for value in values}, self.cluster.restores
        self.batches += 1
        self.aborted |= rows
        try:
            self.begin()
            for number, value in enumerate(values):
                self.producer.produce(self.table, value, partition=number % 2)
            self.producer.flush()
            if self.random.random() < 0.3:
                self.producer.abort_transaction(TRANSACTION_TIMEOUT_S)
                return
            self.aborted -= rows
            self.possible |= rows
            self.producer.commit_transaction(TRANSACTION_TIMEOUT_S)
            self.certain |= rows
            self.acknowledged += 1
        except ck.KafkaException as error:  # The next instance ends the transaction.
            self.errors.append(str(error))
            self.producer = None
            if rows <= self.possible:
                self.unfinished = rows, restores

    def begin(self):
        if self.producer is None:
            timeouts = dict.fromkeys(("transaction.timeout.ms", "message.timeout.ms"), 1000 * TRANSACTION_TIMEOUT_S)
            self.producer = self.cluster.kafka("writer").producer({"transactional.id": self.table, **timeouts})
            self.producer.init_transactions(TRANSACTION_TIMEOUT_S)
            if self.unfinished and self.unfinished[1] == self.cluster.restores:
                self.undecided.append(self.unfinished[0])
            self.unfinished = None
        self.producer.begin_transaction()

    def check(self, found):
        """Only a restore may tear a transaction, and only one whose commit was not acknowledged."""
        assert not (shown := self.aborted & set(found)), f"aborted rows are visible: {sorted(shown)[:5]}"
        super().check(found)
        for rows in self.undecided:
            assert not rows & self.certain or rows <= self.certain, f"a transaction is torn: {sorted(rows - self.certain)[:5]}"


class Upserter(Writer):
    """None stands for a deleted row."""

    table, columns = "state", ("k", "v")

    def __init__(self, user, seed, storage):
        super().__init__(user, seed, storage)
        self.certain, self.possible = {}, collections.defaultdict(set)

    def create(self, admin):
        admin.strom("table", "create", self.table, "--column", "k INT", "--column", "v INT", "--primary-key", "k", *self.options)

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

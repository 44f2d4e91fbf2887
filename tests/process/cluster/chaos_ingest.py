"""A PostgreSQL pipeline for the chaos test."""

import concurrent.futures
import contextlib
import json
import threading

from ingest_model import Workload, assert_same
from postgres import Postgres
from postgres_dialect import PostgresDialect

NAME = "mirror"


class Ingest(contextlib.ExitStack):
    """Commits transactions until it is closed."""

    def start(self, cluster, seed):
        self.cluster, self.turn, self.closing = cluster, threading.Lock(), threading.Event()
        dialect = PostgresDialect(self.enter_context(Postgres()).start().database(NAME))
        dialect.types = [kind for kind in dialect.types if kind.wider]  # Large values would fill many of the tiny segments.
        self.workload = self.enter_context(contextlib.closing(Workload(dialect, seed)))
        cluster.admin.strom("ingest", "create", NAME, *dialect.arguments, "--buckets", 2)
        cluster.admin.strom("ingest", "sync", NAME)
        self.writing = self.enter_context(concurrent.futures.ThreadPoolExecutor(1)).submit(self.write)
        self.callback(self.closing.set)
        return self

    def write(self):
        while not self.closing.wait(0.3):
            with self.turn:
                self.workload.transact(1)

    def recover(self):
        """Only a restore needs an operator. It pauses the pipeline, whose slot may have passed the restored checkpoint."""
        admin = self.cluster.admin
        self.cluster.retry("ingest", "status", NAME)
        if json.loads(admin.strom("ingest", "status", NAME, "--output", "json"))["state"] != "paused":
            return
        admin.strom("ingest", "resume", NAME, "--force")
        if (done := admin.run("ingest", "sync", NAME)).returncode:
            assert f"strom ingest resync {NAME}" in done.stderr, done.stderr
            admin.strom("ingest", "resync", NAME)

    def verify(self):
        assert not self.writing.done(), self.writing.exception()
        with self.turn:
            self.cluster.retry("ingest", "sync", NAME)
            for table in self.workload.tables:
                found = table.by_key(self.cluster.admin.rows("scan", f"{NAME}.{table.name}"))
                assert_same(table.name, found, self.workload.rows(table))

    def drop(self):
        self.cluster.admin.strom("ingest", "drop", NAME)
        self.close()

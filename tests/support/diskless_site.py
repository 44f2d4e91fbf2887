"""Clusters and standalone servers for the tests and the benchmark of diskless tables."""

import contextlib
import itertools
import json
import os
import shutil
import unittest.mock

import pytest

import wire
from harness import poll
from kafka_clients import Clients
from kafka_fixtures import with_kafka_listener
from minio_server import Minio
from restoring import try_restore
from role_cluster import RoleCluster
from s3_cloud import WAL_OBJECT, Cloud
from server import Server
from status_api import status
from stores import SESSION_TIMEOUT, STORE_ROOT, Store

STORAGE = {"table.storage": "object"}
DISKLESS = ["--set", "table.storage=object"]
QUICK = {"strom.wal.flush-interval": "20ms", "kafka.database": "fluss", SESSION_TIMEOUT: "4s"}
# Rows leave the write-ahead log and the local disk while a test runs.
CONSOLIDATING = {"strom.wal.consolidation-interval": "1s", "kv.snapshot.interval": "2s"}
LIMIT_S = 60


class Site(contextlib.ExitStack):
    """A MinIO and a metadata store, in which each deployment has a root. Child processes know only this MinIO."""

    def start(self, directory):
        self.directory, self.numbers = directory, itertools.count()
        self.minio = self.enter_context(Minio(directory / "minio")).start()
        others = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        self.enter_context(unittest.mock.patch.dict(os.environ, others | self.minio.environment(), clear=True))
        (directory / "store").mkdir()
        self.store = self.enter_context(Store(directory / "store"))
        return self


class Deployment(contextlib.ExitStack):
    """Servers that reach the site's MinIO through `cloud`. With `servers=0`, one standalone server has all roles."""

    def __init__(self, site, options, servers, backup=False):
        super().__init__()
        self.minio, self.name = site.minio, f"d{next(site.numbers)}"
        self.directory = site.directory / self.name
        self.cloud = self.enter_context(Cloud(site.minio))
        storage = {"remote.data.dir": self.minio.root(f"{self.name}/remote"), "strom.s3.client-tokens": "false"}
        storage["strom.backup.dir"] = self.minio.root(f"{self.name}/backup") if backup else ""
        options = self.cloud.options() | storage | options
        if servers:
            cluster = RoleCluster(self.directory, site.store, options)
            self.coordinator, self.tablets = cluster.coordinator, [cluster.tablet(number) for number in range(servers)]
            self.roles = cluster.roles
        else:
            self.directory.mkdir()
            self.coordinator = Server(self.directory).with_options(options)
            self.roles = self.tablets = [self.coordinator]
        self.callback(self.kill)
        self.port = self.coordinator.port
        for tablet in self.tablets:
            with_kafka_listener(tablet)

    def running(self):
        return [role for role in self.roles if role.process is not None and role.process.poll() is None]

    def start(self):
        """Starts the processes that do not run. None may have ended by itself."""
        self.check_no_crash()
        missing = [role for role in self.roles if role not in self.running()]
        for role in missing:
            role.launch()
        for role in missing:
            role.wait_for(lambda role=role: "serves Fluss clients" in role.text(), "does not start", LIMIT_S)
        poll(lambda: self.live_servers() == len(self.tablets), "a tablet server has not registered", LIMIT_S)
        return self

    def live_servers(self):
        with self.coordinator.client() as client:
            return len(client.call(wire.GET_METADATA).get(2, []))

    def check_no_crash(self):
        for role in self.roles:
            assert role.process is None or role.process.poll() in (None, 0, -9), role.tail(40)

    def kill(self):
        for role in self.running():
            role.kill()

    def configure(self, options):
        for role in self.roles:
            role.with_options(options)

    def destroy(self):
        """Leaves only the object store."""
        self.kill()
        for tablet in self.tablets:
            wipe(tablet)
        if root := self.coordinator.options.get(STORE_ROOT):
            self.configure({STORE_ROOT: f"{root}-next"})

    def restore(self):
        """Starts the restored servers, and returns the report of each table by its name."""
        done = try_restore(self.coordinator.options, directory=self.directory)
        assert done.returncode == 0, done.stderr
        self.start()
        return {table["table"]: table for table in json.loads(done.stdout)["tables"]}

    def kafka(self):
        settings = {"reconnect.backoff.max.ms": 200, "retry.backoff.max.ms": 200, "log_level": 0}
        for tablet in self.tablets:
            if tablet in self.running():
                Clients(tablet.kafka_address, settings=settings).await_brokers()
        return Clients(",".join(tablet.kafka_address for tablet in self.tablets), self, settings)

    def buckets(self, table):
        return [bucket for bucket in status(self.port, "Bucket")["buckets"] if bucket["path"]["table_name"] == table]

    def leaders(self, table):
        """Returns the server ID for each bucket of an unpartitioned table."""
        with self.coordinator.client() as client:
            return [leader for _, leader in sorted(client.whereabouts(f"fluss.{table}").leaders.items())]

    def leader(self, table):
        return self.tablets[self.leaders(table)[0]]

    def files(self, prefix):
        return self.minio.objects(f"{self.name}/remote/{prefix}")

    def wal_objects(self):
        return list(filter(WAL_OBJECT.search, self.files("wal/")))

    def await_consolidation(self, limit_s=LIMIT_S):
        poll(lambda: not self.wal_objects(), "write-ahead objects are left", limit_s, 0.2)

    def access(self, method, key, body=b""):
        """Reads, writes or deletes an object without the relay."""
        code, content = self.minio.request(method, f"/{self.minio.bucket}/{key}", body=body)
        assert code < 300, content
        return content


def wipe(server):
    if server.process.poll() is None:
        server.kill()
    shutil.rmtree(server.directory / "data")


def append_to_all(client, table_id, buckets):
    """Appends one row to each bucket of a wire.Client's table, with one request."""
    batch = wire.indexed_batch([(1, "a")])
    others = b"".join(wire.blob(4, wire.number(2, bucket) + wire.blob(3, batch)) for bucket in range(1, buckets))
    for response in client.call(wire.PRODUCE_LOG, wire.produce_body(table_id, batch) + others)[1]:
        wire.bucket_answer(response, error=3)


@pytest.fixture(scope="module")
def diskless_site(tmp_path_factory):
    with Site() as site:
        yield site.start(tmp_path_factory.mktemp("diskless"))


@pytest.fixture
def make_diskless(diskless_site):
    """Returns a function that makes a Deployment, without starting it."""
    with contextlib.ExitStack() as stack:

        def make(options=None, servers=2, backup=False, latency_s=0.005, error_rate=0.02):
            made = stack.enter_context(Deployment(diskless_site, QUICK | (options or {}), servers, backup))
            made.cloud.latency_s, made.cloud.error_rate = latency_s, error_rate
            stack.callback(made.check_no_crash)
            stack.callback(lambda: print(*(f"{role.log}\n{role.tail(25)}" for role in made.roles if role.log), sep="\n"))
            return made

        yield make

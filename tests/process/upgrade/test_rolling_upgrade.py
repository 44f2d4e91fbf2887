"""A cluster of the last release is upgraded server by server while clients write, and loses nothing."""

import concurrent.futures
import json
import subprocess
import threading

import pytest

from access import with_http
from cli import scan, strom
from harness import poll
from released import format3_binary, released_binary
from role_cluster import RoleCluster
from roles import ZooKeeper
from server import BINARY
from status_api import await_green, await_issue, metric

pytestmark = [pytest.mark.full, pytest.mark.timeout(5400)]  # The release may have to be built first.

OPTIONS = {
    "default.bucket.number": 3,
    "default.replication.factor": 3,
    "log.replica.min-in-sync-replicas-number": 2,
    "kv.snapshot.interval": "2s",
}
BATCH, KEYS = 50, 200


class Load:
    """Appends and upserts numbered batches, with the old and the new command line in turn. Every write must succeed."""

    def __init__(self, servers, binaries):
        self.servers, self.binaries = ",".join(f"localhost:{server.port}" for server in servers), binaries
        self.appended, self.latest, self.batches, self.stopped = [], {}, 0, threading.Event()

    def send(self, command, table, rows):
        binary = self.binaries[self.batches % 2]
        words = [binary, command, table, "--format", "json", "--server", self.servers, "--timeout", "90s"]
        lines = "".join(json.dumps(row) + "\n" for row in rows)
        done = subprocess.run(words, input=lines, capture_output=True, text=True, timeout=300, check=False)
        assert done.returncode == 0, done.stderr

    def run(self):
        while not self.stopped.wait(0.05):
            numbers = range(self.batches * BATCH, (self.batches + 1) * BATCH)
            self.send("append", "events", [{"n": n} for n in numbers])
            self.appended += numbers
            self.send("upsert", "state", [{"k": n % KEYS, "n": n} for n in numbers])
            self.latest |= {n % KEYS: n for n in numbers}
            self.batches += 1


@pytest.fixture(scope="module")
def zookeeper(tmp_path_factory):
    with ZooKeeper(tmp_path_factory.mktemp("zookeeper")) as running:
        yield running


def test_rolling_upgrade_under_load(tmp_path, zookeeper):
    old = released_binary()
    with RoleCluster(tmp_path / "cluster", zookeeper, OPTIONS, old) as cluster:
        tablets = [cluster.tablet(number) for number in range(3)]
        cluster.start(cluster.coordinator, *tablets)
        strom(cluster, "table", "create", "events", "--column", "n INT", binary=old)
        strom(cluster, "table", "create", "state", "--column", "k INT", "--column", "n INT", "--primary-key", "k")
        load = Load(tablets, [old, BINARY])
        with concurrent.futures.ThreadPoolExecutor(1) as threads:
            writing = threads.submit(load.run)
            try:
                upgrade(cluster, tablets, load, writing)
            finally:
                load.stopped.set()
            writing.result()
        assert sorted(row["n"] for row in scan(cluster, "events")) == load.appended
        assert {row["k"]: row["n"] for row in scan(cluster, "state")} == load.latest

        tablets[0].stop()
        for role in (tablets[0], cluster.make("coordinator", {})):
            role.binary = old
            assert "cluster marker" in role.refusal()
        tablets[0].binary = BINARY
        cluster.start(tablets[0])
        await_green(cluster)


def await_writes(load, writing):
    wanted = load.batches + 3
    poll(lambda: load.batches >= wanted or writing.done(), "the writers are stuck", 300)


def upgrade(cluster, tablets, load, writing):
    # This order runs the old coordinator with a new tablet server, and the new one with old tablet servers.
    for role in (tablets[0], cluster.coordinator, tablets[1], tablets[2]):
        await_writes(load, writing)
        if role is tablets[2]:
            assert cluster.use_feature("peer-identity").endswith("support it: upgrade tablet server 2")
        role.stop()
        role.binary = BINARY
        cluster.start(role)
        await_green(cluster)
    assert cluster.use_feature("peer-identity") == "ok"
    await_writes(load, writing)


def test_servers_with_and_without_fetch_sessions_replicate_each_other(tmp_path, zookeeper):
    """Every server leads and follows at each stage."""
    old = format3_binary()
    options = OPTIONS | {"strom.preferred-leader.delay": "1s", "strom.shards": 1}
    with RoleCluster(tmp_path / "cluster", zookeeper, options, old) as cluster:
        tablets = [with_http(cluster.tablet(number)) for number in range(3)]
        cluster.start(cluster.coordinator, *tablets)
        strom(cluster, "table", "create", "events", "--column", "n INT", binary=old)
        strom(cluster, "table", "create", "state", "--column", "k INT", "--column", "n INT", "--primary-key", "k", binary=old)
        strom(cluster, "table", "create", "quiet", "--column", "n INT", "--buckets", "12", binary=old)
        load = Load(tablets, [old, BINARY])

        def all_lead():
            with cluster.coordinator.client() as client:
                return set(client.whereabouts("fluss.state").leaders.values()) == {0, 1, 2}

        with concurrent.futures.ThreadPoolExecutor(1) as threads:
            writing = threads.submit(load.run)
            try:
                for upgraded, role in enumerate([*tablets, cluster.coordinator], 1):
                    role.stop()
                    role.binary = BINARY
                    cluster.start(role)
                    poll(all_lead, "a server leads no bucket", 120, 0.2)
                    await_green(cluster)
                    await_writes(load, writing)
                    await_green(cluster)
                    # Only a follower of the new release opens a session.
                    for tablet in tablets[:upgraded]:
                        assert (metric(tablet.http_port, "strom_fetch_sessions_opened_total") > 0) == (upgraded > 1)
            finally:
                load.stopped.set()
            writing.result()
        for binary in (old, BINARY):
            rows = strom(cluster, "scan", "events", "--output", "json", binary=binary).splitlines()
            assert sorted(json.loads(row)["n"] for row in rows) == load.appended
        assert {row["k"]: row["n"] for row in scan(cluster, "state")} == load.latest


def test_old_server_loses_its_role_when_a_feature_is_recorded(tmp_path, zookeeper):
    """The server stands for one that registers between the gate's check and its record."""
    with RoleCluster(tmp_path / "cluster", zookeeper) as cluster:
        new, old = cluster.tablet(0), cluster.tablet(1)
        old.binary = released_binary()
        cluster.start(cluster.coordinator, new, old)
        strom(cluster, "table", "create", "t", "--column", "n INT", "--buckets", "2", "--set", "table.replication.factor=2")
        await_green(cluster)
        zookeeper.create(f"{cluster.root}/strom/features")
        zookeeper.create(f"{cluster.root}/strom/features/peer-identity")
        await_issue(cluster, "server_refused", "tablet server 1", "'peer-identity'")
        with new.client() as client:
            poll(lambda: client.whereabouts("fluss.t")[2] == {0: 0, 1: 0}, "the old server still leads")

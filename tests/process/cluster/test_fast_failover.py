"""Failover on refused connections, and standby KV stores. Sessions are long unless a test needs one to expire."""

import re
import shutil
import subprocess
import types

import pytest

from cli import scan, strom, write
from cluster import REPLICATED, SAFE
from harness import poll
from ports import free_port
from rows import Table
from server import BINARY
from status_api import status
from stores import SESSION_TIMEOUT
from way import Way, to

LONG_SESSION = {SESSION_TIMEOUT: "40s"}
COLUMNS = {"k": "INTEGER", "id": "BIGINT", "v": "STRING"}


def bucket_status(port):
    return status(port, "Bucket", with_leader_status=True)["buckets"][0]


def server_states(port):
    """A server without a registration is "missing"."""
    return {server["id"]: server["state"] for server in status(port, "Cluster")["servers"]}


def start_standby_coordinator(cluster, *options):
    port = free_port()
    config = cluster.home / "coordinator/server.yaml"
    listener = f"bind.listeners=FLUSS://localhost:{port}"
    cluster.launch("standby", [BINARY, "coordinator", "--config", config, "-D", listener, *options])
    poll(lambda: "running as standby" in cluster.log("standby"), "the second coordinator has not started")
    return port


def create_log_table(cluster):
    strom(cluster, "table", "create", "t", "--column", "k INT", "--buckets", 1, "--set", "table.replication.factor=3")
    write(cluster, "append", "t", [{"k": 0}])


def append(cluster, key):
    """Bootstraps from a tablet server, so that it works without the first coordinator."""
    write(any_tablet_server(cluster), "append", "t", [{"k": key}])


def any_tablet_server(cluster):
    return types.SimpleNamespace(port=cluster.port_of(cluster.tablet_servers()[0]))


def test_crashes_fail_over_while_the_registrations_exist(make_cluster):
    cluster = make_cluster({**SAFE, **LONG_SESSION})
    standby_port = start_standby_coordinator(cluster)
    create_log_table(cluster)
    before = bucket_status(cluster.port)

    # A pause is no crash: the status request waits 2 s for the paused server, ten times as long as a verdict takes.
    cluster.pause(f"tablet-{before['leader']}")
    assert server_states(cluster.port)[before["leader"]] == "unreachable"
    cluster.resume(f"tablet-{before['leader']}")
    append(cluster, 1)
    assert bucket_status(cluster.port)["leader_epoch"] == before["leader_epoch"]

    cluster.kill(f"tablet-{before['leader']}")
    append(cluster, 2)
    after = bucket_status(cluster.port)
    assert after["leader"] != before["leader"] and after["offline_replicas"] == [before["leader"]]
    assert server_states(cluster.port)[before["leader"]] == "unreachable"
    assert [server["id"] for server in cluster.ask("status")["missing_servers"]] == [before["leader"]]
    cluster.revive(f"tablet-{before['leader']}")
    cluster.wait_until_in_sync()

    cluster.kill("coordinator")
    cluster.kill(f"tablet-{after['leader']}")
    append(cluster, 3)
    assert "evicting crashed coordinator" in cluster.log("standby")
    assert server_states(standby_port)[after["leader"]] == "unreachable"
    assert [row["k"] for row in scan(any_tablet_server(cluster), "t")] == [0, 1, 2, 3]


@pytest.mark.full
def test_a_restarted_coordinator_does_not_wait_for_its_old_session(make_cluster):
    cluster = make_cluster(LONG_SESSION, servers=1)
    cluster.kill("coordinator")
    cluster.revive("coordinator")
    poll(lambda: cluster.log("coordinator").count("became active coordinator") == 2, "the coordinator is not active")
    assert "reason=this process has its address" in cluster.log("coordinator")


@pytest.mark.full
def test_without_fast_failover_a_crashed_server_leads_until_its_session_expires(make_cluster):
    cluster = make_cluster({"strom.fast-failover.enabled": "false"})
    create_log_table(cluster)
    leader = bucket_status(cluster.port)["leader"]
    cluster.kill(f"tablet-{leader}")
    append(cluster, 1)
    assert server_states(cluster.port)[leader] == "missing"
    assert "refuses connections" not in cluster.log("coordinator")


@pytest.mark.full
def test_a_running_writer_leaves_a_leader_that_hangs(make_cluster):
    """Its requests have no timeout that could end during the test."""
    cluster = make_cluster(SAFE)
    create_log_table(cluster)
    leader = bucket_status(cluster.port)["leader"]
    command = [BINARY, "append", "t", "--format", "json", "--timeout", "1h", "--server", f"localhost:{cluster.port}"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, text=True) as writer:
        try:
            print('{"k": 1}', file=writer.stdin, flush=True)
            poll(lambda: len(scan(cluster, "t")) == 2, "the first row is not written")
            cluster.pause(f"tablet-{leader}")
            writer.communicate('{"k": 2}\n', timeout=60)
        finally:
            writer.kill()
    assert writer.returncode == 0
    assert f"its session expired server={leader}" in cluster.log("coordinator")
    assert [row["k"] for row in scan(cluster, "t")] == [0, 1, 2]


class KeyedBucket:
    """One replicated bucket with an auto-increment column."""

    def __init__(self, cluster, properties=None):
        self.cluster = cluster
        with cluster.client() as client:
            client.create_database("db")
            self.table = Table(
                client, "db.t", COLUMNS, key=["k"], properties=REPLICATED | (properties or {}), auto_increment=["id"], wait=False
            )
        self.way = Way(cluster, "db.t")

    def insert(self, keys):
        """Returns the rows, with the IDs that they got."""
        return self.way.ask(to(self.table, Table.lookup, [(key,) for key in keys], insert=True))

    def lookup(self, keys):
        return self.way.ask(to(self.table, Table.lookup, [(key,) for key in keys]))

    def standby_is_current(self):
        bucket = bucket_status(self.cluster.port)
        if len(bucket["standby_replicas"]) != 1 or "leader_status" not in bucket:
            return False
        port = self.cluster.port_of(f"tablet-{bucket['standby_replicas'][0]}")
        (replica,) = status(port, "Replica", buckets=[bucket["bucket"]])["replicas"]
        return replica.get("standby_offset") == bucket["leader_status"]["high_watermark"]

    def fail_over(self):
        """Kills the leader; returns what its successor logged of its recovery."""
        killed, _ = self.cluster.leader("db.t")
        self.cluster.kill(killed)
        self.lookup([0])
        # The successor is the server that answered, since the metadata of another may still name the killed leader.
        port = self.way.leader().socket.getpeername()[1]
        (successor,) = (name for name in self.cluster.tablet_servers() if self.cluster.port_of(name) == port)
        line = re.findall(r"KV store recovered .*", self.cluster.log(successor))[-1]
        self.cluster.revive(killed)
        self.cluster.wait_until_in_sync()
        return dict(re.findall(r"(standby|replayed_records|snapshot_bytes)=(\w+)", line))


def test_a_standby_leads_without_replaying_or_downloading(make_cluster):
    cluster = make_cluster({**SAFE, **LONG_SESSION, "kv.snapshot.interval": "200ms"})
    bucket = KeyedBucket(cluster)
    rows = []
    for size in (10, 5000):
        rows += bucket.insert(range(len(rows), len(rows) + size))
        poll(bucket.standby_is_current, "the standby does not catch up")
        standby = bucket_status(cluster.port)["standby_replicas"]
        assert bucket.fail_over() == {"standby": "true", "replayed_records": "0", "snapshot_bytes": "0"}
        assert [bucket_status(cluster.port)["leader"]] == standby
        assert bucket.lookup(range(len(rows))) == rows
    rows += bucket.insert([len(rows)])
    assert len({row[1] for row in rows}) == len(rows), "an ID was assigned twice"


@pytest.mark.full
@pytest.mark.parametrize(
    ("options", "properties"), [({"strom.kv.standby.enabled": "false"}, {}), ({}, {"table.kv.standby-replica.enabled": "false"})]
)
def test_without_a_standby_the_new_leader_replays_the_changelog(make_cluster, options, properties):
    bucket = KeyedBucket(make_cluster({**SAFE, **LONG_SESSION, **options}), properties)
    rows = bucket.insert(range(5000))
    assert bucket.fail_over() == {"standby": "false", "replayed_records": "5000", "snapshot_bytes": "0"}
    assert bucket.lookup(range(5000)) == rows


@pytest.mark.full
def test_a_standby_reads_rows_of_a_new_schema_and_rebuilds_a_lost_store(make_cluster):
    cluster = make_cluster({**SAFE, **LONG_SESSION})
    bucket = KeyedBucket(cluster)
    bucket.insert(range(100))
    poll(bucket.standby_is_current, "the standby does not catch up")
    name = f"tablet-{bucket_status(cluster.port)['standby_replicas'][0]}"
    cluster.end(name)
    (store,) = cluster.home.glob(f"{name}/data/db/t-*/kv-0")
    shutil.rmtree(store)
    cluster.revive(name)
    cluster.wait_until_in_sync()

    with cluster.client() as client:
        bucket.table = bucket.table.with_client(client)
        bucket.table.add_column("w")
    for key in (100, 101):
        strom(cluster, "upsert", "db.t", "--format", "json", "--columns", "k,w", stdin=f'{{"k": {key}, "w": 7}}\n')
        expected = scan(cluster, "db.t")
        poll(bucket.standby_is_current, "the standby does not catch up")
        assert bucket.fail_over() == {"standby": "true", "replayed_records": "0", "snapshot_bytes": "0"}
        assert scan(cluster, "db.t") == expected and len(expected) == key + 1


@pytest.mark.full
def test_a_standby_purges_expired_rows(make_cluster):
    cluster = make_cluster({**SAFE, **LONG_SESSION, "strom.logging.level": "debug"})
    properties = ["--set", "table.replication.factor=3", "--set", "table.kv.ttl=1s"]
    strom(cluster, "table", "create", "t", "--column", "k INT", "--primary-key", "k", "--buckets", 1, *properties)
    write(cluster, "upsert", "t", [{"k": key} for key in range(5000)])
    name = f"tablet-{bucket_status(cluster.port)['standby_replicas'][0]}"

    def purged():
        return sum(map(int, re.findall(r"swept standby KV store .* rows=(\d+)", cluster.log(name))))

    poll(lambda: purged() == 5000, "the standby keeps expired rows")

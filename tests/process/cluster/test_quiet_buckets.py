"""What a cluster with many quiet buckets asks of etcd and reports, as counts."""

import base64
import collections
import re

import pytest

from etcd import Etcd
from harness import poll
from relay import HttpConnection, Relay
from role_cluster import RoleCluster
from status_api import status

BUCKETS = 30
OPERATION = re.compile(rb'"request_(range|put)":\{"key":"([^"]*)"')


class LeaderNodeCounter(HttpConnection):
    def on_http_request(self, head, body):
        request = head + b"".join(body)
        for kind, key in OPERATION.findall(request):
            if base64.b64decode(key).endswith(b"/leader_isr"):
                self.server.counts[kind.decode()] += 1
        yield request


def await_health(cluster, in_sync):
    def is_reached():
        with cluster.coordinator.client(timeout=60) as client:
            health = client.health()
        return (health.led, health.in_sync) == (BUCKETS, in_sync)

    poll(is_reached, f"the buckets are not led with {in_sync} replicas in sync", 60)


@pytest.mark.parametrize("restarts", [False, pytest.param(True, marks=pytest.mark.full)])
def test_a_failover_reads_no_leader_node_and_followers_are_counted(tmp_path, restarts):
    with Etcd(tmp_path / "etcd") as store, Relay(store.port, LeaderNodeCounter) as relay:
        relay.counts = collections.Counter()
        with RoleCluster(tmp_path / "cluster", store, {"strom.shards": 1}) as cluster:
            cluster.coordinator.with_options({"strom.etcd.endpoints": relay.address})
            tablets = [cluster.tablet(number) for number in range(3)]
            cluster.start(*cluster.roles)
            with cluster.coordinator.client(timeout=60) as client:
                client.create_table("fluss.quiet", BUCKETS, properties={"table.replication.factor": "3"})
            await_health(cluster, 3 * BUCKETS)
            poll(lambda: status(tablets[0].port, "Server")["status"]["replicas"] == BUCKETS, "followers are not counted")
            assert status(tablets[0].port, "Server")["status"]["leaders"] == BUCKETS // 3
            if restarts:
                cluster.coordinator.stop()
                cluster.start(cluster.coordinator)
                await_health(cluster, 3 * BUCKETS)
            assert relay.counts["range"] >= BUCKETS, "the relay does not see the reads"

            relay.counts.clear()
            tablets[1].kill()
            await_health(cluster, 2 * BUCKETS)
            assert relay.counts["put"] >= BUCKETS
            # A write that timed out is planned again, from a read.
            assert relay.counts["range"] == 0 or "lost the connection to etcd" in cluster.coordinator.text()

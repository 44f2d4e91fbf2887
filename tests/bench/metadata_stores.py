"""`./dev bench --cluster --stores`: a Strom cluster on etcd against one on ZooKeeper. Memory includes the metadata store."""

import signal
import statistics
import time

import cluster_loads
import clusters
import comparison
import loads
import paired
import servers

import wire
from cluster import REPLICATED

BUCKETS_PER_TABLE = 500
FIGURES = [
    ("start_s", "Startup time", "s", False),
    ("idle_mb", "Idle memory", "MB", False),
    ("fail_over_s", "Failover time after a leader crash", "s", False),
    ("many_fail_over_s", "Failover time with {buckets} buckets", "s", False),
]
GROUPS = {"etcd, against ZooKeeper": FIGURES}
TARGETS = {"fail_over_s": 1, "many_fail_over_s": 0.5}
TARGET_FAILOVER_S = 3


class OnEtcd(clusters.Strom):
    @property
    def pids(self):
        return [member.pid for member in self.members.values()]


class OnZooKeeper(OnEtcd):
    store = "zookeeper"


def startup(kind):
    with servers.running(kind) as cluster:
        time.sleep(loads.IDLE_S)
        return {"start_s": cluster.start_s, "idle_mb": cluster.memory_mb()}


def await_health(cluster, condition):
    with wire.Client(cluster.port, timeout=300) as client:
        servers.wait_until(lambda: condition(client.health()), "the buckets have not recovered")


def create_many(cluster, buckets):
    with wire.Client(cluster.port, timeout=300) as client:
        for first in range(0, buckets, BUCKETS_PER_TABLE):
            client.create_table(f"fluss.t{first}", min(BUCKETS_PER_TABLE, buckets - first), properties=REPLICATED)
    await_health(cluster, lambda health: health.led == health.buckets and health.in_sync == health.replicas)


def fail_over_many(cluster):
    """Kills the servers in turn. The time runs until every bucket has an active leader and an ISR without that server."""
    cluster.slices += 1
    victim = cluster.members[f"tablet-{cluster.slices % clusters.SERVERS}"]
    killed = victim.end(signal.SIGKILL)
    await_health(cluster, lambda health: health.led == health.buckets and health.in_sync <= health.replicas - health.buckets)
    seconds = time.monotonic() - killed
    victim.start()
    await_health(cluster, lambda health: health.in_sync == health.replicas)
    cluster.drain()
    return {"many_fail_over_s": seconds}


def fail_over_on_etcd(options):
    """Measures the absolute time with one cluster, since the idle clusters of a comparison take CPU time too."""
    with servers.running(OnEtcd) as cluster:
        create_many(cluster, options.buckets)
        cluster.drain()
        times = [fail_over_many(cluster)["many_fail_over_s"] for _ in range(options.rounds)]
    print(
        f"Failover time with {options.buckets:,} buckets on etcd: median {statistics.median(times):.2f} s",
        f"({min(times):.2f} to {max(times):.2f} s in {len(times)} rounds; target: under {TARGET_FAILOVER_S} s)",
    )


def compare(options):
    options.write = False
    run = comparison.Run("metadata-stores", options, {"buckets": f"{options.buckets:,}"})
    kinds = {paired.PEER: OnZooKeeper, paired.STROM: OnEtcd, paired.CONTROL: OnEtcd}
    many = comparison.Workload("many_buckets", fail_over_many, prepare=lambda cluster: create_many(cluster, options.buckets))
    if not options.only or "startup" in options.only:
        run.measure(comparison.Workload("startup", startup), kinds)
    for workload in (cluster_loads.beside_writer("failover", cluster_loads.fail_over), many):
        if not options.only or workload.name in options.only:
            with servers.all_running(kinds) as sides:
                run.measure(workload, sides)
    run.report(GROUPS, TARGETS)

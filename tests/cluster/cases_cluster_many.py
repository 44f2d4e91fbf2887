"""Three servers with many buckets: how soon all are served, found, and led by others; at full scale 10,000 of them."""
import math
import time

import wire
from cases_load import peak_mb
from cluster import GIVEN_UP_S, REPLICATED, Cluster
from harness import case, full_scale, poll, scaled

BUCKETS, REPLICATED_BUCKETS, BUCKETS_OF_A_TABLE = scaled(300, 10_000), scaled(60, 1024), scaled(120, 1000)
FAIL_OVER_S, METADATA_MS = 10, 50


class Tables:
    """One whose buckets have three replicas, and others with one."""

    def __init__(self, cluster):
        self.cluster = cluster
        with cluster.client(timeout=120) as client:
            client.create_database("db")
            client.create_table("db.replicated", REPLICATED_BUCKETS, properties=REPLICATED)
            for first in range(REPLICATED_BUCKETS, BUCKETS, BUCKETS_OF_A_TABLE):
                client.create_table(f"db.t{first}", min(BUCKETS_OF_A_TABLE, BUCKETS - first))
            self.names = {f"db.{name}" for name in client.tables("db")}

    def wait(self, since, what, limit_s):
        """Until every bucket has a leader that answers."""
        for name in self.names:
            left_s = limit_s - (time.monotonic() - since)
            poll(lambda: self.cluster.serves(name), f"not every bucket of {name} is served after {what}", left_s)
        print(f"     all buckets are served {time.monotonic() - since:.1f} s after {what}", flush=True)

    def drop_others(self):
        with self.cluster.client(timeout=120) as client:
            for name in self.names - {"db.replicated"}:
                client.drop_table(name)
        self.names = {"db.replicated"}


def metadata_p99_ms(cluster, table, count=300):
    with cluster.client("tablet-0") as client:
        taken = []
        for _ in range(count):
            begin = time.monotonic()
            client.call(wire.GET_METADATA, wire.blob(1, wire.path(table)))
            taken.append(1000 * (time.monotonic() - begin))
    return sorted(taken)[math.ceil(0.99 * count) - 1]


@case(limit_s=scaled(150, 1800))
def d31_d103_leaders_come_first(directory):
    """A server that is killed and started again soon serves all its buckets. When one is killed for good, others lead soon, though
    the coordinator is new, and the buckets of many dropped tables are still to be deleted."""
    with Cluster(directory) as cluster:
        begin = time.monotonic()
        tables = Tables(cluster)
        tables.wait(begin, "the first was made", scaled(30, 300))
        p99 = metadata_p99_ms(cluster, "db.replicated")
        print(f"     {REPLICATED_BUCKETS} buckets in the metadata: p99 {p99:.1f} ms", flush=True)
        assert p99 < METADATA_MS or not full_scale(), p99
        if full_scale():
            cluster.stop()
            begin = time.monotonic()
            cluster.start()
            tables.wait(begin, "a start of all servers", 60)

        begin = time.monotonic()
        cluster.kill("tablet-1")
        cluster.revive("tablet-1")
        tables.wait(begin, "a restart of one", FAIL_OVER_S)
        tables.drop_others()
        cluster.kill("coordinator")
        cluster.revive("coordinator")
        poll(cluster.health, "no coordinator leads")
        begin = time.monotonic()
        cluster.kill("tablet-2")
        tables.wait(begin, "a crash", GIVEN_UP_S + FAIL_OVER_S)


@case(limit_s=scaled(60, 1800))
def d69_partitions_of_a_keyed_table(directory):
    """1,000 partitions with 64 buckets each: the coordinator stays small, and each partition is there within a second."""
    count, buckets = scaled(10, 1000), 64
    with Cluster(directory) as cluster, cluster.client(timeout=60) as client:
        client.create_database("db")
        client.create_table("db.t", buckets=buckets, partition_keys=["b"], primary_key=["a", "b"],
                            properties={"table.log.format": "ARROW"})
        slowest = 0
        for number in range(count):
            begin = time.monotonic()
            client.create_partition("db.t", "b", f"p{number}")
            slowest = max(slowest, time.monotonic() - begin)
        peak = peak_mb(cluster.pid("coordinator"))
        print(f"     {count * buckets} buckets, {peak} MB of memory at most, slowest partition {slowest:.2f} s", flush=True)
        assert peak < 1024, peak
        assert slowest < 1 or not full_scale(), slowest

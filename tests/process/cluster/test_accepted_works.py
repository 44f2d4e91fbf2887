"""Property: whatever DDL a cluster accepts keeps working, on followers and after a restart.

Draws names, options and descriptors from around their limits. STROM_SEED chooses another sequence.
"""

import os
import random

import pytest

import ddl
import wire
from cli import scan, write
from stores import SESSION_TIMEOUT

SEED = int(os.environ.get("STROM_SEED", "1"))
NAMES = ["log-0", "kv-0", "log", "kv", "tables", "schemas", "partitions", "zookeeper", "x-p1", "_", "0", "lease",
         "high-watermark-checkpoint", "recovery-point-offset-checkpoint", "remote-log-index-cache", "n" * 200, "n" * 201]
TEXTS = ["plain", "a b", "a%20b?c#d:e", "\u00e4\u4e2d", "\U0001f600", "\ue000", "\u0085", '"\\', "..", "x" * 200]
SIZES = [0, 10, 10, 10, 300_000, 899_000, 1_100_000]
OPTIONS = {
    "table.log.format": ["ARROW", "INDEXED", "COMPACTED"],
    "table.log.arrow.compression.type": ["NONE", "LZ4_FRAME", "ZSTD"],
    "table.log.arrow.compression.zstd.level": ["1", "22", "23"],
    "table.log.ttl": ["0s", "106751d", "9223372036854775807ms"],
    "table.log.local-ttl": ["0s", "1ms"],
    "table.log.tiered.local-segments": ["1", "2147483647"],
    "table.kv.format": ["COMPACTED", "INDEXED"],
    "table.kv.format-version": ["-1", "0", "1", "2"],
    "table.kv.value-layout-version": ["0", "1", "2"],
    "table.kv.ttl": ["0ms", "1d", "9223372036854775807ms"],
    "table.changelog.image": ["FULL", "WAL"],
    "table.merge-engine": ["first_row", "aggregation"],
    "table.auto-increment.cache-size": ["1", "1000000000000"],
    "table.statistics.columns": ["*", "k"],
    "table.datalake.format": ["paimon", "iceberg", "lance", "hudi"],
    "table.auto-partition.num-precreate": ["-1", "0", "2147483647"],
    "table.auto-partition.num-retention": ["-2147483648", "0", "2147483647"],
}
ADDED_TYPES = [{"type": "BIGINT"}, {"type": "BINARY", "length": 1000}, {"type": "BINARY", "length": 2**31 - 1},
               *map(ddl.nested_array, (1, 190, 197, 199))]


def accepted(call, *arguments, **options):
    """False for a clean rejection. A timeout or a coordinator failover is none."""
    try:
        call(*arguments, **options)
    except wire.ServerError as error:
        assert error.code in (15, 16, 39, 43, 63) or "invalid lease ID" in error.message, error.message[:500]
        return False
    return True


class Workload:
    """Issues random DDL and remembers the rows of each accepted table."""

    def __init__(self, cluster, seed):
        self.cluster, self.random = cluster, random.Random(seed)
        self.tables = {}  # name: (write command, partition values, keys written)

    def options(self):
        return {key: self.random.choice(OPTIONS[key]) for key in self.random.sample(sorted(OPTIONS), 2)}

    def create(self, client):
        choose = self.random.choice
        database, comment = choose(NAMES), "c" * choose(SIZES)
        if database not in client.databases() and not accepted(ddl.create_database, client, database, comment=comment):
            return
        table, keys, keyed = f"{database}.{choose(NAMES)}", choose([[], ["v"], ["v", "w"]]), choose([False, True])
        if table in self.tables or not accepted(
                ddl.create_table, client, table, columns={**ddl.COLUMNS, "w": {"type": "STRING"}}, partition_key=keys,
                schema={"primary_key": ["k", *keys]} if keyed else {}, comment="c" * choose(SIZES),
                properties={"table.replication.factor": "2", **self.options()}):
            return
        values = {key: choose([choose(NAMES), "p" * self.random.randint(122, 128)]) for key in keys}
        if keys and not accepted(ddl.create_partition, client, table, values):
            values = dict.fromkeys(keys, "p")
        self.tables[table] = ("upsert" if keyed else "append", values, [])
        self.write(table)
        accepted(ddl.alter_table, client, table, {choose(TEXTS): "v" * choose(SIZES)})
        accepted(ddl.add_column, client, table, choose([*TEXTS, b"\xfe"]), choose(ADDED_TYPES))

    def register(self, client):
        accepted(ddl.acquire_lease, client, self.random.choice(TEXTS))
        accepted(ddl.register_producer, client, self.random.choice(NAMES), [0])

    def write(self, table):
        command, values, written = self.tables[table]
        write(self.cluster, command, table, [{"k": len(written), **values}])
        written.append(len(written))


@pytest.mark.parametrize(("seed", "steps"), [(SEED, 25), *(pytest.param(SEED + i, 100, marks=pytest.mark.full) for i in (1, 2))])
def test_accepted_ddl_survives_a_restart(make_cluster, seed, steps):
    # With two in-sync replicas required, each acknowledged write proves that the follower works.
    cluster = make_cluster({"log.replica.min-in-sync-replicas-number": 2, SESSION_TIMEOUT: "20s"}, servers=2)
    workload = Workload(cluster, seed)
    with cluster.client(timeout=60) as client:
        for _ in range(steps):
            workload.create(client)
            workload.register(client)
    assert len(workload.tables) >= steps // 10, "too few tables were accepted to show anything"
    cluster.stop()
    cluster.start()
    cluster.wait_until_in_sync()
    for table, (_, _, written) in workload.tables.items():
        workload.write(table)
        assert sorted(row["k"] for row in scan(cluster, table)) == written, table
    with cluster.client(timeout=60) as client:
        for database in set(client.databases()) - {"fluss"}:
            ddl.drop_database(client, database)
        assert client.databases() == ["fluss"]

"""A month passes on a cluster's clock, while producers, tables, partitions, topics and groups come and go.

Nothing is retained for more than a week, so the month must end with no more than the second week had.
"""

import base64
import contextlib
import os
import time

import confluent_kafka as ck
import pytest

import cli
import kafka_wire as kw
import wire
from etcd import Etcd
from harness import poll
from kafka_clients import LIMIT_S, Clients, result
from kafka_fixtures import with_kafka_listener
from ports import free_port
from role_cluster import RoleCluster
from short_writers import BURST_FACTOR, DAY_MS, MAX_WRITERS, first_batches, set_clock
from status_api import Metrics, status

PERIODIC = [
    "log.flush.offset.checkpoint-interval",
    "log.replica.high-watermark.checkpoint-interval",
    "log.retention.check-interval",
    "remote.log.task-interval-duration",
    "kv.snapshot.interval",
    "server.writer-id.expiration-check-interval",
    "strom.wal.consolidation-interval",
]
OPTIONS = dict.fromkeys(PERIODIC, "300ms") | {"strom.wal.flush-interval": "10ms", "default.replication.factor": 2}
OPTIONS["strom.group.offset-retention"] = "1s"  # Otherwise expiry is checked only once per minute of real time.
OPTIONS["strom.group.buckets"] = 1
REPLICATED = {"table.replication.factor": "2", "table.log.ttl": "2d"}
DISKLESS = {"table.storage": "object", "table.log.ttl": "2d"}
# Sizes also vary with the length of numbers, and with the allocator. Metrics lag behind.
TOLERANCES = {"writers": 1.05, "metric series": 1.05, "remote bytes": 1.05, "resident bytes": 1.3}


def retry(call):
    def succeeds():
        with contextlib.suppress(wire.ServerError, KeyError):
            call()
            return True

    poll(succeeds, "a request keeps failing", LIMIT_S)


def entry_sizes(directory):
    sizes = []
    for parent, directories, files in os.walk(directory):
        if "consumer_groups" in parent and any(part in parent for part in ("/db", "/shared", "/snap-")):
            assert len(files) < 40  # RocksDB's files grow and shrink over longer periods.
            continue
        sizes += [0] * len(directories)
        for name in files:
            with contextlib.suppress(FileNotFoundError):
                sizes.append(os.stat(f"{parent}/{name}").st_size)
    return sizes


class Churn(contextlib.ExitStack):
    def start(self, directory, options):
        self.directory, self.remote = directory, directory / "remote"
        self.now, self.writers = int(1000 * time.time()), 0
        (directory / "etcd").mkdir()
        self.etcd = self.enter_context(Etcd(directory / "etcd"))
        options = OPTIONS | options | set_clock(directory, self.now) | {"remote.data.dir": self.remote}
        self.cluster = self.enter_context(RoleCluster(directory / "cluster", self.etcd, options))
        self.tablets = [with_kafka_listener(self.cluster.tablet(number)) for number in range(2)]
        self.http_ports = [free_port() for _ in self.cluster.roles]
        for role, port in zip(self.cluster.roles, self.http_ports, strict=True):
            role.with_options({"strom.http.listen": f"localhost:{port}"})
        self.cluster.start(self.cluster.coordinator)
        self.cluster.start(*self.tablets)
        self.admin = self.enter_context(self.cluster.coordinator.client(timeout=LIMIT_S))
        self.kafka = Clients(self.tablets[0].kafka_address, settings={"log_level": 0})
        retry(lambda: self.admin.create_table("fluss.replicated", properties=REPLICATED))
        self.admin.create_table("fluss.diskless", properties=DISKLESS)
        self.admin.create_table("fluss.parted", partition_keys=["b"], properties=DISKLESS)
        self.kafka.create("events", config={"retention.ms": 2 * DAY_MS, "table.storage": "object"})

    def at_leader(self, table, call):
        where = self.admin.whereabouts(f"fluss.{table}")
        with wire.Client(where.ports[where.leaders[0]], LIMIT_S) as client:
            return call(client, where.table_id)

    def append(self, table, records):
        retry(lambda: self.at_leader(table, lambda client, table_id: client.produce(table_id, records)))

    def add_producers(self, count):
        records = first_batches(range(10**15 + self.writers, 10**15 + self.writers + count))
        self.writers += count
        for table in ("replicated", "diskless"):
            self.append(table, records)
        with kw.Connection(self.tablets[self.kafka.partitions("events")[0].leader].kafka_address) as client:
            batches = [kw.batch([b"v"], producer=(client.new_producer(), 0, 0)) for _ in range(count // 100)]
            sent = [client.begin_produce("events", data) for data in batches]
            assert all(client.end_produce(request)[0] == 0 for request in sent)

    def create(self, name):
        self.admin.create_table(f"fluss.{name}", properties=DISKLESS)
        self.append(name, first_batches([1]))
        self.admin.create_table(f"fluss.k{name}", primary_key=["a"], properties=REPLICATED | {"table.log.format": "ARROW"})
        cli.write(self.cluster.coordinator, "upsert", f"k{name}", [{"a": 1}])
        cli.write(self.cluster.coordinator, "append", "parted", [{"a": 1, "b": name}])
        self.kafka.create(name)
        offsets = ck.ConsumerGroupTopicPartitions(name, [ck.TopicPartition(topic, 0, 0) for topic in (name, "events")])
        result(self.kafka.admin.alter_consumer_group_offsets([offsets]))

    def drop(self, name):
        """The group is left to expire."""
        for table in (name, f"k{name}"):
            self.admin.drop_table(f"fluss.{table}")
        self.admin.drop_partition("fluss.parted", "b", name)
        result(self.kafka.admin.delete_topics([name]))

    def pass_days(self, days, producers, names):
        self.now += days * DAY_MS
        set_clock(self.directory, self.now)
        self.add_producers(producers)
        for name in names:
            self.create(name)
        poll(lambda: not list(self.remote.glob("wal/*/0*")), "the write-ahead log is not trimmed", LIMIT_S, 0.05)
        for name in names:
            self.drop(name)

    def metadata_records(self):
        """A server has up to 32 inventory pages, which stay when they are empty, so their entries count instead."""
        nodes = self.etcd.call("kv/range", key="AA==", range_end="AA==")["kvs"]
        values = [base64.b64decode(node.get("value", "")) for node in nodes]
        return sum(value.count(b"[") - 1 if b'"logs":[' in value else 1 for value in values)

    def usage(self):
        pages, remote = [Metrics(port) for port in self.http_ports], entry_sizes(self.remote)
        return {
            "writers": sum(page.sum("writerIdCount") for page in pages),
            "metric series": sum(len(page.series) for page in pages),
            "resident bytes": sum(status(role.port, "Server")["status"]["resident_bytes"] for role in self.cluster.roles),
            "metadata records": self.metadata_records(),
            "groups": len(self.kafka.admin.list_consumer_groups().result(LIMIT_S).valid),
            "remote files": len(remote),
            "remote bytes": sum(remote),
            "local files": sum(len(entry_sizes(tablet.directory / "data")) for tablet in self.tablets),
        }


@pytest.mark.parametrize(
    ("days", "producers", "tables", "limit"),
    [
        pytest.param(3, 500, 1, 20, id="small", marks=pytest.mark.full),
        pytest.param(1, 86_400, 3, 10_000, id="every-second", marks=[pytest.mark.full, pytest.mark.timeout(1500)]),
    ],
)
def test_a_month_ends_with_the_usage_of_its_second_week(tmp_path, days, producers, tables, limit):
    """Each step lasts `days`, and has that many new producers, and `tables` of everything else."""
    with Churn() as churn:
        churn.start(tmp_path, {MAX_WRITERS: limit, "log.segment.file-size": f"{70 * producers}b"})
        second_week = []
        for day in range(days, 31, days):
            churn.pass_days(days, producers, [f"t{day}_{number}" for number in range(tables)])
            print(day, usage := churn.usage())
            assert usage["writers"] <= 5 * BURST_FACTOR * limit  # Four replicas are full.
            second_week += [usage] * (7 < day <= 14)
        allowed = {name: TOLERANCES.get(name, 1) * max(one[name] for one in second_week) for name in usage}

        def has_settled():
            print(excess := {name: value for name, value in churn.usage().items() if value > allowed[name]})
            return not excess

        poll(has_settled, f"the usage stays above {allowed}", LIMIT_S, 1)
        for table in ("replicated", "diskless"):
            churn.append(table, wire.indexed_batch([(1, None)], 10**15, 1))
            last = churn.at_leader(table, lambda client, table_id: client.read(table_id, at=churn.writers - 1))
            assert [(batch.writer - 10**15, batch.sequence) for batch in last] == [(churn.writers - 1, 0), (0, 1)]

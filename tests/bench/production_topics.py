"""The parts of the production benchmark that use Kafka's clients: against three Kafka brokers, and against native appends."""

import contextlib
import functools
import os

import search_path  # noqa: F401

import kafka_peer
import kafka_topics
import memory
import production_clusters
import servers
from clusters import SERVERS
from comparison import Workload
from kafka_topics import BATCH_BYTES, RECORD_BYTES
from loads import once
from paired import CONTROL, PEER, STROM
from production_tables import HEATING_RATE, HEATING_SLICES, RATE, JavaProgram, alone, log_end, start_paused

import kafka_broker
from certificates import Authority

PARTITIONS, QUIET_PER_TOPIC, SMALL_BATCH_BYTES, LINGER_MS = 6, 1000, 16_384, 100
# A single replica is cheaper per byte, so its slices are this many times as large.
SINGLE_REPLICA_FACTOR = 3


class Clients(JavaProgram):
    """The commands of TopicLoad.java."""

    def __init__(self):
        source = servers.ROOT / "tests/bench/java/kafka/TopicLoad.java"
        # A new topic's leaders refuse the first requests, and the clients warn about each.
        jvm = ["-Xmx1g", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.log.org.apache.kafka=error"]
        super().__init__(kafka_broker.java_command(source, jvm=jvm))

    @contextlib.contextmanager
    def opened(self, *arguments):
        self.do(" ".join(map(str, ["open", *arguments])))
        try:
            yield
        except Exception:
            self.ask("close")
            raise
        self.do("close")

    def transfer(self, command, records):
        found = self.ask(f"{command} {records}")
        assert found == str(records), f"{command} returned {found}, expected {records} records"


class Topics:
    """The slices of the part `kafka`."""

    def __init__(self, options, clients, authority):
        self.options, self.clients, self.authority = options, clients, authority

    def fill(self, cluster):
        address, buckets = cluster.kafka_addresses["KAFKA"], self.options.buckets
        quiet = {f"quiet{first}": min(QUIET_PER_TOPIC, buckets - first) for first in range(0, buckets, QUIET_PER_TOPIC)}
        for topic, partitions in (quiet | {"small": 1, "KAFKA": PARTITIONS, "SSL": PARTITIONS}).items():
            self.clients.do(f"create {address} {topic} {partitions} {SERVERS}")
            with self.clients.opened(address, topic, partitions, SMALL_BATCH_BYTES, LINGER_MS):
                pass

    def measure_idle_share(self, cluster):
        cluster.idle_share = min(cluster.share_during(self.options.seconds) for _ in range(2))

    def pace(self, cluster, rate, seconds, batch_bytes=SMALL_BATCH_BYTES):
        count = rate * seconds
        with self.clients.opened(cluster.kafka_addresses["KAFKA"], "small", 1, batch_bytes, 0):
            before = cluster.cpu_s()
            self.clients.do(f"pace {rate} {count}")
            cpu_s = cluster.cpu_s() - before
            read, p50_ms = self.clients.ask("latency").split()
        assert read == str(count), f"read {read} of {count} records"
        return {"topic_small_cpu_us": 1e6 * cpu_s / count, "topic_small_p50_ms": float(p50_ms), "topic_mb": cluster.memory_mb()}

    def small(self, cluster):
        if cluster.jvm:
            # A cold broker acknowledges only a few batches per second, so small ones would leave a long backlog.
            once(cluster, self.pace, HEATING_RATE, HEATING_SLICES * self.options.seconds, BATCH_BYTES)
        return self.pace(cluster, RATE, self.options.seconds)

    def bulk(self, cluster, listener):
        """Each listener has a topic of the same name."""
        once(cluster, self.measure_idle_share)
        records, figures, tls = (self.options.mb << 20) // RECORD_BYTES, {}, listener == "SSL"
        address = cluster.kafka_addresses[listener]
        memory.fill()
        with self.clients.opened(address, listener, PARTITIONS, BATCH_BYTES, LINGER_MS, *[self.authority.path] * tls):
            for command in ("produce", "consume"):
                _, cpu_s = cluster.cost(functools.partial(self.clients.transfer, command, records))
                figures[f"{'tls_' * tls}{command}_cpu_s_per_gb"] = cpu_s / (records * RECORD_BYTES / 1e9)
        os.sync()
        return figures


def against_kafka(part, stack):
    authority = Authority(part.directory)
    topics = Topics(part.options, stack.enter_context(Clients()), authority)
    kinds = {STROM: production_clusters.Strom, PEER: production_clusters.Kafka}
    sides = {side: start_paused(stack, functools.partial(kind, authority=authority), topics.fill) for side, kind in kinds.items()}
    sides[CONTROL] = sides[STROM]
    os.sync()
    plain, tls = (functools.partial(topics.bulk, listener=name) for name in ("KAFKA", "SSL"))
    for name, run_slice, share in (("topic_small", topics.small, 0.28), ("topic_bulk", plain, 0.5), ("topic_tls", tls, 1)):
        part.measure(Workload(name, alone(run_slice), warm_up=True), sides, share, sides[PEER].jvms())


class BothProtocols(kafka_topics.Strom):
    UNCOMPRESSED, append_rows = kafka_peer.Strom.UNCOMPRESSED, kafka_peer.Strom.append


def against_native_appends(part, stack):
    """One server has no replication, which would be the same for both protocols and hide their difference."""
    clients, server = stack.enter_context(Clients()), stack.enter_context(servers.running(BothProtocols))
    server.port = server.server.port
    records = SINGLE_REPLICA_FACTOR * (part.options.mb << 20) // RECORD_BYTES

    def cost(work, table):
        memory.fill()
        before, rows_before = server.cpu_s(), log_end(server, table)
        work()
        cpu_s, rows = server.cpu_s() - before, log_end(server, table) - rows_before
        assert rows >= records, f"{table} got {rows} rows, expected {records}"
        return {"protocol_cpu_s_per_gb": cpu_s / (rows * RECORD_BYTES / 1e9)}

    def native(name):
        server.append_rows(name, 1)
        return f"bench.{name}", cost(lambda: server.append_rows(name, records), f"bench.{name}")

    def produce(name):
        clients.do(f"create {server.kafka_address} {name} 1 1")
        with clients.opened(server.kafka_address, name, 1, BATCH_BYTES, LINGER_MS):
            return f"kafka.{name}", cost(lambda: clients.transfer("produce", records), f"kafka.{name}")

    def run_slice(write):
        server.slices += 1
        table, figures = write(f"rows{server.slices}")
        server.drop(table)
        server.drain()
        return figures

    part.measure(Workload("protocol", run_slice, warm_up=True), {PEER: native, STROM: produce, CONTROL: produce}, 1)

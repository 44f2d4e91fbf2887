"""The parts of the production benchmark that use tables: against Fluss, and against a cluster without quiet buckets."""

import functools
import os
import resource
import subprocess
import time

import search_path  # noqa: F401

import distant_store
import host
import memory
import paced
import production_clusters
import servers
from clusters import SERVERS
from comparison import Workload
from loads import UNCOMPRESSED, once
from paired import CONTROL, PEER, STROM

import wire
from cluster import REPLICATED as THREE_REPLICAS
from fluss_s3 import s3_class_path
from java_client import JavaClient

REPLICATED = f"--replication-factor {SERVERS} --timeout 300s"
RATE, BULK_BUCKETS, KEYED_BUCKETS, HISTORY_SEGMENTS = 200, 12, 3, 2
# A JVM compiles a method after thousands of calls, which the measured rate would take minutes to make.
HEATING_RATE, HEATING_SLICES = 2000, 5
QUIET = f"buckets bench.quiet --total {{buckets}} --row-bytes 100 {REPLICATED}"
ONE_ROW = f"connections bench.hot --connections 1 --active 1 --seconds 1 {REPLICATED}"
BULK = f"append bench.bulk --bytes {{mb}}mb --buckets {BULK_BUCKETS} {UNCOMPRESSED} {REPLICATED}"
INSERT = f"put bench.keyed --row-bytes 100 --rows {{rows}} --buckets {KEYED_BUCKETS} {REPLICATED}"
# With long rows, it hardly matters that Fluss's reader makes an object for each.
HISTORY = f"append bench.history --bytes {{mb}}mb --row-bytes 2000 {UNCOMPRESSED} {REPLICATED}"
HISTORY += " --set table.log.tiered.local-segments=1"


class JavaProgram(JavaClient):
    """A JVM that prints a line for each line of its input."""

    def __init__(self, command):
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def catch_up_class_path():
    command = [servers.ROOT / "tools/java_program", "1.0.0", servers.ROOT / "tests/bench/java/src"]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def alone(run_slice):
    """Returns a slice that resumes its cluster, and pauses it again."""

    def resumed(cluster):
        with cluster.resumed():
            return run_slice(cluster)

    return resumed


def start_paused(stack, kind, fill):
    cluster = stack.enter_context(servers.running(kind))
    fill(cluster)
    cluster.pause()
    return cluster


def add_quiet_buckets(cluster, buckets):
    assert cluster.bench(QUIET, buckets=buckets)["buckets"] == buckets


def log_end(cluster, table):
    """Returns the sum of the high watermarks of the table's buckets."""
    with wire.Client(cluster.port, paced.LIMIT_S) as client:
        table_id, ports, leaders = client.whereabouts(table)
    total = 0
    for server, port in ports.items():
        with wire.Client(port, paced.LIMIT_S) as client:
            total += sum(client.offset(table_id, wire.LATEST, bucket) for bucket, leader in leaders.items() if leader == server)
    return total


def check_log_end(cluster, table, expected):
    found = log_end(cluster, table)
    assert found == expected, f"{table} has {found} records, expected {expected}"


def children_cpu_s():
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


class Tables:
    """The slices of the part `fluss`."""

    def __init__(self, options, store):
        self.options, self.store = options, store
        self.history, self.bulk_mb, self.idle_shares, self.reader = {}, {}, {}, None

    def fill(self, cluster):
        """The history comes first, so that it is uploaded while the quiet buckets are created."""
        self.history[cluster] = cluster.bench(HISTORY, mb=HISTORY_SEGMENTS * self.options.segment_mb + 1)
        add_quiet_buckets(cluster, self.options.buckets)
        with wire.Client(cluster.port, paced.LIMIT_S) as client:
            client.create_table("bench.small", properties=THREE_REPLICAS)

    def await_history(self, cluster):
        with wire.Client(cluster.port, paced.LIMIT_S) as client:
            data = cluster.data_directory(client.whereabouts("bench.history").leaders[0])
        servers.wait_until(lambda: len(list(data.glob("bench/history-*/log-0/*.log"))) == 1, "the history is not uploaded")

    def idle(self, cluster):
        """The smallest share so far is the one that other workloads subtract."""
        shares = self.idle_shares.setdefault(cluster, [])
        shares.append(cluster.share_during(self.options.idle_seconds))
        cluster.idle_share = min(shares)
        return {"idle_percent": 100 * shares[-1], "idle_mb": cluster.memory_mb()}

    def heat(self, cluster, follow):
        if cluster.jvm:
            paced.append(cluster, "bench.small", HEATING_RATE, HEATING_SLICES * self.options.seconds, follow=follow)

    def small(self, cluster, name="small", follow=False):
        once(cluster, self.heat, follow)
        cpu_s, latency_s = paced.append(cluster, "bench.small", RATE, self.options.seconds, follow=follow)
        return {f"{name}_cpu_us": 1e6 * cpu_s, f"{name}_p50_ms": 1000 * latency_s}

    def renew_bulk_table(self, cluster):
        """No segment is closed, since its upload would fall into a random later slice."""
        written = self.bulk_mb.get(cluster)
        if written is None or written + self.options.mb > 0.7 * BULK_BUCKETS * self.options.segment_mb:
            if written is not None:
                cluster.drop("bench.bulk")
            cluster.bench(BULK + " --batch 64kb", mb=1)
            cluster.drain()
            written = 1
        self.bulk_mb[cluster] = written + self.options.mb

    def bulk(self, cluster):
        self.renew_bulk_table(cluster)
        before = log_end(cluster, "bench.bulk")
        memory.fill()
        found, cpu_s = cluster.cost(lambda: cluster.bench(BULK, mb=self.options.mb))
        assert found["bytes"] >= self.options.mb << 20
        check_log_end(cluster, "bench.bulk", before + found["rows"])
        os.sync()
        return {"bulk_cpu_s_per_gb": cpu_s / (found["bytes"] / 1e9), "bulk_mb_per_s": found["mb_per_s"]}

    def insert(self, cluster):
        cluster.bench(INSERT, rows=self.options.rows)

    def upsert(self, cluster):
        once(cluster, self.insert)
        cluster.slices += 1
        rows, before = self.options.rows, log_end(cluster, "bench.keyed")
        found, cpu_s = cluster.cost(lambda: cluster.bench(INSERT + " --keys {keys}", rows=rows, keys=rows - cluster.slices % 32))
        assert found["rows"] == rows
        # The changelog has the old and the new version of each row.
        check_log_end(cluster, "bench.keyed", before + 2 * rows)
        return {"upsert_cpu_us": 1e6 * cpu_s / rows}

    def read_with_java(self, rows):
        before = host.cpu_s([self.reader.process.pid]) - self.reader_jit.cpu_s()
        found = self.reader.ask(f"bench history {rows}")
        return int(found), host.cpu_s([self.reader.process.pid]) - self.reader_jit.cpu_s() - before

    def catch_up(self, cluster):
        """Clients download the segments themselves, so each server is read by its own client, whose CPU time counts too."""
        history, downloaded = self.history[cluster], self.store.downloaded

        def read():
            began, before = time.monotonic(), children_cpu_s()
            if cluster.jvm:
                rows, cpu_s = self.read_with_java(history["rows"])
            else:
                rows, cpu_s = cluster.bench("scan bench.history")["rows"], children_cpu_s() - before
            assert rows == history["rows"], f"read {rows} of {history['rows']} rows"
            return time.monotonic() - began, cpu_s

        (seconds, reader_cpu_s), cpu_s = cluster.cost(read)
        assert self.store.downloaded - downloaded > history["bytes"] / 2, "the rows did not come from the store"
        gb = history["bytes"] / 1e9
        return {"catch_up_mb_per_s": 1000 * gb / seconds, "catch_up_cpu_s_per_gb": (reader_cpu_s + cpu_s) / gb}

    def start_reader(self, stack, fluss):
        class_path = os.pathsep.join([catch_up_class_path(), s3_class_path(fluss.directory)])
        jvm = ["-Xmx1g", servers.JVM, "--add-opens=java.base/java.nio=ALL-UNNAMED", f"-Djava.io.tmpdir={fluss.directory}"]
        self.reader = stack.enter_context(JavaProgram(["java", *jvm, "-cp", class_path, "strom.bench.CatchUp", fluss.address]))
        assert self.reader.ask("bench history 1").isdigit(), "the Java reader has failed"
        self.reader_jit = host.JitClock([self.reader.process.pid])


def against_fluss(part, stack):
    options = part.options
    store = stack.enter_context(distant_store.started(part.directory / "minio", options.latency_ms / 1000))
    tables, sides = Tables(options, store), {}
    for side, kind in ((STROM, production_clusters.Strom), (PEER, production_clusters.Fluss)):
        settings = store.options(side) | {"log.segment.file-size": f"{options.segment_mb}mb"}
        settings["remote.log.task-interval-duration"] = options.upload_interval
        sides[side] = start_paused(stack, functools.partial(kind, options=settings), tables.fill)
    fluss, strom = sides[PEER], sides.setdefault(CONTROL, sides[STROM])
    with fluss.resumed(), strom.resumed():
        with part.step("upload of the history"):
            for cluster in (fluss, strom):
                tables.await_history(cluster)
        os.sync()
        # A pause would move the periodic work of an idle cluster out of its slices.
        part.measure(Workload("idle", tables.idle, warm_up=True, together=True), sides, 1 / 7, fluss.jvms())
    follow = functools.partial(tables.small, name="follow", follow=True)
    slices = {"small": tables.small, "follow": follow, "bulk": tables.bulk, "upsert": tables.upsert}
    for number, (name, run_slice) in enumerate(slices.items()):
        part.measure(Workload(name, alone(run_slice), warm_up=True), sides, 1 / (5.5 - number), fluss.jvms())
    with fluss.resumed():
        tables.start_reader(stack, fluss)
    part.measure(Workload("catch_up", alone(tables.catch_up), warm_up=True), sides, 1, [*fluss.jvms(), tables.reader.process.pid])


def against_no_quiet_buckets(part, stack):
    def one_row(cluster):
        before = log_end(cluster, "bench.hot")
        found = cluster.bench(ONE_ROW)
        check_log_end(cluster, "bench.hot", before + found["rows"])
        return {"one_row_cpu_us": 1e6 * found["server_cpu_s"] / found["rows"], "one_row_p50_ms": found["p50_ms"]}

    def fill(cluster, buckets):
        if buckets:
            add_quiet_buckets(cluster, buckets)
        cluster.bench(f"append bench.hot --bytes 1b {REPLICATED}")

    bare = start_paused(stack, production_clusters.Strom, functools.partial(fill, buckets=0))
    crowded = start_paused(stack, production_clusters.Strom, functools.partial(fill, buckets=part.options.buckets))
    os.sync()
    part.measure(Workload("one_row", alone(one_row), warm_up=True), {PEER: bare, STROM: crowded, CONTROL: crowded}, 1)

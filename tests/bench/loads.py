"""The workloads of one server. Each slice returns {figure: value}, and takes the slower server a few seconds at the default sizes."""
import json
import os
import subprocess
import time
from typing import NamedTuple

import bare
import memory
import servers
from comparison import Workload

IDLE_S = 5
# Fluss saves its high watermarks every 5 s. Killed before the first time, it reports an empty table after the restart.
CHECKPOINT_S = 6
ROWS_PER_S = 1000
KEYED_BUCKETS = 100
LITTLE_MEMORY_GB = 4

# Loads of `strom bench`; sizes_of() has their values.
UNCOMPRESSED = "--set table.log.arrow.compression.type=none"
# The kernel finds memory for what is written at one moment more easily than at another: a longer load has some of each.
APPEND = "append bench.appended --bytes {fourfold_size}"
FILL_SCANNED, SCAN = "append bench.rows --bytes {twofold_size}", "scan bench.rows"
FILL_SHARED, FAN_OUT = "append bench.shared --bytes {quarter_size}", "scan bench.shared --readers 10"
FILL_WIDE, PROJECTION = "append bench.wide --columns 20 --bytes {size}", "scan bench.wide --columns number --readers 100"
SMALL_APPENDS = "connections bench.clients --connections 1000 --active 100 --seconds {seconds}"
INSERT = "put bench.inserted --row-bytes 100 --rows {rows}"
# More than states keep in memory: files are written and merged meanwhile.
INSERT_MANY = "put bench.grown --row-bytes 100 --rows {fourfold}"
FILL_UPDATED, UPDATE = "put bench.updated --row-bytes 100 --rows {rows}", "put bench.updated --row-bytes 100 --rows {updates} --keys {keys}"
SUM = "put bench.sums --sums --row-bytes 100 --rows {updates} --keys {tenth}"
FILL_KEYED = ("put bench.keyed --row-bytes 100 --rows {rows}", "put bench.keyed --row-bytes 100 --rows {rows} --keys {rows}")
LOOKUP = "lookup bench.keyed --keys {keys}"
KEYED_SCAN = "scan bench.keyed --limit {rows}"
LATENCY = f"latency bench.steady --rate {ROWS_PER_S} --seconds {{seconds}}"
MIXED = "mixed bench.keyed --keys {keys} --row-bytes 100 --puts 1000 --lookups 1000 --seconds {seconds}"
IDLE_CLIENTS = "connections bench.clients --connections 1000 --active 0 --seconds 1"
MANY_KEYED = f"put bench.many --buckets {KEYED_BUCKETS} --row-bytes 30 --rows {KEYED_BUCKETS * 100}"
MANY = "buckets bench.many --total {buckets} --row-bytes 100"
# Fluss would move all but two segments to object storage. This workload reads the local disk.
FILL_LONG = f"append bench.long --bytes {{log}} {UNCOMPRESSED} --set table.log.tiered.local-segments=1000"
EXTEND_LONG, SCAN_LONG = "append bench.long --bytes {quarter_size}", "scan bench.long"


class Part(NamedTuple):
    """Workloads that share their running servers, in order, and workloads whose slices each start a server from its kind."""

    running: list = ()
    fresh: list = ()


def sizes_of(options):
    rows, kb = options.rows, 1024 * options.mb
    return {"size": f"{kb}kb", "quarter_size": f"{kb // 4}kb", "twofold_size": f"{2 * kb}kb", "fourfold_size": f"{4 * kb}kb",
            "bare_bytes": options.mb * bare.PIECE, "rows": rows, "fourfold": 4 * rows, "updates": max(2 * rows // 5, 1),
            "tenth": max(rows // 10, 1), "hundredth": max(rows // 100, 1), "buckets": options.buckets, "log": options.log,
            "seconds": options.seconds}


def part(name):
    return lambda found: found[name]


def per_cpu_s(unit):
    """How many of them a second of the server's processor time brings."""
    return lambda found: found[unit] / found["server_cpu_s"]


def cpu_s_per_gb(found):
    return found["server_cpu_s"] / (found["bytes"] / 1e9)


def append_figures(found):
    return {"append_cpu_s_per_gb": cpu_s_per_gb(found), "append_mb_per_s": found["mb_per_s"], "loaded_mb": found["server_mb"]}


def once(server, step, *arguments):
    """Calls step(server, *arguments) unless an earlier workload has."""
    if (step, arguments) not in server.prepared:
        step(server, *arguments)
        server.prepared += ((step, arguments),)


def fill(server, *loads):
    for load in loads:
        server.bench(load)
    server.settle()
    os.sync()


def filled(sizes, *loads):
    """Returns the `prepare` of a workload that needs these tables."""
    return lambda server: once(server, fill, *(load.format(**sizes) for load in loads))


def bench(server, load, sizes):
    """Runs one slice, and waits until the server is idle. The CPU time of a put includes the flushes and compactions that outlast it."""
    # `strom bench` draws the same random numbers each time, modulo --keys. A slightly different range gives each slice other keys.
    server.slices += 1
    found = server.bench(load, **sizes, keys=max(sizes["rows"] - server.slices % 32, 1))
    background_cpu_s = server.drain()
    if load.startswith("put "):
        found["server_cpu_s"] += background_cpu_s
    return found


def into_new_table(server, load, sizes):
    """Runs a slice that creates a table, and drops it, so that its writeback does not fall into another server's slice."""
    memory.fill()
    found = bench(server, load, sizes)
    server.drop(load.split()[1])
    server.drain()
    return found


def repeated(name, load, sizes, wanted, *, run=bench, **settings):
    """Returns the workload whose slice is one load. `wanted` maps each figure to a function of the load's output."""
    def run_slice(server):
        found = run(server, load, sizes)
        return {"server_cpu_s": found["server_cpu_s"]} | {figure: value(found) for figure, value in wanted.items()}
    return Workload(name, run_slice, warm_up=True, **settings)


def percentiles(prefix, *names):
    return {prefix + name: part(name) for name in names}


def log_workloads(sizes):
    def append(server):
        baseline = bare.append(total=sizes["bare_bytes"], rounds=1)[1]
        found = into_new_table(server, APPEND, sizes)
        return append_figures(found) | {"append_of_bare": 100 * found["mb_per_s"] / baseline}

    def scan(server):
        baseline = bare.sent_mb_per_s(sizes["bare_bytes"])
        found = bench(server, SCAN, sizes)
        return {"scan_cpu_s_per_gb": cpu_s_per_gb(found), "scan_mb_per_s": found["mb_per_s"],
                "scan_of_bare": 100 * found["mb_per_s"] / baseline}

    logs = filled(sizes, FILL_SCANNED, FILL_SHARED, FILL_WIDE)
    return [
        Workload("append", append, warm_up=True),
        Workload("scan", scan, prepare=logs, warm_up=True),
        repeated("fan_out", FAN_OUT, sizes, {"fan_out_cpu_s_per_gb": cpu_s_per_gb}, prepare=logs),
        repeated("projection", PROJECTION, sizes, {"projected_per_cpu_s": per_cpu_s("rows")}, prepare=logs),
        repeated("small_appends", SMALL_APPENDS, sizes, {"connections_per_cpu_s": per_cpu_s("rows")}),
    ]


def keyed_workloads(sizes):
    rows, updated, keyed = per_cpu_s("rows"), filled(sizes, FILL_UPDATED), filled(sizes, *FILL_KEYED)
    return [
        repeated("insert", INSERT, sizes, {"put_new_per_cpu_s": rows}, run=into_new_table),
        repeated("update", UPDATE, sizes, {"put_update_per_cpu_s": rows}, prepare=updated),
        repeated("partial_update", UPDATE + " --partial", sizes, {"put_partial_per_cpu_s": rows}, prepare=updated),
        repeated("sum", SUM, sizes, {"put_sum_per_cpu_s": rows}),
        repeated("lookup", LOOKUP + " --lookups {rows}", sizes, {"lookup_per_cpu_s": per_cpu_s("lookups")}, prepare=keyed),
        repeated("prefix_lookup", LOOKUP + " --lookups {hundredth} --prefix", sizes, {"prefix_per_cpu_s": rows}, prepare=keyed),
        repeated("keyed_scan", KEYED_SCAN, sizes, {"keyed_scan_per_cpu_s": rows}, prepare=keyed),
    ]


def latency_workloads(sizes):
    def java_latency(server):
        before = server.cpu_s()
        command = [servers.ROOT / "tests/bench/java/latency", server.address, str(ROWS_PER_S), str(sizes["seconds"])]
        found = json.loads(subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=True).stdout)
        server.drain()
        return {"server_cpu_s": server.cpu_s() - before, "java_latency_p50_ms": found["p50_ms"], "java_latency_p99_ms": found["p99_ms"]}

    keyed = {"prepare": filled(sizes, *FILL_KEYED), "latency": True}
    return [
        repeated("lookup_latency", LOOKUP + " --lookups {hundredth} --callers 1", sizes, percentiles("lookup_", "p50_ms", "p99_ms"), **keyed),
        repeated("latency", LATENCY, sizes, percentiles("latency_", "p50_ms", "p99_ms", "p99_9_ms"), latency=True),
        Workload("java_latency", java_latency, warm_up=True, latency=True),
        repeated("mixed", MIXED, sizes, percentiles("mixed_", "put_p99_ms", "lookup_p99_ms"), **keyed),
    ]


def idle_figures(server):
    time.sleep(IDLE_S)
    return {"start_s": server.start_s, "idle_mb": server.memory_mb()}


def headlines():
    """Returns the part that measures the README's figures of a single server."""
    def idle(kind):
        memory.fill()
        with servers.running(kind) as server:
            return idle_figures(server)

    return Part(fresh=[Workload("idle", idle)])


def fresh_workloads(sizes):
    def startup(kind):
        memory.fill()
        with servers.running(kind) as server:
            figures = idle_figures(server) | {"connected_mb": server.bench(IDLE_CLIENTS)["server_mb"]}
            before = server.memory_mb()
            server.bench(MANY_KEYED)
            time.sleep(IDLE_S)
            return figures | {"bucket_mb": (server.memory_mb() - before) / KEYED_BUCKETS}

    def recovery(kind):
        with servers.running(kind) as server:
            for load in FILL_KEYED:
                server.bench(load, **sizes)
            time.sleep(CHECKPOINT_S)
            return {"recovery_s": server.recover("bench.keyed")}

    return [Workload("startup", startup), Workload("recovery", recovery)]


def long_log_workloads(sizes):
    def cold_scan(server):
        """The log does not fit into what is left of the memory."""
        with memory.only(LITTLE_MEMORY_GB << 30):
            found = bench(server, SCAN_LONG, sizes)
        return {"disk_scan_cpu_s_per_gb": cpu_s_per_gb(found), "disk_scan_mb_per_s": found["mb_per_s"]}

    def recovery(server):
        """The append gives each recovery a tail past the recovery point to check."""
        server.bench(EXTEND_LONG, **sizes)
        time.sleep(CHECKPOINT_S)
        seconds = server.recover("bench.long")
        server.drain()
        return {"long_recovery_s": seconds}

    log = filled(sizes, FILL_LONG)
    return [Workload("cold_scan", cold_scan, log, warm_up=True), Workload("log_recovery", recovery, log)]


def parts(sizes):
    """Returns {name: Part}. Each part has servers of its own."""
    def many_buckets(kind):
        with servers.running(kind) as server:
            found = server.bench(MANY, **sizes)
            time.sleep(IDLE_S)
            return {"buckets_mb": server.memory_mb(), "metadata_p99_ms": found["metadata_p99_ms"]}

    return {
        "usual": Part(log_workloads(sizes) + keyed_workloads(sizes) + latency_workloads(sizes), fresh_workloads(sizes)),
        "many_rows": Part([repeated("many_rows", INSERT_MANY, sizes, {"put_many_per_cpu_s": per_cpu_s("rows")}, run=into_new_table)]),
        "many_buckets": Part(fresh=[Workload("many_buckets", many_buckets)]),
        "long_log": Part(long_log_workloads(sizes)),
    }


# The workloads of `usual` that start no JVM per slice.
QUICK = ("append", "scan", "fan_out", "projection", "small_appends", "insert", "update", "partial_update", "sum", "lookup",
         "prefix_lookup", "keyed_scan", "lookup_latency", "latency", "mixed")

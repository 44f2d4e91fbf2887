"""What is done to a server, and what is measured meanwhile: each function returns {figure: value}."""
import json
import statistics
import subprocess
import time

import bare
import memory
from servers import ROOT

IDLE_S = 5
ROWS_PER_S, LATENCY_S = 1000, 10
JAVA_LATENCY = f"tests/bench/java/latency {{address}} {ROWS_PER_S} {LATENCY_S}"


def part(name):
    return lambda found: found[name]


def per_cpu_s(unit):
    """How many of them a second of the server's processor time brings."""
    return lambda found: found[unit] / found["server_cpu_s"]


def cpu_s_per_gb(found):
    return found["server_cpu_s"] / (found["bytes"] / 1e9)


# Loads of `strom bench`, and the figures that they give. First each runs on tables of its own, for compilers and caches.
UNCOMPRESSED = "--set table.log.arrow.compression.type=none"
APPEND = [
    # The kernel finds memory for what is written at one moment more easily than at another: a longer load has some of each.
    ("append bench.appended --bytes {fourfold_size}",
     {"append_cpu_s_per_gb": cpu_s_per_gb, "append_mb_per_s": part("mb_per_s"), "loaded_mb": part("server_mb")}),
]
LOG_LOADS = [
    ("append bench.rows --bytes {size}", {}),
    ("append bench.wide --columns 20 --bytes {size}", {}),
    ("connections bench.clients --connections 1000 --active 100 --seconds 5", {"connections_per_cpu_s": per_cpu_s("rows")}),
]
# Each is over soon, and can be repeated.
SCANS = [
    ("scan bench.rows", {"scan_cpu_s_per_gb": cpu_s_per_gb, "scan_mb_per_s": part("mb_per_s")}),
    ("scan bench.rows --readers 10", {"fan_out_cpu_s_per_gb": cpu_s_per_gb}),
    ("scan bench.wide --columns number --readers 100", {"projected_per_cpu_s": per_cpu_s("rows")}),
]
SCAN_TIMES = 5
PUT_NEW = "put bench.keyed --row-bytes 100 --rows {rows}"
LOOKUP = "lookup bench.keyed --keys {rows}"
PUTS = [
    (PUT_NEW, {"put_new_per_cpu_s": per_cpu_s("rows")}),
    (PUT_NEW + " --keys {rows}", {"put_update_per_cpu_s": per_cpu_s("rows")}),
    (PUT_NEW + " --keys {rows} --partial", {"put_partial_per_cpu_s": per_cpu_s("rows")}),
    ("put bench.sums --sums --row-bytes 100 --rows {rows} --keys {tenth}", {"put_sum_per_cpu_s": per_cpu_s("rows")}),
]
# More than states keep in memory: files are written and merged meanwhile.
PUT_MANY = [("put bench.grown --row-bytes 100 --rows {fourfold}", {"put_many_per_cpu_s": per_cpu_s("rows")})]
READS = [
    (LOOKUP + " --lookups {rows}", {"lookup_per_cpu_s": per_cpu_s("lookups")}),
    (LOOKUP + " --lookups {hundredth} --prefix", {"prefix_per_cpu_s": per_cpu_s("rows")}),
    ("scan bench.keyed --limit {rows}", {"keyed_scan_per_cpu_s": per_cpu_s("rows")}),
    (LOOKUP + " --lookups {hundredth} --callers 1", {"lookup_p50_ms": part("p50_ms"), "lookup_p99_ms": part("p99_ms")}),
]
STEADY_LOADS = [
    (f"latency bench.steady --rate {ROWS_PER_S} --seconds {LATENCY_S}",
     {"latency_p50_ms": part("p50_ms"), "latency_p99_ms": part("p99_ms"), "latency_p99_9_ms": part("p99_9_ms")}),
    (f"mixed bench.keyed --keys {{rows}} --row-bytes 100 --puts 1000 --lookups 1000 --seconds {LATENCY_S}",
     {"mixed_put_p99_ms": part("put_p99_ms"), "mixed_lookup_p99_ms": part("lookup_p99_ms")}),
]
IDLE_CLIENTS = [("connections bench.clients --connections 1000 --active 0 --seconds 1", {"connected_mb": part("server_mb")})]
KEYED_BUCKETS = 100
MANY_KEYED = f"put bench.many --buckets {KEYED_BUCKETS} --row-bytes 30 --rows {KEYED_BUCKETS * 100}"
MANY = "buckets bench.many --total {buckets} --row-bytes 100"
# Fluss would move all but two segments to object storage. This workload reads the local disk.
LONG_LOG = f"append bench.long --bytes {{log}} {UNCOMPRESSED} --set table.log.tiered.local-segments=1000"
SCAN_LONG_LOG = "scan bench.long"
LITTLE_MEMORY_GB = 4


def run(server, loads, arguments):
    """The figures of all of them."""
    figures = {}
    for load, wanted in loads:
        found = server.bench(load, **arguments)
        figures |= {name: value(found) for name, value in wanted.items()}
    return figures


def warm_up(server, loads, arguments):
    run(server, [(load.replace(" bench.", " warm_up."), {}) for load, _ in loads], arguments)


def idle(server):
    time.sleep(IDLE_S)
    return {"idle_mb": server.memory_mb()}


def idle_buckets(server):
    """Memory of a table with many buckets and a few rows in each, while nothing is done with it."""
    before = server.memory_mb()
    server.bench(MANY_KEYED)
    time.sleep(IDLE_S)
    return {"bucket_mb": (server.memory_mb() - before) / KEYED_BUCKETS}


def java_latency(server):
    program, *arguments = JAVA_LATENCY.format(address=server.address).split()
    done = subprocess.run([ROOT / program, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=True)
    found = json.loads(done.stdout)
    return {"java_latency_p50_ms": found["p50_ms"], "java_latency_p99_ms": found["p99_ms"]}


def scans(server, arguments):
    """Medians. The loop runs right before a scan, since the speed of a machine that others use, too, changes within minutes."""
    found = [{"bare_mb_per_s": bare.sent_mb_per_s()} | run(server, SCANS, arguments) for _ in range(SCAN_TIMES)]
    figures = {name: statistics.median(each[name] for each in found) for name in found[0]}
    return figures | {"scan_of_bare": 100 * figures["scan_mb_per_s"] / figures["bare_mb_per_s"]}


def usual(server, arguments):
    """The loads of a server with a few tables."""
    figures = idle(server) | run(server, IDLE_CLIENTS, arguments) | idle_buckets(server) | java_latency(server)
    warm_up(server, APPEND + LOG_LOADS + SCANS, arguments)
    server.settle()
    memory.fill()
    figures |= run(server, APPEND, arguments)
    figures["append_of_bare"] = 100 * figures["append_mb_per_s"] / bare.append()[1]
    figures |= run(server, LOG_LOADS, arguments) | scans(server, arguments)
    warm_up(server, PUTS, arguments)
    server.settle()
    memory.fill()
    figures |= run(server, PUTS, arguments)
    warm_up(server, READS, arguments)
    server.settle()
    figures |= run(server, READS, arguments) | run(server, STEADY_LOADS, arguments)
    return figures | {"recovery_s": server.recover("bench.keyed")}


def many_rows(server, arguments):
    """A table with a primary key that grows. Tables of `usual` would take longer to recover beside it."""
    warm_up(server, PUT_MANY, arguments)
    server.settle()
    memory.fill()
    return run(server, PUT_MANY, arguments)


def many_buckets(server, arguments):
    found = server.bench(MANY, **arguments)
    time.sleep(IDLE_S)
    return {"buckets_mb": server.memory_mb(), "metadata_p99_ms": found["metadata_p99_ms"]}


def long_log(server, arguments):
    """It does not fit into what is left of the memory when it is read."""
    server.bench(LONG_LOG, **arguments)
    figures = {"long_recovery_s": server.recover("bench.long")}
    with memory.only(LITTLE_MEMORY_GB << 30):
        found = server.bench(SCAN_LONG_LOG)
    return figures | {"disk_scan_cpu_s_per_gb": cpu_s_per_gb(found), "disk_scan_mb_per_s": found["mb_per_s"]}


PARTS = {load.__name__: load for load in (usual, many_rows, many_buckets, long_log)}


def commands(arguments):
    """As one can repeat them."""
    loads = [load for load, _ in IDLE_CLIENTS + APPEND + LOG_LOADS + SCANS + PUTS + PUT_MANY + READS + STEADY_LOADS] + [MANY_KEYED, MANY, LONG_LOG, SCAN_LONG_LOG]
    return [JAVA_LATENCY.format(address="HOST:PORT")] + [f"strom bench {load.format(**arguments)}" for load in loads]

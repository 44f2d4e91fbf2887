"""Measures diskless tables on a MinIO behind a relay that delays each request. Prints a Markdown table, and any missed target."""

import argparse
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import statistics
import sys
import tempfile
import time

import search_path  # noqa: F401

import paired

import wire
from cli import strom
from diskless_site import STORAGE, Deployment, Site, append_to_all
from harness import find, poll
from minio_server import why_no_minio

TARGET_P99_MS, TARGET_RATIO, TARGET_FAILOVER_S, FLAT_RATIO = 500, 0.5, 2, 1.25
APPENDS_PER_S, BUCKETS, SHORT_WAL, LIMIT_S = 200, 8, 10, 300
ROW = wire.indexed_batch([(1, "x" * 200)])


class Benchmark:
    """Each part is a method, and has servers of its own."""

    def __init__(self, site, arguments):
        self.site, self.arguments, self.missed = site, arguments, []

    def report(self, name, value, is_met=True):
        print(f"| {name} | {value} |", flush=True)
        if not is_met:
            self.missed.append(name)

    @contextlib.contextmanager
    def deploy(self, options=None, servers=0):
        with Deployment(self.site, options or {}, servers) as deployment:
            deployment.cloud.latency_s = self.arguments.latency_ms / 1000
            yield deployment.start()

    def latency(self):
        with self.deploy() as site, site.coordinator.client(timeout=LIMIT_S) as client:
            table = client.new_table("fluss.t", properties=STORAGE)
            cuts = statistics.quantiles(acknowledgement_ms(client, table, self.arguments.seconds), n=100, method="inclusive")
            self.report("Append latency, p50; p99", f"{cuts[49]:.0f}; {cuts[98]:.0f} ms", cuts[98] < TARGET_P99_MS)
            found = bench(site, "object", "latency", "--rate", APPENDS_PER_S, "--seconds", self.arguments.seconds)
            self.report("End-to-end latency (append to read), p50; p99", f"{found['p50_ms']:.0f}; {found['p99_ms']:.0f} ms")

    def tiering(self, segments):
        """Returns the options with which each bucket closes about that many segments per slice."""
        size = f"{self.arguments.mb * 1024 // BUCKETS // segments}kb"
        return {"log.segment.file-size": size, "remote.log.task-interval-duration": "200ms"}

    def throughput(self):
        rates = {"object": [], "replicated": []}
        with self.deploy(self.tiering(4)) as site:
            for number in range(self.arguments.rounds):
                for storage in sorted(rates, reverse=number % 2 == 1):
                    rates[storage].append(append_and_tier(site, storage, self.arguments.mb))
                    strom(site, "table", "drop", "bench.rows", "--purge")
                    poll(lambda: not site.files("log/"), "the remote log is not deleted", LIMIT_S, 0.2)
        for end in ("acknowledged", "tiered"):
            ours, theirs = ([rate[end] for rate in side] for side in rates.values())
            ratio = paired.estimate([one / other for one, other in zip(ours, theirs, strict=True)])
            interval = f" ({ratio.low:.2f} to {ratio.high:.2f})" if ratio.low else ""
            value = f"{statistics.median(ours):.0f}; {statistics.median(theirs):.0f} MB/s; {ratio.ratio:.2f} ×{interval}"
            self.report(f"Throughput until {end}: diskless; one replica; ratio", value, ratio.ratio >= TARGET_RATIO)

    def failover(self):
        for objects in (SHORT_WAL, self.arguments.objects):
            with self.deploy({"strom.wal.flush-interval": "1ms"}, servers=2) as cluster:
                seconds = failover_s(cluster, objects)
            self.report(f"Failover with {objects:,} write-ahead objects", f"{seconds:.2f} s", seconds < TARGET_FAILOVER_S)

    def memory(self):
        mb, peaks = self.arguments.mb, []
        with self.deploy(self.tiering(1) | {"strom.wal.max-backlog": f"{2 * mb}mb"}) as site:
            for size in (mb, 9 * mb):
                append_and_tier(site, "object", size)
                status = pathlib.Path(f"/proc/{site.coordinator.process.pid}/status").read_text()
                peaks.append(int(re.search(r"VmHWM:\s*(\d+)", status)[1]) // 1024)
        self.report(f"Peak memory at {mb:,}; {10 * mb:,} MiB", f"{peaks[0]}; {peaks[1]} MiB", peaks[1] <= FLAT_RATIO * peaks[0])

    def requests(self):
        seconds, puts = self.arguments.seconds / 2, []
        with self.deploy() as site, site.coordinator.client(timeout=LIMIT_S) as client:
            for buckets in (1, self.arguments.buckets):
                table = client.new_table(f"fluss.t{len(puts)}", buckets=buckets, properties=STORAGE)
                append_to_all(client, table, buckets)
                before, began = site.cloud.counts(), time.monotonic()
                while time.monotonic() < began + seconds:
                    append_to_all(client, table, buckets)
                counts, elapsed = site.cloud.counts() - before, time.monotonic() - began
                puts.append(counts["PUT", "wal"] / elapsed)
                self.report(f"Requests per second, buckets: {buckets:,}", describe(counts, elapsed), puts[-1] <= 1.1 * puts[0])
            before = site.cloud.counts()
            time.sleep(seconds)
            counts = site.cloud.counts() - before
            self.report("Requests per second, idle", describe(counts, seconds), counts["PUT", "wal"] == 0)
        buckets = max(self.arguments.buckets // 10, 1)
        with self.deploy({"strom.wal.consolidation-interval": "3s"}) as site, site.coordinator.client(timeout=LIMIT_S) as client:
            append_to_all(client, client.new_table("fluss.t", buckets=buckets, properties=STORAGE), buckets)
            before = site.cloud.counts()
            site.await_consolidation(LIMIT_S)
            self.report(f"Requests per bucket to consolidate {buckets:,}", describe(site.cloud.counts() - before, buckets))


def describe(counts, divisor):
    parts = [f"{count / divisor:.2f} {operation} ({subject})" for (operation, subject), count in sorted(counts.items())]
    return "; ".join(parts) or "0"


def bench(site, storage, *arguments):
    return json.loads(strom(site, "bench", *arguments, "--set", f"table.storage={storage}", "--output", "json"))


def acknowledgement_ms(client, table, seconds):
    """Appends on a schedule, without waiting for responses, and returns the latency of each append."""
    began, body = time.monotonic(), wire.produce_body(table, ROW)
    due = {client.next_id + 1 + number: began + number / APPENDS_PER_S for number in range(seconds * APPENDS_PER_S)}

    def receive():
        response = client.receive()
        wire.base_offset(wire.answer(response))
        return 1000 * (time.monotonic() - due[response[1]])

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        latencies = pool.submit(lambda: [receive() for _ in due])
        for moment in due.values():
            time.sleep(max(moment - time.monotonic(), 0))
            client.send(wire.PRODUCE_LOG, body)
        return latencies.result()


def append_and_tier(site, storage, mb):
    """Returns the MB per second until the last acknowledgement, and until only the active segments are left on the disk."""
    table = ["--buckets", BUCKETS, "--set", "table.log.arrow.compression.type=none", "--set", "table.log.tiered.local-segments=1"]
    found = bench(site, storage, "append", "--bytes", f"{mb}mb", "--batch", f"{min(4 * mb, 1024)}kb", *table)
    acknowledged, written = time.monotonic(), found["bytes"] / 1e6
    poll(lambda: len(find(site.directory, "data/bench/*/log-*/*.log")) <= BUCKETS, "segments are not uploaded", LIMIT_S, 0.05)
    seconds = written / found["mb_per_s"] + time.monotonic() - acknowledged
    return {"acknowledged": found["mb_per_s"], "tiered": written / seconds}


def failover_s(cluster, objects):
    """The write-ahead log is filled without the store's latency, with one row per object."""
    with cluster.coordinator.client(timeout=LIMIT_S) as client:
        client.create_table("fluss.t", properties=STORAGE)
        table = client.table_id("fluss.t")
    strom(cluster, "scan", "t")
    old = cluster.leader("t")
    [successor] = set(cluster.tablets) - {old}
    latency_s, cluster.cloud.latency_s = cluster.cloud.latency_s, 0
    with old.client() as client:
        for _ in range(objects):
            client.produce(table, ROW)
    cluster.cloud.latency_s = latency_s
    with successor.client(timeout=LIMIT_S) as client:
        began = time.monotonic()
        old.kill()
        client.wait_until_served(table, limit_s=LIMIT_S)
        assert client.produce(table, ROW) == objects
        return time.monotonic() - began


def main():
    parts = ["latency", "throughput", "failover", "memory", "requests"]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=parts, default=parts, help="parts to run")
    parser.add_argument("--latency-ms", type=float, default=30, help="delay of each request to the store")
    parser.add_argument("--seconds", type=int, default=10, help="duration of each latency workload")
    parser.add_argument("--mb", type=int, default=256, help="size of a throughput slice, and of the smaller memory workload")
    parser.add_argument("--rounds", type=int, default=6, help="pairs of throughput slices")
    parser.add_argument("--objects", type=int, default=3600, help="objects in the longer write-ahead log of a failover")
    parser.add_argument("--buckets", type=int, default=1000, help="buckets of the larger table whose requests are counted")
    arguments = parser.parse_args()
    if reason := why_no_minio():
        raise SystemExit(f"this benchmark needs MinIO; {reason}")
    print(f"{arguments.latency_ms:g} ms per request. Load average {os.getloadavg()[0]:.1f} on {os.cpu_count()} CPU cores.\n")
    print("| Measurement | Result |\n|---|---|")
    missed = []
    for part in arguments.only:
        with tempfile.TemporaryDirectory() as directory, Site() as site:
            benchmark = Benchmark(site.start(pathlib.Path(directory)), arguments)
            getattr(benchmark, part)()
            missed += benchmark.missed
    for name in missed:
        print(f"missed: {name}", file=sys.stderr)
    return int(bool(missed))


if __name__ == "__main__":
    sys.exit(main())

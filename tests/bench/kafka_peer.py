#!/usr/bin/env python3
"""Runs equal workloads on Strom and on one Apache Kafka broker.

`topics` and `transactions` use Kafka's clients for both servers. `tables` uses Strom's own client and a log table for Strom.
"""

import argparse
import os
import re

import comparison
import kafka_topics
import memory
import page
import paired
import servers
import transaction_peer
from comparison import Workload
from kafka_topics import BATCH_BYTES, LATENCY_RECORDS, RECORD_BYTES

# Kafka's tool reports a mean that includes its own JVM's warm-up, so its slice cannot be as short as Strom's.
LATENCY_S = 3
FIGURES = [
    ("in_cpu_s_per_gb", "Append, CPU time per GB", "s", False),
    ("out_cpu_s_per_gb", "Scan, CPU time per GB", "s", False),
    ("latency_ms", "End-to-end latency, Strom's p50 and Kafka's mean", "ms", False),
    ("loaded_mb", "Memory after the workloads", "MB", False),
]
TARGETS = {"out_cpu_s_per_gb": 1.2}


class Strom(servers.Strom):
    UNCOMPRESSED = f"--row-bytes {RECORD_BYTES} --set table.log.arrow.compression.type=none"

    def create(self, name):
        self.bench(f"append bench.{name} --bytes 1b {self.UNCOMPRESSED}")

    def delete(self, name):
        self.drop(f"bench.{name}")

    def append(self, name, records):
        found = self.bench(f"append bench.{name} --bytes {records * RECORD_BYTES}b --batch {BATCH_BYTES}b {self.UNCOMPRESSED}")
        assert found["rows"] >= records
        return found["rows"]  # rounded up to whole batches

    def scan(self, name, records):
        rows = self.bench(f"scan bench.{name}")["rows"]
        assert rows >= records
        return rows

    def latency(self, name):
        found = self.bench(f"latency bench.{name} --rate 1000 --seconds {LATENCY_S} {self.UNCOMPRESSED}")
        return {"latency_ms": found["p50_ms"]}


class Kafka(kafka_topics.Kafka):
    def latency(self, name):
        size = ["--num-records", LATENCY_RECORDS, "--record-size", RECORD_BYTES]
        report = self.tool("EndToEndLatency", "--topic", name, *size, "--producer-acks", "all")
        # The tool prints percentiles in whole milliseconds, and the mean exactly.
        return {"latency_ms": float(re.search(r"Avg latency: ([0-9.]+)", report)[1])}


def cpu_s_per_gb(server, work, name, records):
    before = server.cpu_s()
    done = work(name, records)
    return (server.cpu_s() - before) / (done * RECORD_BYTES / 1e9)


def workloads(records, prefix):
    """`prefix` starts the names of the workloads and of their figures."""

    def append(server):
        server.slices += 1
        name = f"appended{server.slices}"
        server.create(name)
        server.drain()
        memory.fill()
        cost = cpu_s_per_gb(server, server.append, name, records)
        server.delete(name)
        server.drain()
        return {f"{prefix}in_cpu_s_per_gb": cost}

    def fill(server):
        server.append("rows", records)
        os.sync()

    def scan(server):
        cost = cpu_s_per_gb(server, server.scan, "rows", records)
        server.drain()
        return {f"{prefix}out_cpu_s_per_gb": cost}

    def create(server):
        if prefix:  # The other latency tools create what they need.
            server.create("steady")

    def latency(server):
        figures = server.latency("steady")
        server.drain()
        return {prefix + name: value for name, value in (figures | {"loaded_mb": server.memory_mb()}).items()}

    return [
        Workload(f"{prefix}append", append, warm_up=True),
        Workload(f"{prefix}scan", scan, prepare=fill, warm_up=True),
        Workload(f"{prefix}latency", latency, prepare=create, warm_up=True, latency=True),
    ]


def compare(part, strom, kafka, groups, targets, options):
    """Each part has its own rows and its own line in docs/performance.md."""
    run, records = comparison.Run(f"kafka-{part}", options), options.mb * 1_000_000 // RECORD_BYTES
    prefix = "topic_" if part == "topics" else ""
    with servers.all_running(servers.kinds(strom, kafka, options.baseline)) as sides:
        for workload in workloads(records, prefix):
            run.measure(workload, sides, jvms=sides[paired.PEER].jvms())
    run.report(groups, targets)
    if part == "topics":
        kafka_topics.report_memory(records)
    run.finish(f"./dev bench kafka --only {part}", groups, f"with `--mb {options.mb}`")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mb", type=comparison.positive, default=2000, help="payload of each slice (default: %(default)s)")
    parser.add_argument("--only", choices=["topics", "tables", "transactions"], help="run only this part")
    parser.add_argument(
        "--transactions",
        type=comparison.positive,
        default=1_000_000,
        help="transactions over which Strom's memory is measured (default: %(default)s)",
    )
    comparison.add_options(parser)
    options = parser.parse_args()
    if options.only in (None, "tables"):
        compare("tables", Strom, Kafka, {page.KAFKA: FIGURES}, TARGETS, options)
    if options.only in (None, "topics"):
        groups = {page.TOPICS: kafka_topics.FIGURES}
        compare("topics", kafka_topics.Strom, kafka_topics.Kafka, groups, kafka_topics.TARGETS, options)
    if options.only in (None, "transactions"):
        transaction_peer.compare(options)


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Runs equal log workloads on Strom and on one Apache Kafka broker, each with its own performance tools."""

import argparse
import os
import re

import comparison
import memory
import page
import paired
import servers
from comparison import Workload

import kafka_broker

RECORD_BYTES, BATCH_BYTES = 200, 1_000_000
# Kafka's tool reports a mean that includes its own JVM's warm-up, so its slice cannot be as short as Strom's.
LATENCY_RECORDS, LATENCY_S = 10_000, 3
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


class Kafka(servers.Processes):
    """Broker and KRaft controller in one process, with the heap and collector of Kafka's start script."""

    jvm = True

    def __init__(self, directory):
        self.broker = kafka_broker.KafkaBroker(directory, jvm=["-Xms1g", "-Xmx1g", servers.JVM])

    def tool(self, name, *arguments):
        return kafka_broker.output_of(kafka_broker.tool_command(self.broker.address, name, *arguments, jvm=["-Xmx512m"]))

    def start(self):
        self.pids = [self.broker.start().process.pid]

    def stop(self):
        self.broker.stop()

    def create(self, name):
        self.tool("TopicCommand", "--create", "--topic", name)

    def delete(self, name):
        self.tool("TopicCommand", "--delete", "--topic", name)

    def append(self, name, records):
        size = ["--num-records", records, "--record-size", RECORD_BYTES, "--throughput", -1]
        producer = ["acks=all", "compression.type=none", f"batch.size={BATCH_BYTES}", "linger.ms=100"]
        self.tool("ProducerPerformance", "--topic", name, *size, "--command-property", *producer)
        return records

    def scan(self, name, records):
        report = self.tool("ConsumerPerformance", "--topic", name, "--num-records", records, "--hide-header")
        assert int(report.splitlines()[-1].split(",")[4]) == records, report
        return records

    def latency(self, name):
        size = ["--num-records", LATENCY_RECORDS, "--record-size", RECORD_BYTES]
        report = self.tool("EndToEndLatency", "--topic", name, *size, "--producer-acks", "all")
        # The tool prints percentiles in whole milliseconds, and the mean exactly.
        return {"latency_ms": float(re.search(r"Avg latency: ([0-9.]+)", report)[1])}


def cpu_s_per_gb(server, work, name, records):
    before = server.cpu_s()
    done = work(name, records)
    return (server.cpu_s() - before) / (done * RECORD_BYTES / 1e9)


def workloads(records):
    def append(server):
        server.slices += 1
        name = f"appended{server.slices}"
        server.create(name)
        server.drain()
        memory.fill()
        cost = cpu_s_per_gb(server, server.append, name, records)
        server.delete(name)
        server.drain()
        return {"in_cpu_s_per_gb": cost}

    def fill(server):
        server.append("rows", records)
        os.sync()

    def scan(server):
        cost = cpu_s_per_gb(server, server.scan, "rows", records)
        server.drain()
        return {"out_cpu_s_per_gb": cost}

    def latency(server):
        figures = server.latency("steady")
        server.drain()
        return figures | {"loaded_mb": server.memory_mb()}

    return [
        Workload("append", append, warm_up_by="in_cpu_s_per_gb"),
        Workload("scan", scan, prepare=fill, warm_up_by="out_cpu_s_per_gb"),
        Workload("latency", latency, warm_up_by="latency_ms", latency=True),
    ]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mb", type=comparison.positive, default=2000, help="payload of each slice (default: %(default)s)")
    comparison.add_options(parser)
    options = parser.parse_args()
    run, groups = comparison.Run("kafka", options), {page.KAFKA: FIGURES}
    with servers.all_running(servers.kinds(Strom, Kafka, options.baseline)) as sides:
        for workload in workloads(options.mb * 1_000_000 // RECORD_BYTES):
            run.measure(workload, sides, jvm=sides[paired.PEER].jvm)
    run.report(groups, TARGETS)
    run.finish("./dev bench kafka", groups, f"with `--mb {options.mb}`")


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Runs equal log workloads on Strom and on one Apache Kafka broker, each with its own performance tools."""

import argparse
import hashlib
import os
import pathlib
import re
import socket
import subprocess
import tempfile

import memory
import page
import servers

from server import free_port

POM = servers.ROOT / "tests/bench/kafka/pom.xml"
RECORD_BYTES, BATCH_BYTES, LATENCY_RECORDS = 200, 1_000_000, 10_000
FIGURES = [
    ("in_cpu_s_per_gb", "Append, CPU time per GB", "s", False),
    ("out_cpu_s_per_gb", "Scan, CPU time per GB", "s", False),
    ("latency_ms", "End-to-end latency, Strom's p50 and Kafka's mean", "ms", False),
    ("loaded_mb", "Memory after the workloads", "MB", False),
]


def class_path():
    cache = pathlib.Path(os.environ.get("STROM_CACHE", pathlib.Path.home() / ".cache/strom")) / "java"
    jars = cache / f"jars-kafka-{hashlib.sha256(POM.read_bytes()).hexdigest()[:8]}"
    if not jars.exists():
        partial = jars.with_suffix(".partial")
        goal = ["dependency:copy-dependencies", "-DincludeScope=runtime", f"-DoutputDirectory={partial}"]
        subprocess.run(["mvn", "-q", "-B", "-f", POM, *goal], check=True)
        partial.rename(jars)
    return f"{jars}/*"


class Strom(servers.Strom):
    UNCOMPRESSED = f"--row-bytes {RECORD_BYTES} --set table.log.arrow.compression.type=none"

    def append(self, name, records):
        found = self.bench(f"append bench.{name} --bytes {records * RECORD_BYTES}b --batch {BATCH_BYTES}b {self.UNCOMPRESSED}")
        self.appended = found["rows"]  # rounded up to whole batches

    def scan(self, name, records):
        assert self.bench(f"scan bench.{name}")["rows"] == self.appended >= records

    def latency(self, name):
        found = self.bench(f"latency bench.{name} --rate 1000 --seconds {LATENCY_RECORDS // 1000} {self.UNCOMPRESSED}")
        return {"latency_ms": found["p50_ms"]}


class Kafka(servers.Processes):
    """Broker and KRaft controller in one process, with the heap and collector of Kafka's start script."""

    def __init__(self, directory):
        self.directory = pathlib.Path(directory)
        self.port = free_port()
        self.address = f"localhost:{self.port}"
        self.process = None

    def java(self, name, *arguments):
        command = ["java", "-Xmx512m", "-cp", class_path(), name, *map(str, arguments)]
        return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout

    def tool(self, name, *arguments):
        return self.java(f"org.apache.kafka.tools.{name}", "--bootstrap-server", self.address, *arguments)

    def listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("localhost", self.port)) == 0

    def start(self):
        controller = f"localhost:{free_port()}"
        settings = {
            "process.roles": "broker,controller",
            "node.id": 1,
            "controller.quorum.voters": f"1@{controller}",
            "controller.listener.names": "CONTROLLER",
            "listeners": f"PLAINTEXT://{self.address},CONTROLLER://{controller}",
            "log.dirs": self.directory / "data",
            "offsets.topic.replication.factor": 1,
            "group.initial.rebalance.delay.ms": 0,
        }
        config = self.directory / "server.properties"
        config.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        self.java("kafka.tools.StorageTool", "format", "--cluster-id", "c3Ryb20tYmVuY2gtcGVlcg", "--config", config)
        command = ["java", "-Xms1g", "-Xmx1g", servers.JVM, "-cp", class_path(), "kafka.Kafka", config]
        with open(self.directory / "kafka.log", "wb") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.pids = [self.process.pid]
        servers.wait_until(self.listens, "Kafka does not listen")

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def append(self, name, records):
        size = ["--num-records", records, "--record-size", RECORD_BYTES, "--throughput", -1]
        producer = ["acks=all", "compression.type=none", f"batch.size={BATCH_BYTES}", "linger.ms=100"]
        self.tool("ProducerPerformance", "--topic", name, *size, "--command-property", *producer)

    def scan(self, name, records):
        report = self.tool("ConsumerPerformance", "--topic", name, "--num-records", records, "--hide-header")
        assert int(report.splitlines()[-1].split(",")[4]) == records, report

    def latency(self, name):
        size = ["--num-records", LATENCY_RECORDS, "--record-size", RECORD_BYTES]
        report = self.tool("EndToEndLatency", "--topic", name, *size, "--producer-acks", "all")
        # The tool prints percentiles in whole milliseconds, and the mean exactly.
        return {"latency_ms": float(re.search(r"Avg latency: ([0-9.]+)", report)[1])}


def measure(kind, records):
    with tempfile.TemporaryDirectory(prefix="strom-bench.") as directory:
        server = kind(directory)
        try:
            server.start()
            figures = {}
            server.append("warm", records)
            server.scan("warm", records)
            server.latency("warmer")
            memory.fill()
            for name, work in (("in_cpu_s_per_gb", server.append), ("out_cpu_s_per_gb", server.scan)):
                before = server.cpu_s()
                work("rows", records)
                figures[name] = (server.cpu_s() - before) / (records * RECORD_BYTES / 1e9)
            return figures | server.latency("steady") | {"loaded_mb": server.memory_mb()}
        finally:
            server.stop()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mb", type=int, default=2000, help="payload of each table (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--write", action="store_true", help="also put the table into docs/performance.md")
    arguments = parser.parse_args()
    records = arguments.mb * 1_000_000 // RECORD_BYTES
    rounds = [[measure(kind, records) for kind in (Strom, Kafka)] for _ in range(arguments.rounds)]
    ours, theirs = zip(*rounds, strict=True)
    rows = [page.row(figure, ours, theirs, {}) for figure in FIGURES]
    print(page.table(rows))
    if arguments.write:
        page.write_run("./dev bench kafka", {page.KAFKA: rows}, len(rounds), f"with `--mb {arguments.mb}`, on {page.machine()}")


if __name__ == "__main__":
    main()

"""The part of kafka_peer.py in which both servers get the same Kafka clients, and the memory of Strom's topics and groups."""

import concurrent.futures
import socket
import struct

import servers

import kafka_broker
from ports import free_port
from server import BINARY

RECORD_BYTES, BATCH_BYTES, LATENCY_RECORDS = 200, 1_000_000, 10_000
GROUPS, GROUPS_LIMIT_MB = 1000, 50
CLIENT_JVM = ["-Xmx512m"]
FIGURES = [
    ("topic_in_cpu_s_per_gb", "Produce, CPU time per GB", "s", False),
    ("topic_out_cpu_s_per_gb", "Fetch, CPU time per GB", "s", False),
    ("topic_p50_ms", "End-to-end latency, p50", "ms", False),
    ("topic_p99_ms", "End-to-end latency, p99", "ms", False),
    ("topic_loaded_mb", "Memory after the workloads", "MB", False),
]
TARGETS = {"topic_in_cpu_s_per_gb": 2, "topic_out_cpu_s_per_gb": 1, "topic_p99_ms": 1, "topic_loaded_mb": 10}


class KafkaClients:
    """Workloads for a server that has `kafka_address`."""

    def tool(self, name, *arguments):
        return kafka_broker.output_of(kafka_broker.tool_command(self.kafka_address, name, *arguments, jvm=CLIENT_JVM))

    def create(self, name):
        self.tool("TopicCommand", "--create", "--topic", name)

    def delete(self, name):
        self.tool("TopicCommand", "--delete", "--topic", name)

    def append(self, name, records):
        size = ["--num-records", records, "--record-size", RECORD_BYTES, "--throughput", -1]
        producer = ["acks=all", "compression.type=none", f"batch.size={BATCH_BYTES}", "linger.ms=100"]
        report = self.tool("ProducerPerformance", "--topic", name, *size, "--command-property", *producer)
        assert int(report.splitlines()[-1].split()[0]) == records, report  # The tool succeeds even if sends fail.
        return records

    def scan(self, name, records):
        report = self.tool("ConsumerPerformance", "--topic", name, "--num-records", records, "--hide-header")
        assert int(report.splitlines()[-1].split(",")[4]) == records, report
        return records

    def latency(self, name):
        arguments = [self.kafka_address, name, LATENCY_RECORDS, RECORD_BYTES]
        p50, p99 = kafka_broker.output_of(
            kafka_broker.java_command(kafka_broker.POMS / "Latency.java", *arguments, jvm=CLIENT_JVM)
        ).split()
        return {"p50_ms": float(p50), "p99_ms": float(p99)}


class Kafka(KafkaClients, servers.Processes):
    """Broker and KRaft controller in one process, with the heap and collector of Kafka's start script."""

    jvm = True

    def __init__(self, directory):
        self.broker = kafka_broker.KafkaBroker(directory, jvm=["-Xms1g", "-Xmx1g", servers.JVM])
        self.kafka_address = self.broker.address

    def start(self):
        self.pids = [self.broker.start().process.pid]

    def stop(self):
        self.broker.stop()


class Strom(KafkaClients, servers.Strom):
    def __init__(self, directory, binary=BINARY):
        super().__init__(directory, binary)
        self.kafka_address = f"localhost:{free_port()}"
        self.configure({"kafka.enabled": "true", "bind.listeners": f"FLUSS://{self.address},KAFKA://{self.kafka_address}"})
        self.configure({"strom.group.initial-rebalance-delay": "0s"})  # as for Kafka


def text(value):
    return struct.pack(">h", len(value)) + value


def join_group(address, group, topic):
    """Leaves a group with one member, whose session lasts for half an hour, and one committed offset."""
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), 60) as connection, connection.makefile("rb") as reader:

        def call(key, version, body):
            frame = struct.pack(">hhi", key, version, 0) + text(b"bench") + text(group) + body
            connection.sendall(struct.pack(">i", len(frame)) + frame)
            return reader.read(struct.unpack(">i", reader.read(4))[0])[4:]

        def until_accepted(key, body):
            responses = []
            servers.wait_until(lambda: responses.append(call(key, 0, body)) or responses[-1][:2] == bytes(2), "a request fails")
            return responses[-1]

        until_accepted(10, b"")  # FindCoordinator
        protocol = text(b"range") + struct.pack(">i", 100) + bytes(100)
        joined = until_accepted(11, struct.pack(">i", 1_800_000) + text(b"") + text(b"bench") + struct.pack(">i", 1) + protocol)
        generation, leader_at = joined[2:6], 6 + len(text(b"range"))
        member = text(joined[leader_at + 2 :][: struct.unpack_from(">h", joined, leader_at)[0]])
        until_accepted(14, generation + member + struct.pack(">i", 1) + member + struct.pack(">i", 100) + bytes(100))  # SyncGroup
        offset = struct.pack(">qi", -1, 1) + text(topic) + struct.pack(">iiq", 1, 0, 1) + text(b"")
        assert call(8, 2, generation + member + offset)[-2:] == bytes(2), "OffsetCommit has failed"


def report_memory(records):
    """Prints the memory of a new Strom server at a tenth of the data and at all of it, and what groups add."""
    with servers.running(Strom) as server:
        server.create("rows")
        sizes = []
        for count in (records // 10, records - records // 10):
            server.append("rows", count)
            server.drain()
            sizes.append(server.memory_mb())
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda number: join_group(server.kafka_address, b"group-%d" % number, b"rows"), range(GROUPS)))
        server.drain()
        added = server.memory_mb() - sizes[-1]
    print(f"Strom's memory: {sizes[0]:.1f} MB at a tenth of the data, {sizes[1]:.1f} MB at all of it (target: flat)")
    print(f"{GROUPS:,} consumer groups add {added:.1f} MB (target: under {GROUPS_LIMIT_MB} MB)")

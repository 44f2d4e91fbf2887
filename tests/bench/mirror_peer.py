"""The part of ingest.py that mirrors topics of Apache Kafka into Strom, by a pipeline and by MirrorMaker 2.

CPU time and peak memory are those of the worker or of MirrorMaker's JVM, without the broker and the server.
"""

import argparse
import contextlib
import itertools
import json
import pathlib
import random
import statistics
import tempfile
import time
import uuid

import comparison
import confluent_kafka as ck
import host
import page
import paired
import servers
from confluent_kafka.admin import NewTopic, OffsetSpec

from harness import poll
from ingest_fixtures import Pipeline, worker_pids
from kafka_broker import KafkaBroker
from kafka_clients import Clients
from kafka_fixtures import with_kafka_listener
from mirror_maker import mirror_maker
from server import Server

PARTS = ["costs", "topics"]
PARTITIONS, LIMIT_S, LAG_RECORDS, LAG_RATE = 4, 300, 2000, 1000
TOPIC_COUNTS, FLAT_RATIO, TARGET_LAG_MS = (10, 100, 1000), 1.5, 1000
# The heap and collector of Kafka's start scripts.
BROKER_JVM, MIRROR_MAKER_JVM = ["-Xms1g", "-Xmx1g", servers.JVM], ["-Xms256m", "-Xmx2g", servers.JVM]
# By codec: the size of a value, and the title of its figures.
LOADS = {"none": (200, "200 bytes, uncompressed"), "lz4": (1000, "1 KB of JSON with LZ4")}
FIGURES = [
    *(
        (f"{codec}_{figure}", f"{title}, {what}", unit, False)
        for codec, (_, title) in LOADS.items()
        for figure, what, unit in [("cpu", "CPU time per GB", "s"), ("memory", "peak memory", "MiB")]
    ),
    *((f"lag_{name}", f"{LAG_RATE:,} records per second, lag, {name}", "ms", False) for name in ("p50", "p99")),
]
TARGETS = {f"{codec}_{figure}": ratio for codec in LOADS for figure, ratio in [("cpu", 3), ("memory", 10)]}


def values_of(size: int) -> list[bytes]:
    """Returns pieces of JSON that compress as events do."""
    chance = random.Random(1)

    def event() -> dict[str, object]:
        status = chance.choice(["paid", "open"])
        return {"user": chance.randrange(10**6), "url": f"/items/{chance.randrange(999)}", "status": status}

    return [json.dumps([event() for _ in range(size // 40)]).encode()[:size] for _ in range(4096)]


def end_offsets(clients: Clients, partitions: list[tuple[str, int]]) -> int:
    """Returns their sum, or -1 while a partition is missing."""
    wanted = {ck.TopicPartition(*partition): OffsetSpec.latest() for partition in partitions}
    try:
        clients.admin.list_topics(timeout=LIMIT_S)
        return sum(future.result().offset for future in clients.admin.list_offsets(wanted, request_timeout=10).values())
    except ck.KafkaException:
        clients.reconnect()  # A client remembers that a topic had no leader.
        return -1


class Side:
    """Topics in the broker, a server, and the pipeline between them."""

    def __init__(self, stack: contextlib.ExitStack, source: Clients, codec: str, topics: int, partitions: int) -> None:
        self.stack, self.source, self.codec, self.prefix = stack, source, codec, f"t{uuid.uuid4().hex[:8]}"
        self.server = stack.enter_context(with_kafka_listener(Server(stack.enter_context(tempfile.TemporaryDirectory())))).start()
        self.target = Clients(self.server.kafka_address, settings={"log_level": 0})  # It outlives the server.
        self.topics = [f"{self.prefix}-{number}" for number in range(topics)]
        for created in source.admin.create_topics([NewTopic(topic, partitions) for topic in self.topics]).values():
            created.result(LIMIT_S)
        self.partitions = list(itertools.product(self.topics, range(partitions)))
        poll(lambda: end_offsets(source, self.partitions) == 0, "the topics have no leaders", LIMIT_S, 0.2)
        self.producer = source.producer({"compression.type": codec, "linger.ms": 20, "enable.idempotence": True})
        self.values, self.sent = values_of(LOADS[codec][0]), 0
        self.send(len(self.partitions))
        self.pid = self.start()
        poll(lambda: set(self.topics) <= set(self.target.admin.list_topics().topics), "topics are missing", LIMIT_S, 0.2)
        self.await_records()

    def start(self) -> int:
        selection = ["--topics", f"{self.prefix}-.*", "--groups", ".*"]
        Pipeline(self.server, "bench").create("--from", f"kafka://{self.source.address}", "--mode", "mirror", *selection)
        poll(lambda: worker_pids(self.server.process.pid), "no worker starts")
        [pid] = worker_pids(self.server.process.pid)
        return pid

    def send(self, records: int) -> None:
        places = itertools.cycle(self.partitions)
        for number, value in zip(range(records), itertools.cycle(self.values)):
            topic, partition = next(places)
            self.producer.produce(topic, value, b"%d" % number, partition)
            if number % 20_000 == 19_999:
                self.producer.flush(LIMIT_S)
        assert self.producer.flush(LIMIT_S) == 0
        self.sent += records

    def await_records(self) -> None:
        poll(lambda: end_offsets(self.target, self.partitions) == self.sent, "records do not arrive", LIMIT_S, 0.1)

    def copy(self, megabytes: int) -> dict[str, float]:
        host.take_peak_mib(self.pid)
        before = host.cpu_s([self.pid])
        self.send(megabytes * 10**6 // len(self.values[0]))
        self.await_records()
        cpu = (host.cpu_s([self.pid]) - before) * 1000 / megabytes
        return {f"{self.codec}_cpu": cpu, f"{self.codec}_memory": host.take_peak_mib(self.pid)}

    def lag(self) -> dict[str, float]:
        """Times each record from its scheduled send to the broker until a consumer has it from Strom."""
        producer, (topic, partition), lags = self.source.producer({"linger.ms": 0}), self.partitions[0], []
        producer.list_topics(topic)
        with self.target.consumer(settings={"fetch.wait.max.ms": 500}) as consumer:
            consumer.assign([ck.TopicPartition(topic, partition, self.target.offsets(topic)[1] - 1)])
            assert consumer.poll(LIMIT_S).error() is None
            began, sent = time.monotonic(), 0
            while len(lags) < LAG_RECORDS:
                while sent < min(LAG_RECORDS, (time.monotonic() - began) * LAG_RATE):
                    producer.produce(topic, self.values[sent], b"%d" % sent, partition)
                    sent += 1
                for message in consumer.consume(1000, 0.001):
                    lags.append(1000 * (time.monotonic() - began - int(message.key()) / LAG_RATE))
                assert time.monotonic() - began < LIMIT_S, "records do not arrive"
        self.sent += LAG_RECORDS
        percentiles = statistics.quantiles(lags, n=100, method="inclusive")
        return {"lag_p50": percentiles[49], "lag_p99": percentiles[98]}

    def verify(self) -> None:
        topic, partition = self.partitions[-1]
        start = max(0, self.source.offsets(topic, partition)[1] - 1000)
        source, target = (
            [(message.offset(), message.timestamp(), message.key(), message.value()) for message in messages]
            for messages in (clients.consume(topic, partition, start) for clients in (self.source, self.target))
        )
        assert source and source == target


class MirrorMakerSide(Side):
    def start(self) -> int:
        """It gets the source's codec and its own default of offset.lag.max, which costs less than the manual's."""
        settings = {"topics": f"{self.prefix}-.*", "strom.producer.compression.type": self.codec, "offset.lag.max": 100}
        started = mirror_maker(self.source.address, self.target.address, self.server.directory, settings, MIRROR_MAKER_JVM)
        return int(self.stack.enter_context(started).pid)


def compare_costs(source: Clients, options: argparse.Namespace) -> dict[str, bool]:
    run, groups = comparison.Run("ingest-mirror", options), {page.MIRROR: FIGURES}
    for codec in LOADS:
        with contextlib.ExitStack() as stack:
            kinds = zip(paired.SIDES, [MirrorMakerSide, Side, Side], strict=True)
            sides = {name: kind(stack, source, codec, 1, PARTITIONS) for name, kind in kinds}
            jvms = [sides[paired.PEER].pid]
            run.measure(comparison.Workload(codec, lambda side: side.copy(options.mirror_mb), warm_up=True), sides, jvms=jvms)
            if codec == "none":
                run.measure(comparison.Workload("lag", Side.lag, latency=True), sides)
            for side in sides.values():
                side.verify()
    run.report(groups, TARGETS)
    run.finish("./dev bench ingest --only-mirror", groups, f"with slices of {options.mirror_mb} MB")
    rows = [row for row in page.rows_of(groups, run.results) if row.name in TARGETS]
    met = {row.title: row.comparison.estimate.verdict(TARGETS[row.name]) != "missed" for row in rows}
    return met | {"a mirror's lag of a second": run.median("lag", "lag_p99") < TARGET_LAG_MS}


def memory_is_flat(source: Clients, megabytes: int) -> bool:
    print("\n| Mirrored topics | Peak memory of the worker | CPU time per GB |\n|---|---:|---:|", flush=True)
    peaks = []
    for count in TOPIC_COUNTS:
        with contextlib.ExitStack() as stack:
            side = Side(stack, source, "lz4", count, 1)
            figures = side.copy(4 * megabytes)
            side.verify()
        peaks.append(figures["lz4_memory"])
        print(page.line([f"{count:,}", f"{peaks[-1]:.0f} MiB", f"{figures['lz4_cpu']:.1f} s"]), flush=True)
    return all(large <= FLAT_RATIO * small for small, large in itertools.pairwise(peaks))


def targets(options: argparse.Namespace, parts: list[str]) -> dict[str, bool]:
    """Returns whether each target is met."""
    with tempfile.TemporaryDirectory() as directory, KafkaBroker(pathlib.Path(directory), jvm=BROKER_JVM) as broker:
        source = Clients(broker.start().address)
        met = compare_costs(source, options) if "costs" in parts else {}
        if "topics" in parts:
            met["flat memory of a mirror"] = memory_is_flat(source, options.mirror_mb)
    return met

"""The part of kafka_peer.py that measures transactions, and Strom's memory over many of them."""

import pathlib
import subprocess

import comparison
import kafka_topics
import page
import paired
import servers
from comparison import Workload

import kafka_broker

LOAD = pathlib.Path(__file__).parent / "java/kafka/TransactionLoad.java"
TOPIC, PARTITIONS, RECORDS = "transactions", 2, 10
ALONE, PRODUCERS, TOGETHER, MEMORY_STEPS = 1000, 16, 8000, 10
FIGURES = [
    ("alone_cpu_us", "One producer, CPU time per transaction", "µs", False),
    ("alone_p50_ms", "One producer, commit latency, p50", "ms", False),
    ("alone_p99_ms", "One producer, commit latency, p99", "ms", False),
    ("together_cpu_us", f"{PRODUCERS} producers, CPU time per transaction", "µs", False),
    ("together_p99_ms", f"{PRODUCERS} producers, commit latency, p99", "ms", False),
]
TARGETS = {"alone_cpu_us": 2, "alone_p99_ms": 1, "together_cpu_us": 2, "together_p99_ms": 1}


def start_load():
    command = kafka_broker.compiled_command(LOAD, TOPIC, PARTITIONS, jvm=kafka_topics.CLIENT_JVM)
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def ask(load, *words):
    print(*words, file=load.stdin, flush=True)
    answer = load.stdout.readline()
    assert answer, f"the load has failed: {words}"
    return [float(word) for word in answer.split()]


def create(server):
    server.tool("TopicCommand", "--create", "--topic", TOPIC, "--partitions", PARTITIONS)


def workload(load, name, producers, transactions):
    def run_slice(server):
        before = server.cpu_s()
        p50, p99 = ask(load, "commit", server.kafka_address, producers, transactions, RECORDS)
        cost = 1e6 * (server.cpu_s() - before) / transactions
        server.drain()
        return {f"{name}_cpu_us": cost, f"{name}_p50_ms": p50, f"{name}_p99_ms": p99}

    return Workload(name, run_slice, warm_up=True, latency=True)


def report_memory(transactions):
    """A tenth of these transactions abort, and each transactional ID is used for a hundred of them."""
    with servers.running(kafka_topics.Strom) as server, start_load() as load:
        create(server)
        sizes = []
        for _ in range(MEMORY_STEPS):
            ask(load, "churn", server.kafka_address, PRODUCERS, transactions // MEMORY_STEPS, 1)
            server.drain()
            sizes.append(f"{server.memory_mb():.1f}")
    print(f"Strom's memory after each tenth of {transactions:,} transactions: {', '.join(sizes)} MB (target: flat)")


def compare(options):
    run, groups = comparison.Run("kafka-transactions", options), {page.TRANSACTIONS: FIGURES}
    kinds = servers.kinds(kafka_topics.Strom, kafka_topics.Kafka, options.baseline)
    with servers.all_running(kinds) as sides, start_load() as load:
        for server in sides.values():
            create(server)
        for name, producers, transactions in (("alone", 1, ALONE), ("together", PRODUCERS, TOGETHER)):
            run.measure(workload(load, name, producers, transactions), sides, jvms=sides[paired.PEER].jvms())
    run.report(groups, TARGETS)
    report_memory(options.transactions)
    run.finish("./dev bench kafka --only transactions", groups, "with kafka-clients 4.4.0")

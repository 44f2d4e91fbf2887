"""Measures a PostgreSQL pipeline beside Flink CDC, which writes the same table of Strom through Fluss's connector.

CPU time and peak memory are those of the worker process or of Flink's JVM, without the two servers. The copy includes the start
of the worker or the job, but not that of Flink itself. Prints a Markdown table, and exits with 1 if a target is missed.
"""

import argparse
import contextlib
import os
import pathlib
import random
import re
import statistics
import sys
import tempfile
import time

import search_path  # noqa: F401

import sql
import wire
from flink_lake import FlinkLake
from harness import poll
from ingest_fixtures import Pipeline, worker_pids
from postgres import PASSWORD, USER, Postgres
from server import Server

COLUMNS = ["id BIGINT", "customer INT", "total DECIMAL(12, 2)", "placed TIMESTAMP(6)", "status STRING", "note STRING"]
TABLE, TRANSACTION_ROWS, LIMIT_S = "fluss.orders", 100, 1800
P99, TARGET_MS, TARGET_RATIO, FLAT_RATIO = "Commit to lookup, p99 (ms)", 200, 5, 1.5


@contextlib.contextmanager
def with_pipeline(server, database):
    with Pipeline(server, "bench").create(*database.arguments, "--database", "fluss", "--buckets", 1):
        poll(lambda: worker_pids(server.process.pid), "no worker starts")
        yield worker_pids(server.process.pid)[0], 0


@contextlib.contextmanager
def with_flink(server, database):
    sql.create(server, TABLE, COLUMNS, "--primary-key", "id")
    database.execute("CREATE PUBLICATION dbz_publication FOR TABLE orders")
    options = {
        "connector": "postgres-cdc",
        "hostname": "127.0.0.1",
        "port": str(database.server.port),
        "username": USER,
        "password": PASSWORD.replace("'", "''"),
        "database-name": database.name,
        "schema-name": "public",
        "table-name": "orders",
        "slot.name": "flink",
        "decoding.plugin.name": "pgoutput",
        "changelog-mode": "upsert",
        "scan.incremental.snapshot.enabled": "true",
        "scan.incremental.snapshot.backfill.skip": "true",
    }
    listed = ", ".join(f"'{key}' = '{value}'" for key, value in options.items())
    with FlinkLake(server.directory, formats=["cdc"], jvm=["-Xmx1g"], parallelism=1) as flink:
        flink.connect(server.port, "streaming", "execution.checkpointing.interval=10s")
        flink.query(f"CREATE TEMPORARY TABLE origin ({', '.join(COLUMNS)}, PRIMARY KEY (id) NOT ENFORCED) WITH ({listed})")
        startup = cpu_s(flink.process.pid)
        flink.call("execute", "INSERT INTO orders SELECT * FROM origin")
        yield flink.process.pid, startup


def cpu_s(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def take_peak_mib(pid):
    """Returns the highest resident memory since the last call."""
    peak = int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) / 1024
    pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")
    return peak


class Orders:
    """Inserts rows with ascending keys into the source, and looks them up in Strom."""

    def __init__(self, source, client):
        self.source, self.client, self.last, self.table_id = source, client, 0, None
        source.execute(f"CREATE TABLE orders ({', '.join(COLUMNS).replace('STRING', 'text')}, PRIMARY KEY (id))")

    def insert(self, rows):
        values = "n, n % 9973, n / 7.0, now() + n * interval '1 ms', 'paid', md5(n::text) || md5((-n)::text)"
        self.source.execute(f"INSERT INTO orders SELECT {values} FROM generate_series({self.last + 1}, {self.last + rows}) n")
        self.last += rows

    def is_visible(self, key):
        try:
            if self.table_id is None:
                self.table_id = self.client.table_id(TABLE)
            request = wire.number(1, self.table_id) + wire.blob(2, wire.number(2, 0) + wire.blob(3, wire.varint(key)))
            return bool(wire.one(wire.parse(wire.one(self.client.call(wire.LOOKUP, request, version=1), 1)), 5))
        except wire.ServerError:
            return False  # The table is being created.

    def await_key(self, key, pause_s=0.02):
        poll(lambda: self.is_visible(key), f"row {key} does not arrive", LIMIT_S, pause_s)

    def latency_ms(self):
        self.insert(1)
        committed = time.monotonic()
        self.await_key(self.last, 0.002)
        return 1000 * (time.monotonic() - committed)


def measure(engine, rows, commits):
    figures = {}
    with contextlib.ExitStack() as stack:
        database = stack.enter_context(Postgres(shared_buffers="256MB")).start().database("shop")
        server = stack.enter_context(Server(stack.enter_context(tempfile.TemporaryDirectory()))).start()
        orders = Orders(stack.enter_context(database.connect()), stack.enter_context(server.client(timeout=120)))
        orders.insert(rows)
        database.execute("VACUUM ANALYZE orders")
        pid, startup = stack.enter_context(engine(server, database))

        @contextlib.contextmanager
        def phase(name, cpu_before):
            began = time.monotonic()
            yield
            orders.await_key(orders.last)
            figures[f"{name}, elapsed (s)"] = time.monotonic() - began
            figures[f"{name}, CPU time (s)"] = cpu_s(pid) - cpu_before
            figures[f"{name}, peak memory (MiB)"] = take_peak_mib(pid)

        with phase("Copy", startup):
            for key in range(1, rows, 1000):  # Flink may copy its chunks in any order.
                orders.await_key(key)
        orders.latency_ms()  # Flink starts its stream after a checkpoint.
        with phase(f"Stream of {TRANSACTION_ROWS}-row transactions", cpu_s(pid)):
            for _ in range(rows // TRANSACTION_ROWS):
                orders.insert(TRANSACTION_ROWS)
        with phase("One transaction", cpu_s(pid)):
            orders.insert(rows)
        chance, latencies = random.Random(1), []
        for _ in range(commits):
            time.sleep(chance.uniform(0, 0.1))  # so that commits do not fall in step with a timer
            latencies.append(orders.latency_ms())
        assert sql.values(server, f"SELECT count(*), sum(customer)::bigint FROM {TABLE}") == database.execute(
            "SELECT count(*), sum(customer) FROM orders"
        )
    figures["Commit to lookup, p50 (ms)"] = statistics.median(latencies)
    figures[P99] = statistics.quantiles(latencies, n=100, method="inclusive")[-1]
    return figures


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=1_000_000, help="rows of each phase (default: %(default)s)")
    parser.add_argument("--commits", type=int, default=300, help="samples of the latency (default: %(default)s)")
    parser.add_argument("--no-flink", action="store_true")
    arguments = parser.parse_args()
    strom = measure(with_pipeline, arguments.rows, arguments.commits)
    larger = measure(with_pipeline, 10 * arguments.rows, arguments.commits)
    flink = {} if arguments.no_flink else measure(with_flink, arguments.rows, arguments.commits)
    print(f"{arguments.rows:,} rows per phase. Load average {os.getloadavg()[0]:.1f} on {os.cpu_count()} CPU cores.\n")
    print("| | Strom | Strom, 10 × the rows | Flink CDC |\n|---|---|---|---|")
    missed = [P99] if strom[P99] > TARGET_MS else []
    for name, value in strom.items():
        print(f"| {name} | {value:.2f} | {larger[name]:.2f} | {f'{flink[name]:.2f}' if flink else ''} |")
        costs_more = flink and ("CPU" in name or "memory" in name) and flink[name] < TARGET_RATIO * value
        if costs_more or ("memory" in name and larger[name] > FLAT_RATIO * value):
            missed.append(name)
    for name in missed:
        print(f"missed: {name}", file=sys.stderr)
    return int(bool(missed))


if __name__ == "__main__":
    sys.exit(main())

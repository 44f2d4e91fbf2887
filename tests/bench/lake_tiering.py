#!/usr/bin/env python3
"""Tiers the same tables with `strom tier` and with Fluss's Flink job 0.9.1, and prints Markdown tables.

Needs build/optimized/strom and strom-lake, and measures best when nothing else runs.
"""

import argparse
import contextlib
import functools
import json
import pathlib
import shutil
import subprocess
import tempfile
import time

import search_path  # noqa: F401

import comparison
import page
import paired
import servers
from comparison import Workload

import cli
from flink_lake import FlinkLake
from lake import FORMATS, TierWorker, create_lake_table, lake_options, sync, table_location
from server import BINARY, Server

COLUMNS = [
    "id BIGINT",
    "account BIGINT",
    "quantity INT",
    "price DOUBLE",
    "paid BOOLEAN",
    "region STRING",
    "item STRING",
    "note STRING",
    "day DATE",
    "at TIMESTAMP(3)",
]
ROWS = """SELECT i AS id, (hash(i) % 100000)::BIGINT AS account, (i % 50)::INT AS quantity,
  (hash(i + 1) % 100000) / 100.0 AS price,
  i % 3 = 0 AS paid, 'region-' || i % 20 AS region, 'item-' || hash(i + 2) % 5000 AS item, md5(i::VARCHAR) AS note,
  DATE '2024-01-01' + (i % 365)::INT AS day, epoch_ms(1700000000000 + i * 7) AS at FROM range({rows}) t(i)"""
GENERATE = "import duckdb, sys; duckdb.sql(f\"COPY ({sys.argv[1]}) TO '{sys.argv[2]}'\")"
# Decodes zstd Arrow batches and writes Parquet with zstd level 1, on one thread.
BARE = """
import sys, time, pyarrow as pa, pyarrow.parquet as pq
pa.set_cpu_count(1)
table, log = pq.read_table(sys.argv[1]), pa.BufferOutputStream()
with pa.ipc.new_stream(log, table.schema, options=pa.ipc.IpcWriteOptions(compression="zstd")) as writer:
    writer.write_table(table, max_chunksize=8192)
start = time.process_time()
pq.write_table(pa.ipc.open_stream(log.getvalue()).read_all(), pa.BufferOutputStream(), compression="zstd", compression_level=1)
print(time.process_time() - start)
"""
FRESHNESS_S, FRESHNESS_RUN_S = 5, 30


def peak_mib(pid):
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


def python(*arguments):
    venv = subprocess.check_output(
        [servers.ROOT / "tools/python_env", servers.ROOT / "tests/support/sql/sql_clients/requirements.txt"], text=True
    )
    return subprocess.check_output([f"{venv.strip()}/bin/python", "-c", *map(str, arguments)], text=True)


def generate(directory, rows):
    path = directory / f"{rows}.parquet"
    python(GENERATE, ROWS.format(rows=rows), path)
    return path


def load(server, table, keyed, path, freshness="1h"):
    """Compaction is off, as it is by default with the Flink job."""
    create_lake_table(
        server,
        table,
        COLUMNS,
        "--buckets",
        "3",
        *(["--primary-key", "id"] if keyed else []),
        freshness=freshness,
        properties={"table.datalake.auto-compaction": "false"},
    )
    subprocess.run(
        [servers.STROM, "upsert" if keyed else "append", table, path, "--server", f"localhost:{server.port}"],
        check=True,
        stdout=subprocess.DEVNULL,
    )


class Site(servers.Processes):
    """A server with a warehouse and one worker: `strom tier` of `binary`, or the Flink job. Only the worker is measured."""

    def __init__(self, lake_format, directory, binary=BINARY, flink=False):
        self.lake_format, self.binary, self.jvm = lake_format, binary, flink
        self.warehouse = pathlib.Path(directory) / "lake"
        options = lake_options(lake_format, self.warehouse) | {"strom.lake.tiering": "external"}
        self.server = Server(directory).with_options(options)
        self.server.binary = binary
        self.address = f"localhost:{self.server.port}"
        self.stack = contextlib.ExitStack()

    def start(self):
        server = self.stack.enter_context(self.server).start()
        if self.jvm:
            worker = self.stack.enter_context(FlinkLake(server.directory, (self.lake_format,), jvm=("-Xmx1g",)))
            worker.start_tiering(server.port, self.lake_format, str(self.warehouse))
        else:
            worker = self.stack.enter_context(TierWorker(server, server.directory / "worker.log", binary=self.binary))
        self.pids = [worker.process.pid]

    def stop(self):
        self.stack.close()

    def tier(self, keyed, path):
        """Tiers a new table in one round. Returns the worker's CPU seconds and its peak RSS in that round."""
        self.slices += 1
        table = f"table{self.slices}"
        load(self.server, table, keyed, path)
        pathlib.Path(f"/proc/{self.pids[0]}/clear_refs").write_text("5")  # resets the peak to the current RSS
        before = self.cpu_s()
        command = [servers.STROM, "lake", "sync", table, "--timeout", "10 min", "--server", self.address]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        cost = self.cpu_s() - before, peak_mib(self.pids[0])
        self.drain()
        self.drop(table)
        shutil.rmtree(table_location(self.lake_format, self.warehouse, table), ignore_errors=True)
        return cost


def kind_name(keyed):
    return "primary-key" if keyed else "log"


def compare(run, lake_format, path):
    """Measures both kinds of table, and returns their figures."""
    strom = functools.partial(Site, lake_format)
    figures = []
    with servers.all_running(servers.kinds(strom, functools.partial(strom, flink=True), run.options.baseline)) as sides:
        for keyed in (False, True):
            name, title = f"{lake_format}_{'keyed' if keyed else 'log'}", f"{lake_format.title()} {kind_name(keyed)} table"
            names = f"{name}_cpu_s", f"{name}_mib"

            def run_slice(site, keyed=keyed, names=names):
                return dict(zip(names, site.tier(keyed, path), strict=True))

            run.measure(Workload(name, run_slice, warm_up=True), sides, jvms=sides[paired.PEER].jvms())
            figures += [(names[0], f"{title}, CPU time", "s", False), (names[1], f"{title}, peak memory", "MiB", False)]
    return figures


def worst_lag_s(server, path):
    load(server, "fresh", True, path, freshness=f"{FRESHNESS_S}s")
    sync(server, "fresh")
    worst, end = 0, time.monotonic() + FRESHNESS_RUN_S
    while time.monotonic() < end:
        cli.strom(server, "upsert", "fresh", path)
        status = json.loads(cli.strom(server, "lake", "status", "fresh", "--output", "json"))
        worst = max(worst, status["tables"][0]["lag_seconds"])
    return worst


def strom_alone(directory, rows):
    """Yields the table rows of the figures that have no peer. Each peak is that of a new worker."""
    paimon, sizes = functools.partial(Site, "paimon"), (rows // 2, rows * 5)
    files = [generate(directory, size) for size in sizes]

    def peak(keyed, path):
        with servers.running(paimon) as site:
            return site.tier(keyed, path)[1]

    for keyed in (False, True):
        small, large = (peak(keyed, path) for path in files)
        title = f"Peak RSS for {sizes[0]:,} and {sizes[1]:,} rows, Paimon {kind_name(keyed)} table"
        yield f"| {title} | {small:.0f} and {large:.0f} MiB |"
    with servers.running(paimon) as site:
        yield f"| Largest lag at a freshness of {FRESHNESS_S} s | {worst_lag_s(site.server, generate(directory, 1000)):.1f} s |"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=comparison.positive, default=2_000_000, help="rows of each slice (default: %(default)s)")
    comparison.add_options(parser, baseline=comparison.executable_with_lake)
    options = parser.parse_args()
    run = comparison.Run("lake", options)
    with tempfile.TemporaryDirectory(prefix="strom-bench.") as name:
        directory = pathlib.Path(name)
        path = generate(directory, options.rows)
        groups = {page.LAKE: [figure for lake_format in FORMATS for figure in compare(run, lake_format, path)]}
        run.report(groups)
        bare = f"| Bare decode and Parquet write, CPU time | {float(python(BARE, path)):.1f} s |"
        print("", "| Figure | Strom |", "|---|---:|", bare, *strom_alone(directory, options.rows), sep="\n")
    run.finish("./dev bench lake", groups, f"with {options.rows:,} rows")


if __name__ == "__main__":
    main()

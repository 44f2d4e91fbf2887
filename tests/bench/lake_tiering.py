#!/usr/bin/env python3
"""Tiers the same tables with `strom tier` and with Fluss's Flink job 0.9.1, and prints Markdown tables.

Needs build/optimized/strom and strom-lake, and measures best when nothing else runs.
"""

import argparse
import json
import pathlib
import subprocess
import sys
import tempfile
import time

import search_path  # noqa: F401

import page
import servers

import cli
from flink_lake import FlinkLake
from lake import FORMATS, TierWorker, create_lake_table, lake_options, sync
from server import Server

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


def cpu_s(pid):
    return time.clock_gettime((~pid << 3) | 2)


def peak_mib(pid):
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


def python(*arguments):
    venv = subprocess.check_output(
        [servers.ROOT / "tools/python_env", servers.ROOT / "tests/process/sql_clients/requirements.txt"], text=True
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
        [servers.STROM, "upsert" if keyed else "append", table, path, "--server", f"localhost:{server.port}"], check=True
    )


def cost_of(server, table, pid):
    before = cpu_s(pid)
    subprocess.run(
        [servers.STROM, "lake", "sync", table, "--timeout", "10 min", "--server", f"localhost:{server.port}"],
        check=True,
        stdout=sys.stderr,
    )
    return cpu_s(pid) - before, peak_mib(pid)


def strom_cost(server, table, keyed, path):
    load(server, table, keyed, path)
    with TierWorker(server, server.directory / "worker.log") as worker:
        return cost_of(server, table, worker.process.pid)


def compare(server, lake_format, files):
    """Yields table rows. A small table first warms the JVM up; its peak RSS is that since its start."""
    with FlinkLake(server.directory, (lake_format,), jvm=("-Xmx1g",)) as flink:
        flink.start_tiering(server.port, lake_format, str(server.directory / "lake"))
        load(server, "warm", False, files["tiny"])
        sync(server, "warm")
        theirs = {}
        for keyed in (False, True):
            load(server, f"flink_{keyed}", keyed, files["usual"])
            theirs[keyed] = cost_of(server, f"flink_{keyed}", flink.process.pid)
    for keyed in (False, True):
        ours = strom_cost(server, f"strom_{keyed}", keyed, files["usual"])
        title = f"{lake_format.title()} {'primary-key' if keyed else 'log'} table"
        yield page.cost_row(f"{title}, CPU time", "s", ours[0], theirs[keyed][0])
        yield page.cost_row(f"{title}, peak memory", "MiB", ours[1], theirs[keyed][1])


def worst_lag_s(server, path):
    load(server, "fresh", True, path, freshness=f"{FRESHNESS_S}s")
    with TierWorker(server, server.directory / "worker.log"):
        sync(server, "fresh")
        worst, end = 0, time.monotonic() + FRESHNESS_RUN_S
        while time.monotonic() < end:
            cli.strom(server, "upsert", "fresh", path)
            worst = max(
                worst, json.loads(cli.strom(server, "lake", "status", "fresh", "--output", "json"))["tables"][0]["lag_seconds"]
            )
    return worst


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=2_000_000)
    parser.add_argument("--write", action="store_true", help="also put the comparison into docs/performance.md")
    arguments = parser.parse_args()
    rows = arguments.rows
    comparison, others = [], []
    with tempfile.TemporaryDirectory(prefix="strom-bench.") as name:
        directory = pathlib.Path(name)
        sizes = {"tiny": 1000, "small": rows // 2, "usual": rows, "large": rows * 5}
        files = {size: generate(directory, count) for size, count in sizes.items()}
        others.append(f"| Bare decode and Parquet write, CPU time | {float(python(BARE, files['usual'])):.1f} s |")
        for lake_format in FORMATS:
            (directory / lake_format).mkdir()
            options = lake_options(lake_format, directory / lake_format / "lake") | {"strom.lake.tiering": "external"}
            with Server(directory / lake_format).with_options(options).start() as server:
                comparison += compare(server, lake_format, files)
                if lake_format != "paimon":
                    continue
                for keyed in (False, True):
                    small, large = (strom_cost(server, f"{size}_{keyed}", keyed, files[size])[1] for size in ("small", "large"))
                    others.append(
                        f"| Peak RSS for {sizes['small']:,} and {sizes['large']:,} rows, Paimon "
                        f"{'primary-key' if keyed else 'log'} table | {small:.0f} and {large:.0f} MiB |"
                    )
                others.append(f"| Largest lag at a freshness of {FRESHNESS_S} s | {worst_lag_s(server, files['tiny']):.1f} s |")
    print(page.table(comparison), "", "| Figure | Strom |", "|---|---:|", *others, sep="\n")
    if arguments.write:
        page.write_run("./dev bench lake", {page.LAKE: comparison}, 1, f"with {rows:,} rows, on {page.machine()}")


if __name__ == "__main__":
    main()

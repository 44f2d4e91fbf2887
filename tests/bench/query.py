"""Measures SQL over lake and stream against DuckDB on the lake's Parquet files and against Flink's union read, and CSV loading
against pyarrow. Prints Markdown tables. Run it with `./dev bench query`."""

import argparse
import contextlib
import dataclasses
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

import search_path  # noqa: F401

import page
import pyarrow.csv

from flink_lake import FlinkLake
from lake import FORMATS, create_lake_table, lake_options, table_location
from server import BINARY, Server

COLUMNS = ["id BIGINT", "city STRING", "amount BIGINT", "ratio DOUBLE", "note STRING"]
QUERY = "SELECT city, count(*), sum(amount), max(ratio) FROM {} GROUP BY city"
TAIL_PERCENT = 1
# A process inherits the peak RSS of the one that forks it, so a small one measures.
MEASURE = """
import os, sys, time
begin = time.monotonic()
_, status, usage = os.wait4(os.posix_spawn(sys.argv[1], sys.argv[1:], os.environ), 0)
print(time.monotonic() - begin, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)
sys.exit(status != 0)
"""


@dataclasses.dataclass
class Cost:
    seconds: float
    cpu: float
    mib: float
    output: list


def run(server, *arguments):
    command = [sys.executable, "-S", "-c", MEASURE, BINARY, *map(str, arguments), "--server", f"localhost:{server.port}"]
    *output, usage = subprocess.check_output(command, text=True).splitlines()
    return Cost(*map(float, usage.split()), output)


def median_query(server, text, rounds):
    costs = [run(server, "sql", text, "--output", "csv") for _ in range(rounds)]
    medians = [statistics.median(getattr(cost, name) for cost in costs) for name in ("seconds", "cpu", "mib")]
    return Cost(*medians, costs[0].output)


def write_csv(server, file, ids):
    run(server, "sql", f"""COPY (SELECT range AS id, 'city ' || hash(range) % 100 AS city,
                                 (hash(range + 1) % 1000)::BIGINT AS amount, hash(range + 2) % 10000 / 10000 AS ratio,
                                 md5(range::VARCHAR) AS note
                                 FROM range({ids.start}, {ids.stop}, {ids.step})) TO '{file}'""")
    return file


def fill(server, table, keyed, rows):
    """Returns the cost of loading the tiered rows. The tail appends rows, or updates keys all over the table."""
    # A key fills every bucket: Flink's batch read of a log table hangs on an empty one.
    create_lake_table(server, table, COLUMNS, "--buckets", "4", "--primary-key" if keyed else "--bucket-by", "id",
                      properties={"table.datalake.auto-compaction": "false"})  # every data file is then a live one
    command = "upsert" if keyed else "append"
    tail = range(0, rows, 100 // TAIL_PERCENT) if keyed else range(rows - rows * TAIL_PERCENT // 100, rows)
    load = run(server, command, table, write_csv(server, server.directory / "rows.csv", range(rows if keyed else tail.start)))
    run(server, "lake", "sync", table, "--timeout", "30min")
    run(server, command, table, write_csv(server, server.directory / "tail.csv", tail))
    return load


def flink_cpu(flink, server, table):
    """CPU seconds of the second of two union reads, after the JIT has warmed up."""
    def cpu():
        fields = pathlib.Path(f"/proc/{flink.process.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    flink.connect(server.port, "batch")
    flink.query(QUERY.format(table))
    before = cpu()
    flink.query(QUERY.format(table))
    return cpu() - before


def measure_query(server, lake_format, keyed, options, flink):
    """Returns a row of the table, and the costs of the two loads."""
    name = "keyed" if keyed else "log"
    loads = [fill(server, f"{name}_small", keyed, options.rows // 10), fill(server, name, keyed, options.rows)]
    location = pathlib.Path(table_location(lake_format, server.directory / "warehouse", name))
    files = [str(file) for file in location.rglob("*.parquet") if not file.name.startswith("changelog")]
    startup, small, union, bare = (median_query(server, text, options.rounds) for text in (
        "SELECT 1", QUERY.format(f"{name}_small"), QUERY.format(name), QUERY.format(f"read_parquet({files})")))
    assert sum(int(line.split(",")[1]) for line in union.output[1:]) == options.rows
    net_union, net_bare = (max(cost.seconds - startup.seconds, 0.001) for cost in (union, bare))
    # Flink has no batch union read of Iceberg primary-key tables.
    theirs = flink_cpu(flink, server, name) if flink and not (keyed and lake_format == "iceberg") else None
    cells = [f"{lake_format.capitalize()}, {'primary-key' if keyed else 'log'} table", f"{startup.seconds:.2f} s",
             f"{net_union:.2f} s", f"{net_bare:.2f} s", f"{net_union / net_bare:.1f}", f"{union.cpu:.2f} s",
             f"{theirs:.1f} s" if theirs else "not run", f"{theirs / union.cpu:.1f}" if theirs else "",
             f"{small.mib:.0f} MiB", f"{union.mib:.0f} MiB"]
    title = f"{lake_format.capitalize()} {'primary-key' if keyed else 'log'} table, query time"
    return cells, page.cost_row(title, "s", net_union, net_bare), loads


def measure_load(server, loads):
    begin = time.monotonic()
    pyarrow.csv.read_csv(server.directory / "rows.csv")
    parse = time.monotonic() - begin
    small, large = loads
    cells = [f"{large.seconds:.2f} s", f"{parse:.2f} s", f"{large.seconds / parse:.1f}",
             f"{small.mib:.0f} MiB", f"{large.mib:.0f} MiB"]
    return cells, page.cost_row("CSV load against pyarrow's parse, time", "s", large.seconds, parse)


def print_table(header, rows):
    for cells in (header, ["---"] * len(header), *rows):
        print("| " + " | ".join(cells) + " |")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=10_000_000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--formats", nargs="+", choices=FORMATS, default=FORMATS)
    parser.add_argument("--no-flink", action="store_true")
    parser.add_argument("--quick", action="store_true", help="only Paimon, three rounds, and no Flink")
    parser.add_argument("--write", action="store_true", help="also put the times into docs/performance.md")
    options = parser.parse_args()
    if options.quick:
        options.formats, options.rounds, options.no_flink = ["paimon"], 3, True
    queries, page_rows, loading = [], [], None
    for lake_format in options.formats:
        with tempfile.TemporaryDirectory(prefix="strom-bench.") as directory, contextlib.ExitStack() as stack:
            server = stack.enter_context(Server(directory).with_options(lake_options(lake_format, f"{directory}/warehouse")))
            server.start()
            flink = None
            if not options.no_flink:
                flink = stack.enter_context(FlinkLake(directory, [lake_format], ["-Xmx6g"], os.cpu_count()))
            for keyed in (False, True):
                cells, page_row, loads = measure_query(server, lake_format, keyed, options, flink)
                queries.append(cells)
                page_rows.append(page_row)
                loading = loading or measure_load(server, loads)
    print(f"`{QUERY.format('t')}` over {options.rows:,} rows, {TAIL_PERCENT}% of them in the log tail, on {os.cpu_count()} CPU "
          f"cores; medians of {options.rounds} runs. Query times exclude startup, CPU times include it.\n")
    print_table(["Table", "Startup", "Union read", "DuckDB on the files", "Ratio", "CPU time", "Flink's CPU time",
                 "Ratio", "Peak RSS, a tenth of the rows", "Peak RSS"], queries)
    print()
    print_table(["`strom append` of the CSV file", "pyarrow's parse", "Ratio", "Peak RSS, a tenth of the rows",
                 "Peak RSS"], [loading[0]])
    if options.write:
        details = f"with {options.rows:,} rows, on {page.machine()}"
        page.write_run("./dev bench query", {page.QUERY: [*page_rows, loading[1]]}, options.rounds, details)


if __name__ == "__main__":
    main()

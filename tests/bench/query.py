"""Measures SQL over lake and stream against DuckDB on the lake's Parquet files and against Flink's union read, and CSV loading
against pyarrow. Prints Markdown tables. Run it with `./dev bench query`."""

import argparse
import contextlib
import dataclasses
import itertools
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

import search_path  # noqa: F401

import comparison
import page
import pyarrow.csv
from comparison import Workload
from paired import CONTROL, PEER, STROM

from flink_lake import FlinkLake
from lake import FORMATS, create_lake_table, lake_options, table_location
from server import BINARY, Server

COLUMNS = ["id BIGINT", "city STRING", "amount BIGINT", "ratio DOUBLE", "note STRING"]
QUERY = "SELECT city, count(*), sum(amount), max(ratio) FROM {} GROUP BY city"
TAIL_PERCENT, QUERIES_PER_SLICE = 1, 3
LOAD_FIGURES = [
    ("load_s", "CSV load against pyarrow's parse, time", "s", False),
    ("load_cpu_s", "CSV load against pyarrow's parse, the client's CPU time", "s", False),
]
TARGETS = {"load_cpu_s": 1 / 1.3} | {
    f"{lake_format}_{table}_s": 1 / factor for lake_format in FORMATS for table, factor in (("log", 1.3), ("keyed", 3.5))
}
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
    command = [sys.executable, "-S", "-c", MEASURE, server.binary, *map(str, arguments), "--server", f"localhost:{server.port}"]
    *output, usage = subprocess.check_output(command, text=True).splitlines()
    return Cost(*map(float, usage.split()), output)


def query(server, text):
    return run(server, "sql", text, "--output", "csv")


def timed_query(server, source, rows):
    """One slice. Each query follows a `SELECT 1`, whose time is subtracted. `rows` is the count that the query must find."""
    costs = [(query(server, "SELECT 1"), query(server, QUERY.format(source))) for _ in range(QUERIES_PER_SLICE)]
    for _, cost in costs:
        assert sum(int(line.split(",")[1]) for line in cost.output[1:]) == rows
    return {
        "s": max(statistics.median(cost.seconds - startup.seconds for startup, cost in costs), 0.001),
        "startup_s": statistics.median(startup.seconds for startup, _ in costs),
        "mib": statistics.median(cost.mib for _, cost in costs),
    }


def write_csv(server, file, ids):
    run(server, "sql", f"""COPY (SELECT range AS id, 'city ' || hash(range) % 100 AS city,
                                 (hash(range + 1) % 1000)::BIGINT AS amount, hash(range + 2) % 10000 / 10000 AS ratio,
                                 md5(range::VARCHAR) AS note
                                 FROM range({ids.start}, {ids.stop}, {ids.step})) TO '{file}'""")
    return file


def create(server, table, keyed):
    # A key fills every bucket: Flink's batch read of a log table hangs on an empty one.
    create_lake_table(server, table, COLUMNS, "--buckets", "4", "--primary-key" if keyed else "--bucket-by", "id",
                      properties={"table.datalake.auto-compaction": "false"})  # every data file is then a live one


def tiered_rows(keyed, rows):
    return rows if keyed else rows - rows * TAIL_PERCENT // 100


def fill(server, table, keyed, rows):
    """Returns the cost of loading the tiered rows. The tail appends rows, or updates keys all over the table."""
    create(server, table, keyed)
    command = "upsert" if keyed else "append"
    tail = range(0, rows, 100 // TAIL_PERCENT) if keyed else range(tiered_rows(keyed, rows), rows)
    load = run(server, command, table, write_csv(server, server.directory / "rows.csv", range(tiered_rows(keyed, rows))))
    run(server, "lake", "sync", table, "--timeout", "30min")
    run(server, command, table, write_csv(server, server.directory / "tail.csv", tail))
    return load


def flink_cpu_s(flink, table):
    clock = (~flink.process.pid << 3) | 2  # as clock_getcpuclockid(3) makes it
    before = time.clock_gettime(clock)
    flink.query(QUERY.format(table))
    return time.clock_gettime(clock) - before


def measure(bench, name, ours, theirs, *, jvm=False):
    """Compares two functions that each run a slice. A query or load is a new process, so the control shares its server."""

    def run_slice(work):
        return {f"{name}_{figure}": value for figure, value in work().items()}

    warm_up_by = f"{name}_cpu_s" if jvm else f"{name}_s"
    bench.measure(Workload(name, run_slice, warm_up_by=warm_up_by), {PEER: theirs, STROM: ours, CONTROL: ours}, jvm=jvm)


def measure_query(bench, name, table, server, baseline):
    """Compares the union read with DuckDB on the table's files, or with the baseline's union read."""
    lake_format, rows = server.options["datalake.format"], bench.options.rows
    location = pathlib.Path(table_location(lake_format, server.directory / "warehouse", table))
    files = [str(file) for file in location.rglob("*.parquet") if not file.name.startswith("changelog")]
    peer = (baseline, table, rows) if baseline else (server, f"read_parquet({files})", tiered_rows(table == "keyed", rows))
    measure(bench, name, lambda: timed_query(server, table, rows), lambda: timed_query(*peer))


def measure_flink(bench, name, table, server):
    with FlinkLake(server.directory, [server.options["datalake.format"]], ["-Xmx6g"], os.cpu_count()) as flink:
        flink.connect(server.port, "batch")
        ours, theirs = lambda: query(server, QUERY.format(table)).cpu, lambda: flink_cpu_s(flink, table)
        measure(bench, name, lambda: {"cpu_s": ours()}, lambda: {"cpu_s": theirs()}, jvm=True)


def measure_load(bench, server, baseline):
    """A slice loads or parses a tenth of the rows."""
    file = write_csv(server, server.directory / "slice.csv", range(bench.options.rows // 10))
    numbers = itertools.count()

    def load(target):
        table = f"loaded{next(numbers)}"
        create(target, table, False)
        cost = run(target, "append", table, file)
        run(target, "table", "drop", table)
        return {"s": cost.seconds, "cpu_s": cost.cpu}

    def parse():
        begin, cpu = time.monotonic(), time.process_time()
        pyarrow.csv.read_csv(file)
        return {"s": time.monotonic() - begin, "cpu_s": time.process_time() - cpu}

    measure(bench, "load", lambda: load(server), (lambda: load(baseline)) if baseline else parse)


@contextlib.contextmanager
def running(lake_format, binary):
    with tempfile.TemporaryDirectory(prefix="strom-bench.") as directory, Server(directory) as server:
        server.binary = binary
        yield server.with_options(lake_options(lake_format, f"{directory}/warehouse")).start()


def measure_format(bench, lake_format, with_load):
    """Returns the figures against DuckDB, those against Flink, and the table rows of Strom's own figures."""
    options, figures, flink_figures, own = bench.options, [], [], []
    other = running(lake_format, options.baseline) if options.baseline else contextlib.nullcontext()
    with running(lake_format, BINARY) as server, other as baseline:
        for table, keyed in (("log", False), ("keyed", True)):
            name, title = f"{lake_format}_{table}", f"{lake_format.capitalize()} {'primary-key' if keyed else 'log'} table"
            loads = [fill(server, f"{table}_small", keyed, options.rows // 10), fill(server, table, keyed, options.rows)]
            if baseline:
                fill(baseline, table, keyed, options.rows)
            measure_query(bench, name, table, server, baseline)
            figures.append((f"{name}_s", f"{title}, query time", "s", False))
            # Flink has no batch union read of Iceberg primary-key tables.
            if not (options.no_flink or baseline or (keyed and lake_format == "iceberg")):
                measure_flink(bench, f"{name}_flink", table, server)
                flink_figures.append((f"{name}_flink_cpu_s", f"{title}, CPU time against Flink's union read", "s", False))
            small = query(server, QUERY.format(f"{table}_small")).mib
            peaks = [(small, bench.median(name, f"{name}_mib")), [load.mib for load in loads]]
            startup = f"{bench.median(name, f'{name}_startup_s'):.2f} s"
            own.append(page.line([title, startup, *("{:.0f} and {:.0f} MiB".format(*peak) for peak in peaks)]))
        if with_load:
            measure_load(bench, server, baseline)
    return figures, flink_figures, own


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=10_000_000, help="rows of each table (default: %(default)s)")
    parser.add_argument("--formats", nargs="+", choices=FORMATS, default=FORMATS)
    parser.add_argument("--no-flink", action="store_true")
    parser.add_argument("--quick", action="store_true", help="only Paimon, and no Flink")
    comparison.add_options(parser, baseline=comparison.executable_with_lake)
    options = parser.parse_args()
    if options.rows < 1000:
        parser.error(f"invalid --rows {options.rows}; expected at least 1000, so that every table has a tail")
    if options.quick:
        options.formats, options.no_flink = ["paimon"], True
    bench = comparison.Run("query", options)
    found = [measure_format(bench, lake_format, number == 0) for number, lake_format in enumerate(options.formats)]
    figures, flink_figures, own = (list(itertools.chain(*column)) for column in zip(*found, strict=True))
    groups = {page.QUERY: figures + LOAD_FIGURES}
    print(f"`{QUERY.format('t')}` over {options.rows:,} rows, {TAIL_PERCENT} % of them in the log tail.")
    print("Query times exclude startup, and CPU times include it.\n")
    bench.report(groups | {"Flink": flink_figures}, TARGETS)
    header = ["Table", "Query startup", "A query's peak RSS, with a tenth of the rows and with all", "The same of the load"]
    print("", page.line(header), "|---|---:|---:|---:|", *own, sep="\n")
    bench.finish("./dev bench query", groups, f"with {options.rows:,} rows")


if __name__ == "__main__":
    main()

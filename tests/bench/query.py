"""Measures SQL over lake and stream, and CSV loading. Prints Markdown tables. Run it with `./dev bench query`.

    scan      an aggregation and four selective queries, against DuckDB on the lake's Parquet files
    tpch      the 22 TPC-H queries, against the same
    flink     the aggregation's CPU time, against Flink's union read
    console   the latency of a small query through the HTTP API
    memory    peak memory at a tenth of the rows and at all of them
    load      CSV loading, against pyarrow's parser

The first two run on each store. With --only, the saved samples of an earlier run with the same sizes are kept.
"""

import argparse
import contextlib
import itertools
import json
import os
import statistics
import tempfile
import time
import urllib.request
from functools import cache, partial

import search_path  # noqa: F401

import comparison
import page
import pyarrow.csv
from comparison import Workload
from paired import CONTROL, PEER, STROM
from query_site import TAIL_PERCENT, Site, tiered_rows

from flink_lake import FlinkLake
from lake import FORMATS
from server import BINARY
from tpch import Tpch

PARTS, STORES = ("scan", "tpch", "flink", "console", "memory", "load"), ("local", "minio")
KINDS = {"log": "log table", "keyed": "primary-key table"}
FULL = {"rows": 10_000_000, "scale": 1.0, "formats": FORMATS}
QUICK = {"rows": 2_000_000, "scale": 0.1, "formats": ["paimon"], "warm_up": 4}
QUICK_PAIRS = 6  # Fewer pairs give no confidence interval.
AGGREGATION = "SELECT city, count(*), sum(amount), max(ratio) FROM {t} GROUP BY city"
SELECTIVE = [
    "SELECT count(*), max(note) FROM {t} WHERE city = 'city 7' AND amount = 7",
    "SELECT count(*), max(note) FROM {t} WHERE id BETWEEN {middle} AND {middle} + 89",
    "SELECT id, note FROM {t} ORDER BY ratio DESC, id LIMIT 10",
    "SELECT count(*), max(note) FROM {t} JOIN range({middle}, {middle} + 90) ON id = range",
]
# The title of each figure against DuckDB, and the factor within which a log table and a primary-key table should stay.
SUITES = {"aggregation": ("aggregation", 1.3, 3.5), "selective": ("selective queries", 1.3, 1.7), "tpch": ("TPC-H", 1.3, 3.5)}
LOAD_FIGURES = [
    ("load_s", "CSV load against pyarrow's parse, time", "s", False),
    ("load_cpu_s", "CSV load against pyarrow's parse, the client's CPU time", "s", False),
]
CONSOLE_ROWS, CONSOLE_QUERIES, CONSOLE_PAUSE_S, CONSOLE_TARGET_MS = 1000, 15, 0.5, 50


def figures_and_targets():
    figures, targets = [], {"load_cpu_s": 1 / 1.3}
    for lake_format, store, kind in itertools.product(FORMATS, STORES, KINDS):
        name = f"{lake_format}_{store}_{kind}"
        title = f"{lake_format.capitalize()} {KINDS[kind]}{' on MinIO' * (store == 'minio')}"
        for suite, (label, log_factor, keyed_factor) in SUITES.items():
            figures.append((f"{name}_{suite}_s", f"{title}, {label}", "s", False))
            targets[f"{name}_{suite}_s"] = 1 / (keyed_factor if kind == "keyed" else log_factor)
        figures.append((f"{name}_flink_cpu_s", f"{title}, CPU time against Flink's union read", "s", False))
        targets[f"{name}_flink_cpu_s"] = 10
    return figures + LOAD_FIGURES, targets


class Parts:
    """The parts for one format and store. Each method is one part. Those without a peer add lines to `notes`."""

    def __init__(self, bench, site, baseline, name, tpch):
        self.bench, self.site, self.baseline, self.name, self.tpch_data = bench, site, baseline, name, tpch
        self.rows, self.notes = bench.options.rows, []

    def compare(self, prefix, workload, ours, theirs, *, warm_up_by, jvm=False):
        """Compares two functions that each run a slice. A query or load is a new process, so the control shares its server."""

        def run_slice(work):
            return {f"{prefix}_{figure}": value for figure, value in work().items()}

        sides = {PEER: theirs, STROM: ours, CONTROL: ours}
        self.bench.measure(Workload(f"{prefix}_{workload}", run_slice, warm_up_by=f"{prefix}_{warm_up_by}"), sides, jvm=jvm)

    def scan(self):
        def run_slice(site, source, rows):
            queries = [query.format(t=source, middle=self.rows // 2) for query in (AGGREGATION, *SELECTIVE)]
            (aggregation, *selective), output = site.time_queries(queries)
            assert sum(int(line.split(",")[1]) for line in output if line.startswith("city ")) == rows
            each = {f"selective_{number}_s": seconds for number, seconds in enumerate(selective, 1)}
            return {"aggregation_s": aggregation, "selective_s": sum(selective), **each}

        for kind in KINDS:
            ours = (self.site, self.site.table(kind, self.rows), self.rows)
            theirs = ((self.baseline, self.baseline.table(kind, self.rows), self.rows) if self.baseline
                      else (self.site, self.site.bare_files(ours[1]), tiered_rows(kind, self.rows)))
            sides = partial(run_slice, *ours), partial(run_slice, *theirs)
            self.compare(f"{self.name}_{kind}", "scan", *sides, warm_up_by="selective_s")

    def tpch(self):
        data = self.tpch_data()

        def run_slice(site, database, setup=()):
            seconds, _ = site.time_queries(data.queries, database, setup)
            return {"tpch_s": sum(seconds), **{f"tpch_{number}_s": each for number, each in enumerate(seconds, 1)}}

        for kind in KINDS:
            ours = (self.site, self.site.tpch_database(data, kind))
            theirs = ((self.baseline, self.baseline.tpch_database(data, kind)) if self.baseline
                      else (self.site, "fluss", self.site.tpch_views(ours[1])))
            sides = partial(run_slice, *ours), partial(run_slice, *theirs)
            self.compare(f"{self.name}_{kind}", "tpch", *sides, warm_up_by="tpch_s")

    def flink(self):
        def theirs(query):
            clock = (~flink.process.pid << 3) | 2  # as clock_getcpuclockid(3) makes it
            before = time.clock_gettime(clock)
            assert sum(int(row[1]) for row in flink.query(query)) == self.rows
            return {"flink_cpu_s": time.clock_gettime(clock) - before}

        def ours(query):
            return {"flink_cpu_s": self.site.sql(query).cpu}

        # Flink has no batch union read of Iceberg primary-key tables.
        queries = {kind: AGGREGATION.format(t=self.site.table(kind, self.rows))
                   for kind in KINDS if (self.site.format, kind) != ("iceberg", "keyed")}
        with FlinkLake(self.site.directory, [self.site.format], ["-Xmx6g"], os.cpu_count()) as flink:
            flink.connect(self.site.server.port, "batch")
            for kind, query in queries.items():
                sides = partial(ours, query), partial(theirs, query)
                self.compare(f"{self.name}_{kind}", "flink", *sides, warm_up_by="flink_cpu_s", jvm=True)

    def console(self):
        body = json.dumps({"sql": AGGREGATION.format(t=self.site.table("keyed", CONSOLE_ROWS))}).encode()
        url = f"http://localhost:{self.site.http_port}/api/v1/sql"
        request = urllib.request.Request(url, body, {"Content-Type": "application/json"})

        def latency_ms(pause_s):
            time.sleep(pause_s)  # The user reads the last result, and the server starts the next process.
            begin = time.monotonic()
            with urllib.request.urlopen(request, timeout=60) as response:
                assert sum(int(row[1]) for row in json.load(response)["rows"]) == CONSOLE_ROWS
            return 1000 * (time.monotonic() - begin)

        first = latency_ms(0)
        paused, unpaused = ([latency_ms(pause_s) for _ in range(CONSOLE_QUERIES)] for pause_s in (CONSOLE_PAUSE_S, 0))
        startup_s = statistics.median(self.site.sql("SELECT 1").seconds for _ in range(5))
        self.notes.append(f"Console query of {CONSOLE_ROWS:,} rows, p50: {statistics.median(paused):.0f} ms "
                          f"({min(paused):.0f} to {max(paused):.0f}; target: {CONSOLE_TARGET_MS}). Without a pause: "
                          f"{statistics.median(unpaused):.0f} ms. The first query: {first:.0f} ms.")
        self.notes.append(f"Startup of `strom sql`: {startup_s:.2f} s.")

    def memory(self):
        for kind, title in KINDS.items():
            tables = [self.site.table(kind, rows) for rows in (self.rows // 10, self.rows)]
            queries = [statistics.median(self.site.sql(AGGREGATION.format(t=table)).mib for _ in range(3)) for table in tables]
            loads = [self.site.loads[table].mib for table in tables]
            self.notes.append(f"Peak RSS with a tenth of the rows and with all, {title}: "
                              "query {:.0f} and {:.0f} MiB; load {:.0f} and {:.0f} MiB".format(*queries, *loads))

    def load(self):
        """A slice loads or parses a tenth of the rows."""
        file, numbers = self.site.write_csv("slice.csv", range(self.rows // 10)), itertools.count()

        def load(site):
            table = f"loaded{next(numbers)}"
            site.create(table, "log")
            cost = site.run("append", table, file)
            site.run("table", "drop", table, "--purge")
            return {"s": cost.seconds, "cpu_s": cost.cpu}

        def parse():
            begin, cpu = time.monotonic(), time.process_time()
            pyarrow.csv.read_csv(file)
            return {"s": time.monotonic() - begin, "cpu_s": time.process_time() - cpu}

        theirs = partial(load, self.baseline) if self.baseline else parse
        self.compare("load", "csv", partial(load, self.site), theirs, warm_up_by="s")


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, help=f"rows of each table, except in TPC-H (default: {FULL['rows']})")
    parser.add_argument("--scale", type=float, help=f"scale factor of TPC-H (default: {FULL['scale']})")
    parser.add_argument("--formats", nargs="+", choices=FORMATS)
    parser.add_argument("--stores", nargs="+", choices=STORES, default=STORES)
    parser.add_argument("--only", nargs="+", choices=PARTS, metavar="PART", help="the parts to measure")
    parser.add_argument("--no-flink", action="store_true")
    parser.add_argument("--quick", action="store_true", help="only Paimon, smaller tables and fewer pairs")
    comparison.add_options(parser, baseline=comparison.executable_with_lake)
    if parser.parse_args().quick:
        parser.set_defaults(rounds=QUICK_PAIRS, **QUICK)
    else:
        parser.set_defaults(**FULL)
    options = parser.parse_args()
    if options.rows < 1000:
        parser.error(f"invalid --rows {options.rows}; expected at least 1000, so that every table has a tail")
    if options.scale < 0.001:
        parser.error(f"invalid --scale {options.scale}; expected at least 0.001")
    return options


def parts_of(options, lake_format, store):
    omitted = {"flink"} if options.no_flink or options.baseline else set()
    omitted |= {"flink", "console", "memory", "load"} if store == "minio" else set()
    omitted |= {"load"} if lake_format != options.formats[0] else set()
    return [part for part in PARTS if part in (options.only or PARTS) and part not in omitted]


def main():
    options = parse_options()
    bench = comparison.Run("query", options, {"rows": options.rows, "scale": options.scale})
    if options.only and bench.file.exists() and json.loads(bench.file.read_text())["facts"] == bench.results["facts"]:
        bench.resume()
    notes = []
    with tempfile.TemporaryDirectory(prefix="strom-bench.") as directory:
        tpch = cache(lambda: Tpch(directory, options.scale))
        for lake_format, store in itertools.product(options.formats, options.stores):
            if not (chosen := parts_of(options, lake_format, store)):
                continue
            with contextlib.ExitStack() as stack:
                sites = [binary and Site(stack, binary, lake_format, store) for binary in (BINARY, options.baseline)]
                parts = Parts(bench, *sites, f"{lake_format}_{store}", tpch)
                for part in chosen:
                    getattr(parts, part)()
                notes += [f"- {lake_format.capitalize()}. {note}" for note in parts.notes]
    details = f"with {options.rows:,} rows and TPC-H at scale {options.scale:g}"
    print(f"Measured {details}; {TAIL_PERCENT} % of the rows are in the log tail.")
    print("Query times exclude startup, and CPU times include it.", *notes, "", sep="\n")
    if bench.results["workloads"]:
        figures, targets = figures_and_targets()
        bench.report({page.QUERY: figures}, targets)
        bench.finish("./dev bench query", {page.QUERY: figures}, details)


if __name__ == "__main__":
    main()

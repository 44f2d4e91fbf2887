"""Measures SQL over lake and stream, and CSV loading. Prints Markdown tables. Run it with `./dev bench query`.

    scan      an aggregation and four selective queries, against DuckDB on the lake's Parquet files
    tpch      the 22 TPC-H queries, against the same
    requests  the requests and sequential round trips to S3 of a first and a repeated query
    flink     the aggregation's CPU time, against Flink's union read
    console   the latency of a small query through the HTTP API
    memory    peak memory at a tenth of the rows and at all of them
    load      CSV loading, against pyarrow's parser alone and with a writer of compressed batches

The first two run on a local lake, with DuckDB's Parquet reader and with Strom's own, which the console and Flight SQL use. They
also run on MinIO behind a delay, with a cold and a warm cache. With --only, the saved samples of an earlier run with the same
sizes are kept.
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
import pyarrow.ipc
from comparison import Workload
from paired import CONTROL, FEWEST_PAIRS, MIN_PAIRS, PEER, STROM
from query_site import TAIL_PERCENT, Site, tiered_rows

from flink_lake import FlinkLake
from lake import FORMATS
from server import BINARY
from tpch import Tpch

PARTS, STORES = ("scan", "tpch", "requests", "flink", "console", "memory", "load"), ("local", "minio")
KINDS = {"log": "log table", "keyed": "primary-key table"}
FULL = {"rows": 10_000_000, "scale": 1.0, "formats": FORMATS}
QUICK = {"rows": 2_000_000, "scale": 0.1, "formats": ["paimon"], "warm_up": 4, "rounds": FEWEST_PAIRS}
# How a lake is read: its store, and the words in a title.
ACCESSES = {
    "local": ("local", ""),
    "reader": ("local", " with the console's reader"),
    "cold": ("minio", " on S3 with a cold cache"),
    "warm": ("minio", " on S3 with a warm cache"),
}
SHORT_PARTS = ("scan", "tpch", "requests", "load")
SHORT_SUITES = {"local": ("aggregation", "selective", "tpch"), "reader": ("aggregation",), "cold": ("aggregation",),
               "warm": ("aggregation", "selective")}
AGGREGATION = "SELECT city, count(*), sum(amount), max(ratio) FROM {t} GROUP BY city"
SELECTIVE = [
    "SELECT count(*), max(note) FROM {t} WHERE city = 'city 7' AND amount = 7",
    "SELECT count(*), max(note) FROM {t} WHERE id BETWEEN {middle} AND {middle} + 89",
    "SELECT id, note FROM {t} ORDER BY ratio DESC, id LIMIT 10",
    "SELECT count(*), max(note) FROM {t} JOIN range({middle}, {middle} + 90) ON id = range",
]
SUITES = {"aggregation": "aggregation", "selective": "selective queries", "tpch": "TPC-H"}
# The factor of DuckDB's time within which a table should stay, on a local lake and with a warm cache.
TARGET_FACTORS = {"log": 1.3, "keyed": 2}
TARGET_ROUND_TRIPS, TARGET_REPEATED_REQUESTS = 20, 5
LOAD_FIGURES = [
    ("load_written_s", "CSV load against pyarrow's parse and compressed write, time", "s", False),
    ("load_written_cpu_s", "CSV load against pyarrow's parse and compressed write, the client's CPU time", "s", False),
    ("load_s", "CSV load against pyarrow's parse, time", "s", False),
    ("load_cpu_s", "CSV load against pyarrow's parse, the client's CPU time", "s", False),
]
# The defaults of `strom append` and of table.log.arrow.compression.*.
LOAD_BATCH_BYTES, LOAD_ZSTD_LEVEL = 512 << 10, 3
CONSOLE_ROWS, CONSOLE_QUERIES, CONSOLE_PAUSE_S, CONSOLE_TARGET_MS = 1000, 15, 0.5, 50


def figures_and_targets():
    figures, targets = [], {"load_written_cpu_s": 1 / 1.3}
    for lake_format, access, kind in itertools.product(FORMATS, ACCESSES, KINDS):
        name, title = f"{lake_format}_{access}_{kind}", f"{lake_format.capitalize()} {KINDS[kind]}{ACCESSES[access][1]}"
        for suite, label in SUITES.items():
            figures.append((f"{name}_{suite}_s", f"{title}, {label}", "s", False))
            if access in ("local", "warm"):
                targets[f"{name}_{suite}_s"] = 1 / TARGET_FACTORS[kind]
        figures.append((f"{name}_flink_cpu_s", f"{title}, CPU time against Flink's union read", "s", False))
        targets[f"{name}_flink_cpu_s"] = 10
    return figures + LOAD_FIGURES, targets


def timed(site, access, queries, database="fluss", setup=()):
    """Returns the seconds of each query and the output, from a new process. The warm-up slice fills a warm cache."""
    if access == "cold":
        site.clear_cache()
    return site.time_queries(queries, database, [*setup, *["SET direct_parquet_scan = false"] * (access == "reader")])


class Parts:
    """The parts for one format and store. Each method is one part. Those without a peer add lines to `notes`."""

    def __init__(self, bench, site, baseline, store, tpch):
        self.bench, self.site, self.baseline, self.store, self.tpch_data = bench, site, baseline, store, tpch
        self.rows, self.notes = bench.options.rows, []

    def compare(self, prefix, workload, ours, theirs, jvms=()):
        """Compares two functions that each run a slice. A query or load is a new process, so the control shares its server."""

        def run_slice(work):
            return {f"{prefix}_{figure}": value for figure, value in work().items()}

        sides = {PEER: theirs, STROM: ours, CONTROL: ours}
        self.bench.measure(Workload(f"{prefix}_{workload}", run_slice, warm_up=True), sides, jvms=jvms)

    def cases(self, *suites):
        """Yields each access of this store and kind of table, with those of the suites that it is to run."""
        for access, kind in itertools.product(ACCESSES, KINDS):
            chosen = [suite for suite in suites if not self.bench.options.short or suite in SHORT_SUITES[access]]
            if chosen and ACCESSES[access][0] == self.store:
                yield access, kind, chosen

    def scan(self):
        def run_slice(suites, site, access, source, rows):
            wanted = (AGGREGATION, *SELECTIVE) if "selective" in suites else (AGGREGATION,)
            queries = [query.format(t=source, middle=self.rows // 2) for query in wanted]
            # No query may find what an earlier one has put into a cold cache.
            runs = [timed(site, access, batch) for batch in ([[query] for query in queries] if access == "cold" else [queries])]
            aggregation, *selective = (each for seconds, _ in runs for each in seconds)
            assert sum(int(line.split(",")[1]) for line in runs[0][1] if line.startswith("city ")) == rows
            each = {f"selective_{number}_s": seconds for number, seconds in enumerate(selective, 1)}
            return {"aggregation_s": aggregation, **each} | ({"selective_s": sum(selective)} if selective else {})

        for access, kind, suites in self.cases("aggregation", "selective"):
            table = self.site.table(kind, self.rows)
            theirs = ((self.baseline, access, self.baseline.table(kind, self.rows), self.rows) if self.baseline
                      else (self.site, "local", self.site.bare_files(table), tiered_rows(kind, self.rows)))
            sides = partial(run_slice, suites, self.site, access, table, self.rows), partial(run_slice, suites, *theirs)
            self.compare(f"{self.site.format}_{access}_{kind}", "scan", *sides)

    def tpch(self):
        def run_slice(site, access, database, setup=()):
            seconds, _ = timed(site, access, self.tpch_data().queries, database, setup)
            return {"tpch_s": sum(seconds), **{f"tpch_{number}_s": each for number, each in enumerate(seconds, 1)}}

        for access, kind, _ in self.cases("tpch"):
            database = self.site.tpch_database(self.tpch_data(), kind)
            theirs = ((self.baseline, access, self.baseline.tpch_database(self.tpch_data(), kind)) if self.baseline
                      else (self.site, "local", "fluss", self.site.tpch_views(database)))
            sides = partial(run_slice, self.site, access, database), partial(run_slice, *theirs)
            self.compare(f"{self.site.format}_{access}_{kind}", "tpch", *sides)

    def requests(self):
        for kind, title in KINDS.items():
            query = AGGREGATION.format(t=self.site.table(kind, self.rows))
            self.site.clear_cache()
            cold, warm, twice = (self.site.count_requests(queries) for queries in ([query], [query], [query, query]))
            assert cold[0] > 0, "the query did not pass the relay"
            self.notes.append(
                f"Requests to S3 of the aggregation, {title}: {cold[0]} with a cold cache, of which {cold[1]} are in sequence "
                f"(target: {TARGET_ROUND_TRIPS}); {warm[0]} in a new process with a warm cache, {warm[1]} in sequence; "
                f"{twice[0] - warm[0]} when it is repeated (target: {TARGET_REPEATED_REQUESTS}).")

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
                self.compare(f"{self.site.format}_local_{kind}", "flink", *sides, jvms=[flink.process.pid])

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
            return {"s": cost.seconds, "cpu_s": cost.cpu, "written_s": cost.seconds, "written_cpu_s": cost.cpu}

        def parse_and_write():
            begin, cpu = time.monotonic(), time.process_time()
            table = pyarrow.csv.read_csv(file)
            parsed = {"s": time.monotonic() - begin, "cpu_s": time.process_time() - cpu}
            options = pyarrow.ipc.IpcWriteOptions(compression=pyarrow.Codec("zstd", LOAD_ZSTD_LEVEL))
            with pyarrow.ipc.new_stream(str(self.site.directory / "slice.arrows"), table.schema, options=options) as writer:
                writer.write_table(table, max_chunksize=max(table.num_rows * LOAD_BATCH_BYTES // table.nbytes, 1))
            return parsed | {"written_s": time.monotonic() - begin, "written_cpu_s": time.process_time() - cpu}

        theirs = partial(load, self.baseline) if self.baseline else parse_and_write
        self.compare("load", "csv", partial(load, self.site), theirs)


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, help=f"rows of each table, except in TPC-H (default: {FULL['rows']})")
    parser.add_argument("--scale", type=float, help=f"scale factor of TPC-H (default: {FULL['scale']})")
    parser.add_argument("--formats", nargs="+", choices=FORMATS)
    parser.add_argument("--stores", nargs="+", choices=STORES, default=STORES)
    parser.add_argument("--only", nargs="+", choices=PARTS, metavar="PART", help="the parts to measure")
    parser.add_argument("--no-flink", action="store_true")
    parser.add_argument("--quick", action="store_true", help="only Paimon, smaller tables and fewer pairs")
    parser.add_argument("--short", action="store_true", help="as --quick, and only the main rows of the performance page")
    parser.add_argument("--latency", type=float, default=30, metavar="MS",
                        help="delay of each request of a query to MinIO, in milliseconds (default: %(default)s)")
    comparison.add_options(parser, baseline=comparison.executable_with_lake)
    given = parser.parse_args()
    parser.set_defaults(**(QUICK if given.quick or given.short else FULL))
    options = parser.parse_args()
    if options.rows < 1000:
        parser.error(f"invalid --rows {options.rows}; expected at least 1000, so that every table has a tail")
    if options.scale < 0.001:
        parser.error(f"invalid --scale {options.scale}; expected at least 0.001")
    if options.latency < 0:
        parser.error(f"invalid --latency {options.latency:g}; expected at least 0")
    return options


def parts_of(options, lake_format, store):
    omitted = {"flink"} if options.no_flink or options.baseline else set()
    omitted |= {"flink", "console", "memory", "load"} if store == "minio" else {"requests"}
    omitted |= {"load"} if lake_format != options.formats[0] else set()
    return [part for part in PARTS if part in (options.only or (SHORT_PARTS if options.short else PARTS)) and part not in omitted]


def main():
    options = parse_options()
    facts = {"rows": options.rows, "scale": options.scale, "latency_ms": options.latency}
    bench = comparison.Run("query", options, facts, FEWEST_PAIRS if options.short else MIN_PAIRS)
    if options.only and bench.file.exists() and json.loads(bench.file.read_text())["facts"] == bench.results["facts"]:
        bench.resume()
    notes = []
    with tempfile.TemporaryDirectory(prefix="strom-bench.") as directory:
        tpch = cache(lambda: Tpch(directory, options.scale))
        for lake_format, store in itertools.product(options.formats, options.stores):
            if not (chosen := parts_of(options, lake_format, store)):
                continue
            with contextlib.ExitStack() as stack:
                sites = [binary and Site(stack, binary, lake_format, store, options.latency / 1000)
                         for binary in (BINARY, options.baseline)]
                parts = Parts(bench, *sites, store, tpch)
                for part in chosen:
                    getattr(parts, part)()
                notes += [f"- {lake_format.capitalize()}. {note}" for note in parts.notes]
    details = f"with {options.rows:,} rows, TPC-H at scale {options.scale:g} and {options.latency:g} ms per request to S3"
    print(f"Measured {details}; {TAIL_PERCENT} % of the rows are in the log tail.")
    print("Query times exclude startup, and CPU times include it.", *notes, "", sep="\n")
    if bench.results["workloads"]:
        figures, targets = figures_and_targets()
        bench.report({page.QUERY: figures}, targets)
        bench.finish("./dev bench query", {page.QUERY: figures}, details)


if __name__ == "__main__":
    main()

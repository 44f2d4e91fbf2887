#!/usr/bin/env python3
"""Measures how loading, tiering and queries scale with a table of random keys, and runs TPC-H. Prints Markdown.

Figures are CPU time of the server and its children; that of the load includes the client. Queries go through the PostgreSQL
port, in turn with DuckDB on a Parquet file of the same rows. Exits with 1 only if an answer differs from DuckDB's.
"""

import argparse
import contextlib
import itertools
import pathlib
import random
import statistics
import sys
import tempfile
import time

import search_path  # noqa: F401

import host
import page
import psycopg
import size_report
from serving_sites import DATABASE
from size_report import Report, Timing, query_target
from size_rows import CUSTOMERS, ORDERS, QUERIES, DuckDb, Rows, difference, key_of
from size_site import Cost, SizeSite, repeating

from lake import FORMATS
from tpch import KEYS, Tpch

ORDERED_INDEX = "CREATE INDEX ordered_{column} ON {table} USING ordered ({column})"
WORKLOADS, STORES = ["load", "copy", "round", *QUERIES, "tpch"], ["local", "distant"]
PASSES = {"updates": "1,000 untiered updates", "percent": "tail of 1 %", "writer": "1,000 updates per second"}
SIZES = {"rows": [4_000_000, 40_000_000], "scale": 3, "repeats": 5, "stores": STORES}
SHORT_SIZES = {"rows": [400_000, 4_000_000], "scale": 0.3, "repeats": 3, "stores": ["local"]}
UPDATES, WRITES_PER_S, ROUND_INTERVAL_S = 1000, 5, 5
# The server's work after its response belongs to the query.
AFTER_RESPONSE_S = 0.02


class Run:
    """The workloads on one data set. `costs` gets those that are compared between sizes."""

    def __init__(self, stack, directory, lake_format, store, options, report):
        self.format, self.options, self.report, self.costs = lake_format, options, report, {}
        self.site = SizeSite(stack, directory, lake_format, store)
        self.duckdb = DuckDb(stack, directory)

    def compare(self, title, query, target=None, has_ties=False):
        """Reports a query, and returns its Timing unless it has failed. Every answer is checked."""

        def ours():
            with psycopg.connect(self.site.address, autocommit=True) as connection:
                before, begin = self.site.cpu_s(), time.monotonic()
                answers.append(connection.execute(query).fetchall())
                elapsed.append(time.monotonic() - begin)
                time.sleep(AFTER_RESPONSE_S)
                strom.append(self.site.cpu_s() - before)

        def theirs():
            before = self.duckdb.cpu_s()
            self.duckdb.rows_of(query)
            duckdb.append(self.duckdb.cpu_s() - before)

        expected, answers, strom, elapsed, duckdb, failure = self.duckdb.rows_of(query), [], [], [], [], None
        self.site.end_workers()
        try:
            ours()
            for number in range(self.options.repeats):
                for side in (ours, theirs) if number % 2 else (theirs, ours):
                    side()
        except psycopg.Error as error:
            failure = error
        if wrong := next(filter(None, (difference(answer, expected, has_ties) for answer in answers)), None):
            return self.report.wrong(title, wrong)
        if failure:
            return self.report.failed(title, failure)
        timing = Timing(*(1000 * statistics.median(seconds) for seconds in (strom[1:], strom[:1], elapsed[1:], duckdb)))
        self.report.query(title, timing, target)
        return timing

    def orders(self, count):
        rows = Rows(self.duckdb, self.site.directory, count)
        customers = rows.write_customers()
        if self.site.state:
            self.site.upsert("orders", rows.write_updates(*self.site.state["updates"]))  # The last run may have ended in them.
        else:
            self.load(rows, customers)
        if "round" in self.options.only:
            self.rounds(rows)
        if names := [name for name in QUERIES if name in self.options.only]:
            for name in self.options.passes:
                self.query_pass(rows, name, names)

    def load(self, rows, customers):
        site, file = self.site, rows.write_orders(0)
        site.create("customers", CUSTOMERS, "id")
        site.upsert("customers", customers)
        site.tier_and_compact("customers")
        site.create("orders", ORDERS, "id")
        site.write(f"CREATE INDEX by_customer ON {DATABASE}.orders (customer)")
        for column in ("created", "id") if self.options.ordered_indexes else ():
            site.write(ORDERED_INDEX.format(table=f"{DATABASE}.orders", column=column))
        load = site.cost_of(lambda: site.upsert("orders", file), with_clients=True)
        if "load" in self.options.only:
            self.report.per_row("Load from Parquet, with the client", load.cpu_s, rows.count, size_report.LOAD_US)
        copy = site.cost_of(lambda: site.tier_and_compact("orders"))
        if "copy" in self.options.only:
            self.costs["copy"] = copy
            self.report.per_row("First copy, with compaction", copy.cpu_s, rows.count, size_report.COPY_US, copy.bytes_read)
        site.save(updates=[0, 0])

    def update(self, rows, count):
        first = self.site.state["updates"][1]
        self.site.save(updates=[first, first + count])
        self.site.upsert("orders", rows.write_updates(first, first + count))

    def rounds(self, rows):
        costs = []
        for _ in range(1 + self.options.repeats):  # The first round is not warm.
            self.update(rows, UPDATES)
            costs.append(self.site.cost_of(lambda: self.site.tier("orders")))
        cost = self.costs["round"] = Cost(*map(statistics.median, zip(*costs[1:], strict=True)))
        self.report.add(f"A round of {UPDATES:,} updates", f"{page.number(1000 * cost.cpu_s)} ms", cost.bytes_read)

    def query_pass(self, rows, name, queries):
        """The writer's pass has no targets, because the cost of its writes and rounds counts in each query."""
        site, has_writer = self.site, name == "writer"
        snapshot = site.tier("orders")
        self.update(rows, max(rows.count // 100, 1) if name == "percent" else UPDATES)
        rows.write_orders(site.state["updates"][1])
        site.settle()
        with self.writer(rows) if has_writer else contextlib.nullcontext():
            for query in queries:
                target = None if has_writer else query_target(query, self.format, self.options.ordered_indexes)
                self.compare(f"{QUERIES[query][0]}; {PASSES[name]}", rows.query(query, site.state["updates"][1]), target)
        assert has_writer or site.lake_status("orders")["snapshot"] == snapshot, "the tail was tiered during the queries"

    @contextlib.contextmanager
    def writer(self, rows):
        """Updates and tiers in the background. Only `note` changes, so every expected answer stays the same."""
        generator, written = random.Random(self.site.state["updates"][1]), []

        def write():
            chosen = [generator.randrange(rows.count) for _ in range(UPDATES // WRITES_PER_S)]
            lines = "".join(f"{key_of(row)},note {generator.randrange(1_000_000)}\n" for row in chosen)
            self.site.upsert("orders", "--columns", "id,note", "--format", "csv", "--no-header", stdin=lines)
            written.append(len(chosen))

        with repeating((write, 1 / WRITES_PER_S), (lambda: self.site.sync("orders"), ROUND_INTERVAL_S)):
            cpu_s = self.site.cpu_s_of(lambda: time.sleep(ROUND_INTERVAL_S))
            title = f"No query; {sum(written) / ROUND_INTERVAL_S:,.0f} updates per second, a round every {ROUND_INTERVAL_S} s"
            self.report.add(title, f"{page.number(1000 * cpu_s / ROUND_INTERVAL_S)} ms per s")
            yield

    def tpch(self, scale):
        """Tpch.load() has the timeouts of a test, which scale 3 exceeds."""
        site, directory = self.site, self.site.directory
        if not site.state:
            tpch = Tpch(directory, scale)
            for table, key in KEYS.items():
                columns = ", ".join(f"{column} {kind}" for column, kind in tpch.columns[table].items())
                site.create(table, f"{columns}, PRIMARY KEY ({', '.join(key)})", key[0])
                site.upsert(table, tpch.file(table, "keyed"))
                site.tier_and_compact(table)
            site.save(queries=tpch.queries)
        for table in KEYS:
            site.tier(table)
            site.upsert(table, directory / f"{table}.tail.parquet")
            site.strom("delete", f"{DATABASE}.{table}", "--file", directory / f"{table}.deleted.parquet")
            self.duckdb.view(table, directory / f"{table}.parquet")
        site.settle()
        timings = [self.compare(f"Q{number}", query, has_ties=True) for number, query in enumerate(site.state["queries"], 1)]
        if None in timings:
            self.report.failed("All queries", f"{timings.count(None)} of {len(timings)} have no result")
        else:
            self.report.query("All queries", Timing(*map(sum, zip(*timings, strict=True))), query_target("tpch", None, False))


def measure(workload, size, lake_format, store, options, report):
    """Runs a method of Run on a data set that exists only meanwhile, unless it is kept. Returns the run's costs."""
    name = f"{workload.__name__}-{size}-{lake_format}-{store}{'-ordered' * options.ordered_indexes}"
    costs = {}
    with contextlib.ExitStack() as stack:
        parent = options.keep or stack.enter_context(tempfile.TemporaryDirectory(prefix="strom-bench."))
        try:
            run = Run(stack, pathlib.Path(parent).resolve() / name, lake_format, store, options, report)
            costs = run.costs
            workload(run, size)
        except (AssertionError, OSError) as error:  # For example, the kernel has killed the server for lack of memory.
            report.failed("The remaining workloads", error)
    return costs


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--short", action="store_true", help="a tenth of the sizes on the local store, for about ten minutes")
    parser.add_argument("--only", nargs="+", choices=WORKLOADS, default=WORKLOADS, help="workloads to measure")
    parser.add_argument("--rows", nargs="+", type=int, help="one or two sizes of the table, in rows")
    parser.add_argument("--scale", type=float, help="scale factor of TPC-H")
    parser.add_argument("--formats", nargs="+", choices=FORMATS, default=sorted(FORMATS), help="lake formats")
    parser.add_argument("--stores", nargs="+", choices=STORES, help="stores of the lake; distant is MinIO, 30 ms away")
    parser.add_argument("--passes", nargs="+", choices=PASSES, default=list(PASSES),
                        help="tails that the queries meet: 1,000 updates, 1 %% of the rows, or those of a background writer")
    parser.add_argument("--repeats", type=int, help="number of measured warm rounds, and of repetitions of each query")
    parser.add_argument("--ordered-indexes", action="store_true", help="create ordered indexes for the newest rows and pages")
    parser.add_argument("--keep", metavar="DIR", help="keep the data set below DIR, or reuse it without a load and first copy")
    parser.set_defaults(**SHORT_SIZES if parser.parse_args().short else SIZES)
    options = parser.parse_args()
    options.rows = sorted(set(options.rows)) if set(options.only) != {"tpch"} else []
    if len(options.rows) > 2 or min(options.rows, default=UPDATES) < UPDATES:
        parser.error(f"invalid --rows {options.rows}; expected one or two sizes of at least {UPDATES}")
    if options.repeats < 1 or options.scale < 0.001:
        parser.error(f"invalid --repeats {options.repeats} or --scale {options.scale:g}; expected at least 1 and 0.001")
    if options.keep and max(map(len, (options.rows, options.formats, options.stores))) > 1:
        parser.error("--keep holds one data set; give one value each for --rows, --formats and --stores")
    return options


def main():
    options, report = parse_options(), Report()
    print(f"{host.machine()}\n\nFigures are CPU time, except Elapsed, and medians of {options.repeats}. A query's first run has")
    print("a new query worker, but keeps the disk cache. The targets are meant for 40 million rows and TPC-H at scale 3.")
    for lake_format, store in itertools.product(options.formats, options.stores):
        title, by_size = f"{lake_format.capitalize()}, {store} store", {}
        for rows in options.rows:
            report.begin(f"{title}: {rows:,} rows")
            by_size[rows] = measure(Run.orders, rows, lake_format, store, options, report)
        if len(by_size) == 2:
            size_report.print_scaling(title, lake_format, by_size)
        if "tpch" in options.only:
            report.begin(f"{title}: TPC-H at scale {options.scale:g}, with primary keys and a tail of 1 %")
            measure(Run.tpch, float(options.scale), lake_format, store, options, report)
    return int(report.has_wrong_answer)


if __name__ == "__main__":
    sys.exit(main())

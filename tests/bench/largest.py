#!/usr/bin/env python3
"""Loads, tiers, updates, queries, kills and backs up one large table of narrow rows with random keys. Prints Markdown.

Every answer is compared with DuckDB's. To limit the server's memory, pass a cgroup that has a limit.
"""

import argparse
import contextlib
import pathlib
import subprocess
import sys
import tempfile
import time

import search_path  # noqa: F401

import host
import page
import psycopg
from size_rows import FIRST_ARRIVAL, DuckDb, difference, write_parquet
from size_site import SizeSite

from harness import poll
from restoring import ON_DEMAND

FILE_ROWS = 10_000_000
COLUMNS = "id BIGINT PRIMARY KEY, created TIMESTAMP, amount INT"
QUERIES = {
    "`count(*)`": "SELECT count(*) FROM orders",
    "GROUP BY with a sum": "SELECT amount % 8 AS g, count(*), sum(amount) FROM orders GROUP BY g ORDER BY g",
    "One hour's rows": "SELECT count(*), sum(amount) FROM orders"
                       " WHERE created >= '2026-01-01 01:00' AND created < '2026-01-01 02:00'",
    "The newest 20 rows": "SELECT id, amount FROM orders ORDER BY created DESC LIMIT 20",
}


def rows_sql(numbers, version):
    """Row i is the same in every version, except for its amount."""
    return f"""SELECT (hash(i)::HUGEINT - (1::HUGEINT << 63))::BIGINT AS id,
                      TIMESTAMP '{FIRST_ARRIVAL}' + to_seconds(i) AS created,
                      (i * 7919 % 1000 + {version})::INT AS amount FROM {numbers} AS numbers(i)"""


@contextlib.contextmanager
def inside(cgroup):
    """Processes that start meanwhile stay in the cgroup. This one returns to its parent."""
    if cgroup:
        (cgroup / "cgroup.procs").write_text("0")
    try:
        yield
    finally:
        if cgroup:
            (cgroup.parent / "cgroup.procs").write_text("0")


class Run:
    def __init__(self, stack, directory, options):
        self.rows, self.cgroup, self.directory = options.rows, options.cgroup, directory
        backups = ON_DEMAND | {"strom.backup.dir": str(directory / "backup"), "remote.data.dir": str(directory / "remote")}
        with inside(self.cgroup):
            self.site = SizeSite(stack, directory, "iceberg", "local", backups)
        self.duckdb, self.versions = DuckDb(stack, directory), []

    def step(self, title, work):
        elapsed = []

        def timed():
            begin = time.monotonic()
            work()
            elapsed.append(time.monotonic() - begin)

        cpu_s = self.site.cpu_s_of(timed)
        peak = host.take_peak_mib(self.site.pid)
        print(page.line([title, f"{page.number(elapsed[0])} s", f"{page.number(cpu_s)} s", f"{peak:,.0f} MiB"]), flush=True)

    def load(self):
        for first in range(0, self.rows, FILE_ROWS):
            self.site.upsert("orders", self.file(f"range({first}, {min(first + FILE_ROWS, self.rows)})", 0))
        self.site.settle()

    def file(self, numbers, version):
        return write_parquet(self.duckdb, self.directory / "rows.parquet", rows_sql(numbers, version))

    def update(self, every):
        """Gives a new version to one in so many rows."""
        version = len(self.versions) + 1
        self.versions.insert(0, f"WHEN i % {every} = {version} THEN {version}")
        self.site.upsert("orders", self.file(f"range({version}, {self.rows}, {every})", version))

    def ask(self, query):
        with psycopg.connect(self.site.address, autocommit=True) as connection:
            return connection.execute(query).fetchall()

    def query(self, title, query):
        version = f"CASE {' '.join(self.versions)} ELSE 0 END"
        self.duckdb.rows_of(f"CREATE OR REPLACE VIEW orders AS {rows_sql(f'range({self.rows})', version)}")
        answers = [self.ask(query)]
        self.step(title, lambda: answers.append(self.ask(query)))
        expected = self.duckdb.rows_of(query)
        for answer in answers:
            assert not (wrong := difference(answer, expected, False)), f"{title}: {wrong}"

    def restart(self):
        self.site.server.kill()
        begin = time.monotonic()
        with inside(self.cgroup):
            self.site.pid = self.site.server.start().process.pid

        def answers():
            with contextlib.suppress(psycopg.Error):
                return self.ask("SELECT count(*) FROM orders") == [(self.rows,)]

        poll(answers, "the table is not served", 600)
        print(page.line(["From a kill to the first answer", f"{page.number(time.monotonic() - begin)} s", "", ""]), flush=True)

    def run(self):
        site, percent = self.site, 100
        site.create("orders", COLUMNS, "id")
        self.step("Load, with writing the files", self.load)
        self.step("First copy into Iceberg, with compaction", lambda: site.tier_and_compact("orders"))
        for title in ("The first round", "The next round"):
            self.update(max(self.rows // 1000, percent))
            self.step(f"{title} of 1,000 updates", lambda: site.tier("orders"))
        self.step("Updating 1 % of the rows", lambda: self.update(percent))
        for title, query in QUERIES.items():
            self.query(f"{title}, with that tail", query)
        self.restart()
        self.step("Tiering that tail", lambda: site.tier("orders"))
        self.step("A backup", lambda: site.strom("backup", "now", "--timeout", "1h"))
        for title, query in QUERIES.items():
            self.query(title, query)
        print("\n| Directory | Bytes per row |\n|---|---:|")
        for name, pattern in DIRECTORIES.items():
            used = subprocess.check_output(["du", "-sbc", *self.directory.glob(pattern), "/dev/null"], text=True).split()[-2]
            print(page.line([name, page.number(int(used) / self.rows)]))


DIRECTORIES = {"Local log": "data/*/orders-*/log-*", "KV stores": "data/*/orders-*/kv-*", "Remote log": "remote/log",
               "KV snapshots": "remote/kv", "Lake": "warehouse", "Key index": "cache"}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=200_000_000, help="number of rows")
    parser.add_argument("--cgroup", type=pathlib.Path, help="directory of a cgroup for the server, directly below this process's")
    options = parser.parse_args()
    print(f"{host.machine()}\n\n{options.rows:,} rows. CPU time is that of the server and its children.\n")
    print("| Step | Elapsed | CPU time | The server's peak memory |\n|---|---:|---:|---:|", flush=True)
    with tempfile.TemporaryDirectory(prefix="strom-bench.") as directory, contextlib.ExitStack() as stack:
        Run(stack, pathlib.Path(directory) / "largest", options).run()
    return 0


if __name__ == "__main__":
    sys.exit(main())

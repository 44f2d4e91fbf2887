#!/usr/bin/env python3
"""Measures the PostgreSQL port and the HTTP API against PostgreSQL with the same rows, in paired rounds. Prints Markdown.

pgbench is the client of both. CPU time is that of a server's processes alone, without the cost of connecting. The control is a
second Strom. Exits with 1 if a target is missed.
"""

import argparse
import contextlib
import pathlib
import statistics
import sys
import tempfile

import search_path  # noqa: F401

import host
import page
import paired
from serving_sites import GENERAL_QUERY, KEY_QUERY, PostgresSite, SecuredSite, StromSite

CONNECTIONS = 16
MAX_GENERAL_MS, MAX_IDLE_MB = 10, 50
WORKLOADS = ["prepared", "latency", "http", "general", "users", "copy", "idle", "index"]
SIZES = {"rows": 1_000_000, "queries": 100_000, "upserts": 1_000_000, "pairs": paired.DEFAULT_PAIRS, "idle": 1000}
SHORT_SIZES = {"rows": 100_000, "queries": 16_000, "upserts": 100_000, "pairs": paired.FEWEST_PAIRS, "idle": 1000}


def prepared_cpu_us(site, queries):
    """A run of one query per connection gives the cost of connecting and preparing."""
    each = max(queries // CONNECTIONS, 1)
    base = site.cpu_s_of(lambda: site.pgbench(KEY_QUERY, CONNECTIONS, 1))
    whole = site.cpu_s_of(lambda: site.pgbench(KEY_QUERY, CONNECTIONS, each + 1))
    return 1e6 * (whole - base) / (each * CONNECTIONS)


def http_cpu_us(site, queries):
    """PostgreSQL has no HTTP API, so its prepared query is the yardstick."""
    if isinstance(site, PostgresSite):
        return prepared_cpu_us(site, queries)
    each = max(queries // CONNECTIONS // 4, 1)
    return 1e6 * site.cpu_s_of(lambda: site.http_lookups(CONNECTIONS, each)) / (each * CONNECTIONS)


class Report:
    def __init__(self, pairs):
        self.pairs, self.missed = pairs, False
        print("| Measurement | Strom | Yardstick | Ratio | Strom / control | Target | Result |")
        print("|---|---:|---:|---:|---:|---|---|")

    def add(self, cells, verdict):
        self.missed |= verdict == "missed"
        print(page.line([*cells, verdict]), flush=True)

    def compare(self, title, unit, measure, ratio=None, limit=None):
        """Runs measure(side) in rounds. The target is a ratio to the peer's figure, or a limit in the unit."""
        samples = paired.take_rounds(lambda side: {"cost": measure(side)}, self.pairs)
        found = paired.compare(samples, "cost", more_is_better=True)  # This makes the ratio Strom / peer.
        figures = [f"{page.number(figure)} {unit}" for figure in (found.strom, found.peer)]
        if limit is None:
            # An estimate counts a higher ratio as better.
            verdict = paired.compare(samples, "cost", more_is_better=False).estimate.verdict(1 / ratio)
        else:
            verdict = "met" if found.strom <= limit else "missed"
        target = f"at most {ratio} ×" if limit is None else f"at most {limit} {unit}"
        self.add([title, *figures, page.ratio_text(found.estimate), page.ratio_text(found.control), target], verdict)


def measure(sites, secured_sites, size, only):
    strom = sites[paired.STROM]
    report = Report(size.pairs)
    if "idle" in only:  # It comes first, because freed memory of other sessions would hide its cost.
        used = max(sites[side].idle_mb(size.idle) for side in (paired.STROM, paired.CONTROL))
        cells = [f"Memory of {size.idle:,} idle connections", f"{used:.1f} MB", "", "", "", f"under {MAX_IDLE_MB} MB"]
        report.add(cells, "met" if used < MAX_IDLE_MB else "missed")
    for site in sites.values():
        site.pgbench(KEY_QUERY, CONNECTIONS, max(size.queries // CONNECTIONS, 1))  # This fills the caches.
    if "prepared" in only:
        title = f"CPU time per prepared query by key, {CONNECTIONS} connections, against PostgreSQL"
        report.compare(title, "µs", lambda side: prepared_cpu_us(sites[side], size.queries), ratio=1)
    if "latency" in only:
        title, count = "p50 of a prepared query by key, 1 connection, against PostgreSQL", max(size.queries // 8, 1)
        report.compare(title, "µs", lambda side: statistics.median(sites[side].latencies_us(KEY_QUERY, count)), ratio=2)
    if "http" in only:
        title = f"CPU time per HTTP lookup, {CONNECTIONS} connections, against PostgreSQL's prepared query"
        report.compare(title, "µs", lambda side: http_cpu_us(sites[side], size.queries), ratio=3)
    if "general" in only:

        def general_ms(side):
            return statistics.median(sites[side].latencies_us(GENERAL_QUERY, max(size.queries // 1000, 3), "simple")) / 1000

        report.compare("p50 of a GROUP BY over 1,000 rows, against PostgreSQL", "ms", general_ms, limit=MAX_GENERAL_MS)
    if "users" in only:

        def in_turn_ms(side):
            return statistics.median(secured_sites[side].latencies_in_turn_ms(max(size.queries // 10_000, 1)))

        report.compare("The same with ten users in turn", "ms", in_turn_ms, limit=MAX_GENERAL_MS)
    if "copy" in only:
        for side in (paired.STROM, paired.CONTROL):
            sites[side].fill_lake()
        assert len({site.copy("tiered") for site in sites.values()}) == 1

        def copy_ms(side):
            return 1000 * sites[side].cpu_s_of(lambda: sites[side].copy("tiered"))

        report.compare("CPU time of a binary COPY of a lake table, against PostgreSQL", "ms", copy_ms, ratio=1)
    if "index" in only:
        title = "CPU time per upsert with one index, against Strom without it"
        report.compare(title, "µs", lambda side: strom.upsert_cpu_us(size.upserts, indexed=side != paired.PEER), ratio=1.5)
    return report.missed


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--short", action="store_true", help="smaller sizes, for a run of under three minutes")
    parser.add_argument("--only", nargs="+", choices=WORKLOADS, default=WORKLOADS, help="workloads to measure")
    parser.add_argument("--rows", type=int, help="rows of the table")
    parser.add_argument("--buckets", type=int, default=4, help="buckets of Strom's tables")
    parser.add_argument("--queries", type=int, help="prepared queries per slice")
    parser.add_argument("--upserts", type=int, help="upserts per slice")
    parser.add_argument("--idle", type=int, help="number of idle connections")
    parser.add_argument("--pairs", type=int, help="number of rounds")
    parser.set_defaults(**SHORT_SIZES if parser.parse_args().short else SIZES)
    size = parser.parse_args()
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="strom-bench.")))
        peer = PostgresSite(stack, directory / paired.PEER, size.rows)
        sites, secured_sites = {paired.PEER: peer}, {paired.PEER: peer}
        for side in (paired.STROM, paired.CONTROL):
            sites[side] = StromSite(stack, directory / side, size.rows, size.buckets, peer.programs)
            if "users" in size.only:
                secured_sites[side] = SecuredSite(stack, directory / side / "secured", peer.programs)
            for query in (f"SELECT * FROM orders WHERE id = {size.rows // 2}", GENERAL_QUERY):
                assert sites[side].rows_of(query) == peer.rows_of(query) != [], query
        print(f"{host.machine()}; PostgreSQL {peer.rows_of('SHOW server_version')[0][0]}; {size.rows:,} rows\n")
        return int(measure(sites, secured_sites, size, size.only))


if __name__ == "__main__":
    sys.exit(main())

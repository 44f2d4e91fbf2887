"""Counts the requests of a cluster with backups to its object store, idle and with a trickle of writes. Prints Markdown."""

import argparse
import functools
import pathlib
import tempfile
import time

import search_path  # noqa: F401

from cli import strom
from diskless_site import Site
from store_cost import FILE_KINDS, TABLE_KINDS, CountedCluster, Rates, monthly_dollars

OPERATIONS = ("GET", "LIST", "PUT", "DELETE")
WRITE_EVERY_S = 150
# After this many backups, each further one makes the replicas verify and delete a local segment.
FIRST_BACKUPS = 3


def spend(cluster: CountedCluster, state: str, minutes: int) -> None:
    began = time.monotonic()
    for elapsed_s in range(WRITE_EVERY_S, minutes * 60 + 1, WRITE_EVERY_S):
        if state == "trickle":
            cluster.trickle()
        time.sleep(max(began + elapsed_s / cluster.speed - time.monotonic(), 0))


def report(state: str, rates: Rates) -> None:
    print(f"\n| {state}, per minute | {' | '.join(OPERATIONS)} | Per month |\n|---|{'--:|' * (len(OPERATIONS) + 1)}")
    for kind in [*FILE_KINDS, "total"]:
        if part := {key: rate for key, rate in rates.items() if kind in (key[1], "total")}:
            cells = [f"{sum(rate for key, rate in part.items() if key[0] == operation):.1f}" for operation in OPERATIONS]
            print(f"| {kind} | {' | '.join(cells)} | ${monthly_dollars(part):.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--tables", nargs="+", choices=TABLE_KINDS, default=["iceberg"], help="kinds of tables")
    parser.add_argument("--buckets", type=int, default=1000, help="buckets of each kind, in tables of 10")
    parser.add_argument("--only", nargs="+", choices=["idle", "trickle"], default=["idle", "trickle"], help="states to measure")
    parser.add_argument("--minutes", type=int, default=10, help="duration of each measurement; a multiple of 5")
    parser.add_argument("--settle", type=int, default=15, help="minutes before each measurement; KV snapshots need the default")
    parser.add_argument("--speed", type=float, default=1, help="divides all intervals; above 1, fixed timers are undercounted")
    arguments = parser.parse_args()
    if {"iceberg", "paimon"} <= set(arguments.tables):
        parser.error("a cluster has one lake format; choose iceberg or paimon")
    with (
        tempfile.TemporaryDirectory() as directory,
        Site() as site,
        CountedCluster(site.start(pathlib.Path(directory)), arguments.speed, "paimon" in arguments.tables) as cluster,
    ):
        cluster.start()
        for kind in arguments.tables:
            cluster.create(kind, arguments.buckets)
        for _ in range(FIRST_BACKUPS):
            cluster.trickle()
            strom(cluster, "backup", "now")
        for state in arguments.only:
            spend(cluster, state, arguments.settle)
            report(state.capitalize(), cluster.rates_during(functools.partial(spend, cluster, state, arguments.minutes)))
        cluster.check_rows()


if __name__ == "__main__":
    main()

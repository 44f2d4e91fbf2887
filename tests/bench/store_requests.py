"""Counts the requests of a cluster with backups to its object store, idle and with a trickle of writes. Prints Markdown."""

import argparse
import pathlib
import tempfile

import search_path  # noqa: F401

from cli import strom
from diskless_site import Site
from store_cost import FILE_KINDS, TABLE_KINDS, CountedCluster, Counts, monthly_dollars

OPERATIONS = ("GET", "LIST", "PUT", "DELETE")
WRITE_EVERY_S = 150
# The first KV snapshots, lake commits and deletions are over by then, and written buckets delete local segments.
SETTLING_MINUTES = 10


def report(state: str, counts: Counts, minutes: float) -> None:
    print(f"\n| {state}, per minute | {' | '.join(OPERATIONS)} | Per month |\n|---|{'--:|' * (len(OPERATIONS) + 1)}")
    for kind in [*FILE_KINDS, "total"]:
        if part := Counts({key: number for key, number in counts.items() if kind in (key[1], "total")}):
            rates = [sum(number for key, number in part.items() if key[0] == operation) / minutes for operation in OPERATIONS]
            print(f"| {kind} | {' | '.join(f'{rate:.1f}' for rate in rates)} | ${monthly_dollars(part, minutes):.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--tables", nargs="+", choices=TABLE_KINDS, default=["iceberg"], help="kinds of tables")
    parser.add_argument("--buckets", type=int, default=1000, help="buckets of each kind, in tables of 10")
    parser.add_argument("--only", nargs="+", choices=["idle", "trickle"], default=["idle", "trickle"], help="states to measure")
    parser.add_argument("--minutes", type=int, default=10, help="duration of each measurement; a multiple of 5")
    parser.add_argument("--speed", type=float, default=1, help="divides all intervals; above 1, fixed timers are undercounted")
    arguments = parser.parse_args()
    with (
        tempfile.TemporaryDirectory() as directory,
        Site() as site,
        CountedCluster(site.start(pathlib.Path(directory)), arguments.speed) as cluster,
    ):
        cluster.start()
        for kind in arguments.tables:
            cluster.create(kind, arguments.buckets)
        cluster.trickle()
        strom(cluster, "backup", "now")
        for state in arguments.only:
            write_every_s = WRITE_EVERY_S if state == "trickle" else None
            cluster.measure(SETTLING_MINUTES, write_every_s)
            report(state.capitalize(), cluster.measure(arguments.minutes, write_every_s), arguments.minutes)
        cluster.check_rows()


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Measures the CPU time of uncontended SQL statements against another build of Strom, in paired rounds. Prints Markdown.

CPU time is that of the client and the server together. Each side has its own server, and the control is a second one of this
build. Exits with 1 if an interval is above the target.
"""

import argparse
import contextlib
import json
import os
import pathlib
import sys
import tempfile

import search_path  # noqa: F401

import page
import paired

import cli
from server import BINARY, Server

TARGET = 1.3
# Each statement changes every row. A NOT NULL column rules out partial updates, so the other columns are copied.
STATEMENTS = {
    "increment": ("INT", "UPDATE t SET n = n + 1"),
    "constant": ("INT", "UPDATE t SET n = 5"),
    "condition": ("INT", "UPDATE t SET n = n + 1 WHERE state <> 'closed' AND owner <> ''"),
    "whole_rows": ("INT NOT NULL", "UPDATE t SET n = n + 1"),
    "delete": ("INT", "DELETE FROM t WHERE state <> 'closed'"),
}


def cpu_s(server: Server) -> float:
    """Returns the CPU time of the server, and of its and this script's finished children."""
    ticks = pathlib.Path(f"/proc/{server.process.pid}/stat").read_text().rpartition(")")[2].split()[11:15]
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK") + os.times().children_user + os.times().children_system


def execute(server: Server, script: str) -> str:
    return cli.strom(server, "sql", "--write", "--output", "json", script, binary=server.binary)


def run_slice(server: Server, name: str, rows: int) -> dict[str, float]:
    kind, statement = STATEMENTS[name]
    execute(server, f"""CREATE TABLE t (id INT PRIMARY KEY, state STRING, owner STRING, n {kind})
                        DISTRIBUTED BY (id) INTO 4 BUCKETS;
                        INSERT INTO t SELECT range, 'open', md5(range::VARCHAR), 0 FROM range({rows})""")
    before = cpu_s(server)
    count = json.loads(execute(server, statement))["Count"]
    used = cpu_s(server) - before
    assert count == rows, count
    execute(server, "DROP TABLE t")
    return {"cpu_s": used}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--baseline", required=True, metavar="BINARY", help="the other build's strom, beside its strom-lake")
    parser.add_argument("--rows", type=int, default=1_000_000, help="rows per statement")
    parser.add_argument("--pairs", type=int, default=paired.DEFAULT_PAIRS, help="number of rounds")
    parser.add_argument("--only", nargs="+", choices=STATEMENTS, default=list(STATEMENTS), help="statements to measure")
    arguments = parser.parse_args()
    missed = False
    with contextlib.ExitStack() as stack:
        servers = {}
        for side in paired.SIDES:
            server = stack.enter_context(Server(stack.enter_context(tempfile.TemporaryDirectory())))
            server.binary = str(pathlib.Path(arguments.baseline).resolve()) if side == paired.PEER else BINARY
            servers[side] = server.start()
        print("| Statement | This build | Baseline | This / baseline | This / control |\n|---|---:|---:|---:|---:|")
        for name in arguments.only:
            samples = paired.take_rounds(lambda side, name=name: run_slice(servers[side], name, arguments.rows), arguments.pairs)
            found = paired.compare(samples, "cpu_s", more_is_better=True)  # This makes the ratio this build / baseline.
            ratios = [page.ratio_text(found.estimate), page.ratio_text(found.control)]
            print(page.line([name, f"{found.strom:.2f} s", f"{found.peer:.2f} s", *ratios]), flush=True)
            missed |= found.estimate.low is not None and found.estimate.low > TARGET
        for server in servers.values():
            server.stop()
    return int(missed)


if __name__ == "__main__":
    sys.exit(main())

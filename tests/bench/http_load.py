#!/usr/bin/env python3
"""Measures the CPU time of loading JSON Lines over HTTP against `strom append`, in paired rounds. Prints Markdown tables.

CPU time is that of all processes: the client (curl or strom), the server and its child. The control is a second HTTP load.
Exits with 1 if an interval is above the target.
"""

import argparse
import json
import os
import pathlib
import random
import re
import statistics
import subprocess
import sys
import tempfile
import time
import uuid

import search_path  # noqa: F401

import page
import paired

import cli
import uploads
from http_api import Api
from server import BINARY, Server

TARGET, SINGLE_ROWS = 1.5, 200
LAYOUT = ["--column", "amount DOUBLE", "--column", "time TIMESTAMP(3)", "--buckets", "4"]


def write_rows(path: pathlib.Path, count: int) -> None:
    chance = random.Random(1)
    with path.open("w") as file:
        for k in range(count):
            row = {"k": k, "v": chance.randbytes(16).hex(), "amount": chance.randrange(10**6) / 100}
            print(json.dumps(row | {"time": f"2024-05-01 12:{k // 60 % 60:02}:{k % 60:02}"}), file=file)


def cpu_s(server: Server) -> float:
    """Returns the CPU time of the server, and of its and this script's finished children."""
    ticks = pathlib.Path(f"/proc/{server.process.pid}/stat").read_text().rpartition(")")[2].split()[11:15]
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK") + os.times().children_user + os.times().children_system


def peak_mb(pid: int) -> float:
    """Returns 0 for a process that has ended."""
    try:
        found = re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())
    except OSError:
        return 0
    return int(found[1]) / 1024 if found else 0


def load(server: Server, path: pathlib.Path, side: str, keyed: bool) -> dict[str, float]:
    table = uploads.new_table(server, *LAYOUT)
    url = f"http://localhost:{Api(server).port}/api/v1/tables/fluss/{table}/rows"
    command = ["curl", "-fsS", "--noproxy", "*", "-X", "POST", "-T", str(path), "-H", f"Content-Type: {uploads.JSON}", url]
    command += ["-H", f"Idempotency-Key: {uuid.uuid4()}"] * keyed
    if side == paired.PEER:
        command = [BINARY, "append", table, str(path), "--server", f"localhost:{server.port}"]
    before, memory = cpu_s(server), 0.0
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as client:
        while client.poll() is None:
            memory = max([memory, *map(peak_mb, uploads.loaders(server))])
            time.sleep(0.05)
        assert client.returncode == 0, client.communicate()[0]
    figures = {"cpu_s": cpu_s(server) - before, "loader_mb": memory}
    cli.strom(server, "table", "drop", table, "--purge")
    return figures


def compare(server: Server, path: pathlib.Path, keyed: bool, pairs: int) -> bool:
    """Prints one line, and returns whether the target is missed."""
    samples = paired.take_rounds(lambda side: load(server, path, side, keyed), pairs)
    found = paired.compare(samples, "cpu_s", more_is_better=True)  # This makes the ratio HTTP / append.
    ratios = [page.ratio_text(found.estimate), page.ratio_text(found.control)]
    print(page.line(["yes" if keyed else "no", f"{found.strom:.2f} s", f"{found.peer:.2f} s", *ratios]), flush=True)
    return bool(found.estimate.low is not None and found.estimate.low > TARGET)


def single_row_ms(server: Server) -> float:
    api, path, times = Api(server), f"/api/v1/tables/fluss/{uploads.new_table(server)}/rows", []
    for _ in range(SINGLE_ROWS):
        start = time.perf_counter()
        assert api.request("POST", path, '{"k": 1, "v": "a"}', {"Content-Type": uploads.JSON})[0] == 200
        times.append(1000 * (time.perf_counter() - start))
    return statistics.median(times)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=500_000, help="rows per load")
    parser.add_argument("--pairs", type=int, default=paired.DEFAULT_PAIRS, help="number of rounds")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, Server(directory).with_options(uploads.WRITABLE) as server:
        path = pathlib.Path(directory) / "rows.jsonl"
        write_rows(path, arguments.rows)
        server.start()
        print("| Idempotency-Key | HTTP | strom append | HTTP / append | HTTP / control |\n|---|---:|---:|---:|---:|")
        missed = [compare(server, path, keyed, arguments.pairs) for keyed in (False, True)]
        print("\n| Body | Peak RSS of the loader | Peak RSS of the server so far |\n|---:|---:|---:|")
        rows = path.read_bytes()
        for copies in (1, 4, 16):
            with path.open("wb") as file:
                file.writelines([rows] * copies)
            loader = load(server, path, paired.STROM, keyed=True)["loader_mb"]
            print(page.line([f"{size:.0f} MiB" for size in (copies * len(rows) / 2**20, loader, peak_mb(server.process.pid))]))
        print(f"\nLatency of a request with one row, p50: {single_row_ms(server):.1f} ms")
        server.stop()
    return int(any(missed))


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Measures how long the HTTP API takes to return a page from a random offset or time of a large table. Prints a Markdown table.

The log is local, and in the page cache as far as it fits. Exits with 1 if a 95th percentile is above the target.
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
import urllib.parse
import urllib.request
from typing import Any

import search_path  # noqa: F401

from server import BINARY, Server

TARGET_MS, ROW_BYTES, PAGE_ROWS, SEEKS = 200, 16, 100, 100


def get(url: str, **query: object) -> tuple[Any, float]:
    """Returns the document and the milliseconds that it took."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    begin = time.monotonic()
    with opener.open(f"{url}?{urllib.parse.urlencode(query)}") as response:
        document = json.load(response)
    assert document["missing"] == [], document["missing"]
    return document, 1000 * (time.monotonic() - begin)


def measure(table: str, rows: int) -> dict[str, list[float]]:
    ends = [int(bucket["high_watermark"]) for bucket in get(f"{table}/buckets", limit=1000)[0]["buckets"]]
    assert sum(ends) >= rows, ends
    chance = random.Random(1)
    times: dict[str, list[float]] = {}

    def first_row(name: str, **query: object) -> tuple[Any, str]:
        page, took = get(f"{table}/rows", limit=PAGE_ROWS, **query)
        assert len(page["rows"]) == PAGE_ROWS
        times.setdefault(name, []).append(took)
        return page["rows"][0], page["before"]

    for _ in range(SEEKS):
        offset = chance.randrange(PAGE_ROWS, min(ends) - PAGE_ROWS)
        row, before = first_row("Seek to an offset", from_offset=offset)
        assert int(row["offset"]) == offset
        assert first_row("Seek to a time", from_time=row["time"])[0]["time"] == row["time"]
        assert int(first_row("Previous page", before=before)[0]["offset"]) < offset
    return times


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=100_000_000)
    parser.add_argument("--buckets", type=int, default=8)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, Server(pathlib.Path(directory)) as server:
        server.with_options({"strom.http.listen": "localhost:0"}).start()
        load = f"bench append seek --row-bytes {ROW_BYTES} --bytes {arguments.rows * ROW_BYTES}b --buckets {arguments.buckets}"
        subprocess.run(
            [BINARY, *load.split(), "--writers", "1", "--server", f"localhost:{server.port}"], check=True, stdout=sys.stderr
        )
        [url] = re.findall(r"HTTP listener started url=(\S+)", server.text())
        table = f"{url}/api/v1/tables/fluss/seek"
        times = measure(table, arguments.rows)
        column = get(f"{table}/rows")[0]["columns"][0]["name"]
        search, search_ms = get(f"{table}/rows", where=f"{column} IS NULL")
    print(f"{arguments.rows:,} rows in {arguments.buckets} buckets.")
    print(f"Load average {os.getloadavg()[0]:.1f} on {os.cpu_count()} CPU cores")
    print(f"A filter without matches examined {int(search['scanned']):,} records in {search_ms:.0f} ms.\n")
    print(f"| Page of {PAGE_ROWS} rows | p50 | p95 | Maximum |\n|---|---|---|---|")
    p95 = {name: statistics.quantiles(values, n=20)[-1] for name, values in times.items()}
    for name, values in times.items():
        print(f"| {name} | {statistics.median(values):.0f} ms | {p95[name]:.0f} ms | {max(values):.0f} ms |")
    return int(max(p95.values()) > TARGET_MS)


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Tiers logs to a MinIO on loopback, with Strom and with Fluss's Java server 0.9.1, and prints a Markdown table.

Needs build/optimized/strom, and measures best when nothing else runs.
"""

import argparse
import contextlib
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from xml.etree import ElementTree

import search_path  # noqa: F401

import page
import servers

from fluss_s3 import s3_plugin
from minio_server import Minio, why_no_minio

SETTLE_S, PROBES, MAX_UPLOAD_S = 2, 3, 900
APPEND = "append bench.{table} --bytes {mb}mb --set table.log.arrow.compression.type=none"
PROBE = "connections bench.probe --connections 1 --active 1 --seconds 1"
# Name, title, unit, whether more is better.
FIGURES = [
    ("cpu_s_per_gb", "Upload, CPU time per GB", "s", False),
    ("mb_per_s", "Upload, throughput", "MB/s", True),
    ("idle_p99_ms", "Append latency without uploads, p99", "ms", False),
    ("busy_p99_ms", "Append latency during uploads, p99", "ms", False),
    ("small_mb", "Memory after tiering {tenth:,} MB", "MB", False),
    ("large_mb", "Memory after tiering {mb:,} MB", "MB", False),
]


@contextlib.contextmanager
def running(kind, directory, options):
    server = kind(directory)
    server.configure(options)
    try:
        server.start()
        yield server
    finally:
        server.stop()


class Tiering:
    """A server and its store."""

    def __init__(self, server, minio, directory):
        self.server, self.minio, self.directory = server, minio, directory

    def has_backlog(self, table):
        """Both servers keep two local segments, and delete the others once they are uploaded."""
        return len(list(self.directory.glob(f"data*/bench/{table}-*/log-0/*.log"))) > 2

    def await_uploads(self, table):
        servers.wait_until(lambda: not self.has_backlog(table), f"table {table} is not tiered", MAX_UPLOAD_S)

    def tier(self, table, mb):
        self.server.bench(APPEND, table=table, mb=mb)
        self.await_uploads(table)

    def build_backlog(self, table, mb):
        """The store is paused meanwhile, so that the cost of the appends is not counted as that of uploads."""
        self.minio.pause()
        try:
            self.server.bench(APPEND, table=table, mb=mb)
            os.sync()
        finally:
            self.minio.resume()

    def uploaded_bytes(self, table):
        status, body = self.minio.request(
            "GET", f"/{self.minio.bucket}", {"list-type": "2", "prefix": f"root/log/bench/{table}-"}
        )
        listing = ElementTree.fromstring(body)
        assert (status, listing.findtext("{*}IsTruncated")) == (200, "false"), body[:500]
        return sum(int(size.text) for size in listing.iterfind("{*}Contents/{*}Size"))

    def memory(self, mb):
        self.tier("grown", mb // 10)
        time.sleep(SETTLE_S)
        small = self.server.memory_mb()
        self.tier("grown", mb - mb // 10)
        time.sleep(SETTLE_S)
        large = self.server.memory_mb()
        return {"small_mb": small, "large_mb": large}

    def upload_cost(self, mb):
        self.build_backlog("cost", mb)
        cpu_s, started = self.server.cpu_s(), time.monotonic()
        self.await_uploads("cost")
        cpu_s, seconds = self.server.cpu_s() - cpu_s, time.monotonic() - started
        uploaded = self.uploaded_bytes("cost")
        return {"cpu_s_per_gb": cpu_s / (uploaded / 1e9), "mb_per_s": uploaded / 1e6 / seconds}

    def latency(self, mb):
        for _ in range(PROBES):  # warm-up
            self.server.bench(PROBE)
        idle = statistics.median(self.server.bench(PROBE)["p99_ms"] for _ in range(PROBES))
        probes = []
        while not probes:  # a larger backlog, if it was uploaded within one probe
            self.build_backlog("busy", mb)
            while self.has_backlog("busy"):
                probes.append(self.server.bench(PROBE)["p99_ms"])
            del probes[-1:]  # it has outlasted the uploads
            mb *= 2
        busy = statistics.median(probes)
        return {"idle_p99_ms": idle, "busy_p99_ms": busy}


def measure(kind, mb):
    if reason := why_no_minio():
        raise SystemExit(f"this benchmark needs MinIO; {reason}")
    with tempfile.TemporaryDirectory(prefix="strom-bench.", ignore_cleanup_errors=True) as name:
        directory = pathlib.Path(name)
        for part in ("server", "plugins/s3"):
            (directory / part).mkdir(parents=True)
        with Minio(directory / "minio") as minio:
            for variable in [variable for variable in os.environ if variable.startswith("AWS_")]:
                del os.environ[variable]
            (directory / "plugins/s3/s3.jar").symlink_to(s3_plugin())
            os.environ.update(minio.start().environment(), FLUSS_PLUGINS_DIR=str(directory / "plugins"))
            options = minio.options() | {"s3.region": "us-east-1", "s3.path.style.access": "true"}
            options |= {"log.segment.file-size": f"{max(2, mb // 32)}mb", "remote.log.task-interval-duration": "200ms"}
            with running(kind, directory / "server", options) as server:
                tiering = Tiering(server, minio, directory / "server")
                figures = tiering.memory(mb) | tiering.upload_cost(mb) | tiering.latency(mb)
            del os.environ["FLUSS_PLUGINS_DIR"]
    print(f"{kind.__name__}: {figures}", file=sys.stderr, flush=True)
    return figures


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mb", type=int, default=4000, help="size of each of the three tables (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--short", action="store_true", help="one round of 400 MB")
    parser.add_argument("--write", action="store_true", help="also put the table into docs/performance.md")
    arguments = parser.parse_args()
    if arguments.short:
        arguments.mb, arguments.rounds = 400, 1
    subprocess.run([servers.ORACLE, "fetch"], check=True)
    kinds = (servers.Strom, servers.Fluss)
    rounds = [{kind.__name__: measure(kind, arguments.mb) for kind in kinds} for _ in range(arguments.rounds)]
    rows = page.rows(FIGURES, {"rounds": rounds, "facts": {"mb": arguments.mb, "tenth": arguments.mb // 10}})
    print(page.table(rows))
    if arguments.write:
        page.write_run("./dev bench remote", {page.REMOTE: rows}, len(rounds), f"with `--mb {arguments.mb}`, on {page.machine()}")


if __name__ == "__main__":
    main()

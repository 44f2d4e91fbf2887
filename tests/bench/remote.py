#!/usr/bin/env python3
"""Tiers logs to a MinIO on loopback, with Strom and with Fluss's Java server 0.9.1, and prints a Markdown table.

Needs build/optimized/strom, and measures best when nothing else runs.
"""

import argparse
import functools
import os
import pathlib
import statistics
import subprocess
import time
from xml.etree import ElementTree

import search_path  # noqa: F401

import comparison
import page
import servers
from comparison import Workload

from fluss_s3 import s3_plugin
from minio_server import Minio, why_no_minio

SETTLE_S, MAX_UPLOAD_S = 2, 900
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


class Tiering:
    """A server of `kind` with a MinIO of its own. Each slice writes a table of `mb`, in about 32 segments."""

    def __init__(self, kind, mb, directory):
        self.home, self.mb = pathlib.Path(directory), mb
        self.directory = self.home / "server"
        for part in ("server", "plugins/s3"):
            (self.home / part).mkdir(parents=True)
        self.server, self.minio = kind(self.directory), Minio(self.home / "minio")
        self.started = False

    def start(self):
        """The server inherits an environment that names only this MinIO."""
        for variable in [variable for variable in os.environ if variable.startswith("AWS_")]:
            del os.environ[variable]
        os.environ.update(self.minio.start().environment(), FLUSS_PLUGINS_DIR=str(self.home / "plugins"))
        if self.server.jvm:
            (self.home / "plugins/s3/s3.jar").symlink_to(s3_plugin())
        options = self.minio.options() | {"s3.region": "us-east-1", "s3.path.style.access": "true"}
        options |= {"log.segment.file-size": f"{max(2, self.mb // 32)}mb", "remote.log.task-interval-duration": "200ms"}
        self.server.configure(options)
        self.started = True
        self.server.start()

    def stop(self):
        with self.minio:
            if self.started:
                self.server.stop()

    def new_table(self):
        self.server.slices += 1
        return f"table{self.server.slices}"

    def discard(self, table):
        """Frees the disk space of a slice, including the objects that the server has not deleted when it becomes idle."""
        self.server.drop(f"bench.{table}")
        self.server.drain()
        for key in self.minio.objects(f"root/log/bench/{table}-"):
            self.minio.request("DELETE", f"/{self.minio.bucket}/{key}")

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
        # Fluss may need the store before it serves a new table. One megabyte closes no segment.
        self.server.bench(APPEND, table=table, mb=1)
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

    def memory(self):
        figures = {}
        for name, mb in (("small_mb", self.mb // 10), ("large_mb", self.mb - self.mb // 10)):
            self.tier("grown", mb)
            time.sleep(SETTLE_S)
            figures[name] = self.server.memory_mb()
        return figures

    def upload_cost(self):
        table = self.new_table()
        self.build_backlog(table, self.mb)
        cpu_s, started = self.server.cpu_s(), time.monotonic()
        self.await_uploads(table)
        cpu_s, seconds = self.server.cpu_s() - cpu_s, time.monotonic() - started
        uploaded = self.uploaded_bytes(table)
        self.discard(table)
        return {"cpu_s_per_gb": cpu_s / (uploaded / 1e9), "mb_per_s": uploaded / 1e6 / seconds}

    def idle_latency(self):
        found = self.server.bench(PROBE)
        self.server.drain()
        return {"idle_p99_ms": found["p99_ms"], "probes_per_s": found["rows_per_s"]}

    def busy_latency(self):
        table, mb, probes = self.new_table(), self.mb, []
        while not probes:  # a larger backlog, if it was uploaded within one probe
            self.build_backlog(table, mb)
            while self.has_backlog(table):
                probes.append(self.server.bench(PROBE)["p99_ms"])
            del probes[-1:]  # it has outlasted the uploads
            mb *= 2
        self.discard(table)
        return {"busy_p99_ms": statistics.median(probes)}


def memory_of_new(kind):
    with servers.running(kind) as tiering:
        return tiering.memory()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mb", type=int, default=400, help="size of the table of each slice (default: %(default)s)")
    parser.add_argument("--short", action="store_const", dest="mb", const=100, help="slices of 100 MB")
    comparison.add_options(parser)
    options = parser.parse_args()
    if options.mb < 10:
        parser.error(f"invalid --mb {options.mb}; expected at least 10, since the two newest segments are not uploaded")
    if reason := why_no_minio():
        raise SystemExit(f"this benchmark needs MinIO; {reason}")
    if not options.baseline:
        subprocess.run([servers.ORACLE, "fetch"], check=True)
    run, groups = comparison.Run("remote", options, {"mb": options.mb, "tenth": options.mb // 10}), {page.REMOTE: FIGURES}
    kinds = servers.kinds(servers.Strom, servers.Fluss, options.baseline)
    kinds = {side: functools.partial(Tiering, kind, options.mb) for side, kind in kinds.items()}
    with servers.all_running(kinds) as sides:
        # The first two workloads warm the JVM up for the third.
        for workload in (
            Workload("upload", Tiering.upload_cost, warm_up_by="cpu_s_per_gb"),
            Workload("idle_latency", Tiering.idle_latency, warm_up_by="probes_per_s", latency=True),
            Workload("busy_latency", Tiering.busy_latency, latency=True),
        ):
            run.measure(workload, sides, jvm=not options.baseline)
    run.measure(Workload("memory", memory_of_new), kinds)
    run.report(groups)
    run.finish("./dev bench remote", groups, f"with `--mb {options.mb}`")


if __name__ == "__main__":
    main()

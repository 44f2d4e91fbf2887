#!/usr/bin/env python3
"""Tiers logs to a MinIO on loopback, with Strom and with Fluss's Java server 0.9.1, and prints a Markdown table.

Needs build/optimized/strom, and measures best when nothing else runs.
"""

import argparse
import contextlib
import functools
import os
import pathlib
import statistics
import subprocess
import time
from xml.etree import ElementTree

import search_path  # noqa: F401

import comparison
import distant_store
import memory
import page
import paired
import servers
from comparison import Workload

from fluss_s3 import s3_plugin
from minio_server import Minio, why_no_minio

SETTLE_S, MAX_UPLOAD_S, POLL_S = 2, 900, 0.02
# With smaller segments, the requests per segment would hide the cost of the bytes.
SEGMENT_MB = 128
APPEND = "append bench.{table} --bytes {mb}mb --set table.log.arrow.compression.type=none --set table.log.tiered.local-segments=1"
PROBE = "connections bench.probe --connections 1 --active 1 --seconds 1"
# Name, title, unit, whether more is better.
FIGURES = [
    ("cpu_s_per_gb", "Upload, CPU time per GB", "s", False),
    ("mb_per_s", "Upload, throughput", "MB/s", True),
    ("idle_p99_ms", "Append latency without uploads, p99", "ms", False),
    ("busy_p99_ms", "Append latency during uploads, p99", "ms", False),
    ("small_mb", "Memory after tiering one segment", "MB", False),
    ("large_mb", "Memory after tiering {mb:,} MiB", "MB", False),
]


def other_threads_cpu_s():
    return time.process_time() - time.thread_time()


class Tiering:
    """A server of `kind` with a MinIO of its own, behind `store` if it is `distant`. Each slice uploads about `mb`."""

    def __init__(self, kind, mb, directory, *, segment_mb=SEGMENT_MB, distant=False):
        self.home, self.mb, self.segment_mb, self.distant = pathlib.Path(directory), mb, segment_mb, distant
        self.directory = self.home / "server"
        for part in ("server", "plugins/s3"):
            (self.home / part).mkdir(parents=True)
        self.server, self.minio = kind(self.directory), Minio(self.home / "minio")
        self.stack, self.store = contextlib.ExitStack(), None

    def start(self):
        """The server inherits an environment that names only this MinIO."""
        self.stack.enter_context(self.minio).start()
        options = self.minio.options() | {"s3.region": "us-east-1", "s3.path.style.access": "true"}
        options |= {"log.segment.file-size": f"{self.segment_mb}mb", "remote.log.task-interval-duration": "50ms"}
        if self.distant:
            self.store = self.stack.enter_context(distant_store.DistantStore(self.minio, 0))
            options |= {"s3.endpoint": self.store.endpoint, "strom.remote.read-through": "true"}
        if self.server.jvm:
            (self.home / "plugins/s3/s3.jar").symlink_to(s3_plugin())
        self.server.configure(options)
        self.stack.enter_context(distant_store.environment(self.minio, FLUSS_PLUGINS_DIR=str(self.home / "plugins")))
        self.server.start()
        self.stack.callback(self.server.stop)

    def stop(self):
        self.stack.close()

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
        """Both servers delete a closed segment once it is uploaded."""
        return len(list(self.directory.glob(f"data*/bench/{table}-*/log-0/*.log"))) > 1

    def await_uploads(self, table):
        servers.wait_until(lambda: not self.has_backlog(table), f"table {table} is not tiered", MAX_UPLOAD_S, POLL_S)

    def tier(self, table, mb):
        self.server.bench(APPEND, table=table, mb=mb)
        self.await_uploads(table)

    def build_backlog(self, table, mb):
        """Returns the number of rows. The store is paused meanwhile, so that the appends are not counted as uploads."""
        # Fluss may need the store before it serves a new table. One megabyte closes no segment.
        rows = self.server.bench(APPEND, table=table, mb=1)["rows"]
        self.minio.pause()
        try:
            rows += self.server.bench(APPEND, table=table, mb=mb)["rows"]
            os.sync()
        finally:
            self.minio.resume()
        return rows

    def uploaded_bytes(self, table):
        status, body = self.minio.request(
            "GET", f"/{self.minio.bucket}", {"list-type": "2", "prefix": f"root/log/bench/{table}-"}
        )
        listing = ElementTree.fromstring(body)
        assert (status, listing.findtext("{*}IsTruncated")) == (200, "false"), body[:500]
        return sum(int(size.text) for size in listing.iterfind("{*}Contents/{*}Size"))

    def memory(self):
        figures = {}
        for name, mb in (("small_mb", self.segment_mb + 1), ("large_mb", self.mb - self.segment_mb)):
            self.tier("grown", mb)
            time.sleep(SETTLE_S)
            figures[name] = self.server.memory_mb()
        return figures

    def upload(self, table):
        """Uploads the table's backlog, and returns the figures of that."""
        cpu_s, started = self.server.cpu_s(), time.monotonic()
        self.await_uploads(table)
        cpu_s, seconds = self.server.cpu_s() - cpu_s, time.monotonic() - started
        uploaded = self.uploaded_bytes(table)
        assert uploaded > (self.mb << 20) / 2, f"the store has {uploaded} bytes of a table of {self.mb} MiB"
        return {"cpu_s_per_gb": cpu_s / (uploaded / 1e9), "mb_per_s": uploaded / 1e6 / seconds}

    def upload_cost(self):
        table = self.new_table()
        self.build_backlog(table, self.mb)
        figures = self.upload(table)
        self.discard(table)
        return figures

    def upload_and_read(self, latency_s):
        """The slice of a distant Tiering. The server reads the remote log for its client."""
        table, self.store.latency_s = self.new_table(), latency_s
        memory.fill()
        rows = self.build_backlog(table, self.mb)
        relay_cpu_s, downloaded = other_threads_cpu_s(), self.store.downloaded
        figures = {f"upload_{name}": value for name, value in self.upload(table).items()}
        found = self.server.bench(f"scan bench.{table}")
        assert found["rows"] == rows, f"read {found['rows']} of {rows} rows"
        assert self.store.downloaded - downloaded > found["bytes"] / 2, "the rows did not come from the store"
        gb = found["bytes"] / 1e9
        figures |= {"read_mb_per_s": found["mb_per_s"], "read_cpu_s_per_gb": found["server_cpu_s"] / gb}
        relayed_gb = gb + (self.store.downloaded - downloaded) / 1e9
        figures["relay_cpu_s_per_gb"] = (other_threads_cpu_s() - relay_cpu_s) / relayed_gb
        self.store.latency_s = 0
        self.discard(table)
        return figures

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
    parser.add_argument("--mb", type=int, default=5 * SEGMENT_MB, help="MiB of each slice (default: %(default)s)")
    parser.add_argument("--short", action="store_const", dest="mb", const=2 * SEGMENT_MB, help="slices of two segments")
    comparison.add_options(parser)
    options = parser.parse_args()
    if options.mb < 2 * SEGMENT_MB:
        parser.error(f"invalid --mb {options.mb}; expected at least {2 * SEGMENT_MB}, which is two segments")
    if reason := why_no_minio():
        raise SystemExit(f"this benchmark needs MinIO; {reason}")
    if not options.baseline:
        subprocess.run([servers.ORACLE, "fetch"], check=True)
    run, groups = comparison.Run("remote", options, {"mb": options.mb}), {page.REMOTE: FIGURES}
    kinds = servers.kinds(servers.Strom, servers.Fluss, options.baseline)
    kinds = {side: functools.partial(Tiering, kind, options.mb) for side, kind in kinds.items()}
    with servers.all_running(kinds) as sides:
        # The first two workloads warm the JVM up for the third.
        for workload in (
            Workload("upload", Tiering.upload_cost, warm_up=True),
            Workload("idle_latency", Tiering.idle_latency, warm_up=True, latency=True),
            Workload("busy_latency", Tiering.busy_latency, latency=True),
        ):
            run.measure(workload, sides, jvms=sides[paired.PEER].server.jvms())
    run.measure(Workload("memory", memory_of_new), kinds)
    run.report(groups)
    run.finish("./dev bench remote", groups, f"with `--mb {options.mb}` and segments of {SEGMENT_MB} MiB")


if __name__ == "__main__":
    main()

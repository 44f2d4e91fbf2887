"""Compares the CPU time of Strom's uploads to Azurite, fake-gcs-server and the simulated OSS with that to MinIO.

With --baseline, it instead compares the startup and the memory of a server without a store with another build's.
Prints Markdown. Needs build/optimized/strom, and measures best when nothing else runs.
"""

import argparse
import contextlib
import os
import pathlib
import tempfile
import time
import unittest.mock

import search_path  # noqa: F401

import comparison
import distant_store
import paired
import servers
from comparison import Workload

from azurite import Azurite
from emulator import CLOUD_VARIABLES
from fake_gcs import FakeGcs
from minio_server import Minio, why_no_minio
from simulated_store import SimulatedStore

STORES = {
    "azure": ("Azure (Azurite)", Azurite),
    "gcs": ("GCS (fake-gcs-server)", FakeGcs),
    "oss": ("OSS (simulated)", lambda _: SimulatedStore("oss", page_size=1000)),
}
TARGET = 1.5
SEGMENTS, MAX_UPLOAD_S, POLL_S, IDLE_S = 4, 900, 0.02, 2
APPEND = "append bench.rows --bytes {mb}mb --set table.log.arrow.compression.type=none --set table.log.tiered.local-segments=1"
IDLE_FIGURES = [("start_s", "Startup without a store", "s", False), ("idle_mb", "Resident memory without a store", "MB", False)]


def upload_cost(store, mb):
    """One process writes a backlog, and another uploads, verifies and deletes it. The CPU time of a startup is subtracted."""

    def segments():
        return sorted(server.directory.glob("data/bench/rows-*/log-0/*.log"))

    with tempfile.TemporaryDirectory(prefix="strom-bench.") as directory, (server := servers.Strom(directory)).server:
        server.configure(store.options(pathlib.Path(directory).name) | {"strom.s3.client-tokens": "false"})
        server.configure({"log.segment.file-size": f"{mb // SEGMENTS}mb", "remote.log.task-interval-duration": "0s"})
        server.start()
        server.bench(APPEND, mb=mb + 1)
        server.stop()
        os.sync()
        backlog = sum(path.stat().st_size for path in segments()[:-1])
        server.start()
        startup_cpu_s = server.cpu_s()
        server.stop()
        server.configure({"remote.log.task-interval-duration": "200ms"})
        server.start()
        servers.wait_until(lambda: len(segments()) == 1, "the table is not tiered", MAX_UPLOAD_S, POLL_S)
        cpu_s = server.cpu_s() - startup_cpu_s
        server.drop("bench.rows")
        servers.wait_until(lambda: not store.objects(f"{pathlib.Path(directory).name}/log/"), "the objects are not deleted")
    return cpu_s / (backlog / 1e9)


def measure_uploads(options):
    """The peer is Strom on MinIO, so the target is a ratio of at least 1 / TARGET."""
    run, figures = comparison.Run("stores", options), []
    others = {name: value for name, value in os.environ.items() if not name.startswith(CLOUD_VARIABLES)}
    with contextlib.ExitStack() as stack:
        home = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="strom-bench.")))
        minio = stack.enter_context(Minio(home / "minio")).start()
        stack.enter_context(unittest.mock.patch.dict(os.environ, others, clear=True))
        stack.enter_context(distant_store.environment(minio))
        for name in options.only:
            title, make = STORES[name]
            with make(home / name) as store:
                sides = {paired.PEER: minio, paired.STROM: store.start(), paired.CONTROL: store}
                run.measure(Workload(name, lambda side, name=name: {name: upload_cost(side, options.mb)}), sides)
            figures.append((name, f"Upload to {title}, CPU time per GB", "s", False))
    run.report({"Uploads, against S3": figures}, dict.fromkeys(options.only, 1 / TARGET))


def idle_cost(kind):
    with servers.running(kind) as server:
        time.sleep(IDLE_S)
        # Unlike memory_mb(), this does not depend on how many other processes run the same executable.
        status = pathlib.Path(f"/proc/{server.pids[0]}/status").read_text()
        return {"start_s": server.start_s, "idle_mb": int(status.split("VmRSS:")[1].split()[0]) * 1024 / 1e6}


def measure_idle_server(options):
    run = comparison.Run("stores", options)
    run.measure(Workload("idle", idle_cost, warm_up=True), servers.kinds(servers.Strom, None, options.baseline))
    run.report({"Without a store": IDLE_FIGURES})


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mb", type=comparison.positive, default=256, help="MiB of each slice (default: %(default)s)")
    parser.add_argument("--only", nargs="+", choices=STORES, default=list(STORES), help="stores to measure")
    comparison.add_options(parser, write=False)
    options = parser.parse_args()
    if options.baseline:
        measure_idle_server(options)
        return
    if options.mb < 2 * SEGMENTS:
        parser.error(f"invalid --mb {options.mb}; expected at least {2 * SEGMENTS}")
    reasons = {"azure": Azurite.why_unavailable(), "gcs": FakeGcs.why_unavailable()}
    if reason := why_no_minio() or next(filter(None, map(reasons.get, options.only)), None):
        raise SystemExit(f"this benchmark lacks a store; {reason}")
    measure_uploads(options)


if __name__ == "__main__":
    main()

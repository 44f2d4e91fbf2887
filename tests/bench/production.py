#!/usr/bin/env python3
"""Measures three servers with three replicas, thousands of quiet buckets and a distant store, and prints each target.

    quiet     a single-row append, with and without the quiet buckets
    store     the upload and the catch-up read of one bucket, with and without the store's delay
    produce   a Kafka produce against a native append
    fluss     tables against Fluss: idle, small and bulk appends, upserts, a following reader and one that catches up
    kafka     topics against three Kafka brokers, also with TLS

Each workload is saved when it ends, and a failure ends only its workload or part. Needs build/optimized/strom and 30 GB of disk
space, and measures best when nothing else runs. docs/internals/benchmarking.md describes the method.
"""

import argparse
import contextlib
import functools
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import traceback

import search_path  # noqa: F401

import comparison
import figures
import page
import paired
import production_tables
import production_topics
import remote
import servers

import kafka_broker
import minio_server
from fluss_s3 import s3_plugin

# Parts that overrun their budgets are interrupted, so that the run ends in 20 minutes, or soon after a larger --minutes.
LIMIT_MINUTES, SLACK_MINUTES = 19, 2
# This is half of what Strom 0.1.0 took on two cores of 2 GHz, when it uploaded one part after another.
TARGET_UPLOAD_CPU_S_PER_GB = 1.9
SIZES = {
    "buckets": (3000, "quiet buckets"),
    "latency_ms": (30, "delay of each request to the store"),
    "segment_mb": (remote.SEGMENT_MB, "MiB of a log segment"),
    "mb": (64, "MiB of a slice of bulk writes"),
    "rows": (50_000, "rows of a slice of upserts"),
    "seconds": (1, "length of a slice at a fixed rate"),
    "idle_seconds": (5, "length of a slice without clients"),
}


class OutOfTime(BaseException):
    """Ends a part. It is not an Exception, so that the handler of a workload's failure lets it pass."""


class Part:
    """Gives a part's function its options, a temporary directory, and its time budget."""

    def __init__(self, run, directory, end, failures):
        self.run, self.options, self.directory, self.end, self.failures = run, run.options, directory, end, failures

    @contextlib.contextmanager
    def step(self, name):
        """Reports a failure, and continues after the block."""
        try:
            yield
        except Exception:
            traceback.print_exc()
            self.failures.append(name)

    def measure(self, workload, sides, share, jvms=()):
        """`share` is the workload's share of the part's remaining time."""
        budget_s = share * max(self.end - time.monotonic(), 0)
        comparison.log(f"{workload.name}: budget_s={budget_s:.0f}")
        with self.step(workload.name):
            self.run.measure(workload, sides, jvms=jvms, budget_s=budget_s)


def against_no_delay(part, stack):
    options = part.options
    kind = functools.partial(remote.Tiering, servers.Strom, 2 * options.segment_mb, segment_mb=options.segment_mb, distant=True)
    tiering, delay_s = stack.enter_context(servers.running(kind)), options.latency_ms / 1000
    sides = {paired.PEER: 0, paired.STROM: delay_s, paired.CONTROL: delay_s}
    # A slice takes seconds, and the median discards a slow first one.
    part.measure(comparison.Workload("transfer", tiering.upload_and_read), sides, 1)


# Each part's function, and its weight in the schedule. Time that a part leaves goes to the next, so the JVMs come last.
PARTS = {
    "quiet": (production_tables.against_no_quiet_buckets, 35),
    "store": (against_no_delay, 115),
    "produce": (production_topics.against_native_appends, 40),
    "fluss": (production_tables.against_fluss, 400),
    "kafka": (production_topics.against_kafka, 250),
}


def interrupt(*_):
    raise OutOfTime


@contextlib.contextmanager
def time_limit(seconds):
    handler = signal.signal(signal.SIGALRM, interrupt)
    timer = signal.setitimer(signal.ITIMER_REAL, max(seconds, 1e-3))
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, *timer)
        signal.signal(signal.SIGALRM, handler)


def run_parts(run, parts, seconds_per_weight, slack_s):
    """Returns the names of the parts and workloads that failed."""
    began, due_s, failures = time.monotonic(), 0, []
    for number, (name, (function, weight)) in enumerate(parts.items(), 1):
        due_s += weight * seconds_per_weight
        # Any part may use most of the slack, but some is kept for each later one.
        limit_s = due_s + slack_s * (1 - 0.15 * (len(parts) - number)) - (time.monotonic() - began)
        comparison.log(f"part {name}: elapsed_s={time.monotonic() - began:.0f} due_s={due_s:.0f}")
        try:
            with tempfile.TemporaryDirectory(prefix="strom-bench.") as home, contextlib.ExitStack() as stack, time_limit(limit_s):
                function(Part(run, pathlib.Path(home), began + due_s, failures), stack)
        except (Exception, OutOfTime):
            traceback.print_exc()
            failures.append(name)
    comparison.log(f"all parts: elapsed_s={time.monotonic() - began:.0f}")
    return failures


def install(parts):
    """Downloads and compiles before the clock starts."""
    if {"store", "fluss"} & parts:
        if reason := minio_server.why_no_minio():
            raise SystemExit(f"this benchmark needs MinIO; {reason}")
        minio_server.install()
    if "fluss" in parts:
        subprocess.run([servers.ORACLE, "fetch"], check=True)
        s3_plugin()
        production_tables.catch_up_class_path()
    if {"produce", "kafka"} & parts:
        kafka_broker.jars()


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    comparison.add_options(parser, baseline=None)
    parser.add_argument("--only", nargs="+", choices=PARTS, help="run these parts, and keep the saved results of the others")
    parser.add_argument("--page", action="store_true", help="only write the pages, from the saved results")
    parser.add_argument("--minutes", type=comparison.positive, default=14, help="time budget of all parts (default: %(default)s)")
    parser.add_argument("--upload-interval", default="1min", help="remote.log.task-interval-duration (default: %(default)s)")
    for name, (default, meaning) in SIZES.items():
        flag = "--" + name.replace("_", "-")
        parser.add_argument(flag, type=comparison.positive, default=default, help=f"{meaning} (default: %(default)s)")
    options = parser.parse_args()
    if options.rows < 100 or options.segment_mb < 4:
        parser.error("invalid sizes; expected --rows of at least 100, and --segment-mb of at least 4")
    options.write, options.warm_up = options.write or options.page, options.warm_up or 30
    return options


def report(run):
    run.report(page.PRODUCTION_GROUPS, figures.PRODUCTION_TARGETS)
    if "transfer" in run.results["workloads"]:
        cost, target = run.median("transfer", "upload_cpu_s_per_gb"), TARGET_UPLOAD_CPU_S_PER_GB
        print(f"An upload takes {cost:.2f} CPU s per GB; the target on two cores of 2 GHz is {target}:", end=" ")
        print("met." if cost <= target else "missed.", f"The relay takes {run.median('transfer', 'relay_cpu_s_per_gb'):.2f}.")


def main():
    options = parse_options()
    sizes = {name: getattr(options, name) for name in SIZES}
    # A look at a few pairs must not replace the samples from which the pages were written.
    name = "production" + "-quick" * (options.rounds < paired.FEWEST_PAIRS)
    run, failures = comparison.Run(name, options, sizes, min_pairs=paired.FEWEST_PAIRS), []
    if options.page:
        run.resume()
    else:
        if options.only and servers.read_json(run.file).get("facts") == run.results["facts"]:
            run.resume()
        parts = {name: part for name, part in PARTS.items() if name in (options.only or PARTS)}
        install(set(parts))
        slack_s = 60 * max(LIMIT_MINUTES - options.minutes, SLACK_MINUTES)
        failures = run_parts(run, parts, 60 * options.minutes / sum(weight for _, weight in PARTS.values()), slack_s)
    if run.results["workloads"]:
        report(run)
        details = "with {buckets:,} quiet buckets, {latency_ms} ms per request to the store and segments of {segment_mb} MiB"
        run.finish("./dev bench production", page.PRODUCTION_GROUPS, details.format(**run.results["facts"]))
    if failures:
        sys.exit(f"failed: {', '.join(failures)}; repeat their parts with --only")


if __name__ == "__main__":
    main()

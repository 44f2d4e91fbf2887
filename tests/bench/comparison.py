"""Runs workloads by the method of paired.py, stores the samples, and reports them. Every comparing benchmark uses this module."""

import argparse
import concurrent.futures
import dataclasses
import datetime
import functools
import json
import math
import os
import pathlib
import statistics
import sys
import time
from collections.abc import Callable

import search_path  # noqa: F401

import host
import page
import paired
import published

from server import BINARY

RESULTS = pathlib.Path(__file__).resolve().parents[2] / "build/bench"
WARM_UP_ROUNDS = 20
# The share of a time budget that the warm-up may take.
WARM_UP_SHARE = 0.4


@dataclasses.dataclass(frozen=True)
class Workload:
    """`run_slice(side)` returns {figure: value}, and leaves the side idle and ready for the same slice again."""

    name: str
    run_slice: Callable
    # Called once per side before the first slice, for all sides concurrently.
    prepare: Callable | None = None
    # Whether unmeasured slices come first. Startup and recovery have none.
    warm_up: bool = False
    # Whether a 1 ms timer runs beside each slice.
    latency: bool = False
    # Whether the slices of a round run at the same time, which only those of idle servers may.
    together: bool = False


def positive(text):
    if int(text) < 1:
        raise argparse.ArgumentTypeError(f"expected a positive integer, found {text}")
    return int(text)


def executable(text):
    path = pathlib.Path(text).resolve()
    if not (path.is_file() and os.access(path, os.X_OK)):
        raise argparse.ArgumentTypeError(f"{text} is not an executable file; expected the `strom` of another build")
    return str(path)


def executable_with_lake(text):
    """Without its own strom-lake, the other build would use the one on PATH, and the comparison would be of something else."""
    path = executable(text)
    if not os.access(pathlib.Path(path).with_name("strom-lake"), os.X_OK):
        raise argparse.ArgumentTypeError(f"strom-lake not found beside {path}; copy it there from the same build")
    return path


def add_options(parser, *, write=True, baseline=executable):
    """Adds the common options. `baseline` checks the argument of --baseline; None omits that option."""
    parser.add_argument(
        "--rounds",
        type=positive,
        default=paired.DEFAULT_PAIRS,
        help="pairs per figure (default: %(default)s)",
    )
    parser.add_argument(
        "--warm-up",
        type=positive,
        metavar="ROUNDS",
        help=f"maximum number of rounds in which a JVM may warm up (default: {WARM_UP_ROUNDS})",
    )
    parser.set_defaults(baseline=None, write=False)
    exclusive = parser.add_mutually_exclusive_group() if write or baseline else parser
    if baseline:
        exclusive.add_argument("--baseline", type=baseline, metavar="BINARY", help="use this build of Strom as the peer")
    if write:
        exclusive.add_argument("--write", action="store_true", help="also put the results into the performance pages")


def is_optimized():
    """An executable does not report its preset, but each preset has a build directory of its name."""
    return "optimized" in (pathlib.Path(BINARY).parent.name, pathlib.Path(BINARY).resolve().parent.name)


def log(text):
    print(text, file=sys.stderr, flush=True)


class Run:
    """The samples of one benchmark, saved as build/bench/NAME.json after each workload. `facts` fill in titles on the page."""

    def __init__(self, name, options, facts=None, min_pairs=paired.MIN_PAIRS):
        self.options, self.min_pairs = options, min_pairs
        self.file = RESULTS / f"{name}{'-baseline' if options.baseline else ''}.json"
        self.results = {"facts": {"machine": host.machine(), "optimized": is_optimized(), **(facts or {})}, "workloads": {}}
        if options.write and options.rounds < min_pairs:
            log(f"the performance pages will not be updated: they need --rounds {min_pairs} or more")
            options.write = False
        if options.write and not is_optimized():
            log(f"rows measured with {BINARY} will be on the reference page only: it is not in a directory named `optimized`")

    def resume(self):
        """Continues the saved run. A workload that is measured again replaces its samples."""
        saved = json.loads(self.file.read_text()) if self.file.exists() else {}
        if "workloads" not in saved:
            raise SystemExit(f"no paired samples found in {self.file}; run the whole benchmark first")
        self.results = saved

    def measure(self, workload, sides, *, jvms=(), budget_s=math.inf):
        """`sides` maps each of paired.SIDES to the argument of the workload's functions. `jvms` are the peer's process IDs.

        With a budget, only the peer repeats its warm-up slices, and the number of pairs may fall to paired.FEWEST_PAIRS.
        """
        if workload.prepare:
            with concurrent.futures.ThreadPoolExecutor(len(sides)) as pool:
                list(pool.map(workload.prepare, sides.values()))
        jvms, began = jvms if workload.warm_up else (), time.monotonic()

        def run_slice(side):
            work = functools.partial(workload.run_slice, sides[side])
            if jvms and side == paired.PEER:
                work = functools.partial(host.with_jit_share, jvms, work)
            return {"bare_loop_ms": host.bare_loop_ms()} | (host.with_timer(work) if workload.latency else work())

        def within(share):
            return lambda: time.monotonic() - began < share * budget_s

        def warm_up_slice():
            peer = run_slice(paired.PEER) if budget_s < math.inf else paired.take_rounds(run_slice, 1)[paired.PEER][0]
            return peer["jit_share"]

        steady = not jvms or paired.warm_up(warm_up_slice, self.options.warm_up or WARM_UP_ROUNDS, within(WARM_UP_SHARE))
        with concurrent.futures.ThreadPoolExecutor(len(sides)) as pool:
            run_all = pool.map if workload.together else map
            if workload.warm_up and (not jvms or budget_s < math.inf):
                list(run_all(run_slice, paired.SIDES[1:] if jvms else paired.SIDES))
            before = host.counters()
            samples = paired.take_rounds(run_slice, self.options.rounds, within(1), run_all)
        # One quiet slice can end the warm-up too early.
        steady = steady and paired.jit_share(samples) < paired.WARM_JIT_SHARE
        found = {"date": datetime.date.today().isoformat(), "steady": steady, **host.since(before), "samples": samples}
        self.results["workloads"][workload.name] = found
        self.file.parent.mkdir(parents=True, exist_ok=True)
        self.file.write_text(json.dumps(self.results, indent=1))
        log(f"{workload.name}: {conditions(found)}")

    def median(self, workload, figure):
        """Returns the median of Strom's values of a figure that is not compared."""
        return statistics.median(sample[figure] for sample in self.results["workloads"][workload]["samples"][paired.STROM])

    def report(self, groups, targets=None):
        """Prints the figures with their controls and targets. `targets` maps figure names to ratios against the usual peer."""
        targets = {} if self.options.baseline else targets or {}
        peer = "Baseline" if self.options.baseline else "Peer"
        print(f"| Workload | Strom | {peer} | Ratio | Control | Target |\n|---|---:|---:|---:|---:|---|")
        for row in page.rows_of(groups, self.results):
            target = targets.get(row.name)
            verdict = f"{page.number(target)} ×: {row.comparison.estimate.verdict(target)}" if target else ""
            print(page.line([*row.cells(), page.ratio_text(row.comparison.control), verdict]))
        print(f"\n{page.LEGEND}\nThe samples are in {self.file}.", flush=True)

    def finish(self, command, groups, details, *, partial=False):
        """Updates the pages if that was asked for. Exits with status 1 instead if the controls reject the run."""
        if reason := page.why_rejected(groups, self.results, self.options.write, self.min_pairs):
            raise SystemExit(f"run discarded{', and the performance pages not updated' if self.options.write else ''}: {reason}")
        if self.options.write:
            published.write(published.with_run(published.read(), command, groups, self.results, details, partial=partial))


def conditions(found):
    """Describes the host during one workload."""
    samples = [sample for side in found["samples"].values() for sample in side]
    loops = [sample["bare_loop_ms"] for sample in samples]
    words = [f"pairs={len(found['samples'][paired.STROM])}", f"seconds={found['seconds']:.0f}", f"steal={found['steal']:.1%}"]
    if found["cpu_pressure"] is not None:
        words.append(f"cpu_pressure={found['cpu_pressure']:.0%}")
    words.append(f"bare_loop_ms={min(loops):.1f}..{max(loops):.1f}")
    if "timer_p99_ms" in samples[0]:
        words.append(f"timer_p99_ms={statistics.median(sample['timer_p99_ms'] for sample in samples):.2f}")
    if "jit_share" in found["samples"][paired.PEER][0]:
        words.append(f"jit={paired.jit_share(found['samples']):.1%}")
    return " ".join(words if found["steady"] else [*words, "warm_up=incomplete"])

"""Runs the jobs of tests/suites.toml in parallel. Ends with `N passed, N failed`.

./dev test                            the first tier: the main path of each area, without a JVM, Rust or a browser
./dev test all                        every job except the long ones
./dev test PART...                    these jobs; a part may be a job's name, a pattern or a path in tests/
./dev test changed [REV]              the jobs of `all` that the changes since REV (HEAD) can affect
./dev test full PART...               long jobs
./dev test due [MINUTES [PART...]]    the long jobs that have waited longest, for so long (20)
./dev test ci                         lint and `all`, the essential jobs and the changed areas first
./dev test list                       the names of the parts
"""

import argparse
import math
import os
import re
import subprocess
import sys
import time
from pathlib import Path

from pool.changes import affected_jobs
from pool.ci import in_ci_order, limit_starts
from pool.history import changed_paths, git, head
from pool.manifest import Job, Manifest, UsageError, matches
from pool.plan import Plan, set_up
from pool.records import COSTS, LAST_PASSED, read_costs, read_records, write_costs
from pool.report import Report
from pool.rotation import outcome_of, print_overdue, record_attempt, run_due
from pool.runner import Runner, scratch_directory

WIDER_TIERS = """This was the first tier of tests. There are two wider ones:
  ./dev test all    adds the other cases, the simulator, Java, Flink, Rust and the browser
  ./dev test due    runs the long jobs that have waited longest"""


def parse(arguments: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser("./dev test", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", help=argparse.SUPPRESS)
    parser.add_argument("--no-flink", action="store_true", help="omit the Flink parts; without a part, from `all`")
    parser.add_argument("--no-first-tier", action="store_true", help="omit the jobs of the first tier")
    parser.add_argument(
        "--start-within", type=float, default=math.inf, metavar="SECONDS", help="after that, start only lint and essential jobs"
    )
    parser.add_argument("--dry-run", action="store_true", help="only print the selected jobs and their expected costs")
    parser.add_argument("--record", action="store_true", help=f"update {COSTS} and, if all is committed, {LAST_PASSED}")
    parser.add_argument("--setup", action="store_true", help=argparse.SUPPRESS)  # ./dev passes it.
    return parser.parse_intermixed_args(arguments)


def select(manifest: Manifest, words: list[str], no_flink: bool) -> list[Job]:
    match words:
        case [] if not no_flink:
            jobs = manifest.first_jobs()
        case [] | ["all"]:
            jobs = manifest.group("default")
        case ["ci"]:
            jobs = manifest.group("default", "ci")
        case ["changed", *revision] if len(revision) <= 1:
            base = git(manifest.root, "merge-base", "HEAD", *(revision or ["HEAD"]))
            paths = changed_paths(manifest.root, base)
            print(f"{len(paths)} files differ from {base[:10]}")
            jobs = affected_jobs(manifest, paths)
        case ["all" | "changed" | "ci" | "list", *_]:
            raise UsageError(f"too many arguments for ./dev test {words[0]}; see ./dev test --help")
        case ["full"] if not no_flink:
            raise UsageError(f"./dev test full PART...: {manifest.parts('full')}")
        case ["full", *parts]:
            jobs = manifest.select(parts or ["*"], full=True)
        case _:
            jobs = manifest.select(words)
    jobs = [job for job in jobs if not (no_flink and matches(job.name, ["flink*", "full/flink*"]))]
    jobs.sort(key=lambda job: (matches(job.name, manifest.rules.alone), -job.cost.wall_seconds))
    return in_ci_order(manifest, jobs) if words == ["ci"] else jobs


def tested_commit(root: Path) -> str | None:
    """Returns the commit, unless the work tree or the binary may differ from it."""
    return None if "STROM_BIN" in os.environ or set(changed_paths(root, "HEAD")) - {COSTS, LAST_PASSED} else head(root)


def record(manifest: Manifest, report: Report, commit: str | None) -> None:
    root = manifest.root
    passed = {name: result for name, result in report.results.items() if result.task.job and result.ok}
    costs = read_costs(root) | {name: result.cost for name, result in passed.items()}
    write_costs(root, {job.name: costs[job.name] for job in manifest.group("default", "full") if job.name in costs})
    unresolved = {
        name for name, last in read_records(root).items() if last.failed_seed not in ("-", os.environ.get("STROM_SEED"))
    }
    if commit and commit == tested_commit(root):
        for job in manifest.group("ci", "full"):
            if job.name in passed and (job.group == "ci" or job.name not in unresolved):
                record_attempt(root, manifest, passed[job.name].task, commit, outcome_of(passed[job.name]))


def run(manifest: Manifest, jobs: list[Job], options: argparse.Namespace) -> int:
    root, begin, is_first_tier = manifest.root, time.monotonic(), not options.words and not options.no_flink
    if options.setup:
        set_up(manifest, jobs)
    if seed := os.environ.get("STROM_SEED"):
        os.environ.setdefault("STROM_CRASH_SEED", seed)
    commit, runner, report = tested_commit(root) if options.record else None, Runner(root), Report()
    with scratch_directory(root) as scratch:
        tasks = sorted(Plan(manifest, jobs, scratch).tasks, key=lambda task: task.job is not None)
        limit_starts(manifest, tasks, options.start_within - (time.monotonic() - begin))
        if left := [task.name for task in runner.run(tasks, report.add) if task.job]:
            print(f"{len(left)} jobs did not run" + (f": {' '.join(left)}" if math.isfinite(options.start_within) else ""))
    if options.record:
        record(manifest, report, commit)
    report.print_costs(manifest.first_tier.budget_cpu_minutes if is_first_tier else None)
    if options.words == ["ci"]:
        print_overdue(root, manifest)
    return report.conclude(runner.interrupted, WIDER_TIERS if is_first_tier else "")


def check_environment() -> None:
    if not re.fullmatch(r"[1-9]\d*(\.\d+)?", cores := os.environ.get("STROM_TEST_CORES", "1")):
        raise UsageError(f"invalid STROM_TEST_CORES '{cores}'; expected a number of at least 1")
    if (binary := os.environ.get("STROM_BIN")) and not os.path.isfile(binary):
        raise UsageError(f"STROM_BIN '{binary}' not found")


def dispatch(root: Path, options: argparse.Namespace) -> int:
    check_environment()
    if options.words[:1] == ["due"]:
        minutes, *parts = options.words[1:] or ["20"]
        flags = (options.dry_run, options.no_flink, options.no_first_tier, options.record, math.isfinite(options.start_within))
        if not re.fullmatch(r"\d+(\.\d+)?", minutes) or any(flags):
            raise UsageError("expected ./dev test due [MINUTES [PART...]], without options")
        return run_due(root, float(minutes), parts)
    manifest = Manifest(root)
    if options.words == ["list"]:
        print(f"./dev test [PART...]: {manifest.parts('default')}\n./dev test full PART...: {manifest.parts('full')}")
        return 0
    jobs = select(manifest, options.words, options.no_flink)
    jobs = [job for job in jobs if not (options.no_first_tier and job.is_first_tier)]
    print(f"{len(jobs)} jobs, about {sum(job.cost.cpu_seconds for job in jobs) / 60:.1f} CPU minutes")
    if not options.dry_run:
        return run(manifest, jobs, options)
    for job in jobs:
        print(f"{job.name}\t{job.cost.cpu_seconds:.0f} s CPU\t{job.cost.wall_seconds:.0f} s\t{job.command}")
    return 0


def main(root: Path, arguments: list[str]) -> int:
    try:
        return dispatch(root, parse(arguments))
    except UsageError as error:
        print(error, file=sys.stderr)
    except subprocess.CalledProcessError as error:
        print(error.stderr or error, file=sys.stderr)
    except KeyboardInterrupt:
        return 130
    except BrokenPipeError:
        return 141
    return 2

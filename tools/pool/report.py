"""Prints the results of a run as they come, and its costs and totals at the end."""

import collections
import os
import re
import time

from pool.results import Result

COSTLIEST = 10


def counts(passed: int, failed: int, skipped: int) -> str:
    return f"{passed} passed, {failed} failed" + (f", {skipped} skipped" if skipped else "")


def headline(result: Result) -> str:
    job = result.task.job
    if result.unfinished:
        text = "stopped"
    elif job and job.suite.counted:
        text = counts(result.passed, result.failed, result.skipped)
    else:
        text = "ok" if result.ok else "failed"
    problem = f" ({result.problem})" if result.problem else ""
    log = f", see {os.path.relpath(result.log)}" if result.failed else ""
    return f"{result.task.name}: {text}{problem} ({result.cost.wall_seconds:.0f}s){log}"


def failure_excerpt(result: Result) -> list[str]:
    """Returns the lines that name failures, which may be far from the log's end."""
    found = re.findall(r"^(?:FAIL|ERROR |E  |\[  FAILED  \]).*(?:\n(?!ok |skip ).*){0,11}", result.output(), re.M)
    return [line[:300] for line in "\n".join(found).splitlines()[:30]]


class Report:
    def __init__(self) -> None:
        self.results: dict[str, Result] = {}
        self._begin = time.monotonic()

    def add(self, result: Result) -> None:
        self.results[result.task.name] = result
        if result.failed:
            for line in result.output().splitlines()[-int(os.environ.get("STROM_TEST_TAIL", "60")) :]:
                print(f"  | {line[:1000]}")
        print(headline(result))
        for line in re.findall(r"^ *(?:skip|skipped:|time:) .*", result.output(), re.M):
            print(f"  {line}")

    def failures(self) -> list[Result]:
        return [result for result in self.results.values() if result.failed]

    def print_costs(self, budget_minutes: float | None = None) -> None:
        tests: dict[str, float] = collections.defaultdict(float)
        for result in self.results.values():
            if (job := result.task.job) and job.group != "ci":
                tests[job.name.rpartition("/")[0] if job.slice[1] > 1 else job.name] += result.cost.cpu_seconds
        if tests:
            print("Costliest jobs, in CPU seconds:")
        for name in sorted(tests, key=lambda name: -tests[name])[:COSTLIEST]:
            print(f"  {tests[name]:5.0f}  {name}")
        minutes, elapsed = sum(tests.values()) / 60, (time.monotonic() - self._begin) / 60
        others = abs(sum(result.cost.cpu_seconds for result in self.results.values()) / 60 - minutes)
        print(f"{elapsed:.1f} minutes; CPU minutes: {minutes:.1f} for tests, {others:.1f} for installs, builds and lint")
        if budget_minutes and minutes > budget_minutes:
            page = "docs/internals/testing.md#budget"
            print(f"warning: on this machine the first tier exceeds its budget of {budget_minutes:g} CPU minutes; see {page}")

    def conclude(self, interrupted: bool, advice: str = "") -> int:
        """Prints the closing lines and returns the exit status. An interruption counts as a failure."""
        for result in self.failures():
            print(f"FAILED {headline(result)}", *failure_excerpt(result), sep="\n  | ")
        if interrupted:
            print("interrupted")
        elif advice and not self.failures():
            print(advice)
        tests = [result for result in self.results.values() if result.task.job and result.task.job.suite.counted]
        failed = sum(result.failed for result in self.failures()) + interrupted
        print(counts(sum(result.passed for result in tests), failed, sum(result.skipped for result in tests)))
        return 130 if interrupted else int(failed > 0)

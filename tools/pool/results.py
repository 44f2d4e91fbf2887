"""Judges a task by its log and its exit status."""

import re
from dataclasses import dataclass
from pathlib import Path

from pool.records import Cost
from pool.schedule import Task

SUMMARY = re.compile(r"^(?:[a-z.-]+: )?(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", re.M)
GTEST_SUMMARY = re.compile(r"^\[  PASSED  \] (\d+) tests?\.$(?:\n\[  FAILED  \] (\d+) test)?()", re.M)


@dataclass
class Result:
    task: Task
    log: Path
    cost: Cost
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    problem: str = ""
    unfinished: bool = False  # The run ended first, so the task neither passed nor failed.

    @property
    def ok(self) -> bool:
        return not self.failed and not self.unfinished

    def output(self) -> str:
        return self.log.read_text(errors="replace")

    def fail(self, problem: str) -> None:
        self.failed, self.problem = self.failed + 1, problem

    def judge(self, status: int, timed_out: bool) -> None:
        """The last summary line counts. An end that its failures do not explain is one more failure."""
        job, output = self.task.job, self.output()
        summaries = SUMMARY.findall(output) or GTEST_SUMMARY.findall(output)
        if job and summaries:
            self.passed, self.failed, self.skipped = (int(count or 0) for count in summaries[-1])
        may_be_empty = job and summaries and job.file and (self.skipped or job.slice[1] > 1)
        if timed_out:
            self.fail(f"timed out after {self.task.timeout_s:.0f} s")
        elif status and not self.failed:
            self.fail(f"exited with status {status}")
        elif job and job.suite.counted and not (self.passed or self.failed or may_be_empty):
            self.fail("nothing was tested")

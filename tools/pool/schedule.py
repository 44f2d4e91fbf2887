"""Decides which task starts next. It has no clock and starts no process."""

import math
from dataclasses import dataclass, field

from pool.manifest import Job


@dataclass(eq=False)
class Task:
    """A job, or an install or a build that jobs need."""

    name: str
    command: str = ""
    job: Job | None = None
    needs: list["Task"] = field(default_factory=list)
    locks: set[str] = field(default_factory=set)
    load: float = 1  # It is in CPU cores.
    expected_s: float = 0
    timeout_s: float = math.inf
    niceness: int = 0
    alone: bool = False
    start_before_s: float = math.inf  # It counts from the start of the run.
    variables: dict[str, str] = field(default_factory=dict)


class Schedule:
    """Starts tasks in the given order while a part of a core is free, passing over those that have to wait."""

    def __init__(self, tasks: list[Task], cores: float) -> None:
        self.pending, self.cores = list(tasks), cores
        self.running: list[Task] = []
        self.passed: set[Task] = set()

    def start_next(self, remaining_s: float = math.inf, elapsed_s: float = 0) -> Task | None:
        if any(task.alone for task in self.running) or sum(task.load for task in self.running) > self.cores - 0.2:
            return None
        held = {lock for task in self.running for lock in task.locks}
        for task in self.pending:
            if elapsed_s >= task.start_before_s:
                continue
            if not self.passed.issuperset(task.needs) or task.locks & held or task.expected_s >= remaining_s:
                continue
            if task.alone and self.running:
                if all(other.job for other in self.running):
                    return None
                continue  # Waiting for a long build would leave the pool idle.
            self.pending.remove(task)
            self.running.append(task)
            return task
        return None

    def finish(self, task: Task, passed: bool) -> None:
        """The tasks that need a failed one stay pending."""
        self.running.remove(task)
        if passed:
            self.passed.add(task)

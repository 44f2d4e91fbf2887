"""Orders the jobs of CI, so that a machine too slow for all of them omits the least important."""

import math

from pool.changes import affected_jobs
from pool.history import changed_paths, head, last_known_pass
from pool.manifest import Job, Manifest
from pool.schedule import Task


def is_essential(manifest: Manifest, job: Job) -> bool:
    return job.group == "ci" or job.is_first_tier or job.is_selected_by(manifest.rules.essential)


def rotated(jobs: list[Job], commit: str) -> list[Job]:
    """Each commit starts at another job, so successive runs that end early omit different ones."""
    start = int(commit, 16) % len(jobs) if jobs else 0
    return jobs[start:] + jobs[:start]


def in_ci_order(manifest: Manifest, jobs: list[Job]) -> list[Job]:
    """Returns the essential jobs, then those that the changes since lint's last recorded pass can affect, then the others."""
    root = manifest.root
    changed = {job.name for job in affected_jobs(manifest, changed_paths(root, last_known_pass(root, "lint") or "HEAD"))}
    others = rotated([job for job in jobs if not is_essential(manifest, job)], head(root))
    return [job for job in jobs if is_essential(manifest, job)] + sorted(others, key=lambda job: job.name not in changed)


def limit_starts(manifest: Manifest, tasks: list[Task], seconds: float) -> None:
    """After `seconds`, only the essential jobs may start, with their builds and installs. Those move to the front."""
    exempt = {one for task in tasks if task.job and is_essential(manifest, task.job) for one in (task, *task.needs)}
    for task in tasks:
        task.start_before_s = math.inf if task in exempt else seconds
    tasks.sort(key=lambda task: (task.alone, -task.start_before_s))  # A job that runs alone drains the pool, so it stays last.

"""./dev test due: runs the rotating jobs that have waited longest, in a clone of the last commit."""

import datetime
import fcntl
import os
import zlib
from pathlib import Path

from pool.history import commits_since, git, head
from pool.manifest import Job, Manifest, UsageError
from pool.plan import Plan, core_count, load_of, set_up
from pool.records import LAST_PASSED, Record, read_costs, read_records, write_costs, write_records
from pool.report import Report
from pool.results import Result
from pool.runner import Runner, scratch_directory
from pool.schedule import Task

STALE_COMMITS = 250


def seed_for(job: Job, commit: str, record: Record) -> str:
    """A job keeps a seed that failed until it passes with it."""
    if record.failed_seed != "-":
        return record.failed_seed
    return str(zlib.crc32(f"{commit} {job.name} {record.last_tried}".encode()) // 4 + 1)


def choose(jobs: list[Job], records: dict[str, Record], seconds: float, cores: float) -> list[Job]:
    """Returns the jobs that were tried longest ago, after those of CI, whose next run a recorded pass shortens.

    Ordering by attempts keeps a failing job from blocking the others. Besides `release`, one preset is built at most. The jobs
    would fill the time twice, since some are quicker than expected and others wait for a build.
    """
    chosen, presets, left = [], {"", "release"}, 2 * seconds * cores
    for job in sorted(jobs, key=lambda job: (job.group != "ci", records.get(job.name, Record()).last_tried)):
        if left <= 0 or job.cost.wall_seconds >= seconds or len(presets | {job.preset}) > 3:
            continue
        chosen.append(job)
        presets.add(job.preset)
        if job.preset in ("", "release"):
            left -= job.cost.wall_seconds * load_of(job)
    return chosen


def record_attempt(root: Path, manifest: Manifest, task: Task, commit: str, outcome: str) -> None:
    """Rewrites the table at once, so that an interrupted run keeps its progress."""
    known = read_records(root)
    records = {job.name: known.get(job.name, Record()) for job in manifest.group("ci", "full")}
    now, seed = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ"), task.variables.get("STROM_SEED", "-")
    record = records[task.name]._replace(last_tried=now, outcome=outcome)
    if outcome == "passed":
        record = record._replace(passed_at=commit, failed_seed="-")
    elif outcome == "failed":
        record = record._replace(failed_seed=seed)
    write_records(root, records | {task.name: record})


def outcome_of(result: Result) -> str:
    return "failed" if result.failed else "skipped" if result.skipped and not result.passed else "passed"


def print_overdue(root: Path, manifest: Manifest) -> None:
    known = read_records(root)
    records = {job.name: known.get(job.name, Record()) for job in manifest.group("ci", "full")}
    ages = {commit: commits_since(root, commit) for commit in {record.passed_at for record in records.values()}}
    stale = [name for name, record in records.items() if (ages[record.passed_at] or 0) > STALE_COMMITS]
    lists = {f"last passed over {STALE_COMMITS} commits ago": stale}
    for outcome in ("failed", "blocked", "unfinished"):
        lists[f"{outcome} at the last attempt"] = [name for name, record in records.items() if record.outcome == outcome]
    for label, names in lists.items():
        if names:
            print(f"{label}: {' '.join(names)}")
    if unknown := sum(ages[record.passed_at] is None for record in records.values()):
        print(f"{unknown} of {len(records)} rotating jobs have no known pass; see {LAST_PASSED}")


def check_out(root: Path) -> Path:
    """The clone keeps its builds, so a build that one run stops goes on in a later one."""
    clone = root / "build/due"
    git(root, "init", "--quiet", str(clone))
    git(clone, "fetch", "--quiet", "--update-shallow", str(root), "HEAD")
    git(clone, "checkout", "--quiet", "--force", "-B", "due", "FETCH_HEAD")
    git(clone, "clean", "--quiet", "--force", "-d")
    return clone


class Rotation:
    """One run. Its time starts when the product is built, since nothing could be tested on a new machine otherwise."""

    def __init__(self, root: Path, manifest: Manifest, seconds: float) -> None:
        self.root, self.manifest, self.seconds = root, manifest, seconds
        self.commit, self.report, self.runner = head(manifest.root), Report(), Runner(manifest.root)
        self._unrecorded: dict[Task, Job] = {}

    def run(self, plan: Plan) -> None:
        records = read_records(self.root)
        self._unrecorded = {task: task.job for task in plan.tasks if task.job}
        for task, job in self._unrecorded.items():
            seed = seed_for(job, self.commit, records.get(job.name, Record()))
            task.variables |= {"STROM_SEED": seed, "STROM_CRASH_SEED": seed}
            task.niceness = 0  # The developer's builds would starve it.
        oldest = [task for task, job in self._unrecorded.items() if job.group == "full"][:1]
        self.runner.run([plan.product] if plan.product else [], self.report.add)
        if self.report.failures():
            return
        print(f"testing {self.commit} for {self.seconds / 60:g} minutes")
        self.runner.run([task for task in plan.tasks if task is not plan.product], self._on_result, self.seconds)
        if not self.runner.interrupted:
            self._record(oldest, "unfinished")  # If it has no result, no later run would give it a better place.

    def _on_result(self, result: Result) -> None:
        task = result.task
        self.report.add(result)
        waiting = [other for other in self._unrecorded if task is other or task in other.needs]
        if result.unfinished:
            # What had less than half of the time keeps its place, and so starts earlier in the next run.
            if not self.runner.interrupted and result.cost.wall_seconds >= self.seconds / 2:
                presets = set() if task.job else task.locks - {"build/release"}
                waiting += [other for other, job in self._unrecorded.items() if f"build/{job.preset}" in presets]
                self._record(waiting, "unfinished")
        elif task.job:
            self._record(waiting, outcome_of(result))
            if result.failed:
                print(f"  run it again: STROM_SEED={task.variables['STROM_SEED']} ./dev test {task.name}")
            elif task.job.group == "full":
                write_costs(self.root, {task.name: result.cost} | read_costs(self.root))
        elif result.failed:
            self._record(waiting, "blocked")

    def _record(self, tasks: list[Task], outcome: str) -> None:
        for task in tasks:
            if self._unrecorded.pop(task, None):
                record_attempt(self.root, self.manifest, task, self.commit, outcome)


def rotate(root: Path, seconds: float, parts: list[str]) -> int:
    manifest = Manifest(check_out(root))
    candidates = manifest.select(parts, full=True) if parts else manifest.group("ci", "full")
    jobs = choose(candidates, read_records(root), seconds, core_count())
    set_up(manifest, jobs)
    rotation = Rotation(root, manifest, seconds)
    with scratch_directory(manifest.root) as scratch:
        rotation.run(Plan(manifest, jobs, scratch))
    rotation.report.print_costs()
    print_overdue(root, manifest)
    if too_long := [job.name for job in candidates if job.cost.wall_seconds >= seconds]:
        print(f"too long for {seconds / 60:g} minutes (./dev test due MINUTES PART): {' '.join(too_long)}")
    return rotation.report.conclude(rotation.runner.interrupted)


def run_due(root: Path, minutes: float, parts: list[str]) -> int:
    for name in ("STROM_BIN", "STROM_BUILD"):  # A pass is recorded for the commit, so only its own build may be tested.
        os.environ.pop(name, None)
    (root / "build").mkdir(exist_ok=True)
    with (root / "build/due.lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise UsageError("./dev test due is already running in this checkout") from None
        return rotate(root, minutes * 60, parts)

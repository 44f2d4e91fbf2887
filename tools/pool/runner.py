"""Runs tasks as supervised processes."""

import contextlib
import math
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from pool.manifest import MANIFEST
from pool.plan import core_count
from pool.records import Cost
from pool.results import Result
from pool.schedule import Schedule, Task

SUPERVISOR = Path(__file__).with_name("supervisor.py")
POLL_S = 0.05
NOT_INHERITED = ("PYTHONDONTWRITEBYTECODE", "GTEST_SHARD_INDEX", "GTEST_TOTAL_SHARDS", "STROM_TEST_SLICE")


def remove_tree(path: Path) -> None:
    subprocess.run(["rm", "-rf", "--one-file-system", path], stderr=subprocess.DEVNULL, check=False)


def make_directory() -> Path:
    """Tests run servers as other users, and sockets need short paths."""
    path = Path(tempfile.mkdtemp(prefix="strom."))
    path.chmod(0o1777)
    return path


@contextlib.contextmanager
def scratch_directory(root: Path) -> Iterator[Path]:
    (root / "build").mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="test-run.", dir=root / "build") as directory:
        os.chmod(directory, 0o755)
        yield Path(directory)


class Process:
    def __init__(self, task: Task, root: Path) -> None:
        self.task, self.begin, self.stopped, self.timed_out = task, time.monotonic(), False, False
        self.temporary, self.log = make_directory(), root / "build/test-logs" / f"{task.name}.log"
        self.install_log = self.temporary / "installs"
        self.install_log.touch()
        self.log.parent.mkdir(parents=True, exist_ok=True)
        self.log.unlink(missing_ok=True)
        variables = {name: value for name, value in os.environ.items() if name not in NOT_INHERITED} | task.variables
        variables |= {"TMPDIR": str(self.temporary), "STROM_INSTALL_LOG": str(self.install_log), "PWD": str(root)}
        variables["STROM_LAKE_CACHE_DIR"] = str(self.temporary)
        command = [sys.executable, "-IS", str(SUPERVISOR), str(task.niceness), task.command]
        # Linux divides the CPU among sessions first, so other jobs cannot starve this one's low-priority lake workers. Tasks
        # that should yield share the pool's session. So do those that run alone, which may need its terminal for sudo.
        separate = os.setpgrp if task.niceness or task.alone else os.setsid
        with self.log.open("ab") as log:
            self.child = subprocess.Popen(
                command,
                cwd=root,
                env=variables,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                preexec_fn=separate,  # noqa: PLW1509 (the pool has no threads)
            )

    def stop(self) -> None:
        if not self.stopped:
            self.stopped = True
            os.kill(self.child.pid, signal.SIGTERM)

    def poll(self) -> Result | None:
        pid, status, usage = os.wait4(self.child.pid, os.WNOHANG)
        elapsed = time.monotonic() - self.begin
        if not pid:
            if elapsed > self.task.timeout_s and not self.stopped:
                self.timed_out = True
                self.stop()
            return None
        self.child.returncode = os.waitstatus_to_exitcode(status)
        result = Result(self.task, self.log, Cost(usage.ru_utime + usage.ru_stime, elapsed))
        result.unfinished = self.stopped and not self.timed_out
        if not result.unfinished:
            result.judge(self.child.returncode, self.timed_out)
        return result


class Runner:
    """After SIGINT, SIGTERM or SIGHUP, `run` stops its tasks and starts no more."""

    def __init__(self, root: Path) -> None:
        self.root, self.interrupted = root, False
        self._passed: set[Task] = set()
        self._installs: dict[Task, set[str]] = {}
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:
                signal.signal(number, self._interrupt)

    def _interrupt(self, *_: object) -> None:
        self.interrupted = True

    def run(self, tasks: list[Task], on_result: Callable[[Result], None], seconds: float = math.inf) -> list[Task]:
        """Returns the tasks that did not start. What passed in earlier calls satisfies the needs of these tasks."""
        schedule, begin = Schedule(tasks, core_count()), time.monotonic()
        schedule.passed = self._passed
        processes: list[Process] = []
        while True:
            elapsed = time.monotonic() - begin
            remaining = 0 if self.interrupted else seconds - elapsed
            while task := schedule.start_next(remaining, elapsed):
                processes.append(Process(task, self.root))
                if task.name.startswith("build/"):
                    print(f"+ {task.name}, see {os.path.relpath(processes[-1].log)}")
            if not processes:
                return schedule.pending
            time.sleep(POLL_S)
            for process in list(processes):
                if result := process.poll():
                    processes.remove(process)
                    self._conclude(process, result)
                    schedule.finish(process.task, result.ok)
                    on_result(result)
                elif remaining <= 0:
                    process.stop()

    def _conclude(self, process: Process, result: Result) -> None:
        task = process.task
        used = self._installs[task] = set(process.install_log.read_text().splitlines())
        process.install_log.unlink()
        result.log.with_name(f"{result.log.stem}.installs").write_text("".join(f"{name}\n" for name in sorted(used)))
        if result.failed and any(process.temporary.iterdir()):
            with result.log.open("a") as log:
                print(f"temporary files are kept in {process.temporary}", file=log)
        else:
            remove_tree(process.temporary)
        undeclared = used.difference(*(self._installs[need] for need in task.needs))
        if task.job and undeclared and not result.unfinished:
            result.fail(f"undeclared install: {', '.join(sorted(undeclared))}; add it to [installs] in {MANIFEST}")

"""Turns jobs into tasks, with the installs and builds that they need."""

import os
import shlex
import subprocess
from pathlib import Path

from pool.manifest import PRODUCT, Job, Manifest, matches
from pool.schedule import Task

# A job that mostly waits still needs a core at times. This admits five jobs on two cores.
MIN_LOAD = 0.4
LOW_PRIORITY = 19  # The lake workers under test have a niceness of 10.
INSTALL_TIMEOUT_S = 3600


def core_count() -> float:
    return float(os.environ.get("STROM_TEST_CORES", len(os.sched_getaffinity(0))))


def load_of(job: Job) -> float:
    return max(MIN_LOAD, job.cost.cpu_seconds / job.cost.wall_seconds)


def set_up(manifest: Manifest, jobs: list[Job]) -> None:
    """Installs system packages in the foreground, since sudo may need the terminal and dpkg must not be killed."""
    needed = [install.setup for install in manifest.installs.values() if any(map(install.serves, jobs))]
    packages = manifest.first_tier.setup if all(job.is_first_tier for job in jobs) else manifest.rules.setup
    if not all(matches(job.name, ["full/fresh"]) for job in jobs):  # That part has a system of its own.
        subprocess.run(["bash", "-ec", "\n".join([packages, *needed])], cwd=manifest.root, check=True)


def hide_programs(directory: Path, names: list[str]) -> Path:
    """Returns a directory for PATH in which these programs fail, as they do on a system with only the first tier's packages."""
    directory.mkdir()
    for name in names:
        (directory / name).write_text(f"#!/bin/sh\necho 'a test of the first tier must not run {name}' >&2\nexit 127\n")
        (directory / name).chmod(0o755)
    return directory


class Plan:
    """`tasks` has the jobs in the given order, each after what it needs. `scratch` gets the copies of the executables."""

    def __init__(self, manifest: Manifest, jobs: list[Job], scratch: Path) -> None:
        self._manifest, self._jobs, self._programs = manifest, jobs, scratch / "bin"
        self._absent = hide_programs(scratch / "absent", manifest.first_tier.absent_programs)
        self._preparations: dict[str, Task] = {}
        self.tasks: list[Task] = []
        # The product comes first, so that its tests run while the other targets compile.
        self.product = self._product() if any(job.build == PRODUCT for job in jobs) else None
        for job in jobs:
            self.tasks.append(self._task_of(job))

    def _task_of(self, job: Job) -> Task:
        rules, (number, count) = self._manifest.rules, job.slice
        task = Task(job.name, job.command, job, load=load_of(job), expected_s=job.cost.wall_seconds)
        task.timeout_s, task.alone = job.suite.timeout_minutes * 60, matches(job.name, rules.alone)
        task.niceness = LOW_PRIORITY if matches(job.name, rules.low_priority) else 0
        task.locks = {lock for lock, patterns in rules.locks.items() if matches(job.name, patterns)}
        task.variables = {"STROM_TEST_SLICE": f"{number}/{count}"}
        if count > 1:
            task.variables |= {"GTEST_SHARD_INDEX": str(number - 1), "GTEST_TOTAL_SHARDS": str(count)}
        if job.build == PRODUCT:
            task.needs.append(self._product())
            task.variables["STROM_BIN"] = str(self._programs / "strom")
        elif job.build:
            task.needs.append(self._build(job))
        if job.is_first_tier:
            task.variables["PATH"] = f"{self._absent}:{os.environ['PATH']}"
        task.needs += [self._install(name) for name, install in self._manifest.installs.items() if install.serves(job)]
        return task

    def _once(self, task: Task) -> Task:
        if task.name not in self._preparations:
            self._preparations[task.name] = task
            self.tasks.append(task)
        return self._preparations[task.name]

    def _compile(self, name: str, preset: str, targets: list[str], then: str = "") -> Task:
        rules = self._manifest.rules
        command = f"preset={preset} targets='{' '.join(targets)}'\n{rules.build}\n{then}"
        return self._once(Task(f"build/{name}", command, locks={f"build/{preset}"}, load=MIN_LOAD, niceness=LOW_PRIORITY))

    def _product(self) -> Task:
        given = os.environ.get("STROM_BIN")
        binary = Path(given).absolute() if given else self._manifest.root / "build/release/strom"
        source, beside, copies = (shlex.quote(str(path)) for path in (binary, binary.parent, self._programs))
        copy = f"mkdir {copies}; cp {source} {copies}/strom\n"
        copy += f'for file in {beside}/strom-{{lake,etcd}}; do [ ! -e "$file" ] || cp "$file" {copies}; done'
        if given:
            return self._once(Task("copy/STROM_BIN", copy))
        return self._compile("product", "release", ["strom_product"], copy)

    def _build(self, job: Job) -> Task:
        """The targets of the default jobs are small, so one build has them all and can use every core."""
        preset, *targets = job.build.split()
        if job.group != "default":
            task = self._compile("-".join([preset, *targets]), preset, targets)
            task.load = core_count() / 2  # Other jobs would otherwise starve it until the time of `due` is over.
            return task
        builds = [other.build.split() for other in self._jobs if other.group == "default" and other.build not in ("", PRODUCT)]
        return self._compile(preset, preset, sorted({target for first, *rest in builds if first == preset for target in rest}))

    def _install(self, name: str) -> Task:
        """A failed install is tried once more, since downloads can fail."""
        install = self._manifest.installs[name]
        commands = install.commands + ([shlex.join(["tests/support/call", *install.calls])] if install.calls else [])
        command = "\n".join(f"{{ {line}; }} || {{ {line}; }}" for line in commands)
        task = Task(f"install/{name}", command, locks={install.lock}, load=MIN_LOAD, timeout_s=INSTALL_TIMEOUT_S)
        task.niceness = LOW_PRIORITY if install.lock == "compile" else 0
        return self._once(task)

"""Reads tests/suites.toml, whose first comment describes the format, into jobs."""

import shlex
import tomllib
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from itertools import product
from pathlib import Path

from pool.records import Cost, read_costs

MANIFEST = "tests/suites.toml"
PRODUCT = "release strom_product"


class UsageError(Exception):
    pass


def matches(name: str, patterns: Iterable[str]) -> bool:
    """A pattern selects the names that it matches, and everything below them."""
    return any(fnmatchcase(name, pattern + rest) for pattern in patterns for rest in ("", "/*"))


@dataclass
class Suite:
    name: str
    command: str
    files: str = ""
    covers: str = ""
    exclude: list[str] = field(default_factory=list)
    containing: str = ""
    include: list[str] = field(default_factory=list)
    main_cases: dict[str, str] = field(default_factory=dict)
    each: list[str] = field(default_factory=lambda: [""])
    slices: int | dict[str, int] = 1
    build: str = PRODUCT
    cpu: float = 30
    wall: float = 60
    timeout_minutes: float = 30
    counted: bool = True

    def parts_of(self, value: str) -> dict[str, str]:
        """Returns the suffixes of each job's name and command. The jobs of a divided file have each of its cases once."""
        if not (cases := self.main_cases.get(value)):
            return {"": ""}
        return {"/main": f" -k {shlex.quote(cases)}", "/rest": f" -k {shlex.quote(f'not ({cases})')}"}


@dataclass
class Job:
    name: str
    group: str  # It is "default", "ci" or "full".
    command: str
    file: str
    slice: tuple[int, int]
    build: str
    cost: Cost
    suite: Suite
    is_first_tier: bool = False

    @property
    def preset(self) -> str:
        return self.build.partition(" ")[0]

    def is_selected_by(self, patterns: Collection[str]) -> bool:
        """A pattern that begins with tests/ selects jobs by their file, and any other by their name."""
        paths = [pattern.rstrip("/") for pattern in patterns if pattern.startswith("tests/")]
        return matches(self.name, patterns) or matches(self.file, paths)


@dataclass
class Install:
    jobs: list[str]
    first_tier: bool = False
    setup: str = ""
    lock: str = "download"
    commands: list[str] = field(default_factory=list)
    calls: list[str] = field(default_factory=list)

    def serves(self, job: Job) -> bool:
        return job.is_selected_by(self.jobs) and (self.first_tier or not job.is_first_tier)


@dataclass
class FirstTier:
    jobs: list[str] = field(default_factory=lambda: ["*"])
    exclude: list[str] = field(default_factory=list)
    budget_cpu_minutes: float = 16
    setup: str = "true"
    absent_programs: list[str] = field(default_factory=list)


@dataclass
class Area:
    sources: list[str]
    jobs: list[str]


@dataclass
class Rules:
    essential: list[str] = field(default_factory=list)
    smoke: list[str] = field(default_factory=list)
    alone: list[str] = field(default_factory=list)
    low_priority: list[str] = field(default_factory=list)
    locks: dict[str, list[str]] = field(default_factory=dict)
    build: str = "true"
    setup: str = "true"


class Manifest:
    def __init__(self, root: Path) -> None:
        self.root, self.costs = root, read_costs(root)
        try:
            tables = tomllib.loads((root / MANIFEST).read_text())
            self.installs = {name: Install(**table) for name, table in tables.pop("installs", {}).items()}
            self.areas = {name: Area(**table) for name, table in tables.pop("areas", {}).items()}
            suites = [(group, Suite(**table)) for group in ("default", "ci", "full") for table in tables.pop(group, [])]
            self.first_tier = FirstTier(**tables.pop("first_tier", {}))
            self.rules = Rules(**tables)
        except (tomllib.TOMLDecodeError, TypeError) as error:
            raise UsageError(f"invalid {MANIFEST}: {error}") from None
        self.jobs = [job for group, suite in suites for job in self._expand(group, suite)]
        for job in self.group("default"):
            job.is_first_tier = job.is_selected_by(self.first_tier.jobs) and not job.is_selected_by(self.first_tier.exclude)

    def _files(self, suite: Suite) -> dict[str, str]:
        files: dict[str, str] = {}
        for value in suite.each:
            paths = sorted(self.root.glob(suite.files.replace("{}", value)))
            if value and not paths:
                raise UsageError(f"invalid {MANIFEST}: no file matches {suite.files.replace('{}', value)}")
            files |= {path.stem.partition("_")[2]: str(path.relative_to(self.root)) for path in paths}
        return files

    def _expand(self, group: str, suite: Suite) -> Iterator[Job]:
        files = self._files(suite) if suite.files else dict.fromkeys(suite.each, "")
        for value, file in files.items():
            if matches(value, suite.exclude):
                continue
            if suite.containing and value not in suite.include and suite.containing not in (self.root / file).read_text():
                continue
            base, command, build = (text.replace("{}", value) for text in (suite.name, suite.command, suite.build))
            command = command.replace("{file}", file)
            count = suite.slices if isinstance(suite.slices, int) else suite.slices.get(value, 1)
            for (part, selection), number in product(suite.parts_of(value).items(), range(1, count + 1)):
                name = ("full/" if group == "full" else "") + base + part + (f"/{number}" if count > 1 else "")
                cost = self.costs.get(name, Cost(suite.cpu, suite.wall))
                yield Job(name, group, command + selection, file, (number, count), build, cost, suite)

    def group(self, *groups: str) -> list[Job]:
        return [job for job in self.jobs if job.group in groups]

    def first_jobs(self) -> list[Job]:
        return [job for job in self.jobs if job.is_first_tier]

    def parts(self, *groups: str) -> str:
        return " ".join(dict.fromkeys(job.name.removeprefix("full/").split("/")[0] for job in self.group(*groups)))

    def select(self, patterns: list[str], full: bool = False) -> list[Job]:
        """A part that only `full` has can be named without that word."""
        chosen: dict[str, Job] = {}
        for pattern in patterns:
            found = [] if full else [job for job in self.group("default", "ci") if job.is_selected_by([pattern])]
            in_full = pattern if pattern.startswith(("full/", "tests/")) else f"full/{pattern}"
            found = found or [job for job in self.group("full") if job.is_selected_by([in_full])]
            if not found:
                parts = self.parts("full" if full else "default")
                raise UsageError(f"part '{pattern}' not found; valid values: {parts}. --dry-run lists a part's jobs")
            chosen |= {job.name: job for job in found}
        return list(chosen.values())

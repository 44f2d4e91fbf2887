"""The rules of tools/check that keep the manifest complete and the process tests in their areas."""

import collections
import re
import tomllib
from collections.abc import Iterator
from pathlib import Path

from pool.changes import imported_modules, process_area
from pool.manifest import MANIFEST, Manifest, matches
from pool.records import COSTS

INSTALLER = re.compile(
    r"""["'](mvn|micromamba|pip|cargo|npm|apt-get)["'],|^[^#\n]*\b(mvn -|cargo build|-m pip |tools/pip|npm ci)""", re.M
)


def unselected_tests(manifest: Manifest, paths: list[str]) -> Iterator[str]:
    default = "".join(f"{job.command} " for job in manifest.group("default"))
    anywhere = "".join(f"{job.command} " for job in manifest.jobs)
    files = {group: {job.file or job.suite.covers for job in manifest.group(group)} for group in ("default", "full")}
    for path in paths:
        missing = []
        if re.fullmatch(r"tests/(.*/)?test_\w+\.py", path):
            # tests/pool/test_tiers.py asks pytest whether a file with long cases also has others.
            group = "full" if "mark.full" in (manifest.root / path).read_text() else "default"
            missing = [f"{group} job"] * (not matches(path, files[group]))
        elif re.fullmatch(r"tests/cluster/cases_\w+\.py", path):
            missing = ["default job"] * (path not in files["default"])
        elif found := re.fullmatch(r"(?:(?:src|tests)/(\w+)|apps)/.*_test\.cc", path):
            is_built = not path.startswith("apps/strom-lake/")
            missing = ["default job"] * (not is_built or f"tools/unit release {found[1] or 'app'} " not in default)
        elif path.endswith("CMakeLists.txt"):
            names = re.findall(r"add_test\(NAME (\w+)", (manifest.root / path).read_text())
            missing = [f"default job for {name}" for name in names if f"tools/unit release {name} " not in default]
        elif found := re.fullmatch(r"tests/compat/(.*)/program", path):
            missing = ["job"] * (f"tests/compat/run {found[1]} " not in anywhere)
        elif re.fullmatch(r"tests/(?!bench/).*/run", path):
            missing = ["job"] * (f"{path} " not in anywhere)
        yield from (f"{path}:1: {MANIFEST} has no {what} that runs it" for what in missing)


def manifest_mistakes(manifest: Manifest, paths: list[str]) -> Iterator[str]:
    rules, names = manifest.rules, collections.Counter(job.name for job in manifest.jobs)
    yield from (f"{MANIFEST}: duplicate job {name}" for name, count in names.items() if count > 1)
    lists = [rules.smoke, rules.alone, rules.low_priority, *rules.locks.values()]
    for pattern in sorted({pattern for patterns in lists for pattern in patterns}):
        if not any(matches(name, [pattern]) for name in names):
            yield f"{MANIFEST}: no job matches {pattern}"
    lists = [rules.essential, manifest.first_tier.jobs, manifest.first_tier.exclude]
    lists += [install.jobs for install in manifest.installs.values()] + [area.jobs for area in manifest.areas.values()]
    for pattern in sorted({pattern for patterns in lists for pattern in patterns}):
        if not any(job.is_selected_by([pattern]) for job in manifest.jobs):
            yield f"{MANIFEST}: no job matches {pattern}"
    for pattern in (pattern for area in manifest.areas.values() for pattern in area.sources):
        if not any(matches(path, [pattern]) for path in paths):
            yield f"{MANIFEST}: no file matches {pattern}"


def first_tier_mistakes(manifest: Manifest) -> Iterator[str]:
    jobs, budget = manifest.first_jobs(), manifest.first_tier.budget_cpu_minutes
    for job in jobs:
        if job.name not in manifest.costs:
            yield f"{COSTS}: the cost of {job.name} is missing; run ./dev test {job.name} --record"
    if (minutes := sum(job.cost.cpu_seconds for job in jobs) / 60) > budget:
        yield f"{MANIFEST}: the first tier costs {minutes:.2f} CPU minutes, expected at most {budget:g}; leave a job to `all`"
    for area in sorted({process_area(job.file) for job in manifest.jobs} - {"", *(process_area(job.file) for job in jobs)}):
        yield f"{MANIFEST}: the first tier has no job of {area}; add the one that tests its main path"


def hidden_installs(manifest: Manifest, paths: list[str]) -> Iterator[str]:
    for path in paths:
        if re.fullmatch(r"tests/(process|support|console|cluster|compat)/[\w/.-]*?(\.py|(?<=/)\w+)", path):
            text = (manifest.root / path).read_text(errors="replace")
            if (found := INSTALLER.search(text)) and not re.search(r"STROM_INSTALL_LOG|\b(installed|report_use)\(", text):
                yield f"{path}:1: the pool cannot see its use of {found[1] or found[2]}; use tests/support/installs.py"


def layout_mistakes(manifest: Manifest, paths: list[str]) -> Iterator[str]:
    """Modules are imported by their bare names, so one pytest process can tell them apart only if those are unique."""
    shared = tomllib.loads((manifest.root / "pyproject.toml").read_text())["tool"]["pytest"]["ini_options"]["pythonpath"]
    modules: dict[str, str] = {}
    importing = []
    for path in sorted(paths):
        directory, name = str(Path(path).parent), Path(path).stem
        if directory == "tests/process" and Path(path).name not in ("README.md", "conftest.py", "run"):
            yield f"{path}:1: move it to tests/process/AREA, or to tests/support if several areas use it"
        elif path.endswith(".py") and directory in (*shared, "tests/process", process_area(path)):
            importing.append(path)
            if name not in ("conftest", "search_path") and modules.setdefault(name, path) != path:
                yield f"{path}:1: duplicate module name; rename it or {modules[name]}"
    for path in importing:
        for name in sorted(imported_modules(manifest.root / path) & modules.keys()):
            if process_area(modules[name]) not in ("", process_area(path)):
                yield f"{path}:1: it imports {modules[name]} from outside that area; move the shared code to tests/support"

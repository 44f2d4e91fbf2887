"""Selects the default jobs that changed files can affect."""

import re
from pathlib import Path

from pool.manifest import Job, Manifest, matches

EVERYTHING = ["*"]


def imported_modules(file: Path) -> set[str]:
    return set(re.findall(r"^\s*(?:from|import) (\w+)", file.read_text(), re.M))


def importers(root: Path, path: str) -> set[str]:
    """Returns the Python file and those under tests/ that import it, directly or not."""
    imports = {str(file.relative_to(root)): imported_modules(file) for file in root.glob("tests/**/*.py")}
    found = {path}
    while more := {file for file, modules in imports.items() if modules & {Path(one).stem for one in found}} - found:
        found |= more
    return found


def unit_tests_of(path: str) -> list[str]:
    top, _, rest = path.partition("/")
    return {"src": [f"unit/{rest.partition('/')[0]}"], "apps": ["unit/app"]}.get(top, [])


def process_area(path: str) -> str:
    """Returns the directory tests/process/AREA that has the path, or an empty string."""
    return found[1] if (found := re.match(r"(tests/process/\w+)/", path)) else ""


def area_jobs(manifest: Manifest, path: str) -> list[str]:
    fallback = [process_area(path)] if process_area(path) else EVERYTHING
    return next((area.jobs for area in manifest.areas.values() if matches(path, area.sources)), fallback)


def patterns_for(manifest: Manifest, path: str) -> list[str]:
    if path.endswith("_test.cc") and unit_tests_of(path):
        return unit_tests_of(path)
    if not re.fullmatch(r"tests/.*\.py", path):
        return area_jobs(manifest, path) + ([] if path.endswith(".md") else unit_tests_of(path))
    files = importers(manifest.root, path)
    patterns = [job.name for job in manifest.group("default") if files & {job.file, *job.command.split()}]
    for file in files - {job.file for job in manifest.jobs}:
        # A helper acts through the tests that import it. Fixtures and programs are used without an import.
        of_area = area_jobs(manifest, file)
        if of_area not in (EVERYTHING, [process_area(file)]) or file.endswith("/conftest.py") or not patterns:
            patterns += of_area
    return patterns


def affected_jobs(manifest: Manifest, paths: list[str]) -> list[Job]:
    patterns = set(manifest.rules.smoke)
    for path in paths:
        patterns.update(patterns_for(manifest, path))
        if patterns.issuperset(EVERYTHING):
            print(f"{path} can affect every default job")
            break
    return [job for job in manifest.group("default") if job.is_selected_by(patterns)]

"""The tracked tables that the pool maintains: the cost of each job, and when each rotating job last passed."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

COSTS, LAST_PASSED = "tests/costs.tsv", "tests/last-passed.tsv"


class Cost(NamedTuple):
    cpu_seconds: float
    wall_seconds: float


class Record(NamedTuple):
    passed_at: str = "unknown"  # It is a commit.
    last_tried: str = "-"  # It is a UTC time, and "-" sorts before any.
    outcome: str = "-"
    failed_seed: str = "-"


def _read(path: Path) -> list[list[str]]:
    return [line.split("\t") for line in path.read_text().splitlines()[1:] if line] if path.exists() else []


def _write(path: Path, columns: Sequence[str], rows: Mapping[str, Sequence[object]]) -> None:
    lines = [("job", *columns), *((name, *rows[name]) for name in sorted(rows))]
    partial = path.with_suffix(".partial")
    partial.write_text("".join("\t".join(map(str, line)) + "\n" for line in lines))
    partial.replace(path)


def read_costs(root: Path) -> dict[str, Cost]:
    return {name: Cost(float(cpu), float(wall)) for name, cpu, wall in _read(root / COSTS)}


def write_costs(root: Path, costs: Mapping[str, Cost]) -> None:
    _write(root / COSTS, Cost._fields, {name: [max(1, round(seconds)) for seconds in cost] for name, cost in costs.items()})


def read_records(root: Path) -> dict[str, Record]:
    return {name: Record(*fields) for name, *fields in _read(root / LAST_PASSED)}


def write_records(root: Path, records: Mapping[str, Record]) -> None:
    _write(root / LAST_PASSED, Record._fields, records)

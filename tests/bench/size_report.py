"""The tables and targets of size.py."""

from typing import NamedTuple

import page

LOAD_US, COPY_US, ROUND_GROWTH, COPY_BYTES_GROWTH = 4, 2.5, 1.5, 1.2
COLUMNS = ["Measurement", "Strom", "First run", "Elapsed", "Bytes read", "DuckDB", "Ratio", "Target", "Result"]


class Timing(NamedTuple):
    """A query's milliseconds: Strom's CPU time when repeated and at first, its elapsed time, and DuckDB's CPU time."""

    strom: float
    first: float
    elapsed: float
    duckdb: float


def query_target(name, lake_format, ordered_indexes):
    """Returns a limit and its unit, which is ms or a multiple of DuckDB's CPU time. Returns None if there is no target."""
    targets = {"count": (2, "×"), "group": (2, "×"), "key-join": (20, "ms"), "index-join": (20, "ms"), "tpch": (1.7, "×")}
    if lake_format == "iceberg":  # Paimon sorts by key, so its files cannot be pruned by time.
        targets |= {"hour": (3, "×"), "newest": (1, "×")}
    if ordered_indexes:
        targets |= {"newest": (10, "ms"), "page": (10, "ms")}
    return targets.get(name)


def verdict(value, limit, unit):
    return [f"at most {limit} {unit}", "met" if value <= limit else "missed"]


def megabytes(count):
    return f"{page.number(count / 1e6)} MB"


def begin_table(title, columns):
    print(f"\n### {title}\n\n{page.line(columns)}\n|---|{'---:|' * (len(columns) - 3)}---|---|", flush=True)


class Report:
    """Prints each row as soon as it is known."""

    def __init__(self):
        self.has_wrong_answer = False

    def begin(self, title):
        begin_table(title, COLUMNS)

    def add(self, title, figure, bytes_read=None, target=("", "")):
        read = "" if bytes_read is None else megabytes(bytes_read)
        print(page.line([title, figure, "", "", read, "", "", *target]), flush=True)

    def per_row(self, title, cpu_s, rows, limit, bytes_read=None):
        each = 1e6 * cpu_s / rows
        self.add(title, f"{page.number(each)} µs per row", bytes_read, verdict(each, limit, "µs"))

    def query(self, title, timing, target=None):
        strom, first, elapsed, duckdb = (f"{page.number(figure)} ms" for figure in timing)
        ratio = timing.strom / timing.duckdb
        result = verdict(ratio if target[1] == "×" else timing.strom, *target) if target else ["", ""]
        print(page.line([title, strom, first, elapsed, "", duckdb, f"{page.number(ratio)} ×", *result]), flush=True)

    def failed(self, title, reason):
        self.add(title, "", target=["", "failed: " + " ".join(str(reason).replace("|", "/").split())[:300]])

    def wrong(self, title, difference):
        self.has_wrong_answer = True
        self.add(title, "", target=["", f"**wrong answer**: {difference}"])


def print_scaling(title, lake_format, by_size):
    """`by_size` has the costs of "round" and "copy", where they were measured, for a smaller and a larger number of rows."""
    (few, small), (many, large) = sorted(by_size.items())
    if both := small.keys() & large.keys():
        begin_table(f"{title}: scaling", ["Measurement", f"{few:,} rows", f"{many:,} rows", "Ratio", "Target", "Result"])
    if "round" in both:
        figures = [1000 * costs["round"].cpu_s for costs in (small, large)]
        ratio = figures[1] / figures[0]
        target = verdict(ratio, ROUND_GROWTH, "×") if lake_format == "iceberg" else ["", ""]
        print(page.line(["A round of updates", *(f"{page.number(ms)} ms" for ms in figures), f"{page.number(ratio)} ×", *target]))
    if "copy" in both:
        figures = [costs["copy"].bytes_read for costs in (small, large)]
        ratio = figures[1] / max(figures[0], 1)
        target = verdict(ratio, round(COPY_BYTES_GROWTH * many / few, 1), "×")
        print(page.line(["Bytes read by the first copy", *map(megabytes, figures), f"{page.number(ratio)} ×", *target]))

"""Turns samples into the rows of the performance pages, and puts the scaling ratios into docs/internals/benchmarking.md."""
import pathlib
import re
from typing import NamedTuple

import figures
import paired

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
BENCHMARKING = DOCS / "internals/benchmarking.md"

LOG, KEYED, SERVER = "Log tables, against Fluss", "Primary-key tables, against Fluss", "Startup and memory, against Fluss"
CLUSTER, REMOTE = "Three servers, against Fluss", "Uploads to S3, against Fluss"
KAFKA, TOPICS = "Log tables, against Kafka", "Topics with Kafka's clients, against Kafka"
TRANSACTIONS = "Transactions of 10 records, against Kafka"
TLS = "TLS, against a plaintext listener"
INGEST = "Ingest from PostgreSQL, against Flink CDC"
MIRROR = "Mirrored topics, against MirrorMaker 2"
PRODUCTION = "Production: tables, against Fluss"
PRODUCTION_TOPICS = "Production: topics, against Kafka"
PRODUCTION_ITSELF = "Strom against itself; only the single-row appends are replicated"
LAKE, QUERY = "Lake tiering, against the Flink job", "SQL and loading, against DuckDB, Flink and pyarrow"

SERVER_GROUPS = {LOG: figures.LOG_FIGURES, KEYED: figures.KEYED_FIGURES, SERVER: figures.SERVER_FIGURES}
CLUSTER_GROUPS = {CLUSTER: figures.CLUSTER_FIGURES}
PRODUCTION_GROUPS = {PRODUCTION: figures.PRODUCTION_FIGURES, PRODUCTION_TOPICS: figures.PRODUCTION_TOPIC_FIGURES,
                     PRODUCTION_ITSELF: figures.PRODUCTION_ITSELF_FIGURES}

GROWTH_HEADER = "| Cost and workload | Sizes | Marginal cost ratio | Limit |\n|---|---|---:|---:|\n"

# The controls of these decide whether a run counts. Memory hardly depends on the host, and percentiles vary on any host.
TIMES_AND_RATES = ("s", "µs", "ns", "/ CPU s", "MB/s")
NOISY, COLD = "†", "‡"
LEGEND = f"""\
{NOISY} Strom against itself was outside {paired.CONTROL_LOW} to {paired.CONTROL_HIGH} in this row. \
{COLD} The peer's JVM was not yet warm, which may favour Strom."""


def number(value):
    """Three digits that count."""
    return f"{value:,.{0 if value >= 100 else 1 if value >= 10 else 2 if value >= 0.1 else 3}f}"


def line(cells):
    return "| " + " | ".join(cells) + " |"


def ratio_text(estimate):
    interval = "" if estimate.low is None else f" ({number(estimate.low)} – {number(estimate.high)})"
    return f"{number(estimate.ratio)} ×{interval}"


def parse_ratio(cells):
    """Returns the estimate in the last of these cells of a row."""
    return paired.Estimate(*(float(text.replace(",", "")) for text in re.findall(r"[\d.,]+", cells.split("|")[-1])))


class Row(NamedTuple):
    name: str
    title: str
    unit: str
    comparison: paired.Comparison
    steady: bool

    def cells(self):
        values = [f"{number(value)} {self.unit}".strip() for value in (self.comparison.strom, self.comparison.peer)]
        marks = NOISY * self.comparison.noisy + COLD * (not self.steady)
        return [self.title, *values, f"{ratio_text(self.comparison.estimate)} {marks}".strip()]


def rows_of(groups, results):
    """Returns a row for each figure of `groups` that was measured, whatever its ratio."""
    return [
        Row(name, title.format(**results["facts"]), unit, paired.compare(found["samples"], name, more), found["steady"])
        for group in groups.values()
        for name, title, unit, more in group
        for found in results["workloads"].values()
        if name in found["samples"][paired.STROM][0]
    ]


def fewest_pairs(results):
    return min(len(found["samples"][paired.STROM]) for found in results["workloads"].values())


def why_rejected(groups, results, publishing, min_pairs=paired.MIN_PAIRS):
    """Returns why the results must not be used, or None. A run with too few pairs for the page is not judged by its controls."""
    if fewest_pairs(results) < min_pairs:
        return f"a workload has {fewest_pairs(results)} pairs, expected at least {min_pairs}" if publishing else None
    judged = [row.comparison.noisy for row in rows_of(groups, results) if row.unit in TIMES_AND_RATES]
    if 2 * sum(judged) > len(judged):
        return (f"Strom against itself is outside {paired.CONTROL_LOW} to {paired.CONTROL_HIGH} in {sum(judged)} of {len(judged)} "
                "times and rates; stop other work on this machine, or raise --rounds")
    return None


def find(page, pattern):
    found = re.search(pattern, page, re.M)
    if not found:
        raise ValueError(f"the page has no match for {pattern}; restore that table")
    return found


def replaced(found, text):
    return found.string[:found.start(1)] + text + found.string[found.end(1):]


def describe(groups, results, details):
    """Returns the conditions of a run, as they stand above its rows."""
    workloads = results["workloads"].values()
    dates = " and ".join(sorted({found["date"] for found in workloads}))
    pairs = sorted({len(found["samples"][paired.STROM]) for found in workloads})
    steal = sum(found["steal"] * found["seconds"] for found in workloads) / sum(found["seconds"] for found in workloads)
    text = f"{pairs[0]}{f' to {pairs[-1]}' * (len(pairs) > 1)} pairs on {dates}, {details}, on {results['facts']['machine']}."
    text += f" Steal time {100 * steal:.1f} %"
    if controls := [row.comparison.control.ratio for row in rows_of(groups, results) if row.unit in TIMES_AND_RATES]:
        text += f"; controls of times and rates {number(min(controls))} to {number(max(controls))}"
    if shares := [paired.jit_share(found["samples"]) for found in workloads if "jit_share" in found["samples"][paired.PEER][0]]:
        text += f"; JIT compilers took {100 * min(shares):.1f} to {100 * max(shares):.1f} % of the peer's CPU time"
    return f"{text}."


def growth_row(name, found):
    sizes = "; ".join(f"{size:,}" for size in found["sizes"])
    limit = f"{found['limit']} ×" if found["limit"] else "–"
    return f"| {name} | {sizes} | {found['ratio']:.2f} × | {limit} |\n"


def with_growth(page, growth, machine, date):
    """Returns docs/internals/benchmarking.md with a new table of scaling ratios."""
    lines = "".join(growth_row(name, found) for name, found in growth.items())
    old = find(page, rf"^{re.escape(GROWTH_HEADER)}((?:\|.*\n)*\nMeasured on .*)")
    return replaced(old, f"{lines}\nMeasured on {date}: {machine}.")

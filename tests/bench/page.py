"""Puts results into the table of docs/performance.md, and the scaling ratios into docs/internals/benchmarking.md.

A benchmark replaces the rows of its groups and its line in the list of runs. It also rewrites the introduction and the method,
whose text is in this file. The rest of docs/internals/benchmarking.md is written by hand.
"""
import pathlib
import re
from typing import NamedTuple

import figures
import paired

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
PERFORMANCE, BENCHMARKING = DOCS / "performance.md", DOCS / "internals/benchmarking.md"

LOG, KEYED, SERVER = "Log tables, against Fluss", "Primary-key tables, against Fluss", "Startup and memory, against Fluss"
CLUSTER, REMOTE = "Three servers, against Fluss", "Uploads to S3, against Fluss"
KAFKA, TOPICS = "Log tables, against Kafka", "Topics with Kafka's clients, against Kafka"
TLS = "TLS, against a plaintext listener"
INGEST = "Ingest from PostgreSQL, against Flink CDC"
PRODUCTION = "Production: tables, against Fluss"
PRODUCTION_TOPICS = "Production: topics, against Kafka"
PRODUCTION_ITSELF = "Production: Strom against itself in the easier case"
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
{COLD} The peer's JVM had not reached a steady speed, which may favour Strom."""
INTRODUCTION = """\
Strom and each peer ran the same workloads on one machine. A ratio above 1 favours Strom. Its 95 % confidence interval follows in
parentheses, and **an interval that includes 1 does not show a difference**. "/ CPU s" means rows per second of server CPU time.
"""
UNPAIRED = """\
Rows without an interval are from unpaired runs. CPU times on their machine vary by up to a factor of two, so their
**ratios between 0.5 and 2 do not show a difference**.
"""
METHOD = f"""\
Strom, the peer and a second Strom stay up and alternate in short slices of each workload, so that changes in the host's speed affect all
three alike. A ratio is the median over at least nine pairs of adjacent slices; the other columns are each side's median. The second Strom
is the control: a run is discarded if Strom against itself is outside {paired.CONTROL_LOW} to {paired.CONTROL_HIGH} \
in most of its times and rates.

The peers are the Fluss 0.9.1 Java server and its Flink tiering job, Apache Kafka 4.4.0, and DuckDB reading the lake's Parquet files
directly. The servers run with default performance options and after a warm-up, and share the machine with their clients. The figures of a
single Fluss server include its coordinator and ZooKeeper.

The end-to-end latency ratios are large because Fluss holds a fetch of a single-replica table for up to 500 ms, while Strom responds when
rows arrive. The failover ratio holds for a crashed process; after a power loss, both wait for the metadata store's session.

[Benchmarking](internals/benchmarking.md) describes each workload. These commands measured the figures:
"""


def number(value):
    """Three digits that count."""
    return f"{value:,.{0 if value >= 100 else 1 if value >= 10 else 2 if value >= 0.1 else 3}f}"


def line(cells):
    return "| " + " | ".join(cells) + " |"


def ratio_text(estimate):
    interval = "" if estimate.low is None else f" ({number(estimate.low)} – {number(estimate.high)})"
    return f"{number(estimate.ratio)} ×{interval}"


def parse_ratio(row):
    """Returns the estimate in a row of the page."""
    return paired.Estimate(*(float(text.replace(",", "")) for text in re.findall(r"[\d.,]+", row.split("|")[4])))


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
        raise ValueError(f"the page has no match for {pattern}; restore its group titles and its list of runs")
    return found


def find_group(page, group):
    """Returns a match whose first group is the rows under a bold title."""
    return find(page, rf"^\| \*\*{re.escape(group)}\*\* \|.*\n((?:\| [^*].*\n)*)")


def replaced(found, text):
    return found.string[:found.start(1)] + text + found.string[found.end(1):]


def with_text(page):
    """Returns the page with the introduction, legend and method that its rows need."""
    rows = find(page, r"^\|---.*\n((?:\|.*\n)*)")[1]
    unpaired = any(parse_ratio(row).low is None for row in rows.splitlines() if not row.startswith("| **"))
    page = replaced(find(page, r"\A# .*\n\n((?:[^|\n].*\n|\n)*)"), f"{INTRODUCTION}{UNPAIRED * unpaired}\n")
    legend = f"{LEGEND}\n\n" if NOISY in rows or COLD in rows else ""
    return replaced(find(page, r"\|\n\n((?s:.*?)## Method\n(?s:.*?))^- `"), f"{legend}## Method\n\n{METHOD}\n")


def with_results(page, command, groups, results, details):
    """Returns the page with new rows for `groups`, and with the line that describes the run of `command`."""
    for group, listed in groups.items():
        rows = rows_of({group: listed}, results)
        page = replaced(find_group(page, group), "".join(line(row.cells()) + "\n" for row in rows))
    workloads = results["workloads"].values()
    dates = " and ".join(sorted({found["date"] for found in workloads}))
    steal = sum(found["steal"] * found["seconds"] for found in workloads) / sum(found["seconds"] for found in workloads)
    controls = [row.comparison.control.ratio for row in rows_of(groups, results) if row.unit in TIMES_AND_RATES]
    text = f"{fewest_pairs(results)} pairs on {dates}, {details}, on {results['facts']['machine']}. Steal time {100 * steal:.1f} %"
    if controls:
        text += f"; controls of times and rates {number(min(controls))} to {number(max(controls))}"
    return with_text(replaced(find(page, rf"^- `{re.escape(command)}`: (.*)"), f"{text}."))


def growth_row(name, found):
    sizes = "; ".join(f"{size:,}" for size in found["sizes"])
    limit = f"{found['limit']} ×" if found["limit"] else "–"
    return f"| {name} | {sizes} | {found['ratio']:.2f} × | {limit} |\n"


def with_growth(page, growth, machine, date):
    """Returns docs/internals/benchmarking.md with a new table of scaling ratios."""
    lines = "".join(growth_row(name, found) for name, found in growth.items())
    old = find(page, rf"^{re.escape(GROWTH_HEADER)}((?:\|.*\n)*\nMeasured on .*)")
    return replaced(old, f"{lines}\nMeasured on {date}: {machine}.")

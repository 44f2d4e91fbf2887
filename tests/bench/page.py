"""Puts results into the table of docs/performance.md, and the scaling ratios into docs/benchmarking.md.

A benchmark replaces the rows of its groups and its line in the list of runs. The rest of both pages is written by hand.
"""
import datetime
import os
import pathlib
import platform
import re
import statistics

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
PERFORMANCE, BENCHMARKING = DOCS / "performance.md", DOCS / "benchmarking.md"

# A figure has a name in the results, a title, a unit, and whether more is better.
LOG_FIGURES = [
    ("append_cpu_s_per_gb", "Append, CPU time per GB", "s", False),
    ("append_mb_per_s", "Append, throughput", "MB/s", True),
    ("append_of_bare", "Append, share of baseline throughput", "%", True),
    ("scan_cpu_s_per_gb", "Scan, CPU time per GB", "s", False),
    ("scan_mb_per_s", "Scan, throughput", "MB/s", True),
    ("scan_of_bare", "Scan, share of baseline throughput", "%", True),
    ("disk_scan_cpu_s_per_gb", "Cold scan ({log} log), CPU time per GB", "s", False),
    ("disk_scan_mb_per_s", "Cold scan, throughput", "MB/s", True),
    ("fan_out_cpu_s_per_gb", "Fan-out to ten readers, CPU time per GB", "s", False),
    ("projected_per_cpu_s", "Projection of 1 of 20 columns, rows", "/ CPU s", True),
    ("latency_p50_ms", "End-to-end latency (append to read), p50", "ms", False),
    ("latency_p99_ms", "End-to-end latency, p99", "ms", False),
    ("latency_p99_9_ms", "End-to-end latency, p99.9", "ms", False),
    ("java_latency_p50_ms", "End-to-end latency with the Java client, p50", "ms", False),
    ("java_latency_p99_ms", "End-to-end latency with the Java client, p99", "ms", False),
]
KEYED_FIGURES = [
    ("put_new_per_cpu_s", "Insert of {keyed_rows} rows, in memory", "/ CPU s", True),
    ("put_many_per_cpu_s", "Insert of {many_rows} rows, with flushes and compaction", "/ CPU s", True),
    ("put_update_per_cpu_s", "Update", "/ CPU s", True),
    ("put_partial_per_cpu_s", "Partial update of one column", "/ CPU s", True),
    ("put_sum_per_cpu_s", "Aggregation merge engine (sum)", "/ CPU s", True),
    ("lookup_per_cpu_s", "Batched lookup", "/ CPU s", True),
    ("prefix_per_cpu_s", "Prefix lookup", "/ CPU s", True),
    ("keyed_scan_per_cpu_s", "Full scan", "/ CPU s", True),
    ("lookup_p50_ms", "Sequential lookup latency, p50", "ms", False),
    ("lookup_p99_ms", "Sequential lookup latency, p99", "ms", False),
    ("mixed_put_p99_ms", "Mixed workload, upsert latency, p99", "ms", False),
    ("mixed_lookup_p99_ms", "Mixed workload, lookup latency, p99", "ms", False),
]
SERVER_FIGURES = [
    ("start_s", "Startup time", "s", False),
    ("recovery_s", "Crash recovery, primary-key table", "s", False),
    ("long_recovery_s", "Crash recovery, {log} log", "s", False),
    ("idle_mb", "Idle memory", "MB", False),
    ("loaded_mb", "Memory after the append workload", "MB", False),
    ("buckets_mb", "Memory with {buckets} log buckets", "MB", False),
    ("bucket_mb", "Memory per idle primary-key bucket", "MB", False),
    ("connected_mb", "Memory with 1,000 clients", "MB", False),
    ("connections_per_cpu_s", "Single-row appends from 100 of 1,000 clients", "/ CPU s", True),
    ("metadata_p99_ms", "Metadata request for 1,000 buckets, p99", "ms", False),
]

CLUSTER_FIGURES = [
    ("append_cpu_s_per_gb", "Append, CPU time per GB", "s", False),
    ("append_mb_per_s", "Append, throughput", "MB/s", True),
    ("loaded_mb", "Memory after the append workload", "MB", False),
    ("fail_over_s", "Failover time after a leader crash", "s", False),
    ("restart_pause_s", "Rolling restart, longest write stall", "s", False),
    ("buckets_mb", "Memory with {buckets} buckets", "MB", False),
    ("buckets_threads", "Threads with {buckets} buckets", "", False),
    ("buckets_handles", "File descriptors with {buckets} buckets", "", False),
]

HEADER = "| Workload | Strom | Peer | Ratio |\n|---|---:|---:|---:|\n"
LOG, KEYED, SERVER = "Log tables, against Fluss", "Primary-key tables, against Fluss", "Startup and memory, against Fluss"
CLUSTER, REMOTE = "Three servers, against Fluss", "Uploads to S3, against Fluss"
LAKE, QUERY = "Lake tiering, against the Flink job", "SQL and loading, against DuckDB and pyarrow"
KAFKA = "Log tables, against Kafka"

SERVER_GROUPS = {LOG: LOG_FIGURES, KEYED: KEYED_FIGURES, SERVER: SERVER_FIGURES}
CLUSTER_GROUPS = {CLUSTER: CLUSTER_FIGURES}

GROWTH_HEADER = "| Cost and workload | Sizes | Marginal cost ratio | Limit |\n|---|---|---:|---:|\n"


def machine():
    cpu = next(line.split(": ")[1] for line in pathlib.Path("/proc/cpuinfo").read_text().splitlines() if line.startswith("model name"))
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    return f"{os.cpu_count()} × {cpu}, {memory:.0f} GiB of memory, Linux {platform.release()}"


def number(value):
    """Three digits that count."""
    return f"{value:,.{0 if value >= 100 else 1 if value >= 10 else 2 if value >= 0.1 else 3}f}"


def row(figure, ours, theirs, facts):
    """Returns the row of one figure. `ours` and `theirs` hold the results of each run; several runs add the range of the ratio."""
    name, title, unit, more = figure
    pairs = [(one[name], other[name]) for one, other in zip(ours, theirs) if name in one]
    ratios = [one / other if more else other / one for one, other in pairs]
    strom, peer = (statistics.median(column) for column in zip(*pairs))
    ratio = f"{number(strom / peer if more else peer / strom)} ×"
    if len(ratios) > 1:
        ratio += f" ({number(min(ratios))} – {number(max(ratios))})"
    cells = [title.format(**facts), f"{number(strom)} {unit}".strip(), f"{number(peer)} {unit}".strip(), ratio]
    return "| " + " | ".join(cells) + " |"


def cost_row(title, unit, strom, peer):
    """Returns the row of one measurement of a cost."""
    return row(("cost", title, unit, False), [{"cost": strom}], [{"cost": peer}], {})


def rows(figures, results):
    """Returns the rows of the figures that some run has."""
    ours, theirs = ([each[server] for each in results["rounds"]] for server in ("Strom", "Fluss"))
    return [row(figure, ours, theirs, results["facts"]) for figure in figures if any(figure[0] in found for found in ours)]


def table(lines):
    return HEADER + "\n".join(lines)


def one_table(groups, results):
    """All figures that there are, without the page around them."""
    return table(rows([figure for figures in groups.values() for figure in figures], results))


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


def with_run(page, command, groups, count, details, date=None):
    """Returns the page with new rows for `groups`, and with the line that describes the runs of `command`."""
    for group, lines in groups.items():
        page = replaced(find_group(page, group), "".join(line + "\n" for line in lines))
    runs = "one run" if count == 1 else f"medians of {count} runs"
    return replaced(find(page, rf"^- `{re.escape(command)}`: (.*)"), f"{runs} on {date or datetime.date.today()}, {details}.")


def write_run(command, groups, count, details):
    PERFORMANCE.write_text(with_run(PERFORMANCE.read_text(), command, groups, count, details))


def with_results(page, command, groups, results):
    rounds, facts = results["rounds"], results["facts"]
    busy = 100 * statistics.median(found["busy"] for each in rounds for found in each.values())
    details = f"with Strom {facts['version']} and {facts['java']}, on {facts['machine']}, at {busy:.0f} % background CPU load"
    lines = {group: rows(figures, results) for group, figures in groups.items()}
    return with_run(page, command, lines, len(rounds), details, facts["date"])


def with_servers(page, results):
    return with_results(page, "./dev bench", SERVER_GROUPS, results)


def with_clusters(page, results):
    return with_results(page, "./dev bench --cluster", CLUSTER_GROUPS, results)


def growth_row(name, found):
    sizes = "; ".join(f"{size:,}" for size in found["sizes"])
    limit = f"{found['limit']} ×" if found["limit"] else "–"
    return f"| {name} | {sizes} | {found['ratio']:.2f} × | {limit} |\n"


def with_growth(page, growth, machine, date):
    """Returns docs/benchmarking.md with a new table of scaling ratios."""
    lines = "".join(growth_row(name, found) for name, found in growth.items())
    old = find(page, rf"^{re.escape(GROWTH_HEADER)}((?:\|.*\n)*\nMeasured on .*)")
    return replaced(old, f"{lines}\nMeasured on {date}: {machine}.")

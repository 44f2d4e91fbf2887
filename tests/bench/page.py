"""docs/performance.md from the results of runs: medians, ratios and their spread. Single servers and clusters have a part each."""
import statistics

# Figure, what it is, its unit, whether more is better, and what it should be.
LOG_FIGURES = [
    ("append_cpu_s_per_gb", "Append, CPU time per GB", "s", False, "3 ×"),
    ("append_mb_per_s", "Append, throughput", "MB/s", True, "3 ×"),
    ("append_of_bare", "Append, share of baseline throughput", "%", True, ""),
    ("scan_cpu_s_per_gb", "Scan, CPU time per GB", "s", False, ""),
    ("scan_mb_per_s", "Scan, throughput", "MB/s", True, "3 ×"),
    ("scan_of_bare", "Scan, share of baseline throughput", "%", True, "80 %"),
    ("disk_scan_cpu_s_per_gb", "Cold scan ({log} log, {little} GB of free memory), CPU time per GB", "s", False, ""),
    ("disk_scan_mb_per_s", "Cold scan, throughput", "MB/s", True, ""),
    ("fan_out_cpu_s_per_gb", "Fan-out to ten readers, CPU time per GB", "s", False, ""),
    ("projected_per_cpu_s", "Projection of 1 of 20 columns, rows", "/ CPU s", True, "5 ×"),
    ("latency_p50_ms", "End-to-end latency (append to read), p50", "ms", False, ""),
    ("latency_p99_ms", "End-to-end latency, p99", "ms", False, "< 5 ms"),
    ("latency_p99_9_ms", "End-to-end latency, p99.9", "ms", False, ""),
    ("java_latency_p50_ms", "End-to-end latency with the Java client, p50", "ms", False, "< 5 ms"),
    ("java_latency_p99_ms", "End-to-end latency with the Java client, p99", "ms", False, ""),
]
KEYED_FIGURES = [
    ("put_new_per_cpu_s", "Insert of {keyed_rows} rows, in memory", "/ CPU s", True, "3 ×"),
    ("put_many_per_cpu_s", "Insert of {many_rows} rows, with flushes and compaction", "/ CPU s", True, "3 ×"),
    ("put_update_per_cpu_s", "Update", "/ CPU s", True, "3 ×"),
    ("put_partial_per_cpu_s", "Partial update of one column", "/ CPU s", True, "3 ×"),
    ("put_sum_per_cpu_s", "Aggregation merge engine (sum)", "/ CPU s", True, "3 ×"),
    ("lookup_per_cpu_s", "Batched lookup", "/ CPU s", True, "5 ×"),
    ("prefix_per_cpu_s", "Prefix lookup", "/ CPU s", True, "4 ×"),
    ("keyed_scan_per_cpu_s", "Full scan", "/ CPU s", True, "4 ×"),
    ("lookup_p50_ms", "Sequential lookup latency, p50", "ms", False, ""),
    ("lookup_p99_ms", "Sequential lookup latency, p99", "ms", False, ""),
    ("mixed_put_p99_ms", "Mixed workload, upsert latency, p99", "ms", False, ""),
    ("mixed_lookup_p99_ms", "Mixed workload, lookup latency, p99", "ms", False, ""),
]
SERVER_FIGURES = [
    ("start_s", "Startup time", "s", False, "20 ×"),
    ("recovery_s", "Crash recovery, primary-key table", "s", False, "< 2 s"),
    ("long_recovery_s", "Crash recovery, {log} log", "s", False, "5 ×"),
    ("idle_mb", "Idle memory", "MB", False, "20 ×"),
    ("loaded_mb", "Memory after the append workload", "MB", False, ""),
    ("buckets_mb", "Memory with {buckets} log buckets", "MB", False, "10 ×"),
    ("bucket_mb", "Memory per idle primary-key bucket", "MB", False, ""),
    ("connected_mb", "Memory with 1,000 clients", "MB", False, ""),
    ("connections_per_cpu_s", "Single-row appends from 100 of 1,000 clients", "/ CPU s", True, "2.5 ×"),
    ("metadata_p99_ms", "Metadata request for 1,000 buckets, p99", "ms", False, "< 50 ms"),
]

CLUSTER_FIGURES = [
    ("append_cpu_s_per_gb", "Append, CPU time per GB", "s", False, ""),
    ("append_mb_per_s", "Append, throughput", "MB/s", True, ""),
    ("loaded_mb", "Memory after the append workload", "MB", False, ""),
    ("fail_over_s", "Failover time after a leader crash", "s", False, "8 ×"),
    ("restart_pause_s", "Rolling restart, longest write stall", "s", False, "< 1 s"),
    ("buckets_mb", "Many buckets, memory", "MB", False, ""),
    ("buckets_threads", "Many buckets, threads", "", False, ""),
    ("buckets_handles", "Many buckets, file descriptors", "", False, ""),
]

HEADER = """| Workload | Strom | Fluss | Ratio | Min–max over runs | Target |
|---|---:|---:|---:|---:|---:|
"""

SERVER_TABLES = {"log_table": LOG_FIGURES, "keyed_table": KEYED_FIGURES, "server_table": SERVER_FIGURES}
CLUSTER_TABLES = {"table": CLUSTER_FIGURES}

SERVERS = """# Performance

Strom {version} and the Fluss 0.9.1 Java server ran the same workloads on one machine, one after the other. Figures are {rounds}.
`./dev bench` measures them and generates this page.

A ratio above 1 favours Strom. The min–max column is the range of that ratio, or of Strom's own figure where the target is absolute.
"/ CPU s" means rows per second of server CPU time. For Fluss, CPU time and memory include ZooKeeper, the coordinator and the tablet server.

**Background CPU load before each start was {busy:.0f} %** (median). Latency and throughput are meaningful only if it is near 0 %;
CPU time is less sensitive to it, and memory hardly at all.

## Log tables

{log_table}

## Primary-key tables

{keyed_table}

## Startup, memory and connections

{server_table}

## Scaling

{growth}
## Missed targets and bottlenecks

- **Append misses both its CPU and its throughput target.** A bare receive-and-write loop already costs {bare_append_s:.2f} CPU s/GB with buffered I/O,
  which both servers use. Strom adds checksums, fsync of full segments and buffering. With direct I/O the loop costs {bare_direct_s:.2f} CPU s/GB;
  [decision 36](decisions/0036-no-direct-io.md) explains why Strom does not use it. The client takes half of the machine, which caps throughput, and Fluss is measured after JIT
  warm-up. [Decision 5](decisions/0005-one-ordered-writer.md) lists rejected optimisations.
- **A writer faster than the disk stalls** at segment roll, possibly for seconds. Other buckets do not.
- **Some scans took several times as long as others.** The cause is unknown, and medians hide it. The reader verifies the data; the baseline
  loop does not.
- **Inserts into a primary-key table cost n log n**, because of compaction ([decision 16](decisions/0016-states-stay-in-levels.md)). The in-memory
  workload does not show this on either server. In the larger one, SST writes, merging with changelog encoding, and the row cache each take a
  fifth of Strom's CPU time.
- **Crash recovery of a primary-key table** replays unflushed rows from the changelog. Idle stores are flushed after a few seconds.
- **Prefix lookups and primary-key scans miss their targets.** In a CPU profile, RocksDB's iterators and block cache take about half of the
  server's time and the kernel a quarter; no function exceeds 8 %. Batching the rows brought no measurable gain.
- **Single-row appends miss their target.** Each is a request of its own with about 21,000 instructions, plus a receive, a write and a send.
  The kernel takes 55 % of the CPU time, and no function of Strom more than 3 %.

## Method

- **Hardware:** {machine}. Clients share the machine and use at least as much CPU as the server.
- **Configuration:** performance options have their defaults, and tables have one bucket unless stated. Fluss runs on
  {java} with `{jvm}`, as in its start scripts. A GB is 10⁹ bytes on the wire, after default compression.
- **Warm-up:** append, scan and primary-key workloads first run on other tables, and background work is allowed to finish. The page cache is
  filled beforehand, because a virtual machine is slow to obtain untouched memory from its host.
- **Baseline:** for scans, a loop that sends a cached file to a process that discards it ([bare.py](../tests/bench/bare.py)). It runs immediately
  before the scan, since the machine's speed drifts within minutes. Log scans are medians of {scans}.
- **End-to-end latency:** {rate} unbatched rows per second to a long-polling reader, timed from the scheduled send. The large ratios arise because,
  on a single-replica table, Fluss holds the fetch until `client.scanner.log.fetch.wait-max-time` (500 ms) expires, while Strom responds when rows
  arrive. The Java 1.0.0 client appends on one thread and polls on another ([Latency.java](../tests/bench/java/src/Latency.java)).
- **Primary-key tables:** {keyed_rows} rows of 100 bytes, all in memory, unless stated. Updates and lookups use random keys, with 128 keys per request
  as in the Java client. A prefix matches 100 rows. The full scan is one limit scan, which Fluss 0.9.1 supports.
- **Mixed workload:** 1,000 upserts and 1,000 lookups per second.
- **Connections:** only 100 of 1,000 clients append, because Fluss sometimes fails to respond when all do.
- **Cold scan:** other processes leave {little} GB of memory free, so the log is read from disk.
- **Crash recovery:** from restart after `kill -9` until the table is readable. Fluss is restarted after its old ZooKeeper session has expired.
- **Memory:** resident memory, with shared pages counted once. Idle means {idle} s after the last request. Per-bucket memory is averaged over
  {keyed_buckets} buckets with a few rows each.

The [benchmark commands](benchmarking.md) accept `--server HOST:PORT`, and `--pid` to report server CPU time and memory:

{commands}

Measured on {date}.
"""

GROWTH_TITLE, NEXT_TITLE = "## Scaling\n", "## Missed targets and bottlenecks\n"
GROWTH = """
`./dev test full bench` runs each workload on Strom at three sizes and takes the lowest cost over its runs. The ratio is the marginal cost
between the last two sizes divided by that between the first two, so 1 × is linear. Memory and file I/O cases fail above their limit.
CPU cases only report, because CPU time varies by up to half on a shared host.

| Cost and workload | Sizes | Marginal cost ratio | Limit |
|---|---|---:|---:|
{rows}

Measured separately, on {date}: {machine}.

"""

REMOTE_TITLE = "## Remote storage\n"
REMOTE = REMOTE_TITLE + """
`./dev bench remote` tiers logs to a MinIO on loopback, with Strom and with Fluss 0.9.1 and its `fluss-fs-s3` plugin. `--short` runs one small
round, and `--write` updates this section.

{table}

- **Configuration:** three tables of one bucket and about 32 segments each, with uncompressed batches, a tiering interval of 200 ms and plain HTTP.
- **Memory:** 2 s after a table has been tiered, at a tenth of its size and at its full size. This also warms up the JVM.
- **Upload:** MinIO is paused while a table is written. CPU time and throughput count from its resumption until two local segments are left.
  They include verifying and deleting segments, and exclude MinIO's own CPU time.
- **Append latency:** one client appends single rows synchronously to another table. The figure is the median p99 of one-second runs, first
  without uploads and then while a backlog is uploaded. MinIO shares the CPU cores and the disk with the server, which a real store does not;
  the missed target for the p99 includes that contention.

"""

KAFKA_TITLE = "## Kafka\n"
KAFKA = KAFKA_TITLE + """
`./dev bench kafka` runs Strom and one Apache Kafka 4.4.0 broker (KRaft, 1 GB heap), each with its own performance tools. `--write` updates
this section.

{table}

- **Payload:** records of 200 bytes in batches of 1 MB, one partition, no compression, `acks=all`. A GB is 10⁹ bytes of payload. Every
  workload first runs on another topic, which warms up the JVM.
- **Scan:** from the page cache. Kafka sends with `sendfile`; Strom reads the batches into memory first.
- **Latency:** the methods differ. Kafka's `EndToEndLatency` sends each record after it has read the previous one, and only its mean is finer
  than a millisecond. Strom's tool sends 1,000 rows per second.

"""

CLUSTERS_TITLE = "## Clusters\n"
CLUSTERS = CLUSTERS_TITLE + """
Strom {version} and Fluss 0.9.1, each with three tablet servers, a coordinator and ZooKeeper. Figures are {rounds} of
`./dev bench --cluster`.

{table}

CPU time and memory are totals over the coordinator and tablet servers, without ZooKeeper.
**Background CPU load before each start was {busy:.0f} %** (median).

- **Hardware:** {machine}, shared by all servers and clients.
- **Configuration:** performance options have their defaults. Fluss runs on {java} with `{jvm}`.
- **Append:** three buckets, replication factor 3, `acks=-1`.
- **Failover and rolling restart:** one writer appends synchronously to one bucket with three replicas. On an error it tries each server in
  turn, without the exponential backoff of real clients.
- **Failover time** runs from `kill -9` of the leader to the acknowledgement of the first row sent after it. Strom detects the crash by
  refused connections, Fluss by ZooKeeper session expiry, set to {session} s for both. After a power loss, Strom also waits for the session.
- **Rolling restart:** each tablet server is restarted gracefully once all replicas are in sync.
- **Many buckets:** {buckets} single-replica buckets with one row each, in tables of up to 1,000 buckets, on a fresh cluster after {idle} s idle.

Commands:

{commands}

Measured on {date}.
"""


def number(value):
    """Three digits that count."""
    return f"{value:,.{0 if value >= 100 else 1 if value >= 10 else 2 if value >= 0.1 else 3}f}"


def row(figure, ours, theirs, facts):
    """`ours` and `theirs`: what the rounds found, in their order."""
    name, title, unit, more, aim = figure
    pairs = [(one[name], other[name]) for one, other in zip(ours, theirs) if name in one]
    ratios = [one / other if more else other / one for one, other in pairs]
    strom, fluss = (statistics.median(column) for column in zip(*pairs))
    ratio = strom / fluss if more else fluss / strom
    spread, of = ([one for one, _ in pairs], f" {unit}") if aim and not aim.endswith("×") else (ratios, "")
    cells = [title.format(**facts), f"{number(strom)} {unit}".strip(), f"{number(fluss)} {unit}".strip(), f"{number(ratio)} ×",
             f"{number(min(spread))} – {number(max(spread))}{of}", aim]
    return "| " + " | ".join(cells) + " |"


def rows(figures, results):
    """Those that some round has."""
    ours, theirs = ([each[server] for each in results["rounds"]] for server in ("Strom", "Fluss"))
    return "\n".join(row(figure, ours, theirs, results["facts"]) for figure in figures if any(figure[0] in found for found in ours))


def render(part, tables, results):
    """`tables`: by their names in the part, the figures of each."""
    rounds, facts = results["rounds"], results["facts"]
    drawn = {name: HEADER + rows(figures, results) for name, figures in tables.items()}
    return part.format(**{**facts, "commands": "\n".join("    " + command for command in facts["commands"])}, **drawn,
                       rounds="from one run" if len(rounds) == 1 else f"medians of {len(rounds)} runs",
                       busy=100 * statistics.median(found["busy"] for each in rounds for found in each.values()))


def one_table(tables, results):
    """All figures that there are, without the page around them."""
    return HEADER + rows([figure for figures in tables.values() for figure in figures], results)


def growth_row(name, found):
    sizes = "; ".join(f"{size:,}" for size in found["sizes"])
    limit = f"{found['limit']} ×" if found["limit"] else "–"
    return f"| {name} | {sizes} | {found['ratio']:.2f} × | {limit} |"


def with_growth(page, growth, machine, date):
    """The page with the part about growth made anew."""
    before, title, rest = page.partition(GROWTH_TITLE)
    _, next_title, after = rest.partition(NEXT_TITLE)
    lines = (growth_row(name, found) for name, found in growth.items())
    return before + title + GROWTH.format(rows="\n".join(lines), machine=machine, date=date) + next_title + after


def with_servers(page, results):
    """The page with the part about single servers made anew, but for growth, which another program measures."""
    _, title, rest = page.partition(REMOTE_TITLE)
    results["facts"]["growth"] = page.partition(GROWTH_TITLE)[2].partition(NEXT_TITLE)[0].strip("\n") + "\n"
    return render(SERVERS, SERVER_TABLES, results) + (f"\n{title}{rest}" if title else "")


def with_section(page, title, text):
    """The page with one section replaced. A new one goes before that about clusters, which is the last."""
    before, found, rest = page.partition(title)
    if not found:
        return page.replace(CLUSTERS_TITLE, text + CLUSTERS_TITLE)
    return before + text + "## " + rest.partition("\n## ")[2]


def with_remote(page, table):
    return with_section(page, REMOTE_TITLE, REMOTE.format(table=table))


def with_kafka(page, table):
    return with_section(page, KAFKA_TITLE, KAFKA.format(table=table))


def with_clusters(page, results):
    return page.partition(CLUSTERS_TITLE)[0].rstrip() + "\n\n" + render(CLUSTERS, CLUSTER_TABLES, results)

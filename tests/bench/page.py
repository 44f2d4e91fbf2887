"""docs/performance.md from the results of runs: medians, ratios and their spread. Single servers and clusters have a part each."""
import statistics

# Figure, what it is, its unit, whether more is better, and what it should be.
LOG_FIGURES = [
    ("append_cpu_s_per_gb", "append: processor time for a GB", "s", False, "5 ×"),
    ("append_mb_per_s", "append: throughput", "MB/s", True, "3 ×"),
    ("append_of_bare", "append: part of what this machine can receive and write", "%", True, ""),
    ("scan_cpu_s_per_gb", "scan: processor time for a GB", "s", False, ""),
    ("scan_mb_per_s", "scan: throughput", "MB/s", True, "3 ×"),
    ("scan_of_bare", "scan: part of what this machine can send", "%", True, "80 %"),
    ("disk_scan_cpu_s_per_gb", "scan of {log}, {little} GB of memory left: processor time for a GB", "s", False, ""),
    ("disk_scan_mb_per_s", "the same: throughput", "MB/s", True, ""),
    ("fan_out_cpu_s_per_gb", "ten readers of the same rows: processor time for a GB", "s", False, ""),
    ("projected_per_cpu_s", "rows of which one of 20 columns is read", "/ CPU s", True, "5 ×"),
    ("latency_p50_ms", "append until read: median", "ms", False, ""),
    ("latency_p99_ms", "append until read: 99 % are faster", "ms", False, "< 5 ms"),
    ("latency_p99_9_ms", "append until read: 99.9 % are faster", "ms", False, ""),
    ("java_latency_p50_ms", "the same with Fluss's Java client: median", "ms", False, "< 5 ms"),
    ("java_latency_p99_ms", "the same with Fluss's Java client: 99 % are faster", "ms", False, ""),
]
KEYED_FIGURES = [
    ("put_new_per_cpu_s", "put new rows: {keyed_rows}, into memory", "/ CPU s", True, "3 ×"),
    ("put_many_per_cpu_s", "put new rows: {many_rows}, so that files are merged meanwhile", "/ CPU s", True, "3 ×"),
    ("put_update_per_cpu_s", "put rows that are there", "/ CPU s", True, "3 ×"),
    ("put_partial_per_cpu_s", "put one column of rows", "/ CPU s", True, "3 ×"),
    ("put_sum_per_cpu_s", "put rows that are summed up", "/ CPU s", True, "3 ×"),
    ("lookup_per_cpu_s", "look up rows, many at a time", "/ CPU s", True, "5 ×"),
    ("prefix_per_cpu_s", "rows by the beginning of their keys", "/ CPU s", True, ""),
    ("keyed_scan_per_cpu_s", "scan all rows", "/ CPU s", True, ""),
    ("lookup_p50_ms", "look up one row after the other: median", "ms", False, ""),
    ("lookup_p99_ms", "look up one row after the other: 99 % are faster", "ms", False, ""),
    ("mixed_put_p99_ms", "puts and lookups at once: 99 % of the puts are faster", "ms", False, ""),
    ("mixed_lookup_p99_ms", "puts and lookups at once: 99 % of the lookups are faster", "ms", False, ""),
]
SERVER_FIGURES = [
    ("start_s", "start until it answers", "s", False, "20 ×"),
    ("recovery_s", "killed: start until the rows of a table are found", "s", False, "< 2 s"),
    ("long_recovery_s", "killed: start until a log of {log} is there", "s", False, "5 ×"),
    ("idle_mb", "memory when idle", "MB", False, "20 ×"),
    ("loaded_mb", "memory after the append", "MB", False, ""),
    ("buckets_mb", "memory with {buckets} buckets of log tables", "MB", False, "10 ×"),
    ("bucket_mb", "memory of an idle bucket with a primary key", "MB", False, ""),
    ("connected_mb", "memory with 1,000 clients", "MB", False, ""),
    ("connections_per_cpu_s", "1,000 clients, of which 100 append a row each, again and again", "/ CPU s", True, ""),
    ("metadata_p99_ms", "metadata of a table with 1,000 buckets: 99 % are faster", "ms", False, "< 50 ms"),
]

CLUSTER_FIGURES = [
    ("append_cpu_s_per_gb", "append: processor time for a GB", "s", False, ""),
    ("append_mb_per_s", "append: throughput", "MB/s", True, ""),
    ("loaded_mb", "memory after the append", "MB", False, ""),
    ("fail_over_s", "a leader is killed: until the next row is acknowledged", "s", False, "< 15 s"),
    ("restart_pause_s", "rolling restart: longest wait for an acknowledgement", "s", False, "< 1 s"),
    ("buckets_mb", "many buckets: memory", "MB", False, ""),
    ("buckets_threads", "many buckets: threads", "", False, ""),
    ("buckets_handles", "many buckets: open files and connections", "", False, ""),
]

HEADER = """| | Strom | Fluss | ratio | in single rounds | aim |
|---|---:|---:|---:|---:|---:|
"""

SERVER_TABLES = {"log_table": LOG_FIGURES, "keyed_table": KEYED_FIGURES, "server_table": SERVER_FIGURES}
CLUSTER_TABLES = {"table": CLUSTER_FIGURES}

SERVERS = """# Performance

Strom {version} beside Fluss's Java server 0.9.1: the same loads on one machine, in {rounds}, in each of them one server after the
other. `./dev bench` measures and writes this page; no figure in its tables is entered by hand.

Figures are medians of the rounds. A ratio says how many times better Strom is; single rounds have its spread, or that of Strom's own
figure where an aim is one. Processor time and memory are those of the server,
with all of its processes: Fluss has a ZooKeeper, a coordinator and a tablet server.

**Before each start other programs used {busy:.0f} % of the processors** (median). Memory hardly depends on that, processor time a little; times and
throughput do, and say little unless it is near 0 %.

## Log tables

{log_table}

## Tables with a primary key

{keyed_table}

## Starts, memory, many of all

{server_table}

## Growth

{growth}
## What limits

- **Append**: a loop that does nothing but receive and write to a file needs {bare_append_s:.2f} s of a processor for a GB here, through the
  kernel's page cache as both servers write. Beside that Strom needs time for the checksum, to sync full segments, and for
  memory of batches that wait, while the loop has one piece in the processor's cache. Fluss needs less and less for its first GBs,
  while the JVM compiles; it is measured after that. The aims can't be reached in this way.
  Around the page cache the loop needs {bare_direct_s:.2f} s; then the server has to keep in its own memory what readers need next, which is not
  built. Throughput can't rise as much as the processor time falls: the client needs the other half of this machine.
  To ask for a file's room ahead saves an eighth of the processor time, but most loads stood still for most of a second meanwhile. Tried
  without gain: to keep free memory for a minute instead of ten seconds, and a newer version of the library for checksums.
  Who fills segments faster than the disk takes them waits when a new one begins, for seconds if need be; others don't.
- **Scan**: the reader checks what it gets, and the loop that shows what the machine can send does not.
  In earlier rounds a scan now and then took several times as long as the others. Why is not shown, and medians would hide it.
- **Growth** is not even for new rows of a table with a primary key, and the case with more of them than memory fails. Two other ways to
  compact did not change that ([decision 16](decisions/0016-states-stay-in-levels.md)). The low figure for millions of rows is no sign of the
  opposite: their cost rises in steps, one of which lies just before the second size, and more steeply after the third.
  On a shared host the processor time of single rounds can differ by half, which is more than the test allows between sizes; other cases
  have failed in one run and passed in the next. A case that fails shows its rounds.
- **Starts**: of a killed server with primary keys, the rows that RocksDB had not written yet are put in again from the changelog.
  Those of tables that nobody writes to are written after some seconds.
- **New rows of a table with a primary key** cost more the more there are, since RocksDB sorts them again for each of its levels. A
  few that go into memory show none of that in either server. Of what many cost in Strom, a fifth each is for writing files, for what
  the put does to rows and changelog, and for the rows that lookups find in memory.
- **Scans of tables with a primary key** go through RocksDB row by row, in both servers.

## How it is measured

- Machine: {machine}. The clients run on it, too, and need as much of it as a server or more: throughput is that of both together.
- Fluss runs on {java} with `{jvm}`, as its scripts start it. Options that matter for speed have their defaults
  in both servers; each table has one bucket unless more is said.
- Append, scan and the loads of tables with a primary key run twice, first on other tables, so that the JVM has compiled what it needs;
  between, the server has time for what it left for later. The machine's memory is full of a file's pages, as on one that has run for some time: a virtual
  machine has to get free memory from its host, which takes longer than what the server does with it.
  A GB is 10⁹ bytes as they are sent, compressed as the tables' defaults say.
- What this machine can send: a loop that reads from a file in memory and sends to another process, which does nothing with it
  ([bare.py](../tests/bench/bare.py)). It runs right before a scan, since the speed of this machine changes within minutes. Scans of log
  tables are medians of {scans}.
- Append until read: {rate} rows a second, each sent at once, to a reader that waits for them. Time counts from when a row is due, also
  when the writer is late. Fluss's server keeps a fetch that waits for rows of a table with one replica until the client's
  `client.scanner.log.fetch.wait-max-time` (500 ms) is over; Strom answers it when rows come. With Fluss's Java client 1.0.0, one thread
  appends and another polls ([Latency.java](../tests/bench/java/src/Latency.java)).
- Rows of tables with a primary key: how many for a second of the server's processor time (/ CPU s). There are {keyed_rows} of 100 bytes,
  all of them in memory, unless more is said. Updates and lookups choose them at random; 128 keys travel in a request, as Fluss's Java client has it; a
  beginning of a key has 100 rows. The scan is the one that Fluss 0.9.1 has, of all rows in one answer.
- Puts and lookups at once: 1,000 of each a second.
- Of 1,000 clients 100 append, since Fluss's server sometimes leaves some without an answer when all do.
- {little} GB of memory left: other programs have taken the rest before the scan begins, and the log does not fit. The disk is read.
- Killed: with `kill -9`. Fluss's next tablet server is started when ZooKeeper has given up the killed one, for which it would wait.
- Idle: {idle} s after the last request. Memory is resident memory; pages that processes share count once. That of a bucket with a
  primary key: of {keyed_buckets} with a few rows in each.

The commands, which work with any server, `--server HOST:PORT`, and tell what it uses of processors and memory with `--pid`:

{commands}

Measured on {date}.
"""

GROWTH_TITLE, NEXT_TITLE = "## Growth\n", "## What limits\n"
GROWTH = """
`./dev test full bench` measures three sizes of a load on Strom, and what one more GB, byte, row, bucket or client costs: of processor time,
of memory, or of what is read from files and written to them. Below is that cost between the second and the third size,
as a part of that between the first two: 1 × is even, and the test allows up to 1.2 ×. Of several rounds the lowest cost counts.

| | sizes | one more costs |
|---|---|---:|
{rows}

Measured apart from the other tables, last on {date}: {machine}.

"""

CLUSTERS_TITLE = "## Clusters\n"
CLUSTERS = CLUSTERS_TITLE + """
Strom {version} beside Fluss 0.9.1 again: three tablet servers, a coordinator and a ZooKeeper of each, in {rounds}.
`./dev bench --cluster` measures and writes this part.

{table}

Processor time and memory are those of the coordinator and the tablet servers together; ZooKeeper, which both need, is not in them.
**Before each start other programs used {busy:.0f} % of the processors** (median).

- Machine: {machine}. All servers and the clients run on it. Fluss runs on {java} with `{jvm}`. Options that matter for speed have
  their defaults in both.
- Append: to a table with a bucket for each server and three replicas of each. A row counts when all replicas that are in sync have it
  (`acks` −1).
- Killed leader, rolling restart: a writer appends to a table with one bucket and three replicas, the next row when the last one is
  acknowledged. Refused or cut off, it asks the servers in turn, without the longer and longer pauses of real clients.
- A leader is killed with `kill -9`, and the time ends with the acknowledgement of the first row that was sent after that. Sessions with
  ZooKeeper last {session} s in both clusters, and only their end tells that a server is dead.
- Rolling restart: one tablet server after the other is stopped in order and started again, each when all replicas are in sync.
- Many buckets: {buckets}, in tables of up to 1,000, with one replica and one row each, {idle} s after the last one, in a cluster
  that has done nothing else.

The commands, which work with any cluster:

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
                       rounds="one round" if len(rounds) == 1 else f"{len(rounds)} rounds",
                       busy=100 * statistics.median(found["busy"] for each in rounds for found in each.values()))


def one_table(tables, results):
    """All figures that there are, without the page around them."""
    return HEADER + rows([figure for figures in tables.values() for figure in figures], results)


def with_growth(page, growth, machine, date):
    """The page with the part about growth made anew."""
    before, title, rest = page.partition(GROWTH_TITLE)
    _, next_title, after = rest.partition(NEXT_TITLE)
    lines = (f"| {name} | {', '.join(f'{size:,}' for size in found['sizes'])} | {found['ratio']:.2f} × |" for name, found in growth.items())
    return before + title + GROWTH.format(rows="\n".join(lines), machine=machine, date=date) + next_title + after


def with_servers(page, results):
    """The page with the part about single servers made anew, but for growth, which another program measures."""
    _, title, clusters = page.partition(CLUSTERS_TITLE)
    results["facts"]["growth"] = page.partition(GROWTH_TITLE)[2].partition(NEXT_TITLE)[0].strip("\n") + "\n"
    return render(SERVERS, SERVER_TABLES, results) + (f"\n{title}{clusters}" if title else "")


def with_clusters(page, results):
    return page.partition(CLUSTERS_TITLE)[0].rstrip() + "\n\n" + render(CLUSTERS, CLUSTER_TABLES, results)

"""Measures a PostgreSQL pipeline beside Flink CDC, which writes the same table of Strom through Fluss's connector.

CPU time and peak memory are those of the worker process or of Flink's JVM, without the two servers. The copy includes the start
of the worker or the job, but not that of the JVM. Takes several minutes, prints Markdown tables, and exits with 1 if a target
is missed. mirror_peer.py has the part that mirrors topics beside MirrorMaker 2.
"""

import argparse
import contextlib
import random
import statistics
import sys
import tempfile
import time

import search_path  # noqa: F401

import comparison
import host
import mirror_peer
import page
import paired

import cli
import sql
import wire
from flink_lake import FlinkLake
from harness import poll
from ingest_fixtures import Pipeline, worker_pids
from postgres import PASSWORD, USER, Database, Postgres
from server import Server

COLUMNS = ["id BIGINT", "customer INT", "total DECIMAL(12, 2)", "placed TIMESTAMP(6)", "status STRING", "note STRING"]
TABLE, TRANSACTION_ROWS, LIMIT_S = "fluss.orders", 100, 120
TARGET_MS, TARGET_RATIO, FLAT_RATIO = 200, 5, 1.5
REPAIR_PAIRS = 3
FIGURES = [
    (f"{phase}_{figure}", f"{title}, {what}", unit, False)
    for phase, title in [("copy", "Initial copy"), ("stream", "Change stream")]
    for figure, what, unit in [("cpu", "CPU time", "s"), ("memory", "peak memory", "MiB")]
]


def cdc_options(database: Database, slot: str) -> str:
    options = {
        "connector": "postgres-cdc",
        "hostname": "127.0.0.1",
        "port": str(database.server.port),
        "username": USER,
        "password": PASSWORD.replace("'", "''"),
        "database-name": database.name,
        "schema-name": "public",
        "table-name": "orders",
        "slot.name": slot,
        "decoding.plugin.name": "pgoutput",
        "changelog-mode": "upsert",
        "scan.incremental.snapshot.enabled": "true",
        "scan.incremental.snapshot.backfill.skip": "true",
    }
    return ", ".join(f"'{key}' = '{value}'" for key, value in options.items())


class Side:
    """A source table of `rows` ascending keys, a server, and the pipeline between them."""

    def __init__(self, stack: contextlib.ExitStack, rows: int) -> None:
        self.database = stack.enter_context(Postgres(shared_buffers="256MB", autovacuum="off")).start().database("shop")
        self.server = stack.enter_context(Server(stack.enter_context(tempfile.TemporaryDirectory()))).start()
        self.source = stack.enter_context(self.database.connect())
        self.client = stack.enter_context(self.server.client(timeout=120))
        self.rows, self.last, self.pid, self.table_id = rows, 0, 0, None
        self.source.execute(f"CREATE TABLE orders ({', '.join(COLUMNS).replace('STRING', 'text')}, PRIMARY KEY (id))")
        self.insert(rows)
        self.source.execute("VACUUM ANALYZE orders")

    def start(self) -> float:
        """Starts to ingest, and returns the CPU time that the process had used before."""
        Pipeline(self.server, "bench").create(*self.database.arguments, "--database", "fluss", "--buckets", 1)
        poll(lambda: worker_pids(self.server.process.pid), "no worker starts")
        [self.pid] = worker_pids(self.server.process.pid)
        return 0

    def stop(self) -> None:
        Pipeline(self.server, "bench").run("drop")

    def insert(self, rows: int) -> None:
        values = "n, n % 9973, n / 7.0, now() + n * interval '1 ms', 'paid', md5(n::text) || md5((-n)::text)"
        self.source.execute(f"INSERT INTO orders SELECT {values} FROM generate_series({self.last + 1}, {self.last + rows}) n")
        self.last += rows

    def is_visible(self, key: int) -> bool:
        try:
            if self.table_id is None:
                self.table_id = self.client.table_id(TABLE)
            encoded = bytes(8) + key.to_bytes(8, "little")  # This is Paimon's key encoding.
            request = wire.number(1, self.table_id) + wire.blob(2, wire.number(2, 0) + wire.blob(3, encoded))
            return bool(wire.one(wire.parse(wire.one(self.client.call(wire.LOOKUP, request, version=1), 1)), 5))
        except wire.ServerError:
            return False  # The table is being created.

    def await_key(self, key: int, pause_s: float = 0.02) -> None:
        poll(lambda: self.is_visible(key), f"row {key} does not arrive", LIMIT_S, pause_s)

    def costs(self, phase: str, cpu_before: float) -> dict[str, float]:
        self.await_key(self.last)
        return {f"{phase}_cpu": host.cpu_s([self.pid]) - cpu_before, f"{phase}_memory": host.take_peak_mib(self.pid)}

    def copy(self) -> dict[str, float]:
        before = self.start()
        for key in range(1, self.last, 1000):  # Flink may copy its chunks in any order.
            self.await_key(key)
        return self.costs("copy", before)

    def copy_and_drop(self) -> dict[str, float]:
        figures = self.copy()
        self.drop()
        return figures

    def drop(self) -> None:
        self.stop()
        cli.strom(self.server, "table", "drop", TABLE, "--purge")
        self.table_id = None

    def follow(self) -> None:
        self.copy()
        self.latency_ms()  # Flink starts its stream after a checkpoint.

    def stream(self, transaction_rows: int = TRANSACTION_ROWS) -> dict[str, float]:
        host.take_peak_mib(self.pid)
        before = host.cpu_s([self.pid])
        for done in range(0, self.rows, transaction_rows):
            self.insert(min(transaction_rows, self.rows - done))
        return self.costs("stream", before)

    def latency_ms(self) -> float:
        self.insert(1)
        committed = time.monotonic()
        self.await_key(self.last, 0.002)
        return 1000 * (time.monotonic() - committed)

    def verify(self) -> None:
        query = "SELECT count(*), sum(customer)::bigint FROM "
        assert sql.values(self.server, query + TABLE) == self.database.execute(query + "orders")


class FlinkSide(Side):
    """A job takes the place of the pipeline. All jobs run in one JVM."""

    def __init__(self, stack: contextlib.ExitStack, rows: int) -> None:
        super().__init__(stack, rows)
        self.source.execute("CREATE PUBLICATION dbz_publication FOR TABLE orders")
        jvm = ["-Xmx1g", "-Dorg.slf4j.simpleLogger.log.org.apache.flink.runtime=warn"]
        self.flink = stack.enter_context(FlinkLake(self.server.directory, formats=["cdc"], jvm=jvm, parallelism=1))
        # With Flink's in-memory checkpoint storage, a checkpoint during the copy fails the job.
        checkpoints = ["interval=10s", f"dir=file://{self.server.directory}/checkpoints"]
        self.flink.connect(self.server.port, "streaming", *(f"execution.checkpointing.{setting}" for setting in checkpoints))
        self.pid, self.jobs = self.flink.process.pid, 0

    def start(self) -> float:
        self.jobs += 1
        name, columns = f"origin{self.jobs}", ", ".join([*COLUMNS, "PRIMARY KEY (id) NOT ENFORCED"])
        sql.create(self.server, TABLE, COLUMNS, "--primary-key", "id")
        self.flink.query(f"CREATE TEMPORARY TABLE {name} ({columns}) WITH ({cdc_options(self.database, name)})")
        host.take_peak_mib(self.pid)
        before = host.cpu_s([self.pid])
        self.flink.call("execute", f"INSERT INTO orders SELECT * FROM {name}")
        return before

    def stop(self) -> None:
        self.flink.call("close")  # This cancels the job.
        poll(self.is_idle, "Flink does not become idle", LIMIT_S)

    def await_key(self, key: int, pause_s: float = 0.02) -> None:
        try:
            super().await_key(key, pause_s)
        except AssertionError as error:
            error.add_note(f"Flink's log ends with:\n{self.flink.log.read_text(errors='replace')[-8000:]}")
            raise

    def is_idle(self) -> bool:
        before = host.cpu_s([self.pid])
        time.sleep(0.2)
        return host.cpu_s([self.pid]) - before < 0.02


def latency_is_met(sides: dict[str, Side], commits: int) -> bool:
    comparison.log(f"measuring the latency of {commits} commits")
    chance, samples = random.Random(1), {name: [] for name in sides}
    for _ in range(commits):
        for name, side in sides.items():
            time.sleep(chance.uniform(0, 0.05))  # Commits must not fall in step with a timer.
            samples[name].append(side.latency_ms())
    percentiles = {name: statistics.quantiles(values, n=100, method="inclusive") for name, values in samples.items()}
    print("\n| Commit to lookup | p50 | p99 |\n|---|---:|---:|")
    for name, values in percentiles.items():
        print(page.line([name, f"{values[49]:.0f} ms", f"{values[98]:.0f} ms"]), flush=True)
    return percentiles["Strom"][98] <= TARGET_MS


def memory_is_flat(rows: int) -> bool:
    print("\n| Rows | Peak memory of the copy | Of one transaction |\n|---|---:|---:|", flush=True)
    peaks = []
    for size in (rows, 10 * rows):
        with contextlib.ExitStack() as stack:
            side = Side(stack, size)
            peaks.append([side.copy()["copy_memory"], side.stream(size)["stream_memory"]])
            side.verify()
        print(page.line([f"{size:,}", *(f"{peak:.0f} MiB" for peak in peaks[-1])]), flush=True)
    return all(large <= FLAT_RATIO * small for small, large in zip(*peaks, strict=True))


def copy_and_compare(side: Side) -> tuple[float, float, float]:
    """Returns the seconds of a first copy and of a verification at full speed, and the peak memory of the latter."""
    pipeline, began = Pipeline(side.server, "bench"), time.monotonic()
    side.start()
    side.await_key(side.last)
    copy_s = time.monotonic() - began
    pipeline.sync()
    host.take_peak_mib(side.pid)
    began = time.monotonic()
    [table] = pipeline.run("verify", "--full-speed")["tables"]
    assert (table["result"], table["compared"]) == ("equal", side.last)
    return copy_s, time.monotonic() - began, host.take_peak_mib(side.pid)


def repair_all_rows(side: Side) -> tuple[float, float, float, float]:
    """Returns a repair's seconds, the share that the source spends in queries, and the p50 and p99 of changes meanwhile."""
    pipeline, chance, samples = Pipeline(side.server, "bench"), random.Random(1), []
    busy, probes = 0, 0
    active = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND backend_type = 'client backend'"
    side.source.execute("ALTER TABLE orders ADD flag int DEFAULT 1")
    pipeline.wait_for(lambda status: status["tables"][0].get("unverified"))
    began = time.monotonic()
    while not samples or pipeline.tables()["orders"].get("unverified"):
        for _ in range(20):
            time.sleep(chance.uniform(0, 0.05))
            busy, probes = busy + side.source.execute(active).fetchone()[0] - 1, probes + 1
            samples.append(side.latency_ms())
    seconds = time.monotonic() - began
    assert sql.values(side.server, f"SELECT sum(flag)::bigint FROM {TABLE}") == [(side.last,)]
    percentiles = statistics.quantiles(samples, n=100, method="inclusive")
    return seconds, busy / probes, percentiles[49], percentiles[98]


def repair_targets(rows: int) -> dict[str, bool]:
    print("\n| Rows | First copy | Verification | Its peak memory |\n|---|---:|---:|---:|", flush=True)
    medians = []
    for size in (max(rows // 10, 1), rows):
        with contextlib.ExitStack() as stack:
            side, pairs = Side(stack, size), []
            for _ in range(REPAIR_PAIRS):
                if pairs:
                    side.drop()
                pairs.append(copy_and_compare(side))
                print(page.line([f"{size:,}", *(f"{s:.1f} s" for s in pairs[-1][:2]), f"{pairs[-1][2]:.0f} MiB"]), flush=True)
            medians.append([statistics.median(figures) for figures in zip(*pairs, strict=True)])
            if size == rows:
                seconds, load, p50, p99 = repair_all_rows(side)
    print("\n| Repair of all rows | Source busy | Commit to lookup, p50 | p99 |\n|---|---:|---:|---:|")
    print(page.line([f"{seconds:.0f} s", f"{load:.0%}", f"{p50:.0f} ms", f"{p99:.0f} ms"]), flush=True)
    (_, _, small_peak), (copy_s, verify_s, peak) = medians
    return {
        "a verification as fast as the copy": verify_s <= copy_s,
        "flat memory of a verification": peak <= FLAT_RATIO * small_peak,
        f"p99 of {TARGET_MS} ms during a repair": p99 <= TARGET_MS,
    }


def report_misses(met: dict[str, bool]) -> int:
    if missed := [name for name in met if not met[name]]:
        comparison.log(f"missed: {'; '.join(missed)}")
    return int(bool(missed))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=comparison.positive, default=100_000, help="rows per slice (default: %(default)s)")
    parser.add_argument("--commits", type=comparison.positive, default=200, help="latency samples (default: %(default)s)")
    parser.add_argument("--no-flink", action="store_true", help="measure only Strom's latency and memory")
    parser.add_argument("--repair-rows", type=comparison.positive, default=5_000_000, help="table size (default: %(default)s)")
    parser.add_argument("--only-repair", action="store_true", help="measure only a verification and a repair")
    parser.add_argument("--only-mirror", nargs="*", choices=mirror_peer.PARTS, help="measure only mirrored topics")
    parser.add_argument("--mirror-mb", type=comparison.positive, default=50, help="size of a slice (default: %(default)s)")
    comparison.add_options(parser, baseline=None)
    arguments = parser.parse_args()
    if arguments.only_mirror is not None:
        return report_misses(mirror_peer.targets(arguments, arguments.only_mirror or mirror_peer.PARTS))
    if arguments.only_repair:
        return report_misses(repair_targets(arguments.repair_rows))
    run, groups, met = comparison.Run("ingest", arguments), {page.INGEST: FIGURES}, {}
    with contextlib.ExitStack() as stack:
        engines = {"Strom": Side(stack, arguments.rows)}
        if arguments.no_flink:
            engines["Strom"].follow()
        else:
            engines["Flink CDC"] = FlinkSide(stack, arguments.rows)
            sides = dict(zip(paired.SIDES, [engines["Flink CDC"], engines["Strom"], Side(stack, arguments.rows)], strict=True))
            comparison.log("measuring the copy and the stream")
            jvms = [engines["Flink CDC"].pid]
            run.measure(comparison.Workload("copy", Side.copy_and_drop, warm_up=True), sides, jvms=jvms)
            run.measure(comparison.Workload("stream", Side.stream, Side.follow, warm_up=True), sides, jvms=jvms)
            run.report(groups, {name: TARGET_RATIO for name, *_ in FIGURES})
            for row in page.rows_of(groups, run.results):
                met[row.title] = row.comparison.estimate.verdict(TARGET_RATIO) != "missed"
        met[f"p99 of {TARGET_MS} ms"] = latency_is_met(engines, arguments.commits)
        for side in engines.values():
            side.verify()
    met["flat memory"] = memory_is_flat(arguments.rows)
    met |= repair_targets(arguments.repair_rows)
    if not arguments.no_flink:
        run.finish("./dev bench ingest", groups, f"with {arguments.rows:,} rows")
        met |= mirror_peer.targets(arguments, mirror_peer.PARTS)
    return report_misses(met)


if __name__ == "__main__":
    sys.exit(main())

"""The servers and tables of query.py, and the cost of running `strom` against them."""

import contextlib
import dataclasses
import itertools
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

from distant_store import DistantStore

from lake import create_lake_table, lake_options, table_location
from minio_server import Minio
from ports import free_port
from server import Server
from tpch import KEYS

COLUMNS = ["id BIGINT", "city STRING", "amount BIGINT", "ratio DOUBLE", "note STRING"]
TAIL_PERCENT = 1
COUNTING_LATENCY_S = 0.1
CLOCK = "SELECT 'clock ' || epoch_us(now()) AS clock"
# A process inherits the peak RSS of the one that forks it, so a small one measures.
MEASURE = """
import os, sys, time
begin = time.monotonic()
_, status, usage = os.wait4(os.posix_spawn(sys.argv[1], sys.argv[1:], os.environ), 0)
print(time.monotonic() - begin, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)
sys.exit(status != 0)
"""


@dataclasses.dataclass
class Cost:
    seconds: float
    cpu: float
    mib: float
    output: list


def tiered_rows(kind, rows):
    return rows if kind == "keyed" else rows - rows * TAIL_PERCENT // 100


class Site:
    """A standalone server whose lake is a directory or on MinIO. A table is created when a workload first asks for it.

    Only queries reach MinIO through `relay`, which delays each request. They share one disk cache.
    """

    def __init__(self, stack, binary, lake_format, store, latency_s=0):
        self.format = lake_format
        self.directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="strom-bench.")))
        self.minio = stack.enter_context(Minio(self.directory / "minio")).start() if store == "minio" else None
        self.warehouse = self.minio.root("warehouse") if self.minio else self.directory / "warehouse"
        self.http_port, self.loads, self.databases = free_port(), {}, set()
        options = {**lake_options(lake_format, self.warehouse), "strom.http.listen": f"localhost:{self.http_port}"}
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        self.environment |= self.minio.environment() if self.minio else {"AWS_EC2_METADATA_DISABLED": "true"}
        storage = self.minio.options() if self.minio else {}
        self.relay = self.minio and stack.enter_context(DistantStore(self.minio, latency_s))
        relayed = storage | {"s3.endpoint": self.relay.endpoint} if self.relay else {}
        self.sql_options = [word for key, value in relayed.items() if key.startswith("s3.") for word in ("-D", f"{key}={value}")]
        self.cache = self.directory / "cache"
        self.environment["STROM_LAKE_CACHE_DIR"] = str(self.cache)
        self.server = stack.enter_context(Server(self.directory)).with_options(options | storage)
        self.server.binary = binary
        with environment(self.environment):
            self.server.start()

    def run(self, *arguments):
        command = [sys.executable, "-S", "-c", MEASURE, self.server.binary, *map(str, arguments)]
        command += ["--server", f"localhost:{self.server.port}"]
        *output, usage = subprocess.check_output(command, text=True, env=self.environment).splitlines()
        return Cost(*map(float, usage.split()), output)

    def sql(self, text, database="fluss"):
        return self.run("sql", text, "--database", database, "--output", "csv", *self.sql_options)

    def time_queries(self, queries, database="fluss", setup=()):
        """Returns the seconds of each query, and the output. The process starts once, and its startup is not counted."""
        output = self.sql(";\n".join([*setup, CLOCK, *(part for query in queries for part in (query, CLOCK))]), database).output
        clocks = [int(line.split()[1]) / 1e6 for line in output if line.startswith("clock ")]
        assert len(clocks) == len(queries) + 1
        return [end - begin for begin, end in itertools.pairwise(clocks)], output

    def clear_cache(self):
        if self.cache.exists():
            shutil.rmtree(self.cache)

    def count_requests(self, queries):
        """Returns the requests to the store of one process that runs these queries, and how many of them were in sequence.

        The delay is so long meanwhile that requests which do not wait for each other overlap.
        """
        usual, self.relay.latency_s = self.relay.latency_s, COUNTING_LATENCY_S
        self.relay.arrivals.clear()
        self.sql(";".join(queries))
        self.relay.latency_s, in_sequence, free_at = usual, 0, 0
        for arrival in sorted(self.relay.arrivals):
            if arrival >= free_at:
                in_sequence, free_at = in_sequence + 1, arrival + COUNTING_LATENCY_S
        return len(self.relay.arrivals), in_sequence

    def write_csv(self, name, ids):
        self.sql(f"""COPY (SELECT range AS id, 'city ' || hash(range) % 100 AS city, (hash(range + 1) % 1000)::BIGINT AS amount,
                                  hash(range + 2) % 10000 / 10000 AS ratio, md5(range::VARCHAR) AS note
                           FROM range({ids.start}, {ids.stop}, {ids.step})) TO '{self.directory / name}'""")
        return self.directory / name

    def create(self, table, kind):
        # A key fills every bucket: Flink's batch read of a log table hangs on an empty one.
        key = "--primary-key" if kind == "keyed" else "--bucket-by"
        create_lake_table(self.server, table, COLUMNS, "--buckets", "4", key, "id",
                          properties={"table.datalake.auto-compaction": "false"})  # Every data file is then a live one.

    def table(self, kind, rows):
        """Returns the name of a table whose tail appends rows, or updates keys all over it. `loads` has the cost of the rest."""
        table, command = f"{kind}_{rows}", "upsert" if kind == "keyed" else "append"
        if table not in self.loads:
            self.create(table, kind)
            tail = range(0, rows, 100 // TAIL_PERCENT) if kind == "keyed" else range(tiered_rows(kind, rows), rows)
            self.loads[table] = self.run(command, table, self.write_csv("rows.csv", range(tiered_rows(kind, rows))))
            self.run("lake", "sync", table, "--timeout", "30min")
            self.run(command, table, self.write_csv("tail.csv", tail))
        return table

    def tpch_database(self, tpch, kind):
        if kind not in self.databases:
            tpch.load(self.server, kind, keyed=kind == "keyed")
            self.databases.add(kind)
        return kind

    def bare_files(self, table, database="fluss"):
        """Returns a call of read_parquet() on the table's data files. DuckDB cannot read S3, so it gets local copies."""
        location = table_location(self.format, self.warehouse, table, database)
        if self.minio:
            prefix = location.removeprefix(self.minio.root(""))
            for key in self.minio.objects(f"{prefix}/"):
                if (self.directory / key).exists():
                    continue
                status, content = self.minio.request("GET", f"/{self.minio.bucket}/{key}")
                assert status == 200, content
                (self.directory / key).parent.mkdir(parents=True, exist_ok=True)
                (self.directory / key).write_bytes(content)
            location = self.directory / prefix
        files = [str(file) for file in sorted(pathlib.Path(location).rglob("*.parquet")) if not file.name.startswith("changelog")]
        return f"read_parquet({files}, hive_partitioning = false)"

    def tpch_views(self, database):
        return [f"CREATE TEMP VIEW {table} AS FROM {self.bare_files(table, database)}" for table in KEYS]


@contextlib.contextmanager
def environment(variables):
    saved = dict(os.environ)
    os.environ.clear()
    os.environ.update(variables)
    try:
        yield
    finally:
        os.environ.clear()
        os.environ.update(saved)

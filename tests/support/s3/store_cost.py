"""A cluster with backups whose requests to the object store are counted by operation and by kind of file."""

import collections
import functools
import re
import time
from collections.abc import Callable

from cli import scan, strom, write
from diskless_site import Deployment, Site
from harness import poll
from kafka_clients import Clients
from restoring import COLUMNS, by_key, rows
from s3_cloud import Call

BUCKETS_PER_TABLE, ROWS_PER_BUCKET = 10, 8
TABLE_KINDS = {
    "log": [],
    "iceberg": ["--set", "table.datalake.enabled=true"],
    "paimon": ["--set", "table.datalake.enabled=true"],
    "primary-key": ["--primary-key", "k"],
    "diskless": ["--set", "table.storage=object"],
    "topic": [],
}
DEFAULT_INTERVALS_S = {
    "remote.log.task-interval-duration": 60,
    "strom.backup.interval": 60,
    "strom.backup.max-lag": 300,
    "kv.snapshot.interval": 600,
}
DEFAULT_FRESHNESS_S = 180
# The first pattern that a key matches gives its kind.
FILE_KINDS = {
    "cluster marker": r"\.strom_cluster$",
    "store generation": r"\.strom_store_generation$",
    "restore fence": r"/wal/restores",
    "lake": r"/warehouse/|/remote/lake/",
    "checkpoint": r"/backup/",
    "manifest": r"/remote/log/.*/metadata/",
    "segment": r"/remote/log/",
    "KV snapshot": r"/remote/kv/",
    "write-ahead log": r"/remote/wal/",
    "other": r"",
}
DOLLARS_PER_1000 = {"GET": 0.0004, "HEAD": 0.0004, "LIST": 0.005, "PUT": 0.005, "POST": 0.005, "DELETE": 0.0}
MINUTES_PER_MONTH = 30 * 24 * 60

# Requests per minute, by operation and kind of file.
Rates = dict[tuple[str, str], float]


def count(calls: list[Call]) -> collections.Counter[tuple[str, str]]:
    """Returns the number of requests by operation and kind of file."""
    return collections.Counter(
        (call.operation, next(kind for kind, pattern in FILE_KINDS.items() if re.search(pattern, call.key))) for call in calls
    )


def monthly_dollars(rates: Rates) -> float:
    return sum(rate * DOLLARS_PER_1000[operation] / 1000 for (operation, _), rate in rates.items()) * MINUTES_PER_MONTH


class CountedCluster(Deployment):
    """Three tablet servers. `speed` divides the default intervals, but not the timers that no option sets."""

    def __init__(self, site: Site, speed: float = 1, paimon: bool = False) -> None:
        options = {key: f"{seconds * 1000 / speed:.0f}ms" for key, seconds in DEFAULT_INTERVALS_S.items()}
        super().__init__(site, options | {"default.replication.factor": "3", "kafka.database": "fluss"}, 3, backup=True)
        warehouse = self.minio.root(f"{self.name}/warehouse")
        iceberg = {"datalake.format": "iceberg", "datalake.iceberg.type": "hadoop", "datalake.iceberg.warehouse": warehouse}
        self.configure({"datalake.format": "paimon", "datalake.paimon.warehouse": warehouse} if paimon else iceberg)
        self.configure({"strom.lake.tiering": "builtin"})
        self.speed = speed
        self.calls: list[Call] = []
        self.written: dict[str, int] = {}
        self.cloud.rule = self.calls.append

    @functools.cached_property
    def topics(self) -> Clients:
        return self.kafka()

    def create(self, kind: str, buckets: int) -> None:
        freshness = f"table.datalake.freshness={DEFAULT_FRESHNESS_S * 1000 / self.speed:.0f}ms"
        settings = ["--buckets", BUCKETS_PER_TABLE, "--bucket-by", "k", "--set", freshness, *TABLE_KINDS[kind]]
        for number in range(buckets // BUCKETS_PER_TABLE):
            table = f"{kind.replace('-', '_')}_{number}"
            if kind == "topic":
                self.topics.create(table, BUCKETS_PER_TABLE)
            else:
                strom(self, "table", "create", table, *COLUMNS, *settings)
            self.written[table] = 0

    def trickle(self) -> None:
        """Writes a few rows to each bucket."""
        for table, first in self.written.items():
            self.written[table] += BUCKETS_PER_TABLE * ROWS_PER_BUCKET
            if table.startswith("topic"):
                numbers = range(first, self.written[table])
                self.topics.produce(table, [{"value": str(one), "partition": one % BUCKETS_PER_TABLE} for one in numbers])
            else:
                write(self, "upsert" if table.startswith("primary_key") else "append", table, rows(first, self.written[table]))

    def check_rows(self) -> None:
        for table, end in self.written.items():
            if table.startswith("topic"):
                values = [value for partition in range(BUCKETS_PER_TABLE) for value in self.topics.values(table, partition)]
                assert sorted(map(int, values)) == list(range(end)), table
            else:
                assert by_key(scan(self, table)) == rows(0, end), table

    def rates_during(self, activity: Callable[[], object]) -> Rates:
        """Returns the requests per minute at the default intervals. The store generation is read on a fixed timer."""
        first, began = len(self.calls), time.monotonic()
        activity()
        counts, minutes = count(self.calls[first:]), (time.monotonic() - began) / 60
        return {key: number / minutes / (1 if key[1] == "store generation" else self.speed) for key, number in counts.items()}


def await_rounds(calls: list[Call], rounds: int) -> list[Call]:
    """Returns the requests of that many tiering rounds of any tablet servers. Each round lists the server markers."""
    first = len(calls)
    poll(lambda: sum(call.key.endswith("/strom/servers/") for call in calls[first:]) >= rounds, "the rounds stall", 300, 0.1)
    return calls[first:]

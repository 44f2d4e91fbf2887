"""A cluster with backups whose requests to the object store are counted by operation and by kind of file."""

import collections
import re
import time

from cli import scan, strom, write
from diskless_site import Deployment, Site
from harness import poll
from restoring import COLUMNS, by_key, rows
from s3_cloud import Call

BUCKETS_PER_TABLE, ROWS_PER_BUCKET = 10, 8
TABLE_KINDS = {
    "log": [],
    "iceberg": ["--set", "table.datalake.enabled=true"],
    "primary-key": ["--primary-key", "k"],
    "diskless": ["--set", "table.storage=object"],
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

Counts = collections.Counter[tuple[str, str]]


def count(calls: list[Call]) -> Counts:
    """Returns the number of requests by operation and kind of file."""
    return collections.Counter(
        (call.operation, next(kind for kind, pattern in FILE_KINDS.items() if re.search(pattern, call.key))) for call in calls
    )


def monthly_dollars(counts: Counts, minutes: float) -> float:
    spent = sum(number * DOLLARS_PER_1000[operation] / 1000 for (operation, _), number in counts.items())
    return spent / minutes * MINUTES_PER_MONTH


class CountedCluster(Deployment):
    """Three tablet servers. `speed` divides the default intervals, but not the timers that no option sets."""

    def __init__(self, site: Site, speed: float = 1) -> None:
        options = {key: f"{seconds * 1000 / speed:.0f}ms" for key, seconds in DEFAULT_INTERVALS_S.items()}
        super().__init__(site, options | {"default.replication.factor": "3"}, 3, backup=True)
        warehouse = self.minio.root(f"{self.name}/warehouse")
        self.configure({"datalake.format": "iceberg", "datalake.iceberg.type": "hadoop", "datalake.iceberg.warehouse": warehouse})
        self.configure({"strom.lake.tiering": "builtin"})
        self.speed = speed
        self.calls: list[Call] = []
        self.written: dict[str, int] = {}
        self.cloud.latency_s, self.cloud.rule = 0, self.calls.append

    def create(self, kind: str, buckets: int) -> None:
        freshness = f"table.datalake.freshness={DEFAULT_FRESHNESS_S * 1000 / self.speed:.0f}ms"
        settings = ["--buckets", BUCKETS_PER_TABLE, "--bucket-by", "k", "--set", freshness, *TABLE_KINDS[kind]]
        for number in range(buckets // BUCKETS_PER_TABLE):
            table = f"{kind.replace('-', '_')}_{number}"
            strom(self, "table", "create", table, *COLUMNS, *settings)
            self.written[table] = 0

    def trickle(self) -> None:
        """Writes a few rows to each bucket."""
        for table, first in self.written.items():
            self.written[table] += BUCKETS_PER_TABLE * ROWS_PER_BUCKET
            write(self, "upsert" if table.startswith("primary_key") else "append", table, rows(first, self.written[table]))

    def check_rows(self) -> None:
        for table, end in self.written.items():
            assert by_key(scan(self, table)) == rows(0, end), table

    def await_rounds(self, rounds: int) -> Counts:
        """Returns the requests of that many tiering rounds, each of which lists the server markers once per server."""
        first = len(self.calls)

        def finished() -> int:
            return sum(call.operation == "LIST" and "/strom/servers/" in call.key for call in self.calls[first:])

        poll(lambda: finished() >= rounds * len(self.tablets), "the tiering rounds stall", 300 + rounds * 120 / self.speed, 0.2)
        return count(self.calls[first:])

    def measure(self, minutes: float, write_every_s: float | None = None) -> Counts:
        """Returns the requests of that many minutes at the default intervals."""
        first, began = len(self.calls), time.monotonic()
        step_s = write_every_s or minutes * 60
        for step in range(round(minutes * 60 / step_s)):
            if write_every_s:
                self.trickle()
            time.sleep(max(began + (step + 1) * step_s / self.speed - time.monotonic(), 0))
        return count(self.calls[first:])

"""A lake table whose files are those of many rounds of updates, with its model."""

import random

import cli
from lake import create_lake_table, sync

SMALL_FILES = {"iceberg.write.target-file-size-bytes": "20000", "table.datalake.auto-compaction": "false"}


class UpdatedTable:
    """Random keys arrive in time order, and then rounds of updates and deletes spread over all data files."""

    def __init__(self, server, properties):
        self.server, self.random, self.model = server, random.Random(1), {}
        create_lake_table(server, "t", ["id STRING", "created TIMESTAMP(6)", "n INT"], "--primary-key", "id", "--buckets", 2,
                          properties=properties)
        for hour in range(6):
            keys = [f"{self.random.getrandbits(128):032x}" for _ in range(1500)]
            self.upsert({key: (f"2026-01-01 {hour:02}:{i // 60:02}:{i % 60:02}", 0) for i, key in enumerate(keys)})
            sync(server, "t")
        for _ in range(5):
            self.change()
            sync(server, "t")

    def upsert(self, rows):
        cli.write(self.server, "upsert", "t", [{"id": key, "created": time, "n": n} for key, (time, n) in rows.items()])
        self.model |= rows

    def change(self):
        keys = self.random.sample(sorted(self.model), 60)
        self.upsert({key: (self.model[key][0], self.random.randrange(1, 1000)) for key in keys[:50]})
        cli.write(self.server, "delete", "t", [{"id": key} for key in keys[50:]])
        for key in keys[50:]:
            del self.model[key]

    def check(self, reader, rows):
        pairs = [(row["id"], row["n"]) if isinstance(row, dict) else row for row in rows]
        assert sorted((key, int(n)) for key, n in pairs) == sorted((key, n) for key, (_, n) in self.model.items()), reader

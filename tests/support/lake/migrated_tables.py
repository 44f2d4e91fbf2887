"""Lake tables of every kind with a model of their rows, for tests that move a cluster between Fluss and Strom."""

import json
import random

import cli
from harness import poll
from lake import create_lake_table

COLUMNS = ["region STRING", "id INT", "note STRING"]
BUCKETS = ["--bucket-by", "id", "--buckets", "2"]
KEY = ["--primary-key", "region,id", *BUCKETS]
PARTITIONS = ["--partition-by", "region"]
KINDS = {"log": BUCKETS, "keyed": KEY, "partitioned_log": PARTITIONS, "partitioned_keyed": [*KEY, *PARTITIONS]}
REGIONS, IDS = ("eu", "us"), 30


def as_tuples(rows):
    return sorted((row["region"], int(row["id"]), row["note"]) for row in rows)


class ModelTable:
    """A table of the database `fluss`, by default named after its kind."""

    def __init__(self, site, kind, name=None):
        self.site, self.name, self.keyed = site, name or kind, "keyed" in kind
        self.random, self.model, self.written = random.Random(self.name), {}, 0
        self.is_tiered = False
        create_lake_table(site, self.name, COLUMNS, *KINDS[kind], freshness="1s")
        for region in REGIONS if "partitioned" in kind else ():
            cli.strom(site, "partition", "create", self.name, f"region={region}")

    def write(self):
        """Writes 40 rows; in a primary-key table some are updates, and three keys are deleted."""
        rows = []
        for _ in range(40):
            self.written += 1
            note = f"{self.written} {self.random.randbytes(40).hex()}"
            rows.append({"region": self.random.choice(REGIONS), "id": self.random.randrange(IDS), "note": note})
            self.model[(rows[-1]["region"], rows[-1]["id"]) if self.keyed else self.written] = rows[-1]
        cli.write(self.site, "upsert" if self.keyed else "append", self.name, rows)
        if self.keyed:
            keys = self.random.sample(sorted(self.model), 3)
            cli.write(self.site, "delete", self.name, [{"region": key[0], "id": self.model.pop(key)["id"]} for key in keys])

    def rows(self):
        return as_tuples(self.model.values())

    def query(self, suffix="", *flags):
        """Returns the rows that `strom sql` reads from the table, or with the suffix `$lake` from its lake alone."""
        done = cli.run(self.site, "sql", "--output", "json", *flags, f'SELECT region, id, note FROM "{self.name}{suffix}"')
        assert (done.returncode, done.stderr) == (0, ""), self.name
        return as_tuples(map(json.loads, done.stdout.splitlines()))

    def assert_rows(self):
        """Compares lookups of all possible keys, which Fluss 0.9.1 has instead of scans, or else the union read."""
        if not self.keyed:
            assert self.query() == self.rows(), self.name
            return
        keys = [f"{region},{number}" for region in REGIONS for number in range(IDS)]
        done = cli.run(self.site, "lookup", self.name, *keys, "--output", "json")
        assert as_tuples(map(json.loads, done.stdout.splitlines())) == self.rows(), (self.name, done.stderr)
        if self.is_tiered:
            assert self.query() == self.rows(), self.name

    def await_lake(self):
        poll(lambda: self.query("$lake") == self.rows(), f"the lake of {self.name} lacks rows", 300, pause_s=2)
        self.is_tiered = True

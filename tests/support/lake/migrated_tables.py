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
REGIONS = ("eu", "us")


def as_tuples(rows):
    return sorted((row["region"], int(row["id"]), row["note"]) for row in rows)


class ModelTable:
    """A table of the database `fluss`, named after its kind."""

    def __init__(self, site, kind):
        self.site, self.name, self.keyed = site, kind, "keyed" in kind
        self.random, self.model, self.written = random.Random(kind), {}, 0
        create_lake_table(site, kind, COLUMNS, *KINDS[kind], freshness="1s")
        for region in REGIONS if "partitioned" in kind else ():
            cli.strom(site, "partition", "create", kind, f"region={region}")

    def write(self):
        """Writes 40 rows; in a primary-key table some are updates, and three keys are deleted."""
        rows = []
        for _ in range(40):
            self.written += 1
            note = f"{self.written} {self.random.randbytes(40).hex()}"
            rows.append({"region": self.random.choice(REGIONS), "id": self.random.randrange(30), "note": note})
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

    def await_lake(self):
        poll(lambda: self.query("$lake") == self.rows(), f"the lake of {self.name} lacks rows", 300, pause_s=2)

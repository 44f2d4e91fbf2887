"""Tables of each kind under seeded random writes, and comparisons of a mirror's targets with their sources."""

import json
import os
import random
import re
import shlex

import cli
from ingest_fixtures import LIMIT_S

SEED = int(os.environ.get("STROM_SEED", "1"))
KEY = ["--primary-key", "id"]
PARTITIONED = ["--partition-by", "part"]
# Fluss 0.9.1 has all of these.
KINDS = {
    "log": [],
    "keyed_log": ["--bucket-by", "id", "--buckets", 3, *PARTITIONED],
    "plain": KEY,
    "parts": ["--primary-key", "id,part", "--buckets", 3, *PARTITIONED],
    "first_row": [*KEY, "--set", "table.merge-engine=first_row"],
    "versioned": [*KEY, "--set", "table.merge-engine=versioned", "--set", "table.merge-engine.versioned.ver-column=version"],
    "sums": [*KEY, "--set", "table.merge-engine=aggregation", "--aggregate", "n=sum", "--set", "table.delete.behavior=allow"],
    "results": [*KEY, "--set", "table.changelog.image=WAL"],
}
STROM_KINDS = KINDS | {"groups": [*KEY, "--set", "fields.version.sequence-group=n"]}
ALL_TYPES = {
    "b BOOLEAN": True, "t TINYINT": -1, "s SMALLINT": 2, "l BIGINT": -(2**63), "f FLOAT": 1.5, "d DOUBLE": -0.25,
    "m DECIMAL(5, 2)": "1.25", "w DECIMAL(30, 4)": "12345678901234567890.1234", "c CHAR(3)": "ab", "x STRING": "é",
    "n BINARY(2)": "0102", "y BYTES": "ff", "dt DATE": "1960-01-02", "tm TIME(3)": "01:02:03.004",
    "ts TIMESTAMP(9)": "2020-01-02 03:04:05.123456789", "tz TIMESTAMP_LTZ(6)": "2020-01-02 03:04:05.123456Z",
    "a ARRAY<INT>": [1, None], "mp MAP<STRING, INT>": {"k": None}, "r ROW<p INT, q ARRAY<STRING>>": {"p": 1, "q": ["z"]},
}  # fmt: skip
FORMATS = {
    "arrow_log": ["--set", "table.log.arrow.compression.type=LZ4_FRAME"],
    "indexed_log": ["--set", "table.log.format=INDEXED"],
    "compacted_log": ["--set", "table.log.format=COMPACTED"],
    "arrow_kv": KEY,
    "compacted_kv": [*KEY, "--set", "table.log.format=COMPACTED"],
    "indexed_kv": [*KEY, "--set", "table.log.format=INDEXED", "--set", "table.kv.format=INDEXED"],
}


def create(server, table, *arguments, columns="id INT, v STRING"):
    cli.strom(server, "database", "create", table.split(".")[0], "--if-not-exists")
    cli.strom(server, "table", "create", table, "--column", columns, *arguments)


def describe(server, table):
    return json.loads(cli.strom(server, "table", "describe", table, "--output", "json"))


def rows(server, table, *arguments):
    return sorted(cli.scan(server, table, *arguments), key=json.dumps)


def replayed_rows(server, table, key=("id",)):
    """Returns the rows that a complete changelog leaves, for a server that cannot scan."""
    found = {}
    for row in cli.scan(server, table, "--changelog"):
        change, name = row.pop("_change_type"), tuple(row[column] for column in key)
        if change == "delete":
            found.pop(name)
        elif change != "update_before":
            found[name] = row
    return sorted(found.values(), key=json.dumps)


def fill_formats(server, database, formats, first):
    """Writes a row with a value of every type, and one with nulls. The first call creates the tables."""
    row = {column.split()[0]: value for column, value in ALL_TYPES.items()}
    written = [{"id": first} | row, {"id": first + 1} | dict.fromkeys(row)]
    for name, arguments in formats.items():
        if first == 0:
            create(server, f"{database}.{name}", *arguments, columns=", ".join(["id INT", *ALL_TYPES]))
        cli.write(server, "upsert" if name.endswith("kv") else "append", f"{database}.{name}", written)
    return written


def stopped(mirror):
    """Returns the error of each stopped table, after a sync that fails for them."""
    mirror.failure("sync", "--max-wait", f"{LIMIT_S}s")
    return {name: table["error"] for name, table in mirror.tables().items() if table["state"] == "stopped"}


def remedy(error, command):
    """Returns the arguments of the command that an error recommends, and that starts with these words."""
    return shlex.split(re.search(f"`strom ({command} [^`]*)`", error).group(1))


def run_remedy(server, error, command):
    cli.strom(server, *remedy(error, command))


def findings(mirror, *arguments):
    """Returns the exit status of a dry run, its plan by source table, and its findings by subject and code."""
    done = cli.run(mirror.target, "ingest", "create", mirror.name, *arguments, "--dry-run", "--output", "json")
    assert done.stdout, done.stderr
    result = json.loads(done.stdout)
    found = {(finding["subject"], finding["code"]): finding for finding in result["findings"]}
    return done.returncode, {target["source"]: target for target in result["plan"]}, found


class Workload:
    """One table of each kind in a database of the source."""

    def __init__(self, source, database, kinds=STROM_KINDS, *, scans=True):
        print("seed", SEED)
        self.source, self.database, self.kinds, self.scans = source, database, kinds, scans
        self.chance, self.count = random.Random(SEED), 0
        for name, arguments in kinds.items():
            create(source, f"{database}.{name}", *arguments, columns="id INT, part STRING, n BIGINT, version INT")

    def random_rows(self, count):
        """The column `n` is unique, and a new partition appears now and then."""
        self.count += count
        pick, partitions = self.chance.randrange, min(2 + self.count // 1000, 4)
        return [{"id": pick(100), "part": f"p{pick(partitions)}", "n": self.count - i, "version": pick(9)} for i in range(count)]

    def change(self, name):
        table, changed = f"{self.database}.{name}", self.random_rows(40)
        if name.endswith("log"):
            cli.write(self.source, "append", table, changed)
            return
        cli.write(self.source, "upsert", table, changed)
        key = ["id", "part"] if name == "parts" else ["id"]
        if name == "plain":
            lines = "".join(json.dumps({"id": row["id"], "version": -1}) + "\n" for row in self.random_rows(10))
            cli.strom(self.source, "upsert", table, "--format", "json", "--columns", "id,version", stdin=lines)
        if name not in ("first_row", "versioned"):
            cli.write(self.source, "delete", table, [{column: row[column] for column in key} for row in self.random_rows(10)])

    def change_one(self):
        self.change(self.chance.choice(list(self.kinds)))

    def change_all(self):
        for name in self.kinds:
            self.change(name)

    def assert_mirrored(self, target, database=None):
        for name in self.kinds:
            table, copy = f"{self.database}.{name}", f"{database or self.database}.{name}"
            if name.endswith("log"):
                assert_same_log(cli.scan(self.source, table, "--metadata"), cli.scan(target, copy, "--metadata"))
            elif self.scans:
                assert rows(target, copy) == rows(self.source, table) != [], name
            else:
                key = ("id", "part") if name == "parts" else ("id",)
                assert rows(target, copy) == replayed_rows(self.source, table, key) != [], name


def assert_same_log(source, target):
    """Each row has arrived once, and each bucket of the target has those of a source bucket in their order."""

    def values(scanned):
        return sorted(json.dumps({name: value for name, value in row.items() if not name.startswith("__")}) for row in scanned)

    assert values(target) == values(source) != []
    origins, last = {row["n"]: row for row in source}, {}
    for row in target:
        origin = origins[row["n"]]
        lane = (row["part"], origin["__bucket"], row["__bucket"])
        assert origin["__offset"] > last.get(lane, -1), row
        last[lane] = origin["__offset"]

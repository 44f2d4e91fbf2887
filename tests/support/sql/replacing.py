"""A table `t` whose rows carry a generation, for the tests of overwrites, switches and rebuilds."""

import concurrent.futures
import contextlib
import json
import shlex
import subprocess
import threading

import cli
import iceberg_readers
import paimon_readers
import sql
from dropping import replacements
from harness import poll
from lake import table_location
from server import BINARY

KINDS = {
    "log": ("", "", {}),
    "keyed": (", PRIMARY KEY (k)", "", {}),
    "wal": (", PRIMARY KEY (k)", "", {"table.changelog.image": "WAL"}),
    "partitioned": ("", "PARTITIONED BY (p)", {}),
    "partitioned_keyed": (", PRIMARY KEY (p, k)", "PARTITIONED BY (p)", {}),
}
LAKE = {"table.datalake.enabled": "true", "table.datalake.freshness": "1h"}
ALL_BUT_SEVEN = "INSERT OVERWRITE t SELECT k, p, g + 1 FROM t WHERE k <> 7"


def write(target, script):
    return [row[0] for row in sql.values(target, "--write", script)]


def definition(kind, options):
    key, partitions, own = KINDS[kind]
    settings = ", ".join(f"'{name}' = '{value}'" for name, value in ({"bucket.num": 2} | own | (options or {})).items())
    return f"(k INT, p STRING, g INT{key}) {partitions} WITH ({settings})"


def replacement(kind, options=None):
    return f"CREATE OR REPLACE TABLE t {definition(kind, options)}"


def create(target, kind, count=20, options=None, table="t"):
    write(target, f"""CREATE TABLE {table} {definition(kind, options)};
                      INSERT INTO {table} SELECT range, chr((97 + range % 3)::INT), 0 FROM range({count})""")


def rows(target, table="t"):
    found = sorted(sql.values(target, f"SELECT k, p, g FROM {table}"))
    assert sql.values(target, f"SELECT count(*) FROM {table}") == [(len(found),)]
    return found


def notice_of(target, statement):
    done = cli.run(target, "sql", "--write", statement)
    assert done.returncode == 0, done.stderr
    return done.stderr


def remedy(message, number=1):
    return shlex.split(message.split("`strom ")[number].split("`")[0])


def await_end(target):
    poll(lambda: not any(one["running"] for one in replacements(target, "t")), "the servers do not finish", 120)


@contextlib.contextmanager
def lake_reader(lake_format, warehouse, may_fail=False, s3=None):
    """With `may_fail`, a read returns None if the engine reports an error. `s3` has the server's options for the store."""
    location = table_location(lake_format, warehouse, "t")
    with paimon_readers.Reader("pypaimon") if lake_format == "paimon" else iceberg_readers.Reader("pyiceberg") as reader:
        def fetch():
            if s3 is None:
                return reader.read(location)
            values = [s3["s3.endpoint"], "us-east-1", s3["s3.access-key"], s3["s3.secret-key"]]
            if lake_format == "paimon":
                keys = ["fs.s3.endpoint", "fs.s3.region", "fs.s3.accessKeyId", "fs.s3.accessKeySecret"]
                options = dict(zip(keys, values, strict=True)) | {"fs.s3.path.style.access": "true"}
                return reader.ask("read", location, filter=None, options=options)
            keys = ["s3.endpoint", "s3.region", "s3.access-key-id", "s3.secret-access-key"]
            return reader.ask(metadata=location, properties=dict(zip(keys, values, strict=True)))

        def read():
            with contextlib.suppress(*([Exception] if may_fail else [])):
                return sorted((row["k"], row["p"], row["g"]) for row in fetch())
            return None

        yield read


class Watcher:
    """Queries the table all the time. Every answer must have one generation, completely."""

    def __init__(self, target, count, read_lake=None):
        """`read_lake` may return None for an error."""
        self.target, self.count, self.read_lake = target, count, read_lake
        self.stop = threading.Event()
        self.pool = concurrent.futures.ThreadPoolExecutor(1)
        self.watching = self.pool.submit(self.watch)

    def check(self, count, lowest, highest):
        assert (count, lowest) == (self.count - (highest > 0), highest)

    def watch(self):
        while not self.stop.is_set():
            query = "SELECT count(*) n, min(g) a, max(g) b FROM t"
            done = cli.run(self.target, "sql", "--output", "json", "--timeout", "5s", query)
            if done.returncode == 0:
                self.check(*json.loads(done.stdout).values())
            if self.read_lake and (found := self.read_lake()) is not None:
                generations = [g for _, _, g in found]
                self.check(len(generations), min(generations), max(generations))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop.set()
        self.pool.shutdown()
        self.watching.result()


def run_until(target, log, step, arguments=("sql", "--write", ALL_BUT_SEVEN)):
    """Returns the client's process once the coordinator has logged the step, or the statement has ended."""
    before = log().count(step)
    client = subprocess.Popen([BINARY, *map(str, arguments), "--server", f"localhost:{target.port}"],
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, start_new_session=True)
    poll(lambda: log().count(step) > before or client.poll() is not None, f"no {step}", 60, 0.001)
    return client


def generation_of(target, count):
    await_end(target)
    ((found, lowest, highest, keys),) = sql.values(target, "SELECT count(*), min(g), max(g), count(DISTINCT k) FROM t")
    assert (found, keys, lowest) == (count - (highest > 0), found, highest)
    return highest

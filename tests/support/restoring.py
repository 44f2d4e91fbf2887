"""Tables, options and commands that the tests of online backup and restore share."""

import contextlib
import hashlib
import json
import re
import subprocess

from cli import failure, scan, strom, write
from harness import find, poll
from server import BINARY
from status_api import health_issues

COLUMNS = ["--column", "k INT", "--column", "v STRING"]
ONE_LOCAL = ["--set", "table.log.tiered.local-segments=1"]
# Segments, manifests and snapshots replace each other quickly.
BUSY = {"log.segment.file-size": "1kb", "remote.log.task-interval-duration": "50ms", "kv.snapshot.interval": "100ms"}
# Only `strom backup now` and DDL advance the backup.
ON_DEMAND = {"strom.backup.interval": "1h", "strom.backup.max-lag": "1h"}


def storage(directory, backup=True):
    return {"remote.data.dir": str(directory / "remote"), "strom.backup.dir": str(directory / "backup") if backup else ""}


def rows(first, end, version=0):
    return [{"k": k, "v": f"value {k}.{version}"} for k in range(first, end)]


class Tables:
    """A log table and a primary-key table, and the rows that were acknowledged."""

    def __init__(self, target, *arguments, suffix=""):
        self.target, self.log, self.keyed = target, f"events{suffix}", f"orders{suffix}"
        self.end = 0
        self.values = {}
        strom(target, "table", "create", self.log, *COLUMNS, "--buckets", 2, *ONE_LOCAL, *arguments)
        strom(target, "table", "create", self.keyed, *COLUMNS, "--primary-key", "k", "--buckets", 2, *ONE_LOCAL, *arguments)

    def fill(self, count=40):
        """Adds rows, and updates half as many."""
        write(self.target, "append", self.log, rows(self.end, self.end + count))
        changed = rows(max(self.end - count // 2, 0), self.end + count, self.end)
        write(self.target, "upsert", self.keyed, changed)
        self.values.update({row["k"]: row for row in changed})
        self.end += count

    def check(self):
        assert by_key(scan(self.target, self.log)) == rows(0, self.end)
        assert by_key(scan(self.target, self.keyed)) == by_key(self.values.values())

    def check_and_continue(self):
        self.check()
        self.fill()
        self.check()


def by_key(found):
    return sorted(found, key=lambda row: row["k"])


def try_restore(options, *arguments, directory):
    """Runs `strom cluster restore` with a configuration file, and returns the completed process."""
    config = directory / "restore.yaml"
    options = {"strom.test.skip-fence-wait": "true", **options}
    config.write_text("".join(f"{key}: {value}\n" for key, value in options.items() if value != ""))
    command = [BINARY, "cluster", "restore", "--config", config, "--output", "json", *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)


def restore(server, *arguments):
    """Returns the report, with the warnings under `stderr`."""
    done = try_restore(server.options, *arguments, directory=server.directory)
    assert done.returncode == 0, done.stderr
    return {**json.loads(done.stdout), "stderr": done.stderr}


def refused_restore(server, *arguments):
    done = try_restore(server.options, *arguments, directory=server.directory)
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stderr


def object_of(vault, pattern):
    """Returns the object that holds a file of the newest checkpoint."""
    checkpoint = max(find(vault, "checkpoints/*")).read_bytes().decode(errors="replace")
    entries = [json.loads(entry) for entry in re.findall(r'\{[^{}]*"object":[^{}]*\}', checkpoint)]
    return vault / next(entry["object"] for entry in entries if re.search(pattern, entry["path"]))


def backup_status(target):
    return json.loads(strom(target, "backup", "status", "--output", "json"))


def wait_until_green(target):
    poll(lambda: health_issues(target.port) == [], "health is not green", 60)


def fingerprint(*directories):
    """The checksum of every file, by path."""
    files = [path for directory in directories for path in find(directory, "**/*") if path.is_file()]
    return {path: hashlib.sha256(path.read_bytes()).hexdigest() for path in files}


def keys(target, table, *arguments):
    return sorted(row["k"] for row in scan(target, table, *arguments))


def refused_write(target, command, table):
    """Returns the error of a write of the key -1."""
    return failure(target, command, table, "--format", "json", "--timeout", "3s", stdin='{"k": -1, "v": ""}\n')


@contextlib.contextmanager
def unmounted(directory):
    """Makes every access below a directory fail."""
    aside = directory.rename(directory.with_suffix(".aside"))
    directory.touch()
    yield
    directory.unlink()
    aside.rename(directory)


@contextlib.contextmanager
def change_tables(target, remote, *flags):
    """Runs each kind of DDL in an outage that lasts for the block. Yields a function that checks the acknowledged rows."""

    def create(table, *more):
        strom(target, "table", "create", table, *COLUMNS, "--buckets", 2, *flags, *more)

    def check():
        assert {table: by_key(scan(target, table)) for table in expected} == expected

    create("daily", "--partition-by", "v")
    create("widened")
    create("replaced")
    write(target, "append", "replaced", rows(0, 1))
    strom(target, "backup", "now")
    expected = {"daily": [{"k": 1, "v": "a"}, {"k": 2, "v": "b"}], "widened": [{"k": 1, "v": "a", "w": 2}],
                "replaced": rows(5, 7), "later.orders": rows(0, 9), "later.daily": [{"k": 3, "v": "c"}]}
    with unmounted(remote):
        strom(target, "table", "alter", "widened", "--add-column", "w INT")
        strom(target, "table", "drop", "replaced")
        create("replaced")
        strom(target, "database", "create", "later")
        create("later.orders", "--primary-key", "k")
        create("later.daily", "--partition-by", "v")
        for table, written in expected.items():
            write(target, "upsert" if table == "later.orders" else "append", table, written)
        yield check

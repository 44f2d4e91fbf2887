"""Tables of every kind, and the commands that copy and restore them."""

import json
import re
import subprocess
import threading

from cli import failure, scan, strom, write
from harness import contents
from lake import FORMATS, create_lake_table, sync
from restoring import BUSY, COLUMNS, ON_DEMAND, by_key, rows
from s3_relay import RejectingConnection, RejectingRelay
from server import BINARY

SITE = {**BUSY, **ON_DEMAND, "strom.shards": 1, "kv.snapshot.interval": "500ms"}
KEYED, DISKLESS = ["--primary-key", "k"], ["--set", "table.storage=object"]
KINDS = {
    "events": [],
    "orders": KEYED,
    "daily": ["--primary-key", "k,v", "--partition-by", "v"],
    "cloud": DISKLESS,
    "cloud_orders": [*KEYED, *DISKLESS],
    "paimon": ["--partition-by", "v"],
    "iceberg": ["--partition-by", "v"],
    "paimon_orders": KEYED,
    "iceberg_orders": KEYED,
}


def lake_format(kind):
    return next((name for name in FORMATS if kind.startswith(name)), None)


class Table:
    """A table of one of KINDS, and its acknowledged rows."""

    def __init__(self, kind, name=None, known=()):
        self.kind, self.name, self.rows = kind, name or kind, {row["k"]: row for row in known}

    def create(self, target):
        flags = [*KINDS[self.kind], "--buckets", 1 if self.is_partitioned() else 2]
        if name := lake_format(self.kind):
            create_lake_table(target, self.name, ["k INT", "v STRING"], *flags, properties={"table.datalake.format": name})
        else:
            strom(target, "table", "create", self.name, *COLUMNS, *flags)
        return self

    def is_partitioned(self):
        return "--partition-by" in KINDS[self.kind]

    def fill(self, target):
        """Adds rows, in a new partition too, and updates some rows of a primary-key table."""
        end, is_keyed = len(self.rows), "--primary-key" in KINDS[self.kind]
        if self.is_partitioned():
            added = [{"k": k, "v": f"p{end // 30 + k % 2}"} for k in range(end, end + 30)]
        else:
            added = rows(max(end - 10, 0) if is_keyed else end, end + 30, end)
        write(target, "upsert" if is_keyed else "append", self.name, added)
        self.rows.update({row["k"]: row for row in added})
        return self

    def populate(self, target):
        """A lake table gets rows that are only in the log, and a partitioned one also rows that are only in the lake."""
        self.create(target).fill(target)
        if lake_format(self.kind):
            sync(target, self.name)
            sync(target, self.fill(target).name)
            if self.is_partitioned():
                strom(target, "partition", "drop", self.name, "v=p0")
        return self.fill(target)

    def copy(self, name=None):
        return Table(self.kind, name or self.name, self.rows.values())

    def expected(self):
        return by_key(self.rows.values())

    def check(self, target, *arguments):
        assert by_key(scan(target, self.name, *arguments)) == self.expected(), self.name

    def check_and_continue(self, target, *arguments):
        self.check(target, *arguments)
        self.fill(target)
        if lake_format(self.kind):
            sync(target, self.name)
        self.check(target, *arguments)


def on_store(relay, prefix):
    roots = {"remote.data.dir": relay.minio.root(f"{prefix}/data"), "strom.backup.dir": relay.minio.root(f"{prefix}/backup")}
    return relay.options() | SITE | roots


def config_of(server):
    config = server.directory / "site.yaml"
    config.write_text("".join(f"{key}: {value}\n" for key, value in server.options.items() if value != ""))
    return config


def take_copy(target, vault, config=None):
    return json.loads(strom(target, "backup", "copy", vault, "--config", config or config_of(target), "--output", "json"))


def restore_table(target, table, vault, *arguments, config=None):
    words = ["table", "restore", table, "--from", vault, "--config", config or config_of(target), *arguments]
    return json.loads(strom(target, *words, "--output", "json"))


def refused_table(target, table, vault, *arguments):
    return failure(target, "table", "restore", table, "--from", vault, "--config", config_of(target), *arguments)


def files_naming(text, *directories):
    """Avro files are compressed, so other readers have to show that theirs name nothing that is gone."""
    return [path for directory in directories for path, content in contents(directory).items() if str(text).encode() in content]


class InterruptedConnection(RejectingConnection):
    is_fatal = False

    def on_http_request(self, head, body):
        # Each process tests the store's guarantees before its own first write. Only the probe of access is empty.
        tests_store = b"/.strom-probe-" in head and not re.search(rb"(?im)^content-length: 0\r", head)
        self.is_fatal = not tests_store and self.server.is_fatal(*head.decode().split()[:2])
        yield from super().on_http_request(head, body)

    def on_response(self, data):
        if self.is_fatal and not data.startswith(b"HTTP/1.1 100"):
            self.is_fatal = False
            self.server.process.kill()
        return data


class Interrupter(RejectingRelay):
    """Kills a command when the store has taken its first write that has not killed an earlier run."""

    def __init__(self, minio):
        super().__init__(minio)
        self.RequestHandlerClass = InterruptedConnection
        self.process, self.is_armed, self.seen, self.skipped, self.lock = None, False, set(), 0, threading.Lock()

    def is_fatal(self, method, path):
        # The metadata of a lake table and the probes of a store have random names.
        name = re.sub(r"(/(metadata|manifest)/)[^/]*-[^/]*$", r"\1", path).split(".strom-probe-")[0]
        name = re.sub(r"[^/]*(-deletes\.\w+)$", r"\1", name)  # Each attempt writes Iceberg's delete files again.
        with self.lock:
            if method != "PUT" or not self.is_armed or name in self.seen:
                return False
            self.seen.add(name)
            self.is_armed = len(self.seen) <= self.skipped
            return not self.is_armed

    def run(self, *arguments, skipped=0):
        """Lets `skipped` different writes pass. Returns whether the command has ended by itself."""
        with self.lock:
            self.skipped, self.is_armed = skipped, True
            self.process = subprocess.Popen([BINARY, *map(str, arguments)], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        errors = self.process.communicate(timeout=120)[1]
        status, self.is_armed = self.process.returncode, False
        assert status in (0, -9), errors.decode()
        return status == 0

    def take_writes(self):
        requests, self.requests = self.requests, []
        return [request.head.split()[1] for request in requests if request.method == "PUT"]

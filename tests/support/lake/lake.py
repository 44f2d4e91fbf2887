"""Lake tables for tests: their options, `strom lake sync`, and `strom tier` workers as processes."""

import json
import pathlib
import signal
import subprocess

import cli
from server import BINARY

FORMATS = ("paimon", "iceberg")
FAST_RETENTION = {"log.retention.check-interval": "50ms", "log.retention.roll-active-segment.enabled": "true",
                  "kv.snapshot.interval": "100ms", "kv.snapshot.num-retained": "1"}


def lake_options(lake_format, warehouse):
    """Server options for a file catalog in a directory or at an s3:// URI."""
    catalog = {"paimon": {"datalake.paimon.metastore": "filesystem"}, "iceberg": {"datalake.iceberg.type": "hadoop"}}
    return {"datalake.format": lake_format, f"datalake.{lake_format}.warehouse": str(warehouse), **catalog[lake_format]}


def table_location(lake_format, warehouse, table, database="fluss"):
    return f"{warehouse}/{database}{'.db' if lake_format == 'paimon' else ''}/{table}"


def create_lake_table(target, table, columns, *arguments, freshness="1h", properties=None):
    """With the default freshness, rows reach the lake only through sync(). `arguments` go to `strom table create`."""
    settings = {"table.datalake.enabled": "true", "table.datalake.freshness": freshness, **(properties or {})}
    words = [word for column in columns for word in ("--column", column)]
    words += [word for key, value in settings.items() for word in ("--set", f"{key}={value}")]
    cli.strom(target, "table", "create", table, *words, *arguments)


def sync(target, table):
    """Returns when every acknowledged row is in the lake."""
    cli.strom(target, "lake", "sync", table)


def drop_without_entry(server, table, location):
    """Leaves a lake table that no dropped table owns, as a Fluss client's drop did in earlier releases."""
    with server.client() as client:
        client.drop_table(f"fluss.{table}")
    forget_dropped(server, f"fluss.{table}", location)


def forget_dropped(server, table, location=None):
    """Does the same for DATABASE.TABLE, which is already dropped. By default, its lake table is in the server's own warehouse."""
    database, name = table.split(".")
    if location is None:
        warehouse = server.directory / "data/remote.data/warehouse"
        [location] = [path for suffix in ("", ".db") if (path := warehouse / f"{database}{suffix}" / name).exists()]
    dropped = json.loads(cli.strom(server, "table", "list", "--dropped", "--output", "json"))
    hidden = pathlib.Path(location).rename(f"{location}.hidden")
    cli.strom(server, "table", "purge", table, "--id", max(entry["id"] for entry in dropped if entry["table"] == name))
    hidden.rename(location)


class TierWorker:
    """A `strom tier` process, killed at the end of a `with` block."""

    def __init__(self, target, log, options=None, environment=None, binary=BINARY):
        self.log = pathlib.Path(log)
        words = [word for key, value in (options or {}).items() for word in ("-D", f"{key}={value}")]
        with open(self.log, "ab") as out:
            self.process = subprocess.Popen([binary, "tier", "--server", f"localhost:{target.port}", *words],
                                            stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT, env=environment)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        self.process.terminate()
        assert self.process.wait(20) == 0, self.text()

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def text(self):
        return self.log.read_text(errors="replace")

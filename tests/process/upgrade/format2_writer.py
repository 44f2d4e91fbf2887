"""Writes fixtures/format-2.tar.xz. STROM_BIN must be a build of commit 1d96b60, with its strom-lake beside it:

STROM_BIN=$PWD/OLD_BINARY python3 tests/process/upgrade/format2_writer.py
"""

import contextlib
import functools
import json
import os
import pathlib
import tempfile

import search_path  # noqa: F401

import format2
import secured
from cli import scan, strom
from harness import find, poll
from server import Server
from short_writers import set_clock
from upgrade_archive import pack, refuse_to_overwrite

BUSY = {"kv.snapshot.interval": "200ms", "log.retention.check-interval": "200ms", "remote.log.task-interval-duration": "200ms"}
IDLE = {"kv.snapshot.interval": "0s", "log.retention.check-interval": "1h", "remote.log.task-interval-duration": "1h"}
LIMIT_S = 120


def write_users(server):
    for user, password in (format2.PASSWORDS | format2.REVOKED_PASSWORDS).items():
        strom(server, "user", "create", user, stdin=password + "\n")
    strom(server, "user", "passwd", "writer", stdin=format2.PASSWORDS["writer"] + "\n")
    strom(server, "user", "drop", "dropped")
    for acl in format2.ACLS:
        strom(server, "acl", "grant", *acl)
    for verb in ("grant", "revoke"):
        strom(server, "acl", verb, "--principal", "reader", "--operation", "read", "--database", "lake")


def restart(server, options):
    server.stop()
    secured.start(server.with_options(options))


def has_current_snapshots(server, table):
    """Returns whether the snapshots of the table's buckets cover all changes."""
    database, name = table.name.split(".")
    covered = 0
    for path in find(server.directory, f"remote/kv/{database}/{name}-*/**/_METADATA"):
        try:
            covered += json.loads(path.read_text())["log_offset"]
        except FileNotFoundError:  # A newer snapshot has replaced it.
            return False
    return covered == sum(change["id"] not in table.lake_only for change in table.changelog)


def settle(server, tables, now_ms):
    restart(server, BUSY)
    for table in tables.values():
        if table.keyed:
            poll(functools.partial(has_current_snapshots, server, table), f"{table.name} has no current snapshots", LIMIT_S)
    set_clock(server.directory, now_ms)
    for table in tables.values():
        if table.lake_only and not table.keyed:
            released = lambda table=table: len(scan(server, table.name, "--no-lake")) == len(table.held)  # noqa: E731
            poll(released, f"the log of {table.name} is not released", LIMIT_S)
    logs = find(server.directory, "data/*/**/log-*")
    poll(lambda: all(len(find(log, "*.log")) == 1 for log in logs), "closed segments are still local", LIMIT_S)
    restart(server, IDLE)


def main():
    refuse_to_overwrite(format2.FIXTURE)
    os.environ.update(format2.ADMIN)
    with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory), Server(directory) as server:
        clock = set_clock(pathlib.Path(directory), format2.FIRST_DAY_MS)
        secured.start(server.with_options(format2.OPTIONS | IDLE | clock | {"kv.snapshot.num-retained": 1}))
        for database in ("shop", "lake"):
            strom(server, "database", "create", database)
        write_users(server)
        format2.play(server, functools.partial(settle, server))
        server.stop()
        pack(directory, format2.FIXTURE, format2.LAST_DAY_MS // 1000)


if __name__ == "__main__":
    main()

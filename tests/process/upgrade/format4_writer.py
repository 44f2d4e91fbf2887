"""Writes fixtures/format-4-NAME.tar.xz for each NAME in the arguments.

STROM_BIN must be a build of commit c58d66a4, or for `azure`, `gcs` and `oss` of commit ec9da28c, with its strom-lake beside it.
RocksDB stores the host name, so run this in `unshare --uts`, after `hostname localhost`:

"$(tools/python_env tools/requirements.txt)/bin/python" tests/process/upgrade/format4_writer.py NAME...
"""

import contextlib
import functools
import json
import pathlib
import socket
import sys
import tempfile
import time

import search_path  # noqa: F401

import format4_access
import format4_databases
import format4_kafka
import format4_mirrors
import format4_storage
import format4_stores
import format4_tables
from backup_copies import checkpoints
from dropping import dropped
from format3_release_writer import ON_DEMAND
from format3_sites import EtcdCluster, Standalone
from format4 import FACTS, OPTIONS, archive
from minio_server import Minio
from server import Server
from short_writers import MAX_WRITERS
from upgrade_archive import pack, refuse_to_overwrite


def write_kafka(site, _):
    return format4_kafka.write(site), ["vault"]


def write_tables(site, directory):
    format4_tables.play(site)
    [checkpoint] = checkpoints(directory / "vault")
    return {"dropped": [[entry["table"], entry["id"]] for entry in dropped(site)], "checkpoint": checkpoint}, ["vault"]


def write_mirrors(site, directory):
    (directory / "source").mkdir()
    with Standalone(directory / "source", OPTIONS) as source:
        facts = format4_mirrors.write(site, source.start())
        source.stop()
    return facts, [f"source/{name}" for name in (*source.archived, "backup")]


def on_site(make, write, options, directory):
    """A cluster's copy has the format of a standalone server's, and is left out."""
    with make(directory, OPTIONS | options) as site:
        site.start().kafka.await_brokers(2 if make is EtcdCluster else 1)
        facts, names = write(site, directory)
        site.stop()
        if make is EtcdCluster:
            site.save_keys()
            names = [name for name in names if name != "vault"]
    return facts, [*site.archived, "backup", *names]


def write_access(directory):
    with Server(directory) as server:
        format4_access.write(format4_access.start(server))
        server.stop()
    return {}, ["data", "remote"]


def write_s3(directory):
    with Minio(directory / "minio") as minio:
        return {}, format4_storage.write_s3(minio.start(), directory)


ON_SITES = {
    "kafka": (write_kafka, {}),
    "tables": (write_tables, format4_tables.OPTIONS | {MAX_WRITERS: 1}),
    "mirrors": (write_mirrors, ON_DEMAND),
}
# Each takes the directory, and returns its facts and the names to archive.
WRITERS = {
    **{name: functools.partial(on_site, Standalone, *how) for name, how in ON_SITES.items()},
    **{f"{name}-cluster": functools.partial(on_site, EtcdCluster, *how) for name, how in ON_SITES.items()},
    "access": write_access,
    "databases": format4_databases.write,
    "s3": write_s3,
    "outage": lambda directory: ({}, format4_storage.write_outage(directory)),
    "copied": lambda directory: ({}, format4_storage.write_copied(directory)),
    **{name: functools.partial(format4_stores.write, name) for name in format4_stores.STORES},
}


def main(names):
    if not names or set(names) - WRITERS.keys() or socket.gethostname() != "localhost":
        sys.exit(f"{__doc__}\nValid names: {', '.join(WRITERS)}")
    for name in names:
        refuse_to_overwrite(archive(name))
        with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory):
            facts, archived = WRITERS[name](pathlib.Path(directory))
            pathlib.Path(FACTS).write_text(json.dumps(facts | {"stopped_ms": time.time_ns() // 10**6}))
            pack(directory, archive(name), names=[*archived, FACTS])


if __name__ == "__main__":
    main(sys.argv[1:])

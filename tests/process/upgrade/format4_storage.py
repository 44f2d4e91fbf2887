"""The contents of fixtures/format-4-s3.tar.xz, -outage.tar.xz and -copied.tar.xz. They must not change."""

import os
import shutil
import unittest.mock

import wire
from cli import strom
from format3_sites import Standalone
from format3_tables import DISKLESS, create, evolve, fill
from format4 import OPTIONS
from harness import find, poll
from kafka_clients import LIMIT_S
from restoring import restore, unmounted

KEEP_ROWS = {"table.log.ttl": "36500d"}
# An idempotent writer has sent this many batches. Those of `packed`, which is diskless, are each in a write-ahead object.
# Those of `small` are each in a remote segment without indexes, and the manifest has their writer snapshot.
WRITER, BATCHES = 1001, {"small": 3, "packed": 70}
BUCKET = "bucket"  # This directory of the archive has MinIO's objects.
ORIGINAL = {"remote.data.dir": "/proc/self/cwd/original/remote", "strom.backup.dir": "/proc/self/cwd/original/backup"}


def batch(number):
    return wire.indexed_batch([(number, f"row {number}")], WRITER, number)


def on_minio(minio, directory):
    options = minio.options("remote") | {"strom.backup.dir": minio.root("backup"), "strom.s3.client-tokens": "false"}
    return Standalone(directory, OPTIONS | options)


def play_orders(server=None, properties=None):
    table = create(server, "orders", 1, properties or {}, keyed=True, partitioned=True)
    fill(table)
    evolve(table)
    return table


def write_s3(minio, directory):
    others = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
    with unittest.mock.patch.dict(os.environ, others | minio.environment(), clear=True), on_minio(minio, directory) as site:
        with site.start().coordinator.client(timeout=LIMIT_S) as client:
            small = client.new_table("fluss.small", properties=KEEP_ROWS | {"table.log.tiered.local-segments": "1"})
            for number in range(BATCHES["small"]):
                client.produce(small, batch(number))
                strom(site, "backup", "now")
            packed = client.new_table("fluss.packed", properties=KEEP_ROWS | DISKLESS)
            for number in range(BATCHES["packed"]):
                client.produce(packed, batch(number))
        play_orders(site, DISKLESS)
        poll(lambda: any("/pack-" in key for key in minio.objects("remote/wal/")), "no pack is written", LIMIT_S)
        site.stop()
    for key in minio.objects():
        (directory / BUCKET / key).parent.mkdir(parents=True, exist_ok=True)
        (directory / BUCKET / key).write_bytes(minio.request("GET", f"/{minio.bucket}/{key}")[1])
    assert find(directory, f"{BUCKET}/remote/wal/*/closed")
    assert any(b"strom_inline_writers" in path.read_bytes() for path in find(directory, f"{BUCKET}/**/*.manifest"))
    return ["data", BUCKET]


def write_outage(directory):
    """The table is created while remote storage is down, so only the metadata store and the spool describe it."""
    with Standalone(directory, OPTIONS) as site:
        strom(site.start(), "backup", "now")
        with unmounted(directory / "remote"):
            play_orders(site)
            site.coordinator.kill()
    assert (directory / "data/.strom_descriptors").exists()
    return ["data", "remote", "backup"]


def write_copied(directory):
    """Another tool has copied the directories of ORIGINAL. They are restored, and no server has started on them yet."""
    with Standalone(
        directory, OPTIONS | ORIGINAL | {"data.dir": directory / "original/data", "kv.snapshot.interval": "1s"}
    ) as site:
        play_orders(site.start())
        poll(lambda: find(directory, "original/remote/kv/**/_METADATA"), "no KV snapshot", LIMIT_S)
        strom(site, "backup", "now")
        site.stop()
    for name in ("remote", "backup"):
        shutil.copytree(directory / "original" / name, directory / name)
    with Standalone(directory, OPTIONS) as site:
        restore(site.coordinator)
    return ["data", "remote", "backup", "original/remote", "original/backup"]

"""Every build reads what format version 4 has in an object store, and completes its restores."""

import re
import shutil

import pytest

import wire
from cli import strom
from format3_tables import assert_rows, keep_writing
from format4 import opened, unpacked
from format4_storage import BATCHES, BUCKET, ORIGINAL, batch, on_minio, play_orders
from harness import contents, expect, find, poll
from kafka_clients import LIMIT_S
from restoring import fingerprint, restore


def assert_batches(site, more):
    """The last batch is a repetition, which only the stored writer state can recognize."""
    with site.coordinator.client(timeout=LIMIT_S) as client:
        for name, count in BATCHES.items():
            table = client.table_id(f"fluss.{name}")
            client.wait_until_served(table, limit_s=LIMIT_S)
            end = count + more
            assert [found.checked for found in client.read(table)] == [wire.Batch(batch(n)).checked for n in range(end)]
            assert [client.produce(table, batch(number)) for number in (end - 1, end)] == [end - 1, end]


@pytest.mark.parametrize("lost", ["disk", pytest.param("nothing", marks=pytest.mark.full)])
def test_packs_and_small_segments_on_s3(minio, tmp_path, lost):
    unpacked("s3", tmp_path)
    for path, content in contents(tmp_path / BUCKET).items():
        assert minio.request("PUT", f"/{minio.bucket}/{path.relative_to(tmp_path / BUCKET)}", body=content)[0] == 200
    orders, old = play_orders(), {key for key in minio.objects("remote/wal/") if re.search(r"-\w+/(pack-)?\d+$", key)}
    assert len(old) > BATCHES["packed"]
    with on_minio(minio, tmp_path) as site:
        if lost == "disk":
            shutil.rmtree(tmp_path / "data")
            points = {table["table"]: table["recovery_point"] for table in restore(site.coordinator)["tables"]}
            assert points["fluss.packed"] == points["fluss.orders"] == "all rows"
        site.coordinator.with_options({"strom.wal.consolidation-interval": "1s"})
        assert_batches(site.start(), 0)
        assert_rows(site, [orders])
        keep_writing(site, [orders])
        poll(lambda: old.isdisjoint(minio.objects("remote/wal/")), "the old write-ahead objects are left", LIMIT_S, 0.2)
        site.restart()
        assert_batches(site, 1)
        assert_rows(site, [orders])


def test_the_spool_returns_a_table_that_was_created_during_an_outage(tmp_path):
    with opened("outage", "standalone", tmp_path) as site:
        shutil.rmtree(tmp_path / "data/metadata.store")
        restore(site.coordinator)
        tables = [play_orders()]
        assert_rows(site.start(), tables)
        keep_writing(site, tables)
        strom(site, "backup", "now")
        assert_rows(site, tables)


def test_a_restored_copy_starts_and_spares_its_original(tmp_path):
    with opened("copied", "standalone", tmp_path) as site:
        original, own, tables = fingerprint(tmp_path / "original"), dict(site.coordinator.options), [play_orders()]
        backup = {"strom.backup.dir": ORIGINAL["strom.backup.dir"]}
        expect(site.coordinator.with_options(backup).refusal(), "original cluster keeps its files in")
        site.coordinator.with_options(own)
        assert_rows(site.start(), tables)
        keep_writing(site, tables)
        assert_rows(site, tables)
        strom(site, "table", "drop", "orders", "--purge")

        def is_purged():
            strom(site, "backup", "now")  # Deletions wait for checkpoints.
            return not find(tmp_path, "remote/kv/**/_METADATA")

        poll(is_purged, "the copy keeps its snapshots", LIMIT_S, 0.2)
        assert fingerprint(tmp_path / "original") == original

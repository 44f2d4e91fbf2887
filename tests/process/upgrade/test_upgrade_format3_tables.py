"""Every build reads the diskless tables and Iceberg v3 tables of format version 3, and keeps writing and tiering them."""

import json
import shutil

import pytest

import iceberg_readers
import sql
from cli import scan
from format3 import click, clicks, released
from format3_sites import Standalone
from format3_tables import DISKLESS_TOPIC, WAL_CLICKS, assert_rows, by_id, keep_writing, play_diskless, play_iceberg
from harness import find, poll
from kafka_clients import LIMIT_S
from lake import table_location
from restoring import restore
from upgrade_archive import REMOTE, unpack


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with Standalone(tmp_path, {"strom.wal.consolidation-interval": "1s"}) as made:
        yield made


def assert_clicks(site, count):
    site.kafka.await_partitions(DISKLESS_TOPIC, 1)
    assert site.kafka.offsets(DISKLESS_TOPIC) == (0, count)
    assert clicks(site.kafka, 0, DISKLESS_TOPIC) == [click(number) for number in range(count)]


def remove_caches(directory):
    for database in ("fluss", "kafka"):
        shutil.rmtree(directory / "data" / database)


@pytest.mark.parametrize("lost", ["nothing", "caches", "disk"])
def test_diskless_rows_are_recovered_from_the_wal_and_consolidated(site, tmp_path, lost):
    unpack(released("diskless"), tmp_path)
    tables, objects = play_diskless(), find(tmp_path, "remote/wal/*-*/0*")
    last_click = click(WAL_CLICKS[-1])["value"]
    [only_copy] = [path for path in find(tmp_path, "remote/**") if path.is_file() and last_click in path.read_bytes()]
    assert only_copy in objects
    assert not find(tmp_path, "remote/*/fluss/recent-*/*/*")
    if lost == "caches":
        remove_caches(tmp_path)
    elif lost == "disk":
        shutil.rmtree(tmp_path / "data")
        restore(site.coordinator)
    site.start()
    assert_rows(site, tables)
    assert_clicks(site, WAL_CLICKS.stop)

    keep_writing(site, tables)
    site.kafka.produce(DISKLESS_TOPIC, [click(WAL_CLICKS.stop)], {"enable.idempotence": True})
    poll(lambda: not any(path.exists() for path in objects), "the old write-ahead objects are left", LIMIT_S, 0.1)
    site.coordinator.kill()
    remove_caches(tmp_path)
    site.start()
    assert_rows(site, tables)
    assert_clicks(site, WAL_CLICKS.stop + 1)


def location(table):
    return table_location("iceberg", f"{REMOTE}/warehouse", table.name)


def metadata(table):
    return json.loads(iceberg_readers.metadata_file(location(table)).read_text())


def assert_lake(site, pyiceberg, tables):
    for table in tables:
        found = [{column: row[column] for column in table.columns} for row in pyiceberg.read(location(table))]
        assert by_id(found) == by_id(scan(site, table.name, "--lake-only")) == by_id(table.tiered), table.name
    found = sql.rows(site, ";".join(f"FROM {table.name} ORDER BY id" for table in tables))
    assert found == [row for table in tables for row in by_id(table.rows())]


def test_tiering_extends_old_deletion_vectors_and_row_ids(site, tmp_path):
    unpack(released("iceberg"), tmp_path)
    tables = play_iceberg()
    before = [(metadata(table), find(location(table), "**/*.puffin")) for table in tables]
    site.coordinator.with_options({"strom.lake.tiering": "external"})  # A round is due at once if the archive is old enough.
    site.start()
    with iceberg_readers.Reader("pyiceberg") as pyiceberg:
        assert_lake(site, pyiceberg, tables)
        keep_writing(site, tables)
        site.coordinator.with_options({"strom.lake.tiering": "builtin"})
        site.restart()
        for table, (old, vectors) in zip(tables, before, strict=True):
            table.sync()
            new = metadata(table)
            assert new["format-version"] == old["format-version"] == 3
            for member in ("table-uuid", "schemas", "partition-specs", "sort-orders"):
                assert new[member] == old[member]
            assert new["snapshots"][:-1] == old["snapshots"]
            assert new["snapshots"][-1]["first-row-id"] == old["next-row-id"] > 0
            if table.keyed:
                assert len(find(location(table), "**/*.puffin")) > len(vectors) > 0
        site.restart()
        assert_lake(site, pyiceberg, tables)
    assert_rows(site, tables)

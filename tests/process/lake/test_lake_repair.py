"""`strom lake repair` brings back every row that still exists, and gives up none without --accept-loss."""

import fcntl
import os
import pathlib
import shutil
import subprocess

import pytest

import cli
import wire
from harness import poll
from lake import FORMATS, drop_without_entry
from lake_site import FULL_KEYED, FULL_LOG, KEYED, LOG, started_site
from server import BINARY

site = pytest.fixture(started_site, params=FORMATS, name="site")


class InvalidText(str):
    def encode(self):
        return b"\xff" * len(self)


def values(site, *arguments):
    return {row["k"]: row["v"] for row in cli.scan(site.server, "t", *arguments)}


@pytest.mark.parametrize("keyed", [FULL_LOG, KEYED])
def test_a_lake_table_that_was_moved_away_is_built_again(site, keyed):
    site.create(keyed).round(range(3))
    site.alter("table.datalake.enabled=false")
    site.delete_lake()
    assert "strom lake repair fluss.t" in cli.failure(site.server, "table", "alter", "t", "--set", "table.datalake.enabled=true")
    assert "create the lake table\n  - tier 3 rows from the servers" in cli.strom(site.server, "lake", "repair", "t")
    assert not site.location.exists()
    assert "Its lake is disabled" in cli.strom(site.server, "lake", "repair", "t", "--yes")
    site.alter("table.datalake.enabled=true")
    site.round([3])
    assert site.keys() == site.lake_keys() == [0, 1, 2, 3]


def test_a_repair_does_not_undo_an_alter_that_follows_its_plan(site):
    first = site.create().round(range(3))
    site.round(range(3, 6))
    site.other("rollback", snapshot=first)
    # A full pipe stops the command where it prints its plan.
    reader, writer = os.pipe()
    os.write(writer, b" " * fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ))
    command = [BINARY, "lake", "repair", "t", "--yes", "--server", f"localhost:{site.server.port}"]
    with subprocess.Popen(command, stdout=writer, stderr=subprocess.PIPE, text=True) as repair, open(reader, "rb") as output:
        os.close(writer)
        call = pathlib.Path(f"/proc/{repair.pid}/syscall")
        poll(lambda: call.read_text().split()[1:2] == ["0x1"], "the plan is not written to standard output", 60)
        cli.strom(site.server, "table", "alter", "t", "--add-column", "late INT")
        output.read()
        assert "was altered or replaced during the repair" in repair.stderr.read()
    site.repair()
    assert [row["late"] for row in site.other("read")] == [None] * 6


def test_released_rows_come_back_from_the_registered_snapshot_or_need_an_accepted_loss(site):
    first = site.create().round(range(3))
    site.round(range(3, 6))
    site.release_log(6)
    site.other("rollback", snapshot=first)
    assert site.repair()["rows"]["from_snapshot"] == 3
    assert site.keys() == site.lake_keys() == list(range(6))

    site.write([6])
    site.delete_lake()
    assert "Use --no-lake" in cli.failure(site.server, "scan", "t")
    assert site.plan()["lost"] == ["up to 6 rows at offsets 0 to 5 of bucket 0"]
    assert "--accept-loss" in cli.failure(site.server, "lake", "repair", "t", "--yes")
    site.repair("--accept-loss")
    assert site.keys() == site.lake_keys() == [6]


@pytest.mark.parametrize("released", [False, pytest.param(True, marks=pytest.mark.full)])
def test_a_repair_applies_the_updates_and_deletes_that_a_rollback_undid(site, released):
    first = site.create(True).round(range(4))
    cli.write(site.server, "delete", "t", [{"k": 0}])
    site.round([1], "b")
    if released:
        site.release_log(7)
    site.other("rollback", snapshot=first)
    assert site.repair()["rows"].items() >= {"from_servers": 1, "deleted": 1}.items()
    assert values(site) == {row["k"]: row["v"] for row in site.other("read")} == {1: "b", 2: "a", 3: "a"}


@pytest.mark.parametrize("keyed", [LOG, KEYED])
def test_a_restored_server_takes_no_offset_that_the_lake_covers(site, tmp_path, keyed):
    site.create(keyed).round(range(3))
    site.write([3])
    site.back_up(tmp_path / "backup")
    site.round(range(4, 8))
    site.restore(tmp_path / "backup")
    command = "upsert" if keyed else "append"
    assert "strom lake repair fluss.t" in cli.failure(site.server, command, "t", "--format", "csv", stdin="k,v\n99,a\n")
    assert "refuses writes" in site.issues()["lake_unverified"]
    assert "ahead of the servers" in cli.failure(site.server, "scan", "t")
    assert not keyed or "refuses lookups" in cli.failure(site.server, "lookup", "t", "5")
    site.repair()
    site.round([8])
    assert site.keys() == site.lake_keys() == list(range(9))
    assert sorted(row["__offset"] for row in site.other("read")) == list(range(9))
    assert not keyed or site.keys("--no-lake") == list(range(9))


@pytest.mark.parametrize("keyed", [FULL_LOG, FULL_KEYED])
def test_rows_that_were_written_before_a_restore_was_noticed_are_merged(site, tmp_path, keyed):
    site.create(keyed).round(range(3))
    site.back_up(tmp_path / "backup")
    site.round(range(3, 6))
    site.server.stop()
    site.server.with_options({"strom.lake.verify": "false"}).start()
    site.restore(tmp_path / "backup")
    site.write(range(10, 15))
    assert cli.failure(site.server, "lake", "sync", "t")
    site.repair()
    assert site.keys() == site.lake_keys() == [*range(6), *range(10, 15)]


@pytest.mark.parametrize("keyed", [FULL_LOG, FULL_KEYED])
def test_a_new_table_takes_over_the_lake_table_of_a_dropped_one(site, keyed):
    site.create(keyed).round(range(3))
    drop_without_entry(site.server, "t", site.location)
    site.create(keyed, table__datalake__enabled="false")
    site.write([3])
    assert "dropped table" in cli.failure(site.server, "table", "alter", "t", "--set", "table.datalake.enabled=true")
    cli.strom(site.server, "lake", "repair", "t", "--yes", "--take-over")
    site.alter("table.datalake.enabled=true")
    site.round([4])
    assert site.keys() == site.lake_keys() == list(range(5))
    assert not keyed or site.keys("--no-lake") == list(range(5))


@pytest.mark.parametrize("change", ["rename_column", pytest.param("replace_column", marks=pytest.mark.full)])
def test_columns_that_another_engine_changed_are_restored(site, change):
    site.create().round([0], "kept")
    site.release_log(1)
    site.other(change, name="v", **({"to": "w"} if change == "rename_column" else {}))
    assert "'v'" in cli.failure(site.server, "scan", "t")
    assert "'v'" in cli.failure(site.server, "lake", "sync", "t")
    site.repair()
    site.round([1], "new")
    assert values(site) == {0: "kept", 1: "new"}


@pytest.mark.full
def test_a_lost_offsets_file_is_replaced(site):
    site.create().round(range(3))
    site.server.stop()
    next(site.data.glob("remote.data/lake/**/*.offsets")).unlink()
    site.server.start()
    site.write([3])
    assert "strom lake repair fluss.t" in cli.failure(site.server, "lake", "sync", "t")
    site.repair()
    assert site.keys() == site.lake_keys() == [0, 1, 2, 3]


@pytest.mark.full
def test_a_gap_in_the_changelog_of_a_table_with_dropped_partitions_needs_a_decision(site):
    site.create(True, partitioned=True).round([0, 1], p="x")
    cli.strom(site.server, "partition", "drop", "t", "p=x")
    site.round([2, 3], p="x")
    site.alter("table.datalake.enabled=false")
    cli.write(site.server, "delete", "t", [{"k": 2, "p": "x"}])
    site.release_log(3)
    site.alter("table.datalake.enabled=true")
    assert "may or may not have been deleted" in cli.failure(site.server, "lake", "sync", "t")
    assert site.plan("--match-servers")["lost"] == ["3 rows of bucket 0 of partition x that only the lake has"]
    assert site.repair()["rows"]["lake_only"] == 3
    assert site.keys() == [0, 1, 2, 3]
    site.repair("--match-servers", "--accept-loss")
    assert site.keys() == [3]


def test_queries_by_key_find_the_rows_that_a_repair_kept(site):
    site.create(True).round([0, 1, 2])
    cli.strom(site.server, "cluster", "elect", "t", 0, "--accept-loss")
    site.round([3])
    site.alter("table.datalake.enabled=false")
    cli.write(site.server, "delete", "t", [{"k": 2}])
    site.release_log(5)
    site.alter("table.datalake.enabled=true")
    assert site.repair()["rows"]["lake_only"] == 1
    assert site.keys_by_lookup(range(5)) == site.keys() == [0, 1, 2, 3]


def test_an_undecodable_batch_is_set_aside(site, tmp_path):
    bad = wire.indexed_batch([(1, InvalidText("12345678"))])
    with site.server.client() as client:
        table = client.new_table("fluss.t", properties={"table.datalake.enabled": "true", "table.datalake.freshness": "1h"})
        for batch in (wire.indexed_batch([(0, "before")]), bad, wire.indexed_batch([(2, "after")])):
            client.produce(table, batch)
    assert "strom lake repair fluss.t" in cli.failure(site.server, "lake", "sync", "t")
    assert "--accept-loss" in cli.failure(site.server, "lake", "repair", "t", "--yes")
    assert len(site.repair("--accept-loss", "--aside", tmp_path / "aside")["set_aside"]) == 1
    assert [row["b"] for row in cli.scan(site.server, "t")] == ["before", "after"]
    assert [b"\xff" * 8 in file.read_bytes() for file in (tmp_path / "aside").iterdir()] == [True]
    assert not site.plan()["needed"]


@pytest.mark.full
def test_a_backfilled_row_that_is_newer_than_the_backup_wins(site, tmp_path):
    site.create(True).round([0], "old")
    site.back_up(tmp_path / "backup")
    site.write([0], "new")
    site.repair("--rebuild")
    site.restore(tmp_path / "backup")
    site.repair()
    assert values(site) == values(site, "--no-lake") == {0: "new"}


@pytest.mark.full
def test_a_restored_table_takes_writes_without_its_lake_and_is_merged_later(site, tmp_path):
    site.create().round([0])
    site.back_up(tmp_path / "backup")
    site.round([1, 2, 3])
    site.restore(tmp_path / "backup")
    site.alter("table.datalake.enabled=false")
    site.write([10])
    cli.strom(site.server, "lake", "repair", "t", "--yes")
    site.write([11])
    site.alter("table.datalake.enabled=true")
    site.sync()
    assert site.keys() == site.lake_keys() == [0, 1, 2, 3, 10, 11]


@pytest.mark.full
@pytest.mark.parametrize("keyed", [False, True])
def test_the_lake_survives_the_loss_of_the_log_and_the_offsets_file(site, keyed):
    site.create(keyed).round(range(3))
    site.server.stop()
    for directory in (*site.data.glob("fluss/t-*/*-0"), site.data / "remote.data/lake", *site.data.glob("remote.data/kv")):
        shutil.rmtree(directory)
    site.server.start()
    cli.run(site.server, "cluster", "elect", "t", "0", "--accept-loss")  # it may fail for the offsets file
    site.repair()
    site.round([3])
    assert site.keys() == site.lake_keys() == [0, 1, 2, 3]


@pytest.mark.full
def test_a_damaged_data_file_is_replaced(site):
    site.create().round(range(3))
    next(site.location.glob("**/*.parquet")).write_bytes(b"")
    assert "has 0 bytes" in cli.failure(site.server, "lake", "sync", "t")
    site.repair()
    file = max(site.location.glob("**/*.parquet"), key=lambda path: path.stat().st_size)
    file.write_bytes(bytes(file.stat().st_size))
    assert "--rebuild does without it" in cli.failure(site.server, "lake", "repair", "t")
    site.repair("--rebuild")
    assert site.keys() == site.lake_keys() == [0, 1, 2]


@pytest.mark.full
def test_partitions_and_columns_from_after_the_backup_come_back(site, tmp_path):
    site.create(True, partitioned=True).round([0], p="x")
    site.back_up(tmp_path / "backup")
    cli.strom(site.server, "table", "alter", "t", "--add-column", "z INT")
    site.round([1], p="y", z=7)
    site.restore(tmp_path / "backup")
    assert "Repeat the column changes" in cli.failure(site.server, "lake", "repair", "t", "--yes")
    cli.strom(site.server, "table", "alter", "t", "--add-column", "z INT")
    site.repair()
    assert sorted((row["k"], row["z"]) for row in cli.scan(site.server, "t", "--no-lake")) == [(0, None), (1, 7)]

"""A restore brings back an undropped table, and no table that is dropped."""

import shutil

import pytest

from cli import failure, strom
from dropping import check_and_continue, create_filled, dropped, records
from harness import expect, find, poll
from restoring import BUSY, ON_DEMAND, restore, storage, wait_until_green


@pytest.mark.parametrize("base", ["checkpoint", pytest.param("old metadata", marks=pytest.mark.full)])
def test_a_restore_follows_the_drops_and_undrops_after_its_base(make_server, tmp_path, base):
    server = make_server({**storage(tmp_path, backup=base == "checkpoint"), **BUSY, **ON_DEMAND}).start()
    store, backup = server.directory / "data/metadata.store", tmp_path / "backup"
    kinds = ["log", "keyed", "partitioned", "partitioned_keyed"]
    for kind in kinds:
        create_filled(server, kind)
    expected = {kind: records(server, kind) for kind in kinds}
    poll(lambda: find(tmp_path, "remote/kv/fluss/keyed-*/**/_METADATA"), "no snapshot")
    for kind in ("keyed", "partitioned", "partitioned_keyed"):
        strom(server, "table", "drop", kind)
    create_filled(server, "partitioned")
    if base == "checkpoint":
        strom(server, "backup", "now")
        # DDL brings the next checkpoint forward. A file in the directory's place makes that fail.
        backup.rename(tmp_path / "old")
        backup.touch()
    else:
        server.stop()
        shutil.copytree(store, tmp_path / "old")
        server.start()
    strom(server, "table", "drop", "partitioned", "--purge")
    for kind in ("partitioned", "partitioned_keyed"):
        strom(server, "table", "undrop", kind)
    strom(server, "table", "drop", "log")
    server.kill()
    shutil.rmtree(store)
    backup.unlink(missing_ok=True)
    shutil.copytree(tmp_path / "old", backup if base == "checkpoint" else store)

    assert [table["table"] for table in restore(server)["tables"]] == ["fluss.partitioned", "fluss.partitioned_keyed"]
    server.start()
    for kind in ("partitioned", "partitioned_keyed"):
        check_and_continue(server, kind, expected[kind])
    assert [(entry["table"], entry["deadline"]) for entry in dropped(server)] == [("keyed", None)]
    expect(failure(server, "table", "undrop", "keyed"), "a restore or an older release")
    strom(server, "table", "purge", "keyed")
    assert dropped(server) == []
    wait_until_green(server)
    if base == "old metadata":
        poll(lambda: not find(tmp_path, "remote/kv/fluss/keyed-*"), "the purged table's snapshots stay", 60)


def test_an_undropped_table_survives_the_loss_of_its_disk(make_server, tmp_path):
    server = make_server({**storage(tmp_path), **BUSY, **ON_DEMAND}).start()
    create_filled(server, "keyed")
    expected = records(server, "keyed")
    strom(server, "table", "drop", "keyed")
    for _ in range(3):  # Deletions wait for two checkpoints.
        strom(server, "backup", "now")
    strom(server, "table", "undrop", "keyed")
    strom(server, "backup", "now")
    server.kill()
    shutil.rmtree(server.directory / "data")
    assert restore(server)["stderr"] == ""
    check_and_continue(server.start(), "keyed", expected)

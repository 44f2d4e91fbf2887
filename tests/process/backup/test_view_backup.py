"""Stored views survive a restart, a restore, a copy of the backup and an export of the metadata."""

import shutil

import pytest

import sql
from backup_copies import copy, restored
from cli import failure, strom
from restoring import ON_DEMAND, restore, storage
from server import command


def views(server):
    return sql.values(server, "SELECT table_name, view_definition FROM information_schema.views WHERE table_catalog = 'strom' "
                              "ORDER BY 1; FROM kept")


@pytest.mark.parametrize("way", ["restore", "copy", "export"])
def test_the_latest_views_come_back(make_server, tmp_path, way):
    server = make_server(storage(tmp_path) | ON_DEMAND).start()
    sql.rows(server, "--write", "CREATE VIEW kept AS SELECT 1; CREATE VIEW dropped AS SELECT 2; CREATE VIEW replaced AS SELECT 3")
    strom(server, "backup", "now")
    sql.rows(server, "--write", "DROP VIEW dropped; CREATE OR REPLACE VIEW replaced AS SELECT 4; CREATE VIEW later AS SELECT 5")
    if way == "copy":
        copy(server, tmp_path / "copy")
        server = restored(make_server, tmp_path / "copy")
    elif way == "export":
        server.stop()
        assert command("metadata", "export", server.options["data.dir"], str(tmp_path / "file"))[0] == 0
        shutil.rmtree(server.directory / "data/metadata.store")
        assert command("metadata", "import", server.options["data.dir"], str(tmp_path / "file"))[0] == 0
    else:
        server.kill()
        shutil.rmtree(server.directory / "data")
        restore(server)
    assert views(server.start()) == [("kept", "SELECT 1"), ("later", "SELECT 5"), ("replaced", "SELECT 4"), (1,)]
    assert "view fluss.later already exists" in failure(server, "table", "create", "later", "--column", "k INT")

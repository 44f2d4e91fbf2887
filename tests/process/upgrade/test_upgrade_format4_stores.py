"""Every build continues the logs, snapshots, lakes and backups that format version 4 has on Azure, Google Cloud and OSS."""

import shutil

import pytest

from cli import scan, strom
from format3_tables import assert_rows, by_id, keep_writing
from format4 import unpacked
from format4_storage import BUCKET
from format4_stores import STORES, on_store, play
from harness import contents
from restoring import restore


@pytest.mark.parametrize("lost", ["disk", pytest.param("nothing", marks=pytest.mark.full)])
@pytest.mark.parametrize("name", STORES)
def test_tables_are_read_written_and_tiered(make_store, tmp_path, name, lost):
    store, tables = make_store(STORES[name]), play()
    unpacked(name, tmp_path)
    for path, content in contents(tmp_path / BUCKET).items():
        store.write(str(path.relative_to(tmp_path / BUCKET)), content)
    login = [word for key, value in store.access_options().items() for word in ("-D", f"{key}={value}")]
    with on_store(store, tmp_path) as site:
        if lost == "disk":
            shutil.rmtree(tmp_path / "data")
            restore(site.coordinator)
        assert_rows(site.start(), tables)
        keep_writing(site, tables)
        for table in tables:
            if table.lake_format:
                table.sync()
                assert by_id(scan(site, table.name, "--lake-only", *login)) == by_id(table.rows())
        strom(site, "backup", "now")
        assert_rows(site, tables)

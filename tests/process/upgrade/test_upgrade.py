"""Every build opens a data directory of format version 1, reads it whole, and keeps writing to it."""

import json
import shutil

import pytest

from cli import scan, strom, write
from evolution import OPT_IN, project
from format1 import EXPECTED, FIXTURE, OPTIONS, ORDER_CHANGES, rows
from harness import find
from upgrade_archive import unpack


@pytest.fixture
def old(make_server):
    server = make_server(OPTIONS)
    unpack(FIXTURE, server.directory)
    return server


def contents(server, tables=EXPECTED):
    return {table: sorted(scan(server, table), key=lambda row: row["id"]) for table in tables}


def test_all_tables_are_read_whole(old):
    old.start()
    assert contents(old) == EXPECTED
    assert len(scan(old, "shop.orders", "--changelog")) == ORDER_CHANGES
    assert json.loads(strom(old, "lookup", "shop.orders", 3, "--output", "json")) == rows([3], "updated")[0]
    assert "rebuilding" not in old.text()


def test_writes_continue_across_a_crash(old):
    old.start()
    write(old, "append", "shop.indexed", rows([100]))
    write(old, "upsert", "shop.orders", rows([100]))
    old.kill()
    old.start()
    grown = {table: EXPECTED[table] + rows([100]) for table in ("shop.indexed", "shop.orders")}
    assert contents(old) == EXPECTED | grown


def test_snapshots_restore_a_lost_kv_store(old):
    stores = find(old.directory, "data/shop/*/kv-*")
    assert len(stores) == 3
    for store in stores:
        shutil.rmtree(store)
    old.start()
    assert contents(old) == EXPECTED
    assert "restored a snapshot" in old.text()


def test_directories_adopt_the_cluster_id(old):
    old.start()
    markers = [(old.directory / name / ".strom_cluster").read_text() for name in ("data", "remote")]
    assert markers[0] == markers[1]
    assert f"cluster_id={json.loads(markers[0])['cluster_id']}" in old.text()


def test_tables_of_the_first_release_evolve(make_server):
    server = make_server(OPTIONS)
    unpack(FIXTURE, server.directory)
    server.start()
    changes = ["--rename-column", "name=title", "--add-column", "n INT FIRST", *OPT_IN]
    for table, stored in EXPECTED.items():
        widening = ["--modify-column", "extra BIGINT"] if "extra" in stored[0] else []
        strom(server, "table", "alter", table, *changes, *widening)
        evolved = [{"n": None} | {"title" if key == "name" else key: value for key, value in old.items()} for old in stored]
        assert sorted(scan(server, table), key=lambda values: values["id"]) == evolved
        strom(server, "table", "alter", table, "--drop-column", "title")
        assert sorted(scan(server, table), key=lambda values: values["id"]) == project(evolved, evolved[0].keys() - {"title"})

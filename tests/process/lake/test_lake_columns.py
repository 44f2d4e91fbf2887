"""Another engine changes a lake table's columns or adds files without field IDs. No value is hidden, revived or destroyed."""

import json

import pytest

import cli
import sql
from evolving import LAYOUT_CHANGES
from harness import poll
from lake import FORMATS, create_lake_table, lake_options, sync, table_location
from other_engine import OtherEngine
from server import Server

pytestmark = pytest.mark.timeout(900)  # the first test downloads the engines
COLUMNS = ["id BIGINT", "v STRING"]
COMPACTED = {"table.datalake.auto-compaction": "true", **LAYOUT_CHANGES}


class Site(Server):
    def __init__(self, directory, engine):
        super().__init__(directory)
        self.engine = engine
        self.with_options(lake_options(engine.format, self.directory / "warehouse"))

    def other(self, op, table, **request):
        return self.engine.ask(op, table_location(self.engine.format, self.directory / "warehouse", table), **request)

    def round(self, table, row, command="append"):
        cli.write(self, command, table, [row])
        sync(self, table)


@pytest.fixture(scope="module", params=FORMATS)
def site(request, tmp_path_factory):
    with OtherEngine(request.param) as engine, Site(tmp_path_factory.mktemp("columns"), engine) as server:
        yield server.start()


def assert_written_or_refused(site, table, column, value):
    for query in (f"SELECT {column} AS found FROM {table}", f"SELECT {column} AS found FROM {table} WHERE id = 1"):
        done = cli.run(site, "sql", "--output", "json", query)
        if done.returncode == 0:
            assert [json.loads(line) for line in done.stdout.splitlines()] == [{"found": value}]
        else:
            assert f"'{column}'" in done.stderr


@pytest.mark.parametrize("change", [pytest.param("rename", marks=pytest.mark.full), "replace"])
def test_a_column_change_of_another_engine_stops_tiering_and_hides_no_value(site, change):
    create_lake_table(site, change, COLUMNS, "--primary-key", "id")
    site.round(change, {"id": 1, "v": "V"}, "upsert")
    site.other(f"{change}_column", change, name="v", **({"to": "v2"} if change == "rename" else {}))
    assert_written_or_refused(site, change, "v", "V")
    for enabled in ("false", "true") if change == "rename" else ():
        cli.strom(site, "table", "alter", change, "--set", f"table.datalake.enabled={enabled}")
    assert_written_or_refused(site, change, "v", "V")
    cli.write(site, "upsert", change, [{"id": 2, "v": "W"}])
    if change == "replace":
        assert "'v' was dropped" in cli.failure(site, "lake", "sync", change)
    else:
        sync(site, change)
        assert sorted(row["v"] for row in site.other("read", change)) == ["V", "W"]


@pytest.mark.parametrize("change", ["rename", pytest.param("drop", marks=pytest.mark.full)])
def test_a_file_without_field_ids_follows_a_change_through_compaction(site, change):
    name = f"imported_{change}"
    create_lake_table(site, name, COLUMNS, properties=COMPACTED)
    site.round(name, {"id": 1, "v": "first"})
    # One snapshot for each import, the next round and the compaction, which any round from here on may run.
    snapshots = len(site.other("history", name)) + 6 + 2
    for row in range(100, 106):
        site.other("import", name, rows=[{"id": row, "v": "old"}])
    if change == "rename":
        cli.strom(site, "table", "alter", name, "--rename-column", "v=note")
    else:
        cli.strom(site, "table", "alter", name, "--drop-column", "v")
        cli.strom(site, "table", "alter", name, "--add-column", "v STRING")
    column, expected = ("note", "old") if change == "rename" else ("v", None)
    site.round(name, {"id": 2, column: "new"})
    assert sql.values(site, f"SELECT {column} FROM {name} WHERE id >= 100") == [(expected,)] * 6
    poll(lambda: len(site.other("history", name)) >= snapshots, "no compaction was committed")
    assert [row[column] for row in site.other("read", name) if row["id"] >= 100] == [expected] * 6
    assert sql.values(site, f"SELECT {column} FROM {name} WHERE id >= 100") == [(expected,)] * 6


@pytest.mark.full
@pytest.mark.parametrize("site", ["iceberg"], indirect=True)
def test_a_nested_field_that_another_engine_replaced_does_not_get_the_old_values(site):
    create_lake_table(site, "nested", ["id BIGINT", "r ROW<a STRING, email STRING>"], properties=COMPACTED)
    site.round("nested", {"id": 1, "r": {"a": "A", "email": "erased"}})
    site.other("replace_column", "nested", name="r.email")
    cli.write(site, "append", "nested", [{"id": 2, "r": None}])
    assert "'r.email' was dropped" in cli.failure(site, "lake", "sync", "nested")
    assert [row["r"] for row in site.other("read", "nested")] == [{"a": "A", "email": None}]

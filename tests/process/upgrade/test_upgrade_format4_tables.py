"""Every build continues the indexes, views, dropped tables, lake removals and backup copies of format version 4."""

import pytest

import iceberg_readers
import sql
import wire
from backup_copies import checkpoints, copy, verify
from cli import scan, strom
from dropping import dropped
from format3_tables import assert_rows, by_id, keep_writing
from format4 import on, opened, tablets
from format4_tables import OPTIONS, TYPED, WRITERS, execute, play
from indexed import await_complete, index_columns, lookup
from lake import table_location
from status_api import await_green

NOT_LEADER_OR_FOLLOWER = 12
KINDS = ("standalone", "cluster", "copy")


@pytest.fixture(scope="module")
def site(request, tmp_path_factory):
    """The tests share the running servers and the `tables`, which they keep up to date. The last one purges the lake tables."""
    with opened("tables", request.param, tmp_path_factory.mktemp(request.param), OPTIONS) as made:
        made.tables = play(until_copy=request.param == "copy")
        await_green(made.start())
        yield made


def assert_lookups(site, table, column, ids):
    """The values of rows that were changed or deleted still have entries, but find nothing."""
    values = {row[column] for row in table.changelog if row["id"] in ids} - {None}
    found = lookup(site, table.name, f"{column} IN ({', '.join(map(repr, values))})")
    assert found == [tuple(row.values()) for row in by_id(table.rows()) if row[column] in values] != []


@on(*KINDS, full=["cluster", "copy"])
def test_indexes_find_old_and_new_rows(site):
    orders = site.tables.live[0]
    for table in ("orders", "typed"):
        await_complete(site, table)
    assert index_columns(site, "orders") == {"by_name": ["title"], "by_amount": ["amount", "title"]}
    conditions = [f"c{n} = {literal}" for n, pair in enumerate(TYPED.values()) for literal in pair]
    found = sql.rows(site, ";".join(f"EXPLAIN FROM typed WHERE {one}; SELECT id FROM typed WHERE {one}" for one in conditions))
    assert [row["id"] for row in found if "id" in row] == [1, 2] * len(TYPED)
    assert sum("INDEX LOOKUP" in str(row) for row in found) == len(conditions)
    assert_rows(site, [orders])
    keep_writing(site, [orders])
    for column in ("title", "amount"):
        assert_lookups(site, orders, column, range(110))
    if site.kind == "standalone":  # A copy has no indexes, and a cluster may elect a replica whose index lags.
        assert "rebuilding secondary index" not in site.coordinator.text()


@on(*KINDS, full=["cluster", "copy"])
def test_views_and_sequence_groups_apply(site):
    titled = [{"n": row["id"], "größe": row["amount"]} for row in by_id(site.tables.live[0].rows()) if row["title"]]
    assert sql.rows(site, "FROM titled ORDER BY n; FROM reports.total") == [
        *titled,
        {"orders": len(titled), "last": titled[-1]["n"]},
    ]
    assert sql.values(site, "FROM parcels") == [(1, "delivered", 20, "Oslo", 5)]
    execute(
        site, "INSERT INTO parcels VALUES (1, 'late', 19, 'Bergen', 6)", "CREATE OR REPLACE VIEW reports.total AS FROM parcels"
    )
    assert sql.values(site, "FROM reports.total") == [(1, "delivered", 20, "Bergen", 6)]


@on(*KINDS)
def test_merged_segments_are_read_and_extended(site):
    merged = site.tables.live[1]
    assert_rows(site, [merged])
    keep_writing(site, [merged])
    strom(site, "backup", "now")
    assert_rows(site, [merged])
    assert [row["id"] for row in scan(site, "merged", "--from", 7, "--limit", 2)] == [7, 8]


@on(*KINDS)
def test_an_evicted_writer_resumes_and_a_kept_one_is_deduplicated(site):
    with site.coordinator.client() as client:
        table, leader = client.table_id("fluss.writers"), client.whereabouts("fluss.writers").leaders[0]
    with tablets(site)[leader].client() as client:
        client.wait_until_served(table)
        assert client.produce(table, wire.indexed_batch([(0, None)], WRITERS[-1], 0)) == len(WRITERS) - 1
        assert produce_with_retry(client, table, wire.indexed_batch([(1, None)], WRITERS[0], 1)) == len(WRITERS)
        assert [batch.writer for batch in client.read(table)] == [*WRITERS, WRITERS[0]]


def produce_with_retry(client, table, batch):
    """After an election, a leader asks an unknown writer to repeat its batch."""
    try:
        return client.produce(table, batch)
    except wire.ServerError as error:
        assert error.code == NOT_LEADER_OR_FOLLOWER
        return client.produce(table, batch)


@on(*KINDS, full=["cluster", "copy"])
def test_removed_rows_stay_out_of_the_lake(site):
    lakes = site.tables.live[2:]
    assert_rows(site, lakes)
    keep_writing(site, lakes)
    for table in lakes:
        table.sync()
        assert by_id(scan(site, table.name, "--lake-only")) == by_id(table.rows())
    assert sql.rows(site, ";".join(f"FROM {table.name} ORDER BY id" for table in lakes)) == [
        row for table in lakes for row in by_id(table.rows())
    ]
    if site.kind == "copy":  # Its Iceberg table has been imported at another location.
        [table] = [table for table in lakes if table.lake_format == "iceberg"]
        with iceberg_readers.Reader("pyiceberg") as pyiceberg:
            found = pyiceberg.read(table_location("iceberg", site.directory / "new/remote/warehouse", table.name))
        assert by_id({column: row[column] for column in table.columns} for row in found) == by_id(table.rows())


@on(*KINDS)
def test_dropped_tables_return_with_their_indexes_and_lakes(site):
    listed = sorted((entry["table"], entry["id"]) for entry in dropped(site))
    if site.kind == "copy":
        assert listed == []
        return
    assert listed == sorted(map(tuple, site.facts["dropped"]))
    lakes, tables = site.tables.replaced, [*site.tables.dropped, *site.tables.replaced]
    for table in lakes:
        strom(site, "table", "drop", table.name, "--purge")
    del site.tables.live[2:]
    for table in tables:
        strom(site, "table", "undrop", table.name)
    assert dropped(site) == []
    assert_rows(site, tables)
    keep_writing(site, tables)
    for table in lakes:
        assert by_id(scan(site, table.name, "--lake-only")) == by_id(table.tiered)
        table.sync()
        assert by_id(scan(site, table.name, "--lake-only")) == by_id(table.rows())
    site.restart()
    assert_rows(site, tables)
    await_complete(site, "gone.stock")
    assert_lookups(site, site.tables.dropped[1], "name", range(110))


def test_a_copy_is_extended_and_its_old_checkpoint_restores_tables(tmp_path):
    with opened("tables", "standalone", tmp_path) as site:
        vault, old, new = tmp_path / "vault", play(until_copy=True).live, play().live
        [first] = checkpoints(vault)
        assert first == site.facts["checkpoint"]
        summary = copy(site.start(), vault, "--keep", "36500d")
        assert 0 < summary["copied_files"] < summary["files"]
        assert verify(vault)[0] == ["ok", "ok"]
        for tables, suffix, arguments in ((old, "old", ["--at", first["checkpoint"]]), ([new[0]], "new", [])):
            for table in tables:
                strom(site, "table", "restore", table.name, "--from", vault, "--as", f"{table.name}_{suffix}", *arguments)
                table.name += f"_{suffix}"
            assert_rows(site, tables)
            keep_writing(site, tables)
            assert_rows(site, tables)

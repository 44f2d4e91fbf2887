"""Every build opens the data, remote storage and lake of format version 2, reads them whole, and keeps writing to them.

The expected rows come from replaying the fixture's history without a server.
"""

import contextlib
import json
import re
import shutil

import pytest

import format2
import iceberg_readers
import paimon_readers
import secured
import sql
from cli import failure, scan, strom
from format2 import FIRST_DAY_MS, LAST_DAY_MS, PASSWORDS, ROW_TTL_MS, change, rows
from harness import find, poll
from lake import FORMATS, table_location
from lost_logs import refusal
from short_writers import set_clock
from upgrade_archive import REMOTE, unpack

MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
SAMPLE = {"shop.arrow", "shop.stock", "lake.paimon_log", "lake.paimon_keyed_parts", "lake.iceberg_keyed", "lake.iceberg_log"}
KEEP_ONE_SNAPSHOT = {
    "paimon": {"paimon.snapshot.num-retained.min": 1, "paimon.snapshot.num-retained.max": 1},
    "iceberg": {"iceberg.history.expire.min-snapshots-to-keep": 1, "iceberg.history.expire.max-snapshot-age-ms": 1},
}


@pytest.fixture
def old(make_server, monkeypatch):
    """A stopped server with the fixture's files. Commands run as the super user, and in its directory, to find the lake."""
    server = make_server(format2.OPTIONS)
    unpack(format2.FIXTURE, server.directory)
    monkeypatch.chdir(server.directory)
    for name, value in format2.ADMIN.items():
        monkeypatch.setenv(name, value)
    return server.with_options(set_clock(server.directory, LAST_DAY_MS))


@pytest.fixture
def tables(old):
    """The expected tables by name. Further changes to them go to the server too."""
    played = format2.play()
    for table in played.values():
        table.server = old
    return played


@pytest.fixture
def assert_lake(old):
    """Returns a function that compares a lake table with its model, as pypaimon or pyiceberg reads it."""
    with paimon_readers.Reader("pypaimon") as paimon, iceberg_readers.Reader("pyiceberg") as iceberg:

        def compare(table):
            database, name = table.name.split(".")
            reader = paimon if table.lake_format == "paimon" else iceberg
            found = reader.read(table_location(table.lake_format, f"{REMOTE}/warehouse", name, database))
            found = [{column: value for column, value in row.items() if not column.startswith("__")} for row in found]
            assert by_id(found) == by_id(table.tiered), table.name

        yield compare


def by_id(found):
    """The sort is stable, so the changes of one key keep their order."""
    return sorted(found, key=lambda row: row["id"])


def lakes(tables):
    return [table for table in tables.values() if table.lake_format]


def assert_held(server, tables):
    for table in tables:
        assert by_id(scan(server, table.name, "--no-lake")) == by_id(table.held.values()), table.name


def assert_lookups(server, tables):
    """Looks up every row, and every key that was deleted or has expired."""
    for table in tables:
        if table.keyed:
            keys = {",".join(str(row[column]) for column in table.key) for row in [*table.held.values(), *table.deleted]}
            lines = strom(server, "lookup", table.name, *sorted(keys), "--output", "json").splitlines()
            assert by_id(map(json.loads, lines)) == by_id(table.held.values()), table.name


def assert_sql(server, tables):
    """One process queries all tables, which saves its startup time."""
    found = sql.rows(server, ";".join(f"SELECT '{table.name}' AS source, * FROM {table.name} ORDER BY id" for table in tables))
    assert found == [{"source": table.name, **row} for table in tables for row in by_id(table.rows())]


def assert_no_repairs(server):
    assert not re.findall(r".*(?:Z warn|Z error|rebuilding|restored a snapshot|replayed the changelog).*", server.text())


def test_all_tables_are_read_whole(old, tables, assert_lake):
    for name in ("arrow", "indexed", "compacted", "orders"):
        assert find(old.directory, f"remote/log/shop/{name}-*/0/*/{0:020}.log")
        assert not find(old.directory, f"data/shop/{name}-*/log-0/{0:020}.log")
    secured.start(old)
    assert_held(old, tables.values())
    assert_lookups(old, tables.values())
    assert_sql(old, tables.values())
    for name in ("shop.orders", "shop.rescaled"):
        assert by_id(scan(old, name, "--changelog")) == by_id(tables[name].changelog)
    for table in lakes(tables):
        assert by_id(scan(old, table.name)) == by_id(table.rows()), table.name
        assert_lake(table)
    assert_no_repairs(old)


def test_snapshots_restore_lost_kv_stores(old, tables):
    """A store whose whole changelog is still local may replay that instead."""
    stores = find(old.directory, "data/*/**/kv-*")
    trimmed = [store for store in stores if not find(store.with_name(store.name.replace("kv", "log")), f"{0:020}.log")]
    for store in stores:
        shutil.rmtree(store)
    secured.start(old)
    assert_held(old, [table for table in tables.values() if table.keyed])
    assert old.text().count("restored a snapshot") >= len(trimmed) > 0


def test_the_inventory_reveals_a_lost_log(old):
    """Without the checkpoints, only the inventory knows that the log had rows."""
    (log,) = find(old.directory, "data/shop/arrow-*/log-0")
    shutil.rmtree(log)
    for name in ("recovery-point-offset-checkpoint", "high-watermark-checkpoint"):
        (old.directory / "data" / name).unlink()
    secured.start(old)
    assert "--accept-loss" in refusal(old, "shop.arrow")


@pytest.mark.parametrize("lose_stores", [False, True])
def test_rows_expire_at_their_original_time(old, tables, lose_stores):
    for store in find(old.directory, "data/shop/*/kv-0") if lose_stores else ():
        shutil.rmtree(store)
    secured.start(old)
    sessions, tokens = tables["shop.sessions"], tables["shop.tokens"]
    for written_ms, session_ids, token_ids in [(FIRST_DAY_MS, range(4), [1]), (LAST_DAY_MS, range(4, 8), [2])]:
        set_clock(old.directory, written_ms + ROW_TTL_MS - 1)
        assert_held(old, [sessions, tokens])
        set_clock(old.directory, written_ms + ROW_TTL_MS)
        sessions.expire(session_ids)
        tokens.expire(token_ids)
        assert_held(old, [sessions, tokens])
        assert_lookups(old, [sessions, tokens])


def test_overdue_rows_stay_until_the_ttl_is_set_again(old, tables):
    """The fixture's small segments, local and remote, stand for those that a backup has closed early."""
    set_clock(old.directory, LAST_DAY_MS + 40_000 * format2.DAY_MS)
    secured.start(old.with_options({"log.segment.file-size": "1gb", "log.retention.check-interval": "50ms",
                                    "remote.log.task-interval-duration": "50ms"}))
    for name in ("shop.arrow", "shop.indexed"):
        assert_held(old, [tables[name]])
        strom(old, "table", "alter", name, "--set", "table.log.ttl=36500d")
        poll(lambda name=name: scan(old, name) == [], "the overdue rows do not expire")
        strom(old, "table", "undo", name)
        assert_held(old, [tables[name]])
        strom(old, "table", "undo", name)
        strom(old, "table", "purge", name)
        poll(lambda name=name: not find(old.directory, f"remote/log/{name.replace('.', '/')}-*/0/*/*.log"), "segments stay")
        assert scan(old, name) == []
    assert_held(old, [tables["shop.compacted"], tables["shop.orders"], tables["shop.stock"]])


def test_logins_and_acls_allow_and_refuse(old, tables, monkeypatch):
    @contextlib.contextmanager
    def login(user, password=None, mechanism="SCRAM-SHA-256"):
        with monkeypatch.context() as patch:
            patch.setenv("STROM_USER", user)
            patch.setenv("STROM_PASSWORD", password or PASSWORDS[user])
            patch.setenv("STROM_SASL_MECHANISM", mechanism)
            yield

    def assert_denied(*arguments, stdin=""):
        assert "is not authorized" in failure(old, *arguments, stdin=stdin)

    secured.start(old)
    arrow = tables["shop.arrow"]
    for user in PASSWORDS:
        for mechanism in MECHANISMS:
            with login(user, mechanism=mechanism):
                assert_held(old, [tables["shop.indexed"]])
    for user, password in format2.REVOKED_PASSWORDS.items():
        with login(user, password):
            assert "invalid user name or password" in failure(old, "database", "list")
    with login("writer"):
        arrow.write(rows(arrow, [100], "allowed"))
        assert_denied("scan", "shop.arrow")
        assert_denied("append", "shop.indexed", "--format", "json", stdin='{"id": 101}\n')
    with login("reader"):
        assert_denied("append", "shop.arrow", "--format", "json", stdin='{"id": 101}\n')
        assert_denied("scan", "lake.paimon_log")
        assert_held(old, [arrow, tables["shop.indexed"], tables["shop.orders"]])
    with login("remote"):
        assert_denied("database", "create", "other")
    assert "192.0.2.1" in strom(old, "acl", "list", "--principal", "remote")


def test_partitions_keep_their_bucket_counts(old, tables):
    secured.start(old)
    table = tables["shop.rescaled"]
    table.write(rows(table, range(100, 110), "new", region="us"))
    partitions = json.loads(strom(old, "partition", "list", table.name, "--output", "json"))
    assert {found["name"]: found["bucket_count"] for found in partitions} == {"gone": 2, "eu": 2, "apac": 3, "us": 3}
    assert_lookups(old, [table])


@pytest.mark.parametrize("sampled", [True, pytest.param(False, marks=pytest.mark.full)], ids=["sample", "others"])
def test_writes_tiering_and_schema_changes_continue_across_a_crash(old, tables, assert_lake, sampled):
    tables = {name: table for name, table in tables.items() if (name in SAMPLE) == sampled}
    secured.start(old.with_options({"kv.snapshot.interval": "1s", "remote.log.task-interval-duration": "1s"}))
    evolving = [table for table in tables.values() if "amount" in table.columns]
    for table in evolving:
        # The name `legacy` was dropped, and its stored values must not come back.
        table.alter(add={"legacy": "STRING"}, rename={"note": "remark"})
        change(table, "upgraded", insert=range(100, 120), update=[2, 5, 22, 32, 40], delete=[3, 12, 23, 33, 41])
    for table in lakes(tables):
        table.sync()
        assert_lake(table)
    for table in evolving:
        table.write(rows(table, [200], "last"))
    old.kill()
    secured.start(old)
    assert_sql(old, tables.values())
    assert_lookups(old, tables.values())


@pytest.mark.full
@pytest.mark.parametrize("lake_format", FORMATS)
def test_old_lake_snapshots_expire_without_losing_rows(old, tables, assert_lake, lake_format):
    table = tables[f"lake.{lake_format}_keyed"]
    location = table_location(lake_format, old.directory / "remote/warehouse", f"{lake_format}_keyed", "lake")
    snapshots = find(location, "snapshot/snapshot-*" if lake_format == "paimon" else "metadata/*-list.avro")
    assert snapshots
    secured.start(old)
    table.set_properties(KEEP_ONE_SNAPSHOT[lake_format])
    for first in (100, 110):
        change(table, f"round {first}", insert=range(first, first + 10), update=[2, 22], delete=[first // 10 + 2])
        table.sync()
    poll(lambda: not any(snapshot.exists() for snapshot in snapshots), "the old snapshots have not expired", 60)
    old.stop()  # A running worker could commit a compaction, and expire the snapshot that is being read.
    assert_lake(table)
    assert_sql(secured.start(old), [table])

"""A doubt starts a pass, which writes only the differences, and never empties a target without a reason or consent."""

import collections
import json
import re
import signal

import pytest

import cli
import lake
import sql
from harness import expect, poll
from ingest_fixtures import INGEST_OPTIONS, LIMIT_S
from mirrored import new_mirror, on, repeating
from postgres import Postgres

pytestmark = [on("postgres"), pytest.mark.timeout(600)]
PARTITIONED = (
    "CREATE TABLE {0} (id int PRIMARY KEY, v int) PARTITION BY RANGE (id);"
    "CREATE TABLE {0}_0 PARTITION OF {0} FOR VALUES FROM (0) TO (200);"
    "CREATE TABLE {0}_1 PARTITION OF {0} FOR VALUES FROM (200) TO (300);"
    "INSERT INTO {0} SELECT n, n FROM generate_series(0, 299) n"
)


def rewrite(table, value, column="v"):
    """Returns a statement that changes rows without logging them."""
    return f"ALTER TABLE {table} ALTER {column} TYPE int USING {value}"


def swap(table, condition="true", value="v"):
    return (
        f"CREATE TABLE fresh (LIKE {table} INCLUDING ALL); INSERT INTO fresh SELECT id, {value} FROM {table} WHERE {condition};"
        f"DROP TABLE {table}; ALTER TABLE fresh RENAME TO {table}"
    )


def logged(mirror, table):
    """Returns the numbers of inserts, updates and deletes in the target's changelog."""
    kinds = collections.Counter(row["_change_type"] for row in mirror.changelog(table))
    return kinds["insert"], kinds["update_after"], kinds["delete"]


def counts(findings):
    return tuple(findings.get(name, 0) for name in ("compared", "missing", "different", "extra"))


def errors(mirror):
    mirror.failure("sync", "--max-wait", f"{LIMIT_S}s")
    return {name: row["error"] for name, row in mirror.tables().items() if row["state"] == "stopped"}


def run_remedy(mirror, error):
    commands = re.findall(r"`strom ([^`]*)`", error)
    assert commands, error
    for command in commands:
        cli.strom(mirror.target, *command.split())


def await_table(mirror, name, condition):
    mirror.wait_for(lambda status: any(row["table"] == name and condition(row) for row in status["tables"]))


def damage(mirror, table):
    """Makes one row of the target missing, one different and one extra, so its row count stays."""
    cli.write(mirror.target, "delete", f"{mirror.name}.{table}", [{"id": 1}])
    cli.write(mirror.target, "upsert", f"{mirror.name}.{table}", [{"id": 2, "v": -1}, {"id": -1, "v": -1}])


def test_ordinary_events_and_a_resync_log_only_the_differences(mirror):
    for name in ("same", "rewritten", "rekeyed", "truncated", "swapped", "dropped", "renamed"):
        mirror.add_table(name)
    mirror.execute(PARTITIONED.format("parts"))
    mirror.start(buckets=2)
    mirror.execute(
        "VACUUM FULL same",
        rewrite("rewritten", "least(v, 6)"),
        rewrite("rekeyed", "id + (id = 9)::int", "id"),
        "TRUNCATE truncated; INSERT INTO truncated VALUES (20, 0)",
        swap("swapped", "id > 1", "least(v, 8)"),
        "DROP TABLE dropped, parts_0",
        "ALTER TABLE renamed RENAME TO successor",
    )
    mirror.assert_equal()
    tables = mirror.tables()
    assert {name for name, row in tables.items() if row.get("source_gone")} == {"dropped", "renamed"}
    assert counts(tables["swapped"]["last_pass"]) == (8, 0, 1, 2) and tables["swapped"]["repaired_rows"] == 3

    mirror.add_table("dropped", 11)
    mirror.assert_equal("dropped")
    mirror.run("resync")
    assert "renamed" not in {row["table"] for row in mirror.sync()["tables"]}
    expected = {
        "same": (10, 0, 0),
        "rewritten": (10, 3, 0),
        "rekeyed": (11, 0, 1),
        "truncated": (11, 0, 10),
        "swapped": (10, 1, 2),
        "dropped": (11, 0, 0),
        "renamed": (10, 0, 0),
        "parts": (300, 0, 200),
    }
    assert {name: logged(mirror, name) for name in expected} == expected


def test_too_many_absent_keys_change_no_row_until_a_resync(mirror):
    sizes = {"hundred": (200, 100), "more": (200, 101), "every": (3, 3)}
    for name, (rows, _) in sizes.items():
        mirror.add_table(name, rows)
    mirror.add_table("shifted", 200)
    mirror.start()
    mirror.execute(*(swap(name, f"id >= {absent}", "-1") for name, (_, absent) in sizes.items()))
    mirror.execute("INSERT INTO every VALUES (7, 7)", rewrite("shifted", "id + 150", "id"))
    stopped = errors(mirror)
    assert stopped.keys() == {"more", "every", "shifted"}
    mirror.assert_equal("hundred", sync=False)
    for name, rows, absent in (("more", 200, 101), ("every", 3, 3), ("shifted", 200, 150)):
        assert f"lacks {absent} of the target's {rows} rows" in stopped[name]
        assert logged(mirror, name) == (rows, 0, 0)
        run_remedy(mirror, stopped[name])
    mirror.assert_equal()
    assert logged(mirror, "more") == (200, 99, 101)


@pytest.mark.full
@pytest.mark.parametrize("recreated", [False, True])
def test_a_source_that_lost_all_its_tables_changes_no_row(mirror, recreated):
    mirror.add_table("a")
    mirror.add_table("b")
    mirror.start()
    mirror.execute(f"{swap('a', value='-1')}; {swap('b', value='-1')}" if recreated else "DROP TABLE a, b")
    assert errors(mirror).keys() == {"a", "b"}
    if not recreated:
        mirror.add_table("a", 9)
        mirror.add_table("b", 9)
    error = errors(mirror)["a"]
    assert "lost all its tables" in error and logged(mirror, "a") == logged(mirror, "b") == (10, 0, 0)
    run_remedy(mirror, error)
    mirror.assert_equal()


@pytest.mark.full
def test_a_new_table_does_not_take_the_slot_from_another_reader(mirror):
    slots = "FROM pg_replication_slots WHERE database = current_database()"
    mirror.add_table("t")
    mirror.start()
    mirror.pause()
    poll(lambda: mirror.administer(f"SELECT active {slots}") == [(False,)], "the slot stays active", LIMIT_S)
    mirror.execute("DELETE FROM t WHERE id = 1", f"SELECT pg_replication_slot_advance(slot_name, pg_current_wal_lsn()) {slots}")
    position = mirror.administer(f"SELECT confirmed_flush_lsn {slots}")
    mirror.run("resume")
    assert errors(mirror).keys() == {"t"}
    mirror.add_table("later")
    error = errors(mirror)["later"]
    assert mirror.administer(f"SELECT confirmed_flush_lsn {slots}") == position
    run_remedy(mirror, error)
    mirror.assert_equal()


@pytest.mark.full
def test_kept_rows_survive_later_repairs_until_a_resync(mirror):
    mirror.add_table("t")
    mirror.execute(*map(PARTITIONED.format, ("removed", "emptied", "vacuumed")))
    mirror.start("--on-truncate", "keep")
    mirror.execute("TRUNCATE t; INSERT INTO t VALUES (20, 0)", "DROP TABLE removed_0; TRUNCATE emptied_1", "VACUUM FULL vacuumed")
    mirror.sync()
    mirror.signal_worker(signal.SIGKILL)
    mirror.execute(rewrite("t", "5"), "DELETE FROM removed WHERE id = 299")
    mirror.sync()
    assert [logged(mirror, name) for name in ("t", "removed", "emptied")] == [(11, 1, 0), (300, 0, 1), (300, 0, 0)]
    kept = {row["table"]: row["kept"] for row in mirror.run("verify")["tables"]}
    assert kept == {"t": 10, "removed": 200, "emptied": 100, "vacuumed": 0}
    assert {name for name, row in mirror.tables().items() if row.get("notes")} == {"t", "removed", "emptied"}
    mirror.run("resync")
    mirror.assert_equal()


@pytest.mark.full
@pytest.mark.parametrize("repair", ["auto", "manual"])
def test_only_the_tables_that_the_settings_forbid_to_repair_stop(mirror, repair):
    for name in ("truncated", "equal", "changed"):
        mirror.add_table(name)
    mirror.execute(PARTITIONED.format("removed"), PARTITIONED.format("empty"), "DELETE FROM empty_1")
    mirror.start("--repair", repair, "--on-truncate", "stop")
    mirror.execute("TRUNCATE truncated", "DROP TABLE removed_1, empty_1", swap("equal"), swap("changed", value="0"))
    stopped = errors(mirror)
    assert stopped.keys() == {"truncated", "removed"} | ({"changed"} if repair == "manual" else set())
    mirror.run("alter", "--repair", "auto", "--on-truncate", "delete")
    assert errors(mirror) == stopped
    for name, error in stopped.items():
        assert logged(mirror, name)[1:] == (0, 0)
        run_remedy(mirror, error)
    mirror.assert_equal()


@pytest.mark.full
def test_a_repair_survives_a_kill_and_overwrites_no_later_change(mirror):
    rows = 30_000
    mirror.add_table("t", rows, "w int DEFAULT 0")
    mirror.start("--repair-load", "0.02", buckets=3)
    with mirror.writing("t", range(0, rows, 701), "w = w + 1"), mirror.looking_up("t", range(0, rows, 997)):
        mirror.execute(rewrite("t", "-v - 1"))
        await_table(mirror, "t", lambda row: row.get("repaired_rows"))
        mirror.signal_worker(signal.SIGKILL)
        mirror.run("alter", "--repair-load", "1")
        mirror.sync()
    mirror.assert_equal()
    last = {}
    for row in mirror.changelog("t"):
        if row["_change_type"] == "update_after":
            version = (row["w"], -row["v"])
            assert version > last.get(row["id"], (-1, 0)), row
            last[row["id"]] = version


@pytest.mark.full
def test_a_verification_under_writes_counts_exactly(mirror):
    mirror.add_table("t", 30_000)
    mirror.start(buckets=3)
    churn = (
        "UPDATE t SET v = v + 1 WHERE id % 97 = 50",
        "DELETE FROM t WHERE id % 1000 = 500",
        "INSERT INTO t SELECT n, 0 FROM generate_series(500, 29999, 1000) n",
    )
    with repeating(lambda: mirror.execute(*churn), 0.01):
        assert mirror.run("verify", "--full-speed")["equal"]
        damage(mirror, "t")
        done = cli.run(mirror.target, "ingest", "verify", mirror.name, "--full-speed", "--output", "json")
        assert counts(json.loads(done.stdout)["tables"][0])[1:] == (1, 1, 1)
        mirror.run("resync")
        mirror.sync()
    mirror.assert_equal()


@pytest.mark.full
def test_continuous_truncations_starve_neither_sync_nor_other_tables(mirror):
    mirror.add_table("busy")
    mirror.add_table("other")
    mirror.start()
    with repeating(lambda: mirror.execute("TRUNCATE busy; INSERT INTO busy VALUES (100, 0)"), 0.01):
        mirror.execute(rewrite("other", "0"))
        mirror.assert_equal()
        assert mirror.run("verify")["equal"]
    assert logged(mirror, "busy")[2] == 10


@pytest.mark.full
def test_a_locked_table_does_not_hold_up_the_repair_of_others(mirror):
    mirror.add_table("locked")
    mirror.add_table("other")
    mirror.start()
    mirror.pause()
    mirror.execute(rewrite("locked", "0"), rewrite("other", "0"))
    with mirror.connect() as session, session.transaction():
        session.execute("LOCK TABLE locked")
        mirror.run("resume")
        await_table(mirror, "other", lambda row: row.get("repaired_rows") == 9)
        assert mirror.tables()["locked"]["unverified"]
        mirror.signal_worker(signal.SIGKILL)
    mirror.assert_equal()


@pytest.mark.full
def test_a_scheduled_verification_repairs_only_if_the_pipeline_allows_it(mirror):
    mirror.add_table("t")
    mirror.start("--verify-every", "1s", "--repair", "manual")
    damage(mirror, "t")
    await_table(mirror, "t", lambda row: counts(row.get("last_pass") or {}) == (10, 1, 1, 1))
    assert logged(mirror, "t") == (11, 1, 1)
    mirror.run("alter", "--repair", "auto")
    await_table(mirror, "t", lambda row: row.get("repaired_rows") == 3)
    mirror.assert_equal()


@pytest.mark.full
@pytest.mark.usefixtures("source_kind")
def test_a_lost_log_is_repaired_at_most_daily(ingest_server):
    with Postgres(max_slot_wal_keep_size="16MB") as postgres, new_mirror(ingest_server, postgres.start()) as mirror:

        def lose_delete(key):
            mirror.pause()
            mirror.execute(f"DELETE FROM t WHERE id = {key}")
            advance = ("SELECT pg_switch_wal()", "CHECKPOINT", "SELECT wal_status FROM pg_replication_slots")
            poll(lambda: mirror.administer(*advance) == [("lost",)], "the slot stays valid", LIMIT_S)
            mirror.run("resume")

        mirror.add_table("t")
        mirror.start()
        lose_delete(1)
        mirror.assert_equal()
        lose_delete(2)
        error = errors(mirror)["t"]
        assert "twice within a day" in error and logged(mirror, "t") == (10, 0, 1)
        run_remedy(mirror, error)
        mirror.assert_equal()
        assert logged(mirror, "t") == (10, 0, 2)


@pytest.mark.full
@pytest.mark.parametrize("lake_format", ["paimon", "iceberg"])
def test_the_printed_steps_replace_a_target_whose_key_changed(make_server, shared_source, source_kind, tmp_path, lake_format):
    server = make_server(INGEST_OPTIONS | lake.lake_options(lake_format, tmp_path / "lake")).start()
    with new_mirror(server, shared_source(source_kind)) as mirror:
        mirror.add_table("t")
        mirror.start("--set", "table.datalake.enabled=true")
        lake.sync(server, f"{mirror.name}.t")
        mirror.execute(mirror.retype("t", "id", "text"), "INSERT INTO t VALUES ('x', 100)")
        error = errors(mirror)["t"]
        expect(error, "key", "strom table drop")
        assert logged(mirror, "t") == (10, 0, 0)
        run_remedy(mirror, error)
        mirror.assert_equal()
        lake.sync(server, f"{mirror.name}.t")
        assert sql.rows(server, f"SELECT v FROM {mirror.name}.t WHERE id > '8' ORDER BY v") == [{"v": 9}, {"v": 100}]


@pytest.mark.full
def test_a_repair_counts_the_bad_values_that_it_stores_as_null(mirror):
    mirror.add_table("t")
    mirror.start("--on-bad-value", "null")
    mirror.execute("ALTER TABLE t ADD day date DEFAULT '2020-01-01'")
    mirror.assert_equal()
    mirror.execute("ALTER TABLE t ALTER day TYPE date USING CASE WHEN id < 3 THEN 'infinity' ELSE day END")
    assert mirror.run("verify")["equal"]
    assert mirror.tables()["t"]["nulled_values"] == 3 == sum(row["day"] is None for row in mirror.rows("t"))


@pytest.mark.full
def test_an_existing_target_without_a_row_count_needs_consent(mirror):
    mirror.add_table("t")
    mirror.start("--set", "table.changelog.image=WAL")
    mirror.run("drop")
    damage(mirror, "t")
    mirror.create(*mirror.arguments)
    error = errors(mirror)["t"]
    assert "already exists and has rows" in error
    run_remedy(mirror, error)
    mirror.assert_equal()
    assert mirror.tables()["t"]["repaired_rows"] == 3


@pytest.mark.full
def test_a_truncation_and_reload_in_one_transaction_deletes_only_the_keys_that_left(mirror):
    mirror.add_table("t", 20_000)
    mirror.start(buckets=2)
    with mirror.looking_up("t", range(5000, 20_000, 499)):
        mirror.execute("TRUNCATE t; INSERT INTO t SELECT n, -n FROM generate_series(5000, 20999) n")
        mirror.assert_equal()
    assert logged(mirror, "t") == (21_000, 15_000, 5000)


@pytest.mark.full
@pytest.mark.usefixtures("source_kind")
def test_a_stopped_table_releases_its_position_and_resume_repairs_it(ingest_server):
    with Postgres(max_slot_wal_keep_size="256MB") as postgres, new_mirror(ingest_server, postgres.start()) as mirror:
        mirror.add_table("bad", more="day date")
        mirror.add_table("good")
        mirror.start()
        mirror.execute("UPDATE bad SET day = 'infinity' WHERE id = 1", "DELETE FROM bad WHERE id = 2")
        assert errors(mirror).keys() == {"bad"}
        [(start,)] = mirror.administer("SELECT pg_current_wal_lsn()::text")
        while mirror.administer(f"SELECT pg_current_wal_lsn() - '{start}' < 140 * 2^20") == [(True,)]:
            mirror.execute("UPDATE good SET v = v + 1")
            mirror.administer("SELECT pg_switch_wal()")
        released = f"SELECT confirmed_flush_lsn > '{start}' FROM pg_replication_slots"
        poll(lambda: mirror.administer(released) == [(True,)], "the slot is held back", LIMIT_S)
        mirror.execute("UPDATE bad SET day = '2020-01-01' WHERE id = 1")
        mirror.run("resume")
        mirror.assert_equal()
        assert logged(mirror, "bad") == (10, 1, 1) and not mirror.tables()["good"]["last_pass"]


@pytest.mark.full
def test_a_checkpoint_above_its_limit_is_compressed(mirror):
    for number in range(36):
        mirror.add_table(f"t{number}", 1, ", ".join(f"c{column} numeric(20, 2)" for column in range(900)))
    mirror.start()
    mirror.signal_worker(signal.SIGKILL)
    mirror.execute("UPDATE t7 SET c899 = 1")
    mirror.assert_equal("t7")
    assert logged(mirror, "t7") == (1, 1, 0)

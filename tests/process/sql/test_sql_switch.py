"""CREATE OR REPLACE is all or nothing for queries and lakes, and an undo returns exactly the old table."""

import json
import signal

import pytest

import cli
import sql
from dropping import dropped, replacements, table_id
from harness import expect, find, poll
from lake import FORMATS, lake_options, sync
from replacing import (
    KINDS,
    LAKE,
    Watcher,
    create,
    generation_of,
    lake_reader,
    notice_of,
    remedy,
    replacement,
    rows,
    run_until,
    write,
)
from secured import SECURED, User, start
from status_api import issues

NEXT_GENERATION = "AS SELECT k, p, g + 1 FROM t WHERE k <> 7"
STEPS = ["begin refill done", "create table done", "switch table done"]


@pytest.mark.parametrize("kind", ["keyed", "partitioned"])
def test_the_printed_undo_returns_the_old_table_and_can_be_undone(server, kind):
    create(server, kind)
    write(server, "ALTER TABLE t ADD COLUMN w STRING")
    old, old_id = rows(server), table_id(server, "t")
    notice = notice_of(server, "CREATE OR REPLACE TABLE t AS SELECT k * 2 AS other FROM t WHERE k < 2")
    expect(notice, r"replaced the table and its 20 rows; .* can undo this for 1 ?d, until .*`strom table purge fluss.t`")
    write(server, "INSERT INTO t VALUES (9)")
    assert cli.strom(server, "table", "list").split() == ["t"]
    server.kill()
    cli.strom(server.start(), *remedy(notice))
    cli.strom(server, *remedy(notice))  # A repetition changes nothing.
    assert (rows(server), table_id(server, "t")) == (old, old_id)
    assert sql.values(server, "SELECT count(w) FROM t") == [(0,)]
    cli.strom(server, "table", "undo", "t")
    assert sorted(sql.values(server, "FROM t")) == [(0,), (2,), (9,)]
    cli.strom(server, *remedy(notice, 2))
    expect(cli.failure(server, "table", "undo", "t"), "nothing to undo")
    poll(lambda: len(find(server.directory / "data", "fluss/*")) == 1, "the old table stays")


def test_an_earlier_table_can_be_chosen_and_an_unrelated_one_has_no_undo(server):
    write(server, ";".join(f"CREATE OR REPLACE TABLE t AS SELECT {number} AS k" for number in range(3)))
    latest, first = replacements(server, "t")
    cli.strom(server, "table", "undo", "t", "--id", first["id"])
    assert sql.values(server, "FROM t") == [(0,)]
    cli.strom(server, "table", "undo", "t", "--id", latest["id"])
    assert sql.values(server, "FROM t") == [(1,)]
    write(server, "DROP TABLE t; CREATE TABLE t (k INT)")
    assert replacements(server, "t") == []


def test_indexes_counters_and_automatic_partitions_continue_under_the_name(server):
    write(server, """CREATE TABLE t (k INT); CREATE OR REPLACE TABLE t (k INT PRIMARY KEY, n BIGINT)
                     WITH ('auto-increment.fields' = 'n'); INSERT INTO t (k) VALUES (1), (2)""")
    cli.strom(server, "table", "undo", "t")
    cli.strom(server, "table", "undo", "t")
    write(server, "CREATE INDEX by_n ON t (n); INSERT INTO t (k) VALUES (3)")
    assert sql.values(server, "SELECT count(DISTINCT n) FROM t") == [(3,)]
    notice_of(server, """CREATE OR REPLACE TABLE t (day STRING) PARTITIONED BY (day)
                     WITH ('table.auto-partition.enabled' = true, 'table.auto-partition.num-precreate' = 2)""")
    poll(lambda: len(json.loads(cli.strom(server, "partition", "list", "t", "--output", "json"))) == 2, "no partitions")


def test_no_undo_returns_a_purged_row(server):
    create(server, "keyed")
    write(server, f"{replacement('keyed')} AS FROM t")
    expect(notice_of(server, "DELETE FROM t WHERE k = 7 PURGE"), "replacement 1 can no longer be undone")
    expect(cli.failure(server, "table", "undo", "t", "--id", 1), "has no replacement 1")
    assert dropped(server) == []


def test_the_purge_of_a_partition_deletes_the_old_table_only_if_that_has_it(server):
    create(server, "partitioned")
    write(server, f"{replacement('partitioned')} AS FROM t WHERE p <> 'a'")
    expect(cli.failure(server, "partition", "drop", "t", "p=typo", "--purge"), "does not exist")
    assert len(replacements(server, "t")) == 1
    cli.strom(server, "partition", "drop", "t", "p=a", "--purge")
    assert dropped(server) == []


def test_the_purge_of_a_partition_reaches_what_the_old_table_keeps(server):
    create(server, "partitioned")
    write(server, f"ALTER TABLE t DROP PARTITION (p = 'a'); {replacement('partitioned')} AS FROM t")
    cli.strom(server, "partition", "drop", "t", "p=a", "--purge")
    cli.strom(server, "table", "undo", "t")
    assert [one["kind"] for one in replacements(server, "t")] == ["replace"]
    assert {p for _, p, _ in rows(server)} == {"b", "c"}


def test_a_purge_reaches_an_old_table_whose_successor_is_gone(server):
    create(server, "keyed")
    write(server, 2 * f"{replacement('keyed')} AS FROM t;")
    cli.strom(server, "table", "purge", "t", "--id", max(entry["id"] for entry in dropped(server)))
    assert len(dropped(server)) == 1
    write(server, "DELETE FROM t WHERE k = 7 PURGE")
    assert dropped(server) == []


def test_an_overwrite_without_protection_spares_the_old_table(server):
    create(server, "partitioned_keyed")
    old = rows(server)
    write(server, """CREATE OR REPLACE TABLE t (k INT, p STRING, n BIGINT, PRIMARY KEY (k, p)) PARTITIONED BY (p)
                     WITH ('auto-increment.fields' = 'n'); INSERT INTO t (k, p) VALUES (1, 'a')""")
    expect(notice_of(server, "INSERT OVERWRITE t PARTITION (p = 'a') (k) VALUES (5)"), "not atomic")
    cli.strom(server, "table", "undo", "t")
    assert rows(server) == old


@pytest.mark.parametrize("lake_format", [FORMATS[0], pytest.param(FORMATS[1], marks=pytest.mark.full)])
def test_repeated_replacements_leave_no_lake_table_past_the_deadline(make_server, tmp_path, lake_format):
    server = make_server(lake_options(lake_format, tmp_path / "lake") | {"strom.drop.keep-time": "1s"}).start()
    create(server, "log", options=LAKE)
    sync(server, "t")
    with lake_reader(lake_format, tmp_path / "lake") as read_lake:
        for query in (NEXT_GENERATION, NEXT_GENERATION, "AS FROM t LIMIT 0"):
            write(server, f"{replacement('log', LAKE)} {query}; ALTER TABLE t SET ('table.datalake.freshness' = '2h')")
            assert read_lake() == rows(server)
    poll(lambda: not dropped(server), "an entry stays")
    assert not find(tmp_path / "lake", "**/*.parquet") and not find(tmp_path / "lake", "**/.staged/*/*")
    assert not issues(server)


@pytest.mark.parametrize("lake_format", [FORMATS[1], pytest.param(FORMATS[0], marks=pytest.mark.full)])
def test_undos_between_an_empty_lake_table_and_a_full_one(make_server, tmp_path, lake_format):
    server = make_server(lake_options(lake_format, tmp_path / "lake")).start()
    create(server, "keyed", 0, LAKE)
    notice_of(server, f"{replacement('partitioned', LAKE)} AS VALUES (1, 'a', 1), (2, 'b', 1)")
    with lake_reader(lake_format, tmp_path / "lake") as read_lake:
        for expected in 2 * [[], [(1, "a", 1), (2, "b", 1)]]:
            cli.strom(server, "table", "undo", "t")
            write(server, "ALTER TABLE t SET ('table.datalake.freshness' = '2h')")  # It waits for the lake table.
            assert read_lake() == rows(server) == expected


def test_an_undo_needs_the_rights_of_the_statement(make_server):
    server = start(make_server(SECURED))
    admin, alice = User(server, "admin"), User(server, "alice")
    admin.strom("sql", "--write", "CREATE TABLE t AS SELECT 1 AS k; CREATE OR REPLACE TABLE t AS SELECT 2 AS k")
    for right, *resource in [("describe", "--table", "t"), ("read", "--table", "t"), ("drop", "--table", "t")]:
        admin.grant("alice", right, *resource)
        assert "not authorized" in alice.failure("table", "undo", "t"), right
    admin.grant("alice", "create", "--database", "fluss")
    alice.strom("table", "undo", "t")
    assert admin.rows("sql", "FROM t") == [{"k": 1}]
    assert "not authorized" in alice.failure("table", "rebuild", "t", "--buckets", 2)


def test_ctrl_c_and_a_killed_server_leave_the_old_table_or_the_new_one(server):
    create(server, "keyed", count := 50_000)
    statement = ("sql", "--write", f"{replacement('keyed')} {NEXT_GENERATION}")
    generation = 0
    with Watcher(server, count):
        for step in STEPS:
            client = run_until(server, server.text, step, statement)
            client.send_signal(signal.SIGINT)
            message = client.communicate()[1]
            generation += "has its old rows" not in message
            assert generation_of(server, count) == generation, message
        for step in STEPS[1:]:
            client = run_until(server, server.text, step, statement)
            client.kill()
            client.communicate()
            server.kill()
            found = generation_of(server.start(), count)
            assert found in {generation + 1, generation + (step == STEPS[2])}
            generation = found


@pytest.mark.full
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("lake_format", FORMATS)
@pytest.mark.parametrize("kind", [kind for kind in KINDS if kind != "wal"])
def test_kills_of_every_process_in_every_step_leave_one_generation(make_cluster, tmp_path, kind, lake_format):
    cluster = make_cluster(lake_options(lake_format, tmp_path / "lake") | {"strom.lake.tiering": "builtin"})
    create(cluster, kind, count := 20_000, options := LAKE | {"table.replication.factor": 3})
    sync(cluster, "t")
    statement = ("sql", "--write", f"{replacement(kind, options)} {NEXT_GENERATION}")
    generation = 0
    with lake_reader(lake_format, tmp_path / "lake", may_fail=True) as read_lake, Watcher(cluster, count, read_lake):
        for step in STEPS:
            for victim in ("client", "coordinator", "tablet-0"):
                cluster.wait_until_in_sync(120)
                client = run_until(cluster, lambda: cluster.log("coordinator"), step, statement)
                if victim == "client":
                    client.kill()
                else:
                    cluster.kill(victim)
                    cluster.revive(victim)
                message = client.communicate()[1]
                found = generation_of(cluster, count)
                is_decided = client.returncode == 0 or step == STEPS[2]
                assert found in {generation + 1, generation + is_decided}, (step, victim, message)
                generation = found
        cluster.wait_until_in_sync(120)
        for expected in (generation - 1, generation):
            cli.strom(cluster, "table", "undo", "t")
            sync(cluster, "t")
            assert generation_of(cluster, count) == expected
            assert sql.values(cluster, "SELECT min(g), max(g) FROM t$lake") == [(expected, expected)]

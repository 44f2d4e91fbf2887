"""INSERT OVERWRITE and TRUNCATE are all or nothing for queries and lakes, and an undo returns exactly the old rows."""

import datetime
import json
import pathlib
import random
import signal

import pytest

import cli
import ddl
import sql
from dropping import replacements
from harness import expect, find, poll
from lake import FORMATS, lake_options, sync
from replacing import (
    ALL_BUT_SEVEN,
    KINDS,
    LAKE,
    Watcher,
    await_end,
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


@pytest.mark.parametrize("kind", KINDS)
def test_the_printed_undo_returns_the_old_rows_and_can_be_undone(server, kind):
    create(server, kind)
    old = rows(server)
    notice = notice_of(server, "INSERT OVERWRITE t SELECT k + 5, p, g + 1 FROM t WHERE k <> 7")
    expect(notice, r"replaced 20 rows; .* can undo this for 1 ?d, until .*`strom table purge fluss.t`")
    write(server, "INSERT INTO t VALUES (100, 'z', 9)")
    new = [(k + 5, p, 1) for k, p, _ in old if k != 7] + [(100, "z", 9)]
    assert rows(server) == new
    assert cli.strom(server, "table", "list").split() == ["t"]
    server.kill()
    cli.strom(server.start(), *remedy(notice))
    assert rows(server) == old
    cli.strom(server, "table", "undo", "t")
    assert rows(server) == new
    assert write(server, "TRUNCATE t") == [20]
    assert rows(server) == []
    cli.strom(server, "table", "undo", "t")
    assert rows(server) == new
    cli.strom(server, *remedy(notice, 2))
    expect(cli.failure(server, "table", "undo", "t"), "nothing to undo")
    poll(lambda: len(find(server.directory / "data", "fluss/*")) == 1, "a successor stays")


def test_subscribers_get_only_the_differences_of_a_keyed_table(server):
    create(server, "keyed", 3)
    with sql.Follower(server, "t", "--changelog", "--metadata") as follower:
        follower.take(3)
        write(server, "INSERT OVERWRITE t VALUES (0, 'a', 0), (1, 'b', 5), (3, 'x', 5)")
        changes = sorted((row["k"], row["_change_type"], row["g"]) for row in follower.take(4))
    assert changes == [(1, "update_after", 5), (1, "update_before", 0), (2, "delete", 0), (3, "insert", 5)]


def test_the_last_row_of_a_key_wins_and_indexes_follow(server):
    create(server, "keyed")
    write(server, "CREATE INDEX by_g ON t (g); INSERT OVERWRITE t VALUES (1, 'a', 7), (1, 'b', 8), (2, 'c', 7)")
    assert sql.values(server, "SELECT k FROM t WHERE g = 7") == [(2,)]
    cli.strom(server, "table", "undo", "t")
    assert sql.values(server, "SELECT count(*) FROM t WHERE g IN (0, 7, 8)") == [(20,)]


@pytest.mark.parametrize("kind", ["log", "keyed"])
def test_an_undo_follows_later_changes_of_the_columns(server, kind):
    create(server, kind)
    old = rows(server)
    write(server, "TRUNCATE t; ALTER TABLE t ADD COLUMN w STRING; INSERT INTO t VALUES (1, 'n', 1, 'w')")
    cli.strom(server, "table", "undo", "t")
    assert sorted(sql.values(server, "SELECT k, p, g, w FROM t")) == [(*row, None) for row in old]


def test_no_undo_returns_a_purged_row(server):
    create(server, "keyed")
    write(server, ALL_BUT_SEVEN)
    expect(notice_of(server, "DELETE FROM t WHERE k = 7 PURGE"), "replacement 1 can no longer be undone")
    expect(cli.failure(server, "table", "undo", "t", "--id", 1), "has no replacement 1")


def test_the_old_rows_of_a_log_outlive_its_ttl_only_until_the_deadline(make_server):
    server = make_server({"log.retention.check-interval": "50ms"}).start()
    create(server, "log", options={"table.log.arrow.compression.type": "none"})
    write(server, "INSERT INTO t VALUES (50, 'truncated-text', 0); TRUNCATE t")

    def is_stored():
        return any(b"truncated-text" in pathlib.Path(path).read_bytes() for path in find(server.directory / "data", "**/*.log"))

    cli.strom(server, "table", "undo", "t")
    assert len(rows(server)) == 21
    cli.strom(server, "table", "purge", "t")
    server.stop()
    server.with_options({"strom.drop.keep-time": "0s"}).start()
    expect(notice_of(server, "TRUNCATE t"), "removed 21 rows; this cannot be undone")
    poll(lambda: not is_stored(), "retention keeps the old rows")


def test_time_travel_reads_the_old_rows_and_refuses_a_mixture(server):
    create(server, "keyed")
    old = rows(server)
    before = datetime.datetime.now(datetime.UTC).isoformat()
    write(server, ALL_BUT_SEVEN)
    assert rows(server, f"t AT (TIMESTAMP => TIMESTAMPTZ '{before}')") == old
    cli.strom(server, "table", "undo", "t")
    ((during,),) = sql.values(server, "SELECT min(__timestamp)::VARCHAR FROM t$changelog WHERE g = 1")
    expect(cli.failure(server, "sql", f"FROM t AT (TIMESTAMP => TIMESTAMPTZ '{during}')"), "were being replaced at that time")


@pytest.mark.parametrize("kind", ["partitioned", "partitioned_keyed"])
@pytest.mark.parametrize("change", ["INSERT OVERWRITE t PARTITION (p = 'a') SELECT k, g FROM t LIMIT 0",
                                    "ALTER TABLE t DROP PARTITION (p = 'a')"], ids=["overwrite", "drop"])
def test_time_travel_refuses_to_leave_out_a_kept_partition(server, kind, change):
    create(server, kind)
    past = f"t AT (TIMESTAMP => TIMESTAMPTZ '{datetime.datetime.now(datetime.UTC).isoformat()}')"
    others = [row for row in rows(server) if row[1] != "a"]
    write(server, change)
    expect(cli.failure(server, "sql", f"SELECT count(*) FROM {past}"), "partition a of fluss.t has been .* since that time")
    assert sorted(sql.values(server, f"SELECT k, p, g FROM {past} WHERE p IN ('b', 'c')")) == others
    assert rows(server, "t AT (TIMESTAMP => now())") == others
    between = f"SELECT count(*) FROM t AT (TIMESTAMP => TIMESTAMPTZ '{datetime.datetime.now(datetime.UTC).isoformat()}')"
    cli.strom(server, "table", "undo", "t")
    expect(notice_of(server, between), "as if they had never been removed")


def test_an_undo_does_without_an_expired_partition_but_not_without_a_dropped_one(server):
    year = datetime.datetime.now(datetime.UTC).year
    automatic = {"table.auto-partition.enabled": "true", "table.auto-partition.time-unit": "YEAR"}
    create(server, "partitioned_keyed", 0, automatic | {"table.auto-partition.num-precreate": 0})
    write(server, f"INSERT INTO t VALUES (1, '{year}', 0), (2, '{year - 3}', 0); INSERT OVERWRITE t SELECT k, p, 1 FROM t")
    write(server, f"ALTER TABLE t DROP PARTITION (p = '{year}')")
    expect(cli.failure(server, "table", "undo", "t", "--id", 1), "has been dropped or overwritten since")
    cli.strom(server, "table", "undo", "t")
    with server.client() as client:  # Fluss's protocol keeps nothing.
        ddl.alter_table(client, "fluss.t", {"table.auto-partition.num-retention": "1"})
    poll(lambda: str(year - 3) not in cli.strom(server, "partition", "list", "t"), "the partition does not expire")
    server.kill()
    cli.strom(server.start(), "table", "undo", "t", "--id", 1)
    assert rows(server) == [(1, str(year), 0)]


@pytest.mark.full
def test_an_undo_exchanges_many_partitions_in_one_commit(server):
    """Their nodes exceed the size at which other commits are split."""
    name = "lpad(range::VARCHAR, 190, '0')"
    create(server, "partitioned", 0, {"bucket.num": 1})
    write(server, f"INSERT INTO t SELECT range, {name}, 0 FROM range(400); INSERT OVERWRITE t SELECT k, p, 1 FROM t")
    client = run_until(server, server.text, "undo done", ("table", "undo", "t"))
    server.kill()
    client.kill()
    client.communicate()
    await_end(server.start())
    assert sql.values(server, "SELECT count(*), max(g) FROM t") == [(400, 0)]


@pytest.mark.parametrize("statement", ["INSERT OVERWRITE t", f"{replacement('log')} AS"], ids=["overwrite", "switch"])
def test_an_undo_keeps_the_later_rows_although_the_keep_time_has_become_zero(server, statement):
    create(server, "log")
    write(server, f"{statement} VALUES (1, 'a', 1); INSERT INTO t VALUES (2, 'a', 2)")
    server.stop()
    server.with_options({"strom.drop.keep-time": "0s"}).start()
    cli.strom(server, "table", "undo", "t")
    assert len(rows(server)) == 20
    cli.strom(server, "table", "undo", "t")
    assert rows(server) == [(1, "a", 1), (2, "a", 2)]


def test_an_overwrite_without_protection_warns_and_leaves_no_file(server, tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    write(server, """CREATE TABLE t (k INT, p INT, n BIGINT, PRIMARY KEY (k, p)) PARTITIONED BY (p)
                     WITH ('auto-increment.fields' = 'n'); INSERT INTO t (k, p) SELECT range, 1 FROM range(3)""")
    notice = notice_of(server, "INSERT OVERWRITE t PARTITION (p = 1) (k) VALUES (5)")
    expect(notice, "not atomic .* auto-increment column; its rows are saved in")
    assert sql.values(server, "SELECT k FROM t") == [(5,)]
    assert not find(tmp_path, "strom-overwrite-*")


class LakeModel:
    """Random statements. After each, a query and another engine's reader must have the model's rows."""

    def __init__(self, server, kind, seed, read_lake):
        self.server, self.kind, self.random, self.read_lake = server, kind, random.Random(seed), read_lake
        self.rows, self.undo, self.generation = rows(server), None, 0
        self.keyed = "KEY" in KINDS[kind][0]

    def new_rows(self, partitions):
        self.generation += 1
        made = [(k, self.random.choice(partitions), self.generation) for k in self.random.sample(range(40), 12)]
        return made, "VALUES " + ", ".join(map(str, made))

    def replace(self, scope, new):
        def covers(row):
            return scope is None or row[1] == scope

        self.undo = scope, [row for row in self.rows if covers(row)]
        self.rows = sorted(new + [row for row in self.rows if not covers(row)])
        assert [row for row in self.read_lake() if covers(row)] == sorted(new)

    def insert(self):
        made, values = self.new_rows("abcd")
        write(self.server, f"INSERT INTO t {values}")
        key = (lambda row: row[:2]) if "partitioned" in self.kind else (lambda row: row[0])
        self.rows = sorted(made + [row for row in self.rows if not self.keyed or key(row) not in map(key, made)])

    def tier(self):
        sync(self.server, "t")
        assert self.read_lake() == self.rows

    def overwrite(self):
        scope = self.random.choice([None, "a"]) if "partitioned" in self.kind else None
        made, values = self.new_rows(scope or "abd")
        assert write(self.server, f"INSERT OVERWRITE t {f'PARTITION (p = {scope!r})' if scope else ''} {values}") == [12]
        self.replace(scope, made)

    def truncate(self):
        assert write(self.server, "TRUNCATE t") == [len(self.rows)]
        self.replace(None, [])

    def replace_table(self):
        made, values = self.new_rows("abd")
        write(self.server, f"{replacement(self.kind, LAKE)} AS {values}")
        self.replace(None, made)

    def rebuild(self):
        done = cli.run(self.server, "table", "rebuild", "t", "--buckets", 3 + self.generation)
        self.generation += 1
        if done.returncode == 0:
            sync(self.server, "t")
            self.replace(None, self.rows)
        else:
            assert self.keyed and "its lake may have rows that its servers lack" in done.stderr, done.stderr

    def take_back(self):
        if self.undo:
            cli.strom(self.server, "table", "undo", "t")
            if replacements(self.server, "t")[0]["kind"] == "replace":
                sync(self.server, "t")
            self.replace(*self.undo)

    def drop_tiered_partition(self):
        """The lake keeps its rows, and the servers no longer have them."""
        if "partitioned" in self.kind and "c" in cli.strom(self.server, "partition", "list", "t"):
            self.tier()
            cli.strom(self.server, "partition", "drop", "t", "p=c")
            self.undo = None

    def run(self, steps):
        for step in [self.tier, self.insert, self.overwrite, self.insert, self.take_back, *self.random.choices(
                [self.insert, self.tier, self.overwrite, self.overwrite, self.truncate, self.take_back, self.take_back,
                 self.drop_tiered_partition, self.replace_table, self.rebuild], k=steps), self.tier]:
            print(step.__name__)
            step()
            assert rows(self.server) == self.rows


QUICK = {("log", "iceberg"), ("keyed", "paimon"), ("partitioned", "paimon"), ("partitioned_keyed", "iceberg")}


@pytest.mark.parametrize(("kind", "lake_format", "steps"), [
    *[(kind, lake_format, 4) for kind, lake_format in sorted(QUICK)],
    *[pytest.param(kind, lake_format, 40, marks=pytest.mark.full) for kind in KINDS for lake_format in FORMATS]])
def test_queries_and_other_engines_follow_a_model_through_replacements_and_undos(make_server, tmp_path, kind, lake_format, steps):
    server = make_server(lake_options(lake_format, tmp_path / "lake")).start()
    create(server, kind, options=LAKE)
    with lake_reader(lake_format, tmp_path / "lake") as read_lake:
        LakeModel(server, kind, steps, read_lake).run(steps)
    plan = json.loads(cli.strom(server, "lake", "repair", "t", "--output", "json"))
    assert not plan["needed"], plan


@pytest.mark.parametrize("hides", ["false", pytest.param("true", marks=pytest.mark.full)])
def test_an_overwrite_keeps_the_expired_rows_that_it_selects_in_the_lake(make_server, tmp_path, hides):
    server = make_server(lake_options("iceberg", tmp_path / "lake")).start()
    write(server, f"""CREATE TABLE t (k INT PRIMARY KEY, seen TIMESTAMPTZ) WITH ('table.datalake.enabled' = true,
                          'table.kv.ttl' = '1d', 'table.kv.ttl.time-column' = 'seen', 'table.kv.ttl.hide-expired' = {hides});
                      INSERT INTO t SELECT range, now() - to_days(2 * range::INT) FROM range(4)""")
    sync(server, "t")
    write(server, "INSERT OVERWRITE t SELECT k, seen FROM t$lake WHERE k <> 2")
    assert sorted(sql.values(server, "SELECT k FROM t$lake")) == [(0,), (1,), (3,)]
    cli.strom(server, "table", "undo", "t")
    assert sql.values(server, "SELECT count(*) FROM t$lake") == [(4,)]


STEPS = ["begin refill done", "decide refill done", "cut refill done", "fill table done"]


@pytest.mark.parametrize("kind", ["log", "keyed", pytest.param("partitioned", marks=pytest.mark.full)])
def test_ctrl_c_and_a_killed_server_leave_all_old_or_all_new_rows(server, kind):
    create(server, kind, count := 100_000)
    generation = 0
    with Watcher(server, count):
        for step in STEPS[:3]:
            client = run_until(server, server.text, step)
            client.send_signal(signal.SIGINT)
            message = client.communicate()[1]
            generation += "has its old rows" not in message and "no rows were written" not in message
            assert generation_of(server, count) == generation, message
        client = run_until(server, server.text, STEPS[2])
        client.kill()
        client.communicate()
        server.kill()
        assert generation_of(server.start(), count) == generation + 1
    cli.strom(server, "table", "undo", "t")
    assert generation_of(server, count) == generation


@pytest.mark.full
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("lake_format", FORMATS)
@pytest.mark.parametrize("kind", KINDS)
def test_kills_of_every_process_in_every_step_leave_one_generation(make_cluster, tmp_path, kind, lake_format):
    cluster = make_cluster(lake_options(lake_format, tmp_path / "lake") | {"strom.lake.tiering": "builtin"})
    create(cluster, kind, count := 20_000, LAKE | {"table.replication.factor": 3})
    sync(cluster, "t")
    generation = 0
    with lake_reader(lake_format, tmp_path / "lake") as read_lake, Watcher(cluster, count, read_lake):
        for step in STEPS:
            for victim in ("client", "coordinator", "tablet-0", "tablet-1"):
                cluster.wait_until_in_sync(120)
                client = run_until(cluster, lambda: cluster.log("coordinator"), step)
                if victim == "client":
                    client.kill()
                else:
                    cluster.kill(victim)
                    cluster.revive(victim)
                message = client.communicate()[1]
                found = generation_of(cluster, count)
                is_decided = client.returncode == 0 or step != STEPS[0]
                assert found in {generation + 1, generation + is_decided}, (step, victim, message)
                generation = found
        cluster.wait_until_in_sync(120)
        for expected in (generation - 1, generation):
            cli.strom(cluster, "table", "undo", "t")
            assert generation_of(cluster, count) == expected
            assert sql.values(cluster, "SELECT min(g), max(g) FROM t$lake") == [(expected, expected)]

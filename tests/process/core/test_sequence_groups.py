"""Sequence groups: several streams fill one row, and a late write replaces nothing."""

import json
import os
import random
import re

import pytest

import cli
import sql

SEED = os.environ.get("STROM_SEED", "1")
COLUMNS = ["id INT", "a STRING", "a_at TIMESTAMP(6)", "b INT", "b_at BIGINT"]
GROUPS = ["--set", "fields.a_at.sequence-group=a", "--set", "fields.b_at.sequence-group=b"]


def create(target, table, *arguments):
    sql.create(target, table, COLUMNS, "--primary-key", "id", *arguments)


def upsert(target, table, rows):
    text = "".join(json.dumps(row) + "\n" for row in rows)
    cli.strom(target, "upsert", table, "--format", "json", "--columns", ",".join(rows[0]), stdin=text)


def groups_of(target, table):
    info = json.loads(cli.strom(target, "table", "info", table, "--output", "json"))
    return info["custom_properties"], info["properties"].get("table.sequence-groups")


def test_shuffled_streams_give_the_newest_values_across_a_crash(server):
    print("seed", SEED)
    chance = random.Random(SEED)
    create(server, "t", "--buckets", "3", *GROUPS)
    first = [{"id": key, "a": f"v{n}", "a_at": f"2030-01-01 00:00:00.00000{n}"} for key in range(20) for n in range(8)]
    second = [{"id": key, "b": None if n == 7 else n, "b_at": n - 4} for key in range(20) for n in range(8)]
    chance.shuffle(first)
    chance.shuffle(second)
    upsert(server, "t", first[:80])
    upsert(server, "t", second[:80])
    server.kill()
    server.start()
    upsert(server, "t", second[80:])
    upsert(server, "t", first[80:])
    assert sql.values(server, "SELECT id, a, b, b_at FROM t ORDER BY id") == [(key, "v7", None, 3) for key in range(20)]
    changes = 'SELECT count(*) FROM "t$changelog"'
    before = sql.values(server, changes)
    upsert(server, "t", first)
    assert sql.values(server, changes) == before
    assert "lacks a_at" in cli.failure(server, "upsert", "t", "--format", "json", "--columns", "id,a", stdin='{"id":1,"a":"x"}')
    refusal = cli.failure(server, "sql", "--write", "INSERT INTO t (id, b) VALUES (1, 1)")
    assert "lacks b_at" in refusal
    assert "no rows were written" in refusal
    assert sql.values(server, "--write", """UPDATE t SET b = 9, b_at = 0 WHERE id = 1; UPDATE t SET a = 'set' WHERE id = 1;
        DELETE FROM t WHERE id = 2; INSERT INTO t (id, b, b_at) VALUES (2, 5, -9);
        SELECT id, a, b, b_at FROM t WHERE id IN (1, 2) ORDER BY id""")[4:] == [(1, "set", 9, 0), (2, None, 5, -9)]


def test_groups_follow_their_columns_and_can_be_added(server):
    create(server, "t", "--set", "fields.b_at.sequence-group=b", "--set", "table.datalake.enabled=true")
    upsert(server, "t", [{"id": 1, "b": 1, "b_at": 5}])
    sql.values(server, "--write", """ALTER TABLE t RENAME b_at TO version; ALTER TABLE t RENAME b TO n;
        ALTER TABLE t ADD c INT; ALTER TABLE t ADD c_at INT; ALTER TABLE t SET ('fields.c_at.sequence-group' = 'c, a')""")
    assert groups_of(server, "t") == ({"fields.version.sequence-group": "n", "fields.c_at.sequence-group": "c, a"}, "4:3;6:5,1")
    cli.strom(server, "table", "alter", "t", "--set", "strom.schema.layout-changes=true", "--drop-column", "a")
    assert groups_of(server, "t")[1] == "4:3;6:5"
    assert "reset that first" in cli.failure(server, "table", "alter", "t", "--drop-column", "version")
    upsert(server, "t", [{"id": 1, "n": 2, "version": 4, "c": 3, "c_at": 2}, {"id": 1, "n": 0, "version": 0, "c": 4, "c_at": 1}])
    cli.strom(server, "lake", "sync", "t")
    assert sql.values(server, 'SELECT n, version, c FROM "t$lake"') == [(1, 5, 3)]
    # The statement of a table with other column IDs has the same groups.
    [(statement,)] = sql.values(server, "SHOW CREATE TABLE t")
    cli.strom(server, "sql", "--write", f"DROP TABLE t PURGE; {statement}")
    assert groups_of(server, "t")[1] == "3:2;5:4"
    cli.strom(server, "table", "alter", "t", "--unset", "fields.version.sequence-group")
    upsert(server, "t", [{"id": 1, "n": 1, "version": 9}, {"id": 1, "n": 2, "version": 1}])
    assert sql.values(server, "SELECT n FROM t") == [(2,)]


def test_sql_warns_of_values_without_a_sequence_and_an_update_undoes_a_newer_write(server):
    create(server, "t")
    upsert(server, "t", [{"id": 1, "b": 1, "b_at": None}, {"id": 2, "b": 2, "b_at": 5}])
    done = cli.run(server, "sql", "--write", """CREATE OR REPLACE TABLE t (PRIMARY KEY (id))
                                                WITH ('fields.b_at.sequence-group' = 'b') AS FROM t""")
    assert "some values of column b are not stored" in done.stderr
    assert sql.values(server, "--write", """CREATE TEMP TABLE old AS FROM t; UPDATE t SET b = 0, b_at = 99;
        UPDATE t SET b = old.b, b_at = old.b_at FROM old WHERE t.id = old.id;
        SELECT b, b_at FROM t ORDER BY id""")[-2:] == [(None, None), (2, 5)]
    cli.strom(server, *re.search("`strom (table undo [^`]*)`", done.stderr)[1].split())
    assert sql.values(server, "SELECT b FROM t ORDER BY id") == [(1,), (2,)]
    taken = cli.failure(server, "table", "undrop", "t")
    cli.strom(server, "table", "drop", "t")
    cli.strom(server, *re.search("`strom (.*)`", taken)[1].split())
    assert sql.values(server, "SELECT b FROM t ORDER BY id") == [(None,), (2,)]


def test_an_invalid_group_creates_no_table(server):
    for arguments, reason in [
        (["--set", "fields.nope.sequence-group=a"], "unknown column 'nope'"),
        (["--set", "fields.b_at.sequence-group=a,id"], "part of the primary key"),
        ([*GROUPS, "--set", "fields.flag.sequence-group=n"], "a sequence must be"),
        ([*GROUPS, "--set", "fields.n.sequence-group=a"], "already in a sequence group"),
        (["--set", "fields.b_at.sequence-group=n"], "is NOT NULL"),
        ([*GROUPS, "--set", "table.merge-engine=first_row"], "without 'table.merge-engine'"),
        (["--set", "table.sequence-groups=4:3"], "is set by the server"),
    ]:
        columns = ",".join([*COLUMNS, "flag BOOLEAN", "n INT NOT NULL"])
        assert reason in cli.failure(server, "table", "create", "t", "--column", columns, "--primary-key", "id", *arguments)
    assert "needs a primary-key table" in cli.failure(server, "table", "create", "t", "--column", ",".join(COLUMNS), *GROUPS)
    assert json.loads(cli.strom(server, "table", "list", "--output", "json")) == []


@pytest.mark.parametrize(("settings", "warning"), [
    (["fields.b.agg=sum"], "use --aggregate"),
    (["fields.b_at.sequence_group=b"], "did you mean fields.SEQUENCE.sequence-group?"),
    (["sequence.field=b_at"], "sequence.field is a custom property and has no effect"),
    (["bucket.num=4"], "use --buckets"),
    (["paimon.file.format=orc", "table.datalake.format=iceberg", "table.datalake.enabled=true"], "lake format is iceberg"),
    (["table.datalake.freshness=1s"], "it needs table.datalake.enabled=true"),
    (["table.merge-engine.versioned.ver-column=b"], "it needs table.merge-engine=versioned"),
])
def test_a_property_without_an_effect_gets_a_warning(server, settings, warning):
    words = [word for setting in settings for word in ("--set", setting)]
    done = cli.run(server, "table", "create", "t", "--column", ",".join(COLUMNS), "--primary-key", "id", *words)
    assert (done.returncode, done.stdout) == (0, "")
    assert warning in done.stderr
    assert f"table properties have no effect table=fluss.t properties={settings[0].split('=')[0]}" in server.text()


def test_labels_and_options_with_an_effect_get_no_warning(server):
    words = ["--set", "team=blue", "--set", "scan.startup.mode=latest", "--set", "table.log.ttl=1d", *GROUPS]
    done = cli.run(server, "table", "create", "t", "--column", ",".join(COLUMNS), "--primary-key", "id", *words)
    assert (done.returncode, done.stderr) == (0, "")
    assert cli.run(server, "table", "info", "t").stderr == ""

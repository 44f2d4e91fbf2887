"""`strom table rebuild` keeps a table's name and every row, while it is written and whatever is killed."""

import contextlib
import json
import os
import random
import signal
import subprocess

import pytest

import cli
import sql
from dropping import table_id
from harness import expect, find, poll
from ingest_fixtures import INGEST_OPTIONS, repeating, worker_pids
from lake import FAST_RETENTION, FORMATS, lake_options, sync
from replacing import LAKE, create, lake_reader, notice_of, remedy, rows, run_until, write
from server import BINARY
from status_api import issues
from table_mirrors import STROM_KINDS, Workload, describe

FULL = pytest.mark.full


def rebuild(server, *arguments, table="t"):
    done = cli.run(server, "table", "rebuild", table, *arguments)
    assert done.returncode == 0 and not done.stdout, done.stderr
    return done.stderr


def pipelines(server):
    return json.loads(cli.strom(server, "ingest", "list", "--output", "json"))["pipelines"]


def begin_and_kill_client(server, *arguments):
    """Returns once the successor exists. The server dies too, or the client's last request could end the rebuild."""
    client = run_until(server, server.text, "created a pipeline", ("table", "rebuild", "t", *arguments))
    client.kill()
    server.kill()
    client.communicate()
    server.start()
    poll(lambda: "table=fluss.__next_" in server.text(), "there is no successor")


@contextlib.contextmanager
def long_writer(server, command):
    """Yields a function that feeds one process, which must have written every row in the end."""
    with subprocess.Popen([BINARY, command, "t", "--format", "json", "--server", f"localhost:{server.port}"],
                          stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as writer:
        with contextlib.suppress(BrokenPipeError):
            yield lambda row: print(json.dumps(row), file=writer.stdin, flush=True)
        message = writer.communicate()[1]
        assert writer.returncode == 0, message


@pytest.mark.parametrize("kind", ["log", "partitioned_keyed", pytest.param("keyed", marks=FULL),
                                  pytest.param("partitioned", marks=FULL)])
def test_a_running_writer_continues_and_an_undo_returns_the_old_table(server, kind):
    create(server, kind, 5000)
    expected, old_id = rows(server), table_id(server, "t")
    keys = iter(random.Random(1).sample(range(5000, 10**9), 100_000))
    with long_writer(server, "upsert" if "keyed" in kind else "append") as send:
        def send_one():
            key = next(keys)
            expected.append((key, "abcd"[key % 4], 1))
            send(dict(zip("kpg", expected[-1], strict=True)))

        with repeating(send_one, 0.002):
            notice = rebuild(server, "--buckets", 5)
            rebuild(server, "--buckets", 3, "--set", "table.datalake.format=paimon")
    expect(notice, r"other writers and all subscribers must then restart(.|\n)*rebuilt table fluss.t")
    assert rows(server) == sorted(expected)
    assert describe(server, "t")["bucket_count"] == 3 and pipelines(server) == []
    expect(rebuild(server, "--buckets", 3), "already has these settings")
    if "keyed" in kind:
        assert all(sql.values(server, f"SELECT g FROM t WHERE k = {k} AND p = '{p}'") == [(g,)] for k, p, g in expected[-3:])
    cli.strom(server, *remedy(notice))
    assert table_id(server, "t") == old_id and set(expected[:5000]) <= set(rows(server)) <= set(expected)
    write(server, "INSERT INTO t VALUES (-1, 'a', 0)")


def test_an_idle_writer_continues_after_a_column_was_dropped(server):
    create(server, "partitioned_keyed", options={"strom.schema.layout-changes": "true"})
    write(server, "ALTER TABLE t ADD COLUMN x INT; ALTER TABLE t ADD COLUMN y INT; ALTER TABLE t DROP COLUMN x")
    with long_writer(server, "upsert") as send:
        send({"k": 100, "p": "a", "g": 1, "y": 1})
        poll(lambda: len(rows(server)) == 21, "the first row does not arrive")
        rebuild(server, "--buckets", 3)
        send({"k": 101, "p": "a", "g": 1, "y": 2})
    assert sql.values(server, "SELECT k, y FROM t WHERE g = 1 ORDER BY k") == [(100, 1), (101, 2)]


def test_an_earlier_truncation_counts_no_rows_and_can_be_undone_after_the_rebuild(server):
    create(server, "log")
    truncation = remedy(notice_of(server, "TRUNCATE t; INSERT INTO t VALUES (7, 'a', 1)"))
    notice = rebuild(server, "--buckets", 3)
    expect(notice, "replaced the table and its 1 row;")
    expect(cli.failure(server, *truncation), "rebuild, which must be undone first")
    cli.strom(server, *remedy(notice))
    cli.strom(server, *truncation)
    assert len(rows(server)) == 20


def test_every_kind_of_table_keeps_its_rows_and_options(server):
    load = Workload(server, "shop")
    load.change_all()
    for name in STROM_KINDS:
        table = f"shop.{name}"
        before, found = describe(server, table), sql.values(server, f"FROM {table} ORDER BY ALL")
        rebuild(server, "--buckets", 7, table=table)
        after = describe(server, table)
        assert sql.values(server, f"FROM {table} ORDER BY ALL") == found, name
        assert (after["bucket_count"], after["columns"], after["properties"]) == (7, before["columns"], before["properties"])


@pytest.mark.parametrize(("old", "new", "kind"), [
    ("paimon", "iceberg", "log"), ("iceberg", "iceberg", "partitioned"),
    pytest.param("paimon", "paimon", "partitioned", marks=FULL), pytest.param("iceberg", "paimon", "log", marks=FULL)])
def test_a_log_gets_the_rows_that_only_its_lake_has_but_no_deleted_one(make_server, tmp_path, old, new, kind):
    options = lake_options(new, tmp_path / "lake") | lake_options(old, tmp_path / "lake") | FAST_RETENTION
    server = make_server(options if old == new else {key: options[key] for key in options if key != "datalake.format"}).start()
    create(server, kind, 100, LAKE | {"table.datalake.format": old, "bucket.key": "k"})
    sync(server, "t")
    if kind == "log":
        cli.strom(server, "table", "alter", "t", "--set", "table.log.ttl=1ms")
        poll(lambda: cli.scan(server, "t", "--no-lake") == [], "retention keeps the log", 60)
        cli.strom(server, "table", "alter", "t", "--set", "table.log.ttl=7d")
    else:
        cli.strom(server, "partition", "drop", "t", "p=b")
    notice_of(server, """INSERT INTO t SELECT range, 'a', 1 FROM range(100); DELETE FROM t WHERE k = 7 PURGE;
                         INSERT INTO t SELECT range, 'a', 2 FROM range(8, 100)""")
    expected = rows(server)
    assert len(expected) == 290
    rebuild(server, "--buckets", 4, "--set", f"table.datalake.format={new}")
    assert rows(server) == expected
    in_order = [row["g"] for row in cli.scan(server, "t", "--no-lake", "--where", "k = 9")]
    assert in_order == [0, 1, 2]
    sync(server, "t")
    with lake_reader(new, tmp_path / "lake") as read_lake:
        assert read_lake() == expected
    cli.strom(server, "table", "undo", "t")
    sync(server, "t")
    assert rows(server) == expected and not issues(server)
    for buckets in (5, 6):  # The second waits for the lake table of the first.
        rebuild(server, "--buckets", buckets)
    assert rows(server) == expected


def test_it_resumes_after_kills_of_the_client_the_worker_and_the_server(make_server, tmp_path):
    server = make_server(lake_options("paimon", tmp_path / "lake") | INGEST_OPTIONS).start()
    create(server, "partitioned", count := 300_000, LAKE)
    sync(server, "t")
    begin_and_kill_client(server, "--buckets", 3)
    expect(cli.failure(server, "table", "rebuild", "t", "--buckets", 4), "being rebuilt with other settings")
    expect(cli.failure(server, "ingest", "promote", pipelines(server)[0]["name"], "--all"), "`strom table rebuild fluss.t`")
    for pid in worker_pids(server.process.pid):
        os.kill(pid, signal.SIGKILL)
    write(server, "INSERT INTO t VALUES (-1, 'z', 0)")
    server.kill()
    client = run_until(server.start(), server.text, "hold writes done", ("table", "rebuild", "t"))
    client.kill()
    client.communicate()
    server.kill()
    write(server.start(), "INSERT INTO t VALUES (-2, 'z', 0)")
    rebuild(server, "--buckets", 3)
    assert sql.values(server, "SELECT count(*), count(DISTINCT k) FROM t") == [(count + 2, count + 2)]
    assert describe(server, "t")["bucket_count"] == 3


@pytest.mark.parametrize(("kind", "change"), [
    ("keyed", "DELETE FROM t WHERE k = 7 PURGE"), ("partitioned", "ALTER TABLE t DROP PARTITION (p = 'a')"),
    ("log", "INSERT OVERWRITE t FROM t WHERE k < 5"),
    ("log", "ALTER TABLE t ADD COLUMN w INT; INSERT INTO t VALUES (50, 'a', 0, 1)")])
def test_a_change_that_is_in_no_log_starts_the_copy_again(server, kind, change):
    create(server, kind)
    begin_and_kill_client(server, "--buckets", 3)
    cli.strom(server, "ingest", "sync", pipelines(server)[0]["name"])
    notice_of(server, change)
    expected = sql.values(server, "FROM t ORDER BY ALL")
    expect(rebuild(server), "resuming the rebuild")
    assert sql.values(server, "FROM t ORDER BY ALL") == expected
    assert "PURGE" not in change or all(row["k"] != 7 for row in cli.scan(server, "t", "--changelog"))


@pytest.mark.parametrize("ending", [
    ("table", "rebuild", "t", "--cancel"), ("sql", "--write", "CREATE OR REPLACE TABLE t (k INT)")])
def test_a_rebuild_that_ends_early_leaves_nothing(server, ending):
    create(server, "log")
    begin_and_kill_client(server, "--buckets", 3)
    cli.strom(server, *ending)
    cli.run(server, "table", "purge", "t")
    poll(lambda: not pipelines(server) and len(find(server.directory / "data", "fluss/*")) == 1, "the successor stays")
    expect(cli.failure(server, "table", "rebuild", "t"), "is not being rebuilt")
    assert describe(server, "t")["bucket_count"] != 3


def test_a_refusal_names_its_cause_and_changes_nothing(make_server, tmp_path):
    server = make_server(lake_options(FORMATS[0], tmp_path / "lake")).start()
    create(server, "partitioned_keyed", options=LAKE)
    sync(server, "t")
    write(server, "CREATE TABLE numbered (k INT PRIMARY KEY, n BIGINT) WITH ('auto-increment.fields' = 'n')")
    expect(cli.failure(server, "table", "rebuild", "numbered", "--buckets", 2), "auto-increment column")
    expect(cli.failure(server, "table", "rebuild", "t", "--set", "table.log.ttl=soon"), "table.log.ttl")
    cli.strom(server, "partition", "drop", "t", "p=a")
    expect(cli.failure(server, "table", "rebuild", "t", "--buckets", 3), "its lake may have rows that its servers lack")
    cli.strom(server, "table", "alter", "t", "--set", "table.datalake.enabled=false")
    expect(cli.failure(server, "table", "rebuild", "t", "--buckets", 3), "its lake is disabled")
    assert pipelines(server) == []

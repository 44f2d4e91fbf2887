"""After DELETE with PURGE, every copy of a key and its value leaves the decoded files without further action."""

import contextlib
import random
import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import cli
import secured
import sql
from harness import poll
from http_api import ANY_PORT, Api
from indexed import await_complete
from json_tool import tool_output
from lake import lake_options
from restoring import storage
from server import ROOT

SECRET = "Zq7xW" * 8  # It repeats itself, so a compressed file does not have it literally.
TOOLS = ROOT / "tests/support/lake/paimon_tools"
QUICK = {"log.retention.check-interval": "200ms", "remote.log.task-interval-duration": "200ms", "kv.snapshot.interval": "300ms",
         "strom.log.sync-before-ack": "true", "strom.backup.interval": "500ms", "strom.wal.consolidation-interval": "500ms"}
ERASE = f"DELETE FROM t WHERE k = '~{SECRET}' PURGE"


def holders(directory):
    python = f"{tool_output(ROOT / 'tools/python_env', TOOLS / 'requirements.txt')}/bin/python"
    return tool_output(python, TOOLS / "find_text.py", directory, SECRET).replace(f"{directory}/", "").splitlines()


def await_erasure(directory, allowed="^$"):
    def is_done():
        print(left := [path for path in holders(directory) if not re.search(allowed, path)])
        return not left

    poll(is_done, "files keep the erased row", 90, 1)


def await_copies(directory, *patterns):
    def has_all():
        print(found := "\n".join(holders(directory)))
        return all(re.search(pattern, found) for pattern in patterns)

    poll(has_all, "the search misses a copy", 90, 0.5)


def fill(target, *options):
    """Returns the rows that stay. The erased key is the last one, so the MANIFEST has it too."""
    rng = random.Random(26)
    rows = {f"{rng.getrandbits(48):x}": f"value {n % 7}" for n in range(100)}
    settings = [word for option in options for word in ("--set", option)]
    sql.create(target, "t", ["k STRING", "v STRING"], "--primary-key", "k", "--buckets", 1, *settings)
    sql.rows(target, "--write", "CREATE INDEX by_v ON t (v)")
    cli.write(target, "upsert", "t", [{"k": k, "v": v} for k, v in [*rows.items(), (f"~{SECRET}", SECRET)]])
    return rows


def assert_rows(target, rows):
    assert {row["k"]: row["v"] for row in cli.scan(target, "t")} == rows
    await_complete(target, "t")
    found = sql.values(target, "SELECT k FROM t WHERE v = 'value 3' ORDER BY k")
    assert found == sorted((k,) for k, v in rows.items() if v == "value 3")


@contextlib.contextmanager
def trickling(target, rows):
    stop = threading.Event()

    def write():
        while not stop.wait(0.2):
            rows[key := f"new {len(rows)}"] = "value 3"
            cli.write(target, "upsert", "t", [{"k": key, "v": rows[key]}])

    with ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            yield
        finally:
            stop.set()
        writer.result()


@pytest.mark.parametrize("kind", ["idle", "written", "killed"])
def test_a_purged_row_leaves_every_file(make_server, kind):
    server = make_server(QUICK)
    server.with_options(storage(server.directory, backup=kind == "killed")).start()
    rows = fill(server, *["table.kv.ttl=1d"] * (kind == "written"))
    await_copies(server.directory, r"kv-0/db/\d+\.sst", "kv-0/db/MANIFEST", "/index/", r"log-0/\d+\.log", "remote/kv/")
    if kind == "killed":
        server.stop()
        server.with_options({"log.retention.check-interval": "1h"}).start()
        cli.write(server, "delete", "t", [{"k": f"~{SECRET}"}])
    with trickling(server, rows) if kind == "written" else contextlib.nullcontext():
        sql.rows(server, "--write", ERASE)
        if kind == "killed":
            server.kill()
            server.with_options(QUICK).start()
        await_erasure(server.directory, r"\.log$")
        cli.strom(server, "table", "alter", "t", "--set", "table.log.ttl=4s")
        await_erasure(server.directory)
    assert sql.rows(server, f"""FROM "t$changelog" WHERE v = '{SECRET}'""") == []
    assert server.text().count("purged KV store") == 1
    assert_rows(server, rows)
    server.kill()
    assert_rows(server.start(), rows)
    assert "discarding" not in server.text()


def test_a_purged_row_leaves_standbys_and_former_leaders(make_cluster):
    cluster = make_cluster(QUICK | {"default.replication.factor": 3, "strom.etcd.session-timeout": "20s"})
    rows = fill(cluster)
    for leader in (1, 2, 0, 1):  # A leader flushes its store when it steps down.
        cluster.wait_until_in_sync()
        cli.strom(cluster, "cluster", "elect", "t", 0, "--leader", leader)
        assert_rows(cluster, rows | {f"~{SECRET}": SECRET})
    await_copies(cluster.home, *(f"tablet-{number}/.*kv-0/db/" for number in range(3)))
    cluster.end("tablet-0")
    sql.rows(cluster, "--write", f"{ERASE}; ALTER TABLE t SET ('table.log.ttl' = '4s')")
    await_erasure(cluster.home, "^tablet-0/")
    cluster.revive("tablet-0")
    await_erasure(cluster.home)
    for leader in range(2):
        cluster.wait_until_in_sync()
        cli.strom(cluster, "cluster", "elect", "t", 0, "--leader", leader)
        assert_rows(cluster, rows)
    assert holders(cluster.home) == []


def test_a_purged_row_leaves_the_write_ahead_log(make_server):
    server = make_server(QUICK)
    server.with_options(storage(server.directory)).start()
    rows = fill(server, "table.storage=object")
    await_copies(server.directory, "remote/kv/")
    sql.rows(server, "--write", f"{ERASE}; ALTER TABLE t SET ('table.log.ttl' = '2s')")
    await_erasure(server.directory)
    assert_rows(server, rows)


def test_a_log_without_a_deadline_is_reported(server):
    fill(server, "table.log.ttl=0ms")
    warning = cli.run(server, "sql", "--write", ERASE).stderr
    cli.strom(server, *re.search("without a deadline.*`strom (.*)`", warning)[1].split())
    assert sql.values(server, "--write", ERASE) == [(0,)]


@pytest.mark.parametrize("keyed", [False, True], ids=["log", "keyed"])
def test_the_console_hides_records_from_before_an_erasure(make_server, keyed):
    server = make_server(ANY_PORT)
    server.with_options(lake_options("iceberg", server.directory / "lake")).start()
    sql.create(server, "t", ["k STRING"], *(["--primary-key", "k"] if keyed else ["--set", "table.datalake.enabled=true"]))

    def page(**query):
        found = Api(server).get("tables/fluss/t/rows", **query)
        return {row["values"][0] for row in found["rows"]}, found.get("hides_records")

    sql.rows(server, "--write", f"INSERT INTO t VALUES ('~{SECRET}')")
    assert page(removed="hide") == ({f"~{SECRET}"}, False)
    cli.strom(server, "sql", "--write", ERASE)
    sql.rows(server, "--write", "INSERT INTO t VALUES ('later')")
    for start in ({}, {"from": "oldest"}, {"from_offset": 0}):
        assert page(removed="hide", **start) == ({"later"}, True)
    assert page() == ({f"~{SECRET}", "later"}, False)


def test_removing_history_needs_drop_with_the_new_defaults(make_server):
    server = make_server(secured.SECURED | {"strom.defaults": "0.5"})
    secured.start(server.with_options(lake_options("iceberg", server.directory / "lake")))
    admin, alice = secured.User(server, "admin"), secured.User(server, "alice")
    rows = [{"k": k, "v": v} for k, v in enumerate("abcd")]
    lake = ["--set", "table.datalake.enabled=true"]
    for table, options in {"tiered": lake, "plain": [], "keyed": [*lake, "--primary-key", "k,v"]}.items():
        admin.fill(table, rows, "--partition-by", "v", *options)
        admin.grant("alice", "read,write", "--table", f"fluss.{table}")
        statements = [f"ALTER TABLE {table} DROP PARTITION (v = 'a'){purge}" for purge in ("", " PURGE")]
        statements.append(f"INSERT OVERWRITE {table} PARTITION (v = 'a') VALUES (9)")
        for statement in statements + ["DELETE FROM tiered WHERE k >= 0"] * (table == "tiered"):
            assert re.search("not authorized.*DROP|DROP.*not authorized", alice.failure("sql", "--write", statement))
        assert "not authorized" in alice.failure("partition", "drop", table, "v=a", "--purge")
        assert admin.rows("sql", f"FROM {table} ORDER BY k") == rows
    assert alice.rows("sql", "--write", "DELETE FROM keyed WHERE k = 0 PURGE") == [{"Count": 1}]
    admin.grant("alice", "drop", "--table", "fluss.tiered")
    assert alice.rows("sql", "--write", "DELETE FROM tiered WHERE k = 0") == [{"Count": 1}]
    admin.strom("cluster", "config", "--set", "strom.security.removal-needs-drop=false")
    alice.strom("partition", "drop", "plain", "v=a")
    assert admin.rows("sql", "FROM plain ORDER BY k") == rows[1:]

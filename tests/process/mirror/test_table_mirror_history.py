"""A table whose source is replaced, or loses rows, stops with the cause and keeps its rows until a resync."""

import shutil

import pytest

import cli
import lost_logs
import table_mirrors as tables
from harness import poll
from ingest_fixtures import LIMIT_S
from json_tool import tool_output
from mirror_fixtures import MIRROR_OPTIONS, Mirror
from server import ROOT
from table_mirrors import create, rows


def numbered(first, end, text="old"):
    return [{"id": i, "v": text} for i in range(first, end)]


def test_a_recreated_or_truncated_table_stops_alone(old_site, new_site):
    old, new = old_site.server, new_site.server
    for name in ("recreated", "truncated", "other"):
        create(old, f"lost.{name}")
        cli.write(old, "append", f"lost.{name}", numbered(0, 3))
    with Mirror(new, "lost").of_tables(old, "lost.*") as mirror:
        mirror.sync()
        cli.strom(old, "table", "drop", "lost.recreated")
        create(old, "lost.recreated")
        cli.strom(old, "sql", "--write", "TRUNCATE lost.truncated")
        # The log goes on after a TRUNCATE, so its new rows arrive until the mirror has read the table's options again.
        poll(lambda: mirror.tables()["lost.truncated"]["state"] == "stopped", "the truncated table does not stop", LIMIT_S, 0.05)
        for name in ("recreated", "truncated", "other"):
            cli.write(old, "append", f"lost.{name}", numbered(3, 8, "new"))
        errors = tables.stopped(mirror)
        assert errors.keys() == {"lost.recreated", "lost.truncated"}
        assert rows(new, "lost.other") == rows(old, "lost.other")
        for table, error in errors.items():
            assert f"and {table[5:]}" in error or f"was {table[5:]}" in error
            assert rows(new, table) == numbered(0, 3)
            tables.run_remedy(new, error, "ingest resync")
        mirror.sync()
        for table in errors:
            assert rows(new, table) == numbered(3, 8, "new")
            assert table in cli.strom(new, "table", "list", "--dropped")


@pytest.mark.parametrize("rewritten", [9, pytest.param(1, marks=pytest.mark.full)])
def test_a_source_that_was_rolled_back_is_noticed_even_if_it_has_grown_again(make_server, new_site, tmp_path, rewritten):
    old, new, table = make_server().start(), new_site.server, f"back{rewritten}.t"
    create(old, table)
    cli.write(old, "append", table, numbered(0, 3))
    old.stop()
    shutil.copytree(lost_logs.data_of(old), tmp_path / "image")
    old.start()
    cli.write(old, "append", table, numbered(3, 6))
    with Mirror(new, "back").of_tables(old, table) as mirror:
        mirror.sync()
        mirror.pause()
        old.stop()
        lost_logs.replace(lost_logs.data_of(old), tmp_path / "image")
        old.start()
        for i in range(3, 3 + rewritten, 3):
            cli.write(old, "append", table, numbered(i, i + min(rewritten, 3), "new"))
        mirror.run("resume")
        error = tables.stopped(mirror)[table]
        assert "log was truncated" in error and rows(new, table) == numbered(0, 6)
        tables.run_remedy(new, error, "ingest resync")
        mirror.sync()
        assert rows(new, table) == rows(old, table)


@pytest.mark.full
def test_an_accepted_loss_stops_the_table(make_server, new_site):
    old, new = make_server().start(), new_site.server
    lost_logs.create(old, "t")
    lost_logs.fill(old, "t", 0, 5)
    with Mirror(new, "loss").of_tables(old, "fluss.t") as mirror:
        mirror.sync()
        old.stop()
        shutil.rmtree(lost_logs.log_of(lost_logs.data_of(old)))
        old.start()
        cli.strom(old, "cluster", "elect", "t", 0, "--accept-loss")
        lost_logs.fill(old, "t", 10, 20)
        assert "possible loss of rows" in tables.stopped(mirror)["fluss.t"]
        assert lost_logs.keys(new, "t") == list(range(5))


@pytest.mark.full
def test_offsets_that_expire_while_the_mirror_is_paused_stop_the_table(make_server):
    old = make_server(
        {"log.segment.file-size": "1kb", "log.retention.check-interval": "50ms", "remote.log.task-interval-duration": "50ms"}
    ).start()
    new = make_server(MIRROR_OPTIONS).start()
    create(old, "short.t")
    cli.write(old, "append", "short.t", numbered(0, 3))
    mirror = Mirror(new, "short").of_tables(old, "short.*", "--set", "table.log.ttl=0ms")
    mirror.sync()
    mirror.pause()
    for first in range(100, 2000, 500):
        cli.write(old, "append", "short.t", numbered(first, first + 500))
    cli.strom(old, "table", "alter", "short.t", "--set", "table.log.ttl=1ms")

    def has_expired():
        done = cli.run(old, "scan", "short.t", "--where", "id = 100", "--output", "json")
        return done.returncode == 0 and not done.stdout

    poll(has_expired, "the source keeps its rows", LIMIT_S)
    mirror.run("resume")
    error = tables.stopped(mirror)["short.t"]
    assert "expired in the source" in error
    tables.run_remedy(new, error, "ingest promote")
    cli.write(new, "append", "short.t", numbered(3, 4))
    assert rows(new, "short.t") == numbered(0, 4)


@pytest.mark.full
def test_a_key_in_the_wrong_bucket_stops_the_table_until_the_source_is_repaired(make_server):
    old, new = make_server().start(), make_server(MIRROR_OPTIONS).start()
    keys = [f"{number}ü" for number in range(10, 30)]

    def misroute(action):
        """The Python client 1.0.0 hashes some of these keys differently."""
        python = tool_output(ROOT / "tests/compat/python/interpreter")
        tool_output(python, ROOT / "tests/process/core/pyfluss_put.py", f"localhost:{old.port}", "t", action, *keys)

    create(old, "fluss.t", "--primary-key", "k", "--buckets", 4, "--set", "table.kv.format-version=2",
           columns="k STRING, v STRING")
    mirror = Mirror(new, "astray").of_tables(old, "fluss.t", "--buckets", 1)
    mirror.sync()
    misroute("upsert")
    error = tables.stopped(mirror)["fluss.t"]
    assert "misrouted" in error
    misroute("delete")
    cli.write(old, "upsert", "t", [{"k": key, "v": "right"} for key in keys])
    tables.run_remedy(new, error, "ingest resync")
    mirror.sync()
    assert rows(new, "t") == [{"k": key, "v": "right"} for key in keys]

"""Drops that can be undone on a standalone server: what an undrop returns, and when the data goes."""

import shlex
import shutil
import subprocess

import confluent_kafka as ck
import pytest

import ddl
import wire
from cli import failure, run, scan, strom, write
from dropping import KINDS, check_and_continue, create_filled, dropped, records, table_id
from harness import expect, find, poll
from kafka_clients import delete_records, result
from lake import create_lake_table, sync
from lost_logs import data_of, log_of
from ports import free_port
from restoring import COLUMNS, by_key, rows
from server import BINARY
from short_writers import DAY_MS, set_clock
from status_api import await_green, metric

PURGE_TABLE = 20142


def files_of(server, table):
    return find(data_of(server), f"fluss/{table}-*") + find(data_of(server), f"remote.data/*/fluss/{table}-*")


def await_deletion(server, table):
    poll(lambda: not files_of(server, table), f"the files of {table} stay", 60)


def drop_protected(client, table, protect_ms):
    options = wire.blob(1001, wire.number(2, protect_ms))
    client.call(wire.DROP_TABLE, wire.blob(1, wire.path(table)) + wire.number(2, False) + options)


def kill_during(server, lines, *arguments):
    """Kills the server once it has logged more than that many lines, or the command has ended."""
    goal = server.text().count("\n") + lines
    with subprocess.Popen([BINARY, *arguments, "--server", f"localhost:{server.port}"], stderr=subprocess.DEVNULL) as process:
        poll(lambda: server.text().count("\n") > goal or process.poll() is not None, "the command does not end", 60, 0)
        server.kill()
        process.kill()


def test_each_kind_returns_after_another_table_had_its_name_and_after_restarts(server):
    expected, ids = {}, {}
    for kind in KINDS:
        create_filled(server, kind)
        strom(server, "table", "alter", kind, "--add-column", "w INT")
        expected[kind], ids[kind] = records(server, kind), table_id(server, kind)
        expect(run(server, "table", "drop", kind).stderr, "can undo this for 1 ?d")
        strom(server, "table", "create", kind, "--column", "other STRING")
        write(server, "append", kind, [{"other": "row"}])
    assert all(entry["local_bytes"] > 0 and entry["deadline"] for entry in dropped(server))
    server.kill()
    await_green(server.start())
    server.stop()
    assert "unclean shutdown" not in server.text()
    server.start()
    for kind in KINDS:
        expect(failure(server, "table", "undrop", kind), "already exists")
        strom(server, "table", "drop", kind)
        strom(server, "table", "undrop", kind, "--id", ids[kind])
        assert table_id(server, kind) == ids[kind]
        check_and_continue(server, kind, expected[kind])
    assert not find(data_of(server), "orphaned.logs/*")
    strom(server, "table", "drop", "log", "--purge")
    strom(server, "table", "undrop", "log")
    assert scan(server, "log") == [{"other": "row"}]
    await_green(server)


def test_auto_increment_values_are_not_issued_again(server):
    columns = ["--column", "k INT", "--column", "n BIGINT", "--primary-key", "k", "--auto-increment", "n"]
    strom(server, "table", "create", "t", *columns, "--buckets", 1, "--set", "table.auto-increment.cache-size=2")
    for first in (0, 5):
        write(server, "upsert", "t", [{"k": k} for k in range(first, first + 5)])
        strom(server, "table", "drop", "t")
        strom(server, "table", "undrop", "t")
    assert len({row["n"] for row in scan(server, "t")}) == 10


def test_a_topic_keeps_its_offsets_and_those_of_its_groups(listener):
    server = listener.server
    listener.create("events")
    listener.produce("events", [b"a", b"b", b"c"])
    result(delete_records(listener, "events", 1))
    with listener.consumer("readers") as consumer:
        consumer.commit(offsets=[ck.TopicPartition("events", 0, 2)], asynchronous=False)
    strom(server, "table", "drop", "kafka.events")
    strom(server, "table", "undrop", "kafka.events")
    listener.await_partitions("events", 1)
    assert listener.produce("events", [b"d"]) == [3]
    assert listener.values("events") == [b"b", b"c", b"d"]
    with listener.consumer("readers") as consumer:
        assert consumer.committed([ck.TopicPartition("events", 0)], 60)[0].offset == 2


def test_a_lake_table_returns_with_its_untiered_rows(server):
    create_lake_table(server, "t", ["k INT", "v STRING"], "--primary-key", "k")
    write(server, "upsert", "t", rows(0, 5))
    sync(server, "t")
    write(server, "upsert", "t", rows(5, 6))
    strom(server, "table", "drop", "t")
    server.kill()
    assert [entry["lake"] for entry in dropped(server.start())] == [True]
    strom(server, "table", "undrop", "t")
    assert by_key(scan(server, "t")) == rows(0, 6)
    sync(server, "t")
    assert by_key(scan(server, "t", "--lake-only")) == rows(0, 6)


@pytest.mark.parametrize("keeps_all", [False, True])
def test_drops_of_fluss_and_kafka_clients_are_kept_only_on_request(make_listener, keeps_all):
    listener = make_listener({"strom.drop.keep-all": str(keeps_all).lower()})
    server = listener.server
    create_filled(server, "log")
    listener.create("events")
    with server.client() as client:
        ddl.create_database(client, "db")
        ddl.create_table(client, "db.t")
        ddl.drop_database(client, "db")
        client.drop_table("fluss.log")
    result(listener.admin.delete_topics(["events"]))
    assert [entry["table"] for entry in dropped(server)] == (["t", "log", "events"] if keeps_all else [])
    if keeps_all:
        strom(server, "table", "undrop", "log")
        assert by_key(scan(server, "log")) == rows(0, 20)
    else:
        await_deletion(server, "log")


def test_a_table_brings_its_dropped_database_back(server):
    strom(server, "database", "create", "shop", "--comment", "the shop")
    for table in ("shop.a", "shop.b"):
        strom(server, "table", "create", table, *COLUMNS)
        write(server, "append", table, rows(0, 3))
    strom(server, "database", "drop", "shop", "--cascade")
    server.stop()
    assert strom(server.start(), "database", "list") == "fluss\n"
    expect(run(server, "table", "undrop", "shop.b").stderr, "database shop was undropped too")
    expect(strom(server, "database", "info", "shop"), "the shop")
    assert strom(server, "table", "list", "shop") == "b\n"
    assert by_key(scan(server, "shop.b")) == rows(0, 3)
    strom(server, "database", "drop", "shop", "--cascade", "--purge")
    assert [entry["table"] for entry in dropped(server)] == ["a"]


def test_purge_and_expiry_delete_local_and_remote_files(make_server, tmp_path):
    start_ms, http = 1_800_000_000_000, free_port()
    options = {"kv.snapshot.interval": "100ms", "strom.http.listen": f"localhost:{http}"}
    server = make_server(options | set_clock(tmp_path, start_ms)).start()
    for kind in ("keyed", "partitioned_keyed"):
        create_filled(server, kind)
        poll(lambda kind=kind: find(data_of(server), f"remote.data/kv/fluss/{kind}-*/**/_METADATA"), "no snapshot")
        strom(server, "table", "drop", kind)
    poll(lambda: metric(http, "fluss_coordinator_droppedTableCount") == 2, "the metric lacks a table")
    strom(server, "table", "purge", "keyed")
    await_deletion(server, "keyed")
    expect(failure(server, "table", "undrop", "keyed"), "dropped table fluss.keyed not found")
    assert len(files_of(server, "partitioned_keyed")) == 2
    server.kill()
    set_clock(tmp_path, start_ms + 2 * DAY_MS)
    await_deletion(server.start(), "partitioned_keyed")
    assert dropped(server) == []


def test_a_protected_drop_outlasts_a_keep_time_of_zero(make_server):
    server = make_server({"strom.drop.keep-time": "0s"}).start()
    for kind in ("log", "keyed"):
        create_filled(server, kind)
    protected = table_id(server, "keyed")
    with server.client() as client:
        for invalid in (-1, 2 * DAY_MS):
            with pytest.raises(wire.ServerError, match="invalid protection"):
                drop_protected(client, "fluss.keyed", invalid)
        drop_protected(client, "fluss.keyed", DAY_MS)
        expect(run(server, "table", "drop", "log").stderr, "cannot be undone")
        await_deletion(server, "log")
        assert [entry["id"] for entry in dropped(server)] == [protected]
        client.call(PURGE_TABLE, wire.blob(1, wire.path("fluss.keyed")) + wire.number(2, protected) + wire.number(3, 0))
    await_deletion(server, "keyed")


def test_an_undrop_refuses_a_lost_log_until_its_files_are_back_or_the_loss_is_accepted(server, tmp_path):
    create_filled(server, "log", "--bucket-by", "k")
    expected = records(server, "log")
    strom(server, "table", "drop", "log")
    entries, log = dropped(server), log_of(data_of(server), "log", 1)
    server.stop()
    log.rename(tmp_path / "away")
    expect(failure(server.start(), "table", "undrop", "log"), "no replica has all acknowledged rows of bucket")
    assert strom(server, "table", "list") == ""
    assert [(entry["id"], entry["deadline"]) for entry in dropped(server)] == [(entries[0]["id"], entries[0]["deadline"])]
    server.stop()
    (tmp_path / "away").rename(log)
    strom(server.start(), "table", "undrop", "log")
    assert records(server, "log") == expected

    strom(server, "table", "drop", "log")
    server.stop()
    shutil.rmtree(log)
    remedy = failure(server.start(), "table", "undrop", "log").split("`strom ")[1].split("`")[0]
    expect(run(server, *shlex.split(remedy)).stderr, "may lack rows")
    assert records(server, "log")[0] == [record for record in expected[0] if record["__bucket"] == 0]
    await_green(server)


@pytest.mark.full
@pytest.mark.parametrize("kind", ["keyed", "partitioned"])
def test_a_kill_during_a_drop_or_an_undrop_loses_nothing(server, kind):
    create_filled(server, kind)
    expected = records(server, kind)
    for lines in range(5):
        for verb in ("drop", "undrop"):
            kill_during(server, lines, "table", verb, kind)
            exists = strom(server.start(), "table", "list") != ""
            assert len(dropped(server)) == (0 if exists else 1)
            if exists == (verb == "drop"):
                strom(server, "table", verb, kind)
        assert records(server, kind) == expected

"""KV snapshots of a primary-key table one of whose columns is widened."""

import contextlib

import pytest

import wire
from cli import scan, strom
from harness import error_of, expect, find, poll
from kv_snapshot_reader import RELEASES, read_with_java
from rows import Table
from snapshot_steps import GET_LATEST_KV_SNAPSHOTS, QUICK, lose_store, wait_for_snapshot

KV_SNAPSHOT_NOT_EXIST = 41
REWRITTEN = "widened the stored rows"


def fill(client, count):
    """Returns the table, its rows and the end of its changelog. Negative numbers are encoded differently as BIGINT."""
    client.create_database("db")
    columns = {"k": "INTEGER", "v": "STRING", "n": "INTEGER"}
    table = Table(client, "db.t", columns, key=["k"], properties={"table.log.ttl": "1 ms"})
    rows = [(key, f"row {key} " + "x" * 30, -key) for key in range(count)]
    for part in range(3):
        end = table.put(rows[part::3])
        wait_for_snapshot(client, end)
    return table, rows, end


def widen(server):
    strom(server, "table", "alter", "db.t", "--set", "strom.schema.layout-changes=true")
    strom(server, "table", "alter", "db.t", "--modify-column", "n BIGINT")


def latest(client):
    return client.call(GET_LATEST_KV_SNAPSHOTS, wire.blob(1, wire.path("db.t")))


def wait_for_readable_snapshot(client, end):
    def is_readable():
        try:
            return latest(client)
        except wire.ServerError as error:
            if error.code != KV_SNAPSHOT_NOT_EXIST:
                raise
            return False

    poll(is_readable, "the snapshot is not replaced", 60)
    return wait_for_snapshot(client, end)


@contextlib.contextmanager
def without_snapshot_directory(server):
    """Snapshots fail meanwhile, because a file has taken the place of the table's remote directory."""
    (directory,) = find(server.directory, "**/kv/db/t-*")
    moved = directory.rename(directory.with_name("moved"))
    directory.touch()
    yield
    directory.unlink()
    moved.rename(directory)


def stored_rows(server):
    return sorted(tuple(row.values()) for row in scan(server, "db.t"))


def test_snapshots_are_withheld_until_the_rows_are_rewritten(make_server):
    server = make_server(QUICK).start()
    with server.client() as client:
        table, rows, end = fill(client, 300)
        narrow = wait_for_snapshot(client, end)
        poll(lambda: client.offset(table.id, wire.EARLIEST) > 0, "the changelog is still complete")
    server.stop()
    with without_snapshot_directory(server), server.start().client() as client:
        widen(server)
        poll(lambda: REWRITTEN in server.text(), "the rows are not rewritten")
        refusal = error_of(lambda: latest(client))
        assert refusal.code == KV_SNAPSHOT_NOT_EXIST
        expect(refusal.message, "bucket 0 of table db.t predates the widening of a column in schema 2; retry")
        assert stored_rows(server) == rows
        lose_store(server)

    with server.start().client() as client:
        assert wait_for_readable_snapshot(client, end) > narrow  # at the same offset: nothing was logged
    assert REWRITTEN in server.text()
    assert stored_rows(server) == rows

    lose_store(server)
    assert stored_rows(server.start()) == rows
    assert REWRITTEN not in server.text()


@pytest.mark.full
@pytest.mark.timeout(900)
def test_java_reads_the_rewritten_snapshot(make_server, tmp_path):
    """With enough rows for several partitions of index and filter, and with periodic snapshots turned off."""
    server = make_server(QUICK).start()
    with server.client() as client:
        _, rows, end = fill(client, 30_000)
        client.alter_configs(kv_snapshot_interval="0 s")
        widen(server)
        wait_for_readable_snapshot(client, end)
    for release in RELEASES:
        assert read_with_java(server, release, tmp_path) == sorted(f"{key}={value} {number}" for key, value, number in rows)

"""Snapshots of primary-key tables: taken, committed, restored when the local state is lost."""
import base64
import json
import os
import pathlib
import random
import re
import shutil
import time

import wire
from cases_limits import MEGABYTE, small_disk
from harness import case, error_of, expect, find, full_scale, poll, scaled
from rows import Gone, Table
from server import Server

PAIR = {"k": "INTEGER", "v": "STRING"}
# Snapshots come soon, and so does the end of the changelog's segments that they replace: without a gap in it, a small
# changelog is read from its beginning, and no snapshot is needed.
QUICK = {"kv.snapshot.interval": "200 ms", "log.segment.file-size": "4kb", "log.retention.check-interval": "50 ms",
         "log.retention.roll-active-segment.enabled": "false"}  # The older snapshot and its changelog stay.
READY_WITHIN_S = {"kill": 2, "loss": 10}  # with a million rows: from its own files, from a snapshot


def start(directory, **options):
    return Server(directory).with_options({**QUICK, **options}).start()


def table_of(client):
    client.create_database("db")
    return Table(client, "db.t", PAIR, key=["k"], properties={"table.log.ttl": "1 ms"})


def wait_for_gap(server, client, table):
    """The beginning of the changelog is gone."""
    poll(lambda: client.offset(table.id, wire.EARLIEST) > 0, "nothing of the changelog was deleted")
    # The log's start moves before its files are deleted, and a kill in between brings them back.
    poll(lambda: not find(server.options["data.dir"], f"db/t-*/log-0/{0:020}.log"), "the first segment is left")


def wait_for_snapshot(server, offset):
    """Of all changes before the offset."""
    server.wait_for(lambda: re.search(rf"took a snapshot .* offset={offset} ", server.text()), f"took no snapshot at {offset}")


def descriptions(server):
    """The documents of the snapshots in the remote directory, oldest first."""
    remote = pathlib.Path(server.options["data.dir"]) / "remote.data/kv"
    found = [json.loads(path.read_text()) for path in find(remote, "db/t-*/0/snap-*/_METADATA")]
    return sorted(found, key=lambda snapshot: snapshot["snapshot_id"])


def files_of(snapshot):
    handles = snapshot["kv_snapshot_handle"]
    return {file["local_path"]: pathlib.Path(file["kv_file_handle"]["path"])
            for file in handles["shared_file_handles"] + handles["private_file_handles"]}


def lose_state(server):
    """kill -9, and the RocksDB directory is gone."""
    server.kill()
    for path in pathlib.Path(server.options["data.dir"]).glob("db/t-*/kv-0"):
        shutil.rmtree(path)


def expect_rows(server, table, rows):
    with server.client() as client:
        table = table.with_client(client)
        table.wait()
        assert sorted(table.first()) == rows


@case()
def a_lost_state_comes_back(directory):
    """It is the snapshot and what the changelog has behind it; the row count and later puts go on from there."""
    with start(directory) as server:
        with server.client() as client:
            table = table_of(client)
            end = table.put([(key, f"row {key}") for key in range(500)])
            table.put([(key, f"row {key}") for key in range(500)])
            wait_for_snapshot(server, 3 * end)
            wait_for_gap(server, client, table)
            server.options["kv.snapshot.interval"] = "0 s"
            server.stop()
            server.start()
        with server.client() as client:
            table = table.with_client(client)
            table.wait()
            table.put([(7, "changed"), Gone(8), (1000, "new")])
            lose_state(server)
        server.start()
        rows = sorted([(key, f"row {key}") for key in range(500) if key not in (7, 8)] + [(7, "changed"), (1000, "new")])
        expect_rows(server, table, rows)
        assert f"restored a snapshot bucket={table.id}/b0" in server.text(), server.tail()
        with server.client() as client:
            assert table.with_client(client).row_count() == len(rows)
        server.stop()


@case()
def d56_d57_a_damaged_snapshot(directory):
    """The one before it is restored, the changelog does the rest, and the next snapshot is whole again."""
    with start(directory) as server:
        with server.client() as client:
            table = table_of(client)
            for text in ("zero", "first"):
                wait_for_snapshot(server, table.put([(key, text + "x" * 100) for key in range(100)]))
            wait_for_snapshot(server, table.put([(key, "second") for key in range(50)]))
            wait_for_gap(server, client, table)
        rows = [(key, "second" if key < 50 else "first" + "x" * 100) for key in range(100)]
        lose_state(server)
        older, newest = descriptions(server)[-2:]
        damaged = next(path for name, path in files_of(newest).items() if path not in files_of(older).values() and ".sst" in name)
        content = bytearray(damaged.read_bytes())
        content[len(content) // 2] ^= 4
        damaged.write_bytes(content)

        server.start()
        expect_rows(server, table, rows)
        log = server.text()
        assert f"snap-{newest['snapshot_id']}/_METADATA reason={damaged} is corrupt" in log, server.tail()
        assert re.search(rf"restored a snapshot .* snapshot={older['snapshot_id']} ", log), server.tail()

        with server.client() as client:
            wait_for_snapshot(server, table.with_client(client).put([(1000, "third")]))
        lose_state(server)
        server.start()
        expect_rows(server, table, rows + [(1000, "third")])
        assert "failed to restore snapshot" not in server.text(), server.tail()
        server.stop()


@case()
def d8_no_room_for_a_state(directory):
    """A state that is lost is not brought back onto a disk that it would fill: its bucket says why, the others are served."""
    remote = {"remote.data.dir": f"{directory}/remote"}
    with small_disk(directory, 64) as disk, start(directory, **{"data.dir": str(disk / "data"), **remote}) as server:
        noise = random.Random(8)
        rows = [(key, base64.b64encode(noise.randbytes(MEGABYTE * 3 // 4)).decode()) for key in range(12)]
        with server.client() as client:
            table = table_of(client)
            for row in rows:
                end = table.put([row])
            wait_for_snapshot(server, end)
            wait_for_gap(server, client, table)
            log = client.new_table("db.log")
            client.produce(log, wire.indexed_batch([(1, "x")]))
        lose_state(server)
        ballast = disk / "ballast"
        with open(ballast, "wb") as file:
            os.posix_fallocate(file.fileno(), 0, room(disk) - 8 * MEGABYTE)
        server.start()
        with server.client() as client:
            client.wait_until_served(log)
            assert len(client.read(log)) == 1
            error = error_of(table.with_client(client).first)
            assert error.code == wire.STORAGE, error
            expect(error.message, "free disk space and restart the server")
        assert room(disk) > 2 * MEGABYTE
        server.stop()
        ballast.unlink()
        server.start()
        expect_rows(server, table, rows)
        server.stop()


def room(path):
    disk = os.statvfs(path)
    return disk.f_bavail * disk.f_frsize


@case()
def old_segments_go_with_a_snapshot(directory):
    """INV-7: what only the changelog has is never deleted, however old it is. An interval can be set while the server runs."""
    with start(directory, **{"kv.snapshot.interval": "0 s"}) as server, server.client() as client:
        table = table_of(client)
        for turn in range(10):
            table.put([(key, f"{turn} " + "x" * 100) for key in range(20)])
        log = client.new_table("db.log", properties={"table.log.ttl": "1 ms"})
        for _ in range(20):
            client.produce(log, wire.indexed_batch([(1, "x" * 1000)]))
        poll(lambda: client.offset(log, wire.EARLIEST) > 0, "no segment of a log table was deleted")
        assert client.offset(table.id, wire.EARLIEST) == 0
        client.alter_configs(kv_snapshot_interval="100 ms")
        wait_for_gap(server, client, table)
        lose_state(server)
        server.start()
        expect_rows(server, table, [(key, "9 " + "x" * 100) for key in range(20)])
        server.stop()


@case(limit_s=120)
def uploads_that_ended_halfway(directory):
    """Wherever a crash hits, each snapshot that is committed is whole, and nothing is left of the others."""
    with start(directory, **{"kv.snapshot.interval": "50 ms"}) as server:
        with server.client() as client:
            table = table_of(client)
        for turn in range(scaled(6, 100)):
            with server.client() as client:
                table = table.with_client(client)
                table.wait()
                end = table.put([(key, f"{turn} {key}") for key in range(300)])
            time.sleep(0.01 * (turn % 8))  # the moment of the crash moves through a snapshot
            server.kill()
            server.start()
        with server.client() as client:
            table = table.with_client(client)
            table.wait()
            end = table.put([(1, "last")])
            wait_for_snapshot(server, end)
        server.stop()
        named = {path for snapshot in descriptions(server) for path in files_of(snapshot).values()}
        remote = pathlib.Path(server.options["data.dir"]) / "remote.data/kv"
        there = {path for path in find(remote, "**") if path.is_file() and path.name != "_METADATA"}
        assert there == named, f"not named: {there - named}, not there: {named - there}"


@case(limit_s=900)
def a_million_rows_are_back_soon(directory):
    """INV-9: after a kill -9 they are served within 2 seconds, with most of the changelog never seen by a snapshot; when the state
    is lost, within 10 seconds from a snapshot."""
    count, step = scaled(20_000, 1_000_000), 10_000
    with start(directory, **{"kv.snapshot.interval": "0 s"}) as server:
        with server.client(timeout=60) as client:
            table = table_of(client)
            for first in range(0, count, step):
                end = table.put([(key, f"row {key}") for key in range(first, first + step)])
        server.kill()
        server.options["kv.snapshot.interval"] = QUICK["kv.snapshot.interval"]
        expect_soon(server, table, count, "kill")
        with server.client() as client:
            wait_for_snapshot(server, end)
            wait_for_gap(server, client, table)
        lose_state(server)
        expect_soon(server, table, count, "loss")
        assert "restored a snapshot" in server.text(), server.tail()
        server.stop()


def expect_soon(server, table, count, event):
    begin = time.monotonic()
    server.start()
    with server.client() as client:
        table = table.with_client(client)
        table.wait()
        assert table.lookup([(0,), (count - 1,), (count,)]) == [(0, "row 0"), (count - 1, f"row {count - 1}"), None]
        took = time.monotonic() - begin
        print(f"     {count} rows after a {event}: {took:.2f} s", flush=True)
        assert took < READY_WITHIN_S[event] or not full_scale(), f"served after {took:.1f} s"
        assert table.row_count() == count

"""Large fetches of cached data do not pass through the server's memory. Assertions are on byte counts."""

import contextlib
import os
import pathlib
import select
import socket

import pytest

import wire
from cluster import REPLICATED
from copied_bytes import CopiedBytes
from harness import poll

LARGE_BATCH = wire.indexed_batch([(number, "x" * 1000) for number in range(100)])
SMALL_BATCH = wire.indexed_batch([(1, "one row")])
MIB = 1 << 20


def fill(client, table, batch, mebibytes):
    """Appends copies of the batch, and returns their number."""
    count = MIB // len(batch)
    for _ in range(mebibytes):
        client.produce(table, batch * count)
    return count * mebibytes


def new_table(client, **options):
    client.create_database("db")
    return client.new_table("db.t", **options)


def scan(client, table, batch, count, first=0, max_bytes=MIB):
    """Reads `count` copies of the batch from offset `first` on, checks them, and returns their size."""
    expected = wire.Batch(batch)
    offset, end = first, first + count * expected.next
    while offset < end:
        for found in wire.batches_of(client.fetch(table, offset, max_bytes=max_bytes)):
            assert (found.base, found.checked) == (offset, expected.checked)
            offset = found.next
    return count * len(batch)


@pytest.mark.parametrize("batch", [LARGE_BATCH, SMALL_BATCH], ids=["large_batches", "small_batches"])
def test_large_fetches_copy_almost_nothing(server, batch):
    with server.client() as client:
        table = new_table(client)
        count = fill(client, table, batch, 4)
        copied = CopiedBytes(server.process.pid)
        assert copied.per_byte(scan(client, table, batch, count)) < 0.05


def test_small_fetches_are_copied(server):
    """This also shows that the counter sees copies."""
    with server.client() as client:
        table = new_table(client)
        count = fill(client, table, SMALL_BATCH, 1)
        copied = CopiedBytes(server.process.pid)
        assert copied.per_byte(scan(client, table, SMALL_BATCH, count, max_bytes=30_000)) > 0.9


def test_only_batches_of_an_older_schema_are_copied(server):
    with server.client() as client:
        table = new_table(client)
        fill(client, table, LARGE_BATCH, 1)
        client.add_column("db.t", "c")
        poll(lambda: client.fetch(table, 0)[25] == 2, "old batches are not converted")
        converted = wire.batches_of(client.fetch(table, 0))[0]
        batch = client.fetch(table, 0)[: 25 + len(converted.checked)]
        first = client.offset(table, wire.LATEST)
        count = fill(client, table, batch, 2)
        copied = CopiedBytes(server.process.pid)
        assert copied.per_byte(scan(client, table, batch, count, first)) < 0.05


def open_segments(server):
    targets = []
    for link in pathlib.Path(f"/proc/{server.process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            targets.append(os.readlink(link))
    return [target for target in targets if "/db/" in target and ".log" in target]


def test_slow_readers_outlive_a_dropped_table(server):
    """One reader gets its whole response after the files are deleted, and one disconnects. Then the files are closed."""
    with server.client() as client, server.client() as slow, server.client() as leaving:
        table = new_table(client, buckets=4)
        for bucket in range(4):
            client.produce(table, LARGE_BATCH * 40, bucket)
        buckets = b"".join(wire.blob(4, wire.number(2, n) + wire.number(3, 0) + wire.number(4, 4 * MIB)) for n in range(4))
        request = wire.number(1, -1) + wire.number(2, 16 * MIB)
        request += wire.blob(3, wire.number(1, table) + wire.number(2, False) + buckets)
        for reader in (slow, leaving):
            reader.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 256 << 10)
            reader.send(wire.FETCH_LOG, request)
            assert select.select([reader.socket], [], [], 30)[0]
        client.drop_table("db.t")
        poll(lambda: all(name.endswith("(deleted)") for name in open_segments(server)), "the segments are not deleted")
        assert open_segments(server)
        leaving.socket.close()
        for bucket in wire.parse(wire.one(wire.answer(slow.receive()), 1))[2]:
            batches = wire.batches_of(wire.one(wire.bucket_answer(bucket, error=3), 8))
            assert [batch.checked for batch in batches] == [wire.Batch(LARGE_BATCH).checked] * 40
        poll(lambda: not open_segments(server), "deleted segments stay open")


@pytest.mark.full
def test_a_follower_catches_up_without_copies(make_cluster):
    cluster = make_cluster()
    with wire.Client(cluster.port) as admin:
        admin.create_database("db")
        admin.create_table("db.t", properties=REPLICATED)
        poll(lambda: admin.health().in_sync == 3, "the replicas are not in sync")
        table, ports, leaders = admin.whereabouts("db.t")
        follower = f"tablet-{(leaders[0] + 1) % 3}"
        cluster.end(follower)
        with wire.Client(ports[leaders[0]], timeout=60) as client:
            client.wait_until_served(table)
            count = fill(client, table, LARGE_BATCH, 16)
        poll(lambda: admin.health().in_sync == 2, "the follower stays in the ISR")
        copied = CopiedBytes(cluster.pid(f"tablet-{leaders[0]}"))
        cluster.revive(follower)
        poll(lambda: admin.health().in_sync == 3, "the follower does not catch up")
        assert copied.per_byte(count * len(LARGE_BATCH)) < 0.05
    copies = {path.read_bytes() for path in cluster.home.glob("tablet-*/**/log-0/*.log")}
    assert [len(copy) for copy in copies] == [count * len(LARGE_BATCH)]

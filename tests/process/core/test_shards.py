"""The cost of fetches and writer IDs does not grow with the number of shards. Assertions are on counts."""

import contextlib
import pathlib
import random

import pytest

import wire
from cli import strom

BUCKETS = 64


def start(make_server, shards, options=None):
    server = make_server({"strom.shards": str(shards), **(options or {})}).start()
    with server.client() as client:
        client.create_database("db")
        return server, client.new_table("db.t", buckets=BUCKETS)


def fetch_body(table, offsets, max_bytes=16 << 20, bucket_bytes=1 << 20, wait_ms=20_000):
    buckets = b"".join(
        wire.blob(4, wire.number(2, bucket) + wire.number(3, offset) + wire.number(4, bucket_bytes))
        for bucket, offset in offsets.items()
    )
    tables = wire.blob(3, wire.number(1, table) + wire.number(2, False) + buckets)
    return wire.number(1, -1) + wire.number(2, max_bytes) + tables + wire.number(4, wait_ms) + wire.number(5, 1)


def advance(offsets, response):
    """Moves the offsets past the batches of a response, checks that they have no gaps, and returns the bytes."""
    size = 0
    for bucket in map(wire.parse, wire.parse(wire.one(response, 1))[2]):
        records = wire.one(wire.without_error(bucket, 3), 8)
        size += len(records)
        for batch in wire.batches_of(records):
            assert batch.base == offsets[wire.one(bucket, 2)]
            offsets[wire.one(bucket, 2)] = batch.next
    return size


def context_switches(server):
    files = pathlib.Path(f"/proc/{server.process.pid}/task").glob("*/status")
    lines = (line for file in files for line in file.read_text().splitlines())
    return sum(int(line.split()[1]) for line in lines if line.startswith("voluntary_ctxt_switches"))


def bytes_read(server):
    return int(pathlib.Path(f"/proc/{server.process.pid}/io").read_text().split()[1])


def switches_per_tailed_row(make_server, shards, rows=600):
    server, table = start(make_server, shards)
    offsets = dict.fromkeys(range(BUCKETS), 0)
    batch = wire.indexed_batch([(1, "row")])
    chance = random.Random(1)
    with server.client() as reader, server.client() as writer:
        before = context_switches(server)
        for row in range(rows):
            reader.send(wire.FETCH_LOG, fetch_body(table, offsets))
            writer.produce(table, batch, chance.randrange(BUCKETS))
            advance(offsets, wire.answer(reader.receive()))
            assert sum(offsets.values()) == row + 1
        return (context_switches(server) - before) / rows


@pytest.mark.full  # the count depends a little on the scheduler
def test_tailing_wakes_only_the_shards_with_data(make_server):
    few, many = (switches_per_tailed_row(make_server, shards) for shards in (2, 32))
    print(f"context switches per tailed row: {few:.1f} on 2 shards, {many:.1f} on 32")
    assert many <= 2 * few


SHARDS_AND_BATCHES = [
    pytest.param(shards, batch, marks=[] if (shards, batch) in [(4, "100kb"), (32, "600kb")] else [pytest.mark.full])
    for shards in (1, 2, 4, 8, 32, 64)
    for batch in ("100kb", "600kb", "1500kb")
]


@pytest.mark.parametrize(("shards", "batch"), SHARDS_AND_BATCHES)
def test_a_fetch_reads_little_more_than_it_sends(make_server, shards, batch):
    server = make_server({"strom.shards": str(shards)}).start()
    uncompressed = "table.log.arrow.compression.type=none"
    strom(server, "bench", "append", "db.t", "--buckets", "64", "--bytes", "200mb", "--batch", batch, "--set", uncompressed)
    with server.client() as reader:
        table = reader.table_id("db.t")
        ends = {bucket: reader.offset(table, wire.LATEST, bucket) for bucket in range(BUCKETS)}
        offsets = dict.fromkeys(ends, 0)
        before, sizes = bytes_read(server), []
        while offsets != ends:
            sizes.append(advance(offsets, reader.call(wire.FETCH_LOG, fetch_body(table, offsets))))
        ratio = (bytes_read(server) - before) / sum(sizes)
    print(f"{shards} shards, batches of {batch}: {ratio:.2f} bytes read per byte sent, largest response {max(sizes)}")
    assert ratio <= 1.2
    assert max(sizes) <= 16 << 20
    if batch != "1500kb":  # of batches above the bucket's limit, a response has one per shard
        assert max(sizes) > 12 << 20


@pytest.mark.parametrize("shards", [8, 32])
def test_simultaneous_writers_all_get_an_id(make_server, shards):
    server, _ = start(make_server, shards)
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(server.client()) for _ in range(shards)]
        for client in clients:
            client.send(wire.INIT_WRITER, wire.blob(1, wire.path("db.t")))
        assert len({wire.one(wire.answer(client.receive()), 1) for client in clients}) == shards


@pytest.mark.parametrize("shards", [8, 32])
def test_readers_with_random_limits_get_every_batch_of_group_commits(make_server, shards):
    server, table = start(make_server, shards, {"strom.log.sync-before-ack": "true"})
    chance = random.Random(shards)
    batches = [wire.indexed_batch([(1, "x" * size)]) for size in (1, 500, 20_000)]
    ends = dict.fromkeys(range(BUCKETS), 0)
    with contextlib.ExitStack() as stack:
        writer = stack.enter_context(server.client())
        readers = [(stack.enter_context(server.client()), dict(ends)) for _ in range(5)]
        for _ in range(15):
            for reader, offsets in readers:
                limits = {name: chance.choice([1, 1000, 30_000, 1 << 20]) for name in ("max_bytes", "bucket_bytes")}
                reader.send(wire.FETCH_LOG, fetch_body(table, offsets, **limits))
            buckets = chance.sample(range(BUCKETS), chance.choice([1, 3, BUCKETS]))
            parts = b"".join(wire.blob(4, wire.number(2, bucket) + wire.blob(3, chance.choice(batches))) for bucket in buckets)
            response = writer.call(wire.PRODUCE_LOG, wire.number(1, -1) + wire.number(2, table) + wire.number(3, 10_000) + parts)
            for bucket in response[1]:
                ends[wire.one(wire.bucket_answer(bucket, error=3), 2)] += 1
            for reader, offsets in readers:
                assert advance(offsets, wire.answer(reader.receive())) > 0
        for reader, offsets in readers:
            while offsets != ends:
                assert advance(offsets, reader.call(wire.FETCH_LOG, fetch_body(table, offsets))) > 0
    server.kill()
    with server.start().client() as client:
        assert {bucket: client.wait_until_served(table, bucket) for bucket in ends} == ends

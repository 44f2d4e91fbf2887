"""Support for tests of the remote log: options with tiny segments, a log with known rows, and views of the files."""

import json
import pathlib

import wire
from harness import find, poll

LIST_REMOTE_LOG_MANIFESTS = 1063
OUT_OF_RANGE, CORRUPT_RECORD = 19, 14
TIERING = {
    "log.segment.file-size": "4kb",
    "log.index.interval-size": "256b",
    "remote.log.task-interval-duration": "50ms",
}
ONE_LOCAL = {"table.log.tiered.local-segments": "1"}


def batch(number, *writer):
    """Two rows and about 500 bytes, so batch n has the offsets 2n and 2n + 1."""
    return wire.indexed_batch([(number, "x" * 400), (number, "y")], *writer)


def append(client, table, numbers):
    for number in numbers:
        assert client.produce(table, batch(number)) == 2 * number


def assert_whole(batches, count):
    assert [(found.base, found.checked) for found in batches] == [(2 * n, wire.Batch(batch(n)).checked) for n in range(count)]


def local_bases(data, table="*"):
    """The base offsets of the segments in a data directory."""
    return sorted(int(path.stem) for path in find(data, f"*/{table}-*/**/log-0/*.log"))


def wait_until_tiered(data, keep=1, table="*"):
    def is_tiered():
        bases = local_bases(data, table)
        return len(bases) == keep and bases[0] > 0

    poll(is_tiered, f"{data} does not have just the last {keep} segments")


def remote_files(remote, suffix):
    return sorted(find(remote, f"log/**/*.{suffix}"), key=lambda path: path.name)


def manifest_path(client, table):
    """Of the first bucket, as the coordinator has it."""
    entry = wire.one(client.call(LIST_REMOTE_LOG_MANIFESTS, wire.number(1, table)), 1)
    return pathlib.Path(wire.one(wire.parse(entry), 2).decode().removeprefix("file:"))


def manifest(client, table):
    return json.loads(manifest_path(client, table).read_text())


def download(client, table, offset):
    """The batches that a client gets which follows `remote_log_fetch_info`, or the records of the response."""
    response = client.call(wire.FETCH_LOG, wire.fetch_body(table, offset))
    bucket = wire.bucket_answer(wire.one(wire.parse(wire.one(response, 1)), 2), error=3)
    if 7 not in bucket:
        return wire.batches_of(wire.one(bucket, 8))
    assert 8 not in bucket
    info = wire.parse(wire.one(bucket, 7))
    directory = pathlib.Path(wire.one(info, 1).decode())
    files = [directory / wire.one(one, 1).decode() / f"{wire.one(one, 2):020}.log" for one in map(wire.parse, info[3])]
    return wire.batches_of(b"".join(file.read_bytes() for file in files)[wire.one(info, 4) :])

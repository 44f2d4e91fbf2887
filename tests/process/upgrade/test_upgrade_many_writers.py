"""The release wrote writer snapshots and manifests that it could not read back. They heal after an upgrade."""

import re

import pytest

import wire
from harness import poll
from released import format3_binary
from server import BINARY
from short_writers import first_batches

FIRST_WRITER = 10**15


def largest(directory, pattern):
    try:
        return max((file.stat().st_size for file in directory.rglob(pattern)), default=0)
    except FileNotFoundError:
        return largest(directory, pattern)


@pytest.mark.full
@pytest.mark.parametrize(("writers", "oversized"), [(500_000, "writer_snapshot"), (460_000, "manifest")])
def test_oversized_writer_state_is_read_and_reduced(make_server, tmp_path, writers, oversized):
    remote = tmp_path / "remote"
    server = make_server({"remote.data.dir": remote, "strom.wal.consolidation-interval": "1s"})
    server.binary = format3_binary()
    with server.start().client(timeout=120) as client:
        table = client.new_table("fluss.t", properties={"table.storage": "object"})
        client.produce(table, first_batches(range(FIRST_WRITER, FIRST_WRITER + writers)))
    failure = re.compile(rf"{oversized} has \d+ bytes, expected at most")
    poll(lambda: failure.search(server.text()), "the release stays within its limit", 120, 0.2)
    server.kill()

    server.binary = BINARY
    with server.start().client(timeout=120) as client:
        client.wait_until_served(table, limit_s=120)
        assert client.produce(table, first_batches([FIRST_WRITER + writers - 1])) == writers - 1
        assert client.produce(table, wire.indexed_batch([(1, None)], FIRST_WRITER, 1)) == writers
        poll(lambda: not list(remote.glob("wal/*/0*")), "the write-ahead log is not trimmed", 120, 0.2)
        poll(lambda: largest(remote, "*.manifest") < 8 << 20, "the manifest stays large", 60, 0.2)
        assert [batch.writer - FIRST_WRITER for batch in client.read(table)] == [*range(writers), 0]

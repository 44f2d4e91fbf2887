"""A sequential reader of the remote log has several requests in flight, and a seek makes one."""

import itertools

import pytest

import wire
from cli import strom
from test_transfers import ROUNDS, expect_together, standalone
from tiering import local_bases, wait_until_tiered

OPTIONS = ROUNDS | {"log.segment.file-size": "8mb", "strom.remote.merge-size": "0b", "strom.s3.client-tokens": "true"}
TABLE = ["--set", "table.log.arrow.compression.type=none", "--set", "table.log.tiered.local-segments=1"]


def tiered(make_diskless, options):
    """Returns a server whose table bench.rows has four remote segments."""
    site = standalone(make_diskless, OPTIONS | options)
    strom(site, "bench", "append", "--bytes", "34mb", "--batch", "100kb", *TABLE)
    wait_until_tiered(site.directory / "data")
    return site


def is_segment_read(call):
    return call.operation == "GET" and call.key.endswith(".log")


def after_the_first_read():
    reads = itertools.count()
    return lambda call: is_segment_read(call) and next(reads) > 0


def scan_all(site):
    return strom(site, "scan", "bench.rows", "--output", "csv")


def test_seek_fetches_one_block_and_a_consumer_has_four_in_flight(make_diskless):
    site = tiered(make_diskless, {"strom.remote.read-through": "true", "strom.memory.transfers": "16mb"})
    calls = []
    with site.coordinator.client() as client:
        table = client.table_id("bench.rows")
        # This is in the middle of the second block of the fourth segment.
        offset = local_bases(site.directory / "data")[0] * 51 // 64
        with site.cloud.answering(calls.append):
            first = wire.batches_of(client.fetch(table, offset))[0]
        assert first.base <= offset < first.next
        assert len(list(filter(is_segment_read, calls))) == 1
        with expect_together(site, 4, after_the_first_read()):
            batches = client.read(table)
        assert [batch.base for batch in batches] == [0] + [batch.next for batch in batches[:-1]]
        assert batches[-1].next == client.offset(table, wire.LATEST)


def test_client_downloads_four_ranges_at_once(make_diskless):
    site = tiered(make_diskless, {"strom.remote.read-through": "false"})
    with expect_together(site, 4, after_the_first_read()):
        downloaded = scan_all(site)
    site.coordinator.stop()
    site.configure({"strom.remote.read-through": "true"})
    assert scan_all(site.start()) == downloaded
    with site.coordinator.client() as client:
        assert downloaded.count("\n") == 1 + client.offset(client.table_id("bench.rows"), wire.LATEST)


@pytest.mark.full
@pytest.mark.parametrize("read_through", ["true", "false"])
def test_failing_requests_change_no_row(make_diskless, read_through):
    site = tiered(make_diskless, {"strom.remote.read-through": read_through, "strom.remote.cache-size": "0b"})
    expected = scan_all(site)
    site.cloud.error_rate = 0.2
    assert scan_all(site) == expected

"""Dropped tables and a release that does not keep them."""

import pytest

from cli import failure, run, scan, strom
from dropping import create_filled, dropped
from harness import expect, find, poll
from lost_logs import data_of
from released import format3_binary
from server import BINARY
from status_api import await_green


@pytest.mark.full
@pytest.mark.timeout(3600)
def test_an_older_release_finishes_the_deletion_and_the_next_upgrade_the_rest(make_server):
    server = make_server({"kv.snapshot.interval": "100ms"}).start()
    snapshots = "remote.data/kv/fluss/keyed-*"
    for kind in ("keyed", "log"):
        create_filled(server, kind)
    poll(lambda: find(data_of(server), f"{snapshots}/**/_METADATA"), "no snapshot")
    strom(server, "table", "drop", "keyed")
    server.stop()

    server.binary = format3_binary()
    expect(run(server.start(), "table", "drop", "log").stderr, "cannot be undone")
    poll(lambda: not find(data_of(server), "fluss/*"), "the older release keeps replicas")
    await_green(server)
    server.stop()

    server.binary = BINARY
    assert [entry["table"] for entry in dropped(server.start())] == ["keyed"]
    expect(failure(server, "table", "undrop", "keyed"), "an older release")
    strom(server, "table", "purge", "keyed")
    poll(lambda: not find(data_of(server), snapshots), "the snapshots stay")


@pytest.mark.full
@pytest.mark.timeout(3600)
def test_an_older_release_deletes_kept_partitions_and_no_undo_follows(make_server):
    server = make_server({"kv.snapshot.interval": "100ms"}).start()
    kind, snapshots = "partitioned_keyed", "remote.data/kv/fluss/*/a-p*"
    create_filled(server, kind)
    poll(lambda: find(data_of(server), f"{snapshots}/**/_METADATA"), "no snapshot")
    strom(server, "partition", "drop", kind, "v=a")
    server.stop()

    server.binary = format3_binary()
    await_green(server.start())
    poll(lambda: not find(data_of(server), "fluss/*/a-p*"), "the older release keeps replicas")
    server.stop()

    server.binary = BINARY
    expect(failure(server.start(), "table", "undo", kind), "an older release")
    strom(server, "table", "purge", kind)
    poll(lambda: not find(data_of(server), snapshots), "the snapshots stay")
    assert len(scan(server, kind)) == 10

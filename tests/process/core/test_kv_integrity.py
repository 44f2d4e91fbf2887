"""A corrupt KV store or snapshot is detected, and never replaces or deletes the last good copy of the rows."""

import json
import pathlib
import re
import shutil
import socket
import struct

import pytest

import wire
from damage import SHORT_CHANGELOG, KeyedRows, document_path, flip_bit, snapshot_files, snapshots
from harness import find, poll
from ports import free_port

COMMIT_KV_SNAPSHOT = 1022
SCRUB = {"strom.scrub.interval": "200 ms"}


class Site:
    """A standalone server with one primary-key table, which takes snapshots only on request."""

    def __init__(self, make_server, options=None, properties=None):
        self.control = free_port()
        defaults = {"kv.snapshot.interval": "0 s", "strom.scrub.interval": "0 s", "strom.test.control-port": self.control}
        self.server = make_server({**SHORT_CHANGELOG, **defaults, **(options or {})})
        self.remote = self.server.directory / "remote"
        self.server.with_options({"remote.data.dir": self.remote}).start()
        with self.server.client() as client:
            self.rows = KeyedRows(client, self.server.client, "db.t", properties)
        self.store = pathlib.Path(self.server.options["data.dir"]) / f"db/t-{self.rows.id}/kv-0"

    def try_snapshot(self):
        with socket.create_connection(("127.0.0.1", self.control), 30) as connection:
            connection.sendall(f"snapshot {self.rows.id} - 0\n".encode())
            return connection.makefile().readline().strip()

    def snapshot(self):
        response = self.try_snapshot()
        assert re.fullmatch(r"ok \d+", response), response
        return snapshots(self.remote, self.rows)[-1]

    def fill(self):
        """Three snapshots, so that the start of the changelog is deleted. All contain the first SST file."""
        for first in (0, 500, 1000):
            self.rows.put(range(first, first + 500), "row")
            self.snapshot()
        self.rows.wait_for_gap()
        return self

    def restart(self):
        self.server.start()
        poll(self.is_led, "the bucket has no leader")

    def is_led(self):
        with self.server.client() as client:
            health = client.health()
        return health.led == health.buckets

    def oldest_sst(self):
        return min(self.store.glob("db/*.sst"))

    def manifest(self):
        return self.store / "db" / (self.store / "db/CURRENT").read_text().strip()

    def wait_for_log(self, text):
        self.server.wait_for(lambda: text in self.server.text(), f"did not log '{text}'", 15)

    def wait_for_cleanup(self):
        poll(lambda: len(find(self.remote, "kv/**/snap-*")) <= 2, "expired snapshots were not deleted")

    def expect_restorable(self):
        """The remote files and the changelog alone have all rows."""
        self.server.kill()
        shutil.rmtree(self.store)
        self.server.start()
        self.rows.expect_all()


def record_starts(manifest):
    """A record has a 4-byte checksum, a 2-byte length and a type."""
    content, starts, at = manifest.read_bytes(), [], 0
    while at < len(content):
        starts.append(at)
        at += 7 + struct.unpack_from("<H", content, at + 4)[0]
    return starts


def strip_member(path, member, checksum=None):
    """Rewrites a JSON file as earlier versions wrote it."""
    document = json.loads(path.read_text())
    document.pop(member, None)
    document.pop(checksum, None)
    text = json.dumps(document, separators=(",", ":"))
    path.write_text(f'{text[:-1]},"{checksum}":{wire.crc32c(text[:-1].encode())}}}\n' if checksum else text)


@pytest.mark.parametrize("mark", ["current", "without_manifest"])
def test_corrupt_manifest_length_does_not_empty_a_compacted_store(make_server, mark):
    site = Site(make_server)
    for turn in range(7):
        site.rows.put(range(turn, 700, 7), "row")
        site.snapshot()
    poll(lambda: len(list(site.store.glob("db/*.sst"))) < 6, "no compaction ran")
    site.server.stop()
    if mark == "without_manifest":
        strip_member(site.store / "state.mark", "manifest", "crc32c")
    intact = site.server.directory / "intact"
    shutil.copytree(site.store, intact)
    site.restart()
    site.rows.expect_all()
    assert "discarding" not in site.server.text()
    # The records before the first SST file describe a valid, empty store.
    for start in record_starts(intact / "db" / (intact / "db/CURRENT").read_text().strip())[:6]:
        site.server.kill()
        shutil.rmtree(site.store)
        shutil.copytree(intact, site.store)
        flip_bit(site.manifest(), start + 5, bit=6)
        site.server.start()
        site.rows.expect_all()


@pytest.mark.parametrize("file", ["manifest", "missing_sst"])
def test_files_lost_under_an_open_store_are_not_uploaded(make_server, file):
    site = Site(make_server).fill()
    if file == "manifest":
        flip_bit(site.manifest(), record_starts(site.manifest())[2] + 5, bit=6)
    else:
        site.oldest_sst().unlink()
    site.rows.put([2000], "new")
    assert site.try_snapshot().startswith("error")
    site.wait_for_log("restored a snapshot")
    site.rows.expect_all()
    site.snapshot()
    site.expect_restorable()


def test_corrupt_sst_is_not_uploaded(make_server):
    site = Site(make_server).fill()
    site.server.stop()
    flip_bit(site.oldest_sst(), 100)
    site.restart()
    site.rows.put([2000], "new")
    assert "is corrupt" in site.try_snapshot()
    for key in (2001, 2002):
        site.rows.expect_all()
        site.rows.put([key], "new")
        site.snapshot()
    site.expect_restorable()


@pytest.mark.parametrize("read", ["scan", "lookup"])
def test_corruption_found_by_a_read_starts_a_rebuild(make_server, read):
    site = Site(make_server).fill()
    site.server.stop()
    flip_bit(site.oldest_sst(), 100)
    site.restart()
    with site.server.client() as client, pytest.raises(wire.ServerError, match="corrupt"):
        table = site.rows.table.with_client(client)
        table.first() if read == "scan" else table.lookup([(key,) for key in range(500)])
    site.wait_for_log("restored a snapshot")
    site.rows.expect_all()


def test_scrub_finds_a_corrupt_sst_that_nothing_reads(make_server):
    site = Site(make_server, SCRUB).fill()
    flip_bit(site.oldest_sst(), 100)
    site.wait_for_log("restored a snapshot")
    site.rows.expect_all()
    assert not (site.store / "discarded").exists()


def test_corrupt_store_is_kept_while_no_snapshot_can_replace_it(make_server):
    site = Site(make_server).fill()
    site.server.stop()
    flip_bit(site.manifest(), 10)
    files = {path.name: path.read_bytes() for path in site.store.glob("db/*.sst")}
    away = (site.remote / "kv").rename(site.server.directory / "away")
    site.server.start()
    site.wait_for_log("bucket is offline")
    assert site.rows.read() is not None
    assert not site.is_led()
    assert {path.name: path.read_bytes() for path in site.store.glob("discarded/db/*.sst")} == files
    away.rename(site.remote / "kv")
    site.rows.expect_all()


def test_cleanup_keeps_shared_files_after_the_remote_directory_moved(make_server):
    site = Site(make_server).fill()
    site.server.stop()
    moved = site.remote.rename(site.server.directory / "moved")
    site.remote.symlink_to(moved)
    site.server.options["remote.data.dir"] = site.remote = moved
    site.restart()
    for key in (2000, 2001):
        site.rows.put([key], "new")
        newest = site.snapshot()
    site.wait_for_cleanup()
    assert all(path.exists() for path in snapshot_files(newest).values())
    site.expect_restorable()


@pytest.mark.parametrize("changed", [True, False])
def test_lost_remote_files_are_uploaded_again(make_server, changed):
    site = Site(make_server).fill()
    site.wait_for_cleanup()
    shutil.rmtree(site.remote / "kv")
    if changed:
        site.rows.put([2000], "new")
    assert all(path.exists() for path in snapshot_files(site.snapshot()).values())
    site.expect_restorable()


def test_scrub_replaces_a_corrupt_file_that_all_snapshots_share(make_server):
    site = Site(make_server, SCRUB).fill()
    flip_bit(snapshot_files(snapshots(site.remote, site.rows)[-1])[site.oldest_sst().name], 100)
    site.wait_for_log("snapshot scrub found a corrupt file")
    site.snapshot()
    assert site.try_snapshot() == "ok none"
    site.expect_restorable()


@pytest.mark.parametrize(("content", "reason"), [(None, "is missing"), (b"short", "has 5 bytes")])
def test_coordinator_rejects_a_snapshot_without_its_files(make_server, content, reason):
    site = Site(make_server).fill()
    document = snapshots(site.remote, site.rows)[-1]
    document.pop("document_crc32c", None)
    document["snapshot_id"] = 9
    document["snapshot_location"] = str(document_path(document).parent.with_name("snap-9"))
    handle = document["kv_snapshot_handle"]["shared_file_handles"][0]["kv_file_handle"]
    handle["path"] += "-other"
    if content:
        pathlib.Path(handle["path"]).write_bytes(content)
    request = wire.text(1, json.dumps(document)) + wire.number(2, 0) + wire.number(3, 0)
    with site.server.client() as client, pytest.raises(wire.ServerError, match=reason):
        client.call(COMMIT_KV_SNAPSHOT, request)
    assert not document_path(document).exists()


@pytest.mark.parametrize(("member", "checksummed"), [("log_offset", True), ("row_count", True), ("log_offset", False)])
def test_snapshot_with_a_changed_number_is_skipped(make_server, member, checksummed):
    site = Site(make_server).fill()
    site.rows.put(range(2000, 2010), "new")
    path = document_path(snapshots(site.remote, site.rows)[-1])
    if not checksummed:
        strip_member(path, "document_crc32c")
    flip_bit(path, path.read_text().index(f'"{member}":1500') + len(f'"{member}":150'))
    site.expect_restorable()
    assert "failed to restore snapshot" in site.server.text()


def test_snapshot_that_was_uploaded_corrupt_is_skipped(make_server):
    site = Site(make_server).fill()
    document = snapshots(site.remote, site.rows)[-1]
    del document["kv_snapshot_handle"]["shared_file_handles"][-1]["kv_file_handle"]["crc32c"]
    document.pop("document_crc32c", None)
    document_path(document).write_text(json.dumps(document))
    flip_bit(document["kv_snapshot_handle"]["shared_file_handles"][-1]["kv_file_handle"]["path"], 100)
    site.expect_restorable()
    assert "failed to restore snapshot" in site.server.text()


@pytest.mark.parametrize("snapshot", ["intact", "missing"])
def test_stale_store_prefers_a_small_snapshot_to_a_long_replay(make_server, snapshot):
    site = Site(make_server, {"log.segment.file-size": "1mb"}, {"table.log.ttl": "1 d"})
    site.rows.put(range(10), "old")
    site.server.stop()
    stale = shutil.copytree(site.store, site.server.directory / "stale")
    site.restart()
    for turn in range(10):  # an update also logs the previous row
        site.rows.put(range(10), f"{turn}" + "x" * 30_000)
    offset = site.snapshot()["log_offset"]
    site.rows.put([10], "after the snapshot")
    site.server.stop()
    shutil.rmtree(site.store)
    stale.rename(site.store)
    if snapshot == "missing":
        shutil.rmtree(site.remote / "kv")
    site.server.start()
    site.rows.expect_all()
    replayed_from = re.search(r"replayed the changelog .* from=(\d+)", site.server.text()).group(1)
    assert int(replayed_from) == (offset if snapshot == "intact" else 10)

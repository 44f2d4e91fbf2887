"""A KV snapshot is lost only if it is absent or corrupt, and an accepted loss keeps its files for a while."""

import contextlib
import json
import shutil

import pytest

from cli import run, strom
from harness import poll
from lost_logs import KEYED, create, data_of, fill, flip_bit, keys, log_of, refusal, run_remedy, segments
from restoring import restore, storage
from simulated_store import error
from status_api import await_green, await_issue
from store_relay import StoreRelay

SNAPSHOTS = {"kv.snapshot.interval": "100ms"}
TIERED = {"log.segment.file-size": "1kb", "remote.log.task-interval-duration": "200ms", "log.retention.check-interval": "100ms",
          "log.retention.roll-active-segment.enabled": "false"}  # The older snapshot and its changelog stay.
ACCEPT = ("cluster", "elect", "t", 0, "--accept-loss")


class Archive:
    """A store that returns `status` for reads of the files whose paths contain `part`."""

    def __init__(self, store, stack):
        self.store, self.front, self.status, self.part = store, store, None, "/shared/"
        if store.name == "azurite":
            self.front = stack.enter_context(StoreRelay(store))
            body = "<Error><Code>BlobArchived</Code></Error>"
            self.front.reject = lambda head: self.rejects(*head.split()[:2]) and (self.status, body)
        else:
            serve = store.respond
            store.respond = lambda one: error(self.status, "BlobArchived") if self.rejects(one.method, one.path) else serve(one)

    def rejects(self, method, target):
        return self.status and method == "GET" and self.part in target.partition("?")[0]

    def newest_snapshot(self):
        """Returns the keys of its files."""
        stored = self.store.objects("root/kv/")
        documents = [self.store.read(key).decode() for key in stored if key.endswith("/_METADATA")]
        newest = max(documents, key=lambda text: json.loads(text)["snapshot_id"])
        return {key for key in stored if key in newest}

    def segment_bases(self):
        return [int(key[-24:-4]) for key in self.store.objects("root/log/") if key.endswith(".log")]


@pytest.fixture
def make_archive(make_store):
    with contextlib.ExitStack() as stack:
        yield lambda name="oss": Archive(make_store(name), stack)


def upsert_and_snapshot(server, first, end):
    """Every key is new, so the changelog ends at offset `end`."""
    seen = len(server.text())
    fill(server, "t", first, end, "upsert")
    server.wait_for(
        lambda: any("took a snapshot" in line and f" offset={end} " in line for line in server.text()[seen:].splitlines()),
        f"took no snapshot at offset {end}",
    )


def with_partial_changelog(make_server, archive):
    """Returns a server with 100 rows, whose remote changelog has lost its start to retention."""
    server = make_server(archive.front.options() | SNAPSHOTS | TIERED).start()
    create(server, "t", *KEYED, "--set", "table.log.ttl=1s")
    upsert_and_snapshot(server, 0, 20)
    fill(server, "t", 20, 40, "upsert")
    upsert_and_snapshot(server, 40, 60)
    server.stop()
    # The last snapshot follows two segments, so the one before it keeps the first of them from expiring.
    fill(server.with_options({"kv.snapshot.interval": "0s"}).start(), "t", 60, 80, "upsert")
    fill(server, "t", 80, 99, "upsert")
    server.stop()
    upsert_and_snapshot(server.with_options(SNAPSHOTS).start(), 99, 100)
    poll(lambda: min(archive.segment_bases(), default=0) > 0, "the remote changelog keeps its start", 60)
    return server


def lose_disk(server):
    server.kill()
    shutil.rmtree(log_of(data_of(server)).parent)


def await_scan_error(server, phrase):
    poll(lambda: phrase in run(server, "scan", "t", "--timeout", "1s").stderr, f"no scan reports {phrase}", 60)


@pytest.mark.parametrize(
    ("name", "status", "is_tiered"),
    [("oss", 409, True), ("oss", 416, False), pytest.param("azurite", 409, False, marks=pytest.mark.full)],
)
def test_accepting_a_loss_keeps_an_unreadable_snapshot(make_server, make_archive, name, status, is_tiered):
    archive = make_archive(name)
    if is_tiered:
        server = with_partial_changelog(make_server, archive)
    else:
        server = make_server(archive.front.options() | SNAPSHOTS).start()
        create(server, "t", *KEYED)
        upsert_and_snapshot(server, 0, 100)
    lose_disk(server)
    files = archive.newest_snapshot()
    assert any("/shared/" in key for key in files)
    archive.status = status
    refusal(server.start())
    run(server, *ACCEPT, "--timeout", "3s")
    assert files <= set(archive.store.objects())
    await_issue(server, "kv_snapshot_unreadable", "fluss.t bucket 0", f"HTTP {status} BlobArchived")
    await_scan_error(server, f"The last attempt to accept it failed: failed to read {archive.store.root()}")
    message = refusal(server)
    archive.status = None
    run_remedy(server, message)
    assert keys(server, "t") == list(range(100))
    assert files <= set(archive.store.objects())
    await_green(server)
    server.stop()


@pytest.mark.parametrize("status", [409, 503])
def test_a_lost_kv_store_waits_for_its_snapshot(make_server, make_archive, status):
    archive = make_archive()
    server = with_partial_changelog(make_server, archive)
    poll(lambda: int(segments(log_of(data_of(server)))[0].stem) > 0, "the local changelog keeps its start")
    server.kill()
    shutil.rmtree(log_of(data_of(server)).with_name("kv-0"))
    archive.status = status
    await_issue(server.start(), "kv_snapshot_unreadable", f"HTTP {status} BlobArchived")
    assert "there is no snapshot" not in server.text()
    archive.status = None
    await_green(server)
    assert keys(server, "t") == list(range(100))
    server.stop()


def test_an_unreadable_changelog_is_no_reason_to_discard_rows(make_server, make_archive):
    archive = make_archive()
    server = make_server(archive.front.options() | SNAPSHOTS | TIERED).start()
    create(server, "t", *KEYED, "--set", "table.log.tiered.local-segments=1")
    for first in range(0, 60, 20):
        upsert_and_snapshot(server, first, first + 20)
    poll(lambda: int(segments(log_of(data_of(server)))[0].stem) > 0, "the local changelog keeps its start")
    server.kill()
    shutil.rmtree(log_of(data_of(server)).with_name("kv-0"))
    for key in archive.store.objects("root/kv/"):
        archive.store.delete(key)
    archive.status, archive.part = 409, ".manifest"
    await_scan_error(server.start(), "HTTP 409")
    assert "discard all rows" not in server.text()
    archive.status = None
    assert keys(server, "t") == list(range(60))
    server.stop()


def test_a_bucket_with_only_the_end_of_its_changelog_restarts_empty_on_request(make_server, make_archive):
    archive = make_archive()
    server = with_partial_changelog(make_server, archive)
    lose_disk(server)
    for key in archive.store.objects("root/kv/"):
        archive.store.delete(key)
    refusal(server.start())
    run(server, *ACCEPT, "--timeout", "3s")
    await_scan_error(server, "move its log directory away and accept the loss")
    server.stop()
    shutil.move(log_of(data_of(server)), server.directory / "discarded")
    run_remedy(server, refusal(server.start()))
    fill(server, "t", 200, 210, "upsert")
    assert keys(server, "t") == list(range(200, 210))
    server.stop()
    shutil.rmtree(log_of(data_of(server)).with_name("kv-0"))
    assert keys(server.start(), "t") == list(range(200, 210))
    server.stop()


@pytest.mark.parametrize("ending", ["keep time", "purge"])
def test_a_discarded_snapshot_keeps_its_files(make_server, ending):
    """The bucket continues at the older snapshot, which shares a file with the discarded one, and then expires."""
    server = make_server(SNAPSHOTS | {"strom.orphans.keep-time": "2s" if ending == "keep time" else "1h"}).start()
    create(server, "t", *KEYED)
    upsert_and_snapshot(server, 0, 10)
    (remote,) = data_of(server).glob("remote.data/kv/fluss/t-*/0")
    older = set(remote.glob("shared/*"))
    upsert_and_snapshot(server, 10, 20)
    lose_disk(server)
    own = set(remote.glob("shared/*")) - older
    flip_bit(min(own))
    discarded = max(remote.glob("snap-*"))
    files = {file: file.read_bytes() for file in (*older, *own, *discarded.iterdir())}
    run_remedy(server, refusal(server.start()))
    assert keys(server, "t") == list(range(10))
    upsert_and_snapshot(server, 10, 20)
    # A file of another size is uploaded again, so later snapshots no longer refer to it.
    server.stop()
    files[min(older)] += b"!"
    min(older).write_bytes(files[min(older)])
    server.start()
    for first in range(20, 50, 10):
        upsert_and_snapshot(server, first, first + 10)
    poll(lambda: len(set(remote.glob("snap-*")) - {discarded}) == 2, "expired snapshots stay")
    assert not any(min(older).name in (one / "_METADATA").read_text() for one in set(remote.glob("snap-*")) - {discarded})
    assert keys(server, "t") == list(range(50))
    if ending == "purge":
        assert {file: file.read_bytes() for file in files} == files
        strom(server, "table", "drop", "t", "--purge")
    poll(lambda: not any(file.exists() for file in (*older, *own, discarded)), "the discarded snapshot stays")


@pytest.mark.parametrize("fails_at_first", [False, True])
def test_a_snapshot_without_a_keep_time_is_marked_while_a_backup_defers_its_deletion(make_server, tmp_path, fails_at_first):
    server = make_server(storage(tmp_path, backup=False) | SNAPSHOTS | {"strom.orphans.keep-time": "0s"}).start()
    create(server, "t", *KEYED)
    upsert_and_snapshot(server, 0, 10)
    lose_disk(server)
    (remote,) = tmp_path.glob("remote/kv/fluss/t-*/0")
    flip_bit(min(remote.glob("shared/*")))
    obstacles = [snapshot / "_DISCARDED" for snapshot in remote.glob("snap-*") if fails_at_first]
    for obstacle in obstacles:
        obstacle.mkdir()
    run_remedy(server, refusal(server.with_options(storage(tmp_path) | {"strom.backup.interval": "1h"}).start()))
    for obstacle in obstacles:
        server.wait_for(lambda: "failed to mark a discarded snapshot" in server.text(), "does not try to mark the snapshot")
        obstacle.rmdir()
    poll(lambda: any(remote.glob("snap-*/_DISCARDED")), "the snapshot is not marked")


@pytest.mark.parametrize("is_repaired", [True, False])
def test_a_restore_skips_a_discarded_snapshot(make_server, tmp_path, is_repaired):
    """Without a backup directory, the restored metadata does not know that other rows have taken the snapshot's offsets."""
    server = make_server(storage(tmp_path, backup=False) | SNAPSHOTS).start()
    create(server, "t", *KEYED)
    upsert_and_snapshot(server, 0, 10)
    lose_disk(server)
    (remote,) = tmp_path.glob("remote/kv/fluss/t-*/0")
    damaged = min(remote.glob("shared/*"))
    intact = damaged.read_bytes()
    flip_bit(damaged)
    run_remedy(server, refusal(server.with_options(TIERED | {"kv.snapshot.interval": "0s"}).start()))
    fill(server, "t", 100, 110, "upsert")
    fill(server, "t", 110, 130, "upsert")
    fill(server, "t", 130, 150, "upsert")

    def is_uploaded():
        with contextlib.suppress(FileNotFoundError):
            manifests = [json.loads(path.read_text()) for path in tmp_path.glob("remote/log/fluss/t-*/0/*/*.manifest")]
            return any(segment["end_offset"] >= 30 for one in manifests for segment in one["remote_log_segments"])

    poll(is_uploaded, "the new rows are not uploaded")
    poll(lambda: any(remote.glob("snap-*/_DISCARDED")), "the snapshot is not marked")
    server.kill()
    shutil.rmtree(data_of(server))
    if is_repaired:
        damaged.write_bytes(intact)
    restore(server)
    assert keys(server.start(), "t") == list(range(100, 130))
    server.stop()

"""Files that remote storage loses are noticed, uploaded again where a copy exists, and otherwise given up on command."""

import json
import shlex
import shutil

import pytest

import lake
import wire
from cli import run, scan, strom, write
from harness import error_of, expect, find, poll
from rows import Table
from snapshot_steps import snapshot_files, wait_for_snapshot
from status_api import health_issues, status
from tiering import ONE_LOCAL, TIERING, append, assert_whole, batch, local_bases, manifest, manifest_path, wait_until_tiered
from way import Way

BATCHES = 40
ALL_LOCAL = {"table.log.tiered.local-segments": "100"}


def loss_message(port):
    def messages():
        return [issue["message"] for issue in status(port, "Cluster").get("issues", []) if issue["code"] == "remote_log_lost"]

    found = []
    poll(lambda: found.extend(messages()) or found, "health shows no loss")
    return found[0]


def wait_until_green(port):
    poll(lambda: health_issues(port) == [], "health is not green")


def accept(target, message):
    """Runs the command in the message, and returns the ranges that it gave up."""
    command = shlex.split(message.split("`")[1])[1:]
    report = json.loads(strom(target, *command, "--output", "json"))
    return [(one["first_offset"], one["last_offset"], one["state"]) for one in report.get("given_up", [])]


def flip(path, position):
    content = bytearray(path.read_bytes())
    content[position] ^= 1
    path.write_bytes(content)


class Site:
    """A server with the table t, all of whose closed segments are uploaded."""

    def __init__(self, server, properties):
        self.server, self.data = server, server.options["data.dir"]
        with server.client() as client:
            self.table = client.new_table("fluss.t", properties=properties)
            append(client, self.table, range(BATCHES))
        self.wait_for_uploads()
        if properties == ONE_LOCAL:
            wait_until_tiered(self.data)
        with server.client() as client:
            self.manifest = manifest_path(client, self.table)
            self.segments = manifest(client, self.table)["remote_log_segments"]
        self.directory = self.manifest.parent.parent

    def wait_for_uploads(self):
        end = local_bases(self.data)[-1]
        poll(lambda: f" end={end}\n" in self.server.text(), "the segments are not uploaded")

    def records(self, index):
        segment = self.segments[index]
        return self.directory / segment["segment_id"] / f"{segment['start_offset']:020}.log"

    def offsets(self, index):
        return self.segments[index]["start_offset"], self.segments[index]["end_offset"] - 1

    def assert_continues_from(self, start):
        """The log has every batch from `start` on, and new segments are uploaded."""
        with self.server.client() as client:
            client.wait_until_served(self.table)
            append(client, self.table, range(BATCHES, BATCHES + 10))
            wait_until_tiered(self.data)
            assert client.offset(self.table, wire.EARLIEST) == start
            found = [(one.base, one.checked) for one in client.read(self.table, at=start)]
        assert found == [(2 * n, wire.Batch(batch(n)).checked) for n in range(start // 2, BATCHES + 10)]
        wait_until_green(self.server.port)


@pytest.fixture
def start(make_server, tmp_path):
    return lambda options=None: make_server({**TIERING, "remote.data.dir": tmp_path / "remote", **(options or {})}).start()


@pytest.fixture
def site(start):
    return Site(start(), ONE_LOCAL)


@pytest.mark.parametrize("index", [0, 2, -1])
def test_missing_segment_is_reported_and_given_up(site, index):
    first, last = site.offsets(index)
    site.server.stop()
    site.records(index).unlink()
    message = loss_message(site.server.start().port)
    expect(message, f"fluss.t bucket 0 has lost offsets {first} to {last}")
    assert f"lost offsets {first} to {last}" in run(site.server, "doctor").stdout
    poll(lambda: "remote log has lost offsets" in site.server.text(), "the loss is not logged")
    intact = [(0, first - 1, "intact")] if first else []
    assert accept(site.server, message) == [*intact, (first, last, "lost")]
    assert accept(site.server, message) == []
    site.assert_continues_from(last + 1)
    assert site.records(0).exists() == bool(first)


def test_loss_clears_when_the_files_come_back(site, tmp_path):
    directory = site.records(1).parent
    directory.rename(tmp_path / "away")
    loss_message(site.server.port)
    (tmp_path / "away").rename(directory)
    wait_until_green(site.server.port)
    site.assert_continues_from(0)


def test_truncated_segment_keeps_its_whole_batches_readable(site):
    path = site.records(0)
    with path.open("r+b") as file:
        file.truncate(2 * len(batch(0)) + 7)
    message = loss_message(site.server.port)
    with site.server.client() as client:
        assert_whole(wire.batches_of(client.fetch(site.table, 0)), 2)
        expect(error_of(lambda: client.fetch(site.table, 4)).message, "are lost")
    last = site.offsets(0)[1]
    assert accept(site.server, message) == [(0, 3, "intact"), (4, last, "lost")]
    site.assert_continues_from(last + 1)


@pytest.mark.parametrize("finder", ["read", "scrub"])
def test_corrupt_batch_is_given_up_alone(site, finder):
    """The file does not look rewritten, so that only reading it shows the corruption."""
    site.server.stop()
    flip(site.records(0), 100)
    for hint in site.records(0).parent.glob("*index"):
        hint.touch()
    if finder == "read":
        site.server.with_options({"remote.log.task-interval-duration": "1h"}).start()
        with site.server.client() as client:
            client.wait_until_served(site.table)
            error_of(lambda: client.fetch(site.table, 0))
    else:
        site.server.with_options({"strom.scrub.interval": "200ms"}).start()
    loss_message(site.server.port)
    site.server.stop()
    site.server.with_options({**TIERING, "strom.scrub.interval": "0s"}).start()
    assert accept(site.server, loss_message(site.server.port)) == [(0, 1, "lost")]
    site.assert_continues_from(2)


@pytest.mark.parametrize("damage", ["missing", "truncated", "without a segment"])
def test_lost_manifest_is_rebuilt(site, damage):
    site.server.stop()
    document = json.loads(site.manifest.read_text())
    del document["remote_log_segments"][1]
    site.manifest.unlink()
    if damage != "missing":
        site.manifest.write_text(json.dumps(document)[: 50 if damage == "truncated" else None])
    site.server.start()
    poll(lambda: "committed a repaired remote log" in site.server.text(), "the manifest is not rebuilt")
    site.assert_continues_from(0)


def test_emptied_directory_is_given_up(site):
    site.server.stop()
    shutil.rmtree(site.directory)
    message = loss_message(site.server.start().port)
    assert not site.directory.exists()
    last = site.offsets(-1)[1]
    assert accept(site.server, message) == [(0, last, "lost")]
    site.assert_continues_from(last + 1)


def test_rolled_back_directory_recovers_when_it_is_restored(site, tmp_path):
    shutil.copytree(site.directory, tmp_path / "old")
    with site.server.client() as client:
        append(client, site.table, range(BATCHES, 2 * BATCHES))
    wait_until_tiered(site.data)
    site.server.stop()
    site.directory.rename(tmp_path / "new")
    (tmp_path / "old").rename(site.directory)
    message = loss_message(site.server.start().port)
    expect(message, f"lost offsets {site.offsets(-1)[1] + 1} to {local_bases(site.data)[0] - 1}")
    for path in [*(tmp_path / "new").glob("metadata/*"), *(tmp_path / "new").iterdir()]:
        target = site.directory / path.relative_to(tmp_path / "new")
        if not target.exists():
            path.rename(target)
    wait_until_green(site.server.port)
    with site.server.client() as client:
        assert_whole(client.read(site.table), 2 * BATCHES)


@pytest.mark.parametrize("damage", ["single files", "everything"])
def test_local_segments_are_uploaded_again(start, damage):
    site = Site(start(), ALL_LOCAL)
    site.server.stop()
    if damage == "everything":
        shutil.rmtree(site.directory)
    else:
        site.records(0).unlink()
        site.records(1).write_bytes(site.records(1).read_bytes()[:-1])
        site.records(2).with_suffix(".index").unlink()
    site.server.start()
    strom(site.server, "table", "alter", "t", "--set", "table.log.tiered.local-segments=1")
    site.assert_continues_from(0)
    assert damage == "everything" or site.records(2).with_suffix(".index").exists()
    assert "has lost offsets" not in site.server.text()


def test_unmounted_directory_is_no_loss(site, tmp_path):
    (tmp_path / "remote").rename(tmp_path / "away")
    poll(lambda: health_issues(site.server.port) == ["remote_storage_unshared"], "health does not show the outage")
    result = run(site.server, "cluster", "elect", "t", "0", "--accept-loss")
    expect(result.stderr, "the remote log was not checked")
    (tmp_path / "away").rename(tmp_path / "remote")
    site.assert_continues_from(0)
    assert "missing or corrupt" not in site.server.text()


def test_lake_tiering_goes_on_after_an_accepted_loss(start, tmp_path):
    server = start()
    strom(server, "table", "create", "t", "--column", "k INT", "--column", "v STRING", "--set",
          "table.log.tiered.local-segments=1", "--set", "table.log.arrow.compression.type=none")  # fmt: skip
    rows = [{"k": k, "v": "x" * 100} for k in range(200)]
    for first in range(0, 200, 50):
        write(server, "append", "t", rows[first : first + 50])
    wait_until_tiered(server.options["data.dir"])
    [oldest] = find(tmp_path, f"remote/log/**/{0:020}.log")
    shutil.rmtree(oldest.parent)
    [(_, last, _)] = accept(server, loss_message(server.port))
    strom(server, "table", "alter", "t", "--set", "table.datalake.enabled=true", "--set", "strom.lake.accept-gaps=true")
    lake.sync(server, "t")
    assert scan(server, "t") == rows[last + 1 :]


def test_lost_kv_snapshot_is_replaced_or_reported(start, tmp_path):
    server = start({"kv.snapshot.interval": "100ms"})
    with server.client() as client:
        table = Table(client, "fluss.t", {"k": "INTEGER", "v": "STRING"}, key=["k"])
        end = table.put([(1, "one")])
        lost = wait_for_snapshot(client, end, "fluss.t")
    server.stop()
    shutil.rmtree(tmp_path / "remote/kv")
    (tmp_path / "remote/kv").write_text("not a directory")
    server.start()
    poll(lambda: health_issues(server.port) == ["kv_snapshot_lost"], "health does not show the loss")
    (tmp_path / "remote/kv").unlink()
    wait_until_green(server.port)
    with server.client() as client:
        replacement = wait_for_snapshot(client, end, "fluss.t")
        assert replacement > lost
        assert snapshot_files(client, table, replacement)


def test_cluster_reports_and_gives_up_a_loss(make_cluster):
    cluster = make_cluster(TIERING, servers=2)
    with cluster.client() as client:
        client.create_table("fluss.t", properties={**ONE_LOCAL, "table.replication.factor": "2"})
        table, way = client.table_id("fluss.t"), Way(cluster, "fluss.t")
    writer = way.ask(wire.Client.init_writer, "fluss.t")
    for number in range(BATCHES):
        way.ask(wire.Client.produce, table, batch(number, writer, number))
    for name in cluster.tablet_servers():
        wait_until_tiered(cluster.home / name / "data")
    [oldest] = find(cluster.home, f"remote/log/**/{0:020}.log")
    shutil.rmtree(oldest.parent)
    [(first, last, _)] = accept(cluster, loss_message(cluster.port))
    assert first == 0
    cluster.wait_until_in_sync()
    cluster.end(cluster.leader("fluss.t")[0])
    assert way.ask(wire.Client.offset, table, wire.EARLIEST) == last + 1
    assert way.ask(wire.Client.read, table, 0, None, last + 1)[-1].next == 2 * BATCHES


@pytest.mark.full
def test_loss_on_s3(start, minio):
    server = start(minio.options())
    with server.client() as client:
        table = client.new_table("fluss.t", properties=ONE_LOCAL)
        append(client, table, range(BATCHES))
    wait_until_tiered(server.options["data.dir"])
    server.stop()
    for key in minio.objects("root/log/"):
        if key.endswith((".manifest", f"/{0:020}.log")):
            minio.request("DELETE", f"/{minio.bucket}/{key}")
    [(first, last, _)] = accept(server, loss_message(server.start().port))
    wait_until_green(server.port)
    with server.client() as client:
        assert (first, client.offset(table, wire.EARLIEST)) == (0, last + 1)
        assert client.offset(table, wire.BY_TIME, timestamp=0) == last + 1

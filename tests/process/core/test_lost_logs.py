"""A log without another replica that is missing, rolled back or cut is never served as if it were complete."""

import shutil

import pytest

from cli import failure, run, scan, strom
from harness import expect, poll
from lost_logs import (
    KEYED,
    SMALL_SEGMENTS,
    create,
    data_of,
    fill,
    flip_bit,
    keys,
    log_of,
    refusal,
    remove_segment,
    replace,
    run_remedy,
    segments,
)
from s3_relay import RejectingRelay
from status_api import health_status, wait_for_health

SNAPSHOTS = {"kv.snapshot.interval": "100 ms"}


def wait_for_snapshot(server, offset):
    server.wait_for(
        lambda: any("took a snapshot" in line and f" offset={offset} " in line for line in server.text().splitlines()),
        f"took no snapshot at offset {offset}",
    )


def shorten(file):
    file.write_bytes(file.read_bytes()[:-100])


# How the log of 100 rows in five segments is damaged, and the keys that are left once the loss is accepted.
DAMAGE = {
    "bucket directory": (shutil.rmtree, range(0)),
    "table directory": (lambda log: shutil.rmtree(log.parent), range(0)),
    "database directory": (lambda log: shutil.rmtree(log.parent.parent), range(0)),
    "first segment": (lambda log: remove_segment(segments(log)[0]), range(20, 100)),
    "second segment": (lambda log: remove_segment(segments(log)[1]), range(40, 100)),
    "fourth segment": (lambda log: remove_segment(segments(log)[3]), range(60)),
    "last segment": (lambda log: remove_segment(segments(log)[-1]), range(80)),
    "end of a closed segment": (lambda log: shorten(segments(log)[1]), range(40, 100)),
    "end of the last segment": (lambda log: shorten(segments(log)[-1]), range(80)),
}


@pytest.mark.parametrize("removed", DAMAGE)
def test_offline_until_the_loss_is_accepted(make_server, removed):
    damage, left = DAMAGE[removed]
    server = make_server(SMALL_SEGMENTS).start()
    create(server, "t")
    fill(server, "t", 0, 100, batches=5)
    server.stop()
    assert len(segments(log_of(data_of(server)))) == 5
    damage(log_of(data_of(server)))
    server.start().kill()  # a restart does not make the server forget
    message = refusal(server.start())
    assert "--accept-loss" in failure(server, "cluster", "elect", "t", "0")
    expect(run_remedy(server, message), rf"lost_rows +{100 - len(left)}\n")
    assert keys(server, "t") == list(left)
    assert health_status(server) == "green"
    fill(server, "t", 100, 101)
    server.kill()
    assert keys(server.start(), "t") == [*left, 100]


def test_a_log_is_expected_from_its_first_row_on(server):
    """The server is killed before any checkpoint; the remedy names the partition."""
    create(server, "t", "--partition-by", "v")
    strom(server, "append", "t", "--format", "json", stdin='{"k": 1, "v": "eu"}\n')
    server.kill()
    shutil.rmtree(log_of(data_of(server)))
    message = refusal(server.start())
    assert "strom cluster elect fluss.t 0 --partition v=eu --accept-loss" in message
    run_remedy(server, message)
    assert scan(server, "t") == []
    server.kill()
    shutil.rmtree(log_of(data_of(server)))
    refusal(server.start())  # accepting one loss does not accept the next


def test_restoring_the_files_ends_the_outage(server, tmp_path):
    create(server, "t")
    create(server, "other")
    fill(server, "other", 0, 10)
    fill(server, "t", 0, 50)
    log = log_of(data_of(server))
    shutil.copytree(log, tmp_path / "old")
    fill(server, "t", 50, 100)
    server.stop()
    shutil.copytree(log, tmp_path / "current")
    replace(log, tmp_path / "old")
    refusal(server.start())
    assert keys(server, "other") == list(range(10))
    server.stop()
    replace(log, tmp_path / "current")
    assert keys(server.start(), "t") == list(range(100))
    assert health_status(server) == "green"


def test_a_complete_backup_needs_no_operator(server, tmp_path):
    create(server, "t")
    fill(server, "t", 0, 50)
    server.stop()
    shutil.copytree(data_of(server), tmp_path / "backup")
    fill(server.start(), "t", 50, 100)
    server.stop()
    replace(data_of(server), tmp_path / "backup")
    assert keys(server.start(), "t") == list(range(50))
    assert health_status(server) == "green"


def test_accepting_a_loss_that_did_not_happen_loses_nothing(server):
    create(server, "t")
    create(server, "keyed", *KEYED)
    for table, command in (("t", "append"), ("keyed", "upsert")):
        fill(server, table, 0, 10, command=command)
        expect(strom(server, "cluster", "elect", table, "0", "--accept-loss"), r"lost_rows +0\n")
        server.wait_for(lambda table=table: f"in-sync leader table=fluss.{table} " in server.text(), "no loss epoch")
        fill(server, table, 10, 20, command=command)
        assert keys(server, table) == list(range(20))


def test_a_corrupt_segment_turns_health_red(make_server):
    server = make_server({**SMALL_SEGMENTS, "strom.scrub.interval": "200 ms"}).start()
    create(server, "t")
    fill(server, "t", 0, 100, batches=5)
    corrupt = segments(log_of(data_of(server)))[1]
    flip_bit(corrupt)
    wait_for_health(server, "red")
    assert len(scan(server, "t", "--from", "40")) == 60
    strom(server, "cluster", "elect", "t", "0", "--accept-loss")
    assert keys(server, "t") == list(range(40, 100))
    assert health_status(server) == "green"
    assert len(list(data_of(server).glob(f"orphaned.logs/**/{corrupt.name}"))) == 1


def test_a_disk_that_was_removed_for_good(make_server, tmp_path):
    server = make_server({"data.dirs": f"{tmp_path}/first,{tmp_path}/second"}).start()
    for table in ("kept", "t"):
        create(server, table)
        fill(server, table, 0, 10)
    server.stop()
    assert log_of(tmp_path / "second").is_dir()
    server.with_options({"data.dirs": f"{tmp_path}/first"}).start()
    run_remedy(server, refusal(server))
    assert (keys(server, "kept"), keys(server, "t")) == (list(range(10)), [])


def test_the_log_continues_at_a_snapshot_that_has_all_rows(make_server):
    server = make_server(SNAPSHOTS).start()
    create(server, "t", *KEYED)
    fill(server, "t", 0, 50, "upsert")
    wait_for_snapshot(server, 50)
    server.stop()
    shutil.rmtree(log_of(data_of(server)))
    assert keys(server.start(), "t") == list(range(50))
    assert health_status(server) == "green"
    fill(server, "t", 50, 60, "upsert")
    wait_for_snapshot(server, 60)
    server.kill()
    shutil.rmtree(log_of(data_of(server)).with_name("kv-0"))
    assert keys(server.start(), "t") == list(range(60))


def test_a_snapshot_that_lacks_rows_needs_the_operator(make_server):
    server = make_server(SNAPSHOTS).start()
    create(server, "t", *KEYED)
    fill(server, "t", 0, 50, "upsert")
    wait_for_snapshot(server, 50)
    server.stop()
    fill(server.with_options({"kv.snapshot.interval": "0 s"}).start(), "t", 50, 60, "upsert")
    server.stop()
    shutil.rmtree(log_of(data_of(server)))
    run_remedy(server, refusal(server.start()))
    assert keys(server, "t") == list(range(50))


def test_accepting_a_loss_keeps_snapshots_that_the_store_denies(make_server, minio):
    with RejectingRelay(minio) as relay:
        server = make_server(relay.options() | SNAPSHOTS).start()
        create(server, "t", *KEYED)
        fill(server, "t", 0, 50, command="upsert")
        wait_for_snapshot(server, 50)
        server.kill()
        shutil.rmtree(log_of(data_of(server)).parent)
        relay.reject = lambda request: (403, "AccessDenied") if "/_metadata " in request.head else None
        refusal(server.start())
        run(server, "cluster", "elect", "t", "0", "--accept-loss", "--timeout", "3s")
        server.wait_for(lambda: "The last attempt to accept it failed" in server.text(), "did not retry the bucket")
        message = refusal(server)
        assert "AccessDenied" in message
        relay.reject = lambda _: None
        run_remedy(server, message)
        assert keys(server, "t") == list(range(50))
        server.stop()


@pytest.mark.parametrize("returns", ["mount", "marker"])
def test_accepting_a_loss_keeps_snapshots_that_are_not_mounted(make_server, tmp_path, returns):
    remote, away = tmp_path / "remote", tmp_path / "away"
    server = make_server({"remote.data.dir": str(remote)} | SNAPSHOTS).start()
    create(server, "t", *KEYED)
    fill(server, "t", 0, 50, command="upsert")
    wait_for_snapshot(server, 50)
    server.kill()
    shutil.rmtree(log_of(data_of(server)).parent)
    remote.rename(away)
    remote.mkdir()
    refusal(server.start())
    run(server, "cluster", "elect", "t", "0", "--accept-loss", "--timeout", "3s")
    server.wait_for(lambda: "The last attempt to accept it failed" in server.text(), "did not retry the bucket")
    message = refusal(server)
    expect(message, "mount it", "copy .strom_cluster there")
    if returns == "marker":
        shutil.copy(data_of(server) / ".strom_cluster", remote)
    else:
        away.replace(remote)
    run_remedy(server, message)
    assert keys(server, "t") == ([] if returns == "marker" else list(range(50)))


def test_snapshots_of_an_abandoned_history_are_discarded(make_server, tmp_path):
    """The snapshot is unreadable when the loss is accepted. Its files return later, and must not count."""
    server = make_server(SNAPSHOTS).start()
    create(server, "t", *KEYED)
    fill(server, "t", 0, 50, "upsert")
    wait_for_snapshot(server, 50)
    server.stop()
    remote = data_of(server) / "remote.data/kv"
    remote.rename(tmp_path / "away")
    shutil.rmtree(log_of(data_of(server)))
    run_remedy(server, refusal(server.start()))
    wait_for_health(server, "green")
    fill(server, "t", 100, 130, "upsert")
    wait_for_snapshot(server, 30)
    server.kill()
    for snapshot in (tmp_path / "away").glob("**/snap-*"):
        shutil.copytree(snapshot, remote / snapshot.relative_to(tmp_path / "away"), dirs_exist_ok=True)
    shutil.rmtree(log_of(data_of(server)))
    run_remedy(server, refusal(server.start()))
    assert keys(server, "t") == list(range(100, 130))


@pytest.mark.parametrize("start", [80, 100], ids=["closed segments", "all segments"])
def test_expired_segments_are_no_loss(make_server, start):
    options = {"log.retention.check-interval": "50 ms", "log.replica.high-watermark.checkpoint-interval": "1 h"}
    if start == 80:
        options["log.retention.roll-active-segment.enabled"] = "false"
    server = make_server({**SMALL_SEGMENTS, "log.retention.check-interval": "1 h"}).start()
    create(server, "t", "--set", "table.log.ttl=1s")
    fill(server, "t", 0, 100, batches=5)
    server.stop()
    server.with_options(options).start()
    poll(lambda: [int(path.stem) for path in segments(log_of(data_of(server)))] == [start], "the segments do not expire")
    server.kill()
    assert keys(server.start(), "t") == list(range(start, 100))

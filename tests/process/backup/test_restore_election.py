"""No timeout, outdated ISR or second process decides which log leads, and a fenced server acknowledges nothing."""

import contextlib
import json
import re
import shlex
import shutil

import pytest

from cli import failure, run, strom, write
from copy_restores import config_of
from harness import expect, find, poll
from lost_logs import kept_rows, refusal, run_remedy
from restoring import COLUMNS, keys, refused_write, restore, rows, storage, unmounted
from role_deployment import deployed
from status_api import issues, status

KINDS = {"append": [], "upsert": ["--primary-key", "k"]}


@pytest.fixture
def cluster(tmp_path):
    with deployed(tmp_path) as deployment:
        no_checkpoint = {"log.replica.high-watermark.checkpoint-interval": "1h"}
        deployment.configure(storage(tmp_path, backup=False) | no_checkpoint)
        yield deployment


def start_with_tables(cluster, count):
    """Each table is named after the command that writes it."""
    cluster.start(*range(count))
    for table, flags in KINDS.items():
        strom(cluster, "table", "create", table, *COLUMNS, "--buckets", 1, "--set", f"table.replication.factor={count}", *flags)
    fill(cluster, 0, 100)


def fill(cluster, first, end):
    for table in KINDS:
        write(cluster, table, table, rows(first, end))


def check(cluster, end):
    for table in KINDS:
        assert keys(cluster, table) == list(range(end))


def data_of(cluster, number):
    return cluster.tablets[number].directory / "data"


def lose_metadata(cluster):
    cluster.kill()
    cluster.start_store()
    restore(cluster.coordinator)


def await_stored_isrs(directory, size):
    """Waits until remote storage has an ISR of this size for each table."""

    def sizes():
        stored = b"".join(path.read_bytes() for path in find(directory, "remote/strom/descriptors/*") if "tmp" not in path.name)
        return [len(json.loads(isr)) for isr in re.findall(rb'"isr":(\[.*?\])', stored)]

    poll(lambda: sizes() == [size] * len(KINDS), "remote storage lacks the ISRs", 60, 0.1)


def has_leaders(cluster):
    return all("leader" in bucket for bucket in status(cluster.port, "Bucket")["buckets"])


def await_remedy(cluster, *phrases):
    """Returns the arguments of the command that health prints."""
    messages = []

    def is_reported():
        assert not has_leaders(cluster), "the election has not waited"
        messages.append(issues(cluster).get("election_waiting", ""))
        return all(phrase in messages[-1] for phrase in phrases)

    poll(is_reported, f"health does not say {phrases}", 120, 0.2)
    return shlex.split(re.search("`strom (.*?)`", messages[-1])[1])


def restore_with_old_disk(cluster, directory):
    """Server 0 was in sync, but returns with 100 of 300 rows."""
    start_with_tables(cluster, 3)
    cluster.tablets[0].stop()
    shutil.copytree(data_of(cluster, 0), directory / "old")
    await_stored_isrs(directory, 2)
    cluster.start(0)
    await_stored_isrs(directory, 3)
    fill(cluster, 100, 300)
    cluster.kill()
    shutil.rmtree(data_of(cluster, 0))
    (directory / "old").rename(data_of(cluster, 0))
    lose_metadata(cluster)
    cluster.start(0)
    await_remedy(cluster, "2 buckets", "tablet servers 1, 2,")


def test_an_old_disk_waits_for_late_servers_and_failed_mounts(cluster, tmp_path):
    restore_with_old_disk(cluster, tmp_path)
    shutil.rmtree(data_of(cluster, 1))
    cluster.tablets[2].with_options({"data.dirs": f"{tmp_path / 'second'},{data_of(cluster, 2)}"})
    with unmounted(data_of(cluster, 2)):
        cluster.start(1, 2)
        poll(lambda: "bucket is offline" in cluster.tablets[2].text(), "the replica has not failed")
        await_remedy(cluster, "2 buckets", "tablet server 2,")
        cluster.tablets[2].stop()
    cluster.start(2)
    check(cluster, 300)


@contextlib.contextmanager
def failed_mounts(cluster, *numbers):
    """These servers run on empty directories in the block, and have their disks again afterwards."""
    disks = {number: data_of(cluster, number).rename(cluster.directory / f"disk-{number}") for number in numbers}
    cluster.start(*numbers)
    yield
    for number, disk in disks.items():
        cluster.tablets[number].stop()
        shutil.rmtree(data_of(cluster, number))
        disk.rename(data_of(cluster, number))


@pytest.mark.parametrize("is_lost", [False, True])
def test_an_old_disk_waits_for_empty_mount_points(cluster, tmp_path, is_lost):
    restore_with_old_disk(cluster, tmp_path)
    with failed_mounts(cluster, 1, 2):
        poll(lambda: all(len(find(data_of(cluster, one), "fluss/*/log-0/*.log")) == 2 for one in (1, 2)), "a log is not open")
        # Server 9 has no replica, so this only completes a round of the election.
        expect(failure(cluster, "cluster", "elect", "--without", "9", "--accept-loss"), "still wait")
        remedy = await_remedy(cluster, "2 buckets", "tablet servers 1, 2,")
        if is_lost:
            strom(cluster, *remedy)
            check(cluster, 100)
            return
    cluster.start(1, 2)
    check(cluster, 300)


@pytest.mark.parametrize("is_written", [False, True])
def test_a_disk_that_returns_hides_no_row_that_was_written_to_its_mount_point(make_server, tmp_path, is_written):
    server = make_server(storage(tmp_path, backup=False)).start()
    strom(server, "table", "create", "t", *COLUMNS, "--buckets", 1)
    write(server, "append", "t", rows(0, 10))
    server.stop()
    data = server.directory / "data"
    disk = data.rename(tmp_path / "disk")
    restore(server)
    assert keys(server.start(), "t") == []
    if is_written:
        write(server, "append", "t", rows(100, 101))
    server.stop()
    shutil.rmtree(disk / "metadata.store")
    (data / "metadata.store").rename(disk / "metadata.store")
    shutil.rmtree(data)
    disk.rename(data)
    server.start()
    if is_written:
        run_remedy(server, refusal(server))
    assert keys(server, "t") == list(range(10))


def move_in_an_outage(cluster, directory):
    """Each bucket moves from server 0 to server 1, which then takes rows that no descriptor accounts for."""
    start_with_tables(cluster, 1)
    strom(cluster, "table", "create", "daily", *COLUMNS, "--buckets", 1, "--partition-by", "v")
    write(cluster, "append", "daily", [{"k": 0, "v": "a"}])
    cluster.start(1)
    with unmounted(directory / "remote"):
        strom(cluster, "cluster", "tag", 0, "permanent-offline")
        strom(cluster, "cluster", "rebalance", "start", "--follow")
        poll(lambda: not find(data_of(cluster, 0), "fluss/**/log-0"), "the old replicas stay")
        write(cluster, "append", "append", rows(100, 300))
        write(cluster, "append", "daily", [{"k": 1, "v": "a"}])
        cluster.kill()
    cluster.start_store()


@pytest.mark.parametrize("restores", [[()], [(), ("--servers", "0,1")]])
def test_a_replica_that_was_added_during_an_outage_leads(cluster, tmp_path, restores):
    move_in_an_outage(cluster, tmp_path)
    for flags in restores:
        restore(cluster.coordinator, *flags)
    cluster.start(0)
    cluster.start(1)
    assert [keys(cluster, table) for table in ("append", "upsert", "daily")] == [list(range(end)) for end in (300, 100, 2)]
    assert [bucket["replicas"] for bucket in status(cluster.port, "Bucket")["buckets"]] == [[1]] * 3


def test_an_added_replica_that_misses_the_election_sets_its_rows_aside(cluster, tmp_path):
    move_in_an_outage(cluster, tmp_path)
    shutil.rmtree(data_of(cluster, 0))
    restore(cluster.coordinator)
    cluster.start(0)
    poll(lambda: has_leaders(cluster), "the empty disk does not lead")
    cluster.start(1)
    poll(lambda: not find(data_of(cluster, 1), "fluss/**/log-0"), "the logs stay")
    assert kept_rows(cluster, data_of(cluster, 1), "append-*/log-0/*.log") == rows(0, 300)


def test_an_outage_brings_back_no_server_that_the_restore_leaves_out(cluster, tmp_path):
    move_in_an_outage(cluster, tmp_path)
    restore(cluster.coordinator, "--servers", "0")
    cluster.start(0)
    fill(cluster, 500, 501)
    assert [bucket["replicas"] for bucket in status(cluster.port, "Bucket")["buckets"]] == [[0]] * 3


def test_a_log_without_a_middle_segment_is_not_elected(cluster):
    cluster.configure({"log.segment.file-size": "8kb", "remote.log.task-interval-duration": "0s", "strom.scrub.interval": "0s"})
    cluster.start(0, 1)
    strom(cluster, "table", "create", "t", *COLUMNS, "--buckets", 1, "--set", "table.replication.factor=2",
          "--set", "table.log.format=indexed")
    for first in range(0, 1000, 200):
        write(cluster, "append", "t", rows(first, first + 200))
    preferred = status(cluster.port, "Bucket")["buckets"][0]["replicas"][0]
    cluster.coordinator.kill()
    cluster.tablets[preferred].stop()
    segments = sorted(find(data_of(cluster, preferred), "fluss/t-*/log-0/*.log"))
    assert len(segments) >= 3
    segments[len(segments) // 2].unlink()
    lose_metadata(cluster)
    cluster.start(0, 1)
    poll(lambda: has_leaders(cluster), "no leader is elected")
    assert status(cluster.port, "Bucket")["buckets"][0]["leader"] == 1 - preferred
    assert keys(cluster, "t") == list(range(1000))


def test_the_printed_command_gives_up_a_server(cluster, tmp_path):
    restore_with_old_disk(cluster, tmp_path)
    expect(run(cluster, "cluster", "elect", "--without", "1,2").stderr, "--accept-loss")
    expect(run(cluster, "cluster", "elect", "--accept-loss").stderr, "TABLE")
    expect(failure(cluster, "cluster", "elect", "--without", "2", "--accept-loss"), "still wait")
    cluster.start(1)
    report = strom(cluster, *await_remedy(cluster, "2 buckets", "tablet server 2,"), "--output", "json")
    assert json.loads(report) == {"elected_buckets": 2, "waiting_buckets": 0}
    fill(cluster, 300, 310)
    check(cluster, 310)


def test_a_replica_that_joined_the_isr_during_an_outage_leads(cluster, tmp_path):
    start_with_tables(cluster, 2)
    cluster.tablets[1].stop()
    await_stored_isrs(tmp_path, 1)
    with unmounted(tmp_path / "remote"):
        cluster.start(1)
        poll(lambda: "under_replicated_buckets" not in issues(cluster), "the replica has not joined", 60)
        cluster.tablets[0].stop()
        write(cluster, "append", "append", rows(100, 300))
        cluster.kill()
    lose_metadata(cluster)
    cluster.start(0, 1)
    assert keys(cluster, "append") == list(range(300))


@pytest.mark.parametrize("restored", [False, True])
def test_accepting_a_loss_prefers_a_shorter_log_with_more_intact_rows(cluster, restored):
    cluster.configure({"log.segment.file-size": "8kb", "remote.log.task-interval-duration": "0s"})
    cluster.start(0, 1)
    strom(cluster, "table", "create", "t", *COLUMNS, "--buckets", 1, "--set", "table.replication.factor=2",
          "--set", "table.log.format=indexed")
    for first in range(0, 1000, 200):
        if first == 800:
            cluster.tablets[1].stop()
        write(cluster, "append", "t", rows(first, first + 200))
    cluster.tablets[0].stop()
    segments = sorted(find(data_of(cluster, 0), "fluss/t-*/log-0/*.log"))
    assert len(segments) >= 3
    segments[len(segments) // 2].unlink()
    if restored:
        lose_metadata(cluster)
    cluster.start(0)
    poll(lambda: "the log is incomplete" in cluster.tablets[0].text(), "the gap is not noticed", 90)
    cluster.start(1)
    poll(lambda: status(cluster.port, "Bucket")["buckets"][0].get("offline_replicas") == [0], "the gap is not reported")
    strom(cluster, *(await_remedy(cluster, "incomplete") if restored else ["cluster", "elect", "t", 0, "--accept-loss"]))
    assert keys(cluster, "t") == list(range(800))


def test_a_second_process_with_a_used_id_exits_and_a_crashed_server_returns(cluster):
    start_with_tables(cluster, 1)
    expect(cluster.role("tablet", {"tablet-server.id": 0}).refusal(), "another tablet server is registered")
    expect(cluster.tablets[0].text(), "another process has asked for this server's ID")
    cluster.tablets[0].kill()
    cluster.start(0)
    check(cluster, 100)


@pytest.mark.parametrize("copied", [None, "advertised.listeners", "bind.listeners"])
def test_a_refused_clone_leaves_the_logs_of_the_real_server_valid(cluster, copied):
    start_with_tables(cluster, 1)
    listeners = {copied: cluster.tablets[0].options["bind.listeners"]} if copied else {}
    clone = cluster.role("tablet", {"tablet-server.id": 0, **listeners})
    cluster.tablets[0].stop()
    cluster.start(0)
    check(cluster, 100)
    shutil.copytree(data_of(cluster, 0), clone.directory / "data", dirs_exist_ok=True)
    refusal = clone.refusal()
    cluster.tablets[0].kill()
    cluster.start(0)
    check(cluster, 100)
    expect(refusal, "another tablet server is registered")
    assert "already registered" not in cluster.tablets[0].text()


def test_a_table_restore_needs_no_third_server(cluster, tmp_path):
    cluster.configure(storage(tmp_path))
    start_with_tables(cluster, 3)
    config = ["--config", config_of(cluster.coordinator)]
    strom(cluster, "backup", "copy", tmp_path / "vault", *config)
    cluster.tablets[2].kill()
    for table in KINDS:
        strom(cluster, "table", "drop", table)
        strom(cluster, "table", "restore", table, "--from", tmp_path / "vault", *config)
    check(cluster, 100)


def test_no_write_is_acknowledged_once_a_restore_elsewhere_has_returned(make_server, tmp_path):
    old = make_server(storage(tmp_path, backup=False)).start()
    strom(old, "table", "create", "t", *COLUMNS, "--buckets", 1)
    write(old, "append", "t", rows(0, 1))
    restore(make_server(storage(tmp_path, backup=False) | {"strom.test.skip-fence-wait": "false"}))
    expect(refused_write(old, "append", "t"), "a newer copy of this cluster")

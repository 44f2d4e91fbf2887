"""The remote log in a cluster: followers, failover, lost disks and remote directories that are not shared."""

import shutil

import pytest

import wire
from cli import strom
from harness import poll
from lost_logs import refusal, run_remedy
from rows import Table
from snapshot_steps import wait_for_snapshot
from status_api import health_issues
from tiering import ONE_LOCAL, TIERING, assert_whole, batch, local_bases, remote_files, wait_until_tiered
from way import Way

COMMIT_REMOTE_LOG_MANIFEST = 1027
OPTIONS = {**TIERING, "tablet-server.controlled-shutdown.max-retries": "1"}


def create(cluster, replicas):
    with cluster.client() as client:
        client.create_table("fluss.t", properties={**ONE_LOCAL, "table.replication.factor": str(replicas)})
        return client.table_id("fluss.t"), Way(cluster, "fluss.t")


def append(way, table, numbers, writer):
    for number in numbers:
        assert way.ask(wire.Client.produce, table, batch(number, writer, number)) == 2 * number


def new_writer(way):
    return way.ask(wire.Client.init_writer, "fluss.t")


def assert_rows(way, table, count, writer):
    expected = [(2 * n, wire.Batch(batch(n, writer, n)).checked) for n in range(count)]
    assert [(one.base, one.checked) for one in way.ask(wire.Client.read, table)] == expected


def test_followers_free_their_disks_and_take_over(make_cluster):
    cluster = make_cluster(OPTIONS, servers=2)
    table, way = create(cluster, 2)
    writer = new_writer(way)
    append(way, table, range(30), writer)
    for name in cluster.tablet_servers():
        wait_until_tiered(cluster.home / name / "data")

    # The follower misses segments that are then only remote, and returns with other roll points.
    leader = cluster.leader("fluss.t")[0]
    follower = next(name for name in cluster.tablet_servers() if name != leader)
    cluster.end(follower)
    append(way, table, range(30, 70), writer)
    wait_until_tiered(cluster.home / leader / "data")
    cluster.commands[follower] += ["-D", "log.segment.file-size=12kb"]
    cluster.revive(follower)
    cluster.wait_until_in_sync()
    tail = local_bases(cluster.home / leader / "data")
    assert local_bases(cluster.home / follower / "data") == tail
    append(way, table, range(70, 80), writer)
    wait_until_tiered(cluster.home / leader / "data")

    cluster.kill(leader)
    append(way, table, range(79, 120), writer)  # begins with a duplicate
    wait_until_tiered(cluster.home / follower / "data")
    assert_rows(way, table, 120, writer)
    starts = [int(path.stem) for path in remote_files(cluster.home / "remote", "log")]
    assert starts.count(tail[0]) == 2, "the two leaders' segments overlap"

    # The manifest with both files is loaded again, and uploads continue.
    cluster.end(follower)
    cluster.revive(follower)
    append(way, table, range(120, 150), writer)
    wait_until_tiered(cluster.home / follower / "data")
    assert_rows(way, table, 150, writer)


@pytest.mark.full
def test_only_replica_continues_at_the_remote_end_after_losing_its_log(make_cluster):
    cluster = make_cluster(OPTIONS, servers=1)
    table, way = create(cluster, 1)
    writer = new_writer(way)
    append(way, table, range(30), writer)
    data = cluster.home / "tablet-0/data"
    wait_until_tiered(data)
    [remote_end] = local_bases(data)
    cluster.kill("tablet-0")
    shutil.rmtree(data)
    cluster.revive("tablet-0")
    run_remedy(cluster, refusal(cluster))
    assert way.ask(wire.Client.offset, table, wire.LATEST) == remote_end
    append(way, table, range(remote_end // 2, 50), writer)
    wait_until_tiered(data)
    assert_rows(way, table, 50, writer)


def test_primary_key_bucket_fails_over_from_a_snapshot_and_changelog_on_s3(make_cluster, minio):
    """The new leader has no files: its rows come from the snapshot and the remote changelog after it."""
    cluster = make_cluster(OPTIONS | minio.options() | {"kv.snapshot.interval": "200ms"}, servers=2)
    with cluster.client() as client:
        properties = {"table.replication.factor": "2"}
        table = Table(client, "fluss.t", {"k": "INTEGER", "v": "STRING"}, key=["k"], properties=properties, wait=False)
    poll(lambda: cluster.serves("fluss.t"), "the table is not served")
    leader = cluster.leader("fluss.t")[0]
    follower = next(name for name in cluster.tablet_servers() if name != leader)
    rows, rows_at = {}, {}
    with cluster.client(leader) as table.client:
        for number in range(90):
            rows[number % 40] = (number % 40, f"{number:0200}")
            end = table.put([rows[number % 40]])
            rows_at[end] = sorted(rows.values())
            if number == 19:
                wait_for_snapshot(table.client, end, "fluss.t")
                strom(cluster, "cluster", "config", "--set", "kv.snapshot.interval=1h")
                poll(lambda: "kv.snapshot.interval" in cluster.log(leader), "the leader has not applied the interval")
    remote_end = local_bases(cluster.home / leader / "data")[-1]
    poll(lambda: f"end={remote_end}\n" in cluster.log(leader), "the changelog is not uploaded")
    cluster.kill(leader)
    cluster.kill(follower)
    shutil.rmtree(cluster.home / follower / "data")
    cluster.revive(follower)
    poll(lambda: "the log is incomplete" in cluster.log("coordinator"), "the empty replica is not refused", 60)
    run_remedy(cluster, cluster.log(follower))
    poll(lambda: cluster.serves("fluss.t"), "no failover", 60)
    with cluster.client(follower) as table.client:
        assert sorted(table.first()) == rows_at[remote_end]
        assert table.row_count() == 40
    assert "restored a snapshot" in cluster.log(follower)
    assert "from=20 " in cluster.log(follower)


def test_server_with_its_own_remote_directory_pauses_tiering(make_cluster):
    cluster = make_cluster(OPTIONS, servers=2)
    cluster.end("tablet-1")
    cluster.commands["tablet-1"] += ["-D", f"remote.data.dir={cluster.home / 'unshared'}"]
    (cluster.home / "remote/strom/servers/1").unlink()  # as if it had never seen the shared directory
    cluster.revive("tablet-1")
    for name, other in (("tablet-0", 1), ("tablet-1", 0)):
        message = f"is not shared with tablet servers {other}"
        poll(lambda name=name, message=message: message in cluster.log(name), f"{name} does not report the directory")
    poll(lambda: health_issues(cluster.port) == ["remote_storage_unshared"] * 2, "health does not show the directory")
    table, way = create(cluster, 2)
    for number in range(30):
        way.ask(wire.Client.produce, table, batch(number))
    cluster.end(cluster.leader("fluss.t")[0])
    assert_whole(way.ask(wire.Client.read, table), 30)
    assert [local_bases(cluster.home / f"tablet-{number}/data")[0] for number in (0, 1)] == [0, 0]


def test_coordinator_rejects_a_manifest_that_it_cannot_read(make_server, tmp_path):
    with make_server().start().client() as client:
        table = client.new_table("fluss.t")
        path = tmp_path / f"log/fluss/t-{table}/0/metadata/elsewhere.manifest"
        fields = {1: table, 3: 0, 5: 0, 6: 10, 7: 0, 8: 0}
        request = b"".join(wire.number(*field) for field in fields.items()) + wire.text(4, str(path))
        response = client.call(COMMIT_REMOTE_LOG_MANIFEST, request)
        assert wire.one(response, 1) == 0
        assert b"must be shared by all servers" in wire.one(response, 1001)

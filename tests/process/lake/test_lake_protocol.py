"""The coordinator's side of tiering, with the test as the worker: assignment, commits, supervision, status and sync."""

import concurrent.futures
import json
import os
import signal

import pytest

import cli
import fake_lake as fake
import wire
from cluster import runs
from fake_lake import FENCED, LAKE, FakeLake, alter, commit, error_of, heartbeat, prepare, request_sync, snapshot, take, tier
from harness import find, poll
from ports import free_port
from status_api import Metrics

ROW = wire.indexed_batch([(1, "x")])


@pytest.fixture
def lake(tmp_path):
    return FakeLake(tmp_path)


def test_a_late_commit_does_not_displace_a_later_compaction(make_server, lake):
    with make_server(lake.options).start().client() as client:
        table = client.new_table("fluss.t", properties=LAKE)
        first = tier(client, table, 1, {0: 5})
        content = first.read_bytes()
        compacted = tier(client, table, 2, {0: 5})
        first.write_bytes(content)  # as if the coordinator had died before deleting it
        assert error_of(commit, client, table, 1, str(first)).code == fake.INVALID_UPDATE_VERSION
        assert compacted.exists()


def test_commits_are_idempotent_never_go_back_and_survive_a_crash(make_server, lake):
    server = make_server(lake.options).start()
    with server.client() as client:
        table = client.new_table("fluss.t", buckets=3, properties=LAKE)
        assert error_of(snapshot, client, "fluss.t").code == fake.NO_SNAPSHOT
        first = tier(client, table, 900, {0: 5, 2: 7})
        assert json.loads(first.read_text()) == {"version": 1, "table_id": table, "bucket_offsets": [5, -1, 7]}
        stale = prepare(client, table, {0: 6})
        second = tier(client, table, 17, {0: 8}, readable=False)  # as the Flink job registers a recovered snapshot
        commit(client, table, 17, str(second))
        assert not first.exists() and error_of(snapshot, client, "fluss.t", 900).code == fake.NO_SNAPSHOT

        assert error_of(prepare, client, table, {2: 6}).code == fake.INVALID_UPDATE_VERSION
        assert error_of(commit, client, table, 18, stale).code == fake.INVALID_UPDATE_VERSION
        assert error_of(commit, client, table, 900, str(first)).code == fake.INVALID_UPDATE_VERSION
        assert "lower than 7" in error_of(commit, client, table, 18, prepare(client, table, {0: 9}, merge=False)).message
        assert "has no bucket" in error_of(prepare, client, table, {3: 1}).message
        assert error_of(prepare, client, 99, {0: 1}).code == fake.TABLE_NOT_EXIST
        foreign = prepare(client, client.new_table("fluss.other", properties=LAKE), {0: 99})
        assert "invalid lake offsets file" in error_of(commit, client, table, 18, foreign).message
        commit(client, table, 18, str(second))  # a compaction has the offsets of the snapshot before it
    server.kill()
    with server.start().client() as client:
        assert snapshot(client, "fluss.t") == snapshot(client, "fluss.t", readable=True) == (18, {0: 8, 2: 7})
        client.drop_table("fluss.t")
        poll(lambda: not second.parent.parent.exists(), "the offsets files were not deleted")


def test_a_table_with_deletion_vectors_has_tiered_and_readable_offsets(make_server, lake):
    server = make_server(lake.options).start()
    with server.client() as client:
        table = client.new_table("fluss.t", buckets=2, properties=LAKE)
        alter(client, "fluss.t", {"paimon.deletion-vectors.enabled": "true"})
        tier(client, table, 1, {0: 10}, readable=False, keep=-1)
        assert error_of(snapshot, client, "fluss.t", readable=True).code == fake.NO_SNAPSHOT
        newest = prepare(client, table, {0: 20})
        commit(client, table, 2, prepare(client, table, {0: 10}, merge=False), prepare(client, table, {0: 4}, merge=False), 1)
        assert snapshot(client, "fluss.t") == (1, {0: 10}), "the job may stop here"
        commit(client, table, 3, newest, readable=False, keep=1)
        assert [snapshot(client, "fluss.t", *query) for query in ((), (1,), (None, True))] == [
            (3, {0: 20}), (1, {0: 10}), (2, {0: 4})]
        assert "is lower than 20" in str(error_of(tier, client, table, 4, {0: 15}))
        mixed, readable = prepare(client, table, {0: 15, 1: 5}), prepare(client, table, {0: 4})
        assert "is lower than 20" in str(error_of(commit, client, table, 4, mixed, readable))
        commit(client, table, 4, prepare(client, table, {0: 30}), readable)  # the job's own snapshot is the compaction
        assert (snapshot(client, "fluss.t"), snapshot(client, "fluss.t", readable=True)) == ((4, {0: 30}), (4, {0: 4}))


@pytest.mark.parametrize("commits", [300, pytest.param(10_000, marks=[pytest.mark.full, pytest.mark.timeout(1800)])])
def test_metadata_stays_bounded_when_every_snapshot_is_to_be_kept(make_server, lake, commits):
    server = make_server(lake.options).start()
    with server.client() as client:
        table = client.new_table("fluss.t", properties=LAKE)
        for snapshot_id in range(1, commits + 1):
            file = tier(client, table, snapshot_id, {0: snapshot_id}, keep=-1)
        assert len(list(file.parent.iterdir())) <= 256
        assert snapshot(client, "fluss.t", commits - 200) == (commits - 200, {0: commits - 200})


def test_offsets_of_dropped_partitions_are_forgotten(make_server, lake):
    server = make_server(lake.options).start()
    with server.client() as client:
        client.create_table("fluss.t", partition_keys=["b"], properties=LAKE)
        for name in "xy":
            client.create_partition("fluss.t", "b", name)
        table, ids = client.table_id("fluss.t"), client.partitions("fluss.t")
        tier(client, table, 1, {(ids["x"], 0): 3, (ids["y"], 0): 4})
        client.drop_partition("fluss.t", "b", "x")
        file = tier(client, table, 2, {(ids["y"], 0): 5})
        assert snapshot(client, "fluss.t") == (2, {(ids["y"], 0): 5})
        client.drop_table("fluss.t")
        poll(lambda: not file.exists(), "the offsets file was not deleted")


def test_a_round_that_timed_out_is_fenced(make_server, lake):
    server = make_server({**lake.options, "strom.lake.worker-timeout": "300ms"}).start()
    with server.client() as client:
        table = client.new_table("fluss.t", properties=LAKE)
        assert heartbeat(client, request=True) == (None, [])
        alter(client, "fluss.t", {"table.datalake.freshness": "1ms"})
        slow, second = take(client, "slow"), take(client, "second")
        assert (slow.table, slow.epoch, second.epoch) == (table, 1, 2)
        assert heartbeat(client, "slow", running=[slow], finished=[slow], failed=[slow])[1] == [FENCED] * 3
        assert "lake tiering failed, retrying table=fluss.t worker=slow reason=worker slow sent no heartbeat" in server.text()
        alter(client, "fluss.t", {"table.datalake.enabled": "false"})
        assert heartbeat(client, running=[second])[1] == [fake.TABLE_NOT_EXIST]


def test_the_flink_job_gets_only_lance_tables_under_built_in_tiering(make_server, lake):
    server = make_server(lake.options).start()
    due = {**LAKE, "table.datalake.freshness": "1ms"}
    with server.client() as client:
        lance = client.new_table("fluss.lance", properties={**due, "table.datalake.format": "lance"})
        assert heartbeat(client, request=True) == (None, []) and lake.calls("tier") == []
        paimon = client.new_table("fluss.paimon", properties=due)
        request_sync(client, "fluss.paimon")
        assert take(client, None).table == lance
        assert heartbeat(client, None, request=True) == (None, [])
        assert server.text().count("the Flink tiering job gets no tables") == 1
        before = take(client)
    server.stop()
    assert not runs(lake.worker()["pid"])
    with server.with_options({"strom.lake.tiering": "external"}).start().client() as client:
        assert heartbeat(client, running=[before])[1] == [fake.INVALID_COORDINATOR]
        assert {take(client, None).table, take(client, None).table} == {lance, paimon}
    assert len(lake.calls("tier")) == 1


def test_the_worker_runs_while_a_lake_table_exists_and_is_restarted(make_server, lake):
    server = make_server({**lake.options, "strom.lake.memory": "64mb", "strom.lake.worker-timeout": "1h"}).start()
    with server.client() as client:
        client.create_table("fluss.t", properties=LAKE)
        first = lake.worker()
        assert first["argv"] == ["tier", "--server", f"localhost:{server.port}", "--supervised"]
        assert first["nice"] >= 10 and first["options"]["strom.lake.memory"] == "64mb"
        server.wait_for(lambda: "info strom-lake tier hello from the worker" in server.text(), "did not log the worker's line")
        request_sync(client, "fluss.t")
        lost = take(client, first["options"]["strom.lake.worker-name"])
        os.kill(first["pid"], signal.SIGKILL)
        assert take(client, "other").epoch == lost.epoch + 1
        assert "exited with signal 9" in fake.status(server, "t")["last_error"]

        second = lake.worker(2)
        client.alter_configs(datalake_paimon_warehouse=server.directory / "elsewhere")
        third = lake.worker(3)
        assert not runs(second["pid"]) and third["options"]["datalake.paimon.warehouse"].endswith("/elsewhere")
        client.drop_table("fluss.t")
        poll(lambda: not runs(third["pid"]), "the worker outlived the last lake table")
        client.create_table("fluss.u", properties=LAKE)
    fourth = lake.worker(4)
    server.kill()
    poll(lambda: not runs(fourth["pid"]), "the worker outlived the server")


def test_sync_waits_for_the_rows_and_status_shows_the_lag(make_server, lake):
    server = make_server(lake.options).start()
    with server.client() as client, concurrent.futures.ThreadPoolExecutor(1) as pool:
        table = client.new_table("fluss.t", buckets=2, properties=LAKE)
        assert "no rows to tier" in cli.strom(server, "lake", "sync", "t")
        for bucket in (0, 0, 0, 1):
            client.produce(table, ROW, bucket)
        poll(lambda: fake.status(server, "t")["lag_seconds"] > 0, "the lag has no age")
        assert fake.status(server, "t").items() >= {"state": "scheduled", "snapshot": None, "lag_rows": 4}.items()

        sync = pool.submit(cli.failure, server, "lake", "sync", "t")
        while not sync.done():
            if claim := heartbeat(client, request=True)[0]:
                heartbeat(client, failed=[claim], reason="column b\nhas another type")
            concurrent.futures.wait([sync], 0.02)
        assert "tiering of table fluss.t failed: column b has another type" in sync.result()
        assert "column b has another type" in cli.strom(server, "lake", "status")

        request_sync(client, "fluss.t")
        claim = take(client)
        tier(client, table, 1, {0: 2})
        heartbeat(client, finished=[claim])
        sync = pool.submit(cli.strom, server, "lake", "sync", "t", "--output", "json")
        for snapshot_id, offsets in ((2, {0: 3}), (3, {1: 1})):  # the first round ends early
            claim = take(client)
            client.produce(table, ROW, 1)  # later than the sync
            assert not sync.done()
            tier(client, table, snapshot_id, offsets)
            assert heartbeat(client, finished=[claim, claim])[1] == [0, 0]
        assert json.loads(sync.result()) == {"table": "fluss.t", "rows": 2, "snapshot": 3}
        assert fake.status(server, "t").items() >= {"snapshot": 3, "lag_rows": 2, "failures": 0, "worker": "w"}.items()
        assert "remote.data/warehouse" in cli.strom(server, "lake", "status", "t")
        client.create_table("fluss.plain")
        assert "not a lake table" in cli.failure(server, "lake", "sync", "plain")


def test_sync_says_that_no_worker_is_there(make_server, lake):
    server = make_server({**lake.options, "strom.lake.tiering": "external"}).start()
    with server.client() as client:
        client.produce(client.new_table("fluss.t", properties=LAKE), ROW)
    assert "start `strom tier`" in cli.failure(server, "lake", "sync", "t")


def test_a_cluster_keeps_its_lake_state_across_failovers(make_cluster, lake):
    cluster = make_cluster({**lake.options, "datalake.format": "paimon", "log.segment.file-size": "100b",
                            "remote.log.task-interval-duration": "0s", "log.retention.check-interval": "50ms"}, servers=2)
    options = {**LAKE, "table.replication.factor": "2", "table.log.ttl": "1ms"}
    with cluster.client() as client:
        client.create_table("fluss.t", properties=options)
        table = client.table_id("fluss.t")
        poll(lambda: cluster.serves("fluss.t"), "the table is not served")
        leader, port = cluster.leader("fluss.t")
        with wire.Client(port) as writer:
            for _ in range(6):
                writer.produce(table, ROW)
        request_sync(client, "fluss.t")
        claim = take(client, None)
        tier(client, table, 1, {0: 3})

    def starts():
        return [min(int(file.stem) for file in find(cluster.home / name, "data/fluss/t-*/log-0/*.log"))
                for name in ("tablet-0", "tablet-1")]

    poll(lambda: starts() == [3, 3], "leader and follower did not delete exactly what the lake has")
    cluster.end("coordinator")
    cluster.revive("coordinator")
    cluster.wait_until_in_sync()
    cluster.end(leader)
    with cluster.client() as client, cluster.client(cluster.tablet_servers()[0]) as tablet:
        assert heartbeat(client, None, finished=[claim])[1] == [fake.INVALID_COORDINATOR]
        assert snapshot(tablet, "fluss.t", readable=True) == (1, {0: 3})
        assert fake.status(cluster, "t").items() >= {"snapshot": 1, "lag_rows": 3}.items()
        tier(client, table, 2, {0: 4})
    cluster.revive(leader)  # it has missed that commit
    poll(lambda: starts() == [4, 4], "the restarted replica did not load the offsets")
    assert lake.calls("tier") == []


@pytest.mark.full
def test_the_lag_is_a_metric(make_server, lake):
    port = free_port()
    server = make_server({**lake.options, "strom.http.listen": f"localhost:{port}"}).start()

    def lag():
        metrics = Metrics(port)
        return [metrics.sum(f"fluss_tabletserver_table_{name}", table="t") for name in ("lakePendingRecords", "lakeLagSeconds")]

    with server.client() as client:
        table = client.new_table("fluss.t", buckets=2, properties=LAKE)
        for bucket in (0, 0, 1):
            client.produce(table, ROW, bucket)
        poll(lambda: (now := lag())[0] == 3 and now[1] > 0, "the metrics show no lag", 60)
        tier(client, table, 1, {0: 2, 1: 1})
        poll(lambda: lag() == [0, 0], "the metrics still show a lag", 60)

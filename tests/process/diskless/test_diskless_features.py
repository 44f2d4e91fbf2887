"""Other features on diskless tables. Most tests then take the leader's disk away, and expect the same rows."""

import pytest

import sql
from cli import scan, strom, write
from diskless_site import CONSOLIDATING, DISKLESS, LIMIT_S, STORAGE, wipe
from diskless_writers import Kafka, Python, writing
from dropping import check_and_continue, create_filled, dropped, records
from harness import find, poll
from ingest_fixtures import Pipeline
from lake import FORMATS, TierWorker, lake_options, sync
from restoring import COLUMNS, Tables, by_key
from status_api import await_green
from topic_ingest import numbered, numbers


def replace_servers(cluster):
    """Each in turn returns with an empty disk."""
    for tablet in cluster.tablets:
        wipe(tablet)
        cluster.start()


@pytest.mark.full
def test_rebalance_drains_a_server_under_writes(make_diskless):
    cluster = make_diskless(CONSOLIDATING).start()
    with writing(Python(cluster), Python(cluster, keyed=True), Kafka(cluster)) as writers:
        strom(cluster, "cluster", "tag", 0, "permanent-offline")
        strom(cluster, "cluster", "rebalance", "--follow")
        assert [cluster.leaders(writer.table) for writer in writers] == [[1, 1]] * 3
    assert not any(writer.failed for writer in writers)
    poll(lambda: not find(cluster.tablets[0].directory, "data/fluss/*/log-*"), "the drained server keeps its cache", LIMIT_S)
    cluster.await_consolidation()


def test_leaders_follow_the_leader_rack(make_diskless):
    cluster = make_diskless({"strom.preferred-leader.delay": "100ms"})
    for tablet, rack in zip(cluster.tablets, "ab", strict=True):
        tablet.with_options({"tablet-server.rack": rack})
    tables = Tables(cluster.start(), *DISKLESS, "--set", "table.leader.rack=a")

    def expect_leader(server):
        poll(lambda: cluster.leaders(tables.keyed) == [server] * 2, f"server {server} does not lead", LIMIT_S, 0.05)
        tables.check_and_continue()

    expect_leader(0)
    strom(cluster, "table", "alter", tables.keyed, "--set", "table.leader.rack=b")
    expect_leader(1)
    cluster.tablets[1].stop()
    expect_leader(0)
    cluster.start()
    expect_leader(1)
    await_green(cluster)


def test_dropped_tables_return_from_the_remote_log_alone(make_diskless):
    cluster = make_diskless(error_rate=0).start()
    expected = {}
    for kind in ("keyed", "partitioned"):
        create_filled(cluster, kind, *DISKLESS)
        expected[kind] = records(cluster, kind)
        strom(cluster, "table", "drop", kind)
    assert [(entry["incomplete"], entry["remote_bytes"] > 0) for entry in dropped(cluster)] == [(False, True)] * 2
    wipe(cluster.tablets[0])
    cluster.start()
    for kind, before in expected.items():
        strom(cluster, "table", "undrop", kind)
        check_and_continue(cluster, kind, before)
        expected[kind] = records(cluster, kind)
    cluster.destroy()
    cluster.restore()
    assert {kind: records(cluster, kind) for kind in expected} == expected


def test_a_dropped_partition_returns_from_the_remote_log_alone(make_diskless):
    cluster = make_diskless(error_rate=0).start()
    expected = {}
    for kind in ("partitioned", "partitioned_keyed"):
        create_filled(cluster, kind, *DISKLESS)
        expected[kind] = records(cluster, kind)
        strom(cluster, "partition", "drop", kind, "v=a")
    wipe(cluster.tablets[0])
    cluster.start()
    for kind, before in expected.items():
        strom(cluster, "table", "undo", kind)
        check_and_continue(cluster, kind, before)


@pytest.mark.full
def test_dropped_partitions_and_tables_release_their_files(make_diskless):
    cluster = make_diskless(CONSOLIDATING).start()
    strom(cluster, "table", "create", "t", *COLUMNS, "--partition-by", "v", "--primary-key", "k,v", *DISKLESS)
    rows = [{"k": key, "v": "abc"[key // 10]} for key in range(30)]
    write(cluster, "upsert", "t", rows)
    strom(cluster, "partition", "drop", "t", "v=a")
    replace_servers(cluster)
    write(cluster, "upsert", "t", rows[9:10])
    cluster.destroy()
    cluster.restore()
    assert by_key(scan(cluster, "t")) == rows[9:]
    write(cluster, "upsert", "t", rows)
    strom(cluster, "table", "drop", "t")
    cluster.await_consolidation()


@pytest.mark.full
def test_compacted_topic(make_diskless):
    cluster = make_diskless({**CONSOLIDATING, "remote.log.task-interval-duration": "200ms"}).start()
    clients = cluster.kafka()
    eager = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "max.compaction.lag.ms": "100"}
    clients.create("t", config=STORAGE | eager)
    for first in (0, 50):
        records = [{"key": str(number % 5), "value": str(number)} for number in range(first, first + 50)]
        clients.produce("t", records, {"enable.idempotence": True})
        latest = [record["value"].encode() for record in records[-5:]]
        poll(lambda latest=latest: clients.values("t") == latest, "the topic is not compacted", LIMIT_S, 0.2)
        replace_servers(cluster)
        assert clients.values("t")[-5:] == latest
    cluster.destroy()
    cluster.restore()
    assert clients.values("t")[-5:] == latest


@pytest.mark.full
@pytest.mark.parametrize("lake_format", FORMATS)
def test_sql_writes_and_reads_a_lake_table(make_diskless, tmp_path, lake_format):
    cluster = make_diskless(lake_options(lake_format, tmp_path / "lake")).start()
    tables = Tables(cluster, *DISKLESS, "--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=1h")
    with TierWorker(cluster, tmp_path / "worker.log"):
        for end in (100, 200):
            for table in (tables.log, tables.keyed):
                strom(cluster, "sql", "--write", f"INSERT INTO {table} SELECT range, 'new' FROM range({end - 100}, {end})")
                sync(cluster, table)
            replace_servers(cluster)
    strom(cluster, "sql", "--write", "INSERT INTO events VALUES (200, 'tail')")
    strom(cluster, "sql", "--write", "UPDATE orders SET v = 'changed' WHERE k < 50; DELETE FROM orders WHERE k < 10")
    cluster.destroy()
    cluster.restore()
    assert sql.values(cluster, "SELECT k FROM events ORDER BY k") == [(key,) for key in range(201)]
    assert sql.values(cluster, "SELECT v, count(*) FROM orders GROUP BY v ORDER BY v") == [("changed", 40), ("new", 150)]
    assert sql.values(cluster, 'SELECT count(*) FROM "events$lake"') == [(200,)]


@pytest.mark.full
def test_ingest_writes_each_record_once_across_failovers(make_diskless):
    """Without checkpoints, the position in the source survives only in the table's writer state."""
    cluster = make_diskless({**CONSOLIDATING, "strom.ingest.checkpoint-interval": "1h"}).start()
    clients = cluster.kafka()
    clients.create("t", 2, STORAGE)
    pipeline = Pipeline(cluster, "mirror").create("--topics", "t", "--buckets", "2", *DISKLESS)
    for step in range(4):
        clients.produce(
            "t", numbered(range(300 * step, 300 * (step + 1))), {"enable.idempotence": True, "batch.num.messages": 20}
        )
        if step == 1:
            pipeline.sync()
            cluster.await_consolidation()
        replace_servers(cluster)
    assert numbers(pipeline, "t") == list(range(1200))
    assert "table.storage" in strom(cluster, "table", "describe", "mirror.t")

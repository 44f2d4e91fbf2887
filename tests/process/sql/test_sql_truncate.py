"""A truncated log stays empty for every reader, through restarts, failovers and restores."""

import datetime
import shutil

import pytest

import cli
import sql
import wire
from harness import contents, poll
from lake import sync
from restoring import BUSY, ON_DEMAND, restore, storage

TRUNCATE_LOG = 20076


def write(target, script):
    return [count for (count,) in sql.values(target, "--write", script)]


def keys(target, table="t"):
    found = sorted(row["k"] for row in cli.scan(target, table))
    assert sql.values(target, f"SELECT count(*) FROM {table}") == [(len(found),)]
    return found


def test_truncated_rows_leave_every_read_and_the_disk(make_server):
    server = make_server({"log.retention.check-interval": "1h"}).start()
    write(server, """CREATE TABLE t (k INT, v STRING) WITH ('table.log.ttl' = '0ms', 'table.log.arrow.compression.type' = 'none');
                     INSERT INTO t SELECT range, 'truncated-text' FROM range(5)""")
    before = datetime.datetime.now(datetime.UTC).isoformat()
    assert write(server, "TRUNCATE t; TRUNCATE t") == [5, 0]
    assert keys(server) == []
    assert "earliest" in cli.failure(server, "sql", f"FROM t AT (TIMESTAMP => TIMESTAMPTZ '{before}')")
    with server.client() as client, pytest.raises(wire.ServerError, match="out of range"):
        client.fetch(client.table_id("fluss.t"), 0)

    def holders():
        return [path for path, content in contents(server.directory / "data", "**/*.log").items() if b"truncated-text" in content]

    assert holders()
    server.kill()
    server.with_options({"log.retention.check-interval": "50ms"}).start()
    cli.strom(server, "table", "purge", "t")
    poll(lambda: not holders(), "retention keeps the truncated segment")
    write(server, "ALTER TABLE t SET ('table.log.ttl' = '1d'); INSERT INTO t VALUES (7, '')")
    assert sql.values(server, "SELECT k, __offset FROM t") == [(7, 5)]


def test_a_lake_that_is_enabled_later_gets_no_truncated_row(server):
    write(server, """CREATE TABLE t (k INT) WITH ('table.datalake.format' = 'paimon'); INSERT INTO t VALUES (1); TRUNCATE t;
                     INSERT INTO t VALUES (2); ALTER TABLE t SET ('table.datalake.enabled' = true)""")
    sync(server, "t")
    write(server, "INSERT INTO t VALUES (3)")
    with server.client() as client, pytest.raises(wire.ServerError, match="the lake lacks rows"):
        start = wire.number(1, 0) + wire.number(2, 3) + wire.number(3, 0)
        table = wire.blob(1, wire.path("fluss.t")) + wire.number(2, client.table_id("fluss.t"))
        client.call(TRUNCATE_LOG, table + wire.blob(3, start))
    assert keys(server) == [2, 3]
    done = cli.run(server, "sql", "--write", "ALTER TABLE t SET ('table.datalake.enabled' = false); TRUNCATE t")
    assert "is disabled and keeps its rows" in done.stderr


def test_a_partitioned_table_keeps_its_partitions(server):
    assert write(server, """CREATE TABLE t (k INT, p INT) PARTITIONED BY (p); INSERT INTO t SELECT range, range FROM range(18);
                            TRUNCATE t; INSERT INTO t PARTITION (p = 3) VALUES (30)""") == [18, 18, 1]
    assert keys(server) == [30]
    assert len(cli.strom(server, "partition", "list", "t").splitlines()) == 18


def test_a_restored_table_lacks_the_truncated_rows(make_server, tmp_path):
    server = make_server(storage(tmp_path) | BUSY | ON_DEMAND).start()
    write(server, "CREATE TABLE t (k INT); CREATE TABLE u (k INT); INSERT INTO t FROM range(9); INSERT INTO u FROM range(9)")
    write(server, "TRUNCATE t; INSERT INTO t VALUES (10)")
    cli.strom(server, "backup", "now")
    write(server, "INSERT INTO u VALUES (9); TRUNCATE u")  # The backup ends before the new start offset.
    server.kill()
    shutil.rmtree(server.directory / "data")
    restore(server)
    server.start()
    write(server, "INSERT INTO t VALUES (11); INSERT INTO u VALUES (11)")
    assert (keys(server), keys(server, "u")) == ([10, 11], [11])


@pytest.mark.full
def test_a_new_leader_and_a_new_coordinator_keep_the_truncation(cluster):
    write(cluster, "CREATE TABLE t (k INT) WITH ('table.replication.factor' = 3); INSERT INTO t FROM range(9)")
    cluster.wait_until_in_sync()
    cluster.kill(first := cluster.leader("fluss.t")[0])
    assert write(cluster, "TRUNCATE t; INSERT INTO t VALUES (10)") == [9, 1]
    cluster.revive(first)
    cluster.kill("coordinator")
    cluster.revive("coordinator")
    cluster.wait_until_in_sync()
    cluster.kill(cluster.leader("fluss.t")[0])
    write(cluster, "INSERT INTO t VALUES (11)")
    assert keys(cluster) == [10, 11]


@pytest.mark.full
def test_a_diskless_table_stays_truncated_without_its_disks(make_diskless):
    site = make_diskless(backup=True, error_rate=0).start()
    assert write(site, """CREATE TABLE t (k INT) WITH ('table.storage' = 'object'); INSERT INTO t FROM range(9); TRUNCATE t;
                          INSERT INTO t VALUES (10)""") == [9, 9, 1]
    site.leader("t").kill()
    write(site, "INSERT INTO t VALUES (11)")
    assert keys(site) == [10, 11]
    site.start()
    cli.strom(site, "backup", "now")
    site.destroy()
    site.restore()
    write(site, "INSERT INTO t VALUES (12)")
    assert keys(site) == [10, 11, 12]


@pytest.mark.full
def test_a_topic_is_truncated_as_by_delete_records(listener):
    server = listener.server
    for topic, policy in {"plain": "delete", "tiered": "delete", "compacted": "compact"}.items():
        listener.create(topic, config={"cleanup.policy": policy})
        listener.produce(topic, [{"key": b"a", "value": b"1"}, {"key": b"b", "value": b"2"}])
    assert "cleanup.policy lacks delete" in cli.failure(server, "sql", "--write", "TRUNCATE kafka.compacted")
    cli.strom(server, "table", "alter", "kafka.tiered", "--set", "table.datalake.enabled=true")
    cli.strom(server, "sql", "--write", "DELETE FROM kafka.tiered WHERE key = 'a'")
    assert listener.values("tiered") == [b"1", b"2"]
    assert write(server, "TRUNCATE kafka.plain; TRUNCATE kafka.tiered") == [2, 1]
    for topic in ("plain", "tiered"):
        listener.produce(topic, [{"value": b"3"}])
        assert listener.values(topic) == [b"3"]
        assert sql.values(server, f"SELECT count(*) FROM kafka.{topic}") == [(1,)]

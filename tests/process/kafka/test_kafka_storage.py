"""A topic is a table: Fluss clients and SQL read it, it tiers to remote storage and the lake, and it can be restored."""

import shutil

import confluent_kafka as ck
import pytest

import kafka_wire as kw
import sql
from cli import failure, scan, strom
from harness import expect, find, poll
from kafka_clients import LIMIT_S
from lake import FORMATS, lake_options, sync
from restoring import ON_DEMAND, restore, storage
from server import command
from tiering import TIERING, local_bases, wait_until_tiered

COUNT = 60
VALUES = [b"%04d" % n * 100 for n in range(COUNT)]
TO_THE_LAKE = ["--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=1h"]
KEEP_ONE_SEGMENT = ["--set", "table.log.tiered.local-segments=1"]


def fill(listener, first=0, end=COUNT):
    records = [{"key": f"k{n}", "value": VALUES[n], "timestamp": 1000 + n, "headers": [("n", str(n))]} for n in range(first, end)]
    for codec, part in (("none", records[:-10]), ("zstd", records[-10:])):
        listener.produce("clicks", part, {"compression.type": codec, "batch.num.messages": 3, "enable.idempotence": True})


def assert_readable(server, end=COUNT):
    assert [bytes.fromhex(row["value"]) for row in scan(server, "kafka.clicks")] == VALUES[:end]
    query = 'SELECT decode("key"), epoch_ms("timestamp"), decode(headers[1]."value") FROM kafka.clicks ORDER BY 2'
    assert sql.values(server, query) == [(f"k{n}", 1000 + n, str(n)) for n in range(end)]


def test_fluss_clients_read_a_topic_but_cannot_change_it(listener):
    fill(listener)
    server = listener.server
    assert_readable(server)
    assert sql.values(server, "SELECT count(*) FROM kafka.clicks") == [(COUNT,)]
    assert len(scan(server, "kafka.clicks", "--limit", 4)) == 4
    expect(failure(server, "append", "kafka.clicks", "--format", "json", stdin='{"value":"00"}\n'), "Kafka producer")
    expect(failure(server, "table", "alter", "kafka.clicks", "--add-column", "n INT"), "columns cannot be changed")
    expect(failure(server, "table", "alter", "kafka.clicks", "--set", "table.kafka.topic=other"), "can't be altered")
    expect(failure(server, "table", "create", "kafka.t", "--column", "n INT", "--set", "table.kafka.topic=t"), "Kafka client")
    [segment] = find(server.options["data.dir"], "kafka/clicks-*/log-0/*.log")
    status, output, _ = command("dump", str(segment), "--rows")
    assert status == 0
    assert all(value.hex() in output for value in VALUES)


def test_a_table_in_the_place_of_a_topic_takes_no_kafka_batches(listener):
    strom(listener.server, "database", "create", "kafka")
    strom(listener.server, "table", "create", "kafka.plain", "--column", "n INT")
    with kw.Connection(listener.address) as client:
        for name in ("plain", "kafka.plain"):
            assert client.produce(name, kw.batch([b"a"]))[0] == kw.INVALID_TOPIC
    assert scan(listener.server, "kafka.plain") == []


def test_remote_segments_are_served_and_an_outage_does_not_reset_consumers(make_listener, tmp_path):
    remote = tmp_path / "remote"
    listener = make_listener({**TIERING, "remote.data.dir": remote})
    server = listener.server
    fill(listener)
    strom(server, "table", "alter", "kafka.clicks", *KEEP_ONE_SEGMENT)
    wait_until_tiered(server.options["data.dir"], table="clicks")
    assert (listener.values("clicks"), listener.offsets("clicks")) == (VALUES, (0, COUNT))
    with listener.consumer() as consumer:
        assert consumer.offsets_for_times([ck.TopicPartition("clicks", 0, 1007)], LIMIT_S)[0].offset == 7
    assert_readable(server)

    server.stop()
    (remote / "log").rename(remote / "away")
    server.start()
    with kw.Connection(listener.address) as client:
        local_start = local_bases(server.options["data.dir"], "clicks")[0]
        poll(lambda: client.fetch("clicks", local_start)[0] == 0, "the local log is not served")
        assert client.fetch("clicks", 0)[0] not in (0, kw.OUT_OF_RANGE)


@pytest.mark.parametrize("lake_format", FORMATS)
def test_a_topic_tiers_to_the_lake(make_listener, tmp_path, lake_format):
    listener = make_listener(lake_options(lake_format, tmp_path / "warehouse"))
    server = listener.server
    fill(listener, 0, 40)
    strom(server, "table", "alter", "kafka.clicks", *TO_THE_LAKE)
    sync(server, "kafka.clicks")
    assert find(tmp_path / "warehouse", "**/*.parquet")
    fill(listener, 40)
    assert_readable(server)
    assert listener.values("clicks") == VALUES


def test_a_topic_is_restored_from_remote_storage(make_listener, tmp_path):
    listener = make_listener({**storage(tmp_path), **ON_DEMAND})
    server = listener.server
    fill(listener, 0, 40)
    with kw.Connection(listener.address) as client:
        issued = client.new_producer()
    strom(server, "backup", "now")
    server.kill()
    shutil.rmtree(server.directory / "data")
    assert [table["table"] for table in restore(server)["tables"]] == ["kafka.clicks"]
    server.start()
    listener.await_partitions("clicks", 1)
    assert_readable(server, 40)
    with kw.Connection(listener.address) as client:
        assert client.new_producer() != issued
    fill(listener, 40)
    assert listener.values("clicks") == VALUES

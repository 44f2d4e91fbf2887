"""What the leaders of a mirrored topic do: its readers and writers, its start offsets, its retention and its restore."""

import itertools
import json
import shutil
import struct
import time

import confluent_kafka as ck
import pytest
from confluent_kafka.admin import NewPartitions

import kafka_programs
import kafka_wire as kw
import sql
import wire
from cli import failure, scan, strom
from harness import error_of, poll
from http_api import ANY_PORT, Api
from ingest_fixtures import Pipeline
from kafka_broker import KafkaBroker, output_of
from kafka_clients import LIMIT_S, Clients, delete_records, refusal, result
from kafka_clients import error_of as kafka_error_of
from kafka_fetch import Fetcher
from kafka_transactions import TransactionWire, settled
from lake import lake_options, sync
from mirror_fixtures import Mirror, start_site
from open_transactions import Job
from restoring import ON_DEMAND, restore, storage
from server import Server
from status_api import await_green
from topic_requests import TopicWire

POLICY_VIOLATION = 44
DAY_MS = 86_400_000
ROUNDS = {"remote.log.task-interval-duration": "50ms", "log.retention.check-interval": "100ms"}
NAMES = (f"leader{number}x" for number in itertools.count())


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("site")).with_options(ROUNDS | ANY_PORT | {"strom.http.writes": "true"}) as server:
        yield start_site(server)


@pytest.fixture
def name():
    """The name of a topic, and of its pipeline."""
    return next(NAMES)


@pytest.fixture
def mirror(site, name):
    with Mirror(site.server, name) as made:
        yield made


def records(clients, topic, partition=0):
    return [(one.offset(), one.timestamp(), one.key(), one.value()) for one in clients.consume(topic, partition)]


def assert_same(source, target, topic, partition=0):
    assert records(target, topic, partition) == records(source, topic, partition)
    assert target.offsets(topic, partition) == source.offsets(topic, partition)


def start_at(clients, topic, offset, partition=0):
    clients.produce(topic, [{"value": "deleted", "partition": partition}] * offset)
    result(delete_records(clients, topic, offset, partition))


def write_holes(source, topic, mirror):
    """Returns the offsets of the records 1 to 4. The mirror has empty batches between them, and at its end."""
    source.create(topic)
    start_at(source, topic, 3)
    mirror.of_topics(source, topic)
    job = Job(source, topic)
    for numbers, commits in (([1], True), ([-1], False), ([2, 3], True), ([-2], False), ([4], True), ([-3], False)):
        job.begin(topic, *(json.dumps({"n": number}) for number in numbers))
        job.commit() if commits else job.abort()
        poll(lambda: source.offsets(topic)[1] == stable_end(source, topic), "the marker is missing", LIMIT_S)
        mirror.sync()
    return [offset for offset, *_ in records(source, topic)]


def stable_end(clients, topic):
    with Fetcher(clients.address) as fetcher:
        return fetcher.ask({(topic, 0): clients.offsets(topic)[0]}).only.last_stable


def row_count(server, topic):
    with server.client() as client:
        request = wire.number(1, client.table_id(f"kafka.{topic}")) + wire.blob(2, wire.number(2, 0))
        return wire.one(wire.bucket_answer(wire.one(client.call(wire.GET_TABLE_STATS, request), 1), error=1), 5)


def listed_rows(server, topic):
    [rows] = [one["rows"] for one in json.loads(strom(server, "table", "list", "--all", "-o", "json")) if one["table"] == topic]
    return rows


def await_retention_check(site):
    """Returns after a whole check that has read the pipelines' checkpoints."""
    for _ in range(2):
        other = next(NAMES)
        site.create(other, config={"retention.ms": "1"})
        site.produce(other, ["record"])
        poll(lambda other=other: site.offsets(other) == (1, 1), "retention does not run", LIMIT_S, 0.05)


def test_every_reader_passes_the_holes(old_site, site, mirror, name):
    server, table = site.server, f"kafka.{name}"
    offsets = write_holes(old_site, name, mirror)
    assert_same(old_site, site, name)
    start, end = site.offsets(name)
    for offset in range(start, end + 1):
        assert [one.offset() for one in site.consume(name, offset=offset)] == [one for one in offsets if one >= offset]
    with Fetcher(site.address) as fetcher:
        assert all(batch.count > 0 for batch in fetcher.ask({(name, 0): start}).only.batches)
    assert len(scan(server, table)) == len(scan(server, table, "--last", 9)) == 4
    assert sql.values(server, f"SELECT __offset FROM {table} ORDER BY 1") == [(offset,) for offset in offsets]
    assert sql.values(server, f"SELECT count(*) FROM {table}") == [(4,)]
    for side in ("oldest", "newest"):
        assert [int(row["offset"]) for row in Api(server).get(f"tables/kafka/{name}/rows", **{"from": side})["rows"]] == offsets
    assert "not counted" in str(error_of(lambda: row_count(server, name)))
    assert listed_rows(server, name) is None
    with Pipeline(server, f"typed_{name}").create("--topics", name) as typed:
        typed.sync()
        assert [(row["n"], row["_kafka_offset"]) for row in typed.rows(name, "n")] == list(enumerate(offsets, 1))


def test_a_consumer_that_keeps_up_with_transactions_gets_no_error(old_site, site, mirror, name):
    """librdkafka doubles its fetch size after each response without a record, and reports an error at 1 GiB."""
    old_site.create(name)
    mirror.of_topics(old_site, name).sync()
    job = Job(old_site, name)
    with site.consumer(settings={"enable.partition.eof": True, "fetch.wait.max.ms": 10}) as consumer:
        consumer.assign([ck.TopicPartition(name, 0, 0)])
        for number in range(1, 13):
            job.begin(name, "aborted").abort()
            while (event := consumer.poll(LIMIT_S)).offset() < 2 * number:
                assert event.error().code() == ck.KafkaError._PARTITION_EOF, event.error()
        job.begin(name, "committed").commit()
        assert consumer.poll(LIMIT_S).value() == b"committed"


@pytest.mark.full
@pytest.mark.timeout(600)
def test_other_client_libraries_pass_the_holes(old_site, site, mirror, name):
    write_holes(old_site, name, mirror)
    for client in ("java4", "franz", "sarama", "kafka_go"):
        command = [*getattr(kafka_programs, f"{client}_command")(), site.address, name, "read", client]
        read = [output_of([*command, str(count)], timeout=2 * LIMIT_S).splitlines() for count in (1, 3)]
        assert [[json.loads(line)["n"] for line in lines] for lines in read] == [[1], [2, 3, 4]], client


def test_only_the_pipeline_writes_until_the_promotion(old_site, site, mirror, name):
    old_site.create(name)
    start_at(old_site, name, 2)
    old_site.produce(name, ["a", "b"])
    mirror.of_topics(old_site, name).sync()
    remedy = f"strom ingest promote {name} kafka.{name}"
    for settings in ({}, {"enable.idempotence": True}):
        assert [error.name() for error in site.send(name, ["x"], settings)] == ["POLICY_VIOLATION"]
    with TransactionWire(site.address) as connection:
        assert settled(lambda: connection.find_coordinator(name))[0] == 0
        producer = settled(lambda: connection.init(name))[1]
        assert connection.write(name, producer, name, [b"x"]).error == POLICY_VIOLATION
        assert connection.add_partitions(name, producer, {name: [0]}) == {(name, 0): 0}
        assert connection.write(name, producer, name, [b"x"], version=11).error == POLICY_VIOLATION
        assert connection.end(name, producer, False, version=3)[0] == 0
        assert settled(lambda: connection.init(name))[0] == 0  # The markers have been sent.
    assert remedy in failure(site.server, "produce", name, "--value", "x")
    assert remedy in json.dumps(Api(site.server).change("POST", f"tables/kafka/{name}/records", {"value": "x"}, 400))
    assert refusal(delete_records(site, name, 3)) == "POLICY_VIOLATION"
    grown = kafka_error_of(lambda: result(site.admin.create_partitions([NewPartitions(name, 2)])))
    assert (grown.name(), remedy in grown.str()) == ("POLICY_VIOLATION", True)
    old_site.produce(name, ["c"])
    mirror.sync()
    assert_same(old_site, site, name)
    assert (row_count(site.server, name), listed_rows(site.server, name)) == (3, 3)

    mirror.promote(name)
    assert site.produce(name, ["d"], {"enable.idempotence": True}) == [5]
    job = Job(site, name)
    job.begin(name, "aborted")
    job.abort()
    job.begin(name, "e")
    job.commit()
    old_site.produce(name, ["late"])
    poll(lambda: site.values(name) == [b"a", b"b", b"c", b"d", b"e"], "the transaction is not visible", LIMIT_S)
    assert result(delete_records(site, name, 3)).low_watermark == 3
    result(site.admin.create_partitions([NewPartitions(name, 2)]))


def test_a_consumer_that_is_ahead_waits_for_the_mirror(old_site, site, mirror, name):
    old_site.create(name)
    old_site.produce(name, ["a"])
    mirror.of_topics(old_site, name).sync()
    mirror.run("pause")
    old_site.produce(name, ["b", "c", "d"])
    with site.consumer(settings={"auto.offset.reset": "error"}) as consumer, TopicWire(site.address) as connection:
        # It brings the position and the leader epoch that it had in the source.
        consumer.assign([ck.TopicPartition(name, 0, 3, leader_epoch=17)])
        assert connection.fetch(name, 3) == (0, b"")
        assert connection.epoch_end(name, 17) == (0, 17, 2**63 - 1)
        waiting = connection.begin_fetch(name, 3, wait_ms=600_000)
        assert consumer.poll(0.3) is None
        mirror.run("resume")
        assert consumer.poll(LIMIT_S).value() == b"d"
        assert connection.end_fetch(name, waiting)[1].endswith(b"d\0")
        mirror.promote(name)
        assert connection.fetch(name, 5) == (kw.OUT_OF_RANGE, b"")
        site.produce(name, ["e"])
        assert [connection.epoch_end(name, epoch) for epoch in (0, 17)] == [(0, 0, 5), (0, 17, 4)]


def test_timestamps_and_searches_by_time_are_the_sources(old_site, site, mirror, name):
    now, stamped = int(1000 * time.time()), f"{name}-stamped"
    times = [now - 900 * DAY_MS, now + 30 * DAY_MS, now - DAY_MS, 1, now + 40 * DAY_MS]
    old_site.create(name, config={"message.timestamp.after.max.ms": str(2**63 - 1)})
    old_site.produce(name, [{"value": "v", "timestamp": one} for one in times])
    old_site.create(stamped, config={"message.timestamp.type": "LogAppendTime"})
    for value in "abc":
        old_site.produce(stamped, [{"value": value, "timestamp": 5}])
    mirror.of_topics(old_site, f"{name}.*", "--set", "table.kafka.message.timestamp.after.max.ms=0").sync()
    with TopicWire(old_site.address) as old, TopicWire(site.address) as new:
        for topic in (name, stamped):
            assert_same(old_site, site, topic)
            for asked in (-3, 0, *(one + step for _, (_, one), *_ in records(old_site, topic) for step in (0, 1))):
                assert new.offset(topic, asked)[:3] == old.offset(topic, asked)[:3], (topic, asked)


def test_retention_never_passes_the_source(make_site, site, mirror, name):
    source = make_site({"log.retention.check-interval": "1h"})
    source.create(name, config={"retention.ms": "1", "retention.bytes": "1", "segment.ms": "1"})
    for value in "ab":
        source.produce(name, [value])
        (mirror.of_topics(source, name) if value == "a" else mirror).sync()
        await_retention_check(site)
    assert site.values(name) == [b"a", b"b"]
    result(delete_records(source, name, 1))
    poll(lambda: site.offsets(name) == (1, 2), "retention does not follow the source", LIMIT_S, 0.05)
    source.server.kill()
    await_retention_check(site)
    assert site.values(name) == [b"b"]
    mirror.promote(name, "--force")
    poll(lambda: site.offsets(name) == (2, 2), "the promoted topic is still held back", LIMIT_S, 0.05)


def test_compaction_runs_but_keeps_tombstones_until_the_promotion(old_site, site, mirror, name):
    eager = {"min.cleanable.dirty.ratio": "0", "max.compaction.lag.ms": "100", "delete.retention.ms": "0"}
    old_site.create(name, config={"cleanup.policy": "compact"} | eager)  # The source checks once a minute.
    mirror.of_topics(old_site, name)
    for value in ("1", None):
        old_site.produce(name, [{"key": "a", "value": value}])
    for value in "123":
        old_site.produce(name, [{"key": "b", "value": value}])
        mirror.sync()
        poll(lambda value=value: site.values(name) == [None, value.encode()], "it is not compacted", LIMIT_S, 0.05)
    mirror.promote(name)
    poll(lambda: site.values(name) == [b"3"], "the tombstone stays", LIMIT_S, 0.05)


@pytest.mark.parametrize("stored", ["local", pytest.param("object", marks=pytest.mark.full)])
def test_start_offsets_survive_a_kill_and_a_restore(old_site, make_site, name, tmp_path, stored):
    target = make_site(ROUNDS | storage(tmp_path) | ON_DEMAND)
    server, mirror = target.server, Mirror(target.server, name)

    def check(partitions):
        mirror.sync()
        clients = Clients(server.kafka_address, server)
        for partition in range(partitions):
            assert_same(old_site, clients, name, partition)

    old_site.create(name, 2)
    for partition in (0, 1):
        start_at(old_site, name, 5 + partition, partition)
    old_site.produce(name, [{"value": "a", "partition": 0}])
    mirror.of_topics(old_site, name, *(["--set", "table.storage=object"] if stored == "object" else []))
    check(2)
    mirror.run("pause")
    result(old_site.admin.create_partitions([NewPartitions(name, 3)]))
    old_site.await_partitions(name, 3)
    start_at(old_site, name, 9, 2)
    server.kill()
    server.start()
    mirror.run("resume")
    check(3)
    await_green(server)

    strom(server, "backup", "now")
    old_site.produce(name, [{"value": "b", "partition": partition} for partition in range(3)])
    mirror.sync()
    server.kill()
    shutil.rmtree(server.directory / "data")
    restore(server)
    server.start()
    mirror.run("resume")
    check(3)
    mirror.promote(name)
    assert Clients(server.kafka_address).produce(name, [{"value": "c", "partition": 2}]) == [10]


@pytest.mark.full
@pytest.mark.parametrize("lake_format", ["paimon", "iceberg"])
def test_a_lake_gets_the_records_between_the_holes(old_site, make_site, name, tmp_path, lake_format):
    target = make_site(ROUNDS | lake_options(lake_format, tmp_path / "lake"))
    server, mirror, table = target.server, Mirror(target.server, name), f"kafka.{name}"
    old_site.create(name, 2)
    for partition in (0, 1):
        start_at(old_site, name, 4, partition)
    mirror.of_topics(old_site, name, "--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=1h").sync()
    job = Job(old_site, name)
    for partition, commits in ((0, False), (0, True), (1, True), (1, False)):
        sync(server, table)
        job.begin(name, "v", partition=partition)
        job.commit() if commits else job.abort()
        mirror.sync()
    sync(server, table)
    server.kill()
    server.start()
    mirror.sync()  # Until its pipeline runs again, a query of the table warns.
    sync(server, table)
    assert sql.values(server, f"SELECT __bucket, __offset FROM {table} ORDER BY 1") == [(0, 6), (1, 4)]
    await_green(server)


@pytest.mark.full
def test_a_record_is_as_large_as_kafka_allowed_and_offsets_as_far_apart(site, mirror, name, tmp_path):
    large, limit = f"{name}_large", {"message.max.bytes": 50 << 20}
    offsets, now = [3 << 30, 7 << 30, (7 << 30) + 1, 1 << 36], int(1000 * time.time())
    with KafkaBroker(tmp_path, {"log.initial.task.delay.ms": 3_600_000}) as kafka:
        Clients(kafka.start().address).create(name)
        kafka.stop()
        directory = tmp_path / "data" / f"{name}-0"
        for file in directory.glob("0*"):
            file.unlink()
        for offset, days in zip(offsets, (40, 30, 20, 1), strict=True):
            batch = kw.batch([b"v"], timestamp=now - days * DAY_MS)
            (directory / f"{offset:020}.log").write_bytes(struct.pack(">q", offset) + batch[8:])
        source = Clients(kafka.start().address)
        source.await_partitions(name, 1)
        source.create(large, config={"max.message.bytes": str(50 << 20)})
        source.produce(large, [b"x" * (40 << 20), b"y"], limit | {"compression.type": "lz4"})
        mirror.of_topics(source, f"{name}.*").sync()
        await_retention_check(site)
        assert [offset for offset, *_ in records(site, name)] == offsets
        assert_same(source, site, name)
        assert sql.values(site.server, f"SELECT __offset FROM kafka.{name} ORDER BY 1") == [(offset,) for offset in offsets]
        assert len(scan(site.server, f"kafka.{name}", "--last", 3)) == 3
        command = [*kafka_programs.java4_command(), site.address, name, "read", name, "4"]
        assert output_of(command, timeout=2 * LIMIT_S).split() == ["v"] * 4
        assert [len(value) for value in site.values(large)] == [40 << 20, 1]
        assert sql.values(site.server, f"SELECT max(octet_length(value)) FROM kafka.{large}") == [(40 << 20,)]
        # The records were copied moments ago, but their timestamps are older than the retention of seven days.
        result(delete_records(source, name, offsets[1]))
        poll(lambda: site.offsets(name)[0] > offsets[0], "the oldest record does not expire", LIMIT_S, 0.1)

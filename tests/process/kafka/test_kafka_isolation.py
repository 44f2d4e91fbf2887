"""What each reader sees of committed, aborted and open transactions, which confluent-kafka writes."""

import json
import pathlib
import re
import subprocess

import confluent_kafka as ck
import psycopg
import pytest

import iceberg_readers
import kafka_wire as kw
import paimon_readers
import sql
import wire
from cli import failure, run, scan, strom
from harness import error_of, poll
from http_api import ANY_PORT, Api
from ingest_fixtures import INGEST_OPTIONS, Pipeline
from kafka_clients import LIMIT_S, alter, delete_records, refusal, result
from kafka_fetch import Fetcher
from lake import lake_options, sync, table_location
from ports import free_port
from server import ROOT
from tiering import wait_until_tiered
from topic_ingest import values

ROUNDS = {"remote.log.task-interval-duration": "50ms"}
EAGER = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "max.compaction.lag.ms": "100"}
TO_THE_LAKE = ["--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=100ms"]
COMMITTED, UNCOMMITTED = {"isolation.level": "read_committed"}, {"isolation.level": "read_uncommitted"}
NUMBER = """decode("value")::JSON->>'n'"""


class Writer:
    """Writes numbered records to partition 0 in transactions."""

    def __init__(self, clients, topic, name="writer"):
        self.topic, self.is_open = topic, False
        settings = {"transactional.id": f"{topic}-{name}", "transaction.timeout.ms": 600_000, "linger.ms": 0}
        self.producer = clients.producer(settings)
        self.producer.list_topics(topic, LIMIT_S)
        self.producer.init_transactions(LIMIT_S)

    def send(self, *numbers, key=None, padding=0):
        if not self.is_open:
            self.producer.begin_transaction()
        self.is_open = True
        for number in numbers:
            self.producer.produce(self.topic, json.dumps({"n": number}) + " " * padding, key or str(number), partition=0)
        assert self.producer.flush(LIMIT_S) == 0
        return self

    def commit(self):
        self.producer.commit_transaction(LIMIT_S)
        self.is_open = False

    def abort(self):
        self.producer.abort_transaction(LIMIT_S)
        self.is_open = False


def number_of(value):
    return json.loads(bytes.fromhex(value) if isinstance(value, str) else value)["n"]


def consumed(clients, topic, settings=COMMITTED):
    return [number_of(message.value()) for message in clients.consume(topic, settings=settings)]


def scanned(server, topic, *arguments):
    return [number_of(row["value"]) for row in scan(server, f"kafka.{topic}", *arguments)]


def queried(server, topic, clause=""):
    return [int(number) for (number,) in sql.values(server, f"SELECT {NUMBER} FROM kafka.{topic} {clause} ORDER BY __offset")]


def paged(server, topic, start):
    page = Api(server).get(f"tables/kafka/{topic}/rows", limit=100, **{"from": start})
    assert page["at_end"]
    return [int(row["offset"]) for row in page["rows"]]


def write_history(clients, topic):
    """Leaves 1, 2, 3 and 4 readable, and 6 after the open 5. The last readable offset is a marker. Returns the open writer.

    The aborted run exceeds a fetch.
    """
    first, second = Writer(clients, topic, "first"), Writer(clients, topic, "second")
    first.send(-1).abort()
    first.send(1)
    second.send(*range(-40, -1), padding=60_000)
    first.send(2)
    clients.produce(topic, [{"key": "3", "value": '{"n": 3}', "partition": 0}])
    second.abort()
    first.commit()
    second.send(4).commit()
    first.send(-41).abort()
    first.send(5)
    second.send(6).commit()
    return first


def compare_readers(clients, server, lake_format, warehouse, topic):
    """`server` takes commands. Each reader is checked while a transaction is open, after its commit, and after an abort."""
    table, location = f"kafka.{topic}", table_location(lake_format, warehouse, topic, "kafka")
    strom(server, "table", "alter", table, *TO_THE_LAKE)
    reader = iceberg_readers.Reader("pyiceberg") if lake_format == "iceberg" else paimon_readers.Reader("pypaimon")
    with reader, Pipeline(server, topic) as pipeline:

        def in_lake():
            return sorted(number_of(row["value"]) for row in reader.read(location))

        def typed():
            return [row["n"] for row in values(pipeline, topic)]

        def check(expected):
            assert consumed(clients, topic) == scanned(server, topic) == queried(server, topic) == expected
            assert sql.values(server, f"SELECT count(*) FROM {table}") == [(len(expected),)]
            assert in_lake() == typed() == expected

        writer = write_history(clients, topic)
        pipeline.create("--topics", topic)
        read = ["scan", f"{topic}.{topic}", "--output", "json"]  # It fails until the table exists.
        pipeline.wait_for(lambda _: run(server, *read).stdout.count("_kafka_offset") >= 4)
        lag = ["lake", "status", table, "--output", "json"]
        poll(lambda: re.search(r'"lag_rows": ?0\b', strom(server, *lag)), "the lake lags", LIMIT_S, 0.1)
        check([1, 2, 3, 4])
        writer.commit()
        writer.send(-42).abort()
        sync(server, table)
        pipeline.sync()
        check([1, 2, 3, 4, 5, 6])
        # A round that has only hidden offsets still reaches the end.
        writer.send(-43).abort()
        sync(server, table)
        assert in_lake() == [1, 2, 3, 4, 5, 6]


@pytest.mark.parametrize("lake_format", ["iceberg", pytest.param("paimon", marks=pytest.mark.full)])
def test_consumers_sql_the_lake_and_a_typed_table_agree(make_listener, topic, tmp_path, lake_format):
    clients = make_listener(lake_options(lake_format, tmp_path / "lake") | INGEST_OPTIONS)
    clients.create(topic)
    compare_readers(clients, clients.server, lake_format, tmp_path / "lake", topic)


@pytest.mark.full
@pytest.mark.parametrize("config", [{"table.storage": "object"}, {}], ids=["diskless", "replicated"])
def test_the_readers_of_a_cluster_agree(make_diskless, topic, tmp_path, config):
    options = lake_options("iceberg", tmp_path / "lake") | INGEST_OPTIONS
    site = make_diskless(options | {"kafka.database": "kafka", "strom.lake.tiering": "builtin"}, error_rate=0).start()
    clients = site.kafka()
    clients.create(topic, config=config, replicas=2)
    compare_readers(clients, site, "iceberg", tmp_path / "lake", topic)


@pytest.mark.parametrize("name", [pytest.param("oracle", marks=pytest.mark.full), "listener"])
def test_fetch_reports_the_last_stable_offset_and_the_aborted_transactions(request, name, topic):
    clients = request.getfixturevalue(name)
    clients.create(topic)
    writer = Writer(clients, topic)
    writer.send(-1).abort()  # offsets 0 and 1
    writer.send(1).commit()
    writer.send(-2).abort()  # 4 and 5
    writer.send(2)
    with Fetcher(clients.address) as client:
        everything = client.ask({(topic, 0): 0}).only
        assert (everything.high_watermark, everything.last_stable, everything.aborted) == (7, 6, None)
        assert [batch.base for batch in everything.batches] == list(range(7))
        producer = everything.batches[0].producer
        for offset, aborted in {0: [0, 4], 1: [0, 4], 2: [4], 5: [4], 6: [], 7: []}.items():
            found = client.ask({(topic, 0): offset}, committed=True).only
            assert (found.error, found.high_watermark, found.last_stable) == (0, 7, 6)
            assert [batch.base for batch in found.batches] == list(range(offset, 6))
            assert (found.aborted or []) == [(producer, first) for first in aborted]
        waiting = client.begin({(topic, 0): 6}, committed=True, wait_ms=600_000)
        writer.commit()
        assert [batch.attributes & kw.CONTROL for batch in client.end(waiting).only.batches] == [0, kw.CONTROL]
    assert consumed(clients, topic, UNCOMMITTED) == [-1, 1, -2, 2]


def test_fluss_clients_http_and_the_postgres_port_read_every_tier(make_listener, topic, tmp_path):
    port = free_port()
    options = ROUNDS | ANY_PORT | {"remote.data.dir": tmp_path / "remote", "strom.postgres.listen": f"127.0.0.1:{port}"}
    clients = make_listener(options | {"log.segment.file-size": "1mb"})
    server, table = clients.server, f"kafka.{topic}"
    clients.create(topic)
    writer = write_history(clients, topic)
    offsets = [message.offset() for message in clients.consume(topic, settings=COMMITTED)]
    [stable] = [message.offset() for message in clients.consume(topic, settings=UNCOMMITTED) if message.key() == b"5"]
    strom(server, "table", "alter", table, "--set", "table.log.tiered.local-segments=1")
    wait_until_tiered(server.directory / "data", table=topic)

    assert consumed(clients, topic) == scanned(server, topic) == [1, 2, 3, 4]
    assert [scanned(server, topic, "--last", count) for count in (1, 3, 9)] == [[4], [2, 3, 4], [1, 2, 3, 4]]
    assert paged(server, topic, "oldest") == paged(server, topic, "newest") == offsets
    newest = Api(server).get(f"tables/kafka/{topic}/rows", limit=1, **{"from": "newest"})
    assert [int(row["offset"]) for row in newest["rows"]] == offsets[-1:]
    with psycopg.connect(host="127.0.0.1", port=port, user="strom", dbname="kafka") as connection:
        assert connection.execute(f"SELECT __offset FROM {table} ORDER BY 1").fetchall() == [(offset,) for offset in offsets]
    interpreter = subprocess.check_output([ROOT / "tests/compat/python/interpreter"], text=True).strip()
    command = [interpreter, pathlib.Path(__file__).with_name("pyfluss_topic.py"), f"localhost:{server.port}", topic]
    assert json.loads(subprocess.check_output(command, timeout=LIMIT_S)) == [[1, 2, 3, 4], [1, 2, 3, 4], [3, 4]]

    with server.client() as client:
        table_id = client.table_id(table)
        assert client.offset(table_id, wire.LATEST) == stable
        stats = client.call(wire.GET_TABLE_STATS, wire.number(1, table_id) + wire.blob(2, wire.number(2, 0)))
        assert "not counted" in str(error_of(lambda: wire.bucket_answer(wire.one(stats, 1), error=1)))
        client.send(wire.FETCH_LOG, wire.fetch_body(table_id, stable, wait_ms=600_000))
        writer.commit()
        assert [batch.count for batch in wire.batches_of(wire.fetched(wire.answer(client.receive())))] == [1, 1, 0]
    listed = json.loads(strom(server, "table", "list", "--all", "--output", "json"))
    assert [entry["rows"] for entry in listed if entry["table"] == topic] == [None]
    assert Api(server).get(f"tables/kafka/{topic}/buckets")["summary"]["rows"] is None


def test_time_travel_stops_at_an_open_transaction(listener, topic):
    listener.create(topic)
    server, writer = listener.server, Writer(listener, topic)
    writer.send(-1).abort()
    writer.send(1).commit()
    assert queried(server, topic, "AT (TIMESTAMP => now())") == [1]
    writer.send(2)
    message = failure(server, "sql", f"FROM kafka.{topic} AT (TIMESTAMP => now())")
    [latest] = re.findall(r"still open; the latest possible time is (\S+Z)", message)
    assert queried(server, topic, f"AT (TIMESTAMP => TIMESTAMPTZ '{latest}')") == [1]
    writer.commit()
    # After a change of settings, gaps in the offsets could be the work of compaction.
    result(alter(listener, topic, {"retention.ms": "-1"}))
    assert queried(server, topic, f"AT (TIMESTAMP => TIMESTAMPTZ '{latest}')") == [1]
    assert queried(server, topic, "AT (TIMESTAMP => now())") == [1, 2]


def test_nothing_is_deleted_from_an_open_transaction_on(listener, topic):
    listener.create(topic, config={"segment.bytes": str(1 << 20)})
    writer = Writer(listener, topic)
    writer.send(1, padding=700_000).commit()
    for number in (2, 3, 4):
        writer.send(number, padding=700_000)
    assert refusal(delete_records(listener, topic, 3)) == "OFFSET_OUT_OF_RANGE"
    result(alter(listener, topic, {"retention.ms": "1"}))
    poll(lambda: listener.offsets(topic)[0] > 0, "the committed record does not expire", LIMIT_S)
    listener.create("other", config={"retention.ms": "1"})
    listener.produce("other", ["record"])
    poll(lambda: listener.offsets("other") == (1, 1), "retention does not run", LIMIT_S)
    assert result(delete_records(listener, topic, ck.OFFSET_END)).low_watermark == 2
    result(alter(listener, topic, {"retention.ms": "-1"}))
    poll(lambda: listener.configs(topic)["retention.ms"].value == "-1", "the setting has not arrived", LIMIT_S)
    writer.commit()
    assert consumed(listener, topic) == [2, 3, 4]


def test_compaction_keeps_the_latest_committed_record(make_listener, topic):
    clients = make_listener(ROUNDS)
    clients.create(topic, config=EAGER)
    writer = Writer(clients, topic)
    writer.send(1, 2, key="k").commit()
    writer.send(-1, key="k").abort()
    writer.send(3, key="other").commit()

    def await_compaction(expected):
        poll(lambda: consumed(clients, topic, UNCOMMITTED) == expected, "the topic is not compacted", LIMIT_S, 0.05)

    def attributes():
        return {batch.attributes for batch in client.ask({(topic, 0): 0}).only.batches}

    await_compaction([2, 3])
    writer.send(-2, key="k")
    wait_until_tiered(clients.server.directory / "data", table=topic)
    assert consumed(clients, topic) == scanned(clients.server, topic) == [2, 3]
    writer.abort()
    writer.send(4, key="other").commit()
    await_compaction([2, 4])
    with Fetcher(clients.address) as client:
        poll(lambda: attributes() == {0}, "markers stay", LIMIT_S, 0.05)
    assert consumed(clients, topic) == scanned(clients.server, topic) == [2, 4]


@pytest.mark.full
def test_a_pipeline_from_a_kafka_listener_takes_committed_records(make_listener, topic):
    clients = make_listener(INGEST_OPTIONS)
    clients.create(topic)
    writer = write_history(clients, topic)
    with Pipeline(clients.server, topic) as pipeline:
        pipeline.create("--from", f"kafka://{clients.address}", "--topics", topic).sync()
        assert [row["n"] for row in values(pipeline, topic)] == [1, 2, 3, 4]
        writer.commit()
        writer.send(-42).abort()
        pipeline.sync()
        assert [row["n"] for row in values(pipeline, topic)] == [1, 2, 3, 4, 5, 6]

"""Debezium's events that need more than one row: key changes, larger scales, and tables without a key."""

import base64
import itertools
import json
import random

import pytest

from cli import scan, strom
from harness import poll
from ingest_fixtures import Pipeline
from kafka_broker import jars
from kafka_clients import LIMIT_S
from kafka_connect import call, worker
from postgres import PASSWORD, Postgres
from server import Server
from test_ingest_topic_faults import NO_CHECKPOINTS, SEED, kill_workers, row_count
from topic_ingest import start_with_registry, stop_reason, types, values

OMITTED = "__debezium_unavailable_value"


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("topics")) as server:
        yield start_with_registry(server)


@pytest.fixture
def pipeline(own, topic):
    with Pipeline(own.server, topic) as made:
        yield made


class SourceTable:
    """Changes its rows, and returns the records that Debezium would write. Only `body` is large."""

    def __init__(self, partitions):
        self.partitions, self.bodies, self.lsns = partitions, {}, itertools.count(1)

    def event(self, op, key, lsn, body=None, **headers):
        return {
            "key": json.dumps({"id": key}),
            "value": op and json.dumps({"op": op, "source": {"lsn": lsn}, "after": body and {"id": key, "body": body}}),
            "partition": key % self.partitions,
            "headers": {f"__debezium.{name}": json.dumps({"id": other}) for name, other in headers.items()},
        }

    def write(self, key, padding=0):
        op, lsn = "u" if key in self.bodies else "c", next(self.lsns)
        self.bodies[key] = f"body {lsn}" + "." * padding
        return [self.event(op, key, lsn, self.bodies[key])]

    def move(self, old, new):
        self.bodies[new], lsn = self.bodies.pop(old), next(self.lsns)
        deletion = [self.event(op, old, lsn, newkey=new) for op in ("d", None)]
        return [*deletion, self.event("c", new, lsn, OMITTED, oldkey=old)]

    def random_changes(self, chance, count):
        for _ in range(count):
            old, new = chance.sample(range(count // 4), 2)
            yield from self.move(old, new) if old in self.bodies and new not in self.bodies else self.write(old % 5)

    def assert_mirrored(self, pipeline, table):
        pipeline.sync()
        assert {row["id"]: row["body"] for row in pipeline.rows(table)} == self.bodies


@pytest.mark.parametrize(("partitions", "by_kafka"), [(1, False), (3, True)])
def test_key_changes_keep_large_values(own, pipeline, topic, partitions, by_kafka):
    source = SourceTable(partitions)
    own.create(topic, partitions)
    own.produce(topic, source.random_changes(random.Random(SEED), 150))
    # Debezium repeats events after a restart, here those that swap two keys.
    own.produce(topic, source.write(101) + source.write(102))
    own.produce(topic, 2 * (source.move(101, 100) + source.move(102, 101) + source.move(100, 102)))
    origin = ["--from", f"kafka://{own.address}"] if by_kafka else []
    source.assert_mirrored(pipeline.create(*origin, "--topics", topic, "--mode", "debezium", "--buckets", "2"), topic)


@pytest.mark.parametrize("partitions", [1, pytest.param(2, marks=pytest.mark.full)])
def test_a_key_change_survives_a_restart_between_its_events(own, pipeline, topic, partitions):
    source = SourceTable(partitions)
    own.create(topic, partitions)
    *before, creation = source.write(1) + source.write(1) + source.move(1, 2)
    own.produce(topic, before)
    pipeline.create("--topics", topic, "--mode", "debezium").sync()
    kill_workers(own.server)
    own.produce(topic, [creation])
    source.assert_mirrored(pipeline, topic)

    source.write(7)  # The topic lacks this row.
    own.produce(topic, source.move(7, 8))
    assert "REPLICA IDENTITY FULL" in stop_reason(pipeline)


@pytest.mark.full
def test_a_trade_of_keys_that_is_repeated_after_a_restart_swaps_no_values(own, pipeline, topic):
    source = SourceTable(1)
    own.produce(topic, source.write(1) + source.write(2) + source.write(7))
    trade = source.move(1, 3) + source.move(2, 1) + source.move(3, 2)
    chain = source.move(7, 8) + source.move(8, 9)
    own.produce(topic, trade + chain)
    pipeline.create("--topics", topic, "--mode", "debezium").sync()
    kill_workers(own.server)
    own.produce(topic, chain)
    source.assert_mirrored(pipeline, topic)

    own.produce(topic, trade)
    assert "REPLICA IDENTITY FULL" in stop_reason(pipeline)
    pipeline.run("resume")
    assert "REPLICA IDENTITY FULL" in stop_reason(pipeline)
    pipeline.run("resync")
    source.assert_mirrored(pipeline, topic)


@pytest.mark.full
def test_a_creation_waits_for_its_deletion_behind_a_backlog(own, pipeline, topic):
    source = SourceTable(2)
    own.create(topic, 2)
    records = [record for _ in range(300) for record in source.write(1, 100_000)] + source.move(1, 2)
    own.produce(topic, records + [record for key in range(4, 200, 2) for record in source.write(key, 100_000)])
    source.assert_mirrored(pipeline.create("--topics", topic, "--mode", "debezium"), topic)


@pytest.mark.full
def test_key_changes_are_replayed_after_kills(make_listener):
    clients, source, chance = make_listener(NO_CHECKPOINTS), SourceTable(1), random.Random(SEED)
    clients.create("t")
    pipeline = Pipeline(clients.server, "p").create("--topics", "t", "--mode", "debezium", "--buckets", "3")
    for _ in range(4):
        before = len(source.bodies)
        clients.produce("t", source.random_changes(chance, 1500))
        poll(lambda before=before: row_count(clients.server, "p.t") > before, "no rows arrive", LIMIT_S)
        kill_workers(clients.server)
    source.assert_mirrored(pipeline, "t")


def priced(key, unscaled, precision, scale):
    parameters = {"connect.decimal.precision": str(precision), "scale": str(scale)}
    price = {"field": "price", "type": "bytes", "name": "org.apache.kafka.connect.data.Decimal", "parameters": parameters}
    fields = [{"field": "op", "type": "string"}, {"field": "after", "type": "struct", "fields": [price]}]
    payload = {"op": "c", "after": {"price": base64.b64encode(unscaled.to_bytes(8, signed=True)).decode()}}
    return {"key": key, "value": json.dumps({"schema": {"type": "struct", "fields": fields}, "payload": payload})}


def prices(pipeline, table):
    pipeline.sync()
    return [row["price"] for row in pipeline.rows(table, "key")]


def test_a_larger_scale_keeps_the_earlier_values(own, pipeline, topic):
    own.produce(topic, [priced("a", -150, 10, 2), priced("b", 12345, 14, 4), priced("c", 1, 10, 2), priced("d", 1, 6, 5)])
    pipeline.create("--topics", topic, "--mode", "debezium", "--format", "connect-json", "--buckets", "2")
    assert prices(pipeline, topic) == ["-1.50000", "1.23450", "0.01000", "0.00001"]
    assert list(types(pipeline, topic)) == ["key", "price__old", "price__old2", "price"]

    # A refused rename interrupts the change after the copy.
    alter = [own.server, "table", "alter", f"{topic}.{topic}"]
    strom(*alter, "--set", "schema.watermark.0.rowtime=price")
    own.produce(topic, [priced("e", 1, 40, 6)])
    assert "is named in the property" in stop_reason(pipeline)
    strom(*alter, "--unset", "schema.watermark.0.rowtime")
    strom(*alter, "--rename-column", "price=price__old3")
    pipeline.run("resume")
    assert prices(pipeline, topic) == ["-1.50000", "1.23450", "0.01000", "0.00001", "0.000001"]


def test_a_table_without_a_key_is_skipped_with_a_warning(own, pipeline, topic):
    keyless = [json.dumps({"op": op, "after": {"id": 1} if op in "cu" else None}) for op in "cud"]
    own.produce(topic, keyless)
    [warning] = pipeline.create("--topics", topic, "--mode", "debezium").sync()["warnings"]
    assert topic in warning["message"]
    assert "--mode append" in warning["remedy"]
    with Pipeline(own.server, f"{topic}_events") as events:
        events.create("--topics", topic, "--mode", "append").sync()
        assert [row["op"] for row in values(events, topic)] == list("cud")

    source = SourceTable(1)
    own.produce(topic, source.write(1))
    source.assert_mirrored(pipeline, topic)
    pipeline.run("resync")
    source.assert_mirrored(pipeline, topic)


def test_a_table_that_loses_its_key_stops(own, pipeline, topic):
    own.produce(topic, [*SourceTable(1).write(1), json.dumps({"op": "u", "after": {"id": 1}})])
    assert "the record has no key" in stop_reason(pipeline.create("--topics", topic, "--mode", "debezium"))


def connector_settings(name, database):
    return {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        "database.hostname": "127.0.0.1",
        "database.port": database.server.port,
        "database.user": "postgres",
        "database.password": PASSWORD,
        "database.dbname": database.name,
        "plugin.name": "pgoutput",
        "message.key.columns": "public.named:id",
        "topic.prefix": name,
        "topic.creation.default.partitions": 3,
        "topic.creation.default.replication.factor": -1,
    } | {f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter" for part in ("key", "value")}


@pytest.mark.full
@pytest.mark.timeout(900)
def test_debezium_mirrors_postgres(own, pipeline, topic, tmp_path):
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/debezium").symlink_to(jars("debezium"))
    infinite = ", ".join(str(("{0} " + value, *[value] * 4)) for value in ("infinity", "-infinity"))

    def await_records(table, count):
        name = f"{topic}.public.{table}"
        poll(lambda: row_count(own.server, f"kafka.{name.replace('.', '_')}") >= count, "Debezium is behind", 4 * LIMIT_S, 1)

    with Postgres() as postgres, worker(own, topic, tmp_path) as port:
        database = postgres.start().database("shop")
        database.execute(
            "CREATE TABLE docs (id int, day date, body text, price numeric(10, 2), PRIMARY KEY (id, day))",
            "ALTER TABLE docs ALTER body SET STORAGE EXTERNAL",
            "INSERT INTO docs SELECT n, '2024-02-29', repeat(n::text, 9000), n / 4.0 FROM generate_series(1, 9) n",
            "CREATE TABLE keyless AS SELECT 1 AS id",
            "CREATE TABLE named AS SELECT 1 AS id",
            "CREATE TABLE times (id text PRIMARY KEY, a date, b timestamp(3), c timestamp, d timestamptz)",
            "INSERT INTO times VALUES " + infinite.format("copied"),
        )
        call(port, "PUT", "/connectors/pg/config", connector_settings(topic, database))
        await_records("times", 2)
        database.execute(
            "UPDATE docs SET id = id + 10",
            "ALTER TABLE docs ALTER price TYPE numeric(14, 4)",
            "UPDATE docs SET id = 1, price = 0.0001 WHERE id = 12",
            "INSERT INTO times VALUES " + infinite.format("streamed"),
        )
        await_records("times", 4)
        expected = database.execute("SELECT id, body, price::text FROM docs ORDER BY id")
    pipeline.create("--topics", rf"{topic}\..*", "--format", "connect-json", "--mode", "debezium")
    assert "--on-bad-value null" in pipeline.failure("sync")
    pipeline.run("alter", "--on-bad-value", "null")
    assert "public.keyless" in str(pipeline.sync()["warnings"])
    assert [(row["id"], row["body"], row["price"]) for row in pipeline.rows(f"{topic}_public_docs")] == expected
    assert pipeline.rows(f"{topic}_public_named") == [{"id": 1}]
    assert [[row[name] for name in "abcd"] for row in scan(own.server, f"{topic}.{topic}_public_times")] == [[None] * 4] * 4

"""Strom's own topics into typed tables. confluent-kafka's serializers write them, with the built-in registry."""

import datetime as dt
import decimal
import json

import pytest
from confluent_kafka.admin import NewPartitions
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import api_pb2

from cli import scan, strom
from harness import poll
from ingest_fixtures import Pipeline
from kafka_clients import LIMIT_S, delete_records, error_of, result
from server import Server
from topic_ingest import BY_TOPIC, avro, avro_record, numbered, numbers, start_with_registry, stop_reason, types, values


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("topics")).with_options({"remote.log.task-interval-duration": "100ms"}) as server:
        yield start_with_registry(server)


@pytest.fixture
def pipeline(own, topic):
    with Pipeline(own.server, topic) as made:
        yield made


def test_json_gets_columns_and_bad_records_become_dead_letters(own, pipeline, topic):
    records = ['{"n": 1, "price": 10, "user": {"name": "é"}}', "oops", '{"n": 2, "price": 10.5, "tags": ["a"]}', '{"n": "x"}']
    own.produce(topic, [{"key": "k", "value": record, "timestamp": 1000} for record in records])
    pipeline.create("--topics", topic).sync()
    assert values(pipeline, topic) == [{"n": 1, "price": 10, "user__name": "é"}, {"n": 2, "price": 10.5, "tags": '["a"]'}]
    last = pipeline.rows(topic, "n")[-1]
    assert (last["_kafka_offset"], last["_kafka_key"], last["_kafka_timestamp"]) == (2, "6b", "1970-01-01 00:00:01Z")
    letters = values(pipeline, f"{topic}_dlq")
    assert [bytes.fromhex(letter["value"]).decode() for letter in letters] == records[1::2]
    assert "column 'n'" in letters[1]["error"]

    strom(own.server, "table", "drop", f"{topic}.{topic}_dlq")
    own.produce(topic, ["again", *numbered([3])])
    assert numbers(pipeline, topic) == [1, 2, 3]
    assert [letter["value"] for letter in values(pipeline, f"{topic}_dlq")] == [b"again".hex()]


def test_an_existing_table_gives_the_types(own, pipeline, topic):
    strom(own.server, "database", "create", topic)
    columns = [word for column in ("id INT", "price DECIMAL(22, 2)", "at ROW<x INT>") for word in ("--column", column)]
    strom(own.server, "table", "create", f"{topic}.{topic}", *columns, "--primary-key", "id")
    records = {"7": '{"price": 12345678901234567890.12, "at": {"x": 1}}', "8": '{"price": 0.001}'}
    own.produce(topic, [{"key": key, "value": value} for key, value in records.items()])
    assert "needs a log table" in pipeline.failure("create", "--topics", topic)
    pipeline.create("--topics", topic, "--mode", "upsert", "--on-bad-value", "null").sync()
    assert pipeline.rows(topic) == [
        {"id": 7, "price": "12345678901234567890.12", "at": {"x": 1}},
        {"id": 8, "price": None, "at": None},
    ]


def test_avro_schemas_evolve(own, pipeline, topic):
    common = {
        "price": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
        "at": {"type": "long", "logicalType": "timestamp-micros"},
        "counts": {"type": "map", "values": "int"},
        "lines": {"type": "array", "items": avro_record("Line", sku="string")},
    }
    row = {
        "price": decimal.Decimal("-1.50"),
        "at": dt.datetime(2024, 2, 29, 1, 2, 3, 4, dt.UTC),
        "counts": {"a": 1},
        "lines": [{"sku": "s"}],
    }
    stored = {"price": "-1.50", "at": "2024-02-29 01:02:03.000004Z", "counts": {"a": 1}, "lines": '[{"sku":"s"}]'}
    old = avro(own.registry, topic, avro_record(n="int", **common))
    new = avro(own.registry, topic, avro_record(n="long", note=["null", "string"], **common))
    changed = avro(own.registry, f"{topic}-other", avro_record(n="string"))
    own.produce(topic, [old(row | {"n": 1}), new(row | {"n": 1 << 40, "note": "x"}), old(row | {"n": 3}), changed({"n": "four"})])
    pipeline.create("--topics", topic, "--format", "registry")
    assert "offset 3: column 'n' is BIGINT" in stop_reason(pipeline)
    assert values(pipeline, topic) == [stored | {"n": 1}, stored | {"n": 1 << 40, "note": "x"}, stored | {"n": 3}]

    strom(own.server, "table", "alter", f"{topic}.{topic}", "--rename-column", "n=old_n")
    pipeline.run("resume")
    pipeline.sync()
    assert values(pipeline, topic)[3:] == [{"n": "four"}]


def test_protobuf_and_json_schema_topics_are_found_later(own, pipeline, topic):
    pipeline.create("--topics", rf"{topic}\..*", "--format", "registry")
    message = api_pb2.Method(name="get", request_streaming=True, options=[{"name": "o"}], syntax=1)
    schema = {"title": "T", "type": "object", "properties": {"day": {"type": "string", "format": "date"}}}
    for name, serializer, value in (
        (f"{topic}.proto", ProtobufSerializer(api_pb2.Method, own.registry, BY_TOPIC), message),
        (f"{topic}.json", JSONSerializer(json.dumps(schema), own.registry, conf=BY_TOPIC), {"day": "2024-02-29", "more": 1}),
    ):
        own.produce(name, [serializer(value, SerializationContext(name, "value"))])
    pipeline.sync()
    expected = {"name": "get", "request_streaming": True, "options": '[{"name":"o","value":null}]', "syntax": "SYNTAX_PROTO3"}
    assert values(pipeline, f"{topic}_proto")[0].items() >= expected.items()
    assert values(pipeline, f"{topic}_json") == [{"day": "2024-02-29", "more": 1}]
    assert types(pipeline, f"{topic}_json")["day"] == "DATE"


def test_debezium_events_update_rows_until_a_truncation(own, pipeline, topic):
    row = avro_record(id="int", body="string", n="int")
    key = avro(own.registry, topic, avro_record("Key", id="int"), "key")
    value = avro(own.registry, topic, avro_record("Envelope", before=["null", row], after=["null", "Row"], op="string"))

    def event(op, row_id, **after):
        return {"key": key({"id": row_id}), "value": value({"op": op, "after": {"id": row_id, **after} if after else None})}

    unchanged = event("u", 1, body="__debezium_unavailable_value", n=2)
    own.produce(
        topic,
        [event("r", 1, body="long", n=1), event("c", 2, body="", n=1), unchanged, event("d", 2), event("t", 0), event("d", 1)],
    )
    pipeline.create("--topics", topic, "--format", "registry", "--mode", "debezium")
    assert "offset 4: the source table was truncated" in stop_reason(pipeline)
    assert pipeline.rows(topic) == [{"id": 1, "body": "long", "n": 2}]
    assert "primary-key table" in error_of(lambda: result(own.admin.create_partitions([NewPartitions(topic, 5)]))).str()

    pipeline.run("alter", "--on-bad-record", "dead-letter")
    pipeline.sync()
    assert (pipeline.rows(topic), len(values(pipeline, f"{topic}_dlq"))) == ([], 1)


def test_a_compacted_topic_is_read_from_its_base_and_resynced(own, pipeline, topic):
    own.create(topic, config={"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "max.compaction.lag.ms": "100"})
    own.produce(topic, [*numbered(range(5), key="a"), *numbered(range(5), key="b"), {"key": "b", "value": None}])
    poll(lambda: len(scan(own.server, f"kafka.{topic}")) == 2, "the topic is not compacted", LIMIT_S, 0.1)
    pipeline.create("--topics", topic, "--mode", "upsert", "--buckets", "3").sync()
    assert pipeline.rows(topic, "key") == [{"key": "a", "n": 4}]
    assert "table.datalake.format" in strom(own.server, "table", "info", f"{topic}.{topic}", "--output", "json")

    result(own.admin.delete_topics([topic]))
    own.create(topic, 2)
    own.produce(topic, numbered(range(20), key="c"))
    assert "strom ingest resync" in stop_reason(pipeline)
    pipeline.run("resync")
    pipeline.sync()
    assert pipeline.rows(topic, "key") == [{"key": "c", "n": 19}]


def test_a_log_table_follows_new_partitions_and_stops_at_a_gap(own, pipeline, topic):
    own.produce(topic, numbered([0]))
    pipeline.create("--topics", topic).sync()
    result(own.admin.create_partitions([NewPartitions(topic, 2)]))
    own.await_partitions(topic, 2)
    own.produce(topic, numbered([1], partition=1))
    assert numbers(pipeline, topic) == [0, 1]

    pipeline.run("pause")
    own.produce(topic, numbered([2, 3], partition=0))
    result(delete_records(own, topic, 2))
    pipeline.run("resume")
    assert "offsets 1 to 1 of partition 0 were deleted" in stop_reason(pipeline)
    pipeline.run("resync")
    assert numbers(pipeline, topic) == [0, 1, 3]

    strom(own.server, "table", "drop", f"{topic}.{topic}")
    assert "strom ingest resync" in stop_reason(pipeline)
    pipeline.run("resync")
    assert numbers(pipeline, topic) == [1, 3]


def test_a_recreated_topic_that_regains_a_partition_skips_nothing(own, pipeline, topic):
    own.create(topic, 2)
    own.produce(topic, numbered([0, 1], partition=1))
    pipeline.create("--topics", topic).sync()
    result(own.admin.delete_topics([topic]))
    own.create(topic, 1)
    pipeline.run("resync")
    pipeline.sync()
    result(own.admin.create_partitions([NewPartitions(topic, 2)]))
    own.await_partitions(topic, 2)
    own.produce(topic, numbered([2], partition=1))
    assert numbers(pipeline, topic) == [0, 1, 2]


def test_a_placeholder_without_an_earlier_row_stops_the_table(own, pipeline, topic):
    own.produce(topic, [{"key": "k", "value": '{"body": "?"}'}])
    pipeline.create("--topics", topic, "--mode", "upsert", "--unchanged-placeholder", "?")
    assert "the key has no earlier row" in stop_reason(pipeline)

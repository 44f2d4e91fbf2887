"""What the tests of topic pipelines share: serializers, and the audit of rows and dead letters against a topic."""

import json

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import SerializationContext

from cli import scan, strom
from ingest_fixtures import INGEST_OPTIONS
from kafka_clients import Clients
from kafka_fixtures import with_kafka_listener
from ports import free_port

BY_TOPIC = {"subject.name.strategy.type": "TOPIC"}


def start_with_registry(server):
    """Starts a Server with a Kafka listener and the built-in registry. Returns its Clients, with `.registry`."""
    address = f"127.0.0.1:{free_port()}"
    with_kafka_listener(server).with_options(INGEST_OPTIONS | {"strom.registry.listen": address}).start()
    server.wait_for(lambda: "schema registry started" in server.text(), "the registry does not start")
    clients = Clients(server.kafka_address, server)
    clients.registry_url = f"http://{address}"
    clients.registry = SchemaRegistryClient({"url": clients.registry_url})
    return clients


def avro_record(name="Row", /, **types):
    fields = [
        {"name": field, "type": kind} | ({"default": None} if isinstance(kind, list) else {}) for field, kind in types.items()
    ]
    return {"type": "record", "name": name, "fields": fields}


def avro(registry, topic, schema, part="value"):
    """Returns a function that serializes one value, and registers the schema at first use."""
    serializer = AvroSerializer(registry, json.dumps(schema), conf=BY_TOPIC)
    return lambda value: serializer(value, SerializationContext(topic, part))


def place(row):
    return row["_kafka_partition"], row["_kafka_offset"]


def values(pipeline, table):
    """Returns the rows of a log table in the topic's order, without nulls and the pipeline's own columns."""
    rows = sorted(scan(pipeline.target, f"{pipeline.name}.{table}"), key=place)
    return [{name: value for name, value in row.items() if value is not None and not name.startswith("_kafka")} for row in rows]


def types(pipeline, table):
    described = json.loads(strom(pipeline.target, "table", "describe", f"{pipeline.name}.{table}", "--output", "json"))
    return {column["name"]: column["type"] for column in described["columns"]}


def stop_reason(pipeline):
    """Waits until the pipeline's only table has stopped."""
    return pipeline.wait_for(lambda status: [table["state"] for table in status["tables"]] == ["stopped"])["tables"][0]["error"]


def numbered(numbers, **fields):
    return [{"value": json.dumps({"n": number}), **fields} for number in numbers]


def numbers(pipeline, table):
    pipeline.sync()
    return sorted(row["n"] for row in values(pipeline, table))


def audit(messages, rows, letters, number_of):
    """Each message must be one row with its number, or one dead letter if `number_of` returns None for its value."""
    sent = sorted(((message.partition(), message.offset()), message.value()) for message in messages)
    good = [(where, number_of(value)) for where, value in sent if number_of(value) is not None]
    bad = [(where, value.hex()) for where, value in sent if number_of(value) is None]
    assert good
    assert bad
    assert sorted((place(row), row["n"]) for row in rows) == good
    assert sorted((place(letter), letter["value"]) for letter in letters) == bad

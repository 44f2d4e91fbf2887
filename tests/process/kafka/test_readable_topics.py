"""`strom scan`, `strom produce`, the route `records` and SQL on topics, against Confluent's producer and serializers."""

import datetime
import decimal
import json
import os
import pty
import subprocess

import pytest
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.type.phone_number_pb2 import PhoneNumber

from http_api import ANY_PORT, Api
from kafka_clients import Clients
from kafka_fixtures import log_in, with_kafka_listener
from registry_api import REGISTRY, Registry, record
from secured import SECURED, User, UserApi, start
from server import BINARY, Server, command

WRITES = {"strom.http.writes": "true"}
CLICKS = [
    {"key": "user1", "value": '{"url": "/home", "n": 10}', "headers": [("from", "web"), ("raw", b"\xff"), ("none", None)]},
    {"key": "user2", "value": '{\n"url": "/cart", "n": 9, "note": "\x9b"}'},
    {"key": b"\0\0\0\1", "value": "plain \x1b[31m\x9b é"},
    {"key": "user1", "value": None},
]
ORDER = record(
    "n",
    item="string",
    note=["null", "string"],
    price={"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
    at={"type": "long", "logicalType": "timestamp-millis"},
)
AT = datetime.datetime(2030, 3, 17, 13, 45, tzinfo=datetime.UTC)


class Topics:
    def __init__(self, server):
        self.server, self.api, self.registry = server, Api(server), Registry(server)
        self.kafka = Clients(server.kafka_address, server)

    def run(self, *arguments):
        return command(*arguments, "--server", f"localhost:{self.server.port}")

    def strom(self, *arguments):
        status, output, errors = self.run(*arguments)
        assert status == 0, errors
        return output

    def failure(self, *arguments):
        status, _, errors = self.run(*arguments)
        assert status == 1
        return errors

    def scan(self, topic, *arguments):
        return [json.loads(line) for line in self.strom("scan", f"kafka.{topic}", "-o", "json", *arguments).split("\n")[:-1]]

    def records(self, topic, **query):
        return self.api.get(f"tables/kafka/{topic}/records", **query)

    def produce(self, topic, status=200, **body):
        return self.api.change("POST", f"tables/kafka/{topic}/records", body, status)

    def matching(self, topic, where):
        """Returns the offsets, on which the command line and the API agree."""
        offsets = [row["__offset"] for row in self.scan(topic, "--decode", "--columns", "__offset", "--where", where)]
        assert [int(one["offset"]) for one in self.records(topic, where=where)["records"]] == offsets
        return offsets

    def on_terminal(self, *arguments):
        ours, theirs = pty.openpty()
        output = b""
        with subprocess.Popen([BINARY, *arguments, "--server", f"localhost:{self.server.port}"], stdout=theirs) as process:
            os.close(theirs)
            with open(ours, "rb", buffering=0) as screen, pytest.raises(OSError):  # Reading fails once the process has ended.
                while True:
                    output += screen.read(4096)
        assert process.returncode == 0
        return output.decode()


@pytest.fixture(scope="module")
def topics(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("topics")) as server:
        topics = Topics(with_kafka_listener(server.with_options(REGISTRY | ANY_PORT | WRITES)).start())
        topics.kafka.create("clicks")
        topics.kafka.produce("clicks", CLICKS)
        yield topics
        server.stop()


def value_of(topic):
    return SerializationContext(topic, MessageField.VALUE)


def test_a_terminal_shows_text_without_escape_sequences(topics):
    for more in ([], ["--last", "4"]):
        shown = topics.on_terminal("scan", "kafka.clicks", *more)
        for text in [CLICKS[0]["value"], '{"from":"web","raw":"0xff","none":null}', "0x00000001", r"plain \x1b[31m\u009b é"]:
            assert text in shown
        assert "\x1b" not in shown and "\x9b" not in shown


def test_a_long_value_does_not_widen_the_other_rows_on_a_terminal(topics):
    values = ["short", "x" * 5000]
    topics.kafka.create("lengths")
    topics.kafka.produce("lengths", values)
    lines = topics.on_terminal("scan", "kafka.lengths").splitlines()
    assert [values[1] in line for line in lines if len(line) > 200] == [True]


def test_output_for_scripts_stays_hexadecimal(topics):
    key = b"user2".hex()
    assert key in topics.strom("scan", "kafka.clicks")
    assert key in topics.on_terminal("scan", "kafka.clicks", "-o", "table")
    assert key in topics.on_terminal("scan", "kafka.clicks", "--raw")
    assert topics.api.get("tables/kafka/clicks/rows")["rows"][1]["values"][0] == key
    for where in (f"key = '{key}'", "key = 'user2'"):
        assert topics.scan("clicks", "--columns", "key", "--where", where) == [{"key": key}]


def test_json_is_nested_and_the_api_names_formats(topics):
    values = [json.loads(CLICKS[0]["value"]), json.loads(CLICKS[1]["value"]), CLICKS[2]["value"], None]
    assert [row["value"] for row in topics.scan("clicks", "--decode")] == values
    records = topics.records("clicks")["records"]
    assert [one["value"] and (one["value"]["format"], one["value"]["text"]) for one in records] == [
        *zip(["json", "json", "text"], [click["value"] for click in CLICKS], strict=False), None]
    assert [header["value"] and header["value"]["text"] for header in records[0]["headers"]] == ["web", "0xff", None]
    assert topics.api.get("tables/kafka/clicks")["topic"] == "clicks"


@pytest.mark.parametrize(("where", "offsets"), [
    ("key = 'user1'", [0, 3]),
    ("value LIKE '%url%' AND NOT value->>'url' = '/home'", [1]),
    ("value->>'n' > 9 OR value IS NULL OR key = '0x00000001'", [0, 2, 3]),
    ("headers->>'from' = 'web'", [0]),
])
def test_filters(topics, where, offsets):
    assert topics.matching("clicks", where) == offsets


def test_pages_and_groups_miss_no_match(topics, topic):
    topics.kafka.create(topic, 2)
    topics.kafka.produce(topic, [{"value": json.dumps({"n": n, "odd": n % 2 == 1}), "partition": n % 3 % 2} for n in range(40)])
    where, odd = "value->>'odd' = true", list(range(1, 40, 2))
    for first, member, parameter in [({"from": "oldest"}, "cursor", "cursor"), ({}, "before", "before")]:
        pages = [topics.records(topic, where=where, limit=7, **first)]
        while not pages[-1]["at_end"]:
            pages.append(topics.records(topic, where=where, limit=7, **{parameter: pages[-1][member]}))
        assert sorted(json.loads(one["value"]["text"])["n"] for page in pages for one in page["records"]) == odd
    arguments = "--decode", "--group", topic, "--columns", "value", "--where", where, "--limit", "7"
    assert sorted(row["value"]["n"] for _ in range(3) for row in topics.scan(topic, *arguments)) == odd


def test_avro_is_decoded_filtered_and_produced(topics, topic):
    topics.kafka.create(topic)
    client, context = topics.registry.client(), value_of(topic)
    order = {"n": 1, "item": "tea", "note": None, "price": decimal.Decimal("-9.50"), "at": AT}
    serialize = AvroSerializer(client, ORDER)
    key = AvroSerializer(client, '"string"')("user1", SerializationContext(topic, MessageField.KEY))
    topics.kafka.produce(topic, [{"key": key, "value": serialize(order, context)}, serialize(order | {"item": "cup"}, context)])
    shown = topics.scan(topic, "--decode")[0]["value"]
    assert shown == {"n": 1, "item": "tea", "note": None, "price": "-9.50", "at": "2030-03-17 13:45:00Z"}
    assert topics.matching(topic, "key = 'user1' AND value->>'price' < -9") == [0]
    topics.strom("produce", topic, "--key", "user1", "--value", json.dumps(shown))
    topics.produce(topic, key="user1", value='{"item": "pot", "note": "big", "price": 12.3, "at": "2030-03-17T14:45:00+01:00"}')
    first, _, again, other = topics.kafka.consume(topic)
    assert (again.key(), again.value(), other.key()) == (first.key(), first.value(), first.key())
    expected = {"n": 0, "item": "pot", "note": "big", "price": decimal.Decimal("12.30"), "at": AT}
    assert AvroDeserializer(client)(other.value(), context) == expected
    for wrong, reason in [({"itme": "x"}, "has no field 'itme'"), ({"price": "1.234"}, "field price"), ({"n": 2**31}, "field n")]:
        assert reason in topics.produce(topic, 400, value=json.dumps(shown | wrong))
    assert "expected JSON" in topics.failure("produce", topic, "--value", "hello")
    assert topics.kafka.offsets(topic) == (0, 4)


def test_protobuf_is_decoded_filtered_and_produced(topics, topic):
    topics.kafka.create(topic)
    phone, context = PhoneNumber(short_code={"number": "112"}), value_of(topic)
    topics.kafka.produce(topic, [ProtobufSerializer(PhoneNumber, topics.registry.client())(phone, context)])
    assert topics.matching(topic, "value->'short_code'->>'number' = '112'") == [0]
    topics.produce(topic, value=topics.records(topic)["records"][0]["value"]["text"])
    topics.strom("produce", topic, "--value", '{"number": "110"}', "--value-message", "PhoneNumber.ShortCode")
    first, again, nested = (message.value() for message in topics.kafka.consume(topic))
    assert again == first and ProtobufDeserializer(PhoneNumber.ShortCode)(nested, context).number == "110"
    assert topics.matching(topic, "value->>'number' = '110'") == [2]


def test_protobuf_fields_keep_names_that_look_alike(topics, topic):
    topics.kafka.create(topic)
    text = 'syntax = "proto3"; message M { option (owner) = "x"; string id = 1; string _id = 2; }'
    topics.registry.register(f"{topic}-value", text, schemaType="PROTOBUF")
    topics.produce(topic, value='{"id": "a", "_id": "b"}')
    assert topics.kafka.consume(topic)[0].value()[5:] == b"\0\x0a\x01a\x12\x01b"
    assert topics.scan(topic, "--decode")[0]["value"] == {"id": "a", "_id": "b"}


def test_json_schema_is_decoded_validated_and_read_by_sql(topics, topic):
    topics.kafka.create(topic)
    text = json.dumps({"title": "Row", "properties": {"n": {"type": "integer", "minimum": 1}}, "required": ["n"]})
    topics.kafka.produce(topic, [JSONSerializer(text, topics.registry.client())({"n": 1}, value_of(topic))])
    topics.produce(topic, value='{"n": 2}')
    assert "property n: 0 is below the minimum" in topics.produce(topic, 400, value='{"n": 0}')
    assert JSONDeserializer(text)(topics.kafka.consume(topic)[1].value(), value_of(topic)) == {"n": 2}
    assert topics.matching(topic, "value->>'n' = 2") == [1]
    query = f"SELECT sum((decode(value[6:])->>'n')::INT) AS n FROM kafka.{topic}"
    assert topics.strom("sql", query, "-o", "csv") == "n\n3\n"


def test_sql_refuses_json_functions_on_bytes_and_names_the_remedy(topics):
    for expression in ["value->>'url'", "value->0", "json_keys(value)", "json_extract_string(value, ['url'])"]:
        status, document = topics.api.sql(f"SELECT {expression} FROM kafka.clicks")
        assert status == 400 and "write decode(value)->>'name'" in document["error"]["message"]
    query = "SELECT decode(value)->>'url' AS url FROM kafka.clicks WHERE key = 'user2'"
    assert topics.api.sql(query)[1]["rows"] == [["/cart"]]


def test_a_record_that_cannot_be_decoded_is_reported(topics, topic):
    topics.kafka.create(topic)
    known = topics.registry.register(f"{topic}-value", record(item="string"))
    topics.kafka.produce(topic, [b"\0\x7f\0\0\0\x02", b"\0" + known.to_bytes(4) + b"\x7e"])
    values = [one["value"] for one in topics.records(topic)["records"]]
    assert [(one["format"], one["schema_id"]) for one in values] == [("binary", 0x7F000000), ("binary", known)]
    assert all(one["problem"].startswith(f"schema {one['schema_id']}") for one in values)
    assert "2 records start as a registry's formats do" in topics.records(topic, where="value->>'item' IS NULL")["missing"][0]
    status, output, errors = topics.run("scan", f"kafka.{topic}", "-o", "json", "--where", "value->>'item' IS NULL")
    assert (status, output) == (0, "") and "schema 2130706432 not found" in errors


def test_another_registry_decodes_and_encodes(topics, make_listener, topic):
    other = make_listener(ANY_PORT | WRITES | {"strom.registry.url": topics.registry.url})
    other.create(topic)
    topics.registry.register(f"{topic}-value", record(item="string"))
    api, path = Api(other.server), f"tables/kafka/{topic}/records"
    api.change("POST", path, {"value": '{"item": "tea"}'})
    assert [(one["value"]["format"], one["value"]["text"]) for one in api.get(path)["records"]] == [("avro", '{"item":"tea"}')]
    arguments = "scan", f"kafka.{topic}", "--decode", "--server", f"localhost:{other.server.port}"
    assert '{"item":"tea"}' in command(*arguments, "--registry", topics.registry.url)[1]
    assert "add --registry" in command(*arguments)[2]


def test_a_key_goes_to_the_partition_that_kafka_chooses(topics, topic):
    topics.kafka.create(topic, 7)
    keys = ["é€ü-0123456789"[:length] for length in range(14)]
    topics.kafka.produce(topic, [{"key": key, "value": "theirs"} for key in keys], {"partitioner": "murmur2_random"})
    theirs = {one["key"]["text"]: one["partition"] for one in topics.records(topic)["records"]}
    assert {key: topics.produce(topic, key=key, value="ours")["partition"] for key in keys} == theirs


def test_produced_records_reach_a_consumer_and_bad_ones_are_refused(topics, topic):
    name = f"{topic}.state"
    topics.kafka.create(name, 2, {"cleanup.policy": "compact", "max.message.bytes": "1000"})
    produce = "produce", name, "--partition", "1"
    assert topics.strom(*produce, "--key", "00ff", "--key-format", "hex", "--value", "", "-H", "a=b=c", "-H", "n") == (
        f"produced to {name}: partition 1, offset 0\n")
    assert topics.produce(f"{topic}_state", key="k", tombstone=True, partition=1) == {"partition": 1, "offset": "1"}
    for arguments, reason in [(["--value", "v"], "refuses"), (["--key", "k", "--value", "v" * 1000], "refuses"),
                              (["--key", "k"], "standard input"), (["--value", "{", "--value-format", "json"], "expected JSON")]:
        assert reason in topics.failure(*produce, *arguments)
    for body, reason in [({}, "tombstone"), ({"value": "v", "partition": 2}, "has partitions 0 to 1"),
                         ({"value": "1", "value_format": "registry"}, "has no schema")]:
        assert reason in topics.produce(f"{topic}_state", 400, key="k", **body)
    assert [(message.key(), message.value(), message.headers()) for message in topics.kafka.consume(name, 1)] == [
        (b"\0\xff", b"", [("a", b"b=c"), ("n", None)]), (b"k", None, None)]


def test_reading_needs_read_and_producing_write(make_server):
    server = start(with_kafka_listener(make_server(SECURED | WRITES | {"security.protocol.map": "FLUSS:SASL,KAFKA:SASL"})))
    log_in(server, "admin").create("t")
    admin, path = User(server, "admin"), "tables/kafka/t/records"
    admin.grant("alice", "read", "--table", "kafka.t")
    admin.grant("bob", "write", "--table", "kafka.t")
    assert "not authorized" in User(server, "alice").failure("produce", "t", "--value", "alice")
    UserApi(server, "alice").change("POST", path, {"value": "alice"}, 403)
    User(server, "bob").strom("produce", "t", stdin="piped\n")
    UserApi(server, "bob").change("POST", path, {"value": "posted"})
    UserApi(server, "bob").error(403, path)
    assert [one["value"]["text"] for one in UserApi(server, "alice").get(path)["records"]] == ["piped", "posted"]

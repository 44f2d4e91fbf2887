"""The built-in schema registry, with Confluent's Python client and its serializers. Each test has its own subjects."""

import json
import pkgutil
import socket

import google.type
import pytest
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryError
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.api.metric_pb2 import MetricDescriptor

from registry_api import REGISTRY, Registry, record
from secured import CANARY, SECURED, User, make_secrets, password, start
from server import Server


@pytest.fixture(scope="module")
def registry(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("registry")) as server:
        yield Registry(server.with_options(REGISTRY).start())
        server.stop()


def value_of(topic):
    return SerializationContext(topic, MessageField.VALUE)


def code_of(call, *arguments, **named):
    with pytest.raises(SchemaRegistryError) as caught:
        call(*arguments, **named)
    return caught.value.error_code


def test_avro_serializer_with_a_reference(registry):
    registry.register("shop.Color", json.dumps({"type": "enum", "name": "shop.Color", "symbols": ["RED", "BLUE"]}))
    schema = Schema(record("n", color="shop.Color"), "AVRO", [SchemaReference("shop.Color", "shop.Color", 1)])
    row, context = {"n": 7, "color": "BLUE"}, value_of("avro")
    data = AvroSerializer(registry.client(), schema)(row, context)
    assert AvroDeserializer(registry.client())(data, context) == row
    for latest in (False, True):
        settings = {"auto.register.schemas": False, "use.latest.version": latest}
        assert AvroSerializer(registry.client(), schema, conf=settings)(row, context) == data
    assert registry.client().get_referenced_by("shop.Color", 1) == [int.from_bytes(data[1:5])]


def test_json_serializer_with_a_reference(registry):
    registry.register("name.json", '{"type": "string"}', schemaType="JSON")
    text = json.dumps({"title": "Row", "type": "object", "properties": {"name": {"$ref": "name.json"}}})
    schema = Schema(text, "JSON", [SchemaReference("name.json", "name.json", 1)])
    data = JSONSerializer(schema, registry.client())({"name": "é"}, value_of("json"))
    assert JSONDeserializer(None, schema_registry_client=registry.client())(data, value_of("json")) == {"name": "é"}


def test_protobuf_serializer_registers_its_imports(registry):
    message = MetricDescriptor(name="m", labels=[{"key": "k"}], metadata={"sample_period": {"seconds": 5}})
    for sent in (message, message.metadata):
        data = ProtobufSerializer(type(sent), registry.client())(sent, value_of("proto"))
        assert ProtobufDeserializer(type(sent), {}, registry.client())(data, value_of("proto")) == sent
    assert "google/api/label.proto" in registry.client().get_subjects(subject_prefix="google/")
    stored = registry.client().get_latest_version("proto-value")
    assert "message MetricDescriptor {" in stored.schema.schema_str
    assert registry.client().register_schema("proto-value", stored.schema) == stored.schema_id  # as text, as Java sends it


def test_every_common_type_can_be_imported(registry):
    paths = [f"google/type/{module.name.removesuffix('_pb2')}" for module in pkgutil.iter_modules(google.type.__path__)]
    paths += [f"google/protobuf/{name}" for name in ("any", "api", "empty", "field_mask", "struct", "wrappers")]
    paths += ["confluent/meta", "confluent/types/decimal", "confluent/type/variant"]
    text = "".join(f'import "{path}.proto"; // a comment\n' for path in paths)
    assert registry.schema(registry.register("imports", text, schemaType="PROTOBUF")) == text


def test_an_equal_schema_keeps_its_id(registry):
    first, second = registry.register("ids-a", record("ids")), registry.register("ids-a", record("ids", "more"))
    assert second == first + 1
    assert registry.register("ids-a", json.dumps(json.loads(record("ids")), indent=2, sort_keys=True)) == first
    assert registry.register("ids-b", record("ids")) == first
    client = registry.client()
    assert client.get_versions("ids-a") == [1, 2]
    assert client.get_subjects_by_schema_id(first) == ["ids-a", "ids-b"]
    assert [(use.subject, use.version) for use in client.get_schema_versions(second)] == [("ids-a", 2)]
    assert client.get_subjects(subject_prefix="ids-", offset=1, limit=5) == ["ids-b"]
    assert [entry["id"] for entry in registry.get("/schemas?subjectPrefix=ids-&latestOnly=true")] == [second, first]
    assert registry.get("/subjects/ids-a/versions/1/schema") == json.loads(record("ids"))
    assert code_of(client.lookup_schema, "ids-a", Schema('"int"')) == 40403
    assert code_of(client.get_version, "ids-a", 3) == 40402


# Version 1 has a required integer, and version 2 has no field.
CANDIDATES = {"same": record("a"), "long": record(a="long"), "none": record("b")}
CANDIDATES["text"] = record("a").replace('"int","default":0', '"string","default":""')


@pytest.mark.parametrize(("level", "allowed"), [
    ("NONE", "same long none text"),
    ("BACKWARD", "same none text"),
    ("BACKWARD_TRANSITIVE", "same none"),
    ("FORWARD", "same long none text"),
    ("FORWARD_TRANSITIVE", "same"),
    ("FULL", "same none text"),
    ("FULL_TRANSITIVE", "same"),
])
def test_compatibility_levels(registry, level, allowed):
    client = registry.client()
    registry.register(level, record(a="int"))
    registry.register(level, record())
    assert code_of(client.get_compatibility, level) == 40408
    client.set_compatibility(level, level)
    passing = [name for name, text in CANDIDATES.items() if client.test_compatibility_all_versions(level, Schema(text))]
    assert passing == allowed.split()
    assert client.test_compatibility(level, Schema(CANDIDATES["text"]), 1) == (level == "NONE")
    for name in CANDIDATES.keys() - passing:
        assert registry.refusal(level, CANDIDATES[name]) == 409
    assert registry.ok("DELETE", f"/config/{level}") == {"compatibilityLevel": level}
    assert registry.get(f"/config/{level}?defaultToGlobal=true") == {"compatibilityLevel": "BACKWARD"}


def test_a_conflict_names_the_field(registry):
    registry.register("conflict", record())
    _, error = registry.call("POST", "/subjects/conflict/versions", {"schema": record(total="int")})
    assert "cannot read data of version 1: field total of record Row needs a default" in error["message"]
    assert registry.refusal("conflict", record("n").replace("0", "null")) == 409
    assert registry.refusal("conflict", "{}", schemaType="JSON") == 409


def test_deletes_are_soft_first_and_never_free_an_id(registry):
    client = registry.client()
    ids = [registry.register("gone", record(name)) for name in ("gone1", "gone2")]
    assert code_of(client.delete_version, "gone", 2, permanent=True) == 40407
    assert registry.ok("DELETE", "/subjects/gone/versions/latest") == 2
    assert code_of(client.delete_version, "gone", 2) == 40406
    assert (client.get_versions("gone"), client.get_versions("gone", deleted_only=True)) == ([1], [2])
    assert registry.schema(ids[1]) == record("gone2")
    assert registry.register("gone", record("gone2")) == ids[1]
    assert client.delete_version("gone", 2, permanent=True) == 2
    assert registry.get("/subjects/gone/versions/3")["schema"] == record("gone2")
    assert code_of(client.delete_subject, "gone", permanent=True) == 40405
    assert client.delete_subject("gone") == [1, 3]
    assert code_of(client.delete_subject, "gone") == 40404
    assert "gone" in set(client.get_subjects(deleted=True)) - set(client.get_subjects())
    assert client.delete_subject("gone", permanent=True) == [1, 3]
    assert code_of(client.get_schema, ids[1]) == 40403
    assert registry.register("gone", record("gone3")) > ids[1]


def test_a_referenced_version_stays(registry):
    registry.register("part", record("part"))
    registry.register("whole", '["null", "Row"]', references=[{"name": "Row", "subject": "part", "version": -1}])
    assert registry.code("DELETE", "/subjects/part") == 42206
    registry.ok("DELETE", "/subjects/whole")
    registry.ok("DELETE", "/subjects/part")
    assert registry.code("DELETE", "/subjects/part?permanent=true") == 42206
    registry.ok("DELETE", "/subjects/whole?permanent=true")
    assert registry.ok("DELETE", "/subjects/part?permanent=true") == [1]


def test_an_import_keeps_ids_and_versions(registry):
    client = registry.client()
    assert registry.refusal("moved", '"long"', id=9000) == 42205
    client.update_mode("moved", "IMPORT")
    for _ in range(2):
        assert registry.register("moved", '"long"', id=9000, version=7) == 9000
        assert registry.register("moved", '"string"', id=8000, version=3) == 8000
    assert client.get_versions("moved") == [3, 7]
    for members in ({}, {"id": 9000}, {"id": 9500, "version": 7}):
        assert registry.refusal("moved", '"double"', **members) == 42205
    client.update_mode("moved", "READONLY")
    assert registry.refusal("moved", '"double"') == registry.code("DELETE", "/subjects/moved") == 42205
    assert code_of(client.update_mode, "moved", "IMPORT") == code_of(client.update_global_mode, "IMPORT") == 42205
    assert client.delete_mode("moved") == "READONLY"
    assert registry.register("moved", '"double"') == 109_001
    registry.erase("moved")
    client.update_mode("moved", "IMPORT")
    assert registry.refusal("moved", '"float"', id=9000) == 42205
    assert registry.register("moved", '"long"', id=9000) == 9000
    registry.register("moved", '"null"', id=2**31 - 1)
    assert registry.register("after", record("after")) == 109_002


def test_one_name_cannot_refer_to_two_versions(registry):
    for field in ("cents", "mills"):
        registry.register("money", record(field))
    old, new = ({"name": "Row", "subject": "money", "version": version} for version in (1, 2))
    registry.register("wallet", '["Row"]', references=[old])
    wallet = {"name": "wallet", "subject": "wallet", "version": 1}
    assert registry.refusal("diamond", '"Row"', references=[wallet, new]) == 42201
    registry.register("diamond", '"Row"', references=[wallet, old])


def test_bad_requests_change_nothing(registry):
    before, path, valid = registry.content(), "/subjects/bad/versions", {"schema": '"int"'}
    for code, *request in [
        (400, "POST", path, ""),
        (400, "POST", path, "[" * 100_000),
        (400, "GET", "/subjects?offset=-1"),
        (403, "POST", path, valid, {"Origin": "http://localhost:1"}),
        (404, "GET", "/exporters"),
        (405, "PUT", "/config/", {"compatibility": "NONE"}),
        (413, "POST", path, " " * 1_100_000),
        (415, "POST", path, valid, {"Content-Type": "text/plain"}),
        (40401, "GET", path),
        (40403, "GET", "/schemas/ids/99999999999"),
        (42201, "POST", path, {"schema": {"type": "int"}}),
        (42201, "POST", path, {"schema": "{"}),
        (42201, "POST", path, valid | {"schemaType": "XML"}),
        (42201, "POST", path, valid | {"id": 2**31}),
        (42201, "POST", path, valid | {"references": [{"name": "a", "subject": "absent", "version": 1}]}),
        (42201, "POST", path, valid | {"ruleSet": {"domainRules": [{}]}}),
        (42201, "POST", path, {"metadata": {"properties": {"a": "b"}}}),
        (42202, "DELETE", f"{path}/0"),
        (42203, "PUT", "/config", {"compatibility": "SIDEWAYS"}),
        (42204, "PUT", "/mode", {"mode": "OFF"}),
        (42205, "POST", path, valid | {"deleted": True}),
        (42205, "POST", path, valid | {"schemaTagsToAdd": [{"tags": ["PII"]}]}),
        (42205, "PUT", "/config", {"compatibility": "NONE", "unknown": "other"}),
        (42208, "POST", "/subjects/:.staging:bad/versions", valid),
        (42208, "POST", "/subjects/a%0A%FF/versions", valid),
        (42209, "POST", path, {"schema": " " * 300_000 + '"int"'}),
    ]:
        assert registry.code(*request) == code, str(request)[:200]
    assert registry.content() == before


def test_a_large_schema_under_an_unusual_subject(registry):
    text, subject = json.dumps({"description": "x" * 250_000}, separators=(",", ":")), "../é %/" * 60
    registry.client().register_schema(subject, Schema(text, "JSON"))
    assert registry.client().get_latest_version(subject).schema.schema_str == text


def test_startup_fails_if_the_port_is_taken(make_server):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        server = make_server({"strom.registry.listen": f"127.0.0.1:{taken.getsockname()[1]}"})
        assert "strom.registry.listen: " in server.refusal()


def test_a_subject_has_the_acls_of_its_topic(make_server, tmp_path):
    certificate, ca = make_secrets(tmp_path / "secrets")
    server = start(make_server(SECURED | REGISTRY | certificate | {"strom.http.tls": "true"}))
    User(server, "admin").grant("alice", "write", "--table", "kafka.eu_web-orders")
    User(server, "admin").grant("bob", "read,alter,drop", "--table", "kafka.eu_web-orders")
    admin, alice, bob, stranger = (Registry(server, name, ca) for name in ("admin", "alice", "bob", None))
    subject, hidden = "eu.web-orders-value", admin.register("salaries-value", record("salary"))
    client = alice.client({"basic.auth.user.info": f"alice:{password('alice')}", "ssl.ca.location": str(ca)})
    assert bob.schema(client.register_schema(subject, Schema(record("a")))) == record("a")
    assert stranger.code("GET", "/subjects") == stranger.refusal(subject, record()) == 401
    assert bob.get("/subjects") == [entry["subject"] for entry in bob.get("/schemas")] == [subject]
    assert {
        bob.refusal(subject, record("b")),
        bob.code("GET", f"/schemas/ids/{hidden}"),
        bob.code("GET", "/subjects/salaries-value/versions"),
        bob.code("PUT", "/config", {"compatibility": "NONE"}),
        bob.code("PUT", f"/mode/{subject}?force=true", {"mode": "IMPORT"}),
        alice.refusal("salaries-value", record()),
        alice.refusal(subject, '"Row"', references=[{"name": "Row", "subject": "salaries-value", "version": 1}]),
        alice.code("PUT", f"/config/{subject}", {"compatibility": "NONE"}),
        alice.code("DELETE", f"/subjects/{subject}"),
    } == {40301}
    bob.ok("PUT", f"/config/{subject}", {"compatibility": "NONE"})
    bob.erase(subject)
    server.stop()
    assert any("User:bob" in line and "permanent delete" in line for line in server.text().splitlines())
    assert CANARY not in server.text()

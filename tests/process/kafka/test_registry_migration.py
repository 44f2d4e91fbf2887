"""What a migration from Confluent's registry needs: imports of any schema, metadata, rules, settings and lookups."""

import base64
import json

import fastavro
import pytest
from confluent_kafka.schema_registry import Metadata, MetadataProperties, Schema
from google.protobuf.descriptor_pb2 import FileDescriptorProto

from registry_api import REGISTRY, Registry, record
from server import Server

PROTO3 = 'syntax = "proto3"; '
ENCRYPT = {"domainRules": [{"name": "pii", "kind": "TRANSFORM", "mode": "WRITEREAD", "type": "ENCRYPT", "tags": ["PII"]}]}
CHECK = {"domainRules": [{"name": "positive", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "message.n > 0"}]}


@pytest.fixture(scope="module")
def registry(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("registry")) as server:
        yield Registry(server.with_options(REGISTRY).start())
        server.stop()


def look_up(registry, subject, schema, query="", **members):
    """Returns the version, or the error code."""
    _, document = registry.call("POST", f"/subjects/{subject}{query}", {"schema": schema, **members})
    return document.get("error_code") or document["version"]


def properties(**values):
    return {"properties": values}


def test_an_import_serves_any_schema_and_names_those_that_pipelines_cannot_decode(make_server):
    server = make_server(REGISTRY).start()
    registry = Registry(server)
    decodable = [
        {"schemaType": "PROTOBUF", "schema": PROTO3 + 'message M { option (owner) = "x"; string id = 1; string _id = 2; }'},
        {"schema": '{"type":"record","name":"R","fields":[{"name":"a-b","type":"int"}]}'},
        {"schema": record("n"), "metadata": properties(owner="x") | {"tags": {"Row.n": ["PII"]}}, "ruleSet": CHECK},
        {"schema": record("n"), "guid": "3f2b8c1e-0000-4000-8000-00000000000a"},
    ]
    undecodable = [
        {"schemaType": "PROTOBUF", "schema": 'edition = "2023"; message M { string a = 1; }'},
        {"schemaType": "JSON", "schema": '{"$ref":"http://localhost:1/remote.json"}'},
        {"schema": '["int","int"]'},
        {"schema": record("n"), "ruleSet": ENCRYPT},
    ]
    versions = [{"subject": f"s{n}", "version": 3, "id": n, **one} for n, one in enumerate(decodable + undecodable, 1)]
    registry.ok("PUT", "/mode", {"mode": "IMPORT"})
    for version in versions * 2:
        response = registry.ok("POST", f"/subjects/{version['subject']}/versions", version)
        assert (response["id"], "warning" in response) == (version["id"], version["id"] > len(decodable))
    registry.register("gone", '"long"', id=50, version=1, deleted=True)
    registry.ok("PUT", "/mode", {"mode": "READWRITE"})
    assert server.text().count("stored a schema that pipelines cannot decode") == len(undecodable)
    server.stop()
    registry = Registry(server.start())
    for version in versions:
        served = registry.get(f"/subjects/{version['subject']}/versions/3")
        served.pop("warning", None)
        assert served == version
        # A producer sends its schema again at each start.
        assert registry.register(version["subject"], version["schema"], schemaType=version.get("schemaType")) == version["id"]
    assert registry.get(f"/schemas/guids/{decodable[3]['guid']}")["schema"] == record("n")
    assert "gone" not in registry.get("/subjects") and registry.schema(50) == '"long"'
    assert registry.refusal("new", decodable[1]["schema"]) == registry.refusal("new", '["int","int"]') == 42201


def test_protobuf_options_and_similar_names_are_valid(registry):
    text = PROTO3 + 'import "acme/options.proto"; message M { string id = 1 [(acme.pii) = %s]; string _id = 2; }'
    first, second = (registry.register("options", text % value, schemaType="PROTOBUF") for value in ("true", "false"))
    assert first != second and registry.schema(second) == text % "false"
    served = FileDescriptorProto.FromString(base64.b64decode(registry.get(f"/schemas/ids/{first}?format=serialized")["schema"]))
    assert [field.name for field in served.message_type[0].field] == ["id", "_id"]


def test_a_new_version_inherits_metadata_and_rules(registry):
    first = registry.register("contract", record("n"), metadata=properties(major="1"), ruleSet=CHECK)
    assert registry.register("contract", record("n")) == first
    inherited = registry.ok("POST", "/subjects/contract/versions", {"schema": record("n", "m")})
    assert (inherited["version"], inherited["metadata"], inherited["ruleSet"]) == (2, properties(major="1"), CHECK)
    annotated = registry.ok("POST", "/subjects/contract/versions", {"metadata": properties(major="2")})
    assert (annotated["version"], annotated["schema"]) == (3, record("n", "m")) and annotated["id"] != inherited["id"]
    client = registry.client()
    assert client.get_latest_with_metadata("contract", {"major": "1"}).version == 2
    wanted = Schema(record("n", "m"), "AVRO", metadata=Metadata(None, MetadataProperties({"major": "2"}), None))
    assert client.lookup_schema("contract", wanted).version == 3


def test_settings_change_separately_and_take_effect(registry):
    path = "/config/settings"
    assert registry.ok("PUT", path, {"compatibilityGroup": "major"}) == {"compatibilityGroup": "major"}
    registry.ok("PUT", path, {"compatibility": "FULL", "overrideMetadata": properties(team="a")})
    expected = {"compatibilityLevel": "FULL", "compatibilityGroup": "major", "overrideMetadata": properties(team="a")}
    assert registry.get(path) == expected
    registry.register("settings", '"int"', metadata=properties(major="1"))
    assert registry.refusal("settings", '"string"') == 409
    second = registry.register("settings", '"string"', metadata=properties(major="2"))
    assert registry.get(f"/schemas/ids/{second}")["metadata"] == properties(major="2", team="a")
    registry.ok("PUT", "/config/nickname", {"alias": "settings"})
    assert registry.get("/subjects/nickname/versions/latest")["id"] == second
    registry.ok("PUT", path, {"compatibilityGroup": None, "validateFields": True})
    assert registry.refusal("settings", '"int"', metadata=properties(major="3")) == 409
    registry.ok("PUT", path, {"compatibility": "NONE"})
    assert registry.refusal("settings", record("n"), metadata={"properties": {"confluent:reserved": "m, n"}}) == 409
    registry.ok("DELETE", path)
    assert registry.code("GET", path) == 40408


def test_the_lenient_policy_lets_open_objects_gain_properties(registry):
    texts = [json.dumps({"type": "object", "properties": {key: {"type": "string"} for key in names}}) for names in ("a", "ab")]
    registry.register("open", texts[0], schemaType="JSON")
    assert registry.refusal("open", texts[1], schemaType="JSON") == 409
    registry.ok("PUT", "/config/open", {"compatibilityPolicy": "LENIENT"})
    registry.register("open", texts[1], schemaType="JSON")


def test_normalize_ignores_the_order_of_imports_and_fields(registry):
    imports = ['import "google/protobuf/timestamp.proto";', 'import "google/protobuf/duration.proto";']
    fields = ["google.protobuf.Duration b = 2;", "google.protobuf.Timestamp a = 1;"]
    one, other = (f"{PROTO3}{' '.join(imports[::step])} message M {{ {' '.join(fields[::step])} }}" for step in (1, -1))
    kind = {"schemaType": "PROTOBUF"}
    stored = registry.register("sorted", one, **kind)
    assert look_up(registry, "sorted", other, **kind) == 40403
    assert look_up(registry, "sorted", other, "?normalize=true", **kind) == 1
    assert registry.ok("PUT", "/config/sorted", {"normalize": True}) == {"normalize": True}
    assert registry.get("/config/sorted") == {"normalize": True, "compatibilityLevel": "BACKWARD"}
    assert registry.register("sorted", other, **kind) == stored
    shared = {registry.ok("POST", f"/subjects/sorted{n}/versions?normalize=true", {"schema": text, **kind})["id"]
              for n, text in enumerate([one, other])}
    assert len(shared) == 1 and look_up(registry, "sorted0", one, "?normalize=true", **kind) == 1


def test_a_resolved_avro_schema_stands_alone_and_finds_its_version(registry):
    registry.register("color", json.dumps({"type": "enum", "name": "shop.Color", "symbols": ["RED"]}))
    references = [{"name": "shop.Color", "subject": "color", "version": 1}]
    stored = registry.register("paint", record(inside="shop.Color", outside=["null", "shop.Color"]), references=references)
    resolved = registry.get(f"/schemas/ids/{stored}?format=resolved")["schema"]
    assert fastavro.validate({"inside": "RED", "outside": "RED"}, fastavro.parse_schema(json.loads(resolved)))
    assert registry.get("/subjects/paint/versions/1?format=resolved")["schema"] == resolved
    assert registry.register("paint", resolved) == stored

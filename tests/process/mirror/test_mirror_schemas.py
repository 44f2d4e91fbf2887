"""A topic mirror copies a schema registry: that of a second Strom, or a stand-in for Confluent's."""

import base64
import json

import pytest
from confluent_kafka.schema_registry import Schema, SchemaReference
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

from cli import run
from confluent_registry import ConfluentRegistry
from harness import poll
from ingest_fixtures import LIMIT_S
from mirror_fixtures import Mirror
from registry_api import REGISTRY, Registry, record
from status_api import issues

COLOR = json.dumps({"type": "enum", "name": "shop.Color", "symbols": ["RED", "BLUE"]})
READ_ONLY = 42205


def with_registry(make_site):
    site = make_site(REGISTRY)
    return site, Registry(site.server)


def content(registry):
    """Everything but the modes."""
    subjects = registry.get("/subjects?deleted=true")
    return registry.content()[:3], [registry.get(f"/config/{subject}?defaultToGlobal=true") for subject in subjects]


def warnings_of(status):
    return {warning["code"]: warning["message"] for warning in status["warnings"]}


def findings_of(site, source, registry, *arguments):
    """Returns the exit status of a dry run, and its findings by code."""
    flags = ["--from", f"kafka://{source.address}", "--topics", "none", "--mode", "mirror", "--registry", registry.url]
    done = run(site.server, "ingest", "create", "dry", *flags, *arguments, "--dry-run", "--output", "json")
    return done.returncode, {finding["code"]: finding for finding in json.loads(done.stdout)["findings"]}


def test_avro_clients_move_with_their_topic(make_site):
    (old, source), (new, target) = with_registry(make_site), with_registry(make_site)
    context = SerializationContext("orders", MessageField.VALUE)
    source.ok("PUT", "/config", {"compatibility": "FULL"})
    source.register("shop.Color", COLOR)
    rules = {"domainRules": [{"name": "positive", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "true"}]}
    source.register("payments-value", record("a"), metadata={"properties": {"owner": "billing"}}, ruleSet=rules)
    source.register("payments-value", record("a", "b"))
    source.ok("DELETE", "/subjects/payments-value/versions/1")
    source.ok("PUT", "/config/payments-value", {"compatibility": "NONE", "normalize": True})
    source.register("events.proto", 'syntax = "proto3"; message Event { int32 id = 1; }', schemaType="PROTOBUF")
    schemas = [
        Schema(record(*extra, color="shop.Color"), "AVRO", [SchemaReference("shop.Color", "shop.Color", 1)])
        for extra in ("", "n", "nm")
    ]
    rows = [{"color": "RED"}, {"color": "BLUE", "n": 1}, {"color": "RED", "n": 2, "m": 3}]
    for topic in ("orders", "payments"):
        old.create(topic)
    old.produce("orders", [AvroSerializer(source.client(), schemas[0])(rows[0], context)])
    mirror = Mirror(new.server, "move").of_topics(old, "orders|payments", "--registry", source.url)
    assert mirror.sync()["mirror"]["schemas"]["versions"] == 5
    assert content(target) == content(source)

    # A schema is here before its first record, without a sync.
    data = AvroSerializer(source.client(), schemas[1])(rows[1], context)
    old.produce("orders", [data])
    poll(lambda: new.offsets("orders")[1] == 2, "the record has not arrived", LIMIT_S, 0.05)
    assert [AvroDeserializer(target.client())(value, context) for value in new.values("orders")] == rows[:2]

    for settings in ({}, {"auto.register.schemas": False}):
        assert AvroSerializer(target.client(), schemas[1], conf=settings)(rows[1], context) == data
    references = [{"name": "shop.Color", "subject": "shop.Color", "version": 1}]
    assert target.refusal("orders-value", schemas[2].schema_str, references=references) == READ_ONLY
    assert target.refusal("orders-key", record("a")) == READ_ONLY
    assert target.code("DELETE", "/subjects/shop.Color") == READ_ONLY
    assert target.code("PUT", "/mode/orders-value?force=true", {"mode": "IMPORT"}) == READ_ONLY
    assert (
        "`strom ingest promote move orders`"
        in target.call("PUT", "/config/orders-value", {"compatibility": "NONE"})[1]["message"]
    )
    assert content(target) == content(source)

    mirror.promote("orders")
    data = AvroSerializer(target.client(), schemas[2])(rows[2], context)
    assert int.from_bytes(data[1:5]) > 100_000
    new.produce("orders", [data])
    assert [AvroDeserializer(target.client())(value, context) for value in new.values("orders")] == rows
    target.ok("PUT", "/config/shop.Color", {"compatibility": "NONE"})
    assert target.refusal("payments-value", record("a", "b", "c")) == READ_ONLY

    # What the source registers for a promoted topic decodes, and is not the latest version.
    source.ok("PUT", "/config/orders-value", {"compatibility": "NONE"})
    stray = source.register("orders-value", record("stray"))
    mirror.sync()
    assert target.schema(stray) == record("stray")
    assert target.get("/subjects/orders-value/versions") == [1, 2, 3]
    assert target.get("/config/orders-value?defaultToGlobal=true")["compatibilityLevel"] == "FULL"

    mirror.run("pause")
    old.server.kill()
    mirror.promote("payments", "--force")
    assert target.register("payments-value", record("a", "b", "c")) > 100_000


def test_a_check_finds_what_would_not_carry_over(make_site, old_site, tmp_path):
    new, target = with_registry(make_site)
    login = tmp_path / "login"
    login.write_text("mover:secret\n")
    flags = ["--registry-credentials-file", str(login)]
    with ConfluentRegistry(authorization="Basic " + base64.b64encode(b"mover:secret").decode()) as source:
        source.add("plain", 1, 2, record("a"))
        source.add("odd", 1, 3, "not Avro")
        source.add("huge", 1, 4, record(*(f"field{n}" for n in range(8000))))
        source.add(":.team:plain", 1, 1, record("b"))
        source.configs["plain"] = {"compatibilityLevel": "FULL", "futureSetting": "on"}
        status, findings = findings_of(new, old_site, source)
        assert status != 0 and "--registry-credentials-file" in findings["registry_unreadable"]["message"]
        status, findings = findings_of(new, old_site, source, *flags)
        assert status == 0
        assert ".team" in findings["schema_contexts"]["message"]
        named = {code: findings[code]["subject"] for code in ("schema_skipped", "schema_undecodable", "schema_setting")}
        assert named == {"schema_skipped": "subject huge", "schema_undecodable": "subject odd", "schema_setting": "subject plain"}
        assert target.get("/subjects?deleted=true") == []

        assert [target.register("mine", record(*fields)) for fields in ("x", "xy")] == [1, 2]
        for owner in ("version 2 of subject 'mine'", "a schema that was deleted"):
            status, findings = findings_of(new, old_site, source, *flags)
            assert status != 0 and owner in findings["schema_id_conflict"]["message"]
            target.call("DELETE", "/subjects/mine")
            target.call("DELETE", "/subjects/mine?permanent=true")
        arguments = ["--from", f"kafka://{old_site.address}", "--topics", "none", "--mode", "mirror", "--registry", source.url]
        assert "schema ID 2" in Mirror(new.server, "move").failure("create", *arguments, *flags)


@pytest.mark.parametrize("kind", [{"max_page": 4}, pytest.param({"lists_schemas": False}, marks=pytest.mark.full)])
def test_a_source_that_fails_or_is_recreated_deletes_nothing(make_site, old_site, kind):
    new, target = with_registry(make_site)
    topic = "-".join(["fragile", *kind])
    old_site.create(topic)
    own = target.register("mine", record("x"))
    with ConfluentRegistry(**kind) as source:
        source.configs[""] = {"compatibilityLevel": "NONE"}
        for version in range(1, 10):
            source.add("shop.Row", version, 10 + version, record(f"f{version}"))
        source.deleted.add(("shop.Row", 4))
        mirror = Mirror(new.server, "move").of_topics(old_site, topic, "--registry", source.url)
        mirror.sync()
        assert target.get("/subjects/shop.Row/versions") == [1, 2, 3, 5, 6, 7, 8, 9]
        levels = [target.get(f"/config/{subject}?defaultToGlobal=true")["compatibilityLevel"] for subject in ("mine", "shop.Row")]
        assert levels == ["BACKWARD", "NONE"]

        source.down = True
        mirror.wait_for(lambda status: status["mirror"]["schemas"]["error"])
        assert "the store is down" in issues(new.server)["ingest_schemas_failing"]
        old_site.produce(topic, [b"\0\0\0\0\x63"])
        poll(lambda: new.offsets(topic)[1] == 1, "the record has not arrived", LIMIT_S, 0.05)
        mirror.wait_for(lambda status: "the store is down" in (status["tables"][0]["mirror"]["not_ready"] or ""))
        assert "Nothing was promoted" in mirror.failure("promote", topic, "--max-wait", "1s")

        # The subject was deleted permanently, and starts again at version 1.
        source.versions.clear()
        source.add("shop.Row", 1, 30, record("again"))
        source.down = False
        assert "version 10" in warnings_of(mirror.sync())["schema_renumbered"]
        assert target.get("/subjects/shop.Row/versions/latest")["id"] == 30
        assert target.schema(14) == record("f4")

        source.add("shop.Row", 2, 11, record("other"))
        status = mirror.wait_for(lambda status: status["state"] == "stopped")
        assert "schema ID 11" in status["error"]
        assert (target.schema(11), target.schema(own)) == (record("f1"), record("x"))
        assert target.refusal("shop.Row", record("local")) == READ_ONLY
        mirror.run("alter", "--registry", "")
        assert mirror.sync()["mirror"]["schemas"] is None
        assert target.register("shop.Row", record("local")) > 100_000


def test_a_drop_releases_the_subjects_and_local_ids_avoid_the_source(make_site, old_site):
    new, target = with_registry(make_site)
    old_site.create("dropped")
    with ConfluentRegistry() as source:
        with Mirror(new.server, "move").of_topics(old_site, "dropped", "--registry", source.url) as mirror:
            mirror.sync()
            assert target.register("mine", record("x")) == 1_000_001
            source.add("dropped-value", 1, 1, record("a"))
            source.add("mine", 1, 100_001, record("y"))
            mirror.sync()
            assert target.refusal("dropped-value", record("a", "b")) == READ_ONLY
            assert target.schema(100_001) == record("y")
            assert target.get("/subjects/mine/versions/latest")["id"] == 1_000_001
        assert target.register("dropped-value", record("a", "b")) == 1_000_002


@pytest.mark.full
def test_a_large_unchanged_registry_costs_few_requests(make_site, old_site):
    new, target = with_registry(make_site)
    old_site.create("large")
    with ConfluentRegistry() as source:
        for number in range(1, 2001):
            source.add(f"topic{number}-value", 1, number, record(f"f{number}"))
        mirror = Mirror(new.server, "move").of_topics(old_site, "large", "--registry", source.url)
        assert mirror.run("sync", "--max-wait", "10min")["mirror"]["schemas"]["versions"] == 2000
        synced = mirror.status()["mirror"]["schemas"]["synced"]
        source.requests.clear()
        mirror.wait_for(lambda status: status["mirror"]["schemas"]["synced"] != synced)
        assert len([path for path in source.requests if not path.startswith("/schemas/ids/")]) <= 20
        source.add("topic7-value", 2, 2001, record("f7", "g"))
        poll(lambda: target.call("GET", "/schemas/ids/2001")[0] == 200, "the schema has not arrived", LIMIT_S, 0.05)

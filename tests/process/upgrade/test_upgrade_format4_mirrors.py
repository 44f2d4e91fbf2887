"""Every build resumes and promotes the mirrors of format version 4, with their groups and schemas."""

import pytest

from cli import failure, scan
from format2 import rows
from format3_sites import Standalone
from format3_tables import by_id, keep_writing
from format4 import OPTIONS, on, opened
from format4_mirrors import (
    COPIED_GROUP,
    IMPORTED,
    METADATA,
    MOVED_GROUP,
    RULES,
    START,
    SUBJECT_SETTINGS,
    UNREAD,
    WRITTEN,
    change_tables,
    play_tables,
    produce,
    records_of,
    target_name,
)
from group_clients import committed, group_info
from mirror_fixtures import Mirror, mirror_mark
from mirrored_topics import assert_mirrored, target_of
from registry_api import record

READ_ONLY = 42205


@pytest.fixture(scope="module")
def site(request, tmp_path_factory):
    """The tests share the running servers, and each has mirrors of its own."""
    directory = tmp_path_factory.mktemp(request.param)
    with opened("mirrors", request.param, directory) as made, Standalone(directory / "source", OPTIONS) as source:
        made.source = source.start()
        yield made.start()


def assert_promotion(site, mirror, name):
    stored, found = site.facts["promoted"][name], target_of(mirror.status(), name)["mirror"]["promotion"]
    assert (found["final_offsets"], found["forced"]) == (stored["final_offsets"], False)


def assert_schemas(site):
    registry = site.registry
    assert registry.content() == site.facts["registry"]
    first = registry.get("/subjects/orders-value/versions/1?deleted=true")
    assert (first["metadata"]["properties"], first["ruleSet"]["domainRules"][0]["name"]) == (
        METADATA["properties"],
        RULES["domainRules"][0]["name"],
    )
    settings = registry.get("/config/orders-value")
    assert (settings | {"compatibility": settings["compatibilityLevel"]}).items() >= SUBJECT_SETTINGS.items()
    assert registry.ok("POST", f"/subjects/{IMPORTED['subject']}", {"schema": IMPORTED["schema"]}).items() >= IMPORTED.items()
    assert registry.get(f"/mode/{IMPORTED['subject']}") == {"mode": "IMPORT"}
    assert registry.refusal("orders-value", record("z")) == READ_ONLY
    assert registry.register("moved-value", record("m", "n")) > 100_000


@on("standalone", "cluster")
def test_a_topic_mirror_resumes_without_gaps_or_repeats_and_is_promoted(site):
    mirror, source = Mirror(site, "topics"), site.source
    for clients in (source.kafka, site.kafka):
        for topic in site.facts["records"]:
            clients.await_partitions(topic, 2)
    assert {topic: records_of(site.kafka, topic) for topic in site.facts["records"]} == site.facts["records"]
    assert site.kafka.offsets("orders")[0] == START
    assert site.kafka.send("orders", [b"refused"])[0].name() == "POLICY_VIOLATION"
    assert committed(site.kafka, COPIED_GROUP) == {("orders", 0): 3, ("orders", 1): 1}
    assert (group_info(site, COPIED_GROUP)["copied_in"], group_info(site, MOVED_GROUP)["moved_in"]) == ("orders", "orders")
    assert_promotion(site, mirror, "moved")
    assert_schemas(site)

    mirror.run("alter", "--from", f"kafka://{source.kafka.address}", "--registry", source.registry.url)
    mirror.run("resume")
    schema_id = source.registry.register("orders-value", record("a", "b", "c"))
    produce(source.kafka, "orders", range(16, 20))
    assert target_of(mirror.sync(), "moved")["mirror"]["late"] == [{"shard": "1", "from": 4, "to": 5}]
    records = assert_mirrored(source.kafka, site.kafka, "orders")
    assert [value for _, _, _, value, _ in records[1]] == [b"%d" % number for number in range(1, 20, 2)]
    assert site.registry.get("/subjects/orders-value/versions/3")["id"] == schema_id
    assert committed(site.kafka, COPIED_GROUP) == {("orders", 0): 3, ("orders", 1): 7}
    assert committed(site.kafka, MOVED_GROUP) == {("orders", 0): 4, ("orders", 1): 1}

    assert mirror.promote("orders")["orders"]["final_offsets"]["1"] == 10
    assert site.kafka.produce("orders", [{"value": b"own", "partition": 1}]) == [10]
    assert site.kafka.produce("moved", [{"value": b"own", "partition": 0}]) == [5]
    mirror.run("drop")


@on("standalone", "cluster", full=["cluster"])
def test_table_mirrors_resume_without_gaps_or_repeats_and_are_promoted(site):
    remote, local = Mirror(site, "tables"), Mirror(site, "local")
    for table in play_tables(WRITTEN)[:2]:
        assert by_id(scan(site, table.name)) == by_id(table.rows())
        assert "promote" in failure(
            site,
            "upsert" if table.keyed else "append",
            table.name,
            "--format",
            "json",
            stdin='{"id": 1, "region": "eu"}\n' if table.partitioned else '{"id": 1}\n',
        )
    assert_promotion(site, remote, "shop.moved")
    assert mirror_mark(site, "shop.moved") is None
    changelog = scan(site, "shop.orders", "--changelog")

    tables = events, orders, moved, own = play_tables(WRITTEN, UNREAD)
    moved.write(rows(moved, [50], "promoted"))
    copied = len(play_tables(WRITTEN)[1].changelog)
    events.server, orders.server, own.server = site.source, site.source, site
    remote.run("alter", "--from", f"fluss://localhost:{site.source.port}")
    remote.run("resume")
    change_tables(tables, range(16, 20))
    for mirror in (remote, local):
        mirror.promote("--all")
    # A replay or a new copy would show in the changelog.
    assert by_id(scan(site, "shop.orders", "--changelog")) == by_id([*changelog, *orders.changelog[copied:]])

    own.name = target_name(own)
    keep_writing(site, tables)
    for table in tables:
        assert by_id(scan(site, table.name)) == by_id(table.rows()), table.name

"""Every build continues the schemas, topic pipelines and tables of format version 3.

Each test runs on a standalone server's directory, on a restore of its backup, and on a cluster with its metadata in etcd.
"""

import contextlib
import json
import shutil

import pytest

import format3_services as services
from cli import scan, strom
from format3 import released
from format3_services import ERASED, PRICE, RATE, SCHEMAS, SOFT_DELETED, N, avro
from format3_sites import EtcdCluster, Standalone
from format3_tables import assert_rows, keep_writing, play_replicated
from group_clients import committed
from ingest_fixtures import Pipeline
from restoring import restore
from topic_ingest import values
from upgrade_archive import unpack


@pytest.fixture(scope="module", params=["standalone", "backup", "cluster"])
def kind(request):
    return request.param


@pytest.fixture(scope="module")
def site(kind, tmp_path_factory):
    """The tests share the running servers, and none changes what another reads."""
    directory = tmp_path_factory.mktemp(kind)
    archive, make = ("cluster", EtcdCluster) if kind == "cluster" else ("standalone", Standalone)
    unpack(released(archive), directory)
    with contextlib.chdir(directory), make(directory, services.OPTIONS) as made:
        if kind == "cluster":
            made.load_keys()
        elif kind == "backup":
            shutil.rmtree(directory / "data")
            restore(made.coordinator)
        yield made.start()


def test_users_options_and_group_offsets_are_kept(site):
    assert [user["name"] for user in json.loads(strom(site, "user", "list", "--output", "json"))] == ["reader"]
    options = json.loads(strom(site, "cluster", "config", "--output", "json"))["options"]
    assert {option["key"]: option["value"] for option in options if option["altered"]} == {"strom.quota.read-rate": "123mb"}
    assert committed(site.kafka, services.GROUP) == {("json", partition): n for partition, n in services.COMMITTED.items()}


def test_schemas_keep_their_ids_references_and_fingerprints(site):
    for schema_id, version in SCHEMAS.items():
        if schema_id in (SOFT_DELETED, ERASED):
            continue
        found = site.registry.get(f"/subjects/{version.subject}/versions/{version.version}")
        assert ({"schemaType": "AVRO", "references": []} | found).items() >= (version.body() | {"id": schema_id}).items()
        # Another spelling is found only if this build computes the stored fingerprint.
        respelled = version.body() | {"schema": version.text.replace("{", "{ ")}
        assert site.registry.ok("POST", f"/subjects/{version.subject}?normalize=true", respelled)["id"] == schema_id
    assert site.registry.get("/subjects/money.proto/versions/1/referencedby") == [5]
    assert site.registry.code("DELETE", "/subjects/money.proto") == 42206


def test_deleted_schemas_stay_deleted(site):
    assert site.registry.get("/subjects/drafts/versions") == [2]
    assert site.registry.get("/subjects/drafts/versions?deleted=true") == [1, 2]
    assert site.registry.schema(SOFT_DELETED) == SCHEMAS[SOFT_DELETED].text
    assert site.registry.code("GET", f"/schemas/ids/{ERASED}") == 40403
    assert "erased" not in site.registry.get("/subjects?deleted=true")


def test_new_versions_obey_the_old_settings_and_reuse_no_id(site):
    registry, sale = site.registry, SCHEMAS[4]
    assert {path: registry.get(path)["compatibilityLevel"] for path in services.COMPATIBILITY} == services.COMPATIBILITY
    assert registry.refusal(services.READ_ONLY, "{}", schemaType="JSON") == 42205
    assert registry.refusal(sale.subject, avro("Sale", N)) == 409  # The default level would accept it.
    for schema_id in (4, 5, 6, 8):
        assert registry.register(f"copy-{schema_id}", **SCHEMAS[schema_id].body()) == schema_id
    evolved = sale._replace(text=avro("Sale", N, PRICE, RATE))
    assert registry.register(sale.subject, **evolved.body()) == max(SCHEMAS) + 1
    site.restart()
    assert site.registry.get(f"/subjects/{sale.subject}/versions/2")["schema"] == evolved.text


def assert_ingested(site, end, stock):
    sales, latest = Pipeline(site, "sales"), Pipeline(site, "latest")
    sales.sync()
    for topic in services.SALES_TOPICS:
        assert values(sales, topic) == [{"n": n, "price__cents": 2 * n} for first in (0, 1) for n in range(first, end, 2)], topic
    assert [bytes.fromhex(row["value"]) for row in values(sales, "avro_dlq")] == [b"bad %d" % n for n in range(0, end, 6)]
    latest.sync()
    assert {row["id"]: row["n"] for row in scan(site, "latest.stock")} == stock


def test_topic_pipelines_resume_without_duplicates_or_gaps(site, kind):
    if kind == "backup":  # A restored topic may have lost records, so its tables need a resync.
        for pipeline in (Pipeline(site, "sales"), Pipeline(site, "latest")):
            assert pipeline.status()["state"] == "paused"
            pipeline.run("resync")
            pipeline.run("resume", "--force")
    assert_ingested(site, 18, {n % 10: n for n in range(8, 18) if n != 12})
    services.produce(site.kafka, range(18, 24))
    site.restart()
    assert_ingested(site, 24, {n % 10: n for n in range(14, 24) if n != 18})


def test_writes_and_backups_continue_across_a_restart(site):
    tables = play_replicated()
    assert_rows(site, tables)
    keep_writing(site, tables)
    strom(site, "backup", "now")
    site.restart()
    assert_rows(site, tables)

"""Tiering, reads, retention and repair with mocks of managed Iceberg REST catalogs (catalog_tools/mock_catalog.py)."""

import re
import shutil

import pytest

import cli
from certificates import Authority
from harness import poll
from http_api import Api
from lake import create_lake_table, sync
from minio_server import ROOT_KEYS
from rest_catalogs import CatalogSite, share_a_log_table, store_and_tool, store_at
from s3_relay import RejectingRelay

IDENTITIES = {ROOT_KEYS.access: [ROOT_KEYS.secret, ""], "catalog-key": ["catalog-secret", "catalog/session+token="]}
SIGNING_KEYS = {"rest.access-key-id": "catalog-key", "rest.secret-access-key": "catalog-secret",
                "rest.session-token": "catalog/session+token="}
LOGINS = {
    "glue": {"rest.sigv4-enabled": "true", "rest.signing-name": "glue", "rest.signing-region": "eu-west-1"},
    "s3tables": {"rest.auth.type": "sigv4", "rest.signing-name": "s3tables", "rest.signing-region": "eu-west-1"},
    "polaris": {"credential": "strom:client-secret", "scope": "PRINCIPAL_ROLE:ALL", "header.Polaris-Realm": "the-realm"},
    "unity": {"token": "personal-token"},
    "nessie": {"token": "personal-token"},
}
CREATE = ["table", "create", "t", "--column", "k INT", "--set", "table.datalake.enabled=true"]


@pytest.fixture(scope="module")
def services(tmp_path_factory):
    with store_and_tool(tmp_path_factory.mktemp("catalogs")) as started:
        yield started


@pytest.fixture
def make_site(services, make_server, monkeypatch):
    """Only Amazon's catalogs come with AWS keys, which are in the environment. The others vend credentials."""
    minio, tool = services
    sites = []

    def make(flavor, options=None, tls=None):
        if flavor in ("glue", "s3tables"):
            monkeypatch.setenv("AWS_ACCESS_KEY_ID", ROOT_KEYS.access)
            monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", ROOT_KEYS.secret)
        store = store_at(minio.endpoint)
        address = tool.send({"op": "start", "flavor": flavor, "store": store, "identities": IDENTITIES, "tls": tls})
        sites.append(CatalogSite(make_server(), tool, address, store, LOGINS[flavor] | (options or {})))
        return sites[-1]

    yield make
    for site in sites:
        print(site.server.tail(30))  # pytest shows this only for a failed test


def configure(site, setting):
    cli.strom(site.server, "cluster", "config", "--set", f"datalake.iceberg.{setting}")


def test_glue_gets_signed_requests_and_a_location(make_site):
    site = make_site("glue", SIGNING_KEYS | {"rest.signing-region": "eu-west-2"})
    assert re.search(r"wrong signature for token \*\*\*;.*rest.signing-region", cli.failure(site.server, *CREATE))
    configure(site, "rest.signing-region=eu-west-1")
    assert "strom.base-location" in cli.failure(site.server, *CREATE)
    site.tell_mock(namespaces={"fluss": {"location": "s3://chosen/database/"}})
    create_lake_table(site.server, "a", ["k INT"])
    configure(site, "strom.base-location=s3://chosen/base/")
    create_lake_table(site.server, "b", ["k INT"], properties={"iceberg.location": "s3://strom/own"})
    site.create(keyed=True).round(range(3))
    locations = [site.other("metadata", name=name)["location"] for name in "abt"]
    assert locations == ["s3://chosen/database/a", "s3://strom/own", "s3://chosen/base/fluss/t"]
    assert site.keys() == site.lake_keys() == [0, 1, 2]
    shown = cli.strom(site.server, "table", "info", "t") + site.server.text()
    assert not [secret for secret in SIGNING_KEYS.values() if secret in shown]


def test_s3_tables_needs_no_listing_and_keeps_its_own_maintenance(services, make_site):
    def restrict(request):
        return (405, "MethodNotAllowed") if "list-type" in request.head or request.method == "DELETE" else None

    with RejectingRelay(services[0], restrict) as bucket:
        site = make_site("s3tables", {"s3.endpoint": bucket.endpoint})
        site.create().round(range(3))
        site.release_log(3)
        site.other("insert", rows=[{"k": 100, "v": "theirs"}])
        site.other("expire")
        site.write([3])
        assert site.union_keys() == [0, 1, 2, 3, 100]
        site.sync()
        assert site.lake_keys() == [0, 1, 2, 3, 100]
        metadata = site.other("metadata")
        assert list(metadata["refs"]) == ["main"]
        assert not [key for key in metadata["properties"] if key.startswith("history.expire")]
        assert all(request.method != "DELETE" for request in bucket.requests)

        bucket.reject = lambda request: (404, "NoSuchKey") if ".parquet" in request.head else restrict(request)
        site.alter("table.log.ttl=1ms")
        assert "lacks files" in site.await_issue("lake_unverified")
        assert site.log_start() == 3


@pytest.mark.full
def test_a_lost_bucket_is_recovered_after_the_catalog_expired_the_registered_snapshot(make_site):
    site = make_site("s3tables")
    site.server.stop()
    site.server.with_options({"kv.snapshot.interval": "1h"}).start()
    site.create(keyed=True).round(range(3))
    site.server.kill()
    site.other("insert", rows=[{"k": 100, "v": "theirs"}])
    site.other("expire")
    (bucket,) = site.data.glob("fluss/t-*")
    shutil.rmtree(bucket)
    site.server.with_options({"strom.lake.tiering": "external"}).start()
    poll(lambda: cli.run(site.server, "cluster", "elect", "t", 0, "--accept-loss").returncode == 0, "no leader is elected", 60)
    assert site.keys("--no-lake") == [0, 1, 2, 100]


def test_vended_credentials_are_per_table_renewed_in_a_round_and_never_shown(services, make_site):
    expired = []

    def expire_at_first_upload(request):
        token = re.search(r"x-amz-security-token: (\S+)", request.head)[1]
        if request.method == "PUT" and not expired:
            expired.append(token)
        return (400, "ExpiredToken") if token in expired else None

    site = make_site("polaris")
    with RejectingRelay(services[0], expire_at_first_upload) as store:
        site.tell_mock(vended_endpoint=store.endpoint)
        site.create().round(range(3))
        assert any(re.fullmatch(r"200 GET .*/t/credentials", line) for line in site.mock("log"))
        site.release_log(3)
        site.tell_mock(tokens=[])
        create_lake_table(site.server, "u", ["k INT", "v STRING"])
        cli.write(site.server, "append", "u", [{"k": 9}])
        sync(site.server, "u")
        assert "ExpiredToken" not in site.server.text()
        status, result = Api(site.server).sql("SELECT k FROM t UNION ALL SELECT k FROM u ORDER BY k")
        assert (status, [int(row[0]) for row in result["rows"]]) == (200, [0, 1, 2, 9])
        assert site.keys(*site.flags) == [0, 1, 2]
        assert "datalake.iceberg.credential" in cli.failure(site.server, "scan", "t")

        store.reject = lambda _: (403, "AccessDenied")
        shown = cli.failure(site.server, "scan", "t", *site.flags)
        assert "vended these credentials" in shown
    shown += cli.strom(site.server, "table", "info", "t") + str(site.status()) + site.server.text()
    assert not [secret for secret in [*site.mock("secrets"), "client-secret"] if secret in shown]


@pytest.mark.full
@pytest.mark.parametrize("flavor", ["nessie", "unity"])
def test_a_catalog_without_tags_is_shared_with_another_engine(make_site, flavor):
    site = make_site(flavor)
    site.tell_mock(commit_faults=[504])
    share_a_log_table(site)
    assert "rejected the tag" not in site.server.text()


@pytest.mark.full
def test_a_replaced_table_without_history_is_noticed_and_repaired(make_site):
    site = make_site("nessie")
    site.create().round(range(3))
    site.other("replace", rows=[{"k": 100, "v": "theirs"}])
    site.write([3])
    assert "strom lake repair" in cli.failure(site.server, "lake", "sync", "t")
    site.repair(*site.flags)
    assert site.union_keys() == site.lake_keys() == [0, 1, 2, 3, 100]


@pytest.mark.full
def test_a_server_error_for_the_tag_stops_neither_tiering_nor_expiry(make_site):
    site = make_site("polaris")
    site.tell_mock(tag_status=500)
    site.create(iceberg__history__expire__max_snapshot_age_ms=0, iceberg__history__expire__min_snapshots_to_keep=1)
    for key in range(3):
        site.round([key])
        assert site.status()["state"] == "scheduled"
    assert len(site.other("metadata")["snapshots"]) == 1
    assert "strom.tag-enabled" in site.server.text()
    site.tell_mock(tag_status=None)
    site.round([3])
    assert "strom-registered" in site.other("metadata")["refs"]
    site.server.stop()
    site.server.with_options({"datalake.iceberg.strom.tag-enabled": "false"}).start()
    site.round([4])
    assert list(site.other("metadata")["refs"]) == ["main"]


@pytest.mark.full
def test_no_request_follows_a_long_retry_after(make_site):
    site = make_site("unity").create()
    site.tell_mock(commit_faults=[429])
    site.write([0])
    cli.run(site.server, "lake", "sync", "t")
    poll(lambda: "Retry-After" in str(site.status()), "the status does not give the reason")
    assert [line for line in site.mock("log") if " POST " in line][-1].startswith("429")


@pytest.mark.full
def test_a_private_ca_comes_from_an_option_or_the_environment(make_site, tmp_path, monkeypatch):
    authority = Authority(tmp_path)
    identity = authority.issue("catalog")
    site = make_site("unity", tls=[identity.certificate, identity.key])
    assert "ssl.cabundle" in cli.failure(site.server, *CREATE)
    configure(site, f"ssl.cabundle={authority.path}")
    site.create().round([0])
    monkeypatch.setenv("SSL_CERT_FILE", str(authority.path))
    site.flags += ["-D", "datalake.iceberg.ssl.cabundle="]
    assert site.union_keys() == [0]

"""Strom and pyiceberg share tables in Nessie and in SeaweedFS's catalog."""

import pytest

import cli
from catalog_servers import call, nessie, seaweedfs
from lake import create_lake_table, sync
from rest_catalogs import CatalogSite, restore_a_keyed_table, share_a_log_table, store_and_tool, store_at
from restoring import storage

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]
NO_HISTORY = {"iceberg.history.expire.max-snapshot-age-ms": 0, "iceberg.history.expire.min-snapshots-to-keep": 1,
              "iceberg.gc.enabled": "true"}


@pytest.fixture(scope="module")
def services(tmp_path_factory):
    with store_and_tool(tmp_path_factory.mktemp("catalogs")) as started:
        yield started


def create_keyed_table(site):
    create_lake_table(site.server, "keyed", ["k INT", "v STRING"], "--primary-key", "k", properties=NO_HISTORY)
    cli.write(site.server, "upsert", "keyed", [{"k": key, "v": "first"} for key in range(4)])
    sync(site.server, "keyed")


def replace_every_row(site):
    cli.strom(site.server, "table", "alter", "keyed", "--add-column", "note STRING")
    for key in range(4):
        cli.write(site.server, "upsert", "keyed", [{"k": key, "v": "second"}])
        sync(site.server, "keyed")
    assert [row["v"] for row in site.other("read", name="keyed")] == ["second"] * 4


@pytest.mark.needs_minio("the credentials that Nessie vends")
def test_nessie(services, make_server, tmp_path):
    minio, tool = services
    with nessie(tmp_path, minio) as address:
        site = CatalogSite(make_server(), tool, address, store_at(minio.endpoint), {})
        share_a_log_table(site)
        create_keyed_table(site)
        trees = address["uri"].replace("/iceberg", "/api/v2/trees")
        branch = call(f"{trees}?name=earlier&type=BRANCH", call(f"{trees}/main")["reference"])["reference"]
        replace_every_row(site)
        in_branch = site.other("read", name="keyed", catalog=address | {"uri": f"{address['uri']}/earlier"})
        assert [row["v"] for row in in_branch] == ["first"] * 4

        # Another engine's commit does not hide that the main branch was reset.
        cli.strom(site.server, "table", "drop", "keyed")
        site.round([5])
        call(f"{trees}/main@{call(f'{trees}/main')['reference']['hash']}", branch, "PUT")
        site.other("insert", rows=[{"k": 102, "v": "theirs"}])
        site.write([6])
        assert "rolled back" in cli.failure(site.server, "lake", "sync", "t")
        site.repair()
        assert site.union_keys() == site.lake_keys() == [0, 1, 2, 4, 5, 6, 100, 101, 102]

        cli.strom(site.server, "table", "drop", "t")
        site.create().round([7])
        assert site.lake_keys() == [7]
        cli.strom(site.server, "table", "drop", "t", "--purge")
        cli.strom(site.server, "table", "undrop", "t")
        site.round([8])
        assert site.union_keys() == site.lake_keys() == [0, 1, 2, 4, 5, 6, 8, 100, 101, 102]


@pytest.mark.needs_minio("the credentials that Nessie vends")
def test_nessie_registers_a_restored_table(services, make_server, tmp_path):
    minio, tool = services
    with nessie(tmp_path, minio) as address:
        server = make_server(storage(tmp_path))
        restore_a_keyed_table(CatalogSite(server, tool, address, store_at(minio.endpoint), {}), tmp_path / "vault")


def test_seaweedfs(services, make_server, tmp_path):
    with seaweedfs(tmp_path) as (address, endpoint):
        signing = {"rest.auth.type": "sigv4", "rest.signing-name": "s3"}
        site = CatalogSite(make_server(), services[1], address, store_at(endpoint), store_at(endpoint) | signing)
        share_a_log_table(site)
        create_keyed_table(site)
        replace_every_row(site)

"""A backup copy of a table in an Iceberg REST catalog is restored with nothing but the catalog's vended credentials."""

import pytest

from rest_catalogs import CatalogSite, restore_a_keyed_table, store_and_tool, store_at
from restoring import storage

LOGINS = {
    "polaris": {"credential": "strom:client-secret", "scope": "PRINCIPAL_ROLE:ALL", "header.Polaris-Realm": "the-realm"},
    "unity": {"token": "personal-token"},
    "nessie": {"token": "personal-token"},
}


@pytest.mark.needs_minio("the credentials that the catalog vends")
@pytest.mark.parametrize("flavor", ["polaris", *(pytest.param(name, marks=pytest.mark.full) for name in ("unity", "nessie"))])
def test_the_catalog_registers_a_restored_table(make_server, tmp_path, flavor):
    """Only the first catalog replaces a table in one request. The others also lack tags."""
    with store_and_tool(tmp_path) as (minio, tool):
        store = store_at(minio.endpoint)
        address = tool.send({"op": "start", "flavor": flavor, "store": store, "identities": {}})
        server = make_server(storage(tmp_path))
        site = CatalogSite(server, tool, address, store, LOGINS[flavor])
        restore_a_keyed_table(site, tmp_path / "vault")
        assert any(line.startswith("200 DELETE") and "earlier" in line for line in site.mock("log")) == (flavor != "polaris")

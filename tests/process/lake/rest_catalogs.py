"""Sites whose lake is in an Iceberg REST catalog, and the process that mocks catalogs and is their second engine.

Its operations are start(flavor, store, identities, tls), get(uri, name) and set(uri, NAME=VALUE...) for a mock's attributes,
and engine(action, catalog, store, ...) with the actions read, metadata, insert(rows), replace(rows), delete(column, value)
and expire.
"""

import contextlib
import json
import os

import pytest

import cli
import sql
from http_api import ANY_PORT
from json_tool import JsonTool, tool_output
from lake import create_lake_table, sync
from lake_site import FAST_RETENTION, LakeSite
from minio_server import ROOT_KEYS, Minio
from server import ROOT

TOOLS = ROOT / "tests/process/lake/catalog_tools"
STORE_KEYS = {"s3.access-key-id": ROOT_KEYS.access, "s3.secret-access-key": ROOT_KEYS.secret}


def store_at(endpoint):
    """With a region, pyiceberg does not ask Amazon for the bucket's."""
    return STORE_KEYS | {"s3.endpoint": endpoint, "s3.region": "us-east-1"}


@contextlib.contextmanager
def store_and_tool(directory):
    """Yields a MinIO and the tool. Meanwhile, new processes get MinIO's AWS variables instead of the user's."""
    with Minio(directory) as minio, pytest.MonkeyPatch.context() as patch:
        for name in [name for name in os.environ if name.startswith("AWS_")]:
            patch.delenv(name)
        for name, value in minio.environment().items():
            patch.setenv(name, value)
        python = f"{tool_output(ROOT / 'tools/python_env', TOOLS / 'requirements.txt')}/bin/python"
        with JsonTool("the catalog tool", [python, TOOLS / "catalog_tool.py"]) as tool:
            minio.start()
            for bucket in ("chosen", "a--table-s3"):
                assert minio.request("PUT", f"/{bucket}")[0] == 200
            yield minio, tool


class CatalogSite(LakeSite):
    """`address` has the catalog's `uri` and `warehouse`, and `options` are further ones for Strom."""

    def __init__(self, server, tool, address, store, options):
        self.server, self.tool, self.address, self.store, self.keyed = server, tool, address, store, False
        own = {f"datalake.iceberg.{key}": value for key, value in options.items()}
        self.flags = [word for key, value in own.items() for word in ("-D", f"{key}={value}")]
        catalog = {f"datalake.iceberg.{key}": value for key, value in (address | {"type": "rest"}).items()}
        server.with_options(FAST_RETENTION | ANY_PORT | {"datalake.format": "iceberg"} | catalog | own).start()

    def other(self, op, **request):
        return self.tool.send({"op": "engine", "action": op, "catalog": self.address, "store": self.store, **request})

    def mock(self, name):
        return self.tool.send({"op": "get", "uri": self.address["uri"], "name": name})

    def tell_mock(self, **values):
        self.tool.send({"op": "set", "uri": self.address["uri"], **values})

    def union_keys(self):
        """Fails if the query has to do without the lake."""
        return [row["k"] for row in sql.rows(self.server, "SELECT k FROM t ORDER BY k", *self.flags)]


def share_a_log_table(site):
    """Rows that only the lake has stay readable, and tiering and retention go on, while another engine commits."""
    site.create().round(range(3))
    site.release_log(3)
    site.other("insert", rows=[{"k": 100, "v": "theirs"}])
    site.write([3])
    assert [key for key in site.union_keys() if key != 100] == [0, 1, 2, 3]
    site.sync()
    site.other("delete", column="k", value=3)  # nothing of Strom's last commit is left
    site.other("insert", rows=[{"k": 101, "v": "theirs"}])
    site.round([4])
    site.release_log(5)
    assert site.union_keys() == site.lake_keys() == [0, 1, 2, 4, 100, 101]
    assert not site.plan(*site.flags)["needed"]
    assert site.status()["state"] != "failed"
    assert not site.issues()


def restore_a_keyed_table(site, vault):
    """A table with position deletes is restored from a copy under another name, and is tiered from there."""

    def values():
        return {row["k"]: row["v"] for row in site.other("read", name="earlier")}

    columns, properties = ["k INT", "v STRING"], {"iceberg.strom.rewrite-deleted-percent": 90}
    create_lake_table(site.server, "copied", columns, "--primary-key", "k", properties=properties)
    for keys, value in ((range(4), "a"), ([1], "b")):
        cli.write(site.server, "upsert", "copied", [{"k": key, "v": value} for key in keys])
        sync(site.server, "copied")
    cli.strom(site.server, "backup", "copy", vault, *site.flags)
    assert "strom-copy" not in site.other("metadata", name="copied")["refs"]
    cli.strom(site.server, "table", "restore", "copied", "--as", "earlier", "--from", vault, *site.server.arguments())
    assert values() == {0: "a", 1: "b", 2: "a", 3: "a"}
    assert site.other("metadata", name="copied")["location"] not in json.dumps(site.other("metadata", name="earlier"))
    cli.write(site.server, "upsert", "earlier", [{"k": 2, "v": "c"}])
    sync(site.server, "earlier")
    assert values() == {0: "a", 1: "b", 2: "c", 3: "a"}
    assert "needs no repair" in cli.strom(site.server, "lake", "repair", "earlier", *site.flags)

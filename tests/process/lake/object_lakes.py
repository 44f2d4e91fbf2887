"""ObjectLake: a standalone server whose remote storage, backup and warehouse are in a store of tests/support/stores."""

import contextlib
import functools
import json
import re
import shutil

import pytest

import sql
from catalog_site import Catalog, start_engine, table_route
from cli import strom, write
from harness import poll
from http_api import ANY_PORT
from lake import create_lake_table, sync, table_location
from other_engine import OtherEngine
from restoring import ON_DEMAND, by_key
from simulated_store import ACCESS_KEY, SECRET_KEY

# Partition values are plain, but the lake's directories have the name of their column too.
PARTITION = "p é+%&"
EXPIRING = {
    "iceberg": {"iceberg.history.expire.max-snapshot-age-ms": 0, "iceberg.history.expire.min-snapshots-to-keep": 1},
    "paimon": {"paimon.snapshot.num-retained.min": 1, "paimon.snapshot.num-retained.max": 1},
}


def flags(options):
    return [word for key, value in options.items() for word in ("-D", f"{key}={value}")]


def secrets_of(store):
    """Returns the store's options that a client does not learn from the server."""
    return {key: value for key, value in store.access_options().items() if re.search("key|secret", key, re.IGNORECASE)}


@pytest.fixture(scope="module")
def engines():
    """Returns a function that takes "pyiceberg", "duckdb" or "paimon"."""
    with contextlib.ExitStack() as stack:
        yield functools.cache(lambda name: stack.enter_context(OtherEngine(name) if name == "paimon" else start_engine(name)))


class ObjectLake:
    def __init__(self, make_server, store, options=None):
        self.store, self.login = store, flags(secrets_of(store))
        backup = {"strom.backup.dir": store.root("backup")}
        self.server = make_server(store.options() | backup | ON_DEMAND | ANY_PORT | (options or {}))

    def lose_server(self):
        self.server.kill()
        shutil.rmtree(self.server.options["data.dir"])

    def snippet(self, table, engine):
        """The catalog must name the store, or an engine would turn to the real cloud."""
        config = Catalog(self.server).get(table_route(f"fluss.{table}"))["config"]
        assert self.store.endpoint in json.dumps(config)
        secrets = {"account-key": getattr(self.store, "key", ""), "token": "any"}
        secrets |= {"access-key": ACCESS_KEY, "secret-key": SECRET_KEY}
        code = strom(self.server, "lake", "status", table, "--engine", engine)
        return re.sub(r"<([a-z-]+)>", lambda found: secrets[found[1]], code)

    def download(self, prefix, directory):
        for key in self.store.objects(prefix):
            (directory / key).parent.mkdir(parents=True, exist_ok=True)
            (directory / key).write_bytes(self.store.read(key))
        return directory / prefix


class ObjectTable:
    """It has fewer than ten rows, which is the limit of the snippets."""

    def __init__(self, site, lake_format, keyed):
        self.site, self.format, self.keyed, self.rows = site, lake_format, keyed, {}
        self.name = f"{lake_format}_{'keyed' if keyed else 'log'}"
        self.prefix = table_location(lake_format, "root/warehouse", self.name) + "/"
        key = ["--primary-key", f"k,{PARTITION}"] if keyed else []
        create_lake_table(site.server, self.name, ["k INT", "v STRING", f"`{PARTITION}` STRING"], "--partition-by", PARTITION,
                          "--buckets", 1, *key, properties={"table.datalake.format": lake_format, **EXPIRING[lake_format]})

    def change(self, partition="a"):
        """Adds a row. In a primary-key table it also updates the previous one of that partition."""
        earlier = [k for k, row in self.rows.items() if row[PARTITION] == partition][-1:] if self.keyed else []
        changed = [{"k": k, "v": f"v{len(self.rows)}", PARTITION: partition} for k in (*earlier, len(self.rows))]
        write(self.site.server, "upsert" if self.keyed else "append", self.name, changed)
        self.rows.update({row["k"]: row for row in changed})
        return self

    def sync(self):
        def state():
            return json.loads(strom(self.site.server, "lake", "status", self.name, "--output", "json"))["tables"][0]["state"]

        sync(self.site.server, self.name)
        poll(lambda: state() == "scheduled", "the round does not end", 90)
        return self

    def populate(self):
        """Afterwards one row is only in the lake, and one only in the log."""
        self.change("gone").change().sync()
        strom(self.site.server, "partition", "drop", self.name, f"{PARTITION}=gone")
        return self.change()

    def expect(self, found):
        found = by_key({name: row[name] for name in ("k", "v", PARTITION)} for row in found)
        assert found == by_key(self.rows.values()), self.name

    def check(self, *arguments):
        self.expect(sql.rows(self.site.server, f"FROM {self.name}", *(arguments or self.site.login)))

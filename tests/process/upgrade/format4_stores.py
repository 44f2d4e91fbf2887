"""The history of fixtures/format-4-NAME.tar.xz for the object stores of other clouds, whose URIs are in the metadata.

Played without a server, it yields the expected contents. It describes stored bytes, so its values must not change.
"""

import os
import unittest.mock

from emulator import CLOUD_VARIABLES
from format2 import change
from format3_sites import Standalone
from format3_tables import DISKLESS, create, fill
from format4 import OPTIONS
from format4_storage import BUCKET
from format4_tables import LAKE, run
from harness import poll
from kafka_clients import LIMIT_S
from lake import FORMATS
from simulated_store import SimulatedStore
from store_fixtures import EMULATORS

# These are the archives' names, and the stores that had their objects. COS and OBS differ from OSS only in the scheme.
STORES = {"azure": "azurite", "gcs": "fake-gcs", "oss": "oss"}


def on_store(store, directory, options=None):
    own = {"strom.backup.dir": store.root("backup"), "strom.s3.client-tokens": "false"}
    return Standalone(directory, OPTIONS | store.options("remote") | own | (options or {}))


def play(server=None, await_snapshot=lambda: None):
    """The backup has all rows. The last ones are not in the lakes, and those of the diskless table are not consolidated."""
    tables = [create(server, name, 1, LAKE | {"table.datalake.format": name}, keyed=True) for name in FORMATS]
    tables.append(create(server, "diskless", 1, DISKLESS))
    for table in tables:
        fill(table)
        if table.lake_format:
            table.sync()
    await_snapshot()
    for table in tables:
        change(table, "tail", insert=range(36, 42), update=[4, 10], delete=[11])
    run(server, "backup", "now")
    return tables


def write(name, directory):
    def await_snapshot():
        poll(lambda: any(key.endswith("_METADATA") for key in store.objects("remote/kv/")), "no KV snapshot", LIMIT_S, 0.2)

    others = {variable: value for variable, value in os.environ.items() if not variable.startswith(CLOUD_VARIABLES)}
    kind = STORES[name]
    store = EMULATORS[kind](directory / kind) if kind in EMULATORS else SimulatedStore(kind)
    with unittest.mock.patch.dict(os.environ, others, clear=True), store:
        with on_store(store.start(), directory, {"kv.snapshot.interval": "2s"}) as site:
            play(site.start(), await_snapshot)
            site.stop()
        for key in store.objects():
            (directory / BUCKET / key).parent.mkdir(parents=True, exist_ok=True)
            (directory / BUCKET / key).write_bytes(store.read(key))
    return {}, ["data", BUCKET]

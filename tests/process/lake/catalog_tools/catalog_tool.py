"""Runs mock catalogs, and pyiceberg as a second engine on any REST catalog. The protocol is in ../rest_catalogs.py."""

import datetime
import json
import sys
import traceback
import warnings

import pyarrow as pa
from mock_catalog import MockCatalog
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.expressions import EqualTo
from pyiceberg.io.pyarrow import PyArrowFileIO

SYSTEM = {"__bucket": 0, "__offset": -7, "__timestamp": datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)}
mocks = {}


def start(**settings):
    mock = MockCatalog(**settings)
    mocks[mock.uri] = mock
    return {"uri": mock.uri, "warehouse": mock.warehouse}


def expire(table):
    """As a catalog's own maintenance does, it deletes the manifest lists too."""
    old = [one for one in table.snapshots() if one != table.current_snapshot()]
    table.maintenance.expire_snapshots().by_ids([one.snapshot_id for one in old]).commit()
    for snapshot in old:
        table.io.delete(snapshot.manifest_list)


def insert(table, rows):
    table.append(pa.Table.from_pylist([SYSTEM | row for row in rows], table.schema().as_arrow()))


def replace(table, rows):
    """As after CREATE OR REPLACE, the table keeps its properties, and nothing of its snapshots."""
    for mock in mocks.values():
        if "t" in mock.tables and mock.tables["t"].table_uuid == table.metadata.table_uuid:
            mock.tables["t"] = table.metadata = mock.tables["t"].model_copy(update={"refs": {}, "current_snapshot_id": None})
    insert(table, rows)


ENGINE = {
    "read": lambda table: table.scan(selected_fields=("k", "v")).to_arrow().to_pylist(),
    "metadata": lambda table: json.loads(table.metadata.model_dump_json()),
    "insert": insert,
    "replace": replace,
    "delete": lambda table, column, value: table.delete(EqualTo(column, value)),
    "expire": expire,
}


def engine(action, catalog, store, name="t", **arguments):
    client = RestCatalog("lake", **{"token": "engine", "header.Connection": "close"}, **catalog, **store)
    # Whatever the catalog says, files are reached through the test's own endpoint and keys.
    client._load_file_io = lambda *_, **__: PyArrowFileIO(store)
    return ENGINE[action](client.load_table(("fluss", name)), **arguments)


OPERATIONS = {
    "start": start,
    "get": lambda uri, name: getattr(mocks[uri], name),
    "set": lambda uri, **values: vars(mocks[uri]).update(values),
    "engine": engine,
}


def main():
    warnings.simplefilter("ignore")
    for line in sys.stdin:
        request = json.loads(line)
        try:
            response = {"result": OPERATIONS[request.pop("op")](**request)}
        except Exception:
            response = {"error": traceback.format_exc()}
        print(json.dumps(response), flush=True)


main()

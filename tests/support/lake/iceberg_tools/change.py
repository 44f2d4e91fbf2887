"""Changes tables of a local Hadoop catalog with pyiceberg. The protocol is in ../other_engine.py."""

import datetime
import json
import os
import pathlib
import sys
import traceback
import uuid
import warnings

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.catalog.noop import NoopCatalog
from pyiceberg.exceptions import CommitFailedException
from pyiceberg.expressions import EqualTo
from pyiceberg.io.pyarrow import PyArrowFileIO
from pyiceberg.table import CommitTableResponse, Table
from pyiceberg.table.metadata import TableMetadataUtil
from pyiceberg.table.update import update_table_metadata
from pyiceberg.types import StringType

SYSTEM = {"__bucket": 0, "__offset": -7, "__timestamp": datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)}


class HadoopCatalog(NoopCatalog):
    """pyiceberg has no such catalog. A table's name is its directory."""

    def __init__(self, location):
        super().__init__("hadoop")
        self.directory = pathlib.Path(location) / "metadata"

    def newest(self):
        version = max(int(file.name[1:].split(".")[0]) for file in self.directory.glob("v*.metadata.json"))
        file = self.directory / f"v{version}.metadata.json"
        return version, file, TableMetadataUtil.parse_raw(file.read_text())

    def load_table(self, _=None):
        _, file, metadata = self.newest()
        return Table(("fluss", "t"), metadata, str(file), PyArrowFileIO(), self)

    def commit_table(self, _, requirements, updates):
        version, file, base = self.newest()
        for requirement in requirements:
            requirement.validate(base)
        metadata = update_table_metadata(base, updates, metadata_location=str(file))
        staged, target = self.directory / f".{uuid.uuid4()}", self.directory / f"v{version + 1}.metadata.json"
        staged.write_text(metadata.model_dump_json())
        try:
            os.link(staged, target)
        except FileExistsError as conflict:
            raise CommitFailedException(str(target)) from conflict
        staged.unlink()
        staged.write_text(str(version + 1))
        staged.replace(self.directory / "version-hint.text")
        return CommitTableResponse(metadata=metadata, metadata_location=str(target))


def as_arrow(table, rows):
    return pa.Table.from_pylist([SYSTEM | row for row in rows], table.schema().as_arrow())


def read(table):
    return [{name: value for name, value in row.items() if name != "__timestamp"} for row in table.scan().to_arrow().to_pylist()]


def history(table):
    """The main branch's snapshots, oldest first."""
    ids, snapshot = [], table.current_snapshot()
    while snapshot:
        ids.insert(0, snapshot.snapshot_id)
        snapshot = table.snapshot_by_id(snapshot.parent_snapshot_id)
    return ids


def import_file(table, rows):
    """The file has no field IDs, and lies outside the table."""
    bare = pa.schema([field.remove_metadata() for field in table.schema().as_arrow()])
    file = pathlib.Path(table.location().removeprefix("file:")).parents[2] / f"{uuid.uuid4()}.parquet"
    pq.write_table(as_arrow(table, rows).cast(bare), file)
    table.add_files([str(file)])


def expire(table, pins):
    if pins and "strom-registered" in table.refs():
        table.manage_snapshots().remove_tag("strom-registered").commit()
    kept = {ref.snapshot_id for ref in table.refs().values()}
    expired = [one.snapshot_id for one in table.snapshots() if one.snapshot_id not in kept]
    table.maintenance.expire_snapshots().by_ids(expired).commit()


def replace_column(table, name):
    table.update_schema().delete_column(name).commit()
    table.update_schema().add_column(tuple(name.split(".")), StringType()).commit()


def files(table, where="true"):
    """The files that a scan with this filter reads, each as its manifest and as its footer describe it."""
    found = []
    for task in table.scan(where).plan_files():
        parquet = pq.ParquetFile(task.file.file_path.removeprefix("file:"))
        groups = [group["columns"] for group in parquet.metadata.to_dict()["row_groups"]]
        starts = [chunks[0]["dictionary_page_offset"] or chunks[0]["data_page_offset"] for chunks in groups]
        size = sum(chunk["total_compressed_size"] for chunks in groups for chunk in chunks)
        found.append({"order": task.file.sort_order_id, "keys": parquet.read(["k"])["k"].to_pylist(), "footer": [starts, size],
                      "manifest": [task.file.split_offsets, sum(task.file.column_sizes.values())]})
    return found


OPERATIONS = {
    "files": files,
    "read": read,
    "history": history,
    "insert": lambda table, rows: table.append(as_arrow(table, rows)),
    "import": import_file,
    "delete": lambda table, column, value: table.delete(EqualTo(column, value)),
    "compact": lambda table: table.overwrite(table.scan().to_arrow()),
    "expire": expire,
    "rollback": lambda table, snapshot: table.manage_snapshots().rollback_to_snapshot(snapshot).commit(),
    "branch": lambda table, name: table.manage_snapshots().create_branch(history(table)[-1], name).commit(),
    "rename_column": lambda table, name, to: table.update_schema().rename_column(name, to).commit(),
    "replace_column": replace_column,
}


def main():
    warnings.simplefilter("ignore")
    for line in sys.stdin:
        request = json.loads(line)
        try:
            response = {"result": OPERATIONS[request.pop("op")](HadoopCatalog(request.pop("location")).load_table(), **request)}
        except Exception:
            response = {"error": traceback.format_exc()}
        print(json.dumps(response, default=str), flush=True)


main()

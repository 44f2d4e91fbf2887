"""Changes tables of a local warehouse with pypaimon. The protocol is in ../other_engine.py."""

import datetime
import json
import pathlib
import sys
import traceback

import pyarrow as pa
import pyarrow.compute as pc
from pypaimon import CatalogFactory
from pypaimon.schema.data_types import AtomicType, PyarrowFieldParser
from pypaimon.schema.schema_change import SchemaChange

SYSTEM = {"__bucket": 0, "__offset": -7, "__timestamp": datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)}


class Table:
    def __init__(self, location):
        self.location = pathlib.Path(location)
        self.catalog = CatalogFactory.create({"warehouse": str(self.location.parent.parent)})
        self.name = f"{self.location.parent.stem}.{self.location.name}"
        self.table = self.catalog.get_table(self.name)

    def _scan(self):
        builder = self.table.new_read_builder()
        return builder.new_read().to_arrow(builder.new_scan().plan().splits())

    def _write(self, rows, overwrite=False):
        builder = self.table.new_batch_write_builder()
        builder = builder.overwrite() if overwrite else builder
        writer = builder.new_write()
        writer.write_arrow(rows.cast(PyarrowFieldParser.from_paimon_schema(self.table.fields)))
        builder.new_commit().commit(writer.prepare_commit())
        writer.close()

    def read(self):
        return [{name: value for name, value in row.items() if name != "__timestamp"} for row in self._scan().to_pylist()]

    def history(self):
        return sorted(int(file.name.split("-")[1]) for file in self.location.glob("snapshot/snapshot-*"))

    def insert(self, rows):
        schema = PyarrowFieldParser.from_paimon_schema(self.table.fields)
        self._write(pa.Table.from_pylist([SYSTEM | row for row in rows], schema))

    def delete(self, column, value):
        self._write(self._scan().filter(pc.field(column) != value), overwrite=True)

    def compact(self, options=None):
        if options:
            self.table = self.table.copy(options)
        self._write(self._scan(), overwrite=True)

    def expire(self, pins):
        """pypaimon cannot expire snapshots. This leaves their files, as an interrupted expiry does."""
        consumer = self.location / "consumer/consumer-strom"
        if pins:
            consumer.unlink(missing_ok=True)
        history = self.history()
        kept = min(json.loads(consumer.read_text())["nextSnapshot"], history[-1]) if consumer.exists() else history[-1]
        (self.location / "snapshot/EARLIEST").write_text(str(max(kept, history[0])))
        for snapshot in range(history[0], kept):
            (self.location / f"snapshot/snapshot-{snapshot}").unlink()

    def rollback(self, snapshot):
        self.table.rollback_to(snapshot)

    def branch(self, name):
        self.table.create_tag(name)
        self.table.branch_manager().create_branch(name, name)

    def rename_column(self, name, to):
        self.catalog.alter_table(self.name, [SchemaChange.rename_column(name, to)])

    def replace_column(self, name):
        self.catalog.alter_table(self.name, [SchemaChange.drop_column(name)])
        self.catalog.alter_table(self.name, [SchemaChange.add_column(name, AtomicType("STRING"))])


def main():
    for line in sys.stdin:
        request = json.loads(line)
        try:
            operation = request.pop("op").replace("import", "insert")  # its files have no field IDs anyway
            response = {"result": getattr(Table(request.pop("location")), operation)(**request)}
        except Exception:
            response = {"error": traceback.format_exc()}
        print(json.dumps(response), flush=True)


main()

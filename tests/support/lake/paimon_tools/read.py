"""Reads Paimon tables with pypaimon for paimon_readers.py: one JSON request and one JSON response per line."""

import datetime
import decimal
import json
import math
import sys
import traceback

import pyarrow as pa
import pyarrow.parquet as pq
from pypaimon import CatalogFactory

NANOS = {"s": 10**9, "ms": 10**6, "us": 10**3, "ns": 1}


def canonical(scalar):
    kind = scalar.type
    if not scalar.is_valid:
        return None
    if pa.types.is_map(kind):
        return [[canonical(entry[0]), canonical(entry[1])] for entry in scalar.values]
    if pa.types.is_list(kind):
        return [canonical(item) for item in scalar.values]
    if pa.types.is_struct(kind):
        return [canonical(scalar[i]) for i in range(kind.num_fields)]
    if pa.types.is_timestamp(kind):
        return scalar.value * NANOS[kind.unit]
    if pa.types.is_time(kind):
        return scalar.value * NANOS[kind.unit] // NANOS["ms"]
    if pa.types.is_date(kind):
        return scalar.value
    value = scalar.as_py()
    if isinstance(value, float) and not math.isfinite(value):
        return json.dumps(value)
    if isinstance(value, decimal.Decimal):
        return f"{value:f}"
    return value.hex() if isinstance(value, bytes) else value


def literal(sql, value):
    if sql.startswith("TIMESTAMP"):
        zone = datetime.UTC if "LOCAL" in sql else None
        return datetime.datetime(1970, 1, 1, tzinfo=zone) + datetime.timedelta(microseconds=value // 1000)
    if sql.startswith("TIME"):
        return (datetime.datetime.min + datetime.timedelta(milliseconds=value)).time()
    if sql.startswith("DATE"):
        return datetime.date(1970, 1, 1) + datetime.timedelta(days=value)
    if sql.startswith("DECIMAL"):
        return decimal.Decimal(value)
    return bytes.fromhex(value) if sql.startswith(("BINARY", "BYTES")) else value


def predicate(table, builder, column, operator, value):
    if operator == "null":
        return builder.is_null(column)
    sql = next(str(field.type) for field in table.fields if field.name == column)
    compare = {"eq": builder.equal, "lt": builder.less_than, "ge": builder.greater_or_equal}[operator]
    return compare(column, literal(sql, value))


def read(location, row_filter, options):
    warehouse, database, name = location.rsplit("/", 2)
    catalog = CatalogFactory.create({"warehouse": warehouse, **options})
    table = catalog.get_table(f"{database.removesuffix('.db')}.{name}")
    builder = table.new_read_builder()
    if row_filter:
        builder = builder.with_filter(predicate(table, builder.new_predicate_builder(), *row_filter))
    rows = builder.new_read().to_arrow(builder.new_scan().plan().splits())
    return [{name: canonical(rows[name][i]) for name in rows.column_names} for i in range(rows.num_rows)]


def parquet_fields(path):
    """The repetition, physical type, field ID and name of every node."""
    lines = [line.split() for line in str(pq.ParquetFile(path).schema).splitlines()]
    return [" ".join(words[:4]).rstrip(";") for words in lines if len(words) > 3 and "field_id" in words[2]][1:]


for line in sys.stdin:
    request = json.loads(line)
    try:
        path, options = request["location"], request.get("options", {})
        is_read = request["op"] != "parquet_fields"
        response = {"result": read(path, request["filter"], options) if is_read else parquet_fields(path)}
    except Exception:
        response = {"error": traceback.format_exc()}
    print(json.dumps(response), flush=True)

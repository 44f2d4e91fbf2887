"""Reads Iceberg tables with pyiceberg or Polars, in its own environment. The protocol is in ../iceberg_readers.py."""

import datetime
import decimal
import json
import math
import sys
import traceback

from pyiceberg import expressions
from pyiceberg.table import StaticTable

EPOCH = datetime.datetime(1970, 1, 1)
MICROSECOND = datetime.timedelta(microseconds=1)


def canonical(value):
    if isinstance(value, float):
        return value if math.isfinite(value) else json.dumps(value)
    if isinstance(value, decimal.Decimal):
        return f"{value:f}"
    if isinstance(value, bytes):
        return value.hex()
    if isinstance(value, datetime.datetime):
        return (value.replace(tzinfo=None) - (value.utcoffset() or datetime.timedelta()) - EPOCH) // MICROSECOND
    if isinstance(value, datetime.date):
        return (value - EPOCH.date()).days
    if isinstance(value, datetime.time):
        return (datetime.datetime.combine(EPOCH, value) - EPOCH) // MICROSECOND
    if isinstance(value, dict | list | tuple):
        return [canonical(item) for item in (value.values() if isinstance(value, dict) else value)]
    return value


def literal(value, iceberg_type):
    conversions = {
        "decimal": decimal.Decimal,
        "binary": bytes.fromhex,
        "date": lambda days: EPOCH.date() + datetime.timedelta(days=days),
        "time": lambda micros: (EPOCH + micros * MICROSECOND).time(),
        "timestamp": lambda micros: EPOCH + micros * MICROSECOND,
        "timestamptz": lambda micros: EPOCH.replace(tzinfo=datetime.UTC) + micros * MICROSECOND,
    }
    return conversions.get(str(iceberg_type).split("(")[0], lambda same: same)(value)


def read_with_pyiceberg(table, column, operator, value):
    unary = {"null": expressions.IsNull, "nan": expressions.IsNaN}
    binary = {"eq": expressions.EqualTo, "lt": expressions.LessThan, "ge": expressions.GreaterThanOrEqual}
    if column is None:
        return table.scan().to_arrow()
    return table.scan(unary[operator](column) if value is None else binary[operator](column, value)).to_arrow()


def read_with_polars(table, column, operator, value):
    import polars  # slow to load

    frame = polars.scan_iceberg(table)
    if column is not None:
        method = getattr(polars.col(column), {"null": "is_null", "nan": "is_nan"}.get(operator, operator))
        frame = frame.filter(method() if value is None else method(value))
    return frame.collect().to_arrow()


def main():
    read = {"pyiceberg": read_with_pyiceberg, "polars": read_with_polars}[sys.argv[1]]
    for line in sys.stdin:
        request = json.loads(line)
        try:
            table = StaticTable.from_metadata(request["metadata"], request.get("properties", {}))
            column, operator, value = request.get("filter") or (None, None, None)
            if value is not None:
                value = literal(value, table.schema().find_type(column))
            rows = read(table, column, operator, value).to_pylist()
            response = {"result": [{name: canonical(item) for name, item in row.items()} for row in rows]}
        except Exception:
            response = {"error": traceback.format_exc()}
        print(json.dumps(response), flush=True)


main()

"""flight_queries.py URI: for each line [SQL, PARAMETERS] of standard input, prints the result or the error as JSON.

A parameter is [Arrow type, JSON value or text]. The result has the types that preparing gives, and the rows with their types.
"""

import json
import sys

import adbc_driver_flightsql.dbapi as flight_sql
import pyarrow as pa

TYPES = {"ids": pa.list_(pa.int64()), "instant": pa.timestamp("us", "UTC"), "amount": pa.decimal128(12, 3)}


def bound(parameters):
    arrays = [pa.array([value]).cast(TYPES.get(kind) or pa.type_for_alias(kind)) for kind, value in parameters]
    return pa.record_batch(arrays, names=[str(number) for number in range(len(arrays))]) if arrays else None


def fields(schema):
    return [str(field) for field in schema]


def comparable(column):
    """Python's own times have no nanoseconds."""
    is_fine = getattr(column.type, "unit", None) == "ns"
    return repr((column.cast(pa.int64()) if is_fine else column).to_pylist())


with flight_sql.connect(sys.argv[1], autocommit=True) as connection:
    for line in sys.stdin:
        text, parameters = json.loads(line)
        try:
            with connection.cursor() as cursor:
                described = fields(cursor.adbc_prepare(text) or [])
                cursor.execute(text, bound(parameters))
                table = cursor.fetch_arrow_table()
            table.validate(full=True)
            rows = [[comparable(column) for column in table.slice(row, 1).columns] for row in range(table.num_rows)]
            result = {"parameters": described, "columns": fields(table.schema), "rows": rows}
        except flight_sql.Error as error:
            result = {"error": str(error)}
        print(json.dumps(result), flush=True)

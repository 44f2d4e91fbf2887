"""ADBC's PostgreSQL driver picks Arrow types by pg_type.typreceive. The argument is its option use_copy: true or false."""

import sys

from adbc_driver_postgresql import dbapi

with dbapi.connect("postgresql://") as connection, connection.cursor() as cursor:
    cursor.adbc_statement.set_options(**{"adbc.postgresql.use_copy": sys.argv[1]})
    table = cursor.execute("SELECT * FROM every_type ORDER BY id").fetch_arrow_table()
    for field, column in zip(table.schema, table.columns, strict=True):
        print(f"value {field.name}:", field.type, column.to_pylist())
    print("bound:", cursor.execute("SELECT id, total FROM orders WHERE id = $1", [2]).fetchall())
    print("paged:", cursor.execute("SELECT n FROM events ORDER BY n").fetchall() == [(n,) for n in range(2500)])

    for schema in (None, "shop"):
        for field in connection.adbc_get_table_schema("every_type", db_schema_filter=schema):
            print(f"field {field.name}:", field.type, field.metadata)
    catalogs = {one["catalog_name"]: one["catalog_db_schemas"] for one in connection.adbc_get_objects().read_all().to_pylist()}
    schemas = {one["db_schema_name"]: one["db_schema_tables"] for one in catalogs["shop"]}
    for described in sorted(schemas["shop"], key=lambda one: one["table_name"]):
        print("table:", *described.values())

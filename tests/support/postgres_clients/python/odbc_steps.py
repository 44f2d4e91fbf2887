"""PostgreSQL's ODBC driver, whose path is the argument, through pyodbc."""

import os
import sys
import threading

import pyodbc

source = "Server={PGHOST};Port={PGPORT};Database={PGDATABASE};UID={PGUSER};PWD={{{PGPASSWORD}}}".format_map(os.environ)
cursor = pyodbc.connect(f"Driver={sys.argv[1]};{source};BoolsAsChar=0").cursor()

print("tables:", sorted((row.table_name, row.table_type) for row in cursor.tables(schema="shop")))
for row in cursor.columns(table="every_type", schema="shop").fetchall():
    print("column:", row.column_name, row.data_type, row.type_name, row.column_size, row.decimal_digits, row.nullable)
print("key:", [(row.column_name, row.key_seq, row.pk_name) for row in cursor.primaryKeys("Order-Lines", schema="shop")])
print("indexes:", [(row.index_name, row.column_name, row.non_unique) for row in cursor.statistics("orders", schema="shop")])
print("foreign keys:", cursor.foreignKeys(foreignTable="orders", foreignSchema="shop").fetchall())

row = cursor.execute("SELECT * FROM every_type WHERE id = ?", 1).fetchone()
for (name, *_), value in zip(row.cursor_description, row, strict=True):
    print(f"value {name}: {value!r}")
    if name not in ("attributes", "address"):  # JSON has no equality.
        print(f"bound {name}:", cursor.execute(f"SELECT id FROM every_type WHERE {name} = ?", value).fetchval())

cursor.execute("SELECT n FROM events ORDER BY n")
print("paged:", [page[0].n for page in iter(lambda: cursor.fetchmany(1000), [])])
cursor.commit()

ended = threading.Event()


def cancel_until_ended():
    while not ended.wait(0.2):
        cursor.cancel()


canceller = threading.Thread(target=cancel_until_ended)
canceller.start()
try:
    cursor.execute(os.environ["SLOW_QUERY"])
except pyodbc.Error as error:
    print("cancelled:", error.args[0])
ended.set()
canceller.join()
print("afterwards:", cursor.execute("SELECT max(id) FROM orders").fetchval())

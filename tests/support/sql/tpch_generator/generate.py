"""generate.py DIRECTORY SCALE KEYS: writes the TPC-H tables as Parquet files, and prints their columns and the queries as JSON.

KEYS is a JSON object with the primary key of each table. A table T gets these files:

    T.parquet           every row
    T.tail.parquet      one row in a hundred
    T.log.parquet       the other rows
    T.deleted.parquet   keys that the table does not have
    T.keyed.parquet     every key, where those of the tail have no values yet, and the rows of the deleted keys
"""

import importlib.resources
import json
import pathlib
import sys

import duckdb

directory, scale, keys = sys.argv[1], float(sys.argv[2]), json.loads(sys.argv[3])
[extension] = pathlib.Path(str(importlib.resources.files("duckdb_extension_tpch"))).rglob("tpch.duckdb_extension")
connection = duckdb.connect(config={"autoinstall_known_extensions": "false"})
connection.execute(f"SET enable_progress_bar = false; LOAD '{extension}'; CALL dbgen(sf = {scale})")
columns = {}
for table, key in keys.items():
    columns[table] = {name: kind for name, kind, *_ in connection.execute(f"DESCRIBE {table}").fetchall()}
    blanked = ", ".join(name if name in key else f"if(rowid % 100 = 0, NULL, {name}) AS {name}" for name in columns[table])
    deleted = f"SELECT * REPLACE (-1 - {key[0]} AS {key[0]}) FROM {table} WHERE rowid % 1000 = 1"
    files = {
        "": f"FROM {table}",
        ".tail": f"FROM {table} WHERE rowid % 100 = 0",
        ".log": f"FROM {table} WHERE rowid % 100 <> 0",
        ".deleted": f"SELECT {', '.join(key)} FROM ({deleted})",
        ".keyed": f"SELECT {blanked} FROM {table} UNION ALL {deleted}",
    }
    for suffix, query in files.items():
        connection.execute(f"COPY ({query}) TO '{directory}/{table}{suffix}.parquet'")
queries = connection.execute("SELECT query FROM tpch_queries() ORDER BY query_nr").fetchall()
print(json.dumps({"columns": columns, "queries": [query.strip().removesuffix(";") for (query,) in queries]}))

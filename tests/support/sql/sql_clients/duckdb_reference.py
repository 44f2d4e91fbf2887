"""duckdb_reference.py DIRECTORY QUERY...: runs the queries on flights.csv and airlines.csv, and prints their rows as JSON."""

import json
import sys

import duckdb

directory, *queries = sys.argv[1:]
for table in ("flights", "airlines"):
    duckdb.sql(f"CREATE TABLE {table} AS FROM read_csv('{directory}/{table}.csv', nullstr = 'NA')")
print(json.dumps([duckdb.sql(query).fetchall() for query in queries]))

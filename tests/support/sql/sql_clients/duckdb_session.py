"""A plain DuckDB session. Each input line is a JSON list of statements, and each output line has the rows of all of them."""

import json
import sys

import duckdb

connection = duckdb.connect(config={"autoinstall_known_extensions": "false"})
connection.execute("SET TimeZone = 'UTC'; SET enable_progress_bar = false")
for line in sys.stdin:
    results = []
    for statement in json.loads(line):
        try:
            results.append(connection.execute(statement).fetchall())
        except duckdb.Error as error:
            results.append({"error": f"{error}\nin: {statement}"})
    print(json.dumps(results, default=str), flush=True)

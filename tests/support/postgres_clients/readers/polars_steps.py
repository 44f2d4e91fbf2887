"""Polars reads through Arrow. The argument is the engine: connectorx or adbc."""

import os
import sys
from urllib.parse import quote

import polars as pl

ENGINE = sys.argv[1]
URI = "postgresql://{PGUSER}:{0}@{PGHOST}:{PGPORT}/{PGDATABASE}".format(quote(os.environ["PGPASSWORD"]), **os.environ)

for column in pl.read_database_uri("SELECT * FROM every_type ORDER BY id", URI, engine=ENGINE):
    print(f"value {column.name}:", column.dtype, column.to_list())
partitions = {"partition_on": "n", "partition_num": 2} if ENGINE == "connectorx" else {}
events = pl.read_database_uri("SELECT * FROM events", URI, engine=ENGINE, **partitions)
print("paged:", events["n"].sort().to_list() == list(range(2500)), events.dtypes)

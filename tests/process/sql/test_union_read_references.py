"""The union read against other engines: DuckDB on the source files, and Flink's union read."""

import csv
import json
import pathlib
import random
import shutil
import subprocess
import zipfile

import pytest

import cli
import sql
from flink_lake import FlinkLake
from lake import FORMATS, create_lake_table, lake_options, sync
from server import ROOT

pytestmark = [pytest.mark.full, pytest.mark.timeout(1200)]
FLIGHTS = {"year": "INT", "month": "INT", "day": "INT", "dep_delay": "INT", "arr_delay": "INT", "carrier": "STRING",
           "flight": "INT", "tailnum": "STRING", "origin": "STRING", "dest": "STRING", "distance": "INT",
           "time_hour": "TIMESTAMP_LTZ(3)"}
QUERIES = [
    "SELECT count(*), count(dep_delay), sum(distance), count(DISTINCT tailnum) FROM flights",
    "SELECT name, count(*), sum(arr_delay), max(dep_delay) FROM flights JOIN airlines USING (carrier) GROUP BY ALL ORDER BY ALL",
    "SELECT month, dest, count(*) FROM flights WHERE origin = 'JFK' AND distance > 2500 GROUP BY ALL ORDER BY ALL",
    "SELECT carrier, flight, dep_delay FROM flights WHERE month BETWEEN 8 AND 9 AND dep_delay > 400 ORDER BY ALL",
    "SELECT count(*), min(day) FROM flights WHERE time_hour >= TIMESTAMPTZ '2013-09-29 12:00:00+00' AND month = 9",
    "SELECT origin, median(dep_delay) FROM flights WHERE tailnum IS NOT NULL GROUP BY ALL ORDER BY ALL",
    "SELECT name FROM airlines WHERE carrier IN ('UA', '9E', 'ZZ') ORDER BY ALL",
]


def read_rows(file, columns):
    with open(file, newline="") as text:
        return [["" if row[name] == "NA" else row[name] for name in columns] for row in csv.DictReader(text)]


def load(server, command, table, columns, rows):
    cli.strom(server, command, table, "--format", "csv", stdin="".join(",".join(row) + "\n" for row in [columns, *rows]))


@pytest.mark.parametrize("lake_format", FORMATS)
def test_queries_on_the_flights_equal_duckdb_on_the_source_files(make_server, tmp_path, lake_format):
    archive = pathlib.Path(subprocess.check_output([ROOT / "tests/compat/flights/data"], text=True).strip())
    with zipfile.ZipFile(archive) as zipped:
        zipped.extract("flights.csv", tmp_path)
    shutil.copy(archive.with_name("airlines.csv"), tmp_path)
    server = make_server(lake_options(lake_format, tmp_path / "warehouse")).start()
    create_lake_table(server, "flights", [f"{name} {kind}" for name, kind in FLIGHTS.items()], "--partition-by", "origin")
    create_lake_table(server, "airlines", ["carrier STRING", "name STRING"], "--primary-key", "carrier", "--buckets", "2")
    flights, airlines = read_rows(tmp_path / "flights.csv", FLIGHTS), read_rows(tmp_path / "airlines.csv", ["carrier", "name"])
    load(server, "append", "flights", FLIGHTS, flights[:-10_000])
    load(server, "upsert", "airlines", ["carrier", "name"], [*airlines[:8], [airlines[8][0], "renamed later"], ["ZZ", "deleted"]])
    sync(server, "flights")
    sync(server, "airlines")
    load(server, "append", "flights", FLIGHTS, flights[-10_000:])
    load(server, "upsert", "airlines", ["carrier", "name"], airlines[8:])
    cli.write(server, "delete", "airlines", [{"carrier": "ZZ"}])
    expected = json.loads(subprocess.check_output([sql.client_python(), sql.CLIENTS / "duckdb_reference.py", tmp_path, *QUERIES]))
    for query, rows in zip(QUERIES, expected, strict=True):
        assert rows and sql.values(server, query) == [tuple(row) for row in rows], query


@pytest.fixture(scope="module")
def flink(tmp_path_factory):
    with FlinkLake(tmp_path_factory.mktemp("flink")) as started:
        yield started


@pytest.mark.parametrize("lake_format", FORMATS)
def test_the_union_read_equals_flinks_on_what_its_job_tiered(make_server, flink, tmp_path, lake_format):
    warehouse = tmp_path / "warehouse"
    server = make_server({**lake_options(lake_format, warehouse), "strom.lake.tiering": "external",
                          "kv.snapshot.interval": "1s"}).start()
    columns, generator = ["day STRING", "id INT", "n INT"], random.Random(7)
    # The bucket key fills every bucket: the connector's batch read of a log table hangs on an empty one.
    create_lake_table(server, "log", columns, "--partition-by", "day", "--buckets", "2", "--bucket-by", "id")
    create_lake_table(server, "keyed", columns, "--partition-by", "day", "--buckets", "2", "--primary-key", "day,id")
    flink.start_tiering(server.port, lake_format, warehouse)
    try:
        for step in range(3):
            rows = [{"day": generator.choice("ab"), "id": generator.randrange(20), "n": step} for _ in range(30)]
            cli.write(server, "append", "log", rows)
            cli.write(server, "upsert", "keyed", rows)
            cli.write(server, "delete", "keyed", [{"day": row["day"], "id": row["id"]} for row in rows[:5]])
            for table in ("log", "keyed") if step < 2 else ():
                cli.strom(server, "lake", "sync", table, "--timeout", "110s")
    finally:
        flink.stop_tiering()
    flink.connect(server.port, "batch")
    for table in ("log", "keyed"):
        ours = sorted(tuple(map(str, row)) for row in sql.values(server, f"FROM {table}"))
        assert ours == sorted(tuple(map(str, row)) for row in sql.values(server, "--no-lake", f"FROM {table}"))
        if (table, lake_format) != ("keyed", "iceberg"):  # Flink has no batch union read of those
            assert ours == flink.query(f"SELECT * FROM `{table}`")

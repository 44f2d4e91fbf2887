"""The quickstart's steps after the build, and the README's example."""

import json
import pathlib
import re
import shutil

import pytest

from cli import strom
from iceberg_readers import python_in
from json_tool import tool_output
from server import BINARY, ROOT

FLIGHTS = ROOT / "tests/compat/flights"
# These are the departures and their mean delay in the data set's CSV file.
AIRPORTS = [("EWR", "120835", "15.1"), ("JFK", "111279", "12.1"), ("LGA", "104662", "10.3")]
READ_CATALOG = """
import json
from pyiceberg.catalog import load_catalog

catalog = load_catalog("strom", uri="http://localhost:9249/iceberg")
names = [".".join(table) for namespace in catalog.list_namespaces() for table in catalog.list_tables(namespace)]
columns = {"fluss.readings": "celsius", "nycflights.flights": "origin", "nycflights.orders": "state"}
values = {name: catalog.load_table(name).scan(selected_fields=(columns[name],)).to_arrow()[0] for name in names}
print(json.dumps({name: dict(row.values() for row in values[name].value_counts().to_pylist()) for name in names}))
"""


def python(server, *arguments):
    return tool_output(tool_output(ROOT / "tests/compat/python/interpreter"), "-B", *arguments, f"localhost:{server.port}")


def finish(reader):
    printed = reader.execute("env", f"STROM_BIN={BINARY}", ROOT / "tools/quickstart_lake")
    assert re.findall(r"^([A-Z]{3}) +(\d+) +([\d.]+)$", printed, re.M) == AIRPORTS, printed
    assert re.search(r"1 +model aeroplane +shipped\n +2 +flight manual +placed\n$", printed), printed
    return printed


def lake_of_flights(server):
    [table] = json.loads(strom(server, "lake", "status", "nycflights.flights", "--output", "json"))["tables"]
    return table["format"], table["lag_rows"]


def read_catalog(reader):
    """Returns how often each value of one column occurs, for each table that the catalog lists."""
    return json.loads(reader.execute(python_in("requirements.txt"), "-c", reader.adapt(READ_CATALOG)))


def test_the_quickstart_ends_with_a_query_over_lake_and_log(reader, standalone, tmp_path):
    # The server starts and the flights load without strom-lake.
    standalone.binary = shutil.copy(BINARY, tmp_path)
    python(standalone.start(), FLIGHTS / "load.py", "--lake")
    shown = python(standalone, FLIGHTS / "show.py")
    assert "the last 10 rows" in shown and "336,776 flights by 16 carriers" in shown
    assert re.search(r"looked up:\n.*\n +1 +model aeroplane +shipped\n", shown)
    (tmp_path / "strom-lake").symlink_to(pathlib.Path(BINARY).with_name("strom-lake"))
    finish(reader)
    assert lake_of_flights(standalone) == ("iceberg", 0)
    served = read_catalog(reader)
    assert served["nycflights.flights"] == {airport: int(count) for airport, count, _ in AIRPORTS}
    assert served["nycflights.orders"]["shipped"] == 1


@pytest.mark.parametrize("earlier", ["paimon", *(pytest.param(one, marks=pytest.mark.full) for one in ("iceberg", None))])
def test_the_quickstart_runs_again_on_the_tables_of_an_earlier_one(reader, standalone, earlier):
    enabled = {"table.datalake.enabled": "true", "table.datalake.freshness": "1min"}
    options = {"paimon": enabled, "iceberg": enabled | {"table.datalake.format": "iceberg"}}.get(earlier)
    program = f"import sys; sys.path.insert(0, '{FLIGHTS}'); import load; load.LAKE = {options}; load.main()"
    python(standalone.start(), "-c", program, "--lake")
    if earlier:
        strom(standalone, "lake", "sync", "nycflights.orders")
    standalone.stop()
    assert "already holds all 336,776 flights" in python(standalone.start(), FLIGHTS / "load.py", "--lake")
    assert ("have no lake" in finish(reader)) == (earlier is None)
    assert earlier is None or lake_of_flights(standalone) == (earlier, 0)


def test_the_readme_prints_the_maximum_and_the_catalog_serves_its_table(reader, standalone):
    standalone.start()
    assert "21.5" in reader.execute(ROOT / "tests/fresh/examples", "README.md").split()
    assert read_catalog(reader) == {"fluss.readings": {"21.5": 1, "12.0": 1}}

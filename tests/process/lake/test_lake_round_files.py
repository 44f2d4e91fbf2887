"""Other engines read the files of rounds: deletes that several data files share, and rows in time order."""

import pytest

from flink_lake import FlinkLake
from iceberg_readers import Reader, spark_sql
from lake import lake_options, table_location
from sql_engines import SqlEngine
from updated_table import SMALL_FILES, UpdatedTable

pytestmark = [pytest.mark.full, pytest.mark.timeout(3600)]


@pytest.mark.parametrize("version", ["2", "3"])
def test_other_engines_read_the_rows(make_server, tmp_path, version):
    server = make_server(lake_options("iceberg", tmp_path / "lake")).start()
    table = UpdatedTable(server, SMALL_FILES | {"iceberg.format-version": version})
    location = table_location("iceberg", tmp_path / "lake", "t")
    assert "sorting data files by time" in server.text()
    assert list(tmp_path.glob("lake/**/*-round-deletes.parquet" if version == "2" else "lake/**/*.puffin"))

    for name in ("pyiceberg", "java"):
        with Reader(name) as reader:
            table.check(name, reader.read(location))
    for name in ("duckdb", "clickhouse") if version == "2" else ("duckdb",):
        with SqlEngine(name) as engine:
            table.check(name, engine.read(location, "id, n"))
    table.check("Spark", spark_sql(tmp_path / "lake", tmp_path, "SELECT id, n FROM lake.fluss.t")[0])
    (tmp_path / "flink").mkdir()
    with FlinkLake(tmp_path / "flink") as flink:
        flink.connect(server.port, "batch")
        table.check("Flink", flink.query("SELECT id, n FROM `t$lake`"))

"""`strom tier --unpin` removes Strom's hold on a lake snapshot, whatever has become of the table."""

import json
import pathlib

import pytest

from cli import failure, strom, write
from lake import FORMATS, create_lake_table, lake_options, sync, table_location


def is_pinned(lake_format, warehouse, table, database="fluss"):
    directory = pathlib.Path(table_location(lake_format, warehouse, table, database))
    if lake_format == "paimon":
        return any(directory.glob("consumer/consumer-*"))
    newest = max(directory.glob("metadata/v*.metadata.json"), key=lambda path: int(path.name[1:].split(".")[0]))
    return any(ref["type"] == "tag" for ref in json.loads(newest.read_text())["refs"].values())


@pytest.mark.parametrize("lake_format", FORMATS)
def test_unpin_works_for_disabled_and_dropped_tables(make_server, tmp_path, lake_format):
    """Without datalake.format, nothing tells the format of a dropped table."""
    warehouse = tmp_path / "lake"
    options = lake_options(lake_format, warehouse)
    del options["datalake.format"]
    server = make_server(options).start()
    strom(server, "database", "create", "gone")
    tables = [("fluss", "disabled"), ("fluss", "dropped"), ("fluss", "recreated"), ("gone", "t")]
    for database, table in tables:
        create_lake_table(server, f"{database}.{table}", ["id INT"], properties={"table.datalake.format": lake_format})
        write(server, "append", f"{database}.{table}", [{"id": 1}])
        sync(server, f"{database}.{table}")
        server.wait_for(lambda t=table, d=database: is_pinned(lake_format, warehouse, t, d), "did not pin the snapshot")
    strom(server, "table", "alter", "disabled", "--set", "table.datalake.enabled=false")
    for table in ("dropped", "recreated", "gone.t"):
        strom(server, "table", "drop", table)
    strom(server, "database", "drop", "gone")
    strom(server, "table", "create", "recreated", "--column", "name STRING")
    server.stop()
    server.with_options({"strom.lake.tiering": "external"}).start()  # no round is left that could pin again
    for database, table in tables:
        assert is_pinned(lake_format, warehouse, table, database)
        strom(server, "tier", "--unpin", f"{database}.{table}")
        assert not is_pinned(lake_format, warehouse, table, database)
    strom(server, "tier", "--unpin", "dropped")
    assert "lake table fluss.never not found" in failure(server, "tier", "--unpin", "never")

"""`table.datalake.database-name` and `table.datalake.table-name`."""

import cli
import sql
from evolving import LAYOUT_CHANGES, lake_schema
from lake import create_lake_table, sync

DATABASE, TABLE = "table.datalake.database-name", "table.datalake.table-name"


def test_a_lake_table_under_another_name(make_server, tmp_path):
    warehouse = tmp_path / "warehouse"
    server = make_server({"datalake.paimon.warehouse": warehouse}).start()
    create_lake_table(server, "t", ["id INT", "a INT"], "--primary-key", "id",
                      properties={**LAYOUT_CHANGES, DATABASE: "archive", TABLE: "orders"})
    cli.write(server, "upsert", "t", [{"id": 1, "a": 2}])
    sync(server, "t")
    cli.strom(server, "table", "alter", "t", "--rename-column", "a=b")
    assert [path.relative_to(warehouse).as_posix() for path in warehouse.glob("*.db/*")] == ["archive.db/orders"]
    assert list(lake_schema("paimon", warehouse / "archive.db/orders")[0]) == ["id", "b"]
    assert sql.values(server, "FROM t") == [(1, 2)]

    for enabled in ("true", "false"):
        cli.strom(server, "table", "alter", "t", "--set", f"table.datalake.enabled={enabled}")
        for change in (("--set", f"{TABLE}=other"), ("--unset", DATABASE)):
            assert "already has the lake table archive.orders" in cli.failure(server, "table", "alter", "t", *change)

    sql.create(server, "u", ["id INT"])
    cli.strom(server, "table", "alter", "u", "--set", f"{DATABASE}=archive", "--set", f"{TABLE}=orders")
    enable = ("table", "alter", "u", "--set", "table.datalake.enabled=true")
    assert "belongs to table fluss.t" in cli.failure(server, *enable)
    assert "needs the lake format paimon" in cli.failure(server, *enable, "--set", "table.datalake.format=iceberg")
    for key in (DATABASE, TABLE):
        assert f"invalid name '../x' in '{key}'" in cli.failure(server, *enable, "--set", f"{key}=../x")
    cli.strom(server, *enable, "--unset", TABLE)
    assert (warehouse / "archive.db/u").is_dir()

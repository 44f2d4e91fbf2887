"""A mistake in a lake option is refused with its remedy, before it deletes rows or stops tiering."""

import json

import pytest

import cli
from lake import create_lake_table, sync
from server import Server

ENABLED, PARTITION_BY, RETENTION, SORT_BY = (
    f"table.datalake.{name}" for name in ("enabled", "partition-by", "partition-retention", "sort-by"))
VECTORS, VERSION = "paimon.deletion-vectors.enabled", "iceberg.format-version"
COLUMNS = ["id INT", "v STRING", "ts TIMESTAMP_LTZ(3)", "t2 TIMESTAMP(3)"]
ICEBERG = {"table.datalake.format": "iceberg"}
BY_DAY = {**ICEBERG, PARTITION_BY: "day(ts)"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("mistakes")) as started:
        yield started.start()
        started.stop()


def create_tiered(server: Server, table: str, properties: dict[str, str]) -> None:
    create_lake_table(server, table, COLUMNS, properties={"strom.schema.layout-changes": "true", **properties})
    cli.write(server, "append", table, [{"id": 1, "v": "old"}])
    sync(server, table)


def alter(server: Server, *words: str) -> None:
    cli.strom(server, "table", "alter", *words)


def refusal(server: Server, *words: str) -> str:
    return cli.failure(server, "table", "alter", *words)


def test_a_retention_keeps_its_column(server):
    create_lake_table(server, "kept", COLUMNS, properties={**BY_DAY, RETENTION: "90d"})
    alter(server, "kept", "--set", f"{PARTITION_BY}=month(ts)")
    assert "reset the retention first" in refusal(server, "kept", "--set", f"{PARTITION_BY}=day(t2)")
    alter(server, "kept", "--unset", RETENTION)
    alter(server, "kept", "--set", f"{PARTITION_BY}=day(t2)")


def test_a_retention_is_in_hours_or_days_and_warns(server):
    create_lake_table(server, "units", COLUMNS, properties=BY_DAY)
    for value in ("120M", "7200 seconds", "86400000", "0d"):
        assert "hours (h) or days (d)" in refusal(server, "units", "--set", f"{RETENTION}={value}")
    for value in ("36H", "90 days"):
        assert "deletes the lake's rows" in cli.run(server, "table", "alter", "units", "--set", f"{RETENTION}={value}").stderr


def test_a_disabled_lake_can_be_enabled_again(server):
    create_tiered(server, "paused", {**BY_DAY, SORT_BY: "v", VERSION: "3"})
    alter(server, "paused", "--set", f"{ENABLED}=false")
    assert PARTITION_BY in refusal(server, "paused", "--drop-column", "ts")
    for change in (["--unset", PARTITION_BY], ["--unset", SORT_BY], ["--set", f"{VERSION}=2"]):
        assert f"set {ENABLED}=true first" in refusal(server, "paused", *change)
    alter(server, "paused", "--set", f"{ENABLED}=true")


def test_the_format_version_is_not_raised_while_the_lake_is_disabled(server):
    create_tiered(server, "second", ICEBERG)
    alter(server, "second", "--set", f"{ENABLED}=false")
    assert f"set {ENABLED}=true first" in refusal(server, "second", "--set", f"{VERSION}=3")
    alter(server, "second", "--set", f"{ENABLED}=true", "--set", f"{VERSION}=3")


def test_a_former_partition_column_that_is_dropped_while_the_lake_is_disabled(server):
    create_tiered(server, "former", BY_DAY)
    for change in (["--unset", PARTITION_BY], ["--set", f"{ENABLED}=false"], ["--drop-column", "ts"]):
        alter(server, "former", *change)
    alter(server, "former", "--add-column", "ts INT")
    alter(server, "former", "--set", f"{ENABLED}=true")
    cli.write(server, "append", "former", [{"id": 2, "ts": 7}])
    sync(server, "former")
    found = cli.strom(server, "sql", "--output", "json", 'SELECT id, ts FROM "former$lake" ORDER BY id')
    assert list(map(json.loads, found.splitlines())) == [{"id": 1, "ts": None}, {"id": 2, "ts": 7}]


@pytest.mark.parametrize("lake_format", ["iceberg", "paimon"])
def test_a_repair_gives_a_reused_name_a_new_field(server, lake_format):
    table = f"reused_{lake_format}"
    create_tiered(server, table, {"table.datalake.format": lake_format})
    alter(server, table, "--set", f"{ENABLED}=false")
    alter(server, table, "--drop-column", "v")
    alter(server, table, "--add-column", "v STRING")
    cli.strom(server, "lake", "repair", table, "--rebuild", "--yes")
    alter(server, table, "--set", f"{ENABLED}=true")
    sync(server, table)
    assert json.loads(cli.strom(server, "sql", "--output", "json", f'SELECT id, v FROM "{table}$lake"')) == {"id": 1, "v": None}


def test_enabling_names_the_paimon_option_to_set_back(server):
    create_tiered(server, "vectors", {VECTORS: "true"})
    alter(server, "vectors", "--set", f"{ENABLED}=false")
    alter(server, "vectors", "--set", f"{VECTORS}=false")
    assert f"set {VECTORS}=true" in refusal(server, "vectors", "--set", f"{ENABLED}=true")
    alter(server, "vectors", "--set", f"{ENABLED}=true", "--set", f"{VECTORS}=true")


def test_deletion_vectors_take_a_boolean(server):
    assert "must be true or false" in cli.failure(server, "table", "create", "typo", "--column", "id INT",
                                                  "--set", f"{ENABLED}=true", "--set", f"{VECTORS}=ture")


def test_a_table_that_was_taken_over_is_maintained(server):
    create_tiered(server, "again", {})
    cli.strom(server, "sql", "--write", "DROP TABLE fluss.again")
    cli.strom(server, "table", "create", "again", *(word for column in COLUMNS for word in ("--column", column)),
              "--set", "table.datalake.format=paimon")
    cli.strom(server, "lake", "repair", "again", "--take-over", "--yes")
    alter(server, "again", "--set", f"{ENABLED}=true")
    described = cli.strom(server, "table", "describe", "again")
    assert "auto-compaction" in described
    assert "auto-expire-snapshot" in described


def test_version_3_warns_of_clickhouse(server):
    create_lake_table(server, "keyed", COLUMNS, "--primary-key", "id", properties=ICEBERG)
    assert "ClickHouse" in cli.run(server, "table", "alter", "keyed", "--set", f"{VERSION}=3").stderr


def test_a_misspelled_catalog_is_refused(server):
    configure = ["cluster", "config", "--set"]
    assert "valid values: hadoop, rest" in cli.failure(server, *configure, "datalake.iceberg.type=rset")
    assert "http or https URL" in cli.failure(server, *configure, "datalake.iceberg.type=rest",
                                              "--set", "datalake.iceberg.uri=htp://127.0.0.1")
    cli.strom(server, *configure, "datalake.iceberg.type=hive")
    cli.strom(server, "cluster", "config", "--unset", "datalake.iceberg.type")


@pytest.mark.parametrize("option", ["iceberg.strom.s3.client-tokens", "paimon.s3.path.style.access"])
def test_an_invalid_option_of_the_warehouses_store_is_refused(server, option):
    refused = cli.failure(server, "cluster", "config", "--set", f"datalake.{option}=flase")
    assert f"datalake.{option}" in refused and "true or false" in refused

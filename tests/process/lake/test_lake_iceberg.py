"""Built-in tiering into Iceberg, judged against a model by Iceberg's Java library, pyiceberg, Polars and Spark."""

import json
import pathlib
import random

import pytest

import cli
import iceberg_values
from harness import find, poll
from iceberg_readers import Reader, metadata_file, spark_sql
from lake import create_lake_table, lake_options, sync, table_location

pytestmark = pytest.mark.timeout(900)  # the first test downloads the readers

KEY_VALUE = ["id BIGINT", "v STRING"]
SHORT_HISTORY = {"iceberg.history.expire.max-snapshot-age-ms": "1", "iceberg.history.expire.min-snapshots-to-keep": "2",
                 "iceberg.write.metadata.previous-versions-max": "3", "iceberg.commit.manifest.min-count-to-merge": "4"}
NO_COMPACTION = {"table.datalake.auto-compaction": "false"}


@pytest.fixture(scope="module")
def pyiceberg():
    with Reader("pyiceberg") as reader:
        yield reader


@pytest.fixture(scope="module")
def java():
    with Reader("java") as reader:
        yield reader


@pytest.fixture(scope="module")
def readers(java, pyiceberg):
    with Reader("polars") as polars:
        yield [java, pyiceberg, polars]


@pytest.fixture
def server(make_server, tmp_path):
    return make_server(lake_options("iceberg", tmp_path / "lake")).start()


@pytest.fixture
def location(tmp_path):
    return lambda table: table_location("iceberg", tmp_path / "lake", table)


def in_order(rows):
    """Without the system columns. As JSON, so that -0.0 differs from 0.0."""
    return sorted(json.dumps({k: v for k, v in row.items() if not k.startswith("__")}, sort_keys=True) for row in rows)


def check(readers, location, expected, row_filter=None):
    for reader in readers:
        assert in_order(reader.read(location, row_filter)) == in_order(expected), f"{reader.name}, filter {row_filter}"


def metadata(location):
    return json.loads(metadata_file(location).read_text())


def rows_of(model):
    return [{"id": key, "v": value} for key, value in model.items()]


def change_at_random(server, table, model, generator):
    """One round of upserts and deletes in a table with the columns KEY_VALUE."""
    upserts = [{"id": generator.randrange(-20, 80), "v": str(generator.random())} for _ in range(25)]
    deletes = [{"id": generator.randrange(-20, 80)} for _ in range(6)]
    cli.write(server, "upsert", table, upserts)
    cli.write(server, "delete", table, deletes)
    model.update((row["id"], row["v"]) for row in upserts)
    for row in deletes:
        model.pop(row["id"], None)
    sync(server, table)


def test_pyiceberg_reads_upserts_and_deletes(server, location, pyiceberg):
    create_lake_table(server, "t", KEY_VALUE, "--primary-key", "id", "--buckets", 2)
    model, generator = {}, random.Random(1)
    for _ in range(3):
        change_at_random(server, "t", model, generator)
        check([pyiceberg], location("t"), rows_of(model))
    key = min(model)
    check([pyiceberg], location("t"), rows_of({key: model[key]}), ["id", "eq", key])


def test_the_layout_is_that_of_the_flink_connector(server, location):
    create_lake_table(server, "t", ["id INT", "region STRING", "tags ARRAY<STRING>"], "--primary-key", "id,region",
                      "--partition-by", "region", "--buckets", 3, properties={"iceberg.owner": "shop"})
    cli.strom(server, "table", "alter", "t", "--add-column", "note STRING")
    table = metadata(location("t"))
    schema = table["schemas"][table["current-schema-id"]]
    assert [(field["id"], field["name"], field["required"]) for field in schema["fields"]] == [
        (1, "id", True), (2, "region", True), (3, "tags", False), (8, "note", False),
        (4, "__bucket", True), (5, "__offset", True), (6, "__timestamp", True)]
    assert schema["identifier-field-ids"] == [1, 2]
    assert table["partition-specs"][0]["fields"] == [
        {"name": "region", "transform": "identity", "source-id": 2, "field-id": 1000},
        {"name": "id_bucket", "transform": "bucket[3]", "source-id": 1, "field-id": 1001}]
    assert table["sort-orders"] == [{"order-id": 0, "fields": []}]
    expected = {"write.delete.mode": "merge-on-read", "owner": "shop", "fluss.table.datalake.enabled": "true"}
    assert expected.items() <= table["properties"].items()


@pytest.mark.full
@pytest.mark.parametrize("primary_key", [False, True], ids=["log", "primary_key"])
def test_every_type_with_filters(server, location, readers, primary_key):
    """Each file has few values, so a wrong bound makes a filter lose rows."""
    columns = ["id INT", *(f"`{name}` {sql}" for name, (sql, _) in iceberg_values.ALL.items())]
    create_lake_table(server, "t", columns, *(["--primary-key", "id"] if primary_key else []), "--buckets", 1,
                      properties=NO_COMPACTION)
    expected = []
    for indexes in ([0, 1], [2, 3, 4], [5], [6, 7]):  # pyarrow 27 overlooks a NaN beside a single number
        rows = [{"id": index, **iceberg_values.row_of(index)[0]} for index in indexes]
        cli.write(server, "upsert" if primary_key else "append", "t", rows)
        sync(server, "t")
        expected += [{"id": index, **iceberg_values.row_of(index)[1]} for index in indexes]
    if primary_key:
        cli.write(server, "upsert", "t", [{"id": 0, **iceberg_values.row_of(0)[0]}])
        sync(server, "t")
    check(readers, location("t"), expected)
    for row_filter, selected in iceberg_values.filters():
        column, operator, _ = row_filter
        for reader in readers:
            # Whether NaN is greater than a number depends on the engine.
            found = [row for row in reader.read(location("t"), row_filter) if operator != "ge" or row[column] != "NaN"]
            assert in_order(found) == in_order(row for row in expected if row[column] in selected), (reader.name, row_filter)


@pytest.mark.full
def test_every_type_survives_compaction(server, location, readers):
    columns = ["id INT", *(f"`{name}` {sql}" for name, (sql, _) in iceberg_values.ALL.items())]
    create_lake_table(server, "t", columns, "--buckets", 1)
    for index in range(8):
        cli.write(server, "append", "t", [{"id": index, **iceberg_values.row_of(index)[0]}])
        sync(server, "t")
    assert "replace" in [snapshot["summary"]["operation"] for snapshot in metadata(location("t"))["snapshots"]]
    check(readers, location("t"), [{"id": index, **iceberg_values.row_of(index)[1]} for index in range(8)])


@pytest.mark.full
def test_every_type_of_bucket_key(server, location, readers):
    """A reader looks for a key only in the bucket that Iceberg's transform gives."""
    for name in ("int", "big", "dec9", "dec38", "char", "string", "binary", "bytes", "date", "time3", "ts6"):
        sql, pairs = iceberg_values.COLUMNS[name]
        create_lake_table(server, name, [f"k {sql}", "v INT"], "--primary-key", "k", "--buckets", 3)
        for version in range(2):
            cli.write(server, "upsert", name, [{"k": text, "v": version} for text, _ in pairs[version:]])
            sync(server, name)
        for index, (_, value) in enumerate(pairs):
            check(readers[:2], location(name), [{"k": value, "v": min(index, 1)}], ["k", "eq", value])


@pytest.mark.full
@pytest.mark.parametrize(("properties", "arguments", "expected"), [
    ({}, [], 2),
    ({"table.changelog.image": "wal"}, [], 2),
    ({"table.merge-engine": "first_row"}, [], 3),
    ({"table.merge-engine": "versioned", "table.merge-engine.versioned.ver-column": "n"}, [], 7),
    ({"table.merge-engine": "aggregation"}, ["--aggregate", "n=sum"], 17),
], ids=["default", "wal", "first_row", "versioned", "aggregation"])
def test_merge_engines(server, location, readers, properties, arguments, expected):
    create_lake_table(server, "t", ["id INT", "n BIGINT"], "--primary-key", "id", "--buckets", 2, *arguments,
                      properties=properties)
    for values in ([3], [7, 5], [2]):
        cli.write(server, "upsert", "t", [{"id": key, "n": n} for n in values for key in range(6)])
        sync(server, "t")
    check(readers, location("t"), [{"id": key, "n": expected} for key in range(6)])


@pytest.mark.full
def test_changes_of_a_timestamp_key_within_one_round(server, location, readers):
    create_lake_table(server, "t", ["id INT", "at TIMESTAMP(6)", "t TIME(0)", "ts ARRAY<TIME(0)>"], "--primary-key", "id,at",
                      "--bucket-by", "id", "--buckets", 1)
    first, second = ({"id": 1, "at": f"2024-02-29 13:45:07.12345{digit}"} for digit in (6, 7))
    cli.write(server, "upsert", "t", [{"id": 0, "at": first["at"]}])
    sync(server, "t")
    cli.write(server, "upsert", "t", [{**first, "t": "00:00:01"}, second, {**first, "t": "23:59:59", "ts": ["23:59:59"]}])
    cli.write(server, "delete", "t", [second, {"id": 0, "at": first["at"]}])
    sync(server, "t")
    last_second = iceberg_values.DAY_US - 1_000_000
    check(readers, location("t"), [{"id": 1, "at": iceberg_values.micros(first["at"]), "t": last_second, "ts": [last_second]}])


@pytest.mark.full
@pytest.mark.parametrize(("sql", "pairs"), [
    ("STRING", iceberg_values.same("eu", "us-west")),
    ("INT", iceberg_values.same(-7, 2024)),
    ("TINYINT", iceberg_values.same(-1, 1)),
    ("BIGINT", iceberg_values.same(0, 2**40)),
    ("BOOLEAN", iceberg_values.same(False, True)),
    ("DOUBLE", iceberg_values.same(-2.25, 1.5)),
    ("BYTES", iceberg_values.same("00", "ff01")),
    ("DATE", iceberg_values.dates("1969-12-31", "2024-02-29")),
    ("TIME(3)", iceberg_values.times("00:00:00.001", "23:59:59")),
    ("TIMESTAMP(6)", iceberg_values.timestamps("2024-02-29 13:45:07.123456", "2024-02-29 13:45:07.123457")),
    ("TIMESTAMP_LTZ(3)", iceberg_values.timestamps("2024-02-29 13:45:07.123Z", "2025-01-01 00:00:00Z")),
], ids=lambda value: value if isinstance(value, str) else "")
def test_partition_values_are_typed(server, location, readers, sql, pairs):
    create_lake_table(server, "t", ["id INT", f"p {sql}"], "--partition-by", "p", "--buckets", 1)
    cli.write(server, "append", "t", [{"id": index, "p": text} for index, (text, _) in enumerate(pairs)])
    sync(server, "t")
    cli.write(server, "append", "t", [{"id": 2, "p": pairs[0][0]}])
    for index, (_, value) in enumerate(pairs):
        check(readers, location("t"), [{"id": index, "p": value}], ["p", "eq", value])
    assert sorted(row["id"] for row in cli.scan(server, "t")) == [0, 1, 2]


@pytest.mark.full
@pytest.mark.parametrize("percent", [30, 0], ids=["merge_on_read", "copy_on_write"])
def test_compaction_and_expiry_keep_the_rows_and_bound_the_files(server, location, readers, percent):
    create_lake_table(server, "t", KEY_VALUE, "--primary-key", "id", "--buckets", 2,
                      properties={**SHORT_HISTORY, "iceberg.strom.rewrite-deleted-percent": percent,
                                  "iceberg.history.expire.min-snapshots-to-keep": "3"})
    model, generator = {}, random.Random(2)
    for round_number in range(30):
        change_at_random(server, "t", model, generator)
        if round_number % 6 == 5:
            check(readers, location("t"), rows_of(model))
    assert len(metadata(location("t"))["snapshots"]) <= 5
    assert len(find(location("t"), "**/*.*")) < 80
    assert bool(find(location("t"), "**/*-deletes.parquet")) == (percent > 0)


@pytest.mark.full
def test_continues_after_commits_of_the_java_library(server, location, readers, java):
    """Java adds equality deletes, which pyiceberg and Polars cannot read, then rewrites manifests and expires snapshots."""
    create_lake_table(server, "t", KEY_VALUE, "--primary-key", "id", "--buckets", 3, properties=NO_COMPACTION)
    model, generator = {}, random.Random(3)
    for _ in range(3):
        change_at_random(server, "t", model, generator)
        for rows in ([{"id": key, "v": "java"} for key in sorted(model)[:6]], [{"id": min(model), "v": None}]):
            java.ask(command="upsert", location=location("t"), rows=rows)
            model.update((row["id"], row["v"]) for row in rows)
        del model[min(model)]
        java.ask(command="maintain", location=location("t"))
        check([java], location("t"), rows_of(model))
        model[1000] = str(generator.random())
        cli.write(server, "upsert", "t", [{"id": 1000, "v": model[1000]}])
        sync(server, "t")
        check(readers, location("t"), rows_of(model))
        cli.write(server, "upsert", "t", rows_of(model))  # so that the server has these keys too


@pytest.mark.full
def test_a_column_of_another_engine_is_null_or_stops_only_its_table(server, location, readers, java):
    for table in ("t", "u"):
        create_lake_table(server, table, KEY_VALUE)
        java.ask(command="add_column", location=location(table), column="extra", required=table == "t")
        cli.write(server, "append", table, [{"id": 1, "v": "a"}])
    sync(server, "u")
    check(readers, location("u"), [{"id": 1, "v": "a", "extra": None}])
    assert "'extra', which is required" in cli.failure(server, "lake", "sync", "t")

    java.ask(command="make_optional", location=location("t"), column="extra")
    cli.strom(server, "table", "alter", "t", "--add-column", "extra STRING")
    cli.write(server, "append", "t", [{"id": 2, "v": "b", "extra": "x"}])
    sync(server, "t")
    check(readers, location("t"), [{"id": 1, "v": "a", "extra": None}, {"id": 2, "v": "b", "extra": "x"}])


@pytest.mark.full
def test_rest_catalog(make_server, tmp_path, readers, java):
    port = java.ask(command="start_rest", directory=tmp_path)
    options = {"datalake.format": "iceberg", "datalake.iceberg.type": "rest", "datalake.iceberg.uri": f"http://127.0.0.1:{port}"}
    stranger = make_server({**options, "datalake.iceberg.credential": "stranger:hunter2"}).start()
    refusal = cli.failure(stranger, "table", "create", "t", "--column", "id INT", "--set", "table.datalake.enabled=true")
    assert "HTTP 401" in refusal
    assert "hunter2" not in refusal + stranger.text()

    server = make_server({**options, "datalake.iceberg.credential": "strom:hunter2"}).start()
    create_lake_table(server, "t", KEY_VALUE, "--primary-key", "id", "--buckets", 2,
                      properties={**SHORT_HISTORY, "iceberg.history.expire.min-snapshots-to-keep": "3"})

    def current_file():
        return pathlib.Path(java.ask(command="metadata_file", name="fluss.t").removeprefix("file:"))

    model, generator, history = {}, random.Random(4), set()
    for round_number in range(10):
        java.ask(command="lose_responses", count=round_number % 3)
        change_at_random(server, "t", model, generator)
        history.add(current_file())
    cli.strom(server, "table", "alter", "t", "--add-column", "note STRING", "--set", "iceberg.owner=shop")
    for rename in ("v=w", "w=v"):  # back to a schema that the catalog knows
        cli.strom(server, "table", "alter", "t", "--rename-column", rename)
    cli.write(server, "upsert", "t", [{"id": 1000, "v": "a", "note": "b"}])
    sync(server, "t")
    expected = [{**row, "note": None} for row in rows_of(model)] + [{"id": 1000, "v": "a", "note": "b"}]
    for reader in readers:
        assert in_order(reader.ask(name="fluss.t", metadata=current_file())) == in_order(expected), reader.name
    poll(lambda: len(json.loads(current_file().read_text())["snapshots"]) == 3, "snapshots have not expired")
    table = json.loads(current_file().read_text())
    assert table["properties"]["owner"] == "shop"
    assert table["refs"]["strom-registered"] == {"snapshot-id": table["current-snapshot-id"], "type": "tag",
                                                 "max-ref-age-ms": 2**63 - 1}
    # The catalog itself leaves the files of commits that lost a race, so only those that were current are counted.
    assert len(table["metadata-log"]) == 3
    assert len(history) == 10
    assert not history.intersection(find(tmp_path / "lake", "**/*.metadata.json"))


@pytest.mark.full
def test_warehouse_on_s3(make_server, minio, pyiceberg):
    server = make_server({**minio.options(), **lake_options("iceberg", minio.root("lake"))}).start()
    create_lake_table(server, "t", KEY_VALUE, "--primary-key", "id", "--buckets", 2)
    model, generator = {}, random.Random(5)
    for _ in range(6):
        change_at_random(server, "t", model, generator)
    options = minio.options()
    properties = {"s3.endpoint": options["s3.endpoint"], "s3.region": "us-east-1",
                  "s3.access-key-id": options["s3.access-key"], "s3.secret-access-key": options["s3.secret-key"]}
    rows = pyiceberg.ask(metadata=table_location("iceberg", minio.root("lake"), "t"), properties=properties)
    assert in_order(rows) == in_order(rows_of(model))


@pytest.mark.full
def test_spark_reads_and_compacts(server, location, tmp_path, pyiceberg):
    create_lake_table(server, "t", KEY_VALUE, "--primary-key", "id", "--buckets", 2, properties=NO_COMPACTION)
    model, generator = {}, random.Random(6)
    for _ in range(3):
        change_at_random(server, "t", model, generator)
    names = [name for name, (sql, _) in iceberg_values.ALL.items() if "TIME(" not in sql]  # Spark has no TIME
    create_lake_table(server, "types", ["id INT", *(f"`{name}` {iceberg_values.ALL[name][0]}" for name in names)])
    cli.write(server, "append", "types", [{"id": 1, **{name: iceberg_values.row_of(1)[0][name] for name in names}}])
    sync(server, "types")

    rows, negative, typed, _ = spark_sql(
        tmp_path / "lake", tmp_path, "SELECT id, v FROM lake.fluss.t", "SELECT id, v FROM lake.fluss.t WHERE id < 0",
        """SELECT id FROM lake.fluss.types WHERE flag AND small = 1 AND big = 1099511627776 AND dec9 = -0.01 AND dec18 = 128
           AND dec38 = -0.0000000001 AND char = 'xyz' AND `binary` = X'7fff' AND `date` = DATE '1969-12-31'
           AND ts9 = TIMESTAMP_NTZ '2024-02-29 13:45:07.123456' AND ltz3 = TIMESTAMP '2024-02-29 13:45:07.123'
           AND `map`['a'][0] = 1 AND `row`.y.raw = X'ff'""",
        "CALL lake.system.rewrite_data_files(table => 'fluss.t', options => map('rewrite-all', 'true'))")
    assert in_order(rows) == in_order(rows_of(model))
    assert in_order(negative) == in_order(row for row in rows_of(model) if row["id"] < 0)
    assert typed == [{"id": 1}]
    assert metadata(location("t"))["snapshots"][-1]["summary"]["engine-name"] == "spark"
    change_at_random(server, "t", model, generator)
    check([pyiceberg], location("t"), rows_of(model))

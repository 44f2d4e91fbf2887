"""Built-in tiering into Paimon, judged against a model by Paimon's Java library and by pypaimon."""

import json
import pathlib
import random

import pytest

import cli
import paimon_values
from lake import create_lake_table, lake_options, sync, table_location
from paimon_readers import Reader
from paimon_values import NANOSECONDS, NESTED, PRIMITIVE

pytestmark = pytest.mark.timeout(900)  # the first test downloads the readers

KEY_VALUE = ["id BIGINT", "v STRING"]
NO_COMPACTION = {"table.datalake.auto-compaction": "false"}
SHORT_HISTORY = {"snapshot.num-retained.min": "1", "snapshot.num-retained.max": "2", "manifest.merge-min-count": "4"}


@pytest.fixture(scope="module")
def pypaimon():
    with Reader("pypaimon") as reader:
        yield reader


@pytest.fixture(scope="module")
def java():
    with Reader("java") as reader:
        yield reader


@pytest.fixture
def readers(java, pypaimon):
    return [java, pypaimon]


@pytest.fixture
def server(make_server, tmp_path):
    return make_server(lake_options("paimon", tmp_path / "lake")).start()


@pytest.fixture
def location(tmp_path):
    return lambda table: pathlib.Path(table_location("paimon", tmp_path / "lake", table))


def in_order(rows):
    """Without the system columns. As JSON, so that -0.0 differs from 0.0."""
    return sorted(json.dumps({k: v for k, v in row.items() if not k.startswith("__")}, sort_keys=True) for row in rows)


def check(readers, location, expected, row_filter=None):
    for reader in readers:
        assert in_order(reader.read(location, row_filter)) == in_order(expected), f"{reader.name}, filter {row_filter}"


def exact_readers(readers, columns):
    """For primary-key tables: pypaimon drops nanoseconds when it merges files."""
    return [reader for reader in readers if reader.name == "java" or NANOSECONDS.keys().isdisjoint(columns)]


def numbered(directory):
    """The contents of the schema or snapshot files, oldest first."""
    files = sorted(directory.glob(f"{directory.name}-*"), key=lambda path: int(path.name.split("-")[1]))
    return [json.loads(path.read_text()) for path in files]


def commit_kinds(location):
    return [snapshot["commitKind"] for snapshot in numbered(location / "snapshot")]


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


def test_pypaimon_reads_upserts_and_deletes(server, location, pypaimon):
    create_lake_table(server, "t", KEY_VALUE, "--primary-key", "id", "--buckets", 2,
                      properties={"paimon.num-sorted-run.compaction-trigger": "3"})
    model, generator = {}, random.Random(1)
    for _ in range(4):
        change_at_random(server, "t", model, generator)
        check([pypaimon], location("t"), rows_of(model))
    assert "COMPACT" in commit_kinds(location("t"))
    key = min(model)
    check([pypaimon], location("t"), rows_of({key: model[key]}), ["id", "eq", key])


def test_the_layout_is_that_of_the_flink_connector(server, location):
    create_lake_table(server, "t", ["id INT", "region STRING", "at ROW<x TIME(3)>"], "--primary-key", "id,region",
                      "--partition-by", "region", "--buckets", 3, properties={"paimon.target-file-size": "1mb"})
    cli.strom(server, "table", "alter", "t", "--add-column", "note STRING")
    schema = numbered(location("t") / "schema")[-1]
    assert [(field["id"], field["name"], field["type"]) for field in schema["fields"]] == [
        (0, "id", "INT NOT NULL"), (1, "region", "STRING NOT NULL"),
        (2, "at", {"type": "ROW", "fields": [{"id": 3, "name": "x", "type": "TIME(0)"}]}), (7, "note", "STRING"),
        (4, "__bucket", "INT"), (5, "__offset", "BIGINT"), (6, "__timestamp", "TIMESTAMP(3) WITH LOCAL TIME ZONE")]
    # Schema 1 adds the column map.
    assert (schema["id"], schema["primaryKeys"], schema["partitionKeys"]) == (2, ["id", "region"], ["region"])
    expected = {"bucket": "3", "bucket-key": "id", "changelog-producer": "input", "partition.legacy-name": "false",
                "target-file-size": "1mb", "fluss.table.datalake.enabled": "true"}
    assert expected.items() <= schema["options"].items()


@pytest.mark.full
@pytest.mark.parametrize("primary_key", [False, True], ids=["log", "primary_key"])
@pytest.mark.parametrize("int96", [False, True], ids=["int64", "int96"])
def test_every_type_with_filters(server, location, readers, primary_key, int96):
    """Each file has few values, so a wrong bound makes a filter lose rows."""
    timestamps = {name: column for name, column in PRIMITIVE.items() if column[0].startswith("TIMESTAMP")}
    columns = timestamps | NANOSECONDS if int96 else PRIMITIVE | NESTED
    create_lake_table(server, "t", ["id INT", *paimon_values.definitions(columns)],
                      *(["--primary-key", "id"] if primary_key else []), "--buckets", 1, properties=NO_COMPACTION)
    for indexes in ([0, 1], [2, 4], [3], [5], [6, 7], [0] if primary_key else []):
        cli.write(server, "upsert" if primary_key else "append", "t", paimon_values.rows_at(columns, indexes)[0])
        sync(server, "t")
    expected = paimon_values.rows_at(columns, range(8))[1]
    readers = exact_readers(readers, columns) if primary_key else readers
    check(readers, location("t"), expected)
    for row_filter, selected in paimon_values.filters(columns):
        column, operator, _ = row_filter
        for reader in readers:
            if reader.name == "pypaimon" and int96 and operator != "null" and column.startswith(("ts9", "ltz")):
                continue  # its literals have microseconds, and it cannot compare INT96 with an instant
            # Whether NaN is greater than a number depends on the engine.
            found = [row for row in reader.read(location("t"), row_filter) if operator != "ge" or row[column] != "NaN"]
            assert in_order(found) == in_order(row for row in expected if row[column] in selected), (reader.name, row_filter)


@pytest.mark.full
@pytest.mark.parametrize("columns", [PRIMITIVE | NESTED, PRIMITIVE | NESTED | NANOSECONDS], ids=["int64", "int96"])
def test_every_type_survives_compaction_by_java_and_by_strom(server, location, java, pypaimon, columns):
    create_lake_table(server, "t", ["id INT", *paimon_values.definitions(columns)], "--primary-key", "id", "--buckets", 1)
    for index in range(8):
        cli.write(server, "upsert", "t", paimon_values.rows_at(columns, [index, 0])[0])
        sync(server, "t")
        if index == 2:
            java.ask("compact", location("t"))
    assert [snapshot["commitUser"] == "__fluss_lake_tiering" for snapshot in numbered(location("t") / "snapshot")
            if snapshot["commitKind"] == "COMPACT"] == [False, True]
    check(exact_readers([java, pypaimon], columns), location("t"), paimon_values.rows_at(columns, range(8))[1])
    if "ts9" not in columns:
        fields = {"strom" in path.name: pypaimon.ask("parquet_fields", path) for path in location("t").glob("*/data-*")}
        assert fields[True] == fields[False]


@pytest.mark.full
def test_every_type_of_key(server, location, readers):
    """A reader merges files only if both sort keys alike, and looks for a key only in the bucket that Paimon's hash gives."""
    for name, (sql, values) in (PRIMITIVE | NANOSECONDS).items():
        pairs = [pair for pair in values if pair[0] != "NaN"]
        create_lake_table(server, name, [f"k {sql}", "v INT"], "--primary-key", "k", "--buckets", 2)
        for version in range(2):
            cli.write(server, "upsert", name, [{"k": key, "v": version} for key, _ in reversed(pairs[version:])])
            sync(server, name)
        expected = [{"k": key, "v": min(index, 1)} for index, (_, key) in enumerate(pairs)]
        check(exact_readers(readers, [name]), location(name), expected)
        for row in expected:
            check(readers[:1], location(name), [row], ["k", "eq", row["k"]])


@pytest.mark.full
def test_every_type_of_partition(server, location, readers):
    """A reader derives the directory from the partition's typed value."""
    for name, (sql, values) in (PRIMITIVE | NANOSECONDS).items():
        if sql.startswith("DECIMAL"):
            continue  # not a partition type
        pairs = {"string": paimon_values.same("a-b", "C_1"), "char": values[:2], "bytes": values[1:]}.get(name, values)
        create_lake_table(server, name, ["id INT", f"p {sql}"], "--partition-by", "p", "--buckets", 1)
        cli.write(server, "append", name, [{"id": index, "p": value} for index, (value, _) in enumerate(pairs)])
        sync(server, name)
        expected = [{"id": index, "p": value} for index, (_, value) in enumerate(pairs)]
        # pypaimon spells the other types as Python does, and so misses Java's directories too.
        spelled_alike = name in ("flag", "tiny", "small", "int", "big", "char", "string", "date")
        check(readers if spelled_alike else readers[:1], location(name), expected)
        check(readers[:1], location(name), expected[1:2], ["p", "eq", pairs[1][1]])
        if name in ("date", "int", "ts6"):
            cli.write(server, "append", name, [{"id": -1, "p": pairs[0][0]}])
            assert sorted(row["id"] for row in cli.scan(server, name)) == list(range(-1, len(pairs)))


@pytest.mark.full
@pytest.mark.parametrize(("properties", "value"), [
    ({}, 2),
    ({"table.merge-engine": "first_row"}, 5),
    ({"table.merge-engine": "versioned", "table.merge-engine.versioned.ver-column": "v"}, 9),
    ({"table.merge-engine": "aggregation"}, 16),
    ({"table.changelog.image": "WAL"}, 2),
], ids=["default", "first_row", "versioned", "aggregation", "wal"])
def test_merge_engines(server, location, readers, properties, value):
    aggregate = ["--aggregate", "v=sum"] if "aggregation" in properties.values() else []
    create_lake_table(server, "t", ["id INT", "v BIGINT"], "--primary-key", "id", "--buckets", 2, *aggregate,
                      properties=properties)
    for written in (5, 9, 2):
        cli.write(server, "upsert", "t", [{"id": key, "v": written} for key in range(6)])
        sync(server, "t")
    check(readers, location("t"), [{"id": key, "v": value} for key in range(6)])


@pytest.mark.full
def test_offsets_advance_in_a_bucket_with_only_ignored_rows(server, location, readers):
    create_lake_table(server, "t", KEY_VALUE, "--primary-key", "id", "--buckets", 2,
                      properties={"table.merge-engine": "first_row"})

    def upsert_and_tier(rows):
        cli.write(server, "upsert", "t", rows)
        sync(server, "t")
        path = numbered(location("t") / "snapshot")[-1]["properties"]["fluss-offsets"]
        return json.loads(pathlib.Path(path.removeprefix("file:")).read_text())["bucket_offsets"]

    rows = [{"id": key, "v": "first"} for key in range(10)]
    before = upsert_and_tier(rows)
    in_bucket_1 = [{"id": row["id"], "v": "ignored"} for row in readers[0].read(location("t")) if row["__bucket"] == 1]
    after = upsert_and_tier(in_bucket_1)
    assert after[0] == before[0]
    assert after[1] > before[1]
    check(readers, location("t"), rows)


@pytest.mark.full
def test_a_streaming_reader_gets_every_change_once(server, location, java):
    create_lake_table(server, "t", KEY_VALUE, "--primary-key", "id", "--buckets", 2)
    create_lake_table(server, "log", KEY_VALUE, "--buckets", 2, "--bucket-by", "id")
    model, generator = {}, random.Random(2)
    for step in range(7):
        change_at_random(server, "t", model, generator)
        cli.write(server, "append", "log", [{"id": key, "v": str(step)} for key in range(8)])
        sync(server, "log")
    assert "COMPACT" in commit_kinds(location("t"))
    replayed = {}
    for change in java.ask("stream", location("t")):
        if change["__kind"] in ("-U", "-D"):
            assert replayed.pop(change["id"]) == change["v"]
        else:
            assert change["id"] not in replayed
            replayed[change["id"]] = change["v"]
    assert replayed == model
    assert "COMPACT" in commit_kinds(location("log"))
    for rows in (java.ask("stream", location("log")), java.read(location("log"))):
        for key in range(8):
            assert [row["v"] for row in rows if row["id"] == key] == [str(step) for step in range(7)]


@pytest.mark.full
def test_java_and_strom_take_turns_to_write_compact_and_expire(server, location, java, pypaimon):
    create_lake_table(server, "t", KEY_VALUE, "--primary-key", "id", "--buckets", 2,
                      properties={f"paimon.{key}": value for key, value in SHORT_HISTORY.items()})
    model, generator, tagged = {}, random.Random(3), {}
    for step in range(18):
        change_at_random(server, "t", model, generator)
        if step % 7 == 1:
            written = {key: "java" for key in range(100, 110 + step)}
            java.ask("write", location("t"), rows=rows_of(written))
            model |= written
        if step == 4:
            java.ask("tag", location("t"), name="kept")
            tagged = dict(model)
        if step == 9:
            for _ in range(3):
                java.ask("write", location("t"), rows=rows_of({100: "java"}))
            java.ask("compact", location("t"))
            assert numbered(location("t") / "snapshot")[0]["commitUser"] == "__fluss_lake_tiering", "the pin holds"
        check([java, pypaimon], location("t"), rows_of(model))
    assert len(commit_kinds(location("t"))) <= 4
    assert in_order(java.ask("read", location("t"), options={"scan.tag-name": "kept"})) == in_order(rows_of(tagged))


@pytest.mark.full
def test_rows_of_several_schemas_and_many_pages(server, location, readers):
    create_lake_table(server, "t", ["id INT", "at TIMESTAMP(9)", "flag BOOLEAN"], "--buckets", 1)
    count, base = 60_000, paimon_values.nanos("2024-01-01 00:00:00")
    cli.write(server, "append", "t", [{"id": i, "at": f"2024-01-01 00:00:00.{i:09}", "flag": i % 3 == 0} for i in range(count)])
    sync(server, "t")
    cli.strom(server, "table", "alter", "t", "--add-column", "note STRING")
    cli.write(server, "append", "t", [{"id": count, "note": "new"}])
    sync(server, "t")
    last = [{"id": count, "at": None, "flag": None, "note": "new"}]
    check(readers, location("t"), last, ["note", "eq", "new"])
    tail = [{"id": i, "at": base + i, "flag": i % 3 == 0, "note": None} for i in range(count - 50, count)]
    check(readers, location("t"), tail + last, ["id", "ge", count - 50])


@pytest.mark.full
def test_escaped_partition_directories_on_s3(make_server, minio, tmp_path, java):
    """Java reads a copy of the objects, so their keys must be the directory names, escapes and spaces included."""
    server = make_server(minio.options() | lake_options("paimon", minio.root("lake"))).start()
    create_lake_table(server, "t", ["id INT", "at TIMESTAMP(3)"], "--primary-key", "id,at", "--partition-by", "at",
                      "--buckets", 1, properties={f"paimon.{key}": value for key, value in SHORT_HISTORY.items()})
    at = "2024-02-29 13:45:07.120"
    for key in range(8):
        cli.write(server, "upsert", "t", [{"id": key, "at": at}])
        sync(server, "t")
    server.kill()
    objects = minio.objects("lake/")
    assert sum("/at=2024-02-29 13%3A45%3A07.120/bucket-0/data-" in key for key in objects) == 4, "compacted and expired"
    for key in objects:
        (tmp_path / "copy" / key).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "copy" / key).write_bytes(minio.request("GET", f"/{minio.bucket}/{key}")[1])
    check([java], tmp_path / "copy/lake/fluss.db/t", [{"id": key, "at": paimon_values.nanos(at)} for key in range(8)])

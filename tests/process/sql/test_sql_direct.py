"""The two read paths of `strom sql` on lake tables: DuckDB's Parquet reader, and Strom's. Both must return the model's rows.
The sandbox has only Strom's reader, and no access to the files."""

import decimal
import json
import pathlib
import random
import re

import pytest

import cli
import sql
from lake import FORMATS, create_lake_table, lake_options, sync, table_location
from server import Server

DIRECT = "SET direct_parquet_retry = false;"  # A failure must not be hidden by Strom's reader.
STROM = "SET direct_parquet_scan = false;"
UNCOMPACTED = {"table.datalake.auto-compaction": "false", "strom.schema.layout-changes": "true"}
TYPES = {
    "BOOLEAN": [True, False], "TINYINT": [-128, 127], "SMALLINT": [-32768, 7], "INT": [-5, 2**31 - 1],
    "BIGINT": [-2**63, 2**63 - 1], "FLOAT": [-2.5, "NaN"], "DOUBLE": [1e300, "NaN"], "DECIMAL(5, 2)": ["-12.30", "999.99"],
    "DECIMAL(18, 4)": ["-0.0001", "1.0000"], "DECIMAL(38, 0)": ["-1", "9" * 38], "STRING": ["", "Zoë, longer than twelve bytes"],
    "BINARY(2)": ["00ff", "ff00"], "BYTES": ["", "ff0a"], "DATE": ["1969-12-31", "9999-12-31"], "TIME": ["00:00:00", "23:59:59"],
    "TIME(3)": ["00:00:00.001", "13:45:07.123"], "TIMESTAMP(0)": ["1960-02-29 13:45:07", "2024-02-29 13:45:07"],
    "TIMESTAMP(3)": ["1960-02-29 13:45:07.123", "9999-02-28 13:45:07.999"],
    "TIMESTAMP(6)": ["1960-02-29 13:45:07.123456", "2024-02-29 13:45:07.999999"],
    "TIMESTAMP_LTZ(0)": ["1960-02-29 13:45:07Z", "2024-02-29 13:45:07Z"],
    "TIMESTAMP_LTZ(3)": ["1960-02-29 13:45:07.123Z", "2024-02-29 13:45:07.999Z"],
    "TIMESTAMP_LTZ(6)": ["1960-02-29 13:45:07.123456Z", "2024-02-29 13:45:07.999999Z"], "ARRAY<INT>": [[], [1, None]],
    "MAP<STRING, ARRAY<DATE>>": [{}, {"k": ["2024-02-29"]}],
    "ROW<x TINYINT, y STRING>": [{"x": 1, "y": None}, {"x": 2, "y": "b"}],
}


@pytest.fixture(scope="module", params=FORMATS)
def site(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("direct")
    with Server(directory).with_options(lake_options(request.param, directory / "warehouse")) as server:
        server.format = request.param
        yield server.start()


def data_files(site, table):
    location = pathlib.Path(table_location(site.format, site.directory / "warehouse", table))
    return sorted(file for file in location.rglob("*.parquet") if not file.name.startswith("changelog"))


def run_each(site, prelude, queries):
    """Returns each query's rows as dictionaries, from one process."""
    results = [[]]
    for row in sql.rows(site, prelude + "".join(f"{query}; SELECT 1 AS end_of_result;" for query in queries)):
        if "end_of_result" in row:
            results.append([])
        else:
            results[-1].append(row)
    return results[:-1]


def plans(site, *queries, prelude=""):
    return [json.dumps(rows).upper() for rows in run_each(site, prelude, [f"EXPLAIN (FORMAT json) {query}" for query in queries])]


def on_both_paths(site, *queries):
    """Returns the rows of each query as tuples, after checking that the paths agree and that the first query takes both."""
    explain = f"EXPLAIN (FORMAT json) {queries[0]}"
    (direct_plan, *direct), (own_plan, *own) = (run_each(site, prelude, [explain, *queries]) for prelude in (DIRECT, STROM))
    assert "READ_PARQUET" in str(direct_plan).upper()
    assert "READ_PARQUET" not in str(own_plan).upper()
    for query, first, second in zip(queries, direct, own, strict=True):
        assert [list(row.items()) for row in first] == [list(row.items()) for row in second], query
    return [[tuple(row.values()) for row in rows] for rows in direct]


def test_every_type_is_the_same_on_both_paths(site):
    names = [f"c{i}" for i in range(len(TYPES))]
    create_lake_table(site, "types", ["id INT", *(f"{name} {kind}" for name, kind in zip(names, TYPES, strict=True))],
                      "--primary-key", "id", "--buckets", "1")
    samples = dict(zip(names, TYPES.values(), strict=True))
    rows = [{"id": i, **{name: [*values, None][i % 3] for name, values in samples.items()}} for i in range(6)]
    cli.write(site, "upsert", "types", rows[:4])
    sync(site, "types")
    cli.write(site, "upsert", "types", rows[3:])
    # Statistics must not hide a value from a filter, not even NaN.
    filters = [f"SELECT id FROM types WHERE {name} = (SELECT max({name}) FROM types) ORDER BY id" for name in names[5:7]]
    filters += ["SELECT id FROM types WHERE c6 > 1e301 ORDER BY id",
                """SELECT id FROM types WHERE c16 < '1961-01-01' AND c17 <= '1960-02-29 13:45:07.123'
                   AND c20 = '1960-02-29 13:45:07.123Z' ORDER BY id"""]
    stored, types, *found = on_both_paths(
        site, "FROM types ORDER BY id", "SELECT typeof(COLUMNS(*)), COLUMNS(*)::VARCHAR FROM types ORDER BY id", *filters)
    assert stored == [tuple(row.values()) for row in rows]
    assert "TIMESTAMP_MS" in types[0]
    assert found == [[(1,), (4,)]] * 3 + [[(0,), (3,)]]


def test_decimals_that_are_stored_as_integers_are_the_same_on_both_paths(site):
    precisions = (3, 4, 5, 9, 10, 18)
    create_lake_table(site, "narrow", ["id INT", *(f"p{digits} DECIMAL({digits}, 2)" for digits in precisions)],
                      "--primary-key", "id", "--buckets", "1")
    generator = random.Random(1)

    def row(id_):
        units = {digits: generator.choice([-1, 1]) * generator.choice([10**digits - 1, generator.randrange(10**digits)])
                 for digits in precisions}
        return {"id": id_} | {f"p{digits}": None if (id_ + digits) % 11 == 0 else f"{decimal.Decimal(value).scaleb(-2):f}"
                              for digits, value in units.items()}

    model = [row(id_) for id_ in range(10_000)]
    cli.write(site, "upsert", "narrow", model)
    sync(site, "narrow")
    model[::97] = changed = [row(id_) for id_ in range(0, len(model), 97)]
    cli.write(site, "upsert", "narrow", changed)
    rows, [(total,)] = on_both_paths(site, "FROM narrow ORDER BY id", "SELECT sum(p18) FROM narrow WHERE p3 < 0")
    assert rows == [tuple(one.values()) for one in model]
    assert decimal.Decimal(total) == sum(decimal.Decimal(one["p18"] or 0) for one in model if decimal.Decimal(one["p3"] or 0) < 0)


def test_floating_point_extremes_are_values_and_not_the_bounds_of_a_file(site):
    create_lake_table(site, "floats", ["d DOUBLE", "f FLOAT", "n DOUBLE"], "--buckets", "1")
    create_lake_table(site, "fields", ["r ROW<x DOUBLE>"], "--buckets", "1")
    cli.write(site, "append", "floats", [{"d": 21.5, "f": 21.5, "n": 1}, {"d": 0, "f": 0, "n": "NaN"}])
    cli.write(site, "append", "fields", [{"r": {"x": 21.5}}])
    sync(site, "floats")
    sync(site, "fields")
    expected = {"max(d) FROM floats": 21.5, "max(f) FROM floats": 21.5, "max(n) FROM floats": "NaN", "min(n) FROM floats": 1,
                "min(d)::VARCHAR FROM floats": "0.0", "max(r.x) FROM fields": 21.5, "max(d) FROM floats WHERE d > -1": 21.5,
                "count(*) FROM floats WHERE n > 5": 1, "count(*) FROM floats WHERE n <= 1": 1,
                "n FROM floats ORDER BY n DESC LIMIT 1": "NaN", "f FROM floats ORDER BY d DESC LIMIT 1": 21.5}
    assert on_both_paths(site, *(f"SELECT {query}" for query in expected)) == [[(value,)] for value in expected.values()]


def test_what_duckdb_cannot_read_alike_takes_stroms_reader(site):
    create_lake_table(site, "nanos", ["id INT", "at TIMESTAMP(9)"])
    create_lake_table(site, "shadow", ["id INT", "file_index INT"], "--primary-key", "id")
    cli.write(site, "append", "nanos", [{"id": 1, "at": "1960-02-29 13:45:07.123456"}])
    cli.write(site, "upsert", "shadow", [{"id": 1, "file_index": 7}, {"id": 2, "file_index": 8}])
    sync(site, "nanos")
    sync(site, "shadow")
    cli.write(site, "delete", "shadow", [{"id": 1}])
    assert not any("READ_PARQUET" in plan for plan in plans(site, "FROM nanos", "FROM shadow"))
    assert sql.values(site, DIRECT + "SELECT id FROM nanos; FROM shadow") == [(1,), (2, 8)]


@pytest.mark.parametrize("key, seed", [("id", 1), pytest.param("name", 2, marks=pytest.mark.full),
                                       pytest.param("id,name", 3, marks=pytest.mark.full)])
def test_both_paths_match_a_model_of_a_keyed_table(site, key, seed):
    """Each round leaves a newer sorted run in Paimon, position deletes in Iceberg, and a tail."""
    table, generator, model = f"keyed{seed}", random.Random(seed), {}
    create_lake_table(site, table, ["day STRING", "id INT", "name STRING", "n INT"], "--primary-key", f"day,{key}",
                      "--partition-by", "day", "--buckets", "2", "--bucket-by", key.split(",")[0], properties=UNCOMPACTED)
    everything = [(day, i, "aA"[i % 2] + str(i // 2)) for day in "ab" for i in range(120)]

    def change(count, deletes):
        written = {row: generator.randrange(5) for row in generator.sample(everything, count)}
        cli.write(site, "upsert", table, [{"day": day, "id": i, "name": name, "n": n} for (day, i, name), n in written.items()])
        model.update(written)
        if gone := generator.sample(sorted(model), deletes):
            keys = [dict(zip(("day", "id", "name"), row, strict=True)) for row in gone]
            cli.write(site, "delete", table, [{name: row[name] for name in ["day", *key.split(",")]} for row in keys])
        for row in gone:
            del model[row]

    change(200, 0)
    for with_tail in (True, False, True):
        sync(site, table)
        if with_tail:
            change(20, 8)
        rows = sorted((*row, n) for row, n in model.items())
        assert on_both_paths(
            site, f"FROM {table} ORDER BY day, id", f"SELECT count(*) FROM {table}",
            f"FROM {table} WHERE n = 0 AND day = 'b' ORDER BY id", f"FROM {table} WHERE id BETWEEN 30 AND 50 ORDER BY day, id",
            f"SELECT count(*) FROM {table} a, {table} b WHERE a.day = 'a' AND b.day = 'b' AND a.id = b.id",
            "SET default_collation = 'nocase'", f"SELECT sum(n) AS total FROM {table}") == [
            rows, [(len(rows),)], [row for row in rows if row[3] == 0 and row[0] == "b"],
            [row for row in rows if 30 <= row[1] <= 50],
            [(sum(("b", *row[1:]) in model for row in model if row[0] == "a"),)], [], [(sum(model.values()),)]]
        if not with_tail:
            change(20, 8)


@pytest.mark.parametrize("command", [pytest.param("append", marks=pytest.mark.full), "upsert"])
def test_both_paths_follow_schema_changes(site, command):
    table = f"evolved_{command}"
    create_lake_table(site, table, ["id INT", "a INT", "b STRING", "f FLOAT"], *["--primary-key", "id"] * (command == "upsert"),
                      "--buckets", "1", properties=UNCOMPACTED)
    cli.write(site, command, table, [{"id": 1, "a": 10, "b": "dropped", "f": 0.5}])
    sync(site, table)
    cli.strom(site, "table", "alter", table, "--drop-column", "b", "--modify-column", "f DOUBLE", "--modify-column", "a BIGINT")
    cli.strom(site, "table", "alter", table, "--rename-column", "a=b")
    cli.strom(site, "table", "alter", table, "--add-column", "a STRING")
    cli.write(site, command, table, [{"id": 2, "b": 2**40, "f": 0.1, "a": "new"}])
    for _ in range(2):
        assert on_both_paths(site, f"FROM {table} ORDER BY id", f"SELECT id FROM {table} WHERE b <= 10 AND a IS NULL") == [
            [(1, 10, 0.5, None), (2, 2**40, 0.1, "new")], [(1,)]]
        sync(site, table)


def test_partition_pruning_and_lookups_survive(site):
    create_lake_table(site, "pruned", ["day STRING", "id INT", "n INT"], "--primary-key", "day,id", "--partition-by", "day",
                      "--buckets", "1")
    cli.write(site, "upsert", "pruned", [{"day": day, "id": i, "n": i} for day in ("kept", "ruined") for i in range(3)])
    create_lake_table(site, "looked_up", ["id INT", "n INT"], "--primary-key", "id")
    cli.write(site, "upsert", "looked_up", [{"id": 1, "n": 2}])
    sync(site, "pruned")
    sync(site, "looked_up")
    for file in data_files(site, "looked_up") + [file for file in data_files(site, "pruned") if "=ruined" in str(file)]:
        file.write_bytes(b"")
    assert on_both_paths(site, "SELECT sum(n) AS total FROM pruned WHERE day = 'kept'", "FROM looked_up WHERE id = 1") == [
        [(3,)], [(1, 2)]]
    # DuckDB would skip an unreadable file by itself if the plan had included it.
    assert "STROM_STREAM" not in plans(site, "FROM pruned WHERE day = 'kept'")[0]
    # The constant is only known when the statement runs.
    moving = "SELECT count(*) FROM pruned WHERE day = CASE WHEN now() > '2000-01-01' THEN 'kept' END"
    assert "READ_PARQUET" not in plans(site, moving)[0]
    assert sql.values(site, moving) == [(3,)]
    assert "cannot read" in cli.failure(site, "sql", "SELECT sum(n) FROM pruned")


def test_a_log_is_counted_from_its_manifests_and_views_keep_no_files(site, tmp_path):
    create_lake_table(site, "counted", ["id INT"], properties=UNCOMPACTED)
    cli.write(site, "append", "counted", [{"id": i} for i in range(5000)])
    sync(site, "counted")
    cli.write(site, "append", "counted", [{"id": 5000}])
    script = f"""CREATE TEMP VIEW v AS FROM counted; SELECT count(*) FROM v; SELECT sql FROM duckdb_views() WHERE view_name = 'v';
                 CREATE TEMP TABLE c AS FROM v; COPY (FROM v) TO '{tmp_path}/v.csv';
                 SELECT count(*) FROM '{tmp_path}/v.csv' JOIN c USING (id)"""
    first, (definition,), *_, last = sql.values(site, DIRECT + script)
    assert (first, last, "parquet" in definition) == ((5001,), (5001,), False)
    for file in data_files(site, "counted"):
        file.unlink()
    assert sql.values(site, "SELECT count(*) AS n FROM fluss.counted") == [(5001,)]
    assert sql.sandboxed(site, "SELECT count(*) FROM counted")["rows"] == [["5001"]]


def test_a_tail_of_wide_rows_takes_stroms_reader(site):
    generator = random.Random(1)
    create_lake_table(site, "wide", ["id INT", "body STRING"], "--primary-key", "id", "--buckets", "1")
    rows = [{"id": i, "body": generator.randbytes(2000).hex()} for i in range(200)]
    cli.write(site, "upsert", "wide", rows[:100])
    sync(site, "wide")
    cli.write(site, "upsert", "wide", rows[100:])
    query = "SELECT sum(length(body))::INT FROM wide"
    for memory, direct in (("64mb", True), ("64kb", False)):
        plan, total = sql.values(site, "--merge-memory", memory, f"{DIRECT} EXPLAIN (FORMAT json) {query}; {query}")
        assert ("READ_PARQUET" in str(plan).upper(), total) == (direct, (800_000,))


def test_a_failed_direct_scan_is_retried_with_stroms_reader(site):
    """DuckDB is forbidden to open the files, which fails like a snapshot that expires after planning."""
    create_lake_table(site, "retried", ["id INT"])
    cli.write(site, "append", "retried", [{"id": 1}])
    sync(site, "retried")
    script = "SET enable_external_access = false; FROM retried"
    assert "Permission Error" in cli.failure(site, "sql", DIRECT + script)
    assert sql.values(site, script) == [(1,)]
    # It could wrap a COPY, whose rows would be written twice.
    assert "Permission Error" in cli.failure(site, "sql", script.replace("FROM", "EXPLAIN ANALYZE FROM"))


@pytest.mark.parametrize("count", [260_000, pytest.param(1_100_000, marks=pytest.mark.full)])
def test_row_groups_are_skipped_and_keep_their_positions(site, tmp_path, count):
    table, source = f"large{count}", tmp_path / "rows.csv"
    create_lake_table(site, table, ["id BIGINT", "city STRING"], "--primary-key", "id", "--buckets", "1", properties=UNCOMPACTED)
    generated = f"SELECT range AS id, nullif('city ' || range % 3, 'city 2') AS city FROM range({count})"
    cli.strom(site, "sql", f"COPY ({generated}) TO '{source}'")
    cli.strom(site, "upsert", table, source)
    sync(site, table)
    largest = max(data_files(site, table), key=lambda file: file.stat().st_size)
    groups = sql.values(site, f"""SELECT row_group_num_rows, data_page_offset, total_compressed_size
                                  FROM parquet_metadata('{largest}') WHERE path_in_schema = 'id' ORDER BY row_group_id""")
    assert len(groups) > 1
    assert max(rows for rows, _, _ in groups) == 122_880
    cli.write(site, "delete", table, [{"id": i} for i in (0, 130_000, count - 2)])
    sync(site, table)
    cli.write(site, "upsert", table, [{"id": i, "city": "moved"} for i in (1, count - 3)])
    last = f"FROM {table} WHERE id >= {count - 4} ORDER BY id"
    expected = [(i, "moved" if i == count - 3 else ["city 0", "city 1", None][i % 3]) for i in (count - 4, count - 3, count - 1)]
    cities, end = on_both_paths(site, f"SELECT city, count(*), sum(id)::BIGINT FROM {table} GROUP BY ALL ORDER BY ALL", last)
    assert (sum(rows for _, rows, _ in cities), len(cities), end) == (count - 3, 4, expected)
    assert sum(ids for _, _, ids in cities) == sum(range(count)) - 130_000 - (count - 2)
    with largest.open("r+b") as file:
        file.seek(groups[0][1])
        file.write(b"\xff" * 4096)
    assert sql.values(site, STROM + last) == expected
    assert "cannot read" in cli.failure(site, "sql", f"{STROM} SELECT sum(id) FROM {table}")


def test_the_sandbox_reaches_no_lake_file(site):
    create_lake_table(site, "private", ["id INT", "kept STRING", "dropped STRING"], "--primary-key", "id", "--buckets", "1",
                      properties=UNCOMPACTED)
    cli.write(site, "upsert", "private", [{"id": 1, "kept": "visible", "dropped": "secret1"},
                                          {"id": 2, "kept": "secret2", "dropped": ""}])
    sync(site, "private")
    cli.write(site, "delete", "private", [{"id": 2}])
    cli.strom(site, "table", "alter", "private", "--drop-column", "dropped")
    file, = data_files(site, "private")
    assert "secret1" in str(sql.values(site, f"FROM '{file}'"))
    quoted = f"read_parquet(''{file}'')"
    # Each attempt also reads the table, which would be the reason to allow its files.
    attempts = [f"'{file}'", f"read_blob('{file}')", f"parquet_metadata('{file}')", f"query('FROM {quoted}')",
                f"query_table('{file}')", f"histogram('{file}', dropped)", "strom_stream('0')"]
    for attempt in attempts:
        response = sql.sandboxed(site, f"FROM private, {attempt}")
        assert response["error"]["kind"] == "invalid", attempt
        assert not re.search(r"secret\d", json.dumps(response)), attempt
    visible = sql.sandboxed(site, """SELECT kept, len(current_setting('allowed_paths')),
                                     len(current_setting('allowed_directories')),
                                     (SELECT count(*) FROM duckdb_external_file_cache()) FROM private""")
    assert visible["rows"] == [["visible", "0", "0", "0"]]
    plan = json.dumps(sql.sandboxed(site, "EXPLAIN ANALYZE FROM private")["rows"])
    assert not re.search(r"(?i)parquet|warehouse|secret\d", plan)

"""The shortcuts of SQL return what plain DuckDB returns for the same writes, and their plans show that they were taken: files
whose key range has no change are not filtered, and a top-N query reads the tail as a file. Set STROM_SEED to vary a run."""

import json
import os
import random

import pytest

import cli
import sql
from lake import FORMATS, lake_options, sync
from server import Server
from sql_generator import VALUES
from sql_reference import READ_PATHS, DuckDb, run_on_path, run_script

SEED = int(os.environ.get("STROM_SEED", "1"))
LAKE = {"table.datalake.enabled": "true", "table.datalake.freshness": "1h", "table.datalake.auto-compaction": "false",
        "strom.schema.layout-changes": "true"}
# Each maps the numbers from 0 to 199 to ascending values.
KEYS = {
    "INTEGER": "{n} - 120",
    "VARCHAR": "'A prefix that is longer than truncated statistics ' || chr(65 + {n}::INT // 2) || ['A', 'a'][{n} % 2 + 1]",
    "TIMESTAMP": "make_timestamp(({n} - 120) * 500)",
    "BIGINT": "({n} - 120) * 70000000000000000",
    "SMALLINT": "{n} - 120",
    "DATE": "DATE '1969-09-01' + ({n})::INTEGER",
    "BLOB": "unhex(printf('%02x00', {n}))",
    "TIMESTAMP_MS": "make_timestamp(({n} - 120) * 1000)",
    "TIMESTAMPTZ": "make_timestamp({n} - 120)",
    "TIMESTAMP_LTZ(3)": "make_timestamp(({n} - 120) * 1000)",
    "DECIMAL(4, 1)": "({n} - 120) / 10",
    "DECIMAL(28, 2)": "{n} - 120",
}
MODEL_TYPES = {"TIMESTAMP_LTZ(3)": "TIMESTAMPTZ"}


@pytest.fixture(scope="module")
def model():
    with DuckDb() as database:
        database.run(["SET TimeZone = 'UTC'"])
        yield database


@pytest.fixture(scope="module", params=[FORMATS[0], pytest.param(FORMATS[1], marks=pytest.mark.full)])
def site(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("shortcuts")
    with Server(directory).with_options(lake_options(request.param, directory / "warehouse")) as server:
        server.format = request.param
        yield server.start()


class Twins:
    """Runs the same statements in Strom and in the model."""

    def __init__(self, site, model):
        self.site, self.model, self.keyed = site, model, False

    def create(self, table, columns, key=None, clauses="DISTRIBUTED INTO 1 BUCKETS", options=LAKE):
        self.keyed = key is not None
        definition = f"{table} ({', '.join([*columns, *[f'PRIMARY KEY ({key})'] * self.keyed])})"
        settings = ", ".join(f"'{name}' = '{value}'" for name, value in options.items())
        cli.strom(self.site, "sql", "--write", f"CREATE TABLE {definition} {clauses} WITH ({settings})")
        for ours, theirs in MODEL_TYPES.items():
            definition = definition.replace(ours, theirs)
        self.model.run([f"CREATE OR REPLACE TABLE {definition}"])

    def write(self, *statements):
        run_script(self.site, statements, "--write")
        self.model.run(each.replace("INSERT", "INSERT OR REPLACE") if self.keyed else each for each in statements)

    def compare(self, *queries, setup=(), paths=READ_PATHS):
        """Each query must define the order of its rows."""
        texts = [f"SELECT COLUMNS(*)::VARCHAR FROM ({query})" for query in queries]
        expected = self.model.run(texts)
        for path in paths:
            found = run_on_path(self.site, path, [*setup, *texts])[len(setup):]
            for query, ours, theirs in zip(queries, found, expected, strict=True):
                assert ours == theirs, f"STROM_SEED={SEED}, direct_parquet_scan = {path}: {query}"

    def operators(self, query):
        """Runs the query, and returns all operators of its plan."""
        def walk(node):
            yield node
            for child in node.get("children", []):
                yield from walk(child)

        [[[_, plan]]] = run_on_path(self.site, "true", [f"EXPLAIN (ANALYZE, FORMAT json) {query}"])
        return [operator for root in json.loads(plan)["operator"] for operator in walk(root)]

    def filtered_rows(self, table):
        """The number of rows in a scan of the table that are tested against changed keys or deleted positions."""
        return sum(operator["children"][0]["intermediate_rows"] for operator in self.operators(f"FROM {table}")
                   if "strom_visible" in str(operator.get("extra_info")))

    def has_union(self, query):
        return any(operator["type"] == "UNION" for operator in self.operators(query))


def name_of(text):
    return "".join(letter for letter in text.lower() if letter.isalnum())


@pytest.mark.parametrize("kind", [kind if kind == "VARCHAR" else pytest.param(kind, marks=pytest.mark.full) for kind in KEYS])
def test_only_files_whose_key_range_has_a_change_are_filtered(site, model, kind):
    """The table has one file with the keys 0 to 99, and one with 100 to 199. Changes hit the very bounds."""
    twins, table, generator = Twins(site, model), f"ranges_{name_of(kind)}", random.Random(SEED)
    key = f"({KEYS[kind].format(n='range')})::{MODEL_TYPES.get(kind, kind)}"
    # Iceberg cannot choose a bucket by every type.
    twins.create(table, ["b INTEGER", f"k {kind}", "n INTEGER", "v DOUBLE"], "b, k", "DISTRIBUTED BY (b) INTO 1 BUCKETS")

    def upsert(numbers, value):
        return f"INSERT INTO {table} SELECT 1, {key}, range, {value} FROM range(200) WHERE range IN {numbers}"

    # The second file's statistics leave out its NaN, and are below the first file's values.
    for first in (0, 100):
        twins.write(upsert(list(range(first, first + 100)), "if(range = 150, 'NaN'::DOUBLE, 200 - range)"))
        sync(site, table)
    queries = [f"FROM {table} ORDER BY n", f"SELECT count(*), max(v) FROM {table}", f"FROM {table} ORDER BY v DESC, n LIMIT 4"]
    assert twins.filtered_rows(table) == 0
    twins.write(upsert([100], "'NaN'::DOUBLE"))
    assert twins.filtered_rows(table) == 100
    twins.compare(*queries, setup=["SET threads = 1"])
    twins.write(f"DELETE FROM {table} WHERE n IN (99, 199)", upsert(generator.sample(range(101, 199), 5), 2))
    assert twins.filtered_rows(table) == 200
    twins.compare(*queries)
    twins.compare(queries[0], setup=["SET default_collation = 'nocase'"], paths=["true"])


@pytest.mark.parametrize("vectors", [pytest.param(False, marks=pytest.mark.full), True])
def test_random_changes_of_a_partitioned_table_with_a_composite_key(site, model, vectors):
    """The partitions have equal keys. Earlier rounds leave deleted positions, or newer runs in Paimon without vectors."""
    twins, table, generator = Twins(site, model), f"mixed_{vectors}".lower(), random.Random(SEED)
    formats = {"paimon": {"paimon.deletion-vectors.enabled": "true", "table.datalake.auto-compaction": "true"},
               "iceberg": {"iceberg.format-version": "3"}}
    twins.create(table, ["p VARCHAR", "k INTEGER", "s VARCHAR", "f BOOLEAN", "v INTEGER", "counted VARCHAR"], "p, k, s, f",
                 "PARTITIONED BY (p) DISTRIBUTED BY (k) INTO 2 BUCKETS", LAKE | (formats[site.format] if vectors else {}))

    def upsert(condition):
        return (f"INSERT INTO {table} SELECT 'p' || range % 2, range // 16, ['a', 'A', 'é', ''][range // 2 % 4 + 1], "
                f"range // 8 % 2 = 0, hash(range, {generator.randrange(99)}) % 1000, range FROM range(6000) WHERE {condition}")

    twins.write(upsert("true"))
    for _ in range(2):
        sync(site, table)
        first = generator.randrange(5800)
        twins.write(upsert(f"range BETWEEN {first} AND {first + 200} AND hash(range) % 3 = 0"),
                    f"DELETE FROM {table} WHERE p = 'p1' AND v % 100 = {generator.randrange(100)}")
        top = f"FROM {table} ORDER BY v DESC, counted LIMIT 40"
        twins.compare(top, f"SELECT count(*), sum(v), sum(hash(counted, v)) FROM {table}", f"SELECT count(*) FROM {table}",
                      f"FROM {table} WHERE k BETWEEN {first // 16} AND {first // 16 + 5} ORDER BY counted",
                      f"WITH t AS (FROM {table}) SELECT count(*) FROM t a JOIN t b USING (k, s, f) WHERE a.v <= b.v")
        assert twins.filtered_rows(table) >= 6000
        assert not twins.has_union(top)


@pytest.mark.full
def test_a_change_hides_a_key_only_in_its_own_partition_of_a_rescaled_table(site, model):
    twins = Twins(site, model)
    twins.create("rescaled", ["p VARCHAR", "k BIGINT", "v INTEGER"], "p, k",
                 "PARTITIONED BY (p) DISTRIBUTED BY (k) INTO 2 BUCKETS")
    twins.write("INSERT INTO rescaled SELECT 'old', range, 0 FROM range(100)")
    if site.format == "paimon":  # An Iceberg table has one bucket count.
        cli.strom(site, "table", "alter", "rescaled", "--buckets", "3")
    twins.write("INSERT INTO rescaled SELECT 'new', range, 1 FROM range(100)")
    sync(site, "rescaled")
    twins.write("INSERT INTO rescaled SELECT 'old', range, 2 FROM range(0, 100, 9)")
    assert twins.filtered_rows("rescaled") == 100
    twins.compare("FROM rescaled ORDER BY ALL", "FROM rescaled ORDER BY v DESC, p, k LIMIT 15")


def test_a_top_n_query_reads_the_tail_as_a_file(site, model, tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    twins = Twins(site, model)
    kinds = [kind for kind in VALUES if not kind.startswith("STRUCT") and not kind.endswith("[]")]
    names = [name_of(f"c{kind}") for kind in kinds]
    twins.create("newest", ["id INTEGER", *(f"{name} {kind}" for name, kind in zip(names, kinds, strict=True))])
    cells = ", ".join(f"if(range % 11 = 3, NULL, {VALUES[kind].format(n='range')})" for kind in kinds)
    twins.write(f"INSERT INTO newest SELECT range, {cells} FROM range(-1000, 0)")
    sync(site, "newest")
    twins.write(f"INSERT INTO newest SELECT range, {cells} FROM range(20)")
    top = "FROM newest ORDER BY id DESC LIMIT 25"
    twins.compare(top, *(f"FROM newest ORDER BY {name} DESC, id LIMIT 3" for name in names),
                  "SELECT max(cdouble), min(cfloat) FROM newest ORDER BY 1 LIMIT 1", "FROM newest ORDER BY id LIMIT 3 OFFSET 999")
    assert (twins.has_union(top), twins.has_union("FROM newest")) == (False, True)
    # The copy is gone once its statement has ended.
    assert run_on_path(site, "true", [top, f"SELECT count(*) FROM glob('{tmp_path}/*/*.parquet')"])[1] == [[0]]

    # The files' layout cannot hold these values, so the tail stays a stream.
    for change, column, value in (("ALTER COLUMN cinteger TYPE BIGINT", "cinteger", 2**40),
                                  ("ALTER COLUMN cfloat TYPE DOUBLE", "cfloat", "1e6::DOUBLE + 0.001")):
        twins.write(f"ALTER TABLE newest {change}", f"INSERT INTO newest (id, {column}) VALUES ({len(column) + 50}, {value})")
        twins.compare(top)
        assert twins.has_union(top)


@pytest.mark.full
def test_a_top_n_query_needs_no_temporary_directory(site, model, tmp_path, monkeypatch):
    twins = Twins(site, model)
    twins.create("homeless", ["id INTEGER"])
    twins.write("INSERT INTO homeless FROM range(100)")
    sync(site, "homeless")
    twins.write("INSERT INTO homeless VALUES (100)")
    monkeypatch.setenv("TMPDIR", str(tmp_path / "missing"))
    assert sql.values(site, "SET direct_parquet_retry = false; FROM homeless ORDER BY id DESC LIMIT 2") == [(100,), (99,)]


def test_a_table_whose_changed_keys_exceed_their_memory_takes_stroms_reader(site, model):
    twins = Twins(site, model)
    twins.create("crowded", ["b INTEGER", "k VARCHAR", "v INTEGER"], "k, b", "DISTRIBUTED BY (b) INTO 8 BUCKETS")

    def upsert(value, step):
        return f"INSERT INTO crowded SELECT range, repeat('k', 1000) || range, {value} FROM range(0, 1600, {step})"

    twins.write(upsert(1, 1))
    sync(site, "crowded")
    twins.write(upsert(2, 4), "DELETE FROM crowded WHERE b % 100 = 1")
    # The last case shows that the changes of one bucket fit, so only the keys of all buckets together are too large.
    for memory, condition, direct in (("64mb", "true", True), ("96kb", "true", False), ("96kb", "b = 4", True)):
        query = f"SELECT count(*)::INT, sum(v)::INT, sum(b * v)::INT FROM crowded WHERE {condition}"
        for index, is_direct in (("0", direct), ("1gb", True)):  # With the key index, no key stays in memory.
            flags = ["--merge-memory", memory, "-D", f"strom.lake.cache.index-size={index}"]
            plan, rows = run_on_path(site, "true", [f"EXPLAIN (FORMAT json) {query}", query], *flags)
            assert ("strom_visible" in str(plan), [rows]) == (is_direct, model.run([query])), (memory, condition, index)


@pytest.mark.full
def test_a_hidden_row_cannot_fail_an_expression(site, model):
    twins = Twins(site, model)
    twins.create("corrected", ["k INTEGER", "s VARCHAR"], "k")
    twins.write("INSERT INTO corrected SELECT range, if(range = 5, 'bad', range::VARCHAR) FROM range(100)")
    sync(site, "corrected")
    twins.write("INSERT INTO corrected VALUES (5, '5')")
    conditions = ("s::INT > 3", "s::INT > k - 1", "s::INT + k > 3 OR k = 1")
    twins.compare(*(f"SELECT count(*) FROM corrected WHERE {condition}" for condition in conditions),
                  "FROM corrected ORDER BY s::INT DESC LIMIT 3")


def test_the_filter_is_not_for_users(site, model):
    twins = Twins(site, model)
    twins.create("guarded", ["k VARCHAR"], "k")
    twins.write("INSERT INTO guarded VALUES ('a'), ('b')")
    sync(site, "guarded")
    twins.write("DELETE FROM guarded WHERE k = 'a'")
    for call in ("'7', 0, 0", "'0', 0, 0", "'0', 0, 0, 12345678901234"):
        assert "for Strom's own use" in cli.failure(site, "sql", f"SELECT strom_visible({call}) FROM guarded")


@pytest.mark.parametrize("row_format", ["COMPACTED", pytest.param("INDEXED", marks=pytest.mark.full)])
def test_kv_rows_of_all_schemas_are_decoded_into_the_wanted_columns(server, model, row_format):
    twins, generator = Twins(server, model), random.Random(SEED)
    kinds = {name_of(f"c{number}{kind}"): kind for number, kind in enumerate(VALUES)}
    twins.create("stored", ["id INTEGER", *(f"{name} {kind}" for name, kind in kinds.items())], "id",
                 "DISTRIBUTED INTO 2 BUCKETS", {"table.kv.format": row_format, "strom.schema.layout-changes": "true"})

    def upsert(start):
        cells = (f"if(hash(range, {generator.randrange(99)}) % 5 = 0, NULL, {VALUES[kind].format(n='range - 30')})"
                 for kind in kinds.values())
        return f"INSERT INTO stored SELECT range, {', '.join(cells)} FROM range({start}, 90, {start + 1})"

    statements = [upsert(0)]
    for narrow, wide in (("SMALLINT", "BIGINT"), ("FLOAT", "DOUBLE"), ("DECIMAL(9, 2)", "DECIMAL(28, 2)")):
        name = next(name for name, kind in kinds.items() if kind == narrow)
        statements.append(f"ALTER TABLE stored ALTER COLUMN {name} TYPE {wide}")
    dropped = generator.choice([name for name, kind in kinds.items() if kind in ("INTEGER", "VARCHAR", "BOOLEAN")])
    del kinds[dropped]
    statements += [f"ALTER TABLE stored DROP COLUMN {dropped}", upsert(1), f"ALTER TABLE stored ADD COLUMN {dropped} DATE"]
    kinds[dropped] = "DATE"
    twins.write(*statements, upsert(4))
    some = (", ".join(generator.sample(list(kinds), count)) for count in (1, 1, 2, 5))
    twins.compare("FROM stored ORDER BY id", "SELECT count(*) FROM stored", f"SELECT {dropped} FROM stored ORDER BY id",
                  *(f"SELECT {columns} FROM stored ORDER BY id" for columns in some), paths=["false"])

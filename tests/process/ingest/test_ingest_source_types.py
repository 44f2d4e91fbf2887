"""A query gets the same answer from a mirror as from its source. `STROM_SEED` selects other rows and queries."""

import datetime
import decimal
import json
import os
import pathlib
import uuid

import psycopg
import pymysql
import pytest

import cli
import lake
import sql
from application_api import JSON, rows_of
from harness import poll
from http_api import Api
from indexed import await_complete
from mirrored import MYSQL, POSTGRES, on
from postgres_port import failure
from replica_site import fetch, ingest_server, port  # noqa: F401 (registers the fixture)
from typed_queries import UUIDS, WORDS, Generator, literal

SEED = int(os.environ.get("STROM_SEED", "1"))
TYPES = pytest.mark.parametrize("types", [["--types", "source"], []], ids=["source", "stored"])
ORDERS = [
    "CREATE TYPE priority AS ENUM ('low', 'normal', 'high', 'urgent')",
    "CREATE TABLE orders (id uuid PRIMARY KEY, amount numeric, level priority, wait interval, doc jsonb, country char(3))",
    f"""INSERT INTO orders VALUES ('{UUIDS[0]}', 9.5, 'low', '23 hours', '{{"n": 9}}', 'US'),
        ('{UUIDS[1]}', 20, 'high', '10 days', '[]', 'DE'), ('{UUIDS[2]}', 100, 'urgent', NULL, NULL, NULL)""",
]


def comparable(rows):
    """Without --types source, the port returns the stored text of a number."""
    return [tuple(decimal.Decimal(value) if isinstance(value, str) else value for value in row) for row in rows]


def create_typed_tables(mirror, generator, types):
    if mirror.is_postgres:
        mirror.administer("CREATE EXTENSION citext")
    mirror.execute(*generator.tables())
    mirror.start(*types, "--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=1h", buckets=2)
    table = f"{mirror.name}.indexed"
    indexes = (f"CREATE INDEX on_{column.name} ON {table} ({column.name})" for column in generator.columns)
    cli.strom(mirror.target, "sql", "--write", "; ".join(indexes))
    lake.sync(mirror.target, f"{mirror.name}.plain")
    mirror.execute(generator.insert("plain", range(30, 40)), generator.insert("indexed", range(30, 40)))
    mirror.sync()
    await_complete(mirror.target, table)


@TYPES
@pytest.mark.parametrize("count", [300, pytest.param(3000, marks=pytest.mark.full)])
def test_generated_queries_return_the_answer_of_the_source(mirror, types, count):
    generator, different, refused, valid = Generator(SEED + count, mirror.is_postgres), [], [], 0
    create_typed_tables(mirror, generator, types)
    with mirror.connect() as source, port(mirror) as strom:
        for query in (generator.query() for _ in range(count)):
            try:
                theirs = fetch(source, query)
            except (psycopg.Error, pymysql.Error):
                continue
            valid += 1
            try:
                if (ours := comparable(fetch(strom, query))) != theirs:
                    different.append(f"{query}\n  Strom {ours!r:.200}\n  source {theirs!r:.200}")
            except psycopg.Error as error:
                refused.append(f"{query}\n  {error}")
    assert not different, f"STROM_SEED={SEED}, {len(different)} differ\n" + "\n".join(sorted(different, key=len)[:20])
    assert valid > count * 0.9
    assert len(refused) < valid * 0.02, "\n".join(sorted(refused, key=len)[:20])


@pytest.mark.parametrize("count", [200, pytest.param(2000, marks=pytest.mark.full)])
def test_generated_queries_in_the_dialect_of_duckdb_return_that_answer_or_warn(mirror, count):
    generator, api, different, equal = Generator(SEED + count, mirror.is_postgres), Api(mirror.target), [], 0
    # As the manual says, DuckDB sorts punctuation by its code points.
    generator.columns = [
        column._replace(stored=[word for word in WORDS if "_" not in word]) if column.stored is WORDS else column
        for column in generator.columns
    ]
    create_typed_tables(mirror, generator, ["--types", "source"])
    with mirror.connect() as source:
        for query in (generator.query() for _ in range(count)):
            status, response = api.call("POST", "/api/v2/sql", {}, json.dumps({"sql": query, "database": mirror.name}), JSON)
            # JSON has no form for an interval that could be compared.
            if status != 200 or response.get("warnings") or query.startswith("SELECT sum(i)"):
                continue
            try:
                theirs = fetch(source, query)
            except (psycopg.Error, pymysql.Error):
                continue
            ours = comparable(tuple(row.values()) for row in response["rows"])
            equal += ours == theirs
            if ours != theirs:
                different.append(f"{query}\n  Strom {ours!r:.200}\n  source {theirs!r:.200}")
    assert not different, f"STROM_SEED={SEED}, {len(different)} differ\n" + "\n".join(sorted(different, key=len)[:20])
    assert equal > count * 0.6
    for condition in ["least('ZOË', ci) = 'emile'", "ci = ANY (['ZOË'])", "'ZOË' == ANY ([ci])"] if mirror.is_postgres else []:
        query = f"SELECT id FROM {mirror.name}.indexed WHERE {condition}"
        assert "PostgreSQL port" in cli.run(mirror.target, "sql", query).stderr, condition


@on(*POSTGRES)
@TYPES
def test_rarer_forms_return_the_answer_of_the_source(mirror, types):
    create_typed_tables(mirror, Generator(SEED, True), types)
    different = []
    parts = pathlib.Path(__file__).with_name("rare_queries.sql").read_text().split("\n\n")
    equal, loud = (part.splitlines()[1:] for part in parts)
    with mirror.connect() as source, port(mirror) as strom:
        for query in equal + loud:
            strom.warnings.clear()
            try:
                ours = comparable(fetch(strom, query))
            except psycopg.Error as error:
                ours = error
            is_loud = isinstance(ours, psycopg.Error) or strom.warnings
            if ours != (theirs := fetch(source, query)) and not (is_loud and query in loud):
                different.append(f"{query}\n  Strom {ours}\n  source {theirs}")
    assert not different, "\n".join(different)


def test_an_index_serves_each_type_and_finds_the_rows_of_a_scan(mirror):
    generator = Generator(SEED, mirror.is_postgres)
    create_typed_tables(mirror, generator, ["--types", "source"])
    mirror.execute("DELETE FROM plain", "INSERT INTO plain SELECT * FROM indexed")
    mirror.sync()
    columns = [column for column in generator.columns if column.is_key]
    form = "SELECT count(*) FROM {} WHERE {} = {}"
    with port(mirror) as strom:
        for column in columns:
            query = form.format("indexed", column.name, literal(column.stored[0]))
            assert "INDEX LOOKUP" in str(fetch(strom, "EXPLAIN " + query)), query
            if "_ci" not in column.type:
                assert "INDEX LOOKUP" in cli.strom(mirror.target, "sql", "--database", mirror.name, "EXPLAIN " + query), query
            counts = [
                "SELECT " + ", ".join(f"({form.format(table, column.name, literal(text))})" for text in column.stored)
                for table in ("indexed", "plain")
            ]
            indexed, plain = (sql.values(mirror.target, "--database", mirror.name, query) for query in counts)
            assert indexed == plain, column


@on(*POSTGRES)
def test_only_the_option_changes_the_types_of_results(mirror):
    mirror.execute(*ORDERS)
    mirror.start()
    query = "SELECT * FROM orders ORDER BY amount"
    with port(mirror) as strom:
        assert fetch(strom, query)[0] == (UUIDS[0], "9.5", "low", "23:00:00", '{"n": 9}', "US ")
        assert fetch(strom, "SELECT max(amount) FROM orders") == [("100",)]
        assert fetch(strom, "SELECT '[' || doc || ']' FROM orders WHERE doc ~ 'n'") == [('[{"n": 9}]',)]
    done = cli.run(mirror.target, "sql", "--output", "csv", f"SELECT max(amount) FROM {mirror.name}.orders")
    assert done.stdout.split()[-1] == "9.5"
    assert "--types source" in done.stderr

    mirror.run("alter", "--types", "source")
    mirror.sync()
    with port(mirror) as strom:
        assert fetch(strom, query) == mirror.execute(query)
        assert fetch(strom, query)[0][:4] == (uuid.UUID(UUIDS[0]), 9.5, "low", datetime.timedelta(hours=23))
        assert fetch(strom, "SELECT enumlabel FROM pg_enum ORDER BY enumsortorder")[2] == ("high",)
    native = f"SELECT max(amount)::DOUBLE, count(*) FILTER (wait > INTERVAL 1 DAY), max(level) FROM {mirror.name}.orders"
    assert sql.values(mirror.target, native) == [(100, 1, "urgent")]
    assert [list(row.values()) for row in rows_of(Api(mirror.target), native)] == [[100, 1, "urgent"]]
    counted = f"SELECT count(*) FROM {mirror.name}.orders o WHERE "
    assert "cast_to_type('LABEL'" in cli.run(mirror.target, "sql", counted + "o.level >= 'high'").stderr
    assert sql.values(mirror.target, counted + "level >= cast_to_type('high', level)") == [(2,)]
    assert cli.run(mirror.target, "sql", counted + "greatest(level, cast_to_type('high', level)) = level").stderr == ""
    for condition in ("doc = '[ ]'", "doc -> 'n' > '10'", "amount = '9.54'", "country = 'US '", "country LIKE 'U_'"):
        assert "PostgreSQL port" in cli.run(mirror.target, "sql", counted + condition).stderr, condition
    harmless = "SELECT row_number() OVER (ORDER BY amount), doc, country || ', ' FROM orders"
    harmless += " WHERE doc ->> 'n' = '9' AND amount = '9.50'"
    assert len(sql.values(mirror.target, "--database", mirror.name, harmless)) == 1


@on(*POSTGRES)
@TYPES
def test_a_uuid_parameter_is_looked_up_by_the_server(mirror, types):
    mirror.execute(*ORDERS)
    mirror.start(*types)
    api = Api(mirror.target)

    def worker_queries():
        lines = api.request("GET", "/metrics")[2].decode().splitlines()
        [line] = [line for line in lines if line.startswith("strom_postgres_worker_queries_total ")]
        return line

    with port(mirror) as strom:
        before = worker_queries()
        for key in (uuid.UUID(UUIDS[1]), UUIDS[1].upper()):
            assert fetch(strom, "SELECT country FROM orders WHERE id = %s", key) == [("DE ",)]
        assert fetch(strom, "SELECT country FROM orders WHERE id = %s", uuid.UUID(UUIDS[5])) == []
        assert worker_queries() == before


@on(*POSTGRES)
def test_new_labels_and_larger_scales_count_from_their_first_row(mirror):
    mirror.execute(*ORDERS)
    mirror.start("--types", "source")
    query = "SELECT level, sum(amount) OVER () FROM orders ORDER BY level"
    with port(mirror) as strom:
        assert fetch(strom, query) == mirror.execute(query)
        mirror.execute(
            "ALTER TYPE priority ADD VALUE 'medium' BEFORE 'high'",
            f"INSERT INTO orders VALUES ('{UUIDS[3]}', 0.123456789, 'medium')",
        )
        mirror.sync()
        assert fetch(strom, query) == mirror.execute(query)


@on(*POSTGRES)
def test_an_enum_has_the_labels_of_its_source_without_a_table_in_the_query(mirror):
    mirror.execute(*ORDERS)
    mirror.start("--types", "source")
    queries = [
        "SELECT 'high'::priority > 'low', enum_first(NULL::priority), enum_last(NULL::public.priority)",
        "WITH floor AS (SELECT 'normal'::priority AS l) SELECT count(*) FROM floor, orders WHERE level > l",
        "SELECT l, count(id) FROM unnest(enum_range(NULL::priority)) l LEFT JOIN orders ON level = l GROUP BY l ORDER BY l",
        "SELECT unnest(enum_range(max(level))) FROM orders",
        "SELECT enumlabel FROM pg_enum ORDER BY enumsortorder",
    ]
    changes = ["SELECT", "ALTER TYPE priority ADD VALUE 'no' BEFORE 'low'", "ALTER TYPE priority RENAME VALUE 'urgent' TO 'now'"]
    with port(mirror) as strom:
        for change in changes:
            mirror.execute(change)
            mirror.sync()
            for query in queries:
                assert fetch(strom, query) == mirror.execute(query), (change, query)
        assert failure(strom, "SELECT 'x'::other")[0] == "42704"


@on(POSTGRES[0])
def test_labels_that_would_overfill_a_table_do_not_stop_it(mirror):
    labels = ", ".join(f"'{number:060}'" for number in range(500, 0, -1))
    columns = ", ".join(f"c{number} wide" for number in range(30))
    mirror.execute(f"CREATE TYPE wide AS ENUM ({labels})", f"CREATE TABLE t (id int PRIMARY KEY, {columns})")
    mirror.execute(f"INSERT INTO t (id, c0, c29) VALUES (1, '{1:060}', '{1:060}'), (2, '{2:060}', '{2:060}')")
    mirror.start("--types", "source")
    with port(mirror) as strom:
        assert fetch(strom, "SELECT id FROM t ORDER BY c0") == [(2,), (1,)]
        assert "cannot order" in failure(strom, "SELECT id FROM t ORDER BY c29")[1]


@on(POSTGRES[0])
def test_a_removal_from_the_lake_takes_exactly_the_rows_of_its_condition(mirror):
    mirror.execute(
        "CREATE TABLE log (code char(3))",
        "INSERT INTO log VALUES ('8'), ('9')",
        "CREATE TABLE t (id int PRIMARY KEY, ref uuid)",
        f"INSERT INTO t VALUES (1, NULL), (2, '{UUIDS[0]}')",
    )
    mirror.start("--types", "source", "--append-only", "log", "--set", "table.datalake.enabled=true")
    write = ["sql", "--write", "--database", mirror.name]
    assert "trailing blanks" in cli.failure(mirror.target, *write, "DELETE FROM log WHERE code = '8  '")
    cli.strom(mirror.target, *write, "DELETE FROM log WHERE code = '9'")
    assert sql.values(mirror.target, "--database", mirror.name, "SELECT code FROM log") == [("8",)]

    lake.sync(mirror.target, f"{mirror.name}.t")
    mirror.execute("DELETE FROM t WHERE id = 1")
    mirror.sync()
    lake.sync(mirror.target, f"{mirror.name}.t")
    cli.strom(mirror.target, *write, "DELETE FROM t WHERE id = 1 AND ref IS NOT DISTINCT FROM NULL PURGE")
    files = f"{lake.table_location('iceberg', mirror.target.warehouse, 't', mirror.name)}/**/*.parquet"
    stored = f"SELECT DISTINCT id FROM read_parquet('{files}', union_by_name = true) WHERE id IS NOT NULL"
    cli.strom(mirror.target, *write, "ALTER TABLE t SET ('iceberg.history.expire.max-snapshot-age-ms' = 1)")
    lake.sync(mirror.target, f"{mirror.name}.t")
    poll(lambda: cli.run(mirror.target, "sql", "--output", "csv", stored).stdout.split() == ["id", "2"], "a file has row 1")


@on(POSTGRES[0])
def test_converted_rows_are_written_back_or_refused(mirror):
    mirror.execute(
        "CREATE TABLE t (id int PRIMARY KEY, slots time(6)[])",
        "INSERT INTO t VALUES (1, '{9:30}')",
        "CREATE TABLE n (id numeric PRIMARY KEY, v int)",
        "INSERT INTO n VALUES (1, 0), (2.25, 0)",
    )
    mirror.start("--types", "source")
    write = ["sql", "--write", "--database", mirror.name]
    cli.strom(mirror.target, *write, "UPDATE t SET slots = list_append(slots, TIME '10:00')")
    assert [row["slots"] for row in mirror.rows("t")] == [["09:30:00", "10:00:00"]]
    assert "use UPDATE" in cli.failure(mirror.target, *write, "INSERT INTO n SELECT id, v + 1 FROM n")
    cli.strom(mirror.target, *write, "UPDATE n SET v = v + 1; INSERT INTO n VALUES ('2.25', 5)")
    assert {row["id"]: row["v"] for row in mirror.rows("n")} == {"1": 1, "2.25": 5}


@on(*POSTGRES)
@TYPES
def test_an_explicit_collation_applies_to_both_operands(mirror, types):
    mirror.execute(
        "CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false)",
        "CREATE TABLE t (id int PRIMARY KEY, g text COLLATE ci)",
        "INSERT INTO t VALUES (1, 'Ada'), (2, 'ada'), (3, 'Grace')",
    )
    mirror.start(*types)
    conditions = ["a.g = 'Ada'", "a.g = 'Ada' {}", "a.g LIKE 'A%' {}", "a.g {} = b.g", "a.g ~ ('^A' {})", "a.g IN ('ada' {}, '')"]
    with port(mirror) as strom:
        for condition in conditions:
            query = "SELECT a.id, b.id FROM t a, t b WHERE " + condition.format('COLLATE "C"') + " ORDER BY 1, 2"
            assert fetch(strom, query) == mirror.execute(query), query


@on(*MYSQL)
def test_the_collation_of_a_pattern_counts(mirror):
    mirror.execute(
        "CREATE TABLE t (id int PRIMARY KEY, g varchar(9) COLLATE utf8mb4_general_ci, b varchar(9) COLLATE utf8mb4_bin)",
        "INSERT INTO t VALUES (1, 'Ada', 'ada'), (2, 'ada', 'ada'), (3, 'Grace', 'x')",
        "ALTER TABLE t ADD tags set('a', 'b') DEFAULT 'a'",
    )
    mirror.start()
    with port(mirror) as strom:
        for condition in ("'ADA L' LIKE concat(g, '%')", "instr('xADA', g) = 2", "g LIKE b", "b LIKE g"):
            query = f"SELECT id FROM t WHERE {condition} ORDER BY id"
            assert fetch(strom, query) == mirror.execute(query), query
        walk = "WITH RECURSIVE r(id, g) AS (SELECT 0, 'root' UNION ALL SELECT t.id, t.g FROM r JOIN t ON t.id = r.id + 1)"
        assert fetch(strom, walk + " SELECT id FROM r WHERE g = 'ADA' ORDER BY id") == [(1,), (2,)]
        latest = "SELECT a.id, b.id FROM t a ASOF JOIN (SELECT g, id FROM t WHERE id = 1) b USING (g, id) ORDER BY 1"
        assert fetch(strom, latest) == [(1, 1), (2, 1)]
        assert (fetch(strom, "SELECT string_agg(tags, '') FROM t"), strom.warnings) == ([("aaa",)], [])


@on(*MYSQL)
def test_a_key_is_found_without_its_marks_and_variation_selectors(mirror):
    mirror.execute(
        "CREATE TABLE t (id int PRIMARY KEY, name varchar(9) COLLATE utf8mb4_unicode_520_ci)",
        "INSERT INTO t VALUES (1, '1\ufe0f\u20e3'), (2, '1'), (3, '\u2764\ufe0f'), (4, 'a\ufe20')",
    )
    mirror.start("--types", "source", "--set", "table.index.by_name=name")
    await_complete(mirror.target, f"{mirror.name}.t")
    with port(mirror) as strom:
        for text in ("1", "\u2764", "a"):
            query = f"SELECT id FROM t WHERE name = '{text}' ORDER BY id"
            assert fetch(strom, query) == mirror.execute(query) != []
            assert sql.values(mirror.target, "--database", mirror.name, query) == mirror.execute(query)


@on(POSTGRES[0])
def test_a_number_is_found_whoever_has_written_it(mirror):
    mirror.execute(*ORDERS)
    mirror.start("--client-writes", "refuse", "--set", "table.datalake.enabled=true")
    mirror.run("drop")
    cli.write(mirror.target, "upsert", f"{mirror.name}.orders", [{"id": UUIDS[3], "amount": "9.5000"}])
    with port(mirror) as strom:
        assert fetch(strom, "SELECT count(*) FROM orders WHERE amount = 9.5") == [(2,)]


@on(POSTGRES[0])
def test_updates_and_erasures_take_converted_columns(mirror):
    mirror.administer("CREATE EXTENSION citext")
    mirror.execute(
        "CREATE TABLE t (code char(3) PRIMARY KEY, opens time(6), email citext)",
        "INSERT INTO t VALUES ('007', '9:30', 'Ada@example.com'), ('8', '10:00', 'grace@example.com')",
    )
    mirror.start("--types", "source", "--set", "table.datalake.enabled=true")
    write = ["sql", "--write", "--database", mirror.name]
    cli.strom(mirror.target, *write, "UPDATE t SET opens = opens + INTERVAL 1 HOUR WHERE code::INT = 7 AND __bucket = 0")
    assert sorted(row["opens"] for row in mirror.rows("t", "code")) == ["10:00:00", "10:30:00"]
    assert "only with = and IN" in cli.failure(mirror.target, *write, "DELETE FROM t WHERE email LIKE 'a%' PURGE")
    done = cli.run(mirror.target, *write, "DELETE FROM t WHERE email = 'ada@example.com' PURGE")
    assert (done.returncode, "exact text" in done.stderr) == (0, True), done.stderr
    assert [row["code"] for row in mirror.rows("t", "code")] == ["8  "]
    cli.strom(
        mirror.target, *write, "CREATE TABLE log (j JSON) WITH ('table.logical-types'='true', 'table.datalake.enabled'='true')"
    )
    cli.strom(mirror.target, *write, "INSERT INTO log VALUES ('[1]'), ('[2]'); DELETE FROM log WHERE contains(j, '1')")
    assert sql.values(mirror.target, "--database", mirror.name, "SELECT count(*) FROM log") == [(1,)]


@on(POSTGRES[0])
def test_the_port_compares_the_columns_of_a_view_as_those_of_its_table(mirror):
    mirror.execute(*ORDERS)
    mirror.start("--types", "source")
    cli.strom(mirror.target, "sql", "--write", "--database", mirror.name, "CREATE VIEW shown AS SELECT * FROM orders")
    with port(mirror) as strom:
        of_levels = ("level >= 'high'", "level > 'low'::priority")
        for condition in (*of_levels, "doc::jsonb = '{\"n\":9.0}'", "amount > 9.9", "wait > '1 day'"):
            query = "SELECT id, level FROM {table} WHERE " + condition + " ORDER BY level"
            assert fetch(strom, query.replace("{table}", "shown")) == mirror.execute(query.replace("{table}", "orders")) != []
        assert strom.warnings == []
        fetch(strom, "SELECT id FROM shown WHERE doc = '[]'")
        assert "cannot compare type json" in strom.warnings[0]
        cli.strom(
            mirror.target, "sql", "--write", "--database", mirror.name, "CREATE VIEW other AS SELECT 'x'::ENUM('x', 'y') AS e"
        )
        assert fetch(strom, "SELECT level FROM shown UNION ALL SELECT e FROM other ORDER BY 1")[-1] == ("x",)


@on(POSTGRES[0])
def test_one_long_fraction_leaves_the_other_rows_usable(mirror):
    mirror.execute(*ORDERS, f"INSERT INTO orders VALUES ('{UUIDS[3]}', 1e-38)")
    mirror.start("--types", "source")
    with port(mirror) as strom:
        assert fetch(strom, "SELECT sum(amount) FROM orders WHERE level IS NOT NULL") == [(decimal.Decimal("129.5"),)]
        for summed in ("amount", "coalesce(amount, 1.0 / 3)"):
            with pytest.raises(psycopg.Error, match="28 after it"):
                fetch(strom, f"SELECT sum({summed}) FROM orders")


def test_a_number_or_time_that_a_rule_makes_text_keeps_its_order(mirror):
    mirror.execute(
        "CREATE TABLE t (id int PRIMARY KEY, n decimal(10, 2), tm time(0))",
        "INSERT INTO t VALUES (1, 9.5, '9:00'), (2, 100, '10:30')",
    )
    mirror.start("--column-type", "t.n=STRING", "--column-type", "t.tm=STRING")
    with port(mirror) as strom:
        for condition in ("n = (SELECT max(n) FROM t)", "n = 100", "n + 1 > 100", "tm = '10:30'", "tm > '9:30'"):
            assert fetch(strom, f"SELECT id FROM t WHERE {condition}") == [(2,)], condition
    for query in ("SELECT max(n) FROM t", "SELECT max(n) FROM t AT (TIMESTAMP => now())"):
        assert "--types source" in cli.run(mirror.target, "sql", "--database", mirror.name, query).stderr


@on(*POSTGRES)
def test_the_names_of_the_source_resolve(mirror):
    mirror.execute("CREATE SCHEMA billing", "CREATE TABLE billing.inv (id int PRIMARY KEY)", "INSERT INTO billing.inv VALUES (7)")
    mirror.add_table("inv", rows=2)
    mirror.start("--types", "source", "--tables", "*.*")
    with port(mirror) as strom:
        assert fetch(strom, "SELECT id FROM billing.inv") == fetch(strom, "SELECT id FROM billing.inv WHERE id = 7") == [(7,)]
        assert fetch(strom, "SELECT count(*) FROM public.inv") == [(2,)]
        listed = "SELECT table_schema FROM information_schema.tables WHERE table_name = 'inv' ORDER BY 1"
        assert ("billing",) in fetch(strom, listed)


@on(*MYSQL)
def test_a_foreign_key_that_differs_in_case_joins(mirror):
    mirror.execute(
        "CREATE TABLE countries (code varchar(2) COLLATE utf8mb4_general_ci PRIMARY KEY, name text)",
        "CREATE TABLE users (id int PRIMARY KEY, country varchar(2) COLLATE utf8mb4_general_ci)",
        "INSERT INTO countries VALUES ('US', 'United States')",
        "INSERT INTO users VALUES (1, 'us')",
    )
    mirror.start()
    with port(mirror) as strom:
        assert fetch(strom, "SELECT name FROM users JOIN countries ON country = code WHERE id = 1") == [("United States",)]
        assert fetch(strom, "SELECT code FROM countries WHERE code = %s", "uS") == [("US",)]
        assert fetch(strom, "SELECT id FROM users WHERE instr(country, 'S') = 2 AND CAST(country AS char(5)) = 'US'") == [(1,)]


def test_a_table_of_strom_remembers_its_types_with_the_option(ingest_server):  # noqa: F811 (the fixture)
    columns = "id UUID PRIMARY KEY, wait INTERVAL, level ENUM('low', 'high')"
    rows = f"('{UUIDS[0].upper()}', INTERVAL 23 HOUR, 'high'), ('{UUIDS[1]}', INTERVAL 10 DAY, 'low')"
    statements = f"CREATE TABLE own ({columns}) WITH ('table.logical-types' = 'true'); INSERT INTO own VALUES {rows}"
    done = cli.run(ingest_server, "sql", "--write", statements)
    assert (done.returncode, "warning" in done.stderr) == (0, False), done.stderr
    assert sql.values(ingest_server, "SELECT id FROM own ORDER BY wait") == [(UUIDS[0],), (UUIDS[1],)]
    assert sql.values(ingest_server, "SELECT max(level) FROM own") == [("high",)]
    assert {row["wait"] for row in cli.scan(ingest_server, "own")} == {"23:00:00", "10 days"}
    assert "low" in cli.failure(ingest_server, "sql", "--write", f"INSERT INTO own VALUES ('{UUIDS[2]}', NULL, 'none')")
    [(shown,)] = sql.values(ingest_server, "SHOW CREATE TABLE own")
    cli.strom(ingest_server, "sql", "--write", shown.replace("own", "again", 1) + "; INSERT INTO again FROM own")
    assert sql.values(ingest_server, "DESCRIBE again") == sql.values(ingest_server, "DESCRIBE own")

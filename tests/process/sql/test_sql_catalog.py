"""The cluster as a SQL catalog: USE, SHOW, DESCRIBE and information_schema, beside DuckDB's own objects."""

import pytest

import cli
import sql
from server import Server

TRIPS = ["id BIGINT", "city STRING NOT NULL COMMENT 'Where it''s from'", "fare DECIMAL(10, 2)", "stops ARRAY<ROW<x INT>>"]
ALL_TABLES = [("fluss", "t"), ("nyc", "Trips"), ("nyc", "t")]


@pytest.fixture(scope="module")
def cities(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("catalog")) as server:
        server.start()
        cli.strom(server, "database", "create", "nyc")
        sql.create(server, "nyc.Trips", TRIPS, "--primary-key", "city,id", "--comment", "All trips")
        for database in ("fluss", "nyc"):
            sql.create(server, f"{database}.t", ["place STRING"])
            cli.write(server, "append", f"{database}.t", [{"place": database}])
        yield server


def script(server, *statements):
    """Returns the rows of all the statements, without the counts that CREATE TABLE AS prints."""
    return [tuple(row.values()) for row in sql.rows(server, ";".join(statements)) if list(row) != ["Count"]]


def test_use_changes_the_database_of_unqualified_names(cities):
    read = "SELECT place, current_database(), current_schema() FROM t"
    assert script(cities, read, "USE NYC", read, "SHOW TABLES", 'USE strom."fluss"', read) == [
        ("fluss", "strom", "fluss"), ("nyc", "strom", "nyc"), ("Trips",), ("t",), ("fluss", "strom", "fluss")]
    assert sql.rows(cities, "SELECT current_schema() ORDER BY 1, current_schema()") == [{"current_schema()": "fluss"}]
    assert "database nope does not exist" in cli.failure(cities, "sql", "USE nope")
    assert "only queries" in sql.sandboxed(cities, "USE nyc")["error"]["message"]


def test_a_view_keeps_its_tables_after_use(cities):
    assert script(cities, "CREATE TEMP VIEW v AS SELECT t.place FROM t", "USE nyc", "FROM v") == [("fluss",)]


def test_names_may_have_the_catalog_and_the_database(cities):
    assert script(cities, "FROM strom.nyc.t", "SELECT nyc.t.place, strom.nyc.t.place AS again, nyc.t.__offset FROM nyc.t") == [
        ("nyc",), ("nyc", "nyc", 0)]
    assert "table nyc.nope does not exist" in cli.failure(cities, "sql", "FROM strom.nyc.nope")


def test_a_subquery_never_captures_a_column_of_another_database(cities):
    text = "FROM nyc.t WHERE NOT EXISTS (FROM fluss.t {} WHERE {}.place = nyc.t.place)"
    assert "give the table nyc.t an alias" in cli.failure(cities, "sql", text.format("", "fluss.t"))
    assert script(cities, text.format("f", "f")) == [("nyc",)]


def test_a_column_may_be_named_current_schema(cities):
    assert script(cities, "CREATE TEMP TABLE s(current_schema VARCHAR)", "INSERT INTO s(current_schema) VALUES ('x')",
                  "SELECT current_schema FROM s", "SELECT 1 current_schema", "SELECT current_schema, current_catalog") == [
        ("x",), (1,), ("fluss", "strom")]


def test_duckdbs_own_objects_take_precedence(cities, tmp_path):
    assert script(cities, "CREATE TEMP TABLE t AS SELECT 7 AS __offset", "SELECT __offset, * FROM t",
                  "SELECT column_name FROM (DESCRIBE t)") == [(7, 7), ("__offset",)]
    own = [f"ATTACH '{tmp_path}/own.db' AS nyc", "USE nyc", "CREATE TABLE t AS SELECT 'own' AS place"]
    assert script(cities, *own, "FROM t", "SHOW TABLES", "SELECT current_database()", "FROM fluss.t",
                  "USE strom.nyc", "FROM t", "FROM nyc.t") == [("own",), ("t",), ("nyc",), ("fluss",), ("nyc",), ("own",)]
    listing = "SELECT schema_name FROM duckdb_schemas() WHERE database_name = current_database()"
    assert script(cities, listing) == [("main",)]


@pytest.mark.parametrize("switch", ["USE own", "SET search_path = 'own'", "SET schema = 'own.main'"])
def test_a_script_in_a_catalog_of_duckdb_leaves_the_cluster_alone(cities, switch):
    text = f"ATTACH ':memory:' AS own; {switch}; DROP TABLE IF EXISTS t; CREATE TABLE mine (a INT); SHOW TABLES; SHOW ALL TABLES"
    assert sql.values(cities, "--write", text) == [("mine",), *ALL_TABLES]


def test_show_works_as_a_subquery(cities):
    assert script(cities, "FROM (SHOW ALL TABLES)") == script(cities, "SHOW") == ALL_TABLES
    assert script(cities, "WITH a AS (SHOW TABLES FROM nyc) FROM a JOIN (show tables) USING (name)") == [("t",)]
    assert script(cities, "SELECT (SELECT count(*) FROM (SHOW DATABASES))") == [(2,)]
    assert script(cities, "SHOW SCHEMAS") == [("memory", "main", False), ("strom", "fluss", True), ("strom", "nyc", False)]
    assert script(cities, "SHOW TimeZone", "SHOW TABLES FROM memory") == [("UTC",)]
    assert "database nope does not exist" in cli.failure(cities, "sql", "SHOW TABLES FROM nope")
    assert sql.sandboxed(cities, "SELECT count(*) FROM (SHOW ALL TABLES)")["rows"] == [["3"]]


def test_describe_has_keys_nullability_and_comments(cities):
    assert script(cities, "DESCRIBE nyc.trips") == script(cities, "FROM (DESC TABLE strom.nyc.Trips)") == [
        ("id", "BIGINT", "NO", "PRI", None, None), ("city", "VARCHAR", "NO", "PRI", None, "Where it's from"),
        ("fare", "DECIMAL(10,2)", "YES", None, None, None), ("stops", "STRUCT(x INTEGER)[]", "YES", None, None, None)]
    assert list(sql.rows(cities, "DESCRIBE t")[0]) == list(sql.rows(cities, "DESCRIBE SELECT 1")[0])
    assert "table fluss.nope does not exist" in cli.failure(cities, "sql", "DESCRIBE nope")


@pytest.mark.parametrize("view", ["tables", "columns", "table_constraints", "key_column_usage", "constraint_column_usage"])
def test_information_schema_describes_a_table_as_duckdb_describes_its_twin(cities, view):
    columns = "id BIGINT, city VARCHAR, fare DECIMAL(10, 2), stops STRUCT(x INT)[]"
    twin = [f"CREATE TEMP TABLE Trips ({columns}, PRIMARY KEY (city, id))",
            "COMMENT ON TABLE temp.Trips IS 'All trips'", "COMMENT ON COLUMN temp.Trips.city IS 'Where it''s from'"]
    rows = sql.rows(cities, ";".join([*twin, f"FROM information_schema.{view} WHERE table_name = 'Trips'"]))
    differing = {"table_catalog", "table_schema", "constraint_catalog", "constraint_schema", "constraint_name", "table_type",
                 "commit_action", "is_identity"}

    def described(catalog):
        return [{name: value for name, value in row.items() if name not in differing} for row in rows
                if row["table_catalog"] == catalog and row.get("constraint_type") != "CHECK"]

    assert sorted(described("strom"), key=str) == sorted(described("temp"), key=str) != []


def test_information_schema_can_be_joined_filtered_and_summarized(cities):
    keys = """SELECT k.column_name FROM information_schema.table_constraints JOIN strom.INFORMATION_SCHEMA.key_column_usage k
              USING (constraint_schema, constraint_name) ORDER BY ordinal_position"""
    assert script(cities, keys) == [("city",), ("id",)]
    tables = "SELECT table_schema, information_schema.tables.table_name FROM information_schema.tables"
    assert script(cities, f"{tables} ORDER BY ALL") == ALL_TABLES
    assert script(cities, f"{tables} WHERE table_schema = current_schema()") == [("fluss", "t")]
    assert script(cities, f"{tables} WHERE table_name < 'a' OR TABLE_COMMENT = 'none'") == [("nyc", "Trips")]
    assert script(cities, "SELECT schema_name FROM (TABLE information_schema.schemata) WHERE catalog_name = 'strom'") == [
        ("fluss",), ("nyc",)]
    assert script(cities, "SELECT max(count) FROM (SUMMARIZE information_schema.columns)") == [(6,)]
    assert sql.sandboxed(cities, "SELECT count(*) FROM information_schema.columns")["rows"] == [["6"]]


def test_information_schema_lists_many_tables(make_server):
    server = make_server({}).start()
    for number in range(70):
        sql.create(server, f"t{number}", ["a INT", "b INT"], "--buckets", "1")
    assert script(server, "SELECT count(*), count(DISTINCT table_name) FROM information_schema.columns") == [(140, 70)]


def test_keywords_of_the_catalog_keep_their_other_meanings(cities):
    assert script(cities, "(SELECT 1 AS name) UNION (SELECT 2) ORDER BY name DESC", "VALUES (3), (4) ORDER BY ALL DESC",
                  "SELECT t.show AS desc FROM (SELECT 5 AS show) t", "SELECT 'SHOW TABLES' /* FROM t AT (VERSION => 1) */") == [
        (2,), (1,), (4,), (3,), (5,), ("SHOW TABLES",)]


def test_a_syntax_error_quotes_the_users_text(cities):
    for text in ("SELECT __offset FROM t WHERE", "SELECT , FROM information_schema.tables", "FROM nope AT (VERSION => )",
                 "FROM (t"):
        message = cli.failure(cities, "sql", text)
        assert "Parser Error" in message and "strom_" not in message
    assert "1000" in cli.failure(cities, "sql", stdin="SELECT " + "(" * 50_000 + "1" + ")" * 50_000)

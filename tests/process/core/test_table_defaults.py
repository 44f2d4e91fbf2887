"""Each of Strom's ways to create a table gives it a lake format, so Python finds its keys and it can get a lake later."""

import json

import pytest

import cli
import sql
from application_api import call
from http_api import ANY_PORT, Api
from lake import sync
from pyfluss_calls import pyfluss

pytestmark = pytest.mark.timeout(600)
COLUMNS = ["--column", "id BIGINT, v STRING"]
KEYED = ["--primary-key", "id", "--buckets", 4]
ROWS = [{"id": key, "v": "x"} for key in range(100, 200)]


def has_format(target, table):
    described = cli.strom(target, "table", "info", table, "--output", "json")
    assert "lake-ready" not in described
    return "table.datalake.format" in described


def test_python_finds_the_keys_of_a_new_table_which_can_get_a_lake(make_server, tmp_path):
    server = make_server({**ANY_PORT, "strom.http.writes": "true"}).start()
    (tmp_path / "rows.jsonl").write_text("\n".join(map(json.dumps, ROWS)))
    cli.strom(server, "table", "create", "command", *COLUMNS, *KEYED)
    cli.strom(server, "table", "create", "loaded", "--from", tmp_path / "rows.jsonl", *KEYED)
    columns = [{"name": "id", "type": "BIGINT"}, {"name": "v", "type": "STRING"}]
    document = {"database": "fluss", "table": "http", "columns": columns, "primary_key": ["id"], "bucket_count": 4}
    call(Api(server), "tables", document)
    definition = "(id BIGINT PRIMARY KEY, v TEXT) DISTRIBUTED INTO 4 BUCKETS"
    cli.strom(server, "sql", "--write", f"""CREATE TABLE stated {definition};
        CREATE TABLE replaced (n INT); CREATE OR REPLACE TABLE replaced {definition}""")
    tables = ["command", "loaded", "http", "stated", "replaced"]
    for table in tables:
        cli.write(server, "upsert", table, ROWS)
    assert pyfluss(server, *(["lookup", table, [[row["id"]] for row in ROWS]] for table in tables)) == [ROWS] * len(tables)
    for table in tables:
        cli.strom(server, "table", "alter", table, "--set", "table.datalake.enabled=true")
    sync(server, "command")
    assert sql.rows(server, 'SELECT id, v FROM "command$lake" ORDER BY id') == ROWS


def test_only_tables_that_need_a_format_get_one(make_server):
    server = make_server({"datalake.enabled": "false"}).start()
    bucketed = ["--bucket-by", "id", "--buckets", 2]
    prefixed = ["--primary-key", "id,v", *bucketed]
    for number, (flags, expected) in enumerate([
        (["--primary-key", "id"], True),
        (bucketed, False),
        ([*KEYED, "--set", "table.kv.format-version=2"], False),
        ([*KEYED, "--set", "table.datalake.enabled=false"], True),
        ([*KEYED, "--set", "iceberg.format-version=3"], False),
        (prefixed, False),
    ]):
        cli.strom(server, "table", "create", f"t{number}", *COLUMNS, *flags)
        assert has_format(server, f"t{number}") == expected, flags
    cli.strom(server, "cluster", "config", "--set", "strom.defaults=0.5")
    for number, (flags, expected) in enumerate([
        (prefixed, True),
        (bucketed, True),
        (["--bucket-by", "id"], False),
        (["--buckets", 2], False),
        ([*bucketed, "--set", "table.datalake.enabled=false"], False),
    ]):
        cli.strom(server, "table", "create", f"u{number}", *COLUMNS, *flags)
        assert has_format(server, f"u{number}") == expected, flags
    with server.client() as client:
        client.create_table("fluss.foreign", buckets=2, primary_key=["a"], properties={"table.log.format": "ARROW"})
    assert not has_format(server, "foreign")

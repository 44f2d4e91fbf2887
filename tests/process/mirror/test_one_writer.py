"""Until its promotion, a mirrored table refuses every write but its pipeline's, on every interface. Afterwards it takes them."""

import json
import subprocess

import pytest

import cli
import rows
import sql
import wire
from flight_endpoint import flight
from harness import poll
from http_api import ANY_PORT, Api
from mirror_fixtures import MIRROR_OPTIONS
from racing_relay import PUT_IF
from server import Server

WRITES = {"strom.http.writes": "true"}
LAKE = "WITH ('table.datalake.enabled' = 'true')"
TABLES = ("keyed", "log", "parts")


def change(server, text):
    return [json.loads(line) for line in cli.strom(server, "sql", "--write", "--output", "json", text).splitlines()]


def mirror(server, name, database):
    cli.strom(server, "ingest", "create", name, "--mode", "mirror", "--tables", f"{database}.*")
    cli.strom(server, "ingest", "sync", name)


def refuses(message, table, pipeline="copy"):
    return f"strom ingest promote {pipeline} {pipeline}.{table}" in message


def contents(server, database):
    return {table: sorted(tuple(row.values()) for row in cli.scan(server, f"{database}.{table}")) for table in TABLES}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("one-writer")).with_options(MIRROR_OPTIONS | ANY_PORT | WRITES) as server:
        yield server.start()


@pytest.fixture(scope="module")
def mirrored(site):
    """The pipeline `copy` mirrors the database `shop`, and must still equal it at the end."""
    with site.client() as client:
        client.create_database("shop")
        site.keyed = rows.Table(client, "shop.keyed", {"a": "INTEGER", "b": "STRING"}, ["a"])
    change(site, """CREATE TABLE shop.log (a INT, b VARCHAR) WITH ('table.log.format' = 'INDEXED');
        CREATE TABLE shop.parts (a INT, b VARCHAR) PARTITIONED BY (b);
        INSERT INTO shop.keyed VALUES (1, 'x'); INSERT INTO shop.log VALUES (1, 'x'); INSERT INTO shop.parts VALUES (1, 'x')""")
    mirror(site, "copy", "shop")
    yield site
    change(site, "; ".join(f"INSERT INTO shop.{table} VALUES (2, 'y')" for table in TABLES))
    cli.strom(site, "ingest", "sync", "copy")
    assert contents(site, "copy") == contents(site, "shop") == {table: [(1, "x"), (2, "y")] for table in TABLES}


def test_leaders_refuse_each_request_with_an_error_that_is_not_retried(mirrored):
    with mirrored.client() as client:
        keyed = mirrored.keyed.with_client(client)
        keyed.id = client.table_id("copy.keyed")
        conditional = keyed.put_body({0: keyed.batch([(5, "a")], writer=1 << 59, sequence=0)})
        conditional += wire.blob(1001, keyed.batch([rows.Gone(5)]))
        # This is how any other pipeline writes.
        ingested = wire.blob(3, keyed.batch([(5, "a")], writer=1 << 61, sequence=1)) + wire.number(1000, 0)
        ingested = keyed.put_body({}) + wire.blob(5, rows.bucket_of(0) + ingested)
        for table, request in [
            ("log", lambda: client.produce(client.table_id("copy.log"), wire.indexed_batch([(5, "a")]))),
            ("keyed", lambda: keyed.put([(5, "a")])),
            ("keyed", lambda: keyed.put([(1, "a")], mode=1)),
            ("keyed", lambda: keyed.put([rows.Gone(1)])),
            ("keyed", lambda: keyed.lookup([(5,)], insert=True)),
            ("keyed", lambda: rows.end_of(client.call(PUT_IF, conditional))),
            ("keyed", lambda: rows.end_of(client.call(wire.PUT_KV, ingested, 2))),
            ("keyed", lambda: client.add_column("copy.keyed", "c")),
            ("parts", lambda: client.create_partition("copy.parts", "b", "z")),
            ("parts", lambda: client.drop_partition("copy.parts", "b", "x")),
        ]:
            with pytest.raises(wire.ServerError) as refusal:
                request()
            assert refusal.value.code == wire.INVALID_TABLE and refuses(refusal.value.message, table), refusal.value
        assert keyed.lookup([(1,), (5,)]) == [(1, "x"), None]


def test_commands_and_http_are_refused(mirrored):
    row = '{"a": 1, "b": "x"}'
    for command, table in [("append", "log"), ("append", "parts"), ("upsert", "keyed"), ("delete", "keyed")]:
        assert refuses(cli.failure(mirrored, command, f"copy.{table}", "--format", "json", stdin=row), table)
    for flags in [("--buckets", "3"), ("--drop-column", "a"), ("--rename-column", "a=c")]:
        assert refuses(cli.failure(mirrored, "table", "alter", "copy.parts", *flags), "parts")
    assert refuses(cli.failure(mirrored, "partition", "drop", "copy.parts", "b=x", "--purge"), "parts")
    api = Api(mirrored)
    for version in ("v1", "v2"):
        for table, route in [("log", "rows"), ("keyed", "rows"), ("keyed", "rows/delete")]:
            path = f"/api/{version}/tables/copy/{table}/{route}"
            status, _, body = api.request("POST", path, row, {"Content-Type": "application/json"})
            assert status == 400 and refuses(body.decode(), table), (path, status, body)


@pytest.mark.parametrize(("table", "statement"), [
    ("keyed", "UPDATE copy.keyed SET b = 'z' WHERE a = 99"),
    ("keyed", "DELETE FROM copy.keyed WHERE a = 1 PURGE"),
    ("keyed", "CREATE OR REPLACE TABLE copy.keyed (a INT)"),
    ("log", "TRUNCATE copy.log"),
    pytest.param("log", "INSERT INTO copy.log VALUES (5, 'z')", marks=pytest.mark.full),
    pytest.param("keyed", "DELETE FROM copy.keyed", marks=pytest.mark.full),
    pytest.param("keyed", "ALTER TABLE copy.keyed ADD COLUMN c INT", marks=pytest.mark.full),
    pytest.param("parts", "INSERT OVERWRITE copy.parts PARTITION (b = 'x') VALUES (5)", marks=pytest.mark.full),
    pytest.param("parts", "ALTER TABLE copy.parts DROP PARTITION (b = 'x')", marks=pytest.mark.full),
])  # fmt: skip
def test_sql_is_refused(mirrored, table, statement):
    assert refuses(cli.failure(mirrored, "sql", "--write", statement), table)


def test_a_diskless_target_without_remote_storage_is_refused_at_once(mirrored):
    flags = ["--mode", "mirror", "--tables", "shop.log", "--set", "table.storage=object"]
    assert "remote.data.dir is not set" in cli.failure(mirrored, "ingest", "create", "nowhere", *flags)


@pytest.mark.full
def test_flight_is_refused(mirrored):
    with flight(mirrored, "--write") as endpoint:
        subprocess.run([sql.client_python(), "-B", sql.CLIENTS / "flight_checks.py", endpoint.uri, "mirrored"], check=True)


def test_a_user_drops_a_partition_after_the_source_and_changes_everything_after_the_promotion(site):
    change(site, """CREATE DATABASE old; CREATE TABLE old.parts (a INT, b VARCHAR) PARTITIONED BY (b);
        INSERT INTO old.parts VALUES (1, 'x'), (2, 'y'), (3, 'z')""")
    mirror(site, "new", "old")
    cli.strom(site, "partition", "drop", "old.parts", "b=x")
    cli.strom(site, "ingest", "sync", "new")
    assert len(cli.scan(site, "new.parts")) == 3
    poll(lambda: cli.run(site, "partition", "drop", "new.parts", "b=x").returncode == 0, "the partition is not released", 60, 0.2)
    assert refuses(cli.failure(site, "partition", "drop", "new.parts", "b=y"), "parts", "new")
    cli.strom(site, "ingest", "promote", "new", "--all")
    cli.strom(site, "partition", "drop", "new.parts", "b=y")
    cli.strom(site, "table", "alter", "new.parts", "--buckets", "2")
    cli.strom(site, "table", "alter", "new.parts", "--add-column", "c INT")
    cli.write(site, "append", "new.parts", [{"a": 4, "b": "w", "c": 5}])
    assert sorted(tuple(row.values()) for row in cli.scan(site, "new.parts")) == [(3, "z", None), (4, "w", 5)]
    cli.strom(site, "ingest", "drop", "new")


@pytest.mark.full
def test_rows_are_erased_from_every_kind_of_target(site):
    change(site, f"""CREATE DATABASE people; CREATE TABLE people.keyed (a INT PRIMARY KEY, b VARCHAR) {LAKE};
        CREATE TABLE people.log (a INT, b VARCHAR) {LAKE}; CREATE TABLE people.parts (a INT, b VARCHAR) PARTITIONED BY (b);
        {"; ".join(f"INSERT INTO people.{table} VALUES (1, 'x'), (2, 'y')" for table in TABLES)}""")
    mirror(site, "kept", "people")
    for table in ("keyed", "log"):
        cli.strom(site, "lake", "sync", f"kept.{table}")
    change(site, """DELETE FROM people.keyed WHERE a = 1 PURGE; DELETE FROM people.log WHERE a = 1;
        ALTER TABLE people.parts DROP PARTITION (b = 'x')""")
    cli.strom(site, "ingest", "sync", "kept")
    assert "add PURGE" in cli.failure(site, "sql", "--write", "DELETE FROM kept.log WHERE a = 1")
    assert refuses(cli.failure(site, "sql", "--write", "DELETE FROM kept.log PURGE"), "log", "kept")
    assert change(site, "DELETE FROM kept.keyed WHERE a = 1 PURGE; DELETE FROM kept.log WHERE a = 1 PURGE")[1] == {"Count": 1}
    cli.strom(site, "ingest", "resync", "kept", "kept.parts")
    change(site, "; ".join(f"INSERT INTO people.{table} VALUES (3, 'z')" for table in TABLES))
    cli.strom(site, "ingest", "sync", "kept")
    cli.strom(site, "table", "purge", "kept.parts")
    assert contents(site, "kept") == {table: [(2, "y"), (3, "z")] for table in TABLES}
    assert [row["a"] for row in cli.scan(site, "kept.keyed", "--lake-only")] in ([2], [2, 3], [3, 2])
    cli.strom(site, "ingest", "drop", "kept", "--force")

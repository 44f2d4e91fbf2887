"""`strom flight`, used over ADBC by pandas, Polars and DuckDB, and over JDBC. sql_clients/ has the clients' side."""

import json
import subprocess

import pytest

import cli
import sql
from flight_endpoint import flight
from json_tool import tool_output
from query_workers import workers
from racing_relay import RacingRelay
from secured import SECURED, User, password, start
from server import BINARY, ROOT

USERS = ["--column", "id BIGINT", "--column", "name STRING", "--primary-key", "id"]


def check_command(endpoint, name, *arguments):
    return [sql.client_python(), "-B", sql.CLIENTS / "flight_checks.py", endpoint.uri, name, *arguments]


@pytest.fixture
def shop(server):
    cli.strom(server, "table", "create", "users", *USERS)
    cli.write(server, "upsert", "users", [{"id": 1, "name": "Ada"}, {"id": 2, "name": "Zoë"}])
    return server


def test_adbc_clients_query_fail_and_cancel(shop, tmp_path):
    (tmp_path / "secret.csv").write_text("a\n1\n")
    # With one query at a time, the query after the cancelled one runs only if that has ended.
    with flight(shop, "--max-queries", "1", "--memory-limit", "64mb") as endpoint:
        clients = [sql.client_python(), sql.CLIENTS / "flight_clients.py", endpoint.uri, tmp_path / "secret.csv"]
        found = json.loads(subprocess.check_output(clients))
        assert "cannot listen on" in cli.failure(shop, "flight", "--listen", endpoint.uri.removeprefix("grpc://"))
    assert found["pandas"] == found["polars"] == found["duckdb"] == [[1, "Ada"], [2, "Zoë"]]
    assert (found["schema"], found["empty"], found["many"]) == (["int64", "string"], ["id", "name"], 300_000)
    errors = {"missing": "table fluss.nope does not exist", "write": "only queries are allowed", "file": "Permission Error",
              "late": "too late", "memory": "memory limit of 64mb", "cancelled": "cancel", "malformed": "malformed Flight SQL"}
    for name, text in errors.items():
        assert text in found[name], name
    assert found["afterwards"] == 2


def test_adbc_lists_describes_and_binds_parameters_but_cannot_write_by_default(shop):
    with flight(shop) as endpoint:
        subprocess.run(check_command(endpoint, "queries"), check=True)


def test_every_way_to_send_a_write_runs_it_once(shop):
    with flight(shop, "--write") as endpoint:
        subprocess.run(check_command(endpoint, "updates"), check=True)


def test_adbc_creates_lists_and_drops_a_view(shop):
    with flight(shop, "--write") as endpoint:
        subprocess.run(check_command(endpoint, "views"), check=True)


def test_a_conflict_is_evaluated_again_with_the_same_parameters(make_server):
    server = make_server()
    with RacingRelay(server) as relay:
        cli.strom(server.start(), "table", "create", "users", *USERS)
        cli.write(server, "upsert", "users", [{"id": 1, "name": "Ada"}, {"id": 2, "name": "Zoë"}])
        relay.steps = [lambda: cli.write(server, "upsert", "users", [{"id": 1, "name": "Eve"}, {"id": 2, "name": "Eve"}])]
        with flight(server, "--write") as endpoint:
            subprocess.run(check_command(endpoint, "conflicts"), check=True)


def test_pandas_polars_and_adbc_ingest_in_every_mode(shop):
    with flight(shop, "--write", "--max-message-size", "4mb") as endpoint:
        subprocess.run(check_command(endpoint, "ingest_modes"), check=True)


def test_a_large_data_frame_is_stored_and_a_failed_replacement_is_undone(server):
    with flight(server, "--write") as endpoint:
        subprocess.run(check_command(endpoint, "large_frames"), check=True)
    for table in ("frame", "copied"):
        info = json.loads(cli.strom(server, "table", "info", table, "--output", "json"))
        assert info["properties"]["table.log.ttl"] == "0ms"


def add_other_users(server):
    cli.strom(server, "sql", "--write", "CREATE DATABASE shop; CREATE TABLE shop.users (id BIGINT PRIMARY KEY)")


def test_warnings_session_options_compressed_batches_and_fifty_queries(shop):
    add_other_users(shop)
    with flight(shop, "--write", "--max-message-size", "4mb") as endpoint:
        program = [sql.client_python(), "-B", sql.CLIENTS / "flight_sessions.py"]
        subprocess.run([*program, endpoint.uri, str(endpoint.pid)], check=True)
        assert 1 <= len(workers(endpoint.pid)) <= 4


def test_requests_and_calls_are_limited(server):
    with flight(server, "--max-queries", "1") as endpoint:
        client = subprocess.Popen(check_command(endpoint, "request_limits", str(endpoint.pid)), stdout=subprocess.PIPE, text=True)
        reached = client.stdout.readline()
    client.communicate()
    assert (reached, client.returncode) == ("full\n", 0)


@pytest.mark.full
def test_a_write_reports_its_count_at_the_time_limit(server):
    for table in ("ingested", "inserted"):
        sql.create(server, table, ["id BIGINT", "name STRING"])
    with flight(server, "--write", "--time-limit", "3s") as endpoint:
        counts = dict(line.split() for line in tool_output(*check_command(endpoint, "time_limits")).splitlines())
    for table in ("ingested", "inserted"):
        assert sql.values(server, f"SELECT count(*) >= {counts[table]} FROM {table}") == [(True,)]


def test_writes_listings_and_tickets_have_their_users_rights(make_server):
    server = start(make_server(SECURED))
    admin = User(server, "admin")
    for table in ("users", "hidden"):
        admin.strom("table", "create", table, *USERS)
    admin.strom("sql", "--write", "INSERT INTO users VALUES (1, 'Ada'), (2, 'Zoë')")
    for user, operation in [("alice", "read"), ("alice", "write"), ("bob", "read")]:
        admin.grant(user, operation, "--table", "fluss.users")
    with flight(server, "--write") as endpoint:
        subprocess.run(check_command(endpoint, "rights", password("alice"), password("bob")), check=True)


def run_jdbc(server, program, zone):
    class_path = tool_output(ROOT / "tools/java_program", f"{sql.CLIENTS}/pom.xml:jdbc", sql.CLIENTS / "java")
    java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "--add-opens=java.base/java.nio=ALL-UNNAMED",
            f"-Duser.timezone={zone}", "-Dfile.encoding=UTF-8", "-cp", class_path]
    with flight(server, "--write") as endpoint:
        url = endpoint.uri.replace("grpc:", "jdbc:arrow-flight-sql:") + "?useEncryption=false"
        return dict(line.split("=", 1) for line in tool_output(*java, program, url).splitlines())


@pytest.mark.full
def test_jdbc_outside_utc_has_the_faults_and_workarounds_of_the_manual(shop):
    add_other_users(shop)
    assert run_jdbc(shop, "JdbcFaults", "America/Los_Angeles") == {
        "local": "2024-01-02 04:00:00.0", "instant": "2024-01-02T12:00:00Z", "instantObject": "fails",
        "asText": "2024-01-01 20:00:00 2024-01-01 20:00:00+00", "objects": "true|1|2|3|4|1.5|2.5|9.50|Zoë|[1]",
        "transactions": "false", "afterRollback": "1", "afterSetSchema": "1", "fromUrl": "0|5"}


@pytest.mark.full
def test_jdbc_browses_queries_and_writes(shop):
    found = run_jdbc(shop, "JdbcClient", "UTC")
    assert found == {
        "create": "0", "executeUpdate": "2", "execute": "false 1", "preparedUpdate": "1", "batch": "3", "update": "1",
        "one": "[1]", "events": "[1, 2, 3, 4, 5, 6, 7, 8]", "types": "[2024-05-06 07:08:09.123|9.50]", "pivot": "[1|1]",
        "described": "name Int(64, true)", "user1": "[O'Neil]", "user2": "[Zoë]", "error": "true", "untyped": "[1|a]",
        "product": "Strom false", "catalogs": "[strom]", "schemas": "[fluss]", "tableTypes": "[TABLE, VIEW]",
        "tables": "[events, users]", "columns": "[id|BIGINT|NO, name|VARCHAR|YES]", "keys": "[id|1]", "foreignKeys": "[]",
        "failedGetters": "[]"}


def test_the_default_address_is_loopback():
    assert "127.0.0.1:32010" in subprocess.check_output([BINARY, "flight", "--help"], text=True)

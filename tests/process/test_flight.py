"""`strom flight`, queried over ADBC by pandas, Polars and DuckDB."""

import json
import subprocess

import cli
import sql
from server import BINARY


def test_adbc_clients_query_fail_and_cancel(server, tmp_path):
    sql.create(server, "users", ["id BIGINT", "name STRING"], "--primary-key", "id")
    cli.write(server, "upsert", "users", [{"id": 1, "name": "Ada"}, {"id": 2, "name": "Zoë"}])
    (tmp_path / "secret.csv").write_text("a\n1\n")
    # With one query at a time, the query after the cancelled one runs only if that has ended.
    command = [BINARY, "flight", "--listen", "127.0.0.1:0", "--max-queries", "1", "--memory-limit", "64mb",
               "--server", f"localhost:{server.port}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as flight:
        try:
            uri = flight.stdout.readline().split()[-1]
            clients = [sql.client_python(), sql.CLIENTS / "flight_clients.py", uri, tmp_path / "secret.csv"]
            found = json.loads(subprocess.check_output(clients))
            assert "cannot listen on" in cli.failure(server, "flight", "--listen", uri.removeprefix("grpc://"))
        finally:
            flight.terminate()
    assert flight.returncode == 0
    assert found["pandas"] == found["polars"] == found["duckdb"] == [[1, "Ada"], [2, "Zoë"]]
    assert (found["schema"], found["empty"], found["many"]) == (["int64", "string"], ["id", "name"], 300_000)
    errors = {"missing": "table fluss.nope does not exist", "write": "only queries are allowed", "file": "Permission Error",
              "late": "too late", "memory": "memory limit of 64mb", "cancelled": "cancel", "malformed": "malformed Flight SQL"}
    for name, text in errors.items():
        assert text in found[name], name
    assert found["afterwards"] == 2


def test_the_default_address_is_loopback():
    assert "127.0.0.1:32010" in subprocess.check_output([BINARY, "flight", "--help"], text=True)

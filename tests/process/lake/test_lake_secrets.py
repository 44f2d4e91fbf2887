"""Secrets of tables stay out of the lake's files, and secrets of catalogs away from clients. Each contains CANARY."""

import http.server
import json
import pathlib
import threading

import pytest

from cli import failure, run, strom, write
from http_api import ANY_PORT, Api
from lake import FORMATS, create_lake_table, lake_options, sync, table_location
from secured import CANARY

CATALOG_SECRETS = {
    "header.Cookie": f"theme=dark; session={CANARY}-session",
    "header.X-Gateway-Auth": f"Custom {CANARY}-gateway",
    "gcs.private-key": CANARY,
    "ssl.passphrase": CANARY,
    "oauth2-server-uri": f"http://{CANARY}@127.0.0.1:1/token",
    "table-default.jdbc.password": CANARY,
}


def leaking_files(warehouse):
    return [path for path in warehouse.rglob("*") if path.is_file() and CANARY.encode() in path.read_bytes()]


class Definition:
    """The newest schema file of a Paimon table, or metadata file of an Iceberg table."""

    def __init__(self, lake_format, warehouse):
        self.directory = pathlib.Path(table_location(lake_format, warehouse, "t"))
        self.pattern, self.member = (
            ("schema/schema-*[0-9]", "options") if lake_format == "paimon" else ("metadata/v*.metadata.json", "properties")
        )

    def path(self):
        return max(self.directory.glob(self.pattern), key=lambda path: (len(path.name), path.name))

    def properties(self):
        return json.loads(self.path().read_text())[self.member]

    def plant(self, properties):
        document = json.loads(self.path().read_text())
        document[self.member] |= properties
        self.path().write_text(json.dumps(document))


def alter(server, *arguments):
    strom(server, "table", "alter", "t", *arguments)


@pytest.mark.parametrize("lake_format", FORMATS)
def test_hidden_properties_stay_out_of_the_lake_table(make_server, tmp_path, lake_format):
    warehouse = tmp_path / "lake"
    options = lake_options(lake_format, warehouse) | {"datalake.paimon.table-default.s3.secret-key": CANARY}
    server = make_server(options | {"strom.lake.tiering": "external"}).start()
    secrets = {"jdbc.password": CANARY, "source": f"postgres://user:{CANARY}@host/db", f"{lake_format}.api.token": CANARY}
    create_lake_table(server, "t", ["id INT"], properties=secrets | {"owner": "me", "sink": "https://host"})
    lake = Definition(lake_format, warehouse)
    alter(server, "--set", f"sink=https://host?token={CANARY}", "--set", f"other.secret={CANARY}")
    alter(server, "--set", "source=postgres://host/db")
    assert not leaking_files(warehouse)
    found = lake.properties()
    assert (found["fluss.owner"], found["fluss.source"], found.get("fluss.sink")) == ("me", "postgres://host/db", None)

    def disable_and_enable():
        alter(server, "--set", "table.datalake.enabled=false")
        alter(server, "--set", "table.datalake.enabled=true")

    # The first release has left copies. Another engine's own secret is not Strom's to remove.
    for change in (
        lambda: alter(server, "--set", "owner=you"),
        disable_and_enable,
        lambda: alter(server, "--unset", f"{lake_format}.api.token"),
    ):
        lake.plant({"fluss.jdbc.password": CANARY, "fluss.removed.token": CANARY, "api.token": CANARY, "their.token": "x"})
        change()
        assert CANARY not in str(lake.properties())
        assert lake.properties()["their.token"] == "x"


def test_an_iceberg_commit_removes_the_copies_of_the_first_release(make_server, tmp_path):
    options = lake_options("iceberg", tmp_path / "lake")
    server = make_server(options | {"strom.lake.tiering": "external"}).start()
    create_lake_table(server, "t", ["id INT"], properties={"jdbc.password": CANARY})
    server.stop()
    lake = Definition("iceberg", tmp_path / "lake")
    lake.plant({"fluss.jdbc.password": CANARY})
    server.with_options({"strom.lake.tiering": "builtin"}).start()
    write(server, "append", "t", [{"id": 1}])
    sync(server, "t")
    server.stop()
    assert CANARY not in str(lake.properties())


class QuotingCatalog(http.server.BaseHTTPRequestHandler):
    """Rejects every request, and quotes its headers and their last words."""

    def do_GET(self):
        values = [self.headers[name] for name in ("Cookie", "X-Gateway-Auth", "X-Added")]
        words = [value.replace("=", " ").split()[-1] for value in values]
        body = json.dumps({"error": {"message": f"not accepted: {values} {words}"}}).encode()
        self.send_response(403)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def test_no_secret_of_a_catalog_reaches_a_client(make_server, tmp_path):
    options = {f"datalake.{name}.{key}": value for name in FORMATS for key, value in CATALOG_SECRETS.items()}
    server = make_server(ANY_PORT | options | {"datalake.iceberg.warehouse": tmp_path / "lake"}).start()
    shown = [strom(server, "cluster", "config", "--set", f"datalake.iceberg.header.X-Added={CANARY}")]
    for table in FORMATS:
        create_lake_table(server, table, ["id INT"], properties={"table.datalake.format": table})
        shown += [strom(server, "table", "info", table, "--output", "json"), str(Api(server).get(f"tables/fluss/{table}"))]
        assert f"table.datalake.{table}.warehouse" in shown[-2]
    shown += [strom(server, "cluster", "config"), strom(server, "lake", "status"), str(Api(server).get("config"))]
    assert "datalake.iceberg.header.Cookie" in shown[-1]
    shown.append(run(server, "doctor").stdout)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), QuotingCatalog) as catalog:
        threading.Thread(target=catalog.serve_forever, args=(0.05,), daemon=True).start()
        uri = f"datalake.iceberg.uri=http://127.0.0.1:{catalog.server_port}"
        strom(server, "cluster", "config", "--set", "datalake.iceberg.type=rest", "--set", uri)
        settings = ["--set", "table.datalake.enabled=true", "--set", "table.datalake.format=iceberg"]
        shown.append(failure(server, "table", "create", "rest", "--column", "id INT", *settings))
        server.stop()
        catalog.shutdown()
    assert "not accepted" in shown[-1]
    assert not [line for text in (*shown, server.text()) for line in text.splitlines() if CANARY in line]
    assert not leaking_files(tmp_path / "lake")
    assert not leaking_files(pathlib.Path(server.options["data.dir"]) / "remote.data")

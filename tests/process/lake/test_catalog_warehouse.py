"""The built-in Iceberg catalog returns the current table or an error, whatever happens to a local warehouse or a server."""

import concurrent.futures
import json
import pathlib
import shutil

import pytest

import cli
from catalog_site import ICEBERG, LAKE, VENDED, Catalog, bearer, pairs, start_engine, table_route
from harness import poll
from http_api import ANY_PORT
from ports import free_port
from secured import SECURED, User, password
from server import Server

COLUMNS = ["--column", "k INT", "--column", "v STRING"]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("catalog"), data="it's data") as started:
        yield started.with_options(ANY_PORT).start()
        started.stop()


class Table:
    def __init__(self, server, name, options=ICEBERG):
        self.server, self.name, self.route, self.catalog = server, name, table_route(f"fluss.{name}"), Catalog(server)
        self.metadata = pathlib.Path(server.options["data.dir"]) / "remote.data/warehouse/fluss" / name / "metadata"
        cli.strom(server, "table", "create", name, *COLUMNS, *options)

    def add(self, *keys):
        for key in keys:
            cli.write(self.server, "append", self.name, [{"k": key, "v": "x"}])
            cli.strom(self.server, "lake", "sync", self.name)
        return self

    def count(self):
        metadata = self.catalog.get(self.route, VENDED)["metadata"]
        current = [one for one in metadata["snapshots"] if one["snapshot-id"] == metadata["current-snapshot-id"]]
        return sum(int(one["summary"]["total-records"]) for one in current)

    def refusal(self, status=400):
        assert self.catalog.error(status, f"{self.route}/credentials")
        return self.catalog.error(status, self.route)


@pytest.mark.parametrize(
    ("name", "options"),
    [("duckdb", ICEBERG), ("clickhouse", ICEBERG), ("clickhouse", LAKE)],
)
@pytest.mark.full
def test_snippets_work_without_logins_and_s3(server, name, options):
    table = Table(server, f"{name}{len(options)}", options).add(1)
    with start_engine(name) as engine:
        assert pairs(engine.rows(cli.strom(server, "lake", "status", table.name, "--engine", name))) == [(1, "x")]


@pytest.mark.full
@pytest.mark.parametrize(("name", "listing"), [("duckdb", "SHOW ALL TABLES"), ("clickhouse", "SHOW TABLES FROM strom")])
def test_a_broken_table_does_not_keep_an_engine_from_the_others(server, name, listing):
    good = Table(server, f"good_{name}").add(1)
    shutil.rmtree(Table(server, f"broken_{name}").add(1).metadata)
    snippet = cli.strom(server, "lake", "status", good.name, "--engine", name)
    with start_engine(name) as engine:
        assert pairs(engine.rows(snippet)) == [(1, "x")]
        assert "strom lake repair" in engine.failure(snippet.replace("good_", "broken_"))
        assert good.name in str(engine.rows(snippet + listing))


def test_the_etag_changes_with_the_table_and_the_choice_of_snapshots(server):
    table = Table(server, "tagged").add(1)
    _, headers, loaded = table.catalog.send("GET", table.route)
    stored = json.loads(pathlib.Path(loaded["metadata-location"]).read_text())
    assert loaded["metadata"] == stored | {"location": f"file://{table.metadata.parent}"}
    cached = {"If-None-Match": f'"other", W/{headers["ETag"]}'}
    assert table.catalog.send("GET", table.route, None, cached)[::2] == (304, None)
    table.add(2)
    _, headers, loaded = table.catalog.send("GET", table.route, None, cached)
    referenced = table.catalog.get(f"{table.route}?snapshots=refs", {"If-None-Match": headers["ETag"]})["metadata"]
    assert referenced["snapshots"] == loaded["metadata"]["snapshots"][1:] != []


@pytest.mark.full
def test_loads_during_commits_never_fail_or_go_back(server):
    table = Table(server, "busy")
    counts = [table.count()]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(table.add, *range(3))
        while not writer.done():
            counts.append(table.count())
    assert counts == sorted(counts) and (counts[0], writer.result().count()) == (0, 3)


def test_the_version_hint_is_not_trusted(server):
    table = Table(server, "hinted").add(1, 2)
    hint = table.metadata / "version-hint.text"
    newest = int(hint.read_text())
    stray = (table.metadata / f"v{newest}.metadata.json").read_text().replace('"table-uuid":"', '"table-uuid":"0')
    (table.metadata / "v2.metadata.json").unlink()
    for text in ("1", "2", "3", "999", "-1", "", "9" * 30):
        hint.write_text(text)
        assert table.count() == 2, text
    hint.unlink()
    (table.metadata / f"v{newest + 1}.metadata.json").write_text(stray)
    assert table.catalog.get(table.route)["metadata-location"].endswith(f"/v{newest}.metadata.json")


def test_a_rolled_back_corrupt_or_emptied_table_is_an_error_until_it_is_repaired(server, tmp_path):
    table = Table(server, "damaged").add(1)
    # The worker may still be committing its maintenance.
    shutil.copytree(table.metadata, tmp_path / "earlier", ignore=shutil.ignore_patterns("*.tmp"))
    file = pathlib.Path(table.add(2).catalog.get(table.route)["metadata-location"])
    metadata = json.loads(file.read_text())
    metadata["current-snapshot-id"] = metadata["refs"]["main"]["snapshot-id"] = metadata["snapshots"][0]["snapshot-id"]
    file.write_text(json.dumps(metadata))
    assert "rolled back" in table.refusal()
    orphan = metadata["snapshots"][0] | {"summary": {"operation": "append"}, "parent-snapshot-id": 1}
    file.write_text(json.dumps(metadata | {"snapshots": [orphan]}))
    assert "strom lake sync fluss.damaged" in table.refusal(503)
    file.write_text(json.dumps(metadata)[:-1])
    assert f"corrupt Iceberg metadata in {file}" in table.refusal(500)
    shutil.rmtree(table.metadata)
    assert "emptied" in table.refusal() and table.name in table.catalog.tables("fluss")
    shutil.copytree(tmp_path / "earlier", table.metadata)
    assert "strom lake repair fluss.damaged" in table.refusal()
    cli.strom(server, "lake", "repair", table.name, "--yes")
    assert table.add(3).count() == 3


def test_the_lake_table_of_a_dropped_table_is_not_served(server, tmp_path):
    table = Table(server, "reused").add(1)
    cli.strom(server, "table", "drop", table.name)
    assert table.refusal(404)
    assert "table.datalake.enabled" in Table(server, table.name, []).refusal(400)
    cli.strom(server, "table", "drop", table.name)
    shutil.move(table.metadata, tmp_path / "dropped")
    assert Table(server, table.name).count() == 0
    shutil.copytree(tmp_path / "dropped", table.metadata, dirs_exist_ok=True)
    assert "belongs to a dropped table" in table.refusal()


def test_tables_of_an_outside_catalog_and_servers_without_the_api_say_so(make_server):
    server, uri = make_server(ANY_PORT | {"strom.lake.tiering": "external"}).start(), f"http://127.0.0.1:{free_port()}"
    table = Table(server, "t")
    cli.strom(server, "cluster", "config", "--set", "datalake.iceberg.type=rest", "--set", f"datalake.iceberg.uri={uri}")
    assert f"outside catalog ({uri})" in table.refusal(400) and table.catalog.tables("fluss") == []
    assert f"outside catalog ({uri})" in cli.strom(server, "lake", "status", "t")
    cli.strom(server, "cluster", "config", "--set", "datalake.iceberg.prefix=lake")
    assert "prefix=lake" in cli.strom(server, "lake", "status", "t")
    cli.strom(server, "cluster", "config", "--unset", "datalake.iceberg.type")
    server.stop()
    server.with_options({"strom.http.api.enabled": "false"}).start()
    assert Catalog(server).status("config") == 404
    assert "serves no Iceberg catalog" in cli.failure(server, "lake", "status", "t", "--engine", "duckdb")


def test_every_server_accepts_a_token_also_after_its_issuer_has_died(make_cluster):
    login = {"client.security.sasl.username": "peer", "client.security.sasl.password": password("peer")}
    cluster = make_cluster(SECURED | login | {"strom.lake.tiering": "builtin"}, servers=1)
    admin, route = User(cluster, "admin"), table_route("fluss.t")
    admin.fill("t", [{"k": 1, "v": "x"}], *ICEBERG)
    admin.strom("lake", "sync", "t")
    coordinator, tablet = (Catalog(cluster, None, name) for name in ("coordinator", "tablet-0"))
    assert f":{coordinator.api.port}/iceberg'" in admin.strom("lake", "status", "t")
    token = bearer(coordinator.token("admin"))
    snapshots = coordinator.get(route, token)["metadata"]["snapshots"]
    cluster.kill("coordinator")
    poll(lambda: tablet.status(route, token) == 200, "the tablet server does not load the table")
    assert tablet.get(route, token)["metadata"]["snapshots"] == snapshots != []
    assert len(tablet.get("namespaces/fluss/tables", token)["identifiers"]) == 1

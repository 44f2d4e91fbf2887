"""No HTTP route ignores `dry-run`: uploads apply it, and all others refuse it before anything changes."""

import json
import re

import pytest

import cli
import sql
from http_api import ANY_PORT, SPEC, Api
from registry_api import REGISTRY, Registry, record
from server import ROOT, Server

JSON = {"Content-Type": "application/json"}
ROWS = [{"k": 1, "p": "t"}]
REFUSAL = "dry-run is not supported"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    options = ANY_PORT | REGISTRY | {"strom.http.writes": "true", "strom.http.sql.write": "true"}
    with Server(tmp_path_factory.mktemp("dry")).with_options(options) as server:
        yield server.start()


def create(server, table):
    sql.create(server, table, ["k INT", "p STRING"], "--primary-key", "k,p", "--partition-by", "p")
    cli.write(server, "upsert", table, ROWS)


def filled(pattern):
    return re.sub("{.*?}", "t", re.sub("{database}|{namespace}", "fluss", pattern).replace("{version}", "1"))


def routes_in(source):
    """The routes of an API that docs/openapi.json does not describe."""
    routes = re.findall(r'\{"([A-Z]+)", "(.*?)"', (ROOT / "src/http" / source).read_text())
    assert len(routes) > 10
    return [(method, filled(pattern)) for method, pattern in routes]


def test_sql_does_not_run(server):
    create(server, "kept")
    api, statement = Api(server), {"sql": "DELETE FROM kept"}
    for query in ({"dry-run": "true"}, {"dry-run": ""}, {"dry-run": ["false", "1"]}, {"dry_run": "true"}, {"dryRun": "All"}):
        assert REFUSAL in api.change("POST", "sql", statement, 400, **query)
    assert cli.scan(server, "kept") == ROWS
    api.change("POST", "sql", statement, **{"dry-run": "false"})
    assert cli.scan(server, "kept") == []


def test_every_specified_route_applies_or_refuses_it(server):
    create(server, "t")
    api, applied = Api(server), []
    for pattern, operations in SPEC["paths"].items():
        for method in sorted(operations.keys() - {"parameters"}):
            body = json.dumps([*ROWS, {"k": 2, "p": "new"}]) if method == "post" else None
            status, response = api.call(method.upper(), filled(pattern), {"dry-run": "true"}, body, JSON)
            if status == 200:
                applied.append(f"{method} {pattern.split('/')[-1]}")
            else:
                assert (status, REFUSAL in response["error"]["message"]) == (400, True), (method, pattern, response)
    assert sorted(applied) == ["post delete", "post delete", "post preview", "post rows", "post rows"]
    assert cli.scan(server, "t") == ROWS
    assert [partition["name"] for partition in api.get("tables/fluss/t/partitions")["partitions"]] == ["t"]


def test_the_iceberg_catalog_refuses_it(server):
    for method, path in [*routes_in("iceberg/routes.cc"), ("POST", "oauth/tokens")]:
        status, _, body = Api(server).request(method, f"/iceberg/v1/{path}?dry-run=true")
        error = json.loads(body)["error"]
        assert (status, error["code"], REFUSAL in error["message"]) == (400, 400, True), (method, path)


def test_the_schema_registry_refuses_it(server):
    registry = Registry(server)
    registry.ok("POST", "/subjects/t/versions", {"schema": record("a")})
    for method, path in routes_in("schemas/routes.cc"):
        body = {"POST": {"schema": record("a", "b")}, "PUT": {"compatibility": "NONE"}}.get(method)
        status, error = registry.call(method, f"{path}?dry-run=true", body)
        assert status == 400 and REFUSAL in error["message"], (method, path, error)
    assert registry.ok("GET", "/subjects/t/versions") == [1]
    assert registry.ok("GET", "/config")["compatibilityLevel"] == "BACKWARD"

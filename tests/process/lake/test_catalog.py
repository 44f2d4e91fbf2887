"""The built-in Iceberg catalog of a secured server on S3: engines read exactly what their user may."""

import json
import subprocess
import types

import pytest

from catalog_site import ICEBERG, LAKE, VENDED, Catalog, bearer, filled_in, keys_in, pairs, start_engine, table_route
from installs import is_missing_artifact
from minio_server import ROOT_KEYS, Minio
from s3_access import listable, readable
from s3_relay import RejectingRelay
from secured import SECURED, User, UserApi, basic, start
from server import Server

SPARK = pytest.param("spark", marks=pytest.mark.full)
ROWS = [{"k": k, "v": f"v{k}"} for k in range(4)]
CHANGED = [(0, "new"), (2, "v2"), (3, "v3")]
# The names need quotes in SQL, and one is a prefix of the others.
KEYED, LOG, HIDDEN, PAIMON_KEYED, PAIMON_LOG = (f"my-db.order{end}" for end in ("", "-log", "2", "_paimon", "_paimon-log"))
LISTINGS = {
    "duckdb": "SELECT name FROM (SHOW ALL TABLES)",
    "clickhouse": "SHOW TABLES FROM strom",
    "pyiceberg": "rows = [{'name': t[1]} for n in catalog.list_namespaces() for t in catalog.list_tables(n)]",
    "spark": "rows = spark.sql('SHOW TABLES IN strom.`my-db`').selectExpr('tableName AS name')",
}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("catalog")
    with Minio(directory / "minio") as minio, Server(directory) as server:
        start(server.with_options(SECURED | minio.start().options()))
        admin = User(server, "admin")
        admin.strom("database", "create", "my-db")
        key = ["--primary-key", "k"]
        tables = {KEYED: ICEBERG + key, LOG: ICEBERG, HIDDEN: ICEBERG, PAIMON_KEYED: LAKE + key, PAIMON_LOG: LAKE}
        for name, options in tables.items():
            admin.fill(name, ROWS, *options)
            admin.strom("lake", "sync", name)
            admin.grant("alice", "describe" if name == HIDDEN else "read", "--table", name)
        for name in (KEYED, PAIMON_KEYED):
            admin.write(name, [{"k": 0, "v": "new"}], "upsert")
            admin.write(name, [{"k": 1}], "delete")
            admin.strom("lake", "sync", name)
        yield types.SimpleNamespace(server=server, minio=minio, admin=admin, alice=Catalog(server, "alice"))
        server.stop()


def snippet(site, table, engine):
    return filled_in(User(site.server, "alice").strom("lake", "status", table, "--engine", engine), "alice")


@pytest.mark.parametrize("name", ["duckdb", "pyiceberg", "clickhouse", SPARK])
def test_an_engine_runs_its_snippet_and_reads_exactly_what_the_user_may(site, name):
    keyed, log, hidden = (snippet(site, table, name) for table in (KEYED, LOG, HIDDEN))
    with start_engine(name, site.minio.environment()) as engine:
        assert pairs(engine.rows(keyed)) == CHANGED
        assert pairs(engine.rows(log)) == pairs(ROWS)
        assert "not authorized to READ" in engine.failure(hidden)
        assert "its lake format is paimon" in engine.failure(log.replace("order-log", "order_paimon"))
        listed = [row["name"].removeprefix("my-db.") for row in engine.rows(keyed + LISTINGS[name]) if "name" in row]
        assert sorted(listed) == ["order", "order-log"]


@pytest.mark.parametrize("name", [pytest.param("pypaimon", marks=pytest.mark.full), "clickhouse", SPARK])
def test_paimon_tables_are_read_by_path(site, name):
    try:
        log = snippet(site, PAIMON_LOG, name)
    except subprocess.CalledProcessError as failure:
        if not is_missing_artifact(failure):
            raise
        pytest.skip("the Maven repository lacks Paimon's Spark connector")
    with start_engine(name, site.minio.environment()) as engine:
        assert pairs(engine.rows(log)) == pairs(ROWS)
        if name == "clickhouse":
            assert "valid values: pypaimon, spark\n" in site.admin.failure("lake", "status", PAIMON_KEYED, "--engine", name)
        else:
            assert pairs(engine.rows(snippet(site, PAIMON_KEYED, name))) == CHANGED


@pytest.mark.full
@pytest.mark.parametrize("name", ["duckdb", "pyiceberg", "spark"])
def test_deletion_vectors_are_read_through_the_catalog(site, name):
    table, admin = f"fluss.vectors_{name}", site.admin
    admin.fill(table, ROWS + [{"k": k, "v": ""} for k in range(4, 10)], *ICEBERG, "--primary-key", "k")
    admin.strom("lake", "sync", table)
    admin.strom("table", "alter", table, "--set", "iceberg.format-version=3")
    admin.write(table, [{"k": 0, "v": "new"}], "upsert")
    admin.write(table, [{"k": 1}], "delete")
    admin.strom("lake", "sync", table)
    assert any(key.endswith(".puffin") for key in site.minio.objects(f"root/warehouse/fluss/vectors_{name}/"))
    assert "valid values: duckdb, pyiceberg, spark\n" in admin.failure("lake", "status", table, "--engine", "clickhouse")
    with start_engine(name, site.minio.environment()) as engine:
        found = engine.rows(filled_in(admin.strom("lake", "status", table, "--engine", name), "admin"))
    assert pairs(found) == CHANGED + [(k, "") for k in range(4, 10)]
    admin.strom("table", "drop", table)


@pytest.mark.full
def test_a_spark_session_sees_later_commits(site):
    table, admin = "fluss.growing", site.admin
    admin.fill(table, ROWS[:1], *ICEBERG)
    admin.strom("lake", "sync", table)
    query = filled_in(admin.strom("lake", "status", table, "--engine", "spark"), "admin")
    with start_engine("spark", site.minio.environment()) as engine:
        assert pairs(engine.rows(query)) == pairs(ROWS[:1])
        admin.write(table, ROWS[1:], "append")
        admin.strom("lake", "sync", table)
        assert pairs(engine.rows(query)) == pairs(ROWS)
    admin.strom("table", "drop", table)


def test_all_outputs_have_the_same_snippets_and_no_secret(site):
    for table in (KEYED, PAIMON_LOG):
        engines = UserApi(site.server, "admin").get(f"tables/{table.replace('.', '/')}/engines")
        assert json.loads(site.admin.strom("lake", "status", table, "-o", "json"))["tables"][0]["engines"] == engines
        text = site.admin.strom("lake", "status", table)
        assert text.startswith(f"table        {table}\n") and all(one["code"] in text for one in engines["snippets"])
        assert ROOT_KEYS.access not in text and ROOT_KEYS.secret not in text
    assert "'https://lb/a/iceberg'" in site.admin.strom("lake", "status", KEYED, "--catalog-url", "https://lb/a/iceberg/")
    for url in ("lb", "http://", "http://a:b@lb", "http://lb/'"):
        assert "invalid catalog URL" in site.admin.failure("lake", "status", KEYED, "--catalog-url", url)


@pytest.mark.needs_minio("access policies")
def test_vended_credentials_read_one_table_and_write_nothing(site):
    admin, own = Catalog(site.server, "admin"), "root/warehouse/my-db/order/"
    assert "s3.access-key-id" not in str(admin.get(table_route(KEYED)))
    [refreshed] = site.alice.get(f"{table_route(KEYED)}/credentials")["storage-credentials"]
    for keys in (keys_in(admin.get(table_route(KEYED), VENDED)["config"]), keys_in(refreshed["config"])):
        assert keys.access != ROOT_KEYS.access and readable(site.minio, keys) == set(site.minio.objects(own))
        assert [listable(site.minio, keys, prefix) for prefix in (own, own[:-1], "root/", "")] == [True, False, False, False]
        for method, key in [("PUT", "new"), ("PUT", "metadata/version-hint.text"), ("DELETE", "metadata/version-hint.text")]:
            assert site.minio.request(method, f"/strom/{own}{key}", keys=keys)[0] == 403


def test_listings_and_errors_do_not_reveal_other_tables(site):
    alice, nobody = site.alice, Catalog(site.server, "nobody")
    assert (alice.get("namespaces")["namespaces"], nobody.get("namespaces")["namespaces"]) == ([["my-db"]], [])
    for route in ("namespaces/my-db", "namespaces/my-db/tables", "namespaces?parent=my-db", "namespaces/absent/tables"):
        assert nobody.error(404, route).startswith("NoSuchNamespaceException")
    for route in (table_route(HIDDEN), table_route("my-db.absent")):
        assert alice.error(403, route).startswith("ForbiddenException") and alice.error(403, f"{route}/credentials")
        assert (alice.status(route, method="HEAD"), alice.status(f"{route}/metrics", method="POST")) == (403, 403)


def test_every_endpoint_is_served_behind_the_guards_of_the_http_port(site):
    anonymous, endpoints = Catalog(site.server), site.alice.get("config?warehouse=any")["endpoints"]
    assert len(endpoints) == 8
    for method, pattern in map(str.split, endpoints):
        route = pattern.removeprefix("/v1/{prefix}/").format(namespace="my-db", table="order")
        assert site.alice.send(method, route, "{}" if method == "POST" else None)[0] == (200 if method == "GET" else 204)
        assert anonymous.status(route, method=method) == 401
    assert anonymous.error(401, "config").startswith("NotAuthorizedException")
    for method, route in [("GET", "config"), ("POST", "oauth/tokens")]:
        assert "strom.http.allowed-hosts" in site.alice.error(403, route, {"Host": "other.example"}, method)
        assert site.alice.error(403, route, {"Sec-Fetch-Site": "cross-site"}, method)


def test_writes_and_invalid_requests_are_refused(site):
    admin, table = Catalog(site.server, "admin"), table_route(KEYED)
    posts = ["namespaces", "namespaces/my-db/tables", "namespaces/my-db/register", table, "tables/rename", "transactions/commit"]
    for method, route in [*(("POST", route) for route in posts), ("DELETE", table), ("DELETE", "namespaces/my-db")]:
        assert "read-only" in admin.error(403, route, method=method)
    for name in ("my-db.absent", "absent.t", "my-db%1Forder.files", "my-db.%2E%2E%2Fmy-db%2Forder", "my-db.%FF"):
        assert admin.error(404, table_route(name)).startswith("NoSuchTableException")
    for route in (f"{table}?snapshots=some", "namespaces?pageSize=0", "namespaces?pageToken=%2F"):
        assert "invalid parameter" in admin.error(400, route)
    assert admin.error(400, f"{table}/metrics", method="POST") and admin.error(405, table, method="PUT")
    assert admin.error(404, "namespaces/my-db/views") and admin.status(table_route(PAIMON_LOG), method="HEAD") == 404


def test_pages_add_up_to_the_whole_list(site):
    admin = Catalog(site.server, "admin")
    assert admin.tables("my-db") == ["order", "order-log", "order2"]
    for route, member in [("namespaces", "namespaces"), ("namespaces/my-db/tables", "identifiers")]:
        for size in (1, 2, 3):
            found, token = [], ""
            while token is not None:
                page = admin.get(f"{route}?pageSize={size}&pageToken={token}")
                assert 0 < len(page[member]) <= size
                found, token = found + page[member], page["next-page-token"]
            assert found == admin.get(f"{route}?pageSize=1")[member]


def test_a_token_follows_its_users_acls_password_and_removal(site, tmp_path):
    catalog, route, file = Catalog(site.server), table_route(KEYED), tmp_path / "password"
    file.touch(0o600)
    file.write_text("a b+c&d:%41")
    site.admin.strom("user", "create", "erin", "--new-password-file", file)
    first = catalog.token("erin", file.read_text())
    exchange = {"grant_type": "urn:ietf:params:oauth:grant-type:token-exchange", "subject_token": first}
    token = bearer(catalog.grant(bearer(first), **exchange)[1]["access_token"])
    assert catalog.grant(basic("admin"), **exchange)[1]["error"] == "invalid_grant"
    site.admin.grant("erin", "read", "--table", KEYED)
    assert (catalog.status(route, token), catalog.api.request("GET", "/api/v1/tables", None, token)[0]) == (200, 401)
    site.admin.revoke("erin", "read", "--table", KEYED)
    assert catalog.status(route, token) == 403
    file.write_text("another password")
    site.admin.strom("user", "passwd", "erin", "--new-password-file", file)
    assert "request a new one" in catalog.error(401, route, token) and catalog.grant(**exchange)[0] == 401
    assert {catalog.status(route, token) for _ in range(11)} == {401}
    token = bearer(catalog.token("erin", file.read_text()))
    site.admin.strom("user", "drop", "erin")
    assert catalog.status("config", token) == 401


def test_the_token_endpoint_shares_the_login_limit(site):
    catalog = Catalog(site.server)
    token = bearer(catalog.token("dave"))
    assert catalog.grant(grant_type="password")[1]["error"] == "unsupported_grant_type"
    assert (catalog.grant()[0], catalog.grant(basic("dave"))[0]) == (401, 200)
    assert [catalog.grant(client_id="dave", client_secret="wrong")[0] for _ in range(11)] == [401] * 10 + [429]
    assert catalog.error(429, "config", basic("dave")) and catalog.status("config", token) == 200


def vending_issues(site):
    reasons = UserApi(site.server, "admin").get("cluster")["health"]["reasons"]
    return sum("vends no S3 credentials" in reason for reason in reasons)


@pytest.mark.parametrize(
    ("option", "value", "reason"),
    [("strom.s3.client-tokens", "false", "client-tokens"), ("strom.s3.session-policies", "false", "session-policies"),
     ("s3.assumed.role.sts.endpoint", None, "HTTP 400")],
)
def test_without_sts_a_table_loads_without_credentials(site, option, value, reason):
    with RejectingRelay(site.minio, lambda _: (400, "InvalidAction")) as relay:
        site.admin.strom("cluster", "config", "--set", f"datalake.iceberg.{option}={value or relay.endpoint}")
        try:
            loaded = site.alice.get(table_route(KEYED), VENDED)
            assert reason in loaded["config"]["strom.vending-error"] and "s3.access-key-id" not in str(loaded)
            assert reason in site.alice.error(403, f"{table_route(KEYED)}/credentials")
            assert vending_issues(site) == (0 if value else 1)
        finally:
            site.admin.strom("cluster", "config", "--unset", f"datalake.iceberg.{option}")
    assert site.alice.get(table_route(KEYED), VENDED)["storage-credentials"]
    assert vending_issues(site) == 0


@pytest.mark.needs_minio("temporary credentials")
def test_the_warehouse_is_read_with_the_catalogs_own_keys(site):
    config = site.alice.get(table_route(KEYED), VENDED)["config"]
    names = ("s3.access-key-id", "s3.secret-access-key", "s3.session-token")
    site.admin.strom("cluster", "config", *(f"--set=datalake.iceberg.{name}={config[name]}" for name in names))
    try:
        assert [site.alice.status(table_route(name)) for name in (KEYED, LOG)] == [200, 500]
    finally:
        site.admin.strom("cluster", "config", *(f"--unset=datalake.iceberg.{name}" for name in names))


def test_metadata_cannot_direct_credentials_to_another_table(site):
    loaded, credentials = site.alice.get(table_route(LOG)), f"{table_route(LOG)}/credentials"
    file, other = loaded["metadata-location"].removeprefix("s3:/"), site.minio.root("root/warehouse/my-db/order2")
    original = site.minio.request("GET", file)[1]
    try:
        for change, status in [({"location": other}, 400), ({"properties": {"write.data.path": other}}, 403)]:
            site.minio.request("PUT", file, body=json.dumps(loaded["metadata"] | change).encode())
            assert other in site.alice.error(status, credentials)
    finally:
        site.minio.request("PUT", file, body=original)


@pytest.mark.full
def test_a_table_among_remote_logs_gets_no_credentials(site, make_server):
    server = start(make_server(SECURED | site.minio.options("mixed") | {"datalake.iceberg.warehouse": site.minio.root("mixed")}))
    User(server, "admin").strom("database", "create", "log")
    User(server, "admin").strom("table", "create", "log.fluss", "--column", "k INT", *ICEBERG)
    assert "may hold remote logs" in Catalog(server, "admin").error(403, f"{table_route('log.fluss')}/credentials")


@pytest.mark.full
def test_a_store_that_hangs_gives_an_error_and_listings_go_on(site):
    site.minio.pause()
    try:
        assert "from the warehouse" in site.alice.error(503, table_route(KEYED))
        assert site.alice.tables("my-db") == ["order", "order-log"]
    finally:
        site.minio.resume()
    site.server.wait_for(lambda: site.alice.status(table_route(KEYED)) == 200, "did not load the table again")

"""The HTTP listener of a secured server: logins, permissions per route, cross-site requests, TLS and secrets."""

import itertools
import json
import re
import shutil
import ssl

import pytest

import wire
from harness import error_of, poll
from http_api import ANY_PORT, SPEC, Api
from ports import free_port
from roles import Role
from secured import ACCOUNTS, CANARY, SECURED, User, UserApi, basic, make_secrets, password, start
from server import ROOT, Server
from stores import STORE_ADDRESS, Store

ACT_AS, CHECK_READ, AUTHORIZATION = 20030, 20031, 48
ROW = {"k": 7, "v": "confidential"}
QUERIES = {"lookup": "?key=7", "group": "?id=readers", "subject": "?name=orders-value"}
READING_POSTS = {"sql": {"sql": "SELECT 1"}, "lookup": {"keys": [7]}}
FOREIGN_SECRETS = {
    "datalake.iceberg.header.Authorization": f"Bearer {CANARY}",
    "datalake.paimon.uri": f"jdbc:mysql://user:{CANARY}@localhost/catalog",
    "datalake.paimon.fs.azure.account.key.name": CANARY,
    "strom.zookeeper.digest.password": CANARY,
}
# Which of the permissions in the OpenAPI file each user has for fluss.orders. Peer is internal on the internal listener only.
LOGGED_IN = {"none", "login", "filtered"}
PERMISSIONS = {
    None: {"none"},
    "nobody": LOGGED_IN,
    "peer": LOGGED_IN,
    "bob": LOGGED_IN | {"DESCRIBE table"},
    "alice": LOGGED_IN | {"DESCRIBE table", "READ table"},
    "carol": LOGGED_IN | {"DESCRIBE table", "DESCRIBE cluster", "DESCRIBE group", "DESCRIBE subject"},
    "admin": LOGGED_IN | {"DESCRIBE table", "READ table", "DESCRIBE cluster", "DESCRIBE group", "DESCRIBE subject"},
}


def populate(target, ca=None):
    admin = User(target, "admin", ca)
    admin.strom("database", "create", "hr")
    admin.fill("orders", [ROW], "--primary-key", "k")
    admin.fill("orders2", [ROW])
    admin.fill("hr.salaries", [ROW])
    admin.grant("alice", "read", "--table", "fluss.orders")
    admin.grant("bob", "describe", "--table", "fluss.orders")
    admin.grant("carol", "describe", "--cluster")


@pytest.fixture(scope="module", params=["SASL", "PLAINTEXT"])
def secured(request, tmp_path_factory):
    """The parameter is the protocol of the internal listener, through which the API reads."""
    with Server(tmp_path_factory.mktemp("secured")) as server:
        server.internal_port = free_port()
        listeners = {
            "bind.listeners": f"CLIENT://localhost:{server.port},FLUSS://localhost:{server.internal_port}",
            "security.protocol.map": f"CLIENT:SASL,FLUSS:{request.param}",
            **({"strom.internal.principals": "User:peer"} if request.param == "SASL" else {}),
        }
        server.with_options({"strom.http.writes": "true"})
        start(server.with_options(SECURED | FOREIGN_SECRETS | listeners | {"strom.logging.level": "debug"}))
        populate(server)
        yield server
        assert CANARY not in server.text()


def check_every_route(api, user):
    for (pattern, item), method in itertools.product(SPEC["paths"].items(), ["get", "post"]):
        name = pattern.rsplit("/", 1)[1]
        if method not in item or (method == "post" and name not in READING_POSTS):
            continue
        path = pattern.format(database="fluss", table="orders") + (QUERIES.get(name, "") if method == "get" else "")
        body = json.dumps(READING_POSTS[name]) if method == "post" else None
        status, headers, content = api.request(method.upper(), path, body, {"Content-Type": "application/json"})
        expected = 200 if item[method]["x-permission"] in PERMISSIONS[user] else 403 if user else 401
        if name == "records" and expected == 200:
            expected = 400  # The table is not a topic.
        assert status == expected, (user, path, content)
        assert ("WWW-Authenticate" in headers) == (status == 401)
        assert (b"confidential" in content) == (status == 200 and item[method]["x-permission"] == "READ table")
        assert status != 200 or b'"missing":["' not in content, (user, path, content)
    for asset in ["/", "/index.html", "/app.js"]:
        assert api.request("GET", asset)[0] == (200 if user else 401)


def test_the_specification_has_every_route():
    foreign = ("schemas", "iceberg")  # Confluent and Iceberg specify these routes.
    source = "".join(path.read_text() for path in (ROOT / "src/http").rglob("*.cc") if path.parent.name not in foreign)
    routes = set(re.findall(r'(?:\{|"[A-Z]+",\s+)"(/[^"]+)",', source))
    assert routes == set(SPEC["paths"])


@pytest.mark.parametrize("user", PERMISSIONS)
def test_every_route_needs_its_permission(secured, user):
    check_every_route(UserApi(secured, user), user)


@pytest.mark.parametrize("user", PERMISSIONS)
def test_every_change_needs_its_permission(secured, user):
    """A permitted request fails later, on its unknown parameter or because the table exists, so nothing changes."""
    api = UserApi(secured, user)
    for pattern, item in SPEC["paths"].items():
        for method in set(item) - {"get"} if pattern.rsplit("/", 1)[1] not in READING_POSTS else []:
            path = pattern.format(database="fluss", table="orders", partition="p", pipeline="p")
            permitted = user == "admin" or item[method]["x-permission"] in PERMISSIONS[user]
            refusal = 403 if user else 401
            if item[method]["operationId"] == "createTable":
                body = {"database": "fluss", "table": "orders", "columns": [{"name": "k", "type": "INT"}]}
                api.change("POST", path, body, 409 if permitted else refusal)
            else:
                api.change(method.upper(), path, {}, 400 if permitted else refusal, unknown="1")


def test_lists_show_only_what_the_user_may_describe(secured):
    everything = ["fluss.orders", "fluss.orders2", "hr.salaries"]
    for user, visible in {"nobody": [], "alice": ["fluss.orders"], "bob": ["fluss.orders"], "carol": everything}.items():
        api = UserApi(secured, user)
        listed = api.get("tables", usage="true")
        assert [f"{table['database']}.{table['table']}" for table in listed["tables"]] == visible, user
        assert (listed["total"], listed["missing"]) == (len(visible), [])
        assert all(table["state"] == "ok" for table in listed["tables"])
        assert api.get("databases")["databases"] == sorted({name.split(".")[0] for name in visible})
        session = api.get("session")
        assert (session["user"], session["describe_cluster"]) == (user, user == "carol")
    alice = UserApi(secured, "alice")
    hidden, absent = (alice.error(403, f"tables/hr/{name}") for name in ("salaries", "bonuses"))
    assert hidden.replace("salaries", "bonuses") == absent


def test_a_cursor_of_another_table_reads_nothing(secured):
    cursor = UserApi(secured, "admin").get("tables/hr/salaries/rows")["cursor"]
    status, _, content = UserApi(secured, "alice").request("GET", f"/api/v1/tables/fluss/orders/rows?cursor={cursor}")
    assert status in (400, 404), content


def test_secrets_are_hidden_from_the_super_user_too(secured):
    """UserApi and User fail on any canary."""
    shown = {option["key"]: option["value"] for option in UserApi(secured, "admin").get("config")["options"]}
    assert {shown[key] for key in [*FOREIGN_SECRETS, "security.sasl.plain.credentials"]} == {"******"}
    with User(secured, "admin").client() as client:
        assert CANARY not in str(client.configs())


def test_other_sites_may_only_link_to_the_console(secured):
    api = UserApi(secured, "admin")
    for site in ["cross-site", "same-site"]:
        link = {"Sec-Fetch-Site": site, "Sec-Fetch-Dest": "document"}
        assert [api.request("GET", path, headers=link)[0] for path in ["/", "/api/v1/tables", "/metrics"]] == [200, 403, 403]
        assert api.request("GET", "/app.js", headers={"Sec-Fetch-Site": site, "Sec-Fetch-Dest": "script"})[0] == 403
        assert api.sql("SELECT 1", **link)[0] == 403
    assert api.request("GET", "/api/v1/tables", headers={"Sec-Fetch-Site": "same-origin"})[0] == 200
    assert api.request("GET", "/api/v1/tables", headers={"Host": "rebound.example"})[0] == 403


def test_acting_as_a_user_is_for_servers_and_final(secured):
    with User(secured, "admin").client() as client:
        assert error_of(lambda: client.call(ACT_AS, wire.text(1, "alice"))).code == AUTHORIZATION
    peer = User(secured, "peer")
    peer.port = secured.internal_port
    with peer.client() if "FLUSS:SASL" in secured.options["security.protocol.map"] else wire.Client(peer.port) as client:
        assert "needs a principal" in error_of(lambda: client.call(ACT_AS, wire.text(1, ""))).message
        client.call(CHECK_READ, wire.blob(1, wire.path("hr.salaries")))
        client.call(ACT_AS, wire.text(1, "alice"))
        client.call(wire.API_VERSIONS, wire.text(1, "test") + wire.text(2, "1"))
        client.call(CHECK_READ, wire.blob(1, wire.path("fluss.orders")))
        assert error_of(lambda: client.call(CHECK_READ, wire.blob(1, wire.path("hr.salaries")))).code == AUTHORIZATION
        assert error_of(lambda: client.call(ACT_AS, wire.text(1, "admin"))).code == AUTHORIZATION


def test_failed_logins_are_limited_and_audited(make_server):
    server = start(make_server(SECURED | {"strom.security.login.max-failures": 3}))
    api = UserApi(server, None)

    def attempt(headers):
        status, document = api.call("GET", "session", headers=headers)
        return status, document.get("error", {}).get("message")

    for header in ["Basic", "Basic !!!!", "Bearer abcd", "Basic YWxpY2U=", "Basic " + "QUFB" * 1500]:
        assert attempt({"Authorization": header})[0] == 401
    wrong = attempt(basic("alice", f"wrong-{CANARY}"))
    assert wrong[0] == 401
    assert attempt(basic("mallory")) == wrong
    assert [attempt(basic("alice", ""))[0] for _ in range(3)] == [401, 401, 429]
    assert attempt(basic("alice"))[0] == 429
    assert "too many failed logins" in User(server, "alice").failure("database", "list", "--timeout", "1s")
    assert attempt(basic("bob"))[0] == 200
    UserApi(server, "bob").error(403, "config")
    for line in [r"login failed.*alice.*HTTP", r"denied.*User:bob.*/api/v1/config"]:
        poll(lambda line=line: re.search(line, server.text()), f"the audit log lacks {line}")
    assert CANARY not in server.text()


def test_changes_of_users_and_rules_apply_to_the_next_request(make_server, tmp_path):
    server = start(make_server(SECURED))
    admin, api, rows = User(server, "admin"), UserApi(server, "erin"), "/api/v1/tables/fluss/t/rows"
    admin.fill("t", [ROW])
    (tmp_path / "old").write_text(password("erin"))
    (tmp_path / "new").write_text("another password")
    for status, step in [
        (403, lambda: admin.strom("user", "create", "erin", "--new-password-file", tmp_path / "old")),
        (403, lambda: admin.grant("erin", "read", "--table", "fluss.t", "--host", "192.0.2.1")),
        (200, lambda: admin.grant("erin", "read", "--table", "fluss.t", "--host", "127.0.0.1")),
        (403, lambda: admin.revoke("erin", "read", "--table", "fluss.t", "--host", "127.0.0.1")),
        (401, lambda: admin.strom("user", "passwd", "erin", "--new-password-file", tmp_path / "new")),
    ]:
        step()
        assert api.request("GET", rows)[0] == status


def test_a_login_is_needed_whenever_a_listener_is_restricted(make_server, tmp_path):
    without_acls = start(make_server(SECURED | {"authorizer.enabled": "false", "strom.http.metrics.public": "true"}))
    assert [UserApi(without_acls, None).request("GET", path)[0] for path in ["/api/v1/config", "/metrics"]] == [401, 200]
    assert UserApi(without_acls, "nobody").get("session")["describe_cluster"]
    certificate, ca = make_secrets(tmp_path / "secrets")
    listeners = {"security.ssl.enabled.listeners": "FLUSS", "security.ssl.client-auth.listeners": "FLUSS"}
    api = UserApi(start(make_server(ANY_PORT | certificate | listeners)), None, ca=ca)
    assert [api.request("GET", path)[0] for path in ["/api/v1/tables", "/metrics", "/ready"]] == [401, 401, 200]


def test_a_single_server_with_only_mtls_serves_its_http_users(make_server, tmp_path):
    certificate, ca = make_secrets(tmp_path / "secrets")
    listeners = {"security.ssl.enabled.listeners": "FLUSS", "security.protocol.map": "FLUSS:mTLS"}
    server = start(make_server(ACCOUNTS | ANY_PORT | certificate | listeners))
    assert [UserApi(server, user, ca=ca).request("GET", "/api/v1/config")[0] for user in ["admin", "nobody"]] == [200, 403]
    assert UserApi(server, "nobody", ca=ca).request("GET", "/api/v1/tables")[0] == 200


def test_an_open_server_has_no_user(make_server):
    session = UserApi(make_server(ANY_PORT).start(), "anyone").get("session")
    assert (session["user"], session["describe_cluster"]) == (None, True)


def test_https_follows_the_listeners_and_reloads_its_certificate(make_server, tmp_path):
    assert "security.ssl.certificate.path is not set" in make_server(ANY_PORT | {"strom.http.tls": "true"}).refusal()
    certificate, ca = make_secrets(tmp_path / "first")
    tls = {"security.ssl.enabled.listeners": "FLUSS", "security.ssl.reload.interval": "50ms"}
    server = start(make_server(SECURED | certificate | tls))
    populate(server, ca)
    api = UserApi(server, "alice", ca=ca)
    check_every_route(api, "alice")
    assert "connect with https://" in Api(server).error(400, "tables")

    _, second_ca = make_secrets(tmp_path / "second")
    renewed = UserApi(server, "alice", ca=second_ca)
    shutil.copytree(tmp_path / "second", tmp_path / "first", dirs_exist_ok=True)

    def serves_the_new_certificate():
        try:
            return renewed.request("GET", "/ready")[0] == 200
        except ssl.SSLCertVerificationError:
            return False

    poll(serves_the_new_certificate, "the certificate was not reloaded")
    assert renewed.sql("SELECT v FROM orders")[1]["rows"] == [["confidential"]]


@pytest.mark.full
@pytest.mark.parametrize("protocol", ["SASL", "mTLS"])
def test_every_process_of_a_cluster_applies_the_permissions(tmp_path, protocol):
    certificate, ca = make_secrets(tmp_path / "secrets")
    login = {"client.security.protocol": "SASL", "client.security.sasl.username": "peer"}
    login["client.security.sasl.password"] = password("peer")
    options = ACCOUNTS | ANY_PORT | certificate | (login if protocol == "SASL" else {"strom.internal.principals": "strom-server"})
    options |= {"security.protocol.map": f"CLIENT:SASL,FLUSS:{protocol}", "security.ssl.enabled.listeners": "FLUSS"}
    with Store(tmp_path) as store:
        options[STORE_ADDRESS] = store.address
        with (
            Role(tmp_path / "coordinator", "coordinator", options) as coordinator,
            Role(tmp_path / "tablet", "tablet", options | {"tablet-server.id": 0}) as tablet,
        ):
            for role in (coordinator, tablet):
                role.with_options({"bind.listeners": f"CLIENT://localhost:{role.port},FLUSS://localhost:0"}).start()
            poll(lambda: UserApi(tablet, None, ca=ca).request("GET", "/ready")[0] == 200, "the tablet server is not ready")
            populate(tablet)
            poll(lambda: UserApi(tablet, "carol", ca=ca).get("session")["describe_cluster"], "the ACLs have not arrived")
            for role in (coordinator, tablet):
                for user in PERMISSIONS:
                    check_every_route(UserApi(role, user, ca=ca), user)

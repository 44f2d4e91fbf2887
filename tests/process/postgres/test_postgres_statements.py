"""An operator lists and cancels SQL statements, with `strom statement`, over HTTP and in SQL. The server has one query worker."""

import contextlib
import json
import re
import struct

import pytest

import cli
import secured
from cluster import Cluster
from harness import poll
from http_api import ANY_PORT, Api
from port_site import ENDLESS
from postgres_port import LISTEN, SYNC, RawClient, bind, connect, describe, parse, port_of, query
from secured import SECURED, User, UserApi, password
from server import Server

OPTIONS = {"strom.http.writes": "true", "strom.sql.max-workers": 1, "strom.sql.queue.timeout": "5min"}
OPTIONS |= {"strom.http.sql.timeout": "5min"}
CANCELLED = ["E ERROR 57014", "Z I"]
OPERATOR = "carol"  # has ALTER on the cluster


def process_id(client):
    return struct.unpack_from("!i", client.key)[0]


def outcome(client):
    """Returns the last two messages of the statement that was sent."""
    return client.exchange()[-2:]


class Site(contextlib.ExitStack):
    def __init__(self, server):
        super().__init__()
        self.server = server

    def user(self, name=OPERATOR):
        return User(self.server, name)

    def api(self, name=OPERATOR):
        return UserApi(self.server, name)

    def session(self, name, **parameters):
        client = self.enter_context(RawClient(port_of(self.server.text())))
        return client.log_in("fluss", name, password(name), **parameters)

    def connect(self, name=OPERATOR):
        return self.enter_context(connect(port_of(self.server.text()), "fluss", name, password=password(name)))

    def listed(self, *flags, by=OPERATOR):
        return json.loads(self.user(by).strom("statement", "list", "--output", "json", *flags))["statements"]

    def await_statement(self, sql, state):
        def matching():
            return [one for one in self.api().get("statements")["statements"] if (one["sql"], one["state"]) == (sql, state)]

        poll(matching, f"{sql} is not {state}")
        return int(matching()[0]["id"])

    def start(self, name, state="active", sql=ENDLESS, **parameters):
        client = self.session(name, **parameters).send(query(sql))
        assert self.await_statement(sql, state) == process_id(client)
        return client

    def post(self, name, sql):
        """Returns the connection, whose response is outstanding."""
        connection = self.enter_context(contextlib.closing(self.api(name).connect()))
        headers = {"Content-Type": "application/json", **secured.basic(name)}
        connection.request("POST", "/api/v2/sql", json.dumps({"sql": sql}), headers)
        return connection

    def await_metrics(self, running, queued):
        def gauges():
            page = self.api("admin").request("GET", "/metrics")[2].decode()
            return [float(re.search(rf"^strom_sql_{name}_statements (\S+)$", page, re.M)[1]) for name in ("running", "queued")]

        poll(lambda: gauges() == [running, queued], f"expected {running} running and {queued} queued statements")


@pytest.fixture(scope="module")
def secured_server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("server")).with_options(SECURED | LISTEN | OPTIONS) as server:
        admin = User(secured.start(server), "admin")
        for name in ("alice", "bob"):
            admin.grant(name, "read", "--database", "fluss")
        admin.grant("bob", "describe", "--cluster")
        admin.grant(OPERATOR, "alter", "--cluster")
        yield server


@pytest.fixture
def site(secured_server):
    with Site(secured_server) as made:
        yield made
    poll(lambda: made.listed("--all") == [], "a closed session is listed")
    made.await_metrics(running=0, queued=0)


def test_running_and_queued_statements_are_listed_and_cancelled(site):
    texts = [ENDLESS, f"{ENDLESS} -- second", f"{ENDLESS} -- third"]
    first = site.start("alice", application_name="report")
    site.await_metrics(running=1, queued=0)
    second = site.start("bob", "queued", texts[1])
    third = site.post("alice", texts[2])
    ids = [process_id(first), process_id(second), site.await_statement(texts[2], "queued")]
    site.await_metrics(running=1, queued=2)
    expected = [
        (ids[0], "alice", "active", "postgres", texts[0]),
        (ids[1], "bob", "queued", "postgres", texts[1]),
        (ids[2], "alice", "queued", "http", texts[2]),
    ]
    ports = [client.getsockname()[1] for client in (first.socket, second.socket, third.sock)]
    for listed in (site.listed(), site.api().get("statements")["statements"]):
        assert [(int(one["id"]), one["user"], one["state"], one["interface"], one["sql"]) for one in listed] == expected
        assert [int(one["client"].rpartition(":")[2]) for one in listed] == ports
        assert {one["server"] for one in listed} == {f"localhost:{site.server.port}"}
        assert (listed[0]["database"], listed[0]["application"]) == ("fluss", "report")

    assert site.api().change("POST", "statements/cancel", {"id": str(ids[1])}) == {"warnings": []}
    assert outcome(second) == CANCELLED
    site.await_metrics(running=1, queued=1)
    assert site.user().strom("statement", "cancel", ids[0]) == f"cancelled statement {ids[0]}\n"
    assert outcome(first) == CANCELLED
    site.await_statement(texts[2], "active")
    site.await_metrics(running=1, queued=0)
    done = site.user().strom("statement", "cancel", ids[2], "--output", "json")
    assert json.loads(done) == {"id": ids[2], "cancelled": True}
    response = third.getresponse()
    assert (response.status, json.load(response)["error"]["message"]) == (504, "the query was cancelled")
    site.await_metrics(running=0, queued=0)
    assert site.listed() == []
    assert "D [b'3']" in first.exchange(query("SELECT count(*) FROM range(3)"))


def test_ending_a_session_closes_its_connection(site):
    busy, idle = site.start("alice"), site.session("bob")
    ended = site.user().strom("statement", "cancel", process_id(busy), "--end-session")
    assert ended == f"ended session {process_id(busy)}\n"
    assert site.api().change("POST", "statements/cancel", {"id": str(process_id(idle)), "end_session": True}) == {"warnings": []}
    assert [busy.fatal()[0], idle.fatal()[0]] == ["57P01", "57P01"]
    site.await_metrics(running=0, queued=0)


def test_an_idle_session_is_listed_on_request_and_survives_a_cancel(site):
    client = site.session("alice")
    client.exchange(query("SELECT 1"))
    assert site.listed() == site.api().get("statements")["statements"] == []
    for listed in (site.listed("--all"), site.api().get("statements", all="true")["statements"]):
        assert [(one["state"], one["sql"]) for one in listed] == [("idle", "SELECT 1")]
    warning = f"session {process_id(client)} is idle, so nothing was cancelled"
    done = site.user().run("statement", "cancel", process_id(client), "--output", "json")
    assert warning in done.stderr and json.loads(done.stdout) == {"id": process_id(client), "cancelled": False}
    assert warning in site.api().change("POST", "statements/cancel", {"id": str(process_id(client))})["warnings"][0]
    assert "D [b'2']" in client.exchange(query("SELECT 2"))


def test_a_cancel_ends_the_query_of_a_paused_cursor(site):
    client = site.session("alice")
    assert "D [b'0']" in client.exchange(query("BEGIN; DECLARE c CURSOR FOR SELECT * FROM range(1000000000000000); FETCH c"))
    assert [one["state"] for one in site.listed()] == ["idle in transaction"]
    site.await_metrics(running=1, queued=0)
    assert "open cursors" in site.user().run("statement", "cancel", process_id(client)).stderr
    site.await_metrics(running=0, queued=0)
    assert client.exchange(query("FETCH c"))[-2:] == ["E ERROR 57014", "Z E"]
    assert [one["state"] for one in site.listed()] == ["idle in transaction (aborted)"]


def test_only_alter_on_the_cluster_reaches_the_statements_of_others(site):
    clients = {"alice": site.start("alice"), "bob": site.start("bob", "queued")}
    for name, visible in {"alice": ["alice"], "bob": ["bob"], "nobody": [], OPERATOR: ["alice", "bob"]}.items():
        assert [one["user"] for one in site.listed("--all", by=name)] == visible
        assert [one["user"] for one in site.api(name).get("statements", all="true")["statements"]] == visible
    for name, other in (("alice", "bob"), ("bob", "alice")):
        target = process_id(clients[other])
        assert f"statement {target} not found" in site.user(name).failure("statement", "cancel", target, "--end-session")
        assert f"statement {target} not found" in site.api(name).change("POST", "statements/cancel", {"id": str(target)}, 400)
    assert [one["state"] for one in site.listed()] == ["active", "queued"]
    site.api("bob").change("POST", "statements/cancel", {"id": str(process_id(clients["bob"]))})
    site.user("alice").strom("statement", "cancel", process_id(clients["alice"]))
    assert [outcome(client) for client in clients.values()] == [CANCELLED, CANCELLED]


def test_pg_stat_activity_shows_what_each_session_does(site):
    running = site.start("alice", application_name="report")
    queued, idle, in_transaction = site.start("bob", "queued"), site.session("alice"), site.session("bob")
    idle.exchange(query("SELECT 1"))
    in_transaction.exchange(query("BEGIN"))
    site.post("alice", f"{ENDLESS} -- http")
    over_http = site.await_statement(f"{ENDLESS} -- http", "queued")
    operator = site.connect()
    listing = "SELECT pid, usename, state, wait_event, query, backend_type FROM pg_stat_activity"
    assert {pid: rest for pid, *rest in operator.execute(listing)} == {
        process_id(running): ["alice", "active", None, ENDLESS, "client backend"],
        process_id(queued): ["bob", "active", "QueryWorker", ENDLESS, "client backend"],
        process_id(idle): ["alice", "idle", "ClientRead", "SELECT 1", "client backend"],
        process_id(in_transaction): ["bob", "idle in transaction", "ClientRead", "BEGIN", "client backend"],
        over_http: ["alice", "active", "QueryWorker", f"{ENDLESS} -- http", "http"],
        operator.info.backend_pid: [OPERATOR, "active", None, listing, "client backend"],
    }
    details = """SELECT datname, application_name, client_addr::text, client_port, backend_start <= query_start,
                   now() - query_start BETWEEN '0' AND '1 hour' FROM pg_stat_activity WHERE pid = %s"""
    expected = ("fluss", "report", "127.0.0.1", running.socket.getsockname()[1], True, True)
    assert operator.execute(details, [process_id(running)]).fetchall() == [expected]
    has_transaction = "SELECT xact_start IS NOT NULL FROM pg_stat_activity WHERE pid = %s"
    found = [operator.execute(has_transaction, [process_id(one)]).fetchone()[0] for one in (running, idle, in_transaction)]
    assert found == [True, False, True]
    for name, sessions in {"alice": 4, "bob": 3, "nobody": 1}.items():
        assert site.connect(name).execute("SELECT usename FROM pg_stat_activity").fetchall() == [(name,)] * sessions


@pytest.mark.parametrize("caller", ["alice", OPERATOR])
def test_pg_cancel_backend_and_pg_terminate_backend(site, caller):
    client, connection = site.start("alice"), site.connect(caller)
    assert connection.execute("SELECT pg_cancel_backend(%s)", [process_id(client)]).fetchall() == [(True,)]
    assert outcome(client) == CANCELLED
    assert "D [b'3']" in client.exchange(query("SELECT count(*) FROM range(3)"))
    terminate = f"SELECT pg_catalog.pg_terminate_backend({process_id(client)})"
    assert connection.execute(terminate).fetchall() == [(True,)]
    assert client.fatal()[0] == "57P01"
    assert connection.execute(f"{terminate}, pg_cancel_backend(0), pg_cancel_backend(NULL)").fetchall() == [(False, False, None)]


def test_a_copy_is_listed_as_it_was_written(site):
    site.start("alice", sql=f"COPY ({ENDLESS}) TO STDOUT /* controller='report' */")


def test_the_functions_do_not_reach_the_sessions_of_others(site):
    target = process_id(site.start("alice"))
    calls = f"SELECT pg_cancel_backend({target}), pg_terminate_backend({target})"
    assert site.connect("bob").execute(calls).fetchall() == [(False, False)]
    assert [(one["id"], one["state"]) for one in site.listed()] == [(target, "active")]


def test_only_the_selected_sessions_are_terminated_and_only_by_an_execution(site):
    doomed = [site.start("alice"), site.session("alice")]
    spared, operator = site.session("bob"), site.session(OPERATOR)
    call = f"SELECT pg_terminate_backend({process_id(spared)})"
    assert operator.exchange(parse(call), describe("S"), bind(), describe(), SYNC)[-2].startswith("T ")
    for harmless in (f"EXPLAIN {call}", f"{call} WHERE false", f"{call} FROM pg_stat_activity WHERE usename = 'dave'"):
        assert operator.exchange(query(harmless))[-2].startswith("C ")
    selected = "SELECT pg_terminate_backend(pid, 1000) FROM pg_stat_activity WHERE usename = 'alice' AND pid <> pg_backend_pid()"
    assert operator.exchange(query(selected))[1:] == ["D [b't']", "D [b't']", "C SELECT 2", "Z I"]
    assert [client.fatal()[0] for client in doomed] == ["57P01", "57P01"]
    assert "D [b'1']" in spared.exchange(query("SELECT 1"))


def test_a_session_cancels_and_terminates_itself(site):
    client = site.session("alice")
    assert client.exchange(query(f"SELECT pg_cancel_backend(pg_backend_pid()); {ENDLESS}"))[-2:] == CANCELLED
    assert client.send(query("SELECT pg_terminate_backend(pg_backend_pid())")).fatal()[0] == "57P01"


def test_a_cancel_is_audited_under_its_user(site):
    by_command, by_http = process_id(site.start("alice")), process_id(site.start("bob", "queued"))
    site.api().change("POST", "statements/cancel", {"id": str(by_http)})
    site.user("alice").strom("statement", "cancel", by_command)
    for name, target in (("alice", by_command), (OPERATOR, by_http)):
        event = rf'audit admin request principal="User:{name}".* request="STROM_CANCEL_STATEMENT" statement="{target}"'
        poll(lambda event=event: re.search(event, site.server.text()), "the cancel is not audited")
    assert "STROM_LIST_STATEMENTS" not in site.server.text()


def test_the_table_escapes_control_characters(site):
    sql = f"{ENDLESS}\n-- \x1b[2J\u009b é"
    client = site.start("alice", sql=sql)
    header, _, row = site.user().strom("statement", "list").strip().split("\n")
    assert header.split() == ["id", "user", "state", "age_ms", "interface", "server", "client", "sql"]
    assert row.split()[:3] == [str(process_id(client)), "alice", "active"]
    assert row.endswith(rf"{ENDLESS}\n-- \x1b[2J\u009b é")
    assert site.listed()[0]["sql"] == sql


def test_a_refused_request_cancels_nothing(site):
    target, api = str(process_id(site.start("alice"))), site.api()
    body = json.dumps({"id": target})
    assert api.call("POST", "statements/cancel", body=body, headers={"Content-Type": "text/plain"})[0] == 415
    foreign = {"Content-Type": "application/json", "Origin": "http://other.example"}
    assert api.call("POST", "statements/cancel", body=body, headers=foreign)[0] == 403
    assert "invalid id 'x'" in api.change("POST", "statements/cancel", {"id": "x"}, 400)
    assert "end_session" in api.change("POST", "statements/cancel", {"id": target, "end_session": "yes"}, 400)
    assert [one["state"] for one in site.listed()] == ["active"]


def test_any_server_of_a_cluster_reaches_a_statement(tmp_path):
    options = LISTEN | ANY_PORT | OPTIONS | {"strom.etcd.session-timeout": "60s", "zookeeper.client.session-timeout": "60s"}
    with Cluster(tmp_path, 2, **options) as cluster:
        poll(lambda: "serving PostgreSQL clients" in cluster.log("tablet-1"), "the port is not open")
        api, address = Api(cluster, "tablet-0"), f"localhost:{cluster.port_of('tablet-1')}"

        def listed():
            return [(int(one["id"]), one["server"]) for one in api.get("statements")["statements"]]

        with RawClient(port_of(cluster.log("tablet-1"))) as client:
            target = process_id(client.log_in("fluss"))
            for cancel in (
                lambda: api.change("POST", "statements/cancel", {"id": str(target)}),
                lambda: cli.strom(cluster, "statement", "cancel", target),
            ):
                client.send(query(ENDLESS))
                poll(lambda: listed() == [(target, address)], "the statement is not listed")
                cancel()
                assert outcome(client) == CANCELLED

            client.send(query(ENDLESS))
            poll(listed, "the statement is not listed")
            cluster.pause("tablet-0")
            done = cli.run(cluster, "statement", "list", "--output", "json")
            assert [one["id"] for one in json.loads(done.stdout)["statements"]] == [target]
            silent = f"the statements of the server at localhost:{cluster.port_of('tablet-0')} are not listed"
            assert f"warning: {silent}" in done.stderr
            partial = Api(cluster, "coordinator").get("statements")
            assert partial["total"] == 1 and silent in partial["missing"][0]

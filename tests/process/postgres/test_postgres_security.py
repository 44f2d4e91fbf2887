"""The port on a secured server: SCRAM, TLS, ACLs, quotas, login limits and the audit log."""

import re
import ssl

import psycopg
import pytest

import secured
from certificates import Authority
from harness import poll
from port_site import PortSite
from postgres_port import LISTEN, TLS_REQUEST, RawClient, connect, failure, message, port_of, query, request, startup
from secured import CANARY, SECURED, User, UserApi, password
from server import Server

BY_KEY, GENERAL = "SELECT v FROM notes WHERE k = %s", "SELECT max(v) FROM notes WHERE k >= %s"
OPTIONS = {
    "strom.security.login.max-failures": 3,
    "security.sasl.enabled.mechanisms": "PLAIN",
    "strom.postgres.tls": "true",
    "strom.http.tls": "false",
    "security.ssl.reload.interval": "100ms",
}


class Site:
    def __init__(self, server, authority, identity):
        self.server, self.authority, self.identity = server, authority, identity
        self.port, self.admin = port_of(server.text()), User(server, "admin")

    def connect(self, user, secret=None, database="fluss", **parameters):
        verified = {"sslmode": "verify-full", "sslrootcert": self.authority.path}
        return connect(self.port, database, user, password=secret or password(user), **verified | parameters)

    def refusal(self, user, secret=None, **parameters):
        with pytest.raises(psycopg.OperationalError) as raised:
            self.connect(user, secret, **parameters)
        return str(raised.value)

    def encrypted(self):
        client = RawClient(self.port)
        assert client.send(request(TLS_REQUEST)).read(1) == b"S"
        client.socket = self.authority.client_context().wrap_socket(client.socket, server_hostname="localhost")
        return client


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("server")
    authority = Authority(directory)
    identity = authority.issue("server")
    with Server(directory).with_options(SECURED | LISTEN | OPTIONS | authority.server_options(identity, listeners="")) as server:
        made = Site(secured.start(server), authority, identity)
        made.admin.fill("notes", [{"k": 1, "v": "secret"}, {"k": 2, "v": "." * 200_000}], "--primary-key", "k")
        yield made
        assert CANARY not in server.text()


def test_a_wrong_password_and_an_unknown_user_look_alike_and_lead_to_a_lockout(site):
    assert 'password authentication failed for user "carol"' in site.refusal("carol", "wrong")
    assert 'password authentication failed for user "mallory"' in site.refusal("mallory", "wrong")
    site.connect("carol").close()
    for _ in range(2):
        site.refusal("carol", "wrong")
    assert "too many failed logins for user 'carol'" in site.refusal("carol")
    site.connect("bob").close()
    event = 'login failed user="carol" address="127.0.0.1" listener="POSTGRES" reason="wrong password"'
    poll(lambda: event in site.server.text(), "the failure is not audited")


def test_nothing_runs_before_the_login(site):
    for sent in (query("SELECT 1"), message("p", b"secret\0")):
        with site.encrypted() as client:
            assert client.send(startup(user="admin"), sent).fatal()[0] == "08P01"


def test_tls_is_required_and_plaintext_cannot_be_slipped_in_before_it(site):
    assert "this port requires TLS" in site.refusal("alice", sslmode="disable")
    with RawClient(site.port) as client:
        assert client.send(request(TLS_REQUEST), startup(user="admin")).fatal() == (
            "08P01",
            "received unencrypted data after SSL request",
        )


def test_large_messages_pass_through_tls_in_both_directions(site):
    with site.connect("admin") as connection:
        for size in (1, 5_000, 100_000, 1):
            assert connection.execute(BY_KEY + " " * size, [2]).fetchall() == [("." * 200_000,)]


def test_a_renewed_certificate_is_served_and_sessions_go_on(site):
    def served():
        with site.encrypted() as client:
            return client.socket.getpeercert(binary_form=True)

    with site.connect("admin") as connection:
        renewed = site.authority.issue("renewed")
        expected = ssl.PEM_cert_to_DER_cert(renewed.certificate.read_text())
        renewed.key.replace(site.identity.key)
        renewed.certificate.replace(site.identity.certificate)
        poll(lambda: served() == expected, "the old certificate is still served")
        assert connection.execute(BY_KEY, [1]).fetchall() == [("secret",)]


@pytest.mark.parametrize("text", [BY_KEY, GENERAL], ids=["by_key", "general"])
def test_a_grant_and_its_revocation_apply_to_the_next_execution(site, text):
    with site.connect("admin") as admin, site.connect("alice", prepare_threshold=0) as alice:
        assert admin.execute(text, [1]).fetchall() == [("secret",)]
        assert failure(alice, text, 1)[0] in ("42501", "42P01")
        site.admin.grant("alice", "READ", "--table", "fluss.notes")
        assert alice.execute(text, [1]).fetchall() == [("secret",)]
        site.admin.grant("alice", "DESCRIBE", "--table", "fluss.notes")
        site.admin.revoke("alice", "READ", "--table", "fluss.notes")
        assert failure(alice, text, 1)[0] == "42501"
        site.admin.revoke("alice", "DESCRIBE", "--table", "fluss.notes")
    poll(lambda: 'access denied principal="User:alice" address="127.0.0.1"' in site.server.text(), "no denial is audited")


def create_tables(site, *tables):
    """Each table has one row, whose value is the table's name."""
    for database in {table.partition(".")[0] for table in tables}:
        site.admin.strom("database", "create", database)
    for table in tables:
        site.admin.fill(table, [{"k": 1, "v": table}], "--primary-key", "k")


def assert_resolves(connection, name, table):
    for text in (BY_KEY, GENERAL):
        assert connection.execute(text.replace("notes", name), [1]).fetchall() == [(table,)], text
    assert connection.execute("SELECT %s::regclass = %s::regclass", [name, table]).fetchall() == [(True,)]


def test_public_is_the_database_of_the_connection_for_a_user_who_may_read_only_that(site):
    create_tables(site, "shop.orders")
    site.admin.grant("bob", "READ", "--database", "shop")
    with site.connect("bob", database="shop") as bob:
        for name in ("orders", "public.orders", '"public"."orders"', "shop.public.orders", "shop.orders"):
            assert_resolves(bob, name, "shop.orders")
        listing = "SELECT table_schema, table_name FROM information_schema.tables WHERE table_schema = %s"
        for schema in ("public", "shop"):
            assert bob.execute(listing, [schema]).fetchall() == [(schema, "orders")]
        for condition in ("'public' = schemaname", "(schemaname, tablename) = ('public', 'orders')"):
            assert bob.execute(f"SELECT tablename FROM pg_tables WHERE {condition}").fetchall() == [("orders",)]
        bob.execute("SET search_path = public")
        assert_resolves(bob, "orders", "shop.orders")
        for text in (BY_KEY, GENERAL):
            assert failure(bob, text.replace("notes", "public.absent"), 1)[0] == "42P01"
            assert failure(bob, text.replace("notes", "fluss.notes"), 1)[0] == "42501"


def test_the_search_path_skips_only_the_tables_that_the_user_may_not_see(site):
    create_tables(site, "a.granted", "a.hidden", "a.described", "b.granted", "b.hidden", "b.described", "b.own")
    site.admin.grant("bob", "READ", "--table", "a.granted")
    site.admin.grant("bob", "DESCRIBE", "--table", "a.described")
    site.admin.grant("bob", "READ", "--database", "b")
    with site.connect("bob", database="b") as bob:
        bob.execute("SET search_path = a, b")
        for table in ("a.granted", "b.hidden", "b.own"):
            assert_resolves(bob, table.partition(".")[2], table)
        for name in ("described", "a.hidden", "a.own"):
            assert [failure(bob, text.replace("notes", name), 1)[0] for text in (BY_KEY, GENERAL)] == ["42501"] * 2, name


def test_a_login_does_not_reveal_which_databases_exist(site):
    site.admin.strom("database", "create", "hidden")
    for database in ("hidden", "absent"):
        site.connect("nobody", database=database).close()
    assert 'database "absent" does not exist' in site.refusal("admin", database="absent")


def test_dropping_a_user_ends_its_sessions_even_if_the_name_returns(site):
    created = site.admin.run("user", "create", "erin", stdin="pässword\n")
    assert created.returncode == 0 and "the password is not ASCII" in created.stderr
    with site.connect("erin", "pässword") as connection:
        assert connection.execute("SELECT current_user").fetchall() == [("erin",)]
        site.admin.strom("user", "drop", "erin")
        site.admin.strom("user", "create", "erin", stdin="another\n")
        assert 'user "erin" was dropped' in failure(connection, "SELECT 1")[1]
        assert connection.closed


def test_a_read_quota_delays_queries_by_key(site):
    def throttled():
        page = UserApi(site.server, "admin").request("GET", "/metrics")[2].decode()
        return sum(map(float, re.findall(r"^\S*throttledRequests\S* (\S+)$", page, re.MULTILINE)))

    site.admin.grant("dave", "READ", "--table", "fluss.notes")
    site.admin.strom("cluster", "config", "--set", "strom.quota.read-rate=dave:1mb")
    with site.connect("dave") as connection:
        poll(lambda: connection.execute(BY_KEY, [2]).fetchall() and throttled() > 0, "no request is throttled", pause_s=0)


def test_a_port_without_logins_warns_unless_it_is_on_loopback(make_server):
    warning = "the PostgreSQL port shows table data without authentication"
    # This is 127.0.0.1 as one number, which the server takes for another address.
    assert warning in make_server({"strom.postgres.listen": "2130706433:0"}).start().text()
    assert warning not in make_server(LISTEN).start().text()


def test_general_queries_can_be_disabled(tmp_path):
    with PortSite(tmp_path, {"strom.postgres.sql.enabled": "false"}) as site, site.connect() as connection:
        assert "strom.postgres.sql.enabled" in failure(connection, "SELECT count(*) FROM items")[1]
        assert connection.execute("SELECT name FROM items WHERE id = 1").fetchall() == [("tea",)]

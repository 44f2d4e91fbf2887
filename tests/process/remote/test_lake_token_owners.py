"""A token covers only the lake tables that its tables own, whatever has their names. MinIO enforces the policies."""

import contextlib
import json

import pytest

import wire
from harness import error_of, poll
from minio_server import Keys
from s3_access import readable
from secured import SECURED, User, UserApi, start
from test_s3_scoped_tokens import AUTHORIZATION, token
from test_s3_tokens import GET_TOKEN, SECURITY_TOKEN_EXCEPTION, keys_of

pytestmark = pytest.mark.needs_minio("access policies")
PREPARE_LAKE_TABLE_SNAPSHOT = 1052
ENABLED, DISABLED = ["--set", "table.datalake.enabled=true"], ["--set", "table.datalake.enabled=false"]
ROWS = [{"k": 1, "v": "salary"}]


class Site:
    def __init__(self, make_server, minio, lake, root="root"):
        options = {"datalake.format": lake, f"datalake.{lake}.warehouse": minio.root("lake")}
        self.minio, self.server = minio, start(make_server(SECURED | minio.options(root) | options))
        self.admin = User(self.server, "admin")
        self.admin.strom("database", "create", "hr")

    @contextlib.contextmanager
    def without_acls(self):
        """Only then can a table get another name in the lake."""
        self.server.stop()
        start(self.server.with_options({"authorizer.enabled": "false"}))
        yield
        self.server.stop()
        start(self.server.with_options({"authorizer.enabled": "true"}))

    def parquet(self):
        return {key for key in self.minio.objects("lake/") if key.endswith(".parquet")}

    def tier(self, table, *flags):
        """Creates a lake table, and returns its data files."""
        before = self.parquet()
        self.admin.fill(table, ROWS, *ENABLED, *flags)
        self.admin.strom("lake", "sync", table)
        assert self.parquet() > before
        return self.parquet() - before

    def reads(self, user):
        return readable(self.minio, token(self.server, user)) & self.parquet()

    def reads_for(self, user, table):
        """Returns the data files that the token for one lake table reads."""
        with User(self.server, user).client() as client:
            try:
                return readable(self.minio, keys_of(client.call(GET_TOKEN, wire.blob(1001, wire.path(table))))) & self.parquet()
            except wire.ServerError as error:
                if error.code != SECURITY_TOKEN_EXCEPTION:
                    raise
                return set()


@pytest.mark.parametrize("lake", ["paimon", "iceberg"])
def test_a_new_table_gets_a_dropped_tables_lake_only_by_a_take_over(make_server, minio, lake):
    site = Site(make_server, minio, lake)
    admin, old = site.admin, site.tier("hr.pay")
    admin.grant("alice", "read,write", "--table", "hr.pay")
    admin.strom("table", "alter", "hr.pay", *DISABLED)
    assert site.reads("alice") == site.reads_for("alice", "hr.pay") == old
    admin.strom("table", "drop", "hr.pay")
    admin.strom("table", "create", "hr.pay", "--column", "k INT", "--column", "v STRING", *DISABLED)
    assert site.reads("alice") == site.reads_for("alice", "hr.pay") == set()
    assert "salary" not in User(site.server, "alice").run("sql", 'SELECT * FROM hr."pay$lake"').stdout
    with User(site.server, "alice").client() as client:
        request = wire.blob(1, wire.number(1, client.table_id("hr.pay")) + wire.blob(2, wire.path("hr.pay")))
        assert error_of(lambda: client.call(PREPARE_LAKE_TABLE_SNAPSHOT, request)).code == AUTHORIZATION
    admin.grant("bob", "all", "--database", "hr")  # This allows an undrop too.
    with User(site.server, "bob").client() as client:
        client.call(PREPARE_LAKE_TABLE_SNAPSHOT, request)
    admin.strom("lake", "repair", "hr.pay", "--take-over", "--yes", "--config", site.server.directory / "server.yaml")
    assert site.reads("alice") == site.reads_for("alice", "hr.pay") == old


def test_the_name_of_a_lake_table_grants_nothing(make_server, minio):
    site = Site(make_server, minio, "paimon")
    in_hr = ["--set", "table.datalake.database-name=hr"]
    with site.without_acls():
        pay, guest = site.tier("hr.pay"), site.tier("guest", *in_hr)
        site.admin.fill("alias", ROWS, *DISABLED, *in_hr, "--set", "table.datalake.table-name=pay")
    site.admin.grant("alice", "read", "--table", "alias")
    site.admin.grant("bob", "read", "--database", "hr")
    site.admin.grant("carol", "read", "--table", "guest")
    assert [site.reads(user) for user in ("alice", "bob", "carol")] == [set(), pay, guest]
    assert site.reads_for("alice", "fluss.alias") == set()


def test_a_new_database_does_not_get_the_lakes_of_a_dropped_one(make_server, minio):
    site = Site(make_server, minio, "iceberg")
    site.tier("hr.pay")
    site.admin.strom("database", "drop", "hr", "--cascade")
    site.admin.strom("database", "create", "hr")
    site.admin.grant("bob", "read", "--database", "hr")
    rooms = site.tier("hr.rooms")
    assert site.reads("bob") == rooms

    # These do not fit into one policy.
    others = set().union(*(site.tier(f"hr.{'n' * 190}{number}") for number in range(5)))
    assert (site.reads("bob"), site.reads_for("bob", "hr.rooms")) == (set(), rooms)
    assert User(site.server, "bob").rows("sql", 'SELECT k, v FROM hr."rooms$lake"') == ROWS
    site.admin.strom("table", "purge", "hr.pay")
    assert site.reads("bob") == rooms | others


def test_a_lake_table_that_another_cluster_has_filled_is_left_out(make_server, minio):
    site, other = Site(make_server, minio, "paimon"), Site(make_server, minio, "paimon", "other")
    site.admin.strom("table", "create", "hr.pay", "--column", "k INT", "--column", "v STRING", *ENABLED)
    site.admin.grant("alice", "read", "--table", "hr.pay")
    theirs = other.tier("hr.pay")
    site.admin.write("hr.pay", ROWS)
    assert "another cluster" in site.admin.failure("lake", "sync", "hr.pay")
    poll(lambda: "lake not verified" in site.server.text(), "the lake is not verified", 60)
    assert site.reads("alice") == site.reads_for("alice", "hr.pay") == set()
    with site.without_acls():
        for change in (DISABLED, ["--set", "table.datalake.table-name=own"], ENABLED):
            site.admin.strom("table", "alter", "hr.pay", *change)
    site.admin.strom("lake", "sync", "hr.pay")
    assert site.reads("alice") == site.parquet() - theirs != set()


@pytest.mark.parametrize("lake", ["paimon", "iceberg"])
def test_a_token_for_an_empty_lake_table_does_not_read_what_another_cluster_adds(make_server, minio, lake):
    site, other = Site(make_server, minio, lake), Site(make_server, minio, lake, "other")
    for table in ("hr.pay", "hr.rooms"):
        site.admin.strom("table", "create", table, "--column", "k INT", "--column", "v STRING", *ENABLED)
    site.admin.grant("bob", "read", "--database", "hr")
    site.admin.grant("alice", "read", "--table", "hr.pay")
    bob = User(site.server, "bob")
    with bob.client() as client:
        tokens = [keys_of(client.call(GET_TOKEN, wire.blob(1001, wire.path("hr.pay"))))]
    tokens += [token(site.server, "alice"), token(site.server, "bob")]
    if lake == "iceberg":
        vended = UserApi(site.server, "alice").request("GET", "/iceberg/v1/namespaces/hr/tables/pay/credentials")[2]
        config = json.loads(vended)["storage-credentials"][0]["config"]
        tokens.append(Keys(*(config[f"s3.{name}"] for name in ("access-key-id", "secret-access-key", "session-token"))))
    assert other.tier("hr.pay")
    with_values = {key for key in minio.objects("lake/") if key.endswith((".parquet", ".avro")) or "/manifest/" in key}
    assert [readable(minio, keys) & with_values for keys in tokens] == [set()] * len(tokens)

    # A user without keys of their own still reads a table before and after its first snapshot.
    site.admin.write("hr.rooms", ROWS)
    assert bob.rows("sql", "FROM hr.rooms") == ROWS
    assert bob.rows("sql", 'SELECT k, v FROM hr."rooms$lake"') in ([], ROWS)
    bob.strom("lake", "snapshots", "hr.rooms")
    site.admin.strom("lake", "sync", "hr.rooms")
    assert bob.rows("sql", 'SELECT k, v FROM hr."rooms$lake"') == ROWS

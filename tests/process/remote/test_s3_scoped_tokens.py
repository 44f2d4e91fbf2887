"""With access control on, an S3 token reads only its principal's tables. MinIO enforces the session policies."""

import os
import subprocess

import pytest

from fluss_s3 import s3_class_path
from harness import error_of, poll
from minio_server import ROOT_KEYS
from s3_access import listable, readable
from s3_relay import RecordingRelay
from secured import SECURED, User, UserApi, start
from server import ROOT
from snapshot_steps import QUICK, ROWS, new_table, wait_for_snapshot
from test_s3_tokens import GET_TOKEN, SECURITY_TOKEN_EXCEPTION, keys_of
from tiering import ONE_LOCAL, TIERING, append, assert_whole, wait_until_tiered
from wire import ServerError

AUTHORIZATION = 48
DOWNLOAD = {**TIERING, "strom.remote.read-through": "false"}


def token(server, user):
    with User(server, user).client() as client:
        return keys_of(client.call(GET_TOKEN))


def plant(minio, *keys):
    assert {minio.request("PUT", f"/strom/{key}")[0] for key in keys} == {200}
    return set(keys)


@pytest.mark.needs_minio("access policies")
def test_a_token_reads_the_files_of_its_tables_and_nothing_else(make_server, minio):
    """The tables' names are prefixes of each other. All files are written by the server and its worker."""
    server = start(make_server(SECURED | minio.options() | DOWNLOAD | {"kv.snapshot.interval": "100ms"}))
    admin = User(server, "admin")
    admin.strom("database", "create", "db")
    admin.strom("database", "create", "db2")
    tables = {"db.t": "paimon", "db.t2": "paimon", "db.t-0": "iceberg", "db2.t": "iceberg"}
    files = {}
    for name, lake in tables.items():
        settings = ["--set", "table.datalake.enabled=true", "--set", f"table.datalake.format={lake}"]
        admin.fill(name, [{"k": k, "v": os.urandom(40).hex()} for k in range(80)], "--primary-key", "k", *settings)
        admin.write(name, [{"k": 0, "v": "rolls the segment"}], "upsert")
        admin.strom("lake", "sync", name)
        database, table = name.split(".")
        with admin.client() as client:
            own = f"{database}/{table}-{client.table_id(name)}/"
            wait_for_snapshot(client, 82, name)
        poll(lambda own=own: any(key.endswith(".manifest") for key in minio.objects(f"root/log/{own}")), "no remote log")
        files[name] = (f"root/log/{own}", f"root/kv/{own}", f"root/warehouse/{database}{'.db' * (lake == 'paimon')}/{table}/")
    admin.grant("alice", "read", "--table", "db.t")
    admin.grant("alice", "write,describe", "--cluster")
    admin.grant("bob", "read", "--database", "db")
    admin.grant("carol", "read", "--cluster")
    admin.grant("dave", "all", "--table", "db.t-0")
    tokens = {user: token(server, user) for user in ("alice", "bob", "carol", "dave")}
    assert len({keys.access for keys in tokens.values()} | {ROOT_KEYS.access}) == 5
    assert token(server, "alice") == tokens["alice"]
    admin.revoke("alice", "read", "--table", "db.t")
    admin.grant("alice", "read", "--table", "db2.t")
    tokens["alice, later"] = token(server, "alice")
    with User(server, "nobody").client() as client:
        assert error_of(lambda: client.call(GET_TOKEN)).code == AUTHORIZATION
        assert error_of(lambda: client.table_id("db.t")).code == AUTHORIZATION
    pages = [UserApi(server, "admin").request("GET", path)[2] for path in ("/api/v1/config", "/api/v1/tables/db/t", "/metrics")]
    shown = str(pages) + admin.strom("table", "info", "db.t") + admin.strom("lake", "status", "db.t") + server.text()
    assert not [key for key in (*ROOT_KEYS[:2], *tokens["bob"]) if key in shown]
    server.stop()

    plant(minio, "private")
    stored = set(minio.objects())
    granted = {"alice": ["db.t"], "alice, later": ["db2.t"], "bob": ["db.t", "db.t2", "db.t-0"], "dave": ["db.t-0"]}
    for user, names in granted.items():
        prefixes = tuple(prefix for name in names for prefix in files[name])
        assert all(any(key.startswith(prefix) for key in stored) for prefix in prefixes)
        assert readable(minio, tokens[user]) == {key for key in stored if key.startswith(prefixes)}, user
        assert {name for name in tables if listable(minio, tokens[user], files[name][2])} == set(names), user
        assert not any(listable(minio, tokens[user], prefix) for prefix in ("", "root/", "root/log/", "root/warehouse/"))
    assert readable(minio, tokens["carol"]) == stored - {"private"}
    for keys in tokens.values():
        key = min(readable(minio, keys))
        for method, path in [("PUT", key), ("DELETE", key), ("PUT", key + ".new")]:
            assert minio.request(method, f"/strom/{path}", keys=keys)[0] == 403


@pytest.mark.needs_minio("access policies")
def test_a_token_for_a_table_without_a_lake_does_not_read_a_dropped_tables_lake(make_server, minio):
    server = start(make_server(SECURED | minio.options() | {"datalake.format": "iceberg"}))
    admin = User(server, "admin")
    admin.fill("t", [{"k": 1, "v": "old"}], "--set", "table.datalake.enabled=true")
    admin.strom("table", "drop", "t")
    admin.fill("t", [{"k": 1, "v": "new"}])
    admin.grant("alice", "read", "--table", "t")
    lake = set(minio.objects("root/warehouse/fluss/t/"))
    assert lake
    assert not readable(minio, token(server, "alice")) & lake


@pytest.mark.needs_minio("access policies")
def test_a_token_for_a_database_does_not_read_its_dropped_tables(make_server, minio):
    server = start(make_server(SECURED | minio.options() | DOWNLOAD | {"kv.snapshot.interval": "100ms"}))
    admin = User(server, "admin")

    def fill(name):
        """Returns the directories of the table's remote log and KV snapshots."""
        admin.fill(name, [{"k": k, "v": os.urandom(40).hex()} for k in range(80)], "--primary-key", "k")
        admin.write(name, [{"k": 0, "v": "rolls the segment"}], "upsert")
        with admin.client() as client:
            own = f"{name.replace('.', '/')}-{client.table_id(name)}/"
            wait_for_snapshot(client, 82, name)
        poll(lambda: any(key.endswith(".manifest") for key in minio.objects(f"root/log/{own}")), "no remote log")
        return f"root/log/{own}", f"root/kv/{own}"

    def directories(keys):
        return {"/".join(key.split("/")[:4]) + "/" for key in keys}

    admin.strom("database", "create", "db")
    old = fill("db.pay")
    admin.strom("database", "drop", "db", "--cascade")
    admin.strom("database", "create", "db")
    admin.grant("bob", "read", "--database", "db")
    keys = token(server, "bob")
    new, rooms = fill("db.pay"), fill("db.rooms")
    assert directories(minio.objects("root/")) >= set(old)
    assert directories(readable(minio, keys)) == {*new, *rooms}
    admin.strom("table", "drop", "db.rooms")
    assert directories(readable(minio, token(server, "bob"))) == set(new)
    admin.strom("table", "undrop", "db.rooms")
    assert directories(readable(minio, token(server, "bob"))) == {*new, *rooms}

    # These do not fit into the policy. Only the documents of snapshots have names that a client could know.
    plant(minio, *(f"root/kv/db/{'n' * 190}-{number}/0/snap-0/_METADATA" for number in range(100, 112)))
    found = readable(minio, token(server, "bob"))
    assert directories(found) >= {*new, *rooms}
    assert not [key for key in found if key.endswith("_METADATA")]
    assert not any(listable(minio, token(server, "bob"), directory) for directory in old)


@pytest.mark.parametrize("root", ["aéb", "a*?b"])
@pytest.mark.needs_minio("access policies")
def test_special_names_do_not_widen_a_token(make_server, minio, root):
    """The root is also the warehouse, in which the database `log` would hold all remote logs."""
    server = start(make_server(SECURED | minio.options(root) | {"datalake.iceberg.warehouse": minio.root(root)}))
    User(server, "admin").grant("alice", "read", "--database", "log")
    with User(server, "admin").client() as client:
        client.create_database("log")
        client.create_table("log.t")
        table = f"t-{client.table_id('log.t')}"
    own = plant(minio, f"{root}/log/log/{table}/x", f"{root}/kv/log/{table}/x")
    plant(minio, f"{root}/log/db/t-2/x", f"aXYb/log/log/{table}/x", f"{root}/kv/log2/t-3/x", f"{root}/kv/log/t-99/x")
    found = readable(minio, token(server, "alice"))
    assert found == own or ("*" in root and not found)  # MinIO does not know IAM's escapes, and then denies


def test_no_token_is_issued_while_it_would_cover_a_backup_or_its_copies(make_server, minio):
    directories = {"strom.backup.dir": "backup", "strom.backup.copy.dir": "vault"}
    options = {key: minio.root(f"{parent}/prod") for key, parent in directories.items()}
    server = start(make_server(SECURED | minio.options() | options))
    admin = User(server, "admin")
    admin.grant("alice", "read", "--cluster")

    def complaint():
        try:
            token(server, "alice")
        except ServerError as error:
            if error.code != SECURITY_TOKEN_EXCEPTION:
                raise
            return error.message
        return ""

    assert complaint() == ""
    for key, parent in directories.items():
        admin.strom("cluster", "config", "--set", f"datalake.iceberg.warehouse={minio.root(parent)}")
        poll(lambda key=key: f"while {key} is inside" in complaint(), f"a token covers {key}")
    admin.strom("cluster", "config", "--set", f"datalake.iceberg.warehouse={minio.root('lake')}")
    poll(lambda: complaint() == "", "no token is issued")


def tiered_log(server):
    with User(server, "admin").client() as client:
        client.create_database("db")
        table = client.new_table("db.t", properties=ONE_LOCAL)
        append(client, table, range(20))
    wait_until_tiered(server.options["data.dir"], table="t")
    return table


def reads_through(server, user, table):
    """Whether a client that would download remote segments gets their records from the server instead."""
    with User(server, user).client() as client:
        if not client.fetch(table, 0):
            return False
        assert_whole(client.read(table), 20)
        return True


@pytest.mark.needs_minio("access policies")
def test_a_scope_over_the_size_limit_loses_remote_logs_first(make_server, minio):
    with RecordingRelay(minio) as relay:
        server = start(make_server(SECURED | relay.options() | DOWNLOAD))
        admin, table = User(server, "admin"), tiered_log(server)
        admin.grant("alice", "read", "--table", "db.t")
        assert not reads_through(server, "alice", table)
        assert len(User(server, "alice").rows("scan", "db.t")) == 40
        assert "client" in relay.take_readers()

        def grant_long_names(numbers):
            with admin.client() as client:
                for name in [f"db.{'n' * 180}{number}" for number in numbers]:
                    client.create_table(name, primary_key=["a"], properties={"table.log.format": "ARROW"})
                    admin.grant("alice", "read", "--table", name)
                return client.table_id(name), name

        last_id, last = grant_long_names(range(6))
        snapshot = plant(minio, f"root/kv/{last.replace('.', '/')}-{last_id}/0/x")
        assert readable(minio, token(server, "alice")) == snapshot
        assert reads_through(server, "alice", table)
        grant_long_names(range(6, 10))
        assert "grant READ on whole databases" in error_of(lambda: token(server, "alice")).message
        assert reads_through(server, "alice", table)
        admin.grant("alice", "read", "--database", "db")
        assert not reads_through(server, "alice", table)
        assert readable(minio, token(server, "alice")) > snapshot


def test_without_session_policies_only_cluster_readers_get_a_token(make_server, minio):
    server = start(make_server(SECURED | minio.options() | DOWNLOAD | {"strom.s3.session-policies": "false"}))
    admin, table = User(server, "admin"), tiered_log(server)
    admin.grant("alice", "read", "--database", "db")
    admin.grant("carol", "read", "--cluster")
    assert error_of(lambda: token(server, "alice")).code == AUTHORIZATION
    assert reads_through(server, "alice", table)
    assert readable(minio, token(server, "carol"))
    assert not reads_through(server, "carol", table)


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.needs_minio("access policies")
def test_the_java_client_reads_a_snapshot_with_a_scoped_token(make_server, minio, tmp_path):
    program = [ROOT / "tools/java_program", "0.9.1-incubating", ROOT / "tests/support/java"]
    class_path = os.pathsep.join([subprocess.check_output(program, text=True).strip(), s3_class_path(tmp_path)])
    server = start(make_server(SECURED | QUICK | minio.options()))
    with User(server, "admin").client() as client:
        wait_for_snapshot(client, new_table(client).put(ROWS))
    User(server, "admin").grant("alice", "read", "--table", "db.t")
    java = ["java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "--add-opens=java.base/java.nio=ALL-UNNAMED"]
    command = [*java, "-cp", class_path, "ReadSnapshot", f"localhost:{server.port}", "db", "t"]
    output = subprocess.check_output(command, env=User(server, "alice").environment, text=True)
    assert sorted(output.splitlines()) == sorted(f"{key}={value}" for key, value in ROWS)

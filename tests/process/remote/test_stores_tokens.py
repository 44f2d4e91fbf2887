"""Clients download from OSS and Azure with read-only tokens, and otherwise read remote logs through the server."""

import json
import time

import pytest

import wire
from cli import scan
from harness import error_of
from identity_mocks import AlibabaSts
from minio_server import Minio
from secured import SECURED, User, start
from simulated_store import ACCESS_KEY, SECRET_KEY
from status_api import health_issues
from test_remote_log_clients import ROWS, create_and_fill, output, reader
from test_s3_tokens import GET_TOKEN, SECURITY_TOKEN_EXCEPTION, keys_of
from test_stores import CALM, await_tiering, slow
from test_stores_logins import OAUTH, principal
from tiering import ONE_LOCAL, TIERING, append, assert_whole

SMALL = TIERING | CALM | {"log.segment.file-size": "1500b"}


@pytest.fixture
def oss(make_store):
    store = make_store("oss")
    with AlibabaSts(store) as store.sts:
        store.sts.start()
        yield store


def tiered(server):
    """Returns the ID of the table t, which has ROWS."""
    create_and_fill(server)
    await_tiering(server, "t")
    with server.client() as client:
        return client.table_id("fluss.t")


def settings_of(token):
    return {wire.one(pair, 1).decode(): wire.one(pair, 2).decode() for pair in map(wire.parse, token[4])}


def statuses(store, keys, attempts, directory):
    """Sends a request for each method and key, with the signer of the tests' MinIO."""
    signer = Minio(directory / "signer", store.dialect.region)
    signer.port = store.port
    return [signer.request(method, f"/{store.bucket}/{key}", keys=keys)[0] for method, key in attempts]


def test_an_oss_token_reads_the_root_and_nothing_else(make_server, oss, tmp_path):
    server = make_server(oss.options() | oss.sts.options() | SMALL).start()
    table = tiered(server)
    with server.client() as client:
        token = client.call(GET_TOKEN)
        assert not client.fetch(table, 0)  # which refers the client to the store
    assert wire.one(token, 1) == b"oss" and wire.one(token, 3) > time.time() * 1000
    assert settings_of(token) == {"fs.oss.endpoint": oss.endpoint, "fs.oss.region": "cn-hangzhou"}
    assert scan(server, "t") == ROWS
    assert any(request.path.endswith(".log") and "x-amz-security-token" in request.headers for request in list(oss.requests))

    keys, own = keys_of(token), "root/.strom_cluster"
    assert not set(keys) & {ACCESS_KEY, SECRET_KEY}
    oss.write("private", b"")
    attempts = [("GET", own), ("GET", "private"), ("PUT", own), ("DELETE", own)]
    assert statuses(oss, keys, attempts, tmp_path) == [200, 403, 403, 403]
    assert not [key for key in keys if key in server.text()]


@pytest.mark.full
def test_with_acls_an_oss_token_reads_only_its_tables(make_server, oss, tmp_path):
    server = start(make_server(SECURED | oss.options() | oss.sts.options() | SMALL))
    admin = User(server, "admin")
    with admin.client() as client:
        for name in ("t", "t2"):
            append(client, client.new_table(f"fluss.{name}", properties=ONE_LOCAL), range(8))
            await_tiering(server, name)
    admin.grant("alice", "read", "--table", "t")
    with User(server, "alice").client() as client:
        keys = keys_of(client.call(GET_TOKEN))
    segments = [next(key for key in oss.objects(f"root/log/fluss/{name}-") if key.endswith(".log")) for name in ("t", "t2")]
    assert statuses(oss, keys, [("GET", key) for key in [*segments, "root/.strom_cluster"]], tmp_path) == [200, 403, 403]


@pytest.mark.full
def test_oss_tokens_need_a_role_that_exists(make_server, oss):
    options = oss.options() | oss.sts.options()
    assert "check fs.oss.roleArn" in make_server(options | {"fs.oss.roleArn": "acs:ram::1:role/other"}).refusal()
    assert "fs.oss.sts.endpoint is not set" in make_server(options | {"fs.oss.sts.endpoint": ""}).refusal()
    oss.sts.requests.clear()
    for unchosen in ({"fs.oss.roleArn": ""}, {"strom.s3.client-tokens": "false"}):
        with make_server(options | unchosen | {"remote.data.dir": oss.root(min(unchosen))}).start().client() as client:
            assert min(unchosen) in error_of(lambda: client.call(GET_TOKEN)).message
    assert oss.sts.requests == []


@pytest.mark.full
@pytest.mark.parametrize("server_login", ["principal", "account key"])
def test_azure_clients_get_the_token_of_the_reader(make_server, make_store, entra_id, monkeypatch, server_login):
    """Beside an account key, the principal is the clients', as in Fluss."""
    azurite = make_store("azurite", oauth=True)
    monkeypatch.setenv("AWS_CA_BUNDLE", str(azurite.ca_file))
    options = azurite.options() | principal(entra_id, "reader")
    if server_login == "principal":
        options |= principal(entra_id) | {"fs.azure.account.key": "", "strom.azure.reader.client-id": "server"}
        assert "the server's own principal" in make_server(options).refusal()
        options |= {"strom.azure.reader.client-id": "reader", "strom.azure.reader.client-secret": entra_id.secret_of("reader")}
    server = make_server(options | SMALL).start()
    tiered(server)
    with server.client() as client:
        token = client.call(GET_TOKEN)
    assert wire.one(token, 1) == b"abfss" and wire.one(token, 3) > time.time() * 1000
    assert entra_id.issued[json.loads(wire.one(token, 2))["security_token"]] == "reader"
    assert settings_of(token)[f"{OAUTH}.client.endpoint"] == entra_id.token_url()
    assert b"s3cr3t" not in repr(token).encode() and azurite.key not in repr(token)

    # The server has read a segment's start for the first scan, and reads nothing for the second.
    assert scan(server, "t") == ROWS
    known = len(azurite.log.read_text())
    assert scan(server, "t") == ROWS
    assert [line for line in azurite.log.read_text()[known:].splitlines() if '"GET ' in line and ".log HTTP" in line]


@pytest.mark.full
def test_with_acls_azure_clients_get_no_token(make_server, azurite, entra_id):
    server = start(make_server(SECURED | azurite.options() | principal(entra_id, "reader") | SMALL))
    with User(server, "admin").client() as client:
        table = client.new_table("fluss.t", properties=ONE_LOCAL)
        append(client, table, range(8))
        await_tiering(server, "t")
        assert "authorizer.enabled" in error_of(lambda: client.call(GET_TOKEN)).message
        assert_whole(client.read(table), 8)
    assert entra_id.requests == []


@pytest.mark.timeout(400)
@pytest.mark.parametrize("name", ["cos", *slow("fake-gcs", "obs", "oss", "azurite")])
def test_without_tokens_clients_read_through_the_server(make_server, make_store, tmp_path, name):
    server = make_server(make_store(name).options() | SMALL).start()
    tiered(server)
    with server.client() as client:
        assert error_of(lambda: client.call(GET_TOKEN)).code == SECURITY_TOKEN_EXCEPTION
    assert scan(server, "t") == ROWS
    for client in ["python", "1.0.0", "0.9.1-incubating"][: 3 if name == "fake-gcs" else 1]:
        lines = output(*reader(client, tmp_path), f"localhost:{server.port}", "t", 100, -2).splitlines()
        assert lines == [f"{row['k']} {row['k']} {row['v']}" for row in ROWS]
    assert health_issues(server.port) == []

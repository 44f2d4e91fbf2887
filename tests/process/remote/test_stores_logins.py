"""Each way in which a server logs in to Azure, GCS, OSS, COS and OBS, against mocks of their identity services."""

import base64

import pytest

from cli import run, strom
from harness import poll
from http_api import ANY_PORT, Api
from identity_mocks import EntraId
from ports import free_port
from restoring import Tables
from simulated_store import ACCESS_KEY, SECRET_KEY
from snapshot_steps import QUICK, ROWS, expect_rows, fill, lose_store, wait_for_snapshot
from status_api import await_green, await_issue
from store_relay import StoreRelay
from test_stores import CALM, LIMIT_S, slow, with_backups

OAUTH = "fs.azure.account.oauth2"
KEY_FILE = "fs.gs.auth.service.account.json.keyfile"
WRONG_KEY = base64.b64encode(b"wrong s3cr3t").decode()


def principal(entra_id, client="server", version=1):
    url = entra_id.token_url(version)
    return {f"{OAUTH}.client.id": client, f"{OAUTH}.client.secret": entra_id.secret_of(client), f"{OAUTH}.client.endpoint": url}


def with_own_root(server):
    return server.with_options({"remote.data.dir": f"{server.options['remote.data.dir']}/{server.directory.name}"})


@pytest.fixture
def logs_in(make_server, monkeypatch):
    """Returns a function that starts a server, which writes and reads an object at startup or else exits."""

    def check(options, variables=()):
        with monkeypatch.context() as environment:
            for name, value in dict(variables).items():
                environment.setenv(name, str(value))
            server = with_own_root(make_server(options)).start()
        server.stop()
        assert "remote storage is unavailable" not in server.text() and "s3cr3t" not in server.text()

    return check


@pytest.fixture
def refuses(make_server):
    def check(options, *advice):
        message = with_own_root(make_server(options)).refusal()
        assert all(words in message for words in advice), message
        assert "s3cr3t" not in message and WRONG_KEY not in message

    return check


@pytest.fixture
def guarded_gcs(fake_gcs, google_identity):
    """A GCS that accepts only the tokens of the mock. Its options choose no login."""
    with StoreRelay(fake_gcs, accepts=google_identity.issued.__contains__) as relay:
        relay.without_login = {"remote.data.dir": relay.root(), "fs.gs.storage.root.url": relay.endpoint}
        relay.without_login["strom.gs.metadata-endpoint"] = google_identity.endpoint
        yield relay


@pytest.mark.full
def test_azure_keys_and_signatures(azurite, entra_id, logs_in, refuses):
    base = {"remote.data.dir": azurite.root(), f"{OAUTH}.msi.authority": entra_id.endpoint, **azurite.endpoint_options()}
    own_key = f"fs.azure.account.key.{azurite.account}.dfs.core.windows.net"
    workload = {"AZURE_CLIENT_ID": "server", "AZURE_TENANT_ID": entra_id.tenant, "AZURE_CLIENT_SECRET": "unused"}
    logs_in(base | {"fs.azure.account.key": azurite.key}, workload)
    logs_in(base | {"azure.account.key": azurite.key, "remote.data.dir": azurite.root().replace("abfss:", "abfs:")})
    logs_in(base | {own_key: azurite.key, "fs.azure.account.key": WRONG_KEY})
    logs_in(base | {"fs.azure.sas.fixed.token": f"?{azurite.sas_token()}"})
    logs_in(base, {"AZURE_STORAGE_KEY": azurite.key})
    logs_in(base, {"AZURE_STORAGE_SAS_TOKEN": azurite.sas_token()})
    refuses(base, "fs.azure.account.key", azurite.account)
    refuses(base | {"fs.azure.account.key": WRONG_KEY}, "check fs.azure.account.key")
    refuses(base | {"fs.azure.account.key": "s3cr3t?"}, "fs.azure.account.key", "base64")
    refuses(base | {"fs.azure.sas.fixed.token": azurite.sas_token("rl")}, "fs.azure.sas.fixed.token")
    refuses(base | {"fs.azure.sas.fixed.token": azurite.sas_token(expiry="2020-01-01T00:00:00Z")}, "or the other login")
    refuses(azurite.options() | {"remote.data.dir": azurite.root().replace("//strom@", "//missing@")}, "create the container")
    refuses(azurite.options() | {"strom.azure.endpoint": f"http://127.0.0.1:{free_port()}"}, "check strom.azure.endpoint")
    assert entra_id.requests == []


@pytest.mark.full
def test_azure_service_principals(make_store, entra_id, logs_in, refuses, tmp_path):
    azurite, token_file = make_store("azurite", oauth=True), tmp_path / "token"
    base = {"remote.data.dir": azurite.root(), **azurite.endpoint_options()}
    token_file.write_text(f"{entra_id.federated_token}\n")
    tenant = {f"{OAUTH}.client.id": "server", f"{OAUTH}.msi.tenant": entra_id.tenant, f"{OAUTH}.msi.authority": entra_id.endpoint}
    variables = {"AZURE_CLIENT_ID": "server", "AZURE_TENANT_ID": entra_id.tenant, "AZURE_AUTHORITY_HOST": f"{entra_id.endpoint}/"}
    for options, environment in [
        (principal(entra_id, version=1), {}),
        (principal(entra_id, version=2), {}),
        (tenant | {f"{OAUTH}.token.file": token_file}, {}),
        ({}, variables | {"AZURE_FEDERATED_TOKEN_FILE": token_file}),
        ({}, variables | {"AZURE_CLIENT_SECRET": entra_id.secret_of("server")}),
    ]:
        entra_id.issued.clear()
        logs_in(base | options, environment)
        assert set(entra_id.issued.values()) == {"server"}
    refuses(
        base | principal(entra_id) | {f"{OAUTH}.client.secret": "wrong-s3cr3t"}, "invalid_client", f"{OAUTH}.client.id", "secret"
    )
    refuses(base | principal(entra_id, "stranger"), "unauthorized_client", f"{OAUTH}.client.id")
    refuses(base | tenant | {f"{OAUTH}.token.file": tmp_path / "absent"}, f"{OAUTH}.token.file")
    refuses(base | tenant, f"{OAUTH}.client.secret is not set")


@pytest.mark.full
def test_gcs_logins(guarded_gcs, google_identity, logs_in, refuses, tmp_path):
    base, key_file, closed = guarded_gcs.without_login, google_identity.key_file(), f"http://127.0.0.1:{free_port()}"
    instance = {"fs.gs.auth.type": "COMPUTE_ENGINE"}
    elsewhere = google_identity.key_file(token_uri=f"{closed}/token")
    google_identity.audiences.append(f"{closed}/token")
    for options, variables, source in [
        ({KEY_FILE: key_file}, {}, "key"),
        ({KEY_FILE: key_file, "fs.gs.auth.type": "SERVICE_ACCOUNT_JSON_KEYFILE"}, {}, "key"),
        ({KEY_FILE: elsewhere, "fs.gs.token.server.url": google_identity.token_url}, {}, "key"),
        ({"fs.gs.auth.type": "APPLICATION_DEFAULT"}, {"GOOGLE_APPLICATION_CREDENTIALS": key_file}, "key"),
        ({"fs.gs.auth.type": "APPLICATION_DEFAULT"}, {}, "instance"),
        (instance, {"GOOGLE_APPLICATION_CREDENTIALS": key_file}, "instance"),
    ]:
        google_identity.issued.clear()
        logs_in(base | options, variables)
        assert set(google_identity.issued.values()) == {source}
    google_identity.requests.clear()
    logs_in(base | {"strom.gs.access-token": next(iter(google_identity.issued))})
    refuses(base, f"{KEY_FILE} is not set")
    refuses(base | {"fs.gs.auth.type": "UNAUTHENTICATED", KEY_FILE: key_file}, "HTTP 401", "check fs.gs.auth.type")
    refuses(base | {"fs.gs.auth.type": "USER"}, "fs.gs.auth.type", "COMPUTE_ENGINE")
    refuses(base | {KEY_FILE: tmp_path / "absent"}, KEY_FILE)
    refuses(base | {KEY_FILE: google_identity.key_file(private_key="s3cr3t")}, KEY_FILE, "not an RSA key")
    assert google_identity.requests == []
    refuses(base | {KEY_FILE: google_identity.key_file(private_key=google_identity.new_key())}, KEY_FILE, "invalid_grant")
    assert {request.path for request in google_identity.requests} == {"/token"}
    refuses(base | instance | {"remote.data.dir": "gs://missing/root"}, "create the bucket")


@pytest.mark.parametrize("name", ["oss", *slow("cos", "obs")])
def test_access_keys(make_store, logs_in, refuses, name):
    variables = {
        "oss": ["OSS_ACCESS_KEY_ID", "OSS_ACCESS_KEY_SECRET"],
        "cos": ["COSN_SECRET_ID", "COSN_SECRET_KEY"],
        "obs": ["OBS_ACCESS_KEY_ID", "OBS_SECRET_ACCESS_KEY"],
    }[name]
    store = make_store(name)
    _, region, access, secret = store.dialect.options
    without_keys = store.options() | {access: "", secret: ""}
    logs_in(without_keys, zip(variables, [ACCESS_KEY, SECRET_KEY], strict=True))
    refuses(without_keys, f"{access} is not set")
    for option, value in [(access, "another-key"), (secret, "another-s3cr3t"), (region, "another-region")]:
        refuses(store.options() | {option: value}, f"check {option}")
    refuses(store.options() | {"remote.data.dir": f"{store.dialect.scheme}://missing/root"}, "create the bucket")


def takes_snapshots_until(server, table, condition):
    with server.client() as client:

        def holds_after_a_snapshot():
            wait_for_snapshot(client, table.with_client(client).put(ROWS[:1]))
            return condition()

        poll(holds_after_a_snapshot, "the token is not renewed", LIMIT_S)


@pytest.mark.parametrize("login", ["key", *slow("instance")])
def test_gcs_tokens_are_renewed(make_server, guarded_gcs, google_identity, login):
    google_identity.lifetime_s = 1
    chosen = {KEY_FILE: google_identity.key_file()} if login == "key" else {"fs.gs.auth.type": "COMPUTE_ENGINE"}
    server = make_server(guarded_gcs.without_login | chosen | QUICK | CALM).start()
    table = fill(server)
    seen = len(set(guarded_gcs.tokens))
    takes_snapshots_until(server, table, lambda: len(set(guarded_gcs.tokens)) >= seen + 2)
    assert {google_identity.issued[token] for token in list(guarded_gcs.tokens)} == {login}
    assert "s3cr3t" not in server.text()


@pytest.mark.full
@pytest.mark.timeout(400)
def test_a_federated_token_is_read_again_and_a_refused_login_loses_nothing(make_server, make_store, entra_id, tmp_path):
    def rotate(token):
        (tmp_path / "next").write_text(token)
        (tmp_path / "next").replace(tmp_path / "token")

    azurite, entra_id.lifetime_s = make_store("azurite", oauth=True), 1
    login = principal(entra_id, version=2) | {f"{OAUTH}.client.secret": "", f"{OAUTH}.token.file": tmp_path / "token"}
    rotate(entra_id.federated_token)
    server = make_server({"remote.data.dir": azurite.root()} | azurite.endpoint_options() | login | QUICK | CALM).start()
    table = fill(server)
    entra_id.federated_token = "rotated.s3cr3t"
    await_issue(server, "remote_storage_failing", "invalid_client", "federated token")
    lose_store(server)
    server.start().wait_for(lambda: "snapshot is unavailable, retrying" in server.text(), "did not wait for the store", LIMIT_S)
    rotate(entra_id.federated_token)
    expect_rows(server, table)
    await_green(server)
    assert "s3cr3t" not in server.text()


def test_secrets_are_not_shown_or_stored(make_server, make_store):
    """The options of the other stores are set, but not used."""
    store = make_store("oss")
    secrets = {
        "fs.azure.account.key": WRONG_KEY,
        "azure.account.key.other.dfs.core.windows.net": WRONG_KEY,
        "fs.azure.sas.fixed.token": "sig=s3cr3t",
        f"{OAUTH}.client.secret": EntraId.secret_of("server"),
        f"{OAUTH}.client.secret.other.dfs.core.windows.net": "s3cr3t",
        "fs.gs.auth.service.account.private.key": "s3cr3t",
        "fs.cosn.userinfo.secretKey": "s3cr3t",
        "obs.secret.key": "s3cr3t",
        "strom.azure.reader.client-secret": "s3cr3t",
        "strom.azure.access-token": "s3cr3t",
        "strom.gs.access-token": "s3cr3t",
    }
    server = make_server(with_backups(store) | secrets | ANY_PORT).start()
    Tables(server).fill()
    strom(server, "backup", "now")
    with server.client() as client:
        shown = [repr(client.configs()), repr(Api(server).get("config")), strom(server, "cluster", "config")]
    assert all("fs.oss.accessKeySecret" in text for text in shown)
    shown += [run(server, "doctor").stdout, Api(server).request("GET", "/metrics")[2].decode()]
    server.stop()
    for text in [*shown, server.text(), *(store.read(key).decode("latin-1") for key in store.objects())]:
        assert "s3cr3t" not in text and WRONG_KEY not in text

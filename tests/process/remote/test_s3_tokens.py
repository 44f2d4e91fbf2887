"""The server's own S3 credentials, and the tokens with which clients download snapshots."""

import datetime
import http.server
import json
import os
import re
import subprocess
import threading
import time
import urllib.parse

import pytest

import wire
from fluss_s3 import s3_class_path
from harness import error_of, poll
from minio_server import ROOT_KEYS, Keys, xml_values
from server import ROOT
from snapshot_steps import QUICK, ROWS, fill, snapshot_files, wait_for_snapshot

GET_TOKEN, SECURITY_TOKEN_EXCEPTION = 1025, 30


def keys_of(token):
    document = json.loads(wire.one(token, 2))
    assert document["version"] == 1
    return Keys(document["access_key_id"], document["access_key_secret"], document["security_token"])


def without_keys(minio):
    return {key: value for key, value in minio.options().items() if not key.endswith("-key")}


@pytest.mark.needs_minio("access policies")
def test_token_reads_snapshots_and_nothing_else(make_server, minio):
    """No region is configured."""
    server = make_server(QUICK | minio.options()).start()
    table = fill(server)
    with server.client() as client:
        token = client.call(GET_TOKEN)
        paths = [path.removeprefix("s3:/") for path in snapshot_files(client, table, wait_for_snapshot(client, len(ROWS)))]
    assert wire.one(token, 1) == b"s3"
    assert wire.one(token, 3) > time.time() * 1000
    assert {wire.one(pair, 1).decode(): wire.one(pair, 2).decode() for pair in map(wire.parse, token[4])} == {
        "fs.s3a.endpoint": minio.endpoint,
        "fs.s3a.path.style.access": "true",
        "fs.s3a.region": "us-east-1",
        "fs.s3a.endpoint.region": "us-east-1",
    }
    keys = keys_of(token)
    assert not set(keys) & set(ROOT_KEYS)
    assert {minio.request("GET", path, keys=keys)[0] for path in paths} == {200}
    assert minio.request("PUT", "/strom/private")[0] == 200
    for method, path in [("GET", "/strom/private"), ("PUT", paths[0]), ("DELETE", paths[0])]:
        assert minio.request(method, path, keys=keys)[0] == 403
    assert not [key for key in (*keys, ROOT_KEYS.access, ROOT_KEYS.secret) if key in server.text()]


@pytest.mark.parametrize("source", ["environment", "profile"])
def test_credential_chain(make_server, minio, monkeypatch, source):
    if source == "environment":
        monkeypatch.setenv("AWS_ACCESS_KEY_ID", ROOT_KEYS.access)
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", ROOT_KEYS.secret)
    else:
        assert "set s3.access-key and s3.secret-key" in make_server(without_keys(minio)).refusal()
        profile = f"[default]\naws_access_key_id={ROOT_KEYS.access}\naws_secret_access_key={ROOT_KEYS.secret}\n"
        (minio.directory / "aws-credentials").write_text(profile)
    server = make_server(QUICK | without_keys(minio)).start()
    fill(server)
    assert minio.objects("root/kv/")
    server.stop()


class Sts(http.server.BaseHTTPRequestHandler):
    """Passes on MinIO's temporary credentials with a short lifetime, to a web identity and to those who present them in time."""

    def do_POST(self):
        sts = self.server
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["content-length"])).decode()))
        if form["Action"] == "AssumeRoleWithWebIdentity":
            accepted = (form["RoleArn"], form["WebIdentityToken"]) == ("arn:server", "signed-jwt")
        else:
            caller = re.search(r"Credential=([^/]+)", self.headers["authorization"])[1]
            accepted = form.get("RoleArn") == "arn:clients" and caller in sts.identities
        status, body = 403, b"<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>"
        if accepted:
            status, body = sts.minio.request("POST", "/", body=b"Action=AssumeRole&Version=2011-06-15")
            expiry = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=1)
            body = re.sub(rb"(?<=<Expiration>)[^<]*", expiry.isoformat().encode(), body)
            if "WebIdentityToken" in form:
                sts.identities[xml_values(body, "AccessKeyId")[0]] = expiry
        self.send_response(status)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture
def sts(minio):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Sts) as service:
        service.minio, service.identities = minio, {}
        service.options = {"s3.assumed.role.sts.endpoint": f"http://127.0.0.1:{service.server_port}"}
        threading.Thread(target=service.serve_forever, args=(0.05,), daemon=True).start()
        yield service
        service.shutdown()


def test_web_identity_is_renewed(make_server, minio, sts, monkeypatch, tmp_path):
    (tmp_path / "token").write_text("signed-jwt\n")
    monkeypatch.setenv("AWS_WEB_IDENTITY_TOKEN_FILE", str(tmp_path / "token"))
    monkeypatch.setenv("AWS_ROLE_ARN", "arn:server")
    options = QUICK | without_keys(minio) | sts.options | {"s3.assumed.role.arn": "arn:clients"}
    server = make_server(options).start()
    table = fill(server)
    with server.client() as client:

        def works_after_two_expiries():
            expired = sum(expiry < datetime.datetime.now(datetime.UTC) for expiry in list(sts.identities.values()))
            assert keys_of(client.call(GET_TOKEN)).access not in sts.identities
            wait_for_snapshot(client, table.with_client(client).put(ROWS[:1]))
            return expired >= 2

        poll(works_after_two_expiries, "the identity is not renewed", 60)
    # A rejected identity does not fall back to a profile that would work.
    profile = f"[default]\naws_access_key_id={ROOT_KEYS.access}\naws_secret_access_key={ROOT_KEYS.secret}\n"
    (minio.directory / "aws-credentials").write_text(profile)
    (tmp_path / "token").write_text("forged-jwt")
    message = make_server(options).refusal()
    assert "check AWS_WEB_IDENTITY_TOKEN_FILE" in message
    assert "forged-jwt" not in message


def test_refused_token_is_an_error_and_never_the_servers_keys(make_server, minio, sts):
    options = minio.options() | sts.options
    assert "check s3.assumed.role.arn" in make_server(options | {"s3.assumed.role.arn": "arn:other"}).refusal()
    server = make_server(options).start()
    assert "clients cannot download from S3" in server.text()
    with server.client() as client:
        error = error_of(lambda: client.call(GET_TOKEN))
    assert error.code == SECURITY_TOKEN_EXCEPTION
    assert ROOT_KEYS.secret not in error.message + server.text()


@pytest.mark.full
@pytest.mark.timeout(900)
def test_java_client_reads_a_snapshot_without_s3_settings(make_server, minio, tmp_path):
    version = "0.9.1-incubating"
    program = [ROOT / "tools/java_program", version, ROOT / "tests/support/java"]
    class_path = subprocess.run(program, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
    class_path = os.pathsep.join([class_path, s3_class_path(tmp_path)])
    server = make_server(QUICK | minio.options()).start()
    fill(server)
    java = ["java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "--add-opens=java.base/java.nio=ALL-UNNAMED"]
    command = [*java, "-cp", class_path, "ReadSnapshot", f"localhost:{server.port}", "db", "t"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert sorted(done.stdout.splitlines()) == sorted(f"{key}={value}" for key, value in ROWS)


@pytest.mark.needs_minio("access policies")
@pytest.mark.parametrize("key", ["remote.data.dir", "remote.data.dirs"])
def test_token_reads_a_former_directory_while_it_belongs_to_the_cluster(make_server, minio, key):
    server = make_server(QUICK | minio.options() | {key: minio.root("old")}).start()
    table = fill(server)
    with server.client() as client:
        snapshot = snapshot_files(client, table, wait_for_snapshot(client, len(ROWS)))
    paths = [path.removeprefix("s3:/") for path in snapshot] + ["/strom/old/log/segment"]
    assert all(path.startswith("/strom/old/") for path in paths)
    for path in (paths[-1], "/strom/old/backup/checkpoint"):
        assert minio.request("PUT", path)[0] == 200

    def keys_after_restart():
        server.stop()
        with server.with_options({key: minio.root("new")}).start().client() as client:
            return keys_of(client.call(GET_TOKEN))

    keys = keys_after_restart()
    assert {minio.request("GET", path, keys=keys)[0] for path in paths} == {200}
    for method, path in [("GET", "/strom/old/backup/checkpoint"), ("DELETE", paths[0])]:
        assert minio.request(method, path, keys=keys)[0] == 403
    assert minio.request("DELETE", "/strom/old/.strom_cluster")[0] == 204
    assert minio.request("GET", paths[-1], keys=keys_after_restart())[0] == 403

"""A user without S3 keys reads a lake with temporary credentials for each table. Only the lake has the rows."""

import datetime
import http.server
import json
import re
import threading

import pytest

import wire
from harness import error_of
from minio_server import ROOT_KEYS, Keys
from s3_relay import RejectingRelay
from secured import SECURED, User, start

GET_TOKEN = 1025
ROWS = [{"k": 1, "v": "one"}, {"k": 2, "v": "two"}]

pytestmark = pytest.mark.needs_minio("access policies")


def fill(server, *formats):
    """Creates a table for each format, under its name, and returns a user who may read them."""
    admin = User(server, "admin")
    for name in formats:
        admin.fill(name, ROWS, "--partition-by", "v", "--set=table.datalake.enabled=true", f"--set=table.datalake.format={name}")
        admin.strom("lake", "sync", name)
        for row in ROWS:
            admin.strom("partition", "drop", name, f"v={row['v']}")
        admin.grant("alice", "read", "--table", f"fluss.{name}")
    return User(server, "alice")


def token_request(table):
    return wire.blob(1001, wire.path(f"fluss.{table}"))


def test_sql_scan_and_snapshots_need_only_read(make_server, minio):
    server = start(make_server(SECURED | minio.options()))
    alice = fill(server, "iceberg", "paimon")
    joined = 'SELECT k, p.v FROM iceberg JOIN "paimon$lake" p USING (k) ORDER BY k'
    assert alice.rows("sql", joined) == ROWS
    for table in ("iceberg", "paimon"):
        assert sorted(alice.rows("scan", table), key=str) == ROWS
        assert json.loads(alice.strom("lake", "snapshots", table, "--output", "json"))[-1]["registered"]
    with alice.client() as client:
        document = json.loads(wire.one(client.call(GET_TOKEN, token_request("iceberg")), 2))
    keys = Keys(document["access_key_id"], document["access_key_secret"], document["security_token"])
    readable = [key for key in minio.objects() if minio.request("GET", f"/strom/{key}", keys=keys)[0] == 200]
    assert readable == minio.objects("root/warehouse/fluss/iceberg/")
    assert minio.request("DELETE", f"/strom/{readable[0]}", keys=keys)[0] == 403
    with User(server, "bob").client() as client:
        assert "not authorized" in str(error_of(lambda: client.call(GET_TOKEN, token_request("iceberg"))))


class ExpiringSts(http.server.BaseHTTPRequestHandler):
    """Passes on MinIO's temporary credentials as already expired, so that the server caches none."""

    def do_POST(self):
        status, body = self.server.minio.request("POST", "/", body=self.rfile.read(int(self.headers["content-length"])))
        body = re.sub(rb"(?<=<Expiration>)[^<]*", datetime.datetime.now(datetime.UTC).isoformat().encode(), body)
        self.send_response(status)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def test_a_query_outlives_its_first_credentials(make_server, minio):
    expired = []

    def reject(request):
        """The credentials that ask for the first data file have just expired."""
        key = re.search(r"credential=([^/]+)", request.head)[1]
        if key != ROOT_KEYS.access and ".parquet" in request.head and not expired:
            expired.append(key)
        return (400, "ExpiredToken") if key in expired[:1] else None

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), ExpiringSts) as sts, RejectingRelay(minio, reject) as relay:
        sts.minio = minio
        threading.Thread(target=sts.serve_forever, args=(0.05,), daemon=True).start()
        options = relay.options() | {"s3.assumed.role.sts.endpoint": f"http://127.0.0.1:{sts.server_port}"}
        alice = fill(start(make_server(SECURED | options)), "iceberg")
        assert alice.rows("sql", "FROM iceberg ORDER BY k") == ROWS
        assert expired
        sts.shutdown()


@pytest.mark.full
def test_a_warehouse_with_its_own_store_vends_from_that_store(make_server, minio):
    own = {f"datalake.paimon.{key}": value for key, value in minio.options().items() if key.startswith("s3.")}
    server = start(make_server(SECURED | own | {"datalake.paimon.warehouse": minio.root("lake")}))
    assert fill(server, "paimon").rows("sql", "FROM paimon ORDER BY k") == ROWS


@pytest.mark.full
def test_without_tokens_the_users_own_credentials_count(make_server, minio):
    alice = fill(start(make_server(SECURED | minio.options() | {"strom.s3.client-tokens": "false"})), "paimon")
    error = alice.failure("sql", "FROM paimon")
    assert "set s3.access-key" in error and "strom.s3.client-tokens is false" in error
    profile = f"[default]\naws_access_key_id={ROOT_KEYS.access}\naws_secret_access_key={ROOT_KEYS.secret}\n"
    (minio.directory / "aws-credentials").write_text(profile)
    assert alice.rows("sql", "FROM paimon ORDER BY k") == ROWS

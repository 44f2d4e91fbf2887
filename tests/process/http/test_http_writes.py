"""Rows, deletes and previews over HTTP: formats, errors, the transfer of large bodies, limits and access control."""

import gzip
import http.client
import json
import random
import re
import socket
import subprocess

import pytest

import cli
from harness import poll
from http_api import ANY_PORT, SPEC, Api
from secured import SECURED, User, UserApi, make_secrets, start
from server import BINARY, Server, command
from status_api import Metrics
from uploads import BYTES, CSV, JSON, WRITABLE, acknowledged, json_lines, new_table, post, send, stored

ROWS = [{"k": 1, "v": 'é,"\n'}, {"k": 2, "v": None}]
MAX_BODY = 8 << 20
CONTINUE = b"HTTP/1.1 100 Continue\r\n\r\n"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    options = {**WRITABLE, "strom.http.writes.max-body-size": f"{MAX_BODY}b", "strom.http.writes.max-concurrent": 64}
    with Server(tmp_path_factory.mktemp("writes")).with_options(options) as running:
        yield running.start()
        running.stop()


@pytest.fixture(scope="module")
def api(server):
    return Api(server)


def begin(api, table, *headers, route="tables/fluss/{}/rows"):
    """Sends the head of a CSV upload, and returns the socket."""
    connection = socket.create_connection(("localhost", api.port), timeout=30)
    lines = [f"POST /api/v1/{route.format(table)} HTTP/1.1", "Host: localhost", f"Content-Type: {CSV}", *headers, "", ""]
    connection.sendall("\r\n".join(lines).encode())
    return connection


def response_of(connection):
    response = http.client.HTTPResponse(connection)
    response.begin()
    return response.status, json.loads(response.read())


def status_without_body(api, table, size):
    with begin(api, table, f"Content-Length: {size}", "Expect: 100-continue") as connection:
        return int(connection.recv(12, socket.MSG_WAITALL)[9:])


def test_every_format_gives_the_same_rows(server, api):
    source = new_table(server)
    assert [acknowledged(post(api, source, json.dumps(row))) for row in ROWS] == [1, 1]
    text = 'k,v\n1,"é,""\n"\n2,\n'.encode()
    bodies = [
        (json.dumps(ROWS, indent=1), "Application/JSON; charset=utf-8", {}),
        (json_lines(ROWS), "application/x-ndjson", {}),
        (text, CSV, {"null": ["", "--help"], "pad_rows": "false"}),
        ('k\tv\n1\t"é,""\n"\n2\tNA\n'.encode("latin1"), "text/tab-separated-values", {"null": "NA", "encoding": "latin1"}),
        (gzip.compress(text), BYTES, {"filename": "a.csv.gz"}),
    ]
    for name, media in [("arrow-stream", "application/vnd.apache.arrow.stream"), ("parquet", "application/vnd.apache.parquet")]:
        scan = [BINARY, "scan", source, "--output", name, "--server", f"localhost:{server.port}"]
        bodies.append((subprocess.check_output(scan), media, {}))
    for body, media, query in bodies:
        table = new_table(server)
        assert acknowledged(post(api, table, body, media, **query)) == 2, media
        assert stored(server, table) == ROWS, media
    for body, media, query in bodies[-3:]:
        assert send(api, "preview", body, media, **query)[1]["rows"] == [["1", ROWS[0]["v"]], ["2", None]]
        assert post(api, source, body[: len(body) // 2], media, **query)[0] == 400, media
    assert stored(server, source) == ROWS


def test_upserts_partial_updates_and_deletes(server, api):
    table = new_table(server, "--column", "n INT", "--primary-key", "k")
    _, result = post(api, table, json_lines(ROWS))
    assert result["operation"] == "upsert" and "lacks n" in result["warnings"][0]
    assert acknowledged(post(api, table, '{"k": "1", "n": 5}', columns="k,n")) == 1
    assert acknowledged(send(api, f"tables/fluss/{table}/rows/delete", "k,other\n2,x\n", CSV)) == 1
    assert stored(server, table) == [{**ROWS[0], "n": 5}]
    assert send(api, f"tables/fluss/{table}/rows/delete", '{"v": "x"}')[0] == 400
    assert send(api, f"tables/fluss/{new_table(server)}/rows/delete", '{"k": 1}')[0] == 400


def test_a_bad_row_is_reported_as_by_the_command_line(server, api):
    table, text = new_table(server), "k,v\n1,a\n2,b\nx,c\n4,d\n"
    status, failure = post(api, table, text, CSV, filename="standard input")
    assert (status, failure["acknowledged"], failure["bad_row"]) == (400, 2, {"row": 3, "line": 4})
    assert failure["error"]["message"] in cli.failure(server, "append", new_table(server), "--format", "csv", stdin=text)
    assert "skip-rows=2" in failure["warnings"][-1]
    assert "has no rows" in post(api, table, "k,v1,a", CSV, columns="k")[1]["warnings"][-1]
    _, checked = post(api, table, text, CSV, dry_run="true", skip_bad_rows="true")
    assert (checked["acknowledged"], checked["valid_rows"], checked["skipped_rows"]) == (0, 3, 1)
    for mistake in (text.replace("k,v", "k,typo"), text.replace("1,a", '1,"a')):
        status, failure = post(api, table, mistake, CSV, skip_rows=2)
        assert (status, failure["acknowledged"], failure["bad_row"]["row"]) == (400, 0, 3)  # It never goes back.
    assert acknowledged(post(api, table, text.replace("x", "3"), CSV, skip_rows=2)) == 2
    assert [row["k"] for row in stored(server, table)] == [1, 2, 3, 4]


def test_invalid_requests_write_nothing(server, api):
    table, body = new_table(server), json_lines(ROWS)
    invalid = [{"file": "x"}, {"dry_run": "maybe"}, {"skip_rows": "-1"}, {"columns": ""}, {"columns": "z"}, {"null": b"\xff"}]
    for options in [*invalid, {"columns": ","}, {"key": ""}, {"key": "x" * 256}, {"media": BYTES}]:
        assert post(api, table, body, **options)[0] == 400, options
    assert post(api, "absent", body)[0] == 404
    assert post(api, table, body, "application/xml")[0] == 415
    assert acknowledged(post(api, table, b"")) == 0
    assert stored(server, table) == []


def test_every_input_option_of_the_command_line_is_a_parameter(api):
    options = set(re.findall(r"^ +--([\w-]+)", command("append", "--help")[1].split("Input:\n")[1].split("\n\n")[0], re.M))
    message = send(api, "tables/fluss/t/rows/delete", "{}", unknown="")[1]["error"]["message"]
    accepted = set(message.split("valid parameters: ")[1].split(", "))
    assert accepted == options | {"filename", "json-as-text"} == set(SPEC["components"]["schemas"]["LoadOptions"]["properties"])


def test_another_site_cannot_write(server, api):
    table = new_table(server, "--primary-key", "k")
    simple = ["text/plain", "application/x-www-form-urlencoded", "multipart/form-data; boundary=x", f"{JSON};,text/plain"]
    for path in [f"tables/fluss/{table}/rows", f"tables/fluss/{table}/rows/delete", "preview"]:
        for headers in [{}, *({"Content-Type": media} for media in simple)]:
            assert api.call("POST", path, {"format": "json"}, '{"k": 1}', headers)[0] == 415, headers
        for headers in [{"Origin": "http://other.example"}, {"Sec-Fetch-Site": "same-site"}, {"Host": "other.example"}]:
            assert api.call("POST", path, {}, '{"k": 1}', {"Content-Type": JSON, **headers})[0] == 403, headers
        assert api.request("OPTIONS", f"/api/v1/{path}")[0] == 405
    assert stored(server, table) == []


def test_writes_are_off_by_default(make_server):
    api = Api(make_server(ANY_PORT).start())
    for path in ["tables/fluss/t/rows", "tables/fluss/t/rows/delete", "preview"]:
        status, failure = send(api, path, b" " * (20 << 20))
        assert status == 403 and "strom.http.writes" in failure["error"]["message"]
    assert status_without_body(api, "t", 10) == 403


def test_a_large_chunked_body_after_100_continue(server, api):
    table, chance = new_table(server), random.Random(66)
    rows = [{"k": k, "v": "x" * 200} for k in range(5000)]
    rest = b"k,v\n" + "".join(f"{row['k']},{row['v']}\n" for row in rows).encode()
    with begin(api, table, "Transfer-Encoding: chunked", "Expect: 100-continue") as connection:
        assert connection.recv(len(CONTINUE), socket.MSG_WAITALL) == CONTINUE
        while rest:
            chunk = rest[: chance.choice([1, 7, 5000, 300_000])]
            connection.sendall(b"%x\r\n%s\r\n" % (len(chunk), chunk))
            rest = rest[len(chunk) :]
        connection.sendall(b"0\r\n\r\n")
        assert acknowledged(response_of(connection)) == len(rows)
        connection.sendall(b"GET /health HTTP/1.1\r\n\r\n")
        assert response_of(connection) == (200, {"status": "up"})
    assert stored(server, table) == rows


@pytest.mark.parametrize("rows", [1, 100_000])
def test_a_cut_upload_writes_nothing(server, api, rows):
    table, part = new_table(server), b"k,v\n" + b"1,whole\n" * rows + b"2,cu"
    chunk, chunked = b"%x\r\n%s\r\n" % (len(part), part), "Transfer-Encoding: chunked"
    endings = [b"", b"zz\r\n", b"1;" + b"a" * 200_000]
    for header, sent in [(f"Content-Length: {len(part) + 1}", part), *((chunked, chunk + end) for end in endings)]:
        with begin(api, table, header) as connection:
            connection.sendall(sent)
            connection.shutdown(socket.SHUT_WR)
            assert response_of(connection)[0] == 400
    assert stored(server, table) == []


def test_the_body_of_a_refused_upload_is_not_taken_for_a_request(api):
    inner = b"GET /health HTTP/1.1\r\n\r\n"
    with begin(api, "t", f"Content-Length: {len(inner)}", "Content-Encoding: br") as connection:
        connection.sendall(inner)
        connection.shutdown(socket.SHUT_WR)
        assert re.findall(rb"HTTP/1.1 (\d+)", b"".join(iter(lambda: connection.recv(65536), b""))) == [b"415"]


def test_the_size_limit(server, api):
    table = new_table(server)
    assert [status_without_body(api, table, size) for size in (MAX_BODY, MAX_BODY + 1)] == [100, 413]
    status, failure = post(api, table, iter([json_lines(ROWS), b"\n" * MAX_BODY]))
    assert status == 413 and "strom.http.writes.max-body-size" in failure["error"]["message"]
    assert stored(server, table) == []


@pytest.mark.full
def test_a_file_that_expands_ends_only_its_own_process(server, api):
    bomb = gzip.compress(b'{"k": [' + b"[[]]," * 12_000_000 + b"1]}", 1)
    status, failure = send(api, "preview", bomb)
    assert status == 413 and "memory" in failure["error"]["message"], failure
    assert acknowledged(post(api, new_table(server), json_lines(ROWS))) == 2


def test_a_stalled_upload_and_a_full_disk_free_their_slot(make_server):
    server = make_server({**WRITABLE, "strom.http.io-timeout": "1s", "strom.http.writes.max-concurrent": 1}).start()
    api, table, part = Api(server), new_table(server), b"k,v\n" + b"1,a\n" * 200_000
    with begin(api, table, f"Content-Length: {len(part) + 1}") as connection:
        connection.sendall(part)
        assert response_of(connection)[0] == 408
    ratios = [f"--set=server.data-disk.write-{name}-ratio=0.000001" for name in ("limit", "recover")]
    cli.strom(server, "cluster", "config", *ratios)
    poll(lambda: post(api, table, part, CSV, dry_run="true")[0] == 507, "the upload is not refused")
    assert send(api, "preview", "a\n1\n", CSV)[0] == 200
    assert stored(server, table) == []


@pytest.mark.full
def test_uploads_beyond_the_limit_are_refused_and_none_delays_a_shutdown(make_server):
    server = make_server({**WRITABLE, "strom.http.io-timeout": "5min", "strom.http.writes.max-concurrent": 1}).start()
    api = Api(server)
    with begin(api, "t", "Content-Length: 2000000") as connection:
        connection.sendall(b"\n" * 1_000_000)
        poll(lambda: send(api, "preview", "a\n1\n", CSV)[0] == 429, "the second upload is not refused")
        server.stop()


@pytest.mark.full
def test_stalled_previews_leave_slots_for_writes(make_server):
    server = make_server({**WRITABLE, "strom.http.io-timeout": "5min", "strom.http.writes.max-concurrent": 2}).start()
    api, table = Api(server), new_table(server)
    with begin(api, None, "Content-Length: 2000000", route="preview") as connection:
        connection.sendall(b"\n" * 1_000_000)
        poll(lambda: send(api, "preview", "a\n1\n", CSV)[0] == 429, "the second preview is not refused")
        assert acknowledged(post(api, table, json_lines(ROWS))) == 2


@pytest.mark.parametrize(("name", "text"), [("a.csv", "Report\nk;v\n1;7\n2;b\n"), ("a.json", '[{"k":1,"v":7},{"k":2,"v":"b"}]')])
def test_a_previewed_file_loads_with_the_returned_parameters(server, api, name, text):
    _, preview = send(api, "preview", text, BYTES, filename=name, limit=1)
    assert preview["columns"] == [{"name": "k", "type": "BIGINT"}, {"name": "v", "type": "STRING"}]
    assert (preview["rows"], preview["row_count"]) == ([["1", "7"]], 2)
    assert sum("Report" in warning for warning in preview["warnings"]) == text.count("Report")
    table = new_table(server)
    assert acknowledged(post(api, table, text, BYTES, **preview["parameters"])) == 2
    assert stored(server, table) == [{"k": 1, "v": "7"}, {"k": 2, "v": "b"}]


def test_a_preview_checks_all_rows_against_the_planned_table(api):
    text = "k,v\n1,a\n,b\n300,New York\n"
    for plan, line in [({"primary_key": "k"}, 3), ({"column": "k TINYINT"}, 4), ({"partition_by": "v"}, 4)]:
        assert send(api, "preview", text, CSV, limit=1, **plan)[0] == 200
        status, failure = send(api, "preview", text, CSV, limit=1, check="true", **plan)
        assert status == 400 and f"line {line}" in failure["error"]["message"]
    for name in ("primary_key", "column", "partition_by"):
        assert send(api, "preview", text, CSV, check="true", **{name: "absent"})[0] == 400
    many = "k,v\n" + "".join(f"{k},p{k}\n" for k in range(1001))
    status, failure = send(api, "preview", many, CSV, check="true", partition_by="v")
    assert status == 400 and "max.partition.num" in failure["error"]["message"]


def test_a_parquet_column_that_the_preview_accepts_as_text_loads_as_text(server, api, tmp_path):
    cli.strom(server, "sql", f"COPY (SELECT 1::BIGINT AS k, true AS v) TO '{tmp_path}/a.parquet'")
    table, body = new_table(server), (tmp_path / "a.parquet").read_bytes()
    _, preview = send(api, "preview", body, BYTES, check="true", column="v STRING")
    assert acknowledged(post(api, table, body, BYTES, **preview["parameters"])) == 1
    assert stored(server, table) == [{"k": 1, "v": "true"}]


def test_a_partial_preview_shows_only_whole_rows(api):
    rows, chance = [{"k": k, "v": 'é"},\n]'} for k in range(10)], random.Random(66)
    text = "k,v\r\n" + "".join(f'{k},"é""}},\n]"\r\n' for k in range(10))
    for body, media in [(text.encode(), CSV), (json_lines(rows), JSON), (json.dumps(rows, indent=1).encode(), JSON)]:
        for cut in chance.sample(range(len(body) // 2, len(body)), 12):
            status, preview = send(api, "preview", body[:cut], media, partial="true")
            assert status == 200 and preview["row_count"] >= 3, (cut, preview)
            assert preview["rows"] == [[str(row["k"]), row["v"]] for row in rows[: preview["row_count"]]], cut


def test_acls_quotas_and_the_audit_log_see_the_user(make_server, tmp_path):
    certificate, ca = make_secrets(tmp_path / "secrets")
    tls = {**certificate, "security.ssl.enabled.listeners": "FLUSS"}
    server = start(make_server({**SECURED, **WRITABLE, **tls, "strom.quota.write-rate": "alice:200kb"}))
    admin = User(server, "admin", ca)
    admin.fill("t", [])
    for user, operation in [("alice", "write"), ("bob", "write"), ("carol", "read")]:
        admin.grant(user, operation, "--table", "fluss.t")
    apis = {user: UserApi(server, user, ca=ca) for user in (None, "admin", "alice", "bob", "carol")}
    for user, status in [(None, 401), ("carol", 403)]:
        announced = {"Content-Type": JSON, "Content-Length": "1000", "Expect": "100-continue"}
        assert apis[user].call("POST", "tables/fluss/t/rows", headers=announced)[0] == status

    def is_throttled():
        return Metrics(text=apis["admin"].request("GET", "/metrics")[2].decode()).sum("security_throttledRequests") > 0

    body = json.dumps({"k": 1, "v": random.Random(66).randbytes(250_000).hex()})
    for user in ("bob", "alice"):
        assert [acknowledged(post(apis[user], "t", body, key="same")) for _ in range(2)] == [1, 1]
        assert is_throttled() == (user == "alice")
    assert len(admin.rows("scan", "t")) == 2, "each user has keys of their own"
    server.stop()
    assert re.search(r'http write principal="User:alice" .* table="fluss.t" rows="1" result="200"', server.text())
    assert re.search(r'access denied principal="User:carol" .* operation="WRITE"', server.text())

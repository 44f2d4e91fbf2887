"""/api/v2: exact values, lookups, the log and strict parameters; and what version 1 reports."""

import http.client
import json
import os
import random
import struct

import pytest

import cli
from application_api import JSON, call, download, processes_of, rows_of, table_url, warnings_in
from http_api import SPEC, Api
from secured import SECURED, User, UserApi, basic, password, start
from server import Server
from status_api import Metrics
from uploads import WRITABLE, new_table

SEED = int(os.environ.get("STROM_SEED", "102"))
# Each type has its extreme values, in the form in which the API returns them.
VALUES = {
    "BOOLEAN": [True, False],
    "TINYINT": [-128, 127],
    "SMALLINT": [-32768, 32767],
    "INT": [-(2**31), 2**31 - 1],
    "BIGINT": [-(2**63), 2**63 - 1, 2**53 + 1],
    "FLOAT": [0.1, -0.0, "NaN", "Infinity", "-Infinity", 3.4028235e38, 1e-45],
    "DOUBLE": [0.1, -0.0, "NaN", "Infinity", "-Infinity", 1.7976931348623157e308, 5e-324, 1e15, 3.0],
    "DECIMAL(38, 10)": ["-9999999999999999999999999999.9999999999", "0.0000000001", "1.5000000000"],
    "DECIMAL(5, 0)": ["99999", "0"],
    "STRING": ["", " ", "null", 'a"b\\c\n\r\t\0\x7f,', "é\u2028😀", "x" * 20_000],
    "CHAR(3)": ["abc"],
    "BYTES": ["", "00ff", "80" * 20_000],
    "BINARY(2)": ["00ff"],
    "DATE": ["0001-01-01", "9999-12-31", "1969-12-31"],
    "TIME(3)": ["00:00:00", "23:59:59.999"],
    "TIMESTAMP(0)": ["1969-12-31T23:59:59"],
    "TIMESTAMP(3)": ["0001-01-01T00:00:00", "9999-12-31T23:59:59.999"],
    "TIMESTAMP(9)": ["1969-12-31T23:59:59.999999999", "2024-02-29T13:45:07.000001"],
    "TIMESTAMP_LTZ(6)": ["2024-02-29T13:45:07.123456Z", "1900-01-01T00:00:00Z"],
    "TIMESTAMP_LTZ(9)": ["2024-02-29T13:45:07.123456789Z"],
    "ARRAY<BIGINT>": [[], [None, 2**63 - 1]],
    "MAP<INT, ARRAY<DOUBLE>>": [{}, {"2": ["NaN", -0.0], "-1": None}],
    "MAP<STRING, BYTES>": [{"": "", 'q"': "ff"}],
    "ROW<a DECIMAL(3, 1), b ARRAY<TIMESTAMP(3)>>": [{"a": "1.5", "b": ["2024-02-29T13:45:07.123"]}, {"a": None, "b": None}],
}
ROWS = [
    {"id": n, **{f"c{i}": values[n] if n < len(values) else None for i, values in enumerate(VALUES.values())}} for n in range(10)
]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("v2")).with_options(WRITABLE | {"strom.http.sql.write": "true"}) as running:
        yield running.start()


@pytest.fixture
def api(server):
    return Api(server)


def typed_table(api, name):
    columns = [{"name": "id", "type": "INT"}, *({"name": f"c{i}", "type": text} for i, text in enumerate(VALUES))]
    api.change("POST", "tables", {"database": "fluss", "table": name, "columns": columns, "primary_key": ["id"]})
    return name


def exact(rows):
    """Unlike ==, the text tells -0.0 from 0.0, and 3.0 from 3."""
    return [{name: json.dumps(value) for name, value in row.items()} for row in rows]


def stored_rows(api, table, **query):
    return call(api, table_url(table, "/lookup"), {"keys": [row["id"] for row in ROWS]}, **query)["rows"]


def test_every_route_returns_every_type_as_it_was_written(api):
    table = typed_table(api, "typed")
    assert call(api, table_url(table, "/rows"), ROWS)["acknowledged"] == len(ROWS)
    readings = {
        "batch": stored_rows(api, table),
        "single": [call(api, table_url(table, "/lookup"), key=row["id"])["row"] for row in ROWS],
        "log": [record["row"] for record in call(api, table_url(table, "/log"))["records"]],
        "by key": [rows_of(api, "SELECT * FROM typed WHERE id = ?", [row["id"]])[0] for row in ROWS],
        "worker": rows_of(api, "SELECT * FROM typed ORDER BY id"),
        "lines": [json.loads(line) for line in download(api, "FROM typed ORDER BY id", format="jsonl")[2].split(b"\n")[:-1]],
    }
    for name, rows in readings.items():
        assert exact(rows) == exact(ROWS), name


@pytest.mark.parametrize("output", ["jsonl", "csv", "arrow", "strings"])
def test_a_result_can_be_written_back(api, output):
    source, copy = typed_table(api, f"source_{output}"), typed_table(api, f"copy_{output}")
    call(api, table_url(source, "/rows"), ROWS)
    query = {"format": "jsonl", "bigint": "string"} if output == "strings" else {"format": output}
    status, headers, body = download(api, f"FROM {source}", **query)
    assert status == 200 and (b'"9223372036854775807"' in body) == (output == "strings")
    call(api, table_url(copy, "/rows"), body, headers={"Content-Type": headers["Content-Type"]})
    assert exact(stored_rows(api, copy)) == exact(ROWS)


def test_every_value_is_a_parameter(api):
    table = typed_table(api, "bound")
    insert = f"INSERT INTO bound VALUES ({', '.join('?' * len(ROWS[0]))})"
    for row in ROWS:
        assert call(api, "/api/v2/sql", {"sql": insert, "parameters": list(row.values())})["changed_rows"] == 1
    assert exact(stored_rows(api, table)) == exact(ROWS)
    for name, value in list(ROWS[0].items())[1:]:
        assert rows_of(api, f"SELECT id FROM bound WHERE {name} = $value AND id + 0 = 0", {"value": value}) == [{"id": 0}], name


def test_random_numbers_and_strings_keep_every_bit(server, api):
    print("seed", SEED)
    chance = random.Random(SEED)
    table = new_table(server, "--column", "d DOUBLE", "--column", "f FLOAT", "--primary-key", "k")

    def finite(code):
        number = struct.unpack(code, chance.randbytes(struct.calcsize(code)))[0]
        return number if number - number == 0 else 0.0

    def text():
        return "".join(chr(chance.randrange(chance.choice([32, 128, 0xD800]))) for _ in range(chance.randrange(20)))

    rows = [{"k": k, "v": text(), "d": finite("d"), "f": finite("f")} for k in range(1000)]
    call(api, table_url(table, "/rows"), rows)
    looked_up = call(api, table_url(table, "/lookup"), {"keys": list(range(1000))})["rows"]
    for found in looked_up, rows_of(api, f"FROM {table} ORDER BY k"):
        assert [row | {"f": struct.unpack("f", struct.pack("f", row["f"]))[0]} for row in found] == rows


def test_lookups(server, api):
    table = new_table(server, "--column", "p STRING", "--primary-key", "p,k", "--partition-by", "p", "--buckets", 3)
    url, rows = table_url(table, "/lookup"), [{"k": k, "v": "v" * 100, "p": "a"} for k in range(0, 10_000, 2)]
    call(api, table_url(table, "/rows"), rows)
    schema = call(api, table_url(table))
    assert (schema["primary_key"], schema["partition_keys"]) == (["p", "k"], ["p"])
    columns = [(one["name"], one["type"], one["nullable"]) for one in schema["columns"]]
    assert columns[:2] == [("k", "INT", False), ("v", "STRING", True)]
    assert call(api, url, key=["a", 2], columns="p,k")["row"] == {"p": "a", "k": 2}
    assert [call(api, url, key=key)["row"] for key in (["a", 1], ["absent", 2])] == [None, None]
    keys = [{"k": k, "p": "a"} for k in reversed(range(10_000))]
    assert call(api, url, {"keys": keys})["rows"] == [None if key["k"] % 2 else rows[key["k"] // 2] for key in keys]
    repeated = [keys[1], {"k": 2, "p": "b"}, keys[1]]
    assert call(api, url, {"keys": repeated}, columns="k")["rows"] == [{"k": 9998}, None, {"k": 9998}]
    assert call(api, url, {"keys": []})["rows"] == []
    assert "limit is 10000" in call(api, url, {"keys": [*keys, keys[0]]}, 400)
    for key in [2, None, [], {"k": 2}, *(keys[0] | wrong for wrong in ({"k": 2.5}, {"k": 2**31}, {"p": 1}, {"v": ""}))]:
        assert "keys[1]" in call(api, url, {"keys": [keys[0], key]}, 400)
    for query in [{}, {"key": "a"}, {"key": ["a", "x"]}, {"key": ["a", 2, 2]}, {"key": ["a", 2], "columns": "k,typo"}]:
        call(api, url, status=400, **query)
    call(api, table_url("absent", "/lookup"), status=404, key=1)
    assert "primary key" in call(api, table_url(new_table(server), "/lookup"), status=400, key=1)
    assert api.request("POST", url, headers={**JSON, "Content-Length": str(2**20 + 1)})[0] == 413


def test_a_lookup_sees_an_altered_and_a_recreated_table(server, api):
    table = new_table(server, "--primary-key", "k")
    call(api, table_url(table, "/rows"), {"k": 1, "v": "old"})
    assert call(api, table_url(table, "/lookup"), key=1)["row"] == {"k": 1, "v": "old"}
    cli.strom(server, "table", "alter", table, "--add-column", "n INT")
    call(api, table_url(table, "/rows"), {"k": 1, "n": 5}, columns="k,n")
    assert call(api, table_url(table, "/lookup"), key=1)["row"] == {"k": 1, "v": "old", "n": 5}
    api.change("DELETE", f"tables/fluss/{table}")
    call(api, table_url(table, "/lookup"), status=404, key=1)
    call(api, table_url(table, "/rows"), {"k": 1}, 404)
    cli.strom(server, "table", "create", table, "--column", "k STRING", "--primary-key", "k", "--buckets", 2)
    call(api, table_url(table, "/rows"), {"k": "1"})
    assert call(api, table_url(table, "/lookup"), key=1)["row"] == {"k": "1"}


def test_a_cursor_returns_each_record_once(server, api):
    table = new_table(server, "--primary-key", "k", "--buckets", 3)
    url = table_url(table, "/log")
    call(api, table_url(table, "/rows"), [{"k": k, "v": "a"} for k in range(25)])
    pages = [call(api, url, limit=10)]
    while not pages[-1]["at_end"]:
        pages.append(call(api, url, limit=10, cursor=pages[-1]["cursor"]))
    assert sorted(record["row"]["k"] for page in pages for record in page["records"]) == list(range(25))
    newest = call(api, url, limit=1, **{"from": "newest"})
    assert (len(newest["records"]), newest["at_end"]) == (1, True)
    call(api, table_url(table, "/rows/delete"), {"k": 3})
    for cursor in pages[-1]["cursor"], newest["cursor"]:
        records = call(api, url, cursor=cursor)["records"]
        assert [(one["change"], one["row"]) for one in records] == [("delete", {"k": 3, "v": "a"})]
    assert [one["change"] for one in call(api, url, where="k = 3")["records"]] == ["insert", "delete"]


def test_every_route_refuses_unknown_and_repeated_parameters(server, api):
    table = new_table(server, "--primary-key", "k")
    bodies = {"sql": {"sql": f"INSERT INTO {table} VALUES (1, 'a')"}, "lookup": {"keys": [1]}}
    routes = [(path, method, one) for path, item in SPEC["paths"].items() for method, one in item.items() if "/v2/" in path]
    assert len(routes) == 7
    for pattern, method, operation in routes:
        path = pattern.format(database="fluss", table=table)
        body = bodies.get(path.rsplit("/", 1)[1], {"k": 1}) if method == "post" else None
        named = [SPEC["components"]["parameters"].get(one.get("$ref", "").split("/")[-1], one) for one in operation["parameters"]]
        specified = {one["name"] for one in named if one["in"] == "query"}
        message = call(api, path, body, 400, were="1")
        assert "unknown parameter 'were'" in message
        assert set(message.partition("valid parameters: ")[2].split(", ")) - {""} == specified, path
        for name in specified - {"key"}:
            assert f"duplicate parameter '{name}'" in call(api, path, body, 400, **{name: ["false", "false"]})
        if body is not None:
            assert "typo" in call(api, path, body | {"typo": 1}, 400)
            assert "twice" in call(api, path, json.dumps(body)[:-1] + "," + json.dumps(body)[1:], 400)
            call(api, path, body, 415, {"Content-Type": "text/plain"})
            call(api, path, body, 403, {"Origin": "http://other.example"})
    assert cli.scan(server, table) == []


def test_version_1_reports_each_cut_value(server, api):
    table, limit = new_table(server, "--primary-key", "k"), 16 << 10
    call(api, table_url(table, "/rows"), [{"k": 1, "v": "x" * limit}, {"k": 2, "v": "xxx" + "😀" * 5000}])
    path, cut = f"tables/fluss/{table}", [{"row": 1, "column": 1}]
    whole = api.get(f"{path}/lookup", key=1)
    assert (whole["truncated"], "cut_values" in whole) == (False, False)
    for found in api.get(f"{path}/lookup", key=2), api.sql(f"SELECT * FROM {table} WHERE k = 2")[1]:
        assert (found["truncated"], found["cut_values"]) == (True, [{"row": 0, "column": 1}])
        assert found["rows"] == [["2", "xxx" + "😀" * 4095 + "…"]]
    for found in api.get(f"{path}/scan"), api.sql(f"FROM {table} ORDER BY k")[1]:
        assert (found["truncated"], found["cut_values"]) == (True, cut)
    assert [api.get(f"{path}/rows", **{"from": start})["cut_values"] for start in ("oldest", "newest")] == [cut, cut]
    assert api.change("POST", "preview", [{"k": 1, "v": ""}, {"k": 2, "v": "x" * 20_000}])["cut_values"] == cut


def test_version_1_warns_of_ignored_parameters(server, api):
    path = f"/api/v1/tables/fluss/{new_table(server, '--primary-key', 'k')}"
    for target, expected in [
        (f"{path}/scan?were=k%3D1&limit=1", ["ignored parameter 'were'"]),
        (f"{path}/lookup?key=1&%C3%A9%0D%0AX:%20y", ["ignored parameter 'é\\r\\nX: y'"]),
        (f"{path}/rows?key=1&where=k%3D1&from=oldest&dry-run=false", []),
    ]:
        status, headers, _ = api.request("GET", target)
        assert (status, warnings_in(headers)) == (200, expected)
    headers = api.request("POST", "/api/v1/sql?limit=1", '{"sql": "SELECT 1"}', JSON)[1]
    assert warnings_in(headers) == ["ignored parameter 'limit'"]


def test_version_1_does_not_store_the_mask_of_a_secret(server, api):
    table = new_table(server, "--set", "sink.password=secret")
    assert "placeholder" in api.change("PATCH", f"tables/fluss/{table}", {"options": {"sink.password": "******"}}, 400)
    body = {"database": "fluss", "table": "masked", "columns": [{"name": "k", "type": "INT"}]}
    assert "placeholder" in api.change("POST", "tables", body | {"options": {"sink.password": "******"}}, 400)
    api.error(404, "tables/fluss/masked")


def test_an_open_connection_logs_in_once_but_follows_users_and_rules(make_server, tmp_path):
    server = start(make_server(SECURED | {"strom.http.metrics.public": "true"}))
    admin, api = User(server, "admin"), UserApi(server, None)
    admin.fill("t", [{"k": 7, "v": "a"}], "--primary-key", "k")
    (tmp_path / "old").write_text(password("erin"))
    (tmp_path / "new").write_text("another password")
    admin.strom("user", "create", "erin", "--new-password-file", tmp_path / "old")
    admin.grant("erin", "read", "--table", "fluss.t")
    connection = http.client.HTTPConnection("localhost", api.port, timeout=60)

    def look_up(login):
        connection.request("GET", table_url("t", "/lookup?key=7"), headers=login)
        response = connection.getresponse()
        assert (b'"v":"a"' in response.read()) == (response.status == 200)
        return response.status

    erin = basic("erin")
    assert look_up(erin) == 200
    # Each connection to the cluster logs in too.
    before = Metrics(api.port).sum("security_logins"), processes_of(server)
    assert [look_up(erin) for _ in range(20)] == [200] * 20
    assert (Metrics(api.port).sum("security_logins"), processes_of(server)) == before
    assert [look_up(login) for login in ({}, basic("erin", "wrong"), basic("nobody"), erin)] == [401, 401, 403, 200]
    admin.revoke("erin", "read", "--table", "fluss.t")
    assert look_up(erin) == 403
    admin.strom("user", "passwd", "erin", "--new-password-file", tmp_path / "new")
    assert look_up(erin) == 401
    connection.close()

"""POST /api/v2/sql: parameters, formats, warnings, and streams that fail or stall."""

import contextlib
import csv
import http.client
import io
import json
import os
import pathlib
import re
import signal
import socket

import pytest

import cli
from application_api import JSON, call, download, processes_of, rows_of, table_url, warnings_in
from http_api import Api
from server import Server
from uploads import WRITABLE, new_table

SQL = "/api/v2/sql"
FORMATS = ["json", "jsonl", "csv", "arrow"]
ENDLESS = "SELECT range AS k, repeat('x', 100) AS v FROM range(1_000_000_000_000)"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("v2_sql")).with_options(WRITABLE) as running:
        yield running.start()


@pytest.fixture
def api(server):
    return Api(server)


def count_rows(api, table, output, body):
    """Parses a result with the columns k and v, and raises ValueError or csv.Error if it is invalid."""
    if output == "json":
        return len(json.loads(body)["rows"])
    if output == "jsonl":
        return len([json.loads(line) for line in body.splitlines() if line])
    if output == "csv":
        return len(list(csv.reader(io.StringIO(body.decode()), strict=True))) - 1
    media = {"Content-Type": "application/vnd.apache.arrow.stream"}
    status, checked = api.call("POST", table_url(table, "/rows"), {"dry-run": "true"}, body, media)
    if status != 200:
        raise ValueError(checked)
    return checked["valid_rows"]


@contextlib.contextmanager
def streaming(api, sql, output):
    with contextlib.closing(api.connect()) as connection:
        connection.request("POST", f"{SQL}?format={output}", json.dumps({"sql": sql}), JSON)
        response = connection.getresponse()
        assert (response.status, response.headers["Transfer-Encoding"]) == (200, "chunked")
        yield response


def test_parameters_are_values_and_lose_no_digit(server, api):
    table = new_table(server, "--column", "price DECIMAL(4, 2)", "--primary-key", "k")
    rows = [{"k": 1, "v": "'; DROP TABLE t --", "price": "9.50"}, {"k": 2, "v": None, "price": None}]
    call(api, table_url(table, "/rows"), rows)
    for condition, parameters, keys in [
        ("v = ?", [rows[0]["v"]], [1]),
        ("k = ?", ["2"], [2]),
        ("k = ?", [1.5], []),
        ("k = ?", [2**70], []),
        ("k = ?", [None], []),
        ("k = ANY(?)", [[2, 5]], [2]),
        ("k + 0 = ANY(?)", [[2, 5]], [2]),
        ("k + 0 = ANY(?)", [[]], []),
        ("DATE '2024-02-28' + k = ANY(?::DATE[])", [["2024-02-29"]], [1]),
        ("price = ?", [9.5], [1]),
        ("price = ?", [9.499], []),
        ("price = ?", ["9.499"], []),
        ("k > $2 AND k < $1", [9, 1], [2]),
        ("k > $low AND k < $high", {"high": 9, "low": 1}, [2]),
        ("k > 0 ORDER BY k LIMIT ?", [1], [1]),
    ]:
        assert rows_of(api, f"SELECT k FROM {table} WHERE {condition}", parameters) == [{"k": k} for k in keys], condition
    values = [True, 2**63 - 1, 0.5, "é", None, [1, None], {"a": "b"}]
    assert list(rows_of(api, f"SELECT {', '.join(f'? AS c{i}' for i in range(7))}", values)[0].values()) == values
    assert rows_of(api, f"SELECT sum(k) AS total, count(*) AS n FROM {table}") == [{"total": 3, "n": 2}]
    invalid = [("?", None), ("?", [1, 2]), ("1", [1]), ("$a", {"b": 1}), ("?", {"1": 1}), ("?", 1), ("?", [[1, "a"]])]
    for sql, parameters in invalid:
        call(api, SQL, {"sql": f"SELECT {sql}", "parameters": parameters}, 400)


def test_a_type_that_would_arrive_changed_is_refused(api):
    for value, text in {f"{2**128 - 1}::UHUGEINT": str(2**128 - 1), "'01:02:03+02'::TIMETZ": "01:02:03+02"}.items():
        for output in FORMATS:
            assert "cast it to VARCHAR" in call(api, SQL, {"sql": f"SELECT {value}"}, 400, format=output)
        assert rows_of(api, f"SELECT {value}::VARCHAR AS v") == [{"v": text}]
    for value in ("{'a': '101'::BIT}", "MAP {1: 2::BIGNUM}", f"[{2**127}::UHUGEINT]", "1::VARIANT"):
        assert "cast it to VARCHAR" in call(api, SQL, {"sql": f"SELECT {value}"}, 400)
    assert rows_of(api, "SELECT {'uhugeint': 1, 'bit': 'BIT'::ENUM('BIT')} AS v") == [{"v": {"uhugeint": 1, "bit": "BIT"}}]


def test_a_query_by_key_that_multiplies_its_input_goes_to_a_worker(server, api):
    table = new_table(server, "--primary-key", "k")
    call(api, table_url(table, "/rows"), [{"k": k} for k in range(1000)])
    explain = f"EXPLAIN SELECT k FROM {table} WHERE k = 1 AND v IN ({', '.join(['$1'] * 90)})"
    assert call(api, SQL, {"sql": explain, "parameters": ["x"]})["warnings"] == []
    [reason] = call(api, SQL, {"sql": explain, "parameters": ["x" * 100_000]})["warnings"]
    assert "bytes of parameters" in reason
    # Only a worker's result is streamed.
    wide = f"SELECT k AS {'a' * 40_000} FROM {table} WHERE k IN {tuple(range(1000))}"
    with streaming(api, wide, "jsonl") as response:
        assert response.read().count(b"\n") == 1000


def test_the_database_and_the_switches(server, api, make_server):
    cli.strom(server, "database", "create", "shop")
    cli.strom(server, "table", "create", "shop.orders", "--column", "k INT")
    assert call(api, SQL, {"sql": "FROM orders", "database": "shop"})["columns"] == [{"name": "k", "type": "INTEGER"}]
    for sql in ("FROM orders", "INSERT INTO shop.orders VALUES (1)", "SELECT 1; SELECT 2"):
        call(api, SQL, {"sql": sql}, 400)
    disabled = Api(make_server(WRITABLE | {"strom.http.sql.enabled": "false"}).start())
    assert "strom.http.sql.enabled" in call(disabled, SQL, {"sql": "SELECT * FROM t WHERE k = 1"}, 403)


@pytest.mark.parametrize("output", [pytest.param(one, marks=pytest.mark.full) if one == "json" else one for one in FORMATS])
def test_a_result_has_no_row_limit_and_its_failure_is_visible(server, api, output):
    table = new_table(server, "--primary-key", "k")
    call(api, table_url(table, "/rows"), {"k": 1})
    results = {f"{ENDLESS} LIMIT 5000": 5000, f"{ENDLESS} LIMIT 0": 0, f"SELECT * FROM {table} WHERE k IN (1, 2)": 1}
    for sql, count in results.items():
        status, _, body = download(api, sql, format=output)
        assert (status, count_rows(api, table, output, body)) == (200, count)
    # DuckDB computes several megabytes ahead of its reader.
    failing = "SELECT range AS k, if(range < {}, repeat('x', 500) || range, error('boom')) AS v FROM range(1_000_000_000)"
    assert "boom" in call(api, SQL, {"sql": failing.format(10)}, 400, format=output)
    with streaming(api, failing.format(80_000), output) as response, pytest.raises(http.client.IncompleteRead) as broken:
        response.read()
    assert b"boom" in broken.value.partial[-1000:]
    with pytest.raises((ValueError, csv.Error)):
        count_rows(api, table, output, broken.value.partial)


def test_the_accept_header_chooses_a_format(api):
    status, headers, body = api.request("POST", SQL, json.dumps({"sql": "SELECT '' a, NULL b"}), JSON | {"Accept": "text/csv"})
    assert (status, headers["Content-Type"], body) == (200, "text/csv; charset=utf-8", b'a,b\n"",\n')
    assert "valid values" in call(api, SQL, {"sql": "SELECT 1"}, 400, format="xml")


def test_every_format_has_the_warnings(server, api):
    twice = "SELECT 1 AS a, 2 AS a, 3 AS a_1"
    result = call(api, SQL, {"sql": twice})
    assert result["rows"] == [{"a": 1, "a_2": 2, "a_1": 3}] and "duplicate column name 'a'" in result["warnings"][0]
    assert warnings_in(download(api, twice, format="csv")[1]) == result["warnings"]
    explain = f"EXPLAIN SELECT * FROM {new_table(server, '--primary-key', 'k')} WHERE v = 'a'"
    [reason] = call(api, SQL, {"sql": explain})["warnings"]
    assert [warnings_in(download(api, explain, format=output)[1]) for output in FORMATS] == [[reason]] * len(FORMATS)


def test_a_client_that_stops_reading_costs_no_memory_and_sees_its_workers_death(server, api):
    def resident_mb():
        return int(re.search(r"RssAnon:\s+(\d+)", pathlib.Path(f"/proc/{server.process.pid}/status").read_text())[1]) / 1024

    before = resident_mb()
    with streaming(api, ENDLESS, "csv") as response:
        for _ in range(100):
            assert len(response.read(1 << 20)) == 1 << 20
        assert rows_of(api, "SELECT 1 AS n") == [{"n": 1}]
        assert resident_mb() - before < 50
        for pid in processes_of(server)[0]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGKILL)
        with pytest.raises(http.client.IncompleteRead) as broken:
            response.read()
    assert b"the result is incomplete" in broken.value.partial[-1000:]
    assert rows_of(api, "SELECT 2 AS n") == [{"n": 2}]


def test_http_1_0_gets_no_result_whose_end_it_could_not_verify(api):
    for limit, status in (10, b"200"), (5000, b"505"):
        body = json.dumps({"sql": f"{ENDLESS} LIMIT {limit}"})
        head = f"POST {SQL} HTTP/1.0\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
        with socket.create_connection(("localhost", api.port), timeout=60) as connection:
            connection.sendall((head + body).encode())
            assert connection.makefile("rb").readline().split()[1] == status


def test_a_query_without_rows_times_out_and_an_open_stream_delays_no_shutdown(make_server):
    server = make_server(WRITABLE | {"strom.http.sql.timeout": "3s"}).start()
    api = Api(server)
    assert "strom.http.sql.timeout" in call(api, SQL, {"sql": "SELECT sleep_ms(600_000)"}, 504)
    server.stop()
    api = Api(server.with_options({"strom.http.sql.timeout": "5min"}).start())
    with streaming(api, ENDLESS, "jsonl") as response:
        server.stop()
        with pytest.raises((http.client.IncompleteRead, ConnectionResetError)):
            response.read()

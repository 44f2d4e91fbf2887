"""Writes of /api/v2, and the small writes of both versions, which start no process."""

import concurrent.futures
import gzip
import json

import pytest

import cli
from application_api import call, processes_of, rows_of, table_url
from http_api import Api
from secured import SECURED, User, UserApi, start
from server import Server
from uploads import CSV, JSON, PADDING, WRITABLE, acknowledged, json_lines, new_table, post, send, stored


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("v2_writes")).with_options(WRITABLE) as running:
        yield running.start()


@pytest.fixture
def api(server):
    return Api(server)


def write(api, table, body, key, status=200, route="/rows", **query):
    return call(api, table_url(table, route), body, status, {"Idempotency-Key": key}, **query)


def test_small_writes_and_queries_by_key_start_no_process(server, api):
    log, keyed = new_table(server), new_table(server, "--primary-key", "k")
    before, log_size = processes_of(server), len(server.text())
    for version in ("v1", "v2"):
        path = f"/api/{version}/tables/fluss"
        assert acknowledged(send(api, f"{path}/{log}/rows", '{"k": 1}', key=version)) == 1
        assert acknowledged(send(api, f"{path}/{log}/rows", "k,v\n2,a\n", CSV)) == 1
        assert acknowledged(send(api, f"{path}/{keyed}/rows", json_lines([{"k": 1, "v": "x" * 1_000_000}]))) == 1
        call(api, f"{path}/{keyed}/rows", {"k": 1, "v": version}, headers={"If-Match": "*"})
        assert rows_of(api, f"SELECT v FROM {keyed} WHERE k = $1", [1]) == [{"v": version}]
        assert acknowledged(send(api, f"{path}/{keyed}/rows/delete", '{"k": 1}')) == 1
    assert processes_of(server) == before
    assert "upserted" not in server.text()[log_size:] and "appended" not in server.text()[log_size:]
    assert acknowledged(post(api, log, gzip.compress(b'{"k": 3}'))) == 1
    assert processes_of(server) != before, "the test can see a process"
    assert ([row["k"] for row in stored(server, log)], stored(server, keyed)) == ([1, 1, 2, 2, 3], [])


@pytest.mark.parametrize("version", ["v1", "v2"])
def test_a_thread_and_a_process_give_the_same_responses(server, api, version):
    tables = [new_table(server, "--column", "at TIME(0)", "--primary-key", "k") for _ in range(2)]
    for body, query in [
        (b'{"k": 1, "v": "a"}\n{"k": 2, "at": "10:00:00.5"}', {}),
        (b'{"k": 3}\n{"k": "x"}\n{"k": 4}', {}),
        (b'{"k": 5, "typo": 1}', {}),
        (b'{"k": 1, "v": "b"}', {"columns": "k,v"}),
        (b'{"k": 1, "v": "b", "typo": 1}', {"columns": "k,v"}),
        (b'{"k": 1}', {"columns": "k,absent"}),
        (b'{"k": 6}', {"dry_run": "true"}),
        (b'[{"k": 7}', {"dry_run": "maybe"}),
    ]:
        responses = []
        for table, padding in zip(tables, (b"", PADDING), strict=True):
            response = send(api, f"/api/{version}/tables/fluss/{table}/rows", body + padding, **query)
            responses.append(json.dumps(response).replace(f"fluss.{table}", "TABLE"))
        assert responses[0] == responses[1]
    assert stored(server, tables[0]) == stored(server, tables[1])
    assert [row["k"] for row in stored(server, tables[0])] == ([1, 2, 3] if version == "v1" else [1, 2])


def test_simultaneous_small_writes_all_succeed(server, api):
    table = new_table(server)
    with concurrent.futures.ThreadPoolExecutor(50) as pool:
        assert set(pool.map(lambda k: acknowledged(post(api, table, json.dumps({"k": k}))), range(100))) == {1}
    assert [row["k"] for row in stored(server, table)] == list(range(100))


@pytest.mark.parametrize("layout", [[], ["--partition-by", "v", "--bucket-by", "k", "--buckets", 3]])
def test_a_key_belongs_to_the_rows_of_its_first_request(server, api, layout):
    table, rows = new_table(server, *layout), [{"k": 1, "v": "a"}, {"k": 2, "v": "a"}]
    assert "nothing was written" in write(api, table, [*rows, {"k": "x"}], "key", 400)
    write(api, table, {"k": 9, "v": "a"}, "key", dry_run="true")
    reordered = '[ {"v": "\\u0061", "k": "1"},\n {"v": "a", "k": 2} ]'
    for body in rows, json.dumps(rows, indent=2), json_lines(rows), reordered, json_lines(rows) + PADDING:
        assert write(api, table, body, "key")["acknowledged"] == 2
    for body in rows[:1], rows[::-1], [{"k": 3, "v": "b"}, {"k": 4, "v": "c"}], json_lines(rows[1:]) + PADDING:
        assert "other content" in write(api, table, body, "key", 409)
    assert stored(server, table) == rows
    write(api, table, rows, "another key")
    write(api, new_table(server), rows[:1], "key")
    assert len(stored(server, table)) == 4


def test_of_simultaneous_requests_with_one_key_one_content_wins(server, api):
    table = new_table(server)

    def attempt(n):
        return n % 4, send(api, table_url(table, "/rows"), json.dumps({"k": n % 4}), JSON, "race")[0]

    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        outcomes = set(pool.map(attempt, range(12)))
    [row] = stored(server, table)
    assert outcomes == {(k, 200 if k == row["k"] else 409) for k in range(4)}


def test_keys_belong_to_a_user_and_survive_a_crash(make_server):
    server = start(make_server(SECURED | WRITABLE))
    admin = User(server, "admin")
    admin.fill("t", [])
    for user, k in ("alice", 1), ("bob", 2):
        admin.grant(user, "write", "--table", "fluss.t")
        write(UserApi(server, user), "t", {"k": k}, "key")
    assert UserApi(server, "alice").get("databases")["databases"] == ["fluss"]
    server.kill()
    alice = UserApi(start(server), "alice")
    write(alice, "t", json_lines([{"k": 1}]) + PADDING, "key")
    write(alice, "t", {"k": 2}, "key", 409)
    assert sorted(row["k"] for row in admin.rows("scan", "t")) == [1, 2]


def test_the_table_of_keys_cannot_be_replaced(server, api):
    write(api, new_table(server), {"k": 1}, "key")
    assert "internal" in cli.failure(server, "table", "drop", "__strom.idempotency_keys")
    assert "internal" in cli.failure(server, "table", "create", "__strom.idempotency_keys", "--column", "key BYTES")


def test_conditional_writes_use_the_tag_of_a_lookup(server, api):
    table = new_table(server, "--primary-key", "k")
    rows = table_url(table, "/rows")
    call(api, rows, {"k": 1, "v": "a"}, headers={"If-None-Match": "*"})
    call(api, rows, {"k": 1, "v": "b"}, 412, {"If-None-Match": "*"})
    matching = {"If-Match": api.request("GET", table_url(table, "/lookup?key=1&columns=k"))[1]["ETag"]}
    call(api, rows, {"k": 1, "v": "c"}, headers=matching)
    call(api, f"{rows}/delete", {"k": 1}, 412, matching)
    assert stored(server, table) == [{"k": 1, "v": "c"}]


@pytest.mark.full
def test_all_servers_know_a_key_after_a_failover(make_cluster):
    cluster = make_cluster({**WRITABLE, "default.replication.factor": "3"})
    table = new_table(cluster)
    write(Api(cluster, "tablet-2"), table, {"k": 1}, "key")
    cluster.kill("tablet-2")
    for name in ("coordinator", "tablet-0"):
        write(Api(cluster, name), table, {"k": 2}, "key", 409)
        write(Api(cluster, name), table, '{ "k": 1 }', "key")
    assert [row["k"] for row in stored(cluster, table)] == [1]

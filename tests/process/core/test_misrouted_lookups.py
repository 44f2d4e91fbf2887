"""In a table without a lake format, Strom finds and deletes the rows that Python has put into other buckets."""

import json

import pytest

import cli
import secured
import sql
from application_api import JSON, call, table_url
from harness import expect, poll
from http_api import ANY_PORT, Api
from pyfluss_calls import findings, pyfluss
from status_api import Metrics

pytestmark = pytest.mark.timeout(600)
KEYS = range(100, 300)


@pytest.fixture
def server(make_server):
    return make_server({**ANY_PORT, "strom.http.writes": "true"}).start()


def create(server, table, key="id"):
    cli.strom(server, "table", "create", table, "--column", "id BIGINT, v STRING", "--primary-key", key, "--bucket-by", "id",
              "--buckets", 4, "--set", "table.kv.format-version=2")


def rows(value, keys=KEYS):
    return [{"id": key, "v": value} for key in keys]


def stored(server):
    return sorted(cli.scan(server, "t"), key=lambda row: row["id"])


def looked_up(server, table, *flags):
    return [json.loads(line) for line in cli.strom(server, "lookup", table, *KEYS, *flags, "--output", "json").splitlines()]


def test_lookups_try_both_buckets(server):
    create(server, "t")
    create(server, "prefixed", "id,v")
    pyfluss(server, ["upsert", "t", rows("python")], ["upsert", "prefixed", rows("python")])
    assert call(Api(server), table_url("t", "/lookup"), {"keys": [*KEYS, 999]})["rows"] == [*rows("python"), None]
    assert looked_up(server, "t") == looked_up(server, "prefixed", "--prefix") == rows("python")
    assert looked_up(server, "t", "--insert") == stored(server) == rows("python")
    cli.write(server, "upsert", "t", rows("strom"))
    assert looked_up(server, "t") == looked_up(server, "t", "--insert") == rows("strom")
    call(Api(server), "/api/v2/sql", {"sql": "SELECT * FROM t WHERE id = 128"})
    assert findings(server, "misrouted-lookups") == ""


@pytest.mark.parametrize("rejects", ["false", "true"])
def test_deletes_try_both_buckets(server, rejects):
    create(server, "t")
    pyfluss(server, ["upsert", "t", rows("python")])
    cli.write(server, "upsert", "t", rows("strom", KEYS[::2]))
    cli.strom(server, "table", "alter", "t", "--set", f"table.kv.reject-misrouted-keys={rejects}")
    before, reported = stored(server), findings(server, "misrouted-keys")
    assert len(before) > len(KEYS)

    cli.strom(server, "delete", "t", *range(100, 150))
    cli.write(server, "delete", "t", [{"id": key} for key in [*range(150, 170), *range(1000, 9000)]])
    call(Api(server), table_url("t", "/rows/delete"), [{"id": key} for key in range(170, 200)])
    left = [row for row in before if row["id"] >= 200]
    assert sorted(map(str, stored(server))) == sorted(map(str, left))

    for condition, holds in {
        "id < 230 AND v = 'python'": lambda row: row["id"] < 230 and row["v"] == "python",
        "id < 260 AND v = 'strom'": lambda row: row["id"] < 260 and row["v"] == "strom",
        "id > 0": lambda _: True,
    }.items():
        assert sql.values(server, "--write", f"DELETE FROM t WHERE {condition}") == [(sum(map(holds, left)),)]
        left = [row for row in left if not holds(row)]
        assert sorted(map(str, stored(server))) == sorted(map(str, left))
    assert findings(server, "misrouted-keys") == reported


def test_a_user_who_may_only_write_deletes_in_both_buckets(make_server):
    server = make_server().start()
    create(server, "t")
    pyfluss(server, ["upsert", "t", rows("python")])
    cli.strom(server, "table", "alter", "t", "--set", "table.kv.reject-misrouted-keys=true")
    server.stop()
    server.options.update(secured.SECURED)
    secured.start(server)
    admin, alice = secured.User(server, "admin"), secured.User(server, "alice")
    admin.grant("alice", "write", "--table", "t")
    alice.failure("lookup", "t", 128)
    alice.strom("delete", "t", *KEYS[1:], *range(1000, 1020))
    assert admin.rows("scan", "t") == rows("python", KEYS[:1])


def test_a_conditional_write_changes_the_row_that_a_lookup_has_found(server):
    create(server, "t")
    pyfluss(server, ["upsert", "t", rows("python", [128])])
    assert findings(server, "misrouted-keys")
    api, url = Api(server), table_url("t", "/rows")
    tag = api.request("GET", table_url("t", "/lookup?key=128"))[1]["ETag"]
    assert api.request("POST", url, '{"id": 128}', {**JSON, "If-None-Match": "*"})[0] == 412
    call(api, url, {"id": 128, "v": "changed"}, headers={"If-Match": tag})
    assert stored(server) == rows("changed", [128])
    call(api, f"{url}/delete", {"id": 128}, headers={"If-Match": "*"})
    assert stored(server) == []


def test_lookups_in_the_wrong_bucket_are_reported(server):
    keys = [{"id": key} for key in KEYS]
    for table, key in (("t", "id"), ("prefixed", "id,v")):
        create(server, table, key)
        cli.write(server, "upsert", table, rows("strom"))
    whole, prefixed = pyfluss(server, ["lookup", "t", keys], ["prefix", "prefixed", keys])
    missed = whole.count(None)
    assert missed == prefixed.count([]) > 0
    expect(findings(server, "misrouted-lookups"), f"{missed} lookups in fluss.t ", f"{missed} lookups in fluss.prefixed ")
    poll(lambda: Metrics(Api(server).port).sum("table_misroutedLookupsTotal", table="t") == missed, "the metric is behind")
    expect(server.text(), "keys were sent to the wrong bucket.* table=fluss.t ")

    cli.strom(server, "sql", "--write", """CREATE TABLE copied (id BIGINT PRIMARY KEY, v TEXT) DISTRIBUTED INTO 4 BUCKETS
        WITH ('table.datalake.format' = 'paimon'); INSERT INTO copied FROM t""")
    assert pyfluss(server, ["lookup", "copied", keys]) == [rows("strom")]

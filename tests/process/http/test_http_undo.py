"""The HTTP routes that list and undo a table's replacements. The command line makes the changes and checks the rows."""

import json

import pytest

import cli
from harness import poll
from http_api import ANY_PORT, Api
from secured import SECURED, User, UserApi, start
from server import Server
from stores import SESSION_TIMEOUT

WRITES = {"strom.http.writes": "true"}
OLD = [{"k": 1, "v": "a"}, {"k": 2, "v": "a"}, {"k": 3, "v": "b"}]
KINDS = {"log": [], "keyed": ["--primary-key", "k"], "partitioned": ["--partition-by", "v"]}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("undo")).with_options(SECURED | WRITES) as server:
        yield start(server)


@pytest.fixture(scope="module")
def api(server):
    return UserApi(server, "admin")


@pytest.fixture(scope="module")
def admin(server):
    return User(server, "admin")


def listed(api, table):
    return api.get(f"tables/fluss/{table}/replacements")["replacements"]


def undo(api, table, replacement, status=200, **fields):
    return api.change("POST", f"tables/fluss/{table}/undo", {"id": replacement["id"], **fields}, status)


def await_end(api, table):
    poll(lambda: not any(one["running"] for one in listed(api, table)), "the servers do not finish the undo", 120)


def by_key(rows):
    return sorted(rows, key=lambda row: row["k"])


@pytest.mark.parametrize("kind", KINDS)
def test_an_overwrite_is_listed_undone_and_redone(api, admin, kind):
    admin.fill(kind, OLD, *KINDS[kind])
    assert listed(api, kind) == []
    admin.strom("sql", "--write", f"INSERT OVERWRITE {kind} VALUES (7, 'a')")
    admin.strom("sql", "--write", f"INSERT INTO {kind} VALUES (8, 'c')")
    [overwrite] = listed(api, kind)
    [printed] = json.loads(admin.strom("table", "undo", kind, "--list", "--output", "json"))
    expected = {"id": str(printed["id"]), "kind": "overwrite", "rows": "3", "scope": None, "obstacle": None, "running": False}
    assert {field: overwrite[field] for field in expected} == expected
    assert overwrite["summary"] == "replaced 3 rows" and overwrite["deadline"] - overwrite["time"] >= 86_400_000

    response = undo(api, kind, overwrite)
    assert response["undo"]["undoes"] == overwrite["id"]
    assert response["running"] or f"--id {response['undo']['id']}` can undo this" in response["notice"]
    await_end(api, kind)
    assert by_key(admin.rows("scan", kind)) == OLD
    repeated = undo(api, kind, overwrite)
    assert (repeated["running"], repeated["undo"]["id"]) == (False, response["undo"]["id"])
    assert by_key(admin.rows("scan", kind)) == OLD

    [reversal] = listed(api, kind)
    undo(api, kind, reversal)
    await_end(api, kind)
    assert by_key(admin.rows("scan", kind)) == [{"k": 7, "v": "a"}, {"k": 8, "v": "c"}]


def test_dropped_partitions_are_listed_latest_first_and_undone_by_id(api, admin):
    admin.fill("days", OLD, *KINDS["partitioned"])
    for name in "ab":
        api.change("DELETE", f"tables/fluss/days/partitions/{name}")
    second, first = listed(api, "days")
    assert [one["summary"] for one in (second, first)] == ["dropped partition b with 1 row", "dropped partition a with 2 rows"]
    page = api.get("tables/fluss/days/replacements", offset=1, limit=1)
    assert (page["total"], page["replacements"]) == (2, [first])
    response = undo(api, "days", first)
    assert (response["running"], response["may_lack_rows"], response["undo"]["added_partitions"]) == (False, False, ["a"])
    assert by_key(admin.rows("scan", "days")) == OLD[:2]


def test_an_invalid_undo_changes_nothing(api, admin):
    for table in ("strict", "other"):
        admin.fill(table, OLD)
    admin.strom("sql", "--write", "TRUNCATE strict")
    [truncation] = listed(api, "strict")
    path, body = "tables/fluss/strict/undo", {"id": truncation["id"]}
    for invalid in [None, {"id": int(body["id"])}, {"id": "-1"}, {"id": "latest"}, body | {"accept_loss": 1}, body | {"x": 1}]:
        api.change("POST", path, invalid, 400)
    api.change("POST", path, body, 400, id=body["id"])
    assert "has no replacement" in undo(api, "other", truncation, 400)
    undo(api, "absent", truncation, 404)
    api.error(404, "tables/fluss/absent/replacements")
    foreign = {"Content-Type": "application/json", "Origin": "http://other.example"}
    for headers, status in [({"Content-Type": "text/plain"}, 415), (foreign, 403)]:
        assert api.call("POST", path, body=json.dumps(body), headers=headers)[0] == status
    assert (listed(api, "strict"), admin.rows("scan", "strict")) == ([truncation], [])


@pytest.mark.parametrize(
    ("kind", "statement", "needed"),
    [
        ("log", "TRUNCATE {}", ["READ", "DROP"]),
        ("log", "INSERT OVERWRITE {} VALUES (7, 'a')", ["READ", "WRITE", "DROP"]),
        ("keyed", "TRUNCATE {}", ["READ", "WRITE"]),
        ("partitioned", None, ["READ", "WRITE"]),
    ],
)
def test_an_undo_needs_each_permission_that_the_list_names(server, admin, kind, statement, needed):
    table, alice = f"guarded_{kind}_{len(needed)}", UserApi(server, "alice")
    resource = ["--table", f"fluss.{table}"]
    admin.fill(table, OLD, *KINDS[kind])
    admin.strom(*(["sql", "--write", statement.format(table)] if statement else ["partition", "drop", table, "v=a"]))
    alice.error(403, f"tables/fluss/{table}/replacements")
    admin.grant("alice", "describe", *resource)
    [replacement] = listed(alice, table)
    assert replacement["missing_permissions"] == needed
    admin.grant("alice", ",".join(needed).lower(), *resource)
    for operation in needed:
        admin.revoke("alice", operation.lower(), *resource)
        assert listed(alice, table) == [replacement | {"missing_permissions": [operation]}]
        undo(alice, table, replacement, 403)
        admin.grant("alice", operation.lower(), *resource)
    assert listed(alice, table) == [replacement | {"missing_permissions": []}]
    undo(alice, table, replacement)
    await_end(alice, table)
    assert by_key(admin.rows("scan", table)) == OLD


def test_the_list_says_why_there_is_no_undo(api, admin):
    admin.fill("blocked", OLD, "--partition-by", "v", "--primary-key", "k,v")
    admin.strom("sql", "--write", "INSERT OVERWRITE blocked VALUES (7, 'a')")
    admin.strom("partition", "drop", "blocked", "v=a")
    _, overwrite = listed(api, "blocked")
    assert overwrite["deadline"] is None and "has been dropped" in overwrite["obstacle"]
    assert overwrite["obstacle"] in undo(api, "blocked", overwrite, 400)


def test_an_undo_that_cannot_finish_is_reported_as_running_and_goes_on(make_cluster):
    """The only tablet server is paused, and its session outlasts the request."""
    cluster = make_cluster(ANY_PORT | WRITES | {SESSION_TIMEOUT: "60s"}, servers=1)
    api = Api(cluster, "coordinator")
    cli.strom(cluster, "table", "create", "t", "--column", "k INT, v STRING", *KINDS["keyed"])
    cli.write(cluster, "upsert", "t", OLD)
    cli.strom(cluster, "sql", "--write", "TRUNCATE t")
    [truncation] = listed(api, "t")
    cluster.pause("tablet-0")
    response = undo(api, "t", truncation)
    assert (response["running"], response["undo"]["running"], response["notice"]) == (True, True, None)
    assert [(one["id"], one["running"]) for one in listed(api, "t")] == [(response["undo"]["id"], True)]
    cluster.resume("tablet-0")
    await_end(api, "t")
    assert by_key(cli.scan(cluster, "t")) == OLD


def test_a_cursor_that_has_omitted_buckets_replays_none_after_a_drop(api, admin):
    admin.strom("sql", "--write", """CREATE TABLE wide (k INT, p INT) PARTITIONED BY (p) WITH ('bucket.num' = 1);
                                     INSERT INTO wide SELECT range, range FROM range(260)""")
    page = api.get("tables/fluss/wide/rows")
    assert page["omitted_buckets"] == 4
    admin.strom("partition", "drop", "wide", f"p={page['rows'][0]['values'][1]}")
    for _ in range(3):
        page = api.get("tables/fluss/wide/rows", cursor=page["cursor"])
        assert (page["rows"], page["at_end"]) == ([], True)


def test_the_rows_route_skips_the_kept_rows_of_a_log(api, admin):
    admin.fill("skipped", OLD, "--buckets", 1)
    admin.strom("sql", "--write", "INSERT OVERWRITE skipped VALUES (7, 'a')")
    page = api.get("tables/fluss/skipped/rows")
    assert ([row["values"] for row in page["rows"]], page["missing"]) == ([["7", "a"]], [])

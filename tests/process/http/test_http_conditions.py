"""ETags of rows, and writes with If-Match or If-None-Match."""

import json

import pytest

import cli
from http_api import Api
from racing_relay import PUT_IF, RacingRelay
from secured import SECURED, User, UserApi, make_secrets, start
from server import Server
from uploads import JSON, PADDING, WRITABLE, new_table, stored

ABSENT = {"If-None-Match": "*"}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("conditions")).with_options(WRITABLE) as server, RacingRelay(server) as relay:
        yield server.start(), Api(server), relay


def write(api, table, rows, headers, route="rows", padding=b"", **query):
    """Returns the status, and the message of an error."""
    headers = {"Content-Type": JSON, **headers}
    status, document = api.call("POST", f"tables/fluss/{table}/{route}", query, json.dumps(rows).encode() + padding, headers)
    assert document.get("acknowledged", 0) == (status == 200), document
    return status, document.get("error", {}).get("message")


def matching(api, table, key=1):
    status, headers, body = api.request("GET", f"/api/v1/tables/fluss/{table}/lookup?key={key}")
    assert (status, headers["ETag"]) == (200, json.loads(body).get("etag"))
    return {"If-Match": headers["ETag"]}


def test_a_row_changes_only_under_its_current_tag(site):
    server, api, _ = site
    table = new_table(server, "--column", "n INT", "--primary-key", "k")
    assert matching(api, table) == {"If-Match": None}
    assert write(api, table, {"k": 1}, {"If-Match": "*"})[0] == 412
    assert write(api, table, {"k": 1, "v": "a", "n": 1}, ABSENT) == (200, None)
    assert write(api, table, {"k": 1, "v": "b"}, ABSENT) == (412, "a row with this key already exists; nothing was written")
    first = matching(api, table)
    assert write(api, table, {"k": 1, "n": 2}, {"If-Match": "W/" + first["If-Match"]}, columns="k,n")[0] == 412
    assert write(api, table, {"k": 1, "n": 2}, {"If-Match": '"a,b", ' + first["If-Match"]}, columns="k,n")[0] == 200
    stale = (412, "the row has changed since it was looked up; nothing was written")
    assert [write(api, table, {"k": 1}, first, route) for route in ("rows", "rows/delete")] == [stale] * 2
    assert stored(server, table) == [{"k": 1, "v": "a", "n": 2}]
    assert write(api, table, {"k": 1, "v": "c", "n": 3}, {"If-Match": "*"})[0] == 200
    last = matching(api, table)
    assert [write(api, table, {"k": 1}, last, "rows/delete")[0] for _ in range(2)] == [200, 412]
    assert stored(server, table) == []


def test_a_tag_covers_the_uncut_row_and_the_table(site):
    server, api, _ = site
    tables, tags = [new_table(server, "--primary-key", "k") for _ in range(2)], []
    for table, end in [(tables[0], "a"), (tables[0], "b"), (tables[1], "b"), (tables[0], "a")]:
        cli.write(server, "upsert", table, [{"k": 1, "v": "x" * 20_000 + end}])
        tags.append(matching(api, table)["If-Match"])
    assert len(set(tags)) == 3
    assert tags[0] == tags[3]


def test_the_leader_checks_what_the_lookup_has_seen(site):
    """A small write does not leave its server, so only a child process passes the relay. Both run the same code."""
    server, api, relay = site
    table = new_table(server, "--column", "n INT", "--primary-key", "k")
    cli.write(server, "upsert", table, [{"k": 1, "v": "a", "n": 1}])
    relay.steps = [lambda: cli.write(server, "upsert", table, [{"k": 1, "v": "theirs", "n": 1}])]
    assert write(api, table, {"k": 1, "n": 2}, matching(api, table), padding=PADDING, columns="k,n")[0] == 412
    assert stored(server, table) == [{"k": 1, "v": "theirs", "n": 1}]
    relay.lost_responses = 1
    assert write(api, table, {"k": 1, "n": 2}, matching(api, table), padding=PADDING, columns="k,n")[0] == 200
    assert relay.lost_responses == 0
    relay.hidden = PUT_IF
    status, message = write(api, table, {"k": 1, "v": "b", "n": 3}, matching(api, table), padding=PADDING)
    relay.reset()
    assert (status, "upgrade all servers" in message) == (501, True)
    assert stored(server, table) == [{"k": 1, "v": "theirs", "n": 2}]


def test_a_write_that_changes_no_sequence_group_is_no_conflict(site):
    server, api, _ = site
    table = new_table(server, "--column", "n INT", "--primary-key", "k", "--set", "fields.n.sequence-group=v")
    row = {"k": 1, "v": "a", "n": 2}
    assert write(api, table, row, ABSENT)[0] == 200
    tag = matching(api, table)
    assert [write(api, table, row, headers)[0] for headers in (tag, {"If-Match": "*"}, ABSENT)] == [200, 200, 412]
    assert write(api, table, {"k": 1, "v": "late", "n": 1}, tag)[0] == 412
    assert stored(server, table) == [row]


def test_an_invalid_condition_writes_nothing(site):
    server, api, _ = site
    table, log, row = new_table(server, "--primary-key", "k"), new_table(server), {"k": 1, "v": "a"}
    for arguments, query, reason in [
        ((table, [row, {"k": 2}], ABSENT), {}, "exactly one row, found 2"),
        ((table, [], ABSENT), {}, "exactly one row, found 0"),
        ((table, [row, {"k": "two"}], ABSENT), {}, "two"),
        ((table, row, ABSENT), {"dry-run": "true"}, "a dry run"),
        ((table, row, ABSENT, "rows/delete"), {}, "a delete with If-None-Match"),
        ((table, row, {**ABSENT, "Idempotency-Key": "k"}), {}, "no Idempotency-Key"),
        ((table, row, {**ABSENT, "If-Match": "*"}), {}, "not both"),
        ((table, row, {"If-None-Match": '"00"'}), {}, "expected *"),
        ((log, row, ABSENT), {}, "no primary key"),
        *(((table, row, {"If-Match": tag}), {}, "invalid If-Match") for tag in ["", "00", '"00', '"0" "1"', '"0",' * 17]),
    ]:
        status, message = write(api, *arguments, **query)
        assert (status, reason in message) == (400, True), message
    assert stored(server, table) == stored(server, log) == []


def test_a_condition_needs_the_right_to_read(make_server, tmp_path):
    certificate, ca = make_secrets(tmp_path / "secrets")
    tls = {**certificate, "security.ssl.enabled.listeners": "FLUSS"}
    server = start(make_server({**SECURED, **WRITABLE, **tls}))
    admin = User(server, "admin", ca)
    admin.strom("table", "create", "t", "--column", "k INT", "--primary-key", "k")
    for user, operation in [("alice", "write"), ("alice", "read"), ("bob", "write")]:
        admin.grant(user, operation, "--table", "fluss.t")
    assert [write(UserApi(server, user, ca=ca), "t", {"k": 1}, ABSENT)[0] for user in ("bob", "alice", "bob")] == [403, 200, 403]

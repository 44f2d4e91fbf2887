"""The HTTP routes that change users, ACLs and groups, and that list schemas, with and without the rights for them."""

import pytest

from secured import SECURED, User, UserApi, basic, start
from server import Server


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("access")).with_options(SECURED | {"strom.http.writes": "true"}) as server:
        yield start(server)


def rule(name="fluss.t", **fields):
    return {"principal": "bob", "operations": ["read"], "resource_type": "table", "resource_name": name, **fields}


def test_a_password_is_set_changed_and_dropped(server):
    api = UserApi(server, "admin")

    def status(secret):
        return api.request("GET", "/api/v1/session", headers=basic("dora", secret))[0]

    api.change("POST", "users", {"name": "dora", "password": "first secret"})
    assert status("first secret") == 200
    assert "dora" in api.change("POST", "users", {"name": "dora", "password": "second secret"}, 400)
    api.change("PATCH", "users", {"password": "second secret"}, id="dora")
    assert (status("second secret"), status("first secret")) == (200, 401)
    api.change("DELETE", "users", status=400)
    api.change("DELETE", "users", id="dora")
    assert "dora" not in [user["name"] for user in api.get("users")["users"]]


def test_the_owner_of_a_database_changes_only_its_rules(server):
    admin, alice = User(server, "admin"), UserApi(server, "alice")
    admin.strom("database", "create", "hr")
    admin.grant("alice", "all", "--database", "hr")

    def granted():
        acls = UserApi(server, "admin").get("acls")["acls"]
        return [(acl["operation"], acl["resource_name"]) for acl in acls if acl["resource_name"].endswith(".t")]

    alice.change("POST", "acls", rule(), 403)
    alice.change("POST", "acls", rule(None, resource_type="cluster", operations=["all"]), 403)
    alice.change("POST", "acls", rule("hr.t", operations=["read", "write"]))
    assert granted() == [("READ", "hr.t"), ("WRITE", "hr.t")]
    UserApi(server, "bob").change("POST", "acls/revoke", rule("hr.t"), 403)
    for wrong in (rule("hr.t", operations=["create"]), rule("hr.t", host="db.example"), rule("hr.t", operations=[]), rule(None)):
        alice.change("POST", "acls", wrong, 400)
    alice.change("POST", "acls/revoke", rule("hr.t"))
    assert "no ACL matches" in alice.change("POST", "acls/revoke", rule("hr.t"), 400)
    assert granted() == [("WRITE", "hr.t")]


def test_a_group_is_reset_and_deleted_only_with_the_rights(server):
    admin, api, carol = User(server, "admin"), UserApi(server, "admin"), UserApi(server, "carol")
    admin.fill("events", [{"k": k, "v": "x"} for k in range(5)], "--buckets", "1")
    admin.strom("scan", "events", "--group", "report", "--limit", "2")
    admin.grant("carol", "describe", "--cluster")

    def offsets():
        return [one["offset"] for one in api.get("group", id="report")["offsets"]]

    assert carol.get("group", id="report")["can"] == {"reset": False, "delete": False}
    carol.change("POST", "group/reset", {"id": "report", "to": "latest"}, 403)
    carol.change("DELETE", "group", status=403, id="report")
    for wrong in ({"to": "6"}, {"to": "soon"}, {"to": "0", "table": "fluss.other"}, {"to": "0", "id": "missing"}):
        api.change("POST", "group/reset", {"id": "report"} | wrong, 400)
    [planned] = api.change("POST", "group/reset", {"id": "report", "to": "latest", "dry_run": True})["offsets"]
    assert (planned["old_offset"], planned["new_offset"], offsets()) == ("2", "5", ["2"])
    api.change("POST", "group/reset", {"id": "report", "to": "-1h"})
    assert offsets() == ["0"]
    api.change("DELETE", "group", id="report")
    assert api.get("group", id="report")["group"] is None

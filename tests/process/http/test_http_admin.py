"""The HTTP routes that change tables and the cluster, and those that list options, users, ACLs, clients and findings."""

import json

import pytest

import cli
import fake_lake
from harness import poll
from http_api import ANY_PORT, SPEC, Api
from secured import CANARY, SECURED, User, UserApi, start
from server import Server

COLUMNS = [{"name": "k", "type": "INT"}, {"name": "v", "type": "STRING"}]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    directory = tmp_path_factory.mktemp("admin")
    options = (
        SECURED
        | fake_lake.FakeLake(directory).options
        | {"strom.http.writes": "true", "strom.audit.file": directory / "audit.log", "strom.lake.tiering": "external"}
    )
    with Server(directory).with_options(options) as server:
        yield start(server)


@pytest.fixture(scope="module")
def api(server):
    return UserApi(server, "admin")


def definition(table, **fields):
    return {"database": "fluss", "table": table, "columns": COLUMNS, **fields}


def create(api, table, **fields):
    api.change("POST", "tables", definition(table, **fields))
    return f"tables/fluss/{table}"


def audited(server, user):
    lines = server.options["strom.audit.file"].read_text().split("\n")[:-1]
    return [event for event in map(json.loads, lines) if event.get("principal") == f"User:{user}"]


def test_a_table_is_created_as_by_the_command_line(server, api):
    User(server, "admin").strom(
        "table",
        "create",
        "model",
        "--column",
        "day STRING, `a b` INT, id BIGINT, total DECIMAL(10, 2) COMMENT '<b>'",
        "--primary-key",
        "day,a b,id",
        "--partition-by",
        "day",
        "--bucket-by",
        "a b",
        "--buckets",
        3,
        "--comment",
        "it's",
        "--aggregate",
        "total=sum",
        "--set",
        "table.merge-engine=aggregation",
        "--set",
        "retention.ms=5",
    )
    model = api.get("tables/fluss/model")
    fields = ["columns", "primary_key", "partition_keys", "bucket_keys", "bucket_count", "comment"]
    body = definition(
        "copy", **{field: model[field] for field in fields}, options={"table.merge-engine": "aggregation", "retention.ms": 5}
    )
    assert "did you mean table.log.ttl" in api.change("POST", "tables", body)["warnings"][0]
    copy = api.get("tables/fluss/copy")
    assert {field for field in model if model[field] != copy[field]} == {"table", "id", "created", "modified"}
    api.change("POST", "tables", body, 409)
    api.change("POST", "tables", body | {"if_not_exists": True})
    api.change("POST", "tables", body | {"database": "absent"}, 404)
    api.change("POST", "databases", {"database": "fluss"}, 409)
    api.change("POST", "databases", {"database": "a/b"}, 400)


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("{", "not a valid JSON object"),
        ("[]", "not a valid JSON object"),
        pytest.param('{"options":' + '[{"a":' * 5000 + "1" + "}]" * 5000 + ',"b":1}', "nested", id="deep"),
        ('{"table": "bad", "table": "worse"}', "duplicate field 'table'"),
        ({"table": "bad"}, "database is required"),
        (definition("b/d"), "b/d"),
        (definition("bad", primary_keys=["k"]), "unknown field 'primary_keys'"),
        (definition("bad", primary_key="k"), "expected an array"),
        (definition("bad", primary_key=["other"]), "other"),
        (definition("bad", partition_keys=["other"]), "other"),
        (definition("bad", bucket_keys=["other"]), "other"),
        (definition("bad", columns=[]), "at least one column"),
        (definition("bad", columns=COLUMNS * 2), "k"),
        (definition("bad", columns=[*COLUMNS, {"name": "x", "type": "INTT"}]), "columns[2].type"),
        (definition("bad", columns=[{"name": "x", "type": "INT", "auto_increment": True}]), "increment"),
        (definition("bad", bucket_count=2**32 + 1), "from 1 to"),
        (definition("bad", bucket_count=2**31 - 1), "bucket"),
        (definition("bad", options={"table.log.ttl": "soon"}), "soon"),
        (definition("bad", options={"table.replication.factor": "3"}), "replication"),
    ],
)
def test_a_bad_definition_creates_nothing(api, body, message):
    assert message in api.change("POST", "tables", body, 400)
    api.error(404, "tables/fluss/bad")


def test_columns_are_altered(api):
    path = create(api, "altered", columns=[*COLUMNS, {"name": "old", "type": "DATE"}])
    change = {
        "rename_columns": [{"from": "v", "to": "w"}],
        "drop_columns": ["old"],
        "modify_columns": [{"name": "k", "type": "BIGINT", "after": "w"}],
        "add_columns": [{"name": "new", "type": "DOUBLE", "first": True}],
    }
    assert "strom.schema.layout-changes" in api.change("PATCH", path, change, 400)
    api.change("PATCH", path, change | {"options": {"strom.schema.layout-changes": True}})
    for refused in [
        {},
        {"add_columns": COLUMNS[:1]},
        {"add_columns": [{"name": "x", "type": "INT", "nullable": False}]},
        {"drop_columns": ["absent"]},
        {"modify_columns": [{"name": "k"}]},
        {"bucket_count": 5},
        {"options": {"table.x": "1"}},
    ]:
        api.change("PATCH", path, refused, 400)
    assert [(one["name"], one["type"]) for one in api.get(path)["columns"]] == [
        ("new", "DOUBLE"),
        ("w", "STRING"),
        ("k", "BIGINT"),
    ]
    half = {"drop_columns": ["new"], "options": {"table.log.ttl": "soon"}}
    assert "already changed: the columns" in api.change("PATCH", path, half, 400)
    api.change("PATCH", "tables/fluss/absent", change, 404)


def test_effective_options_follow_changes(api):
    path = create(api, "tuned", options={"jdbc.password": CANARY})
    for value, expected in [("1h", ["1h", "7 d", "table"]), (None, ["7 d", "7 d", "default"])]:
        api.change("PATCH", path, {"options": {"table.log.ttl": value}})
        options = {option["key"]: option for option in api.get(f"{path}/options")["options"]}
        assert [options["table.log.ttl"][field] for field in ["value", "default", "source"]] == expected
    assert (options["table.log.ttl"]["alterable"], options["table.log.format"]["alterable"]) == (True, False)
    assert options["table.datalake.enabled"]["description"] == "Whether the table is tiered into the lake."
    assert (options["jdbc.password"]["value"], options["jdbc.password"]["source"]) == ("******", "custom")
    assert "table.kv.ttl" not in options


def test_partitions_with_their_rows_and_size(server, api):
    path = create(api, "parts", partition_keys=["v"], bucket_count=2)
    assert api.change("POST", f"{path}/partitions", {"values": {"v": "a"}}) == {"partition": "a"}
    assert "rescaled" in api.change("PATCH", path, {"bucket_count": 3})["warnings"][0]
    User(server, "admin").write("parts", [{"k": number, "v": "b"} for number in range(5)])
    poll(lambda: api.get(f"{path}/buckets")["missing"] == [], "some buckets have no leader")
    listed = api.get(f"{path}/partitions", usage="true")["partitions"]
    assert [(one["bucket_count"], one["rows"], one["size_bytes"] > 0) for one in listed] == [(2, "0", False), (3, "5", True)]
    for values, status in [({"v": "a"}, 409), ({"v": "a b"}, 400), ({"v": None}, 400), ({"k": "1"}, 400)]:
        api.change("POST", f"{path}/partitions", {"values": values}, status)
    for status in [200, 404]:
        api.change("DELETE", f"{path}/partitions/a", status=status)
    assert [(one["name"], one["rows"]) for one in api.get(f"{path}/partitions")["partitions"]] == [("b", None)]


def test_a_drop_ignores_no_argument(api):
    path = create(api, "dropped")
    table = int(api.get(path)["id"])
    for query in [{"partition": "a"}, {"dry-run": "true"}, {"id": ""}]:
        api.change("DELETE", path, status=400, **query)
    api.change("DELETE", path, {"k": 1}, 400)
    api.change("DELETE", path, status=409, id=table + 1)
    assert api.call("DELETE", path, headers={"Origin": "http://other.example"})[0] == 403
    api.change("DELETE", path, id=table)
    api.change("DELETE", path, status=404)


def test_dropped_tables_are_listed_undropped_and_purged(server, api):
    path, entry, admin = create(api, "undone"), "dropped-tables/fluss/undone", User(server, "admin")
    admin.write("undone", [{"k": 1, "v": "kept"}])
    response = api.change("DELETE", path)
    first = response["dropped"]
    assert first["deadline"] - first["dropped"] == 86_400_000 and "can undo this for 1 d" in response["notices"][0]
    second = api.change("DELETE", create(api, "undone"))["dropped"]
    listed = api.get("dropped-tables", search="UNDONE")["tables"]
    assert listed == [one | {"can": {"undrop": True, "purge": True}} for one in (second, first)]
    assert UserApi(server, "nobody").get("dropped-tables")["tables"] == []
    assert api.get("dropped-tables", database="other")["tables"] == []
    for query in [{"id": ""}, {"purge": "true"}, {"dry-run": "true"}]:
        api.change("DELETE", entry, status=400, **query)
    api.change("POST", f"{entry}/undrop", {"table_id": first["id"]}, 400)
    assert api.change("POST", f"{entry}/undrop", {"id": first["id"]})["id"] == first["id"]
    assert admin.rows("scan", "undone") == [{"k": 1, "v": "kept"}]
    api.change("POST", f"{entry}/undrop", status=409)
    api.change("DELETE", path, status=400, purge="yes")
    assert api.change("DELETE", path, purge="true")["dropped"]["deadline"] is None
    assert [one["id"] for one in api.change("DELETE", entry)["tables"]] == [second["id"]]
    api.change("DELETE", entry, status=404)
    api.change("POST", f"{entry}/undrop", status=404)


def test_an_undrop_needs_create_and_drop_and_a_purge_needs_drop(server, api):
    admin, carol, entry = User(server, "admin"), UserApi(server, "carol"), "dropped-tables/fluss/guarded"
    ids = [api.change("DELETE", create(api, "guarded"))["dropped"]["id"] for _ in range(2)]
    carol.change("DELETE", entry, status=403)
    admin.grant("carol", "drop", "--table", "fluss.guarded")
    assert [one["can"] for one in carol.get("dropped-tables")["tables"]] == [{"undrop": False, "purge": True}] * 2
    carol.change("POST", f"{entry}/undrop", status=403)
    carol.change("DELETE", entry, id=ids[1])
    admin.grant("carol", "create", "--database", "fluss")
    assert carol.change("POST", f"{entry}/undrop")["id"] == ids[0]
    admin.revoke("carol", "create", "--database", "fluss")
    admin.revoke("carol", "drop", "--table", "fluss.guarded")


def test_sync_and_rebalance(api):
    path = create(api, "lake", options=fake_lake.LAKE)
    assert api.get(f"{path}/storage")["lake"]["state"] == "scheduled"
    assert "no tiering worker" in api.change("POST", f"{path}/sync")["warnings"][0]
    assert api.get(f"{path}/storage")["lake"]["state"] == "pending"
    api.change("POST", create(api, "no_lake") + "/sync", status=400)
    assert "valid values" in api.change("POST", "rebalance", {"goals": ["speed"]}, 400)
    assert api.change("POST", "rebalance", {"goals": ["leaders"]})["id"] == api.get("rebalance")["id"]
    api.change("DELETE", "rebalance", status=409)


def test_each_change_needs_its_grant_and_is_audited(server):
    admin, dave = User(server, "admin"), UserApi(server, "dave")
    path, table = "tables/shop/t", ["--table", "shop.t"]
    new_table = definition("t", database="shop", partition_keys=["v"], options=fake_lake.LAKE)
    steps = {
        "CREATE_DATABASE": (["create", "--cluster"], ["POST", "databases", {"database": "shop"}]),
        "CREATE_TABLE": (["create", "--database", "shop"], ["POST", "tables", new_table]),
        "ALTER_TABLE": (["alter", *table], ["PATCH", path, {"options": {"owner": "dave"}}]),
        "CREATE_PARTITION": (["write", *table], ["POST", f"{path}/partitions", {"values": {"v": "a"}}]),
        "DROP_PARTITION": (["write", *table], ["DELETE", f"{path}/partitions/a"]),
        "STROM_LAKE_SYNC": (["write", *table], ["POST", f"{path}/sync"]),
        "DROP_TABLE": (["drop", *table], ["DELETE", path]),
        "REBALANCE": (["write", "--cluster"], ["POST", "rebalance"]),
    }
    for grant, request in steps.values():
        dave.change(*request, status=403)
        admin.grant("dave", *grant)
        dave.change(*request)
        admin.revoke("dave", *grant)
    poll(lambda: any(event["request"] == "REBALANCE" for event in audited(server, "dave")), "the last change is not audited")
    events = audited(server, "dave")
    assert [event["request"] for event in events if event["event"] != "access denied"] == list(steps)
    assert [event["operation"].lower() for event in events if event["event"] == "access denied"] == [
        grant[0] for grant, _ in steps.values()
    ]


def test_documents_say_what_the_user_may_do_without_logging_denials(server, api):
    path, admin, bob = create(api, "rights"), User(server, "admin"), UserApi(server, "bob")
    api.change("POST", "databases", {"database": "bobs"})
    admin.grant("bob", "read,alter", "--table", "fluss.rights")
    admin.grant("bob", "create", "--database", "bobs")
    admin.grant("carol", "describe", "--table", "fluss.hidden")
    assert {action for action, allowed in bob.get(path)["can"].items() if allowed} == {"read", "alter"}
    assert bob.get("databases") == {"databases": ["bobs", "fluss"], "can_create_table": ["bobs"]}
    session = bob.get("session")
    assert (session["writes"], session["authorizer"], any(session["can"].values())) == (True, True, False)
    assert all(api.get("session")["can"].values()) and all(api.get(path)["can"].values())
    for user in ["admin", "bob"]:
        assert UserApi(server, user).get("acls")["acls"] == json.loads(
            User(server, user).strom("acl", "list", "--output", "json")
        )
    assert 0 < bob.get("acls")["total"] < api.get("acls")["total"]
    bob.error(403, "users")
    poll(lambda: audited(server, "bob"), "the denial is not audited")
    assert [event["request"] for event in audited(server, "bob")] == ["/api/v1/users"]


def test_users_and_clients(server, api):
    User(server, "admin").strom("user", "create", "erin", "--generate")
    users = {user["name"]: (user["source"], user["super_user"], user["created"] is None) for user in api.get("users")["users"]}
    assert (users["admin"], users["erin"]) == (("configuration", True, True), ("stored", False, False))
    with User(server, "alice").client() as client:
        poll(lambda: [one["principal"] for one in api.get("clients")["clients"]] == ["User:alice"], "expected one client")
        [listed] = api.get("clients")["clients"]
        assert [listed[field] for field in ["server", "protocol", "listener", "software", "address"]] == [
            0,
            "fluss",
            "FLUSS",
            "test",
            f"127.0.0.1:{client.socket.getsockname()[1]}",
        ]
    poll(lambda: api.get("clients")["total"] == 0, "a closed connection is listed")


def test_an_open_server_refuses_changes_by_default_and_reports_findings(make_server):
    server = make_server(ANY_PORT).start()
    api = Api(server)
    for pattern, item in SPEC["paths"].items():
        for method in set(item) - {"get"} if not pattern.endswith(("/sql", "/lookup")) else []:
            path = pattern.format(database="fluss", table="t", partition="p", pipeline="p")
            assert "strom.http.writes" in api.change(method.upper(), path, status=403)
    assert (api.get("session")["writes"], api.get("acls")["enabled"], api.get("users")["users"]) == (False, False, [])
    cli.strom(server, "table", "create", "t", "--column", "k INT")
    poll(lambda: api.get("cluster")["health"]["status"] == "green", "the table has no leader")
    shown, printed = api.get("doctor")["findings"], json.loads(cli.run(server, "doctor", "--output", "json").stdout)["findings"]
    assert shown and [(one["level"], one["check"]) for one in shown] == [(one["level"], one["check"]) for one in printed]

"""Every row of rpc/api.inc, sent without a login, anonymously, without its permission, with just that, and as a server.

Rows for servers or for the cluster need nothing here. A row about tables or databases needs an entry in requests().
"""

import collections
import re

import psycopg
import pytest

import access
import rows
import wire
from access import CLUSTER, NOT_AUTHENTICATED, NOT_AUTHORIZED, acl
from ports import free_port
from server import ROOT, Server
from wire import blob, number, text

Row = collections.namedtuple("Row", "key name version kind operation resource")
# `shows` tells whether a response reveals anything, for requests that are filtered instead of refused.
Request = collections.namedtuple("Request", "body shows", defaults=[None])

TABLE = "vault.t"
RESOURCES = {"Cluster": CLUSTER, "Database": access.database("vault"), "Table": access.table(TABLE)}
RESOURCES["AclTarget"] = RESOURCES["Database"]
RESOURCES["Group"] = access.group("readers")
RESOURCES["TransactionalId"] = access.transactional_id("job")


def api_rows():
    found = []
    for arguments in re.findall(r"^STROM_API\(([^)]*)\)", (ROOT / "src/rpc/api.inc").read_text(), re.MULTILINE):
        _, key, name, _, version, _, kind, operation, resource, _ = (word.strip() for word in arguments.split(","))
        found.append(Row(int(key), name.strip('"'), int(version), kind[1:], operation[1:].upper(), resource[1:]))
    return sorted(found, key=lambda row: {"DROP_TABLE": 1, "DROP_DATABASE": 2}.get(row.name, 0))  # these come last


ROWS = [row for row in api_rows() if row.kind != "Handshake"]
PERMISSIONS = sorted({(row.operation, row.resource) for row in ROWS if row.operation != "INTERNAL"})


def requests(table, session_id):
    path, by_id = blob(1, wire.path(TABLE)), number(1, table.id)
    bucket = by_id + number(3, 0)
    spec = blob(2, blob(1, text(1, "k") + text(2, "1"))) + number(3, True)
    rule = acl("somebody", "READ", access.table(TABLE))

    def has(field):
        return lambda response: field in response

    def exists(response):
        return response[1] == [1]

    return {
        "DROP_DATABASE": Request(text(1, "vault") + number(2, True) + number(3, True)),
        "LIST_DATABASES": Request(b"", lambda response: b"vault" in response.get(1, [])),
        "DATABASE_EXISTS": Request(text(1, "vault"), exists),
        "GET_DATABASE_INFO": Request(text(1, "vault")),
        "ALTER_DATABASE": Request(text(1, "vault") + number(2, False)),
        "CREATE_TABLE": Request(path + text(2, "{}") + number(3, True)),
        "DROP_TABLE": Request(path + number(2, True)),
        "ALTER_TABLE": Request(path + number(2, False)),
        "GET_TABLE_INFO": Request(path),
        "GET_TABLE_SCHEMA": Request(path),
        "LIST_TABLES": Request(text(1, "vault"), has(1)),
        "TABLE_EXISTS": Request(path, exists),
        "GET_METADATA": Request(path, has(3)),
        "LIST_PARTITION_INFOS": Request(path),
        "CREATE_PARTITION": Request(path + spec),
        "DROP_PARTITION": Request(path + spec),
        "INIT_WRITER": Request(path),
        "PRODUCE_LOG": Request(wire.produce_body(table.id, wire.indexed_batch([(1, "a")]))),
        "PUT_KV": Request(table.put_body({0: table.batch([(1, "a")])})),
        "STROM_PUT_IF": Request(table.put_body({0: table.batch([(1, "a")], writer=1 << 59, sequence=0)})
                                + blob(1001, table.batch([rows.Gone(1)]))),
        "FETCH_LOG": Request(wire.fetch_body(table.id, 0)),
        "LOOKUP": Request(table.lookup_body([(1,)])),
        "PREFIX_LOOKUP": Request(table.lookup_body([(1,)])),
        "LIST_OFFSETS": Request(number(1, -1) + number(2, wire.LATEST) + number(3, table.id) + wire.packed(5, [0])),
        "LIMIT_SCAN": Request(number(2, table.id) + number(4, 0) + number(5, 10)),
        "SCAN_KV": Request(blob(2, bucket) + number(3, 0) + number(4, 1000)),
        "GET_TABLE_STATS": Request(by_id + blob(2, number(2, 0))),
        "GET_LATEST_KV_SNAPSHOTS": Request(path),
        "GET_KV_SNAPSHOT_METADATA": Request(bucket + number(4, 0)),
        "LIST_KV_SNAPSHOTS": Request(by_id),
        "LIST_REMOTE_LOG_MANIFESTS": Request(by_id),
        "ACQUIRE_KV_SNAPSHOT_LEASE": Request(lease("other", table.id)),
        "RELEASE_KV_SNAPSHOT_LEASE": Request(text(1, "other") + blob(2, bucket)),
        "DROP_KV_SNAPSHOT_LEASE": Request(text(1, "held")),
        "REGISTER_PRODUCER_OFFSETS": Request(producer_offsets(table.id)),
        "GET_PRODUCER_OFFSETS": Request(text(1, "job"), has(3)),
        "DELETE_PRODUCER_OFFSETS": Request(text(1, "job")),
        "GET_LAKE_SNAPSHOT": Request(path),
        "PREPARE_LAKE_TABLE_SNAPSHOT": Request(blob(1, by_id + blob(2, wire.path(TABLE)))),
        "COMMIT_LAKE_TABLE_SNAPSHOT": Request(blob(2, by_id + number(2, 1) + text(3, "/nowhere"))),
        "CREATE_ACLS": Request(rule),
        "LIST_ACLS": Request(rule, has(1)),
        "DROP_ACLS": Request(rule),
        "STROM_ALTER_USER": Request(text(1, "somebody") + number(2, 2) + number(4, True)),
        "STROM_GET_TABLE_STATUS": Request(b"", has(1)),
        "STROM_GET_BUCKET_STATUS": Request(b"", has(1)),
        "STROM_GET_REPLICA_STATUS": Request(blob(1, bucket) + number(2, True), bool),
        "STROM_LAKE_STATUS": Request(path),
        "STROM_LAKE_SYNC": Request(path),
        "STROM_LAKE_RECORD": Request(path),
        "STROM_LAKE_VERIFY": Request(path + number(2, 0)),
        "STROM_LAKE_PAUSE": Request(path + number(2, 0) + number(3, 0)),
        "STROM_LAKE_REMOVE": Request(path + number(2, 0) + number(3, 2)),
        "STROM_PURGE_ROWS": Request(path),
        "STROM_TRUNCATE_LOG": Request(path + number(2, 0)),
        "STROM_LIST_DROPPED_TABLES": Request(b"", has(1)),
        "STROM_UNDROP_TABLE": Request(path + number(2, 999)),
        "STROM_PURGE_TABLE": Request(path + number(2, 999)),
        "STROM_LIST_REPLACEMENTS": Request(path),
        "STROM_UNDO_REPLACEMENT": Request(path + number(2, 999)),
        "STROM_PURGE_REPLACEMENTS": Request(path),
        "STROM_REFILL": Request(path + number(2, 0) + number(3, 3) + blob(6, text(1, "p") + text(2, "a"))),
        "STROM_CREATE_VIEW": Request(view("vault.new")),
        "STROM_DROP_VIEW": Request(path + number(2, True)),
        "STROM_GET_VIEW": Request(path),
        "STROM_LIST_VIEWS": Request(text(1, "vault"), has(1)),
        "STROM_CHECK_READ": Request(path),
        "STROM_INGEST_WARNING": Request(path),
        "STROM_LIST_TABLE_OFFSETS": Request(by_id + blob(2, number(2, 0) + number(3, 1))),
        "STROM_INDEX_LOOKUP": Request(by_id + wire.packed(2, [1]) + blob(3, bytes(8)) + blob(4, number(2, 0))),
        "STROM_INDEX_STATUS": Request(by_id + blob(2, number(2, 0))),
        "STROM_PRODUCE_RECORD": Request(by_id + number(2, 0) + text(4, "a")),
        "STROM_READ_REGISTRY": Request(text(1, "t-value")),
        "STROM_ALTER_REGISTRY": Request(text(1, "t-value") + blob(2, b"")),
        "STROM_LIST_GROUPS": Request(b"", has(1)),
        "STROM_DESCRIBE_GROUP": Request(text(1, "readers")),
        "STROM_COMMIT_OFFSETS": Request(group_commit(table.id)),
        "STROM_DELETE_GROUP": Request(text(1, "readers")),
        "STROM_LIST_TRANSACTIONS": Request(text(2, "job")),
        "STROM_ABORT_TRANSACTION": Request(text(1, "job")),
        "STROM_LIST_STATEMENTS": Request(number(1, True), has(1)),
        "STROM_CANCEL_STATEMENT": Request(number(1, session_id), exists),
        "STROM_CREATE_GROUP_TABLE": Request(number(1, 1)),
    }


def view(name):
    return blob(1, wire.path(name)) + text(2, '{"version":1,"query":"SELECT 1","columns":[{"name":"1","type":"INTEGER"}]}')


def lease(name, table_id):
    return text(1, name) + number(2, 600_000) + blob(3, number(1, table_id) + blob(2, number(2, 0) + number(3, 0)))


def group_commit(table_id):
    return text(1, "readers") + number(2, table_id) + blob(3, number(2, 0) + number(3, 0))


def producer_offsets(table_id):
    return text(1, "job") + blob(2, number(1, table_id) + blob(2, number(2, 0) + number(3, 0)))


def user_with(operation, resource):
    return f"{operation}_on_{resource}"


def user_without(operation):
    return f"all_but_{operation}"


def rules():
    """Each user_without() has every right in another database, and every other operation everywhere."""
    for operation, resource in PERMISSIONS:
        yield acl(user_with(operation, resource), operation, RESOURCES[resource])
    yield acl(user_with("READ", "Group"), "READ", RESOURCES["Table"])  # a commit needs both
    yield acl(user_with("DESCRIBE", "Table"), "DESCRIBE", access.table("vault.v"))  # No view can have the table's name.
    yield acl(user_with("DROP", "Table"), "CREATE", RESOURCES["Database"])  # So does an undrop.
    for missing in access.OPERATIONS:
        yield acl(user_without(missing), "ALL", access.database("vault2"))
        yield acl(user_without(missing), "ALL", access.table("vault.t2"))
        others = set() if missing == "DESCRIBE" else access.OPERATIONS.keys() - {"ALL", missing}  # each implies DESCRIBE
        yield from (acl(user_without(missing), operation, CLUSTER) for operation in others)


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    users = [user_with(*permission) for permission in PERMISSIONS] + [user_without(one) for one in access.OPERATIONS]
    with Server(tmp_path_factory.mktemp("matrix")) as server:
        server.with_options({"kafka.database": "vault"})  # for the subjects of the schema registry
        sql_port = free_port()
        server.with_options({"strom.postgres.listen": f"127.0.0.1:{sql_port}"})
        access.secure(server, "owner", *users, options={"kv.snapshot.interval": "100ms", "kv.snapshot.num-retained": "100"})
        with access.log_in(server.port, "root") as root:
            root.create_database("vault")
            root.call(20150, view("vault.v"))
            root.create_table(TABLE)
            root.call(wire.DROP_TABLE, blob(1, wire.path(TABLE)) + number(2, False) + blob(1001, b""))  # It is kept.
            table = rows.Table(root, TABLE, {"k": "INTEGER", "v": "STRING"}, key=["k"])
            table.put([(1, "a")])
            server.wait_for(lambda: 1 not in root.call(1056, lease("held", table.id)), "has no snapshot to lease")
            root.call(1053, producer_offsets(table.id))
            server.wait_for(lambda: not access.error_of(root.call, 20092, group_commit(table.id)), "takes no commit")
            access.grant(root, *rules())
            versions = root.call(wire.API_VERSIONS, text(1, "test") + text(2, "1"))[1]
            server.served = {wire.one(wire.parse(row), 1) for row in versions}
        server.table = table
        login = {"user": "owner", "password": access.password("owner"), "gssencmode": "disable"}
        with psycopg.connect(host="127.0.0.1", port=sql_port, dbname="postgres", **login) as session:
            server.requests = requests(table, session.info.backend_pid)
            yield server


def is_allowed(client, row, request):
    """Errors of other kinds count as allowed: the request got past authorization."""
    with client:
        client.send(row.key, request.body, row.version)
        received = client.receive()
    if error := access.error_of(wire.answer, received):
        assert error.code != NOT_AUTHENTICATED
        assert request.shows is None, error
        return error.code != NOT_AUTHORIZED
    if request.shows is not None:
        return request.shows(wire.answer(received))
    return b"is not authorized" not in received[2]  # in the error of a bucket


# This precedes the test that drops the table.
def test_kept_records_need_all_on_the_cluster(world):
    def send(user, key, body):
        with access.log_in(world.port, user) as client:
            client.call(key, body)

    kept = wire.FETCH_LOG, wire.fetch_body(world.table.id, 0) + number(1011, True)
    assert access.code_of(send, user_with("READ", "Table"), *kept) == NOT_AUTHORIZED
    send(user_with("ALL", "Cluster"), *kept)


# This precedes the next test, which drops the table.
def test_source_positions_need_all_on_the_cluster(world):
    def put(user, condition):
        batch = world.table.batch([(1, "a")], writer=1 << 61, sequence=1)
        body = world.table.put_body({}) + blob(5, number(2, 0) + blob(3, batch) + condition)
        with access.log_in(world.port, user) as client:
            rows.end_of(client.call(wire.PUT_KV, body, 2))

    follows_zero, out_of_order = number(1000, 0), 31
    assert access.code_of(put, "root", b"") == NOT_AUTHORIZED
    assert access.code_of(put, user_with("WRITE", "Table"), follows_zero) == NOT_AUTHORIZED
    put(user_with("ALL", "Cluster"), follows_zero)
    assert access.code_of(put, "root", follows_zero) == out_of_order


@pytest.mark.parametrize("row", ROWS, ids=lambda row: row.name)
def test_request_needs_its_permission(world, row):
    assert row.key in world.served
    with wire.Client(world.port) as stranger:
        assert access.code_of(stranger.call, row.key) == NOT_AUTHENTICATED
    if row.name == "GET_FILESYSTEM_SECURITY_TOKEN":  # everybody gets one; without an object store it is empty
        with access.log_in(world.port, user_without("READ")) as client:
            assert wire.one(client.call(row.key), 2) == b""
        return
    assert row.resource == "Cluster" or row.name in world.requests, "add a request here, and a rule to server/access"
    request = world.requests.get(row.name, Request(b""))

    def allowed(user, port=world.port):
        return is_allowed(access.log_in(port, user), row, request)

    assert not is_allowed(wire.Client(world.open_port), row, request)
    assert not allowed("peer")  # on a client listener
    if row.operation == "INTERNAL":
        assert not allowed("root")
        assert not allowed("root", world.internal_port)
    else:
        assert not allowed(user_without(row.operation))
        assert not allowed(user_without(row.operation), world.internal_port)
        if row.name == "STROM_PUT_IF":  # Its outcome reveals stored values, so it needs READ too.
            assert not allowed(user_without("READ"))
            assert allowed(user_without("ALTER"))
        else:
            assert allowed(user_with(row.operation, row.resource))
        assert allowed("root")
    assert allowed("peer", world.internal_port)

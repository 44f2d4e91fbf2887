"""Control requests and follower requests are confined to the internal listener."""

import re

import pytest

import wire
from ports import free_port
from server import ROOT, read_page

AUTHORIZATION, STOP_REPLICA = 48, 1019
CONTROL_REQUESTS = {1013, 1018, 1019, 1020, 1022, 1029, 1043, 20001}


@pytest.fixture
def server(make_server):
    """A standalone server whose `port` is a client listener."""
    server = make_server()
    server.internal_port = free_port()
    listeners = f"CLIENT://localhost:{server.port},INTERNAL://localhost:{server.internal_port}"
    return server.with_options({"bind.listeners": listeners, "internal.listener.name": "INTERNAL"}).start()


def table_with_a_row(client):
    table = client.new_table("fluss.t")
    client.produce(table, wire.indexed_batch([(1, "a")]))
    return table


def error_code(client, key, body=b""):
    try:
        client.call(key, body)
    except wire.ServerError as error:
        return error.code
    return None


def follower_requests(table, follower):
    fetch = wire.fetch_body(table, 0).removeprefix(wire.number(1, -1))
    offsets = wire.number(2, wire.LATEST) + wire.number(3, table) + wire.packed(5, [0])
    return [(wire.FETCH_LOG, wire.number(1, follower) + fetch), (wire.LIST_OFFSETS, wire.number(1, follower) + offsets)]


def test_every_api_follows_its_rule(server):
    rows = re.findall(r"^STROM_API\(\w+, (\d+),([^)]*)\)", (ROOT / "src/rpc/api.inc").read_text(), re.MULTILINE)
    internal_only = {int(key) for key, rest in rows if "kInternal" in rest}
    with server.client() as client, wire.Client(server.internal_port) as internal:
        versions = client.call(wire.API_VERSIONS, wire.text(1, "test") + wire.text(2, "1"))[1]
        served = {wire.one(wire.parse(row), 1) for row in versions}
        refused = {key for key in served if error_code(client, key) == AUTHORIZATION}
        assert CONTROL_REQUESTS <= refused == internal_only & served
        assert not [key for key in served if error_code(internal, key) == AUTHORIZATION]


def test_client_cannot_delete_a_replica(server):
    with server.client() as client:
        table = table_with_a_row(client)
        replica = wire.blob(1, wire.number(1, table) + wire.number(3, 0)) + wire.number(2, 100) + wire.number(3, True)
        with pytest.raises(wire.ServerError, match="STOP_REPLICA is only accepted on the internal listener"):
            client.call(STOP_REPLICA, wire.number(1, 100) + wire.blob(2, replica))
        assert len(client.read(table)) == 1


def test_client_cannot_act_as_a_follower(server):
    with server.client() as client, wire.Client(server.internal_port) as internal:
        table = table_with_a_row(client)
        for key, body in follower_requests(table, 1):
            assert error_code(client, key, body) == AUTHORIZATION
            assert error_code(internal, key, body) is None
        for key, body in follower_requests(table, -1):
            assert error_code(client, key, body) is None
            assert error_code(client, key, body + wire.number(1, 1)) == AUTHORIZATION  # the last value of a field counts


@pytest.mark.parametrize("name", ["FLUSS", "CLIENT"])
def test_only_listener_serves_clients_and_followers(make_server, name):
    http = free_port()
    server = make_server({"strom.http.listen": f"localhost:{http}"})
    server.with_options({"bind.listeners": f"{name}://localhost:{server.port}"}).start()
    with server.client() as client:
        table = table_with_a_row(client)
        for follower in (-1, -1, 1):
            for key, body in follower_requests(table, follower):
                client.call(key, body)
    counts = re.findall(r'requestBytes_count\{.*request="(fetchLog\w+)".*\} (\d+)', read_page(http, "metrics"))
    assert dict(counts) == {"fetchLogClient": "2", "fetchLogFollower": "1"}

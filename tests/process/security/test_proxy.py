"""`strom proxy` between a plaintext client and a TLS server."""

import socket
import subprocess

import pytest

import cli
import wire
from certificates import Authority, start_secured
from harness import poll
from local_proxy import Proxy
from ports import free_port
from server import BINARY, Server


@pytest.fixture(scope="module")
def ca(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("certificates"))


@pytest.fixture(scope="module")
def tls_server(tmp_path_factory, ca):
    with Server(tmp_path_factory.mktemp("server")).with_options(ca.server_options()) as server:
        yield start_secured(server)


@pytest.fixture
def proxy(tmp_path, tls_server, ca):
    with Proxy(tmp_path, tls_server.port, "--tls-ca", ca.path) as running:
        yield running


def listed_ports(port):
    with wire.Client(port) as client:
        response = client.call(wire.GET_METADATA)
    return {wire.one(wire.parse(node), 3) for node in response[1] + response[2]}


def refusal(*arguments):
    done = subprocess.run([BINARY, "proxy", *map(str, arguments)], capture_output=True, text=True, timeout=30, check=False)
    assert done.returncode == 1, done.stderr
    return done.stderr


def test_a_plaintext_client_writes_and_reads_through_the_proxy(proxy, tls_server):
    [port] = listed_ports(proxy.port)
    assert port != tls_server.port
    cli.strom(proxy, "table", "create", "rows", "--column", "a INT", "--column", "b STRING", "--buckets", "3")
    rows = [{"a": size, "b": "".join(map(str, range(size)))} for size in (0, 1, 4000, 300_000)]
    cli.write(proxy, "append", "rows", rows)
    assert sorted(cli.scan(proxy, "rows"), key=lambda row: row["a"]) == rows
    assert f"localhost:{port}" in cli.strom(proxy, "cluster", "status")


def test_addresses_survive_a_restart_of_the_proxy(tmp_path, tls_server, ca):
    port, seen = free_port(), []
    for _ in range(2):
        with Proxy(tmp_path, tls_server.port, "--tls-ca", ca.path, port=port):
            seen.append(listed_ports(port))
    assert seen[0] == seen[1]


def test_a_client_that_does_not_read_holds_up_only_itself(proxy):
    def resident_mb():
        with open(f"/proc/{proxy.process.pid}/statm") as statm:
            return int(statm.read().split()[1]) / 256

    with wire.Client(proxy.port) as slow, wire.Client(proxy.port) as other:
        table = slow.new_table("fluss.large")
        batch = wire.indexed_batch([(1, "x" * 100_000)])
        for _ in range(10):
            slow.produce(table, batch)
        before = resident_mb()
        for _ in range(100):
            slow.send(wire.FETCH_LOG, wire.fetch_body(table, 0))
        for _ in range(50):
            assert len(wire.batches_of(other.fetch(table, 0))) == 10
        assert resident_mb() - before < 20
        for _ in range(100):
            assert len(wire.batches_of(wire.fetched(wire.answer(slow.receive())))) == 10


def test_clients_that_do_not_speak_the_protocol_are_closed(proxy):
    for first_bytes in (b"\xff" * 12, b"\x16\x03\x01" + bytes(9)):
        with socket.create_connection(("localhost", proxy.port), 20) as client:
            client.sendall(first_bytes)
            assert client.recv(1) == b""
    assert listed_ports(proxy.port)


def test_the_number_of_connections_is_limited(tmp_path, tls_server, ca):
    with Proxy(tmp_path, tls_server.port, "--tls-ca", ca.path, "--max-connections", 1) as proxy, wire.Client(proxy.port) as first:
        assert first.databases()
        with pytest.raises(ConnectionError):
            listed_ports(proxy.port)
        poll(lambda: "reached the limit of 1 connections" in proxy.text(), "no log line")


def test_mistakes_stop_the_start(tls_server, server, ca, tmp_path):
    at, anywhere = f"localhost:{tls_server.port}", ["--listen", "localhost:0"]
    assert "is not trusted" in refusal("--server", at, *anywhere, "--tls-ca", Authority(tmp_path).path)
    assert "responded in plaintext" in refusal("--server", f"localhost:{server.port}", *anywhere, "--tls-ca", ca.path)
    assert "traffic to the proxy is not encrypted" in refusal("--server", at, "--listen", "0.0.0.0:0", "--tls-ca", ca.path)
    assert "would connect to itself" in refusal("--server", at, "--listen", at, "--tls-ca", ca.path)


def test_a_rejected_certificate_reaches_the_client_and_a_renewed_one_is_picked_up(make_server, ca, tmp_path):
    server = make_server({**ca.server_options(), "security.ssl.client-auth.listeners": "FLUSS"})
    live, good = Authority(tmp_path).issue("alice"), ca.issue("alice")
    with Proxy(tmp_path, server.port, "--tls-ca", ca.path, *live.flags()) as proxy:
        assert "no server is reachable yet" in proxy.text()
        start_secured(server)
        with pytest.raises(wire.ServerError, match=r"error 46: strom proxy: .* rejected the client certificate"):
            listed_ports(proxy.port)
        live.certificate.write_text(good.certificate.read_text())
        live.key.write_text(good.key.read_text())
        assert listed_ports(proxy.port)
        server.stop()
        start_secured(server.with_options(ca.server_options(ca.issue("server", hosts=["a.example.test"]))))
        with pytest.raises(wire.ServerError, match=r"error 46: strom proxy: .* not valid for host localhost"):
            listed_ports(proxy.port)

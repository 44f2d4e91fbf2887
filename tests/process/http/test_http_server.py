"""The HTTP listener: its address, probes, Host check, headers, limits and malformed input."""

import contextlib
import http.client
import json
import pathlib
import random
import re
import socket
import subprocess
import sys

import pytest

from cluster import Cluster
from harness import poll
from http_api import ANY_PORT, SPEC, Api
from server import BINARY, Server

HEALTH = b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n"


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    options = {**ANY_PORT, "strom.http.allowed-hosts": "console.example, Other.Example:8080"}
    with Server(tmp_path_factory.mktemp("http")).with_options(options) as server:
        yield Api(server.start())
        server.stop()


def connect(api):
    return socket.create_connection(("localhost", api.port), timeout=20)


def exchange(api, *pieces):
    """Sends bytes, shuts down the sending side, and returns all that the server sends."""
    with connect(api) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for piece in pieces:
            connection.sendall(piece)
        connection.shutdown(socket.SHUT_WR)
        return b"".join(iter(lambda: connection.recv(65536), b""))


def statuses(received):
    return [int(status) for status in re.findall(rb"^HTTP/1.1 (\d+) ", received, re.M)]


def is_closed(connection):
    with contextlib.suppress(ConnectionResetError):
        return connection.recv(1) == b""
    return True


def test_probes_work_under_any_host(api):
    foreign = {"Host": "strom-0.strom.svc:9249"}
    assert api.call("GET", "/health", headers=foreign) == (200, {"status": "up"})
    assert api.call("GET", "/ready", headers=foreign) == (200, {"status": "ready"})
    status, headers, body = api.request("GET", "/metrics?name[]=%zz", headers=foreign)
    assert (status, headers["Content-Type"]) == (200, "text/plain; version=0.0.4") and b"\n# TYPE fluss_" in body
    assert exchange(api, b"GET /health HTTP/1.0\r\n\r\n").endswith(b'\r\n\r\n{"status":"up"}\n')


@pytest.mark.parametrize("path", ["/", "/app.js", "/api/v1/databases", "/api/v1/openapi.json"])
def test_the_host_header_is_checked(api, path):
    for host in ["localhost", "LOCALHOST.:1", "a.localhost", "10.1.2.3:80", "[::1]:9249", "console.example:443", "other.example"]:
        assert api.request("GET", path, headers={"Host": host})[0] == 200, host
    for host in ["evil.example", "localhost.evil.example", "127.0.0.1.evil.example:80", "xlocalhost", "a.console.example", ""]:
        status, _, body = api.request("GET", path, headers={"Host": host})
        assert status == 403 and b"strom.http.allowed-hosts" in body, host


def test_a_wildcard_allows_every_host(make_server):
    api = Api(make_server({**ANY_PORT, "strom.http.allowed-hosts": "*"}).start())
    assert api.call("GET", "databases", headers={"Host": "any.example"}) == (200, api.get("databases"))


@pytest.mark.parametrize("path", ["/", "/api/v1/databases", "/absent"])
def test_every_response_has_the_security_headers(api, path):
    _, headers, _ = api.request("GET", path, headers={"Origin": "http://evil.example"})
    policy = headers["Content-Security-Policy"]
    assert "default-src 'none'" in policy and "frame-ancestors 'none'" in policy and "unsafe" not in policy
    assert headers["X-Content-Type-Options"] == "nosniff"
    assert not [name for name in headers if name.lower().startswith("access-control")]


def test_the_console_and_the_specification_are_served(api):
    status, headers, page = api.request("GET", "/")
    assert status == 200 and headers["Content-Type"].startswith("text/html")
    linked = re.findall(r'(?:src|href)="\.?/?([\w.]+)"', page.decode())
    assert "app.js" in linked and all(api.request("GET", f"/{name}")[0] == 200 for name in linked)
    assert api.request("GET", "/", headers={"If-None-Match": headers["ETag"]})[::2] == (304, b"")
    assert api.get("openapi.json") == SPEC


def test_routing(api):
    for path, item in SPEC["paths"].items():
        status, headers, _ = api.request("PUT", re.sub("{.*?}", "x", path))
        allowed = {method.upper() for method in item} | ({"HEAD"} if "get" in item else set())
        assert (status, set(headers["Allow"].split(", "))) == (405, allowed), path
    for path in ["/api/v1", "/api/v1/tables//t", "/../etc/passwd", "/api%2Fv1/databases", "*"]:
        assert api.request("GET", path)[0] == 404, path
    received = exchange(api, HEALTH.replace(b"GET", b"HEAD"))
    assert received.endswith(b"\r\n\r\n") and b"Content-Length: 16\r\n" in received


def test_requests_may_be_pipelined_and_split(api):
    post = b"POST /health HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n"
    sent = HEALTH + post + HEALTH.replace(b"health", b"absent") + HEALTH
    assert statuses(exchange(api, sent)) == [200, 405, 404, 200]
    assert statuses(exchange(api, *(bytes([byte]) for byte in sent))) == [200, 405, 404, 200]


@pytest.mark.parametrize(
    ("sent", "status"),
    [
        (b"\x16\x03\x01\x02\x00\x01\r\n\r\n", 400),
        (b"GET / HTTP/1.1\r\nHost: localhost\r\nHost: evil.example\r\n\r\n", 400),
        (b"POST / HTTP/1.1\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", 400),
        (b"POST / HTTP/1.1\r\nTransfer-Encoding: gzip\r\n\r\n", 400),
        (b"GET /" + b"a" * 40_000 + b" HTTP/1.1\r\n\r\n", 431),
        (b"GET / HTTP/1.1\r\n" + b"A: b\r\n" * 8000 + b"\r\n", 431),
        (b"POST / HTTP/1.1\r\nContent-Length: 70000\r\n\r\n" + b"a" * 70_000, 413),
        (b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n" + b"400\r\n%s\r\n" % (b"a" * 1024) * 70, 413),
        (b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1;" + b"a" * 200_000, 413),
    ],
    ids=["tls", "two hosts", "two lengths", "unknown coding", "long target", "many headers", "body", "chunks", "chunk extension"],
)
def test_invalid_requests_are_rejected_and_end_the_connection(api, sent, status):
    received = exchange(api, sent + HEALTH)
    assert statuses(received) == [status]
    assert json.loads(received.partition(b"\r\n\r\n")[2])["error"]["status"] == status


def test_mutated_requests_leave_the_server_working(api):
    chance = random.Random(9249)
    originals = [
        b"GET /api/v1/tables?search=a%2Fb&limit=10&database=fluss HTTP/1.1\r\nHost: localhost\r\n\r\n",
        b"GET /api/v1/tables/fluss/t/lookup?key=%ff&prefix=true HTTP/1.1\r\nHost: [::1]:80\r\n\r\n",
        b"POST /api/v1/sql HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n2;a=b\r\n{}\r\n0\r\nA: b\r\n\r\n",
    ]
    seen = set()
    for _ in range(600):
        sent = bytearray(chance.choice(originals))
        for _ in range(chance.randint(1, 3)):
            at = chance.randrange(len(sent))
            sent[at : at + chance.randint(0, 2)] = bytes(chance.choices(b"\0\r\n %/:;=&?-09a\xff", k=chance.randint(0, 2)))
        seen.update(statuses(exchange(api, sent)))
    assert {200, 400, 403, 404} <= seen and max(seen) < 500, seen


def test_idle_connections_do_not_lock_out_probes(make_server):
    api = Api(make_server({**ANY_PORT, "strom.http.max-connections": "4"}).start())
    with contextlib.ExitStack() as stack:
        idle = [stack.enter_context(connect(api)) for _ in range(10)]
        assert api.get("/health") == {"status": "up"}
        assert all(is_closed(connection) for connection in idle[:7])


def test_an_incomplete_request_times_out(make_server):
    api = Api(make_server({**ANY_PORT, "strom.http.io-timeout": "100ms"}).start())
    with connect(api) as connection:
        connection.sendall(HEALTH[:-2])
        assert is_closed(connection)


def test_open_connections_do_not_delay_shutdown(make_server):
    server = make_server({**ANY_PORT, "strom.http.io-timeout": "1h"}).start()
    with contextlib.closing(http.client.HTTPConnection("localhost", Api(server).port)) as connection:
        connection.request("GET", "/api/v1/databases")
        assert connection.getresponse().read()
        server.stop()


def test_the_api_can_be_disabled(make_server):
    server = make_server({**ANY_PORT, "strom.http.api.enabled": "false"}).start()
    found = [Api(server).request("GET", path)[0] for path in ["/", "/api/v1/tables", "/metrics", "/health", "/ready"]]
    assert found == [404, 404, 200, 200, 200] and "console" not in server.text()


def test_an_empty_address_disables_http(server):
    assert "HTTP listener" not in server.text()


def test_cluster_start_rejects_a_configured_port_that_is_in_use(tmp_path):
    with socket.create_server(("localhost", 0)) as taken:
        cluster = Cluster(tmp_path, 1, **{"strom.http.listen": f"localhost:{taken.getsockname()[1]}"})
        with contextlib.ExitStack() as stack:
            stack.push(cluster)
            assert re.search(r"strom\.http\.listen: .* in use", cluster.start(status=1))


# Brings up loopback in a new network namespace, and runs a function of this file there.
ISOLATED = """import fcntl, socket, struct, sys
fcntl.ioctl(socket.socket(), 0x8914, struct.pack("16sH22x", b"lo", 1))  # SIOCSIFFLAGS, IFF_UP
sys.path[:0] = sys.argv[3:]
import test_http_server
getattr(test_http_server, sys.argv[1])(sys.argv[2])"""


def run_isolated(function, directory):
    """The default port is bound only in a network namespace of the test's own."""
    if subprocess.run(["unshare", "-rn", "true"], check=False).returncode != 0:
        pytest.skip("network namespaces are not available")
    command = ["unshare", "-rn", sys.executable, "-c", ISOLATED, function.__name__, directory, *sys.path]
    subprocess.run(command, check=True, timeout=150)


def start_two_servers_with_defaults(directory):
    with contextlib.ExitStack() as stack:
        servers = []
        for name in ["first", "second"]:
            (pathlib.Path(directory) / name).mkdir()
            server = stack.enter_context(Server(pathlib.Path(directory) / name))
            del server.options["strom.http.listen"]
            servers.append(server.start())
        assert "web console started url=http://localhost:9249/\n" in servers[0].text()
        assert Api(servers[0]).get("/ready") == {"status": "ready"}
        assert re.search(r"warning http running without the console.*localhost:9249.*in use", servers[1].text())
        servers[1].stop()


def start_a_cluster_with_defaults(directory):
    with contextlib.ExitStack() as stack:
        cluster = Cluster(directory, 1)
        stack.push(cluster)
        del cluster.options["strom.http.listen"]
        assert "web console: http://localhost:9249/\n" in cluster.start()
        assert [Api(cluster, name).port for name in ["coordinator", "tablet-0"]] == [9249, 9250]
        poll(lambda: "serves Fluss clients" in cluster.log("tablet-0"), "startup has not ended")
        cluster.stop()
        with socket.create_server(("localhost", 9249)):
            command = [BINARY, "cluster", "start", "1", cluster.home, "--port", str(cluster.port)]
            done = subprocess.run(command, capture_output=True, text=True, check=True)
        assert "web console" not in done.stdout and re.match("warning: .*localhost:9249.*in use", done.stderr)


def test_a_server_uses_the_default_port_if_it_is_free(tmp_path):
    run_isolated(start_two_servers_with_defaults, tmp_path)


@pytest.mark.full
def test_a_local_cluster_uses_the_default_port_if_it_is_free(tmp_path):
    run_isolated(start_a_cluster_with_defaults, tmp_path)

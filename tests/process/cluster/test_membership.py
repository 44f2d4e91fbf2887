"""Coordinators and tablet servers join a cluster: ZooKeeper paths and ACLs, DNS, start order, and separate listeners."""

import contextlib
import itertools
import json
import pathlib
import subprocess
import threading
import types

import pytest

import wire
from cli import run, scan, strom, write
from harness import poll
from java_client import JavaClient
from ports import free_port
from relay import Connection, Relay
from roles import Role, ZooKeeper


@pytest.fixture(scope="module")
def zookeeper(tmp_path_factory):
    with ZooKeeper(tmp_path_factory.mktemp("zookeeper")) as running:
        yield running


@pytest.fixture
def make_role(tmp_path, zookeeper):
    """Returns a function that creates a Role of this test's cluster, without starting it."""
    numbers = itertools.count()
    with contextlib.ExitStack() as stack:

        def make(role, options=None):
            cluster = {"zookeeper.address": zookeeper.address, "zookeeper.path.root": f"/{tmp_path.name}"}
            return stack.enter_context(Role(tmp_path / f"{role}-{next(numbers)}", role, cluster | (options or {})))

        yield make


@pytest.fixture
def resolver(tmp_path, zookeeper):
    """A mock of DNS for the name zookeeper.test."""
    library, calls, down = tmp_path / "resolver.so", tmp_path / "calls", tmp_path / "down"
    source = pathlib.Path(__file__).with_name("resolver_mock.c")
    subprocess.run(["clang-19", "-shared", "-fPIC", "-o", library, source], check=True)
    calls.touch()
    return types.SimpleNamespace(
        options={"zookeeper.address": f"zookeeper.test:{zookeeper.port}"},
        environment={
            "LD_PRELOAD": str(library),
            "RESOLVER_CALLS": str(calls),
            "RESOLVER_DOWN": str(down),
            "ASAN_OPTIONS": "verify_asan_link_order=0",
        },
        calls=lambda: calls.stat().st_size,
        down=down,
    )


def wait_until_active(coordinator):
    def lists_default_database():
        with coordinator.client() as client:
            return client.databases() == ["fluss"]

    coordinator.wait_for(lists_default_database, "has not become active")


def test_missing_chroot_path_is_created(zookeeper, make_role):
    options = {"zookeeper.address": f"{zookeeper.address}/team/streaming", "zookeeper.path.root": "/fluss"}
    wait_until_active(make_role("coordinator", options).start())
    assert zookeeper.exists("/team/streaming/fluss/metadata/databases/fluss")


def test_existing_root_needs_no_write_access_to_its_parent(zookeeper, make_role):
    zookeeper.create("/locked")
    zookeeper.create("/locked/granted")
    zookeeper.make_read_only("/locked")
    wait_until_active(make_role("coordinator", {"zookeeper.path.root": "/locked/granted/fluss"}).start())
    refusal = make_role("coordinator", {"zookeeper.path.root": "/locked/other"}).refusal()
    assert "failed to create znode /locked/other" in refusal


def test_dns_is_not_used_while_connected(make_role, resolver):
    coordinator = make_role("coordinator", resolver.options)
    coordinator.environment = resolver.environment
    wait_until_active(coordinator.start())
    resolver.down.touch()
    before = resolver.calls()
    with coordinator.client() as client:
        for number in range(10):
            client.create_database(f"db{number}")
        assert len(client.databases()) == 11
    assert resolver.calls() == before


def test_startup_retries_dns(make_role, resolver):
    resolver.down.touch()
    impatient = make_role("coordinator", resolver.options | {"zookeeper.client.connection-timeout": "100ms"})
    coordinator = make_role("coordinator", resolver.options)
    impatient.environment = coordinator.environment = resolver.environment
    assert "failed to resolve any host of zookeeper.address 'zookeeper.test:" in impatient.refusal()
    coordinator.launch()
    coordinator.wait_for(lambda: "failed to resolve ZooKeeper, retrying" in coordinator.text(), "does not retry")
    resolver.down.unlink()
    coordinator.wait_for(coordinator.accepts, "does not respond")
    wait_until_active(coordinator)


def test_startup_abandons_a_connection_that_gets_no_response(make_role, zookeeper):
    numbers, reconnected = itertools.count(), threading.Event()

    class FirstIsSilent(Connection):
        def handle(self):
            if next(numbers) == 0:
                reconnected.wait()
            else:
                reconnected.set()
                super().handle()

    with Relay(zookeeper.port, FirstIsSilent) as relay:
        coordinator = make_role("coordinator", {"zookeeper.address": relay.address, "zookeeper.client.session-timeout": "60s"})
        coordinator.launch()
        assert reconnected.wait(30), "the coordinator keeps its first connection"
        coordinator.wait_for(coordinator.accepts, "does not respond")
        wait_until_active(coordinator)


@pytest.mark.parametrize("address", ["localhost", "localhost:", "localhost:1,localhost", "/path"])
def test_address_without_a_port_is_rejected(make_role, address):
    assert "expected a comma-separated list of host:port" in make_role("coordinator", {"zookeeper.address": address}).refusal()


def test_metadata_request_waits_for_the_first_coordinator(make_role):
    tablet = make_role("tablet", {"tablet-server.id": "0"}).start()
    with tablet.client(timeout=30) as client:
        held = client.send(wire.GET_METADATA)
        later = client.send(wire.LIST_DATABASES)
        assert client.receive()[1] == later
        coordinator = make_role("coordinator").launch()
        response = client.receive()
    assert response[1] == held
    assert wire.one(wire.parse(wire.one(wire.answer(response), 1)), 3) == coordinator.port


@pytest.mark.full
def test_metadata_request_is_served_without_a_coordinator_in_the_end(make_role):
    with make_role("tablet", {"tablet-server.id": "0"}).start().client(timeout=60) as client:
        metadata = client.call(wire.GET_METADATA)
    assert 1 not in metadata and len(metadata[2]) == 1


@pytest.mark.full
def test_java_client_connects_before_the_coordinator_starts(make_role):
    tablet = make_role("tablet", {"tablet-server.id": "0"})
    with JavaClient("1.0.0", tablet.port) as java:
        java.do("ping")
        tablet.start()
        java.begin("connect")
        poll(lambda: connections_to(tablet.port) > 0, "the client does not connect")
        make_role("coordinator").launch()
        assert java.result() == "ok"
        java.do("create-database early")


def test_the_only_listener_is_the_internal_one(make_role):
    def named(role, *names, **options):
        process = make_role(role, options)
        ports = [process.port, free_port()]
        listeners = ",".join(f"{name}://localhost:{port}" for name, port in zip(names, ports, strict=False))
        return process.with_options({"bind.listeners": listeners})

    assert "set internal.listener.name" in named("coordinator", "A", "B").refusal()
    coordinator = named("coordinator", "MAIN").start()
    named("tablet", "MAIN", **{"tablet-server.id": "0"}).start()
    poll(lambda: "green" in run(coordinator, "cluster", "health").stdout.lower(), "the cluster is not healthy")
    strom(coordinator, "table", "create", "t", "--column", "a INT")
    write(coordinator, "append", "t", [{"a": 1}])
    assert scan(coordinator, "t") == [{"a": 1}]


def connections_to(port):
    rows = [line.split() for name in ("tcp", "tcp6") for line in pathlib.Path("/proc/net", name).read_text().splitlines()]
    return sum(row[2].endswith(f":{port:04X}") and row[3] == "01" for row in rows)


def test_cluster_is_administered_through_client_listeners(make_role):
    """Replication, ISR changes and controlled shutdown use the internal listeners, which no command needs."""

    def start(role, options):
        process = make_role(role, options | {"internal.listener.name": "INTERNAL"})
        listeners = f"CLIENT://localhost:{process.port},INTERNAL://localhost:{free_port()}"
        return process.with_options({"bind.listeners": listeners}).start()

    def bucket():
        return json.loads(strom(coordinator, "table", "info", "t", "--buckets", "--output", "json"))[0]

    def server_ports():
        with coordinator.client() as client:
            return {wire.one(wire.parse(node), 3) for node in client.call(wire.GET_METADATA).get(2, [])}

    coordinator = start("coordinator", {})
    tablets = [start("tablet", {"tablet-server.id": str(number)}) for number in range(2)]
    poll(lambda: server_ports() == {tablet.port for tablet in tablets}, "the client listeners are not listed")
    poll(lambda: "green" in strom(tablets[0], "cluster", "health").lower(), "the cluster is not healthy")
    strom(tablets[0], "table", "create", "t", "--column", "k INT", "--set", "table.replication.factor=2")
    write(tablets[0], "append", "t", [{"k": 1}])
    follower = 1 - bucket()["leader"]
    for command in (
        ["status"],
        ["config", "--set", "log.replica.min-in-sync-replicas-number=1"],
        ["config"],
        ["elect", "t", 0, "--leader", follower],
        ["tag", 0, "temporary-offline"],
        ["tag", 0, "temporary-offline", "--remove"],
        ["rebalance", "start", "--follow"],
        ["rebalance", "status"],
    ):
        strom(tablets[1], "cluster", *command)
    leader = bucket()["leader"]
    tablets[leader].stop()
    assert bucket()["leader"] == 1 - leader
    assert scan(coordinator, "t") == [{"k": 1}]
    tablets[leader].start()
    poll(lambda: len(bucket()["isr"]) == 2, "the ISR does not expand")

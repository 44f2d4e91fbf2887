"""Digest authentication and znode ACLs, checked from outside with ZooKeeper's own protocol."""

import contextlib
import socket
import struct

import pytest

from cli import scan, strom, write
from harness import poll
from roles import Role, ZooKeeper, sized
from server import command

GET_DATA, GET_CHILDREN, AUTH, NO_AUTH = 4, 8, 100, -102
PASSWORD, PREVIOUS = "strom.zookeeper.digest.password", "strom.zookeeper.digest.previous-password"
FIRST, SECOND = "first-c4nary", "second:c4nary"


@pytest.fixture(scope="module")
def zookeeper(tmp_path_factory):
    with ZooKeeper(tmp_path_factory.mktemp("zookeeper")) as running:
        yield running


@contextlib.contextmanager
def session(zookeeper, secret=None):
    """Yields a function from opcode and path to error code and response."""
    with socket.create_connection(("127.0.0.1", zookeeper.port), timeout=10) as connection, connection.makefile("rb") as reader:

        def exchange(body):
            connection.sendall(sized(body))
            return reader.read(struct.unpack(">i", reader.read(4))[0])

        def call(opcode, path):
            response = exchange(struct.pack(">ii", 1, opcode) + sized(path.encode()) + b"\0")
            return struct.unpack_from(">iqi", response)[2], response[16:]

        exchange(struct.pack(">iqiq", 0, 0, 10000, 0) + sized(bytes(16)))
        if secret:
            exchange(struct.pack(">iii", -4, AUTH, 0) + sized(b"digest") + sized(f"strom:{secret}".encode()))
        yield call


def tree(call, path):
    code, response = call(GET_CHILDREN, path)
    assert code == 0, path
    paths, at = [path], 4
    while at < len(response):
        end = at + 4 + struct.unpack_from(">i", response, at)[0]
        paths += tree(call, f"{path}/{response[at + 4 : end].decode()}")
        at = end
    return paths


class Deployment:
    """A coordinator and a tablet server under one root."""

    def __init__(self, zookeeper, directory, stack):
        self.zookeeper, self.directory, self.root = zookeeper, directory, f"/shared/{directory.name}"
        self.options = {"zookeeper.address": zookeeper.address, "zookeeper.path.root": self.root, "strom.logging.level": "debug"}
        self.coordinator = stack.enter_context(Role(directory / "coordinator", "coordinator", self.options))
        self.tablet = stack.enter_context(Role(directory / "tablet", "tablet", {**self.options, "tablet-server.id": 0}))

    def roll(self, options):
        """Restarts one server at a time, and checks after each that the cluster can still create and fill a table."""
        for role in (self.coordinator, self.tablet):
            if role.process is not None:
                role.stop()
            role.with_options(options).start()
            role.wait_for(lambda role=role: "serves Fluss clients" in role.text(), "did not start")
            if self.tablet.process is not None:
                table = f"t{self.coordinator.starts + self.tablet.starts}"
                strom(self.tablet, "table", "create", table, "--column", "k INT")
                write(self.tablet, "append", table, [{"k": 1}])
                assert scan(self.tablet, table) == [{"k": 1}]

    def metadata(self, options, *arguments):
        config = self.directory / "server.yaml"
        config.write_text("".join(f"{key}: {value}\n" for key, value in {**self.options, **options}.items() if value))
        return command("metadata", *arguments, "--config", config)

    def readable(self, by, owner):
        """The set of answers to whether each znode can be read with the password `by`."""
        with session(self.zookeeper, owner) as call:
            paths = tree(call, self.root)
        assert len(paths) > 15
        with session(self.zookeeper, by) as call:
            return {{0: True, NO_AUTH: False}[call(GET_DATA, path)[0]] for path in paths}


@pytest.fixture
def deployment(zookeeper, tmp_path):
    with contextlib.ExitStack() as stack:
        yield Deployment(zookeeper, tmp_path, stack)
    assert not [log for log in tmp_path.glob("*/*.log") if "c4nary" in log.read_text()]


def test_a_new_cluster_admits_only_its_password(deployment):
    deployment.roll({PASSWORD: FIRST})
    assert deployment.readable(None, FIRST) == deployment.readable(SECOND, FIRST) == {False}
    assert deployment.readable(FIRST, FIRST) == {True}
    with session(deployment.zookeeper) as call:
        assert call(GET_CHILDREN, "/shared")[0] == 0
    for role in (deployment.tablet, deployment.coordinator):
        role.stop()
        assert "denied user 'strom' access" in role.with_options({PASSWORD: SECOND}).refusal()
        assert f"denied unauthenticated access under {deployment.root}; set" in role.with_options({PASSWORD: ""}).refusal()
    assert "denied user 'strom' access" in deployment.metadata({PASSWORD: SECOND}, "secure")[2]
    assert f"{PASSWORD} is not set" in deployment.metadata({}, "secure")[2]
    assert "znode /absent not found" in deployment.metadata({PASSWORD: FIRST, "zookeeper.path.root": "/absent"}, "secure")[2]


@pytest.mark.full
def test_a_running_cluster_is_secured_and_its_password_rotated(deployment):
    deployment.roll({})
    first_step = {PASSWORD: FIRST, "strom.zookeeper.set-acl": "false"}
    deployment.roll(first_step)
    assert deployment.readable(None, None) == {True}
    assert "strom.zookeeper.set-acl is false" in deployment.metadata(first_step, "secure")[2]
    deployment.roll({"strom.zookeeper.set-acl": "true"})
    assert "run `strom metadata secure`" in deployment.tablet.text()
    assert deployment.readable(None, FIRST) == {True, False}
    assert deployment.metadata({PASSWORD: FIRST}, "secure")[1].startswith("secured ")
    assert deployment.readable(None, FIRST) == {False}

    for passwords in ({PASSWORD: SECOND, PREVIOUS: FIRST}, {PASSWORD: SECOND, PREVIOUS: ""}):
        deployment.roll(passwords)
        assert deployment.metadata(passwords, "secure")[0] == 0
    assert "run `strom metadata secure`" not in deployment.tablet.text()
    assert deployment.readable(FIRST, SECOND) == {False}
    assert deployment.metadata({PASSWORD: SECOND}, "secure", "--undo")[1].startswith("opened ")
    assert deployment.readable(None, None) == {True}


def test_imported_metadata_is_secured(deployment, server):
    strom(server, "table", "create", "t", "--column", "k INT", "--buckets", "4")
    server.stop()
    exported = deployment.directory / "metadata.json"
    assert command("metadata", "export", server.options["data.dir"], exported)[0] == 0
    imported = deployment.metadata({PASSWORD: FIRST}, "import", deployment.zookeeper.address, exported, "--root", deployment.root)
    assert imported[0] == 0, imported
    assert deployment.readable(None, FIRST) == {False}


@pytest.mark.full
def test_a_session_authenticates_again_after_reconnecting(make_cluster):
    cluster = make_cluster({PASSWORD: FIRST, "zookeeper.client.session-timeout": "30s"}, servers=1)
    cluster.kill("zookeeper")
    cluster.revive("zookeeper")
    poll(lambda: all(cluster.log(name).count("connected to ZooKeeper") > 1 for name in ("coordinator", "tablet-0")), "no session")
    strom(cluster, "table", "create", "t", "--column", "k INT")
    write(cluster, "append", "t", [{"k": 1}])
    assert "denied" not in cluster.logs(1000)

"""ZooKeeper, coordinators and tablet servers as separate processes, for tests that choose the start order or the listeners."""

import os
import socket
import struct
import subprocess

import wire
from harness import poll
from ports import free_port
from server import BINARY, Server


class ZooKeeper:
    def __init__(self, directory):
        self.directory, self.port = directory, free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.data, config = directory / "version-2", directory / "zoo.cfg"
        config.write_text(
            f"dataDir={directory}\nclientPort={self.port}\nclientPortAddress=127.0.0.1\ntickTime=200\n"
            "maxSessionTimeout=60000\nmaxClientCnxns=0\nadmin.enableServer=false\n"
        )
        java = ["java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dzookeeper.forceSync=no"]
        main = ["-cp", "/usr/share/java/zookeeper.jar", "org.apache.zookeeper.server.ZooKeeperServerMain", config]
        self.process = subprocess.Popen(java + main, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def __enter__(self):
        try:
            poll(self._serves, "ZooKeeper does not serve", 60)
        except AssertionError:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def options(self, root="/fluss"):
        return {"zookeeper.address": self.address, "zookeeper.path.root": root}

    def _serves(self):
        try:
            return self.exists("/")
        except (OSError, struct.error):
            return False

    def _call(self, opcode, path, rest):
        """One request in a session of its own; returns ZooKeeper's error code."""
        with socket.create_connection(("127.0.0.1", self.port), timeout=5) as connection, connection.makefile("rb") as reader:

            def exchange(body):
                connection.sendall(sized(body))
                return reader.read(struct.unpack(">i", reader.read(4))[0])

            exchange(struct.pack(">iqiq", 0, 0, 2000, 0) + sized(bytes(16)))
            return struct.unpack_from(">iqi", exchange(struct.pack(">ii", 1, opcode) + sized(path.encode()) + rest))[2]

    def exists(self, path):
        return self._call(3, path, b"\0") == 0

    def create(self, path, data=b""):
        assert self._call(1, path, sized(data) + world_acl(31) + struct.pack(">i", 0)) == 0

    def delete(self, path):
        assert self._call(2, path, struct.pack(">i", -1)) == 0

    def make_read_only(self, path):
        assert self._call(7, path, world_acl(1) + struct.pack(">i", -1)) == 0


def sized(data):
    return struct.pack(">i", len(data)) + data


def world_acl(permissions):
    return struct.pack(">ii", 1, permissions) + sized(b"world") + sized(b"anyone")


class Role(Server):
    """`strom coordinator` or `strom tablet`."""

    def __init__(self, directory, role, options):
        directory.mkdir()
        super().__init__(directory)
        self.role, self.environment, self.binary = role, {}, BINARY
        self.with_options({"remote.data.dir": str(directory.parent / "remote"), **options})

    def launch(self):
        self.starts += 1
        self.log = self.directory / f"server-{self.starts}.log"
        with open(self.log, "wb") as out:
            command = [self.binary, self.role, *self.arguments()]
            self.process = subprocess.Popen(command, stdout=out, stderr=out, env={**os.environ, **self.environment})
        return self

    def start(self):
        self.launch()
        self.wait_for(self.accepts, "does not respond")
        return self

    def accepts(self):
        try:
            with self.client() as client:
                handshake(client, "test")
        except OSError:
            return False
        return True


def handshake(client, software):
    client.call(wire.API_VERSIONS, wire.text(1, software) + wire.text(2, "1"))

"""A cluster that a test assembles process by process, with its own addresses and binaries."""

import contextlib
import itertools
import socket

from ports import free_port
from roles import Role
from server import BINARY


class RoleCluster(contextlib.ExitStack):
    """Has one coordinator, which is not started yet. All processes end with the `with` block."""

    def __init__(self, directory, store, options=None, binary=BINARY, root=None):
        super().__init__()
        directory.mkdir()
        self.directory, self.binary, self.numbers, self.roles = directory, binary, itertools.count(), []
        self.root, self.control_port = root or f"/{directory.parent.name}-{directory.name}", free_port()
        self.options = store.options(self.root) | (options or {})
        self.coordinator = self.make("coordinator", {"strom.test.control-port": self.control_port})
        self.port = self.coordinator.port
        self.callback(lambda: print(*(f"{role.directory}\n{role.tail(25)}" for role in self.roles if role.log), sep="\n"))

    def make(self, role, options):
        made = self.enter_context(Role(self.directory / f"{role}-{next(self.numbers)}", role, self.options | options))
        made.binary = self.binary
        self.roles.append(made)
        return made

    def tablet(self, server_id):
        """A tablet server that has not been started."""
        return self.make("tablet", {"tablet-server.id": server_id})

    def start(self, *roles):
        """Returns when their startup has ended."""
        for role in roles:
            role.launch()
        for role in roles:
            role.wait_for(lambda role=role: "serves Fluss clients" in role.text(), "does not start")

    def use_feature(self, name):
        """Takes the feature through the gate; returns `ok` or the error."""
        with socket.create_connection(("127.0.0.1", self.control_port), 30) as connection, connection.makefile() as lines:
            connection.sendall(f"feature {name}\n".encode())
            return lines.readline().strip()

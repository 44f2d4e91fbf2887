"""Groups servers on loopback into machines whose disks and links can fail while the processes keep their sessions.

A preloaded library, machine_faults.c, sends each machine's connections through relays of its own. Clients are not affected.
"""

import contextlib
import os
import pathlib
import subprocess
import threading

from relay import Connection, Relay

DISK_OPTIONS = {"server.data-disk.write-limit-ratio": "0.85", "server.data-disk.check-interval": "1s"}


class LinkConnection(Connection):
    def read(self, stream):
        try:
            return super().read(stream)
        finally:
            self.server.up.wait()


class Link(Relay):
    """While it is down, nothing arrives, not even the end of a connection."""

    def __init__(self, target):
        super().__init__(target, LinkConnection)
        self.up = threading.Event()
        self.up.set()

    def connect(self):
        self.up.wait()
        return super().connect()


@contextlib.contextmanager
def links_down(links):
    for link in links:
        link.up.clear()
    try:
        yield
    finally:
        for link in links:
            link.up.set()


@contextlib.contextmanager
def existing(file):
    file.touch()
    try:
        yield
    finally:
        file.unlink()


def advertised_port(role):
    listeners = role.options.get("advertised.listeners")
    return int(listeners.split(",")[0].rpartition(":")[2]) if listeners else role.port


class Machines(contextlib.ExitStack):
    """Each fault is a context manager, and takes the number of a machine."""

    def __init__(self, directory, machines, object_store_port, metadata_port):
        """A machine is a list of roles that have not started, with its tablet server first."""
        super().__init__()
        library, source = directory / "machine_faults.so", pathlib.Path(__file__).with_name("machine_faults.c")
        subprocess.run(["clang-19", "-shared", "-fPIC", "-o", library, source], check=True)
        sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        self.object_store_port, self.metadata_port = object_store_port, metadata_port
        self.ports = [[advertised_port(role) for role in roles] for roles in machines]
        self.homes = [directory / f"machine-{number}" for number in range(len(machines))]
        self.links = {}
        for number, (home, roles) in enumerate(zip(self.homes, machines, strict=True)):
            home.mkdir()
            for role in roles:
                role.environment |= {"LD_PRELOAD": str(library), "STROM_TEST_MACHINE": str(home), "ASAN_OPTIONS": sanitizer}
                role.with_options(DISK_OPTIONS)
            peers = [port for other in self._others(number) for port in self.ports[other]]
            for port in (object_store_port, metadata_port, *peers):
                self.links[number, port] = self.enter_context(Link(port))
                (home / f"port-{port}").symlink_to(str(self.links[number, port].port))

    def _others(self, number):
        return [other for other in range(len(self.homes)) if other != number]

    def _between(self, one, other):
        return [self.links[source, port] for source, target in ((one, other), (other, one)) for port in self.ports[target]]

    def full_disk(self, number):
        return existing(self.homes[number] / "full")

    def hanging_disk(self, number):
        return existing(self.homes[number] / "hanging")

    def hanging_fsync(self, number):
        return existing(self.homes[number] / "no-fsync")

    def no_object_store(self, number):
        return links_down([self.links[number, self.object_store_port]])

    def no_coordinator_link(self, number):
        """The active coordinator must be on machine 0."""
        return links_down(self._between(number, 0))

    def firewall(self, number):
        """The other machines do not reach its tablet server's port."""
        return links_down([self.links[other, self.ports[number][0]] for other in self._others(number)])

    def partition(self, number):
        """It reaches neither the other machines nor the metadata store."""
        links = [link for other in self._others(number) for link in self._between(number, other)]
        return links_down([*links, self.links[number, self.metadata_port]])

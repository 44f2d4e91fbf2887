"""A cluster of separate processes, for tests that replace its metadata store or choose the start order."""

import contextlib
import itertools
import json
import shutil

from cli import strom
from harness import poll
from roles import Role
from stores import SESSION_TIMEOUT, STORE_ADDRESS, Store


class Deployment:
    """A coordinator and tablet servers, whose metadata store can be replaced."""

    def __init__(self, directory, stack):
        self.directory, self.stack = directory, stack
        self.numbers = itertools.count()
        self.options = {SESSION_TIMEOUT: "4s", "strom.shards": "1"}
        self.coordinator, self.tablets, self.store = None, {}, None

    def start_store(self, copy=None):
        """Starts an empty metadata store, or one with the files of `copy`, in place of the last one."""
        if self.store is not None:
            self.store.__exit__()
        self.store_files = self.directory / f"store-{next(self.numbers)}"
        if copy is None:
            self.store_files.mkdir()
        else:
            shutil.copytree(copy, self.store_files)
        self.store = self.stack.enter_context(Store(self.store_files))
        self.configure({STORE_ADDRESS: self.store.address})

    def roles(self):
        return [role for role in (self.coordinator, *self.tablets.values()) if role is not None]

    def configure(self, options):
        self.options.update(options)
        for role in self.roles():
            role.with_options(options)

    def role(self, kind, options):
        return self.stack.enter_context(Role(self.directory / f"{kind}-{next(self.numbers)}", kind, {**self.options, **options}))

    def start(self, *ids):
        self.coordinator = self.coordinator or self.role("coordinator", {})
        self.port = self.coordinator.port
        for number in ids:
            if number not in self.tablets:
                self.tablets[number] = self.role("tablet", {"tablet-server.id": number})
        starting = [role for role in (self.coordinator, *(self.tablets[number] for number in ids)) if not is_running(role)]
        for role in starting:
            role.launch()
        for role in starting:
            role.wait_for(lambda role=role: "serves Fluss clients" in role.text(), "did not start", 60)
        poll(lambda: set(ids) <= self.live_servers(), "a tablet server has not registered")

    def live_servers(self):
        return {server["id"] for server in json.loads(strom(self, "cluster", "status", "--output", "json"))["tablet_servers"]}

    def kill(self):
        for role in filter(is_running, self.roles()):
            role.kill()

    def stop(self):
        for role in self.tablets.values():
            role.stop()
        self.coordinator.stop()


def is_running(role):
    return role.process is not None and role.process.poll() is None


@contextlib.contextmanager
def deployed(directory):
    with contextlib.ExitStack() as stack:
        cluster = Deployment(directory, stack)
        stack.callback(lambda: print(*(role.tail(40) for role in cluster.roles() if role.log), sep="\n\n"))
        cluster.start_store()
        yield cluster

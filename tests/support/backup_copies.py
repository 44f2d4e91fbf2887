"""Runs `strom backup copy`, also into a store that can stop it at any request, and restores the result."""

import contextlib
import json
import subprocess
import threading

from cli import strom
from harness import poll
from minio_server import ROOT_KEYS
from restoring import restore, storage
from s3_relay import RejectingRelay
from server import BINARY, command

LIMIT_S = 120


def copy(target, destination, *arguments):
    """Returns the summary."""
    return json.loads(strom(target, "backup", "copy", destination, "--output", "json", *arguments))


def checkpoints(destination):
    status, output, error = command("backup", "list", str(destination), "--output", "json")
    assert status == 0, error
    return json.loads(output)["checkpoints"]


def verify(destination):
    """Returns the state of each checkpoint, and the error message."""
    status, output, error = command("backup", "verify", str(destination), "--output", "json")
    states = [checkpoint["state"] for checkpoint in json.loads(output)["checkpoints"]]
    assert status == ("corrupt" in states), error
    return states, error


def restored(make_server, destination, *arguments, options=None):
    """Returns a server with storage of its own, restored from the copy and not started."""
    server = make_server(options)
    server.with_options(storage(server.directory))
    restore(server, "--from", destination, *arguments)
    return server


class RunningCopy:
    """A `strom backup copy` in the background, killed at the end of a `with` block."""

    def __init__(self, target, destination, log, *arguments):
        self.log = log
        words = [BINARY, "backup", "copy", str(destination), "--output", "json", "--server", f"localhost:{target.port}"]
        with log.open("wb") as errors:
            self.process = subprocess.Popen([*words, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def summary(self):
        assert self.process.wait(LIMIT_S) == 0, self.log.read_text()
        return json.loads(self.process.stdout.read())

    def failure(self):
        assert self.process.wait(LIMIT_S) == 1, self.log.read_text()
        return self.log.read_text()


def is_object_write(request):
    return request.method == "PUT" and "/files/" in request.head.split()[1]


class GatedVault(RejectingRelay):
    """A destination in another store than the cluster's, which only `location` gives access to."""

    def __init__(self, minio, directory):
        super().__init__(minio, self._pass_gate)
        config = directory / "vault.yaml"
        config.write_text(f"s3.endpoint: {self.endpoint}\ns3.access-key: {ROOT_KEYS.access}\ns3.secret-key: {ROOT_KEYS.secret}\n")
        self.location = f"{minio.root('vault')}?config={config}"
        self.lock, self.reached, self.opened = threading.Lock(), threading.Event(), threading.Event()
        self.matches, self.free, self.verdict = lambda _: False, 0, None

    def _pass_gate(self, request):
        with self.lock:
            if not self.matches(request):
                return None
            self.free -= 1
            if self.free >= 0:
                return None
            opened = self.opened
        self.reached.set()
        opened.wait(LIMIT_S)
        return self.verdict

    @contextlib.contextmanager
    def closed(self, matches=is_object_write, after=0, discard=False):
        """Lets `after` matching requests pass, and holds the others until the block ends. Then they pass or fail."""
        with self.lock:
            self.matches, self.free, self.opened = matches, after, threading.Event()
            self.verdict = (403, "AccessDenied") if discard else None
            self.reached.clear()
        try:
            yield
        finally:
            with self.lock:
                self.matches = lambda _: False
            self.opened.set()

    def stops(self, running):
        """Returns whether the copy has come to the gate, rather than to its end."""
        poll(lambda: self.reached.is_set() or running.process.poll() is not None, "the copy is stuck", LIMIT_S)
        return self.reached.is_set()

    def objects(self):
        return self.minio.objects("vault/files/")

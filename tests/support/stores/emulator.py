"""What the tests' object stores other than MinIO have in common. Needs only the standard library."""

import abc
import contextlib
import http.client
import os
import pathlib
import socket
import ssl
import subprocess
import sys
import tempfile
import time
from typing import NamedTuple

from ports import free_port

START_LIMIT_S = 120
# The variables from which Strom and the clouds' libraries take credentials and endpoints.
CLOUD_VARIABLES = ("AZURE_", "GOOGLE_", "GCE_", "STORAGE_EMULATOR_", "OSS_", "COSN_", "OBS_", "ALIBABA_")


class Response(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def expect(self, *statuses):
        assert self.status in statuses, f"status {self.status}: {self.body[:2000]!r}"
        return self


def send(port, method, target, headers=None, body=b"", ca_file=None):
    """Sends one request to a loopback port, over TLS if there is a CA file."""
    if ca_file:
        connection = http.client.HTTPSConnection(
            "127.0.0.1", port, timeout=60, context=ssl.create_default_context(cafile=ca_file)
        )
    else:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    with contextlib.closing(connection):
        connection.request(method, target, body, headers or {})
        response = connection.getresponse()
        return Response(response.status, response.headers, response.read())


class Store(abc.ABC):
    """One bucket on one loopback port. Keys are relative to the bucket. The objects survive stop() and start()."""

    bucket = "strom"
    name: str
    endpoint: str

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    @abc.abstractmethod
    def start(self):
        """Returns the store once it serves requests. The first start creates the bucket."""

    @abc.abstractmethod
    def stop(self):
        """Afterwards connections are refused."""

    def kill(self):
        """It is like stop(), but the objects may be lost."""
        self.stop()

    @abc.abstractmethod
    def root(self, prefix="root"):
        """Returns the URI of a directory in the bucket."""

    @abc.abstractmethod
    def access_options(self):
        """Returns the options with the endpoint and the login."""

    def options(self, prefix="root"):
        """Returns the server options that put remote storage here."""
        return {"remote.data.dir": self.root(prefix), **self.access_options()}

    @abc.abstractmethod
    def objects(self, prefix=""):
        """Returns the sorted keys that begin with the prefix."""

    @abc.abstractmethod
    def read(self, key):
        """Returns the object's bytes."""

    @abc.abstractmethod
    def write(self, key, data):
        """Creates or replaces the object."""

    @abc.abstractmethod
    def delete(self, key):
        """Deletes the object, if it exists."""

    @abc.abstractmethod
    def create_bucket(self):
        """Creates the bucket, unless it exists."""

    @abc.abstractmethod
    def delete_bucket(self):
        """Deletes the bucket with all its objects."""


class Emulator(Store):
    """A store that is a program of others, with its files and its log in `directory`."""

    def __init__(self, directory):
        self.directory, self.port, self.process = pathlib.Path(directory), free_port(), None
        self.endpoint, self.log = f"http://127.0.0.1:{self.port}", self.directory / "log"
        (self.directory / "data").mkdir(parents=True)

    @staticmethod
    @abc.abstractmethod
    def why_unavailable():
        """Returns the reason why the program cannot be installed on this machine, or None."""

    @abc.abstractmethod
    def command(self):
        """Returns the command that serves the port, after installing the program."""

    def variables(self):
        return {}

    def start(self):
        is_first, command, log = self.process is None, self.command(), self.log
        variables = {"HOME": str(self.directory), **self.variables()}
        with log.open("ab") as output:
            self.process = subprocess.Popen(
                command, env=variables, cwd=self.directory, stdin=subprocess.DEVNULL, stdout=output, stderr=output
            )
        end = time.monotonic() + START_LIMIT_S
        while not self._listens():
            assert self.process.poll() is None, f"{self.name} exited:\n{log.read_text()}"
            assert time.monotonic() < end, f"{self.name} did not start:\n{log.read_text()}"
            time.sleep(0.05)
        if is_first:
            self.create_bucket()
        return self

    def _listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def reset(self):
        """Makes it serve an empty bucket, whatever a test has done to it."""
        if self.process.poll() is not None:
            self.start()
        self.create_bucket()
        self.delete_bucket()
        self.create_bucket()
        return self

    def send(self, method, target, headers=None, body=b""):
        return send(self.port, method, target, headers, body)

    def stop(self):
        self.process.terminate()
        self.process.wait(START_LIMIT_S)

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()


def run_command_with(emulator_type):
    """Runs the script's arguments with the options of a new emulator in STROM_TEST_STORE_OPTIONS, as lines `key: value`.

    Where the emulator cannot be installed, the variable is not set.
    """
    variables = {name: value for name, value in os.environ.items() if not name.startswith(CLOUD_VARIABLES)}
    with contextlib.ExitStack() as stack:
        if reason := emulator_type.why_unavailable():
            print(f"skipped: {reason}", flush=True)
        else:
            store = stack.enter_context(emulator_type(stack.enter_context(tempfile.TemporaryDirectory()))).start()
            variables["STROM_TEST_STORE_OPTIONS"] = "".join(f"{key}: {value}\n" for key, value in store.options().items())
        return subprocess.run(sys.argv[1:], env=variables, check=False).returncode

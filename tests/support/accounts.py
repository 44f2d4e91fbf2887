"""Runs programs as an ordinary user, also when the tests run as root."""

import contextlib
import os
import pathlib
import subprocess
import tempfile

from harness import poll
from server import Server

NOBODY = 65534
UNPRIVILEGED = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.geteuid() == 0 else {}


@contextlib.contextmanager
def shared_directory():
    """A temporary directory that every user can enter and write, unlike pytest's."""
    with tempfile.TemporaryDirectory(prefix="strom-shared.") as directory:
        os.chmod(directory, 0o777)
        yield pathlib.Path(directory)


@contextlib.contextmanager
def unprivileged_server(binary, directory, *arguments):
    """Yields a running Server whose data directory is `directory`/data, and stops it gracefully."""
    with Server(directory) as server:
        server.log = directory / "server.log"
        with open(server.log, "wb") as log:
            command = [binary, "server", *arguments, *server.arguments()]
            server.process = subprocess.Popen(command, cwd=directory, env={}, stdout=log, stderr=log, **UNPRIVILEGED)
        poll(lambda: "serves Fluss clients" in server.text() or server.process.poll() is not None, "no startup")
        assert server.process.poll() is None, server.text()
        assert (directory / "data/.lock").stat().st_uid != 0
        yield server
        server.stop()

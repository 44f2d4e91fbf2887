"""Signals end every command that runs as process 1 of a container, for which Linux ignores their default actions."""

import contextlib
import os
import pathlib
import signal
import socket
import subprocess

import pytest

from cli import strom
from harness import poll
from namespaces import as_process_1
from ports import free_port
from server import BINARY, STOP_LIMIT_S
from stores import CONNECTION_TIMEOUT, STORE_ADDRESS

STOP_SIGNALS = pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT], ids=["TERM", "INT"])


class Container:
    def __init__(self, directory, arguments):
        self.log = directory / "container.log"
        command = [*as_process_1(), BINARY, *map(str, arguments)]
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(command, cwd=directory, stdin=subprocess.PIPE, stdout=log, stderr=log, bufsize=0)

    def send(self, number):
        """Does nothing once process 1 has ended."""
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            for pid in pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split():
                os.kill(int(pid), number)

    def status_after(self, number):
        self.send(number)
        return self.process.wait(STOP_LIMIT_S)

    def wait_for(self, text):
        poll(lambda: text in self.log.read_text(), f"no '{text}' in the log")


@pytest.fixture
def start(tmp_path):
    with contextlib.ExitStack() as stack:

        def run(*arguments):
            container = Container(tmp_path, arguments)
            stack.enter_context(container.process)
            stack.callback(container.process.kill)
            return container

        yield run


@pytest.fixture
def silent():
    """A listener whose connections never get a response."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(STOP_LIMIT_S)
        yield listener


def address_of(listener):
    return f"127.0.0.1:{listener.getsockname()[1]}"


@STOP_SIGNALS
@pytest.mark.parametrize("command", ["server", "tier", "flight"])
def test_a_signal_ends_a_command_that_reads_its_configuration(start, tmp_path, command, number):
    os.mkfifo(tmp_path / "server.yaml")
    container = start(command, "--config", "server.yaml")
    with open(tmp_path / "server.yaml", "w"):  # This returns once the command has opened the pipe.
        assert container.status_after(number) == 128 + number


@pytest.mark.parametrize(("role", "number"), [("coordinator", signal.SIGINT), ("tablet", signal.SIGTERM)])
def test_a_signal_ends_a_server_that_waits_for_its_store(start, silent, tmp_path, role, number):
    options = {STORE_ADDRESS: address_of(silent), CONNECTION_TIMEOUT: "10min", "tablet-server.id": 0,
               "remote.data.dir": tmp_path / "remote", "bind.listeners": f"FLUSS://localhost:{free_port()}"}
    container = start(role, *(f"-D{key}={value}" for key, value in options.items()))
    with silent.accept()[0]:
        assert container.status_after(number) == 128 + number


@STOP_SIGNALS
@pytest.mark.parametrize("command", ["tier", "flight", "sql", "scan t"])
def test_a_signal_ends_a_command_that_waits_for_its_server(start, silent, command, number):
    container = start(*command.split(), "--server", address_of(silent))
    with silent.accept()[0]:
        assert container.status_after(number) == 128 + number


@STOP_SIGNALS
def test_a_started_server_shuts_down_gracefully(start, make_server, number):
    container = start("server", *make_server().arguments())
    container.wait_for("serves Fluss clients")
    assert container.status_after(number) == 0


@pytest.mark.parametrize(("command", "ready"), [("tier", "worker started"), ("flight --listen 127.0.0.1:0", "is listening")])
def test_a_started_service_exits_with_status_0(start, server, command, ready):
    container = start(*command.split(), "--server", f"localhost:{server.port}", "-D", "strom.logging.level=info")
    container.wait_for(ready)
    assert container.status_after(signal.SIGTERM) == 0


def test_a_second_signal_ends_a_load_whose_server_hangs(start, server):
    strom(server, "table", "create", "t", "--column", "k INT")
    container = start("append", "t", "--format", "json", "--server", f"localhost:{server.port}")
    rows = b'{"k": 1}\n' * 200_000  # A pipe holds far less, so the command has read most of them when the write returns.
    container.process.stdin.write(rows)
    server.process.send_signal(signal.SIGSTOP)
    container.process.stdin.write(rows)
    poll(lambda: container.send(signal.SIGINT) or container.process.poll() is not None, "the load has not ended")
    assert container.process.returncode == 128 + signal.SIGINT


def test_a_crashed_server_exits(start, make_server):
    """A failed invariant check raises this signal."""
    container = start("server", *make_server().arguments())
    container.wait_for("serves Fluss clients")
    assert container.status_after(signal.SIGABRT) == 128 + signal.SIGABRT
    assert "fatal signal received signal=SIGABRT" in container.log.read_text()

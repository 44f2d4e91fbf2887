"""A real Java client as a process that takes one command at a time (tests/compat/java: Driver.java)."""

import select
import subprocess

from server import ROOT

VERSIONS = ["1.0.0", "0.9.1"]
COMMAND_LIMIT_S = 300  # the first command waits for the client's download and compilation


class JavaClient:
    def __init__(self, version, port, main="Driver"):
        command = [ROOT / "tests/compat/java/program", "--client", version, "--main", main, f"localhost:{port}"]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def begin(self, command):
        self.process.stdin.write(command + "\n")
        self.process.stdin.flush()

    def result(self):
        assert select.select([self.process.stdout], [], [], COMMAND_LIMIT_S)[0], "the Java client does not respond"
        return self.process.stdout.readline().strip()

    def ask(self, command):
        """Returns the command's result, or `error` and the exception classes."""
        self.begin(command)
        return self.result()

    def do(self, *commands):
        """Runs commands that must succeed."""
        for command in commands:
            result = self.ask(command)
            assert result == "ok", f"{command}: {result}"

    def write(self, table, key, value, wait_s=30):
        """Returns the result of one append or upsert."""
        sent = self.ask(f"send {table} {key} {value}")
        return self.ask(f"await {wait_s}") if sent == "ok" else sent

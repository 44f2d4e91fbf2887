"""Runs `strom flight` for a test."""

import contextlib
import subprocess

from server import BINARY


@contextlib.contextmanager
def flight(server, *flags):
    """Yields the process of the endpoint, with its address in `uri`."""
    command = [BINARY, "flight", "--listen", "127.0.0.1:0", "--server", f"localhost:{server.port}", *flags]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            process.uri = process.stdout.readline().split()[-1]
            yield process
        finally:
            process.terminate()
    assert process.returncode == 0

"""Finds the query workers of a server or of `strom flight`."""

import contextlib
import pathlib


def workers(pid):
    """Returns the IDs of the running query workers of a process."""
    found = set()
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):
            found.update(map(int, (task / "children").read_text().split()))
    return {child for child in found if b"\0query\0--serve" in command_line(child)}


def command_line(pid):
    """It is empty for a process that has exited."""
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()
    return b""

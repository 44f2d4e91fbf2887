"""Runs programs in Linux namespaces of their own, which is how a container shows them its process IDs and limits."""

import functools
import subprocess

import pytest

AS_ROOT = ["unshare", "--user", "--map-root-user"]


@functools.cache
def refusal(*command):
    """Returns why this machine does not run programs under the command, or None if it does."""
    done = subprocess.run([*command, "true"], capture_output=True, text=True, check=False)
    return done.stderr.strip() if done.returncode != 0 else None


def available(*command):
    if reason := refusal(*command):
        pytest.skip(f"namespaces are not available: {reason}")
    return list(command)


def as_process_1():
    """Returns the words that run a command as process 1. Killing `unshare` ends the whole namespace."""
    return available(*AS_ROOT, "--pid", "--fork", "--kill-child", "--mount-proc")


def with_memory_limit(limit):
    """Returns the words that show a command a cgroup with this limit in bytes. Nothing enforces the limit."""
    files = "/sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes"
    script = f'mount -t tmpfs none /sys/fs/cgroup && mkdir /sys/fs/cgroup/memory && echo {limit} | tee {files} >/dev/null'
    return available(*AS_ROOT, "--mount", "sh", "-c", f'{script} && exec "$@"', "sh")

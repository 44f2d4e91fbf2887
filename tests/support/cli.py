"""Runs the strom command line against a Server or a Cluster."""

import json
import subprocess

from server import BINARY


def run(target, *arguments, stdin="", binary=BINARY):
    """Returns the completed process, whatever its exit status. A target may have several `bootstrap_ports`."""
    servers = ",".join(f"localhost:{port}" for port in getattr(target, "bootstrap_ports", [target.port]))
    command = [str(binary), *map(str, arguments), "--server", servers]
    return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=120, check=False)


def strom(target, *arguments, **options):
    """Returns the standard output of a command that must succeed."""
    done = run(target, *arguments, **options)
    assert done.returncode == 0, f"strom {arguments} exited with {done.returncode}: {done.stderr}"
    return done.stdout


def failure(target, *arguments, **options):
    """Returns the error message of a command that must fail."""
    done = run(target, *arguments, **options)
    assert done.returncode == 1, f"strom {arguments} exited with {done.returncode}: {done.stdout}{done.stderr}"
    return done.stderr


def write(target, command, table, rows):
    """Writes dictionaries with `append`, `upsert` or `delete`."""
    strom(target, command, table, "--format", "json", stdin="".join(json.dumps(row) + "\n" for row in rows))


def expire_rows(target, table):
    """Sets the shortest TTL, and gives up the rows that are kept for its undo."""
    strom(target, "table", "alter", table, "--set", "table.log.ttl=1ms")
    if json.loads(strom(target, "table", "undo", table, "--list", "--output", "json")):
        strom(target, "table", "purge", table)


def scan(target, table, *arguments):
    """Returns a table's rows as dictionaries."""
    lines = strom(target, "scan", table, "--output", "json", *arguments).split("\n")  # splitlines() also splits at U+0085
    return [json.loads(line) for line in lines if line]

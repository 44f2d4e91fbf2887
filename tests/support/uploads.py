"""Sends rows to the HTTP API's upload routes."""

import contextlib
import itertools
import json
import pathlib

import cli
from http_api import ANY_PORT

WRITABLE = {**ANY_PORT, "strom.http.writes": "true"}
JSON, CSV, BYTES = "application/json", "text/csv", "application/octet-stream"
NUMBERS = itertools.count()
# A body with this many line ends is too large to be loaded without a process.
PADDING = b"\n" * (2 << 20)


def new_table(target, *arguments):
    """Creates a table whose first columns are k and v, and returns its name."""
    name = f"t{next(NUMBERS)}"
    cli.strom(target, "table", "create", name, "--column", "k INT", "--column", "v STRING", *arguments)
    return name


def json_lines(rows):
    return "".join(json.dumps(row) + "\n" for row in rows).encode()


def send(api, path, body, media=JSON, key=None, **query):
    """Returns the status and the document. An underscore in a parameter's name stands for a hyphen."""
    headers = {"Content-Type": media, **({} if key is None else {"Idempotency-Key": key})}
    return api.call("POST", path, {name.replace("_", "-"): value for name, value in query.items()}, body, headers)


def post(api, table, *arguments, **options):
    return send(api, f"tables/fluss/{table}/rows", *arguments, **options)


def acknowledged(response):
    status, document = response
    assert status == 200, document
    return document["acknowledged"]


def stored(target, table):
    return sorted(cli.scan(target, table), key=lambda row: row["k"])


def loaders(server):
    """Returns the IDs of the server's child processes that load an upload."""
    found = []
    for children in pathlib.Path(f"/proc/{server.process.pid}/task").glob("*/children"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            pids = children.read_text().split()
            found += [int(pid) for pid in pids if b"http-upload" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()]
    return found

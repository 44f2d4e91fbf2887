"""Calls the HTTP API for applications, /api/v2, and observes the processes that a server starts."""

import contextlib
import json
import pathlib
import urllib.parse

JSON = {"Content-Type": "application/json"}


def table_url(table, route=""):
    return f"/api/v2/tables/fluss/{table}{route}"


def call(api, path, document=None, status=200, headers=None, **query):
    """Sends a GET, or a POST of the document or text. Returns the response, or its message if `status` is an error's."""
    body = document if document is None or isinstance(document, (str, bytes)) else json.dumps(document)
    names = {name.replace("dry_run", "dry-run"): value for name, value in query.items()}
    found, response = api.call("GET" if body is None else "POST", path, names, body, {**JSON, **(headers or {})})
    assert found == status, response
    return response if status == 200 else response["error"]["message"]


def rows_of(api, sql, parameters=None, **query):
    return call(api, "/api/v2/sql", {"sql": sql, "parameters": parameters}, **query)["rows"]


def download(api, sql, **query):
    """Returns the status, the headers and the unparsed body of a statement."""
    return api.request("POST", f"/api/v2/sql?{urllib.parse.urlencode(query)}", json.dumps({"sql": sql}), JSON)


def warnings_in(headers):
    return [urllib.parse.unquote(value) for value in headers.get_all("Strom-Warning", [])]


def processes_of(server):
    """Returns a value that changes with every process that the server starts.

    It has the running children, and the page faults of those that have ended.
    """
    root, running = pathlib.Path(f"/proc/{server.process.pid}"), set()
    for children in root.glob("task/*/children"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            running.update(children.read_text().split())
    return running, int((root / "stat").read_text().rsplit(")", 1)[1].split()[8])

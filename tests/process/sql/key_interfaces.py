"""Runs one query over each interface that answers queries by key.

An outcome is a dictionary with `error`, or with `columns`, `rows` and what else the interface tells.
"""

import contextlib
import json
import subprocess

import psycopg

import sql
from flight_endpoint import flight
from http_api import ANY_PORT
from ports import free_port

# No query with this condition is recognized, so it takes the general path.
GENERAL = "2 = 2 AND "


def listeners():
    return {**ANY_PORT, "strom.postgres.listen": f"127.0.0.1:{free_port()}"}


def in_worker(text):
    return text.replace("WHERE ", "WHERE " + GENERAL, 1)


def over_http(api, text):
    status, document = api.sql(text)
    document.pop("elapsed_ms", None)
    return document if status == 200 else {"error": status}


def connect(server, **login):
    port = server.options["strom.postgres.listen"].rpartition(":")[2]
    settings = {"user": "anyone", "dbname": "fluss", "sslmode": "disable", "gssencmode": "disable", **login}
    return psycopg.connect(host="127.0.0.1", port=port, autocommit=True, prepare_threshold=None, **settings)


def over_port(connection, text, parameters=None, binary=False):
    """The rows have the bytes that the server sent."""
    try:
        result = connection.execute(text, parameters, binary=binary).pgresult
    except psycopg.Error as error:
        assert error.sqlstate, error
        return {"error": error.sqlstate}
    fields = range(result.nfields)
    return {
        "columns": [
            (result.fname(field), result.ftype(field), result.fmod(field), result.ftable(field), result.ftablecol(field))
            for field in fields
        ],
        "rows": [[result.get_value(row, field) for field in fields] for row in range(result.ntuples)],
    }


@contextlib.contextmanager
def flight_client(server):
    """Yields the endpoint's process, and a function from SQL and parameters to the outcome."""
    with flight(server) as endpoint:
        command = [sql.client_python(), "-B", sql.CLIENTS / "flight_queries.py", endpoint.uri]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:

            def query(text, parameters=()):
                print(json.dumps([text, parameters]), file=client.stdin, flush=True)
                return json.loads(client.stdout.readline())

            yield endpoint, query


def assert_same_on_both_paths(run, text, *arguments):
    """Returns the outcome of run(text, *arguments), which must not depend on the path. Messages may quote the text."""
    outcomes = [run(one, *arguments) for one in (text, in_worker(text))]
    for outcome in outcomes:
        if isinstance(outcome.get("error"), str) and len(outcome["error"]) > 5:
            outcome["error"] = "a message"
        if "ORDER BY" not in text:
            outcome.get("rows", []).sort(key=repr)
    assert outcomes[0] == outcomes[1], (text, arguments, *outcomes)
    return outcomes[0]

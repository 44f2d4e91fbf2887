"""Runs `strom flight` for a test."""

import contextlib
import subprocess

from server import BINARY

# A program for sql.client_python(). It takes the endpoint's URI and a query, and prints the rows as JSON.
FLIGHT_CLIENT = """import json, sys, adbc_driver_flightsql.dbapi as flight_sql
with flight_sql.connect(sys.argv[1], autocommit=True) as connection, connection.cursor() as cursor:
    cursor.execute(sys.argv[2])
    print(json.dumps(cursor.fetchall()))"""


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

"""flight_sessions.py URI PID: checks what `strom flight --write --max-message-size 4mb` does around a statement.

The cluster has the primary-key table `users` with two rows, and the database `shop` with a table `users` without rows.
"""

import concurrent.futures
import json
import pathlib
import re
import sys
import urllib.parse
import warnings

import adbc_driver_flightsql.dbapi as flight_sql
import pyarrow
from flight_wire import descriptor, error_of, field
from pyarrow import flight

URI, PID = sys.argv[1:]
OPTION = "adbc.flight.sql.session.option."
RECENT = "SELECT count(*) AS n FROM users WHERE __timestamp > now() - INTERVAL 1 HOUR"


def connect(**options):
    return flight_sql.connect(URI, db_kwargs=options, autocommit=True)


def table(connection, text):
    with connection.cursor() as cursor:
        return cursor.execute(text).fetch_arrow_table()


def value(connection, text):
    return table(connection, text)[0][0].as_py()


def warnings_of(result):
    return json.loads((result.schema.metadata or {}).get(b"strom.warnings", b"[]"))


def fifty_queries_at_once():
    def query(n):
        with connect() as connection:
            return value(connection, f"SELECT count(*) + {n} FROM users")

    with concurrent.futures.ThreadPoolExecutor(50) as pool:
        assert list(pool.map(query, range(50))) == list(range(2, 52))


def incomplete_results():
    with connect() as connection:
        refused = error_of(table, connection, RECENT)
        assert "have no __timestamp" in refused and "coalesce(__timestamp, 'epoch')" in refused, refused
        assert warnings_of(table(connection, RECENT.replace("__timestamp", "coalesce(__timestamp, 'epoch')"))) == []
    with connect(**{"adbc.flight.sql.rpc.call_header.incomplete_results": "warn"}) as connection:
        [warning] = warnings_of(table(connection, RECENT))
        assert "have no __timestamp" in warning


def warnings_of_writes():
    trailers = []

    class Collector(flight.ClientMiddleware):
        def received_headers(self, headers):
            trailers.extend(map(urllib.parse.unquote, headers.get("strom-warning", [])))

    class Factory(flight.ClientMiddlewareFactory):
        def start_call(self, _):
            return Collector()

    with flight.connect(URI, middleware=[Factory()]) as client:
        info = client.get_flight_info(descriptor("CommandStatementQuery", field(1, 'CREATE TABLE w ("größe" VARCHAR(5))')))
        found = warnings_of(client.do_get(info.endpoints[0].ticket).read_all())
    assert any("VARCHAR(n)" in warning for warning in found) and trailers == found, (found, trailers)


def session_options():
    zone, hour = "America/Los_Angeles", "SELECT hour(TIMESTAMPTZ '2024-01-01 20:00:00+00')"
    with connect(**{"adbc.flight.sql.rpc.with_cookie_middleware": "true"}) as connection, connect() as other:
        connection.adbc_current_db_schema = "shop"
        connection.adbc_connection.set_options(**{OPTION + "time_zone": zone})
        for _ in range(2):
            assert (value(connection, "SELECT count(*) FROM users"), value(connection, hour)) == (0, 12)
            assert (value(other, "SELECT count(*) FROM users"), value(other, hour)) == (2, 20)
        assert (connection.adbc_current_catalog, connection.adbc_current_db_schema) == ("strom", "shop")
        for name, text in [("time_zone", "Mars/Olympus"), ("time_zone", "UTC; a=b"), ("schema", "a;b"), ("catalog", "other")]:
            assert "invalid value" in error_of(connection.adbc_connection.set_options, **{OPTION + name: text}), text
        assert "invalid name" in error_of(connection.adbc_connection.set_options, **{OPTION + "threads": "1"})
        assert value(connection, hour) == 12
        assert "with_cookie_middleware" in error_of(setattr, other, "adbc_current_db_schema", "shop")
    with connect(**{"adbc.flight.sql.rpc.call_header.time_zone": zone}) as connection:
        assert value(connection, hour) == 12


def compressed_batches():
    def peak_bytes():
        return int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{PID}/status").read_text())[1]) << 10

    def ingest(client, rows, codec):
        data = pyarrow.table({"n": pyarrow.repeat(pyarrow.scalar(7), rows)})
        options = flight.FlightCallOptions(write_options=pyarrow.ipc.IpcWriteOptions(compression=codec))
        command = descriptor("CommandStatementIngest", field(1, field(1, 1) + field(2, 2)), field(2, "packed"))
        writer, reader = client.do_put(command, data.schema, options)
        with writer:
            writer.write_table(data)
            writer.done_writing()
            reader.read()

    with flight.connect(URI) as client, connect() as connection:
        for codec in ("zstd", "lz4"):
            ingest(client, 1000, codec)
            before = peak_bytes()
            refused = error_of(ingest, client, 12_500_000, codec)
            assert "more than 4mb when it is decompressed" in refused, refused
            assert peak_bytes() - before < 50 << 20
        assert value(connection, "SELECT sum(n) FROM packed") == 14_000


warnings.simplefilter("ignore")
for check in (compressed_batches, fifty_queries_at_once, incomplete_results, warnings_of_writes, session_options):
    check()

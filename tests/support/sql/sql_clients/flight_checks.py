"""flight_checks.py URI CHECK [ARGUMENT...]: runs one of the functions below against `strom flight`.

The cluster has the primary-key table `users` with the rows (1, 'Ada') and (2, 'Zoë').
"""

import concurrent.futures
import datetime
import decimal
import itertools
import pathlib
import re
import sys
import warnings

import adbc_driver_flightsql.dbapi as flight_sql
import pyarrow
from flight_wire import command, descriptor, error_of, fetch, field
from pyarrow import flight

URI, CHECK, *ARGUMENTS = sys.argv[1:]
ENDLESS = "SELECT count(*) FROM range(1_000_000_000_000_000) WHERE range % 7 = 8"


def connect(**options):
    return flight_sql.connect(URI, db_kwargs=options, autocommit=True)


def rows(connection, text, parameters=None):
    with connection.cursor() as cursor:
        return cursor.execute(text, parameters).fetchall()


def ingest(connection, table, data, mode, **options):
    with connection.cursor() as cursor:
        return cursor.adbc_ingest(table, data, mode, **options)


def contains(text, *parts):
    assert all(part in text for part in parts), text


def removals(connection, _, log, keyed):
    """The log table has the keys 2 and 3 in d1 and, only in its lake, 4 in d2. The other table also has 1 in d1."""
    with connection.cursor() as cursor:

        def count(text, parameters):
            cursor.executemany(text, parameters)
            return cursor.rowcount

        assert count(f"DELETE FROM {log} WHERE k IN (?, abs(?)) AND ? = v", [(2, -9, "old"), (3, 3, "other")]) == 1
        assert count(f"INSERT OVERWRITE {log} PARTITION (day = 'd1') VALUES (?, ?)", [(7, "new")]) == 1
        assert rows(connection, f"SELECT k FROM {log} ORDER BY k") == [(4,), (7,)]
        cursor.execute(f"ALTER TABLE {log} DROP PARTITION (day = 'd2') PURGE")
        assert rows(connection, f"TRUNCATE {log}") == [(1,)]
        cursor.execute(f"ALTER TABLE {keyed} DROP PARTITION (day = 'd2')")
        assert count(f"DELETE FROM {keyed} WHERE k > $2 AND v = $1", [("old", 2)]) == 2
        assert count(f"INSERT OVERWRITE {keyed} SELECT ?::INT, 'd3', ''", [(8,)]) == 1
        assert rows(connection, f"SELECT k FROM {keyed} UNION ALL SELECT k FROM {log}") == [(8,)]


def refill(connection, client, table):
    """The table has four rows, and the server takes requests of 1 MiB."""
    options = {"table.datalake.enabled": "true", "table.datalake.freshness": "1h", "table.log.arrow.compression.type": "NONE"}

    def replace(value):
        data = pyarrow.table({"k": [5], "v": [value]})
        entries = [field(1000, field(1, key) + field(2, text)) for key, text in options.items()]
        request = descriptor("CommandStatementIngest", field(1, field(1, 1) + field(2, 3)), field(2, table), *entries)
        writer, reader = client.do_put(request, data.schema)
        with writer:
            writer.write_table(data)
            writer.done_writing()
            reader.read()

    contains(error_of(replace, "x" * (2 << 20)), "raise netty.server.max-request-size")
    assert rows(connection, f"SELECT count(*) FROM {table}") == [(4,)]
    replace("new")


def views(connection, client):
    with connection.cursor() as cursor:
        cursor.execute("CREATE VIEW named (id, total) AS SELECT id, sum(id) FROM users GROUP BY id")
    assert rows(connection, "FROM named WHERE id = ?", (2,)) == [(2, 2)]
    listed = fetch(client, "CommandGetTables", field(5, 1))
    assert [(row["table_name"], row["table_type"]) for row in listed] == [("named", "VIEW"), ("users", "TABLE")]
    assert [row["table_name"] for row in fetch(client, "CommandGetTables", field(4, "TABLE"))] == ["users"]
    columns = [(column.name, str(column.type)) for column in connection.adbc_get_table_schema("named")]
    assert columns == [("id", "int64"), ("total", "decimal128(38, 0)")]
    with connection.cursor() as cursor:
        cursor.execute("DROP VIEW named")
    contains(error_of(rows, connection, "FROM named"), "does not exist")


def catalog(connection, client):
    assert connection.adbc_get_info()["vendor_name"] == "Strom"
    assert connection.adbc_get_table_types() == ["TABLE", "VIEW"]
    [found] = connection.adbc_get_objects(table_name_filter="u%").read_all().to_pylist()
    [table] = [table for schema in found["catalog_db_schemas"] for table in schema["db_schema_tables"]]
    assert (found["catalog_name"], [column["column_name"] for column in table["table_columns"]]) == ("strom", ["id", "name"])
    columns = [(column.name, str(column.type), column.nullable) for column in connection.adbc_get_table_schema("users")]
    assert columns == [("id", "int64", False), ("name", "string", True)]
    contains(error_of(connection.adbc_get_table_schema, "absent"), "NOT_FOUND")
    assert [row["column_name"] for row in fetch(client, "CommandGetPrimaryKeys", field(3, "users"))] == ["id"]
    assert fetch(client, "CommandGetTables", field(1, "other")) == fetch(client, "CommandGetCrossReference") == []
    assert [row["type_name"] for row in fetch(client, "CommandGetXdbcTypeInfo", field(1, 93))] == ["TIMESTAMP", "TIMESTAMPTZ"]
    for row in fetch(client, "CommandGetXdbcTypeInfo")[::4]:
        assert rows(connection, f"SELECT NULL::{row['type_name']}") == [(None,)]


def queries(connection, client):
    catalog(connection, client)
    assert rows(connection, "SELECT name FROM users WHERE id = ? AND name <> ?", (1, "x' OR true")) == [("Ada",)]
    assert rows(connection, "SELECT $b - $a", pyarrow.table({"a": [1], "b": [5]})) == [(4,)]
    values = (None, True, 1.5, b"\0", datetime.date(2024, 5, 6), datetime.datetime(2024, 5, 6, 7, 8, 9), decimal.Decimal("1.25"))
    assert rows(connection, "SELECT " + ", ".join("?" * len(values)), values) == [values]
    assert rows(connection, "SELECT name FROM users WHERE id = ?", pyarrow.table({"k": [2, 3, 1]})) == [("Zoë",), ("Ada",)]
    assert "no error" not in error_of(rows, connection, "SELECT ?, ?", (1,))
    contains(error_of(rows, connection, "SELECT ?, '1'::BIT", (1,)), "cast it to VARCHAR")
    with connection.cursor() as cursor:
        batches = list(cursor.execute("SELECT repeat('x', 1200) FROM range(17_000)").fetch_record_batch())
    assert sum(map(len, batches)) == 17_000 and max(batch.nbytes for batch in batches) <= 2 << 20
    with connect(**{"adbc.flight.sql.rpc.call_header.database": "other"}) as other:
        contains(error_of(rows, other, "FROM users"), "other.users")
    contains(error_of(rows, connection, "SELECT " + "x" * 100_000), "Binder Error")
    contains(error_of(rows, connection, "DELETE FROM users"), "only queries are allowed", "--write")
    contains(error_of(ingest, connection, "users", pyarrow.table({"id": [3]}), "replace"), "--write")
    assert fetch(client, "CommandStatementQuery", field(1, "SELECT count(*) AS n FROM users")) == [{"n": 2}]


def request_limits(_, client, pid):
    def peak_bytes():
        return int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) << 10

    before = peak_bytes()
    contains(error_of(client.get_flight_info, flight.FlightDescriptor.for_command(bytes(100 << 20))), "larger than max")
    assert peak_bytes() - before < 50 << 20
    contains(error_of(fetch, client, "CommandStatementQuery", field(1, "SELECT 1" + " " * (1 << 20))), "more than the limit")
    contains(error_of(fetch, client, "CommandStatementQuery", field(1, b"SELECT '\xff'")), "not UTF-8")
    contains(error_of(fetch, client, "CommandStatementQuery", field(1, "SELECT 1"), field(2, "id")), "transactions")
    contains(error_of(fetch, client, "CommandPreparedStatementQuery", field(1, "nonsense")), "invalid statement handle")
    contains(error_of(fetch, client, "CommandStatementSubstraitPlan"), "not supported")
    # One query runs and 64 wait, so exactly one of these is refused. The others end when the test stops the server.
    ticket = flight.Ticket(command("CommandStatementQuery", field(1, ENDLESS)))
    with concurrent.futures.ThreadPoolExecutor(66) as pool:
        calls = [pool.submit(error_of, lambda: client.do_get(ticket).read_all()) for _ in range(66)]
        contains(next(concurrent.futures.as_completed(calls)).result(), "the limit of 65 calls")
        print("full", flush=True)


def data_frames(connection):
    import pandas  # These two take long to load.
    import polars

    frame = pandas.DataFrame({"n": [1, 2], "text": ["a", None], "time": pandas.to_datetime(["2024-05-06", "2024-05-07"])})
    for mode, total in [("fail", 2), ("append", 4), ("replace", 2)]:
        assert frame.to_sql("frame", connection, if_exists=mode, index=False) == 2
        assert rows(connection, "SELECT count(*) FROM frame") == [(total,)]
    contains(error_of(frame.to_sql, "frame", connection), "already exists")
    pandas.testing.assert_frame_equal(pandas.read_sql_table("frame", connection).sort_values("n", ignore_index=True), frame)
    frame = polars.DataFrame({"n": [1, 2], "text": ["a" * 20, None], "list": [[1.5], []]})
    for mode, total in [("append", 2), ("append", 4), ("replace", 2)]:
        assert frame.write_database("bears", connection, if_table_exists=mode) == 2
        assert rows(connection, "SELECT count(*) FROM bears") == [(total,)]
    contains(error_of(frame.write_database, "bears", connection), "ALREADY_EXISTS")
    found = polars.read_database("FROM bears WHERE n >= ? ORDER BY n", connection, execute_options={"parameters": (1,)})
    assert found.equals(frame)


def ingest_modes(connection, _):
    data_frames(connection)
    data = pyarrow.table({"n": [1, 2, 3]})
    contains(error_of(ingest, connection, "t", data, "append"), "NOT_FOUND")
    assert [ingest(connection, "t", data, mode) for mode in ("create_append", "create_append", "append")] == [3, 3, 3]
    contains(error_of(ingest, connection, "t", data, "create"), "ALREADY_EXISTS")
    contains(error_of(ingest, connection, "t", data, "create", temporary=True), "temporary")
    contains(error_of(ingest, connection, "t", data, "append", catalog_name="other"), "catalog 'other' not found")
    # A replacement that cannot be received or stored leaves the table alone.
    contains(error_of(ingest, connection, "t", pyarrow.table({"n": range(1_000_000)}), "replace"), "larger than max")
    assert "no error" not in error_of(ingest, connection, "t", pyarrow.table({"__offset": [1]}), "replace")
    infinite = pyarrow.table({"n": pyarrow.array([2**31 - 1], pyarrow.date32())})
    contains(error_of(ingest, connection, "t", infinite, "replace"), "infinite dates")
    assert rows(connection, "SELECT count(*) FROM t") == [(9,)]
    assert ingest(connection, "T", data, "create_append") == 3
    assert rows(connection, "SELECT count(*) FROM t") == [(12,)]
    late = [pyarrow.record_batch({"n": pyarrow.array([0], pyarrow.date32())}), *infinite.to_batches()]
    contains(error_of(ingest, connection, "t", pyarrow.Table.from_batches(late), "replace"), "t was not replaced")
    assert rows(connection, "SELECT count(*) FROM t") == [(12,)]
    rows(connection, "CREATE TABLE tiered WITH ('table.datalake.enabled' = true) AS SELECT 1 AS n")
    assert ingest(connection, "tiered", data, "replace") == 3
    rows(connection, "DROP TABLE tiered PURGE")
    rows(connection, "UNDROP TABLE tiered")
    assert rows(connection, "FROM tiered") == [(1,)]
    contains(rows(connection, "SHOW CREATE TABLE tiered")[0][0], "'table.datalake.enabled' = 'true'")
    assert ingest(connection, "t", data.to_batches()[0].slice(0, 0), "replace") == 0
    assert rows(connection, "FROM t") == []
    batches = [pyarrow.record_batch({"id": ids, "name": ["a", "b"]}) for ids in ([2, 3], [4, None])]
    reader = pyarrow.RecordBatchReader.from_batches(batches[0].schema, batches)
    contains(error_of(ingest, connection, "users", reader, "append"), "2 rows")
    assert rows(connection, "FROM users ORDER BY id") == [(1, "Ada"), (2, "a"), (3, "b")]


def large_frames(connection, _):
    """The connection of the manual takes a frame above the driver's default limit, and its table keeps its rows."""
    import pandas

    large = pandas.DataFrame({"s": ["x" * 1000] * 20_000})
    with warnings.catch_warnings(), connect(**{"adbc.flight.sql.client_option.with_max_msg_size": str(64 << 20)}) as raised:
        warnings.simplefilter("ignore")
        assert large.to_sql("frame", raised, index=False) == 20_000
        # With the driver's own limit, pandas drops the table and then fails.
        contains(error_of(large.to_sql, "frame", connection, index=False, if_exists="replace"), "larger than max")
    rows(connection, "UNDROP TABLE frame")
    assert rows(connection, "SELECT count(*), sum(length(s))::BIGINT FROM frame") == [(20_000, 20_000_000)]
    rows(connection, "CREATE TABLE copied AS FROM frame LIMIT 1")
    rows(connection, "CREATE TABLE narrow (f FLOAT, v FLOAT[3], wait INTERVAL)")
    data = pyarrow.table({"f": [1 / 3], "v": [[1 / 3, 1.0, 2.0]], "wait": [datetime.timedelta(days=2, milliseconds=500)]})
    assert ingest(connection, "narrow", data, "append") == 1
    assert rows(connection, "SELECT f = (1 / 3)::FLOAT, v[1] = f, wait FROM narrow") == [(True, True, "48:00:00.5")]
    # A data frame is rounded like a computed value, except in a key.
    data = pyarrow.table({"at": [datetime.datetime.fromisoformat("2030-01-02 03:04:05.678901")], "price": [0.1 + 0.2]})
    rows(connection, 'CREATE TABLE rounded ("at" TIMESTAMP(3), price DECIMAL(8, 2))')
    assert ingest(connection, "rounded", data, "append") == 1
    assert rows(connection, 'SELECT "at"::VARCHAR, price::VARCHAR FROM rounded') == [("2030-01-02 03:04:05.678", "0.30")]
    rows(connection, 'CREATE TABLE exact_keys ("at" TIMESTAMP(3) PRIMARY KEY, price DECIMAL(8, 2))')
    contains(error_of(ingest, connection, "exact_keys", data, "append"), "fractional digits")


def updates(connection, client):
    """`log` is a log table, which would show a repeated write."""
    with connection.cursor() as cursor:
        cursor.execute("CREATE TABLE log (n INT NOT NULL)")
        assert cursor.execute("INSERT INTO log VALUES (?), (?)", (1, 2)).rowcount == 2
        cursor.executemany("INSERT INTO log VALUES (?)", [(3,), (4,), (5,)])
        assert cursor.rowcount == 3
        contains(error_of(cursor.executemany, "INSERT INTO log VALUES (?)", [(6,), (None,), (-1,)]), "row 2", "1 rows")
        cursor.adbc_prepare("INSERT INTO log VALUES (-2)")
        cursor.adbc_execute_schema("INSERT INTO log VALUES (-3)")
        assert cursor.execute("DELETE FROM users WHERE name = ?", ("Zoë",)).fetchall() == [(1,)]
    insert = field(1, "INSERT INTO log VALUES (7)")
    client.get_schema(descriptor("CommandStatementQuery", insert))
    contains(error_of(client.do_get, flight.Ticket(command("CommandStatementQuery", insert))), "only queries are allowed")
    ticket = client.get_flight_info(descriptor("CommandStatementQuery", insert)).endpoints[0].ticket
    assert [client.do_get(ticket).read_all().to_pylist() for _ in range(2)] == [[{"Count": 1}]] * 2
    update = descriptor("CommandStatementUpdate", field(1, "INSERT INTO log VALUES (8)"))
    writer, results = client.do_put(update, pyarrow.schema([]))
    with writer:
        assert results.read().to_pybytes() == field(1, 1)
    assert rows(connection, "FROM log ORDER BY n") == [(n,) for n in range(1, 9)]
    contains(error_of(rows, connection, "COPY log TO 'stolen.csv'"), "allowed")


def conflicts(connection, _):
    """Another writer renames both users to Eve before the statement's first write."""
    assert rows(connection, "UPDATE users SET name = name || ? WHERE name <> ? OR id = ?", ("!", "Eve", 2)) == [(1,)]
    assert rows(connection, "FROM users ORDER BY id") == [(1, "Eve"), (2, "Eve!")]


def time_limits(connection, _):
    """Every row that an error counts is in the table."""
    batch = pyarrow.record_batch({"id": [10], "name": ["a"]})
    endless = pyarrow.RecordBatchReader.from_batches(batch.schema, itertools.repeat(batch))
    keys = pyarrow.table({"k": range(400_000)})
    with connection.cursor() as cursor:
        calls = {"inserted": lambda: cursor.executemany("INSERT INTO inserted VALUES (?, 'a')", keys),
                 "ingested": lambda: cursor.adbc_ingest("ingested", endless, "append")}
        for table, call in calls.items():
            error = error_of(call)
            contains(error, "time limit of 3 s")
            print(table, re.search(r"(\d+) rows were acknowledged", error)[1])


def mirrored(connection, _):
    """The table copy.keyed is the target of the mirror `copy`, and has the row (1, 'x')."""
    data = pyarrow.table({"a": pyarrow.array([3], pyarrow.int32()), "b": ["c"]})
    for mode in ("append", "create_append", "replace"):
        refusal = error_of(lambda mode=mode: ingest(connection, "keyed", data, mode, db_schema_name="copy"))
        contains(refusal, "INVALID_ARGUMENT", "strom ingest promote copy copy.keyed")
    contains(error_of(rows, connection, "INSERT INTO copy.keyed VALUES (3, 'c')"), "strom ingest promote copy copy.keyed")
    assert rows(connection, "FROM copy.keyed") == [(1, "x")]


def rights(_, client, *passwords):
    """Alice may read and write `users`, and Bob may only read it."""
    logins = dict(zip(["alice", "bob"], passwords, strict=True))
    alice, bob = (connect(username=user, password=secret) for user, secret in logins.items())
    data = pyarrow.table({"id": [3], "name": ["c"]})
    assert ingest(alice, "users", data, "append") == 1
    assert rows(alice, "INSERT INTO users VALUES (4, 'd')") == [(1,)]
    for denied in [error_of(ingest, bob, "users", data, "append"), error_of(ingest, alice, "users", data, "replace"),
                   error_of(ingest, alice, "new", data, "create"), error_of(rows, bob, "DELETE FROM users"),
                   error_of(rows, alice, "DROP TABLE users")]:
        contains(denied, "UNAUTHORIZED")
    assert rows(bob, "SELECT count(*) FROM users") == [(4,)]
    as_alice, as_bob = (flight.FlightCallOptions(headers=[client.authenticate_basic_token(*login)]) for login in logins.items())
    assert [row["table_name"] for row in fetch(client, "CommandGetTables", field(5, 1), options=as_bob)] == ["users"]
    assert fetch(client, "CommandGetPrimaryKeys", field(2, "fluss"), field(3, "hidden"), options=as_bob) == []
    ticket = client.get_flight_info(descriptor("CommandStatementQuery", field(1, "FROM users")), as_alice).endpoints[0].ticket
    contains(error_of(client.do_get, ticket, as_bob), "belongs to another user")
    contains(error_of(client.do_get, ticket), "requires a login")
    assert client.do_get(ticket, as_alice).read_all().num_rows == 4
    alice.close()
    bob.close()


warnings.simplefilter("ignore")
with connect() as adbc, flight.connect(URI) as raw:
    globals()[CHECK](adbc, raw, *ARGUMENTS)

"""flight_clients.py URI FILE: queries the table `users` over ADBC, and prints what each client got as JSON.

FILE is a CSV file that the server must refuse to read.
"""

import json
import sys
import threading
import warnings

import adbc_driver_flightsql.dbapi as flight_sql
import duckdb
import pandas
import polars
import pyarrow.flight

URI, FILE = sys.argv[1:]
USERS = "SELECT id, name FROM users ORDER BY id"
ENDLESS = "SELECT count(*) FROM range(1_000_000_000_000_000) WHERE range % 7 = 8"


def error_of(call):
    try:
        call()
    except (flight_sql.Error, OSError, pyarrow.ArrowException) as error:
        return str(error)
    return "no error"


def fetch(cursor, text):
    cursor.execute(text)
    return cursor.fetch_arrow_table()


def cancel_a_query(cursor):
    done = threading.Event()

    def cancel():
        while not done.wait(0.5):
            error_of(cursor.adbc_cancel)

    thread = threading.Thread(target=cancel)
    thread.start()
    try:
        return error_of(lambda: fetch(cursor, ENDLESS))
    finally:
        done.set()
        thread.join()


def main():
    warnings.simplefilter("ignore")
    found = {}
    with flight_sql.connect(URI, autocommit=True) as connection, connection.cursor() as cursor:
        found["pandas"] = pandas.read_sql_query(USERS, connection).to_numpy().tolist()
        found["polars"] = polars.read_database(USERS, connection).rows()
        cursor.execute(USERS)
        found["duckdb"] = duckdb.from_arrow(cursor.fetch_record_batch()).fetchall()
        found["schema"] = [str(field.type) for field in cursor.adbc_execute_schema(USERS)]
        found["empty"] = fetch(cursor, "FROM users WHERE id < 0").column_names
        found["many"] = fetch(cursor, "FROM range(300_000)").num_rows
        late = "SELECT CASE WHEN range < 3_000_000 THEN range ELSE error('too late') END FROM range(3_000_001)"
        failing = {"missing": "FROM nope", "write": "CREATE TABLE t (a INT)", "file": f"FROM read_csv('{FILE}')", "late": late,
                   "memory": "SELECT count(DISTINCT range::VARCHAR) FROM range(1_000_000_000)"}
        for name, text in failing.items():
            found[name] = error_of(lambda text=text: fetch(cursor, text))
        found["cancelled"] = cancel_a_query(cursor)
        found["afterwards"] = fetch(cursor, USERS).num_rows
    with pyarrow.flight.connect(URI) as client:
        found["malformed"] = error_of(lambda: client.do_get(pyarrow.flight.Ticket(b"\x0a\xff\xff")).read_all())
    print(json.dumps(found))


main()

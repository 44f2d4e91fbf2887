"""flight_logins.py URI CA_FILE: for each line [USER, PASSWORD, SQL] of standard input, prints the rows or the error as JSON.

A connection stays open for later lines with the same login. The user null sends PASSWORD as the Authorization header.
"""

import json
import pathlib
import sys

import adbc_driver_flightsql.dbapi as flight_sql

uri, ca = sys.argv[1], pathlib.Path(sys.argv[2]).read_text()
connections = {}


def connect(user, password):
    options = {"adbc.flight.sql.client_option.tls_root_certs": ca}
    if user is not None:
        options |= {"username": user, "password": password}
    elif password is not None:
        options["adbc.flight.sql.authorization_header"] = password
    return flight_sql.connect(uri, db_kwargs=options, autocommit=True)


for line in sys.stdin:
    user, password, text = json.loads(line)
    try:
        if (user, password) not in connections:
            connections[user, password] = connect(user, password)
        with connections[user, password].cursor() as cursor:
            cursor.execute(text)
            result = cursor.fetchall()
    except flight_sql.Error as error:
        result = str(error)
    print(json.dumps(result), flush=True)

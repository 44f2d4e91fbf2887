"""The same tables and rows in Strom and in PostgreSQL, where Strom's databases are schemas of the database `shop`."""

import os
import subprocess
from typing import NamedTuple

import psycopg
import pytest

import postgres
import secured
from ports import free_port
from server import Server

TIME_ZONE = "Asia/Kolkata"
SLOW_QUERY = "SELECT count(*) FROM events a, events b, events c, events d WHERE a.n + b.n + c.n + d.n < 0"

# The name, Strom's type, PostgreSQL's type, and the value as Strom and as PostgreSQL write it if that differs.
EVERY_TYPE = [
    ("flag", "BOOLEAN", "boolean", "true"),
    ("tiny", "TINYINT", "smallint", "-128"),
    ("small", "SMALLINT", "smallint", "32767"),
    ("medium", "INT", "integer", "-2147483647"),
    ("big", "BIGINT", "bigint", "9007199254740993"),
    ("single", "FLOAT", "real", "1.5"),
    ("wide", "DOUBLE", "double precision", "0.1"),
    ("amount", "DECIMAL(20, 4)", "numeric(20, 4)", "-1234567890123456.7891"),
    ("code", "CHAR(3)", "text", "'abc'"),
    ("note", "STRING", "text", "'it''s \"ü\" \\ {x}'"),
    ("bytes", "BYTES", "bytea", r"'\x00\xFF\x27'::BLOB", r"'\x00ff27'"),
    ("born", "DATE", "date", "'2024-02-29'"),
    ("opens", "TIME(3)", "time", "'23:59:58'"),
    ("wall", "TIMESTAMP(6)", "timestamp", "'1969-12-31 23:59:59.123'"),
    ("instant", "TIMESTAMP_LTZ(6)", "timestamptz", "'2024-06-30 20:00:00.5+00'"),
    ("numbers", "ARRAY<INT>", "integer[]", "ARRAY[1, -2, 3]"),
    ("tags", "ARRAY<STRING>", "text[]", "ARRAY['a b', '', 'NULL', NULL]"),
    ("attributes", "MAP<STRING, INT>", "json", "MAP {'a': 1}", """'{"a":1}'"""),
    ("address", "ROW<city STRING, zip INT>", "json", "{'city': 'Bonn', 'zip': 53111}", """'{"city":"Bonn","zip":53111}'"""),
]
SHARED = [
    "CREATE SCHEMA billing",
    "CREATE TABLE billing.invoices (id BIGINT PRIMARY KEY, due DATE NOT NULL)",
    "CREATE TABLE orders (id BIGINT PRIMARY KEY, customer INT NOT NULL, status TEXT, total DECIMAL(10, 2), placed TIMESTAMPTZ)",
    "COMMENT ON COLUMN orders.total IS 'With the customer''s tax'",
    "CREATE INDEX by_customer ON orders (customer, status)",
    """INSERT INTO orders SELECT n, n % 3 + 1, CASE WHEN n % 2 = 0 THEN 'paid' ELSE 'new' END, n * 10.25,
       TIMESTAMPTZ '2024-03-01 20:00:00+00' + n * INTERVAL '1 hour' FROM generate_series(1, 6) AS s(n)""",
    'CREATE TABLE "Order-Lines" ("order" BIGINT, "Item Name" TEXT, line INT, PRIMARY KEY (line, "order"))',
    "CREATE TABLE events (n INT, kind TEXT)",
    "INSERT INTO events SELECT n, 'click' FROM generate_series(0, 2499) AS s(n)",
    "CREATE VIEW big_orders AS SELECT id, total, placed FROM orders WHERE total > 30",
]


def every_type(is_strom):
    columns = ", ".join(f"{name} {own if is_strom else other}" for name, own, other, *_ in EVERY_TYPE)
    values = ", ".join(column[3 if is_strom else -1] for column in EVERY_TYPE)
    return [
        f"CREATE TABLE every_type (id INT PRIMARY KEY, {columns})",
        f"INSERT INTO every_type VALUES (1, {values})",
        "INSERT INTO every_type (id) VALUES (2)",
    ]


class Shop(NamedTuple):
    port: int
    user: str = postgres.USER
    password: str = postgres.PASSWORD

    def environment(self):
        inherited = {key: value for key, value in os.environ.items() if not key.startswith("PG")}
        login = {"PGHOST": "127.0.0.1", "PGPORT": str(self.port), "PGUSER": self.user, "PGPASSWORD": self.password}
        session = {"PGDATABASE": "shop", "PGGSSENCMODE": "disable", "PGTZ": TIME_ZONE, "TZ": TIME_ZONE, "LC_ALL": "C.UTF-8"}
        return inherited | login | session | {"SLOW_QUERY": SLOW_QUERY}

    def output(self, command):
        done = subprocess.run(command, env=self.environment(), capture_output=True, text=True, timeout=600, check=False)
        assert done.returncode == 0, f"{done.stdout[-1000:]}\n{done.stderr}"
        return done.stdout

    def connect(self, **parameters):
        login = {"host": "127.0.0.1", "port": self.port, "user": self.user, "password": self.password, "gssencmode": "disable"}
        session = {"dbname": "shop", "autocommit": True, "options": f"-c TimeZone={TIME_ZONE}"}
        return psycopg.connect(**login | session | parameters)


def fill_postgres(server):
    database = server.database("shop")
    database.execute("CREATE SCHEMA shop", "ALTER DATABASE shop SET search_path = shop")
    database.execute(*SHARED, *every_type(is_strom=False))
    return Shop(server.port)


def start_strom(server):
    """The server has logins and ACLs. The shop's user has PostgreSQL's name and password, and may read everything."""
    port = free_port()
    secured.start(server.with_options(secured.SECURED | {"strom.postgres.listen": f"127.0.0.1:{port}"}))
    admin = secured.User(server, "admin")
    admin.strom("user", "create", postgres.USER, stdin=postgres.PASSWORD + "\n")
    admin.grant(postgres.USER, "read,describe", "--cluster")
    admin.strom("sql", "--write", ";".join(["CREATE DATABASE shop", "USE shop", *SHARED, *every_type(is_strom=True)]))
    return Shop(port), admin


class Shops(NamedTuple):
    strom: Shop
    oracle: Shop
    admin: secured.User
    server: Server

    def same_output(self, command):
        """Returns the lines that the command prints, which must not depend on the server."""
        lines = self.strom.output(command).splitlines()
        assert lines == self.oracle.output(command).splitlines()
        return lines


@pytest.fixture(scope="module")
def shops(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("shops")) as server, postgres.Postgres() as oracle:
        strom, admin = start_strom(server)
        yield Shops(strom, fill_postgres(oracle.start()), admin, server)

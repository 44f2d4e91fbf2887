"""The rows and queries of size.py, and the plain DuckDB that generates the rows and gives the expected answers.

Updates are numbered from 0, and each one's number determines its row and values. So a count of updates describes the table.
"""

import datetime
import decimal
import hashlib
import json
import math
import subprocess

import host

import sql

ORDERS = "id VARCHAR PRIMARY KEY, created TIMESTAMP, customer BIGINT, status VARCHAR, amount DECIMAL(12, 2), note VARCHAR"
CUSTOMERS = "id BIGINT PRIMARY KEY, name VARCHAR"
# One order arrives per second, so the answers have the same size in a table of any size.
FIRST_ARRIVAL, ORDERS_PER_CUSTOMER = datetime.datetime(2026, 1, 1), 100
# No query reads `note`, which the background writer changes.
SHOWN = "o.id, o.created, o.status, o.amount"
QUERIES = {
    "count": ("`count(*)`", "SELECT count(*) FROM orders"),
    "group": ("GROUP BY with a sum", "SELECT status, count(*), sum(amount) FROM orders GROUP BY status ORDER BY status"),
    "hour": ("One hour's rows", "SELECT count(*), sum(amount) FROM orders WHERE created >= '{begin}' AND created < '{end}'"),
    "newest": ("The newest 20 rows", f"SELECT {SHOWN} FROM orders o ORDER BY o.created DESC LIMIT 20"),
    "page": ("The next 20 keys", f"SELECT {SHOWN} FROM orders o WHERE o.id >= '{{key}}' ORDER BY o.id LIMIT 20"),
    "key-join": ("One row by key, joined to another table's key",
                 f"SELECT {SHOWN}, c.name FROM orders o JOIN customers c ON c.id = o.customer WHERE o.id = '{{key}}'"),
    "index-join": ("One row by key, joined on the indexed column",
                   f"SELECT {SHOWN} FROM orders a JOIN orders o ON o.customer = a.customer WHERE a.id = '{{key}}' ORDER BY o.id"),
}


def key_of(row):
    return hashlib.md5(str(row).encode()).hexdigest()


class DuckDb:
    """A session in a process of its own, because the environment that has psycopg lacks DuckDB."""

    def __init__(self, stack, directory):
        command = [sql.client_python(), sql.CLIENTS / "duckdb_session.py"]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        self.process = stack.enter_context(subprocess.Popen(command, cwd=directory, text=True, **pipes))
        stack.callback(self.process.kill)

    def rows_of(self, statement):
        print(json.dumps([statement]), file=self.process.stdin, flush=True)
        response = self.process.stdout.readline()
        assert response, f"DuckDB exited in: {statement}"
        [rows] = json.loads(response)
        assert isinstance(rows, list), f"DuckDB failed: {rows['error']}"
        return rows

    def cpu_s(self):
        return host.cpu_s([self.process.pid])

    def view(self, name, file):
        self.rows_of(f"CREATE OR REPLACE VIEW {name} AS FROM read_parquet('{file}')")


def write_parquet(duckdb, file, query):
    duckdb.rows_of(f"COPY ({query}) TO '{file}'")
    return file


class Rows:
    """Writes the Parquet files of a table of `count` orders. Each is also a view of the same name in `duckdb`."""

    def __init__(self, duckdb, directory, count):
        self.duckdb, self.directory, self.count = duckdb, directory, count
        self.customers = max(count // ORDERS_PER_CUSTOMER, 1)

    def write(self, name, query):
        file = write_parquet(self.duckdb, self.directory / f"{name}.parquet", query)
        self.duckdb.view(name, file)
        return file

    def write_customers(self):
        return self.write("customers", f"SELECT range AS id, 'customer ' || range AS name FROM range({self.customers})")

    def write_orders(self, updates):
        """Writes every row as it is after this many updates, in the order of arrival."""
        source = f"range({self.count}) AS numbers(i) LEFT JOIN ({self.last_updates(0, updates)}) USING (i) ORDER BY i"
        return self.write("orders", self.select(f"SELECT i, coalesce(version, -1) AS version FROM {source}"))

    def write_updates(self, first, end):
        return self.write("updates", self.select(self.last_updates(first, end)))

    def last_updates(self, first, end):
        return f"SELECT (hash(range) % {self.count})::BIGINT AS i, max(range) AS version FROM range({first}, {end}) GROUP BY i"

    def select(self, versions):
        return f"""SELECT md5(i::VARCHAR) AS id, TIMESTAMP '{FIRST_ARRIVAL}' + to_seconds(i) AS created,
                          (hash(id) % {self.customers})::BIGINT AS customer, 'status ' || hash(id, version, 1) % 8 AS status,
                          (hash(id, version, 2) % 100000 * 0.01)::DECIMAL(12, 2) AS amount,
                          'note ' || hash(id, version, 3) % 1000000 AS note
                   FROM ({versions})"""

    def query(self, name, updates):
        """The key and the hour are those of the last updated row, so an answer that ignores the tail is wrong."""
        [[row, _]] = self.duckdb.rows_of(self.last_updates(updates - 1, updates))
        begin = FIRST_ARRIVAL + datetime.timedelta(hours=row // 3600)
        return QUERIES[name][1].format(key=key_of(row), begin=begin, end=begin + datetime.timedelta(hours=1))


def same_value(ours, theirs):
    """DuckDB's decimals and times arrive as strings. It averages and divides as DOUBLE, where the port returns `numeric`."""
    if ours is None or theirs is None:
        return ours is theirs
    if isinstance(theirs, float):
        return math.isclose(ours, theirs, rel_tol=1e-11)
    return ours == decimal.Decimal(theirs) if isinstance(ours, decimal.Decimal) else str(ours) == str(theirs)


def difference(ours, theirs, has_ties):
    """Describes the first difference, or returns None. With `has_ties`, rows may come in another order of their first column."""
    if len(ours) != len(theirs):
        return f"{len(ours)} rows, expected {len(theirs)}"
    if has_ties:
        ours, theirs = (sorted(rows, key=lambda row: str(row[0])) for rows in (ours, theirs))
    for found, expected in zip(ours, theirs, strict=True):
        if len(found) != len(expected) or not all(map(same_value, found, expected)):
            return f"{list(map(str, found))}, expected {list(map(str, expected))}"
    return None

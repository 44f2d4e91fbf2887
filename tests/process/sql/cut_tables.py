"""Tables of each kind, a writer, and queries that tell whether a statement has seen two states of a table."""

import contextlib
import itertools
import json
import random
import threading

import psycopg

import cli
import sql
from application_api import JSON, table_url
from http_api import Api
from indexed import await_complete
from key_interfaces import connect, flight_client
from lake import sync

NAMES = (f"t{number}" for number in itertools.count())
LAKE = "'table.datalake.enabled' = 'true', 'table.datalake.freshness' = '{}'"
KINDS = {
    "log": ("", ""),
    "keys": (", PRIMARY KEY (id)", ""),
    "lake log": ("", LAKE),
    "lake keys": (", PRIMARY KEY (id)", LAKE),
    "wal": (", PRIMARY KEY (id)", "'table.changelog.image' = 'WAL'"),
    "lake wal": (", PRIMARY KEY (id)", LAKE + ", 'table.changelog.image' = 'WAL'"),
    "ttl": (", PRIMARY KEY (id)", "'table.kv.ttl' = '1d'"),
}
# Each of these is 0 if all mentions of the table agree.
DIFFERENCES = [
    "SELECT (SELECT sum(seq) FROM {t}) - (SELECT sum(seq) FROM {t} WHERE seq >= 0)",
    "SELECT 1 - least(count(*), 1) FROM {t} WHERE seq = (SELECT max(seq) FROM {t})",
    "SELECT (SELECT coalesce(sum(seq), 0) FROM {t} WHERE id IN (1, 2))"
    " - sum(CASE WHEN id < 3 AND id > 0 THEN seq ELSE 0 END) FROM {t}",
    "SELECT (SELECT coalesce(sum(seq), 0) FROM {t} WHERE tag = 1) - sum(CASE WHEN tag = 1 THEN seq ELSE 0 END) FROM {t}",
    "SELECT (SELECT total FROM {t}_total) - sum(seq) FROM {t}",
    "SELECT (SELECT count(*) FROM {t} WHERE __bucket >= 0) - count(*) FROM {t}",
    "SELECT count(*) FROM {t} a FULL JOIN {t} b ON a.id = b.id AND a.seq = b.seq WHERE a.id IS NULL OR b.id IS NULL",
    "SELECT count(*) FROM {t} a WHERE id = 1 AND NOT EXISTS (SELECT 1 FROM {t} b WHERE b.seq = a.seq AND b.tag = a.tag)",
    'WITH "k" AS NOT MATERIALIZED (SELECT sum(seq) AS seq FROM {t} WHERE id = 1) SELECT a.seq - b.seq FROM k a, k b',
    "SELECT count(*) - (SELECT count(*) FROM {t}) FROM {t} WHERE seq >= 0",
]


def write(server, script):
    sql.rows(server, "--write", script)


def make_table(server, kind, freshness="1h", rows=20):
    table = next(NAMES)
    key, options = KINDS[kind]
    options = f"WITH ({options.format(freshness)})" if options else ""
    write(server, f"""CREATE TABLE {table} (id INT, seq BIGINT, tag INT{key}) DISTRIBUTED BY (id) INTO 2 BUCKETS {options};
                      CREATE VIEW {table}_total AS SELECT sum(seq) AS total FROM {table};
                      INSERT INTO {table} SELECT range, range, range % 3 FROM range({rows});
                      {f"CREATE INDEX by_tag ON {table} (tag)" if key else ""}""")
    if key:
        await_complete(server, table)
    if "lake" in kind:
        sync(server, table)
    return table


@contextlib.contextmanager
def writer(api, table, kind):
    """Writes random keys without a pause, and yields the list of its acknowledged requests."""
    done, written = threading.Event(), []

    def run():
        generator = random.Random(table)
        for seq in itertools.count(100):
            rows = [{"id": generator.randrange(30), "seq": seq, "tag": generator.randrange(3)} for _ in range(3)]
            deletes = "log" not in kind and generator.random() < 0.3
            route, body = ("/rows/delete", [{"id": generator.randrange(20, 30)}]) if deletes else ("/rows", rows)
            written.append(api.call("POST", table_url(table, route), {}, json.dumps(body), JSON)[0])
            if done.is_set():
                return

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield written
    finally:
        done.set()
        thread.join()
    assert len(written) > 20 and set(written) == {200}


def readings(port, table):
    conditions = ["true", "id IN (1, 2, 3, 50)", "tag = 1", "__timestamp > '2020-01-01' OR true"]
    return [sorted(port.execute(f"SELECT id, seq, tag FROM {table} WHERE {one}").fetchall()) for one in conditions]


class Interfaces:
    """Each method takes a query of BIGINT columns, and returns its rows as tuples, or its error as a string."""

    def __init__(self, target, api, connection, over_flight):
        self.target, self.api, self.connection, self.over_flight = target, api, connection, over_flight

    def __iter__(self):
        return iter((self.shell, self.v1, self.v2, self.flight, self.port))

    def shell(self, text):
        done = cli.run(self.target, "sql", "--output", "json", text)
        return done.stderr if done.returncode else [tuple(json.loads(line).values()) for line in done.stdout.splitlines()]

    def v1(self, text):
        status, document = self.api.sql(text)
        return [tuple(map(int, row)) for row in document["rows"]] if status == 200 else document["error"]["message"]

    def v2(self, text):
        _, document = self.api.call("POST", "/api/v2/sql", {}, json.dumps({"sql": text}), JSON)
        return document["error"]["message"] if "error" in document else [tuple(row.values()) for row in document["rows"]]

    def flight(self, text):
        outcome = self.over_flight(text)
        return outcome.get("error") or [tuple(json.loads(value)[0] for value in row) for row in outcome["rows"]]

    def port(self, text):
        try:
            return self.connection.execute(text).fetchall()
        except psycopg.Error as error:
            assert error.sqlstate, error
            return f"{error.sqlstate}: {error}"


@contextlib.contextmanager
def interfaces(server):
    with flight_client(server) as (_, over_flight), connect(server) as connection:
        yield Interfaces(server, Api(server), connection, over_flight)

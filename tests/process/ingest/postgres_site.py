"""Site: a pipeline with a PostgreSQL database of its own."""

import itertools
import re

import pytest

from harness import poll
from ingest_fixtures import LIMIT_S, Pipeline
from postgres import Postgres

NUMBERS = itertools.count()
LARGE = "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 400) n)"  # it is stored outside its row


def table(name, columns="v int", clause=""):
    return f"CREATE TABLE {name} (id int PRIMARY KEY, {columns}) {clause}"


def statements_in(message):
    return [statement.replace("(...)", "(id)") for statement in re.findall(r"run `([^`]*;)`", message)]


class Site(Pipeline):
    def __init__(self, target, postgres, options=""):
        super().__init__(target, f"p{next(NUMBERS)}")
        self.database = postgres.database(self.name, options)
        self.execute, self.administer = self.database.execute, self.database.administer

    def start(self, *arguments):
        return self.create(*self.database.arguments, *arguments).sync()

    def errors(self):
        """Waits for the source's present state, and returns the errors of the stopped tables, of which there must be one."""
        self.failure("sync")
        return {name: row["error"] for name, row in self.tables().items() if row["state"] == "stopped"}

    def assert_mirrors(self, *tables):
        for name in tables:
            assert self.rows(name) == [row for (row,) in self.execute(f"SELECT to_json(r) FROM {name} r ORDER BY id")], name

    def await_idle_slot(self):
        poll(lambda: not self.slot("active"), "the slot stays active", LIMIT_S, 0.05)

    def slot(self, expression):
        [(value,)] = self.administer(f"SELECT {expression} FROM pg_replication_slots WHERE database = current_database()")
        return value


@pytest.fixture(scope="module")
def shared_postgres():
    with Postgres() as server:
        yield server.start()


@pytest.fixture
def site(ingest_server, shared_postgres):
    with Site(ingest_server, shared_postgres) as made:
        yield made
        print(ingest_server.tail(30))  # pytest shows this only for a failed test

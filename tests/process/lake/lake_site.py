"""LakeSite: a standalone server with a table `t (k INT, v STRING)`, whose lake another engine and an operator share."""

import contextlib
import functools
import json
import pathlib
import shutil

import pytest

import cli
import sql
from harness import poll
from http_api import ANY_PORT, Api
from lake import FAST_RETENTION, create_lake_table, lake_options, table_location
from other_engine import OtherEngine
from status_api import issues

# Values of a parameter `keyed`.
LOG, KEYED = pytest.param(False, id="log"), pytest.param(True, id="keyed")
FULL_LOG = pytest.param(False, id="log", marks=pytest.mark.full)
FULL_KEYED = pytest.param(True, id="keyed", marks=pytest.mark.full)


class LakeSite:
    def __init__(self, server, engine, warehouse):
        self.server, self.engine = server, engine
        self.keyed = False
        self.point_at(warehouse)
        server.with_options(FAST_RETENTION | ANY_PORT)

    def point_at(self, warehouse):
        """It takes effect with the next start."""
        self.warehouse = pathlib.Path(warehouse)
        self.server.with_options(lake_options(self.engine.format, warehouse))

    @property
    def location(self):
        return pathlib.Path(table_location(self.engine.format, self.warehouse, "t"))

    @property
    def data(self):
        return pathlib.Path(self.server.options["data.dir"])

    def create(self, keyed=False, *, partitioned=False, **properties):
        self.keyed = keyed
        key = ["--primary-key", "k,p" if partitioned else "k"] if keyed else []
        columns = ["k INT", "v STRING", *(["p STRING"] if partitioned else [])]
        create_lake_table(self.server, "t", columns, *key, *(["--partition-by", "p"] if partitioned else []),
                          properties={name.replace("__", ".").replace("_", "-"): value for name, value in properties.items()})
        return self

    def write(self, keys, value="a", **more):
        cli.write(self.server, "upsert" if self.keyed else "append", "t", [{"k": key, "v": value, **more} for key in keys])

    def alter(self, setting):
        cli.strom(self.server, "table", "alter", "t", "--set", setting)

    def status(self):
        return json.loads(cli.strom(self.server, "lake", "status", "t", "--output", "json"))["tables"][0]

    def await_round_end(self):
        """A sync returns before the round's maintenance."""
        poll(lambda: self.status()["state"] in ("scheduled", "failed"), "the round does not end", 60)

    def sync(self):
        """Returns the registered snapshot."""
        cli.strom(self.server, "lake", "sync", "t")
        self.await_round_end()
        return self.status()["snapshot"]

    def round(self, keys, value="a", **more):
        self.write(keys, value, **more)
        return self.sync()

    def other(self, op, **request):
        return self.engine.ask(op, self.location, **request)

    def keys(self, *arguments):
        return sorted(row["k"] for row in cli.scan(self.server, "t", *arguments))

    def keys_by_lookup(self, keys):
        """Those of the keys that a query by key finds, in the shell and in the server itself."""
        queries = [f"SELECT k FROM t WHERE k = {key}" for key in keys]
        found = [k for query in queries for (k,) in sql.values(self.server, query)]
        assert [int(k) for query in queries for [k] in Api(self.server).sql(query)[1]["rows"]] == found
        return sorted(found)

    def lake_keys(self):
        return sorted(row["k"] for row in self.other("read"))

    def issues(self):
        return issues(self.server)

    def await_issue(self, code):
        poll(lambda: code in self.issues(), f"health does not report {code}", 60)
        return self.issues()[code]

    def log_start(self):
        return json.loads(cli.strom(self.server, "table", "info", "t", "--buckets", "--output", "json"))[0]["begin"]

    def release_log(self, end):
        """Lets retention delete the log up to this offset."""
        self.alter("table.log.ttl=1ms")
        poll(lambda: self.log_start() >= end, "retention has not deleted the log", 60)
        self.alter("table.log.ttl=7d")

    def plan(self, *flags):
        return json.loads(cli.strom(self.server, "lake", "repair", "t", "--output", "json", *flags))

    def repair(self, *flags):
        """Returns the plan that was carried out."""
        plan = self.plan("--yes", *flags)
        self.sync()
        poll(lambda: not self.issues(), "health does not turn green", 60)
        return plan

    def back_up(self, directory):
        self.server.stop()
        shutil.copytree(self.data, directory)
        self.server.start()

    def restore(self, directory):
        self.server.stop()
        shutil.rmtree(self.data)
        shutil.copytree(directory, self.data)
        self.server.start()

    def delete_lake(self):
        shutil.rmtree(self.location.rename(self.warehouse / "deleted"))


@pytest.fixture(scope="session")
def other_engines():
    """Returns a function that takes a format. An engine takes seconds to start, so all tests share it."""
    with contextlib.ExitStack() as stack:
        yield functools.cache(lambda lake_format: stack.enter_context(OtherEngine(lake_format)))


def started_site(make_server, other_engines, tmp_path, request):
    """The body of a test module's fixture, whose parameter is the format."""
    made = LakeSite(make_server(), other_engines(request.param), tmp_path / "lake")
    made.server.start()
    yield made
    print(made.server.tail(40))  # pytest shows this only for a failed test

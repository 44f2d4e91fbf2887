"""Runs mirrors of topics and tables, between two standalone servers unless a test brings its own source."""

import json

import pytest

from cli import strom
from ingest_fixtures import INGEST_OPTIONS, LIMIT_S, Pipeline
from kafka_clients import Clients
from kafka_fixtures import with_kafka_listener
from server import Server

QUIET_PERIOD = "strom.ingest.promote.quiet-period"
MIRROR_OPTIONS = INGEST_OPTIONS | {QUIET_PERIOD: "100ms"}


class Mirror(Pipeline):
    """One mirror, which runs in `target`. A `with` block drops it at the end."""

    def of_topics(self, source, topics, *arguments):
        """Creates it. `source` is anything with the `address` of a Kafka listener."""
        return self.create("--from", f"kafka://{source.address}", "--topics", topics, "--mode", "mirror", *arguments)

    def of_tables(self, source, tables, *arguments):
        """Creates it. `source` has the `port` of a Fluss listener, or is None for the target's own tables."""
        origin = ["--mode", "mirror"] if source is None else ["--from", f"fluss://localhost:{source.port}"]
        return self.create(*origin, "--tables", tables, *arguments)

    def promote(self, *arguments):
        """Waits through failures, and returns the outcome of each target by its source name."""
        outcome = self.run("promote", *arguments, "--max-wait", f"{LIMIT_S}s")
        assert outcome["promoted"]
        return {target["source"]: target for target in outcome["targets"]}


def mirror_mark(target, table):
    """Returns the table's option table.mirror, or None."""
    return json.loads(strom(target, "table", "describe", table, "--output", "json"))["properties"].get("table.mirror")


def start_site(server):
    """Starts a Server with a Kafka listener and the options of mirrors. Returns its Clients, with `.server`."""
    with_kafka_listener(server).with_options(MIRROR_OPTIONS | server.options).start()
    return Clients(server.kafka_address, server)


@pytest.fixture(scope="module")
def old_site(tmp_path_factory):
    """Clients of a source that a module's tests share, so each needs names of its own."""
    with Server(tmp_path_factory.mktemp("old")) as server:
        yield start_site(server)


@pytest.fixture(scope="module")
def new_site(tmp_path_factory):
    """Clients of the server that runs the mirrors of a module's tests."""
    with Server(tmp_path_factory.mktemp("new")) as server:
        yield start_site(server)


@pytest.fixture
def make_site(make_server):
    """Returns a function that takes options, and returns the Clients of a server that the test may kill."""
    return lambda options=None: start_site(make_server(options))

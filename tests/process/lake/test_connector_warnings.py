"""Every way to create or change a table warns if Fluss's Flink or Spark connector would fail on it, or read it wrongly."""

import pytest

import cli
from fake_lake import FakeLake
from http_api import ANY_PORT, Api
from server import Server

ENABLED = {"table.datalake.enabled": "true"}
COLUMNS = {"id": "INT", "region": "STRING", "day": "DATE", "ts": "TIMESTAMP"}
BOTH = "Fluss's Flink and Spark connectors"

# Each kind has a lake format, a primary key, a partition key, options, and the warning that it gets.
KINDS = {
    "vectors": ("paimon", "id", "", {"paimon.deletion-vectors.enabled": "true"}, f"{BOTH} can return deleted rows"),
    "keyed": ("iceberg", "id", "", {}, f"Iceberg primary-key tables fail with {BOTH}"),
    "daily": ("iceberg", "", "", {"table.datalake.partition-by": "day(ts)"}, f"partition-by, union reads with {BOTH} fail"),
    "dated": ("iceberg", "", "day", {}, f"'day' has type DATE, so union reads with {BOTH} fail"),
    # Spark reads this one correctly.
    "dated_paimon": ("paimon", "", "day", {}, "'day' has type DATE, so union reads with Flink connector 0.9.1 return"),
    "sound_paimon": ("paimon", "id,region", "region", {}, None),
    "sound_iceberg": ("iceberg", "", "region", {}, None),
}


class CommandLine:
    def __init__(self, server):
        self.server = server

    def warnings(self, *arguments):
        done = cli.run(self.server, *arguments)
        assert done.returncode == 0, done.stderr
        return done.stderr.splitlines()

    def create(self, name, key, partition, options):
        columns = ", ".join(map(" ".join, COLUMNS.items()))
        keys = ["--primary-key", key] * bool(key) + ["--partition-by", partition] * bool(partition)
        return self.warnings("table", "create", name, "--column", columns, *keys, *self.settings(options))

    def alter(self, name, options):
        return self.warnings("table", "alter", name, *self.settings(options))

    def rescale(self, name):
        return self.warnings("table", "alter", name, "--buckets", "3")

    def settings(self, options):
        return [f"--set={key}={value}" for key, value in options.items()]


class Sql(CommandLine):
    def create(self, name, key, partition, options):
        columns = ", ".join([*map(" ".join, COLUMNS.items()), *[f"PRIMARY KEY ({key})"] * bool(key)])
        partitions = f"PARTITIONED BY ({partition})" * bool(partition)
        return self.warnings("sql", "--write", f"CREATE TABLE {name} ({columns}) {partitions} WITH {self.settings(options)}")

    def alter(self, name, options):
        return self.warnings("sql", "--write", f"ALTER TABLE {name} SET {self.settings(options)}")

    def rescale(self, name):
        return self.alter(name, {"bucket.num": "3"})

    def settings(self, options):
        return "({})".format(", ".join(f"'{key}' = '{value}'" for key, value in options.items()))


class Http:
    def __init__(self, server):
        self.api = Api(server)

    def create(self, name, key, partition, options):
        table = {
            "database": "fluss",
            "table": name,
            "columns": [{"name": column, "type": kind} for column, kind in COLUMNS.items()],
            "primary_key": key.split(",") if key else [],
            "partition_keys": [partition] if partition else [],
            "options": options,
        }
        return self.api.change("POST", "tables", table)["warnings"]

    def alter(self, name, options):
        return self.api.change("PATCH", f"tables/fluss/{name}", {"options": options})["warnings"]

    def rescale(self, name):
        return self.api.change("PATCH", f"tables/fluss/{name}", {"bucket_count": 3})["warnings"]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    directory = tmp_path_factory.mktemp("warnings")
    options = FakeLake(directory).options | ANY_PORT | {"strom.http.writes": "true", "strom.lake.tiering": "external"}
    with Server(directory).with_options(options) as server:
        yield server.start()


@pytest.fixture(params=[CommandLine, Sql, Http])
def way(request, server):
    return request.param(server)


def check(warnings, expected):
    assert [expected in warning for warning in warnings] == ([True] if expected else []), warnings


@pytest.mark.parametrize("kind", KINDS)
def test_creating_a_lake_table_warns_once(server, way, kind):
    lake_format, key, partition, options, expected = KINDS[kind]
    name = f"created_{kind}_{type(way).__name__.lower()}"
    check(way.create(name, key, partition, {**ENABLED, "table.datalake.format": lake_format, **options}), expected)
    logged = [line for line in server.text().splitlines() if f"exposed to a connector fault table=fluss.{name} " in line]
    check(logged, expected)


@pytest.mark.parametrize("kind", KINDS)
def test_enabling_the_lake_warns_once(way, kind):
    lake_format, key, partition, options, expected = KINDS[kind]
    name = f"enabled_{kind}_{type(way).__name__.lower()}"
    way.create(name, key, partition, {"table.datalake.format": lake_format, **options})
    check(way.alter(name, ENABLED), expected)
    assert way.alter(name, {"table.datalake.freshness": "1h"}) == []


def test_adding_time_partitions_warns(way):
    name = f"later_{type(way).__name__.lower()}"
    assert way.create(name, "", "", {**ENABLED, "table.datalake.format": "iceberg"}) == []
    check(way.alter(name, KINDS["daily"][3]), KINDS["daily"][4])


def test_a_rescale_warns_of_both_connectors(way):
    name = f"rescaled_{type(way).__name__.lower()}"
    assert way.create(name, "", "region", {"table.log.ttl": "1d"}) == []
    check(way.rescale(name), "Flink connector 0.9.1 and Fluss's Spark connector can no longer use it")

"""Tables with the columns id, day, a and b that are partitioned by day, as PartitionDriver.java expects them."""

import datetime
import json

import cli
import wire
from harness import poll
from java_client import JavaClient

COLUMNS = ["id INT", "day STRING", "a INT", "b STRING"]
NAMES = [column.split()[0] for column in COLUMNS]
KEYED = ("--primary-key", "id,day")
LAKE = {"table.datalake.enabled": "true", "table.datalake.freshness": "1h"}
INVALID_BUCKET_ROUTING = 74


def create(target, table, *arguments, buckets=2, properties=None, columns=COLUMNS):
    words = [word for column in columns for word in ("--column", column)]
    words += [word for key, value in (properties or {}).items() for word in ("--set", f"{key}={value}")]
    cli.strom(target, "table", "create", table, *words, "--partition-by", "day", "--buckets", buckets, *arguments)


def alter(target, table, key, value):
    cli.strom(target, "table", "alter", table, "--set", f"{key}={value}")


def days_ago(days):
    return (datetime.datetime.now(datetime.UTC) - datetime.timedelta(days)).strftime("%Y%m%d")


def rows_of(day, ids, a=1, b="x"):
    return [(number, day, a, b) for number in ids]


def write(target, command, table, rows):
    cli.write(target, command, table, [dict(zip(NAMES, row, strict=False)) for row in rows])


def scan(target, table, *arguments):
    return sorted((tuple(row.values()) for row in cli.scan(target, table, *arguments)), key=repr)


def lookup(target, table, keys):
    """The rows that exist."""
    found = cli.strom(target, "lookup", table, *(f"{number},{day}" for number, day, *_ in keys), "--output", "json")
    return ordered(tuple(json.loads(line).values()) for line in found.splitlines())


def ordered(rows):
    return sorted(rows, key=repr)


def bucket_counts(target, table):
    listed = json.loads(cli.strom(target, "partition", "list", table, "--output", "json"))
    return {partition["name"]: partition["bucket_count"] for partition in listed}


def partition_ids(client, table):
    """Including the historical partition."""
    infos = client.call(wire.LIST_PARTITION_INFOS, wire.blob(1, wire.path(f"fluss.{table}")) + wire.number(3, True)).get(1, [])
    specs = {wire.one(info, 1): wire.parse(wire.one(wire.parse(wire.one(info, 2)), 1)) for info in map(wire.parse, infos)}
    return {wire.one(spec, 2).decode(): number for number, spec in specs.items()}


def await_dropped(target, table, *names):
    def dropped():
        with target.client() as client:
            return not set(names) & set(partition_ids(client, table))

    poll(dropped, f"{names} of {table} were not dropped")


class Java(JavaClient):
    """The Java client 1.0.0, with rows as tuples."""

    def __init__(self, target):
        super().__init__("1.0.0", target.port, "PartitionDriver")

    def send(self, command, table, rows):
        self.do(f"{command} {table} {self.text(rows)}")

    def rows(self, command, table, keys=()):
        result = self.ask(f"{command} {table} {self.text(key[:2] for key in keys)}".strip())
        assert not result.startswith("error"), result
        rows = [row.split(",") for row in result.split(";") if row]
        return ordered(tuple(None if v == "-" else v if i % 2 else int(v) for i, v in enumerate(row)) for row in rows)

    @staticmethod
    def text(rows):
        return " ".join(",".join("-" if value is None else str(value) for value in row) for row in rows)

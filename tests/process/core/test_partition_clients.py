"""No client stores rows in another partition than their own, and the server reports what Python hides."""

import random
import re
import shlex
import subprocess

import pytest

import cli
import sql
import wire
from harness import error_of, expect, poll
from lake import FORMATS, sync
from pyfluss_calls import findings, interpreter, pyfluss, pyfluss_command
from roles import handshake
from rows import Table
from server import ROOT
from status_api import await_issue, health_status, issues

pytestmark = pytest.mark.timeout(600)


def create(server, table, *flags, columns="id BIGINT, region STRING"):
    cli.strom(server, "table", "create", table, "--column", columns, "--partition-by", "region", *flags)
    for region in ("eu", "us"):
        cli.strom(server, "partition", "create", table, f"region={region}")


def frame(first, *regions):
    return {"id": list(range(first, first + len(regions))), "region": regions}


def test_a_frame_with_several_partitions_is_refused_and_reported(server):
    tables = {name: ["--set", f"table.log.arrow.compression.type={name.upper()}"] for name in ("none", "zstd", "lz4_frame")}
    for table, flags in tables.items():
        create(server, table, *flags)
    mixed = [frame(100, "eu", "us", "us"), frame(200, *["eu"] * 500, "us"), frame(900, "us", None)]
    frames = [mixed[0], frame(1, "eu", "eu"), *mixed[1:], frame(3, "us"), frame(4, "eu")]
    assert pyfluss(server, *(["frames", table, frames] for table in tables)) == ["ok"] * len(tables)
    for table in tables:
        assert sorted(tuple(row.values()) for row in cli.scan(server, table)) == [(1, "eu"), (2, "eu"), (3, "us"), (4, "eu")]
        await_issue(server, "batches_refused", f"fluss.{table} refused 3 batches", "fluss-rust@")
    assert health_status(server) == "yellow"
    expect(findings(server, "health"), "rows of another partition", "data frame per partition")
    expect(server.text(), "refused a batch with rows of another partition table=fluss.zstd client=fluss-rust@.*groupby")
    for table in tables:
        cli.strom(server, "table", "drop", table)
    poll(lambda: not issues(server), "the issue outlasts its tables")


@pytest.mark.parametrize("log_format", ["ARROW", "INDEXED", "COMPACTED"])
def test_a_batch_of_any_format_and_schema_is_checked(server, log_format):
    create(server, "t", "--set", f"table.log.format={log_format}", columns="tags ARRAY<STRING>, region STRING")
    row = {"tags": ["us"], "region": "eu"}
    cli.write(server, "append", "t", [row])
    cli.strom(server, "table", "alter", "t", "--add-column", "later INT")
    with server.client() as client:
        table, partitions = client.table_id("fluss.t"), client.partitions("fluss.t")
        client.wait_until_served(table, partition=partitions["us"])
        batch = client.fetch(table, 0, partition=partitions["eu"])
        expect(error_of(lambda: client.produce(table, batch, 0, partitions["us"])).message, "belongs to partition eu")
        assert client.produce(table, batch, 0, partitions["eu"]) == 0  # It is a duplicate.
    assert cli.scan(server, "t") == [{**row, "later": None}]


def test_an_upsert_of_another_partition_is_refused(server):
    with server.client() as client:
        table = Table(client, "fluss.t", {"k": "INTEGER", "p": "STRING"}, key=["k", "p"], partition_keys=["p"])
        client.create_partition("fluss.t", "p", "eu")
        partition = client.partitions("fluss.t")["eu"]
        table.wait(partition=partition)
        expect(error_of(lambda: table.put([(1, "eu"), (2, "us")], (partition, 0))).message, "belongs to partition us")
        table.put([(3, "eu")], (partition, 0))
    assert cli.scan(server, "t") == [{"k": 3, "p": "eu"}]


def create_missing_partition(server):
    """Runs the command that doctor prints."""
    await_issue(server, "partition_missing", "fluss-rust@")
    [command] = re.findall("`strom (partition create .*?)`", findings(server, "health"))
    assert f"`strom {command}`" in server.text()
    assert health_status(server) == "green"
    cli.strom(server, *shlex.split(command))


@pytest.mark.parametrize("operation", ["append", "upsert"])
def test_a_client_that_waits_for_a_partition_is_reported(server, operation):
    create(server, "t", *(["--primary-key", "id,region"] if operation == "upsert" else []))
    with subprocess.Popen(pyfluss_command(server, [operation, "t", [[7, "latam"]]])) as writer:
        try:
            create_missing_partition(server)
            assert writer.wait(60) == 0
        finally:
            writer.kill()
    assert (cli.scan(server, "t"), issues(server)) == ([{"id": 7, "region": "latam"}], {})


def test_repeated_requests_for_a_missing_partition_are_slowed(server):
    create(server, "t")
    missing = wire.blob(2, wire.path("fluss.t") + wire.text(3, "New York\n`x`"))
    with server.client() as client:

        def is_overtaken():
            """Both requests read the metadata store, so only a delay reverses their responses."""
            first = client.send(wire.GET_METADATA, missing)
            client.send(wire.GET_METADATA, wire.blob(2, wire.path("fluss.t") + wire.text(3, f"p{random.getrandbits(60)}")))
            return [client.receive()[1] for _ in range(2)][1] == first

        poll(lambda: all([is_overtaken() for _ in range(25)][-3:]), "the responses are not delayed")
    await_issue(server, "partition_missing", r"New York\n", "ASCII letters")


def test_pythons_own_spelling_of_each_partition_type_is_accepted(server):
    values = {"BOOLEAN": True, "TINYINT": -3, "BIGINT": 2**40, "FLOAT": 2.0, "DOUBLE": 1e10, "CHAR(3)": "ab", "BYTES": "00ff",
              "BINARY(2)": "0100", "DATE": "2030-01-02", "TIME(3)": "01:02:03.500", "TIMESTAMP(6)": "2030-01-02 03:04:05.12",
              "TIMESTAMP_LTZ(3)": "1980-01-02 03:04:05.1Z"}
    row = {f"p{place}": value for place, value in enumerate(values.values())}
    columns = ", ".join(f"{name} {kind}" for name, kind in zip(row, values, strict=True)) + ", v INT"
    cli.strom(server, "table", "create", "source", "--column", columns)
    cli.strom(server, "table", "create", "t", "--column", columns, "--partition-by", ",".join(row))
    cli.write(server, "append", "source", [{**row, "v": 1}])
    command = [interpreter(), ROOT / "tests/process/core/pyfluss_copy_keys.py", f"localhost:{server.port}", "source:1:t"]
    with subprocess.Popen(command) as writer:
        try:
            create_missing_partition(server)
            assert writer.wait(60) == 0
        finally:
            writer.kill()
    assert cli.scan(server, "t") == cli.scan(server, "source")


@pytest.mark.parametrize("lake_format", FORMATS)
def test_tiering_reports_misplaced_rows_and_its_remedy_moves_them(server, lake_format):
    options = ["table.log.format=INDEXED", "table.datalake.enabled=true", f"table.datalake.format={lake_format}"]
    create(server, "t", *(word for option in options for word in ("--set", option)), columns="id INT, region STRING")
    with server.client() as client:
        handshake(client, "fluss")  # Java's rows are not checked, so this stores what earlier releases did.
        table, partition = client.table_id("fluss.t"), client.partitions("fluss.t")["eu"]
        client.wait_until_served(table, partition=partition)
        client.produce(table, wire.indexed_batch([(1, "us"), (2, "eu"), (3, "us")]), 0, partition)
    sync(server, "t")
    query = "SELECT id FROM t WHERE region = '{}' ORDER BY id"
    assert sql.values(server, query.format("eu")) == [(2,)]
    report = r"found rows of another partition.* table=fluss.t partition=eu bucket=0 rows=2 .*`(.*)`"
    poll(lambda: re.search(report, server.text()), "tiering has not reported the rows")
    cli.strom(server, "sql", "--write", re.search(report, server.text())[1])
    assert sql.values(server, f"{query.format('us')}; {query.format('eu')}") == [(1,), (3,), (2,)]

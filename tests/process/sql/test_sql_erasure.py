"""After the expiries that the manual lists, no file holds an erased row. The search also decodes Parquet and Avro files."""

import pathlib

import pytest

import cli
from harness import poll
from json_tool import tool_output
from lake import lake_options, sync
from restoring import storage
from server import ROOT

SECRET = "Zq7xW-ada"  # It is the column's minimum, so statistics have it too, and short enough for them not to cut it.
TOOLS = ROOT / "tests/support/lake/paimon_tools"
QUICK = {"log.retention.check-interval": "100ms", "log.retention.roll-active-segment.enabled": "true",
         "remote.log.task-interval-duration": "100ms", "kv.snapshot.interval": "100ms", "strom.backup.interval": "100ms",
         "strom.backup.max-lag": "200ms"}
OPTIONS = "WITH ('table.datalake.enabled' = true, 'table.log.arrow.compression.type' = 'none')"
SNAPSHOT_AGE = {"iceberg": "'iceberg.history.expire.max-snapshot-age-ms' = 1",
                "paimon": "'paimon.snapshot.time-retained' = '1ms'"}


def holders(server):
    """Returns the files with the secret, relative to the server's directory."""
    python = f"{tool_output(ROOT / 'tools/python_env', TOOLS / 'requirements.txt')}/bin/python"
    found = tool_output(python, TOOLS / "find_text.py", server.directory, SECRET).splitlines()
    return [str(pathlib.Path(path).relative_to(server.directory)) for path in found]


def await_holders(server, allowed):
    def is_done():
        print(left := [path for path in holders(server) if not allowed(path)])
        return not left

    poll(is_done, "files keep the erased row", 90)


def write(server, script):
    cli.strom(server, "sql", "--write", script)


@pytest.mark.parametrize("lake_format", ["iceberg", pytest.param("paimon", marks=pytest.mark.full)])
@pytest.mark.parametrize("keyed", [False, pytest.param(True, marks=pytest.mark.full)], ids=["log", "keyed"])
def test_no_file_holds_an_erased_row_after_the_expiries(make_server, lake_format, keyed):
    server = make_server(QUICK)
    server.with_options(storage(server.directory) | lake_options(lake_format, server.directory / "lake")).start()
    definition = f"t (id INT {'PRIMARY KEY' * keyed}, name STRING) {OPTIONS}"
    write(server, f"CREATE TABLE {definition}; INSERT INTO t VALUES (1, '{SECRET}'), (2, 'grace'), (3, 'hedy')")
    sync(server, "t")
    write(server, "INSERT INTO t VALUES (1, 'renamed')")
    cli.strom(server, "backup", "now")
    assert {path.split("/")[0] for path in holders(server)} >= {"remote", "lake"}

    write(server, "DELETE FROM t WHERE id = 1 PURGE")
    write(server, f"ALTER TABLE t SET ({SNAPSHOT_AGE[lake_format]})")
    sync(server, "t")
    await_holders(server, lambda path: not path.startswith("lake"))
    if keyed:
        write(server, f"CREATE OR REPLACE TABLE {definition} AS FROM t")
        cli.strom(server, "table", "purge", "t")
    else:
        write(server, "ALTER TABLE t SET ('table.log.ttl' = '1ms')")
    await_holders(server, lambda _: False)
    assert sorted(row["name"] for row in cli.scan(server, "t")) == ["grace", "hedy"]

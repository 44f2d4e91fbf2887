"""Scans, SQL and tiering of rows that are in another bucket than Java's hash of their key says."""

import json
import struct
import subprocess

import pytest

import cli
import sql
from fake_lake import LAKE
from lake import FORMATS, create_lake_table, sync
from rows import Gone, Table
from server import ROOT

pytestmark = pytest.mark.timeout(600)  # the first run installs pyfluss
KEYS = [f"{'k' * length}{last}" for length in range(8) for last in "aüé€"]  # every tail length, with bytes above 127
COLUMNS = ["k STRING", "n INT"]


def pyfluss(server, *writes):
    python = subprocess.check_output([ROOT / "tests/compat/python/interpreter"], text=True).strip()
    subprocess.run([python, sql.CLIENTS / "pyfluss_writer.py", f"localhost:{server.port}", json.dumps(writes)], check=True)


def rows(n, keys=KEYS):
    return [{"k": key, "n": n} for key in keys]


def check(server, table, expected):
    """A scan, and one query per key, which prunes buckets or becomes a lookup."""
    assert sorted(tuple(row.values()) for row in cli.scan(server, table)) == sorted(expected), table
    assert sorted(sql.values(server, ";".join(f"FROM {table} WHERE k = '{key}'" for key in KEYS))) == sorted(expected), table


def test_rows_that_pyfluss_wrote_are_found_in_the_log_and_the_kv_store(server):
    tables = {"log": ["--bucket-by", "k", "--set", "table.datalake.enabled=false"],
              "keyed": ["--primary-key", "k", "--set", "table.kv.format-version=2"],
              "prefixed": ["--primary-key", "k,n", "--bucket-by", "k"]}
    for table, layout in tables.items():
        sql.create(server, table, COLUMNS, "--buckets", "5", *layout)
    pyfluss(server, ["append", "log", rows(1)], ["upsert", "keyed", rows(1)], ["upsert", "prefixed", rows(1)])
    for table in tables:
        check(server, table, [(key, 1) for key in KEYS])

    # Strom's command line hashes as Java does, so it replaces only the rows on which both agree.
    cli.write(server, "upsert", "keyed", rows(2))
    twice = [row["k"] for row in cli.scan(server, "keyed") if row["n"] == 1]
    assert twice and not any(key.isascii() for key in twice)
    check(server, "keyed", [(key, 2) for key in KEYS] + [(key, 1) for key in twice])


@pytest.mark.full
@pytest.mark.parametrize("lake_format", FORMATS)
def test_pyfluss_and_java_agree_on_the_buckets_of_lake_tables(server, lake_format):
    """Paimon's keys are whole words, and Iceberg's hash is the standard one. Lake readers rely on this to skip buckets."""
    for table, layout in (("log", "--bucket-by"), ("keyed", "--primary-key")):
        create_lake_table(server, table, COLUMNS, "--buckets", "5", layout, "k",
                          properties={"table.datalake.format": lake_format})
    pyfluss(server, ["append", "log", rows(1)], ["upsert", "keyed", rows(1)])
    sync(server, "log")
    sync(server, "keyed")
    check(server, "log", [(key, 1) for key in KEYS])
    cli.write(server, "upsert", "keyed", rows(2, KEYS[:12]))
    cli.write(server, "delete", "keyed", [{"k": key} for key in KEYS[12:20]])
    sync(server, "keyed")
    check(server, "keyed", [(key, 2) for key in KEYS[:12]] + [(key, 1) for key in KEYS[20:]])


@pytest.mark.parametrize("lake_format", FORMATS)
def test_tiering_keeps_a_key_apart_in_each_bucket(server, lake_format):
    """A client with any other hash function: a change in one bucket neither replaces nor deletes the row in another."""

    class LakeKeyed(Table):
        def key(self, values):
            return struct.pack("<q", *values) if lake_format == "iceberg" else struct.pack("<qq", 0, *values)

    with server.client() as client:
        table = LakeKeyed(client, "fluss.t", {"k": "BIGINT", "v": "STRING"}, key=["k"], buckets=3,
                          properties={**LAKE, "table.datalake.format": lake_format})
        for bucket in range(3):
            table.put([(7, f"in {bucket}")], bucket)
        sync(server, "t")
        table.put([Gone(7)], 0)
        table.put([(7, "changed")], 1)
    for _ in range(2):  # with the changes in the tail, then in the lake
        assert sql.values(server, "SELECT v FROM t ORDER BY v; SELECT v FROM t WHERE k = 7 ORDER BY v") == [
            ("changed",), ("in 2",)] * 2
        sync(server, "t")

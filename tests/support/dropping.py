"""Dropped tables as the command line shows them, and tables of each kind to drop."""

import json

from cli import scan, strom, write
from restoring import COLUMNS, rows

KINDS = {
    "log": ["--buckets", 2],
    "keyed": ["--primary-key", "k", "--buckets", 2],
    "partitioned": ["--partition-by", "v", "--buckets", 1],
    "partitioned_keyed": ["--partition-by", "v", "--primary-key", "k,v", "--buckets", 1],
}


def dropped(target):
    return json.loads(strom(target, "table", "list", "--dropped", "--output", "json"))


def replacements(target, table):
    return json.loads(strom(target, "table", "undo", table, "--list", "--output", "json"))


def table_id(target, table):
    return json.loads(strom(target, "table", "info", table, "--output", "json"))["id"]


def add_rows(target, kind, first, end):
    """Writes to the table that is named after its kind."""
    values = [{"k": k, "v": "ab"[k % 2]} for k in range(first, end)] if "partitioned" in kind else rows(first, end)
    write(target, "upsert" if "keyed" in kind else "append", kind, values)


def create_filled(target, kind, *arguments):
    strom(target, "table", "create", kind, *COLUMNS, *KINDS[kind], *arguments)
    add_rows(target, kind, 0, 20)


def records(target, kind):
    """Returns the whole log with its offsets and commit times, and the rows."""
    log = scan(target, kind, "--metadata", *(["--changelog"] if "keyed" in kind else []))
    return [sorted(found, key=json.dumps) for found in (log, scan(target, kind))]


def check_and_continue(target, kind, expected):
    assert records(target, kind) == expected
    add_rows(target, kind, 100, 104)
    log, table = records(target, kind)
    assert [record for record in log if record["k"] < 100] == expected[0]
    assert len(table) == len(expected[1]) + 4

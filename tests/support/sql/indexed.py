"""Secondary indexes: their state, their lines in EXPLAIN, and the comparison of a lookup with a scan."""

import json

import cli
import sql
from harness import poll


def indexes(target, table):
    """Returns each index of `strom table info` by its name."""
    info = json.loads(cli.strom(target, "table", "info", table, "--output", "json"))
    return {index["name"]: index for index in info.get("indexes", [])}


def index_columns(target, table):
    return {name: index["columns"] for name, index in indexes(target, table).items()}


def await_complete(target, table):
    def is_complete():
        found = indexes(target, table)
        return found and all(index["complete"] for index in found.values())

    poll(is_complete, f"the indexes of {table} are not complete", 60, 0.05)


def index_plan(target, query, *flags):
    """Returns what EXPLAIN says about indexes, or an empty string."""
    return dict(sql.values(target, *flags, f"EXPLAIN {query}")).get("index_plan", "")


def lookup(target, table, condition, plan="INDEX LOOKUP"):
    """Returns the rows that meet the condition, after checking the plan and that a scan finds the same."""
    query = f"FROM {table} WHERE {condition} ORDER BY ALL"
    # No filter passes through a LIMIT.
    scan = f"FROM (FROM {table} LIMIT 1_000_000_000) WHERE {condition} ORDER BY ALL"
    marker = "SELECT 'next' AS marker"
    rows = sql.rows(target, "; ".join([f"EXPLAIN {query}", marker, f"EXPLAIN {scan}", marker, query, marker, scan]))
    parts = [[]]
    for row in rows:
        if row == {"marker": "next"}:
            parts.append([])
        else:
            parts[-1].append(tuple(row.values()))
    query_plan, scan_plan, found, scanned = parts
    assert dict(query_plan).get("index_plan", "").startswith(plan), query_plan
    assert "index_plan" not in dict(scan_plan)
    assert found == scanned
    return found

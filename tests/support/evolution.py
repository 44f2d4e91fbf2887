"""Support for tests of schema evolution: a table whose columns have one type and distinct values, so that a shift shows."""

import dataclasses

from cli import strom, write
from tiering import TIERING

OPT_IN = ["--set", "strom.schema.layout-changes=true"]
FORMATS = ["ARROW", "INDEXED", "COMPACTED"]
# Two or three batches per segment. Clients download remote segments unless the server has to convert them.
TIERED = {**TIERING, "log.segment.file-size": "1500b", "strom.remote.read-through": "false"}
COLUMNS = ["id", "a", "b", "c"]
BASES = {"id": 0, "a": 1000, "b": 2000, "renamed": 2000, "c": 3000, "d": 4000}
BATCH, PHASE = 30, 150  # rows per batch; rows before the change, and after it


@dataclasses.dataclass
class Change:
    arguments: list  # of `strom table alter`
    columns: list  # afterwards
    java: str = ""  # the same for Evolve.java, if that client can send it
    layout: bool = True


CHANGES = {
    "add": Change(["--add-column", "d INT"], [*COLUMNS, "d"], "add d", layout=False),
    "rename": Change(["--rename-column", "b=renamed"], ["id", "a", "renamed", "c"], "rename b renamed", layout=False),
    "drop": Change(["--drop-column", "a"], ["id", "b", "c"], "drop a"),
    "move": Change(["--modify-column", "c FIRST"], ["c", "id", "a", "b"]),
    "insert": Change(["--add-column", "d INT AFTER id"], ["id", "d", "a", "b", "c"]),
    "widen": Change(["--modify-column", "b BIGINT"], COLUMNS, "widen b"),
    "nullable": Change(["--modify-column", "c INT"], COLUMNS, "nullable c"),
}


def create(target, table, columns, *arguments):
    strom(target, "table", "create", table, *(word for column in columns for word in ("--column", column)), *arguments)


def create_numbers(target, table, log_format="ARROW", *arguments):
    options = ["--set", f"table.log.format={log_format}", "--set", "table.log.tiered.local-segments=1", "--buckets", 1]
    create(target, table, ["id INT", "a INT", "b INT", "c INT NOT NULL"], *options, *OPT_IN, *arguments)


def row(key, columns, change=None):
    """`change` names the change after which the row is written."""
    values = {name: BASES[name] + key for name in columns}
    if change is None and "d" in values:
        values["d"] = None
    if change == "widen":
        values["b"] += 1 << 40
    if change == "nullable" and key % 2:
        values["c"] = None
    return values


def fill(target, table, change=None, command="append"):
    """Writes the rows of the phase before a change, or after `change`."""
    start, columns = (PHASE, CHANGES[change].columns) if change else (0, COLUMNS)
    for first in range(start, start + PHASE, BATCH):
        write(target, command, table, [row(key, columns, change) for key in range(first, first + BATCH)])


def expected(change):
    """Both phases in the new schema."""
    return [row(key, CHANGES[change].columns, change if key >= PHASE else None) for key in range(2 * PHASE)]


def project(rows, columns):
    return [{name: values[name] for name in columns} for values in rows]

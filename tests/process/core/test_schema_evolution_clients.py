"""Unmodified Fluss clients read, write and look up rows across each column change, with old and new table handles."""

import contextlib
import select
import subprocess

import pytest

from cli import strom, write
from evolution import CHANGES, COLUMNS, FORMATS, OPT_IN, PHASE, TIERED, create, create_numbers, expected, fill, project, row
from server import ROOT, Server
from tiering import wait_until_tiered

PROGRAMS = ROOT / "tests/compat/schema_evolution"
COMPILED = [pytest.mark.full, pytest.mark.timeout(1800)]  # The first run builds the program.
CLIENTS = ["python", *(pytest.param(name, marks=COMPILED) for name in ("rust", "1.0.0", "0.9.1-incubating"))]
ROW_FORMATS = [pytest.param(name, marks=pytest.mark.full) for name in FORMATS[1:]]


def program(client, temporary):
    if client == "rust":
        return [ROOT / "tests/compat/rust/program", "--example", "evolve"]
    if client == "python":
        return [subprocess.check_output([ROOT / "tests/compat/python/interpreter"], text=True).strip(), PROGRAMS / "evolve.py"]
    class_path = subprocess.check_output([ROOT / "tools/java_program", client, PROGRAMS], text=True).strip()
    options = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "--add-opens=java.base/java.nio=ALL-UNNAMED"]
    return ["java", *options, f"-Djava.io.tmpdir={temporary}", "-cp", class_path, "Evolve"]


class Driver:
    """A client process (evolve.py describes its commands) and its server."""

    def __init__(self, client, server, process):
        self.client, self.server, self.process = client, server, process
        self.is_java = client[0].isdigit()
        self.reads = ["rows"] if self.is_java else ["rows", "batches"]

    def ask(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        assert select.select([self.process.stdout], [], [], 600)[0], "the client does not respond"
        return self.process.stdout.readline().strip()

    def do(self, *words):
        assert self.ask(*words) == "ok"

    def check(self, command, handle, rows, columns=()):
        assert self.ask(command, handle, len(rows), *columns) == text(project(rows, columns) if columns else rows)

    def alter(self, table, change):
        if self.is_java and change.java:
            self.do("alter", "old", change.java)
        else:
            strom(self.server, "table", "alter", table, *change.arguments)


def text(rows):
    return ";".join(",".join("null" if value is None else str(value) for value in values.values()) for values in rows)


@pytest.fixture(scope="module", params=CLIENTS)
def driver(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("evolution")
    with contextlib.ExitStack() as stack:
        options = {**TIERED, "remote.data.dir": directory / "remote"}
        server = stack.enter_context(Server(directory).with_options(options)).start()
        command = [*program(request.param, directory), f"localhost:{server.port}"]
        process = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        stack.callback(process.kill)
        yield Driver(request.param, server, process)


@pytest.mark.parametrize("name", CHANGES)
@pytest.mark.parametrize("log_format", ["ARROW", *ROW_FORMATS])
def test_log_table(driver, log_format, name):
    """The log has remote segments of the old, of both and of the new schema, and a local one with both."""
    if log_format != "ARROW" and not driver.is_java:
        pytest.skip("the Rust and Python clients scan only ARROW tables")
    server, change, table = driver.server, CHANGES[name], f"{name}_{log_format.lower()}"
    create_numbers(server, table, log_format)
    fill(server, table)
    driver.do("open", "old", table)
    driver.check("rows", "old", [row(key, COLUMNS) for key in range(PHASE)])
    driver.alter(table, change)
    fill(server, table, name)
    driver.do("write", "old", *row(2 * PHASE, COLUMNS).values())
    wait_until_tiered(server.options["data.dir"], table=table)

    rows = [*expected(name), row(2 * PHASE, change.columns)]
    projections = [change.columns[1:2], change.columns[:-3:-1], ["c", "id"]] if log_format == "ARROW" else []
    driver.do("open", "new", table)
    for command in driver.reads:
        for columns in [(), *projections]:
            driver.check(command, "new", rows, columns)
    driver.check("limit", "new", rows)

    for columns in [(), ["c", "b"]][: 1 + bool(projections)]:
        if change.layout:
            assert "open a new connection" in driver.ask("rows", "old", 1, *columns)
        elif log_format == "COMPACTED" and driver.client == "0.9.1-incubating":  # see docs/reference/compat.md
            assert "schemaGetter" in driver.ask("rows", "old", 2 * PHASE + 1)
        else:
            driver.check("rows", "old", [row(key, COLUMNS) for key in range(2 * PHASE + 1)], columns)


@pytest.mark.parametrize("name", CHANGES)
def test_primary_key_table(driver, name):
    server, change, table = driver.server, CHANGES[name], f"{name}_keyed"
    create_numbers(server, table, "ARROW", "--primary-key", "id")
    write(server, "upsert", table, [row(0, COLUMNS)])
    driver.do("open", "old", table)
    driver.alter(table, change)
    driver.do("open", "new", table)
    rows = [row(0, change.columns), row(2, change.columns, name), row(4, change.columns)]
    driver.do("write", "new", *rows[1].values())
    driver.do("write", "old", *row(4, COLUMNS).values())
    assert [driver.ask("lookup", "new", values["id"]) for values in rows] == text(rows).split(";")
    driver.check("rows", "new", rows)
    driver.check("rows", "new", rows, change.columns[:-3:-1])
    driver.check("limit", "new", rows)


@pytest.mark.parametrize("compression", ["ZSTD", "LZ4_FRAME", "NONE"])
def test_every_widening_and_added_type(driver, compression):
    server, table = driver.server, f"types_{compression.lower()}"
    widenings = [("TINYINT", "SMALLINT", -128), ("SMALLINT", "INT", -300), ("INT", "BIGINT", -7), ("FLOAT", "DOUBLE", 1.5),
                 ("DECIMAL(5, 2)", "DECIMAL(25, 2)", "-1.25"), ("CHAR(3)", "STRING", "abc"),
                 ("BINARY(2)", "BYTES", "ff01")]  # fmt: skip
    added = ["BOOLEAN", "DOUBLE", "DECIMAL(30, 2)", "STRING", "BINARY(5)", "BYTES", "DATE", "TIME(0)", "TIMESTAMP(6)",
             "ARRAY<STRING>", "MAP<STRING NOT NULL, ARRAY<INT>>", "ROW<x INT, y ARRAY<INT>>"]  # fmt: skip
    options = ["--buckets", 1, "--set", f"table.log.arrow.compression.type={compression}", *OPT_IN]
    create(server, table, [f"w{i} {narrow}" for i, (narrow, _, _) in enumerate(widenings)], *options)
    values = {f"w{i}": value for i, (_, _, value) in enumerate(widenings)}
    rows = [values, dict.fromkeys(values), values] * 3
    write(server, "append", table, rows)
    changes = [f"--modify-column=w{i} {wide}" for i, (_, wide, _) in enumerate(widenings)]
    strom(server, "table", "alter", table, *changes, *(f"--add-column=n{i} {kind}" for i, kind in enumerate(added)))
    driver.do("open", "new", table)
    rows = [values | {f"n{i}": None for i in range(len(added))} for values in rows]
    for command in driver.reads:
        driver.check(command, "new", rows)
        driver.check(command, "new", rows, ["n10", "w6", "n3"])


@pytest.mark.full
def test_flink_sql(make_server):
    server = make_server({"kv.snapshot.interval": "1s"}).start()
    command = [ROOT / "tests/compat/flink/program", "--scripts", PROGRAMS / "flink", f"localhost:{server.port}"]
    assert subprocess.check_output(command, text=True, timeout=300) == (PROGRAMS / "flink-expected.txt").read_text()

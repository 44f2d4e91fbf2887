"""Fluss clients keep writing, once and in order, after a bucket has evicted them."""

import contextlib
import pathlib
import subprocess

import pytest

import cli
from diskless_site import DISKLESS
from harness import poll
from java_client import JavaClient
from server import BINARY, ROOT
from short_writers import BURST_FACTOR, MAX_WRITERS, line_writer
from uploads import new_table

OTHER = -1  # The key of the evicting writers.


def own_keys(site, table):
    return [row["k"] for row in cli.scan(site, table) if row["k"] != OTHER]


@contextlib.contextmanager
def strom_writer(site, table, command):
    arguments = [BINARY, command, table, "--format", "json", "--server", f"localhost:{site.port}"]
    with subprocess.Popen(arguments, stdin=subprocess.PIPE, text=True) as process:

        def write(keys):
            print(*(f'{{"k":{key}}}' for key in keys), sep="\n", file=process.stdin, flush=True)
            poll(lambda: keys[-1] in own_keys(site, table), "the rows are not written", 60, 0.1)

        yield write
    assert process.returncode == 0


@contextlib.contextmanager
def java_writer(site, table, _):
    with JavaClient("1.0.0", site.port) as java:
        java.do("connect client.writer.batch-timeout 0ms", f"open {table}")
        yield lambda keys: java.do(*(f"send {table} {key} v" for key in keys), "await 60")


def python_writer(site, table, _):
    interpreter = subprocess.check_output([ROOT / "tests/compat/python/interpreter"], text=True).strip()
    return line_writer(interpreter, pathlib.Path(__file__).with_name("pyfluss_writer.py"), f"localhost:{site.port}", table)


@pytest.mark.parametrize("command", ["append", "upsert"])
@pytest.mark.parametrize(
    "writer", [strom_writer, *(pytest.param(writer, marks=pytest.mark.full) for writer in (java_writer, python_writer))]
)
def test_an_evicted_writer_continues_also_after_a_failover(make_diskless, writer, command):
    site = make_diskless({MAX_WRITERS: 1}, error_rate=0).start()
    layout = [*DISKLESS, "--primary-key", "k"] if command == "upsert" else ["--set", "table.replication.factor=2"]
    table = new_table(site, "--buckets", 1, *layout)
    with writer(site, table, command) as write:
        write(range(10))
        for first in (10, 20):
            for _ in range(BURST_FACTOR):
                cli.write(site, command, table, [{"k": OTHER}])
            if first == 20:
                site.leader(table).stop()
                site.start()
            write(range(first, first + 10))
    assert own_keys(site, table) == list(range(30))

"""Logs that one server wrote, served by the other.

The directory of a bucket is copied to where the other server looks for that of its next table, which is then created.
"""
import contextlib
import pathlib
import shutil
import subprocess
import time

import wire
from harness import case
from server import Server

ORACLE = pathlib.Path(__file__).resolve().parent.parent / "oracle" / "oracle"
OPTIONS = {"log.segment.file-size": "16kb", "log.index.interval-size": "1kb", "log.index.file-size": "4kb",
           "remote.log.task-interval-duration": "0s"}  # all segments stay local
BATCHES, WRITER = 300, 7
OUT_OF_ORDER_SEQUENCE = 31


class Fluss:
    """A server's data directory, and connections for its two roles."""

    def __init__(self, data, coordinator, tablet):
        self.data, self.admin, self.client = pathlib.Path(data), coordinator, tablet

    def create(self, name):
        """The table's id, when its bucket is served."""
        self.admin.create_table(name)
        table = self.admin.table_id(name)
        self.client.wait_until_served(table)
        # The Java server answers questions about offsets before it leads.
        end = time.monotonic() + 20
        while True:
            try:
                self.client.fetch(table, 0)
                return table
            except wire.ServerError:
                if time.monotonic() > end:
                    raise
            time.sleep(0.01)

    def bucket(self, name, table):
        return self.data / "db" / f"{name.removeprefix('db.')}-{table}" / "log-0"


@contextlib.contextmanager
def strom(directory):
    with Server(directory).with_options(OPTIONS) as server:
        server.start()
        with server.client(timeout=30) as client:
            client.create_database("db")
            yield Fluss(server.options["data.dir"], client, client)
        server.stop()


@contextlib.contextmanager
def java(directory):
    work = pathlib.Path(directory) / "java"
    options = [f"{key}={value}" for key, value in OPTIONS.items()]
    try:
        said = subprocess.run([ORACLE, "start", work, *options], check=True, stdout=subprocess.PIPE, text=True).stdout
        with wire.Client(int(said.rsplit(":", 1)[1]), timeout=30) as admin:
            servers = wire.parse(wire.one(admin.call(wire.GET_METADATA), 2))
            with wire.Client(wire.one(servers, 3), timeout=30) as client:
                admin.create_database("db")
                yield Fluss(work / "data-0", admin, client)
    finally:
        subprocess.run([ORACLE, "stop", work], check=True)


def batch(sequence):
    return wire.indexed_batch([(sequence, "x" * (sequence % 200)), (sequence, None)], WRITER, sequence)


def offset_at(client, table, timestamp):
    """The first offset that was committed then or later."""
    body = wire.number(1, -1) + wire.number(2, 2) + wire.number(3, table) + wire.packed(5, [0]) + wire.number(6, timestamp)
    return wire.one(wire.bucket_answer(wire.one(client.call(wire.LIST_OFFSETS, body), 1)), 4)


def write(server):
    """A table of many segments: (its directory, its batches)."""
    table = server.create("db.t")
    for sequence in range(BATCHES):
        assert server.client.produce(table, batch(sequence)) == 2 * sequence
        if sequence % 50 == 0:
            time.sleep(0.002)  # several commit times
    return server.bucket("db.t", table), server.client.read(table)


def take_over(server, directory, written):
    """The other's log as that of a new table: all batches, offsets by time, and the state of the writer."""
    table = server.create("db.first") + 1
    shutil.copytree(directory, server.bucket("db.taken", table))
    assert server.create("db.taken") == table
    found = server.client.read(table)
    assert [(one.base, one.timestamp, one.checked) for one in found] == [(one.base, one.timestamp, one.checked) for one in written]
    for timestamp in sorted({one.timestamp for one in written}):
        first = next(one.base for one in written if one.timestamp >= timestamp)
        assert offset_at(server.client, table, timestamp) == first, (timestamp, first)
    assert server.client.produce(table, batch(BATCHES - 1)) == 2 * (BATCHES - 1)  # a duplicate
    assert server.client.produce(table, batch(BATCHES)) == 2 * BATCHES
    try:
        server.client.produce(table, batch(BATCHES + 2))
    except wire.ServerError as error:
        assert error.code == OUT_OF_ORDER_SEQUENCE, error
    else:
        raise AssertionError("a gap in the sequence was accepted")


def check_names(directory):
    """Several segments, each with both indexes, and snapshots of the writers."""
    names = [file.name for file in directory.iterdir()]
    for ending in (".log", ".index", ".timeindex", ".writer_snapshot"):
        count = sum(name.endswith(ending) for name in names)
        assert count > 1, f"{count} files *{ending} among {sorted(names)}"


@case(limit_s=180)
def java_serves_what_strom_wrote(directory):
    """After an orderly stop, as the Java server takes logs without checking them."""
    with strom(directory) as server:
        path, written = write(server)
    check_names(path)
    with java(directory) as server:
        take_over(server, path, written)


@case(limit_s=180)
def strom_serves_what_java_wrote(directory):
    """Copied while the Java server runs: the newest segment is as after a crash."""
    with java(directory) as server:
        path, written = write(server)
        check_names(path)
        with strom(directory) as other:
            take_over(other, path, written)

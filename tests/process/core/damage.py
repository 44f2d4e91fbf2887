"""Faults for files on disk, and a primary-key table whose rows depend on its snapshots."""

import json
import pathlib

import wire
from harness import find, poll
from rows import Table

# Old changelog segments are deleted as soon as a snapshot covers them.
SHORT_CHANGELOG = {"log.segment.file-size": "4kb", "log.retention.check-interval": "50 ms",
                   "log.retention.roll-active-segment.enabled": "false"}  # The older snapshot and its changelog stay.


def flip_bit(path, position, bit=2):
    """In place, so that open file descriptors and hard links see it."""
    with open(path, "r+b") as file:
        file.seek(position)
        byte = file.read(1)[0]
        file.seek(position)
        file.write(bytes([byte ^ 1 << bit]))


def snapshots(remote, table):
    """The documents of a table's snapshots, oldest first. One that is being deleted is left out."""
    documents = []
    for path in find(remote, f"kv/*/*-{table.id}/0/snap-*/_METADATA"):
        try:
            documents.append(json.loads(path.read_text()))
        except FileNotFoundError:
            continue
    return sorted(documents, key=lambda document: document["snapshot_id"])


def snapshot_files(document):
    """Remote paths by RocksDB file name."""
    handles = document["kv_snapshot_handle"]
    files = handles["shared_file_handles"] + handles["private_file_handles"]
    return {file["local_path"]: pathlib.Path(file["kv_file_handle"]["path"]) for file in files}


def document_path(document):
    return pathlib.Path(document["snapshot_location"]) / "_METADATA"


class KeyedRows:
    """A table of one bucket and its acknowledged rows. `connect` returns a client of the bucket's leader."""

    def __init__(self, admin, connect, name, properties=None):
        admin.create_database("db")
        properties = {"table.log.ttl": "1 ms", **(properties or {})}
        self.table = Table(admin, name, {"k": "INTEGER", "v": "STRING"}, key=["k"], properties=properties, wait=False)
        self.id, self.connect, self.acknowledged, self.end = self.table.id, connect, {}, 0
        self.expect_all()

    def put(self, keys, text):
        rows = [(key, f"{text} {key}") for key in keys]
        with self.connect() as client:
            self.end = self.table.with_client(client).put(rows)
        self.acknowledged.update(rows)

    def log_start(self):
        with self.connect() as client:
            return client.offset(self.id, wire.EARLIEST)

    def wait_for_gap(self):
        poll(lambda: self.log_start() > 0, "no changelog segment was deleted")

    def read(self):
        """Returns the error of a read, or None. A read without an error must return exactly the acknowledged rows."""
        expected = sorted(self.acknowledged.items())
        try:
            with self.connect() as client:
                table = self.table.with_client(client)
                scanned = sorted(table.first())
                assert scanned == expected, f"a scan returned {len(scanned)} rows, not the {len(expected)} acknowledged ones"
                if expected:
                    assert table.lookup([(key,) for key, _ in expected]) == expected
                assert table.row_count() == len(expected)
        except (OSError, wire.ServerError) as error:
            return error
        return None

    def expect_all(self):
        poll(lambda: self.read() is None, "the rows are unavailable", 30)

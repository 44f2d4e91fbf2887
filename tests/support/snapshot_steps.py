"""Steps of tests whose primary-key table can be recovered only from its snapshot."""

import shutil

import wire
from harness import find, poll
from rows import Table

GET_LATEST_KV_SNAPSHOTS, GET_KV_SNAPSHOT_METADATA = 1023, 1024
QUICK = {"kv.snapshot.interval": "200 ms", "log.segment.file-size": "4kb", "log.retention.check-interval": "50 ms",
         "log.retention.roll-active-segment.enabled": "false"}  # The older snapshot and its changelog stay.
ROWS = [(key, f"row {key} " + "x" * 30) for key in range(300)]


def new_table(client, name="db.t", replicas=1, wait=True):
    client.create_database("db")
    properties = {"table.log.ttl": "1 ms", "table.replication.factor": str(replicas)}
    return Table(client, name, {"k": "INTEGER", "v": "STRING"}, key=["k"], properties=properties, wait=wait)


def wait_for_snapshot(client, offset, name="db.t"):
    """Returns the ID of the snapshot that ends at the offset."""

    def latest():
        return wire.parse(wire.one(client.call(GET_LATEST_KV_SNAPSHOTS, wire.blob(1, wire.path(name))), 3))

    poll(lambda: wire.one(latest(), 3) == offset, f"no snapshot at offset {offset}", 60)
    return wire.one(latest(), 2)


def snapshot_files(client, table, snapshot):
    """Returns the remote paths."""
    response = client.call(GET_KV_SNAPSHOT_METADATA, wire.number(1, table.id) + wire.number(3, 0) + wire.number(4, snapshot))
    return [wire.one(wire.parse(file), 1).decode() for file in response[2]]


def fill(server):
    """Returns a table with ROWS, of whose changelog the start is deleted."""
    with server.client() as client:
        table = new_table(client)
        for start in range(0, len(ROWS), 100):
            wait_for_snapshot(client, table.put(ROWS[start : start + 100]))
        poll(lambda: client.offset(table.id, wire.EARLIEST) > 0, "the changelog is still complete")
    return table


def lose_store(server):
    """Kills the server and deletes its KV stores."""
    server.kill()
    for path in find(server.options["data.dir"], "db/*/kv-0"):
        shutil.rmtree(path)


def expect_rows(server, table):
    with server.client() as client:
        client.wait_until_served(table.id, limit_s=60)
        assert sorted(table.with_client(client).first()) == ROWS

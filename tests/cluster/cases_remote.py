"""What the coordinator keeps in the remote directory: snapshots that are committed by hand, leases, offsets of producers."""
import json
import pathlib
import re
import time

import wire
from cases_test import set_clock
from harness import case, error_of, find, poll
from server import Server

COMMIT, GET_LATEST, GET_FILES, LIST = 1022, 1023, 1024, 1064
REGISTER_OFFSETS, GET_OFFSETS, DELETE_OFFSETS = 1053, 1054, 1055
ACQUIRE, RELEASE, DROP = 1056, 1057, 1058
NOT_KEYED, STALE, NO_PARTITION, NOT_PARTITIONED, NO_SNAPSHOT, BAD_PRODUCER = 20, 22, 36, 37, 41, 63
QUIET = {"kv.snapshot.interval": "0 s"}  # only snapshots that a case commits


def epochs(server):
    """Of the coordinator, and of a bucket that was led in each start."""
    starts = re.findall(r"became active coordinator epoch=(\d+)", server.text())
    return int(starts[-1]), server.starts - 1


class Bucket:
    """Snapshots of bucket 0 of db.t, with files that nobody could open."""

    def __init__(self, server, table):
        self.server, self.table = server, table
        self.directory = pathlib.Path(server.options["data.dir"]).resolve() / f"remote.data/kv/db/t-{table}/0"

    def commit(self, client, number, shared):
        location = self.directory / f"snap-{number}"
        files = [(self.directory / "shared" / name, name) for name in shared]
        for path in [path for path, _ in files] + [location / "x"]:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text("x")
        handles = lambda entries: [{"kv_file_handle": {"path": str(path), "size": 1}, "local_path": name} for path, name in entries]
        document = {"version": 1, "table_id": self.table, "bucket_id": 0, "snapshot_id": number, "snapshot_location": str(location),
                    "kv_snapshot_handle": {"shared_file_handles": handles(files),
                                           "private_file_handles": handles([(location / "x", "CURRENT")]),
                                           "snapshot_incremental_size": 1},
                    "log_offset": number * 10}
        coordinator, leader = epochs(self.server)
        client.call(COMMIT, wire.blob(1, json.dumps(document).encode()) + wire.number(2, coordinator) + wire.number(3, leader))

    def files(self):
        return sorted(str(path.relative_to(self.directory)) for path in find(self.directory, "*/*") if path.name != "_METADATA")


def leased(table, snapshot, bucket=0):
    return wire.blob(3, wire.number(1, table) + wire.blob(2, wire.number(2, bucket) + wire.number(3, snapshot)))


def unavailable(response):
    tables = [wire.parse(table) for table in response.get(1, [])]
    return [(wire.one(table, 1), wire.one(wire.parse(entry), 3)) for table in tables for entry in table[2]]


@case()
def snapshots_and_leases(directory):
    """D-59, D-60: clients find the newest snapshot and its files; a leased one stays, over a kill, until its lease is over."""
    clock = pathlib.Path(directory) / "clock"
    set_clock(clock, 1_000_000)
    options = {**QUIET, "strom.test.clock-file": str(clock), "kv.snapshot.lease.expiration-check-interval": "50 ms"}
    with Server(directory).with_options(options) as server:
        with server.start().client() as client:
            client.create_database("db")
            client.create_table("db.t", primary_key=["a"], properties={"table.log.format": "ARROW"})
            client.create_table("db.log")
            client.create_table("db.parted", partition_keys=["b"])
            table = client.table_id("db.t")
            bucket = Bucket(server, table)
            latest = lambda name, more=b"": client.call(GET_LATEST, wire.blob(1, wire.path(name)) + more)
            files = lambda number: client.call(GET_FILES, wire.number(1, table) + wire.number(3, 0) + wire.number(4, number))
            assert error_of(lambda: latest("db.log")).code == NOT_KEYED
            assert error_of(lambda: latest("db.t", wire.text(2, "x"))).code == NOT_PARTITIONED
            assert wire.parse(wire.one(latest("db.t"), 3)) == {1: [0]}
            for number in (1, 2):
                bucket.commit(client, number, [f"f{number}", "common"])
            assert wire.parse(wire.one(latest("db.t"), 3)) == {1: [0], 2: [2], 3: [20]}
            names = [wire.one(wire.parse(file), 2).decode() for file in files(2)[2]]
            assert names == ["CURRENT", "f2", "common"] and wire.one(files(2), 1) == 20, names
            assert error_of(lambda: files(7)).code == NO_SNAPSHOT
            assert error_of(lambda: bucket.commit(client, 1, [])).code == STALE

            lease = wire.text(1, "reader") + wire.number(2, 60_000)
            assert unavailable(client.call(ACQUIRE, lease + leased(table, 1))) == []
            assert unavailable(client.call(ACQUIRE, lease + leased(table, 999))) == [(table, 999)]
            assert error_of(lambda: client.call(ACQUIRE, lease + leased(client.table_id("db.log"), 1))).code == NOT_KEYED
            for number in (3, 4):
                bucket.commit(client, number, ["common"])
            poll(lambda: bucket.files() == ["shared/common", "shared/f1", "snap-1/x", "snap-3/x", "snap-4/x"], "files of 2 stay")
        server.kill()
        with server.start().client() as client:
            active = [wire.one(wire.parse(entry), 2) for entry in client.call(LIST, wire.number(1, table))[3]]
            assert active == [1, 3, 4], active
            time.sleep(0.2)
            assert "shared/f1" in bucket.files()
            set_clock(clock, 1_061_000)
            poll(lambda: bucket.files() == ["shared/common", "snap-3/x", "snap-4/x"], "the lease does not end")
            client.call(ACQUIRE, lease + leased(table, 3))
            client.call(RELEASE, wire.text(1, "reader") + wire.blob(2, wire.number(1, table) + wire.number(3, 0)))
            client.call(DROP, wire.text(1, "reader"))
            client.drop_table("db.t")
            poll(lambda: not bucket.directory.parent.exists(), "snapshots of a dropped table stay")
        server.stop()


@case()
def producer_offsets(directory):
    """The first registration counts until it is deleted, over a kill."""
    with Server(directory).with_options(QUIET) as server:
        offsets = lambda offset: wire.blob(2, wire.number(1, 5) + wire.blob(2, wire.number(2, 1) + wire.number(4, offset)))
        register = lambda client, name, offset: client.call(REGISTER_OFFSETS, wire.text(1, name) + offsets(offset))
        with server.start().client() as client:
            assert wire.one(register(client, "job", 7), 1) == 0
            assert wire.one(register(client, "job", 8), 1) == 1
            assert error_of(lambda: register(client, "a/b", 7)).code == BAD_PRODUCER
        server.kill()
        with server.start().client() as client:
            found = client.call(GET_OFFSETS, wire.text(1, "job"))
            assert wire.one(found, 1) == b"job" and wire.one(found, 2) > time.time() * 1000
            assert wire.parse(wire.one(wire.parse(wire.one(found, 3)), 2)) == {2: [1], 4: [7]}
            client.call(DELETE_OFFSETS, wire.text(1, "job"))
            assert client.call(GET_OFFSETS, wire.text(1, "job")) == {}
        server.stop()

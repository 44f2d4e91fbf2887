"""Tests of the server's lake side without a lake: a stand-in for `strom-lake`, and the tiering protocol by hand."""

import collections
import json
import pathlib
import sys

import cli
import wire
from harness import poll
from wire import blob, number, one, parse, text

COMMIT, GET_SNAPSHOT, HEARTBEAT, PREPARE, SYNC = 1030, 1032, 1042, 1052, 20011
TABLE_NOT_EXIST, INVALID_COORDINATOR, INVALID_CONFIG, FENCED, NO_SNAPSHOT, INVALID_ALTER = 7, 23, 39, 50, 53, 56
INVALID_UPDATE_VERSION = 22
LAKE = {"table.datalake.enabled": "true", "table.datalake.freshness": "1h"}

Claim = collections.namedtuple("Claim", "table coordinator_epoch epoch")

# `catalog` answers with the file `response`, or runs it if it is no JSON. `tier` only waits: the test is the worker.
SCRIPT = """#!{python} -SE
import json, os, sys, time
home = os.path.dirname(__file__)
if "--serve" in sys.argv:
    sys.stdin.buffer.read(5)  # This is the header of a frame.
call = dict(json.loads(sys.stdin.buffer.readline()), argv=sys.argv[1:], pid=os.getpid(), nice=os.nice(0))
with open(f"{{home}}/{{sys.argv[1]}}.jsonl", "a") as calls:
    calls.write(json.dumps(call) + "\\n")
if sys.argv[1] == "tier":
    print("2030-01-01T00:00:00.000Z info tier hello from the worker", file=sys.stderr, flush=True)
    sys.stdin.read()
elif sys.argv[1] == "inspect":
    print(open(f"{{home}}/inspection").read())
elif "--serve" in sys.argv:
    for kind, payload in [(b"A", b""), (b"D", open(f"{{home}}/response", "rb").read()), (b"Z", b"")]:
        sys.stdout.buffer.write(kind + len(payload).to_bytes(4, "big") + payload)
else:
    response = open(f"{{home}}/response").read()
    print(response) if response.startswith("{{") else exec(response)
"""


class FakeLake:
    def __init__(self, directory):
        self.home = pathlib.Path(directory) / "fake-lake"
        self.home.mkdir()
        self.executable = self.home / "strom-lake"
        self.executable.write_text(SCRIPT.format(python=sys.executable))
        self.executable.chmod(0o755)
        self.options = {"strom.lake.executable": str(self.executable)}
        self.respond('{"error_code": 0}')
        self.inspect_as({"error_code": 0})

    def inspect_as(self, response):
        """Without a sighting, the lake counts as verified."""
        (self.home / "inspection.new").write_text(json.dumps(response))
        (self.home / "inspection.new").replace(self.home / "inspection")

    def respond(self, response):
        (self.home / "response").write_text(response)

    def calls(self, command="catalog"):
        file = self.home / f"{command}.jsonl"
        return [json.loads(line) for line in file.read_text().split("\n")[:-1]] if file.exists() else []

    def worker(self, start=1):
        """What the worker of that start was given."""
        poll(lambda: len(self.calls("tier")) >= start, "no worker was started")
        return self.calls("tier")[start - 1]


def error_of(call, *arguments, **options):
    try:
        call(*arguments, **options)
    except wire.ServerError as error:
        return error
    raise AssertionError("the request succeeded")


def alter(client, table, changes):
    entries = b"".join(blob(3, text(1, key) + text(2, value) + number(3, 0)) for key, value in changes.items())
    client.call(wire.ALTER_TABLE, blob(1, wire.path(table)) + number(2, False) + entries)


def properties(client, table):
    return json.loads(one(client.call(wire.GET_TABLE_INFO, blob(1, wire.path(table))), 3))["properties"]


def status(target, table):
    return json.loads(cli.strom(target, "lake", "status", table, "--output", "json"))["tables"][0]


def request_sync(client, table):
    client.call(SYNC, blob(1, wire.path(table)))


def heartbeat(client, worker="w", *, running=(), finished=(), failed=(), request=False, more=False, reason="it broke"):
    """Returns the assigned Claim or None, and the error code of each entry. A worker without a name is the Flink job."""
    body = number(4, request) + (text(1000, worker) if worker else b"")
    for field, claims in ((1, running), (2, finished), (3, failed)):
        for claim in claims:
            entry = number(1, claim.table) + number(2, claim.coordinator_epoch) + number(3, claim.epoch)
            body += blob(field, entry + (text(1000, reason) if field == 3 else b""))
    body += b"".join(number(5, claim.table) for claim in finished if more)
    response = client.call(HEARTBEAT, body)
    codes = [one(parse(one(parse(entry), 2, b"")), 1, 0) for field in (3, 4, 5) for entry in response.get(field, [])]
    table = parse(one(response, 2, b""))
    return (Claim(one(table, 1), one(response, 1), one(table, 3)) if table else None), codes


def take(client, worker="w"):
    """Waits for a table."""
    claims = []
    poll(lambda: claims.append(heartbeat(client, worker, request=True)[0]) or claims[-1], "no table was assigned")
    return claims[-1]


def bucket_fields(bucket):
    """A bucket is its ID, or (partition ID, bucket ID)."""
    return number(1, bucket[0]) + number(2, bucket[1]) if isinstance(bucket, tuple) else number(2, bucket)


def prepare(client, table_id, offsets, merge=True):
    entry = number(1, table_id) + blob(2, wire.path("unused.path"))
    entry += b"".join(blob(3, bucket_fields(bucket) + number(4, offset)) for bucket, offset in offsets.items())
    response = client.call(PREPARE, blob(1, entry) + number(2, not merge))
    return one(wire.bucket_answer(one(response, 1), error=1), 4).decode()


def commit(client, table_id, snapshot_id, tiered, readable=True, keep=None):
    entry = number(1, table_id) + number(2, snapshot_id) + text(3, tiered)
    if readable:
        entry += text(4, tiered if readable is True else readable)
    if keep is not None:
        entry += number(5, keep)
    wire.bucket_answer(one(client.call(COMMIT, blob(2, entry)), 1), error=1)


def tier(client, table_id, snapshot_id, offsets, **options):
    file = prepare(client, table_id, offsets)
    commit(client, table_id, snapshot_id, file, **options)
    return pathlib.Path(file)


def snapshot(client, table, snapshot_id=None, readable=False):
    """Returns (ID, offsets by bucket)."""
    body = blob(1, wire.path(table)) + (number(2, snapshot_id) if snapshot_id is not None else b"")
    response = client.call(GET_SNAPSHOT, body + (number(3, True) if readable else b""))
    entries = map(parse, response.get(3, []))
    return one(response, 2), {(one(e, 1), one(e, 2)) if 1 in e else one(e, 2): one(e, 3) for e in entries}

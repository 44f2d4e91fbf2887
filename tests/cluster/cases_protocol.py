"""Requests that no client sends: keys, versions and lengths that are wrong. The connection or the request ends, the server doesn't."""
import pathlib
import struct

import rows
import wire
from harness import case, error_of, expect
from server import ROOT, Server, free_port, read_page

GOLDEN = ROOT / "tests/golden/log_batch"
NO_SUCH_KEY = 4711
AUTHENTICATE, AUTHENTICATION_FAILED = 1038, 46


def golden(name):
    return bytes.fromhex((GOLDEN / f"{name}.hex").read_text())


@case()
def batches_are_those_of_java(directory):
    """The writer of these tests writes what the Java client writes, byte by byte."""
    del directory
    made = wire.indexed_batch([(1, "a"), (2, None)], writer=77, sequence=3)
    assert made == golden("indexed"), made.hex()


@case()
def versions(directory):
    """One process plays both roles: all keys in one list, and no server type."""
    with Server(directory) as server:
        server.start()
        with server.client() as client:
            answer = client.call(wire.API_VERSIONS, wire.text(1, "test") + wire.text(2, "1"))
            keys = {wire.one(row, 1): (wire.one(row, 2), wire.one(row, 3)) for row in map(wire.parse, answer[1])}
            for key in (wire.API_VERSIONS, wire.CREATE_TABLE, wire.FETCH_LOG, wire.GET_METADATA):
                assert keys.get(key) == (0, 0), (key, keys)
            assert keys[wire.PRODUCE_LOG] == (0, 1), keys
            assert 2 not in answer, answer
        server.stop()


@case()
def unknown_keys_and_versions(directory):
    """Answered with error 2, at once; the connection goes on, and requests before and after are answered."""
    with Server(directory) as server:
        server.start()
        with server.client() as client:
            ids = [client.send(wire.LIST_DATABASES), client.send(NO_SUCH_KEY, b"\xff" * 100), client.send(-1),
                   client.send(wire.LIST_DATABASES, version=9), client.send(wire.PRODUCE_LOG, version=-1),
                   client.send(wire.LIST_DATABASES)]
            answers = {request: (kind, body) for kind, request, body in (client.receive() for _ in ids)}
            for request in (ids[0], ids[-1]):
                assert answers[request][0] == wire.SUCCESS, answers
            for request in ids[1:-1]:
                kind, body = answers[request]
                assert kind == wire.ERROR and wire.one(wire.parse(body), 1) == wire.UNSUPPORTED_VERSION, (request, kind, body)
        server.stop()


@case()
def damaged_bodies(directory):
    """A body that can't be parsed is an error of that request alone."""
    with Server(directory) as server:
        server.start()
        with server.client() as client:
            for key in (wire.CREATE_TABLE, wire.PRODUCE_LOG, wire.FETCH_LOG, wire.LIST_OFFSETS, wire.GET_METADATA):
                for body in (b"\xff", b"\x0a\xff\xff\xff\xff\x0f", b"\x0a\x05ab"):
                    assert error_of(lambda: client.call(key, body)).code == -1, (key, body)  # pylint: disable=W0640
            assert error_of(lambda: client.call(wire.CREATE_TABLE)).code == -1
            client.call(wire.LIST_DATABASES)
        server.stop()


def ends(client):
    """The server closes, perhaps after saying why."""
    try:
        kind, _, _ = client.receive()
        assert kind == wire.FAILURE, f"an answer of type {kind}"
        client.receive()
    except ConnectionError:
        return
    raise AssertionError("the connection goes on")


def peak_kb(process):
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0])


@case()
def wrong_lengths(directory):
    """A frame that is negative, too short or too long closes its connection; no memory is taken for it, others go on."""
    with Server(directory) as server:
        server.start()
        with server.client() as other:
            other.call(wire.LIST_DATABASES)
            before = peak_kb(server.process)
            clients = []
            for length in (-1, -(1 << 31), 0, 1, 7, (1 << 31) - 1, 200 << 20, (100 << 20) + 1):
                clients.append(server.client())
                clients[-1].socket.sendall(struct.pack(">ihhi", length, wire.LIST_DATABASES, 0, 1))
            for client in clients:
                ends(client)
                other.call(wire.LIST_DATABASES)
                client.socket.close()
            assert peak_kb(server.process) - before < 50 << 10, (before, peak_kb(server.process))
        server.stop()


@case()
def half_frames(directory):
    """A client that goes away in the middle of a frame, and one that falls silent, there or between frames, are let go."""
    with Server(directory).with_options({"netty.connection.max-idle-time": "1 s"}) as server:
        server.start()
        whole = wire.frame(wire.LIST_DATABASES, 1, wire.number(1, 1))
        for cut in range(1, len(whole)):
            with server.client() as client:
                client.socket.sendall(whole[:cut])
        clients = []
        for cut in (0, 2, 4, 12, len(whole) - 1):
            clients.append(server.client())
            clients[-1].socket.sendall(whole[:cut])
        for client in clients:
            ends(client)
            client.socket.close()
        with server.client() as client:
            client.call(wire.LIST_DATABASES)
        server.stop()


@case()
def request_size_limit(directory):
    """netty.server.max-request-size is the largest frame, to the byte."""
    with Server(directory).with_options({"netty.server.max-request-size": "64kb"}) as server:
        server.start()
        with server.client() as client:
            fits = wire.blob(100, b"x" * (65536 - 8 - 5))
            assert len(fits) == 65536 - 8
            client.call(wire.LIST_DATABASES, fits)
            client.send(wire.LIST_DATABASES, fits + b"x")
            ends(client)
        server.stop()


@case()
def pipelining(directory):
    """Two thousand appends in flight on one connection, more than the limit of requests, are all answered in order of offsets."""
    with Server(directory).with_options({"netty.server.max-queued-requests": "100"}) as server:
        server.start()
        with server.client(timeout=30) as client:
            client.create_database("db")
            client.create_table("db.t")
            table = client.table_id("db.t")
            client.wait_until_served(table)
            request = wire.produce_body(table, wire.indexed_batch([(1, "x")]))
            first = client.next_id + 1
            for _ in range(2000):
                client.send(wire.PRODUCE_LOG, request)
            for _ in range(2000):
                kind, request_id, body = client.receive()
                assert kind == wire.SUCCESS
                assert wire.base_offset(wire.parse(body)) == request_id - first
        server.stop()


def fetch_body(table, offsets, max_bytes, min_bytes=0, wait_ms=0):
    """`offsets`: where to begin, by bucket."""
    buckets = b"".join(wire.blob(4, wire.number(2, bucket) + wire.number(3, offset) + wire.number(4, 1 << 20))
                       for bucket, offset in offsets.items())
    return (wire.number(1, -1) + wire.number(2, max_bytes) + wire.blob(3, wire.number(1, table) + wire.number(2, False) + buckets) +
            wire.number(4, wait_ms) + wire.number(5, min_bytes))


def fetched(response):
    """The batches of each bucket that has some."""
    buckets = [wire.parse(bucket) for bucket in wire.parse(wire.one(response, 1))[2]]
    return {wire.one(bucket, 2): wire.batches_of(wire.one(bucket, 8)) for bucket in buckets if wire.one(bucket, 8)}


@case()
def full_answers(directory):
    """With room for one batch an answer does not wait for more bytes than fit; readers that share a connection all get to the
    end of each bucket in as many fetches as it takes."""
    with Server(directory) as server:
        server.start()
        with server.client() as client:
            client.create_database("db")
            tables = []
            for name in ("db.one", "db.other"):
                client.create_table(name, buckets=4)
                tables.append(client.table_id(name))
                for bucket in range(4):
                    client.wait_until_served(tables[-1], bucket)
                    for number in range(3):
                        client.produce(tables[-1], wire.indexed_batch([(number, "x")]), bucket)
            at = {table: dict.fromkeys(range(4), 0) for table in tables}
            for _ in range(3 * 4):
                for table, offsets in at.items():
                    body = fetch_body(table, offsets, max_bytes=1, min_bytes=1 << 20, wait_ms=600_000)
                    for bucket, batches in fetched(client.call(wire.FETCH_LOG, body)).items():
                        assert len(batches) == 1 and batches[0].base == offsets[bucket], (bucket, batches)
                        offsets[bucket] += 1
            assert all(set(offsets.values()) == {3} for offsets in at.values()), at
        server.stop()


@case()
def golden_batches(directory):
    """Batches of the Java client are stored and returned as they are, but for offset and time; damaged ones are refused."""
    with Server(directory) as server:
        server.start()
        with server.client() as client:
            client.create_database("db")
            for log_format, name in (("ARROW", "arrow"), ("INDEXED", "indexed"), ("COMPACTED", "compacted")):
                client.create_table(f"db.{name}", properties={"table.log.format": log_format})
                table = client.table_id(f"db.{name}")
                client.wait_until_served(table)
                sent = wire.indexed_batch([(1, "a"), (2, None)]) if name == "indexed" else golden(name)
                assert [client.produce(table, sent) for _ in range(3)] == [0, 2, 4]
                damaged = sent[:-1] + bytes([sent[-1] ^ 1])
                assert error_of(lambda: client.produce(table, damaged)).code > 0  # pylint: disable=W0640
                assert error_of(lambda: client.produce(table, sent[:-1])).code > 0  # pylint: disable=W0640
                got = client.read(table)
                assert [batch.base for batch in got] == [0, 2, 4]
                assert all(batch.checked == sent[25:] and batch.timestamp > 0 for batch in got)
        server.stop()


@case()
def later_features_are_refused(directory):
    """Historical lake partitions and passwords get an error that says what is missing."""
    with Server(directory) as server:
        server.start()
        with server.client() as client:
            client.create_database("db")
            historical = {"table.datalake.historical-partition.enabled": "true"}
            error = error_of(lambda: client.create_table("db.l", properties=historical))
            expect(error.message, "requires table.datalake.enabled")
            error = error_of(lambda: client.call(AUTHENTICATE, wire.text(1, "PLAIN") + wire.blob(2, b"\0user\0password")))
            assert error.code == AUTHENTICATION_FAILED, error
            assert client.tables("db") == []
        server.stop()


@case()
def connections_follow_their_data(directory):
    """Of two connections to a server with two shards, each with requests for one bucket, just the one changes its shard which does not
    have the bucket. All is answered, and nothing twice."""
    port, often = free_port(), 50

    def moves():
        metric = "fluss_tabletserver_network_connectionMoves{"
        return float(next(line for line in read_page(port, "metrics").splitlines() if line.startswith(metric)).split()[-1])

    with Server(directory).with_options({"strom.http.listen": f"localhost:{port}"}) as server:
        server.start()
        with server.client() as client:
            client.create_database("db")
            log = client.new_table("db.log")
            keyed = rows.Table(client, "db.keyed", {"k": "INTEGER", "v": "STRING"}, key=["k"])
        offsets = iter(range(3 * often))
        loads = {"produce": lambda client, i: client.produce(log, wire.indexed_batch([(i, "x")])) == next(offsets),
                 "fetch": lambda client, i: wire.batches_of(client.fetch(log, i))[0].base == i,
                 "put": lambda client, i: keyed.with_client(client).put([(i, "x")]) > i,
                 "lookup": lambda client, i: keyed.with_client(client).lookup([(i,)]) == [(i, "x")]}
        for name, load in loads.items():
            before = moves()
            for _ in range(2):
                with server.client() as client:
                    assert all(load(client, i) for i in range(often)), name
            assert moves() == before + 1, (name, before, moves())
        server.stop()

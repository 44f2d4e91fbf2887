"""Primary-key tables as clients see them: put, look up, scan, and what is there after a restart. The numbers of the cases are those
of reports from the field."""
import pathlib
import struct
import threading
import time

import wire
from harness import case, error_of, expect, find, full_scale, poll, scaled
from rows import AFTER, BEFORE, DELETE, INSERT, Gone, Table, end_of, replay
from server import Server

UNKNOWN, INVALID_ACKS, NON_PRIMARY_KEY_TABLE, UNKNOWN_BUCKET, INVALID_TARGET_COLUMN = -1, 18, 20, 21, 35
OUT_OF_ORDER_SEQUENCE, KV_STORAGE, STORAGE_BACKPRESSURE = 31, 11, 72
WRITER = 1_000_000_000
PAIR = {"k": "INTEGER", "v": "STRING"}


def pairs(client, name="db.t", **options):
    if "db" not in client.databases():
        client.create_database("db")
    return Table(client, name, PAIR, key=["k"], **options)


def sorted_rows(rows):
    return sorted(rows, key=lambda row: row[0])


@case()
def puts_and_lookups(directory):
    """D-62: a put that is acknowledged by all replicas is seen by the next lookup, others soon; the changelog says what
    happened."""
    with Server(directory) as server, server.start().client() as client:
        table = pairs(client)
        assert table.lookup([(1,)]) == [None]
        assert table.put([(1, "a"), (2, None), (-3, "c" * 5000)]) == 3
        assert table.lookup([(2,), (7,), (-3,), (1,), (1,)]) == [(2, None), None, (-3, "c" * 5000), (1, "a"), (1, "a")]
        assert table.put([(1, "b"), Gone(2), Gone(7)]) == 6
        assert table.lookup([(1,), (2,)]) == [(1, "b"), None]
        assert table.changelog() == [(0, INSERT, (1, "a")), (1, INSERT, (2, None)), (2, INSERT, (-3, "c" * 5000)),
                                     (3, BEFORE, (1, "a")), (4, AFTER, (1, "b")), (5, DELETE, (2, None))]
        for acks in (0, 1):
            table.put([(1, f"acks {acks}")], acks=acks)
            poll(lambda: table.lookup([(1,)]) == [(1, f"acks {acks}")], "not visible", limit_s=1)  # pylint: disable=W0640
        server.stop()


@case()
def errors_of_buckets(directory):
    """Each bucket succeeds or fails on its own; what is wrong with the whole request fails it all."""
    with Server(directory) as server, server.start().client() as client:
        table = pairs(client, buckets=2)
        batches = {1: table.batch([(1, "a")]), 7: table.batch([(2, "b")]), 0: table.batch([(3, "c")])}
        answers = [wire.parse(bucket) for bucket in client.call(wire.PUT_KV, table.put_body(batches), 2)[1]]
        assert [wire.one(answer, 2) for answer in answers] == [1, 7, 0]
        assert [wire.one(answer, 3) for answer in answers] == [None, UNKNOWN_BUCKET, None], answers
        assert table.lookup([(1,)], bucket=1) == [(1, "a")] and table.lookup([(3,)]) == [(3, "c")]

        log = client.new_table("db.log")
        body = table.put_body({0: batches[0]}).replace(wire.number(2, table.id), wire.number(2, log), 1)
        assert error_of(lambda: end_of(client.call(wire.PUT_KV, body))).code == NON_PRIMARY_KEY_TABLE
        body = wire.number(1, log) + wire.blob(2, wire.number(2, 0) + wire.blob(3, b"k"))
        for key in (wire.LOOKUP, wire.PREFIX_LOOKUP):
            answer = wire.one(client.call(key, body), 1)
            assert error_of(lambda: wire.bucket_answer(answer, 3)).code == NON_PRIMARY_KEY_TABLE  # pylint: disable=W0640

        assert error_of(lambda: table.put([(1, "x")], acks=2)).code == INVALID_ACKS
        assert error_of(lambda: table.put([(1, "x")], mode=7)).code == UNKNOWN
        insert = table.lookup_body([(9,)], insert=b"")
        expect(error_of(lambda: client.call(wire.LOOKUP, insert)).message, "acks")
        dropped = wire.number(1, table.id) + wire.blob(2, wire.number(2, 0) + wire.text(4, "2024"))
        expect(error_of(lambda: table.found(client.call(wire.LOOKUP, dropped))).message, "2024", "historical")
        server.stop()


@case()
def d14_deleting_nothing(directory):
    """It writes no change but takes the writer's sequence and an offset, so that the next batch is in order."""
    with Server(directory) as server, server.start().client() as client:
        table = pairs(client)
        assert table.put([Gone(9)], writer=WRITER, sequence=0) == 1
        assert table.put([(1, "a")], writer=WRITER, sequence=1) == 2
        assert table.changelog() == [(1, INSERT, (1, "a"))]
        assert table.lookup([(9,), (1,)]) == [None, (1, "a")]
        server.stop()


@case()
def d44_a_batch_sent_twice(directory):
    """The second is acknowledged like the first and changes nothing, also after newer ones; the next batch is taken."""
    with Server(directory) as server:
        with server.start().client() as client:
            table = pairs(client)
            assert [table.put([(1, "a")], writer=WRITER, sequence=0) for _ in range(2)] == [1, 1]
            assert table.put([(1, "b")], writer=WRITER, sequence=1) == 3
            assert table.put([(1, "a")], writer=WRITER, sequence=0) == 1
            assert table.lookup([(1,)]) == [(1, "b")]
            assert error_of(lambda: table.put([(1, "d")], writer=WRITER, sequence=3)).code == OUT_OF_ORDER_SEQUENCE
            assert table.lookup([(1,)]) == [(1, "b")]
        server.kill()
        with server.start().client() as client:
            table.client = client
            table.wait()
            assert table.put([(1, "b")], writer=WRITER, sequence=1) == 3
            assert table.put([(1, "c")], writer=WRITER, sequence=2) == 5
            assert table.lookup([(1,)]) == [(1, "c")]
            assert [change[1:] for change in table.changelog()] == [
                (INSERT, (1, "a")), (BEFORE, (1, "a")), (AFTER, (1, "b")), (BEFORE, (1, "b")), (AFTER, (1, "c"))]
        server.stop()


@case()
def d50_partial_updates(directory):
    """A column that is no target keeps its value, and is null in a row that is new, whatever was sent for it."""
    with Server(directory) as server, server.start().client() as client:
        client.create_database("db")
        table = Table(client, "db.t", {"a": "INTEGER", "b": "STRING", "c": "STRING"}, key=["a"])
        table.put([(1, "v1", "ignored")], columns=[0, 1])
        assert table.lookup([(1,)]) == [(1, "v1", None)]
        table.put([(1, "x", "c1")], columns=[0, 2])
        assert table.lookup([(1,)]) == [(1, "v1", "c1")]
        assert [change[1:] for change in table.changelog()][1:] == [(BEFORE, (1, "v1", None)), (AFTER, (1, "v1", "c1"))]
        assert error_of(lambda: table.put([(1, "x", "y")], columns=[1])).code == INVALID_TARGET_COLUMN
        server.stop()


@case()
def d65_prefixes_are_exact(directory):
    """Rows whose first key columns are those asked for, not those whose bytes look alike."""
    with Server(directory) as server, server.start().client() as client:
        client.create_database("db")
        table = Table(client, "db.t", {"k1": "INTEGER", "k2": "STRING", "v": "INTEGER"}, key=["k1", "k2"], bucket_key=["k1"])
        rows = [(1, "a", 1), (1, "ab", 2), (10, "a", 3), (257, "", 4)]
        table.put(rows)
        assert table.prefix_lookup([(1,), (10,), (2,), (257,)]) == [rows[:2], rows[2:3], [], rows[3:]]
        table.put([Gone(1, "a"), (1, "b", 5)])
        assert table.prefix_lookup([(1,)]) == [[(1, "b", 5), (1, "ab", 2)]]  # "b" has the shorter length
        server.stop()


@case()
def d97_row_counts(directory):
    """Right after every kind of put, a restart and a crash. Where rows are not counted that is an error, not a number."""
    with Server(directory) as server:
        with server.start().client() as client:
            table = pairs(client)
            assert table.row_count() == 0
            for rows, count in (([(1, "a"), (2, "b"), (1, "c")], 2), ([(1, "d")], 2), ([Gone(1), Gone(1), Gone(9)], 1),
                                ([(number, "e") for number in range(100)], 100), ([Gone(5), (5, "f"), Gone(6)], 99)):
                table.put(rows)
                assert table.row_count() == count == len(table.first()), (rows, table.row_count())
            wal = pairs(client, "db.wal", properties={"table.changelog.image": "WAL"})
            wal.put([(1, "a")])
            assert error_of(wal.row_count).code == wire.INVALID_TABLE
        for end in (server.stop, server.kill):
            end()
            with server.start().client() as client:
                table.client = wal.client = client
                table.wait()
                wal.wait()
                assert table.row_count() == 99
                assert error_of(wal.row_count).code == wire.INVALID_TABLE
        server.stop()


@case(limit_s=120)
def d53_one_row_for_all(directory):
    """Many clients look up the same keys and want rows inserted: each key gets one row, with one number, which all see."""
    clients, keys = scaled(16, 64), scaled(200, 1000)
    found, failures = [], []
    with Server(directory) as server, server.start().client() as client:
        client.create_database("db")
        columns = {"k": "INTEGER", "id": "BIGINT", "v": "STRING"}
        table = Table(client, "db.t", columns, key=["k"], auto_increment=["id"])

        def ask(number):
            try:
                with server.client(timeout=60) as mine:
                    own = table.with_client(mine)
                    order = list(range(keys))
                    order = order[number:] + order[:number]
                    rows = [row for at in range(0, keys, 50)
                            for row in own.lookup([(key,) for key in order[at:at + 50]], insert=True)]
                    found.append(sorted_rows(rows))
            except Exception as failure:  # pylint: disable=broad-except
                failures.append(failure)

        threads = [threading.Thread(target=ask, args=(number,)) for number in range(clients)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        assert not failures, failures[0]
        assert len(found) == clients and all(rows == found[0] for rows in found)
        assert [row[0] for row in found[0]] == list(range(keys))
        assert len({row[1] for row in found[0]}) == keys and all(row[2] is None for row in found[0])
        assert sorted_rows(table.first()) == found[0] and table.row_count() == keys
        changes = table.changelog()
        assert len(changes) == keys and all(change == INSERT for _, change, _ in changes)
        server.stop()


@case()
def old_clients_and_keys_of_lakes(directory):
    """Clients from before version 1 encode some keys otherwise: they are told so, and would else miss rows."""
    with Server(directory).with_options({"datalake.format": "paimon"}) as server, server.start().client() as client:
        client.create_database("db")
        table = Table(client, "db.t", {"k1": "INTEGER", "k2": "STRING", "v": "INTEGER"}, key=["k1", "k2"], bucket_key=["k1"])
        table.put([(1, "a", 2)], version=1)
        for ask in (lambda: table.put([(1, "a", 3)], version=0), lambda: table.lookup([(1, "a")], version=0),
                    lambda: table.prefix_lookup([(1,)], version=0)):
            assert error_of(ask).code == wire.UNSUPPORTED_VERSION
        assert table.lookup([(1, "a")], version=1) == [(1, "a", 2)]
        server.stop()


def slow_lookup(table, client, *request):
    """How long the slowest lookup but one in a hundred takes, when another client sends this request before each."""
    took = []
    for _ in range(scaled(50, 10_000)):
        client.call(*request)
        begin = time.monotonic()
        assert table.lookup([(1,)]) == [(1, "a")]
        took.append(time.monotonic() - begin)
    return sorted(took)[len(took) * 99 // 100]


@case(limit_s=120)
def d61_a_state_that_can_not_keep_up(directory):
    """Its writers are asked to slow down, then refused with an error that they retry; nobody waits, and other tables are as
    quick as before."""
    slow = {"kv.rocksdb.writebuffer.size": "64kb", "kv.rocksdb.shared-rate-limiter.bytes-per-sec": "64kb"}
    with Server(directory).with_options(slow) as server, server.start().client() as client, server.client() as other:
        busy, calm = pairs(client, "db.busy"), pairs(client, "db.calm").with_client(other)
        calm.put([(1, "a")])
        usual = slow_lookup(calm, client, wire.LIST_DATABASES)
        pressures, slowest = [], 0
        for number in range(100_000):
            batch = busy.batch([(number * 100 + row, f"{number}" * 50) for row in range(100)])
            begin = time.monotonic()
            answer = wire.parse(wire.one(client.call(wire.PUT_KV, busy.put_body({0: batch}, acks=1), 2), 1))
            middle = time.monotonic()
            assert calm.lookup([(1,)]) == [(1, "a")]
            slowest = max(slowest, middle - begin, time.monotonic() - middle)
            if 3 in answer:
                break
            pressures += [struct.unpack("<f", value)[0] for value in answer.get(6, [])]
        assert wire.one(answer, 3) == STORAGE_BACKPRESSURE, answer
        assert pressures and all(0 < pressure < 1 for pressure in pressures), pressures
        assert not full_scale() or slowest < 2, f"one request took {slowest:.1f} s"
        beside = slow_lookup(calm, client, wire.PUT_KV, busy.put_body({0: batch}, acks=1))
        print(f"     99 of 100 lookups take less than {usual * 1e6:.0f} us, {beside * 1e6:.0f} us beside it", flush=True)
        assert not full_scale() or beside < 2 * usual, (beside, usual)
        old = wire.parse(wire.one(client.call(wire.PUT_KV, busy.put_body({0: batch}, acks=1), 1), 1))
        assert wire.one(old, 3) in (None, KV_STORAGE), old  # clients of version 1 don't know the other one
        poll(lambda: 3 not in wire.parse(wire.one(client.call(wire.PUT_KV, busy.put_body({0: batch}, acks=1), 2), 1)),
             "puts are still refused", limit_s=60)
        server.stop()


@case()
def restarts(directory):
    """Rows, columns, partitions and what writers have sent survive an orderly end and kill -9."""
    with Server(directory) as server:
        with server.start().client() as client:
            table = pairs(client, buckets=3)
            for bucket in range(3):
                table.put([(number, f"{bucket}") for number in range(1000)] + [Gone(7)], bucket)
            client.create_database("other")
            days = Table(client, "other.days", {"day": "STRING", "k": "INTEGER", "v": "STRING"}, key=["day", "k"],
                         partition_keys=["day"])
            for day in ("1", "2"):
                client.create_partition("other.days", "day", day)
            partitions = client.partitions("other.days")
            for day, partition in partitions.items():
                days.wait(partition=partition)
                days.put([(day, 1, f"of {day}")], (partition, 0))
        for round_number, end in enumerate((server.kill, server.stop, server.kill)):
            end()
            with server.start().client() as client:
                table.client = days.client = client
                table.wait(3)
                for bucket in range(3):
                    rows = table.first(bucket=bucket)
                    assert len(rows) == 999 + round_number, (round_number, bucket, len(rows))
                    assert table.lookup([(7,), (8,)], bucket) == [None, (8, f"{bucket}")]
                    table.put([(10_000 + round_number, "more")], bucket)
                for day, partition in partitions.items():
                    days.wait(partition=partition)
                    assert days.lookup([(1,)], (partition, 0)) == [(day, 1, f"of {day}")]
        server.stop()


@case()
def dropped_tables_leave_nothing(directory):
    """Neither logs nor states, of tables and of partitions, also when the server was restarted in between."""
    with Server(directory) as server:
        data = pathlib.Path(directory) / "data"
        with server.start().client() as client:
            table = pairs(client, buckets=2)
            for bucket in range(2):
                table.put([(number, "x" * 100) for number in range(1000)], bucket)
            days = Table(client, "db.days", {"day": "STRING", "k": "INTEGER"}, key=["day", "k"], partition_keys=["day"])
            client.create_partition("db.days", "day", "1")
            partition = client.partitions("db.days")["1"]
            days.wait(partition=partition)
            days.put([("1", 1)], (partition, 0))
            states = find(data, "**/kv-*")
            assert len(states) == 3, states
            client.drop_partition("db.days", "day", "1")
            poll(lambda: len(find(data, "**/kv-*")) == 2, "the state of a dropped partition is there")
        server.kill()
        with server.start().client() as client:
            table.client = client
            table.wait(2)
            client.drop_table("db.t")
            client.drop_table("db.days")
            poll(lambda: not find(data, "db/**/*-*"), "files of dropped tables are there")
        server.stop()

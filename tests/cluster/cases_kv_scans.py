"""Scans of primary-key tables: the first rows, and all rows of a moment, in pages. The numbers of the cases are those of reports from
the field."""

import wire
from cases_kv import pairs, sorted_rows
from harness import case, error_of, expect, poll
from rows import Gone, replay
from server import Server

SCANNER_EXPIRED, UNKNOWN_SCANNER, INVALID_SCAN, TOO_MANY_SCANNERS = 66, 67, 68, 69


@case()
def d67_limits_and_added_columns(directory):
    """Exactly as many rows as asked for; rows from before a column was added don't have it."""
    with Server(directory) as server, server.start().client() as client:
        table = pairs(client)
        rows = [(number, f"v{number}") for number in range(100)]
        table.put(rows)
        assert [len(table.first(limit)) for limit in (0, 1, 7, 100, 1000)] == [0, 1, 7, 100, 100]
        assert sorted_rows(table.first()) == rows
        table.add_column("added")
        found = table.first(7)
        assert len(found) == 7 and all(row[2] is None for row in found), found
        assert table.lookup([(5,)]) == [(5, "v5", None)]
        server.stop()


@case()
def d66_scans_show_a_moment(directory):
    """What is written while a scan is open is not in it; with the changelog from its offset on, nothing is missing or twice."""
    with Server(directory) as server, server.start().client() as client, server.client() as other:
        table = pairs(client)
        rows = [(number, "old") for number in range(1000)]
        table.put(rows)
        scan = table.open_scan(batch_bytes=1000)
        assert scan.offset == 1000 and 1 < len(scan.first) < 100, (scan.offset, len(scan.first))
        table.put([(number, "new") for number in range(500, 1500)] + [Gone(1)])
        table.client = other  # any connection may go on
        found = scan.first + scan.rest()
        assert sorted_rows(found) == rows
        later = [change for change in table.changelog() if change[0] >= scan.offset]
        assert sorted_rows(replay(later, table.key_of, found).values()) == sorted_rows(table.first())
        assert error_of(scan.next).code == UNKNOWN_SCANNER
        limited = table.open_scan(batch_bytes=1, limit=3)
        assert len(limited.first + limited.rest()) == 3 and not limited.more
        server.stop()


@case()
def d66_scanners_are_limited(directory):
    """The 201st scanner of the server and the 9th of a bucket are refused; closing one makes room. Buckets without rows
    need none."""
    buckets = 26
    with Server(directory) as server, server.start().client() as client:
        table = pairs(client, buckets=buckets)
        for bucket in range(buckets - 1):
            table.put([(1, "a"), (2, "b")], bucket)
        scans = [table.open_scan(bucket) for bucket in range(buckets - 1) for _ in range(8)]
        assert len(scans) == 200 and all(len(scan.first) == 1 and scan.more for scan in scans)
        assert error_of(lambda: table.open_scan(0)).code == TOO_MANY_SCANNERS
        scans.pop().close()
        empty = table.open_scan(buckets - 1)
        assert (empty.first, empty.more, empty.id, empty.offset) == ([], False, None, 0)
        table.put([(1, "a"), (2, "b")], buckets - 1)
        scans.append(table.open_scan(buckets - 1))
        expect(error_of(lambda: table.open_scan(buckets - 1)).message, "kv.scanner.max-per-server")
        scans.pop().close()
        expect(error_of(lambda: table.open_scan(0)).message, "kv.scanner.max-per-bucket")
        assert all(len(scan.next()) == 1 and not scan.more for scan in scans)
        server.stop()


@case()
def d66_scanners_expire(directory):
    """After a silence longer than kv.scanner.ttl, or when the table is dropped. Calls out of order end a scan, too."""
    options = {"kv.scanner.ttl": "1 s", "kv.scanner.expiration-interval": "50 ms"}
    with Server(directory).with_options(options) as server, server.start().client() as client:
        table = pairs(client)
        table.put([(number, "a") for number in range(5000)])
        silent = table.open_scan()
        server.wait_for(lambda: "closed idle scanner" in server.text(), "keeps a silent scanner")
        assert error_of(silent.next).code == SCANNER_EXPIRED
        hasty = table.open_scan()
        hasty.call += 1
        assert error_of(hasty.next).code == INVALID_SCAN
        assert error_of(hasty.next).code == UNKNOWN_SCANNER
        orphan = table.open_scan()
        client.drop_table("db.t")
        poll(lambda: not goes_on(orphan), "the scan of a dropped table goes on")
        server.stop()


def goes_on(scan):
    try:
        return bool(scan.next())
    except wire.ServerError as error:
        assert error.code == SCANNER_EXPIRED, error
        return False


@case()
def contradictory_scans(directory):
    """Requests that say two things at once, or not enough."""
    with Server(directory) as server, server.start().client() as client:
        table = pairs(client)
        table.put([(1, "a"), (2, "b")])
        bucket = wire.blob(2, wire.number(1, table.id) + wire.number(3, 0))
        call, size, some = wire.number(3, 0), wire.number(4, 100), wire.blob(1, b"0" * 32)
        for body in (call + size, some + bucket + call + size, bucket + call, bucket + call + wire.number(4, 0), bucket + size,
                     bucket + wire.number(3, 1) + size, bucket + wire.number(5, True)):
            answer = client.call(wire.SCAN_KV, body)
            assert wire.one(answer, 1) == INVALID_SCAN and wire.one(answer, 2), (body, answer)
        for scanner in (b"", b"0" * 32, b"ffff" + b"0" * 28, b"\xff" * 40):
            assert wire.one(client.call(wire.SCAN_KV, wire.blob(1, scanner) + call + size), 1) == UNKNOWN_SCANNER
            assert 1 not in client.call(wire.SCAN_KV, wire.blob(1, scanner) + wire.number(5, True))
        server.stop()

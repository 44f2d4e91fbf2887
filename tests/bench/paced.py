"""Appends single rows on a schedule, one request each, so that a slow server is offered the same load as a fast one."""

import concurrent.futures
import statistics
import time

import search_path  # noqa: F401

import wire

ROW, LIMIT_S, FETCH_WAIT_MS = wire.indexed_batch([(1, "x" * 200)]), 60, 500


def acknowledgements(client, count):
    """Returns {offset: time of its acknowledgement}."""
    found = {}
    for _ in range(count):
        offset = wire.base_offset(wire.answer(client.receive()))
        found[offset] = time.monotonic()
    return found


def deliveries(client, table_id, first, count):
    """Follows the bucket, and returns {offset: time of its arrival}."""
    found, offset, end = {}, first, time.monotonic() + LIMIT_S
    while offset < first + count:
        assert time.monotonic() < end, f"read {len(found)} of {count} rows"
        records = client.fetch(table_id, offset, wait_ms=FETCH_WAIT_MS)
        now = time.monotonic()
        for batch in wire.batches_of(records):
            assert ROW.endswith(batch.checked), f"the row at offset {batch.base} differs from the one that was appended"
            found[batch.base], offset = now, batch.next
    return found


def append(cluster, table, rate, seconds, *, follow):
    """Returns the cluster's CPU seconds per row while rows were offered, and the median seconds from the scheduled send.

    That time ends at the acknowledgement, or with `follow` at the arrival at a reader. The table has one bucket.
    """
    with wire.Client(cluster.port, LIMIT_S) as client:
        table_id, ports, leaders = client.whereabouts(table)
    count, body = int(rate * seconds), wire.produce_body(table_id, ROW)
    with (
        concurrent.futures.ThreadPoolExecutor(2) as pool,
        wire.Client(ports[leaders[0]], LIMIT_S) as writer,
        wire.Client(ports[leaders[0]], LIMIT_S) as reader,
    ):
        first = reader.offset(table_id, wire.LATEST)
        waits = [pool.submit(acknowledgements, writer, count)]
        if follow:
            waits.append(pool.submit(deliveries, reader, table_id, first, count))
        before, began = cluster.cpu_s(), time.monotonic()
        for number in range(count):
            writer.send(wire.PRODUCE_LOG, body)
            time.sleep(max(began + (number + 1) / rate - time.monotonic(), 0))
        used = cluster.cpu_s() - before
        for wait in waits:
            times = wait.result()
            assert sorted(times) == list(range(first, first + count)), f"expected {count} rows from offset {first}"
    return used / count, statistics.median(moment - began - (offset - first) / rate for offset, moment in times.items())

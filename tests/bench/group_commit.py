#!/usr/bin/env python3
"""Latency of one acknowledged request to 1 and to 64 buckets with strom.log.sync-before-ack, on the disk of $TMPDIR."""

import argparse
import contextlib
import statistics
import tempfile
import time

import search_path  # noqa: F401

import comparison
import page
import paired

import wire
from server import BINARY, Server

REQUESTS = 200
BUCKETS = (1, 64)


def median_ms(client, table, buckets):
    batch = wire.blob(3, wire.indexed_batch([(1, "row")]))
    parts = b"".join(wire.blob(4, wire.number(2, bucket) + batch) for bucket in range(buckets))
    body = wire.number(1, -1) + wire.number(2, table) + wire.number(3, 10_000) + parts
    times = []
    for _ in range(REQUESTS):
        begin = time.perf_counter()
        client.send(wire.PRODUCE_LOG, body)
        response = client.receive()
        times.append(time.perf_counter() - begin)
        for bucket in wire.answer(response)[1]:
            wire.bucket_answer(bucket, error=3)
    return 1000 * statistics.median(times)


@contextlib.contextmanager
def running(binary):
    """Yields a function that runs one slice on a new server."""
    with tempfile.TemporaryDirectory(prefix="strom-bench.") as directory, Server(directory) as server:
        server.binary = binary
        with server.with_options({"strom.log.sync-before-ack": "true"}).start().client() as client:
            client.create_database("bench")
            table = client.new_table("bench.rows", buckets=max(BUCKETS))
            yield lambda: {buckets: median_ms(client, table, buckets) for buckets in BUCKETS}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    comparison.add_options(parser, write=False)
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        binaries = dict.fromkeys(paired.SIDES, BINARY) | {paired.PEER: options.baseline or BINARY}
        slices = {side: stack.enter_context(running(binary)) for side, binary in binaries.items()}
        samples = paired.take_rounds(lambda side: slices[side](), options.rounds)
    for buckets in BUCKETS:
        found = paired.compare(samples, buckets, more_is_better=False)
        print(f"buckets={buckets}: p50 {found.strom:.2f} ms, control {page.ratio_text(found.control)}")
        if options.baseline:
            print(f"  baseline {found.peer:.2f} ms, ratio {page.ratio_text(found.estimate)}")


if __name__ == "__main__":
    main()

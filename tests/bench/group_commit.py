#!/usr/bin/env python3
"""Latency of one acknowledged request to 1 and to 64 buckets with strom.log.sync-before-ack, on the disk of $TMPDIR."""

import statistics
import tempfile
import time

import search_path  # noqa: F401

import wire
from server import Server

REQUESTS = 200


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


def main():
    for threads in (0, 32):
        options = {"strom.log.sync-before-ack": "true", "strom.log.sync-threads": str(threads)}
        with (
            tempfile.TemporaryDirectory(prefix="strom-bench.") as directory,
            Server(directory).with_options(options).start() as server,
            server.client() as client,
        ):
            client.create_database("bench")
            table = client.new_table("bench.rows", buckets=64)
            one, many = (median_ms(client, table, buckets) for buckets in (1, 64))
        print(f"strom.log.sync-threads={threads}: {one:.2f} ms to 1 bucket, {many:.2f} ms to 64, ratio {many / one:.1f}")


if __name__ == "__main__":
    main()

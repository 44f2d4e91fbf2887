"""pyfluss_topic.py BOOTSTRAP TOPIC: prints the numbers that pyfluss reads: whole, projected, and the last two."""

import asyncio
import json
import os
import sys

import fluss


async def main(bootstrap, name):
    connection = await fluss.FlussConnection.create(fluss.Config({"bootstrap.servers": bootstrap}))
    table = await connection.get_table(fluss.TablePath("kafka", name))
    results = []
    for scan in (table.new_scan(), table.new_scan().project_by_name(["value"])):
        scanner = await scan.create_record_batch_log_scanner()
        scanner.subscribe(0, fluss.EARLIEST_OFFSET)
        results.append(await scanner.to_arrow())
    bucket = fluss.TableBucket(table.get_table_info().table_id, 0)
    results.append(await table.new_scan().limit(2).create_bucket_batch_scanner(bucket).to_arrow())
    print(json.dumps([[json.loads(value)["n"] for value in rows.column("value").to_pylist()] for rows in results]), flush=True)
    os._exit(0)  # The client's threads can abort the interpreter's own shutdown.


asyncio.run(main(*sys.argv[1:]))

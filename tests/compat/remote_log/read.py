"""read.py BOOTSTRAP TABLE COUNT OFFSET [COLUMN]: prints COUNT rows of bucket 0 as pyfluss scans them, as `offset values`."""

import asyncio
import os
import sys

import fluss


async def main(bootstrap, name, count, offset, column=None):
    connection = await fluss.FlussConnection.create(fluss.Config({"bootstrap.servers": bootstrap}))
    scan = (await connection.get_table(fluss.TablePath("fluss", name))).new_scan()
    scanner = await (scan.project_by_name([column]) if column else scan).create_log_scanner()
    scanner.subscribe(0, int(offset))
    remaining = int(count)
    while remaining > 0:
        records = await scanner.poll(200)
        for bucket in records.buckets():
            for record in records.records(bucket):
                print(record.offset, *record.row.values())
                remaining -= 1
    await connection.close()
    sys.stdout.flush()
    os._exit(0)  # the client's threads can abort the interpreter's own shutdown


asyncio.run(main(*sys.argv[1:]))

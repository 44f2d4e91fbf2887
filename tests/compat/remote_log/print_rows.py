"""print_rows.py BOOTSTRAP TABLE COUNT SINCE_MS [COLUMN...]: prints COUNT rows of bucket 0 as comma-separated values.

The scan starts at the first batch with that commit timestamp or a later one; 0 is the earliest offset.
"""

import asyncio
import os
import sys

import fluss
import pyarrow as pa


def cells(column):
    values = column.cast(pa.timestamp("ms")).cast(pa.int64()) if pa.types.is_timestamp(column.type) else column
    return values.cast(pa.string()).fill_null("null").to_pylist()


async def main(bootstrap, name, count, since, *columns):
    connection = await fluss.FlussConnection.create(fluss.Config({"bootstrap.servers": bootstrap}))
    path = fluss.TablePath("fluss", name)
    scan = (await connection.get_table(path)).new_scan()
    scanner = await (scan.project_by_name(list(columns)) if columns else scan).create_record_batch_log_scanner()
    start = fluss.OffsetSpec.timestamp(int(since)) if int(since) else fluss.OffsetSpec.earliest()
    scanner.subscribe(0, (await connection.get_admin().list_offsets(path, [0], start))[0])
    remaining = int(count)
    while remaining > 0:
        rows = await scanner.poll_arrow(200)
        sys.stdout.writelines(",".join(row) + "\n" for row in zip(*map(cells, rows.columns), strict=True))
        remaining -= rows.num_rows
    await connection.close()
    sys.stdout.flush()
    os._exit(0)  # the client's threads can abort the interpreter's own shutdown


asyncio.run(main(*sys.argv[1:]))

"""pyfluss_copy_keys.py BOOTSTRAP SOURCE:ROWS:TARGET...: writes the rows of each log table SOURCE to TARGET, and prints how many
of their keys it has found there before. All columns but the last are the key."""

import asyncio
import os
import sys

import fluss


async def copy(source, count, target):
    scanner = await source.new_scan().create_log_scanner()
    scanner.subscribe(0, fluss.EARLIEST_OFFSET)
    rows, found = [], []
    while len(rows) < count:
        rows += [list(record.row.values()) for record in await scanner.poll(100)]
    if target.has_primary_key():
        found = await asyncio.gather(*(target.new_lookup().create_lookuper().lookup(row[:-1]) for row in rows))
        write = target.new_upsert().create_writer().upsert
    else:
        write = target.new_append().create_writer().append
    for handle in [write(row) for row in rows]:
        await handle.wait()
    return sum(row is not None for row in found)


async def main(bootstrap, *jobs):
    connection = await fluss.FlussConnection.create(fluss.Config({"bootstrap.servers": bootstrap}))
    for source, count, target in (job.split(":") for job in jobs):
        tables = [await connection.get_table(fluss.TablePath("fluss", name)) for name in (source, target)]
        print(await copy(tables[0], int(count), tables[1]), flush=True)
    os._exit(0)  # the client's threads can abort the interpreter's own shutdown


asyncio.run(main(*sys.argv[1:]))

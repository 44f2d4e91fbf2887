"""evolve.py BOOTSTRAP: pyfluss table handles that take one command per line from stdin, and print one line for each.

    open HANDLE TABLE                    opens the table on a new connection
    rows HANDLE COUNT [COLUMN...]        the first COUNT records of bucket 0, as `a,b;a,b`
    batches HANDLE COUNT [COLUMN...]     the same through Arrow batches
    limit HANDLE COUNT [COLUMN...]       a limit scan
    lookup HANDLE KEY
    write HANDLE INTEGER...              appends or upserts one row

A command that fails prints `error` and the reason.
"""

import asyncio
import os
import sys

import fluss

LIMIT_S = 20


def cell(value):
    return "null" if value is None else value.hex() if isinstance(value, bytes) else str(value)


def render(rows):
    return ";".join(",".join(map(cell, row.values())) for row in rows)


async def read(table, command, count, columns):
    scan = table.new_scan().project_by_name(columns) if columns else table.new_scan()
    if command == "limit":
        scanner = scan.limit(count).create_bucket_batch_scanner(fluss.TableBucket(table.get_table_info().table_id, 0))
        return (await scanner.to_arrow()).to_pylist()
    scanner = await (scan.create_log_scanner() if command == "rows" else scan.create_record_batch_log_scanner())
    scanner.subscribe(0, fluss.EARLIEST_OFFSET)
    if command == "batches":
        found = await scanner.to_arrow()
        found.validate(full=True)
        return found.to_pylist()[:count]
    rows = []
    while len(rows) < count:
        records = await scanner.poll(100)
        rows += [record.row for bucket in records.buckets() for record in records.records(bucket)]
    return rows[:count]


async def run(handles, command, name, *words):
    if command == "open":
        connection = await fluss.FlussConnection.create(fluss.Config({"bootstrap.servers": sys.argv[1]}))
        handles[name] = connection, await connection.get_table(fluss.TablePath("fluss", words[0]))
        return "ok"
    table = handles[name][1]
    if command == "lookup":
        return render([await table.new_lookup().create_lookuper().lookup([int(words[0])])])
    if command != "write":
        return render(await read(table, command, int(words[0]), list(words[1:])))
    row = [int(word) for word in words]
    keyed = table.has_primary_key()
    await (table.new_upsert().create_writer().upsert(row) if keyed else table.new_append().create_writer().append(row)).wait()
    return "ok"


async def main():
    handles = {}
    for line in sys.stdin:
        try:
            result = await asyncio.wait_for(run(handles, *line.split()), LIMIT_S)
        except Exception as error:
            result = "error " + " ".join(f"{type(error).__name__} {error}".split())
        print(result, flush=True)
    os._exit(0)  # the client's threads can abort the interpreter's own shutdown


asyncio.run(main())

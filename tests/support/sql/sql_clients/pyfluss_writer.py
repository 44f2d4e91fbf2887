"""Writes with pyfluss. The arguments are the server, and a JSON list of [operation, table, rows]."""

import asyncio
import json
import os
import sys

import fluss


async def main():
    connection = await fluss.FlussConnection.create(fluss.Config({"bootstrap.servers": sys.argv[1]}))
    for operation, name, rows in json.loads(sys.argv[2]):
        table = await connection.get_table(fluss.TablePath("fluss", name))
        writer = (table.new_append() if operation == "append" else table.new_upsert()).create_writer()
        for row in rows:
            getattr(writer, operation)(row)
        await writer.flush()
    os._exit(0)  # the client's threads can abort the interpreter's own shutdown


asyncio.run(main())

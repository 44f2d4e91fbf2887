"""pyfluss_driver.py BOOTSTRAP CALLS: runs a JSON list of [operation, table, argument] on one connection, and prints a line of
JSON for each: its result, or the error's message."""

import asyncio
import json
import os
import sys

import fluss
import pandas as pd

pd.options.future.infer_string = False  # pyfluss refuses the large strings of pandas 3.


async def call(table, operation, argument):
    if operation in ("lookup", "prefix"):
        lookup = table.new_lookup() if operation == "lookup" else table.new_lookup().lookup_by(list(argument[0]))
        return await asyncio.gather(*(lookup.create_lookuper().lookup(key) for key in argument))
    writer = (table.new_upsert() if operation == "upsert" else table.new_append()).create_writer()
    if operation == "frames":
        for columns in argument:
            writer.write_pandas(pd.DataFrame(columns))
        await writer.flush()
    else:
        for handle in [getattr(writer, operation)(row) for row in argument]:
            await handle.wait()
    return "ok"


async def main(bootstrap, calls):
    connection = await fluss.FlussConnection.create(fluss.Config({"bootstrap.servers": bootstrap}))
    for operation, name, argument in json.loads(calls):
        try:
            result = await call(await connection.get_table(fluss.TablePath("fluss", name)), operation, argument)
        except fluss.FlussError as error:
            result = str(error)
        print(json.dumps(result), flush=True)
    os._exit(0)  # the client's threads can abort the interpreter's own shutdown


asyncio.run(main(*sys.argv[1:]))

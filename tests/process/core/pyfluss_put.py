"""pyfluss_put.py BOOTSTRAP TABLE upsert|delete KEY...: writes each key of a (k STRING, v STRING) table with pyfluss, and
prints `ok` or the error."""

import asyncio
import os
import sys

import fluss


async def main(bootstrap, name, action, *keys):
    connection = await fluss.FlussConnection.create(fluss.Config({"bootstrap.servers": bootstrap}))
    writer = (await connection.get_table(fluss.TablePath("fluss", name))).new_upsert().create_writer()
    for key in keys:
        try:
            await (writer.upsert([key, "python"]) if action == "upsert" else writer.delete([key])).wait()
            print("ok")
        except fluss.FlussError as error:
            print(str(error).replace("\n", " "))
    sys.stdout.flush()
    os._exit(0)  # the client's threads can abort the interpreter's own shutdown


asyncio.run(main(*sys.argv[1:]))

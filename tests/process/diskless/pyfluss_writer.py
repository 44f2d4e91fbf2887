"""pyfluss_writer.py BOOTSTRAP TABLE: writes the keys of each input line to a (k INT, v STRING) table with one pyfluss writer, and
prints `ok` or the error."""

import asyncio
import sys

import fluss


async def main(bootstrap, name):
    connection = await fluss.FlussConnection.create(fluss.Config({"bootstrap.servers": bootstrap}))
    table = await connection.get_table(fluss.TablePath("fluss", name))
    write = table.new_upsert().create_writer().upsert if table.has_primary_key() else table.new_append().create_writer().append
    for line in sys.stdin:
        try:
            for handle in [write([int(key), f"v{key}"]) for key in line.split()]:
                await handle.wait()
            print("ok", flush=True)
        except fluss.FlussError as error:
            print(str(error).replace("\n", " "), flush=True)


asyncio.run(main(*sys.argv[1:]))

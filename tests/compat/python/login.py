"""login.py BOOTSTRAP TABLE [USER PASSWORD]: appends a row (k INT, v STRING) to a log table, and reads bucket 0."""

import asyncio
import os
import sys

import fluss


async def main(bootstrap, name, user=None, password=None):
    settings = {"bootstrap.servers": bootstrap}
    if user is not None:
        settings |= {"security.protocol": "sasl", "security.sasl.username": user, "security.sasl.password": password}
    connection = await fluss.FlussConnection.create(fluss.Config(settings))
    table = await connection.get_table(fluss.TablePath("fluss", name))
    writer = table.new_append().create_writer()
    writer.append({"k": 1, "v": "one"})
    await writer.flush()
    scanner = await table.new_scan().create_record_batch_log_scanner()
    scanner.subscribe(0, 0)
    while (await scanner.poll_arrow(200)).num_rows == 0:
        pass


try:
    asyncio.run(main(*sys.argv[1:]))
except fluss.FlussError as error:
    print(error, file=sys.stderr, flush=True)
    os._exit(1)
print("wrote and read", flush=True)
os._exit(0)  # the client's threads can abort the interpreter's own shutdown

"""One order in a primary-key table: placed, paid and shipped. A lookup finds how it is, the changelog how it came to be so."""

import fluss
import pyarrow as pa

TABLE = "orders"
SCHEMA = pa.schema(
    [
        pa.field("order_id", pa.int32(), nullable=False),
        pa.field("item", pa.string()),
        pa.field("state", pa.string()),
    ]
)
STATES = ["placed", "paid", "shipped"]


async def write(connection, database, lake=None):
    """Writes the order into a new table, whatever there was. With `lake` properties, an existing table is kept."""
    admin, path = connection.get_admin(), fluss.TablePath(database, TABLE)
    if lake and await admin.table_exists(path):
        return
    await admin.drop_table(path, ignore_if_not_exists=True)
    schema = fluss.Schema(SCHEMA, primary_keys=["order_id"])
    await admin.create_table(path, fluss.TableDescriptor(schema, bucket_count=1, properties=lake or {}))
    writer = (await connection.get_table(path)).new_upsert().create_writer()
    for state in STATES:
        await writer.upsert({"order_id": 1, "item": "model aeroplane", "state": state}).wait()


async def read(connection, database):
    """The order, and each change of it: (+I, -U, +U, …, its row)."""
    table = await connection.get_table(fluss.TablePath(database, TABLE))
    order = await table.new_lookup().create_lookuper().lookup({"order_id": 1})
    end = (await connection.get_admin().list_offsets(table.get_table_path(), [0], fluss.OffsetSpec.latest()))[0]
    scanner = await table.new_scan().create_log_scanner()
    scanner.subscribe(0, fluss.EARLIEST_OFFSET)
    changes = []
    while not changes or changes[-1].offset + 1 < end:
        changes += await scanner.poll(200)
    return order, [(change.change_type.short_string(), change.row) for change in changes]

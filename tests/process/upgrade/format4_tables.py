"""The history of fixtures/format-4-tables*.tar.xz. Played without a server, it yields the expected contents.

It describes stored bytes, so its commands and values must not change.
"""

import types

import cli
from format2 import change, rows
from format3 import CENTURY_MS
from format3_tables import create, evolve, fill
from format4 import VAULT, tablets
from harness import find, poll
from indexed import await_complete
from kafka_clients import LIMIT_S
from lake import FORMATS
from short_writers import first_batches

OPTIONS = {"strom.lake.tiering": "builtin"}
KEEP_ROWS = "'table.log.ttl' = '36500d'"
INDEXES = {"table.index.by_name": "name", "table.index.by_amount": "amount,name"}
# Each column of the table `typed` has an index. Its row 1 has the first literal, and its row 2 the second.
TYPED = {
    "BOOLEAN": ("true", "false"),
    "SMALLINT": ("-7", "7"),
    "DECIMAL(9, 2)": ("-12.50", "0.01"),
    "DECIMAL(30, 4)": ("12345678901234567890.1234", "-1.0000"),
    "DATE": ("DATE '1960-01-02'", "DATE '2025-01-01'"),
    "TIMESTAMP(6)": ("TIMESTAMP '2020-01-02 03:04:05.123456'", "TIMESTAMP '2020-01-02 03:04:05.123457'"),
    "BLOB": ("'\\xFF\\x00'::BLOB", "'secondary index'::BLOB"),
}
STATEMENTS = [
    f"CREATE TABLE typed (id INT PRIMARY KEY, {', '.join(f'c{n} {kind}' for n, kind in enumerate(TYPED))}) WITH ({KEEP_ROWS})",
    *(f"INSERT INTO typed VALUES ({row + 1}, {', '.join(pair[row] for pair in TYPED.values())})" for row in range(2)),
    *(f"CREATE INDEX c{n} ON typed (c{n})" for n in range(len(TYPED))),
    "CREATE TABLE parcels (id INT PRIMARY KEY, status TEXT, status_at INT, depot TEXT, depot_at INT) "
    f"WITH ({KEEP_ROWS}, 'fields.status_at.sequence-group' = 'status', 'fields.depot_at.sequence-group' = 'depot')",
    "INSERT INTO parcels (id, status, status_at) VALUES (1, 'delivered', 20)",
    "INSERT INTO parcels VALUES (1, 'shipped', 10, 'Oslo', 5)",
    "ALTER TABLE parcels RENAME depot TO place",
    'CREATE VIEW titled (n, "größe") AS SELECT id, amount FROM orders WHERE title IS NOT NULL',
    "CREATE VIEW reports.total AS SELECT count(*) AS orders, max(n) AS last FROM fluss.titled",
]
# Each of these has appended one row to the table `writers`, which has evicted all but the last few.
WRITERS = range(1001, 1009)
# The writer tiers only on demand, and no snapshot expires.
LAKE = {"table.datalake.enabled": "true", "table.datalake.freshness": "36500d"}


def run(server, *arguments):
    if server:
        cli.strom(server, *arguments)


def execute(server, *statements):
    run(server, "sql", "--write", ";".join(statements))


def play_merged(server):
    """Each backup makes a remote segment, and most are then merged."""

    def are_merged():
        run(server, "backup", "now")  # Deletions wait for checkpoints.
        return len(find(".", "remote/log/fluss/merged-*/**/*.log")) < 10

    table = create(server, "merged", 1, {})
    for number in range(20):
        table.write(rows(table, [number], "merged"))
        run(server, "backup", "now")
    if server:
        poll(are_merged, "the small segments stay", LIMIT_S, 0.2)
    return table


def play_lake(server, lake_format):
    """A removal has taken the rows with the IDs 6 and 7 from the lake, but not from the log.

    An earlier table of that name was dropped, so its lake table has moved aside. Returns that one too.
    """
    properties = LAKE | {"table.datalake.format": lake_format}
    if lake_format == "iceberg":
        properties["iceberg.history.expire.max-snapshot-age-ms"] = CENTURY_MS
    earlier = create(server, lake_format, 1, properties, keyed=True)
    fill(earlier)
    earlier.sync()
    run(server, "table", "drop", lake_format)
    table = create(server, lake_format, 1, properties)
    fill(table)
    table.sync()
    execute(server, f"DELETE FROM {lake_format} WHERE id IN (6, 7)")
    table.expire([6, 7])
    table.tiered = table.rows()
    return table, earlier


def play_dropped(server):
    """The last one was dropped with its database."""
    run(server, "database", "create", "gone")
    tables = [create(server, "events", 1, {}, partitioned=True), create(server, "gone.stock", 1, INDEXES, keyed=True)]
    for table in tables:
        fill(table)
    run(server, "table", "drop", "events")
    run(server, "database", "drop", "gone", "--cascade")
    return tables


def play(server=None, until_copy=False):
    """Returns the `live` and the `dropped` tables, and the `replaced` lake tables."""
    orders = create(server, "orders", 2, INDEXES, keyed=True)
    fill(orders)
    evolve(orders)
    run(server, "database", "create", "reports")
    execute(server, *STATEMENTS)
    if server:
        with server.coordinator.client() as client:
            client.create_table("fluss.writers", properties={"table.log.ttl": "36500d"})
            table_id, leader = client.table_id("fluss.writers"), client.whereabouts("fluss.writers").leaders[0]
        with tablets(server)[leader].client() as client:
            client.wait_until_served(table_id)
            client.produce(table_id, first_batches(WRITERS))
    lakes, replaced = zip(*(play_lake(server, lake_format) for lake_format in FORMATS), strict=True)
    tables = types.SimpleNamespace(live=[orders, play_merged(server), *lakes], dropped=play_dropped(server), replaced=replaced)
    run(server, "backup", "copy", VAULT)
    if not until_copy:
        for table in tables.live:
            change(table, "tail", insert=range(36, 42), update=[4, 20], delete=[13, 21])
    if server:
        await_complete(server, "orders")
    return tables

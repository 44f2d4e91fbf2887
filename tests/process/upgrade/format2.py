"""The history of fixtures/format-2.tar.xz, which format2_writer.py played against the release of commit 1d96b60.

Played without a server, it yields the expected contents. It describes stored bytes, so its commands and values must not change.
"""

from table_model import TableModel
from upgrade_archive import FIXTURES, REMOTE

FIXTURE = FIXTURES / "format-2.tar.xz"
DAY_MS = 86_400_000
# The server's clock is a file, so retention and row TTL do not depend on the day on which the tests run.
FIRST_DAY_MS = 1_735_689_600_000  # 2025-01-01
LAST_DAY_MS = FIRST_DAY_MS + DAY_MS

ADMIN = {"STROM_USER": "admin", "STROM_PASSWORD": "admin-secret"}
OPTIONS = {
    "remote.data.dir": REMOTE,
    "log.segment.file-size": "1kb",
    "security.protocol.map": "FLUSS:SASL",
    "security.sasl.plain.credentials": "admin:admin-secret",
    "authorizer.enabled": "true",
    "super.users": "User:admin",
}
PASSWORDS = {"reader": "reader-secret", "writer": "writer-sécret", "remote": "remote-secret"}
REVOKED_PASSWORDS = {"writer": "replaced-secret", "dropped": "dropped-secret"}
ACLS = [
    ["--principal", "reader", "--operation", "read", "--database", "shop"],
    ["--principal", "writer", "--operation", "write", "--table", "shop.arrow"],
    ["--principal", "remote", "--operation", "all", "--cluster", "--host", "192.0.2.1"],
    ["--principal", "*", "--operation", "read", "--table", "shop.indexed"],
]

COLUMNS = {"id": "BIGINT", "name": "STRING", "legacy": "STRING", "amount": "INT"}
EVOLVING = {"strom.schema.layout-changes": "true", "table.log.tiered.local-segments": 1, "table.log.ttl": "36500d"}
LAKE = {"table.datalake.enabled": "true", "table.datalake.freshness": "1d", "table.datalake.release-log-after": "1h"}
ROW_TTL_MS = 3 * DAY_MS


def rows(table, ids, label, **fixed):
    """Returns rows in the table's current schema. The values of a widened column do not fit its old type."""

    def value(column, kind, i):
        if column == "id":
            return i
        if column == "region":
            return "gone" if i < 2 else "apac" if 30 <= i < 40 else "eu"
        if i % 7 == 6:
            return None
        return {"STRING": f"{label} {column} {i} ü", "INT": -i * len(label), "BIGINT": 2**40 + i * len(label)}[kind]

    return [{column: value(column, kind, i) for column, kind in table.columns.items()} | fixed for i in ids]


def change(table, label, insert, update, delete):
    """Only a primary-key table gets the updates and deletes."""
    table.write(rows(table, [*insert, *(update if table.keyed else ())], label))
    if table.keyed:
        table.delete(delete)


def create_evolving_tables(server):
    def create(name, buckets, properties, **kind):
        return TableModel(server, name, COLUMNS, "--buckets", buckets, properties=EVOLVING | properties, **kind)

    tables = [create(f"shop.{name}", 1, {"table.log.format": name}) for name in ("arrow", "indexed", "compacted")]
    tables.append(create("shop.orders", 2, {}, keyed=True))
    # The start of this changelog is deleted, so only a snapshot can rebuild the table.
    tables.append(create("shop.stock", 1, {"table.log.ttl": "1h"}, keyed=True))
    tables.append(create("shop.rescaled", 2, {}, keyed=True, partitioned=True))
    for lake_format in ("paimon", "iceberg"):
        lake = LAKE | {"table.datalake.format": lake_format}
        tables.append(create(f"lake.{lake_format}_log", 1, lake))
        tables.append(create(f"lake.{lake_format}_keyed", 2, lake, keyed=True))
        tables.append(create(f"lake.{lake_format}_log_parts", 1, lake, partitioned=True))
        tables.append(create(f"lake.{lake_format}_keyed_parts", 1, lake, keyed=True, partitioned=True))
    return tables


def create_expiring_tables(server):
    ttl = {"table.kv.ttl": f"{ROW_TTL_MS}ms", "table.log.ttl": "1h"}
    by_commit_time = TableModel(server, "shop.sessions", {"id": "BIGINT", "name": "STRING"}, keyed=True, properties=ttl)
    ttl["table.kv.ttl.time-column"] = "seen"
    return by_commit_time, TableModel(server, "shop.tokens", {"id": "BIGINT", "seen": "BIGINT"}, keyed=True, properties=ttl)


def play(server=None, settle=lambda tables, now_ms: None):
    """Returns the tables by name. `settle` takes KV snapshots, sets the clock, and waits for log uploads and retention."""
    evolving = create_evolving_tables(server)
    sessions, tokens = create_expiring_tables(server)
    tables = {table.name: table for table in [*evolving, sessions, tokens]}
    lakes = [table for table in evolving if table.lake_format]

    # The rows of the first day have the first schema. Those of the lake's log tables and dropped partitions leave the server.
    for table in evolving:
        table.write(rows(table, range(12), "first"))
        change(table, "second", insert=range(12, 20), update=[2, 3], delete=[4, 5])
    for i in range(6):  # Several batches close a segment, so that the changelog loses its start.
        sessions.write(rows(sessions, [i], "first"))
    seen = [FIRST_DAY_MS - ROW_TTL_MS + 1, FIRST_DAY_MS, LAST_DAY_MS, None]
    tokens.write([{"id": i, "seen": time_ms} for i, time_ms in enumerate(seen)])
    for table in lakes:
        table.sync()
        if table.partitioned:
            table.drop_partition("gone")
        if not table.keyed:
            table.leave_to_lake(list(table.held))
    tokens.expire([0])
    settle(tables, LAST_DAY_MS)

    # These rows are in the KV snapshots and the lake, and still in the log.
    for name in ("shop.rescaled", "lake.paimon_keyed_parts"):
        tables[name].rescale(3)
    for table in evolving:
        table.alter(add={"note": "STRING"}, rename={"name": "title"}, drop=["legacy"], widen={"amount": "BIGINT"})
        change(table, "evolved", insert=range(20, 36), update=[3, 7], delete=[8, 9])
    sessions.write(rows(sessions, [4, 6], "renewed"))
    for table in lakes:
        table.sync()
    settle(tables, LAST_DAY_MS)

    # These rows are only in the log's tail and the KV stores. One of them has a key that was deleted.
    for table in evolving:
        change(table, "tail", insert=range(36, 42), update=[4, 10, 20, 30], delete=[11, 21, 31])
    sessions.write(rows(sessions, [5, 7], "tail"))
    return tables

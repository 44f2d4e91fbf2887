"""The histories of the tables in the archives that format3_release_writer.py wrote.

Played without a server, they yield the expected contents. They describe stored bytes, so their values must not change.
"""

from cli import scan
from format2 import COLUMNS, EVOLVING, change, rows
from format3 import CENTURY_MS
from table_model import TableModel

DISKLESS = {"table.storage": "object"}
# The writer tiers only on demand, no snapshot expires, and deleted rows stay in their data files.
ICEBERG = {
    "table.datalake.enabled": "true",
    "table.datalake.format": "iceberg",
    "table.datalake.freshness": "36500d",
    "table.datalake.auto-compaction": "false",
    "iceberg.history.expire.max-snapshot-age-ms": CENTURY_MS,
    "iceberg.strom.rewrite-deleted-percent": 100,
}
VERSION_3 = {"iceberg.format-version": 3}

# The diskless topic has these records of format3.click(). An idempotent producer wrote them.
DISKLESS_TOPIC, CONSOLIDATED_CLICKS, WAL_CLICKS = "clicks", range(5), range(5, 9)


def create(server, name, buckets, properties, **kind):
    return TableModel(server, name, COLUMNS, "--buckets", buckets, properties=EVOLVING | properties, **kind)


def fill(table):
    table.write(rows(table, range(12), "first"))
    change(table, "second", insert=range(12, 20), update=[2, 3], delete=[4, 5])


def evolve(table):
    table.alter(add={"note": "STRING"}, rename={"name": "title"}, drop=["legacy"], widen={"amount": "BIGINT"})
    change(table, "evolved", insert=range(20, 36), update=[3, 7], delete=[8, 9])


def play_replicated(server=None):
    tables = [create(server, "events", 2, {}), create(server, "orders", 1, {}, keyed=True, partitioned=True)]
    for table in tables:
        fill(table)
        evolve(table)
    return tables


def play_diskless(server=None, consolidate=lambda: None):
    """What follows `consolidate` is only in write-ahead objects: a schema's rows, a partition and the table `recent`."""
    tables = [create(server, "events", 1, DISKLESS, partitioned=True), create(server, "orders", 2, DISKLESS, keyed=True)]
    for table in tables:
        fill(table)
    consolidate()
    for table in tables:
        evolve(table)
    recent = create(server, "recent", 1, DISKLESS, keyed=True)
    fill(recent)
    return [*tables, recent]


def play_iceberg(server=None):
    """The table `upgraded` starts in version 2, so it has position delete files as well as deletion vectors."""
    layout = {"table.datalake.partition-by": "day(__timestamp)", "table.datalake.sort-by": "id DESC"}
    upgraded = create(server, "upgraded", 1, ICEBERG, keyed=True, partitioned=True)
    vectors = create(server, "vectors", 2, ICEBERG | VERSION_3, keyed=True)
    tables = [upgraded, vectors, create(server, "daily", 1, ICEBERG | VERSION_3 | layout)]
    for table in tables:
        fill(table)
        table.sync()
        change(table, "third", insert=[50], update=[0, 10], delete=[11])
        table.sync()
    upgraded.set_properties(VERSION_3)
    for table in tables:
        evolve(table)
        table.sync()
        change(table, "tail", insert=range(36, 42), update=[4, 20], delete=[13, 21])
    return tables


def keep_writing(server, tables):
    """Adds rows, and changes some that the release wrote."""
    for table in tables:
        table.server = server
        change(table, "upgraded", insert=range(100, 110), update=[2, 5, 14], delete=[3, 15])


def by_id(found):
    return sorted(found, key=lambda row: row["id"])


def assert_rows(server, tables):
    for table in tables:
        assert by_id(scan(server, table.name)) == by_id(table.rows()), table.name
        if table.keyed:
            assert by_id(scan(server, table.name, "--changelog")) == by_id(table.changelog), table.name

"""The tables in fixtures/format-1.tar.gz, a data directory written by the first release (commit da6734f).

That release wrote the fixture with:  STROM_BIN=OLD_BINARY python3 tests/process/upgrade/format1.py
"""

import tempfile

import search_path  # noqa: F401

from cli import strom, write
from harness import find, poll
from server import Server
from upgrade_archive import FIXTURES, REMOTE, pack, refuse_to_overwrite

FIXTURE = FIXTURES / "format-1.tar.gz"
OPTIONS = {"remote.data.dir": REMOTE, "log.segment.file-size": "2kb"}
COLUMNS = ["--column", "id BIGINT", "--column", "name STRING"]
KEPT = [*COLUMNS, "--set", "table.log.ttl=36500d"]


def rows(ids, name="row", **more):
    return [{"id": i, "name": f"{name} {i} ü", **more} for i in ids]


EXPECTED = {
    "shop.arrow": rows(range(60), extra=None) + rows(range(60, 70), extra=7),
    "shop.indexed": rows(range(30)),
    "shop.compacted": rows(range(30)),
    "shop.regions": rows(range(20), region="eu") + rows(range(20, 30), region="us"),
    "shop.orders": rows(range(10), "updated") + rows(range(10, 40)) + rows(range(50, 60), "after the snapshot"),
    "shop.stock": rows(range(200)),  # the start of its changelog is deleted, so only a snapshot can rebuild it
}
ORDER_CHANGES = 50 + 2 * 10 + 10 + 10


def write_log_tables(server):
    for log_format in ("arrow", "indexed", "compacted"):
        table = f"shop.{log_format}"
        strom(server, "table", "create", table, *KEPT, "--buckets", 2, "--set", f"table.log.format={log_format}")
        for first in range(0, 60 if log_format == "arrow" else 30, 5):
            write(server, "append", table, rows(range(first, first + 5)))
    strom(server, "table", "alter", "shop.arrow", "--add-column", "extra INT")
    write(server, "append", "shop.arrow", rows(range(60, 70), extra=7))
    strom(server, "table", "create", "shop.regions", *KEPT, "--column", "region STRING", "--partition-by", "region")
    write(server, "append", "shop.regions", EXPECTED["shop.regions"])


def write_primary_key_tables(server):
    strom(server, "table", "create", "shop.stock", *COLUMNS, "--primary-key", "id", "--set", "table.log.ttl=1s")
    for first in range(0, 200, 20):
        write(server, "upsert", "shop.stock", rows(range(first, first + 20)))
    strom(server, "table", "create", "shop.orders", *KEPT, "--primary-key", "id", "--buckets", 2)
    write(server, "upsert", "shop.orders", rows(range(50)))
    write(server, "upsert", "shop.orders", rows(range(10), "updated"))
    write(server, "delete", "shop.orders", [{"id": i} for i in range(40, 50)])
    server.stop()
    server.with_options({"kv.snapshot.interval": "200ms", "log.retention.check-interval": "200ms"}).start()
    poll(lambda: server.text().count("took a snapshot") == 3, "no snapshots")
    poll(lambda: not find(server.directory, f"data/shop/stock-*/log-0/{0:020}.log"), "the changelog is not deleted")
    server.stop()
    server.with_options({"kv.snapshot.interval": "0s"}).start()
    write(server, "upsert", "shop.orders", rows(range(50, 60), "after the snapshot"))


if __name__ == "__main__":
    refuse_to_overwrite(FIXTURE)
    with tempfile.TemporaryDirectory() as directory, Server(directory).with_options(OPTIONS) as writer:
        writer.start()
        strom(writer, "database", "create", "shop")
        write_log_tables(writer)
        write_primary_key_tables(writer)
        writer.stop()
        pack(directory, FIXTURE)

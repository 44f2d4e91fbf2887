"""The guide for leaving Fluss, with the Fluss server as the source."""

import json

from cli import run, scan, strom, write
from fluss_site import FlussSite
from manual_site import follows

ORDERS = [{"id": number, "status": "new"} for number in range(100)]
CLICKS = [{"user_id": number, "url": "/"} for number in range(50)]


def look_up_orders(target):
    """Fluss 0.9.1 cannot scan a primary-key table."""
    lines = run(target, "lookup", "shop.orders", *range(102), "--output", "json").stdout.splitlines()
    return sorted(map(json.loads, lines), key=lambda row: row["id"])


@follows("guides/leave-fluss")
def test_tables_move_to_strom_and_back(reader, standalone, tmp_path):
    with FlussSite(tmp_path / "fluss") as fluss:
        fluss.start("fluss")
        strom(fluss, "database", "create", "shop")
        strom(fluss, "table", "create", "shop.orders", "--column", "id INT", "--column", "status STRING", "--primary-key", "id")
        strom(fluss, "table", "create", "shop.clicks", "--column", "user_id INT", "--column", "url STRING")
        write(fluss, "upsert", "shop.orders", ORDERS)
        write(fluss, "upsert", "shop.orders", [row | {"status": "paid"} for row in ORDERS[:10]])
        write(fluss, "append", "shop.clicks", CLICKS)
        reader.replacements["fluss-1:9123"] = f"localhost:{fluss.port}"
        standalone.with_options({"strom.ingest.promote.quiet-period": "200ms"}).start()
        reader.run(until="strom ingest promote")
        write(fluss, "append", "shop.clicks", [{"user_id": 50, "url": "/last"}])
        write(fluss, "delete", "shop.orders", [{"id": 99}])
        reader.run(until="INSERT INTO shop.clicks")
        assert scan(standalone, "shop.clicks") == [*CLICKS, {"user_id": 50, "url": "/last"}]
        assert look_up_orders(standalone) == look_up_orders(fluss) and len(look_up_orders(fluss)) == 99

        write(standalone, "upsert", "shop.orders", [{"id": 20, "status": "sent"}, {"id": 100, "status": "new"}])
        write(standalone, "delete", "shop.orders", [{"id": 0}, {"id": 50}])
        reader.run()
        assert scan(fluss, "shop.clicks") == scan(standalone, "shop.clicks")
        assert look_up_orders(fluss) == sorted(scan(standalone, "shop.orders"), key=lambda row: row["id"])

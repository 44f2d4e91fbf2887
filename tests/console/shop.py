"""The tables that the browser tests share. A test that writes creates its own."""

import shlex

from cli import strom, write

SECRET = "not-for-the-browser"
CLUSTER_OPTIONS = {
    "strom.http.listen": "localhost:0",
    "default.replication.factor": "3",
    "log.segment.file-size": "4kb",
    "remote.log.task-interval-duration": "200ms",
    "s3.secret-key": SECRET,
    "s3.access-key": "console-test",
    "datalake.format": "iceberg",
    "strom.lake.tiering": "builtin",
}

MARKUP = '<img src=x onerror="document.title=1"><script>document.title=1</script><b>bold</b> &amp;'
MARKUP_NAME = "<b>note"
MAX_BIGINT, MIN_BIGINT = 2**63 - 1, -(2**63)
DECIMAL = "1234567890123456789012345678.0123456780"
FORMULA = "=1+1"


def run(target, command):
    return strom(target, *shlex.split(command))


def create(cluster):
    run(cluster, "database create shop")
    columns = ["id BIGINT", "amount DECIMAL(38, 10)", f"`{MARKUP_NAME}` STRING COMMENT '{MARKUP}'"]
    definition = [word for column in columns for word in ("--column", column)]
    strom(cluster, "table", "create", "shop.events", *definition, "--buckets", 1, "--comment", MARKUP, "--set", f"owner={MARKUP}")
    events = [(MAX_BIGINT, DECIMAL, MARKUP), (MIN_BIGINT, None, FORMULA)]
    write(cluster, "append", "shop.events", [dict(zip(["id", "amount", MARKUP_NAME], row, strict=True)) for row in events])

    run(
        cluster,
        "table create shop.orders --column 'region STRING' --column 'customer BIGINT' --column 'id INT' --column 'state STRING'"
        " --primary-key region,customer,id --partition-by region --bucket-by customer --buckets 3",
    )
    keys = [("eu", MAX_BIGINT, 1), ("eu", MAX_BIGINT, 2), ("eu", MAX_BIGINT - 1, 1), ("us", 7, 1)]
    orders = [{"region": region, "customer": customer, "id": number, "state": "placed"} for region, customer, number in keys]
    write(cluster, "upsert", "shop.orders", orders)
    write(cluster, "upsert", "shop.orders", [{**orders[0], "state": "paid"}])
    run(cluster, "delete shop.orders us,7,1")

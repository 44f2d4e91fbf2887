"""read_with_spark.py JARS WAREHOUSE STATEMENT...: runs SQL in the catalog `lake`; prints each result as one line of JSON."""

import json
import sys

from pyspark.sql import SparkSession

jars, warehouse, *statements = sys.argv[1:]
settings = {
    "spark.driver.extraClassPath": jars,
    "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
    "spark.driver.host": "127.0.0.1",
    "spark.driver.bindAddress": "127.0.0.1",
    "spark.ui.enabled": "false",
    "spark.sql.shuffle.partitions": "1",
    "spark.sql.session.timeZone": "UTC",
    "spark.sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
    "spark.sql.catalog.lake": "org.apache.iceberg.spark.SparkCatalog",
    "spark.sql.catalog.lake.type": "hadoop",
    "spark.sql.catalog.lake.warehouse": warehouse,
}
with SparkSession.builder.master("local[1]").config(map=settings).getOrCreate() as spark:
    for statement in statements:
        print(json.dumps([row.asDict() for row in spark.sql(statement).collect()]), flush=True)

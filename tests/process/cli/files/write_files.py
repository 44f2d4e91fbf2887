"""Writes one table into a directory in every way that pandas, Polars, DuckDB and pyarrow save it by default, and some
Arrow files with unusual types."""

import datetime
import decimal
import os
import sys

import duckdb
import pandas
import polars
import pyarrow as pa
import pyarrow.csv
import pyarrow.dataset
import pyarrow.feather
import pyarrow.parquet

MOMENT = datetime.datetime(2024, 2, 29, 13, 45, 7, 123000, tzinfo=datetime.UTC)
TABLE = pa.table(
    {
        "id": [1, 2, 3],
        "name": ["plain", 'Zoë, "the\nsecond"', None],
        "count": [7, None, -3],
        "ratio": [0.1, 1e-05, None],
        "price": pa.array([decimal.Decimal("12.30"), None, decimal.Decimal("-0.05")], pa.decimal128(8, 2)),
        "active": [True, False, None],
        "day": [MOMENT.date(), None, datetime.date(1969, 12, 31)],
        "at": pa.array([MOMENT, None, MOMENT], pa.timestamp("us", "Europe/Berlin")),
    }
)


def write_stream(table, path):
    with pa.ipc.new_stream(path, table.schema) as writer:
        writer.write_table(table)


def write_ordinary():
    frame = TABLE.to_pandas()
    for name in ("pandas.csv", "pandas.csv.gz"):
        frame.to_csv(name, index=False)
    frame.to_csv("pandas-index.csv")
    frame.to_csv("pandas.tsv", sep="\t", index=False)
    frame.to_csv("pandas-utf16.csv", index=False, encoding="utf-16")
    frame.to_json("pandas.json", orient="records", date_format="iso", indent=2)
    frame.to_json("pandas.jsonl", orient="records", date_format="iso", lines=True)
    frame.to_parquet("pandas.parquet")
    frame.set_index(pandas.Index([5, 9, 2])).to_parquet("pandas-index.parquet")
    frame.astype({"name": "category"}).to_feather("pandas.feather")
    frame.set_index("id").to_parquet("pandas-named-index.parquet")
    frame = polars.from_arrow(TABLE)
    frame.write_csv("polars.csv")
    frame.write_json("polars.json")
    frame.write_ndjson("polars.ndjson")
    frame.write_parquet("polars.parquet")
    frame.write_ipc("polars.arrow")
    frame.write_ipc_stream("polars.arrows")
    frame.with_columns(polars.col("name").cast(polars.Categorical)).write_ipc("polars-categorical.arrow", compression="zstd")
    connection = duckdb.connect(config={"autoinstall_known_extensions": False})
    connection.register("t", TABLE)
    for name in ("duckdb.csv", "duckdb.csv.zst", "duckdb.json", "duckdb.json.gz", "duckdb.parquet"):
        connection.execute(f"COPY t TO '{name}'")
    connection.execute("COPY t TO 'duckdb-array.json' (ARRAY true)")
    connection.execute("COPY t TO 'duckdb-pipes.csv' (DELIMITER '|')")
    pyarrow.csv.write_csv(TABLE, "pyarrow.csv")
    pyarrow.parquet.write_table(TABLE, "pyarrow.parquet")
    pyarrow.parquet.write_table(TABLE, "pyarrow-int96.parquet", use_deprecated_int96_timestamps=True)
    pyarrow.feather.write_feather(TABLE, "pyarrow.feather")
    write_stream(TABLE, "pyarrow.arrows")


def write_unusual():
    columns = {
        "unsigned": pa.array([255, None], pa.uint8()),
        "huge": pa.array([2**64 - 1, 0], pa.uint64()),
        "half": pa.array([1.5, None], pa.float32()).cast(pa.float16()),
        "nothing": pa.nulls(2),
        "small": pa.array([decimal.Decimal("1.5"), None], pa.decimal32(4, 1)),
        "day": pa.array([datetime.date(2024, 2, 29), None], pa.date64()),
        "runs": pa.RunEndEncodedArray.from_arrays([2], ["same"]),
        "large": pa.array([[1, None], []], pa.large_list(pa.int64())),
        "fixed": pa.array([[1, 2], None], pa.list_(pa.int8(), 2)),
        "tags": pa.array([[("a", 1)], None], pa.map_(pa.string(), pa.int32())),
        "point": pa.array([{"lon": 13.4, "lat": 52.5}, None]),
    }
    write_stream(pa.table(columns), "types.arrows")
    duckdb.sql("COPY (SELECT '12345678-9abc-def0-1234-56789abcdef0'::UUID AS u, DATE '40000-01-01' AS d) TO 'far.parquet'")
    indexes = {
        "dates": pandas.to_datetime(["2024-01-02", "2024-01-03"]),
        "years": pandas.RangeIndex(2020, 2022),
        "counter": pandas.RangeIndex(2),
    }
    for name, index in indexes.items():
        pandas.DataFrame({"v": [7, 8]}, index=index).to_parquet(f"index-{name}.parquet")
    pandas.DataFrame({"v": [7, 8]}).to_parquet("index-stored-counter.parquet", index=True)
    write_stream(pa.table({"x": [1.5, 1e300, 2.5]}), "overflow.arrows")
    write_stream(pa.table({"x": [datetime.timedelta(1)]}), "duration.arrows")


def write_parts():
    table, keys = TABLE.select(["id", "name", "day"]), ["name", "day"]
    for kind in ("parquet", "csv", "arrow"):
        pyarrow.dataset.write_dataset(table, f"pyarrow-{kind}", format=kind, partitioning=keys, partitioning_flavor="hive")
    polars.from_arrow(table).write_parquet("polars", partition_by=keys)
    duckdb.from_arrow(table).write_parquet("duckdb", partition_by=keys)
    os.makedirs("drift")
    names = ["id", "ratio", "price", "at", "late", "list", "code"]
    old = [pa.array([1], pa.int8()), [2], [decimal.Decimal("12345.5")], [MOMENT.date()], [None], [[]], [7]]
    new = [[2**40], [2.5], [decimal.Decimal("0.125")], [MOMENT.replace(tzinfo=None)], [5], [[6]], ["x"]]
    pyarrow.parquet.write_table(pa.table(old, names), "drift/1.parquet")
    write_stream(pa.table(new, names), "drift/2.arrows")


for directory, write in (("ordinary", write_ordinary), ("unusual", write_unusual), ("parts", write_parts)):
    os.makedirs(f"{sys.argv[1]}/{directory}")
    os.chdir(f"{sys.argv[1]}/{directory}")
    write()

"""A target ends with its source's rows, whatever its merge engine and storage are, and merges as the source does afterwards."""

import os
import random
import re

import pytest

import cli
import indexed
import sql
from ingest_fixtures import repeating
from mirror_fixtures import MIRROR_OPTIONS
from server import Server

SEED = int(os.environ.get("STROM_SEED", "1"))
COLUMNS = ["id INT", "n BIGINT", "version INT", "text STRING"]
ENGINES = {
    "first_row": ["--set", "table.merge-engine=first_row"],
    "versioned": ["--set", "table.merge-engine=versioned", "--set", "table.merge-engine.versioned.ver-column=version"],
    "sums": ["--set", "table.merge-engine=aggregation", "--aggregate", "n=sum", "--aggregate", "text=listagg",
             "--set", "table.delete.behavior=allow"],
    "groups": ["--set", "fields.version.sequence-group=text"],
    "results": ["--set", "table.changelog.image=WAL"],
}  # fmt: skip


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("targets")
    with Server(directory).with_options(MIRROR_OPTIONS | {"remote.data.dir": str(directory / "remote")}) as server:
        yield server.start()


def random_rows(chance, count, keys):
    return [
        {"id": chance.randrange(keys), "n": chance.randrange(9), "version": chance.randrange(9), "text": chance.choice("abc")}
        for _ in range(count)
    ]


def by_id(server, table, *flags):
    return sorted(cli.scan(server, table, *flags), key=lambda row: row["id"])


def start(server, name, database, *flags):
    cli.strom(server, "ingest", "create", name, "--mode", "mirror", "--tables", f"{database}.*", *flags)


def finish(server, name):
    cli.strom(server, "ingest", "sync", name)
    cli.strom(server, "ingest", "promote", name, "--all")
    cli.strom(server, "ingest", "drop", name)


def test_each_merge_engine_gets_its_sources_rows_and_merges_alike_after_the_promotion(site):
    print("seed", SEED)
    chance = random.Random(SEED)
    cli.strom(site, "database", "create", "engines")
    for table, flags in ENGINES.items():
        sql.create(site, f"engines.{table}", COLUMNS, "--primary-key", "id", *flags)

    def change(*databases):
        rows, gone = random_rows(chance, 60, 200), [{"id": chance.randrange(200)} for _ in range(10)]
        for database in databases:
            for table in ENGINES:
                cli.write(site, "upsert", f"{database}.{table}", rows)
            for table in ("sums", "groups"):
                cli.write(site, "delete", f"{database}.{table}", gone)

    with repeating(lambda: change("engines"), 0.3):
        start(site, "merged", "engines", "--buckets", "8")
        cli.strom(site, "ingest", "sync", "merged")
    # These updates go back in a sum and in a sequence, which only an overwrite can do.
    lowered = "; ".join(f"UPDATE engines.{table} SET version = -1, n = 1 WHERE id < 50" for table in ("sums", "groups"))
    cli.strom(site, "sql", "--write", lowered)
    finish(site, "merged")
    for _ in range(2):
        for table in ENGINES:
            assert by_id(site, f"merged.{table}") == by_id(site, f"engines.{table}") != [], table
        change("engines", "merged")
    assert {row["_change_type"] for row in cli.scan(site, "merged.first_row", "--changelog")} == {"insert"}


def test_a_log_without_a_bucket_key_uses_all_new_buckets_and_keeps_its_order_in_each(site):
    cli.strom(site, "database", "create", "logs")
    sql.create(site, "logs.plain", ["id INT"])
    sql.create(site, "logs.keyed", ["id INT", "part INT"], "--bucket-by", "part")
    cli.write(site, "append", "logs.plain", [{"id": i} for i in range(800)])
    cli.write(site, "append", "logs.keyed", [{"id": i, "part": i % 100} for i in range(800)])
    [advice] = re.findall("`strom (.*?)`", cli.failure(site, "table", "alter", "logs.plain", "--buckets", "8"))
    for table in ("plain", "keyed"):
        cli.strom(site, *advice.replace("plain", table).split())
    for table in ("plain", "keyed"):
        rows = by_id(site, f"logs.{table}", "--metadata")
        assert [row["id"] for row in rows] == list(range(800))
        for bucket in range(8):
            offsets = [row["__offset"] for row in rows if row["__bucket"] == bucket]
            assert offsets == sorted(offsets) != []


@pytest.mark.full
@pytest.mark.parametrize("kind", ["diskless", "paimon", "iceberg"])
def test_diskless_and_lake_targets_with_partitions_and_an_index(site, kind):
    lake = kind != "diskless"
    settings = ["table.datalake.enabled=true", f"table.datalake.format={kind}"] if lake else ["table.storage=object"]
    source, tables = f"to_{kind}", ("keyed", "parts", "log")
    chance = random.Random(SEED)
    cli.strom(site, "database", "create", source)
    sql.create(site, f"{source}.keyed", COLUMNS, "--primary-key", "id", *ENGINES["sums"])
    sql.create(site, f"{source}.parts", COLUMNS, "--primary-key", "id,text", "--partition-by", "text")
    sql.create(site, f"{source}.log", COLUMNS, "--partition-by", "text")
    cli.strom(site, "sql", "--write", f"CREATE INDEX by_version ON {source}.keyed (version)")

    def change(*databases):
        rows = random_rows(chance, 100, 150)
        for database in databases:
            for table in tables:
                cli.write(site, "append" if table == "log" else "upsert", f"{database}.{table}", rows)
            cli.write(site, "delete", f"{database}.keyed", [{"id": row["id"]} for row in rows[:9]])

    def contents(database, table, *flags):
        return sorted(tuple(row.values()) for row in cli.scan(site, f"{database}.{table}", *flags))

    change(source)
    start(site, kind, source, "--buckets", "4", *(word for setting in settings for word in ("--set", setting)))
    cli.strom(site, "ingest", "sync", kind)
    cli.strom(site, "sql", "--write", f"CREATE INDEX by_n ON {kind}.parts (n)")
    change(source)
    finish(site, kind)
    change(source, kind)
    for table in tables:
        assert contents(kind, table) == contents(source, table)
        if lake:
            cli.strom(site, "lake", "sync", f"{kind}.{table}")
            assert contents(kind, table, "--lake-only") == contents(source, table)
    for table, condition in [("keyed", "version = 3"), ("parts", "n = 3")]:
        indexed.await_complete(site, f"{kind}.{table}")
        expected = sql.values(site, f"FROM {source}.{table} WHERE {condition} ORDER BY ALL")
        assert indexed.lookup(site, f"{kind}.{table}", condition) == expected != []

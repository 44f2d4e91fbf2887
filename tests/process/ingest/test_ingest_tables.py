"""A pipeline takes a schema as it is: it plans each table, skips those without a key, and appends where it is told to."""

import concurrent.futures
import contextlib
import json
import random
import re
import signal
from pathlib import Path

import pytest

import cli
import iceberg_readers
import lake
import paimon_readers
import sql
from ingest_fixtures import INGEST_OPTIONS
from ingest_model import SEED
from mirrored import MYSQL, new_mirror, on, repeating
from mysql_dialect import types_of
from postgres_dialect import PostgresDialect

pytestmark = pytest.mark.timeout(600)
packaged = on("postgres", "mariadb")
both_lakes = pytest.mark.parametrize("lake_format", ["paimon", "iceberg"])


def with_lake(lake_format):
    settings = {"enabled": "true", "freshness": "1h", "format": lake_format}
    return [word for key, value in settings.items() for word in ("--set", f"table.datalake.{key}={value}")]


def info(mirror, table):
    return json.loads(cli.strom(mirror.target, "table", "info", f"{mirror.name}.{table}", "--output", "json"))


def targets(mirror):
    return set(cli.strom(mirror.target, "table", "list", mirror.name).replace(f"{mirror.name}.", "").split())


def plan_of(mirror, *arguments):
    plan = mirror.run("create", *mirror.arguments, "--dry-run", *arguments)["plan"]
    return {table["source"].partition(".")[2]: table for table in plan}


def insert(numbers, table="history"):
    return f"INSERT INTO {table} (n) VALUES " + ",".join(f"({number})" for number in numbers)


def start_history(mirror, numbers, *arguments):
    mirror.execute("CREATE TABLE history (n int)", insert(numbers))
    mirror.start("--append-only", "history", *arguments)


def history(mirror):
    return [row["n"] for row in mirror.rows("history", "n")]


def stop_reason(mirror):
    mirror.failure("sync")
    return mirror.tables()["history"]["error"]


@packaged
def test_each_table_is_treated_as_its_plan_says(mirror):
    mirror.add_table("orders")
    mirror.execute(
        "CREATE TABLE history (n int)",
        "CREATE TABLE loose (n int)",
        "CREATE TABLE days (day smallint, n int, PRIMARY KEY (day, n))",
        "CREATE TABLE small (n smallint PRIMARY KEY, _change_type int)",
        "INSERT INTO days VALUES (1, 2)",
        *(insert([1, 2], table) for table in ("history", "history", "loose", "small")),
    )
    arguments = ["--append-only", "history", *with_lake("iceberg")]
    plan = plan_of(mirror, *arguments)
    assert {name: (table["action"], table["key"], table["bucket_key"]) for name, table in plan.items()} == {
        "orders": ("mirror", ["id"], ["id"]),
        "days": ("mirror", ["day", "n"], ["n"]),
        "small": ("mirror", ["n"], ["n"]),
        "history": ("append", [], []),
        "loose": ("skip", [], []),
    }
    assert plan["small"]["retyped_columns"] == [{"name": "n", "type": "INT"}]
    assert mirror.name not in cli.strom(mirror.target, "database", "list").split()

    assert "loose" in str(mirror.run("create", *mirror.arguments, *arguments)["warnings"])
    mirror.sync()
    mirror.execute("CREATE TABLE later (n int)", "UPDATE loose SET n = n + 10", "DELETE FROM small WHERE n = 1", insert([2, 3]))
    assert "later" in str(mirror.sync()["warnings"])
    assert not targets(mirror) & {"loose", "later"}
    assert history(mirror) == [1, 1, 2, 2, 2, 3]
    assert info(mirror, "history")["properties"]["table.log.ttl"] == "0ms"

    lake.sync(mirror.target, f"{mirror.name}.history")
    mirror.execute("ALTER TABLE loose ADD PRIMARY KEY (n)", "TRUNCATE history", insert([7]))
    mirror.assert_equal(without=["later", "small._change_type"])
    assert sql.rows(mirror.target, f"SELECT n FROM {mirror.name}.history") == [{"n": 7}]


@on("postgres")
def test_problems_are_counted_by_cause_and_their_remedies_work(mirror):
    mirror.execute(*(f"CREATE UNLOGGED TABLE t{number} (id int PRIMARY KEY)" for number in range(60)))
    mirror.execute("CREATE TABLE z (id int PRIMARY KEY DEFERRABLE)")
    refusal = mirror.failure("create", *mirror.arguments)
    assert "60 tables: is unlogged" in refusal[:500]
    assert "deferrable" in refusal[:500]
    mirror.execute(*re.findall(r"`(ALTER TABLE .*? SET LOGGED;)`", refusal))
    assert len(plan_of(mirror, "--exclude", "z")) == 60


@on("postgres")
@both_lakes
def test_create_refuses_targets_that_cannot_start(mirror, lake_format):
    for name in ("left_over", "other_key", "fine"):
        mirror.add_table(name)
    server, left_over = mirror.target, f"{mirror.name}.left_over"
    cli.strom(server, "database", "create", mirror.name)
    cli.strom(server, "table", "create", f"{mirror.name}.other_key", "--column", "v INT", "--primary-key", "v")
    for table in (left_over, f"{mirror.name}.fine"):
        cli.strom(server, "table", "create", table, "--column", "id INT", *with_lake(lake_format))
        cli.write(server, "append", table, [{"id": 1}])
        lake.sync(server, table)
    # Only a lake table that no dropped table owns is in the way.
    cli.strom(server, "table", "drop", f"{mirror.name}.fine")
    with server.client() as client:
        client.drop_table(left_over)
    lake.forget_dropped(server, left_over)

    create = ["create", *mirror.arguments, *with_lake(lake_format)]
    refusal = mirror.failure(*create)
    assert re.search("left_over.*it has snapshots", refusal)
    assert "fine" not in refusal
    cli.strom(server, *re.search(r"`strom (table drop .*other_key)`", refusal)[1].split())
    create += ["--exclude", "left_over"]
    assert "2 tables" in mirror.failure(*create, "--set", "table.statistics.columns=*")
    mirror.run(*create)
    mirror.assert_equal("other_key", "fine")


@pytest.mark.full
@packaged
def test_work_tables_are_skipped_unless_they_are_named(mirror):
    mirror.add_table("t")
    mirror.add_table("_mine_old")
    if mirror.is_postgres:
        mirror.execute("CREATE SCHEMA repack")
    first, later = ("repack.log_1", "repack.table_2") if mirror.is_postgres else ("_t_old", "_t_gho")
    mirror.add_table(first)
    mirror.start()
    mirror.add_table(later)
    warnings = str(mirror.sync()["warnings"])
    assert first in warnings
    assert later in warnings
    assert set(mirror.tables()) == {"t", "_mine_old"}
    mirror.run("alter", "--tables", "*", "--tables", first)
    mirror.sync()
    assert len(mirror.rows(first.replace(".", "_"))) == 10


@on("postgres")
def test_a_target_with_the_defaults_can_get_a_lake_later(mirror):
    mirror.execute("CREATE TABLE t (n bigint PRIMARY KEY)", insert(range(120, 140), "t"))
    mirror.start(buckets=4)
    mirror.sync()
    table = f"{mirror.name}.t"
    cli.strom(mirror.target, "table", "alter", table, "--set", "table.datalake.enabled=true")
    lake.sync(mirror.target, table)
    assert sorted(row["n"] for row in cli.scan(mirror.target, table, "--lake-only")) == list(range(120, 140))


@pytest.mark.full
@packaged
@both_lakes
def test_every_type_can_be_the_only_key(mirror, lake_format):
    chance = random.Random(SEED)
    kinds = PostgresDialect(mirror.database).types if mirror.is_postgres else types_of(mirror.source)
    kinds = [kind for kind in kinds if not re.search("json$|geometry|compressed", kind.source)]
    names = [f"t{number}" for number in range(len(kinds))]

    def add_keys():
        with mirror.connect() as connection, connection.cursor() as cursor:
            for name, kind in zip(names, kinds, strict=True):
                statement = f"INSERT IGNORE INTO {name} VALUES (%s, %s)"
                if mirror.is_postgres:
                    statement = f"INSERT INTO {name} VALUES (%s::{kind.source}, %s) ON CONFLICT DO NOTHING"
                keys = [key for key in (kind.make(chance) for _ in range(8)) if len(str(key)) < 2000]
                cursor.executemany(statement, [(key, chance.getrandbits(30)) for key in keys])

    for name, kind in zip(names, kinds, strict=True):
        part = "k(20)" if not mirror.is_postgres and re.search("text|blob", kind.source) else "k"
        mirror.execute(f"CREATE TABLE {name} (k {kind.source.removesuffix(' null')}, n int, PRIMARY KEY ({part}))")
    add_keys()
    mirror.start(*with_lake(lake_format), buckets=2)
    mirror.execute(*(f"DELETE FROM {name} WHERE n % 3 = 0" for name in names), *(f"UPDATE {name} SET n = -n" for name in names))
    add_keys()
    mirror.sync()
    assert mirror.run("verify", "--full-speed")["equal"]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda name: lake.sync(mirror.target, f"{mirror.name}.{name}"), names))
    query = " UNION ALL ".join(f"SELECT '{name}' AS t, n FROM {{0}}{name}" for name in names)
    found = sql.rows(mirror.target, query.format(f"{mirror.name}."))
    assert sorted((row["t"], row["n"]) for row in found) == sorted(mirror.execute(query.format("")))


@pytest.mark.full
@on("postgres")
def test_the_empty_string_is_a_key_with_iceberg(make_server, shared_source, source_kind, tmp_path):
    server = make_server(INGEST_OPTIONS | lake.lake_options("iceberg", tmp_path / "lake")).start()
    with new_mirror(server, shared_source(source_kind)) as mirror, iceberg_readers.Reader("pyiceberg") as reader:
        table, location = f"{mirror.name}.t", lake.table_location("iceberg", tmp_path / "lake", "t", mirror.name)
        mirror.execute("CREATE TABLE t (k text PRIMARY KEY, n int)", "INSERT INTO t SELECT n, n FROM generate_series(1, 9) n")
        mirror.start(*with_lake("iceberg"), buckets=3)
        for statement in ("INSERT INTO t VALUES ('', 0)", "UPDATE t SET n = n + 1", "DELETE FROM t WHERE k = ''"):
            mirror.execute(statement)
            mirror.sync()
            server.stop()
            server.start()
            mirror.assert_equal()
            assert mirror.run("verify")["equal"]
            assert sorted(sql.values(server, f"SELECT * FROM {table}")) == sorted(mirror.execute("TABLE t"))
            lake.sync(server, table)
            found = [(row["n"],) for row in reader.read(location, ["k", "eq", ""])]
            assert found == mirror.execute("SELECT n FROM t WHERE k = ''")


@pytest.mark.full
def test_each_insert_arrives_once_despite_kills(mirror):
    mirror.execute("CREATE TABLE history (n int)", insert(range(1000)), *["INSERT INTO history SELECT * FROM history"] * 6)
    mirror.execute("CREATE TABLE history2 (n int)")
    chance = random.Random(SEED)

    def write():
        with connection.cursor() as cursor:
            for statement in ("BEGIN", insert([1, chance.randrange(9)]), insert([1], "history2"), "COMMIT"):
                cursor.execute(statement)

    with mirror.connect() as connection, repeating(write, 0.01):
        mirror.create(*mirror.arguments, "--append-only", "history*")
        mirror.wait_for(lambda status: any(table["state"] != "waiting" for table in status["tables"]))
        mirror.signal_worker(signal.SIGKILL)
        mirror.sync()
        table_id = info(mirror, "history")["id"]
        mirror.signal_worker(signal.SIGKILL)
        mirror.sync()
        assert [table["kept"] for table in mirror.run("verify", "--full-speed")["tables"]] == [0, 0]
        mirror.run("resync")
        mirror.sync()
        mirror.signal_worker(signal.SIGKILL)
    mirror.assert_equal()
    assert info(mirror, "history")["id"] == table_id


@pytest.mark.full
@on("postgres")
@pytest.mark.parametrize("catalog", ["paimon", "iceberg", "rest"])
def test_an_interrupted_copy_and_a_truncation_recreate_the_lake_table(make_server, shared_source, source_kind, tmp_path, catalog):
    with contextlib.ExitStack() as stack:
        lake_format = "paimon" if catalog == "paimon" else "iceberg"
        options = lake.lake_options(lake_format, tmp_path / "lake")
        if catalog == "rest":
            port = stack.enter_context(iceberg_readers.Reader("java")).ask(command="start_rest", directory=tmp_path)
            rest = {"type": "rest", "uri": f"http://127.0.0.1:{port}", "credential": "strom:hunter2"}
            options = {"datalake.format": "iceberg"} | {f"datalake.iceberg.{key}": value for key, value in rest.items()}
        server = make_server(INGEST_OPTIONS | options).start()
        mirror = stack.enter_context(new_mirror(server, shared_source(source_kind)))
        table = f"{mirror.name}.history"

        def tiered():
            lake.sync(server, table)
            credential = ["--set", "datalake.iceberg.credential=strom:hunter2"] if catalog == "rest" else []
            done = cli.run(server, "sql", "--output", "json", *credential, f"SELECT n FROM {table} ORDER BY n")
            assert "lake" not in done.stderr
            return [json.loads(line)["n"] for line in done.stdout.splitlines()]

        mirror.execute("CREATE TABLE history (n int, day date)", insert(range(9)), "INSERT INTO history VALUES (9, 'infinity')")
        mirror.create(*mirror.arguments, "--append-only", "history", *with_lake(lake_format))
        assert "infinity" in stop_reason(mirror)
        assert tiered() == list(range(9))
        mirror.run("alter", "--on-bad-value", "null")
        mirror.sync()
        assert tiered() == list(range(10))

        cli.strom(server, "table", "alter", table, "--set", "team=sales")
        mirror.execute("TRUNCATE history", insert([1, 1]))
        mirror.sync()
        assert tiered() == [1, 1]
        assert "sales" in str(info(mirror, "history"))
        if catalog != "rest":
            with paimon_readers.Reader("pypaimon") if catalog == "paimon" else iceberg_readers.Reader("pyiceberg") as reader:
                rows = reader.read(lake.table_location(catalog, tmp_path / "lake", "history", mirror.name))
            assert [row["n"] for row in rows] == [1, 1]


@pytest.mark.full
@on("postgres")
@pytest.mark.parametrize(("lake_format", "has_owner"), [("paimon", True), ("iceberg", True), ("paimon", False)])
def test_a_recreated_log_table_can_be_undropped(make_server, shared_source, source_kind, tmp_path, lake_format, has_owner):
    server = make_server(INGEST_OPTIONS | lake.lake_options(lake_format, tmp_path / "lake")).start()
    with new_mirror(server, shared_source(source_kind)) as mirror:
        table = f"{mirror.name}.history"
        start_history(mirror, [1, 2], *with_lake(lake_format))
        lake.sync(server, table)
        first = info(mirror, "history")["id"]
        files = {path: path.read_bytes() for path in (tmp_path / "lake").rglob("*.parquet")}
        assert files
        if not has_owner:  # The Flink job records none.
            for schema in (tmp_path / "lake").rglob("schema-*"):
                schema.write_text(schema.read_text().replace("strom.owner", "other.note"))
        mirror.execute(insert([3]))
        for number in (4, 5):
            mirror.sync()
            mirror.execute("TRUNCATE history")
            mirror.sync()
            mirror.execute(insert([number]))
            mirror.sync()
            lake.sync(server, table)
            assert sql.values(server, f"FROM {table}") == [(number,)]
    cli.strom(server, "table", "drop", table)
    cli.strom(server, "table", "undrop", table, "--id", first)
    assert {path: path.read_bytes() for path in files} == files
    assert sorted(sql.values(server, f"FROM {table}")) == [(1,), (2,), (3,)]


@pytest.mark.full
@on("postgres")
def test_a_truncation_deletes_nothing_of_another_cluster_or_table(make_server, shared_source, source_kind, tmp_path):
    options = lake.lake_options("paimon", tmp_path / "lake") | {"remote.data.dir": str(tmp_path / "remote")}
    server = make_server(INGEST_OPTIONS | options).start()
    with new_mirror(server, shared_source(source_kind)) as mirror:
        table = f"{mirror.name}.history"
        start_history(mirror, [1, 2], *with_lake("paimon"))
        lake.sync(server, table)
        files = set((tmp_path / "lake").rglob("*.parquet"))
        assert files
        fence = tmp_path / "remote/wal/restores/000000099999"  # A restore leaves this file.
        fence.parent.mkdir(parents=True, exist_ok=True)
        fence.touch()
        mirror.execute("TRUNCATE history")
        mirror.wait_for(lambda status: "a newer copy of this cluster" in str(status) or not all(map(Path.exists, files)))
        assert all(map(Path.exists, files))

        mirror.pause()
        fence.unlink()
        cli.strom(server, "table", "drop", table)
        cli.strom(server, "table", "create", table, "--column", "n INT", "--set", "table.log.ttl=0ms")
        cli.write(server, "append", table, [{"n": 7}])
        mirror.run("resume")
        assert "resync" in stop_reason(mirror)
        assert history(mirror) == [7]


@pytest.mark.full
@on("postgres")
def test_a_recreated_log_table_keeps_the_type_of_a_renamed_column(mirror):
    mirror.execute("CREATE TABLE history (m numeric)", "INSERT INTO history VALUES (1)")
    mirror.start("--append-only", "history", "--column-type", "history.m=DECIMAL(9,2)")
    mirror.execute("ALTER TABLE history RENAME m TO n")
    mirror.sync()
    for number in (2, 3):
        mirror.execute("TRUNCATE history", insert([number]))
        mirror.sync()
        assert history(mirror) == [f"{number}.00"]


@pytest.mark.full
@packaged
def test_a_truncation_keeps_the_rows_if_the_pipeline_says_so(mirror):
    start_history(mirror, [1, 2], "--on-truncate", "stop")
    mirror.execute("TRUNCATE history", insert([3]))
    assert "truncated" in stop_reason(mirror)
    assert history(mirror) == [1, 2]
    mirror.run("resync", "history")
    mirror.assert_equal()

    mirror.run("alter", "--on-truncate", "keep")
    mirror.execute("TRUNCATE history", insert([3, 4]))
    mirror.sync()
    assert history(mirror) == [3, 3, 4]
    assert [(table["result"], table["kept"]) for table in mirror.run("verify")["tables"]] == [("equal", 1)]
    mirror.execute("ALTER TABLE history ADD c int")
    mirror.sync()
    mirror.run("verify")
    mirror.execute("UPDATE history SET c = 7", mirror.retype("history", "c", "bigint"))
    assert "resync" in stop_reason(mirror)
    assert history(mirror) == [3, 3, 4]
    mirror.execute(insert([5]))
    mirror.run("alter", "--exclude-columns", re.search("--exclude-columns '(.*)COLUMN'", stop_reason(mirror))[1] + "c")
    mirror.sync()
    assert history(mirror) == [3, 3, 4, 5]


@pytest.mark.full
@packaged
def test_a_log_table_is_recreated_only_if_ddl_changes_its_rows(mirror):
    start_history(mirror, range(200))
    table_id = info(mirror, "history")["id"]
    for statement in ("ALTER TABLE history ADD a int", mirror.retype("history", "n", "bigint"), "CREATE INDEX i ON history (n)"):
        mirror.execute(statement, insert([1]))
        mirror.assert_equal()
    assert info(mirror, "history")["id"] == table_id
    for change in ("ADD b int DEFAULT 7", "RENAME COLUMN b TO c"):
        mirror.execute(f"ALTER TABLE history {change}", insert([1]))
        mirror.assert_equal()
    table_id = info(mirror, "history")["id"]
    mirror.execute("ALTER TABLE history DROP c", insert([1]))
    mirror.sync()
    assert [row["c"] for row in mirror.rows("history", "n")].count(None) == 1
    assert info(mirror, "history")["id"] == table_id


@pytest.mark.full
@packaged
def test_updates_and_deletes_succeed_in_the_source_and_verify_finds_them(mirror):
    start_history(mirror, [1, 2, 3], "--repair", "manual")
    mirror.execute("DELETE FROM history WHERE n = 1", insert([4]))
    mirror.sync()
    assert [(table["result"], table["kept"]) for table in mirror.run("verify")["tables"]] == [("equal", 1)]
    mirror.execute("UPDATE history SET n = 5 WHERE n = 2")
    [found] = json.loads(cli.run(mirror.target, "ingest", "verify", mirror.name, "--output", "json").stdout)["tables"]
    assert (found["result"], found["compared"], found["missing"], found["extra"]) == ("differs", 3, 1, 1)
    assert history(mirror) == [1, 2, 3, 4]
    mirror.run("resync", "history")
    mirror.assert_equal()


@pytest.mark.full
@packaged
@pytest.mark.parametrize("rows", [1, 300])
def test_another_table_of_the_same_name_does_not_replace_a_log_table(mirror, rows):
    mirror.add_table("stays")
    start_history(mirror, range(200))
    mirror.execute("DROP TABLE history", "CREATE TABLE other (n int)", insert([-1] * rows, "other"))
    mirror.execute("ALTER TABLE other RENAME TO history", insert([-2]))
    assert "200" in stop_reason(mirror)
    assert history(mirror) == list(range(200))
    mirror.run("resync", "history")
    mirror.assert_equal()


@pytest.mark.full
@on("postgres")
@pytest.mark.parametrize(("on_truncate", "expected"), [("keep", [1, 11, 11, 21]), ("delete", [11, 11, 21])])
def test_a_log_table_follows_its_partitions(mirror, on_truncate, expected):
    def attach(name, start, numbers):
        alter = f"ALTER TABLE history ATTACH PARTITION {name} FOR VALUES FROM ({start}) TO ({start + 10})"
        mirror.execute(f"CREATE TABLE {name} (n int); {insert(numbers, name)}; {alter}")

    mirror.execute("CREATE TABLE history (n int) PARTITION BY RANGE (n)")
    attach("a", 0, [1])
    mirror.start("--append-only", "history", "--on-truncate", on_truncate)
    table_id = info(mirror, "history")["id"]
    attach("b", 10, [11, 11])
    mirror.assert_equal()
    assert info(mirror, "history")["id"] == table_id
    mirror.execute("DROP TABLE a")
    attach("c", 20, [21])
    mirror.sync()
    assert history(mirror) == expected


@pytest.mark.full
@on(*MYSQL)
def test_rows_that_the_stream_lacks_are_appended(mirror):
    start_history(mirror, [1, 2])
    table_id = info(mirror, "history")["id"]
    mirror.execute("XA START 'x'", insert([1, 3]), "XA END 'x'", "XA PREPARE 'x'", "XA COMMIT 'x'", insert([3]))
    mirror.assert_equal()
    assert info(mirror, "history")["id"] == table_id


@pytest.mark.full
@on(*MYSQL)
def test_the_snapshot_of_a_log_table_gives_way_to_ddl(mirror):
    mirror.execute("CREATE TABLE history (n int)", insert(range(1000)), *["INSERT INTO history SELECT * FROM history"] * 9)
    mirror.start("--append-only", "history", "--repair-load", "0.01")
    mirror.execute("XA START 'x'", insert([1]), "XA END 'x'", "XA PREPARE 'x'", "XA COMMIT 'x'")
    mirror.wait_for(lambda status: (status["tables"][0].get("pass") or {}).get("rows"))
    mirror.execute("ALTER TABLE history ADD c int")
    # The comparison starts again without having finished, whether a page or a catalog reading closed its snapshot.
    status = mirror.wait_for(lambda _: mirror.target.text().count(f"comparison started pipeline={mirror.name} ") > 1)
    assert status["tables"][0]["last_pass"] is None
    mirror.run("alter", "--repair-load", "1")
    mirror.sync()
    assert sql.values(mirror.target, f"SELECT count(*), count(c) FROM {mirror.name}.history") == [(512_001, 0)]


@pytest.mark.full
@on("postgres")
def test_purged_rows_outlive_a_gap_in_the_log(mirror):
    start_history(mirror, range(300))
    mirror.pause()
    [(publication,)] = mirror.execute("SELECT pubname FROM pg_publication_tables")
    mirror.execute(f"ALTER PUBLICATION {publication} DROP TABLE history", "DELETE FROM history WHERE n < 200", insert([300]))
    mirror.run("resume")
    mirror.sync()
    assert history(mirror) == list(range(301))

"""Tables of a second Strom or of the same cluster arrive with their rows, columns and options, whatever is killed."""

import datetime
import json
import re
import signal
import subprocess

import pytest

import cli
import secured
import table_mirrors as tables
from certificates import Authority
from cluster import SAFE
from harness import poll
from http_api import Api
from ingest_fixtures import LIMIT_S, repeating
from lake import TierWorker, lake_options, sync
from mirror_fixtures import MIRROR_OPTIONS, Mirror
from server import BINARY
from table_mirrors import KEY, Workload, create, describe, rows
from tiering import wait_until_tiered

LAYOUT_CHANGES = ["--set", "strom.schema.layout-changes=true"]
LAKE = ["--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=1h"]


def numbered(first, end, **more):
    return [{"id": i, "v": f"value {i}", **more} for i in range(first, end)]


def partitions(server, table):
    return {found["name"]: found for found in json.loads(cli.strom(server, "partition", "list", table, "--output", "json"))}


def test_every_kind_of_table_survives_kills_of_the_worker_the_target_and_the_source(make_server):
    old, new = make_server().start(), make_server(MIRROR_OPTIONS).start()
    load = Workload(old, "shop")
    load.change_all()
    with repeating(load.change_one, 0.05):
        mirror = Mirror(new, "move").of_tables(old, "shop.*", "--buckets", 8)
        mirror.signal_worker(signal.SIGKILL)
        mirror.sync()
        mirror.signal_worker(signal.SIGKILL)
        mirror.sync()
        new.kill()
        new.start()
    old.kill()
    mirror.wait_for(lambda status: "failed to read the source" in (status["error"] or ""))
    old.start()
    load.change_all()
    mirror.sync()
    load.assert_mirrored(new)
    assert describe(new, "shop.plain")["bucket_count"] == 8
    mirror.promote("--all")
    cli.write(new, "upsert", "shop.sums", [{"id": 1000, "n": 2}, {"id": 1000, "n": 3}])
    assert [row["n"] for row in rows(new, "shop.sums", "--where", "id = 1000")] == [5]
    cli.write(old, "append", "shop.keyed_log", [{"id": 1, "part": "late"}])
    late = mirror.wait_for(lambda status: any(table["mirror"]["late"] for table in status["tables"]))
    assert [table["table"] for table in late["tables"] if table["mirror"]["late"]] == ["shop.keyed_log"]


def test_tables_of_this_cluster_get_more_buckets_and_are_not_mirrored_again(make_server):
    server = make_server(MIRROR_OPTIONS).start()
    load = Workload(server, "shop", {name: tables.KINDS[name] for name in ("log", "sums")})
    load.change_all()
    mirror = Mirror(server, "wide")
    status, _, found = tables.findings(mirror, "--from", f"fluss://localhost:{server.port}", "--tables", "shop.log")
    assert (status, list(found)) == (1, [("table shop.log", "own_target")])
    with repeating(load.change_one, 0.05):
        mirror.of_tables(None, "*", "--buckets", 8).sync()
        mirror.signal_worker(signal.SIGKILL)
    assert not any("first copy" in (table["mirror"]["not_ready"] or "") for table in mirror.sync()["tables"])
    load.assert_mirrored(server, "wide")
    assert mirror.tables().keys() == {"wide.log", "wide.sums"}


@pytest.mark.full
def test_rows_survive_failovers_on_both_sides(make_cluster):
    replicated = {"default.replication.factor": "3", **SAFE}
    old, new = make_cluster(replicated), make_cluster(replicated | MIRROR_OPTIONS)
    load = Workload(old, "shop", {name: tables.KINDS[name] for name in ("keyed_log", "parts", "sums")})
    load.change_all()
    mirror = Mirror(new, "move").of_tables(old, "shop.*", "--buckets", 8)
    with repeating(load.change_one, 0.1):
        mirror.sync()
        for cluster in (old, new):
            leader, _ = cluster.leader("shop.sums")
            cluster.kill(leader)
            mirror.sync()
            cluster.revive(leader)
    mirror.sync()
    load.assert_mirrored(new)


def test_columns_and_options_follow_the_source(old_site, new_site):
    old, new = old_site.server, new_site.server
    settings = ["--set", "table.index.by_a=a", "--set", "table.log.ttl=30d", "--set", "owner=ada", "--comment", "Orders"]
    create(old, "columns.t", *KEY, *LAYOUT_CHANGES, *settings, columns="id INT, gone INT, a INT COMMENT 'first', b STRING")
    cli.strom(old, "table", "alter", "columns.t", "--drop-column", "gone")
    cli.write(old, "upsert", "columns.t", [{"id": i, "a": i, "b": "old"} for i in range(4)])

    def assert_same(**overridden):
        mirror.sync()
        source, target = describe(old, "columns.t"), describe(new, "columns.t")
        assert target["properties"].pop("table.mirror")
        assert target["properties"] == source["properties"] | overridden
        assert all(target[part] == source[part] for part in ("columns", "comment", "custom_properties"))
        assert rows(new, "columns.t") == rows(old, "columns.t")

    overridden = {"table.log.tiered.local-segments": "5"}
    with Mirror(new, "columns").of_tables(old, "columns.*", "--set", "table.log.tiered.local-segments=5") as mirror:
        assert_same(**overridden)
        cli.strom(old, "table", "alter", "columns.t", "--add-column", "c INT", "--set", "table.log.tiered.local-segments=3")
        cli.write(old, "upsert", "columns.t", [{"id": 1, "a": 1, "b": "new", "c": 7}])
        assert_same(**overridden)
        with mirror.frozen_worker():
            # The names go round, and one returns as another column.
            for change in (
                ["--rename-column", "b=was_b", "--modify-column", "c BIGINT FIRST", "--set", "table.log.ttl=60d"],
                ["--unset", "table.index.by_a", "--unset", "owner"],
                ["--drop-column", "a"],
                ["--add-column", "a STRING AFTER c", "--add-column", "b DATE", "--set", "table.index.by_b=was_b"],
            ):
                cli.strom(old, "table", "alter", "columns.t", *change)
            cli.write(old, "upsert", "columns.t", [{"id": 2, "a": "text", "b": "2030-01-01", "c": 2**40}])
        assert_same(**overridden)


@pytest.mark.full
def test_columns_may_change_during_the_copy(old_site, new_site):
    old, new = old_site.server, new_site.server
    create(old, "during.t", *KEY, *LAYOUT_CHANGES, "--buckets", 24)
    cli.write(old, "upsert", "during.t", numbered(0, 60_000))
    with Mirror(new, "during").of_tables(old, "during.*", "--buckets", 2) as mirror:
        for step in range(4):
            if step > 0:
                cli.strom(old, "table", "alter", "during.t", "--drop-column", f"c{step - 1}")
            cli.strom(old, "table", "alter", "during.t", "--add-column", f"c{step} INT")
            cli.write(old, "upsert", "during.t", numbered(100 * step, 100 * step + 200, **{f"c{step}": step}))
        mirror.sync()
        assert rows(new, "during.t") == rows(old, "during.t")


def test_partitions_of_any_age_arrive_and_outlive_their_source(old_site, make_server):
    old, new = old_site.server, make_server(MIRROR_OPTIONS | {"auto-partition.check.interval": "50ms"}).start()
    create(old, "days.t", "--partition-by", "day", columns="id INT, v STRING, day STRING")
    today = datetime.datetime.now(datetime.UTC).strftime("%Y%m%d")
    cli.write(old, "append", "days.t", numbered(0, 3, day="20200101") + numbered(3, 6, day="20200102"))
    mirror = Mirror(new, "days").of_tables(old, "days.*", "--set", "table.auto-partition.enabled=true")
    mirror.sync()
    cli.strom(old, "partition", "drop", "days.t", "day=20200101")
    cli.write(old, "append", "days.t", numbered(6, 9, day=today))
    create(old, "days.later")
    cli.write(old, "append", "days.later", numbered(0, 2))
    mirror.sync()
    assert sorted(row["id"] for row in rows(new, "days.t")) == list(range(9))
    assert "20200101" in mirror.tables()["days.t"]["notes"][0]

    cli.strom(old, "table", "drop", "days.later")
    cli.strom(old, "partition", "drop", "days.t", "day=20200102")
    cli.write(old, "append", "days.t", numbered(10, 20, day="20200102"))
    errors = tables.stopped(mirror)
    assert errors.keys() == {"days.t"} and len(rows(new, "days.t")) == 9
    tables.run_remedy(new, errors["days.t"], "partition drop")
    mirror.sync()
    assert rows(new, "days.t", "--partition", "day=20200102") == rows(old, "days.t", "--partition", "day=20200102")
    assert rows(new, "days.later") == numbered(0, 2) and mirror.tables()["days.later"]["source_gone"]
    refusal = cli.run(new, "ingest", "promote", "days", "days.later").stderr
    assert "the source table was dropped" in refusal and "If the source is gone" not in refusal
    mirror.promote("days.t")
    poll(lambda: min(partitions(new, "days.t")) == today, "the promoted table keeps its old partitions", LIMIT_S)


def test_a_partition_that_has_expired_on_both_sides_is_dropped(make_server, new_site):
    old, new = make_server({"auto-partition.check.interval": "50ms"}).start(), new_site.server
    today = datetime.datetime.now(datetime.UTC)
    expiring, recent = ((today - datetime.timedelta(days=age)).strftime("%Y%m%d") for age in (5, 1))
    automatic = "--partition-by", "day", "--set", "table.auto-partition.enabled=true"
    create(old, "aging.t", *automatic, columns="id INT, v STRING, day STRING")
    cli.write(old, "append", "aging.t", numbered(0, 3, day=expiring) + numbered(3, 6, day=recent))
    longer = "--database", "kept", "--set", "table.auto-partition.num-retention=30"
    with Mirror(new, "aging").of_tables(old, "aging.t") as same, Mirror(new, "kept").of_tables(old, "aging.t", *longer) as kept:
        same.sync()
        kept.sync()
        cli.strom(old, "table", "alter", "aging.t", "--set", "table.auto-partition.num-retention=3")
        cli.strom(old, "partition", "drop", "aging.t", f"day={recent}")
        poll(lambda: expiring not in partitions(old, "aging.t"), "the source keeps the partition", LIMIT_S)
        poll(lambda: expiring not in partitions(new, "aging.t"), "the target keeps the partition", LIMIT_S)
        same.sync()
        kept.sync()
        assert sorted(row["id"] for row in rows(new, "aging.t")) == [3, 4, 5]
        assert sorted(row["id"] for row in rows(new, "kept.t")) == list(range(6))


def test_a_dry_run_lists_what_does_not_carry_over(make_server, new_site, tmp_path):
    old, new = make_server({"remote.data.dir": tmp_path / "remote"}).start(), new_site.server
    create(old, "plan.counted", *KEY, "--auto-increment", "n", columns="id INT, n INT")
    create(old, "plan.taken")
    create(new, "plan.taken")
    create(old, "plan.diskless", "--set", "table.storage=object", "--set", "table.log.ttl=30d", "--buckets", 2)
    cli.write(old, "append", "plan.diskless", numbered(0, 5))
    cli.strom(old, "sql", "--write", "CREATE VIEW plan.recent AS FROM plan.diskless")
    mirror, origin = Mirror(new, "plan"), ["--from", f"fluss://localhost:{old.port}", "--tables", "plan.*"]
    status, plan, found = tables.findings(mirror, *origin, "--set", "table.log.ttl=1d")
    assert status == 1
    assert {key: finding["blocks"] for key, finding in found.items()} == {
        ("table plan.counted", "auto_increment"): True,
        ("table plan.taken", "target_exists"): True,
        ("table plan.diskless", "option"): False,
        ("table plan.diskless", "keeps_less"): False,
        ("view plan.recent", "view"): False,
    }
    assert [plan["plan.diskless"][part] for part in ("action", "buckets", "estimated_records")] == ["create", 2, 5]
    assert "auto-increment" in mirror.failure("create", *origin)
    assert "plan.diskless" not in cli.strom(new, "table", "list", "plan")


@pytest.mark.full
def test_every_format_and_type_arrives(old_site, new_site):
    old, new = old_site.server, new_site.server
    written = tables.fill_formats(old, "formats", tables.FORMATS, 0)
    with Mirror(new, "formats").of_tables(old, "formats.*", "--buckets", 2) as mirror:
        mirror.sync()
        written += tables.fill_formats(old, "formats", tables.FORMATS, 2)
        mirror.sync()
        for name in tables.FORMATS:
            assert rows(new, f"formats.{name}") == written, name


@pytest.mark.full
def test_a_rescaled_table_and_rows_with_a_ttl_arrive(old_site, new_site):
    old, new = old_site.server, new_site.server
    create(
        old,
        "odd.rescaled",
        "--primary-key",
        "id,day",
        "--partition-by",
        "day",
        "--buckets",
        2,
        columns="id INT, v STRING, day STRING",
    )
    cli.write(old, "upsert", "odd.rescaled", numbered(0, 50, day="a"))
    cli.strom(old, "table", "alter", "odd.rescaled", "--buckets", 5)
    cli.write(old, "upsert", "odd.rescaled", numbered(0, 50, day="b"))
    ttl = ["--set", "table.kv.ttl=1d", "--set", "table.kv.ttl.time-column=at", "--set", "table.merge-engine=first_row"]
    create(old, "odd.expiring", *KEY, *ttl, columns="id INT, v STRING, at BIGINT")
    cli.write(old, "upsert", "odd.expiring", numbered(0, 4, at=0) + numbered(4, 6, at=2**50))
    with Mirror(new, "odd").of_tables(old, "odd.*") as mirror:
        mirror.sync()
        cli.write(old, "upsert", "odd.rescaled", numbered(40, 60, day="a") + numbered(40, 60, day="c"))
        cli.write(old, "upsert", "odd.expiring", numbered(6, 9, at=0) + numbered(8, 9, at=2**50))
        mirror.sync()
        assert rows(new, "odd.rescaled") == rows(old, "odd.rescaled")
        assert [row["id"] for row in rows(new, "odd.expiring")] == [4, 5, 8]


@pytest.mark.full
def test_a_remote_log_arrives_in_a_diskless_table(make_server, tmp_path):
    old = make_server(
        {"remote.data.dir": tmp_path / "old", "log.segment.file-size": "1kb", "remote.log.task-interval-duration": "50ms"}
    ).start()
    new = make_server(MIRROR_OPTIONS | {"remote.data.dir": tmp_path / "new"}).start()
    create(old, "far.t", "--set", "table.log.tiered.local-segments=1")
    for first in range(0, 1500, 300):
        cli.write(old, "append", "far.t", numbered(first, first + 300))
    wait_until_tiered(old.options["data.dir"], table="t")
    Mirror(new, "far").of_tables(old, "far.*", "--set", "table.storage=object").sync()
    assert cli.scan(new, "far.t") == numbered(0, 1500)
    assert describe(new, "far.t")["properties"]["table.storage"] == "object"


@pytest.mark.full
def test_a_target_gets_a_lake_of_its_own_and_history_needs_consent(make_server, tmp_path):
    shared = lake_options("paimon", tmp_path / "warehouse")
    old, new = make_server(shared).start(), make_server(shared | MIRROR_OPTIONS).start()
    create(old, "lake.t", "--partition-by", "day", *LAKE, columns="id INT, v STRING, day STRING")
    mirror, origin = Mirror(new, "lake"), ["--from", f"fluss://localhost:{old.port}", "--tables", "lake.*"]
    assert tables.findings(mirror, *origin)[2]["table lake.t", "lake_table"]["blocks"]
    status, plan, _ = tables.findings(mirror, *origin, "--set", "table.datalake.enabled=false")
    assert (status, plan["lake.t"]["settings"]["table.log.ttl"]) == (0, "0ms")
    cli.write(old, "append", "lake.t", numbered(0, 3, day="a") + numbered(3, 6, day="b"))
    sync(old, "lake.t")
    origin += ["--database", "copy"]
    assert tables.findings(mirror, *origin)[0] == 0
    cli.strom(old, "partition", "drop", "lake.t", "day=a")
    assert "--without-history" in tables.findings(mirror, *origin)[2]["table lake.t", "lake_history"]["remedy"]
    mirror.create(*origin, "--without-history").sync()
    sync(new, "copy.t")
    assert rows(new, "copy.t", "--lake-only") == numbered(3, 6, day="b")
    mirror.run("resync", "copy.t")
    mirror.sync()
    assert rows(new, "copy.t") == numbered(3, 6, day="b") and len(rows(old, "lake.t", "--lake-only")) == 6


def test_a_table_with_the_default_format_gets_a_lake_in_an_iceberg_cluster(make_server):
    old, new = make_server().start(), make_server({"datalake.format": "iceberg"} | MIRROR_OPTIONS).start()
    create(old, "shop.t", *KEY)
    cli.write(old, "upsert", "shop.t", numbered(0, 3))
    Mirror(new, "move").of_tables(old, "shop.*", *LAKE).sync()
    sync(new, "shop.t")
    assert rows(new, "shop.t", "--lake-only") == numbered(0, 3)


@pytest.mark.full
def test_a_dry_run_names_expired_rows_that_the_lake_keeps_and_deleted_ones_that_the_log_keeps(make_server, tmp_path):
    server = make_server(lake_options("paimon", tmp_path / "warehouse") | MIRROR_OPTIONS).start()
    create(server, "lake.ttl", *KEY, *LAKE, "--set", "table.kv.ttl=1d")
    create(server, "lake.log", *LAKE)
    for verb, table in (("upsert", "lake.ttl"), ("append", "lake.log")):
        cli.write(server, verb, table, numbered(0, 3))
        sync(server, table)
    cli.strom(server, "sql", "--write", "DELETE FROM lake.log WHERE id = 2")
    mirror = Mirror(server, "copy")
    found = tables.findings(mirror, "--mode", "mirror", "--tables", "lake.*")[2]
    assert found["table lake.ttl", "lake_history"]["blocks"] and found["table lake.log", "removed_rows"]["blocks"]
    assert "--with-deleted-rows" in mirror.failure("create", "--mode", "mirror", "--tables", "lake.log")
    mirror.of_tables(None, "lake.log", "--with-deleted-rows").sync()
    sync(server, "copy.log")
    assert rows(server, "copy.log", "--lake-only") == numbered(0, 3)
    cli.strom(server, "sql", "--write", 'DELETE FROM "copy".log WHERE id = 2 PURGE')
    assert rows(server, "copy.log", "--lake-only") == numbered(0, 2)


@pytest.mark.parametrize("lake_format", ["iceberg", pytest.param("paimon", marks=pytest.mark.full)])
def test_a_target_with_rows_that_its_source_has_deleted_is_not_promoted(make_server, tmp_path, lake_format):
    old = make_server(lake_options(lake_format, tmp_path / "old")).start()
    http = {"strom.http.listen": "localhost:0", "strom.http.writes": "true"}
    new = make_server(lake_options(lake_format, tmp_path / "new") | MIRROR_OPTIONS | http).start()

    def sql(server, statement):
        cli.strom(server, "sql", "--write", statement)

    for table in ("shop.t", "shop.kept", "shop.days", "shop.other"):
        keys = "day,id" if table == "shop.days" else "day"
        create(old, table, "--partition-by", keys, *LAKE, columns="id INT, v STRING, day STRING")
        cli.write(old, "append", table, numbered(0, 4, day="a") + numbered(4, 6, day="b"))
    # Neither leaves a removed row in a log.
    sql(old, "DELETE FROM shop.t WHERE id = 0; TRUNCATE shop.t")
    sql(old, "INSERT OVERWRITE shop.days PARTITION (day = 'b') VALUES (9, 'new')")
    cli.write(old, "append", "shop.t", numbered(0, 6, day="a"))
    mirror = Mirror(new, "move").of_tables(old, "shop.*", "--without-history")
    plain = Mirror(new, "plain").of_tables(old, "shop.kept", "--database", "plain", "--set", "table.datalake.enabled=false")
    mirror.sync()
    plain.sync()
    sync(new, "shop.days")
    sql(old, "DELETE FROM shop.t WHERE id = 1; DELETE FROM shop.t WHERE id >= 4; DELETE FROM shop.kept")
    mirror.sync()
    assert "3 in all; repeat each DELETE on shop.t" in str(mirror.tables()["shop.t"])
    sql(old, "INSERT OVERWRITE shop.days PARTITION (day = 'b') VALUES (9, 'newer')")
    tables.run_remedy(new, tables.stopped(mirror)["shop.days"], "partition drop")
    mirror.sync()
    sync(new, "shop.days")
    assert [row["v"] for row in rows(new, "shop.days", "--lake-only") if row["day"] == "b"] == ["newer"]
    sql(old, "TRUNCATE shop.days")
    for day, key in [*(("a", key) for key in range(4)), ("b", 9)]:
        command = ["partition", "drop", "shop.days", f"day={day}", f"id={key}"]
        poll(lambda command=command: cli.run(new, *command).returncode == 0, "the partition is not released", LIMIT_S)
    mirror.promote("shop.days")
    sql(new, "DELETE FROM shop.t WHERE id >= 4 PURGE")
    assert "1 in all; repeat each DELETE on shop.t" in mirror.failure("promote", "shop.t")
    sql(new, "DELETE FROM shop.t WHERE id = 1 PURGE")
    mirror.promote("shop.t")
    assert rows(new, "shop.t", "--lake-only") == rows(old, "shop.t", "--lake-only") != []
    # A different DELETE of as many rows cannot be told from the same one.
    sql(old, "DELETE FROM shop.other WHERE id = 2")
    sql(new, "DELETE FROM shop.other WHERE id = 3 PURGE")
    done = cli.run(new, "ingest", "promote", "move", "shop.other", "--max-wait", f"{LIMIT_S}s")
    assert done.returncode == 0 and "warning: shop.other: rows were deleted from the source's lake, 1 in all" in done.stderr
    assert "check that no mirrored row of shop.other meets the condition" in done.stderr
    [warning] = Api(new).change("POST", "pipelines/move/promote", {"targets": ["shop.other"]})["warnings"]
    assert done.stderr == f"warning: {warning}\n"
    sql(new, "DELETE FROM shop.other WHERE id = 2 PURGE")
    assert sorted(row["id"] for row in rows(new, "shop.other", "--lake-only")) == [0, 1, 4, 5]
    assert "`strom ingest alter move --with-deleted-rows`" in mirror.failure("promote", "shop.kept")
    mirror.run("alter", "--with-deleted-rows")
    done = cli.run(new, "ingest", "promote", "move", "shop.kept", "--max-wait", f"{LIMIT_S}s")
    assert done.returncode == 0 and "warning: shop.kept: the target may keep rows that were deleted" in done.stderr
    assert "6 in all; give it a lake" in plain.failure("promote", "plain.kept")
    cli.strom(new, "table", "alter", "plain.kept", *LAKE)
    sql(new, "DELETE FROM plain.kept WHERE id >= 0 PURGE")
    plain.promote("plain.kept")


@pytest.mark.parametrize("end", ["repeated", *(pytest.param(end, marks=pytest.mark.full) for end in ("awaited", "given up"))])
def test_a_replaced_partition_is_copied_again_only_after_its_purge(make_server, tmp_path, end):
    is_killed = end != "awaited"
    old = make_server(lake_options("iceberg", tmp_path / "old")).start()
    external = {"strom.lake.tiering": "external", "strom.lake.worker-timeout": "5min"}
    new = make_server(lake_options("iceberg", tmp_path / "new") | MIRROR_OPTIONS | external).start()
    create(old, "shop.t", "--partition-by", "day", *LAKE, columns="id INT, v STRING, day STRING")
    cli.write(old, "append", "shop.t", numbered(0, 3, day="a"))
    mirror = Mirror(new, "move").of_tables(old, "shop.t")
    mirror.sync()
    cli.strom(old, "sql", "--write", "INSERT OVERWRITE shop.t PARTITION (day = 'a') VALUES (9, 'new')")
    error = tables.stopped(mirror)["shop.t"]
    command = [BINARY, *tables.remedy(error, "partition drop"), "--server", f"localhost:{new.port}"]
    with TierWorker(new, tmp_path / "worker.log") as worker:
        sync(new, "shop.t")
        worker.process.send_signal(signal.SIGSTOP)
        with subprocess.Popen(command) as purge:
            try:
                poll(lambda: "day=a" not in cli.strom(new, "partition", "list", "shop.t"), "the partition stays", LIMIT_S)
                if is_killed:
                    purge.kill()
                    new.kill()
                    new.start()
                status = mirror.wait_for(lambda status: "is being purged" in str(status) or "new" in str(rows(new, "shop.t")))
            finally:
                worker.process.send_signal(signal.SIGCONT)
        assert (purge.returncode != 0) == is_killed and "is being purged" in str(status)
        if end == "given up":
            mark = re.search(r"strom\.purging\.\w+", str(describe(new, "shop.t")))[0]
            cli.strom(new, "table", "alter", "shop.t", "--unset", mark)
        elif is_killed:
            cli.strom(new, "table", "alter", "shop.t", "--set", "table.datalake.enabled=false")
            status = mirror.wait_for(lambda status: "enable the table" in str(status))
            cli.strom(new, "table", "alter", "shop.t", *LAKE)
            sync(new, "shop.t")
            tables.run_remedy(new, str(status), "partition drop")
        mirror.sync()
        sync(new, "shop.t")
    assert "strom.purging" not in str(describe(new, "shop.t"))
    assert sorted(row["id"] for row in rows(new, "shop.t", "--lake-only")) == ([0, 1, 2, 9] if end == "given up" else [9])


@pytest.mark.parametrize("mechanism", ["SCRAM-SHA-256", pytest.param("PLAIN", marks=pytest.mark.full)])
def test_a_user_who_may_only_read_logs_in_over_tls(make_server, new_site, tmp_path, mechanism):
    authority, new = Authority(tmp_path), new_site.server
    mechanisms = {"security.sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256"}
    old = secured.start(make_server(secured.SECURED | authority.server_options() | mechanisms))
    admin, table = secured.User(old, "admin", authority.path), f"fluss.{mechanism.lower()}"
    written = [{"k": k, "v": "secret"} for k in range(5)]
    admin.fill(table, written, "--primary-key", "k")
    admin.grant("alice", "describe", "--database", "fluss")
    (file := tmp_path / "password").write_text("wrong")
    origin = ["--from", f"fluss://alice@localhost:{old.port}?sasl.mechanism={mechanism}", "--tables", table]
    origin += ["--password-file", file, "--source-ca-file", authority.path]
    with Mirror(new, "login") as mirror:
        assert "--password-file" in mirror.failure("create", *origin)
        file.write_text(secured.password("alice"))
        assert list(tables.findings(mirror, *origin)[2]) == [(f"table {table}", "not_authorized")]
        admin.grant("alice", "read", "--database", "fluss")
        mirror.create(*origin).sync()
        admin.write(table, [{"k": 5, "v": "later"}], "upsert")
        mirror.sync()
        assert rows(new, table) == [*written, {"k": 5, "v": "later"}]


@pytest.mark.full
def test_more_tables_than_slots_take_turns(make_server):
    old, new = make_server().start(), make_server(MIRROR_OPTIONS | {"strom.ingest.memory": "1mb"}).start()
    names = [f"many.t{number}" for number in range(70)]
    cli.strom(old, "database", "create", "many")
    fill = "INSERT INTO {} SELECT range, md5(range::TEXT) FROM range(600)"
    statements = [
        f"CREATE TABLE {name} (id INT {'PRIMARY KEY' * (i % 2)}, v TEXT); {fill.format(name)}" for i, name in enumerate(names)
    ]
    cli.strom(old, "sql", "--write", ";".join(statements))
    Mirror(new, "many").of_tables(old, "many.*", "--buckets", 2).sync()
    query = ";".join(f"SELECT count(*), sum(hash(id, v)) FROM {name}" for name in names)
    assert cli.strom(new, "sql", "--output", "csv", query) == cli.strom(old, "sql", "--output", "csv", query)

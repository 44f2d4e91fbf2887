"""Tiering, reads, sync and retention notice a lake that does not descend from its registration."""

import re
import shutil

import pytest

import cli
import sql
from harness import poll
from lake import FORMATS
from lake_site import FULL_KEYED, FULL_LOG, KEYED, LOG, LakeSite, started_site
from test_lake_retention import await_retention_passes

site = pytest.fixture(started_site, params=FORMATS, name="site")


@pytest.mark.parametrize("keyed", [LOG, FULL_KEYED])
def test_a_second_server_on_the_warehouse_keeps_its_rows(site, make_server, keyed):
    other = LakeSite(make_server(), site.engine, site.warehouse)
    other.server.start()
    site.create(keyed)
    other.create(keyed, table__log__ttl="1ms")
    other.write(range(10, 15))
    site.round(range(3))
    assert "belongs to a dropped table of this name or to another cluster" in cli.failure(other.server, "lake", "sync", "t")
    assert "retention and partition expiry of fluss.t are suspended" in other.await_issue("lake_unverified")
    assert "another cluster" in cli.failure(other.server, "table", "alter", "t", "--add-column", "w INT")
    assert "--take-over" in cli.failure(other.server, "lake", "repair", "t", "--yes", "--accept-loss")
    site.round([3])
    assert site.keys() == site.lake_keys() == [0, 1, 2, 3]
    assert other.keys() == list(range(10, 15))


def test_a_table_with_a_disabled_lake_does_not_read_a_lake_table_without_an_owner(site):
    site.create().other("insert", rows=[{"k": 1, "v": "salary"}])
    cli.strom(site.server, "table", "drop", "t")
    # The Flink job records no owner.
    for document in [*site.location.rglob("schema-*"), *site.location.rglob("*.metadata.json")]:
        document.write_text(document.read_text().replace("strom.owner", "other.note"))
    columns = ["--column", "k INT", "--column", "v STRING"]
    cli.strom(site.server, "table", "create", "t", *columns, "--set", "table.datalake.enabled=false")
    for command in (["sql", 'SELECT * FROM "t$lake"'], ["lake", "snapshots", "t"]):
        assert "belongs to a dropped table of this name or to another cluster" in cli.failure(site.server, *command)


@pytest.mark.parametrize("keyed", [LOG, FULL_KEYED])
def test_a_rollback_stops_sync_and_retention_until_it_is_repaired(site, keyed):
    first = site.create(keyed).round(range(3))
    site.round(range(3, 6))
    site.other("rollback", snapshot=first)
    site.other("insert", rows=[{"k": 100, "v": "other"}])  # in Paimon, this reuses the registered snapshot's ID
    site.alter("table.log.ttl=1ms")  # no round has noticed the rollback
    assert "rolled back or replaced" in site.await_issue("lake_unverified")
    with site.server.client() as client:
        await_retention_passes(client)
    assert site.log_start() == 0
    read = cli.run(site.server, "sql", "SELECT count(*) FROM t WHERE k < 100", "--output", "csv")
    assert read.stdout.split()[-1] == "6" and "strom lake repair fluss.t" in read.stderr
    assert "strom lake repair fluss.t" in cli.failure(site.server, "lake", "sync", "t")

    assert site.plan()["rows"].items() >= {"from_servers": 3, "lake_only": 1}.items()
    assert site.lake_keys() == [0, 1, 2, 100]
    site.repair()
    poll(lambda: site.log_start() == 6, "retention does not resume")
    assert site.keys() == site.lake_keys() == [*range(6), 100]
    assert not site.plan()["needed"]


@pytest.mark.parametrize("keyed", [FULL_LOG, FULL_KEYED])
def test_maintenance_after_a_rollback_does_not_hide_it(site, keyed):
    first = site.create(keyed).round(range(5))
    site.round(range(5, 10))
    site.other("rollback", snapshot=first)
    site.write(range(10, 15))
    for _ in range(2):
        site.other("compact")
    site.other("expire", pins=False)
    assert cli.failure(site.server, "lake", "sync", "t")
    assert site.keys() == list(range(15))
    site.repair()
    assert site.keys() == site.lake_keys() == list(range(15))


@pytest.mark.parametrize("keyed", [FULL_LOG, KEYED])
def test_tiering_resumes_by_itself_when_only_the_pin_and_the_history_are_gone(site, keyed):
    site.create(keyed).round(range(5))
    for _ in range(2):
        site.other("compact")
    site.other("expire", pins=True)
    site.round([5])
    assert sql.values(site.server, "SELECT count(*) FROM t") == [(6,)]
    assert site.lake_keys() == list(range(6))


@pytest.mark.full
def test_an_idle_table_is_checked(site):
    first = site.create().round([0])
    site.round([1])
    site.other("rollback", snapshot=first)
    site.alter("table.datalake.freshness=100ms")
    assert "strom lake repair fluss.t" in site.await_issue("lake_unverified")


def test_deletes_of_another_engine_become_visible_without_a_write(site):
    site.create().round(range(4))
    site.other("delete", column="k", value=1)
    site.sync()
    assert site.keys() == [0, 2, 3]
    plan = site.plan()
    assert not plan["needed"] and plan["rows"]["left_out"] == 1
    site.repair("--rebuild")
    assert site.keys() == site.lake_keys() == [0, 1, 2, 3]


@pytest.mark.full
def test_missing_data_files_fail_the_sync(site):
    site.create().round(range(3))
    next(site.location.glob("**/*.parquet")).unlink()
    assert "lacks files" in cli.failure(site.server, "lake", "sync", "t")
    site.repair()
    assert site.keys() == site.lake_keys() == [0, 1, 2]


def assert_log_outlives(site, lake_files):
    for file in lake_files:
        file.unlink()
    site.alter("table.log.ttl=1ms")
    poll(lambda: site.log_start() > 0 or "lake_unverified" in site.issues(), "retention does not check the lake", 60)
    assert site.log_start() == 0
    assert "lacks files" in site.await_issue("lake_unverified")


@pytest.mark.parametrize("keyed", [LOG, FULL_KEYED])
def test_missing_data_files_stop_retention_after_another_engine_expired_the_tiering_snapshot(site, keyed):
    site.create(keyed).round(range(3))
    tiered = list(site.location.glob("**/*.parquet"))
    site.other("insert", rows=[{"k": 100, "v": "other"}])
    site.other("expire", pins=True)
    assert_log_outlives(site, tiered)
    site.repair("--accept-loss")
    assert site.keys() == site.lake_keys() == [0, 1, 2, 100]


@pytest.mark.parametrize("keyed", [LOG, FULL_KEYED])
def test_missing_files_of_another_engines_compaction_stop_retention(site, keyed):
    site.create(keyed).round(range(3))
    tiered = set(site.location.glob("**/*.parquet"))
    site.other("compact")
    assert_log_outlives(site, set(site.location.glob("**/*.parquet")) - tiered)
    site.repair("--accept-loss")
    assert site.keys() == site.lake_keys() == [0, 1, 2]


@pytest.mark.parametrize("site", ["paimon"], indirect=True)
def test_missing_data_files_stop_retention_if_the_snapshot_holds_its_offsets(site):
    """Tiering jobs before Fluss 0.9 write such snapshots."""
    snapshot = site.location / f"snapshot/snapshot-{site.create().round(range(3))}"
    text, count = re.subn(r'"[^"]*\.offsets"', '"[]"', snapshot.read_text())
    assert count == 1
    snapshot.write_text(text)
    assert_log_outlives(site, site.location.glob("**/*.parquet"))


@pytest.mark.parametrize("site", ["paimon"], indirect=True)
def test_files_outside_the_table_directory_stop_retention(site, tmp_path):
    site.create().round(range(3))
    elsewhere = (tmp_path / "elsewhere").as_uri()
    site.other("compact", options={"data-file.external-paths": elsewhere, "data-file.external-paths.strategy": "round-robin"})
    assert_log_outlives(site, [])


@pytest.mark.full
def test_partitions_expire_only_from_a_verified_lake(site):
    site.server.stop()
    site.server.with_options({"auto-partition.check.interval": "50ms"}).start()
    site.create(partitioned=True, table__auto_partition__enabled="true", table__auto_partition__time_unit="YEAR",
                table__auto_partition__num_retention="100")
    first = site.round([0], p="2020")
    site.round([1], p="2020")
    site.other("rollback", snapshot=first)
    site.alter("table.auto-partition.num-retention=1")
    site.await_issue("lake_unverified")
    assert site.keys("--no-lake") == [0, 1]
    site.repair()
    poll(lambda: "2020" not in cli.strom(site.server, "partition", "list", "t"), "the partition does not expire")
    assert site.keys() == [0, 1]


@pytest.mark.parametrize("start", ["2020-01-01T00:00:00Z", pytest.param("0", marks=pytest.mark.full)])
def test_a_start_position_reaches_the_rows_of_a_dropped_partition_of_the_same_name(site, start):
    site.create(partitioned=True).round(range(3), p="x")
    cli.strom(site.server, "partition", "drop", "t", "p=x")
    site.write([3], p="x")
    assert site.keys("--from", start) == [0, 1, 2, 3]


def test_queries_by_key_find_the_rows_that_the_first_round_adopted(site):
    site.create(True).other("insert", rows=[{"k": 100, "v": "other"}, {"k": 101, "v": "other"}])
    site.round([1, 101])
    cli.write(site.server, "delete", "t", [{"k": 101}])
    assert site.keys_by_lookup([1, 2, 100, 101]) == site.keys() == [1, 100]


def test_a_second_backfill_keeps_the_rows_that_only_the_lake_has(site):
    site.create(True, table__kv__ttl="1s").round(range(3))
    site.other("insert", rows=[{"k": 100, "v": "other"}])
    site.sync()
    poll(lambda: site.keys("--no-lake") == [], "the rows do not expire")
    site.alter("table.datalake.enabled=false")
    site.write([3])
    site.release_log(4)
    site.alter("table.datalake.enabled=true")
    assert "has a gap" in cli.failure(site.server, "scan", "t")
    poll(lambda: cli.run(site.server, "lake", "sync", "t").returncode == 0, "the backfill does not succeed", 60)
    assert {0, 1, 2, 100} <= set(site.keys())


@pytest.mark.full
def test_a_copy_of_the_server_does_not_continue_from_the_originals_round(site, make_server):
    site.create().round([0])
    clone = LakeSite(make_server(), site.engine, site.warehouse)
    site.server.stop()
    shutil.copytree(site.data, clone.data)
    site.server.start()
    clone.server.start()
    clone.write([10, 11, 12])
    site.round([1, 2])
    assert "a copy of them uses the same warehouse" in cli.failure(clone.server, "lake", "sync", "t")
    assert cli.failure(clone.server, "scan", "t")
    assert clone.keys("--no-lake") == [0, 10, 11, 12]
    assert site.keys() == [0, 1, 2]


def test_a_lake_table_without_a_worker_turns_health_yellow(make_server):
    server = make_server({"strom.lake.tiering": "external", "strom.lake.worker-timeout": "100ms"}).start()
    cli.strom(server, "table", "create", "t", "--column", "k INT", "--set", "table.datalake.enabled=true")
    issue = "no tiering worker is connected for 1 lake table"
    poll(lambda: issue in cli.run(server, "cluster", "health").stdout, "health stays green")


@pytest.mark.parametrize("is_registered", [True, False])
def test_a_replacement_covers_the_rows_that_another_engine_gave_a_primary_key_table(site, is_registered):
    site.create(True).round([1, 2])
    site.other("insert", rows=[{"k": 100, "v": "other"}])
    (site.round if is_registered else site.write)([3])
    assert "its lake may have rows that its servers lack" in cli.failure(site.server, "table", "rebuild", "t", "--buckets", 2)
    sql.rows(site.server, "--write", "INSERT OVERWRITE t VALUES (2, 'a'), (4, 'a')")
    assert site.keys() == site.lake_keys() == [2, 4]
    cli.strom(site.server, "table", "undo", "t")
    assert site.keys() == site.lake_keys() == [1, 2, 3, 100]

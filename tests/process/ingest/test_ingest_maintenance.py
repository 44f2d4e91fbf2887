"""pgbench and Debian's maintenance tools run under a pipeline, which needs no remedy and logs no change of an unchanged row."""

import concurrent.futures
import contextlib
import signal

import pytest

from cli import strom
from maintenance_tools import extended_postgres, run_client, run_percona
from mirrored import new_mirror, on
from postgres import PASSWORD, USER, Postgres

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]
ROWS, WRITTEN = 3000, range(20)


@pytest.fixture(scope="module")
def postgres():
    with Postgres(extended_postgres()) as server:
        yield server.start()


@pytest.fixture
def site(ingest_server, postgres):
    with new_mirror(ingest_server, postgres) as made:
        yield made
        print(ingest_server.tail(40))


@contextlib.contextmanager
def traffic(mirror):
    with mirror.writing("t", WRITTEN), mirror.looking_up("t", range(0, ROWS, 15)):
        yield
        mirror.sync()


@contextlib.contextmanager
def in_background(function, *arguments, **options):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(function, *arguments, **options)
        yield running
        running.result()


def sync_during(mirror, function, *arguments, **options):
    """Each sync reads the catalog, so the pipeline sees the work tables of a tool."""
    with in_background(function, *arguments, **options) as running:
        while not running.done():
            mirror.sync()


def assert_only_written_rows_changed(mirror):
    assert [row["_change_type"] for row in mirror.changelog("t") if row["id"] not in WRITTEN] == ["insert"] * (
        ROWS - len(WRITTEN)
    )


def targets(mirror):
    return strom(mirror.target, "table", "list", mirror.name).split()


def pgbench(site, *arguments):
    return run_client(site.database, "pgbench", *arguments, user=USER, password=PASSWORD)


def transact(site):
    """pgbench begins by truncating its history."""
    assert "processed: 600/600" in pgbench(site, "--client=2", "--transactions=300", "--rate=150")


@pytest.mark.parametrize("history", ["skipped", "append-only"])
def test_pgbench_runs_through_a_copy_a_rewrite_and_a_kill(site, history):
    skipped = ["pgbench_history"] if history == "skipped" else []
    pgbench(site, "--initialize")
    with in_background(transact, site):
        site.start(*([] if skipped else ["--append-only", "pgbench_history"]))
    site.assert_equal(without=skipped)
    with site.looking_up("pgbench_accounts", range(1, 100_000, 997), key="aid"):
        with in_background(transact, site):
            site.execute("VACUUM FULL pgbench_accounts", "ALTER TABLE pgbench_tellers ADD open boolean DEFAULT true")
            site.sync()
            site.signal_worker(signal.SIGKILL)
        site.assert_equal(without=skipped)
    assert site.changelog_length("pgbench_accounts") <= 100_000 + 2 * 1200
    assert ("pgbench_history" in targets(site)) == (not skipped)
    assert not skipped or "pgbench_history" in str(site.status()["warnings"])
    site.execute("UPDATE pgbench_history SET delta = 0", "DELETE FROM pgbench_history")  # A publication must not refuse these.


def test_pgbench_recreates_its_tables_with_the_same_keys(site):
    """It drops the tables, and adds the primary keys only after it has filled the new ones."""
    pgbench(site, "--initialize")
    site.add_table("bystander")  # A source that loses all its tables needs a person.
    site.start()
    transact(site)
    with site.looking_up("pgbench_accounts", range(1, 100_000, 997), key="aid"):
        pgbench(site, "--initialize")
        transact(site)
        site.assert_equal(without=["pgbench_history"])
    assert site.changelog_length("pgbench_accounts") <= 100_000 + 2 * 1800


def test_pg_repack_changes_no_row_and_leaves_no_target(site):
    site.administer("CREATE EXTENSION pg_repack", f"ALTER ROLE {USER} SUPERUSER")  # The pipeline can then read the work tables.
    try:
        site.add_table("t", ROWS)
        site.start()
        with traffic(site):
            for order in ("--no-order", "--order-by=v, pg_sleep(0.0001)::text", "--only-indexes"):
                sync_during(site, run_client, site.database, "pg_repack", "--table=t", order, user="postgres")
        site.assert_equal()
    finally:
        site.administer(f"ALTER ROLE {USER} NOSUPERUSER")
    assert_only_written_rows_changed(site)
    assert targets(site) == ["t"]


def create_daily_partitions(site):
    """Table t gets 30 rows for each of the last 10 days. Those before the day before yesterday are in the default partition."""
    site.administer(
        "CREATE SCHEMA partman",
        "CREATE EXTENSION pg_partman SCHEMA partman",
        *(f"GRANT ALL ON {objects} partman TO {USER}" for objects in ("SCHEMA", "ALL TABLES IN SCHEMA")),
    )
    [(version,)] = site.execute("SELECT extversion FROM pg_extension WHERE extname = 'pg_partman'")
    daily = "'native', 'daily'" if version.startswith("4.") else "'1 day'"
    site.execute(
        "CREATE TABLE t (id int, at timestamptz, v int, PRIMARY KEY (id, at)) PARTITION BY RANGE (at)",
        f"SELECT partman.create_parent('public.t', 'at', {daily}, p_premake => 2)",
        "INSERT INTO t SELECT n, current_date - n / 30, 0 FROM generate_series(0, 299) n",
    )


@pytest.mark.parametrize(("on_truncate", "keeps_tables"), [("delete", False), ("delete", True), ("keep", False)])
def test_pg_partman_moves_rows_into_new_partitions_and_removes_old_ones(site, on_truncate, keeps_tables):
    create_daily_partitions(site)
    site.start("--tables", "public.*", "--on-truncate", on_truncate)
    with site.writing("t", WRITTEN):
        assert site.execute("SELECT partman.partition_data_time('public.t', 100)")[0][0] >= 180
        site.sync()
    site.assert_equal("t")
    before = len(site.changelog("t", "--where", "id >= 20"))
    with site.writing("t", WRITTEN):
        site.execute(
            f"UPDATE partman.part_config SET premake = 4, retention = '3 days', retention_keep_table = {keeps_tables}",
            "SELECT partman.run_maintenance()",
            "INSERT INTO t VALUES (-1, current_date + 3, 0)",
        )
        site.sync()
    removed = 301 - site.execute("SELECT count(*) FROM t")[0][0]
    assert removed >= 150
    if on_truncate == "delete":
        site.assert_equal()  # A detached partition is a new table.
    else:
        assert [row["id"] for row in site.rows("t")] == list(range(-1, 300))
    assert len(site.changelog("t", "--where", "id >= 20")) == before + (removed if on_truncate == "delete" else 0)


def change_online(mirror, change):
    options = ["--execute", f"--alter={change}", "--no-check-alter", "--chunk-size=500", "--sleep=0.1"]
    sync_during(mirror, run_percona, mirror.source, "pt-online-schema-change", *options, dsn=f",D={mirror.name},t=t")


@on("mariadb")
def test_pt_online_schema_change_is_followed_and_leaks_no_excluded_column(mirror):
    mirror.add_table("t", ROWS, "old int DEFAULT 1, ssn varchar(20) DEFAULT 'confidential'")
    mirror.start("--exclude-columns", "t.ssn")
    with traffic(mirror):
        change_online(mirror, "ADD INDEX (v)")
    mirror.assert_equal(without=["t.ssn"])
    assert_only_written_rows_changed(mirror)
    with traffic(mirror):
        change_online(mirror, "ADD c int NOT NULL DEFAULT 7, DROP old, MODIFY v bigint")
        change_online(mirror, "CHANGE ssn tax_id varchar(20)")
    mirror.assert_equal(without=["t.tax_id"])
    assert targets(mirror) == ["t"]
    assert "confidential" not in f"{mirror.changelog('t')} {mirror.status()} {mirror.target.text()}"


@on("mariadb")
@pytest.mark.parametrize("results", ["elsewhere", "mirrored"])
def test_pt_table_checksum_stops_no_table(mirror, results):
    """It writes its results with statements that the binlog has instead of their rows."""
    mirror.add_table("t", ROWS)
    mirror.start()
    checksums = f"{mirror.name if results == 'mirrored' else 'percona'}.checksums"
    with traffic(mirror):
        for size in (500, 1000):
            options = [f"--databases={mirror.name}", f"--replicate={checksums}", f"--chunk-size={size}"]
            sync_during(mirror, run_percona, mirror.source, "pt-table-checksum", *options)
    assert mirror.execute(f"SELECT sum(this_cnt) FROM {checksums} WHERE db = '{mirror.name}'") == [(ROWS,)]
    mirror.assert_equal()
    assert_only_written_rows_changed(mirror)

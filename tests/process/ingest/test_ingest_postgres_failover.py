"""A pipeline follows a real standby's promotion without a command, unless that standby lacks ingested changes."""

import contextlib
import itertools
import re

import psycopg
import pytest

from harness import expect, poll
from ingest_fixtures import LIMIT_S
from mirrored import repeating
from postgres import Postgres, install_newest
from postgres_site import Site, table


@contextlib.contextmanager
def replicated(target, *, newest=False):
    """Yields a running pipeline whose URL names both servers, the primary, and the standby."""
    installation = (install_newest() or pytest.skip("installing PostgreSQL 18 needs micromamba on PATH")) if newest else None
    with Postgres(installation, autovacuum="off") as primary:
        site = Site(target, primary.start())
        site.execute(table("t"), table("quiet"), "CREATE TABLE events (id int)", "CREATE TABLE unselected (id int)")
        site.execute(*(f"INSERT INTO {name} SELECT generate_series(1, 200)" for name in ("t", "quiet", "events")))
        with primary.standby() as standby, site:
            site.database.arguments[1] = site.database.url.replace("@", f"@127.0.0.1:{standby.port},")
            site.start("--buckets", 1, "--append-only", "events", "--exclude", "unselected")
            yield site, primary, standby


def writing(site):
    numbers = itertools.count(1000)

    def write():
        number = next(numbers)
        with contextlib.suppress(psycopg.OperationalError):  # There is no primary during the switchover.
            site.execute(f"UPDATE t SET v = {number} WHERE id = {number % 200}; INSERT INTO events VALUES ({number})")

    return repeating(write, 0.1)


def promote(site, standby):
    standby.administer("SELECT pg_promote()")
    site.database.server = standby


def synchronize_slot(site, primary, standby):
    """Gives the standby a copy of the slot, which then falls behind."""

    def is_synchronized():
        primary.administer("SELECT pg_log_standby_snapshot()")
        site.sync()
        standby.catch_up(primary)
        return standby.administer("SELECT pg_reload_conf()", "SELECT 1 FROM pg_replication_slots WHERE synced AND NOT temporary")

    standby.administer("ALTER SYSTEM SET sync_replication_slots = on")
    poll(is_synchronized, "the standby has no usable slot", LIMIT_S, 0.2)
    standby.administer("ALTER SYSTEM SET sync_replication_slots = off", "SELECT pg_reload_conf()")


def assert_followed(site):
    site.sync()
    site.assert_mirrors("t", "quiet", "events")
    assert len(site.changelog("quiet")) == 200
    assert {row["_change_type"] for row in site.changelog("t")} == {"insert", "update_before", "update_after"}


def test_a_switchover_without_a_slot_is_repaired_in_place(ingest_server):
    with replicated(ingest_server) as (site, primary, standby):
        assert "lagging_standby" in {warning["code"] for warning in site.status()["warnings"]}
        with writing(site):
            site.sync()
            primary.stop()
            assert site.wait_for(lambda status: "is a standby" in str(status))["state"] == "retrying"
            promote(site, standby)
            site.execute("UPDATE t SET v = -1 WHERE id = 200")
            site.sync()
        assert_followed(site)


@pytest.mark.full
def test_a_switch_back_skips_the_old_changes_in_the_former_primary_s_slot(ingest_server):
    with replicated(ingest_server) as (site, primary, standby):
        site.pause()
        site.execute("UPDATE t SET v = 1 WHERE id = 1")
        primary.stop()
        promote(site, standby)
        primary.follow(standby)
        site.run("resume")
        site.sync()
        primary.catch_up(standby)
        standby.stop()
        promote(site, primary)
        site.execute("UPDATE t SET v = 2 WHERE id = 2")
        assert_followed(site)


@pytest.mark.full
def test_a_switchover_with_a_synchronized_slot_reads_no_table_again(ingest_server):
    """The slot starts like that of an earlier release, and its copy on the standby is behind at the switchover."""
    with replicated(ingest_server, newest=True) as (site, primary, standby):
        assert site.slot("failover")
        site.run("pause")
        site.await_idle_slot()
        with site.database.connect(replication="database") as connection:
            connection.execute(f"ALTER_REPLICATION_SLOT {site.slot('slot_name')} (FAILOVER false)")
        site.run("resume")
        [remedy] = [warning["remedy"] for warning in site.sync()["warnings"] if warning["code"] == "lagging_standby"]
        primary.administer(*re.findall("`(.*?)`", remedy))
        synchronize_slot(site, primary, standby)
        assert "lagging_standby" not in str(site.sync()["warnings"])
        with writing(site):
            site.sync()
            primary.stop()
            promote(site, standby)
            site.sync()
        assert_followed(site)
        assert site.slot("synced") and not any(row.get("last_pass") for row in site.tables().values())


@pytest.mark.full
@pytest.mark.parametrize("lost_table", ["unselected", "t"])
def test_a_crash_failover_continues_only_if_it_loses_nothing_that_was_ingested(ingest_server, lost_table):
    with replicated(ingest_server, newest=True) as (site, primary, standby):
        synchronize_slot(site, primary, standby)
        site.execute("INSERT INTO events VALUES (0)")
        standby.catch_up(primary)
        standby.stop()
        site.execute(f"INSERT INTO {lost_table} SELECT generate_series(201, 3000)")
        site.sync()
        rows = site.rows("t")
        primary.kill()
        promote(site, standby.start())
        site.execute("UPDATE t SET v = 1 WHERE id = 1; INSERT INTO events VALUES (-1)")
        if lost_table == "t":
            expect(site.errors()["t"], "rolled back: its timeline 2 forked", f"`strom ingest resync {site.name}`")
            assert site.rows("t") == rows and site.slot("synced")
            site.run("resync")
            site.sync()
            site.assert_mirrors("t", "events")
        else:
            assert_followed(site)
            assert site.slot("synced")

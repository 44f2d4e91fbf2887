"""A source that has lost only its log is repaired. Any other loss of history stops every table until a resync."""

import shutil
import subprocess

import pytest

from cli import strom
from harness import expect
from ingest_fixtures import INGEST_OPTIONS
from postgres import Postgres
from postgres_site import Site, table
from restoring import restore, storage
from status_api import await_issue

pytestmark = pytest.mark.full


def drop_slot(site, _):
    site.slot("pg_drop_replication_slot(slot_name)")


def advance_slot(site, _):
    site.slot("pg_replication_slot_advance(slot_name, pg_current_wal_lsn())")


def invalidate_slot(site, postgres):
    postgres.stop()
    postgres.settings["max_slot_wal_keep_size"] = "1MB"
    postgres.start().administer(*["SELECT pg_switch_wal()", "CHECKPOINT"] * 3)
    assert site.slot("wal_status") == "lost"


def drop_publication(site, _):
    site.execute(f"DROP PUBLICATION {site.slot('slot_name')}")


def replace_server(site, postgres):
    postgres.stop()
    shutil.rmtree(postgres.data)
    postgres.start().database(site.name).execute(table("t"))


def recreate_database(site, postgres):
    postgres.administer(f"DROP DATABASE {site.name} WITH (FORCE)")
    postgres.database(site.name).execute(table("t"))


def promote(_, postgres):
    postgres.stop()
    (postgres.data / "standby.signal").touch()
    postgres.start().administer("SELECT pg_promote()")


def promote_without_slot(site, postgres):
    drop_slot(site, postgres)
    promote(site, postgres)


def restore_to_new_timeline(site, postgres):
    roll_back(site, postgres)
    promote_without_slot(site, postgres)


def roll_back(_, postgres):
    postgres.stop()
    shutil.rmtree(postgres.data)
    (postgres.directory / "snapshot").rename(postgres.data)
    postgres.start()


def roll_back_and_write_more(site, postgres):
    roll_back(site, postgres)
    site.execute("INSERT INTO t SELECT n, 7 FROM generate_series(5000, 9000) n")
    site.administer("SELECT pg_switch_wal()")


@pytest.mark.parametrize(
    ("fault", "repair", "reason"),
    [
        (drop_slot, "auto", "slot .* not found"),
        (advance_slot, "auto", "was advanced to"),
        (invalidate_slot, "auto", None),
        (invalidate_slot, "manual", "has invalidated slot"),
        (drop_publication, "auto", None),
        (drop_publication, "manual", "publication was dropped"),
        (replace_server, "auto", "source was replaced"),
        (recreate_database, "auto", "source was replaced"),
        (promote, "manual", None),
        (promote_without_slot, "manual", "failed over to a server without slot"),
        (restore_to_new_timeline, "auto", "rolled back: its timeline 2"),
        (roll_back, "auto", "rolled back: its WAL ends"),
        (roll_back_and_write_more, "auto", "rolled back: its transactions"),
    ],
)
def test_a_lost_history_is_repaired_or_reported(ingest_server, fault, repair, reason):
    with Postgres() as postgres, Site(ingest_server, postgres.start()) as site:
        site.execute(table("t"), "INSERT INTO t VALUES (1, 1)")
        site.start("--repair", repair)
        postgres.stop()  # The stream does not hold up a shutdown.
        subprocess.run(["cp", "-a", postgres.data, postgres.directory / "snapshot"], check=True)
        postgres.start()
        site.execute("INSERT INTO t SELECT n, 1 FROM generate_series(2, 2000) n")
        site.sync()
        site.run("pause")
        site.await_idle_slot()
        site.execute("DELETE FROM t WHERE id = 1")
        fault(site, postgres)
        slots = site.slot("count(*)")
        site.run("resume")
        if reason:
            expect(site.errors()["t"], reason, f"`strom ingest resync {site.name}`")
            assert len(site.changelog("t")) == 2000 and site.slot("count(*)") == slots
            site.run("resync")
        site.sync()
        site.execute("INSERT INTO t VALUES (0, 0)")
        site.sync()
        site.assert_mirrors("t")
        assert reason or len(site.changelog("t")) == 2002


def test_a_stopped_table_does_not_cost_the_others_their_slot(ingest_server):
    with Postgres(max_slot_wal_keep_size="128MB") as postgres, Site(ingest_server, postgres.start()) as site:
        site.execute(table("t"), table("bad", "d date"), "INSERT INTO bad VALUES (1)")
        site.start()
        site.execute("INSERT INTO bad VALUES (2, 'infinity')")
        for number in range(12):
            site.administer(f"INSERT INTO t VALUES ({number})", "SELECT pg_switch_wal()", "CHECKPOINT")
            assert site.errors().keys() == {"bad"}
        site.execute("UPDATE bad SET d = NULL")
        site.run("resume")
        site.sync()
        site.assert_mirrors("t", "bad")
        assert "invalidating" not in postgres.log.read_text()


def test_rows_that_were_copied_from_a_state_that_a_restore_undid_are_removed(ingest_server):
    """A bad value holds the copy. The snapshot is from after the last streamed commit, so the stream shows no rollback."""
    with Postgres() as postgres, Site(ingest_server, postgres.start()) as site:
        site.execute(table("t", "d date"), "INSERT INTO t VALUES (5000, 'infinity')")
        site.create(*site.database.arguments).errors()
        site.run("pause")
        postgres.stop()
        subprocess.run(["cp", "-a", postgres.data, postgres.directory / "snapshot"], check=True)
        postgres.settings["max_wal_senders"] = 0
        postgres.start()
        site.execute("INSERT INTO t SELECT generate_series(1, 1000)")
        site.run("resume")
        site.wait_for(lambda status: "max_wal_senders" in str(status) and site.rows("t"))
        site.run("pause")
        postgres.settings["max_wal_senders"] = 4
        roll_back(site, postgres)
        site.execute("UPDATE t SET d = NULL")
        site.administer("SELECT pg_switch_wal()")
        site.run("resume")
        site.sync()
        site.assert_mirrors("t")


def test_the_check_names_missing_server_settings(ingest_server):
    with Postgres(wal_level="replica", max_replication_slots=0, max_wal_senders=0) as postgres:
        site = Site(ingest_server, postgres.start())
        site.execute(table("t"))
        error = site.failure("create", *site.database.arguments)
        expect(error, "SET wal_level = logical;", "SET max_replication_slots = 10;", "SET max_wal_senders = 10;")


def test_tls_verifies_the_server(ingest_server):
    with Postgres(ssl="on", ssl_cert_file="../own.pem", ssl_key_file="../own.key") as postgres:
        for name in ("own", "other"):
            command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=127.0.0.1"
            subprocess.run(
                [*command.split(), "-keyout", f"{name}.key", "-out", f"{name}.pem"],
                cwd=postgres.directory,
                check=True,
                **postgres.account,
            )
        with Site(ingest_server, postgres.start()) as site:
            site.execute(table("t"), "INSERT INTO t VALUES (0, 0)")
            assert "certificate verify failed" in site.failure(
                "create", *site.database.arguments, "--source-ca-file", postgres.directory / "other.pem"
            )
            site.start("--source-ca-file", postgres.directory / "own.pem")
            site.execute("INSERT INTO t SELECT n, n FROM generate_series(1, 3000) n")
            site.sync()
            site.assert_mirrors("t")


def test_a_fenced_server_leaves_new_changes_in_the_slot(make_server, tmp_path):
    old, new = (make_server(INGEST_OPTIONS | storage(tmp_path)) for _ in range(2))
    with Postgres() as postgres, Site(old.start(), postgres.start()) as site:
        site.execute(table("t"), "INSERT INTO t VALUES (1, 1)")
        site.start()
        strom(old, "backup", "now")
        restore(new)
        await_issue(old, "cluster_fenced")
        site.execute("INSERT INTO t VALUES (2, 2)")
        [(written,)] = site.administer("SELECT pg_current_wal_lsn()")
        site.failure("sync", "--max-wait", "15s")
        assert site.rows("t") == [{"id": 1, "v": 1}]
        old.stop()
        assert site.slot(f"confirmed_flush_lsn < '{written}'")
        site.target = new.start()
        strom(new, "ingest", "resume", site.name, "--force")
        site.sync()
        site.assert_mirrors("t")

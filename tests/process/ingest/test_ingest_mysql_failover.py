"""A pipeline continues on a server that has everything ingested, waits for a replica, and changes no row for any other."""

import concurrent.futures
import contextlib
import itertools
import signal

import pytest

from harness import expect, poll
from ingest_fixtures import LIMIT_S
from mirrored import new_mirror, repeating
from mysql_servers import NEWEST_FLAVORS, SourceServer

pytestmark = pytest.mark.timeout(900)


@pytest.fixture(params=NEWEST_FLAVORS)
def new_server(request, tmp_path_factory):
    """Each server first creates its own user, so a replica's binlog starts with transactions that its primary lacks."""
    options = ["--log-slave-updates"] if request.param == "mariadb" else ["--gtid-mode=ON", "--enforce-gtid-consistency=ON"]
    with contextlib.ExitStack() as stack:

        def start(server_id):
            server = SourceServer(tmp_path_factory.mktemp("source"), request.param, f"--server-id={server_id}", *options)
            return stack.enter_context(server).start()

        yield start


@pytest.fixture
def primary(new_server):
    return new_server(1)


@pytest.fixture
def replica(new_server, primary):
    return new_server(2).replicate_from(primary)


@pytest.fixture
def site(ingest_server, primary):
    with new_mirror(ingest_server, primary) as mirror:
        mirror.add_table("t")
        yield mirror
        print(ingest_server.tail(40))


def move(site, server):
    site.source = server
    site.run("alter", *server.arguments(site.name))


def take_address(site, server):
    site.source.kill()
    server.port, site.source = site.source.port, server
    server.restart()


def assert_stops_unchanged(site, reason):
    expect(site.failure("sync"), reason)
    assert site.changelog_length("t") == 10
    site.run("resync")
    site.assert_equal()


def test_a_switchover_and_its_reversal_under_writes_deliver_each_change_once(site, primary, replica):
    numbers = itertools.count(1)

    def writing():
        return repeating(lambda: site.execute(f"UPDATE t SET v = {next(numbers)} WHERE id = 0"), 0.02)

    site.start()
    for old, new in [(primary, replica), (replica, primary)]:
        with writing():
            site.sync()
            site.execute("FLUSH BINARY LOGS", *([] if old.is_mariadb else ["SET gtid_next = 'AUTOMATIC:tag'"]), "ANALYZE TABLE t")
            site.pause()
        new.catch_up(old)
        new.promote()
        old.replicate_from(new)
        new.run(f"ANALYZE TABLE {site.name}.t")
        old.catch_up(new)  # The pipeline must not disconnect this replica.
        move(site, new)
        with writing():
            site.run("resume")
            site.sync()
    site.assert_equal()
    assert not site.tables()["t"].get("last_pass")
    assert [row["v"] for row in site.changelog("t")[11::2]] == list(range(1, next(numbers)))


@pytest.mark.full
def test_a_running_pipeline_follows_its_address_with_a_log_table_and_a_prepared_transaction(site, primary, replica):
    site.execute("CREATE TABLE events (v INT)")
    site.add_table("prepared")
    site.start("--append-only", "events")
    site.execute("XA START 'x'", "UPDATE prepared SET v = 0", "XA END 'x'", "XA PREPARE 'x'")
    with site.looking_up("t", range(10)):
        with site.writing("t", range(10)), repeating(lambda: site.execute("INSERT INTO events VALUES (1)"), 0.02):
            site.sync()
        replica.catch_up(primary)
        replica.promote()
        take_address(site, replica)
        site.execute("XA COMMIT 'x'", "INSERT INTO events VALUES (2)", "UPDATE t SET v = v + 1")
        site.assert_equal()


@pytest.mark.full
def test_a_log_table_that_is_ahead_of_its_checkpoint_repeats_no_row(make_server, primary, replica):
    server = make_server({"strom.ingest.checkpoint-interval": "1h"}).start()
    with new_mirror(server, primary) as site:
        site.execute("CREATE TABLE events (v INT)", "INSERT INTO events VALUES (1)")
        site.start("--append-only", "events")
        site.execute("INSERT INTO events VALUES (1), (2)")
        poll(lambda: len(site.rows("events", "v")) == 3, "the rows do not arrive", LIMIT_S, 0.1)
        with site.frozen_worker():
            site.execute("INSERT INTO events VALUES (2), (3)")
            replica.catch_up(primary)
            replica.promote()
            take_address(site, replica)
            site.signal_worker(signal.SIGKILL)
        site.assert_equal()
        assert site.tables()["events"]["repaired_rows"] == 2


@pytest.mark.full
def test_a_replica_that_is_behind_is_awaited(site, primary, replica):
    site.start()
    replica.catch_up(primary)
    replica.run("STOP REPLICA")
    site.execute("INSERT INTO t VALUES (10, 10)")
    site.sync()
    move(site, replica)
    site.wait_for(lambda status: "a replica that is behind" in str(status))
    primary.run(f"INSERT INTO {site.name}.t VALUES (11, 11)")
    replica.run("START REPLICA")
    replica.catch_up(primary)
    site.assert_equal()
    assert site.changelog_length("t") == 12


@pytest.mark.full
def test_a_replica_that_was_promoted_too_early_changes_no_row(site, primary, replica):
    replica.catch_up(primary)
    replica.promote()
    site.execute("UPDATE t SET v = 0")
    site.start()
    for _ in range(5):
        replica.run(f"UPDATE {site.name}.t SET v = v + 1")
    take_address(site, replica)
    assert_stops_unchanged(site, "lacks ingested transactions")


@pytest.mark.full
def test_an_unrelated_server_with_similar_gtids_changes_no_row(site, new_server):
    site.start()
    stranger = new_server(2)
    stranger.create_database(site.name)
    with stranger.session(site.name) as session:
        session.query("SET timestamp = 1000000000" + (", server_id = 1" if stranger.is_mariadb else ""))
        session.query("CREATE TABLE t (id INT PRIMARY KEY, v INT)")
        for id_ in range(20):
            session.query(f"INSERT INTO t VALUES ({id_}, -1)")
    take_address(site, stranger)
    assert_stops_unchanged(site, "was replaced")


@pytest.mark.full
@pytest.mark.parametrize("fault", ["purged", "purged_replica", "written_replica"])
def test_the_same_history_without_a_usable_log_is_repaired(site, primary, replica, fault):
    if fault == "written_replica":
        replica.catch_up(primary)
        replica.run(f"INSERT INTO {site.name}.t VALUES (20, 20)")
        site.execute("UPDATE t SET v = 0 WHERE id = 5")
    site.start()
    site.pause()
    site.execute("DELETE FROM t WHERE id = 1", "INSERT INTO t VALUES (10, 10)")
    replica.catch_up(primary)
    replica.promote()
    if fault != "purged":
        move(site, replica)
    if fault != "written_replica":
        site.source.purge_binlog()
    site.run("resume")
    site.assert_equal()
    assert site.changelog_length("t") == 12 + (fault == "written_replica")


@pytest.mark.full
@pytest.mark.parametrize("new_server", ["mariadb"], indirect=True)
@pytest.mark.parametrize("has_gap", [False, True])
def test_a_replica_whose_binlog_starts_at_a_backup_needs_a_repair_only_after_a_gap(site, primary, replica, has_gap):
    site.start()
    site.pause()
    if has_gap:
        site.execute("DELETE FROM t WHERE id = 1")
    replica.catch_up(primary)
    replica.run("RESET MASTER")
    site.execute("INSERT INTO t VALUES (10, 10)")
    replica.catch_up(primary)
    move(site, replica)
    site.run("resume")
    site.assert_equal()
    assert bool(site.tables()["t"]["last_pass"]) == has_gap


@pytest.mark.full
@pytest.mark.parametrize(
    ("new_server", "gtid_mode"), [("mariadb", ""), ("newest_mysql", "ON"), ("newest_mysql", "OFF")], indirect=["new_server"]
)
def test_a_repair_waits_for_a_transaction_that_is_logged_but_not_committed(site, primary, gtid_mode):
    """Semisynchronous replication without a replica holds the commit back until it is turned off."""
    setting = "rpl_semi_sync_master" if primary.is_mariadb else "rpl_semi_sync_source"
    if not primary.is_mariadb:
        primary.restart("--plugin-load=semisync_source.so", f"--gtid-mode={gtid_mode}")
    site.start()
    site.execute(*(f"SET GLOBAL {setting}_{value}" for value in ("wait_point = AFTER_SYNC", "timeout = 100000", "enabled = ON")))
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        try:
            update = pool.submit(site.execute, "SET binlog_format = STATEMENT", "UPDATE t SET v = -1")
            waiting = "SELECT 1 FROM information_schema.processlist WHERE user = 'strom' AND info LIKE 'DO SLEEP%'"
            poll(lambda: site.execute(waiting), "the worker does not wait for the commit", LIMIT_S, 0.05)
        finally:
            site.execute(f"SET GLOBAL {setting}_enabled = OFF")
        update.result()
    site.assert_equal()


@pytest.mark.full
@pytest.mark.parametrize("new_server", ["newest_mysql"], indirect=True)
def test_cascades_are_repaired_if_a_setting_kept_them_from_the_log(site, primary):
    site.add_table("child", more="FOREIGN KEY (v) REFERENCES t (id) ON DELETE CASCADE")
    site.start()
    site.pause()
    primary.restart("--innodb-native-foreign-keys=ON")
    site.execute("DELETE FROM t WHERE id = 1")
    primary.restart()
    site.run("resume")
    site.assert_equal()
    assert site.tables()["child"]["repaired_rows"] == 1


@pytest.mark.full
def test_an_exclusion_follows_a_rename_that_only_the_new_server_tells(site, replica):
    site.add_table("secrets")
    site.start("--exclude", "secret*")
    site.pause()
    site.execute("RENAME TABLE secrets TO renamed")
    site.add_table("fresh")
    replica.catch_up(site.source)
    move(site, replica)
    site.run("resume")
    site.assert_equal("t", "fresh")
    assert site.tables().keys() == {"t", "fresh"}

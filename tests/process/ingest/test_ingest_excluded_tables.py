"""A table that --exclude leaves out stays out under any name, until the user asks for it."""

import contextlib
import re
import shlex
import signal

import pytest

import cli
from mirrored import MYSQL, new_mirror, new_source, on

pytestmark = pytest.mark.timeout(600)
full = pytest.mark.full
SECRET = 4711


def add_secrets(mirror, name="secrets", key="CONSTRAINT k PRIMARY KEY (id)"):
    """By default, the key's name does not reveal the table's first name."""
    mirror.execute(f"CREATE TABLE {name} (id int, v int, {key})", f"INSERT INTO {name} VALUES (0, {SECRET})")


def start(mirror, *arguments):
    mirror.add_table("t", 1)
    add_secrets(mirror)
    mirror.start("--exclude", f"{'public' if mirror.is_postgres else mirror.name}.secrets", *arguments)


def rename(mirror, *steps):
    """Runs the steps, each of the form "a TO b", atomically."""
    if mirror.is_postgres:
        mirror.execute(";".join(f"ALTER TABLE {step.replace(' TO ', ' RENAME TO ')}" for step in steps))
    else:
        mirror.execute("RENAME TABLE " + ",".join(steps))


def rebuild(mirror, table, shadow, between=lambda: None):
    mirror.execute(f"CREATE TABLE {shadow} (id int PRIMARY KEY, v int)", f"INSERT INTO {shadow} SELECT * FROM {table}")
    between()
    rename(mirror, f"{table} TO _{table}_del", f"{shadow} TO {table}")
    mirror.execute(f"DROP TABLE _{table}_del")


def assert_no_secret(mirror):
    for table in cli.strom(mirror.target, "table", "list", mirror.name).replace(f"{mirror.name}.", "").split():
        assert SECRET not in [row["v"] for row in mirror.changelog(table)], table


def assert_withheld(mirror, *names):
    """Returns what `sync` has printed on standard error."""
    done = cli.run(mirror.target, "ingest", "sync", mirror.name)
    assert_no_secret(mirror)
    assert "in sync" in done.stdout, done.stderr
    assert re.findall(r"table \w+\.(\w+) is skipped", done.stderr) == list(names)
    return done.stderr


def run_remedy(mirror, text, flag):
    done = cli.run(mirror.target, *shlex.split(re.search(f"`strom ([^`]*{flag}[^`]*)`", text)[1]))
    assert done.returncode == 0, done.stderr
    return done.stderr


@contextlib.contextmanager
def paused(mirror):
    mirror.pause()
    yield
    mirror.run("resume")


def test_a_renamed_table_stays_out_until_the_user_decides(mirror):
    start(mirror)
    mirror.execute("ALTER TABLE secrets RENAME TO api_secrets", f"INSERT INTO api_secrets VALUES (1, {SECRET})")
    assert "matches no table" not in run_remedy(mirror, assert_withheld(mirror, "api_secrets"), "--exclude")
    assert_withheld(mirror)
    with paused(mirror):
        rename(mirror, "api_secrets TO a", "a TO b")
        rename(mirror, "b TO vault")
        mirror.add_table("fresh")
    run_remedy(mirror, assert_withheld(mirror, "vault"), "--tables")
    mirror.add_table("later")
    mirror.assert_equal()


@full
def test_it_stays_out_through_restarts_rebuilds_and_resyncs(mirror):
    start(mirror, "--exclude", "_*")
    mirror.target.stop()
    rename(mirror, "secrets TO a")
    mirror.add_table("secrets")
    mirror.target.start()
    assert_withheld(mirror, "a")
    mirror.signal_worker(signal.SIGKILL)
    rebuild(mirror, "a", "_a_gho")
    assert_withheld(mirror, "a")
    with paused(mirror):
        rename(mirror, "a TO b")
        mirror.run("resync")
    assert_withheld(mirror, "b")
    if mirror.is_postgres:
        assert mirror.execute("SELECT tablename FROM pg_publication_tables") == [("t",)]
    mirror.run("alter", "--clear-excludes")
    mirror.assert_equal()


@full
def test_it_stays_out_through_another_schema(mirror):
    start(mirror)
    other = f"{mirror.name}_other"
    mirror.execute(f"CREATE SCHEMA {other}")
    if mirror.is_postgres:
        mirror.execute(f"ALTER TABLE secrets SET SCHEMA {other}")
        assert_withheld(mirror, "secrets")
        mirror.execute(f"ALTER TABLE {other}.secrets RENAME TO zurück", f"ALTER TABLE {other}.zurück SET SCHEMA public")
    else:
        rename(mirror, f"secrets TO {other}.secrets")
        assert_withheld(mirror)
        mirror.execute(f"ALTER TABLE `{other}`.`secrets` ADD c int, RENAME AS `zurück`")
    assert_withheld(mirror, "zurück")


@full
@pytest.mark.parametrize("meanwhile", [contextlib.nullcontext, paused])
def test_a_swap_with_a_mirrored_table_stops_that(mirror, meanwhile):
    start(mirror)
    with meanwhile(mirror):
        rename(mirror, "secrets TO x", "t TO secrets", "x TO t")
        mirror.execute(f"INSERT INTO t VALUES (1, {SECRET})")
    error = mirror.failure("sync")
    assert_no_secret(mirror)
    assert mirror.rows("t") == [{"id": 0, "v": 0}]
    run_remedy(mirror, error, "--tables")
    mirror.assert_equal("t")


@full
def test_a_swap_during_the_copy_from_a_busy_source(mirror):
    mirror.add_table("busy")
    mirror.add_table("t", 1000)
    add_secrets(mirror)
    mirror.execute("UPDATE secrets SET id = 9999999", *(f"INSERT INTO t SELECT id + {1000 << n}, v FROM t" for n in range(8)))
    with mirror.writing("busy", range(10)):
        mirror.create(*mirror.arguments, "--exclude", "secrets")
        mirror.wait_for(lambda status: any(table["copied_rows"] > 10 for table in status["tables"]))
        rename(mirror, "t TO former", "secrets TO t")
        # An unfinished copy is skipped, whereas a finished one stops.
        assert "excluded table" in cli.run(mirror.target, "ingest", "sync", mirror.name).stderr
    assert_no_secret(mirror)


@full
def test_an_excluded_shadow_table_replaces_its_table(mirror):
    def change(shadow):
        mirror.execute(f"UPDATE {shadow} SET v = v + 1")

    start(mirror, "--exclude", "_*,t_next")
    rebuild(mirror, "t", "_t_gho", lambda: (change("_t_gho"), mirror.sync()))
    mirror.assert_equal("t")
    with paused(mirror):
        rebuild(mirror, "t", "t_next", lambda: change("t_next"))
        rebuild(mirror, "secrets", "_secrets_new")
    assert_withheld(mirror)
    assert mirror.rows("t") == [{"id": 0, "v": 2}]


@full
def test_only_a_work_table_counts_as_a_shadow(mirror):
    add_secrets(mirror, "t_private", "PRIMARY KEY (id)")
    start(mirror, "--exclude", "tmp_*,t_private")
    rebuild(mirror, "t", "tmp_123", mirror.sync)
    mirror.add_table("tmp_fresh")
    rename(mirror, "tmp_fresh TO fresh", "t_private TO tmp_123")
    mirror.assert_equal("t", "fresh")
    rename(mirror, "t TO t_private", "tmp_123 TO t")
    assert "t_private" in mirror.failure("sync")
    assert_no_secret(mirror)


@full
def test_a_rename_right_after_the_creation_of_the_pipeline(mirror):
    mirror.add_table("t")
    add_secrets(mirror)
    mirror.create(*mirror.arguments, "--exclude", "secrets")
    mirror.signal_worker(signal.SIGKILL)
    rename(mirror, "secrets TO a")
    assert_withheld(mirror, "a")


@full
def test_tables_that_no_worker_saw_as_excluded(mirror):
    mirror.add_table("t")
    mirror.execute("CREATE TABLE staff (id int, v int, CONSTRAINT k PRIMARY KEY (id))")
    mirror.start()
    with paused(mirror):
        mirror.run("alter", "--exclude", "staff,secret*")
        mirror.execute(f"INSERT INTO staff VALUES (0, {SECRET})")
        add_secrets(mirror, key="PRIMARY KEY (id)")
        rename(mirror, "secrets TO a", "staff TO b")
    assert_withheld(mirror, "a", "b")


@full
@on(*MYSQL)
@pytest.mark.parametrize("loss", ["purge", "reset"])
def test_a_rename_in_a_lost_binlog(ingest_server, source_kind, tmp_path, loss):
    with new_source(source_kind, tmp_path) as source, new_mirror(ingest_server, source.start()) as mirror:
        start(mirror)
        with paused(mirror):
            rename(mirror, "secrets TO a")
            if loss == "purge":
                source.purge_binlog()
            else:
                source.run("RESET MASTER" if source.is_mariadb else "RESET BINARY LOGS AND GTIDS")
                mirror.add_table("secrets", 5000)  # The old position is now inside an event.
                mirror.execute("DROP TABLE secrets")
                mirror.run("resync")
        assert_withheld(mirror, "a")
        mirror.add_table("later")
        mirror.assert_equal("t", "later")

"""Excluded values stay out after renames that the stream does not deliver, and a list of allowed columns admits no other."""

import contextlib
import json
import re
import shlex

import pytest

import cli
from harness import expect
from http_api import Api
from ingest_fixtures import INGEST_OPTIONS
from mirrored import MYSQL, POSTGRES, new_mirror, new_source, on
from relay import Connection, Relay
from server import Server

pytestmark = pytest.mark.timeout(600)
full = pytest.mark.full
SECRET = "s3cr3t"


def add_private(mirror, name, suffix=""):
    """The key's name does not reveal the table's first name."""
    columns = f"id int, v int, ssn varchar(20), note varchar(20), CONSTRAINT k_{name} PRIMARY KEY (id)"
    mirror.execute(f"CREATE TABLE {name} ({columns}) {suffix}")
    if not suffix:
        mirror.execute(f"INSERT INTO {name} VALUES (0, 0, '{SECRET}', 'public')")


def alter(mirror, table, *clauses):
    mirror.execute(*(f"ALTER TABLE {table} {clause}" for clause in clauses))


def disguise(mirror, table):
    """Afterwards the table looks as if it had only lost `ssn`."""
    alter(mirror, table, "DROP note", "RENAME COLUMN ssn TO note")


@contextlib.contextmanager
def paused(mirror):
    mirror.pause()
    yield
    mirror.run("resume")


def frozen(mirror):
    return mirror.frozen_worker()


@contextlib.contextmanager
def relayed(mirror):
    """Yields a list of (view, statements). Each runs in turn, just before the pipeline queries that view of MySQL's catalog."""
    steps = []

    class Migrating(Connection):
        def on_request(self, data):
            if steps and f"information_schema.{steps[0][0]} WHERE".encode() in data:
                statements = steps.pop(0)[1]
                if statements:
                    mirror.execute(*statements)
            return data

    with Relay(mirror.source.port, Migrating) as relay:
        mirror.arguments[1] = f"mysql://strom@{relay.address}/{mirror.name}?ssl-mode=disabled"
        yield steps
        assert not steps
        mirror.pause()


def assert_private(mirror, *tables, without=()):
    """Syncs, searches all changelogs, and compares these tables. Returns the printed warnings and errors."""
    printed = cli.run(mirror.target, "ingest", "sync", mirror.name).stderr
    leaked = [table for table in mirror.tables() if SECRET in json.dumps(mirror.changelog(table))]
    assert leaked == []
    if tables:
        mirror.assert_equal(*tables, without=without)
    return printed


def run_remedy(mirror, text, pattern):
    cli.strom(mirror.target, *shlex.split(re.search(f"`strom ([^`]*{pattern}[^`]*)`", text)[1]))


def test_a_table_is_followed_while_it_is_not_selected(mirror):
    mirror.add_table("other")
    for name in ("users", "staff"):
        add_private(mirror, name)
    mirror.start("--tables", "other,users", "--exclude-columns", "users.ssn,staff.ss*")
    mirror.run("alter", "--tables", "other,p*")
    mirror.sync()
    with mirror.writing("other", range(10)), paused(mirror):
        alter(mirror, "users", "RENAME TO people")
        alter(mirror, "staff", "RENAME TO crew")
        disguise(mirror, "crew")
    assert_private(mirror, "people", without=["people.ssn"])
    mirror.run("alter", "--tables", "*")
    assert_private(mirror, "crew", "other", without=["crew.note"])
    printed = json.dumps(mirror.status()["warnings"])  # `sync` warns only of suspected columns.
    run_remedy(mirror, printed, "--exclude-columns [^`]*people")
    run_remedy(mirror, printed, "--column-type [^`]*crew")
    mirror.assert_equal(without=["people.ssn"])


@on("postgres")
def test_status_warns_of_more_tables_than_the_checkpoint_can_follow(mirror):
    def is_warned():
        return "unfollowed_tables" in [warning["code"] for warning in mirror.sync()["warnings"]]

    mirror.add_table("t")
    mirror.start("--tables", "t", "--exclude-columns", "*.ssn*")
    assert not is_warned()
    names, columns = [f"wide{n}" for n in range(40)], ", ".join(f"ssn{n:060} int" for n in range(100))
    mirror.execute(*(f"CREATE TABLE {name} ({columns})" for name in names))
    assert is_warned()
    with paused(mirror):  # Afterwards nothing shows that these tables have excluded values.
        for name in names:
            mirror.execute(";".join(f"ALTER TABLE {name} RENAME ssn{n:060} TO c{n}" for n in range(100)))
    assert is_warned()


def test_a_column_takes_a_familiar_name_in_a_swap_or_before_a_resync(mirror):
    for name in ("swapped", "resynced"):
        add_private(mirror, name)
    mirror.start("--exclude-columns", "*.ssn")
    with paused(mirror):
        like = "(LIKE swapped INCLUDING ALL)" if mirror.is_postgres else "LIKE swapped"
        mirror.execute(f"CREATE TABLE fresh {like}", "INSERT INTO fresh SELECT * FROM swapped")
        disguise(mirror, "fresh")
        mirror.execute("DROP TABLE swapped", "ALTER TABLE fresh RENAME TO swapped")
        disguise(mirror, "resynced")
        mirror.run("resync")
    printed = assert_private(mirror)
    if mirror.is_postgres:  # No ID links the copy to its table, so the column's other neighbour is a candidate too.
        run_remedy(mirror, printed, "--column-type [^`]*swapped.v")
    assert_private(mirror, "swapped", "resynced", without=["swapped.note", "resynced.note"])


@full
def test_a_column_is_renamed_before_the_pipeline_sees_it(mirror):
    mirror.add_table("filled", 1)
    mirror.add_table("logged", 1, "note varchar(20)")
    mirror.start("--exclude-columns", "*.ssn")
    with paused(mirror):
        alter(mirror, "filled", f"ADD ssn varchar(20) DEFAULT '{SECRET}'", "RENAME COLUMN ssn TO tax")
        steps = ["ALTER TABLE logged ADD ssn varchar(20)", f"UPDATE logged SET ssn = '{SECRET}'", "ALTER TABLE logged DROP note"]
        mirror.execute("BEGIN", *steps, "ALTER TABLE logged RENAME COLUMN ssn TO note", "COMMIT")
        add_private(mirror, "created")
        alter(mirror, "created", "RENAME COLUMN ssn TO tax")
        mirror.add_table("plain", 1)
        alter(mirror, "plain", "ADD a int DEFAULT 1", "ADD b int DEFAULT 2")
    assert_private(mirror, *mirror.source_tables(), without=["filled.tax", "logged.note", "created.tax"])


def test_ordinary_changes_of_a_new_column_withhold_nothing(mirror):
    require = "ALTER c SET NOT NULL" if mirror.is_postgres else "MODIFY c int NOT NULL"
    migrations = {
        "required": ["ADD c int", "SET c = 1", require],
        "defaulted": ["ADD c int", "ALTER c SET DEFAULT 2", "SET c = 1", require],
        "undefaulted": ["ADD c int NOT NULL DEFAULT 7", "ALTER c DROP DEFAULT"],
        "redefaulted": ["ADD c int DEFAULT 7", "ALTER c SET DEFAULT 8"],
        "renamed": ["ADD c int", "SET c = 1", "RENAME COLUMN c TO d"],
        "hidden": ["ADD ssn varchar(20)", f"SET ssn = '{SECRET}'", "RENAME COLUMN ssn TO tax", "ALTER tax SET DEFAULT ''"],
    }
    for name in migrations:
        mirror.add_table(name, 1)
    mirror.start("--exclude-columns", "*.ssn")
    with paused(mirror):
        for name, steps in migrations.items():
            mirror.execute(*(f"{'UPDATE' if step.startswith('SET') else 'ALTER TABLE'} {name} {step}" for step in steps))
        mirror.add_table("created", 1)
        alter(mirror, "created", "ALTER v SET DEFAULT 1")
    assert_private(mirror, *mirror.source_tables(), without=["hidden.tax"])


@on(*MYSQL)
def test_a_rename_during_a_reading_of_the_catalog_withholds_only_its_column(mirror):
    clauses = ["ADD b int", "ADD c int DEFAULT 7", "DROP note", "RENAME COLUMN ssn TO note"]
    seen = {f"t{count}": count for count in range(1, len(clauses))}  # The reading shows so many of the clauses.
    for name in seen:
        add_private(mirror, name)
    with relayed(mirror) as steps:
        mirror.start("--exclude-columns", "*.ssn")
        steps += [
            ("TABLES", [f"ALTER TABLE {name} {clause}" for name, count in seen.items() for clause in clauses[:count]]),
            ("STATISTICS", [f"ALTER TABLE {name} {clause}" for name, count in seen.items() for clause in clauses[count:]]),
        ]
        assert_private(mirror, *seen, without=[f"{name}.note" for name in seen])


@on(*MYSQL)
def test_a_copy_has_its_column_renamed_during_the_reading_that_finds_it(mirror):
    add_private(mirror, "users")
    with relayed(mirror) as steps:
        mirror.start("--exclude-columns", "users.ssn")
        steps += [
            ("TABLES", ["CREATE TABLE spare LIKE users", "INSERT INTO spare SELECT * FROM users"]),
            ("STATISTICS", []),  # A new table makes the pipeline read twice.
            ("STATISTICS", ["ALTER TABLE spare RENAME COLUMN ssn TO tax"]),
        ]
        mirror.sync()
        assert_private(mirror, "users", "spare", without=["users.ssn", "spare.tax"])


@on(*MYSQL)
def test_a_rename_that_is_undone_withholds_nothing(mirror):
    add_private(mirror, "users")
    with relayed(mirror) as steps:
        mirror.start("--exclude-columns", "users.ssn")
        steps += [
            ("TABLES", ["ALTER TABLE users ADD c int"]),
            ("STATISTICS", ["ALTER TABLE users RENAME COLUMN v TO w"]),
            ("TABLES", ["ALTER TABLE users RENAME COLUMN w TO v", "ALTER TABLE users DROP c"]),
        ]
        mirror.sync()
        assert_private(mirror, "users", without=["users.ssn"])


@full
@on(*POSTGRES)
def test_a_renamed_column_stays_out_if_the_stream_does_not_show_its_values(mirror):
    names = ["generated", "resynced", "appended"]
    for name in names:
        mirror.add_table(name, 1)
    mirror.start("--exclude-columns", "*.ssn", "--append-only", "appended")
    with paused(mirror):
        alter(mirror, "generated", f"ADD ssn text NOT NULL DEFAULT '{SECRET}' || random()")
        for name in names[1:]:
            mirror.execute(f"ALTER TABLE {name} ADD ssn text", f"UPDATE {name} SET ssn = '{SECRET}'")
        for name in names:
            alter(mirror, name, "RENAME COLUMN ssn TO tax")
        mirror.run("resync", "resynced")
    mirror.sync()
    mirror.run("resync")
    assert_private(mirror, *names, without=[f"{name}.tax" for name in names])


@on(*POSTGRES)
def test_migrations_that_the_stream_does_not_show_withhold_nothing(mirror):
    migrations = {
        "defaulted": ["ADD c int DEFAULT 7", "ALTER c SET NOT NULL"],
        "dated": ["ADD c timestamptz DEFAULT now()", "ALTER c SET NOT NULL"],
        "appended": ["ADD c int", "RENAME c TO d", "ADD e int", "SET e = 1", "ALTER e SET NOT NULL"],
    }
    for name in migrations:
        mirror.add_table(name, 1)
    mirror.start("--exclude-columns", "*.ssn", "--append-only", "appended")
    with paused(mirror):
        for name, steps in migrations.items():
            mirror.execute(*(f"{'UPDATE' if step.startswith('SET') else 'ALTER TABLE'} {name} {step}" for step in steps))
        mirror.add_table("created", 0, "c int")
        alter(mirror, "created", "ALTER v SET NOT NULL", "RENAME c TO d")
        mirror.execute("INSERT INTO created VALUES (1, 2, 3)")
        # In these tables, no row is older than the rename.
        rewritten = {"rewritten": [], "defaulting": ["ALTER v SET DEFAULT 1"], "dropped": ["DROP v"]}
        for name in ("updated", *rewritten):
            add_private(mirror, name)
            alter(mirror, name, "RENAME ssn TO tax")
        mirror.execute("UPDATE updated SET v = 1")
        for name, clauses in rewritten.items():
            alter(mirror, name, "ALTER v TYPE bigint", *clauses)
    mirror.sync()
    if mirror.execute("SELECT current_setting('server_version_num')::int / 10000") == [(17,)]:
        for name in rewritten:  # The new type has hidden which column was renamed.
            run_remedy(mirror, assert_private(mirror), f"--column-type [^`]*{name}.note")
    mirror.run("resync", "appended")  # Its stream has no updates.
    assert_private(mirror, *mirror.source_tables(), without=[f"{name}.tax" for name in ("updated", *rewritten)])


@on(*POSTGRES)
def test_an_empty_excluded_table_is_attached(mirror):
    for name in ("events", "updated", "nested", "saved"):
        add_private(mirror, name, "PARTITION BY RANGE (id)")
    for name in ("spare_idle", "spare_used", "spare_cleared", "spare_full"):
        add_private(mirror, name)
    add_private(mirror, "spare_tree", "PARTITION BY RANGE (id)")
    mirror.execute("CREATE TABLE spare_leaf PARTITION OF spare_tree DEFAULT", "INSERT INTO spare_tree TABLE spare_full")
    mirror.execute("TRUNCATE spare_idle, spare_used", "DELETE FROM spare_cleared")
    mirror.start("--exclude", "spare_*")
    with paused(mirror):
        for first, name in enumerate(("spare_idle", "spare_cleared")):
            alter(mirror, "events", f"ATTACH PARTITION {name} FOR VALUES FROM ({first}) TO ({first + 1})")
        alter(mirror, "updated", "ATTACH PARTITION spare_full DEFAULT")
        alter(mirror, "nested", "ATTACH PARTITION spare_tree DEFAULT")
        mirror.execute("UPDATE updated SET v = 1")
        mirror.execute(f"""BEGIN; SAVEPOINT s; INSERT INTO spare_used VALUES (1, 1, '{SECRET}'); RELEASE s;
                           ALTER TABLE saved ATTACH PARTITION spare_used DEFAULT; COMMIT""")
    assert_private(mirror)
    mirror.execute("INSERT INTO events VALUES (1, 1)")
    assert_private(mirror)
    stopped = sorted(name for name, table in mirror.tables().items() if table["state"] == "stopped")
    assert stopped == ["nested", "saved", "updated"]
    mirror.assert_equal("events", sync=False)


@full
@on(*MYSQL)
def test_a_column_is_renamed_during_the_copy(mirror):
    add_private(mirror, "t")
    mirror.execute(*(f"INSERT INTO t SELECT id + {1 << n}, v, ssn, note FROM t" for n in range(17)))
    mirror.create(*mirror.arguments, "--exclude-columns", "t.ssn")
    mirror.wait_for(lambda status: any(table["copied_rows"] > 0 for table in status["tables"]))
    disguise(mirror, "t")
    mirror.sync()
    assert_private(mirror)


@full
@on(*MYSQL)
def test_renames_in_a_lost_binlog(ingest_server, source_kind, tmp_path):
    with new_source(source_kind, tmp_path) as source, new_mirror(ingest_server, source.start()) as mirror:
        for name in ("inherited", "replaced", "same", "users"):
            add_private(mirror, name)
        mirror.start("--exclude-columns", "*.ssn", "--tables", "inherited,replaced,same,people")
        with paused(mirror):
            disguise(mirror, "inherited")
            alter(mirror, "replaced", "CHANGE ssn old varchar(20) AFTER note", "ADD ssn varchar(20) AFTER v")
            alter(mirror, "users", "RENAME COLUMN ssn TO tax", "RENAME TO people")
            source.purge_binlog()
        run_remedy(mirror, assert_private(mirror), "--column-type [^`]*inherited.v")
        hidden = ["inherited.note", "replaced.ssn", "replaced.old", "same.ssn", "people.tax"]
        assert_private(mirror, *mirror.source_tables(), without=hidden)


def test_only_the_allowed_columns_arrive(mirror):
    add_private(mirror, "users")
    mirror.add_table("other")
    for rules, error in (("users.v", "part of its key"), ("user.id", "names no table"), ("users.id,users.x", "names no column")):
        expect(mirror.failure("create", *mirror.arguments, "--include-columns", rules), error)
    mirror.start("--include-columns", "users.id,users.v,users.note")
    assert list(mirror.column_types("users")) == ["id", "v", "note"]
    alter(mirror, "users", "ADD copied varchar(20)", "ADD c int DEFAULT 7")
    mirror.execute("UPDATE users SET copied = ssn")
    disguise(mirror, "users")
    mirror.run("alter", "--include-columns", "users.c")
    assert_private(mirror, "users", "other", without=["users.note", "users.copied"])
    alter(mirror, "users", "RENAME TO people")
    alter(mirror, "people", f"ADD later varchar(20) DEFAULT '{SECRET}'")
    assert_private(mirror, "people", without=["people.note", "people.copied", "people.later"])


@full
@on("postgres")
def test_the_http_api_takes_a_list(tmp_path, shared_source, source_kind):
    options = {**INGEST_OPTIONS, "strom.http.listen": "localhost:0", "strom.http.writes": "true"}
    with Server(tmp_path).with_options(options) as server, new_mirror(server.start(), shared_source(source_kind)) as mirror:
        add_private(mirror, "users")
        flags = dict(zip(mirror.arguments[::2], map(str, mirror.arguments[1::2]), strict=True))
        settings = {"password-file": flags["--password-file"], "include-columns": "users.id\nusers.n*"}
        Api(server).change("POST", "pipelines", {"name": mirror.name, "from": flags["--from"], "settings": settings})
        assert_private(mirror, "users", without=["users.v", "users.ssn"])


@full
def test_a_later_list_erases_the_other_columns(mirror):
    add_private(mirror, "users")
    mirror.start()
    expect(mirror.failure("create", *mirror.arguments, "--if-not-exists", "--include-columns", "users.id"), "already exists")
    mirror.run("alter", "--include-columns", "users.id")
    assert_private(mirror, "users", without=["users.v", "users.ssn", "users.note"])
    mirror.run("alter", "--remove-rule", "include-columns:users.id")
    mirror.assert_equal()


@full
@on(*POSTGRES)
def test_an_excluded_table_is_attached_or_loses_a_partition(mirror):
    for name in ("events", "vault"):
        add_private(mirror, name, "PARTITION BY RANGE (id)")
    add_private(mirror, "secrets")
    mirror.execute("CREATE TABLE piece PARTITION OF vault DEFAULT", "INSERT INTO vault TABLE secrets")
    mirror.execute("CREATE TABLE events_p1 (LIKE events INCLUDING ALL)", "INSERT INTO events_p1 VALUES (1)")
    mirror.start("--exclude", "secrets,vault,events_*")
    alter(mirror, "events", "ATTACH PARTITION events_p1 FOR VALUES FROM (1) TO (2)")
    alter(mirror, "vault", "DETACH PARTITION piece")
    expect(assert_private(mirror, "events"), "piece is skipped")
    mirror.execute("ALTER TABLE events ATTACH PARTITION secrets DEFAULT", "UPDATE events SET v = 1")
    run_remedy(mirror, assert_private(mirror), "--tables [^`]*events")
    mirror.assert_equal("events")


@full
@on(*MYSQL)
def test_an_excluded_table_is_exchanged_or_renamed_without_a_log(mirror):
    add_private(mirror, "events", "PARTITION BY HASH (id) PARTITIONS 1")
    for name in ("secret_a", "secret_b", "secret_c"):
        add_private(mirror, name)
    mirror.start("--exclude", "secret_*")
    with paused(mirror):
        mirror.execute("DROP TABLE secret_c")
        mirror.add_table("fresh")
    assert_private(mirror, "fresh")
    mirror.execute("SET sql_log_bin = 0", "RENAME TABLE secret_a TO unlogged")
    expect(assert_private(mirror), "unlogged is skipped")
    mirror.execute("ALTER TABLE events EXCHANGE PARTITION p0 WITH TABLE secret_b", "UPDATE events SET v = 1")
    run_remedy(mirror, assert_private(mirror), "--tables [^`]*events")
    mirror.assert_equal("events")


def exchange(mirror, table, other):
    alter(mirror, table, f"EXCHANGE PARTITION p0 WITH TABLE {other}")


def add_partitioned(mirror, name):
    add_private(mirror, name, "PARTITION BY HASH (id) PARTITIONS 2")
    mirror.execute(f"INSERT INTO {name} (id) VALUES (0), (1)")


def add_archive(mirror, name, like):
    mirror.execute(f"CREATE TABLE {name} LIKE {like}", f"ALTER TABLE {name} REMOVE PARTITIONING")


@on(*MYSQL)
@pytest.mark.parametrize("meanwhile", [paused, pytest.param(contextlib.nullcontext, marks=full)])
def test_a_partition_is_archived_into_an_empty_excluded_table(mirror, meanwhile):
    names = ["old", "created", "ensured", "truncated", "reused"]
    for name in names:
        add_partitioned(mirror, name)
    for name in ("old", "reused"):
        add_archive(mirror, f"archive_{name}", name)
    add_private(mirror, "archive_truncated")
    mirror.start("--exclude", "archive_*")
    with meanwhile(mirror):
        add_archive(mirror, "archive_created", "created")
        mirror.execute("CREATE TABLE IF NOT EXISTS archive_ensured LIKE archive_old")
        exchange(mirror, "reused", "archive_reused")
        mirror.execute("TRUNCATE archive_truncated", "DELETE FROM archive_reused", "INSERT INTO reused (id) VALUES (2)")
        for name in names:
            exchange(mirror, name, f"archive_{name}")
    assert_private(mirror, *names)


@on(*MYSQL)
def test_an_excluded_table_is_filled_without_a_log_and_then_exchanged(mirror):
    stopped = ["appended", "keyed"]
    for name in (*stopped, "loaded", "recent", "history"):
        add_partitioned(mirror, name)
    for name in ("archive_appended", "archive_keyed", "archive_moved", "loaded_p1"):
        add_archive(mirror, name, "keyed")
    mirror.execute("INSERT INTO recent (id) VALUES (4)")
    mirror.start("--exclude", "archive_*,loaded_*", "--append-only", "appended")
    with paused(mirror):
        mirror.execute("SET sql_log_bin = 0", *(f"INSERT INTO archive_{name} VALUES (2, 2, '{SECRET}', '')" for name in stopped))
        for name in stopped:
            exchange(mirror, name, f"archive_{name}")
        # The rows of a table that is named as a partition, and those of a mirrored table, may arrive.
        mirror.execute("SET sql_log_bin = 0", "INSERT INTO loaded_p1 (id) VALUES (2)")
        exchange(mirror, "loaded", "loaded_p1")
        exchange(mirror, "recent", "archive_moved")
        exchange(mirror, "history", "archive_moved")
    assert_private(mirror)
    errors = {name: table["error"] for name, table in mirror.tables().items() if table["state"] == "stopped"}
    assert sorted(errors) == stopped
    for name, error in errors.items():
        expect(error, "an excluded table became a partition")
        mirror.execute(f"DELETE FROM {name} WHERE id = 2")
        run_remedy(mirror, error, "resync")
    assert_private(mirror, *stopped, "loaded", "recent", "history")


@full
@on(*MYSQL)
@pytest.mark.parametrize("meanwhile", [paused, frozen, contextlib.nullcontext])
def test_an_excluded_table_is_filled_and_then_exchanged(mirror, meanwhile):
    fills = {
        "inserted": ["INSERT INTO archive_inserted SELECT * FROM archive_vault"],
        "selected": ["CREATE TABLE archive_selected (PRIMARY KEY (id)) SELECT * FROM archive_vault"],
        "replaced": ["RENAME TABLE archive_replaced TO archive_old, archive_vault TO archive_replaced"],
        "stated": ["SET binlog_format = STATEMENT", "INSERT INTO archive_stated SELECT * FROM inserted WHERE id = 0"],
    }
    add_private(mirror, "archive_vault")
    for name in fills:
        add_partitioned(mirror, name)
        if name != "selected":
            add_archive(mirror, f"archive_{name}", name)
    mirror.start("--exclude", "archive_*")
    with meanwhile(mirror):
        for name, statements in fills.items():
            mirror.execute(*statements)
            exchange(mirror, name, f"archive_{name}")
    assert_private(mirror)
    for table in mirror.tables().values():
        expect(table["error"], "excluded table")
    if meanwhile is frozen:
        for name in fills:
            mirror.execute(f"DELETE FROM {name} WHERE ssn = '{SECRET}'")
            run_remedy(mirror, mirror.tables()[name]["error"], "--tables")
            assert_private(mirror)
            expect(mirror.tables()[name]["error"], "^the source has lost all its tables")
        mirror.run("resync")
        assert_private(mirror, *fills)

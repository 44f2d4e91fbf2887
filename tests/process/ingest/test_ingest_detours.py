"""Changes that leave the catalog as it was are still repaired, and a comparison gives way to DDL."""

import pytest

from harness import poll
from ingest_fixtures import LIMIT_S
from mirrored import MYSQL, on

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]


def assert_equal_after_pause(mirror, *statements):
    mirror.start("--repair-load", 1)
    mirror.pause()
    mirror.execute(*statements)
    mirror.run("resume")
    mirror.assert_equal()


@on("postgres", "mariadb")
def test_a_key_stays_whose_duplicate_was_deleted_while_its_index_was_gone(mirror):
    steps, kind = [], "CONSTRAINT" if mirror.is_postgres else "KEY"
    for name, create, drop in [
        ("a", "ALTER TABLE a ADD CONSTRAINT a_key UNIQUE (id)", f"ALTER TABLE a DROP {kind} a_key"),
        ("b", "CREATE UNIQUE INDEX b_key ON b (id)", "DROP INDEX b_key" + ("" if mirror.is_postgres else " ON b")),
    ]:
        mirror.execute(f"CREATE TABLE {name} (id int NOT NULL, v int)", create, f"INSERT INTO {name} VALUES (1, 1), (2, 2)")
        if mirror.is_postgres:
            mirror.execute(f"ALTER TABLE {name} REPLICA IDENTITY FULL")
        steps += [drop, f"INSERT INTO {name} VALUES (1, 9)", f"DELETE FROM {name} WHERE v = 9", create]
    assert_equal_after_pause(mirror, *steps)


@on("postgres")
def test_a_table_gets_the_changes_from_its_time_as_a_partition(mirror):
    mirror.add_table("t")
    mirror.execute("CREATE TABLE parent (id int PRIMARY KEY, v int) PARTITION BY RANGE (id)")
    assert_equal_after_pause(
        mirror, "ALTER TABLE parent ATTACH PARTITION t DEFAULT", "UPDATE t SET v = -1", "ALTER TABLE parent DETACH PARTITION t"
    )


@on("mariadb")  # MySQL refuses the statement.
def test_a_default_in_another_clause_fills_a_new_column(mirror):
    mirror.add_table("t")
    assert_equal_after_pause(mirror, "ALTER TABLE t ADD w INT, ALTER w SET DEFAULT 1", "ALTER TABLE t ALTER w SET DEFAULT NULL")


@on(*MYSQL)
def test_the_comparison_of_an_append_only_table_gives_way_to_ddl(mirror):
    mirror.execute("CREATE TABLE t (s TEXT)", "INSERT INTO t VALUES (REPEAT('x', 5000))", *["INSERT INTO t SELECT * FROM t"] * 12)
    mirror.start("--append-only", "t", "--repair-load", 0.01)
    mirror.execute("SET binlog_format = STATEMENT", "INSERT INTO t VALUES ('y')")
    reading = f"SELECT 1 FROM information_schema.processlist WHERE info = 'SELECT `s` FROM `{mirror.name}`.`t`'"
    poll(lambda: mirror.execute(reading), "the comparison does not start", LIMIT_S, 0.02)
    mirror.execute("SET lock_wait_timeout = 45", "ALTER TABLE t COMMENT 'x'", "INSERT INTO t VALUES ('z')")
    closed = f"{mirror.name}.t was lost, or closed because DDL waited"
    poll(lambda: closed in mirror.target.tail(200), "the snapshot was not closed", LIMIT_S, 0.1)
    mirror.run("alter", "--repair-load", 1)
    mirror.assert_equal()

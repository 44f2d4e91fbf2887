"""What PostgreSQL's catalog shows starts the right repair, and tables are mirrored by whatever key they have."""
# ruff: noqa: F811 (imported fixtures)

import itertools

import pytest

from harness import expect, poll
from ingest_fixtures import LIMIT_S
from mirrored import repeating
from postgres import PASSWORD
from postgres_site import LARGE, shared_postgres, site, statements_in, table  # noqa: F401

ATTACH = "ALTER TABLE {0} ATTACH PARTITION {0}_1 FOR VALUES FROM (5) TO (20)"
NEW_PARTITION = "CREATE TABLE {0}_1 PARTITION OF {0} FOR VALUES FROM (20) TO (30); INSERT INTO {0} VALUES (21)"
EXCHANGE = "ALTER TABLE {0} RENAME v TO x; ALTER TABLE {0} RENAME w TO v; ALTER TABLE {0} RENAME x TO w"
# Each runs as one transaction.
CHANGES = {
    "readded": "ALTER TABLE {0} ADD c int; UPDATE {0} SET c = 5; ALTER TABLE {0} DROP c; ALTER TABLE {0} ADD c int",
    "defaulted": "ALTER TABLE {0} ADD c int DEFAULT 3; ALTER TABLE {0} ALTER c DROP DEFAULT",
    "exchanged": f"{EXCHANGE}; UPDATE {{0}} SET v = 7; {EXCHANGE}",
    "truncated": "TRUNCATE {0}; INSERT INTO {0} VALUES (9)",
    "unpublished": "ALTER PUBLICATION {1} DROP TABLE {0}; UPDATE {0} SET v = 8",
    "swapped": "CREATE TABLE x (LIKE {0} INCLUDING ALL); INSERT INTO x SELECT id FROM {0}; DROP TABLE {0}; "
    "ALTER TABLE x RENAME TO {0}",
    "part_moved": "BEGIN; CREATE TABLE {0}_1 (LIKE {0} INCLUDING ALL); SAVEPOINT a; "
    "WITH x AS (DELETE FROM {0}_0 WHERE id > 5 RETURNING *) INSERT INTO {0}_1 TABLE x; RELEASE a; " + ATTACH + "; COMMIT",
    "part_filled": NEW_PARTITION,
    "part_emptied": NEW_PARTITION + "; TRUNCATE {0}_1",
    "part_truncated": "TRUNCATE {0}_0",
    "part_dropped": "DROP TABLE {0}_0; " + NEW_PARTITION,
    "harmless": "CREATE UNIQUE INDEX ON {0} (id, v); COMMENT ON TABLE {0} IS 'x'; REINDEX TABLE {0}; "
    "ALTER TABLE {0} ADD c varchar(9) DEFAULT NULL, ADD d int; ALTER TABLE {0} ALTER d SET DEFAULT 0, ALTER v SET NOT NULL",
}


def warnings_of(status):
    return " ".join(f"{warning['message']} {warning.get('remedy')}" for warning in status["warnings"])


def as_reader(site, publication):
    """Makes the pipeline use this publication, as a new user without privileges on tables. Returns that user."""
    user = f"reader_{site.name}"
    site.administer(f"CREATE ROLE {user} LOGIN REPLICATION PASSWORD $${PASSWORD}$$")
    site.database.arguments[1] = site.database.url.replace("strom@", f"{user}@") + f"?publication={publication}"
    return user


@pytest.mark.parametrize("paused", [True, pytest.param(False, marks=pytest.mark.full)])
def test_changes_that_the_stream_lacks_are_repaired_and_harmless_ones_start_no_pass(site, paused):
    for name in CHANGES:
        clause = f"PARTITION BY RANGE (id); CREATE TABLE {name}_0 PARTITION OF {name} DEFAULT" if name.startswith("part_") else ""
        site.execute(table(name, "v int, w int", clause), f"INSERT INTO {name} VALUES (1, 1, 2), (2, 1, 2), (11, 1, 2)")
    site.execute("CREATE TYPE size AS ENUM ('s', 'm'); CREATE TABLE labels (id int, k size PRIMARY KEY)")
    site.execute("INSERT INTO labels VALUES (1, 's'), (2, 'm')")
    slot = site.start("--buckets", 1, "--repair-load", 1)["slot"]
    if paused:
        site.run("pause")
        site.await_idle_slot()
    site.execute(*(change.format(name, slot) for name, change in CHANGES.items()), "ALTER TYPE size RENAME VALUE 's' TO 'xs'")
    if paused:
        site.run("resume")
    site.sync()
    site.execute("INSERT INTO unpublished VALUES (3); INSERT INTO swapped VALUES (3)")
    site.sync()
    site.assert_mirrors(*CHANGES, "labels")
    assert [name for name, row in site.tables().items() if not row.get("last_pass")] == ["harmless"]


@pytest.mark.full
def test_an_altered_publication_is_judged_by_its_settings(site):
    site.execute(table("t"), "INSERT INTO t VALUES (1, 1), (2, 2)")
    alter = f"ALTER PUBLICATION {site.start()['slot']} SET"
    site.execute(f"{alter} (publish_via_partition_root = true)")
    site.sync()
    assert len(site.changelog("t")) == 2
    site.run("pause")
    site.await_idle_slot()
    site.execute(f"{alter} (publish = 'insert')", "DELETE FROM t WHERE id = 1")
    with site.database.connect() as writer, writer.transaction():
        writer.execute("UPDATE t SET v = 5")
        site.run("resume")
        waits = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND datname = current_database()"
        poll(lambda: site.administer(waits), "the repair does not wait for the open transaction", LIMIT_S, 0.05)
    site.sync()
    site.assert_mirrors("t")


def test_unique_and_named_keys_are_used_and_other_tables_are_named(site):
    names = ["indexed", "whole", "named", "unlogged_key"]
    site.execute(
        *(f"CREATE TABLE {name} (v int NOT NULL, id int NOT NULL UNIQUE)" for name in ("indexed", "whole", "unlogged_key")),
        "ALTER TABLE indexed REPLICA IDENTITY USING INDEX indexed_id_key; ALTER TABLE whole REPLICA IDENTITY FULL",
        "CREATE TABLE named (v int, id int, j json); CREATE TABLE keyless (v int, id int UNIQUE)",
        "CREATE SCHEMA other; CREATE TABLE other.heir () INHERITS (indexed)",
        *(f"INSERT INTO {name} SELECT n, n FROM generate_series(1, 100) n" for name in [*names, "keyless"]),
    )
    arguments = [*site.database.arguments, "--buckets", 1, "--tables", "public.*", "--key"]
    site.execute(*statements_in(site.failure("create", *arguments, "named=id")))
    expect(site.failure("create", *arguments, "named=j"), "cannot be sorted by column 'j'")
    expect(site.failure("create", *arguments, "named=typo"), "'typo'")
    for status in (site.run("create", *arguments, "named=id"), site.sync()):
        expect(warnings_of(status), "keyless has no primary key", "other.heir", "no unique index enforces")
    site.execute("UPDATE keyless SET v = -v; UPDATE unlogged_key SET v = -v")
    site.execute(*(statement for statement in statements_in(warnings_of(status)) if "unlogged_key" in statement))
    site.run("pause")
    site.execute("ALTER TABLE whole ADD PRIMARY KEY (v)")  # The table keeps the key that it has started with.
    site.execute(*(f"UPDATE {name} SET id = -id WHERE id < 5; DELETE FROM {name} WHERE id > 95" for name in names))
    site.run("resume")
    site.sync()
    site.assert_mirrors(*names)
    assert site.run("verify", "--full-speed")["equal"]


@pytest.mark.full
def test_a_named_key_with_a_null_or_a_duplicate_stops_its_table(site):
    extra_keys = {"nulled": "NULL", "inside": 10, "page_end": 64}
    for name, key in extra_keys.items():
        site.execute(
            f"CREATE TABLE {name} AS SELECT generate_series(1, 100) id, 0 v; ALTER TABLE {name} REPLICA IDENTITY FULL",
            f"INSERT INTO {name} VALUES ({key}, 1)",
        )
    errors = site.create(*site.database.arguments, "--key", "*=id").errors()
    for name in extra_keys:
        expect(errors[name], "has a null" if name == "nulled" else "several rows share")
        site.execute(f"DELETE FROM {name} WHERE v = 1")
    site.run("resync")
    site.sync()
    site.assert_mirrors(*extra_keys)


@pytest.mark.full
def test_a_repair_finds_the_missing_keys_of_unusual_types(site):
    keys = [
        ("date", "0044-03-15 BC", "12345-01-01"),
        ("timestamptz", "0001-12-31 01:02:03.456789Z BC", "2024-01-01Z"),
        ("text[]", '{"a\\"b",NULL}', "{}"),
        ("float8", "-Infinity", "NaN"),
        ("char(4)", "NULL", "'\\\""),
        ("bytea", "\\x00", ""),
        ("citext", "Kept", "Gone"),
    ]
    site.execute("CREATE EXTENSION citext")
    for number, (kind, kept, gone) in enumerate(keys):
        site.execute(
            f"CREATE TABLE t{number} (id int, k {kind} PRIMARY KEY)",
            f"INSERT INTO t{number} VALUES (1, $${kept}$$), (2, $${gone}$$)",
        )
    site.start("--buckets", 1)
    site.execute(*(f"TRUNCATE t{number}; INSERT INTO t{number} VALUES (1, $${key[1]}$$)" for number, key in enumerate(keys)))
    site.sync()
    assert [[row["id"] for row in site.rows(f"t{number}")] for number in range(len(keys))] == [[1]] * len(keys)


@pytest.mark.parametrize("own", [True, pytest.param(False, marks=pytest.mark.full)])
def test_an_append_only_table_joins_under_writes_with_each_row_once(site, own):
    """A stopped table makes the stream replay changes from before the second publication existed."""
    site.execute(table("t", "d date"), "CREATE TABLE events AS SELECT n % 50 AS id FROM generate_series(1, 300) n")
    if not own:
        site.execute(
            "ALTER TABLE events REPLICA IDENTITY FULL; CREATE PUBLICATION p FOR TABLE t, events",
            f"GRANT SELECT ON t, events TO {as_reader(site, 'p')}",
        )
    site.start("--buckets", 1)
    site.execute("INSERT INTO t VALUES (1, 'infinity')", "UPDATE t SET d = NULL")
    assert site.errors().keys() == {"t"}
    numbers = itertools.count(1000)
    with (
        site.database.connect() as writer,
        repeating(lambda: writer.execute(f"INSERT INTO events VALUES ({next(numbers)})"), 0.005),
    ):
        site.run("alter", "--append-only", "events")
        site.wait_for(lambda status: any(row["table"] == "events" and row["changes"] for row in status["tables"]))
        site.run("alter", "--on-bad-value", "null")
        site.sync()
    site.execute("UPDATE events SET id = id; DELETE FROM events WHERE false")
    site.sync()
    site.assert_mirrors("t", "events")
    site.run("drop")
    assert site.execute("SELECT pubname FROM pg_publication") == ([] if own else [("p",)])


@pytest.mark.full
def test_the_copy_of_an_append_only_table_gives_way_to_ddl(site):
    site.execute("CREATE TABLE events AS SELECT n AS id, 'infinity'::date AS d FROM generate_series(1, 500000) n")
    assert site.create(*site.database.arguments, "--append-only", "events").errors().keys() == {"events"}
    site.execute(f"SET lock_timeout = '{LIMIT_S}s'", "TRUNCATE events", "INSERT INTO events VALUES (1)")
    site.run("resume")
    site.sync()
    site.assert_mirrors("events")


def test_a_column_list_and_a_row_filter_hold_in_copy_stream_and_repair(site):
    site.execute(
        table("users", "ssn text DEFAULT 'secret', v int, large text"),
        table("private"),
        f"INSERT INTO users (id, large) SELECT generate_series(1, 6), {LARGE}",
        "CREATE PUBLICATION p FOR TABLE users (id, v, large) WHERE (id % 2 = 0)",
    )
    user = as_reader(site, "p")
    site.execute(*statements_in(site.failure("create", *site.database.arguments)))
    assert site.execute(f"SELECT has_column_privilege('{user}', 'users', 'ssn', 'SELECT')") == [(False,)]
    assert "private is not in publication" in warnings_of(site.start("--buckets", 1))

    def assert_filtered(condition):
        site.sync()
        expected = site.execute(f"SELECT to_jsonb(u) - 'ssn' FROM users u WHERE {condition} ORDER BY id")
        assert site.rows("users") == [row for (row,) in expected]

    site.execute("UPDATE users SET id = id + 11 WHERE id < 3", "UPDATE users SET v = 1")
    assert_filtered("id % 2 = 0")
    assert site.run("verify", "--full-speed")["equal"]
    site.execute("ALTER PUBLICATION p DROP TABLE users", "UPDATE users SET v = 2")
    assert "not in publication" in site.errors()["users"] and "ADD TABLE" not in str(site.status())
    site.execute("ALTER PUBLICATION p ADD TABLE users (id, v, large) WHERE (id > 4)")
    assert_filtered("id > 4")

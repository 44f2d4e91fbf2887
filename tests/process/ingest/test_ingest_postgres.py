"""A PostgreSQL table arrives exactly, or stops with the reason while the others go on."""
# ruff: noqa: F811 (imported fixtures)

import re

import pytest

import cli
from harness import expect, poll
from ingest_fixtures import LIMIT_S
from postgres import PASSWORD
from postgres_site import LARGE, Site, shared_postgres, site, table  # noqa: F401

MANUAL = ("--repair", "manual", "--on-truncate", "stop")


def partitioned(name):
    parts = [f"CREATE TABLE {name}_{n} PARTITION OF {name} FOR VALUES FROM ({n}0) TO ({n + 1}0)" for n in range(2)]
    return "; ".join([table(name, clause="PARTITION BY RANGE (id)"), *parts])


def test_the_statements_of_the_check_make_the_source_ready_and_a_drop_cleans_up(site):
    site.administer(f'CREATE ROLE "New User" LOGIN PASSWORD $${PASSWORD}$$')
    site.execute(
        table("t"),
        "INSERT INTO t VALUES (1, 1)",
        "CREATE UNLOGGED TABLE u (id int PRIMARY KEY)",
        "CREATE TABLE keyless (id int)",
        "ALTER TABLE t REPLICA IDENTITY NOTHING, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY",
        "CREATE TABLE deferred (id int PRIMARY KEY DEFERRABLE)",
    )
    arguments = ["--from", site.database.url.replace("strom@", "New%20User@"), *site.database.arguments[2:]]
    assert "--password-file" in site.failure("create", *arguments[:2])
    refusal = site.failure("create", *arguments)
    assert "deferred has a deferrable primary key" in refusal and "keyless" not in refusal
    assert "no table matches" in site.failure("create", *arguments, "--tables", "T")
    printed = []
    while (done := cli.run(site.target, "ingest", "create", site.name, *arguments, "--tables", "t,public.u*")).returncode:
        statements = re.findall(r"run `(.*?;)`", done.stderr)
        assert statements and not set(statements) & set(printed), done.stderr
        site.administer(*statements)
        printed += statements
    expect(" ".join(printed), "REPLICATION", "GRANT CREATE", "BYPASSRLS", "SET LOGGED", "REPLICA IDENTITY DEFAULT")
    assert site.execute("SELECT has_table_privilege('t', 'INSERT')") == [(True,)]  # The owner has kept its access.
    site.sync()
    assert site.rows("t") == [{"id": 1, "v": 1}]

    site.execute("INSERT INTO keyless VALUES (1)", "UPDATE keyless SET id = 2")
    [(end,)] = site.execute("SELECT pg_current_wal_lsn()::text")
    poll(lambda: site.slot(f"confirmed_flush_lsn >= '{end}'"), "an idle pipeline retains WAL", LIMIT_S, 0.1)
    site.run("drop")
    assert site.slot("count(*)") == 0 and site.execute("SELECT * FROM pg_publication") == []
    assert PASSWORD not in site.target.text()
    warnings = site.run("create", *arguments, "--tables", "t", "--set", "datalake.enabled=true", "--dry-run")["warnings"]
    assert {"existing_targets", "custom_property"} <= {warning["code"] for warning in warnings}


def test_unusual_tables_and_settings(site):
    settings = ["DateStyle = German", "TimeZone = 'Asia/Kolkata'", "bytea_output = escape", "extra_float_digits = -9"]
    odd = '"My Schema"."it\'s ""odd""; {x}"'
    row = r"'0001-12-31 BC', '2024-02-03 04:05:06.7Z', '\x00ff', 0.1234567890123"
    site.execute(
        *(f"ALTER DATABASE {site.name} SET {setting}" for setting in settings),
        'CREATE SCHEMA "My Schema"',
        table(odd, '"a ""b" date, "Select" timestamptz, b bytea, f float8, g int GENERATED ALWAYS AS (id) STORED'),
        f"INSERT INTO {odd} VALUES (1, {row})",
        "CREATE EXTENSION citext",
        "CREATE TABLE words (id int, word citext, PRIMARY KEY (word, id))",
        r"INSERT INTO words SELECT n, chr(65 + n % 26 + n % 2 * 32) || '''\' FROM generate_series(1, 700) n",
        table("parent"),
        "CREATE TABLE child () INHERITS (parent)",
        "INSERT INTO child VALUES (1, 1)",
        partitioned("parts"),
        "INSERT INTO parts VALUES (1, 1), (11, 1)",
        table("whole", "v text"),
        "ALTER TABLE whole REPLICA IDENTITY FULL",
        f"INSERT INTO whole VALUES (1, {LARGE})",
    )
    assert "generated_columns" in [warning["code"] for warning in site.start("--exclude", "child")["warnings"]]
    site.execute(
        f"INSERT INTO {odd} VALUES (2, {row})",
        "UPDATE child SET v = 2",
        "UPDATE whole SET id = 2",
        "VACUUM FULL words",
        "CREATE TABLE parts_2 PARTITION OF parts FOR VALUES FROM (20) TO (30)",
        "UPDATE parts SET id = 21 WHERE id = 1",
        "ALTER TABLE parts ALTER v TYPE bigint",
        "ALTER TABLE whole ADD w int; ALTER TABLE whole ALTER w TYPE bigint",
        table("later"),
        "INSERT INTO later VALUES (1, 1)",
    )
    site.sync()
    site.assert_mirrors("words", "parts", "whole", "later")
    assert site.tables()["words"]["copied_rows"] == 700
    assert site.rows("parent") == []
    values = {'a "b': "0000-12-31", "Select": "2024-02-03 04:05:06.700Z", "b": "00ff", "f": 0.1234567890123}
    assert site.rows("My_Schema_it_s__odd____x_") == [{"id": 1, **values}, {"id": 2, **values}]


BREAKS = {
    "truncated": ("TRUNCATE {0}", "was truncated"),
    "defaulted": ("ALTER TABLE {0} ADD w int DEFAULT 7; ALTER TABLE {0} ALTER w DROP DEFAULT", "'w' was added with a default"),
    "hidden": (
        "ALTER TABLE {0} ADD w int DEFAULT 7; ALTER TABLE {0} ALTER w DROP DEFAULT, ALTER v TYPE bigint",
        "'w'",
    ),
    "retyped": ("ALTER TABLE {0} ALTER v TYPE text", "'v' changed from INT to STRING"),
    "rewritten": ("ALTER TABLE {0} ALTER v TYPE int USING v + 1", "changed column 'v' of the row with id=1"),
    "renamed": ("ALTER TABLE {0} RENAME v TO w", "'v' was dropped or renamed"),
    "readded": ("ALTER TABLE {0} DROP v, ADD v int", "'v' was dropped or renamed"),
    "replaced": ("DROP TABLE {0}; " + table("{0}"), "replaced by another"),
    "unpublished": ("ALTER PUBLICATION {1} DROP TABLE {0}; DELETE FROM {0}; ALTER PUBLICATION {1} ADD TABLE {0}", "publication"),
    "relabeled": ("ALTER TYPE digit RENAME VALUE '1' TO 'one'", "enum of column 'v'"),
    "converted": (
        "BEGIN; ALTER TABLE {0} ALTER v TYPE int USING v + 1; SAVEPOINT s; ALTER TABLE {0} ALTER v SET DEFAULT 1; END",
        "column 'v'",
    ),
    "ungenerated": ("ALTER TABLE {0} ALTER g DROP EXPRESSION", "'g' is no longer generated"),
    "part_defaulted": ("ALTER TABLE {0} ADD w int DEFAULT 7; ALTER TABLE {0} ALTER w DROP DEFAULT", "with a default"),
    "part_returned": (
        "ALTER TABLE {0} DETACH PARTITION {0}_0; DELETE FROM {0}_0; ALTER TABLE {0} ATTACH PARTITION {0}_0 DEFAULT",
        "partition was removed",
    ),
    "part_truncated": ("TRUNCATE {0}_0", "partition of the source table was truncated"),
    "part_dropped": ("DROP TABLE {0}_0", "partition was removed"),
    "part_attached": (
        table("old") + "; INSERT INTO old VALUES (50); ALTER TABLE {0} ATTACH PARTITION old DEFAULT",
        "partition was added.*the row with id=50",
    ),
}


def test_changes_that_the_stream_lacks_stop_their_table_until_a_resync(site):
    site.execute("CREATE TYPE digit AS ENUM ('1')")
    for name in [*BREAKS, "other", "dropped"]:
        create = partitioned(name) if name.startswith("part_") else table(name, "v digit" if name == "relabeled" else "v int")
        site.execute(create, f"INSERT INTO {name} VALUES (1, '1')")
    site.execute("ALTER TABLE ungenerated ADD g int GENERATED ALWAYS AS (id) STORED")
    slot = site.start(*MANUAL)["slot"]
    site.execute(
        *(statement.format(name, slot) for name, (statement, _) in BREAKS.items()), "DROP TABLE dropped", "UPDATE other SET v = 2"
    )
    errors = site.errors()
    assert errors.keys() == {*BREAKS, "dropped"}
    patterns = {name: f"{reason}.*strom ingest resync {site.name} {name}" for name, (_, reason) in BREAKS.items()}
    assert [errors[name] for name, pattern in patterns.items() if not re.search(pattern, errors[name])] == []
    site.assert_mirrors("other")
    site.run("resync", *errors)
    site.execute(*(f"INSERT INTO {name} VALUES (12)" for name in [*BREAKS, "other"]))
    site.sync()
    site.assert_mirrors(*BREAKS, "other")
    assert len(cli.scan(site.target, f"{site.name}.other", "--changelog")) == 4
    assert "dropped" not in site.tables() and site.rows("dropped") == [{"id": 1, "v": 1}]


def test_alter_takes_another_database_only_after_a_resync(site, shared_postgres):
    other = shared_postgres.database(f"{site.name}_other")
    other.execute(table("t"), "INSERT INTO t VALUES (2, 2)")
    site.execute(table("t"), "INSERT INTO t VALUES (1, 1)")
    site.start()
    expect(site.failure("alter", "--from", other.url), f"its slot is in database {site.name}", f"ingest resync {site.name}")
    site.run("pause")
    site.run("resync")
    site.run("alter", "--from", other.url)
    site.run("resume")
    site.sync()
    assert site.rows("t") == [{"id": 2, "v": 2}] and site.slot("count(*)") == 0


def test_a_bad_value_stops_a_copy_or_a_stream_which_then_continues_where_it_was(site):
    site.execute(
        table("copied", "v int, d date"),
        table("streamed", "a int[]"),
        "INSERT INTO copied SELECT n, n, CASE n WHEN 900 THEN date 'infinity' END FROM generate_series(1, 1000) n",
    )
    site.create(*site.database.arguments)
    expect(site.errors()["copied"], "column 'd' of the row with id=900 is 'infinity'", "--on-bad-value null")
    assert 0 < site.tables()["copied"]["copied_rows"] < 900
    site.execute(
        "INSERT INTO streamed VALUES (1, '{1}'), (2, '{{1},{2}}'), (3, '{}')",
        "UPDATE copied SET v = -1 WHERE id IN (2, 990)",
        "ALTER TABLE copied ALTER v TYPE bigint, ADD w text",
        f"UPDATE copied SET v = 1e12, w = {LARGE} WHERE id IN (3, 995)",
        "UPDATE copied SET id = 0 WHERE id = 995",
        "UPDATE copied SET id = 2000 WHERE id = 3",
    )
    expect(site.errors()["streamed"], "column 'a' of the row with id=2")
    site.run("alter", "--on-bad-value", "null")
    assert [row["nulled_values"] for row in site.sync()["tables"]] == [1, 1]
    assert [row["a"] for row in cli.scan(site.target, f"{site.name}.streamed", "--changelog")] == [[1], None, []]
    site.run("pause")
    site.execute("UPDATE copied SET d = NULL")
    site.assert_mirrors("copied")


@pytest.mark.full
def test_an_existing_or_dropped_target_and_a_new_key_need_a_user(site):
    target = f"{site.name}.t"
    site.execute(table("t"), "INSERT INTO t VALUES (1, 1)")
    cli.strom(site.target, "database", "create", site.name)
    cli.strom(site.target, "table", "create", target, "--column", "mine STRING", "--column", "id INT", "--primary-key", "id")
    cli.write(site.target, "upsert", target, [{"id": 5, "mine": "kept"}])
    site.create(*site.database.arguments, *MANUAL)
    assert "already exists and has rows" in site.errors()["t"]
    assert site.rows("t") == [{"id": 5, "mine": "kept"}]
    site.run("resync", "t")
    site.sync()
    site.assert_mirrors("t")

    cli.strom(site.target, "table", "drop", target)
    assert "target table was dropped" in site.errors()["t"]
    site.run("resync", "t")
    site.sync()

    site.execute("ALTER TABLE t ALTER id TYPE bigint")
    assert "the primary key is (id BIGINT) in the source" in site.errors()["t"]
    site.run("resync", "t")
    assert f"strom table drop {target}" in site.errors()["t"]
    cli.strom(site.target, "table", "drop", target)
    site.run("resume")
    site.sync()
    site.assert_mirrors("t")


@pytest.mark.full
@pytest.mark.parametrize("publication", ["", "FOR ALL TABLES"])
def test_a_table_waits_for_its_open_writers_while_others_go_on(site, publication):
    site.execute(table("other"))
    url = site.database.url
    if publication:
        site.administer(f'CREATE PUBLICATION "Their\'s" {publication}')
        url += "?publication=Their's"
    site.create("--from", url, *site.database.arguments[2:], "--tables", "other").sync()
    site.execute(table("busy"))
    with site.database.connect() as writer, writer.transaction():
        writer.execute("INSERT INTO busy VALUES (1, 1)")
        site.run("alter", "--tables", "other,busy")
        site.wait_for(lambda status: sorted(row["state"] for row in status["tables"]) == ["streaming", "waiting"])
        site.execute("INSERT INTO other VALUES (1, 1)")
        poll(lambda: site.rows("other"), "the other table waits too", LIMIT_S, 0.1)
        writer.execute("INSERT INTO busy VALUES (2, 2)")
    site.sync()
    site.assert_mirrors("busy")
    site.run("alter", "--tables", "other")
    site.sync()
    assert len(site.execute("SELECT * FROM pg_publication_tables")) == (2 if publication else 1)
    site.run("drop")
    assert len(site.execute("SELECT * FROM pg_publication")) == (1 if publication else 0)


@pytest.mark.full
@pytest.mark.parametrize("encoding", ["LATIN1", "SQL_ASCII"])
def test_text_is_converted_to_utf8_or_refused(ingest_server, shared_postgres, encoding):
    with Site(ingest_server, shared_postgres, f"TEMPLATE template0 LOCALE 'C' ENCODING '{encoding}'") as site:
        site.execute(table("t", "v text"), "INSERT INTO t VALUES (1, 'é')")
        site.start()
        site.execute(r"INSERT INTO t VALUES (2, E'\xe9')")
        if encoding == "SQL_ASCII":
            assert "column 'v' of the row with id=2" in site.errors()["t"]
        else:
            site.sync()
        assert [row["v"] for row in site.rows("t")] == ["é"] * (1 if encoding == "SQL_ASCII" else 2)


@pytest.mark.full
def test_a_table_whose_log_is_gone_does_not_stop_the_others(site):
    site.execute(table("held", "d date"), table("other"))
    site.start()
    site.execute("INSERT INTO held VALUES (1, 'infinity')", "INSERT INTO other VALUES (1, 1)")
    [(end,)] = site.execute("SELECT pg_current_wal_lsn()::text")
    site.errors()
    site.run("pause")
    site.await_idle_slot()
    site.slot(f"pg_replication_slot_advance(slot_name, '{end}')")
    site.execute("INSERT INTO other VALUES (2, 2)")
    site.run("resume")
    errors = site.errors()
    assert list(errors) == ["held"] and "was advanced" in errors["held"]
    site.assert_mirrors("other")

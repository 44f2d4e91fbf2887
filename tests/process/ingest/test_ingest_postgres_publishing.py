"""A pipeline's publication does not make the application's writes fail, and follows what PostgreSQL 18 can stream."""
# ruff: noqa: F811 (imported fixtures)

import itertools

import psycopg
import pytest

import cli
from harness import expect, poll
from ingest_fixtures import LIMIT_S
from postgres import Postgres, install_newest
from postgres_site import Site, shared_postgres, site, statements_in, table  # noqa: F401

STORED = "g int GENERATED ALWAYS AS (v * 2) STORED"
VIRTUAL = "h int GENERATED ALWAYS AS (v * 3) VIRTUAL"


@pytest.fixture(scope="module")
def newest_postgres():
    with Postgres(install_newest() or pytest.skip("installing PostgreSQL 18 needs micromamba on PATH")) as server:
        yield server.start()


@pytest.fixture
def newest(ingest_server, newest_postgres):
    with Site(ingest_server, newest_postgres) as made:
        yield made


@pytest.fixture(params=["site", "newest"])
def either(request):
    return request.getfixturevalue(request.param)


def blocked(site, names):
    """Returns the tables whose update or delete PostgreSQL refuses."""
    found = set()
    with site.database.connect() as connection:
        for name in names:
            try:
                with connection.transaction(force_rollback=True):
                    connection.execute(f"UPDATE {name} SET v = v + 100; DELETE FROM {name}")
            except (psycopg.errors.InvalidColumnReference, psycopg.errors.ObjectNotInPrerequisiteState):
                found.add(name)
    return found


def published(site):
    return {name for (name,) in site.execute("SELECT prrelid::regclass::text FROM pg_publication_rel")}


def filled(name, columns="v int", identity="DEFAULT"):
    return f"{table(name, columns)}; ALTER TABLE {name} REPLICA IDENTITY {identity}; INSERT INTO {name} VALUES (1, 1), (2, 2)"


@pytest.mark.parametrize("own", [True, False])
def test_stored_generated_columns_are_mirrored(newest, own):
    names = ["plain", "whole", "keyed", "parts"]
    newest.execute(
        filled("plain", f"v int, {STORED}"),
        filled("whole", f"v int, {STORED}", "FULL"),
        f"CREATE TABLE keyed (id int, v int, {STORED} PRIMARY KEY); INSERT INTO keyed VALUES (1, 1), (2, 2)",
        table("parts", f"v int, {STORED}", "PARTITION BY RANGE (id)"),
        "CREATE TABLE part PARTITION OF parts DEFAULT; ALTER TABLE part REPLICA IDENTITY FULL",
        "INSERT INTO parts VALUES (1, 1), (2, 2)",
        filled("mixed", f"v int, {VIRTUAL}, {STORED}"),
    )
    if not own:
        newest.administer(
            "CREATE PUBLICATION p FOR ALL TABLES WITH (publish_via_partition_root, publish_generated_columns = stored)"
        )
        newest.database.arguments[1] += "?publication=p"
    warnings = {warning["code"]: warning["message"] for warning in newest.start("--repair", "manual")["warnings"]}
    for name in [*names, "mixed"]:
        newest.execute(f"DELETE FROM {name} WHERE id = 2; UPDATE {name} SET v = 5; INSERT INTO {name} VALUES (3, 3)")
    newest.sync()
    for name in [*names, "mixed"]:
        assert newest.rows(name) == [{"id": 1, "v": 5, "g": 10}, {"id": 3, "v": 3, "g": 6}], name
    assert warnings["generated_columns"].endswith("left out: public.mixed.h")

    newest.execute(
        "ALTER TABLE plain ALTER g SET EXPRESSION AS (v * 7)", "ALTER TABLE whole ADD w int GENERATED ALWAYS AS (-v) STORED"
    )
    assert newest.errors().keys() == {"plain", "whole"}
    assert not blocked(newest, names)
    newest.run("resync", "plain", "whole")
    newest.sync()
    newest.assert_mirrors(*names)


IDENTITY_CHANGES = [
    "ALTER TABLE {leaf} REPLICA IDENTITY DEFAULT",
    "ALTER TABLE {leaf} REPLICA IDENTITY FULL",
    "ALTER TABLE {leaf} REPLICA IDENTITY NOTHING",
    "ALTER TABLE {leaf} REPLICA IDENTITY USING INDEX {leaf}_pkey",
    "CREATE UNIQUE INDEX i ON {leaf} (id); ALTER TABLE {leaf} REPLICA IDENTITY USING INDEX i; DROP INDEX i",
    "ALTER TABLE {root} DROP CONSTRAINT {root}_pkey",
    "ALTER TABLE {root} DROP CONSTRAINT {root}_pkey; ALTER TABLE {leaf} REPLICA IDENTITY FULL",
    "ALTER TABLE {root} DROP CONSTRAINT {root}_pkey, ADD PRIMARY KEY (id) DEFERRABLE",
    "ALTER TABLE {root} DROP CONSTRAINT {root}_pkey; ALTER TABLE ONLY {root} ADD PRIMARY KEY (id)",
]


def test_exactly_the_tables_that_postgresql_blocks_are_unpublished(either):
    """PostgreSQL is the oracle. The tables are not selected, like one that was renamed, so they need no targets."""
    either.execute(filled("kept"))
    slot = either.start("--tables", "kept")["slot"]
    [(has_virtual,)] = either.execute("SELECT current_setting('server_version_num')::int >= 180000")
    columns = ["w int", STORED, *([VIRTUAL] if has_virtual else [])]
    names = set()
    for number, (change, column, is_partitioned) in enumerate(itertools.product(IDENTITY_CHANGES, columns, [False, True])):
        root, leaf = f"t{number}", f"leaf{number}" if is_partitioned else f"t{number}"
        clause = f"PARTITION BY RANGE (id); CREATE TABLE {leaf} PARTITION OF {root} DEFAULT" if is_partitioned else ""
        either.execute(
            table(root, f"v int, {column}", clause), f"INSERT INTO {root} VALUES (1, 1)", change.format(root=root, leaf=leaf)
        )
        names.add(root)
    options = "WITH (publish_generated_columns = stored)" if has_virtual else ""
    either.execute(f"CREATE PUBLICATION oracle FOR TABLE {', '.join(names)} {options}")
    expected = blocked(either, names)
    assert set() < expected < names
    either.execute("DROP PUBLICATION oracle", f"ALTER PUBLICATION {slot} ADD TABLE {', '.join(names)}")
    either.sync()
    assert not blocked(either, names)
    assert published(either) == {"kept", *names} - expected


def test_an_unpublished_table_stops_and_is_repaired_after_its_remedy(newest):
    changes = {"computed": f"ADD {VIRTUAL}", "keyless": "DROP CONSTRAINT keyless_pkey", "silent": "REPLICA IDENTITY NOTHING"}
    newest.execute(filled("computed", identity="FULL"), filled("keyless"), filled("silent"), filled("other"))
    newest.start()
    newest.execute(*(f"ALTER TABLE {name} {change}" for name, change in changes.items()))
    newest.execute(filled("late", f"v int, {VIRTUAL}", "FULL"))
    errors = newest.errors()
    assert errors.keys() == {*changes, "late"} and published(newest) == {"other"}
    newest.execute(*(f"UPDATE {name} SET v = 9; DELETE FROM {name} WHERE id = 2" for name in [*errors, "other"]))
    newest.execute(*statements_in(" ".join(errors.values())))
    newest.sync()
    for name in [*errors, "other"]:
        assert newest.rows(name) == [{"id": 1, "v": 9}], name


def test_a_pipeline_that_has_lost_its_slot_still_unpublishes(site):
    site.execute(filled("t"))
    site.start()
    site.run("pause")
    site.await_idle_slot()
    site.slot("pg_drop_replication_slot(slot_name)")
    site.execute("ALTER TABLE t DROP CONSTRAINT t_pkey")
    assert blocked(site, ["t"])
    site.run("resume")
    poll(lambda: not blocked(site, ["t"]), "the table stays blocked", LIMIT_S, 0.1)


def test_a_table_that_changes_while_it_is_being_published_is_left_out(site):
    site.execute(filled("t"), filled("other"))
    waits = "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()"
    with site.database.connect() as migration, site.database.connect() as writer, writer.transaction():
        writer.execute("SELECT pg_current_xact_id()")  # The slot waits for it, so the worker cannot undo a mistake.
        with migration.transaction():
            migration.execute("ALTER TABLE t REPLICA IDENTITY NOTHING")
            site.create(*site.database.arguments)
            poll(lambda: site.administer(waits), "nothing waits for the table", LIMIT_S, 0.05)
        poll(lambda: published(site), "there is no publication", LIMIT_S, 0.05)
        assert published(site) == {"other"}


@pytest.mark.parametrize("parameters", ["", "?publication=theirs"])
def test_no_statement_that_the_check_prints_blocks_a_table(newest, parameters):
    names = ["whole", "computed", "silent", "parts"]
    newest.execute(
        filled("whole", f"v int, {STORED}", "FULL"),
        filled("computed", f"v int, {VIRTUAL}", "FULL"),
        filled("silent", identity="NOTHING"),
        "CREATE TABLE parts (id int NOT NULL, v int) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF parts DEFAULT",
        "ALTER TABLE ONLY parts ADD PRIMARY KEY (id); INSERT INTO parts VALUES (1, 1), (2, 2)",
    )
    newest.database.arguments[1] += parameters
    printed = set()
    while (done := cli.run(newest.target, "ingest", "create", newest.name, *newest.database.arguments)).returncode:
        statements = statements_in(done.stderr)
        assert statements and printed.isdisjoint(statements), done.stderr
        for statement in statements:
            newest.execute(statement)
            assert not blocked(newest, names), statement
        printed.update(statements)
    newest.sync()
    newest.execute(*(f"UPDATE {name} SET v = 9" for name in names))
    newest.sync()
    for name in names:
        assert [row["v"] for row in newest.rows(name)] == [9, 9], name


def test_the_check_does_not_advise_publishing_the_updates_of_a_table_without_a_key(either):
    either.execute(filled("t"), "CREATE TABLE audit (v int)")
    either.administer("CREATE PUBLICATION theirs FOR ALL TABLES WITH (publish = 'insert')")
    either.database.arguments[1] += "?publication=theirs"
    refusal = either.failure("create", *either.database.arguments, "--tables", "t")
    assert "table public.audit fail" in refusal and not statements_in(refusal)
    either.execute("DROP TABLE audit")
    either.administer(*statements_in(either.failure("create", *either.database.arguments)))
    either.start()
    either.assert_mirrors("t")


def test_a_publication_of_an_earlier_release_gains_generated_columns_at_a_resync(newest):
    """An event trigger makes the publication like those of the releases that did not publish generated columns."""
    newest.administer(
        """CREATE FUNCTION downgrade() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN EXECUTE format(
            'ALTER PUBLICATION %I SET (publish_generated_columns = none)', (SELECT pubname FROM pg_publication)); END $$""",
        "CREATE EVENT TRIGGER downgrade ON ddl_command_end WHEN TAG IN ('CREATE PUBLICATION') EXECUTE FUNCTION downgrade()",
    )
    names = ["plain", "whole", "keyed"]
    newest.execute(*(filled(name, f"v int, {STORED}") for name in names))
    newest.start()
    newest.run("pause")
    newest.administer("DROP EVENT TRIGGER downgrade", "ALTER TABLE whole REPLICA IDENTITY FULL")
    newest.execute("ALTER TABLE keyed DROP CONSTRAINT keyed_pkey, ADD PRIMARY KEY (g)")
    assert blocked(newest, names) == {"whole", "keyed"}
    newest.run("resume")
    expect(newest.errors()["whole"], "stored generated column", f"`strom ingest resync {newest.name}`")
    newest.execute(*(f"UPDATE {name} SET v = -v" for name in names), "DROP TABLE keyed")
    assert "plain" not in newest.errors()
    assert newest.rows("plain") == [{"id": 1, "v": -1}, {"id": 2, "v": -2}]
    newest.run("resync")
    newest.sync()
    newest.execute("UPDATE whole SET v = 7", "UPDATE plain SET v = 7")
    newest.sync()
    newest.assert_mirrors("plain", "whole")


def test_keys_without_overlaps_are_copied_followed_and_compared(newest):
    kinds = {
        "days": ("int", "n % 7", "daterange", "daterange('2024-01-01'::date + n, '2024-01-02'::date + n)"),
        "words": ("varchar(9)", "chr(65 + n % 5 + n % 2 * 32)", "int4multirange", "int4multirange(int4range(n, n + 1))"),
        "sizes": ("size", "(enum_range(NULL::size))[1 + n % 3]", "numrange", "numrange(n, n + 0.5)"),
    }
    newest.execute("CREATE EXTENSION btree_gist", "CREATE TYPE size AS ENUM ('S', 'M', 'L')")
    for name, (key_type, key, period_type, period) in kinds.items():
        newest.execute(
            f"CREATE TABLE {name} (id int, k {key_type}, period {period_type}, PRIMARY KEY (k, period WITHOUT OVERLAPS))",
            f"INSERT INTO {name} SELECT n, {key}, {period} FROM generate_series(1, 200) n",
        )
    newest.start()
    for name in kinds:
        newest.execute(f"UPDATE {name} SET id = -id WHERE id < 9", f"DELETE FROM {name} WHERE id > 190", f"VACUUM FULL {name}")
    newest.sync()
    newest.assert_mirrors(*kinds)
    assert [row["copied_rows"] for row in newest.tables().values()] == [200] * len(kinds)

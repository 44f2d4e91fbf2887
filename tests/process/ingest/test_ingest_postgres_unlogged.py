"""Changes of PostgreSQL that its stream lacks are repaired, or under `--repair manual` stop the table with the reason."""
# ruff: noqa: F811 (imported fixtures)

import concurrent.futures
import pathlib
import random
import subprocess

import pytest

from harness import expect, poll
from postgres import Postgres
from postgres_site import LARGE, Site, shared_postgres, site, table  # noqa: F401

WIDEN = "ALTER TABLE {0} ALTER v TYPE bigint"
FILL_PARTITION = "CREATE TABLE {0}_1 PARTITION OF {0} FOR VALUES IN (7); INSERT INTO {0} (id) VALUES (7)"
MANUAL = ("--repair", "manual", "--on-truncate", "stop")
CHANGED_W = "changed column 'w' of the row with id=1"
# By table: the type and the value of its column w, the statements, and a part of the error if they must stop it.
CASES = {
    "widened": ("real", "0.5", WIDEN + ", ALTER w TYPE float8", None),
    "converted": ("json", "'1'", "ALTER TABLE {0} ALTER w TYPE text", None),
    "overwritten": ("int", "1", WIDEN + " USING 5; UPDATE {0} SET w = 2", None),
    "extended": ("size", "'s'", "ALTER TYPE size ADD VALUE 'm'", None),
    "scaled": ("int", "1", "UPDATE {0} SET w = 2; ALTER TABLE {0} ALTER w TYPE bigint USING w * 100", CHANGED_W),
    "beside": ("int", "1", WIDEN + ", ALTER w TYPE int USING 2", CHANGED_W),
    "toasted": ("text", LARGE, WIDEN + ", ALTER w TYPE text USING upper(w); UPDATE {0} SET v = 2", CHANGED_W),
    "rekeyed": ("int", "1", WIDEN + ", ALTER id TYPE int USING 2; DELETE FROM {0}", "changed the row with id=1"),
    "added": ("int", "1", "ALTER TABLE {0} ADD x int; UPDATE {0} SET x = 1; ALTER TABLE {0} ALTER x TYPE int USING NULL", "'x'"),
    "coerced": ("cidr", "'192.0.2.1/32'", "ALTER TABLE {0} ALTER w TYPE inet", CHANGED_W),
    "composite": ("pair[]", "ARRAY[(1, 2)::pair]", "ALTER TYPE pair DROP ATTRIBUTE b", CHANGED_W),
    "nested": ("span", "ROW('[a,)')", "ALTER TYPE letter RENAME VALUE 'a' TO 'b'", CHANGED_W),
    "part_added": ("int", "1", FILL_PARTITION, None),
    "part_vacuumed": ("int", "1", "VACUUM FULL {0}", None),
    "part_dropped": ("int", "1", FILL_PARTITION + "; DROP TABLE {0}_1", "partition was removed"),
    "part_detached": ("int", "1", FILL_PARTITION + "; ALTER TABLE {0} DETACH PARTITION {0}_1", "partition was removed"),
    "part_truncated": ("int", "1", FILL_PARTITION + "; TRUNCATE {0}_1", "truncated or rewritten"),
    "part_widened": ("int", "1", "TRUNCATE {0}_0; " + WIDEN, "truncated or rewritten"),
}


def change_during_a_pause(site: Site, *arguments: str) -> None:
    site.execute(
        "CREATE TYPE size AS ENUM ('s'); CREATE TYPE pair AS (a int, b int); CREATE TYPE letter AS ENUM ('a')",
        "CREATE TYPE letters AS RANGE (subtype = letter); CREATE TYPE span AS (r letters)",
    )
    for name, (kind, value, _, _) in CASES.items():
        create = f"CREATE TABLE {name} (v int, w {kind}, id int PRIMARY KEY)"
        if name.startswith("part_"):
            create += f" PARTITION BY LIST (id); CREATE TABLE {name}_0 PARTITION OF {name} FOR VALUES IN (1)"
        site.execute(create, f"INSERT INTO {name} VALUES (1, {value}, 1)")
    site.start(*arguments)
    site.run("pause")
    site.execute(*(statement for name, case in CASES.items() for statement in case[2].format(name).split("; ")))
    site.run("resume")


@pytest.mark.full
def test_changes_during_a_pause_are_repaired(site: Site) -> None:
    change_during_a_pause(site)
    errors = site.errors()
    assert list(errors) == ["rekeyed"] and "lacks 1 of the target's 1 rows" in errors["rekeyed"]
    site.assert_mirrors(*CASES.keys() - {"rekeyed", "composite", "nested"})
    assert [site.rows(name)[0]["w"] for name in ("composite", "nested")] == [["(1)"], '("[b,)")']


def test_changes_during_a_pause_stop_exactly_the_tables_that_would_be_wrong(site: Site) -> None:
    change_during_a_pause(site, *MANUAL)
    errors = site.errors()
    assert errors.keys() == {name for name, case in CASES.items() if case[3]}
    for name, error in errors.items():
        expect(error, CASES[name][3], f"strom ingest resync {site.name} {name}")
    site.assert_mirrors(*CASES.keys() - errors.keys())


@pytest.mark.full
def test_a_comparison_finds_keys_of_every_common_type(site: Site) -> None:
    values = {
        "bool": "t",
        "bytea": r"\x00ff",
        "char(6)": "it's\\",
        "date": "2024-02-29",
        "float4": "0.1",
        "numeric(6, 2)": "-1.5",
        "time(3)": "01:02:03.4",
        "timestamp": "1900-01-01 01:02:03.456789",
        "timestamptz": "2024-01-01 01:02:03+05",
        "uuid": "a" * 32,
    }
    columns = {f"column{number}": kind for number, kind in enumerate(values)}
    site.execute(
        f"CREATE TABLE k ({', '.join(map(' '.join, columns.items()))}, PRIMARY KEY ({', '.join(reversed(columns))}))",
        f"INSERT INTO k VALUES ({', '.join(f'$${value}$$' for value in values.values())})",
    )
    # A target without a row count makes the pass look for each key in the source.
    site.start("--set", "table.changelog.image=WAL")
    site.execute("VACUUM FULL k")
    assert site.sync()["tables"][0]["state"] == "streaming"


@pytest.mark.full
def test_a_comparison_accepts_concurrent_writes_and_finds_one_changed_row(site: Site) -> None:
    site.execute(table("t", "v smallint"), "INSERT INTO t SELECT n, 0 FROM generate_series(1, 20000) n")
    site.start(*MANUAL)
    site.execute("ALTER TABLE t ALTER v TYPE int")
    chance = random.Random(1)
    writes = [
        "UPDATE t SET v = v + 1 WHERE id = {}",
        "DELETE FROM t WHERE id = {}",
        "INSERT INTO t VALUES ({}, 1) ON CONFLICT DO NOTHING",
    ]
    with concurrent.futures.ThreadPoolExecutor() as pool, site.database.connect() as writer:
        synced = pool.submit(site.sync)
        while not synced.done():
            writer.execute(chance.choice(writes).format(chance.randrange(10000)))
        synced.result()
    site.sync()
    site.assert_mirrors("t")
    site.execute("ALTER TABLE t ALTER v TYPE bigint USING v + (id = 19999)::int")
    expect(site.errors()["t"], "column 'v' of the row with id=19999")


@pytest.mark.full
@pytest.mark.skipif(not pathlib.Path("/usr/share/i18n/locales/en_HK").exists(), reason="needs the package locales")
def test_another_monetary_locale_stops_the_tables_with_money(site: Site, shared_postgres: Postgres) -> None:
    subprocess.run(["localedef", "-i", "en_HK", "-f", "ISO-8859-1", shared_postgres.directory / "en_HK"], check=True)
    site.execute(table("prices", "v money"), table("other"), "INSERT INTO prices VALUES (1, 5)")
    site.start(*MANUAL)
    site.execute(f"ALTER DATABASE {site.name} SET lc_monetary = 'en_HK'")
    errors = site.errors()
    assert list(errors) == ["prices"] and "lc_monetary" in errors["prices"]
    site.run("resync", "prices")
    site.sync()
    site.execute("INSERT INTO prices VALUES (2, 6)")
    site.sync()
    site.assert_mirrors("prices")


def test_a_new_worker_awaits_a_mirrored_commit_that_waits_for_its_standby(ingest_server) -> None:
    """The commit is in the WAL, but no query sees it. A comparison would take the older row for the right one."""
    settings = {"synchronous_standby_names": "absent", "synchronous_commit": "local"}
    waits = "SELECT 1 FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(0.05)'"
    with Postgres(**settings) as server, Site(ingest_server, server.start()) as site:
        site.execute(table("t"), table("other"), "INSERT INTO t VALUES (1, 1)")
        site.start()
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            try:
                update = pool.submit(site.execute, "SET synchronous_commit = on", "UPDATE t SET v = 2")
                poll(lambda: site.rows("t") == [{"id": 1, "v": 2}], "the commit was not mirrored")
                site.execute("INSERT INTO other VALUES (1, 1)")
                site.sync()
                site.run("resume")
                verified = pool.submit(site.run, "verify", "t")
                poll(lambda: verified.done() or site.administer(waits), "the comparison neither ends nor waits")
            finally:
                site.administer("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
            update.result()
        assert verified.result()["equal"]

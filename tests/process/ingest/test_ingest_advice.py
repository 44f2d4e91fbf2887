"""The commands warn of typos and incomplete tables, and the steps that they print work."""

import pytest

import cli
from harness import expect
from mirrored import new_mirror, on

pytestmark = [pytest.mark.full, pytest.mark.timeout(600), on("postgres", "mariadb")]


def test_a_move_to_another_database_keeps_the_targets(mirror):
    other = new_mirror(mirror.target, mirror.source)
    for database, rows in ((mirror, 3), (other, 2)):
        database.add_table("t", rows, "ssn int DEFAULT 1")
        database.add_table("h", rows)
    mirror.start("--append-only", "h", "--exclude-columns", "t.ssn")
    expect(mirror.failure("alter", *other.arguments), "resync", "deletes the rows")
    mirror.pause()
    mirror.run("resync")
    warnings = {warning["code"]: warning["remedy"] for warning in mirror.run("alter", *other.arguments)["warnings"]}
    assert "existing_targets" not in warnings
    mirror.run("resume")
    assert sorted(table["table"] for table in mirror.sync()["tables"]) == ["h", "t"]
    assert mirror.rows("t") == mirror.rows("h") == [{"id": 0, "v": 0}, {"id": 1, "v": 1}]
    if mirror.is_postgres:
        cleanup = warnings["slot_remains"].partition("run there: ")[2]
        assert len(mirror.execute("SELECT pubname FROM pg_publication")) == 2
        mirror.execute(cleanup)
        assert mirror.execute("SELECT pubname FROM pg_publication") == []
        mirror.sync()
        mirror.run("drop")
        mirror.execute(cleanup)


def test_a_mistyped_exclusion_is_noticed(mirror):
    def warnings(*arguments):
        found = mirror.run("create", *mirror.arguments, "--dry-run", *arguments)["warnings"]
        return [warning["message"] for warning in found if warning["code"] == "unmatched_pattern"]

    for table in ("customers", "staff"):
        mirror.add_table(table, 1, "ssn int")
    assert warnings("--exclude", "customers.ssn", "--exclude", "staff") == ["--exclude 'customers.ssn' matches no table yet"]
    for typo in ("customer.ssn", "shop.customers.ssn"):
        expect(mirror.failure("create", *mirror.arguments, "--exclude-columns", typo), "names no table", "would be mirrored")
    assert warnings("--exclude-columns", "later*.ssn")
    assert warnings("--exclude-columns", "later.ssn", "--exclude-columns", "*.ssn")
    assert warnings("--exclude-columns", "staff.ssn", "--exclude", "staff")


def test_every_command_mentions_a_withheld_column(mirror):
    mirror.add_table("other")
    mirror.start("--exclude-columns", "t.snn")
    mirror.add_table("t", 1, "ssn int")
    expect(cli.run(mirror.target, "ingest", "sync", mirror.name).stderr, "warning: only the key")
    expect(cli.run(mirror.target, "ingest", "verify", mirror.name).stderr, "t was not compared in full")
    expect(cli.run(mirror.target, "ingest", "status", mirror.name).stdout, "t: withheld_column")
    for table in ("t", "other"):
        assert ("is incomplete" in cli.run(mirror.target, "sql", f"SELECT * FROM {mirror.name}.{table}").stderr) == (table == "t")


def test_sync_counts_the_stopped_tables_and_says_what_a_resync_deletes(mirror):
    for table in ("a", "b"):
        mirror.add_table(table)
    mirror.start()
    mirror.execute("DROP TABLE a, b")
    expect(mirror.failure("sync"), "2 tables are stopped", "deletes the rows")

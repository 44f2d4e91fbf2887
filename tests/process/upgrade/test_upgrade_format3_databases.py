"""Every build continues the PostgreSQL and MariaDB pipelines of format version 3."""

import json
import re
import shutil

import pytest

import mysql_servers
from cli import scan
from format3 import released
from format3_databases import (
    ADVANCED,
    BINLOG,
    COPIED,
    MARIADB,
    MIRRORED,
    POSTGRES_FACTS,
    STREAMED,
    STREAMING,
    UNPUBLISHED,
    UNREAD,
)
from format3_sites import Standalone
from ingest_fixtures import LIMIT_S, Pipeline
from postgres import Postgres
from upgrade_archive import unpack


@pytest.fixture
def site(tmp_path, monkeypatch):
    unpack(released("databases"), tmp_path)
    monkeypatch.chdir(tmp_path)
    with Standalone(tmp_path) as made:
        yield made.start()


@pytest.fixture
def facts(site, tmp_path):
    return json.loads((tmp_path / POSTGRES_FACTS).read_text())


@pytest.fixture(scope="module")
def postgres():
    """This is not the server that the pipelines read: its files would be too large, and fit only one major version."""
    with Postgres() as server:
        yield server.start()


def test_pipelines_keep_their_definitions_and_rows(site, facts):
    for name in (STREAMING, ADVANCED, UNPUBLISHED, MARIADB):
        pipeline = Pipeline(site, name)
        status = pipeline.status()
        assert re.fullmatch(rf"{'mysql' if name == MARIADB else 'postgres'}://strom@127.0.0.1:\d+/{name}", status["from"])
        expected = {
            "state": "paused",
            "database": name,
            "exclude": ["*.private"],
            "settings": {"password-file": "/proc/self/cwd/password"},
            "table_options": {"table.log.ttl": "36500d"},
            "buckets": 1,
            "slot": facts["slots"].get(name),
        }
        assert {member: status[member] for member in expected} == expected
        assert pipeline.rows("t") == MIRRORED


@pytest.fixture
def binlog(site, tmp_path, request):
    """Returns the resumed MariaDB pipeline. A server with the same ID, tables and binlog is the same source."""
    with mysql_servers.SourceServer(tmp_path, "mariadb") as source:
        pipeline = mysql_servers.Site(site, source.start(), MARIADB)
        pipeline.execute(*COPIED, *STREAMED, *UNREAD, "SHUTDOWN")
        source.process.wait(LIMIT_S)
        shutil.copy(tmp_path / BINLOG, source.data)
        source.restart()
        for statement in getattr(request, "param", ()):
            pipeline.execute(statement)
        pipeline.run("alter", *source.arguments(MARIADB))
        pipeline.run("resume")
        pipeline.sync()
        yield pipeline


def test_a_mariadb_pipeline_resumes_at_its_binlog_position(site, binlog):
    """The changelog would show a replay or a new copy."""
    assert not any(binlog.tables()["t"][member] for member in ("unverified", "pass", "last_pass"))
    site.restart()
    binlog.execute("INSERT INTO t VALUES (6, 'new')")
    binlog.sync()
    binlog.assert_mirrors("t")
    assert [(row["_change_type"], row["id"]) for row in scan(site, f"{MARIADB}.t", "--changelog")] == [
        *[("insert", 1), ("insert", 2), ("insert", 3)],
        *[("update_before", 2), ("update_after", 2), ("delete", 3), ("insert", 4)],
        *[("delete", 1), ("insert", 5), ("insert", 6)],
    ]


@pytest.mark.parametrize("binlog", [["RENAME TABLE private TO renamed", "CREATE TABLE fresh LIKE t"]], indirect=True)
def test_an_excluded_table_that_was_renamed_before_the_upgrade_stays_out(binlog):
    assert binlog.tables().keys() == {"t", "fresh"}


def test_a_pipeline_repairs_and_truncates_only_after_an_alter(binlog):
    binlog.add_table("truncated")
    binlog.sync()
    length = binlog.changelog_length("t")
    binlog.execute("ALTER TABLE t ADD c int DEFAULT 7", "TRUNCATE truncated")
    assert binlog.errors().keys() == {"t", "truncated"}
    binlog.run("alter", "--repair", "auto", "--on-truncate", "delete")
    assert binlog.errors().keys() == {"t", "truncated"}
    assert (binlog.changelog_length("t"), binlog.changelog_length("truncated")) == (length, 1)
    binlog.execute("INSERT INTO truncated VALUES (2, 2)")
    binlog.run("resync")
    binlog.sync()
    binlog.assert_mirrors("truncated")
    binlog.execute("ALTER TABLE t ADD d int DEFAULT 8", "TRUNCATE truncated")
    binlog.sync()
    assert [(row["id"], row["c"], row["d"]) for row in binlog.rows("t")] == [(2, 7, 8), (4, 7, 8), (5, 7, 8)]
    assert binlog.rows("truncated") == []


def test_a_postgres_pipeline_refuses_another_server_until_a_resync(site, facts, postgres):
    pipeline, source = Pipeline(site, STREAMING), postgres.database(STREAMING)
    source.execute(*COPIED)
    assert f"expected {facts['system']}" in pipeline.failure("alter", *source.arguments)
    pipeline.run("resync")
    pipeline.run("alter", *source.arguments)
    pipeline.run("resume")
    pipeline.sync()
    site.restart()
    source.execute(*UNREAD)
    assert [table["table"] for table in pipeline.sync()["tables"]] == ["t"]
    assert pipeline.rows("t") == [{"id": 2, "v": "two"}, {"id": 3, "v": "three"}, {"id": 5, "v": "unread"}]
    assert has_slot(postgres, facts["slots"][STREAMING])


def has_slot(postgres, slot):
    return bool(postgres.administer(f"SELECT 1 FROM pg_replication_slots WHERE slot_name = '{slot}'"))


def test_a_stopped_pipeline_stays_stopped_and_keeps_its_slot_until_it_is_dropped(site, facts, postgres):
    def resume(pipeline, reason):
        pipeline.run("resume")
        pipeline.failure("sync")
        assert reason in pipeline.tables()["t"]["error"]

    advanced, unpublished = Pipeline(site, ADVANCED), Pipeline(site, UNPUBLISHED)
    for pipeline in (advanced, unpublished):
        source = postgres.database(pipeline.name)
        source.execute(*COPIED, f"SELECT pg_create_logical_replication_slot('{facts['slots'][pipeline.name]}', 'pgoutput')")
        pipeline.run("alter", *source.arguments)
    resume(advanced, f"was advanced to {facts['advanced_to']}")
    advanced.run("pause")  # The next worker reads a checkpoint that this build has written.
    resume(advanced, f"was advanced to {facts['advanced_to']}")
    resume(unpublished, "publication was dropped")
    for pipeline in (advanced, unpublished):
        pipeline.run("alter", "--repair", "auto")
        pipeline.failure("sync")
        assert pipeline.tables()["t"]["state"] == "stopped"
        assert has_slot(postgres, facts["slots"][pipeline.name])
        assert pipeline.rows("t") == MIRRORED
    unpublished.run("drop")
    assert not has_slot(postgres, facts["slots"][UNPUBLISHED])

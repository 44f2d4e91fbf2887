"""Every build continues the database pipelines of format version 4, with their rules, column links and repairs."""

import shutil

import pytest

import mysql_servers
from format3_databases import BINLOG, MARIADB, STREAMING
from format3_sites import Standalone
from format4 import unpacked
from format4_databases import COPIED, HISTORY, MIRRORED, STREAMED, UNREAD
from ingest_fixtures import LIMIT_S, Pipeline
from postgres import Postgres

UP_TO_DATE = [MIRRORED[1], {"id": 5, "w": "unread", "n": 5, "c": 8}]


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with Standalone(tmp_path) as made:
        made.facts = unpacked("databases", tmp_path)
        yield made.start()


def assert_tables(pipeline, rows, history):
    assert pipeline.rows("t") == rows
    assert pipeline.column_types("t")["n"] == "BIGINT"
    assert [row["id"] for row in pipeline.rows("history")] == history


def test_a_mariadb_pipeline_resumes_and_keeps_a_renamed_column_excluded(site, tmp_path):
    """A server with the same ID, tables, GTIDs and binlog is the same source."""
    for name in (MARIADB, STREAMING):
        assert Pipeline(site, name).status()["settings"] == site.facts["settings"]
        assert_tables(Pipeline(site, name), MIRRORED, HISTORY)
    with mysql_servers.SourceServer(tmp_path, "mariadb") as source:
        pipeline = mysql_servers.Site(site, source.start(), MARIADB)
        length = pipeline.changelog_length("t")
        pipeline.execute("RESET MASTER", *COPIED, *STREAMED, *UNREAD, "SHUTDOWN")
        source.process.wait(LIMIT_S)
        shutil.copy(tmp_path / BINLOG, source.data)
        source.restart()
        pipeline.run("alter", *source.arguments(MARIADB))
        pipeline.run("resume")
        pipeline.sync()
        assert_tables(pipeline, UP_TO_DATE, [*HISTORY, 3])
        assert [(row["_change_type"], row["id"]) for row in pipeline.changelog("t")[length:]] == [("delete", 1), ("insert", 5)]
        pipeline.execute("ALTER TABLE t ADD d int DEFAULT 9")
        pipeline.sync()
        assert_tables(pipeline, [row | {"d": 9} for row in UP_TO_DATE], [*HISTORY, 3])


@pytest.mark.full
def test_a_postgres_pipeline_refuses_another_server_until_a_resync(site):
    """PostgreSQL's own files would be too large, and fit only one major version."""
    with Postgres() as postgres:
        pipeline, source = Pipeline(site, STREAMING), postgres.start().database(STREAMING)
        source.execute(*COPIED, *STREAMED)
        assert f"expected {site.facts['system']}" in pipeline.failure("alter", *source.arguments)
        pipeline.run("resync")
        pipeline.run("alter", *source.arguments)
        pipeline.run("resume")
        pipeline.sync()
        source.execute(*UNREAD)
        pipeline.sync()
        assert_tables(pipeline, UP_TO_DATE, [*HISTORY, 3])

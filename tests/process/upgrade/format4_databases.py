"""The database pipelines in fixtures/format-4-databases.tar.xz. It describes stored bytes, so its values must not change.

Both are paused, so that neither connects to the port that its source had. Each mirrors a database of its name.
"""

import shutil

import mysql_servers
from format3_databases import BINLOG, MARIADB, STREAMING
from format3_sites import Standalone
from ingest_fixtures import Pipeline
from postgres import Postgres

RULES = ["--exclude-columns", "t.ssn", "--column-type", "t.n=BIGINT", "--append-only", "history", "--repair-load", "0.5"]
COPIED = [
    "CREATE TABLE t (id int PRIMARY KEY, ssn varchar(20), v varchar(20), n int)",
    "CREATE TABLE history (id int)",
    "INSERT INTO t VALUES (1, 'secret', 'one', 1), (2, 'secret', 'two', 2), (3, 'secret', 'three', 3)",
    "INSERT INTO history VALUES (1), (1)",
]
# The pipeline syncs after each. The default of the new column arrives in repair batches.
STREAMED = [
    "ALTER TABLE t RENAME COLUMN v TO w",
    "ALTER TABLE t RENAME COLUMN ssn TO tax",
    "ALTER TABLE t ADD c int DEFAULT 7",
    "DELETE FROM t WHERE id = 3",
    "INSERT INTO history VALUES (2)",
]
MIRRORED = [{"id": 1, "w": "one", "n": 1, "c": 7}, {"id": 2, "w": "two", "n": 2, "c": 7}]
HISTORY = [1, 1, 2]
# These ran after the pause.
UNREAD = ["DELETE FROM t WHERE id = 1", "INSERT INTO t VALUES (5, 'secret', 'unread', 5, 8)", "INSERT INTO history VALUES (3)"]


def mirror(pipeline, execute, url, password_file):
    shutil.copy(password_file, "password")
    execute(*COPIED)
    source = ["--from", url, "--password-file", "/proc/self/cwd/password"]
    pipeline.create(*source, *RULES, "--buckets", 1, "--set", "table.log.ttl=36500d").sync()
    for statement in STREAMED:
        execute(statement)
        pipeline.sync()
    pipeline.run("pause")
    execute(*UNREAD)
    return pipeline.status()["settings"]


def write(directory):
    (directory / "mariadb").mkdir()
    with Standalone(directory) as site:
        with Postgres() as postgres:
            source = postgres.start().database(STREAMING)
            settings = mirror(Pipeline(site.start(), STREAMING), source.execute, source.url, postgres.password_file)
            [(system,)] = postgres.administer("SELECT system_identifier FROM pg_control_system()")
        with mysql_servers.SourceServer(directory / "mariadb", "mariadb") as source:
            pipeline = mysql_servers.Site(site, source.start(), MARIADB)
            source.run("RESET MASTER")
            assert mirror(pipeline, pipeline.execute, source.arguments(MARIADB)[1], source.password_file) == settings
            source.run("FLUSH BINARY LOGS")
            shutil.copy(source.data / BINLOG, directory)
        site.stop()
    return {"system": system, "settings": settings}, [*site.archived, BINLOG]

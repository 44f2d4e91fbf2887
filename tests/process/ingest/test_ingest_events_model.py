"""Every event that a pipeline repairs happens under random transactions, while its worker is killed, frozen and paused.

The source, lookups, SQL and the lake then agree. No row has returned to an earlier state, and untouched rows have logged nothing.
"""

import pytest

from ingest_model import SEED
from ingest_model_run import run_events
from mirrored import MYSQL, POSTGRES, new_source, on
from mysql_dialect import MySqlDialect
from mysql_events import MySqlEvents
from postgres_dialect import PostgresDialect
from postgres_events import PostgresEvents

pytestmark = [pytest.mark.full, pytest.mark.timeout(1500)]


@on(*POSTGRES)
def test_every_event_of_postgres(make_cluster, tmp_path, source_kind):
    with new_source(source_kind, tmp_path) as server:
        server.settings["max_prepared_transactions"] = 1
        dialect = PostgresDialect(server.start().database("model"))
        dialect.arguments += ["--tables", "public.*"]
        run_events(make_cluster, tmp_path, dialect, PostgresEvents, SEED + POSTGRES.index(source_kind))


@on(*MYSQL)
def test_every_event_of_mysql(make_cluster, tmp_path, source_kind):
    with new_source(source_kind, tmp_path) as server:
        server.options += [] if server.is_mariadb else ["--gtid-mode=ON", "--enforce-gtid-consistency"]
        run_events(make_cluster, tmp_path, MySqlDialect(server.start()), MySqlEvents, SEED + MYSQL.index(source_kind))

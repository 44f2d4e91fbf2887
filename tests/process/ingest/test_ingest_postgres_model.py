"""Under random transactions and faults, PostgreSQL, lookups, SQL and the lake agree, and the changelog has each change once."""

import pytest

from ingest_model import SEED
from ingest_model_run import run_model
from postgres import Postgres
from postgres_dialect import PostgresDialect


@pytest.fixture
def dialect():
    with Postgres() as postgres:
        yield PostgresDialect(postgres.start().database("model"))


@pytest.mark.timeout(600)
def test_a_few_faults(make_cluster, tmp_path, dialect):
    run_model(make_cluster, tmp_path, dialect)


@pytest.mark.full
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("seed", range(SEED + 1, SEED + 3))
def test_every_fault(make_cluster, tmp_path, dialect, seed):
    run_model(make_cluster, tmp_path, dialect, seed, rounds=3, large_rows=100_000)

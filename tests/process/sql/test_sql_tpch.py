"""All 22 TPC-H queries return plain DuckDB's results, on both read paths, from tables that have a lake and a tail."""

import pytest

from lake import FORMATS, lake_options
from sql_reference import READ_PATHS, DuckDb, reads_files_directly, run_on_path
from tpch import KEYS, Tpch

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]  # The first test installs the generator.
SCALE = 0.02  # It is the smallest at which every query returns rows.


def as_text(query):
    """Keeps the order of the rows. The last bit of an average depends on DuckDB's plan, so a DOUBLE keeps twelve digits."""
    return (f"SELECT if(typeof(COLUMNS(*)) = 'DOUBLE', printf('%.12g', TRY_CAST(COLUMNS(*)::VARCHAR AS DOUBLE)), "
            f"COLUMNS(*)::VARCHAR) FROM ({query})")


@pytest.fixture(scope="module")
def tpch(tmp_path_factory):
    return Tpch(tmp_path_factory.mktemp("tpch"), SCALE)


@pytest.fixture(scope="module")
def expected(tpch):
    with DuckDb() as duckdb:
        duckdb.run(f"CREATE TABLE {table} AS FROM '{tpch.file(table)}'" for table in KEYS)
        results = duckdb.run(map(as_text, tpch.queries))
    assert len(results) == 22 and all(rows and rows != [[None]] for rows in results)
    return results


@pytest.mark.parametrize("lake_format", FORMATS)
@pytest.mark.parametrize("kind", ["log", "keyed"])
def test_the_queries_return_the_results_of_duckdb(make_server, tmp_path, tpch, expected, lake_format, kind):
    server = make_server(lake_options(lake_format, tmp_path / "lake")).start()
    tpch.load(server, "tpch", keyed=kind == "keyed")
    assert reads_files_directly(server, "true", "FROM tpch.lineitem")
    for path in READ_PATHS:
        found = run_on_path(server, path, [as_text(query) for query in tpch.queries], "--database", "tpch")
        for number, (ours, theirs) in enumerate(zip(found, expected, strict=True), 1):
            assert ours == theirs, f"query {number} with direct_parquet_scan = {path}"

"""Release 0.4 ends in the middle of a copy, a repair and a stream, and this release continues each where it was.

A value that no DECIMAL holds stops a table at a known row, whatever the speed of the machine."""

import pytest

import sql
from cli import strom
from harness import poll
from ingest_fixtures import LIMIT_S, Pipeline
from postgres import Postgres
from released import format4_binary
from server import BINARY

pytestmark = [pytest.mark.full, pytest.mark.timeout(3600)]

ROWS, BAD_ROW = 100_000, 80_000
TABLES = ("copied", "repaired", "streamed")


def create(source, name, bad_row=0):
    source.execute(
        f"CREATE TABLE {name} (id int PRIMARY KEY, v numeric(9, 0), filler text)",
        f"INSERT INTO {name} SELECT n, CASE n WHEN {bad_row} THEN 'NaN' ELSE n::numeric END, repeat('x', 100) "
        f"FROM generate_series(1, {ROWS}) n",
    )


def test_pipelines_continue_in_a_copy_a_repair_and_a_stream(make_server):
    server = make_server({"strom.ingest.checkpoint-interval": "100ms"})
    server.binary = format4_binary()
    server.start()
    pipeline = Pipeline(server, "shop")

    def run_old(*arguments):
        return strom(server, "ingest", *arguments, binary=server.binary)

    with Postgres() as postgres:
        source = postgres.start().database("shop")
        create(source, "repaired")
        create(source, "streamed")
        run_old("create", "shop", *source.arguments, "--repair-load", 1)
        run_old("sync", "shop")
        create(source, "copied", BAD_ROW)
        source.execute(
            f"ALTER TABLE repaired ALTER v TYPE numeric(9, 0) USING CASE id WHEN {BAD_ROW} THEN 'NaN' ELSE -v END",
            "UPDATE streamed SET v = 0 WHERE id <= 10",
        )
        poll(lambda: [table["state"] for table in pipeline.tables().values()].count("stopped") == 2, "no table stops", LIMIT_S)
        run_old("pause", "shop")
        before = pipeline.tables()
        assert 0 < before["copied"]["copied_rows"] < BAD_ROW and 0 < before["repaired"]["repaired_rows"] < BAD_ROW
        server.stop()

        source.execute(*(f"UPDATE {name} SET v = 7 WHERE id = {BAD_ROW}" for name in TABLES))
        server.binary = BINARY
        server.start()
        pipeline.run("resume")
        pipeline.sync()
        for name in TABLES:
            query = f"SELECT count(*), sum(v)::bigint FROM {name}"
            assert sql.values(server, query.replace("FROM ", "FROM shop.")) == source.execute(query), name
        assert pipeline.run("verify", "--full-speed")["equal"]
        # Nothing has started again.
        assert pipeline.tables()["copied"]["last_pass"]["compared"] == pipeline.tables()["copied"]["copied_rows"] == ROWS
        assert pipeline.changelog_length("streamed") == ROWS + 2 * 11
        assert pipeline.changelog_length("repaired") == 3 * ROWS
        assert pipeline.changelog_length("copied") < ROWS + BAD_ROW / 2  # One page is written twice.

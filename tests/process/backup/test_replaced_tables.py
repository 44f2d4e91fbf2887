"""Backups and their copies have all old or all new rows of a table that is being overwritten or replaced."""

import pytest

import cli
import sql
from backup_copies import copy, restored
from harness import poll
from ingest_fixtures import repeating
from lake import lake_options, sync
from replacing import ALL_BUT_SEVEN, LAKE, create, generation_of, replacement, run_until, write
from restoring import restore, storage

COUNT = 30_000
STEPS = {"overwrite": ["decide refill done", "cut refill done", "fill table done"],
         "switch": ["create table done", "switch table done"]}


def statement(how, kind, options=None):
    return ALL_BUT_SEVEN if how == "overwrite" else f"{replacement(kind, options)} AS SELECT k, p, g + 1 FROM t WHERE k <> 7"


def settled(server, table="t"):
    """Returns the server once a query neither waits for a leader nor meets a running overwrite."""
    poll(lambda: not cli.run(server, "sql", f"SELECT max(g) FROM {table}").stderr, "a query still warns", 60)
    return server


@pytest.mark.parametrize(("how", "kind"), [
    ("overwrite", "keyed"), pytest.param("overwrite", "partitioned", marks=pytest.mark.full),
    pytest.param("switch", "partitioned_keyed", marks=pytest.mark.full)])
def test_a_copy_that_begins_in_any_step_restores_one_generation(make_server, tmp_path, how, kind):
    server = make_server(storage(tmp_path) | lake_options("paimon", tmp_path / "lake")).start()
    create(server, kind, COUNT, LAKE)
    sync(server, "t")
    for number, step in enumerate(STEPS[how]):
        client = run_until(server, server.text, step, ("sql", "--write", statement(how, kind, LAKE)))
        copy(server, tmp_path / "vault")
        assert client.communicate() and client.returncode == 0
        cli.strom(server, "table", "restore", "t", "--from", tmp_path / "vault", "--as", f"r{number}")
        ((count, lowest, highest),) = sql.values(settled(server, f"r{number}"), f"SELECT count(*), min(g), max(g) FROM r{number}")
        assert (count, lowest) == (COUNT - (highest > 0), highest) and highest in {number, number + 1}


@pytest.mark.full
@pytest.mark.parametrize("how", STEPS)
def test_a_cluster_from_a_copy_beside_repeated_statements_has_one_generation(make_server, tmp_path, how):
    server = make_server(storage(tmp_path)).start()
    create(server, "keyed", COUNT)
    for _ in range(4):
        with repeating(lambda: write(server, statement(how, "keyed")), 3):
            copy(server, tmp_path / "vault")
        other = restored(make_server, tmp_path / "vault").start()
        assert generation_of(settled(other), COUNT) <= generation_of(server, COUNT)
        other.kill()


@pytest.mark.parametrize(("how", "kind"), [
    ("switch", "keyed"),
    *(pytest.param(how, kind, marks=pytest.mark.full) for how in STEPS for kind in ("log", "partitioned_keyed"))])
def test_a_restore_without_disks_after_a_kill_in_any_step_has_one_generation(make_server, tmp_path, how, kind):
    server = make_server(storage(tmp_path)).start()
    create(server, kind, COUNT)
    generation = 0
    for step in STEPS[how]:
        cli.strom(server, "backup", "now")
        client = run_until(server, server.text, step, ("sql", "--write", statement(how, kind)))
        client.kill()
        client.communicate()
        server.kill()
        server = make_server(storage(tmp_path))
        restore(server)
        found = generation_of(settled(server.start()), COUNT)
        assert found in {generation, generation + 1}, step
        generation = found

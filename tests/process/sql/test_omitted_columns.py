"""A write that omits a column keeps another writer's update of it, in a table with a NOT NULL column."""

import concurrent.futures
import json
import os
import random

import pytest

import cli
import sql
import wire
from http_api import Api
from racing_relay import PUT_IF, RacingRelay
from server import Server
from uploads import JSON, WRITABLE, new_table, stored

SEED = os.environ.get("STROM_SEED", "1")
ENGINES = {
    "default": [],
    "versioned": ["--set", "table.merge-engine=versioned", "--set", "table.merge-engine.versioned.ver-column=n"],
    "first_row": ["--set", "table.merge-engine=first_row"],
    "aggregation": ["--set", "table.merge-engine=aggregation", "--aggregate", "v=last_value", "--aggregate", "s=last_value"],
    "grouped": ["--set", "fields.s.sequence-group=v"],
    "ungrouped": ["--set", "fields.n.sequence-group="],
}
KEPT_BY_LEADER = ["aggregation", "grouped", "ungrouped"]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("omitted")).with_options(WRITABLE) as server, RacingRelay(server) as relay:
        yield server.start(), relay


def create(site, engine, *more):
    site[1].reset()
    return new_table(site[0], "--column", "s INT", "--column", "n INT NOT NULL", "--primary-key", "k", *ENGINES[engine], *more)


def row(v, n, k=1):
    return {"k": k, "v": v, "s": 1, "n": n}


def write_n(server, table, way, n):
    partial = json.dumps({"k": 1, "n": n})
    if way == "http":
        route = f"tables/fluss/{table}/rows"
        assert Api(server).call("POST", route, {"columns": "k,n"}, partial.encode(), {"Content-Type": JSON})[0] == 200
    elif way == "upsert":
        cli.strom(server, "upsert", table, "--format", "json", "--columns", "k,n", stdin=partial)
    else:
        statement = f"INSERT INTO {table} (k, n) VALUES (1, {n})" if way == "insert" else f"UPDATE {table} SET n = {n}"
        assert sql.values(server, "--write", statement) == [(1,)]


@pytest.mark.parametrize("engine", ENGINES)
def test_an_update_just_before_the_write_is_kept(site, engine):
    server, relay = site
    table = create(site, engine)
    cli.write(server, "upsert", table, [row("old", 0)])
    relay.raced_keys = {wire.PUT_KV, PUT_IF}
    ways = ["insert"] + ["update"] * (engine != "first_row") + ["upsert", "http"] * (engine in KEPT_BY_LEADER)
    for n, way in enumerate(ways, 1):
        relay.steps = [lambda way=way, n=n: cli.write(server, "upsert", table, [row(way, n - 1)])]
        if way == "http":  # The server's own client does not pass the relay.
            relay.steps.pop()()
        write_n(server, table, way, n)
        assert relay.steps == []
        assert stored(server, table) == [row("old", 0) if engine == "first_row" else row(way, n)]


@pytest.mark.parametrize("engine", ["default", "versioned", "first_row"])
def test_other_interfaces_refuse_what_the_leader_cannot_complete(site, engine):
    server, table, partial = site[0], create(site, engine), '{"k": 1, "n": 1}'
    cli.failure(server, "upsert", table, "--format", "json", "--columns", "k,n", stdin=partial)
    route = f"tables/fluss/{table}/rows"
    assert Api(server).call("POST", route, {"columns": "k,n"}, partial.encode(), {"Content-Type": JSON})[0] == 400
    assert stored(server, table) == []


@pytest.mark.parametrize("engine", ["aggregation", "ungrouped"])
def test_two_writers_of_different_columns_lose_nothing(site, engine):
    print("seed", SEED)
    server, table = site[0], create(site, engine, "--buckets", "3")
    keys = random.Random(SEED).sample(range(2**31), 100)
    cli.write(server, "upsert", table, [row("old", 0, k) for k in keys])
    statements = f"INSERT INTO {table} (k, n) SELECT k, 0 FROM {table};", f"UPDATE {table} SET s = s + 1;"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda statement: sql.values(server, "--write", statement * 80), statements))
    assert stored(server, table) == [row("old", 0, k) | {"s": 81} for k in sorted(keys)]


def test_repeated_keys_are_aggregated_and_a_not_null_column_stays_required(site):
    server, table = site[0], create(site, "aggregation", "--aggregate", "n=sum")
    cli.write(server, "upsert", table, [row("old", 0)])
    assert sql.values(server, "--write", f"INSERT INTO {table} (k, n) SELECT 1, 1 FROM range(5000)") == [(5000,)]
    assert "NOT NULL" in cli.failure(server, "upsert", table, "--format", "json", "--columns", "k,s", stdin='{"k": 2, "s": 1}')
    assert stored(server, table) == [row("old", 5000)]


def test_an_older_server_gets_whole_rows_and_the_user_a_warning(site):
    server, table = site[0], create(site, "aggregation")
    cli.write(server, "upsert", table, [row("old", 0)])
    site[1].hidden = PUT_IF
    done = cli.run(server, "sql", "--write", f"INSERT INTO {table} (k, n) VALUES (1, 1)")
    assert done.stderr.count("may overwrite concurrent changes") == 1
    assert stored(server, table) == [row("old", 1)]

"""The scenario of test_sql_differential.py on S3, with a cold, a warm and a corrupt cache. The warm cache then meets a rollback,
recreated tables and a revoked grant, both in new processes and in one that has the tables open."""

import json
import os
import shutil

import pytest

import cli
from lake import lake_options
from lake_cache import Session, cache_directory, corrupt_cache, roll_back
from minio_server import ROOT_KEYS
from secured import SECURED, User, UserApi, password, start
from sql_reference import DuckDb, run_script
from test_sql_differential import Check, Scenario, fingerprint


class CachedScenario(Scenario):
    def compare(self, checks, states=("cold", "warm", "corrupt")):
        expected = self.model.run(fingerprint(check.model) for check in checks)
        for state in states:
            if state == "cold":
                shutil.rmtree(cache_directory(), ignore_errors=True)
            elif state == "corrupt":
                corrupt_cache(self.rng)
            found = run_script(self.server, [fingerprint(check.strom) for check in checks])
            for check, ours, theirs in zip(checks, found, expected, strict=True):
                assert ours == theirs, f"with a {state} cache: {check.strom}"

    def present(self):
        return [Check(f"FROM {table.name}", f"FROM {table.name}") for table in self.tables]

    def expected(self):
        return self.model.run(fingerprint(check.model) for check in self.present())

    def registered(self, table):
        return json.loads(cli.strom(self.server, "lake", "status", table.name, "--output", "json"))["tables"][0]["snapshot"]

    def fill(self, rounds, queries):
        self.create()
        self.remember_time()
        self.tier(self.tables)
        self.compare(self.checks(queries))
        for _ in range(rounds):
            self.change()
            self.remember_time()
            self.compare(self.tier_and_check_lake(self.some_tables()) + self.checks(queries))

    def commit_and_roll_back(self, minio, table):
        """The cache has the snapshot that the rollback undoes."""
        self.tier([table])
        earlier = self.registered(table)
        self.apply([table.insert(first=False)])
        self.tier([table])
        self.compare(self.present(), ["warm"])
        roll_back(minio, self.server.options["datalake.format"], table.name, earlier)

    def drop(self):
        cli.strom(self.server, "sql", "--write", ";".join(f"DROP TABLE {table.name}" for table in self.tables))
        for table in self.tables:
            cli.strom(self.server, "table", "purge", table.name)


@pytest.mark.timeout(1800)
@pytest.mark.parametrize(("lake_format", "seed", "keys", "rounds", "queries"), [
    ("paimon", 1, 200, 0, 1),
    pytest.param("paimon", 2, 30_000, 1, 3, marks=pytest.mark.full),
    pytest.param("iceberg", 3, 1000, 2, 3, marks=pytest.mark.full),
])
def test_strom_agrees_with_duckdb_whatever_is_cached(
        make_server, minio, monkeypatch, tmp_path, lake_format, seed, keys, rounds, queries):
    seed = int(os.environ.get("STROM_SQL_SEED", seed))
    print(f"STROM_SQL_SEED={seed}")
    for name, value in {"AWS_ACCESS_KEY_ID": ROOT_KEYS.access, "AWS_SECRET_ACCESS_KEY": ROOT_KEYS.secret,
                        "STROM_USER": "admin", "STROM_PASSWORD": password("admin")}.items():
        monkeypatch.setenv(name, value)
    store = {f"datalake.{lake_format}.s3.endpoint": minio.endpoint}
    server = start(make_server(SECURED | store | lake_options(lake_format, minio.root("lake"))))
    admin, alice = User(server, "admin"), User(server, "alice")
    admin.grant("alice", "read", "--database", "fluss")
    admin.grant("alice", "describe", "--database", "fluss")
    with DuckDb() as model, DuckDb() as second_model:
        first, second = CachedScenario(server, model, seed, keys), CachedScenario(server, second_model, seed + 100, keys)
        if rounds == 0:  # The small case has one primary-key table.
            first.tables, second.tables = first.tables[2:3], second.tables[2:3]
        first.fill(rounds, queries)
        rolled_back = first.tables[seed % len(first.tables)]
        statements, expected = [fingerprint(check.strom) for check in first.present()], first.expected()
        with Session(server, tmp_path, statements, 4, alice.environment) as session:
            with session.paused():
                first.commit_and_roll_back(minio, rolled_back)
                done = cli.run(server, "sql", "--output", "json", fingerprint(f"FROM {rolled_back.name}"))
                assert "strom lake repair" in done.stderr
                assert [list(json.loads(done.stdout).values())] == model.run([fingerprint(f"FROM {rolled_back.name}")])[0]
                expected += first.expected()
            with session.paused():
                cli.strom(server, "lake", "repair", rolled_back.name, "--yes")
                first.change()
                first.tier([rolled_back])
                first.compare(first.present(), ["warm"])
                expected += first.expected()
            with session.paused():
                first.drop()
                second.create()
                second.tier(second.tables)
                second.compare(second.present(), ["warm"])
                expected += second.expected()
            with session.paused():
                query = f'SELECT count(*) FROM (FROM "{second.tables[0].name}$lake")'
                assert UserApi(server, "alice").sql(query)[0] == 200
                admin.revoke("alice", "read", "--database", "fluss")
                assert UserApi(server, "alice").sql(query)[0] == 403
                assert "not authorized" in alice.failure("sql", query)
                second.compare(second.present(), ["warm"])
            results, errors = session.finish()
    assert results == expected
    assert "strom lake repair" in errors and "not authorized" in errors

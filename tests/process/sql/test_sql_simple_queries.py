"""One aggregate, one filter or one ORDER BY … LIMIT gives the same result in Strom as in DuckDB without its optimizer.

Optimizers answer such queries from statistics, which the compound queries of test_sql_differential.py prevent. A table with the
edge values of every type passes through each state of lake and tail. Set STROM_SQL_SEED to vary the sample of queries.
"""

import itertools
import os
import random

import pytest

from lake import FORMATS, create_lake_table, lake_options, sync
from server import Server
from sql_edge_values import EDGES, NANOSECOND_EDGES, edge_columns
from sql_reference import READ_PATHS, DuckDb, reads_files_directly, run_on_path, run_script

DELETION_VECTORS = {"paimon": {"paimon.deletion-vectors.enabled": "true"}, "iceberg": {"iceberg.format-version": "3"}}
TABLES = (f"edges{number}" for number in itertools.count())


@pytest.fixture(scope="module", params=FORMATS)
def site(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("simple")
    with Server(directory).with_options(lake_options(request.param, directory / "lake")) as server, DuckDb() as model:
        model.run(["PRAGMA disable_optimizer"])
        server.format, server.model = request.param, model
        yield server.start()


class EdgeTable:
    """A table in Strom and in the model. A row has a key, and in each column the value of one rank."""

    def __init__(self, site, kind, edges):
        self.site, self.name, self.keyed, self.columns = site, next(TABLES), kind != "log", edge_columns(edges)
        self.seed = int(os.environ.get("STROM_SQL_SEED", "1"))
        self.rng = random.Random(f"{self.seed} {site.format} {kind}")
        self.is_direct = edges is EDGES
        options = {"log": {"table.statistics.columns": "*"}, "keyed": {}, "vectors": DELETION_VECTORS[site.format]}[kind]
        create_lake_table(site, self.name, ["k INT", *(f"{column.name} {column.type}" for column in self.columns)],
                          "--buckets", "1", *["--primary-key", "k"] * self.keyed,
                          properties={"table.datalake.auto-compaction": "false", **options})
        definitions = ", ".join(f"{column.name} {column.duckdb_type}" for column in self.columns)
        site.model.run([f"CREATE TABLE {self.name} (k INT {'PRIMARY KEY' * self.keyed}, {definitions})"])

    def write(self, statement):
        assert run_script(self.site, [statement], "--write") == self.site.model.run([statement])

    def put(self, ranks):
        rows = (f"SELECT {key}, {', '.join(column.literal(rank) for column in self.columns)}" for key, rank in ranks.items())
        self.write(f"INSERT {'OR REPLACE' * self.keyed} INTO {self.name} {' UNION ALL '.join(rows)}")

    def states(self):
        """Changes the table, and yields a description of each state."""
        yield "empty"
        self.put({1: 0, 2: 2, 3: 4, 4: None} if self.keyed else {1: 1, 2: 2, 3: 3})
        yield "only a tail"
        sync(self.site, self.name)
        assert reads_files_directly(self.site, "true", f"FROM {self.name}") == self.is_direct
        yield "one file"
        if self.keyed:
            self.write(f"DELETE FROM {self.name} WHERE k = 1")
            self.put({3: 3})
            yield from self.in_tail_and_lake("extremes deleted and updated")
        self.put({5: 0, 6: 4, 7: None})
        yield from self.in_tail_and_lake("new extremes")
        if self.keyed:
            self.write(f"DELETE FROM {self.name}")
            yield from self.in_tail_and_lake("all rows deleted")

    def in_tail_and_lake(self, change):
        yield f"{change} in the tail"
        sync(self.site, self.name)
        yield f"{change} in the lake"

    def sample(self, share):
        """Draws `share` queries per column, which alternate between aggregates, filters and orders."""
        count = round(share * len(self.columns))
        columns = self.rng.sample(self.columns, len(self.columns))
        queries = [f"SELECT count(*) FROM {self.name}"]
        for number in range(count):
            turn, position = divmod(number, len(columns))
            column = columns[position]
            kinds = [column.aggregates, column.filters, column.orders, column.filters]
            queries.append(self.rng.choice(kinds[(turn + position) % len(kinds)](self.name)))
        return queries

    def differences(self, state, share, all_extremes):
        """One process runs the queries of both read paths."""
        cases = [(path, query) for path in READ_PATHS for query in self.sample(share)]
        if state == "one file" and all_extremes:  # Here DuckDB relies most on statistics.
            cases += [("true", query) for column in self.columns for query in column.extremes(self.name)]
        cases = list(dict.fromkeys(cases))
        found = run_on_path(self.site, "true", [f"SET direct_parquet_scan = {path}; {query}" for path, query in cases])
        for (path, query), ours, theirs in zip(cases, found, self.site.model.run(query for _, query in cases), strict=True):
            arranged = list if "ORDER BY" in query else sorted
            if arranged(ours) != arranged(theirs):
                yield f"{state}, direct_parquet_scan = {path}: {query:.200} returns {ours!s:.100}, expected {theirs!s:.100}"

    def check(self, share, all_extremes=True):
        wrong = []
        for state in self.states():
            has_rows = not state.startswith(("empty", "all rows deleted"))
            wrong += self.differences(state, share if has_rows else share / 5, all_extremes)
        assert not wrong, "\n".join([f"STROM_SQL_SEED={self.seed}", *wrong])


@pytest.mark.parametrize("kind", ["log", "keyed"])
def test_simple_queries_agree_with_duckdb(site, kind):
    """Each format and each kind of table gets the minimum and maximum of every column once."""
    EdgeTable(site, kind, EDGES).check(share=0.2, all_extremes=(site.format == "iceberg") == (kind == "log"))


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.parametrize("edges", [EDGES, NANOSECOND_EDGES], ids=["types", "nanoseconds"])
@pytest.mark.parametrize("kind", ["log", "keyed", "vectors"])
def test_many_simple_queries_agree_with_duckdb(site, kind, edges):
    EdgeTable(site, kind, edges).check(share=4)

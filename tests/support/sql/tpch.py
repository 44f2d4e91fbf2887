"""TPC-H for tests and benchmarks. The data and the queries come from a package, and are never stored in the repository."""

import json
import pathlib
import subprocess

import cli
from lake import create_lake_table, sync
from server import ROOT

GENERATOR = ROOT / "tests/support/sql/tpch_generator"
KEYS = {
    "region": ["r_regionkey"], "nation": ["n_nationkey"], "supplier": ["s_suppkey"], "customer": ["c_custkey"],
    "part": ["p_partkey"], "partsupp": ["ps_partkey", "ps_suppkey"], "orders": ["o_orderkey"],
    "lineitem": ["l_orderkey", "l_linenumber"],
}
TYPE_NAMES = {"VARCHAR": "STRING", "INTEGER": "INT"}


class Tpch:
    def __init__(self, directory, scale):
        self.directory = pathlib.Path(directory)
        venv = subprocess.check_output([ROOT / "tools/python_env", GENERATOR / "requirements.txt"], text=True).strip()
        command = [f"{venv}/bin/python", GENERATOR / "generate.py", directory, str(scale), json.dumps(KEYS)]
        generated = json.loads(subprocess.check_output(command))
        self.columns, self.queries = generated["columns"], generated["queries"]

    def file(self, table, part=None):
        return self.directory / (f"{table}.{part}.parquet" if part else f"{table}.parquet")

    def load(self, server, database, *, keyed):
        """Leaves 1 % of each table in the log. In a primary-key table, that tail updates rows of the lake and deletes others."""
        cli.strom(server, "database", "create", database)
        command = "upsert" if keyed else "append"
        for table, key in KEYS.items():
            name = f"{database}.{table}"
            columns = [f"{column} {TYPE_NAMES.get(kind, kind)}" for column, kind in self.columns[table].items()]
            primary_key = ["--primary-key", ",".join(key)] if keyed else []
            create_lake_table(server, name, columns, "--buckets", 2, "--bucket-by", key[0], *primary_key,
                              properties={"table.datalake.auto-compaction": "false"})  # Every data file is then a live one.
            cli.strom(server, command, name, self.file(table, "keyed" if keyed else "log"), binary=server.binary)
            sync(server, name)
            cli.strom(server, command, name, self.file(table, "tail"), binary=server.binary)
            if keyed:
                cli.strom(server, "delete", name, "--file", self.file(table, "deleted"), binary=server.binary)

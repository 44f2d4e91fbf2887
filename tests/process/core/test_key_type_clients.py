"""Fluss's Java, Python and Rust clients and Strom's own find each other's rows, with keys of every type."""

import datetime as dt
import os
import random
import subprocess

import pytest

import cli
from pyfluss_calls import interpreter
from server import ROOT

pytestmark = pytest.mark.timeout(1200)
SEED = int(os.environ.get("STROM_SEED", "1"))
CLIENTS = {
    "python": lambda: [interpreter(), ROOT / "tests/process/core/pyfluss_copy_keys.py"],
    "java": lambda: [ROOT / "tests/compat/java/program", "--main", "CopyKeys"],
    "rust": lambda: [ROOT / "tests/compat/rust/program", "--example", "copy_keys"],
}


def value_makers(chance, client):
    """Maps each key type to a function that returns a random value, as JSON has it."""
    finest = 6 if client == "python" else 9  # A datetime has no nanoseconds.

    def integer(bits):
        return chance.choice([1, -1]) * chance.getrandbits(chance.randrange(1, bits))

    def text(length):
        return "".join(chance.choices("az0ü€😀", k=length))

    def time(digits):
        earliest = 0 if digits > 3 else -(10**9)  # The clients fail on microseconds before 1970.
        instant = dt.datetime.fromtimestamp(chance.randrange(earliest, 4 * 10**9), dt.UTC)
        fraction = "".join(chance.choices("0123456789", k=min(digits, finest)))
        return f"{instant:%Y-%m-%d %H:%M:%S}.{fraction}".rstrip(".")

    return {
        "BOOLEAN": lambda: chance.random() < 0.5,
        "TINYINT": lambda: integer(8),
        "SMALLINT": lambda: integer(16),
        "INT": lambda: integer(32),
        "BIGINT": lambda: integer(64),
        "FLOAT": lambda: integer(20) / 8,
        "DOUBLE": lambda: integer(50) / 7,
        "CHAR(5)": lambda: text(5),
        "STRING": lambda: text(chance.randrange(12)),
        "BINARY(3)": lambda: chance.randbytes(3).hex(),
        "BYTES": lambda: chance.randbytes(chance.randrange(12)).hex(),
        "DECIMAL(12, 2)": lambda: f"{integer(32)}.25",
        "DECIMAL(28, 4)": lambda: f"{integer(78)}.0625",
        "DATE": lambda: time(0)[:10],
        "TIME(0)": lambda: time(0)[11:],
        "TIME(3)": lambda: time(3)[11:],
        **{f"TIMESTAMP({digits})": lambda digits=digits: time(digits) for digits in (0, 3, 6, 9)},
        **{f"TIMESTAMP_LTZ({digits})": lambda digits=digits: time(digits) + "Z" for digits in (3, 6, 9)},
    }


class Tables:
    """The tables of one key. The client copies `source` into `keyed` and `log`, which have the defaults and Strom's rows, and
    into `old`, which is empty and has no lake format."""

    def __init__(self, server, name, types, makers, bucket_columns=None):
        self.server, self.name, self.types = server, name, types
        self.key = [f"k{place}" for place in range(len(types))]
        distinct = dict.fromkeys(tuple(makers[kind]() for kind in types) for _ in range(30))
        self.keys = [dict(zip(self.key, values, strict=True)) for values in distinct]
        bucketed = ["--buckets", 3, "--bucket-by", ",".join(self.key[:bucket_columns])]
        keyed = [*bucketed, "--primary-key", ",".join(self.key)]
        columns = ", ".join(f"{column} {kind}" for column, kind in zip(self.key, types, strict=True)) + ", v STRING"
        layouts = {"source": [], "log": bucketed, "keyed": keyed, "old": [*keyed, "--set", "table.kv.format-version=2"]}
        for kind, layout in layouts.items():
            cli.strom(server, "table", "create", f"{name}_{kind}", "--column", columns, *layout)
        for command, kind, value in (("append", "source", "client"), ("append", "log", "strom"), ("upsert", "keyed", "strom")):
            cli.write(server, command, f"{name}_{kind}", [{**key, "v": value} for key in self.keys])

    def jobs(self):
        return [f"{self.name}_source:{len(self.keys)}:{self.name}_{kind}" for kind in ("keyed", "log", "old")]

    def scan(self, kind, *flags):
        return cli.scan(self.server, f"{self.name}_{kind}", *flags)

    def disagreements(self, found):
        count = len(self.keys)
        places = [tuple(row.values()) for row in self.scan("log", "--columns", ",".join([*self.key, "__bucket"]))]
        written = len(self.scan("old"))
        cli.write(self.server, "delete", f"{self.name}_old", self.keys)
        agrees = {
            "lookup": found == count,
            "upsert": [row["v"] for row in self.scan("keyed")] == ["client"] * count,
            "append": (len(places), len(set(places))) == (2 * count, count),
            "delete": (written, self.scan("old")) == (count, []),
        }
        return [f"{operation} with {self.types}" for operation, holds in agrees.items() if not holds]


@pytest.mark.parametrize("client", ["python", *(pytest.param(name, marks=pytest.mark.full) for name in ("java", "rust"))])
def test_a_client_and_strom_agree_on_every_key_type(make_server, client):
    print("seed", SEED)
    chance, server = random.Random(SEED), make_server({"strom.defaults": "0.5"}).start()
    makers = value_makers(chance, client)
    keys = [[kind] for kind in makers] + [["BIGINT", "STRING"], chance.sample(list(makers), 3), list(makers)]
    tables = [Tables(server, f"t{number}", types, makers) for number, types in enumerate(keys)]
    tables.append(Tables(server, "prefixed", ["STRING", "BIGINT", "DATE"], makers, bucket_columns=2))
    command = [*CLIENTS[client](), f"localhost:{server.port}", *(job for one in tables for job in one.jobs())]
    found = subprocess.check_output(command, text=True).split()[::3]
    assert [problem for one, count in zip(tables, found, strict=True) for problem in one.disagreements(int(count))] == []

"""SERVE-1: a query by key returns what a query worker returns, for seeded tables, schema changes and ways to write a value."""

import datetime
import decimal
import functools
import os
import random

import pytest

import cli
import sql
from evolution import OPT_IN
from http_api import Api
from key_interfaces import assert_same_on_both_paths, connect, flight_client, listeners, over_http, over_port
from server import Server

SEED = int(os.environ.get("STROM_SEED", "1"))
TIMES = ["1969-12-31 23:59:59", "2024-03-10 02:30:00", "2024-11-03 01:30:00"]
# Each type has its name in a cast, and stored values. The last four cannot be looked up.
SCALARS = {
    "TINYINT": ("smallint", [-128, 0, 127]),
    "SMALLINT": ("int2", [-32768, 200, 32767]),
    "INT": ("integer", [-(2**31), 300, 7, 2**31 - 1]),
    "BIGINT": ("bigint", [-(2**63), 70000, 2**53 + 1, 2**63 - 1]),
    "BOOLEAN": ("boolean", [True, False]),
    "STRING": ("text", ["", "it's", "Zoë €", "a\\b", "a ", "7"]),
    "CHAR(3)": ("varchar", ["a", "abc", "é"]),
    "DECIMAL(10,2)": ("numeric", ["-0.50", "0.00", "12345678.90"]),
    "DECIMAL(30,6)": ("decimal(30, 6)", ["-1.000001", "7.000000", "123456789012345678901234.567890"]),
    "DATE": ("date", ["0001-01-01", "1969-12-31", "2024-02-29"]),
    "TIMESTAMP(3)": ("timestamp", [f"{time}.120" for time in TIMES]),
    "TIMESTAMP(6)": ("timestamp without time zone", [f"{time}.000001" for time in TIMES]),
    "TIMESTAMP_LTZ(3)": ("timestamptz", [f"{time}Z" for time in TIMES]),
    "TIMESTAMP_LTZ(6)": ("timestamp with time zone", [f"{time}.123456Z" for time in TIMES]),
    "BYTES": ("bytea", ["", "00ff", "414243"]),
    "BINARY(2)": ("bytea", ["0000", "4142", "ff80"]),
    "DOUBLE": ("float8", [0.1, -0.0, 1e300]),
    "TIME(3)": ("time", ["00:00:00", "23:59:59.999"]),
    "TIMESTAMP(0)": ("timestamp", TIMES),
    "TIMESTAMP(9)": ("timestamp", [f"{time}.123456789" for time in TIMES]),
}
KEY_TYPES, OTHER_TYPES = list(SCALARS)[:-4], list(SCALARS)[-4:]
VALUES = {kind: values for kind, (_, values) in SCALARS.items()} | {
    "FLOAT": [0.1, "NaN", "-Infinity"],
    "TIME(0)": ["01:02:03"],
    "TIME(9)": ["01:02:03.456"],
    "TIMESTAMP_LTZ(0)": [f"{time}Z" for time in TIMES],
    "TIMESTAMP_LTZ(9)": [f"{time}.123456789Z" for time in TIMES],
    "ARRAY<STRING>": [[], ['a "b"', None, "{}"]],
    "ARRAY<TIMESTAMP_LTZ(3)>": [[f"{TIMES[0]}.120Z", None]],
    "ARRAY<ARRAY<INT NOT NULL>>": [[[1], [], None]],
    "MAP<DATE, BINARY(2)>": [{}, {"2024-02-29": "00ff", "2020-01-01": None}],
    "ROW<x FLOAT, `Name` TIME(0), `a b` DECIMAL(5,1), `value` ARRAY<BYTES>>": [
        {"x": 0.1, "Name": "01:02:03", "a b": "1.5", "value": ["00"]},
        {"x": None},
    ],
}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("keys")).with_options(listeners()) as running:
        yield running.start()


@pytest.fixture(scope="module")
def over_flight(server):
    with flight_client(server) as (_, query):
        yield query


def quoted(value):
    return "'" + str(value).replace("'", "''") + "'"


def literal(rng, kind, value, postgres):
    """Returns one of the ways to write the value, and now and then one of a value beside it."""
    cast = SCALARS[kind][0]
    if cast == "bytea":
        escaped = "\\x" + value if postgres else "".join(f"\\x{byte:02x}" for byte in bytes.fromhex(value))
        return f"'{escaped}'::bytea"
    if "LTZ" in kind:
        value = value.replace("Z", rng.choice(["Z", "+00", "+00:00", "", "-08"]))
    text = str(value).lower() if kind == "BOOLEAN" else str(value)
    forms = [quoted(text), f"{quoted(text)}::{cast}", f"CAST({quoted(text)} AS {cast})", f"(({quoted(text)}))"]
    if "INT" in kind or "DECIMAL" in kind or kind in ("BOOLEAN", "DOUBLE"):
        forms += [text, text, f"({text})::{cast}"]
    if rng.random() < 0.1:
        forms = ["NULL", quoted(text + "1"), quoted(" " + text), "7", "7.00", "0.5", "99999999999", f"{quoted(text)}::text"]
    return rng.choice(forms)


def python_value(kind, value):
    if SCALARS[kind][0] == "bytea":
        return bytes.fromhex(value)
    if "TIMESTAMP" in kind:
        return datetime.datetime.fromisoformat(value)
    convert = {"DATE": datetime.date.fromisoformat, "DECIMAL": decimal.Decimal, "TIME": datetime.time.fromisoformat}
    return convert.get(kind.partition("(")[0], lambda same: same)(value)


class KeyedTable:
    """A table with three key columns and an indexed one. The first of its key may be its bucket key."""

    def __init__(self, server, name, rng, kinds):
        self.server, self.name, self.rng = server, name, rng
        self.columns = dict(zip(["a", "B", "c", "x"], kinds, strict=True)) | {"n": "SMALLINT"}
        self.columns |= {f"v{number}": kind for number, kind in enumerate(rng.sample(list(VALUES), 4))}
        self.key, self.prefix, layout = ["a", "B", "c"], ["a"], ["--buckets", rng.choice([1, 5]), "--bucket-by", "a"]
        if rng.random() < 0.5:
            self.columns["p"] = rng.choice(["DATE", "INT", "BOOLEAN"])
            self.key, self.prefix, layout = [*self.key, "p"], ["a", "p"], [*layout, "--partition-by", "p"]
        definitions = [f"{column} {kind}" for column, kind in self.columns.items()]
        sql.create(
            server, name, definitions, "--primary-key", ",".join(self.key), *layout, *OPT_IN, "--set", "table.index.by_x=x,n"
        )
        self.rows = []
        self.write()

    def write(self):
        def cell(column, kind):
            return None if column not in self.key and self.rng.random() < 0.2 else self.rng.choice(VALUES[kind])

        rows = [{column: cell(column, kind) for column, kind in self.columns.items()} for _ in range(25)]
        cli.write(self.server, "upsert", self.name, rows)
        self.rows = rows + self.rows

    def alter(self):
        changes = {"ADD added DATE": ("added", "DATE"), "ALTER n TYPE BIGINT": ("n", "BIGINT"), "DROP v0": None}
        changes["RENAME v1 TO renamed"] = ("renamed", self.columns.pop("v1"))
        del self.columns["v0"]
        self.columns.update(column for column in changes.values() if column)
        cli.strom(self.server, "sql", "--write", ";".join(f"ALTER TABLE {self.name} {change}" for change in changes))

    def query(self, value_text, bind_array=None):
        """value_text(kind, value) writes one value."""
        rng, alias = self.rng, self.rng.choice(["", "o", self.name])
        row = rng.choice(self.rows)

        def name(column):
            return (f"{alias}." if alias else "") + rng.choice([column, column.upper(), f'"{column}"'])

        def condition(column):
            kind = self.columns[column]
            values = [rng.choice(VALUES[kind]) if row.get(column) is None else row[column], rng.choice(VALUES[kind])]
            form = rng.choice(["=", "=", "=", "IN", "ANY"])
            if form == "=":
                return rng.choice(["{} = {}", "({} = {})", "{1} = {0}"]).format(name(column), value_text(kind, values[0]))
            if form == "ANY" and bind_array:
                return f"{name(column)} = ANY({bind_array(kind, values)})"
            listed = ", ".join(value_text(kind, value) for value in values)
            return f"{name(column)} IN ({listed})" if form == "IN" else f"{name(column)} = ANY(ARRAY[{listed}])"

        compared = rng.choice([self.key, self.key, self.prefix, ["x"], ["x", "n"]]) + rng.choice([[], [], ["n"]])
        chosen = [
            name(column) + rng.choice(["", "", " AS Label", ' "Its Label"']) for column in rng.sample(list(self.columns), 3)
        ]
        text = f"SELECT {rng.choice(['*', ', '.join(chosen)])} FROM {rng.choice(['', 'fluss.'])}{self.name}"
        text += f"{' o' * (alias == 'o')} WHERE {' AND '.join(map(condition, compared))}"
        if rng.random() < 0.3:
            order = ", ".join(name(column) + rng.choice(["", " DESC"]) for column in ["n", *self.key])
            text += f" ORDER BY {order} LIMIT {rng.randint(0, 3)} OFFSET {rng.randint(0, 1)}"
        return text


def compare_queries(table, api, connection, over_flight, count):
    """Returns how many of the queries over HTTP had rows and were answered by key."""
    rng, by_key = table.rng, 0
    for number in range(count):
        text = table.query(functools.partial(literal, rng, postgres=False))
        if assert_same_on_both_paths(functools.partial(over_http, api), text).get("rows"):
            by_key += "Lookup in" in str(over_http(api, "EXPLAIN " + text))
        if number == 0:
            assert_same_on_both_paths(over_flight, text)
        port, parameters = functools.partial(over_port, connection), []

        def bind(kind, value, parameters=parameters):
            is_array = isinstance(value, list)
            parameters.append([python_value(kind, one) for one in value] if is_array else python_value(kind, value))
            return rng.choice(["%t", "%b"])

        if rng.random() < 0.5:
            assert_same_on_both_paths(port, table.query(functools.partial(literal, rng, postgres=True)))
        else:
            assert_same_on_both_paths(port, table.query(bind, bind), parameters, rng.random() < 0.5)
    return by_key


def compare_tables(server, over_flight, seed, count):
    print(f"STROM_SEED={seed}")
    rng = random.Random(seed)
    kinds = rng.sample(KEY_TYPES, len(KEY_TYPES))
    layouts = [kinds[first : first + 4] for first in range(0, len(kinds), 4)]
    layouts.append([kinds[0], *rng.sample(OTHER_TYPES, 2), kinds[1]])
    api, by_key = Api(server), 0
    with connect(server) as connection:
        for number, layout in enumerate(layouts):
            connection.execute(f"SET TimeZone = '{rng.choice(['UTC', 'America/Los_Angeles'])}'")
            table = KeyedTable(server, f"t{seed}_{count}_{number}", rng, layout)
            by_key += compare_queries(table, api, connection, over_flight, count)
            table.alter()
            by_key += compare_queries(table, api, connection, over_flight, count // 2)
            table.write()
            by_key += compare_queries(table, api, connection, over_flight, count // 2)
    assert by_key >= count


def test_seeded_queries_return_the_same_on_both_paths(server, over_flight):
    compare_tables(server, over_flight, SEED, 4)


@pytest.mark.full
@pytest.mark.parametrize("number", [1, 2, 3])
def test_more_seeded_queries_return_the_same_on_both_paths(server, over_flight, number):
    compare_tables(server, over_flight, SEED * 1000 + number, 12)


def test_every_column_type_has_the_same_name_and_values(server, over_flight):
    columns = {f"c{number}": kind for number, kind in enumerate(VALUES)}
    sql.create(server, "typed", ["k INT", *(f"{column} {kind}" for column, kind in columns.items())], "--primary-key", "k")
    rows = [{"k": k} | {column: VALUES[kind][k % len(VALUES[kind])] for column, kind in columns.items()} for k in range(6)]
    cli.write(server, "upsert", "typed", [*rows, {"k": 6} | dict.fromkeys(columns)])
    api, text = Api(server), "SELECT * FROM typed WHERE k IN (0, 1, 2, 3, 4, 5, 6, 7)"
    assert "Keys: 8, rows: 7." in over_http(api, "EXPLAIN " + text)["rows"][0][1]
    with connect(server, options="-c TimeZone=Asia/Kathmandu") as connection:
        port = functools.partial(over_port, connection)
        for run, arguments in [(functools.partial(over_http, api), []), (over_flight, []), (port, []), (port, [None, True])]:
            assert len(assert_same_on_both_paths(run, text, *arguments)["rows"]) == 7
            for outputs in ("1", '1 AS "a", k, 1 One'):
                exists = f"SELECT {outputs} FROM typed WHERE k IN (3, 7) LIMIT 1"
                assert "Lookup in" in over_http(api, "EXPLAIN " + exists)["rows"][0][1]
                assert len(assert_same_on_both_paths(run, exists, *arguments)["rows"]) == 1


def test_every_keyword_is_quoted_in_a_type_name_as_duckdb_quotes_it(server):
    api = Api(server)
    words = [word for [word] in over_http(api, "SELECT DISTINCT keyword_name FROM duckdb_keywords()")["rows"]]
    fields = ", ".join(f"`{word}` INT" for word in [*words, "plain_1", "1st", "é", 'a"b'])
    sql.create(server, "words", ["k INT", f"r ROW<{fields}>"], "--primary-key", "k")
    assert "Lookup in" in str(over_http(api, "EXPLAIN FROM words WHERE k = 1"))
    assert (
        '"select" INTEGER'
        in assert_same_on_both_paths(functools.partial(over_http, api), "FROM words WHERE k = 1")["columns"][1]["type"]
    )


def test_flight_describes_and_binds_parameters_alike(server, over_flight):
    columns = ["k INT", "s STRING", "d DECIMAL(10,2)", "z TIMESTAMP_LTZ(3)", "day DATE", "b BYTES"]
    sql.create(server, "bound", columns, "--primary-key", "k")
    row = {"k": 7, "s": "é", "d": "1.50", "z": "2024-02-29 12:00:00.120Z", "day": "2024-02-29", "b": "4142"}
    cli.write(server, "upsert", "bound", [row])
    text = "SELECT * FROM bound WHERE k = ? AND s IN (?, 'b') AND d = ? AND z = ? AND day = ? AND b = ? LIMIT ?"
    rest = [
        ["large_string", "é"],
        ["amount", "1.500"],
        ["instant", row["z"]],
        ["date32", row["day"]],
        ["binary", "AB"],
        ["int8", 5],
    ]
    for key, count in [(["int64", 7], 1), (["string", "7"], 1), (["double", 7.0], 1), (["int64", 2**40], 0), (["null", None], 0)]:
        assert len(assert_same_on_both_paths(over_flight, text, [key, *rest])["rows"]) == count, key
    assert "error" in assert_same_on_both_paths(over_flight, text, [["string", "seven"], *rest])
    assert len(over_flight("SELECT s FROM bound WHERE k = ANY($1)", [["ids", [7, 8]]])["rows"]) == 1

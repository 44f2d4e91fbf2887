"""Edge values of every column type, as `strom append` takes them and as Paimon readers must return them."""

import datetime


def same(*values):
    return [(value, value) for value in values]


def dates(*texts):
    return [(text, (datetime.date.fromisoformat(text) - datetime.date(1970, 1, 1)).days) for text in texts]


def nanos(text):
    whole, _, fraction = text.removesuffix("Z").partition(".")
    seconds = (datetime.datetime.fromisoformat(whole) - datetime.datetime(1970, 1, 1)) // datetime.timedelta(seconds=1)
    return seconds * 10**9 + int(fraction.ljust(9, "0"))


def times(*texts):
    return [(text, nanos(f"1970-01-01 {text}") // 10**6) for text in texts]


def timestamps(*texts):
    return [(text, nanos(text)) for text in texts]


LONG = "the same first sixteen characters, then "
# Column name: type, and (input, canonical value) pairs. Those of primitive types are ascending, with NaN last.
PRIMITIVE = {
    "flag": ("BOOLEAN", same(False, True)),
    "tiny": ("TINYINT", same(-128, 0, 127)),
    "small": ("SMALLINT", same(-32768, 1, 32767)),
    "int": ("INT", same(-(2**31), -1, 2**31 - 1)),
    "big": ("BIGINT", same(-(2**63), 2**40, 2**63 - 1)),
    "float": ("FLOAT", same("-Infinity", -0.0, 1.5, 2.25, "NaN")),
    "double": ("DOUBLE", same(-1e300, 0.0, 0.1, "Infinity", "NaN")),
    "dec9": ("DECIMAL(9, 2)", same("-9999999.99", "-0.01", "1.28", "9999999.99")),
    "dec18": ("DECIMAL(18, 0)", same("-" + "9" * 18, "128", "9" * 18)),
    "dec38": ("DECIMAL(38, 10)", same("-" + "9" * 28 + "." + "9" * 10, "-0.0000000001", "9" * 28 + "." + "9" * 10)),
    "char": ("CHAR(3)", same("abc", "xyz", "äöü")),
    "string": ("STRING", same("", LONG + "a", LONG + "b" * 5000, "ü" * 20, "\ud7ff" * 17, "\uffff", "\U0010ffff" * 17)),
    "binary": ("BINARY(2)", same("0000", "7fff", "ff00")),
    "bytes": ("BYTES", same("", "00" * 20, "7f" + "ff" * 20, "ff" * 17)),
    "date": ("DATE", dates("0001-01-01", "1969-12-31", "2024-02-29", "9999-12-31")),
    "time0": ("TIME(0)", times("00:00:00", "12:00:01", "23:59:59")),
    "time3": ("TIME(3)", times("00:00:00.001", "12:00:00.500", "23:59:59.999")),
    "time9": ("TIME(9)", times("00:00:00.001", "23:59:59.999")),
    "ts0": ("TIMESTAMP(0)", timestamps("1700-01-01 00:00:00", "1969-12-31 23:59:59", "2200-12-31 23:59:59")),
    "ts3": ("TIMESTAMP(3)", timestamps("1969-12-31 23:59:59.999", "2024-02-29 13:45:07.120")),
    "ts6": ("TIMESTAMP(6)", timestamps("1969-12-31 23:59:59.999999", "2024-02-29 13:45:07.123456")),
    "ltz3": ("TIMESTAMP_LTZ(3)", timestamps("1900-01-01 00:00:00.001Z", "2024-02-29 13:45:07.123Z")),
    "ltz6": ("TIMESTAMP_LTZ(6)", timestamps("1969-12-31 23:59:59.000001Z", "2024-02-29 13:45:07.999999Z")),
}
# With one of these, every timestamp of a file is stored as INT96.
NANOSECONDS = {
    "ts9": ("TIMESTAMP(9)", timestamps("1969-12-31 23:59:59.999999999", "2024-02-29 13:45:07.123456789")),
    "ltz9": ("TIMESTAMP_LTZ(9)", timestamps("1969-12-31 23:59:59.000000001Z", "2024-02-29 13:45:07.999999999Z")),
}
NESTED = {
    "array": ("ARRAY<TIME(0)>", [([], []), (["23:59:59", None], [86_399_000, None])]),
    "map": ("MAP<STRING, ARRAY<TINYINT>>", [({}, []), ({"a": [1, None], "b": None}, [["a", [1, None]], ["b", None]])]),
    "row": (
        "ROW<x DECIMAL(5, 1), y ARRAY<ROW<at TIMESTAMP(6), raw BINARY(1)>>>",
        [
            ({"x": None, "y": None}, [None, None]),
            ({"x": "-1.5", "y": [{"at": "1969-12-31 23:59:59.999999", "raw": "ff"}]}, ["-1.5", [[-1000, "ff"]]]),
        ],
    ),
}


def definitions(columns):
    return [f"`{name}` {sql}" for name, (sql, _) in columns.items()]


def rows_at(columns, indexes):
    """For each index, a row with that ID and that value of each column, or null past its last: inputs and canonical rows."""
    pairs = [{"id": (i, i)} | {name: values[i] if i < len(values) else (None, None) for name, (_, values) in columns.items()}
             for i in indexes]
    return tuple([{name: pair[side] for name, pair in row.items()} for row in pairs] for side in (0, 1))


def filters(columns):
    """Yields filters on every primitive column, each with the canonical values that it selects."""
    for name, (sql, pairs) in columns.items():
        yield [name, "null", None], [None]
        values = [value for _, value in pairs if value != "NaN"]
        for index, value in enumerate(values if name not in NESTED else []):
            if sql in ("FLOAT", "DOUBLE") and value in (0, "Infinity", "-Infinity"):
                continue  # engines disagree on the sign of zero, and JSON has no infinity
            yield [name, "eq", value], [value]
            # Paimon's Java filters compare bytes as signed.
            if index == len(values) // 2 and not sql.startswith(("BOOLEAN", "BINARY", "BYTES")):
                yield [name, "lt", value], values[:index]
                yield [name, "ge", value], values[index:]

"""Compares Strom's answers with PostgreSQL's: the names and types of the columns, and the bytes of the values."""

import decimal
import pathlib

from psycopg import pq

ZONE = "Europe/Berlin"
NUMERIC, FLOATS = 1700, (700, 701)
DOCUMENT = """'{{"price": 12.50, "a": {{"b":"\\u00e9"}}, "list": [1, "two"], "none": null}}'"""
COLUMNS = [
    ("id", "INT PRIMARY KEY", "1", "2", "3", "4"),
    ("t", "TINYINT", "100", "-128", "0", "NULL"),
    ("s", "SMALLINT", "100", "-7", "1", "NULL"),
    ("i", "INT", "7", "-15", "1234", "NULL"),
    ("b", "BIGINT", "1700000000123", "-100", "3", "NULL"),
    ("n", "DECIMAL(10, 2)", "12.50", "-0.75", "1234.56", "NULL"),
    ("w", "DECIMAL(24, 6)", "123456789012.345678", "0.000001", "-1", "NULL"),
    ("f", "REAL", "'0.1'", "'-2.5'", "'1e6'", "NULL"),
    ("d", "DOUBLE PRECISION", "'1.5'", "'-0.1'", "'100'", "NULL"),
    ("ok", "BOOLEAN", "true", "false", "true", "NULL"),
    ("x", "TEXT", "'Hello World'", "'é_50% b'", "''", "NULL"),
    ("digits", "TEXT", "'42'", "'-7'", "'007'", "NULL"),
    ("bin", "BYTEA", "{unhex}00ff{end}", "{unhex}4142{end}", "{unhex}{end}", "NULL"),
    ("day", "DATE", "'2024-02-29'", "'2021-01-03'", "'1969-12-31'", "NULL"),
    ("clock", "TIME(3)", "'10:20:30.5'", "'23:59:59'", "'00:00:00'", "NULL"),
    ("ts", "TIMESTAMP(6)", "'2024-02-29 13:45:07.123456'", "'2024-12-30 00:00:00'", "'1969-12-31 23:59:59.75'", "NULL"),
    # The first two have the same local time, since daylight saving ends between them.
    ("tz", "TIMESTAMPTZ", "'2024-10-27 00:30:00.25+00'", "'2024-10-27 01:30:00+00'", "'2024-03-30 23:15:00+00'", "NULL"),
    ("ints", "INT[]", "ARRAY[1, 2, 3]", "ARRAY[2, NULL]", "ARRAY[]::INT[]", "NULL"),
    ("words", "TEXT[]", "ARRAY['a', 'b c']", "ARRAY['', NULL]", "ARRAY[]::TEXT[]", "NULL"),
    ("doc", "TEXT", DOCUMENT, "'[]'", "'1e2'", "NULL"),
]


def table_v(is_strom):
    marks = {"unhex": "unhex('", "end": "')"} if is_strom else {"unhex": "'\\x", "end": "'"}
    columns = ", ".join(f"{name} {kind if is_strom else kind.replace('TINYINT', 'SMALLINT')}" for name, kind, *_ in COLUMNS)
    rows = list(zip(*COLUMNS, strict=True))[2:]
    return [f"CREATE TABLE v ({columns})", *(f"INSERT INTO v VALUES ({', '.join(row).format(**marks)})" for row in rows)]


def cases(name):
    """Returns the mark and the SQL of each line of a file in dialect/."""
    lines = (pathlib.Path(__file__).parent / "dialect" / name).read_text().splitlines()
    return [(line[0], line[2:]) if line[:2] in ("= ", "~ ") else ("", line) for line in lines if line and line[:2] != "--"]


def loosely(value, type_oid, mark):
    if value is None or not ((mark and type_oid == NUMERIC) or (mark == "~" and type_oid in FLOATS)):
        return value
    return decimal.Context(prec=13 if mark == "~" else 99).normalize(decimal.Decimal(value.decode()))


def columns_of(result, mark=""):
    """Returns the name, the type and the values of each column, or the SQLSTATE and the message of an error."""
    if result.status == pq.ExecStatus.FATAL_ERROR:
        return result.error_field(pq.DiagnosticField.SQLSTATE).decode(), result.error_message.decode()
    rows = range(result.ntuples)
    return [
        (result.fname(i).decode(), result.ftype(i), [loosely(result.get_value(row, i), result.ftype(i), mark) for row in rows])
        for i in range(result.nfields)
    ]


def differences(ours, theirs):
    if isinstance(ours, tuple) or isinstance(theirs, tuple) or len(ours) != len(theirs):
        return [] if isinstance(ours, tuple) and ours[0] == theirs[0] else [f"Strom {ours}\n  PostgreSQL {theirs}"]
    pairs = enumerate(zip(ours, theirs, strict=True), 1)
    return [f"column {number}: Strom {own}\n  PostgreSQL {other}" for number, (own, other) in pairs if own != other]


def compare(connections, sql, mark="", binary=False):
    """Returns PostgreSQL's answer, and a description of each difference."""
    ours, theirs = (columns_of(one.pgconn.exec_params(sql.encode(), [], result_format=int(binary)), mark) for one in connections)
    return theirs, [f"{sql}\n  {difference}" for difference in differences(ours, theirs)]

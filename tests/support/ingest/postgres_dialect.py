"""PostgreSQL for ingest_model.py."""

import datetime
import json
import math
import uuid

from ingest_model import Dialect, Type, decimals, integers, large_text, moments, one_of, texts


def as_text(source, make):
    """A cast to text would remove padding, and add the mask of an address."""
    return Type(source, "STRING", make, "CASE WHEN {0} IS NOT NULL THEN concat({0}) END")


def array_of(element):
    def make(chance):
        return [None if chance.random() < 0.2 else element.make(chance) for _ in range(chance.randrange(4))]

    return Type(f"{element.source}[]", f"ARRAY<{element.strom}>", make)


def floats(*extremes):
    return lambda chance: chance.choice(
        [math.nan, math.inf, -math.inf, -0.0, *extremes, *(chance.gauss(0, 1e6) for _ in range(5))]
    )


def document(chance):
    return json.dumps({"text": texts(8)(chance), "list": [chance.random(), None]})


BIGINT = Type("bigint", "BIGINT", integers(64))
INTEGER = Type("integer", "INT", integers(32), wider=BIGINT)
DOUBLE = Type("double precision", "DOUBLE", floats(5e-324, 1.7976931348623157e308))
TEXT = Type("text", "STRING", lambda chance: chance.choice(["NULL", "\\N", "\\.", texts(20)(chance), texts(20)(chance)]))
BYTEA = Type("bytea", "BYTES", lambda chance: chance.randbytes(chance.choice([0, 5, 5, 4000])))
PRICE = Type("numeric(10, 2)", "DECIMAL(10, 2)", decimals(10, 2), wider=Type("numeric(24, 2)", "DECIMAL(24, 2)", decimals(24, 2)))
INSTANT = Type("timestamptz", "TIMESTAMP_LTZ(6)", lambda chance: moments(1, 9999)(chance).replace(tzinfo=datetime.UTC))
TYPES = [
    *(BIGINT, INTEGER, DOUBLE, TEXT, BYTEA, PRICE, INSTANT),
    *map(array_of, (INTEGER, TEXT, BYTEA, PRICE, INSTANT)),
    Type("boolean", "BOOLEAN", one_of(True, False)),
    Type("smallint", "SMALLINT", integers(16), wider=INTEGER),
    Type("real", "FLOAT", floats(1e-45, 3.4e38), wider=DOUBLE),
    Type("numeric(38, 10)", "DECIMAL(38, 10)", decimals(38, 10)),
    Type("amount", "DECIMAL(6, 3)", decimals(6, 3)),
    Type("text", "STRING", large_text),
    Type("varchar(12)", "STRING", texts(12), wider=TEXT),
    Type("date", "DATE", lambda chance: moments(1, 9999)(chance).date()),
    Type("time(3)", "TIME(3)", one_of("00:00", "23:59:59.999", "12:34:56.7")),
    Type("timestamp", "TIMESTAMP(6)", moments(1, 9999)),
    as_text("char(6)", texts(6)),
    as_text("numeric", decimals(50, 7)),
    as_text("time", one_of("24:00", "01:02:03.456789")),
    as_text("timetz", one_of("10:00+05:30")),
    as_text("interval", one_of("1 year -2 days 3.5 seconds", "0")),
    as_text("uuid", lambda chance: uuid.UUID(int=chance.getrandbits(128))),
    as_text("json", document),
    as_text("jsonb", document),
    as_text("inet", one_of("192.0.2.1", "2001:db8::/32")),
    as_text("money", one_of("-1234.56", "0")),
    as_text("varbit", one_of("", "10110")),
    as_text("int4range", one_of("[1,5)", "empty")),
    as_text("mood", one_of("sad", "so so")),
]


class PostgresDialect(Dialect):
    types = TYPES
    widen = "ALTER TABLE {table} ALTER COLUMN {column} TYPE {type}"

    def __init__(self, database):
        self.database, self.arguments = database, database.arguments
        database.execute("CREATE TYPE mood AS ENUM ('sad', 'so so')", "CREATE DOMAIN amount AS numeric(6, 3)")

    def connect(self):
        return self.database.connect()

    def crash(self):
        self.database.server.kill()
        self.database.server.start()

"""The column types of MySQL and MariaDB with random values, for ingest_model.py."""

import ipaddress
import json
import uuid

from ingest_model import Dialect, Type, decimals, integers, large_text, moments, one_of, texts

AS_TEXT = "CAST({} AS CHAR)"
LABELS = [f"é{number}" for number in range(300)]


def reals(largest_exponent):
    return lambda chance: (
        round(chance.uniform(1, 9), chance.choice([0, 3, 17]))
        * chance.choice([1, -1])
        * 10.0 ** chance.choice([chance.randint(-18, 18), chance.randint(-largest_exponent, largest_exponent)])
    )


def binaries(longest):
    return lambda chance: bytes(chance.choices(b"\0 a'\\\xff", k=chance.randint(0, longest)))


def words(alphabet):
    return lambda chance: "".join(chance.choices(alphabet + "aB?\\~ ", k=chance.randint(0, 8)))


def times(hours, signs=("",)):
    return lambda chance: (
        f"{chance.choice(signs)}{chance.choice([0, chance.randrange(hours)])}:{chance.randrange(59)}:{chance.uniform(0, 59):.6f}"
    )


def document(chance, depth=0):
    if depth < 3 and chance.random() < 0.6:
        members = {texts(5)(chance): document(chance, depth + 1) for _ in range(chance.randrange(5))}
        return chance.choice([members, list(members.values())])
    scalars = [
        integers(16),
        integers(32),
        integers(64),
        integers(64, False),
        reals(300),
        reals(20),
        texts(200),
        one_of(None, True, False, "\0\x1f\x7f\b/"),
    ]
    return "x" * 70_000 if chance.random() < 0.005 else chance.choice(scalars)(chance)


def ipv6(chance):
    return ":".join(chance.choices(["0", "0", "1", "ffff", "2020"], k=8))


BIGINT = Type("bigint", "BIGINT", integers(64))
INT = Type("int", "INT", integers(32), wider=BIGINT)
TEXT = Type("mediumtext", "STRING", large_text)
COMMON_TYPES = [
    Type("tinyint", "TINYINT", integers(8), wider=INT),
    Type("year", "SMALLINT", one_of(0, 1901, 2024, 2155)),
    Type("smallint", "SMALLINT", integers(16)),
    Type("bit(1)", "BOOLEAN", one_of(0, 1), "{} + 0"),
    Type("tinyint unsigned", "SMALLINT", integers(8, False)),
    Type("mediumint", "INT", integers(24)),
    Type("mediumint unsigned", "INT", integers(24, False)),
    INT,
    Type("int zerofill", "BIGINT", integers(32, False)),
    BIGINT,
    Type("bigint unsigned", "DECIMAL(20, 0)", integers(64, False)),
    Type("bit(13)", "SMALLINT", integers(13, False), "{} + 0"),
    Type("bit(64)", "DECIMAL(20, 0)", integers(64, False), "CAST({} AS UNSIGNED)"),
    Type("float", "FLOAT", reals(37), "CAST({} AS DOUBLE)"),
    Type("float(7,2)", "FLOAT", decimals(6, 2), "CAST({} AS DOUBLE)"),
    Type("double", "DOUBLE", reals(300)),
    Type("decimal(10,2)", "DECIMAL(10, 2)", decimals(10, 2), wider=Type("decimal(22,2)", "DECIMAL(22, 2)", decimals(22, 2))),
    Type("decimal(9,9)", "DECIMAL(9, 9)", decimals(9, 9)),
    Type("decimal(38,0)", "DECIMAL(38, 0)", decimals(38, 0)),
    Type("decimal(65,30)", "STRING", decimals(65, 30), AS_TEXT),
    Type("date", "DATE", lambda chance: moments(1000, 9999)(chance).date()),
    *(Type(f"time({digits})", f"TIME({digits})", times(24), AS_TEXT) for digits in (0, 1, 3)),
    *(Type(f"time({digits})", "STRING", times(839, ("", "-")), AS_TEXT) for digits in (4, 6)),
    *(Type(f"datetime({digits})", f"TIMESTAMP({digits})", moments(1000, 9999)) for digits in (0, 2, 3, 6)),
    *(Type(f"timestamp({digits}) null", f"TIMESTAMP_LTZ({digits})", moments(1970, 2037)) for digits in (0, 5)),
    Type("geometry", "BYTES", one_of(bytes.fromhex("000000000101000000000000000000f03f0000000000000040"))),
    Type("char(5)", "STRING", texts(5)),
    Type("char(100)", "STRING", texts(100)),
    Type("varchar(20)", "STRING", texts(20), wider=TEXT),
    Type("varchar(300) collate utf8mb4_bin", "STRING", texts(300)),
    TEXT,
    Type("varchar(8) charset latin1 collate latin1_german2_ci", "STRING", words("€äß\x81")),
    Type("varchar(8) charset sjis", "STRING", words("表ｱ漢")),
    Type("char(8) charset ujis", "STRING", words("é漢ｱ")),
    *(Type(f"char(8) charset {name}", "STRING", words("†🙂")) for name in ("utf16", "utf16le", "utf32")),
    Type("binary(16)", "BYTES", binaries(16)),
    Type("varbinary(300)", "BYTES", binaries(300)),
    Type("longblob", "BYTES", binaries(1000)),
    Type("enum('z','a')", "STRING", one_of("z", "a"), wider=Type("enum('z','a','m')", "STRING", one_of("a", "m"))),
    Type(f"enum{tuple(LABELS)} charset latin1", "STRING", one_of(*LABELS)),
    Type(f"set{tuple(LABELS[:64])}", "STRING", lambda chance: ",".join(chance.sample(LABELS[:64], chance.choice([0, 1, 30])))),
    Type("json", "STRING", lambda chance: json.dumps(document(chance))),
]
MARIADB_TYPES = [
    Type("uuid", "STRING", lambda chance: str(uuid.UUID(int=chance.getrandbits(128) >> 8 << 8, version=chance.choice([1, 4])))),
    Type("inet4", "STRING", lambda chance: str(ipaddress.IPv4Address(bytes(chance.choices([0, 32, 255], k=4))))),
    Type(
        "inet6", "STRING", lambda chance: chance.choice([ipv6(chance), ipv6(chance), "::ffff:1.2.3.4", "::1.2.3.4", "::1", "::"])
    ),
    Type("text compressed", "STRING", texts(400)),
    Type("varbinary(255) compressed", "BYTES", binaries(255)),
    Type("varchar(8) collate utf8mb4_uca1400_ai_ci", "STRING", texts(8)),
    Type("char(3) collate utf8mb4_nopad_bin", "STRING", texts(3)),
]
MYSQL_TYPES = [Type("varchar(8) charset gb18030", "STRING", words("漢🙂ß"))]


def types_of(source):
    return COMMON_TYPES + (MARIADB_TYPES if source.is_mariadb else MYSQL_TYPES)


class MySqlDialect(Dialect):
    widen = "ALTER TABLE {table} MODIFY {column} {type}"

    def __init__(self, source):
        source.create_database("model")
        self.source, self.arguments, self.types = source, source.arguments("model"), types_of(source)

    def connect(self):
        return self.source.session("model")

    def crash(self):
        self.source.restart()

"""COPY TO STDOUT, cursors and isolation levels send the messages that PostgreSQL sends."""

import random

import psycopg
import pytest

from postgres_port import SYNC, RawClient, bind, describe, execute, failure, parse, query, summary
from twin_shops import TIME_ZONE

AWKWARD = r"""(VALUES (E'a\tb\nc\\d\r\b\f', '', NULL, 'x,y'), ('"q"', '\.', '\N', 'NULL'), ('é|''', ' ', 'a;b', 'N'))
              AS v(a, "b,""c", d, e)"""
ORDERS = "SELECT id, status, total, placed FROM orders ORDER BY id"


def run(text, *values, results=(), rows=0):
    return parse(text) + bind(*values, results=results) + describe() + execute(rows=rows) + SYNC


def queries(*texts):
    return [query(text) for text in texts]


COPY_OPTIONS = [
    *("", "CSV", "CSV HEADER", "BINARY", "WITH (FORMAT binary)", '(FORMAT "binary")', "(HEADER)", "(ENCODING 'UTF8')"),
    r"CSV DELIMITER E'\t'",
    *("(DELIMITER '|', NULL 'NULL')", "WITH DELIMITER AS ';' NULL AS '' CSV QUOTE '''' ESCAPE '\\' FORCE QUOTE *"),
    *("(FORMAT csv, HEADER false, NULL 'N')", "(FORMAT 'csv', FORCE_QUOTE (a, e), HEADER on)"),
]
SCENARIOS = {
    "copy options": queries(*(f"COPY (SELECT * FROM {AWKWARD}) TO STDOUT {options}" for options in COPY_OPTIONS)),
    "copy types": queries(
        *(f"COPY (SELECT * FROM every_type ORDER BY id) TO STDOUT (FORMAT {name})" for name in ("text", "csv", "binary"))
    ),
    "copy forms": queries(
        'COPY shop."Order-Lines" TO STDOUT (FORMAT binary)',
        'copy "Order-Lines" (line, "order") to stdout csv header',
        "COPY /* ( */ (SELECT id, status FROM orders WHERE id = 2) TO STDOUT; SELECT 1",
        r"COPY (SELECT '\.') TO STDOUT CSV",
        "COPY (SELECT * FROM events ORDER BY n) TO STDOUT",
    ),
    "copy extended": [run(f"COPY ({ORDERS}) TO STDOUT BINARY"), parse("COPY orders TO STDOUT", "s") + describe("S", "s") + SYNC],
    "copy errors": queries("COPY nothing TO STDOUT", "COPY orders (nothing) TO STDOUT", "COPY orders TO STDOUT (HEADER, HEADER)"),
    "cursor": queries(
        "DECLARE c CURSOR FOR SELECT 1",
        "BEGIN",
        f"DECLARE c NO SCROLL CURSOR WITHOUT HOLD FOR {ORDERS}",
        'DECLARE "D" INSENSITIVE CURSOR FOR SELECT n FROM events ORDER BY n',
        *("FETCH c", "FETCH 2 FROM c", 'MOVE FORWARD 2497 IN "D"', 'FETCH NEXT "D"', "MOVE c", "FETCH FORWARD 2 c"),
        *("FETCH c", 'FETCH ALL FROM "D"', "MOVE ALL c", "CLOSE c", "FETCH c", "ROLLBACK", 'FETCH "D"'),
    ),
    "held cursor": queries(
        f"DECLARE a CURSOR WITH HOLD FOR {ORDERS}",
        f"BEGIN; DECLARE b CURSOR WITH HOLD FOR {ORDERS}; FETCH b; FETCH a; ROLLBACK",
        f"BEGIN; DECLARE c BINARY CURSOR WITH HOLD FOR {ORDERS}; FETCH c; COMMIT",
        *("FETCH b", "FETCH a", "FETCH 2 c", "DECLARE a CURSOR WITH HOLD FOR SELECT 1", "CLOSE ALL", "FETCH a"),
    ),
    "extended cursor": [
        query("BEGIN"),
        run("DECLARE c CURSOR FOR SELECT * FROM every_type WHERE id >= $1 ORDER BY id", b"1"),
        describe("P", "c") + SYNC,
        run("FETCH 1 FROM c", results=[1]),
        run("FETCH 5 FROM c"),
        run(f"DECLARE d CURSOR FOR {ORDERS}"),
        run("FETCH 3 d", results=[1, 0, 1, 0], rows=2)[: -len(SYNC)] + execute() + SYNC,
        run("MOVE 1 d"),
        execute("d") + SYNC,
    ],
    "cursors and savepoints": queries(
        f"BEGIN; DECLARE a CURSOR FOR {ORDERS}; SAVEPOINT s; DECLARE b CURSOR WITH HOLD FOR {ORDERS}; FETCH a; ROLLBACK TO s",
        *("DECLARE b CURSOR FOR SELECT 1 + 1; FETCH a; FETCH b", "COMMIT", "FETCH b"),
    ),
    "left fetch": [query(f"BEGIN; DECLARE c CURSOR FOR {ORDERS}"), run("FETCH 4 c", rows=1), run("FETCH c"), run("MOVE 9 c")],
    "isolation outlasts the defaults": queries(
        "BEGIN ISOLATION LEVEL REPEATABLE READ; RESET ALL; SHOW transaction_isolation",
        "SET default_transaction_isolation = 'read committed'; SHOW transaction_isolation; COMMIT; SHOW transaction_isolation",
    ),
    "isolation": queries(
        "START TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY; SHOW transaction_isolation",
        "LOCK TABLE orders, events IN ACCESS SHARE MODE; SELECT status FROM orders WHERE id = 2",
        "COMMIT AND CHAIN; SHOW transaction_isolation; COMMIT; SHOW transaction_isolation",
        "BEGIN; SELECT count(*) FROM orders; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
        "ROLLBACK",
        "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL REPEATABLE READ",
        "SHOW transaction_isolation",
        "BEGIN ISOLATION LEVEL READ COMMITTED; SHOW transaction_isolation; COMMIT; SHOW transaction_isolation",
    ),
}


def transcript(shop, steps):
    with RawClient(shop.port) as client:
        client.log_in("shop", shop.user, shop.password, TimeZone=TIME_ZONE)
        return [[one if one[0] in "dH" else summary(*one) for one in client.send(step).until()] for step in steps]


@pytest.mark.parametrize("name", SCENARIOS)
def test_the_transcript_is_that_of_postgres(shops, name):
    steps = SCENARIOS[name]
    for step, ours, theirs in zip(steps, transcript(shops.strom, steps), transcript(shops.oracle, steps), strict=True):
        assert ours == theirs, step


def test_random_text_is_copied_as_postgres_copies_it(shops):
    generator = random.Random(7)
    texts = ["".join(generator.choices("a,;|\"'\\.N \t\n\r\vé", k=generator.randrange(4))) for _ in range(400)]
    for options in COPY_OPTIONS[:-1]:
        copied = []
        for shop in (shops.strom, shops.oracle):
            with shop.connect() as connection:
                statement = f"COPY (SELECT unnest(%s::text[])) TO STDOUT {options}"
                with connection.cursor().copy(statement, [texts]) as rows:
                    copied.append(b"".join(rows))
        assert copied[0] == copied[1], options


@pytest.mark.parametrize("binary", [False, True])
def test_a_named_cursor_of_psycopg_returns_the_typed_rows(shops, binary):
    found = []
    for shop in (shops.strom, shops.oracle):
        with shop.connect(autocommit=False) as connection, connection.cursor("named", binary=binary) as cursor:
            cursor.itersize = 700
            found.append([list(cursor.execute(f"SELECT * FROM {table} ORDER BY 1")) for table in ("every_type", "events")])
    assert found[0] == found[1] and len(found[0][1]) == 2500


def test_an_error_in_the_middle_of_a_copy_ends_it(shops):
    with shops.strom.connect() as connection:
        statement = "COPY (SELECT 1 / (n - 900000) FROM generate_series(1, 1000000) AS s(n)) TO STDOUT"
        with pytest.raises(psycopg.errors.DivisionByZero), connection.cursor().copy(statement) as rows:
            list(rows)
        assert connection.execute("SELECT count(*) FROM orders").fetchone() == (6,)


def test_what_a_forward_reader_cannot_do_is_refused(shops):
    refusals = {
        "COPY orders FROM STDIN": "strom append",
        "COPY orders TO '/tmp/orders'": r"\copy",
        "COPY orders TO STDOUT (FORMAT binary, HEADER)": "no option HEADER",
        "COPY orders TO STDOUT (DELIMITER 'a')": "delimiter",
        "DECLARE c SCROLL CURSOR WITH HOLD FOR SELECT 1": "SCROLL",
        "FETCH PRIOR FROM c": "only moves forward",
        "MOVE -1 c": "only moves forward",
        f"COPY orders TO STDOUT (NULL '{'x' * 65}')": "at most 64 bytes",
        "LOCK orders": "ACCESS SHARE",
    }
    with shops.strom.connect() as connection:
        for text, reason in refusals.items():
            sqlstate, message = failure(connection, text)
            assert sqlstate == "0A000" and reason in message, (text, message)


def test_now_stands_still_in_a_transaction(shops):
    with shops.strom.connect() as connection:
        clocks = "SELECT now(), current_timestamp, localtimestamp, 'now'::timestamptz, clock_timestamp() FROM events LIMIT 1"
        with connection.transaction():
            first, second = (connection.execute(clocks).fetchone() for _ in range(2))
        assert first[:4] == second[:4] and first[0] <= first[4] < second[4] < connection.execute(clocks).fetchone()[0]

"""A query on the port returns what PostgreSQL returns for the same rows, outside UTC, in text and in binary."""

import datetime
import random
import struct
import uuid
from decimal import Decimal

import psycopg
import pytest

from oracle_answers import ZONE, cases, columns_of, compare, differences, table_v
from postgres_port import failure

FIRST_REFUSED = ("", "SELECT 1/0")
OTHER_STYLE = "SET TIME ZONE 'Australia/Lord_Howe'; SET extra_float_digits = 0; SET IntervalStyle = iso_8601"
LONG_ARRAY = str(set(range(3000)))
# The statement, and the text of each parameter. Both servers must infer the same types.
UNTYPED = [
    ("SELECT id FROM v WHERE i = $1 AND x = $2 AND n > $3 AND tz < $4 AND ok = $5", "7", "Hello World", "1.005", "2025-1-1", "t"),
    ("SELECT id FROM v WHERE b IN ($1, $2) OR day BETWEEN $3 AND $4 ORDER BY id", "3", "4", "2024-01-01", "2024-12-31"),
    ("SELECT id FROM v WHERE i = ANY($1) OR x = ANY($2) OR $3 = ANY(ints) ORDER BY id", "{1234,NULL}", '{"a b"}', "3"),
    ("SELECT id FROM v ORDER BY id LIMIT $1 OFFSET $2", "2", "1"),
    ("SELECT $1, $2::int, $3::numeric, $4::timestamptz, $5::text[], $6::jsonb", "a", "1", "1.50", "2024-07-01", "{a}", '{"b":1}'),
    ("SELECT i + $1, $2 * d, n / $3, tz + $4, ts - $5, x || $6 FROM v ORDER BY id", "1", "2", "3", "1 day", "2024-01-01", "!"),
    ("SELECT date_trunc($1, tz), to_char(ts, $2), tz AT TIME ZONE $3 FROM v ORDER BY id", "month", "YYYY", "Asia/Tokyo"),
    ("SELECT substr(x, $1, $2), x LIKE $3, x ~ $4, lower($5), round(n, $6) FROM v ORDER BY id", "2", "3", "H%", "o", "A", "1"),
    ("SELECT coalesce(i, $1), CASE WHEN $2 THEN b ELSE $3 END, nullif(x, $4) FROM v ORDER BY id", "0", "f", "5", ""),
    ("SELECT id FROM v WHERE ($1::int IS NULL OR i = $1) AND ($2::text IS NULL OR x = $2) ORDER BY id", None, None),
    ("SELECT $1::text || x, $2::bigint + 1, $3::numeric * 2, $4::date - 1 FROM v ORDER BY id", None, None, None, None),
    ("SELECT i / $1, count(*), percentile_cont($2) WITHIN GROUP (ORDER BY s) FROM v GROUP BY i / $1 ORDER BY 1", "100", "0.5"),
    ("SELECT id FROM v WHERE bin = $1 OR ints && $2 OR (i, s) > ($3, $4) ORDER BY id", "\\x4142", "{9}", "7", "100"),
    ("SELECT * FROM generate_series($1::date, $2::date, $3), unnest($4::int[]) ORDER BY 1", "2024-3-31", "2024-4-1", "1d", "{1}"),
    ("SELECT id FROM v WHERE id IN (SELECT customer FROM orders WHERE total > $1) UNION SELECT $2 ORDER BY 1", "50", "9"),
    ("SELECT $1::text, id FROM v ORDER BY id", "'); SELECT 1; -- \\ $2"),
    ("SELECT id FROM v WHERE ($1, $2) IN (SELECT i, x FROM v) ORDER BY id", "7", "Hello World"),
    ("SELECT i = ANY($1), x <> ALL($2) FROM v ORDER BY id", LONG_ARRAY, LONG_ARRAY.replace("}", ",Hello World}")),
    ("SELECT id FROM v WHERE i > $1", "seven"),
]
TYPED = [
    *(True, 7, 70_000, 2**40, 2**70, -0.0, 1e-300, float("inf"), "é'\\", b"\x00\xff'", None),
    *(Decimal("-1.50"), Decimal("1e-30"), Decimal("NaN"), Decimal(10) ** 45, uuid.UUID(int=2**127 + 5)),
    *(datetime.date(1, 1, 1), datetime.time(1, 2, 3, 4), datetime.timedelta(days=-3, microseconds=5)),
    *(datetime.datetime(1969, 12, 31, 23, 59, 59, 999_999), datetime.datetime(2024, 10, 27, 0, 30, tzinfo=datetime.UTC)),
    *([1, None], ["a b", '"', "NULL"], [b"\\"], [datetime.date(2024, 2, 29)], [1.5]),
    psycopg.types.json.Jsonb({"b": [1], "a": 2}),
]


@pytest.fixture(scope="module")
def filled(shops):
    shops.admin.strom("sql", "--write", "--database", "shop", ";".join(table_v(is_strom=True)))
    with shops.oracle.connect() as connection:
        for statement in table_v(is_strom=False):
            connection.execute(statement)
    return shops


@pytest.fixture
def both(filled):
    options = f"-c TimeZone={ZONE}"
    with filled.strom.connect(options=options) as strom, filled.oracle.connect(options=options) as oracle:
        yield strom, oracle


def assert_same(connections, queries, binary=False):
    found = []
    for mark, sql in queries:
        answer, own = compare(connections, sql, mark, binary)
        found += own if isinstance(answer, list) else [f"{sql}\n  PostgreSQL refuses it: {answer}"]
    assert not found, "\n".join(found)


def select_lists():
    return [(mark, f"SELECT {items} FROM v ORDER BY id") for mark, items in cases("expressions.sql")]


def valid_queries():
    queries = cases("queries.sql")
    return queries[: queries.index(FIRST_REFUSED)]


def test_expressions(both):
    assert_same(both, select_lists())


def test_the_version_is_15_whichever_the_system_has(both):
    strom, _ = both
    assert strom.execute("SELECT current_setting('server_version_num')::int / 10000").fetchall() == [(15,)]


def test_queries(both):
    assert_same(both, valid_queries())


def test_binary_results(both):
    assert_same(both, [(mark, sql) for mark, sql in select_lists()[::3] if not mark], binary=True)


@pytest.mark.full
@pytest.mark.parametrize("zone", ["UTC", "America/St_Johns", "GMT-05:45"])
def test_everything_in_binary_and_in_other_zones(both, zone):
    for connection in both:
        connection.execute(f"SET TIME ZONE '{zone}'")
    queries = select_lists() + valid_queries()
    assert_same(both, queries)
    assert_same(both, [(mark, sql) for mark, sql in queries if not mark], binary=True)


def test_errors_have_the_same_sqlstate(both):
    found = []
    for _, sql in cases("queries.sql")[len(valid_queries()) :]:
        answer, own = compare(both, sql)
        found += own if isinstance(answer, tuple) else [f"{sql}\n  PostgreSQL accepts it"]
    assert not found, "\n".join(found)


def test_errors_name_the_users_text(both):
    strom, _ = both
    assert failure(strom, "SELECT i / 2, nothing FROM v")[1].startswith('column "nothing" does not exist')
    assert failure(strom, "SELECT * FROM Nothing")[1] == 'relation "nothing" does not exist'
    assert failure(strom, "SELECT 'é',, 1")[1] == "syntax error at or near \",\"\nLINE 1: SELECT 'é',, 1\n" + " " * 19 + "^"


def test_parameters_get_the_same_types(both):
    def answers(connection, sql, values):
        prepared = connection.pgconn.prepare(b"", sql.encode())
        assert not prepared.error_message, (sql, prepared.error_message)
        described = connection.pgconn.describe_prepared(b"")
        types = ("parameters", 0, [described.param_type(i) for i in range(described.nparams)])
        result = columns_of(connection.pgconn.exec_prepared(b"", [None if value is None else value.encode() for value in values]))
        return result if isinstance(result, tuple) else [types, *columns_of(described), *result]

    found = []
    for sql, *values in UNTYPED:
        found += [f"{sql}\n  {own}" for own in differences(*(answers(connection, sql, values) for connection in both))]
    assert not found, "\n".join(found)


@pytest.mark.parametrize("placeholder", ["%t", "%b"])
def test_parameters_of_every_type_come_back(both, placeholder):
    sql = f"SELECT {', '.join([placeholder] * len(TYPED))} FROM v WHERE id < 2"
    for binary in (False, True):
        ours, theirs = (columns_of(connection.execute(sql, TYPED, binary=binary).pgresult) for connection in both)
        assert not differences(ours, theirs)


@pytest.mark.parametrize("binary", [False, True])
def test_keys_and_scans_return_the_same_bytes(both, binary):
    by_key = [("", f"SELECT * FROM {table} WHERE id = {key}") for table in ("v", "every_type") for key in (1, 2)]
    assert_same(both, by_key + [(mark, sql.replace("id =", "id + 0 =")) for mark, sql in by_key], binary)
    for sql in ("SELECT * FROM v WHERE id = 1", "SELECT *, n + 1, n::numeric(5, 1) FROM v"):
        described = [connection.execute(sql).description for connection in both]
        ours, theirs = ([(own.precision, own.scale) for own in columns if own.type_code == 1700] for columns in described)
        assert ours == theirs


@pytest.mark.parametrize("settings", ["", OTHER_STYLE])
def test_random_values_are_written_alike(both, settings):
    """PostgreSQL and Strom decode the same binary arrays, and write them as text."""
    generator = random.Random(len(settings))

    def signed(bits):
        return generator.getrandbits(generator.randint(1, bits)) * generator.choice([1, -1])

    makers = {
        (700, 1021): lambda: generator.choice([generator.randbytes(4), struct.pack("!f", signed(40))]),
        (701, 1022): lambda: generator.choice([generator.randbytes(8), struct.pack("!d", signed(70))]),
        (1082, 1182): lambda: struct.pack("!i", signed(21)),
        (1114, 1115): lambda: struct.pack("!q", signed(57)),
        (1184, 1185): lambda: struct.pack("!q", signed(57)),
        (1186, 1187): lambda: struct.pack("!qii", signed(50), signed(12), signed(12)),
    }
    arrays = []
    for (element, _), make in makers.items():
        values = [make() for _ in range(300)]
        arrays.append(struct.pack("!5i", 1, 0, element, len(values), 1) + b"".join(struct.pack("!i", len(v)) + v for v in values))
    sql = f"SELECT {', '.join(f'unnest(${i + 1})' for i in range(len(arrays)))}".encode()
    answers = []
    for connection in both:
        connection.execute(settings)
        answers.append(columns_of(connection.pgconn.exec_params(sql, arrays, [array for _, array in makers], [1] * len(arrays))))
    assert all(isinstance(answer, list) for answer in answers), answers
    for (_, _, ours), (_, _, theirs) in zip(*answers, strict=True):
        assert [pair for pair in zip(ours, theirs, strict=True) if pair[0] != pair[1]] == []


@pytest.mark.parametrize("binary", [False, True])
def test_random_cells_have_the_same_bytes(both, binary):
    generator = random.Random(binary)

    def row(number):
        digits = generator.getrandbits(generator.randint(1, 56)) * generator.choice([1, -1, 100, -100])
        digits = digits // 10**4 * 10 ** (number % 5)
        text = "".join(generator.choices("abcdefghijklmnop\x01\x7f" * 4 + "é", k=generator.randint(0, 20)))
        return f"({number}, {digits}, '{text}')" if number % 10 else f"({number}, NULL, NULL)"

    scales = ", ".join(f"(n * 1e-{scale})::numeric(38, {scale})" for scale in (0, 1, 2, 3, 4, 7, 16, 17))
    rows = ", ".join(row(number) for number in range(400))
    assert_same(both, [("", f"SELECT i, n, n::float8, t, {scales} FROM (VALUES {rows}) r(i, n, t) ORDER BY i")], binary)


def test_values_that_postgres_lacks(filled, both):
    strom, _ = both
    statements = [
        "CREATE TABLE odd (id INT PRIMARY KEY, note STRING, fine TIMESTAMP(9), grid ARRAY<ARRAY<INT>>, "
        "sale ROW<price DECIMAL(5, 2), paid TIMESTAMP_LTZ(3)>, tags MAP<INT, STRING>)",
        "INSERT INTO odd VALUES (1, 'a' || chr(0), '2024-12-31 23:59:59.999999999'::TIMESTAMP_NS, [[1], [2, NULL]], "
        "{'price': 1.50, 'paid': TIMESTAMPTZ '2024-07-01 10:00:00+00'}, MAP {1: 'x'})",
        "CREATE VIEW halves AS SELECT id / 2 AS half, 'a_' LIKE 'a\\_' AS escapes FROM odd",
    ]
    filled.admin.strom("sql", "--write", "--database", "shop", ";".join(statements))
    sale = '{"price":1.50,"paid":"2024-07-01T12:00:00+02:00"}'
    expected = ["1", "a\ufffd", "2024-12-31 23:59:59.999999", "[[1],[2,null]]", sale, '{"1":"x"}']
    for condition in ("id = 1", "id < 2"):
        row = columns_of(strom.pgconn.exec_(f"SELECT * FROM odd WHERE {condition}".encode()))
        assert [values[0].decode() for _, _, values in row] == expected
    parts = "date_trunc('day', fine)::text, (sale).price / 4, sale.price, tags->>'1', grid[2][1]"
    row = strom.execute(f"SELECT {parts} FROM odd").fetchone()
    assert row == ("2024-12-31 00:00:00", Decimal("0.375"), Decimal("1.50"), "x", 2)
    # A stored view keeps the meaning that it has in DuckDB's dialect.
    assert strom.execute("SELECT * FROM halves").fetchall() == [(0.5, False)]


def test_duckdbs_additions_keep_postgres_operators(both):
    strom, _ = both
    queries = {
        "FROM orders SELECT status, max(id) / 4 GROUP BY ALL ORDER BY ALL": [("new", 1), ("paid", 1)],
        "SELECT * EXCLUDE (placed, total, status) FROM orders QUALIFY rank() OVER (ORDER BY id DESC) = 1": [(6, 1)],
        "SELECT arg_max(id, total) / 4, median(id), list_transform([7, 9], lambda n: n / 2) FROM orders": [(1, 3.5, [3, 4])],
        "SELECT avg(id * 2)::text::numeric FROM orders GROUP BY id / 4 ORDER BY ALL": [(4,), (10,)],
        "SELECT id / 2 AS half, half + 1, {'a': id} FROM orders WHERE id > 5": [(3, 4, {"a": 6})],
        "SELECT count(*), max(__offset) / 2 FROM events WHERE __offset < 4 AND __bucket = 0": [(4, 1)],
        'SELECT count(*) FROM "orders$changelog", range(2)': [(12,)],
        "SELECT 170141183460469231731687303715884105727::hugeint IS NULL, 1::hugeint": [(False, 1)],
    }
    assert {sql: strom.execute(sql).fetchall() for sql in queries} == queries
    assert strom.execute("DESCRIBE orders").fetchone()[:2] == ("id", "BIGINT")
    plan = strom.execute("EXPLAIN (ANALYZE, COSTS off) SELECT avg(total) FROM orders")
    assert plan.description[0].name == "QUERY PLAN" and len(plan.fetchall()) > 5


def test_nested_values_that_arrive_as_json_come_with_a_warning(both):
    strom, _ = both
    notices = []
    strom.add_notice_handler(lambda notice: notices.append(notice.message_primary))
    assert strom.execute("SELECT json_agg(ints), array_to_json(array_agg(o)) IS NULL FROM v, orders o").fetchone()
    assert notices == []
    assert strom.execute("SELECT array_agg(ints) FROM v WHERE id = 1").fetchall() == [([[1, 2, 3]],)]
    assert strom.execute("SELECT r FROM (SELECT o AS r FROM (SELECT 1 AS a) o) s").fetchall() == [({"a": 1},)]
    assert ["json_agg()" in notices[0], "json_build_object()" in notices[1]] == [True, True]


@pytest.mark.parametrize(
    "item", ["regexp_match('a1', '(.*?)([0-9]+)')", "'i' COLLATE \"tr\"", "nullif(floor(random() * 2), (SELECT 1))"]
)
def test_an_answer_that_may_differ_comes_with_a_warning(both, item):
    strom, _ = both
    notices = []
    strom.add_notice_handler(lambda notice: notices.append(notice.severity))
    assert len(strom.execute(f"SELECT {item}").fetchall()) == 1
    assert notices == ["WARNING"]


def test_what_has_no_translation_is_refused(both):
    strom, _ = both
    refused = {
        "SELECT id FROM v ORDER BY id FETCH FIRST 1 ROW WITH TIES": "0A000",
        "SELECT '{{1},{2}}'::int[]": "0A000",
        "SELECT B'01'": "0A000",
        "SELECT extract(year FROM date 'infinity')": "0A000",
        "SELECT json_object('{a}', '{1}')": "0A000",
        "SELECT DISTINCT ON (ok) ok, unnest(ints) FROM v": "0A000",
        "SELECT DISTINCT ON (ok) ok, unnest(ints) + 1 FROM v": "0A000",
        """SELECT * FROM json_to_record('{"a": "abc"}') r(a varchar(2))""": "22001",
        "SELECT exp(1e4)": "22003",
        "SELECT to_char(tz, 'TZ') FROM v": "0A000",
        "SELECT x ~ '(l)\\1' FROM v": "2201B",
        "SELECT 1e30 / 7 + i > 0 FROM v": "22003",
        "SELECT * FROM v FOR UPDATE": "25006",
        "WITH gone AS (DELETE FROM v RETURNING id) SELECT * FROM gone": "25006",
        "SELECT * FROM read_text('/etc/hostname')": "42501",
        "SELECT strom_pg('divide', '1')": "42883",
        "SELECT " + "(" * 5000 + "1" + ")" * 5000: "54001",
        "SELECT " + "NOT " * 5000 + "true": "54001",
        "SELECT " + "sqrt(" * 100 + "d" + ")" * 100 + " FROM v": "54001",
    }
    assert {sql[:80]: failure(strom, sql)[0] for sql in refused} == {sql[:80]: state for sql, state in refused.items()}


@pytest.mark.parametrize("ending", ["", "t", "t(", "t AS", "t AS (", "t AS (SELECT 1),", "t AS (SELECT * FROM"])
def test_an_unfinished_recursive_query_is_a_syntax_error(both, ending):
    for connection in both:
        with pytest.raises(psycopg.errors.SyntaxError):
            connection.execute(f"WITH RECURSIVE {ending}")

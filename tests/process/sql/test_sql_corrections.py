"""What DuckDB computes or exports wrongly is right, or an error, in `strom sql`, over HTTP and in stored views."""

import random

import pytest

import cli
import postgres
import sql
from application_api import call, rows_of
from cut_tables import interfaces
from http_api import Api
from key_interfaces import connect, flight_client, listeners
from server import Server

# In each of these, the two intervals give different values.
PAIRS = [
    "SELECT d + {a}, d + {b} FROM t",
    "SELECT {a} + d::TIMESTAMPTZ, {b} + d::TIMESTAMPTZ FROM t",
    "SELECT max(d + 59 - {a}), max(d + 59 - {b}) FROM t",
    "SELECT max(d + n * {a}), max(d + n * {b}) FROM t",
    "SELECT max(d + {a} / n), max(d + {b} / n) FROM t",
    "SELECT max(d + (to_hours(n) + {a})), max(d + (to_hours(n) + {b})) FROM t",
    "SELECT max(d + {a}) OVER (), max(d + {b}) OVER () FROM t",
    "SELECT d + CASE WHEN n = 1 THEN {a} END, d + CASE WHEN n = 1 THEN {b} END FROM t",
    "SELECT date_add(d, {a}), date_add(d, {b}) FROM t GROUP BY 1, 2",
    "SELECT time_bucket({a}, d), time_bucket({b}, d) FROM t",
    "SELECT generate_series(d, d + 70, {a}), generate_series(d, d + 70, {b}) FROM t",
    "SELECT count(*) FILTER (d + 29 > DATE '2025-03-31' - {a}), count(*) FILTER (d + 29 > DATE '2025-03-31' - {b}) FROM t",
    "WITH s AS (SELECT d + {a} AS x, d + {b} AS y FROM t) SELECT p.x, q.y FROM s p, s q",
]
SPELLINGS = [("INTERVAL '1 month'", "INTERVAL '30 days'"), ("INTERVAL 1 MONTH", "to_days(30)")]
LARGEST = "340282366920938463463374607431768211455::UHUGEINT"
INEXACT = [LARGEST, "TIMETZ '10:00:00+02'", "to_hours(3000000)", "-to_hours(3000000)", "1::VARIANT", "1::BIGNUM", "'1'::BIT"]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("corrections")).with_options(listeners()) as made:
        script = """CREATE TABLE t (d DATE, n INT, value BYTES); INSERT INTO t VALUES ('2025-01-31', 1, '{"url": "x"}'::BLOB)"""
        sql.rows(made.start(), "--write", script)
        yield made


def as_text(query):
    return f"SELECT a::VARCHAR AS a, b::VARCHAR AS b FROM ({query}) AS q(a, b)"


def over_http(server, text):
    status, document = Api(server).sql(text)
    return [tuple(row) for row in document["rows"]] if status == 200 else str(document)


@pytest.mark.parametrize(("month", "days"), SPELLINGS)
def test_equally_long_intervals_stay_apart(server, month, days):
    views = ";".join(f"CREATE OR REPLACE VIEW v{i} AS {as_text(one.format(a=month, b=days))}" for i, one in enumerate(PAIRS))
    sql.rows(server, "--write", views)
    with connect(server) as port:
        for i, pair in enumerate(PAIRS):
            alone = tuple(over_http(server, as_text(pair.format(a=one, b=one)))[0][0] for one in (month, days))
            assert alone[0] != alone[1], pair
            text = as_text(pair.format(a=month, b=days))
            assert over_http(server, text) == port.execute(f"SELECT * FROM v{i}").fetchall() == [alone], pair
            if i % 4 == 3:
                assert sql.values(server, text) == [alone], pair


def test_a_month_and_thirty_days_differ_on_every_interface(server):
    text = "SELECT day(d + INTERVAL 1 MONTH) AS a, day(d + INTERVAL 30 DAY) AS b FROM t"
    with interfaces(server) as site:
        assert [run(text) for run in site if run.__name__ != "port"] == [[(28, 2)]] * 4
        days = "SELECT extract(day FROM d + interval '1 month')::int, extract(day FROM d + interval '30 days')::int FROM t"
        assert site.port(days) == [(28, 2)]


def test_the_greatest_interval_is_the_longest(server):
    day, hours = "INTERVAL '1 day'", "INTERVAL '25 hours'"
    calls = [f"greatest({day}, {hours})", f"greatest({day}, '25 hours', NULL)", f"greatest('25 hours', {day})"]
    calls += [f"least({hours}, INTERVAL '1 month', '2 days')", "greatest('a', 'b')", "least(NULL, 2, 1)"]
    items = ", ".join(f"{call}::VARCHAR" for call in calls)
    assert sql.values(server, f"SELECT {items}") == [("25:00:00",) * 4 + ("b", "1")]


def test_intervals_without_a_type_stay_apart(server):
    buckets = "SELECT time_bucket({}, d)::VARCHAR AS a, time_bucket({}, d)::VARCHAR AS b FROM t"
    for pair in (["1 month", "30 days"], ["1 quarter", "90 days"], ["1 month", "720:00:00"]):
        found = rows_of(Api(server), buckets.format("?", "?"), pair) + rows_of(Api(server), buckets.format(*map(repr, pair)))
        assert found[0] == found[1] and found[0]["a"] != found[0]["b"], pair


def test_settings_of_arithmetic_apply_or_fail(server):
    assert sql.values(server, "SET error_on_division_by_zero = false; SELECT to_days(n) / 0 FROM t") == [(None,)]
    persian = "SET Calendar = 'persian'; {} SELECT (d::TIMESTAMPTZ + INTERVAL 1 MONTH)::DATE::VARCHAR FROM t"
    assert "run RESET Calendar" in cli.failure(server, "sql", persian.format(""))
    assert sql.values(server, persian.format("RESET Calendar;")) == [("2025-02-28",)]


def test_a_sessions_own_objects_and_settings_count(server):
    script = """CREATE MACRO next(d, n) AS d + CASE WHEN n = 1 THEN INTERVAL 1 MONTH END;
                SET disabled_optimizers = 'top_n';
                CREATE TEMP TABLE r AS SELECT next(d, n) a, d + CASE WHEN n = 1 THEN INTERVAL 30 DAY END b FROM t;
                SELECT a::DATE::VARCHAR a, b::DATE::VARCHAR b, current_setting('disabled_optimizers') s FROM r"""
    assert sql.values(server, script)[-1] == ("2025-02-28", "2025-03-02", "top_n")


@pytest.mark.parametrize("zone", ["UTC", "Europe/Berlin", "Australia/Lord_Howe"])
def test_arithmetic_with_intervals_is_that_of_postgres(server, zone):
    generator = random.Random(zone)
    days = ["2025-01-31", "2024-02-29", "2025-03-01", "2025-03-29", "2025-09-26", "2025-10-25", "2025-10-26", "2025-04-05"]

    def interval():
        months, whole, seconds = (generator.choice([0, 1, -1, generator.randint(-n, n)]) for n in (40, 70, 200_000))
        return f"INTERVAL '{months} months {whole} days {seconds} seconds'"

    def row(i):
        time = f"{generator.choice(days)} {generator.choice([0, 1, 15, 23]):02}:30:00+00"
        return f"({i}, TIMESTAMPTZ '{time}', {interval()}, CAST({generator.uniform(0.1, 9):.3f} AS DOUBLE PRECISION))"

    sums = [
        "z + v",
        "z - v",
        "v + z",
        "z::TIMESTAMP - v",
        "z::DATE + v",
        "z + v * f",
        "z + v / f",
        "z + i * v",
        "z + (v - 2 * v)",
    ]
    items = ", ".join(f"round(extract(epoch FROM {one}) * 1000)::BIGINT AS c{i}" for i, one in enumerate(sums))
    text = f"SELECT {items} FROM (VALUES {', '.join(map(row, range(300)))}) AS s(i, z, v, f) ORDER BY i"
    with postgres.Postgres() as oracle:
        database = oracle.start().database("times")
        database.execute(f"ALTER DATABASE times SET TimeZone = '{zone}'")
        expected = database.execute(text)
    assert sql.values(server, f"SET TimeZone = '{zone}'; {text}") == expected


def test_nulls_infinities_and_overflows(server):
    items = [
        "NULL::DATE + to_days(n)",
        "d + NULL::INTERVAL",
        "'infinity'::DATE - to_months(n)",
        "'-infinity'::TIMESTAMPTZ + to_days(n)",
    ]
    text = ", ".join(f"({item})::VARCHAR" for item in items)
    assert over_http(server, f"SELECT {text} FROM t") == [(None, None, "infinity", "-infinity")]
    for item in ("d + to_years(300000)", "to_days(2000000000) * 2", "to_days(n) * 'nan'::DOUBLE"):
        assert "out of range" in over_http(server, f"SELECT {item} FROM t")
    assert "Division by zero" in over_http(server, "SELECT to_days(n) / 0 FROM t")


@pytest.mark.parametrize("value", INEXACT)
def test_a_value_that_arrow_would_change_is_an_error(server, value):
    assert "cast it to VARCHAR" in cli.failure(server, "sql", f"SELECT {value}")
    shapes = [f"[{{'a': {value}}}]", f"MAP {{1: {value}}}", f"array_value(NULL, {value})"]
    pivot = f"PIVOT (SELECT 1 AS k, {value} AS v) ON k USING first(v)"
    for text in (*(f"SELECT {shape} FROM t" for shape in shapes), pivot):
        assert "cast it to VARCHAR" in over_http(server, text), text
        assert "cast it to VARCHAR" in call(Api(server), "/api/v2/sql", {"sql": text}, 400), text


@pytest.mark.parametrize(
    "form",
    [
        "PREPARE p AS SELECT range AS n, [{value}] AS v FROM range($1); EXECUTE p({count})",
        "CREATE TEMP TABLE x (n INT, v INTERVAL[]);"
        "INSERT INTO temp.x SELECT range, [{value}] FROM range({count}) RETURNING n, v",
    ],
)
def test_the_intervals_of_a_statement_that_is_not_a_query_are_exact_too(server, form):
    for count in (0, 16384, 20_000):
        plain = sql.values(server, f"SELECT range AS n, [to_hours(range)] AS v FROM range({count})")
        assert sql.values(server, form.format(value="to_hours(range)", count=count)) == plain
    for hours in (3_000_000, -640_511_948):
        late = form.format(value=f"to_hours(if(range = 19999, {hours}, 1))", count=20_000)
        assert "cast it to VARCHAR" in cli.failure(server, "sql", late)


def test_the_other_values_of_those_types_keep_their_names_and_order(server):
    text = "SELECT range::UHUGEINT AS a, to_hours(range) AS a, TIMETZ '10:00:00+00', 1 + 1 FROM range(5000) ORDER BY 1 DESC -- x"
    lines = cli.strom(server, "sql", "--output", "csv", text).splitlines()
    assert lines[0].startswith("a,a,") and lines[0].endswith(",(1 + 1)")
    assert [int(line.split(",")[0]) for line in lines[1:]] == list(range(4999, -1, -1))
    removed = "SELECT v FROM (SELECT range AS n, [to_hours(range * 3000000)] AS v FROM range(9)) WHERE len(v) + n = 1"
    assert len(sql.rows(server, removed)) == 1


@pytest.mark.parametrize("item", ["(value::JSON)->>'url'", "CAST(value AS JSON)", "(decode(value)::JSON).url, value[1:]::json"])
def test_bytes_cannot_be_cast_to_json(server, item):
    assert "decode(value)" in over_http(server, f"SELECT {item} FROM t")
    assert "decode(value)" in cli.failure(server, "sql", "--write", f"CREATE VIEW urls AS SELECT {item} FROM t")
    assert sql.values(server, "SELECT (decode(value)::JSON)->>'url' , (NULL::JSON)->>'a' FROM t") == [("x", None)]


def test_hidden_names_of_columns_that_differ_in_case_warn(server):
    sql.create(server, "twins", ["id INT", "ID INT"])
    hidden = [
        "CREATE MACRO other(r) AS r.ID; SELECT other(twins) FROM twins",
        "SELECT COLUMNS(['I' || 'D']) FROM twins",
        "FROM twins NATURAL JOIN (SELECT 1 AS ID)",
    ]
    for text in hidden:
        assert cli.run(server, "sql", text).stderr.count("takes the first for either name; the other is") == 1, text
    with flight_client(server) as (_, flight):  # Its clients may hide warnings.
        assert all("takes the first for either name" in flight(text)["error"] for text in hidden[1:])
        assert flight("SELECT id, ID_1 FROM twins")["rows"] == []
    assert sql.rows(server, "SELECT id, ID_1, COLUMNS(* EXCLUDE (id)) FROM twins") == []


@pytest.mark.parametrize("setting", ["integer_division = true", "default_order = 'DESC'", "default_collation = 'nocase'"])
def test_a_setting_that_would_change_a_view_is_an_error(server, setting):
    halves = "SELECT list(range / 2 ORDER BY range) AS l FROM t, (VALUES (1), (2)) AS s(range) WHERE 'a' <> 'A'"
    sql.rows(server, "--write", f"CREATE OR REPLACE VIEW halves AS {halves}; CREATE OR REPLACE VIEW plain AS SELECT n FROM t")
    remedy = f"RESET {setting.split()[0]}"
    assert f"run {remedy}" in cli.failure(server, "sql", f"SET {setting}; FROM halves")
    assert sql.values(server, f"SET {setting}; FROM plain") == [(1,)]
    assert sql.values(server, f"SET {setting}; {remedy}; FROM halves") == [([0.5, 1.0],)]


def test_the_port_does_not_round_text_to_compare_it_with_a_number(server):
    tests = (
        "x = 10, x < 10, 10 > x, x IN (9, 10), x = 9.5, '9.5'::text = 10, big = 9223372036854775807, x = ANY(ARRAY(SELECT 10))"
    )
    with connect(server) as port:
        found = port.execute(f"SELECT {tests} FROM (VALUES ('9.5', '9223372036854775807')) AS s(x, big)").fetchone()
        for join in ("JOIN (SELECT 10) b(k) USING (k)", "NATURAL JOIN (SELECT 10) b(k)"):
            assert port.execute(f"SELECT a.k FROM (VALUES ('9.5'), ('10')) a(k) {join}").fetchall() == [("10",)]
        marked = "SELECT o.__offset, row_to_json(o) IS NULL FROM (VALUES (1), (2)) a(k) LEFT JOIN t o ON n = k ORDER BY k"
        assert port.execute(marked).fetchall() == [(0, False), (None, True)]
    assert found == (False, True, True, False, True, False, True, False)

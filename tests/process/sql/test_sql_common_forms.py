"""SQL takes the common forms of types and values, and says what it has changed or will lose."""

import json
import re
import shlex

import pytest

import cli
import sql
from server import Server


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("forms")).with_options({"max.partition.num": "20"}) as started:
        yield started.start()


def warned(server, script):
    """Returns the last row of the script, and its warnings."""
    done = cli.run(server, "sql", "--write", "--output", "json", script)
    assert done.returncode == 0, done.stderr
    return tuple(json.loads(done.stdout.splitlines()[-1]).values()) if done.stdout else None, done.stderr


def refused(server, statement):
    return cli.failure(server, "sql", "--write", statement)


def properties(server, table):
    return json.loads(cli.strom(server, "table", "info", table, "--output", "json"))["properties"]


def test_unnamed_fields_match_by_position(server):
    row, _ = warned(server, """CREATE TABLE structs (s STRUCT(a INT, b VARCHAR), l STRUCT(x INT, y STRUCT(z INT, w INT))[]);
        INSERT INTO structs VALUES (ROW(1, 'x'), [(2, (3, 4))]); FROM structs""")
    assert row == ({"a": 1, "b": "x"}, [{"x": 2, "y": {"z": 3, "w": 4}}])
    assert "expected 2 fields" in refused(server, "INSERT INTO structs (s) VALUES (ROW(1, 'x', 2))")


def test_types_that_strom_lacks_keep_their_values(server):
    row, said = warned(server, """CREATE TABLE kinds (u UUID, j JSON, i INTERVAL, v FLOAT[3], n UBIGINT);
        INSERT INTO kinds VALUES ('a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::UUID, '{"a": 1}'::JSON, INTERVAL 90 MINUTES,
                                  [1, 2, 0.5]::FLOAT[3], 18446744073709551615::UBIGINT);
        SELECT u, j->>'a', i::INTERVAL = INTERVAL 90 MINUTES, v, n::VARCHAR FROM kinds""")
    assert row == ("a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "1", True, [1.0, 2.0, 0.5], "18446744073709551615")
    for warning in ["UUID is stored as STRING", "INTERVAL is stored as STRING", "ARRAY of any length"]:
        assert warning in said


def test_intervals_and_rounded_numbers_are_those_of_duckdb(server):
    row, said = warned(server, """SELECT setseed(0.5); CREATE TEMP TABLE given AS SELECT range AS id,
            to_months((random() * 60 - 30)::INT) + to_days(range % 5 - 2)
                + to_microseconds((range % 3 - 1) * range * 250_001) AS i,
            ((random() - 0.5) * 200)::DECIMAL(8, 3) * 1.07 AS d, (range - 500) * 0.005 AS tie FROM range(1000);
        CREATE TABLE computed (id INT PRIMARY KEY, i INTERVAL, d DECIMAL(8, 2), tie DECIMAL(8, 2), f FLOAT);
        INSERT INTO computed SELECT *, id / 3 FROM given;
        SELECT count(*) FROM computed c JOIN given g USING (id) WHERE c.i = g.i::VARCHAR AND c.d = g.d::DECIMAL(8, 2)
            AND c.tie = g.tie::DECIMAL(8, 2) AND c.f = (id / 3)::FLOAT""")
    assert row == (1000,)
    assert re.findall(r"column (\w+) is .* lose their last digits", said) == ["d", "tie", "f"]


def test_the_current_time_fits_any_timestamp_but_a_key_is_not_rounded(server):
    row, _ = warned(server, """CREATE TABLE times (a TIMESTAMP, b TIMESTAMP(3), c TIMESTAMP_LTZ(0));
        INSERT INTO times SELECT t, t, t FROM (SELECT TIMESTAMPTZ '2030-01-02 03:04:05.678901+01' AS t);
        INSERT INTO times VALUES (now(), now(), current_timestamp);
        SELECT a::VARCHAR, b::VARCHAR, c::VARCHAR FROM times WHERE a = '2030-01-02 02:04:05.678901'""")
    assert row == ("2030-01-02 02:04:05.678901", "2030-01-02 02:04:05.678", "2030-01-02 02:04:05+00")
    assert "cast it" in refused(server, "SET TimeZone = 'Asia/Tokyo'; INSERT INTO times (a) VALUES (now())")
    warned(server, "CREATE TABLE prices (p DECIMAL(5, 2) PRIMARY KEY)")
    assert "no rows were written" in refused(server, "INSERT INTO prices VALUES (1.25 * 1.1)")


def test_a_time_transform_partitions_the_lake(server):
    _, said = warned(server, """CREATE TABLE visits (TS TIMESTAMP, exact TIMESTAMP_NS[]) PARTITIONED BY (days(ts));
        INSERT INTO visits (ts) VALUES ('2030-01-01 10:00:00'), ('2030-01-02 10:00:00')""")
    assert "which is therefore enabled" in said
    assert "Iceberg keeps only microseconds of column 'exact'" in said
    assert properties(server, "visits")["table.datalake.partition-by"] == "day(TS)"
    cli.strom(server, "lake", "sync", "visits")
    assert sql.values(server, 'SELECT count(*) FROM "visits$lake"') == [(2,)]
    assert "microseconds of column 'later'" in warned(server, "ALTER TABLE visits ADD later TIMESTAMP_NS")[1]
    assert "microseconds of column 'x'" in cli.run(server, "table", "alter", "visits", "--add-column", "x TIMESTAMP(9)").stderr


def test_a_statement_creates_all_its_partitions_or_none(server):
    warned(server, "CREATE TABLE cities (city STRING) PARTITIONED BY (city); INSERT INTO cities VALUES ('0'), ('Oslo')")
    assert "need 19 new partitions" in refused(server, "INSERT INTO cities SELECT range FROM range(20)")
    assert len(json.loads(cli.strom(server, "partition", "list", "cities", "--output", "json"))) == 2
    advice = re.search(r"regexp_replace\(.*\)", refused(server, "INSERT INTO cities VALUES ('New York')"))[0]
    row, _ = warned(server, f"""INSERT INTO cities SELECT {advice} FROM (VALUES ('New York')) v(value);
        INSERT INTO cities SELECT range FROM range(18); SELECT count(DISTINCT city), bool_or(city = 'New_York') FROM cities""")
    assert row == (20, True)


def test_a_new_table_reports_its_expiry_and_duplicate_keys(server, tmp_path):
    (tmp_path / "keys.csv").write_text("k,p\n" + "".join(f"{n % 2},a\n" for n in range(10)))
    from_file = ["--from", tmp_path / "keys.csv"]
    row, said = warned(server, "CREATE TABLE twice (PRIMARY KEY (k)) AS SELECT range % 2 AS k FROM range(10)")
    assert row == (10,)
    assert said == "warning: the 10 rows have duplicate primary keys, so fluss.twice keeps only 2 of them, one per key\n"
    said = cli.run(server, "table", "create", "loaded", *from_file, "--primary-key", "k,p", "--partition-by", "p").stderr
    assert "keeps only 2 of them" in said
    assert "expire" not in said
    from_file += ["--set", "table.log.ttl=7d"]
    for table, said in [("logged", warned(server, "CREATE TABLE logged WITH ('table.log.ttl' = '7d') AS SELECT 1 AS n")[1]),
                        ("filed", cli.run(server, "table", "create", "filed", *from_file).stderr)]:
        assert f"the rows of fluss.{table} expire after 7 d" in said
        cli.strom(server, *shlex.split(re.search("`strom (.*)`", said)[1]))
        assert properties(server, table)["table.log.ttl"] == "0ms"
    assert warned(server, """CREATE TABLE once (PRIMARY KEY (range)) AS FROM range(10);
        CREATE TABLE kept WITH ('table.log.ttl' = '0ms') AS FROM range(10)""")[1] == ""

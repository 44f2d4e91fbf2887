"""`strom sql --write`: what each statement stores, and that a refused one stores nothing."""

import json
import os
import pathlib
import random
import re
import signal
import subprocess

import pytest

import cli
import lake
import sql
from harness import poll
from rows import Table
from secured import SECURED, User, make_secrets, start
from server import BINARY, Server


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("writes")).with_options({"netty.server.max-request-size": "20mb"}) as started:
        yield started.start()


def run(server, script):
    """Returns the rows and counts of all statements."""
    return sql.values(server, "--write", script)


def refused(server, statement, *arguments):
    return cli.failure(server, "sql", "--write", statement, *arguments)


def stored(server, table):
    return sorted((tuple(row.values()) for row in cli.scan(server, table)), key=str)


def test_create_table_takes_keys_buckets_and_options(server):
    run(server, """CREATE DATABASE Shop COMMENT 'a shop'; CREATE SCHEMA IF NOT EXISTS shop;
        CREATE TABLE SHOP.items (id BIGINT, day STRING, line INT, "Unit price" NUMERIC(8, 2) NOT NULL COMMENT 'it''s net',
                                 tags TEXT[], at TIMESTAMPTZ, m MAP<STRING, ROW<x INT>>, PRIMARY KEY (ID, day, line) NOT ENFORCED)
        COMMENT 'sold' PARTITIONED BY (day) DISTRIBUTED BY (id) INTO 3 BUCKETS WITH ('table.log.ttl' = '30d');
        CREATE TABLE IF NOT EXISTS shop.ITEMS (other INT)""")
    info = cli.strom(server, "table", "info", "Shop.items")
    for expected in [r"Unit price +DECIMAL\(8, 2\) NOT NULL +it's net", "ARRAY<STRING>", r"TIMESTAMP_LTZ\(6\)",
                     "primary key +id, day, line", "buckets +3", "table.log.ttl.*30d", "sold"]:
        assert re.search(expected, info), info
    assert "already exists" in refused(server, "CREATE TABLE shop.items (a INT)")
    assert "still has tables" in refused(server, "DROP DATABASE shop")
    run(server, "DROP SCHEMA shop CASCADE; DROP DATABASE IF EXISTS shop; DROP TABLE IF EXISTS shop.items")
    assert "Shop" not in cli.strom(server, "database", "list")


def test_insert_in_all_its_forms(server):
    assert run(server, """CREATE TABLE events (id INT, name VARCHAR, day DATE) PARTITIONED BY (day);
        INSERT INTO events VALUES (1, 'a', '2030-01-01'), ('2', upper('b'), DATE '2030-01-02'), (1 + 2, DEFAULT, '2030-01-01');
        INSERT INTO events (day, ID) SELECT DATE '2030-01-03', 4;
        INSERT INTO fluss.events BY NAME SELECT '2030-01-03' AS day, 5 AS id;
        WITH one AS (SELECT 6 AS n) INSERT INTO events (WITH two AS (FROM one) SELECT n, n, '2030-01-03' FROM two);
        INSERT INTO events FROM events WHERE false""") == [(3,), (1,), (1,), (1,), (0,)]
    assert stored(server, "events") == [(1, "a", "2030-01-01"), (2, "B", "2030-01-02"), (3, None, "2030-01-01"),
                                        (4, None, "2030-01-03"), (5, None, "2030-01-03"), (6, "6", "2030-01-03")]


def test_a_statement_does_not_see_its_own_rows(server):
    """The rows exceed the memory for staging, and the later scans open long after the first row was produced."""
    assert run(server, """CREATE TABLE doubled AS SELECT range AS n, repeat('x', 4000) || range AS s FROM range(2000);
        INSERT INTO doubled FROM doubled UNION ALL FROM doubled UNION ALL FROM doubled;
        SELECT count(*), count(DISTINCT n) FROM doubled WHERE s = repeat('x', 4000) || n""") == [(2000,), (6000,), (8000, 2000)]


@pytest.mark.parametrize("constraint", ["", "NOT NULL"])
def test_random_writes_match_a_temporary_table(server, constraint):
    """NOT NULL rules out partial updates, so the two cases take different paths. DuckDB runs the same script on its own table."""
    seed = random.Random(64)
    table = "mirrored" + constraint.replace(" ", "")
    statements = []
    for _ in range(40):
        keys, number = seed.sample(range(30), 5), seed.randrange(100)
        condition = seed.choice([f"k = {keys[0]}", f"a % 3 = {number % 3}", "b IS NULL", f"k IN {tuple(keys)}",
                                 "a > (SELECT avg(a) FROM @)"])
        joined = f"(VALUES ({keys[0]}), ({keys[1]}), ({keys[0]})) v(j)"
        statements.append(seed.choice([
            "INSERT OR REPLACE INTO @ VALUES " + ", ".join(f"({key}, {number}, 'v{key}')" for key in keys),
            f"INSERT OR REPLACE INTO @ (k, a) SELECT range, range + {number} FROM range({keys[0]}, {keys[0] + 6})",
            f"UPDATE @ SET a = a + {number} WHERE {condition}",
            f"UPDATE @ AS x SET (b, a) = (x.b || '!', {number}) WHERE {condition}",
            f"UPDATE @ SET b = j IS DISTINCT FROM 3 FROM {joined} WHERE j = k",
            f"DELETE FROM @ WHERE {condition}",
            f"WITH gone AS (FROM {joined}) DELETE FROM @ x USING gone WHERE x.k = gone.j",
        ]) + "; FROM @ ORDER BY k")
    script = f"TABLE @ (k INT PRIMARY KEY, a BIGINT {constraint}, b VARCHAR) #; {'; '.join(statements)}; TRUNCATE @; FROM @"
    expected = run(server, "CREATE TEMP " + script.replace("@", table).replace("#", ""))
    assert len(expected) > 200
    assert run(server, "CREATE " + script.replace("@", table).replace("#", "WITH ('bucket.num' = 3)")) == expected


def test_the_last_row_of_a_key_wins(server):
    done = cli.run(server, "sql", "--write", "--output", "csv", """CREATE TABLE latest (PRIMARY KEY (k))
        DISTRIBUTED INTO 2 BUCKETS AS SELECT range % 3 AS k, range AS n FROM range(20000) ORDER BY n DESC""")
    assert (done.returncode, done.stdout) == (0, "Count\n20000\n")
    assert "keeps only 3 of them" in done.stderr
    assert run(server, "INSERT INTO latest VALUES (7, 1), (7, 2)") == [(2,)]
    assert stored(server, "latest") == [(0, 0), (1, 1), (2, 2), (7, 2)]


EXACT = {  # a type: values as SQL and as they are stored, and values that it must refuse
    "TINYINT": ({"-128": -128, "2.0": 2, "'7'": 7}, ["128", "1.5", "0.5::DOUBLE", "''", "true"]),
    "BIGINT": ({"9007199254740993": 2**53 + 1, "1e0": 1, "1_000": 1000}, ["9223372036854775808", "'nan'::DOUBLE"]),
    "FLOAT": ({"0.1": 0.1, "0.5::DOUBLE": 0.5}, ["16777217", "1e300", "1e-300::DOUBLE", "1e300::DOUBLE"]),
    "DECIMAL(5, 2)": ({"1.500": "1.50", "0.25::DOUBLE": "0.25", "3": "3.00"}, ["1.005", "1000", "999.999 * 1", "'inf'::DOUBLE"]),
    "CHAR(2)": ({"'äö'": "äö"}, ["'abc'"]),
    "BLOB": ({"'ab'": "6162", r"'\xFF'": "ff", r"'\x00'::BLOB": "00"}, [r"'\q'"]),
    "DATE": ({"'2030-01-02'": "2030-01-02"}, ["TIMESTAMP '2030-01-02 03:04:05'", "'infinity'::DATE", "20300102"]),
    "TIME": ({"'01:02:03.004'": "01:02:03.004"}, ["'01:02:03.0045'", "'01:02:03+01'::TIMETZ", "TIME '24:00:00'"]),
    "TIMESTAMP(3)": ({"DATE '2030-01-02'": "2030-01-02 00:00:00"},
                     ["'2030-01-02 03:04:05.0001'", "'2030-01-02 03:04:05+01'"]),
    "TIMESTAMP_NS": ({"'2030-01-02 03:04:05.123456789'": "2030-01-02 03:04:05.123456789"}, ["TIMESTAMP '2300-01-01'"]),
    "TIMESTAMPTZ": ({"'2030-01-02 03:04:05+01'": "2030-01-02 02:04:05Z"}, ["'infinity'::TIMESTAMPTZ"]),
    "STRUCT(a INT, b INT[])": ({"{'b': [1, NULL], 'a': 2}": {"a": 2, "b": [1, None]}}, ["{'c': 1}", "{'b': [1.5]}"]),
    "VARCHAR NOT NULL": ({"''": "", "12": "12"}, ["NULL", "'01'::BIT", "[1]"]),
}


def test_values_are_stored_exactly(server):
    script = [f"CREATE TABLE exact{i} (v {kind}); INSERT INTO exact{i} VALUES ({'), ('.join(good)})"
              for i, (kind, (good, _)) in enumerate(EXACT.items())]
    run(server, ";".join(script))
    for i, (good, _) in enumerate(EXACT.values()):
        assert [row["v"] for row in cli.scan(server, f"exact{i}")] == list(good.values())
    assert "time zone setting" in refused(server, "SET TimeZone = 'Asia/Tokyo'; INSERT INTO exact10 VALUES ('2030-01-02')")


@pytest.mark.parametrize("kind", [kind if "DEC" in kind else pytest.param(kind, marks=pytest.mark.full) for kind in EXACT])
def test_a_lossy_value_is_refused(server, kind):
    table = f"lossy{list(EXACT).index(kind)}"
    run(server, f"CREATE TABLE {table} (v {kind})")
    for value in EXACT[kind][1]:
        message = refused(server, f"INSERT INTO {table} VALUES ({value})")
        assert "no rows were written" in message
        assert " --" not in message
    assert stored(server, table) == []


def test_a_late_error_changes_nothing(server):
    run(server, "CREATE TABLE intact (k INT PRIMARY KEY, v SMALLINT); INSERT INTO intact VALUES (1, 1)")
    for statement, reason in {
        "INSERT INTO intact SELECT range, range FROM range(40000)": "column v",
        "INSERT INTO intact SELECT range, if(range < 39999, 0, error('late')) FROM range(40000)": "late",
        "CREATE TABLE unborn AS SELECT if(range < 39999, 0, error('late')) AS a FROM range(40000)": "late",
        "INSERT INTO intact (v) VALUES (2)": "column k of fluss.intact needs a value",
        "INSERT INTO intact VALUES (2)": "expected 2 values",
        "INSERT INTO intact VALUES (2, 2) RETURNING k": "RETURNING is not supported",
        "UPDATE intact SET k = 2": "primary key column k cannot be updated",
        "EXPLAIN ANALYZE DELETE FROM intact": "not supported for writes",
        "BEGIN; DELETE FROM intact": "in a transaction",
    }.items():
        assert reason in refused(server, statement), statement
    assert run(server, "BEGIN; ROLLBACK; UPDATE intact SET v = v; FROM intact") == [(1,), (1, 1)]
    assert "unborn" not in cli.strom(server, "table", "list")


def test_merge_engines_and_auto_increment(server):
    assert run(server, """
        CREATE TABLE sums (k INT PRIMARY KEY, n INT, s STRING) WITH ('table.merge-engine' = 'aggregation', 'fields.n.agg' = 'sum',
            'fields.s.agg' = 'listagg', 'fields.s.listagg.delimiter' = '+');
        INSERT INTO sums VALUES (1, 2, 'a'), (1, 3, 'b'); UPDATE sums SET n = n * 10; FROM sums;
        CREATE TABLE versions (k INT PRIMARY KEY, version INT, s STRING)
            WITH ('table.merge-engine' = 'versioned', 'table.merge-engine.versioned.ver-column' = 'version');
        INSERT INTO versions VALUES (1, 5, 'new'), (1, 4, 'old'); UPDATE versions SET s = s || 'er'; FROM versions;
        CREATE TABLE firsts (k INT PRIMARY KEY, s STRING) WITH ('table.merge-engine' = 'first_row');
        CREATE TABLE numbered (k INT PRIMARY KEY, id BIGINT AUTO_INCREMENT, s STRING); CREATE TABLE appended (k INT);
        INSERT INTO numbered VALUES (7, 'a'); INSERT INTO numbered VALUES (8, DEFAULT, 'b');
        UPDATE numbered SET s = 'c' WHERE id = 1; FROM numbered ORDER BY k""") == [
        (2,), (1,), (1, 50, "a+b"), (2,), (1,), (1, 5, "newer"), (1,), (1,), (1,), (7, 1, "c"), (8, 2, "b")]
    for statement, reason in {
        "DELETE FROM sums": "table.delete.behavior is ignore",
        "UPDATE versions SET version = 4": "cannot decrease from 5 to 4",
        "UPDATE firsts SET s = ''": "first_row",
        "DELETE FROM numbered": "auto-increment",
        "INSERT INTO numbered VALUES (9, 9, '')": "the servers assign",
        "DELETE FROM appended": "append-only",
    }.items():
        assert reason in refused(server, statement), statement
    assert "a deleted row stays" in cli.run(server, "delete", "numbered", "7").stderr
    for table in ("sums", "versions", "firsts"):
        ignored = cli.run(server, "delete", table, "1")
        assert (ignored.returncode, f"no row of fluss.{table} is deleted" in ignored.stderr) == (0, True), ignored.stderr
    assert "no row of" in cli.run(server, "delete", "sums", "--file", "-", "--format", "csv", stdin="k\n1\n").stderr
    assert run(server, "FROM sums") == [(1, 50, "a+b")]


def test_a_delete_by_key_warns_that_the_lake_keeps_expired_rows(server):
    run(server, """
        CREATE TABLE expiring (k INT PRIMARY KEY, seen TIMESTAMP) WITH ('table.datalake.enabled' = 'true', 'table.kv.ttl' = '1h',
            'table.kv.ttl.time-column' = 'seen');
        CREATE TABLE lasting (k INT PRIMARY KEY) WITH ('table.datalake.enabled' = 'true')""")
    assert "SQL's DELETE removes that too" in cli.run(server, "delete", "expiring", "1").stderr
    assert cli.run(server, "delete", "lasting", "1").stderr == ""


def test_a_misrouted_key_is_not_reported_as_changed(server):
    with server.client() as client:
        table = Table(client, "fluss.misrouted", {"k": "INTEGER", "v": "STRING"}, key=["k"], buckets=2)
        for bucket in range(2):
            table.put([(300, "twice")], bucket)
    cli.strom(server, "delete", "misrouted", "300")
    assert "is misrouted" in refused(server, "UPDATE misrouted SET v = 'changed'")
    assert stored(server, "misrouted") == [(300, "twice")]


def test_alter_table(server):
    assert run(server, """CREATE TABLE altered (a INT NOT NULL, b STRING, p STRING) PARTITIONED BY (p);
        INSERT INTO altered VALUES (1, 'x', 'old'), (2, 'y', 'new');
        ALTER TABLE altered SET ('strom.schema.layout-changes' = true, 'table.log.ttl' = '1h');
        ALTER TABLE altered ADD COLUMN c DOUBLE AFTER A; ALTER TABLE altered ADD IF NOT EXISTS C INT;
        ALTER TABLE altered RENAME B TO d; ALTER TABLE altered ALTER a TYPE BIGINT; COMMENT ON COLUMN altered.d IS 'renamed';
        ALTER TABLE altered DROP PARTITION (p = 'old'); ALTER TABLE altered RESET ('table.log.ttl'); FROM altered;
        ALTER TABLE altered DROP COLUMN c; ALTER TABLE IF EXISTS missing DROP c""") == [(2,), (2, None, "y", "new")]
    info = cli.strom(server, "table", "info", "altered")
    assert re.search(r"a +BIGINT NOT NULL\s+d +STRING +renamed\s+p +STRING", info), info
    assert "table.log.ttl" not in info
    assert run(server, "ALTER TABLE altered ALTER a DROP NOT NULL; INSERT INTO altered (p) VALUES ('new')") == [(1,)]
    run(server, "DROP TABLE altered")
    assert "does not exist" in refused(server, "DROP TABLE altered")


def test_copy_loses_no_line(server, tmp_path):
    (tmp_path / "plain.csv").write_text("#x,007\ny,\n")
    (tmp_path / "named.csv").write_text('B;a\n1.50;""\n')
    assert run(server, f"""CREATE TABLE copied (a VARCHAR, b VARCHAR);
        COPY copied FROM '{tmp_path}/plain.csv'; COPY copied FROM '{tmp_path}/named.csv';
        COPY copied (b, a) FROM '{tmp_path}/plain.csv' (HEADER, DELIMITER ',');
        COPY (SELECT 'p', 'q') TO '{tmp_path}/one.parquet';
        COPY copied FROM '{tmp_path}/one.parquet'""") == [(2,), (1,), (1,), (1,), (1,)]
    assert stored(server, "copied") == [("#x", "007"), ("", "1.50"), ("p", "q"), ("y", None), (None, "y")]


def test_a_value_does_not_depend_on_the_other_rows(server):
    run(server, """CREATE TABLE mixed (n BIGINT, s VARCHAR);
        INSERT INTO mixed VALUES (9007199254740993::BIGINT, 1), (floor(2e0), 2.5), (3::FLOAT, 2.25), (NULL, true);
        INSERT INTO mixed VALUES (4, 0::DECIMAL(18, 8)), (5, -0.0000001::DECIMAL(18, 8))""")
    assert sql.values(server, "FROM mixed ORDER BY n") == [
        (2, "2.5"), (3, "2.25"), (4, "0.00000000"), (5, "-0.00000010"), (2**53 + 1, "1"), (None, "true")]
    assert "time zone setting" in refused(server, """CREATE TABLE instants (v TIMESTAMPTZ[]); SET TimeZone = 'Asia/Tokyo';
        INSERT INTO instants VALUES ('["2030-01-02 03:00:00"]')""")


def test_a_write_does_not_guess_between_spellings(server):
    for name in ("Twin", "TWIN"):
        cli.strom(server, "database", "create", name)
        sql.create(server, name, ["a INT"])
    for statement in ["DROP TABLE twin", "INSERT INTO twin VALUES (1)", "DROP DATABASE twin CASCADE"]:
        assert "exact case" in refused(server, statement), statement
    assert run(server, "INSERT INTO TWIN VALUES (1); DROP TABLE Twin; FROM twin") == [(1,), (1,)]


def test_duckdbs_catalogs_are_not_taken_for_the_clusters(server):
    run(server, "CREATE TABLE kept (PRIMARY KEY (k)) AS SELECT 1 AS k; CREATE DATABASE both_have")
    for switch in ["USE x", "SET search_path = 'x'", "SET schema = 'x.main'"]:
        run(server, f"ATTACH ':memory:' AS x; {switch}; DROP TABLE IF EXISTS kept")
    assert "hides fluss.kept" in refused(server, """ATTACH ':memory:' AS strom; USE strom;
        CREATE SCHEMA fluss; CREATE TABLE strom.fluss.kept (k INT); USE memory; USE fluss; DELETE FROM kept""")
    assert "strom.both_have.t" in refused(server, "ATTACH ':memory:' AS both_have; CREATE TABLE both_have.t (a INT)")
    assert stored(server, "kept") == [(1,)]


def test_without_the_flag_nothing_changes(server):
    run(server, "CREATE TABLE guarded AS SELECT 1 AS a")
    for statement in ["INSERT INTO guarded VALUES (2)", "DROP TABLE guarded", "CREATE TABLE fluss.other (a INT)"]:
        message = cli.failure(server, "sql", statement)
        assert "use strom sql --write" in message
        assert "does not exist" not in message
    done = cli.run(server, "sql", "--output", "csv",
                   "DROP TABLE IF EXISTS guarded; CREATE TABLE guarded (a INT); INSERT INTO guarded VALUES (5); FROM guarded")
    assert (done.returncode, done.stdout) == (0, "Count\n1\na\n5\n")
    assert "table guarded is temporary; use strom sql --write" in done.stderr
    shadowed = "CREATE TEMP TABLE guarded (a INT); INSERT INTO guarded VALUES (5); DROP TABLE guarded; FROM guarded"
    assert run(server, shadowed) == [(1,), (1,)]


@pytest.mark.parametrize("create", ["TABLE hidden (a INT)", "TABLE IF NOT EXISTS Hidden (a INT)", "VIEW hidden AS SELECT 5 AS a"])
def test_a_temporary_table_that_hides_a_stored_one_says_so(server, create):
    run(server, "DROP TABLE IF EXISTS hidden; CREATE TABLE hidden AS SELECT 1 AS a")
    done = cli.run(server, "sql", "--output", "csv", f"CREATE {create}; FROM strom.fluss.hidden")
    assert (done.returncode, done.stdout) == (0, "a\n1\n")
    assert "hides the cluster's table fluss.hidden" in done.stderr
    assert "hides" not in cli.run(server, "sql", "CREATE TABLE hides_nothing (a INT)").stderr.replace("hides_nothing", "")


def test_a_failed_script_names_the_statement_and_what_came_before(server):
    done = cli.run(server, "sql", "--write", """CREATE TABLE scripted (a INT); INSERT INTO scripted VALUES (1);
        INSERT INTO scripted VALUES (1.5);
        INSERT INTO scripted VALUES (3)""")
    assert done.returncode != 0
    assert "\nStatement 3 failed: INSERT INTO scripted VALUES (1.5)" in done.stderr
    assert "The statements before it have run" in done.stderr
    assert stored(server, "scripted") == [(1,)]
    alone = refused(server, "INSERT INTO scripted VALUES ('one')")
    assert "Statement" not in alone
    assert "round or cast" not in alone
    assert "round or cast" in refused(server, "CREATE TABLE narrow (f FLOAT); INSERT INTO narrow VALUES (1e-300::DOUBLE)")


def test_a_condition_on_timestamp_warns_of_rows_without_one(server):
    run(server, "CREATE TABLE untimed (id INT PRIMARY KEY, v INT); INSERT INTO untimed VALUES (1, 1), (2, 2)")
    recent = "__timestamp > TIMESTAMPTZ '2020-01-01 00:00:00+00'"
    done = cli.run(server, "sql", "--output", "csv", f"SELECT count(*) AS n FROM untimed WHERE {recent}")
    assert (done.returncode, done.stdout) == (0, "n\n0\n")
    assert done.stderr.count('query fluss."untimed$changelog"') == 1
    assert sql.values(server, f'SELECT count(*) FROM "untimed$changelog" WHERE {recent}') == [(2,)]
    assert sql.values(server, "SELECT count(*), count(__timestamp) FROM untimed") == [(2, 0)]


def test_the_sandbox_restricts_the_inner_query(server, tmp_path):
    secret = tmp_path / "secret.csv"
    secret.write_text("a\nclassified\n")
    assert sql.sandboxed(server, "CREATE TABLE boxed AS SELECT 'x' AS a", write=True)["rows"] == [["1"]]
    assert "--write" in sql.sandboxed(server, "INSERT INTO boxed VALUES ('y')")["error"]["message"]
    for text in [f"INSERT INTO boxed FROM '{secret}'", f"COPY boxed FROM '{secret}'", f"CREATE TABLE leak AS FROM '{secret}'",
                 f"INSERT INTO boxed VALUES ((SELECT content FROM read_text('{secret}')))", "CREATE TEMP TABLE t (a INT)",
                 "CREATE TABLE memory.t (a INT)", f"INSERT INTO boxed VALUES ('y'); COPY boxed TO '{tmp_path}/out.csv'"]:
        assert sql.sandboxed(server, text, write=True)["error"]["kind"] == "invalid", text
    large = "INSERT INTO boxed SELECT repeat('x', 1000) || range FROM range(200_000)"
    assert sql.sandboxed(server, large, write=True, memory_limit_bytes=128 << 20)["error"]["kind"] == "memory"
    assert stored(server, "boxed") == [("x",)]
    assert list(tmp_path.iterdir()) == [secret]


@pytest.mark.full
def test_a_failure_reports_what_was_acknowledged(server):
    message = refused(server, """CREATE TABLE cut WITH ('table.log.arrow.compression.type' = 'NONE') AS
        SELECT range AS n, repeat('x', if(range < 2100, 10000, 21000000)) AS s FROM range(2101) ORDER BY n""", "--timeout", "3s")
    acknowledged, unknown = map(int, re.search(r"(\d+) rows were acknowledged, and up to (\d+) more", message).groups())
    assert "table fluss.cut was created" in message
    assert 0 < acknowledged <= sql.values(server, "SELECT count(*) FROM cut")[0][0] <= acknowledged + unknown


def cpu_seconds(process):
    fields = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
    return int(fields[11]) / os.sysconf("SC_CLK_TCK")


def interrupted(server, script, ready):
    """Sends SIGINT once the first statement has printed its row and the second is busy and `ready`. Returns its output."""
    command = [BINARY, "sql", "--write", "--output", "json", f"SELECT 1; {script}", "--server", f"localhost:{server.port}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            process.stdout.readline()
            before = cpu_seconds(process)
            poll(lambda: cpu_seconds(process) > before + 0.1 and ready(), "the write does not start", 60)
            process.send_signal(signal.SIGINT)
            return process.stdout.read()
        finally:
            process.kill()


@pytest.mark.full
def test_ctrl_c_reports_what_was_acknowledged(server):
    run(server, "CREATE TABLE stopped (n BIGINT)")
    output = interrupted(server, f"INSERT INTO stopped SELECT 1 UNION ALL {sql.ENDLESS}", lambda: True)
    assert "cancelled" in output
    assert stored(server, "stopped") == []
    output = interrupted(server, "INSERT INTO stopped FROM range(1_500_000)", lambda: cli.scan(server, "stopped", "--limit", "1"))
    count = sql.values(server, "SELECT count(*) FROM stopped")[0][0]
    if found := re.search(r"cancelled; (\d+) rows were acknowledged, and (?:no others|up to (\d+))", output):
        assert int(found[1]) <= count <= int(found[1]) + int(found[2] or 0)
    else:  # The write ended before the signal arrived.
        assert json.loads(output.splitlines()[0]) == {"Count": count}


@pytest.mark.parametrize("lake_format", ["paimon", pytest.param("iceberg", marks=pytest.mark.full)])
def test_rows_in_the_lake(server, lake_format):
    table = f"tiered_{lake_format}"
    run(server, f"""CREATE TABLE {table} (PRIMARY KEY (k, p)) PARTITIONED BY (p)
                    WITH ('table.datalake.enabled' = true, 'table.datalake.format' = '{lake_format}')
                    AS SELECT range AS k, 'p' || range % 2 AS p, 0 AS v FROM range(6)""")
    lake.sync(server, table)
    assert "the lake keeps 3 rows" in cli.run(server, "sql", "--write", f"ALTER TABLE {table} DROP PARTITION (p = 'p0')").stderr
    assert run(server, f"DELETE FROM {table} WHERE k = 1") == [(1,)]
    assert "only in the lake" in refused(server, f"UPDATE {table} SET v = 1")
    assert sql.values(server, "--write", "--no-lake", f"UPDATE {table} SET v = 2") == [(2,)]
    assert sql.values(server, f"SELECT k, v FROM {table} ORDER BY k") == [(0, 0), (2, 0), (3, 2), (4, 0), (5, 2)]


@pytest.mark.full
def test_rows_of_a_historical_partition_can_change(server):
    run(server, """CREATE TABLE late (k INT, day STRING, a INT, b INT, PRIMARY KEY (k, day)) PARTITIONED BY (day) WITH (
                       'table.datalake.enabled' = true, 'table.datalake.historical-partition.enabled' = true,
                       'table.auto-partition.enabled' = true, 'table.auto-partition.time-zone' = 'UTC');
                   INSERT INTO late VALUES (1, '20200101', 1, 1), (2, '20200101', 2, 2)""")
    lake.sync(server, "late")
    script = "UPDATE late SET a = 9 WHERE k = 1; DELETE FROM late WHERE k = 2; FROM late"
    assert run(server, script) == [(1,), (1,), (1, "20200101", 9, 1)]


@pytest.mark.full
def test_a_refused_partition_is_found_before_any_row(server):
    message = refused(server, """CREATE TABLE recent (day STRING) PARTITIONED BY (day)
        WITH ('table.auto-partition.enabled' = true);
        INSERT INTO recent SELECT if(range < 9999, strftime(now(), '%Y%m%d'), '20200101') FROM range(10000)""")
    assert "no rows were written" in message
    assert stored(server, "recent") == []


def test_acls_apply(tmp_path):
    certificate, ca = make_secrets(tmp_path / "secrets")
    with Server(tmp_path).with_options(SECURED | certificate | {"security.ssl.enabled.listeners": "FLUSS"}) as secured:
        admin, alice = User(start(secured), "admin", ca), User(secured, "alice", ca)
        admin.strom("sql", "--write", "CREATE TABLE t (PRIMARY KEY (k)) AS SELECT 1 AS k; CREATE TABLE secret AS SELECT 9 AS k")
        admin.grant("alice", "read", "--table", "fluss.t")
        for statement in ["DELETE FROM t", "DROP TABLE t", "CREATE TABLE mine AS FROM t"]:
            assert "not authorized" in alice.failure("sql", "--write", statement), statement
        admin.grant("alice", "write", "--table", "fluss.t")
        assert "not authorized" in alice.failure("sql", "--write", "INSERT INTO t FROM secret")
        assert alice.rows("sql", "--write", "INSERT INTO t VALUES (2); FROM t ORDER BY k") == [{"Count": 1}, {"k": 1}, {"k": 2}]
        admin.strom("table", "create", "T", "--column", "k INT")
        assert "to change fluss.t" in alice.failure("sql", "--write", "DELETE FROM T")

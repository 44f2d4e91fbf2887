"""Stored views: their statements, what they may read, and scripts that were written for temporary views."""

import itertools
import json
import re

import pytest

import cli
import sql
import wire
from harness import error_of
from http_api import ANY_PORT, Api
from secured import SECURED, User, start
from server import Server

CREATE_VIEW = 20150
LAYOUT_CHANGES = "('strom.schema.layout-changes' = 'true')"
DATABASES = itertools.count()
TABLE = "CREATE TABLE t (k INT PRIMARY KEY, v TEXT); INSERT INTO t VALUES (1, 'a'), (2, NULL), (7, 'c')"


class Database:
    """A database of its own with the table t. Each call is a new session."""

    def __init__(self, server):
        self.server, self.name = server, f"d{next(DATABASES)}"
        with server.client() as client:
            client.create_database(self.name)

    def run(self, text, *flags, output="json"):
        return cli.run(self.server, "sql", "--database", self.name, "--output", output, *flags, text)

    def write(self, text):
        """Returns the rows and the notices."""
        done = self.run(text, "--write")
        assert done.returncode == 0, done.stderr
        rows = [json.loads(line) for line in done.stdout.splitlines()]
        return [tuple(row.values()) for row in rows if list(row) != ["Count"]], sql.NOTICES.sub("", done.stderr)

    def values(self, text):
        return sql.values(self.server, "--database", self.name, text)

    def errors(self, *texts):
        """Runs statements that must fail over HTTP, which starts no process for each."""
        responses = [Api(self.server).sql(text.replace("DB.", f"{self.name}.")) for text in texts]
        assert all(status == 400 for status, _ in responses), responses
        return [json.dumps(document) for _, document in responses]

    def failure(self, text, *flags):
        done = self.run(text, *flags)
        assert done.returncode == 1, done.stdout + done.stderr
        return done.stderr

    def stored(self):
        with self.server.client() as client:
            listed = client.call(20153, wire.text(1, self.name)).get(1, [])
        return [wire.one(wire.parse(view), 1).decode() for view in listed]

    def store(self, name, query, columns=("x",), replace=False):
        """Stores any text, as a program may through the API."""
        document = {"version": 1, "query": query, "columns": [{"name": column, "type": "INTEGER"} for column in columns]}
        with self.server.client() as client:
            client.call(CREATE_VIEW, wire.blob(1, wire.path(f"{self.name}.{name}")) + wire.text(2, json.dumps(document))
                        + wire.number(3, replace))


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("views")).with_options(ANY_PORT | {"strom.http.sql.write": "true"}) as server:
        yield server.start()


@pytest.fixture
def db(shared):
    return Database(shared)


def test_a_view_is_stored_listed_replaced_and_dropped(db):
    assert db.write(f"""{TABLE}; CREATE VIEW big (id, half) AS SELECT k, k / 2, v FROM t WHERE k > 1 ORDER BY k DESC;
                        CREATE VIEW top AS SELECT max(half) AS most FROM big""") == ([], "")
    here = f"table_schema = '{db.name}'"
    assert db.values(f"""
        FROM big; FROM TOP; SELECT {db.name}.big.id FROM strom.{db.name}.big LIMIT 1; SHOW TABLES;
        SELECT column_name, column_type FROM (DESCRIBE big); SHOW CREATE VIEW big;
        SELECT table_name, table_type FROM information_schema.tables WHERE {here} ORDER BY 1;
        SELECT column_name, data_type FROM information_schema.columns WHERE {here} AND table_name = 'top';
        SELECT view_definition FROM information_schema.views WHERE {here} AND table_name = 'top'""") == [
        (7, 3.5, "c"), (2, 1.0, None), (3.5,), (7,), ("big",), ("t",), ("top",),
        ("id", "INTEGER"), ("half", "DOUBLE"), ("v", "VARCHAR"),
        (f'CREATE VIEW "{db.name}"."big" ("id", "half") AS SELECT k, k / 2, v FROM t WHERE k > 1 ORDER BY k DESC',),
        ("big", "VIEW"), ("t", "BASE TABLE"), ("top", "VIEW"), ("most", "DOUBLE"), ("SELECT max(half) AS most FROM big",)]
    assert "use strom sql --write" in db.failure("DROP VIEW top")
    assert "nofunction" in db.failure("SELECT nofunction(most) FROM top")
    assert db.write("CREATE OR REPLACE VIEW big AS SELECT 9 AS half; DROP VIEW IF EXISTS absent; FROM top") == ([(9,)], "")
    assert db.write("DROP VIEW big") == ([], "") and db.stored() == ["top"]
    assert "it reads big, which is no table or view" in db.errors("FROM DB.top")[0]


def test_http_stores_a_view_or_fails(db):
    db.write(TABLE)
    api, view = Api(db.server), f"{db.name}.v"
    for text, rows in [("VIEW {} AS SELECT min(k) FROM t", "1"), ("VIEW IF NOT EXISTS {} AS SELECT 5", "1"),
                       ("OR REPLACE VIEW {} AS SELECT max(k) FROM t", "7")]:
        assert api.sql("CREATE " + text.format(view))[0] == 200
        assert api.sql(f"FROM {view}")[1]["rows"] == [[rows]]
    expected = {
        "CREATE VIEW DB.v AS SELECT 2": "already exists with another definition",
        "CREATE VIEW DB.T AS SELECT 2": f"table {db.name}.t already exists",
        "CREATE VIEW DB.w (a, b) AS SELECT 2": "names 2 columns",
        "CREATE VIEW DB.w AS SELECT absent FROM t": "absent",
        "CREATE VIEW DB.w AS FROM read_csv('/etc/passwd')": "read_csv()",
        'CREATE VIEW DB."a b" AS SELECT 1': "invalid",
        "CREATE OR REPLACE VIEW DB.v AS FROM v": "would read itself",
        "CREATE TABLE IF NOT EXISTS DB.V (k INT)": f"view {view} already exists",
        "INSERT INTO DB.v VALUES (1)": "is a view",
        "DROP TABLE DB.v": "DROP VIEW",
        "ALTER VIEW DB.v RENAME TO w": "CREATE OR REPLACE VIEW",
        "DROP VIEW DB.t": "does not exist",
        "CREATE MATERIALIZED VIEW DB.m AS SELECT 1": "materialized views are not supported; use CREATE VIEW",
        "REFRESH MATERIALIZED VIEW DB.m": "materialized views are not supported",
    }
    for (text, phrase), error in zip(expected.items(), db.errors(*expected), strict=True):
        assert phrase in error, text[:80]
    assert api.sql(f"DROP VIEW {view}")[0] == 200
    assert "does not exist" in db.errors("FROM DB.v")[0]


def test_no_object_of_the_reader_changes_a_view(db):
    db.write(f"""{TABLE}; CREATE VIEW inner_view AS SELECT k, upper(v) AS u, k + 1 AS n FROM t;
                 CREATE VIEW v AS SELECT sum(n)::INT, min(u) FROM inner_view WHERE k IN (SELECT t.k FROM {db.name}.t)""")
    view, right = f"strom.{db.name}.v", (13, "A")
    assert db.values(f"""
        USE fluss; FROM {view};
        WITH t AS (SELECT 0 AS k), inner_view AS (SELECT 0), "strom:{db.name}:t" AS (SELECT 0) FROM {view};
        CREATE TEMP TABLE t AS SELECT 0 AS k, 'z' AS v; CREATE TEMP VIEW inner_view AS SELECT 0; FROM {view};
        CREATE MACRO upper(x) AS 'macro'; FROM {view};
        ATTACH ':memory:' AS {db.name}; CREATE TABLE {db.name}.t (k INT); FROM {view}""").count(right) == 5
    assert "drop the macro" in db.failure(f'CREATE MACRO "+"(a, b) AS 0; FROM {view}')
    # The reader's column must not stand in for one that the table has lost.
    db.write(f"ALTER TABLE t SET {LAYOUT_CHANGES}; ALTER TABLE t DROP v")
    assert "failed to read view" in db.failure("SELECT (SELECT min(u) FROM inner_view) FROM (SELECT 'outer' AS v)")


@pytest.mark.parametrize("step", [6, pytest.param(1, marks=pytest.mark.full)])
def test_text_that_was_stored_through_the_api_reaches_nothing_of_the_reader(db, tmp_path, step):
    file = tmp_path / "secret.csv"
    file.write_text("x\n4711\n")
    queries = [
        f"FROM '{file}'", f"FROM read_csv('{file}')", "FROM mine", "FROM temp.main.mine", "FROM query('FROM mine')",
        "FROM query_table('mine')", "SELECT getvariable('secret') AS x", "SELECT my_macro() AS x", "FROM my_tables()",
        "SELECT column_name AS x FROM (DESCRIBE mine)", "SELECT table_name AS x FROM duckdb_tables", "SELECT $secret AS x",
        "WITH RECURSIVE mine AS (FROM mine) FROM mine", "WITH RECURSIVE mine AS (FROM mine UNION SELECT 1) FROM mine",
        "SELECT 1 AS x; SELECT 2", "SELECT 1 AS x) UNION (FROM mine", "DELETE FROM mine RETURNING x",
        "WITH d AS (DELETE FROM mine RETURNING x) FROM d", "SELECT (FROM mine) AS x", "SELECT x", "FROM v0",
    ][::step]
    for number, query in enumerate(queries):
        db.store(f"v{number}", query)
    session = """CREATE TEMP TABLE mine AS SELECT 4711 AS x; SET VARIABLE secret = 4711; CREATE MACRO my_macro() AS 4711;
                 CREATE MACRO my_tables() AS TABLE FROM mine;"""
    for number, query in enumerate(queries):
        done = db.run(f"{session} SELECT (SELECT max(x) FROM v{number}) FROM mine")
        assert done.returncode == 1 and "failed to read view" in done.stderr and "4711" not in done.stdout, query


def test_views_nest_to_a_limit_and_never_in_a_cycle(db):
    db.store("v1", "SELECT 1 AS x")
    for depth in range(2, 18):
        db.store(f"v{depth}", f"SELECT x + 1 AS x FROM v{depth - 1}")
    db.store("a", "FROM b")
    db.store("b", "FROM a")
    db.store("w0", "SELECT 1 AS x")
    for level in range(1, 11):
        db.store(f"w{level}", f"FROM w{level - 1} UNION ALL FROM w{level - 1}")
    assert "the limit is 262144" in str(error_of(lambda: db.store("long", f"SELECT '{'x' * 270_000}' AS x")))
    assert db.values("FROM v16") == [(16,)]
    deep, cycle, wide = db.errors("FROM DB.v17", "FROM DB.a", "FROM DB.w10")
    assert "more than 16 levels" in deep and "would read itself" in cycle and "more than 1000 tables" in wide


def test_a_view_keeps_its_columns(db):
    db.write(f"""CREATE TABLE p (k INT, day TEXT, v INT) PARTITIONED BY (day) WITH {LAYOUT_CHANGES};
                INSERT INTO p VALUES (1, 'a', 5), (2, 'b', 6);
                CREATE VIEW everything (id) AS FROM p; CREATE VIEW offsets AS SELECT k, __offset FROM p;
                CREATE VIEW changes AS SELECT count(*) FROM "p$changelog";
                CREATE RECURSIVE VIEW numbers (n) AS SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 2;
                ALTER TABLE p ADD w INT FIRST""")
    assert db.values("FROM everything WHERE id = 1; FROM offsets ORDER BY k; FROM changes; FROM numbers") == [
        (1, "a", 5), (1, 0), (2, 0), (2,), (1,), (2,)]
    db.write("ALTER TABLE p DROP v")
    assert "its column v no longer exists" in db.errors("FROM DB.everything")[0]


def test_filters_reach_the_tables_of_a_view(db):
    db.write("""CREATE TABLE t (k INT PRIMARY KEY, n INT); INSERT INTO t SELECT range, range FROM range(1000);
                CREATE VIEW a (id) AS FROM t; CREATE VIEW b AS SELECT id, n + 1 AS m FROM a""")

    def scanned(condition):
        plan = db.run(f"EXPLAIN ANALYZE SELECT m FROM b WHERE {condition}", output="table").stdout
        return max(int(count.replace(",", "")) for count in re.findall(r"([\d,]+) rows?\b", plan))

    assert (scanned("id = 7"), scanned("m = 8")) == (1, 1000)


SCRIPTS = {
    "replaces it": ("CREATE VIEW v AS SELECT 1; FROM v; CREATE OR REPLACE VIEW v AS SELECT 2; FROM v", [(1,), (2,)], ["v"]),
    "drops it": ("DROP VIEW IF EXISTS v; CREATE VIEW v AS SELECT 1; FROM v; DROP VIEW v", [(1,)], []),
    "shadows it": ("CREATE VIEW v AS SELECT 1; CREATE TEMP VIEW v AS SELECT 2; FROM v; DROP VIEW v; FROM v", [(2,), (1,)], ["v"]),
    "creates a table": ("CREATE VIEW v AS SELECT 1 AS k; CREATE OR REPLACE TABLE v AS SELECT k + 1 AS k FROM v; FROM v; "
                        "FROM strom.DB.v", [(1,), (2,)], []),
    "repeats it": ("CREATE VIEW v AS SELECT 1; CREATE OR REPLACE VIEW v AS SELECT 1; CREATE OR REPLACE TABLE v (k INT)", [], []),
    "moves on": ("CREATE VIEW v AS SELECT 1; USE fluss; FROM v; "
                 "SELECT count(*) FROM information_schema.tables WHERE table_name = 'v' AND table_schema IN ('main', 'DB')",
                 [(1,), (1,)], ["v"]),
    "rolls back": ("BEGIN; CREATE VIEW v AS SELECT 1; FROM v; ROLLBACK", [(1,)], []),
    "reads its own objects": ("CREATE TEMP TABLE mine AS SELECT 1; CREATE VIEW a AS FROM mine; CREATE VIEW b AS FROM a; "
                              "CREATE MACRO abs(x) AS 2; CREATE VIEW c (function) AS SELECT abs(9); FROM b; FROM c",
                              [(1,), (2,)], []),
    "drops its database": ("CREATE DATABASE own; USE own; CREATE VIEW v AS SELECT 1; FROM v; DROP DATABASE own", [(1,)], []),
}


@pytest.mark.parametrize("name", SCRIPTS)
def test_a_script_for_temporary_views_keeps_its_results_when_it(db, name):
    script, rows, stored = SCRIPTS[name]
    for _ in range(2):
        assert db.write(script.replace("DB", db.name))[0] == rows
        assert db.stored() == stored


@pytest.mark.parametrize("create", ["CREATE VIEW", "CREATE OR REPLACE VIEW", "CREATE VIEW IF NOT EXISTS"])
def test_a_session_does_not_withdraw_a_view_that_it_found_stored(db, create):
    db.write("CREATE TABLE v (k INT); DROP TABLE v; CREATE VIEW v AS SELECT 1")
    for statement in (f"DROP DATABASE {db.name}", "UNDROP TABLE v", "CREATE TABLE v (k INT)"):
        error = db.failure(f"{create} v AS SELECT 1; {statement}", "--write")
        assert db.stored() == ["v"], statement
    remedy = re.search(r"DROP VIEW \S+", error)[0]
    db.write(f"{create} v AS SELECT 1; {remedy}; CREATE TABLE v AS SELECT 2 AS k")
    assert db.values("FROM v") == [(2,)]


def test_a_view_that_cannot_be_stored_is_temporary_with_a_notice(db, tmp_path):
    (tmp_path / "f.csv").write_text("x\n3\n")
    db.write(f"{TABLE}; CREATE VIEW v AS SELECT 1")
    rows, notices = db.write(f"""CREATE VIEW f AS FROM '{tmp_path}/f.csv'; CREATE VIEW v AS SELECT 2;
                                 CREATE TEMP VIEW u AS SELECT 0; CREATE VIEW t AS SELECT 4;
                                 FROM f; FROM v; FROM t; DROP VIEW v; FROM v""")
    assert rows == [(3,), (2,), (4,), (1,)] and db.stored() == ["v"]
    reasons = ["no table or view of the cluster", "another definition", f"table {db.name}.t already exists"]
    assert all("is temporary" in line and reason in line for line, reason in zip(notices.splitlines(), reasons, strict=True))
    assert db.write("CREATE VIEW v AS SELECT 1") == ([], "")
    done = db.run("DROP VIEW IF EXISTS v; CREATE VIEW w AS SELECT 5 AS x; FROM w")
    assert (json.loads(done.stdout), db.stored()) == ({"x": 5}, ["v"]) and "use strom sql --write" in done.stderr


def test_tables_and_databases_respect_views(db):
    name = f"{db.name}.t"
    db.write(f"{TABLE}; CREATE VIEW over_t AS FROM t; DROP TABLE t; CREATE VIEW t AS SELECT 1")
    for command in (["table", "undrop", name], ["table", "create", name, "--column", "k INT"]):
        assert f"view {name} already exists" in cli.failure(db.server, *command)
    assert "still has the view t" in cli.failure(db.server, "database", "drop", db.name)
    assert db.write("DROP VIEW t; UNDROP TABLE t; SELECT count(*) FROM over_t; DROP TABLE t")[0] == [(3,)]
    cli.strom(db.server, "database", "drop", db.name)  # Its only view has lost its table.
    cli.strom(db.server, "database", "create", db.name)
    db.store("v", "SELECT 1 AS x")
    cli.strom(db.server, "database", "drop", db.name, "--cascade")
    cli.strom(db.server, "database", "create", db.name)
    assert db.stored() == []


def test_a_view_has_its_readers_rights(make_server, tmp_path):
    audit = tmp_path / "audit.log"
    server = start(make_server(SECURED | {"strom.audit.file": audit}))
    admin, alice, bob, carol = (User(server, name) for name in ("admin", "alice", "bob", "carol"))
    admin.strom("sql", "--write", f"{TABLE}; CREATE VIEW v AS SELECT max(k) AS k FROM t; CREATE VIEW hidden AS SELECT 1")
    for user, operation, table in map(str.split, ["alice read t", "alice read v", "bob read v", "bob describe t"]):
        admin.grant(user, operation, "--table", f"fluss.{table}")
    admin.grant("carol", "create", "--database", "fluss")
    assert alice.rows("sql", "FROM V; SHOW TABLES") == [{"k": 7}, {"name": "t"}, {"name": "v"}]
    assert "not authorized" in alice.failure("sql", "FROM hidden")
    assert "not authorized" in bob.failure("sql", "FROM v")
    done = alice.run("sql", "--write", "-o", "json", "DROP VIEW IF EXISTS v; CREATE VIEW own AS SELECT 1 AS k; FROM own")
    assert json.loads(done.stdout) == {"k": 1} and "view own is temporary" in done.stderr and "CREATE" in done.stderr
    assert "DROP" in carol.failure("sql", "--write", "CREATE OR REPLACE VIEW fluss.v AS SELECT 0")
    assert admin.rows("sql", "--write", "FROM v; DROP VIEW v; SHOW TABLES") == [{"k": 7}, {"name": "hidden"}, {"name": "t"}]
    server.stop()
    events = [json.loads(line) for line in audit.read_text().splitlines()]
    done = [(event["request"], event.get("table")) for event in events if "request" in event and "result" in event]
    assert [change for change in done if "VIEW" in change[0]] == [
        ("STROM_CREATE_VIEW", "fluss.v"), ("STROM_CREATE_VIEW", "fluss.hidden"), ("STROM_DROP_VIEW", "fluss.v")]


def test_export_database_never_passes_for_an_export_of_the_cluster(db, tmp_path):
    db.write(TABLE)
    assert "COPY (FROM table) TO" in db.failure(f"EXPORT DATABASE '{tmp_path}/all'")
    assert not (tmp_path / "all").exists()
    done = db.run(f"COPY (FROM t) TO '{tmp_path}/t.csv'; CREATE TABLE main.mine AS FROM t; EXPORT DATABASE '{tmp_path}/own'")
    assert done.returncode == 0 and "not the cluster's tables" in done.stderr
    assert (tmp_path / "own/mine.csv").read_text() == (tmp_path / "t.csv").read_text()


def test_a_table_from_a_plain_create_table_gets_a_lake_later(db):
    db.write("""CREATE TABLE t (k TEXT PRIMARY KEY, n INT) DISTRIBUTED INTO 3 BUCKETS;
                INSERT INTO t SELECT range, 1 FROM range(20);
                ALTER TABLE t SET ('table.datalake.enabled' = 'true'); INSERT INTO t VALUES ('3', 5)""")
    cli.strom(db.server, "lake", "sync", f"{db.name}.t")
    *rows, (statement,) = db.values("""SELECT count(*), sum(n)::INT FROM "t$lake"; FROM t WHERE k = '3'; SHOW CREATE TABLE t""")
    assert rows == [(20, 24), ("3", 5)] and "lake-ready" not in statement

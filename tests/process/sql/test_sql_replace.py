"""DROP, UNDROP, CREATE OR REPLACE and SHOW CREATE TABLE."""

import json

import pytest

import cli
import sql
from secured import SECURED, User, start
from server import Server

LAKE = "'table.datalake.enabled' = true, 'table.datalake.freshness' = '1h'"
DEFINITIONS = {
    "types": """(a BOOLEAN NOT NULL, b TINYINT, c DECIMAL(7, 2), d CHAR(3), e BINARY(2), f TIME(0), g TIMESTAMP_LTZ(9),
        "it's ""odd""; --" ARRAY<ROW<"x y" INT NOT NULL 'inner', m MAP<STRING, BYTES>>> COMMENT 'two
        lines') COMMENT 'it''s' WITH ('owner' = 'o''neil')""",
    "keyed": """(k INT, day STRING, n INT, v STRING, PRIMARY KEY (k, n, day)) PARTITIONED BY (day)
        DISTRIBUTED BY (k) INTO 3 BUCKETS WITH ('table.auto-partition.enabled' = true, 'table.kv.ttl' = '1d')""",
    "summed": """(k INT PRIMARY KEY, n BIGINT, s STRING) WITH ('table.merge-engine' = 'aggregation', 'fields.n.agg' = 'sum',
        'fields.s.agg' = 'listagg', 'fields.s.listagg.delimiter' = '|')""",
    "versioned": """(k INT PRIMARY KEY, v BIGINT)
        WITH ('table.merge-engine' = 'versioned', 'table.merge-engine.versioned.ver-column' = 'v')""",
    "numbered": "(name STRING PRIMARY KEY, id BIGINT AUTO_INCREMENT)",
    "grouped": "(k INT PRIMARY KEY, a INT, s BIGINT) WITH ('fields.s.sequence-group' = 'a')",
    "paimon": f"(k INT PRIMARY KEY) WITH ({LAKE}, 'paimon.file.compression' = 'zstd', 'table.datalake.table-name' = 'other')",
    "iceberg": f"(at TIMESTAMP) WITH ({LAKE}, 'table.datalake.format' = 'iceberg', 'table.datalake.partition-by' = 'day(at)')",
    "topic": """("key" BYTES, "value" BYTES, "timestamp" TIMESTAMP_LTZ(3), headers ARRAY<ROW<"key" STRING, "value" BYTES>>)
        WITH ('table.kafka.topic' = 'topic')""",
}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("replace")) as started:
        yield started.start()


def run(server, script):
    """Returns the rows and counts of all statements, whatever they warn of."""
    lines = cli.strom(server, "sql", "--write", "--output", "json", script).splitlines()
    return [tuple(json.loads(line).values()) for line in lines]


def refused(server, script):
    return cli.failure(server, "sql", "--write", script)


def dropped_ids(server, table):
    listed = json.loads(cli.strom(server, "table", "list", "--dropped", "--output", "json"))
    return [one["id"] for one in listed if one["table"] == table]


def definition_of(server, table):
    info = json.loads(cli.strom(server, "table", "info", table, "--output", "json"))
    return {key: value for key, value in info.items() if key not in ("id", "table_id", "created", "modified")}


def test_a_drop_can_be_undone_unless_it_purges(server):
    run(server, "CREATE TABLE Kept (k INT PRIMARY KEY); INSERT INTO kept VALUES (1)")
    done = cli.run(server, "sql", "--write", "DROP TABLE kept")
    assert "dropped table fluss.Kept; UNDROP TABLE can undo this for 1 d, until " in done.stderr
    assert "use strom sql --write" in cli.failure(server, "sql", "UNDROP TABLE kept")
    [first] = dropped_ids(server, "Kept")
    script = f"""CREATE TABLE Kept (other INT); DROP TABLE kept; UNDROP TABLE kept ID {first}; FROM kept;
        DROP TABLE kept PURGE; UNDROP TABLE kept; INSERT INTO kept (other) VALUES (7); FROM kept; DROP TABLE kept PURGE"""
    assert run(server, script) == [(1,), (1,), (7,)]
    assert "not found" in refused(server, "UNDROP TABLE kept")
    script = """CREATE DATABASE d; CREATE TABLE d.t AS SELECT 5 AS k; DROP DATABASE d CASCADE; UNDROP TABLE d.t; FROM d.t;
        DROP DATABASE d CASCADE PURGE"""
    assert run(server, script) == [(1,), (5,)]
    assert dropped_ids(server, "t") == []


def test_a_table_is_replaced_by_a_query_of_itself_and_can_be_brought_back(server):
    run(server, "CREATE OR REPLACE TABLE r (PRIMARY KEY (k)) AS SELECT range AS k FROM range(3)")
    done = cli.run(server, "sql", "--write", "CREATE OR REPLACE TABLE r AS SELECT k * 10 AS ten FROM r")
    [old] = dropped_ids(server, "r")
    assert "`strom table undo fluss.r --id 1` can undo this for 1 d" in done.stderr and "is now a log table" in done.stderr
    assert run(server, "SELECT ten FROM r ORDER BY 1; CREATE OR REPLACE TABLE r (s STRING); FROM r") == [(0,), (10,), (20,)]
    assert run(server, f"DROP TABLE r; UNDROP TABLE r ID {old}; FROM r ORDER BY k") == [(0,), (1,), (2,)]


def test_a_replacement_that_fails_leaves_the_old_table(server):
    run(server, "CREATE TABLE safe AS SELECT 1 AS k")
    before = cli.strom(server, "table", "info", "safe")
    for definition in ["AS SELECT error('no') AS k", "(k INT) WITH ('table.log.ttl' = 'soon')", "(__offset INT)"]:
        refused(server, f"CREATE OR REPLACE TABLE safe {definition}")
    assert "either OR REPLACE or IF NOT EXISTS" in refused(server, "CREATE OR REPLACE TABLE IF NOT EXISTS safe (k INT)")
    assert dropped_ids(server, "safe") == []
    # Only the lake catalog refuses the first, and only the new table the partition of the second.
    for definition in [f"(k INT) WITH ({LAKE}, 'paimon.target-file-size' = 'large')",
                       "PARTITIONED BY (day) WITH ('table.auto-partition.enabled' = true) AS SELECT '20200101' AS day"]:
        assert "was not replaced, and has its old rows" in refused(server, f"CREATE OR REPLACE TABLE safe {definition}")
        assert cli.scan(server, "safe") == [{"k": 1}]
    assert cli.strom(server, "table", "info", "safe") == before


def test_a_failed_replacement_is_undone_even_if_drops_are_not_kept(make_server):
    server = make_server({"strom.drop.keep-time": "0s"}).start()
    late = "PARTITIONED BY (day) WITH ('table.auto-partition.enabled' = true) AS SELECT '20200101' AS day"
    assert "has its old rows" in refused(server, f"CREATE TABLE t AS SELECT 1 AS k; CREATE OR REPLACE TABLE t {late}")
    assert "cannot be undone" in cli.run(server, "sql", "--write", "CREATE OR REPLACE TABLE t AS SELECT k + 1 AS k FROM t").stderr
    assert cli.scan(server, "t") == [{"k": 2}]
    server.wait_for(lambda: dropped_ids(server, "t") == [], "keeps the replaced table")


def test_show_create_table_recreates_every_kind_of_table(server):
    run(server, ";".join(f"CREATE TABLE {name} {text}" for name, text in DEFINITIONS.items()) + "; TRUNCATE types")
    before = {name: definition_of(server, name) for name in DEFINITIONS}
    before["types"]["properties"].pop("table.kafka.start-offsets", None)
    shown = sql.values(server, ";".join(f"SHOW CREATE TABLE {name}" for name in DEFINITIONS))
    run(server, ";".join(f"DROP TABLE {name} PURGE; {text}" for name, (text,) in zip(DEFINITIONS, shown, strict=True)))
    assert {name: definition_of(server, name) for name in DEFINITIONS} == before
    assert sql.sandboxed(server, "show create table NUMBERED;")["rows"] == [list(shown[list(DEFINITIONS).index("numbered")])]
    assert "does not exist" in cli.failure(server, "sql", "SHOW CREATE TABLE absent")
    assert "use DESCRIBE" in cli.failure(server, "sql", "CREATE TEMP TABLE types (a INT); SHOW CREATE TABLE types")


def test_show_create_table_masks_secrets_and_the_mask_is_not_stored(server):
    [(text,)] = run(server, "CREATE TABLE hidden (k INT) WITH ('sink.password' = 'hunter2'); SHOW CREATE TABLE hidden")
    assert "'sink.password' = '******'" in text and "hunter2" not in text
    assert "give its real value" in refused(server, text.replace("hidden", "copied"))


def test_each_statement_needs_its_rights(make_server):
    server = start(make_server(SECURED))
    admin, alice = User(server, "admin"), User(server, "alice")
    admin.strom("sql", "--write", "CREATE TABLE t AS SELECT 1 AS k; CREATE TABLE gone AS SELECT 2 AS k; DROP TABLE gone")
    assert "CREATE TABLE \"" not in alice.failure("sql", "SHOW CREATE TABLE t")
    admin.grant("alice", "create", "--database", "fluss")
    for statement in ["CREATE OR REPLACE TABLE t (k INT)", "DROP TABLE t PURGE", "UNDROP TABLE gone"]:
        assert "not authorized" in alice.failure("sql", "--write", statement), statement
    admin.grant("alice", "drop", "--database", "fluss")
    assert "has its old rows" in alice.failure("sql", "--write", "CREATE OR REPLACE TABLE t AS SELECT 3 AS k")  # It needs WRITE.
    alice.strom("sql", "--write", "UNDROP TABLE gone")
    assert admin.rows("sql", "FROM t UNION ALL FROM gone ORDER BY k") == [{"k": 1}, {"k": 2}]

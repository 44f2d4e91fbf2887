"""Secondary indexes through SQL: the statements, the plans, what a lookup reads, and results that equal a scan's."""

import itertools
import json

import pytest

import cli
import sql
import wire
from harness import expect, find, poll
from http_api import ANY_PORT, Api
from indexed import await_complete, index_columns, index_plan, indexes, lookup
from lake import lake_options, sync
from server import Server
from status_api import Metrics, status

NAMES = (f"t{number}" for number in itertools.count())
INDEX_LOOKUP = 20160


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    directory = tmp_path_factory.mktemp("indexes")
    with Server(directory).with_options(ANY_PORT | lake_options("iceberg", directory / "lake")) as server:
        yield server.start()


def write(server, script):
    return sql.values(server, "--write", script)


def refused(server, statement):
    return cli.failure(server, "sql", "--write", statement)


def orders(server, rows=100, options="", key="id", partitioned=False):
    """Returns a new table in which each user has five orders, on the days d0 and d1."""
    table = next(NAMES)
    write(server, f"""CREATE TABLE {table} (id INT, user_id INT, day STRING, note STRING, PRIMARY KEY ({key}))
                          {"PARTITIONED BY (day)" * partitioned} DISTRIBUTED BY (id) INTO 3 BUCKETS {options};
                      {insert_orders(table, 0, rows)}""")
    return table


def insert_orders(table, first, end):
    return f"INSERT INTO {table} SELECT range, range // 5, 'd' || range % 2, 'note ' || range FROM range({first}, {end})"


def ids(rows):
    return [row[0] for row in rows]


def current_metrics(server):
    """Metrics are sampled every few seconds, while the status has the present number of sent rows."""
    port, sent = Api(server).port, status(server.port, "Server")["status"]["traffic"]["rows_out"]
    poll(lambda: Metrics(port).sum("messagesOutTotal") == sent, "the metrics are not current", 60, 0.2)
    return Metrics(port)


def read_by(server, script):
    """Returns a script's result, and how many rows the server sent and how many entries and rows its indexes read."""
    names = ("messagesOutTotal", "indexEntriesReadTotal", "indexRowsReadTotal", "indexScansTotal")
    before = current_metrics(server)
    result = write(server, script)
    after = current_metrics(server)
    return result, tuple(after.one(name) - before.one(name) for name in names)


def test_an_indexed_query_reads_no_more_rows_in_a_table_of_ten_times_the_size(shared):
    table = orders(shared, 1000)
    write(shared, f"CREATE INDEX by_user ON {table} (user_id, day)")
    for size, user in ((1000, 9), (10_000, 10)):
        script = f"""SELECT sum(id)::INT FROM {table} WHERE user_id = 7;
                     SELECT count(*) FROM {table} WHERE user_id IN (7, 8) AND day = 'd0';
                     UPDATE {table} SET note = 'seen' WHERE user_id = 8; DELETE FROM {table} WHERE user_id = {user}"""
        write(shared, insert_orders(table, 1000, size))
        assert read_by(shared, script) == ([(185,), (5,), (5,), (5,)], (20, 20, 20, 0))
    assert lookup(shared, table, "user_id = 9") == []
    assert sql.values(shared, f"SELECT count(*) FROM {table}") == [(9990,)]


def test_an_index_is_created_shown_followed_and_dropped(shared):
    table = orders(shared, options="WITH ('strom.schema.layout-changes' = true)")
    query = f"FROM {table} WHERE user_id = 7"
    assert index_plan(shared, query) == ""
    write(shared, f"CREATE INDEX by_owner ON {table} USING btree (USER_ID DESC, day); CREATE INDEX ON {table} (note)")
    assert index_plan(shared, query) == f"INDEX LOOKUP in fluss.{table} using by_owner (user_id), 1 value"
    assert "(user_id, day), 2 values" in index_plan(shared, f"{query} AND day IN ('d0', 'd1') AND note = 'x'")
    for condition in ("day = 'd0'", "user_id > 7", "user_id = 7 OR note = 'x'", "user_id = 7 AND id = 35"):
        assert index_plan(shared, f"FROM {table} WHERE {condition}") == ""
    expect(cli.strom(shared, "table", "describe", table), r"\nindex +by_owner \(user_id, day\), complete\n")
    [(statement,)] = sql.values(shared, f"SHOW CREATE TABLE {table}")
    write(shared, statement.replace(f'"{table}"', f"{table}_copy", 1))
    expected = {"by_owner": ["user_id", "day"], f"{table}_note_idx": ["note"]}
    assert index_columns(shared, table) == index_columns(shared, f"{table}_copy") == expected

    write(shared, f"""ALTER TABLE {table} RENAME user_id TO "the, owner"; ALTER TABLE {table} ALTER "the, owner" TYPE BIGINT;
                      UPDATE {table} SET "the, owner" = 5_000_000_000 WHERE id = 35;
                      UPDATE {table} SET "the, owner" = NULL WHERE id = 36; UPDATE {table} SET day = NULL WHERE id = 37""")
    assert ids(lookup(shared, table, '"the, owner" IN (7, 5_000_000_000)')) == [35, 37, 38, 39]
    assert "drop the index first" in refused(shared, f"ALTER TABLE {table} DROP note")
    assert "ON TABLE" in refused(shared, "DROP INDEX by_owner")
    write(shared, f"DROP INDEX BY_OWNER ON {table}_copy; DROP INDEX by_owner; DROP INDEX IF EXISTS by_owner")
    assert "does not exist" in refused(shared, "DROP INDEX by_owner")
    assert list(indexes(shared, table)) == [f"{table}_note_idx"]
    poll(lambda: not find(shared.directory, f"data/fluss/{table}-*/kv-*/index/1-2"), "the dropped index keeps its files")

    cli.strom(shared, "table", "drop", table)
    cli.strom(shared, "table", "undrop", table)
    await_complete(shared, table)
    assert ids(lookup(shared, table, "note = 'note 3'")) == [3]


def test_refusals_name_their_reason_and_change_nothing(shared):
    table = next(NAMES)
    cli.strom(shared, "sql", "--write", f"""CREATE TABLE {table} (id INT PRIMARY KEY, a INT, f DOUBLE, n INT[]);
                                            CREATE TABLE {table}_log (a INT); CREATE INDEX taken ON {table} (a)""")
    for statement, reason in {
        f"CREATE UNIQUE INDEX i ON {table} (a)": "UNIQUE indexes are not supported",
        f"CREATE INDEX i ON {table} (abs(a))": "only plain columns",
        f"CREATE INDEX i ON {table} (f)": "DOUBLE, but floating-point and nested columns cannot be indexed",
        f"CREATE INDEX i ON {table} (a, n)": "cannot be indexed",
        f"CREATE INDEX i ON {table} (b)": "column 'b' not found",
        f'CREATE INDEX "a b" ON {table} (a)': "invalid index name",
        f"CREATE INDEX TAKEN ON {table} (id)": "already exists",
        f"CREATE INDEX i ON {table}_log (a)": "only primary-key tables",
        f"ALTER TABLE {table} SET ('table.index.i' = 'a,b')": "unknown column 'b'",
        f"BEGIN; CREATE INDEX i ON {table} (a)": "in a transaction",
    }.items():
        assert reason in refused(shared, statement), statement
    for statement in (f"CREATE INDEX i ON {table} (a)", "DROP INDEX taken"):
        assert "use strom sql --write" in cli.failure(shared, "sql", statement)
    assert "already exists" in cli.run(shared, "sql", "--write", f"CREATE INDEX IF NOT EXISTS taken ON {table} (id)").stderr
    # A temporary table's index is DuckDB's, also if the cluster has one of its name.
    script = """CREATE TEMP TABLE local (a INT); CREATE UNIQUE INDEX taken ON local (abs(a));
                SELECT count(*) FROM duckdb_indexes(); DROP INDEX taken; SELECT count(*) FROM duckdb_indexes()"""
    assert sql.values(shared, script)[-2:] == sql.values(shared, "--write", script)[-2:] == [(1,), (0,)]
    assert index_columns(shared, table) == {"taken": ["a"]}


@pytest.mark.parametrize("row_format", ["COMPACTED", pytest.param("INDEXED", marks=pytest.mark.full)])
def test_every_type_is_found_by_its_value(shared, row_format):
    values = {
        "BOOLEAN": "true", "TINYINT": "-7", "SMALLINT": "-300", "BIGINT": "-5000000000", "DECIMAL(5, 2)": "-12.50",
        "DECIMAL(30, 4)": "12345678901234567890.1234", "STRING": "'grüße, longer than 8'", "CHAR(4)": "'ab'",
        "BYTES": r"'\x00\xFF\x00'::BLOB", "DATE": "DATE '1969-12-31'", "TIMESTAMP(3)": "'2030-01-02 03:04:05.678'",
        "TIMESTAMP(6)": "'1960-01-02 03:04:05.678901'", "TIMESTAMP_LTZ(6)": "'2030-01-02 03:04:05.678901+02'",
    }  # fmt: skip
    table, names = next(NAMES), [f"c{number}" for number in range(len(values))]
    columns = ", ".join(f"{name} {kind}" for name, kind in zip(names, values, strict=True))
    options = "".join(f", 'table.index.{name}' = '{name}'" for name in names)
    write(shared, f"""CREATE TABLE {table} (id INT PRIMARY KEY, {columns}) WITH ('table.kv.format' = '{row_format}'{options});
                      INSERT INTO {table} VALUES (1, {", ".join(values.values())}); INSERT INTO {table} (id) VALUES (2)""")
    await_complete(shared, table)
    queries = (f"SELECT id FROM {table} WHERE {name} = {value}" for name, value in zip(names, values.values(), strict=True))
    assert read_by(shared, "; ".join(queries)) == ([(1,)] * len(values), (len(values),) * 3 + (0,))


def test_a_large_result_comes_in_pages_and_each_row_once(shared):
    """The value 0 has more entries than a lookup sorts, so the server scans."""
    table = next(NAMES)
    write(shared, f"""CREATE TABLE {table} (id INT PRIMARY KEY, a INT, b INT, text STRING) DISTRIBUTED INTO 1 BUCKETS;
                      INSERT INTO {table} SELECT range, (range < 3000)::INT, range % 7, repeat('x', if(range < 3000, 4000, 1))
                          FROM range(75_000);
                      CREATE INDEX by_a ON {table} (a, b)""")
    query = f"SELECT count(*), count(DISTINCT id), max(length(text)) FROM {table} WHERE a = "
    rows, (sent, _, read, scans) = read_by(shared, query + "1")
    assert (rows, sent, read, scans) == ([(3000, 3000, 4000)], 3000, 3000, 0)
    rows, (sent, _, _, scans) = read_by(shared, query + "0")
    assert (rows, sent) == ([(72_000, 72_000, 1)], 72_000)
    assert scans > 1


def test_partitions_have_their_own_indexes(shared):
    table = orders(shared, key="id, day", partitioned=True)
    write(shared, f"CREATE INDEX by_user_{table} ON {table} (user_id); INSERT INTO {table} VALUES (1000, 7, 'd2', 'new')")
    await_complete(shared, table)
    assert indexes(shared, table)[f"by_user_{table}"]["buckets"] == 9
    assert ids(lookup(shared, table, "user_id = 7")) == [35, 36, 37, 38, 39, 1000]
    assert ids(lookup(shared, table, "user_id = 7 AND day = 'd0'")) == [36, 38]
    write(shared, f"ALTER TABLE {table} DROP PARTITION (day = 'd1')")
    assert ids(lookup(shared, table, "user_id = 7")) == [36, 38, 1000]


def test_rows_that_only_the_lake_has_are_still_found(shared):
    lake = "WITH ('table.datalake.enabled' = true, 'table.datalake.freshness' = '1h')"
    plain, partitioned = orders(shared, options=lake), orders(shared, options=lake, key="id, day", partitioned=True)
    for table in (plain, partitioned):
        write(shared, f"CREATE INDEX ON {table} (user_id)")
        sync(shared, table)
        write(shared, f"UPDATE {table} SET user_id = 7 WHERE id = 0; UPDATE {table} SET user_id = 0 WHERE id = 36")
        assert read_by(shared, f"SELECT sum(id)::INT FROM {table} WHERE user_id = 7") == ([(149,)], (5, 6, 6, 0))
    cli.strom(shared, "partition", "drop", partitioned, "day=d1")
    assert ids(lookup(shared, partitioned, "user_id = 7", plan="")) == [0, 35, 37, 38, 39]
    assert "SCAN" in index_plan(shared, f"FROM {partitioned} WHERE user_id = 7")


def test_a_corrupt_or_blocked_index_is_rebuilt_and_queries_scan_meanwhile(make_server):
    server = make_server(ANY_PORT).start()
    table = orders(server, 3000)
    write(server, f"CREATE INDEX by_user ON {table} (user_id)")
    server.stop()
    server.start()
    assert ids(lookup(server, table, "user_id = 7")) == [35, 36, 37, 38, 39]
    assert "secondary index" not in server.text()

    server.stop()
    for file in find(server.directory, "data/fluss/*/kv-*/index/*/db/*.sst"):
        content = bytearray(file.read_bytes())
        content[: len(content) // 2 : 500] = bytes(byte ^ 1 for byte in content[: len(content) // 2 : 500])
        file.write_bytes(content)
    server.start()
    every_user = f"SELECT count(*) FROM {table} WHERE user_id IN ({', '.join(map(str, range(600)))})"
    assert sql.values(server, every_user) == [(3000,)]
    poll(lambda: server.text().count("secondary index complete") == 3, "the indexes are not rebuilt", 60)
    assert read_by(server, every_user) == ([(3000,)], (3000, 3000, 3000, 0))

    # A file stands where a new index needs its directory.
    write(server, "DROP INDEX by_user")
    [blocked] = find(server.directory, "data/fluss/*/kv-0/index")
    poll(lambda: not list(blocked.iterdir()), "the dropped index keeps its files")
    blocked.rmdir()
    blocked.touch()
    write(server, f"CREATE INDEX CONCURRENTLY by_user ON {table} (user_id)")
    write(server, f"INSERT INTO {table} SELECT range, 7, '', '' FROM range(9)")
    poll(lambda: (index := indexes(server, table)["by_user"])["complete_buckets"] == 2 and index["error"], "no error is shown")
    expected = [*range(9), 35, 36, 37, 38, 39]
    plan = f"SCAN of fluss.{table}: index by_user is complete in 2 of 3"
    assert ids(lookup(server, table, "user_id = 7", plan)) == expected
    poll(lambda: Metrics(Api(server).port).one("incompleteIndexes") == 1, "the metric misses the index", 60, 0.2)
    assert json.loads(cli.strom(server, "cluster", "health", "--output", "json"))["status"] == "green"
    blocked.unlink()
    await_complete(server, table)
    assert ids(lookup(server, table, "user_id = 7")) == expected


def test_malformed_lookups_get_an_error(shared):
    table = orders(shared, 10)
    table_id = json.loads(cli.strom(shared, "table", "info", table, "--output", "json"))["id"]
    head, bucket, prefix = wire.number(1, table_id), wire.blob(4, wire.number(2, 0)), wire.blob(3, bytes(8))
    column = wire.packed(2, [1])
    with shared.client() as client:
        for body, reason in [
            (prefix + bucket, "0 columns"),
            (wire.packed(2, range(9)) + prefix + bucket, "9 columns"),
            (column + wire.blob(3, bytes(7)) + bucket, "invalid prefix"),
            (column + wire.blob(3, bytes(16)) + bucket, "invalid prefix"),
            (column + prefix * 16_385 + bucket, "the limit is 16384"),
            (column + prefix + bucket * 1025, "the limit is 1024"),
        ]:
            with pytest.raises(wire.ServerError, match=reason):
                client.call(INDEX_LOOKUP, head + body)
        [page] = client.call(INDEX_LOOKUP, head + wire.packed(2, [99]) + prefix + bucket)[1]
        assert wire.parse(page) == {5: [1]}  # The scan for an unknown column finds nothing.

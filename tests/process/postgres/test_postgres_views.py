"""A stored view has the same rows on the PostgreSQL port as in `strom sql`, although the dialects differ."""

import sql
from postgres_port import LISTEN, connect, failure, port_of


def test_a_view_keeps_its_meaning_and_its_changes_show_at_once(make_server):
    server = make_server(LISTEN).start()
    sql.rows(server, "--write", r"""
        CREATE TABLE t (k INT PRIMARY KEY, n INT); INSERT INTO t VALUES (1, 7), (2, NULL);
        CREATE VIEW v AS SELECT k, n / 2 AS half, 'a_b' LIKE 'a\_b' AS escaped FROM t ORDER BY n DESC LIMIT 1""")
    assert sql.values(server, "FROM v") == [(1, 3.5, False)]
    with connect(port_of(server.text()), "fluss") as connection:
        assert connection.execute("SELECT *, 7 / 2 FROM v WHERE k = %s", (1,)).fetchall() == [(1, 3.5, False, 3)]
        listed = """SELECT relkind, attname, format_type(atttypid, atttypmod)
                    FROM pg_class c JOIN pg_attribute ON attrelid = c.oid WHERE relname = 'v' AND attnum > 0 ORDER BY attnum"""
        assert connection.execute(listed).fetchall() == [
            ("v", "k", "integer"), ("v", "half", "double precision"), ("v", "escaped", "boolean")]
        sql.rows(server, "--write", "CREATE OR REPLACE VIEW v AS SELECT 'new' AS word")
        assert connection.execute("SELECT * FROM v").fetchall() == [("new",)]
        assert failure(connection, "DROP VIEW v")[0] == "25006"
        sql.rows(server, "--write", "DROP VIEW v")
        assert failure(connection, "SELECT * FROM v")[0] == "42P01"


def test_the_catalog_shows_the_current_types_of_a_view(make_server):
    server = make_server(LISTEN).start()
    sql.rows(server, "--write", """
        CREATE TABLE t (k INT PRIMARY KEY, n INT) WITH ('strom.schema.layout-changes' = 'true');
        CREATE VIEW near AS SELECT n FROM t; CREATE VIEW far AS SELECT n FROM near""")
    listed = "SELECT table_name, data_type FROM information_schema.columns WHERE column_name = 'n' ORDER BY 1"
    with connect(port_of(server.text()), "fluss") as connection:
        assert connection.execute(listed).fetchall() == [(name, "integer") for name in ("far", "near", "t")]
        sql.rows(server, "--write", "ALTER TABLE t ALTER n TYPE BIGINT")
        assert connection.execute(listed).fetchall() == [(name, "bigint") for name in ("far", "near", "t")]
        assert connection.execute("SELECT n FROM far").description[0].type_display == "int8"
        sql.rows(server, "--write", "CREATE OR REPLACE VIEW near AS SELECT n::VARCHAR AS n FROM t")
        assert connection.execute(listed).fetchall() == [("far", "text"), ("near", "text"), ("t", "bigint")]

"""pg_catalog and information_schema have PostgreSQL's rows and columns, and follow the cluster and its ACLs."""

import psycopg
import pytest

import ddl
import secured
import wire
from harness import poll
from ports import free_port
from postgres_port import LISTEN, connect, port_of
from server import ROOT
from status_api import Metrics
from twin_shops import Shop

OURS = "('shop', 'billing')"
QUERIES = [
    f"SELECT table_catalog, table_schema, table_name, table_type FROM information_schema.tables WHERE table_schema IN {OURS}",
    f"""SELECT table_name, column_name, ordinal_position, column_default, is_nullable, data_type, character_maximum_length,
          character_octet_length, numeric_precision, numeric_precision_radix, numeric_scale, datetime_precision, udt_schema,
          udt_name, is_identity, is_generated FROM information_schema.columns WHERE table_schema IN {OURS}""",
    f"""SELECT c.*, k.column_name, k.ordinal_position FROM information_schema.table_constraints c
        JOIN information_schema.key_column_usage k USING (constraint_schema, constraint_name) WHERE c.table_schema IN {OURS}""",
    f"SELECT * FROM information_schema.constraint_column_usage WHERE table_schema IN {OURS}",
    f"SELECT schemaname, tablename, tableowner, hasindexes FROM pg_tables WHERE schemaname IN {OURS}",
    f"SELECT * FROM pg_catalog.pg_indexes WHERE schemaname IN {OURS}",
    f"SELECT schemaname, viewname, viewowner FROM pg_views WHERE schemaname IN {OURS}",
    f"""SELECT c.oid::regclass::text, relkind, relnatts, pg_table_is_visible(c.oid), relnamespace::regnamespace::text
        FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname IN {OURS}""",
    """SELECT attname, atttypid, atttypmod, attlen, attnotnull, format_type(atttypid, atttypmod), atttypid::regtype::text,
         col_description(attrelid, attnum) FROM pg_attribute WHERE attrelid IN ('every_type'::regclass, 'SHOP.orders'::regclass)
         AND attnum > 0""",
    """SELECT conname, conkey, pg_get_constraintdef(oid), conrelid::regclass::text FROM pg_constraint
       WHERE conrelid = '"Order-Lines"'::regclass""",
    """SELECT indexrelid::regclass::text, indkey::text, indkey[0], indisprimary FROM pg_index
       WHERE indrelid = to_regclass('orders')""",
    """SELECT oid, typname, typlen, typtype, typcategory, typelem, typarray, typdelim FROM pg_type
       WHERE typname IN ('int8', '_int8', 'text', 'numeric', 'timestamptz', 'json', '_text')""",
    """SELECT to_regclass('nothing'), to_regclass('invoices'), to_regclass('billing.invoices')::text, to_regtype('int[]')::text,
         'pg_class'::regclass::oid, quote_ident('user'), quote_ident('a"b'), parse_ident('Shop."A b"'),
         has_table_privilege('orders', 'select'), has_schema_privilege(current_user, 'shop', 'USAGE')""",
    """SELECT kind, replace(acldefault(kind::"char", 10)::text, pg_get_userbyid(10), 'owner')
       FROM unnest(string_to_array('c r s d f l L n p t F S T', ' ')) AS kind""",
    "SELECT * FROM pg_options_to_table(ARRAY['a=b=c', 'flag', 'empty='])",
]
# BI tools and SQL editors list tables in these ways.
TOOL_QUERIES = [
    f"""SELECT CASE WHEN quote_ident(table_schema) IN (
            SELECT CASE WHEN trim(s[i]) = '"$user"' THEN user ELSE trim(s[i]) END
            FROM generate_series(array_lower(string_to_array(current_setting('search_path'), ','), 1),
                                 array_upper(string_to_array(current_setting('search_path'), ','), 1)) AS i,
                 string_to_array(current_setting('search_path'), ',') s)
          THEN quote_ident(table_name) ELSE quote_ident(table_schema) || '.' || quote_ident(table_name) END AS "table"
        FROM information_schema.tables WHERE quote_ident(table_schema) IN {OURS}""",
    """SELECT quote_ident(column_name) AS "column", data_type AS "type" FROM information_schema.columns
       WHERE CASE WHEN array_length(parse_ident('shop.orders'), 1) = 2
         THEN quote_ident(table_schema) = (parse_ident('shop.orders'))[1] AND table_name = (parse_ident('shop.orders'))[2] END""",
    f"""SELECT n.nspname, c.relname, d.description, has_any_column_privilege(current_user, c.oid, 'SELECT'),
          has_table_privilege(current_user, '"' || replace(n.nspname, '"', '""') || '"."' || c.relname || '"', 'SELECT')
        FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON c.relnamespace = n.oid
        LEFT JOIN pg_catalog.pg_description AS d ON c.oid = d.objoid AND d.objsubid = '0' AND d.classoid = 'pg_class'::regclass
        LEFT JOIN pg_stat_user_tables AS s ON n.nspname = s.schemaname AND c.relname = s.relname
        WHERE n.nspname IN {OURS} AND c.relkind IN ('r', 'p', 'v', 'f', 'm')""",
    f"""SELECT c.column_name, c.udt_name, c.ordinal_position - 1, pk.column_name IS NOT NULL,
          col_description(CAST(CAST(format('%I.%I', CAST(c.table_schema AS TEXT), c.table_name) AS REGCLASS) AS OID),
                          c.ordinal_position)
        FROM information_schema.columns AS c LEFT JOIN information_schema.key_column_usage AS pk
          ON c.table_schema = pk.table_schema AND c.table_name = pk.table_name AND c.column_name = pk.column_name
        WHERE c.table_schema IN {OURS}""",
    """SELECT c.relname, a.attname, pg_catalog.pg_get_expr(ad.adbin, ad.adrelid, true), dsc.description, dep.objid,
         pg_catalog.pg_get_expr(c.relpartbound, c.oid), pg_catalog.pg_get_partkeydef(c.oid)
       FROM pg_catalog.pg_attribute a INNER JOIN pg_catalog.pg_class c ON (a.attrelid = c.oid)
       LEFT OUTER JOIN pg_catalog.pg_attrdef ad ON (a.attrelid = ad.adrelid AND a.attnum = ad.adnum)
       LEFT OUTER JOIN pg_catalog.pg_description dsc ON (c.oid = dsc.objoid AND a.attnum = dsc.objsubid)
       LEFT OUTER JOIN pg_depend dep ON dep.refobjid = a.attrelid AND dep.deptype = 'i' AND dep.refobjsubid = a.attnum
         AND dep.classid = dep.refclassid
       WHERE NOT a.attisdropped AND a.attnum > 0 AND c.relkind NOT IN ('i', 'I', 'c') AND c.oid = 'orders'::regclass""",
]


def rows(shop, query, *values):
    with shop.connect() as connection:
        return sorted(connection.execute(query, values or None).fetchall(), key=repr)


@pytest.mark.parametrize("query", QUERIES + TOOL_QUERIES, ids=range(len(QUERIES + TOOL_QUERIES)))
def test_a_catalog_query_returns_the_rows_of_postgres(shops, query):
    expected = rows(shops.oracle, query)
    assert expected and rows(shops.strom, query) == expected


def test_set_config_of_a_listed_name_fails_instead_of_changing_nothing(shops):
    query = "SELECT set_config(name, 'on', false) FROM pg_settings WHERE name = %s"
    assert rows(shops.strom, query, "absent") == []
    with pytest.raises(psycopg.errors.FeatureNotSupported):
        rows(shops.strom, query, "jit")


@pytest.mark.full
def test_every_relation_has_the_columns_of_postgres(shops):
    texts = "".join(file.read_text() for file in (ROOT / "src/sql/pg_catalog").glob("*.sql"))
    names = [line.split()[2] for line in texts.splitlines() if line.startswith(("CREATE VIEW", "CREATE TABLE"))]
    public = [name for name in names if "._" not in name and name != "pg_catalog.pg_get_keywords"]
    assert len(public) > 80
    with shops.strom.connect() as strom, shops.oracle.connect() as oracle:
        if oracle.info.server_version // 10000 != strom.info.server_version // 10000:
            pytest.skip("the distribution has another version of PostgreSQL")
        for name in public:
            expected = oracle.execute("SELECT attname FROM pg_attribute WHERE attrelid = %s::regclass AND attnum > 0", [name])
            found = {column.name for column in strom.execute(f"SELECT * FROM {name}").description}
            assert {column for (column,) in expected} - found <= {"subconninfo"}, name


def test_a_name_that_does_not_exist_is_an_error(shops):
    with shops.strom.connect() as connection:
        for query, values in [("SELECT 'nothing'::regclass", None), ("SELECT %s::text::regclass::oid", ["shop.nothing"])]:
            with pytest.raises(psycopg.errors.UndefinedTable, match=r'nothing" does not exist'):
                connection.execute(query, values)


def test_the_catalog_shows_only_what_the_user_may_describe(shops):
    bob = Shop(shops.strom.port, "bob", secured.password("bob"))
    listings = """SELECT relname FROM pg_class UNION SELECT attname FROM pg_attribute UNION SELECT datname FROM pg_database
        UNION SELECT description FROM pg_description UNION SELECT table_name FROM information_schema.columns
        UNION SELECT rolname FROM pg_roles"""
    [(hidden,)] = rows(shops.strom, "SELECT 'orders'::regclass::oid")
    shops.admin.grant("bob", "describe", "--table", "shop.events")
    with bob.connect() as connection:

        def row(query):
            return connection.execute(query).fetchone()

        assert {name for (name,) in connection.execute(listings)} == {"events", "n", "kind", "shop", "bob", "strom"}
        about_hidden = f"{hidden}::regclass::text, col_description({hidden}, 4), pg_get_indexdef({hidden} + 1)"
        assert row(f"SELECT to_regclass('orders'), {about_hidden}") == (None, str(hidden), None, None)
        assert row("SELECT has_table_privilege('events', 'SELECT')") == (False,)
        shops.admin.grant("bob", "read", "--table", "shop.events")
        poll(lambda: row("SELECT has_table_privilege('events', 'SELECT')") == (True,), "the grant has no effect", pause_s=0.1)
        assert row("SELECT has_table_privilege('events', 'INSERT')") == (False,)
        shops.admin.revoke("bob", "read,describe", "--table", "shop.events")
        poll(lambda: row("SELECT count(*) FROM pg_class") == (0,), "the table is still listed", pause_s=0.1)


def test_an_open_session_sees_changes_and_oids_stay(shops):
    shops.admin.strom("sql", "--write", "CREATE DATABASE lab; CREATE TABLE lab.t (k INT PRIMARY KEY, n BIGINT AUTO_INCREMENT)")
    with shops.strom.connect() as connection:

        def oids():
            return dict(connection.execute("SELECT relname, oid FROM pg_class WHERE relnamespace = 'lab'::regnamespace"))

        before = oids()
        changes = "ALTER TABLE lab.t ADD v DATE; CREATE INDEX by_v ON lab.t (v); CREATE VIEW lab.a (x) AS SELECT v FROM lab.t"
        shops.admin.strom("sql", "--write", changes)
        poll(lambda: set(oids()) == {"t", "t_pkey", "by_v", "a"}, "the changes do not appear", pause_s=0.1)
        assert oids().items() >= before.items() and len(set(oids().values())) == 4
        columns = "SELECT table_name, column_name, udt_name, is_identity FROM information_schema.columns"
        assert sorted(connection.execute(f"{columns} WHERE table_schema = 'lab'")) == [
            ("a", "x", "date", "NO"), ("t", "k", "int4", "NO"), ("t", "n", "int8", "YES"), ("t", "v", "date", "NO"),
        ]
        shops.admin.strom("sql", "--write", "DROP DATABASE lab CASCADE PURGE")
        assert connection.execute("SELECT to_regclass('lab.t'), to_regnamespace('lab')").fetchone() == (None, None)


@pytest.mark.parametrize("count", [20, pytest.param(3000, marks=pytest.mark.full)])
def test_the_requests_of_a_catalog_query_do_not_grow_with_the_tables(make_server, count):
    http = free_port()
    server = make_server(LISTEN | {"strom.http.listen": f"localhost:{http}"}).start()
    # Partitioned tables without partitions have no buckets, and so are quick to create.
    columns = {f"c{n}": {"type": "STRING"} for n in range(10)}
    bodies = [ddl.create_table_body(f"fluss.t{n}", columns, partition_key=["c0"]) for n in range(count)]
    with server.client() as client:
        ddl.pipeline(client, wire.CREATE_TABLE, bodies)

    def requests():
        return Metrics(http).sum("request_totalTimeMs_count")

    def needs_few_requests():
        before = requests()
        assert connection.execute("SELECT count(*) FROM information_schema.columns").fetchone() == (10 * count,)
        return 0 < requests() - before < 15

    with connect(port_of(server.text()), "fluss") as connection:
        # Until the server's cache has heard of a table, that table costs requests of its own.
        poll(needs_few_requests, "the catalog still asks for each table", limit_s=120, pause_s=0.2)

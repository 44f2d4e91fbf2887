"""Tools that export, federate or browse tables get what they get from PostgreSQL, with no right but READ on the database."""

import pytest
from psycopg import sql

import postgres_programs as programs
from twin_shops import EVERY_TYPE

TABLES = ["Order-Lines", "events", "every_type", "orders"]


@pytest.fixture(scope="module")
def readers(shops):
    """Leaves the user only the database `shop`, on both servers."""
    shops.admin.revoke(shops.strom.user, "read,describe", "--cluster")
    shops.admin.grant(shops.strom.user, "read", "--database", "shop")
    with shops.oracle.connect() as connection:
        connection.execute("DROP SCHEMA billing CASCADE")
    return shops


@pytest.fixture
def scratch(readers):
    """Yields the superuser's connection to an empty database of PostgreSQL."""
    superuser = readers.oracle._replace(user="postgres")
    with superuser.connect() as connection:
        connection.execute("CREATE DATABASE scratch STRATEGY FILE_COPY")
        with superuser.connect(dbname="scratch") as empty:
            yield empty
        connection.execute("DROP DATABASE scratch WITH (FORCE)")


def answer(connection, query):
    cursor = connection.execute(query)
    return [(column.name, column.type_display) for column in cursor.description], cursor.fetchall()


def test_the_user_has_no_other_database(readers):
    with readers.strom.connect() as connection:
        assert connection.execute("SELECT 1 FROM pg_namespace WHERE nspname = 'billing'").fetchall() == []


@pytest.mark.full
@pytest.mark.parametrize(
    ("program", "proofs"),
    [
        ("polars_steps.py connectorx", ["value big: Int64 [9007199254740993, None]", "paged: True [Int32, String]"]),
        ("polars_steps.py adbc", ["value big: Int64 [9007199254740993, None]", "paged: True [Int32, String]"]),
        ("adbc_steps.py true", ["value medium: int32 [-2147483647, None]", "paged: True"]),
        ("adbc_steps.py false", ["value medium: int32 [-2147483647, None]", "paged: True"]),
        ("django_steps.py", ["class BigOrders(models.Model):", "paged in autocommit: True", "paged in atomic: True"]),
        ("pgcli_steps.py", ["completed: ['every_type']", "completed: ['customer']", "status: SELECT 2"]),
    ],
    ids=["polars-connectorx", "polars-adbc", "adbc-copy", "adbc-rows", "django", "pgcli"],
)
def test_python_reader(readers, program, proofs):
    assert set(proofs) <= set(readers.same_output(programs.reader_command(*program.split())))


@pytest.mark.full
def test_sequelize_finds_the_tables_in_public(readers):
    command = programs.sequelize_command()
    with readers.oracle.connect() as connection:
        connection.execute("ALTER SCHEMA public RENAME TO spare; ALTER SCHEMA shop RENAME TO public")
        try:
            expected = readers.oracle.output(["env", "PGOPTIONS=-c search_path=public", *command]).splitlines()
        finally:
            connection.execute("ALTER SCHEMA public RENAME TO shop; ALTER SCHEMA spare RENAME TO public")
    assert {'index of orders: ["by_customer",false,false,["customer","status"]]', "counted: 2500"} <= set(expected)
    assert readers.strom.output(command).splitlines() == expected


@pytest.mark.parametrize(
    "commands",
    [
        [r"\copy (SELECT * FROM every_type ORDER BY id) TO pstdout CSV HEADER", r"\copy events TO pstdout"],
        [r"\set FETCH_COUNT 700", "SELECT * FROM every_type ORDER BY id", "SELECT * FROM events"],
    ],
    ids=["copy", "fetch-count"],
)
def test_psql_exports(readers, commands):
    command = [*programs.PSQL, "--csv", "--set=ON_ERROR_STOP=1", *(f"--command={text}" for text in commands)]
    ours, theirs = (sorted(shop.output(command).splitlines()) for shop in (readers.strom, readers.oracle))
    assert ours == theirs and len(ours) > 2500


@pytest.mark.parametrize(
    ("options", "dumped"),
    [
        ([], TABLES),
        (["--schema=shop"], TABLES),
        (["--table=every_type", "--table=shop.events"], ["events", "every_type"]),
        (["--inserts"], TABLES),
        (["--column-inserts", "--quote-all-identifiers"], TABLES),
    ],
    ids=["database", "schema", "table", "inserts", "quoted"],
)
def test_a_dump_of_the_rows_restores_into_postgres(readers, scratch, tmp_path, options, dumped):
    definitions, rows = tmp_path / "definitions.sql", tmp_path / "rows.sql"
    readers.oracle.output(["pg_dump", "--no-sync", "--schema-only", f"--file={definitions}"])
    readers.strom.output(["pg_dump", "--no-sync", "--data-only", f"--file={rows}", *options])
    restore = [*programs.PSQL, "--username=postgres", "--dbname=scratch", "--set=ON_ERROR_STOP=1"]
    readers.oracle.output([*restore, f"--file={definitions}", f"--file={rows}"])
    with readers.oracle.connect() as original:
        for table in TABLES:
            query = f'SELECT t::text FROM shop."{table}" t ORDER BY 1'
            assert scratch.execute(query).fetchall() == (original.execute(query).fetchall() if table in dumped else []), table


# Each query, and a part of it that postgres_fdw must send to the server.
FEDERATED = {
    "SELECT * FROM every_type ORDER BY id": "shop.every_type",
    "SELECT * FROM events ORDER BY n": "shop.events",
    "SELECT * FROM big_orders ORDER BY id": "shop.big_orders",
    'SELECT * FROM "Order-Lines"': '"Item Name"',
    "SELECT * FROM orders WHERE id = 2": "id = 2",
    "SELECT id FROM orders WHERE status LIKE 'p%' AND customer IN (1, 2) AND total > 20.5 ORDER BY id DESC LIMIT 2": "~~",
    "SELECT id FROM orders WHERE placed > '2024-03-02 00:00+00' AND status IS NOT NULL ORDER BY id": "placed >",
    "SELECT status FROM orders WHERE id = (SELECT 3)": "$1",
    "SELECT o.id, e.kind FROM orders o JOIN events e ON e.n = o.id WHERE o.customer = 1 ORDER BY 1": "INNER JOIN",
    "SELECT o.id, t.note FROM orders o LEFT JOIN every_type t USING (id) WHERE o.customer = 2 ORDER BY 1": "LEFT JOIN",
    "SELECT count(*), sum(n), avg(n), max(kind) FROM events": "sum(n)",
    "SELECT customer, sum(total) FROM orders GROUP BY 1 HAVING count(*) > 1 ORDER BY 1": "HAVING",
} | {
    f"SELECT id FROM every_type WHERE {name} = ({values[-1]})::{kind}": "WHERE"
    for name, _, kind, *values in EVERY_TYPE
    if kind != "json"
}
IMPORTED = """SELECT attrelid::regclass::text, attname, format_type(atttypid, atttypmod), attnotnull, attcollation
              FROM pg_attribute JOIN pg_foreign_table ON ftrelid = attrelid WHERE attnum > 0 ORDER BY 1, attnum"""


def test_postgres_fdw_imports_the_tables_and_pushes_queries_down(readers, scratch):
    link = """CREATE SERVER remote FOREIGN DATA WRAPPER postgres_fdw
                  OPTIONS (host '127.0.0.1', port {}, dbname 'shop', gssencmode 'disable');
              CREATE USER MAPPING FOR postgres SERVER remote OPTIONS (user {}, password {});
              IMPORT FOREIGN SCHEMA shop FROM SERVER remote INTO public"""
    scratch.execute("CREATE EXTENSION postgres_fdw")
    found = []
    for shop in (readers.strom, readers.oracle):
        scratch.execute(sql.SQL(link).format(str(shop.port), shop.user, shop.password))
        found.append({query: answer(scratch, query) for query in [IMPORTED, *FEDERATED]})
        for query, part in FEDERATED.items():
            plan = scratch.execute(f"EXPLAIN VERBOSE {query}").fetchall()
            assert any("Remote SQL" in line and part in line for (line,) in plan), plan
        scratch.execute("DROP SERVER remote CASCADE")
    assert found[0] == found[1]


# DuckDB's makers publish its postgres extension only on their own site, so these statements stand in for ATTACH. They read
# the catalog columns that the extension reads, and like it in one message.
DUCKDB_CATALOG = """
    SELECT s.nspname FROM pg_namespace s WHERE s.nspname = 'shop' ORDER BY s.oid;
    SELECT c.relname, a.attnum, a.attname, t.typname, home.nspname, a.atttypmod, a.attndims, a.attnotnull AS notnull,
           own.description, whole.description, NULL kind, NULL members
      FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid JOIN pg_namespace s ON s.oid = c.relnamespace
      JOIN pg_type t ON t.oid = a.atttypid JOIN pg_namespace home ON home.oid = t.typnamespace
      LEFT JOIN pg_description own ON own.objoid = c.oid AND own.objsubid = a.attnum
      LEFT JOIN pg_description whole ON whole.objoid = c.oid AND whole.objsubid = 0
     WHERE s.nspname = 'shop' AND c.relkind IN ('r', 'v') AND a.attnum > 0
    UNION ALL
    SELECT c.relname, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, k.contype, k.conkey
      FROM pg_constraint k JOIN pg_class c ON c.oid = k.conrelid JOIN pg_namespace s ON s.oid = c.relnamespace
     WHERE s.nspname = 'shop' AND k.contype IN ('p', 'u') ORDER BY 1, 2;
    SELECT t.typname, e.enumlabel FROM pg_type t JOIN pg_enum e ON e.enumtypid = t.oid ORDER BY e.enumsortorder;
    SELECT t.typname, a.attname FROM pg_type t JOIN pg_class c ON c.oid = t.typrelid JOIN pg_attribute a ON a.attrelid = c.oid
     WHERE t.typtype = 'c' AND c.relkind = 'c' AND NOT a.attisdropped;
    SELECT i.tablename, i.indexname FROM pg_indexes i WHERE i.schemaname = 'shop' ORDER BY 1, 2"""
DUCKDB_SCANS = [
    ("every_type", ", ".join(f'"{name}"' for name, *_ in EVERY_TYPE), "true"),
    ("events", "NULL", "true"),
    ("orders", '"id", "total"', """"status" = 'paid' COLLATE "C" AND "id" >= '3' AND "customer" IN ('1', '2')"""),
]


def test_the_statements_of_duckdbs_attach(readers):
    def steps(shop):
        with shop.connect() as connection:
            yield answer(connection, "SELECT left(version(), 11), (SELECT count(*) FROM pg_settings s WHERE s.name LIKE 'rds%')")
            cursor = connection.execute(f"BEGIN TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY; {DUCKDB_CATALOG}")
            while cursor.nextset():
                yield cursor.fetchall()
            for table, columns, condition in DUCKDB_SCANS:
                [(pages,)] = answer(connection, f"SELECT relpages FROM pg_class WHERE oid = 'shop.{table}'::regclass")[1]
                # The extension splits a table that has pages by ctid.
                pieces = " AND ctid BETWEEN '(0,0)'::tid AND '(4294967295,0)'::tid" if (pages or 0) > 0 else ""
                scan = f'SELECT {columns} FROM "shop"."{table}" WHERE {condition}{pieces}'
                with cursor.copy(f'COPY ({scan}) TO STDOUT (FORMAT "binary");') as copy:
                    yield sorted(repr([None if value is None else bytes(value) for value in row]) for row in copy.rows())
            connection.execute("COMMIT")
            connection.execute("DISCARD ALL")

    assert list(steps(readers.strom)) == list(steps(readers.oracle))


def test_npgsql_4_finds_the_receive_function_of_each_type(readers):
    """Power BI has this driver. It cannot read a type that the join lacks, and recognizes an array by `array_recv`."""
    query = """SELECT t.typname, t.oid, p.proname, t.typtype, t.typbasetype, element.typname, r.rngsubtype, c.relkind
               FROM pg_type t JOIN pg_proc p ON p.oid = t.typreceive JOIN pg_namespace s ON s.oid = t.typnamespace
               LEFT JOIN pg_type element ON element.oid = t.typelem AND p.proname = 'array_recv'
               LEFT JOIN pg_range r ON r.rngtypid = t.oid LEFT JOIN pg_class c ON c.oid = t.typrelid"""
    scalars = """bool int2 int4 int8 float4 float8 numeric text varchar bytea
                 date time timestamp timestamptz interval uuid json jsonb"""
    names = [prefix + name for name in scalars.split() for prefix in ("", "_")]
    found = []
    for shop in (readers.strom, readers.oracle):
        with shop.connect() as connection:
            found.append({name: rest for name, *rest in connection.execute(query) if name in names})
    assert found[0] == found[1] and len(found[0]) == len(names)
    assert [found[0][name][1] for name in ("int4", "numeric", "_int4")] == ["int4recv", "numeric_recv", "array_recv"]

"""A mirrored database with one interface for PostgreSQL, MariaDB and MySQL, and checks that do not rely on the pipeline's own.

def test_something(mirror):  # It runs once for each kind of source, unless @on(*POSTGRES) or @on(*MYSQL) selects some.
    mirror.add_table("t", rows=100)
    mirror.start()
    with mirror.writing("t", range(50)), mirror.looking_up("t", range(100)):
        mirror.execute("ALTER TABLE t ADD c int DEFAULT 7")
        mirror.sync()
    mirror.assert_equal()
"""

import collections
import contextlib
import itertools

import pytest

import cli
from ingest_fixtures import Pipeline, repeating
from ingest_values import canonical
from mysql_servers import SourceServer
from postgres import Postgres, install_newest

POSTGRES, MYSQL = ("postgres", "newest_postgres"), ("mariadb", "newest_mysql")
NUMBERS = itertools.count()


def _parameters(kinds):
    return [pytest.param(kind, marks=[pytest.mark.full] if kind.startswith("newest") else []) for kind in kinds]


def on(*kinds):
    """Runs a test only for these kinds of source. The newest versions are marked `full`."""
    return pytest.mark.parametrize("source_kind", _parameters(kinds))


class Mirror(Pipeline):
    """A new database of the source, and the pipeline of the same name. Its checks cover the source's default schema."""

    is_postgres: bool
    arguments: list[str]  # of `strom ingest create`
    tables_query: str
    columns_query: str  # It returns the name and type of each column of a table.

    def __init__(self, target, source, name=None):
        super().__init__(target, name or f"m{next(NUMBERS)}")
        self.source = source

    def execute(self, *statements):
        """Runs them in a new session that commits automatically, and returns the rows of the last."""
        with self.connect() as connection, connection.cursor() as cursor:
            for statement in statements:
                cursor.execute(statement)
            return list(cursor.fetchall()) if cursor.description else []

    def add_table(self, name, rows=10, more=""):
        """Creates a table with the key `id`, the integer `v` and the columns `more`. Both count from 0."""
        statements = [f"CREATE TABLE {name} (id int PRIMARY KEY, v int{more and ', '}{more})"]
        if rows:
            statements.append(f"INSERT INTO {name} (id, v) VALUES " + ",".join(f"({id_},{id_})" for id_ in range(rows)))
        self.execute(*statements)

    def start(self, *arguments, buckets=1):
        return self.create(*self.arguments, "--buckets", buckets, *arguments).sync()

    def source_tables(self):
        return sorted(name for (name,) in self.execute(self.tables_query))

    def assert_equal(self, *tables, without=(), sync=True):
        """Asserts that the targets have the source's current rows and columns, and only nulls in their other columns.

        The default is all tables. `without` lists each TABLE or TABLE.COLUMN that is not mirrored.
        """
        if sync:
            self.sync()
        tables = tables or [table for table in self.source_tables() if table not in without]
        assert tables, "the source has no tables"
        with self.connect() as connection, connection.cursor() as cursor:
            for table in tables:
                cursor.execute(self.columns_query, [table])
                self._compare(cursor, table, {name: kind for name, kind in cursor.fetchall() if f"{table}.{name}" not in without})

    def _compare(self, cursor, table, columns):
        types = self.column_types(table)
        assert columns.keys() <= types.keys(), f"{table} lacks the columns {columns.keys() - types.keys()}"
        selection = [
            self.expression(self.quote(name), columns[name], kind) if name in columns else "NULL" for name, kind in types.items()
        ]
        cursor.execute(f"SELECT {', '.join(selection)} FROM {self.quote(table)}")

        def counted(rows):
            values = (map(canonical, row, types.values()) for row in rows)
            return collections.Counter(tuple(tuple(v) if isinstance(v, list) else v for v in row) for row in values)

        expected = counted(cursor.fetchall())
        found = counted([row[name] for name in types] for row in cli.scan(self.target, f"{self.name}.{table}"))
        missing, extra = (sorted(rows.elements(), key=repr) for rows in (expected - found, found - expected))
        assert not missing + extra, (
            f"{table} {list(types)} lacks {len(missing)} of {expected.total()} rows, and has {len(extra)} others:\n"
            f"only in the source: {missing[:3]!r:.1500}\nonly in the target: {extra[:3]!r:.1500}"
        )

    @contextlib.contextmanager
    def writing(self, table, keys, change="v = v + 1", key="id", pause_s=0.03):
        """Updates one of these rows after the other during the block, which fails if the source refuses a write."""
        turns, statement = itertools.cycle(keys), f"UPDATE {table} SET {change} WHERE {key} = %s"
        with self.connect() as connection, repeating(lambda: connection.cursor().execute(statement, [next(turns)]), pause_s):
            yield


class PostgresMirror(Mirror):
    is_postgres = True
    tables_query = (
        "SELECT relname FROM pg_class"
        " WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p') AND NOT relispartition"
    )
    columns_query = (
        "SELECT attname, atttypid::regtype::text FROM pg_attribute"
        " WHERE attrelid = quote_ident(%s)::regclass AND attnum > 0 AND NOT attisdropped"
    )

    def __init__(self, target, source, name=None):
        super().__init__(target, source, name)
        self.database = source.database(self.name)
        self.arguments, self.administer = self.database.arguments, self.database.administer

    def connect(self):
        return self.database.connect()

    def quote(self, name):
        return '"' + name.replace('"', '""') + '"'

    def expression(self, column, _source_type, target_type):
        if target_type == "STRING":  # A cast to text would remove padding, and add the mask of an address.
            return f"CASE WHEN num_nulls({column}) = 0 THEN concat({column}) END"
        return f"{column}::text[]" if target_type == "ARRAY<STRING>" else column

    def retype(self, table, column, new_type):
        """Returns the statement that changes a column's type."""
        return f"ALTER TABLE {table} ALTER {column} TYPE {new_type} USING {column}::{new_type}"


class MySqlMirror(Mirror):
    is_postgres = False
    tables_query = (
        "SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE'"
    )
    columns_query = (
        "SELECT column_name, data_type FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = %s"
    )

    def __init__(self, target, source, name=None):
        super().__init__(target, source, name)
        source.create_database(self.name)
        self.arguments, self.administer = source.arguments(self.name), self.execute

    def connect(self):
        return self.source.session(self.name)

    def quote(self, name):
        return "`" + name.replace("`", "``") + "`"

    def expression(self, column, source_type, target_type):
        cast = "CHAR" if target_type == "STRING" else {"time": "CHAR", "bit": "UNSIGNED", "float": "DOUBLE"}.get(source_type)
        if source_type in ("date", "datetime", "timestamp") and not cast:
            return f"IF({column} + 0 = 0, NULL, {column})"
        return f"CAST({column} AS {cast})" if cast else column

    def retype(self, table, column, new_type):
        return f"ALTER TABLE {table} MODIFY {column} {new_type}"


def new_source(kind, directory):
    """Returns a server of this kind, which a `with` block must start."""
    if kind not in POSTGRES:
        return SourceServer(directory, kind)
    if kind == "postgres":
        return Postgres()
    return Postgres(install_newest() or pytest.skip("micromamba is needed to install PostgreSQL from conda-forge"))


def new_mirror(target, source, name=None):
    return (PostgresMirror if isinstance(source, Postgres) else MySqlMirror)(target, source, name)


@pytest.fixture(params=_parameters(POSTGRES + MYSQL))
def source_kind(request):
    return request.param


@pytest.fixture(scope="session")
def shared_source(tmp_path_factory):
    """Returns a function from a kind to a running server. Tests share it, so they must not change its settings or its log."""
    servers = {}
    with contextlib.ExitStack() as stack:

        def get(kind):
            if kind not in servers:
                servers[kind] = stack.enter_context(new_source(kind, tmp_path_factory.mktemp(kind))).start()
            return servers[kind]

        yield get


@pytest.fixture
def mirror(ingest_server, shared_source, source_kind):
    with new_mirror(ingest_server, shared_source(source_kind)) as made:
        yield made
        print(ingest_server.tail(40))  # pytest shows this only for a failed test.

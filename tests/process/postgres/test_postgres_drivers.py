"""Real drivers and tools get from the port what they get from PostgreSQL. tests/support/postgres_clients has their programs."""

import contextlib
import os
import subprocess
import threading

import psycopg
import pytest

import postgres_programs as programs
from accounts import shared_directory
from harness import poll
from ports import free_port
from twin_shops import EVERY_TYPE, SLOW_QUERY

COMPARABLE = [name for name, _, kind, *_ in EVERY_TYPE if kind != "json"]


def cancelled(connection):
    """Runs a slow query and cancels it. A request that arrives before the query has no effect, so it is repeated."""
    ended = threading.Event()

    def cancel():
        while not ended.wait(0.2):
            connection.cancel_safe()

    canceller = threading.Thread(target=cancel)
    canceller.start()
    try:
        with pytest.raises(psycopg.errors.QueryCanceled):
            connection.execute(SLOW_QUERY)
    finally:
        ended.set()
        canceller.join()


@pytest.mark.parametrize("binary", [False, True], ids=["text", "binary"])
def test_psycopg_reads_and_binds_every_type(shops, binary):
    def steps(shop):
        with shop.connect() as connection:
            cursor = connection.cursor(binary=binary)
            both = cursor.execute("SELECT * FROM every_type ORDER BY id").fetchall()
            described = [(column.name, column.type_display) for column in cursor.description]
            values = dict(zip([column.name for column in cursor.description], both[0], strict=True))
            assert cursor.execute("SELECT * FROM every_type WHERE id = %s", [1]).fetchone() == both[0]
            mark = "%b" if binary else "%t"
            # PostgreSQL would not compare integer[] with the smallint[] that psycopg sends.
            casts = {"numbers": "::int[]"}
            found = [
                cursor.execute(f"SELECT id FROM every_type WHERE {name} = {mark}{casts.get(name, '')}", [values[name]]).fetchall()
                for name in COMPARABLE
            ]
            assert found == [[(1,)]] * len(COMPARABLE)
            return repr(both), described

    assert steps(shops.strom) == steps(shops.oracle)


def test_psycopg_streams_pipelines_and_cancels(shops):
    with shops.strom.connect() as connection:
        with connection.pipeline():
            cursors = [connection.execute(f"SELECT count(*) FROM orders WHERE id {test} %s", [3]) for test in ("<", "=", ">")]
        assert [cursor.fetchone() for cursor in cursors] == [(2,), (1,), (3,)]
        assert [n for (n,) in connection.cursor().stream("SELECT n FROM events ORDER BY n")] == list(range(2500))
        cancelled(connection)
        assert psycopg.types.TypeInfo.fetch(connection, "bigint").array_oid == 1016


def test_pgjdbc(shops):
    lines = shops.same_output(programs.jdbc_command())
    assert {"value: amount numeric BigDecimal -1234567890123456.7891", "paged: 2500", "cancelled: 57014"} <= set(lines)
    assert [line for line in lines if line.startswith("bound") and line.endswith("count: 0")] == []


@pytest.mark.full
@pytest.mark.parametrize(
    ("command", "proofs"),
    [
        (lambda: programs.python_command("asyncpg_steps.py"), ["bound numbers: 1", "paged: 3123750", "cancelled: 6"]),
        (programs.pgx_command, ["bound instant: [map[id:1]]", "cancelled: true"]),
        (programs.node_command, ['bound instant: [{"id":1}]', 'cancelled: "57014"']),
        (programs.odbc_command, ["bound amount: 1", "paged: [0, 1000, 2000]", "cancelled: 57014"]),
        (lambda: programs.python_command("sqlalchemy_steps.py", "psycopg"), ["bound tags: 1", "chunks: [1000, 1000, 500]"]),
        (lambda: programs.python_command("sqlalchemy_steps.py", "psycopg2"), ["bound tags: 1", "chunks: [1000, 1000, 500]"]),
    ],
    ids=["asyncpg", "pgx", "node-postgres", "odbc", "sqlalchemy-psycopg", "sqlalchemy-psycopg2"],
)
def test_driver(shops, command, proofs):
    assert set(proofs) <= set(shops.same_output(command()))


@pytest.mark.full
def test_a_flink_lookup_join_uses_the_secondary_index(shops):
    lines = shops.same_output(programs.flink_command())
    assert {"joined: +I[1, 3, new, 30.75]", "joined: +I[1, 6, paid, 61.50]", "joined: +I[4, null, null, null]"} <= set(lines)
    with shops.strom.connect() as connection:
        plan = connection.execute("EXPLAIN SELECT id, customer, status, total FROM orders WHERE customer = 1").fetchall()
    assert "by_customer" in str(plan)


@contextlib.contextmanager
def pgbouncer(shop):
    """Yields the shop behind a pool of two connections, which clients share between transactions."""
    pooled = shop._replace(port=free_port())
    with shared_directory() as directory:
        (directory / "users").write_text(f'"{shop.user}" "{shop.password}"\n')
        (directory / "pool.ini").write_text(
            f"[databases]\nshop = host=127.0.0.1 port={shop.port}\n[pgbouncer]\nlisten_addr = 127.0.0.1\n"
            f"listen_port = {pooled.port}\nunix_socket_dir =\nauth_type = scram-sha-256\nauth_file = {directory}/users\n"
            "pool_mode = transaction\ndefault_pool_size = 2\nserver_reset_query_always = 1\n"
        )
        command = [*programs.pgbouncer_command(), *(["--user=nobody"] if os.getuid() == 0 else []), directory / "pool.ini"]
        with (directory / "log").open("w") as log, subprocess.Popen(command, stderr=log) as process:
            try:
                poll(lambda: "process up" in (directory / "log").read_text(), "PgBouncer does not start")
                yield pooled
            finally:
                process.kill()
                print((directory / "log").read_text())


@pytest.mark.full
def test_pgbouncer_shares_sessions_between_clients_with_their_own_settings(shops):
    with pgbouncer(shops.strom) as pooled, contextlib.ExitStack() as stack:
        clients = [stack.enter_context(pooled.connect(options="", prepare_threshold=None)) for _ in range(6)]
        for hours, client in enumerate(clients):
            client.execute(f"SET TimeZone = 'Etc/GMT-{hours + 1}'")
        for condition in ("id = 1", "total < 11"):
            shown = [client.execute(f"SELECT placed::text FROM orders WHERE {condition}").fetchone()[0] for client in clients]
            assert [text[-3:] for text in shown] == ["+01", "+02", "+03", "+04", "+05", "+06"]
        cancelled(clients[0])
        with clients[0].transaction():
            assert clients[0].execute("SELECT status FROM orders WHERE id = %s", [2]).fetchone() == ("paid",)
        describe = [*programs.PSQL, r"--command=\d orders"]
        assert pooled.output(describe) == shops.oracle.output(describe)

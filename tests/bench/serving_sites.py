"""The servers of serving.py, which hold the same rows, and their clients."""

import contextlib
import os
import pathlib
import random
import re
import resource
import socket
import subprocess
import time

import host
import psycopg

import cli
import secured
from harness import poll
from lake import lake_options, sync
from ports import free_port
from postgres import Postgres
from server import Server

DATABASE = "shop"
KEY_QUERY = "\\set id random(1, :rows)\nSELECT * FROM orders WHERE id = :id"
GENERAL_QUERY = "SELECT status, count(*), max(amount) FROM recent GROUP BY status ORDER BY status"
COLUMNS = "id BIGINT PRIMARY KEY, customer BIGINT, status VARCHAR, amount DECIMAL(12, 2), note VARCHAR"
RECENT_ROWS = 1000
USERS = [f"reader{number}" for number in range(10)]


def fill(table, rows):
    """Both servers run this statement."""
    return f"""INSERT INTO {table}
               SELECT i, i::BIGINT * 7919 % {max(rows // 10, 1)}, 'status ' || i % 4, i % 10000 * 0.25, md5(i::VARCHAR)
               FROM generate_series(1, {rows}) AS series(i)"""


def children_of(pid):
    found = []
    for listing in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            found += map(int, listing.read_text().split())
    return found


class Site:
    """A server with the PostgreSQL protocol."""

    def __init__(self, directory, rows, programs, port, pid):
        self.directory, self.rows, self.programs, self.port, self.pid = directory, rows, programs, port, pid
        self.address = f"host=127.0.0.1 port={port} user=postgres dbname={DATABASE} sslmode=disable gssencmode=disable"

    def rows_of(self, query):
        with psycopg.connect(self.address, autocommit=True) as connection:
            return connection.execute(query).fetchall()

    def pgbench(self, script, connections, each, protocol="prepared", *flags):
        (self.directory / "script").write_text(script + ";\n")
        sizes = [f"--client={connections}", f"--transactions={each}", f"--define=rows={self.rows}"]
        command = [self.programs / "pgbench", "--no-vacuum", "--file=script", f"--protocol={protocol}", *sizes, *flags]
        done = subprocess.run([*command, self.address], cwd=self.directory, capture_output=True, text=True, check=False)
        assert done.returncode == 0 and f"processed: {connections * each}/" in done.stdout, done.stdout + done.stderr

    def latencies_us(self, script, count, protocol="prepared"):
        self.pgbench(script, 1, count, protocol, "--log")
        [log] = self.directory.glob("pgbench_log.*")
        lines = log.read_text().splitlines()
        log.unlink()
        return [int(line.split()[2]) for line in lines]

    def cpu_s(self):
        """Returns the CPU time of the server and its children. That of the ended ones counts in clock ticks."""
        running = 0
        for child in children_of(self.pid):
            with contextlib.suppress(OSError):
                running += host.cpu_s([child])
        ticks = pathlib.Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()[13:15]
        return host.cpu_s([self.pid]) + running + sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")

    def latencies_in_turn_ms(self, rounds):
        """Each of the users runs the general query once per round. The first round is not measured."""
        latencies = []
        with contextlib.ExitStack() as stack:
            sessions = [stack.enter_context(self.log_in(user)) for user in USERS]
            for session in sessions * (rounds + 1):
                start = time.perf_counter()
                assert len(session.execute(GENERAL_QUERY, prepare=False).fetchall()) == 4
                latencies.append(1000 * (time.perf_counter() - start))
        return latencies[len(USERS) :]

    def log_in(self, user):
        return psycopg.connect(self.address, autocommit=True)

    def copy(self, table):
        """Returns the length of the table's binary export."""
        command = [self.programs / "psql", "--no-psqlrc", self.address, "--command", f"COPY {table} TO STDOUT (FORMAT binary)"]
        return len(subprocess.run(command, capture_output=True, check=True).stdout)

    def wait_for_disconnects(self):
        pass

    def cpu_s_of(self, work):
        self.wait_for_disconnects()
        before = self.cpu_s()
        work()
        self.wait_for_disconnects()
        return self.cpu_s() - before


class PostgresSite(Site):
    def __init__(self, stack, directory, rows):
        directory.mkdir()
        server = stack.enter_context(Postgres(shared_buffers="512MB", autovacuum="off")).start()
        statements = [f"CREATE TABLE {table} ({COLUMNS})" for table in ("orders", "recent", "tiered")]
        statements += [fill("orders", rows), fill("tiered", rows), fill("recent", RECENT_ROWS)]
        statements += ["VACUUM (FREEZE, ANALYZE)", "CHECKPOINT"]
        server.database(DATABASE).administer(*statements)
        super().__init__(directory, rows, server.programs, server.port, server.process.pid)

    def wait_for_disconnects(self):
        def has_backend():
            titles = []
            for child in children_of(self.pid):
                with contextlib.suppress(OSError):
                    titles.append(pathlib.Path(f"/proc/{child}/cmdline").read_bytes())
            return any(not title or b"127.0.0.1" in title for title in titles)  # One that has exited has no title.

        poll(lambda: not has_backend(), "PostgreSQL keeps a backend")


class StromSite(Site):
    def __init__(self, stack, directory, rows, buckets, programs):
        directory.mkdir()
        port, self.http_port, self.buckets = free_port(), free_port(), buckets
        options = {"strom.postgres.listen": f"127.0.0.1:{port}", "strom.http.listen": f"127.0.0.1:{self.http_port}"}
        options |= lake_options("iceberg", directory / "warehouse")
        self.server = stack.enter_context(Server(directory).with_options(options)).start()
        stack.callback(self.server.stop)
        self.write(f"CREATE DATABASE {DATABASE}")
        self.write(self.create("orders"), self.create("recent"), fill("shop.orders", rows), fill("shop.recent", RECENT_ROWS))
        super().__init__(directory, rows, programs, port, self.server.process.pid)

    def create(self, table):
        return f"CREATE TABLE {DATABASE}.{table} ({COLUMNS}) DISTRIBUTED BY (id) INTO {self.buckets} BUCKETS"

    def fill_lake(self):
        lake = "WITH ('table.datalake.enabled' = 'true', 'table.datalake.freshness' = '1h')"
        self.write(f"{self.create('tiered')} {lake}", fill(f"{DATABASE}.tiered", self.rows))
        sync(self.server, f"{DATABASE}.tiered")
        self.settle()

    def write(self, *statements):
        cli.strom(self.server, "sql", "--write", ";".join(statements))

    def http_lookups(self, connections, each):
        """Each connection has one request open, as each of pgbench's has."""
        with contextlib.ExitStack() as stack:
            sockets = [stack.enter_context(socket.create_connection(("127.0.0.1", self.http_port))) for _ in range(connections)]
            for _ in range(each):
                keys = [random.randint(1, self.rows) for _ in sockets]
                for one, key in zip(sockets, keys, strict=True):
                    one.sendall(
                        f"GET /api/v2/tables/{DATABASE}/orders/lookup?key={key} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode()
                    )
                for one, key in zip(sockets, keys, strict=True):
                    body = http_body(one)
                    assert b"%d," % key in body and b"status %d" % (key % 4) in body, body

    def idle_mb(self, count):
        """Returns the growth of the server's resident memory for connections that have each run a query by key."""
        limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        before = self.resident_mb()
        with contextlib.ExitStack() as stack:
            for _ in range(count):
                connection = stack.enter_context(psycopg.connect(self.address, autocommit=True))
                assert connection.execute("SELECT id FROM orders WHERE id = %s", [1], prepare=True).fetchall() == [(1,)]
            return self.resident_mb() - before

    def resident_mb(self):
        return int(re.search(r"RssAnon:\s+(\d+)", pathlib.Path(f"/proc/{self.pid}/status").read_text())[1]) * 1024 / 1e6

    def settle(self):
        """Waits for flushes and compactions: until the server uses under 5% of a core."""
        while self.cpu_s_of(lambda: time.sleep(0.2)) > 0.01:
            pass

    def upsert_cpu_us(self, count, indexed):
        self.write(self.create("written"), *[f"CREATE INDEX by_customer ON {DATABASE}.written (customer)"] * indexed)
        self.settle()
        used = self.cpu_s_of(lambda: (self.write(fill(f"{DATABASE}.written", count)), self.settle()))
        self.write(f"DROP TABLE {DATABASE}.written PURGE")
        return 1e6 * used / count


class SecuredSite(Site):
    """Strom with logins and ACLs, whose workers each serve one user."""

    def __init__(self, stack, directory, programs):
        directory.mkdir()
        port = free_port()
        server = Server(directory).with_options(secured.SECURED | {"strom.postgres.listen": f"127.0.0.1:{port}"})
        admin = secured.User(secured.start(stack.enter_context(server)), "admin")
        stack.callback(server.stop)
        create = f"CREATE DATABASE {DATABASE}; CREATE TABLE {DATABASE}.recent ({COLUMNS})"
        admin.strom("sql", "--write", f"{create}; {fill(f'{DATABASE}.recent', RECENT_ROWS)}")
        for user in USERS:
            admin.strom("user", "create", user, stdin=secured.password(user) + "\n")
            admin.grant(user, "read", "--database", DATABASE)
        super().__init__(directory, RECENT_ROWS, programs, port, server.process.pid)

    def log_in(self, user):
        return psycopg.connect(self.address, user=user, password=secured.password(user), autocommit=True)


def http_body(connection):
    received = b""
    while True:
        head, separator, body = received.partition(b"\r\n\r\n")
        if separator and len(body) >= int(re.search(rb"(?i)content-length: (\d+)", head)[1]):
            assert head.startswith(b"HTTP/1.1 200"), received
            return body
        more = connection.recv(65536)
        assert more, f"the server closed the connection after {received!r}"
        received += more

"""PostgreSQL as a process on a free loopback port, ready for logical replication.

with Postgres() as postgres:
    shop = postgres.start().database("shop")
    shop.execute("CREATE TABLE orders (id int PRIMARY KEY)")
    cli.strom(server, "ingest", "create", "shop", *shop.arguments)
"""

import contextlib
import functools
import os
import pathlib
import pwd
import re
import shutil
import signal
import subprocess
import tempfile
from typing import NamedTuple

import psycopg

from harness import poll
from installs import conda_prefix, debian_prefix
from ports import free_port

NEWEST_VERSION = "18.6"
# That build cannot be moved, and `nobody` cannot reach root's home directory, so root installs it here.
SYSTEM_CACHE = "/var/cache/strom-tests/"
USER, PASSWORD = "strom", "correct horse's battery"
SETTINGS = {
    "listen_addresses": "127.0.0.1",
    "unix_socket_directories": "",
    "wal_level": "logical",
    "fsync": "off",
    "jit": "off",
    "shared_buffers": "16MB",
    "dynamic_shared_memory_type": "mmap",
    "max_replication_slots": 64,
    "max_wal_senders": 64,
}


class Installation(NamedTuple):
    root: pathlib.Path
    programs: str  # It is relative to the root.
    is_private: bool = False  # Other users need a copy.


@functools.cache
def install_packaged():
    """Returns the distribution's PostgreSQL, which it unpacks into the cache unless it is installed."""
    # The server's package has the version of libpq, which the product needs, in its name.
    version = subprocess.check_output(["dpkg-query", "--show", "--showformat=${Version}", "libpq-dev"], text=True)
    major = re.match(r"\d+", version)[0]
    programs = f"usr/lib/postgresql/{major}/bin"
    if pathlib.Path("/", programs, "postgres").exists():
        return Installation(pathlib.Path("/"), programs)
    # The client's package has pg_basebackup.
    return Installation(debian_prefix(f"postgresql-client-{major}", f"postgresql-{major}"), programs, is_private=True)


def install_newest():
    """Returns NEWEST_VERSION from conda-forge, or None if it is not in the cache and micromamba is not on PATH."""
    directory = SYSTEM_CACHE if os.getuid() == 0 else ""
    try:
        prefix = conda_prefix(f"{directory}postgresql-{NEWEST_VERSION}", f"postgresql={NEWEST_VERSION}")
    except FileNotFoundError:
        return None
    return Installation(prefix, "bin")


class Database:
    """A database that USER owns. USER may replicate, and is no superuser."""

    def __init__(self, server, name):
        self.server, self.name = server, name
        self.url = f"postgres://{USER}@127.0.0.1:{server.port}/{name}"
        self.arguments = ["--from", self.url, "--password-file", str(server.password_file)]

    def connect(self, user=USER, **parameters):
        return psycopg.connect(
            host="127.0.0.1",
            port=self.server.port,
            dbname=self.name,
            user=user,
            password=PASSWORD,
            autocommit=True,
            prepare_threshold=None,
            gssencmode="disable",
            client_encoding="UTF8",
            **parameters,
        )

    def execute(self, *statements, user=USER):
        """Runs each statement in a transaction of its own, and returns the rows of the last."""
        with self.connect(user) as connection:
            cursor = [connection.execute(statement) for statement in statements][-1]
            return cursor.fetchall() if cursor.description else []

    def administer(self, *statements):
        return self.execute(*statements, user="postgres")


class Postgres:
    """PostgreSQL refuses to run as root, so root runs it as `nobody`, in a directory that this user can reach."""

    def __init__(self, installation=None, **settings):
        root, programs, is_private = installation or install_packaged()
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="strom-postgres."))
        self.data, self.log = self.directory / "data", self.directory / "log"
        self.port = free_port()
        self.settings = SETTINGS | settings
        self.process = None
        self.password_file = self.directory / "password"
        self.password_file.write_text(PASSWORD + "\n")
        self.password_file.chmod(0o600)
        self.account = {}
        if os.getuid() == 0:
            nobody = pwd.getpwnam("nobody")
            os.chown(self.directory, nobody.pw_uid, nobody.pw_gid)
            self.account = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
            if is_private:
                unused = shutil.ignore_patterns("bitcode", "locale", "man", "doc")
                root = shutil.copytree(root, self.directory / "package", symlinks=True, ignore=unused)
        self.programs = root / programs

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process is not None:
            self.kill()
        shutil.rmtree(self.directory)

    def _launch(self, program, *arguments):
        with self.log.open("ab") as log:
            return subprocess.Popen(
                [self.programs / program, "-D", self.data, *arguments],
                cwd=self.directory,
                env={"LC_ALL": "C.UTF-8", "LOCPATH": str(self.directory)},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                **self.account,
            )

    def start(self):
        """Creates the data directory if there is none, and returns when the server accepts connections."""
        new = not self.data.exists()
        if new:
            assert self._launch("initdb", "--no-sync", "--username=postgres", "--auth=trust").wait() == 0, self.log.read_text()
            (self.data / "pg_hba.conf").write_text(
                "host all postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n"
                "host replication postgres 127.0.0.1/32 trust\n"
            )
        self.process = self._launch(
            "postgres", f"--port={self.port}", *(f"--{key}={value}" for key, value in self.settings.items())
        )
        poll(self._answers, "PostgreSQL does not answer", limit_s=120, pause_s=0.05)
        if new:
            self.administer(f"CREATE ROLE {USER} LOGIN REPLICATION PASSWORD $${PASSWORD}$$")
        return self

    def _answers(self):
        assert self.process.poll() is None, self.log.read_text()
        with contextlib.suppress(psycopg.OperationalError):
            return self.administer("SELECT 1")
        return False

    def stop(self, signal_number=signal.SIGINT):
        self.process.send_signal(signal_number)
        self.process.wait(120)

    def kill(self):
        """Ends all its processes without a checkpoint, so that the next start recovers from a crash."""
        self.stop(signal.SIGQUIT)

    @contextlib.contextmanager
    def standby(self):
        """Yields a running standby, which streams through a slot and can synchronize logical slots."""
        with Postgres(Installation(self.programs, "."), **self.settings | {"hot_standby_feedback": "on"}) as standby:
            source = f"--dbname=host=127.0.0.1 port={self.port} user=postgres dbname=postgres gssencmode=disable"
            options = [
                "--write-recovery-conf",
                "--create-slot",
                f"--slot=standby{standby.port}",
                "--checkpoint=fast",
                "--no-sync",
            ]
            assert standby._launch("pg_basebackup", source, *options).wait() == 0, standby.log.read_text()
            standby.start()
            poll(
                lambda: standby.administer("SELECT 1 FROM pg_stat_wal_receiver WHERE status = 'streaming'"),
                "no WAL arrives",
                120,
                0.05,
            )
            yield standby

    def follow(self, primary):
        """Starts this former primary, which was stopped cleanly, as a standby. It keeps its slots."""
        (self.data / "standby.signal").touch()
        self.settings["primary_conninfo"] = f"host=127.0.0.1 port={primary.port} user=postgres gssencmode=disable"
        self.start()

    def catch_up(self, primary):
        """Waits until this standby has replayed what the primary has flushed."""
        [(end,)] = primary.administer("SELECT pg_logical_emit_message(true, 'test', '')::text")
        poll(lambda: self.administer(f"SELECT 1 WHERE pg_last_wal_replay_lsn() > '{end}'"), "the standby lags", 120, 0.05)

    def administer(self, *statements):
        """Runs statements as the superuser."""
        return Database(self, "postgres").administer(*statements)

    def database(self, name, options=""):
        self.administer(f'CREATE DATABASE "{name}" OWNER {USER} STRATEGY FILE_COPY {options}')
        return Database(self, name)

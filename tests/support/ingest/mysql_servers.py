"""Debian's MariaDB and conda-forge's MySQL as sources of pipelines. STROM_MYSQL_VERSION selects another MySQL."""

import os
import subprocess

import pymysql
import pytest
from mariadb import MariaDb

from harness import poll
from ingest_fixtures import LIMIT_S, Pipeline, worker_pids
from installs import cached, conda_prefix

FLAVORS = ["mariadb", pytest.param("mysql", marks=pytest.mark.full)]
NEWEST_FLAVORS = ["mariadb", pytest.param("newest_mysql", marks=pytest.mark.full)]
NEWEST_MYSQL_VERSION = "9.6.0"
MYSQL_VERSION = os.environ.get("STROM_MYSQL_VERSION", "8.4.2")
PARTITIONS = "PARTITION BY RANGE (id) (PARTITION p VALUES LESS THAN (10), PARTITION q VALUES LESS THAN (20))"
PASSWORD = "s3cret of the source"


def installed_mysqld(version=MYSQL_VERSION):
    try:
        return conda_prefix(f"mysql-{version}", f"mysql-server={version}") / "bin/mysqld"
    except FileNotFoundError:
        pytest.skip("micromamba is needed to install MySQL from conda-forge")


def installed_newest_mysqld():
    return installed_mysqld(NEWEST_MYSQL_VERSION)


class SourceServer(MariaDb):
    """A server that can be restarted with other options. Its user `strom` has only the documented privileges."""

    def __init__(self, directory, flavor, *options):
        super().__init__(directory)
        self.is_mariadb = flavor == "mariadb"
        installers = {"mysql": installed_mysqld, "newest_mysql": installed_newest_mysqld}
        self.executable = "/usr/sbin/mariadbd" if self.is_mariadb else installers[flavor]()
        self.options = list(options)
        self.data = self.directory / "source"
        self.password_file = self.directory / "password"
        self.storage = ["--no-defaults", f"--datadir={self.data}", *(["--user=root"] if os.getuid() == 0 else [])]
        self.storage.append("--innodb-log-file-size=16M" if self.is_mariadb else "--innodb-redo-log-capacity=32M")

    def __exit__(self, *_):
        self.kill()

    def _initialize(self, directory):
        """Creates the empty data directory that all servers of this build copy. Each then generates its own UUID."""
        directory.mkdir()
        storage = [f"--datadir={directory}/data" if option.startswith("--datadir") else option for option in self.storage]
        if self.is_mariadb:
            storage = [option for option in storage if option != "--user=root"]
            command = ["mariadb-install-db", *storage, "--auth-root-authentication-method=normal", "--skip-test-db"]
        else:
            command = [self.executable, *storage, "--initialize-insecure"]
        subprocess.run(command, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        (directory / "data/auto.cnf").unlink(missing_ok=True)

    def start(self):
        self.password_file.write_text(PASSWORD)
        self.password_file.chmod(0o600)
        template = cached(f"mysql-data/{os.stat(self.executable).st_size}", self._initialize)
        subprocess.run(["cp", "-r", "--sparse=always", template / "data", self.data], check=True)
        self.restart()
        self.run(f"CREATE USER IF NOT EXISTS strom IDENTIFIED BY '{PASSWORD}'")
        self.run(f"GRANT REPLICATION SLAVE, REPLICATION CLIENT{', SLAVE MONITOR' if self.is_mariadb else ''} ON *.* TO strom")
        return self

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def restart(self, *more):
        self.kill()
        options = ["--bind-address=127.0.0.1", f"--port={self.port}", "--socket=source.sock", "--max-allowed-packet=64M"]
        options += ["--server-id=1", "--log-bin=binlog", "--binlog-format=ROW", "--binlog-row-metadata=FULL"]
        options += ["--default-time-zone=+05:30", "--character-set-server=utf8mb4"]
        options += self.options
        options += [] if self.is_mariadb else ["--mysqlx=OFF", "--performance-schema=OFF"]
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [self.executable, *self.storage, *options, *more], stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        poll(self._answers, "the source does not answer", LIMIT_S, 0.1)

    def session(self, database):
        return pymysql.connect(
            host="127.0.0.1",
            port=self.port,
            user="root",
            database=database,
            autocommit=True,
            ssl_disabled=True,
            init_command="SET time_zone = '+00:00'",
        )

    def query(self, statement):
        with self.session(None) as session, session.cursor() as cursor:
            cursor.execute(statement)
            return cursor.fetchall()

    def replicate_from(self, primary):
        """Both need GTIDs and different server IDs. A former primary continues after its own transactions."""
        if self.is_mariadb:
            mode = "current_pos" if primary.query("SELECT @@gtid_slave_pos")[0][0] else "slave_pos"
            command, prefix, position = "MASTER", "MASTER", f"USE_GTID = {mode}"
        else:
            command, prefix, position = "REPLICATION SOURCE", "SOURCE", "AUTO_POSITION = 1"
        options = ["HOST = '127.0.0.1'", f"PORT = {primary.port}", "USER = 'root'", position]
        self.run(f"CHANGE {command} TO {', '.join(f'{prefix}_{option}' for option in options)}")
        self.run("START REPLICA")
        return self

    def catch_up(self, primary):
        [(gtids,)] = primary.query("SELECT @@gtid_binlog_pos" if self.is_mariadb else "SELECT @@global.gtid_executed")
        wait = "MASTER_GTID_WAIT" if self.is_mariadb else "WAIT_FOR_EXECUTED_GTID_SET"
        poll(lambda: self.query(f"SELECT {wait}('{gtids}', 1)")[0][0] == 0, "the replica stays behind", LIMIT_S)

    def promote(self):
        self.run("STOP REPLICA")
        self.run("RESET REPLICA ALL")

    def purge_binlog(self):
        def is_purged():
            self.run(f"PURGE BINARY LOGS TO '{self.query('SHOW BINARY LOGS')[-1][0]}'")
            return len(self.query("SHOW BINARY LOGS")) == 1

        self.run("FLUSH BINARY LOGS")
        poll(is_purged, "the source keeps its old binlog files", LIMIT_S, 0.05)

    def create_database(self, name):
        self.run(f"CREATE DATABASE {name}")
        self.run(f"GRANT SELECT, LOCK TABLES ON {name}.* TO strom")

    def arguments(self, path, user="strom"):
        return ["--from", f"mysql://{user}@127.0.0.1:{self.port}/{path}", "--password-file", str(self.password_file)]


class Site(Pipeline):
    """A new database of the source, and the pipeline of the same name."""

    def __init__(self, target, source, name):
        super().__init__(target, name)
        self.source = source
        source.create_database(name)

    def execute(self, *statements):
        """Runs them in a session of their own, and returns the last result."""
        with self.source.session(self.name) as session, session.cursor() as cursor:
            for statement in statements:
                cursor.execute(statement)
            return list(cursor.fetchall())

    def add_table(self, name, value_type="INT", clause=""):
        self.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY, v {value_type}) {clause}", f"INSERT INTO {name} VALUES (1, '1')")

    def start(self, *arguments, query=""):
        self.create(*self.source.arguments(self.name + query), "--buckets", 1, *arguments)
        return self.sync()

    def pause(self):
        self.run("pause")
        poll(lambda: not worker_pids(self.target.process.pid), "the worker still runs", LIMIT_S, 0.05)

    def errors(self):
        """Returns the reason of each stopped table, once the source's present state has arrived."""
        self.failure("sync", "--max-wait", f"{LIMIT_S}s")
        return {name: table["error"] for name, table in self.tables().items() if table["state"] == "stopped"}

    def assert_mirrors(self, table):
        assert [(row["id"], row["v"]) for row in self.rows(table)] == self.execute(f"SELECT id, v FROM {table} ORDER BY id")

"""MySQL and MariaDB for ingest_events.py."""

from harness import poll
from ingest_events import PARTITION_IDS, Events
from ingest_fixtures import LIMIT_S


class MySqlEvents(Events):
    partitioning = f"PARTITION BY RANGE (id) (PARTITION p0 VALUES LESS THAN ({PARTITION_IDS}))"

    def __init__(self, run):
        run.workload.execute("CREATE DATABASE staging")
        super().__init__(run)

    def ordinary(self):
        return [*super().ordinary(), self.log_statements]

    def maintenance(self, table):
        return [f"ALTER TABLE {table} COMMENT 'busy'", f"OPTIMIZE TABLE {table}"]

    def swap(self, table, query):
        return [
            f"CREATE TABLE _{table}_gho LIKE {table}",
            f"INSERT INTO _{table}_gho {query}",
            f"RENAME TABLE {table} TO _{table}_del, _{table}_gho TO {table}",
            f"DROP TABLE _{table}_del",
        ]

    def attach(self, table, partition, ids, rows):
        return [
            f"ALTER TABLE {table} FORCE",  # MySQL exchanges no partition of a table with instantly added columns.
            f"CREATE TABLE staging.{partition} LIKE {table}",
            f"ALTER TABLE staging.{partition} REMOVE PARTITIONING",
            f"INSERT INTO staging.{partition} {rows}",
            f"ALTER TABLE {table} ADD PARTITION (PARTITION {partition} VALUES LESS THAN ({ids.stop}))",
            f"ALTER TABLE {table} EXCHANGE PARTITION {partition} WITH TABLE staging.{partition}",
        ]

    def removals(self, table, partition):
        return [f"ALTER TABLE {table} {verb} PARTITION {partition}" for verb in ("DROP", "TRUNCATE")]

    def commit_in_two_phases(self):
        self.allow_gaps()
        prepare = ["XA END 'x'", "XA PREPARE 'x'"]
        self.workload.transact(5, "XA START 'x'", [*prepare, "XA COMMIT 'x'"], [*prepare, "XA ROLLBACK 'x'"])

    def log_statements(self):
        self.allow_gaps()
        self.execute("SET binlog_format = STATEMENT")
        self.workload.transact(5)
        self.execute("SET binlog_format = ROW")

    def promote(self):
        source = self.dialect.source
        source.kill()
        (source.data / "auto.cnf").unlink(missing_ok=True)
        source.options.append("--server-id=2")
        source.restart()

    def discard_log(self):
        def files(statement):
            self.execute(statement, "SHOW BINARY LOGS")
            return [row[0] for row in self.workload.cursor.fetchall()]

        last = files("FLUSH BINARY LOGS")[-1]
        poll(lambda: files(f"PURGE BINARY LOGS TO '{last}'") == [last], "the binlog stays", LIMIT_S, 0.1)

"""PostgreSQL for ingest_events.py."""

from harness import poll
from ingest_events import PARTITION_IDS, Events
from ingest_fixtures import LIMIT_S


class PostgresEvents(Events):
    partitioning = f"PARTITION BY RANGE (id); CREATE TABLE p0 PARTITION OF {{0}} FOR VALUES FROM (0) TO ({PARTITION_IDS})"

    def __init__(self, run):
        run.workload.execute("CREATE SCHEMA staging")
        super().__init__(run)
        self.server = self.dialect.database.server

    def ordinary(self):
        return [*super().ordinary(), self.alter_publication]

    def solitary(self):
        return [*super().solitary(), self.inherit, self.stop_table_for_long]

    def maintenance(self, table):
        return [f"COMMENT ON TABLE {table} IS 'busy'", f"VACUUM FULL {table}"]

    def swap(self, table, query):
        return [
            f"CREATE TABLE staging.{table} (LIKE {table} INCLUDING ALL)",
            f"INSERT INTO staging.{table} {query}",
            f"DROP TABLE {table}; ALTER TABLE staging.{table} SET SCHEMA public",
        ]

    def attach(self, table, partition, ids, rows):
        return [
            f"CREATE TABLE staging.{partition} (LIKE {table} INCLUDING ALL)",
            f"INSERT INTO staging.{partition} {rows}",
            f"ALTER TABLE {table} ATTACH PARTITION staging.{partition} FOR VALUES FROM ({ids.start}) TO ({ids.stop})",
        ]

    def removals(self, table, partition):
        return [f"{verb} staging.{partition}" for verb in ("DROP TABLE", "TRUNCATE", f"ALTER TABLE {table} DETACH PARTITION")]

    def commit_in_two_phases(self):
        prepare = "PREPARE TRANSACTION 'x'"
        self.workload.transact(5, "BEGIN", [prepare, "COMMIT PREPARED 'x'"], [prepare, "ROLLBACK PREPARED 'x'"])

    def alter_publication(self):
        """No reading of the catalog can see that the publication omitted updates and deletes for a while."""
        self.allow_gaps()
        alter = f"ALTER PUBLICATION {self.pipeline.status()['slot']} SET (publish = '{{}}')"
        self.workload.transact(
            3, f"BEGIN; {alter.format('insert')}", [alter.format("insert, update, delete, truncate"), "COMMIT"]
        )

    def inherit(self):
        self.execute("CREATE TABLE staging.heir () INHERITS (family0)")
        self.pipeline.sync()
        self.pipeline.wait_for(lambda status: "staging.heir" in str(status))

    def promote(self):
        self.server.stop()
        (self.server.data / "standby.signal").touch()
        (self.server.data / "standby.signal").chmod(0o666)
        self.server.start()
        assert self.server.administer("SELECT pg_promote()") == [(True,)]

    def limit_slots(self, size):
        self.server.administer(f"ALTER SYSTEM SET max_slot_wal_keep_size = '{size}'", "SELECT pg_reload_conf()")

    def skip_segment(self):
        """Advances the WAL by 16 MiB, and returns whether the slot is lost."""
        statements = ["SELECT txid_current()", "SELECT pg_switch_wal()", "CHECKPOINT"]
        return self.server.administer(*statements, "SELECT 1 FROM pg_replication_slots WHERE wal_status = 'lost'")

    def discard_log(self):
        self.limit_slots(0)
        poll(self.skip_segment, "the slot stays valid", LIMIT_S)
        self.limit_slots(-1)

    def stop_table_for_long(self):
        """A value that cannot be stored needs a person, but its table must not cost the others their slot."""
        self.execute("CREATE TABLE dates (id int PRIMARY KEY, day date)", "INSERT INTO dates VALUES (1, NULL), (2, NULL)")
        self.pipeline.sync()
        self.limit_slots("128MB")
        self.execute("UPDATE dates SET day = 'infinity' WHERE id = 1", "DELETE FROM dates WHERE id = 2")
        assert "dates" in self.pipeline.failure("sync")
        assert not any(self.skip_segment() for _ in range(6))
        retained = "SELECT pg_current_wal_lsn() - confirmed_flush_lsn FROM pg_replication_slots"
        self.run.transact_until(lambda _: self.server.administer(retained)[0][0] < 16 << 20)
        self.limit_slots(-1)
        self.execute("UPDATE dates SET day = '2020-02-02'")
        self.pipeline.run("resume")
        self.pipeline.sync()
        assert self.pipeline.rows("dates") == [{"id": 1, "day": "2020-02-02"}]

"""Writes and rounds, mixed with a second engine and a careless operator, against a model of what was acknowledged.

For rows that nobody deleted on purpose: a read returns every row or an error; Strom never deletes the last copy; sync succeeds
and health is green only if the lake has the rows; and a repair brings back every row that still exists. Rows that SQL has
deleted return only with older servers' data, through a repair that warns of it, or if the second engine rolls the lake back
and then expires the history that shows it.
"""

import contextlib
import itertools
import random
import shutil

import pytest

import cli
import iceberg_readers
import paimon_readers
from harness import find, poll
from lake import FORMATS
from lake_site import started_site
from restoring import storage

site = pytest.fixture(started_site, params=FORMATS, name="site")
OTHER_KEYS = 1_000_000  # the second engine's keys start here
# The second engine's rows are from 1970, so they expire.
BY_TIME = {"table.datalake.partition-by": "hour(__timestamp)", "table.datalake.partition-retention": "1d"}
SORTED = {"table.datalake.sort-by": "k DESC", "iceberg.write.target-file-size-bytes": "1"}
VERSION_3 = {"iceberg.format-version": "3", "iceberg.strom.rewrite-deleted-percent": "100"}


class Model:
    def __init__(self, site, seed, java, properties):
        self.site, self.random, self.java = site, random.Random(seed), java
        self.properties = properties
        self.numbers = itertools.count()
        self.expected = {}  # by key: the lowest version that a read may return
        self.deleted = set()  # through Strom
        self.removed = set()  # by a statement that also rewrote the lake
        self.rolled_back = set()  # the removed keys of a log table that a rollback has put into the lake again
        self.backup = None

    # What exists, and what must hold.

    @staticmethod
    def versions(rows):
        own = [(row["k"], int(row["v"])) for row in rows if row["k"] < OTHER_KEYS]
        assert len(dict(own)) == len(own), f"a row is there twice: {sorted(own)}"
        return dict(own)

    def in_lake(self):
        return self.versions(self.site.other("read")) if self.site.location.exists() else {}

    def anywhere(self):
        servers, lake = self.versions(cli.scan(self.site.server, "t", "--no-lake")), self.in_lake()
        return {key: max(servers.get(key, -1), lake.get(key, -1)) for key in servers | lake}

    def assert_has_all(self, found, what):
        missing = {key: version for key, version in self.expected.items() if found.get(key, -1) < version}
        assert not missing, f"{what} lacks {missing}"

    def assert_is_right(self, found, what):
        self.assert_has_all(found, what)
        assert not self.deleted & found.keys(), f"{what} has deleted keys"
        assert not self.removed & found.keys(), f"{what} has removed keys"

    def forget_deletions(self):
        self.deleted.clear()
        self.removed.clear()

    def check(self):
        self.assert_has_all(self.anywhere(), "the union of servers and lake")
        if cli.run(self.site.server, "scan", "t").returncode == 0:
            self.assert_is_right(self.versions(cli.scan(self.site.server, "t")), "a scan")

    def give_up_destroyed_rows(self):
        found = self.anywhere()
        self.expected = {key: min(version, found[key]) for key, version in self.expected.items() if key in found}

    # Strom's users.

    def write(self):
        version = next(self.numbers)
        keys = self.random.sample(range(12), 3) if self.site.keyed else [next(self.numbers) for _ in range(3)]
        text = "k,v\n" + "".join(f"{key},{version}\n" for key in keys)
        done = cli.run(self.site.server, "upsert" if self.site.keyed else "append", "t", "--format", "csv", stdin=text)
        assert done.returncode == 0 or "strom lake repair" in done.stderr, done.stderr
        if done.returncode == 0:
            self.expected |= dict.fromkeys(keys, version)
            self.deleted -= set(keys)
            self.removed -= set(keys)

    def delete(self):
        if not self.site.keyed or not self.expected or self.site.status()["refuses_writes"]:
            return
        key = self.random.choice(sorted(self.expected))
        if key in self.site.keys("--no-lake"):
            cli.write(self.site.server, "delete", "t", [{"k": key}])
            del self.expected[key]
            self.deleted.add(key)

    def run_removal(self, statement, keys):
        """A failure may leave some of the rows, and has no effect on any other."""
        was_healthy = self.is_healthy()
        done = cli.run(self.site.server, "sql", "--write", statement)
        assert done.returncode == 0 or not was_healthy, done.stderr
        self.expected = {key: version for key, version in self.expected.items() if key not in keys}
        if done.returncode == 0:
            self.removed |= keys
            self.rolled_back -= keys

    def remove(self):
        keys = set(self.random.sample(sorted(self.expected), min(len(self.expected), 2)))
        self.run_removal(f"DELETE FROM t WHERE k IN ({', '.join(map(str, [-1, *keys]))}) PURGE", keys)

    def truncate(self):
        self.run_removal("DELETE FROM t PURGE" if self.site.keyed else "TRUNCATE t", set(self.expected))

    def sync(self):
        synced = cli.run(self.site.server, "lake", "sync", "t").returncode == 0
        self.site.await_round_end()
        if synced:
            self.assert_is_right(self.in_lake(), "the lake after a sync")
        elif not self.site.issues():
            self.assert_is_right(self.in_lake(), "the lake of a green cluster")
        return synced

    def is_healthy(self):
        return self.sync() and not self.site.issues()

    def undrop(self):
        """Meanwhile another table may take the name, which moves the lake table away."""
        recreates = self.random.random() < 0.5 and self.is_healthy()
        cli.strom(self.site.server, "table", "drop", "t")
        if recreates:
            self.site.create(self.site.keyed, **self.properties).round([OTHER_KEYS - 1], "0")
            cli.strom(self.site.server, "table", "drop", "t", "--purge")
        cli.strom(self.site.server, "table", "undrop", "t")

    def round(self):
        self.write()
        self.sync()

    def expire_log(self):
        offsets = self.site.status()["offsets"]
        self.site.alter("table.log.ttl=1ms")
        self.sync()
        poll(lambda: not offsets or self.site.log_start() >= offsets[0]["offset"] or self.site.issues(),
             "retention does nothing", 60)
        self.site.alter("table.log.ttl=7d")

    def repair(self):
        if self.site.repair("--accept-loss").get("restores_deleted_rows"):
            self.removed.clear()
        self.assert_is_right(self.in_lake(), "the repaired lake")
        self.assert_is_right(self.versions(cli.scan(self.site.server, "t")), "a scan after a repair")

    # The second engine.

    def history(self):
        return self.site.other("history") if self.site.location.exists() else []

    def insert(self):
        if self.history():
            operation = "insert" if self.site.keyed else self.random.choice(["insert", "import"])
            self.site.other(operation, rows=[{"k": OTHER_KEYS + next(self.numbers), "v": "other"}])

    def erase(self):
        if not self.site.keyed and len(rows := self.in_lake()) > 1:
            key = self.random.choice(sorted(rows))
            self.site.other("delete", column="k", value=key)
            self.expected.pop(key, None)

    def compact(self):
        if not self.in_lake():
            return
        if self.java is None:
            self.site.other("compact")
        elif self.site.engine.format == "paimon":
            self.java.ask("compact", self.site.location, rows=[])
        else:
            self.java.ask(command="maintain", location=self.site.location)

    def expire(self):
        if self.history():
            self.site.other("expire", pins=self.random.random() < 0.5)
            self.removed -= self.rolled_back

    def branch(self):
        if self.history():
            self.site.other("branch", name=f"branch{next(self.numbers)}")

    def roll_back(self):
        if older := self.history()[:-1]:
            self.site.other("rollback", snapshot=self.random.choice(older[-3:]))
            self.give_up_destroyed_rows()
            self.rolled_back = set() if self.site.keyed else self.removed & self.in_lake().keys()
            if self.site.log_start() > 0:
                self.deleted.clear()  # the deletes may be gone with the snapshots
                self.removed = set() if self.site.keyed else self.removed

    def change_column(self):
        if not self.in_lake():
            return
        if self.random.random() < 0.5:
            self.site.other("rename_column", name="v", to=f"v{next(self.numbers)}")
        else:
            self.site.other("replace_column", name="v")
        assert not self.sync()
        if cli.run(self.site.server, "scan", "t").returncode == 0:
            self.assert_is_right(self.versions(cli.scan(self.site.server, "t")), "a scan of a changed column")
        if self.site.status()["refuses_writes"]:
            # After a restore, the first repair may stop so that the operator can repeat later column changes.
            done = cli.run(self.site.server, "lake", "repair", "t", "--yes", "--accept-loss")
            assert done.returncode == 0 or "Then repair again" in done.stderr, done.stderr
        self.repair()

    # The operator.

    def back_up(self):
        self.backup = self.site.server.directory / f"backup-{next(self.numbers)}"
        self.site.back_up(self.backup)

    def restore(self):
        if self.backup is None:
            return self.back_up()
        self.site.restore(self.backup)
        self.forget_deletions()
        return self.give_up_destroyed_rows()

    def restore_table(self):
        """The copy has rows that the lake lacks, and is restored after the table and its lake are gone."""
        if not self.is_healthy():
            return
        self.write()
        server, config = self.site.server, self.site.server.directory / "server.yaml"
        config.write_text("".join(f"{key}: {value}\n" for key, value in server.options.items() if value != ""))
        cli.strom(server, "backup", "copy", server.directory / "vault", "--config", config)
        cli.strom(server, "table", "drop", "t", "--purge")
        cli.strom(server, "table", "restore", "t", "--from", server.directory / "vault", "--config", config)
        self.assert_is_right(self.versions(cli.scan(server, "t")), "a scan of the restored table")

    def lose_log(self):
        if not self.sync():
            return
        self.site.server.stop()
        for directory in find(self.site.data, "fluss/t-*/*-0"):
            shutil.rmtree(directory)
        self.site.server.start()
        poll(lambda: cli.run(self.site.server, "cluster", "elect", "t", "0", "--accept-loss").returncode == 0, "no leader", 60)

    def reinstall(self):
        self.site.server.stop()
        shutil.rmtree(self.site.data)
        self.site.server.start()
        self.site.create(self.site.keyed, table__datalake__enabled="false", **self.properties)
        self.backup = None
        self.forget_deletions()
        self.give_up_destroyed_rows()
        cli.strom(self.site.server, "lake", "repair", "t", "--yes", "--take-over")
        self.site.alter("table.datalake.enabled=true")
        self.sync()

    def repoint(self):
        self.site.server.stop()
        self.site.point_at(self.site.warehouse.with_name(f"lake-{next(self.numbers)}"))
        self.site.server.start()
        self.give_up_destroyed_rows()

    def delete_lake(self):
        if self.site.location.exists():
            self.site.delete_lake()
            self.give_up_destroyed_rows()

    def play(self, steps):
        weights = {self.write: 3, self.round: 8, self.delete: 2, self.expire_log: 2, self.repair: 3, self.insert: 2,
                   self.erase: 1, self.compact: 2, self.expire: 2, self.branch: 1, self.roll_back: 3, self.change_column: 1,
                   self.restore: 3, self.lose_log: 1, self.reinstall: 1, self.repoint: 1, self.delete_lake: 1,
                   self.remove: 4, self.truncate: 1, self.undrop: 2}
        if "strom.backup.dir" in self.site.server.options:  # Servers with a backup refuse to go back in time.
            weights |= {self.restore_table: 5, self.restore: 0, self.reinstall: 0}
        for step in [self.round, *self.random.choices(list(weights), list(weights.values()), k=steps), self.repair]:
            print(step.__name__)
            step()
            self.site.await_round_end()
            self.check()


def play(site, keyed, seed, steps, with_java=False, properties=None):
    properties = properties or {}
    # With an odd seed, an Iceberg table gets its properties when it already has files.
    later = properties if seed % 2 and site.engine.format == "iceberg" else {}
    site.create(keyed, **({} if later else properties))
    readers = paimon_readers if site.engine.format == "paimon" else iceberg_readers
    with readers.Reader("java") if with_java else contextlib.nullcontext() as java:
        if "iceberg.format-version" in properties:
            site.engine = iceberg_readers.JavaEngine(java, site.engine)
        model = Model(site, seed, java, properties)
        for key, value in later.items():
            model.round()
            site.alter(f"{key}={value}")
        model.play(steps)


def test_the_lake_never_loses_or_hides_a_row(site):
    play(site, site.engine.format == "iceberg", seed=1, steps=12)


@pytest.mark.full
@pytest.mark.parametrize("seed", range(2, 6))
@pytest.mark.parametrize("keyed", [False, True])
def test_the_lake_never_loses_or_hides_a_row_over_many_seeds(site, keyed, seed):
    play(site, keyed, seed, steps=40, with_java=seed == 5)


@pytest.mark.full
@pytest.mark.parametrize("seed", [8, 9])
@pytest.mark.parametrize("keyed", [False, True])
def test_a_table_from_a_backup_copy_loses_or_hides_no_row(site, keyed, seed):
    site.server.stop()
    shutil.rmtree(site.data)
    site.server.with_options(storage(site.server.directory)).start()
    play(site, keyed, seed, steps=25)


@pytest.mark.full
@pytest.mark.parametrize("site", ["iceberg"], indirect=True)
@pytest.mark.parametrize("seed", [6, 7])
@pytest.mark.parametrize(("keyed", "properties"), [(False, BY_TIME | SORTED), (False, BY_TIME | VERSION_3), (True, VERSION_3)],
                         ids=["sorted_by_time", "version_3_by_time", "version_3_keyed"])
def test_no_iceberg_layout_or_version_loses_or_hides_a_row(site, keyed, properties, seed):
    play(site, keyed, seed, steps=30, with_java="iceberg.format-version" in properties, properties=properties)


@pytest.mark.full
@pytest.mark.parametrize("site", ["paimon"], indirect=True)
def test_paimon_deletion_vectors_lose_or_hide_no_row(site):
    """Java compacts, since pypaimon's overwrite writes to level 0."""
    play(site, True, seed=6, steps=20, with_java=True, properties={"paimon.deletion-vectors.enabled": "true"})

"""Secondary indexes return what a scan does through failovers, on standbys, and on diskless tables."""

import os
import random
import shutil

import pytest

import cli
import sql
from cluster import SAFE
from diskless_site import CONSOLIDATING, DISKLESS, wipe
from harness import find, poll
from indexed import await_complete, lookup
from ingest_fixtures import repeating
from status_api import status

SEED = os.environ.get("STROM_SEED", "1")


class Owners:
    """The table t (id, owner) with random writes. The rows from 1000 on always belong to owner 3."""

    def __init__(self, target, *arguments):
        print("seed", SEED)
        self.target, self.chance, self.rows = target, random.Random(SEED), {}
        sql.create(target, "t", ["id INT", "owner INT"], "--primary-key", "id", "--buckets", 3, *arguments)
        self.upsert(dict.fromkeys(range(1000, 1020), 3))

    def upsert(self, rows):
        cli.write(self.target, "upsert", "t", [{"id": key, "owner": owner} for key, owner in rows.items()])
        self.rows |= rows

    def change(self):
        self.upsert({self.chance.randrange(300): self.chance.randrange(6) for _ in range(100)})
        gone = self.chance.sample([key for key in self.rows if key < 1000], 10)
        cli.write(self.target, "delete", "t", [{"id": key} for key in gone])
        self.rows = {key: owner for key, owner in self.rows.items() if key not in gone}

    def check_constant_rows(self):
        found = [key for (key,) in sql.values(self.target, "SELECT id FROM t WHERE owner IN (2, 3) ORDER BY id")]
        assert len(set(found)) == len(found)
        assert [key for key in found if key >= 1000] == list(range(1000, 1020))

    def check(self):
        await_complete(self.target, "t")
        assert lookup(self.target, "t", "owner IN (2, 3)") == sorted(row for row in self.rows.items() if row[1] in (2, 3))


def test_a_standby_has_the_index_and_a_server_without_one_builds_it(make_cluster):
    cluster = make_cluster(SAFE)
    owners = Owners(cluster, "--set", "table.replication.factor=3")
    owners.change()
    poll(lambda: len(find(cluster.home, "tablet-*/data/fluss/t-*/kv-*/db")) == 6, "the standbys have not opened")
    sql.values(cluster, "--write", "CREATE INDEX by_owner ON t (owner)")
    marks = "tablet-*/data/fluss/t-*/kv-*/index/1/state.mark"
    poll(lambda: len(find(cluster.home, marks)) == 6, "the standbys do not build the index without a write")
    owners.change()

    def fail_over(damage):
        leader = f"tablet-{status(cluster.port, 'Bucket')['buckets'][0]['leader']}"
        with repeating(owners.check_constant_rows, 0.5):
            cluster.kill(leader)
            owners.change()
        owners.check()
        for directory in find(cluster.home, f"{leader}/data/fluss/t-*/kv-*/index") if damage else []:
            shutil.rmtree(directory)
        cluster.revive(leader)
        cluster.wait_until_in_sync(60)

    fail_over(damage=True)
    fail_over(damage=False)
    owners.change()
    owners.check()


@pytest.mark.full
def test_a_diskless_table_rebuilds_its_index_after_a_move(make_diskless):
    cluster = make_diskless(CONSOLIDATING, error_rate=0).start()
    owners = Owners(cluster, *DISKLESS, "--set", "table.index.by_owner=owner")
    for tablet in cluster.tablets:
        owners.change()
        owners.check()
        wipe(tablet)
        cluster.start()
        owners.check_constant_rows()
    owners.change()
    owners.check()

"""The release with four PUTs in flight and no packs recovers this one's write-ahead log, and the other way round."""

import pytest

import wire
from diskless_site import LIMIT_S, STORAGE
from harness import poll
from released import format3_binary
from server import BINARY

pytestmark = [pytest.mark.full, pytest.mark.timeout(5400)]  # The release may have to be built first.


def packs(cluster):
    return [key for key in cluster.files("wal/") if "/pack-" in key]


@pytest.mark.parametrize("writer", ["new", "old"])
def test_failover_between_releases(make_diskless, writer):
    old = format3_binary()
    cluster = make_diskless({"strom.wal.flush-interval": "1ms", "strom.preferred-leader.delay": "0s"}, error_rate=0)
    cluster.coordinator.binary = cluster.tablets[0].binary = old
    cluster.coordinator.with_options({"strom.wal.consolidation-interval": "1s"})  # It then sweeps as often.
    cluster.start()
    victim, successor = cluster.tablets if writer == "old" else reversed(cluster.tablets)
    with cluster.coordinator.client() as client:
        client.create_table("fluss.t", buckets=2, properties=STORAGE)
        table = client.table_id("fluss.t")
    poll(lambda: sorted(cluster.leaders("t")) == [0, 1], "a server leads no bucket", LIMIT_S)
    bucket = cluster.leaders("t").index(cluster.tablets.index(victim))
    with victim.client(timeout=LIMIT_S) as client:
        client.wait_until_served(table, bucket=bucket)
        for number in range(150):
            assert client.produce(table, wire.indexed_batch([(number, "x")]), bucket=bucket) == number
        written = [vars(batch) for batch in client.read(table, bucket)]
    poll(lambda: bool(packs(cluster)) == (writer == "new"), "only the new release writes packs", LIMIT_S)
    victim.kill()
    with successor.client(timeout=LIMIT_S) as client:
        client.wait_until_served(table, bucket=bucket, limit_s=LIMIT_S)
        assert [vars(batch) for batch in client.read(table, bucket)] == written
    cluster.await_consolidation()

    # The old coordinator has left the packs behind.
    cluster.coordinator.stop()
    cluster.coordinator.binary = BINARY
    cluster.start()
    poll(lambda: not packs(cluster), "packs are left", LIMIT_S, 0.2)

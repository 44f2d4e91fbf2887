"""Requests to the object store follow the data, not the number of buckets or segments."""

import re

import pytest

from cli import expire_rows, run, scan, strom, write
from diskless_site import CONSOLIDATING, DISKLESS, wipe
from harness import poll
from restoring import COLUMNS, ON_DEMAND, by_key, rows
from status_api import health_issues
from store_cost import CountedCluster, await_rounds, count
from tiering import ONE_LOCAL, append, assert_whole, batch, local_bases, wait_until_tiered

UNMERGED = {"strom.remote.merge-size": "0b", "strom.remote.read-through": "true"}
# A tenth of the requests per minute that 1,000 idle buckets took while each had checks of its own.
IDLE_LIMIT = 130


@pytest.fixture
def start(make_diskless):
    """Returns a function that starts a Deployment, whose `calls` are its requests to the store."""

    def started(options, servers=0, backup=False):
        site = make_diskless(UNMERGED | options, servers, backup, latency_s=0, error_rate=0)
        site.calls = []
        site.cloud.rule = site.calls.append
        return site.start()

    return started


def segment_listings(calls):
    return [call.key for call in calls if call.operation == "LIST" and re.search(r"/log/.*/[0-9a-f-]{36}/$", call.key)]


def test_a_backup_takes_two_writes_per_bucket_and_restores_its_writers(start):
    site = start(ON_DEMAND, backup=True)
    with site.coordinator.client() as client:
        table = client.new_table("fluss.t", properties=ONE_LOCAL)
        writer = client.init_writer("fluss.t")
        for number in range(5):
            site.calls.clear()
            offset = client.produce(table, batch(number, writer, number))
            strom(site, "backup", "now")
            wait_until_tiered(site.directory / "data")
    counts = count(site.calls)
    assert (counts["PUT", "segment"], counts["PUT", "manifest"], counts["LIST", "segment"]) == (1, 1, 0)
    site.destroy()
    site.restore()
    assert segment_listings(site.calls) == []
    with site.coordinator.client() as client:
        client.wait_until_served(table)
        assert client.produce(table, batch(4, writer, 4)) == offset
        client.produce(table, batch(5, writer, 5))
        assert [one.checked for one in client.read(table)] == [batch(number, writer, number)[25:] for number in range(6)]


def test_a_rebuilt_manifest_gets_its_writers_back(start):
    def manifests():
        return {key for key in site.files("log/") if key.endswith(".manifest")}

    site = start(ON_DEMAND | {"remote.log.task-interval-duration": "200ms"}, backup=True)
    with site.coordinator.client() as client:
        table = client.new_table("fluss.t")
        writer = client.init_writer("fluss.t")
        offsets = [client.produce(table, batch(number, writer, number)) for number in range(2)]
    strom(site, "backup", "now")
    site.coordinator.kill()
    for key in manifests():
        site.access("DELETE", key)
    site.start()
    poll(manifests, "the manifest is not rebuilt", 60)
    poll(lambda: run(site, "backup", "now").returncode == 0, "the backup fails", 60)
    site.destroy()
    site.restore()
    with site.coordinator.client() as client:
        client.wait_until_served(table)
        assert client.produce(table, batch(1, writer, 1)) == offsets[1]
        assert [one.checked for one in client.read(table)] == [batch(number, writer, number)[25:] for number in range(2)]


def test_a_small_copy_that_is_corrupt_before_its_last_batch_is_replaced(start):
    site, corrupted = start(ON_DEMAND, backup=True), []

    def corrupt_before_the_first_read(call):
        if call.operation == "GET" and call.key.endswith(".log") and not corrupted:
            corrupted.append(call.key)
            content = bytearray(site.access("GET", call.key))
            content[len(batch(0)) - 1] ^= 1
            site.access("PUT", call.key, bytes(content))

    with site.cloud.answering(corrupt_before_the_first_read), site.coordinator.client() as client:
        table = client.new_table("fluss.t", properties=ONE_LOCAL)
        append(client, table, range(3))
        poll(lambda: run(site, "backup", "now").returncode == 0, "the backup fails")
        wait_until_tiered(site.directory / "data")
        assert corrupted
        assert_whole(client.read(table), 3)


def test_an_audit_lists_a_bucket_once_and_finds_a_truncated_segment(start):
    site = start({"log.segment.file-size": "1kb", "remote.log.task-interval-duration": "30ms"}, servers=1)
    [tablet] = site.tablets
    with site.coordinator.client() as client:
        client.create_table("fluss.old", properties=ONE_LOCAL)
        table = client.table_id("fluss.old")
    with tablet.client() as client:
        client.wait_until_served(table)
        append(client, table, range(40))
    wait_until_tiered(tablet.directory / "data", table="old")
    records = [key for key in site.files("log/") if key.endswith(".log")]
    assert len(records) >= 10
    idle = await_rounds(site.calls, 20 + len(records))
    assert count(idle)["LIST", "segment"] > 0
    assert [call for call in idle if re.search(r"/log/.*/[0-9a-f-]{36}/", call.key)] == []
    site.access("PUT", records[0], b"truncated")
    poll(lambda: "remote_log_lost" in health_issues(site.port), "the audit misses the loss", 60)


def test_expired_segments_are_deleted_without_a_listing(start):
    site = start({"log.segment.file-size": "1kb", "remote.log.task-interval-duration": "50ms"})
    with site.coordinator.client() as client:
        append(client, client.new_table("fluss.t", properties=ONE_LOCAL), range(12))
    wait_until_tiered(site.directory / "data")
    assert local_bases(site.directory / "data")[0] > 0
    expire_rows(site, "t")
    poll(lambda: all(key.endswith(".manifest") for key in site.files("log/")), "expired segments are left")
    assert segment_listings(site.calls) == []


def test_a_recovery_does_not_list_the_trimmed_write_ahead_objects(start):
    site = start(CONSOLIDATING, servers=1)
    strom(site, "table", "create", "t", *COLUMNS, "--buckets", 1, *DISKLESS)
    write(site, "append", "t", rows(0, 10))
    site.await_consolidation()
    [stream] = {key.rpartition("/")[0] + "/" for key in site.files("wal/") if "/start-" in key}
    write(site, "append", "t", rows(10, 20))
    wipe(site.tablets[0])
    site.calls.clear()
    assert by_key(scan(site.start(), "t")) == rows(0, 20)
    # The replay lists twice after it has written its seal. The sweep of the unused stream comes later.
    calls = [call for call in site.calls if call.key.startswith(stream)]
    sealed = next(index for index, call in enumerate(calls) if call.operation == "PUT" and "/seal-" in call.key)
    replay = [call for call in calls[sealed:] if call.operation == "LIST"][:2]
    assert [call.start_after.startswith(stream) for call in replay] == [True, True]


@pytest.mark.full
@pytest.mark.timeout(1500)
@pytest.mark.parametrize(("kind", "buckets"), [("iceberg", 1000), ("paimon", 300), ("primary-key", 200)])
def test_an_idle_cluster_stays_within_its_budget(diskless_site, kind, buckets):
    """Timers cause all of these requests, so a slow machine only lowers the rate."""
    with CountedCluster(diskless_site, speed=15, paimon=kind == "paimon") as cluster:
        cluster.cloud.latency_s = 0
        cluster.start().create(kind, buckets)
        cluster.trickle()

        def has_settled():
            changes = [call.key for call in await_rounds(cluster.calls, 3 * 6) if call.operation not in ("GET", "LIST")]
            return all("/backup/" in key or key.endswith("/consumer-strom") for key in changes)

        def has_all_snapshots():
            documents = {call.key.partition("/snap-")[0] for call in cluster.calls if call.key.endswith("/_METADATA")}
            return kind != "primary-key" or len(documents) == buckets

        poll(lambda: has_all_snapshots() and has_settled(), "the cluster keeps writing", 900, 1)
        rates = cluster.rates_during(lambda: await_rounds(cluster.calls, 3 * 15))
        print(rates)
        assert sum(rates.values()) <= IDLE_LIMIT, rates
        assert rates.get(("GET", "lake"), 0) <= 20, rates
        assert rates.get(("LIST", "lake"), 0) <= 10, rates
        assert rates["LIST", "restore fence"] <= 10, rates
        if kind != "primary-key":
            check_that_idle_lake_tables_wake_up(cluster, kind)
        cluster.check_rows()


def check_that_idle_lake_tables_wake_up(cluster, kind):
    def has_seen(operation, table):
        snapshots = f"/warehouse/fluss/{table}/metadata/" if kind == "iceberg" else f"/warehouse/fluss.db/{table}/snapshot/"
        return any(call.operation == operation and snapshots in call.key for call in cluster.calls)

    synced, written = f"{kind}_0", f"{kind}_1"
    for _ in range(3):
        cluster.calls.clear()
        strom(cluster, "lake", "sync", synced)
        assert has_seen("GET" if kind == "iceberg" else "LIST", synced)
    write(cluster, "append", written, rows(cluster.written[written], cluster.written[written] + 1))
    cluster.written[written] += 1
    poll(lambda: has_seen("PUT", written), "the new row is not tiered", 60)


@pytest.mark.full
def test_an_idle_paimon_table_renews_its_consumer_in_the_rounds_that_it_skips(diskless_site):
    def requests(operation, suffix):
        return sum(call.operation == operation and call.key.endswith(f"/t0/{suffix}") for call in cluster.calls)

    settings = ["table.datalake.enabled=true", "table.datalake.freshness=1s", "paimon.consumer.expiration-time=1s"]
    with CountedCluster(diskless_site, paimon=True) as cluster:
        cluster.cloud.latency_s = 0
        cluster.start()
        for number in range(21):
            strom(cluster, "table", "create", f"t{number}", *COLUMNS, "--buckets", 1, *(f"--set={one}" for one in settings))
        write(cluster, "append", "t0", rows(0, 3))
        poll(lambda: requests("PUT", "consumer/consumer-strom") >= 4, "the table is not tiered", 60)
        cluster.calls.clear()
        poll(lambda: requests("PUT", "consumer/consumer-strom") >= 12, "the consumer is not renewed", 90)
        assert 0 < requests("LIST", "snapshot/") <= 7
        assert by_key(scan(cluster, "t0")) == rows(0, 3)


@pytest.mark.full
def test_buckets_share_marker_reads_and_still_delete_nothing_without_the_marker(start):
    site, buckets = start(ON_DEMAND | {"remote.log.task-interval-duration": "200ms"}, backup=True), 32
    strom(site, "table", "create", "t", *COLUMNS, "--buckets", buckets, "--bucket-by", "k")
    write(site, "append", "t", rows(0, 1000))
    marker = f"{site.name}/remote/.strom_cluster"
    content, site.cloud.latency_s = site.access("GET", marker), 0.03
    site.calls.clear()
    strom(site, "backup", "now")
    counts = count(site.calls)
    # Each listing, and each read or write of a manifest, is followed by a check.
    checks = sum(number for (operation, kind), number in counts.items() if operation == "LIST" or kind == "manifest")
    assert counts["GET", "cluster marker"] < checks, counts
    assert by_key(scan(site, "t")) == rows(0, 1000)

    def segments():
        return [key for key in site.files("log/") if key.endswith(".log")]

    site.access("DELETE", marker)
    expire_rows(site, "t")
    site.calls.clear()
    poll(lambda: count(site.calls)["GET", "cluster marker"] >= 2 * buckets, "the marker is not read", 60)
    assert len(segments()) == buckets
    site.access("PUT", marker, content)
    poll(lambda: run(site, "backup", "now").returncode == 0 and not segments(), "expired segments are left", 90)

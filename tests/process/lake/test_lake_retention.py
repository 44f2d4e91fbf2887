"""Nothing deletes rows that the lake lacks: not the TTL in either tier, not KV snapshots, not auto-partitioning."""

import re
import struct
import time

import pytest

import cli
import fake_lake as fake
import tiering
import wire
from fake_lake import LAKE, FakeLake, alter, error_of, tier
from harness import poll

OPTIONS = {"log.retention.check-interval": "20ms", "log.retention.roll-active-segment.enabled": "true",
           "log.segment.file-size": "600b"}  # one batch of tiering.batch() per segment
EXPIRED = {**LAKE, "table.log.ttl": "1ms"}
DAY_MS = 24 * 3600 * 1000


@pytest.fixture
def lake(tmp_path):
    return FakeLake(tmp_path)


class Clock:
    """The server's wall clock."""

    def __init__(self, directory):
        self.file = directory / "clock"
        self.file.write_bytes(bytes(16))
        self.options = {"strom.test.clock-file": str(self.file)}
        self.now = 0
        self.advance(1_900_000_000_000)  # 2030-03-17

    def advance(self, ms):
        self.now += ms
        with open(self.file, "r+b") as file:
            file.write(struct.pack("<qq", self.now, self.now * 1_000_000))


def await_retention_passes(client, advance=lambda: None):
    """Each expiry in a table without a lake proves one more pass."""
    name = f"fluss.witness{time.monotonic_ns()}"
    witness = client.new_table(name, properties={"table.log.ttl": "1ms"})
    for end in (1, 2, 3):
        client.produce(witness, wire.indexed_batch([(end, "expires")]))
        advance()
        poll(lambda end=end: client.offset(witness, wire.EARLIEST) == end, "retention does not run")
    client.drop_table(name)


def assert_log_starts_at(client, table, offset, **options):
    poll(lambda: client.offset(table, wire.EARLIEST) >= offset, "the log was not deleted")
    await_retention_passes(client, **options)
    assert client.offset(table, wire.EARLIEST) == offset


@pytest.mark.parametrize("remote", [False, True])
def test_the_ttl_stops_at_the_lake_offset(make_server, lake, tmp_path, remote):
    uploads = {"remote.data.dir": str(tmp_path / "remote"), "remote.log.task-interval-duration": "20ms"} if remote else {}
    server = make_server({**OPTIONS, **lake.options, **uploads}).start()
    with server.client() as client:
        table = client.new_table("fluss.t", properties=EXPIRED)
        tiering.append(client, table, range(8))
        if remote:  # the local disk is freed although the lake lags
            tiering.wait_until_tiered(server.options["data.dir"], table="t")
        assert_log_starts_at(client, table, 0)
        tier(client, table, 1, {0: 5})
        assert_log_starts_at(client, table, 4)
    server.kill()
    with server.start().client() as client:
        assert_log_starts_at(client, table, 4)
        assert [batch.base for batch in client.read(table)] == list(range(4, 16, 2))
        tier(client, table, 2, {0: 10})
        assert_log_starts_at(client, table, 10)
        alter(client, "fluss.t", {"table.datalake.enabled": "false"})
        assert_log_starts_at(client, table, 16)


def test_a_lost_offsets_file_keeps_the_log_and_the_table_available(make_server, lake):
    server = make_server({**OPTIONS, **lake.options}).start()
    with server.client() as client:
        table = client.new_table("fluss.t", properties=LAKE)
        tiering.append(client, table, range(3))
        file = tier(client, table, 1, {0: 4})
    server.stop()
    content = file.read_bytes()
    file.unlink()
    with server.start().client() as client:
        tiering.append(client, table, [3])
        alter(client, "fluss.t", {"table.log.ttl": "1ms"})
        server.wait_for(lambda: "failed to load lake offsets, retaining the log" in server.text(), "did not warn")
        assert_log_starts_at(client, table, 0)
        assert f"{file} of table fluss.t not found" in fake.status(server, "t")["last_error"]
        file.write_bytes(content)
        assert_log_starts_at(client, table, 4)


def test_kv_snapshots_do_not_free_a_changelog_that_the_lake_lacks(make_server, lake):
    server = make_server({**OPTIONS, **lake.options, "kv.snapshot.interval": "20ms", "kv.snapshot.num-retained": "1"}).start()
    for name, enabled in (("t", "true"), ("plain", "false")):
        cli.strom(server, "table", "create", name, "--column", "id INT", "--primary-key", "id", "--set", "table.log.ttl=1ms",
                  "--set", f"table.datalake.enabled={enabled}")
        cli.write(server, "upsert", name, [{"id": 1}, {"id": 2}])
    with server.client() as client:
        assert_log_starts_at(client, client.table_id("fluss.plain"), 2)
        table = client.table_id("fluss.t")
        assert_log_starts_at(client, table, 0)
        tier(client, table, 1, {0: 2})
        assert_log_starts_at(client, table, 2)


def test_the_log_is_released_a_set_time_after_tiering(make_server, lake, tmp_path):
    clock = Clock(tmp_path)
    server = make_server({**OPTIONS, **lake.options, **clock.options}).start()
    tick = {"advance": lambda: clock.advance(10)}
    with server.client() as client:
        table = client.new_table("fluss.t", properties={**LAKE, "table.log.ttl": "0s", "table.datalake.release-log-after": "1d"})
        tiering.append(client, table, range(4))
        clock.advance(5 * DAY_MS)
        tier(client, table, 1, {0: 2})
        clock.advance(DAY_MS // 2)
        tier(client, table, 2, {0: 8})
        assert_log_starts_at(client, table, 0, **tick)
        clock.advance(DAY_MS // 2)
        assert_log_starts_at(client, table, 2, **tick)
    server.stop()
    clock.advance(DAY_MS // 2)
    with server.start().client() as client:
        assert_log_starts_at(client, table, 8, **tick)  # the active segment too


def test_a_crash_right_after_a_release_is_no_loss(make_server, lake, tmp_path):
    clock = Clock(tmp_path)
    rarely_recorded = {"log.replica.high-watermark.checkpoint-interval": "1 h"}
    server = make_server({**OPTIONS, **lake.options, **clock.options, **rarely_recorded}).start()
    with server.client() as client:
        table = client.new_table("fluss.t", properties={**LAKE, "table.datalake.release-log-after": "1d"})
        tiering.append(client, table, range(4))
    server.stop()
    with server.start().client() as client:
        tier(client, table, 1, {0: 4})
        clock.advance(DAY_MS + 1)
        poll(lambda: client.offset(table, wire.EARLIEST) == 4, "the log was not released")
    poll(lambda: re.search("deleted expired segments .* start=4", server.text()), "the files were not deleted")
    server.kill()
    with server.start().client() as client:
        assert client.offset(table, wire.EARLIEST) == 4
        tiering.append(client, table, [4])


def test_rows_that_expired_before_the_lake_was_enabled_are_no_lag(make_server, lake):
    server = make_server({**OPTIONS, **lake.options}).start()
    with server.client() as client:
        table = client.new_table("fluss.t", properties={"table.log.ttl": "1ms"})
        tiering.append(client, table, range(2))
        assert_log_starts_at(client, table, 4)
        alter(client, "fluss.t", LAKE)
        assert fake.status(server, "t")["lag_rows"] == 0
        tiering.append(client, table, [2])
        assert fake.status(server, "t")["lag_rows"] == 2


def test_an_expired_partition_stays_until_the_lake_has_all_its_rows(make_server, lake, tmp_path):
    clock = Clock(tmp_path)
    server = make_server({**lake.options, **clock.options, "auto-partition.check.interval": "10ms"}).start()
    automatic = {"table.auto-partition.enabled": "true", "table.auto-partition.time-unit": "DAY",
                 "table.auto-partition.num-precreate": "2", "table.auto-partition.num-retention": "1",
                 "table.auto-partition.time-zone": "UTC"}
    row = wire.indexed_batch([(1, "20300317")])
    with server.client() as client:
        client.create_table("fluss.t", buckets=2, partition_keys=["b"], properties={**LAKE, **automatic})
        poll(lambda: len(client.partitions("fluss.t")) == 2, "no partitions were created")
        table, partition = client.table_id("fluss.t"), client.partitions("fluss.t")["20300317"]
        client.wait_until_served(table, 0, partition)
        client.produce(table, row, 0, partition)
        clock.advance(5 * DAY_MS)
        poll(lambda: "20300318" not in client.partitions("fluss.t"), "the empty partition did not expire")
        server.wait_for(lambda: server.text().count("keeping an expired partition") > 2, "did not keep the partition")

        # A writer races with the expiry: whatever is acknowledged must be in the lake before the drop.
        acknowledged, tiered = 1, 0
        for snapshot_id in range(1, 10_000):
            if "20300317" not in client.partitions("fluss.t"):
                break
            tier(client, table, snapshot_id, {(partition, 0): acknowledged})
            tiered = acknowledged
            try:
                acknowledged = client.produce(table, row, 0, partition) + 1 if snapshot_id < 100 else acknowledged
            except wire.ServerError:
                continue
        assert "20300317" not in client.partitions("fluss.t") and acknowledged == tiered
        assert error_of(client.produce, table, row, 0, partition).code != 0

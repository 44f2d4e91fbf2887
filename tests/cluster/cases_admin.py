"""What the clock and an operator change while the server runs: partitions by time, options of the cluster."""
import calendar
import pathlib

import wire
from cases_test import set_clock
from harness import case, error_of, expect, find, poll
from server import Server

CONFIG_EXCEPTION, NOT_ENOUGH_REPLICAS, DISK_WRITE_LOCKED = 64, 29, 70


def utc(*fields):
    """Milliseconds of (year, month, day, hour, minute)."""
    return calendar.timegm((*fields, 0, 0, 0, 0)[:6]) * 1000


@case()
def partitions_by_time(directory):
    """Partitions come and go with the zone's hours over a change of its clocks; what is past retention leaves no files, not
    even for the next start."""
    clock = pathlib.Path(directory) / "clock"
    set_clock(clock, utc(2024, 3, 31, 0, 30))  # 01:30 in Berlin, where 03:00 follows 01:59
    options = {"strom.test.clock-file": str(clock), "auto-partition.check.interval": "50 ms"}
    with Server(directory).with_options(options) as server:
        with server.start().client() as client:
            client.create_database("db")
            client.create_table("db.t", buckets=2, partition_keys=["b"], properties={
                "table.auto-partition.enabled": "true", "table.auto-partition.time-unit": "HOUR",
                "table.auto-partition.time-zone": "Europe/Berlin", "table.auto-partition.time-format": "yyyy-MM-dd_HH",
                "table.auto-partition.num-precreate": "2", "table.auto-partition.num-retention": "1"})
            table = client.table_id("db.t")
            poll(lambda: list(client.partitions("db.t")) == ["2024-03-31_01", "2024-03-31_03"], "no partitions ahead")
            first = client.partitions("db.t")["2024-03-31_01"]
            client.wait_until_served(table, 1, first)
            client.produce(table, wire.indexed_batch([(1, "2024-03-31_01")]), 1, first)
            files = lambda: {path.name for path in find(server.options["data.dir"], "db/t-*/*")}
            assert f"2024-03-31_01-p{first}" in files(), files()
            set_clock(clock, utc(2024, 3, 31, 2, 30))
            poll(lambda: list(client.partitions("db.t")) == ["2024-03-31_03", "2024-03-31_04", "2024-03-31_05"],
                 "the partitions are still those of an hour ago")
            poll(lambda: f"2024-03-31_01-p{first}" not in files(), "the files are still there")
            error_of(lambda: client.offset(table, wire.LATEST, 1, first))
        server.kill()
        server.start()
        expect(server.text(), r"became active coordinator .*tables=1 deletions=0")
        server.stop()


@case()
def options_while_running(directory):
    """An altered option acts in the running server and after a restart, until it is deleted; what can't be is refused."""
    with Server(directory).with_options({"server.data-disk.check-interval": "50 ms"}) as server:
        with server.start().client() as client:
            client.create_database("db")
            client.create_table("db.t")
            table, batch = client.table_id("db.t"), wire.indexed_batch([(1, "x")])
            client.wait_until_served(table)
            client.alter_configs(log_replica_min__in__sync__replicas__number=2)
            assert error_of(lambda: client.produce(table, batch)).code == NOT_ENOUGH_REPLICAS
            client.alter_configs(log_replica_min__in__sync__replicas__number=None)
            client.produce(table, batch)
            client.alter_configs(server_data__disk_write__limit__ratio="0.000002", server_data__disk_write__recover__ratio="0.000001")

            def locked():
                try:
                    client.produce(table, batch)
                except wire.ServerError as error:
                    assert error.code == DISK_WRITE_LOCKED, error
                    return True
                return False
            poll(locked, "the disk is not full enough")
            error = error_of(lambda: client.alter_configs(data_dir="/elsewhere"))
            assert error.code == CONFIG_EXCEPTION, error
            expect(error.message, r"data\.dir", "restart")
        server.kill()
        with server.start().client() as client:
            assert client.configs()["server.data-disk.write-limit-ratio"] == ("0.000002", "DYNAMIC_SERVER_CONFIG")
            client.wait_until_served(table)
            poll(locked, "the altered limit is forgotten")
            client.alter_configs(server_data__disk_write__limit__ratio=None, server_data__disk_write__recover__ratio=None)
            assert client.configs()["server.data-disk.write-limit-ratio"] == ("1", "INITIAL_SERVER_CONFIG")
            poll(lambda: not locked(), "the disk is still locked")
        server.stop()

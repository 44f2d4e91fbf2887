"""Errors about a bucket name its table, not its ID."""

import pytest

import wire
from cli import failure, strom
from harness import expect, find, poll

BATCH = wire.indexed_batch([(1, "x")])


def message(call, *arguments, **options):
    with pytest.raises(wire.ServerError) as raised:
        call(*arguments, **options)
    return str(raised.value)


def test_errors_name_live_and_dropped_tables(server):
    with server.client() as client:
        table = client.new_table("fluss.t")
        client.create_table("fluss.p", partition_keys=["b"])
        client.create_partition("fluss.p", "b", "eu")
        parted, partition = client.table_id("fluss.p"), client.partitions("fluss.p")["eu"]
        client.wait_until_served(parted, partition=partition)

        expect(message(client.fetch, table, 5), r"bucket 0 of fluss\.t has offsets 0 to 0")
        expect(message(client.fetch, parted, 5, partition=partition), r"bucket 0 of fluss\.p\(p=eu\) has offsets")
        expect(message(client.offset, table, wire.LATEST, bucket=3), r"bucket 3 of fluss\.t not found")
        expect(message(client.produce, table, BATCH, bucket=3), r"bucket 3 of fluss\.t not found")
        expect(failure(server, "cluster", "elect", "t", 0, "--leader", 9), r"bucket 0 of fluss\.t: server 9 has no online")

        strom(server, "table", "drop", "t", "--purge")
        client.drop_partition("fluss.p", "b", "eu")
        poll(lambda: not find(server.options["data.dir"], "fluss/**/log-*"), "the replicas are not deleted")
        expect(message(client.produce, table, BATCH), r"table fluss\.t was dropped")
        expect(message(client.fetch, table, 0), r"bucket 0 of fluss\.t not found")
        expect(message(client.produce, parted, BATCH, partition=partition), r"partition .*fluss\.p")

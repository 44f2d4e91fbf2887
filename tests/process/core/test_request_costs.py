"""Instructions, system calls and allocations of a small request, from the socket to the disk and back.

The counts include all threads of the real server, and hardly depend on the machine's speed or load. When a change is
meant to move them, copy the counts that the failing test prints into RECORDED.
"""

import itertools
import platform

import pytest

import kafka_wire
import wire
from callgrind import Costs, CountedServer
from harness import poll
from kafka_fixtures import with_kafka_listener
from rows import Table

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="the counts are recorded for x86-64")

RECORDED = {
    "append": Costs(instructions=20_300, io_calls=3.1, wait_calls=7, allocations=24.5),
    "partition_append": Costs(instructions=21_900, io_calls=3.1, wait_calls=7, allocations=24.5),
    "fetch": Costs(instructions=22_500, io_calls=3.1, wait_calls=1, allocations=26.4),
    "put": Costs(instructions=34_000, io_calls=3.1, wait_calls=7, allocations=61.2),
    "lookup": Costs(instructions=13_900, io_calls=2.1, wait_calls=1, allocations=21.4),
    "produce": Costs(instructions=28_200, io_calls=3.1, wait_calls=7, allocations=26.7),
}


def limits_of(recorded):
    """One more I/O call or three more allocations fail. The C library's choice of functions moves the instructions."""
    return Costs(recorded.instructions * 1.1, recorded.io_calls + 0.7, recorded.wait_calls + 3, recorded.allocations + 2.5)


@pytest.fixture(scope="module")
def counted(tmp_path_factory):
    """The server, and a function that makes one request for each kind."""
    server = with_kafka_listener(CountedServer(tmp_path_factory.mktemp("costs"), strom__shards="1"))
    with (
        server,
        server.launch().client(timeout=60) as client,
        server.client(timeout=60) as own_client,
        kafka_wire.Connection(server.kafka_address) as kafka,
    ):
        own_client.call(wire.API_VERSIONS, wire.text(1, "strom") + wire.text(2, "1"))  # Its rows need no partition check.
        client.create_database("db")
        log = client.new_table("db.log")
        batch = wire.indexed_batch([(1, "x" * 50)])
        client.create_table("db.parts", partition_keys=["b"])
        client.create_partition("db.parts", "b", "x" * 50)
        parts, partition = client.table_id("db.parts"), client.partitions("db.parts")["x" * 50]
        client.wait_until_served(parts, partition=partition)
        tail = client.new_table("db.tail")
        client.produce(tail, batch)
        keyed = Table(client, "db.keyed", {"k": "INTEGER", "v": "STRING"}, key=["k"])
        keyed.put([(0, "x" * 50)])
        keys = itertools.count(1)

        kafka.call(kafka_wire.METADATA, 1, b"\0\0\0\1" + kafka_wire.string("topic"))
        poll(lambda: kafka.produce("topic", kafka_wire.batch([b"x"]))[0] == 0, "the topic takes no records", 60)
        producer, sequences = kafka.new_producer(), itertools.count()

        def produce():
            assert kafka.produce("topic", kafka_wire.batch([b"x" * 50], producer=(producer, 0, next(sequences))))[0] == 0

        def fetch():
            assert len(client.fetch(tail, 0)) == len(batch)

        def lookup():
            assert keyed.lookup([(0,)]) == [(0, "x" * 50)]

        yield server, {
            "append": lambda: client.produce(log, batch),
            "partition_append": lambda: own_client.produce(parts, batch, partition=partition),
            "fetch": fetch,
            "put": lambda: keyed.put([(next(keys), "x" * 50)]),
            "lookup": lookup,
            "produce": produce,
        }


@pytest.mark.parametrize("kind", RECORDED)
def test_a_request_costs_what_is_recorded(counted, kind):
    server, requests = counted
    costs, profile = server.costs_of(requests[kind], count=100, limits=limits_of(RECORDED[kind]))
    report = f"{kind}: {costs}, recorded {RECORDED[kind]}; see `callgrind_annotate --threshold=100 {profile}`"
    print(report)
    assert all(cost <= limit for cost, limit in zip(costs, limits_of(RECORDED[kind]), strict=True)), report
    # Far lower counts mean that the record is out of date, or that the measurement is broken.
    for name in ("instructions", "io_calls", "allocations"):
        assert getattr(costs, name) >= 0.7 * getattr(RECORDED[kind], name), report

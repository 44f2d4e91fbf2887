"""Writes fixtures/format-3.tar.xz. STROM_BIN must be the first build that has Kafka topics and consumer groups:

"$(tools/python_env tools/requirements.txt)/bin/python" tests/process/upgrade/format3_writer.py
"""

import contextlib
import os
import tempfile
import unittest.mock

import search_path  # noqa: F401

import confluent_kafka as ck
from confluent_kafka.admin import NewPartitions

import format3
import kafka_wire as kw
import secured
from cli import strom
from format3 import CLICKS, COMMITTED, LATEST, MEMBERS, ONCE, READERS, RECORDS_PER_CODEC, click
from group_clients import Member, await_shares, commit
from harness import poll
from kafka_clients import LIMIT_S, Clients, delete_records, result
from kafka_fixtures import with_kafka_listener
from server import Server
from tiering import wait_until_tiered
from upgrade_archive import pack, refuse_to_overwrite


def write_clicks(clients):
    clients.create(CLICKS, config=format3.CLICKS_SETTINGS)
    strom(clients.server, "table", "alter", f"kafka.{format3.CLICKS_TABLE}", "--set", "table.log.tiered.local-segments=1")
    for index, codec in enumerate(format3.CODECS):
        records = [click(index * RECORDS_PER_CODEC + number) for number in range(RECORDS_PER_CODEC)]
        clients.produce(CLICKS, records, {"compression.type": codec, "batch.num.messages": 3, "linger.ms": 1000})
    result(delete_records(clients, CLICKS, format3.CLICKS_START))
    result(clients.admin.create_partitions([NewPartitions(CLICKS, 2)]))
    clients.await_partitions(CLICKS, 2)
    clients.produce(CLICKS, [click(format3.CLICKS_END) | {"partition": 1}])
    wait_until_tiered(clients.server.directory / "data", table=format3.CLICKS_TABLE)


def write_latest(clients):
    clients.create(LATEST, config=format3.LATEST_SETTINGS)
    clients.produce(LATEST, format3.UPDATES, {"batch.num.messages": 4})
    poll(lambda: format3.survivors(clients) == format3.SURVIVORS, f"{LATEST} is not compacted", LIMIT_S, 0.05)
    wait_until_tiered(clients.server.directory / "data", table=format3.LATEST_TABLE)


def write_once(clients):
    clients.create(ONCE, config={"retention.ms": "-1"})
    with kw.Connection(clients.address) as connection:
        producer = connection.new_producer()
        assert connection.produce(ONCE, kw.batch([b"%d" % producer], producer=(producer, 0, 0))) == (0, 0)


def write_groups(clients):
    commit(clients, READERS, CLICKS, COMMITTED[READERS])
    with clients.consumer(MEMBERS, {"group.instance.id": "first"}) as consumer:
        await_shares([Member(consumer, CLICKS)], 2)
        consumer.commit(offsets=[ck.TopicPartition(CLICKS, *entry) for entry in COMMITTED[MEMBERS].items()], asynchronous=False)


def write_topics(directory):
    """Returns the names of the directories to archive."""
    with unittest.mock.patch.dict(os.environ, format3.ADMIN), Server(directory) as server:
        secured.start(with_kafka_listener(server.with_options(format3.OPTIONS)))
        strom(server, "acl", "grant", "--principal", "*", "--operation", "all", "--database", "kafka")
        for group in COMMITTED:
            strom(server, "acl", "grant", "--principal", "*", "--operation", "read", "--group", group)
        clients = Clients(server.kafka_address, server)
        for write in (write_clicks, write_latest, write_once, write_groups):
            write(clients)
        server.stop()
    return ["data", "remote"]


def main():
    refuse_to_overwrite(format3.FIXTURE)
    with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory):
        pack(directory, format3.FIXTURE, names=write_topics(directory))


if __name__ == "__main__":
    main()

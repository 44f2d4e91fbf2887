"""Every build opens the topics and consumer groups of format version 3, and keeps writing to them."""

import pytest

import format3
import kafka_wire as kw
import secured
from cli import scan
from format3 import (
    CLICKS,
    CLICKS_END,
    CLICKS_START,
    COMMITTED,
    LATEST,
    ONCE,
    READERS,
    SURVIVORS,
    click,
    clicks,
    consume,
    survivors,
)
from group_clients import commit, committed
from harness import poll
from kafka_clients import LIMIT_S, Clients
from kafka_fixtures import with_kafka_listener
from upgrade_archive import unpack


def start(server):
    clients = Clients(secured.start(server).kafka_address, server)
    for topic, partitions in ((CLICKS, 2), (LATEST, 1), (ONCE, 1)):
        clients.await_partitions(topic, partitions)
    return clients


@pytest.fixture(params=[format3.FIXTURE, format3.released("topics")], ids=["first", "released"])
def old(request, make_server, monkeypatch):
    """The Kafka clients of a running server with the fixture's files. Commands run as the super user."""
    server = with_kafka_listener(make_server(format3.OPTIONS))
    unpack(request.param, server.directory)
    monkeypatch.chdir(server.directory)
    for name, value in format3.ADMIN.items():
        monkeypatch.setenv(name, value)
    return start(server)


def test_topics_are_read_whole_and_keep_their_settings(old):
    assert old.offsets(CLICKS) == (CLICKS_START, CLICKS_END)
    assert clicks(old, 0) + clicks(old, 1) == [click(number) for number in range(CLICKS_START, CLICKS_END + 1)]
    values = sorted(bytes.fromhex(row["value"]) for row in scan(old.server, f"kafka.{format3.CLICKS_TABLE}"))
    assert values == [click(number)["value"] for number in range(CLICKS_START, CLICKS_END + 1)]
    assert survivors(old) == SURVIVORS
    for topic, settings in ((CLICKS, format3.CLICKS_SETTINGS), (LATEST, format3.LATEST_SETTINGS)):
        assert settings.items() <= {name: entry.value for name, entry in old.configs(topic).items()}.items()


def test_groups_keep_their_offsets_and_acls(old):
    for group, offsets in COMMITTED.items():
        assert committed(old, group) == {(CLICKS, partition): offset for partition, offset in offsets.items()}
    with old.consumer("others") as consumer:
        consumer.subscribe([CLICKS])
        assert consumer.poll(LIMIT_S).error().name() == "GROUP_AUTHORIZATION_FAILED"


def test_an_old_producer_is_still_deduplicated(old):
    [first] = consume(old, ONCE)
    producer = int(first.value())
    with kw.Connection(old.address) as connection:
        assert connection.produce(ONCE, kw.batch([first.value()], producer=(producer, 0, 0))) == (0, 0)
        assert connection.produce(ONCE, kw.batch([b"second"], producer=(producer, 0, 1))) == (0, 1)
        assert connection.new_producer() != producer


def test_writes_commits_and_compaction_continue_across_a_crash(old):
    assert old.produce(CLICKS, [click(100) | {"partition": 0}]) == [CLICKS_END]
    [offset] = old.produce(LATEST, [{"key": "k0", "value": "new"}])
    commit(old, READERS, CLICKS, {0: CLICKS_END})
    old.server.kill()
    clients = start(old.server)
    assert clicks(clients, 0) == [click(number) for number in [*range(CLICKS_START, CLICKS_END), 100]]
    assert committed(clients, READERS) == {(CLICKS, 0): CLICKS_END, (CLICKS, 1): COMMITTED[READERS][1]}
    poll(lambda: survivors(clients) == [*SURVIVORS[1:], (offset, b"k0", b"new")], f"{LATEST} is not compacted", LIMIT_S, 0.05)

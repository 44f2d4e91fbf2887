"""Compacted topics, through confluent-kafka. The tests that take `cleaner` also run on Apache Kafka."""

import shutil

import confluent_kafka as ck
import pytest

import sql
from cli import scan, strom
from harness import poll
from http_api import ANY_PORT, Api
from kafka_clients import LIMIT_S, Clients
from lake import lake_options, sync
from restoring import ON_DEMAND, restore, storage
from status_api import Metrics, await_green, await_issue, set_aside_notices
from tiering import remote_files, wait_until_tiered

ROUNDS = {"remote.log.task-interval-duration": "50ms"}
EAGER = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "max.compaction.lag.ms": "100"}
FILLER = b"filler"


@pytest.fixture(params=["oracle", "listener"])
def cleaner(request):
    if request.param == "oracle":
        return request.getfixturevalue("oracle")
    return request.getfixturevalue("make_listener")(ROUNDS)


def updates(keys, versions):
    return [{"key": f"k{key}", "value": f"v{version}" * 20} for version in range(versions) for key in range(keys)]


def latest(records, offsets):
    """Returns what must survive, as (offset, key, value)."""
    by_key = {record["key"]: (offset, record["value"]) for offset, record in zip(offsets, records, strict=True)}
    return sorted((offset, key.encode(), value and value.encode()) for key, (offset, value) in by_key.items())


def contents(clients, topic, offset=ck.OFFSET_BEGINNING):
    messages = clients.consume(topic, offset=offset)
    return [(message.offset(), message.key(), message.value()) for message in messages if message.key() != FILLER]


def await_contents(clients, topic, expected, fill=False):
    """Kafka closes a segment only when a record arrives, which `fill` provides."""

    def is_compacted():
        if fill:
            clients.produce(topic, [{"key": FILLER, "value": ""}])
        return contents(clients, topic) == expected

    poll(is_compacted, f"{topic} is not compacted", LIMIT_S, 0.05)


def compacted_topic(clients, topic):
    """Returns the survivors of a new topic, whose first offsets and last one have no record."""
    clients.create(topic, config=EAGER | {"delete.retention.ms": "0"})
    records = [*updates(5, 3), {"key": "k0", "value": "last"}, {"key": "k4", "value": None}]
    expected = latest(records, clients.produce(topic, records, {"batch.num.messages": 4}))[:-1]
    await_contents(clients, topic, expected)
    return expected


def await_empty_disk(server, topic):
    """Returns when the topic's only partition has just its new active segment."""
    wait_until_tiered(server.directory / "data", table=topic)


def table_rows(server, topic):
    return [(bytes.fromhex(row["key"]), bytes.fromhex(row["value"])) for row in scan(server, f"kafka.{topic}")]


def test_survivors_keep_their_offsets_timestamps_and_headers(cleaner, topic):
    cleaner.create(topic, config=EAGER)
    records, offsets = [], []
    for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
        part = [*updates(3, 4), {"key": codec, "value": "kept", "timestamp": 1234, "headers": [("codec", codec.encode())]}]
        offsets += cleaner.produce(topic, part, {"compression.type": codec, "linger.ms": 50})
        records += part
    expected = latest(records, offsets)
    await_contents(cleaner, topic, expected, fill=True)
    kept = [message for message in cleaner.consume(topic) if message.value() == b"kept"]
    assert [(one.timestamp()[1], one.headers()) for one in kept] == [(1234, [("codec", one.key())]) for one in kept]
    assert cleaner.offsets(topic)[0] == 0
    for offset in (1, expected[0][0], expected[0][0] + 1):
        assert contents(cleaner, topic, offset) == [one for one in expected if one[0] >= offset]


@pytest.mark.parametrize("retention_ms", [0, 3_600_000])
def test_tombstone_stays_for_its_retention(cleaner, topic, retention_ms):
    cleaner.create(topic, config=EAGER | {"delete.retention.ms": str(retention_ms)})
    cleaner.produce(topic, [{"key": "a", "value": "1"}, {"key": "b", "value": ""}, {"key": "a", "value": None}])
    await_contents(cleaner, topic, [(1, b"b", b""), (2, b"a", None)][: 2 if retention_ms else 1], fill=True)


def test_record_without_a_key_is_refused(cleaner, topic):
    cleaner.create(topic, config={"cleanup.policy": "compact"})
    [error] = cleaner.send(topic, ["no key"])
    assert error.code() == ck.KafkaError.INVALID_RECORD


def test_default_directory_holds_the_base_and_every_reader_sees_it(make_listener, topic):
    clients = make_listener(ROUNDS | ANY_PORT)
    server, data = clients.server, clients.server.directory / "data"
    expected = compacted_topic(clients, topic)
    await_empty_disk(server, topic)
    poll(lambda: len(remote_files(data / "remote.data", "log")) == 1, "replaced segments stay")
    removed = "logCompactionRemovedRecordsTotal"
    poll(lambda: Metrics(Api(server).port).sum(removed) == 17 - len(expected), "the metric has another count")
    server.kill()
    server.start()
    clients.await_partitions(topic, 1)
    assert contents(clients, topic) == expected
    for start in ["oldest", "newest"]:
        page = Api(server).get(f"tables/kafka/{topic}/rows", limit=len(expected), **{"from": start})
        assert [int(row["offset"]) for row in page["rows"]] == [offset for offset, _, _ in expected]
    assert table_rows(server, topic) == [(key, value) for _, key, value in expected]
    assert sql.values(server, f"SELECT count(*) FROM kafka.{topic}") == [(len(expected),)]
    assert clients.offsets(topic) == (0, 17)
    await_green(server)


def test_small_key_map_takes_several_rounds(make_listener, topic):
    clients = make_listener(ROUNDS | {"strom.log.compaction.map-size": "1kb"})
    clients.create(topic, config=EAGER)
    records = updates(100, 3)
    await_contents(clients, topic, latest(records, clients.produce(topic, records, {"linger.ms": 50})))


def test_policy_can_change_in_both_directions(make_listener, topic):
    clients = make_listener(ROUNDS)
    clients.create(topic)
    clients.produce(topic, ["no key", *updates(1, 3)])
    settings = [word for key, value in EAGER.items() for word in ("--set", f"table.kafka.{key}={value}")]
    strom(clients.server, "table", "alter", f"kafka.{topic}", *settings)
    await_contents(clients, topic, [(0, None, b"no key"), (3, b"k0", b"v2" * 20)])
    await_empty_disk(clients.server, topic)
    strom(clients.server, "table", "alter", f"kafka.{topic}", "--set", "table.kafka.cleanup.policy=delete")
    clients.server.stop()
    clients.server.start()
    clients.await_partitions(topic, 1)
    assert [offset for offset, _, _ in contents(clients, topic)] == [0, 3]
    strom(clients.server, "table", "alter", f"kafka.{topic}", "--set", "table.log.ttl=1ms")
    poll(lambda: clients.offsets(topic) == (4, 4), "the base does not expire", LIMIT_S)


def test_retention_applies_only_with_delete(make_listener):
    clients = make_listener(ROUNDS)
    for name, policy in (("kept", "compact"), ("expiring", "compact,delete")):
        clients.create(name, config=EAGER | {"cleanup.policy": policy, "retention.ms": "1000"})
        clients.produce(name, updates(1, 2))
    poll(lambda: clients.offsets("expiring") == (2, 2), "the base does not expire", LIMIT_S)
    await_contents(clients, "kept", [(1, b"k0", b"v1" * 20)])


def test_lake_gets_every_record_before_compaction(make_listener, topic, tmp_path):
    clients = make_listener(ROUNDS | lake_options("paimon", tmp_path / "lake"))
    table = f"kafka.{topic}"
    clients.create(topic, config=EAGER)
    strom(clients.server, "table", "alter", table, "--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=1h")
    records = updates(2, 5)
    offsets = clients.produce(topic, records)
    compacted_topic(clients, "other")  # Rounds have run since the records arrived.
    assert len(contents(clients, topic)) == len(records)
    sync(clients.server, table)
    await_contents(clients, topic, latest(records, offsets))
    assert sql.values(clients.server, f"SELECT count(*) FROM {table}") == [(len(records),)]


def test_base_is_restored_and_compaction_continues(make_listener, topic, tmp_path):
    clients = make_listener(ROUNDS | storage(tmp_path) | ON_DEMAND)
    server = clients.server
    expected = compacted_topic(clients, topic)
    strom(server, "backup", "now")
    server.kill()
    shutil.rmtree(server.directory / "data")
    restore(server)
    clients = Clients(server.start().kafka_address, server)
    assert contents(clients, topic) == expected
    [offset] = clients.produce(topic, [{"key": "k0", "value": "new"}])
    await_contents(clients, topic, [*expected[:-1], (offset, b"k0", b"new")])


@pytest.mark.parametrize("has_forked", [True, False])
def test_a_restored_log_is_compared_with_the_base(make_listener, topic, tmp_path, has_forked):
    """The disk that returns has either the records of the base, or more and other ones."""
    clients = make_listener({"remote.log.task-interval-duration": "1h"} | storage(tmp_path) | ON_DEMAND)
    server, data = clients.server, clients.server.directory / "data"
    clients.create(topic, config=EAGER)
    strom(server, "backup", "now")
    records = updates(5, 3)
    offsets = clients.produce(topic, records)
    server.kill()
    shutil.copytree(data, tmp_path / "old")
    if has_forked:
        shutil.rmtree(data)
    restore(server)
    clients = Clients(server.with_options(ROUNDS).start().kafka_address, server)
    if has_forked:
        records = updates(2, 3)
        offsets = clients.produce(topic, records)
    await_contents(clients, topic, latest(records, offsets))
    strom(server, "backup", "now")
    server.kill()
    shutil.rmtree(data)
    (tmp_path / "old").rename(data)
    restore(server)
    clients = Clients(server.start().kafka_address, server)
    assert clients.produce(topic, [{"key": "next", "value": ""}]) == [len(records)]
    assert bool(set_aside_notices(server)) == has_forked


def test_lost_manifest_is_rebuilt_and_a_lost_base_is_reported(make_listener, topic, tmp_path):
    clients = make_listener(ROUNDS | {"remote.data.dir": str(tmp_path / "remote")})
    server = clients.server
    expected = compacted_topic(clients, topic)
    await_empty_disk(server, topic)

    def restart_without(suffix):
        server.stop()
        for path in remote_files(tmp_path / "remote", suffix):
            path.unlink()
        server.start()

    restart_without("manifest")
    poll(lambda: remote_files(tmp_path / "remote", "manifest"), "the manifest is not rebuilt")
    assert contents(clients, topic) == expected
    restart_without("log")
    await_issue(server, "remote_log_lost", topic)


def test_health_says_why_a_topic_is_not_compacted(make_listener, topic):
    clients = make_listener({"remote.log.task-interval-duration": "0s"})
    clients.create(topic, config=EAGER)
    await_issue(clients.server, "compaction_failing", topic, "remote.log.task-interval-duration is 0")


def test_only_compacted_topics_use_the_default_remote_directory(make_listener):
    clients = make_listener(ROUNDS)
    remote = clients.server.directory / "data/remote.data"
    clients.create("expiring", config={"retention.ms": "1"})
    clients.produce("expiring", ["record"])
    poll(lambda: clients.offsets("expiring") == (1, 1), "the record does not expire", LIMIT_S)
    compacted_topic(clients, "compacted")
    assert [path.name.split("-")[0] for path in remote.glob("log/kafka/*")] == ["compacted"]
    await_green(clients.server)


@pytest.mark.full
def test_other_clients_cross_the_gaps(make_listener, topic):
    import kafka  # Importing it takes long.

    clients = make_listener(ROUNDS)
    expected = compacted_topic(clients, topic)
    clients.produce(topic, [{"key": "end", "value": "end"}])
    values = [value for _, _, value in expected] + [b"end"]
    arguments = ["--topic", topic, "--partition", "0", "--offset", "earliest", "--max-messages", str(len(values))]
    assert clients.tool("consumer.ConsoleConsumer", *arguments).encode().split() == values
    consumer = kafka.KafkaConsumer(topic, bootstrap_servers=clients.address, auto_offset_reset="earliest",
                                   consumer_timeout_ms=1000 * LIMIT_S)  # fmt: skip
    assert [next(consumer).value for _ in values] == values
    consumer.close()

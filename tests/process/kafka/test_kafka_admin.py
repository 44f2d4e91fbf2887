"""Administration through the Kafka protocol. The tests that take `broker` also run on Apache Kafka."""

import os
import shutil

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AlterConfigOpType, ConfigResource, ConfigSource, NewPartitions, NewTopic

import cli
from harness import poll
from kafka_clients import LIMIT_S, alter, delete_records, error_of, refusal, result
from restoring import ON_DEMAND, restore, storage

MIB = 1 << 20


def overrides(clients, topic):
    own = ConfigSource.DYNAMIC_TOPIC_CONFIG.value
    return {name: entry.value for name, entry in clients.configs(topic).items() if entry.source == own}


def await_overrides(clients, topic, expected):
    """Kafka responds to a change before its broker knows of it."""
    poll(lambda: overrides(clients, topic) == expected, f"the settings of {topic} are not {expected}", LIMIT_S)


def test_a_recreated_topic_is_empty(broker, topic):
    broker.create(topic, 3, {"retention.ms": "3600000"})
    broker.produce(topic, [{"value": b"old", "partition": 0}])
    assert refusal(broker.admin.create_topics([NewTopic(topic, 1)])) == "TOPIC_ALREADY_EXISTS"
    result(broker.admin.delete_topics([topic]))
    poll(lambda: not broker.partitions(topic), "the topic is still listed", LIMIT_S)
    assert refusal(broker.admin.delete_topics([topic])) == "UNKNOWN_TOPIC_OR_PART"
    broker.create(topic)
    assert (broker.offsets(topic), overrides(broker, topic)) == ((0, 0), {})


@pytest.mark.parametrize("validate_only", [False, True])
def test_invalid_topics_are_refused(broker, topic, validate_only):
    def outcome(name=topic, partitions=1, replicas=1, **config):
        new = NewTopic(name, partitions, replicas, config={key.replace("_", "."): value for key, value in config.items()})
        return refusal(broker.admin.create_topics([new], validate_only=validate_only))

    assert outcome("no/slash") == outcome("..") == outcome("x" * 250) == "TOPIC_EXCEPTION"
    assert outcome(replicas=2) == "INVALID_REPLICATION_FACTOR"
    assert outcome(no_such_setting="1") == outcome(retention_ms="soon") == outcome(retention_ms="-2") == "INVALID_CONFIG"
    assert outcome(cleanup_policy="archive") == outcome(segment_bytes="1000") == "INVALID_CONFIG"
    assert outcome(min_compaction_lag_ms="2", max_compaction_lag_ms="1") == "INVALID_CONFIG"
    broker.create(f"{topic}_a")
    assert outcome(f"{topic}.a") == "TOPIC_EXCEPTION"
    assert not broker.partitions(topic)


def test_validation_changes_nothing(broker, topic):
    result(broker.admin.create_topics([NewTopic(topic, 2)], validate_only=True))
    broker.create(topic)
    result(broker.admin.create_partitions([NewPartitions(topic, 4)], validate_only=True))
    result(alter(broker, topic, {"retention.ms": "1000"}, validate_only=True))
    assert refusal(alter(broker, topic, {"retention.ms": "x"}, validate_only=True)) == "INVALID_CONFIG"
    assert (len(broker.partitions(topic)), overrides(broker, topic)) == (1, {})


def test_settings_are_set_appended_and_deleted(broker, topic):
    settings = {"retention.ms": "-1", "retention.bytes": "5000000", "message.timestamp.type": "CreateTime"}
    broker.create(topic, config=settings)
    assert overrides(broker, topic) == settings
    result(alter(broker, topic, {"cleanup.policy": "compact"}, AlterConfigOpType.APPEND))
    result(alter(broker, topic, {"retention.ms": None, "message.timestamp.type": None}, AlterConfigOpType.DELETE))
    await_overrides(broker, topic, {"retention.bytes": "5000000", "cleanup.policy": "delete,compact"})
    assert broker.configs(topic)["retention.ms"].value == "604800000"
    result(alter(broker, topic, {"cleanup.policy": "delete"}, AlterConfigOpType.SUBTRACT))
    await_overrides(broker, topic, {"retention.bytes": "5000000", "cleanup.policy": "compact"})
    assert refusal(alter(broker, topic, {"retention.ms": "1"}, AlterConfigOpType.APPEND)) == "INVALID_CONFIG"
    assert refusal(alter(broker, f"{topic}x", {"retention.ms": "1"})) == "UNKNOWN_TOPIC_OR_PART"


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_alter_configs_replaces_all_settings(broker, topic):
    broker.create(topic, config={"retention.ms": "60000", "segment.ms": "60000"})
    result(broker.admin.alter_configs([ConfigResource("topic", topic, set_config={"retention.bytes": "1"})]))
    await_overrides(broker, topic, {"retention.bytes": "1"})


def test_added_partitions_take_records_and_the_others_keep_theirs(broker, topic):
    broker.create(topic)
    broker.produce(topic, [b"first"])
    result(broker.admin.create_partitions([NewPartitions(topic, 3)]))
    broker.await_partitions(topic, 3)
    broker.produce(topic, [{"value": b"third", "partition": 2}])
    assert [broker.values(topic, partition) for partition in range(3)] == [[b"first"], [], [b"third"]]
    for count in (2, 3):
        assert refusal(broker.admin.create_partitions([NewPartitions(topic, count)])) == "INVALID_PARTITIONS"
    assert refusal(broker.admin.create_partitions([NewPartitions(f"{topic}x", 2)])) == "UNKNOWN_TOPIC_OR_PART"


def test_deleted_records_are_gone_even_inside_a_batch(broker, topic):
    broker.create(topic)
    broker.produce(topic, [b"%d" % number for number in range(10)], {"linger.ms": 1000})
    assert result(delete_records(broker, topic, 7)).low_watermark == 7
    assert result(delete_records(broker, topic, 3)).low_watermark == 7
    assert (broker.offsets(topic), broker.values(topic)) == ((7, 10), [b"7", b"8", b"9"])
    assert "Offset out of range" in error_of(lambda: broker.consume(topic, offset=6)).str()
    with broker.consumer() as consumer:
        assert consumer.offsets_for_times([TopicPartition(topic, 0, 1)], LIMIT_S)[0].offset == 7
    assert refusal(delete_records(broker, topic, 11)) == "OFFSET_OUT_OF_RANGE"
    assert result(delete_records(broker, topic, -1)).low_watermark == 10
    assert broker.produce(topic, [b"next"]) == [10]


def test_records_of_a_compacted_topic_cannot_be_deleted(broker, topic):
    broker.create(topic, config={"cleanup.policy": "compact"})
    broker.produce(topic, [{"key": b"k", "value": b"v"}])
    assert refusal(delete_records(broker, topic, 1)) == "POLICY_VIOLATION"


def test_the_size_limit_deletes_whole_segments(broker, topic):
    broker.create(topic, config={"segment.bytes": str(MIB), "retention.bytes": str(MIB)})
    broker.produce(topic, [os.urandom(600_000) for _ in range(5)])
    poll(lambda: broker.offsets(topic) == (3, 5), "the two newest segments are not all that remains", LIMIT_S, 0.05)


def test_an_idle_partition_expires_completely(broker, topic):
    broker.create(topic, config={"retention.ms": "1"})
    broker.produce(topic, [b"a", b"b"])
    poll(lambda: broker.offsets(topic) == (2, 2), "the records do not expire", LIMIT_S, 0.05)


def test_a_batch_above_the_topics_limit_is_refused(broker, topic):
    broker.create(topic, config={"max.message.bytes": "1000"})
    assert broker.send(topic, [bytes(2000)])[0].name() == "MSG_SIZE_TOO_LARGE"
    assert broker.produce(topic, [bytes(500)]) == [0]


def test_the_cluster_and_its_broker_are_described(broker):
    cluster = broker.admin.describe_cluster().result(LIMIT_S)
    [node] = cluster.nodes
    assert (f"{node.host}:{node.port}", cluster.controller.id) == (broker.address, node.id)
    settings = broker.configs(str(node.id), "broker")
    assert (settings["default.replication.factor"].value, settings["num.partitions"].value) == ("1", "1")


def test_every_setting_of_kafka_is_described_with_a_value_that_both_accept(oracle, listener, topic):
    listener.create(topic)
    described = {name: entry.value for name, entry in listener.configs(topic).items()}
    for clients in (oracle, listener):
        clients.create(f"{topic}copy", config=described)
        assert {name: entry.value for name, entry in clients.configs(f"{topic}copy").items()} == described


def test_topic_settings_are_table_options(listener, topic):
    listener.create(topic, config={"retention.ms": "86400000"})
    cli.strom(listener.server, "table", "alter", f"kafka.{topic}", "--set", "table.log.ttl=2d")
    cli.strom(listener.server, "table", "alter", f"kafka.{topic}", "--buckets", 2)
    for setting, option in [("retention.ms=1", "table.log.ttl"), ("cleanup.policy=compact", "table.kafka.cleanup.policy")]:
        assert f"set {option} instead" in cli.failure(listener.server, "table", "alter", f"kafka.{topic}", "--set", setting)
    assert "custom property" in cli.run(listener.server, "table", "alter", f"kafka.{topic}", "--set", "flush.ms=1").stderr
    assert (overrides(listener, topic), len(listener.partitions(topic))) == ({"retention.ms": "172800000"}, 2)


def test_an_ordinary_table_cannot_be_changed_as_a_topic(listener):
    cli.strom(listener.server, "table", "create", "fluss.plain", "--column", "k INT")
    assert refusal(listener.admin.delete_topics(["fluss.plain"])) == "POLICY_VIOLATION"
    assert refusal(listener.admin.create_partitions([NewPartitions("fluss.plain", 2)])) == "POLICY_VIOLATION"
    assert refusal(alter(listener, "fluss.plain", {"retention.ms": "1"})) == "POLICY_VIOLATION"
    assert cli.scan(listener.server, "fluss.plain") == []


def test_deleted_records_stay_deleted_after_a_crash_and_for_fluss_readers(listener, topic):
    listener.create(topic)
    listener.produce(topic, [b"a", b"b", b"c"])
    result(delete_records(listener, topic, 2))
    listener.server.kill()
    listener.server.start()
    listener.await_partitions(topic, 1)
    assert listener.values(topic) == [b"c"]
    assert len(cli.scan(listener.server, f"kafka.{topic}")) == 1


@pytest.mark.parametrize("partitions", [1, 2])
def test_a_restore_with_an_old_descriptor_keeps_deletions_and_added_partitions(make_listener, topic, tmp_path, partitions):
    listener = make_listener(storage(tmp_path) | ON_DEMAND)
    server, descriptors = listener.server, tmp_path / "remote/strom/descriptors"
    listener.create(topic)
    listener.produce(topic, [b"a", b"b"])
    cli.strom(server, "backup", "now")
    server.stop()
    shutil.copytree(descriptors, tmp_path / "old")
    server.start()
    listener.await_partitions(topic, 1)
    result(delete_records(listener, topic, 1))
    if partitions == 2:
        result(listener.admin.create_partitions([NewPartitions(topic, 2)]))
        listener.await_partitions(topic, 2)
        listener.produce(topic, [{"value": b"c", "partition": 1}])
    cli.strom(server, "backup", "now")
    server.kill()
    shutil.rmtree(server.directory / "data")
    shutil.copytree(tmp_path / "old", descriptors, dirs_exist_ok=True)
    restore(server)
    server.start()
    listener.await_partitions(topic, partitions)
    assert [listener.values(topic, partition) for partition in range(partitions)] == [[b"b"], [b"c"]][:partitions]


def test_any_broker_of_a_cluster_administers_topics(kafka_cluster, topic):
    kafka_cluster.create(topic, 1, {"min.insync.replicas": "3"})
    result(kafka_cluster.admin.create_partitions([NewPartitions(topic, 3)]))
    kafka_cluster.await_partitions(topic, 3)
    kafka_cluster.produce(topic, [{"value": value, "partition": 2} for value in (b"a", b"b")])
    assert result(delete_records(kafka_cluster, topic, 1, partition=2)).low_watermark == 1

    old_leader = kafka_cluster.partitions(topic)[2].leader
    kafka_cluster.server.tablets[old_leader].stop()
    kafka_cluster.reconnect()
    poll(lambda: kafka_cluster.partitions(topic)[2].leader not in (-1, old_leader), "no new leader", LIMIT_S)
    [outcome] = kafka_cluster.send(topic, [{"value": b"c", "partition": 2}], {"retries": 0})
    assert outcome.name() == "NOT_ENOUGH_REPLICAS"
    result(alter(kafka_cluster, topic, {"min.insync.replicas": "2"}))
    assert kafka_cluster.values(topic, 2) == [b"b"]

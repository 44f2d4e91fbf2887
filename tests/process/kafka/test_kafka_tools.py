"""Kafka's command-line tools, and the clients kcat and kafka-python. Each test also runs on Apache Kafka."""

import json
import re

import pytest

import kafka
import secured
from harness import poll
from kafka_broker import output_of
from kafka_clients import LIMIT_S
from kafka_fixtures import with_kafka_listener
from kafka_programs import kcat_command

CONSOLE_CONSUMER, GROUPS = "consumer.ConsoleConsumer", "consumer.group.ConsumerGroupCommand"


def test_the_java_client_creates_writes_and_reads_a_topic(broker, topic):
    broker.tool("TopicCommand", "--create", "--topic", topic, "--config", "retention.ms=86400000")
    broker.tool("ConsoleProducer", "--topic", topic, "--reader-property", "parse.key=true", stdin="a\t1\nb\t2\n")
    arguments = ["--from-beginning", "--max-messages", 2, "--formatter-property", "print.key=true", "--group", topic]
    assert broker.tool(CONSOLE_CONSUMER, "--topic", topic, *arguments).endswith("a\t1\nb\t2\n")


@pytest.mark.full
def test_the_tools_for_topics(broker, topic, tmp_path):
    broker.create(topic)
    broker.produce(topic, [b"a", b"b", b"c"])
    broker.tool("TopicCommand", "--alter", "--topic", topic, "--partitions", 2)
    broker.tool("ConfigCommand", "--alter", "--topic", topic, "--add-config", "retention.bytes=1000000")
    assert "retention.bytes=1000000" in broker.tool("ConfigCommand", "--describe", "--topic", topic)
    described = broker.tool("TopicCommand", "--describe", "--topic", topic)
    assert re.search(r"PartitionCount: 2\s+ReplicationFactor: 1\s+Configs: .*retention.bytes=1000000", described)
    assert re.search(r"Partition: 1\s+Leader: 0\s+Replicas: 0\s+Isr: 0", described)

    offsets = tmp_path / "offsets.json"
    offsets.write_text(json.dumps({"version": 1, "partitions": [{"topic": topic, "partition": 0, "offset": 2}]}))
    assert "low_watermark: 2" in broker.tool("DeleteRecordsCommand", "--offset-json-file", offsets)
    assert broker.tool("GetOffsetShell", "--topic", topic, "--time", "earliest").split() == [f"{topic}:0:2", f"{topic}:1:0"]

    [node] = json.loads(broker.tool("LogDirsCommand", "--describe", "--topic-list", topic).splitlines()[-1])["brokers"]
    sizes = {found["partition"]: found["size"] for directory in node["logDirs"] for found in directory["partitions"]}
    assert sizes.keys() == {f"{topic}-0", f"{topic}-1"}
    assert sizes[f"{topic}-1"] == 0

    broker.tool("TopicCommand", "--delete", "--topic", topic)
    poll(lambda: not broker.partitions(topic), "the topic is still listed", LIMIT_S)


@pytest.mark.full
def test_the_tools_for_groups_and_brokers(broker, topic):
    broker.create(topic)
    broker.produce(topic, [b"a", b"b", b"c"])
    broker.tool(CONSOLE_CONSUMER, "--topic", topic, "--from-beginning", "--max-messages", 3, "--group", topic)
    broker.tool(GROUPS, "--group", topic, "--reset-offsets", "--topic", topic, "--to-offset", 1, "--execute")
    assert re.search(rf"{topic} +{topic} +0 +1 +3 +2 ", broker.tool(GROUPS, "--group", topic, "--describe"))
    assert topic in broker.tool(GROUPS, "--list").split()
    assert "was successful" in broker.tool(GROUPS, "--group", topic, "--delete")
    assert re.search(r"Produce\(0\): \d+ to \d+ \[usable", broker.tool("BrokerApiVersionsCommand"))


@pytest.fixture(scope="session")
def kcat():
    return kcat_command()


@pytest.mark.full
@pytest.mark.parametrize("codec", ["none", "gzip", "snappy", "lz4", "zstd"])
def test_kcat_writes_and_reads(broker, topic, kcat, codec):
    command, lines = [*kcat, "-b", broker.address, "-q"], "".join(f"key{number}:{'value' * 20}\n" for number in range(100))
    output_of([*command, "-P", "-t", topic, "-z", codec, "-K:", "-H", "origin=kcat"], lines)
    assert output_of([*command, "-C", "-t", topic, "-e", "-K:"]) == lines
    assert output_of([*command, "-G", topic, "-o", "beginning", "-c", "1", "-f", "%o %h", topic]) == "0 origin=kcat"
    assert output_of([*command, "-Q", "-t", f"{topic}:0:1"]).split()[-1] == "0"


@pytest.mark.full
def test_kcat_logs_in_with_scram(make_server, kcat):
    options = secured.SECURED | {"security.protocol.map": "FLUSS:SASL,KAFKA:SASL"}
    server = secured.start(with_kafka_listener(make_server(options)))
    login = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-256", "sasl.username=admin"]
    settings = [word for setting in [*login, f"sasl.password={secured.password('admin')}"] for word in ("-X", setting)]
    assert "1 brokers" in output_of([*kcat, "-b", server.kafka_address, *settings, "-L"])


@pytest.mark.full
def test_kafka_python_resumes_from_its_commit(broker, topic):
    broker.create(topic, config={"retention.ms": "-1"})  # Kafka would expire these records by their timestamps.
    producer = kafka.KafkaProducer(bootstrap_servers=broker.address, compression_type="gzip")
    sent = [producer.send(topic, b"%d" % number, b"key", [("name", b"value")], timestamp_ms=1000 + number) for number in range(4)]
    assert [future.get(LIMIT_S).offset for future in sent] == [0, 1, 2, 3]
    producer.close()

    def read_two():
        own = {"group_id": topic, "auto_offset_reset": "earliest", "enable_auto_commit": False}
        consumer = kafka.KafkaConsumer(topic, bootstrap_servers=broker.address, consumer_timeout_ms=1000 * LIMIT_S, **own)
        consumer.partitions_for_topic(topic)  # Without metadata, its first assignment would be empty.
        records = [next(consumer), next(consumer)]
        consumer.commit()
        consumer.close()
        return [(record.key, record.value, record.headers, record.timestamp) for record in records]

    assert read_two() + read_two() == [(b"key", b"%d" % number, [("name", b"value")], 1000 + number) for number in range(4)]

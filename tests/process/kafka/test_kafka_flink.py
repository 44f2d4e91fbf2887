"""Flink's Kafka connector, as a source and as a sink. It also runs on Apache Kafka."""

import json

import pytest

from kafka_broker import FLINK_OPENS, POMS, SMALL_JVM, java_command, output_of

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]


def test_a_job_aggregates_one_topic_into_another(broker, topic, tmp_path):
    totals = f"{topic}totals"
    broker.create(topic, 3)
    broker.create(totals)
    broker.produce(
        topic, [{"value": json.dumps({"k": number % 4, "v": number}), "partition": number % 3} for number in range(300)]
    )

    def table(definition, options):
        listed = {"properties.bootstrap.servers": broker.address, **options}.items()
        return f"CREATE TABLE {definition} WITH ({', '.join(f'{key!r} = {value!r}' for key, value in listed)})"

    source = {"connector": "kafka", "topic": topic, "format": "json", "properties.group.id": topic}
    source |= {"scan.startup.mode": "timestamp", "scan.startup.timestamp-millis": "1", "scan.bounded.mode": "latest-offset"}
    sink = {"connector": "upsert-kafka", "topic": totals, "key.format": "json", "value.format": "json"}
    statements = [
        table("events (k INT, v INT)", source),
        table("totals (k INT PRIMARY KEY NOT ENFORCED, total INT)", sink),
        "INSERT INTO totals SELECT k, SUM(v) FROM events GROUP BY k",
    ]
    jvm = [*SMALL_JVM, *FLINK_OPENS, f"-Djava.io.tmpdir={tmp_path}"]
    output_of(java_command(POMS / "FlinkSql.java", *statements, jvm=jvm, pom="flink"))

    latest = {row["k"]: row["total"] for row in map(json.loads, broker.values(totals))}
    assert latest == {k: sum(range(k, 300, 4)) for k in range(4)}

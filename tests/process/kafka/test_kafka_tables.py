"""Ordinary tables as read-only topics, through confluent-kafka."""

import json

import confluent_kafka as ck
import pytest

import sql
from cli import scan, strom, write
from kafka_clients import LIMIT_S
from tiering import TIERING, wait_until_tiered

COLUMNS = ["k INT", "v STRING"]


def create(clients, table, *arguments, columns=COLUMNS, buckets=1):
    sql.create(clients.server, table, columns, "--buckets", buckets, *arguments)
    return f"fluss.{table}"


def decoded(messages):
    return [(one.offset(), one.key() and json.loads(one.key()), one.value() and json.loads(one.value())) for one in messages]


@pytest.mark.parametrize("log_format", ["ARROW", "INDEXED", "COMPACTED"])
def test_log_table_gives_the_json_of_strom_scan(listener, log_format):
    columns = [*COLUMNS, "price DECIMAL(10,2)", "at TIMESTAMP(3)", "raw BYTES", "tags ARRAY<DOUBLE>"]
    name = create(listener, "events", "--set", f"table.log.format={log_format}", columns=columns)
    full = {"k": 1, "v": 'grüße "x"\n', "price": "12.30", "at": "2024-02-29 13:45:07.123", "raw": "00ff", "tags": [0.5, None]}
    write(listener.server, "append", name, [full, {"k": 2}])
    messages = listener.consume(name)
    assert decoded(messages) == [(offset, None, row) for offset, row in enumerate(scan(listener.server, name))]
    assert json.loads(messages[0].value()) == full
    assert messages[0].timestamp()[0] == ck.TIMESTAMP_LOG_APPEND_TIME
    assert decoded(listener.consume(name, offset=1)) == decoded(messages[1:])


def test_changelog_has_keys_gaps_and_tombstones(listener):
    name = create(listener, "orders", "--primary-key", "k")
    write(listener.server, "upsert", name, [{"k": 1, "v": "a"}])
    write(listener.server, "upsert", name, [{"k": 1, "v": "b"}])
    write(listener.server, "delete", name, [{"k": 1}])
    write(listener.server, "delete", name, [{"k": 1}])  # This leaves a batch without records.
    key = {"k": 1}
    assert decoded(listener.consume(name)) == [(0, key, {"k": 1, "v": "a"}), (2, key, {"k": 1, "v": "b"}), (3, key, None)]
    assert decoded(listener.consume(name, offset=1))[0][0] == 2


def test_small_fetches_of_remote_segments_give_each_row_in_the_newest_schema(make_listener, tmp_path):
    clients = make_listener(TIERING | {"remote.data.dir": str(tmp_path / "remote")})
    name = create(clients, "events", "--set", "table.log.tiered.local-segments=1", "--set", "table.log.format=INDEXED")
    rows = [{"k": k, "v": "x" * 40} for k in range(400)]
    for first in range(0, len(rows), 100):
        write(clients.server, "append", name, rows[first : first + 100])
    wait_until_tiered(clients.server.directory / "data", table="events")
    strom(clients.server, "table", "alter", name, "--add-column", "n INT")
    messages = clients.consume(name, settings={"max.partition.fetch.bytes": 1000})
    assert decoded(messages) == [(row["k"], None, row | {"n": None}) for row in rows]


def test_group_follows_all_buckets_and_resumes_at_its_offsets(listener):
    name = create(listener, "events", buckets=3)
    for keys in (range(30), range(30, 40)):
        with listener.consumer("readers") as consumer:
            consumer.subscribe([name])
            write(listener.server, "append", name, [{"k": k} for k in keys])
            assert sorted(json.loads(consumer.poll(LIMIT_S).value())["k"] for _ in keys) == list(keys)
            consumer.commit(asynchronous=False)


def test_offsets_by_time_use_the_commit_time(listener):
    name = create(listener, "events")
    write(listener.server, "append", name, [{"k": 1}, {"k": 2}])
    time = listener.consume(name)[-1].timestamp()[1]
    with listener.consumer() as consumer:
        found = [consumer.offsets_for_times([ck.TopicPartition(name, 0, at)], LIMIT_S)[0].offset for at in (1, time + 1)]
    assert found == [0, ck.OFFSET_END]
    assert listener.offsets(name) == (0, 2)


def test_producing_and_partitioned_tables_are_refused(listener):
    name = create(listener, "events")
    [error] = listener.send(name, ["row"])
    assert error.code() == ck.KafkaError.TOPIC_EXCEPTION
    assert scan(listener.server, name) == []
    daily = create(listener, "daily", "--partition-by", "v")
    assert listener.admin.list_topics(daily, LIMIT_S).topics[daily].error.code() == ck.KafkaError.TOPIC_EXCEPTION
    assert f"table {daily} is partitioned" in listener.server.text()


def test_topic_takes_precedence_over_a_later_table(listener):
    listener.create("fluss.events")
    listener.produce("fluss.events", ["record"])
    write(listener.server, "append", create(listener, "events"), [{"k": 1}])
    assert listener.values("fluss.events") == [b"record"]

"""What a mirror of topics copies, and what its plan says. The source is a second Strom, and in full runs Apache Kafka too."""

import json
import pathlib
import time

import pytest
from confluent_kafka.admin import NewPartitions, NewTopic

import kafka_wire as kw
from cli import run, strom
from harness import poll
from ingest_fixtures import worker_pids
from kafka_clients import LIMIT_S, alter, delete_records, result
from mirror_fixtures import Mirror
from mirrored_topics import (
    CODECS,
    assert_mirrored,
    await_markers,
    codecs_of,
    dump,
    ends,
    findings_of,
    run_quoted,
    stop_of,
)
from open_transactions import Job

FOREVER = {"retention.ms": "-1"}


@pytest.fixture(params=["old_site", pytest.param("oracle", marks=pytest.mark.full)])
def source(request):
    return request.getfixturevalue(request.param)


@pytest.fixture
def mirror(new_site, topic):
    with Mirror(new_site.server, topic) as made:
        yield made


def flags(source, topics):
    return "--from", f"kafka://{source.address}", "--mode", "mirror", "--topics", topics


def settings_of(clients, topic, names):
    configs = clients.configs(topic)
    return {name: configs[name].value for name in names}


def test_records_keep_their_partition_offset_timestamp_key_value_and_headers(source, new_site, mirror, topic):
    source.create(topic, 4, FOREVER)
    odd = [
        {"key": None, "value": None},
        {"key": b"", "value": b""},
        {"key": b"\0\xff", "value": bytes(900_000)},
        {"value": b"h", "headers": [("a", b"1"), ("a", b"2"), ("null", None), ("empty", b""), ("", b"x"), ("é", b"\0")]},
        {"value": b"old", "timestamp": 1},
    ]
    source.produce(topic, [record | {"partition": 0} for record in odd])
    with kw.Connection(source.address) as wire:
        wire.produce(topic, kw.batch([b"no timestamp"], timestamp=-1))
    source.produce(topic, [{"value": str(number), "partition": partition} for number in range(5) for partition in (1, 2)])
    for partition, start in ((1, 3), (2, 5)):
        result(delete_records(source, topic, start, partition))
    mirror.of_topics(source, topic).sync()
    records = assert_mirrored(source, new_site, topic)
    assert [len(records[partition]) for partition in range(4)] == [6, 2, 0, 0]
    assert records[0][5][1][1] == -1
    assert [new_site.offsets(topic, partition) for partition in range(4)] == [(0, 6), (3, 5), (5, 5), (0, 0)]

    source.produce(topic, [record | {"partition": partition} for record in odd for partition in (2, 3)])
    status = mirror.sync()
    assert len(assert_mirrored(source, new_site, topic)[3]) == 5
    [table] = status["tables"]
    assert (status["state"], status["lag_records"], table["copied_rows"], table["changes"]) == ("streaming", 0, 8, 10)


def test_only_committed_records_arrive_and_the_last_marker_counts(source, new_site, mirror, topic):
    source.create(topic)
    job = Job(source, topic)
    job.begin(topic, b"a", b"b").commit()
    job.begin(topic, b"aborted").abort()
    job.begin(topic, b"open")
    plan = mirror.run("create", *flags(source, topic))
    assert "partition 0 offset 5" in findings_of(plan)["open_transaction", f"topic {topic}"]
    mirror.sync()
    assert (new_site.values(topic), ends(new_site, topic)) == ([b"a", b"b"], [5])
    job.commit()
    await_markers(source, topic)
    mirror.sync()
    assert [record[0] for record in assert_mirrored(source, new_site, topic)[0]] == [0, 1, 5]
    mirror.promote(topic)
    assert new_site.produce(topic, [b"next"]) == [7]


def test_new_topics_partitions_and_settings_follow_until_the_promotion(source, new_site, mirror, topic):
    first, later = f"{topic}.first", f"{topic}-store-changelog"
    config = {"cleanup.policy": "compact,delete", "retention.ms": "-1", "retention.bytes": "5000000", "segment.ms": "60000"}
    names = [*config, "delete.retention.ms", "max.message.bytes", "segment.bytes", "message.timestamp.type"]
    source.create(first, 1, config)
    mirror.of_topics(source, f"{topic}.*", "--set", "min.compaction.lag.ms=5").sync()
    assert settings_of(new_site, first, names) == settings_of(source, first, names)

    source.create(later, 2, {"message.timestamp.type": "LogAppendTime"})
    result(source.admin.create_partitions([NewPartitions(first, 3)]))
    source.await_partitions(first, 3)
    changes = {"cleanup.policy": "delete", "retention.ms": "2592000000", "min.compaction.lag.ms": "1"}
    result(alter(source, first, changes))
    poll(lambda: settings_of(source, first, changes) == changes, "the source is not altered", LIMIT_S)
    for name, partition in ((first, 2), (later, 1), (later, 1)):
        source.produce(name, [{"key": "k", "value": "v", "partition": partition, "timestamp": int(1000 * time.time()) - 9}] * 2)
    mirror.sync()
    for name in (first, later):
        assert_mirrored(source, new_site, name)
        assert settings_of(new_site, name, names) == settings_of(source, name, names)
    assert new_site.configs(first)["min.compaction.lag.ms"].value == "5"

    mirror.promote(first)
    result(alter(source, first, {"retention.ms": "1000000"}))
    result(source.admin.create_partitions([NewPartitions(first, 4)]))
    source.await_partitions(first, 4)
    mirror.sync()
    assert (new_site.configs(first)["retention.ms"].value, len(new_site.partitions(first))) == ("2592000000", 3)


def test_batches_get_the_codec_of_the_source_unless_another_is_set(source, new_site, mirror, topic):
    def fill(codec):
        source.produce(f"{topic}{codec}", [b"x" * 1000] * 20, {"compression.type": codec})

    for codec in CODECS:
        source.create(f"{topic}{codec}")
    fill("gzip")
    mirror.of_topics(source, f"{topic}.*").sync()
    for codec in CODECS:
        fill(codec)
    mirror.sync()
    assert [codecs_of(new_site, f"{topic}{codec}") for codec in CODECS] == [{codec} for codec in CODECS]
    mirror.run("alter", "--set", "compression.type=gzip")
    mirror.sync()
    fill("zstd")
    mirror.sync()
    assert codecs_of(new_site, f"{topic}zstd") == {"zstd", "gzip"}
    for codec in CODECS:
        assert_mirrored(source, new_site, f"{topic}{codec}")


def test_an_empty_topic_is_adopted_and_one_with_records_is_left_alone(old_site, new_site, mirror, topic):
    empty, taken = f"{topic}empty", f"{topic}taken"
    new_site.create(empty, 1, {"retention.ms": "1000"})
    old_site.create(empty, 2, FOREVER)
    old_site.produce(empty, [{"value": "v", "partition": partition} for partition in (0, 0, 0, 1)])
    result(delete_records(old_site, empty, 2))
    assert [target["action"] for target in mirror.run("create", *flags(old_site, f"{topic}.*"))["plan"]] == ["adopt"]
    mirror.sync()
    assert_mirrored(old_site, new_site, empty)
    assert (new_site.offsets(empty), new_site.configs(empty)["retention.ms"].value) == ((2, 3), "-1")

    for site, value in ((new_site, b"local"), (old_site, b"remote")):
        site.create(taken)
        site.produce(taken, [value])
    assert "has records" in mirror.failure("sync")
    reason = stop_of(mirror, taken, "has records")
    assert new_site.produce(taken, [b"more"]) == [1]
    run_quoted(new_site.server, reason, "table drop")
    mirror.sync()
    assert new_site.values(taken) == [b"remote"]


def test_the_plan_lists_what_would_not_carry_over(source, new_site, mirror, topic):
    new_site.create(f"{topic}_clash")
    source.create(f"{topic}.clash")
    source.create(f"__{topic}")
    source.create(topic, 2, {"message.timestamp.type": "LogAppendTime", "flush.ms": "5", "max.message.bytes": str(64 << 20)})
    plan = mirror.run("create", *flags(source, f".*{topic}.*"), "--set", "retention.ms=1000", "--dry-run")
    actions = {target["source"]: target["action"] for target in plan["plan"]}
    assert actions == {topic: "create", f"{topic}.clash": "skip", f"__{topic}": "skip"}
    found = findings_of(plan)
    assert {code for code, subject in found if subject == f"topic {topic}"} == {
        "ignored_settings", "keeps_less", "large_records", "log_append_time",
    }
    assert "flush.ms=5" in found["ignored_settings", f"topic {topic}"]
    assert f"holds topic {topic}_clash" in found["name_collision", f"topic {topic}.clash"]
    assert "__" in found["internal_topic", f"topic __{topic}"]
    assert all(word in found["client_state", ""] for word in ("ACLs", "quotas", "producer IDs"))
    assert not new_site.partitions(topic)

    status = mirror.of_topics(source, f"{topic}.*", "--topics", f"__{topic}").sync()
    assert {table["source"] for table in status["tables"]} == {topic, f"__{topic}"}
    assert "name_collision" in [warning["code"] for warning in status["warnings"]]


def test_invalid_definitions_are_refused(old_site, new_site, mirror, topic):
    old_site.create(topic)
    assert "names this cluster" in mirror.failure("create", *flags(new_site, topic))
    for setting, phrase in (
        ("retention.ms=soon", "expected an integer"),
        ("compression.type=brotli", "expected one of"),
        ("table.kafka.start-offsets=0:5", "sets this option itself"),
        ("table.replication.factor=9", "replication factor"),
    ):
        done = run(new_site.server, "ingest", "create", topic, *flags(old_site, topic), "--set", setting)
        assert (done.returncode, phrase in done.stderr) == (1, True), done.stderr
    assert not json.loads(strom(new_site.server, "ingest", "list", "--output", "json"))["pipelines"]


def fill_topics(source, names, partitions, records):
    """Gives each topic records of 1 kB."""
    for created in source.admin.create_topics([NewTopic(name, partitions) for name in names]).values():
        created.result(5 * LIMIT_S)
    producer, outcomes = source.producer({"linger.ms": 100}), []
    for name in names:
        producer.list_topics(name, LIMIT_S)
        for number in range(records):
            producer.produce(name, b"%1000d" % number, partition=number % partitions, on_delivery=lambda e, _: outcomes.append(e))
        if len(producer) > 20_000:
            producer.flush(2 * LIMIT_S)
    assert producer.flush(2 * LIMIT_S) == 0
    assert outcomes == [None] * (len(names) * records)


def peak_mib(site):
    [pid] = worker_pids(site.server.process.pid)
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) >> 10


def test_backlogs_larger_than_the_memory_arrive_in_order(old_site, make_site, topic):
    new, names = make_site({"strom.ingest.memory": "1mb"}), [f"{topic}_{number}" for number in range(2)]
    fill_topics(old_site, names, 2, 3000)
    Mirror(new.server, topic).of_topics(old_site, f"{topic}.*").sync()
    for name in names:
        assert_mirrored(old_site, new, name)


@pytest.mark.full
@pytest.mark.timeout(900)
def test_memory_stays_flat_from_ten_topics_to_a_thousand(make_site):
    old, new, peaks = make_site(), make_site(), []
    for count in (10, 100, 1000):
        names = [f"of{count}_{number}" for number in range(count)]
        fill_topics(old, names, 1, 50_000 // count)
        with Mirror(new.server, f"of{count}") as mirror:
            mirror.of_topics(old, f"of{count}_.*")
            poll(lambda mirror=mirror: mirror.status()["state"] == "streaming", "the copy does not end", 600, 3)
            assert [table["copied_rows"] for table in mirror.sync()["tables"]] == [50_000 // count] * count
            peaks.append(peak_mib(new))
            assert dump(new, names[-1]) == dump(old, names[-1])
        poll(lambda: not worker_pids(new.server.process.pid), "the worker still runs", LIMIT_S, 0.05)
    print(f"the worker peaked at {peaks} MiB")
    assert max(peaks) < peaks[0] + 40


@pytest.mark.parametrize("values", [[], ["a"]])
def test_a_mirror_back_to_the_original_is_refused(old_site, new_site, mirror, topic, values):
    old_site.create(topic)
    old_site.produce(topic, values)
    mirror.of_topics(old_site, topic).sync()
    refusal = Mirror(old_site.server, "circle").failure("create", *flags(new_site, topic))
    assert "may have the original" in refusal and "table drop" not in refusal
    assert old_site.produce(topic, ["b"]) == [len(values)]

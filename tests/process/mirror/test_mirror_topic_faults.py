"""A mirror of topics outlasts kills and outages, and stops a topic whose source has lost or replaced records."""

import contextlib
import shutil
import signal

import pytest
from confluent_kafka.admin import NewTopic

from cli import strom
from harness import poll
from kafka_clients import LIMIT_S, Clients, delete_records, result
from kafka_fetch import Fetcher
from kafka_fixtures import with_kafka_listener
from mirror_fixtures import MIRROR_OPTIONS, Mirror
from mirrored_groups import set_offset
from mirrored_topics import assert_mirrored, await_markers, delete_topic, dump, run_quoted, stop_of, target_of
from open_transactions import Job
from role_cluster import RoleCluster
from stores import SESSION_TIMEOUT, Store


@pytest.fixture(params=["old_site", pytest.param("oracle", marks=pytest.mark.full)])
def source(request):
    return request.getfixturevalue(request.param)


@pytest.fixture
def mirror(new_site, topic):
    with Mirror(new_site.server, topic) as made:
        yield made


def keyed(prefix, count):
    return [{"key": f"{prefix}{number}", "value": prefix} for number in range(count)]


def restart(site):
    site.server.start()
    site.reconnect()


@pytest.mark.parametrize("paused", [False, pytest.param(True, marks=pytest.mark.full)])
def test_a_recreated_topic_stops_alone_and_keeps_its_copy(source, new_site, mirror, topic, paused):
    other = f"{topic}other"
    for name in (topic, other):
        source.create(name)
        source.produce(name, keyed("old", 3))
    mirror.of_topics(source, f"{topic}.*").sync()
    before = dump(new_site, topic)
    if paused:
        mirror.pause()
    delete_topic(source, topic)
    source.create(topic)
    source.produce(topic, keyed("new", 10))  # The offsets alone reveal nothing.
    if paused:
        mirror.run("resume")
    reason = stop_of(mirror, topic, "was recreated in the source: its ID was")
    source.produce(other, keyed("more", 1))
    assert "recreated" in mirror.failure("sync")
    poll(lambda: len(new_site.values(other)) == 4, "the other topic has stopped too", LIMIT_S, 0.05)
    assert dump(new_site, topic) == before

    run_quoted(new_site.server, reason, "ingest resync")
    mirror.sync()
    assert len(assert_mirrored(source, new_site, topic)[0]) == 10


@pytest.mark.parametrize(
    ("written", "policy", "paused"),
    [
        (10, "delete", False),
        pytest.param(0, "delete", False, marks=pytest.mark.full),
        pytest.param(3, "delete", True, marks=pytest.mark.full),
        pytest.param(10, "compact", True, marks=pytest.mark.full),
    ],
)
def test_a_source_that_is_rolled_back_stops_the_topic(make_site, new_site, mirror, topic, written, policy, paused):
    old = make_site()
    data, earlier = old.server.directory / "data", old.server.directory / "earlier"
    old.create(topic, config={"cleanup.policy": policy})
    old.produce(topic, keyed("kept", 2))
    old.server.stop()
    shutil.copytree(data, earlier)
    restart(old)
    old.produce(topic, keyed("lost", 3))
    mirror.of_topics(old, topic).sync()
    before = dump(new_site, topic)
    if paused:
        mirror.pause()
    with frozen_unless(mirror, paused):
        old.server.stop()
        shutil.rmtree(data)
        earlier.rename(data)
        restart(old)
        old.produce(topic, keyed("other", written))
    if paused:
        mirror.run("resume")
    reason = stop_of(mirror, topic, "truncated")
    old.produce(topic, keyed("later", 10))
    mirror.run("resume")
    assert "truncated" in mirror.failure("sync")
    assert dump(new_site, topic) == before
    if paused:
        run_quoted(new_site.server, reason, "ingest resync")
        mirror.sync()
        assert_mirrored(old, new_site, topic)
    else:
        run_quoted(new_site.server, reason, "ingest promote")
        assert new_site.produce(topic, keyed("local", 1)) == [5]


def frozen_unless(mirror, paused):
    return contextlib.nullcontext() if paused else mirror.frozen_worker()


def test_records_that_are_deleted_before_they_are_read_stop_all_but_a_consumed_repartition_topic(source, new_site, mirror, topic):
    plain, consumed, unread = topic, f"{topic}-count-repartition", f"{topic}-join-repartition"
    for name in (plain, consumed, unread):
        source.create(name)
        source.produce(name, keyed("a", 2))
    mirror.of_topics(source, f"{topic}.*").sync()
    mirror.pause()
    for name, offset in ((plain, 5), (consumed, 5), (unread, 4)):
        source.produce(name, keyed("b", 4))
        set_offset(source, topic, name, offset)
        result(delete_records(source, name, 5))
    mirror.run("resume")
    reasons = [stop_of(mirror, name, "partition 0 offsets 2-4 expired or were deleted") for name in (plain, unread)]
    assert new_site.values(plain) == [b"a", b"a"]
    for reason in reasons:
        run_quoted(new_site.server, reason, "ingest resync")
    status = mirror.sync()
    assert [record[0] for record in dump(new_site, consumed)[0]] == [0, 1, 5]
    assert target_of(status, consumed)["mirror"]["gaps"] == []
    assert_mirrored(source, new_site, plain)


def test_a_gap_after_a_pause_longer_than_tombstones_last_stops_a_compacted_topic(old_site, new_site, mirror, topic):
    """A marker stands in for the gap that compaction leaves. Without a gap, or within the time, nothing can be missing."""
    gapless, patient = f"{topic}gapless", f"{topic}patient"
    for name, retention in ((topic, "1"), (gapless, "1"), (patient, "3600000")):
        old_site.create(name, config={"cleanup.policy": "compact", "delete.retention.ms": retention})
        old_site.produce(name, keyed("a", 2))
    mirror.of_topics(old_site, f"{topic}.*").sync()
    mirror.pause()
    old_site.produce(gapless, keyed("b", 2))
    job = Job(old_site, topic)
    job.producer.begin_transaction()
    for name in (topic, patient):
        job.producer.produce(name, key="b", value="b")
    job.commit()
    for name in (topic, patient):
        await_markers(old_site, name)
    mirror.run("resume")
    run_quoted(new_site.server, stop_of(mirror, topic, "may have missed one in partition 0 offset 3"), "ingest resync")
    mirror.sync()
    for name in (topic, gapless, patient):
        assert_mirrored(old_site, new_site, name)


def test_a_dropped_copy_continues_after_an_undrop(old_site, new_site, mirror, topic):
    old_site.create(topic)
    old_site.produce(topic, keyed("a", 2))
    mirror.of_topics(old_site, topic).sync()
    strom(new_site.server, "table", "drop", f"kafka.{topic}")
    assert "was dropped" in mirror.failure("sync")
    old_site.produce(topic, keyed("b", 2))
    run_quoted(new_site.server, stop_of(mirror, topic, "was dropped"), "table undrop")
    mirror.wait_for(lambda status: status["state"] == "streaming")
    mirror.sync()
    assert_mirrored(old_site, new_site, topic)


@pytest.mark.full
def test_a_deleted_topic_keeps_its_copy_until_it_is_dropped_and_excluded(source, new_site, mirror, topic):
    source.create(topic)
    source.produce(topic, keyed("a", 2))
    mirror.of_topics(source, f"{topic}.*").sync()
    delete_topic(source, topic)
    reason = stop_of(mirror, topic, "was deleted in the source")
    assert (len(new_site.values(topic)), source.partitions(topic)) == (2, {})
    for command in ("table drop", "ingest alter"):
        run_quoted(new_site.server, reason, command)
    assert mirror.sync()["tables"] == []


@pytest.mark.full
def test_a_topic_that_a_producer_recreates_after_the_promotion_is_reported(old_site, new_site, mirror, topic):
    old_site.create(topic)
    old_site.produce(topic, keyed("a", 5))
    mirror.of_topics(old_site, topic).promote(topic)
    delete_topic(old_site, topic)
    old_site.produce(topic, keyed("late", 1))
    mirror.wait_for(lambda status: "recreated_after_promotion" in [warning["code"] for warning in status["warnings"]])
    assert new_site.values(topic) == [b"a"] * 5


@pytest.mark.parametrize("awaits_cause", [False, pytest.param(True, marks=pytest.mark.full)])
def test_kills_of_the_worker_the_target_and_the_source_lose_and_repeat_nothing(make_site, topic, awaits_cause):
    """The checkpoint is old, so each worker takes its positions and last records from the target."""
    old, new = make_site(), make_site({"strom.ingest.checkpoint-interval": "1h"})
    old.create(topic, 3)
    mirror = Mirror(new.server, topic).of_topics(old, topic)
    mirror.sync()
    for number, victim in enumerate((mirror, new, old)):
        Job(old, topic).begin(topic, *(b"%d" % one for one in range(50)), partition=number).commit()
        old.produce(topic, [{"value": "v", "timestamp": 5, "partition": (number + 1) % 3}] * 20)
        poll(lambda number=number: new.offsets(topic, number) == old.offsets(topic, number), "no records arrive", LIMIT_S)
        if victim is mirror:
            mirror.signal_worker(signal.SIGKILL)
            continue
        victim.server.kill()
        if victim is old and awaits_cause:
            status = mirror.wait_for(lambda status: "failed to reach Kafka" in (status["error"] or ""))
            assert (status["state"], target_of(status, topic)["mirror"]["ready"]) == ("retrying", False)
        restart(victim)
    old.produce(topic, [{"value": "last", "partition": partition} for partition in range(3)])
    assert mirror.sync()["error"] is None
    assert [len(records) for records in assert_mirrored(old, new, topic).values()] == [71] * 3


@pytest.mark.full
def test_a_topic_whose_leader_hangs_does_not_hold_up_the_others(old_site, tmp_path, topic):
    """Its backlog is several times the memory that all writers share."""
    options = MIRROR_OPTIONS | {"strom.ingest.memory": "4mb", "default.replication.factor": 1, SESSION_TIMEOUT: "40s"}
    (tmp_path / "store").mkdir()
    with Store(tmp_path / "store") as store, RoleCluster(tmp_path / "cluster", store, options) as cluster:
        tablets = [with_kafka_listener(cluster.tablet(server_id)) for server_id in range(2)]
        cluster.start(cluster.coordinator)
        cluster.start(*tablets)
        new = Clients(tablets[0].kafka_address)
        new.await_brokers(2)
        names = [f"{topic}_{server_id}" for server_id in range(2)]
        for server_id, name in enumerate(names):
            old_site.create(name)
            result(new.admin.create_topics([NewTopic(name, 1, replica_assignment=[[server_id]])]))
            new.await_partitions(name, 1)
        mirror = Mirror(cluster.coordinator, topic).of_topics(old_site, f"{topic}.*")
        mirror.sync()
        tablets[1].process.send_signal(signal.SIGSTOP)
        try:
            old_site.produce(names[1], [bytes(10_000)] * 1000)
            old_site.produce(names[0], [bytes(10_000)] * 1000)
            with Fetcher(tablets[0].kafka_address) as fetcher:
                start = {(names[0], 0): 0}
                poll(lambda: fetcher.ask(start, partition_bytes=1).only.high_watermark == 1000, "it waits", LIMIT_S, 0.2)
        finally:
            tablets[1].process.send_signal(signal.SIGCONT)
        mirror.sync()
        for name in names:
            assert_mirrored(old_site, new, name)

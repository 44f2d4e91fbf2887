"""Searches by the timestamps of records, in every tier. The tests that take `broker` also run on Apache Kafka."""

import datetime as dt
import json
import pathlib
import time

import pytest

import kafka_wire as kw
import sql
import topic_requests as kt
from cli import strom
from harness import find, poll
from http_api import ANY_PORT, Api
from kafka_clients import LIMIT_S, delete_records, result
from server import command
from tiering import local_bases, remote_files, wait_until_tiered

MB = 1_000_000
COUNT, VALUE = 100_000, bytes(1000)
YESTERDAY = 1000 * (int(time.time()) - 86_400)
ROUNDS = "remote.log.task-interval-duration"
QUIET = {ROUNDS: "1h", "log.retention.check-interval": "1h", "strom.scrub.interval": "0s"}


def backfill(clients, topic, count=COUNT, batch_bytes=MB):
    """The record at each offset has the timestamp YESTERDAY + offset."""
    producer = clients.producer({"batch.size": batch_bytes, "enable.idempotence": True, "queue.buffering.max.messages": 0})
    for offset in range(count):
        producer.produce(topic, VALUE, str(offset), timestamp=YESTERDAY + offset)
    assert producer.flush(2 * LIMIT_S) == 0
    assert clients.offsets(topic) == (0, count)


def bytes_read(server):
    return int(pathlib.Path(f"/proc/{server.process.pid}/io").read_text().split()[1])


def assert_cheap_searches(clients, topic, offsets=(COUNT - 1, COUNT // 2, 7)):
    with kt.TopicWire(clients.address) as client:
        client.await_leadership(topic)
        searches = [(YESTERDAY + offset, offset) for offset in offsets]
        for timestamp, offset in [*searches, (kt.NEWEST_RECORD, COUNT - 1), (YESTERDAY + COUNT, -1)]:
            before = bytes_read(clients.server)
            found = client.offset(topic, timestamp)
            read = bytes_read(clients.server) - before
            assert (found.error, found.offset) == (0, offset)
            assert read < 2 * MB, f"the search for offset {offset} has read {read} bytes"
            print(f"offset {offset}: {read} bytes")


def restart_quietly(server):
    """Background work would count as bytes of a search."""
    server.stop()
    server.with_options(QUIET).start()


def tier(clients, topic):
    strom(clients.server, "table", "alter", f"kafka.{topic}", "--set", "table.log.tiered.local-segments=1")
    wait_until_tiered(clients.server.directory / "data", table=topic)


def test_a_search_finds_the_first_record_among_unordered_timestamps(broker, topic):
    broker.create(topic)
    times = [YESTERDAY + delta for delta in (50, 10, 90, 30, 90, 20, 70, 60, 80, 40)]
    with kt.TopicWire(broker.address) as client:
        assert client.offset(topic, kt.NEWEST_RECORD) == client.offset(topic, 0) == (0, -1, -1, -1)
        broker.produce(topic, [{"value": b"v", "timestamp": at} for at in times], {"batch.num.messages": 3})
        for delta, offset in [(0, 0), (51, 2), (90, 2)]:
            assert client.offset(topic, YESTERDAY + delta) == (0, times[offset], offset, 0)
        assert client.offset(topic, YESTERDAY + 91) == (0, -1, -1, -1)
        assert client.offset(topic, kt.NEWEST_RECORD) == (0, times[2], 2, 0)
        assert client.offset(topic, kt.NEWEST_RECORD, version=6).error == kw.UNSUPPORTED_VERSION
        result(delete_records(broker, topic, 5))
        assert client.offset(topic, YESTERDAY + 51).offset == 6
        bounds = [client.offset(topic, which).offset for which in (kt.EARLIEST_LOCAL, kt.LATEST_TIERED, kt.EARLIEST_PENDING)]
        assert bounds == [5, -1, -1]


def test_a_record_from_the_future_does_not_expire_early(broker, topic):
    broker.create(topic, config={"retention.ms": "1"})
    broker.create(f"{topic}x", config={"retention.ms": "1"})
    broker.produce(topic, [{"value": b"later", "timestamp": int(1000 * time.time()) + 3_000_000}])
    for _ in range(3):
        [offset] = broker.produce(f"{topic}x", [b"expires"])
        poll(lambda end=offset + 1: broker.offsets(f"{topic}x")[0] == end, "no retention check has run", LIMIT_S, 0.05)
    assert broker.values(topic) == [b"later"]


def test_a_record_from_the_future_moves_no_commit_time_and_is_found_in_remote_storage(make_listener, topic, tmp_path):
    listener = make_listener({"remote.data.dir": tmp_path / "remote", ROUNDS: "50ms"})
    listener.create(topic, config={"segment.ms": "1"})
    future = int(1000 * time.time()) + 3_000_000
    listener.produce(topic, [{"value": b"later", "timestamp": future}])
    tier(listener, topic)
    restart_quietly(listener.server)
    listener.produce(topic, [b"a", b"b", b"c"])
    assert sql.values(listener.server, f"SELECT count(*) FROM kafka.{topic} WHERE __timestamp <= now()") == [(4,)]
    with kt.TopicWire(listener.address) as client:
        assert client.offset(topic, future - 1000)[:3] == client.offset(topic, kt.NEWEST_RECORD)[:3] == (0, future, 0)
        bounds = [client.offset(topic, which).offset for which in (kt.EARLIEST_LOCAL, kt.LATEST_TIERED, kt.EARLIEST_PENDING)]
        assert bounds == [1, 0, 1]


def test_a_group_is_reset_to_the_time_of_a_record(make_listener, topic):
    listener = make_listener(ANY_PORT | {"strom.http.writes": "true"})
    server = listener.server
    listener.create(topic)
    listener.produce(topic, [{"value": b"v", "timestamp": YESTERDAY + 1000 * offset} for offset in range(200)])

    def time_of(offset):
        return dt.datetime.fromtimestamp(YESTERDAY // 1000 + offset, dt.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")

    for offset, expected in [(150, 150), (300, 200)]:
        printed = strom(server, "group", "reset", "g", "--table", f"kafka.{topic}", "--to", time_of(offset), "--output", "json")
        assert [change["new_offset"] for change in json.loads(printed)["offsets"]] == [expected]
    Api(server).change("POST", "group/reset", {"id": "g", "to": time_of(20)})
    with listener.consumer("g") as consumer:
        consumer.subscribe([topic])
        assert consumer.poll(LIMIT_S).offset() == 20


@pytest.mark.parametrize("batch_bytes", [16_384, pytest.param(MB, marks=pytest.mark.full)])
def test_a_search_reads_little_of_a_local_log_also_after_restarts(make_listener, topic, batch_bytes):
    listener = make_listener(QUIET)
    server = listener.server
    listener.create(topic)
    backfill(listener, topic, batch_bytes=batch_bytes)
    assert_cheap_searches(listener, topic)
    for end in (server.kill, server.stop):
        end()
        server.start()
        assert_cheap_searches(listener, topic)
    [index] = find(server.directory / "data", "**/*.recordtimes")
    status, output, _ = command("dump", str(index))
    assert (status, str(YESTERDAY + COUNT - 1) in output) == (0, True)


@pytest.mark.parametrize(
    "settings",
    [
        pytest.param({}, id="uploaded"),
        pytest.param({"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"}, id="compacted", marks=pytest.mark.full),
        pytest.param({"table.storage": "object"}, id="diskless", marks=pytest.mark.full),
    ],
)
def test_a_search_reads_little_of_remote_storage(make_listener, topic, tmp_path, settings):
    listener = make_listener({"remote.data.dir": tmp_path / "remote", ROUNDS: "50ms"})
    listener.create(topic, config={"segment.bytes": str(40 * MB), **settings})
    backfill(listener, topic)
    tier(listener, topic)
    if "cleanup.policy" in settings:
        poll(lambda: all("compacted" in one for one in newest_segments(tmp_path / "remote")), "not compacted", LIMIT_S, 0.2)
    restart_quietly(listener.server)
    assert_cheap_searches(listener, topic, (COUNT // 2, COUNT - 1, 7))


def newest_segments(remote):
    """Returns those of the only bucket's manifest, or a stand-in while a commit replaces it."""
    try:
        [path] = find(remote, "log/kafka/**/*.manifest")
        return json.loads(path.read_text())["remote_log_segments"]
    except (ValueError, FileNotFoundError):
        return [{}]


@pytest.mark.full
def test_a_search_reads_little_of_merged_segments(make_listener, topic, tmp_path):
    listener = make_listener({"remote.data.dir": tmp_path / "remote", ROUNDS: "50ms"})
    listener.create(topic, config={"segment.bytes": str(1 << 20)})
    backfill(listener, topic, batch_bytes=100_000)
    tier(listener, topic)
    strom(listener.server, "table", "alter", f"kafka.{topic}", "--unset", "table.kafka.segment.bytes")

    def is_merged():
        return sum(one.get("size_in_bytes", 0) > 8 * MB for one in newest_segments(tmp_path / "remote")) >= 5

    poll(is_merged, "the segments are not merged", LIMIT_S, 0.2)
    restart_quietly(listener.server)
    assert_cheap_searches(listener, topic, (COUNT // 2, COUNT - 1, 7))


@pytest.mark.full
def test_segments_of_an_earlier_release_are_indexed_by_the_first_search(make_listener, topic, tmp_path):
    remote = tmp_path / "remote"
    listener = make_listener({"remote.data.dir": remote, ROUNDS: "50ms"})
    server = listener.server
    listener.create(topic, config={"segment.bytes": str(40 * MB)})
    backfill(listener, topic, batch_bytes=16_384)
    tier(listener, topic)
    server.stop()
    assert (len(remote_files(remote, "recordtimes")), len(local_bases(server.directory / "data", topic))) == (2, 1)
    for index in find(remote, "**/*.recordtimes") + find(server.directory / "data", "**/*.recordtimes"):
        index.unlink()
    for path in find(remote, "log/kafka/**/*.manifest"):
        manifest = json.loads(path.read_text())
        for segment in manifest["remote_log_segments"]:
            del segment["max_record_time"]
        path.write_text(json.dumps(manifest))
    server.with_options(QUIET).start()
    with kt.TopicWire(listener.address) as client:
        client.await_leadership(topic)
        assert client.offset(topic, YESTERDAY + COUNT - 1).offset == COUNT - 1
    restart_quietly(server)
    assert_cheap_searches(listener, topic, (COUNT - 1, COUNT // 2, 7))

"""Topics whose offsets come to hold other records: the table stops, and a resync adds each new record once."""

import contextlib
import json
import os
import shutil
import signal
import time

import pytest

from cli import run, strom
from harness import poll
from ingest_fixtures import Pipeline, worker_pids
from kafka_clients import LIMIT_S
from restoring import ON_DEMAND, restore, storage
from test_ingest_topic_faults import NO_CHECKPOINTS, row_count
from topic_ingest import numbered, numbers, values

STARTED_MS = int(time.time() * 1000)


def records(*items):
    """A string is a bad record. All have one timestamp, so only their content tells them apart."""
    texts = [item if isinstance(item, str) else json.dumps({"n": item, "x": item / 3, f"c{item}": [1]}) for item in items]
    return [{"key": "k", "value": text, "timestamp": STARTED_MS} for text in texts]


def letters(pipeline):
    return sorted(bytes.fromhex(letter["value"]).decode() for letter in values(pipeline, "t_dlq"))


@contextlib.contextmanager
def paused(pipeline):
    pipeline.run("pause")
    yield
    pipeline.run("resume")


@contextlib.contextmanager
def frozen(pipeline):
    """The worker keeps its consumer, which never sees the topic shorter than its offset."""
    [worker] = worker_pids(pipeline.target.process.pid)
    os.kill(worker, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(worker, signal.SIGCONT)


@pytest.mark.parametrize("absence", [paused, pytest.param(frozen, marks=pytest.mark.full)])
def test_a_kafka_topic_is_truncated_and_refilled(make_listener, make_server, tmp_path, absence):
    source, pipeline = make_listener(), Pipeline(make_server(NO_CHECKPOINTS).start(), "p")
    source.produce("t", records(0, 1, "kept", 2))
    source.server.stop()
    shutil.copytree(source.server.directory / "data", tmp_path / "short")
    source.server.start()
    source.produce("t", records(3))
    pipeline.create("--from", f"kafka://{source.address}", "--topics", "t", "--buckets", "2").sync()
    source.produce("t", records("lost", 4))
    poll(lambda: row_count(pipeline.target, "p.t") == 5, "the rows do not arrive", LIMIT_S)
    with absence(pipeline):
        source.server.stop()
        shutil.rmtree(source.server.directory / "data")
        (tmp_path / "short").rename(source.server.directory / "data")
        source.server.start()
        # In the second case, only records after the checkpoint differ.
        refill = [10, "new", 11, 12] if absence is paused else [3, "new", 10, 11, 12]
        source.produce("t", records(*refill))
    assert "no longer has the record that was read" in pipeline.failure("sync")
    pipeline.run("resume")
    assert "strom ingest resync" in pipeline.failure("sync")
    for _ in range(2):
        pipeline.run("resync")
        assert numbers(pipeline, "t") == [0, 1, 2, 3, 4, 10, 11, 12]
        assert letters(pipeline) == ["kept", "lost", "new"]


@pytest.mark.full
def test_compaction_of_a_kafka_topic_stops_nothing(make_listener):
    source = make_listener({"remote.log.task-interval-duration": "100ms"})
    source.create("t", config={"cleanup.policy": "compact", "max.compaction.lag.ms": "100"})
    source.produce("t", [*numbered([0], key="a"), *numbered([1], key="b")])
    pipeline = Pipeline(source.server, "p").create("--from", f"kafka://{source.address}", "--topics", "t")
    pipeline.sync()
    with paused(pipeline):
        source.produce("t", numbered([2], key="b"))
        poll(lambda: len(source.values("t")) == 2, "the topic is not compacted", LIMIT_S, 0.1)
    assert numbers(pipeline, "t") == [0, 1, 2]


def test_an_own_topic_loses_its_tail_and_is_refilled(make_listener, tmp_path):
    clients = make_listener(storage(tmp_path) | ON_DEMAND)
    server = clients.server
    clients.produce("t", records(0, 1, "kept", 2))
    strom(server, "backup", "now")
    clients.produce("t", records("lost", 3))
    pipeline = Pipeline(server, "p").create("--topics", "t", "--buckets", "2")
    pipeline.sync()
    server.stop()
    shutil.rmtree(server.directory / "data/kafka")
    server.start()
    elect = ["cluster", "elect", "kafka.t", "0", "--accept-loss"]
    poll(lambda: run(server, *elect).returncode == 0, "the loss is not accepted", LIMIT_S, 0.1)
    assert clients.produce("t", records("new", 10, 11)) == [4, 5, 6]
    assert "may have lost records" in pipeline.failure("sync")
    pipeline.run("resync")
    assert numbers(pipeline, "t") == [0, 1, 2, 3, 10, 11]
    assert letters(pipeline) == ["kept", "lost", "new"]


@pytest.mark.parametrize("lost", ["data", pytest.param("data/metadata.store", marks=pytest.mark.full)])
def test_a_restore_that_loses_no_record_stops_nothing(make_listener, tmp_path, lost):
    clients = make_listener(storage(tmp_path) | ON_DEMAND)
    server = clients.server
    clients.create("t", 2)  # One partition stays empty.
    clients.produce("t", records(0, 1, "kept", 2))
    pipeline = Pipeline(server, "p").create("--topics", "t")
    pipeline.sync()
    strom(server, "backup", "now")
    server.stop()
    shutil.rmtree(server.directory / lost)
    restore(server)
    server.start()
    clients.produce("t", records(3))
    pipeline.run("resume", "--force")
    assert numbers(pipeline, "t") == [0, 1, 2, 3]
    assert letters(pipeline) == ["kept"]


@pytest.mark.full
def test_a_restore_that_lacks_a_pipeline_does_not_reuse_its_source_ids(make_listener, tmp_path):
    clients = make_listener(storage(tmp_path, backup=False))
    server = clients.server
    clients.produce("t", records(0))
    pipeline = Pipeline(server, "p").create("--topics", "t")
    for _ in range(2):
        assert numbers(pipeline, "t") == [0]
        server.stop()
        shutil.rmtree(server.directory / "data/metadata.store")
        restore(server)
        server.start()
        assert "rows of an earlier pipeline" in pipeline.create("--topics", "t").failure("sync")
        strom(server, "table", "drop", "p.t")
        pipeline.run("resume")

"""Kafka Streams and Flink, both exactly-once, move from Apache Kafka to Strom with their state, as the manual says."""

import contextlib
import shutil
import signal

import confluent_kafka as ck
import pytest

from counting_jobs import PARTITIONS, Flink, Streams, WordCounts
from kafka_clients import LIMIT_S, delete_records, result
from mirror_fixtures import Mirror

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]

PRODUCER = {"enable.idempotence": True, "message.timeout.ms": 0}


def from_the_start(topic):
    return [ck.TopicPartition(topic, partition, 0) for partition in range(PARTITIONS)]


@pytest.mark.parametrize(("application_type", "keeps_state"), [(Streams, True), (Streams, False), (Flink, True)])
def test_no_record_is_lost_or_repeated(oracle, listener, topic, tmp_path, application_type, keeps_state):
    output, directory = f"{topic}counts", tmp_path / "application"
    directory.mkdir()
    oracle.create(topic, PARTITIONS)
    oracle.create(output, PARTITIONS)
    oracle.produce(topic, [{"value": "deleted", "partition": 0}] * 50)
    result(delete_records(oracle, topic, 50))
    application = application_type(oracle.address, topic, output, directory)
    mirror = Mirror(listener.server, "move")
    application.start()
    with contextlib.closing(application), oracle.consumer() as old, listener.consumer() as new:
        old.assign(from_the_start(output))
        words = WordCounts(application, topic, oracle.producer(PRODUCER), old)
        words.await_progress()
        mirror.of_topics(oracle, f"{topic}.*", "--groups", output)
        words.await_progress()
        mirror.signal_worker(signal.SIGKILL)
        words.await_progress()
        application.stop(words.feed)
        words.feed()

        # The job moves with the topics that it writes, while the producer of its input stays behind.
        written = [name for name in oracle.admin.list_topics(timeout=LIMIT_S).topics if name.startswith(output)]
        assert len(written) == (1 if application_type is Flink else 3)
        mirror.sync()
        mirror.promote(*written)
        if not keeps_state:
            shutil.rmtree(directory / output)
        application.arguments[0] = listener.address
        application.start()
        new.assign(from_the_start(output))
        words.consumer = new
        words.counts.clear()
        words.await_progress()

        assert words.producer.flush(LIMIT_S) == 0
        mirror.promote(topic)
        words.producer = listener.producer(PRODUCER)
        words.await_progress()
        words.await_all()
    mirror.run("drop")

"""Kafka Streams and Flink applications that count words exactly once, and the check of their output."""

import collections
import itertools
import subprocess

from harness import poll
from kafka_broker import FLINK_OPENS, POMS, SMALL_JVM, compiled_command, write_properties
from kafka_clients import LIMIT_S

PARTITIONS, WORDS = 3, [f"word{number}" for number in range(12)]


class Streams:
    """Only the test may end an application: a broker's failure must not."""

    def __init__(self, address, source, target, directory):
        self.arguments, self.directory = [address, source, target, directory], directory
        self.jvm = [*SMALL_JVM, *FLINK_OPENS, f"-Djava.io.tmpdir={directory}"]
        self.log, self.process = directory / "application.log", None

    def command(self):
        settings = write_properties(self.directory / "streams.properties", {"repartition.purge.interval.ms": 1000})
        return compiled_command(POMS / "StreamsCount.java", *self.arguments, settings, jvm=self.jvm, pom="streams")

    def start(self):
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command(), stdout=log, stderr=log)

    def check(self):
        assert self.process.poll() is None, self.log.read_text()[-8000:]

    def close(self):
        self.process.kill()
        self.process.wait()

    def crash(self, feed):
        feed()
        self.close()

    def stop(self, feed):
        """Shuts the application down gracefully, while words arrive."""
        self.process.terminate()
        self.await_exit(feed, 143)

    def await_exit(self, feed, status):
        poll(lambda: feed() or self.process.poll() is not None, "the application does not end", LIMIT_S, 0.1)
        assert self.process.returncode == status, self.log.read_text()[-8000:]


class Flink(Streams):
    def command(self):
        checkpoints = sorted(self.directory.glob("*/chk-*/_metadata"), key=lambda path: int(path.parent.name[4:]))
        state = list(self.directory.glob("savepoint-*")) or checkpoints[-1:]
        return compiled_command(POMS / "FlinkCount.java", *self.arguments, *state, jvm=self.jvm, pom="flink")

    def crash(self, feed):
        (self.directory / "halt").touch()
        self.await_exit(feed, 3)

    def stop(self, feed):
        """Stops the job with a savepoint, from which it starts from now on."""
        (self.directory / "stop").touch()
        self.await_exit(feed, 0)
        assert len(list(self.directory.glob("savepoint-*/_metadata"))) == 1


class WordCounts:
    """Writes words with `producer`, and checks that `consumer` reads each word's counts from 1 on, without a gap or a repeat."""

    def __init__(self, application, topic, producer, consumer):
        self.application, self.topic, self.producer, self.consumer = application, topic, producer, consumer
        self.sent, self.counts = collections.Counter(), collections.Counter()
        self.partitions = itertools.cycle([0, 1, 2, 2, 1])

    def feed(self):
        for word in WORDS:
            self.producer.produce(self.topic, word, partition=next(self.partitions))
        self.sent.update(WORDS)

    def collect(self):
        self.application.check()
        for message in self.consumer.consume(1000, 0.05):
            if message.error() is None:
                word = message.key().decode()
                self.counts[word] += 1
                assert int(message.value()) == self.counts[word], f"{word} at offset {message.offset()}"

    def await_progress(self):
        """Words keep arriving meanwhile, so the next fault meets open transactions."""
        wanted = self.sent.total() + 20 * len(WORDS)
        poll(lambda: self.feed() or self.collect() or self.counts.total() >= wanted, "the counts make no progress", 3 * LIMIT_S)

    def await_all(self):
        assert self.producer.flush(LIMIT_S) == 0
        poll(lambda: self.collect() or self.counts.total() >= self.sent.total(), "counts are missing", 3 * LIMIT_S)
        assert self.counts == self.sent

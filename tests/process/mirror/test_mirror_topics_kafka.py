"""A mirror of Apache Kafka's topics under kills of the worker, the leaders and the broker, with a SCRAM login over TLS."""

import contextlib
import os
import random
import signal
import time

import pytest

import secured
from certificates import Authority
from harness import poll
from ingest_fixtures import worker_pids
from kafka_acls import rule
from kafka_broker import KafkaBroker
from kafka_clients import LIMIT_S, Clients, alter, delete_records, result
from kafka_fetch import Fetcher
from mirror_fixtures import Mirror
from mirrored_topics import (
    assert_mirrored,
    await_markers,
    dump,
    ends,
    findings_of,
    last_of_each_key,
    offset_at,
    run_quoted,
    stop_of,
    target_of,
)
from open_transactions import Job

pytestmark = [pytest.mark.full, pytest.mark.timeout(1200)]
SCRAM = "SCRAM-SHA-512"


@pytest.fixture(scope="module")
def apache(tmp_path_factory):
    """Clients of a broker with an authorizer. `.login` has the flags of a user who is allowed nothing yet."""
    directory = tmp_path_factory.mktemp("kafka")
    authority = Authority(tmp_path_factory.mktemp("authority"))
    identity, secret = authority.issue("broker"), directory / "password"
    (directory / "keys.pem").write_text(identity.key.read_text() + identity.certificate.read_text())
    secret.write_text(secured.CANARY)
    module = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
    settings = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
        "sasl.enabled.mechanisms": SCRAM,
        f"listener.name.sasl_ssl.{SCRAM.lower()}.sasl.jaas.config": module,
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": directory / "keys.pem",
        "offsets.topic.num.partitions": 1,
        "transaction.state.log.num.partitions": 1,
        "log.retention.hours": 720,
        # A kill undoes the deletions of records since this checkpoint.
        "log.flush.start.offset.checkpoint.interval.ms": 100,
        "log.initial.task.delay.ms": 0,
        "log.cleaner.backoff.ms": 200,
        "log.cleaner.dedupe.buffer.size": 8 << 20,
    }
    with KafkaBroker(directory, settings) as process:
        address = process.add_listener("SASL_SSL")
        process.format_flags = [f"--add-scram={SCRAM}=[name=reader,password={secured.CANARY}]"]
        clients = Clients(process.start().address, settings={"log_level": 0})
        clients.process, clients.secret = process, secret
        clients.login = ["--from", f"kafka://reader@{address}", "--mode", "mirror", "--password-file", secret]
        clients.login += ["--source-ca-file", authority.path, "--kafka-property", f"sasl.mechanism={SCRAM}"]
        yield clients


def allow(apache, prefix, *operations):
    for future in apache.admin.create_acls([rule("reader", one, "topic", prefix, "prefixed") for one in operations]).values():
        future.result(LIMIT_S)
    # The broker applies the metadata log in order.
    apache.create(f"after-{prefix}-{operations[0]}")


def start_again(apache, *topics):
    apache.process.start()
    apache.reconnect()
    for topic, partitions in topics:
        apache.await_partitions(topic, partitions)


class Workload:
    """Writes to a plain, a transactional and a compacted topic. The last partition of each stays empty."""

    def __init__(self, clients, prefix):
        self.clients, self.chance, self.times = clients, random.Random(1), []
        self.plain, self.transactional, self.compacted = self.topics = [f"{prefix}.{kind}" for kind in ("plain", "txn", "keys")]
        clients.create(self.plain, 3)
        clients.create(self.transactional, 3)
        eager = {"segment.ms": "50", "min.cleanable.dirty.ratio": "0.01"}
        clients.create(self.compacted, 3, {"cleanup.policy": "compact"} | eager)

    def step(self):
        chance, now = self.chance, int(1000 * time.time())
        self.times += [now - chance.randrange(100_000) for _ in range(3)]
        records = [
            {"value": chance.randbytes(200), "partition": number % 2, "timestamp": now - chance.randrange(100_000)}
            for number in range(2000)
        ]
        self.clients.produce(self.plain, records, {"compression.type": "lz4", "enable.idempotence": True})
        job = Job(self.clients, self.transactional)
        for partition, commits in ((0, True), (0, False), (1, False), (1, True)):
            job.begin(self.transactional, *(chance.randbytes(9) for _ in range(20)), partition=partition)
            job.commit() if commits else job.abort()
        keys = [chance.randrange(40) for _ in range(200)]
        updates = [{"key": str(key), "value": chance.choice([None, "a", "b"]), "partition": key % 2} for key in keys]
        self.clients.produce(self.compacted, updates, {"enable.idempotence": True})


def test_both_sides_agree_after_kills_of_the_worker_the_leaders_and_the_broker(apache, kafka_cluster, topic):
    cluster, load = kafka_cluster.server, Workload(apache, topic)
    allow(apache, topic, "read", "describe_configs")
    for _ in range(2):
        load.step()
    result(delete_records(apache, load.plain, 1234))
    poll(lambda: len(apache.consume(load.compacted)) < apache.offsets(load.compacted)[1], "nothing is compacted", LIMIT_S, 0.5)
    mirror = Mirror(cluster.coordinator, topic).create(*apache.login, "--topics", f"{topic}.*")
    for victim in ("worker", *cluster.tablets, "broker", "worker"):
        load.step()
        if victim == "worker":
            poll(lambda: worker_pids(cluster.coordinator.process.pid), "no worker runs", LIMIT_S, 0.05)
            for pid in worker_pids(cluster.coordinator.process.pid):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
        elif victim == "broker":
            apache.process.stop()
            mirror.wait_for(lambda status: "failed to reach Kafka" in (status["error"] or ""))
            start_again(apache, *((name, 3) for name in load.topics))
        else:
            victim.kill()
            load.step()
            cluster.start(victim)
    for partition in range(2):
        await_markers(apache, load.transactional, partition)
    mirror.sync()
    kafka_cluster.reconnect()
    assert [len(own) for own in assert_mirrored(apache, kafka_cluster, load.plain).values()] == [11_000 - 1234, 11_000, 0]
    assert [len(own) for own in assert_mirrored(apache, kafka_cluster, load.transactional).values()] == [220, 220, 0]
    assert last_of_each_key(dump(kafka_cluster, load.compacted)) == last_of_each_key(dump(apache, load.compacted))
    assert ends(kafka_cluster, load.compacted) == ends(apache, load.compacted)
    assert kafka_cluster.offsets(load.plain) == apache.offsets(load.plain)
    searches = [(partition, moment) for partition in range(3) for moment in (0, *load.times[::3], 1 << 50)]
    found = [[offset_at(side, load.plain, *search) for search in searches] for side in (apache, kafka_cluster)]
    assert found[0] == found[1]
    assert kafka_cluster.configs(load.plain)["retention.ms"].value == str(720 * 3_600_000)


def test_a_login_that_gets_its_permissions_late_has_a_gap_and_keeps_everything(apache, new_site, topic):
    apache.create(topic, 1, {"retention.ms": "3600000", "segment.ms": "60000"})
    apache.produce(topic, [b"expires", b"a"])
    allow(apache, topic, "describe")
    with Mirror(new_site.server, topic) as mirror:
        apache.secret.write_text(secured.CANARY + "-wrong")
        refusal = mirror.failure("create", *apache.login, "--topics", topic)
        apache.secret.write_text(secured.CANARY)
        assert "invalid credentials" in refusal
        found = findings_of(mirror.run("create", *apache.login, "--topics", topic))
        assert {("unknown_settings", f"topic {topic}"), ("not_readable", f"topic {topic}"), ("acls", "")} <= set(found)
        mirror.wait_for(lambda status: "authorization failed" in (status["error"] or ""))

        result(delete_records(apache, topic, 1))
        allow(apache, topic, "read")
        status = mirror.sync()
        assert [(gap["from"], gap["to"]) for gap in target_of(status, topic)["mirror"]["gaps"]] == [(0, 1)]
        assert "unknown_settings" in [warning["code"] for warning in status["warnings"]]
        assert (new_site.values(topic), new_site.configs(topic)["retention.ms"].value) == ([b"a"], "-1")
        allow(apache, topic, "describe_configs")
        result(alter(apache, topic, {"segment.ms": "70000"}))
        poll(lambda: new_site.configs(topic)["segment.ms"].value == "70000", "the settings do not follow", LIMIT_S, 0.1)
        assert new_site.configs(topic)["retention.ms"].value == "3600000"
        assert secured.CANARY not in refusal + str(status) + new_site.server.text()


def test_a_broker_that_has_lost_the_end_of_its_logs_stops_those_topics(apache, new_site, topic):
    shorter, regrown, intact = names = [f"{topic}{kind}" for kind in ("shorter", "regrown", "intact")]
    for name in names:
        apache.create(name)
        for value in (b"kept", b"lost"):
            apache.produce(name, [value])
    with Fetcher(apache.address) as fetcher:
        first_batch = fetcher.ask({(shorter, 0): 0}).only.batches[0].size
    with Mirror(new_site.server, topic) as mirror:
        mirror.of_topics(apache, f"{topic}.*").sync()
        mirror.pause()
        apache.process.stop()
        for name in (shorter, regrown):
            os.truncate(apache.process.directory / "data" / f"{name}-0" / f"{0:020}.log", first_batch)
        start_again(apache, *((name, 1) for name in names))
        assert apache.produce(regrown, [b"other"] * 3) == [1, 2, 3]
        apache.produce(intact, [b"more"])
        mirror.run("resume")
        reasons = [
            stop_of(mirror, shorter, "it ends at offset 1, but was mirrored up to 2"),
            stop_of(mirror, regrown, "offset 1 no longer has what was mirrored"),
        ]
        poll(lambda: len(new_site.values(intact)) == 3, "the intact topic has stopped too", LIMIT_S, 0.05)
        assert [new_site.values(name) for name in (shorter, regrown)] == [[b"kept", b"lost"]] * 2
        for reason in reasons:
            run_quoted(new_site.server, reason, "ingest resync")
        mirror.sync()
        for name in names:
            assert_mirrored(apache, new_site, name)


def test_a_tombstone_that_kafka_removes_during_a_pause_stops_the_topic(apache, new_site, topic):
    eager = {"segment.ms": "50", "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "100"}
    apache.create(topic, 1, {"cleanup.policy": "compact"} | eager)
    apache.produce(topic, [{"key": "deleted", "value": "v"}])
    with Mirror(new_site.server, topic) as mirror:
        mirror.of_topics(apache, topic).sync()
        mirror.pause()
        apache.produce(topic, [{"key": "deleted", "value": None}])

        def is_removed():
            apache.produce(topic, [{"key": "other", "value": "v"}])
            return all(message.key() != b"deleted" for message in apache.consume(topic))

        poll(is_removed, "Kafka keeps the tombstone", 2 * LIMIT_S, 0.3)
        mirror.run("resume")
        run_quoted(new_site.server, stop_of(mirror, topic, "longer than the source keeps tombstones"), "ingest resync")
        mirror.sync()
        assert last_of_each_key(dump(new_site, topic)) == last_of_each_key(dump(apache, topic))

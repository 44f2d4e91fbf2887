"""The manual's three machines, each with a tablet server and a coordinator, and a load that needs every leader."""

import concurrent.futures
import functools
import json
import time

import confluent_kafka as ck

from cli import run, scan, strom, write
from harness import poll
from http_api import ANY_PORT, Api
from kafka_clients import Clients
from kafka_fixtures import with_kafka_listener
from machines import Machines
from role_cluster import RoleCluster
from status_api import issues_in
from stores import SESSION_TIMEOUT

LIMIT_S = 90
STORAGES = ("replicated", "object")
TABLES = [f"{kind}_{storage}" for kind in ("log", "keyed", "topic") for storage in STORAGES]
ROWS_PER_ROUND = 30
OPTIONS = {
    **ANY_PORT,
    SESSION_TIMEOUT: "60s",
    "strom.stall.timeout": "6s",
    "default.replication.factor": 3,
    "kafka.database": "fluss",
    "log.replica.max-lag-time": "6s",
    "log.replica.min-in-sync-replicas-number": 2,
    "strom.group.buckets": 3,
    "strom.preferred-leader.delay": "3s",
    "strom.s3.client-tokens": "false",
    "strom.shards": 1,
    "strom.wal.flush-interval": "20ms",
}


class StallSite(RoleCluster):
    """Machine 0 has the active coordinator. Clients know all tablet servers, and keep their default request timeouts."""

    def __init__(self, site, options):
        name = f"stalls{next(site.numbers)}"
        storage = site.minio.options(f"{name}/remote") | {"strom.backup.dir": site.minio.root(f"{name}/backup")}
        super().__init__(site.directory / name, site.store, OPTIONS | storage | options)
        self.tablets = [with_kafka_listener(self.tablet(number)) for number in range(3)]
        self.coordinators = [self.coordinator, self.make("coordinator", {}), self.make("coordinator", {})]
        machines = list(zip(self.tablets, self.coordinators, strict=True))
        self.machines = self.enter_context(Machines(self.directory, machines, site.minio.port, site.store.port))
        self.bootstrap_ports = [tablet.port for tablet in self.tablets]
        self.rows = 0

    def open(self):
        self.start(self.coordinator, *self.tablets)
        poll(lambda: all(self.readiness(number) == 200 for number in range(3)), "a server is not ready", LIMIT_S, 0.2)
        for standby in self.coordinators[1:]:
            standby.start()
        self.kafka = Clients(",".join(tablet.kafka_address for tablet in self.tablets), self, {"log_level": 0})
        for storage in STORAGES:
            options = ["--column", "k INT", "--buckets", 3, "--set", f"table.storage={storage}"]
            strom(self, "table", "create", f"log_{storage}", "--bucket-by", "k", *options)
            strom(self, "table", "create", f"keyed_{storage}", "--primary-key", "k", *options)
            self.kafka.create(f"topic_{storage}", 3, {"table.storage": storage})
        self.producer = self.kafka.producer({"enable.idempotence": True})
        self.groups = [self.enter_context(self.kafka.consumer(f"group-{number}")) for number in range(8)]
        self.write_round()
        groups = self.kafka.admin.describe_consumer_groups([f"group-{number}" for number in range(len(self.groups))])
        assert {group.result(LIMIT_S).coordinator.id for group in groups.values()} == {0, 1, 2}
        assert all(sorted(leaders) == [0, 1, 2] for leaders in self.leaders().values())
        return self

    def write_round(self):
        """Writes to every bucket and group at once. Each write must succeed."""
        keys = range(self.rows, self.rows + ROWS_PER_ROUND)
        rows = [{"k": key} for key in keys]
        jobs = {"topics": functools.partial(self._produce, keys)}
        for storage in STORAGES:
            for command, table in (("append", f"log_{storage}"), ("upsert", f"keyed_{storage}")):
                jobs[table] = functools.partial(write, self, command, table, rows)
        for number, group in enumerate(self.groups):
            jobs[f"group-{number}"] = functools.partial(commit, group, keys.stop // 3)
        with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
            print("seconds to write:", dict(zip(jobs, pool.map(seconds_of, jobs.values()), strict=True)))
        self.rows = keys.stop

    def _produce(self, keys):
        errors = []
        for storage in STORAGES:
            for key in keys:
                self.producer.produce(
                    f"topic_{storage}", str(key), partition=key % 3, on_delivery=lambda error, _: errors.append(error)
                )
        assert self.producer.flush(LIMIT_S) == 0
        assert not any(errors), errors

    def check_rows(self):
        keys = list(range(self.rows))
        for storage in STORAGES:
            for kind in ("log", "keyed"):
                assert sorted(row["k"] for row in scan(self, f"{kind}_{storage}")) == keys
            for partition in range(3):
                assert list(map(int, self.kafka.values(f"topic_{storage}", partition))) == keys[partition::3]
        for group in self.groups:
            assert committed(group) == self.rows // 3

    def leaders(self):
        """Returns the leaders of each table's buckets, as machine 0's coordinator knows them."""
        with self.coordinator.client() as client:
            return {table: [one for _, one in sorted(client.whereabouts(f"fluss.{table}").leaders.items())] for table in TABLES}

    def tables_led_by(self, server):
        return [table for table, leaders in self.leaders().items() if server in leaders]

    def issues(self, machine=0):
        done = run(self.coordinators[machine], "cluster", "health", "--output", "json")
        return issues_in(json.loads(done.stdout)) if done.stdout else {"no_response": done.stderr}

    def await_issue(self, code, text="", machine=0):
        def is_reported():
            message = self.issues(machine).get(code)
            return message is not None and text in message

        poll(is_reported, f"health does not report {code} with '{text}'", LIMIT_S, 0.5)

    def readiness(self, server):
        return Api(self.tablets[server]).request("GET", "/ready")[0]


def seconds_of(job):
    began = time.monotonic()
    job()
    return round(time.monotonic() - began, 1)


def commit(group, offset):
    """librdkafka leaves it to the application to repeat a commit while the group's coordinator moves."""

    def is_committed():
        try:
            return not group.commit(offsets=[ck.TopicPartition("topic_replicated", 0, offset)], asynchronous=False)[0].error
        except ck.KafkaException:
            return False

    poll(is_committed, "a group cannot commit", LIMIT_S, 0.2)


def committed(group):
    """The group's coordinator may be returning to a recovered server, and librdkafka leaves that retry to its caller."""
    offsets = []

    def is_answered():
        try:
            offsets.extend(group.committed([ck.TopicPartition("topic_replicated", 0)], LIMIT_S))
        except ck.KafkaException as error:
            if error.args[0].code() != ck.KafkaError.NOT_COORDINATOR:
                raise
        return offsets

    poll(is_answered, "the group has no coordinator", LIMIT_S, 0.2)
    return offsets[0].offset

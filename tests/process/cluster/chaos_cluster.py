"""The system of the chaos test: three tablet servers with Kafka listeners, a coordinator and a lake worker on MinIO.

All listeners need a login, and those for Fluss use TLS.
"""

import contextlib
import json
import re
import shutil

from certificates import Authority
from harness import poll
from kafka_clients import Clients
from kafka_fixtures import with_kafka_listener
from lake import TierWorker, lake_options
from relay import Relay
from restoring import try_restore
from role_cluster import RoleCluster
from secured import ACCOUNTS, User, password
from status_api import issues_in
from stores import SESSION_TIMEOUT, STORE_ROOT

OPTIONS = {
    **ACCOUNTS,
    "security.protocol.map": "FLUSS:SASL",
    "client.security.protocol": "SASL",
    "client.security.sasl.username": "peer",
    "client.security.sasl.password": password("peer"),
    SESSION_TIMEOUT: "4s",
    "default.replication.factor": 3,
    "kafka.database": "fluss",
    "log.replica.min-in-sync-replicas-number": 2,
    "log.replica.max-lag-time": "5s",
    "log.segment.file-size": "4kb",
    "remote.log.task-interval-duration": "500ms",
    "kv.snapshot.interval": "2s",
    "strom.backup.interval": "2s",
    "strom.preferred-leader.delay": "3s",
    "strom.registry.listen": "localhost:0",
    "strom.shards": 1,
    "strom.wal.consolidation-interval": "5s",
}
KAFKA_OPTIONS = {"security.protocol.map": "FLUSS:SASL,KAFKA:SASL"}
PATIENCE_S = 150


def is_running(process):
    return process is not None and process.poll() is None


class ChaosCluster(RoleCluster):
    """Others reach each tablet server through a name, which a test can point elsewhere."""

    def __init__(self, directory, store, minio, lake_format, options):
        self.minio, self.lake_format, self.authority = minio, lake_format, Authority(directory)
        storage = {**minio.options(), "strom.backup.dir": minio.root("backup"), **lake_options(lake_format, minio.root("lake"))}
        super().__init__(directory / "cluster", store, OPTIONS | options | storage | self.authority.server_options())
        self.tablets = [self.tablet(number) for number in range(3)]
        self.names = [self.enter_context(Relay(tablet.port)) for tablet in self.tablets]
        for tablet, name in zip(self.tablets, self.names, strict=True):
            tablet.with_options({"advertised.listeners": f"FLUSS://localhost:{name.port}"})
            with_kafka_listener(tablet).with_options(KAFKA_OPTIONS)
        self.admin, self.worker, self.restores = self.user("admin"), None, 0
        self.callback(lambda: self.worker and print(*self.worker.text().splitlines()[-25:], sep="\n"))

    def user(self, name):
        user = User(self, name, self.authority.path)
        user.environment["STROM_SERVER"] = ",".join(f"localhost:{role.port}" for role in self.roles)
        return user

    def kafka(self, name):
        """Returns the Kafka clients of a user."""
        login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": name}
        settings = {**login, "sasl.password": password(name), "reconnect.backoff.max.ms": 500, "log_level": 0}
        return Clients(",".join(tablet.kafka_address for tablet in self.tablets), self, settings)

    def s3_flags(self):
        return [word for key, value in self.minio.options().items() if key.startswith("s3.") for word in ("-D", f"{key}={value}")]

    def start_missing(self):
        self.start(*(role for role in self.roles if not is_running(role.process)))
        if self.worker is None or not is_running(self.worker.process):
            keys = {key: value for key, value in self.minio.options().items() if key.startswith("s3.")}
            log = self.directory / f"worker-{next(self.numbers)}.log"
            self.worker = self.enter_context(TierWorker(self, log, keys, self.admin.environment))

    def kill_all(self):
        self.worker.kill()
        for role in self.roles:
            if is_running(role.process):
                role.kill()

    def wipe(self, tablet):
        shutil.rmtree(tablet.directory / "data")

    def restore_into_empty_store(self, times=1):
        """Also starts the processes, and repairs the lake tables that the restore names."""
        for role in self.roles:
            role.with_options({STORE_ROOT: f"{self.root}-{self.coordinator.starts}"})
        self.restores += 1
        warnings = ""
        for _ in range(times):
            done = try_restore(self.coordinator.options, directory=self.directory)
            assert done.returncode == 0, done.stderr
            warnings += done.stderr
        self.start_missing()
        for table in dict.fromkeys(re.findall(r"strom lake repair ([\w.]+)", warnings)):
            self.retry("lake", "repair", table, "--yes", *self.s3_flags())

    def retry(self, *arguments):
        """Runs a command that may be refused while leaders move, or meet a failed tiering round."""
        attempts = []
        with contextlib.suppress(AssertionError):
            poll(lambda: attempts.append(self.admin.run(*arguments)) or attempts[-1].returncode == 0, "", PATIENCE_S, 0.3)
        assert attempts[-1].returncode == 0, attempts[-1].stderr

    def leaders_of(self, *tables):
        listings = [json.loads(self.admin.strom("table", "info", table, "--buckets", "--output", "json")) for table in tables]
        return {bucket["leader"] for buckets in listings for bucket in buckets}

    def issues(self):
        """Returns the messages of health, by their codes. Only a restore may leave the notice of rows that were set aside."""
        done = self.admin.run("cluster", "health", "--output", "json", "--timeout", "5s")
        if not done.stdout:
            return {"no_response": done.stderr}
        found = issues_in(json.loads(done.stdout))
        if self.restores:
            found.pop("rows_set_aside", None)
        return found

    def await_health(self, condition, complaint):
        last = {}

        def holds():
            last["issues"] = self.issues()
            return condition(last["issues"])

        try:
            poll(holds, complaint, PATIENCE_S, pause_s=0.3)
        except AssertionError as error:
            raise AssertionError(f"{complaint}: {last}") from error

    def await_green(self):
        """On a busy machine, uploads of the tiny segments lag behind the writers, which health rightly reports."""
        self.await_health(lambda issues: issues.keys() <= {"wal_backlog"}, "health does not return to green")

    def await_issue(self, *codes):
        self.await_health(lambda issues: issues.keys() & set(codes), f"health reports none of {codes}")

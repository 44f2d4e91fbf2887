"""The servers that write and open the archives of format3_release_writer.py. `directory` must be the working directory."""

import base64
import contextlib
import json

from etcd import Etcd, encoded
from format3 import CENTURY_MS
from kafka_clients import Clients
from kafka_fixtures import with_kafka_listener
from registry_api import Registry
from role_cluster import RoleCluster
from server import Server, free_port
from upgrade_archive import REMOTE

OPTIONS = {
    "remote.data.dir": REMOTE,
    "remote.log.task-interval-duration": "200ms",
    "server.writer-id.expiration-time": f"{CENTURY_MS}ms",
    "strom.group.offset-retention": f"{CENTURY_MS}ms",
    "strom.group.buckets": 1,
    "strom.wal.flush-interval": "20ms",
    "strom.wal.consolidation-interval": "1h",
}
QUIET = {"log_level": 0}


class Standalone(contextlib.ExitStack):
    """One server with a Kafka listener and a schema registry. `archived` names what its archive holds."""

    def __init__(self, directory, options=None):
        super().__init__()
        self.coordinator = self.enter_context(Server(directory))
        self.coordinator.with_options(OPTIONS | {"strom.registry.listen": f"localhost:{free_port()}"} | (options or {}))
        self.port = with_kafka_listener(self.coordinator).port
        self.archived = ["data", "remote"]

    def start(self):
        self.kafka = Clients(self.coordinator.start().kafka_address, self, QUIET)
        self.registry = Registry(self.coordinator)
        return self

    def stop(self):
        self.coordinator.stop()

    def restart(self):
        self.coordinator.kill()
        self.start()


class EtcdCluster(contextlib.ExitStack):
    """A coordinator and two tablet servers. The archive has etcd's keys and values, since its files depend on its version."""

    def __init__(self, directory, options):
        super().__init__()
        self.etcd, self.keys = self.enter_context(Etcd(directory / "etcd")), directory / "etcd.json"
        options = OPTIONS | {"default.replication.factor": 2} | options
        self.cluster = self.enter_context(RoleCluster(directory / "roles", self.etcd, options, root="/strom"))
        self.coordinator, self.port = self.cluster.coordinator, self.cluster.port
        self.coordinator.with_options({"strom.registry.listen": f"localhost:{free_port()}"})
        self.tablets = [self.cluster.tablet(n).with_options({"data.dir": directory / f"data-{n}"}) for n in range(2)]
        self.kafka_address = ",".join(with_kafka_listener(tablet).kafka_address for tablet in self.tablets)
        self.archived = ["data-0", "data-1", "remote", self.keys.name]

    def start(self):
        self.cluster.start(self.coordinator, *self.tablets)
        self.kafka, self.registry = Clients(self.kafka_address, self, QUIET), Registry(self.coordinator)
        return self

    def stop(self):
        for role in (self.coordinator, *self.tablets):
            role.stop()

    def restart(self):
        self.stop()
        self.start()

    def save_keys(self):
        """Latin-1 maps each byte to one character. Keys with a lease belong to a running process, and are left out."""
        found = self.etcd.call("kv/range", key=encoded("\0"), range_end=encoded("\0"))["kvs"]
        pairs = [[base64.b64decode(kv[part]).decode("latin-1") for part in ("key", "value")] for kv in found if "lease" not in kv]
        self.keys.write_text(json.dumps(dict(pairs), indent=0))

    def load_keys(self):
        pairs = [[encoded(text.encode("latin-1")) for text in pair] for pair in json.loads(self.keys.read_text()).items()]
        self.etcd.call("kv/txn", success=[{"request_put": {"key": key, "value": value}} for key, value in pairs])

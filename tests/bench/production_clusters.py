"""The clusters of the production benchmark, with three servers each.

Thousands of replicated buckets keep a cluster busy without any client, so it is stopped with SIGSTOP outside its own slices.
Its session and lag timeouts are long enough for that to go unnoticed.
"""

import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import time

import search_path  # noqa: F401

import clusters
import host
import servers
from clusters import SERVERS

from etcd import LIMITS, Etcd
from fluss_s3 import s3_plugin
from kafka_broker import KafkaBroker
from ports import free_port
from roles import Role

TIMEOUT_S, DRAIN_WINDOWS, REMOVING_THREADS = 1800, 10, 16
LONG = f"{TIMEOUT_S}s"


class Pausable(servers.Processes):
    """`pids` are the measured processes, and `helpers` the others that are stopped with them."""

    helpers = ()
    # The share of a core that the cluster uses without clients.
    idle_share = 0
    jit = None

    def send_signal(self, number):
        for pid in (*self.helpers, *self.pids):
            os.kill(pid, number)

    def pause(self):
        self.send_signal(signal.SIGSTOP)

    @contextlib.contextmanager
    def resumed(self):
        """Enters the block after the timers that expired during the pause have run."""
        self.send_signal(signal.SIGCONT)
        try:
            self.drain()
            yield self
        finally:
            self.pause()

    def cpu_s(self):
        """Leaves out JIT compilation, which a JVM that has run for days no longer does."""
        self.jit = self.jit or host.JitClock(self.jvms())
        compiling = self.jit.cpu_s()
        return super().cpu_s() - compiling

    def drain(self):
        """Waits up to a second until the cluster is about as busy as without clients."""
        last = self.cpu_s()
        for _ in range(DRAIN_WINDOWS):
            time.sleep(servers.IDLE_WINDOW_S)
            before, last = last, self.cpu_s()
            if last - before < (self.idle_share + servers.IDLE_SHARE) * servers.IDLE_WINDOW_S:
                return

    def share_during(self, seconds):
        """Returns the share of a core that the cluster uses in the next seconds."""
        before, began = self.cpu_s(), time.monotonic()
        time.sleep(seconds)
        return (self.cpu_s() - before) / (time.monotonic() - began)

    def remove(self, pattern):
        """Removes the buckets' directories concurrently, since each waits for a disk that discards freed blocks."""
        with concurrent.futures.ThreadPoolExecutor(REMOVING_THREADS) as pool:
            pool.map(lambda path: shutil.rmtree(path, ignore_errors=True), list(self.directory.glob(pattern)))

    def cost(self, work):
        """Returns the result of work(), and its CPU seconds above the idle use, so that a slower slice is not charged twice."""
        before, began = self.cpu_s(), time.monotonic()
        result = work()
        self.drain()
        return result, self.cpu_s() - before - self.idle_share * (time.monotonic() - began)


class Strom(Pausable):
    """With `authority`, each tablet server also has Kafka listeners: `kafka_addresses` maps KAFKA and SSL to one of each."""

    def __init__(self, directory, options=None, authority=None):
        self.directory, self.stack, self.kafka_addresses = pathlib.Path(directory), contextlib.ExitStack(), {}
        # The tests' heartbeats are ten times as frequent as etcd's default.
        self.etcd = Etcd(self.directory, (*LIMITS, "--heartbeat-interval=100", "--election-timeout=1000"))
        timeouts = ["strom.etcd.session-timeout", "strom.etcd.connection-timeout", "log.replica.max-lag-time"]
        options = self.etcd.options() | dict.fromkeys(timeouts, LONG) | {"strom.shards": "0"} | (options or {})
        self.roles = [Role(self.directory / "coordinator", "coordinator", options)]
        for number in range(SERVERS):
            self.roles.append(Role(self.directory / f"tablet-{number}", "tablet", options | {"tablet-server.id": number}))
            if authority:
                self.add_kafka_listeners(self.roles[-1], authority)
        self.port = self.roles[0].port
        self.address = f"localhost:{self.port}"

    def add_kafka_listeners(self, tablet, authority):
        self.kafka_addresses = {name: f"localhost:{free_port()}" for name in ("KAFKA", "SSL")}
        listeners = [tablet.options["bind.listeners"], *map("://".join, self.kafka_addresses.items())]
        tablet.with_options({"kafka.enabled": "true", "kafka.listener.names": "KAFKA,SSL", "bind.listeners": ",".join(listeners)})
        tablet.with_options(authority.server_options(listeners="SSL"))

    def data_directory(self, server_id):
        return self.directory / f"tablet-{server_id}/data"

    def start(self):
        self.helpers = [self.stack.enter_context(self.etcd).process.pid]
        self.pids = [self.stack.enter_context(role).launch().process.pid for role in self.roles]
        for role in self.roles:
            role.wait_for(lambda role=role: len(clusters.tablet_servers(role.port)) == SERVERS, "does not find the others")

    def stop(self):
        for role in self.roles:
            if role.process and role.process.poll() is not None:
                print(f"{role.directory.name} exited with status {role.process.returncode}:\n{role.tail()}", flush=True)
        self.stack.close()
        self.remove("tablet-*/data/*/*/log-*")


class Fluss(Pausable, clusters.Fluss):
    def __init__(self, directory, options):
        super().__init__(directory)
        timeouts = dict.fromkeys(["zookeeper.client.session-timeout", "log.replica.max-lag-time"], LONG)
        self.options = timeouts | {"kv.snapshot.interval": "10min"} | options
        self.environment = {"FLUSS_PLUGINS_DIR": str(self.directory / "plugins")}
        (self.directory / "plugins/s3").mkdir(parents=True)
        (self.directory / "plugins/s3/s3.jar").symlink_to(s3_plugin())

    @property
    def helpers(self):
        return [self.members["zookeeper"].pid]

    def data_directory(self, server_id):
        return self.directory / f"data-{server_id}"

    def stop(self):
        """Also ends the processes of a launch that was interrupted."""
        subprocess.run([servers.ORACLE, "stop", self.directory], check=True)
        self.remove("data-*/*/*/log-*")


class Kafka(Pausable):
    """The first broker is also the KRaft controller. Heap and collector are those of Kafka's start script."""

    jvm = True

    def __init__(self, directory, authority):
        self.directory, self.brokers = pathlib.Path(directory), []
        identity, keystore = authority.issue("broker"), self.directory / "keystore.pem"
        keystore.write_text(identity.key.read_text() + identity.certificate.read_text())
        timeouts = ["broker.session.timeout.ms", "controller.quorum.fetch.timeout.ms", "replica.lag.time.max.ms"]
        timeouts += ["replica.socket.timeout.ms", "request.timeout.ms", "controller.quorum.request.timeout.ms"]
        settings = dict.fromkeys(timeouts, 1000 * TIMEOUT_S) | {"ssl.keystore.type": "PEM", "ssl.keystore.location": keystore}
        for number in range(SERVERS):
            home = self.directory / f"broker-{number}"
            home.mkdir()
            broker = KafkaBroker(home, settings | {"node.id": number}, jvm=["-Xms1g", "-Xmx1g", servers.JVM])
            if self.brokers:
                broker.settings["controller.quorum.voters"] = self.brokers[0].settings["controller.quorum.voters"]
                broker.settings |= {"process.roles": "broker", "listeners": f"KAFKA://{broker.address}"}
            self.kafka_addresses = {"KAFKA": broker.address, "SSL": broker.add_listener("SSL")}
            self.brokers.append(broker)

    def start(self):
        self.pids = [broker.start().process.pid for broker in self.brokers]

    def stop(self):
        for broker in self.brokers:
            broker.stop()
        self.remove("broker-*/data/quiet*")

"""The clusters of a comparison: a coordinator and three tablet servers each, which are ended and started again one by one.

Their processes count as those of a server do, but for the metadata store: both clusters need one.
"""
import json
import os
import pathlib
import subprocess
import time

# And with them the way to tests/support.
from servers import JVM, ORACLE, STROM, Member, Processes, kill, members_of, read_node, wait_until, zookeeper_port

import wire
from cluster import Cluster as LocalCluster
from etcd import EtcdClient

SERVERS, SESSION_S = 3, 10
OPTIONS = {"zookeeper.client.session-timeout": f"{SESSION_S}s"}


def tablet_servers(port):
    """{number: port} as the server at this port knows them; none while it does not answer."""
    try:
        with wire.Client(port) as client:
            nodes = [wire.parse(node) for node in client.call(wire.GET_METADATA).get(2, [])]
    except (OSError, wire.ServerError):
        return {}
    return {wire.one(node, 1): wire.one(node, 3) for node in nodes}


class Cluster(Processes):
    """What launch() of the two has to set: `members` by name (tablet-0, coordinator, zookeeper), and two ports."""

    def __init__(self, directory):
        self.directory = pathlib.Path(directory)
        self.members, self.port, self.zookeeper = {}, None, None

    @property
    def address(self):
        return f"localhost:{self.port}"

    @property
    def pids(self):
        return [member.pid for name, member in self.members.items() if name not in ("etcd", "zookeeper")]

    def start(self):
        """Seconds until all servers know each other."""
        begin = time.monotonic()
        self.launch()
        wait_until(self.tablets, "the servers do not find each other")
        return time.monotonic() - begin

    def stop(self):
        kill(self.members)

    def tablets(self):
        """{number: port} of the tablet servers; none until each of them answers and knows all others."""
        known = tablet_servers(self.port)
        return known if len(known) == SERVERS and all(tablet_servers(port) == known for port in known.values()) else {}

    def bucket(self, table):
        """Who leads the only bucket of the table, and who is in sync. Fluss's servers tell it to nobody but ZooKeeper."""
        return read_node(self.zookeeper, f"/fluss/tabletservers/tables/{table}/buckets/0/leader_isr")

    def wait_until_in_sync(self, table):
        wait_until(lambda: len(self.bucket(table)["isr"]) == SERVERS and self.tablets(), "not all replicas are in sync")


class Strom(Cluster):
    store = "etcd"

    def __init__(self, directory, binary=STROM):
        super().__init__(directory)
        self.binary, self.etcd = binary, None
        if "strom.etcd" not in subprocess.run([binary, "config"], capture_output=True, text=True, check=False).stdout:
            self.store = "zookeeper"  # a baseline from before etcd

    def bucket(self, table):
        if self.store == "zookeeper":
            return super().bucket(table)
        return json.loads(self.etcd.read(f"/strom/tabletservers/tables/{table}/buckets/0/leader_isr"))

    def launch(self):
        options = {"strom.etcd.session-timeout": f"{SESSION_S}s"} if self.store == "etcd" else OPTIONS
        made = LocalCluster(self.directory, SERVERS, self.store, **options, **{"strom.shards": "0"})  # two are for tests
        made.binary = self.binary
        made.start()
        self.port, self.zookeeper, self.etcd = made.port, made.store_port, EtcdClient(made.store_port)
        self.members = {file.parent.name: Member(int(file.read_text()), file.parent / "log") for file in made.home.glob("*/pid")}


class Fluss(Cluster):
    jvm = True

    def __init__(self, directory):
        super().__init__(directory)
        self.options, self.environment = OPTIONS, {}

    def launch(self):
        # The ZooKeeper of `strom cluster start` does not wait for its disk either.
        environment = {**os.environ, "ORACLE_JVM": f"{JVM} -Dzookeeper.forceSync=no", "ORACLE_SERVERS": str(SERVERS)}
        environment |= self.environment
        options = [f"{key}={value}" for key, value in self.options.items()]
        subprocess.run([ORACLE, "start", self.directory, *options], env=environment, stdin=subprocess.DEVNULL,
                       stdout=subprocess.DEVNULL, check=True)
        self.port = int((self.directory / "coordinator.port").read_text())
        self.zookeeper = zookeeper_port(self.directory)
        self.members = members_of(self.directory)

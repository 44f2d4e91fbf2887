"""A cluster that Fluss 0.9.1 and Strom run in turn, with the same ZooKeeper, ports, directories and server.yaml files.

    with FlussSite(directory, servers=2, lake_format="paimon") as site:
        site.start("fluss")
        site.stop()
        site.start("strom")
"""

import pathlib
import socket
import subprocess

import wire
from flink_lake import class_path
from harness import poll
from installs import CACHE
from lake import lake_options
from ports import free_ports
from server import BINARY, ROOT

JVM = ["java", "-Xmx512m", "-Xms32m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:MaxDirectMemorySize=512m",
       "--add-opens=java.base/java.nio=ALL-UNNAMED", "-Dlog4j.shutdownHookEnabled=false"]
ZOOKEEPER = "org.apache.fluss.shaded.zookeeper3.org.apache.zookeeper.server.quorum.QuorumPeerMain"
LOG4J = """rootLogger.level = WARN
rootLogger.appenderRef.c.ref = C
appender.c.name = C
appender.c.type = CONSOLE
"""
START_LIMIT_S = 240


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class FlussSite:
    """Each server has a directory with conf/server.yaml and its log. `port` is the coordinator's."""

    def __init__(self, directory, servers=1, lake_format=None, options=None):
        self.home, self.lake_format = pathlib.Path(directory), lake_format
        self.port = free_ports(servers + 2)
        self.store_port, self.warehouse = self.port + servers + 1, self.home / "warehouse"
        self.names = ["coordinator", *(f"tablet-{number}" for number in range(servers))]
        self.options = {"zookeeper.address": f"localhost:{self.store_port}", "remote.data.dir": self.home / "remote",
                        "default.replication.factor": servers, "server.data-disk.write-limit-ratio": 1,
                        **(lake_options(lake_format, self.warehouse) if lake_format else {}), **(options or {})}
        self.processes, self.running = {}, None

    def __enter__(self):
        subprocess.run([ROOT / "tests/compat/oracle/oracle", "fetch"], check=True)
        for number, name in enumerate(self.names):
            own = {"bind.listeners": f"FLUSS://localhost:{self.port + number}"}
            if number > 0:
                own |= {"tablet-server.id": number - 1, "data.dir": self.home / name / "data"}
            self.config(name).parent.mkdir(parents=True)
            self.config(name).write_text("".join(f"{key}: {value}\n" for key, value in (self.options | own).items()))
        (self.home / "log4j.properties").write_text(LOG4J)
        (self.home / "zookeeper").mkdir()
        (self.home / "zoo.cfg").write_text(f"dataDir={self.home}/zookeeper\nclientPort={self.store_port}\nforceSync=no\n"
                                           "clientPortAddress=127.0.0.1\nmaxSessionTimeout=600000\nadmin.enableServer=false\n")
        self.launch("zookeeper", [*self.java(), ZOOKEEPER, self.home / "zoo.cfg"])
        return self

    def __exit__(self, failure, *_):
        if failure is not None:
            print(self.logs(30), flush=True)
        for process in self.processes.values():
            process.kill()
            process.wait()

    def config(self, name):
        return self.home / name / "conf/server.yaml"

    def java(self, *further_jars):
        jars = [f"{CACHE}/oracle-0.9.1/lib/*", *further_jars]
        return [*JVM, f"-Djava.io.tmpdir={self.home}", f"-Dlog4j.configurationFile=file:{self.home}/log4j.properties",
                "-cp", ":".join(jars)]

    def launch(self, name, command):
        with open(self.home / name / "log", "wb") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            self.processes[name] = subprocess.Popen(command, cwd=self.home / name, **streams)

    def command(self, product, name):
        if product == "strom":
            return [BINARY, name.partition("-")[0], "--config", self.config(name), "-D", "strom.http.listen="]
        main = "coordinator.CoordinatorServer" if name == "coordinator" else "tablet.TabletServer"
        # The lakes' libraries are those for Flink, so they need its classes too.
        lake = [class_path([self.lake_format])] if self.lake_format and name == "coordinator" else []
        return [*self.java(*lake), f"org.apache.fluss.server.{main}", "--configDir", self.config(name).parent]

    def start(self, product):
        """Starts all servers as "fluss" or "strom", and returns when the coordinator knows them."""
        assert self.running is None
        poll(lambda: listens(self.store_port), "ZooKeeper does not listen", START_LIMIT_S)
        for name in self.names:
            self.launch(name, self.command(product, name))
        self.running = product
        poll(self.is_complete, "the coordinator does not know all tablet servers", START_LIMIT_S)
        return self

    def is_complete(self):
        assert all(process.poll() is None for process in self.processes.values()), self.logs(30)
        try:
            with wire.Client(self.port, timeout=10) as client:
                return len(client.call(wire.GET_METADATA).get(2, ())) == len(self.names) - 1
        except (OSError, wire.ServerError):
            return False

    def stop(self):
        """Stops the tablet servers and then the coordinator with SIGTERM. ZooKeeper keeps running."""
        for name in reversed(self.names):
            process = self.processes.pop(name)
            process.terminate()
            try:
                process.wait(START_LIMIT_S)
            finally:
                process.kill()
        self.running = None

    def log(self, name):
        """Returns the output of the server's latest process."""
        return (self.home / name / "log").read_text(errors="replace")

    def logs(self, lines):
        return "".join(f"\n--- {file.parent.name}\n" + "\n".join(file.read_text(errors="replace").splitlines()[-lines:])
                       for file in sorted(self.home.glob("*/log")) if file.is_file())

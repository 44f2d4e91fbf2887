"""Apache Kafka from Maven Central: one broker as a process, and its command-line tools."""

import hashlib
import pathlib
import socket
import subprocess

from harness import poll
from installs import cached, maven_prefix
from ports import free_port

POMS = pathlib.Path(__file__).parent
QUIET = ["-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Dlog4j2.statusLoggerLevel=OFF"]
# For functional tests, in which the JVM's startup is most of the work.
FLINK_OPENS = [f"--add-opens=java.base/java.{package}=ALL-UNNAMED" for package in ("lang", "util")]
SMALL_JVM = ["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]


def jars(name="broker"):
    """Returns the directory with the dependencies of kafka/NAME.xml."""
    pom = POMS / f"{name}.xml"
    digest = hashlib.sha256(pom.read_bytes()).hexdigest()[:8]
    return maven_prefix(f"kafka-{name}-{digest}", "-f", pom, "dependency:copy-dependencies", "-DincludeScope=runtime")


def java_command(main, *arguments, jvm=SMALL_JVM, pom="broker"):
    return ["java", *jvm, *QUIET, "-cp", f"{jars(pom)}/*", *map(str, [main, *arguments])]


def compiled_command(source, *arguments, jvm=SMALL_JVM, pom="broker"):
    """It is like java_command() for a source file, which is compiled only once, and whose classes every class loader finds."""
    libraries = f"{jars(pom)}/*"
    digest = hashlib.sha256(source.read_bytes() + libraries.encode()).hexdigest()[:12]
    javac = ["javac", "-proc:none", "-nowarn", "-cp", libraries, source, "-d"]
    classes = cached(f"java/{source.stem}-{digest}", lambda prefix: output_of([*javac, prefix]))
    return ["java", *jvm, *QUIET, "-cp", f"{classes}:{libraries}", source.stem, *map(str, arguments)]


def tool_command(address, name, *arguments, jvm=SMALL_JVM):
    """`name` is a class below org.apache.kafka.tools, such as TopicCommand, or a qualified class name."""
    main = name if name.startswith(("org.", "kafka.")) else f"org.apache.kafka.tools.{name}"
    return java_command(main, "--bootstrap-server", address, *arguments, jvm=jvm)


def output_of(command, stdin="", timeout=600):
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=timeout, check=False)
    assert done.returncode == 0, f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stdout


def write_properties(path, settings):
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return path


class KafkaBroker:
    """A broker and its KRaft controller in one process, which ends with the `with` block."""

    def __init__(self, directory, settings=None, jvm=SMALL_JVM):
        self.directory, self.jvm = pathlib.Path(directory), jvm
        self.port, controller = free_port(), f"localhost:{free_port()}"
        self.address = f"localhost:{self.port}"
        self.settings = {
            "process.roles": "broker,controller",
            "node.id": 0,
            "controller.quorum.voters": f"0@{controller}",
            "controller.listener.names": "CONTROLLER",
            "listeners": f"KAFKA://{self.address},CONTROLLER://{controller}",
            "inter.broker.listener.name": "KAFKA",
            "listener.security.protocol.map": "KAFKA:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "log.dirs": self.directory / "data",
            "offsets.topic.replication.factor": 1,
            "transaction.state.log.replication.factor": 1,
            "transaction.state.log.min.isr": 1,
            "transaction.max.timeout.ms": 3_600_000,
            "group.initial.rebalance.delay.ms": 0,
            "log.segment.delete.delay.ms": 0,
            **(settings or {}),
        }
        self.process = None
        self.format_flags = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def add_listener(self, protocol):
        """Returns the address of a further listener, which is named after its security protocol."""
        address = f"localhost:{free_port()}"
        self.settings["listeners"] += f",{protocol}://{address}"
        self.settings["listener.security.protocol.map"] += f",{protocol}:{protocol}"
        return address

    def start(self):
        config = write_properties(self.directory / "server.properties", self.settings)
        flags = ["-g", "-t", "c3Ryb20tYmVuY2gtcGVlcg", "-c", config, *self.format_flags]
        output_of(java_command("kafka.tools.StorageTool", "format", *flags))
        with open(self.directory / "kafka.log", "ab") as log:
            command = java_command("kafka.Kafka", config, jvm=self.jvm)
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        poll(self._listens, "Kafka does not listen", 150, 0.1)
        return self

    def _listens(self):
        assert self.process.poll() is None, f"Kafka has exited:\n{(self.directory / 'kafka.log').read_text()}"
        with socket.socket() as probe:
            return probe.connect_ex(("localhost", self.port)) == 0

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait()

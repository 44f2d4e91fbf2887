"""Flink 1.20 with Fluss's unmodified connector and tiering job 0.9.1, in one JVM. For tests and benchmarks.

    with FlinkLake(directory) as flink:
        flink.start_tiering(port, "paimon", warehouse)
        flink.connect(port, "batch")
        rows = flink.query("SELECT * FROM t$lake")

`flink.process.pid` is the JVM. The jars come from Maven into the cache directory.
"""

import collections
import pathlib
import subprocess

from installs import maven_prefix

HERE = pathlib.Path(__file__).resolve().with_suffix("")
ROOT = HERE.parents[3]
CATALOGS = {"paimon": {"metastore": "filesystem"}, "iceberg": {"type": "hadoop"}, "lance": {}}
# Starts quickly and runs slowly: a benchmark must pass its own options.
TEST_JVM = ("-Xmx1500m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")


class FlinkError(Exception):
    pass


def lake_jars(name):
    """The jars of one execution of pom.xml, with a lake's own runtime before Fluss's plugin."""
    jars = maven_prefix(f"flink-lake-0.9.1-{name}", "-f", HERE / "pom.xml", f"dependency:copy@{name}")
    return sorted(map(str, jars.glob("*.jar")), reverse=True)


def class_path(formats):
    command = [ROOT / "tools/java_program", f"{ROOT}/tests/compat/flink/pom.xml:1.20", HERE]
    flink = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
    return ":".join([flink, *(jar for name in ("common", *formats) for jar in lake_jars(name))])


class FlinkLake:
    def __init__(self, directory, formats=("paimon", "iceberg"), jvm=TEST_JVM, parallelism=2):
        self.log = pathlib.Path(directory) / "flink.log"
        opens = [f"--add-opens=java.base/{package}=ALL-UNNAMED"
                 for package in ("java.lang", "java.net", "java.nio", "java.time", "java.util", "java.util.concurrent")]
        command = ["java", *jvm, *opens, "-Duser.timezone=UTC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
                   f"-Djava.io.tmpdir={directory}", "-cp", class_path(formats), "LakeFlink", str(directory), str(parallelism)]
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, encoding="utf-8")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def call(self, *words):
        """Returns the rows of the response as (kind, field, ...), with each field as Java prints it."""
        print(*words, sep="\t", file=self.process.stdin, flush=True)
        rows = []
        for line in self.process.stdout:
            kind, *fields = line.rstrip("\n").split("\t")
            if kind == "ok":
                return rows
            if kind == "error":
                raise FlinkError(f"{words}: {fields[0]}")
            rows.append(tuple(fields))
        raise FlinkError(f"Flink has exited:\n{self.log.read_text(errors='replace')[-4000:]}")

    def start_tiering(self, port, lake_format, warehouse, poll_interval="200ms"):
        options = {"fluss.bootstrap.servers": f"localhost:{port}", "fluss.tiering.poll.table.interval": poll_interval,
                   "datalake.format": lake_format, f"datalake.{lake_format}.warehouse": warehouse,
                   **{f"datalake.{lake_format}.{key}": value for key, value in CATALOGS[lake_format].items()}}
        self.call("start-tiering", *(word for key, value in options.items() for word in (f"--{key}", value)))

    def stop_tiering(self):
        self.call("stop-tiering")

    def connect(self, port, mode, *settings):
        """Starts a new SQL session, in `batch` or `streaming` mode, with the server's catalog in use. A setting is KEY=VALUE."""
        self.call("session", mode, *settings)
        self.query(f"CREATE CATALOG strom WITH ('type' = 'fluss', 'bootstrap.servers' = 'localhost:{port}')")
        self.query("USE CATALOG strom")

    def query(self, statement):
        """Runs a statement to its end, and returns its sorted rows."""
        self.call("execute", statement)
        try:
            return sorted(row[1:] for row in self.call("fetch", 2**31 - 1))
        finally:
            self.call("close")

    def stream(self, statement):
        """Yields the sorted result of a streaming query after each change. Closing the generator cancels the job."""
        self.call("execute", statement)
        result = collections.Counter()
        try:
            while changes := self.call("fetch", 1):
                kind, *row = changes[0]
                result[tuple(row)] += 1 if kind.startswith("+") else -1
                assert result[tuple(row)] >= 0, f"{row} was retracted before it was inserted"
                yield sorted(result.elements())
        finally:
            self.call("close")

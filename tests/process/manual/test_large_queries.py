"""Follows the guide to large queries. Spark, in executor processes of its own, and Flink must return the rows of `strom sql`."""

import ast
import contextlib
import json
import re

import pytest

import sql
from flink_lake import FlinkLake
from harness import find, poll
from installs import maven_jar
from json_tool import tool_output
from manual import examples
from manual_site import follows
from minio_server import Minio
from ports import free_port
from secured import SECURED, User, password, start
from server import ROOT
from sql_engines import TOOLS, Engine

pytestmark = pytest.mark.full

GUIDE = "docs/guides/large-queries.md"
REQUIREMENTS = ROOT / "tests/support/lake/iceberg_tools/requirements-spark.txt"
# The engine runs each script in a new namespace, whereas the reader's Python keeps `spark`.
IN_SESSION = """
import contextlib, io, os
from pyspark.sql import SparkSession
os.chdir({directory!r})
with contextlib.redirect_stdout(io.StringIO()) as printed:
    exec({code!r}, {{"spark": SparkSession.getActiveSession()}})
rows = printed.getvalue()
"""


def with_local_jars(code):
    """Spark gets the packages that the code names from Maven, which knows the user's mirror."""

    def jars(found):
        return '"spark.jars": "{}"'.format(",".join(str(maven_jar(artifact)) for artifact in found[1].split(",")))

    return re.sub(r'"spark.jars.packages": "(.*?)"', jars, code)


def as_text(rows):
    return [tuple(map(str, row)) for row in rows]


class Spark:
    """Gives the reader Spark's commands and a Python session. Spark listens on free ports of the loopback address."""

    def __init__(self, reader):
        self.reader, self.home, self.printed = reader, reader.directory / "spark", ""
        self.home.mkdir()
        defaults = {
            "spark.ui.enabled": "false",
            "spark.eventLog.enabled": "true",
            "spark.eventLog.dir": self.home,
            "spark.eventLog.compress": "false",
            # The first query waits for both executors.
            "spark.cores.max": 2,
            "spark.scheduler.minRegisteredResourcesRatio": 1,
            "spark.scheduler.maxRegisteredResourcesWaitingTime": "10min",
        }
        (self.home / "spark-defaults.conf").write_text("".join(f"{key} {value}\n" for key, value in defaults.items()))
        reader.replacements[":7077"] = f":{(port := free_port())}"
        reader.variables |= {
            "PATH": f"{tool_output(ROOT / 'tools/python_env', REQUIREMENTS)}/bin:{reader.variables['PATH']}",
            "JAVA_TOOL_OPTIONS": f"-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Djava.io.tmpdir={self.home}",
            "SPARK_CONF_DIR": str(self.home),
            "SPARK_MASTER_PORT": str(port),
            # Unlike the driver's, the web UIs of the master and the worker cannot be turned off.
            "SPARK_MASTER_WEBUI_PORT": str(free_port()),
            "SPARK_WORKER_WEBUI_PORT": str(free_port()),
        }

    @contextlib.contextmanager
    def session(self):
        """Runs the guide up to its Python."""
        self.reader.run(until="SparkSession")
        log = self.reader.directory / "worker.log"
        poll(lambda: log.exists() and "Successfully registered" in log.read_text(), "Spark has no worker", 120, 0.2)
        with Engine("spark", REQUIREMENTS, TOOLS / "run_python.py", self.reader.variables) as self.engine:
            self.reader.runners["python"] = self.run
            yield

    def run(self, code):
        self.printed = self.engine.rows(IN_SESSION.format(directory=str(self.reader.directory), code=with_local_jars(code)))
        return self.printed

    def shown_rows(self):
        lines = [line.strip("|").split("|") for line in self.printed.splitlines() if line.startswith("|")]
        return [tuple(map(str.strip, line)) for line in lines[1:]]

    def check_executors(self):
        """Two processes of the worker have read the rows, and the driver has run no task. The session must have ended."""
        events = [json.loads(line) for log in find(self.home, "**/events_*") for line in log.read_text().splitlines()]
        tasks = [event for event in events if event["Event"] == "SparkListenerTaskEnd" and "Task Metrics" in event]
        scanners = {task["Task Info"]["Executor ID"] for task in tasks if task["Task Metrics"]["Input Metrics"]["Records Read"]}
        assert scanners == {task["Task Info"]["Executor ID"] for task in tasks} == {"0", "1"}
        logs = [log.read_text() for log in find(self.reader.directory, "spark-work/app-*/[01]/stderr")]
        assert all("Finished task" in log for log in logs)
        assert len({re.search(r"Started daemon with process name: (\d+)@", log)[1] for log in logs}) == 2


def run_in_flink(flink, script):
    """Returns the rows of the last statement. SET is a command of Flink's SQL client, so it becomes a setting of the session."""
    setting = r"SET '(.*?)' = '(.*?)';"
    flink.call("session", "streaming", *map("=".join, re.findall(setting, script)))
    statements = [" ".join(statement.split()) for statement in re.sub(setting, "", script).split(";")[:-1]]
    return [flink.query(statement) for statement in statements][-1]


@follows("guides/large-queries")
def test_spark_and_flink_return_the_rows_of_strom_sql(reader, standalone):
    standalone.start()
    spark = Spark(reader)
    with spark.session():
        reader.run(until="100000, 0, 0")
        assert spark.shown_rows() == as_text(sql.values(standalone, (reader.directory / "report.sql").read_text()))
        reader.run(until="kill ")
        assert [(int(spark.printed),)] == sql.values(standalone, "SELECT count(*) FROM retail.sales")
    spark.check_executors()

    reader.run(until="CREATE CATALOG")
    query = reader.pending[0].code.split(";")[-2]
    expected = as_text(sql.values(standalone, query))
    # Each table has changes that only a union read finds.
    for table in ("sales", "stores"):
        assert as_text(sql.values(standalone, query.replace(f"retail.{table}", f'retail."{table}$lake" AS {table}'))) != expected
    with FlinkLake(reader.directory) as flink:

        def run(script):
            rows = run_in_flink(flink, script)
            assert rows == expected
            return "".join(f"{city:8}{sales}  {revenue}\n" for city, sales, revenue in rows)

        reader.runners["sql"] = run
        reader.run()
        names = sorted(sql.values(standalone, "SELECT name FROM retail.products"))
        assert flink.query("SELECT name FROM retail.`products$lake`") == names
    assert "batch union reads of Iceberg primary-key tables fail" in reader.transcript


@pytest.mark.needs_minio("temporary credentials")
def test_executors_without_keys_read_a_secured_lake_on_s3(reader, standalone):
    """Adds the settings that `strom lake status` prints to the guide's session, as the guide says to do for more machines."""
    guide = examples(GUIDE)
    reader.pending = guide[: next(at for at, example in enumerate(guide) if "kill " in example.code) + 1]
    with Minio(reader.directory / "minio") as minio:
        start(standalone.with_options(SECURED | standalone.options | minio.start().options()))
        reader.variables |= minio.environment() | {"STROM_USER": "admin", "STROM_PASSWORD": password("admin")}
        spark, admin = Spark(reader), User(standalone, "admin")
        with spark.session():
            admin.grant("alice", "read", "--database", "retail")
            snippet = admin.strom("lake", "status", "retail.sales", "--engine", "spark")
            settings = re.search(r"\{.*\}", snippet, re.S)[0].replace("<user>:<password>", f"alice:{password('alice')}")
            reader.replacements["}).getOrCreate()"] = f"**{json.dumps(ast.literal_eval(settings))}}}).getOrCreate()"
            reader.run(until="100000, 0, 0")
            expected = admin.rows("sql", (reader.directory / "report.sql").read_text())
            assert spark.shown_rows() == as_text(row.values() for row in expected)
            reader.run()
        spark.check_executors()
        assert any(key.endswith(".parquet") for key in minio.objects("root/warehouse/retail/sales/"))
        standalone.stop()

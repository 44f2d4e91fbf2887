"""Independent readers of Iceberg tables, as processes that take one JSON request per line (iceberg_tools/).

A filter is [column, "eq" | "lt" | "ge" | "null" | "nan", value or None]. Values, in filters and rows, are canonical:
dates are days, times and timestamps microseconds, decimals and non-finite numbers strings, bytes hexadecimal, structs lists
of their fields, and maps lists of pairs.
"""

import json
import os
import pathlib
import subprocess

from installs import maven_jar
from json_tool import JsonTool, tool_output
from server import ROOT

TOOLS = ROOT / "tests/support/lake/iceberg_tools"
SPARK_RUNTIME = "org.apache.iceberg:iceberg-spark-runtime-4.0_2.13:1.10.1"


def python_in(requirements):
    return f"{tool_output(ROOT / 'tools/python_env', TOOLS / requirements)}/bin/python"


def metadata_file(location):
    """The current metadata of a table in a local Hadoop catalog."""
    directory = pathlib.Path(location) / "metadata"
    return directory / f"v{(directory / 'version-hint.text').read_text()}.metadata.json"


class Reader(JsonTool):
    def __init__(self, name):
        if name == "java":
            class_path = tool_output(ROOT / "tools/java_program", f"{TOOLS}/pom.xml:iceberg", TOOLS / "java")
            command = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", class_path, "IcebergTool"]
        else:
            command = [python_in("requirements.txt"), TOOLS / "read.py", name]
        super().__init__(name, command, env={**os.environ, "POLARS_ICEBERG_PLANNER": "pyiceberg"})

    def ask(self, **request):
        return self.send(request)

    def read(self, location, row_filter=None):
        """The rows of a table in a local Hadoop catalog, with the system columns."""
        return self.ask(location=location, metadata=metadata_file(location), filter=row_filter)


class JavaEngine:
    """Takes the place of other_engine.OtherEngine for format version 3, which pyiceberg only reads."""

    format = "iceberg"

    def __init__(self, java, pyiceberg):
        self.java, self.pyiceberg = java, pyiceberg

    def ask(self, op, location, name=None, **request):
        if op == "read":
            return self.pyiceberg.ask(op, location)
        return self.java.ask(command=op, location=location, target=name, **request)


def spark_sql(warehouse, directory, *statements):
    """The rows of each statement. The Hadoop catalog in `warehouse` is named `lake`."""
    jars = maven_jar(SPARK_RUNTIME)
    python = python_in("requirements-spark.txt")
    environment = {**os.environ, "SPARK_LOCAL_IP": "127.0.0.1", "SPARK_LOCAL_DIRS": str(directory), "PYSPARK_PYTHON": python}
    done = subprocess.run([python, TOOLS / "read_with_spark.py", jars, warehouse, *statements], cwd=directory, env=environment,
                          capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode == 0, done.stderr[-5000:]
    return [json.loads(line) for line in done.stdout.splitlines() if line.startswith("[")]

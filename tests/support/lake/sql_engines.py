"""DuckDB and ClickHouse (chDB) as independent readers of lake tables, each a process of engine_tools/."""

import os
import tempfile

from json_tool import JsonTool, tool_output
from server import ROOT

TOOLS = ROOT / "tests/support/lake/engine_tools"


def isolated_environment(directory, variables=None):
    """The environment of an engine, without the user's AWS credentials and settings."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("AWS_", "PYICEBERG_"))}
    return {**inherited, "HOME": str(directory), "AWS_EC2_METADATA_DISABLED": "true", **(variables or {})}


class Engine(JsonTool):
    """A program that takes scripts, and responds to each with its `rows` or its `failure`."""

    def __init__(self, name, requirements, program, variables=None):
        python = f"{tool_output(ROOT / 'tools/python_env', requirements)}/bin/python"
        self.directory = tempfile.TemporaryDirectory()
        command = ["env", "-C", self.directory.name, python, program, name, self.directory.name]
        super().__init__(name, command, env=isolated_environment(self.directory.name, variables))

    def __exit__(self, *failure):
        super().__exit__(*failure)
        self.directory.cleanup()

    def rows(self, script):
        """The rows of the script's last statement, as dictionaries. Values that JSON lacks are the engine's strings."""
        result = self.send(script)
        assert "rows" in result, f"{self.name} failed on {script}: {result['failure']}"
        return result["rows"]

    def failure(self, script):
        """The error message of a script that must fail."""
        result = self.send(script)
        assert "failure" in result, f"{self.name} ran {script}: {result['rows']}"
        return result["failure"]


class SqlEngine(Engine):
    """`name` is "duckdb" or "clickhouse". Each script runs in a new session."""

    def __init__(self, name, variables=None):
        super().__init__(name, TOOLS / "requirements.txt", TOOLS / "run_sql.py", variables)

    def read(self, location, columns="*", where="true"):
        """The rows of an Iceberg table in a local Hadoop catalog."""
        function = {"duckdb": "iceberg_scan", "clickhouse": "icebergLocal"}[self.name]
        return self.rows(f"SELECT {columns} FROM {function}('{location}') WHERE {where}")

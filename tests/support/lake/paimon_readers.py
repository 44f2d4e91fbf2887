"""Independent readers of Paimon tables, as processes that take one JSON request per line (paimon_tools/).

A filter is [column, "eq" | "lt" | "ge" | "null", value or None]. Values, in filters and rows, are canonical: dates are days,
times milliseconds, timestamps nanoseconds, decimals and non-finite numbers strings, bytes hexadecimal, structs lists of their
fields, and maps lists of pairs.
"""

from json_tool import JsonTool, tool_output
from server import ROOT

TOOLS = ROOT / "tests/support/lake/paimon_tools"


class Reader(JsonTool):
    def __init__(self, name):
        if name == "java":
            class_path = tool_output(ROOT / "tools/java_program", f"{TOOLS}/pom.xml:paimon-1.3", TOOLS / "java")
            flags = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Duser.timezone=UTC", "-Dsun.jnu.encoding=UTF-8"]
            command = ["env", "LC_ALL=C.UTF-8", "java", *flags, "-cp", class_path, "PaimonTool"]
        else:
            command = [f"{tool_output(ROOT / 'tools/python_env', TOOLS / 'requirements.txt')}/bin/python", TOOLS / "read.py"]
        super().__init__(name, command)

    def ask(self, op, location, **request):
        return self.send({"op": op, "location": location, **request})

    def read(self, location, row_filter=None):
        """The rows of a table in a local warehouse, with the system columns."""
        return self.ask("read", location, filter=row_filter)

"""Independent readers of Paimon tables, as processes that take one JSON request per line (paimon_tools/).

A filter is [column, "eq" | "lt" | "ge" | "null", value or None]. Values, in filters and rows, are canonical: dates are days,
times milliseconds, timestamps nanoseconds, decimals and non-finite numbers strings, bytes hexadecimal, structs lists of their
fields, and maps lists of pairs.
"""

import json
import select
import subprocess

from server import ROOT

TOOLS = ROOT / "tests/process/paimon_tools"
RESPONSE_LIMIT_S = 120


def tool_output(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


class Reader:
    def __init__(self, name):
        self.name = name
        if name == "java":
            class_path = tool_output(ROOT / "tools/java_program", f"{TOOLS}/pom.xml:paimon-1.3", TOOLS / "java")
            flags = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Duser.timezone=UTC", "-Dsun.jnu.encoding=UTF-8"]
            command = ["env", "LC_ALL=C.UTF-8", "java", *flags, "-cp", class_path, "PaimonTool"]
        else:
            command = [f"{tool_output(ROOT / 'tools/python_env', TOOLS / 'requirements.txt')}/bin/python", TOOLS / "read.py"]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def ask(self, op, location, **request):
        self.process.stdin.write(json.dumps({"op": op, "location": str(location), **request}) + "\n")
        self.process.stdin.flush()
        assert select.select([self.process.stdout], [], [], RESPONSE_LIMIT_S)[0], f"{self.name} does not respond"
        response = json.loads(self.process.stdout.readline())
        assert "error" not in response, f"{self.name} failed to {op} {location} {request}: {response['error']}"
        return response["result"]

    def read(self, location, row_filter=None):
        """The rows of a table in a local warehouse, with the system columns."""
        return self.ask("read", location, filter=row_filter)

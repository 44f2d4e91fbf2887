"""A second engine on a local lake table: pyiceberg or pypaimon, as a process that takes one JSON request per line.

The operations are read, history, insert(rows), import(rows), delete(column, value), compact, expire(pins), rollback(snapshot),
branch(name), rename_column(name, to) and replace_column(name). With `pins`, expiry first removes Strom's tag or consumer.
"""

import json
import select
import subprocess

from iceberg_readers import RESPONSE_LIMIT_S, tool_output
from server import ROOT


class OtherEngine:
    def __init__(self, lake_format):
        self.format = lake_format
        tools = ROOT / f"tests/process/{lake_format}_tools"
        python = f"{tool_output(ROOT / 'tools/python_env', tools / 'requirements.txt')}/bin/python"
        self.process = subprocess.Popen([python, tools / "change.py"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        encoding="utf-8")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def ask(self, op, location, **request):
        self.process.stdin.write(json.dumps({"op": op, "location": str(location), **request}) + "\n")
        self.process.stdin.flush()
        assert select.select([self.process.stdout], [], [], RESPONSE_LIMIT_S)[0], f"the {self.format} engine does not respond"
        response = json.loads(self.process.stdout.readline())
        assert "error" not in response, f"failed to {op} {location} {request}: {response['error']}"
        return response["result"]

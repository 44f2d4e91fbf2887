"""A second engine on a local lake table: pyiceberg or pypaimon, as a process that takes one JSON request per line.

The operations are read, history, insert(rows), import(rows), delete(column, value), compact, expire(pins), rollback(snapshot),
branch(name), rename_column(name, to) and replace_column(name). With `pins`, expiry first removes Strom's tag or consumer.
pyiceberg also has files(where).
"""

from json_tool import JsonTool, tool_output
from server import ROOT


class OtherEngine(JsonTool):
    def __init__(self, lake_format):
        self.format = lake_format
        tools = ROOT / f"tests/support/lake/{lake_format}_tools"
        python = f"{tool_output(ROOT / 'tools/python_env', tools / 'requirements.txt')}/bin/python"
        super().__init__(f"the {lake_format} engine", [python, tools / "change.py"])

    def ask(self, op, location, **request):
        return self.send({"op": op, "location": location, **request})

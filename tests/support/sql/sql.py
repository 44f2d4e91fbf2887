"""`strom sql`, the sandboxed query process, and the Python environment with other SQL clients."""

import json
import pathlib
import re
import subprocess

import cli
from server import BINARY, ROOT

STROM_LAKE = pathlib.Path(BINARY).with_name("strom-lake")
CLIENTS = ROOT / "tests/support/sql/sql_clients"
# These lines follow statements that have done exactly what was asked. The tests of those statements check them.
NOTICES = re.compile("|".join([
    r"^warning: the rows of \S+ expire after 7 d; .*\n",
    r"^warning: dropped tables? .* can undo this for .*\n",
    r"^warning: table \S+: (dropped partition|replaced|removed|shortened) .* can undo this for .*\n",
    r"^warning: deleted the kept (partitions|rows) of .* can no longer be undone\n",
    r"^warning: the lake keeps the tiered rows of .* until `strom table purge`\n",
    r"^warning: database \S+ was undropped too\n",
    r"^warning: (partition key .*, so|batch) union reads .*\n",
    r"^warning: Flink connector 0.9.1 and its tiering job look for .*\n",
    r"^warning: unlike its source, this query compares and sorts .* as plain text; .*\n",
]), re.MULTILINE)
ENDLESS = "SELECT count(*) FROM range(1_000_000_000_000_000) WHERE range % 7 = 8"


def create(target, table, columns, *arguments):
    cli.strom(target, "table", "create", table, *(word for column in columns for word in ("--column", column)), *arguments)


def rows(target, *arguments):
    """Returns the rows of `strom sql` as dictionaries. A warning, such as that about an unreadable lake, is an error."""
    done = cli.run(target, "sql", "--output", "json", *arguments)
    assert (done.returncode, NOTICES.sub("", done.stderr)) == (0, ""), done.stderr
    return [json.loads(line) for line in done.stdout.split("\n") if line]


def values(target, *arguments):
    return [tuple(row.values()) for row in rows(target, *arguments)]


def sandboxed(target, text, **members):
    """Returns the response of `strom-lake query`."""
    request = json.dumps({"sql": text, "server": f"localhost:{target.port}", **members})
    done = subprocess.run([STROM_LAKE, "query"], input=request + "\n", capture_output=True, text=True, timeout=120, check=True)
    return json.loads(done.stdout)


def client_python():
    venv = subprocess.check_output([ROOT / "tools/python_env", CLIENTS / "requirements.txt"], text=True).strip()
    return f"{venv}/bin/python"


class Follower:
    """A `strom scan --follow` whose rows are read one by one."""

    def __init__(self, target, table, *arguments):
        command = [BINARY, "scan", table, "--follow", "--output", "json", *arguments, "--server", f"localhost:{target.port}"]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def take(self, count):
        return [json.loads(self.process.stdout.readline()) for _ in range(count)]

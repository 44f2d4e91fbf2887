"""A small repository with a copy of the pool, whose jobs are shell commands."""

import json
import os
import shutil
import subprocess
import sys

from pool.history import git, head
from pool.records import read_records
from server import ROOT

PASS = "echo 1 passed, 0 failed"
HANG = "tail -f /dev/null"


def suite(name, command=PASS, group="default", **settings):
    settings = {"name": name, "command": command, "build": "", "cpu": 0.001, "wall": 0.01, **settings}
    return f"[[{group}]]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items())


class Project:
    """Jobs can leave files in $OUT, which is `out`."""

    def __init__(self, directory, *manifest):
        self.root, self.out = directory / "a project", directory
        shutil.copytree(ROOT / "tools/pool", self.root / "tools/pool", ignore=shutil.ignore_patterns("*.pyc.*"))
        shutil.copy(ROOT / "tools/run_parts", self.root / "tools")
        git(self.root, "init", "--quiet")
        self.write({".gitignore": "/build\n__pycache__\n", "tests/suites.toml": "\n".join(manifest)})
        self.commit()

    def write(self, files):
        for path, text in files.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).write_text(text)

    def commit(self):
        git(self.root, "add", "--all")
        settings = ["-c", "user.name=Test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false"]
        git(self.root, *settings, "commit", "--quiet", "--allow-empty", "--message=change")
        return head(self.root)

    def start(self, *arguments, **variables):
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("STROM_")}
        variables = inherited | {"OUT": str(self.out), "TMPDIR": str(self.out), "STROM_TEST_CORES": "2"} | variables
        command = [sys.executable, "tools/run_parts", *arguments]
        return subprocess.Popen(
            command, cwd=self.root, env=variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        )

    def run(self, *arguments, status=0, **variables):
        pool = self.start(*arguments, **variables)
        output = pool.communicate()[0]
        assert pool.returncode == status, output
        return output

    def outcomes(self):
        return {name: record.outcome for name, record in read_records(self.root).items()}

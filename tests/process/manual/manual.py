"""Finds the examples of a Markdown page, runs them as a reader would, and compares their output with the page's.

docs/internals/testing.md describes how to write one.
This module needs only the standard library, since it also runs on a bare system.
"""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import textwrap
import tomllib
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[3]
NOT_RUN = tomllib.loads(pathlib.Path(__file__).with_name("manual_not_run.toml").read_text())
EXAMPLE_LIMIT_S = 120

FENCED = r"^(?P<indent> *)```(?P<language>[^\n]*)\n(?P<code>.*?)^ *```$(?:\n\n *```text\n(?P<shown>.*?)^ *```$)?"
INDENTED = r"(?<=\n\n)(?: {4}[^\n]*\n)+"
SETTINGS = r"(?:[\w.-]+: .*\n)+"
TIMESTAMP = r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(?:\.\d+)?Z"  # A whole second has no fraction.


class Block(NamedTuple):
    page: str
    language: str  # It is empty for an indented block.
    code: str
    shown: str

    def __str__(self):
        return f"{self.page}: {self.code.splitlines()[0]}"


def parse(page, text):
    """Returns all code blocks, also those in lists. A `text` block right after a fenced one is the output of that one."""
    found = []
    for block in re.finditer(f"{FENCED}|{INDENTED}", text, re.M | re.S):
        shown = "".join(line.removeprefix(block["indent"]) for line in (block["shown"] or "").splitlines(keepends=True))
        found.append(Block(page, block["language"] or "", textwrap.dedent(block["code"] or block[0]), shown))
    return found


def blocks(page):
    return parse(page, (ROOT / page).read_text())


def examples(page):
    """Returns the blocks that must be run: all but lists of server options and those in manual_not_run.toml."""
    listed = tuple(NOT_RUN.get(page, ()))
    return [block for block in blocks(page) if not block.code.startswith(listed) and not re.fullmatch(SETTINGS, block.code)]


def matches(shown, printed):
    """Compares exactly, except for timestamps, line breaks at either end and `…`.

    That stands for any text within a line, or on a line of its own for any number of lines. Since it can change a column's
    width, output that has one is compared without its padding.
    """

    def lines(text):
        text = re.sub(TIMESTAMP, "TIMESTAMP", text).strip("\n")
        if "…" in shown:
            return [re.sub("--+", "--", " ".join(line.split())) for line in text.splitlines()]
        return text.splitlines()

    pattern = "".join(r"(?:.*\n)*" if line == "…" else re.escape(line).replace("…", ".*") + "\n" for line in lines(shown))
    return bool(re.fullmatch(pattern, "".join(f"{line}\n" for line in lines(printed))))


class Reader:
    """Runs the examples of some pages in order, in one directory. The `with` block's end stops their background processes."""

    def __init__(self, pages, directory, variables):
        self.pending = [example for page in pages for example in examples(page)]
        self.directory, self.variables = directory, dict(variables)
        self.replacements = {}  # Each key, such as a port, is replaced in the examples and in the output that they show.
        self.runners = {"sh": self.shell, "sql": lambda code: self.execute("strom", "sql", code)}
        self.transcript = ""  # It has the standard output and standard error of all commands.
        self.processes = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def execute(self, *command):
        """Returns the standard output of a command that must succeed."""
        # A background process would keep pipes open.
        with tempfile.TemporaryFile("a+") as stdout, tempfile.TemporaryFile("a+") as stderr:
            streams = {"stdin": subprocess.DEVNULL, "stdout": stdout, "stderr": stderr}
            process = subprocess.Popen(command, cwd=self.directory, env=self.variables, start_new_session=True, **streams)
            self.processes.append(process)
            status = process.wait(EXAMPLE_LIMIT_S)
            try:
                os.killpg(process.pid, 0)
            except ProcessLookupError:  # Nothing is left to stop, and the ID may be reused.
                self.processes.pop()
            stdout.seek(0)
            stderr.seek(0)
            printed, errors = stdout.read(), stderr.read()
        self.transcript += printed + errors
        assert status == 0, f"{command[-1]}\nexited with status {status}:\n{printed}{errors}"
        return printed

    def shell(self, script):
        """Runs a script up to its first failure, and keeps its variables for later ones."""
        with tempfile.NamedTemporaryFile("r") as saved:
            printed = self.execute("bash", "-aeo", "pipefail", "-c", f"trap 'env -0 >{saved.name}' EXIT\n{script}")
            self.variables = dict(entry.split("=", 1) for entry in saved.read().split("\0")[:-1])
        return printed

    def adapt(self, text, further=None):
        replacements = self.replacements | (further or {})
        keys = "|".join(map(re.escape, sorted(replacements, key=len, reverse=True)))
        return re.sub(keys, lambda found: str(replacements[found[0]]), text) if keys else text

    def run(self, until=None):
        """Runs the examples before the next one that contains `until`, or all that are left."""
        while self.pending and not (until and until in self.pending[0].code):
            example = self.pending.pop(0)
            printed, shown = self.runners[example.language](self.adapt(example.code)), self.adapt(example.shown)
            assert matches(shown, printed), f"{example}\nprints:\n{printed}\nbut the page shows:\n{shown}"
        assert self.pending or not until, f"no example contains {until!r}"

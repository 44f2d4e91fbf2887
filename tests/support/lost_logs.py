"""Helpers for tests that remove, roll back or corrupt the files of a log."""

import json
import pathlib
import re
import shlex
import shutil

from cli import run, scan, strom, write
from harness import poll
from restoring import by_key
from status_api import health_status, set_aside_notices

SMALL_SEGMENTS = {"log.segment.file-size": "2kb"}
KEYED = ("--primary-key", "k")


def create(target, table, *arguments):
    strom(target, "table", "create", table, "--column", "k INT", "--column", "v STRING", *arguments)


def fill(target, table, first, end, command="append", batches=1):
    """Writes the keys from `first` up to `end`. With SMALL_SEGMENTS, a batch of 20 rows fills a segment."""
    step = (end - first) // batches
    for at in range(first, end, step):
        rows = [{"k": k, "v": "".join(f"{(k + 1) ** 7 * i % 99991:05}" for i in range(1, 30))} for k in range(at, at + step)]
        write(target, command, table, rows)


def keys(target, table):
    return sorted(row["k"] for row in scan(target, table))


def data_of(server):
    return pathlib.Path(server.options["data.dir"])


def log_of(data, table="t", bucket=0):
    (path,) = data.glob(f"fluss/{table}-*/**/log-{bucket}")
    return path


def segments(log):
    return sorted(log.glob("*.log"))


def remove_segment(segment):
    for file in segment.parent.glob(f"{segment.stem}.*"):
        file.unlink()


def flip_bit(file):
    content = bytearray(file.read_bytes())
    content[len(content) // 2] ^= 4
    file.write_bytes(content)


def replace(path, copy):
    shutil.rmtree(path)
    shutil.copytree(copy, path)


def refusal(target, table="t"):
    """Waits until the table is unavailable because of an incomplete log, and returns the reader's error."""
    errors = []

    def is_refused():
        done = run(target, "scan", table, "--timeout", "1s")
        assert done.returncode == 1, f"the scan succeeded: {done.stdout[-300:]}"
        errors.append(done.stderr)
        return "the log is incomplete" in done.stderr

    poll(is_refused, "readers are not told that the log is incomplete", 30)
    assert health_status(target) == "red"
    return errors[-1]


def run_remedy(target, message):
    """Runs the command that an error message recommends, and returns its output."""
    return strom(target, *shlex.split(re.search(r"`strom (cluster elect [^`]*)`", message).group(1)))


def kept_rows(target, data, pattern):
    """Returns the rows of the matching paths in orphaned.logs, with the command that `strom doctor` prints."""
    poll(lambda: str(data / "orphaned.logs") in set_aside_notices(target), "health reports no rows that were set aside")
    command = re.search("`strom (dump .*?) PATH`", " ".join(run(target, "doctor").stdout.split()))[1].split()
    found = []
    for path in data.glob(f"orphaned.logs/**/{pattern}"):
        report = json.loads(strom(target, *command, path, "--output", "json"))
        found += [record["row"] for part in report.get("batches", [report]) for record in part["rows"]]
    return by_key(found)

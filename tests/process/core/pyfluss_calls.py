"""Runs pyfluss_driver.py, and reads what `strom doctor` says about it."""

import functools
import json
import subprocess

import cli
from server import ROOT


@functools.cache
def interpreter():
    return subprocess.check_output([ROOT / "tests/compat/python/interpreter"], text=True).strip()


def pyfluss_command(server, *calls):
    return [interpreter(), ROOT / "tests/process/core/pyfluss_driver.py", f"localhost:{server.port}", json.dumps(calls)]


def pyfluss(server, *calls):
    return [json.loads(line) for line in subprocess.check_output(pyfluss_command(server, *calls), timeout=200).splitlines()]


def findings(server, check):
    found = json.loads(cli.run(server, "doctor", "--output", "json").stdout)["findings"]
    return "\n".join(f"{one['message']} {one['remedy']}" for one in found if one["check"] == check)

#!/usr/bin/env python3
"""Counts the server's instructions per append without ACLs and with 10,000 rules, under callgrind."""

import re
import subprocess
import tempfile

import search_path  # noqa: F401

import access
import wire
from server import BINARY, Server

APPENDS, RULES = 1000, 10_000


def start_under_callgrind(server, profile):
    server.log = server.directory / "server.log"
    tool = ["valgrind", "--tool=callgrind", "--instr-atstart=no", f"--callgrind-out-file={profile}"]
    with open(server.log, "wb") as log:
        server.process = subprocess.Popen([*tool, BINARY, "server", *server.arguments()], stdout=log, stderr=log)
    server.wait_for(lambda: "serves Fluss clients" in server.text(), "did not start", limit_s=120)


def instructions_per_append(authorizer, rows):
    options = {**access.accounts("alice"), "security.protocol.map": "FLUSS:SASL", "authorizer.enabled": str(authorizer).lower()}
    with tempfile.TemporaryDirectory(prefix="strom-bench.") as directory, Server(directory) as server:
        profile = server.directory / "profile"
        start_under_callgrind(server.with_options({**options, "strom.shards": "1"}), profile)
        with access.log_in(server.port, "root") as root:
            table = root.new_table("fluss.t0")
            for first in range(0, RULES if authorizer else 0, 500):
                tables = (access.table(f"fluss.t{number}") for number in range(first, first + 500))
                access.grant(root, *(access.acl("alice", "WRITE", name) for name in tables))
        batch = wire.indexed_batch([(number, "x" * 100) for number in range(rows)])
        with access.log_in(server.port, "alice") as alice:
            alice.produce(table, batch)
            subprocess.run(["callgrind_control", "--instr=on", str(server.process.pid)], check=True, capture_output=True)
            for _ in range(APPENDS):
                alice.produce(table, batch)
            subprocess.run(["callgrind_control", "--dump", str(server.process.pid)], check=True, capture_output=True)
        return int(re.search(r"^totals: (\d+)", profile.with_suffix(".1").read_text(), re.MULTILINE)[1]) / APPENDS


def main():
    for rows in (1, 1000):
        plain, checked = (instructions_per_append(authorizer, rows) for authorizer in (False, True))
        print(f"{rows} rows per append: {plain:,.0f} instructions without ACLs, {checked:,.0f} with, {checked / plain - 1:+.1%}")


if __name__ == "__main__":
    main()

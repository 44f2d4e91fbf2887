"""Keys that pyfluss 1.0.0 sends to another bucket than Java does are counted and reported, and can be rejected."""

import json
import subprocess

from cli import run, scan, strom, write
from harness import expect, poll
from ports import free_port
from server import ROOT
from status_api import Metrics, status, table_path

KEYS = [f"{number}ü" for number in range(10, 30)] + [f"plain {number}" for number in range(5)]
WARNING = "keys were sent to the wrong bucket"


def pyfluss(server, action, keys):
    interpreter = subprocess.run([ROOT / "tests/compat/python/interpreter"], check=True, stdout=subprocess.PIPE, text=True)
    program = ROOT / "tests/process/core/pyfluss_put.py"
    command = [interpreter.stdout.strip(), program, f"localhost:{server.port}", "t", action, *keys]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=60).stdout.splitlines()


def counted(server):
    return status(server.port, "Table", table=table_path("t"), with_usage=True)["tables"][0]["usage"]["misrouted_keys"]


def findings(server):
    found = json.loads(run(server, "doctor", "--output", "json").stdout)["findings"]
    return [f"{one['message']} {one['remedy']}" for one in found if one["check"] == "misrouted-keys"]


def test_misrouted_keys_are_reported_and_can_be_rejected(make_server):
    http = free_port()
    server = make_server({"strom.http.listen": f"localhost:{http}"}).start()
    strom(server, "table", "create", "t", "--column", "k STRING", "--column", "v STRING", "--primary-key", "k", "--buckets", 4,
          "--set", "table.kv.format-version=2")
    write(server, "upsert", "t", [{"k": key, "v": "strom"} for key in KEYS])
    assert (counted(server), findings(server)) == (0, [])

    assert pyfluss(server, "upsert", KEYS) == ["ok"] * len(KEYS)
    twice = sorted(row["k"] for row in scan(server, "t") if row["v"] == "strom")
    assert twice
    assert all(key.endswith("ü") for key in twice)
    assert counted(server) == len(twice)
    expect(findings(server)[0], rf"^{len(twice)} writes to fluss.t went to the wrong bucket", "reject-misrouted-keys=true")

    strom(server, "table", "alter", "t", "--set", "table.kv.reject-misrouted-keys=true")
    expect(findings(server)[0], "now rejects such writes")
    for key, outcome in zip(KEYS, pyfluss(server, "upsert", KEYS), strict=True):
        assert "misrouted key" in outcome if key in twice else outcome == "ok"
    assert pyfluss(server, "delete", twice) == ["ok"] * len(twice)
    assert sorted(row["k"] for row in scan(server, "t")) == sorted(KEYS)

    poll(lambda: Metrics(http).sum("table_misroutedKeysTotal", table="t") == 3 * len(twice), "the metric is behind")
    assert server.text().count(WARNING) == 1

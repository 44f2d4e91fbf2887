"""The commands of the systemd units, with the packaged configuration files, on three machines that are loopback addresses."""

import contextlib
import re
import shutil
import subprocess
import types

import pytest

from cli import scan, strom, write
from harness import poll
from ports import free_port
from server import BINARY, ROOT, command
from status_api import is_green, status

PACKAGING = ROOT / "packaging"
HOSTS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]


class Machine(contextlib.ExitStack):
    def __init__(self, directory, number, ports):
        super().__init__()
        self.root, self.units = directory / f"machine-{number}", {}
        self.root.mkdir()
        added = {
            "tablet-server.id": number,
            "advertised.listeners": "FLUSS://localhost:9123",  # The coordinator must not inherit this.
            "strom.etcd.name": f"m{number}",
            "strom.etcd.members": ",".join(f"m{n}={host}:2379:2380" for n, host in enumerate(HOSTS)),
            "strom.etcd.endpoints": ",".join(f"{host}:2379" for host in HOSTS),
            "default.replication.factor": 3,
            "log.replica.min-in-sync-replicas-number": 2,
            "remote.data.dir": directory / "remote",
            "strom.backup.dir": directory / "backup",
            "server.data-disk.write-limit-ratio": 1,
        }
        files = {file.name: file.read_text() for file in PACKAGING.glob("*.yaml")}
        files["server.yaml"] += "".join(f"{key}: {value}\n" for key, value in added.items())
        for name, text in files.items():
            local = text.replace("localhost", HOSTS[number]).replace("/var/lib", f"{self.root}/state")
            (self.root / name).write_text(re.sub(r":(\d{4})", lambda port: f":{ports[port[1]]}", local))

    def start(self, unit):
        line = re.search("(?m)^ExecStart=/usr/bin/strom (.*)", (PACKAGING / f"{unit}.service").read_text())[1]
        words = re.sub("/(etc|usr/share)/strom", str(self.root), line).replace("${STROM_ROLE}", "tablet").split()
        self.units[unit] = self.enter_context(subprocess.Popen([BINARY, *words], cwd=self.root))
        self.callback(self.units[unit].kill)

    def stop(self, unit):
        self.units[unit].terminate()
        assert self.units.pop(unit).wait(120) == 0


@pytest.mark.full
@pytest.mark.timeout(600)
def test_the_roles_share_machines_through_a_rolling_restart_and_a_restore(tmp_path):
    ports = {port: free_port() for port in ("2379", "2380", "5433", "9092", "9122", "9123", "9249", "9250")}
    cluster, rows = types.SimpleNamespace(port=ports["9123"]), []

    def on_all(action, *units):
        for unit in units:
            for machine in machines:
                action(machine, unit)

    def start_store():
        on_all(Machine.start, "strom-metadata")
        poll(lambda: command("metadata", "member", "list", *config)[0] == 0, "etcd has not started", 120, 0.5)

    def write_when_green():
        poll(lambda: is_green(cluster) and len(status(cluster.port, "Cluster")["servers"]) == 3, "not green", 120, 0.5)
        strom(cluster, "table", "create", "t", "--column", "k INT", "--if-not-exists")
        rows.append({"k": len(rows)})
        write(cluster, "append", "t", rows[-1:])
        assert scan(cluster, "t") == rows

    with contextlib.ExitStack() as stack:
        machines = [stack.enter_context(Machine(tmp_path, number, ports)) for number in range(3)]
        config = ["--config", machines[0].root / "server.yaml"]
        start_store()
        on_all(Machine.start, "strom-coordinator", "strom")
        write_when_green()
        for machine in machines:
            for old, new in (("strom-coordinator", "strom-coordinator"), ("strom", "strom-tablet")):
                machine.stop(old)
                machine.start(new)
            write_when_green()
        strom(cluster, "backup", "now")
        on_all(Machine.stop, "strom-tablet", "strom-coordinator", "strom-metadata")
        for machine in machines:
            shutil.rmtree(machine.root / "state")
        start_store()
        subprocess.run([BINARY, "cluster", "restore", *config], check=True)
        on_all(Machine.start, "strom-coordinator", "strom-tablet")
        write_when_green()

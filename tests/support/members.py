"""etcd members that run through `strom metadata serve`. STROM_TEST_ETCD=PATH selects the etcd."""

import contextlib
import json
import os
import select
import shutil
import subprocess

from harness import find, poll
from ports import free_port
from server import BINARY


class Members:
    def __init__(self, directory, names="abc", options=None):
        self.directory, self.processes = directory, {}
        self.ports = {name: (free_port(), free_port()) for name in names}
        self.options = {"strom.etcd.executable": os.environ.get("STROM_TEST_ETCD", ""), **(options or {})}
        directory.mkdir()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill(*self.processes)
        for log in sorted(self.directory.glob("*.log")):  # pytest shows this only for a failed test.
            print(log.name, log.read_text()[-1500:], sep="\n")

    @property
    def endpoints(self):
        return ",".join(f"127.0.0.1:{client}" for client, _ in self.ports.values())

    def command(self, *arguments):
        listed = ",".join(f"{name}=127.0.0.1:{client}:{peer}" for name, (client, peer) in self.ports.items())
        options = {"strom.etcd.members": listed, **self.options}
        return [BINARY, "metadata", *map(str, arguments), *(f"-D{key}={value}" for key, value in options.items())]

    def run(self, *arguments, status=0):
        """Returns the output of a subcommand of `strom metadata`, or its error."""
        done = subprocess.run(self.command(*arguments), capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stderr if status else done.stdout

    def launch(self, name, *arguments):
        command = self.command("serve", f"-Dstrom.etcd.name={name}", f"-Dstrom.etcd.data.dir={self.directory / name}", *arguments)
        with (self.directory / f"{name}.log").open("w") as log:
            self.processes[name] = subprocess.Popen(command, stdout=log, stderr=log)

    def start(self, *arguments):
        """Launches those that do not run, and waits until all are healthy."""
        for name in self.ports.keys() - self.processes.keys():
            self.launch(name, *arguments)
        poll(self._is_healthy, "a member is not healthy", 60, 0.1)
        return self

    def _is_healthy(self):
        assert all(process.poll() is None for process in self.processes.values()), "a member has exited"
        done = subprocess.run(self.command("member", "list", "--output", "json"), capture_output=True, check=False)
        return done.returncode == 0 and all(one["name"] and not one["error"] for one in json.loads(done.stdout)["members"])

    def listed(self):
        return {one["name"]: one for one in json.loads(self.run("member", "list", "--output", "json"))["members"]}

    def log(self, name):
        return (self.directory / f"{name}.log").read_text()

    def await_log(self, name, phrase):
        poll(lambda: phrase in self.log(name), f"{name} has not logged '{phrase}'", 60)

    def refusal(self, name):
        assert self.processes[name].wait(60) == 1
        del self.processes[name]
        return self.log(name)

    def kill(self, *names):
        for name in names:
            process = self.processes.pop(name)
            children = find(f"/proc/{process.pid}", "task/*/children") if process.poll() is None else []
            etcd = []
            with contextlib.suppress(OSError):
                etcd = [os.pidfd_open(int(pid)) for file in children for pid in file.read_text().split()]
            process.kill()
            process.wait()
            for descriptor in etcd:
                assert select.select([descriptor], [], [], 60)[0], "etcd has outlived `strom metadata serve`"
                os.close(descriptor)

    def empty(self, name):
        self.kill(name)
        shutil.rmtree(self.directory / name)

"""Members of etcd as processes on loopback, and a client for the nodes that Strom keeps in them."""

import base64
import contextlib
import http.client
import json
import os
import pathlib
import subprocess

from harness import poll
from ports import free_port

ETCD = os.environ.get("STROM_TEST_ETCD", str(pathlib.Path(__file__).resolve().parents[2] / "build/etcd"))
LIMITS = ("--max-txn-ops=32768", "--max-request-bytes=8388608")


def encoded(text):
    return base64.b64encode(text.encode() if isinstance(text, str) else text).decode()


def key_of(path):
    """The first part of the path is the cluster's root."""
    _, root, *parts = path.split("/")
    return encoded(f"/{root}:{len(parts):02}/{'/'.join(parts)}")


class EtcdClient:
    def __init__(self, port):
        self.port, self.address = port, f"127.0.0.1:{port}"

    def call(self, route, **request):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=10)) as connection:
            connection.request("POST", f"/v3/{route}", json.dumps(request))
            response = connection.getresponse()
            body = response.read()
        if response.status != 200:
            raise ConnectionError(body.decode())
        return json.loads(body)

    def revision(self):
        return int(self.call("kv/range", key=encoded("/"))["header"]["revision"])

    def serves(self):
        try:
            return self.revision() > 0
        except OSError:
            return False

    def read(self, path):
        """The node's data, or None."""
        found = self.call("kv/range", key=key_of(path)).get("kvs")
        return found and base64.b64decode(found[0]["value"]).partition(b":")[2]

    def exists(self, path):
        if path.count("/") > 1:
            return self.read(path) is not None
        return "kvs" in self.call("kv/range", key=encoded(f"{path}:01"), range_end=encoded(f"{path}:02"))

    def create(self, path, data=b""):
        self.call("kv/put", key=key_of(path), value=encoded(b"0:" + data))

    def delete(self, path):
        assert self.call("kv/deleterange", key=key_of(path))["deleted"] == "1"


class Etcd(EtcdClient):
    """One member. It forms a cluster of its own, unless it belongs to an Ensemble."""

    def __init__(self, directory, flags=LIMITS):
        super().__init__(free_port())
        self.directory, self.data, self.name, self.process = directory, directory / "etcd-data", directory.name, None
        self.peer = f"http://127.0.0.1:{free_port()}"
        self.flags = [f"--initial-cluster={self.name}={self.peer}", "--heartbeat-interval=10", "--election-timeout=100", *flags]

    def options(self, root="/strom"):
        return {"strom.etcd.endpoints": self.address, "strom.etcd.root": root}

    def launch(self):
        self.data.mkdir(mode=0o700, parents=True, exist_ok=True)
        urls = [f"--{flag}-client-urls=http://{self.address}" for flag in ("listen", "advertise")]
        urls += [f"--{flag}-peer-urls={self.peer}" for flag in ("listen", "initial-advertise")]
        with open(self.directory / "etcd.log", "ab") as log:
            command = [ETCD, f"--name={self.name}", f"--data-dir={self.data}", "--logger=zap", *urls, *self.flags]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def start(self):
        self.launch()
        poll(self.serves, "etcd does not serve", 60)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def __enter__(self):
        try:
            self.start()
        except AssertionError:
            self.kill()
            raise
        return self

    def __exit__(self, *_):
        self.kill()


class Ensemble(contextlib.ExitStack):
    """Three members."""

    def __init__(self, directory):
        super().__init__()
        self.members = [Etcd(directory / f"etcd-{number}") for number in range(3)]

    def start(self):
        peers = ",".join(f"{member.name}={member.peer}" for member in self.members)
        for member in self.members:
            member.flags = [f"--initial-cluster={peers}", *LIMITS]
            member.launch()
            self.callback(member.kill)
        poll(lambda: all(member.serves() for member in self.members), "etcd has no quorum", 60)
        return self

    def options(self, root="/strom"):
        return {"strom.etcd.endpoints": ",".join(member.address for member in self.members), "strom.etcd.root": root}

    def leader(self):
        """All members must be running."""
        found = []

        def is_elected():
            statuses = {member: member.call("maintenance/status") for member in self.members if member.serves()}
            found[:] = [member for member, status in statuses.items() if status.get("leader") == status["header"]["member_id"]]
            return len(found) == 1

        poll(is_elected, "etcd has no leader", 60)
        return found[0]

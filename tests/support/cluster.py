"""A cluster of processes as `strom cluster start` makes it: its servers are killed and started again one by one."""
import json
import os
import pathlib
import random
import signal
import subprocess

import wire
from etcd import ETCD
from harness import expect, poll
from ports import free_ports
from server import BINARY
from stores import STORE

REPLICATED = {"table.replication.factor": "3"}  # a table's
SAFE = {"log.replica.min-in-sync-replicas-number": "2"}  # a cluster's
GIVEN_UP_S = 3  # The store ends the session of a process that is gone: after two seconds, and a tick of its clock


def state_of(task):
    """The letter that /proc has for a process or thread; that of one that is dead when it is gone."""
    try:
        return pathlib.Path(f"/proc/{task}/stat").read_text().rpartition(")")[2].split()[0]
    except (FileNotFoundError, ProcessLookupError):
        return "X"


def runs(pid):
    """Not when it has ended and nobody has asked how."""
    return state_of(pid) not in ("Z", "X")


class Cluster:
    """Ends with the case, whatever happens. Sessions are short, so that a server that was killed is soon given up."""

    def __init__(self, directory, servers=3, store=STORE, **options):
        self.home, self.servers = pathlib.Path(directory) / "cluster", servers
        self.port = free_ports(servers + 2)  # of the coordinator
        self.store, self.store_port = store, self.port + servers + 1
        # Its options select the store.
        of_store = {"etcd": {"strom.etcd.session-timeout": "2s", "strom.etcd.executable": ETCD},
                    "zookeeper": {"zookeeper.client.session-timeout": "2s"}}[store]
        self.options = {"server.data-disk.write-limit-ratio": "1", **of_store, "strom.http.listen": "",
                        "default.replication.factor": "1", "strom.lake.tiering": "external",  # the defaults of a production cluster
                        **{key.replace("__", "."): value for key, value in options.items()}}
        self.binary = BINARY
        self.commands = {}  # of those that were killed
        self.paused = set()
        self.moved = {}  # ports of those that came back elsewhere
        self.others = []  # processes besides

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, failure, *_):
        if failure is not None:
            print(self.logs(30), flush=True)
        for process in self.others:
            process.kill()
            process.wait()
        for file in self.home.glob("*/pid"):
            try:
                os.kill(int(file.read_text()), signal.SIGKILL)
            except ProcessLookupError:
                pass

    def strom(self, *arguments, status=0):
        """The output, or what is said of an error."""
        done = subprocess.run([self.binary, *arguments], capture_output=True, text=True, timeout=90, stdin=subprocess.DEVNULL)
        assert done.returncode == status, f"{arguments}: status {done.returncode}\n{done.stdout}{done.stderr}{self.logs()}"
        return done.stdout if status == 0 else done.stderr

    def start(self, status=0):
        words = [word for key, value in self.options.items() for word in ("-D", f"{key}={value}")]
        return self.strom("cluster", "start", str(self.servers), str(self.home), "--port", str(self.port), *words, status=status)

    def stop(self):
        self.strom("cluster", "stop", str(self.home))

    def ask(self, *arguments):
        """The document that `strom cluster …` prints."""
        return json.loads(self.strom("cluster", *arguments, "--output", "json", "--server", f"localhost:{self.port}"))

    def pid(self, name):
        return int((self.home / name / "pid").read_text())

    def kill(self, name, how=signal.SIGKILL):
        """The process in that directory: tablet-0, coordinator, etcd or zookeeper."""
        pid = self.pid(name)
        self.commands[name] = pathlib.Path(f"/proc/{pid}/cmdline").read_text().rstrip("\0").split("\0")
        os.kill(pid, how)
        poll(lambda: not runs(pid), f"{name} does not end")

    def end(self, name):
        """An orderly stop of one server."""
        before = len(self.log(name))
        self.kill(name, signal.SIGTERM)
        expect(self.log(name)[before:], "stopped clean=true")

    def revive(self, name, port=None):
        """Starts what was killed or ended, as it was, or at another port."""
        command = self.commands.pop(name)
        if port is not None:
            command += ["-D", f"bind.listeners=FLUSS://localhost:{port}"]
            self.moved[name] = port
        process = self.launch(name, command)
        (self.home / name / "pid").write_text(str(process.pid))

    def pause(self, name):
        """Its process stands still, and its connections stay open. The signal alone lets its threads go on for a moment."""
        pid = self.pid(name)
        os.kill(pid, signal.SIGSTOP)
        self.paused.add(name)
        poll(lambda: all(state_of(f"{pid}/task/{thread}") == "T" for thread in os.listdir(f"/proc/{pid}/task")), f"{name} does not stand still")

    def resume(self, name):
        os.kill(self.pid(name), signal.SIGCONT)
        self.paused.remove(name)

    def launch(self, name, command):
        (self.home / name).mkdir(exist_ok=True)
        with open(self.home / name / "log", "ab") as log:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.others.append(process)
        return process

    def client(self, name="coordinator", **options):
        return wire.Client(self.port_of(name), **options)

    def port_of(self, name):
        return self.moved.get(name, self.port + (int(name.removeprefix("tablet-")) + 1 if name.startswith("tablet-") else 0))

    def http_address(self, name="coordinator"):
        """The host and port of its latest HTTP listener. Needs strom.http.listen, for example localhost:0."""
        phrase = "HTTP listener started url=http://"
        poll(lambda: phrase in self.log(name), f"{name} has no HTTP listener")
        return "localhost:" + self.log(name).rpartition(phrase)[2].split()[0].rpartition(":")[2]

    def tablet_servers(self):
        """The names of those that run."""
        names = [f"tablet-{number}" for number in range(self.servers)]
        return [name for name in names if name not in self.commands and name not in self.paused]

    def whereabouts(self, table):
        """The addresses of the servers and the leaders of the buckets, as any server that runs tells its clients."""
        names = self.tablet_servers()
        for name in random.sample(names, len(names)):
            try:
                with self.client(name, timeout=1) as client:
                    return client.whereabouts(table)
            except (OSError, wire.ServerError):
                continue  # it is starting
        raise ConnectionError("no server knows where the others are")

    def leader(self, table, bucket=0):
        """Its name and port. ConnectionError: nobody is known to lead."""
        _, ports, leaders = self.whereabouts(table)
        if leaders.get(bucket) not in ports:
            raise ConnectionError(f"nobody is known to lead bucket {bucket} of {table}")
        return f"tablet-{leaders[bucket]}", ports[leaders[bucket]]

    def serves(self, table):
        """Whether each bucket has a leader that answers."""
        try:
            table_id, ports, leaders = self.whereabouts(table)
            for server in set(leaders.values()):
                led = [bucket for bucket, leader in leaders.items() if leader == server]
                with wire.Client(ports[server], timeout=5) as client:
                    for answer in client.offsets(table_id, wire.LATEST, led):
                        wire.bucket_answer(answer)
        except (OSError, KeyError, wire.ServerError):
            return False
        return bool(leaders)

    def health(self):
        """None while no coordinator leads."""
        try:
            with self.client(timeout=5) as client:
                return client.health()
        except (OSError, wire.ServerError):
            return None

    def wait_until_in_sync(self, limit_s=30):
        """Every bucket is led, and every replica has what its leader has."""
        def is_well():
            health = self.health()
            return health is not None and health.led == health.buckets and health.in_sync == health.replicas
        poll(is_well, "a replica is not in sync", limit_s)

    def copies(self, table_id, bucket=0):
        """The log of a bucket of the database db on each server that has it."""
        directories = self.home.glob(f"tablet-*/data/db/*-{table_id}/log-{bucket}")
        return [b"".join(file.read_bytes() for file in sorted(directory.glob("*.log"))) for directory in directories]

    def log(self, name):
        return (self.home / name / "log").read_text(errors="replace")

    def logs(self, lines=8):
        """The end of each, for a case that fails."""
        return "".join(f"\n--- {file.parent.name}\n" + "\n".join(file.read_text(errors="replace").splitlines()[-lines:])
                       for file in sorted(self.home.glob("*/log")) if file.is_file())

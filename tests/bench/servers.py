"""The servers of a comparison as their processes: started in an empty directory, measured from outside, stopped.

All processes of a server count: one of Strom, three of Fluss (ZooKeeper, coordinator, tablet server).
"""
import contextlib
import functools
import json
import os
import pathlib
import signal
import socket
import struct
import subprocess
import tempfile
import time

import search_path  # noqa: F401

import host
import paired
from comparison import RESULTS

from cluster import runs
from server import BINARY, Server

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
STROM = pathlib.Path(BINARY)
GROWTH = RESULTS / "growth.json"  # by the names of the cases
ORACLE = ROOT / "tests/compat/oracle/oracle"
# As Fluss's own scripts start a tablet server; they leave the sizes to the JVM.
JVM = "-XX:+UseG1GC"
# The options of the tests have snapshots each second. A session that ends soon tells soon that a server was killed.
FLUSS_OPTIONS = ("kv.snapshot.interval=10min", "zookeeper.client.session-timeout=10s")


def read_json(file):
    return json.loads(file.read_text()) if file.exists() else {}


def wait_until(condition, complaint, limit_s=180, pause_s=0.1):
    """Looks seldom: what it waits for is being measured."""
    end = time.monotonic() + limit_s
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError(f"{complaint} within {limit_s} s")
        time.sleep(pause_s)


def read_node(port, path):
    """The JSON of a node in ZooKeeper."""
    with socket.create_connection(("localhost", port), 10) as connection, connection.makefile("rwb") as stream:
        def exchange(message):
            stream.write(struct.pack(">i", len(message)) + message)
            stream.flush()
            return stream.read(struct.unpack(">i", stream.read(4))[0])
        exchange(struct.pack(">iqiqi16x?", 0, 0, 10_000, 0, 16, False))  # a new session, without a password
        answer = exchange(struct.pack(">iii", 1, 4, len(path)) + path.encode() + b"\0")  # getData, without a watch
    error, = struct.unpack_from(">i", answer, 12)
    if error:
        raise LookupError(f"ZooKeeper's answer for {path} is error {error}")
    size, = struct.unpack_from(">i", answer, 16)
    return json.loads(answer[20:20 + size])


class Member:
    """A process that can be ended, and started again as it was."""

    def __init__(self, pid, log):
        self.pid, self.log = pid, log
        self.command = pathlib.Path(f"/proc/{pid}/cmdline").read_text().rstrip("\0").split("\0")

    def end(self, how):
        """Returns when it was told so, after it has ended."""
        os.kill(self.pid, how)
        told = time.monotonic()
        wait_until(lambda: not runs(self.pid), f"the process of {self.log} does not end")
        return told

    def start(self):
        with open(self.log, "ab") as log:
            self.pid = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log).pid


def members_of(oracle):
    """{name: process} of the Java servers that were started in this directory."""
    return {file.stem: Member(int(file.read_text()), file.with_suffix(".log")) for file in oracle.glob("*.pid")}


def zookeeper_port(oracle):
    return int((oracle / "conf/zoo.cfg").read_text().split("clientPort=")[1].split()[0])


def kill(members):
    """Also those that have ended by themselves."""
    for member in members.values():
        try:
            os.kill(member.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass


# Strom writes states that nobody has changed for up to 10 s to files. An idle JVM uses a few hundredths.
QUIET_S, BUSY_CPU_S, SETTLED_WITHIN_S = 11, 0.1, 300
# After a slice, a server is idle once it has used less than a fifth of a core for a tenth of a second.
IDLE_WINDOW_S, IDLE_SHARE, IDLE_WINDOWS = 0.1, 0.2, 100


class Processes:
    pids = ()
    address = None
    settled_cpu_s = None
    quiet_s = QUIET_S
    jvm = False
    prepared, slices = (), 0  # what the workloads have done to it

    def bench(self, load, pids=None, **values):
        """What a load of `strom bench` has measured, with what the server has used of the processors and of memory."""
        options = ["--output", "json", "--server", self.address, "--pid", ",".join(map(str, pids or self.pids))]
        done = subprocess.run([STROM, "bench", *load.format(**values).split(), *options], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, text=True, check=True)
        return json.loads(done.stdout)

    def drop(self, table):
        subprocess.run([STROM, "table", "drop", table, "--purge", "--server", self.address], stdin=subprocess.DEVNULL,
                       capture_output=True, check=True)

    def drain(self):
        """Waits up to 10 s for background work, which would disturb another server's slice. Returns the CPU seconds that it took."""
        begin = last = self.cpu_s()
        for _ in range(IDLE_WINDOWS):
            time.sleep(IDLE_WINDOW_S)
            before, last = last, self.cpu_s()
            if last - before < IDLE_SHARE * IDLE_WINDOW_S:
                return before - begin
        return last - begin

    def user_cpu_s(self):
        """Of all threads since the start, outside of the kernel."""
        ticks = (int(pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[11]) for pid in self.pids)
        return sum(ticks) / os.sysconf("SC_CLK_TCK")

    def cpu_s(self):
        """Of all threads since the start, to the nanosecond."""
        return host.cpu_s(self.pids)

    def jvms(self):
        """Returns the IDs of the processes that need a warm-up."""
        return self.pids if self.jvm else ()

    def file_gb(self):
        """Read from files and written to them since the start, whether or not the kernel had them in memory."""
        counts = (int(line.split()[1]) for pid in self.pids for line in pathlib.Path(f"/proc/{pid}/io").read_text().splitlines()[:2])
        return sum(counts) / 1e9

    def settle(self):
        """Returns when it has also done what it left for later, at once if it has done nothing since the last time."""
        if self.settled_cpu_s is not None and 0 <= self.user_cpu_s() - self.settled_cpu_s < BUSY_CPU_S:
            return
        quiet_s = 0
        for _ in range(SETTLED_WITHIN_S):
            before = self.user_cpu_s()
            time.sleep(1)
            quiet_s = quiet_s + 1 if self.user_cpu_s() - before < BUSY_CPU_S else 0
            if quiet_s == self.quiet_s:
                self.settled_cpu_s = self.user_cpu_s()
                return
        raise TimeoutError(f"the server is still busy after {SETTLED_WITHIN_S} s")

    def memory_mb(self):
        """Resident; a page that several of the processes share counts once."""
        rollups = [pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text() for pid in self.pids]
        return sum(int(text.split("\nPss:")[1].split()[0]) for text in rollups) * 1024 / 1e6

    def threads(self):
        return sum(len(os.listdir(f"/proc/{pid}/task")) for pid in self.pids)

    def handles(self):
        """Open files, connections and the like."""
        return sum(len(os.listdir(f"/proc/{pid}/fd")) for pid in self.pids)


class Strom(Processes):
    def __init__(self, directory, binary=BINARY):
        self.server = Server(directory)
        self.server.binary, self.directory = binary, self.server.directory
        del self.server.options["strom.shards"]  # which is for tests
        self.server.options["strom.http.listen"] = "localhost:0"  # on, as by default, but on a free port
        self.address = f"localhost:{self.server.port}"

    def configure(self, options):
        self.server.with_options(options)

    def start(self):
        """Seconds until it answers."""
        self.server.launch()
        self.pids = [self.server.process.pid]
        return self.bench("start")["seconds"]

    def recover(self, table):
        """Kills it; seconds from the start of its successor until the table is there again."""
        self.server.kill()
        self.server.launch()
        self.pids = [self.server.process.pid]
        return self.bench(f"recover {table}")["seconds"]

    def stop(self):
        self.server.stop()


class Fluss(Processes):
    jvm = True

    def __init__(self, directory):
        self.directory = pathlib.Path(directory)
        self.members = {}
        self.options = FLUSS_OPTIONS

    def configure(self, options):
        self.options += tuple(f"{key}={value}" for key, value in options.items())

    @property
    def pids(self):
        return [member.pid for member in self.members.values()]

    def start(self):
        """Seconds from the start of the first process until coordinator and tablet server answer; up to 0.2 too many."""
        done = subprocess.run([ORACLE, "start", self.directory, *self.options], env={**os.environ, "ORACLE_JVM": JVM},
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=True)
        self.address = done.stdout.split("bootstrap=")[1].strip()
        self.members = members_of(self.directory)
        return self.bench("start")["seconds"]

    def recover(self, table):
        """Kills the tablet server. Its successor is started when ZooKeeper has given it up, and would wait for that otherwise."""
        def given_up():
            try:
                return not read_node(zookeeper_port(self.directory), "/fluss/tabletservers/ids/0")
            except LookupError:
                return True
        tablet = self.members["tablet-0"]
        tablet.end(signal.SIGKILL)
        wait_until(given_up, "ZooKeeper does not give the killed server up")
        tablet.start()
        return self.bench(f"recover {table}", pids=[tablet.pid])["seconds"]

    def stop(self):
        kill(self.members)


def kinds(strom, peer, baseline):
    """Returns {side: function that makes its server in a directory}. `baseline`, another build's executable, replaces the peer."""
    return {paired.PEER: functools.partial(strom, binary=baseline) if baseline else peer, paired.STROM: strom, paired.CONTROL: strom}


@contextlib.contextmanager
def running(kind):
    """Yields a server that was started in an empty directory. Its `start_s` is what start() has returned."""
    with tempfile.TemporaryDirectory(prefix="strom-bench.", ignore_cleanup_errors=True) as directory:
        server = kind(directory)
        try:
            server.start_s = server.start()
            yield server
        finally:
            server.stop()


@contextlib.contextmanager
def all_running(sides):
    """Yields {side: its running server} for the result of kinds()."""
    with contextlib.ExitStack() as stack:
        yield {side: stack.enter_context(running(kind)) for side, kind in sides.items()}

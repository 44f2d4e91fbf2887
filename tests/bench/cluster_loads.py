"""What is done to a cluster, and what is measured meanwhile: each slice returns {figure: value}."""
import itertools
import signal
import threading
import time

import loads
import servers
from clusters import SERVERS
from comparison import Workload
from servers import wait_until

import wire

STEADY = "bench.steady"
PAUSE_S = 0.005
REPLICATED = f" --buckets {SERVERS} --replication-factor {SERVERS}"
APPEND = "append bench.rows --bytes {size}" + REPLICATED
MANY = loads.MANY + " --replication-factor 1"


class Writer(threading.Thread):
    """Appends row after row to a table with one bucket; each has to be acknowledged by all replicas in sync before the next. Refused or
    cut off, it asks the servers in turn."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        with wire.Client(cluster.port, timeout=60) as client:
            self.table = client.table_id(STEADY)
        self.ports = list(cluster.tablets().values())
        self.rows = []  # when each was sent, and when it was acknowledged
        self.ended = False

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ended = True
        self.join()

    def run(self):
        for port in itertools.cycle(self.ports):
            if self.ended:
                return
            try:
                with wire.Client(port, timeout=30) as client:
                    self._write(client)
            except (OSError, wire.ServerError):
                time.sleep(PAUSE_S)

    def _write(self, client):
        batch = wire.indexed_batch([(0, "x")])
        while not self.ended:
            sent = time.monotonic()
            client.produce(self.table, batch)
            self.rows.append((sent, time.monotonic()))
            time.sleep(PAUSE_S)

    def first_after(self, moment):
        """When the first row that was sent after this moment was acknowledged."""
        wait_until(lambda: self.rows and self.rows[-1][0] > moment, "no row is acknowledged")
        return next(end for begin, end in self.rows if begin > moment)

    def longest_pause(self, begin):
        """Between two acknowledgements from this moment on."""
        ends = [end for _, end in self.rows if end >= begin]
        return max(after - before for before, after in itertools.pairwise(ends))


def create_steady(cluster):
    with wire.Client(cluster.port, timeout=60) as client:
        client.create_database(STEADY.split(".", maxsplit=1)[0])
        client.create_table(STEADY, properties={"table.replication.factor": str(SERVERS)})


def fail_over(cluster, writer):
    writer.first_after(time.monotonic())
    cluster.wait_until_in_sync(writer.table)
    leader = cluster.members[f"tablet-{cluster.bucket(writer.table)['leader']}"]
    killed = leader.end(signal.SIGKILL)
    seconds = writer.first_after(killed) - killed
    leader.start()
    cluster.wait_until_in_sync(writer.table)
    return {"fail_over_s": seconds}


def rolling_restart(cluster, writer):
    """Each tablet server in turn, when all replicas are in sync again."""
    begin = writer.first_after(time.monotonic())
    cluster.wait_until_in_sync(writer.table)
    for number in range(SERVERS):
        server = cluster.members[f"tablet-{number}"]
        server.end(signal.SIGTERM)
        server.start()
        cluster.wait_until_in_sync(writer.table)
    writer.first_after(time.monotonic())
    return {"restart_pause_s": writer.longest_pause(begin)}


def beside_writer(name, fault):
    def run_slice(cluster):
        with Writer(cluster) as writer:
            figures = fault(cluster, writer)
        cluster.drain()
        return figures
    return Workload(name, run_slice, prepare=lambda cluster: loads.once(cluster, create_steady))


def headlines():
    """Returns the part that measures the README's failover time."""
    return loads.Part(running=[beside_writer("failover", fail_over)])


def parts(sizes):
    """Returns the workloads in the form of loads.parts()."""
    def append(cluster):
        return loads.append_figures(loads.into_new_table(cluster, APPEND, sizes))

    def many_buckets(kind):
        """Tables whose buckets have a row each, and are then left alone."""
        with servers.running(kind) as cluster:
            cluster.bench(MANY, **sizes)
            time.sleep(loads.IDLE_S)
            return {"buckets_mb": cluster.memory_mb(), "buckets_threads": cluster.threads(), "buckets_handles": cluster.handles()}

    # Appends come first, because a restart undoes a JVM's warm-up.
    under_load = [Workload("append", append, warm_up=True), beside_writer("failover", fail_over),
                  beside_writer("rolling_restart", rolling_restart)]
    return {"under_load": loads.Part(running=under_load), "many_buckets": loads.Part(fresh=[Workload("many_buckets", many_buckets)])}


QUICK = ("append", "failover")

"""Clusters of several processes: what they keep when a server, the coordinator or the metadata store dies."""
import subprocess
import time

import wire
from cluster import Cluster
from harness import case, error_of, expect, poll, scaled
from server import BINARY, Server, command, free_port
from stores import CONNECTION_TIMEOUT, SESSION_TIMEOUT, STORE, STORE_ADDRESS, STORE_ROOT

TABLE_EXISTS, NOT_LEADER, NOT_COORDINATOR_LEADER = 8, 12, 65


def leaders(cluster, table, buckets):
    """The number of the server that leads each bucket; None while one is not led. Every server knows them all."""
    found = {}
    for number in range(cluster.servers):
        with cluster.client(f"tablet-{number}") as client:
            for bucket, answer in zip(range(buckets), client.offsets(table, wire.LATEST, range(buckets))):
                try:
                    wire.bucket_answer(answer)
                    found[bucket] = number
                except wire.ServerError as error:
                    assert error.code == NOT_LEADER, error
    return found if len(found) == buckets else None


def wait_for_leaders(cluster, table, buckets, limit_s=20):
    found = []

    def led():
        try:
            found.append(leaders(cluster, table, buckets))
        except (OSError, wire.ServerError, AssertionError):
            return False
        return found[-1] is not None
    poll(led, "a bucket is not led", limit_s)
    return found[-1]


def read_all(cluster, table, led):
    """The values of the first column, bucket by bucket."""
    rows = []
    for bucket, server in led.items():
        with cluster.client(f"tablet-{server}") as client:
            rows += [batch.checked for batch in client.read(table, bucket)]
    return rows


@case()
def roles_need_their_options(directory):
    """What has a default for a single process must be said in a cluster; the message says which, and what for."""
    options = []
    for key, value in [("strom.etcd.endpoints", "localhost:1"), ("remote.data.dir", f"{directory}/remote"), ("tablet-server.id", "0")]:
        status, _, error = command("tablet", "-D", f"data.dir={directory}/data", *options)
        assert status == 1 and error.startswith(f"strom tablet: {key} is not set"), error
        options += ["-D", f"{key}={value}"]
    status, _, error = command("coordinator", *options[:4], "-D", "strom.etcd.connection-timeout=100ms")
    assert status == 1 and "localhost:1" in error and "strom.etcd.endpoints" in error, error


@case()
def a_start_that_waits_can_be_ended(directory):
    """Without its store a process waits for it, but not when it is told to end."""
    options = ["-D", f"{STORE_ADDRESS}=localhost:1", "-D", f"remote.data.dir={directory}/remote",
               "-D", f"bind.listeners=FLUSS://localhost:{free_port()}", "-D", f"{CONNECTION_TIMEOUT}=1min"]
    process = subprocess.Popen([BINARY, "coordinator", *options], cwd=directory, stdin=subprocess.DEVNULL)
    try:
        process.terminate()
        process.wait(20)
    finally:
        process.kill()
        process.wait()


@case(limit_s=120)
def d101_servers_come_back(directory):
    """A table is spread over three servers. One that is killed and started again at once takes its place and its buckets again,
    with their rows; so does a cluster that was stopped."""
    with Cluster(directory) as cluster:
        assert len(cluster.ask("status")["tablet_servers"]) == 3
        expect(cluster.start(status=1), r"is already running in ")
        with cluster.client() as client:
            client.create_database("db")
            client.create_table("db.t", buckets=6)
            table = client.table_id("db.t")
        led = wait_for_leaders(cluster, table, 6)
        assert set(led.values()) == {0, 1, 2}, led
        for bucket, server in led.items():
            with cluster.client(f"tablet-{server}") as client:
                client.produce(table, wire.indexed_batch([(bucket, "x"), (bucket, None)]), bucket)
        rows = read_all(cluster, table, led)
        poll(lambda: cluster.ask("health")["status"] == "green", "the cluster is not green")
        with cluster.client("tablet-1") as client:
            assert client.health() == cluster.health()

        cluster.kill("tablet-1")
        begin = time.monotonic()
        cluster.revive("tablet-1")
        assert wait_for_leaders(cluster, table, 6) == led
        assert time.monotonic() - begin < 10, "the new process waited for the session of the old one"
        assert read_all(cluster, table, led) == rows
        cluster.stop()
        cluster.start()
        assert wait_for_leaders(cluster, table, 6) == led
        assert read_all(cluster, table, led) == rows
        cluster.stop()


@case(limit_s=120)
def d113_a_standby_takes_over(directory):
    """When the coordinator is killed, the one that stands by leads, with the options that were altered last; the tablet servers
    follow it. A request to one that stands by says so."""
    with Cluster(directory, servers=2) as cluster:
        port = free_port()
        cluster.launch("standby", [BINARY, "coordinator", "--config", str(cluster.home / "coordinator/server.yaml"),
                                   "-D", f"bind.listeners=FLUSS://localhost:{port}", "-D", f"{SESSION_TIMEOUT}=2s"])
        poll(lambda: "running as standby" in cluster.log("standby"), "the second coordinator does not stand by")
        with wire.Client(port) as standby, cluster.client() as client:
            assert error_of(lambda: standby.create_database("db")).code == NOT_COORDINATOR_LEADER
            client.create_database("db")
            client.alter_configs(kv_snapshot_interval="7 min")
            for name in ("tablet-0", "tablet-1"):
                with cluster.client(name) as tablet:
                    poll(lambda: tablet.configs().get("kv.snapshot.interval", [""])[0] == "7 min", f"{name} has not heard of it")
        cluster.kill("coordinator")
        poll(lambda: "became active coordinator" in cluster.log("standby"), "nobody leads")
        with wire.Client(port) as client:
            poll(lambda: client.configs()["kv.snapshot.interval"] == ("7 min", "DYNAMIC_SERVER_CONFIG"), "an old option")
            client.create_table("db.t", buckets=4)
            wait_for_leaders(cluster, client.table_id("db.t"), 4)


@case(limit_s=120)
def d102_everybody_hears_of_everything(directory):
    """Many tables and altered options in a row: in the end every server knows all tables, and the last value."""
    tables, changes = scaled(60, 1000), scaled(60, 1000)
    with Cluster(directory, servers=3) as cluster, cluster.client() as client:
        client.create_database("db")
        for number in range(tables):
            client.create_table(f"db.t{number}")
        for number in range(changes):
            client.alter_configs(kv_snapshot_interval=f"{number + 1} min")
        for number in range(tables):
            wait_for_leaders(cluster, client.table_id(f"db.t{number}"), 1)
        for name in ("tablet-0", "tablet-1", "tablet-2"):
            with cluster.client(name) as tablet:
                poll(lambda: tablet.configs()["kv.snapshot.interval"][0] == f"{changes} min", f"{name} has an old value")


@case(limit_s=120)
def store_restarts(directory):
    """While the metadata store is away, rows are written and read; when it is back, tables are made again, by whoever leads."""
    with Cluster(directory, servers=2) as cluster:
        with cluster.client() as client:
            client.create_database("db")
            client.create_table("db.t", buckets=2)
            table = client.table_id("db.t")
        led = wait_for_leaders(cluster, table, 2)
        cluster.kill(STORE)
        with cluster.client(f"tablet-{led[0]}") as tablet:
            for number in range(20):
                assert tablet.produce(table, wire.indexed_batch([(number, "x")])) == number
        cluster.revive(STORE)

        def makes_tables():
            try:
                with cluster.client() as client:
                    client.create_table("db.next", buckets=2)
                return True
            except wire.ServerError as error:
                return error.code == TABLE_EXISTS  # the answer to the attempt before was lost
            except OSError:
                return False
        poll(makes_tables, "no table can be made", limit_s=40)
        with cluster.client() as client:
            wait_for_leaders(cluster, client.table_id("db.next"), 2)
        led = wait_for_leaders(cluster, table, 2)
        with cluster.client(f"tablet-{led[0]}") as tablet:
            assert len(tablet.read(table)) == 20


@case(limit_s=120)
def a_server_joins_a_cluster(directory):
    """The metadata of a single process go to a cluster; with its data directory it is a tablet server there, with all its rows."""
    with Server(directory) as server, Cluster(directory, servers=1) as cluster:
        with server.start().client() as client:
            client.create_database("db")
            table = client.new_table("db.t", buckets=2)
            client.produce(table, wire.indexed_batch([(7, "x")]), 1)
            before = [batch.checked for batch in client.read(table, 1)]
        file, data = f"{directory}/metadata.json", server.options["data.dir"]
        expect(cluster.strom("metadata", "export", data, file, status=1), r"stop the server first")
        server.stop()
        cluster.strom("metadata", "export", data, file)
        store = f"localhost:{cluster.port + 2}"
        expect(cluster.strom("metadata", "import", f"{STORE}://{store}", file, status=1), r"the cluster has running servers")
        cluster.strom("metadata", "import", f"{STORE}://{store}", file, "--root", "/moved")

        options = {**server.options, STORE_ADDRESS: store, STORE_ROOT: "/moved", "tablet-server.id": "0",
                   "remote.data.dir": f"{data}/remote.data"}
        for role, port in ("coordinator", free_port()), ("tablet", server.port):
            options["bind.listeners"] = f"FLUSS://localhost:{port}"
            cluster.launch(f"moved-{role}", [BINARY, role, *(word for item in options.items() for word in ("-D", "=".join(item)))])
        poll(lambda: "serves Fluss clients" in cluster.log("moved-tablet"), "the server does not join")
        with server.client() as client:
            assert client.table_id("db.t") == table
            client.wait_until_served(table, 1)
            assert [batch.checked for batch in client.read(table, 1)] == before

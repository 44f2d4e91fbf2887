"""While it runs, a server refuses peers, metadata stores and remote directories that are not its cluster's."""

import contextlib
import json
import shutil

import pytest

import wire
from cli import scan, strom, write
from harness import find, poll
from lake import TierWorker, create_lake_table, lake_options, sync
from relay import Relay
from role_cluster import RoleCluster
from roles import handshake
from status_api import await_green, await_issue, issues
from stores import SESSION_TIMEOUT, STORE_ADDRESS, Store

ROWS = [{"k": k} for k in range(5)]
STOP_REPLICA = 1019
SHORT_SESSIONS = {SESSION_TIMEOUT: "2s"}


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    with Store(tmp_path_factory.mktemp("store")) as running:
        yield running


@pytest.fixture
def stack():
    with contextlib.ExitStack() as entered:
        yield entered


@pytest.fixture
def make_cluster(tmp_path, store, stack):
    def make(name, options=None, store=store, root=None):
        return stack.enter_context(RoleCluster(tmp_path / name, store, options, root=root))

    return make


def advertise(stack, role):
    """Returns the Relay through which others reach the server."""
    name = stack.enter_context(Relay(role.port))
    role.with_options({"advertised.listeners": f"FLUSS://127.0.0.1:{name.port}"})
    return name


def fill(target, table, *options):
    strom(target, "table", "create", table, "--column", "k INT", *options)
    write(target, "upsert" if "--primary-key" in options else "append", table, ROWS)


def cluster_id(directory):
    return json.loads((directory / ".strom_cluster").read_text())["cluster_id"]


def files(directory):
    return {path.relative_to(directory): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def create_replicated(cluster, tablet, table):
    """Returns the ID of a new table, and the one of its two buckets that server 1 leads."""
    with cluster.coordinator.client(timeout=30) as client:
        client.create_table(table, buckets=2, properties={"table.replication.factor": "2"})
    with tablet.client() as client:
        poll(lambda: set(client.whereabouts(table)[2].values()) == {0, 1}, "the leaders are not known")
        table_id, _, leaders = client.whereabouts(table)
    return table_id, next(bucket for bucket, leader in leaders.items() if leader == 1)


def test_follower_copies_nothing_from_another_cluster(make_cluster, stack):
    own, other = make_cluster("own"), make_cluster("other")
    follower, leader = own.tablet(0), own.tablet(1)
    other_follower, other_leader = other.tablet(0), other.tablet(1)
    name = advertise(stack, leader)
    own.start(own.coordinator, follower, leader)
    other.start(other.coordinator, other_follower, other_leader)
    fill(own, "warm_up", "--buckets", "2")  # The coordinator now has its connection to the leader.
    fill(other, "warm_up")
    name.target = other_leader.port
    for number in range(40):  # Leaders are assigned at random.
        place = create_replicated(own, follower, f"fluss.t{number}")
        if create_replicated(other, other_follower, f"fluss.t{number}") == place:
            break
    table_id, bucket = place
    with other_leader.client(timeout=30) as client:
        client.wait_until_served(table_id, bucket)
        client.produce(table_id, wire.indexed_batch([(1, "foreign")]), bucket)

    await_issue(own, "peer_mismatch", "tablet server 0: refused", cluster_id(other.directory / "remote"))
    assert "identity check failed" in follower.text()
    name.target = leader.port
    with leader.client(timeout=60) as client:
        client.produce(table_id, wire.indexed_batch([(2, "own")]), bucket)
    await_green(own)

    def log_of(server):
        return b"".join(path.read_bytes() for path in server.directory.glob(f"data/fluss/*-{table_id}/log-{bucket}/*.log"))

    poll(lambda: log_of(follower) == log_of(leader), "the follower differs from its leader")
    assert b"own" in log_of(follower)
    assert b"foreign" not in log_of(follower)


@pytest.mark.full
@pytest.mark.parametrize("reached", ["tablet server 0", "a coordinator"])
def test_order_that_reaches_another_server_is_retried(make_cluster, stack, reached):
    cluster = make_cluster("own")
    first, second = cluster.tablet(0), cluster.tablet(1)
    name = advertise(stack, second)
    name.target = first.port if reached == "tablet server 0" else cluster.port
    cluster.start(cluster.coordinator, first, second)
    await_issue(cluster, "peer_mismatch", "tablet server 1", f"it is {reached}")
    with cluster.coordinator.client(timeout=30) as client:
        client.create_table("fluss.missed", buckets=2, properties={"table.replication.factor": "2"})
    name.target = second.port
    await_green(cluster)
    assert scan(cluster, "missed") == []


@pytest.mark.parametrize(
    ("replacement", "reason"),
    [
        ("empty", "has no cluster ID"),
        pytest.param("foreign", "the metadata store belongs to cluster", marks=pytest.mark.full),
        pytest.param("older", "rolled back", marks=pytest.mark.full),
    ],
)
def test_replaced_metadata_store_is_refused(make_cluster, stack, store, tmp_path, replacement, reason):
    address = stack.enter_context(Relay(store.port))
    cluster = make_cluster("own", SHORT_SESSIONS | {STORE_ADDRESS: f"127.0.0.1:{address.port}"})
    tablet = cluster.tablet(0)
    cluster.start(cluster.coordinator, tablet)
    directory = tmp_path / "replacement"
    directory.mkdir()
    if replacement == "older":
        shutil.copytree(store.data, directory / store.data.name)
    fill(cluster, "t")
    successor = stack.enter_context(Store(directory))
    if replacement == "foreign":
        other = make_cluster("other", SHORT_SESSIONS, successor, cluster.root)
        other.start(other.coordinator)

    address.replace(successor.port)
    await_issue(cluster, "metadata_store_mismatch", reason)
    await_issue(tablet, "metadata_store_mismatch", "tablet server 0", reason)
    with cluster.coordinator.client(timeout=30) as client, pytest.raises(wire.ServerError):
        client.create_table("fluss.successor")
    assert successor.exists(cluster.root) == (replacement != "empty")
    poll(lambda: not successor.exists(f"{cluster.root}/tabletservers/ids/0"), "the server has registered")

    address.replace(store.port)
    await_green(cluster)
    assert scan(cluster, "t") == ROWS


@pytest.mark.full
def test_metadata_that_is_deleted_during_a_session_is_noticed(make_cluster, store):
    cluster = make_cluster("own")
    tablet = cluster.tablet(0)
    cluster.start(cluster.coordinator, tablet)
    fill(cluster, "t")
    store.delete(f"{cluster.root}/strom/cluster_id")
    with cluster.coordinator.client(timeout=30) as client, pytest.raises(wire.ServerError):
        client.drop_table("fluss.t")
    await_issue(tablet, "metadata_store_mismatch", "has no cluster ID")
    store.create(f"{cluster.root}/strom/cluster_id", (cluster.directory / "remote/.strom_cluster").read_bytes())
    await_green(cluster)
    assert scan(cluster, "t") == ROWS


@pytest.mark.parametrize("replacement", ["foreign", pytest.param("unmarked", marks=pytest.mark.full)])
def test_replaced_remote_directory_is_left_alone(make_server, tmp_path, replacement):
    own, other = tmp_path / "remote", tmp_path / "other"
    server, neighbour = (make_server({"remote.data.dir": root, "kv.snapshot.interval": "100ms"}).start() for root in (own, other))
    for target, root in ((server, own), (neighbour, other)):
        fill(target, "t", "--primary-key", "k", "--buckets", "1")
        target.wait_for(lambda target=target: f"offset={len(ROWS)} bytes=" in target.text(), "takes no snapshot")
        assert find(root, "kv/fluss/t-0/**/_METADATA")
    neighbour.stop()
    if replacement == "unmarked":
        (other / ".strom_cluster").unlink()
    before = files(other)
    away = own.rename(tmp_path / "away")
    other.rename(own)

    strom(server, "table", "drop", "t", "--purge")
    server.wait_for(lambda: "failed to delete remote files" in server.text(), "does not refuse the deletion")
    await_issue(server, "remote_storage_mismatch", cluster_id(own) if replacement == "foreign" else "is missing")
    assert files(own) == before
    assert replacement != "foreign" or "corrupt" not in server.text()

    own.rename(other)
    away.rename(own)
    poll(lambda: not (own / "kv/fluss/t-0").exists(), "the dropped table's files stay", 90)
    await_green(server)


@pytest.mark.full
def test_fluss_server_gets_no_role_and_gives_no_orders(make_cluster, store):
    cluster = make_cluster("own")
    tablet = cluster.tablet(0)
    cluster.start(cluster.coordinator, tablet)
    node = f"{cluster.root}/tabletservers/ids/7"
    registration = {"version": 3, "listeners": f"FLUSS://localhost:{tablet.port}", "register_timestamp": 1}
    store.create(node, json.dumps(registration).encode())
    await_issue(cluster, "server_refused", "tablet server 7", "Fluss server")
    fill(cluster, "t", "--buckets", "4")
    with cluster.coordinator.client() as client:
        table_id, ports, leaders = client.whereabouts("fluss.t")
    assert set(ports) == set(leaders.values()) == {0}

    replica = wire.blob(1, wire.number(1, table_id) + wire.number(3, 0)) + wire.number(2, 100) + wire.number(3, True)
    follower_fetch = wire.number(1, 7) + wire.fetch_body(table_id, 0).removeprefix(wire.number(1, -1))
    with tablet.client() as client:
        handshake(client, "fluss")
        for key, body in ((STOP_REPLICA, wire.number(1, 100) + wire.blob(2, replica)), (wire.FETCH_LOG, follower_fetch)):
            with pytest.raises(wire.ServerError, match="it is a Fluss server"):
                client.call(key, body)
        client.fetch(table_id, 0)  # Java clients have the same name.
    store.delete(node)
    await_green(cluster)
    assert sorted(scan(cluster, "t"), key=str) == ROWS


@pytest.mark.full
def test_feature_gate_waits_for_every_server_and_then_keeps_others_out(make_cluster, store):
    cluster = make_cluster("own")
    first, second = cluster.tablet(0), cluster.tablet(1)
    cluster.start(cluster.coordinator, first, second)
    fill(cluster, "t", "--buckets", "2")
    second.stop()
    assert "start tablet server 1" in cluster.use_feature("peer-identity")
    assert not store.exists(f"{cluster.root}/strom/features")
    cluster.start(second)
    assert cluster.use_feature("peer-identity") == "ok"
    assert store.exists(f"{cluster.root}/strom/features/peer-identity")

    def refuses_unidentified_orders():
        with first.client() as client:
            client.send(STOP_REPLICA, wire.number(1, 0))
            return b"did not identify itself" in client.receive()[2]

    poll(refuses_unidentified_orders, "orders without an identity are accepted")
    first.stop()
    cluster.start(first)
    await_green(cluster)
    assert sorted(scan(cluster, "t"), key=str) == ROWS

    store.create(f"{cluster.root}/strom/features/of-a-later-release")
    await_issue(cluster, "metadata_store_mismatch", "'of-a-later-release'")
    assert "uses the feature 'of-a-later-release'" in cluster.tablet(2).refusal()


@pytest.mark.full
def test_tiering_worker_does_not_reconnect_to_another_cluster(make_server, stack, tmp_path):
    options = lake_options("iceberg", tmp_path / "lake") | {"strom.lake.tiering": "external"}
    own, other = make_server(options), make_server(options | lake_options("iceberg", tmp_path / "other-lake"))
    name = advertise(stack, own)
    for server in (own, other):
        create_lake_table(server.start(), "t", ["k INT"])
        write(server, "append", "t", ROWS)
    worker = stack.enter_context(TierWorker(name, tmp_path / "worker.log", lake_options("iceberg", tmp_path / "lake")))
    sync(own, "t")
    name.replace(other.port)
    foreign = cluster_id(other.directory / "data")
    poll(lambda: f"belongs to cluster {foreign}" in worker.text(), "the worker does not refuse the other cluster", 90)
    name.replace(own.port)
    write(own, "append", "t", ROWS)
    sync(own, "t")
    assert not issues(own)


def test_server_with_an_empty_disk_outwaits_a_longer_session_of_its_predecessor(make_cluster):
    cluster = make_cluster("cluster")
    old, new = cluster.tablet(0).with_options({SESSION_TIMEOUT: "10s"}), cluster.tablet(0).with_options(SHORT_SESSIONS)
    cluster.start(cluster.coordinator, old)
    old.kill()
    new.launch().wait_for(lambda: "serves Fluss clients" in new.text(), "does not start", 60)
    fill(cluster, "t", "--buckets", 1)
    assert scan(cluster, "t") == ROWS

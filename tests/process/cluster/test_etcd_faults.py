"""A cluster on three members of etcd, which fail, hang, delay, compact, fill up and are emptied."""

import concurrent.futures
import contextlib
import random
import threading

import pytest

from chaos_faults import paused
from cli import failure, strom
from etcd import LIMITS, Ensemble, Etcd, encoded, key_of
from etcd_relay import EtcdRelay, Hold
from harness import expect, poll
from restoring import Tables, restore
from role_cluster import RoleCluster
from server import command
from status_api import await_green, await_issue

OPTIONS = {"default.replication.factor": 3, "log.replica.min-in-sync-replicas-number": 2, "strom.shards": 1}
IMPATIENT = {"strom.etcd.session-timeout": "4s", "strom.etcd.connection-timeout": "3s"}


@pytest.fixture(scope="module")
def ensemble(tmp_path_factory):
    with Ensemble(tmp_path_factory.mktemp("etcd")) as members:
        yield members.start()


@contextlib.contextmanager
def running(directory, store, options=None, servers=3):
    with RoleCluster(directory / "cluster", store, OPTIONS | (options or {})) as cluster:
        cluster.tablets = [cluster.tablet(number) for number in range(servers)]
        cluster.start(*cluster.roles)
        poll(lambda: strom(cluster, "cluster", "status", "--output", "json").count('"id"') >= servers, "a server is missing")
        yield cluster


@contextlib.contextmanager
def killed(*members):
    for member in members:
        member.kill()
    try:
        yield
    finally:
        for member in members:
            member.launch()
        poll(lambda: all(member.serves() for member in members), "a member has not come back", 60)


def frozen(member):
    return paused(member.process)


@contextlib.contextmanager
def constant_ddl(cluster):
    """Yields the names of the databases created so far. No request may fail."""
    created, done = [], threading.Event()

    def create():
        with cluster.coordinator.client(timeout=60) as client:
            while not done.is_set():
                client.create_database(f"d{len(created)}")
                created.append(f"d{len(created)}")

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        creating = pool.submit(create)
        try:
            yield created
        finally:
            done.set()
            creating.result()


def await_more(created, count):
    wanted = len(created) + count
    poll(lambda: len(created) >= wanted, "DDL has stopped", 60)


def databases(role):
    with role.client(timeout=60) as client:
        return sorted(client.databases())


@pytest.mark.parametrize("rounds", [1, pytest.param(5, marks=pytest.mark.full)])
def test_the_leader_of_etcd_fails_during_ddl_and_failovers(tmp_path, ensemble, rounds):
    choice = random.Random(rounds)
    # The servers start on the member that fails first.
    leader = ensemble.leader()
    ensemble.members.sort(key=lambda member: member is not leader)
    with running(tmp_path, ensemble) as cluster:
        tables = Tables(cluster)
        tables.fill()
        with constant_ddl(cluster) as created:
            for fault in (frozen, killed) * rounds:
                await_more(created, choice.randrange(1, 10))
                victim = choice.choice(cluster.tablets)
                with fault(ensemble.leader()):
                    victim.kill()
                    await_more(created, 3)
                    tables.fill()
                cluster.start(victim)
                await_green(cluster)
        assert databases(cluster.tablets[0]) == sorted(["fluss", *created])
        assert "resigned" not in cluster.coordinator.text()
        tables.check()


@pytest.mark.parametrize("part", ["request", "response"])
def test_a_commit_that_is_delayed_past_its_timeout_applies_once(tmp_path, ensemble, part):
    member = ensemble.members[0]
    with EtcdRelay(member.port) as relay, running(tmp_path, ensemble, {"strom.etcd.endpoints": relay.address}, 0) as cluster:
        node = f"{cluster.root}/metadata/databases/late"
        relay.hold = Hold(key_of(node), part)
        strom(cluster, "database", "create", "late")
        assert relay.hold.caught.is_set()
        assert member.call("kv/range", key=key_of(node))["kvs"][0]["version"] == "1"
        strom(cluster, "database", "drop", "late")
        assert relay.hold.release() == (part == "response")
        assert not member.exists(node)
        assert "resigned" not in cluster.coordinator.text()


def is_compacted(member, revision):
    try:
        member.call("kv/range", key=encoded("/"), revision=revision)
    except ConnectionError as error:
        return "compacted" in str(error)
    return False


def test_a_change_is_seen_although_its_history_was_compacted_under_the_watcher(tmp_path, ensemble):
    member, key = ensemble.members[0], "kv.snapshot.interval"
    with EtcdRelay(member.port) as relay, running(tmp_path, ensemble, {"strom.etcd.history-retention": "500ms"}, 0) as cluster:
        tablet = cluster.tablet(0).with_options({"strom.etcd.endpoints": relay.address})
        cluster.start(tablet)
        relay.watches_flow.clear()
        strom(cluster, "cluster", "config", "--set", f"{key}=7min")
        changed = member.revision()
        strom(cluster, "database", "create", "later")
        poll(lambda: is_compacted(member, changed), "the coordinator does not compact", 60)
        assert key not in tablet.text()
        relay.watches_flow.set()
        tablet.wait_for(lambda: key in tablet.text(), "has missed the change")


def test_a_new_server_gets_replicas_before_its_watch_event_arrives(tmp_path, ensemble):
    with EtcdRelay(ensemble.members[0].port) as relay, RoleCluster(tmp_path / "cluster", ensemble) as cluster:
        cluster.start(cluster.coordinator.with_options({"strom.etcd.endpoints": relay.address}))
        relay.watches_flow.clear()
        cluster.start(cluster.tablet(0))
        Tables(cluster).check_and_continue()


def test_a_standby_that_loses_its_place_stands_again(tmp_path, ensemble):
    member = ensemble.members[0]
    with running(tmp_path, ensemble, servers=0) as cluster:
        cluster.start(cluster.make("coordinator", {}))
        queue = f"{cluster.root}:03/coordinators/election"

        def places():
            return member.call("kv/range", key=encoded(f"{queue}/"), range_end=encoded(f"{queue}0"))["kvs"]

        member.call("kv/deleterange", key=max(places(), key=lambda place: int(place["create_revision"]))["key"])
        poll(lambda: len(places()) == 2, "the standby has left the election")


@pytest.mark.full
def test_leaders_serve_without_a_quorum_and_watches_return_with_it(tmp_path, ensemble):
    with running(tmp_path, ensemble, IMPATIENT) as cluster:
        tables = Tables(cluster)
        tables.check()  # No writer has asked for an ID yet.
        with killed(*ensemble.members[1:]):
            expect(failure(cluster, "database", "create", "early", "--timeout", "10s"), "etcd")
            await_issue(cluster.tablets[0], "metadata_store_unavailable")
            poll(lambda: all("session ended" in role.text() for role in cluster.roles), "a session has not ended", 60)
            expect(failure(cluster, "database", "create", "late", "--timeout", "3s"), "etcd")
            tables.check_and_continue()
        await_green(cluster)
        strom(cluster, "database", "create", "late")
        with paused(cluster.tablets[0].process):  # Only a watch shows the end of its session.
            await_issue(cluster, "server_missing")
            tables.check_and_continue()


@pytest.mark.full
def test_a_full_etcd_loses_no_row(tmp_path):
    with Etcd(tmp_path / "etcd", [*LIMITS, "--quota-backend-bytes=4000000"]) as store, running(tmp_path, store) as cluster:
        tables = Tables(cluster)
        tables.check_and_continue()
        with pytest.raises(ConnectionError, match="space exceeded"):
            while True:
                store.call("kv/put", key=encoded("/ballast"), value=encoded(bytes(200_000)))
        expect(failure(cluster, "database", "create", "d", "--timeout", "5s"), "strom metadata compact")
        await_issue(cluster.tablets[0], "metadata_store_full")
        tables.check_and_continue()
        cluster.tablets[1].kill()
        status, _, error = command("metadata", "compact", "-D", f"strom.etcd.endpoints={store.address}")
        assert status == 0, error
        tables.check_and_continue()
        cluster.start(cluster.tablets[1])
        await_green(cluster)
        tables.check()


@pytest.mark.full
def test_an_etcd_that_is_emptied_while_in_use_loses_no_row(tmp_path, ensemble):
    with running(tmp_path, ensemble) as cluster:
        tables = Tables(cluster)
        tables.check_and_continue()
        ensemble.members[0].call("kv/deleterange", key=encoded(f"{cluster.root}:"), range_end=encoded(f"{cluster.root};"))
        await_issue(cluster.tablets[0], "metadata_store_mismatch", "emptied")
        tables.check_and_continue()
        assert not ensemble.members[0].exists(cluster.root)
        for role in cluster.roles:
            role.kill()
        restore(cluster.coordinator)
        cluster.start(*cluster.roles)
        await_green(cluster)
        tables.check_and_continue()

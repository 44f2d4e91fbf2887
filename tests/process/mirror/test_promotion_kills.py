"""A promotion survives a kill of its command, the worker, a leader or the coordinator, and loses no record."""

import contextlib
import os
import signal
import subprocess

import pytest

from harness import poll
from ingest_fixtures import LIMIT_S, worker_pids
from kafka_clients import Clients
from kafka_fixtures import with_kafka_listener
from mirror_fixtures import MIRROR_OPTIONS, QUIET_PERIOD, Mirror
from role_cluster import RoleCluster
from server import BINARY
from stores import SESSION_TIMEOUT, Store

PARTITIONS = 3


@contextlib.contextmanager
def promoting(mirror, *flags):
    """Runs `promote --all` during the block."""
    command = [BINARY, "ingest", "promote", mirror.name, "--all", "--max-wait", f"{LIMIT_S}s", *flags]
    with subprocess.Popen([*command, "--server", f"localhost:{mirror.target.port}"], stdout=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()


def fill(source, topic, value):
    source.produce(topic, [{"value": value, "partition": partition} for partition in range(PARTITIONS)])


def check_promoted(mirror, clients, topic, values, *flags):
    """Repeats the promotion, and writes after its final offsets."""
    assert mirror.promote("--all", *flags)[topic]["final_offsets"] == {str(index): len(values) for index in range(PARTITIONS)}
    clients.produce(topic, [{"value": b"new", "partition": index} for index in range(PARTITIONS)], {"enable.idempotence": True})
    assert [clients.values(topic, index) for index in range(PARTITIONS)] == [[*values, b"new"]] * PARTITIONS


def is_requested(mirror):
    """The quiet period starts again with a request, so a target that was ready no longer is."""
    return not mirror.status()["tables"][0]["mirror"]["ready"]


def test_a_waiting_promotion_outlasts_kills_of_the_worker_and_the_server(old_site, make_site, topic):
    site = make_site({QUIET_PERIOD: "1h"})
    old_site.create(topic, PARTITIONS)
    fill(old_site, topic, b"a")
    mirror = Mirror(site.server, topic).of_topics(old_site, topic)
    mirror.sync()
    with promoting(mirror) as command:
        fill(old_site, topic, b"b")
        mirror.signal_worker(signal.SIGKILL)
        mirror.sync()
        site.server.kill()
        site.server.with_options(MIRROR_OPTIONS).start()
        assert command.wait(2 * LIMIT_S) == 0
    check_promoted(mirror, site, topic, [b"a", b"b"])


@pytest.fixture(scope="module")
def region(tmp_path_factory):
    """Clients of three tablet servers, whose topics have three replicas."""
    directory = tmp_path_factory.mktemp("region")
    options = MIRROR_OPTIONS | {
        QUIET_PERIOD: "1s",
        SESSION_TIMEOUT: "4s",
        "default.replication.factor": 3,
        "log.replica.min-in-sync-replicas-number": 2,
    }
    (directory / "store").mkdir()
    with Store(directory / "store") as store, RoleCluster(directory / "cluster", store, options) as cluster:
        cluster.tablets = [with_kafka_listener(cluster.tablet(server_id)) for server_id in range(3)]
        cluster.start(cluster.coordinator)
        cluster.start(*cluster.tablets)
        clients = Clients(",".join(tablet.kafka_address for tablet in cluster.tablets), cluster)
        clients.await_brokers(3)
        yield clients


def kill(victim, cluster, command):
    if victim == "command":
        command.kill()
    elif victim == "worker":
        for pid in worker_pids(cluster.coordinator.process.pid):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
    else:
        role = cluster.coordinator if victim == "coordinator" else cluster.tablets[0]
        role.kill()
        cluster.start(role)


@pytest.mark.full
@pytest.mark.parametrize("victim", ["command", "worker", "leader", "coordinator"])
@pytest.mark.parametrize("step", ["waiting", "committed", "sealed"])
def test_a_kill_at_each_step_loses_nothing(old_site, region, topic, step, victim):
    """The kill follows the sign of its step as closely as a test can. The simulator covers the moments in between."""
    cluster, table = region.server, f"kafka.{topic}"
    flags = ["--force"] if step == "sealed" else []
    old_site.create(topic, PARTITIONS)
    fill(old_site, topic, b"a")
    with Mirror(cluster, topic).of_topics(old_site, topic) as mirror:
        mirror.sync()
        mirror.wait_for(lambda status: status["tables"][0]["mirror"]["ready"])
        commits = cluster.coordinator.text().count(f"alter table done table={table}")
        with promoting(mirror, *flags) as command:
            if step == "waiting":
                poll(lambda: command.poll() is not None or is_requested(mirror), "no promotion begins", LIMIT_S)
            else:
                poll(lambda: cluster.coordinator.text().count(f"alter table done table={table}") > commits, "no commit", LIMIT_S)
            kill(victim, cluster, command)
            assert command.wait(2 * LIMIT_S) == 0 or victim == "command"
        region.reconnect()
        check_promoted(mirror, region, topic, [b"a"], *flags)

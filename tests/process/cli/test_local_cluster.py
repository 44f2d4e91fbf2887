"""`strom cluster start`: its defaults, the options that it keeps, and the restart of processes that have exited."""

import contextlib
import json
import shutil

import pytest

from cli import failure, run, scan, strom, write
from cluster import Cluster
from harness import expect, find, poll
from status_api import is_green
from stores import STORE

LAKE_TABLE = ["--column", "k INT", "--buckets", 2, "--set", "table.datalake.enabled=true"]


@contextlib.contextmanager
def default_cluster(directory, servers, **options):
    """Not started yet, and without the options by which other tests turn the defaults off."""
    with contextlib.ExitStack() as stack:
        cluster = stack.push(Cluster(directory, servers, **options))
        del cluster.options["default.replication.factor"], cluster.options["strom.lake.tiering"]
        yield cluster


def start_again(cluster, *arguments, status=0):
    """Without the port and the options of the first start."""
    return cluster.strom("cluster", "start", str(cluster.servers), str(cluster.home), *arguments, status=status)


def option(cluster, name, key):
    with cluster.client(name) as client:
        return client.configs()[key][0]


def test_a_new_cluster_has_replicas_and_a_lake_and_restarts_what_is_missing(tmp_path):
    with default_cluster(tmp_path, 3, **{"max.partition.num": "77"}) as cluster:
        cluster.start()
        strom(cluster, "table", "create", "t", *LAKE_TABLE)
        rows = [{"k": k} for k in range(10)]
        write(cluster, "append", "t", rows)
        strom(cluster, "lake", "sync", "t", "--timeout", "100s")
        assert find(cluster.home, "remote/warehouse/**/*.parquet")
        assert cluster.ask("health")["replicas"] == 6

        survivors = {name: cluster.pid(name) for name in (STORE, "coordinator", "tablet-0", "tablet-2")}
        cluster.kill("tablet-1")
        shutil.rmtree(cluster.home / "tablet-1")
        assert sorted(scan(cluster, "t"), key=lambda row: row["k"]) == rows
        expect(start_again(cluster, "-D", "max.partition.num=5", status=1), "with another value of max.partition.num")
        expect(start_again(cluster, "--secure", status=1), "without --secure")
        expect(cluster.strom("cluster", "start", "4", str(cluster.home), status=1), "with 3 tablet servers")
        assert start_again(cluster).startswith("restarted tablet-1\n")
        assert option(cluster, "tablet-1", "max.partition.num") == "77"
        assert survivors == {name: cluster.pid(name) for name in survivors}
        poll(lambda: is_green(cluster), "the cluster is not green", 60)
        expect(start_again(cluster, status=1), "is already running in")


@pytest.mark.full
def test_options_are_kept_unless_the_start_fails(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with default_cluster(tmp_path, 2, **{"max.partition.num": "77", "remote.data.dir": "shared"}) as cluster:
        cluster.start()
        assert option(cluster, "coordinator", "default.replication.factor") == "2"
        cluster.stop()
        monkeypatch.chdir(cluster.home)
        start_again(cluster, "-D", "max.bucket.num=many", status=1)
        start_again(cluster, "-D", "max.partition.num=78")
        cluster.kill(STORE)
        cluster.kill("coordinator")
        assert start_again(cluster).startswith(f"restarted {STORE}, coordinator\n")
        assert option(cluster, "coordinator", "max.partition.num") == "78"
        assert option(cluster, "coordinator", "remote.data.dir") == str(tmp_path / "shared")
        strom(cluster, "table", "create", "t", "--column", "k INT")

        cluster.stop()
        (cluster.home / "options.yaml").unlink()  # as an earlier release leaves the directory
        cluster.options["remote.data.dir"] = str(tmp_path / "shared")
        cluster.start()
        assert option(cluster, "coordinator", "default.replication.factor") == "1"
        assert "the cluster has no lake" in failure(cluster, "table", "create", "lake", *LAKE_TABLE)


def test_the_doctor_misses_a_worker_at_once(make_server):
    server = make_server({"strom.lake.tiering": "external"}).start()
    strom(server, "table", "create", "t", *LAKE_TABLE)
    findings = json.loads(run(server, "doctor", "--output", "json").stdout)["findings"]
    assert [one["level"] for one in findings if "no tiering worker" in one["message"]] == ["warning"]

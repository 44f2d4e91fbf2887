"""Which metadata store a local cluster gets, and moves between the three stores."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess

import pytest

from cli import run, scan, strom, write
from cluster import Cluster
from harness import expect, poll
from members import Members
from roles import Role, ZooKeeper
from server import BINARY, ROOT, command
from status_api import is_green

TABLE = ["--column", "k INT", "--primary-key", "k", "--buckets", 2]


@pytest.fixture
def local(tmp_path):
    """A local cluster that is not started yet."""
    with contextlib.ExitStack() as stack:
        yield stack.push(Cluster(tmp_path, 1))


def start(cluster, *arguments, status=0):
    """Unlike Cluster.start(), this sets no option that selects a store."""
    options = ["--port", str(cluster.port), "-Dstrom.http.listen=", "-Dserver.data-disk.write-limit-ratio=1"]
    return cluster.strom("cluster", "start", str(cluster.servers), str(cluster.home), *options, *arguments, status=status)


def stores_of(cluster):
    return [name for name in ("etcd", "zookeeper") if (cluster.home / name).exists()]


def keys(target):
    return sorted(row["k"] for row in scan(target, "t"))


@contextlib.contextmanager
def without_etcd(cluster, monkeypatch):
    directory = cluster.home.parent / "bin"
    directory.mkdir()
    (directory / "java").symlink_to(shutil.which("java"))
    with monkeypatch.context() as patch:
        patch.setattr(cluster, "binary", shutil.copy(BINARY, directory))
        patch.setenv("PATH", str(directory))
        yield
    shutil.rmtree(directory)


def test_a_new_cluster_gets_etcd_and_keeps_it_when_the_program_or_the_data_is_missing(local, monkeypatch):
    start(local, f"-Dstrom.backup.dir={local.home}/backup")
    strom(local, "table", "create", "t", *TABLE)
    strom(local, "user", "create", "alice", stdin="a-long-password\n")
    strom(local, "backup", "now")
    write(local, "upsert", "t", [{"k": 1}])
    local.stop()
    expect(start(local, "--metadata", "zookeeper", status=1), "keeps its metadata in etcd")
    with without_etcd(local, monkeypatch):
        expect(start(local, status=1), "neither strom-etcd nor etcd")
    shutil.rmtree(local.home / "etcd")
    expect(start(local, "-Dzookeeper.path.root=/other", status=1), "metadata is missing")

    assert start(local, "--metadata-only") == f"etcd://127.0.0.1:{local.port + 2}\n"
    configs = [f"--config={local.home}/{name}" for name in ("coordinator/server.yaml", "options.yaml")]
    expect(local.strom("cluster", "restore", *configs), "etcd at ")
    start(local)
    assert (keys(local), stores_of(local)) == ([1], ["etcd"])
    assert "alice" in strom(local, "user", "list")


@pytest.mark.full
@pytest.mark.parametrize("arguments", [["--metadata=zookeeper"], ["-Dzookeeper.client.session-timeout=5s"], []])
def test_a_cluster_gets_zookeeper_on_request_or_without_etcd_and_keeps_it(local, monkeypatch, arguments):
    with contextlib.nullcontext() if arguments else without_etcd(local, monkeypatch):
        start(local, *arguments)
    local.stop()
    shutil.rmtree(local.home / "zookeeper")
    expect(start(local, "--metadata=etcd", status=1), "keeps its metadata in zookeeper")
    assert start(local, "--metadata-only").startswith("zookeeper://")
    assert stores_of(local) == ["zookeeper"]


@pytest.mark.full
def test_an_existing_etcd_is_secured_with_its_own_authority(local):
    start(local)
    local.stop()
    start(local, "--secure")
    for name, status in [("etcd", 0), ("server", 1)]:
        files = {"ca": "etcd-ca.pem", "certificate": f"{name}.pem", "key": f"{name}.key"}
        options = [f"-Dstrom.etcd.ssl.{kind}.path={local.home}/security/{file}" for kind, file in files.items()]
        local.strom("metadata", "member", "list", f"--config={local.home}/coordinator/server.yaml", *options, status=status)


@pytest.mark.full
def test_the_manual_moves_a_secured_local_cluster(tmp_path, monkeypatch):
    with contextlib.ExitStack() as stack:
        cluster = stack.push(Cluster(tmp_path, 3))
        start(cluster, "--metadata=zookeeper", "--secure")
        monkeypatch.setenv("STROM_PROFILES_FILE", str(cluster.home / "security/profiles"))
        monkeypatch.setenv("PATH", str(pathlib.Path(BINARY).parent), prepend=os.pathsep)
        strom(cluster, "table", "create", "t", *TABLE)
        write(cluster, "upsert", "t", [{"k": 1}])
        cluster.stop()
        [script] = re.findall(r"```sh\n(.*?)```", (ROOT / "docs/operations/metadata-store.md").read_text(), re.S)
        subprocess.run(["bash", "-ec", script], cwd=tmp_path, check=True)
        assert (keys(cluster), stores_of(cluster)) == ([1], ["etcd"])
        refusal = cluster.strom("metadata", "import", cluster.home / "tablet-0/data", tmp_path / "metadata.json", status=1)
        assert "replicas on tablet servers 0, 1, 2" in refusal


@pytest.mark.parametrize(
    "route", [["etcd"], *(pytest.param(one, marks=pytest.mark.full) for one in (["etcd", "zookeeper"], ["zookeeper", "etcd"]))]
)
def test_rows_and_users_survive_moves_from_a_standalone_server_and_back(make_server, tmp_path, route):
    server = make_server({"remote.data.dir": tmp_path / "remote"}).start()
    data, file, written = server.options["data.dir"], tmp_path / "metadata.json", []
    strom(server, "table", "create", "t", *TABLE)

    def check_and_add(target):
        poll(lambda: is_green(target), "the cluster is not green", 60, 0.1)
        assert keys(target) == written
        assert re.findall(r"user(\d)", strom(target, "user", "list")) == [str(k) for k in written]
        written.append(len(written))
        write(target, "upsert", "t", [{"k": written[-1]}])
        strom(target, "user", "create", f"user{written[-1]}", stdin="a-long-password\n")

    check_and_add(server)
    server.stop()
    assert command("metadata", "export", data, file)[0] == 0
    for kind in route:
        with contextlib.ExitStack() as stack:
            if kind == "etcd":
                key, address = "strom.etcd.endpoints", stack.enter_context(Members(tmp_path / kind)).start().endpoints
            else:
                (tmp_path / kind).mkdir()
                key, address = "zookeeper.address", stack.enter_context(ZooKeeper(tmp_path / kind)).address
            store = f"{kind}://{address}"
            coordinator = stack.enter_context(Role(tmp_path / f"{kind}-coordinator", "coordinator", {key: address}))
            options = {key: address, "data.dir": data, "tablet-server.id": 0}
            tablet = stack.enter_context(Role(tmp_path / f"{kind}-tablet", "tablet", options))
            assert "no metadata found" in command("metadata", "export", store, file)[2]

            (tmp_path / "truncated").write_text("".join(file.read_text().splitlines(keepends=True)[:-2]))
            assert command("metadata", "import", store, tmp_path / "truncated")[0] == 0
            assert "has no cluster ID" in tablet.refusal()
            # Together, these two nodes exceed a ZooKeeper transaction.
            sizes = (200_000, 900_000) if kind == "zookeeper" else ()
            with file.open("a") as out:
                out.writelines(json.dumps({"path": f"/large-{n}", "text": "x" * n}) + "\n" for n in sizes)
            assert command("metadata", "import", store, file)[0] == 0
            coordinator.start()
            check_and_add(tablet.start())
            assert "has running servers" in command("metadata", "export", store, file)[2]
            tablet.stop()
            coordinator.stop()
            assert "already has metadata" in command("metadata", "import", store, file)[2]
            assert command("metadata", "export", store, file)[0] == 0
    assert "has moved to another one" in server.refusal()
    assert "does not belong to cluster" in command("metadata", "import", tmp_path, file)[2]
    assert "already has metadata" in command("metadata", "import", data, file)[2]
    shutil.move(f"{data}/metadata.store", tmp_path / "aside")
    assert command("metadata", "import", data, file)[0] == 0
    check_and_add(server.start())


@pytest.mark.full
def test_servers_refuse_the_store_that_the_cluster_has_left_until_a_restore(tmp_path):
    with contextlib.ExitStack() as stack:
        members = stack.enter_context(Members(tmp_path / "etcd", "a")).start("--bootstrap")
        options = {"strom.etcd.endpoints": members.endpoints, "tablet-server.id": 0}
        tablet = stack.enter_context(Role(tmp_path / "tablet", "tablet", options))
        old, new, twin = (
            stack.enter_context(Role(tmp_path / root, "coordinator", {**options, "strom.etcd.root": f"/{root}"}))
            for root in ("strom", "new", "twin")
        )
        old.start()
        poll(lambda: "serves Fluss clients" in old.text(), "the coordinator has not started")
        tablet.start()
        poll(lambda: run(tablet, "table", "create", "t", *TABLE).returncode == 0, "the table was not created")
        write(tablet, "upsert", "t", [{"k": 1}])
        tablet.stop()
        old.stop()
        transfer = [f"etcd://{members.endpoints}", tmp_path / "metadata.json"]
        members.run("export", *transfer)
        for root in ("/new", "/twin"):
            members.run("import", *transfer, "--root", root)

        old.start()  # Nothing records the move yet.
        new.start()
        for server in (tablet, twin):
            assert "has moved to another one" in server.refusal()
        poll(lambda: "has moved to another one" in run(old, "cluster", "health").stdout, "the move is not noticed", 60, 0.5)
        old.stop()
        new.stop()
        assert command("cluster", "restore", *tablet.arguments())[0] == 0
        old.start()
        assert keys(tablet.start()) == [1]
        assert "has moved to another one" in new.refusal()

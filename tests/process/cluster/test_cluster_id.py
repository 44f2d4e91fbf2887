"""Storage of one cluster is never used by another: startup stops, names both IDs and changes nothing."""

import json
import shutil
import subprocess

import pytest

from cli import scan, strom, write
from harness import find, poll
from server import BINARY
from stores import STORE_ROOT

ROWS = [{"k": k} for k in range(10)]


def cluster_id(directory):
    return json.loads((directory / ".strom_cluster").read_text())["cluster_id"]


def files(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file() and "metadata.store" not in path.parts}


def fill(target, *options):
    strom(target, "table", "create", "t", "--column", "k INT", *options)
    write(target, "upsert" if options else "append", "t", ROWS)


def test_a_tablet_server_refuses_to_join_another_cluster(make_cluster, tmp_path):
    home, other = make_cluster(servers=1), make_cluster(servers=1)
    for cluster in (home, other):
        fill(cluster)
        cluster.end("tablet-0")
    data = home.home / "tablet-0/data"
    before = files(data)
    command = [*other.commands["tablet-0"], "-D", f"data.dir={data}"]
    refused = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert refused.returncode == 1
    assert f"{data} belongs to cluster {cluster_id(data)}" in refused.stderr
    assert cluster_id(other.home / "remote") in refused.stderr
    assert files(data) == before
    home.revive("tablet-0")
    assert scan(home, "t") == ROWS


def test_a_coordinator_with_empty_metadata_leaves_the_remote_directory_alone(make_cluster):
    cluster = make_cluster(servers=1)
    cluster.end("coordinator")
    command = [BINARY, "coordinator", "--config", cluster.home / "coordinator/server.yaml", "-D", f"{STORE_ROOT}=/typo"]
    refused = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert refused.returncode == 1
    assert f"belongs to cluster {cluster_id(cluster.home / 'remote')}, but the metadata store has no" in refused.stderr


def test_two_servers_cannot_share_a_remote_directory(make_server, tmp_path):
    options = {"remote.data.dir": str(tmp_path / "remote")}
    make_server(options).start()
    assert f"{tmp_path}/remote belongs to cluster {cluster_id(tmp_path / 'remote')}" in make_server(options).refusal()


def test_a_second_disk_of_another_server_is_refused(make_server):
    first, second = make_server().start(), make_server().start()
    for server in (first, second):
        fill(server)
        server.stop()
    own, foreign = first.directory / "data", second.directory / "data"
    before = files(own) | files(foreign)
    del first.options["data.dir"]
    message = first.with_options({"data.dirs": f"{own},{foreign}"}).refusal()
    assert cluster_id(own) in message
    assert cluster_id(foreign) in message
    assert files(own) | files(foreign) == before


def test_a_corrupt_marker_is_rewritten(server):
    fill(server)
    server.stop()
    marker = server.directory / "data/.strom_cluster"
    intact, identifier = marker.read_text(), cluster_id(marker.parent)
    marker.write_text(intact.replace(identifier, "x" + identifier[1:]))
    server.start()
    assert marker.read_text() == intact
    assert scan(server, "t") == ROWS


def test_no_snapshot_is_written_below_an_empty_mount_point(make_server, tmp_path):
    remote = tmp_path / "remote"
    server = make_server({"remote.data.dir": str(remote), "kv.snapshot.interval": "200ms"}).start()
    server.stop()
    shutil.rmtree(remote)
    server.start()
    fill(server, "--primary-key", "k")
    poll(lambda: any("snapshot failed" in line and "mount" in line for line in server.text().splitlines()), "no failure")
    assert not remote.exists()
    remote.mkdir()
    shutil.copy(server.directory / "data/.strom_cluster", remote)  # the remedy in the message
    poll(lambda: find(remote, "kv/**/_METADATA"), "no snapshot")


@pytest.mark.parametrize("name", [".strom_cluster", ".strom_store_generation"])
def test_a_directory_with_an_unreadable_marker_stays_offline_and_unchanged(make_server, name):
    server = make_server().start()
    fill(server)
    server.stop()
    own, unknown = server.directory / "data", server.directory / "second"
    unknown.mkdir()
    (unknown / name).symlink_to(name)  # Not even root can read a loop.
    del server.options["data.dir"]
    server.with_options({"data.dirs": f"{own},{unknown}"}).start()
    assert f"data directory is offline at startup path={unknown} reason=failed to open {unknown / name}" in server.text()
    assert scan(server, "t") == ROWS
    server.stop()
    assert {path.name for path in unknown.iterdir()} - {".lock"} == {name}
    assert (unknown / name).is_symlink()
    (unknown / name).rename(own / name)
    assert f"failed to open {own / name}" in server.with_options({"data.dirs": own}).refusal()

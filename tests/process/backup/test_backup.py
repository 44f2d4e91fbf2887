"""Executes the cold copy and the export of docs/operations/backup.md."""

import shutil
import subprocess

import pytest

from cli import scan, strom, write
from harness import find, poll
from server import BINARY

SNAPSHOTS = {"kv.snapshot.interval": "200ms"}
COLUMNS = ["--column", "k INT", "--column", "v STRING"]
TABLES = {"events": ("append", []), "orders": ("upsert", ["--primary-key", "k"])}


def rows(first, end):
    return [{"k": k, "v": f"value {k}"} for k in range(first, end)]


def create(target, *options):
    for table, (_, key) in TABLES.items():
        strom(target, "table", "create", table, *COLUMNS, *key, "--buckets", 3, *options)


def fill(target, first, end):
    for table, (command, _) in TABLES.items():
        write(target, command, table, rows(first, end))


def assert_rows(target, end):
    for table in TABLES:
        assert sorted(scan(target, table), key=lambda row: row["k"]) == rows(0, end), table


def archive(directory):
    subprocess.run(["tar", "-C", directory.parent, "-czf", f"{directory}.tar.gz", directory.name], check=True)


def restore(directory):
    directory.rename(f"{directory}.old")
    subprocess.run(["tar", "-C", directory.parent, "-xzf", f"{directory}.tar.gz"], check=True)


def test_standalone_backup_and_restore(make_server):
    server = make_server(SNAPSHOTS).start()
    data = server.directory / "data"
    create(server)
    fill(server, 0, 50)
    poll(lambda: find(data, "remote.data/kv/**/_METADATA"), "no snapshot")
    server.stop()
    archive(data)
    server.start()
    fill(server, 50, 80)
    strom(server, "table", "drop", "events")
    server.stop()
    restore(data)
    server.start()
    assert_rows(server, 50)
    fill(server, 50, 60)
    assert_rows(server, 60)


@pytest.mark.full
def test_cluster_backup_and_restore(make_cluster):
    cluster = make_cluster(SNAPSHOTS)
    create(cluster, "--set", "table.replication.factor=3")
    fill(cluster, 0, 50)
    poll(lambda: find(cluster.home, "remote/kv/**/_METADATA"), "no snapshot")
    cluster.stop()
    archive(cluster.home)
    cluster.start()
    fill(cluster, 50, 80)
    cluster.stop()
    restore(cluster.home)
    cluster.start()
    cluster.wait_until_in_sync()
    assert_rows(cluster, 50)
    fill(cluster, 50, 60)
    assert_rows(cluster, 60)


def test_a_replaced_server_replicates_its_buckets_again(make_cluster):
    cluster = make_cluster(SNAPSHOTS)
    create(cluster, "--set", "table.replication.factor=3")
    fill(cluster, 0, 50)
    cluster.end("tablet-0")
    shutil.rmtree(cluster.home / "tablet-0/data")
    cluster.revive("tablet-0")
    cluster.wait_until_in_sync()
    cluster.end("tablet-1")
    cluster.end("tablet-2")
    assert_rows(cluster, 50)


@pytest.mark.parametrize("table", TABLES)
def test_export_and_import(make_server, tmp_path, table):
    source, target = make_server().start(), make_server().start()
    create(source)
    fill(source, 0, 50)
    with open(tmp_path / "rows.arrow", "wb") as export:
        command = [BINARY, "scan", table, "--output", "arrow", "--server", f"localhost:{source.port}"]
        subprocess.run(command, stdout=export, check=True)
    create(target)
    strom(target, TABLES[table][0], table, tmp_path / "rows.arrow")
    assert sorted(scan(target, table), key=lambda row: row["k"]) == rows(0, 50)

"""Release 0.4 restores a damaged copy, and this release finds the tables whose lakes have the lost changes."""

import subprocess

import pytest

import sql
from cli import run, strom, write
from harness import find, poll
from lake import sync
from released import format4_binary
from restoring import BUSY, COLUMNS, ON_DEMAND, object_of, rows, storage, wait_until_green
from server import BINARY

pytestmark = [pytest.mark.full, pytest.mark.timeout(3600)]

MARKED = "a restore may have left changes only in the lake"
OPTIONS = {**BUSY, **ON_DEMAND, "strom.shards": 1, "log.retention.check-interval": "200ms"}
NO_SNAPSHOTS = {"kv.snapshot.interval": "0s"}


def config_of(server):
    config = server.directory / "site.yaml"
    config.write_text("".join(f"{key}: {value}\n" for key, value in server.options.items() if value != ""))
    return config


def take_damaged_copy(original, vault):
    lake = ["--set", "table.datalake.enabled=true", "--set", "table.datalake.format=iceberg"]
    for name in ("intact", "damaged"):
        strom(original, "table", "create", name, *COLUMNS, "--buckets", 1, "--primary-key", "k", *lake, binary=original.binary)
        for start in (0, 2, 4):
            write(original, "upsert", name, rows(start, start + 2))
            strom(original, "backup", "now")
        sync(original, name)
    strom(original, "backup", "copy", vault, "--config", config_of(original), binary=original.binary)
    object_of(vault, r"/damaged-.*/0+2\.log$").write_bytes(b"corrupt")


def expire_salvaged_segments(server, remote):
    strom(server, "table", "alter", "damaged", "--set", "table.log.ttl=1s")
    for start in (100, 200):
        write(server, "upsert", "damaged", rows(start, start + 100))
    sync(server, "damaged")
    poll(lambda: not find(remote, "**/00000000-0000-4000-8000-*"), "the salvaged segments did not expire")


def restore_with_release_4(make_server, tmp_path, expires):
    vault = tmp_path / "vault"
    original = make_server(OPTIONS | NO_SNAPSHOTS | storage(tmp_path / "prod"))
    server = make_server(OPTIONS | ({} if expires else NO_SNAPSHOTS) | storage(tmp_path / "new", backup=False))
    original.binary = server.binary = format4_binary()
    take_damaged_copy(original.start(), vault)
    original.stop()
    restore = [server.binary, "cluster", "restore", "--config", config_of(server), "--from", vault, "--accept-loss"]
    subprocess.run(restore, check=True, timeout=300)
    wait_until_green(server.start())
    if expires:
        expire_salvaged_segments(server, tmp_path / "new/remote")
    return server


def test_a_table_whose_snapshot_is_damaged_is_marked(make_server, tmp_path):
    server = restore_with_release_4(make_server, tmp_path, expires=True)
    server.stop()
    snapshots = find(tmp_path / "new/remote", "**/damaged-*/**/_METADATA")
    assert snapshots
    for snapshot in snapshots:
        snapshot.write_text("{")
    server.binary = BINARY
    server.start()
    poll(lambda: MARKED in server.text(), "no table was marked")
    assert [line.split("table=")[1] for line in server.text().splitlines() if MARKED in line] == ["fluss.damaged"]


@pytest.mark.parametrize(("expires", "dropped"), [(False, False), (True, False), (False, True)])
def test_queries_by_key_find_what_the_lake_has_kept(make_server, tmp_path, expires, dropped):
    server = restore_with_release_4(make_server, tmp_path, expires)
    if dropped:
        strom(server, "table", "drop", "damaged", binary=server.binary)
    server.stop()

    server.binary = BINARY
    server.start()
    if dropped:
        strom(server, "table", "undrop", "damaged")
        wait_until_green(server)
    else:
        poll(lambda: MARKED in server.text(), "no table was marked")
        wait_until_green(server)
        assert [line.split("table=")[1] for line in server.text().splitlines() if MARKED in line] == ["fluss.damaged"]
    queries = [f"SELECT k FROM {name} WHERE k IN (1, 2, 7) ORDER BY k" for name in ("damaged", "intact")]
    assert [sql.values(server, query) for query in queries] == [[(1,), (2,)]] * 2
    assert "accepted loss" in run(server, "lake", "repair", "fluss.damaged").stdout
    write(server, "upsert", "damaged", rows(2, 4))
    strom(server, "lake", "repair", "fluss.damaged", "--yes")
    server.stop()
    server.start()
    assert sql.values(server, queries[0]) == [(1,), (2,)]
    assert "accepted loss" not in run(server, "lake", "repair", "fluss.damaged").stdout

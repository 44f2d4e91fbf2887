"""The remote log, snapshots, diskless tables, the registry and backups on Azure, GCS, OSS, COS and OBS."""

import hashlib
import shutil

import pytest

from backup_copies import copy, verify
from chaos_faults import paused
from cli import strom
from diskless_site import DISKLESS, wipe
from harness import error_of, find, poll
from registry_api import REGISTRY, Registry, record
from restoring import ON_DEMAND, Tables, restore, try_restore
from role_cluster import RoleCluster
from snapshot_steps import QUICK, ROWS, expect_rows, fill, lose_store, wait_for_snapshot
from status_api import await_green, await_issue, health_issues
from stores import SESSION_TIMEOUT, STORE_ROOT, Store
from tiering import ONE_LOCAL, TIERING, append, assert_whole, local_bases

LIMIT_S = 90
EMULATED, SIMULATED = ["azurite", "fake-gcs"], ["oss", "cos", "obs"]
# Azurite takes milliseconds of CPU time for each request.
CALM = {"remote.log.task-interval-duration": "500ms"}
FIRST_SEGMENT = f"{0:020}.log"


def slow(*values):
    return [pytest.param(value, marks=pytest.mark.full) for value in values]


def with_backups(store, prefix="site"):
    return store.options(f"{prefix}/remote") | {"strom.backup.dir": store.root(f"{prefix}/backup")} | ON_DEMAND | CALM


def tiered_log(server):
    """Returns the ID of a table with 20 batches, most of which only the store has."""
    with server.client() as client:
        table = client.new_table("fluss.log", properties=ONE_LOCAL)
        append(client, table, range(20))
    await_tiering(server)
    return table


def await_tiering(server, table="log"):
    poll(lambda: len(local_bases(server.options["data.dir"], table)) == 1, "the log is not tiered", LIMIT_S)


def expect_log(server, table, count):
    with server.client() as client:
        client.wait_until_served(table, limit_s=LIMIT_S)
        assert_whole(client.read(table), count)


@pytest.mark.parametrize("name", [*EMULATED, "oss", *slow("cos", "obs", "old-s3")])
def test_a_server_is_restored_from_the_store_alone(make_server, make_store, name):
    """The newest rows of the diskless tables and the newest schema came after the last backup."""
    store = make_store(name)
    server = make_server(with_backups(store) | REGISTRY | {"strom.wal.flush-interval": "20ms"}).start()
    replicated, diskless = Tables(server), Tables(server, *DISKLESS, suffix="_diskless")
    replicated.fill()
    diskless.fill()
    Registry(server).register("early", record("a"))
    strom(server, "backup", "now")
    diskless.fill()
    Registry(server).register("late", record("b"))
    schemas = Registry(server).content()
    assert health_issues(server.port) == []
    wipe(server)

    restore(server)
    server.start()
    replicated.check_and_continue()
    diskless.check_and_continue()
    assert Registry(server).content() == schemas
    assert Registry(server).register("new", record("c")) == 3
    assert all(key.startswith(("site/remote/", "site/backup/")) for key in store.objects())


@pytest.mark.full
@pytest.mark.timeout(600)
def test_a_cluster_fails_over_and_is_restored(emulator, tmp_path):
    options = with_backups(emulator) | {SESSION_TIMEOUT: "4s", "log.segment.file-size": "2kb", "kv.snapshot.interval": "2s"}
    (tmp_path / "store").mkdir()
    with Store(tmp_path / "store") as metadata, RoleCluster(tmp_path / "cluster", metadata, options) as cluster:
        tablets = [cluster.tablet(number) for number in range(2)]
        cluster.start(*cluster.roles)
        diskless = Tables(cluster, *DISKLESS, suffix="_diskless")
        replicated = Tables(cluster, "--set", "table.replication.factor=2")
        for _ in range(2):
            replicated.fill()
            diskless.fill()
        wipe(tablets[0])
        diskless.check_and_continue()
        cluster.start(tablets[0])
        await_green(cluster)
        poll(lambda: any(key.endswith("/_METADATA") for key in emulator.objects("site/remote/kv/")), "no snapshot", LIMIT_S)
        replicated.fill()
        strom(cluster, "backup", "now")
        diskless.fill()

        cluster.coordinator.kill()
        for tablet in tablets:
            wipe(tablet)
        for role in cluster.roles:
            role.with_options({STORE_ROOT: "/restored"})
        done = try_restore(cluster.coordinator.options, directory=tmp_path)
        assert done.returncode == 0, done.stderr
        cluster.start(*cluster.roles)
        await_green(cluster)
        replicated.check_and_continue()
        diskless.check_and_continue()


@pytest.mark.full
@pytest.mark.parametrize("name", [*EMULATED, *SIMULATED, "old-s3"])
def test_a_segment_in_several_parts_is_read_after_its_local_file_is_gone(make_server, make_store, name):
    def digest():
        return hashlib.sha256(strom(server, "scan", "bench.rows", "--output", "csv").encode()).digest()

    store = make_store(name)
    server = make_server(store.options() | CALM | {"log.segment.file-size": "18mb"}).start()
    strom(server, "bench", "append", "--bytes", "20mb", "--buckets", 1, "--set", "table.log.arrow.compression.type=none")
    server.wait_for(lambda: "uploaded=1" in server.text(), "did not upload the segment", LIMIT_S)
    [key] = [key for key in store.objects("root/log/") if key.endswith(FIRST_SEGMENT)]
    [local] = find(server.options["data.dir"], f"bench/*/log-0/{FIRST_SEGMENT}")
    assert local.stat().st_size > 16 << 20
    assert hashlib.sha256(store.read(key)).digest() == hashlib.sha256(local.read_bytes()).digest()
    before = digest()
    strom(server, "table", "alter", "bench.rows", "--set", "table.log.tiered.local-segments=1")
    poll(lambda: not local.exists(), "the local segment is left", LIMIT_S)
    assert digest() == before


@pytest.mark.parametrize("name", [*EMULATED, *slow(*SIMULATED)])
def test_lost_local_files_come_back_and_dropped_tables_are_deleted(make_server, make_store, name):
    """The prefix has characters that URLs, XML and JSON escape."""
    store, prefix = make_store(name), "a+b=ü&c/d e"
    server = make_server(store.options(prefix) | QUICK | TIERING | CALM).start()
    log = tiered_log(server)
    server.stop()
    # A kill between the write and the commit of a table's first manifest leaves that empty file, which no drop knows of.
    keyed = fill(server.with_options({"remote.log.task-interval-duration": "0s"}).start())
    lose_store(server)
    expect_rows(server.start(), keyed)
    assert "restored a snapshot" in server.text()
    expect_log(server, log, 20)
    assert store.objects(f"{prefix}/kv/") and store.objects(f"{prefix}/log/")
    for table in ("db.t", "fluss.log"):
        strom(server, "table", "drop", table, "--purge")
    poll(lambda: not store.objects(f"{prefix}/kv/") + store.objects(f"{prefix}/log/"), "objects are left", LIMIT_S, 0.2)


@pytest.mark.full
@pytest.mark.timeout(400)
@pytest.mark.parametrize("name", [*EMULATED, "oss"])
def test_an_outage_loses_nothing(make_server, make_store, name):
    store = make_store(name)
    server = make_server(store.options() | QUICK | TIERING | CALM | {"strom.s3.request-timeout": "5s"}).start()
    log, keyed = tiered_log(server), fill(server)
    store.stop()
    with server.client() as client:
        append(client, log, range(20, 40))
    await_issue(server, "remote_storage_failing")
    lose_store(server)
    server.start().wait_for(lambda: "snapshot is unavailable, retrying" in server.text(), "did not wait for the store", LIMIT_S)
    store.start()
    expect_rows(server, keyed)
    await_tiering(server)
    expect_log(server, log, 40)
    await_green(server)


@pytest.mark.timeout(400)
@pytest.mark.parametrize("name", ["fake-gcs", *slow("azurite", "cos")])
def test_a_missing_bucket_is_an_outage_and_no_loss(make_server, make_store, name):
    """GCS returns the same status for a missing bucket and a missing object. The server is paused while objects move."""
    store = make_store(name)
    server = make_server(store.options() | QUICK | TIERING | CALM).start()
    log, keyed = tiered_log(server), fill(server)
    server.stop()
    saved = {key: store.read(key) for key in store.objects()}
    expect_rows(server.start(), keyed)
    with paused(server.process):
        store.delete_bucket()
    with server.client(timeout=LIMIT_S) as client:
        client.wait_until_served(log)
        append(client, log, range(20, 40))
        assert "create the" in error_of(lambda: client.fetch(log, 0)).message
    await_issue(server, "remote_storage_misconfigured", "create the")
    assert not [code for code in health_issues(server.port) if "lost" in code]

    lose_store(server)
    server.start().wait_for(lambda: "snapshot is unavailable, retrying" in server.text(), "did not wait for the store", LIMIT_S)
    with paused(server.process):
        store.create_bucket()
        for key, content in saved.items():
            store.write(key, content)
    expect_rows(server, keyed)
    await_tiering(server)
    expect_log(server, log, 40)
    await_green(server)


@pytest.mark.full
def test_a_missing_object_is_a_loss(make_server, emulator):
    server = make_server(emulator.options() | TIERING | {"remote.log.task-interval-duration": "200ms"}).start()
    tiered_log(server)
    for key in emulator.objects("root/log/"):
        if key.endswith(".log"):
            emulator.delete(key)
    await_issue(server, "remote_log_lost")


@pytest.mark.full
@pytest.mark.parametrize(("source", "vault", "target"), [("azurite", "fake-gcs", "oss"), ("fake-gcs", "azurite", "obs")])
def test_a_backup_is_copied_to_another_cloud_and_restored_in_a_third(make_server, make_store, tmp_path, source, vault, target):
    def config_file(name, options):
        (tmp_path / name).write_text("".join(f"{key}: {value}\n" for key, value in options.items()))
        return tmp_path / name

    source, vault, target = map(make_store, (source, vault, target))
    location = f"{vault.root('vault')}?config={config_file('vault.yaml', vault.access_options())}"
    server = make_server(with_backups(source) | QUICK | {"kv.snapshot.interval": "1s"}).start()
    tables = Tables(server)
    tables.fill(200)
    poll(lambda: any(key.endswith("/_METADATA") for key in source.objects("site/remote/kv/")), "no snapshot", LIMIT_S, 0.2)
    strom(server, "backup", "now")
    assert copy(server, location, "--config", config_file("source.yaml", with_backups(source)))["files"] > 0
    assert verify(location)[0] == ["ok"]
    wipe(server)
    source.delete_bucket()

    tables.target = make_server(with_backups(target))
    restore(tables.target, "--from", location)
    vault.delete_bucket()
    tables.target.start()
    tables.check_and_continue()


@pytest.mark.full
@pytest.mark.parametrize(("rows", "checkpoints"), [("azurite", "fake-gcs"), ("cos", "azurite"), (None, "fake-gcs")])
def test_the_backup_directory_may_be_in_another_cloud(make_server, make_store, tmp_path, rows, checkpoints):
    remote, other = make_store(rows).options() if rows else {"remote.data.dir": tmp_path / "remote"}, make_store(checkpoints)
    server = make_server(remote | other.access_options() | ON_DEMAND | CALM | {"strom.backup.dir": other.root("backup")}).start()
    tables = Tables(server)
    tables.fill()
    strom(server, "backup", "now")
    assert other.objects("backup/") == other.objects() != []
    wipe(server)
    restore(server)
    server.start()
    tables.check_and_continue()


@pytest.mark.full
@pytest.mark.parametrize("name", [*EMULATED, "oss"])
def test_a_move_from_s3_leaves_the_old_snapshots_behind(make_server, minio, make_store, name):
    store = make_store(name)
    server = make_server(QUICK | CALM | minio.options()).start()
    table = fill(server)
    lose_store(server)
    expect_rows(server.with_options(store.options()).start(), table)
    assert "restored a snapshot" in server.text()
    with server.client() as client:
        wait_for_snapshot(client, table.with_client(client).put(ROWS))
    assert any(key.endswith("/_METADATA") for key in store.objects("root/kv/"))
    lose_store(server)
    minio.kill()
    shutil.rmtree(minio.directory / "data")
    expect_rows(server.start(), table)


@pytest.mark.full
def test_a_dotted_endpoint_gets_virtual_hosts(make_server, make_store, tmp_path, monkeypatch):
    store = make_store("oss")
    (tmp_path / "hosts").write_text("127.0.0.1 localhost oss-cn-hangzhou.localhost strom.oss-cn-hangzhou.localhost\n")
    options = store.options() | {"fs.oss.endpoint": f"http://oss-cn-hangzhou.localhost:{store.port}", "fs.oss.region": ""}
    with monkeypatch.context() as environment:
        environment.setenv("LD_PRELOAD", "libnss_wrapper.so")
        environment.setenv("NSS_WRAPPER_HOSTS", str(tmp_path / "hosts"))
        server = make_server(options | TIERING).start()
    expect_log(server, tiered_log(server), 20)
    assert {request.headers["host"] for request in store.requests} == {f"strom.oss-cn-hangzhou.localhost:{store.port}"}

"""`strom cluster restore` of a cluster whose metadata store was lost or rolled back, with and without its disks."""

import contextlib
import re
import shutil

import pytest

import wire
from cli import run, strom, write
from harness import expect, find, poll
from restoring import (
    BUSY,
    COLUMNS,
    ON_DEMAND,
    Tables,
    change_tables,
    keys,
    refused_restore,
    refused_write,
    restore,
    rows,
    storage,
    unmounted,
    wait_until_green,
)
from role_deployment import deployed
from stores import DEFAULT_ROOT, STORE_ADDRESS

REPLICATED = ["--set", "table.replication.factor=3"]
SAFE = {"log.replica.min-in-sync-replicas-number": "2"}


@pytest.fixture
def deployment(tmp_path):
    with deployed(tmp_path) as cluster:
        yield cluster


def fill_remote_storage(tables, remote):
    manifests = set(find(remote, "log/**/*.manifest"))
    for _ in range(3):
        tables.fill(200)
    poll(lambda: set(find(remote, "log/**/*.manifest")) - manifests and find(remote, "kv/**/_METADATA"), "nothing was uploaded")


def kill_and_restore(deployment):
    deployment.kill()
    sessions = [f"{DEFAULT_ROOT}/coordinators/active", *(f"{DEFAULT_ROOT}/tabletservers/ids/{number}" for number in range(3))]
    poll(lambda: not any(map(deployment.store.exists, sessions)), "a session has not expired")
    restore(deployment.coordinator)
    deployment.start(0, 1, 2)
    wait_until_green(deployment)


@pytest.mark.parametrize("outage", [True, pytest.param(False, marks=pytest.mark.full)])
def test_empty_store_loses_no_row(deployment, tmp_path, outage):
    """One server has missed the last rows, and another has lost its disk. Those two start first.

    The third has stored no high watermark. After an outage of remote storage, no snapshot has the last rows either.
    """
    no_checkpoint = {"log.replica.high-watermark.checkpoint-interval": "1h"}
    deployment.configure({**storage(tmp_path, backup=False), **BUSY, **SAFE, **no_checkpoint})
    deployment.start(0, 1, 2)
    tables = Tables(deployment, *REPLICATED)
    fill_remote_storage(tables, tmp_path / "remote")
    expect(refused_restore(deployment.coordinator), "has running servers")
    with unmounted(tmp_path / "remote") if outage else contextlib.nullcontext():
        deployment.tablets[0].stop()
        tables.fill(2)
        deployment.kill()
    shutil.rmtree(deployment.tablets[1].directory / "data")
    deployment.start_store()
    expect(deployment.tablets[0].refusal(), "strom cluster restore")
    expect(refused_restore(deployment.coordinator, "-D", f"{STORE_ADDRESS}="), "the backup is of a cluster")
    expect(restore(deployment.coordinator)["stderr"], "users, ACLs and dynamic configuration are not restored")
    deployment.start(1)
    deployment.start(2, 0)
    wait_until_green(deployment)
    tables.check_and_continue()


@pytest.mark.full
@pytest.mark.parametrize("backup", [False, True])
@pytest.mark.parametrize("cold_disks", [False, True])
def test_old_copy_of_store(deployment, tmp_path, backup, cold_disks):
    """The operator first tries to start on the copy. Cold disks return to what remote storage has."""
    deployment.configure({**storage(tmp_path, backup), **BUSY, **ON_DEMAND, "kv.snapshot.interval": "100ms"})
    deployment.start(0, 1, 2)
    tables = Tables(deployment, *REPLICATED)
    fill_remote_storage(tables, tmp_path / "remote")
    deployment.stop()
    shutil.copytree(deployment.store_files, tmp_path / "copy")
    for number, tablet in deployment.tablets.items():
        shutil.copytree(tablet.directory / "data", tmp_path / f"cold-{number}")
    deployment.start(0, 1, 2)
    fill_remote_storage(tables, tmp_path / "remote")
    if not cold_disks:  # The copy then takes every log for incomplete.
        cold = [(number, path) for number in range(3) for path in find(tmp_path / f"cold-{number}", "**/orders-*/log-*/*.log")]
        old = [deployment.tablets[n].directory / "data" / path.relative_to(tmp_path / f"cold-{n}") for n, path in cold]
        poll(lambda: not any(path.exists() for path in old), "the old segments were not deleted")
    if cold_disks and not backup:  # nothing else would upload the active segments
        deployment.stop()
        deployment.configure(storage(tmp_path))
        deployment.start(0, 1, 2)
    if cold_disks:
        strom(deployment, "backup", "now")
    deployment.kill()
    deployment.configure({**storage(tmp_path, backup), "kv.snapshot.interval": "1h"})
    deployment.start_store(tmp_path / "copy")
    for number, tablet in deployment.tablets.items() if cold_disks else ():
        shutil.rmtree(tablet.directory / "data")
        shutil.copytree(tmp_path / f"cold-{number}", tablet.directory / "data")
    deployment.start(0, 1, 2)
    refused_write(deployment, "append", tables.log)
    if cold_disks and not backup:  # A leader tries to replace the manifest that the copy names.
        phrases = ("committed a repaired remote log", "older than remote storage")
        poll(lambda: any(phrase in one.text() for one in deployment.tablets.values() for phrase in phrases), "no repair")
    kill_and_restore(deployment)
    tables.check_and_continue()


def test_an_old_copy_of_the_store_cannot_make_followers_truncate(deployment, tmp_path):
    """The copy names a leader that has missed the last rows, and no follower has stored its high watermark."""
    deployment.configure({**storage(tmp_path, backup=False), "log.replica.high-watermark.checkpoint-interval": "1h"})
    deployment.start(0, 1, 2)
    tables = Tables(deployment, *REPLICATED)
    tables.fill()
    deployment.stop()
    shutil.copytree(deployment.store_files, tmp_path / "copy")
    deployment.start(0, 1, 2)
    wait_until_green(deployment)
    deployment.tablets[2].stop()
    tables.fill()
    deployment.kill()
    deployment.start_store(tmp_path / "copy")
    deployment.start(0, 1, 2)
    for number in (0, 1):
        tablet = deployment.tablets[number]
        tablet.wait_for(lambda tablet=tablet: re.search("truncating log|bucket is offline", tablet.text()), "was not ahead", 60)
    kill_and_restore(deployment)
    tables.check_and_continue()


@pytest.mark.full
def test_object_store_alone_restores_onto_other_servers(deployment, minio):
    deployment.configure({**minio.options(), "strom.backup.dir": minio.root("backup"), **BUSY, **SAFE})
    deployment.start(0, 1, 2)
    tables = Tables(deployment, *REPLICATED)
    for _ in range(3):
        tables.fill(200)
    strom(deployment, "backup", "now")
    deployment.kill()
    deployment.tablets.clear()
    deployment.start_store()
    restore(deployment.coordinator, "--dry-run")
    assert not deployment.store.exists(DEFAULT_ROOT)
    restore(deployment.coordinator, "--servers", "5,6")
    deployment.start(5, 6)
    wait_until_green(deployment)
    tables.check_and_continue()
    strom(deployment, "backup", "now")


@pytest.mark.full
def test_backup_fails_while_a_bucket_has_no_leader(deployment, tmp_path):
    deployment.configure({**storage(tmp_path), **ON_DEMAND})
    deployment.start(0, 1)
    tables = Tables(deployment, "--set", "table.replication.factor=1")
    tables.fill()
    deployment.tablets[1].kill()
    done = run(deployment, "backup", "now")
    assert done.returncode == 1
    expect(done.stderr, r"bucket \d of fluss\.\w+ is not backed up")
    deployment.start(1)
    wait_until_green(deployment)
    strom(deployment, "backup", "now")


@pytest.mark.full
def test_tablet_servers_add_the_tables_of_an_outage_that_the_restore_cannot_see(deployment, tmp_path):
    deployment.configure({**storage(tmp_path), **ON_DEMAND})
    deployment.start(0, 1, 2)
    with change_tables(deployment, tmp_path / "remote", "--set", "table.replication.factor=2") as check:
        deployment.kill()
    deployment.start_store()
    restore(deployment.coordinator)
    deployment.start(0, 1, 2)
    check()
    Tables(deployment).check_and_continue()
    strom(deployment, "backup", "now")
    wait_until_green(deployment)


@pytest.mark.full
def test_a_late_server_never_serves_its_log_as_the_table_that_took_its_id(deployment, tmp_path):
    deployment.configure(storage(tmp_path, backup=False))
    deployment.start(0)
    tables = Tables(deployment)
    tables.fill()
    with unmounted(tmp_path / "remote"):
        strom(deployment, "table", "create", "lost", *COLUMNS)
        write(deployment, "append", "lost", rows(0, 1))
        deployment.kill()
    deployment.start_store()
    restore(deployment.coordinator)
    deployment.start(1)
    strom(deployment, "table", "create", "other", *COLUMNS)
    [directory] = re.findall(r"Move (\S+) out of the data directory", deployment.tablets[0].refusal())
    shutil.move(directory, tmp_path / "aside")
    deployment.start(0)
    tables.check()
    assert keys(deployment, "other") == []


@pytest.mark.full
def test_a_leader_without_coordinator_and_metadata_notices_the_fence(deployment, make_server, tmp_path):
    deployment.configure(storage(tmp_path, backup=False))
    deployment.start(0)
    tablet = deployment.tablets[0]
    strom(deployment, "table", "create", "t", *COLUMNS, "--buckets", 1, "--set", "table.log.format=indexed")
    with tablet.client() as client:
        body = wire.produce_body(client.table_id("fluss.t"), wire.indexed_batch([(1, "a")]))
        deployment.coordinator.kill()
        deployment.store.__exit__()
        assert wire.base_offset(client.call(wire.PRODUCE_LOG, body)) == 0
        restore(make_server(storage(tmp_path, backup=False)))
        poll(lambda: "refusing all writes" in tablet.text(), "the fence is not noticed")
        assert b"a newer copy of this cluster" in client.call(wire.PRODUCE_LOG, body)[1][0]

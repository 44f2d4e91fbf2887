"""A clone, or a cluster restored from replicated storage, neither restores nor expires the backup copies of its original."""

import re
import shutil

import pytest

from backup_copies import GatedVault, RunningCopy, copy, verify
from cli import failure, run, strom, write
from copy_restores import config_of, restore_table, take_copy
from harness import expect, find, poll
from restoring import COLUMNS, ON_DEMAND, fingerprint, keys, restore, rows, storage
from s3_relay import RecordingRelay

REFUSAL = "give each cluster its own directory"


def with_table(server):
    strom(server.start(), "table", "create", "t", *COLUMNS, "--buckets", 1)
    write(server, "append", "t", rows(0, 100))
    strom(server, "backup", "now")
    return server


def restored_keys(server, vault, name, *arguments):
    restore_table(server, "t", vault, "--as", name, *arguments)
    return keys(server, name)


@pytest.fixture
def production(make_server, tmp_path):
    """Has 500 rows, of which the directory `replica` has 100."""
    server = with_table(make_server(storage(tmp_path / "production") | ON_DEMAND))
    server.stop()
    shutil.copytree(tmp_path / "production", tmp_path / "replica")
    write(server.start(), "append", "t", rows(100, 500))
    return server


@pytest.fixture
def make_copy(production, make_server, tmp_path):
    def make(name, *arguments):
        shutil.copytree(tmp_path / "replica", tmp_path / name)
        server = make_server(storage(tmp_path / name) | ON_DEMAND)
        restore(server, *arguments)
        write(server.start(), "append", "t", rows(100, 101))
        return server

    return make


def test_a_directory_takes_the_copies_of_only_one_of_them(production, make_copy, tmp_path):
    staging, vault, own = make_copy("staging"), tmp_path / "vault", tmp_path / "own"
    take_copy(production, vault)
    take_copy(staging, own)
    before = fingerprint(vault, own)
    attempt = run(staging, "backup", "copy", vault, "--keep", "0s")
    assert restored_keys(production, vault, "back") == list(range(500))
    expect(attempt.stderr, REFUSAL, "strom cluster restore --take-over")
    expect(failure(make_copy("sibling"), "backup", "copy", own), REFUSAL)
    (own / ".strom_copy").unlink()
    expect(failure(production, "backup", "copy", own), REFUSAL)
    assert fingerprint(vault, own) == before

    # Reading the other's directory is allowed.
    refresh = run(staging, "table", "restore", "t", "--from", vault, "--as", "fresh", "--config", config_of(staging))
    expect(refresh.stderr, "warning: the checkpoint of", str(tmp_path / "production"))
    assert keys(staging, "fresh") == list(range(500))

    production.stop()
    staging.stop()
    restore(staging, "--take-over")
    staging.start()
    for directory in (vault, own):
        strom(staging, "backup", "copy", directory, "--keep", "0s")
        assert len(find(directory, "checkpoints/*")) == 1


def test_a_successor_keeps_its_directories_through_a_restore_from_descriptors(production, make_copy, make_server, tmp_path):
    take_copy(production, tmp_path / "vault")
    production.stop()
    successor = make_copy("successor", "--take-over")
    take_copy(successor, tmp_path / "own")
    successor.stop()
    again = make_server(storage(tmp_path / "successor", backup=False) | ON_DEMAND)
    restore(again)
    again.with_options({"strom.backup.dir": tmp_path / "new-backup"}).start()
    for name in ("vault", "own"):
        take_copy(again, tmp_path / name)
        assert restored_keys(again, tmp_path / name, name) == list(range(101))


def test_scheduled_copies_continue_until_a_lost_original_returns(make_server, tmp_path):
    vault, home = tmp_path / "vault", tmp_path / "production"
    schedule = ON_DEMAND | {"strom.backup.copy.dir": vault}
    production = with_table(make_server(storage(home) | schedule))
    take_copy(production, vault)
    production.stop()
    inherited = set(find(vault, "checkpoints/*.checkpoint"))
    shutil.copytree(home, tmp_path / "standby")
    hidden = home.rename(tmp_path / "hidden")
    standby = make_server(storage(tmp_path / "standby") | schedule)
    expect(restore(standby)["stderr"], "scheduled copies continue")
    write(standby.start(), "append", "t", rows(100, 101))
    poll(lambda: set(find(vault, "checkpoints/*.checkpoint")) > inherited, "no scheduled copy", 90)
    strom(standby, "backup", "copy", vault, "--keep", "0s")
    assert restored_keys(standby, vault, "back") == list(range(101))

    hidden.rename(home)
    assert restored_keys(production.start(), vault, "back") == list(range(100))
    take_copy(production, vault)
    expect(failure(standby, "backup", "copy", vault), REFUSAL)


def test_each_finds_its_own_checkpoints_in_a_directory_that_both_have_written(production, make_copy, make_server, tmp_path):
    """Earlier releases left such directories."""
    staging, vault = make_copy("staging"), tmp_path / "vault"
    take_copy(production, vault)
    time = take_copy(staging, tmp_path / "own")["checkpoint"]
    shutil.copytree(tmp_path / "own", vault, dirs_exist_ok=True, ignore=shutil.ignore_patterns(".strom_copy"))
    assert restored_keys(production, vault, "newest") == list(range(500))
    assert restored_keys(production, vault, "named", "--at", time) == list(range(101))
    plan = restore(make_server(storage(tmp_path / "new")), "--from", vault, "--dry-run")
    expect(plan["stderr"], "warning: the checkpoint of", str(tmp_path / "staging"))
    rebuilt = make_server(storage(tmp_path / "rebuilt"))
    restore(rebuilt, "--from", vault, "--at", re.search("its last is of (.*?), and", plan["stderr"])[1])
    assert keys(rebuilt.start(), "t") == list(range(500))
    for writer, other, count in ((staging, production, 500), (production, staging, 101)):
        expect(run(writer, "backup", "copy", vault, "--keep", "0s").stderr, "does not expire")
        assert restored_keys(other, vault, "spared") == list(range(count))
    expect(failure(staging, "backup", "copy", vault), REFUSAL)
    min(find(vault, "checkpoints/*")).unlink()
    strom(production, "backup", "copy", vault, "--keep", "0s")
    assert len(find(vault, "checkpoints/*")) == 1


def test_a_bucket_of_the_same_name_at_another_endpoint_is_a_copy(make_server, minio, tmp_path):
    options, vault = {"strom.backup.dir": minio.root("backup"), **ON_DEMAND}, tmp_path / "vault"
    server = with_table(make_server(minio.options() | options))
    take_copy(server, vault)
    server.stop()
    restore(server)
    take_copy(server.start(), vault)
    server.stop()
    with RecordingRelay(minio) as relay:
        staging = make_server(relay.options() | options)
        warnings = restore(staging)["stderr"]
        expect(failure(staging.start(), "backup", "copy", vault, "--config", config_of(staging)), REFUSAL)
        expect(warnings, "needs a new directory for its backup copies")
        staging.stop()


def clone_of(server, make_server, tmp_path):
    """Returns a running copy of a server and of its directory `production`, which no restore has touched."""
    server.stop()
    shutil.copytree(tmp_path / "production", tmp_path / "clone")
    clone = make_server(storage(tmp_path / "clone") | ON_DEMAND)
    shutil.copytree(server.options["data.dir"], clone.options["data.dir"], dirs_exist_ok=True)
    server.start()
    return clone.start()


@pytest.mark.parametrize("has_copied", [False, True])
def test_a_clone_neither_expires_nor_replaces_the_checkpoints_of_its_original(production, make_server, tmp_path, has_copied):
    vault = tmp_path / "vault"
    if has_copied:
        take_copy(production, vault)
    clone = clone_of(production, make_server, tmp_path)
    write(production, "append", "t", rows(500, 600))
    take_copy(production, vault)
    expect(run(clone, "backup", "copy", vault, "--keep", "0s").stderr, "does not expire")
    assert restored_keys(production, vault, "back") == list(range(600))
    warning = restore(make_server(storage(tmp_path / "plan")), "--from", vault, "--dry-run")["stderr"]
    rebuilt = make_server(storage(tmp_path / "rebuilt"))
    restore(rebuilt, "--from", vault, "--at", re.search("does not continue that of (.*?), which is of a clone", warning)[1])
    assert keys(rebuilt.start(), "t") == list(range(600))

    # The clone succeeds the original, which then returns against that promise.
    clone.stop()
    restore(clone, "--take-over")
    take_copy(clone.start(), vault)
    assert restored_keys(clone, vault, "own") == list(range(500))
    assert restored_keys(production, vault, "again") == list(range(600))
    strom(clone, "backup", "copy", vault, "--keep", "0s")
    assert len(find(vault, "checkpoints/*")) == 1


def test_a_restore_under_the_same_paths_expires_only_its_own_checkpoints(production, make_server, tmp_path):
    vault, home = tmp_path / "vault", tmp_path / "production"
    take_copy(production, vault)
    production.stop()
    hidden = home.rename(tmp_path / "hidden")
    (tmp_path / "replica").rename(home)
    staging = make_server(storage(home) | ON_DEMAND)
    restore(staging)
    expect(run(staging.start(), "backup", "copy", vault, "--keep", "0s").stderr, "does not expire")
    staging.stop()
    assert len(find(vault, "checkpoints/*")) == 2
    max(find(vault, "checkpoints/*")).unlink()

    shutil.rmtree(home)
    hidden.rename(home)
    for backup in (True, False):  # The second has only the descriptors.
        successor = make_server(storage(home, backup=backup) | ON_DEMAND)
        restore(successor)
        successor.with_options({} if backup else {"strom.backup.dir": tmp_path / "new-backup"}).start()
        strom(successor, "backup", "copy", vault, "--keep", "0s")
        assert len(find(vault, "checkpoints/*")) == 1
        successor.kill()


def test_of_two_clusters_that_copy_at_once_only_one_adds_a_checkpoint(production, make_server, minio, tmp_path):
    clone = clone_of(production, make_server, tmp_path)
    with GatedVault(minio, tmp_path) as gated, GatedVault(minio, clone.directory) as direct:
        held = gated.closed(lambda request: request.method == "PUT" and "/checkpoints/" in request.head)
        with RunningCopy(production, gated.location, tmp_path / "log") as running:
            with held:
                assert gated.stops(running)
                copy(clone, direct.location)
            expect(running.failure(), "during this copy", REFUSAL)
        assert verify(direct.location)[0] == ["ok"]
        copy(production, tmp_path / "own")

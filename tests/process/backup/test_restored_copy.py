"""A cluster that is restored from a copy changes no file of the original. A moved or restored original still cleans up."""

import re
import shutil
import struct
import threading

import pytest

import ddl
from cli import failure, strom, write
from copy_restores import files_naming, on_store
from harness import expect, find, poll
from lake import sync
from restoring import BUSY, COLUMNS, ON_DEMAND, Tables, fingerprint, refused_restore, restore, rows, storage
from s3_relay import RejectingRelay
from server import command
from wire import crc32c

LIMIT_S = 90
CHURN = {**BUSY, **ON_DEMAND, "kv.snapshot.num-retained": 1, "strom.wal.consolidation-interval": "1s"}
CHURN["strom.drop.keep-time"] = "0s"
PROMPT_DELETION = {"strom.backup.interval": "100ms"}
LAKE = ["--set", "table.datalake.enabled=true", "--set", "table.datalake.auto-expire-snapshot=true"]
ONE_SNAPSHOT = ["--set", "paimon.snapshot.num-retained.min=1", "--set", "paimon.snapshot.num-retained.max=1"]


class Sites:
    """The directories of an original and of its copy."""

    def __init__(self, make_server, directory):
        self.make_server, self.original, self.copy = make_server, directory / "prod", directory / "prod-copy"
        self.before = None

    def server(self, directory, options=None, backup=True):
        prompt = PROMPT_DELETION if directory == self.copy else {}
        return self.make_server({**storage(directory, backup), **CHURN, **prompt, **(options or {})})

    def take_copy(self, server):
        strom(server, "backup", "now")
        server.stop()
        shutil.copytree(self.original, self.copy)
        self.before = fingerprint(self.original)

    def assert_original_is_unchanged(self):
        assert fingerprint(self.original) == self.before


@pytest.fixture
def sites(make_server, tmp_path):
    return Sites(make_server, tmp_path)


def snapshots(directory, table="orders"):
    return set(find(directory, f"*/kv/*/{table}-*/**/_METADATA"))


def snapshotted_tables(server, directory, *arguments, suffix=""):
    tables = Tables(server, *arguments, suffix=suffix)
    tables.fill()
    poll(lambda: len({path.parents[1] for path in snapshots(directory, tables.keyed)}) == 2, "no snapshots", LIMIT_S)
    return tables


def drop_all(server, directory):
    """Returns when the files below `directory` are gone, and the server has stopped."""
    strom(server, "database", "drop", "other", "--cascade", "--if-exists")
    for table in ("events", "orders"):
        strom(server, "table", "drop", table)
    patterns = ["*/kv/*/orders-*", "*/log/*/events-*", "*/kv/other/*"]
    poll(lambda: not any(find(directory, pattern) for pattern in patterns), "the dropped tables' files stay", LIMIT_S)
    server.stop()


def forget_locations(directory):
    """Makes the descriptors' index like that of the releases that did not record their directories."""
    index, node = directory / "remote/strom/descriptors/index", b"/strom/locations"
    head, found, tail = index.read_bytes()[:-4].partition(struct.pack("<I", len(node)) + node)
    content = head + tail[4 + struct.unpack_from("<I", tail)[0] :] if found else head
    index.write_bytes(content + struct.pack("<I", crc32c(content)))


@pytest.mark.parametrize("source", ["checkpoint", "descriptors"])
@pytest.mark.parametrize("release", ["current", "earlier"])
def test_retention_and_drops_spare_the_original(sites, source, release):
    server = sites.server(sites.original).start()
    tables = snapshotted_tables(server, sites.original, *(["--set", "table.storage=object"] if release == "current" else []))
    strom(server, "database", "create", "other")
    strom(server, "table", "create", "other.daily", *COLUMNS, "--primary-key", "k,v", "--partition-by", "v", "--buckets", 1)
    write(server, "upsert", "other.daily", [{"k": 1, "v": "a"}, {"k": 1, "v": "b"}])
    poll(lambda: len(snapshots(sites.original, "daily")) == 2, "a partition has no snapshot", LIMIT_S)
    sites.take_copy(server)
    if release == "earlier":
        forget_locations(sites.copy)

    copy = sites.server(sites.copy, backup=source == "checkpoint")
    warnings = restore(copy)["stderr"]
    inherited = snapshots(sites.copy)
    assert command("metadata", "export", copy.directory / "data", copy.directory / "export")[0] == 0
    assert not re.search(rf'{sites.original}/remote(/log|/kv|\\?")', (copy.directory / "export").read_text(errors="replace"))
    tables.target = copy.start()
    tables.check_and_continue()
    strom(copy, "partition", "drop", "other.daily", "v=a", "--purge")
    poll(lambda: inherited.isdisjoint(snapshots(sites.copy)), "the inherited snapshots do not expire", LIMIT_S)
    poll(lambda: not find(sites.copy, "remote/kv/other/*/a-*"), "the partition's files stay", LIMIT_S)
    copy.stop()
    sites.assert_original_is_unchanged()
    expect(warnings, f"changes nothing in {sites.original}/remote")

    shutil.rmtree(copy.directory / "data/metadata.store")
    restore(copy)
    copy.start()
    tables.check()
    drop_all(copy, sites.copy)
    sites.assert_original_is_unchanged()


def test_a_copy_may_not_share_the_directory_of_scheduled_copies(sites, tmp_path):
    vault = tmp_path / "vault"
    sites.take_copy(sites.server(sites.original, {"strom.backup.copy.dir": vault}).start())
    copy = sites.server(sites.copy, {"strom.backup.copy.dir": vault})
    expect(refused_restore(copy), f"also names {vault}, where the original")
    restore(copy.with_options({"strom.backup.copy.dir": tmp_path / "own"}))
    expect(copy.with_options({"strom.backup.copy.dir": vault}).refusal(), f"keeps its files in {vault}")


def test_a_copy_inside_the_original_prefix_of_an_object_store(make_server, minio):
    def objects(prefix):
        return {key: minio.request("GET", f"/{minio.bucket}/{key}")[1] for key in minio.objects(prefix)}

    server = make_server({**minio.options("a/data"), "strom.backup.dir": minio.root("a/backup"), **CHURN}).start()
    tables = Tables(server, "--set", "table.storage=object")
    tables.fill()
    poll(lambda: any(key.endswith("_METADATA") for key in minio.objects("a/data/kv")), "no snapshot", LIMIT_S)
    strom(server, "backup", "now")
    server.stop()
    before, inner = objects("a/"), "a/data/copy/"
    for key, content in before.items():
        assert minio.request("PUT", f"/{minio.bucket}/{inner}{key}", body=content)[0] == 200
    directories = {**minio.options(f"{inner}a/data"), "strom.backup.dir": minio.root(f"{inner}a/backup")}
    copy = make_server({**directories, **CHURN, **PROMPT_DELETION})
    restore(copy)
    tables.target = copy.start()
    tables.check_and_continue()
    strom(copy, "table", "drop", tables.keyed, "--purge")
    poll(lambda: not minio.objects(f"{inner}a/data/kv"), "the copy keeps its snapshots", LIMIT_S)
    strom(copy, "backup", "now")
    copy.stop()
    assert {key: content for key, content in objects("a/").items() if not key.startswith(inner)} == before


RESPONSES = {"deleted": (404, "NoSuchBucket"), "denied": (403, "AccessDenied"), "down": (503, "SlowDown"),
             "elsewhere": (301, "PermanentRedirect"), "silent": (503, "SlowDown")}


@pytest.mark.parametrize("original", [pytest.param(name, marks=[pytest.mark.full] * (name != "denied")) for name in RESPONSES])
def test_a_copied_bucket_needs_nothing_from_the_original(make_server, minio, original):
    def fail(request):
        if not re.search(r"\bprod\b", request.head.split()[1]):
            return None
        refused.append(request.head)
        if original == "silent":
            ended.wait()
        return RESPONSES[original]

    refused, ended = [], threading.Event()
    with RejectingRelay(minio) as relay:
        server = make_server(on_store(relay, "prod") | CHURN).start()
        tables = Tables(server)
        tables.fill()
        poll(lambda: any(key.endswith("_METADATA") for key in minio.objects("prod/data/kv")), "no snapshot", LIMIT_S)
        with server.client() as client:
            ddl.register_producer(client, "job", [client.table_id("fluss.events")])
        strom(server, "backup", "now")
        server.stop()
        for key in minio.objects("prod/"):
            content = minio.request("GET", f"/{minio.bucket}/{key}")[1]
            assert minio.request("PUT", f"/{minio.bucket}/{key.replace('prod', 'copy', 1)}", body=content)[0] == 200
        relay.reject = fail
        copy = make_server(on_store(relay, "copy") | CHURN | PROMPT_DELETION)
        for flags in (["--dry-run"], [], []):
            restore(copy, *flags)
        documents = [key for key in minio.objects("copy/data/kv") if key.endswith("_METADATA")]
        assert documents and not [key for key in documents if b"prod" in minio.request("GET", f"/{minio.bucket}/{key}")[1]]
        tables.target = copy.start()
        tables.check_and_continue()
        strom(copy, "table", "drop", tables.keyed)
        poll(lambda: not minio.objects("copy/data/kv"), "the copy keeps its snapshots", LIMIT_S)
        copy.stop()
        assert refused == []
        # Only a configuration that shares a location makes the restore ask, and no response counts as being in use.
        for key in minio.objects("prod/data/strom/descriptors"):
            content = minio.request("GET", f"/{minio.bucket}/{key}")[1]
            minio.request("PUT", f"/{minio.bucket}/{key.replace('prod', 'bare', 1)}", body=content)
        marker = (copy.directory / "data/.strom_cluster").read_bytes()
        minio.request("PUT", f"/{minio.bucket}/bare/data/.strom_cluster", body=marker)
        shared = {"strom.backup.dir": "", "datalake.paimon.warehouse": minio.root("prod/data/warehouse")}
        expect(refused_restore(make_server(on_store(relay, "bare") | shared)), "also names", "--take-over")
        ended.set()


def test_options_cannot_lead_a_restored_copy_back_to_the_original(sites):
    theirs, ours = further_directories(sites.original), further_directories(sites.copy)
    server = sites.server(sites.original, theirs).start()
    tables = snapshotted_tables(server, sites.original)
    sites.take_copy(server)
    copy = sites.server(sites.copy, ours)
    restore(copy)
    assert files_naming(f"{sites.original}/", sites.copy / "second") == []
    own = dict(copy.options)
    for key, value in (theirs | storage(sites.original)).items():
        expect(copy.with_options(own | {key: value}).refusal(), f"original cluster keeps its files in {value}", "--take-over")
    tables.target = copy.with_options(own).start()
    for key, value in theirs.items():
        expect(failure(copy, "cluster", "config", "--set", f"{key}=file://{value}/"), f"keeps its files in {value}")
    strom(copy, "cluster", "config", "--set", f"remote.data.dirs={sites.copy}/second,{sites.copy}/third")
    tables.check_and_continue()
    strom(copy, "backup", "now")
    copy.stop()
    warehouse = {"datalake.paimon.warehouse": theirs["datalake.paimon.warehouse"]}
    expect(refused_restore(copy.with_options(warehouse)), "--take-over")
    sites.assert_original_is_unchanged()
    restore(copy, "--take-over")
    copy.start().stop()

    shutil.rmtree(sites.original / "remote")
    shutil.copytree(sites.copy / "remote", sites.original / "remote")
    copy.with_options({"remote.data.dir": sites.original / "remote"}).start()
    tables.check_and_continue()


def test_a_copy_that_an_earlier_release_has_restored_spares_the_original(sites):
    """Such a restore rewrote and recorded nothing, like one in place whose files are then moved."""
    server = sites.server(sites.original).start()
    tables = snapshotted_tables(server, sites.original)
    sites.take_copy(server)
    copy = sites.server(sites.original, PROMPT_DELETION)
    restore(copy)
    aside = sites.original.rename(sites.original.with_name("aside"))
    sites.copy.rename(sites.original)
    aside.rename(sites.copy)
    tables.target = copy.with_options(storage(sites.copy)).start()
    tables.check()
    strom(copy, "table", "drop", tables.keyed)
    poll(lambda: not find(sites.copy, "*/kv/*/orders-*"), "the dropped table's files stay", LIMIT_S)
    poll(lambda: "keeping remote files of the original" in copy.text(), "the original is not recognized", LIMIT_S)
    strom(copy, "backup", "now")
    copy.stop()
    sites.assert_original_is_unchanged()


def test_garbage_in_the_checkpoint_spares_the_original(sites):
    server = sites.server(sites.original).start()
    tables = snapshotted_tables(server, sites.original)
    dropped = snapshotted_tables(server, sites.original, suffix="2")
    strom(server, "backup", "now")
    # The original cannot delete anything while it has no marker, so the garbage stays in its metadata.
    marker = sites.original / "remote/.strom_cluster"
    content = marker.read_bytes()
    marker.unlink()
    strom(server, "table", "drop", dropped.keyed)
    queued = f'{sites.original}/remote/kv/fluss/orders2-3"'.encode()
    poll(lambda: any(queued in read_if_present(path) for path in find(sites.original, "backup/*/*")), "no garbage", LIMIT_S)
    server.kill()
    marker.write_bytes(content)
    shutil.copytree(sites.original, sites.copy)
    sites.before = fingerprint(sites.original)
    assert snapshots(sites.original, dropped.keyed)
    copy = sites.server(sites.copy)
    restore(copy)
    tables.target = copy.start()
    tables.check()
    drop_all(copy, sites.copy)
    sites.assert_original_is_unchanged()


def read_if_present(path):
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return b""


def further_directories(directory):
    warehouses = {f"datalake.{name}.warehouse": f"{directory}/{name}" for name in ("paimon", "iceberg")}
    return {"remote.data.dirs": f"{directory}/second", **warehouses}


def test_a_copy_uses_neither_the_directories_nor_the_lake_of_the_original(sites):
    theirs, ours = further_directories(sites.original), further_directories(sites.copy)
    server = sites.server(sites.original).start()
    for key, value in theirs.items():
        strom(server, "cluster", "config", "--set", f"{key}={value}")
    tables = snapshotted_tables(server, sites.original, *LAKE, *ONE_SNAPSHOT)
    strom(server, "table", "create", "ice", *COLUMNS, *LAKE, "--set", "table.datalake.format=iceberg")
    write(server, "append", "ice", rows(0, 3))
    for table in (tables.log, tables.keyed, "ice"):
        sync(server, table)
    sites.take_copy(server)

    for key, value in {**theirs, "strom.backup.dir": f"{sites.original}/backup"}.items():
        expect(refused_restore(sites.server(sites.copy, {**ours, key: f"file://{value}/"})), f"also names {value},")
    expect(refused_restore(sites.server(sites.copy)), "remote.data.dirs lists every remote directory")
    copy = sites.server(sites.copy, ours)
    expect(restore(copy)["stderr"], *(f"dynamic option {key}" for key in theirs))
    tables.target = copy.start()
    tables.check_and_continue()
    for table in (tables.log, tables.keyed):
        sync(copy, table)
    poll(lambda: not find(sites.copy, "paimon/*/events/snapshot/snapshot-1"), "no lake snapshot expires", LIMIT_S)
    write(copy, "append", "ice", rows(3, 4))
    sync(copy, "ice")
    expect(strom(copy, "lake", "repair", "ice"), "needs no repair")
    for table in ("ice", tables.keyed, tables.log):
        strom(copy, "table", "drop", table)
    poll(lambda: not find(sites.copy, "second/log/*/*") + find(sites.copy, "remote/lake/*/*"), "files stay", LIMIT_S)
    copy.stop()
    sites.assert_original_is_unchanged()


def test_a_log_that_was_not_copied_is_not_continued_in_the_original(sites):
    server = sites.server(sites.original).start()
    tables = snapshotted_tables(server, sites.original)
    sites.take_copy(server)
    shutil.rmtree(sites.copy / "remote/log")
    copy = sites.server(sites.copy)
    restore(copy, "--accept-loss")
    tables.target = copy.start()
    for _ in range(2):
        tables.fill(200)
    # The original has these files, but the copy looks only for its own.
    poll(lambda: "bucket=1/b0 reason=fluss.orders bucket 0 has lost offsets" in copy.text(), "the loss is not noticed", LIMIT_S)
    strom(copy, "cluster", "elect", tables.keyed, 0, "--accept-loss")
    poll(lambda: "committed remote log" in copy.text(), "no upload is tried", LIMIT_S)
    drop_all(copy, sites.copy)
    sites.assert_original_is_unchanged()


def test_a_copy_that_cannot_see_the_original_spares_its_other_directories(sites):
    server = sites.server(sites.original).start()
    strom(server, "cluster", "config", "--set", f"remote.data.dirs={sites.original}/second")
    tables = snapshotted_tables(server, sites.original)
    sites.take_copy(server)
    unmounted = (sites.original / "remote").rename(sites.original.parent / "unmounted")
    copy = sites.server(sites.copy, {"remote.data.dirs": f"{sites.copy}/second"})
    restore(copy)
    tables.target = copy.start()
    tables.check_and_continue()
    for table in (tables.keyed, tables.log):
        strom(copy, "table", "drop", table)
    poll(lambda: not find(sites.copy, "second/log/*/*") + find(sites.copy, "second/kv/*/*"), "their files stay", LIMIT_S)
    copy.stop()
    unmounted.rename(sites.original / "remote")
    sites.assert_original_is_unchanged()


def test_a_former_directory_of_the_original_is_not_shared(sites):
    server = sites.server(sites.original, {"remote.data.dirs": f"{sites.original}/second"}).start()
    snapshotted_tables(server, sites.original)
    server.stop()
    sites.take_copy(server.with_options({"remote.data.dirs": f"{sites.original}/third"}).start())
    copy = sites.server(sites.copy, {"remote.data.dirs": f"{sites.copy}/third,{sites.original}/second"})
    expect(refused_restore(copy), f"also names {sites.original}/second,")


@pytest.mark.parametrize("original", ["lost", "retired"])
def test_a_successor_takes_over_the_other_directories(sites, original):
    server = sites.server(sites.original).start()
    strom(server, "cluster", "config", "--set", f"remote.data.dirs={sites.original}/second")
    tables = snapshotted_tables(server, sites.original)
    sites.take_copy(server)
    options = {"strom.backup.dir": f"{sites.original}/backup"}
    if original == "lost":
        shutil.rmtree(sites.original / "remote")
        options["remote.data.dirs"] = f"{sites.original}/second"
    successor = sites.server(sites.copy, options)
    restore(successor, *(["--take-over"] if original == "retired" else []))
    tables.target = successor.start()
    tables.check_and_continue()
    drop_all(successor, sites.original)


@pytest.mark.parametrize("steps", [["move"], ["restore"], ["move", "restore"]], ids="-".join)
def test_a_moved_or_restored_original_deletes_its_files(sites, steps):
    server = sites.server(sites.original, PROMPT_DELETION).start()
    tables = snapshotted_tables(server, sites.original)
    for step in steps:
        strom(server, "backup", "now")
        server.stop()
        if step == "move":
            moved = shutil.copytree(sites.original / "remote", sites.original / "moved")
            server.with_options({"remote.data.dir": str(moved)})
        else:
            shutil.rmtree(server.directory / "data")
            assert restore(server)["stderr"] == ""
        server.start()
        tables.check_and_continue()
    strom(server, "table", "drop", tables.keyed)
    poll(lambda: not find(sites.original, "*/kv/*/orders-*"), "a directory keeps the snapshots", LIMIT_S)

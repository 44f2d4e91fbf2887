"""Lake tables survive a backup copy, a copied bucket and a moved warehouse, for Strom and for other engines.

The original is deleted before the restored tables are read. test_lake_catalog_copies.py covers REST catalogs.
"""

import contextlib
import functools
import json
import pathlib
import random
import shutil
import zlib

import pytest

from cli import failure, scan, strom, write
from harness import contents, expect, find, poll
from lake import FORMATS, create_lake_table, sync, table_location
from other_engine import OtherEngine
from restoring import ON_DEMAND, by_key, fingerprint, refused_restore, restore, rows, storage
from sql_engines import SqlEngine

LIMIT_S = 90
MAINTAINED = {"table.datalake.auto-compaction": "true", "table.datalake.auto-expire-snapshot": "true"}
OWN_OPTIONS = {
    "iceberg": {"iceberg.history.expire.max-snapshot-age-ms": 0, "iceberg.history.expire.min-snapshots-to-keep": 1,
                "iceberg.strom.rewrite-deleted-percent": 90},
    "paimon": {"paimon.snapshot.num-retained.min": 1, "paimon.snapshot.num-retained.max": 1},
}
VECTORS = {"iceberg": {"iceberg.format-version": 3}, "paimon": {"paimon.deletion-vectors.enabled": "true"}}


@pytest.fixture(scope="module")
def engines():
    """Returns a function that takes a lake format or "duckdb"."""
    with contextlib.ExitStack() as stack:
        yield functools.cache(lambda name: stack.enter_context(SqlEngine(name) if name == "duckdb" else OtherEngine(name)))


class Site:
    """A standalone server whose remote storage, backup and warehouse are in one directory."""

    def __init__(self, make_server, directory, options=None):
        self.directory, self.warehouse = directory, directory / "remote/warehouse"
        self.server = make_server({**storage(directory), **ON_DEMAND, **(options or {})})

    def copy_to(self, vault):
        return json.loads(strom(self.server, "backup", "copy", vault, "--output", "json"))

    def count_tables_with_lake_only_rows(self):
        """A repair needs this record to tell that a rollback has lost a dropped partition."""
        strom(self.server, "backup", "now")
        descriptors = contents(self.directory, "remote/strom/descriptors/table-*")
        return sum(b"lake_only_since" in content for content in descriptors.values())

    def lose(self):
        self.server.stop()
        shutil.rmtree(self.directory)


class LakeTable:
    """A table with the partitions `a` and `b`, and the rows that it must have."""

    def __init__(self, site, name, lake_format, keyed, properties=None):
        self.site, self.name, self.format, self.keyed = site, name, lake_format, keyed
        self.rows, self.end, self.extra = {}, 0, {}
        settings = {"table.datalake.format": lake_format, **MAINTAINED, **OWN_OPTIONS[lake_format], **(properties or {})}
        create_lake_table(site.server, name, ["k INT", "v STRING", "p STRING"], "--partition-by", "p", "--buckets", 2,
                          *(["--primary-key", "k,p"] if keyed else []), properties=settings)

    @property
    def location(self):
        return pathlib.Path(table_location(self.format, self.site.warehouse, self.name))

    def change(self):
        """Adds rows. A primary-key table also gets updates and a delete."""
        first = max(self.end - 3, 0) if self.keyed else self.end
        changed = [row | {"p": "ab"[row["k"] % 2]} | self.extra for row in rows(first, self.end + 16, self.end)]
        write(self.site.server, "upsert" if self.keyed else "append", self.name, changed)
        self.rows.update({row["k"]: row for row in changed})
        if self.keyed and self.end:
            gone = self.rows.pop(self.end - 8)
            write(self.site.server, "delete", self.name, [{"k": gone["k"], "p": gone["p"]}])
        self.end += 16
        return self

    def round(self):
        self.change()
        sync(self.site.server, self.name)
        self.await_maintenance()
        return self

    def await_maintenance(self):
        def state():
            return json.loads(strom(self.site.server, "lake", "status", self.name, "--output", "json"))["tables"][0]["state"]

        poll(lambda: state() == "scheduled", "the round does not end", LIMIT_S)

    def leave_a_partition_to_the_lake(self):
        """Afterwards the servers cannot replace what a restore loses."""
        only = [{"k": -1, "v": "only in the lake", "p": "c"} | self.extra]
        write(self.site.server, "upsert" if self.keyed else "append", self.name, only)
        self.round()
        strom(self.site.server, "partition", "drop", self.name, "p=c")
        self.rows[-1] = only[0]
        return self

    def evolve(self):
        """A match by name would show the old values in the new column `w`."""
        strom(self.site.server, "table", "alter", self.name, "--add-column", "w INT")
        self.extra = {"w": 1}
        self.round()
        strom(self.site.server, "table", "alter", self.name, "--rename-column", "w=x")
        strom(self.site.server, "table", "alter", self.name, "--add-column", "w INT")
        self.rows = {k: row | {"x": row.get("w"), "w": None} for k, row in self.rows.items()}
        self.extra = {"x": 2, "w": 3}
        return self

    def check(self, engines):
        expected = by_key(self.rows.values())
        assert by_key(scan(self.site.server, self.name)) == expected
        sync(self.site.server, self.name)
        self.await_maintenance()
        readings = [engines(self.format).ask("read", self.location)]
        if self.format == "iceberg":
            readings.append(engines("duckdb").read(self.location, ", ".join(expected[0])))
        for found in readings:
            assert by_key({column: row[column] for column in expected[0]} for row in found) == expected

    def check_and_continue(self, engines):
        """The table needs no repair, and goes on with tiering and expiry."""
        assert not json.loads(strom(self.site.server, "lake", "repair", self.name, "--output", "json"))["needed"]
        lists = set(find(self.location, "metadata/snap-*") + find(self.location, "manifest/manifest-list-*"))
        self.check(engines)
        self.round().round().check(engines)
        assert lists and not any(path.exists() for path in lists)


def tables_of_both_formats(site, keyed=True):
    return [LakeTable(site, lake_format, lake_format, keyed).round().leave_a_partition_to_the_lake() for lake_format in FORMATS]


def inflated_blocks(avro):
    """The records of an Iceberg manifest or list. Each block follows the file's sync marker and two integers."""
    for block in avro.split(avro[-16:])[1:-1]:
        ends = [i for i, byte in enumerate(block[:20]) if byte < 0x80]
        yield zlib.decompress(block[ends[1] + 1 :], -15)


def assert_not_named(old, warehouse):
    for path, content in contents(warehouse).items():
        parts = inflated_blocks(content) if path.suffix == ".avro" else [content]
        assert not any(f"{old}/".encode() in part for part in parts), path


@pytest.mark.parametrize("keyed", [pytest.param(True, id="keyed"), pytest.param(False, id="log", marks=pytest.mark.full)])
def test_a_cluster_is_restored_from_a_copy(make_server, tmp_path, engines, keyed):
    original, new = Site(make_server, tmp_path / "old"), Site(make_server, tmp_path / "new")
    original.server.start()
    tables = [table.change() for table in tables_of_both_formats(original, keyed)]
    empty = LakeTable(original, "empty", "iceberg", False)
    original.copy_to(tmp_path / "vault")
    assert original.copy_to(tmp_path / "vault")["copied_files"] == 0
    assert not find(original.warehouse, "**/consumer-strom-copy")
    original.lose()

    restore(new.server, "--from", tmp_path / "vault", "--dry-run")
    assert not new.warehouse.exists()
    restore(new.server, "--from", tmp_path / "vault")
    assert_not_named(original.directory, new.warehouse)
    new.server.start()
    for table in tables:
        table.site = new
        table.check_and_continue(engines)
    assert new.count_tables_with_lake_only_rows() == len(tables)
    empty.site = new
    empty.round().check(engines)


@pytest.mark.parametrize(("lake_format", "keyed", "properties"), [
    pytest.param("iceberg", True, VECTORS["iceberg"], id="iceberg-vectors"),
    pytest.param("paimon", True, VECTORS["paimon"], id="paimon-vectors", marks=pytest.mark.full),
    pytest.param("paimon", False, {"table.datalake.table-name": "t"}, id="paimon-named", marks=pytest.mark.full),
    pytest.param("iceberg", False, {"table.datalake.partition-by": "day(__timestamp)", "table.datalake.sort-by": "k"},
                 id="iceberg-time", marks=pytest.mark.full),
])
def test_a_table_is_restored_beside_its_original(make_server, tmp_path, engines, lake_format, keyed, properties):
    site = Site(make_server, tmp_path / "site")
    site.server.start()
    table = LakeTable(site, "t", lake_format, keyed, properties).round().evolve().leave_a_partition_to_the_lake()
    site.copy_to(tmp_path / "vault")
    flags = [*site.server.arguments(), "--from", tmp_path / "vault"]
    strom(site.server, "table", "restore", "t", "--as", "earlier", *flags)
    location = table.location
    strom(site.server, "table", "drop", "t", "--purge")
    assert not find(location, "**/*.parquet")
    table.name = "earlier"
    assert_not_named(location, site.warehouse)
    table.check_and_continue(engines)
    assert site.count_tables_with_lake_only_rows() == 1
    strom(site.server, "sql", "--write", "DELETE FROM earlier WHERE k = -1")
    del table.rows[-1]
    table.check(engines)
    strom(site.server, "table", "drop", "earlier", "--purge")
    assert not find(site.warehouse, "**/*.parquet")


@pytest.mark.full
@pytest.mark.parametrize("lake_format", FORMATS)
def test_a_dropped_table_is_restored_under_its_name(make_server, tmp_path, engines, lake_format):
    site = Site(make_server, tmp_path / "site")
    site.server.start()
    table = LakeTable(site, "t", lake_format, True).round().leave_a_partition_to_the_lake()
    site.copy_to(tmp_path / "vault")
    strom(site.server, "table", "drop", "t")
    strom(site.server, "table", "restore", "t", *site.server.arguments(), "--from", tmp_path / "vault")
    strom(site.server, "table", "purge", "t")
    table.check_and_continue(engines)


@pytest.mark.full
@pytest.mark.parametrize("lake_format", FORMATS)
def test_a_large_file_is_restored_between_buckets(make_server, minio, lake_format):
    """A file of several parts passes from S3 through S3 to S3."""
    original, new = (make_server({**minio.options(f"{name}/data"), "strom.backup.dir": minio.root(f"{name}/backup"), **ON_DEMAND})
                     for name in ("old", "new"))
    flags = [word for key, value in minio.options().items() if key.startswith("s3.") for word in ("-D", f"{key}={value}")]
    create_lake_table(original.start(), "t", ["k INT", "v STRING", "p STRING"], "--partition-by", "p", "--buckets", 1,
                      properties={"table.datalake.format": lake_format})
    generator = random.Random(1)
    written = [{"k": k, "v": generator.randbytes(50_000).hex(), "p": "a"} for k in range(200)]
    write(original, "append", "t", written)
    sync(original, "t")
    strom(original, "partition", "drop", "t", "p=a")
    strom(original, "backup", "copy", minio.root("vault"), *flags)
    original.stop()
    for key in minio.objects("old/"):
        minio.request("DELETE", f"/{minio.bucket}/{key}")
    restore(new, "--from", minio.root("vault"))
    files = [key for key in minio.objects("new/data/warehouse") if key.endswith(".parquet")]
    assert max(len(minio.request("GET", f"/{minio.bucket}/{key}")[1]) for key in files) > 8 << 20
    assert by_key(scan(new.start(), "t", *flags)) == written
    assert not minio.objects("old/")


def copied_bucket(make_server, tmp_path, make_tables, options=None):
    """Returns the site of the copy, and the tables, which are now its own."""
    original, copy = (Site(make_server, tmp_path / name, options) for name in ("old", "new"))
    original.server.start()
    tables = make_tables(original)
    strom(original.server, "backup", "now")
    original.server.stop()
    shutil.move(original.directory, copy.directory)
    for table in tables:
        table.site = copy
    return copy, tables


def test_a_copied_bucket_is_checked_and_relocated(make_server, tmp_path, engines):
    copy, tables = copied_bucket(make_server, tmp_path, tables_of_both_formats)
    for table in tables:
        (file,) = find(table.location, "data/p=c/*/*.parquet") + find(table.location, "p=c/*/data-*")
        aside = file.rename(tmp_path / "aside")
        expect(refused_restore(copy.server, "--dry-run"), f"table fluss.{table.name}", file.name, "--accept-loss")
        aside.rename(file)
    before = fingerprint(copy.warehouse)
    restore(copy.server, "--dry-run")
    assert fingerprint(copy.warehouse) == before

    restore(copy.server)
    assert_not_named(tmp_path / "old", copy.warehouse)
    before = fingerprint(copy.warehouse)
    restore(copy.server)
    assert fingerprint(copy.warehouse) == before
    copy.server.start()
    for table in tables:
        table.check_and_continue(engines)


@pytest.mark.parametrize("version", [2, pytest.param(3, marks=pytest.mark.full)])
def test_a_repair_relocates_a_moved_iceberg_warehouse(make_server, tmp_path, engines, version):
    site = Site(make_server, tmp_path / "site")
    site.server.start()
    table = LakeTable(site, "t", "iceberg", True, {"iceberg.format-version": version}).round().leave_a_partition_to_the_lake()
    site.server.stop()
    old, site.warehouse = site.warehouse, site.warehouse.rename(tmp_path / "moved")
    site.server.with_options({"datalake.iceberg.warehouse": str(site.warehouse)}).start()
    expect(failure(site.server, "lake", "sync", "t"), "was moved or copied", "strom lake repair --yes")
    before = fingerprint(site.warehouse)
    expect(strom(site.server, "lake", "repair", "t"), "rewrite the paths", "Nothing was changed")
    assert fingerprint(site.warehouse) == before
    expect(strom(site.server, "lake", "repair", "t", "--yes"), "relocated fluss.t", "needs no repair")
    assert_not_named(old, site.warehouse)
    table.check_and_continue(engines)


@pytest.mark.full
def test_files_of_another_engine_are_restored_too(make_server, tmp_path, engines):
    site = Site(make_server, tmp_path / "site")
    site.server.start()
    table = LakeTable(site, "t", "iceberg", False).round()
    theirs = {"k": -5, "v": "theirs", "p": "a"}
    engines("iceberg").ask("insert", table.location, rows=[theirs])
    engines("iceberg").ask("delete", table.location, column="k", value=3)
    imported = theirs | {"k": -6}
    engines("iceberg").ask("import", table.location, rows=[imported])
    table.round()
    expected = by_key(engines("iceberg").ask("read", table.location))
    assert [row["k"] for row in expected[:6]] == [-6, -5, 0, 1, 2, 4]
    site.copy_to(tmp_path / "vault")
    site.lose()
    table.site = new = Site(make_server, tmp_path / "new")
    restore(new.server, "--from", tmp_path / "vault")
    assert_not_named(site.directory, new.warehouse)
    assert by_key(engines("iceberg").ask("read", table.location)) == expected


def test_a_shared_lake_table_is_spared_until_it_is_taken_over(make_server, tmp_path):
    shared = {"datalake.paimon.warehouse": str(tmp_path / "lake")}
    copy, (table, _) = copied_bucket(make_server, tmp_path, lambda site: [
        LakeTable(site, "t", "paimon", False).round(), LakeTable(site, "empty", "paimon", False)], shared)
    before = fingerprint(tmp_path / "lake")
    expect(restore(copy.server)["stderr"], "strom lake repair fluss.t --take-over --yes", "fluss.empty")
    assert fingerprint(tmp_path / "lake") == before
    copy.server.start()
    purges = [["table", "drop", name, "--purge"] for name in ("t", "empty")]
    for refused in [*purges, ["sql", "--write", "DELETE FROM t WHERE k = 1"]]:
        expect(failure(copy.server, *refused), "--take-over --yes")
    expect(strom(copy.server, "lake", "repair", "t", "--yes"), "add --take-over --yes")
    assert by_key(scan(copy.server, "t")) == by_key(table.rows.values())
    expect(strom(copy.server, "lake", "repair", "fluss.t", "--take-over", "--yes"), "took over")
    strom(copy.server, "table", "drop", "t", "--purge")
    assert not find(tmp_path / "lake", "**/*.parquet")

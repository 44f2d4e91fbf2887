"""`strom migrate` on lake tables and on the way back. A stopped Strom cluster stands in for Fluss, whose formats it has.

test_migration_guide.py in tests/process/manual has the real Fluss.
"""

import json
import pathlib
import shutil
import subprocess

import pytest

from bare_lake import remove_system_columns
from cli import strom, write
from cluster import Cluster
from lake import FORMATS, create_lake_table, lake_options, sync, table_location
from server import BINARY

DOCUMENT = {"version": 1, "custom_properties": {}, "created_time": 0, "modified_time": 0}


class StoppedLake:
    def __init__(self, cluster, warehouse):
        self.warehouse, self.zookeeper = warehouse, f"localhost:{cluster.store_port}"
        self.options = {"zookeeper.address": self.zookeeper, "remote.data.dir": cluster.home / "remote", "tablet-server.id": 0,
                        "data.dir": cluster.home / "tablet-0/data", "datalake.format": "paimon",
                        "datalake.paimon.warehouse": warehouse, "datalake.iceberg.warehouse": warehouse}

    def report(self, options=None, command=("check",)):
        words = [word for key, value in (self.options | (options or {})).items() for word in ("-D", f"{key}={value}")]
        done = subprocess.run([BINARY, "migrate", *command, *words, "-o", "json"], capture_output=True, text=True, check=False)
        assert done.stdout, done.stderr
        report = json.loads(done.stdout)
        assert done.returncode == (1 if report["errors"] else 0)
        return report

    def location(self, lake_format):
        return self.warehouse / table_location(lake_format, ".", lake_format)

    def metadata(self, command, root, text=None):
        arguments = [BINARY, "metadata", command, f"zookeeper://{self.zookeeper}", "--root", root]
        return subprocess.run(arguments, input=text, capture_output=True, text=True, check=True).stdout

    def store(self, root, nodes):
        lines = [{"kind": "strom metadata", "version": 1}]
        lines += [{"path": path, "text": json.dumps(node)} for path, node in {"/metadata/databases/d": DOCUMENT, **nodes}.items()]
        self.metadata("import", root, "".join(json.dumps(line) + "\n" for line in lines))
        return {"zookeeper.path.root": root}


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    """It has a table of each format, named after it. The Paimon table has the layout of Fluss 1.0."""
    home = tmp_path_factory.mktemp("migrate-lake")
    options = {**lake_options("iceberg", home / "lake"), **lake_options("paimon", home / "lake"), "strom.lake.tiering": "builtin"}
    del options["datalake.format"]
    with Cluster(home, 1, "zookeeper", **options) as cluster:
        stopped = StoppedLake(cluster, home / "lake")
        cluster.end("coordinator")
        cluster.revive("coordinator")  # Its epoch is above 0 now.
        cluster.wait_until_in_sync(60)
        for name in FORMATS:
            create_lake_table(cluster, name, ["k INT"], properties={"table.datalake.format": name})
        remove_system_columns("paimon", stopped.location("paimon"))
        for name in FORMATS * 2:
            write(cluster, "append", name, [{"k": 1}])
            sync(cluster, name)
        strom(cluster, "table", "alter", "paimon", "--add-column", "note STRING")
        stopped.while_running = stopped.report({"datalake.paimon.metastore": "hive"})
        stopped.back_while_running = stopped.report(command=["back"])
        for name in ("tablet-0", "coordinator"):
            cluster.end(name)
        yield stopped


@pytest.fixture
def stopped(original, tmp_path):
    """Restores the warehouse after the test."""
    shutil.copytree(original.warehouse, tmp_path / "saved")
    yield original
    shutil.rmtree(original.warehouse, ignore_errors=True)
    shutil.copytree(tmp_path / "saved", original.warehouse)


def test_an_intact_lake_passes_and_is_not_changed(original):
    def files():
        return {path: path.stat().st_mtime_ns for path in original.warehouse.rglob("*")}

    before = files()
    report = original.report()
    [warning] = report["warnings"]
    assert "the lake table of fluss.paimon lacks __bucket, __offset and __timestamp" in warning
    assert (report["errors"], report["lake_snapshots"], files()) == ([], 2, before)


def test_the_lake_is_checked_while_the_servers_run(original):
    assert "datalake.paimon.metastore 'hive' is not supported" in original.while_running["errors"][-1]


@pytest.mark.parametrize(("key", "value", "reason"), [
    ("paimon.metastore", "hive", "'hive' is not supported"),
    ("iceberg.type", "glue", "'glue'"),
    ("paimon.warehouse", "hdfs:///wh", "hdfs:// is not supported"),
    ("iceberg.warehouse", "wasb://c@a.blob.core.windows.net/wh", "wasb:// is not supported"),
    ("paimon.warehouse", "{}/absent", "does not exist"),
    ("iceberg.warehouse", "{}/absent", "does not exist"),
])
def test_a_wrong_catalog_or_warehouse_is_refused(original, tmp_path, key, value, reason):
    [error] = original.report({f"datalake.{key}": value.format(tmp_path)})["errors"]
    assert f"failed to open the lake of table fluss.{key.partition('.')[0]} " in error and reason in error
    assert not (tmp_path / "absent").exists()


@pytest.mark.full
def test_a_lake_in_another_clouds_store_is_checked(original, make_store):
    """Paimon's paths are relative, so a copy of its files is the same table."""
    store = make_store("oss")
    catalog = store.access_options() | {"warehouse": store.root("wh")}
    options = {f"datalake.paimon.{key}": value for key, value in catalog.items()}
    assert "does not exist" in original.report(options)["errors"][0]
    for file in filter(pathlib.Path.is_file, original.location("paimon").rglob("*")):
        store.write(f"wh/{file.relative_to(original.warehouse)}", file.read_bytes())
    report = original.report(options)
    assert (report["errors"], report["lake_snapshots"]) == ([], 2)


def test_an_unreadable_lake_is_only_a_warning_without_verification(original):
    report = original.report({"datalake.paimon.metastore": "hive", "strom.lake.verify": "false"})
    assert report["errors"] == [] and "'hive' is not supported" in report["warnings"][0]


def test_a_catalog_is_checked_before_any_table_uses_it(original):
    options = original.store("/empty", {})
    assert original.report(options)["warnings"] == []
    report = original.report(options | {"datalake.paimon.warehouse": "hdfs:///wh"})
    assert report["errors"] == [] and "no table can enable the lake" in report["warnings"][0]


@pytest.mark.parametrize(("lake_format", "pattern"), [
    ("paimon", "snapshot/snapshot-[2-9]"), ("paimon", "**/*.parquet"),
    ("iceberg", "metadata/snap-*"), ("iceberg", "**/*.parquet"),
])
def test_a_missing_snapshot_or_file_is_refused(stopped, lake_format, pattern):
    for file in list(stopped.location(lake_format).glob(pattern)):
        file.unlink()
    [error] = stopped.report()["errors"]
    assert f"failed to open the lake of table fluss.{lake_format} " in error


def test_unreadable_data_files_and_missing_offsets_are_refused(stopped, tmp_path):
    for file in stopped.location("iceberg").rglob("*.parquet"):
        file.write_bytes(bytes(file.stat().st_size))
    [offsets] = stopped.options["remote.data.dir"].glob("lake/fluss/paimon-*")
    offsets.rename(tmp_path / "offsets")
    try:
        rows, missing = stopped.report()["errors"]
    finally:
        (tmp_path / "offsets").rename(offsets)
    assert "cannot read the registered snapshot" in rows
    assert "failed to read the offsets of the lake snapshot of fluss.paimon" in missing


@pytest.mark.full
@pytest.mark.needs_minio("signatures")
def test_wrong_credentials_are_refused(original, minio):
    for file in original.location("paimon").rglob("*"):
        if file.is_file():
            minio.request("PUT", f"/{minio.bucket}/lake/{file.relative_to(original.warehouse)}", body=file.read_bytes())
    options = minio.options() | {"remote.data.dir": original.options["remote.data.dir"],
                                 "datalake.paimon.warehouse": minio.root("lake")}
    assert original.report(options)["errors"] == []
    [error] = original.report(options | {"s3.secret-key": "mistaken-secret"})["errors"]
    assert "failed to open the lake of table fluss.paimon " in error and "mistaken-secret" not in error


def test_going_back_resets_the_coordinator_epochs_only_without_errors(original):
    def epochs():
        nodes = map(json.loads, original.metadata("export", "/back").splitlines()[1:])
        return [json.loads(node["text"])["coordinator_epoch"] for node in nodes if node.get("path", "").endswith("leader_isr")]

    assert "stop Strom gracefully" in original.back_while_running["errors"][0]
    assert "reset_buckets" not in original.back_while_running
    original.metadata("import", "/back", original.metadata("export", "/fluss"))
    options = {"zookeeper.path.root": "/back"}
    [error] = original.report(options, ["back"])["errors"]
    assert "table fluss.iceberg is tiered to iceberg, but Fluss needs that format in datalake.format" in error
    assert epochs() == [1, 1]
    lines = original.metadata("export", "/fluss").splitlines(keepends=True)
    disabled = [line.replace('enabled\\":\\"true', 'enabled\\":\\"false') if '/tables/iceberg"' in line else line
                for line in lines]
    original.metadata("import", "/disabled", "".join(disabled))
    options = {"zookeeper.path.root": "/disabled"}
    assert original.report(options, ["check", "--to", "fluss"])["errors"] == []
    assert [original.report(options, ["back"])["reset_buckets"] for _ in range(2)] == [2, 0]
    left = [line for line in original.metadata("export", "/disabled").splitlines(keepends=True) if "store_generation" not in line]
    assert left == [line.replace('coordinator_epoch\\":1', 'coordinator_epoch\\":0') for line in disabled]


@pytest.mark.full
def test_the_way_back_warns_of_a_table_that_a_pipeline_has_written(tmp_path):
    with Cluster(tmp_path, 1, "zookeeper", **{"strom.ingest.promote.quiet-period": "100ms"}) as cluster:
        stopped = StoppedLake(cluster, tmp_path / "lake")
        strom(cluster, "table", "create", "t", "--column", "k INT")
        write(cluster, "append", "t", [{"k": 1}])
        strom(cluster, "ingest", "create", "copy", "--mode", "mirror", "--tables", "fluss.t")
        strom(cluster, "ingest", "sync", "copy")
        strom(cluster, "ingest", "promote", "copy", "--all")
        strom(cluster, "ingest", "drop", "copy")
        for name in ("tablet-0", "coordinator"):
            cluster.end(name)
        [warning] = [text for text in stopped.report(command=["back"])["warnings"] if "ingest pipeline" in text]
        assert "of table copy.t " in warning
        assert not [text for text in stopped.report()["warnings"] if "ingest pipeline" in text]


def table_nodes(name, properties, *schemas, **members):
    """Each schema is a list of column names and types."""
    nodes = {f"/metadata/databases/d/tables/{name}": DOCUMENT | {"bucket_count": 1, "properties": properties} | members}
    for number, columns in enumerate(schemas or [[("k", "INTEGER")]], 1):
        listed = [{"name": name, "data_type": {"type": kind}, "id": place} for place, (name, kind) in enumerate(columns)]
        nodes[f"/metadata/databases/d/tables/{name}/schemas/{number}"] = {"version": 1, "columns": listed, "highest_field_id": 9}
    return nodes


def test_what_fluss_would_misread_prevents_the_way_back(original):
    key = [("k", "INTEGER")]
    refused = {
        "diskless": (table_nodes("diskless", {"table.storage": "object"}), "table.storage=object"),
        "future": (table_nodes("future", {"table.future": "x"}), "table.future=x"),
        "indexed": (table_nodes("indexed", {"table.index.by_k": "k"}), "drop the index"),
        "kept": (table_nodes("kept", {"table.log.local-ttl": "0ms"}), "--unset table.log.local-ttl"),
        "mirror": (table_nodes("mirror", {"table.mirror": "move/1111111111111111"}), "strom ingest promote"),
        "renamed": (table_nodes("renamed", {}, key, [("id", "INTEGER")]), "column k of"),
        "rescaled": (table_nodes("rescaled", {}, bucket_count_epoch=1), "was rescaled"),
        "topic": (table_nodes("topic", {"table.kafka.topic": "topic"}), "is a Kafka topic"),
        "ttl": (table_nodes("ttl", {"table.kv.ttl": "1d"}), "table.kv.ttl=1d"),
        "widened": (table_nodes("widened", {}, key, [("k", "BIGINT")]), "column k of"),
    }
    nodes = table_nodes("fine", {"table.leader.rack": "a", "table.log.ttl": "1d"}, key, [*key, ("v", "STRING")])
    for tables, _ in refused.values():
        nodes |= tables
    for number, node in enumerate(node for node in nodes.values() if "properties" in node):
        node["table_id"] = number
    nodes |= {"/strom/features/future": {}, "/strom/features/kafka-topics": {}, "/strom/ingest/pipelines/move": {}}
    report = original.report(original.store("/features", nodes), ["back"])
    feature, pipeline, *errors = report["errors"]
    assert "unknown feature future" in feature and "strom ingest drop move" in pipeline
    for error, (name, (_, reason)) in zip(errors, refused.items(), strict=True):
        assert f" d.{name} " in error and reason in error, error
    assert report["warnings"] == [
        "Fluss 0.9.1 ignores table.leader.rack, and refuses to alter the options of a table that has it: d.fine"]
    assert "reset_buckets" not in report

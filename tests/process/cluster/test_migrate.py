"""`strom migrate check`. The default tests use a stopped Strom cluster, whose files and metadata have Fluss's formats."""

import json
import pathlib
import shutil
import subprocess
import time

import pytest

from cli import scan, strom, write
from cluster import Cluster
from harness import poll
from lost_logs import create, fill, flip_bit, log_of, remove_segment, segments
from server import BINARY
from tiering import TIERING, append, local_bases, remote_files
from wire import BY_TIME

DOCUMENT = {"version": 1, "custom_properties": {}, "created_time": 0, "modified_time": 0}


def check(*arguments):
    return subprocess.run([BINARY, "migrate", "check", *map(str, arguments)], capture_output=True, text=True, check=False)


class Stopped:
    """A cluster of which only ZooKeeper runs."""

    def __init__(self, cluster):
        self.home = cluster.home
        self.zookeeper = f"localhost:{cluster.port + cluster.servers + 1}"
        self.options = ["-D", f"zookeeper.address={self.zookeeper}", "-D", f"remote.data.dir={self.home / 'remote'}"]

    def data(self, server):
        return self.home / f"tablet-{server}/data"

    def report(self, server, *arguments):
        own = ["-D", f"tablet-server.id={server}", "-D", f"data.dir={self.data(server)}"]
        done = check(*self.options, *own, "--output", "json", *arguments)
        assert done.stdout, done.stderr
        report = json.loads(done.stdout)
        assert done.returncode == (1 if report["errors"] else 0)
        return report

    def errors(self):
        """Of server 0, compared with server 1."""
        saved = self.home / "server-1.json"
        assert self.report(1, "--save", saved)["tables"] > 0
        return "\n".join(self.report(0, "--compare", saved)["errors"])


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    options = TIERING | {"log.segment.file-size": "2kb", "kv.snapshot.interval": "200ms"}
    with Cluster(tmp_path_factory.mktemp("migrate"), 2, "zookeeper", **options) as cluster:
        create(cluster, "t", "--set", "table.replication.factor=2")
        create(cluster, "keyed", "--primary-key", "k", "--set", "table.replication.factor=2")
        create(cluster, "parted", "--partition-by", "v", "--buckets", "2")
        fill(cluster, "t", 0, 160, batches=8)
        fill(cluster, "keyed", 0, 20, "upsert")
        strom(cluster, "partition", "create", "parted", "v=x")
        write(cluster, "append", "parted", [{"k": 1, "v": "x"}])
        stopped = Stopped(cluster)
        poll(lambda: all(local_bases(stopped.data(server), "t")[0] > 0 for server in (0, 1)), "the log is not tiered")
        poll(lambda: "took a snapshot" in cluster.log("tablet-0") + cluster.log("tablet-1"), "there is no snapshot")
        stopped.while_running = stopped.report(0)
        for name in ("tablet-0", "tablet-1", "coordinator"):
            cluster.end(name)
        yield stopped


@pytest.fixture
def stopped(original, tmp_path):
    """Restores the files after the test."""
    directories = [original.data(0), original.data(1), original.home / "remote"]
    for number, directory in enumerate(directories):
        shutil.copytree(directory, tmp_path / str(number))
    yield original
    for number, directory in enumerate(directories):
        shutil.rmtree(directory, ignore_errors=True)
        shutil.copytree(tmp_path / str(number), directory)


def test_intact_cluster_passes_and_is_not_changed(stopped, tmp_path):
    def files():
        roots = (stopped.data(0), stopped.data(1), stopped.home / "remote")
        return {path: path.stat().st_mtime_ns for root in roots for path in root.rglob("*")}

    before = files()
    alone = stopped.report(1, "--save", tmp_path / "1.json")
    assert alone["errors"] == []
    assert "the logs of tablet servers 0 were not checked" in alone["warnings"][0]
    both = stopped.report(0, "--compare", tmp_path / "1.json")
    assert both.pop("remote_segments") > 0
    assert both == {"errors": [], "warnings": [], "tables": 3, "buckets": 4, "logs": 6, "kv_snapshots": 1}
    assert files() == before
    configs = []
    for number, option in enumerate(stopped.options[1::2]):
        (tmp_path / f"{number}.yaml").write_text(option.replace("=", ": ", 1))
        configs += ["--config", tmp_path / f"{number}.yaml"]
    assert "checked tables=3 buckets=4 logs=0 " in check(*configs).stdout


def test_running_servers_are_refused(original):
    coordinator, tablet_servers = original.while_running["errors"]
    assert "a coordinator is running" in coordinator
    assert "tablet servers 0,1 are running" in tablet_servers


def test_unclean_stop_is_refused_and_not_saved(stopped, tmp_path):
    (stopped.data(0) / ".fluss_cleanshutdown").unlink()
    [error] = stopped.report(0, "--save", tmp_path / "0.json")["errors"]
    assert "was not shut down cleanly" in error
    assert not (tmp_path / "0.json").exists()


def test_replicas_that_differ_are_refused(stopped):
    remove_segment(segments(log_of(stopped.data(0), "t"))[-1])
    shutil.rmtree(log_of(stopped.data(0), "keyed"))
    errors = stopped.errors()
    assert "the replicas of bucket 0 of fluss.t differ" in errors
    assert "offset 160 on server 1" in errors
    assert "bucket 0 of fluss.keyed has no readable log on tablet server 0" in errors


def test_replicas_with_different_last_batches_are_refused(stopped, tmp_path):
    saved = tmp_path / "1.json"
    stopped.report(1, "--save", saved)
    document = json.loads(saved.read_text())
    next(log for log in document["logs"] if log["end_offset"] == 160)["last_crc"] ^= 1
    saved.write_text(json.dumps(document))
    [error] = stopped.report(0, "--compare", saved)["errors"]
    assert "with different batches" in error


def test_corrupt_last_segment_is_refused(stopped):
    flip_bit(segments(log_of(stopped.data(0), "t"))[-1])
    assert "failed to read the log of bucket 0 of fluss.t" in stopped.errors()


def test_missing_and_truncated_remote_files_are_refused(stopped):
    segment = remote_files(stopped.home / "remote", "log")[0]
    segment.write_bytes(segment.read_bytes()[:-1])
    for path in (stopped.home / "remote").glob("kv/**/shared/*"):
        path.unlink()
    errors = stopped.errors()
    assert f"{segment} is shorter than" in errors
    assert "failed to read the remote files of bucket 0 of fluss.keyed" in errors


def test_gap_between_the_tiers_is_refused(stopped):
    for path in (stopped.home / "remote").glob("log/fluss/t-*/0/metadata/*.manifest"):
        document = json.loads(path.read_text())
        del document["remote_log_segments"][1]
        path.write_text(json.dumps(document))
    assert "bucket 0 of fluss.t has a gap before offset" in stopped.errors()


def test_moved_remote_directory_passes(stopped, tmp_path):
    moved = (stopped.home / "remote").rename(tmp_path / "moved")
    assert len(stopped.report(0)["errors"]) == 2
    assert stopped.report(0, "-D", f"remote.data.dir={moved}")["errors"] == []


def table_nodes(name, table_id, properties):
    table = DOCUMENT | {"table_id": table_id, "bucket_count": 1, "properties": properties}
    schema = {"version": 1, "columns": [{"name": "k", "data_type": {"type": "INTEGER"}, "id": 0}], "highest_field_id": 0}
    return {f"/metadata/databases/d/tables/{name}": table, f"/metadata/databases/d/tables/{name}/schemas/1": schema}


def test_unsupported_features_are_refused(original):
    lake = {"table.datalake.enabled": "true"}
    nodes = {
        "/metadata/databases/d": DOCUMENT,
        "/fluss-acls/DATABASE/d": {"version": 1, "acls": []},
        "/cluster/rebalance": {"version": 1, "rebalance_id": "r1", "rebalance_status": 1, "rebalance_plan": []},
        **table_nodes("hudi", 1, lake | {"table.datalake.format": "hudi"}),
        **table_nodes("lance", 2, lake | {"table.datalake.format": "lance", "table.datalake.lance.warehouse": "/w"}),
        **table_nodes("plain", 3, {"table.kv.value-layout-version": "1", "table.future": "x"}),
        **table_nodes("tagged", 4, {"table.kv.value-layout-version": "2"}),
    }
    lines = [{"kind": "strom metadata", "version": 1}, *({"path": path, "text": json.dumps(one)} for path, one in nodes.items())]
    command = [BINARY, "metadata", "import", original.zookeeper, "--root", "/other"]
    subprocess.run(command, input="".join(json.dumps(line) + "\n" for line in lines), text=True, check=True)
    report = original.report(0, "-D", "zookeeper.path.root=/other")
    expected = ["1 resources have ACLs", "rebalance r1 has not", "table d.hudi is tiered", "table d.tagged has"]
    assert [error[: len(start)] for error, start in zip(report["errors"], expected, strict=True)] == expected
    assert [warning.split()[1] for warning in report["warnings"]] == ["d.lance", "d.plain"]


def test_bad_input_names_the_option(original, tmp_path):
    (tmp_path / "garbage").write_text('{"kind":"strom migrate logs","version":1,"server_id":1,"logs":[{"table_id":"x"}]}')
    for arguments, message in [
        (["-D", "remote.data.dir=/remote"], "zookeeper.address is not set"),
        ([*original.options, "-D", "zookeeper.path.root=/absent"], "check zookeeper.path.root"),
        ([*original.options, "-D", "authorizer.enabled=true"], "authorizer.enabled"),
        ([*original.options, "--save", tmp_path / "saved"], "tablet-server.id is not set"),
        ([*original.options, "--compare", tmp_path / "garbage"], "invalid member 'table_id'"),
    ]:
        done = check(*arguments)
        assert done.returncode == 1
        assert message in done.stderr
    assert "belongs to tablet server 0, expected 1" in original.report(1, "-D", f"data.dir={original.data(0)}")["errors"][0]


def test_files_as_fluss_leaves_them_load_without_warnings(make_server):
    """Fluss closes a segment without a final entry in its time index, and lets RocksDB write a file LOG."""
    server = make_server({"log.segment.file-size": "4kb", "log.index.interval-size": "2kb"}).start()
    create(server, "keyed", "--primary-key", "k")
    fill(server, "keyed", 0, 20, "upsert")
    with server.client() as client:
        table = client.new_table("fluss.t")
        for number in range(16):
            append(client, table, [number])
            written = time.time()
            poll(lambda written=written: time.time() > written + 0.002, "the clock stands still")
        batches = client.read(table)
    server.stop()
    data = pathlib.Path(server.options["data.dir"])
    larger, small, *_ = sorted(log_of(data, "t").glob("*.timeindex"))
    assert larger.stat().st_size == 24
    larger.write_bytes(larger.read_bytes()[:12])
    for index in (small, small.with_suffix(".index")):
        index.write_bytes(b"")
    next(data.glob("fluss/keyed-*/kv-0/db")).joinpath("LOG").touch()
    with server.start().client() as client:
        client.wait_until_served(table)
        found = [client.offset(table, BY_TIME, timestamp=batch.timestamp) for batch in batches]
    assert found == [batch.base for batch in batches]
    assert len(scan(server, "keyed")) == 20
    assert "rebuilding the KV store of a Fluss server" in server.text()
    assert " warning log " not in server.text() and " warning kv " not in server.text()

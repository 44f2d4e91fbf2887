"""Strom takes over the server.yaml of a Fluss cluster on OSS, and the files that are there."""

import json
import socket
import subprocess
from xml.etree import ElementTree

import pytest

from cli import run, scan, strom, write
from fluss_site import FlussSite
from harness import poll
from identity_mocks import AlibabaSts
from installs import maven_jar
from restoring import COLUMNS, by_key
from secured import start
from server import BINARY
from simulated_store import ACCESS_KEY, SECRET_KEY, SimulatedStore, document
from test_remote_log_clients import ROWS, create_and_fill
from test_stores import await_tiering
from tiering import TIERING, local_bases

SMALL = TIERING | {"log.segment.file-size": "1500b", "remote.log.task-interval-duration": "500ms"}


class OssWithOwnProtocol(SimulatedStore):
    """It also serves Alibaba's SDK, which Fluss uses. That SDK's signature is not verified."""

    def _authorize(self, request, key):
        if not request.headers.get("authorization", "").startswith(
            (f"OSS {ACCESS_KEY}:", f"OSS4-HMAC-SHA256 Credential={ACCESS_KEY}/")
        ):
            super()._authorize(request, key)

    def respond(self, request):
        if "delete" not in request.query:
            return super().respond(request)
        for key in ElementTree.fromstring(request.body).iterfind("Object/Key"):
            self.delete(key.text)
        return document("DeleteResult", "")


@pytest.fixture
def oss(make_store):  # which clears the user's variables
    with OssWithOwnProtocol("oss") as store, AlibabaSts(store) as store.sts:
        store.sts.start()
        yield store.start()


def test_the_options_of_fluss_work_with_keys_in_the_environment(make_server, oss, monkeypatch):
    """Fluss takes them with and without `fs.`, and passes those that it does not know to Hadoop."""
    monkeypatch.setenv("OSS_ACCESS_KEY_ID", ACCESS_KEY)
    monkeypatch.setenv("OSS_ACCESS_KEY_SECRET", SECRET_KEY)
    options = {
        "remote.data.dir": oss.root("path/to/storage/"),
        "oss.endpoint": oss.endpoint,
        "oss.region": "cn-hangzhou",
        "oss.sts.endpoint": oss.sts.endpoint,
        "oss.roleArn": oss.sts.role,
        "fs.oss.credentials.provider": "com.aliyun.oss.common.auth.EnvironmentVariableCredentialsProvider",
        "fs.oss.connection.maximum": 64,
    }
    server = start(make_server(options | SMALL))
    create_and_fill(server)
    await_tiering(server, "t")
    assert scan(server, "t") == ROWS
    assert oss.objects("path/to/storage/log/fluss/t-") and oss.temporary_keys
    assert "unknown" not in server.text()


def migration_report(site):
    command = [BINARY, "migrate", "check", "--config", site.config("tablet-0"), "--output", "json"]
    return json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=False).stdout)


@pytest.mark.full
@pytest.mark.timeout(900)
def test_files_that_fluss_wrote_to_oss_stay_in_place(oss, tmp_path, monkeypatch):
    """Fluss's JVMs resolve no other name than this machine's. Hadoop leaves an empty object for each directory."""
    (tmp_path / "plugins/oss").mkdir(parents=True)
    (tmp_path / "plugins/oss/oss.jar").symlink_to(maven_jar("org.apache.fluss:fluss-fs-oss:0.9.1-incubating"))
    (tmp_path / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")
    monkeypatch.setenv("FLUSS_PLUGINS_DIR", str(tmp_path / "plugins"))
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", f"-Djdk.net.hosts.file={tmp_path / 'hosts'}")
    options = oss.options("fluss") | oss.sts.options() | SMALL | {"kv.snapshot.interval": "2s"}
    with FlussSite(tmp_path / "site", options=options) as site:
        data = site.home / "tablet-0/data"
        site.start("fluss")
        create_and_fill(site)
        strom(site, "table", "create", "keyed", *COLUMNS, "--primary-key", "k", "--buckets", 1)
        write(site, "upsert", "keyed", ROWS)
        poll(lambda: len(local_bases(data, "t")) == 1, "Fluss has not deleted its local segments", 180)
        poll(lambda: any(key.endswith("/_METADATA") for key in oss.objects("fluss/kv/")), "Fluss takes no snapshot", 180)
        site.stop()

        written = {key: oss.read(key) for key in oss.objects()}
        segments = [key for key in written if key.endswith(".log")]
        report = migration_report(site)
        assert report["errors"] == [] and report["remote_segments"] > 0
        assert {key: oss.read(key) for key in oss.objects()} == written
        oss.delete(segments[0])
        assert "failed to read the remote files of bucket 0 of fluss.t" in "".join(migration_report(site)["errors"])
        oss.write(segments[0], written[segments[0]])

        site.start("strom")
        poll(lambda: run(site, "table", "info", "t", "--buckets").returncode == 0, "Strom does not serve the table", 60)
        assert scan(site, "t") == by_key(scan(site, "keyed")) == ROWS
        for first in range(0, len(ROWS), 10):
            write(site, "append", "t", ROWS[first : first + 10])
        poll(lambda: local_bases(data, "t")[0] > len(ROWS), "Strom does not continue the remote log", 60)
        assert scan(site, "t") == ROWS + ROWS
        for table in ("t", "keyed"):
            strom(site, "table", "drop", table, "--purge")
        poll(lambda: not oss.objects("fluss/log/fluss/t-") + oss.objects("fluss/kv/fluss/keyed-"), "objects are left", 90)

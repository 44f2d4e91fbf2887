"""Each finding of `strom doctor`, provoked on a real server."""

import json
import resource
import shutil

import pytest

import wire
from certificates import Authority, start_secured
from cli import failure, run, strom, write
from fake_lake import LAKE, FakeLake, heartbeat, request_sync, take, tier
from harness import expect, poll
from ports import free_port
from status_api import health, status, table_path
from tiering import ONE_LOCAL, TIERING, append

COLUMNS = ["--column", "k INT", "--column", "v STRING"]
FSYNC = {"strom.log.sync-before-ack": "true"}


def findings(target, check, *arguments):
    """The findings of one check, each as `level message remedy`."""
    done = run(target, "doctor", "--output", "json", *arguments)
    found = json.loads(done.stdout)["findings"]
    assert done.returncode == any(one["level"] == "error" for one in found), done.stderr
    assert all(one["remedy"] for one in found)
    return "\n".join(f"{one['level']} {one['message']} {one['remedy']}" for one in found if one["check"] == check)


def test_sound_server_has_no_findings(make_server, tmp_path):
    server = make_server({**FSYNC, "remote.data.dir": tmp_path / "remote", "strom.backup.dir": tmp_path / "backup"}).start()
    strom(server, "table", "create", "t", *COLUMNS, "--primary-key", "k", "--buckets", 4)
    write(server, "upsert", "t", [{"k": number} for number in range(12_000)])
    found = json.loads(run(server, "doctor", "--output", "json").stdout)["findings"]
    assert [one for one in found if one["check"] not in ("disk-space", "file-descriptors")] == []  # those are the machine's


def test_expiring_certificates(make_server, tmp_path):
    old, new = Authority(tmp_path, "old", days=10), Authority(tmp_path, "new")
    live, trusted = old.issue("server", days=3), tmp_path / "trusted.pem"
    trusted.write_text(new.path.read_text() + old.path.read_text())
    options = {**old.server_options(live), "security.ssl.ca.path": str(trusted), "security.ssl.reload.interval": "50ms"}
    server = start_secured(make_server(options))
    found = findings(server, "certificate", "--tls-ca", trusted)
    expect(found, f"warning .* {live.certificate} expires in 2 days", f"warning .* {trusted} expires in 9 days")
    assert len(found.splitlines()) == 2
    renewed = new.issue("server")
    renewed.key.replace(live.key)
    renewed.certificate.replace(live.certificate)
    poll(lambda: findings(server, "certificate", "--tls-ca", trusted) == "", "a CA that is no longer needed is reported")


def test_low_disk_space(make_server):
    server = make_server({"server.data-disk.check-interval": "20ms"}).start()
    disk = shutil.disk_usage(server.directory)
    used = disk.used / (disk.used + disk.free)

    def limit(ratio):
        ratios = [f"server.data-disk.write-{kind}-ratio={min(ratio, 1):.6f}" for kind in ("recover", "limit")]
        strom(server, "cluster", "config", "--set", ratios[0], "--set", ratios[1])

    limit(used + 0.05)
    expect(findings(server, "disk-space"), r"^warning the disk of \S+/data on tablet server 0 is \d+ % full.*writes stop at")
    limit(used / 2)
    poll(lambda: "writes have stopped" in findings(server, "disk-space"), "the write lock is not reported")
    assert (health(server)["status"], health(server)["issues"][0]["code"]) == ("red", "disk_full")


def test_low_file_descriptor_limit(make_server):
    server = make_server()
    server.limits = {resource.RLIMIT_NOFILE: 512}
    server.start()
    expect(findings(server, "file-descriptors"), r"^warning tablet server 0 uses \d+ of its limit of 512 .*LimitNOFILE")
    expect(failure(server, "doctor", "--strict"), r"checks failed: errors=0 warnings=\d")
    expect(strom(server, "doctor"), r"warning \[file-descriptors\] tablet server 0 .*\n    Raise the hard limit to 16384")


def test_s3_settings_without_effect(make_server, minio):
    options = minio.options()
    del options["remote.data.dir"]
    expect(findings(make_server(options).start(), "remote-storage"), "^warning .* has S3 settings, but .* Set remote.data.dir")


def test_deleted_s3_bucket(make_server, minio):
    server = make_server({**minio.options(), **TIERING}).start()
    assert findings(server, "remote-storage") == ""
    for key in minio.objects():
        minio.request("DELETE", f"/{minio.bucket}/{key}")
    assert minio.request("DELETE", f"/{minio.bucket}")[0] == 204
    poll(lambda: "NoSuchBucket" in findings(server, "remote-storage"), "the bucket is not missed")
    expect(findings(server, "remote-storage"), "^error .* Check remote.data.dir against the store")
    assert health(server)["issues"][0]["code"] == "remote_storage_misconfigured"


@pytest.mark.full
@pytest.mark.needs_minio("objects that survive a restart")
def test_store_outage_shows_the_backlog_until_it_ends(make_server, minio):
    server = make_server({**minio.options(), **TIERING, "strom.s3.request-timeout": "1s"}).start()
    minio.kill()
    with server.client() as client:
        append(client, client.new_table("fluss.t", properties=ONE_LOCAL), range(30))
    poll(lambda: health(server)["status"] == "yellow", "the outage is not reported", 120)
    [issue] = health(server)["issues"]
    assert issue["code"] == "remote_storage_failing"
    expect(issue["message"], r"backlog of \d{4,} bytes")
    expect(findings(server, "remote-storage"), "^error .* Restore access to the store")
    minio.start()
    poll(lambda: health(server)["status"] == "green", "health does not recover", 120)


def test_upload_backlog(make_server, tmp_path):
    server = make_server({**TIERING, "remote.log.task-interval-duration": "1h", "remote.data.dir": tmp_path / "remote"}).start()
    with server.client() as client:
        append(client, client.new_table("fluss.t"), range(30))
    assert findings(server, "tiering-lag") == ""
    expect(
        findings(server, "tiering-lag", "--max-upload-backlog", "4kb"), r"^warning fluss.t has an upload backlog of [\d.]+ KiB"
    )


def test_lagging_and_failing_lake_table(make_server, tmp_path):
    server = make_server(FakeLake(tmp_path).options).start()

    def leader():
        return status(server.port, "Bucket", table=table_path("t"), with_leader_status=True)["buckets"][0]["leader_status"]

    with server.client() as client:
        table = client.new_table("fluss.t", properties={**LAKE, "table.datalake.freshness": "100ms"})
        append(client, table, range(5))
        tier(client, table, 1, {0: 4})
        poll(lambda: leader().get("lake_end_offset") == 4, "the leader does not know the lake's offset")
        assert leader()["lake_pending_records"] == 6
        assert findings(server, "tiering-lag") == ""
        poll(lambda: "the lake lacks 6 records of fluss.t" in findings(server, "tiering-lag", "--max-lake-lag", "0s"), "no lag")

        heartbeat(client, failed=[take(client)], reason="the warehouse is read-only")
        assert health(server)["status"] == "yellow"
        expect(findings(server, "health"), "^warning lake tiering of fluss.t is failing: the warehouse is read-only")
        request_sync(client, "fluss.t")
        heartbeat(client, finished=[take(client)])
        assert health(server)["status"] == "green"


def test_unreachable_advertised_address(make_server):
    nowhere = f"127.0.0.1:{free_port()}"
    server = make_server({"advertised.listeners": f"FLUSS://{nowhere}"}).start()
    expect(
        findings(server, "advertised-address"), f"^error tablet server 0 advertises {nowhere}, .* Correct advertised.listeners"
    )


def test_advertised_address_of_another_server(make_server):
    other = make_server({"tablet-server.id": "7"}).start()
    server = make_server({"advertised.listeners": f"FLUSS://localhost:{other.port}"}).start()
    expect(findings(server, "advertised-address"), f"^error .* at localhost:{other.port}: it belongs to cluster")


def test_single_replica_without_fsync(server):
    strom(server, "table", "create", "t", *COLUMNS)
    expect(findings(server, "replication"), r"^warning .* power failure: fluss.t Set strom.log.sync-before-ack")
    strom(server, "cluster", "config", "--set", "log.replica.min-in-sync-replicas-number=2")
    expect(findings(server, "replication"), "^error the minimum ISR of 2 is above the replication factor.*: fluss.t")
    assert (health(server)["status"], health(server)["issues"][0]["code"]) == ("red", "under_min_isr_buckets")
    expect(findings(server, "health"), "^error 1 bucket has fewer in-sync replicas than the minimum ISR of 2.*: fluss.t bucket 0")


def test_bucket_counts_and_skew(server):
    strom(server, "table", "create", "hot", *COLUMNS, "--bucket-by", "v", "--buckets", 4)
    write(server, "append", "hot", [{"k": number, "v": "same" if number % 10 else str(number)} for number in range(12_000)])
    expect(findings(server, "bucket-skew"), r"^warning bucket \d of fluss.hot has 1\d{4} rows, and the other buckets have \d{3} ")
    expect(
        findings(server, "too-few-buckets", "--max-bucket-size", "1kb"), "^warning a bucket is larger than 1.0 KiB.*: fluss.hot"
    )
    expect(findings(server, "too-many-buckets", "--max-replicas", 3), "^warning tablet server 0 holds 4 replicas, more than 3")
    assert findings(server, "too-few-buckets") + findings(server, "too-many-buckets") == ""
    assert "--max-bucket-size" in failure(server, "doctor", "--max-bucket-size", "large")


@pytest.mark.full
def test_many_tiny_buckets(server):
    strom(server, "table", "create", "t", *COLUMNS, "--buckets", 1000)
    expect(findings(server, "too-many-buckets"), "^warning tables have 1000 or more buckets .*: fluss.t")


def test_clients_with_known_faults(server):
    without_format = ("--set", "table.kv.format-version=2")
    strom(server, "table", "create", "keyed", *COLUMNS, "--primary-key", "k", "--buckets", 2, *without_format)
    strom(server, "table", "create", "rows", *COLUMNS, "--set", "table.log.format=INDEXED")
    for lake in ("paimon", "iceberg"):
        layout = ["--primary-key", "k", "--buckets", 2, "--set", f"table.datalake.format={lake}"]
        strom(server, "table", "create", lake, *COLUMNS, *layout)

    def connect(name, version):
        with server.client() as client:
            client.call(wire.API_VERSIONS, wire.text(1, name) + wire.text(2, version))

    connect("fluss-rust", "1.0.1")
    assert findings(server, "client-version") == ""
    connect("fluss-rust", "1.0.0")  # as pyfluss 1.0.0 names itself
    connect("fluss", "0.1.0")  # as every Java client does
    expect(
        findings(server, "client-version"),
        "warning a Python or Rust client 1.0.0 .*: fluss.keyed ",
        "note a Java .*: fluss.rows ",
    )
    assert not any(f"fluss.{lake}" in findings(server, "client-version") for lake in ("paimon", "iceberg"))


@pytest.mark.full
def test_cluster_with_risky_replication_and_an_unshared_directory(make_cluster):
    cluster = make_cluster(TIERING, servers=2)
    cluster.end("tablet-1")
    strom(cluster, "table", "create", "single", *COLUMNS, "--buckets", 10)
    cluster.commands["tablet-1"] += ["-D", f"remote.data.dir={cluster.home / 'unshared'}"]
    (cluster.home / "remote/strom/servers/1").unlink()
    cluster.revive("tablet-1")
    poll(lambda: [one["code"] for one in health(cluster)["issues"]] == ["remote_storage_unshared"] * 2, "health does not say so")
    strom(cluster, "table", "create", "double", *COLUMNS, "--set", "table.replication.factor=2")

    expect(
        findings(cluster, "remote-storage"),
        "not shared with tablet servers 1.* Mount the same storage",
        "use different remote storage",
    )
    expect(findings(cluster, "replication"), "lose their rows with one disk: fluss.single ", "minimum ISR is 1.*: fluss.double ")
    expect(findings(cluster, "bucket-skew"), r"tablet server 0 leads 1\d buckets .* `strom cluster rebalance`")
    cluster.end("tablet-0")
    poll(lambda: "is missing" in findings(cluster, "health"), "the server is not missed")
    expect(findings(cluster, "health"), "^error 10 buckets have no active leader")

"""Clusters whose servers use TLS and log in to each other."""

import json
import pathlib
import stat
import types

import pytest

import cli
from certificates import Authority
from cluster import Cluster
from harness import poll
from local_proxy import Proxy
from ports import free_ports
from roles import ZooKeeper
from secured import SecuredCluster
from status_api import is_green

TABLE = ["table", "create", "events", "--column", "a INT", "--buckets", "3", "--set", "table.replication.factor=3"]


def numbers(target, *flags):
    return sorted(row["a"] for row in cli.scan(target, "events", *flags))


def append(target, values, *flags):
    rows = "".join(json.dumps({"a": value}) + "\n" for value in values)
    cli.strom(target, "append", "events", "--format", "json", *flags, stdin=rows)


def test_a_secured_local_cluster_fails_over_and_the_proxy_follows_a_server_that_moves(tmp_path, monkeypatch):
    with SecuredCluster(tmp_path, 3, s3__secret__key="given-secret") as cluster:
        security = cluster.home / "security"
        assert "requires TLS" in cli.failure(cluster, "table", "list")
        assert "Log in with --user" in cli.failure(cluster, "table", "list", "--tls-ca", security / "ca.pem")

        secrets = [file.read_text().strip() for file in security.glob("*.password")] + ["given-secret"]
        for name in ["coordinator", *cluster.tablet_servers()]:
            visible = pathlib.Path(f"/proc/{cluster.pid(name)}/cmdline").read_text() + cluster.log(name)
            assert not [secret for secret in secrets if secret in visible]
            assert stat.S_IMODE((cluster.home / name / "server.yaml").stat().st_mode) == 0o600
        for name in [cluster.store, "tablet-0/data"]:
            assert not (cluster.home / name).stat().st_mode & stat.S_IRWXO

        monkeypatch.setenv("STROM_PROFILES_FILE", str(security / "profiles"))
        cli.strom(cluster, *TABLE)
        login = ["--user", "admin", "--password-file", security / "admin.password"]
        with Proxy(tmp_path, cluster.port) as proxy:
            append(proxy, range(100), *login)
            cluster.kill("tablet-0")
            append(proxy, range(100, 200), *login)
            cluster.revive("tablet-0", port=free_ports(1))
            poll(lambda: is_green(cluster), "the server has not caught up", 60)
            cluster.end("tablet-1")
            cluster.end("tablet-2")
            assert numbers(proxy, *login) == numbers(cluster) == list(range(200))
            assert f"route added server=localhost:{cluster.port_of('tablet-0')}" in proxy.text()


@pytest.mark.full
def test_an_existing_local_cluster_is_secured_and_needs_its_secrets(tmp_path, monkeypatch):
    with Cluster(tmp_path, 1, "zookeeper") as cluster:
        cluster.stop()
        SecuredCluster.start(cluster)
        zookeeper = types.SimpleNamespace(port=cluster.port + 2)
        assert ZooKeeper._call(zookeeper, 4, "/fluss", b"\0") == -102  # reading needs authentication
        monkeypatch.setenv("STROM_PROFILES_FILE", str(cluster.home / "security/profiles"))
        cluster.end("tablet-0")
        assert "admin" in cli.strom(cluster, "user", "list")
        assert "principal" in cli.strom(cluster, "acl", "list")
        cluster.stop()
        (cluster.home / "security").rename(tmp_path / "moved")
        assert "zookeeper.password is missing" in cluster.start(status=1)


@pytest.mark.full
def test_a_secured_local_cluster_passes_the_drill_and_stays_secured(tmp_path, monkeypatch):
    with SecuredCluster(tmp_path, 3) as cluster:
        cluster.strom("cluster", "drill", str(cluster.home))
        cluster.stop()
        assert "export STROM_PROFILES_FILE=" in Cluster.start(cluster)
        monkeypatch.setenv("STROM_PROFILES_FILE", str(cluster.home / "security/profiles"))
        poll(lambda: is_green(cluster), "the cluster is not green")


@pytest.mark.full
def test_servers_and_clients_log_in_with_certificates_that_rotate(tmp_path, make_cluster):
    ca = Authority(tmp_path)
    live = ca.issue("server")
    cluster = make_cluster(
        {
            **ca.server_options(live),
            "security.ssl.reload.interval": "50ms",
            "security.protocol.map": "FLUSS:mTLS",
            "strom.internal.principals": "User:server",
            "authorizer.enabled": "true",
            "super.users": "User:root",
        }
    )
    root, alice = (["--tls-ca", ca.path, *ca.issue(name, hosts=[]).flags()] for name in ("root", "alice"))
    assert "User:alice" in cli.failure(cluster, *TABLE, *alice)
    cli.strom(cluster, *TABLE, *root)
    append(cluster, range(100), *root)

    renewed = ca.issue("server")
    live.key.write_text(renewed.key.read_text())
    live.certificate.write_text(renewed.certificate.read_text())
    poll(lambda: "certificate reloaded certificate=client" in cluster.log("coordinator"), "no reload")
    cluster.kill("tablet-1")
    append(cluster, range(100, 200), *root)
    cluster.revive("tablet-1")
    poll(lambda: is_green(cluster, *root), "the server has not caught up", 60)
    assert numbers(cluster, *root) == list(range(200))


@pytest.mark.full
def test_a_wrong_server_password_stops_the_start(tmp_path):
    options = {
        "security.protocol.map": "FLUSS:SASL",
        "security.sasl.plain.credentials": "server:right",
        "client.security.sasl.username": "server",
        "client.security.sasl.password": "wrong",
    }
    cluster = Cluster(tmp_path, 1, **options)
    try:
        assert "the servers cannot log in to each other" in cluster.start(status=1)
    finally:
        cluster.__exit__(None)

"""Every reader and writer of the lake finds the server's object store.

AWS_ENDPOINT_URL stands in for Amazon's default endpoint: it names a relay on loopback that must receive nothing.
"""

import json

import pytest

import sql
from cli import scan, strom, write
from http_api import ANY_PORT, Api
from lake import FORMATS, TierWorker, create_lake_table, sync
from minio_server import ROOT_KEYS
from s3_relay import RejectingRelay

ROWS = [{"id": 1, "day": "a"}]


def default_endpoint(minio):
    return RejectingRelay(minio, lambda _: (403, "InvalidAccessKeyId"))


def tier_and_drop(server, table):
    """Afterwards only the lake has the rows."""
    write(server, "append", table, ROWS)
    sync(server, table)
    strom(server, "partition", "drop", table, "day=a")


def create(server, table, lake_format):
    properties = {"table.datalake.format": lake_format}
    create_lake_table(server, table, ["id INT", "day STRING"], "--partition-by", "day", properties=properties)


def console_rows(server, table):
    status, document = Api(server).sql(f"SELECT id, day FROM {table}")
    assert status == 200, document
    return [{"id": int(row[0]), "day": row[1]} for row in document["rows"]]


def set_keys(monkeypatch):
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", ROOT_KEYS.access)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", ROOT_KEYS.secret)


def test_readers_reach_a_store_with_a_private_ca_and_hadoop_spellings(make_server, make_minio, monkeypatch, tmp_path):
    minio = make_minio(tls=True, region="eu-west-1")
    secrets = {"fs.s3a.access.key": ROOT_KEYS.access, "s3a.secret.key": ROOT_KEYS.secret, "strom.s3.ca-file": minio.certificate}
    store = {"remote.data.dir": minio.root(), "fs.s3a.endpoint": minio.endpoint, "s3.endpoint.region": "eu-west-1"}
    config = tmp_path / "client.yaml"
    config.write_text("".join(f"{key}: {value}\n" for key, value in secrets.items()))
    with default_endpoint(minio) as default:
        monkeypatch.setenv("AWS_ENDPOINT_URL", default.endpoint)
        server = make_server(ANY_PORT | store | secrets).start()
        for table in FORMATS:
            create(server, table, table)
            tier_and_drop(server, table)
            assert console_rows(server, table) == ROWS
            assert scan(server, table, "--config", config) == ROWS
        set_keys(monkeypatch)
        monkeypatch.setenv("AWS_CA_BUNDLE", str(minio.certificate))
        monkeypatch.setenv("AWS_REGION", "us-west-2")
        assert sql.rows(server, "FROM paimon UNION ALL FROM iceberg") == ROWS * 2
        strom(server, "table", "drop", "paimon")
        strom(server, "tier", "--unpin", "paimon")
        assert not default.requests


def test_the_endpoint_may_come_from_the_environment_or_a_dynamic_option(make_server, minio, monkeypatch, tmp_path):
    """The server has its endpoint from AWS_ENDPOINT_URL, and the keys of Iceberg's store from `strom cluster config`."""
    options = {"datalake.iceberg.warehouse": minio.root("lake"), "strom.lake.tiering": "external"}
    server = make_server(ANY_PORT | options).start()
    keys = {"s3.access-key-id": ROOT_KEYS.access, "s3.secret-access-key": ROOT_KEYS.secret}
    strom(server, "cluster", "config", *(word for key in keys for word in ("--set", f"datalake.iceberg.{key}={keys[key]}")))
    create(server, "t", "iceberg")
    set_keys(monkeypatch)
    with default_endpoint(minio) as default, RejectingRelay(minio) as other_address:
        monkeypatch.setenv("AWS_ENDPOINT_URL", default.endpoint)
        with TierWorker(server, tmp_path / "worker.log"):
            tier_and_drop(server, "t")
        assert console_rows(server, "t") == ROWS
        assert scan(server, "t") == ROWS
        assert sql.rows(server, "FROM t", "-D", f"fs.s3a.endpoint={other_address.endpoint}") == ROWS
        assert other_address.requests
        assert not default.requests


@pytest.mark.parametrize("own", [{}, {"aws_endpoint": "http://127.0.0.1:2"}])
def test_pylance_gets_the_servers_store_unless_it_has_its_own(make_server, monkeypatch, tmp_path, own):
    """A script that records its input takes the place of pylance, so no request is sent."""
    program = tmp_path / "python"
    program.write_text(f"#!/bin/sh\ncat >{tmp_path}/request\n")
    program.chmod(0o755)
    monkeypatch.setenv("STROM_LANCE_PYTHON", str(program))
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    store = {"fs.s3a.endpoint": "http://127.0.0.1:1", "s3.access.key": "a", "s3.secret-key": "s"}
    catalog = {f"datalake.lance.{key}": value for key, value in (own | {"warehouse": "s3://bucket/lake"}).items()}
    create_lake_table(make_server(store | catalog).start(), "t", ["id INT"], properties={"table.datalake.format": "lance"})
    inherited = {"endpoint": "http://127.0.0.1:1", "access_key_id": "a", "secret_access_key": "s", "allow_http": "true"}
    assert json.loads((tmp_path / "request").read_text())["storage"] == (own or inherited)

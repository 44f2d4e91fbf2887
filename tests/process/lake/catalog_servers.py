"""Real Iceberg REST catalogs on loopback, installed into the cache directory at first use: Nessie and SeaweedFS."""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import urllib.error
import urllib.request

import pytest

from harness import poll
from installs import conda_prefix, maven_jar
from minio_server import ROOT_KEYS
from ports import free_port

NESSIE_VERSION, SEAWEEDFS_VERSION, OLDEST_JAVA = "0.99.0", "4.18", 21
START_LIMIT_S = 180


@contextlib.contextmanager
def skipped_unless_installed(name):
    try:
        yield
    except (FileNotFoundError, subprocess.CalledProcessError) as error:
        pytest.skip(f"failed to install {name}: {error}")


def nessie_jar():
    with skipped_unless_installed("Nessie"):
        return maven_jar(f"org.projectnessie.nessie:nessie-quarkus:{NESSIE_VERSION}:jar:runner")


def seaweedfs_program():
    with skipped_unless_installed("SeaweedFS"):
        return conda_prefix(f"seaweedfs-{SEAWEEDFS_VERSION}", f"seaweedfs={SEAWEEDFS_VERSION}") / "bin/weed"


def recent_java():
    homes = [pathlib.Path(home) for home in [os.environ.get("JAVA_HOME")] if home]
    for release in [*(home / "release" for home in homes), *pathlib.Path("/usr/lib/jvm").glob("*/release")]:
        if release.exists() and int(re.search(r'JAVA_VERSION="(\d+)', release.read_text())[1]) >= OLDEST_JAVA:
            return release.parent / "bin/java"
    return pytest.skip(f"Nessie needs Java {OLDEST_JAVA} or later in JAVA_HOME or /usr/lib/jvm")


def call(url, body=None, method=None):
    request = urllib.request.Request(url, body and json.dumps(body).encode(), {"content-type": "application/json"}, method=method)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
        return json.load(response)


@contextlib.contextmanager
def running(command, directory, uri, variables):
    """Yields when the catalog at `uri` responds."""
    log = directory / "catalog.log"
    with log.open("wb") as output:
        process = subprocess.Popen(command, cwd=directory, env={"HOME": str(directory), **variables}, stdin=subprocess.DEVNULL,
                                   stdout=output, stderr=output)

    def responds():
        assert process.poll() is None, log.read_text()
        try:
            return call(f"{uri}/v1/config")
        except OSError as error:
            return isinstance(error, urllib.error.HTTPError) and error.code < 500

    try:
        poll(responds, f"the catalog does not start; see {log}", START_LIMIT_S, 0.2)
        yield
    finally:
        process.kill()
        process.wait()


@contextlib.contextmanager
def nessie(directory, minio):
    """Yields the catalog's address. It vends credentials from MinIO."""
    java, port = recent_java(), free_port()
    store = {"endpoint": minio.endpoint, "sts-endpoint": minio.endpoint, "region": "us-east-1", "path-style-access": "true",
             "access-key": "urn:nessie-secret:quarkus:keys", "request-signing-enabled": "false", "client-iam.enabled": "true",
             "client-iam.assume-role": "arn:aws:iam::111122223333:role/lake"}
    settings = {"quarkus.http.host": "127.0.0.1", "quarkus.http.port": port, "quarkus.management.host": "127.0.0.1",
                "quarkus.management.port": free_port(), "quarkus.otel.sdk.disabled": "true",
                "nessie.catalog.default-warehouse": "lake", "nessie.catalog.warehouses.lake.location": "s3://chosen/nessie",
                "keys.name": ROOT_KEYS.access, "keys.secret": ROOT_KEYS.secret, "java.io.tmpdir": directory,
                **{f"nessie.catalog.service.s3.default-options.{key}": value for key, value in store.items()}}
    command = [java, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m",
               *(f"-D{key}={value}" for key, value in settings.items()), "-jar", nessie_jar()]
    uri = f"http://127.0.0.1:{port}/iceberg"
    with running(command, directory, uri, minio.environment()):
        yield {"uri": uri, "warehouse": "lake"}


@contextlib.contextmanager
def seaweedfs(directory):
    """Yields the address of the catalog of a table bucket, and the S3 endpoint. The catalog does not enforce signatures."""
    names = [f"{role}.port{kind}" for role in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")]
    ports = {name: free_port() for name in [*names, "s3.port.iceberg"]}
    command = [seaweedfs_program(), "server", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3.ip.bind=127.0.0.1", f"-dir={directory}",
               "-s3", "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=16", "-volume.max=64",
               "-volume.minFreeSpace=0", "-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock",
               *(f"-{name}={port}" for name, port in ports.items())]
    uri = f"http://127.0.0.1:{ports['s3.port.iceberg']}"
    keys = {"AWS_ACCESS_KEY_ID": ROOT_KEYS.access, "AWS_SECRET_ACCESS_KEY": ROOT_KEYS.secret, "AWS_EC2_METADATA_DISABLED": "true"}
    with running(command, directory, uri, keys):
        addresses = [f"-{role}=127.0.0.1:{ports[f'{role}.port']}.{ports[f'{role}.port.grpc']}" for role in ("master", "filer")]
        subprocess.run([command[0], "shell", *addresses], input="s3tables.bucket -create -name lake -account admin\n", text=True,
                       cwd=directory, env={"HOME": str(directory), "TMPDIR": str(directory)}, timeout=60, check=True)
        yield {"uri": uri, "prefix": "lake"}, f"http://127.0.0.1:{ports['s3.port']}"

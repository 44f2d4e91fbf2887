"""A real MinIO on loopback, installed into the cache directory at first use. Needs only the standard library.

Where MinIO cannot be installed, or with STROM_TEST_S3_STAND_IN=1, minio_stand_in.py takes its place.

`minio_server.py COMMAND...` runs a command with a MinIO described in STROM_TEST_S3_{ENDPOINT,ROOT,ACCESS_KEY,SECRET_KEY}.
"""

import contextlib
import datetime
import functools
import hashlib
import hmac
import http.client
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.parse
from typing import NamedTuple
from xml.etree import ElementTree

import search_path  # noqa: F401

from installs import CACHE, conda_prefix, installed
from ports import free_port

HERE = pathlib.Path(__file__).resolve().parent
VERSION = "2025.01.20.14.49.07"
GO_MODULE = "github.com/minio/minio@v0.0.0-20260212201848-7aac2a2c5b7c"
OLDEST_GO = (1, 24)
START_LIMIT_S = 60


class Keys(NamedTuple):
    access: str
    secret: str
    token: str = ""


ROOT_KEYS = Keys("strom-test-access", "strom-test-s3cr3t")


def go_version():
    """Returns the major and minor version of the Go on PATH, or (0, 0)."""
    if not shutil.which("go"):
        return 0, 0
    output = subprocess.run(["go", "version"], capture_output=True, text=True, check=False).stdout
    found = re.search(r"\bgo(\d+)\.(\d+)", output)
    return (int(found[1]), int(found[2])) if found else (0, 0)


def has_conda_package():
    return (CACHE / f"minio-{VERSION}/ready").exists() or shutil.which("micromamba")


def why_no_minio():
    """Returns the reason why the stand-in is used, or None if MinIO is installed or can be."""
    if os.environ.get("STROM_TEST_S3_STAND_IN") == "1":
        return "STROM_TEST_S3_STAND_IN=1 selects the stand-in"
    if has_conda_package() or go_version() >= OLDEST_GO:
        return None
    return "installing MinIO needs micromamba, or Go {}.{} or later, on PATH".format(*OLDEST_GO)


@functools.cache
def install_stand_in():
    """Returns the command that starts the stand-in."""
    venv = subprocess.check_output([HERE.parents[2] / "tools/python_env", HERE / "minio_requirements.txt"], text=True).strip()
    return [f"{venv}/bin/python", HERE / "minio_stand_in.py"]


def build_with_go(prefix):
    subprocess.run(["go", "install", GO_MODULE], check=True, env={**os.environ, "GOBIN": str(prefix / "bin")})


def install():
    """Returns the command that starts MinIO or its stand-in."""
    if why_no_minio():
        return install_stand_in()
    if has_conda_package():
        return [conda_prefix(f"minio-{VERSION}", f"minio-server={VERSION}") / "bin/minio"]
    return [installed(f"minio-{GO_MODULE.partition('@')[2]}", build_with_go) / "bin/minio"]


def xml_values(document, name):
    """Returns the text of all elements of that name, in any namespace."""
    return [element.text for element in ElementTree.fromstring(document).iterfind(f".//{{*}}{name}")]


class Minio:
    """One data directory and port, and the process that serves them. `region` is enforced if it is set."""

    bucket = "strom"

    def __init__(self, directory, region=None, tls=False):
        self.directory, self.region = pathlib.Path(directory), region
        self.port, self.process = free_port(), None
        self.endpoint = f"{'https' if tls else 'http'}://127.0.0.1:{self.port}"
        (self.directory / "certs").mkdir(parents=True)
        self.certificate = self._make_certificate() if tls else None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def _make_certificate(self):
        key, certificate = self.directory / "certs/private.key", self.directory / "certs/public.crt"
        command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=minio"
        files = ["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", str(key), "-out", str(certificate)]
        subprocess.run([*command.split(), *files], check=True, capture_output=True)
        return certificate

    def _command(self):
        certificates = self.directory / "certs"
        if why_no_minio():
            tls = [self.certificate, certificates / "private.key"] if self.certificate else []
            return [*install(), str(self.port), *tls]
        addresses = ["--address", f"127.0.0.1:{self.port}", "--console-address", f"127.0.0.1:{free_port()}"]
        return [*install(), "server", "--quiet", *addresses, "--certs-dir", certificates, self.directory / "data"]

    def start(self):
        """Returns when the bucket exists."""
        variables = {
            "HOME": str(self.directory),
            "AWS_EC2_METADATA_DISABLED": "true",
            "MINIO_ROOT_USER": ROOT_KEYS.access,
            "MINIO_ROOT_PASSWORD": ROOT_KEYS.secret,
            "MINIO_SITE_REGION": self.region or "",
            "MINIO_UPDATE": "off",
            "MINIO_BROWSER": "off",
            "MINIO_CALLHOME_ENABLE": "off",
            "MINIO_CI_CD": "on",  # accepts the root disk, and preallocates less memory
        }
        command, log = self._command(), self.directory / "log"
        with log.open("ab") as output:
            self.process = subprocess.Popen(command, env=variables, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        end = time.monotonic() + START_LIMIT_S
        while not self._create_bucket():
            assert self.process.poll() is None, f"MinIO exited:\n{log.read_text()}"
            assert time.monotonic() < end, f"MinIO did not start:\n{log.read_text()}"
            time.sleep(0.05)
        return self

    def _create_bucket(self):
        location = f"<LocationConstraint>{self.region}</LocationConstraint>"
        is_default = self.region in (None, "us-east-1")
        body = "" if is_default else f"<CreateBucketConfiguration>{location}</CreateBucketConfiguration>"
        with contextlib.suppress(OSError):
            return self.request("PUT", f"/{self.bucket}", body=body.encode())[0] in (200, 409)
        return False

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def pause(self):
        """Connections are accepted, and get no response."""
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def has_unread_request(self):
        """Whether a client has sent something that the paused process has not read."""
        sockets = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
        return any(fields[1].endswith(f":{self.port:04X}") and int(fields[4].split(":")[1], 16) > 0 for fields in sockets)

    def root(self, prefix="root"):
        return f"s3://{self.bucket}/{prefix}"

    def options(self, prefix="root"):
        """Returns the server options that put remote storage here."""
        return {
            "remote.data.dir": self.root(prefix),
            "s3.endpoint": self.endpoint,
            "s3.assumed.role.sts.endpoint": self.endpoint,
            "s3.access-key": ROOT_KEYS.access,
            "s3.secret-key": ROOT_KEYS.secret,
        }

    def environment(self):
        """Returns the variables that keep every AWS library on this endpoint and away from the user's credentials."""
        return {
            "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_ENDPOINT_URL": self.endpoint,
            "AWS_ENDPOINT_URL_STS": self.endpoint,
            "AWS_CONFIG_FILE": str(self.directory / "aws-config"),
            "AWS_SHARED_CREDENTIALS_FILE": str(self.directory / "aws-credentials"),
        }

    def request(self, method, path, query=(), body=b"", keys=ROOT_KEYS):
        """Returns the status and body of a request signed with Signature Version 4. A POST to / goes to STS."""
        service = "sts" if (method, path) == ("POST", "/") else "s3"
        now = datetime.datetime.now(datetime.UTC).strftime("%Y%m%dT%H%M%SZ")
        digest = hashlib.sha256(body).hexdigest()
        headers = {"host": f"127.0.0.1:{self.port}", "x-amz-content-sha256": digest, "x-amz-date": now}
        if keys.token:
            headers["x-amz-security-token"] = keys.token
        path, query = urllib.parse.quote(path), urllib.parse.urlencode(sorted(dict(query).items()), quote_via=urllib.parse.quote)
        names = ";".join(headers)
        canonical = "\n".join([method, path, query, *(f"{name}:{value}" for name, value in headers.items()), "", names, digest])
        scope = f"{now[:8]}/{self.region or 'us-east-1'}/{service}/aws4_request"
        signature = f"AWS4{keys.secret}".encode()
        for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"]:
            signature = hmac.digest(signature, part.encode(), "sha256")
        headers["authorization"] = (
            f"AWS4-HMAC-SHA256 Credential={keys.access}/{scope}, SignedHeaders={names}, Signature={signature.hex()}"
        )
        if service == "sts":
            headers["content-type"] = "application/x-www-form-urlencoded"
        with contextlib.closing(self._connect()) as connection:
            connection.request(method, f"{path}?{query}", body, headers)
            response = connection.getresponse()
            return response.status, response.read()

    def _connect(self):
        if self.certificate is None:
            return http.client.HTTPConnection("127.0.0.1", self.port, timeout=20)
        return http.client.HTTPSConnection(
            "127.0.0.1", self.port, timeout=20, context=ssl.create_default_context(cafile=self.certificate)
        )

    def objects(self, prefix=""):
        """Returns the keys in the bucket that begin with the prefix."""
        found, query = [], {"list-type": "2", "prefix": prefix}
        while True:
            status, page = self.request("GET", f"/{self.bucket}", query)
            assert status == 200, page
            found += xml_values(page, "Key")
            tokens = xml_values(page, "NextContinuationToken")
            if not tokens:
                return found
            query["continuation-token"] = tokens[0]


def main():
    if reason := why_no_minio():
        print(f"a stand-in replaces MinIO; {reason}", flush=True)
    with tempfile.TemporaryDirectory() as directory, Minio(directory) as minio:
        minio.start()
        variables = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        described = {
            "ENDPOINT": minio.endpoint,
            "ROOT": minio.root(),
            "ACCESS_KEY": ROOT_KEYS.access,
            "SECRET_KEY": ROOT_KEYS.secret,
        }
        variables |= minio.environment() | {f"STROM_TEST_S3_{name}": value for name, value in described.items()}
        return subprocess.run(sys.argv[1:], env=variables, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())

"""fake-gcs-server, an emulator of Google Cloud Storage, on loopback. It is built into the cache directory at first use.

`fake_gcs.py COMMAND...` runs a command with such a server described in STROM_TEST_STORE_OPTIONS.
"""

import json
import os
import shutil
import subprocess
import sys
import urllib.parse

import search_path  # noqa: F401

from emulator import Emulator, run_command_with
from installs import CACHE, conda_prefix, installed
from minio_server import go_version

VERSION = "v1.56.1"
PREFIX = f"fake-gcs-server-{VERSION}"
OLDEST_GO = (1, 26)


def build(prefix):
    go = "go" if go_version() >= OLDEST_GO else conda_prefix("go-1.26", "go-nocgo=1.26") / "bin/go"
    variables = os.environ | {"CGO_ENABLED": "0", "GOBIN": str(prefix / "bin")}
    subprocess.run([go, "install", f"github.com/fsouza/fake-gcs-server@{VERSION}"], check=True, env=variables)


def install():
    """Returns the program, or None where it cannot be installed."""
    return None if FakeGcs.why_unavailable() else installed(PREFIX, build) / "bin/fake-gcs-server"


class FakeGcs(Emulator):
    """It accepts every login."""

    name = "fake-gcs"

    @staticmethod
    def why_unavailable():
        if (CACHE / PREFIX / "ready").exists() or shutil.which("micromamba") or go_version() >= OLDEST_GO:
            return None
        return "installing fake-gcs-server needs micromamba, or Go {}.{} or later, on PATH".format(*OLDEST_GO)

    def command(self):
        address = ["-scheme", "http", "-host", "127.0.0.1", "-port", str(self.port), "-public-host", f"127.0.0.1:{self.port}"]
        return [install(), *address, "-backend", "filesystem", "-filesystem-root", self.directory / "data"]

    def root(self, prefix="root"):
        return f"gs://{self.bucket}/{prefix}"

    def access_options(self):
        return {"fs.gs.storage.root.url": self.endpoint, "fs.gs.auth.type": "UNAUTHENTICATED"}

    def _path(self, key):
        return f"/storage/v1/b/{self.bucket}/o/{urllib.parse.quote(key, safe='')}"

    def objects(self, prefix=""):
        found, query = [], {"prefix": prefix}
        while True:
            page = json.loads(self.send("GET", f"/storage/v1/b/{self.bucket}/o?{urllib.parse.urlencode(query)}").expect(200).body)
            found += [item["name"] for item in page.get("items", [])]
            if not page.get("nextPageToken"):
                return sorted(found)
            query["pageToken"] = page["nextPageToken"]

    def read(self, key):
        return self.send("GET", f"{self._path(key)}?alt=media").expect(200).body

    def write(self, key, data):
        query = urllib.parse.urlencode({"uploadType": "media", "name": key})
        self.send("POST", f"/upload/storage/v1/b/{self.bucket}/o?{query}", body=data).expect(200)

    def delete(self, key):
        self.send("DELETE", self._path(key)).expect(200, 204, 404)

    def create_bucket(self):
        body = json.dumps({"name": self.bucket}).encode()
        self.send("POST", "/storage/v1/b?project=test", {"content-type": "application/json"}, body).expect(200, 409)

    def delete_bucket(self):
        """The API deletes only empty buckets, so a rename of the bucket's directory makes it vanish at once."""
        shutil.rmtree((self.directory / "data" / self.bucket).rename(self.directory / "deleted"))


if __name__ == "__main__":
    sys.exit(run_command_with(FakeGcs))

"""Microsoft's emulator of Azure Blob Storage on loopback, installed into the cache directory at first use.

`azurite.py COMMAND...` runs a command with an Azurite described in STROM_TEST_STORE_OPTIONS.
"""

import base64
import email.utils
import functools
import hmac
import secrets
import shutil
import subprocess
import sys
import urllib.parse
from xml.etree import ElementTree

import search_path  # noqa: F401

from certificates import Authority
from emulator import Emulator, run_command_with, send
from installs import CACHE, conda_prefix, installed

VERSION = "3.37.0"
NODE = 22
API_VERSION = "2021-08-06"


@functools.cache
def has_new_node():
    if not shutil.which("node"):
        return False
    version = subprocess.run(["node", "--version"], capture_output=True, text=True, check=True).stdout
    return int(version.removeprefix("v").split(".")[0]) >= NODE


def install():
    """Returns the command that starts the blob service, or None where it cannot be installed."""
    if Azurite.why_unavailable():
        return None
    node = shutil.which("node") if has_new_node() else conda_prefix(f"nodejs-{NODE}", f"nodejs={NODE}") / "bin/node"
    command = ["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier", "--loglevel=error"]
    command.append(f"azurite@{VERSION}")
    prefix = installed(f"azurite-{VERSION}", lambda prefix: subprocess.run([*command, "--prefix", prefix], check=True))
    return [node, prefix / "node_modules/azurite/dist/src/blob/main.js"]


class Azurite(Emulator):
    """An account with a random key. With `oauth` it serves HTTPS, and also accepts bearer tokens that have not expired."""

    name = "azurite"
    account = "stromtest"

    def __init__(self, directory, oauth=False):
        super().__init__(directory)
        self.key, self.ca_file = base64.b64encode(secrets.token_bytes(64)).decode(), None
        if oauth:
            authority = Authority(self.directory)
            self.identity, self.ca_file = authority.issue("azurite"), authority.path
            self.endpoint = f"https://127.0.0.1:{self.port}"

    @staticmethod
    def why_unavailable():
        if (CACHE / f"nodejs-{NODE}/ready").exists() or shutil.which("micromamba") or has_new_node():
            return None
        return f"Azurite needs micromamba, or Node.js {NODE} or later, on PATH"

    def command(self):
        flags = ["--disableTelemetry", "--skipApiVersionCheck", "--blobHost", "127.0.0.1", "--blobPort", str(self.port)]
        if self.ca_file:
            flags += ["--oauth", "basic", "--cert", self.identity.certificate, "--key", self.identity.key]
        return [*install(), *flags, "--location", self.directory / "data"]

    def variables(self):
        # Loading the modules takes most of the startup time, and the compile cache shortens it.
        return {"AZURITE_ACCOUNTS": f"{self.account}:{self.key}", "NODE_COMPILE_CACHE": str(CACHE / "node-compile-cache")}

    def root(self, prefix="root"):
        return f"abfss://{self.bucket}@{self.account}.dfs.core.windows.net/{prefix}"

    def endpoint_options(self):
        """Returns the options that reach the store, without a login."""
        return {"strom.azure.endpoint": self.endpoint} | ({"strom.s3.ca-file": str(self.ca_file)} if self.ca_file else {})

    def access_options(self):
        return self.endpoint_options() | {"fs.azure.account.key": self.key}

    def connection_string(self):
        """Returns the form of the endpoint and key that Microsoft's libraries take."""
        protocol = self.endpoint.partition(":")[0]
        login = f"AccountName={self.account};AccountKey={self.key}"
        return f"DefaultEndpointsProtocol={protocol};{login};BlobEndpoint={self.endpoint}/{self.account};"

    def _sign(self, lines):
        return base64.b64encode(hmac.digest(base64.b64decode(self.key), "\n".join(lines).encode(), "sha256")).decode()

    def sas_token(self, permissions="rcwdl", expiry="2099-01-01T00:00:00Z"):
        """Returns a shared access signature for the container."""
        resource = f"/blob/{self.account}/{self.bucket}"
        signature = self._sign([permissions, "", expiry, resource, "", "", "", API_VERSION, "c", *[""] * 7])
        return urllib.parse.urlencode({"sv": API_VERSION, "sr": "c", "sp": permissions, "se": expiry, "sig": signature})

    def send(self, method, target, headers=None, body=b""):
        return send(self.port, method, target, headers, body, self.ca_file)

    def request(self, method, key="", query=(), body=b"", headers=()):
        """Sends a request for a blob, or without a key for the container, signed with the account key."""
        path, query = urllib.parse.quote(f"/{self.account}/{self.bucket}" + (f"/{key}" if key else "")), dict(query)
        headers = {"x-ms-date": email.utils.formatdate(usegmt=True), "x-ms-version": API_VERSION, **dict(headers)}
        lines = [method, "", "", str(len(body) or ""), *[""] * 8, *(f"{name}:{headers[name]}" for name in sorted(headers))]
        lines += [f"/{self.account}{path}", *(f"{name}:{query[name]}" for name in sorted(query))]
        headers["authorization"] = f"SharedKey {self.account}:{self._sign(lines)}"
        return self.send(method, f"{path}?{urllib.parse.urlencode(query, quote_via=urllib.parse.quote)}", headers, body)

    def objects(self, prefix=""):
        found, query = [], {"restype": "container", "comp": "list"} | ({"prefix": prefix} if prefix else {})
        while True:
            page = ElementTree.fromstring(self.request("GET", query=query).expect(200).body)
            found += [name.text for name in page.iterfind("Blobs/Blob/Name")]
            if not page.findtext("NextMarker"):
                return sorted(found)
            query["marker"] = page.findtext("NextMarker")

    def read(self, key):
        return self.request("GET", key).expect(200).body

    def write(self, key, data):
        self.request("PUT", key, body=data, headers={"x-ms-blob-type": "BlockBlob"}).expect(201)

    def delete(self, key):
        self.request("DELETE", key).expect(202, 404)

    def create_bucket(self):
        self.request("PUT", query={"restype": "container"}).expect(201, 409)

    def delete_bucket(self):
        self.request("DELETE", query={"restype": "container"}).expect(202)


if __name__ == "__main__":
    sys.exit(run_command_with(Azurite))

"""A client of the built-in Iceberg catalog, and the engines that run the snippets of `strom lake status`."""

import json
import re
import urllib.parse

from installs import maven_jar
from minio_server import ROOT_KEYS, Keys
from secured import UserApi, password
from server import ROOT
from sql_engines import TOOLS, Engine, SqlEngine

LAKE = ["--buckets", "1", "--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=1d"]
ICEBERG = [*LAKE, "--set", "table.datalake.format=iceberg"]
VENDED = {"X-Iceberg-Access-Delegation": "remote-signing, vended-credentials"}
ENVIRONMENTS = {
    "pyiceberg": "iceberg_tools/requirements.txt",
    "pypaimon": "paimon_tools/requirements.txt",
    "spark": "iceberg_tools/requirements-spark.txt",
}


def table_route(name):
    return "namespaces/{}/tables/{}".format(*name.split("."))


def keys_in(config):
    return Keys(*(config[f"s3.{name}"] for name in ("access-key-id", "secret-access-key", "session-token")))


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


class Catalog:
    """Logs in with Basic authentication, unless `user` is None."""

    def __init__(self, target, user=None, name=None):
        self.api = UserApi(target, user, name)

    def send(self, method, route, body=None, headers=None):
        """Returns the status, the headers and the document. No response may contain the server's S3 secret."""
        status, received, content = self.api.request(method, f"/iceberg/v1/{route}", body, headers)
        assert ROOT_KEYS.secret.encode() not in content
        return status, received, json.loads(content) if content else None

    def status(self, route, headers=None, method="GET"):
        return self.send(method, route, None, headers)[0]

    def get(self, route, headers=None):
        status, _, document = self.send("GET", route, None, headers)
        assert status == 200, document
        return document

    def error(self, status, route, headers=None, method="GET"):
        """Returns "TYPE: MESSAGE" of a request that must fail in the shape of the specification."""
        found, _, document = self.send(method, route, None, headers)
        assert found == status and list(document) == ["error"], document
        assert sorted(document["error"]) == ["code", "message", "type"] and document["error"]["code"] == status
        return "{type}: {message}".format(**document["error"])

    def tables(self, database):
        return [table["name"] for table in self.get(f"namespaces/{database}/tables")["identifiers"]]

    def grant(self, headers=None, **form):
        form = urllib.parse.urlencode({"grant_type": "client_credentials", **form})
        headers = {"Content-Type": "application/x-www-form-urlencoded", **(headers or {})}
        return self.send("POST", "oauth/tokens", form, headers)[::2]

    def token(self, user, secret=None):
        status, document = self.grant(client_id=user, client_secret=secret or password(user))
        assert (status, document.get("token_type")) == (200, "bearer"), document
        return document["access_token"]


def start_engine(name, variables=None):
    if name not in ENVIRONMENTS:
        return SqlEngine(name, variables)
    spark = {
        "SPARK_LOCAL_IP": "127.0.0.1",
        "PYSPARK_SUBMIT_ARGS": "--master local[1] --conf spark.ui.enabled=false --conf spark.driver.host=127.0.0.1 "
        "--driver-java-options '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' pyspark-shell",
    }
    return Engine(name, ROOT / "tests/support/lake" / ENVIRONMENTS[name], TOOLS / "run_python.py", spark | (variables or {}))


def filled_in(snippet, user):
    """Replaces the placeholders. Spark gets the packages that the snippet names from Maven, which knows the user's mirror."""
    secrets = {"user": user, "password": password(user), "access-key": ROOT_KEYS.access, "secret-key": ROOT_KEYS.secret}
    if packages := re.search(r'"spark.jars.packages": "(.*?)"', snippet):
        jars = ":".join(str(maven_jar(artifact)) for artifact in packages[1].split(","))
        snippet = snippet.replace(packages[0], f'"spark.driver.extraClassPath": "{jars}"')
    return re.sub(r"<([a-z-]+)>", lambda found: secrets[found[1]], snippet)


def pairs(rows):
    return sorted((row["k"], row["v"]) for row in rows)

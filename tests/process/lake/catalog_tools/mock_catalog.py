"""An Iceberg REST catalog on loopback that imitates Glue, S3 Tables, Polaris, Unity or Nessie.

pyiceberg checks and applies the commits, botocore checks the signatures, and MinIO issues the vended credentials.
"""

import hashlib
import http.server
import json
import re
import ssl
import threading
import urllib.parse
import uuid

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import botocore.session
from pyiceberg.exceptions import CommitFailedException
from pyiceberg.io.pyarrow import PyArrowFileIO
from pyiceberg.partitioning import PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.serializers import FromInputFile
from pyiceberg.table import CommitTableRequest
from pyiceberg.table.metadata import new_table_metadata
from pyiceberg.table.sorting import SortOrder
from pyiceberg.table.update import update_table_metadata

ARN = "arn:aws:s3tables:eu-west-1:111122223333:bucket/lake"
# The path of the URI, the warehouse and the prefix.
ADDRESSES = {
    "glue": ("/iceberg", "111122223333", "catalogs/:"),
    "s3tables": ("/iceberg", ARN, urllib.parse.quote(ARN, safe="")),
    "polaris": ("/api/catalog", "lake", "lake"),
    "unity": ("/api/2.1/unity-catalog/iceberg-rest", "lake", "catalogs/lake"),
    "nessie": ("/iceberg", "lake", "main%7Clake"),
}
TABLES = "/v1/{prefix}/namespaces/{namespace}/tables"
ENDPOINTS = ["POST /v1/{prefix}/namespaces", f"POST {TABLES}", f"GET {TABLES}/{{table}}", f"POST {TABLES}/{{table}}",
             f"GET {TABLES}/{{table}}/credentials", "POST /v1/{prefix}/namespaces/{namespace}/register"]


class RefusedError(Exception):
    """The arguments are an HTTP status and a message."""


def require(condition, status, message):
    if not condition:
        raise RefusedError(status, message)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.body = self.rfile.read(int(self.headers.get("content-length", 0)))
        self.is_engine = self.headers.get("authorization") == "Bearer engine"
        try:
            with self.server.lock:
                status, document = 200, self.server.respond(self)
        except RefusedError as refusal:
            status, message = refusal.args
            document = {"error": {"message": message, "type": "Refused", "code": status}}
        self.server.log.append(f"{status} {self.command} {self.path}")
        body = json.dumps(document).encode()
        self.send_response(status)
        if status == 429:
            self.send_header("retry-after", "120")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        self.do_GET()

    def do_DELETE(self):
        self.do_GET()

    def log_message(self, *_):
        """The server keeps its own log."""


class MockCatalog(http.server.ThreadingHTTPServer):
    """`store` has MinIO's options under Iceberg's names. `identities` maps an access key to its secret and token."""

    def __init__(self, flavor, store, identities, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.flavor, self.store, self.identities = flavor, store, identities
        self.root, self.warehouse, self.prefix = ADDRESSES[flavor]
        self.uri = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}{self.root}"
        self.lock, self.namespaces, self.tables, self.log = threading.Lock(), {}, {}, []
        self.tokens, self.secrets = ["personal-token"], []
        self.tag_status = {"unity": 400, "nessie": 500}.get(flavor)
        self.commit_faults = []  # the statuses of the next snapshots; with a server error, the commit takes effect
        self.vended = None  # the options for a store other than MinIO
        self.vended_endpoint = store["s3.endpoint"]
        self.sts = botocore.session.Session().create_client(
            "sts", "us-east-1", endpoint_url=store["s3.endpoint"], aws_access_key_id=store["s3.access-key-id"],
            aws_secret_access_key=store["s3.secret-access-key"])
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*tls)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def check_signature(self, request):
        found = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=([^/]+)/\S+, SignedHeaders=(\S+), Signature=(\w+)",
                             request.headers.get("authorization", ""))
        require(found and found[1] in self.identities, 403, "unknown identity")
        secret, token = self.identities[found[1]]
        headers = {name: ",".join(request.headers.get_all(name)) for name in found[2].split(";")}
        require(headers.get("x-amz-security-token", "") == token, 403, "wrong session token")
        require(headers["x-amz-content-sha256"] == hashlib.sha256(request.body).hexdigest(), 403, "wrong body hash")
        copy = botocore.awsrequest.AWSRequest(request.command, f"http://{headers['host']}{request.path}", headers, request.body)
        copy.context["timestamp"] = headers["x-amz-date"]
        signer = botocore.auth.SigV4Auth(botocore.credentials.Credentials(found[1], secret), self.flavor, "eu-west-1")
        expected = signer.signature(signer.string_to_sign(copy, signer.canonical_request(copy)), copy)
        require(found[3] == expected, 403, f"wrong signature for token {token}")

    def issue_token(self, request):
        form = dict(urllib.parse.parse_qsl(request.body.decode()))
        given = form["client_id"], form["client_secret"], form["scope"], request.headers["polaris-realm"]
        require(given == ("strom", "client-secret", "PRINCIPAL_ROLE:ALL", "the-realm"), 401, "unknown client")
        self.tokens.append(uuid.uuid4().hex)
        self.secrets.append(self.tokens[-1])
        return {"access_token": self.tokens[-1], "token_type": "bearer", "expires_in": "3600"}

    def respond(self, request):
        path, _, query = request.path.removeprefix(f"{self.root}/v1/").partition("?")
        if path == "oauth/tokens":
            return self.issue_token(request)
        if self.flavor in ("glue", "s3tables") and not request.is_engine:
            self.check_signature(request)
        elif not request.is_engine:
            require(request.headers.get("authorization", "").removeprefix("Bearer ") in self.tokens, 401, "unknown token")
        if path == "config":
            require(urllib.parse.parse_qs(query) == {"warehouse": [self.warehouse]}, 404, "unknown warehouse")
            return self.config()
        if path == f"{self.prefix}/tables/rename":
            return self.rename(**json.loads(request.body))
        require(path.startswith(f"{self.prefix}/namespaces"), 400, "wrong prefix")
        return self.route(request, path.removeprefix(f"{self.prefix}/").split("/")[1:], json.loads(request.body or "{}"))

    def config(self):
        return {"defaults": {"header.Content-Type": "application/x-amz-json-1.1"} if self.flavor == "glue" else {},
                "overrides": {"prefix": self.prefix} | ({"nessie.is-nessie-catalog": "true"} if self.flavor == "nessie" else {}),
                **({"endpoints": ENDPOINTS} if self.flavor == "polaris" else {})}

    def route(self, request, parts, body):
        if not parts:
            require(body["namespace"][0] not in self.namespaces, 409, "the namespace exists")
            self.namespaces[body["namespace"][0]] = {}
            return body
        require(parts[0] in self.namespaces, 404, "no such namespace")
        if len(parts) == 1:
            return {"namespace": parts, "properties": self.namespaces[parts[0]]}
        if len(parts) == 2:
            return self.register(body) if parts[1] == "register" else self.create(body)
        name = parts[2]
        require(name in self.tables, 404, "no such table")
        if request.command == "DELETE":
            del self.tables[name]
            return {}
        if len(parts) == 4:
            return {"storage-credentials": self.access(name)["storage-credentials"]}
        if body:
            return self.commit(name, body)
        vends = request.headers["x-iceberg-access-delegation"] == "vended-credentials" and not request.is_engine
        return self.load(name) | (self.access(name) if vends and self.flavor not in ("glue", "s3tables") else {})

    def create(self, body):
        require(body["name"] not in self.tables, 409, "the table exists")
        require(not body["stage-create"], 400, "tables cannot be staged")
        require("location" in body or self.flavor != "glue", 400, "a table needs a location")
        require("location" not in body or self.flavor not in ("s3tables", "unity"), 400, "the location is managed")
        location = body.get("location", f"s3://{'a--table-s3' if self.flavor == 's3tables' else 'chosen'}/{uuid.uuid4()}")
        self.tables[body["name"]] = new_table_metadata(
            Schema.model_validate(body["schema"]), PartitionSpec.model_validate(body["partition-spec"]),
            SortOrder.model_validate(body["write-order"]), location, body["properties"])
        return self.load(body["name"])

    def register(self, body):
        overwrites = self.flavor == "polaris" and body.get("overwrite")
        require(overwrites or body["name"] not in self.tables, 409, "the table exists")
        file = PyArrowFileIO(self.store).new_input(body["metadata-location"])
        self.tables[body["name"]] = FromInputFile.table_metadata(file)
        return self.load(body["name"])

    @property
    def names(self):
        return sorted(self.tables)

    def rename(self, source, destination):
        require(source["name"] in self.tables, 404, "no such table")
        require(destination["name"] not in self.tables, 409, "the table exists")
        self.tables[destination["name"]] = self.tables.pop(source["name"])
        return {}

    def commit(self, name, body):
        has_snapshot = any(update["action"] == "add-snapshot" for update in body["updates"])
        fault = self.commit_faults.pop(0) if has_snapshot and self.commit_faults else None
        require(fault is None or fault >= 500, fault, "not now")
        require(not self.tag_status or all(one.get("type") != "tag" for one in body["updates"]), self.tag_status, "no tags")
        request = CommitTableRequest.model_validate(body)
        try:
            for requirement in request.requirements:
                requirement.validate(self.tables[name])
        except CommitFailedException as conflict:
            raise RefusedError(409, str(conflict)) from conflict
        self.tables[name] = update_table_metadata(self.tables[name], request.updates)
        require(fault is None, fault, "the outcome is unknown")
        return self.load(name)

    def load(self, name):
        metadata = json.loads(self.tables[name].model_dump_json())
        if self.flavor == "nessie":
            metadata["snapshots"] = [one | {"parent-snapshot-id": None} for one in metadata["snapshots"][-1:]]
            metadata["snapshot-log"] = metadata["snapshot-log"][-1:]
        return {"metadata-location": f"{metadata['location']}/metadata/0.metadata.json", "metadata": metadata}

    def access(self, name):
        """The credentials reach only this table."""
        location = self.tables[name].location
        if self.vended:
            return {"config": self.vended, "storage-credentials": [{"prefix": location, "config": self.vended}]}
        bucket, prefix = location.removeprefix("s3://").split("/", 1)
        statements = [{"Effect": "Allow", "Action": "s3:*", "Resource": f"arn:aws:s3:::{bucket}/{prefix}/*"},
                      {"Effect": "Allow", "Action": "s3:ListBucket", "Resource": f"arn:aws:s3:::{bucket}",
                       "Condition": {"StringLike": {"s3:prefix": f"{prefix}/*"}}}]
        issued = self.sts.assume_role(RoleArn="arn:aws:iam::111122223333:role/lake", RoleSessionName="lake",
                                      Policy=json.dumps({"Version": "2012-10-17", "Statement": statements}))["Credentials"]
        self.secrets += [issued["SecretAccessKey"], issued["SessionToken"]]
        keys = {"s3.access-key-id": issued["AccessKeyId"], "s3.secret-access-key": issued["SecretAccessKey"],
                "s3.session-token": issued["SessionToken"],
                "s3.session-token-expires-at-ms": str(int(issued["Expiration"].timestamp() * 1000))}
        config = {"s3.endpoint": self.vended_endpoint, "client.region": "us-east-1"}
        if self.flavor == "polaris":
            return {"config": config, "storage-credentials": [{"prefix": location, "config": keys}]}
        return {"config": config | keys}

"""OSS, COS and OBS as their manuals describe them: S3's protocol in three dialects. It shows only that Strom fits our reading.

All of them ignore CRC32C headers, verify Content-MD5, and have a header of their own instead of If-None-Match.
"""

import base64
import ctypes
import email.utils
import fnmatch
import hashlib
import re
import secrets
import threading
import time
import urllib.parse
from typing import NamedTuple
from xml.etree import ElementTree
from xml.sax.saxutils import escape

import signatures
from emulator import Store
from loopback_service import Reply, Service

ACCESS_KEY, SECRET_KEY = "simulated-access", "simulated-s3cr3t"
SMALLEST_PART = 1 << 20
AUTHORIZATION = re.compile(
    r"AWS4-HMAC-SHA256 Credential=(.+?)/\d{8}/(.+?)/s3/aws4_request, ?SignedHeaders=(.+), ?Signature=(\w+)"
)


class Dialect(NamedTuple):
    scheme: str
    region: str
    options: tuple  # the names of the endpoint, the region, the access key and the secret key
    condition: str  # the header that forbids overwriting
    has_list_v2: bool
    conflict: str = "FileAlreadyExists"


DIALECTS = {
    "oss": Dialect("oss", "cn-hangzhou", ("fs.oss.endpoint", "fs.oss.region", "fs.oss.accessKeyId", "fs.oss.accessKeySecret"),
                   "x-oss-forbid-overwrite", True),
    "cos": Dialect("cosn", "ap-guangzhou", ("fs.cosn.bucket.endpoint_suffix", "fs.cosn.userinfo.region",
                                            "fs.cosn.userinfo.secretId", "fs.cosn.userinfo.secretKey"),
                   "x-cos-forbid-overwrite", False),
    "obs": Dialect("obs", "cn-north-4", ("fs.obs.endpoint", "fs.obs.region", "fs.obs.access.key", "fs.obs.secret.key"),
                   "x-amz-forbid-overwrite", False, "ObjectAlreadyExists"),
    # A store that calls itself S3, and knows no CRC32C.
    "old-s3": Dialect("s3", "us-east-1", ("s3.endpoint", "s3.region", "s3.access-key", "s3.secret-key"), "if-none-match", True),
}  # fmt: skip


class Stored(NamedTuple):
    data: bytes
    etag: str
    modified: float
    metadata: dict


class TemporaryKey(NamedTuple):
    secret: str
    token: str
    policy: dict


def stored(data, metadata=()):
    return Stored(data, f'"{hashlib.md5(data).hexdigest().upper()}"', time.time(), dict(metadata))


def crc64(data):
    """CRC-64/XZ, from the library behind Python's lzma module."""
    function = ctypes.CDLL("liblzma.so.5").lzma_crc64
    function.argtypes, function.restype = (ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64), ctypes.c_uint64
    return function(data, len(data), 0)


def elements(**children):
    return "".join(f"<{name}>{escape(str(value))}</{name}>" for name, value in children.items())


def document(name, content, status=200):
    return Reply(
        status, f'<?xml version="1.0" encoding="UTF-8"?>\n<{name}>{content}</{name}>', {"Content-Type": "application/xml"}
    )


def error(status, code):
    return document("Error", elements(Code=code, Message=f"The simulated store reports {code}."), status)


def as_list(value):
    return value if isinstance(value, list) else [value]


def allows(policy, action, resource, prefix):
    """Evaluates a policy of Alibaba's RAM. The only known condition is that on the prefix of a listing."""

    def matches(value, patterns):
        return any(fnmatch.fnmatchcase(value, pattern.replace("[", "[[]")) for pattern in as_list(patterns))

    return any(
        statement["Effect"] == "Allow"
        and matches(action, statement["Action"])
        and matches(f"acs:oss:cn-hangzhou:1:{resource}", statement["Resource"])
        and ("Condition" not in statement or matches(prefix, statement["Condition"]["StringLike"]["oss:Prefix"]))
        for statement in policy["Statement"]
    )


class SimulatedStore(Service, Store):
    """A test may change the attributes at any time. With `versioning`, the store silently ignores the condition."""

    def __init__(self, name, versioning=False, verifies_md5=True, page_size=20):
        super().__init__()
        self.name, self.dialect = name, DIALECTS[name]
        self.versioning, self.verifies_md5, self.page_size = versioning, verifies_md5, page_size
        self.lock, self.content, self.uploads, self.temporary_keys = threading.Lock(), {}, {}, {}
        signatures.install()

    def root(self, prefix="root"):
        return f"{self.dialect.scheme}://{self.bucket}/{prefix}"

    def access_options(self):
        options = dict(zip(self.dialect.options, (self.endpoint, self.dialect.region, ACCESS_KEY, SECRET_KEY), strict=True))
        return options | ({"strom.s3.client-tokens": "false"} if self.dialect.scheme == "s3" else {})  # it has no STS

    def objects(self, prefix=""):
        with self.lock:
            return sorted(key for key in self.content if key.startswith(prefix))

    def read(self, key):
        return self.content[key].data

    def write(self, key, data):
        with self.lock:
            self.content[key] = stored(data)

    def delete(self, key):
        with self.lock:
            self.content.pop(key, None)

    def create_bucket(self):
        with self.lock:
            self.content = self.content or {}

    def delete_bucket(self):
        with self.lock:
            self.content = None

    def respond(self, request):
        bucket, _, key = request.path[1:].partition("/")
        if not re.fullmatch(r"(127\.0\.0\.1|localhost):\d+", request.headers["host"]):
            bucket, key = request.headers["host"].partition(".")[0], request.path[1:]
        self._authorize(request, key)
        declared = request.headers.get("content-md5")
        if self.verifies_md5 and declared and base64.b64decode(declared) != hashlib.md5(request.body).digest():
            return error(400, "InvalidDigest" if self.name == "oss" else "BadDigest")
        with self.lock:
            if bucket != self.bucket or self.content is None:
                return error(404, "NoSuchBucket")
            if not key:
                return self._list(request.query) if request.method in ("GET", "HEAD") else error(405, "MethodNotAllowed")
            if request.query.keys() & {"uploads", "uploadId"}:
                return self._multipart(request, key)
            if request.method == "PUT":
                return self._put(request, key, stored(request.body, self._metadata(request)))
            if request.method == "DELETE":
                self.content.pop(key, None)
                return Reply(204)
            return self._get(request, key)

    def _authorize(self, request, key):
        if not (found := AUTHORIZATION.fullmatch(request.headers.get("authorization", ""))):
            raise error(403, "AccessDenied")
        access, region, signed, signature = found.groups()
        temporary = self.temporary_keys.get(access)
        if access != ACCESS_KEY and (not temporary or request.headers["x-amz-security-token"] != temporary.token):
            raise error(403, "InvalidAccessKeyId")
        secret = temporary.secret if temporary else SECRET_KEY
        unsigned = {name.lower() for name in request.headers if name.lower().startswith("x-amz-")} - set(signed.split(";"))
        if unsigned or signature != signatures.aws_signature(request, signed.split(";"), secret, region):
            raise error(403, "SignatureDoesNotMatch")
        if region.removeprefix("oss-") != self.dialect.region:
            raise error(400, "AuthorizationHeaderMalformed")
        action = {"GET": "GetObject", "HEAD": "GetObject", "DELETE": "DeleteObject"}.get(request.method, "PutObject")
        action, resource = (action, f"{self.bucket}/{key}") if key else ("ListObjects", self.bucket)
        if temporary and not allows(temporary.policy, f"oss:{action}", resource, request.query.get("prefix", "")):
            raise error(403, "AccessDenied")

    @staticmethod
    def _metadata(request):
        return {name.lower(): value for name, value in request.headers.items() if name.lower().startswith("x-amz-meta-")}

    def _put(self, request, key, value):
        is_s3 = self.dialect.condition == "if-none-match"
        if "if-none-match" in request.headers and not is_s3:
            raise error(400, "NotImplemented")
        if request.headers[self.dialect.condition] in ("true", "*") and key in self.content and not self.versioning:
            raise error(412, "PreconditionFailed") if is_s3 else error(409, self.dialect.conflict)
        self.content[key] = value
        return Reply(200, headers={"ETag": value.etag})

    def _get(self, request, key):
        if not (found := self.content.get(key)):
            return error(404, "NoSuchKey")
        if request.headers.get("if-match", found.etag) != found.etag:
            return error(412, "PreconditionFailed")
        headers = found.metadata | {"ETag": found.etag, "Last-Modified": email.utils.formatdate(found.modified, usegmt=True)}
        if not (wanted := re.fullmatch(r"bytes=(\d+)-(\d*)", request.headers.get("range", ""))):
            return Reply(200, found.data, headers)
        size = len(found.data)
        first, last = int(wanted[1]), int(wanted[2] or size - 1)
        # Unless it is asked for the standard behaviour, OSS ignores a range that is not wholly within the object.
        if self.name == "oss" and max(first, last) >= size and request.headers["x-oss-range-behavior"] != "standard":
            return Reply(200, found.data, headers)
        if first >= size:
            return error(416, "InvalidRange")
        return Reply(
            206, found.data[first : last + 1], headers | {"Content-Range": f"bytes {first}-{min(last, size - 1)}/{size}"}
        )

    def _multipart(self, request, key):
        if "uploads" in request.query:
            self.uploads[upload := secrets.token_hex(16)] = self._metadata(request), {}
            return document("InitiateMultipartUploadResult", elements(Bucket=self.bucket, Key=key, UploadId=upload))
        if (upload := request.query["uploadId"]) not in self.uploads:
            return error(404, "NoSuchUpload")
        metadata, parts = self.uploads[upload]
        if request.method == "PUT":
            parts[request.query["partNumber"]] = part = stored(request.body)
            reported = {f"x-{self.name}-hash-crc64ecma": str(crc64(part.data))} if self.name in ("oss", "cos") else {}
            return Reply(200, headers={"ETag": part.etag} | reported)
        if request.method == "DELETE":
            del self.uploads[upload]
            return Reply(204)
        named = [(part.findtext("{*}PartNumber"), part.findtext("{*}ETag")) for part in ElementTree.fromstring(request.body)]
        if any(number not in parts or parts[number].etag != etag for number, etag in named):
            return error(400, "InvalidPart")
        pieces = [parts[number].data for number, _ in named]
        if any(len(piece) < SMALLEST_PART for piece in pieces[:-1]):
            return error(400, "EntityTooSmall")
        whole = Stored(b"".join(pieces), f'"{upload.upper()}-{len(pieces)}"', time.time(), metadata)
        self._put(request, key, whole)
        del self.uploads[upload]
        return document("CompleteMultipartUploadResult", elements(Bucket=self.bucket, Key=key, ETag=whole.etag))

    def _list(self, query):
        """Without version 2, its parameters are ignored. OBS gets S3's habit of a NextMarker only beside a delimiter."""
        prefix, delimiter = query.get("prefix", ""), query.get("delimiter", "")
        is_v2 = self.dialect.has_list_v2 and query.get("list-type") == "2"
        after = query.get("start-after" if is_v2 else "marker", "")
        if is_v2 and "continuation-token" in query:
            after = bytes.fromhex(query["continuation-token"]).decode()
        encode = urllib.parse.quote if query.get("encoding-type") == "url" else str
        entries = {}  # The value of a common prefix is None.
        for key in sorted(key for key in self.content if key.startswith(prefix) and key > after):
            head, separator, _ = key[len(prefix) :].partition(delimiter) if delimiter else (key[len(prefix) :], "", "")
            entries[prefix + head + separator] = None if separator else self.content[key]
        entries.pop(after, None)
        page = list(entries)[: min(self.page_size, int(query.get("max-keys", 1000)))]
        is_truncated = len(page) < len(entries)
        content = elements(Name=self.bucket, Prefix=encode(prefix), IsTruncated=str(is_truncated).lower())
        content += elements(MaxKeys=self.page_size, KeyCount=len(page))
        content += elements(EncodingType="url") if "encoding-type" in query else ""
        if is_truncated and is_v2:
            content += elements(NextContinuationToken=page[-1].encode().hex())
        elif is_truncated and (delimiter or self.name != "obs"):
            content += elements(NextMarker=encode(page[-1]))
        for name in page:
            if found := entries[name]:
                modified = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(found.modified))
                fields = elements(Key=encode(name), LastModified=modified, ETag=found.etag, Size=len(found.data))
                content += f"<Contents>{fields}<Owner><ID>1</ID></Owner></Contents>"
        content += "".join(
            f"<CommonPrefixes>{elements(Prefix=encode(name))}</CommonPrefixes>" for name in page if not entries[name]
        )
        return document("ListBucketResult", content)

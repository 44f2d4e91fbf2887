"""`minio_stand_in.py PORT [CERTIFICATE KEY]` serves S3 and STS on loopback with moto.

It runs in the environment of minio_requirements.txt, keeps the objects in memory, and accepts any credentials.
"""

import base64
import io
import sys
import threading
import types
import urllib.parse

import google_crc32c
from moto.moto_server.werkzeug_app import create_backend_app
from moto.s3.models import S3Backend
from werkzeug.serving import make_server
from werkzeug.wrappers import Response
from werkzeug.wsgi import get_input_stream

# MinIO's AssumeRole needs no role, but moto's does.
DEFAULT_ROLE = {"RoleArn": "arn:aws:iam::123456789012:role/strom", "RoleSessionName": "strom"}
LARGEST_CACHED_BYTES = 64 << 10

s3, sts, one_at_a_time = create_backend_app("s3"), create_backend_app("sts"), threading.Lock()
list_whole_bucket = S3Backend.list_objects
cached_reads = {}  # The responses by path and range, so a client must address each bucket in one style, and only one by host.


def list_prefix(backend, bucket, prefix, *arguments, **options):
    """Shows moto only the matching keys, because it looks up every object of the bucket for each listing."""
    matching = {name: bucket.keys[name] for name in bucket.keys if name.startswith(prefix or "")}
    return list_whole_bucket(backend, types.SimpleNamespace(keys=matching), prefix, *arguments, **options)


S3Backend.list_objects = list_prefix


def is_plain_read(request):
    has_options = request["QUERY_STRING"] or any(name.startswith(("HTTP_IF_", "HTTP_X_AMZ_CHECKSUM_MODE")) for name in request)
    return request["REQUEST_METHOD"] == "GET" and "HTTP_AUTHORIZATION" in request and not has_options


def cached_s3(request, start_response):
    """Repeats the response for an unchanged object. Most requests of a cluster are such reads, and they would saturate moto."""
    path, part = request["PATH_INFO"], request.get("HTTP_RANGE")
    is_object = "/" in path.strip("/")
    if request["REQUEST_METHOD"] not in ("GET", "HEAD"):
        cached_reads.pop(path, None)
        if not is_object:
            cached_reads.clear()
    if not is_object or not is_plain_read(request):
        return s3(request, start_response)
    response = cached_reads.get(path, {}).get(part) or Response.from_app(s3, request, buffered=True)
    if len(response.data) <= LARGEST_CACHED_BYTES:
        cached_reads.setdefault(path, {})[part] = response
    return response(request, start_response)


def has_wrong_checksum(request, body):
    """Unlike S3 and MinIO, moto stores an upload whatever its checksum."""
    stated = request.get("HTTP_X_AMZ_CHECKSUM_CRC32C")
    return request["REQUEST_METHOD"] == "PUT" and stated and base64.b64decode(stated) != google_crc32c.Checksum(body).digest()


def application(request, start_response):
    """Serializes the requests, because moto's conditional writes are not atomic. A slow sender does not hold the lock."""
    service, body = cached_s3, get_input_stream(request).read()
    if has_wrong_checksum(request, body):
        return Response("<Error><Code>BadDigest</Code></Error>", 400, mimetype="application/xml")(request, start_response)
    if (request["REQUEST_METHOD"], request["PATH_INFO"]) == ("POST", "/"):
        service = sts
        body = urllib.parse.urlencode(DEFAULT_ROLE | dict(urllib.parse.parse_qsl(body.decode()))).encode()
    request |= {"wsgi.input": io.BytesIO(body), "CONTENT_LENGTH": str(len(body))}
    with one_at_a_time:
        return service(request, start_response)


if __name__ == "__main__":
    port, *tls_files = sys.argv[1:]
    make_server("127.0.0.1", int(port), application, threaded=True, ssl_context=tuple(tls_files) or None).serve_forever()

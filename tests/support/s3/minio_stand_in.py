"""`minio_stand_in.py PORT [CERTIFICATE KEY]` serves S3 and STS on loopback with moto.

It runs in the environment of minio_requirements.txt, keeps the objects in memory, and accepts any credentials.
"""

import base64
import io
import sys
import threading
import urllib.parse

import google_crc32c
from moto.moto_server.werkzeug_app import create_backend_app
from werkzeug.serving import make_server
from werkzeug.wrappers import Response
from werkzeug.wsgi import get_input_stream

# MinIO's AssumeRole needs no role, but moto's does.
DEFAULT_ROLE = {"RoleArn": "arn:aws:iam::123456789012:role/strom", "RoleSessionName": "strom"}

s3, sts, one_at_a_time = create_backend_app("s3"), create_backend_app("sts"), threading.Lock()


def has_wrong_checksum(request, body):
    """Unlike S3 and MinIO, moto stores an upload whatever its checksum."""
    stated = request.get("HTTP_X_AMZ_CHECKSUM_CRC32C")
    return request["REQUEST_METHOD"] == "PUT" and stated and base64.b64decode(stated) != google_crc32c.Checksum(body).digest()


def application(request, start_response):
    """Serializes the requests, because moto's conditional writes are not atomic. A slow sender does not hold the lock."""
    service, body = s3, get_input_stream(request).read()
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

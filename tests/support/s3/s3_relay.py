"""Relays in front of MinIO that record who reads log segments, or return the errors of other stores."""

import re
import urllib.parse
from typing import NamedTuple

from relay import Connection, HttpConnection, Relay

SEGMENT_READ = re.compile(rb"GET /\S*/\d{20}\.log[ ?].*?\r\n\r\n", re.DOTALL)


class S3Relay(Relay):
    def __init__(self, minio, connection):
        super().__init__(minio.port, connection)
        self.minio, self.endpoint = minio, f"http://{self.address}"

    def options(self):
        return self.minio.options() | {"s3.endpoint": self.endpoint}


class RecordedConnection(Connection):
    def on_request(self, data):
        if request := SEGMENT_READ.match(data):
            self.server.readers.add("client" if b"x-amz-security-token:" in request[0].lower() else "server")
        return data


class RecordingRelay(S3Relay):
    """Records who reads log segments: a client with its token, or a server."""

    def __init__(self, minio):
        super().__init__(minio, RecordedConnection)
        self.readers = set()

    def take_readers(self):
        """Who has read a segment since the last call."""
        readers, self.readers = self.readers, set()
        return readers


class Request(NamedTuple):
    method: str
    head: str  # in lower case
    body: bytes

    def is_sts(self):
        return self.head.startswith("post / ")

    def policy(self):
        return dict(urllib.parse.parse_qsl(self.body.decode())).get("Policy", "") if self.is_sts() else ""


class RejectingConnection(HttpConnection):
    def on_http_request(self, head, body):
        request = Request(head.split()[0].decode(), head.decode().lower(), b"".join(body))
        self.server.requests.append(request)
        if error := self.server.reject(request):
            status, code = error
            self.respond(status, f"<Error><Code>{code}</Code></Error>" if code and request.method != "HEAD" else "")
        else:
            yield head + request.body


class RejectingRelay(S3Relay):
    """`reject` takes a Request, and returns an HTTP status and an error code, or None to pass the request on."""

    def __init__(self, minio, reject=lambda _: None):
        super().__init__(minio, RejectingConnection)
        self.reject, self.requests = reject, []

    def options(self):
        return super().options() | {"s3.assumed.role.sts.endpoint": self.endpoint}

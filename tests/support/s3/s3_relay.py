"""A TCP relay in front of MinIO that records who reads log segments: a client with its token, or a server.

RejectingRelay also returns errors of other stores in MinIO's place.
"""

import contextlib
import re
import socket
import socketserver
import threading
import urllib.parse
from typing import NamedTuple

SEGMENT_READ = re.compile(rb"GET /\S*/\d{20}\.log[ ?].*?\r\n\r\n", re.DOTALL)


def pump(source, target, observe):
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            observe(data)
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


class Connection(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.create_connection(("127.0.0.1", self.server.minio.port)) as store:
            responses = threading.Thread(target=pump, args=(store, self.request, lambda _: None), daemon=True)
            responses.start()
            pump(self.request, store, self.server.record)
            responses.join()


class Relay(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, minio):
        super().__init__(("127.0.0.1", 0), Connection)
        self.minio, self.readers = minio, set()

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def record(self, data):
        if request := SEGMENT_READ.match(data):
            self.readers.add("client" if b"x-amz-security-token:" in request[0].lower() else "server")

    def options(self):
        return self.minio.options() | {"s3.endpoint": f"http://127.0.0.1:{self.server_address[1]}"}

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


class RejectingConnection(socketserver.StreamRequestHandler):
    def handle(self):
        with socket.create_connection(("127.0.0.1", self.server.minio.port)) as store, contextlib.suppress(OSError):
            threading.Thread(target=pump, args=(store, self.request, lambda _: None), daemon=True).start()
            while head := self.read_head():
                length = re.search(rb"(?im)^content-length: *(\d+)", head)
                body = self.rfile.read(int(length[1])) if length else b""
                request = Request(head.split()[0].decode(), head.decode().lower(), body)
                self.server.requests.append(request)
                if error := self.server.reject(request):
                    self.send_error(request, *error)
                else:
                    store.sendall(head + body)
            store.shutdown(socket.SHUT_RDWR)

    def read_head(self):
        head = b""
        while (line := self.rfile.readline()).strip():
            head += line
        return head and head + line

    def send_error(self, request, status, code):
        body = f"<Error><Code>{code}</Code></Error>" if code and request.method != "HEAD" else ""
        self.request.sendall(f"HTTP/1.1 {status} Rejected\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())


class RejectingRelay(Relay):
    """`reject` takes a Request, and returns an HTTP status and an error code, or None to pass the request on."""

    def __init__(self, minio, reject=lambda _: None):
        super().__init__(minio)
        self.RequestHandlerClass, self.reject, self.requests = RejectingConnection, reject, []
        self.endpoint = f"http://127.0.0.1:{self.server_address[1]}"

    def options(self):
        return super().options() | {"s3.assumed.role.sts.endpoint": self.endpoint}

"""A relay that delays each request to a MinIO. Bodies pass through splice(2), so that it costs far less than the store."""

import contextlib
import fcntl
import os
import pathlib
import re
import socket
import threading
import time
import unittest.mock

import search_path  # noqa: F401

from minio_server import Minio
from relay import Connection, shut_down
from s3_relay import S3Relay

PIPE_BYTES, HEAD_BYTES, END_OF_HEAD = 1 << 20, 4096, b"\r\n\r\n"


class Pipe(contextlib.ExitStack):
    """Moves bytes from one socket to another inside the kernel."""

    def __init__(self, source, sink):
        super().__init__()
        self.source, self.sink = source, sink
        self.reading, self.writing = os.pipe()
        for end in (self.reading, self.writing):
            self.callback(os.close, end)
        self.callback(shut_down, sink)
        # A user's pipes have a total limit, beyond which this one stays small.
        with contextlib.suppress(PermissionError):
            fcntl.fcntl(self.writing, fcntl.F_SETPIPE_SZ, PIPE_BYTES)

    def move(self, limit=PIPE_BYTES):
        """Returns the number of bytes moved. Raises ConnectionError at the end of the stream."""
        left = moved = os.splice(self.source.fileno(), self.writing, min(limit, PIPE_BYTES))
        if not moved:
            raise ConnectionAbortedError
        while left:
            left -= os.splice(self.reading, self.sink.fileno(), left)
        return moved


def read_head(source):
    """Returns the head of the next request, and leaves its body in the socket."""
    head = b""
    while not head.endswith(END_OF_HEAD):
        if not (seen := source.recv(HEAD_BYTES, socket.MSG_PEEK)):
            raise ConnectionAbortedError
        before, end, _ = (head + seen).partition(END_OF_HEAD)
        head += source.recv(len(before) + len(end) - len(head))
    return head


class DelayedConnection(Connection):
    """A request's body must have a Content-Length."""

    def handle(self):
        with self.server.connect() as target:
            for end in (self.request, target):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            responses = threading.Thread(target=self.forward_responses, args=(target,), daemon=True)
            responses.start()
            self.forward_requests(target)
            responses.join()

    def forward_requests(self, target):
        with contextlib.suppress(OSError), Pipe(self.request, target) as pipe:
            while True:
                head = read_head(self.request)
                self.server.arrivals.append(time.monotonic())
                time.sleep(self.server.latency_s)
                target.sendall(head)
                length = re.search(rb"(?im)^content-length: *(\d+)", head)
                left = int(length[1]) if length else 0
                while left:
                    left -= pipe.move(left)

    def forward_responses(self, target):
        with contextlib.suppress(OSError), Pipe(target, self.request) as pipe:
            while True:
                moved = pipe.move()
                with self.server.lock:
                    self.server.downloaded += moved


class DistantStore(S3Relay):
    """`latency_s` may change at any time. `downloaded` counts the bytes of responses, and `arrivals` has each request's time."""

    def __init__(self, minio, latency_s):
        super().__init__(minio, DelayedConnection)
        self.latency_s, self.downloaded, self.arrivals, self.lock = latency_s, 0, [], threading.Lock()

    def options(self, prefix="root"):
        """Returns options that Strom and Fluss both understand. MinIO issues tokens only for a role, whose name it ignores."""
        fluss = {"s3.region": "us-east-1", "s3.path.style.access": "true", "s3.assumed.role.arn": "arn:aws:iam::1:role/bench"}
        return super().options() | fluss | {"remote.data.dir": self.minio.root(prefix)}


def environment(minio, **variables):
    """Returns a context in which child processes inherit these variables, and no other store or credentials than this MinIO."""
    # Java's SDK logs a stack trace for a missing file.
    pathlib.Path(minio.environment()["AWS_CONFIG_FILE"]).touch()
    others = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
    return unittest.mock.patch.dict(os.environ, others | minio.environment() | variables, clear=True)


@contextlib.contextmanager
def started(directory, latency_s):
    """Yields a DistantStore with a new MinIO, within its environment()."""
    with Minio(directory) as minio, DistantStore(minio.start(), latency_s) as store, environment(minio):
        yield store

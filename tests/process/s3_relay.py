"""A TCP relay in front of MinIO that records who reads log segments: a client with its token, or a server."""

import contextlib
import re
import socket
import socketserver
import threading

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

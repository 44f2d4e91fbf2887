"""A relay on loopback that counts the requests to one server by API key, and can make it seem to lack a request."""

import collections
import contextlib
import socket
import socketserver
import struct
import threading

import wire

UNKNOWN_KEY = 29999


def forward_frames(source, target, change):
    with contextlib.suppress(OSError), source.makefile("rb") as stream:
        while len(size := stream.read(4)) == 4:
            frame = change(stream.read(struct.unpack(">i", size)[0]))
            target.sendall(struct.pack(">i", len(frame)) + frame)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


class Connection(socketserver.BaseRequestHandler):
    versions_request = None

    def count(self, frame):
        key, _, request = struct.unpack_from(">hhi", frame)
        if key == wire.API_VERSIONS:
            self.versions_request = request
        with self.server.lock:
            self.server.counts[key] += 1
            self.server.bytes += len(frame)
        return frame

    def hide(self, frame):
        with self.server.lock:
            self.server.bytes += len(frame)
        if self.server.hidden is None or struct.unpack_from(">bi", frame) != (wire.SUCCESS, self.versions_request):
            return frame
        return frame.replace(wire.number(1, self.server.hidden), wire.number(1, UNKNOWN_KEY))

    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(("localhost", self.server.target)) as service:
            for one in (service, self.request):
                one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            responses = threading.Thread(target=forward_frames, args=(service, self.request, self.hide), daemon=True)
            responses.start()
            forward_frames(self.request, service, self.count)
            responses.join()


class CountingRelay(socketserver.ThreadingTCPServer):
    """Becomes the advertised address of `server`, which must not run yet. New connections do not see the API key `hidden`."""

    daemon_threads = True

    def __init__(self, server):
        super().__init__(("127.0.0.1", 0), Connection)
        self.target, self.port = server.port, self.server_address[1]
        self.lock, self.counts, self.hidden = threading.Lock(), collections.Counter(), None
        self.bytes = 0  # in both directions
        server.with_options({"advertised.listeners": f"FLUSS://127.0.0.1:{self.port}"})

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def take(self):
        """Returns the counts since the last call."""
        with self.lock:
            counts, self.counts = self.counts, collections.Counter()
        return counts

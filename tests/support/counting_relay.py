"""A relay on loopback that counts the requests to one server by API key, and can make it seem to lack a request."""

import collections
import struct
import threading

import wire
from relay import Connection, Relay

UNKNOWN_KEY = 29999


class CountedConnection(Connection):
    versions_request = None

    def read(self, stream):
        """Returns one frame with its size."""
        if len(size := stream.read(4)) < 4:
            return b""
        body = stream.read(struct.unpack(">i", size)[0])
        with self.server.lock:
            self.server.bytes += len(body)
        return size + body

    def on_request(self, frame):
        key, _, request = struct.unpack_from(">hhi", frame, 4)
        if key == wire.API_VERSIONS:
            self.versions_request = request
        with self.server.lock:
            self.server.counts[key] += 1
        return frame

    def on_response(self, frame):
        if self.server.hidden is None or struct.unpack_from(">bi", frame, 4) != (wire.SUCCESS, self.versions_request):
            return frame
        body = frame[4:].replace(wire.number(1, self.server.hidden), wire.number(1, UNKNOWN_KEY))
        return struct.pack(">i", len(body)) + body


class CountingRelay(Relay):
    """Becomes the advertised address of `server`, which must not run yet. New connections do not see the API key `hidden`."""

    def __init__(self, server):
        super().__init__(server.port, CountedConnection)
        self.lock, self.counts, self.hidden = threading.Lock(), collections.Counter(), None
        self.bytes = 0  # in both directions
        server.with_options({"advertised.listeners": f"FLUSS://{self.address}"})

    def take(self):
        """Returns the counts since the last call."""
        with self.lock:
            counts, self.counts = self.counts, collections.Counter()
        return counts

"""A TCP relay in front of MinIO that holds one chosen request, or its response, until the test lets it go."""

import contextlib
import re
import socket
import threading

from relay import Connection
from s3_relay import S3Relay


class Hold:
    def __init__(self, pattern, response):
        self.pattern, self.response = re.compile(pattern), response
        self.reached, self.released = threading.Event(), threading.Event()

    def wait(self):
        self.reached.set()
        self.released.wait()


class GatedConnection(Connection):
    shutdown_mode = socket.SHUT_WR
    held_response = None

    def on_request(self, data):
        hold = self.server.take_hold(data)
        if hold is not None and hold.response:
            self.held_response = hold
        elif hold is not None:
            hold.wait()
        return data

    def on_response(self, data):
        hold, self.held_response = self.held_response, None
        if hold is not None:
            hold.wait()
        return data


class Gate(S3Relay):
    def __init__(self, minio):
        super().__init__(minio, GatedConnection)
        self.lock, self.armed = threading.Lock(), None

    def take_hold(self, data):
        with self.lock:
            hold = self.armed
            if hold is None or not hold.pattern.match(data):
                return None
            self.armed = None
            return hold

    @contextlib.contextmanager
    def holding(self, pattern, response, start):
        """Calls `start`, and runs the block while the next request that matches, or its response, is held."""
        hold = self.armed = Hold(pattern, response)
        try:
            start()
            assert hold.reached.wait(60), f"no request matched {pattern}"
            yield
        finally:
            hold.released.set()

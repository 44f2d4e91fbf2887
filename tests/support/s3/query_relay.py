"""A relay in front of MinIO that counts the requests of queries, and how many of them come one after another."""

import pathlib
import re
import threading
from typing import NamedTuple

from harness import poll
from relay import HttpConnection
from s3_relay import S3Relay

IDLE_LOOKS = 5


class Get(NamedTuple):
    target: str
    range: str

    def is_parquet(self):
        return self.target.endswith(".parquet")


class QueryConnection(HttpConnection):
    waiting = None

    def on_http_request(self, head, body):
        extent = re.search(rb"(?im)^range: *(\S+)", head)
        self.waiting = self.server.arrive(Get(head.split()[1].decode(), extent[1].decode() if extent else ""))
        yield head + b"".join(body)

    def on_response(self, data):
        self.finish()
        return data

    def finish(self):
        """It is also called when the connection ends, which may leave a request without a response."""
        with self.server.lock:
            self.server.unanswered.discard(self.waiting)
        self.waiting = None


def is_idle(pid):
    """Whether all threads of the process wait. One that ends meanwhile counts as busy."""
    try:
        return all(task.read_text().rpartition(") ")[2][0] in "SZ" for task in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"))
    except (OSError, IndexError):
        return False


class QueryRelay(S3Relay):
    """A hedge, which repeats a request that has no response yet, depends on the machine's load and is not counted."""

    def __init__(self, minio):
        super().__init__(minio, QueryConnection)
        self.lock, self.requests, self.unanswered = threading.Lock(), [], set()
        self.gate, self.held = None, set()

    def arrive(self, request):
        with self.lock:
            is_hedge, gate = request in self.unanswered, self.gate
            if not is_hedge:
                self.requests.append(request)
                self.unanswered.add(request)
                self.held |= {request} if gate else set()
        if gate:
            gate.wait()
        return None if is_hedge else request

    def take(self):
        """Returns the requests since the last call."""
        with self.lock:
            requests, self.requests = self.requests, []
            self.unanswered.clear()
        return requests

    def round_trips(self, start):
        """Returns the process that `start` returns, once it has ended, and the number of requests in each round trip.

        All requests are held until the process can do nothing without a response, as if the store were far away."""
        self.take()
        self.gate, self.held, rounds, looks = threading.Event(), set(), [], []
        process = start()

        def is_stuck():
            with self.lock:
                state = len(self.held) if self.held and self.held >= self.unanswered else None
            looks.append(state if state and is_idle(process.pid) else None)
            return process.poll() is not None or (state and looks[-IDLE_LOOKS:] == [state] * IDLE_LOOKS)

        try:
            while process.poll() is None:
                poll(is_stuck, "the query neither ends nor waits for the store", 120, 0.01)
                looks.clear()
                with self.lock:
                    gate, self.gate = self.gate, threading.Event()
                    rounds += [len(self.held)] if self.held else []
                    self.held = set()
                gate.set()
        finally:
            gate, self.gate = self.gate, None
            gate.set()
        return process, rounds

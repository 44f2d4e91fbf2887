"""A relay that makes MinIO behave like a store in a cloud: each request takes time, some fail, and all are counted.

Bodies are streamed and not kept, so a benchmark can use it.
"""

import collections
import contextlib
import random
import re
import threading
import time
import urllib.parse
from typing import NamedTuple

from relay import HttpConnection
from s3_relay import S3Relay

SLOW_DOWN = (503, "<Error><Code>SlowDown</Code></Error>")
INTERNAL_ERROR = (500, "<Error><Code>InternalError</Code></Error>")
LOST_RESPONSE = "the store carries the request out, and the connection then breaks"
WAL_OBJECT = re.compile(r"/wal/\d+-[0-9a-f]{16}/\d{12}$")


class Call(NamedTuple):
    operation: str  # the HTTP method, or LIST
    key: str  # the prefix of a listing
    is_conditional: bool
    start_after: str = ""

    @classmethod
    def parse(cls, head):
        method, target = head.decode().split()[:2]
        path, _, query = target.partition("?")
        if "list-type" in (parameters := dict(urllib.parse.parse_qsl(query))):
            return cls("LIST", parameters.get("prefix", ""), False, parameters.get("start-after", ""))
        return cls(method, urllib.parse.unquote(path[1:].partition("/")[2]), b"\nif-none-match:" in head.lower())

    def subject(self):
        if WAL_OBJECT.search(self.key):
            return "wal"
        return "seal" if "/seal-" in self.key else "other"


class CloudConnection(HttpConnection):
    loses_response = False

    def on_http_request(self, head, body):
        call = Call.parse(head)
        outcome = self.server.admit(call)
        self.loses_response = outcome is LOST_RESPONSE
        if outcome is None or self.loses_response:
            yield from super().on_http_request(head, body)
            return
        for _ in body:
            pass
        self.respond(outcome[0], "" if call.operation == "HEAD" else outcome[1])

    def on_response(self, data):
        if self.loses_response:
            raise ConnectionAbortedError
        return data


class Cloud(S3Relay):
    """The latency and the error rate may change at any time."""

    def __init__(self, minio, latency_s=0.03, error_rate=0.0):
        super().__init__(minio, CloudConnection)
        self.latency_s, self.error_rate = latency_s, error_rate
        self.random, self.rule = random.Random(1), None
        self.lock, self.counted = threading.Lock(), collections.Counter()

    def admit(self, call):
        with self.lock:
            self.counted[call.operation, call.subject()] += 1
        time.sleep(self.latency_s)
        if rule := self.rule:
            return rule(call)
        return self.random.choice([SLOW_DOWN, INTERNAL_ERROR, LOST_RESPONSE]) if self.random.random() < self.error_rate else None

    def counts(self):
        """Returns the number of requests so far, by operation and Call.subject()."""
        with self.lock:
            return self.counted.copy()

    @contextlib.contextmanager
    def answering(self, rule):
        """`rule` takes a Call, and returns a status and a body, LOST_RESPONSE, or None to pass it on. It may block."""
        self.rule = rule
        try:
            yield
        finally:
            self.rule = None

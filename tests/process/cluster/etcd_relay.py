"""A relay to a member of etcd that can hold back one request, or its response, until the test releases it."""

import http.client
import json
import threading

from relay import HttpConnection, Relay


class Hold:
    """Catches the first request that writes a key."""

    def __init__(self, key, part):
        self.phrase, self.part = f'"request_put":{{"key":"{key}"'.encode(), part
        self.caught, self.released, self.answered = threading.Event(), threading.Event(), threading.Event()
        self.response = None

    def release(self):
        """Returns whether etcd applied the request."""
        self.released.set()
        assert self.answered.wait(60), "the held request got no response"
        return self.response.get("succeeded", False)


class EtcdConnection(HttpConnection):
    is_watch = has_responded = False

    def on_http_request(self, head, body):
        request, hold = head + b"".join(body), self.server.hold
        if hold is not None and not hold.caught.is_set() and hold.phrase in request:
            self.hold_back(request, hold)
            raise ConnectionAbortedError
        self.is_watch, self.has_responded = head.split()[1] == b"/v3/watch", False
        yield request

    def hold_back(self, request, hold):
        """Sends the request on a connection of its own, so that only the test gets the response."""
        hold.caught.set()
        if hold.part == "request":
            hold.released.wait()
        with self.server.connect() as member, http.client.HTTPResponse(member) as response:
            member.sendall(request)
            response.begin()
            hold.response = json.load(response)
        hold.answered.set()
        hold.released.wait()

    def on_response(self, data):
        if self.is_watch and not self.server.watches_flow.is_set():
            if self.has_responded:
                raise ConnectionAbortedError
            self.server.watches_flow.wait()
        self.has_responded = True
        return data


class EtcdRelay(Relay):
    """While `watches_flow` is clear, an event breaks its stream, and new streams wait."""

    def __init__(self, target):
        super().__init__(target, EtcdConnection)
        self.hold, self.watches_flow = None, threading.Event()
        self.watches_flow.set()

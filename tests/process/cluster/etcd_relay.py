"""A relay to a member of etcd that can hold back one request, or its response, until the test releases it."""

import contextlib
import http.client
import http.server
import json
import threading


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


class RelayedRequest(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(OSError, http.client.HTTPException):
            super().handle()

    def relay(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        hold = self.server.hold
        held = hold is not None and not hold.caught.is_set() and hold.phrase in body
        if held:
            hold.caught.set()
            if hold.part == "request":
                hold.released.wait()
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.server.target)) as member:
            member.request(self.command, self.path, body, dict(self.headers))
            response = member.getresponse()
            if held:
                hold.response, self.close_connection = json.load(response), True
                hold.answered.set()
                hold.released.wait()
                return
            if self.path == "/v3/watch":
                self.server.watches_flow.wait()
            self.wfile.write(b"HTTP/1.1 %d -\r\nTransfer-Encoding: chunked\r\n\r\n" % response.status)
            while part := response.read1():
                if self.path == "/v3/watch" and not self.server.watches_flow.is_set():
                    raise ConnectionAbortedError
                self.wfile.write(b"%x\r\n%s\r\n" % (len(part), part))
            self.wfile.write(b"0\r\n\r\n")

    do_GET = do_POST = relay


class EtcdRelay(http.server.ThreadingHTTPServer):
    """While `watches_flow` is clear, an event breaks its stream, and new streams wait."""

    request_queue_size = 64

    def __init__(self, target):
        super().__init__(("127.0.0.1", 0), RelayedRequest)
        self.address, self.target, self.hold = f"127.0.0.1:{self.server_address[1]}", target, None
        self.watches_flow = threading.Event()
        self.watches_flow.set()

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

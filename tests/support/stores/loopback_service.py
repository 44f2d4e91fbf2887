"""An HTTP service on loopback in the test's own process, which records its requests."""

import contextlib
import http.client
import http.server
import threading
import urllib.parse
from typing import NamedTuple

from ports import free_port
from relay import shut_down


class Request(NamedTuple):
    method: str
    path: str  # decoded
    query: dict
    headers: http.client.HTTPMessage
    body: bytes

    def form(self):
        return dict(urllib.parse.parse_qsl(self.body.decode(), keep_blank_values=True))


class Reply(Exception):
    """A response. A handler may return it or raise it."""

    def __init__(self, status, body=b"", headers=()):
        super().__init__(status)
        self.status, self.body, self.headers = status, body.encode() if isinstance(body, str) else body, dict(headers)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        self.server.open.add(self.connection)
        with contextlib.suppress(OSError):
            super().handle()
        self.server.open.discard(self.connection)

    def serve(self):
        length = int(self.headers.get("content-length", 0))
        if len(body := self.rfile.read(length)) < length:
            raise ConnectionAbortedError
        path, _, query = self.path.partition("?")
        query = dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
        request = Request(self.command, urllib.parse.unquote(path), query, self.headers, body)
        self.server.service.requests.append(request._replace(body=body[:65536]))
        try:
            reply = self.server.service.respond(request)
        except Reply as raised:
            reply = raised
        self.send_response(reply.status)
        for name, value in (reply.headers | {"Content-Length": len(reply.body)}).items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(reply.body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve

    def log_message(self, *_):
        pass


class Listener(http.server.ThreadingHTTPServer):
    request_queue_size = 1024


class Service:
    """It keeps its port across stop() and start(). `requests` has the beginning of each body."""

    def __init__(self):
        self.port, self.listener, self.requests = free_port(), None, []
        self.endpoint = f"http://127.0.0.1:{self.port}"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def respond(self, request):
        """Returns a Reply. Each connection has its own thread."""
        raise NotImplementedError

    def start(self):
        self.listener = Listener(("127.0.0.1", self.port), Handler)
        self.listener.service, self.listener.open = self, set()
        threading.Thread(target=self.listener.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def stop(self):
        if listener := self.listener:
            self.listener = None
            listener.shutdown()
            listener.server_close()
            for connection in list(listener.open):
                shut_down(connection)

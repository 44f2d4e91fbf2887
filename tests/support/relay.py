"""A TCP relay on loopback. Subclasses of its connections observe, change, delay or break the traffic."""

import contextlib
import re
import socket
import socketserver
import threading

CHUNK_BYTES = 256 << 10


def shut_down(end, how=socket.SHUT_RDWR):
    with contextlib.suppress(OSError):
        end.shutdown(how)


class Connection(socketserver.BaseRequestHandler):
    """Each direction has its own thread, so a hook may block. A hook that raises OSError breaks the connection."""

    shutdown_mode = socket.SHUT_RDWR  # With SHUT_WR, one direction outlives the other.

    def read(self, stream):
        """Returns the next piece for the hooks, which is empty at the end of the stream."""
        return stream.read1(CHUNK_BYTES)

    def on_request(self, data):
        """Returns the bytes to send to the target."""
        return data

    def on_response(self, data):
        """Returns the bytes to send to the client."""
        return data

    def requests(self, stream):
        while data := self.read(stream):
            yield self.on_request(data)

    def responses(self, stream):
        while data := self.read(stream):
            yield self.on_response(data)

    def handle(self):
        with contextlib.suppress(OSError), self.server.connect() as target:
            for end in (self.request, target):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.server.open.add(target)
            responses = threading.Thread(target=self._forward, args=(target, self.request, self.responses), daemon=True)
            responses.start()
            self._forward(self.request, target, self.requests)
            responses.join()
            self.server.open.discard(target)

    def _forward(self, source, sink, pieces):
        try:
            with contextlib.suppress(OSError), source.makefile("rb") as stream:
                for data in pieces(stream):
                    sink.sendall(data)
        finally:
            shut_down(sink, self.shutdown_mode)


class HttpConnection(Connection):
    """Splits the client's stream into HTTP/1.1 requests. A body must have a Content-Length."""

    def on_http_request(self, head, body):
        """Yields the bytes to send to the target, and must exhaust the iterator `body`."""
        yield head
        yield from body

    def respond(self, status, body):
        """Responds in the target's place."""
        self.request.sendall(f"HTTP/1.1 {status} Relayed\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

    def requests(self, stream):
        while head := _read_head(stream):
            yield from self.on_http_request(head, _read_body(stream, head))


def _read_head(stream):
    head = b""
    while (line := stream.readline()).strip():
        head += line
    return head and head + line


def _read_body(stream, head):
    length = re.search(rb"(?im)^content-length: *(\d+)", head)
    left = int(length[1]) if length else 0
    while left > 0 and (data := stream.read(min(left, CHUNK_BYTES))):
        yield data
        left -= len(data)


class Relay(socketserver.ThreadingTCPServer):
    """Leads from `port` to the port `target`. As with a DNS name, open connections stay when the test changes `target`."""

    daemon_threads = True
    request_queue_size = 1024

    def __init__(self, target, connection=Connection):
        super().__init__(("127.0.0.1", 0), connection)
        self.port, self.target, self.open = self.server_address[1], target, set()
        self.address = f"127.0.0.1:{self.port}"

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def connect(self):
        return socket.create_connection(("localhost", self.target))

    def replace(self, target):
        """Another process takes over the address, so the open connections break."""
        self.target = target
        for connection in list(self.open):
            shut_down(connection)

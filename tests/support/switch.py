"""A port that leads to whichever port the test chooses, like a DNS name: open connections stay where they are."""

import contextlib
import socket
import socketserver
import threading


def forward(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


class SwitchedConnection(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(("localhost", self.server.target)) as target:
            for end in (self.request, target):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.server.open.add(target)
            responses = threading.Thread(target=forward, args=(target, self.request), daemon=True)
            responses.start()
            forward(self.request, target)
            responses.join()
            self.server.open.discard(target)


class Switch(socketserver.ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 64

    def __init__(self, target):
        super().__init__(("127.0.0.1", 0), SwitchedConnection)
        self.port, self.target, self.open = self.server_address[1], target, set()

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def replace(self, target):
        """Another process takes over the address, so the open connections break."""
        self.target = target
        for connection in list(self.open):
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

"""A TCP relay in front of MinIO that holds one chosen request, or its response, until the test lets it go."""

import contextlib
import re
import socket
import socketserver
import threading


class Hold:
    def __init__(self, pattern, response):
        self.pattern, self.response = re.compile(pattern), response
        self.reached, self.released = threading.Event(), threading.Event()

    def wait(self):
        self.reached.set()
        self.released.wait()


class GatedConnection(socketserver.BaseRequestHandler):
    held_response = None

    def handle(self):
        with socket.create_connection(("127.0.0.1", self.server.minio.port)) as store:
            responses = threading.Thread(target=self.forward, args=(store, self.request, self.on_response), daemon=True)
            responses.start()
            self.forward(self.request, store, self.on_request)
            responses.join()

    @staticmethod
    def forward(source, target, observe):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                observe(data)
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_WR)

    def on_request(self, data):
        hold = self.server.take_hold(data)
        if hold is not None and hold.response:
            self.held_response = hold
        elif hold is not None:
            hold.wait()

    def on_response(self, _):
        hold, self.held_response = self.held_response, None
        if hold is not None:
            hold.wait()


class Gate(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, minio):
        super().__init__(("127.0.0.1", 0), GatedConnection)
        self.minio, self.lock, self.armed = minio, threading.Lock(), None

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def options(self):
        return self.minio.options() | {"s3.endpoint": f"http://127.0.0.1:{self.server_address[1]}"}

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

"""A TCP relay on loopback that can be cut, to isolate one process from one service."""

import contextlib
import socket
import socketserver
import threading

from s3_relay import pump


class Connection(socketserver.BaseRequestHandler):
    def handle(self):
        relay = self.server
        with contextlib.suppress(OSError), socket.create_connection(("localhost", relay.target)) as service:
            with relay.lock:
                if relay.is_cut:
                    return
                relay.sockets += [service, self.request]
            responses = threading.Thread(target=pump, args=(service, self.request, lambda _: None), daemon=True)
            responses.start()
            pump(self.request, service, lambda _: None)
            responses.join()


class TcpRelay(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, target):
        super().__init__(("127.0.0.1", 0), Connection)
        self.target, self.port = target, self.server_address[1]
        self.lock, self.sockets, self.is_cut = threading.Lock(), [], False

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.cut()
        self.shutdown()
        self.server_close()

    def cut(self):
        """Ends all connections, and the new ones until mend()."""
        with self.lock:
            self.is_cut = True
            for one in self.sockets:
                with contextlib.suppress(OSError):
                    one.shutdown(socket.SHUT_RDWR)
            self.sockets = []

    def mend(self):
        self.is_cut = False

"""Loopback ports that no other test process takes, not even while their server is stopped.

A process reserves a block of ports by keeping the block's first port bound, so concurrent runs need no configuration. All
ports are below the ephemeral range, where an outgoing connection could take one before its server starts.
"""

import collections
import contextlib
import random
import socket
import threading

BLOCK_SIZE, BLOCKS_KEPT = 200, 4
BLOCKS = range(10_000, 30_000, BLOCK_SIZE)
UNRESERVED = range(30_000, 32_700)


def _shuffled(ports):
    return random.SystemRandom().sample(ports, len(ports))


def _are_free(ports):
    try:
        for port in ports:
            socket.create_server(("127.0.0.1", port)).close()
    except OSError:
        return False
    return True


class Reservation:
    """Hands out each port of a block once. The oldest block is released when too many are held."""

    def __init__(self, blocks=BLOCKS):
        self._blocks, self._held, self._unused, self._lock = blocks, collections.deque(), range(0), threading.Lock()

    def take(self, count):
        """Returns the first of `count` consecutive ports."""
        assert count < self._blocks.step
        with self._lock:
            while True:
                if len(self._unused) < count:
                    self._unused = self._reserve()
                ports, self._unused = self._unused[:count], self._unused[count:]
                if _are_free(ports):
                    return ports[0]

    def _reserve(self):
        if len(self._held) == BLOCKS_KEPT:
            self._held.popleft().close()
        marker = socket.socket()
        for first in _shuffled(self._blocks):
            with contextlib.suppress(OSError):
                marker.bind(("127.0.0.1", first))
                self._held.append(marker)
                return range(first + 1, first + self._blocks.step)
        marker.close()
        raise AssertionError("every block of test ports is reserved")


free_ports = Reservation().take


def free_port():
    return free_ports(1)


def unreserved_ports(count):
    """Returns the first of `count` consecutive ports, for a process that exits before they are bound."""
    return next(first for first in _shuffled(UNRESERVED) if _are_free(range(first, first + count)))

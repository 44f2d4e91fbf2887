"""Clients that no server wants, each a process of its own: attackers.py KIND PORT TABLE_ID COUNT, until it is ended.

They stand for other machines, and so run only when a processor has nothing else to do: what they cost is the server's time.
"""
import contextlib
import os
import select
import socket
import struct
import sys
import time

import search_path  # noqa: F401

import wire

HUGE = 100 << 20


def connect(port):
    return wire.Client(port, timeout=60)


def half_frames(port, _, count):
    """Connections that announce much, or little, and fall silent within the frame; anew when they are closed."""
    heads = [struct.pack(">ihhi", size, key, 0, 1) + bytes(sent)
             for size, key, sent in ((HUGE, wire.PRODUCE_LOG, 1000), (HUGE, wire.FETCH_LOG, 0), (100, wire.PRODUCE_LOG, 50),
                                     (10 << 20, wire.PRODUCE_LOG, 100_000))]
    clients = {}
    while True:
        while len(clients) < count:
            client = connect(port)
            client.socket.sendall(heads[len(clients) % len(heads)])
            clients[client.socket] = client
        for done in select.select(list(clients), [], [], 1)[0]:
            with contextlib.suppress(OSError):
                if done.recv(4096):
                    continue
            clients.pop(done).socket.close()


def wrong_frames(port, _, count):
    """Lengths that can't be, on a new connection each."""
    while True:
        for length in (-1, -(1 << 31), 0, 3, (1 << 31) - 1):
            with connect(port) as client, contextlib.suppress(ConnectionError):
                client.socket.sendall(struct.pack(">ihhi", length, wire.LIST_DATABASES, 0, 1))
                while client.socket.recv(4096):
                    pass
            time.sleep(1 / count)


def wrong_requests(port, table, count):
    """Unknown keys, bodies that are none, and batches with a wrong checksum; each is answered with an error."""
    batch = bytearray(wire.indexed_batch([(1, "x")]))
    batch[21] ^= 1
    requests = [(4711, b"\xff" * 100), (wire.CREATE_TABLE, b"\x0a\xff\xff"), (wire.FETCH_LOG, b"\xff"),
                (wire.PRODUCE_LOG, wire.produce_body(table, bytes(batch)))]
    with connect(port) as client:
        while True:
            for key, body in requests:
                try:
                    wire.base_offset(client.call(key, body))
                    sys.exit(f"request {key} was taken")
                except wire.ServerError:
                    time.sleep(1 / count)


def never_reads(port, table, count):
    """Pipelines fetches of all there is, and requests for metadata, and takes no answer; anew when it is thrown out."""
    fetch = wire.fetch_body(table, 0, max_bytes=HUGE)
    clients, closed = {}, select.poll()
    while True:
        while len(clients) < count:
            client = connect(port)
            client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            client.socket.settimeout(0.1)
            key, body = (wire.FETCH_LOG, fetch) if len(clients) % 2 == 0 else (wire.GET_METADATA, b"")
            with contextlib.suppress(OSError):
                for request in range(500):
                    client.socket.sendall(wire.frame(key, request, body))
            clients[client.socket.fileno()] = client
            closed.register(client.socket, 0)
        for number, _ in closed.poll(1000):
            closed.unregister(number)
            clients.pop(number).socket.close()


def crowd(port, _, count):
    """All ask for the metadata at the same moment, again and again."""
    clients = [connect(port) for _ in range(count)]
    while True:
        for client in clients:
            client.send(wire.GET_METADATA)
        for client in clients:
            wire.answer(client.receive())
        time.sleep(5)


KINDS = {kind.__name__: kind for kind in (half_frames, wrong_frames, wrong_requests, never_reads, crowd)}

if __name__ == "__main__":
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    KINDS[sys.argv[1]](*map(int, sys.argv[2:]))

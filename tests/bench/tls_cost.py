#!/usr/bin/env python3
"""Measures the server's CPU time per byte that TLS adds, against `openssl speed` for the same cipher. Prints a Markdown table.

Run it through tools/optimized; it measures best when nothing else runs. One server has a plaintext
and a TLS listener, which get the same requests in turn. Exits with 1 if a median misses the target.
"""

import argparse
import pathlib
import statistics
import struct
import subprocess
import sys
import tempfile
from collections.abc import Callable

import search_path  # noqa: F401

import wire
from certificates import Authority, TlsClient
from server import Server, free_port

TARGET, MB, IN_FLIGHT = 1.3, 1 << 20, 4


def openssl_ns_per_byte(decrypt: bool) -> float:
    """With whole records of 16 KiB. `openssl speed` counts CPU time."""
    command = ["openssl", "speed", "-mr", "-seconds", "1", "-bytes", "16384", "-aead", "-evp", "aes-128-gcm"]
    output = subprocess.run(command + ["-decrypt"] * decrypt, capture_output=True, text=True, check=True).stdout
    [line] = [line for line in output.splitlines() if line.startswith("+F:")]
    return 1e9 / float(line.split(":")[-1])


def cpu_ns(server: Server) -> int:
    return sum(int(file.read_text().split()[0]) for file in pathlib.Path(f"/proc/{server.process.pid}/task").glob("*/schedstat"))


def pipeline(client: wire.Client, request: bytes, count: int) -> int:
    """Sends the request `count` times, and returns the bytes of the responses."""
    buffer, total = memoryview(bytearray(2 * MB)), 0

    def read(size: int) -> memoryview:
        done = 0
        while done < size:
            received = client.socket.recv_into(buffer[done:size])
            assert received > 0, "the server closed the connection"
            done += received
        return buffer[:size]

    for number in range(count + IN_FLIGHT):
        if number < count:
            client.socket.sendall(request)
        if number >= IN_FLIGHT:
            total += len(read(struct.unpack(">i", read(4))[0]))
    return total


def measure(server: Server, clients: list[wire.Client], work: Callable[[wire.Client], int]) -> list[float]:
    costs = []
    for client in clients:
        before = cpu_ns(server)
        size = work(client)
        costs.append((cpu_ns(server) - before) / size)
    return costs


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mb", type=int, default=1024, help="megabytes per listener, direction and round")
    parser.add_argument("--rounds", type=int, default=7)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, Server(directory, strom__shards="1") as server:
        ca, port = Authority(directory), free_port()
        listeners = f"FLUSS://localhost:{server.port},TLS://localhost:{port}"
        server.with_options({"bind.listeners": listeners, **ca.server_options(listeners="TLS")}).start()
        clients = [server.client(timeout=60), TlsClient(port, ca.client_context(), timeout=60)]
        assert clients[1].socket.cipher()[0] == "TLS_AES_128_GCM_SHA256"
        table = clients[0].new_table("fluss.tls")
        writer = clients[0].init_writer("fluss.tls")
        produce = wire.produce_body(table, wire.indexed_batch([(1, "x" * (MB - 1024))], writer, 0))
        clients[0].call(wire.PRODUCE_LOG, produce)

        def receive(client: wire.Client) -> int:
            """A repeated idempotent batch is received and checked but not written, which keeps the disk's noise out."""
            pipeline(client, wire.frame(wire.PRODUCE_LOG, 1, produce), arguments.mb)
            return arguments.mb * len(produce)

        def send(client: wire.Client) -> int:
            return pipeline(client, wire.frame(wire.FETCH_LOG, 1, wire.fetch_body(table, 0)), arguments.mb)

        print("| Server CPU time, ns per byte | Plaintext | TLS | OpenSSL AES-128-GCM | (TLS - plaintext) / OpenSSL | Range |")
        print("|---|---:|---:|---:|---:|---:|")
        met = True
        for title, work in [("Receiving appends", receive), ("Sending fetch responses", send)]:
            rounds = [(*measure(server, clients, work), openssl_ns_per_byte(work is receive)) for _ in range(arguments.rounds)]
            ratios = [(tls - plain) / cipher for plain, tls, cipher in rounds]
            medians = " | ".join(f"{statistics.median(column):.3f}" for column in zip(*rounds, strict=True))
            print(f"| {title} | {medians} | {statistics.median(ratios):.2f} | {min(ratios):.2f} to {max(ratios):.2f} |")
            met &= statistics.median(ratios) <= TARGET
        server.stop()
    print(f"\nTarget: at most {TARGET}; {'met' if met else 'missed'}.")
    return 0 if met else 1


if __name__ == "__main__":
    sys.exit(main())

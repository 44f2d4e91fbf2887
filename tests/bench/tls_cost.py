#!/usr/bin/env python3
"""Measures the server's CPU time per byte that TLS adds, against `openssl speed` for the same cipher. Prints a Markdown table.

Run it through tools/optimized; it measures best when nothing else runs. One server has a plaintext
and a TLS listener, which get the same requests in paired slices; the control is a second TLS connection.
Exits with 1 if an interval is above the target.
"""

import argparse
import pathlib
import struct
import subprocess
import sys
import tempfile
from collections.abc import Callable

import search_path  # noqa: F401

import comparison
import page
import paired

import wire
from certificates import Authority, TlsClient
from ports import free_port
from server import Server

TARGET, MB, IN_FLIGHT = 1.3, 1 << 20, 4
FIGURES = [
    ("receive_ns", "Receiving appends, CPU time per byte", "ns", False),
    ("send_ns", "Sending fetch responses, CPU time per byte", "ns", False),
]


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


def measure(
    run: comparison.Run, server: Server, clients: list[wire.Client], work: Callable[[wire.Client], int]
) -> paired.Estimate:
    """`clients` are those of paired.SIDES. Returns the cost that TLS adds, as a multiple of the cipher's."""
    name = work.__name__

    def run_slice(client: wire.Client) -> dict[str, float]:
        before = cpu_ns(server)
        size = work(client)
        figures = {f"{name}_ns": (cpu_ns(server) - before) / size}
        return figures | ({"cipher_ns": openssl_ns_per_byte(name == "receive")} if client is clients[1] else {})

    run.measure(comparison.Workload(name, run_slice, warm_up=True), dict(zip(paired.SIDES, clients, strict=True)))
    samples = run.results["workloads"][name]["samples"]
    pairs = zip(samples[paired.STROM], samples[paired.PEER], strict=True)
    added = [(tls[f"{name}_ns"] - plain[f"{name}_ns"]) / tls["cipher_ns"] for tls, plain in pairs]
    return paired.estimate([max(ratio, paired.SMALLEST) for ratio in added])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mb", type=int, default=1024, help="megabytes per listener, direction and round")
    comparison.add_options(parser, baseline=None)
    arguments = parser.parse_args()
    run, groups = comparison.Run("tls", arguments), {page.TLS: FIGURES}
    with tempfile.TemporaryDirectory() as directory, Server(directory, strom__shards="1") as server:
        ca, port = Authority(directory), free_port()
        listeners = f"FLUSS://localhost:{server.port},TLS://localhost:{port}"
        server.with_options({"bind.listeners": listeners, **ca.server_options(listeners="TLS")}).start()
        clients = [server.client(timeout=60), *(TlsClient(port, ca.client_context(), timeout=60) for _ in range(2))]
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

        overheads = {work.__name__: measure(run, server, clients, work) for work in (receive, send)}
        server.stop()
    run.report(groups)
    print(f"\n| Direction | OpenSSL AES-128-GCM | (TLS - plaintext) / OpenSSL | At most {TARGET} × |\n|---|---:|---:|---|")
    # This target is an upper limit, whereas Estimate.verdict() takes a lower one.
    verdicts = {"met": "missed", "missed": "met", "undecided": "undecided"}
    found = {name: verdicts[overhead.verdict(TARGET)] for name, overhead in overheads.items()}
    for name, overhead in overheads.items():
        print(page.line([name, f"{run.median(name, 'cipher_ns'):.3f} ns", page.ratio_text(overhead), found[name]]))
    run.finish("tests/bench/tls_cost.py", groups, f"with `--mb {arguments.mb}`")
    return int("missed" in found.values())


if __name__ == "__main__":
    sys.exit(main())
